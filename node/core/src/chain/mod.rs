//! The chain: headers and blocks come in, the active chain and its coins come out.
//!
//! The chain with the most work wins; of two equal ones, the node keeps the one that it could have used first. A block
//! goes through these functions, in this order:
//!
//! 1. [`Chain::stage_block`] receives it (`accept`). [`check_header`] and [`check_block`] find out what can be known
//!    without its coins; then it is stored.
//! 2. [`Chain::activate`] sees that its chain has more work than the active one (`activate`).
//! 3. [`Chain::connect_block`] spends its coins and makes new ones (`connect`). This is where a double spend is
//!    refused.
//! 4. [`Chain::make_tip`] makes it the tip (`activate`).
//! 5. [`Chain::take_changes`] hands out what has to be stored. Nothing is written here; the driver does that. Until it
//!    says so, with [`Chain::changes_applied`], everything handed out stays visible.
//!
//! [`check_header`]: tally_consensus::header::check_header
//! [`check_block`]: tally_consensus::block::check_block

mod accept;
mod activate;
mod blocked;
pub mod coins;
mod connect;
pub mod deployments;
pub mod filters;
pub mod ids;
pub mod index;
pub mod query;
pub mod review;
pub mod signatures;
pub(super) mod speed;
pub mod store;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

use tally_consensus::error::{RuleError, RuleId};
use tally_consensus::inputs::InputContext;
use tally_primitives::block::Block;
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::pow::{CompactTarget, Work};
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::{Height, Timestamp};

use crate::chain::accept::CatchingUp;
use crate::chain::activate::Candidate;
use crate::chain::coins::{CoinFigures, CoinsCache, change_coin};
use crate::chain::deployments::Known;
use crate::chain::filters::MAX_FILTERS_REMEMBERED;
use crate::chain::ids::{BlockIds, REMEMBERED_BLOCKS};
use crate::chain::index::{BlockIndex, EntryId};
use crate::chain::signatures::{SyncState, Verification, Verifier};
use crate::chain::speed::{Ahead, VerifiedCache};
use crate::chain::store::{
    BlockStatus, BlockUndo, ChainStore, ChangeSet, CoinChanges, CoinStats, SealedCoins, StoreError, Writes,
};
use crate::input::{Recent, WallClock};

pub use crate::chain::accept::SYNC_GAP_BLOCKS;
pub use crate::chain::blocked::BlockedReorg;

pub struct Chain {
    params: Arc<Params>,
    genesis: BlockHash,
    store: Box<dyn ChainStore>,
    index: BlockIndex,
    /// The active chain by height, genesis first.
    active: Vec<EntryId>,
    /// Its last block, ready-made: every message asks for it.
    tip: Tip,
    /// Blocks that might become the tip. Those that are no better than the tip any more are removed later.
    candidates: BTreeSet<Candidate>,
    /// The best of them, while the node waits for the blocks of a still better branch.
    delayed: Option<EntryId>,
    coins: CoinsCache,
    /// Figures of the coin set after the last change set.
    sealed_stats: CoinFigures,
    writes: Writes,
    /// Counts blocks as they become possible tips: of equals, the first stays.
    sequence: u64,
    /// Behind a lock, since the mempool verifies while it shares the chain.
    verified: Mutex<VerifiedCache>,
    verifier: Arc<Verifier>,
    sync_state: SyncState,
    /// The ids of the last blocks that arrived.
    ids: Recent<BlockHash, REMEMBERED_BLOCKS, Arc<BlockIds>>,
    ahead: Option<Ahead>,
    /// Filters that the store had not made when somebody asked for them.
    made_filters: Recent<BlockHash, MAX_FILTERS_REMEMBERED, BlockFilter>,
    filters_made: u64,
    /// About changes of the rules. Behind a lock, since templates are made while others share the chain.
    known: Mutex<Known>,
    /// The tip on which the store was audited last.
    audited: Option<BlockHash>,
    lost: BTreeSet<BlockHash>,
    /// An active block that a reorganisation could not disconnect (`blocked`).
    reorg_floor: Option<EntryId>,
    /// The operator vouches for the witnesses of this block and of those below it.
    assumed_valid: Option<BlockHash>,
    catching_up: CatchingUp,
    clock: WallClock,
    /// How far block time was behind the date when the tip arrived. Only a local testnet has such pauses.
    pauses_seconds: u32,
    /// Whether moving to a better chain pauses.
    is_held: Arc<AtomicBool>,
}

