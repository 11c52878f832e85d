//! The state machine. Every change of an order is an [`Event`], and [`Book::handle`] answers it with [`Effect`]s.
//!
//! The caller carries out the effects in their order, and stops if a [`Effect::Store`] fails. It may crash after any of them.
//!
//! | event | effects |
//! |---|---|
//! | `Viewed` | `Send` for each transaction that the node lacks |
//! | `OwnerLooks` | `Store`, then `Tell` for each piece of news |
//! | `Signed` | `Store`, then `Send` |
//! | `BatchSigned` | `Store`, then `Send` for each transaction |
//! | all others | `Store` |

use std::collections::BTreeMap;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};

use super::agreement::ChosenBy;
use super::safeguards::StatusChange;
use super::{
    Attempt, Book, Fate, Intent, Options, Order, OrderError, OrderId, Place, SendRequest, Stage, Status, Stored, Terms,
    Transfers, View, graph,
};
use crate::policies::UnixTime;

#[derive(Clone, Debug)]
pub enum Event {
    /// A node has shown ancestors or rivals of attempts.
    Fetched(Vec<Stored>),
    /// The view is new.
    Viewed(Facts),
    /// A person reads the output. An unsent order is news only if the wallet has tried to send it again.
    OwnerLooks {
        has_resent: bool,
    },
    /// Every [`Effect::Tell`] was carried out.
    NewsPrinted,
    /// A command is about to print the statuses of these orders.
    Listed(Vec<OrderId>),
    /// The look is over, and the book can forget what is finished.
    LookEnded,
    Signed(Box<Signed>),
    Answered(Sending, Answer),
    BatchSigned(Transfers),
    /// A batch stops at the first transaction that no node accepts. Only that one gets an [`Event::Answered`].
    BatchEnded {
        accepted: Vec<Txid>,
        unsent: Vec<Txid>,
    },
    /// `send` or `retry` has printed this order as its result.
    /// See also [`Review::higher_fee_ends_doubt`](super::Review::higher_fee_ends_doubt).
    ResultPrinted(OrderId),
    /// A command has made this [removed](Circumstances::to_pay_again) payment again, or has warned that it could not.
    RemovalHandled(Txid),
    /// The owner cancels an order without a transaction, because it has no coins to pay back.
    Cancel(OrderId),
    Abandon(OrderId),
    /// A transaction that was made elsewhere gets an order, unless it has one.
    Import {
        transaction: Transaction,
        terms: Terms,
        time: UnixTime,
        answer: Answer,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Write the book to the disk.
    Store,
    /// Give a transaction to a node. For a new attempt, report the answer with [`Event::Answered`].
    Send(Sending),
    Tell(StatusChange),
}

/// What the book learns together with a view.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    pub now: UnixTime,
    /// Only a node knows the fee of an attempt that somebody else has signed.
    pub fees: BTreeMap<Txid, Amount>,
    /// Drafts that a node has with all signatures.
    pub completed: Vec<Transaction>,
    /// The locks of swaps and channels, each with the command that continues it.
    pub contracts: Vec<(LockHash, String)>,
}

/// A new attempt.
#[derive(Clone, Debug)]
pub struct Signed {
    pub command: Command,
    pub stored: Stored,
    pub time: UnixTime,
    pub tip: Height,
    pub fee: Amount,
    /// The recipient whose amount pays the fee.
    pub max_to: Option<LockHash>,
    /// Whether somebody else must still sign it.
    pub is_draft: bool,
}

/// What the book keeps about a new attempt, and cannot read from its transaction.
#[derive(Clone, Debug, Default)]
pub struct Circumstances {
    pub coins: CoinChoice,
    /// For a new order: the wallet's transactions that are not final, as far as they may pay its recipients.
    pub earlier_payments: Vec<Txid>,
    /// A new [limit on the fee](Order::max_fee), if the owner has named one for the order.
    pub max_fee: Option<Amount>,
    /// The payments that a replacement removes, and that its command makes again. Until it has, their loss is news.
    pub to_pay_again: Vec<Txid>,
}

/// How the coins of an attempt were chosen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CoinChoice {
    /// The owner has said nothing new, so the order keeps its [`Agreement`](super::Agreement).
    #[default]
    AsBefore,
    ByWallet,
    ByOwner,
}

