//! Every known header, as a tree with genesis as its root: most blocks have one child, and a fork begins where a block
//! has two. The tree knows how far each block has come, and which header has the most work.
//!
//! Entries are never removed, so an [`EntryId`] stays good. Besides its parent, an entry knows one far below (Bitcoin's
//! `CBlockIndex::pskip`). So an ancestor a million blocks down is found in some dozen steps.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use rayon::iter::{IntoParallelRefIterator, ParallelIterator};
use rayon::slice::ParallelSliceMut;
use tally_consensus::difficulty;
use tally_consensus::header::{MEDIAN_TIME_SPAN, median_time_past};
use tally_primitives::block::Header;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::pow::{CompactTarget, Work};
use tally_primitives::units::Height;
use tally_wire::limits::MAX_LOCATOR_HASHES;

use crate::chain::store::{BlockStatus, IndexRecord};
use crate::chain::tip::Tip;
use crate::input::first_u64;

#[derive(Debug, Clone)]
pub struct BlockIndex {
    entries: Vec<Entry>,
    /// By the first eight bytes of their hashes, which takes a quarter of the memory. They are hardly ever equal.
    by_hash: BTreeSet<(u64, EntryId)>,
    best_header: EntryId,
    unlinked: usize,
    bodies_lost: u64,
    /// The entries without children, sorted.
    leaves: Vec<EntryId>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryId(NonZeroU32);

impl EntryId {
    const GENESIS: EntryId = EntryId(NonZeroU32::MIN);

    /// Counted from one, so that an `Option<EntryId>` takes no more room: an entry has four of them.
    fn at(position: usize) -> Option<EntryId> {
        u32::try_from(position).ok()?.checked_add(1).and_then(NonZeroU32::new).map(EntryId)
    }

    fn position(self) -> usize {
        self.0.get() as usize - 1
    }
}

#[derive(Debug, Clone)]
pub struct Entry {
    pub header: Header,
    pub hash: BlockHash,
    pub height: Height,
    /// The work of its whole chain, this header's included.
    pub work: Work,
    pub status: BlockStatus,
    /// This very block broke a rule, or the operator invalidated it.
    pub invalid: bool,
    pub invalid_ancestor: bool,
    /// Its body and those of all its ancestors are stored, so that it could be the tip.
    pub linked: bool,
    /// Counts blocks as they become possible tips. Of two with equal work, the lower one wins.
    pub sequence: u64,
    /// Time of block 1 on this branch, from which the difficulty rule reckons; `None` for genesis.
    anchor_time: Option<u32>,
    parent: Option<EntryId>,
    skip: Option<EntryId>,
    first_child: Option<EntryId>,
    next_sibling: Option<EntryId>,
}

impl Entry {
    pub fn is_invalid(&self) -> bool {
        self.invalid || self.invalid_ancestor
    }

    pub(crate) fn to_record(&self) -> IndexRecord {
        IndexRecord { header: self.header, height: self.height, status: self.status, invalid: self.invalid }
    }
}

/// Children of a block that are compared with a header before it is hashed: more than two are rare.
const MAX_CHILDREN_COMPARED: usize = 4;

/// When the list is full, it grows by at least this many entries.
const LEAST_GROWTH: usize = 16;

impl BlockIndex {
    pub fn new(genesis: Header) -> Self {
        let hash = genesis.hash();
        let entry = Entry {
            hash,
            height: Height::GENESIS,
            work: work_of(genesis.bits),
            status: BlockStatus::Connected,
            invalid: false,
            invalid_ancestor: false,
            linked: true,
            sequence: 0,
            anchor_time: None,
            parent: None,
            skip: None,
            first_child: None,
            next_sibling: None,
            header: genesis,
        };
        Self {
            entries: vec![entry],
            by_hash: BTreeSet::from([(beginning(&hash), EntryId::GENESIS)]),
            best_header: EntryId::GENESIS,
            unlinked: 0,
            bodies_lost: 0,
            leaves: vec![EntryId::GENESIS],
        }
    }

