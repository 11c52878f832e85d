//! An unconfirmed payment can be replaced by another one that spends the same coins (replace-by-fee). Nodes accept the
//! new one only if it pays a higher fee, and only one of the two can ever be confirmed. `wallet bump` makes the same
//! payment again, and `wallet cancel` pays the coins to the wallet itself.
//!
//! `wallet speed-up` leaves the payment as it is: the wallet spends what it brought, to itself, with a fee that is enough for both (child pays for
//! parent). Miners can include the child only together with its parent. So this works for payments from others as well.
//! If the node refuses the wallet's own payment alone, it gets both as a package.

use clap::Args;
use serde::Serialize;
use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};

use super::Printed;
use super::paying::{Draft, Sent, Session, describe, fee_line};
use crate::files::replace::FileLock;
use crate::keys::Keychain;
use crate::ledger::{OwnedCoin, Snapshot, spends};
use crate::orders::{Answer, Attempt, Command, Event, OrderError, OrderId, Status, Terms};
use crate::payments::fees::{self, WaitingPayment};
use crate::payments::plan::{
    ABSURD_RATE, FeeLimit, PaymentError, Recipient, Request, SendAmount, ToBeat, plan_replacement,
};
use crate::payments::pricing::{NEXT_BLOCK, Price, PricedPayment, Pricing, RateSource, parents_of, step_above};
use crate::payments::selection::SelectionError;
use crate::payments::{
    OnlineWallet, OrderHandling, SpendableCoins, SyncOptions, SyncedState, WaitingError, Wallet, WalletError,
};
use crate::program::ids::TypedTxid;
use crate::program::options::{FeeOptions, Paying, pasted};
use crate::program::outbid::warn_if_held_back;
use crate::program::{Context, Result, prompt};
use crate::sources::{Nodes, Parents, Scope};

#[derive(Debug, Args)]
pub struct ChangeWaiting {
    /// The unconfirmed transaction, as `wallet history` shows it
    #[arg(value_name = "TXID", value_parser = pasted::<TypedTxid>)]
    pub payment: TypedTxid,
    #[command(flatten)]
    pub paying: Paying,
}

#[derive(Debug, Args)]
pub struct Bump {
    /// Take the higher fee from the recipient's amount if the change is not enough, or if there is none (`send … max`)
    #[arg(long)]
    pub from_payment: bool,
    #[command(flatten)]
    pub change: ChangeWaiting,
}

/// An unconfirmed payment, and everything that it takes to replace it.
struct Replacing<'a> {
    session: Session<'a>,
    waiting: WaitingPayment,
    order: OrderId,
    /// The coins that the payment spends.
    spent: Vec<OwnedCoin>,
    /// More coins that the new payment may spend.
    spendable: SpendableCoins,
    to_beat: ToBeat,
    pricing: Pricing,
    options: &'a ChangeWaiting,
}

impl<'a> Replacing<'a> {
    fn new(mut session: Session<'a>, options: &'a ChangeWaiting, txid: Txid) -> Result<Replacing<'a>> {
        let Session { online, synced, .. } = &mut session;
        let waiting = WaitingPayment::find(online, synced, txid)?;
        let order = synced.import(&online.wallet, &waiting.transaction, Answer::Accepted)?;
        let (spent, spendable) = find_coins(online, synced, &waiting, order)?;
        let incremental = fees::for_replacement(&mut online.nodes)?;
        let to_beat = waiting.to_beat(&spent, incremental);
        let pricing = urgent_pricing(&options.paying.fee, &mut online.nodes)?.for_replacement();
        Ok(Replacing { session, waiting, order, spent, spendable, to_beat, pricing, options })
    }

    fn fee(&self) -> &FeeOptions {
        &self.options.paying.fee
    }

    /// Plans the new payment. It pays the higher of two fees: what a replacement needs, and what miners ask.
    fn plan(&mut self, request: &Request, coins: &[OwnedCoin]) -> Result<PricedPayment, WalletError> {
        let PricedPayment { payment, price: least } = self.plan_least(request, coins)?;

        let nodes = &mut self.session.online.nodes;
        let market = self.pricing.price(nodes, payment.size, parents_of(&payment.spent))?;
        if payment.fee < market.fee_for(payment.size) {
            return self.pricing.plan(nodes, request, coins);
        }

        request.limit.check(payment.fee, payment.size, payment.amount(), market.paid)?;
        Ok(PricedPayment { payment, price: Price { unpaid: market.unpaid, ..least } })
    }

    /// The replacement without regard to its ancestors. A fee rate that the owner named is kept or refused. An estimate
    /// is raised as far as nodes demand.
    fn plan_least(&self, request: &Request, coins: &[OwnedCoin]) -> Result<PricedPayment, WalletError> {
        // Nodes demand less if the new payment is larger than the old one, but then it would hardly be faster.
        let mut pricing = self.pricing.clone();
        pricing.raise_to(step_above(self.to_beat.rate, self.to_beat.incremental));
        let price = pricing.usual();

        let request = Request { rate: price.rate, limit: FeeLimit::NONE, ..request.clone() };
        let (payment, least) = plan_replacement(&request, coins, &self.to_beat)?;
        if least == price.rate {
            return Ok(PricedPayment { payment, price });
        }
        if self.fee().fee_rate.is_some() {
            return Err(WaitingError::TooLow { wanted: price.rate, least }.into());
        }
        Ok(PricedPayment { payment, price: Price { rate: least, source: RateSource::Replacement, ..price } })
    }

    fn attempt(&self) -> Option<&Attempt> {
        self.session.synced.book().order(self.order).ok()?.attempt(&self.waiting.txid)
    }

    fn sign_and_send(mut self, draft: Draft) -> Result<Printed> {
        let SpendableCoins { signer, missing, .. } = self.spendable;
        let draft = Draft { signer, missing, replaces: Some(self.waiting.txid), ..draft };
        Ok(self.session.sign_and_send(draft)?.report_change_of(self.waiting.txid, self.session))
    }
}

