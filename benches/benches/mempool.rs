//! Measures a full mempool: adding transactions, memory, templates, blocks, eviction. There are no signatures: the coins are locked until a height that is
//! already reached, and memos give the transactions their usual size.
//!
//! `cargo bench -p tally-benches --bench mempool [-- --transactions N] [--json]`

use std::hint::black_box;
use std::sync::Arc;
use std::time::Instant;

use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::mempool::{Mempool, MempoolError, RelayPolicy};
use tally_node_core::mining::BlockTemplate;
use tally_node_core::testing::{self, TestChain};
use tally_primitives::address::Address;
use tally_primitives::block::Block;
use tally_primitives::encode;
use tally_primitives::hash::LockHash;
use tally_primitives::params::{Allocation, Params};
use tally_primitives::random::Random;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, MAX_ENCODED_SIZE, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height, Timestamp};

const TRANSACTIONS: usize = 300_000;
/// The value of each coin, in notches.
const VALUE: u64 = 1_000_000_000;
/// The percentage of transactions that spend an output of another waiting transaction.
const CHILDREN_PERCENT: u64 = 40;
/// The number of repetitions of short measurements.
const ROUNDS: usize = 41;

const POLICY: SpendingPolicy = SpendingPolicy::After(Height::GENESIS);

/// Encoded transactions, parents before children.
struct Plan {
    params: Arc<Params>,
    encoded: Vec<Vec<u8>>,
}

/// A payment with one input, one receiver and change.
fn payment(coin: OutPoint, value: u64, fee: u64, memo: usize) -> Transaction {
    let lock = POLICY.hash();
    let rest = value - fee;
    let outputs = [rest / 2, rest - rest / 2].map(|part| Output { value: Amount::from_notches(part), lock }).to_vec();
    let witness = Witness { policy: POLICY, signatures: Vec::new(), preimages: Vec::new() };
    let inputs = vec![Input { outpoint: coin, witness }];
    Transaction { version: CURRENT_VERSION, inputs, outputs, memo: vec![0; memo] }
}

/// Fees from 1 to about 400 notches for each byte. Most are low.
fn fee(random: &mut Random) -> u64 {
    let high = 260 << random.between(0, 8);
    260 + random.between(0, high)
}

fn plan(count: usize, extra: usize) -> Plan {
    let lock = POLICY.hash();
    let mut params = Params { name: "mempool-bench".to_owned(), ..Params::clone(&testing::params()) };
    let address = Address::new(params.address_prefix.clone(), lock);
    let allocation = Allocation { address, value: Amount::from_notches(VALUE) };
    params.allocations = vec![allocation; count + extra];
    let params = Arc::new(params);
    let mut coins = testing::outputs_of(&params.genesis().transactions[0]).into_iter();
    let mut random = Random::new(11);
    // Unconfirmed outputs with their values. The oldest are dropped, so that there are no long chains of transactions.
    let mut waiting: Vec<(OutPoint, u64)> = Vec::new();
    let mut encoded = Vec::with_capacity(count + extra);
    for number in 0..count + extra {
        let is_child = number < count && random.between(0, 99) < CHILDREN_PERCENT && !waiting.is_empty();
        let (coin, value) = if is_child {
            waiting.swap_remove(random.index(waiting.len()))
        } else {
            coins
                .next()
                .map_or((OutPoint { txid: tally_primitives::hash::Txid::ZERO, index: 0 }, 0), |coin| (coin.0, VALUE))
        };
        let transaction = payment(coin, value, fee(&mut random), 76);
        waiting.extend(
            testing::outputs_of(&transaction).iter().map(|(outpoint, output)| (*outpoint, output.value.to_notches())),
        );
        if waiting.len() > 2_000 {
            waiting.drain(..1_000);
        }
        encoded.push(encode::encode(&transaction));
    }
    Plan { params, encoded }
}

/// The memory of the process, in bytes.
fn resident() -> usize {
    let status = std::fs::read_to_string("/proc/self/statm").unwrap_or_default();
    status.split(' ').nth(1).and_then(|pages| pages.parse::<usize>().ok()).unwrap_or(0) * 4096
}

struct World {
    stored: TestChain,
    mempool: Mempool,
    now: Timestamp,
}

impl World {
    fn new(params: &Arc<Params>, max_bytes: usize) -> World {
        let stored = TestChain::open_with(params.clone(), MemoryStore::new()).expect("an empty store opens");
        let mempool = Mempool::new(RelayPolicy { max_bytes, ..RelayPolicy::default() }, stored.chain.tip().hash);
        World { stored, mempool, now: testing::now() }
    }

    fn send(&mut self, encoded: &[u8]) -> Result<(), MempoolError> {
        let transaction: Transaction = encode::decode(encoded, MAX_ENCODED_SIZE).expect("our own encoding");
        self.mempool.accept(Arc::new(transaction), &self.stored.chain, self.now).map(|_| ())
    }

    fn template(&self) -> BlockTemplate {
        BlockTemplate::build(&self.stored.chain, &self.mempool, self.now)
    }

    /// Connects a block. Returns the milliseconds that the mempool needs to follow.
    fn connect(&mut self, block: Block) -> f64 {
        testing::add_block(&mut self.stored.chain, Arc::new(block), self.now).expect("a template is valid");
        self.stored.store_changes();
        let started = Instant::now();
        self.mempool.follow(&self.stored.chain, self.now).expect("the chain reads its blocks");
        millis(started)
    }
}

