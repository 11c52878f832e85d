//! The owner's wallet files, and the rules that hold for every command.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use serde_json::Value;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tempfile::TempDir;

use super::chain::{Chain, Source};
use super::judge::{self, Judge};
use super::mishaps::Backup;
use super::options::CommandLine;
use super::terminal::{Printed, Process, advice_in, subject_of};
use crate::node::MATURITY;
use crate::numbers::Numbers;
use crate::trial::Outcome;
use crate::view::{list, notches};
use crate::world::{new_directory, random_words};

/// Alice has the default wallet, so advice without a wallet's name runs on hers.
pub const FILES: [&str; 3] = [".tallystick/wallet", "bob", "watcher"];
pub const WATCHER: usize = 2;

/// The wallet warns of a node that lacks more blocks than this.
const USUAL_LAG: usize = 3;

/// What the owner knows about a wallet file. A backup has its own copy.
#[derive(Clone, Debug, Default)]
pub struct Knowledge {
    /// Changes whenever the file is restored.
    pub copy: u32,
    /// The bill for each number that the wallet has printed.
    pub numbers: BTreeMap<u64, usize>,
    pub seen_blocks: BTreeSet<BlockHash>,
    /// The highest tip at which it has paid.
    pub paid_at: usize,
}

#[derive(Clone, Debug)]
pub struct Advice {
    pub wallet: usize,
    pub bill: Option<usize>,
    pub line: CommandLine,
}

pub struct Session {
    pub chain: Chain,
    pub judge: Judge,
    pub numbers: Numbers,
    pub wallets: [Knowledge; 3],
    /// An address of each wallet.
    pub locks: Vec<LockHash>,
    pub advice: Vec<Advice>,
    /// The transactions that each bill's commands have printed.
    pub sent: Vec<(usize, Txid)>,
    pub backup: Option<Backup>,
    /// Whether a `send --wait` runs, which may send its payment again at any moment.
    pub is_waiting: bool,
    outcome: Outcome,
    program: PathBuf,
    home: Rc<TempDir>,
}

impl Session {
    pub fn new(program: &Path, seed: u64) -> Session {
        let home = new_directory();
        let mut numbers = Numbers::of(!seed);
        Session {
            chain: Chain::start(home.path(), numbers.once_in(6)),
            judge: Judge::default(),
            numbers,
            wallets: Default::default(),
            locks: Vec::new(),
            advice: Vec::new(),
            sent: Vec::new(),
            backup: None,
            is_waiting: false,
            outcome: Outcome::default(),
            program: program.to_owned(),
            home,
        }
    }

    /// Makes the wallets, each with a few coins. `keys-N` stays an unused copy that can sign for wallet N.
    pub fn set_up(&mut self, is_rush_hour: bool) {
        fs::create_dir(self.path(".tallystick")).expect("the directory can be written");
        self.switch_to(Source::Node);
        self.set_clock();

        for (wallet, file) in FILES.into_iter().enumerate() {
            let keys = format!("keys-{wallet}");
            let lock = self.create(&keys);
            self.locks.push(lock);
            self.give_coins(lock);

            if wallet == WATCHER {
                let key = self.ask(&keys, "xpub")["xpub"].as_str().unwrap_or_default().to_owned();
                self.ask(file, &format!("create --no-passphrase --watch {key}"));
                continue;
            }
            let mut line = CommandLine::new(&format!("-w {keys} --json policy add savings"));
            line.0.push("me and after(height 1)".to_owned());
            let policy = lock_in(&self.execute(&line).json());
            self.judge.policies.insert(policy);
            self.give_coins(policy);
            self.copy(&keys, file);
        }

        if is_rush_hour {
            self.log("# A rush hour");
            self.chain.begin_rush_hour(&mut self.numbers);
        }
        self.chain.mine(MATURITY as usize + 10);
    }

    /// Returns an address of the new wallet.
    pub fn create(&mut self, file: &str) -> LockHash {
        let words = random_words(&mut self.numbers);
        self.write(&format!("{file}.words"), &words);
        self.copy("bob.toml", &format!("{file}.toml"));
        self.ask(file, &format!("restore --no-passphrase --gap 20 --words-file {file}.words"));
        lock_in(&self.ask(file, "address"))
    }

