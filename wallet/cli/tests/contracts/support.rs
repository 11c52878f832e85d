//! Nodes, and people with wallets.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::{Value, json};
use tally_local::launch::NodeProcess;
use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_primitives::units::FeeRate;
use tally_rpc::client::{Client, Timeouts};
use tally_rpc::testing::mine_above;
use tally_testing::isolated;
use tempfile::TempDir;

use super::terminal::Terminal;

pub const TALLY: u64 = 100_000_000;

/// Enough for a node to start on a busy machine.
const PATIENCE: Duration = Duration::from_secs(120);

/// Repeats a question until the answer is yes.
#[track_caller]
pub fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    tally_testing::until(what, || is_so().then_some(()));
}

/// Starts the node of the network in `directory`. Returns its URL as well.
fn run_node(directory: &Path) -> (NodeProcess, String, Client) {
    let data = directory.join("node");
    let mut command = tally_local::launch::run(tally_testing::node::program(), directory.join("network.toml"), &data);
    command.args(["--log", "warn", "--no-persist-mempool"]);
    let mut node = NodeProcess::start(command, &data, &directory.join("node.log")).unwrap();
    let file = node.wait_until_ready(PATIENCE).unwrap_or_else(|error| panic!("{error}"));
    let client = node.client(&file, Timeouts { connect: PATIENCE, call: PATIENCE });
    (node, format!("http://{}", file.rpc), client)
}

fn nobody() -> Address {
    Address::new(Params::devnet().address_prefix, LockHash::from_bytes([7; 32]))
}

/// A network in which Alice has this many coins of 50 TALLY, and Bob has none.
pub fn alice_and_bob(coins: usize) -> (Network, Person, Person) {
    let network = Network::start("payments");
    let [alice, bob] = ["alice", "bob"].map(|name| network.wallet(name));
    (0..coins).for_each(|_| network.fund(&alice));
    (network, alice, bob)
}

/// A network of one node that finds blocks on demand.
pub struct Network {
    directory: TempDir,
    node: NodeProcess,
    url: String,
    pub client: Client,
}

impl Network {
    /// The name makes the network different from others.
    pub fn start(name: &str) -> Network {
        // Messages name real paths, and on macOS the temporary directory is behind a link.
        let directory = tempfile::tempdir_in(std::env::temp_dir().canonicalize().unwrap()).unwrap();
        let params = Params { name: name.to_owned(), genesis_message: format!("contracts {name}"), ..Params::devnet() };
        fs::write(directory.path().join("network.toml"), params.to_toml()).unwrap();
        let (node, url, client) = run_node(directory.path());
        Network { directory, node, url, client }
    }

    /// Restarts the node with an empty mempool and on another port. Wallets need the options of [`Network::place`] to find it.
    pub fn restart(&mut self) {
        self.client.call::<Value>("stop", Vec::new()).unwrap();
        assert!(self.node.wait(PATIENCE).is_some(), "the node stops");
        (self.node, self.url, self.client) = run_node(self.directory.path());
    }

    /// Restarts the node with an empty mempool, and gives the wallets its new address.
    pub fn lose_mempool(&mut self) {
        let old_url = self.url.clone();
        self.restart();

        let files = fs::read_dir(self.directory.path()).unwrap().map(|entry| entry.unwrap().path());
        for settings in files.filter(|path| path.extension() == Some("toml".as_ref())) {
            fs::write(&settings, fs::read_to_string(&settings).unwrap().replace(&old_url, &self.url)).unwrap();
        }
    }

    pub fn mempool(&self) -> Vec<String> {
        self.client.call("getrawmempool", Vec::new()).unwrap()
    }

    pub fn hex_of(&self, txid: &str) -> String {
        self.client.call("getrawtransaction", vec![json!(txid)]).unwrap()
    }

    /// A block of a miner who has heard only of these transactions, which are in hex.
    pub fn mine_only(&self, transactions: &[&str]) {
        self.client.call::<Value>("generateblock", vec![json!(nobody()), json!(transactions)]).unwrap();
    }

    pub fn undo_block(&self) {
        self.client.call::<Value>("invalidateblock", vec![json!(self.client.best_block_hash().unwrap())]).unwrap();
    }

    /// The address for light mode.
    pub fn peer(&mut self) -> String {
        self.node.wait_until_ready(PATIENCE).unwrap().listen.to_string()
    }

    /// Creates a wallet that uses this network's node.
    pub fn wallet(&self, name: &str) -> Person {
        self.wallet_with(name, &[])
    }

    /// The same, with more options of `create`.
    pub fn wallet_with(&self, name: &str, options: &[&str]) -> Person {
        self.make(name, &[&["create"], options].concat()).0
    }

    /// Restores the words of another wallet. Returns the messages as well.
    pub fn restore(&self, name: &str, other: &Person) -> (Person, Value) {
        let words = other.receive("words", &other.text(&["words", "--yes"]));
        self.make(name, &["restore", "--words-file", &words])
    }

    fn make(&self, name: &str, command: &[&str]) -> (Person, Value) {
        let file = self.directory.path().join(name);
        let person = Person { file, directory: self.directory.path().to_owned() };
        let place = self.place();
        let place: Vec<&str> = place.iter().map(String::as_str).collect();
        let said = person.json(&[command, &["--no-passphrase"], &place[..]].concat());
        (person, said)
    }

