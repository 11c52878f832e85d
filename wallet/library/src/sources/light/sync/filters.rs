//! Scanning the chain: the filters of one peer, checked against the agreed filter headers, and complete blocks if a filter matches.
//!
//! A Merkle proof would be shorter than a block. But then the peer would learn which transaction the wallet is interested in, and could leave others
//! out.

use tally_primitives::filter::{BlockFilter, FilterItems, FilterKey};
use tally_primitives::hash::{BlockHash, FilterHash, FilterHeader, LockHash};
use tally_primitives::units::Height;
use tally_wallet_core::keys::{Addresses, Both, KeyPath, Keychain, KeysError};
use tally_wallet_core::ledger::{Covered, SearchWindow};
use tally_wire::limits::{MAX_FILTER_HASHES, MAX_FILTERS};
use tally_wire::{InventoryItem, Message};

use super::{Break, LightSync, Outcome, checked_filter};
use crate::sources::light::PeerFault;
use crate::sources::light::memory::Scanned;

/// Blocks in one request: at most 16 MB.
const MAX_BLOCKS_ASKED: usize = 16;

/// After this many blocks the findings are saved, so that an interrupted first synchronisation can continue from there.
const SAVE_EVERY_BLOCKS: u32 = 10_000;

/// A scan for locks that were not known when these blocks were scanned.
#[derive(Clone, Copy)]
struct Repair {
    /// All locks were searched from this height on.
    below: Height,
    locks: usize,
}

