//! A store that has lost a coin or a block: the node finds out, and blames nobody for it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use tally_consensus::error::RuleId;
use tally_node_core::chain::query::RewindStep;
use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::chain::store::{
    BlockUndo, ChainStore, ChangeSet, CoinChange, CoinChanges, CoinStats, IndexRecord, StoreError,
};
use tally_node_core::chain::{Chain, ChainError};
use tally_node_core::testing::{BlockBuilder, TestChain, add_block, allocations, now, outputs_of, params, pay_on};
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint};

use super::store::busy_blocks;
use super::{assert_same_as_fresh, height};

/// A chain with this many blocks with payments.
fn busy_chain(count: u64) -> (TestChain, Vec<Block>) {
    let (mut chain, blocks) = (TestChain::new(), busy_blocks(count));
    for block in &blocks {
        chain.offer(block).unwrap();
    }
    (chain, blocks)
}

#[test]
fn a_lost_body_is_fetched_again() {
    let mut chain = TestChain::new();
    let blocks = busy_blocks(6);
    for block in &blocks {
        chain.chain.accept_header(&block.header, now()).unwrap();
    }
    for block in &blocks[1..] {
        chain.offer(block).unwrap();
    }
    chain.store.lose_block(&blocks[3].hash());
    chain.offer(&blocks[0]).unwrap();
    assert_eq!(height(&chain), 3);
    assert!(!chain.chain.has_body(&blocks[3].hash()));
    chain.offer(&blocks[3]).unwrap();
    assert_eq!(height(&chain), 6);
    assert_same_as_fresh(&chain);
}

/// The block below has been pruned, for example. Half a way back would leave a damaged chain.
#[test]
fn the_chain_goes_back_only_if_all_blocks_are_there() {
    let (mut chain, blocks) = busy_chain(6);
    chain.store_changes();
    chain.store.lose_block(&blocks[2].hash());
    let mut reopened = TestChain::open(chain.store.clone()).unwrap();
    let refused = reopened.chain.invalidate_block(&blocks[1].hash()).unwrap_err();
    assert_eq!(refused, ChainError::TooDeep { hash: blocks[2].hash(), height: 3 });
    assert!(!refused.is_fatal());
    assert_eq!(height(&reopened), 6);
    reopened.chain.invalidate_block(&blocks[3].hash()).unwrap();
    assert_eq!(height(&reopened), 3);
}

#[test]
fn a_lost_coin_never_invalidates_an_old_block() {
    let (mut chain, blocks) = busy_chain(3);
    chain.chain.invalidate_block(&blocks[2].hash()).unwrap();
    chain.store_changes();
    chain.store.lose_coin(&blocks[2].transactions[1].inputs[0].outpoint);
    let mut reopened = TestChain::open(chain.store.clone()).unwrap();
    let error = reopened.chain.reconsider_block(&blocks[2].hash()).unwrap_err();
    assert!(matches!(error, ChainError::NoLongerValid { hash, .. } if hash == blocks[2].hash()), "{error}");
    assert!(error.is_fatal());
    assert!(!reopened.chain.index().entry(&blocks[2].hash()).unwrap().is_invalid());
}

/// A block that was never connected spends a coin that is not there: either the block is bad, or the store.
#[test]
fn a_lost_coin_never_invalidates_a_new_block() {
    let mut chain = TestChain::new();
    let blocks = busy_blocks(3);
    chain.offer(&blocks[0]).unwrap();
    chain.offer(&blocks[1]).unwrap();
    let (next, coin) = (blocks[2].hash(), blocks[2].transactions[1].inputs[0].outpoint);
    chain.store.lose_coin(&coin);
    let mut reopened = TestChain::open(chain.store.clone()).unwrap();
    let error = reopened.offer(&blocks[2]).unwrap_err();
    assert!(matches!(error, ChainError::Store(StoreError::Damaged { .. })) && error.is_fatal(), "{error}");
    assert!(!reopened.chain.index().entry(&next).unwrap().is_invalid(), "nothing is known about the block");
}

/// A store in memory that counts how often it is audited, and notes when a block is read.
pub(crate) struct Watched {
    pub(crate) store: MemoryStore,
    pub(crate) audits: Arc<AtomicUsize>,
    pub(crate) is_read: Arc<AtomicBool>,
}

