//! The result of a command that pays, as text and as JSON.

use serde::{Serialize, Serializer};
use tally_primitives::encode;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_process::tally::typed;
use tally_wallet_core::ledger::saturating_sum;
use tally_wallet_core::orders::{Order, OrderId, Receipt, Status};
use tally_wallet_core::plan::DEFAULT_MAX_FEE;
use tally_wallet_core::policies::Condition;
use tally_wallet_library::payments::{SyncedState, WalletError};
use tally_wallet_library::sources::NodesError;
use tally_wallet_library::spending::{LockedWallet, PlanKind, Remake, SentPayment, SignedPayment};

use super::{summary, warn};
use crate::Context;
use crate::commands::{Printed, Reported, sent_in};
use crate::saved_output::BEFORE_UNSENT;

/// A payment that was sent, or would be.
#[derive(Default, Serialize)]
pub(in crate::commands) struct Report {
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
    /// Why nobody can say whether a node has the payment. The wallet sends it again.
    #[serde(rename = "answer", serialize_with = "as_unknown", skip_serializing_if = "Option::is_none")]
    doubt: Option<WalletError>,
    /// The status of its order, unless this is a dry run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<Status>,
    /// Whether an earlier command has made this transaction.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    repeated: bool,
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
pub(in crate::commands) struct Remade {
    order: OrderId,
    txid: Txid,
    fee: Amount,
    replaces: Txid,
    #[serde(rename = "answer", serialize_with = "as_unknown", skip_serializing_if = "Option::is_none")]
    doubt: Option<WalletError>,
    #[serde(skip)]
    is_awaited: bool,
}

impl Remade {
    pub fn new(remake: &Remake, sent: SentPayment) -> Remade {
        Remade {
            order: remake.order,
            txid: sent.signed.transaction.txid(),
            fee: sent.signed.plan.payment.fee,
            replaces: remake.removed.txid,
            doubt: sent.unanswered,
            is_awaited: remake.is_awaited,
        }
    }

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

fn as_unknown<S: Serializer>(_: &Option<WalletError>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str("unknown")
}

impl Report {
    /// A signed payment.
    fn new(txid: Txid, fee: Amount, size: usize) -> Report {
        Report { txid, fee, size, signed: true, ..Report::default() }
    }

    fn of(signed: &SignedPayment) -> Report {
        let SignedPayment { plan, transaction, partial } = signed;
        let left = if let PlanKind::Payment(details) = &plan.kind { details.left.as_ref() } else { None };
        let shared_policy = plan.policy.as_ref().filter(|_| !plan.missing.is_empty());

        Report {
            replaces: plan.replaces(),
            left: left.map(|left| saturating_sum(left.iter().map(|sum| sum.amount))),
            drops: plan.removal.payments(),
            hex: plan.is_draft().then(|| hex::encode(encode::encode(transaction))),
            partial: partial.as_ref().map(|partial| partial.to_text()),
            missing: shared_policy.map(|policy| Condition::list_ways(&plan.missing, &policy.names)),
            signed: !plan.is_draft(),
            ..Report::new(transaction.txid(), plan.payment.fee, plan.payment.size)
        }
    }

    /// Prints the warnings of a dry run, and returns its result.
    pub fn preview(context: &Context, signed: &SignedPayment) -> Printed {
        warn(context, &signed.plan.warnings);

        let hex = Some(hex::encode(encode::encode(&signed.transaction)));
        Report { hex, summary: summary::of(context, &signed.plan), ..Report::of(signed) }.print(context)
    }

    pub fn sent(context: &Context, wallet: &LockedWallet, sent: SentPayment) -> Report {
        let SentPayment { signed, order, status, unanswered } = sent;
        let was_shown = wallet.needs_consent(&signed.plan);
        let summary = if was_shown { String::new() } else { summary::of(context, &signed.plan) };

        Report { order: Some(order), status: Some(status), summary, doubt: unanswered, ..Report::of(&signed) }
    }