/// What the owner has asked for. It decides which order gets the attempt.
#[derive(Clone, Debug)]
pub enum Command {
    /// After [`Step::Begin`](super::Step::Begin).
    Begin {
        wish: SendRequest,
        conflicts_with: Option<OrderId>,
    },
    /// After [`Step::Sign`](super::Step::Sign).
    Retry {
        order: OrderId,
        wish: SendRequest,
    },
    Bump(OrderId),
    Cancel(OrderId),
    /// A complete transaction joins the order that it pays, or begins one. It cancels the other orders that it `displaces`.
    Broadcast {
        terms: Terms,
        displaces: Vec<OrderId>,
    },
    /// The same for the funding of a swap or channel, with the command that continues the contract.
    Fund {
        terms: Terms,
        contract: String,
    },
}

/// A transaction on its way to a node, and what a refusal restores.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sending {
    pub txid: Txid,
    stage_if_refused: Stage,
    displaced: Vec<Order>,
    /// Lost attempts of other orders that its command has not warned about.
    untold: Vec<Txid>,
    /// Its own order and those that it drops, as they were before.
    changed: Vec<Order>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    Accepted,
    /// The node has seen the transaction, so it may still confirm.
    /// A refusal holds back one attempt, not its order. Otherwise a refused `bump` would stop the payment.
    Refused,
    Missing,
    /// A node in this very program has refused it, so nobody else has seen it.
    NeverLeft,
}

impl Signed {
    pub fn new(command: Command, transaction: Transaction, time: UnixTime, tip: Height) -> Signed {
        Signed { command, stored: transaction.into(), time, tip, fee: Amount::ZERO, max_to: None, is_draft: false }
    }
}

impl Sending {
    pub(super) fn first(txid: Txid) -> Sending {
        Sending { stage_if_refused: Stage::Refused, ..Sending::again(txid) }
    }

    /// A transaction that the book has already.
    pub fn again(txid: Txid) -> Sending {
        Sending {
            txid,
            stage_if_refused: Stage::Unanswered,
            displaced: Vec::new(),
            untold: Vec::new(),
            changed: Vec::new(),
        }
    }
}

impl Book {
    /// Every change of an order is an event. After an error, the book is unchanged.
    pub fn handle(&mut self, view: &mut View, event: Event) -> Result<Vec<Effect>, OrderError> {
        match event {
            Event::Viewed(facts) => return Ok(self.follow_view(view, facts)),
            Event::OwnerLooks { has_resent } => return Ok(self.tell_news(view, has_resent)),
            Event::Signed(signed) => return self.add_attempt(view, *signed, &Circumstances::default()),
            Event::BatchSigned(transfers) => return self.add_batch(view, transfers),
            Event::BatchEnded { accepted, unsent } => self.end_batch(view, &accepted, &unsent),
            Event::Fetched(transactions) if transactions.is_empty() => {}
            Event::Fetched(transactions) => self.graph_mut().extend(transactions),
            Event::NewsPrinted => self.note_news_printed(view),
            Event::Listed(orders) => self.doubt_setbacks(view, &orders),
            Event::LookEnded => self.tidy(view),
            Event::Answered(sending, answer) => self.note_answer(view, sending, answer),
            Event::ResultPrinted(order) => self.note_result_printed(view, order),
            Event::RemovalHandled(txid) => self.set_stage(&txid, Stage::Gone),
            Event::Cancel(order) => self.order_mut(order)?.stop_sending(),
            Event::Abandon(order) => self.abandon(view, order)?,
            Event::Import { transaction, terms, time, answer } => self.import(view, transaction, terms, time, answer),
        }
        Ok(vec![Effect::Store])
    }

    fn follow_view(&mut self, view: &View, facts: Facts) -> Vec<Effect> {
        self.adopt(view, facts.now);
        self.recover_agreements();
        self.note_replaced_coins(view);

        for transaction in facts.completed {
            let txid = transaction.txid();
            self.set_stage(&txid, Stage::Accepted);
            self.graph_mut().insert(transaction);

            // The draft of a replacement has named the payments that it drops, and another wallet has sent it since.
            if self.order_with(&txid).is_some_and(|order| order.attempts.len() > 1) {
                self.doubt_dropped(view, txid, false);
            }
        }
        for order in &mut self.orders {
            for attempt in &mut order.attempts {
                attempt.fee = attempt.fee.max(facts.fees.get(&attempt.txid).copied().unwrap_or_default());
            }
            // Older files and imported transactions do not say that they fund a contract.
            if order.options.is_none() && order.contract.is_none() {
                let funded = facts.contracts.iter().find(|(lock, _)| order.terms.pays(lock));
                order.contract = funded.map(|(_, command)| command.clone());
            }
        }

        self.review(view).to_send().into_iter().map(|txid| Effect::Send(Sending::again(txid))).collect()
    }

