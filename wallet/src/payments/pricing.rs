//! What a transaction must pay, counted as miners do. Every command that pays asks [`Pricing::price`].
//!
//! A miner can take a transaction only together with its unconfirmed ancestors, and only if all of them fit into the
//! block. So the fee depends on the coins that it spends, and the fee rate on its size.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use tally_primitives::hash::Txid;
use tally_primitives::units::{Amount, FeeRate};
use tally_rpc::mempool::{MempoolEntry, SizeStep};

use super::plan::{self, FeeLimit, Parents, Payment, Request, SendAmount};
use super::{Result, Wallet, WalletError};
use crate::ledger::{OwnedCoin, Snapshot, saturating_sum};
use crate::sources::{Nodes, unless_refused};

/// The usual number of blocks within which a payment should confirm.
pub const DEFAULT_BLOCKS: u32 = 6;
pub const NEXT_BLOCK: u32 = 1;

/// The wallet looks at no more ancestors than a node's largest cluster has.
const MAX_ANCESTORS: usize = 128;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FeeChoice {
    /// The transaction's own rate.
    Rate(FeeRate),
    /// The node's estimate for a confirmation within this many blocks.
    WithinBlocks(u32),
}

/// The ancestors that a fee pays for, if they pay too little themselves.
#[derive(Clone, Debug)]
enum PaysFor {
    All,
    Only(BTreeSet<Txid>),
}

/// The fee market, as one command sees it.
#[derive(Clone, Debug)]
pub struct Pricing {
    /// For a payment of the usual size.
    rate: FeeRate,
    larger: Vec<SizeStep>,
    source: RateSource,
    pays_for: PaysFor,
    /// What the node has answered so far. `None` if its mempool lacks the transaction.
    mempool: BTreeMap<Txid, Option<Ancestor>>,
}

#[derive(Clone, Debug)]
struct Ancestor {
    size: usize,
    fee: Amount,
    parents: Vec<Txid>,
    /// With the relatives that are mined together with it.
    chunk_rate: FeeRate,
    chunk_size: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Price {
    /// For the transaction's own bytes, and for those of the `paid` ancestors.
    pub rate: FeeRate,
    pub source: RateSource,
    /// The ancestors that would hold the transaction back: those that its fee pays for, and the others.
    pub paid: Parents,
    pub unpaid: Parents,
}

pub struct PricedPayment {
    pub payment: Payment,
    pub price: Price,
}

impl Pricing {
    /// An estimate is never below the minimum of the node's mempool. Light mode has only that minimum.
    pub fn ask(choice: FeeChoice, nodes: &mut Nodes) -> Result<Pricing> {
        let blocks = match choice {
            FeeChoice::Rate(rate) => {
                return Ok(Pricing {
                    pays_for: PaysFor::Only(BTreeSet::new()),
                    ..Pricing::flat(rate, RateSource::Given)
                });
            }
            FeeChoice::WithinBlocks(blocks) => blocks,
        };
        if let Some(client) = nodes.light_client() {
            return Ok(Pricing::flat(client.min_fee_rate(), RateSource::Peers));
        }

        let minimum = nodes.ask(|node| node.mempool_info())?.mempoolminfee;
        let forecast = nodes.ask(|node| node.fee_forecast(blocks))?;
        let usual = match forecast.usual.feerate {
            None if forecast.larger.is_empty() => Pricing::flat(minimum, RateSource::Minimum),
            rate => Pricing::flat(rate.unwrap_or_default().max(minimum), RateSource::Estimate { blocks }),
        };
        Ok(Pricing { larger: forecast.larger, ..usual })
    }

    /// One rate for any size, and for all ancestors.
    pub fn flat(rate: FeeRate, source: RateSource) -> Pricing {
        Pricing { rate, larger: Vec::new(), source, pays_for: PaysFor::All, mempool: BTreeMap::new() }
    }

    /// The price of a payment of the usual size from confirmed coins.
    pub fn usual(&self) -> Price {
        Price { rate: self.rate, source: self.source, paid: Parents::default(), unpaid: Parents::default() }
    }

    /// For a fee that nobody looks at. A stranger could make the wallet pay for a huge transaction.
    pub fn exclude_strangers(&mut self, wallet: &Wallet, snapshot: &Snapshot) {
        if let PaysFor::All = self.pays_for {
            let own = snapshot.waiting.iter().filter(|record| record.is_ours()).map(|record| record.txid);
            self.pays_for = PaysFor::Only(own.chain(wallet.book.attempts().map(|attempt| attempt.txid)).collect());
        }
    }

    /// Raises an estimate to at least `least`. A rate that the owner has named stays.
    pub fn raise_to(&mut self, least: FeeRate) {
        if self.source != RateSource::Given && self.rate < least {
            self.rate = least;
            self.source = RateSource::Raised;
        }
    }

    /// Adds a transaction that no node can describe.
    pub fn assume(&mut self, txid: Txid, Parents { size, fee }: Parents, parents: Vec<Txid>) {
        let ancestor = Ancestor { size, fee, parents, chunk_rate: FeeRate::of(fee, size), chunk_size: size };
        self.mempool.insert(txid, Some(ancestor));
    }

