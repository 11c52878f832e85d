//! What the commands that pay have in common: they sign a transaction, ask the owner, store it, and broadcast it.
//!
//! Each step needs the result of the one before, so none of them can store without consent, or broadcast without storing.

use std::collections::BTreeMap;

use serde::Serialize;
use tally_present::flow::CoinState;
use tally_present::names::Names;
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Amount;
use tally_process::tally::typed;
use tally_process::terminal::has_unicode;
use tally_wallet_core::ledger::{ChangeSet, Label, OwnedCoin};
use tally_wallet_core::orders::{Book, Circumstances, Command, Order, OrderError, OrderId, Receipt, Signed, Status};
use tally_wallet_core::plan::{OtherKeys, Payment, Signer};
use tally_wallet_core::policies::UnixTime;
use tally_wallet_library::files::waiter::Waiter;
use tally_wallet_library::payments::partial::PartialTransaction;
use tally_wallet_library::payments::pricing::Price;
use tally_wallet_library::payments::removal::{Removal, replaced_by};
use tally_wallet_library::payments::replacement::Replaceable;
use tally_wallet_library::payments::{
    LockedState, OnlineWallet, Outgoing, StoredAttempt, SyncOptions, SyncedState, WalletError,
};
use tally_wallet_library::sources::NodesError;

use super::removed::{Remake, summary_of_removal, warn_of_drops};
use super::warnings::NewTransaction;
use super::{Printed, Reported, sent_in};
use crate::flow::{Flow, Row};
use crate::options::Consent;
use crate::saved_output::BEFORE_UNSENT;
use crate::table::shorten_id;
use crate::{Context, Notices, Result, prompt};

/// The next attempt of an order, not signed yet.
pub(super) struct Draft {
    pub command: Command,
    pub payment: Payment,
    /// What the order keeps for later attempts.
    pub circumstances: Circumstances,
    /// What a payment of everything (`max`) leaves in the wallet.
    pub left: Option<Amount>,
    /// The keys of a policy; `None` for the wallet's own coins.
    pub signer: Option<OtherKeys>,
    pub missing: Option<String>,
    pub summary: String,
    pub question: &'static str,
    pub replaces: Option<Txid>,
    /// The transaction that it speeds up or repeats. Like a replaced one, it must still be unconfirmed after the question.
    pub earlier: Option<Txid>,
    pub label: Option<Label>,
    /// By the index of the output.
    pub output_labels: BTreeMap<u32, Label>,
    /// What is stored together with the attempt.
    pub notes: ChangeSet,
}

impl Draft {
    pub fn new(command: Command, payment: Payment, summary: String, question: &'static str) -> Draft {
        Draft {
            command,
            payment,
            summary,
            question,
            circumstances: Circumstances::default(),
            left: None,
            signer: None,
            missing: None,
            replaces: None,
            earlier: None,
            label: None,
            output_labels: BTreeMap::new(),
            notes: ChangeSet::default(),
        }
    }

    /// Makes this the replacement of a payment, with the keys for its coins.
    pub fn replacing(self, original: Replaceable) -> Draft {
        let Replaceable { payment, spendable, .. } = original;
        Draft { signer: spendable.signer, missing: spendable.missing, replaces: Some(payment.txid), ..self }
    }
}

/// An attempt that is only in memory.
pub(super) struct SignedPayment {
    outgoing: Outgoing,
    result: Sent,
    /// The transaction for other signers, if this wallet cannot sign it alone.
    partial: Option<PartialTransaction>,
    question: &'static str,
    earlier: Option<Txid>,
    pub removal: Removal,
}

impl SignedPayment {
    /// The result of a dry run.
    pub fn into_preview(self) -> Sent {
        Sent { partial: self.partial.map(|partial| partial.to_text()), ..self.result }
    }
}

/// An attempt that the owner has agreed to.
pub(super) struct ApprovedPayment {
    outgoing: Outgoing,
    result: Sent,
}

/// An attempt that the wallet file has.
pub(super) struct StoredPayment {
    attempt: StoredAttempt,
    result: Sent,
}

