//! The chain: headers and blocks come in, the active chain and its coins come out.
//!
//! The chain with the most work wins; of two equal ones, the node keeps the one that it could have used first. A block
//! goes through these functions, in this order:
//!
//! 1. [`Chain::stage_block`] receives it (`accept`). [`check_header`] and [`check_block`] find out what can be known
//!    without its coins; then the chain keeps it.
//! 2. [`Chain::activate`] moves to the best branch. **Read `step` in `activate.rs` first**: it chooses the branch,
//!    disconnects, connects, verifies, and then commits or rejects.
//! 3. [`Chain::take_changes`] hands out what has to be stored. Nothing is written here; the driver (the daemon or the
//!    simulator) does that. Until it calls [`Chain::changes_applied`], everything handed out stays visible.
//!
//! # Map
//!
//! The modules, lowest first. Each imports only from those before it.
//!
//! These are the *parts* of the chain. Each owns its state and has no access to [`Chain`].
//!
//! | module | what |
//! |---|---|
//! | `tip` | the last block of a chain, and how it moves |
//! | [`ids`] | the ids of a block's transactions |
//! | [`filters`] | the record of a compact filter, for light wallets |
//! | [`store`] | what the chain reads from a store, and what it hands out |
//! | [`coins`] | the UTXO set |
//! | [`index`] | the tree of all headers |
//! | `error` | why the chain refuses something, or cannot continue |
//! | `writes` | what has changed and is not stored yet |
//! | `active` | the branch that is connected |
//! | `candidates` | which branch is the best |
//! | `catching_up` | whether the node waits for blocks |
//! | `connect` | what a block does to the UTXO set: this is where a double spend is refused |
//! | [`signatures`] | when signatures are verified in batches |
//! | `witnesses` | which witnesses are checked, and on which threads |
//! | `window` | the blocks that one step connects |
//! | `filter_reader` | the filters that a wallet asks for |
//!
//! These add methods to [`Chain`], which combine the parts.
//!
//! | module | what |
//! |---|---|
//! | `repair` | what happens if the store is damaged |
//! | `open` | the start |
//! | `activate` | one step toward the best branch |
//! | `pacing` | how many steps are taken at a time |
//! | `accept` | headers, blocks, proposals, and the operator's verdicts |
//! | `load` | what a step reads |
//! | `verify` | witnesses outside a step |
//! | [`deployments`] | which soft forks are active |
//! | `filter_commitments` | the rule of the first soft fork: what a coinbase commits to |
//! | [`unknown_signals`] | whether miners signal a soft fork that this node does not know |
//! | [`query`] | questions about blocks, branches and filters |
//! | [`review`] | what is wrong with a block |
//!
//! [`check_header`]: tally_consensus::header::check_header
//! [`check_block`]: tally_consensus::block::check_block

mod accept;
mod activate;
mod active;
mod candidates;
mod catching_up;
pub mod coins;
mod connect;
pub mod deployments;
mod error;
mod filter_commitments;
mod filter_reader;
pub mod filters;
pub mod ids;
pub mod index;
mod load;
mod open;
mod pacing;
pub mod query;
mod repair;
pub mod review;
pub mod signatures;
pub mod store;
mod tip;
pub mod unknown_signals;
mod verify;
mod window;
mod witnesses;
mod writes;

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

use tally_consensus::error::RuleError;
use tally_consensus::inputs::InputContext;
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::pow::CompactTarget;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::{Height, Timestamp};

use crate::chain::active::ActiveChain;
use crate::chain::candidates::Candidates;
use crate::chain::catching_up::CatchingUp;
use crate::chain::coins::CoinsCache;
use crate::chain::deployments::WindowStatuses;
use crate::chain::filter_commitments::RecentCommitments;
use crate::chain::filter_reader::MadeFilters;
use crate::chain::ids::{BlockIds, REMEMBERED_BLOCKS};
use crate::chain::index::{BlockIndex, EntryId};
use crate::chain::repair::Damage;
use crate::chain::store::{BlockUndo, ChainStore, ChangeSet, CoinStats};
use crate::chain::unknown_signals::SignalWatch;
use crate::chain::witnesses::Witnesses;
use crate::chain::writes::Writes;
use crate::input::{Recent, WallClock};

pub use crate::chain::catching_up::SYNC_GAP_BLOCKS;
pub use crate::chain::error::ChainError;
pub use crate::chain::repair::BlockedReorg;
pub use crate::chain::tip::{Position, Tip, TipChange};

pub struct Chain {
    params: Arc<Params>,
    genesis: BlockHash,

    index: BlockIndex,
    active: ActiveChain,
    candidates: Candidates,
    witnesses: Witnesses,

    store: Box<dyn ChainStore>,
    coins: CoinsCache,
    writes: Writes,
    damage: Damage,

    /// The ids of the last blocks that arrived.
    ids: Recent<BlockHash, REMEMBERED_BLOCKS, Arc<BlockIds>>,
    filters: MadeFilters,

    // Caches about soft forks. They are behind locks, since templates are made while others share the chain.
    window_statuses: Mutex<WindowStatuses>,
    commitments: Mutex<RecentCommitments>,
    signal_watch: Mutex<SignalWatch>,

    catching_up: CatchingUp,
    clock: WallClock,
    /// How far block time was behind the date when the tip arrived. Only a local testnet has such pauses.
    pauses_seconds: u32,
    /// Whether moving to a better chain pauses.
    is_held: Arc<AtomicBool>,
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
        self.active.tip()
    }

    pub fn tip_id(&self) -> EntryId {
        self.active.tip_id()
    }

    /// The header with the most work that is not marked invalid; its chain's bodies may be missing.
    pub fn best_header(&self) -> Tip {
        self.index.tip(self.index.best_header())
    }

    pub fn best_header_hash(&self) -> BlockHash {
        self.index.get(self.index.best_header()).hash
    }

    /// Whether the tip is far behind the best header, as after a first start, and there is hope of getting there.
    pub fn is_syncing(&self) -> bool {
        self.is_far_behind() && !self.catching_up.has_given_up()
    }

    /// Whether the blocks of the best headers do not come, so that the node goes on with the chain that it has.
    pub fn has_given_up(&self) -> bool {
        self.is_far_behind() && self.catching_up.has_given_up()
    }

    pub(crate) fn is_far_behind(&self) -> bool {
        let best = self.index.get(self.index.best_header()).height;
        best.get().saturating_sub(self.tip().height.get()) > SYNC_GAP_BLOCKS
    }

    pub(crate) fn catching_up(&mut self) -> &mut CatchingUp {
        &mut self.catching_up
    }

    pub fn index(&self) -> &BlockIndex {
        &self.index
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
        Ok(self.writes.read_body(&*self.store, hash)?)
    }

    /// The coins that a block spent, if it was ever connected.
    pub fn undo(&self, hash: &BlockHash) -> Result<Option<Arc<BlockUndo>>, ChainError> {
        match self.writes.undo(hash) {
            Some(undo) => Ok(Some(undo)),
            None => Ok(self.store.undo(hash)?.map(Arc::new)),
        }
    }

    pub fn coin_stats(&self) -> CoinStats {
        self.coins.stats(self.writes.sealed_stats())
    }

    /// The ids of a block's transactions; those of the latest blocks are not hashed again.
    pub(crate) fn block_ids(&self, hash: &BlockHash, block: &Block) -> Arc<BlockIds> {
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

    /// Ends the current change set.
    fn seal(&mut self) {
        self.writes.seal(&self.index, &mut self.coins, self.active.tip().hash);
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

#[cfg(test)]
mod tests;