impl LightSync<'_> {
    /// Scans the blocks since the last time with this peer, and earlier ones again for locks that were not known then.
    pub(super) fn scan(&mut self, peer: usize) -> Outcome<()> {
        let told = self.findings.scanned.as_ref().and_then(|scanned| Some((scanned.height, scanned.filter_header?)));
        if told.is_some_and(|(height, header)| self.agreed.get(&height).is_some_and(|agreed| *agreed != header)) {
            // The last peer has claimed something else.
            self.scan_again_from(Height::GENESIS);
        }
        let (next, previous) = match &self.findings.scanned {
            Some(scanned) => (scanned.height.next(), scanned.filter_header),
            None => (Height::GENESIS, Some(FilterHeader::ZERO)),
        };
        self.watch.reach(self.addresses, &self.window, next)?;
        self.vouched = self.find_commitments(peer, next, previous)?;
        self.pass(peer, next, previous, None)?;
        if self.vouched.take().is_some_and(|vouched| vouched.covers(self.chain.height())) && next > Height::GENESIS {
            self.witnessed = Some(self.chain.height());
        }
        if let Some(scanned) = &mut self.findings.scanned {
            (scanned.settled, scanned.filter_header) = (scanned.height, self.agreed.get(&scanned.height).copied());
        }
        while let Some(below) = self.watch.missed_below() {
            let repair = Repair { below, locks: self.watch.len() };
            self.pass(peer, Height::GENESIS, Some(FilterHeader::ZERO), Some(repair))?;
            self.watch.settle(repair.locks);
        }
        self.findings.covered = self.watch.covered();
        self.findings.transactions.forget_conflicts();
        Ok(())
    }

    /// Follows the filters from the height `next` to the tip. `previous` is the header of the filter before, if it is known.
    fn pass(
        &mut self,
        peer: usize,
        mut next: Height,
        mut previous: Option<FilterHeader>,
        repair: Option<Repair>,
    ) -> Outcome<()> {
        let tip = self.chain.height();
        // `previous` may come from another peer.
        let (mut is_resumed, mut saved_at) = (next > Height::GENESIS, next);
        while next <= tip {
            let last = next.saturating_add(u32::try_from(MAX_FILTER_HASHES).unwrap_or(u32::MAX) - 1).min(tip);
            let (before, hashes) = self.filter_hashes(peer, next, self.hash_at(last))?;
            if hashes.is_empty() || hashes.len() > (tip.get() - next.get() + 1) as usize {
                return Err(PeerFault::FiltersMissing { height: next }.into());
            }
            if previous.is_some_and(|known| known != before) && is_resumed {
                // Either this peer lies or the last one did: scan everything again.
                self.scan_again_from(Height::GENESIS);
                return Err(Break::Again);
            }
            if previous.is_some_and(|known| known != before) {
                return Err(PeerFault::Contradiction { height: next }.into());
            }
            self.check_agreement(next, before, &hashes)?;
            if let Some(Err(lie)) = self.vouched.as_mut().map(|vouched| vouched.follow(next, &hashes)) {
                self.scan_again_from(tip);
                return Err(lie.into());
            }
            is_resumed = false;
            let (mut header, mut rest) = (before, hashes.as_slice());
            while !rest.is_empty() {
                // The filter headers are still followed up to the tip, because the peers have agreed on the last one.
                let is_searched = repair.is_none_or(|repair| next < repair.below);
                let count = if is_searched { self.search(peer, next, rest, repair)? } else { rest.len() };
                let (done, left) = rest.split_at(count);
                header = done.iter().fold(header, |header, hash| hash.header(&header));
                (next, rest) = (next.saturating_add(u32::try_from(count).unwrap_or(u32::MAX)), left);
                if repair.is_none() {
                    self.note_scanned(next, header);
                    if next.get() - saved_at.get() >= SAVE_EVERY_BLOCKS {
                        saved_at = next;
                        self.outside.save(self.chain, self.findings)?;
                    }
                }
            }
            previous = Some(header);
        }
        if previous.is_some() && previous != self.agreed.get(&tip).copied() {
            // Its hashes do not lead to the agreed filter header. So findings with its filters may be incomplete.
            if repair.is_none() {
                self.scan_again_from(tip);
            }
            return Err(PeerFault::Contradiction { height: tip }.into());
        }
        Ok(())
    }

    /// Everything below the height `next` is scanned.
    fn note_scanned(&mut self, next: Height, header: FilterHeader) {
        let Some((height, block)) = next.checked_sub_blocks(1).and_then(|last| Some((last, self.chain.hash_at(last)?)))
        else {
            return;
        };
        let settled = self.findings.scanned.as_ref().map_or(Height::GENESIS, |scanned| scanned.settled).min(height);
        self.findings.scanned = Some(Scanned { height, block, filter_header: Some(header), settled });
        // A later scan need not search the blocks below for these locks again.
        self.findings.covered = self.watch.covered();
    }

    /// Refuses hashes that contradict an agreed filter header below the tip. The header of the tip is checked at the end of the pass.
    fn check_agreement(&self, start: Height, previous: FilterHeader, hashes: &[FilterHash]) -> Result<(), PeerFault> {
        let Some((last, _)) = self.agreed.range(start..self.chain.height()).next_back() else { return Ok(()) };
        let mut header = previous;
        for (height, hash) in (start.get()..=last.get()).map(Height::new).zip(hashes) {
            header = hash.header(&header);
            if self.agreed.get(&height).is_some_and(|agreed| *agreed != header) {
                return Err(PeerFault::Contradiction { height });
            }
        }
        Ok(())
    }

    /// Requests the filters from `start` on, and the blocks that match, until no filter has a new lock. Returns the number of filters.
    fn search(&mut self, peer: usize, start: Height, hashes: &[FilterHash], repair: Option<Repair>) -> Outcome<usize> {
        let at = |place: usize| start.saturating_add(u32::try_from(place).unwrap_or(u32::MAX));
        self.position = start;
        let stop = self.hash_at(at(hashes.len().min(MAX_FILTERS) - 1));
        self.ask(peer, vec![Message::GetFilters { start, stop, headers_only: false }])?;
        let filters = self.hear(|message| match message {
            Message::Filters { start: first, filters } if first == start => Some(filters),
            _ => None,
        })?;
        if filters.is_empty() || filters.len() > hashes.len() {
            return Err(PeerFault::FiltersMissing { height: start }.into());
        }
        if let Some(place) = filters.iter().zip(hashes).position(|(filter, hash)| filter.hash() != *hash) {
            return Err(PeerFault::Contradiction { height: at(place) }.into());
        }
        let mut seen = 0;
        loop {
            let locks = repair.map_or(self.watch.len(), |repair| repair.locks);
            let mut wanted = self.matching(start, &filters, seen..locks, repair.is_some())?;
            if wanted.is_empty() {
                return Ok(filters.len());
            }
            seen = locks;
            while !wanted.is_empty() {
                let rest = wanted.split_off(wanted.len().min(MAX_BLOCKS_ASKED));
                self.take_blocks(peer, start, hashes, std::mem::replace(&mut wanted, rest))?;
            }
            // The blocks may show that more addresses are in use. During a repair they wait for the next one.
            self.findings.transactions.raise(&mut self.window, self.addresses);
            let since = if repair.is_some() { self.chain.height().next() } else { start };
            self.watch.reach(self.addresses, &self.window, since)?;
        }
    }

    /// The blocks whose filters may contain one of the locks at these `places`.
    fn matching(
        &self,
        start: Height,
        filters: &[BlockFilter],
        places: core::ops::Range<usize>,
        is_repair: bool,
    ) -> Result<Vec<(Height, BlockHash)>, PeerFault> {
        let mut found = Vec::new();
        for (height, filter) in (start.get()..).map(Height::new).zip(filters).filter(|_| !places.is_empty()) {
            let items = filter.items().map_err(|source| PeerFault::BadFilter { height, source })?;
            let hash = self.hash_at(height);
            if self.watch.matches(&items, &FilterKey::new(&hash), places.clone(), is_repair.then_some(height)) {
                found.push((height, hash));
            }
        }
        Ok(found)
    }

    fn take_blocks(
        &mut self,
        peer: usize,
        start: Height,
        hashes: &[FilterHash],
        mut open: Vec<(Height, BlockHash)>,
    ) -> Outcome<()> {
        self.ask(peer, vec![Message::GetData(open.iter().map(|(_, hash)| InventoryItem::Block(*hash)).collect())])?;
        while !open.is_empty() {
            let block = self.hear_block(start)?;
            let hash = block.hash();
            let Some(place) = open.iter().position(|(_, asked)| *asked == hash) else { continue };
            let (height, _) = open.swap_remove(place);
            let truth = checked_filter(height, &hash, &block)?;
            if hashes.get((height.get() - start.get()) as usize) != Some(&truth) {
                return Err(PeerFault::FalseFilter { height }.into());
            }
            self.findings.transactions.take_block(height, hash, &block, self.addresses);
        }
        Ok(())
    }
}

