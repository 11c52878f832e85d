//! The node as a program: its interfaces, and the inputs of the fuzzer.

#![allow(clippy::unwrap_used, reason = "helpers of tests stop a test as the tests themselves do")]

mod corpus;
mod daemon;
