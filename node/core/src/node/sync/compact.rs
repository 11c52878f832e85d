//! Compact blocks from peers (BIP 152): put together from the transactions that we have, with one round of questions
//! for the rest. If that fails, the whole block is asked for.
//!
//! Nobody is punished if it fails: short ids collide, and a peer may pass a compact block on when it has checked no
//! more than the header.

use std::collections::BTreeMap;
use std::sync::Arc;

use tally_primitives::block::{Block, Header};
use tally_primitives::hash::{BlockHash, Wtxid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Timestamp;
use tally_wire::{CompactBlock, Message, ShortIdKey};

use crate::chain::ids::{BlockIds, HashedTransaction};
use crate::chain::index::BlockIndex;
use crate::input::Recent;
use crate::mempool::Mempool;
use crate::node::limits::{
    COMPACT_BLOCKS_REMEMBERED, COMPACT_HEDGE_MS, COMPACT_TIMEOUT_MS, MAX_RECONSTRUCTIONS, MAX_RECONSTRUCTIONS_PER_BLOCK,
};
use crate::node::output::Output;
use crate::node::peers::peer::PeerId;
use crate::node::sync::ChainSync;

impl ChainSync {
    /// `None` if this peer's copy was tried before, or cannot be put together.
    pub fn begin_reconstruction(
        &mut self,
        id: PeerId,
        hash: BlockHash,
        compact: &CompactBlock,
    ) -> Option<Reconstruction> {
        if !self.compact.tried.insert((hash, id)) {
            return None;
        }

        let reconstruction = Reconstruction::begin(compact);
        if reconstruction.is_none() {
            self.compact.whole.insert(hash);
        }
        reconstruction
    }

    /// Keeps a reconstruction that lacks transactions, and asks for them unless another peer is asked for the block.
    pub fn fetch_missing(
        &mut self,
        id: PeerId,
        hash: BlockHash,
        reconstruction: Reconstruction,
        now: Timestamp,
    ) -> Option<Output> {
        let is_first = !self.is_anybody_asked(&hash);
        let is_kept = self.compact.stand_by(hash, id, reconstruction, now);
        if is_first && is_kept { self.ask_for_missing(id, hash, now) } else { None }
    }

    /// Whether the peer was asked for transactions of this block. It may answer with the whole block.
    pub fn expects_transactions(&self, id: PeerId, hash: &BlockHash) -> bool {
        self.compact.is_asked(hash, id)
    }

    /// The peer has answered. Returns its reconstruction, if it was asked.
    pub fn take_reconstruction(&mut self, id: PeerId, hash: &BlockHash) -> Option<Reconstruction> {
        self.compact.take(hash, id)
    }

    /// What was put together is not what the header commits to.
    pub fn reconstruction_failed(&mut self, hash: &BlockHash, now: Timestamp) -> Option<Output> {
        self.compact.whole.insert(*hash);
        self.ask_next(hash, now)
    }

    pub fn has_late_reconstructions(&self, now: Timestamp) -> bool {
        self.compact.next_timeout().is_some_and(|due| due <= now)
    }

    /// Asks the peers that stood by for too long, and abandons those that did not answer.
    pub fn expire_reconstructions(&mut self, index: &BlockIndex, now: Timestamp) -> Vec<Output> {
        let mut requests = Vec::new();
        for (block, peer, was_asked) in self.compact.due(now) {
            if was_asked {
                self.compact.take(&block, peer);
                self.prefer_others_than(peer, &block, index);
                requests.extend(self.ask_next(&block, now));
            } else {
                requests.extend(self.ask_for_missing(peer, block, now));
            }
        }
        requests
    }

    /// The peer that was asked has failed, so the next one that stands by is asked. If there is none, the next
    /// [`ChainSync::schedule_downloads`] asks for the whole block.
    pub(super) fn ask_next(&mut self, block: &BlockHash, now: Timestamp) -> Option<Output> {
        if self.is_anybody_asked(block) {
            return None;
        }
        let next = self.compact.peers_of(block).next()?;
        self.ask_for_missing(next, *block, now)
    }

    fn is_anybody_asked(&self, block: &BlockHash) -> bool {
        self.in_flight.contains_key(block) || self.compact.is_anybody_asked(block)
    }

    fn ask_for_missing(&mut self, id: PeerId, block: BlockHash, now: Timestamp) -> Option<Output> {
        let indexes = self.compact.ask(&block, id, now)?;
        Some(Output::Send { peer: id, message: Message::GetBlockTransactions { block, indexes } })
    }
}

#[derive(Clone, Debug)]
enum Slot {
    Missing,
    Found(HashedTransaction),
    /// Two of our transactions have this short id: only the sender knows which one it is.
    Ambiguous,
}

/// A block on its way to being whole, put together from the transactions that we have.
#[derive(Debug)]
pub(crate) struct Reconstruction {
    header: Header,
    key: ShortIdKey,
    slots: Vec<Slot>,
    /// Short ids with their slots, sorted by short id. A hash map would gain nothing.
    wanted: Vec<(u64, u16)>,
    found: usize,
}

impl Reconstruction {
    /// `None` if two short ids are equal: then nobody can say which transaction belongs where.
    pub fn begin(compact: &CompactBlock) -> Option<Reconstruction> {
        let mut slots = vec![Slot::Missing; compact.transaction_count()];
        for prefilled in &compact.prefilled {
            *slots.get_mut(usize::from(prefilled.index))? =
                Slot::Found(HashedTransaction::new(prefilled.transaction.clone()));
        }
        let empty = (0u16..).zip(&slots).filter(|(_, slot)| matches!(slot, Slot::Missing)).map(|(index, _)| index);
        let mut wanted: Vec<(u64, u16)> = compact.short_ids.iter().map(|id| id.to_u64()).zip(empty).collect();
        wanted.sort_unstable();
        if wanted.windows(2).any(|pair| pair[0].0 == pair[1].0) {
            return None;
        }
        let key = ShortIdKey::new(&compact.header, compact.nonce);
        Some(Reconstruction { header: compact.header, key, slots, wanted, found: 0 })
    }

    /// Offers all transactions that might belong to the block: those of the mempool, lately removed ones, and orphans.
    pub fn offer_known<'a>(
        &mut self,
        mempool: &'a Mempool,
        orphans: impl Iterator<Item = (&'a Wtxid, &'a Arc<Transaction>)>,
    ) {
        for wtxid in mempool.wtxids() {
            let known = || {
                let entry = mempool.get_by_wtxid(wtxid)?;
                Some(HashedTransaction { txid: entry.txid, wtxid: entry.wtxid, transaction: entry.transaction.clone() })
            };
            if !self.offer(wtxid, known) {
                return;
            }
        }

        for (wtxid, transaction) in mempool.removed().chain(orphans) {
            if !self.offer(wtxid, || Some(HashedTransaction::new(transaction.clone()))) {
                return;
            }
        }
    }

    /// Looks whether one of our transactions belongs to the block. False when nothing is missing any more.
    pub fn offer(&mut self, wtxid: &Wtxid, known: impl FnOnce() -> Option<HashedTransaction>) -> bool {
        let id = self.key.short_id(wtxid).to_u64();
        if let Ok(at) = self.wanted.binary_search_by_key(&id, |(id, _)| *id) {
            let slot = &mut self.slots[usize::from(self.wanted[at].1)];
            match slot {
                Slot::Missing => {
                    if let Some(known) = known() {
                        *slot = Slot::Found(known);
                        self.found += 1;
                    }
                }
                Slot::Found(found) if found.wtxid != *wtxid => *slot = Slot::Ambiguous,
                Slot::Found(_) | Slot::Ambiguous => {}
            }
        }
        self.found < self.wanted.len()
    }

    /// The slots of the transactions to ask for, ascending.
    pub fn missing(&self) -> Vec<u16> {
        let slots = (0u16..).zip(&self.slots);
        slots.filter(|(_, slot)| !matches!(slot, Slot::Found(_))).map(|(index, _)| index).collect()
    }

    /// The compact form under another nonce, with the same transactions prefilled. `None` while something is missing.
    pub fn compact_form(&self, received: &CompactBlock, nonce: u64) -> Option<CompactBlock> {
        let key = ShortIdKey::new(&self.header, nonce);
        let mut prefilled = received.prefilled.iter().map(|prefilled| prefilled.index).peekable();
        let mut short_ids = Vec::with_capacity(received.short_ids.len());
        for (index, slot) in (0u16..).zip(&self.slots) {
            if prefilled.next_if_eq(&index).is_some() {
                continue;
            }
            let Slot::Found(known) = slot else {
                return None;
            };
            short_ids.push(key.short_id(&known.wtxid));
        }
        Some(CompactBlock { header: self.header, nonce, short_ids, prefilled: received.prefilled.clone() })
    }

    /// Fills the missing slots, in order. False if the number is wrong.
    pub fn fill(&mut self, transactions: Vec<Arc<Transaction>>) -> bool {
        let missing = self.missing();
        if missing.len() != transactions.len() {
            return false;
        }
        for (index, transaction) in missing.into_iter().zip(transactions) {
            self.slots[usize::from(index)] = Slot::Found(HashedTransaction::new(transaction));
        }
        true
    }

    /// The block; `None` while something is missing. BLK-02 and BLK-03 check later whether the header commits to it.
    pub fn into_block(self) -> Option<(Block, BlockIds)> {
        let mut ids = BlockIds::default();
        let mut transactions = Vec::with_capacity(self.slots.len());
        for slot in self.slots {
            let Slot::Found(HashedTransaction { txid, wtxid, transaction }) = slot else {
                return None;
            };
            ids.txids.push(txid);
            ids.wtxids.push(wtxid);
            transactions.push(Arc::unwrap_or_clone(transaction));
        }
        Some((Block { header: self.header, transactions }, ids))
    }
}

