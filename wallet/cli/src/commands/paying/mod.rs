//! What the commands that pay have in common: they show a [`Plan`], ask the owner,
//! and report the result.
//!
//! | file | what |
//! |---|---|
//! | `summary.rs`, `warnings.rs` | what the owner reads about a plan |
//! | `report.rs` | the result, as text and as JSON |

mod report;
mod summary;
mod warnings;

use tally_wallet_library::sources::Scope;
use tally_wallet_library::spending::{ApprovedPayment, LockedWallet, Plan, SentPayment, SignedPayment};

use crate::options::Consent;
use crate::{Context, Result, prompt};

pub(super) use report::{Remade, Report};
pub(super) use summary::{fee_line, fee_parts};
pub(super) use warnings::warn;

/// Opens the wallet for an ordinary payment.
pub(super) fn open(context: &Context, consent: Consent) -> Result<LockedWallet> {
    Ok(LockedWallet::lock_and_sync(context.online()?, consent.into(), context.sync_options(Scope::Coins))?)
}

/// Shows the payment, and fails unless the owner agrees or has given `--yes`.
pub(super) fn ask_consent(
    context: &Context,
    wallet: &mut LockedWallet,
    signed: SignedPayment,
) -> Result<ApprovedPayment> {
    let plan = &signed.plan;
    if !wallet.needs_consent(plan) {
        warn(context, &plan.warnings);
        return Ok(wallet.approve(signed)?);
    }

    let (below_summary, above): (Vec<_>, Vec<_>) = plan.warnings.iter().partition(|it| warnings::is_below_summary(it));
    warn(context, above);

    let mut text = summary::of(context, plan);
    for warning in warnings::texts(context, below_summary) {
        text.push_str(&format!("\nwarning: {warning}"));
    }
    agree(context, text, summary::question(plan))?;
    Ok(wallet.approve(signed)?)
}

pub(super) fn agree(context: &Context, summary: String, question: &str) -> Result<()> {
    context.notices.say(summary);
    prompt::agree(question, false, "nothing was sent")
}

/// Steps 3 to 5 of [`send`](super::send::send) in one call, but not for a dry run.
pub(super) fn sign_and_send(context: &Context, wallet: &mut LockedWallet, plan: Plan) -> Result<SentPayment> {
    let signed = wallet.sign(plan)?;
    let approved = ask_consent(context, wallet, signed)?;
    let stored = wallet.store(approved)?;
    Ok(wallet.broadcast(stored)?)
}
