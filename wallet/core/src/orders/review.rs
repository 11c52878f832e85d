//! The orders, as one view of the chain shows them: their statuses, and what to send again.
//!
//! A view may be stale or incomplete. That can make an order look blocked or unsent for a while. But only a *final* fact ends an attempt, so a poor
//! view never allows a second payment.

use core::fmt;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Input, OutPoint, Transaction};
use tally_primitives::units::Height;

use super::graph::{Spends, inputs, with_descendants};
use super::{Attempt, Book, Graph, Order, OrderError, OrderId, Stage};
use crate::policies::UnixTime;

/// The wallet assumes that no reorganisation is deeper than this.
pub const FINAL_DEPTH: u32 = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    Mempool,
    Block,
    Final,
}

impl Place {
    /// `height` is `None` in the mempool.
    pub fn at(height: Option<Height>, tip: Height) -> Place {
        match height {
            None => Place::Mempool,
            Some(height) if height.saturating_add(FINAL_DEPTH) <= tip => Place::Final,
            Some(_) => Place::Block,
        }
    }
}

/// What a chain and a mempool say about the stored transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct View {
    pub places: BTreeMap<Txid, Place>,
    /// Those of [`Review::open_inputs`] that are spent, or do not exist.
    pub missing: BTreeSet<OutPoint>,
    /// Transactions that spend the reward of a block at whose height another block is final.
    pub orphaned: BTreeSet<Txid>,
    /// Attempts that this view cannot show: light mode does not see the coins of policies.
    pub hidden: BTreeSet<Txid>,
    /// At least those that [may substitute](Review::may_substitute) for an order that needs another attempt.
    pub own_payments: Vec<OwnPayment>,
}

/// A transaction that spends coins of the wallet or of its policies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnPayment {
    pub txid: Txid,
    /// `None` in the mempool.
    pub height: Option<Height>,
    pub time: UnixTime,
    /// `None` if a pruned node cannot show the transaction.
    pub payees: Option<Vec<LockHash>>,
}

impl View {
    /// A node that has a transaction has its ancestors too, at least as deep. So nobody need ask about them.
    pub fn add_ancestors(&mut self, graph: &Graph) {
        let there: Vec<Txid> = self.places.keys().copied().collect();
        for child in graph.lineage(&there, &|_| false).into_iter().rev() {
            let Some(place) = self.places.get(&child).copied() else { continue };
            for parent in graph.inputs(&child).map(|coin| coin.txid).filter(|parent| graph.contains(parent)) {
                let known = self.places.entry(parent).or_insert(place);
                *known = place.max(*known);
            }
        }
    }

    /// What the transactions in the view spend, as far as a review needs it: the coins that an absent transaction
    /// spends too, and the outputs of stored transactions, which lead from a rival to its descendants. A merge spends
    /// thousands of other coins.
    fn contested_spends(&self, graph: &Graph) -> Spends {
        let (mut there, absent): (Vec<Txid>, Vec<Txid>) = graph.0.keys().partition(|txid| self.has(txid));
        let contested = graph.spends(&absent);
        let mut spends = Spends::new();
        if contested.is_empty() {
            return spends;
        }

        // If a view contradicts itself, the deeper transaction counts.
        there.sort_by_cached_key(|txid| self.places[txid]);
        for txid in there {
            let coins = graph.inputs(&txid).filter(|coin| contested.contains_key(coin) || graph.contains(&coin.txid));
            spends.extend(coins.map(|coin| (coin, txid)));
        }
        spends
    }

    pub fn has(&self, txid: &Txid) -> bool {
        self.places.contains_key(txid)
    }