/// Addresses watched beyond the gap. Old blocks are scanned again only after this many more payments.
const LOOKAHEAD: u32 = 100;

/// How many addresses of a keychain to search for.
pub fn watched_count(window: &SearchWindow, keychain: Keychain) -> u32 {
    window.horizon(keychain).saturating_add(LOOKAHEAD)
}

/// A lock, and the height from which it was searched.
#[derive(Clone, Copy, Debug)]
struct Watched {
    lock: LockHash,
    since: u32,
    keychain: Keychain,
}

/// The locks to search for in filters, and the height from which each was searched.
///
/// A wallet learns from the blocks how many addresses it has. So a lock may become interesting in the middle of the chain, and then the earlier blocks
/// must be scanned again. To make this rare, more locks are watched than the gap requires.
#[derive(Debug, Default)]
pub(super) struct Watch {
    locks: Vec<Watched>,
    /// The number of addresses of each row among them.
    counts: Covered,
}

impl Watch {
    /// Begins with locks that were searched in all scanned blocks.
    pub fn resume(addresses: &mut Addresses, covered: Covered) -> Result<Watch, KeysError> {
        let mut watch = Watch::default();
        for keychain in Keychain::ALL {
            watch.add(addresses, keychain, covered[keychain], Height::GENESIS)?;
        }
        Ok(watch)
    }

    /// Watches all addresses up to the gap; new ones from the height `since`.
    fn reach(&mut self, addresses: &mut Addresses, window: &SearchWindow, since: Height) -> Result<(), KeysError> {
        for keychain in Keychain::ALL {
            if window.horizon(keychain) > self.counts[keychain] {
                self.add(addresses, keychain, watched_count(window, keychain), since)?;
            }
        }
        Ok(())
    }

    fn add(
        &mut self,
        addresses: &mut Addresses,
        keychain: Keychain,
        upto: u32,
        since: Height,
    ) -> Result<(), KeysError> {
        for index in self.counts[keychain]..upto {
            let lock = addresses.lock(KeyPath { keychain, index })?;
            self.locks.push(Watched { lock, since: since.get(), keychain });
        }
        self.counts[keychain] = self.counts[keychain].max(upto);
        Ok(())
    }

    /// Later locks are added at the end.
    fn len(&self) -> usize {
        self.locks.len()
    }

    /// Whether a filter may contain one of the locks at `places`. With `missed_at`, only locks count that were not searched at this height.
    fn matches(
        &self,
        items: &FilterItems,
        key: &FilterKey,
        places: core::ops::Range<usize>,
        missed_at: Option<Height>,
    ) -> bool {
        let locks = self.locks.get(places).unwrap_or_default();
        let is_due = |watched: &&Watched| missed_at.is_none_or(|height| watched.since > height.get());
        locks.iter().filter(is_due).any(|watched| items.may_contain(key, watched.lock.as_bytes()))
    }

    /// Some lock was not searched in blocks below this height. `None` if there is no such block.
    fn missed_below(&self) -> Option<Height> {
        self.locks.iter().map(|watched| watched.since).max().filter(|since| *since > 0).map(Height::new)
    }

    /// The first `count` locks were searched in all blocks.
    fn settle(&mut self, count: usize) {
        for watched in self.locks.iter_mut().take(count) {
            watched.since = 0;
        }
    }

    /// The number of addresses of each row that were searched in all blocks.
    fn covered(&self) -> Covered {
        let count = |keychain| {
            let row = self.locks.iter().filter(|watched| watched.keychain == keychain);
            u32::try_from(row.take_while(|watched| watched.since == 0).count()).unwrap_or(u32::MAX)
        };
        Both { receive: count(Keychain::Receive), change: count(Keychain::Change) }
    }
}
