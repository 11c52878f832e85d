//! `testnet lab bitflip`: flips bits in simulated connections, and in the stores of real nodes.
//!
//! A real node makes a chain with payments. Many copies of its store get one flipped bit each, and then what a careful
//! owner would do: `node check`, if that finds something `node check --repair`, and then a start of the node, connected
//! to one that has all blocks. In the end all its answers are compared with the right ones.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Instant;

use clap::Args as ClapArgs;
use tally_net::files::{self, Error, TemporaryDir};
use tally_net::network::{Program, Programs};
use tally_net::nodes::raw_block;
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::transaction::{OutPoint, Output};
use tally_primitives::units::{Amount, Height};
use tally_process::files::list_directory;
use tally_process::lines::say;
use tally_rpc::client::{Client, ClientError};
use tally_sim::testing;

use super::measure::{MeasureArgs, on_all_cores};
use super::real::{Ended, LIMIT, RealNode, catch_ctrl_c, known_address, refused, run_offline, wait};
use crate::lab::{Effort, LabReport, Run};
use crate::simulated::bitflip::Bitflip;

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet lab bitflip
  testnet lab bitflip --flips 400           flip more bits in stores
  testnet lab bitflip --flips 0 --bits 8    damage only connections, without real programs

The stores belong to real `node` programs, in a temporary directory that is removed at the end.")]
pub struct BitflipArgs {
    /// Lengths of the checksum, in bits; random damage is tested against each
    #[arg(long, value_name = "K,…", value_delimiter = ',', default_value = "2,4,8,12,32", value_parser = clap::value_parser!(u32).range(1..=32))]
    pub bits: Vec<u32>,
    /// Damaged messages in each world
    #[arg(long, value_name = "N", default_value_t = 50_000, value_parser = clap::value_parser!(u32).range(1_000..))]
    pub trials: u32,
    /// Bits that are flipped in a real node's store, one at a time
    #[arg(long, value_name = "N", default_value_t = 40, value_parser = clap::value_parser!(u32).range(0..=10_000))]
    pub flips: u32,
    #[command(flatten)]
    pub measure: MeasureArgs,
}

/// Worlds of the part with simulated connections.
const WORLDS: usize = 20;

pub(super) fn run(args: &BitflipArgs) -> Result<(), Error> {
    let BitflipArgs { bits, trials, flips, measure } = args;
    // First, so that a missing program is reported before the work.
    let node = if *flips == 0 { None } else { Some(Programs::find()?.node) };
    let mut report = measure.report(&Bitflip { trials: *trials as usize }, WORLDS, bits)?;
    if let Some(node) = node {
        catch_ctrl_c()?;
        let outcomes = damage(&node, measure.seed, *flips as usize, measure.output.json)?;
        add_stores(&mut report, &outcomes);
        for wrong in outcomes.iter().filter_map(Judgement::wrong_answer) {
            say(&format!("wrong: {wrong}"));
        }
    }
    measure.output.finish(&report)
}

/// Adds the damaged stores to the figures, the rule and the verdict.
fn add_stores(report: &mut LabReport, outcomes: &[Judgement]) {
    let wrong_answers = outcomes.iter().filter_map(Judgement::wrong_answer).count();
    report.figures.extend([
        ("store_flips", outcomes.len() as f64),
        ("store_harmless", Judgement::Harmless.count_in(outcomes) as f64),
        ("store_found_and_repaired", Judgement::Repaired.count_in(outcomes) as f64),
        ("store_found_and_refused", Judgement::Refused.count_in(outcomes) as f64),
        ("store_wrong_answers", wrong_answers as f64),
    ]);

    report.rule += ", and no damaged store gives a wrong answer";
    // The last row is the main result, so it also depends on the stores.
    if let Some(row) = report.rows.last_mut() {
        row.pass &= wrong_answers == 0;
    }
}

/// The parts of a data directory that make up the store. The others are the node's identity and lists of peers.
const STORE: [&str; 3] = ["blocks", "index", "genesis"];

/// What a flipped bit led to.
#[derive(PartialEq, Eq)]
enum Judgement {
    /// The check found nothing, and every answer is right.
    Harmless,
    /// The check found the damage, and after the repair every answer is right.
    Repaired,
    /// The node reported damage that it could not repair, or refused an answer.
    Refused,
    /// An answer is wrong, or a program crashed.
    Wrong(String),
}

impl Judgement {
    fn wrong_answer(&self) -> Option<&str> {
        if let Judgement::Wrong(what) = self { Some(what) } else { None }
    }

