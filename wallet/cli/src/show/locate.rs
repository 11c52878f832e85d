//! Finds what only other nodes of the local testnet have. Nodes relay only the winning branch, and nothing crosses a
//! split.

use serde_json::json;
use tally_present::fate::Found;
use tally_process::threads::in_parallel;
use tally_rpc::client::Client;
use tally_rpc::query::Kind;

use super::nodes::{Node, WORK_LIMIT, list};
use super::source::Source;
use super::{Result, ShowError, choose, search};

pub(super) struct Located {
    pub(super) found: Found,
    /// Says which nodes have it, if the node that was asked first does not.
    pub(super) notice: Option<String>,
}

/// Searches the source's node, and then the others. If only those have the thing, the source changes to one of them.
pub(super) fn locate(source: &mut Source, kind: Kind, text: &str) -> Result<Located> {
    let own = match search(kind, source, text) {
        Ok(found) if is_whole(&source.node, &found) => return Ok(Located { found, notice: None }),
        own @ (Ok(_) | Err(ShowError::NotFound(_))) => own,
        Err(error) => return Err(error),
    };

    let nodes = source.all_nodes();
    let answers = in_parallel(&nodes, |node| search_whole(node, text));
    let answered = nodes.iter().zip(&answers).filter(|(_, answer)| answer.is_some());
    let silent = source.nodes_except(&Vec::from_iter(answered.map(|(node, _)| node.local.name.clone())));
    let matches = Vec::from_iter(answers.into_iter().map(Option::unwrap_or_default));

    // A short id may fit different things on different nodes.
    let mut distinct = Vec::new();
    for found in matches.iter().flatten().chain(own.as_ref().ok()) {
        if !distinct.contains(found) {
            distinct.push(found.clone());
        }
    }

    let found = match own {
        Err(error) if distinct.is_empty() && !nodes.is_empty() && !silent.is_empty() => {
            return Err(ShowError::NotFound(format!("{error} There is no answer from {}.", list(&silent))));
        }
        Err(error) if distinct.is_empty() => return Err(error),
        _ => choose(kind, text, &distinct)?,
    };
    let holders = nodes.iter().zip(&matches).filter(|(_, matches)| matches.contains(&found));
    let holders = Vec::from_iter(holders.map(|(node, _)| node.local.clone()));

    // The first node may have got it in the meantime.
    let Some(first) = holders.first().filter(|_| !holders.iter().any(|holder| source.asks(holder))) else {
        return Ok(Located { found, notice: None });
    };
    let names = Vec::from_iter(holders.iter().map(|holder| holder.name.clone()));
    let notice = describe(&found, source.name(), &names);
    source.change_to(first);
    Ok(Located { found, notice: Some(notice) })
}

/// `None` if the node does not answer.
fn search_whole(node: &Node, text: &str) -> Option<Vec<Found>> {
    // A frozen node fails here, and is not given the time for a search.
    node.client.block_count().ok()?;

    let mut found: Vec<Found> = node.client.call_within(WORK_LIMIT, "search", vec![json!(text)]).unwrap_or_default();
    found.retain(|found| is_whole(&node.client, found));
    Some(found)
}

/// Of a branch with less work, a node may have only the headers.
fn is_whole(node: &Client, found: &Found) -> bool {
    let Found::Block(hash) = found else { return true };
    node.header(hash).is_ok_and(|header| header.n_tx > 0)
}

fn describe(found: &Found, asked: &str, holders: &[String]) -> String {
    let thing = match found {
        Found::Block(_) => "block",
        Found::Transaction(_) => "transaction",
        Found::Coin(_) => "coin",
        Found::Address(_) => "address",
    };

    match holders {
        [first, _, ..] => {
            format!("{asked} does not have this {thing}, but {} do. This is the view of {first}.", list(holders))
        }
        _ => format!("{asked} does not have this {thing}, but {} does.", list(holders)),
    }
}
