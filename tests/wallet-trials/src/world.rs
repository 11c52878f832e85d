//! A node, people with wallet files, and a record of everything that was printed.

use std::panic::resume_unwind;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::mpsc::channel;
use std::{fs, thread};

use serde_json::{Value, json};
use tally_primitives::hash::Txid;
use tally_process::shell;
use tally_wallet_core::keys::Words;
use tempfile::TempDir;

use crate::border::{Border, Fault};
use crate::node::{MATURITY, NETWORK, Node, Way, network, nobody};
use crate::numbers::Numbers;
use crate::program::{self, Crash, Failure, Fate, Gate, Said};
use crate::script::Script;

/// Most rounds until every payment is confirmed: wallets may have to send forgotten ones again.
const MAX_ROUNDS: u32 = 10;

/// All files of one owner hold the same words.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Owner {
    /// Has several copies of the wallet.
    Alice,
    Bob,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WalletId(usize);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Light {
    Never,
    Sometimes,
    Always,
}

#[derive(Debug)]
struct WalletFile {
    name: String,
    owner: Owner,
}

/// An owner was advised to repeat an order that had these attempts, and did.
#[derive(Clone, Debug)]
pub struct Repeated {
    pub wallet: WalletId,
    pub attempts: Vec<String>,
    /// The transaction that the repeated command has printed.
    pub result: Option<String>,
}

/// A command, and what it printed.
#[derive(Clone, Debug)]
pub struct Done {
    pub wallet: WalletId,
    /// The arguments after the wallet's name.
    pub arguments: Vec<String>,
    pub said: Said,
}

/// The wallets and nodes run in this process. Outside the temporary directory, they would record their disk in the
/// user's `~/.tallystick/disks`.
pub(crate) fn new_directory() -> Rc<TempDir> {
    Rc::new(tempfile::tempdir().expect("there is a place for files"))
}

pub(crate) fn random_words(numbers: &mut Numbers) -> String {
    let entropy = [numbers.draw().to_le_bytes(), numbers.draw().to_le_bytes()].concat();
    Words::from_entropy(&entropy).expect("16 bytes make 12 words").reveal().to_string()
}

/// Something that happens while a command pauses.
pub type Meanwhile = Box<dyn FnOnce(&mut World)>;

pub struct World {
    pub node: Node,
    pub log: Vec<Done>,
    pub script: Script,
    /// Kills the next command.
    pub crash: Option<Crash>,
    /// Happens on the next command's way to the node.
    pub fault: Option<Fault>,
    border: Border,
    /// A second node with the same blocks and another mempool. It answers if the way to the first one breaks.
    second: Option<Node>,
    network: String,
    /// A node of another network whose addresses begin alike.
    abroad: Option<Node>,
    /// What wallets said there about payments, though they have made none.
    pub confusion: Vec<String>,
    /// Purposes that were to be paid, each to a person of its own.
    pub orders: Vec<u8>,
    /// Happens between the next command's look at the chain and its payment.
    pub meanwhile: Option<Meanwhile>,
    /// Which commands use light mode: all, none, or every second one.
    pub light: Light,
    /// The wallet whose command pauses, and holds its lock.
    pub(crate) busy: Option<WalletId>,
    /// The length of the log when the owners last followed advice.
    pub(crate) advised: usize,
    pub repeats: Vec<Repeated>,
    /// Advice that has failed.
    pub bad_advice: Vec<String>,
    wallets: Vec<WalletFile>,
    /// Names and contents of other people's files.
    notes: Vec<(String, String)>,
    /// Reorganisations so far.
    branches: u8,
    directory: PathBuf,
    /// Removed with the last world in it.
    _top: Rc<TempDir>,
}

impl World {
    /// A new chain, with empty wallets of Alice and Bob.
    pub fn new(seed: u64) -> World {
        let top = new_directory();
        let (directory, script) = (top.path().to_owned(), Script::new(top.path().display().to_string()));
        World::start(NETWORK, seed, (top, directory, script))
    }

    /// Two networks, on each of which Alice and Bob have a wallet of the same words.
    pub fn pair(seed: u64) -> [World; 2] {
        let top = new_directory();
        let script = Script::new(top.path().display().to_string());
        ["first", "second"].map(|name| {
            let directory = top.path().join(name);
            fs::create_dir(&directory).expect("the directory can be written");
            World::start(name, seed, (Rc::clone(&top), directory, script.at(name)))
        })
    }

