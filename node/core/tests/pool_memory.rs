//! The mempool's bound counts memory as it is: held against what the process allocates.

use std::sync::Arc;

use tally_node_core::mempool::{Mempool, MempoolError, RelayPolicy};
use tally_node_core::testing::{self, TestChain};
use tally_primitives::encode;
use tally_primitives::random::Random;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, MAX_ENCODED_SIZE, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};

use super::{alone, in_use};

/// A policy that needs no signature.
const POLICY: SpendingPolicy = SpendingPolicy::After(Height::GENESIS);
/// Coins to begin with.
const COINS: usize = 3_000;
const TRANSACTIONS: usize = 6_000;

/// Blocks that make so many coins, which need no signature.
fn coins(chain: &mut TestChain) -> Vec<(OutPoint, Amount)> {
    let params = chain.chain.params().clone();
    let rich = testing::allocations(&params);
    let part = Output { value: Amount::from_notches(1_000_000), lock: POLICY.hash() };
    let split = |coin| testing::spend(&params, &testing::rich_key(), &[coin], vec![part; COINS / 3]);
    let splits: Vec<Transaction> = rich[..3].iter().copied().map(split).collect();
    let block = splits.iter().cloned().fold(chain.next(), testing::BlockBuilder::with).build();
    chain.offer(&block).expect("it splits what there is");
    splits.iter().flat_map(testing::outputs_of).map(|(outpoint, output)| (outpoint, output.value)).collect()
}

/// A transaction of a shape by chance: most have one input, some many; some spend what waits.
fn plan(
    coins: &mut Vec<(OutPoint, Amount)>,
    waiting: &mut Vec<(OutPoint, Amount)>,
    random: &mut Random,
) -> Transaction {
    let count = if random.chance(1, 10) { random.between(2, 12) } else { 1 };
    let mut inputs = Vec::new();
    let mut total = 0;
    for _ in 0..count {
        let from = if random.chance(1, 2) || coins.is_empty() { &mut *waiting } else { &mut *coins };
        let Some(at) = (!from.is_empty()).then(|| random.index(from.len())) else { continue };
        let (outpoint, value) = from.swap_remove(at);
        let witness = Witness { policy: POLICY, signatures: Vec::new(), preimages: Vec::new() };
        inputs.push(Input { outpoint, witness });
        total += value.to_notches();
    }
    let parts = random.between(1, 4);
    let fee = random.between(5_000, 50_000).min(total / 2);
    let value = Amount::from_notches((total - fee) / parts);
    let outputs = (0..parts).map(|_| Output { value, lock: POLICY.hash() }).collect();
    let memo = vec![7; random.index(80)];
    let transaction = Transaction { version: CURRENT_VERSION, inputs, outputs, memo };
    waiting.extend(testing::outputs_of(&transaction).iter().map(|(outpoint, output)| (*outpoint, output.value)));
    if waiting.len() > 40 {
        waiting.drain(..20);
    }
    transaction
}

/// Puts transactions in as they come from a peer: decoded. What is counted must be what is allocated: at least, for else the bound does not hold,
/// and not much more, for else it is a waste.
fn assert_counted(pool: &Mempool, before: usize, what: &str) {
    let (counted, taken) = (pool.memory_usage(), in_use() - before);
    assert!(counted >= taken && counted <= taken + taken / 3, "{what}: {counted} bytes are counted, {taken} are taken");
}

#[test]
#[ignore = "long"]
fn the_bound_counts_what_is_allocated() {
    let _alone = alone();
    let mut chain = TestChain::new();
    let mut coins = coins(&mut chain);
    let mut random = Random::new(3);
    let mut waiting = Vec::new();
    let plans: Vec<Vec<u8>> =
        (0..TRANSACTIONS).map(|_| encode::encode(&plan(&mut coins, &mut waiting, &mut random))).collect();
    let send = |pool: &mut Mempool, plan: &[u8]| -> Result<(), MempoolError> {
        let transaction: Transaction = encode::decode(plan, MAX_ENCODED_SIZE).expect("our own encoding");
        pool.accept(Arc::new(transaction), &chain.chain, testing::now()).map(|_| ())
    };
    // The chain's caches fill with the first round, so the second one counts the pool alone.
    let mut warm = Mempool::new(RelayPolicy::default(), chain.chain.tip().hash);
    plans.iter().for_each(|plan| drop(send(&mut warm, plan)));
    drop(warm);

    let before = in_use();
    let mut pool = Mempool::new(RelayPolicy::default(), chain.chain.tip().hash);
    let refused = plans.iter().filter(|plan| send(&mut pool, plan).is_err()).count();
    assert!(pool.len() > TRANSACTIONS / 2, "{refused} were refused");
    assert_counted(&pool, before, "full");
    let all = pool.memory_usage();
    drop(pool);

    // Half of that, so that every second transaction throws others out.
    let before = in_use();
    let mut pool = Mempool::new(RelayPolicy { max_bytes: all / 2, ..RelayPolicy::default() }, chain.chain.tip().hash);
    for plan in &plans {
        let _refused_when_full = send(&mut pool, plan);
        assert!(pool.memory_usage() <= all / 2);
    }
    // What left lately is remembered too, within a bound of its own.
    let removed: usize = pool.removed().map(|(_, transaction)| transaction.encoded_size() * 3 + 200).sum();
    assert!(pool.memory_usage() + removed >= in_use() - before, "{} and {removed}", pool.memory_usage());
    assert!(pool.memory_usage() > all / 3, "it stays rather full");
}
