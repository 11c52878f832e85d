//! What all commands that pay have in common: they sign the payment, show it, ask, and send it.

use serde::Serialize;
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::flow::CoinState;
use tally_primitives::hash::Txid;
use tally_primitives::names::Names;
use tally_primitives::units::Amount;
use tally_process::tally::typed;

use super::{Printed, Reported, sent_in};
use crate::files::notice;
use crate::files::replace::FileLock;
use crate::ledger::{ChangeSet, Label, OwnedCoin, Record, Snapshot, saturating_sum};
use crate::orders::{CoinChoice, Command, OrderError, OrderId, Receipt, Signed, Status};
use crate::payments::fees::ChosenRate;
use crate::payments::partial::PartialTransaction;
use crate::payments::plan::{OtherKeys, Payment, Signer};
use crate::payments::{OnlineWallet, Outgoing, Wallet, WalletError};
use crate::policies::UnixTime;
use crate::program::args::Consent;
use crate::program::flow::{Flow, Row};
use crate::program::{Context, Result, prompt};
use crate::sources::NodesError;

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
    replaces: Option<Txid>,
    /// What a payment of everything (`max`) has left in the wallet.
    #[serde(skip_serializing_if = "Option::is_none")]
    left: Option<Amount>,
    /// Payments to others that disappear together with the replaced one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    drops: Vec<Txid>,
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

/// The next attempt of an order, not signed yet.
pub(super) struct Draft {
    pub command: Command,
    pub payment: Payment,
    pub choice: CoinChoice,
    /// What a payment of everything (`max`) leaves in the wallet.
    pub left: Option<Amount>,
    /// The keys of a policy; `None` for the wallet's own coins.
    pub signer: Option<OtherKeys>,
    pub missing: Option<String>,
    pub summary: String,
    pub question: &'static str,
    pub replaces: Option<Txid>,
    pub label: Option<Label>,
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
            choice: CoinChoice::AsBefore,
            left: None,
            signer: None,
            missing: None,
            replaces: None,
            label: None,
            notes: ChangeSet::default(),
        }
    }
}

/// Signs an attempt, and sends it if its owner agrees. One that others must sign is stored and printed.
pub(super) fn settle(
    online: &mut OnlineWallet,
    lock: &FileLock,
    snapshot: &Snapshot,
    draft: Draft,
    consent: Consent,
) -> Result<Sent> {
    let Draft { command, payment, choice, left, signer, missing, summary, question, replaces, label, notes } = draft;
    let account = &online.wallet.account;
    let genesis = online.wallet.params.genesis_hash();
    let signer: &dyn Signer = match &signer {
        Some(keys) => keys,
        None => account,
    };
    let signed = account.can_sign() && missing.is_none();
    let transaction = if signed { payment.sign(signer, &genesis)? } else { payment.unsigned(signer)? };
    let txid = transaction.txid();

    let attempt = Signed::new(command, transaction.clone(), UnixTime::now(), snapshot.height);
    let attempt = Signed { fee: payment.fee, max_to: payment.max_to, is_draft: !signed, ..attempt };
    let mut outgoing = online.prepare(snapshot, &payment.spent, attempt, choice)?;
    outgoing.notes.merge(notes);
    outgoing.notes.transaction_labels.extend(label.map(|label| (txid, Some(label))));

    let drops = warn_of_drops(&online.wallet, snapshot, &outgoing, replaces.as_slice());
    let mut sent =
        Sent { left, replaces, drops, missing, signed, summary, ..Sent::new(txid, payment.fee, payment.size) };
    if consent.dry_run || !signed {
        sent.hex = Some(hex::encode(encode::encode(&transaction)));
    }
    if !signed {
        let mut partial = PartialTransaction::of(&transaction, &payment.spent, genesis)?;
        if sent.missing.is_some() && !consent.dry_run {
            agree(&mut sent.summary, "Sign it for the others?", consent)?;
            online.wallet.sign_partial(&mut partial)?;
        }
        sent.partial = Some(partial.to_text());
    }
    if consent.dry_run {
        return Ok(sent);
    }

    if signed {
        agree(&mut sent.summary, question, consent)?;
    }
    let id = outgoing.order;
    let waits_for_contract = signed && !outgoing.leaves();
    let sent = sent.with_doubt(send(online, lock, outgoing)?);

    let order = online.wallet.book.order(id)?;
    if let Some(command) = order.contract().filter(|_| waits_for_contract) {
        notice::note(format_args!("the wallet has stored {txid} with the higher fee"));
        return Err(OrderError::Contract { order: id, command: command.to_owned() }.into());
    }
    Ok(Sent { order: Some(id), status: Some(online.wallet.review().status(order)), ..sent })
}

