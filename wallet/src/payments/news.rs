//! What the owner reads about orders: a message when an attempt arrives or disappears, and the entries of the history for attempts that no node has.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::units::Amount;
use tally_rpc::error::FORBIDDEN;

use super::Wallet;
use super::outbox::Refusals;
use crate::files::notice;
use crate::ledger::{ChangeSet, EndReason, EndedPayment, Ending, Entry, Net, Snapshot, saturating_sum};
use crate::orders::{Attempt, Fate, Order, Review, Status, StatusChange};
use crate::sources::NodesError;

/// The amount that each lock receives.
type Payees = BTreeMap<LockHash, Amount>;

impl Wallet {
    /// What the owner can do about an order that has a setback.
    pub fn advice(&self, review: &Review<'_>, order: &Order) -> String {
        // A contract's state file names its wallet.
        if let Some(command) = order.contract() {
            return format!("It funds a contract: `wallet {command}` decides how that goes on");
        }

        let id = order.id();
        let reference = order.reference();
        self.for_this_wallet(&match (review.substitute(order), review.blind_spot(order, &self.blind_spots)) {
            (Some(txid), _) => format!(
                "Your transaction {txid} pays one of its recipients. If that has paid order {id}, end it with \
                 `wallet abandon {reference}`; if not, run `wallet retry {reference} --anyway`"
            ),
            (None, Some(spot)) => format!(
                "The wallet cannot tell whether you have paid it in another way, because {spot}. Ask a node that has \
                 all blocks; if you are sure that it is unpaid, run `wallet retry {reference} --anyway`"
            ),
            (None, None) => format!("To pay, run `wallet retry {reference}`, and never pay in another way"),
        })
    }

    /// Names this wallet in the commands of a text.
    pub(super) fn for_this_wallet(&self, text: &str) -> String {
        text.replace("`wallet ", &format!("`{} ", self.command))
    }