/// A wallet that is in sync with the chain, and that no other process can pay with.
pub(super) struct Session<'a> {
    pub context: &'a Context,
    /// It comes before the nodes, so that its lock is released before their connections close.
    pub synced: LockedState,
    pub online: OnlineWallet,
    pub consent: Consent,
}

impl<'a> Session<'a> {
    /// Opens the wallet for an ordinary payment.
    pub fn open(context: &'a Context, consent: Consent) -> Result<Session<'a>> {
        Session::begin(context, context.online()?, consent, context.sync_options_for_paying(consent))
    }

    /// Locks the wallet, and syncs it.
    pub fn begin(
        context: &'a Context,
        mut online: OnlineWallet,
        consent: Consent,
        options: SyncOptions<'_>,
    ) -> Result<Session<'a>> {
        let synced = online.lock_and_sync(options)?;
        Ok(Session { context, online, synced, consent })
    }

    /// The orders in doubt. The owner has no reason to doubt an order that goes well while another command waits for it.
    pub fn doubts_in(&self, book: &Book) -> Vec<OrderId> {
        let synced = &self.synced;
        let has_setback = |id| synced.book().order(id).is_ok_and(|order| synced.review().status(order).is_setback());
        let is_awaited = |id| Waiter::is_alive(&self.online.wallet.file.path, synced.book().reference(id));
        book.doubts().into_iter().filter(|id| !is_awaited(*id) || has_setback(*id)).collect()
    }

    /// Signs a transaction and adds it to its order, both in memory. It stays unsigned if this wallet only watches,
    /// or if others must sign too.
    pub fn sign(&mut self, draft: Draft) -> Result<SignedPayment> {
        let Draft { payment, left, missing, mut summary, mut circumstances, question, replaces, .. } = draft;
        let account = &self.online.wallet.account;
        let genesis = self.online.wallet.params.genesis_hash();

        let signer: &dyn Signer = match &draft.signer {
            Some(keys) => keys,
            None => account,
        };
        let signed = account.can_sign() && missing.is_none();
        let transaction = if signed { payment.sign(signer, &genesis)? } else { payment.unsigned(signer)? };
        let txid = transaction.txid();

        let coins = payment.spent.iter().map(|coin| coin.outpoint).collect();
        let replaced = replaces.map_or_else(|| replaced_by(&self.synced, &coins), |old| vec![old]);
        let removal = Removal::find(&mut self.online, &self.synced, &replaced, &coins)?;
        let remakes = if signed { self.remakes_after(&draft.command, &removal) } else { Vec::new() };
        circumstances.to_pay_again = remakes.iter().map(|remake| remake.removed.txid).collect();

        let is_from_send = matches!(draft.command, Command::Begin { .. } | Command::Retry { .. });
        let attempt = Signed::new(draft.command, transaction.clone(), UnixTime::now(), self.synced.snapshot.height);
        let attempt = Signed { fee: payment.fee, max_to: payment.max_to, is_draft: !signed, ..attempt };
        let mut outgoing = self.synced.prepare(&mut self.online, &payment.spent, attempt, circumstances)?;
        outgoing.notes.merge(draft.notes);
        outgoing.notes.transaction_labels.extend(draft.label.map(|label| (txid, Some(label))));
        for (index, label) in draft.output_labels {
            outgoing.notes.coin_labels.insert(OutPoint { txid, index }, Some(label));
        }

        warn_of_drops(self.context, &self.synced, &removal, &replaced, &remakes);
        summary.push_str(&summary_of_removal(&removal, &remakes));
        let drops = removal.payments();

        let hex = (self.consent.dry_run || !signed).then(|| hex::encode(encode::encode(&transaction)));
        let partial = (!signed).then(|| PartialTransaction::of(&transaction, &payment.spent, genesis)).transpose()?;

        let mut result = Sent {
            left,
            replaces,
            drops,
            remakes,
            hex,
            missing,
            signed,
            summary,
            ..Sent::new(txid, payment.fee, payment.size)
        };
        if is_from_send {
            self.show_warnings(self.warnings(outgoing.order, &Vec::from_iter(coins), &result.drops)?, &mut result);
        }
        Ok(SignedPayment { outgoing, result, partial, question, earlier: replaces.or(draft.earlier), removal })
    }