/// Compact blocks that lack transactions.
///
/// Every peer that sends a compact block has its own reconstruction, so a bad copy spoils no other (CVE-2024-52921).
/// The first sender is asked at once for the missing transactions. The others stand by, and are asked too when it takes
/// too long. An answer ends a reconstruction, whether it was good or not, so a second answer finds nothing
/// (CVE-2024-35202).
#[derive(Debug, Default)]
pub(super) struct CompactFetches {
    fetches: BTreeMap<(BlockHash, PeerId), Fetch>,
    /// Copies that we have begun with: one a block and peer, so that nobody makes us begin again and again.
    tried: Recent<(BlockHash, PeerId), COMPACT_BLOCKS_REMEMBERED>,
    /// Blocks whose compact form failed: they are asked for whole.
    whole: Recent<BlockHash, COMPACT_BLOCKS_REMEMBERED>,
}

#[derive(Debug)]
struct Fetch {
    reconstruction: Reconstruction,
    /// Whether the peer was asked for the missing transactions. If not, it stands by.
    is_asked: bool,
    /// When it was asked, or another peer for the same block.
    since: Timestamp,
}

impl Fetch {
    fn due(&self) -> Timestamp {
        self.since.saturating_add_millis(if self.is_asked { COMPACT_TIMEOUT_MS } else { COMPACT_HEDGE_MS })
    }
}