    fn count_in(&self, outcomes: &[Judgement]) -> usize {
        outcomes.iter().filter(|outcome| *outcome == self).count()
    }
}

struct Laboratory<'a> {
    program: &'a Program,
    dir: &'a Path,
    /// The store without damage.
    clean: PathBuf,
    /// Its files with their lengths.
    files: BTreeMap<PathBuf, u64>,
    truth: Truth,
    /// A node with all blocks.
    peer: SocketAddr,
}

/// Flips this many bits, each in a copy of its own.
fn damage(program: &Program, seed: u64, flips: usize, for_machines: bool) -> Result<Vec<Judgement>, Error> {
    let dir = TemporaryDir::new("bitflip", false)?;
    let (good, clean) = (dir.path().join("good"), dir.path().join("clean"));
    fs::create_dir(&good).map_err(Error::file("make the directory", &good))?;
    let node = RealNode::start_sound(program, &good, None)?;
    let truth = make_chain(&node.client)?;
    node.stop()?;
    for part in STORE {
        copy(&good.join(part), &clean.join(part))?;
    }
    let mut files = BTreeMap::new();
    list(&clean, &clean, &mut files)?;
    let peer = RealNode::start_sound(program, &good, None)?;
    let laboratory = Laboratory { program, dir: dir.path(), clean, files, truth, peer: peer.listen };
    let effort = Effort { seed, worlds: 1 };
    on_all_cores("stores", flips, for_machines, |number| laboratory.flip(number, effort.run(number)))
}

impl Laboratory<'_> {
    fn flip(&self, number: usize, run: Run) -> Result<Judgement, Error> {
        let mut random = run.random();
        // First a random file and then a random bit in it. Otherwise nearly all flips would hit the largest file.
        let (file, bytes) = self
            .files
            .iter()
            .nth(random.index(self.files.len()))
            .map_or((Path::new(""), 0), |(file, bytes)| (file.as_path(), *bytes));
        let bit = random.below(8 * bytes);
        let data = self.dir.join(format!("flip-{number}"));
        copy(&self.clean, &data)?;
        flip_bit(&data.join(file), bit)?;
        let outcome = self.judge(&data)?;
        fs::remove_dir_all(&data).map_err(Error::file("remove", &data))?;
        Ok(match outcome {
            Judgement::Wrong(what) => {
                Judgement::Wrong(format!("flip {number}, bit {bit} of {}: {what}", file.display()))
            }
            outcome => outcome,
        })
    }

    fn judge(&self, data: &Path) -> Result<Judgement, Error> {
        let check = run_offline(self.program, &["check"], data)?;
        let mut is_refused = false;
        if !check.is_ok {
            let repair = run_offline(self.program, &["check", "--repair"], data)?;
            if let Some(broken) = [&check, &repair].into_iter().find(|ended| !ended.is_clear()) {
                return Ok(crashed("check", broken));
            }
            is_refused = !repair.is_ok;
        }
        let mut node = match RealNode::start(self.program, data, Some(self.peer))? {
            Ok(node) => node,
            Err(ended) if ended.is_clear() && !ended.is_ok => return Ok(Judgement::Refused),
            Err(ended) => return Ok(crashed("run", &ended)),
        };
        // The node gets missing blocks from its peer.
        let end = Instant::now() + LIMIT;
        while node.client.best_block_hash().ok() != Some(self.truth.tip) {
            if !node.runs() {
                return Ok(Judgement::Wrong("the node ended".to_owned()));
            }
            wait(end, "does not catch up")?;
        }
        // Blocks below the tip that the repair removed come from the peer, too. Until then the node refuses to show
        // them.
        let compared = loop {
            match self.compare(&node.client) {
                Err(Judgement::Refused) if node.runs() && wait(end, "has not all blocks").is_ok() => {}
                outcome => break outcome,
            }
        };
        Ok(match compared {
            Ok(()) if is_refused => Judgement::Refused,
            Ok(()) if check.is_ok => Judgement::Harmless,
            Ok(()) => Judgement::Repaired,
            Err(outcome) => outcome,
        })
    }

    /// Reads all blocks and the sum of all coins.
    fn compare(&self, client: &Client) -> Result<(), Judgement> {
        for (height, (hash, bytes)) in (0..).zip(&self.truth.blocks) {
            let found = client.block_hash(Height::new(height))?;
            if found != *hash {
                return Err(Judgement::Wrong(format!("block {height} is {found}, not {hash}")));
            }
            if raw_block(client, hash)? != *bytes {
                return Err(Judgement::Wrong(format!("block {height} has other bytes")));
            }
        }
        let coins = coins(client)?;
        if coins == self.truth.coins {
            Ok(())
        } else {
            Err(Judgement::Wrong(format!("the coins are {coins:?}, not {:?}", self.truth.coins)))
        }
    }
}

