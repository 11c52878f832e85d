//! What a question may use: the network, the chain that the student's node has, the node itself, and real nodes.

use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use tally_local::launch::NodeProcess;
use tally_primitives::address::Address;
use tally_primitives::block::Block;
use tally_primitives::hash::Wtxid;
use tally_primitives::params::{MAX_FILE_BYTES, Params};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::Transaction;
use tally_process::files;
use tally_rpc::client::{Client, Timeouts};
use tally_wire::{InventoryItem, Message};
use tempfile::TempDir;

use crate::ExamError;
use crate::chain::{Chain, Coin, network, network_to_mine, now, signed};
use crate::peer::{Peer, Silence};
use crate::student::{Given, Orders, Student};

/// Between two looks at something that a node does by itself.
const PAUSE: Duration = Duration::from_millis(20);

/// Advice for a node that does not listen or call in time.
pub const SLOW_START: &str = "one that starts slowly needs a longer --patience";

/// What an examination needs.
pub struct Setup {
    pub given: Given,
    /// Makes a command that runs our own `node`.
    pub node: Box<dyn Fn() -> Command>,
    /// Makes a command that runs the student's program, which follows as arguments, see [`Student::start`].
    pub guard: Box<dyn Fn() -> Command>,
    /// The network file of a node that runs already.
    pub network: Option<PathBuf>,
    /// Makes the blocks and payments; the same seed gives the same questions.
    pub seed: u64,
    /// How long an answer may take.
    pub patience: Duration,
}

/// An answer that is not right.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mistake {
    pub sent: String,
    pub came: String,
    pub expected: String,
    /// The last lines that the student's program printed.
    pub output: Vec<String>,
}

/// Why a question has no right answer.
#[derive(Debug)]
pub enum Problem {
    Mistake(Mistake),
    /// It cannot be asked, for this reason.
    NotAsked(String),
}

/// Turns silence into a mistake: what was sent, and what should have come.
pub trait After<T> {
    fn after(self, sent: &str, expected: &str) -> Result<T, Problem>;
}

impl<T> After<T> for Result<T, Silence> {
    fn after(self, sent: &str, expected: &str) -> Result<T, Problem> {
        self.map_err(|Silence(came)| wrong(sent, &came, expected))
    }
}

pub fn wrong(sent: &str, came: &str, expected: &str) -> Problem {
    Problem::Mistake(Mistake {
        sent: sent.to_owned(),
        came: came.to_owned(),
        expected: expected.to_owned(),
        output: Vec::new(),
    })
}

/// A real node, which runs as long as this value exists.
pub struct Honest {
    pub client: Client,
    pub address: SocketAddr,
    _process: NodeProcess,
}

pub struct Exam {
    setup: Setup,
    dir: TempDir,
    /// The network file, and the chain with only its first block. Questions about mining have a network of their own.
    networks: [(PathBuf, Chain); 2],
    mines: bool,
    /// The chain that the student's node has, as far as it was told.
    pub chain: Chain,
    coins: usize,
    student: Option<Student>,
    nodes: u32,
}

impl Exam {
    /// Prepares the network.
    pub fn open(setup: Setup) -> Result<Exam, ExamError> {
        let io = |action: &str| {
            let action = action.to_owned();
            move |source| ExamError::Io { action, source }
        };
        let dir = TempDir::new().map_err(io("make a directory for the examination"))?;
        let write = |name: &str, params: Params| {
            let path = dir.path().join(name);
            fs::write(&path, params.to_toml()).map_err(io(&format!("write {}", path.display())))?;
            Ok::<_, ExamError>((path, params))
        };
        let usual = match &setup.network {
            Some(path) => {
                let text = files::read_text(path, MAX_FILE_BYTES as u64);
                let text = text.map_err(io(&format!("read {}", path.display())))?;
                let params =
                    Params::from_toml(&text).map_err(|source| ExamError::Network { path: path.clone(), source });
                (path.clone(), params?)
            }
            None => write("exam.toml", network(now()))?,
        };
        let mining = write("mining.toml", network_to_mine(now()))?;
        let networks = [usual, mining].map(|(path, params)| (path, Chain::new(Arc::new(params), setup.seed)));
        let chain = networks[0].1.clone();
        // A program that cannot be started is no wrong answer.
        if let Given::Program(words) = &setup.given {
            let orders = Orders { network: &networks[0].0, peers: Vec::new(), mine: None };
            let program = words.first().map(|word| word.to_string_lossy()).unwrap_or_default();
            Student::start(&setup.given, &orders, (setup.guard)()).map_err(io(&format!("start {program}")))?;
        }
        Ok(Exam { setup, dir, networks, mines: false, chain, coins: 0, student: None, nodes: 0 })
    }

