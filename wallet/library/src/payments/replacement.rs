//! Replace by fee (RBF): plans a transaction that spends the coins of an unconfirmed payment. Nodes accept it only if it
//! pays a higher fee, and only one of the two can confirm.

use tally_primitives::hash::{LockHash, Txid};
use tally_wallet_core::keys::Keychain;
use tally_wallet_core::ledger::{OwnedCoin, spends};
use tally_wallet_core::orders::Order;
use tally_wallet_core::plan::{
    FeeLimit, Parents, PaymentError, Recipient, Request, SendAmount, ToBeat, plan_replacement,
};

use super::lookup::lock_of;
use super::pricing::{
    FeeChoice, Price, PricedPayment, Pricing, RateSource, if_short, incremental_rate, parents_of, step_above,
};
use super::unconfirmed::WaitingPayment;
use super::{OnlineWallet, Result, SpendableCoins, SyncedState, WaitingError, Wallet, WalletError};
use crate::sources::Nodes;

/// An unconfirmed payment that this wallet can replace.
#[derive(Debug)]
pub(crate) struct Replaceable {
    pub payment: WaitingPayment,
    pub is_cancellation: bool,
    pub to_beat: ToBeat,
    /// The coins that a replacement may add, and the keys for all its coins.
    pub spendable: SpendableCoins,
    /// The coins that the payment spends. A replacement spends all of them. One would exclude this payment, but not an
    /// earlier one that it has replaced: `bump` may have added that very coin.
    spent: Vec<OwnedCoin>,
    /// The recipient who has got what was left (`max`).
    max_to: Option<LockHash>,
}

pub(crate) struct BumpOptions {
    pub limit: FeeLimit,
    /// Whether the fee may come from a recipient's amount.
    pub from_payment: bool,
}

pub(crate) struct PlannedBump {
    pub priced: PricedPayment,
    /// In the order of the payment's amounts.
    pub recipients: Vec<LockHash>,
}

impl Replaceable {
    /// Fails if the payment's coins are somebody else's.
    pub fn new(online: &mut OnlineWallet, synced: &SyncedState, payment: WaitingPayment) -> Result<Replaceable> {
        let order = synced.book().order_with(&payment.txid);
        let (spent, spendable) = find_coins(online, synced, &payment, order)?;
        let to_beat = payment.to_beat(&spent, incremental_rate(&mut online.nodes)?);

        let attempt = order.and_then(|order| order.attempt(&payment.txid));
        let is_cancellation = attempt.is_some_and(|attempt| attempt.is_cancellation);
        let max_to = attempt.and_then(|attempt| attempt.max_to);
        Ok(Replaceable { payment, is_cancellation, to_beat, spendable, spent, max_to })
    }

    /// Plans the same payment with a higher fee. That comes from the change and from other coins. If these are not
    /// enough, and after `send … max`, only a recipient's amount is left.
    pub fn plan_bump(&self, online: &mut OnlineWallet, pricing: Pricing, options: BumpOptions) -> Result<PlannedBump> {
        let change = self.change_lock(&mut online.wallet)?;
        let pays_itself = self.pays_itself(&mut online.wallet)?;

        let same_amounts = Request {
            recipients: self.recipients(change),
            rate: pricing.usual().rate,
            memo: self.payment.transaction.memo.clone(),
            change_to: change.unwrap_or(self.spendable.change_to),
            limit: options.limit,
            must_spend: self.spent.clone(),
            input_size: self.spendable.input_size,
            parents: Parents::default(),
        };
        let smaller_amount = with_fee_from_payment(&same_amounts, self.max_to);
        let other_coins = &self.spendable.coins;

        let mut pricing = pricing.for_replacement();
        let mut plan = |request, coins| self.plan(&mut pricing, &mut online.nodes, request, coins);
        let planned = if pays_itself {
            // Another coin would only make the transaction larger and more expensive, so it comes last.
            let without_others = if_short(plan(&same_amounts, &[]), || plan(&smaller_amount, &[]));
            if_short(without_others, || plan(&same_amounts, other_coins))
        } else if !options.from_payment {
            plan(&same_amounts, other_coins)
        } else if change.is_some() {
            if_short(plan(&same_amounts, other_coins), || plan(&smaller_amount, &[]))
        } else {
            plan(&smaller_amount, &[])
        };

        let has_tried_amounts = options.from_payment || pays_itself;
        let mut priced = planned.map_err(|error| self.explain_lack_of_funds(error, has_tried_amounts))?;
        priced.payment.max_to = priced.payment.max_to.or(self.max_to);

        let recipients = same_amounts.recipients.iter().map(|recipient| recipient.to).collect();
        Ok(PlannedBump { priced, recipients })
    }

