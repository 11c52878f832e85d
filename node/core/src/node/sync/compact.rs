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
use crate::input::Recent;
use crate::node::Node;
use crate::node::limits::{
    COMPACT_BLOCKS_REMEMBERED, COMPACT_HEDGE_MS, COMPACT_TIMEOUT_MS, MAX_COMPACT_AHEAD_BLOCKS, MAX_RECONSTRUCTIONS,
    MAX_RECONSTRUCTIONS_PER_BLOCK,
};
use crate::node::peers::peer::PeerId;
use crate::node::sync::download::Sender;

impl Node {
    pub(crate) fn on_compact_block(&mut self, id: PeerId, compact: &CompactBlock) {
        let known = self.chain.index().find_without_hashing(&compact.header);
        let hash = known.map_or_else(|| compact.hash(), |known| self.chain.index().get(known).hash);
        if self.is_news_near_tip(id, compact, &hash) {
            // If we had asked for it, the answer has come. From here on we fetch the block on our own account.
            self.block_not_delivered(id, &hash);
            self.begin_reconstruction(id, hash, compact);
        }
        if self.net.peers.contains_key(&id) {
            self.schedule_downloads();
        }
    }

    /// Judges the header. True if the block is new and near the tip, where our mempool is likely to have most of it.
    fn is_news_near_tip(&mut self, id: PeerId, compact: &CompactBlock, hash: &BlockHash) -> bool {
        let header = &compact.header;
        let requested = self.net.peers.get(&id).is_some_and(|peer| peer.download.expects(hash));
        if !requested && !self.admit_unrequested(id, header) {
            return false;
        }
        let height = match self.watch_best_header(|node| node.chain.accept_header(header, node.now)) {
            Ok(outcome) => outcome.height,
            Err(error) => {
                self.header_refused(id, header, error);
                return false;
            }
        };
        self.note_has_block(id, hash);
        if self.chain.has_body(hash) {
            self.block_arrived(id, hash);
            return false;
        }
        let highest = self.chain.tip().height.get().saturating_add(MAX_COMPACT_AHEAD_BLOCKS);
        height.get() <= highest && !self.chain.is_syncing()
    }

    fn begin_reconstruction(&mut self, id: PeerId, hash: BlockHash, compact: &CompactBlock) {
        if !self.net.compact.tried.insert((hash, id)) {
            return;
        }
        let Some(mut reconstruction) = Reconstruction::begin(compact) else {
            self.net.compact.whole.insert(hash);
            return;
        };
        self.offer_transactions(&mut reconstruction);
        if reconstruction.missing().is_empty() {
            self.push_unchecked(&hash, |nonce| reconstruction.compact_form(compact, nonce));
            return self.finish_reconstruction(id, hash, reconstruction);
        }
        let is_anybody_asked =
            self.net.blocks_in_flight.contains_key(&hash) || self.net.compact.is_anybody_asked(&hash);
        if self.net.compact.stand_by(hash, id, reconstruction, self.now) && !is_anybody_asked {
            self.ask_for_missing(id, hash);
        }
    }

    /// Offers all transactions that might belong to a block: of the mempool, lately removed, and orphans.
    fn offer_transactions(&self, reconstruction: &mut Reconstruction) {
        for wtxid in self.mempool.wtxids() {
            let known = || {
                let entry = self.mempool.get_by_wtxid(wtxid)?;
                Some(HashedTransaction { txid: entry.txid, wtxid: entry.wtxid, transaction: entry.transaction.clone() })
            };
            if !reconstruction.offer(wtxid, known) {
                return;
            }
        }
        for (wtxid, transaction) in self.mempool.removed().chain(self.net.relay.orphans.iter()) {
            if !reconstruction.offer(wtxid, || Some(HashedTransaction::new(transaction.clone()))) {
                return;
            }
        }
    }

    fn ask_for_missing(&mut self, id: PeerId, block: BlockHash) {
        if let Some(indexes) = self.net.compact.ask(&block, id, self.now) {
            self.send(id, Message::GetBlockTransactions { block, indexes });
        }
    }

    fn finish_reconstruction(&mut self, id: PeerId, hash: BlockHash, reconstruction: Reconstruction) {
        match reconstruction.into_block() {
            Some((block, ids)) => {
                let sender = Sender { peer: id, answers_for_it: false };
                self.take_block(sender, Arc::new(block), Arc::new(ids), hash);
            }
            None => self.reconstruction_failed(&hash),
        }
    }

    /// What was put together is not what the header commits to.
    pub(super) fn reconstruction_failed(&mut self, hash: &BlockHash) {
        self.net.compact.whole.insert(*hash);
        self.take_back_push(hash);
        self.ask_next(hash);
    }

    pub(crate) fn on_block_transactions(&mut self, id: PeerId, block: BlockHash, transactions: Vec<Arc<Transaction>>) {
        let Some(mut reconstruction) = self.net.compact.take(&block, id) else {
            return;
        };
        if reconstruction.fill(transactions) {
            self.finish_reconstruction(id, block, reconstruction);
        } else {
            self.reconstruction_failed(&block);
        }
        self.schedule_downloads();
    }

    pub(crate) fn block_transactions_not_found(&mut self, id: PeerId, block: &BlockHash) {
        if self.net.compact.take(block, id).is_some() {
            self.ask_next(block);
        }
    }

    /// The peer that was asked has failed: asks the next one that stands by, or else for the whole block.
    fn ask_next(&mut self, block: &BlockHash) {
        if self.net.compact.is_anybody_asked(block) || self.net.blocks_in_flight.contains_key(block) {
            return;
        }
        let next = self.net.compact.peers_of(block).next();
        if let Some(peer) = next {
            self.ask_for_missing(peer, *block);
        }
    }

    pub(crate) fn compact_peer_gone(&mut self, id: PeerId) {
        for block in self.net.compact.peer_gone(id) {
            self.ask_next(&block);
        }
    }

    /// Asks the peers that stood by for too long, and gives up those that did not answer.
    pub(crate) fn tick_compact(&mut self) {
        let due = self.net.compact.due(self.now);
        if due.is_empty() {
            return;
        }
        for (block, peer, was_asked) in due {
            if was_asked {
                self.net.compact.take(&block, peer);
                self.prefer_others_than(peer, &block);
                self.ask_next(&block);
            } else {
                self.ask_for_missing(peer, block);
            }
        }
        self.schedule_downloads();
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
    /// Short ids with their slots, by short id.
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
/// Every peer that sends a compact block has its own reconstruction, so a bad copy spoils no other. The first sender is
/// asked at once for the missing transactions. The others stand by, and are asked too when it takes too long. An answer
/// ends a reconstruction, whether it was good or not, so a second answer finds nothing (CVE-2024-35202).
#[derive(Debug, Default)]
pub(crate) struct CompactFetches {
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