    pub fn is_confirmed(&self, txid: &Txid) -> bool {
        self.places.get(txid) > Some(&Place::Mempool)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// A final block has the payment.
    Settled,
    Paid,
    /// The mempool has the payment.
    Pending,
    /// The view lacks the payment, and the wallet sends it again.
    Unsent,
    /// Somebody else must sign the payment.
    Unsigned,
    /// A node has refused the payment, or it is on hold, so the wallet does not send it again. It may still confirm.
    Paused,
    /// Another transaction has its coins, or they are missing. It may still confirm.
    Blocked,
    /// No attempt can confirm.
    Failed,
    /// The owner has cancelled it, but it may still confirm.
    Cancelling,
    Cancelled,
    /// The owner has ended it. It holds no coins and prevents no payment, but may still confirm.
    Abandoned,
    /// See [`View::hidden`].
    Unknown,
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{self:?}").to_lowercase())
    }
}

impl Status {
    /// Whether a block has the payment.
    pub(super) fn is_paid(self) -> bool {
        matches!(self, Status::Paid | Status::Settled)
    }

    /// Whether the order needs `retry`.
    pub fn is_setback(self) -> bool {
        matches!(self, Status::Unsent | Status::Paused | Status::Blocked | Status::Failed)
    }

    /// Whether `retry` makes another attempt.
    pub fn needs_attempt(self) -> bool {
        matches!(self, Status::Unsigned | Status::Paused | Status::Blocked | Status::Failed)
    }

    /// Whether the owner does not want the payment any more.
    pub fn is_stopped(self) -> bool {
        matches!(self, Status::Cancelling | Status::Cancelled | Status::Abandoned)
    }

    /// Whether none of the order's transactions can change it any more.
    pub fn is_finished(self) -> bool {
        matches!(self, Status::Settled | Status::Cancelled | Status::Failed)
    }
}

/// The state of one transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    There(Place),
    /// The wallet sends it again.
    Unsent,
    /// It conflicts with another transaction, which is there or unsent. Or else a coin that it needs is missing.
    Blocked {
        by: Option<Txid>,
    },
    /// A node could accept it, but the wallet does not send it.
    Held,
}

#[derive(Debug)]
pub struct Review<'a> {
    pub(super) book: &'a Book,
    pub(super) view: &'a View,
    /// See [`View::contested_spends`].
    present: Spends,
    /// The chain and the mempool as the wallet wants them: the view, with unsent transactions and without what they replace.
    planned: BTreeSet<Txid>,
    planned_spends: Spends,
    /// The index in the book of each attempt's order.
    order_indexes: OnceLock<BTreeMap<Txid, usize>>,
}

impl Book {
    pub fn review<'a>(&'a self, view: &'a View) -> Review<'a> {
        let present = view.contested_spends(&self.graph);
        let planned = view.places.keys().copied().collect();
        let planned_spends = present.clone();
        let mut review = Review { book: self, view, present, planned, planned_spends, order_indexes: OnceLock::new() };
        if self.attempts().all(|attempt| view.has(&attempt.txid)) {
            return review;
        }

        let held = self.attempts().filter(|attempt| attempt.is_held()).map(|attempt| attempt.txid);
        let held = held.chain(self.holds.keys().copied()).collect();

        // If orders conflict, the one that is planned first gets the coins. A lost payment must not undo what the owner
        // has decided since, so it waits for the last round.
        for has_turn in [Attempt::is_unanswered, Attempt::is_expected, |_: &Attempt| true] {
            for order in self.orders.iter().filter(|order| !order.is_abandoned) {
                review.plan_order(order, &held, has_turn);
            }
        }
        review.plan_ancestors(&held);
        review
    }

    /// The recipient who pays the fee must get as much as from an attempt, or all that its coins leave.
    pub(super) fn pays_in_full(&self, order: &Order, new: &Transaction) -> bool {
        let terms = &order.terms;
        let max_to = terms.max_to().or_else(|| order.payments().find_map(|attempt| attempt.max_to));
        let share =
            |of: &Transaction| of.outputs.iter().filter(|paid| Some(paid.lock) == max_to).map(|paid| paid.value).max();

        let coins = inputs(new);
        let has_change = new.outputs.iter().any(|output| !terms.pays(&output.lock));
        let is_as_good = |old: &Transaction| {
            share(new) >= share(old) || !has_change && inputs(old).iter().all(|coin| coins.contains(coin))
        };

        !terms.recipients.is_empty()
            && terms.are_covered_by(new, max_to)
            && order.payments().filter_map(|attempt| self.graph.get(&attempt.txid)).any(is_as_good)
    }
}