    /// Prints the news. Labels and frozen coins move to the attempt that has arrived.
    pub(super) fn tell_news(&self, news: &[StatusChange], refusals: &Refusals) -> ChangeSet {
        let review = self.review();
        let mut changes = ChangeSet::default();

        for piece in news {
            let txid = piece.txid();
            let Some(order) = self.book.order_with(&txid) else { continue };
            let Some(attempt) = order.attempt(&txid) else { continue };
            match piece {
                StatusChange::Arrived(_) => self.tell_arrived(order, attempt),
                StatusChange::Unsent(_) => self.tell_unsent(order, txid, refusals),
                StatusChange::Gone(_) => {
                    let newest = order.payments().rfind(|other| news.contains(&StatusChange::Gone(other.txid)));
                    self.tell_gone(&review, order, attempt, newest.map_or(txid, |newest| newest.txid));
                }
            }

            let there = order.attempts().iter().rfind(|attempt| self.view.has(&attempt.txid));
            if let Some(there) = there.filter(|_| !matches!(piece, StatusChange::Unsent(_))) {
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

    fn tell_arrived(&self, order: &Order, attempt: &Attempt) {
        let (txid, amount) = (attempt.txid, saturating_sum(self.payees(&attempt.txid).into_values()));
        let of = if amount > Amount::ZERO { format!(" of {amount} TALLY") } else { String::new() };
        let replaces_another = order.attempts().iter().any(|other| other.is_expected() && other.was_accepted());
        let was_refused = !attempt.was_accepted() && !attempt.is_unanswered();

        if attempt.was_accepted() && replaces_another {
            // The message about that one names this one.
        } else if attempt.is_withdrawn || was_refused {
            notice::warning(format_args!(
                "your payment {txid}{of} has reached a node after all, although this wallet did not send it again: do not pay it again"
            ));
        } else if attempt.was_accepted() {
            notice::note(format_args!("your lost payment {txid}{of} is back: do not pay it again"));
        } else if attempt.is_cancellation {
            notice::note(format_args!("your cancellation {txid} had no answer, but a node has it"));
        } else {
            notice::note(format_args!("your payment {txid}{of} had no answer, but a node has it: do not pay it again"));
        }
    }

    /// Only the warning about the `newest` payment that is gone gives advice.
    fn tell_gone(&self, review: &Review<'_>, order: &Order, attempt: &Attempt, newest: Txid) {
        let (txid, status) = (attempt.txid, review.status(order));
        let what = match review.fate(txid) {
            Fate::Blocked { by: Some(by) } => format!("has lost its coins to another transaction, {by}"),
            Fate::Held if attempt.is_withdrawn => "has left the mempool".to_owned(),
            Fate::Held => "is lost: it spends from a transaction that this wallet does not send again".to_owned(),
            _ => "is lost: a coin that it spends does not exist now".to_owned(),
        };
        let payees = self.payees(&txid);
        let wallet = &self.command;
        let result = match (status, review.subject(order)) {
            (Status::Pending | Status::Paid | Status::Settled, _) | (Status::Cancelling, _)
                if attempt.is_cancellation =>
            {
                let is_paid = order.payments().any(|paid| self.view.has(&paid.txid));
                (if is_paid { ": the payment that it should cancel is made after all" } else { "" }).to_owned()
            }
            (Status::Pending | Status::Paid | Status::Settled | Status::Unsent, Some(new)) => {
                difference(&payees, &self.payees(&new.txid))
            }
            (Status::Cancelling | Status::Cancelled, _) => ". You have cancelled it".to_owned(),
            (Status::Abandoned, _) => ". You have abandoned it".to_owned(),
            _ if order.terms().recipients.is_empty() => {
                return notice::note(format_args!(
                    "your payment {txid} to yourself {what}; look at `{wallet} balance`"
                ));
            }
            _ if txid != newest => format!(". It is the same order as {newest}"),
            _ => {
                let part = review.partial_payment(order).map(|other| difference(&payees, &self.payees(&other)));
                let missing = match (part, saturating_sum(payees.into_values())) {
                    (Some(part), _) => format!("{part}. Order {} is not paid", order.id()),
                    (None, Amount::ZERO) => ". It has not arrived".to_owned(),
                    (None, amount) => format!(". {amount} TALLY have not arrived"),
                };
                let future = if status == Status::Failed { "it cannot confirm" } else { "it may still confirm" };
                let advice = self.advice(review, order);
                format!("{missing}, and {future}. {advice}. To stop it, run `{wallet} cancel {txid}`")
            }
        };
        notice::warning(format_args!("your payment {txid} {what}{result}"));
    }

    fn tell_unsent(&self, order: &Order, txid: Txid, refusals: &Refusals) {
        let error = match (refusals.get(&txid), order.contract()) {
            (Some(error), _) if error.is_unreachable() => return warn_of_doubt(txid),
            (Some(error), _) => error,
            // This very command decides.
            (None, _) if self.is_contract_running => return,
            (None, Some(command)) => {
                return notice::warning(format_args!(
                    "the node lacks your payment {txid} into a contract. `wallet {command}` sends it again if that is still safe"
                ));
            }
            (None, None) => {
                return notice::warning(format_args!(
                    "your payment {txid} spends from a contract's payment that the node lacks, and is sent after it: do not pay it twice"
                ));
            }
        };

        let coins: Vec<_> = self.book.graph().inputs(&txid).collect();
        let way_out = match (coins.iter().find(|coin| refusals.contains_key(&coin.txid)), error) {
            (Some(coin), _) => format!("it spends from {}, which is not accepted either", coin.txid),
            (_, NodesError::Refused { source, .. }) if source.code == FORBIDDEN => {
                "the node lets this user only read, and another one must send it".to_owned()
            }
            _ if !self.account.can_sign() => "the wallet that has the recovery phrase can take it back".to_owned(),
            _ => format!("`{} cancel {txid}` takes it back", self.command),
        };
        notice::warning(format_args!(
            "no node accepts your payment {txid} now, but it will be sent again: do not pay it twice; {way_out}"
        ));
    }

    /// Nobody can say now what became of these attempts.
    pub(super) fn warn_of_unanswered(&self) {
        self.warn_of_unanswered_among(|_| true);
    }

    pub(super) fn warn_of_unanswered_among(&self, is_meant: impl Fn(&Txid) -> bool) {
        for attempt in self.file.state().book.attempts() {
            if attempt.is_unanswered() && !attempt.is_withdrawn && is_meant(&attempt.txid) {
                warn_of_doubt(attempt.txid);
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

    /// Inserts the transactions that no node has into the history: first those that will be sent again, and in the order of their times those that are gone.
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

fn warn_of_doubt(txid: Txid) {
    notice::warning(format_args!(
        "your payment {txid} may have been sent: do not pay it again. The wallet sends it again until a node has it"
    ));
}

/// How the attempt that pays `new` differs from the one that it has replaced.
fn difference(old: &Payees, new: &Payees) -> String {
    let missing = |from: &Payees, to: &Payees| {
        let less = |(lock, amount): (&LockHash, &Amount)| amount.checked_sub(to.get(lock).copied().unwrap_or_default());
        saturating_sum(from.iter().filter_map(less))
    };
    match (missing(old, new), missing(new, old)) {
        (Amount::ZERO, Amount::ZERO) => ", which pays the same".to_owned(),
        (Amount::ZERO, more) => format!(", which pays {more} TALLY more to others"),
        (less, _) => format!(", which pays {less} TALLY less to its recipients"),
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
