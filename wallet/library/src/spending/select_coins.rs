//! Step 2 of a payment: `select_coins` has its steps. The algorithm is [`select`](tally_wallet_core::selection::select).
//! Two layers around it may ask it again: `Conflicts::plan` adds coins that conflict with earlier attempts, and below it
//! `Pricing::plan` adds the fee for unconfirmed parents.

use std::collections::BTreeMap;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Amount;
use tally_wallet_core::ledger::{OwnedCoin, saturating_sum, sum};
use tally_wallet_core::orders::{
    Agreement, Circumstances, CoinChoice, Command, Intent, OrderId, OrderRef, SendRequest,
};
use tally_wallet_core::plan::{Parents, Payment, Request};

use super::coins::SpendableCoins;
use super::conflicts::Conflicts;
use super::labels::address_labels;
use super::pricing::{PricedPayment, Pricing};
use super::{
    EarlierPayment, FeeRequest, Instruction, LockedWallet, Payee, PaymentDetails, Plan, PlanKind, UnpaidOrder,
};
use crate::payments::{OnlineWallet, Result, SyncedState, Wallet, WalletError, WithheldReason, WithheldSum, history};

impl LockedWallet {
    /// Plans the next transaction of an order.
    pub fn plan(&mut self, instruction: Instruction, order: UnpaidOrder) -> Result<Plan> {
        let mut request = instruction.to_request(self)?;
        let mut choice = if instruction.coins.is_empty() { CoinChoice::ByWallet } else { CoinChoice::ByOwner };

        match order {
            UnpaidOrder::New { .. } => {}
            UnpaidOrder::Second => request.intent = Intent::Again,
            UnpaidOrder::Existing(id) => {
                let book = self.synced.book();
                if !book.is_new_agreement(book.order(id)?, &request, &instruction.coins) {
                    choice = CoinChoice::AsBefore;
                }
            }
        }

        let plan = self.select_coins(instruction, &request, order, choice)?;
        let command = command_for(order, request, &plan.payment);
        self.compare_with_orders(plan, command)
    }

    /// Plans another attempt of an order, within what its owner has agreed to when they made it.
    pub fn plan_retry(&mut self, id: OrderId, fee: FeeRequest) -> Result<Plan> {
        let order = self.synced.book().order(id)?;
        let max_fee = fee.max_fee.or(order.max_fee());
        let request = self.synced.review().request_of(order);

        let instruction = instruction_of(&self.online.wallet, &request, fee);
        let plan = self.select_coins(instruction, &request, UnpaidOrder::Existing(id), CoinChoice::AsBefore)?;

        // The order's limit does not replace the usual ones: it was meant for the fees of that time.
        if let Some(limit) = max_fee.filter(|limit| plan.payment.fee > *limit) {
            return Err(WalletError::FeeAboveOrderLimit { order: id, fee: plan.payment.fee, limit });
        }
        let command = command_for(UnpaidOrder::Existing(id), request, &plan.payment);
        self.compare_with_orders(plan, command)
    }

    fn select_coins(
        &mut self,
        instruction: Instruction,
        request: &SendRequest,
        order: UnpaidOrder,
        choice: CoinChoice,
    ) -> Result<Plan> {
        let LockedWallet { synced, online, consent, .. } = self;

        // 1. Find the earlier attempts, if there are any. The new transaction must conflict with them, so that only one can
        // confirm.
        let earlier = EarlierAttempts::find(synced, order, choice, request)?;

        // 2. Ask the node for a fee rate, unless the owner has named one.
        let mut pricing = Pricing::ask(instruction.fee, &mut online.nodes)?;
        if consent.is_given {
            pricing.exclude_strangers(synced);
        }

        // 3. List the coins that the wallet may spend: its own, or those of a policy.
        let OnlineWallet { wallet, nodes } = online;
        let mut spendable = match &instruction.from {
            Some(name) => SpendableCoins::of_policy(wallet, synced, nodes, name, &earlier.payments)?,
            None => SpendableCoins::of_wallet(wallet, &synced.snapshot)?,
        };

        // 4. Choose coins that cover the amounts and the fee. The rest returns as change.
        let priced = self.choose_coins(&instruction, request, &earlier, &mut spendable, pricing)?;

        // 5. Note what the owner should know, and what they agree to for later attempts.
        let circumstances =
            Circumstances { coins: choice, max_fee: instruction.fee.max_fee, ..Circumstances::default() };
        let details = Box::new(self.describe(instruction, &priced.payment, &earlier, &spendable));
        Ok(Plan { circumstances, ..Plan::new(PlanKind::Payment(details), priced).with_keys_of(spendable) })
    }

