//! What a network consists of: its rules, its people with their wallets, and its settings. This file makes all of it in
//! a directory, unless that holds other files; and it has what is remembered of a network.

pub(crate) mod leftovers;
pub mod people;
pub mod programs;
pub mod rules;
pub mod saved;
pub mod seed;
pub mod wallets;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tally_local::testnet::{Chain, RestoredNodes};
use tally_primitives::address::Address;
use tally_primitives::params::{ChainId, Params};
use tally_primitives::units::Amount;
use tally_process::files::is_lock_file;
use tally_process::system::replace_file;
use tally_process::threads;
use tally_rpc::node_file::NodeFile;
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::state::Mining;
use tally_testnet_core::topology::Link;

use crate::files::copy::Version;
use crate::files::{self, Error, FIRST_OWNERS, Layout, load_json, save_json};
use crate::routers::Router;
use seed::Seed;

pub use people::Person;
pub use programs::{Program, Programs};
pub use saved::Conditions;
pub use wallets::Wallet;

/// The most nodes that `up` starts.
pub const MAX_NODES: u8 = 30;

/// The most that a node's miner can be limited to, in H/s.
pub const MAX_RATE: f64 = 1e12;

/// The slowest link. With a longer delay, nodes would take a peer for dead.
pub(crate) const MAX_DELAY: Duration = Duration::from_secs(5);

/// What alice and bob have at the start.
const FIRST_TALLY: u64 = 1_000;

/// The machine's clock: the time since 1970.
pub fn since_epoch() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// The same in seconds, as blocks and tokens have it.
pub fn now_seconds() -> u32 {
    u32::try_from(since_epoch().as_secs()).unwrap_or(u32::MAX)
}

/// How large a network is. Hash rates are in H/s.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NetworkSize {
    pub nodes: u8,
    /// Of all nodes together.
    pub hashrate: u64,
    /// For which the difficulty is chosen.
    pub made_for_hashrate: u64,
}

/// Makes a network with these rules.
///
/// The wallets come first, because the genesis block pays to their addresses. The settings come last: a directory that
/// has them holds a complete network.
pub fn create(layout: &Layout, wallet: &Program, params: Params, size: NetworkSize) -> Result<Settings, Error> {
    // The wallet program reads the address prefix from the network file.
    files::replace(&layout.network_file(), &params.to_toml())?;
    let seed = Seed::of(&params);
    // At the same time, because each waits for the disk.
    let created = threads::in_parallel(FIRST_OWNERS, |person| Wallet::of(wallet, layout, person).create(seed));
    let addresses = created.into_iter().collect::<Result<Vec<_>, _>>()?;
    let [alice, bob, miner] = std::array::from_fn(|index| addresses[index].clone());
    let params = with_money(params, layout, wallet, [&alice, &bob])?;

    let NetworkSize { nodes, hashrate, made_for_hashrate } = size;
    let settings = Settings {
        nodes,
        hashrate,
        made_for_hashrate,
        clock_ahead_seconds: 0,
        old_rules: BTreeSet::new(),
        index_engine: None,
        alice,
        bob,
        miner,
    };

    // After a kill, this file tells the next `up` that nobody has used the coins of the genesis block.
    let first_settings = layout.first_settings();
    save_json(&first_settings, &settings)?;
    files::replace(&layout.network_file(), &params.to_toml())?;
    replace_file(&first_settings, &layout.settings()).map_err(Error::file("write", layout.settings()))?;
    Ok(settings)
}

/// Gives the chain in this directory a new id, so that those who remember the old chain forget it. No node may run.
pub fn renew_chain_id(layout: &Layout) -> Result<(), Error> {
    save_json(&layout.chain(), &new_chain()?)
}

fn new_chain() -> Result<Chain, Error> {
    let number = getrandom::u64().map_err(Error::system("get random numbers"))?;
    let id = ChainId(format!("{number:016x}"));
    Ok(Chain { id, restored_wallets: Vec::new(), restored_nodes: RestoredNodes::default() })
}

