//! What the owner's `bump` and `cancel` do: they make removed payments again, and a corrected payment follows a cancelled one.

use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::units::Amount;

use super::{Bill, PAYEE, Process, Rule, Search, State};
use crate::orders::tests::chain::{AMOUNT, Id, Set, lock_of};
use crate::orders::{Caller, Command, Event, Intent, OrderId, Recipient, SendAmount, SendRequest, Step, Terms};

/// Another amount for the same recipient. The transactions of a small world all pay more than that.
pub fn corrected_terms() -> Terms {
    let amount = SendAmount::Exactly(Amount::from_notches(AMOUNT.to_notches() - 1));
    Terms::new(vec![Recipient { to: lock_of(PAYEE), amount }], &Params::devnet().address_prefix)
}

impl Search {
    /// The payments that a replacement from this coin removes, and that its command makes again.
    pub(super) fn to_pay_again(&self, process: &Process, replaced: OrderId, coin: Id) -> Vec<Txid> {
        let pool = &process.state.network.pool;
        let original = self.universe.spender(pool, coin).unwrap();
        let descendants = pool.iter().filter(|id| self.universe.all[**id].lineage.contains(&original));

        let review = process.book.review(&process.view);
        let doubts = process.book.doubts();
        let txids = descendants.map(|id| self.universe.all[*id].txid);
        txids.filter(|txid| review.order_to_pay_again(txid, replaced, &doubts).is_some()).collect()
    }

    /// The last step of a `bump` that a node has accepted. A small world has room for one removed payment.
    pub(super) fn pay_again(&mut self, mut process: Process, removed: Txid) {
        let order = process.book.order_with(&removed).unwrap().id;
        let bill = process.state.orders[&order];

        process.name.push_str(" makes a removed payment again, and");
        process.is_remake = true;
        self.view(&mut process);
        process.handle(Event::RemovalHandled(removed));

        let review = process.book.review(&process.view);
        let is_needed = review.retry(order, &Caller::default()) == Ok(Step::Sign(order));
        let command = Command::Retry { order, wish: review.request_of(process.book.order(order).unwrap()) };

        let moves_before = self.moves.len();
        if is_needed && !self.is_off(Rule::RemovedIsMadeAgain) {
            self.sign_with_any_coin(&process, &command, bill);
        }
        if self.moves.len() == moves_before {
            process.state.broken = Some("a bump leaves a later payment unpaid");
            self.may_end(&process, "ends");
        }
    }

    /// The owner cancels a payment that they have seen sent, and means to pay another amount in its place.
    pub(super) fn cancel(&mut self, process: &Process) {
        let Some(order) = process.book.orders.first() else { return };
        let Some(payment) = process.book.review(&process.view).paying_attempt(order) else { return };
        if process.state.is_corrected
            || process.state.bills[0] != Bill::Reported
            || process.view.is_confirmed(&payment.txid)
        {
            return;
        }

        let mut process = Process { name: "cancel".to_owned(), ..process.clone() };
        process.state.is_corrected = true;
        process.state.bills[0] = Bill::Due;

        let coin = self.universe.all[self.universe.by_txid[&payment.txid]].inputs[0];
        self.sign(process, Command::Cancel(order.id), 0, coin);
    }

    /// Stands in for the coin selection. After a block has a cancellation, a correction takes one of the `coins` that
    /// exclude the cancelled payment, if there are any.
    pub(super) fn preferred_coins(&self, process: &Process, command: &Command, coins: Set) -> Set {
        let review = process.book.review(&process.view);
        let cancelled = match command {
            _ if self.is_off(Rule::CorrectionSpendsFromCancellation) => return coins,
            Command::Begin { wish, .. } => review.orders_to_replace_if_possible(wish, None),
            Command::Retry { order, wish } => review.orders_to_replace_if_possible(wish, Some(*order)),
            _ => return coins,
        };

        let mut preferred = coins.clone();
        preferred.retain(|coin| review.orders_excluded_by(&[self.universe.coin(*coin)], &cancelled) == cancelled);
        if preferred.is_empty() { coins } else { preferred }
    }

    /// The `send` of the corrected payment.
    pub(super) fn correct(&mut self, state: &State) {
        if state.bills[0] == Bill::Reported {
            return;
        }

        let intent = if self.is_off(Rule::CorrectionConflicts) { Intent::New } else { Intent::Unstated };
        let wish = SendRequest { terms: corrected_terms(), intent, ..SendRequest::default() };
        let plain_send = Some(&wish.terms).filter(|_| !self.is_off(Rule::FailedCancellationStops));

        for accepts in [true, false] {
            let process = Process { name: "corrected send".to_owned(), ..self.look(state, accepts, plain_send) };
            if let Ok(step) = process.book.review(&process.view).send(&wish, &[], &process.caller, &[]) {
                self.take_step(process, step, wish.clone(), 0);
            }
        }
    }
}
