//! `/mempool`: the unconfirmed transactions, in the order of the node's queue.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::{Duration, Instant};

use maud::{Markup, html};
use serde::Serialize;
use tally_node_core::mempool::Entry;
use tally_present::flow::CoinState;
use tally_present::owners::Owners;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::{Amount, FeeRate, Height, Timestamp};
use tokio::sync::Mutex;

use super::App;
use crate::driver::{Core, NodeHandle, Stopped, WorkStamp};
use crate::machine::task::blocking;
use crate::web::parts::{self, MAX_TILES, Page, Piece, Pieces, Result, drawing, sum};

/// The lowest fee rates of the histogram's bars, in notches per byte.
const BARS: [u64; 13] = [0, 1, 2, 3, 5, 10, 20, 30, 50, 100, 200, 500, 1000];

/// Number of transactions in the list. They are the first of the queue.
const LISTED: usize = 50;

#[derive(Serialize)]
pub(super) struct MempoolPage {
    tip: BlockHash,
    height: Height,
    transactions: usize,
    bytes: usize,
    fees: Amount,
    memory: usize,
    min_fee_rate: FeeRate,
    /// The bytes of transactions that this node puts into a block.
    block_room: usize,
    /// Highest fee rates first.
    histogram: Vec<Bar>,
    /// In the order of the queue.
    top: Vec<Row>,
    #[serde(skip)]
    pieces: Pieces,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
struct Bar {
    from: FeeRate,
    /// The lowest fee rate of the next bar, if there is one.
    to: Option<FeeRate>,
    transactions: usize,
    bytes: usize,
    fees: Amount,
    /// Size of this bar and all bars with higher fee rates.
    bytes_from_here: usize,
}

#[derive(Serialize)]
struct Row {
    txid: Txid,
    size: usize,
    fee: Amount,
    rate: FeeRate,
    #[serde(flatten)]
    rank: Rank,
    time: u32,
    /// `alice → bob`, if one of them has a name.
    #[serde(skip_serializing_if = "Option::is_none")]
    parties: Option<String>,
}

/// A transaction's place in the queue.
#[derive(Clone, Copy, Serialize)]
struct Rank {
    /// The rate that miners count, with the relatives that are mined together with it.
    chunk_rate: FeeRate,
    /// 1 is the next block.
    queued_block: usize,
}

pub(super) async fn read(app: &App) -> Result<MempoolPage> {
    let picture = app.pool.picture().await?;
    let owners = app.owners().await?;
    Ok(blocking(move || MempoolPage::of(&picture, &owners)).await?)
}

impl MempoolPage {
    fn of(picture: &Picture, owners: &Owners) -> Self {
        let order = &picture.waiting;
        let ranked = || order.iter().zip(&picture.ranks);

        let row = |(entry, rank): (&Entry, &Rank)| Row {
            txid: entry.txid,
            size: entry.size,
            fee: entry.fee,
            rate: entry.rate(),
            rank: *rank,
            time: entry.time.as_seconds(),
            parties: owners.describe(&entry.transaction),
        };
        let piece = |(entry, rank): (&Entry, &Rank)| Piece {
            txid: entry.txid,
            size: entry.size,
            rate: Some(rank.chunk_rate),
            paid: owners.paid(&entry.transaction),
            parties: owners.describe(&entry.transaction),
        };

        let rest = order.iter().skip(MAX_TILES).map(|entry| entry.size).sum();
        Self {
            pieces: Pieces { first: ranked().take(MAX_TILES).map(piece).collect(), rest },
            tip: picture.tip,
            height: picture.height,
            transactions: order.len(),
            bytes: order.iter().map(|entry| entry.size).sum(),
            fees: sum(order.iter().map(|entry| entry.fee)),
            memory: picture.memory,
            min_fee_rate: picture.min_fee_rate,
            block_room: picture.block_room,
            top: ranked().take(LISTED).map(row).collect(),
            histogram: histogram(order, &picture.ranks),
        }
    }
}

fn histogram(waiting: &[Entry], ranks: &[Rank]) -> Vec<Bar> {
    let mut bars: Vec<Bar> = BARS
        .iter()
        .enumerate()
        .map(|(index, from)| Bar {
            from: FeeRate::from_notches_per_byte(*from),
            to: BARS.get(index + 1).map(|to| FeeRate::from_notches_per_byte(*to)),
            ..Bar::default()
        })
        .collect();
    for (entry, rank) in waiting.iter().zip(ranks) {
        let above = bars.partition_point(|bar| bar.from <= rank.chunk_rate);
        if let Some(bar) = above.checked_sub(1).and_then(|index| bars.get_mut(index)) {
            bar.transactions += 1;
            bar.bytes += entry.size;
            bar.fees = sum([bar.fees, entry.fee]);
        }
    }
    bars.reverse();
    let mut bytes = 0;
    for bar in &mut bars {
        bytes += bar.bytes;
        bar.bytes_from_here = bytes;
    }
    bars
}

impl Page for MempoolPage {
    const HERE: &'static str = "/mempool";