/// Aims at the next block by default. One sender can fill that at a rate which the wallet would refuse as a mistake.
/// Then it aims at the block after.
fn urgent_pricing(fee: &FeeOptions, nodes: &mut Nodes) -> Result<Pricing, WalletError> {
    let pricing = Pricing::ask(fee.choice(NEXT_BLOCK), nodes)?;
    if pricing.usual().rate > ABSURD_RATE && fee.limit() == FeeLimit::Usual {
        return Pricing::ask(fee.choice(NEXT_BLOCK + 1), nodes);
    }
    Ok(pricing)
}

/// The coins that the payment spends, and others that it could add. Fails if they are somebody else's, or if this
/// wallet alone cannot spend them.
fn find_coins(
    online: &mut OnlineWallet,
    synced: &SyncedState,
    waiting: &WaitingPayment,
    order: OrderId,
) -> Result<(Vec<OwnedCoin>, SpendableCoins), WalletError> {
    let OnlineWallet { wallet, nodes } = online;
    let snapshot = &synced.snapshot;
    let inputs = &waiting.transaction.inputs;
    let policies = &wallet.file.state().policies;
    let known = inputs.first().and_then(|input| policies.get(&input.witness.policy.hash()));
    let Some(name) = known.map(|known| known.name.clone()) else {
        let spent = waiting.own_coins(snapshot)?;
        let (coins, change_to) = (others(wallet, snapshot, waiting), wallet.lock_back(snapshot, &spent)?);
        return Ok((spent, SpendableCoins { coins, change_to, ..SpendableCoins::of_wallet(wallet, snapshot)? }));
    };
    let attempts: Vec<Txid> = synced.book().order(order)?.attempts().iter().map(|attempt| attempt.txid).collect();
    let mut spendable = SpendableCoins::of_policy(wallet, synced, nodes, &name, &attempts)?;
    let is_spent = |coin: &OwnedCoin| spends(&waiting.transaction, coin.outpoint);
    let (spent, others): (Vec<OwnedCoin>, Vec<OwnedCoin>) = spendable.coins.into_iter().partition(is_spent);
    if spent.len() != inputs.len() {
        return Err(WaitingError::NotOurs { txid: waiting.txid }.into());
    }
    spendable.coins = others;
    Ok((spent, spendable))
}

/// Confirmed coins that the payment does not spend. Unconfirmed ones might depend on what the replacement throws out of
/// the mempool.
fn others(wallet: &Wallet, snapshot: &Snapshot, waiting: &WaitingPayment) -> Vec<OwnedCoin> {
    let mut coins = wallet.spendable(snapshot);
    coins.retain(|coin| coin.height.is_some() && !spends(&waiting.transaction, coin.outpoint));
    coins
}