/// Coin operations on opening. If a crash has left more to do, the running node does the rest, and answers in between.
const OPENING_BUDGET: usize = 20_000;

/// After a restart the node looks up which of two equal branches was complete first, but only this far below the highest
/// block. To look further down would delay the start, and an old branch hardly ever has as much work as the chain.
const ORDERED_BLOCKS: u32 = 1_000;

impl Chain {
    /// Opens the chain of a store. If the store has no coins yet, genesis is connected, and leaves as the first change
    /// set. (Such a store may have blocks, if it has lost everything else.)
    ///
    /// After a crash some blocks may be stored and not connected. They are connected here if they are few and need no
    /// signatures checked. Otherwise they wait for [`Chain::activate`].
    pub fn open(params: Arc<Params>, store: Box<dyn ChainStore>) -> Result<Self, ChainError> {
        Self::open_with(params, store, Verification::default())
    }

    /// As [`Chain::open`], with a choice of how signatures are verified.
    pub fn open_with(
        params: Arc<Params>,
        store: Box<dyn ChainStore>,
        verification: Verification,
    ) -> Result<Self, ChainError> {
        let genesis = params.genesis();
        let index = BlockIndex::new(genesis.header);
        let mut chain = Self {
            genesis: genesis.hash(),
            tip: index.tip(index.genesis()),
            active: vec![index.genesis()],
            index,
            candidates: BTreeSet::new(),
            delayed: None,
            coins: CoinsCache::default(),
            sealed_stats: CoinFigures::default(),
            writes: Writes::default(),
            sequence: 1,
            catching_up: CatchingUp::default(),
            verified: Mutex::new(VerifiedCache::default()),
            verifier: Arc::new(Verifier::new(verification)),
            sync_state: SyncState::default(),
            ids: Recent::default(),
            ahead: None,
            made_filters: Recent::default(),
            filters_made: 0,
            known: Mutex::default(),
            audited: None,
            lost: BTreeSet::new(),
            reorg_floor: None,
            assumed_valid: None,
            clock: WallClock::default(),
            pauses_seconds: 0,
            is_held: Arc::default(),
            params,
            store,
        };
        chain.load_index()?;
        match chain.store.tip()? {
            None => chain.connect_genesis(genesis)?,
            Some(tip) => chain.load_tip(tip)?,
        }
        chain.restore_order()?;
        chain.rebuild_candidates();
        // Signatures take their time, and the node wants to answer soon.
        if chain.next_to_verify().is_none() {
            chain.activate_within(OPENING_BUDGET, chain.tip_id())?;
        }
        Ok(chain)
    }

    /// As [`Chain::activate`], in shorter steps, for a caller that stores the changes in between.
    pub fn connect_stored(&mut self) -> Result<Activation, ChainError> {
        self.activate_within(OPENING_BUDGET, self.tip_id())
    }

    /// Genesis is valid by definition. Its outputs can be spent at once, so they are not marked as coinbase coins.
    fn connect_genesis(&mut self, genesis: Block) -> Result<(), ChainError> {
        let mut coins = CoinChanges::default();
        for transaction in &genesis.transactions {
            let txid = transaction.txid();
            for (index, output) in (0u32..).zip(&transaction.outputs) {
                let coin = Coin { output: *output, height: Height::GENESIS, coinbase: false };
                change_coin(&mut coins, OutPoint { txid, index }, None, Some(coin));
            }
        }
        self.coins.apply(&coins);
        if self.store.block(&self.genesis)?.is_none() {
            self.writes.add_body(self.genesis, Arc::new(genesis));
        }
        self.writes.add_undo(self.genesis, Arc::new(BlockUndo::default()));
        self.writes.touch(self.index.genesis());
        self.writes.connected(self.genesis);
        self.seal();
        Ok(())
    }