fn millis(since: Instant) -> f64 {
    since.elapsed().as_secs_f64() * 1_000.0
}

/// Adds the median and the minimum of several measurements. The minimum is the time without other programs on the processor.
fn tell(figures: &mut Vec<Figure>, names: [&'static str; 2], mut times: Vec<f64>, unit: &'static str) {
    times.sort_by(f64::total_cmp);
    let at = |place: usize| times.get(place).copied().unwrap_or(0.0);
    figures.push((names[0], at(times.len() / 2), unit));
    figures.push((names[1], at(0), unit));
}

/// A name, a value and a unit.
type Figure = (&'static str, f64, &'static str);

fn fill(world: &mut World, plan: &Plan, count: usize, figures: &mut Vec<Figure>) {
    let before = resident();
    let started = Instant::now();
    let refused = plan.encoded[..count].iter().filter(|encoded| world.send(encoded).is_err()).count();
    let micros = millis(started) * 1_000.0 / count as f64;
    let mempool = &world.mempool;
    let counted = mempool.memory_usage() as f64;
    figures.extend([
        ("transactions", mempool.len() as f64, ""),
        ("refused", refused as f64, ""),
        ("encoded", mempool.bytes() as f64 / 1e6, "MB"),
        ("adding one, with decoding", micros, "us"),
        ("memory counted", counted / 1e6, "MB"),
        ("memory of the process, more than before", resident().saturating_sub(before) as f64 / 1e6, "MB"),
        ("memory counted for each", counted / mempool.len() as f64, "bytes"),
    ]);
}

fn templates(world: &mut World, plan: &Plan, count: usize, figures: &mut Vec<Figure>) {
    let started = Instant::now();
    let first = world.template();
    figures.push(("first template", millis(started), "ms"));
    figures.push(("transactions in it", first.transactions.len() as f64, ""));
    let mut arrivals = Vec::new();
    let mut next = Vec::new();
    for encoded in &plan.encoded[count..count + ROUNDS] {
        let started = Instant::now();
        world.send(encoded).expect("it spends a confirmed coin");
        arrivals.push(millis(started) * 1_000.0);
        let started = Instant::now();
        black_box(world.template());
        next.push(millis(started));
    }
    tell(figures, ["one arrival", "one arrival, at best"], arrivals, "us");
    tell(figures, ["template after one arrival", "template after one arrival, at best"], next, "ms");
}

fn blocks(world: &mut World, figures: &mut Vec<Figure>) {
    let (mut following, mut next) = (Vec::new(), Vec::new());
    for number in 0..5u8 {
        let block = testing::mine_template(&world.template(), LockHash::ZERO, &[number]);
        following.push(world.connect(block));
        let started = Instant::now();
        black_box(world.template());
        next.push(millis(started));
    }
    tell(figures, ["following a full block", "following a full block, at best"], following, "ms");
    tell(figures, ["template after a block", "template after a block, at best"], next, "ms");
}

/// Adds the same transactions to a pool with space for half of them. After that, each new one evicts others.
fn overflow(plan: &Plan, count: usize, half: usize, figures: &mut Vec<Figure>) {
    let mut world = World::new(&plan.params, half);
    let started = Instant::now();
    for encoded in &plan.encoded[..count] {
        let _refused_when_full = world.send(encoded);
    }
    figures.push((
        "adding one, in a pool that is full after half of them",
        millis(started) * 1_000.0 / count as f64,
        "us",
    ));
    figures.push(("transactions that stayed", world.mempool.len() as f64, ""));
    // The chain's time is the median of eleven blocks. Move it two weeks ahead.
    let later = world.now.saturating_add_millis(RelayPolicy::default().expiry_millis + 1_000);
    for seconds in 0..11 {
        let block = world.stored.next().time(later.as_seconds() + seconds).build();
        testing::add_block(&mut world.stored.chain, Arc::new(block), later).expect("an honest block");
    }
    let count = world.mempool.len() as f64;
    let started = Instant::now();
    assert_eq!(world.mempool.expire(usize::MAX, &world.stored.chain).len() as f64, count, "all are old");
    figures.push(("expiry of one", millis(started) * 1_000.0 / count, "us"));
}

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let count = arguments.iter().position(|argument| argument == "--transactions");
    let count = count.and_then(|at| arguments.get(at + 1)?.parse().ok()).unwrap_or(TRANSACTIONS);
    let plan = plan(count, ROUNDS);
    let mut figures = Vec::new();
    let mut world = World::new(&plan.params, usize::MAX);
    fill(&mut world, &plan, count, &mut figures);
    templates(&mut world, &plan, count, &mut figures);
    blocks(&mut world, &mut figures);
    let half = world.mempool.memory_usage() / 2;
    drop(world);
    overflow(&plan, count, half, &mut figures);
    if arguments.iter().any(|argument| argument == "--json") {
        let object: serde_json::Map<String, serde_json::Value> =
            figures.iter().map(|(name, value, _)| ((*name).to_owned(), (*value).into())).collect();
        println!("{}", serde_json::Value::Object(object));
        return;
    }
    for (name, value, unit) in figures {
        println!("{name:<55} {value:>12.3} {unit}");
    }
}
