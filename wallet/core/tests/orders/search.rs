//! Everything that can happen in a small world, what must be true in each of its states, and a breadth-first search.

use std::collections::{HashMap, VecDeque};

use tally_wallet_core::orders::{Book, Order, Repeat, Stage, Status, Terms, Wish};

use crate::chain::{Id, Network, Set, Signer, Universe};
use crate::wallet::{Rule, Wallet, label, terms};

#[derive(Clone, Copy, Debug)]
pub struct World {
    /// One letter for each final coin.
    pub coins: &'static str,
    /// What the owner wants to pay: a name, and a recipient.
    pub bills: &'static [(&'static str, u8)],
    /// Otherwise the owner repeats `send` only on advice.
    pub has_purposes: bool,
    /// Whether a payer has signed a payment to the wallet, its replacement, and its cancellation.
    pub has_income: bool,
    /// How many transactions the wallet may sign, and how many others may.
    pub budget: (usize, usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promise {
    PaysOnce,
    TellsTheTruth,
    SendsOnlyWanted,
    ComesToAnEnd,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Bill {
    /// The owner has not typed `send` yet, or has a reason to repeat it.
    Open,
    Reported,
    /// The owner has cancelled its order, and has made a second one.
    Renewed,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    /// A position in [`Search::books`].
    book: usize,
    network: Network,
    /// Everything that has ever left, whether the wallet knows it or not.
    signed: Set,
    bills: Vec<Bill>,
}

pub struct Search {
    world: World,
    off: Option<Rule>,
    terms: Vec<Terms>,
    universe: Universe,
    books: Vec<Book>,
    book_numbers: HashMap<Vec<usize>, usize>,
    endings: HashMap<(usize, Set), bool>,
    /// The moves from the state that is being expanded.
    moves: Vec<(String, State)>,
}

/// The helpful network gets this many rounds to finish every order.
const ROUNDS: usize = 8;

impl Search {
    /// Returns the number of states, or the shortest way to a broken promise.
    pub fn explore(world: World, off: Option<Rule>, promises: &[Promise]) -> Result<usize, String> {
        let terms = world.bills.iter().map(|(_, payee)| terms(*payee)).collect();
        let (universe, books, book_numbers, endings, moves) = Default::default();
        let mut search = Search { world, off, terms, universe, books, book_numbers, endings, moves };
        let start = search.start();
        let mut came_from: HashMap<State, Option<(State, String)>> = HashMap::from([(start.clone(), None)]);
        let mut queue = VecDeque::from([start]);
        while let Some(state) = queue.pop_front() {
            let wallet = Wallet::look(&search.universe, search.books[state.book].clone(), &state.network, off);
            if let Some(promise) = promises.iter().find(|promise| !search.keeps(**promise, &state, &wallet)) {
                let mut steps = vec![format!("BROKEN: {promise:?}; the owner reads {:?}", search.statuses(&wallet))];
                let mut state = &state;
                while let Some((before, step)) = &came_from[state] {
                    steps.insert(0, step.clone());
                    state = before;
                }
                return Err(steps.join("\n"));
            }
            search.expand(&state, &wallet);
            for (step, next) in search.moves.drain(..) {
                came_from.entry(next).or_insert_with_key(|next| {
                    queue.push_back(next.clone());
                    Some((state.clone(), step))
                });
            }
        }
        Ok(came_from.len())
    }

    fn start(&mut self) -> State {
        let payer = self.universe.make("p", &[], None, Signer::Payer, false);
        let mut last = Set::from([payer]);
        last.extend(
            self.world.coins.chars().map(|name| self.universe.make(&name.to_string(), &[], None, Signer::Payer, true)),
        );
        let mut signed = last.clone();
        for name in ["income", "income-bumped", "taken-back"].into_iter().filter(|_| self.world.has_income) {
            signed.insert(self.universe.make(name, &[payer], None, Signer::Payer, name != "taken-back"));
        }
        let (book, bills) = (self.number(Book::default()), vec![Bill::Open; self.world.bills.len()]);
        State { book, network: Network::all_final(&last), signed, bills }
    }

    fn number(&mut self, book: Book) -> usize {
        let id = |txid| self.universe.by_txid[txid];
        let mut key: Vec<usize> = book.graph.0.keys().map(id).collect();
        for order in &book.orders {
            key.extend([usize::MAX, order.is_cancelled.into(), order.is_in_doubt.into()]);
            key.extend(
                order.attempts.iter().flat_map(|one| [id(&one.txid), one.stage as usize, one.is_withdrawn.into()]),
            );
        }
        key.extend(
            book.receipts.iter().flat_map(|receipt| [usize::MAX - 1, id(&receipt.txid), receipt.status as usize]),
        );
        *self.book_numbers.entry(key).or_insert_with(|| {
            self.books.push(book);
            self.books.len() - 1
        })
    }

    fn expand(&mut self, state: &State, wallet: &Wallet) {
        let mut looked = State { book: self.number(wallet.book.clone()), ..state.clone() };
        for (bill, terms) in looked.bills.iter_mut().zip(&self.terms).filter(|_| !self.world.has_purposes) {
            let review = wallet.book.review(&wallet.view);
            if wallet.book.orders.iter().any(|order| order.terms == *terms && review.status(order).is_setback()) {
                *bill = Bill::Open;
            }
        }
        let network = Network { pool: wallet.planned.clone(), ..state.network.clone() };
        self.moves.push(("the wallet looks, and sends again".to_owned(), State { network, ..looked.clone() }));
        for bill in 0..self.world.bills.len() {
            // The owner begins with the first bill.
            if bill == 0 || !wallet.book.is_empty() || state.bills[0] != Bill::Open {
                self.send(&looked, wallet, bill);
            }
        }
        for place in 0..wallet.book.orders.len() {
            self.bump_or_cancel(&looked, wallet, place);
        }
        self.let_others_sign(state, wallet);
        for (verb, id, network) in self.universe.moves(&state.network, &state.signed) {
            self.moves.push((format!("{verb} {}", self.universe.all[id].name), State { network, ..state.clone() }));
        }
    }

    fn send(&mut self, state: &State, wallet: &Wallet, bill: usize) {
        let (mut state, mut wallet, (name, _)) = (state.clone(), wallet.clone(), self.world.bills[bill]);
        let said = wallet.book.orders.iter().filter_map(|order| wallet.book.review(&wallet.view).receipt(order));
        let said = said.chain(wallet.book.receipts.clone()).find(|said| said.purpose == Some(label(name)));
        let is_free = |status| {
            status == Status::Cancelled
                || status == Status::Cancelling && self.off == Some(Rule::CancellingIsNotCancelled)
        };
        if said.is_some_and(|said| is_free(said.status)) {
            state.bills[bill] = Bill::Renewed;
        }
        let purpose = match state.bills[bill] {
            Bill::Reported => return,
            Bill::Open => self.world.has_purposes.then(|| label(name)),
            Bill::Renewed => Some(label(&format!("{name} again"))),
        };
        let wish = Wish { terms: &self.terms[bill], purpose: purpose.as_ref(), from: None, is_again: false };
        let repeat = wallet.book.review(&wallet.view).repeat(wish, &[]);
        let place = match repeat {
            Ok(None) => wallet.book.open(self.terms[bill].clone(), purpose),
            Ok(Some(Repeat::Sign(place))) => place,
            Ok(Some(Repeat::Report(receipt))) if !self.world.has_purposes && receipt.status != Status::Unsent => {
                wallet.book.note_reported(&receipt.txid);
                state.bills[bill] = Bill::Reported;
                state.book = self.number(wallet.book);
                return self.moves.push((format!("send reports {name}"), state));
            }
            Ok(Some(Repeat::Report(_))) | Err(_) => return,
        };
        wallet.book.orders[place].is_in_doubt = !self.world.has_purposes;
        self.sign("send:", &state, &wallet, (place, true), Stage::Unanswered);
        self.sign("send, and the node says that it refuses:", &state, &wallet, (place, true), Stage::Refused);
    }

    fn bump_or_cancel(&mut self, state: &State, wallet: &Wallet, place: usize) {
        let status = wallet.book.review(&wallet.view).status(&wallet.book.orders[place]);
        if matches!(status, Status::Pending | Status::Unsent) {
            self.sign("bump:", state, wallet, (place, true), Stage::Unanswered);
        }
        if status != Status::Paid {
            if status != Status::Failed {
                self.sign("cancel:", state, wallet, (place, false), Stage::Unanswered);
            }
            let mut book = wallet.book.clone();
            book.orders[place].cancel();
            let book = self.number(book);
            self.moves.push((format!("cancel order {place} without a transaction"), State { book, ..state.clone() }));
        }
    }

    /// A command stores its attempt, and from then on the attempt counts as sent. Any answer may be lost.
    fn sign(&mut self, verb: &str, state: &State, wallet: &Wallet, (place, pays): (usize, bool), stage: Stage) {
        if self.signed_by(state, Signer::Wallet) >= self.world.budget.0 {
            return;
        }
        for coins in wallet.choices(&self.universe, &state.network, &wallet.book.orders[place]) {
            let id = self.new_transaction(&wallet.book.orders[place], pays, &coins, (Signer::Wallet, &state.signed));
            if let Some(book) = wallet.sign(&self.universe, &state.network, (place, id), stage) {
                let next = State { book: self.number(book), signed: &state.signed | &Set::from([id]), ..state.clone() };
                self.moves.push((format!("{verb} {}", self.universe.all[id].name), next));
            }
        }
    }

    fn new_transaction(&mut self, order: &Order, pays: bool, coins: &[Id], (signer, signed): (Signer, &Set)) -> Id {
        let payee = order.terms.recipients[0].to.as_bytes()[0];
        let name = order.purpose.as_ref().map_or(payee.to_string(), ToString::to_string);
        let mut name = format!(
            "{}{}{name}",
            if signer == Signer::Other { "copy-" } else { "" },
            if pays { "" } else { "cancel-" }
        );
        loop {
            let id = self.universe.make(&name, coins, pays.then_some(payee), signer, true);
            if !signed.contains(&id) {
                return id;
            }
            name.push('\'');
        }
    }

    fn signed_by(&self, state: &State, signer: Signer) -> usize {
        state.signed.iter().filter(|id| self.universe.all[**id].signer == signer).count()
    }

    /// The wallet sees what a co-signer or another copy signs only if it reaches the node.
    fn let_others_sign(&mut self, state: &State, wallet: &Wallet) {
        if self.signed_by(state, Signer::Other) >= self.world.budget.1 {
            return;
        }
        let (mut found, copies_repeat) = (Vec::new(), self.off == Some(Rule::OnlyOneCopyRepeats));
        for old in state.signed.difference(&state.network.last) {
            let known = &self.universe.all[*old];
            let (name, payee, inputs) =
                (format!("other-{}", known.name.split('(').next().unwrap()), known.payee, known.inputs.clone());
            if payee.is_some() && self.universe.fits(*old, &state.network.last) {
                let kept = if self.off == Some(Rule::OthersKeepAllInputs) { &inputs[..1] } else { &inputs };
                found.push(self.universe.make(&name, kept, payee, Signer::Other, true));
                found.extend(
                    inputs.iter().map(|coin| self.universe.make("other-spend", &[*coin], None, Signer::Other, false)),
                );
            }
        }
        for (place, order) in wallet.book.orders.iter().enumerate().filter(|_| copies_repeat) {
            for coins in wallet.choices(&self.universe, &state.network, order) {
                let id = self.new_transaction(order, true, &coins, (Signer::Other, &state.signed));
                found.extend(wallet.sign(&self.universe, &state.network, (place, id), Stage::Unanswered).map(|_| id));
            }
        }
        for id in found {
            let next = State { signed: &state.signed | &Set::from([id]), ..state.clone() };
            self.moves.push((format!("somebody else signs {}", self.universe.all[id].name), next));
        }
    }

    /// The recipient and the status of each order and receipt.
    fn statuses(&self, wallet: &Wallet) -> Vec<(u8, Status)> {
        let review = wallet.book.review(&wallet.view);
        let payee =
            |digest: &String| self.world.bills[self.terms.iter().position(|terms| terms.digest == *digest).unwrap()].1;
        let open = wallet.book.orders.iter().map(|order| (payee(&order.terms.digest), review.status(order)));
        open.chain(wallet.book.receipts.iter().map(|receipt| (payee(&receipt.digest), receipt.status))).collect()
    }

    /// The promises are judged by the real transactions, including those that the wallet does not know.
    fn keeps(&mut self, promise: Promise, state: &State, wallet: &Wallet) -> bool {
        let (universe, bills) = (&self.universe, self.world.bills);
        match promise {
            Promise::PaysOnce => bills.iter().all(|(_, payee)| {
                universe.count(&state.network.chain, *payee) <= bills.iter().filter(|bill| bill.1 == *payee).count()
            }),
            // Without a purpose, a finished order leaves nothing to ask about.
            Promise::TellsTheTruth => {
                !self.world.has_purposes || bills.iter().all(|(_, payee)| self.tells_the_truth(state, wallet, *payee))
            }
            Promise::SendsOnlyWanted => wallet.planned.difference(&state.network.pool).all(|id| {
                let is_wanted = |order: &Order| !order.is_cancelled && order.attempt(&universe.all[*id].txid).is_some();
                universe.all[*id].payee.is_none()
                    || universe.all[*id].signer == Signer::Other
                    || wallet.book.orders.iter().any(is_wanted)
            }),
            Promise::ComesToAnEnd => self.ends(wallet.book.clone(), wallet.planned.clone(), ROUNDS),
        }
    }

    /// Payments to one recipient look alike, so this compares counts. "Failed" and "cancelled" must hold in every future chain.
    fn tells_the_truth(&self, state: &State, wallet: &Wallet, payee: u8) -> bool {
        let Network { last, chain, pool } = &state.network;
        let statuses: Vec<Status> =
            self.statuses(wallet).into_iter().filter(|said| said.0 == payee).map(|said| said.1).collect();
        let said = |status| statuses.iter().filter(|other| **other == status).count();
        let real = |set: &Set, without: &Set| self.universe.count(&(set - without), payee);
        let possible = statuses.len() - said(Status::Failed) - said(Status::Cancelled);
        let payments: Vec<Id> =
            state.signed.iter().filter(|id| self.universe.all[**id].payee == Some(payee)).copied().collect();
        said(Status::Settled) == real(last, &Set::new())
            && said(Status::Paid) == real(chain, last)
            && (said(Status::Pending)..=said(Status::Pending) + said(Status::Cancelling)).contains(&real(pool, chain))
            && said(Status::Unsent) <= real(&wallet.planned, pool)
            && chain.is_subset(&wallet.planned)
            && self.most_in_one_chain(&payments, last) <= possible
    }

    fn most_in_one_chain(&self, payments: &[Id], chain: &Set) -> usize {
        let Some((first, rest)) = payments.split_first() else { return 0 };
        let with = self
            .universe
            .fits(*first, chain)
            .then(|| 1 + self.most_in_one_chain(rest, &self.universe.put(chain, *first)));
        self.most_in_one_chain(rest, chain).max(with.unwrap_or(0))
    }

    /// Miners bury all that the wallet sends, and the owner follows the advice. Only a lack of coins may leave an order unpaid.
    fn ends(&mut self, book: Book, buried: Set, rounds: usize) -> bool {
        let key = (self.number(book.clone()), buried.clone());
        if let Some(known) = self.endings.get(&key) {
            return *known;
        }
        let network = Network::all_final(&buried);
        let wallet = Wallet::look(&self.universe, book, &network, self.off);
        let (review, free) = (wallet.book.review(&wallet.view), self.universe.coins(&buried));
        let coins: Vec<_> = free.iter().map(|coin| self.universe.coin(*coin)).collect();
        let is_open = |order: &Order| review.status(order) != Status::Failed || !free.is_empty();
        let is_over = !wallet.book.orders.iter().any(is_open);
        let mut book = wallet.book.clone();
        for (place, order) in
            wallet.book.orders.iter().enumerate().filter(|(_, order)| is_open(order) && wallet.planned == buried)
        {
            if let Ok(needed) = review.coins_that_exclude(order, &coins) {
                let mut needed: Vec<Id> = needed.iter().map(|coin| self.universe.by_txid[&coin.txid]).collect();
                needed.extend(free.first().filter(|_| needed.is_empty()));
                let known = order
                    .attempts
                    .iter()
                    .map(|attempt| self.universe.by_txid[&attempt.txid])
                    .chain(buried.clone())
                    .collect();
                let id = self.new_transaction(order, !order.is_cancelled, &needed, (Signer::Wallet, &known));
                book = wallet
                    .sign(&self.universe, &network, (place, id), Stage::Unanswered)
                    .expect("these coins keep the rule");
                break;
            }
        }
        let ends = is_over || rounds > 0 && self.ends(book, wallet.planned.clone(), rounds - 1);
        self.endings.insert(key, ends);
        ends
    }
}
