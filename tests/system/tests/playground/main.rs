//! The packed page in a real browser: opened from disk, without a network. `.ci/run playground` builds the page and runs these tests. `TALLY_PLAYGROUND`
//! names the file.

mod book;
mod engines;
mod lecture;
mod memory;
mod page;
mod scenes;
mod worlds;