    /// Only `bump` and `cancel` make removed payments again, and not in a dry run.
    fn remakes_after(&self, command: &Command, removal: &Removal) -> Vec<Remake> {
        match command {
            Command::Bump(order) | Command::Cancel(order) if !self.consent.dry_run => {
                Remake::find(&self.synced, removal, *order, &self.doubts_in(self.synced.book()))
            }
            _ => Vec::new(),
        }
    }

    /// The warnings about the new attempt of an order, which spends these coins and `drops` other payments.
    fn warnings(&self, order: OrderId, coins: &[OutPoint], drops: &[Txid]) -> Result<Vec<String>> {
        let new = NewTransaction { order: Some(order), terms: self.synced.book().order(order)?.terms(), coins };

        let mut warnings = new.repeated_addresses(&self.online.wallet, &self.context.readable_names());
        warnings.extend(new.cancelled_orders(&self.synced));
        warnings.extend(new.drafts_with_its_coins(&self.synced, drops));
        Ok(warnings)
    }

    /// Whether the owner will see a question. A wallet that only watches signs nothing and sends nothing.
    fn asks_about(&self, result: &Sent) -> bool {
        !self.consent.yes && !self.consent.dry_run && (result.signed || result.missing.is_some())
    }

    /// A long table would push a warning off the screen, so it stands directly above the question.
    fn show_warnings(&self, warnings: Vec<String>, result: &mut Sent) {
        for warning in warnings {
            if self.asks_about(result) {
                result.summary.push_str(&format!("\nwarning: {warning}"));
            } else {
                self.context.notices.warning(warning);
            }
        }
    }

    /// Shows the payment, and fails unless the owner agrees or has given `--yes`. A transaction that others must sign
    /// too gets this wallet's signatures only then.
    pub fn ask_consent(&mut self, payment: SignedPayment) -> Result<ApprovedPayment> {
        let SignedPayment { outgoing, mut result, mut partial, question, earlier, .. } = payment;
        let needs_others = result.missing.is_some();

        if self.asks_about(&result) {
            let question = if needs_others { "Sign it for the others?" } else { question };
            agree(&self.context.notices, &mut result.summary, question, self.consent)?;

            if let Some(earlier) = earlier {
                self.synced.check_still_waiting(&mut self.online, &[earlier, outgoing.txid])?;
            }
        }

        if let Some(partial) = partial.as_mut().filter(|_| needs_others) {
            self.online.wallet.sign_partial(partial)?;
        }
        result.partial = partial.map(|partial| partial.to_text());
        Ok(ApprovedPayment { outgoing, result })
    }

    pub fn store(&mut self, payment: ApprovedPayment) -> Result<StoredPayment> {
        let attempt = self.synced.store_attempt(&mut self.online.wallet, payment.outgoing)?;
        Ok(StoredPayment { attempt, result: payment.result })
    }

    /// Gives the transaction to a node, unless it lacks signatures. A missing answer is a result too, because the
    /// payment may be on its way.
    pub fn broadcast(&mut self, payment: StoredPayment) -> Result<Sent> {
        let StoredPayment { attempt, result } = payment;
        let id = attempt.order;
        let waits_for_contract = result.signed && !attempt.is_for_broadcast();

        let doubt = match self.synced.broadcast(&mut self.online, attempt) {
            Ok(()) => None,
            Err(error @ WalletError::Unanswered { .. }) => Some(error),
            Err(error) => return Err(error.into()),
        };

        let synced = &self.synced;
        let order = synced.book().order(id)?;
        if let Some(command) = order.contract().filter(|_| waits_for_contract) {
            self.context.notices.note(format_args!("the wallet has stored {} with the higher fee", result.txid));
            return Err(OrderError::Contract { order: id, command: command.to_owned() }.into());
        }
        Ok(Sent { order: Some(id), status: Some(synced.review().status(order)), ..result.with_doubt(doubt) })
    }