    fn title(&self) -> String {
        format!("{} in the mempool", parts::count(self.transactions, "transaction"))
    }

    fn content(&self) -> Markup {
        html! {
            @if !self.pieces.first.is_empty() {
                (drawing(&self.pieces, CoinState::Waiting))
            }
            div.panel {
                dl {
                    dt { "Bytes" } dd { (parts::grouped(self.bytes as u64)) ", in memory " (parts::grouped(self.memory as u64)) }
                    dt { "Fees" } dd { (parts::amount(self.fees)) }
                    dt { "Minimum rate" } dd { (parts::rate(self.min_fee_rate)) " notch/byte" }
                    dt { "Tip" } dd { "block " (parts::block_at(self.height)) }
                }
            }
            h2 { "By fee rate" }
            (self.bars())
            h2 { "The queue" }
            (self.list())
        }
    }
}

impl MempoolPage {
    fn bars(&self) -> Markup {
        let longest = self.histogram.iter().map(|bar| bar.bytes).max().unwrap_or(0).max(1);
        html! {
            div.table {
                table.histogram {
                    thead { tr { th.number { "Notch/byte" } th { "Share" } th.number { "Number" } th.number { "Bytes" } th.number { "Blocks to here" } } }
                    tbody {
                        @for bar in &self.histogram {
                            tr {
                                th.number scope="row" { (label(bar)) }
                                td.bar {
                                    svg width="100%" height="1em" aria-hidden="true" { rect width={ (bar.bytes * 100 / longest) "%" } height="100%" {} }
                                }
                                td.number { (parts::grouped(bar.transactions as u64)) }
                                td.number { (parts::grouped(bar.bytes as u64)) }
                                td.number { (format!("{:.2}", bar.bytes_from_here as f64 / self.block_room as f64)) }
                            }
                        }
                    }
                }
            }
            p.faint { "Miners take the highest fee rates first, and count a parent together with a child that pays for it. “Blocks to here” is the number of full blocks that this bar and all bars above it fill. This node puts " (parts::grouped(self.block_room as u64)) " bytes of transactions into a block." }
        }
    }