    /// Starts the student's program again, if there is one, so that every question begins with an empty chain.
    pub(crate) fn begin(&mut self, mines: bool) -> Result<(), Problem> {
        if mines && !self.setup.given.can_mine() {
            return Err(Problem::NotAsked("the program's arguments have no {mine}".to_owned()));
        }
        self.mines = mines;
        let miner = mines.then(|| self.address_of(&signed()));
        self.restart(Vec::new(), miner)
    }

    /// The address of a policy on the network of the question.
    pub fn address_of(&self, policy: &SpendingPolicy) -> Address {
        Address::new(self.chain.params.address_prefix.clone(), policy.hash())
    }

    fn network(&self) -> &(PathBuf, Chain) {
        &self.networks[usize::from(self.mines)]
    }

    /// Starts the student's program with these peers, which it calls, and with an address that its blocks pay.
    pub fn restart(&mut self, peers: Vec<SocketAddr>, mine: Option<Address>) -> Result<(), Problem> {
        if let Given::Program(_) = self.setup.given {
            self.chain = self.network().1.clone();
            self.coins = 0;
        }
        // The old one ends first, and with it whatever it holds open.
        self.student = None;
        let orders = Orders { network: &self.network().0, peers, mine: mine.map(|address| address.to_string()) };
        let student = Student::start(&self.setup.given, &orders, (self.setup.guard)());
        let student = student.map_err(|error| wrong("a start of the program", &error.to_string(), "it runs"))?;
        self.student = Some(student);
        Ok(())
    }

    /// Whether the student's program can be told whom to call.
    pub fn is_program(&self) -> bool {
        matches!(self.setup.given, Given::Program(_))
    }

    /// Ends the student's program, and returns the last lines that it printed.
    pub(crate) fn last_words(&mut self) -> Vec<String> {
        self.student.take().map(Student::last_words).unwrap_or_default()
    }

    pub fn patience(&self) -> Duration {
        self.setup.patience
    }

    /// A coin of the genesis block that no question has used yet.
    pub fn coin(&mut self) -> Coin {
        self.coins += 1;
        self.chain.allocation(self.coins - 1)
    }

    /// Opens a connection on which nothing was said yet.
    pub fn dial(&mut self) -> Result<Peer, Problem> {
        self.dial_with(&self.chain.clone())
    }

    fn dial_with(&mut self, chain: &Chain) -> Result<Peer, Problem> {
        let patience = self.setup.patience;
        let student = self.student.as_mut().expect("it was started");
        let Some(stream) = student.connect(patience) else {
            let late = format!("nobody listens there after {} s ({SLOW_START})", patience.as_secs());
            let came = if student.has_ended() { "the program has ended" } else { &late };
            return Err(wrong(&format!("a call to {}", student.address), came, "a connection"));
        };
        Peer::new(stream, chain, patience).map_err(|error| wrong("a call", &error.to_string(), "a connection"))
    }

    /// Connects to the student's node, with a complete handshake.
    pub fn call(&mut self) -> Result<Peer, Problem> {
        self.call_with(&self.chain.clone())
    }

    /// The same as a peer that has this chain from the start. A node may know headers from an earlier peer, and ask
    /// for their blocks before this one has shown anything.
    pub fn call_with(&mut self, chain: &Chain) -> Result<Peer, Problem> {
        let mut peer = self.dial_with(chain)?;
        peer.shake_hands().after("Version, then VersionAck", "the same from your node")?;
        Ok(peer)
    }

    /// Shows a chain to the student's node, serves its blocks, and waits until the node follows it.
    pub fn teach(&mut self, peer: &mut Peer, chain: &Chain, what: &str) -> Result<(), Problem> {
        peer.show(chain);
        let sent = format!("{what}: headers up to height {}, and the blocks that were asked for", chain.height());
        let expected = "your node follows this chain: asked with GetHeaders, it tells its headers up to the last one";
        let mut tip = chain.genesis();
        let arrived = tally_process::waiting::until(self.setup.patience, PAUSE, || match peer.tip() {
            Ok(found) => {
                tip = found;
                (found == chain.tip()).then_some(Ok(()))
            }
            Err(silence) => Some(Err(silence)),
        });
        match arrived {
            Some(answer) => answer.after(&sent, expected)?,
            None => {
                let blocks = chain.blocks().iter().position(|block| block.hash() == tip);
                let came = blocks.map_or("another block".to_owned(), |height| format!("block {height}"));
                return Err(wrong(&sent, &format!("its last block is {came} ({tip})"), expected));
            }
        }
        self.chain = chain.clone();
        Ok(())
    }