/// The higher fee comes from the change and from other coins. If these are not enough, and after `send … max`, only the
/// recipient's amount is left. If the wallet has paid only itself, the fee comes from that payment first.
pub(crate) fn bump(context: &Context, options: &Bump) -> Result<Printed> {
    let txid = options.change.payment.resolve(context)?;
    let consent = options.change.paying.consent;
    let session = Session::begin(context, context.online()?, consent, context.sync_options_for_paying(consent))?;
    let mut old = Replacing::new(session, &options.change, txid)?;
    refuse_if_paid_otherwise(&old.session.synced, &txid)?;

    let change = change_of(&mut old.session.online.wallet, &old.waiting, &old.spendable)?;
    let pays_itself = pays_itself(&mut old.session.online.wallet, &old.waiting, &old.spendable)?;
    let request = Request {
        recipients: recipients_of(&old.waiting, change),
        rate: old.pricing.usual().rate,
        memo: old.waiting.transaction.memo.clone(),
        change_to: change.unwrap_or(old.spendable.change_to),
        limit: old.fee().limit(),
        must_spend: old.spent.clone(),
        input_size: old.spendable.input_size,
        parents: Parents::default(),
    };
    let max_to = old.attempt().and_then(|attempt| attempt.max_to);

    let others = std::mem::take(&mut old.spendable.coins);
    let at_their_cost = from_payment_of(&request, max_to);
    let planned = match options.from_payment {
        // Another coin would only make the transaction larger and more expensive.
        _ if pays_itself => {
            let without_others = if_short(old.plan(&request, &[]), || old.plan(&at_their_cost, &[]));
            if_short(without_others, || old.plan(&request, &others))
        }
        true if change.is_none() => old.plan(&at_their_cost, &[]),
        true => if_short(old.plan(&request, &others), || old.plan(&at_their_cost, &[])),
        false => old.plan(&request, &others),
    };
    let is_shortened = options.from_payment || pays_itself;
    let priced = planned.map_err(|error| explain(error.with_frozen(old.spendable.withheld.frozen), is_shortened))?;
    warn_if_held_back(context, &mut old.session.online.nodes, &priced);
    let PricedPayment { mut payment, price } = priced;

    let addresses: Vec<Address> =
        request.recipients.iter().map(|recipient| old.session.online.wallet.address_to(recipient.to)).collect();
    let parents = if price.paid.size > 0 { ", but waits for its unconfirmed parents" } else { "" };
    let mut summary =
        vec![format!("Replace {}", old.waiting.txid), format!("which pays {} now{parents}", old.to_beat.rate)];
    summary.extend(describe(&payment, (&addresses, &context.readable_names()), &price));

    payment.max_to = payment.max_to.or(max_to);
    let is_cancellation = old.attempt().is_some_and(|attempt| attempt.is_cancellation);
    let command = if is_cancellation { Command::Cancel(old.order) } else { Command::Bump(old.order) };
    old.sign_and_send(Draft::new(command, payment, summary.join("\n"), "Replace it?"))
}

/// A higher fee makes a paused order pay after all, so it needs the same care as `retry`.
fn refuse_if_paid_otherwise(synced: &SyncedState, txid: &Txid) -> Result<(), WalletError> {
    let review = synced.review();
    let stuck = synced.book().order_with(txid).filter(|order| review.status(order).needs_attempt());

    match stuck.zip(stuck.and_then(|order| review.substitute(order))) {
        Some((order, txid)) => Err(synced.with_reference(OrderError::MaybePaid { order: order.id(), txid })),
        None => Ok(()),
    }
}

/// Tries `next` if the money is not enough for what was `planned`.
fn if_short<T>(
    planned: Result<T, WalletError>,
    next: impl FnOnce() -> Result<T, WalletError>,
) -> Result<T, WalletError> {
    match planned {
        Err(error) if error.lacks_funds() => next(),
        planned => planned,
    }
}

/// The same request, but one recipient gets what is left: the one who got that before (`max`), else the one who gets
/// the most.
fn from_payment_of(request: &Request, max_to: Option<LockHash>) -> Request {
    let mut request = request.clone();
    let last = request.recipients.iter_mut().max_by_key(|recipient| (Some(recipient.to) == max_to, recipient.amount));
    if let Some(last) = last {
        last.amount = SendAmount::Max;
    }
    request
}

/// "Not enough funds" has another hint here: `--from-payment`, unless that was tried.
fn explain(error: WalletError, is_from_payment: bool) -> WalletError {
    match error {
        WalletError::Payment(error @ PaymentError::Selection(SelectionError::NotEnough { .. })) if !is_from_payment => {
            WaitingError::NotEnough(error).into()
        }
        error => error,
    }
}