    fn load_index(&mut self) -> Result<(), ChainError> {
        let mut records = self.store.index()?;
        records.sort_by_key(|record| record.height);
        // Genesis is known anyway, and its record may be lost.
        let (first, rest) = records.split_at(records.partition_point(|record| record.height == Height::GENESIS));
        let found = first.iter().map(|record| record.header.hash()).find(|hash| *hash != self.genesis);
        if let Some(found) = found {
            return Err(ChainError::WrongGenesis { expected: self.genesis, found });
        }
        self.index.load(rest).map_err(|hash| inconsistent(&format!("block {hash} does not fit into its index")))
    }

    fn load_tip(&mut self, tip: BlockHash) -> Result<(), ChainError> {
        let id = self.index.find(&tip).ok_or_else(|| inconsistent("its tip is not in its block index"))?;
        let entry = self.index.get(id);
        if !entry.linked || entry.status != BlockStatus::Connected {
            return Err(inconsistent("its tip was never connected"));
        }
        self.active = self.index.ancestry(id).collect();
        self.active.reverse();
        self.note_tip();
        self.sealed_stats = CoinFigures::known(self.store.coin_stats()?);
        Ok(())
    }

    /// Of two equal branches the one that was complete first wins, also after a restart: the store knows the order.
    fn restore_order(&mut self) -> Result<(), ChainError> {
        // The index was loaded by height, so the latest are at its end.
        let highest = self.index.ids().rev().find(|id| self.index.get(*id).linked).unwrap_or(self.tip_id());
        let lowest = self.index.get(highest).height.get().saturating_sub(ORDERED_BLOCKS);
        let mut rivals = BTreeSet::new();
        for id in self.index.ids().rev().take_while(|id| self.index.get(*id).height.get() > lowest) {
            let on_chain = self.active_at(self.index.get(id).height);
            if self.index.get(id).linked && on_chain != Some(id) {
                rivals.extend([Some(id), on_chain].into_iter().flatten());
            }
        }
        // A branch is complete when its last body has come, which need not be the highest. Parents come first here.
        let mut complete: BTreeMap<EntryId, u64> = BTreeMap::new();
        for id in rivals {
            if let Some(arrival) = self.store.arrival(&self.index.get(id).hash)? {
                let below = self.index.parent(id).and_then(|parent| complete.get(&parent)).copied();
                complete.insert(id, arrival.max(below.unwrap_or(0)));
            }
        }
        let mut order: Vec<(u64, EntryId)> = complete.into_iter().map(|(id, at)| (at, id)).collect();
        order.sort_unstable();
        for (_, id) in order {
            self.sequence += 1;
            self.index.set_sequence(id, self.sequence);
        }
        // Whatever came first, the tip was preferred.
        self.index.set_sequence(self.tip_id(), 0);
        Ok(())
    }
}

fn inconsistent(what: &str) -> ChainError {
    ChainError::Inconsistent { what: what.to_owned() }
}

impl Chain {
    pub fn params(&self) -> &Arc<Params> {
        &self.params
    }

    pub fn genesis_hash(&self) -> BlockHash {
        self.genesis
    }

    /// The last block of the active chain. The coin set is that after this block.
    pub fn tip(&self) -> Tip {
        self.tip
    }

    /// The valid header with the most work; its chain's bodies may be missing.
    pub fn best_header(&self) -> Tip {
        self.index.tip(self.index.best_header())
    }

    pub fn best_header_hash(&self) -> BlockHash {
        self.index.get(self.index.best_header()).hash
    }

    pub fn index(&self) -> &BlockIndex {
        &self.index
    }

    pub fn verifier(&self) -> &Arc<Verifier> {
        &self.verifier
    }

    pub fn clock(&self) -> WallClock {
        self.clock
    }

    pub fn date(&self, now: Timestamp) -> Timestamp {
        self.clock.date(now)
    }

    pub(crate) fn set_clock(&mut self, clock: WallClock) {
        self.clock = clock;
    }

    /// The tip's median time, as a date. It moves only when a block arrives, while the clock of a machine may jump.
    pub(crate) fn median_date(&self) -> Timestamp {
        Timestamp::from_seconds(self.tip().median_time_past.saturating_add(self.pauses_seconds))
    }

