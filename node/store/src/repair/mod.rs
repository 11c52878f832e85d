//! Finishes what a kill has interrupted, finds damage, and replaces what is lost.
//!
//! Each kind of damage has its repair: a block is downloaded again, undo data are computed from the blocks, and a
//! damaged index is rebuilt as a whole. Each function gets only the parts of the store that it reads or changes.
//!
//! | module | what |
//! |---|---|
//! | `check` | reads all of the index or of the flat files |
//! | `lost_records` | the list of blocks and undo data that are damaged |
//! | `undo` | computes lost undo data |
//! | `after_kill` | after a kill, enters the blocks that only the files have into the index |
//! | `validate` | applies all consensus rules to the stored chain again |

mod after_kill;
mod check;
mod lost_records;
mod undo;
mod validate;

use std::sync::Arc;

use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;

use crate::damage::Result;

pub(crate) use self::after_kill::recover;
pub use self::check::CheckReport;
pub(crate) use self::check::{check_bodies, check_coins, check_index};
pub use self::lost_records::DroppedRecords;
pub(crate) use self::lost_records::{drop_damaged, missing_blocks, report_damaged};
pub(crate) use self::undo::compute_undo;
pub use self::validate::ValidationError;
pub(crate) use self::validate::validate;

/// Reads a block from wherever the store has it. Returns `None` if it is missing or damaged.
type ReadBlock<'a> = &'a dyn Fn(&BlockHash) -> Result<Option<Arc<Block>>>;