    fn list(&self) -> Markup {
        let headings = html! { th { "Block" } th.number { "Notch/byte" } th { "Transaction" } th.number { "Fee (notches)" } th.number { "Bytes" } th { "Received" } };
        let rows = html! {
            @for row in &self.top {
                tr {
                    td { @match row.rank.queued_block { 1 => "next", number => { "in " (number) } } }
                    td.number {
                        (parts::rate(row.rank.chunk_rate))
                        @if row.rate != row.rank.chunk_rate { br; span.faint { "alone " (row.rate.short()) } }
                    }
                    td { (parts::transaction(&row.txid, None)) @if let Some(parties) = &row.parties { " " span.faint { (parties) } } }
                    td.number { (parts::grouped(row.fee.to_notches())) }
                    td.number { (parts::grouped(row.size as u64)) }
                    (parts::time_cell(row.time))
                }
            }
        };
        html! {
            @if self.top.is_empty() { p { "The mempool is empty." } }
            @else { (parts::table(&headings, &rows)) }
            @if self.top.len() < self.transactions { p.faint { "The first " (self.top.len()) " of " (parts::grouped(self.transactions as u64)) "." } }
        }
    }
}

fn label(bar: &Bar) -> String {
    let whole = |rate: FeeRate| rate.to_notches_per_kilobyte() / 1000;
    match bar.to {
        Some(to) => format!("{} – {}", whole(bar.from), whole(to)),
        None => format!("{} and more", whole(bar.from)),
    }
}

/// The mempool at one moment.
pub(super) struct Picture {
    pub(super) tip: BlockHash,
    pub(super) height: Height,
    /// All transactions, in the order of the queue.
    pub(super) waiting: Vec<Entry>,
    /// One for each of them.
    ranks: Vec<Rank>,
    pub(super) memory: usize,
    pub(super) min_fee_rate: FeeRate,
    block_room: usize,
    stamp: WorkStamp,
    taken: Instant,
    cost: Duration,
}

/// A picture is used for this many times as long as it took. So pictures take at most a twentieth of the node's time.
const REUSE_FACTOR: u32 = 20;

/// Takes pictures of the mempool.
///
/// For a picture, the node's thread must read the whole mempool. So the last picture is used again while the mempool has not
/// changed. If a picture takes long, it is also used longer, so that pictures are only a small part of the node's work, no
/// matter how many people use the explorer.
pub(super) struct Pool {
    node: NodeHandle,
    last: Mutex<Option<Arc<Picture>>>,
}

impl Pool {
    pub(super) fn new(node: NodeHandle) -> Self {
        Self { node, last: Mutex::new(None) }
    }

    /// A recent picture of the mempool. It always belongs to the current tip.
    pub(super) async fn picture(&self) -> Result<Arc<Picture>, Stopped> {
        let mut last = self.last.lock().await;
        let stamp = *self.node.work().borrow();
        if let Some(picture) = last.as_ref().filter(|picture| picture.is_recent(stamp)) {
            return Ok(Arc::clone(picture));
        }
        let picture = Arc::new(self.node.call(move |core, now| take(core, now, stamp)).await?);
        *last = Some(Arc::clone(&picture));
        Ok(picture)
    }

    /// The stamp of the picture that a page would get.
    pub(super) async fn next_stamp(&self) -> WorkStamp {
        let last = self.last.lock().await;
        let stamp = *self.node.work().borrow();
        last.as_ref().filter(|picture| picture.is_recent(stamp)).map_or(stamp, |picture| picture.stamp)
    }
}

impl Picture {
    /// The transactions that came last, newest first, each with its block in the queue.
    pub(super) fn newest(&self, limit: usize) -> Vec<(&Entry, usize)> {
        let mut all = Vec::from_iter(self.waiting.iter().zip(self.ranks.iter().map(|rank| rank.queued_block)));
        all.sort_unstable_by_key(|(entry, _)| Reverse(entry.sequence));
        all.truncate(limit);
        all
    }

    fn is_recent(&self, stamp: WorkStamp) -> bool {
        self.stamp == stamp || (self.tip == stamp.tip && self.taken.elapsed() < self.cost * REUSE_FACTOR)
    }
}

fn take(core: &Core, now: Timestamp, stamp: WorkStamp) -> Picture {
    let began = Instant::now();
    let (chain, mempool) = (core.node.chain(), core.node.mempool());

    let mut waiting = Vec::with_capacity(mempool.len());
    let mut ranks = Vec::with_capacity(mempool.len());
    for (queued_block, block) in (1..).zip(mempool.queue()) {
        for queued in block.transactions {
            waiting.push(queued.entry.clone());
            ranks.push(Rank { chunk_rate: queued.rate, queued_block });
        }
    }

    Picture {
        tip: chain.tip().hash,
        height: chain.tip().height,
        waiting,
        ranks,
        memory: mempool.memory_usage(),
        min_fee_rate: mempool.min_fee_rate(now),
        block_room: mempool.block_room(),
        stamp,
        taken: began,
        cost: began.elapsed(),
    }
}

#[cfg(test)]
mod tests;
