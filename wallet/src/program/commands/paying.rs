//! What all commands that pay have in common: they sign the payment, show it, ask, and send it.

use serde::Serialize;
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Amount;
use tally_process::tally::typed;
use tally_wallet_core::outbox::Outgoing;

use super::{Printed, sent_in};
use crate::files::notice;
use crate::files::replace::FileLock;
use crate::ledger::{ChangeSet, Label, PaidPurpose, SentTransaction};
use crate::payments::fees::ChosenRate;
use crate::payments::partial::PartialTransaction;
use crate::payments::plan::{OtherKeys, Payment, Signer};
use crate::payments::{OnlineWallet, WalletError};
use crate::policies::UnixTime;
use crate::program::args::Consent;
use crate::program::{Context, ProgramError, Result, prompt};

/// A payment that was sent, or would be.
#[derive(Default, Serialize)]
pub(super) struct Sent {
    txid: Txid,
    fee: Amount,
    size: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    replaces: Option<Txid>,
    /// What a payment of everything (`max`) has left in the wallet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub left: Option<Amount>,
    /// Payments to others that disappear together with the replaced one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub drops: Vec<Txid>,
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
    /// Whether an earlier command has made this payment, for the same purpose.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    repeated: bool,
    /// Why the answer is unknown.
    #[serde(skip)]
    doubt: Option<ProgramError>,
    /// What the owner has not seen yet; empty after the question.
    #[serde(skip)]
    summary: String,
}

pub(super) struct Draft {
    pub payment: Payment,
    /// The keys of a policy; `None` for the wallet's own coins.
    pub signer: Option<OtherKeys>,
    pub missing: Option<String>,
    pub summary: String,
    pub question: &'static str,
    pub replaces: Option<Transaction>,
    pub label: Option<Label>,
    /// The purpose, and [`order_of`](crate::payments::order_of) the payment.
    pub purpose: Option<(Label, String)>,
}

/// Signs a payment, and sends it if its owner agrees.
pub(super) fn settle(online: &mut OnlineWallet, lock: &FileLock, draft: Draft, consent: Consent) -> Result<Sent> {
    let Draft { payment, signer, missing, summary, question, replaces, label, purpose } = draft;
    let account = &online.wallet.account;
    let signer: &dyn Signer = match &signer {
        Some(keys) => keys,
        None => account,
    };
    let signed = account.can_sign() && missing.is_none();
    let transaction = match signed {
        true => payment.sign(signer, &online.wallet.params.genesis_hash())?,
        false => payment.unsigned(signer)?,
    };
    let replaced = replaces.as_ref().map(Transaction::txid);
    let sent = Sent::new(transaction.txid(), payment.fee, payment.size);
    let mut sent = Sent { replaces: replaced, missing, signed, summary, ..sent };
    if !signed {
        let genesis = online.wallet.params.genesis_hash();
        let mut partial = PartialTransaction::of(&transaction, &payment.spent, genesis)?;
        if sent.missing.is_some() && !consent.dry_run {
            agree(&mut sent.summary, "Sign it for the others?", consent)?;
            online.wallet.sign_partial(&mut partial)?;
        }
        sent.partial = Some(partial.to_text());
    }
    if consent.dry_run || !signed {
        sent.hex = Some(hex::encode(encode::encode(&transaction)));
        return Ok(sent);
    }
    agree(&mut sent.summary, question, consent)?;
    let mut notes = ChangeSet::default();
    notes.transaction_labels.extend(label.map(|label| (sent.txid, Some(label))));
    notes.purposes.extend(purpose.map(|(purpose, order)| {
        (purpose, Some(PaidPurpose { txid: sent.txid, fee: sent.fee, size: sent.size, order }))
    }));
    let payment = SentTransaction { max_to: payment.max_to, ..SentTransaction::new(UnixTime::now(), transaction) };
    let outgoing = online.wallet.outgoing(payment, replaces.as_slice()).with(notes);
    Ok(sent.with_doubt(send(online, lock, outgoing)?))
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
pub(super) fn send(online: &mut OnlineWallet, lock: &FileLock, outgoing: Outgoing) -> Result<Option<ProgramError>> {
    match online.send_out(lock, outgoing) {
        Ok(()) => Ok(None),
        Err(WalletError::Nodes(error)) if error.is_unanswered() => Ok(Some(error.into())),
        Err(error) => Err(error.into()),
    }
}

pub(super) fn describe(payment: &Payment, recipients: &[Address], rate: &ChosenRate) -> Vec<String> {
    let mut lines = Vec::new();
    for (address, amount) in recipients.iter().zip(&payment.amounts) {
        lines.push(format!("Send    {amount:>17} TALLY"));
        lines.push(format!("to      {address}"));
    }
    lines.push(fee_line(payment, rate));
    if let Some(change) = payment.change {
        lines.push(format!("Change  {change:>17} TALLY"));
    } else {
        lines.push("Change               none".to_owned());
    }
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

    /// A payment that was made before.
    pub fn before(paid: &PaidPurpose, doubt: Option<ProgramError>) -> Sent {
        Sent { repeated: true, ..Sent::new(paid.txid, paid.fee, paid.size) }.with_doubt(doubt)
    }

    fn with_doubt(self, doubt: Option<ProgramError>) -> Sent {
        Sent { answer: doubt.is_some().then_some("unknown"), doubt, ..self }
    }

    pub fn print(self, context: &Context) -> Printed {
        let done = sent_in(self.txid_if_sent().filter(|_| self.doubt.is_none()));
        Printed { done, ..Printed::new(context, &self, self.text()) }.but(self.doubt)
    }

    fn text(&self) -> String {
        if let Some(partial) = &self.partial {
            let wallet = typed("wallet");
            let replace = if self.replaces.is_some() { " --replace" } else { "" };
            let (why, who) = match &self.missing {
                Some(missing) => (format!("others must sign too ({missing})"), "They sign"),
                None => ("this wallet only watches and cannot sign".to_owned(), "The wallet with the words signs"),
            };
            return format!(
                "{}\nNothing was sent: {why}. Put these lines into a file. {who} it with `{wallet} sign FILE --output SIGNED`, and \
                 `{wallet} broadcast SIGNED{replace}` sends it.\n\n{}",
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

    pub fn txid_if_sent(&self) -> Option<Txid> {
        self.hex.is_none().then_some(self.txid)
    }
}
