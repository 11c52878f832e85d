//! What a transaction must pay, counted as miners do. Every command that pays asks `Pricing::price`.
//!
//! A miner can take a transaction only together with its unconfirmed ancestors, and only if all of them fit into the
//! block. So the fee depends on the coins that it spends, and the fee rate on its size.
//!
//! Which ancestors a fee pays for:
//! - An estimate pays for all that pay too little. With `--fee-rate` the wallet only warns.
//! - `send --yes`, `retry --yes` and the funding of a contract pay for no stranger's ancestor. `bump` pays for all.
//! - In light mode, only `speed-up` pays for ancestors.

use std::collections::{BTreeMap, BTreeSet};
use tally_primitives::hash::Txid;
use tally_primitives::units::{Amount, FeeRate};
use tally_rpc::mempool::{MempoolEntry, SizeStep};
use tally_wallet_core::ledger::{OwnedCoin, saturating_sum};
use tally_wallet_core::plan::{self, ABSURD_RATE, FeeLimit, Parents, Payment, Request, SendAmount};

use crate::events::HeldBack;
use crate::payments::{Result, SyncedState, WalletError};
use crate::sources::{Nodes, NodesError, unless_refused};

/// The usual number of blocks within which a payment should confirm.
pub(crate) const DEFAULT_BLOCKS: u32 = 6;
pub const NEXT_BLOCK: u32 = 1;

/// The wallet looks at no more relatives than a node's largest cluster has.
const MAX_RELATIVES: usize = 128;

/// The usual extra rate of a replacement, which peers do not announce.
const USUAL_INCREMENT: FeeRate = FeeRate::from_notches_per_byte(1);

/// An estimate is this far above the rate to beat, which may be that of the wallet's own ancestors.
const ESTIMATE_STEP: FeeRate = FeeRate::from_notches_per_kilobyte(100);

/// What the owner has said about the fee. The rest is the wallet's choice.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FeeRequest {
    /// The transaction's own rate.
    pub rate: Option<FeeRate>,
    /// Without a `rate`: the number of blocks for the node's estimate.
    pub confirm_within: Option<u32>,
    pub max_fee: Option<Amount>,
}

impl FeeRequest {
    pub(super) fn limit(self) -> FeeLimit {
        self.max_fee.map_or(FeeLimit::Usual, FeeLimit::UpTo)
    }
}

/// The ancestors that a fee pays for, if they pay too little themselves.
#[derive(Clone, Debug)]
enum PaysFor {
    All,
    Only(BTreeSet<Txid>),
}

/// The fee market, as one command sees it.
#[derive(Clone, Debug)]
pub(crate) struct Pricing {
    /// For a payment of the usual size.
    rate: FeeRate,
    larger: Vec<SizeStep>,
    source: RateSource,
    /// Whether [`Pricing::raise_to`] has changed `rate`.
    is_raised: bool,
    pays_for: PaysFor,
    is_replacement: bool,
    /// What the node has answered so far. `None` if its mempool lacks the transaction.
    mempool: BTreeMap<Txid, Option<Relative>>,
}

#[derive(Clone, Debug)]
struct Relative {
    size: usize,
    fee: Amount,
    parents: Vec<Txid>,
    children: Vec<Txid>,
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

pub(crate) struct PricedPayment {
    pub payment: Payment,
    pub price: Price,
}

impl Pricing {
    pub fn ask(fee: FeeRequest, nodes: &mut Nodes) -> Result<Pricing> {
        let Some(rate) = fee.rate else {
            return Pricing::estimate(fee.confirm_within.unwrap_or(DEFAULT_BLOCKS), nodes);
        };
        Ok(Pricing { pays_for: PaysFor::Only(BTreeSet::new()), ..Pricing::flat(rate, RateSource::Given) })
    }

