//! Both sides of the newest forks, drawn as the race of an attack is.

use serde_json::json;
use tally_present::drawing;
use tally_present::forks::{Caption, Fork, Forks};
use tally_process::signs;

use super::blocks::with_arrows;
use super::source::Source;
use super::{Result, Shown, findable};

/// With the longest caption, a branch of this many blocks fits 80 columns.
const MAX_BLOCKS: usize = 7;

pub fn forks(source: &Source) -> Result<Shown> {
    let mut forks: Forks = source.node.call("getforks", Vec::new())?;
    forks.learn_names(&source.owners);

    let node = source.local.as_ref().map(|local| format!(" ({})", local.name)).unwrap_or_default();
    let mut lines = vec![format!("{}{node}.", forks.headline())];
    if forks.count > forks.newest.len() {
        lines.push(format!("These are the newest {}.", forks.newest.len()));
    }

    for fork in &forks.newest {
        lines.extend([String::new(), fork.headline()]);
        lines.extend(draw_branches(fork).iter().map(|line| signs::shown(line).into_owned()));
        lines.push(format!("  {}", fork.reason()));
        lines.extend(list_payments(fork));
    }
    Ok(Shown { lines, json: json!(forks) })
}

/// The active chain, and the other branch below it. Each has a second line for its state.
fn draw_branches(fork: &Fork) -> [String; 4] {
    let longest = fork.active.length.max(fork.other.length) as usize;
    let room = longest.min(MAX_BLOCKS);
    let other_sign = if fork.standing.has_lost() { "✗" } else { "□" };
    let active = drawing::branch("■", fork.active.length as usize, longest, room);
    let other = drawing::branch(other_sign, fork.other.length as usize, longest, room);

    let root = format!("  #{} ", fork.root.height);
    let indent = " ".repeat(root.len());
    let gap = " ".repeat(2 * room);
    let Caption { work: active_work, state: active_state } = fork.active_caption();
    let Caption { work: other_work, state: other_state } = fork.other_caption();
    [
        format!("{root}┬{active}   {active_work}"),
        format!("{indent}│{gap}   {active_state}"),
        format!("{indent}└{other}   {other_work}"),
        format!("{indent} {gap}   {other_state}"),
    ]
}

fn list_payments(fork: &Fork) -> Vec<String> {
    let tip = fork.root.height.saturating_add(fork.active.length + fork.blocks_since);

    let mut lines = Vec::new();
    for listed in &fork.payments {
        let id = findable(&listed.payment.txid, tip);
        lines.push(with_arrows(&format!("  {id}  {} is {}.", listed.payment, listed.fate)));
    }

    let remarks = fork.remarks();
    if !remarks.is_empty() {
        lines.push(format!("  {}", remarks.join(" ")));
    }
    lines
}
