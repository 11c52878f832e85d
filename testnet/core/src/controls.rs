//! What somebody can do to a network, and the sentence that says what was done. The page, the playground, the
//! subcommands and Python all send these controls, as the JSON of `POST /api/control`.
//!
//! # To add a control
//!
//! 1. Here: add a variant to [`Action`], and its sentence to [`Action::said`]. If it returns new fields, add an
//!    [`Answer`].
//! 2. `languages/en.js`: add the sentence's text, and one for each new [`Refusal`].
//! 3. `languages/de.js`: translate them.
//! 4. `testnet/control-room/src/controls.rs`: carry it out on the `Testnet`. The compiler shows the place.
//! 5. `testnet/sim/src/play/actions.rs`: add a row at the end of `FORMS`. Links can contain it then. Without a row,
//!    the playground refuses it. `testnet/sim/src/play/controls.rs` carries it out on simulated nodes.
//! 6. Give people a way to it: a button, as for each node in `testnet/ui/src/page/details/nodes.js`, or a subcommand in
//!    `testnet/cli/src/commands/mod.rs`. Python has it already, as `net.control(…)`.
//!
//! Names and fields are promises. `testnet/course/playground/tests/released.rs` has those of released versions, and
//! `docs/src/control-api.md` lists them for users.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tally_present::human::ShortId;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::Amount;

use crate::answer::{Answer, Obstacles};
use crate::languages::{LocalizedMessage, decimal};
use crate::refusal::Refusal;

/// A control. `Who` stands for a node, a phone or a person: a name such as `node-1` or `alice`, or in a simulated
/// network a number, counted from 0.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
pub enum Action<Who = String> {
    /// Has a node mine blocks now, with real proof of work.
    Mine {
        node: Who,
        /// One by default. If they take long, the node makes fewer, and the answer says how many.
        #[serde(skip_serializing_if = "Option::is_none")]
        blocks: Option<u32>,
    },
    /// Pays from a wallet.
    Pay {
        from: Who,
        /// The owner of a wallet, or an address.
        to: Who,
        /// In TALLY.
        amount: String,
        /// The node that gets the payment first. By default the payer's own.
        #[serde(skip_serializing_if = "Option::is_none")]
        node: Option<Who>,
        /// In notches a byte.
        #[serde(skip_serializing_if = "Option::is_none")]
        fee_rate: Option<String>,
        /// In blocks, in place of a rate. Then the wallet also pays what unconfirmed parents lack.
        #[serde(skip_serializing_if = "Option::is_none")]
        confirm_within: Option<u32>,
    },
    /// Has the payer's wallet replace an unconfirmed transaction by one with a higher fee (RBF).
    Bump { from: Who, txid: Txid },
    /// Sets the hash rate of a node's miner.
    Limit {
        node: Who,
        /// In hashes a second. 0 pauses the miner.
        rate: f64,
    },
    /// Cuts a link until it is healed.
    Cut { a: Who, b: Who },
    /// Makes messages between two nodes take longer until the link is healed.
    Slow {
        a: Who,
        b: Who,
        /// How long each message takes; 0 makes the link quick again.
        seconds: f64,
    },
    /// Heals a link that is cut or slow, or all links if none is named.
    Heal {
        #[serde(skip_serializing_if = "Option::is_none")]
        a: Option<Who>,
        #[serde(skip_serializing_if = "Option::is_none")]
        b: Option<Who>,
    },
    /// Cuts all links between these nodes and the others.
    Partition { side: Vec<Who> },
    /// Kills a node with SIGKILL. It stays down.
    Kill { node: Who },
    /// Starts a node that is down.
    Start { node: Who },
    /// Stops a node and starts it again.
    Restart { node: Who },
    /// Replaces a node that lacks the newest rules by one that has them. It keeps its chain.
    Upgrade { node: Who },
    /// Has a node without the newest rules mine a block that breaks them.
    MineWrong { node: Who },
    /// Starts a 51 % attack, with which a payment is spent twice.
    Attack {
        /// The attacker's share of the whole hash rate, between 0 and 1.
        share: f64,
        /// Confirmations that the merchant waits for.
        confirmations: u32,
        /// Whether all miners pause before each phase until [`Action::GoOn`].
        #[serde(default)]
        steps: bool,
    },
    /// Lets the attack continue with its next phase.
    GoOn {},
    /// Stops the attack that runs.
    StopAttack {},
    /// Slows or pauses all miners, or lets them work at their full hash rates again.
    Speed {
        /// The share of their hash rates, from 0 to 1.
        factor: f64,
    },
    /// Begins or ends a rush hour: a crowd keeps paying, and miners build small blocks.
    Crowd { on: bool },
    /// Submits a changed block to all nodes, to show their answers.
    Offer {
        /// The original block.
        block: BlockHash,
        /// The changed header: 80 bytes, in hex.
        header: String,
        /// The changed first transaction, in hex.
        coinbase: String,
        /// Other changed transactions in hex, with their positions in the block.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        payments: Vec<(usize, String)>,
    },
    /// Has a wallet sign a payment. It is not sent.
    Sign {
        from: Who,
        /// The owner of a wallet.
        to: Who,
        /// In TALLY.
        amount: String,
        /// Whose wallet is to sign. By default the payer's, which alone has the key.
        #[serde(skip_serializing_if = "Option::is_none")]
        by: Option<Who>,
    },
    /// Asks the phones of the class a question, in place of the last one. Without answers, it closes the last one.
    Ask {
        #[serde(default)]
        question: String,
        answers: Vec<String>,
        /// What people must know before they can answer.
        #[serde(skip_serializing_if = "Option::is_none")]
        story: Option<String>,
    },
    /// Shows the phones the votes, and which answer was right, counted from 0; none if the result is another one.
    Answer {
        #[serde(skip_serializing_if = "Option::is_none")]
        right: Option<usize>,
        /// Why that is so.
        #[serde(skip_serializing_if = "Option::is_none")]
        reason: Option<String>,
    },
    /// Pays everybody in the class from Alice's wallet.
    Coins {
        /// For each, in TALLY.
        amount: String,
    },
    /// Hides what the phones of the class show, while somebody explains something, or shows it again.
    Lock { locked: bool },
    /// Lets the phones of the class find blocks only by tapping, or by themselves again.
    Tap { taps: bool },
    /// Lets these phones make four times as many hashes as the others; none ends this.
    Arm { side: Vec<Who> },
    /// Replaces the nickname of a phone by a number.
    Mute { name: Who },
    /// Lets the class find a fraud: Alice pays two people with the same coin.
    Cheat {
        /// Instead, a stranger offers a payment whose signature is wrong.
        #[serde(default)]
        forged: bool,
    },
    /// Asks a node whether it would accept a signed payment after somebody has changed it. It is not sent.
    Check {
        /// The signed transaction, in hex.
        transaction: String,
        /// Which of its outputs is the payment.
        output: usize,
        /// The new receiver: the owner of a wallet.
        to: Who,
        /// The new amount, in TALLY.
        amount: String,
    },
    /// Lets people solve these missions again. What has happened so far counts for no mission any more.
    Reopen { missions: Vec<String> },
    /// Sets the hash rate of a simulated node, as a number without a unit. 100 is usual.
    Share { node: Who, share: u32 },
    /// Starts a simulated pool that withholds blocks, with this share of the whole hash rate, between 0 and 1.
    Selfish { share: f64 },
    /// Ends the selfish pool.
    StopSelfish {},
    /// Surrounds a simulated node with peers of an attacker.
    Eclipse { node: Who },
    /// Lets the surrounded node find honest peers again.
    EndEclipse {},
}

