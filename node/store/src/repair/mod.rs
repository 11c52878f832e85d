//! Finishes what a kill has interrupted, finds damage, and replaces what is lost.
//!
//! Each kind of damage has its repair: a block is downloaded again, undo data are computed from the blocks, and a
//! damaged index is rebuilt as a whole. The repairs are free functions, so a caller must import them, and the check of
//! layers sees that.
//!
//! | module | what |
//! |---|---|
//! | `check` | reads all of the index or of the flat files |
//! | `lost_records` | the list of blocks and undo data that are damaged |
//! | `undo` | computes lost undo data |
//! | `after_kill` | after a kill, first: enters the blocks that only the files have into the index |
//! | `catch_up` | after a kill, second: connects these blocks |
//! | `validate` | applies all consensus rules to the stored chain again |

mod after_kill;
mod catch_up;
mod check;
mod lost_records;
mod undo;
mod validate;

pub(crate) use self::after_kill::recover;
pub use self::catch_up::{CatchUpError, CaughtUp, catch_up};
pub use self::check::{CheckReport, check_bodies, check_coins, check_index};
pub use self::lost_records::{DroppedRecords, drop_damaged, missing_blocks, report_damaged};
pub(crate) use self::undo::compute_undo;
pub use self::undo::undo_made_again;
pub use self::validate::{ValidationError, validate, validate_up_to};
