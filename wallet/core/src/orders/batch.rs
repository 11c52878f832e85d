//! Many transfers at once, as in a sweep or a merge.
//!
//! A single attempt needs a [`Review`](super::Review) of the whole book, so adding them one by one takes quadratic time. An *independent*
//! transaction needs no review. It shares no coin with a stored transaction and has no unsent parent, so it cannot pay, replace or block any order.

use std::collections::BTreeSet;

use tally_primitives::hash::Txid;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Height;

use super::graph::inputs;
use super::{Attempt, Book, Effect, Options, Order, OrderError, Place, Sending, Stage, Stored, Terms, View};
use crate::policies::UnixTime;

/// Independent transactions that move coins to this wallet. Each begins an order without recipients.
#[derive(Clone, Debug)]
pub struct Transfers {
    pub transactions: Vec<Stored>,
    pub time: UnixTime,
    pub tip: Height,
}

impl Book {
    /// How many transactions at the start of a list are independent of the book and of each other.
    pub fn count_independent<'a>(&self, view: &View, transactions: impl Iterator<Item = &'a Transaction>) -> usize {
        let stored = self.graph.0.keys();
        let mut spent: BTreeSet<OutPoint> = stored.clone().flat_map(|txid| self.graph.inputs(txid)).collect();
        let mut absent: BTreeSet<Txid> = stored.filter(|txid| !view.has(txid)).copied().collect();

        let is_independent = |transaction: &&Transaction| {
            let txid = transaction.txid();
            absent.insert(txid);
            self.order_with(&txid).is_none()
                && inputs(transaction).into_iter().all(|coin| !absent.contains(&coin.txid) && spent.insert(coin))
        };
        transactions.take_while(is_independent).count()
    }

    pub(super) fn add_batch(&mut self, view: &View, transfers: Transfers) -> Result<Vec<Effect>, OrderError> {
        let Transfers { transactions, time, tip } = transfers;
        let independent = self.count_independent(view, transactions.iter().map(|stored| &stored.transaction));
        if let Some(dependent) = transactions.get(independent) {
            return Err(OrderError::Taken { txid: dependent.transaction.txid() });
        }

        let mut effects = vec![Effect::Store];
        for Stored { transaction, .. } in &transactions {
            let txid = transaction.txid();
            self.put(Order {
                attempts: vec![Attempt::new(txid, time, Stage::Unanswered)],
                options: Some(Options::of(transaction)),
                height: Some(tip),
                ..self.new_order(Terms::default())
            });
            effects.push(Effect::Send(Sending::first(txid)));
        }
        self.graph_mut().extend(transactions);
        Ok(effects)
    }

    /// Nobody has seen the `unsent` transactions, so the book forgets them and their coins are free again.
    pub(super) fn end_batch(&mut self, view: &mut View, accepted: &[Txid], unsent: &[Txid]) {
        for txid in accepted {
            view.places.entry(*txid).or_insert(Place::Mempool);
            self.set_stage(txid, Stage::Accepted);
        }
        for txid in unsent {
            self.orders.retain(|order| order.attempt(txid).is_none());
            self.graph_mut().0.remove(txid);
        }
    }
}
