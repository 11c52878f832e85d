//! The top of the page of a testnet's person: the balance and the newest payments of the whole wallet. One address has
//! only a part of them, because each change goes to a new address.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use serde::Serialize;
use tally_local::testnet::address_list;
use tally_node_core::chain::store::StoreError;
use tally_node_store::Store;
use tally_present::owners::Owners;
use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};

use super::App;
use crate::machine::task::blocking;
use crate::rpc::methods::address::summarize;
use crate::web::parts::{self, Result};

const PAYMENTS: usize = 10;

#[derive(Serialize)]
pub(super) struct PersonsWallet {
    /// With the mempool, as in `tally show NAME`.
    balance: Amount,
    /// Whether `balance` includes all coins.
    whole_balance: bool,
    unconfirmed: Amount,
    /// Newest first.
    payments: Vec<PaymentRow>,
}

#[derive(Serialize)]
struct PaymentRow {
    txid: Txid,
    /// `None` while it is unconfirmed.
    height: Option<Height>,
    /// `alice → bob`. `None` for a coinbase.
    parties: Option<String>,
    /// What the person has paid without the change, or what they have received.
    paid: Amount,
    #[serde(skip)]
    is_payer: bool,
}

/// `None` unless this is the published address of a person of the local testnet.
pub(super) async fn read(app: &App, address: &Address, owners: Owners) -> Result<Option<PersonsWallet>> {
    let Some((dir, name)) = app.testnet_dir().zip(owners.names().of(&address.lock)) else { return Ok(None) };

    let list = dir.join(format!("{name}.wallet{}", address_list::ENDING));
    let listed = blocking(move || address_list::read(&list)).await?.unwrap_or_default();

    // The list may be missing, damaged or cut short.
    let is_whole_list = listed.contains(&address.lock) && listed.len() < address_list::MAX_LOCKS;
    let own = listed.into_iter().filter(|lock| owners.of(lock) == Some(name)).chain([address.lock]);
    let addresses = own.map(|lock| (lock, Address::new(address.prefix.clone(), lock))).collect();

    // This fails while blocks come faster than it can count. The page then shows the one address.
    let Ok(summary) = summarize(&app.context, addresses).await else { return Ok(None) };

    let used: BTreeSet<LockHash> = summary.used.iter().map(|address| address.lock).collect();
    let unconfirmed = newest_unconfirmed(app, used.clone()).await?;
    let payments = app.context.read(move |store| newest_payments(store, &unconfirmed, &used, &owners)).await??;

    // A wallet that was never used has no list yet, and no change either.
    let has_never_paid = payments.len() < PAYMENTS && !payments.iter().any(|row| row.is_payer);

    Ok(Some(PersonsWallet {
        balance: summary.balance,
        whole_balance: summary.is_whole_balance && (is_whole_list || has_never_paid),
        unconfirmed: summary.unconfirmed,
        payments,
    }))
}

async fn newest_unconfirmed(app: &App, locks: BTreeSet<LockHash>) -> Result<Vec<Transaction>> {
    let newest = app.context.node.call(move |core, _| {
        let entries = locks.iter().flat_map(|lock| core.node.mempool().entries_by_lock(lock));
        let in_order: BTreeMap<_, _> = entries.map(|entry| (Reverse(entry.sequence), entry)).collect();
        in_order.into_values().take(PAYMENTS).map(|entry| Transaction::clone(&entry.transaction)).collect()
    });
    Ok(newest.await?)
}

fn newest_payments(
    store: &Store,
    unconfirmed: &[Transaction],
    locks: &BTreeSet<LockHash>,
    owners: &Owners,
) -> Result<Vec<PaymentRow>, StoreError> {
    let row = |transaction: &Transaction, height: Option<Height>| {
        let own = transaction.outputs.iter().filter(|output| locks.contains(&output.lock)).map(|output| output.value);
        let is_payer = transaction.inputs.iter().any(|input| locks.contains(&input.witness.policy.hash()));
        let paid = if is_payer { owners.paid(transaction) } else { parts::sum(own) };
        PaymentRow { txid: transaction.txid(), height, parties: owners.describe(transaction), paid, is_payer }
    };

    let mut places = BTreeSet::new();
    for lock in locks {
        places.extend(store.view().history_before(lock, None, PAYMENTS)?.into_iter().map(|(place, _)| place));
    }

    let mut rows: Vec<PaymentRow> = unconfirmed.iter().map(|transaction| row(transaction, None)).collect();
    for place in places.into_iter().rev().take(PAYMENTS) {
        let Some(transaction) = store.transaction_at(place)? else { continue };
        let confirmed = row(&transaction, Some(place.height));

        // A block may have come since the mempool was read.
        rows.retain(|other| other.txid != confirmed.txid);
        rows.push(confirmed);
    }

    rows.truncate(PAYMENTS);
    Ok(rows)
}

impl PersonsWallet {
    pub(super) fn markup(&self) -> Markup {
        let headings =
            html! { th { "Payment" } th.number { "Paid (TALLY)" } th.number { "Height" } th { "Transaction" } };
        let rows = html! {
            @for row in &self.payments {
                tr {
                    td { (row.parties.as_deref().unwrap_or("new coins")) }
                    td.number { (row.paid) }
                    td.number { @if let Some(height) = row.height { (parts::block_at(height)) } @else { span.warn { "unconfirmed" } } }
                    td { (parts::transaction(&row.txid, None)) }
                }
            }
        };

        html! {
            div.panel {
                dl {
                    dt { "Balance" } dd {
                        @if !self.whole_balance { span.warn { "at least " } }
                        strong { (parts::amount(self.balance)) } " at all its addresses"
                        @if self.unconfirmed > Amount::ZERO { ", " (parts::amount(self.unconfirmed)) " of it unconfirmed" }
                    }
                }
            }
            @if !self.payments.is_empty() { h2 { "Newest payments" } (parts::table(&headings, &rows)) }
        }
    }
}
