//! The balance and the coins of an address, or of a person of the local testnet.

use std::cmp::Reverse;

use serde_json::json;
use tally_primitives::address::Address;
use tally_primitives::flow::CoinState;
use tally_primitives::units::{Amount, Height};
use tally_process::signs;
use tally_rpc::address::AddressUtxo;

use super::source::Source;
use super::{MAX_ROWS, Result, Shown, left_out, short};
use crate::files::notice;
use crate::ledger::{OwnedCoin, saturating_sum};
use crate::payments::OnlineWallet;
use crate::program::args::Global;
use crate::program::flow::counted;
use crate::program::{self, Context, table};
use crate::sources::Scope;

pub fn of_address(source: &Source, address: &Address) -> Result<Shown> {
    let coins = source.node.address_utxos(std::slice::from_ref(address))?.utxos;
    let name = source.names.of(&address.lock).map(|name| format!(" of {name}")).unwrap_or_default();
    Ok(list(source, &format!("This address{name}"), address, coins))
}

/// A person's change goes to new addresses, and only that person's wallet knows them.
pub fn of_person(source: &Source, address: &Address) -> Result<Shown> {
    let (Some(testnet), Some(node), Some(name)) = (&source.testnet, &source.local, source.names.of(&address.lock))
    else {
        return of_address(source, address);
    };
    let options = Global {
        wallet: Some(testnet.dir().join(format!("{name}.wallet"))),
        rpc: vec![node.rpc.clone()],
        cookie: vec![node.cookie.clone()],
        background: true,
        ..Global::default()
    };

    match coins_of_wallet(options) {
        Ok(coins) => Ok(list(source, &name.to_string(), address, coins)),
        Err(error) => {
            notice::note(format_args!("this is only the first address of {name}: {error}"));
            of_address(source, address)
        }
    }
}

fn coins_of_wallet(options: Global) -> program::Result<Vec<AddressUtxo>> {
    tally_process::system::forbid_core_dumps();
    let OnlineWallet { mut wallet, mut nodes } = Context::resolve(options)?.online()?;

    // Looking must not carry a payment to the other side of a split.
    wallet.may_resend = false;
    wallet.is_dry_run = true;
    let snapshot = wallet.sync(&mut nodes, Scope::Coins)?;

    let describe = |coin: &OwnedCoin| AddressUtxo {
        txid: coin.outpoint.txid,
        index: coin.outpoint.index,
        address: wallet.address_to(coin.lock),
        value: coin.value,
        height: coin.height,
        coinbase: coin.coinbase,
        spent_by: coin.spent_by,
    };
    Ok(snapshot.coins.iter().map(describe).collect())
}

fn list(source: &Source, owner: &str, address: &Address, mut coins: Vec<AddressUtxo>) -> Shown {
    coins.retain(|coin| coin.spent_by.is_none());
    coins.sort_by_key(|coin| (coin.height.map(Reverse), coin.txid, coin.index));
    let balance = saturating_sum(coins.iter().map(|coin| coin.value));
    let unconfirmed = saturating_sum(coins.iter().filter(|coin| coin.height.is_none()).map(|coin| coin.value));

    let remark =
        if unconfirmed > Amount::ZERO { format!(", {} of it unconfirmed", unconfirmed.short()) } else { String::new() };
    let headline = format!("{owner} has {} TALLY in {}{remark}", balance.short(), counted(coins.len(), "coin"));
    let mut lines = vec![headline, address.to_string()];
    if !coins.is_empty() {
        lines.push(String::new());
        lines.push(table::render(["", ">TALLY", "id", "made in"], coins.iter().take(MAX_ROWS).map(row)));
    }
    lines.extend(left_out(coins.len()));

    let name = source.names.of(&address.lock);
    let json =
        json!({ "name": name, "address": address, "balance": balance, "unconfirmed": unconfirmed, "coins": coins });
    Shown { lines, json }
}

fn row(coin: &AddressUtxo) -> [String; 4] {
    let state = if coin.height.is_some() { CoinState::Unspent } else { CoinState::Waiting };
    let sign = signs::coin(state, coin.coinbase && coin.height > Some(Height::GENESIS)).to_string();
    let origin = coin.height.map_or_else(|| "the mempool".to_owned(), |height| format!("block {height}"));
    [signs::shown(&sign).into_owned(), coin.value.to_string(), format!("{}:{}", short(&coin.txid), coin.index), origin]
}
