//! Which other orders and transactions of the wallet pay these recipients?
//!
//! [`Review::related`] is the only search. Every rule against a second payment chooses from its result:
//!
//! | who asks | what it chooses | file |
//! |---|---|---|
//! | `send` | the equal orders that are in doubt, stuck or unsigned | `orders/commands.rs`, `doubt.rs` |
//! | `send`, `retry`, `partial create`, `broadcast` | the cancelled orders that may still be paid, or are | `remakes.rs` |
//! | `retry` | the later transactions | `substitutes.rs` |
//! | a sync, before it sends a payment again | the later transactions that pay the same amount | `substitutes.rs` |

use std::collections::BTreeSet;

use tally_primitives::hash::LockHash;

use crate::orders::{Order, OwnPayment, Receipt, Review, Terms};

/// All lists have the oldest order first. If the terms are those of an order, it is among them too.
pub(crate) struct Related<'a> {
    /// The open orders that pay any of the recipients.
    pub orders: Vec<&'a Order>,
    /// Those of them with the same recipients and amounts.
    pub equal_orders: Vec<&'a Order>,
    /// The same for finished orders, whose receipts show only whether they are equal.
    pub equal_receipts: Vec<&'a Receipt>,
    /// Those of [`View::own_payments`](crate::orders::View::own_payments) that pay any of the recipients, or whose recipients
    /// are unknown.
    pub transactions: Vec<&'a OwnPayment>,
}

impl<'a> Review<'a> {
    pub(crate) fn related(&self, terms: &Terms) -> Related<'a> {
        let recipients: BTreeSet<LockHash> = terms.recipients.iter().map(|recipient| recipient.to).collect();

        let mut orders = Vec::new();
        let mut equal_orders = Vec::new();
        for order in &self.book.orders {
            let is_equal = order.is_equal_to(terms);
            if is_equal {
                equal_orders.push(order);
            }
            if is_equal || order.terms.recipients.iter().any(|recipient| recipients.contains(&recipient.to)) {
                orders.push(order);
            }
        }

        let equal_receipts = self.book.receipts.iter().filter(|receipt| receipt.digest == terms.digest).collect();
        let transactions = self.view.own_payments.iter().filter(|payment| {
            payment.payees.as_ref().is_none_or(|payees| payees.iter().any(|lock| recipients.contains(lock)))
        });
        Related { orders, equal_orders, equal_receipts, transactions: transactions.collect() }
    }

    /// The open orders that pay any of these recipients, and the finished ones with the same recipients and amounts.
    pub(crate) fn related_receipts(&self, terms: &Terms) -> Vec<Receipt> {
        let related = self.related(terms);
        let open = related.orders.into_iter().filter_map(|order| self.receipt(order));
        open.chain(related.equal_receipts.into_iter().cloned()).collect()
    }
}
