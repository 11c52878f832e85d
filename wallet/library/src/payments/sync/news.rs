//! What the owner learns about orders: an event when an attempt arrives or disappears.

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::units::Amount;
use tally_rpc::error::FORBIDDEN;
use tally_wallet_core::keys::Account;
use tally_wallet_core::ledger::{ChangeSet, saturating_sum};
use tally_wallet_core::orders::safeguards::StatusChange;
use tally_wallet_core::orders::{Attempt, Book, Fate, Order, OrderRef, Review, Status, View};

use crate::events::{Absence, Difference, Loss, Obstacle, Outcome, PaymentEvent};
use crate::payments::history::{Payees, payees_of};
use crate::payments::notes::inherit_notes;
use crate::payments::synced_state::Refusals;
use crate::payments::{SyncedState, Wallet, few};
use crate::sources::NodesError;

pub(super) fn describe_changes(
    wallet: &Wallet,
    synced: &SyncedState,
    changes: &[StatusChange],
    refusals: &Refusals,
    is_for_contract: bool,
) -> Vec<PaymentEvent> {
    let review = synced.review();
    let describe = |change: &StatusChange| {
        let txid = change.txid();
        let order = synced.book().order_with(&txid)?;
        let attempt = order.attempt(&txid)?;

        match change {
            StatusChange::Arrived(_) => arrival_event(synced.view(), order, attempt, payees_of(wallet, synced, &txid)),
            // The contract's command decides whether to send it.
            StatusChange::Unsent(_) if is_for_contract && !refusals.contains_key(&txid) => None,
            StatusChange::Unsent(_) => Some(unsent_event(&wallet.account, synced.book(), order, txid, refusals)),
            StatusChange::Gone(_) => {
                let is_gone = |other: &&Attempt| changes.contains(&StatusChange::Gone(other.txid));
                let newest = order.payments().rfind(is_gone).map_or(txid, |newest| newest.txid);
                let outcome = outcome_of_loss(wallet, synced, &review, order, attempt, newest);
                Some(PaymentEvent::Gone { txid, cause: cause_of_loss(synced, &review, attempt), outcome })
            }
        }
    };
    changes.iter().filter_map(describe).collect()
}

/// A line of the wallet's stored news, so that it waits for the owner.
pub(super) fn describe_forgotten(orders: &[OrderRef]) -> Option<String> {
    const MAX_NAMED: usize = 20;

    let named = few(&Vec::from_iter(orders.iter().map(OrderRef::to_string)), MAX_NAMED);
    let undone = match orders.len() {
        0 => return None,
        1 => format!("order {named}"),
        _ => format!("the orders {named}"),
    };
    Some(format!("the local testnet has gone back, and has undone {undone}; the wallet does not send that again"))
}

/// Labels and frozen coins move to the attempt that has arrived.
pub(super) fn moved_notes(wallet: &Wallet, synced: &SyncedState, changes: &[StatusChange]) -> ChangeSet {
    let mut notes = ChangeSet::default();
    for change in changes.iter().filter(|change| !matches!(change, StatusChange::Unsent(_))) {
        if let Some(order) = synced.book().order_with(&change.txid())
            && let Some(there) = order.attempts().iter().rfind(|attempt| synced.view().has(&attempt.txid))
        {
            notes.merge(inherit_notes(wallet, synced.book(), order, there.txid));
        }
    }
    notes
}

fn arrival_event(view: &View, order: &Order, attempt: &Attempt, payees: Payees) -> Option<PaymentEvent> {
    let mut others = order.attempts().iter().filter(|other| other.txid != attempt.txid);
    let replaces_another = others.any(|other| other.is_expected() && other.was_accepted());
    if attempt.was_accepted() && replaces_another {
        // The event about that one names this one.
        return None;
    }

    let is_cancelled = attempt.is_withdrawn && order.attempts().last().is_some_and(|last| last.is_cancellation);
    let is_confirmed = view.is_confirmed(&attempt.txid);
    let was_refused = !attempt.was_accepted() && !attempt.is_unanswered();
    let after = if is_cancelled && is_confirmed {
        Absence::FailedCancellation
    } else if attempt.is_withdrawn || was_refused {
        Absence::NotSentAgain
    } else if attempt.was_accepted() {
        Absence::Lost
    } else if attempt.is_cancellation {
        Absence::UnansweredCancellation
    } else {
        Absence::UnansweredPayment
    };

    Some(PaymentEvent::Arrived { txid: attempt.txid, amount: saturating_sum(payees.into_values()), after })
}