    fn start(name: &str, seed: u64, (top, directory, script): (Rc<TempDir>, PathBuf, Script)) -> World {
        script.start(&network(name).to_toml());
        let mut world = World {
            node: Node::start(&directory, name),
            log: Vec::new(),
            script,
            crash: None,
            fault: None,
            border: Border::open(),
            second: None,
            network: name.to_owned(),
            abroad: None,
            confusion: Vec::new(),
            orders: Vec::new(),
            meanwhile: None,
            light: Light::Never,
            busy: None,
            advised: 0,
            repeats: Vec::new(),
            bad_advice: Vec::new(),
            wallets: Vec::new(),
            notes: Vec::new(),
            branches: 0,
            directory,
            _top: top,
        };
        let mut numbers = Numbers::of(seed);
        for (owner, name) in [(Owner::Alice, "alice"), (Owner::Bob, "bob")] {
            let words = random_words(&mut numbers);
            let file = format!("{name}.words");
            fs::write(world.directory.join(&file), words.as_bytes()).expect("the directory can be written");
            world.script.line(format!("echo '{words}' > {file}"));
            // New keys need no long search.
            world.restore_with(owner, name, &["--gap", "20"]);
        }
        world
    }

    /// Alice's first wallet.
    pub fn alice(&self) -> WalletId {
        WalletId(0)
    }

    pub fn bob(&self) -> WalletId {
        WalletId(1)
    }

    pub fn wallets(&self) -> Vec<WalletId> {
        (0..self.wallets.len()).map(WalletId).collect()
    }

    pub fn owner(&self, wallet: WalletId) -> Owner {
        self.wallets[wallet.0].owner
    }

    pub fn name(&self, wallet: WalletId) -> &str {
        &self.wallets[wallet.0].name
    }

    /// Everything that was printed for an owner.
    pub fn log_of(&self, owner: Owner) -> impl Iterator<Item = &Done> {
        self.log.iter().filter(move |done| self.owner(done.wallet) == owner)
    }

    pub fn path(&self, name: &str) -> String {
        self.directory.join(name).display().to_string()
    }

    /// How a command begins that the program advises for the wallet of this name.
    pub fn advised_start(&self, name: &str) -> String {
        format!("wallet --wallet {}", shell::word(self.path(name)))
    }

    pub fn restore(&mut self, owner: Owner, name: &str) -> WalletId {
        self.restore_with(owner, name, &[])
    }

    /// The same with more options of `wallet restore`.
    pub fn restore_with(&mut self, owner: Owner, name: &str, options: &[&str]) -> WalletId {
        let words = match owner {
            Owner::Alice => self.path("alice.words"),
            Owner::Bob => self.path("bob.words"),
        };
        self.create(owner, name, &[&["restore", "--no-passphrase", "--words-file", &words], options].concat())
    }

    pub fn create(&mut self, owner: Owner, name: &str, command: &[&str]) -> WalletId {
        let wallet = self.add(owner, name);
        self.ok(wallet, command);
        wallet
    }

    /// Copies a wallet's file in its present state.
    pub fn copy(&mut self, wallet: WalletId, name: &str) -> WalletId {
        let from = self.name(wallet).to_owned();
        fs::copy(self.path(&from), self.path(name)).expect("a wallet file can be copied");
        self.script.line(format!("cp {from} {name}"));
        self.add(self.owner(wallet), name)
    }

    /// Creates a file that has nothing to do with wallets.
    pub fn keep_notes(&mut self, name: &str) {
        let text = format!("notes in {name}\n");
        fs::write(self.path(name), &text).expect("the directory can be written");
        self.script.line(format!("echo 'notes in {name}' > {name}"));
        self.notes.push((name.to_owned(), text));
    }

    pub fn notes(&self) -> &[(String, String)] {
        &self.notes
    }

    fn add(&mut self, owner: Owner, name: &str) -> WalletId {
        self.wallets.push(WalletFile { name: name.to_owned(), owner });
        WalletId(self.wallets.len() - 1)
    }

    pub fn run(&mut self, wallet: WalletId, arguments: &[&str]) -> Said {
        let name = self.name(wallet).to_owned();
        if self.busy == Some(wallet) {
            // It would wait for some seconds and say the same.
            let said = Said { result: Err(Failure::Refused(format!("{name} is in use"))), notices: Vec::new() };
            self.log.push(Done { wallet, arguments: Vec::new(), said: said.clone() });
            return said;
        }
        let crash = self.crash.take();
        let mut typed = vec!["--wallet".to_owned(), self.path(&name)];
        let way = match self.light {
            _ if arguments.contains(&"--rpc") => Way::Typed,
            Light::Always => Way::Light,
            Light::Sometimes if self.log.len().is_multiple_of(2) => Way::Light,
            Light::Never | Light::Sometimes => Way::Rpc,
        };
        typed.extend(self.node.options(way));
        if way == Way::Rpc {
            self.lead_over_border(&mut typed);
        }
        typed.extend(arguments.iter().map(|argument| (*argument).to_owned()));
        let said = match self.meanwhile.take() {
            Some(meanwhile) => self.run_paused(wallet, &typed, meanwhile),
            None => program::run(&typed, crash.map_or(Fate::Undisturbed, Fate::Killed)),
        };
        self.script.wallet(&name, way == Way::Light, arguments, crash, &said);
        if self.border.deliver_late(self.node.rpc()) > 0 {
            self.script.line("# A late call reaches the node.".to_owned());
        }
        let arguments = arguments.iter().map(|argument| (*argument).to_owned()).collect();
        self.log.push(Done { wallet, arguments, said: said.clone() });
        said
    }