/// The change output of a payment. A payment with a single output has none: if that output is the wallet's own, the
/// wallet paid itself.
fn change_of(
    wallet: &mut Wallet,
    waiting: &WaitingPayment,
    spendable: &SpendableCoins,
) -> Result<Option<LockHash>, WalletError> {
    let outputs = &waiting.transaction.outputs;
    if outputs.len() > 1 {
        for output in outputs {
            let path = wallet.path_of(&output.lock)?;
            let is_change = match &spendable.signer {
                None => path.is_some_and(|path| path.keychain == Keychain::Change),
                Some(_) if spendable.keeps_change() => output.lock == spendable.change_to,
                Some(_) => path.is_some(),
            };
            if is_change {
                return Ok(Some(output.lock));
            }
        }
    }
    Ok(None)
}

/// Whether nobody else receives anything: after `wallet cancel` and `wallet coins merge`, and if the owner has paid an
/// address of this wallet.
fn pays_itself(wallet: &mut Wallet, waiting: &WaitingPayment, spendable: &SpendableCoins) -> Result<bool, WalletError> {
    for output in &waiting.transaction.outputs {
        if output.lock != spendable.change_to && wallet.path_of(&output.lock)?.is_none() {
            return Ok(false);
        }
    }
    Ok(true)
}

fn recipients_of(waiting: &WaitingPayment, change: Option<LockHash>) -> Vec<Recipient> {
    let outputs = waiting.transaction.outputs.iter().filter(|output| Some(output.lock) != change);
    outputs.map(|output| Recipient { to: output.lock, amount: SendAmount::Exactly(output.value) }).collect()
}

/// Cancels the order that has this transaction, whichever of its attempts it is.
pub(crate) fn cancel(context: &Context, options: &ChangeWaiting) -> Result<Printed> {
    let mut txid = options.payment.resolve(context)?;

    // The sync must not send the very payment that is being cancelled.
    let consent = options.paying.consent;
    let orders = if consent.dry_run { OrderHandling::Observe } else { OrderHandling::Report };
    let sync_options = SyncOptions { orders, ..context.sync_options(Scope::Coins) };
    let mut session = Session::begin(context, context.online()?, consent, sync_options)?;

    let Session { online, synced, lock, .. } = &mut session;
    let book = synced.book();
    let view = synced.view();
    let can_spend = |txid| {
        book.graph().get(txid).is_some_and(|paid| {
            paid.inputs.iter().all(|input| online.wallet.is_mine_or_policy(&input.witness.policy.hash()))
        })
    };
    if let Some(order) = book.order_with(&txid).filter(|_| !view.is_confirmed(&txid)) {
        let id = order.id();
        let review = book.review(view);
        // A node accepts a cancellation only if it has the coins.
        let has_coins = |attempt: &&Attempt| {
            view.has(&attempt.txid)
                || book
                    .graph()
                    .inputs(&attempt.txid)
                    .all(|coin| view.has(&coin.txid) || !book.graph().contains(&coin.txid))
        };
        let paid = order.payments().find(|attempt| view.is_confirmed(&attempt.txid));
        match (paid.or(review.current(order).filter(has_coins)), review.receipt(order)) {
            (Some(other), Some(receipt))
                if order.is_cancelled() && other.is_cancellation && other.txid != txid && view.has(&other.txid) =>
            {
                return Ok(Sent::before(synced, &receipt).print(context));
            }
            (Some(current), _) if view.has(&current.txid) && !current.is_cancellation => txid = current.txid,
            (Some(current), _) if !view.is_confirmed(&current.txid) && can_spend(&current.txid) => txid = current.txid,
            _ => return stop_sending(context, options, &mut online.wallet, synced, lock, id, txid),
        }
    }
    replace(Replacing::new(session, options, txid)?)
}

#[derive(Serialize)]
struct Lost {
    lost: Txid,
    /// False after `--dry-run`.
    dropped: bool,
    status: Status,
}

/// Cancels an order that has no coins to pay back.
fn stop_sending(
    context: &Context,
    options: &ChangeWaiting,
    wallet: &mut Wallet,
    synced: &mut SyncedState,
    lock: &FileLock,
    id: OrderId,
    txid: Txid,
) -> Result<Printed> {
    let consent = options.paying.consent;
    if !synced.book().order(id)?.is_cancelled() && !consent.dry_run {
        let question =
            format!("The coins of {txid} cannot be spent now. Drop it, so that it is not sent if they come back?");
        prompt::agree(&question, consent.yes, "nothing was dropped")?;
        synced.record(wallet, lock, Event::Cancel(id))?;
    }

    let order = synced.book().order(id)?;
    let dropped = order.is_cancelled();
    let status = synced.review().status(order);
    let text = match status {
        Status::Cancelled => format!("Dropped {txid}: it cannot confirm."),
        _ if dropped => format!(
            "Dropped {txid}: this wallet does not send it again. Others may still have it, so it may still confirm."
        ),
        _ => format!("The coins of {txid} cannot be spent now. Without --dry-run, this command drops it for good."),
    };
    Ok(Printed::new(context, &Lost { lost: txid, dropped, status }, text))
}