impl CompactFetches {
    pub fn next_timeout(&self) -> Option<Timestamp> {
        self.fetches.values().map(Fetch::due).min()
    }

    /// Whether a reconstruction of this block is under way, so that nobody needs to be asked for all of it.
    pub fn is_fetching(&self, block: &BlockHash) -> bool {
        self.peers_of(block).next().is_some()
    }

    pub fn is_asked(&self, block: &BlockHash, peer: PeerId) -> bool {
        self.fetches.get(&(*block, peer)).is_some_and(|fetch| fetch.is_asked)
    }

    pub(super) fn is_anybody_asked(&self, block: &BlockHash) -> bool {
        self.peers_of(block).any(|peer| self.is_asked(block, peer))
    }

    /// The peers whose copies of a block are being put together.
    pub(super) fn peers_of(&self, block: &BlockHash) -> impl Iterator<Item = PeerId> {
        let all = (*block, PeerId(0))..=(*block, PeerId(u64::MAX));
        self.fetches.range(all).map(|((_, peer), _)| *peer)
    }

    /// Whether to ask a peer for the whole block, since its compact form has failed, or this peer's has already come.
    pub fn wants_whole(&self, block: &BlockHash, peer: PeerId) -> bool {
        self.whole.contains(block) || self.tried.contains(&(*block, peer))
    }

    /// Keeps a reconstruction that lacks transactions. False if there are too many.
    pub(super) fn stand_by(
        &mut self,
        block: BlockHash,
        peer: PeerId,
        reconstruction: Reconstruction,
        now: Timestamp,
    ) -> bool {
        let is_full = self.fetches.len() >= MAX_RECONSTRUCTIONS;
        if is_full || self.peers_of(&block).count() >= MAX_RECONSTRUCTIONS_PER_BLOCK {
            return false;
        }
        self.fetches.insert((block, peer), Fetch { reconstruction, is_asked: false, since: now });
        true
    }

    /// The peer is asked now. Returns the slots of the missing transactions.
    pub(super) fn ask(&mut self, block: &BlockHash, peer: PeerId, now: Timestamp) -> Option<Vec<u16>> {
        let fetch = self.fetches.get_mut(&(*block, peer))?;
        (fetch.is_asked, fetch.since) = (true, now);
        Some(fetch.reconstruction.missing())
    }

    /// The peer has answered, or cannot: takes its reconstruction, if it was asked.
    pub(super) fn take(&mut self, block: &BlockHash, peer: PeerId) -> Option<Reconstruction> {
        if !self.is_asked(block, peer) {
            return None;
        }
        self.fetches.remove(&(*block, peer)).map(|fetch| fetch.reconstruction)
    }

    /// The block is here, or not wanted any more.
    pub fn forget_block(&mut self, block: &BlockHash) {
        self.fetches.retain(|(other, _), _| other != block);
        self.tried.remove_range((*block, PeerId(0))..=(*block, PeerId(u64::MAX)));
    }

    /// Returns the blocks that the peer was to complete.
    pub(super) fn peer_gone(&mut self, peer: PeerId) -> Vec<BlockHash> {
        self.fetches.extract_if(.., |(_, other), _| *other == peer).map(|((block, _), _)| block).collect()
    }

    /// The fetches whose time is over, and whether the peer was asked.
    pub(super) fn due(&self, now: Timestamp) -> Vec<(BlockHash, PeerId, bool)> {
        let due = self.fetches.iter().filter(|(_, fetch)| fetch.due() <= now);
        due.map(|((block, peer), fetch)| (*block, *peer, fetch.is_asked)).collect()
    }
}

#[cfg(test)]
mod tests;