impl<'a> Review<'a> {
    /// Plans the newest attempt that is possible, and that does what the owner wants. It stops at an attempt that must
    /// wait for a later round.
    fn plan_order(&mut self, order: &Order, held: &BTreeSet<Txid>, has_turn: fn(&Attempt) -> bool) {
        let (book, view) = (self.book, self.view);
        if order.payments().any(|attempt| view.is_confirmed(&attempt.txid) || view.hidden.contains(&attempt.txid)) {
            return;
        }
        let is_unwanted = |txid: &Txid| {
            book.orders.iter().any(|other| other.is_cancelled && other.payments().any(|paid| paid.txid == *txid))
        };
        let may_replace =
            |txid: &Txid| !view.is_confirmed(txid) && (order.attempt(txid).is_some() || is_unwanted(txid));

        let wanted = order.attempts.iter().rev().filter(|attempt| attempt.is_cancellation == order.is_cancelled);
        for attempt in wanted.take_while(|attempt| has_turn(attempt) || attempt.is_held()) {
            if self.plan(attempt.txid, held, &may_replace) {
                return;
            }
        }
    }

    /// Plans the ancestors of attempts that are not sent themselves. Without their coins, an order could be neither repeated nor cancelled.
    fn plan_ancestors(&mut self, held: &BTreeSet<Txid>) {
        let book = self.book;
        let is_open = |attempt: &&Attempt| {
            !self.planned.contains(&attempt.txid) && !self.view.hidden.contains(&attempt.txid) && !self.is_dead(attempt)
        };
        let attempts = book.orders.iter().filter(|order| !order.is_abandoned).flat_map(|order| &order.attempts);
        let parents = attempts.filter(is_open).flat_map(|attempt| book.graph.inputs(&attempt.txid));
        let parents: Vec<Txid> = parents.map(|coin| coin.txid).collect();
        let payments: BTreeSet<Txid> =
            book.orders.iter().flat_map(Order::payments).map(|attempt| attempt.txid).collect();
        for txid in book.graph.lineage(&parents, &|txid| self.view.has(txid)) {
            if !payments.contains(&txid) {
                self.plan(txid, held, &|_| false);
            }
        }
    }

    /// Plans a transaction with its ancestors, if that is possible.
    fn plan(&mut self, txid: Txid, held: &BTreeSet<Txid>, may_replace: &dyn Fn(&Txid) -> bool) -> bool {
        let graph = &self.book.graph;
        if self.planned.contains(&txid) {
            return true;
        }

        let new = graph.lineage(&[txid], &|txid| self.planned.contains(txid));
        let spends = graph.spends(&new);
        let rivals: Vec<Txid> = spends.keys().filter_map(|coin| self.planned_spends.get(coin)).copied().collect();
        let is_possible = graph.contains(&txid) && !self.lacks_coin(&spends) && rivals.iter().all(may_replace);
        if !is_possible || new.iter().any(|txid| held.contains(txid)) {
            return false;
        }
        for replaced in with_descendants(rivals, &self.planned_spends) {
            self.planned.remove(&replaced);
            self.planned_spends.retain(|_, by| *by != replaced);
        }
        self.planned.extend(new);
        self.planned_spends.extend(spends);
        true
    }

