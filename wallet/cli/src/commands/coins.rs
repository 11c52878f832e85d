//! `wallet balance`, and `wallet coins`: the single coins behind the balance. The owner can freeze some, and merge small ones.

use std::collections::BTreeSet;
use std::fmt::Display;

use clap::{Args, Subcommand};
use serde::Serialize;
use serde_json::json;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};
use tally_wallet_core::ledger::{
    Balance, ChangeSet, CoinStatus, Label, OwnedCoin, RESTORE_GAP, Snapshot, confirmations, saturating_sum, sum,
};
use tally_wallet_library::payments::{OnlineWallet, SyncedState, Wallet, WalletError, note_payment};
use tally_wallet_library::sources::{NodesError, Scope};

use super::paying;
use super::policy::{ListedPolicy, holdings};
use super::transfers::{Summary, send_transfers};
use super::{Printed, look};
use crate::error::SweepError;
use crate::formats::{render, text_or};
use crate::ids::{TypedCoin, resolve_coins};
use crate::options::{Paying, pasted};
use crate::{Context, Result};

#[derive(Debug, Args)]
pub struct CoinsArgs {
    /// Without an action the coins are listed.
    #[command(subcommand)]
    pub action: Option<CoinsAction>,
}

#[derive(Debug, Subcommand)]
pub enum CoinsAction {
    /// Exclude coins from spending
    Freeze(CoinList),
    /// Let coins be spent again
    Unfreeze(CoinList),
    /// Merge many small coins into a few large ones, so that one transaction can spend them all. Everybody can see then
    /// that they belong together
    Merge(Paying),
}

#[derive(Debug, Args)]
pub struct CoinList {
    /// Coins, as `wallet coins` names them
    #[arg(value_name = "TXID:INDEX", required = true, value_parser = pasted::<TypedCoin>)]
    pub coins: Vec<TypedCoin>,
}

/// See [`Balance`] for what each part counts.
#[derive(Serialize)]
struct ShownBalance {
    confirmed: Amount,
    pending: Amount,
    immature: Amount,
    /// What `send ADDRESS max` would take, including its fee.
    spendable: Amount,
    /// What it would also take if the owner had not frozen it.
    frozen: Amount,
    /// Coins of policies that the wallet takes part in. They do not belong to it alone, so they are not counted above.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    policies: Vec<ListedPolicy>,
}

pub(crate) fn show_balance(context: &Context) -> Result<Printed> {
    let (OnlineWallet { wallet, mut nodes }, SyncedState { snapshot, .. }) = look(context, Scope::Coins)?;
    let balance = Balance::of(&snapshot.coins, snapshot.height, wallet.params.coinbase_maturity);
    let Balance { confirmed, pending, immature } = balance.ok_or(NodesError::Overflow)?;
    let (spendable, frozen) = (sum(&wallet.spendable(&snapshot)), wallet.withheld(&snapshot).frozen);
    let far = wallet.out_of_reach(&snapshot);
    if far > Amount::ZERO {
        context.notices.warning(format_args!(
            "a wallet restored from the recovery phrase would not find {far} TALLY of this, because more than {RESTORE_GAP} unused addresses come before \
             them. Send them to yourself, or restore with a larger --gap"
        ));
    }
    let policies = match holdings(&wallet, &mut nodes) {
        Err(WalletError::Nodes(error)) if error.needs_node() => {
            context.notices.note("coins of policies are not shown: light mode cannot find them");
            Vec::new()
        }
        result => result?,
    };

    let balance = ShownBalance { confirmed, pending, immature, spendable, frozen, policies };
    let all = balance.rows(|_| true).join("\n");
    let mut filled = balance.rows(|amount| amount > Amount::ZERO);
    if filled.is_empty() {
        filled.push(balance_row("spendable", spendable));
    }
    Ok(Printed::new(context, &balance, all).on_terminal(filled.join("\n")))
}

impl ShownBalance {
    /// The rows with an amount that `is_shown` accepts.
    fn rows(&self, is_shown: fn(Amount) -> bool) -> Vec<String> {
        let own = [
            ("confirmed", self.confirmed),
            ("pending", self.pending),
            ("immature", self.immature),
            ("spendable", self.spendable),
            ("frozen", self.frozen),
        ];
        let own = own.into_iter().filter(|(_, amount)| is_shown(*amount));
        let mut rows: Vec<String> = own.map(|(name, amount)| balance_row(name, amount)).collect();

        for policy in self.policies.iter().filter(|policy| is_shown(policy.confirmed) || is_shown(policy.pending)) {
            let pending = match policy.pending {
                Amount::ZERO => String::new(),
                pending => format!(", {pending} pending"),
            };
            rows.push(format!("{}{pending}  (policy)", balance_row(&policy.name, policy.confirmed)));
        }
        rows
    }
}

fn balance_row(name: impl Display, amount: Amount) -> String {
    format!("{name:<9}  {amount:>17} TALLY")
}

#[derive(Serialize)]
struct ShownCoin {
    txid: Txid,
    index: u32,
    value: Amount,
    address: Address,
    #[serde(skip_serializing_if = "Option::is_none")]
    label: Option<Label>,
    height: Option<Height>,
    confirmations: u32,
    status: &'static str,
    coinbase: bool,
    frozen: bool,
    /// Whether a payment may use it now.
    spendable: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    matures_at: Option<Height>,
    #[serde(skip_serializing_if = "Option::is_none")]
    spent_by: Option<Txid>,
}

