//! A transaction that is decided, but not signed yet.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, FeeRate};
use tally_wallet_core::ledger::{ChangeSet, KnownPolicy, Label, OwnedCoin};
use tally_wallet_core::orders::{Circumstances, Command, OrderId, Signed};
use tally_wallet_core::plan::{Payment, Signer};
use tally_wallet_core::policies::{Condition, UnixTime};

use super::coins::SpendableCoins;
use super::pricing::{Price, PricedPayment};
use super::removal::{Removal, Removed, replaced_by};
use super::warnings::NewTransaction;
use super::{LockedWallet, Payee, Warning};
use crate::payments::{NewAttempt, Result, Wallet, WithheldSum};

/// The next attempt of an order, with all that its owner should know before they agree.
pub struct Plan {
    pub kind: PlanKind,
    /// The coins, the outputs and the fee.
    pub payment: Payment,
    pub price: Price,
    /// The unconfirmed transactions that disappear because of it.
    pub removal: Removal,
    /// Those of them that the wallet then makes again, parents first.
    pub remakes: Vec<Remake>,
    pub warnings: Vec<Warning>,
    /// The policy that pays; `None` for the wallet's own coins.
    pub policy: Option<KnownPolicy>,
    /// The conditions of that policy that others must meet, for each way of spending.
    pub missing: Vec<Vec<Condition>>,
    pub(super) keys: Option<Rc<dyn Signer>>,
    pub(super) circumstances: Circumstances,
    /// Without its signatures. `None` for transfers and fundings, which [`LockedWallet::store`] does not take.
    pub(super) attempt: Option<NewAttempt>,
}

pub enum PlanKind {
    /// Pays the recipients of an order, for the first time or again.
    Payment(Box<PaymentDetails>),
    /// Replaces a transaction that pays `old_rate`. The recipients are in the order of the amounts.
    Bump { original: Txid, old_rate: FeeRate, recipients: Vec<Address> },
    /// Replaces a transaction, and pays its coins back. It may be only the child of a speed-up. The
    /// `added` coins only pay the fee.
    Cancellation { original: Txid, is_child_only: bool, is_back_to_policy: bool, added: Vec<OwnedCoin> },
    /// Pays the fee for its parent too. If the node lacks the parent, this sends it, and so pays its order.
    SpeedUp { parent: Txid, old_rate: FeeRate, unsent_order: Option<OrderId>, added: Vec<OwnedCoin> },
    /// A part of a sweep or of a merge.
    Transfer,
    /// The payment into a swap or channel.
    Funding,
}

pub struct PaymentDetails {
    /// In the order of the amounts.
    pub payees: Vec<Payee>,
    /// Whether the change goes to this wallet, because it would have to wait again under its policy.
    pub change_leaves_policy: bool,
    /// The amounts to the wallet's own addresses.
    pub to_self: Amount,
    /// What a payment of everything (`max`) leaves in the wallet.
    pub left: Option<Vec<WithheldSum>>,
    pub earlier: Option<EarlierPayment>,
    /// When the recipients were paid before, unless there is an `earlier` payment.
    pub paid_before: BTreeMap<LockHash, UnixTime>,
    pub(super) label: Option<Label>,
    pub(super) address_labels: ChangeSet,
}

/// A transaction that cannot confirm together with the new one.
#[derive(Clone, Copy)]
pub enum EarlierPayment {
    /// It pays the same.
    Repeated(Txid),
    /// It is cancelled, and pays one of the recipients.
    Corrected(Txid),
}

/// A removed payment that the wallet makes again.
#[derive(Clone, Copy)]
pub struct Remake {
    pub order: OrderId,
    pub removed: Removed,
    /// That of the removed transaction.
    pub(super) rate: FeeRate,
    /// Whether another process waits for the order. Then only the result of that process ends its doubt.
    pub is_awaited: bool,
}

impl Plan {
    pub(super) fn new(kind: PlanKind, priced: PricedPayment) -> Plan {
        let PricedPayment { payment, price } = priced;
        Plan {
            kind,
            payment,
            price,
            removal: Removal::default(),
            remakes: Vec::new(),
            warnings: Vec::new(),
            policy: None,
            missing: Vec::new(),
            keys: None,
            circumstances: Circumstances::default(),
            attempt: None,
        }
    }

    /// For a plan that spends these coins, which may be those of a policy.
    pub(super) fn with_keys_of(self, spendable: SpendableCoins) -> Plan {
        let SpendableCoins { policy, missing, signer, .. } = spendable;
        Plan { policy, missing, keys: signer.map(|keys| Rc::new(keys) as _), ..self }
    }

