//! What a network of real processes and a simulated one share: its shape, its controls, the decisions of the 51 %
//! attack, and the sentences about them. The translations are here because refusals and the attack's story are
//! sentences too.
//!
//! **Forbids** to know where the network is, or who shows it: sockets, processes, files, clocks and pages.
//!
//! A module imports only from those above it in this table:
//!
//! | module | content |
//! |---|---|
//! | [`topology`] | which nodes are linked |
//! | [`words`] | counts for people |
//! | [`coins`] | a person's coins, as real and simulated wallets report them |
//! | [`crowd`] | the payments of a rush hour |
//! | [`languages`] | all sentences, in each language |
//! | [`state`] | whether the nodes agree, and whether blocks come |
//! | [`refusal`] | why a request is refused |
//! | [`answer`] | what a network answers to a control |
//! | [`controls`] | what somebody can do to a network, and how to add to that |
//! | [`attack`] | when the attacker pays, publishes and gives up, how often she wins, and what it costs |

#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod answer;
pub mod attack;
pub mod coins;
pub mod controls;
pub mod crowd;
pub mod languages;
pub mod refusal;
pub mod state;
pub mod topology;
pub mod words;
