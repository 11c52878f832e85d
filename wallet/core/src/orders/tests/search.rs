//! Everything that can happen in a small world, what must be true in each of its states, and a breadth-first search.

use std::collections::{HashMap, VecDeque};

use super::chain::{Id, Network, Set, Signer, Universe};
use super::wallet::{Books, Rule, Wallet, label, order_in, terms};
use crate::orders::{Answer, Book, Caller, Command, Event, Order, SendRequest, Status, Step, Terms};

#[derive(Clone, Copy, Debug)]
pub struct World {
    /// One letter for each final coin.
    pub coins: &'static str,
    /// What the owner wants to pay: a name, and a recipient.
    pub bills: &'static [(&'static str, u8)],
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
    Open,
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
    books: Books,
    endings: HashMap<(usize, Set), bool>,
    /// The moves from the state that is being expanded.
    moves: Vec<(String, State)>,
}

/// The helpful network gets this many rounds to finish every order.
const ROUNDS: usize = 8;

/// The steps from the start, one in each line.
pub fn way_to<'a, S: Eq + std::hash::Hash>(mut state: &'a S, came_from: &'a HashMap<S, Option<(S, String)>>) -> String {
    let mut steps = Vec::new();
    while let Some((before, step)) = &came_from[state] {
        steps.insert(0, step.as_str());
        state = before;
    }
    steps.join("\n")
}

impl Search {
    /// Returns the number of states, or the shortest way to a broken promise.
    pub fn explore(world: World, off: Option<Rule>, promises: &[Promise]) -> Result<usize, String> {
        let terms = world.bills.iter().map(|(_, payee)| terms(*payee)).collect();
        let (universe, books, endings, moves) = Default::default();
        let mut search = Search { world, off, terms, universe, books, endings, moves };
        let start = search.start();
        let mut came_from: HashMap<State, Option<(State, String)>> = HashMap::from([(start.clone(), None)]);
        let mut queue = VecDeque::from([start]);
        while let Some(state) = queue.pop_front() {
            let wallet = Wallet::look(&search.universe, search.books.get(state.book).clone(), &state.network, off);
            if let Some(promise) = promises.iter().find(|promise| !search.keeps(**promise, &state, &wallet)) {
                return Err(format!(
                    "{}\nBROKEN: {promise:?}; the owner reads {:?}",
                    way_to(&state, &came_from),
                    search.statuses(&wallet)
                ));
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
            let id = self.universe.make(name, &[payer], None, Signer::Payer, name != "taken-back");
            // The payer is also the first recipient, and gets the change.
            self.universe.add_tip(id, self.world.bills[0].1);
            signed.insert(id);
        }
        let (book, bills) = (self.number(Book::default()), vec![Bill::Open; self.world.bills.len()]);
        State { book, network: Network::all_final(&last), signed, bills }
    }

    fn number(&mut self, book: Book) -> usize {
        self.books.number(&self.universe, book)
    }

    fn expand(&mut self, state: &State, wallet: &Wallet) {
        let looked = State { book: self.number(wallet.book.clone()), ..state.clone() };
        let network = Network { pool: wallet.planned.clone(), ..state.network.clone() };
        self.moves.push(("the wallet looks, and sends again".to_owned(), State { network, ..looked.clone() }));
        for bill in 0..self.world.bills.len() {
            // The owner begins with the first bill.
            if bill == 0
                || !wallet.book.orders.is_empty()
                || !wallet.book.receipts.is_empty()
                || state.bills[0] != Bill::Open
            {
                self.send(&looked, wallet, bill);
            }
        }
        for order in &wallet.book.orders {
            self.bump_or_cancel(&looked, wallet, order);
        }
        self.let_others_sign(state, wallet);
        for (verb, id, network) in self.universe.moves(&state.network, &state.signed) {
            self.moves.push((format!("{verb} {}", self.universe.all[id].name), State { network, ..state.clone() }));
        }
    }

    fn send(&mut self, state: &State, wallet: &Wallet, bill: usize) {
        let mut state = state.clone();
        let (name, _) = self.world.bills[bill];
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
            Bill::Open => label(name),
            Bill::Renewed => label(&format!("{name} again")),
        };
        let wish = SendRequest { terms: self.terms[bill].clone(), purpose: Some(purpose), ..SendRequest::default() };
        // The owner overrules every warning: the rule alone must prevent a second payment.
        let caller = Caller { pays_anyway: true, ..Caller::default() };
        let command = match wallet.book.review(&wallet.view).send(&wish, &[], &caller, &[]) {
            Ok(Step::Begin { conflicts_with }) => Command::Begin { wish, conflicts_with },
            Ok(Step::Sign(order)) => Command::Retry { order, wish },
            Ok(Step::Report(_)) | Err(_) => return,
        };
        self.sign("send:", &state, wallet, &command, Answer::Missing);
        self.sign("send, and the node says that it refuses:", &state, wallet, &command, Answer::Refused);
    }

