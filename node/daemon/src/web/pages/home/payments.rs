//! The latest payments, for the home page: unconfirmed ones first, and then those of the last blocks.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use maud::{Markup, html};
use serde::Serialize;
use tally_present::forks::Fork;
use tally_present::owners::Owners;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};
use tokio::sync::Mutex;

use crate::rpc::Context;
use crate::rpc::methods::chain::body;
use crate::rpc::methods::summaries::{BlockId, summary};
use crate::web::pages::{App, branch};
use crate::web::parts::{self, Result};

const MAX_PAYMENTS: usize = 10;

/// The number of blocks in which payments are searched.
pub(super) const LOOK_BACK: u32 = 500;

#[derive(Serialize)]
pub(super) struct Row {
    txid: Txid,
    /// Without the change, which may be a guess.
    paid: Amount,
    /// `alice → bob`, if one of them has a name.
    parties: Option<String>,
    #[serde(flatten)]
    state: State,
}

#[derive(Serialize)]
#[serde(tag = "status", rename_all = "snake_case")]
enum State {
    Waiting {
        /// When it entered the mempool.
        time: u32,
        /// 1 is the next block.
        queued_block: usize,
    },
    Confirmed {
        block: BlockHash,
        height: Height,
        time: u32,
        confirmations: u32,
    },
    /// Its block was dropped, and its coin is spent or gone.
    Lost {
        block: BlockHash,
        height: Height,
        #[serde(skip)]
        verdict: Markup,
    },
}

/// The last payments of the blocks that the home page has just listed, newest first.
#[derive(Default)]
pub(in crate::web::pages) struct RecentPayments(Mutex<BTreeMap<BlockHash, Arc<[Transaction]>>>);

/// `chain` has the last blocks, newest first.
pub(super) async fn latest(app: &App, chain: &[BlockId], forks: &[Fork], owners: &Owners) -> Result<Vec<Row>> {
    let picture = app.pool.picture().await?;
    let mut rows = Vec::new();
    for (entry, queued_block) in picture.newest(MAX_PAYMENTS) {
        let state = State::Waiting { time: entry.time.as_seconds(), queued_block };
        rows.push(Row::of(&entry.transaction, state, owners));
    }

    // A block may have arrived since the mempool was read.
    let confirmed = app.payments.confirmed(&app.context, chain, owners).await?;
    rows.retain(|row| confirmed.iter().all(|other| other.txid != row.txid));
    rows.extend(confirmed);

    let lowest = chain.last().map_or(Height::GENESIS, |block| block.height);
    for lost in forks.iter().flat_map(|fork| lost(fork, lowest, owners)) {
        // Two branches may have the same payment.
        if rows.iter().all(|row| row.txid != lost.txid) {
            rows.push(lost);
        }
    }

    rows.sort_by_key(|row| row.height().map(Reverse));
    rows.truncate(MAX_PAYMENTS);
    Ok(rows)
}

/// Only payments that this node had confirmed.
fn lost(fork: &Fork, lowest: Height, owners: &Owners) -> impl Iterator<Item = Row> {
    let undone = fork
        .payments
        .iter()
        .filter(move |listed| listed.height >= lowest && listed.fate.is_lost() && fork.has_checked(listed));
    undone.map(|listed| {
        let state = State::Lost { block: listed.block, height: listed.height, verdict: branch::verdict(&listed.fate) };
        Row::of(&listed.payment.transaction, state, owners)
    })
}

impl RecentPayments {
    /// Reads only blocks that are new to it.
    async fn confirmed(&self, context: &Context, chain: &[BlockId], owners: &Owners) -> Result<Vec<Row>> {
        let mut remembered = self.0.lock().await;
        let mut used = BTreeMap::new();
        let mut rows = Vec::new();

        for (confirmations, &id) in (1..).zip(chain) {
            // A pruned node lacks the blocks from here down.
            let Some(summary) = summary(context, id).await? else { break };
            if summary.payments == 0 {
                continue;
            }

            let payments = match remembered.get(&id.hash) {
                Some(known) => Arc::clone(known),
                None => last_payments(context, id.hash).await?,
            };
            for payment in payments.iter() {
                let state = State::Confirmed { block: id.hash, height: id.height, time: summary.time, confirmations };
                rows.push(Row::of(payment, state, owners));
            }

            used.insert(id.hash, payments);
            if rows.len() >= MAX_PAYMENTS {
                break;
            }
        }

        *remembered = used;
        Ok(rows)
    }
}

async fn last_payments(context: &Context, hash: BlockHash) -> Result<Arc<[Transaction]>> {
    let block = body(context, hash).await?;
    let payments = block.iter().flat_map(|block| block.transactions.iter().skip(1).rev());
    Ok(payments.take(MAX_PAYMENTS).cloned().collect())
}

impl Row {
    fn of(transaction: &Transaction, state: State, owners: &Owners) -> Row {
        Row { txid: transaction.txid(), paid: owners.paid(transaction), parties: owners.describe(transaction), state }
    }

    fn height(&self) -> Option<Height> {
        match self.state {
            State::Waiting { .. } => None,
            State::Confirmed { height, .. } | State::Lost { height, .. } => Some(height),
        }
    }

    fn markup(&self) -> Markup {
        let dropped_in = match &self.state {
            State::Lost { block, .. } => Some(block),
            State::Waiting { .. } | State::Confirmed { .. } => None,
        };

        html! {
            tr {
                td {
                    a.undone[dropped_in.is_some()] href=(parts::transaction_path(&self.txid, dropped_in)) {
                        @if let Some(parties) = &self.parties { (parties) } @else { span.hash { (parts::short_id(&self.txid)) } }
                    }
                }
                td.number { (self.paid.short()) " TALLY" }
                @match &self.state {
                    State::Waiting { time, queued_block } => {
                        td { @if *queued_block == 1 { "waits for the next block" } @else { "waits behind payments with higher fees" } }
                        (parts::time_cell(*time))
                    }
                    State::Confirmed { block, height, time, confirmations } => {
                        td {
                            span.good { (parts::count(*confirmations as usize, "confirmation")) }
                            ", in " a href={ "/block/" (block) } { "block " (height) }
                        }
                        (parts::confirmation_time_cell(*height, *time))
                    }
                    State::Lost { verdict, .. } => { td colspan="2" { (verdict) } }
                }
            }
        }
    }
}

/// `waiting` is the number of all unconfirmed transactions.
pub(super) fn markup(rows: &[Row], waiting: usize) -> Markup {
    html! {
        h2 { "Latest payments" }
        @if rows.is_empty() {
            p.faint { "The mempool has none, and neither have the last blocks. This page looks back at most " (LOOK_BACK) " blocks." }
        } @else {
            table.latest { tbody { @for row in rows { (row.markup()) } } }
        }
        @if waiting > MAX_PAYMENTS {
            p { "The " a href="/mempool" { "mempool" } " has " (parts::count(waiting - MAX_PAYMENTS, "more unconfirmed payment")) "." }
        }
    }
}