    /// Runs two commands of one wallet at the same time.
    pub fn run_at_once(&mut self, wallet: WalletId, commands: [&[&str]; 2]) {
        let name = self.name(wallet).to_owned();
        let options = [vec!["--wallet".to_owned(), self.path(&name)], self.node.options(Way::Rpc)].concat();
        let run = |arguments: &[&str]| {
            let typed = Vec::from_iter(options.iter().cloned().chain(arguments.iter().map(|word| (*word).to_owned())));
            program::run(&typed, Fate::Undisturbed)
        };

        let results = thread::scope(|scope| {
            let running = commands.map(|arguments| scope.spawn(|| run(arguments)));
            running.map(|command| command.join().unwrap_or_else(|panic| resume_unwind(panic)))
        });

        self.script.line("# The next two commands run at the same time.".to_owned());
        for (arguments, said) in commands.into_iter().zip(results) {
            self.script.wallet(&name, false, arguments, None, &said);
        }
    }

    /// If something is to happen on the way to the node, the command goes over the border.
    fn lead_over_border(&mut self, typed: &mut Vec<String>) {
        let Some(fault) = self.fault.take() else { return };
        let direct = format!("http://{}", self.node.rpc());
        let node = typed.iter_mut().find(|word| **word == direct).expect("the options name the node");
        *node = format!("http://{}", self.border.address);
        self.border.expect(self.node.rpc(), Some(fault));
        if fault.has_second {
            let second = self.second.get_or_insert_with(|| {
                let directory = self.directory.join("second-node");
                fs::create_dir(&directory).expect("the directory can be written");
                Node::start(&directory, &self.network)
            });
            // Both have the same password, so the cookie is good for both.
            if second.follow(&self.node) {
                typed.extend(["--rpc".to_owned(), format!("http://{}", second.rpc())]);
            }
        }
        self.script.line(format!("# The connection of the next command breaks: {fault:?}"));
    }

    /// Runs a command with a node that has just begun with a snapshot.
    pub fn run_at_snapshot(&mut self, wallet: WalletId, arguments: &[&str]) -> Said {
        let directory = tempfile::tempdir_in(&self.directory).expect("the directory can be written");
        let node = self.node.start_from_snapshot(directory.path(), &self.network);
        self.script.line("# The next command asks a node that began with a snapshot of the tip.".to_owned());
        self.run(wallet, &[arguments, &["--rpc", &format!("http://{}", node.rpc())]].concat())
    }

    /// Looks at another network with the same wallet file.
    pub fn go_abroad(&mut self, wallet: WalletId) {
        if self.busy == Some(wallet) {
            return;
        }
        let abroad = self.abroad.get_or_insert_with(|| {
            let directory = self.directory.join("abroad");
            fs::create_dir(&directory).expect("the directory can be written");
            Node::start(&directory, "abroad")
        });
        let name = self.wallets[wallet.0].name.clone();
        let place = ["--wallet".to_owned(), self.directory.join(&name).display().to_string()];
        let typed = [&place[..], &abroad.options(Way::Rpc), &["balance".to_owned()]].concat();
        self.script.line(format!("# {name} looks at another network"));
        let said = program::run(&typed, Fate::Undisturbed);
        self.confusion.extend(said.notices.into_iter().filter(|notice| notice.contains("payment")));
    }

    /// Encrypts a wallet file, uses it, and removes the passphrase.
    pub fn change_passphrase(&mut self, wallet: WalletId) {
        let file = self.path("passphrase");
        fs::write(&file, "correct horse").expect("the directory can be written");
        self.script.line("echo 'correct horse' > passphrase".to_owned());
        self.run(wallet, &["passphrase", "--new-passphrase-file", &file]);
        self.run(wallet, &["balance", "--passphrase-file", &file]);
        self.run(wallet, &["passphrase", "--remove", "--passphrase-file", &file]);
    }

    /// Runs a command that pauses after it has decided what to pay. Something else happens before it does.
    fn run_paused(&mut self, wallet: WalletId, typed: &[String], meanwhile: Meanwhile) -> Said {
        let (reached, is_paused) = channel();
        let (go_on, may_go_on) = channel();
        thread::scope(|scope| {
            let command = scope.spawn(|| program::run(typed, Fate::Paused(Gate { reached, may_go_on })));
            // It may end without a payment.
            if is_paused.recv().is_ok() {
                self.busy = Some(wallet);
                self.script.line(format!("# {} has decided, and pauses:", self.name(wallet)));
                meanwhile(self);
                self.busy = None;
                let _ = go_on.send(());
            }
            command.join().unwrap_or_else(|panic| resume_unwind(panic))
        })
    }

