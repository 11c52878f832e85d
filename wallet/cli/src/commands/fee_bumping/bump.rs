//! `wallet bump`: the function [`bump`] is the whole path of a fee bump.

use clap::Args;
use serde::Serialize;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_wallet_core::ledger::saturating_sum;
use tally_wallet_library::payments::{WaitingError, history};
use tally_wallet_library::spending::{FeeRequest, LockedWallet, Remedy, Removal};

use super::{FeeBumpArgs, remake_removed};
use crate::commands::Printed;
use crate::commands::paying::{self, Report, ask_consent};
use crate::{Context, Result};

/// Replaces an unconfirmed payment by one with a higher fee (RBF).
///
/// Both are attempts of the same [order](tally_wallet_core::orders), and spend the same coins. So at most one of them can confirm.
pub(crate) fn bump(context: &Context, args: &Bump) -> Result<Printed> {
    // A short id needs a sync of its own, which sends nothing.
    let txid = args.common.payment.resolve(context)?;
    let paying = &args.common.paying;

    // Lock the wallet, so that no other process replaces the same payment. Then sync, and send again what the node has
    // forgotten.
    let mut wallet = paying::open(context, paying.consent)?;

    // 1. Find the payment, its order, its coins, and the fees that a replacement must outbid.
    let original = wallet.find_original(txid)?;
    if args.keep_descendants
        && let Some(descendant) = descendant_to_raise(&mut wallet, txid)?
    {
        return Ok(refuse(context, &wallet, txid, descendant));
    }

    // 2. Choose the higher fee. It comes from the change or from another coin, or with `--from-payment` from the amount.
    // The plan names the later payments that spend the original's change, and disappear with it.
    let plan = wallet.plan_bump(original, paying.fee.into(), args.from_payment)?;
    if args.keep_descendants
        && let Some(just_arrived) = plan.removal.transactions.first()
    {
        return Ok(refuse(context, &wallet, txid, just_arrived.txid));
    }

    // 3. Sign. The replacement stays in memory unless the owner agrees, or has passed `--yes`.
    let signed = wallet.sign(plan)?;
    if paying.consent.dry_run {
        return Ok(Report::preview(context, &signed));
    }
    let approved = ask_consent(context, &mut wallet, signed)?;

    // 4. Store it in the wallet file before any node sees it. The original stays there too, because it may still
    // confirm.
    let stored = wallet.store(approved)?;

    // 5. Broadcast it, and record the node's answer or its lack.
    let sent = wallet.broadcast(stored)?;

    // 6. Make those later payments again, from the change of the replacement.
    let report = remake_removed(context, &mut wallet, sent);

    Ok(report.finish_higher_fee(txid, context, wallet))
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

/// The result of `--keep-descendants`, if there are some.
#[derive(Serialize)]
struct Refusal {
    /// The last descendant, if possible one of this wallet. A higher fee for it counts for its ancestors too.
    raise_instead: Txid,
    /// What that one pays to others, if this wallet knows.
    amount: Option<Amount>,
}

fn descendant_to_raise(wallet: &mut LockedWallet, txid: Txid) -> Result<Option<Txid>> {
    let LockedWallet { online, synced, .. } = wallet;
    let removal = Removal::by_bump(online, synced, txid)?;
    let Some(last) = removal.transactions.first() else { return Ok(None) };

    Ok(Some(match Remedy::avoiding(online, synced, txid, &removal, FeeRequest::default())? {
        Some(Remedy::Bump { txid: own, .. }) if own != txid => own,
        _ => last.txid,
    }))
}

fn refuse(context: &Context, wallet: &LockedWallet, txid: Txid, descendant: Txid) -> Printed {
    let paid = saturating_sum(history::payees_of(&wallet.online.wallet, &wallet.synced, &descendant).into_values());
    let refusal = Refusal { raise_instead: descendant, amount: (paid > Amount::ZERO).then_some(paid) };
    let error = WaitingError::HasDescendant { txid, descendant };
    Printed::new(context, &refusal, "Nothing was sent.").but(Some(error.into()))
}