    /// Steps 3 to 5 of [`send`](super::send::send) in one call.
    pub fn sign_and_send(&mut self, draft: Draft) -> Result<Sent> {
        let signed = self.sign(draft)?;
        if self.consent.dry_run {
            return Ok(signed.into_preview());
        }

        let approved = self.ask_consent(signed)?;
        let stored = self.store(approved)?;
        self.broadcast(stored)
    }
}

/// Shows the summary and asks, unless there is nothing to ask. Afterwards the summary is empty if the owner has seen
/// it.
pub(super) fn agree(notices: &Notices, summary: &mut String, question: &str, consent: Consent) -> Result<()> {
    if consent.yes || consent.dry_run {
        return Ok(());
    }
    notices.say(std::mem::take(summary));
    prompt::agree(question, false, "nothing was sent")
}

/// The coins that a payment will spend and make, between empty lines.
pub(super) fn describe(payment: &Payment, (recipients, names): (&[Address], &Names), price: &Price) -> Vec<String> {
    let input = |coin: &OwnedCoin| Row {
        state: Some(if coin.height.is_some() { CoinState::Unspent } else { CoinState::Waiting }),
        is_reward: coin.coinbase,
        value: coin.value,
        text: name_and_origin(coin),
        address: None,
    };
    let new = |value, text, address| Row { state: Some(CoinState::Waiting), is_reward: false, value, text, address };
    let paid = recipients.iter().zip(&payment.amounts).map(|(address, amount)| {
        let name = names.of(&address.lock).map_or_else(|| "to the address".to_owned(), ToString::to_string);
        new(*amount, name, Some(address.clone()))
    });
    let change = payment.change.map(|change| new(change, "change: back to you".to_owned(), None));
    let outputs: Vec<Row> = paid.chain(change).collect();
    let remarks = [
        match payment.spent.len() {
            1 => ": a coin of yours (an unspent output, a UTXO), spent whole",
            _ => ": coins of yours (unspent outputs, UTXOs), spent whole",
        },
        if payment.change.is_some() { ": the new coins" } else { ", and no change" },
    ]
    .map(str::to_owned);
    let fee =
        Some((payment.fee, [vec!["fee: the rest, for the miner".to_owned()], fee_parts(payment, price)].concat()));
    let flow = Flow { inputs: payment.spent.iter().map(input).collect(), outputs, remarks, fee };
    let mut lines = [vec![String::new()], flow.lines(), vec![String::new()]].concat();
    if payment.fee.to_notches() > payment.amount().to_notches() / 10 {
        lines.push("Warning: the fee is more than a tenth of the amount.".to_owned());
    }
    lines
}

/// Names a coin as `wallet coins` does on a terminal. `--coins` accepts that form.
fn name_and_origin(coin: &OwnedCoin) -> String {
    let name = shorten_id(&coin.outpoint.to_string());
    let origin = coin.height.map_or_else(|| "unconfirmed".to_owned(), |height| format!("from block {height}"));
    format!("{}  {origin}", if has_unicode() { name } else { name.replace('…', "...") })
}

pub(super) fn fee_line(payment: &Payment, price: &Price) -> String {
    format!("Fee     {:>17} TALLY  ({})", payment.fee, fee_parts(payment, price).join(", "))
}

/// What the fee pays for: the transaction's own bytes, and perhaps its parents. It may also take in small change.
pub(super) fn fee_parts(payment: &Payment, price: &Price) -> Vec<String> {
    let mut parts = vec![format!("{} bytes at {}: {}", payment.size, price.rate, price.source)];

    let for_parents = price.fee_for_parents();
    if for_parents > Amount::ZERO {
        parts.push(format!("and {for_parents} to lift unconfirmed parents to that rate"));
    }
    parts.extend(small_change(payment, price));
    parts
}

/// Explains the part of the fee that its price does not ask for.
fn small_change(payment: &Payment, price: &Price) -> Option<String> {
    let excess = payment.fee.checked_sub(price.fee_for(payment.size)).filter(|excess| *excess > Amount::ZERO)?;
    payment.change.is_none().then(|| format!("and {excess} of change, which is not worth an output"))
}