    /// The chain with at least that many blocks, which the student's node has.
    pub fn base(&mut self, height: u32) -> Result<Chain, Problem> {
        let missing = height.saturating_sub(self.chain.height().get());
        if missing > 0 {
            let mut peer = self.call()?;
            let chain = self.chain.grown(missing);
            self.teach(&mut peer, &chain, "a chain of empty blocks")?;
        }
        Ok(self.chain.clone())
    }

    /// Sends a wrong block, and then a right one with the same parent. If the student's node took the first, it would
    /// not follow the second.
    pub fn refuses(&mut self, bad: &Block, what: &str) -> Result<(), Problem> {
        let (chain, sent) = (self.chain.clone(), format!("a block {what}"));
        let mut hostile = self.call()?;
        hostile.show(&chain.with(bad.clone()));
        let asked = hostile.await_request(bad.hash());
        if hostile.hung.is_none() {
            asked.after(&sent, "your node asks for the block, because its header is right")?;
            hostile.settle().after(&sent, "your node refuses the block, and goes on or hangs up")?;
        }
        drop(hostile);
        let mut honest = self.call()?;
        let tip = honest.tip().after("GetHeaders", "Headers")?;
        if tip == bad.hash() {
            return Err(wrong(&sent, "your node accepted it", "your node refuses it"));
        }
        // What the wrong block has tried to spend must still be there.
        let good = chain.block(chain.pay_rightly(bad).into_iter().collect());
        self.teach(
            &mut honest,
            &chain.with(good),
            &format!("after {sent} a good one, with a payment of the same coins"),
        )
    }

    /// Starts a real node, which calls these peers and has the chain up to now.
    pub fn node(&mut self, peers: &[SocketAddr], blocks: &Chain) -> Result<Honest, Problem> {
        self.nodes += 1;
        let dir = self.dir.path().join(format!("node-{}", self.nodes));
        let failed = |why: String| Problem::NotAsked(format!("our own node does not start: {why}"));
        let mut command = tally_local::launch::run((self.setup.node)(), &self.network().0, &dir);
        command.arg("--plaintext-peers");
        for peer in peers {
            command.arg("--connect").arg(peer.to_string());
        }
        let log = self.dir.path().join(format!("node-{}.log", self.nodes));
        let mut process = NodeProcess::start(command, &dir, &log).map_err(|error| failed(error.to_string()))?;
        let file = process.wait_until_ready(Duration::from_secs(60)).map_err(|error| failed(error.to_string()))?;
        let client = process.client(&file, Timeouts::default());
        for block in &blocks.blocks()[1..] {
            let answer = client.submit_block(&hex::encode(block.to_bytes()));
            // It may have the block from a peer already.
            match answer.map_err(|error| failed(error.to_string()))? {
                Some(why) if why != "duplicate" => return Err(failed(format!("it refuses a block: {why}"))),
                _ => {}
            }
        }
        Ok(Honest { client, address: file.listen, _process: process })
    }

    /// The address at which the student's node listens.
    pub fn address(&self) -> SocketAddr {
        self.student.as_ref().expect("it was started").address
    }

    /// Waits until something holds that real nodes report.
    pub fn until(&self, sent: &str, expected: &str, mut holds: impl FnMut() -> bool) -> Result<(), Problem> {
        let came = || wrong(sent, &format!("not within {} s", self.setup.patience.as_secs()), expected);
        tally_process::waiting::until(self.setup.patience, PAUSE, || holds().then_some(())).ok_or_else(came)
    }

    /// Waits until the student's node offers these payments to a peer.
    pub fn offers(
        &self,
        peer: &mut Peer,
        payments: &[&Transaction],
        never: &[&Transaction],
        sent: &str,
    ) -> Result<(), Problem> {
        let mut missing: BTreeSet<Wtxid> = payments.iter().map(|payment| payment.wtxid()).collect();
        let bad: BTreeSet<Wtxid> = never.iter().map(|payment| payment.wtxid()).collect();
        let offered = peer.expect(|message| {
            let Message::Inventory(items) = message else { return None };
            for item in items {
                let InventoryItem::Transaction(wtxid) = item else { continue };
                if bad.contains(wtxid) {
                    return Some(false);
                }
                missing.remove(wtxid);
            }
            missing.is_empty().then_some(true)
        });
        if offered.after(sent, "your node offers the good ones to its other peers, with Inventory and their wtxids")? {
            return Ok(());
        }
        Err(wrong(sent, "your node passes on the wrong one too", "your node keeps it to itself"))
    }
}
