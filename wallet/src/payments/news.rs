//! What the owner learns about orders: an event when an attempt arrives or disappears, and the entries of the history
//! for attempts that no node has.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::units::Amount;
use tally_rpc::error::FORBIDDEN;

use super::Wallet;
use crate::events::{Absence, Advice, Difference, Loss, Obstacle, Outcome, PaymentEvent};
use crate::ledger::{ChangeSet, EndReason, EndedPayment, Ending, Entry, Net, Snapshot, saturating_sum};
use crate::orders::{Attempt, Fate, Order, Review, Status, StatusChange};
use crate::sources::NodesError;

/// Why nodes have not accepted transactions that the wallet sent again.
pub(super) type Refusals = BTreeMap<Txid, NodesError>;

/// The amount that each lock receives.
type Payees = BTreeMap<LockHash, Amount>;

impl Wallet {
    /// What the owner can do about an order that has a setback.
    pub fn advice(&self, review: &Review<'_>, order: &Order) -> Advice {
        if let Some(command) = order.contract() {
            return Advice::ContinueContract { command: command.to_owned() };
        }

        match (review.substitute(order), review.blind_spot(order, &self.blind_spots)) {
            (Some(txid), _) => Advice::CheckSubstitute { order: order.reference(), txid },
            (None, Some(spot)) => Advice::AskAnotherNode { order: order.reference(), spot: spot.clone() },
            (None, None) => Advice::Retry { order: order.reference() },
        }
    }

    /// Emits an event for each status change. Labels and frozen coins move to the attempt that has arrived.
    pub(super) fn report_status_changes(
        &self,
        status_changes: &[StatusChange],
        refusals: &Refusals,
        is_for_contract: bool,
    ) -> ChangeSet {
        let review = self.review();
        let mut changes = ChangeSet::default();

        for change in status_changes {
            let txid = change.txid();
            let Some(order) = self.book.order_with(&txid) else { continue };
            let Some(attempt) = order.attempt(&txid) else { continue };

            let event = match change {
                StatusChange::Arrived(_) => self.arrival_event(order, attempt),
                // The contract's command decides whether to send it.
                StatusChange::Unsent(_) if is_for_contract && !refusals.contains_key(&txid) => None,
                StatusChange::Unsent(_) => Some(self.unsent_event(order, txid, refusals)),
                StatusChange::Gone(_) => {
                    let is_gone = |other: &&Attempt| status_changes.contains(&StatusChange::Gone(other.txid));
                    let newest = order.payments().rfind(is_gone).map_or(txid, |newest| newest.txid);
                    let outcome = self.outcome_of_loss(&review, order, attempt, newest);
                    Some(PaymentEvent::Gone { txid, cause: cause_of_loss(&review, attempt), outcome })
                }
            };
            if let Some(event) = event {
                self.events.emit(event);
            }

            let there = order.attempts().iter().rfind(|attempt| self.view.has(&attempt.txid));
            if let Some(there) = there.filter(|_| !matches!(change, StatusChange::Unsent(_))) {
                changes.merge(self.inherit_notes(order, there.txid));
            }
        }
        changes
    }

    /// What the history remembers of the orders that the book is about to forget.
    pub(super) fn notes_of_ended(&self) -> ChangeSet {
        let review = self.review();
        let mut changes = ChangeSet::default();

        let attempts = review.ended_orders().into_iter().flat_map(Order::attempts);
        for attempt in attempts.filter(|attempt| attempt.was_accepted()) {
            changes.ended.insert(attempt.txid, self.ended(&review, attempt));
            for lock in self.payees(&attempt.txid).into_keys() {
                changes.merge(ChangeSet::paid(lock, attempt.time));
            }
        }
        changes
    }

    fn arrival_event(&self, order: &Order, attempt: &Attempt) -> Option<PaymentEvent> {
        let replaces_another = order.attempts().iter().any(|other| other.is_expected() && other.was_accepted());
        if attempt.was_accepted() && replaces_another {
            // The event about that one names this one.
            return None;
        }

        let was_refused = !attempt.was_accepted() && !attempt.is_unanswered();
        let after = if attempt.is_withdrawn || was_refused {
            Absence::NotSentAgain
        } else if attempt.was_accepted() {
            Absence::Lost
        } else if attempt.is_cancellation {
            Absence::UnansweredCancellation
        } else {
            Absence::UnansweredPayment
        };

        let amount = saturating_sum(self.payees(&attempt.txid).into_values());
        Some(PaymentEvent::Arrived { txid: attempt.txid, amount, after })
    }

