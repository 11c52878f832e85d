//! The check of a network's directory. It may come from somebody else's repository or archive, and then belongs to the
//! user who unpacked it. So its owner proves nothing, and its content must not lead our programs anywhere else.
//!
//! The wallet checks its own settings. Files such as `state.json` need no check: they count only while the network
//! runs, and each start writes them again.

use std::fs::{self, DirEntry};
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use std::path::{Component, Path, PathBuf};

use tally_primitives::params;
use tally_process::files::{is_clutter, is_held};
use tally_process::home::expand;
use tally_process::system::is_own;
use toml::{Table, Value};

use super::{LOCK_FILE, NETWORK_FILE, SETTINGS_FILE, TRUST_FILE, read_text};
use crate::node_settings::{self, Mistake};

const NODE_SETTINGS_FILE: &str = "node.toml";

/// Keys of `node.toml` that name neither a file nor a host. Any other setting counts as reaching outside.
const PLAIN_KEYS: &str = "accept-plaintext address-groups assume-valid block-file-size cache index-engine log log-json \
    max-inbound max-inbound-per-group max-outbound max-upload mempool mine mine-limit mine-name mine-threads \
    minimum-chain-work no-batch-verify no-persist-mempool no-signal payout plaintext-peers prune prune-bytes quic \
    rpc-auth rpc-password rpc-user tls trickle web-closed";

/// A file that keeps programs from using a network's directory.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{} {problem}", file.display())]
pub struct Untrusted {
    /// The network's directory.
    pub dir: PathBuf,
    /// The link, or the file with the setting.
    pub file: PathBuf,
    problem: String,
}

/// Refuses links that lead out of a network's directory, and settings that reach beyond it or beyond loopback. It
/// accepts everything while `testnet up --trust-dir` runs the network.
pub fn check(dir: &Path) -> Result<(), Untrusted> {
    let has = |name| dir.join(name).symlink_metadata().is_ok();
    let may_be_network = [NETWORK_FILE, SETTINGS_FILE, LOCK_FILE].into_iter().any(has);
    if !may_be_network || is_held(&dir.join(TRUST_FILE)) {
        return Ok(());
    }

    let refuse = |file, problem| Untrusted { dir: dir.to_owned(), file, problem };
    let root = dir.canonicalize().map_err(|error| refuse(dir.to_owned(), unreadable(&error)))?;
    let mut directories = vec![dir.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in entries_of(&directory).map_err(|error| refuse(directory, unreadable(&error)))? {
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                directories.push(entry.path());
            } else if let Some(problem) = problem_of_file(&root, &entry) {
                return Err(refuse(entry.path(), problem));
            }
        }
    }
    Ok(())
}

/// Refuses the `node.toml` in a node's directory if it is not TOML, or has an unknown key. [`check`] cannot tell where
/// such settings lead, so this node must not be started. The rest of the network is safe.
pub fn check_node_settings(node_dir: &Path) -> Result<(), Mistake> {
    let path = node_dir.join(NODE_SETTINGS_FILE);
    match read_text(&path, node_settings::MAX_FILE_BYTES) {
        Some(text) => node_settings::check(&path, &text),
        None if path.is_file() => {
            let message = format!("the configuration {} is too long, is not text, or cannot be read", path.display());
            Err(Mistake { message, hint: None })
        }
        None => Ok(()),
    }
}

fn entries_of(directory: &Path) -> io::Result<Vec<DirEntry>> {
    match fs::read_dir(directory).and_then(Iterator::collect) {
        // A running node removes directories.
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        // Such as `lost+found` at the top of a drive.
        Err(_) if directory.file_name().is_some_and(is_clutter) && !is_own(directory) => Ok(Vec::new()),
        entries => entries,
    }
}

fn unreadable(error: &io::Error) -> String {
    format!("cannot be searched for links: {error}")
}

fn problem_of_file(root: &Path, entry: &DirEntry) -> Option<String> {
    let path = entry.path();
    let kind = entry.file_type().ok()?;
    if kind.is_symlink() {
        let target = fs::read_link(&path).ok()?;
        if !stays_inside(root, &path, &target) {
            return Some(format!("is a link that leads out of the network's directory, to {}", target.display()));
        }
    } else if !kind.is_file() {
        return Some("is a pipe, a socket or a device".to_owned());
    }

    // Some file systems ignore letter case.
    let name = entry.file_name().to_string_lossy().to_lowercase();
    let key = match name.as_str() {
        // Invalid TOML and unknown keys are left to `check_node_settings`.
        NODE_SETTINGS_FILE => {
            let settings: Table = read_text(&path, node_settings::MAX_FILE_BYTES)?.parse().ok()?;
            let mut settings = settings.into_iter().filter(|(key, _)| node_settings::hint(key).is_some());
            settings.find(|(key, value)| !is_local_setting(root, &path, key, value))?.0
        }
        NETWORK_FILE if !is_loopback(&read_seeds(&path)?) => "seeds".to_owned(),
        _ => return None,
    };
    Some(format!("sets '{key}', which may reach beyond the network's directory or this machine"))
}

/// Whether a path that `file` names is in the directory `root`.
fn stays_inside(root: &Path, file: &Path, named: &Path) -> bool {
    match file.with_file_name("").join(named).canonicalize() {
        Ok(real) => real.starts_with(root),
        // A program may create it. Links on the way down get their own check.
        Err(_) => named.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir)),
    }
}

/// `None` also for a file that no node accepts.
fn read_seeds(path: &Path) -> Option<Value> {
    let text = read_text(path, params::MAX_FILE_BYTES as u64)?;
    params::check_long_file(&text).ok()?;
    text.parse::<Table>().ok()?.remove("seeds")
}

fn is_local_setting(root: &Path, file: &Path, key: &str, value: &Value) -> bool {
    let is_port = value.is_integer() || value.as_str().is_some_and(|text| text.parse::<u16>().is_ok());
    match key {
        "data-dir" | "network" | "tls-certificate" | "tls-key" | "web-names" => {
            value.as_str().is_some_and(|path| stays_inside(root, file, &expand(Path::new(path))))
        }
        // For these three, a port alone means this machine.
        "rpc-listen" | "stratum-listen" | "web-listen" => is_port || is_loopback(value),
        "connect" | "external-address" | "listen" | "meeting-point" | "seed" => is_loopback(value),
        _ => value.as_bool() == Some(false) || PLAIN_KEYS.split(' ').any(|plain| plain == key),
    }
}

fn is_loopback(value: &Value) -> bool {
    match value {
        Value::Array(values) => values.iter().all(is_loopback),
        Value::String(text) => {
            // A peer may be written as `ID@HOST:PORT`.
            let address = text.split_once('@').map_or(text.as_str(), |(_, address)| address);
            let ip = address.parse::<SocketAddr>().map(|address| address.ip()).or_else(|_| address.parse::<IpAddr>());
            let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
            ip.is_ok_and(|ip| ip.is_loopback()) || host == "localhost"
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests;
