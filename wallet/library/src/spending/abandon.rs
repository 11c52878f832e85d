//! Ends an order without a transaction. Its coins are free then, but its attempts may still confirm.

use tally_primitives::hash::Txid;
use tally_wallet_core::orders::{Event, OrderId, OrderRef, Status};

use super::LockedWallet;
use crate::payments::Result;

/// What it means to abandon an order.
pub struct Abandonment {
    pub order: OrderId,
    pub status: Status,
    pub may_confirm: Vec<Txid>,
}

impl LockedWallet {
    /// Abandons the order only in memory. Drop the wallet if the owner does not agree.
    pub fn plan_abandonment(&mut self, typed: OrderRef) -> Result<Abandonment> {
        let id = self.synced.check_reference(typed)?;
        self.synced.handle(Event::Abandon(id))?;

        let review = self.synced.review();
        let order = self.synced.book().order(id)?;
        let may_confirm = order.payments().filter(|attempt| !review.is_dead(attempt)).map(|attempt| attempt.txid);
        Ok(Abandonment { order: id, status: review.status(order), may_confirm: may_confirm.collect() })
    }

    /// Call this once the owner has agreed.
    pub fn abandon(&mut self, abandonment: &Abandonment) -> Result<()> {
        let LockedWallet { synced, online, .. } = self;
        synced.check_still_waiting(online, &synced.payments_of(&[abandonment.order]))?;
        synced.record(&mut online.wallet, Event::Abandon(abandonment.order))
    }
}