    /// The rate by which miners rank a transaction. `None` if it is not in the mempool.
    pub fn chunk_rate(&mut self, nodes: &mut Nodes, txid: Txid) -> Result<Option<FeeRate>> {
        Ok(self.look_up(nodes, txid)?.map(|found| found.chunk_rate))
    }

    /// Prices `size` bytes that spend outputs of `parents`.
    pub fn price(&mut self, nodes: &mut Nodes, size: usize, parents: Vec<Txid>) -> Result<Price> {
        let mut paid = Parents::default();
        let mut unpaid = Parents::default();
        let mut bytes_in_one_block = size;

        for (txid, ancestor) in self.ancestors(nodes, parents)? {
            // An ancestor that confirms alone neither costs nor helps.
            let finds_room = self.finds_room(&ancestor);
            if finds_room && ancestor.chunk_rate >= self.rate {
                continue;
            }

            if matches!(&self.pays_for, PaysFor::Only(own) if !own.contains(&txid)) {
                ancestor.add_to(&mut unpaid);
                continue;
            }

            ancestor.add_to(&mut paid);
            if !finds_room {
                bytes_in_one_block = bytes_in_one_block.saturating_add(ancestor.size);
            }
        }

        Ok(Price { rate: self.rate_for(bytes_in_one_block), source: self.source, paid, unpaid })
    }

    fn rate_for(&self, size: usize) -> FeeRate {
        let steps = self.larger.iter().filter(|step| size as u64 > step.above);
        steps.map(|step| step.feerate).fold(self.rate, FeeRate::max)
    }

    /// Whether an ancestor pays about the rate for its size. Estimates drift, and have a margin unless they are for the
    /// next block. Without this tolerance, a chain of well-paid transactions would suddenly count as one huge one.
    fn finds_room(&self, ancestor: &Ancestor) -> bool {
        let has_margin = matches!(self.source, RateSource::Estimate { blocks } if blocks > NEXT_BLOCK);
        let needed = self.rate_for(ancestor.chunk_size).to_notches_per_kilobyte();
        let tolerance = if has_margin { needed / 10 } else { needed / 100 };

        ancestor.chunk_rate.to_notches_per_kilobyte() >= needed - tolerance
    }

    /// Each one once, however many paths lead to it. The search ends at those that pay enough for any size, because
    /// miners never rank a parent below its child.
    fn ancestors(&mut self, nodes: &mut Nodes, mut open: Vec<Txid>) -> Result<BTreeMap<Txid, Ancestor>> {
        let highest = self.rate_for(usize::MAX);
        let mut found = BTreeMap::new();

        while let Some(txid) = open.pop().filter(|_| found.len() < MAX_ANCESTORS) {
            if !found.contains_key(&txid)
                && let Some(ancestor) = self.look_up(nodes, txid)?.filter(|ancestor| ancestor.chunk_rate < highest)
            {
                open.extend(&ancestor.parents);
                found.insert(txid, ancestor);
            }
        }
        Ok(found)
    }

    /// Light mode sees no mempool, and a token may lack the right to ask. Then no ancestor counts.
    fn look_up(&mut self, nodes: &mut Nodes, txid: Txid) -> Result<Option<Ancestor>> {
        if !self.mempool.contains_key(&txid) && nodes.light_client().is_none() {
            let entry = unless_refused(nodes.ask(|node| node.mempool_entry(&txid)))?;
            self.mempool.insert(txid, entry.map(Ancestor::of));
        }
        Ok(self.mempool.get(&txid).cloned().flatten())
    }
}

/// Coin selection at the price of the selected coins.
impl Pricing {
    /// [`plan::plan`], with the rate and the parents of the price in place of the request's. It avoids coins whose
    /// ancestors pay too little.
    pub fn plan(&mut self, nodes: &mut Nodes, request: &Request, coins: &[OwnedCoin]) -> Result<PricedPayment> {
        let best = match self.plan_with(nodes, request, coins) {
            Ok(usual) if usual.price.missing_fee() == Amount::ZERO => usual,
            Err(error) if !error.lacks_funds() => return Err(error),
            usual => match (usual, self.plan_with_cheap_coins(nodes, request, coins)?) {
                (Ok(usual), Some(other)) if usual.cost() <= other.cost() => usual,
                (_, Some(other)) => other,
                (usual, None) => usual?,
            },
        };

        let PricedPayment { payment, price } = &best;
        request.limit.check(payment.fee, payment.size, payment.amount(), price.paid)?;
        Ok(best)
    }