    /// Whether the transaction stays unsigned, because this wallet only watches, or because others must sign too.
    pub fn is_draft(&self) -> bool {
        self.attempt.as_ref().is_some_and(|attempt| attempt.signed.is_draft)
    }

    /// The transaction that a fee bump or a cancellation replaces.
    pub fn replaces(&self) -> Option<Txid> {
        match self.kind {
            PlanKind::Bump { original, .. } | PlanKind::Cancellation { original, .. } => Some(original),
            PlanKind::Payment(_) | PlanKind::SpeedUp { .. } | PlanKind::Transfer | PlanKind::Funding => None,
        }
    }

    /// The transaction that it replaces, speeds up or repeats. The plan is of no use once a block has that one.
    pub(super) fn earlier(&self) -> Option<Txid> {
        match &self.kind {
            PlanKind::Payment(details) => match details.earlier? {
                EarlierPayment::Repeated(txid) | EarlierPayment::Corrected(txid) => Some(txid),
            },
            PlanKind::SpeedUp { parent, .. } => Some(*parent),
            _ => self.replaces(),
        }
    }

    pub(super) fn signer<'a>(&'a self, wallet: &'a Wallet) -> &'a dyn Signer {
        self.keys.as_deref().unwrap_or(&wallet.account)
    }

    /// Whether the wallet makes this removed transaction again.
    pub fn makes_again(&self, txid: Txid) -> bool {
        self.remakes.iter().any(|remake| remake.removed.txid == txid)
    }
}

impl LockedWallet {
    /// The last step of planning: fetches the transaction's ancestors, and finds out what it does to the wallet's
    /// orders. Fails if they forbid it.
    pub(super) fn compare_with_orders(&mut self, mut plan: Plan, command: Command) -> Result<Plan> {
        let transaction = plan.payment.unsigned(plan.signer(&self.online.wallet))?;
        let coins: BTreeSet<OutPoint> = plan.payment.spent.iter().map(|coin| coin.outpoint).collect();
        let is_draft = !self.online.wallet.account.can_sign() || !plan.missing.is_empty();
        plan.warnings.extend(plan.price.held_back(&plan.payment, &mut self.online.nodes).map(Warning::HeldBack));

        let replaced = plan.replaces().map_or_else(|| replaced_by(&self.synced, &coins), |original| vec![original]);
        plan.removal = Removal::find(&mut self.online, &self.synced, &replaced, &coins)?;
        if !is_draft && !self.consent.is_dry_run {
            plan.remakes = self.find_remakes(&plan.removal, &command);
        }

        let Payment { fee, max_to, .. } = plan.payment;
        let signed = Signed { fee, max_to, is_draft, ..self.synced.dated_now(command, transaction) };
        plan.circumstances.to_pay_again = plan.remakes.iter().map(|remake| remake.removed.txid).collect();
        let attempt = self.synced.prepare(&mut self.online, signed, plan.circumstances.clone(), &plan.payment.spent)?;

        let warnings = self.synced.try_out(&attempt, |synced, order| {
            let mut warnings = Warning::of_removal(synced, &plan.removal, &replaced, |txid| plan.makes_again(txid));

            if matches!(plan.kind, PlanKind::Payment(_)) {
                let coins = Vec::from_iter(coins);
                let new = NewTransaction { order: Some(order.id()), terms: order.terms(), coins: &coins };
                warnings.extend(new.repeated_addresses(&self.online.wallet));
                warnings.extend(new.cancelled_orders(synced));
                warnings.extend(new.drafts_with_its_coins(synced, &plan.removal.payments()));
            }
            warnings
        })?;
        plan.warnings.extend(warnings);
        Ok(Plan { attempt: Some(attempt), ..plan })
    }

    /// Only a replacement that is really sent makes removed payments again. See
    /// [`Review::order_to_pay_again`](tally_wallet_core::orders::Review::order_to_pay_again).
    fn find_remakes(&self, removal: &Removal, command: &Command) -> Vec<Remake> {
        let (Command::Bump(replaced) | Command::Cancel(replaced)) = *command else { return Vec::new() };
        let book = self.synced.book();
        let review = self.synced.review();
        let doubts = self.doubts_in(book);

        let remakes = removal.transactions.iter().rev().filter_map(|removed| {
            let order = review.order_to_pay_again(&removed.txid, replaced, &doubts)?;
            let size = book.graph().get(&removed.txid)?.encoded_size();
            let rate = FeeRate::of(order.attempt(&removed.txid)?.fee, size);
            Some(Remake { order: order.id(), removed: *removed, rate, is_awaited: book.doubts().contains(&order.id()) })
        });
        remakes.collect()
    }
}
