//! Sequences of wallet commands against the real node, in one process: what is true for single commands must be true for all of them together.
//!
//! **Forbids** being imported: it is the only crate that may know the inside of both the node and the wallet.
//!
//! Commands that are each correct can still lose money in a sequence, and finding that takes thousands of random
//! sequences. A process for each command and node would be too slow. A mock node would prove little, because the faults
//! depend on the real mempool and real branches. So the daemon runs as a library, and the wallet's commands are called
//! as functions. They still use JSON-RPC over a socket. Only `consent` starts the wallet as a process.
//!
//! A seed reproduces a failure. The test shrinks the sequence by omitting steps, and prints it as a shell script. These
//! trials do not cover signals and terminals.
//!
//! # Map
//!
//! | file | what |
//! |---|---|
//! | [`numbers`] | random numbers that can be repeated |
//! | [`node`] | a node of a new chain |
//! | [`border`] | the way between a wallet and a node, on which connections break |
//! | [`program`] | the program `wallet` within this process |
//! | [`script`] | all commands as a shell script |
//! | [`ledger`] | the coins of the chain, read from its blocks |
//! | [`step`] | the steps of a trial |
//! | [`world`] | a node, people with wallet files, and a record of everything that was printed |
//! | [`view`] | what a wallet shows its owner |
//! | [`advice`] | the owner does what the wallet advises |
//! | [`checkers`] | what must be true at the end |
//! | [`act`] | from a step to command lines |
//! | [`trial`] | a sequence of steps that follows from a seed: run, checked and made shorter |
//! | [`deal`] | a swap or a channel that follows from a seed, with a partner who may stop |
//! | [`consent`] | a black-box trial of the real program: it does only what its owner agreed to |

pub mod act;
pub mod advice;
pub mod border;
pub mod checkers;
pub mod consent;
pub mod deal;
pub mod ledger;
pub mod node;
pub mod numbers;
pub mod program;
pub mod script;
pub mod step;
pub mod trial;
pub mod view;
pub mod world;
