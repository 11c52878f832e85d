//! Finds and ends the processes of a network's nodes. A process is a node only if its [`ProcessRecord`] says so. Any
//! other program may use a node's directory too, and never gets a signal.

use std::process::Child;
use std::time::{Duration, Instant};

use tally_local::process_record::ProcessRecord;
use tally_local::testnet::NODE_LOCK_FILE;
use tally_process::files::is_held;
use tally_process::system::{End, signal};
use tally_process::{shell, waiting};
use tally_rpc::client::Auth;
use tally_rpc::node_file::NodeFile;

use super::client_with;
use crate::files::{Error, Kind, Layout};

/// A killed process is gone within this time, unless it waits for a disk that hangs.
const KILL_LIMIT: Duration = Duration::from_secs(10);

/// How long a node may take to notice that its directory was moved, and to stop.
const MOVED_LIMIT: Duration = Duration::from_secs(10);

const PAUSE: Duration = Duration::from_millis(20);

/// The running process of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OurProcess {
    pub node: String,
    pub record: ProcessRecord,
}

impl OurProcess {
    fn of(layout: &Layout, node: &str) -> Option<OurProcess> {
        let dir = layout.node_dir(node);
        let record = ProcessRecord::read(&dir).filter(|record| record.data_dir == dir && record.is_running())?;
        Some(OurProcess { node: node.to_owned(), record })
    }

    pub fn pid(&self) -> u32 {
        self.record.pid
    }
}

/// The processes of this network's nodes, also those that a killed `up` has left.
pub fn our_processes(layout: &Layout) -> Vec<OurProcess> {
    layout.node_names().unwrap_or_default().iter().filter_map(|node| OurProcess::of(layout, node)).collect()
}

/// Asks all nodes of this network to end, and kills those that take longer than `limit`. Returns all that it found.
/// Some may still run then, such as those of another user.
pub fn end_ours(layout: &Layout, limit: Duration) -> Vec<OurProcess> {
    let found = our_processes(layout);
    let asked =
        found.iter().filter(|process| process.record.is_running() && ask_to_stop(layout, &process.node, process.pid()));
    let slow = wait_for_end(asked.collect(), limit);

    let killed = slow.into_iter().filter(|process| signal(process.pid(), End::Kill));
    wait_for_end(killed.collect(), KILL_LIMIT);
    found
}

/// Returns the processes that still run after `limit`.
fn wait_for_end(mut awaited: Vec<&OurProcess>, limit: Duration) -> Vec<&OurProcess> {
    waiting::until(limit, PAUSE, || {
        awaited.retain(|process| process.record.is_running());
        awaited.is_empty().then_some(())
    });
    awaited
}

/// Fails if [`end_ours`] has left a node running, or if another program uses a node's directory.
pub fn require_ended(layout: &Layout) -> Result<(), Error> {
    let left = our_processes(layout);
    if left.is_empty() {
        return layout.node_names()?.iter().try_for_each(|node| {
            wait_for_moved_node(layout, node);
            require_unused(layout, node)
        });
    }

    let names = Vec::from_iter(left.iter().map(|process| format!("{} (pid {})", process.node, process.pid())));
    let pids = Vec::from_iter(left.iter().map(|process| process.pid().to_string()));
    let error = Error::new(Kind::InUse, format!("cannot stop {} in {}", names.join(", "), layout.dir().display()));
    Err(error.with_hint(&format!("another user may have started it: as that user or as root, kill {}", pids.join(" "))))
}

/// After a move, a node's record names the old path. Such a node stops by itself.
fn wait_for_moved_node(layout: &Layout, node: &str) {
    let Some(record) = ProcessRecord::read(&layout.node_dir(node)) else { return };
    waiting::until(MOVED_LIMIT, PAUSE, || (!is_in_use(layout, node) || !record.is_running()).then_some(()));
}

/// Fails if a process without a record uses the directory of any node.
pub fn require_only_ours(layout: &Layout) -> Result<(), Error> {
    let mut not_ours = layout.node_names()?;
    not_ours.retain(|node| OurProcess::of(layout, node).is_none());
    not_ours.iter().try_for_each(|node| require_unused(layout, node))
}

/// For a node that we do not run: fails if another process uses its directory.
pub fn require_unused(layout: &Layout, node: &str) -> Result<(), Error> {
    if !is_in_use(layout, node) {
        return Ok(());
    }

    let dir = layout.node_dir(node);
    let message = format!("{} is in use by a process that the testnet has not started", dir.display());
    let hint = format!("if that is a node, stop it with `node rpc --data-dir {} stop`", shell::word(&dir));
    Err(Error::new(Kind::InUse, message).with_hint(&hint))
}

/// Whether any process holds the lock of a node's directory. The lock does not say which one.
pub fn is_in_use(layout: &Layout, node: &str) -> bool {
    is_held(&layout.node_dir(node).join(NODE_LOCK_FILE))
}

/// Asks a node to save its mempool and to end. Windows has no signal for that, so there it gets the RPC call `stop`,
/// and is killed only if that fails. Returns false if the node is gone, or belongs to another user.
pub(crate) fn ask_to_stop(layout: &Layout, node: &str, pid: u32) -> bool {
    (cfg!(windows) && stop_over_rpc(layout, node, pid)) || signal(pid, End::Ask)
}

/// Returns whether the node has agreed.
fn stop_over_rpc(layout: &Layout, node: &str, pid: u32) -> bool {
    // The files of an untrusted directory could send another program's secret to any address.
    let is_ours = |file: &NodeFile| file.pid == pid && file.rpc_to_call().ip().is_loopback() && layout.check().is_ok();
    let Some(file) = NodeFile::read(&layout.node_dir(node)).filter(is_ours) else { return false };

    client_with(&file.into(), Auth::CookieFile(layout.cookie(node))).stop().is_ok()
}

/// Asks a process that we started to end, and kills it if that takes longer than `limit`.
pub fn end_child(child: &mut Child, limit: Duration) {
    // Once its end was noticed, its process id may be a stranger's.
    if let Ok(None) = child.try_wait() {
        signal(child.id(), End::Ask);
    }

    let end = Instant::now() + limit;
    while let Ok(None) = child.try_wait() {
        if Instant::now() >= end {
            signal(child.id(), End::Kill);
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

#[cfg(test)]
pub(crate) mod tests;