    fn bump_or_cancel(&mut self, state: &State, wallet: &Wallet, order: &Order) {
        let status = wallet.book.review(&wallet.view).status(order);
        if matches!(status, Status::Pending | Status::Unsent) {
            self.sign("bump:", state, wallet, &Command::Bump(order.id), Answer::Missing);
        }
        if status != Status::Paid {
            if status != Status::Failed {
                self.sign("cancel:", state, wallet, &Command::Cancel(order.id), Answer::Missing);
            }
            let mut book = wallet.book.clone();
            book.handle(&mut wallet.view.clone(), Event::Cancel(order.id)).unwrap();
            let book = self.number(book);
            self.moves
                .push((format!("cancel order {} without a transaction", order.id), State { book, ..state.clone() }));
        }
    }

    /// A command stores its attempt, and from then on the attempt counts as sent. Any answer may be lost.
    fn sign(&mut self, verb: &str, state: &State, wallet: &Wallet, command: &Command, answer: Answer) {
        if self.signed_by(state, Signer::Wallet) >= self.world.budget.0 {
            return;
        }
        let order = match command {
            Command::Begin { wish, .. } => {
                &Order { terms: wish.terms.clone(), purpose: wish.purpose.clone(), ..Order::default() }
            }
            _ => wallet.book.order(order_in(command).unwrap()).unwrap(),
        };
        let pays = !matches!(command, Command::Cancel(_));

        for coins in wallet.choices(&self.universe, &state.network, order) {
            let id = self.new_transaction(order, pays, &coins, (Signer::Wallet, &state.signed));
            if let Some(book) = wallet.sign(&self.universe, &state.network, command, id, answer) {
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
        for order in wallet.book.orders.iter().filter(|_| copies_repeat) {
            for coins in wallet.choices(&self.universe, &state.network, order) {
                let id = self.new_transaction(order, true, &coins, (Signer::Other, &state.signed));
                found.extend(
                    wallet
                        .sign(&self.universe, &state.network, &Command::Bump(order.id), id, Answer::Missing)
                        .map(|_| id),
                );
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
            Promise::TellsTheTruth => {
                bills.iter().all(|(_, payee)| self.tells_the_truth(state, wallet, *payee))
                    && self.names_only_own_substitutes(wallet)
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

    fn names_only_own_substitutes(&self, wallet: &Wallet) -> bool {
        let review = wallet.book.review(&wallet.view);
        let mut substitutes = wallet.book.orders.iter().filter_map(|order| review.substitute(order));
        substitutes.all(|txid| self.universe.all[self.universe.by_txid[&txid]].signer != Signer::Payer)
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
        for order in wallet.book.orders.iter().filter(|order| is_open(order) && wallet.planned == buried) {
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
                let command = if order.is_cancelled { Command::Cancel(order.id) } else { Command::Bump(order.id) };
                book = wallet
                    .sign(&self.universe, &network, &command, id, Answer::Missing)
                    .expect("these coins keep the rule");
                break;
            }
        }
        let ends = is_over || rounds > 0 && self.ends(book, wallet.planned.clone(), rounds - 1);
        self.endings.insert(key, ends);
        ends
    }
}
