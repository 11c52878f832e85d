//! A replacement removes every payment that spends from the original. Nobody would make those payments, so `bump` and
//! `cancel` do for each what `retry` would do.
//!
//! A removed order is blocked and in doubt from the moment that the replacement is stored. So a crash before its new
//! attempt loses nothing: the next command reports the order, and `retry` pays it.

use tally_primitives::hash::Txid;

use crate::orders::{Order, OrderId, Review, Status};

impl<'a> Review<'a> {
    /// The order to pay again, once a new attempt of the order `replaced` has removed this transaction. Call this before
    /// the book gets that attempt.
    ///
    /// The owner decides about an order among their `doubts`, because they may have paid it in another way.
    pub fn order_to_pay_again(&self, removed: &Txid, replaced: OrderId, doubts: &[OrderId]) -> Option<&'a Order> {
        let order = self.order_with(removed).filter(|order| order.id != replaced && !doubts.contains(&order.id))?;

        let is_on_its_way = matches!(self.status(order), Status::Pending | Status::Unsent)
            && !self.is_being_cancelled(order)
            && self.subject(order).is_some_and(|payment| payment.txid == *removed);
        let can_be_retried = order.contract.is_none() && !order.terms.recipients.is_empty();
        (is_on_its_way && can_be_retried).then_some(order)
    }
}
