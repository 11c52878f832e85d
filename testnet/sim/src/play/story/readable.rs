//! Times, hash rates and actions in the form that people can read and type: `12.5:mine-3,20:cut-1-2`.

use serde_json::{Value, json};
use tally_primitives::units::Amount;
use tally_testnet_core::refusal::Refusal;

use crate::play::actions::{Action, FORMS, Field, Form, amount_in, fill_form, percent_in, places, take_apart};
use crate::play::people::MINER;
use crate::play::settings::{NAMES, Settings};

/// A link may show any moment of the first week.
const MAX_MS: u64 = 7 * 24 * 60 * 60 * 1_000;

/// Equal neighbours are written once: `100x9,500`.
pub(super) fn write_shares(shares: &[u32]) -> String {
    let group = |group: &[u32]| match group {
        [share] => share.to_string(),
        _ => format!("{}x{}", group[0], group.len()),
    };
    shares.chunk_by(|a, b| a == b).map(group).collect::<Vec<_>>().join(",")
}

/// The part of the text with the actions. It is empty if there are none.
pub(super) fn write_actions(settings: &Settings, actions: &[(u64, Action)]) -> String {
    let write =
        |(at_ms, action): &(u64, Action)| format!("{}:{}", seconds(*at_ms), write_action(action, settings.people));
    let all = actions.iter().map(write).collect::<Vec<_>>().join(",");
    if all.is_empty() { all } else { format!("&do={all}") }
}

pub(in crate::play) fn write_action(action: &Action, people: usize) -> String {
    let ((_, (word, _, fields)), values) = take_apart(action);
    let person = |person: usize| if person == people { MINER } else { NAMES.get(person).copied().unwrap_or("nobody") };
    let mut parts = vec![word.to_owned()];
    for (name, field) in fields {
        let value = &values[name];
        match field {
            Field::Node | Field::MaybeNode | Field::Nodes => parts.extend(write_side(&places(value))),
            Field::Flag => parts.extend((*value == true).then(|| (*name).to_owned())),
            Field::Person => parts.extend(places(value).into_iter().map(person).map(str::to_owned)),
            Field::Money => parts.push(amount_in(value).short()),
            Field::Percent(_) => parts.push(percent_in(value).to_string()),
            Field::Number(_) => parts.push(value.to_string()),
        }
    }
    parts.join("-")
}

/// Neighbours are written as a range: `1..5`.
fn write_side(side: &[usize]) -> Vec<String> {
    let range = |range: &[usize]| match range {
        [node] => (node + 1).to_string(),
        _ => format!("{}..{}", range[0] + 1, range[range.len() - 1] + 1),
    };
    side.chunk_by(|a, b| a + 1 == *b).map(range).collect()
}

/// Seconds without zeros at the end: `12.5`.
pub(super) fn seconds(ms: u64) -> String {
    let decimal = format!("{}.{:03}", ms / 1_000, ms % 1_000);
    decimal.trim_end_matches('0').trim_end_matches('.').to_owned()
}

pub(super) fn damaged(part: &str, reason: &str) -> Refusal {
    Refusal::new("refusal.damaged", json!({ "part": format!("{part:?}"), "reason": reason }))
        .with_hint("hint.copy-again")
}

pub(super) fn number<T: std::str::FromStr>(text: &str) -> Result<T, Refusal> {
    text.parse().map_err(|_| damaged(text, "a whole number is needed, and not too large a one"))
}

pub(super) fn read_seconds(text: &str) -> Result<u64, Refusal> {
    let (whole, decimals) = text.split_once('.').unwrap_or((text, ""));
    let wrong = || damaged(text, "a time is written in seconds of the first week, as in 12.5");
    let digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if whole.is_empty() || decimals.len() > 3 || !digits(whole) || !digits(decimals) {
        return Err(wrong());
    }
    let ms: Option<u64> = format!("{whole}{decimals:0<3}").parse().ok();
    ms.filter(|ms| *ms <= MAX_MS).ok_or_else(wrong)
}

pub(super) fn read_shares(text: &str) -> Result<Vec<u32>, Refusal> {
    let mut shares = Vec::new();
    for group in text.split(',') {
        let (share, times) = group.split_once('x').unwrap_or((group, "1"));
        let times: usize = number(times)?;
        if times.saturating_add(shares.len()) > crate::play::settings::MAX_NODES {
            return Err(damaged(group, "there are more hash rates than a network can have nodes"));
        }
        shares.extend(std::iter::repeat_n(number::<u32>(share)?, times));
    }
    Ok(shares)
}

pub(super) fn read_action(text: &str, people: usize) -> Result<(u64, Action), Refusal> {
    let wrong = || damaged(text, "this is not an action, as in 12.5:mine-3");
    let (time, action) = text.split_once(':').ok_or_else(wrong)?;
    let at_ms = read_seconds(time)?;
    let all: Vec<&str> = action.split('-').collect();
    let (word, parts) = all.split_first().ok_or_else(wrong)?;
    let fits = |(known, _, fields): &&Form| {
        let is_enough = match fields.last() {
            Some((_, Field::Nodes)) => parts.len() + 1 >= fields.len(),
            Some((_, Field::MaybeNode | Field::Flag)) => [parts.len(), parts.len() + 1].contains(&fields.len()),
            _ => parts.len() == fields.len(),
        };
        known == word && is_enough
    };
    let mut parts_left = parts.iter();
    let action = fill_form(FORMS.iter().find(fits).ok_or_else(wrong)?, |name, field| {
        if field == Field::Nodes {
            return Ok(json!(read_side(parts_left.as_slice())?));
        }
        let Some(&part) = parts_left.next() else {
            return Ok(if field == Field::Flag { json!(false) } else { Value::Null });
        };
        Ok(match field {
            Field::Node | Field::MaybeNode | Field::Nodes => {
                json!(number::<usize>(part)?.checked_sub(1).ok_or_else(wrong)?)
            }
            Field::Flag => json!((part == name).then_some(true).ok_or_else(wrong)?),
            Field::Person => {
                let known = NAMES[..people].iter().position(|name| *name == part).or((part == MINER).then_some(people));
                json!(known.ok_or_else(|| damaged(part, "there is no such person"))?)
            }
            Field::Money => {
                json!(part.parse::<Amount>().map_err(|error| damaged(part, &error.to_string()))?.short())
            }
            Field::Percent(_) => json!(f64::from(number::<u32>(part)?) / 100.0),
            Field::Number(_) => json!(number::<u32>(part)?),
        })
    })?;
    Ok((at_ms, action))
}

fn read_side(parts: &[&str]) -> Result<Vec<usize>, Refusal> {
    let mut side = Vec::new();
    for part in parts {
        let (first, last) = part.split_once("..").unwrap_or((part, part));
        let first = number::<usize>(first)?;
        let last = number::<usize>(last)?;
        if first == 0 || last < first || last > crate::play::settings::MAX_NODES {
            return Err(damaged(part, "nodes are numbered from 1 to 500"));
        }
        side.extend(first - 1..last);
    }
    Ok(side)
}