    /// [`Book::order_with`] for many questions. After a node's restart, each of a busy wallet's orders asks about all others.
    pub(super) fn order_with(&self, txid: &Txid) -> Option<&'a Order> {
        let indexes = self.order_indexes.get_or_init(|| {
            let orders = self.book.orders.iter().enumerate();
            orders.flat_map(|(index, order)| order.attempts.iter().map(move |attempt| (attempt.txid, index))).collect()
        });
        indexes.get(txid).map(|index| &self.book.orders[*index])
    }

    fn lacks_coin(&self, spends: &Spends) -> bool {
        spends.keys().any(|coin| self.view.missing.contains(coin) && !self.present.contains_key(coin))
    }

    /// A transaction and its ancestors, as far as the view lacks them.
    fn absent(&self, txid: Txid) -> Vec<Txid> {
        self.book.graph.lineage(&[txid], &|txid| self.view.has(txid))
    }

    /// The transactions in the view that conflict with this one.
    pub(super) fn rivals(&self, txid: Txid) -> Vec<Txid> {
        let spends = self.book.graph.spends(&self.absent(txid));
        spends.keys().filter_map(|coin| self.present.get(coin)).copied().collect()
    }

    /// The confirmed transaction that this attempt was meant to replace. If there is one, the attempt is too late.
    pub fn confirmed_original(&self, txid: Txid) -> Option<Txid> {
        let order = self.book.order_with(&txid)?;
        let is_cancellation = order.attempt(&txid)?.is_cancellation;
        let coins: BTreeSet<OutPoint> = self.book.graph.inputs(&txid).collect();

        let is_original = |other: &Order, old: &Attempt| {
            let is_same_payment = other.id == order.id || order.replaces(other);
            // `broadcast` gives the cancellation of a co-signer an order of its own.
            let is_displaced = (other.is_cancelled || order.terms.recipients.is_empty())
                && self.book.graph.inputs(&old.txid).any(|coin| coins.contains(&coin));
            (is_same_payment || is_displaced) && (is_cancellation || !old.is_cancellation)
        };
        self.rivals(txid).into_iter().filter(|rival| self.view.is_confirmed(rival)).find(|rival| {
            let other = self.book.order_with(rival);
            other.is_some_and(|other| other.attempt(rival).is_some_and(|old| is_original(other, old)))
        })
    }

    /// Whether no chain can contain an attempt any more. A missing coin is not enough, because it can come back.
    pub fn is_dead(&self, attempt: &Attempt) -> bool {
        attempt.stage == Stage::Dead
            || self.rivals(attempt.txid).iter().any(|rival| self.view.places[rival] == Place::Final)
            || self.absent(attempt.txid).iter().any(|txid| self.view.orphaned.contains(txid))
    }

    /// The order for which somebody else has signed this transaction: a co-signer or another copy of the wallet has raised the fee. It must pay the
    /// order in full, spend a coin of an attempt, and keep the rule. It joins only one order.
    /// A descendant of a rival is not enough: it may be the next rent to the same landlord.
    pub(super) fn order_paid_by(&self, transaction: &Transaction) -> Option<OrderId> {
        let graph = &self.book.graph;
        let coins = inputs(transaction);
        let spent = BTreeSet::from_iter(&coins);
        let txid = transaction.txid();

        let descends = |attempt: &Attempt| graph.lineage(&[attempt.txid], &|_| false).contains(&txid);
        let shares_coin = |attempt: &Attempt| {
            attempt.stage != Stage::Dead && graph.inputs(&attempt.txid).any(|coin| spent.contains(&coin))
        };
        let fits = |order: &&Order| {
            order.attempts.iter().any(shares_coin)
                && self.book.pays_in_full(order, transaction)
                && !order.attempts.iter().any(descends)
                && self.coins_that_exclude(order, &coins).is_ok()
        };

        let candidates = self.book.orders.iter().filter(fits);
        candidates.min_by_key(|order| !order.terms.are_met_by(transaction, None)).map(Order::id)
    }

    /// A transaction of the wallet that has taken the order's coins, and pays a part of it. One that belongs to an equal
    /// order pays all of it.
    pub fn partial_payment(&self, order: &Order) -> Option<Txid> {
        if self.paying_attempt(order).is_some() {
            return None;
        }
        let pays = |rival: &Transaction| rival.outputs.iter().any(|output| order.terms.pays(&output.lock));
        let rivals = order.payments().flat_map(|attempt| self.rivals(attempt.txid));
        let mut own = rivals.filter(|txid| self.is_own_rival(order, txid));
        own.find(|txid| self.book.graph.get(txid).is_some_and(pays) && !self.is_other_payment(order, txid))
    }

    /// Whether a rival spends a coin of the wallet or of its policies. The rival of an ancestor may be the double spend
    /// of somebody who has paid the wallet.
    fn is_own_rival(&self, order: &Order, rival: &Txid) -> bool {
        let graph = &self.book.graph;
        let spent: BTreeSet<OutPoint> = graph.inputs(rival).collect();

        order.attempts.iter().flat_map(|attempt| graph.inputs(&attempt.txid)).any(|coin| spent.contains(&coin))
            || self.book.order_with(rival).is_some()
            || self.view.own_payments.iter().any(|payment| payment.txid == *rival)
    }

    /// The attempt that the node has, unless that is an earlier version of the order which pays less.
    pub fn paying_attempt<'o>(&self, order: &'o Order) -> Option<&'o Attempt> {
        let is_short = |attempt: &Attempt| {
            self.book.graph.get(&attempt.txid).is_some_and(|paid| !order.terms.are_covered_by(paid, attempt.max_to))
        };
        let there = order.payments().filter(|attempt| self.view.has(&attempt.txid) && !is_short(attempt));
        there.max_by_key(|attempt| self.view.places[&attempt.txid])
    }

    /// The rule. Chooses among `coins`, in their order, some that make a new transaction conflict with all payments of the order that are not dead.
    pub fn coins_that_exclude(&self, order: &Order, coins: &[OutPoint]) -> Result<Vec<OutPoint>, OrderError> {
        let graph = &self.book.graph;
        let mut chosen = Vec::new();
        let cancelling = order.replaced_orders().filter_map(|id| self.book.order(id).ok());
        let cancelling = cancelling.filter(|other| self.must_exclude(order, other));

        for old in
            order.payments().rev().chain(cancelling.flat_map(Order::payments)).filter(|attempt| !self.is_dead(attempt))
        {
            let spends = graph.all_spends(old.txid);
            let excludes = |coin: &&OutPoint| graph.excludes(coin, &spends);
            if !chosen.iter().any(|coin| excludes(&coin)) {
                chosen.push(
                    *coins.iter().find(excludes).ok_or(OrderError::MayConfirm { order: order.id, txid: old.txid })?,
                );
            }
        }
        Ok(chosen)
    }

    pub fn fate(&self, txid: Txid) -> Fate {
        if let Some(place) = self.view.places.get(&txid) {
            return Fate::There(*place);
        }
        if self.planned.contains(&txid) {
            return Fate::Unsent;
        }
        let spends = self.book.graph.spends(&self.absent(txid));
        let present = self.rivals(txid).into_iter().max_by_key(|rival| self.view.places[rival]);
        let planned = || spends.iter().find_map(|(coin, own)| self.planned_spends.get(coin).filter(|by| *by != own));
        match present.or_else(|| planned().copied()) {
            None if !self.lacks_coin(&spends) && !spends.is_empty() => Fate::Held,
            by => Fate::Blocked { by },
        }
    }

    pub fn status(&self, order: &Order) -> Status {
        let place = self.paying_attempt(order).map(|attempt| self.view.places[&attempt.txid]);
        let is_open = |attempt: &&Attempt| match self.view.places.get(&attempt.txid) {
            Some(place) => *place != Place::Final,
            None => !self.is_dead(attempt),
        };
        let newest = order.payments().rfind(is_open);

        match (place, newest) {
            (Some(Place::Final), _) => Status::Settled,
            (Some(Place::Block), _) => Status::Paid,
            (_, None) if order.is_cancelled => Status::Cancelled,
            (_, None) => Status::Failed,
            _ if order.is_abandoned => Status::Abandoned,
            _ if order.attempts.iter().any(|attempt| self.view.hidden.contains(&attempt.txid)) => Status::Unknown,
            _ if order.is_cancelled => Status::Cancelling,
            (Some(Place::Mempool), _) => Status::Pending,
            _ if order.payments().any(|attempt| self.fate(attempt.txid) == Fate::Unsent) => Status::Unsent,
            (_, Some(newest)) if newest.stage == Stage::Draft && self.fate(newest.txid) == Fate::Held => {
                Status::Unsigned
            }
            (_, Some(newest)) if newest.is_held() && newest.stage != Stage::Draft => Status::Paused,
            (_, Some(newest)) if self.book.hold_of(order).is_some() && self.fate(newest.txid) == Fate::Held => {
                Status::Paused
            }
            _ => Status::Blocked,
        }
    }

    /// The newest attempt that a node has, or could accept.
    pub fn current<'o>(&self, order: &'o Order) -> Option<&'o Attempt> {
        order.attempts.iter().rfind(|attempt| !matches!(self.fate(attempt.txid), Fate::Blocked { .. }))
    }

    /// The attempt that the status is about. `None` only before the first one.
    pub fn subject<'o>(&self, order: &'o Order) -> Option<&'o Attempt> {
        let is_there = |attempt: &&Attempt| {
            self.view.is_confirmed(&attempt.txid) || self.view.has(&attempt.txid) && !order.is_cancelled
        };
        let current = || self.current(order).filter(|attempt| order.is_cancelled || !attempt.is_cancellation);
        order.payments().find(is_there).or_else(current).or_else(|| order.payments().next_back())
    }

    /// Whether a transaction is there or unsent, and the wallet does not replace it.
    pub fn is_planned(&self, txid: &Txid) -> bool {
        self.planned.contains(txid)
    }

    /// The planned transactions that the node lacks, parents first.
    pub fn unsent(&self) -> Vec<Txid> {
        self.book.graph.lineage(&Vec::from_iter(self.planned.iter().copied()), &|txid| self.view.has(txid))
    }

    /// The unsent transactions that the wallet sends by itself. A late funding can lose the money, so it and its descendants wait for their contract.
    pub fn to_send(&self) -> Vec<Txid> {
        let mut unsent = self.unsent();
        let fundings = self.book.orders.iter().filter(|order| order.contract.is_some()).flat_map(Order::payments);
        let fundings = fundings.map(|attempt| attempt.txid).filter(|txid| !self.view.has(txid));

        let waiting = with_descendants(fundings.collect(), &self.planned_spends);
        unsent.retain(|txid| !waiting.contains(txid));
        unsent
    }

    /// The coins of the unsent transactions. No other payment may spend them.
    pub fn reserved(&self) -> BTreeMap<OutPoint, Txid> {
        self.book.graph.spends(&self.unsent())
    }

    /// The inputs of absent transactions about which the graph says nothing. The view must say whether their coins are missing.
    pub fn open_inputs(&self) -> impl Iterator<Item = (Txid, &'a Input)> {
        let graph = &self.book.graph;
        let absent = graph.0.iter().filter(|(txid, _)| !self.view.has(txid));
        let inputs = absent.flat_map(|(txid, stored)| stored.transaction.inputs.iter().map(|input| (*txid, input)));
        inputs.filter(|(_, Input { outpoint, .. })| {
            !self.present.contains_key(outpoint) && (self.view.has(&outpoint.txid) || !graph.contains(&outpoint.txid))
        })
    }

    /// The transactions in the view that conflict with an attempt, and are not attempts themselves.
    pub(super) fn strangers_that_conflict(&self) -> BTreeSet<Txid> {
        let rivals = self.book.attempts().flat_map(|attempt| self.rivals(attempt.txid));
        rivals.filter(|txid| self.book.order_with(txid).is_none()).collect()
    }

    /// The view after a node has accepted a stored transaction.
    pub fn view_with(&self, txid: Txid) -> View {
        let mut view = self.view.clone();
        for replaced in with_descendants(self.rivals(txid), &self.present) {
            view.places.remove(&replaced);
        }
        for new in self.absent(txid) {
            view.places.insert(new, Place::Mempool);
        }
        view
    }
}
