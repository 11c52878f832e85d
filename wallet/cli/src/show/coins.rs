//! The balance and the coins of an address, or of a person of the local testnet.
//!
//! A miner may have a million coins, so the text comes from the node's summary. All coins are needed only for
//! `--json`, or if the node has no exact summary.

use std::cmp::Reverse;

use serde_json::json;
use tally_present::drawing;
use tally_present::flow::CoinState;
use tally_present::human::counted;
use tally_primitives::address::Address;
use tally_primitives::units::{Amount, Height};
use tally_process::signs;
use tally_rpc::address::{AddressSummary, AddressUtxo};
use tally_wallet_core::keys::{KeyPath, Keychain};
use tally_wallet_core::ledger::{OwnedCoin, saturating_sum};
use tally_wallet_library::payments::{OnlineWallet, OrderHandling, SyncOptions};
use tally_wallet_library::sources::{MAX_ADDRESSES, Scope};

use super::source::Source;
use super::{MAX_ROWS, Result, Shown, findable, left_out};
use crate::options::Global;
use crate::{Context, Notices, table};

pub fn of_address(source: &Source, address: &Address, lists_all: bool) -> Result<Shown> {
    let addresses = std::slice::from_ref(address);
    let summary = if lists_all { None } else { ask_for_summary(source, addresses) };
    let coins = match summary {
        Some(summary) => summary,
        None => source.node.address_utxos(addresses).map(|all| summarize(all.utxos, all.height))?,
    };

    let name = source.owners.of(&address.lock).map(|name| format!(" of {name}")).unwrap_or_default();
    Ok(list(source, &format!("This address{name}"), address, &coins))
}

/// A person's change goes to new addresses, and only that person's wallet knows them.
pub fn of_person(source: &Source, address: &Address, lists_all: bool) -> Result<Shown> {
    let (Some(testnet), Some(node), Some(name)) = (&source.testnet, &source.local, source.owners.of(&address.lock))
    else {
        return of_address(source, address, lists_all);
    };
    let options = Global {
        wallet: Some(testnet.dir().join(format!("{name}.wallet"))),
        rpc: vec![node.rpc.clone()],
        cookie: vec![node.cookie.clone()],
        background: true,
        ..Global::default()
    };

    match coins_of_wallet(source, options, lists_all) {
        Ok(coins) => Ok(list(source, &name.to_string(), address, &coins)),
        Err(error) => {
            Notices::default().note(format_args!("this is only the first address of {name}: {error}"));
            of_address(source, address, lists_all)
        }
    }
}

/// `None` if the node has no exact summary. If it does not answer at all, the query for all coins reports that.
fn ask_for_summary(source: &Source, addresses: &[Address]) -> Option<AddressSummary> {
    let summary: AddressSummary =
        source.node.call("getaddresssummary", vec![json!({ "addresses": addresses })]).ok()?;
    summary.is_whole_balance.then_some(summary)
}

/// Asks about more and more addresses, until a whole gap of them is unused.
fn summary_of_wallet(source: &Source, context: &Context) -> crate::Result<Option<AddressSummary>> {
    let mut wallet = context.open_without_cache()?;
    if wallet.file.state().first_gap.is_some() {
        return Ok(None);
    }

    let mut rows = wallet.file.state().rows;
    loop {
        let row = |keychain| (0..rows[keychain].horizon()).map(move |index| KeyPath { keychain, index });
        let paths: Vec<KeyPath> = Keychain::ALL.into_iter().flat_map(row).collect();
        if paths.len() > MAX_ADDRESSES {
            return Ok(None);
        }
        let mut addresses = Vec::new();
        for path in &paths {
            addresses.push(wallet.address_at(*path)?);
        }
        let Some(summary) = ask_for_summary(source, &addresses) else { return Ok(None) };

        let asked = rows;
        for (path, _) in paths.iter().zip(&addresses).filter(|(_, address)| summary.used.contains(address)) {
            let row = &mut rows[path.keychain];
            row.used = row.used.max(path.index + 1);
        }
        if Keychain::ALL.into_iter().all(|keychain| rows[keychain].horizon() == asked[keychain].horizon()) {
            return Ok(Some(summary));
        }
    }
}

