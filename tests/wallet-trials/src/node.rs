//! A node of a new chain in this process, and what tests do to it.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::{fs, iter, thread};

use clap::{Args, Command, FromArgMatches};
use serde_json::{Value, json};
use tally_node::commands::config::Config;
use tally_node::commands::config::settings::RunArgs;
use tally_node::commands::run::in_process::InProcess;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::params::Params;
use tally_primitives::units::FeeRate;
use tally_rpc::client::{Auth, Client};
use tally_rpc::testing::mine_above;
use tally_testing::isolated;
use tokio::runtime::{Builder, Runtime};

/// A mined coin may be spent after this many blocks.
pub const MATURITY: u32 = 2;

const CREDENTIALS: (&str, &str) = ("trials", "trials");

/// All nodes share this one; each has threads of its own besides.
static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("the system has threads")
});

/// The network of a world without a second one.
pub const NETWORK: &str = "trials";

pub fn params() -> Params {
    network(NETWORK)
}

/// Devnet's rules, except that coins mature soon and every block creates 50 TALLY.
pub fn network(name: &str) -> Params {
    Params {
        name: name.to_owned(),
        genesis_message: format!("{name} of the wallet"),
        coinbase_maturity: MATURITY,
        halving_interval: 1_000_000,
        ..Params::devnet()
    }
}

/// The address of somebody without a wallet; each number is another person.
pub fn nobody(number: u8) -> Address {
    Address::new(params().address_prefix, LockHash::from_bytes([number; 32]))
}

/// Parses options of `node run`, and nothing else: settings in the environment (`TALLY_CONNECT` and others) are meant for the user's own node.
fn run_args(options: impl IntoIterator<Item = String>) -> RunArgs {
    let command = isolated::without_variables(RunArgs::augment_args(Command::new("node")));
    let matches = command.get_matches_from(iter::once("node".to_owned()).chain(options));
    RunArgs::from_arg_matches(&matches).expect("the options are right")
}

/// How a wallet looks at the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// It asks this node.
    Rpc,
    /// It asks the node in its arguments.
    Typed,
    /// It checks what this node sends to its peers.
    Light,
}

pub struct Node {
    running: InProcess,
    client: Client,
    cookie: PathBuf,
    network: PathBuf,
}

impl Node {
    /// Starts a node of the network `name` with an empty chain, and its files in `directory`.
    pub fn start(directory: &Path, name: &str) -> Node {
        Node::start_with(directory, name, &[])
    }

    /// The same with more options of `node run`.
    pub fn start_with(directory: &Path, name: &str, more: &[&str]) -> Node {
        Node::start_by(directory, name, more, |config| {
            InProcess::start(config, RUNTIME.handle()).expect("a node starts")
        })
    }

    /// Starts another node that has this one's coins, but none of its blocks.
    pub fn start_from_snapshot(&self, directory: &Path, name: &str) -> Node {
        Node::start_by(directory, name, &[], |config| self.running.start_from_snapshot(config).expect("a node starts"))
    }

    fn start_by(directory: &Path, name: &str, more: &[&str], start: impl FnOnce(Config) -> InProcess) -> Node {
        let params = network(name);
        let (network, cookie) = (directory.join("network.toml"), directory.join("cookie"));
        let (user, password) = CREDENTIALS;
        fs::write(&network, params.to_toml()).expect("the directory can be written");
        fs::write(&cookie, format!("{user}:{password}")).expect("the directory can be written");
        let options = [
            format!("--network={}", network.display()),
            format!("--data-dir={}", directory.join("node").display()),
            format!("--rpc-user={user}"),
            format!("--rpc-password={password}"),
            "--listen=127.0.0.1:0".to_owned(),
            "--rpc-listen=127.0.0.1:0".to_owned(),
            "--max-outbound=0".to_owned(),
            "--no-persist-mempool".to_owned(),
        ];
        let options = options.into_iter().chain(more.iter().map(ToString::to_string));
        let config = Config::resolve(&run_args(options)).expect("the settings are right");
        let running = start(config);
        let client = Client::new(running.rpc().to_string(), Auth::CookieFile(cookie.clone()));
        Node { running, client, cookie, network }
    }

    /// Where it answers.
    pub fn rpc(&self) -> SocketAddr {
        self.running.rpc()
    }

    pub(crate) fn peers(&self) -> SocketAddr {
        self.running.peers()
    }

    pub(crate) fn client(&self) -> &Client {
        &self.client
    }

    /// Gives this node the blocks of another one. Returns whether both have the same chain then: it keeps one with more work.
    pub fn follow(&self, other: &Node) -> bool {
        let hash = |node: &Node, height: u32| node.call("getblockhash", &[json!(height)]);
        let height = other.height();
        let mut common = self.height().min(height);
        while hash(self, common) != hash(other, common) {
            common -= 1;
        }
        for height in common + 1..=height {
            let block = other.call("getblock", &[hash(other, height), json!(0)]);
            self.call("submitblock", &[block]);
        }
        self.call("getbestblockhash", &[]) == other.call("getbestblockhash", &[])
    }

    /// The options with which a wallet finds this node and its network.
    pub fn options(&self, way: Way) -> Vec<String> {
        let text = |path: &Path| path.display().to_string();
        let mut options = [("--network", text(&self.network))].to_vec();
        match way {
            Way::Rpc => {
                options.extend([("--cookie", text(&self.cookie)), ("--rpc", format!("http://{}", self.running.rpc()))])
            }
            Way::Typed => options.push(("--cookie", text(&self.cookie))),
            Way::Light => {
                self.wait_for_filters();
                options.push(("--light", self.running.peers().to_string()));
            }
        }
        options.into_iter().flat_map(|(name, value)| [name.to_owned(), value]).collect()
    }

    /// Calls a method that must succeed.
    pub fn call(&self, method: &str, params: &[Value]) -> Value {
        self.client.call(method, params.to_vec()).unwrap_or_else(|error| panic!("{method} {params:?}: {error}"))
    }

    pub fn mine(&self, blocks: u32, to: &str) -> Vec<BlockHash> {
        let hashes = self.call("generatetoaddress", &[json!(blocks), json!(to)]);
        serde_json::from_value(hashes).expect("hashes of blocks")
    }

    /// Mines a block without the payments below this fee rate, in notches per byte, and without those that depend on them.
    pub fn mine_above(&self, rate: u64) {
        mine_above(&self.client, FeeRate::from_notches_per_byte(rate), nobody(0).lock);
    }

    /// Without the filter of the last block, light mode says that it should be asked again later.
    pub fn wait_for_filters(&self) {
        let tip = self.call("getbestblockhash", &[]);
        let tip: BlockHash = serde_json::from_value(tip).expect("the hash of a block");
        while self.running.last_filter() != Some(tip) {
            thread::yield_now();
        }
    }

    pub fn height(&self) -> u32 {
        self.client.block_count().expect("the node answers").get()
    }

    /// Restarts the node without its mempool.
    pub fn forget(&mut self) {
        self.running.restart().expect("the node starts again");
    }
}

impl Drop for Node {
    /// Waits for the node's end: files that it still writes would outlive its directory.
    fn drop(&mut self) {
        // If it ended by itself, the trial has noticed.
        let _ = self.running.stop();
    }
}
