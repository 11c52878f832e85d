//! The mempool while the chain is half-way to another branch. Here every step is a pause; outside tests there is one
//! after 200,000 coin operations.

use std::collections::BTreeSet;
use std::sync::Arc;

use tally_primitives::block::Block;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};
use tally_rpc::events::RemovalReason;

use crate::chain::ids::BlockIds;
use crate::mempool::error::MempoolError;
use crate::mempool::{Mempool, PoolUpdate, RelayPolicy};
use crate::mining::BlockTemplate;
use crate::testing::{BlockBuilder, TestChain, allocations, now, outputs_of, pay_on};

struct Bench {
    chain: TestChain,
    pool: Mempool,
}

impl Bench {
    fn new() -> Self {
        let chain = TestChain::new();
        let pool = Mempool::new(RelayPolicy::default(), chain.chain.tip().hash);
        Self { chain, pool }
    }

    fn send(&mut self, transaction: &Transaction) -> Result<(), MempoolError> {
        self.pool.accept(Arc::new(transaction.clone()), &self.chain.chain, now()).map(|_| ())
    }

    /// Stores a block, and leaves the tip where it is.
    fn stage(&mut self, block: &Block) {
        let ids = Arc::new(BlockIds::of(block));
        self.chain.chain.stage_block(Arc::new(block.clone()), ids, now()).expect("it is well-formed");
    }

    /// The chain goes a step to where it wants to be, and the mempool may follow.
    fn step(&mut self) -> PoolUpdate {
        let chain = &mut self.chain.chain;
        let tip = chain.index().find(&chain.tip().hash).expect("the tip is known");
        chain.activate_within(1, tip).expect("the store answers");
        self.chain.store_changes();
        self.pool.follow(&self.chain.chain, now()).expect("the store answers")
    }

    fn template(&self) -> BlockTemplate {
        BlockTemplate::build(&self.chain.chain, &self.pool, now())
    }

    fn txids(&self) -> BTreeSet<Txid> {
        self.pool.entries().map(|entry| entry.txid).collect()
    }
}

/// Four blocks replace three. One of them may be invalid: then the chain comes back.
fn reorganise(bad: Option<u32>) {
    let mut bench = Bench::new();
    let params = bench.chain.chain.params().clone();
    let coins = allocations(&params);
    let [old, both, late] = [0, 1, 2].map(|index| pay_on(&params, &coins[index], 1_000));
    let child = pay_on(&params, &outputs_of(&old)[0], 1_000);
    let rival = pay_on(&params, &coins[1], 1_100);
    let first = bench.chain.next().with(old.clone()).build();
    bench.chain.offer(&first).unwrap();
    let old_tip = bench.chain.mine(2, 0)[1].hash();
    bench.pool.follow(&bench.chain.chain, now()).unwrap();
    bench.send(&both).unwrap();
    bench.send(&child).unwrap();
    let before = bench.txids();

    let mut block = BlockBuilder::on(&params, &params.genesis().header, Height::GENESIS).with(both.clone()).build();
    bench.stage(&block);
    for number in 2..=4 {
        let next = bench.chain.on(&block);
        block = if bad == Some(number) { next.claim(Amount::MAX_SUPPLY).build() } else { next.build() };
        bench.stage(&block);
    }
    let mut pauses = 0;
    let update = loop {
        let update = bench.step();
        if !bench.chain.chain.activation_pending() {
            break update;
        }
        pauses += 1;
        assert_eq!((&update, bench.txids()), (&PoolUpdate::default(), before.clone()), "pause {pauses}");
        for transaction in [&late, &rival] {
            let error = bench.send(transaction).unwrap_err();
            assert_eq!(error, MempoolError::ReorgUnderway);
            assert!(!error.is_violation() && !error.is_relay_policy());
        }
        let template = bench.template();
        assert_eq!((template.transactions.len(), template.fees()), (0, Amount::ZERO));
    };
    assert!(pauses >= 3, "{pauses}");
    if bad.is_some() {
        assert_eq!((bench.chain.chain.tip().hash, update), (old_tip, PoolUpdate::default()));
        assert_eq!(bench.txids(), before, "with the payments of the tried branch");
        assert!(matches!(bench.send(&rival), Err(MempoolError::ReplacementTooCheap { .. })));
    } else {
        assert_eq!(bench.chain.chain.tip().hash, block.hash());
        assert_eq!(
            (update.removed, update.returned),
            (vec![(both.txid(), RemovalReason::Confirmed)], vec![old.txid()])
        );
        assert_eq!(bench.txids(), BTreeSet::from([old.txid(), child.txid()]));
    }
    bench.send(&late).expect("the chain has arrived");
    assert_eq!(bench.template().transactions.len(), bench.pool.len());
}

#[test]
fn the_mempool_waits_for_a_long_reorganisation() {
    reorganise(None);
}

#[test]
fn an_abandoned_reorganisation_drops_no_payment() {
    reorganise(Some(2));
    // Half-way, the chain is at a block with as much work as the old tip.
    reorganise(Some(4));
}