pub(crate) fn show_or_change_coins(context: &Context, options: &CoinsArgs) -> Result<Printed> {
    match &options.action {
        None => list(context),
        Some(CoinsAction::Freeze(list)) => freeze(context, &resolve_coins(context, &list.coins)?),
        Some(CoinsAction::Unfreeze(list)) => set_frozen(
            context,
            &mut context.meet_deadlines_of(context.open()?),
            &resolve_coins(context, &list.coins)?,
            false,
        ),
        Some(CoinsAction::Merge(options)) => merge_coins(context, options),
    }
}

fn list(context: &Context) -> Result<Printed> {
    let (OnlineWallet { mut wallet, .. }, SyncedState { snapshot, .. }) = look(context, Scope::Coins)?;
    let spendable: BTreeSet<OutPoint> = wallet.spendable(&snapshot).iter().map(|coin| coin.outpoint).collect();
    let show = |coin| show(&mut wallet, &snapshot, &spendable, coin);
    let mut coins: Vec<ShownCoin> = snapshot.coins.iter().map(show).collect::<Result<_, _>>()?;
    coins.sort_by(|a, b| b.value.cmp(&a.value).then((a.txid, a.index).cmp(&(b.txid, b.index))));
    let row = |coin: &ShownCoin| {
        let outpoint = OutPoint { txid: coin.txid, index: coin.index };
        let status = if coin.frozen { format!("{}, frozen", coin.status) } else { coin.status.to_owned() };
        let (height, label) = (text_or(&coin.height, "-"), text_or(&coin.label, ""));
        [coin.value.to_string(), status, height, outpoint.to_string(), label]
    };
    let has_labels = coins.iter().any(|coin| coin.label.is_some());
    let heading = [">TALLY", "status", ">height", "coin", if has_labels { "label" } else { "" }];
    Ok(Printed::new(context, &coins, render(heading, coins.iter().map(row))))
}

/// Refuses a coin that does not exist: a mistyped one would protect nothing.
fn freeze(context: &Context, coins: &[OutPoint]) -> Result<Printed> {
    let (OnlineWallet { mut wallet, mut nodes }, SyncedState { snapshot, .. }) = look(context, Scope::Coins)?;
    let known: BTreeSet<OutPoint> = snapshot.coins.iter().map(|coin| coin.outpoint).collect();
    if let Some(coin) = coins.iter().find(|coin| !known.contains(coin)) {
        return Err(WalletError::NoSuchCoin { coin: *coin }.into());
    }
    let shown = set_frozen(context, &mut wallet, coins, true)?;
    for coin in coins {
        note_payment(&mut wallet, &mut nodes, &coin.txid);
    }
    Ok(shown)
}

fn set_frozen(context: &Context, wallet: &mut Wallet, coins: &[OutPoint], frozen: bool) -> Result<Printed> {
    let mut changes = ChangeSet::default();
    coins.iter().for_each(|coin| changes.merge(ChangeSet::freeze(*coin, frozen)));
    wallet.file.update(&changes)?;
    let coins: Vec<String> = coins.iter().map(OutPoint::to_string).collect();
    let what = if frozen { "is frozen: no transaction will spend it" } else { "may be spent" };
    let lines: Vec<String> = coins.iter().map(|coin| format!("{coin} {what}")).collect();
    Ok(Printed::new(context, &json!({ "coins": coins, "frozen": frozen }), lines.join("\n")))
}

fn show(
    wallet: &mut Wallet,
    snapshot: &Snapshot,
    spendable: &BTreeSet<OutPoint>,
    coin: &OwnedCoin,
) -> Result<ShownCoin> {
    let (status, matures_at) = match coin.status(snapshot.height, wallet.params.coinbase_maturity) {
        CoinStatus::Confirmed => ("confirmed", None),
        CoinStatus::Pending => ("pending", None),
        CoinStatus::Immature { matures_at } => ("immature", Some(matures_at)),
        CoinStatus::Spent { .. } => ("spent", None),
    };
    let address = wallet.address_at(coin.path)?;
    Ok(ShownCoin {
        txid: coin.outpoint.txid,
        index: coin.outpoint.index,
        value: coin.value,
        label: wallet.file.state().label_of_output(&coin.outpoint, &address.lock).cloned(),
        address,
        height: coin.height,
        confirmations: confirmations(coin.height, snapshot.height),
        status,
        coinbase: coin.coinbase,
        frozen: wallet.file.state().frozen.contains(&coin.outpoint),
        spendable: spendable.contains(&coin.outpoint),
        matures_at,
        spent_by: coin.spent_by,
    })
}

const WAIT: &str = "A transaction that spends several of the merged coins may have to wait for the next block.";

fn merge_coins(context: &Context, options: &Paying) -> Result<Printed> {
    let mut wallet = paying::open(context, options.consent)?;
    let transfers = wallet.plan_merge(options.fee.into())?;
    if transfers.plans.is_empty() {
        return Err(SweepError::NothingToMerge.into());
    }

    let summary = Summary {
        verb: "Merge",
        question: "Merge them?",
        there: saturating_sum([transfers.amount(), transfers.fee(), transfers.postponed]),
        reasons: Vec::new(),
        policies: Vec::new(),
        // Nodes limit the size of unconfirmed transactions that depend on each other, to little more than that of one.
        advice: (transfers.plans.len() > 1 && !options.consent.dry_run).then_some(WAIT),
    };
    send_transfers(context, &mut wallet, transfers, summary)
}