    /// An estimate is never below the minimum of the node's mempool. Light mode has only that minimum.
    pub fn estimate(blocks: u32, nodes: &mut Nodes) -> Result<Pricing> {
        let minimum = minimum_rate(nodes)?;
        if nodes.light_client().is_some() {
            return Ok(Pricing::flat(minimum, RateSource::Peers));
        }

        let estimate = nodes.ask(|node| node.estimate_fee(blocks))?;
        let usual = match estimate.feerate {
            None if estimate.larger.is_empty() => Pricing::flat(minimum, RateSource::Minimum),
            rate => {
                Pricing::flat(rate.unwrap_or_default().max(minimum), RateSource::Estimate { blocks: estimate.blocks })
            }
        };
        Ok(Pricing { larger: estimate.larger, ..usual })
    }

    /// Aims at the next block, unless the owner has chosen. One sender can fill that block at a rate which the wallet
    /// would refuse as a mistake. Then it aims at the block after.
    pub fn urgent(fee: FeeRequest, nodes: &mut Nodes) -> Result<Pricing> {
        let within = |blocks| FeeRequest { confirm_within: fee.confirm_within.or(Some(blocks)), ..fee };

        let pricing = Pricing::ask(within(NEXT_BLOCK), nodes)?;
        if pricing.rate > ABSURD_RATE && fee.max_fee.is_none() {
            return Pricing::ask(within(NEXT_BLOCK + 1), nodes);
        }
        Ok(pricing)
    }

    /// One rate for any size, and for all ancestors.
    pub fn flat(rate: FeeRate, source: RateSource) -> Pricing {
        Pricing {
            rate,
            larger: Vec::new(),
            source,
            is_raised: false,
            pays_for: PaysFor::All,
            is_replacement: false,
            mempool: BTreeMap::new(),
        }
    }

    /// The price of a payment of the usual size from confirmed coins.
    pub fn usual(&self) -> Price {
        Price {
            rate: self.rate,
            source: self.source_of(self.rate),
            paid: Parents::default(),
            unpaid: Parents::default(),
        }
    }

    /// For a fee that nobody looks at. A stranger could make the wallet pay for a huge transaction.
    pub fn exclude_strangers(&mut self, synced: &SyncedState) {
        if let PaysFor::All = self.pays_for {
            let own = synced.snapshot.waiting.iter().filter(|record| record.is_ours()).map(|record| record.txid);
            self.pays_for = PaysFor::Only(own.chain(synced.book().attempts().map(|attempt| attempt.txid)).collect());
        }
    }

    /// Then no other child of its parents counts, because the transaction may remove that child.
    pub fn for_replacement(self) -> Pricing {
        Pricing { is_replacement: true, ..self }
    }

    /// Raises an estimate to at least `least`. A rate that the owner has named stays.
    pub fn raise_to(&mut self, least: FeeRate) {
        if self.source != RateSource::Given && self.rate < least {
            self.rate = least;
            self.is_raised = true;
        }
    }

    /// Adds a transaction that no node can describe.
    pub fn assume(&mut self, txid: Txid, Parents { size, fee }: Parents, parents: Vec<Txid>) {
        let ancestor =
            Relative { size, fee, parents, children: Vec::new(), chunk_rate: FeeRate::of(fee, size), chunk_size: size };
        self.mempool.insert(txid, Some(ancestor));
    }

    /// The rate by which miners rank a transaction. `None` if it is not in the mempool.
    pub fn chunk_rate(&mut self, nodes: &mut Nodes, txid: Txid) -> Result<Option<FeeRate>> {
        Ok(self.look_up(nodes, txid)?.map(|found| found.chunk_rate))
    }

    /// Prices `size` bytes that spend outputs of `parents`.
    pub fn price(&mut self, nodes: &mut Nodes, size: usize, parents: Vec<Txid>) -> Result<Price> {
        let mut paid = self.slow_ancestors(nodes, parents)?;
        let mut unpaid = BTreeMap::new();
        if let PaysFor::Only(own) = &self.pays_for {
            (paid, unpaid) = paid.into_iter().partition(|(txid, _)| own.contains(txid));
        }
        if !self.is_replacement {
            self.add_siblings(nodes, &mut paid)?;
        }

        let rate = self.rate_for(self.size_in_one_block(size, &paid));
        let paid = total(paid.values().map(Relative::as_parent));
        let unpaid = total(unpaid.values().map(Relative::as_parent));
        Ok(Price { rate, source: self.source_of(rate), paid, unpaid })
    }