    /// Runs a command that must succeed. Returns its result.
    #[track_caller]
    pub fn ok(&mut self, wallet: WalletId, arguments: &[&str]) -> Value {
        let said = self.run(wallet, arguments);
        said.result.unwrap_or_else(|failure| panic!("wallet {} {arguments:?}: {failure:?}", self.name(wallet)))
    }

    /// Runs a command, and writes a text of its result into a file.
    pub fn run_into(&mut self, wallet: WalletId, arguments: &[&str], (field, file): (&str, &str)) -> Said {
        self.script.output = Some(file.to_owned());
        let said = self.run(wallet, arguments);
        if let Some(text) = said.text(field) {
            fs::write(self.path(file), text).expect("the directory can be written");
        }
        said
    }

    /// A new address of a wallet.
    pub fn address(&mut self, wallet: WalletId) -> String {
        self.ok(wallet, &["address", "--new"])["address"].as_str().unwrap_or_default().to_owned()
    }

    pub fn mine_to(&mut self, blocks: u32, to: &str) {
        self.node.mine(blocks, to);
        self.script.line(format!("rpc generatetoaddress {blocks} {to} > /dev/null"));
    }

    /// Finds a block without the payments below this fee rate, in notches a byte.
    pub fn mine_above(&mut self, rate: u64) {
        self.node.mine_above(rate);
        let to = nobody(0);
        let remark =
            if rate > 0 { format!(" # without what pays less than {rate} notches a byte") } else { String::new() };
        self.script.line(format!("rpc generatetoaddress 1 {to} > /dev/null{remark}"));
    }

    /// Finds blocks that pay people without a wallet.
    pub fn mine(&mut self, blocks: u32) {
        self.mine_to(blocks, &nobody(0).to_string());
    }

    /// Gives a wallet spendable coins of 50 TALLY.
    pub fn fund(&mut self, wallet: WalletId, coins: u32) {
        let address = self.address(wallet);
        self.mine_to(coins, &address);
        self.mine(MATURITY);
    }

    /// Restarts the node without its mempool.
    pub fn forget(&mut self) {
        self.node.forget();
        self.script.line("restart".to_owned());
    }

    /// Replaces the last blocks by one more than they were. What happens `meanwhile` happens on the new branch only: there the owner has another
    /// node, which does not know the old blocks.
    pub fn reorganise(&mut self, depth: u32, meanwhile: impl FnOnce(&mut World)) {
        let height = self.node.height();
        let depth = depth.min(height.saturating_sub(1));
        if depth == 0 {
            return;
        }
        let first = height + 1 - depth;
        let hash = self.node.call("getblockhash", &[json!(first)]);
        self.script.line(format!("OLD=$(rpc getblockhash {first}); rpc invalidateblock $OLD"));
        self.node.call("invalidateblock", std::slice::from_ref(&hash));
        meanwhile(self);
        // Each branch pays somebody else, so that its blocks differ.
        self.branches = self.branches.wrapping_add(1);
        self.mine_to(depth + 1, &nobody(self.branches).to_string());
        self.script.line("rpc reconsiderblock $OLD".to_owned());
        self.node.call("reconsiderblock", &[hash]);
    }

    /// The node does not know the last blocks for a while, as when it has started late.
    pub fn fall_behind(&mut self, blocks: u32, meanwhile: impl FnOnce(&mut World)) {
        let height = self.node.height();
        let first = height + 1 - blocks.min(height.saturating_sub(1));
        if first > height {
            return;
        }
        let hash = self.node.call("getblockhash", &[json!(first)]);
        self.script.line(format!("LATE=$(rpc getblockhash {first}); rpc invalidateblock $LATE; restart"));
        self.node.call("invalidateblock", std::slice::from_ref(&hash));
        // Without the payments of these blocks, which it does not know either.
        self.node.forget();
        meanwhile(self);
        self.script.line("rpc reconsiderblock $LATE".to_owned());
        self.node.call("reconsiderblock", &[hash]);
    }

    /// Synchronises all wallets and finds blocks, until every payment is confirmed and every coin is mature.
    pub fn settle(&mut self) {
        for _ in 0..MAX_ROUNDS {
            for wallet in self.wallets() {
                self.run(wallet, &["balance"]);
            }
            if self.waiting().is_empty() {
                break;
            }
            self.mine(1);
        }
        self.mine(MATURITY);
    }

    /// Unconfirmed payments.
    pub fn waiting(&self) -> Vec<Txid> {
        serde_json::from_value(self.node.call("getrawmempool", &[])).expect("ids of transactions")
    }
}
