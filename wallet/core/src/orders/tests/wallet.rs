//! The wallet of a small world. All its decisions come from [`crate::orders`]; this file only stands in for the node and the coin selection.
//! To switch a rule off, it lies to those functions, or goes around them.

use std::collections::HashMap;

use tally_primitives::params::Params;
use tally_primitives::units::Height;

use super::chain::{AMOUNT, Id, Network, Set, Signer, Universe, lock_of};
use crate::label::Label;
use crate::orders::safeguards::Doubt;
use crate::orders::{
    Answer, Attempt, Book, Command, Effect, Event, Facts, Intent, Order, OrderId, Place, Recipient, SendAmount, Signed,
    Stage, Terms, View,
};
use crate::policies::UnixTime;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// A new attempt excludes all earlier ones, not only the newest.
    ExcludeAll,
    /// A common ancestor is not a conflict.
    DifferentSpenders,
    WaitForFinality,
    MissingIsNotDead,
    KeepRefused,
    CancellingIsNotCancelled,
    /// A cancelled payment is not sent as the parent of another one.
    HoldWithdrawn,
    StoreParents,
    Adopt,
    AdoptOnce,
    /// The wallet cannot enforce this assumption.
    OthersKeepAllInputs,
    /// Nor this one.
    OnlyOneCopyRepeats,
}

pub fn terms(payee: u8) -> Terms {
    let recipient = Recipient { to: lock_of(payee), amount: SendAmount::Exactly(AMOUNT) };
    Terms::new(vec![recipient], &Params::devnet().address_prefix)
}

/// The wallet after a look at the chain.
#[derive(Clone)]
pub struct Wallet {
    pub book: Book,
    pub view: View,
    /// The mempool after the wallet has sent everything again.
    pub planned: Set,
    off: Option<Rule>,
}

impl Wallet {
    pub fn look(universe: &Universe, mut book: Book, network: &Network, off: Option<Rule>) -> Wallet {
        let mut view = observe(universe, &mut book, network, off);
        if off == Some(Rule::AdoptOnce) {
            adopt_for_each_order(&mut book, &view);
        }
        for attempt in book.orders.iter_mut().flat_map(|order| &mut order.attempts) {
            attempt.is_withdrawn &= off != Some(Rule::HoldWithdrawn);
        }

        let before = book.clone();
        let sends = book.handle(&mut view, Event::Viewed(Facts::default())).unwrap();
        if off == Some(Rule::Adopt) {
            book = before;
        }
        book.handle(&mut view, Event::NewsPrinted).unwrap();
        book.handle(&mut view, Event::LookEnded).unwrap();

        let unsent = sends.iter().filter_map(|effect| match effect {
            Effect::Send(sending) => Some(universe.by_txid[&sending.txid]),
            _ => None,
        });
        let planned = unsent.fold(network.pool.clone(), |pool, id| {
            assert!(universe.all[id].inputs.iter().all(|coin| pool.contains(coin)), "parents are sent first");
            universe.put(&pool, id)
        });
        Wallet { book, view, planned, off }
    }

    /// The book with a new attempt, unless the rule forbids it.
    pub fn sign(
        &self,
        universe: &Universe,
        network: &Network,
        command: &Command,
        id: Id,
        answer: Answer,
    ) -> Option<Book> {
        let mut book = self.book.clone();
        let mut view = self.view.clone();
        let new = &universe.all[id];

        let ancestors = new.lineage.iter().filter(|other| **other != id && !network.last.contains(other));
        let ancestors = ancestors.map(|ancestor| &universe.all[*ancestor]);
        let kept =
            ancestors.filter(|ancestor| self.off != Some(Rule::StoreParents) || ancestor.signer == Signer::Wallet);
        book.handle(&mut view, Event::Fetched(kept.map(|known| known.transaction.clone().into()).collect())).unwrap();

        let overlooked = order_in(command).map(|order| self.overlook(universe, book.order_mut(order).unwrap(), id));
        let signed = Signed::new(command.clone(), new.transaction.clone(), UnixTime(0), Height::GENESIS);
        let Effect::Send(sending) = book.handle(&mut view, Event::Signed(Box::new(signed))).ok()?.pop()? else {
            return None;
        };
        let order = book.order_with(&new.txid).unwrap().id;
        book.order_mut(order).unwrap().attempts.splice(..0, overlooked.unwrap_or_default());

        if answer == Answer::Refused {
            let answer = if self.off == Some(Rule::KeepRefused) { Answer::NeverLeft } else { answer };
            book.handle(&mut view, Event::Answered(sending, answer)).unwrap();
        }
        Some(book)
    }

    /// Removes the attempts that a broken rule would not compare with the new one.
    fn overlook(&self, universe: &Universe, order: &mut Order, new: Id) -> Vec<Attempt> {
        let spent =
            |id: Id| universe.all[id].lineage.iter().flat_map(|id| universe.all[*id].inputs.clone()).collect::<Set>();
        match self.off {
            Some(Rule::ExcludeAll) => order.attempts.drain(..order.attempts.len() - 1).collect(),
            Some(Rule::DifferentSpenders) => order
                .attempts
                .extract_if(.., |old| !spent(universe.by_txid[&old.txid]).is_disjoint(&spent(new)))
                .collect(),
            _ => Vec::new(),
        }
    }