/// The same rules with a genesis block that pays everybody's first money: to alice and bob, and to people that
/// `testnet person` added to an earlier network in this directory. Prepares the wallets of those for the new chain.
pub fn with_money(
    params: Params,
    layout: &Layout,
    wallet: &Program,
    alice_and_bob: [&Address; 2],
) -> Result<Params, Error> {
    let amount = Amount::from_tally(FIRST_TALLY).unwrap_or(Amount::ONE_TALLY);
    let mut params = alice_and_bob.into_iter().fold(params, |params, to| rules::with_money(params, to, amount));
    for (name, person) in people::added(layout)? {
        // A wallet that somebody brought along notices by itself that the chain is another one.
        if person.is_made_here {
            Wallet::of(wallet, layout, &name).renew()?;
        }
        params = rules::with_money(params, &person.address, person.given);
    }
    Ok(params)
}

/// Fails with [`Error::NotOurs`] if the directory contains files but no network. Its files have common names such as
/// `state.json`, and a user who types the wrong directory must not lose files. Two files tell that there is a network,
/// so one of them may be damaged.
pub fn refuse_strangers(layout: &Layout) -> Result<(), Error> {
    unless_network(layout, refuse_other_files(layout, |_| false))
}

/// The same for a directory in which a network will start: there may be wallets, which `up` does not change.
pub(crate) fn refuse_strangers_beside_wallets(layout: &Layout) -> Result<(), Error> {
    unless_network(layout, refuse_all_but_wallets(layout))
}

/// Fails if the directory contains anything but the lock and wallets, or if a wallet has a name that `up` needs.
pub(crate) fn refuse_all_but_wallets(layout: &Layout) -> Result<(), Error> {
    refuse_other_files(layout, |name| {
        people::name_in(name).is_some() || wallets::owner_of(name).is_some_and(|owner| !people::is_reserved(owner))
    })
}

/// The files are listed first, because another `up` may begin to make a network at any moment.
fn unless_network(layout: &Layout, refusal: Result<(), Error>) -> Result<(), Error> {
    if is_network(layout)? { Ok(()) } else { refusal }
}

fn is_network(layout: &Layout) -> Result<bool, Error> {
    let is_made = matches!(Settings::load(layout), Ok(Some(_))) || rules::is_made_by_up(layout);
    // While an `up` makes the network, neither of these files is there, but the lock is.
    Ok(is_made || (is_lock_file(&layout.lock_file()) && layout.is_locked()?))
}

/// Fails if the directory contains anything but the lock, our temporary files, and files with allowed names.
fn refuse_other_files(layout: &Layout, is_allowed: fn(&str) -> bool) -> Result<(), Error> {
    match layout.find_file_except(&|name| is_allowed(name) || leftovers::is_leftover(layout, name))? {
        Some(found) => Err(Error::NotOurs { dir: layout.dir().to_owned(), found }),
        None => Ok(()),
    }
}

/// The storage engine of a node's index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum IndexEngine {
    Fjall,
    Sled,
    Redb,
}

impl IndexEngine {
    /// As `node --index-engine` takes it.
    pub fn name(self) -> &'static str {
        match self {
            IndexEngine::Fjall => "fjall",
            IndexEngine::Sled => "sled",
            IndexEngine::Redb => "redb",
        }
    }
}

/// `settings.json`: what the network was made with, and the options of the last `up`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// Nodes of the last `up`.
    pub nodes: u8,
    /// Hash rate of all nodes together in the last `up`, in H/s.
    pub hashrate: u64,
    /// The hash rate for which the network's easiest target was chosen, in H/s.
    pub made_for_hashrate: u64,
    /// How far the nodes' date is ahead of the machine's clock. Blocks on demand move it forward.
    #[serde(default)]
    pub clock_ahead_seconds: u32,
    /// Nodes without the network's newest rules, counted from 0.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub old_rules: BTreeSet<usize>,
    /// `None` leaves the choice to each node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index_engine: Option<IndexEngine>,
    /// Alice's first address. The genesis block pays her coins to it.
    pub alice: Address,
    /// The same for Bob.
    pub bob: Address,
    /// Receives the rewards of all nodes.
    pub miner: Address,
}

impl Settings {
    /// `None` if the network is not made yet.
    pub fn load(layout: &Layout) -> Result<Option<Settings>, Error> {
        let settings: Option<Settings> = load_json(layout, &layout.settings())?;
        match &settings {
            Some(Settings { nodes, .. }) if !(1..=MAX_NODES).contains(nodes) => {
                Err(layout.damaged(&layout.settings(), format!("a network has 1 to {MAX_NODES} nodes, not {nodes}")))
            }
            _ => Ok(settings),
        }
    }