    /// Makes attempts of the transactions that others have signed for an order.
    pub(super) fn adopt(&mut self, view: &View, now: UnixTime) {
        for txid in self.review(view).strangers_that_conflict() {
            let found = self.graph.get(&txid).and_then(|transaction| self.review(view).order_paid_by(transaction));
            // The owner may have signed its cancellation before this wallet has seen it.
            let hold = found.and_then(|id| self.hold_of(self.order(id).ok()?));
            self.holds.extend(hold.map(|hold| (txid, hold)));

            if let Some(order) = found.and_then(|id| self.order_mut(id).ok()) {
                order.attempts.push(Attempt::new(txid, now, Stage::Accepted));
            }
        }
    }

    /// Handles [`Event::Signed`], with its circumstances.
    pub fn add_attempt(
        &mut self,
        view: &View,
        signed: Signed,
        circumstances: &Circumstances,
    ) -> Result<Vec<Effect>, OrderError> {
        let txid = signed.stored.transaction.txid();
        let mut order = self.order_meant_by(view, &signed)?;
        let review = self.review(view);
        review.link_to_cancelling(&mut order, &signed);
        match self.order_with(&txid) {
            // One transaction would count as the payment of both.
            Some(other) if other.id != order.id => return Err(OrderError::Taken { txid }),
            Some(_) => {}
            None => drop(review.coins_that_exclude(&order, &graph::inputs(&signed.stored.transaction))?),
        }

        // A new fee is no reason to send a funding that its contract may not want any more.
        let waits_for_contract = matches!(signed.command, Command::Bump(_))
            && order.contract.is_some()
            && !order.payments().any(|attempt| view.has(&attempt.txid));

        // The owner was asked about these, so they must not put the new attempt on hold.
        if matches!(signed.command, Command::Retry { .. }) && !order.is_cancelled {
            order.other_payments.extend(review.independent_substitutes(&order));
        }

        let untold = [review.untold_losses_beside(order.id), circumstances.to_pay_again.clone()].concat();
        let stage_if_refused = order.push_attempt(&signed);
        let mut sending = Sending { stage_if_refused, untold, ..Sending::again(txid) };
        sending.changed.extend(self.order(order.id).cloned());

        match &signed.command {
            Command::Begin { wish, .. } if wish.intent == Intent::Again => self.end_doubts_of_paid(view, &wish.terms),
            Command::Broadcast { displaces, .. } => {
                for other in
                    self.orders.iter_mut().filter(|other| other.id != order.id && displaces.contains(&other.id))
                {
                    sending.displaced.push(other.clone());
                    other.cancel();
                }
                if order.terms.recipients.is_empty() && !signed.is_draft {
                    sending.displaced.extend(self.resume_parents(view, &signed.stored.transaction));
                }
            }
            Command::Retry { .. } => self.unlink_remade(order.id),
            // The contract's state file has the transaction too, so its coins stay reserved.
            Command::Fund { .. } => sending.stage_if_refused = Stage::Unanswered,
            _ => {}
        }

        self.note_earlier_payments(&order, &circumstances.earlier_payments);
        order.max_fee = circumstances.max_fee.or(order.max_fee);
        let transaction = &signed.stored.transaction;
        match circumstances.coins {
            CoinChoice::AsBefore => {}
            CoinChoice::ByWallet => self.set_agreement(&order, transaction, signed.fee, ChosenBy::Wallet),
            CoinChoice::ByOwner => self.set_agreement(&order, transaction, signed.fee, ChosenBy::Owner),
        }
        self.put(order);
        self.graph_mut().extend([signed.stored]);
        self.holds.remove(&txid);
        if signed.is_draft {
            return Ok(vec![Effect::Store]);
        }

        self.note_dropped(view, &signed.command, &mut sending);
        if waits_for_contract {
            return Ok(vec![Effect::Store]);
        }
        Ok(vec![Effect::Store, Effect::Send(sending)])
    }

    /// Puts the orders in doubt that a new attempt drops, and notes in `sending` how to undo that.
    fn note_dropped(&mut self, view: &View, command: &Command, sending: &mut Sending) {
        let is_replacement = match command {
            Command::Bump(_) | Command::Cancel(_) => true,
            Command::Broadcast { displaces, .. } => !displaces.is_empty(),
            _ => !self.review(view).rivals(sending.txid).is_empty(),
        };
        let dropped = self.doubt_dropped(view, sending.txid, is_replacement);

        if matches!(command, Command::Broadcast { .. }) {
            // Any refusal restores these. Of two versions of an order, the older must come last.
            sending.displaced.splice(..0, dropped);
        } else {
            sending.changed.extend(dropped);
        }
    }

