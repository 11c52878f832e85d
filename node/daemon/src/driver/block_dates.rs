//! When the blocks of a local testnet arrived. Their headers do not say it, because block time leaves out the network's
//! pauses. Without this record, a payment of this morning would be dated yesterday.
//!
//! A block gets its date when its header arrives, and keeps it through every reorg. The steps of [`Clocks`] date the
//! active chain, and are saved. The dates of the other blocks last until the node stops.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tally_node_core::chain::Chain;
use tally_node_core::chain::index::{BlockIndex, Entry};
use tally_node_store::directory::{BLOCK_DATES_FILE, SECOND_DIRECTORY};
use tally_present::clocks::{BlockTime, Clocks, MachineTime, Step};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_process::files::{self, NewFile, Readers};

use crate::machine::clock;

const MAX_FILE_BYTES: u64 = 64 << 10;

/// Of more blocks that arrive or are dropped at once, only this many get dates of their own.
const MAX_DATED_BLOCKS: usize = 100;

/// Blocks on demand add a hundred steps a second, and the node's thread waits for the file.
const SAVE_PAUSE: Duration = Duration::from_millis(500);

pub(super) struct BlockDates {
    file: PathBuf,
    /// The tip at the last look.
    tip: BlockHash,
    /// The number of headers at the last look.
    headers: usize,
    /// How far the node's date was ahead when the last header arrived.
    ahead_seconds: u32,
    has_unsaved_steps: bool,
    next_save: Instant,
}

impl BlockDates {
    /// `None` on other networks, and for the store that verifies a snapshot.
    pub(super) fn open(directory: &Path, chain: &Chain) -> Option<BlockDates> {
        if !chain.params().is_local_testnet() || directory.ends_with(SECOND_DIRECTORY) {
            return None;
        }

        // If the file is missing or damaged, earlier blocks are dated by their headers.
        let file = directory.join(BLOCK_DATES_FILE);
        let text = files::read_text(&file, MAX_FILE_BYTES).unwrap_or_default();
        let mut clocks = Clocks { steps: serde_json::from_str(&text).unwrap_or_default(), ..clock::clocks() };

        // The genesis block of a seeded network has a fixed time. And a kill may have lost the last steps, so that
        // blocks on demand lie in the future.
        let tip = chain.tip();
        let time = BlockTime(tip.time);
        let is_new =
            chain.params().testnet_seed().is_some() && tip.height == Height::GENESIS && clocks.steps.is_empty();
        let has_unsaved_steps = (is_new || clocks.date_of_block(tip.height, time) > clocks.now)
            && clocks.add_arrival(Step { height: tip.height, time, arrived: clocks.now });

        let ahead_seconds = clocks.ahead_seconds;
        clock::set_block_dates(clocks);

        Some(BlockDates {
            file,
            tip: tip.hash,
            headers: chain.index().len(),
            ahead_seconds,
            has_unsaved_steps,
            next_save: Instant::now(),
        })
    }

    /// Notes the blocks that have arrived since the last call. Call it at least once a second.
    pub(super) fn follow(&mut self, chain: &Chain) {
        let has_changed = chain.tip().hash != self.tip || chain.index().len() != self.headers;

        // In a sync, the newest header is still to come.
        if has_changed && !chain.is_syncing() {
            let mut clocks = clock::clocks();
            self.date_new_headers(chain.index(), &mut clocks);
            self.follow_tip(chain, &mut clocks);
            clock::set_block_dates(clocks);
        }

        if self.has_unsaved_steps && Instant::now() >= self.next_save {
            self.save();
        }
    }

    /// Many headers arrive at once after a split or a restart. The newest counts as mined now, and the others as much
    /// earlier as their times say. But the seconds by which blocks on demand have moved the date never passed.
    fn date_new_headers(&mut self, index: &BlockIndex, clocks: &mut Clocks) {
        let count = index.len().saturating_sub(self.headers);
        self.headers = index.len();

        let mut new = index.ids().rev().take(count);
        let mut dated = Vec::from_iter(new.by_ref().take(MAX_DATED_BLOCKS));
        // The step of the first one covers those that are left out.
        dated.extend(new.last());
        let Some(newest_time) = dated.iter().map(|id| index.get(*id).header.time).max() else { return };

        let skipped_seconds = clocks.ahead_seconds.saturating_sub(self.ahead_seconds);
        self.ahead_seconds = clocks.ahead_seconds;

        for id in dated.into_iter().rev() {
            let block = index.get(id);
            let age = (newest_time - block.header.time).saturating_sub(skipped_seconds);
            let by_header = MachineTime(clocks.now.0.saturating_sub(age));

            // No block is older than its parent. The date of a parent that was left out is not known yet.
            let parent_date = index.parent(id).map(|parent| date_of(index.get(parent), clocks));
            let earliest = parent_date.filter(|date| *date <= clocks.now);
            clocks.add_side_block(block.hash, by_header.max(earliest.unwrap_or(by_header)));
        }
    }

    /// Dropped blocks become side blocks, and connected side blocks become steps.
    fn follow_tip(&mut self, chain: &Chain, clocks: &mut Clocks) {
        let index = chain.index();
        let old_tip = std::mem::replace(&mut self.tip, chain.tip().hash);

        let old_chain = index.find(&old_tip).into_iter().flat_map(|id| index.ancestry(id)).map(|id| index.get(id));
        for dropped in old_chain.take_while(|block| !chain.is_active(&block.hash)).take(MAX_DATED_BLOCKS) {
            clocks.add_side_block(dropped.hash, date_of(dropped, clocks));
        }

        let connected = clocks.side_blocks.extract_if(.., |hash, _| chain.is_active(hash));
        let mut arrivals = Vec::from_iter(connected.filter_map(|(hash, arrived)| {
            let block = index.entry(&hash)?;
            Some(Step { height: block.height, time: BlockTime(block.header.time), arrived })
        }));
        arrivals.sort_by_key(|arrival| arrival.height);
        for arrival in arrivals {
            self.has_unsaved_steps |= clocks.add_arrival(arrival);
        }
    }

    fn save(&mut self) {
        if let Err(error) = self.write(&clock::clocks().steps) {
            tracing::warn!("cannot write {}: {error}", self.file.display());
        }
        self.has_unsaved_steps = false;
        self.next_save = Instant::now() + SAVE_PAUSE;
    }

    /// Without a sync, because the node's thread waits for it.
    fn write(&self, steps: &[Step]) -> io::Result<()> {
        let mut file = NewFile::create(&self.file, Readers::Owner)?;
        file.write_all(&serde_json::to_vec(steps)?)?;
        file.rename()
    }
}

fn date_of(block: &Entry, clocks: &Clocks) -> MachineTime {
    clocks.date_of_any_block(block.height, BlockTime(block.header.time), Some(&block.hash))
}

impl Drop for BlockDates {
    fn drop(&mut self) {
        if self.has_unsaved_steps {
            self.save();
        }
    }
}