    fn choose_coins(
        &mut self,
        instruction: &Instruction,
        request: &SendRequest,
        earlier: &EarlierAttempts,
        spendable: &mut SpendableCoins,
        pricing: Pricing,
    ) -> Result<PricedPayment> {
        let LockedWallet { synced, online, .. } = self;
        let wallet = &online.wallet;

        let earlier_change = earlier.repeated.and_then(|txid| change_of_draft(wallet, synced, &txid));
        let target = Request {
            recipients: request.terms.recipients.clone(),
            rate: pricing.usual().rate,
            memo: request.options.memo.clone().into_bytes(),
            change_to: earlier_change.unwrap_or(spendable.change_to),
            limit: instruction.fee.limit(),
            must_spend: match &earlier.agreed {
                Some(agreed) => agreed.among(&spendable.coins)?,
                None => spendable.take_named(wallet, &synced.snapshot, &instruction.coins)?,
            },
            input_size: spendable.input_size,
            parents: Parents::default(),
        };

        let Some(agreed) = &earlier.agreed else {
            let planned = earlier.conflicts.plan(online, synced, pricing, target, &spendable.coins);
            return planned.map_err(|error| error.with_withheld(spendable.withheld));
        };
        let own_order = Conflicts { own: Some(agreed.order.id()), ..Conflicts::default() };
        let planned = own_order.plan(online, synced, pricing, target, &[]);
        planned.map_err(|error| if error.lacks_funds() { agreed.refusal("they are not enough now") } else { error })
    }

    fn describe(
        &mut self,
        instruction: Instruction,
        payment: &Payment,
        earlier: &EarlierAttempts,
        spendable: &SpendableCoins,
    ) -> PaymentDetails {
        let OnlineWallet { wallet, nodes } = &mut self.online;
        let address_labels =
            history::relabel_addresses(wallet, &self.synced, nodes, address_labels(&instruction.payees));
        let left = left_by_max(payment, &instruction, earlier, spendable);
        let payees = instruction.payees;
        let own = payees.iter().zip(&payment.amounts).filter(|(payee, _)| wallet.is_mine(&payee.address.lock));

        let optional = self.synced.payments_of(&earlier.conflicts.optional_met_by(&self.synced, &payment.spent));
        let corrected = earlier.payments.last().or(optional.last()).copied().map(EarlierPayment::Corrected);
        let earlier = earlier.repeated.map(EarlierPayment::Repeated).or(corrected);
        let locks = Vec::from_iter(payees.iter().map(|payee| payee.address.lock));

        PaymentDetails {
            change_leaves_policy: payment.change.is_some() && spendable.signer.is_some() && !spendable.keeps_change(),
            to_self: saturating_sum(own.map(|(_, amount)| *amount)),
            left,
            earlier,
            paid_before: match earlier {
                Some(_) => BTreeMap::new(),
                None => history::paid_before(wallet, &self.synced, &locks),
            },
            label: instruction.label,
            address_labels,
            payees,
        }
    }
}

/// What earlier transactions demand of the next one. A first attempt has none of this.
struct EarlierAttempts {
    conflicts: Conflicts,
    /// The payments of the orders that it must conflict with.
    payments: Vec<Txid>,
    /// The one of them that pays the same, and is made again.
    repeated: Option<Txid>,
    agreed: Option<AgreedCoins>,
}

