//! Whether the block files have everything that a new index needs. This only reads.

use std::collections::HashMap;
use std::ops::ControlFlow;

use tally_primitives::block::Header;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;

use super::closed_store::{flat_files, has_blocks, has_run, is_pruned};
use super::config::StoreConfig;
use super::problem::{Gap, Problem};
use crate::Store;
use crate::damage::{Result, damaged};
use crate::directory::{BLOCKS_DIRECTORY, FILTERS_DIRECTORY, SECOND_DIRECTORY};
use crate::flat::{FlatError, FlatFiles, Found, Kind, RecordId};

/// A quick test that is false for pruned stores, and for those that began with a snapshot.
pub fn has_first_block(config: &StoreConfig) -> Result<bool, FlatError> {
    let search = flat_files(config, Kind::Block).walk(0, |found| match header_of(&found) {
        Some(header) if header.prev_block == config.genesis => ControlFlow::Break(()),
        _ => ControlFlow::Continue(()),
    });
    Ok(search?.is_break())
}

/// What a new index would lack. `old` is the store with the old index, if that opens. This may read all blocks.
pub fn find_gap(config: &StoreConfig, old: Option<&Store>, problem: &Problem) -> Result<Option<Gap>> {
    if !has_blocks(config)? {
        return Ok(Some(Gap::NoBlocks(config.directory.join(BLOCKS_DIRECTORY))));
    }
    if let Some(base) = old.and_then(|old| old.meta().snapshot) {
        return Ok(Some(Gap::Snapshot(base.height)));
    }
    if is_pruned(config)? || old.is_some_and(|old| old.blocks_from() > Height::GENESIS) {
        return Ok(Some(Gap::Pruned));
    }

    let stored = StoredBlocks::read(config, &[])?;
    match stored.ask_index(old) {
        IndexAnswer::Known(gap) => Ok(gap),
        IndexAnswer::Unknown if stored.may_be_from_snapshot(config, problem) => Ok(Some(Gap::NoFirstBlock)),
        IndexAnswer::Unknown => stored.gap_below_last_connected(config),
    }
}

/// As [`find_gap`], for an index that continues the chain of the `second` store.
pub fn find_gap_after_takeover(config: &StoreConfig, old: Option<&Store>, second: &Store) -> Result<Option<Gap>> {
    let stored = StoredBlocks::read(config, &active_chain(second)?)?;
    match stored.ask_index(old) {
        IndexAnswer::Known(gap) => Ok(gap),
        IndexAnswer::Unknown => stored.gap_below_last_connected(config),
    }
}

/// What the old index says about the blocks that a new one needs.
enum IndexAnswer {
    Known(Option<Gap>),
    /// It does not open, has no chain, or is damaged.
    Unknown,
}

fn header_of(found: &Found) -> Option<Header> {
    found.payload.first_chunk().map(Header::from_bytes)
}

/// A block, and the work that it adds to its chain.
#[derive(Clone, Copy)]
struct Link {
    hash: BlockHash,
    work: Work,
}

impl Link {
    fn of(hash: BlockHash, header: &Header) -> Self {
        Self { hash, work: header.bits.to_target().map_or(Work::ZERO, |target| target.work()) }
    }
}

/// The end of a chain. The greater one has more work.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ChainEnd {
    /// Without that of genesis.
    work: Work,
    height: Height,
}

impl ChainEnd {
    const GENESIS: Self = Self { work: Work::ZERO, height: Height::GENESIS };

    fn with(self, link: &Link) -> Self {
        Self { work: self.work + link.work, height: self.height.next() }
    }
}

/// The chain of an index, from block 1 on.
fn active_chain(store: &Store) -> Result<Vec<Link>> {
    let mut chain = Vec::new();
    let tip = store.view().height()?;
    for height in (1..=tip.get()).map(Height::new) {
        let missing = || damaged(&format!("the active chain has no block {height}"));
        let hash = store.parts.index.active(height)?.ok_or_else(missing)?;
        chain.push(Link::of(hash, &store.parts.index.header(&hash)?.ok_or_else(missing)?.header));
    }
    Ok(chain)
}

/// The sound blocks of the files.
struct StoredBlocks {
    files: FlatFiles,
    /// Those whose ancestors are all there.
    linked: HashMap<BlockHash, ChainEnd>,
    /// The others, by their parent.
    orphans: HashMap<BlockHash, Vec<Link>>,
    /// The chain with the most work in `linked`, and the file that completed it.
    best: ChainEnd,
    last_file: u32,
}

