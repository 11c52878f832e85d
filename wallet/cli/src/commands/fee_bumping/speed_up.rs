//! `wallet speed-up` leaves a payment as it is. The wallet spends one of its outputs, to itself, with a fee that is
//! enough for both (child pays for parent). Miners can include the child only together with its parent, so this works
//! for payments from others too. If the node refuses the wallet's own payment alone, it gets both as a package.
//! Light mode cannot send packages.

use tally_primitives::hash::Txid;
use tally_primitives::units::FeeRate;
use tally_wallet_core::ledger::OwnedCoin;
use tally_wallet_core::orders::{Command, Terms};
use tally_wallet_core::plan::{FeeLimit, Request};
use tally_wallet_library::payments::pricing::{
    PricedPayment, Pricing, RateSource, if_short, incremental_rate, step_above,
};
use tally_wallet_library::payments::removal::Remedy;
use tally_wallet_library::payments::unconfirmed::WaitingPayment;
use tally_wallet_library::payments::{OnlineWallet, SyncedState, WaitingError, WalletError};

use super::{FeeBumpArgs, added_coins, urgent_pricing};
use crate::commands::Printed;
use crate::commands::paying::{Draft, Session};
use crate::{Context, ProgramError, Result};

pub(crate) fn speed_up(context: &Context, args: &FeeBumpArgs) -> Result<Printed> {
    let txid = args.payment.resolve(context)?;
    let consent = args.paying.consent;
    let fee = &args.paying.fee;
    let mut session = Session::open(context, consent)?;

    // 1. Find the payment, and the output that the child will spend.
    let Session { online, synced, .. } = &mut session;
    let parent = WaitingPayment::find(online, synced, txid)?;
    synced.refuse_if_paid_otherwise(&txid)?;
    let output = match parent.best_output(&online.wallet, &synced.snapshot) {
        Ok(output) => output,
        Err(source) => return Err(ProgramError::NoFreeOutput { source, instead: Remedy::find(online, synced, txid)? }),
    };

    // 2. Choose the fee rate. Here a rate that the owner names is that of child and ancestors together.
    let mut pricing = match fee.fee_rate {
        Some(rate) => Pricing::flat(rate, RateSource::Given),
        None => urgent_pricing(fee, &mut online.nodes)?,
    };
    let paid = parent.prepare_child(&mut pricing, synced, &mut online.nodes)?;
    pricing.raise_to(step_above(paid, incremental_rate(&mut online.nodes)?));
    let wanted = pricing.usual().rate;
    if paid >= wanted {
        return Err(WaitingError::FastEnough { txid, rate: paid, wanted }.into());
    }

    // 3. Plan the child. It gets an order of its own, without recipients.
    let child = plan_child(&mut session, &parent, output, pricing, fee.limit())?;
    let summary = summary(&session.synced, txid, paid, &child);
    let command = Command::Broadcast { terms: Terms::default(), displaces: Vec::new() };

    // 4. Sign, ask, store and broadcast, as `send` does.
    let draft = Draft { earlier: Some(txid), ..Draft::new(command, child.payment, summary, "Send it?") };
    let sent = session.sign_and_send(draft)?;
    Ok(sent.report_higher_fee(txid, session))
}

fn plan_child(
    session: &mut Session<'_>,
    parent: &WaitingPayment,
    output: OwnedCoin,
    mut pricing: Pricing,
    limit: FeeLimit,
) -> Result<PricedPayment> {
    let OnlineWallet { wallet, nodes } = &mut session.online;
    let snapshot = &session.synced.snapshot;

    let must_spend = vec![output];
    let to = wallet.lock_back(snapshot, &must_spend)?;
    let mut request = Request { must_spend, ..Request::all_to(to, pricing.usual().rate, limit) };

    // If the payment brought too little to pay for both, another coin helps.
    let planned = if_short(pricing.plan(nodes, &request, &[]), || {
        request.must_spend.extend(parent.other_coins(wallet, snapshot).into_iter().max_by_key(|coin| coin.value));
        pricing.plan(nodes, &request, &[])
    });
    let child = planned.map_err(|error| error.with_withheld(wallet.withheld(snapshot)))?;

    // The usual limit counts that coin as sent, although only the payment is at stake.
    // So the fee for an incoming payment must not exceed what it brings, unless `--max-fee` allows that.
    let fee = child.payment.fee;
    match parent.received_from_others(wallet) {
        Some(received) if limit == FeeLimit::Usual && fee > received => {
            Err(WalletError::FeeAboveReceived { fee, received }.into())
        }
        _ => Ok(child),
    }
}

/// `paid` is the rate of the parent so far.
fn summary(synced: &SyncedState, parent: Txid, paid: FeeRate, child: &PricedPayment) -> String {
    let PricedPayment { payment, price } = child;
    let mut lines = vec![
        format!("Speed up {parent}"),
        format!("from {paid}, with its unconfirmed ancestors, to {}: {}", price.rate, price.source),
        format!(
            "Fee     {:>17} TALLY  ({} bytes, and {} for parents)",
            payment.fee,
            payment.size,
            price.fee_for_parents()
        ),
        format!("Back    {:>17} TALLY", payment.amount()),
    ];
    lines.extend(added_coins(payment, |coin| coin.txid == parent));

    if let Some(order) = synced.book().order_with(&parent).filter(|_| !synced.view().has(&parent)) {
        lines.push(format!("The node lacks that transaction, so this sends both, and pays order {}.", order.id()));
    }
    lines.join("\n")
}