    pub fn into_outcome(self) -> Outcome {
        Outcome { complaints: self.judge.complaints, ..self.outcome }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    pub fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).expect("the directory can be written");
    }

    /// A running wallet never sees half of the copy.
    pub fn copy(&self, from: &str, to: &str) {
        fs::copy(self.path(from), self.path("copying")).expect("the directory can be written");
        fs::rename(self.path("copying"), self.path(to)).expect("the directory can be written");
    }

    pub fn log(&mut self, text: &str) {
        self.outcome.script.push_str(text);
        self.outcome.script.push('\n');
    }

    pub fn switch_to(&mut self, source: Source) {
        let settings = self.chain.switch_to(source);
        for file in FILES {
            self.write(&format!("{file}.toml"), &settings);
        }
    }

    pub fn start(&mut self, line: &CommandLine) -> Process {
        self.log(&format!("$ wallet {}", line.0.join(" ")));
        Process::start(&self.program, self.home.path(), line)
    }

    /// Runs a command on a terminal, and answers its question with yes after a block. `None` if it asks nothing.
    pub fn agree_after_block(&mut self, line: &CommandLine) -> Option<Printed> {
        self.log(&format!("$ wallet {}  # a block, then yes", line.0.join(" ")));
        let mut has_asked = false;
        let process = Process::start_and_agree(&self.program, self.home.path(), line, || {
            has_asked = true;
            self.chain.mine(1);
        });
        Some(self.finish(process)).filter(|_| has_asked)
    }

    pub fn finish(&mut self, process: Process) -> Printed {
        let printed = process.finish();
        for line in printed.lines().filter(|line| line.starts_with(|first: char| first.is_alphabetic() || first == '{'))
        {
            self.log(&format!("    {line:.500}"));
        }
        self.log(&format!("    exit code {}", printed.code));

        self.outcome.commands += 1;
        self.outcome.payments += usize::from(printed.new_txid().is_some());
        self.outcome.unanswered += usize::from(printed.code == 5);
        self.judge.require((0..=6).contains(&printed.code), judge::NO_CRASH, &printed.stderr);
        printed
    }

    pub fn execute(&mut self, line: &CommandLine) -> Printed {
        let process = self.start(line);
        self.finish(process)
    }

    /// The result of a command that leaves the wallet's warnings for the owner.
    pub fn ask(&mut self, file: &str, command: &str) -> Value {
        self.execute(&CommandLine::new(&format!("-w {file} --json --background {command}"))).json()
    }

    /// Runs a command of the owner, who means this wallet.
    pub fn run(&mut self, wallet: usize, line: &CommandLine) -> Printed {
        self.run_as_printed(wallet, &for_wallet(wallet, line))
    }

    pub fn run_as_printed(&mut self, wallet: usize, line: &CommandLine) -> Printed {
        self.perhaps_mine();
        let before = self.chain.mempool();
        let printed = self.execute(line);
        let after = self.chain.mempool();
        let typed = line.0.join(" ");
        self.judge.with_any_coins.extend(printed.txid().filter(|_| line.has("bump")));

        self.judge.require(!line.has("--dry-run") || self.is_waiting || before == after, judge::DRY_RUN, &typed);
        self.check_fee_limit(line, &printed);
        if line.has("bump") || line.has("cancel") {
            self.check_removals(line, &printed, &before);
        }
        if printed.code == 0 && !line.has("--dry-run") {
            self.note_view(wallet, &printed, &typed);
        }
        self.read_advice(wallet, &printed);
        self.check_hint(line, &printed);
        self.follow_advice_to_pay_more(wallet, &printed);
        printed
    }

    pub fn check_fee_limit(&mut self, line: &CommandLine, printed: &Printed) {
        if let Some(limit) = line.value("--max-fee").and_then(|limit| limit.strip_suffix("notch")?.parse().ok()) {
            let holds = printed.new_txid().is_none() || notches(&printed.json()["fee"]) <= limit;
            self.judge.require(holds, judge::MAX_FEE_HOLDS, line.0.join(" "));
        }
    }

    fn note_view(&mut self, wallet: usize, printed: &Printed, typed: &str) {
        let height = self.chain.visible_height();
        let known = &mut self.wallets[wallet];
        if matches!(self.chain.source, Source::Behind(_)) && height + USUAL_LAG < known.paid_at {
            self.judge.require(printed.stderr.contains("has seen block"), judge::BEHIND, typed);
        }

        known.seen_blocks.extend(self.chain.blocks[..height].iter().map(|block| block.hash));
        if printed.new_txid().is_some() {
            known.paid_at = known.paid_at.max(height);
        }
    }

    pub fn read_advice(&mut self, wallet: usize, printed: &Printed) {
        if printed.may_cause_doubt() {
            self.judge.allow_doubts(wallet);
        }

        for text in printed.lines() {
            for line in advice_in(text) {
                let number = subject_of(&line).and_then(|order| order.split('-').next()?.parse().ok());
                let bill = number.and_then(|number| self.wallets[wallet].numbers.get(&number).copied());
                self.advice.push(Advice { wallet, bill, line });
            }

            // Errors and warnings both say "your transaction TXID pays … order N, …".
            let claim = text.split_once("our transaction ").and_then(|(_, rest)| {
                let (txid, rest) = rest.split_once(" pays ")?;
                let number = rest.split_once("order ")?.1.split(',').next()?.parse().ok()?;
                Some((txid.parse().ok()?, *self.wallets[wallet].numbers.get(&number)?))
            });
            if let Some((txid, bill)) = claim {
                let is_true = self.chain.paid(&txid, self.judge.bills[bill].recipient) > 0;
                self.judge.require(is_true, judge::NO_INVENTION, text);
            }
        }
    }

    /// Reads from the list of orders which number belongs to which recipient.
    pub fn learn_numbers(&mut self, wallet: usize) {
        for order in list(&self.ask(FILES[wallet], "orders")) {
            let recipients: Vec<LockHash> = list(&order["recipients"]).iter().map(lock_in).collect();
            let bill = self.judge.bills.iter().position(|bill| recipients.contains(&bill.recipient));
            self.wallets[wallet].numbers.extend(order["order"].as_u64().zip(bill));
        }
    }

    /// Judges the exit code of a `send` or `retry`.
    pub fn check_result(&mut self, bill: usize, line: &CommandLine, printed: &Printed) {
        self.sent.extend(printed.txid().map(|txid| (bill, txid)));
        if printed.code != 0 || line.has("--dry-run") {
            return;
        }

        let mempool = self.chain.mempool();
        let bill = &self.judge.bills[bill];
        let pays = |txid: &Txid| self.chain.paid(txid, bill.recipient) > 0;
        let height = self.chain.confirmed().find(pays).and_then(|txid| self.chain.height_of(&txid));
        let typed = line.0.join(" ");

        if line.has("--wait") {
            let wanted = line.value("--wait").and_then(|count| count.parse().ok()).unwrap_or(1);
            let confirmations = height.map_or(0, |height| self.chain.blocks.len() + 1 - height);
            self.judge.require(confirmations >= wanted, judge::WAIT_IS_TRUE, typed);
        } else {
            let is_unknown = self.chain.source == Source::Light && bill.is_from_policy;
            let holds = height.is_some() || mempool.iter().any(pays) || printed.draft().is_some() || is_unknown;
            self.judge.require(holds, judge::SUCCESS_IS_TRUE, typed);
        }
    }
}

/// The owner names every wallet but the default one.
pub fn for_wallet(wallet: usize, line: &CommandLine) -> CommandLine {
    if wallet == 0 { line.clone() } else { line.clone().with(&format!("--wallet={}", FILES[wallet])) }
}

fn lock_in(result: &Value) -> LockHash {
    serde_json::from_value::<Address>(result["address"].clone()).expect("the result has an address").lock
}