    /// Only the outcome for the `newest` payment that is gone has advice.
    fn outcome_of_loss(&self, review: &Review<'_>, order: &Order, attempt: &Attempt, newest: Txid) -> Outcome {
        let status = review.status(order);
        let payees = self.payees(&attempt.txid);

        match (status, review.subject(order)) {
            (Status::Pending | Status::Paid | Status::Settled | Status::Cancelling, _) if attempt.is_cancellation => {
                Outcome::CancellationLost { is_paid: order.payments().any(|paid| self.view.has(&paid.txid)) }
            }
            (Status::Pending | Status::Paid | Status::Settled | Status::Unsent, Some(new)) => {
                Outcome::Replaced(difference(&payees, &self.payees(&new.txid)))
            }
            (Status::Cancelling | Status::Cancelled, _) => Outcome::Cancelled,
            (Status::Abandoned, _) => Outcome::Abandoned,
            _ if order.terms().recipients.is_empty() => Outcome::OwnTransfer,
            _ if attempt.txid != newest => Outcome::SameOrderAs(newest),
            _ => Outcome::Unpaid {
                order: order.id(),
                amount: saturating_sum(payees.values().copied()),
                partial: review.partial_payment(order).map(|other| difference(&payees, &self.payees(&other))),
                may_confirm: status != Status::Failed,
                advice: self.advice(review, order),
            },
        }
    }

    fn unsent_event(&self, order: &Order, txid: Txid, refusals: &Refusals) -> PaymentEvent {
        let refused_parent = self.book.graph().inputs(&txid).map(|coin| coin.txid).find(|id| refusals.contains_key(id));

        let obstacle = match (refusals.get(&txid), refused_parent) {
            (None, _) => match order.contract() {
                Some(command) => Obstacle::Contract { command: command.to_owned() },
                None => Obstacle::ContractParent,
            },
            (Some(error), _) if error.is_unreachable() => return PaymentEvent::Unanswered { txid },
            (Some(_), Some(parent)) => Obstacle::RefusedParent(parent),
            (Some(NodesError::Refused { source, .. }), None) if source.code == FORBIDDEN => Obstacle::ReadOnlyUser,
            (Some(_), None) => Obstacle::Refused { can_sign: self.account.can_sign() },
        };
        PaymentEvent::Unsent { txid, obstacle }
    }

    /// Nobody can say now what became of these attempts.
    pub(super) fn report_unanswered(&self) {
        self.report_unanswered_among(|_| true);
    }

    pub(super) fn report_unanswered_among(&self, is_meant: impl Fn(&Txid) -> bool) {
        for attempt in self.file.state().book.attempts() {
            if attempt.is_unanswered() && !attempt.is_withdrawn && is_meant(&attempt.txid) {
                self.events.emit(PaymentEvent::Unanswered { txid: attempt.txid });
            }
        }
    }

    /// What others receive from a stored transaction.
    pub(super) fn payees(&self, txid: &Txid) -> Payees {
        let policies = &self.file.state().policies;
        let is_ours = |lock: &LockHash| self.addresses.contains(lock) || policies.contains_key(lock);
        let outputs = self.book.graph().get(txid).into_iter().flat_map(|transaction| &transaction.outputs);
        let mut payees = Payees::new();
        for output in outputs.filter(|output| !is_ours(&output.lock)) {
            let sum = payees.entry(output.lock).or_default();
            *sum = saturating_sum([*sum, output.value]);
        }
        payees
    }

