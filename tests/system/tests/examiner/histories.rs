//! Random histories go to the node's core and to `testnet/examiner/student/node.py`. Both must give the same verdict, follow the same
//! chain, and have the same coins. A difference is a fault in one of them, or in the text of the rules.
//!
//! ```console
//! tests/system/run histories -- --nocapture          # TALLY_HISTORIES=10000 TALLY_SEED=1
//! ```

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::Arc;

use tally_consensus::RuleId;
use tally_examiner::chain::{Chain, Coin, coin_of, hidden, less, network, output, secret, signed};
use tally_node_core::chain::{self, store::memory::MemoryStore};
use tally_node_core::testing::add_block;
use tally_primitives::block::Block;
use tally_primitives::keys::Signature;
use tally_primitives::params::Params;
use tally_primitives::pow::CompactTarget;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height, Timestamp};

const NOW: u32 = 1_800_000_000;
const BLOCKS: usize = 25;

/// A seed gives the same history everywhere.
struct Random(tally_primitives::random::Random);

impl Random {
    fn below(&mut self, end: usize) -> usize {
        usize::try_from(self.0.next_u64() % end as u64).expect("it is below a usize")
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())].clone()
    }
}

/// A chain, and what can be spent on top of it.
#[derive(Clone)]
struct Branch {
    chain: Chain,
    /// With the height from which on each can be spent.
    coins: Vec<(u32, Coin)>,
}

/// The other implementation.
struct Judge {
    child: Child,
    questions: ChildStdin,
    answers: BufReader<ChildStdout>,
}

impl Judge {
    fn start(network: &Path) -> Judge {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../testnet/examiner/student/judge.py");
        let mut command = Command::new(tally_system::python());
        command.arg("-B").arg(script).arg(network).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().expect("Python 3.11 is installed");
        let (questions, answers) = (child.stdin.take().expect("piped"), child.stdout.take().expect("piped"));
        Judge { child, questions, answers: BufReader::new(answers) }
    }

    fn ask(&mut self, block: &Block) -> String {
        writeln!(self.questions, "{}", hex::encode(block.to_bytes())).expect("it reads");
        let mut answer = String::new();
        self.answers.read_line(&mut answer).expect("it answers");
        answer.trim().to_owned()
    }
}