/// A sentence names this many nodes. It counts more.
const NODES_NAMED: usize = 8;

impl Action {
    /// Whether a repetition would spend money again.
    pub fn pays(&self) -> bool {
        matches!(self, Action::Pay { .. } | Action::Bump { .. })
    }

    /// The JSON of an answer, with the sentence as `text` and `text_said`.
    pub fn reply(&self, answer: &Answer) -> Value {
        let (mut reply, said) = (json!(answer), self.said(answer));
        (reply["ok"], reply["text"], reply["text_said"]) = (json!(true), json!(said.to_string()), json!(said));
        reply
    }

    /// What was done. The network's `answer` makes it more exact.
    pub fn said(&self, answer: &Answer) -> LocalizedMessage {
        let is_in_doubt = matches!(answer, Answer::Paid(payment) if payment.may_be_sent());

        let (key, values) = match self {
            Action::Mine { node, .. } => ("done.mine", json!({ "node": node, "blocks": mined(answer) })),
            Action::MineWrong { node } => ("done.mine-wrong", json!({ "node": node, "blocks": mined(answer) })),
            Action::Pay { .. } | Action::Bump { .. } if is_in_doubt => ("done.unknown", Value::Null),
            Action::Pay { from, to, amount, .. } => {
                ("done.pay", json!({ "from": from, "to": ShortId::ADDRESS.of(to.trim()), "amount": in_tally(amount) }))
            }
            Action::Bump { from, .. } => ("done.bump", json!({ "from": from })),
            Action::Limit { node, rate } if *rate > 0.0 => {
                ("done.limit", json!({ "node": node, "rate": figure(*rate) }))
            }
            Action::Limit { node, .. } | Action::Share { node, share: 0 } => {
                ("done.miner-paused", json!({ "node": node }))
            }
            Action::Share { node, share } => ("done.share", json!({ "node": node, "share": share })),
            Action::Speed { factor } => return speed(*factor, answer),
            Action::Crowd { .. } => return crowd(answer),
            Action::Cut { a, b } => ("done.cut", json!({ "a": a, "b": b })),
            Action::Slow { a, b, seconds } if *seconds <= 0.0 => ("done.quick", json!({ "a": a, "b": b })),
            Action::Slow { a, b, seconds } => ("done.slow", json!({ "a": a, "b": b, "seconds": figure(*seconds) })),
            Action::Heal { a: Some(a), b: Some(b) } => ("done.heal", json!({ "a": a, "b": b })),
            Action::Heal { .. } => ("done.heal-all", Value::Null),
            Action::Partition { side } if side.len() > NODES_NAMED => {
                ("done.partition-many", json!({ "n": side.len() }))
            }
            Action::Partition { side } => ("done.partition", json!({ "nodes": side.join(", "), "n": side.len() })),
            Action::Kill { node } => ("done.kill", json!({ "node": node })),
            Action::Start { node } => ("done.start", json!({ "node": node })),
            Action::Restart { node } => ("done.restart", json!({ "node": node })),
            Action::Upgrade { node } => ("done.upgrade", json!({ "node": node })),
            Action::Attack { share, confirmations, .. } => {
                ("done.attack", json!({ "percent": figure(100.0 * share), "confirmations": confirmations }))
            }
            Action::GoOn {} => ("done.go-on", Value::Null),
            Action::StopAttack {} => ("done.stop-attack", Value::Null),
            Action::Selfish { share } => ("done.selfish", json!({ "percent": figure(100.0 * share) })),
            Action::StopSelfish {} => ("done.stop-selfish", Value::Null),
            Action::Eclipse { node } => ("done.eclipse", json!({ "node": node })),
            Action::EndEclipse {} => ("done.end-eclipse", Value::Null),
            Action::Coins { amount } => {
                let people = if let Answer::Paid(payment) = answer { payment.people } else { None };
                ("done.coins", json!({ "n": people, "amount": in_tally(amount) }))
            }
            Action::Cheat { forged } => (if *forged { "done.forge" } else { "done.cheat" }, Value::Null),
            _ => ("done.other", Value::Null),
        };
        LocalizedMessage::new(key, values)
    }
}