/// A payment that was sent, or would be.
#[derive(Default, Serialize)]
pub(super) struct Sent {
    /// `None` after a dry run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order: Option<OrderId>,
    pub txid: Txid,
    fee: Amount,
    size: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaces: Option<Txid>,
    /// What a payment of everything (`max`) has left in the wallet.
    #[serde(skip_serializing_if = "Option::is_none")]
    left: Option<Amount>,
    /// Payments to others that disappear together with the replaced one, and are not made again.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    drops: Vec<Txid>,
    /// The removed payments that the command has yet to make again.
    #[serde(skip)]
    pub remakes: Vec<Remake>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    remade: Vec<Remade>,
    /// The orders of ancestors whose wait was interrupted. This result ends their doubt.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    sped_up: Vec<SpedUp>,
    /// The transaction, if it was not sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    hex: Option<String>,
    /// The same for the wallet that can sign it, if this one cannot.
    #[serde(skip_serializing_if = "Option::is_none")]
    partial: Option<String>,
    /// The signatures that others must add.
    #[serde(skip_serializing_if = "Option::is_none")]
    missing: Option<String>,
    #[serde(skip_serializing_if = "is_true")]
    signed: bool,
    /// `unknown` if nobody can say whether a node has the payment. The wallet sends it again.
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<&'static str>,
    /// The status of its order, unless this is a dry run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<Status>,
    /// Whether an earlier command has made this transaction.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    repeated: bool,
    /// Why the answer is unknown.
    #[serde(skip)]
    doubt: Option<WalletError>,
    /// What the owner has not seen yet; empty after the question.
    #[serde(skip)]
    summary: String,
}

#[derive(Serialize)]
struct SpedUp {
    order: OrderId,
    txid: Txid,
}

/// The new transaction of an order whose payment was removed.
#[derive(Serialize)]
struct Remade {
    order: OrderId,
    txid: Txid,
    fee: Amount,
    replaces: Txid,
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<&'static str>,
    #[serde(skip)]
    doubt: Option<WalletError>,
    #[serde(skip)]
    is_awaited: bool,
}

impl Remade {
    fn ends_doubt(&self) -> bool {
        self.doubt.is_none() && !self.is_awaited
    }

    fn line(&self) -> String {
        let how = if self.doubt.is_some() { "perhaps sent" } else { "sent" };
        format!("Order {} is made again, and {how} as {}.\n", self.order, self.txid)
    }
}

fn is_true(value: &bool) -> bool {
    *value
}

impl Sent {
    /// A signed payment.
    fn new(txid: Txid, fee: Amount, size: usize) -> Sent {
        Sent { txid, fee, size, signed: true, ..Sent::default() }
    }

    /// A transaction that was made before.
    pub fn before(synced: &SyncedState, receipt: &Receipt) -> Sent {
        let Receipt { txid, fee, size, status, .. } = *receipt;
        let doubt = NodesError::Unanswered { txid, reasons: vec!["the node does not have it now".to_owned()] };
        let sent = Sent { order: receipt.order, repeated: true, status: Some(status), ..Sent::new(txid, fee, size) };
        let unsent = synced.book().order_with(&txid).filter(|_| status == Status::Unsent);
        sent.with_doubt(unsent.map(|order| WalletError::unanswered(order, doubt)))
    }

    fn with_doubt(self, doubt: Option<WalletError>) -> Sent {
        Sent { answer: doubt.is_some().then_some("unknown"), doubt, ..self }
    }

    /// Moves a removed payment from `drops` to `remade`.
    pub fn add_remade(&mut self, remake: &Remake, new: Sent) {
        let Remake { order, removed, is_awaited, .. } = *remake;
        let Sent { txid, fee, answer, doubt, .. } = new;

        self.drops.retain(|dropped| *dropped != removed.txid);
        self.remade.push(Remade { order, txid, fee, replaces: removed.txid, answer, doubt, is_awaited });
    }