    /// The options that name the network and its node for a new wallet.
    pub fn place(&self) -> [String; 6] {
        let [network, cookie] = ["network.toml", "node/.cookie"].map(|name| self.directory.path().join(name));
        let text = |path: PathBuf| path.to_str().unwrap().to_owned();
        let option = str::to_owned;
        [option("--rpc"), self.url.clone(), option("--cookie"), text(cookie), option("--network"), text(network)]
    }

    /// Finds blocks whose rewards go to nobody in the test.
    pub fn mine(&self, blocks: u32) {
        self.mine_to(blocks, &nobody());
    }

    fn mine_to(&self, blocks: u32, address: &Address) {
        // In parts, because a busy machine may need long for each block.
        for done in (0..blocks).step_by(10) {
            self.client.generate(10.min(blocks - done), address).unwrap();
        }
    }

    /// Gives a wallet 50 spendable TALLY.
    pub fn fund(&self, person: &Person) {
        self.mine_to(1, &person.address().parse().unwrap());
        self.mine(Params::devnet().coinbase_maturity);
    }

    /// Mines a block without the payments below this fee rate, in notches per byte, and without those that depend on them.
    pub fn mine_above(&self, rate: u64) {
        mine_above(&self.client, FeeRate::from_notches_per_byte(rate), LockHash::from_bytes([7; 32]));
    }

    /// Kills the node.
    pub fn stop(&mut self) {
        self.node.kill().unwrap();
    }

    pub fn height(&self) -> u64 {
        self.client.block_count().unwrap().get().into()
    }

    pub fn mine_until(&self, height: u64) {
        let missing = height.checked_sub(self.height()).expect("it is not above that yet");
        self.mine(u32::try_from(missing).unwrap());
    }
}

/// Somebody with a wallet.
pub struct Person {
    pub file: PathBuf,
    directory: PathBuf,
}

#[derive(Debug)]
pub struct Ended {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

fn ended(command: &mut Command) -> Ended {
    let output = command.output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    Ended { code: output.status.code().unwrap(), stdout: text(output.stdout), stderr: text(output.stderr) }
}

impl Person {
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = isolated::command_in(env!("CARGO_BIN_EXE_wallet"), &self.directory);
        command.arg("--wallet").arg(&self.file).args(arguments).stdin(Stdio::null());
        command
    }

    /// The same wallet after its file was moved.
    pub fn moved_to(&self, file: &str) -> Person {
        Person { file: self.directory.join(file), directory: self.directory.clone() }
    }

    /// Starts a command that runs for a while.
    pub fn start(&self, arguments: &[&str]) -> Child {
        self.command(arguments).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
    }

    /// Starts a command in a terminal, so that it can ask questions.
    pub fn terminal(&self, arguments: &[&str]) -> Terminal {
        Terminal::start(&self.command(arguments))
    }

    /// Runs a command that is killed at a failure point, if it gets there. Returns whether it survived.
    pub fn survives(&self, point: &str, arguments: &[&str]) -> bool {
        let mut command = self.command(arguments);
        let output = command.env("TALLY_WALLET_KILL", point).output().unwrap();
        assert!(output.status.success() || output.status.code().is_none(), "{point}: {output:?}");
        output.status.success()
    }

    /// Runs a command in the network's directory.
    pub fn run(&self, arguments: &[&str]) -> Ended {
        ended(&mut self.command(arguments))
    }

    /// Runs a command while files cannot grow, as on a full disk.
    #[cfg(unix)]
    pub fn run_on_full_disk(&self, arguments: &[&str]) -> Ended {
        let wallet = self.command(arguments);
        let mut command = tally_testing::unix::with_file_limit(0, wallet.get_program());
        command.args(wallet.get_args()).env("HOME", &self.directory);
        ended(command.current_dir(&self.directory).stdin(Stdio::null()))
    }

    /// Runs a command that must succeed. Returns what it prints.
    #[track_caller]
    pub fn text(&self, arguments: &[&str]) -> String {
        let ended = self.run(arguments);
        assert_eq!(ended.code, 0, "{arguments:?}: {ended:?}");
        ended.stdout
    }

    /// The same with `--json`.
    #[track_caller]
    pub fn json(&self, arguments: &[&str]) -> Value {
        serde_json::from_str(&self.text(&[arguments, &["--json"]].concat())).unwrap()
    }

    /// Runs a command that must fail with this exit code. Returns its messages.
    #[track_caller]
    pub fn error(&self, code: i32, arguments: &[&str]) -> String {
        let ended = self.run(arguments);
        assert_eq!(ended.code, code, "{arguments:?}: {ended:?}");
        ended.stderr
    }

    pub fn address(&self) -> String {
        self.json(&["address"])["address"].as_str().unwrap().to_owned()
    }

    /// A new public key for a policy.
    pub fn key(&self) -> String {
        self.json(&["policy", "key"])["key"].as_str().unwrap().to_owned()
    }

    pub fn confirmed(&self) -> u64 {
        self.json(&["balance"])["confirmed"].as_u64().unwrap()
    }

    /// A file in the directory that all people of the network share.
    pub fn path(&self, name: &str) -> String {
        self.directory.join(name).to_str().unwrap().to_owned()
    }

    /// Saves a message that somebody sent.
    pub fn receive(&self, name: &str, text: &str) -> String {
        fs::write(self.path(name), text).unwrap();
        self.path(name)
    }
}