    /// A child that pays for a paused parent (CPFP) leaves together with it. Returns their orders as they were.
    fn resume_parents(&mut self, view: &View, child: &Transaction) -> Vec<Order> {
        let is_refused = |attempt: &Attempt| attempt.stage == Stage::Refused && !attempt.is_withdrawn;
        let mut before = Vec::new();

        for parent in child.inputs.iter().map(|input| input.outpoint.txid).filter(|parent| !view.has(parent)) {
            self.holds.remove(&parent);
            if let Some(order) = self.order_with(&parent).filter(|order| order.attempt(&parent).is_some_and(is_refused))
            {
                before.push(order.clone());
                self.set_stage(&parent, Stage::Unanswered);
            }
        }
        before
    }

    /// A copy of the order that gets the attempt, or a new order.
    fn order_meant_by(&self, view: &View, signed: &Signed) -> Result<Order, OrderError> {
        let transaction = &signed.stored.transaction;
        let owner = self.order_with(&transaction.txid());
        let new = |terms: &Terms| Order {
            options: Some(Options::of(transaction)),
            height: Some(signed.tip),
            may_repeat: self.review(view).orders_repeated_by(terms),
            ..self.new_order(terms.clone())
        };
        let joined_or_new = |terms| {
            let paid = || self.order(self.review(view).order_paid_by(transaction)?).ok();
            owner.or_else(paid).cloned().unwrap_or_else(|| new(terms))
        };

        Ok(match &signed.command {
            Command::Begin { wish, conflicts_with } => match owner {
                // Without change, an equal draft is the very same transaction.
                Some(drafted) if signed.is_draft && drafted.purpose == wish.purpose => drafted.clone(),
                _ => {
                    let mut order = new(&wish.terms).asked_for(wish);
                    order.purpose = wish.purpose.clone();
                    order.is_distinct = self.review(view).is_distinct(wish);
                    order.conflicts_with = *conflicts_with;
                    if wish.purpose.is_some() || wish.intent == Intent::Again {
                        order.may_repeat.clear();
                    }
                    order
                }
            },
            Command::Retry { order, wish } => self.order(*order)?.clone().asked_for(wish),
            Command::Bump(id) if self.order(*id)?.is_abandoned => {
                return Err(OrderError::Stopped { order: *id, status: Status::Abandoned });
            }
            Command::Bump(id) | Command::Cancel(id) => self.order(*id)?.clone(),
            Command::Broadcast { terms, .. } => joined_or_new(terms),
            Command::Fund { terms, contract } => Order { contract: Some(contract.clone()), ..joined_or_new(terms) },
        })
    }

    fn note_answer(&mut self, view: &mut View, sending: Sending, answer: Answer) {
        let txid = sending.txid;
        match answer {
            Answer::Accepted => return self.note_accepted(view, txid, &sending.untold),
            // Unless an earlier command has sent the same transaction.
            Answer::NeverLeft if sending.stage_if_refused == Stage::Refused => {
                return self.orders.retain(|order| order.attempt(&txid).is_none());
            }
            Answer::Refused if self.review(view).confirmed_original(txid).is_some() => {
                return self.note_too_late(sending);
            }
            Answer::Missing => {}
            Answer::Refused | Answer::NeverLeft => {
                self.set_stage(&txid, sending.stage_if_refused);
                for order in sending.displaced {
                    self.put(order);
                }
            }
        }

        // The command ends with an error about this order.
        let order = self.order_with(&txid).map(Order::id);
        self.doubt_setbacks(view, order.as_slice());
    }

    /// A block has the original, so its replacement has cancelled nothing, dropped nothing, and causes no doubt. It
    /// stays in its order, because a reorg could still confirm it.
    fn note_too_late(&mut self, sending: Sending) {
        for mut old in sending.changed.into_iter().rev().chain(sending.displaced) {
            let Ok(order) = self.order_mut(old.id) else { continue };
            let added = order.attempts.iter().filter(|attempt| old.attempt(&attempt.txid).is_none());
            let added: Vec<Attempt> = added.cloned().collect();

            old.attempts.extend(added);
            *order = old;
        }
        self.set_stage(&sending.txid, sending.stage_if_refused);
    }