impl ChainStore for Watched {
    fn index(&self) -> Result<Vec<IndexRecord>, StoreError> {
        self.store.index()
    }
    fn tip(&self) -> Result<Option<BlockHash>, StoreError> {
        self.store.tip()
    }
    fn coin(&self, outpoint: &OutPoint) -> Result<Option<Coin>, StoreError> {
        self.store.coin(outpoint)
    }
    fn block(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>, StoreError> {
        self.is_read.store(true, Ordering::Relaxed);
        self.store.block(hash)
    }
    fn undo(&self, hash: &BlockHash) -> Result<Option<BlockUndo>, StoreError> {
        self.store.undo(hash)
    }
    fn can_disconnect(&self, hash: &BlockHash) -> Result<bool, StoreError> {
        self.store.can_disconnect(hash)
    }
    fn coin_stats(&self) -> Result<CoinStats, StoreError> {
        self.store.coin_stats()
    }
    fn audit(&self) -> Result<(), StoreError> {
        self.audits.fetch_add(1, Ordering::Relaxed);
        self.store.audit()
    }
}

/// However many bad blocks come, the store is audited once for each tip.
#[test]
fn a_sound_store_is_audited_once_for_each_tip() {
    let audits = Arc::new(AtomicUsize::new(0));
    let store = MemoryStore::new();
    let watched = Watched { store: store.clone(), audits: Arc::clone(&audits), is_read: Arc::default() };
    let mut chain = Chain::open(params(), Box::new(watched)).unwrap();
    let params = params();
    let (mut parent, mut height) = (params.genesis().header, tally_primitives::units::Height::GENESIS);
    for tip in 1..=3 {
        for number in 0..3 {
            let nowhere = (OutPoint { txid: Txid::from_bytes([number; 32]), index: 0 }, allocations(&params)[0].1);
            let payment = pay_on(&params, &nowhere, 1);
            let bad = BlockBuilder::on(&params, &parent, height).extra(number.into()).with(payment).build();
            let outcome = add_block(&mut chain, Arc::new(bad), now()).unwrap();
            assert_eq!(outcome.verdict().unwrap_err().rule_id(), Some(RuleId::In01));
        }
        assert_eq!(audits.load(Ordering::Relaxed), tip);
        let good = BlockBuilder::on(&params, &parent, height).extra(99).build();
        assert!(add_block(&mut chain, Arc::new(good.clone()), now()).unwrap().verdict().is_ok());
        while let Some(changes) = chain.take_changes() {
            store.apply(changes).unwrap();
        }
        chain.changes_applied();
        (parent, height) = (good.header, height.next());
    }
}

#[test]
fn only_the_right_body_replaces_a_lost_one() {
    let (mut chain, blocks) = busy_chain(6);
    let (hash, tip) = (blocks[2].hash(), chain.chain.tip());
    chain.store.lose_block(&hash);
    chain.chain.body_lost(&hash);
    assert!(chain.chain.is_lost(&hash));
    let mut other = blocks[2].clone();
    other.transactions = blocks[1].transactions.clone();
    let error = add_block(&mut chain.chain, Arc::new(other), now()).unwrap_err();
    assert_eq!(error.rule_id(), Some(RuleId::Blk02), "{error}");
    assert!(chain.chain.is_lost(&hash), "only the right body will do");
    chain.offer(&blocks[2]).unwrap();
    assert!(!chain.chain.is_lost(&hash));
    assert_eq!(chain.store.block(&hash).unwrap().as_deref(), Some(&blocks[2]));
    assert_eq!(chain.chain.tip(), tip);
    assert_same_as_fresh(&chain);
    // Genesis is part of the program, and a block that is not on the active chain counts as never stored.
    let genesis = chain.chain.genesis_hash();
    chain.store.lose_block(&genesis);
    chain.chain.body_lost(&genesis);
    chain.store_changes();
    assert!(chain.store.block(&genesis).unwrap().is_some());
    let side = chain.on(&blocks[4]).extra(7).build();
    chain.offer(&side).unwrap();
    chain.store.lose_block(&side.hash());
    chain.chain.body_lost(&side.hash());
    assert!(!chain.chain.has_body(&side.hash()));
}

/// Taken off and put on again in memory: a sound store fits, and each kind of damage shows.
#[test]
fn a_rewind_finds_damage() {
    let walk = |chain: &Chain, blocks: u32| -> Result<(), ChainError> {
        let mut rewind = chain.rewind();
        let top = rewind.height();
        while rewind.height().get() > top.get().saturating_sub(blocks) {
            assert_eq!(chain.rewind_block(&mut rewind)?, RewindStep::Good);
        }
        while rewind.height() < top {
            assert_eq!(chain.replay_block(&mut rewind)?, RewindStep::Good);
        }
        Ok(())
    };
    let blocks = busy_blocks(12);
    let fresh = || {
        let mut chain = TestChain::new();
        blocks.iter().for_each(|block| drop(chain.offer(block).unwrap()));
        chain
    };
    let mut chain = fresh();
    walk(&chain.chain, 12).unwrap();
    walk(&chain.chain, 0).unwrap();
    // If the tip moves in the meantime, begin again.
    let mut rewind = chain.chain.rewind();
    chain.mine(1, 0);
    assert_eq!(chain.chain.rewind_block(&mut rewind).unwrap(), RewindStep::Moved);

    // The store has lost a coin. The chain is opened again, so that its cache is empty.
    let chain = fresh();
    let made = outputs_of(&blocks[11].transactions[1])[0].0;
    chain.store.lose_coin(&made);
    let reopened = TestChain::open(chain.store.clone()).unwrap();
    let error = walk(&reopened.chain, 1).unwrap_err();
    assert!(error.to_string().contains("does not have what it made"), "{error}");
    // A body is gone.
    let chain = fresh();
    chain.store.lose_block(&blocks[9].hash());
    let reopened = TestChain::open(chain.store.clone()).unwrap();
    walk(&reopened.chain, 2).unwrap();
    assert!(walk(&reopened.chain, 3).unwrap_err().to_string().contains("body is missing"));
}

#[test]
fn a_rewind_finds_a_coin_too_many() {
    let mut chain = TestChain::new();
    let params = params();
    let parent = pay_on(&params, &allocations(&params)[0], 1_000);
    let (outpoint, output) = outputs_of(&parent)[0];
    let child = pay_on(&params, &(outpoint, output), 1_000);
    chain.offer(&chain.next().with(parent).with(child).build()).unwrap();
    // The block made this coin and spent it itself, so neither connecting nor disconnecting it touches the set there.
    let coin = Coin { output, height: chain.chain.tip().height, coinbase: false };
    let coins = CoinChanges::from_iter([(outpoint, CoinChange { before: None, now: Some(coin) })]);
    chain.store.apply(ChangeSet { coins: Arc::new(coins), ..ChangeSet::default() }).unwrap();
    let reopened = TestChain::open(chain.store.clone()).unwrap();
    let error = reopened.chain.rewind_block(&mut reopened.chain.rewind()).unwrap_err();
    assert!(error.to_string().contains("still has what it spent"), "{error}");
}
