//! Both sides of the newest forks, drawn as the race of an attack is. On a local testnet, these are the forks of all
//! nodes.

mod merge;
mod seen;
mod split;
mod view;

use serde_json::json;
use tally_present::drawing;
use tally_present::forks::{Fork, Forks};
use tally_present::human::counted;
use tally_process::signs;

use super::blocks::with_arrows;
use super::nodes::{Node, list};
use super::source::Source;
use super::{Result, Shown, findable};
use merge::{Merged, merge};
use seen::SeenFork;
use view::View;

/// With the longest caption, a branch of this many blocks fits 80 columns.
const MAX_BLOCKS: usize = 7;

pub fn forks(source: &Source) -> Result<Shown> {
    let nodes = source.all_nodes();
    if nodes.is_empty() { of_one_node(source) } else { of_all_nodes(source, nodes) }
}

fn of_one_node(source: &Source) -> Result<Shown> {
    let mut forks: Forks = source.node.call("getforks", Vec::new())?;
    forks.learn_names(&source.owners);
    let json = json!(forks);

    let node = source.local.as_ref().map(|local| format!(" ({})", local.name)).unwrap_or_default();
    let mut lines = vec![format!("{}{node}.", forks.headline())];
    lines.extend(draw_forks(forks.count, &Vec::from_iter(forks.newest.into_iter().map(SeenFork::alone))));
    Ok(Shown { lines, json })
}

fn of_all_nodes(source: &Source, nodes: Vec<Node>) -> Result<Shown> {
    let views = view::collect(nodes)?;
    let Merged { count, mut newest } = merge(&views);
    for seen in &mut newest {
        seen.fork.learn_names(&source.owners);
    }

    let answered = Vec::from_iter(views.iter().map(View::name));
    let silent = source.nodes_except(&answered);

    let forks = if count == 0 { "no fork".to_owned() } else { counted(count, "fork") };
    let mut lines = vec![match &answered[..] {
        [only] => format!("{only} has seen {forks}."),
        several => format!("Together, {} nodes have seen {forks}.", several.len()),
    }];
    if !silent.is_empty() {
        lines.push(format!("There is no answer from {}, so forks may be missing.", list(&silent)));
    }
    lines.extend(draw_forks(count, &newest));

    let json = json!({ "count": count, "newest": newest, "nodes": answered, "no_answer": silent });
    Ok(Shown { lines, json })
}

fn draw_forks(count: usize, newest: &[SeenFork]) -> Vec<String> {
    let mut lines = Vec::new();
    if count > newest.len() {
        lines.push(format!("These are the newest {}.", newest.len()));
    }

    for seen in newest {
        lines.extend([String::new(), seen.headline()]);
        lines.extend(draw_branches(seen).iter().map(|line| signs::shown(line).into_owned()));
        lines.extend(seen.reasons().iter().map(|reason| format!("  {reason}")));
        lines.extend(list_payments(&seen.fork));

        let remarks = seen.remarks();
        if !remarks.is_empty() {
            lines.push(format!("  {}", remarks.join(" ")));
        }
    }
    lines
}

/// The active chain, and the other branch below it. Each has a second line for its state.
fn draw_branches(seen: &SeenFork) -> [String; 4] {
    let fork = &seen.fork;
    let longest = fork.active.length.max(fork.other.length) as usize;
    let room = longest.min(MAX_BLOCKS);
    let active = drawing::branch("■", fork.active.length as usize, longest, room);
    let other = drawing::branch(seen.other_sign(), fork.other.length as usize, longest, room);

    let root = format!("  #{} ", fork.root.height);
    let indent = " ".repeat(root.len());
    let gap = " ".repeat(2 * room);
    let [above, below] = seen.captions();
    [
        format!("{root}┬{active}   {}", above.work),
        format!("{indent}│{gap}   {}", above.state),
        format!("{indent}└{other}   {}", below.work),
        format!("{indent} {gap}   {}", below.state),
    ]
}

fn list_payments(fork: &Fork) -> Vec<String> {
    let tip = fork.root.height.saturating_add(fork.active.length + fork.blocks_since);

    let mut lines = Vec::new();
    for listed in &fork.payments {
        let id = findable(&listed.payment.txid, tip);
        lines.push(with_arrows(&format!("  {id}  {} is {}.", listed.payment, listed.fate)));
    }
    lines
}