    /// The owner knows what the new attempt replaces, so no later look reports it. What was gone before is still news.
    fn note_accepted(&mut self, view: &mut View, txid: Txid, untold: &[Txid]) {
        let before = self.review(view);
        let news = before.news();
        let parents = self.graph.inputs(&txid).map(|coin| coin.txid);
        let accepted: Vec<Txid> = parents.filter(|parent| before.fate(*parent) == Fate::Unsent).chain([txid]).collect();
        *view = before.view_with(txid);

        let after = self.review(view);
        let is_replaced = |attempt: &&Attempt| {
            attempt.is_expected()
                && after.fate(attempt.txid) == Fate::Blocked { by: Some(txid) }
                && !news.contains(&StatusChange::Gone(attempt.txid))
                && !untold.contains(&attempt.txid)
        };
        let replaced: Vec<Txid> = self.attempts().filter(is_replaced).map(|attempt| attempt.txid).collect();

        for old in replaced {
            self.set_stage(&old, Stage::Gone);
        }
        for new in accepted {
            self.set_stage(&new, Stage::Accepted);
        }
    }

    fn abandon(&mut self, view: &View, id: OrderId) -> Result<(), OrderError> {
        let review = self.review(view);
        let order = self.order(id)?;
        if let Some(attempt) = review.paying_attempt(order) {
            return Err(OrderError::NotStuck { order: id, txid: attempt.txid, status: review.status(order) });
        }

        let order = self.order_mut(id)?;
        order.stop_sending();
        order.is_abandoned = true;
        order.doubt.end();
        Ok(())
    }

    fn import(&mut self, view: &mut View, transaction: Transaction, terms: Terms, time: UnixTime, answer: Answer) {
        let txid = transaction.txid();
        if self.order_with(&txid).is_some() {
            return;
        }

        let stage = match answer {
            Answer::Accepted => Stage::Accepted,
            Answer::Missing => Stage::Unanswered,
            Answer::Refused | Answer::NeverLeft => Stage::Refused,
        };
        if answer == Answer::Accepted {
            view.places.insert(txid, Place::Mempool);
        }
        let attempts = vec![Attempt::new(txid, time, stage)];
        self.put(Order { attempts, height: self.highest_tip, ..self.new_order(terms) });
        self.graph_mut().insert(transaction);
    }
}

impl Order {
    /// Takes the recipients and options of a `send`. The rule still holds, so only one version can confirm.
    fn asked_for(mut self, wish: &SendRequest) -> Order {
        if wish.terms.digest != self.terms.digest {
            self.withdraw();
        }
        self.terms = wish.terms.clone();
        self.options = Some(wish.options.clone());
        self.doubt.await_result(wish.intent);
        self
    }

    /// Makes the transaction the newest attempt. Returns the stage that a refusal leaves it in.
    fn push_attempt(&mut self, signed: &Signed) -> Stage {
        let txid = signed.stored.transaction.txid();
        let stage = if signed.is_draft { Stage::Draft } else { Stage::Unanswered };
        self.reference = (!self.attempts.is_empty()).then(|| self.reference());
        let known = self.attempts.extract_if(.., |attempt| attempt.txid == txid).next();

        let attempt = match &known {
            Some(known) => Attempt { stage, is_withdrawn: false, ..known.clone() },
            None => Attempt {
                fee: signed.fee,
                max_to: signed.max_to,
                is_cancellation: matches!(signed.command, Command::Cancel(_)),
                ..Attempt::new(txid, signed.time, stage)
            },
        };
        if attempt.is_cancellation {
            self.cancel();
        } else {
            self.is_cancelled = false;
        }
        self.is_abandoned = false;
        self.attempts.push(attempt);

        known.map(|known| known.stage).filter(|stage| *stage != Stage::Draft).unwrap_or(Stage::Refused)
    }

    /// The wallet stops sending the payment. Others may still have it: only a cancellation in a block makes it impossible.
    pub(crate) fn cancel(&mut self) {
        self.is_cancelled = true;
        self.is_payment_told = false;
        self.withdraw();
    }

    /// Cancels an order whose payments no node has. If one of them appears again, that is news.
    fn stop_sending(&mut self) {
        self.cancel();
        for attempt in self.attempts.iter_mut().filter(|attempt| attempt.is_withdrawn && attempt.is_expected()) {
            attempt.stage = Stage::Gone;
        }
    }

    fn withdraw(&mut self) {
        for attempt in self.attempts.iter_mut().filter(|attempt| !attempt.is_cancellation) {
            attempt.is_withdrawn = true;
        }
    }
}