/// Warns about payments to others that nodes drop together with the `replaced` ones, and returns them.
pub(super) fn warn_of_drops(wallet: &Wallet, snapshot: &Snapshot, outgoing: &Outgoing, replaced: &[Txid]) -> Vec<Txid> {
    let Some(old) = replaced.first() else { return Vec::new() };
    let review = wallet.review();
    let mut drops = Vec::new();
    for order in review.dropped_by(outgoing.txid).into_iter().filter(|order| wallet.pays_others(order.terms())) {
        let Some(txid) = review.subject(order).map(|attempt| attempt.txid) else { continue };
        notice::warning(format_args!(
            "your payment {txid} spends from {old} and disappears with it. {}",
            wallet.advice(&review, order)
        ));
        drops.push(txid);
    }

    // Other copies of the wallet keep the orders of their payments.
    let mut family = replaced.to_vec();
    while let Some(parent) = family.pop() {
        let spenders =
            snapshot.coins.iter().filter(|coin| coin.outpoint.txid == parent).filter_map(|coin| coin.spent_by);
        for txid in spenders {
            let pays_others =
                |paid: &Record| paid.txid == txid && paid.spent > saturating_sum([paid.received, paid.fee]);
            if wallet.book.order_with(&txid).is_none()
                && snapshot.waiting.iter().any(pays_others)
                && !drops.contains(&txid)
            {
                notice::warning(format_args!(
                    "the payment {txid} of another copy of this wallet spends from {old} and disappears with it. Only that copy can retry it safely"
                ));
                drops.push(txid);
            }
            family.push(txid);
        }
    }
    drops
}

fn is_true(value: &bool) -> bool {
    *value
}

/// Shows the summary and asks, unless there is nothing to ask. Afterwards the summary is empty if the owner has seen it.
pub(super) fn agree(summary: &mut String, question: &str, consent: Consent) -> Result<()> {
    if consent.yes || consent.dry_run {
        return Ok(());
    }
    notice::say(std::mem::take(summary));
    prompt::agree(question, false, "nothing was sent")
}

/// Sends a payment. If the answer is missing, that is a result too: the payment may be on its way. Returns the error then, to be shown beside it.
pub(super) fn send(online: &mut OnlineWallet, lock: &FileLock, outgoing: Outgoing) -> Result<Option<WalletError>> {
    match online.send_out(lock, outgoing) {
        Ok(()) => Ok(None),
        Err(error @ WalletError::Unanswered { .. }) => Ok(Some(error)),
        Err(error) => Err(error.into()),
    }
}

/// The coins that a payment will spend and make, between empty lines.
pub(super) fn describe(payment: &Payment, (recipients, names): (&[Address], &Names), rate: &ChosenRate) -> Vec<String> {
    let input = |coin: &OwnedCoin| Row {
        state: Some(if coin.height.is_some() { CoinState::Unspent } else { CoinState::Waiting }),
        is_reward: coin.coinbase,
        value: coin.value,
        text: coin.height.map_or_else(|| "unconfirmed".to_owned(), |height| format!("from block {height}")),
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
        if payment.spent.len() == 1 { ": a coin of yours, spent whole" } else { ": coins of yours, spent whole" },
        if payment.change.is_some() { ": the new coins" } else { ", and no change" },
    ];
    let how = format!("{} bytes at {}: {}", payment.size, payment.rate(), rate.source);
    let fee = Some((payment.fee, vec!["fee: the rest, for the miner".to_owned(), how]));
    let flow = Flow { inputs: payment.spent.iter().map(input).collect(), outputs, remarks, fee };
    let mut lines = [vec![String::new()], flow.lines(), vec![String::new()]].concat();
    if payment.fee.to_notches() > payment.amount().to_notches() / 10 {
        lines.push("Warning: the fee is more than a tenth of the amount.".to_owned());
    }
    lines
}

pub(super) fn fee_line(payment: &Payment, rate: &ChosenRate) -> String {
    let (fee, size) = (payment.fee, payment.size);
    format!("Fee     {fee:>17} TALLY  ({size} bytes at {}: {})", payment.rate(), rate.source)
}

impl Sent {
    /// A signed payment.
    fn new(txid: Txid, fee: Amount, size: usize) -> Sent {
        Sent { txid, fee, size, signed: true, ..Sent::default() }
    }

    /// A transaction that was made before.
    pub fn before(wallet: &Wallet, receipt: &Receipt) -> Sent {
        let Receipt { txid, fee, size, status, .. } = *receipt;
        let doubt = NodesError::Unanswered { txid, reasons: vec!["the node does not have it now".to_owned()] };
        let sent = Sent { order: receipt.order, repeated: true, status: Some(status), ..Sent::new(txid, fee, size) };
        let unsent = wallet.book.order_with(&txid).filter(|_| status == Status::Unsent);
        sent.with_doubt(unsent.map(|order| WalletError::unanswered(order, doubt)))
    }

    fn with_doubt(self, doubt: Option<WalletError>) -> Sent {
        Sent { answer: doubt.is_some().then_some("unknown"), doubt, ..self }
    }

    pub fn print(self, context: &Context) -> Printed {
        let done = sent_in(Some(self.txid).filter(|_| self.hex.is_none() && self.doubt.is_none()));
        let printed = Printed { done, ..Printed::new(context, &self, self.text(context)) };
        printed.but(self.doubt.map(Into::into))
    }

    /// The result of a `send` or `retry`. Unless it leaves a doubt, the next equal `send` is a new payment.
    pub fn report(self, context: &Context, wallet: Wallet, lock: FileLock) -> Printed {
        let order = self.order.filter(|_| self.doubt.is_none() && !wallet.is_dry_run);
        Printed { reported: order.map(|order| Box::new(Reported { wallet, lock, order })), ..self.print(context) }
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
            Some(hex) => format!("{}\nNothing was sent. The transaction {}:\n{hex}", self.summary, self.txid),
            None => {
                let how = match (self.answer, self.repeated) {
                    (Some(_), _) => "Perhaps sent",
                    (None, true) => "Sent before, and not again,",
                    (None, false) => "Sent",
                };
                format!("{}\n{how} in transaction {}", self.summary, self.txid).trim_start().to_owned()
            }
        }
    }
}