    /// Plans a transaction that pays the coins back to this wallet, or to their policy.
    pub fn plan_cancellation(&self, nodes: &mut Nodes, pricing: Pricing, limit: FeeLimit) -> Result<PricedPayment> {
        let mut pricing = pricing.for_replacement();
        let mut request = Request {
            must_spend: self.spent.clone(),
            input_size: self.spendable.input_size,
            ..Request::all_to(self.spendable.change_to, pricing.usual().rate, limit)
        };

        let planned = match self.plan(&mut pricing, nodes, &request, &[]) {
            // The coins cannot pay the fee: another one helps.
            Err(WalletError::Payment(PaymentError::Selection(_))) => {
                request.must_spend.extend(self.spendable.coins.iter().max_by_key(|coin| coin.value).cloned());
                self.plan(&mut pricing, nodes, &request, &[])
            }
            planned => planned,
        };
        planned.map_err(|error| error.with_withheld(self.spendable.withheld))
    }

    /// Plans the new payment. It pays the higher of two fees: what a replacement needs, and what miners ask.
    fn plan(
        &self,
        pricing: &mut Pricing,
        nodes: &mut Nodes,
        request: &Request,
        coins: &[OwnedCoin],
    ) -> Result<PricedPayment> {
        let PricedPayment { payment, price: least } = self.plan_least(pricing.clone(), request, coins)?;

        let market = pricing.price(nodes, payment.size, parents_of(&payment.spent))?;
        if payment.fee < market.fee_for(payment.size) {
            return pricing.plan(nodes, request, coins);
        }

        request.limit.check(payment.fee, payment.size, payment.amount(), market.paid)?;
        Ok(PricedPayment { payment, price: Price { unpaid: market.unpaid, ..least } })
    }

    /// The replacement without regard to its ancestors. A fee rate that the owner named is kept or refused. An estimate
    /// is raised as far as nodes demand.
    fn plan_least(&self, mut pricing: Pricing, request: &Request, coins: &[OwnedCoin]) -> Result<PricedPayment> {
        // Nodes demand less if the new payment is larger than the old one, but then it would hardly be faster.
        pricing.raise_to(step_above(self.to_beat.rate, self.to_beat.incremental));
        let price = pricing.usual();

        let request = Request { rate: price.rate, limit: FeeLimit::NONE, ..request.clone() };
        let (payment, least) = plan_replacement(&request, coins, &self.to_beat)?;
        if least == price.rate {
            return Ok(PricedPayment { payment, price });
        }
        if price.source == RateSource::Given {
            return Err(WaitingError::TooLow { wanted: price.rate, least }.into());
        }
        Ok(PricedPayment { payment, price: Price { rate: least, source: RateSource::Replacement, ..price } })
    }

    /// "Not enough funds" has another hint here: `--from-payment`, unless the recipients' amounts were tried.
    fn explain_lack_of_funds(&self, error: WalletError, has_tried_amounts: bool) -> WalletError {
        match error.with_withheld(self.spendable.withheld) {
            WalletError::NotEnough(shortfall) if !has_tried_amounts => WaitingError::NotEnough(shortfall).into(),
            error => error,
        }
    }

