//! The local testnet, as every program finds it. This module never writes to a network's directory.

pub mod address_list;
mod chain;
pub mod elsewhere;
mod trust;

use std::env;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde::de::DeserializeOwned;
use tally_present::names::{self, Name, Names};
use tally_present::owners::Owners;
use tally_primitives::address::Address;
use tally_primitives::parsing::text;

use tally_process::files::{MAX_SMALL_BYTES, is_held, list_directory, read_replaced};
use tally_process::home::expand;
use tally_process::system::{is_own, may_be_running};
use tally_process::{arguments, shell};
use tally_rpc::auth::COOKIE_FILE;
use tally_rpc::node_file::{NODE_FILE, NodeFile};

pub use chain::{CHAIN_FILE, Chain, RestoredNodes};
pub use trust::{Untrusted, check, check_node_settings};

/// The value of `--network` that means the local testnet.
pub const LOCAL: &str = "local";
/// The network's rules.
pub const NETWORK_FILE: &str = "network.toml";
/// The addresses of the network's people.
pub const NAMES_FILE: &str = "names.toml";
/// Locked while the network runs.
pub const LOCK_FILE: &str = "up.lock";
/// Locked while the network runs with `--trust-dir`. The file alone permits nothing.
pub const TRUST_FILE: &str = "up.lock.trust";
/// The settings that the network was made with.
pub const SETTINGS_FILE: &str = "settings.json";
/// In a node's directory; locked while that node runs.
pub const NODE_LOCK_FILE: &str = tally_rpc::node_file::LOCK_FILE;

/// Gives a starting node the seconds by which its testnet's date is ahead.
pub const CLOCK_AHEAD_VARIABLE: &str = "TALLY_TESTNET_CLOCK_AHEAD";

/// The variable that names the directory of the local testnet.
pub const TESTNET_VARIABLE: &str = "TALLY_TESTNET_DIR";

/// The directory of the local testnet, if nobody names one. In the repository it is the one of the script `testnet/up`.
pub fn usual_testnet() -> PathBuf {
    usual_testnet_in(Path::new(""))
}

fn usual_testnet_in(parent: &Path) -> PathBuf {
    let of_the_script = parent.join("testnet").join("data");
    if of_the_script.is_dir() { of_the_script } else { parent.join("testnet-data") }
}

/// Why there is no local testnet to use.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FindError {
    /// The search found nothing.
    #[error("there is no local testnet in this directory or its parents: `testnet up` starts one")]
    Nowhere,
    /// This directory contains no network.
    #[error("there is no local testnet in {}: `{}` starts one", .0.display(), start_command(.0))]
    NotIn(PathBuf),
    /// The network in this directory does not run.
    #[error("the local testnet is not running: `{}` starts it", start_command(.0))]
    Stopped(PathBuf),
    /// The network runs, but without any node.
    #[error("all nodes of the local testnet are down: `testnet start node-1` starts one")]
    NodesDown,
    /// Its directory fails the [`check`].
    #[error("{0}; if you meant that, start the network with `{command} --trust-dir`", command = start_command(&.0.dir))]
    Untrusted(#[from] Untrusted),
}

impl FindError {
    /// Whether the user may mean a network that runs [`elsewhere`].
    pub fn is_not_running(&self) -> bool {
        matches!(self, FindError::Nowhere | FindError::NotIn(_) | FindError::Stopped(_))
    }
}

/// Why the node that the user has named cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NodeError {
    /// The network has no node of this name.
    #[error("this network has no {name}; its nodes are {}", all.join(", "))]
    Unknown {
        /// As the user has typed it, but with `node-` before a number.
        name: String,
        /// The names of all nodes, running or not.
        all: Vec<String>,
    },
    /// The network runs, but this node does not.
    #[error("{0} is down")]
    Down(String),
    /// No network runs.
    #[error(transparent)]
    Testnet(#[from] FindError),
}

impl NodeError {
    /// What to do, unless the error says that itself.
    pub fn hint(&self) -> Option<String> {
        let NodeError::Down(name) = self else { return None };
        Some(format!("start it with `testnet start {name}`"))
    }
}

/// The name of the node that a user means by `3`, `node3` or `node-3`. Any other text stays as it is.
pub fn node_name(typed: &str) -> String {
    let number = typed.strip_prefix("node").unwrap_or(typed);
    let is_number = !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit());
    if is_number { format!("node-{number}") } else { typed.to_owned() }
}

/// Finds the local testnet, running or not: by the option, else by the variable, else in this directory and its parents.
pub fn find(option: Option<&Path>) -> Result<LocalTestnet, FindError> {
    let dir = find_directory(option).ok_or(FindError::Nowhere)?;
    check(&dir)?;
    LocalTestnet::at(&dir).ok_or(FindError::NotIn(dir))
}