    /// A higher fee may need another coin, which may raise the price again. Selected coins stay selected and the rate
    /// never falls, so this ends.
    fn plan_with(&mut self, nodes: &mut Nodes, request: &Request, coins: &[OwnedCoin]) -> Result<PricedPayment> {
        let mut request =
            Request { rate: self.rate, parents: Parents::default(), limit: FeeLimit::NONE, ..request.clone() };
        let mut payment = plan::plan(&request, coins)?;

        loop {
            let price = self.price(nodes, payment.size, parents_of(&payment.spent))?;
            if price.rate <= request.rate && price.paid == request.parents {
                return Ok(PricedPayment { payment, price: Price { rate: request.rate, ..price } });
            }

            let selected = BTreeSet::from_iter(payment.spent.iter().map(|coin| coin.outpoint));
            let others = Vec::from_iter(coins.iter().filter(|coin| !selected.contains(&coin.outpoint)).cloned());
            request = Request {
                rate: price.rate.max(request.rate),
                parents: price.paid,
                must_spend: payment.spent,
                ..request
            };
            payment = plan::plan(&request, &others)?;
        }
    }

    /// Offers the coins in the order of what their ancestors lack, until they are enough.
    fn plan_with_cheap_coins(
        &mut self,
        nodes: &mut Nodes,
        request: &Request,
        coins: &[OwnedCoin],
    ) -> Result<Option<PricedPayment>> {
        // A payment of everything has no choice.
        if request.recipients.iter().any(|recipient| recipient.amount == SendAmount::Max) {
            return Ok(None);
        }

        let mut by_cost: BTreeMap<Amount, Vec<OwnedCoin>> = BTreeMap::new();
        for coin in coins {
            let cost = self.price(nodes, 0, parents_of([coin]))?.missing_fee();
            by_cost.entry(cost).or_default().push(coin.clone());
        }

        let mut offered = Vec::new();
        for more in by_cost.into_values() {
            offered.extend(more);
            match self.plan_with(nodes, request, &offered) {
                Err(WalletError::Payment(_)) => {}
                planned => return planned.map(Some),
            }
        }
        Ok(None)
    }
}

/// The unconfirmed transactions that have made these coins.
pub fn parents_of<'a>(coins: impl IntoIterator<Item = &'a OwnedCoin>) -> Vec<Txid> {
    coins.into_iter().filter(|coin| coin.height.is_none()).map(|coin| coin.outpoint.txid).collect()
}

impl Ancestor {
    fn of(entry: MempoolEntry) -> Ancestor {
        let bytes = |size: u64| usize::try_from(size).unwrap_or(usize::MAX);
        Ancestor {
            size: bytes(entry.vsize),
            fee: entry.fees.base,
            chunk_rate: entry.chunk_rate(),
            chunk_size: bytes(entry.chunksize),
            parents: entry.depends,
        }
    }

    fn add_to(&self, total: &mut Parents) {
        total.size = total.size.saturating_add(self.size);
        total.fee = saturating_sum([total.fee, self.fee]);
    }
}

impl Price {
    /// The whole fee of a transaction of this size.
    pub fn fee_for(&self, size: usize) -> Amount {
        saturating_sum([self.rate.fee_for(size), self.fee_for_parents()])
    }

    pub fn fee_for_parents(&self) -> Amount {
        self.paid.missing_fee(self.rate)
    }

    /// What all ancestors lack, whether the transaction pays it or not.
    fn missing_fee(&self) -> Amount {
        saturating_sum([self.fee_for_parents(), self.unpaid.missing_fee(self.rate)])
    }
}

impl PricedPayment {
    /// What a confirmation in time would cost.
    fn cost(&self) -> Amount {
        saturating_sum([self.payment.fee, self.price.unpaid.missing_fee(self.price.rate)])
    }

    /// Whether ancestors that it does not pay for keep it out of the next block.
    pub fn held_back(&self, nodes: &mut Nodes) -> Option<HeldBack> {
        let Price { paid, unpaid, source, .. } = self.price;
        if unpaid.size == 0 {
            return None;
        }

        let size = self.payment.size.saturating_add(paid.size).saturating_add(unpaid.size);
        let rate = FeeRate::of(saturating_sum([self.payment.fee, paid.fee, unpaid.fee]), size);
        let needed = Pricing::ask(FeeChoice::WithinBlocks(NEXT_BLOCK), nodes).ok()?.rate_for(size);
        (rate < needed).then_some(HeldBack { rate, needed, is_by_stranger: source != RateSource::Given })
    }
}

pub struct HeldBack {
    /// Together with its ancestors.
    pub rate: FeeRate,
    /// For the next block.
    pub needed: FeeRate,
    pub is_by_stranger: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RateSource {
    Given,
    Estimate { blocks: u32 },
    Peers,
    Minimum,
    Replacement,
    Raised,
}

impl fmt::Display for RateSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RateSource::Given => f.write_str("as asked"),
            RateSource::Estimate { blocks: NEXT_BLOCK } => f.write_str("estimate for the next block"),
            RateSource::Estimate { blocks } => write!(f, "estimate for {blocks} blocks"),
            RateSource::Peers => {
                f.write_str("the peers' minimum; light mode has no estimate, so use --fee-rate if blocks are full")
            }
            RateSource::Replacement => f.write_str("the minimum for a replacement"),
            RateSource::Raised => f.write_str("a step above what it pays now"),
            RateSource::Minimum => f.write_str("the node's minimum; it has no estimate yet"),
        }
    }
}
