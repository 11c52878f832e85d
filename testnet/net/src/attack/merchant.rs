//! The merchant's wallet. A wallet reports a lost payment only if it has seen that payment, so the attack syncs it
//! before and after the reorg.

use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tally_process::threads;

use crate::files::{Layout, PEOPLE};
use crate::network::{NodeState, Program, Wallet};

/// How long the attack waits for one sync.
const SYNC_LIMIT: Duration = Duration::from_secs(30);

/// A sync in the background, so that the attack still reacts to Ctrl-C. Its failure is ignored: the wallet may be
/// missing, encrypted or in use, and the verdict comes from the node.
#[derive(Debug)]
pub(super) struct WalletSync {
    thread: Option<JoinHandle<()>>,
    deadline: Instant,
}

impl WalletSync {
    pub(super) fn start(program: &Program, layout: &Layout, nodes: &[NodeState]) -> WalletSync {
        let program = program.clone();
        let layout = layout.clone();
        let nodes = nodes.to_vec();
        let sync = move || {
            let _ = Wallet::of(&program, &layout, PEOPLE[1]).by_way_of(&nodes, 0).balance();
        };

        WalletSync { thread: threads::spawn("merchant-wallet", sync).ok(), deadline: Instant::now() + SYNC_LIMIT }
    }

    /// True after [`SYNC_LIMIT`], also if the wallet still runs.
    pub(super) fn is_over(&self) -> bool {
        self.thread.as_ref().is_none_or(JoinHandle::is_finished) || Instant::now() >= self.deadline
    }
}

impl Drop for WalletSync {
    /// Gives an interrupted sync a moment: the nodes may stop next, and a temporary network's directory is removed.
    fn drop(&mut self) {
        tally_process::waiting::until(Duration::from_secs(3), Duration::from_millis(10), || {
            self.is_over().then_some(())
        });
    }
}
