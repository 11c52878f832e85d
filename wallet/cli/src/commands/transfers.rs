//! What `sweep` and `coins merge` have in common: many transactions, with one summary, one question and one result.

use serde::Serialize;
use tally_primitives::encode;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_process::tally::examples_in;
use tally_wallet_core::ledger::saturating_sum;
use tally_wallet_core::orders::FINAL_DEPTH;
use tally_wallet_library::payments::WalletError;
use tally_wallet_library::spending::{LockedWallet, Plan, SignedPayment, TransferPlans};

use super::paying::{agree, fee_line};
use super::{Printed, sent_in};
use crate::notices::Progress;
use crate::saved_output::BEFORE_UNSENT;
use crate::{Context, Result};

/// So few transactions take only a moment.
const FEW_TRANSACTIONS: usize = 3;

/// What a command says about its transfers, apart from their amounts.
pub(super) struct Summary {
    pub verb: &'static str,
    pub question: &'static str,
    /// The sum of the coins that the owner has asked for.
    pub there: Amount,
    /// Why some of them stay.
    pub reasons: Vec<String>,
    pub policies: Vec<LeftInPolicy>,
    /// What the owner should know afterwards.
    pub advice: Option<&'static str>,
}

/// What stays under a policy of the other wallet, and how to get it.
#[derive(Serialize)]
pub(super) struct LeftInPolicy {
    pub policy: String,
    pub amount: Amount,
    pub reason: String,
    /// The command that takes it, or the first of several.
    pub command: String,
}

impl LeftInPolicy {
    pub fn text(&self) -> String {
        let LeftInPolicy { policy, amount, reason, command } = self;
        examples_in(&format!("{amount} TALLY stay under the policy {policy}: {reason}. To get them:\n  {command}"))
    }
}

#[derive(Serialize)]
struct Swept {
    amount: Amount,
    fee: Amount,
    /// Coins that cannot be taken now: immature, frozen, unconfirmed, locked by a policy, or worth less than their fee.
    left: Amount,
    /// The policies that hold a part of what is left.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    policies: Vec<LeftInPolicy>,
    transactions: Vec<SweptTransaction>,
}

#[derive(Serialize)]
struct SweptTransaction {
    txid: Txid,
    fee: Amount,
    size: usize,
    /// `unknown` if nobody can say whether a node has it. Then the payments after it were not sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<&'static str>,
    /// Only if nothing was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    hex: Option<String>,
}

impl SweptTransaction {
    fn of(signed: &SignedPayment, is_dry_run: bool) -> SweptTransaction {
        let SignedPayment { plan, transaction, .. } = signed;
        let hex = is_dry_run.then(|| hex::encode(encode::encode(transaction)));
        SweptTransaction { txid: transaction.txid(), fee: plan.payment.fee, size: plan.payment.size, answer: None, hex }
    }

    fn line(&self) -> String {
        let txid = self.txid;
        match (&self.hex, self.answer) {
            (Some(hex), _) => format!("{BEFORE_UNSENT}{txid}:\n{hex}"),
            (None, None) => format!("Sent in transaction {txid}"),
            (None, Some(_)) => format!("Perhaps sent in transaction {txid}"),
        }
    }
}

/// Signs the transfers, shows them, asks, and sends them.
pub(super) fn send_transfers(
    context: &Context,
    wallet: &mut LockedWallet,
    transfers: TransferPlans,
    summary: Summary,
) -> Result<Printed> {
    let consent = wallet.consent;
    let amount = transfers.amount();
    let fee = transfers.fee();
    let left = summary.there.checked_sub(saturating_sum([amount, fee])).unwrap_or_default();
    let text = summary.text(&transfers, left);

    let signed = sign_all(context, wallet, transfers.plans)?;
    let mut transactions = Vec::from_iter(signed.iter().map(|signed| SweptTransaction::of(signed, consent.is_dry_run)));

    let mut lines = Vec::new();
    if consent.is_pending() {
        agree(context, text, summary.question)?;
    } else {
        lines.push(text);
    }

    let doubt = if consent.is_dry_run { None } else { send_all(context, wallet, signed, &mut transactions)? };
    lines.extend(transactions.iter().map(SweptTransaction::line));
    lines.extend(summary.advice.filter(|_| doubt.is_none()).map(str::to_owned));

    let sent = transactions.iter().filter(|sent| sent.hex.is_none() && sent.answer.is_none());
    let done = sent_in(sent.map(|sent| sent.txid));
    let swept = Swept { amount, fee, left, policies: summary.policies, transactions };
    Ok(Printed { done, ..Printed::new(context, &swept, lines.join("\n")) }.but(doubt.map(Into::into)))
}

fn sign_all(context: &Context, wallet: &LockedWallet, plans: Vec<Plan>) -> Result<Vec<SignedPayment>> {
    let count = plans.len();
    let mut progress = Progress::start(&context.notices);

    let mut signed = Vec::new();
    for plan in plans {
        show_progress(&mut progress, "signing", signed.len() + 1, count);
        signed.push(wallet.sign(plan)?);
    }
    Ok(signed)
}

/// Returns the error if a transaction has got no answer. That one is then the last of the `transactions`.
fn send_all(
    context: &Context,
    wallet: &mut LockedWallet,
    signed: Vec<SignedPayment>,
    transactions: &mut Vec<SweptTransaction>,
) -> Result<Option<WalletError>> {
    let approved = signed.into_iter().map(|signed| wallet.approve(signed)).collect::<Result<_, WalletError>>()?;

    let mut progress = Progress::start(&context.notices);
    let mut accepted = 0;
    let sent = wallet.send_transfers(approved, &mut || {
        accepted += 1;
        show_progress(&mut progress, "sent", accepted, transactions.len());
    });
    drop(progress);

    match sent {
        Ok(()) => Ok(None),
        Err(error @ WalletError::Unanswered { .. }) => {
            transactions.truncate(accepted + 1);
            transactions[accepted].answer = Some("unknown");
            Ok(Some(error))
        }
        Err(error) => {
            // The error of a later payment would look as if none had been made.
            for sent in &transactions[..accepted] {
                context.notices.warning(format_args!("transaction {} was sent before the error", sent.txid));
            }
            Err(error.into())
        }
    }
}

fn show_progress(progress: &mut Progress, verb: &str, number: usize, count: usize) {
    if count > FEW_TRANSACTIONS {
        progress.show(format_args!("{verb} transaction {number} of {count}"));
    }
}

impl Summary {
    fn text(&self, transfers: &TransferPlans, left: Amount) -> String {
        let plans = &transfers.plans;
        let mut lines = vec![format!("{:<7} {:>17} TALLY", self.verb, transfers.amount())];
        lines.extend(plans.iter().map(|plan| fee_line(&plan.payment, &plan.price)));
        if plans.len() > 1 {
            lines.push(format!("Fees    {:>17} TALLY  (total of {} transactions)", transfers.fee(), plans.len()));
        }

        let mut reasons = self.reasons.clone();
        if transfers.postponed > Amount::ZERO {
            reasons.push(format!("too many coins for one run: repeat it after {FINAL_DEPTH} confirmations"));
        }
        if reasons.is_empty() {
            reasons.push("cannot be spent now, or not worth the fee".to_owned());
        }
        if left > Amount::ZERO {
            lines.push(format!("Left    {left:>17} TALLY  ({})", reasons.join(", ")));
        }

        lines.extend(self.policies.iter().map(LeftInPolicy::text));
        lines.join("\n")
    }
}
