//! The mempool: a table while everything fits into the next block, and else the queue of the next blocks.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde_json::json;
use tally_present::clocks::NodeDate;
use tally_present::flow::CROWD_MEMO;
use tally_present::human::counted;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_process::signs;
use tally_rpc::client::ClientError;
use tally_rpc::error::FORBIDDEN;
use tally_rpc::mempool::{MempoolEntry, MempoolQueue, QueuedBlock};

use super::blocks::{fetch, summary};
use super::source::Source;
use super::{MAX_ROWS, Result, Shown, left_out, short};
use crate::table;

/// The most signs in a row of the queue. A small block has one for each transaction.
const MAX_SIGNS: usize = 12;

const FIRST_BLOCKS: [&str; 3] = ["next block", "2nd", "3rd"];

pub fn mempool(source: &Source) -> Result<Shown> {
    let entries: BTreeMap<Txid, MempoolEntry> = source.node.call("getrawmempool", vec![json!(true)])?;
    let queue = match source.node.mempool_queue() {
        // A token for other methods.
        Err(ClientError::Rpc(error)) if error.code == FORBIDDEN => None,
        answer => Some(answer?),
    };

    let lines = match queue.as_ref().filter(|queue| queue.is_congested()) {
        Some(queue) => draw_queue(queue, &marked_payments(source, queue)?),
        None => list(source, &entries)?,
    };
    Ok(Shown { lines, json: json!({ "count": entries.len(), "transactions": entries, "queue": queue }) })
}

fn list(source: &Source, entries: &BTreeMap<Txid, MempoolEntry>) -> Result<Vec<String>> {
    let mut sorted = Vec::from_iter(entries);
    sorted.sort_by_key(|(_, entry)| (Reverse(entry.rate()), entry.time));

    let clocks = source.clocks();
    let mut rows = Vec::new();
    for (txid, entry) in sorted.into_iter().take(MAX_ROWS) {
        let transaction = fetch(&source.node, "getrawtransaction", &json!(txid))?;
        let payment = transaction.map(|transaction| summary(&transaction, &source.owners)).unwrap_or_default();
        rows.push([short(txid), clocks.age(NodeDate(entry.time)).short(), entry.rate().to_string(), payment]);
    }

    let mut lines = vec![format!("The mempool has {}.", counted(entries.len(), "unconfirmed transaction"))];
    if !rows.is_empty() {
        lines.push(table::render(["id", ">age", ">fee rate", "payment"], rows));
    }
    lines.extend(left_out(entries.len()));
    Ok(lines)
}

/// The payments of people, each with its summary. In a rush hour those are all but the crowd's. Otherwise they are the
/// ones that name a person, which only a local testnet has.
fn marked_payments(source: &Source, queue: &MempoolQueue) -> Result<BTreeMap<Txid, String>> {
    if source.testnet.is_none() {
        return Ok(BTreeMap::new());
    }

    let mut transactions: Vec<Transaction> = Vec::new();
    for listed in queue.blocks.iter().flat_map(|block| &block.transactions) {
        transactions.extend(fetch(&source.node, "getrawtransaction", &json!(listed.txid))?);
    }

    let is_rush_hour = transactions.iter().any(|transaction| transaction.memo == CROWD_MEMO);
    let is_marked = |transaction: &&Transaction| {
        source.owners.describe(transaction).is_some() || (is_rush_hour && transaction.memo != CROWD_MEMO)
    };
    let marked = transactions.iter().filter(is_marked);
    Ok(marked.map(|transaction| (transaction.txid(), summary(transaction, &source.owners))).collect())
}

fn draw_queue(queue: &MempoolQueue, marked: &BTreeMap<Txid, String>) -> Vec<String> {
    let mut lines = vec![
        format!("{} payments wait. Miners take those first that pay most for each byte.", queue.size),
        row("", "", "notch/byte", ""),
    ];

    let mut labels_left = MAX_ROWS;
    for (index, block) in queue.blocks.iter().enumerate() {
        let name = FIRST_BLOCKS.get(index).map_or_else(|| format!("{}th", index + 1), |name| (*name).to_owned());
        let mut labels = block.transactions.iter().filter_map(|listed| {
            let payment = marked.get(&listed.txid)?;
            labels_left = labels_left.checked_sub(1)?;
            Some(format!("◆ {}  {payment}", short(&listed.txid)))
        });

        lines.push(row(&name, &signs_of(block, marked), &rates_of(block), &labels.next().unwrap_or_default()));
        lines.extend(labels.map(|label| row("", "", "", &label)));
    }

    if marked.len() > MAX_ROWS {
        lines.push(format!("  Only the first {MAX_ROWS} of {} payments with ◆ are named.", marked.len()));
    }

    let drawn: u64 = queue.blocks.iter().map(|block| block.count).sum();
    if queue.size > drawn {
        lines.push(format!("  and {} more, which --json lists", queue.size - drawn));
    }
    lines.extend(queue.blockcap.map(|cap| format!("This node puts only {cap} bytes of payments into a block.")));
    lines.iter().map(|line| signs::shown(line).into_owned()).collect()
}

fn row(name: &str, signs: &str, rates: &str, label: &str) -> String {
    format!("  {name:<10}  {signs:<MAX_SIGNS$}  {rates:<11}  {label}").trim_end().to_owned()
}

/// A sign for each transaction, or their number if they are too many.
fn signs_of(block: &QueuedBlock, marked: &BTreeMap<Txid, String>) -> String {
    if block.count > MAX_SIGNS as u64 {
        return format!("■ × {}", block.count);
    }
    block.transactions.iter().map(|listed| if marked.contains_key(&listed.txid) { '◆' } else { '■' }).collect()
}

fn rates_of(block: &QueuedBlock) -> String {
    let highest = block.maxfeerate.short();
    let lowest = block.minfeerate.short();
    if highest == lowest { format!("{highest:>3}") } else { format!("{highest:>3} to {lowest}") }
}

#[cfg(test)]
mod tests;
