//! The wallet of a small world. All its decisions come from [`tally_wallet_core::orders`]; this file only stands in for the node and the coin selection.
//! To switch a rule off, it lies to those functions, or goes around them.

use tally_primitives::params::Params;
use tally_wallet_core::label::Label;
use tally_wallet_core::orders::{Attempt, Book, Order, Place, Recipient, SendAmount, Stage, Terms, View};
use tally_wallet_core::policies::UnixTime;

use crate::chain::{AMOUNT, Id, Network, Set, Signer, Universe, lock_of};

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
    /// An order stays in doubt after its setback is over.
    RememberSetbacks,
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
                book.graph.insert(universe.all[rival].transaction.clone());
            }
            if off == Some(Rule::MissingIsNotDead) && view.missing.contains(&outpoint) {
                view.orphaned.insert(txid);
            }
        }
        adopt(&mut book, &view, off);
        if off != Some(Rule::RememberSetbacks) {
            book.note_setbacks(&view, true);
        }
        for order in &mut book.orders {
            // Only an order without a purpose needs its doubt, and fewer states are quicker.
            order.is_in_doubt &= order.purpose.is_none();
            for attempt in order.attempts.iter_mut() {
                attempt.is_withdrawn &= off != Some(Rule::HoldWithdrawn);
                if attempt.stage != Stage::Dead && view.has(&attempt.txid) {
                    attempt.stage = if order.purpose.is_none() { Stage::Accepted } else { Stage::Unanswered };
                }
            }
        }
        book.tidy(&view, &[]);
        let unsent = book.review(&view).unsent().into_iter().map(|txid| universe.by_txid[&txid]);
        let planned = unsent.fold(network.pool.clone(), |pool, id| {
            assert!(universe.all[id].inputs.iter().all(|coin| pool.contains(coin)), "parents are sent first");
            universe.put(&pool, id)
        });
        Wallet { book, view, planned, off }
    }

    /// The book with a new attempt, unless the rule forbids it.
    pub fn sign(&self, universe: &Universe, network: &Network, (place, id): (usize, Id), stage: Stage) -> Option<Book> {
        let (mut book, new) = (self.book.clone(), &universe.all[id]);
        let ancestors = new.lineage.iter().filter(|other| **other != id && !network.last.contains(other));
        for ancestor in ancestors.map(|ancestor| &universe.all[*ancestor]) {
            if self.off != Some(Rule::StoreParents) || ancestor.signer == Signer::Wallet {
                book.graph.insert(ancestor.transaction.clone());
            }
        }
        let attempt = Attempt { is_cancellation: new.payee.is_none(), ..Attempt::new(new.txid, UnixTime(0), stage) };
        let spent =
            |id: Id| universe.all[id].lineage.iter().flat_map(|id| universe.all[*id].inputs.clone()).collect::<Set>();
        let attempts = &mut book.orders[place].attempts;
        let count = attempts.len();
        let overlooked: Vec<Attempt> = match self.off {
            Some(Rule::ExcludeAll) => attempts.drain(..count.saturating_sub(1)).collect(),
            Some(Rule::DifferentSpenders) => {
                attempts.extract_if(.., |old| !spent(universe.by_txid[&old.txid]).is_disjoint(&spent(id))).collect()
            }
            _ => Vec::new(),
        };
        book.add(&self.view, place, attempt, new.transaction.clone()).ok()?;
        book.orders[place].attempts.splice(..0, overlooked);
        if stage == Stage::Refused && self.off == Some(Rule::KeepRefused) {
            book.orders[place].attempts.pop();
            book.orders.retain(|order| !order.attempts.is_empty());
        }
        Some(book)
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

fn adopt(book: &mut Book, view: &View, off: Option<Rule>) {
    match off {
        Some(Rule::Adopt) => {}
        Some(Rule::AdoptOnce) => {
            let known: Vec<_> = book.attempts().map(|attempt| attempt.txid).collect();
            for order in &mut book.orders {
                let mut alone = Book { orders: vec![order.clone()], graph: book.graph.clone(), receipts: Vec::new() };
                alone.adopt(view, UnixTime(0));
                let new = alone.orders.remove(0).attempts.into_iter();
                order.attempts.extend(new.filter(|attempt| !known.contains(&attempt.txid)));
            }
        }
        _ => book.adopt(view, UnixTime(0)),
    }
}

pub fn label(text: &str) -> Label {
    text.parse().unwrap()
}
