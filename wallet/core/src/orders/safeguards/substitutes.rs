//! Has the owner paid an order in another way, from a copy of the wallet or together with co-signers?
//!
//! There are three answers. *Yes*: [`Review::substitute`] names a transaction. *Cannot tell*: [`Review::blind_spot`]
//! says why. Otherwise it is *no*. No clock takes part, because miners choose the times of their blocks.
//!
//! A substitute spends a coin of the wallet or of its policies, and pays one of the order's recipients. It is also
//! *later*: the wallet did not know it when the order began, and its block was not final then. An equal payment without
//! a purpose or `--again` counts if it was made while the order needed `retry` or a signature, and then each of the two
//! counts for the other.
//!
//! A substitute stops `retry`, and also `bump` and `speed-up` of a paused order. If it pays a recipient the same amount,
//! the wallet does not send the order's payment again by itself either. A blind spot never stops a new order, `bump`,
//! `cancel`, or sending a transaction again. Blocks that neither the wallet nor its node has seen stay unknown.

use core::fmt;
use std::collections::BTreeMap;

use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;

use crate::orders::{Book, Order, OwnPayment, Place, Review, Status};

/// Something that a view cannot show.
#[derive(Clone, Debug, PartialEq, Eq)]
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
        self.later_payments(order).first().copied().or_else(|| self.partial_payment(order))
    }

    /// The wallet's later transactions that pay a recipient of this order, and are not known to be other payments.
    fn later_payments(&self, order: &Order) -> Vec<Txid> {
        // A view also lists unsent payments, which may have gone on hold since.
        let is_withheld =
            |txid: &Txid| self.book.graph.contains(txid) && !self.view.has(txid) && !self.is_planned(txid);

        let related = self.related(&order.terms).transactions.into_iter();
        let later = related.filter(|payment| self.may_substitute(order, payment)).map(|payment| payment.txid);
        later.filter(|txid| !is_withheld(txid)).collect()
    }

    /// The substitutes that can confirm together with the order's payments, and without them.
    pub(crate) fn independent_substitutes(&self, order: &Order) -> Vec<Txid> {
        let graph = &self.book.graph;
        let rivals: Vec<Txid> = order.payments().flat_map(|payment| self.rivals(payment.txid)).collect();

        let mut substitutes = self.later_payments(order);
        substitutes.retain(|txid| {
            let lineage = graph.lineage(&[*txid], &|_| false);
            !lineage.iter().any(|ancestor| rivals.contains(ancestor) || order.attempt(ancestor).is_some())
        });
        substitutes
    }

    /// The transactions that may keep the wallet from sending an order again. A view has their recipients, but not
    /// their amounts. So [`Book::hold_paid_otherwise`] needs them whole.
    pub fn substitutes_for_unsent(&self, order: &Order) -> Vec<Txid> {
        // A contract decides about its funding.
        if self.view.own_payments.is_empty() || order.contract.is_some() || self.status(order) != Status::Unsent {
            return Vec::new();
        }

        // If the owner has made a payment while a node had this one, sending it again only restores what they had.
        let mut substitutes = self.independent_substitutes(order);
        substitutes.retain(|txid| !self.order_with(txid).is_some_and(|other| self.began_beside(other, order)));
        substitutes
    }

    /// Whether a node had a payment of `old` when the order `new` began.
    fn began_beside(&self, new: &Order, old: &Order) -> bool {
        let mut later_orders = old.payments().filter_map(|payment| self.book.earlier_payments.get(&payment.txid));
        later_orders.any(|orders| orders.contains(&new.id))
    }

    /// One of these `transactions` that may have taken the place of an unsent payment: it pays a recipient the same amount.
    pub(super) fn duplicate_of(&self, order: &Order, transactions: &BTreeMap<Txid, Transaction>) -> Option<Txid> {
        let mut substitutes = self.substitutes_for_unsent(order);
        substitutes.retain(|txid| transactions.get(txid).is_some_and(|other| self.pays_same_amount(order, other)));
        substitutes.first().copied()
    }

    fn pays_same_amount(&self, order: &Order, other: &Transaction) -> bool {
        let payments = order.payments().filter_map(|payment| self.book.graph.get(&payment.txid));
        let mut outputs = payments.flat_map(|payment| &payment.outputs);
        outputs.any(|output| other.outputs.contains(output) && order.terms.pays(&output.lock))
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
        let is_later = !was_known && !order.began_after(payment.height);
        let is_its_unsent_attempt = || order.attempt(&payment.txid).is_some() && !self.view.has(&payment.txid);
        is_later && !is_its_unsent_attempt() && !self.is_other_payment(order, &payment.txid)
    }

    pub(crate) fn is_other_payment(&self, order: &Order, txid: &Txid) -> bool {
        order.other_payments.contains(txid) || self.order_with(txid).is_some_and(|other| other.differs_from(order))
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
    pub(crate) fn note_earlier_payments(&mut self, new: &Order, txids: &[Txid]) {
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