    pub fn print(self, context: &Context) -> Printed {
        let done = sent_in(Some(self.txid).filter(|_| self.hex.is_none() && self.doubt.is_none()));
        let printed = Printed { done, ..Printed::new(context, &self, self.text(context)) };

        let doubt = self.doubt.or_else(|| self.remade.into_iter().find_map(|remade| remade.doubt));
        printed.but(doubt.map(Into::into))
    }

    /// The result of a `send` or `retry`. Unless it leaves a doubt, the next equal `send` is a new payment.
    pub fn report(self, session: Session<'_>) -> Printed {
        let order = self.order;
        let unconfirmed = (self.status == Some(Status::Pending)).then_some(self.txid);
        Printed { unconfirmed, ..self.print_and_end_doubt(session, order) }
    }

    /// The result of a `bump` or `speed-up` of the transaction `old`.
    pub fn report_higher_fee(mut self, old: Txid, session: Session<'_>) -> Printed {
        if self.hex.is_some() || self.is_unanswered() {
            return self.print(session.context);
        }

        let review = session.synced.review();
        let ends_doubt = |order: &&Order| review.higher_fee_ends_doubt(order);
        let named = session.synced.book().order_with(&old).filter(ends_doubt).map(Order::id);

        for order in review.pending_ancestors(self.txid).into_iter().filter(ends_doubt) {
            if let Some(attempt) = review.paying_attempt(order).filter(|_| Some(order.id()) != named) {
                self.sped_up.push(SpedUp { order: order.id(), txid: attempt.txid });
            }
        }
        self.print_and_end_doubt(session, named)
    }

    /// The result ends the doubt of this order, and of those that it names as sped up or made again.
    pub fn print_and_end_doubt(self, session: Session<'_>, order: Option<OrderId>) -> Printed {
        let Session { context, online, synced, consent } = session;
        let sped_up = self.sped_up.iter().map(|parent| parent.order);
        let remade = self.remade.iter().filter(|remade| remade.ends_doubt()).map(|remade| remade.order);
        let orders: Vec<OrderId> = order.into_iter().chain(sped_up).chain(remade).collect();
        let ends_doubts = !orders.is_empty() && self.doubt.is_none() && !consent.dry_run;

        let notices = context.notices.clone();
        let reported = ends_doubts.then(|| Box::new(Reported { wallet: online.wallet, synced, orders, notices }));
        Printed { reported, ..self.print(context) }
    }

    pub fn is_draft(&self) -> bool {
        self.partial.is_some()
    }

    pub fn is_unanswered(&self) -> bool {
        self.doubt.is_some()
    }

    pub fn text(&self, context: &Context) -> String {
        if let Some(partial) = &self.partial {
            let wallet = typed("wallet");
            let own = context.command().replacen("wallet", &wallet, 1);
            let replace = if self.replaces.is_some() { " --replace" } else { "" };
            let (why, who) = match &self.missing {
                Some(missing) => (format!("others must sign too ({missing})"), "They sign"),
                None => {
                    ("this wallet only watches and cannot sign".to_owned(), "The wallet with the recovery phrase signs")
                }
            };
            return format!(
                "{}\nNothing was sent: {why}. Put these lines into a file. {who} it with `{wallet} sign FILE --output SIGNED`, and \
                 `{own} broadcast SIGNED{replace}` sends it.\n\n{}",
                self.summary,
                partial.trim_end()
            );
        }
        match &self.hex {
            Some(hex) => format!("{}\n{BEFORE_UNSENT}{}:\n{hex}", self.summary, self.txid),
            None => {
                let how = match (self.answer, self.repeated) {
                    (Some(_), _) => "Perhaps sent",
                    (None, true) => "Sent before, and not again,",
                    (None, false) => "Sent",
                };
                let sped_up =
                    |SpedUp { order, txid }: &SpedUp| format!("Order {order} is sent as {txid}, and is sped up too.\n");
                let others: String =
                    self.sped_up.iter().map(sped_up).chain(self.remade.iter().map(Remade::line)).collect();
                format!("{}\n{others}{how} in transaction {}", self.summary, self.txid).trim_start().to_owned()
            }
        }
    }
}