    pub fn genesis(&self) -> EntryId {
        EntryId::GENESIS
    }

    #[expect(clippy::len_without_is_empty, reason = "genesis is always there")]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Number of blocks that cannot be the tip, since a body is missing: their own or one below.
    pub fn unlinked(&self) -> usize {
        self.unlinked
    }

    /// How often a stored block has become a missing one.
    pub(crate) fn bodies_lost(&self) -> u64 {
        self.bodies_lost
    }

    pub fn get(&self, id: EntryId) -> &Entry {
        #[cfg(test)]
        READS.set(READS.get() + 1);
        &self.entries[id.position()]
    }

    pub fn find(&self, hash: &BlockHash) -> Option<EntryId> {
        // Most questions are about the latest block.
        if self.get(self.best_header).hash == *hash {
            return Some(self.best_header);
        }
        let beginning = beginning(hash);
        let from = (beginning, EntryId::GENESIS);
        let similar = self.by_hash.range(from..).take_while(|(other, _)| *other == beginning);
        similar.map(|(_, id)| *id).find(|id| self.get(*id).hash == *hash)
    }

    /// Finds a header without hashing it: most that arrive are known. `None` does not mean that it is unknown.
    pub(crate) fn find_without_hashing(&self, header: &Header) -> Option<EntryId> {
        let is_it = |id: &EntryId| self.get(*id).header == *header;
        if is_it(&self.best_header) {
            return Some(self.best_header);
        }
        let parent = self.find(&header.prev_block)?;
        self.children(parent).take(MAX_CHILDREN_COMPARED).find(is_it)
    }

    pub fn entry(&self, hash: &BlockHash) -> Option<&Entry> {
        self.find(hash).map(|id| self.get(id))
    }

    /// The valid header with the most work; of equals the one that came first.
    pub fn best_header(&self) -> EntryId {
        self.best_header
    }

    /// All ids, parents before children.
    pub fn ids(&self) -> impl DoubleEndedIterator<Item = EntryId> + use<> {
        (0..self.entries.len()).filter_map(EntryId::at)
    }

    /// The last block of every branch, in the order in which they came.
    pub fn leaves(&self) -> &[EntryId] {
        &self.leaves
    }

    /// Adds a header whose parent is known; `None` when it is not, or when the header is known already.
    pub fn insert(&mut self, header: Header) -> Option<EntryId> {
        self.insert_hashed(header, header.hash())
    }

    pub(crate) fn insert_hashed(&mut self, header: Header, hash: BlockHash) -> Option<EntryId> {
        self.add(header, hash, BlockStatus::HeaderOnly, false)
    }

    fn add(&mut self, header: Header, hash: BlockHash, status: BlockStatus, invalid: bool) -> Option<EntryId> {
        let parent = self.find(&header.prev_block)?;
        if self.find(&hash).is_some() {
            return None;
        }
        let id = self.push(parent, header, (hash, work_of(header.bits)), status, invalid)?;
        self.by_hash.insert((beginning(&hash), id));
        Some(id)
    }

    /// A new entry, which cannot be found by its hash yet.
    fn push(
        &mut self,
        parent_id: EntryId,
        header: Header,
        (hash, work): (BlockHash, Work),
        status: BlockStatus,
        invalid: bool,
    ) -> Option<EntryId> {
        let id = EntryId::at(self.entries.len())?;
        let parent = self.get(parent_id);
        let height = parent.height.next();
        let entry = Entry {
            hash,
            height,
            work: parent.work + work,
            status,
            invalid,
            invalid_ancestor: parent.is_invalid(),
            linked: false,
            sequence: u64::MAX,
            anchor_time: parent.anchor_time.or(Some(header.time)),
            parent: Some(parent_id),
            skip: self.ancestor(parent_id, Height::new(skip_height(height.get()))),
            first_child: None,
            next_sibling: parent.first_child,
            header,
        };
        if self.entries.len() == self.entries.capacity() {
            // A list that doubles its room each time would be half empty with a million headers.
            self.entries.reserve_exact((self.entries.len() / 4).max(LEAST_GROWTH));
        }
        self.entries.push(entry);
        self.unlinked += 1;
        self.get_mut(parent_id).first_child = Some(id);
        if let Ok(index) = self.leaves.binary_search(&parent_id) {
            self.leaves.remove(index);
        }
        self.leaves.push(id);
        self.consider_best_header(id);
        Some(id)
    }