fn mined(answer: &Answer) -> LocalizedMessage {
    match answer {
        Answer::Mined { height, blocks: 1, .. } => LocalizedMessage::new("done.block", json!({ "height": height })),
        Answer::Mined { height, blocks, .. } => {
            LocalizedMessage::new("done.blocks", json!({ "n": blocks, "height": height }))
        }
        _ => LocalizedMessage::plain("done.a-block"),
    }
}

fn crowd(answer: &Answer) -> LocalizedMessage {
    match answer {
        Answer::Crowd { block_cap, last_height, .. } => {
            LocalizedMessage::new("done.crowd", json!({ "bytes": block_cap, "height": last_height }))
        }
        _ => LocalizedMessage::plain("done.no-crowd"),
    }
}

fn speed(factor: f64, answer: &Answer) -> LocalizedMessage {
    let work = LocalizedMessage::new("done.speed", json!({ "percent": figure(100.0 * factor) }));
    match answer {
        _ if factor <= 0.0 => LocalizedMessage::plain("done.pause"),
        Answer::Speed { obstacles: Obstacles { attack_waits: true, .. }, .. } => {
            LocalizedMessage::new("done.after-attack", json!({ "what": work }))
        }
        Answer::Speed { obstacles, .. } if obstacles.nobody_mines => LocalizedMessage::plain("done.nobody-mines"),
        _ => work,
    }
}

/// A number with at most three digits after the point. JSON would write a whole one as `5.0`.
fn figure(number: f64) -> Value {
    let rounded = (number * 1e3).round() / 1e3;
    if rounded.fract() == 0.0 { json!(rounded.to_string()) } else { json!(rounded) }
}

/// The amount as the user typed it, but shorter and with its unit. `max` stays.
fn in_tally(typed: &str) -> Value {
    match read_amount(typed) {
        Ok(amount) => json!(LocalizedMessage::new("number.tally", json!({ "n": decimal(&amount.short()) }))),
        Err(_) => json!(typed.trim()),
    }
}

/// Reads the `amount` of a control.
pub fn read_amount(typed: &str) -> Result<Amount, Refusal> {
    typed.parse().map_err(|_| Refusal::new("refusal.amount", json!({ "text": format!("{typed:?}") })))
}

#[cfg(test)]
mod tests;
