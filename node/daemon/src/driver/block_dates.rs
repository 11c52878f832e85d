//! When the blocks of a local testnet arrived. Their headers do not say it, because block time leaves out the network's
//! pauses. Without this record, a payment of this morning would be dated yesterday.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tally_node_core::chain::Chain;
use tally_node_store::directory::SECOND_DIRECTORY;
use tally_present::clocks::{BlockTime, Step};
use tally_primitives::units::Height;
use tally_process::files::{self, NewFile, Readers};

use crate::machine::clock;

const FILE: &str = "block-dates.json";
const MAX_FILE_BYTES: u64 = 64 << 10;

/// A node that gets more blocks at once is fetching old ones.
const MAX_NEW_BLOCKS: u32 = 100;

/// Blocks on demand add a hundred steps a second, and the node's thread waits for the file.
const SAVE_PAUSE: Duration = Duration::from_millis(500);

pub(super) struct BlockDates {
    file: PathBuf,
    /// Of the tip at the last look.
    height: Height,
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
        let file = directory.join(FILE);
        let text = files::read_text(&file, MAX_FILE_BYTES).unwrap_or_default();
        clock::set_steps(serde_json::from_str(&text).unwrap_or_default());

        Some(BlockDates { file, height: chain.tip().height, has_unsaved_steps: false, next_save: Instant::now() })
    }

    /// Notes the blocks that have arrived since the last call. Call it at least once a second.
    pub(super) fn follow(&mut self, chain: &Chain) {
        self.note_arrivals(chain);
        if self.has_unsaved_steps && Instant::now() >= self.next_save {
            self.save();
        }
    }

    fn note_arrivals(&mut self, chain: &Chain) {
        if chain.is_syncing() {
            return;
        }
        let tip = chain.tip();
        let before = std::mem::replace(&mut self.height, tip.height);
        if tip.height <= before || tip.height > before.saturating_add(MAX_NEW_BLOCKS) {
            return;
        }

        let mut clocks = clock::clocks();
        if clocks.add_arrival(Step { height: before.next(), time: BlockTime(tip.time), arrived: clocks.now }) {
            clock::set_steps(clocks.steps);
            self.has_unsaved_steps = true;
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

impl Drop for BlockDates {
    fn drop(&mut self) {
        if self.has_unsaved_steps {
            self.save();
        }
    }
}