    /// Notes that the body is stored. Returns all blocks that can be the tip from now on: this one, and descendants
    /// whose bodies came earlier. Each gets the next sequence number.
    pub fn set_stored(&mut self, id: EntryId, mut next_sequence: impl FnMut() -> u64) -> Vec<EntryId> {
        let entry = self.get_mut(id);
        entry.status = entry.status.max(BlockStatus::Stored);
        let mut linked = Vec::new();
        let mut queue = vec![id];
        while let Some(id) = queue.pop() {
            let parent_linked = self.parent(id).is_none_or(|parent| self.get(parent).linked);
            let entry = self.get_mut(id);
            if parent_linked && !entry.linked && entry.status >= BlockStatus::Stored {
                entry.linked = true;
                entry.sequence = next_sequence();
                self.unlinked -= 1;
                linked.push(id);
                queue.extend(self.children(id));
            }
        }
        linked
    }

    /// Notes that the body is lost: the block and its descendants cannot be the tip until it is there again.
    pub(crate) fn set_body_lost(&mut self, id: EntryId) {
        self.get_mut(id).status = BlockStatus::HeaderOnly;
        self.bodies_lost += 1;
        for id in self.subtree(id) {
            let was_linked = std::mem::replace(&mut self.get_mut(id).linked, false);
            self.unlinked += usize::from(was_linked);
        }
    }

    pub(crate) fn set_connected(&mut self, id: EntryId) {
        self.get_mut(id).status = BlockStatus::Connected;
    }

    /// Puts a block in the order in which blocks became possible tips.
    pub(crate) fn set_sequence(&mut self, id: EntryId, sequence: u64) {
        self.get_mut(id).sequence = sequence;
    }

    pub(crate) fn set_invalid(&mut self, id: EntryId) {
        for descendant in self.subtree(id) {
            self.get_mut(descendant).invalid_ancestor |= descendant != id;
        }
        self.get_mut(id).invalid = true;
        self.choose_best_header();
    }

    /// Removes the mark from a block, its ancestors and descendants. Returns those that were marked themselves.
    pub(crate) fn clear_invalid(&mut self, id: EntryId) -> Vec<EntryId> {
        let mut changed: Vec<EntryId> = self.ancestry(id).filter(|id| self.get(*id).invalid).collect();
        changed.extend(self.subtree(id).into_iter().filter(|other| *other != id && self.get(*other).invalid));
        for id in &changed {
            self.get_mut(*id).invalid = false;
        }
        // Parents come before children, so one pass is enough. Marks on other branches stay.
        for id in self.ids() {
            let by_descent = self.parent(id).is_some_and(|parent| self.get(parent).is_invalid());
            self.get_mut(id).invalid_ancestor = by_descent;
        }
        self.choose_best_header();
        changed
    }

    fn get_mut(&mut self, id: EntryId) -> &mut Entry {
        &mut self.entries[id.position()]
    }

    fn consider_best_header(&mut self, id: EntryId) {
        let entry = self.get(id);
        if !entry.is_invalid() && entry.work > self.get(self.best_header).work {
            self.best_header = id;
        }
    }

    fn choose_best_header(&mut self) {
        // Of equals, the one that was chosen before stays.
        if self.get(self.best_header).is_invalid() {
            self.best_header = self.genesis();
        }
        for id in self.ids() {
            self.consider_best_header(id);
        }
    }

    /// `None` for genesis.
    pub fn parent(&self, id: EntryId) -> Option<EntryId> {
        self.get(id).parent
    }

    /// The children, latest first.
    pub fn children(&self, id: EntryId) -> impl Iterator<Item = EntryId> {
        std::iter::successors(self.get(id).first_child, |child| self.get(*child).next_sibling)
    }

