//! The merchant's wallet. A wallet reports a lost payment only if it has seen that payment in a block, so the attack
//! syncs it, as a shop would before it ships.

use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use tally_process::threads;

use crate::files::{Layout, PEOPLE};
use crate::network::{NodeState, Program, Wallet};

/// How long the attack waits for one sync.
const SYNC_LIMIT: Duration = Duration::from_secs(10);

const PAUSE: Duration = Duration::from_millis(10);

/// Syncs in the background, so that the race goes on. Dropping it waits for the last sync.
#[derive(Debug)]
pub(super) struct MerchantsWallet {
    program: Program,
    layout: Layout,
    nodes: Vec<NodeState>,
    last_sync: Option<BackgroundSync>,
}

#[derive(Debug)]
struct BackgroundSync {
    thread: JoinHandle<()>,
    deadline: Instant,
}

impl MerchantsWallet {
    pub(super) fn new(program: &Program, layout: &Layout, nodes: &[NodeState]) -> MerchantsWallet {
        MerchantsWallet { program: program.clone(), layout: layout.clone(), nodes: nodes.to_vec(), last_sync: None }
    }

    /// Starts a sync with the merchant's node. Its failure is ignored: the wallet may be missing, encrypted or in use,
    /// and the verdict comes from the node.
    pub(super) fn start_sync(&mut self) {
        let program = self.program.clone();
        let layout = self.layout.clone();
        let nodes = self.nodes.clone();
        let sync = move || {
            let _ = Wallet::of(&program, &layout, PEOPLE[1]).by_way_of(&nodes, 0).balance();
        };

        let deadline = Instant::now() + SYNC_LIMIT;
        self.last_sync = threads::spawn("merchant-wallet", sync).ok().map(|thread| BackgroundSync { thread, deadline });
    }

    /// False after [`SYNC_LIMIT`], also if the wallet still runs.
    pub(super) fn is_syncing(&self) -> bool {
        self.last_sync.as_ref().is_some_and(|sync| !sync.thread.is_finished() && Instant::now() < sync.deadline)
    }
}

impl Drop for MerchantsWallet {
    /// The nodes may stop next, and a temporary network's directory is removed.
    fn drop(&mut self) {
        while self.is_syncing() {
            thread::sleep(PAUSE);
        }
    }
}