    /// Every choice of one or two coins that a new attempt of an order could spend, without replacing the payments of other orders.
    pub fn choices(&self, universe: &Universe, network: &Network, order: &Order) -> Vec<Vec<Id>> {
        let own: Set = order.attempts.iter().map(|attempt| universe.by_txid[&attempt.txid]).collect();
        let others = &network.chain | &universe.remove(&self.planned, &own);
        let free = &universe.coins(&others) | &universe.coins(&self.planned);
        let pairs = free.iter().flat_map(|one| free.range(one + 1..).map(|other| vec![*one, *other]));
        let is_possible = |coins: &Vec<Id>| {
            let all: Set = coins.iter().flat_map(|coin| &universe.all[*coin].lineage).chain(&others).copied().collect();
            universe.is_consistent(&all) && coins.iter().all(|coin| universe.spender(&all, *coin).is_none())
        };
        free.iter().map(|coin| vec![*coin]).chain(pairs).filter(is_possible).collect()
    }
}

/// `None` for a new order.
pub fn order_in(command: &Command) -> Option<OrderId> {
    match command {
        Command::Retry { order, .. } | Command::Bump(order) | Command::Cancel(order) => Some(*order),
        _ => None,
    }
}

/// What a node says about the book's transactions.
pub fn observe(universe: &Universe, book: &mut Book, network: &Network, off: Option<Rule>) -> View {
    let place = |id: Id| match (network.last.contains(&id), network.chain.contains(&id)) {
        (false, true) if off != Some(Rule::WaitForFinality) => Some(Place::Block),
        (_, true) => Some(Place::Final),
        _ => network.pool.contains(&id).then_some(Place::Mempool),
    };
    let places = book.graph.0.keys().filter_map(|txid| Some((*txid, place(universe.by_txid[txid])?))).collect();
    let mut view = View { places, ..View::default() };
    let open: Vec<_> = book.review(&view).open_inputs().map(|(txid, input)| (txid, input.outpoint)).collect();
    for (txid, outpoint) in open {
        let coin = universe.by_txid[&outpoint.txid];
        let rival = universe.spender(&network.pool, coin);
        if rival.is_some() || !network.pool.contains(&coin) {
            view.missing.insert(outpoint);
        }
        if let Some(rival) = rival {
            view.places.extend(place(rival).map(|place| (universe.all[rival].txid, place)));
            book.handle(&mut view, Event::Fetched(vec![universe.all[rival].transaction.clone().into()])).unwrap();
        }
        if off == Some(Rule::MissingIsNotDead) && view.missing.contains(&outpoint) {
            view.orphaned.insert(txid);
        }
    }
    view
}

fn adopt_for_each_order(book: &mut Book, view: &View) {
    let whole = book.clone();
    for order in &mut book.orders {
        let mut alone = Book { orders: vec![order.clone()], ..whole.clone() };
        alone.adopt(view, UnixTime(0));
        let adopted = alone.orders.remove(0).attempts.into_iter();
        order.attempts.extend(adopted.filter(|attempt| whole.order_with(&attempt.txid).is_none()));
    }
}

/// Gives equal books the same number, so that states are small.
#[derive(Default)]
pub struct Books {
    all: Vec<Book>,
    numbers: HashMap<Vec<u64>, usize>,
    /// Whether numbers of orders, doubts and news tell books apart. An owner who uses only purposes depends on none of them.
    is_exact: bool,
}

impl Books {
    pub fn exact() -> Books {
        Books { is_exact: true, ..Books::default() }
    }

    pub fn get(&self, number: usize) -> &Book {
        &self.all[number]
    }

    pub fn number(&mut self, universe: &Universe, book: Book) -> usize {
        let id = |txid| universe.by_txid[txid] as u64;
        let stage = |one: &Attempt| if one.was_accepted() && !self.is_exact { Stage::Unanswered } else { one.stage };
        let doubt = |doubt: Doubt| u64::from(doubt.exists()) + u64::from(doubt.concerns(Intent::Again));

        let mut key: Vec<u64> = book.graph.0.keys().map(id).collect();
        for order in &book.orders {
            key.extend([u64::MAX, order.is_cancelled.into(), order.is_abandoned.into()]);
            key.extend(
                order.attempts.iter().flat_map(|one| [id(&one.txid), stage(one) as u64, one.is_withdrawn.into()]),
            );
            if self.is_exact {
                key.extend([
                    order.id.0,
                    doubt(order.doubt),
                    order.doubt.is_wait_interrupted.into(),
                    order.doubt.has_cancellation_failed.into(),
                    order.is_payment_told.into(),
                    order.replaced_orders().count() as u64,
                    order.is_distinct.into(),
                    order.other_payments.len() as u64,
                ]);
            }
        }
        for receipt in &book.receipts {
            key.extend([u64::MAX - 1, id(&receipt.txid), receipt.status as u64]);
            key.extend(self.is_exact.then(|| doubt(receipt.doubt)));
        }
        key.extend(self.is_exact.then_some(book.last_id.0));

        *self.numbers.entry(key).or_insert_with(|| {
            self.all.push(book);
            self.all.len() - 1
        })
    }
}

pub fn label(text: &str) -> Label {
    text.parse().unwrap()
}
