//! The controls as subcommands: each does what the page of the control room can do. It sends a request to the running `up`, and prints its answer.

use serde_json::Value;
use tally_primitives::units::Amount;
use tally_process::lines::say;
use tally_stage::model::Action;
use tally_stage::refusal::BAD_REQUEST;
use tally_stage::words::short_amount;

use super::CommonArgs;
use crate::control::access;
use crate::files::{Error, Layout};
use crate::network::wallets::may_be_sent;
use crate::network::{Programs, State, Wallet};
use crate::terminal::{self, print_done};

/// Why a network stands still that somebody left in the middle of a lesson.
pub const ATTACK_WAITS: &str =
    "note: an attack in the control room waits to go on, and all miners are paused; `testnet stop-attack` ends it";

/// The exit code of `wallet send` for a payment without an answer.
const NO_ANSWER: u8 = 5;

pub fn run(action: &Action, common: &CommonArgs) -> Result<(), Error> {
    let layout = common.dir.open()?;
    let answer = access::ask(&layout, action);
    if let Action::Pay { from, .. } = action
        && answer.as_ref().map_or_else(Error::exit_code, |_| 0) != BAD_REQUEST
    {
        // The control room pays in the background, and leaves them to a person.
        notices_for(&layout, from).iter().for_each(|notice| say(notice));
    }
    let answer = answer?;
    if !may_be_sent(&answer) {
        return print_done(common.json, &answer, || in_words(action, &answer));
    }
    if common.json {
        print_done(true, &answer, String::new)?;
    }
    Err(Error::Refused {
        message: format!("no node has answered: the payment {} may have been sent", text(&answer, "txid")),
        hint: Some("do not pay again: the wallet sends it again by itself until a node answers".to_owned()),
        code: NO_ANSWER,
    })
}

/// What the wallet of somebody who paid has to say.
fn notices_for(layout: &Layout, payer: &str) -> Vec<String> {
    let nodes = State::load(layout).ok().flatten().unwrap_or_default().nodes;
    Programs::find()
        .map(|found| Wallet::of(&found.wallet, layout, payer).by_way_of(&nodes, 0).notices())
        .unwrap_or_default()
}

fn in_words(action: &Action, answer: &Value) -> String {
    let is_held = answer["attack_waits"] == true;
    let is_idle = !is_held && answer["nobody_mines"] == true;
    if is_held {
        say(ATTACK_WAITS);
    }
    let then = if is_held { "after the attack, " } else { "" };
    match action {
        Action::Pay { from, to, amount, .. } => {
            if is_idle {
                say("note: no miner works, so the payment waits; `testnet mine node-1` makes a block");
            }
            let fee: Amount = serde_json::from_value(answer["fee"].clone()).unwrap_or_default();
            format!("{from} paid {} to {} (fee {fee}): {}", in_tally(amount), to.trim(), text(answer, "txid"))
        }
        Action::Kill { node } => format!("{node} is killed and stays down"),
        Action::Start { node } => format!("{node} runs (pid {})", text(answer, "pid")),
        Action::Restart { node } => format!("{node} runs again (pid {})", text(answer, "pid")),
        Action::Upgrade { node } => format!("{node} has the newest rules (pid {})", text(answer, "pid")),
        Action::MineWrong { node } => {
            format!(
                "{node} mined block {} {}, which breaks the newest rule",
                text(answer, "height"),
                text(answer, "hash")
            )
        }
        Action::Limit { node, rate } if *rate <= 0.0 => format!("the miner of {node} is paused"),
        Action::Limit { node, rate } => format!("{node} makes at most {rate} hashes a second"),
        Action::Speed { factor } if *factor <= 0.0 => "all miners are paused".to_owned(),
        Action::Speed { .. } if is_idle => {
            "no miner works, because all hash rates are 0; `testnet limit node-1 100k` changes one".to_owned()
        }
        Action::Speed { factor } if *factor >= 1.0 => format!("{then}all miners work at their full hash rates"),
        Action::Speed { factor } => format!("{then}all miners work at {factor} of their hash rates"),
        Action::Slow { a, b, seconds } if *seconds <= 0.0 => format!("{a}–{b} is quick again"),
        Action::Slow { a, b, seconds } => format!("messages between {a} and {b} take {seconds} s"),
        Action::Heal { .. } => links(answer, "healed"),
        Action::StopAttack {} => "the attack is stopped".to_owned(),
        _ => links(answer, "cut"),
    }
}

fn text(answer: &Value, name: &str) -> String {
    match &answer[name] {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Asks until all blocks are mined. One request mines only as many as it can in a few seconds.
pub fn mine(node: &str, blocks: u32, common: &CommonArgs) -> Result<(), Error> {
    let layout = common.dir.open()?;
    let bar = terminal::progress_bar("mining", blocks.into(), common.json || blocks == 1);
    let mut left = blocks;
    loop {
        let action = Action::Mine { node: node.to_owned(), blocks: Some(left).filter(|left| *left > 1) };
        let mut answer = access::ask(&layout, &action)?;
        let mined = answer["blocks"].as_u64().and_then(|mined| u32::try_from(mined).ok()).unwrap_or(1);
        left = left.saturating_sub(mined.max(1));
        bar.set_position((blocks - left).into());
        if left > 0 {
            continue;
        }
        bar.finish_and_clear();
        answer["blocks"] = blocks.into();
        let (height, hash) = (text(&answer, "height"), text(&answer, "hash"));
        return print_done(common.json, &answer, || match blocks {
            1 => format!("{node} mined block {height} {hash}"),
            blocks => format!("{node} mined {blocks} blocks, the last is block {height} {hash}"),
        });
    }
}

/// The amount as the user typed it, but shorter and with its unit. `max` stays.
fn in_tally(typed: &str) -> String {
    typed.parse::<Amount>().map_or_else(|_| typed.trim().to_owned(), |amount| format!("{} TALLY", short_amount(amount)))
}

/// One line with the links that were cut or healed.
fn links(answer: &Value, what: &str) -> String {
    let changed = answer[what].as_array().map(Vec::as_slice).unwrap_or_default();
    if changed.is_empty() {
        return format!("nothing to do: no link had to be {what}");
    }
    let link = |link: &Value| format!("{}–{}", text(link, "a"), text(link, "b"));
    format!("{what}: {}", changed.iter().map(link).collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests;