    /// A transaction that was made before.
    pub fn before(synced: &SyncedState, receipt: &Receipt) -> Report {
        let Receipt { txid, fee, size, status, .. } = *receipt;
        let missing = NodesError::Unanswered { txid, reasons: vec!["the node does not have it now".to_owned()] };
        let unsent = synced.book().order_with(&txid).filter(|_| status == Status::Unsent);
        let doubt = unsent.map(|order| WalletError::unanswered(order, missing));
        Report { order: receipt.order, repeated: true, status: Some(status), doubt, ..Report::new(txid, fee, size) }
    }

    /// Moves removed payments from `drops` to `remade`.
    pub fn with_remade(mut self, remade: Vec<Remade>) -> Report {
        self.drops.retain(|dropped| remade.iter().all(|remade| remade.replaces != *dropped));
        Report { remade, ..self }
    }

    pub fn print(self, context: &Context) -> Printed {
        let done = sent_in(Some(self.txid).filter(|_| self.hex.is_none() && self.doubt.is_none()));
        let printed = Printed { done, ..Printed::new(context, &self, self.text(context)) };

        let doubt = self.doubt.or_else(|| self.remade.into_iter().find_map(|remade| remade.doubt));
        printed.but(doubt.map(Into::into))
    }

    /// The result of a `send` or `retry`. Unless it leaves a doubt, the next equal `send` is a new payment.
    pub fn finish(self, context: &Context, wallet: LockedWallet) -> Printed {
        let order = self.order;
        let unconfirmed = (self.status == Some(Status::Pending)).then_some(self.txid);
        Printed { unconfirmed, ..self.print_and_end_doubt(context, wallet, order) }
    }

    /// The result of a `bump` or `speed-up` of the transaction `old`.
    pub fn finish_higher_fee(mut self, old: Txid, context: &Context, wallet: LockedWallet) -> Printed {
        if self.hex.is_some() || self.is_unanswered() {
            return self.print(context);
        }

        let review = wallet.synced.review();
        let ends_doubt = |order: &&Order| review.higher_fee_ends_doubt(order);
        let named = wallet.synced.book().order_with(&old).filter(ends_doubt).map(Order::id);

        for order in review.pending_ancestors(self.txid).into_iter().filter(ends_doubt) {
            if let Some(attempt) = review.paying_attempt(order).filter(|_| Some(order.id()) != named) {
                self.sped_up.push(SpedUp { order: order.id(), txid: attempt.txid });
            }
        }
        self.print_and_end_doubt(context, wallet, named)
    }

    /// The result ends the doubt of this order, and of those that it names as sped up or made again.
    pub fn print_and_end_doubt(self, context: &Context, wallet: LockedWallet, order: Option<OrderId>) -> Printed {
        let LockedWallet { online, synced, consent, .. } = wallet;
        let sped_up = self.sped_up.iter().map(|parent| parent.order);
        let remade = self.remade.iter().filter(|remade| remade.ends_doubt()).map(|remade| remade.order);
        let orders: Vec<OrderId> = order.into_iter().chain(sped_up).chain(remade).collect();
        let ends_doubts = !orders.is_empty() && self.doubt.is_none() && !consent.is_dry_run;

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
            let limit = if self.fee > DEFAULT_MAX_FEE { format!(" --max-fee {}", self.fee) } else { String::new() };
            let (why, who) = match &self.missing {
                Some(missing) => (format!("others must sign too ({missing})"), "They sign"),
                None => {
                    ("this wallet only watches and cannot sign".to_owned(), "The wallet with the recovery phrase signs")
                }
            };
            return format!(
                "{}\nNothing was sent: {why}. Put these lines into a file. {who} it with `{wallet} sign FILE --output SIGNED{limit}`, and \
                 `{own} broadcast SIGNED{replace}` sends it.\n\n{}",
                self.summary,
                partial.trim_end()
            );
        }
        match &self.hex {
            Some(hex) => format!("{}\n{BEFORE_UNSENT}{}:\n{hex}", self.summary, self.txid),
            None => {
                let how = match (&self.doubt, self.repeated) {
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
