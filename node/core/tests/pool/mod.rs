//! Scenarios, tables and properties of the mempool and of block templates.

mod conflicts;
mod forecast;
mod limits;
mod packages;
mod properties;
mod reorg;
mod template;

use std::collections::BTreeSet;
use std::sync::Arc;

use tally_node_core::chain::ChainError;
use tally_node_core::mempool::pool::Totals;
use tally_node_core::mempool::{Accepted, Mempool, MempoolError, PoolUpdate, RelayPolicy};
use tally_node_core::mining::BlockTemplate;
use tally_node_core::testing::{TestChain, add_block, now};
use tally_primitives::block::{Block, MAX_BLOCK_SIZE};
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Timestamp};

/// A chain with its mempool, kept in step as a node does.
struct Bench {
    chain: TestChain,
    pool: Mempool,
    now: Timestamp,
}

impl Bench {
    fn new(policy: RelayPolicy) -> Self {
        let chain = TestChain::new();
        let pool = Mempool::new(policy, chain.chain.tip().hash);
        Self { chain, pool, now: now() }
    }

    /// To be called by itself where a test moves the chain without [`Bench::block`].
    fn follow(&mut self) -> Result<PoolUpdate, ChainError> {
        self.pool.follow(&self.chain.chain, self.now)
    }

    fn send(&mut self, transaction: &Transaction) -> Result<Accepted, MempoolError> {
        self.follow()?;
        self.pool.accept(Arc::new(transaction.clone()), &self.chain.chain, self.now)
    }

    fn block(&mut self, block: &Block) -> Result<PoolUpdate, ChainError> {
        self.chain.offer(block)?;
        self.follow()
    }

    fn template(&self) -> BlockTemplate {
        BlockTemplate::build(&self.chain.chain, &self.pool, self.now)
    }

    fn txids(&self) -> BTreeSet<Txid> {
        self.pool.entries().map(|entry| entry.txid).collect()
    }

    /// Computes all sums again, and mines the template on a copy of the chain.
    fn audit(&self) {
        let pool = &self.pool;
        let sum = |txids: &BTreeSet<Txid>| {
            let entries = txids.iter().map(|txid| pool.get(txid).expect("relatives are in the pool"));
            entries.fold(Totals { count: 0, size: 0, fee: Amount::ZERO }, |totals, entry| Totals {
                count: totals.count + 1,
                size: totals.size + entry.size,
                fee: totals.fee.checked_add(entry.fee).unwrap(),
            })
        };
        let with = |relatives: Vec<Txid>, own: Txid| -> BTreeSet<Txid> { relatives.into_iter().chain([own]).collect() };
        let mut spent = BTreeSet::new();
        let heights: Vec<_> = pool.entries().map(|entry| (entry.sequence, entry.judged_at)).collect();
        assert!(heights.windows(2).all(|pair| pair[0].0 < pair[1].0 && pair[0].1 <= pair[1].1), "{heights:?}");
        for entry in pool.entries() {
            let relatives = pool.relatives(&entry.txid).unwrap();
            assert_eq!(relatives.ancestors, sum(&with(pool.ancestors(&entry.txid), entry.txid)), "{}", entry.txid);
            assert_eq!(relatives.descendants, sum(&with(pool.descendants(&entry.txid), entry.txid)), "{}", entry.txid);
            let by_inputs = entry.transaction.inputs.iter().map(|input| input.outpoint.txid);
            let by_inputs: BTreeSet<Txid> = by_inputs.filter(|txid| pool.contains(txid)).collect();
            assert_eq!(relatives.parents.iter().copied().collect::<BTreeSet<_>>(), by_inputs);
            for parent in &relatives.parents {
                assert!(pool.get(parent).unwrap().sequence < entry.sequence);
                assert!(pool.relatives(parent).unwrap().children.contains(&entry.txid));
            }
            let chunks = pool.cluster(&entry.txid).unwrap();
            let own = chunks.iter().find(|chunk| chunk.txids.contains(&entry.txid)).expect("it is in its own cluster");
            assert_eq!((own.totals, sum(&own.txids.iter().copied().collect())), (relatives.chunk, relatives.chunk));
            assert_eq!(pool.get_by_wtxid(&entry.wtxid).map(|found| found.txid), Some(entry.txid));
            for input in &entry.transaction.inputs {
                assert!(spent.insert(input.outpoint), "{} is spent twice", input.outpoint);
                assert_eq!(pool.spender(&input.outpoint), Some(entry.txid));
            }
        }
        assert_eq!(pool.bytes(), pool.entries().map(|entry| entry.size).sum::<usize>());
        assert_eq!(pool.memory_usage(), pool.entries().map(tally_node_core::mempool::Entry::memory).sum::<usize>());
        let fees = Amount::checked_sum(pool.entries().map(|entry| entry.fee)).unwrap();
        assert_eq!(pool.total_fees(), fees);
        for lock in pool.entries().flat_map(|entry| entry.locks()).collect::<BTreeSet<_>>() {
            let expected = pool.entries().filter(|entry| entry.locks().any(|other| other == lock));
            assert!(pool.entries_by_lock(&lock).map(|entry| entry.txid).eq(expected.map(|entry| entry.txid)));
        }
        assert!(pool.memory_usage() <= pool.policy().max_bytes);
        self.audit_template();
    }

    fn audit_template(&self) {
        let template = self.template();
        let block =
            tally_node_core::testing::mine_template(&template, tally_primitives::hash::LockHash::ZERO, b"audit");
        assert!(block.encoded_size() <= MAX_BLOCK_SIZE);
        let mut copy = TestChain::open(self.chain.store.snapshot()).expect("a copy of the store opens");
        assert_eq!(copy.chain.tip(), self.chain.chain.tip());
        let outcome = add_block(&mut copy.chain, Arc::new(block), self.now).expect("a template is a valid block");
        outcome.verdict().expect("a template is a valid block");
        if self.pool.bytes() < MAX_BLOCK_SIZE / 2 {
            assert_eq!(template.transactions.len(), self.pool.len(), "everything fits");
        }
    }
}