/// The directory that [`find`] chooses. Its network may be missing or damaged.
pub fn find_directory(option: Option<&Path>) -> Option<PathBuf> {
    option.map(Path::to_owned).or_else(named_by_variable).or_else(|| search(&env::current_dir().ok()?, is_own).found)
}

/// The wallet file of a person of the local testnet, which may outlast its network. Letter case is ignored.
pub fn wallet_of(person: &str) -> Option<PathBuf> {
    let name = person.parse::<Name>().ok()?.to_string();
    let dir = find_directory(None)?;
    let files = [name.clone(), name.to_ascii_lowercase()].map(|name| dir.join(format!("{name}.wallet")));
    files.into_iter().find(|file| file.is_file())
}

/// Whether a value of `--network` means the local testnet. An existing file wins over the name; a directory does not.
pub fn is_local(network: &str) -> bool {
    network == LOCAL && !Path::new(LOCAL).is_file()
}

/// The command that starts the network in `dir` from here. `up` does not look in parent directories.
pub fn start_command(dir: &Path) -> String {
    let usual = named_by_variable().unwrap_or_else(|| usual_testnet_in(Path::new("")));
    match is_same_directory(&usual, dir) {
        true => "testnet up".to_owned(),
        false => format!("testnet up --dir {}", shell::word(dir)),
    }
}

fn named_by_variable() -> Option<PathBuf> {
    arguments::variable(TESTNET_VARIABLE).map(|path| expand(Path::new(&path)))
}

/// A running network in a directory above this one. Commands do not find it while there is a nearer one.
pub fn running_above(dir: &Path) -> Option<LocalTestnet> {
    let found = |parent: &Path| LocalTestnet::at(&parent.join(search(parent, is_own).found?));
    dir.ancestors().filter_map(found).find(|other| !is_same_directory(&other.dir, dir) && other.is_running())
}

#[derive(Default)]
struct Search {
    found: Option<PathBuf>,
    skipped: Vec<PathBuf>,
}

/// Skips directories of other users: anybody can make `/tmp/testnet-data`, and would choose our nodes and recipients.
fn search(start: &Path, is_own: impl Fn(&Path) -> bool) -> Search {
    let mut search = Search::default();
    for parent in start.ancestors() {
        let dir = usual_testnet_in(parent);
        if !dir.is_dir() {
            continue;
        }

        // The clone around it may be another user's, as in a container. But that user's link could lead anywhere.
        let mut way = dir.ancestors().take_while(|part| *part != parent);
        if !is_own(&dir) || way.any(|part| part.is_symlink() && !is_own(part)) {
            search.skipped.push(dir);
            continue;
        }

        // Messages show the path, so keep it short.
        let below = dir.strip_prefix(start).ok().filter(|below| !below.as_os_str().is_empty());
        search.found = Some(below.unwrap_or(&dir).to_owned());
        break;
    }
    search
}

fn is_same_directory(one: &Path, other: &Path) -> bool {
    one == other || one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other))
}

/// A network of `testnet up`. Its methods read the directory at each call, so they follow restarts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalTestnet {
    dir: PathBuf,
}

/// A running node of a local testnet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalNode {
    /// Such as `node-1`.
    pub name: String,
    /// The node's data directory.
    pub dir: PathBuf,
    /// The URL of its JSON-RPC.
    pub rpc: String,
    /// Its cookie file.
    pub cookie: PathBuf,
}

impl LocalTestnet {
    /// The testnet in exactly this directory.
    pub fn at(dir: &Path) -> Option<LocalTestnet> {
        let has = |name| dir.join(name).is_file();
        // A repository may leave out the lock.
        let is_network = has(NETWORK_FILE) && (has(LOCK_FILE) || has(SETTINGS_FILE));
        is_network.then(|| LocalTestnet { dir: dir.to_owned() })
    }

    /// The testnet that this network file belongs to, unless it is another user's.
    pub fn of_network_file(file: &Path) -> Option<LocalTestnet> {
        let dir = file.parent().filter(|_| file.ends_with(NETWORK_FILE))?;
        LocalTestnet::at(dir).filter(|testnet| is_own(&testnet.dir) || testnet.is_current())
    }

    /// Its directory, which may be relative to the working directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Whether commands without `--dir` find this network.
    pub fn is_current(&self) -> bool {
        find_directory(None).is_some_and(|current| is_same_directory(&current, &self.dir))
    }

    /// The file with its rules.
    pub fn network_file(&self) -> PathBuf {
        self.dir.join(NETWORK_FILE)
    }

    /// Whether a `testnet up` runs it.
    pub fn is_running(&self) -> bool {
        is_held(&self.dir.join(LOCK_FILE))
    }

