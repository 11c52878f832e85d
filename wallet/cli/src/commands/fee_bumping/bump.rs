//! `wallet bump`: the function [`bump`] is the whole path of a fee bump.

use clap::Args;
use serde::Serialize;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_wallet_core::ledger::saturating_sum;
use tally_wallet_core::orders::{Command, OrderId};
use tally_wallet_library::payments::pricing::PricedPayment;
use tally_wallet_library::payments::removal::{Remedy, Removal};
use tally_wallet_library::payments::replacement::{BumpOptions, PlannedBump, Replaceable};
use tally_wallet_library::payments::unconfirmed::WaitingPayment;
use tally_wallet_library::payments::{WaitingError, history};

use super::remake::remake_removed;
use super::{FeeBumpArgs, urgent_pricing};
use crate::commands::Printed;
use crate::commands::paying::{Draft, Session, describe};
use crate::outbid::warn_if_held_back;
use crate::{Context, Result};

/// Replaces an unconfirmed payment by one with a higher fee (RBF).
///
/// Both are attempts of the same [order](tally_wallet_core::orders), and spend the same coins. So at most one of them can confirm.
pub(crate) fn bump(context: &Context, args: &Bump) -> Result<Printed> {
    // A short id needs a sync of its own, which sends nothing.
    let txid = args.common.payment.resolve(context)?;
    let consent = args.common.paying.consent;

    // The session locks the wallet, so that no other process replaces the same payment. Then it syncs, and sends again
    // what the node has forgotten.
    let mut session = Session::open(context, consent)?;

    // 1. Find the payment, its order, its coins, and the fees that a replacement must outbid.
    let payment = WaitingPayment::find(&mut session.online, &session.synced, txid)?;
    let order = payment.find_or_add_order(&session.online.wallet, &mut session.synced)?;
    let original = Replaceable::new(&mut session.online, &session.synced, payment)?;
    if args.keep_descendants
        && let Some(descendant) = descendant_to_raise(&mut session, txid)?
    {
        return Ok(refuse(&session, txid, descendant));
    }

    // 2. Choose the higher fee. It comes from the change or from another coin, or with `--from-payment` from the amount.
    let unsigned = raise_fee(&mut session, order, original, args)?;

    // 3. Sign, and name the later payments that spend the original's change and disappear with it. The replacement
    // stays in memory unless the owner agrees, or has passed `--yes`.
    let signed = session.sign(unsigned)?;
    if args.keep_descendants
        && let Some(just_arrived) = signed.removal.transactions.first()
    {
        return Ok(refuse(&session, txid, just_arrived.txid));
    }
    if consent.dry_run {
        return Ok(signed.into_preview().print(context));
    }
    let approved = session.ask_consent(signed)?;

    // 4. Store it in the wallet file before any node sees it. The original stays there too, because it may still
    // confirm.
    let stored = session.store(approved)?;

    // 5. Broadcast it, and record the node's answer or its lack.
    let mut sent = session.broadcast(stored)?;

    // 6. Make those later payments again, from the change of the replacement.
    remake_removed(&mut session, &mut sent);

    Ok(sent.report_higher_fee(txid, session))
}

#[derive(Debug, Args)]
pub struct Bump {
    /// Take the higher fee from the recipient's amount if the change is not enough, or if there is none (`send … max`)
    #[arg(long)]
    pub from_payment: bool,
    /// For programs that cannot ask: refuse if another transaction would disappear with it
    #[arg(long, hide = true)]
    pub keep_descendants: bool,
    #[command(flatten)]
    pub common: FeeBumpArgs,
}

/// Plans the replacement, and writes the summary that the owner agrees to.
fn raise_fee(session: &mut Session<'_>, order: OrderId, original: Replaceable, args: &Bump) -> Result<Draft> {
    let Session { context, online, synced, .. } = session;
    let fee = &args.common.paying.fee;
    let txid = original.payment.txid;

    let pricing = urgent_pricing(fee, &mut online.nodes)?;
    synced.refuse_if_paid_otherwise(&txid)?;

    let options = BumpOptions { limit: fee.limit(), from_payment: args.from_payment };
    let PlannedBump { priced, recipients } = original.plan_bump(online, pricing, options)?;
    warn_if_held_back(context, &mut online.nodes, &priced);
    let PricedPayment { payment, price } = priced;

    let addresses: Vec<Address> = recipients.into_iter().map(|lock| online.wallet.address_to(lock)).collect();
    let parents = if price.paid.size > 0 { ", but waits for its unconfirmed parents" } else { "" };
    let mut summary = vec![format!("Replace {txid}"), format!("which pays {} now{parents}", original.to_beat.rate)];
    summary.extend(describe(&payment, (&addresses, &context.readable_names()), &price));

    let command = if original.is_cancellation { Command::Cancel(order) } else { Command::Bump(order) };
    Ok(Draft::new(command, payment, summary.join("\n"), "Replace it?").replacing(original))
}

/// The result of `--keep-descendants`, if there are some.
#[derive(Serialize)]
struct Refusal {
    /// The last descendant, if possible one of this wallet. A higher fee for it counts for its ancestors too.
    raise_instead: Txid,
    /// What that one pays to others, if this wallet knows.
    amount: Option<Amount>,
}

fn descendant_to_raise(session: &mut Session<'_>, txid: Txid) -> Result<Option<Txid>> {
    let Session { online, synced, .. } = session;
    let removal = Removal::by_bump(online, synced, txid)?;
    let Some(last) = removal.transactions.first() else { return Ok(None) };

    Ok(Some(match Remedy::avoiding(online, synced, txid, &removal)? {
        Some(Remedy::Bump { txid: own, .. }) if own != txid => own,
        _ => last.txid,
    }))
}

fn refuse(session: &Session<'_>, txid: Txid, descendant: Txid) -> Printed {
    let paid = saturating_sum(history::payees_of(&session.online.wallet, &session.synced, &descendant).into_values());
    let refusal = Refusal { raise_instead: descendant, amount: (paid > Amount::ZERO).then_some(paid) };
    let error = WaitingError::HasDescendant { txid, descendant };
    Printed::new(session.context, &refusal, "Nothing was sent.").but(Some(error.into()))
}
