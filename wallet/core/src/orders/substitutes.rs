//! Has the owner paid an order in another way, from a copy of the wallet or together with co-signers?
//!
//! There are three answers. *Yes*: [`Review::substitute`] names a transaction. *Cannot tell*: [`Review::blind_spot`]
//! says why. Otherwise it is *no*. No clock takes part, because miners choose the times of their blocks.
//!
//! A substitute spends a coin of the wallet or of its policies, and pays one of the order's recipients. It is also
//! *later*: the wallet did not know it when the order began, and its block was not final then. An equal payment without
//! a purpose or `--again` counts if it was made while the order needed `retry`.
//!
//! A substitute stops `retry`, and also `bump` and `speed-up` of a paused order. A blind spot never stops a new order,
//! `bump`, `cancel`, or sending a transaction again. Blocks that neither the wallet nor its node has seen stay unknown.

use core::fmt;

use tally_primitives::hash::Txid;
use tally_primitives::units::Height;

use super::{Book, Order, OwnPayment, Place, Review};

/// Something that a view cannot show.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum BlindSpot {
    /// The node lacks blocks that the wallet has seen.
    Behind { tip: Height, highest: Height },
    /// The node has no transactions up to this height.
    Snapshot(Height),
    /// The node cannot show the recipients of this transaction.
    Pruned(OwnPayment),
    /// Light mode cannot see payments from policies.
    Policies,
    /// The node has other blocks than the wallet has seen, and fewer. The longer branch may still win.
    OtherBranch { tip: Height, highest: Height },
}

impl fmt::Display for BlindSpot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            BlindSpot::Behind { tip, highest } => {
                write!(f, "the node's chain ends at block {tip}, but this wallet has seen block {highest}")
            }
            BlindSpot::OtherBranch { tip, highest } => write!(
                f,
                "the node is on another branch that ends at block {tip}, and this wallet has seen block {highest}"
            ),
            BlindSpot::Snapshot(height) => {
                write!(f, "the node began with a snapshot, and lacks the history up to block {height}")
            }
            BlindSpot::Pruned(payment) => write!(f, "the node no longer has your transaction {}", payment.txid),
            BlindSpot::Policies => f.write_str("light mode cannot see payments from your policies"),
        }
    }
}

impl Review<'_> {
    /// A transaction with which the owner may have paid an order in another way.
    pub fn substitute(&self, order: &Order) -> Option<Txid> {
        let pays_recipient = |payment: &&OwnPayment| {
            payment.payees.as_ref().is_none_or(|payees| payees.iter().any(|lock| order.terms.pays(lock)))
        };
        let found =
            self.view.own_payments.iter().filter(pays_recipient).find(|payment| self.may_substitute(order, payment));
        found.map(|payment| payment.txid).or_else(|| self.partial_payment(order))
    }

    /// The first blind spot that may hide a substitute. None matters unless the order needs another attempt.
    pub fn blind_spot<'s>(&self, order: &Order, spots: &'s [BlindSpot]) -> Option<&'s BlindSpot> {
        let matters = |spot: &&BlindSpot| match spot {
            BlindSpot::Behind { .. } | BlindSpot::OtherBranch { .. } | BlindSpot::Policies => true,
            BlindSpot::Snapshot(height) => *height > Height::GENESIS && !order.began_after(Some(*height)),
            BlindSpot::Pruned(payment) => self.may_substitute(order, payment),
        };
        spots.iter().find(matters).filter(|_| self.status(order).needs_attempt())
    }

    /// Whether a transaction may be later than an order, and is not known to be another payment. Its recipients play no
    /// part here.
    pub fn may_substitute(&self, order: &Order, payment: &OwnPayment) -> bool {
        let was_known = self.book.earlier_payments.get(&payment.txid).is_some_and(|orders| orders.contains(&order.id));
        !was_known && !order.began_after(payment.height) && !self.is_other_payment(order, &payment.txid)
    }

    pub(super) fn is_other_payment(&self, order: &Order, txid: &Txid) -> bool {
        order.other_payments.contains(txid) || self.book.order_with(txid).is_some_and(|other| other.differs_from(order))
    }
}

impl Order {
    /// Whether a block was final when the order began. A reorg can put a later payment into any higher one.
    fn began_after(&self, block: Option<Height>) -> bool {
        self.height.is_some_and(|tip| Place::at(block, tip) == Place::Final)
    }
}

impl Book {
    pub fn highest_tip(&self) -> Option<Height> {
        self.highest_tip
    }

    pub fn note_tip(&mut self, tip: Height) {
        self.highest_tip = self.highest_tip.max(Some(tip));
    }

    /// These transactions exist already. If the order is new, they are no substitutes for it.
    pub(super) fn note_earlier_payments(&mut self, new: &Order, txids: &[Txid]) {
        for txid in txids.iter().filter(|_| new.id > self.last_id) {
            let first = self.earlier_payments.get(txid).map_or(new.id, |orders| *orders.start());
            self.earlier_payments.insert(*txid, first..=new.id);
        }

        // A cancelled payment that confirms after all does take the place of the equal new one.
        let cancelling = self.orders.iter().filter(|order| new.replaces(order));
        for attempt in cancelling.flat_map(Order::payments) {
            self.earlier_payments.remove(&attempt.txid);
        }
    }
}
