//! A real node in a namespace, on a network whose first coins the tests can spend.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::Duration;

use serde_json::Value;
use tally_local::launch::NodeProcess;
use tally_net::routers::{Door, Namespace};
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::keys::SecretKey;
use tally_primitives::params::{Allocation, Params};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{Input, Output, Transaction};
use tally_primitives::units::Amount;
use tally_rpc::client::{Client, Timeouts};
use tally_system::network::{programs, until};
use tally_testing::isolated;
use tempfile::TempDir;

/// Coins of the genesis block.
pub const COINS: u32 = 60;

const PATIENCE: Duration = Duration::from_secs(120);

/// Without new rules, so that earlier versions take part.
pub static NETWORK: LazyLock<Params> = LazyLock::new(|| {
    let allocations = vec![Allocation { address: owner(), value: Amount::ONE_TALLY }; COINS as usize];
    Params { name: "homes".to_owned(), allocations, deployments: Vec::new(), ..Params::devnet() }
});

fn key() -> SecretKey {
    SecretKey::from_bytes(&[7; 32]).unwrap()
}

fn policy() -> SpendingPolicy {
    SpendingPolicy::Key(key().public_key())
}

pub fn owner() -> Address {
    Address::new(Params::devnet().address_prefix, policy().hash())
}

/// Splits a coin of the genesis block, in hex.
pub fn payment(coin: u32, parts: u16) -> String {
    let (lock, fee) = (owner().lock, 10_000);
    let input = Input::unsigned(NETWORK.genesis().transactions[0].outpoint(coin), key().public_key());
    let value = Amount::from_notches((Amount::ONE_TALLY.to_notches() - fee) / u64::from(parts));
    let mut payment = Transaction::new(vec![input], vec![Output { value, lock }; parts.into()]);
    payment.sign(&key(), &NETWORK.genesis_hash(), &[Output { value: Amount::ONE_TALLY, lock }]);
    hex::encode(encode::encode(&payment))
}

/// The folder of the programs whose times are printed.
pub fn measured() -> PathBuf {
    std::env::var_os("TALLY_MEASURED").map_or_else(|| programs().to_owned(), PathBuf::from)
}

/// Dropping it kills the node.
pub struct Node {
    pub process: NodeProcess,
    pub client: Client,
    pub id: String,
    /// For peers.
    pub port: u16,
    pub network_file: PathBuf,
    _rpc: Door,
    _directory: TempDir,
}

impl Node {
    pub fn start(programs: &Path, namespace: &Namespace, arguments: &[&str]) -> Node {
        let (directory, rpc) = (TempDir::new().unwrap(), Door::open(namespace, 0).unwrap());
        let [network_file, data, log] = ["network.toml", "node", "log"].map(|name| directory.path().join(name));
        std::fs::write(&network_file, NETWORK.to_toml()).unwrap();
        let mut command = isolated::command(programs.join("node"));
        command.args(["run", "--listen", "0.0.0.0:0", "--max-outbound", "0"]).args(arguments);
        command.arg("--rpc-listen").arg(rpc.address.to_string());
        command.arg("--network").arg(&network_file).arg("--data-dir").arg(&data);
        let mut process = namespace.inside(|| NodeProcess::start(command, &data, &log)).unwrap().unwrap();
        let file = process.wait_until_ready(PATIENCE).unwrap();
        let client = process.client(&file, Timeouts { connect: PATIENCE, call: PATIENCE });
        let id = client.network_info().unwrap().node_id.unwrap();
        Node { process, client, id, port: file.listen.port(), network_file, _rpc: rpc, _directory: directory }
    }

    pub fn peers(&self) -> Vec<Value> {
        self.client.call("getpeerinfo", Vec::new()).unwrap()
    }

    /// The connection that this node has made to the other one.
    pub fn call_to(&self, other: &Node) -> Option<Value> {
        self.peers().into_iter().find(|peer| peer["node_id"] == other.id && peer["inbound"] == false)
    }

    pub fn mine(&self) -> BlockHash {
        self.client.generate(1, &owner()).unwrap()[0]
    }

    #[track_caller]
    pub fn wait_for_tip(&self, tip: BlockHash) {
        until("the block arrives", || (self.client.best_block_hash().unwrap() == tip).then_some(()));
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the log of {}:\n{}", self.id, self.process.log());
        }
    }
}