fn replace(mut old: Replacing<'_>) -> Result<Printed> {
    // All coins of the payment. One of them would be enough to make this payment impossible, but not an earlier one
    // that it has replaced: `wallet bump` may have added the very coin.
    let mut request = Request {
        must_spend: old.spent.clone(),
        input_size: old.spendable.input_size,
        ..Request::all_to(old.spendable.change_to, old.pricing.usual().rate, old.fee().limit())
    };
    let planned = match old.plan(&request, &[]) {
        // They cannot pay the fee: another coin helps.
        Err(WalletError::Payment(PaymentError::Selection(_))) => {
            request.must_spend.extend(old.spendable.coins.iter().max_by_key(|coin| coin.value).cloned());
            old.plan(&request, &[])
        }
        planned => planned,
    };
    let priced = planned.map_err(|error| error.with_frozen(old.spendable.withheld.frozen))?;
    warn_if_held_back(old.session.context, &mut old.session.online.nodes, &priced);
    let PricedPayment { payment, price } = priced;

    let back = if old.spendable.keeps_change() { "back to the policy" } else { "to this wallet" };
    let summary = [
        format!("Cancel  {}", old.waiting.txid),
        format!("by paying {} TALLY of it {back}", payment.amount()),
        fee_line(&payment, &price),
    ];
    let draft = Draft::new(Command::Cancel(old.order), payment, summary.join("\n"), "Cancel the payment?");
    old.sign_and_send(draft)
}

pub(crate) fn speed_up(context: &Context, options: &ChangeWaiting) -> Result<Printed> {
    let txid = options.payment.resolve(context)?;
    let consent = options.paying.consent;
    let mut session = Session::begin(context, context.online()?, consent, context.sync_options_for_paying(consent))?;
    let Session { online, synced, .. } = &mut session;
    let waiting = WaitingPayment::find(online, synced, txid)?;
    refuse_if_paid_otherwise(synced, &txid)?;
    let snapshot = &synced.snapshot;
    let output = waiting.best_output(&online.wallet, snapshot)?;

    // Here a rate that the owner names is that of child and ancestors together.
    let mut pricing = match options.paying.fee.fee_rate {
        Some(rate) => Pricing::flat(rate, RateSource::Given),
        None => urgent_pricing(&options.paying.fee, &mut online.nodes)?,
    };
    let paid = waiting.prepare_child(&mut pricing, synced, &mut online.nodes)?;
    pricing.raise_to(step_above(paid, fees::for_replacement(&mut online.nodes)?));
    let wanted = pricing.usual().rate;
    if paid >= wanted {
        return Err(WaitingError::FastEnough { txid, rate: paid, wanted }.into());
    }

    let to = online.wallet.lock_back(snapshot, std::slice::from_ref(&output))?;
    let mut request = Request { must_spend: vec![output], ..Request::all_to(to, wanted, options.paying.fee.limit()) };
    // If the payment brought too little to pay for both, another coin helps.
    let planned = if_short(pricing.plan(&mut online.nodes, &request, &[]), || {
        request.must_spend.extend(others(&online.wallet, snapshot, &waiting).into_iter().max_by_key(|coin| coin.value));
        pricing.plan(&mut online.nodes, &request, &[])
    });
    let frozen = online.wallet.withheld(snapshot).frozen;
    let PricedPayment { payment, price } = planned.map_err(|error| error.with_frozen(frozen))?;

    let mut summary = vec![
        format!("Speed up {}", waiting.txid),
        format!("from {paid}, with its unconfirmed ancestors, to {}: {}", price.rate, price.source),
        format!(
            "Fee     {:>17} TALLY  ({} bytes, and {} for parents)",
            payment.fee,
            payment.size,
            price.fee_for_parents()
        ),
        format!("Back    {:>17} TALLY", payment.amount()),
    ];
    if let Some(order) = synced.book().order_with(&txid).filter(|_| !synced.view().has(&txid)) {
        summary.push(format!("The node lacks that transaction, so this sends both, and pays order {}.", order.id()));
    }
    let command = Command::Broadcast { terms: Terms::default(), displaces: Vec::new() };
    let draft = Draft::new(command, payment, summary.join("\n"), "Send it?");
    Ok(session.sign_and_send(draft)?.report_change_of(txid, session))
}