    /// The entry and all ancestors, downwards.
    pub fn ancestry(&self, id: EntryId) -> impl Iterator<Item = EntryId> {
        std::iter::successors(Some(id), |id| self.parent(*id))
    }

    /// The ancestor at `height`, or the entry itself at its own height; `None` above it.
    pub fn ancestor(&self, id: EntryId, height: Height) -> Option<EntryId> {
        let mut walk = id;
        loop {
            let entry = self.get(walk);
            match entry.height.cmp(&height) {
                std::cmp::Ordering::Less => return None,
                std::cmp::Ordering::Equal => return Some(walk),
                std::cmp::Ordering::Greater => {}
            }
            let skip = entry.skip.filter(|skip| self.get(*skip).height >= height);
            walk = skip.or(entry.parent)?;
        }
    }

    /// Whether `block` is `end` or one of its ancestors.
    pub(crate) fn leads_to(&self, block: EntryId, end: EntryId) -> bool {
        self.ancestor(end, self.get(block).height) == Some(block)
    }

    /// Where two branches part: the highest block that both have.
    pub fn fork(&self, a: EntryId, b: EntryId) -> EntryId {
        let common = self.get(a).height.min(self.get(b).height);
        let (Some(mut a), Some(mut b)) = (self.ancestor(a, common), self.ancestor(b, common)) else {
            return self.genesis();
        };
        while a != b {
            // At the same height skip links have the same length. If both lead to one block, that is below the fork.
            match (self.get(a).skip, self.get(b).skip) {
                (Some(skip_a), Some(skip_b)) if skip_a != skip_b => (a, b) = (skip_a, skip_b),
                _ => match (self.parent(a), self.parent(b)) {
                    (Some(parent_a), Some(parent_b)) => (a, b) = (parent_a, parent_b),
                    _ => return self.genesis(),
                },
            }
        }
        a
    }

    pub fn tip(&self, id: EntryId) -> Tip {
        let entry = self.get(id);
        Tip {
            hash: entry.hash,
            height: entry.height,
            work: entry.work,
            time: entry.header.time,
            median_time_past: self.median_time_past(id),
            bits: entry.header.bits,
        }
    }

    /// The median of the times of this header and the ten below it: what a child's time must exceed.
    pub fn median_time_past(&self, id: EntryId) -> u32 {
        let mut times = [0; MEDIAN_TIME_SPAN];
        let mut count = 0;
        for (time, id) in times.iter_mut().zip(self.ancestry(id)) {
            *time = self.get(id).header.time;
            count += 1;
        }
        median_time_past(&times[..count])
    }

    /// The time of block 1 on this branch, from which the difficulty rule reckons; `None` for genesis.
    pub fn anchor_time(&self, id: EntryId) -> Option<u32> {
        self.get(id).anchor_time
    }

    pub fn next_bits(&self, params: &Params, id: EntryId) -> CompactTarget {
        let entry = self.get(id);
        difficulty::next_bits(params, entry.height.next(), entry.header.time, entry.anchor_time)
    }

    /// Hashes from this block down to genesis, in growing steps, by which a peer finds the last block that both have.
    pub fn locator(&self, id: EntryId) -> Vec<BlockHash> {
        let mut locator = Vec::new();
        let mut step = 1;
        let mut walk = id;
        while walk != self.genesis() && locator.len() < MAX_LOCATOR_HASHES - 1 {
            let entry = self.get(walk);
            locator.push(entry.hash);
            if locator.len() >= 10 {
                step *= 2;
            }
            let below = entry.height.checked_sub_blocks(step).unwrap_or(Height::GENESIS);
            walk = self.ancestor(walk, below).unwrap_or(self.genesis());
        }
        locator.push(self.get(self.genesis()).hash);
        locator
    }

    /// The entry and all its descendants, parents before children.
    pub fn subtree(&self, id: EntryId) -> Vec<EntryId> {
        let mut all = vec![id];
        let mut next = 0;
        while let Some(id) = all.get(next).copied() {
            all.extend(self.children(id));
            next += 1;
        }
        all
    }