    /// Miners take a transaction in one piece with the ancestors that it pays for, and a large piece needs a higher
    /// rate. But the estimate has a margin. So ancestors that pay at least half of it can mostly confirm one by one, if
    /// they have several blocks for that.
    fn size_in_one_block(&self, size: usize, paid: &BTreeMap<Txid, Relative>) -> usize {
        let has_time = matches!(self.source, RateSource::Estimate { blocks } if blocks > NEXT_BLOCK);
        let half = FeeRate::from_notches_per_kilobyte(self.rate.to_notches_per_kilobyte() / 2);

        let sizes = paid.values().map(|ancestor| ancestor.size);
        if has_time && paid.values().all(|ancestor| ancestor.rate() >= half) {
            sizes.fold(size, usize::max)
        } else {
            sizes.fold(size, usize::saturating_add)
        }
    }

    fn source_of(&self, rate: FeeRate) -> RateSource {
        if self.is_raised && rate == self.rate { RateSource::Raised } else { self.source }
    }

    fn rate_for(&self, size: usize) -> FeeRate {
        let steps = self.larger.iter().filter(|step| size as u64 > step.above);
        steps.map(|step| step.feerate).fold(self.rate, FeeRate::max)
    }

    /// The ancestors that would not confirm in time alone. The others neither cost nor help.
    fn slow_ancestors(&mut self, nodes: &mut Nodes, parents: Vec<Txid>) -> Result<BTreeMap<Txid, Relative>> {
        let mut slow = self.ancestors(nodes, parents)?;
        slow.retain(|_, ancestor| !self.is_enough(ancestor.chunk_rate, ancestor.chunk_size));

        // If a chunk is too large, miners still take those of its members that pay enough themselves, parents first.
        while let Some((&txid, _)) = slow.iter().find(|(_, ancestor)| {
            self.is_enough(ancestor.rate(), ancestor.size) && !ancestor.parents.iter().any(|it| slow.contains_key(it))
        }) {
            slow.remove(&txid);
        }
        Ok(slow)
    }

    fn is_enough(&self, rate: FeeRate, size: usize) -> bool {
        let tolerance = if let RateSource::Estimate { .. } = self.source { ESTIMATE_STEP } else { FeeRate::ZERO };
        step_above(rate, tolerance) >= self.rate_for(size)
    }

    /// Adds the other children of these ancestors that already pay a part of what they lack.
    fn add_siblings(&mut self, nodes: &mut Nodes, paid: &mut BTreeMap<Txid, Relative>) -> Result<()> {
        let children = Vec::from_iter(paid.values().flat_map(|ancestor| ancestor.children.clone()));

        for txid in children.into_iter().take(MAX_RELATIVES) {
            if let Some(sibling) = self.look_up(nodes, txid)?
                && sibling.rate() > self.rate_for(sibling.chunk_size)
                && sibling.parents.iter().all(|parent| paid.contains_key(parent))
            {
                paid.insert(txid, sibling);
            }
        }
        Ok(())
    }