    /// An attempt as the history remembers it. `None` if a node has it.
    pub(super) fn ended(&self, review: &Review<'_>, attempt: &Attempt) -> Option<EndedPayment> {
        let transaction = self.book.graph().get(&attempt.txid).filter(|_| !self.view.has(&attempt.txid))?;
        let is_own = |lock: &LockHash| self.addresses.contains(lock);
        // From one of its own addresses to another, the wallet receives nothing. From a policy it does.
        let spends_own = transaction.inputs.iter().any(|input| is_own(&input.witness.policy.hash()));
        let received = transaction.outputs.iter().filter(|output| !spends_own && is_own(&output.lock));
        Some(EndedPayment {
            time: attempt.time,
            received: saturating_sum(received.map(|output| output.value)),
            paid: saturating_sum(self.payees(&attempt.txid).into_values()),
            replaced_by: if let Fate::Blocked { by } = review.fate(attempt.txid) { by } else { None },
            is_reorganised: false,
            is_dropped: false,
        })
    }

    /// Inserts the transactions that no node has into the history: first those that will be sent again, and in the
    /// order of their times those that are gone.
    pub(super) fn add_absent(&self, snapshot: &mut Snapshot) {
        let mut ended = self.file.state().ended.clone();
        ended.extend(snapshot.changes.ended.iter().filter_map(|(txid, new)| Some((*txid, new.clone()?))));
        let review = self.review();
        let is_shown = |attempt: &&Attempt| attempt.is_unanswered() || attempt.was_accepted();
        for attempt in self.book.attempts().filter(is_shown).filter(|attempt| !self.view.hidden.contains(&attempt.txid))
        {
            ended.remove(&attempt.txid);
            ended.extend(self.ended(&review, attempt).map(|absent| (attempt.txid, absent)));
        }
        let is_there: BTreeSet<Txid> = snapshot.history.iter().map(|entry| entry.txid).collect();
        let absent = ended.iter().filter(|(txid, _)| !is_there.contains(txid));
        let mut absent: Vec<Entry> = absent.map(|(txid, ended)| entry(*txid, ended, review.is_planned(txid))).collect();
        absent.sort_by_key(|entry| (!entry.is_unsent, Reverse(entry.time)));
        snapshot.history = merge(std::mem::take(&mut snapshot.history), absent);
    }
}

/// Merges two lists that have the newest entry first. A block's time is not exact, so a replaced transaction stays
/// below its replacement whatever the times say.
fn merge(present: Vec<Entry>, absent: Vec<Entry>) -> Vec<Entry> {
    let mut unlisted: BTreeSet<Txid> = present.iter().map(|entry| entry.txid).collect();
    let mut absent = absent.into_iter().peekable();
    let mut merged = Vec::new();

    for entry in present {
        let is_newer = |other: &Entry| {
            let replacement = other.ended.as_ref().and_then(|ending| ending.by);
            let must_wait = replacement.is_some_and(|txid| unlisted.contains(&txid));
            other.is_unsent || (entry.height.is_some() && other.time >= entry.time && !must_wait)
        };
        while let Some(other) = absent.next_if(is_newer) {
            merged.push(other);
        }

        unlisted.remove(&entry.txid);
        merged.push(entry);
    }
    merged.extend(absent);
    merged
}

fn cause_of_loss(review: &Review<'_>, attempt: &Attempt) -> Loss {
    match review.fate(attempt.txid) {
        Fate::Blocked { by: Some(by) } => Loss::DoubleSpent { by },
        Fate::Held if attempt.is_withdrawn => Loss::LeftMempool,
        Fate::Held => Loss::ParentWithheld,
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

fn entry(txid: Txid, absent: &EndedPayment, is_unsent: bool) -> Entry {
    let reason = if absent.replaced_by.is_some() { EndReason::Replaced } else { EndReason::Lost };
    let net = Net::new(absent.received, absent.paid);
    let ending = Ending { reason, by: absent.replaced_by, net, is_reorganised: absent.is_reorganised };
    Entry {
        txid,
        height: None,
        time: absent.time,
        net: if is_unsent { net } else { Net::new(Amount::ZERO, Amount::ZERO) },
        fee: Amount::ZERO,
        confirmations: 0,
        ended: (!is_unsent).then_some(ending),
        is_unsent,
        is_ours: absent.paid > Amount::ZERO,
        paths: Vec::new(),
    }
}
