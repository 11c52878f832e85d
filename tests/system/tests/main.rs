//! The system tests: `tests/system/run`, or a part of them, such as `tests/system/run browser::`.

#![allow(clippy::unwrap_used, reason = "helpers of tests stop a test as the tests themselves do")]

mod benches;
mod book;
mod browser;
mod build;
mod daily;
mod directory;
mod edits;
mod examiner;
mod hostile;
mod labs;
mod limits;
mod manual;
mod network;
mod play;
mod proxies;
mod rush_hour;
mod scripts;
mod user;
mod uses;
