//! The 51 % attack, phase by phase: Alice pays Bob, and mines in private a chain in which the same coin goes back to
//! herself. When Bob has shipped the goods and her chain is ahead, she publishes it. And the states of all attacks as
//! JSON, also of those that only a simulated network has.
//!
//! This module only decides and reports. `testnet attack` carries the attack out with real nodes, and the playground
//! with simulated ones. Both pass the chains to [`RaceState::see`], and ask [`RaceState::due`] for the next [`Step`].
//!
//! A module imports only from those above it in this table:
//!
//! | module | content |
//! |---|---|
//! | [`formula`] | the terms of an attack, and how often it succeeds |
//! | [`lessons`] | how rare a result is, and how long Bob should wait |
//! | [`bill`] | what each side gained or lost |
//! | [`race`] | what has happened, and which step is due |
//! | [`narration`] | the sentences about the race |
//! | [`pacing`] | which phase the lecturer has allowed, and whether the miners pause |

pub mod bill;
pub mod formula;
mod lessons;
mod narration;
mod pacing;
mod race;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::transaction::Transaction;

pub use formula::Terms;
pub use narration::{Narration, PaymentStatus};
pub use pacing::{PUBLISHING_PAUSE_SECONDS, Pacing};
pub use race::{Chains, Coins, PRICE_TALLY, PRICE_WITH_CHANGE_TALLY, Phase, PrivateBlock, RaceState, Step, Verdict};

/// Joins the parts of an attack to one flat JSON object, for `attack.json`, `/api/attack` and the page. Its methods
/// pass an event to each part that it concerns.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AttackState {
    #[serde(flatten)]
    pub race: RaceState,
    #[serde(flatten)]
    pub narration: Narration,
    #[serde(flatten)]
    pub pacing: Pacing,
    /// In milliseconds since the Unix epoch.
    pub started_ms: u64,
    pub node: Option<AttackersNode>,
}

impl AttackState {
    pub fn new(terms: Terms, probability_by_theory: f64, started_ms: u64) -> AttackState {
        AttackState { race: RaceState::new(terms, probability_by_theory), started_ms, ..AttackState::default() }
    }

    /// Whether the attack waits until somebody lets it continue. All miners pause in the meantime.
    pub fn is_waiting(&self) -> bool {
        !self.race.is_finished() && self.pacing.waits_for_lecturer()
    }

    pub fn holds_miners(&self) -> bool {
        self.pacing.is_paused || self.is_waiting()
    }

    /// The honest nodes have the payment, and the attacker mines.
    pub fn paid(&mut self, payment: &Transaction, conflict: &Transaction) {
        self.race.paid(payment, conflict);
        self.narration.tell_paid(&self.race, payment, conflict);
    }

    /// The merchant ships the goods.
    pub fn ship(&mut self) {
        self.race.ship();
        self.narration.tell_shipped(&self.race);
    }

    /// The attacker publishes her branch.
    pub fn publish(&mut self) {
        self.race.publish();
        self.narration.tell_published(&self.race);
    }

    /// The end, as the merchant's node `asked` says. `replaced` is the number of blocks that it disconnected for the
    /// attacker's chain, or `None` if its chain does not have her payment. `seconds` have passed since the payment.
    pub fn conclude(&mut self, asked: &str, replaced: Option<u32>, seconds: f64, params: &Params) -> Verdict {
        let verdict = self.race.judge(replaced, seconds, params);
        self.narration.tell_verdict(&self.race, &verdict, asked);
        self.race.end();
        self.pacing.end();
        verdict
    }

    /// The attack ends without a result. `why` is a sentence or a string.
    pub fn end_early(&mut self, why: Value) {
        self.narration.tell_early_end(why);
        self.race.end();
        self.pacing.end();
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttackersNode {
    pub name: String,
    /// Empty for a simulated node.
    pub rpc: String,
}

/// The state of a selfish pool: a miner that publishes a block only when others have found one of the same height.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SelfishPool {
    /// The name of its miner.
    pub miner: String,
    /// Its share of the hash rate, between 0 and 1.
    pub share: f64,
    /// In milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// The blocks that only the pool has, the lowest first.
    pub blocks: Vec<PrivateBlock>,
    /// The pool's blocks in the common chain since the start.
    pub own_blocks: u32,
    /// All other blocks in the common chain since the start.
    pub others_blocks: u32,
    /// The pool's share of the blocks in the long run.
    pub share_by_theory: f64,
}

/// The state of an eclipse: all peers of a node belong to an attacker, who shows it another chain. Blocks are counted
/// from the start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Eclipse {
    pub victim: usize,
    /// In milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// The payment to the person at the victim, which no other node knows.
    pub payment: Option<Txid>,
    /// The payment of the same coin to the attacker, which all others know.
    pub conflict: Option<Txid>,
    /// The confirmations of the payment that the victim sees.
    pub confirmations: u32,
    /// Blocks of the chain that the victim sees.
    pub victim_blocks: u32,
    /// Blocks of the honest chain.
    pub honest_blocks: u32,
}

#[cfg(test)]
mod tests;
