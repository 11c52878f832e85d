//! Finds and ends the processes of a network's nodes. They are recognised by the data directory on their command lines.
//! Process ids alone prove nothing, because the system uses them again.

use std::path::Path;
use std::process::Child;
use std::time::{Duration, Instant};

use tally_process::system::{CommandLine, End, command_lines, signal};
use tally_rpc::client::Auth;
use tally_rpc::node_file::NodeFile;

use super::client_with;
use crate::files::{Error, Kind, Layout};

/// A killed process is gone within this time, unless it waits for a disk that hangs.
const KILL_LIMIT: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OurProcess {
    pub pid: u32,
    pub node: String,
}

/// All processes of this network's nodes, no matter which program started them.
pub fn our_processes(layout: &Layout) -> Vec<OurProcess> {
    let mut ours: Vec<OurProcess> = command_lines()
        .into_iter()
        .filter_map(|CommandLine { pid, words }| Some(OurProcess { pid, node: node_of(layout.dir(), &words)? }))
        .collect();
    ours.sort_by_key(|process| process.pid);
    ours
}

pub(crate) fn process_of(layout: &Layout, node: &str) -> Option<u32> {
    our_processes(layout).into_iter().find(|process| process.node == node).map(|process| process.pid)
}

/// Asks all nodes of this network to end, and kills those that take longer than `limit`. Returns all that it found.
/// Some may still run then, such as those of another user.
pub fn end_ours(layout: &Layout, limit: Duration) -> Vec<OurProcess> {
    let found = our_processes(layout);
    let asked = found.iter().filter(|process| ask_to_stop(layout, &process.node, process.pid));
    let slow = wait_for_end(layout, asked.collect(), limit);

    let killed = slow.into_iter().filter(|process| signal(process.pid, End::Kill));
    wait_for_end(layout, killed.collect(), KILL_LIMIT);
    found
}

/// Returns the processes that still run after `limit`.
fn wait_for_end<'a>(layout: &Layout, mut awaited: Vec<&'a OurProcess>, limit: Duration) -> Vec<&'a OurProcess> {
    let end = Instant::now() + limit;
    while !awaited.is_empty() {
        let running = our_processes(layout);
        awaited.retain(|process| running.contains(process));
        if awaited.is_empty() || Instant::now() >= end {
            break;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    awaited
}

/// Fails if [`end_ours`] has left a node running, and names its process.
pub fn require_ended(layout: &Layout) -> Result<(), Error> {
    let left = our_processes(layout);
    if left.is_empty() {
        return Ok(());
    }

    let names = Vec::from_iter(left.iter().map(|process| format!("{} (pid {})", process.node, process.pid)));
    let pids = Vec::from_iter(left.iter().map(|process| process.pid.to_string()));
    let error = Error::new(Kind::InUse, format!("cannot stop {} in {}", names.join(", "), layout.dir().display()));
    Err(error.with_hint(&format!("another user may have started it: as that user or as root, kill {}", pids.join(" "))))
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

/// The name of the node, if this is the command line of a node in `dir`.
fn node_of(dir: &Path, words: &[String]) -> Option<String> {
    let path = data_dir_in(words)?;
    let name = Path::new(&path).strip_prefix(dir).ok()?.to_str()?;
    let number = name.strip_prefix("node-")?;
    number.bytes().all(|byte| byte.is_ascii_digit()).then(|| name.to_owned())
}

/// The path behind `--data-dir`. Some systems only know the whole command line, and so a path with spaces is several
/// words.
fn data_dir_in(words: &[String]) -> Option<String> {
    let behind = words.iter().skip_while(|word| *word != "--data-dir").skip(1);
    let is_end = |word: &&str| word.is_empty() || word.starts_with("--");
    let path: Vec<&str> = behind.map(String::as_str).take_while(|word| !is_end(word)).collect();
    (!path.is_empty()).then(|| path.join(" "))
}

#[cfg(test)]
pub(crate) mod tests;