fn coins_of_wallet(source: &Source, options: Global, lists_all: bool) -> crate::Result<AddressSummary> {
    tally_process::system::forbid_core_dumps();
    let context = Context::resolve(options, &Notices::default())?;
    if !lists_all && let Some(summary) = summary_of_wallet(source, &context)? {
        return Ok(summary);
    }
    let OnlineWallet { mut wallet, mut nodes } = context.online()?;

    // Looking must not carry a payment to the other side of a split.
    let options = SyncOptions { orders: OrderHandling::Observe, ..context.sync_options(Scope::Coins) };
    let snapshot = wallet.sync(&mut nodes, options)?.snapshot;

    let describe = |coin: &OwnedCoin| AddressUtxo {
        txid: coin.outpoint.txid,
        index: coin.outpoint.index,
        address: wallet.address_to(coin.lock),
        value: coin.value,
        height: coin.height,
        coinbase: coin.coinbase,
        spent_by: coin.spent_by,
    };
    Ok(summarize(snapshot.coins.iter().map(describe).collect(), snapshot.height))
}

/// The parts of a summary that [`list`] shows, with every coin.
fn summarize(mut coins: Vec<AddressUtxo>, height: Height) -> AddressSummary {
    coins.retain(|coin| coin.spent_by.is_none());
    coins.sort_by_key(|coin| (coin.height.map(Reverse), coin.txid, coin.index));
    let balance = saturating_sum(coins.iter().map(|coin| coin.value));
    let unconfirmed = saturating_sum(coins.iter().filter(|coin| coin.height.is_none()).map(|coin| coin.value));

    AddressSummary {
        height,
        balance,
        is_whole_balance: true,
        unconfirmed,
        coin_count: coins.len(),
        is_whole_count: true,
        newest: coins,
        ..AddressSummary::default()
    }
}

fn list(source: &Source, owner: &str, address: &Address, summary: &AddressSummary) -> Shown {
    let AddressSummary { balance, unconfirmed, coin_count, .. } = *summary;
    let coins = &summary.newest;
    let at_least = if summary.is_whole_count { "" } else { "at least " };
    let remark =
        if unconfirmed > Amount::ZERO { format!(", {} of it unconfirmed", unconfirmed.short()) } else { String::new() };
    let headline =
        format!("{owner} has {} TALLY in {at_least}{}{remark}", balance.short(), counted(coin_count, "coin"));

    let mut lines = vec![headline, address.to_string()];
    if !coins.is_empty() {
        lines.push(String::new());
        let rows = coins.iter().take(MAX_ROWS).map(|coin| row(coin, summary.height));
        lines.push(table::render(["", ">TALLY", "id", "made in"], rows));
    }
    if summary.is_whole_count {
        lines.extend(left_out(coin_count));
    } else {
        lines.push("  --json lists all of them".to_owned());
    }

    let name = source.owners.of(&address.lock);
    let json =
        json!({ "name": name, "address": address, "balance": balance, "unconfirmed": unconfirmed, "coins": coins });
    Shown { lines, json }
}

fn row(coin: &AddressUtxo, tip: Height) -> [String; 4] {
    let state = if coin.height.is_some() { CoinState::Unspent } else { CoinState::Waiting };
    let sign = drawing::coin(state, coin.coinbase && coin.height > Some(Height::GENESIS)).to_string();
    let origin = coin.height.map_or_else(|| "the mempool".to_owned(), |height| format!("block {height}"));
    [
        signs::shown(&sign).into_owned(),
        coin.value.to_string(),
        format!("{}:{}", findable(&coin.txid, tip), coin.index),
        origin,
    ]
}