impl StoredBlocks {
    /// `connected` is a chain from block 1 on, which the files need not have.
    fn read(config: &StoreConfig, connected: &[Link]) -> Result<Self, FlatError> {
        let mut stored = Self {
            files: flat_files(config, Kind::Block),
            linked: HashMap::from([(config.genesis, ChainEnd::GENESIS)]),
            orphans: HashMap::new(),
            best: ChainEnd::GENESIS,
            last_file: 0,
        };
        for link in connected {
            stored.best = stored.best.with(link);
            stored.linked.insert(link.hash, stored.best);
        }

        let files = flat_files(config, Kind::Block);
        for number in files.numbers()? {
            let _ = files.walk(number, |found| {
                stored.add(&found);
                ControlFlow::Continue(())
            })?;
        }
        Ok(stored)
    }

    fn add(&mut self, found: &Found) {
        let Some(header) = header_of(found).filter(|_| !self.linked.contains_key(&found.hash)) else { return };
        self.orphans.entry(header.prev_block).or_default().push(Link::of(found.hash, &header));

        let mut parents = vec![header.prev_block];
        while let Some(parent) = parents.pop()
            && let Some(&below) = self.linked.get(&parent)
        {
            for child in self.orphans.remove(&parent).into_iter().flatten() {
                let end = below.with(&child);
                self.linked.insert(child.hash, end);
                parents.push(child.hash);
                if end > self.best {
                    self.best = end;
                    self.last_file = found.place.file;
                }
            }
        }
    }

    fn ask_index(&self, old: Option<&Store>) -> IndexAnswer {
        // A damaged index may fail at any read.
        match old.filter(|old| old.meta().tip.is_some()).map(|old| self.gap_below_tip(old)) {
            Some(Ok(gap)) => IndexAnswer::Known(gap),
            Some(Err(_)) | None => IndexAnswer::Unknown,
        }
    }

    /// The first block of the old index's chain that the files lack. It is not needed if they have a chain with more work.
    fn gap_below_tip(&self, old: &Store) -> Result<Option<Gap>> {
        let chain = active_chain(old)?;
        if self.best.work > chain.iter().fold(ChainEnd::GENESIS, ChainEnd::with).work {
            return Ok(None);
        }

        for (Link { hash, .. }, height) in chain.into_iter().zip((1..).map(Height::new)) {
            if !self.linked.contains_key(&hash) {
                if height < old.blocks_from() {
                    return Ok(Some(Gap::Pruned));
                }
                let file = old.place(RecordId::block(&hash))?.map_or(self.last_file, |place| place.file);
                return Ok(Some(Gap::DamagedBlock { height, hash, path: self.files.path(file) }));
            }
        }
        Ok(None)
    }

    fn gap_below_last_connected(&self, config: &StoreConfig) -> Result<Option<Gap>> {
        if last_connected(config)?.is_none_or(|hash| self.linked.contains_key(&hash)) {
            return Ok(None);
        }

        let missing = (0..).zip(self.files.numbers()?).find(|(expected, found)| expected != found);
        Ok(Some(match missing {
            Some((number, _)) => Gap::MissingFile(self.files.path(number)),
            None => Gap::EndsEarly { height: self.best.height, path: self.files.path(self.last_file) },
        }))
    }

    /// The block files of a snapshot without later blocks are those of a node at height 0. But only a node that has run
    /// with all blocks has filters, and only a snapshot has a second store.
    fn may_be_from_snapshot(&self, config: &StoreConfig, problem: &Problem) -> bool {
        if self.best.height > Height::GENESIS {
            return false;
        }

        let was_full_node = has_run(config) && config.directory.join(FILTERS_DIRECTORY).exists();
        let has_no_other_coins = was_full_node || matches!(problem, Problem::Unfinished(_));
        let has_second_store = config.directory.join(SECOND_DIRECTORY).exists();
        !config.is_second && (!has_no_other_coins || has_second_store || !self.orphans.is_empty())
    }
}

/// Undo data are written when a block is connected, so the last ones show how far the chain had come.
fn last_connected(config: &StoreConfig) -> Result<Option<BlockHash>, FlatError> {
    let undo = flat_files(config, Kind::Undo);
    for number in undo.numbers()?.into_iter().rev() {
        if let Some(hash) = undo.hashes(number)?.pop() {
            return Ok(Some(hash));
        }
    }
    Ok(None)
}