/// A refusal is the answer of a node that noticed the damage.
impl From<ClientError> for Judgement {
    fn from(error: ClientError) -> Judgement {
        match error {
            ClientError::Rpc(_) => Judgement::Refused,
            other => Judgement::Wrong(other.to_string()),
        }
    }
}

fn crashed(what: &str, ended: &Ended) -> Judgement {
    let last = ended.errors.trim().lines().last().unwrap_or("no message");
    Judgement::Wrong(format!("`node {what}` crashed: {last}"))
}

fn copy(from: &Path, to: &Path) -> Result<(), Error> {
    if from.is_dir() {
        fs::create_dir_all(to).map_err(Error::file("make the directory", to))?;
        for entry in list_directory(from).map_err(Error::file("read", from))? {
            let name = entry.file_name();
            copy(&from.join(&name), &to.join(&name))?;
        }
        return Ok(());
    }
    fs::copy(from, to).map(|_| ()).map_err(Error::file("copy", from))
}

/// Adds all files of a directory that are not empty, with their lengths.
fn list(root: &Path, dir: &Path, files: &mut BTreeMap<PathBuf, u64>) -> Result<(), Error> {
    for entry in list_directory(dir).map_err(Error::file("read", dir))? {
        let path = entry.path();
        if path.is_dir() {
            list(root, &path, files)?;
            continue;
        }
        let bytes = fs::metadata(&path).map_err(Error::file("read", &path))?.len();
        if let (Ok(name), true) = (path.strip_prefix(root), bytes > 0) {
            files.insert(name.to_owned(), bytes);
        }
    }
    Ok(())
}

fn flip_bit(path: &Path, bit: u64) -> Result<(), Error> {
    let mut bytes = files::read(path).map_err(Error::file("read", path))?;
    let position = usize::try_from(bit / 8).unwrap_or(usize::MAX);
    if let Some(byte) = bytes.get_mut(position) {
        *byte ^= 1 << (bit % 8);
    }
    fs::write(path, bytes).map_err(Error::file("write", path))
}

/// Blocks before the first payment, because the coins of a coinbase can only be spent later.
const EMPTY_BLOCKS: u32 = 20;

const PAYING_BLOCKS: u32 = 5;

const FEE: u64 = 10_000;

/// What the node answered before any damage.
struct Truth {
    tip: BlockHash,
    /// The hash and the bytes of every block, from genesis on.
    blocks: Vec<(BlockHash, String)>,
    /// The number of all coins, their sum, and the hash of the whole set.
    coins: (u64, Amount, String),
}

fn make_chain(client: &Client) -> Result<Truth, Error> {
    let made = || -> Result<Truth, ClientError> {
        let params = Params::devnet();
        let (lock, address) = (testing::lock_of(&testing::rich_key()), known_address());
        client.generate(EMPTY_BLOCKS, &address)?;
        let mut owned = client.address_utxos(std::slice::from_ref(&address))?.utxos;
        // The oldest coins can be spent first.
        owned.sort_by_key(|coin| coin.height);
        for coin in owned.iter().take(PAYING_BLOCKS as usize) {
            let coin = (OutPoint { txid: coin.txid, index: coin.index }, Output { value: coin.value, lock });
            let payment = testing::split(&params, &coin, 2, FEE);
            client.send_raw_transaction(&hex::encode(encode::encode(&payment)))?;
            client.generate(1, &address)?;
        }
        let tip = client.best_block_hash()?;
        let height = client.block_count()?.get();
        let block = |height| {
            let hash = client.block_hash(Height::new(height))?;
            Ok((hash, raw_block(client, &hash)?))
        };
        let blocks = (0..=height).map(block).collect::<Result<_, ClientError>>()?;
        Ok(Truth { tip, blocks, coins: coins(client)? })
    };
    made().map_err(refused)
}

fn coins(client: &Client) -> Result<(u64, Amount, String), ClientError> {
    let info = client.tx_out_set_info()?;
    Ok((info.txouts, info.total_amount, info.hash_serialized))
}
