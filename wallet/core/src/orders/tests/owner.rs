//! An owner who knows what they mean: two equal payments. Every command runs through the real state machine, and may crash after any effect. The
//! owner may follow any advice at any later time. In every state:
//!
//! - neither payment is made twice, and an order is `paid` only in full;
//! - a `send` that was meant as a new payment never succeeds without one, except in the one case that no wallet can decide;
//! - the wallet never sends an abandoned order or the funding of a contract by itself;
//! - a `bump` makes the later payment again that it removes, unless that was in doubt.

mod replacing;

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use tally_primitives::units::Height;

use super::chain::{Id, Network, Set, Signer, Universe, lock_of};
use super::wallet::{Books, label, observe, terms};
use crate::orders::{
    Answer, Attempt, Book, Caller, Circumstances, Command, Effect, Event, Facts, Intent, Options, OrderError, OrderId,
    OwnPayment, SendRequest, Signed, Stage, Status, Step, Terms, View,
};
use crate::policies::UnixTime;

const PAYEE: u8 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    /// Answers questions truthfully.
    Person,
    /// Uses `--yes`, and repeats its `send` as long as it has a reason to doubt it.
    Script,
    /// The same, with another memo for each payment.
    ScriptWithMemos,
    /// The same, with `--again` for the second payment.
    ScriptWithAgain,
    /// Like a script, but may interrupt the wait for the first payment. After bumping it, they do not doubt it.
    Impatient,
    /// Uses purposes, and repeats its `send` at any time.
    Shop,
    /// Each click is a new payment.
    Button,
    /// Makes one payment, and also uses a copy of the wallet: for a tip, and to pay once the order has failed.
    PersonWithCopy,
    /// Funds one contract.
    Trader,
    /// Uses `--yes`. Makes one payment, cancels it, and sends another amount in its place.
    Corrector,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    AdviceNamesTheOrder,
    SilentRepairMakesNoDoubt,
    OnlyEarlierNewsCounts,
    StoreDoubtBeforeTelling,
    StoreBeforeSending,
    PurposeNamesTheOrder,
    OptionsTellOrdersApart,
    AskWherePossible,
    ClickIsNew,
    PaidInFull,
    LookForSubstitutes,
    AbandonStopsSending,
    ContractDecides,
    BumpEndsInterruptedWait,
    BumpEndsNoOtherDoubt,
    RemovedIsMadeAgain,
    CorrectionConflicts,
    CorrectionSpendsFromCancellation,
    FailedCancellationStops,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Bill {
    Due,
    /// Its `send` has ended without a result.
    Unanswered,
    /// Its `send` has printed the txid, and was interrupted while it waited.
    Interrupted,
    /// A command has reported a setback, or has crashed just before it could.
    Doubted,
    Reported,
    Abandoned,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    /// The stored book.
    book: usize,
    network: Network,
    /// Everything that has left the wallet.
    sent: Set,
    bills: Vec<Bill>,
    /// The bill that each order was begun for.
    orders: BTreeMap<OrderId, usize>,
    advice: BTreeSet<OrderId>,
    /// Whether the owner has cancelled the first bill's payment, and now means another amount.
    is_corrected: bool,
    broken: Option<&'static str>,
}

/// A running command.
#[derive(Clone)]
struct Process {
    name: String,
    state: State,
    book: Book,
    view: View,
    caller: Caller,
    /// Whether it makes a removed payment again. The budget does not limit that.
    is_remake: bool,
}

pub struct Search {
    owner: Owner,
    off: Option<Rule>,
    /// How many transactions the wallet may sign.
    budget: usize,
    universe: Universe,
    books: Books,
    moves: Vec<(String, State)>,
}