impl EarlierAttempts {
    fn find(synced: &SyncedState, order: UnpaidOrder, choice: CoinChoice, request: &SendRequest) -> Result<Self> {
        let own = if let UnpaidOrder::Existing(id) = order { Some(id) } else { None };
        let conflicts = Conflicts::of(synced, request, own);
        let payments = synced.payments_of(&conflicts.orders());

        let earlier = if let UnpaidOrder::New { conflicts_with } = order { conflicts_with } else { own };
        let earlier = earlier.map(|id| synced.book().order(id)).transpose()?;
        let repeated = earlier.and_then(|earlier| earlier.payments().next_back()).map(|attempt| attempt.txid);
        let agreed = earlier.filter(|_| choice == CoinChoice::AsBefore).and_then(|earlier| {
            Some(AgreedCoins { order: earlier.reference(), agreement: synced.book().agreement(earlier)? })
        });
        Ok(EarlierAttempts { conflicts, payments, repeated, agreed })
    }
}

/// The only coins that an order may spend.
struct AgreedCoins {
    order: OrderRef,
    agreement: Agreement,
}

impl AgreedCoins {
    /// As far as the wallet still has them.
    fn among(&self, coins: &[OwnedCoin]) -> Result<Vec<OwnedCoin>> {
        if self.agreement.is_lost() {
            return Err(self.refusal("an earlier version of the wallet has not kept them"));
        }

        let agreed = Vec::from_iter(coins.iter().filter(|coin| self.agreement.includes(&coin.outpoint)).cloned());
        let outpoints: Vec<OutPoint> = agreed.iter().map(|coin| coin.outpoint).collect();
        if outpoints.len() < self.agreement.min_coins() {
            return Err(self.refusal("one that it needs is spent, frozen or missing"));
        }
        if !self.agreement.allows(&outpoints, sum(&agreed)) {
            return Err(self.refusal("a larger coin has replaced one of them"));
        }
        Ok(agreed)
    }

    fn refusal(&self, problem: &'static str) -> WalletError {
        WalletError::BeyondAgreement { order: self.order, problem }
    }
}

/// The recipients, the label and the policy of an earlier order, as its owner has named them.
fn instruction_of(wallet: &Wallet, request: &SendRequest, fee: FeeRequest) -> Instruction {
    let payees = request.terms.recipients.iter().map(|paid| Payee::new(wallet.address_to(paid.to), paid.amount));

    // If the wallet has forgotten the policy, the error names its address.
    let from = request.options.from.map(|lock| match wallet.file.state().policies.get(&lock) {
        Some(known) => known.name.clone(),
        None => wallet.address_to(lock).to_string(),
    });
    Instruction { payees: payees.collect(), label: request.options.label.clone(), from, fee, ..Instruction::default() }
}

fn command_for(order: UnpaidOrder, mut request: SendRequest, payment: &Payment) -> Command {
    // With this, a repeated `max` can tell whether more money has come.
    if let Some(balances) = &mut request.options.balances {
        balances.after = balances.before.checked_sub(sum(&payment.spent)).unwrap_or_default();
    }

    match order {
        UnpaidOrder::New { conflicts_with } => Command::Begin { wish: request, conflicts_with },
        UnpaidOrder::Second => Command::Begin { wish: request, conflicts_with: None },
        UnpaidOrder::Existing(order) => Command::Retry { order, wish: request },
    }
}

/// The change address of an unsigned attempt. With it, the command prints the same transaction again.
fn change_of_draft(wallet: &Wallet, synced: &SyncedState, txid: &Txid) -> Option<LockHash> {
    synced.book().attempt(txid).filter(|attempt| attempt.is_draft())?;
    synced.book().graph().get(txid)?.outputs.iter().map(|output| output.lock).find(|lock| wallet.is_change(lock))
}

/// What a payment of everything (`max`) leaves behind, and why. The owner should know that before they delete the
/// wallet. `None` for other payments, and if the owner has named the coins.
fn left_by_max(
    payment: &Payment,
    instruction: &Instruction,
    earlier: &EarlierAttempts,
    spendable: &SpendableCoins,
) -> Option<Vec<WithheldSum>> {
    if payment.max_to.is_none() || !instruction.coins.is_empty() {
        return None;
    }

    let reason = if earlier.agreed.is_some() { WithheldReason::NotInOrder } else { WithheldReason::NotWorthFee };
    let unspent = sum(&spendable.coins).checked_sub(sum(&payment.spent)).filter(|amount| *amount > Amount::ZERO);
    let unspent = unspent.map(|amount| WithheldSum { amount, reason });
    Some(spendable.withheld.sums().chain(unspent).collect())
}
