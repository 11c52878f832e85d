//! A block may confirm a payment although its owner has cancelled it.
//!
//! An owner who does not know that yet expects an equal `send` to take the place of the cancelled payment. It would pay
//! a second time. So that `send` puts the order in doubt, and is refused until the owner says which payment they mean.

use super::{Book, Order, OrderId, Receipt, Review, Status, Terms, View};

impl Review<'_> {
    /// Whether a cancelled order is paid, and no command has said so.
    pub(super) fn has_untold_payment(&self, order: &Order) -> bool {
        order.is_cancelled && !order.is_abandoned && !order.is_payment_told && is_paid(self.status(order))
    }

    /// Whether an equal `send` may be meant to take the place of this paid order.
    pub(super) fn may_seem_cancelled(&self, receipt: &Receipt) -> bool {
        let open = receipt.order.and_then(|id| self.book.order(id).ok());
        let was_refused = receipt.doubt.has_cancellation_failed && is_paid(receipt.status);
        was_refused || open.is_some_and(|order| self.has_untold_payment(order))
    }
}

impl Book {
    /// A `send` without a purpose or `--again` calls this before [`Event::OwnerLooks`](super::Event::OwnerLooks). Its
    /// own news comes too late for its owner, and a script may repeat it unchanged.
    pub fn doubt_failed_cancellations(&mut self, view: &View, terms: &Terms) {
        for index in 0..self.orders.len() {
            let order = &self.orders[index];
            let is_equal = order.is_cancelled && order.terms.digest == terms.digest;

            if is_equal && self.review(view).has_untold_payment(order) {
                let doubt = &mut self.orders[index].doubt;
                doubt.begin();
                doubt.has_cancellation_failed = true;
            }
        }
    }

    /// The owner has heard of this order. After a reorg, they may hear that it is being cancelled again.
    pub(super) fn note_status_told(&mut self, view: &View, id: OrderId) {
        let is_told = self.order(id).is_ok_and(|order| order.is_cancelled && is_paid(self.review(view).status(order)));
        if let Ok(order) = self.order_mut(id) {
            order.is_payment_told = is_told;
        }
    }
}

fn is_paid(status: Status) -> bool {
    matches!(status, Status::Paid | Status::Settled)
}