    /// A payment with a single output has no change: if that output is the wallet's own, the wallet has paid itself.
    fn change_lock(&self, wallet: &mut Wallet) -> Result<Option<LockHash>> {
        let outputs = &self.payment.transaction.outputs;
        if outputs.len() == 1 {
            return Ok(None);
        }

        for output in outputs {
            let path = wallet.path_of(&output.lock)?;
            let is_change = match &self.spendable.signer {
                None => path.is_some_and(|path| path.keychain == Keychain::Change),
                Some(_) if self.spendable.keeps_change() => output.lock == self.spendable.change_to,
                Some(_) => path.is_some(),
            };
            if is_change {
                return Ok(Some(output.lock));
            }
        }
        Ok(None)
    }

    /// Whether nobody else receives anything: after `wallet cancel` and `wallet coins merge`, and if the owner has paid an
    /// address of this wallet.
    fn pays_itself(&self, wallet: &mut Wallet) -> Result<bool> {
        for output in &self.payment.transaction.outputs {
            if output.lock != self.spendable.change_to && wallet.path_of(&output.lock)?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn recipients(&self, change: Option<LockHash>) -> Vec<Recipient> {
        let outputs = self.payment.transaction.outputs.iter().filter(|output| Some(output.lock) != change);
        outputs.map(|output| Recipient { to: output.lock, amount: SendAmount::Exactly(output.value) }).collect()
    }
}

/// Whether the change and the other coins are too little for a `bump` without options.
pub(super) fn bump_lacks_funds(online: &mut OnlineWallet, synced: &SyncedState, txid: Txid) -> Result<bool> {
    let payment = WaitingPayment::find(online, synced, txid)?;
    let original = Replaceable::new(online, synced, payment)?;

    let options = BumpOptions { limit: FeeLimit::Usual, from_payment: false };
    let pricing = Pricing::urgent(FeeChoice::WithinBlocks, options.limit, &mut online.nodes)?;
    let planned = original.plan_bump(online, pricing, options);
    Ok(matches!(planned, Err(WalletError::Waiting(WaitingError::NotEnough(_)))))
}

/// The coins that the payment spends, and others that it could add. Fails if they are somebody else's.
fn find_coins(
    online: &mut OnlineWallet,
    synced: &SyncedState,
    payment: &WaitingPayment,
    order: Option<&Order>,
) -> Result<(Vec<OwnedCoin>, SpendableCoins)> {
    let OnlineWallet { wallet, nodes } = online;
    let snapshot = &synced.snapshot;
    let inputs = &payment.transaction.inputs;

    let policy = inputs.first().and_then(|input| wallet.file.state().policies.get(&lock_of(input)));
    let Some(name) = policy.map(|known| known.name.clone()) else {
        let spent = payment.own_coins(snapshot)?;
        let coins = payment.other_coins(wallet, snapshot);
        let change_to = wallet.lock_back(snapshot, &spent)?;
        return Ok((spent, SpendableCoins { coins, change_to, ..SpendableCoins::of_wallet(wallet, snapshot)? }));
    };

    let attempts: Vec<Txid> = match order {
        Some(order) => order.attempts().iter().map(|attempt| attempt.txid).collect(),
        None => vec![payment.txid],
    };
    let mut spendable = SpendableCoins::of_policy(wallet, synced, nodes, &name, &attempts)?;
    let spent = Vec::from_iter(spendable.coins.extract_if(.., |coin| spends(&payment.transaction, coin.outpoint)));
    if spent.len() != inputs.len() {
        return Err(WaitingError::NotOurs { txid: payment.txid }.into());
    }
    Ok((spent, spendable))
}

/// The same request, but one recipient gets what is left: the one who got that before (`max`), else the one who gets
/// the most.
fn with_fee_from_payment(request: &Request, max_to: Option<LockHash>) -> Request {
    let mut request = request.clone();
    let last = request.recipients.iter_mut().max_by_key(|recipient| (Some(recipient.to) == max_to, recipient.amount));
    if let Some(last) = last {
        last.amount = SendAmount::Max;
    }
    request
}