    pub(crate) fn set_pauses(&mut self, seconds: u32) {
        self.pauses_seconds = seconds;
    }

    pub fn next_bits(&self) -> CompactTarget {
        self.index.next_bits(&self.params, self.tip_id())
    }

    pub fn input_context(&self, height: Height) -> InputContext {
        InputContext { height, coinbase_maturity: self.params.coinbase_maturity, genesis: self.genesis }
    }

    pub fn coin(&self, outpoint: &OutPoint) -> Result<Option<Coin>, ChainError> {
        Ok(self.coins.get(&*self.store, outpoint)?)
    }

    pub fn block(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>, ChainError> {
        match self.writes.body(hash) {
            Some(block) => Ok(Some(block)),
            None => Ok(self.store.block(hash)?),
        }
    }

    /// The coins that a block spent, if it was ever connected.
    pub fn undo(&self, hash: &BlockHash) -> Result<Option<Arc<BlockUndo>>, ChainError> {
        match self.writes.undo(hash) {
            Some(undo) => Ok(Some(undo)),
            None => Ok(self.store.undo(hash)?.map(Arc::new)),
        }
    }

    pub fn coin_stats(&self) -> CoinStats {
        self.coins.stats(self.sealed_stats.get())
    }

    /// The ids of a block's transactions; those of the latest blocks are not hashed again.
    pub fn block_ids(&self, hash: &BlockHash, block: &Block) -> Arc<BlockIds> {
        self.ids.get(hash).map_or_else(|| Arc::new(BlockIds::of(block)), Arc::clone)
    }

    /// What is to be stored next; call it until there is nothing more. During initial sync changes are collected up to
    /// a limit. A header alone waits for a block, and a block that is about to be connected waits for that.
    pub fn take_changes(&mut self) -> Option<ChangeSet> {
        let is_about_to_move = self.activation_pending() && !self.writes.tip_moved();
        let due = self.writes.has_news() && !self.is_syncing() && !is_about_to_move;
        if self.writes.all_taken() && (due || self.writes.is_full(self.coins.dirty_len())) {
            self.seal();
        }
        self.writes.take()
    }

    /// Makes everything that waits leave with the next [`Chain::take_changes`].
    pub fn flush(&mut self) {
        if !self.writes.is_empty() {
            self.seal();
        }
    }

    /// Whether anything waits for a [`Chain::flush`], which now and then keeps little to redo after a crash.
    pub fn has_unflushed(&self) -> bool {
        !self.writes.is_empty()
    }

    /// Tells the chain that the store has every change set that was taken. Until then they stay in memory.
    pub fn changes_applied(&mut self) {
        if self.writes.all_taken() {
            self.coins.applied();
            self.writes.applied();
        }
    }

    fn seal(&mut self) {
        let coins = self.writes.tip_moved().then(|| {
            let coins = self.coins.seal();
            self.sealed_stats = self.sealed_stats.after(Arc::clone(&coins));
            SealedCoins { tip: self.tip.hash, stats: self.sealed_stats.clone(), coins }
        });
        self.writes.seal(&self.index, coins);
    }

    pub(crate) fn tip_id(&self) -> EntryId {
        self.active.last().copied().unwrap_or(self.index.genesis())
    }

    /// To be called whenever the active chain has changed.
    fn note_tip(&mut self) {
        self.tip = self.index.tip(self.tip_id());
    }
}

/// A block on a chain, with what is needed to build on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tip {
    pub hash: BlockHash,
    pub height: Height,
    /// The work of the chain up to it.
    pub work: Work,
    /// In seconds since the Unix epoch.
    pub time: u32,
    /// The median time of the block and the ten below it: a child's time must be greater.
    pub median_time_past: u32,
    pub bits: CompactTarget,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Position {
    pub hash: BlockHash,
    pub height: Height,
}

/// How the active chain has changed. A block that was disconnected and connected again is not in it. The blocks
/// themselves are asked for by hash ([`Chain::block`]), so a reorganisation of any depth needs little memory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TipChange {
    /// Blocks that left, from the old tip downwards.
    pub disconnected: Vec<Position>,
    /// Blocks that joined, upwards to the new tip.
    pub connected: Vec<Position>,
}