    /// Each one once, however many paths lead to it. The search ends at those that pay enough for any size, because
    /// miners never rank a parent below its child.
    fn ancestors(&mut self, nodes: &mut Nodes, mut open: Vec<Txid>) -> Result<BTreeMap<Txid, Relative>> {
        let highest = self.rate_for(usize::MAX);
        let mut found = BTreeMap::new();

        while let Some(txid) = open.pop().filter(|_| found.len() < MAX_RELATIVES) {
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
    fn look_up(&mut self, nodes: &mut Nodes, txid: Txid) -> Result<Option<Relative>> {
        if !self.mempool.contains_key(&txid) && nodes.light_client().is_none() {
            let entry = unless_refused(nodes.ask(|node| node.mempool_entry(&txid)))?;
            self.mempool.insert(txid, entry.map(Relative::of));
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
            Err(error) if !error.lacks_funds() => return Err(error.with_recipients(request.recipients.len())),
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

    /// Offers the coins in the order of what their ancestors lack, until they are enough. `max` gets all at once.
    /// A coin that is worth less than its price is not offered.
    fn plan_with_cheap_coins(
        &mut self,
        nodes: &mut Nodes,
        request: &Request,
        coins: &[OwnedCoin],
    ) -> Result<Option<PricedPayment>> {
        let is_max = request.recipients.iter().any(|recipient| recipient.amount == SendAmount::Max);

        let mut by_cost: BTreeMap<Amount, Vec<OwnedCoin>> = BTreeMap::new();
        for coin in coins {
            let price = self.price(nodes, request.input_size, parents_of([coin]))?;
            if coin.value > price.fee_for(request.input_size) {
                let cost = if is_max { Amount::ZERO } else { price.missing_fee() };
                by_cost.entry(cost).or_default().push(coin.clone());
            }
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

/// Tries `next` if the money is not enough for what was `planned`.
pub(super) fn if_short<T>(planned: Result<T>, next: impl FnOnce() -> Result<T>) -> Result<T> {
    match planned {
        Err(error) if error.lacks_funds() => next(),
        planned => planned,
    }
}

/// The lowest rate that the node or the peers accept now.
pub(crate) fn minimum_rate(nodes: &mut Nodes) -> Result<FeeRate, NodesError> {
    match nodes.light_client() {
        Some(client) => Ok(client.min_fee_rate()),
        None => Ok(nodes.ask(|node| node.mempool_info())?.mempoolminfee),
    }
}

/// The extra rate that a replacement pays for its own bytes.
pub(crate) fn incremental_rate(nodes: &mut Nodes) -> Result<FeeRate, NodesError> {
    match nodes.light_client() {
        Some(_) => Ok(USUAL_INCREMENT),
        None => Ok(nodes.ask(|node| node.mempool_info())?.incrementalrelayfee),
    }
}

/// The lowest rate that miners would notice as a raise.
pub(crate) fn step_above(paid: FeeRate, step: FeeRate) -> FeeRate {
    FeeRate::from_notches_per_kilobyte(paid.to_notches_per_kilobyte().saturating_add(step.to_notches_per_kilobyte()))
}

/// The unconfirmed transactions that have made these coins.
pub(crate) fn parents_of<'a>(coins: impl IntoIterator<Item = &'a OwnedCoin>) -> Vec<Txid> {
    coins.into_iter().filter(|coin| coin.height.is_none()).map(|coin| coin.outpoint.txid).collect()
}

impl Relative {
    fn of(entry: MempoolEntry) -> Relative {
        let bytes = |size: u64| usize::try_from(size).unwrap_or(usize::MAX);
        Relative {
            size: bytes(entry.vsize),
            fee: entry.fees.base,
            chunk_rate: entry.chunk_rate(),
            chunk_size: bytes(entry.chunksize),
            parents: entry.depends,
            children: entry.spentby,
        }
    }

    fn rate(&self) -> FeeRate {
        FeeRate::of(self.fee, self.size)
    }

    fn as_parent(&self) -> Parents {
        Parents { size: self.size, fee: self.fee }
    }
}

pub(super) fn total(parents: impl Iterator<Item = Parents>) -> Parents {
    parents.fold(Parents::default(), |sum, next| Parents {
        size: sum.size.saturating_add(next.size),
        fee: saturating_sum([sum.fee, next.fee]),
    })
}

impl Price {
    /// The whole fee of a transaction of this size.
    pub fn fee_for(&self, size: usize) -> Amount {
        saturating_sum([self.rate.fee_for(size), self.fee_for_parents()])
    }

    pub fn fee_for_parents(&self) -> Amount {
        self.paid.missing_fee(self.rate)
    }

    /// Whether ancestors that the payment does not pay for keep it out of the next block.
    pub fn held_back(&self, payment: &Payment, nodes: &mut Nodes) -> Option<HeldBack> {
        let Price { paid, unpaid, source, .. } = *self;
        if unpaid.size == 0 {
            return None;
        }

        let size = payment.size.saturating_add(paid.size).saturating_add(unpaid.size);
        let rate = FeeRate::of(saturating_sum([payment.fee, paid.fee, unpaid.fee]), size);
        let needed = Pricing::estimate(NEXT_BLOCK, nodes).ok()?.rate_for(size);
        (rate < needed).then_some(HeldBack { rate, needed, is_by_stranger: source != RateSource::Given })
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