impl Search {
    /// Returns the number of states, or the shortest way to a broken promise.
    pub fn explore(owner: Owner, budget: usize, off: Option<Rule>) -> Result<usize, String> {
        let mut search =
            Search { owner, off, budget, universe: Universe::default(), books: Books::exact(), moves: Vec::new() };
        let start = search.start();
        let mut came_from: HashMap<State, Option<(State, String)>> = HashMap::from([(start.clone(), None)]);
        let mut queue = VecDeque::from([start]);

        while let Some(state) = queue.pop_front() {
            if let Some(broken) = state.broken.or_else(|| search.pays_twice(&state).then_some("a bill is paid twice")) {
                return Err(format!("{}\nBROKEN: {broken}", super::search::way_to(&state, &came_from)));
            }

            search.expand(&state);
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
        // With one coin, every payment after a cancellation would conflict with the cancelled one.
        let coins: &[&str] = if self.owner == Owner::Corrector { &["a", "b"] } else { &["a"] };
        let sent: Set = coins.iter().map(|name| self.universe.make(name, &[], None, Signer::Payer, true)).collect();

        let bills = if matches!(self.owner, Owner::PersonWithCopy | Owner::Trader | Owner::Corrector) { 1 } else { 2 };
        State {
            book: self.books.number(&self.universe, Book::default()),
            network: Network::all_final(&sent),
            sent,
            bills: vec![Bill::Due; bills],
            orders: BTreeMap::new(),
            advice: BTreeSet::new(),
            is_corrected: false,
            broken: None,
        }
    }

    fn is_off(&self, rule: Rule) -> bool {
        self.off == Some(rule)
    }

    /// The name of a payment begins with the number of its bill.
    fn bill_of(&self, id: Id) -> Option<usize> {
        self.universe.all[id].name[..1].parse().ok()
    }

    fn pays_twice(&self, state: &State) -> bool {
        let mut paid = BTreeSet::new();
        !state.network.chain.iter().filter_map(|id| self.bill_of(*id)).all(|bill| paid.insert(bill))
    }

    fn expand(&mut self, state: &State) {
        for (verb, id, network) in self.universe.moves(&state.network, &state.sent) {
            self.moves.push((format!("{verb} {}", self.universe.all[id].name), State { network, ..state.clone() }));
        }

        let process = self.look(state, true, None);
        self.run_commands(state, &process);
        if process.state.network != state.network {
            let process = self.look(state, false, None);
            self.run_commands(state, &process);
        }
        if self.owner == Owner::PersonWithCopy {
            self.use_copy(&process);
        }
        if state.is_corrected {
            self.correct(state);
        } else if self.owner == Owner::Corrector {
            self.cancel(&process);
        }
    }

    /// The owner chooses a command by what they knew `before` its look.
    fn run_commands(&mut self, before: &State, process: &Process) {
        for (bill, known) in before.bills.iter().enumerate() {
            let may_send = match (known, self.owner) {
                _ if before.is_corrected => false,
                (Bill::Due, _) => bill == 0 || before.bills[0] != Bill::Due,
                (Bill::Abandoned, _) | (_, Owner::Button | Owner::Trader) => false,
                (_, Owner::Shop) => true,
                (Bill::Doubted, Owner::ScriptWithAgain) => bill == 0,
                _ => *known != Bill::Reported,
            };
            if may_send {
                self.send(before, process.clone(), bill);
            }
        }

        for order in &before.advice {
            let bill = before.orders[order];
            if self.is_off(Rule::AdviceNamesTheOrder) {
                self.send(before, process.clone(), bill);
            } else if let Ok(step) = process.book.review(&process.view).retry(*order, &process.caller) {
                let process = Process { name: format!("retry {order}"), ..process.clone() };
                let terms = process.book.order(*order).map_or(terms(PAYEE), |order| order.terms.clone());
                self.take_step(process, step, SendRequest { terms, intent: Intent::Unstated, ..self.wish(bill) }, bill);
            }
            if self.owner == Owner::PersonWithCopy {
                self.abandon(process.clone(), *order);
            }
        }

        // This owner cancels instead.
        if self.owner == Owner::Corrector {
            return;
        }
        for order in &process.book.orders {
            if let Some(waiting) =
                order.payments().find(|paid| process.view.has(&paid.txid) && !process.view.is_confirmed(&paid.txid))
            {
                let coin = self.universe.all[self.universe.by_txid[&waiting.txid]].inputs[0];
                let bump = Process { name: "bump".to_owned(), ..process.clone() };
                self.sign(bump, Command::Bump(order.id), before.orders[&order.id], coin);
            }
        }
    }

    /// What every command does first. The node `accepts` all that the wallet sends again, or nothing. `plain_send` is
    /// what a `send` pays that may correct a cancelled payment.
    fn look(&mut self, state: &State, accepts: bool, plain_send: Option<&Terms>) -> Process {
        let book = self.books.get(state.book).clone();
        let caller = Caller {
            doubts: book.doubts(),
            can_be_asked: self.owner == Owner::Person && !self.is_off(Rule::AskWherePossible),
            pays_anyway: self.is_off(Rule::LookForSubstitutes),
        };
        let mut process = Process {
            name: "a look".to_owned(),
            state: state.clone(),
            book,
            view: View::default(),
            caller,
            is_remake: false,
        };

        let sends = self.view(&mut process);
        if self.is_off(Rule::SilentRepairMakesNoDoubt) {
            process.book.doubt_setbacks(&process.view, &Vec::from_iter(state.orders.keys().copied()));
        }
        for effect in sends {
            let Effect::Send(sending) = effect else { continue };
            let id = self.universe.by_txid[&sending.txid];
            if self.bill_of(id).is_some_and(|bill| self.owner == Owner::Trader || state.bills[bill] == Bill::Abandoned)
            {
                process.state.broken = Some("the wallet sends what it must not send");
            }
            self.deliver(&mut process, id, accepts);
            self.view(&mut process);
        }

        self.tell_news(&mut process, plain_send);
        if self.is_off(Rule::OnlyEarlierNewsCounts) {
            process.caller.doubts = process.book.doubts();
        }
        process
    }

    fn view(&self, process: &mut Process) -> Vec<Effect> {
        let Process { book, view, state, .. } = process;
        *view = observe(&self.universe, book, &state.network, None);
        let payments =
            state.network.pool.iter().map(|id| &self.universe.all[*id]).filter(|known| known.payee.is_some());
        let own = |txid| OwnPayment { txid, height: None, time: UnixTime(0), payees: Some(vec![lock_of(PAYEE)]) };
        view.own_payments = payments.map(|known| own(known.txid)).collect();

        if self.is_off(Rule::PaidInFull) {
            for txid in book.review(view).strangers_that_conflict() {
                let attempt = Attempt::new(txid, UnixTime(0), Stage::Accepted);
                book.orders[0].attempts.push(Attempt { max_to: Some(lock_of(PAYEE)), ..attempt });
            }
        }
        let effects = book.handle(view, Event::Viewed(Facts::default())).unwrap();

        let paid = book.orders.iter().filter(|order| book.review(view).status(order) == Status::Paid).count();
        if paid > self.universe.count(&state.network.chain, PAYEE) {
            state.broken = Some("an order is paid without its money");
        }
        effects
    }

    fn tell_news(&mut self, process: &mut Process, plain_send: Option<&Terms>) {
        if let Some(terms) = plain_send {
            process.book.doubt_failed_cancellations(&process.view, terms);
        }

        let effects = process.handle(Event::OwnerLooks { has_resent: true });
        let review = process.book.review(&process.view);
        for effect in &effects {
            let Effect::Tell(news) = effect else { continue };
            let order = process.book.order_with(&news.txid()).unwrap();
            if review.status(order).is_setback() {
                process.state.hear_of_setback(order.id);
            }
            // The news of a `send` comes too late for its owner.
            if order.is_cancelled && review.status(order).is_paid() && plain_send.is_none() {
                process.state.bills[0] = Bill::Reported;
            }
        }

        if effects[0] == Effect::Store && !self.is_off(Rule::StoreDoubtBeforeTelling) {
            self.store(process);
        }
        self.may_end(process, "tells the news");

        match plain_send {
            Some(_) => process.book.note_news_printed_by_send(&process.view),
            None => drop(process.handle(Event::NewsPrinted)),
        }
        process.handle(Event::LookEnded);
        self.store(process);
    }

    fn wish(&self, bill: usize) -> SendRequest {
        let has_memo = self.owner == Owner::ScriptWithMemos && !self.is_off(Rule::OptionsTellOrdersApart);
        let has_purpose = self.owner == Owner::Shop && !self.is_off(Rule::PurposeNamesTheOrder);
        let intent = match self.owner {
            Owner::Button if self.is_off(Rule::ClickIsNew) => Intent::Again,
            Owner::Button => Intent::New,
            Owner::ScriptWithAgain if bill == 1 => Intent::Again,
            _ => Intent::Unstated,
        };
        let options = Options { memo: if has_memo { bill.to_string() } else { String::new() }, ..Options::default() };
        SendRequest { terms: terms(PAYEE), purpose: has_purpose.then(|| label(&bill.to_string())), options, intent }
    }

    fn send(&mut self, before: &State, mut process: Process, bill: usize) {
        process.name = format!("send of bill {bill}");
        let mut wish = self.wish(bill);
        let review = process.book.review(&process.view);

        let step = match review.send(&wish, &[], &process.caller, &[]) {
            // The question and the error both name the order, and both ways to go on.
            Err(OrderError::Ambiguous { order, .. }) if before.orders[&order] == bill => {
                review.retry(order, &process.caller)
            }
            Err(OrderError::Ambiguous { .. }) if before.bills[bill] == Bill::Due => {
                wish.intent = Intent::Again;
                Ok(Step::Begin { conflicts_with: None })
            }
            step => step,
        };
        let Ok(step) = step else { return };

        let taken = match &step {
            Step::Begin { .. } => None,
            Step::Sign(order) => Some(*order),
            Step::Report(receipt) => receipt.order,
        };
        if let Some(other) = taken.map(|order| before.orders[&order]).filter(|other| *other != bill) {
            let looks_alike = matches!(self.owner, Owner::Script | Owner::Impatient)
                || self.owner == Owner::ScriptWithAgain && bill == 0;
            if !looks_alike || before.bills[other] == Bill::Reported {
                process.state.broken = Some("a new payment is taken for a repetition");
                self.may_end(&process, "pays nothing");
            }
            return;
        }
        self.take_step(process, step, wish, bill);
    }

    fn take_step(&mut self, mut process: Process, step: Step, wish: SendRequest, bill: usize) {
        let command = match step {
            Step::Report(receipt) if receipt.status == Status::Unsent => return,
            Step::Report(receipt) => return self.print_result(process, receipt.order.unwrap()),
            Step::Sign(order) => Command::Retry { order, wish },
            Step::Begin { .. } if self.is_off(Rule::ContractDecides) => {
                Command::Broadcast { terms: wish.terms, displaces: Vec::new() }
            }
            Step::Begin { .. } if self.owner == Owner::Trader => {
                Command::Fund { terms: wish.terms, contract: String::new() }
            }
            Step::Begin { conflicts_with } => {
                // An owner who asks for a second payment knows that the first is paid.
                let paid = process.state.network.chain.iter().filter_map(|id| self.bill_of(*id));
                for other in paid.filter(|_| wish.intent == Intent::Again) {
                    process.state.bills[other] = Bill::Reported;
                }
                Command::Begin { wish, conflicts_with }
            }
        };
        process.state.bills[bill] = Bill::Unanswered;
        self.sign_with_any_coin(&process, &command, bill);
    }

    fn sign_with_any_coin(&mut self, process: &Process, command: &Command, bill: usize) {
        let reserved = process.book.review(&process.view).reserved();
        let mut coins = self.universe.coins(&process.state.network.pool);
        coins.retain(|coin| !reserved.contains_key(&self.universe.coin(*coin)));

        for coin in self.preferred_coins(process, command, coins) {
            self.sign(process.clone(), command.clone(), bill, coin);
        }
    }

    fn sign(&mut self, mut process: Process, command: Command, bill: usize, coin: Id) {
        let stored = process.book.attempts().map(|attempt| self.universe.by_txid[&attempt.txid]);
        let signed: Set = stored.chain(process.state.sent.iter().copied()).collect();
        let count = signed.iter().filter(|id| self.universe.all[**id].signer == Signer::Wallet).count();
        if count >= self.budget && !process.is_remake {
            return;
        }

        let to_pay_again = match command {
            Command::Bump(order) => self.to_pay_again(&process, order, coin),
            _ => Vec::new(),
        };
        let id = match command {
            Command::Cancel(_) => self.universe.make(&format!("cancel.{count}"), &[coin], None, Signer::Wallet, true),
            _ => self.universe.make(&format!("{bill}.{count}"), &[coin], Some(PAYEE), Signer::Wallet, true),
        };
        let new = &self.universe.all[id];

        let attempt = Signed::new(command.clone(), new.transaction.clone(), UnixTime(0), Height::GENESIS);
        let circumstances = Circumstances { to_pay_again, ..Circumstances::default() };
        let Ok(mut effects) = process.book.add_attempt(&process.view, attempt, &circumstances) else { return };

        let order = process.book.order_with(&new.txid).unwrap().id;
        process.state.orders.insert(order, bill);
        for dropped in process.book.review(&process.view).dropped_by(new.txid) {
            process.state.hear_of_setback(dropped.id);
        }

        if self.is_off(Rule::StoreBeforeSending) {
            effects.reverse();
        }
        for effect in effects {
            let Effect::Send(sending) = effect else {
                self.store(&mut process);
                continue;
            };
            for answer in [Answer::Accepted, Answer::Refused, Answer::Missing] {
                let mut process = process.clone();
                self.deliver(&mut process, id, answer == Answer::Accepted);
                process.handle(Event::Answered(sending.clone(), answer));
                if answer != Answer::Accepted {
                    process.state.advice.insert(order);
                }

                self.store(&mut process);
                match (&command, circumstances.to_pay_again.first()) {
                    _ if answer != Answer::Accepted => {}
                    (Command::Bump(_), Some(removed)) => self.pay_again(process, *removed),
                    (Command::Bump(_), None) => self.print_bump(process, order),
                    (Command::Cancel(_), _) => {}
                    _ => self.print_result(process, order),
                }
            }
        }
    }

    fn print_bump(&mut self, mut process: Process, order: OrderId) {
        let bill = &mut process.state.bills[process.state.orders[&order]];
        if *bill == Bill::Interrupted {
            *bill = Bill::Reported;
        }

        let ends_doubt = process.book.review(&process.view).higher_fee_ends_doubt(process.book.order(order).unwrap());
        if ends_doubt && !self.is_off(Rule::BumpEndsInterruptedWait) || self.is_off(Rule::BumpEndsNoOtherDoubt) {
            process.handle(Event::ResultPrinted(order));
        }
        process.name.push_str(" prints its result, and");
        self.store(&mut process);
    }

    fn interrupt_wait(&mut self, mut process: Process, order: OrderId) {
        let bill = &mut process.state.bills[process.state.orders[&order]];
        if *bill != Bill::Reported {
            *bill = Bill::Interrupted;
        }

        process.name.push_str(" is interrupted in its wait, and");
        process.state.advice.insert(order);
        process.book.note_interrupted_wait(order);
        self.store(&mut process);
    }

    fn print_result(&mut self, mut process: Process, order: OrderId) {
        if self.owner == Owner::Impatient && process.state.orders[&order] == 0 {
            self.interrupt_wait(process.clone(), order);
        }

        let bill = &mut process.state.bills[process.state.orders[&order]];
        if *bill != Bill::Abandoned {
            *bill = Bill::Reported;
        }
        process.name.push_str(" prints its result, and");
        process.handle(Event::ResultPrinted(order));
        self.store(&mut process);
    }

    fn abandon(&mut self, mut process: Process, order: OrderId) {
        process.name = format!("abandon {order}");
        if self.is_off(Rule::AbandonStopsSending)
            || process.book.handle(&mut process.view, Event::Abandon(order)).is_ok()
        {
            process.state.bills[process.state.orders[&order]] = Bill::Abandoned;
            self.store(&mut process);
        }
    }

    /// The copy pays a tip from the order's coin. Once the order has failed, it pays the bill, and that payment gets final.
    fn use_copy(&mut self, process: &Process) {
        let Some(order) = process.book.orders.first() else { return };
        let mut state = process.state.clone();
        let tip = self.universe.make_tip(0, PAYEE);
        state.sent.insert(tip);

        if process.book.review(&process.view).status(order) == Status::Failed {
            let payment = self.universe.make("0.copy", &[tip], Some(PAYEE), Signer::Other, true);
            state.sent.insert(payment);
            state.network = Network::all_final(&self.universe.put(&state.network.last, payment));
        }
        self.moves.push(("a copy of the wallet pays".to_owned(), state));
    }

    fn deliver(&mut self, process: &mut Process, id: Id, is_accepted: bool) {
        process.state.sent.insert(id);
        if is_accepted {
            process.state.network.pool = self.universe.put(&process.state.network.pool, id);
        }
        self.may_end(process, &format!("sends {}", self.universe.all[id].name));
    }

    fn store(&mut self, process: &mut Process) {
        process.state.book = self.books.number(&self.universe, process.book.clone());
        self.may_end(process, "stores");
    }

    /// The command ends or crashes here. Only the stored book remains of it.
    fn may_end(&mut self, process: &Process, last_effect: &str) {
        self.moves.push((format!("{} {last_effect}", process.name), process.state.clone()));
    }
}

impl Process {
    fn handle(&mut self, event: Event) -> Vec<Effect> {
        self.book.handle(&mut self.view, event).unwrap()
    }
}

impl State {
    fn hear_of_setback(&mut self, order: OrderId) {
        self.advice.insert(order);
        let bill = &mut self.bills[self.orders[&order]];
        if *bill == Bill::Reported {
            *bill = Bill::Doubted;
        }
    }
}