    /// Its people and their addresses; nobody if the file is missing or damaged.
    pub fn people(&self) -> Names {
        let text = read_text(&self.dir.join(NAMES_FILE), names::MAX_FILE_BYTES);
        text.and_then(|text| Names::from_toml(&text).ok()).unwrap_or_default()
    }

    /// Its people with all addresses that their wallets list.
    pub fn owners(&self) -> Owners {
        address_list::read_owners(&self.dir, self.people())
    }

    /// The names of its people for a message: `alice, bob, miner`.
    pub fn list_people(&self) -> String {
        let names: Vec<String> = self.people().0.iter().map(|(name, _)| name.to_string()).collect();
        names.join(", ")
    }

    /// A person's address. Letter case is ignored.
    pub fn address_of(&self, person: &str) -> Option<Address> {
        self.people().addresses_of(&person.parse().ok()?).pop().cloned()
    }

    /// Its running nodes by number: at least one.
    pub fn nodes(&self) -> Result<Vec<LocalNode>, FindError> {
        // After a crash the nodes' files remain, and other programs may have their ports.
        if !self.is_running() {
            return Err(FindError::Stopped(self.dir.clone()));
        }

        let entries = list_directory(&self.dir).unwrap_or_default();
        let mut numbers: Vec<u8> = entries
            .iter()
            .filter_map(|entry| entry.file_name().to_str()?.strip_prefix("node-")?.parse().ok())
            .collect();
        numbers.sort_unstable();

        let nodes: Vec<LocalNode> = numbers.into_iter().filter_map(|number| self.node(number)).collect();
        if nodes.is_empty() { Err(FindError::NodesDown) } else { Ok(nodes) }
    }

    /// The running node that a user means by this [name or number](node_name).
    pub fn node_named(&self, typed: &str) -> Result<LocalNode, NodeError> {
        let name = node_name(typed);
        let running = match self.nodes() {
            Err(FindError::NodesDown) => Vec::new(),
            running => running?,
        };
        if let Some(node) = running.into_iter().find(|node| node.name == name) {
            return Ok(node);
        }

        let all = Vec::from_iter((1..=self.node_count().unwrap_or_default()).map(|number| format!("node-{number}")));
        Err(if all.contains(&name) { NodeError::Down(name) } else { NodeError::Unknown { name, all } })
    }

    /// Which chain it holds now.
    pub fn chain(&self) -> Option<Chain> {
        Chain::in_directory(&self.dir)
    }

    /// How many nodes it has, running or not.
    pub fn node_count(&self) -> Option<usize> {
        #[derive(Deserialize)]
        struct Settings {
            nodes: u8,
        }

        read_json(&self.dir.join(SETTINGS_FILE)).map(|settings: Settings| settings.nodes.into())
    }

    /// Its running node with the lowest number.
    pub fn first_node(&self) -> Result<LocalNode, FindError> {
        self.nodes()?.into_iter().next().ok_or(FindError::NodesDown)
    }

    /// The running node with this number, even if its `testnet up` was killed. In a copy of the directory, the node's
    /// files name the original's port, but nobody holds their locks.
    pub fn running_node(&self, number: u8) -> Option<LocalNode> {
        self.node(number).filter(|node| self.is_running() || is_held(&node.dir.join(NODE_LOCK_FILE)))
    }

    /// The number of its node that has this cookie file, or had it.
    pub fn owner_of_cookie(&self, cookie: &Path) -> Option<u8> {
        let node = cookie.parent().filter(|_| cookie.ends_with(COOKIE_FILE))?;
        let number = node.file_name()?.to_str()?.strip_prefix("node-")?.parse().ok()?;
        is_same_directory(node.parent()?, &self.dir).then_some(number)
    }

    fn node(&self, number: u8) -> Option<LocalNode> {
        let name = format!("node-{number}");
        let dir = self.dir.join(&name);
        let file: NodeFile = read_json(&dir.join(NODE_FILE))?;

        // A killed node leaves its file behind.
        may_be_running(file.pid).then(|| LocalNode { name, rpc: file.rpc_url(), cookie: dir.join(COOKIE_FILE), dir })
    }
}

fn read_json<T: DeserializeOwned>(path: &Path) -> Option<T> {
    serde_json::from_str(&read_text(path, MAX_SMALL_BYTES)?).ok()
}

fn read_text(path: &Path, max_bytes: u64) -> Option<String> {
    // Opening a pipe would wait for its other end.
    let mut bytes = path.is_file().then(|| read_replaced(path, max_bytes))?.ok()?;
    text::decode_in_place(&mut bytes).ok()
}

#[cfg(test)]
mod tests;