    /// Adds all records of a store to an index of genesis alone; parents must come before children. A million headers
    /// are hashed on all processors, and found in a sorted list, which becomes a tree at the end.
    ///
    /// # Errors
    /// The hash of a record whose parent does not come before it, whose height is wrong, or that comes twice.
    pub fn load(&mut self, records: &[IndexRecord]) -> Result<(), BlockHash> {
        let facts = |record: &IndexRecord| (record.header.hash(), work_of(record.header.bits));
        let facts: Vec<(BlockHash, Work)> = records.par_iter().map(facts).collect();
        let genesis = self.get(EntryId::GENESIS).hash;
        let all = std::iter::once(&genesis).chain(facts.iter().map(|(hash, _)| hash)).enumerate();
        let mut places: Vec<(u64, EntryId)> =
            all.filter_map(|(place, hash)| Some((beginning(hash), EntryId::at(place)?))).collect();
        places.par_sort_unstable();
        let hash_at = |id: EntryId| id.position().checked_sub(1).map_or(genesis, |place| facts[place].0);
        if let Some(twice) = find_twice(&places, hash_at) {
            return Err(twice);
        }
        let find = |hash: &BlockHash| {
            let beginning = beginning(hash);
            let first = places.partition_point(|(other, _)| *other < beginning);
            let similar = places[first..].iter().take_while(|(other, _)| *other == beginning);
            similar.map(|(_, id)| *id).find(|id| hash_at(*id) == *hash)
        };
        self.entries.reserve_exact(records.len());
        let mut last = EntryId::GENESIS;
        for (record, (hash, work)) in records.iter().zip(&facts) {
            let prev = &record.header.prev_block;
            let parent = if self.get(last).hash == *prev { Some(last) } else { find(prev) };
            // A record that comes later has no entry yet.
            let parent = parent.filter(|id| id.position() < self.entries.len()).ok_or(*hash)?;
            let id = self.push(parent, record.header, (*hash, *work), record.status, record.invalid).ok_or(*hash)?;
            if self.get(id).height != record.height {
                return Err(*hash);
            }
            if record.status >= BlockStatus::Stored && self.get(parent).linked {
                self.unlinked -= 1;
                let entry = self.get_mut(id);
                // Where branches compete, `set_sequence` corrects this.
                (entry.linked, entry.sequence) = (true, 1);
            }
            last = id;
        }
        self.by_hash = places.into_iter().collect();
        Ok(())
    }
}

/// The work that a header adds. Bits that are not a target add none; such a header never passes HDR-02.
pub(crate) fn work_of(bits: CompactTarget) -> Work {
    bits.to_target().map_or(Work::ZERO, |target| target.work())
}

/// The first eight bytes of a hash. Its zeros are at the other end.
fn beginning(hash: &BlockHash) -> u64 {
    first_u64(hash.as_bytes())
}

/// How far down a skip link goes: heights with trailing zeros reach far (after Bitcoin's `GetSkipHeight`).
pub(super) fn skip_height(height: u32) -> u32 {
    let without_lowest_one = |n: u32| n & n.wrapping_sub(1);
    match height {
        0 | 1 => 0,
        odd if odd % 2 == 1 => without_lowest_one(without_lowest_one(odd - 1)) + 1,
        even => without_lowest_one(even),
    }
}

/// A hash that is in the list twice. The list is sorted by the beginnings of hashes.
fn find_twice(places: &[(u64, EntryId)], hash_at: impl Fn(EntryId) -> BlockHash) -> Option<BlockHash> {
    let similar = places.chunk_by(|(a, _), (b, _)| a == b).filter(|similar| similar.len() > 1);
    similar.into_iter().find_map(|similar| {
        let mut seen = BTreeSet::new();
        similar.iter().map(|(_, id)| hash_at(*id)).find(|hash| !seen.insert(*hash))
    })
}

#[cfg(test)]
thread_local! {
    /// How many entries this thread has read. Tests count them to measure work on any machine.
    pub(crate) static READS: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
}

#[cfg(test)]
mod tests;