/// Only the outcome for the `newest` payment that is gone has advice.
fn outcome_of_loss(
    wallet: &Wallet,
    synced: &SyncedState,
    review: &Review<'_>,
    order: &Order,
    attempt: &Attempt,
    newest: Txid,
) -> Outcome {
    let status = review.status(order);
    let payees = payees_of(wallet, synced, &attempt.txid);

    match (status, review.subject(order)) {
        (Status::Pending | Status::Paid | Status::Settled | Status::Cancelling, _) if attempt.is_cancellation => {
            Outcome::CancellationLost { is_paid: order.payments().any(|paid| synced.view().has(&paid.txid)) }
        }
        (Status::Pending | Status::Paid | Status::Settled | Status::Unsent, Some(new)) => {
            Outcome::Replaced(difference(&payees, &payees_of(wallet, synced, &new.txid)))
        }
        (Status::Cancelling | Status::Cancelled, _) => Outcome::Cancelled,
        (Status::Abandoned, _) => Outcome::Abandoned,
        _ if order.terms().recipients.is_empty() => Outcome::OwnTransfer,
        _ if attempt.txid != newest => Outcome::SameOrderAs(newest),
        _ => Outcome::Unpaid {
            order: order.id(),
            amount: saturating_sum(payees.values().copied()),
            partial: review.partial_payment(order).map(|other| difference(&payees, &payees_of(wallet, synced, &other))),
            may_confirm: status != Status::Failed,
            advice: synced.advice(review, order),
        },
    }
}

fn unsent_event(account: &Account, book: &Book, order: &Order, txid: Txid, refusals: &Refusals) -> PaymentEvent {
    let refused_parent = book.graph().inputs(&txid).map(|coin| coin.txid).find(|id| refusals.contains_key(id));

    let obstacle = match (refusals.get(&txid), refused_parent) {
        (None, _) => match order.contract() {
            Some(command) => Obstacle::Contract { command: command.to_owned() },
            None => Obstacle::ContractParent,
        },
        (Some(error), _) if error.is_unreachable() => return PaymentEvent::Unanswered { txid },
        (Some(_), Some(parent)) => Obstacle::RefusedParent(parent),
        (Some(NodesError::Refused { source, .. }), None) if source.code == FORBIDDEN => Obstacle::ReadOnlyUser,
        (Some(_), None) => Obstacle::Refused { can_sign: account.can_sign() },
    };
    PaymentEvent::Unsent { txid, obstacle }
}

/// The events for a sync that cannot say what became of these attempts.
pub(super) fn unanswered_in(book: &Book, is_meant: impl Fn(&Txid) -> bool) -> Vec<PaymentEvent> {
    let unanswered = book.attempts().filter(|attempt| attempt.is_unanswered() && !attempt.is_withdrawn);
    unanswered.map(|attempt| attempt.txid).filter(is_meant).map(|txid| PaymentEvent::Unanswered { txid }).collect()
}

fn cause_of_loss(synced: &SyncedState, review: &Review<'_>, attempt: &Attempt) -> Loss {
    let book = synced.book();
    match review.fate(attempt.txid) {
        Fate::Blocked { by: Some(by) } => Loss::DoubleSpent { by },
        Fate::Held if attempt.is_withdrawn => Loss::LeftMempool,
        _ if book.is_undone(&attempt.txid) => Loss::Undone,
        Fate::Held => match book.held_by(&attempt.txid) {
            // If this transaction took its coins, the attempt would be blocked.
            Some(by) if synced.view().own_payments.iter().any(|own| own.txid == by) => Loss::PaidOtherwise { by },
            Some(rival) => Loss::OnHold { rival },
            None => Loss::ParentWithheld,
        },
        _ if !book.graph().contains(&attempt.txid) => Loss::LeftChain,
        _ => Loss::CoinMissing,
    }
}

/// How the attempt that pays `new` differs from the one that it has replaced.
fn difference(old: &Payees, new: &Payees) -> Difference {
    let missing = |from: &Payees, to: &Payees| {
        let less = |(lock, amount): (&LockHash, &Amount)| amount.checked_sub(to.get(lock).copied().unwrap_or_default());
        saturating_sum(from.iter().filter_map(less))
    };
    match (missing(old, new), missing(new, old)) {
        (Amount::ZERO, Amount::ZERO) => Difference::Same,
        (Amount::ZERO, more) => Difference::More(more),
        (less, _) => Difference::Less(less),
    }
}
