//! The wallet: known answers, coin selection, light mode, and the program against imitated and real nodes.

#![allow(clippy::unwrap_used, reason = "helpers of tests stop a test as the tests themselves do")]

mod cli;
mod contracts;
mod known_answers;
mod light;
mod selection;
mod vectors;