impl TipChange {
    pub fn is_empty(&self) -> bool {
        self.disconnected.is_empty() && self.connected.is_empty()
    }

    pub fn reorg_depth(&self) -> u32 {
        u32::try_from(self.disconnected.len()).unwrap_or(u32::MAX)
    }
}

/// A block that is stored. Everything was checked that can be known without its coins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StagedBlock {
    pub hash: BlockHash,
    pub height: Height,
    /// False when its body was stored before.
    pub is_new: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BlockFate {
    /// Its body was stored before; nothing changed.
    Duplicate,
    /// Stored: it is on another branch, or bodies below it are missing.
    Stored,
    Connected,
    /// Its chain had the most work, but it broke a rule when it was connected.
    Rejected,
}

/// A block that broke a rule when it was connected. It and its descendants are marked invalid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rejection {
    pub hash: BlockHash,
    pub error: RuleError,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Activation {
    pub changes: TipChange,
    pub rejected: Vec<Rejection>,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ChainError {
    #[error("block {hash}: {error}")]
    Rule {
        hash: BlockHash,
        #[source]
        error: RuleError,
    },
    /// Not known yet (HDR-04), which is nobody's fault: the header may have overtaken its parent on the way.
    #[error("block {hash}: its parent {parent} is unknown (HDR-04)")]
    UnknownParent { hash: BlockHash, parent: BlockHash },
    /// The block, or one below it, was found invalid before.
    #[error("block {hash} is known to be invalid")]
    KnownInvalid { hash: BlockHash },
    #[error("block {hash} is unknown")]
    UnknownBlock { hash: BlockHash },
    #[error("the genesis block cannot be invalidated")]
    GenesisIsValid,
    /// A block that would have to be taken off the chain is not stored: it was pruned, or lost by damage.
    #[error("the chain cannot go back that far: this node does not have block {hash} of height {height} any more")]
    TooDeep { hash: BlockHash, height: u32 },
    #[error("a better chain forks below block {height}, which this node has pruned or skipped with a snapshot")]
    ReorgTooDeep { height: u32 },
    /// The driver holds the chain ([`Chain::hold_on`]) while blocks leave it.
    #[error("the node stops, so block {hash} stays valid: invalidate it again after the next start")]
    Interrupted { hash: BlockHash },
    #[error("the store belongs to another network: its genesis is {found}, this network's is {expected}")]
    WrongGenesis { expected: BlockHash, found: BlockHash },
    #[error("the store is inconsistent: {what}")]
    Inconsistent { what: String },
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl ChainError {
    pub fn rule_id(&self) -> Option<RuleId> {
        match self {
            Self::Rule { error, .. } => Some(error.rule_id()),
            Self::UnknownParent { .. } => Some(RuleId::Hdr04),
            _ => None,
        }
    }

    /// Whether the chain itself cannot go on. The other errors are about what it was given.
    pub fn is_fatal(&self) -> bool {
        matches!(
            self,
            Self::WrongGenesis { .. } | Self::ReorgTooDeep { .. } | Self::Inconsistent { .. } | Self::Store(_)
        )
    }

    pub(crate) fn no_longer_valid(hash: BlockHash, error: &RuleError) -> ChainError {
        ChainError::Inconsistent { what: format!("block {hash}{NO_LONGER_VALID}{error}") }
    }

    /// The block that was valid once and breaks a rule today, if that is the error.
    ///
    /// The chain blames its store for that. But in a sound store, the rules have changed or the first verdict was wrong.
    pub fn block_no_longer_valid(&self) -> Option<BlockHash> {
        let Self::Inconsistent { what } = self else { return None };
        let (start, _) = what.split_once(NO_LONGER_VALID)?;
        start.rsplit(' ').next()?.parse().ok()
    }
}

/// Follows the block's hash in [`ChainError::no_longer_valid`]. The enum is stable, so it cannot get a variant for that.
const NO_LONGER_VALID: &str = " was connected before, and now: ";

#[cfg(test)]
mod tests;