    /// Fails if the network is not made yet.
    pub fn of_existing(layout: &Layout) -> Result<Settings, Error> {
        Settings::load(layout)?.ok_or_else(|| layout.not_running())
    }

    pub fn save(&self, layout: &Layout) -> Result<(), Error> {
        save_json(&layout.settings(), self)
    }
}

/// `state.json`: what runs now.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    pub nodes: Vec<NodeState>,
    /// The router of each node; empty without `--routers`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub routers: Vec<Router>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub cut: BTreeSet<Link>,
    #[serde(default)]
    pub mining: Mining,
    /// The nodes that run a program of the user, by index.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub own_programs: BTreeMap<usize, Version>,
    /// The nodes that fail again and again, each with its last reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub failing: BTreeMap<usize, String>,
    /// Whether a save, a restore or the final stop is under way. Each stops all nodes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_busy: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeState {
    pub name: String,
    /// The process, if it runs.
    pub pid: Option<u32>,
    /// The addresses, or the last ones of a node that is down.
    pub addresses: Option<Addresses>,
}

impl NodeState {
    /// The addresses, if the node runs.
    pub fn reachable(&self) -> Option<Addresses> {
        self.addresses.filter(|_| self.pid.is_some())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addresses {
    /// For peers.
    pub listen: SocketAddr,
    pub rpc: SocketAddr,
    pub web: Option<SocketAddr>,
    pub stratum: Option<SocketAddr>,
}

impl From<NodeFile> for Addresses {
    fn from(file: NodeFile) -> Addresses {
        let NodeFile { pid: _, mut listen, rpc, web, stratum, certificate: _ } = file;
        if listen.ip().is_unspecified() {
            listen.set_ip(Ipv4Addr::LOCALHOST.into());
        }
        Addresses { listen, rpc, web, stratum }
    }
}

impl Addresses {
    pub fn rpc_url(&self) -> String {
        format!("http://{}", self.rpc)
    }

    pub fn web_url(&self) -> Option<String> {
        self.web.map(|web| format!("http://{web}"))
    }

    /// A sentence about the ports of this node that are different `now`. `None` if all are the same.
    pub fn describe_move(&self, node: &str, now: &Addresses) -> Option<String> {
        let describe = |purpose: &str, before: Option<SocketAddr>, now: Option<SocketAddr>| {
            let (before, now) = before.zip(now).filter(|(before, now)| before.port() != now.port())?;
            Some(format!("for {purpose} from {} to {}", before.port(), now.port()))
        };
        let moves = [
            describe("peers", Some(self.listen), Some(now.listen)),
            describe("RPC", Some(self.rpc), Some(now.rpc)),
            describe("the explorer", self.web, now.web),
            describe("Stratum", self.stratum, now.stratum),
        ];

        let moves = Vec::from_iter(moves.into_iter().flatten()).join(", and ");
        (!moves.is_empty()).then(|| format!("another program has taken a port of {node}, so it has moved {moves}"))
    }
}

/// The addresses that each node has, or had last. Empty if the file is missing or damaged.
pub fn last_addresses(layout: &Layout) -> Vec<Option<Addresses>> {
    files::json_in(&layout.ports()).unwrap_or_default()
}

impl State {
    /// `None` if nothing runs.
    pub fn load(layout: &Layout) -> Result<Option<State>, Error> {
        load_json(layout, &layout.state())
    }

    /// Fails if nothing runs.
    pub fn of_running(layout: &Layout) -> Result<State, Error> {
        State::load(layout)?.ok_or_else(|| layout.not_running())
    }

    pub fn index_of(&self, name: &str) -> Result<usize, Error> {
        self.nodes.iter().position(|node| node.name == name).ok_or_else(|| {
            let known: Vec<&str> = self.nodes.iter().map(|node| node.name.as_str()).collect();
            Refusal::new("refusal.node-list", json!({ "name": format!("{name:?}"), "known": known.join(", ") })).into()
        })
    }
}

/// The time of day. It is read once and measured from then on, so a change of the machine's clock does no harm.
#[derive(Clone, Copy, Debug)]
pub struct Clock(Instant, Duration);

impl Default for Clock {
    fn default() -> Clock {
        Clock(Instant::now(), since_epoch())
    }
}

impl Clock {
    /// In milliseconds since the Unix epoch.
    pub fn now_ms(&self) -> u64 {
        u64::try_from((self.1 + self.0.elapsed()).as_millis()).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests;