impl Drop for Judge {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Few coins, because each history begins with hashing all of them.
fn params() -> Params {
    let mut params = network(NOW);
    params.allocations.truncate(6);
    params.halving_interval = 7;
    params
}

fn policy(random: &mut Random, height: u32) -> SpendingPolicy {
    let some = |required, of| SpendingPolicy::Threshold { required, of };
    match random.below(8) {
        0 => secret(),
        1 => some(1, vec![signed(), hidden("a")]),
        2 => some(2, vec![signed(), secret(), hidden("b")]),
        3 => some(2, vec![signed(), SpendingPolicy::Older(2)]),
        4 => some(2, vec![SpendingPolicy::After(Height::new(height + 2)), signed()]),
        5 => some(1, vec![some(2, vec![signed(), some(1, vec![hidden("c"), signed()])])]),
        _ => signed(),
    }
}

/// A payment of one coin to one or two new ones; also where those can be spent.
fn payment(random: &mut Random, branch: &mut Branch) -> Option<(Coin, Transaction)> {
    let height = branch.chain.height().get() + 1;
    let ready: Vec<usize> = (0..branch.coins.len()).filter(|index| branch.coins[*index].0 <= height).collect();
    if ready.is_empty() {
        return None;
    }
    let (_, coin) = branch.coins.swap_remove(random.pick(&ready));
    let half = Amount::from_notches(coin.output.value.to_notches() / 2);
    let policies = [policy(random, height), policy(random, height)];
    let outputs = policies.iter().map(|policy| output(half, policy)).collect();
    let payment = branch.chain.pay(std::slice::from_ref(&coin), outputs);
    for (index, policy) in policies.into_iter().enumerate() {
        // Two blocks later every lock is open. Simple coins can be spent in the same block.
        let from = if policy == signed() { height } else { height + 2 };
        branch.coins.push((from, coin_of(&payment, index, policy)));
    }
    Some((coin, payment))
}

/// The next block of a branch, which gets it.
fn good_block(random: &mut Random, branch: &mut Branch) -> Block {
    let payments: Vec<Transaction> =
        (0..random.below(3)).filter_map(|_| payment(random, branch)).map(|(_, payment)| payment).collect();
    let early = random.below(30);
    let block = branch.chain.block(payments);
    let block = if early < 25 && !block.transactions[1..].is_empty() {
        block
    } else {
        let time = block.header.time + u32::try_from(early).expect("it is small") * 7;
        let mut later = block;
        later.header.time = time;
        branch.chain.search(&mut later.header, true);
        later
    };
    branch.chain = branch.chain.with(block.clone());
    let height = branch.chain.height().get();
    branch.coins.push((height + branch.chain.params.coinbase_maturity, branch.chain.reward(height)));
    block
}

/// A block that breaks exactly one rule.
fn bad_block(random: &mut Random, branch: &Branch) -> Option<(RuleId, Block)> {
    let mut branch = branch.clone();
    let chain = branch.chain.clone();
    let kind = random.below(18);
    if kind < 8 {
        return Some(bad_empty_block(kind, &chain));
    }
    let (coin, mut payment) = payment(random, &mut branch)?;
    let pay = |outputs| chain.pay(std::slice::from_ref(&coin), outputs);
    let value = coin.output.value;
    let rule = match kind {
        8 => {
            payment = pay(vec![output(more(value), &signed())]);
            RuleId::In03
        }
        9 => {
            payment = pay(vec![output(Amount::ZERO, &signed())]);
            RuleId::Tx02
        }
        10 => {
            payment = chain.pay(&[coin.clone(), coin.clone()], vec![output(value, &signed())]);
            RuleId::Tx03
        }
        11 => {
            payment.inputs[0].outpoint.index ^= 1 << 20;
            RuleId::In01
        }
        12 => {
            payment.inputs[0].witness.signatures.push(Signature::from_bytes([1; 64]));
            RuleId::In07
        }
        13 => {
            payment.inputs[0].witness.policy = hidden("another");
            RuleId::In04
        }
        14 => {
            payment =
                chain.pay_with(&[coin], vec![output(less(value, 1), &signed())], |payment| payment.memo = vec![0; 81]);
            RuleId::Tx04
        }
        15 => return Some((RuleId::In01, chain.block(vec![payment.clone(), pay(vec![output(value, &signed())])]))),
        16 => {
            let reward = chain.reward(chain.height().get());
            payment = chain.pay(std::slice::from_ref(&reward), vec![reward.output]);
            RuleId::In02
        }
        _ => {
            let witness = &mut payment.inputs[0].witness;
            match witness.signatures.first_mut() {
                Some(signature) => *signature = Signature::from_bytes([1; 64]),
                None => witness.preimages.clear(),
            }
            RuleId::In06
        }
    };
    Some((rule, chain.block(vec![payment])))
}

/// A block without payments, with a mistake in its header or its coinbase.
fn bad_empty_block(kind: usize, chain: &Chain) -> (RuleId, Block) {
    let with_coinbase = |change: &dyn Fn(&mut Transaction)| chain.block_with(vec![], |all| change(&mut all[0]));
    match kind {
        0 => (RuleId::Blk06, with_coinbase(&|first| first.outputs[0].value = more(first.outputs[0].value))),
        1 => (RuleId::Blk05, with_coinbase(&|first| first.memo[0] ^= 1)),
        2 => (RuleId::Tx04, with_coinbase(&|first| first.memo.resize(101, 0))),
        3 => (RuleId::Tx01, with_coinbase(&|first| first.outputs.clear())),
        4 => (RuleId::Hdr07, chain.header_with(|header| header.version = 1)),
        5 => (RuleId::Hdr05, chain.header_with(|header| header.time = chain.median_time())),
        6 => (RuleId::Hdr02, chain.header_with(|header| header.bits = CompactTarget::from_bits(0x2100_ffff))),
        _ => (RuleId::Blk02, {
            let mut block = chain.block(vec![]);
            block.transactions[0].memo.push(1);
            block
        }),
    }
}

fn more(amount: Amount) -> Amount {
    Amount::from_notches(amount.to_notches() + 1)
}

/// Plays one history to both, and compares them after each block.
fn compare(seed: u64, params: &Arc<Params>, judge: &mut Judge) {
    let mut random = Random(tally_primitives::random::Random::new(seed));
    let mut core = chain::Chain::open(Arc::clone(params), Box::new(MemoryStore::new())).expect("an empty store opens");
    writeln!(judge.questions, "new").expect("it reads");
    let chain = Chain::new(Arc::clone(params), seed);
    let coins = (0..6).map(|index| (0, chain.allocation(index))).collect();
    let mut branches = vec![Branch { chain, coins }];
    let mut waiting: Vec<Block> = Vec::new();
    for step in 0..BLOCKS {
        // Mostly the longest branch grows, and sometimes another one.
        let longest = branches.iter().max_by_key(|branch| branch.chain.height()).expect("there is one").clone();
        let mut branch = if random.below(4) == 0 { random.pick(&branches) } else { longest };
        let bad = if step > 0 && random.below(3) == 0 { bad_block(&mut random, &branch) } else { None };
        let (expected, block) = match bad {
            Some((rule, block)) => (Some(rule), block),
            None => (None, good_block(&mut random, &mut branch)),
        };
        // Without its parent a wrong block would break two rules, and each side may name another one.
        if expected.is_some() && core.index().find(&block.header.prev_block).is_none() {
            continue;
        }
        // Now and then a block is late, and those above it come first.
        if expected.is_none() && random.below(8) == 0 {
            waiting.push(block);
            branches.push(branch);
            continue;
        }
        let verdict = ask_both(seed, &mut core, judge, &block);
        if let Some(rule) = expected.filter(|_| waiting.is_empty()) {
            // On a branch with less work, coins are not looked at.
            let needs_coins = rule >= RuleId::In01 || rule == RuleId::Blk06;
            assert!(verdict == rule.code() || needs_coins && verdict == "ok", "seed {seed}: {rule}, not {verdict}");
        }
        if expected.is_none() {
            branches.push(branch);
        }
    }
    for block in waiting {
        ask_both(seed, &mut core, judge, &block);
    }
}

fn ask_both(seed: u64, core: &mut chain::Chain, judge: &mut Judge, block: &Block) -> String {
    let outcome = add_block(core, Arc::new(block.clone()), Timestamp::from_seconds(NOW));
    let verdict = match outcome.and_then(|outcome| outcome.verdict()) {
        Ok(()) => "ok",
        Err(chain::ChainError::KnownInvalid { .. }) => "HDR-04",
        Err(error) => error.rule_id().unwrap_or_else(|| panic!("seed {seed}: {error}")).code(),
    };
    let ours = format!("{verdict} {} {}", core.tip().hash, core.coin_stats().hash.digest());
    assert_eq!(
        judge.ask(block),
        ours,
        "seed {seed}, node.py and the core differ about {}",
        hex::encode(block.to_bytes())
    );
    verdict.to_owned()
}

#[test]
fn two_implementations_agree_about_random_histories() {
    let number = |name: &str, usual: u64| std::env::var(name).map_or(usual, |text| text.parse().expect("a number"));
    let usual = tally_testing::rounds(320).into();
    let (histories, seed) = (number("TALLY_HISTORIES", usual), number("TALLY_SEED", 1));
    let params = Arc::new(params());
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(file.path(), params.to_toml()).expect("it is written");
    std::thread::scope(|scope| {
        for part in 0..2 {
            let (params, file) = (&params, &file);
            scope.spawn(move || {
                let mut judge = Judge::start(file.path());
                (seed..seed + histories)
                    .filter(|seed| seed % 2 == part)
                    .for_each(|seed| compare(seed, params, &mut judge));
            });
        }
    });
}
