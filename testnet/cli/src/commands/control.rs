//! The controls as subcommands: each does what the page of the control room can do. It sends a request to the running `up`, and prints its answer.

use serde_json::Value;
use tally_net::files::{Error, Layout};
use tally_net::network::wallets::may_be_sent;
use tally_net::network::{Programs, State, Wallet};
use tally_net::terminal::{self, print_done};
use tally_primitives::units::Amount;
use tally_process::lines::say;
use tally_room::access;
use tally_testnet_core::controls::Action;
use tally_testnet_core::refusal::BAD_REQUEST;

use super::CommonArgs;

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

/// The control's sentence, and what a terminal has space for.
fn in_words(action: &Action, answer: &Value) -> String {
    if answer["attack_waits"] == true {
        say(ATTACK_WAITS);
    } else if answer["nobody_mines"] == true && matches!(action, Action::Pay { .. }) {
        say("note: no miner works, so the payment waits; `testnet mine node-1` makes a block");
    }
    let said = action.said(answer);
    let links = answer["cut"].as_array().or(answer["healed"].as_array());
    let link = |link: &Value| format!("{}–{}", text(link, "a"), text(link, "b"));
    match (action, links) {
        (Action::Pay { .. }, _) => {
            let fee: Amount = serde_json::from_value(answer["fee"].clone()).unwrap_or_default();
            format!("{said} (fee {fee}): {}", text(answer, "txid"))
        }
        (_, Some(links)) if links.is_empty() => format!("{said} (no link had to change)"),
        (Action::Partition { .. } | Action::Heal { a: None, .. }, Some(links)) => {
            format!("{said}: {}", links.iter().map(link).collect::<Vec<_>>().join(", "))
        }
        _ if answer["hash"].is_string() => format!("{said} {}", text(answer, "hash")),
        _ if answer["node"].is_string() && answer["pid"].is_number() => format!("{said} (pid {})", answer["pid"]),
        _ => said.to_string(),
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
        let answer = action.with_sentence(answer);
        return print_done(common.json, &answer, || in_words(&action, &answer));
    }
}
