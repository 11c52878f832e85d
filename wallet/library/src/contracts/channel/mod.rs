//! A one-way payment channel. The payer locks an amount once. Then they pay any part of it, as often as they like, by giving the receiver a better
//! transaction each time. Only two transactions reach the chain: the first and the last.
//!
//! The locked coin belongs to both together, or to the payer alone after a certain height. Every payment is a transaction that spends this coin and
//! that the payer has signed: the sum of all payments to the receiver, the rest back. The receiver keeps the best one, and adds the other signature
//! to close the channel. [`OpenChannel::payment`] makes the transaction from the terms and the sum alone, so the receiver checks a payment by making
//! the same one. [`next_step`] decides what is due from what the chain shows. It knows neither nodes nor wallets.

mod closing;
mod paying;

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::keys::PublicKey;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{DUST_LIMIT, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_wallet_core::ledger::spends;
use tally_wallet_core::plan::size_without_inputs;
use tally_wallet_core::policies::ways;

use super::{ContractError, ContractView, Setback, replacement_pays};
use crate::files::armour::{self, ArmourError, Kind};
use crate::files::state_file::{ContractState, Owner};
use crate::payments::partial::{PartialError, PartialInput, PartialTransaction};
use crate::payments::{change_policy, channel_name};

pub use paying::ChannelPayment;

/// What the payer sends when the channel is open.
const OPENING: Kind = Kind { title: "PAYMENT CHANNEL", version: 3 };
/// The same from earlier versions: all payments have the fee rate of the terms.
const FIXED_RATE: Kind = Kind { version: 2, ..OPENING };

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Side {
    Payer,
    Receiver,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    pub genesis: BlockHash,
    pub payer: PublicKey,
    pub receiver: PublicKey,
    pub payout: LockHash,
    pub capacity: Amount,
    /// From this height the payer can take everything back.
    pub refund_height: Height,
    /// The lowest fee rate of a payment.
    pub rate: FeeRate,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenChannel {
    pub terms: Terms,
    pub coin: OutPoint,
    /// Whether a payment may have a higher fee rate than the terms, because fees have risen.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_own_rates: bool,
}

impl Terms {
    /// `(payer and receiver) or (payer and after(…))`.
    pub fn policy(&self) -> SpendingPolicy {
        let both = |of| SpendingPolicy::Threshold { required: 2, of };
        let (payer, receiver) = (SpendingPolicy::Key(self.payer), SpendingPolicy::Key(self.receiver));
        let refund = SpendingPolicy::After(self.refund_height);
        SpendingPolicy::Threshold {
            required: 1,
            of: vec![both(vec![payer.clone(), receiver]), both(vec![payer, refund])],
        }
    }

    pub fn change(&self) -> SpendingPolicy {
        change_policy(self.payer)
    }

    /// The wallet's name for the channel's policy.
    pub fn name(&self) -> String {
        channel_name(&self.policy().hash())
    }

    pub fn change_name(&self) -> String {
        format!("{}-change", self.name())
    }

    /// The encoded size of the last transaction, with both outputs.
    pub fn size(&self) -> usize {
        let policy = self.policy();
        let input_size = ways(&policy).first().map_or(0, |way| way.input_size(&policy));
        size_without_inputs(2, 0) + input_size
    }
}

impl OpenChannel {
    /// Finds the locked coin among the outputs of the first transaction.
    pub fn new(terms: Terms, funding: &Transaction) -> Option<OpenChannel> {
        let coin = Output { value: terms.capacity, lock: terms.policy().hash() };
        let index = funding.outputs.iter().position(|output| *output == coin)?;
        let coin = OutPoint { txid: funding.txid(), index: u32::try_from(index).ok()? };
        Some(OpenChannel { terms, coin, has_own_rates: true })
    }

    /// The message with which the receiver accepts the channel.
    pub fn to_text(&self) -> String {
        armour::write(if self.has_own_rates { OPENING } else { FIXED_RATE }, &(&self.terms, self.coin))
    }

    pub fn read(text: &str) -> Result<OpenChannel, ArmourError> {
        let ((terms, coin), has_own_rates) = match armour::read(OPENING, text) {
            Err(ArmourError::Version { found, .. }) if found == FIXED_RATE.version => {
                (armour::read(FIXED_RATE, text)?, false)
            }
            opening => (opening?, true),
        };
        Ok(OpenChannel { terms, coin, has_own_rates })
    }

    /// The unsigned transaction that pays the receiver `paid` in total, with this fee rate if the channel allows it.
    pub fn payment(&self, paid: Amount, rate: FeeRate) -> Result<PartialTransaction, ContractError> {
        let terms = &self.terms;
        let rate = if self.has_own_rates { rate.max(terms.rate) } else { terms.rate };
        let most = terms.capacity.checked_sub(rate.fee_for(terms.size())).unwrap_or_default();
        let rest = most.checked_sub(paid).ok_or(ContractError::Exhausted { left: most })?;
        self.division(paid, rest)
    }

    /// The unsigned transaction that divides the coin between receiver and payer. What is left is the fee.
    fn division(&self, paid: Amount, rest: Amount) -> Result<PartialTransaction, ContractError> {
        let terms = &self.terms;
        if paid < DUST_LIMIT {
            return Err(ContractError::TooLittle { amount: paid });
        }
        let mut outputs = vec![Output { value: paid, lock: terms.payout }];
        if rest >= DUST_LIMIT {
            outputs.push(Output { value: rest, lock: terms.change().hash() });
        }
        outputs.sort_by_key(|output| (output.value, output.lock));
        let policy = terms.policy();
        let spent = Output { value: terms.capacity, lock: policy.hash() };
        let input = PartialInput { outpoint: self.coin, spent, height: None, policy };
        PartialTransaction::new(terms.genesis, vec![input], outputs, Vec::new()).map_err(|_| ContractError::Foreign)
    }

    /// Checks a payment, which must bring the receiver more than `known`. Returns the new sum and the transaction to keep: the receiver's own
    /// one with the payer's signature. The payer's copy could hide the branch that closes the channel behind its hash.
    pub fn check(
        &self,
        payment: &PartialTransaction,
        known: Amount,
    ) -> Result<(Amount, PartialTransaction), ContractError> {
        let sum = |lock: LockHash| {
            let outputs = payment.outputs.iter().filter(|output| output.lock == lock);
            Amount::checked_sum(outputs.map(|output| output.value)).ok_or(ContractError::Foreign)
        };
        let (paid, rest) = (sum(self.terms.payout)?, sum(self.terms.change().hash())?);
        // With a lower fee no node might accept it.
        let least = self.payment(paid, self.terms.rate);
        let is_enough = |least: &PartialTransaction| self.has_own_rates && payment.fee() >= least.fee();
        let own = match least {
            Ok(least) if is_enough(&least) => self.division(paid, rest),
            least => least,
        };
        let mut own = own.map_err(|_| ContractError::Foreign)?;
        own.combine(payment).map_err(|_: PartialError| ContractError::Foreign)?;
        if own.signature(&self.terms.payer).is_none() {
            return Err(ContractError::Unsigned);
        }
        if paid <= known {
            return Err(ContractError::NothingNew { known });
        }
        Ok((paid, own))
    }
}

/// Everything that one side must not forget: the content of its state file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelState {
    pub side: Side,
    /// The path of the wallet, relative to this file.
    pub wallet: PathBuf,
    pub channel: OpenChannel,
    /// The confirmations that the locked coin needs before payments count.
    pub confirmations: u32,
    /// The payer's first transaction.
    pub funding: Option<Transaction>,
    /// The sum of all payments.
    pub paid: Amount,
    pub latest: Option<PartialTransaction>,
    /// The transaction that ends the channel: the receiver's closing, or the payer's refund.
    pub last: Option<Transaction>,
}

impl ContractState for ChannelState {
    const WHAT: &str = "a payment channel";

    fn keep(&mut self, known: &ChannelState) {
        self.wallet = known.wallet.clone();
    }
}

impl ChannelState {
    /// A channel in which nothing is paid yet.
    pub fn new(side: Side, wallet: PathBuf, channel: OpenChannel, confirmations: u32) -> ChannelState {
        let paid = Amount::ZERO;
        ChannelState { side, wallet, channel, confirmations, funding: None, paid, latest: None, last: None }
    }

    pub fn owner(&self) -> Owner {
        let terms = &self.channel.terms;
        let key = if self.side == Side::Payer { terms.payer } else { terms.receiver };
        Owner { genesis: terms.genesis, key }
    }

    pub fn rate(&self) -> FeeRate {
        let fee = self.latest.as_ref().and_then(PartialTransaction::fee);
        fee.map_or(self.channel.terms.rate, |fee| FeeRate::of(fee, self.channel.terms.size()))
    }

    /// Adopts `other` as the first transaction if it has replaced that one and pays into the channel too, perhaps less. Payments from the old
    /// coin are worth nothing then, and the channel begins again.
    pub fn follow(&mut self, other: &Transaction) -> bool {
        let lock = self.channel.terms.policy().hash();
        let paid = self.funding.as_ref().and_then(|funding| replacement_pays(funding, other, &lock));
        let Some(capacity) = paid else { return false };
        let terms = Terms { capacity, ..self.channel.terms.clone() };
        let Some(channel) = OpenChannel::new(terms, other) else { return false };
        self.channel = OpenChannel { has_own_rates: self.channel.has_own_rates, ..channel };
        self.funding = Some(other.clone());
        (self.paid, self.latest) = (Amount::ZERO, None);
        true
    }

    /// Makes `coin` the receiver's coin of the channel, with nothing paid. `funding` has made it.
    pub(super) fn restart_from(&mut self, funding: Transaction, coin: OutPoint) {
        let Some(output) = funding.outputs.get(coin.index as usize) else { return };

        self.channel.terms.capacity = output.value;
        self.channel.coin = coin;
        self.funding = Some(funding);
        self.paid = Amount::ZERO;
        self.latest = None;
        self.last = None;
    }

    /// Makes the payment in a signed `closing` the receiver's newest.
    pub(super) fn adopt(&mut self, closing: &Transaction) {
        let terms = &self.channel.terms;
        let paid = self.brings(closing);
        let Ok(mut payment) = self.channel.division(paid, paid_to(terms.change().hash(), closing)) else { return };
        payment.copy_signature(terms.payer, closing);

        self.paid = paid;
        self.latest = Some(payment);
        if self.last.is_some() {
            self.last = Some(closing.clone());
        }
    }

    /// The transaction that spends the channel's coin, and its confirmations. Anybody can send other coins to the same lock: spending them does not
    /// end the channel.
    pub fn end<'a>(&self, view: &'a ContractView) -> Option<&'a (Transaction, u32)> {
        view.spent_by.iter().rev().find(|(by, _)| spends(by, self.channel.coin))
    }

    pub fn brings(&self, by: &Transaction) -> Amount {
        paid_to(self.channel.terms.payout, by)
    }
}

pub(super) fn paid_to(payout: LockHash, transaction: &Transaction) -> Amount {
    let received = transaction.outputs.iter().filter(|output| output.lock == payout);
    Amount::checked_sum(received.map(|output| output.value)).unwrap_or_default()
}

/// `status` only keeps the channel going. `close` and `refund` end it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wish {
    Keep,
    /// The receiver closes it, or the payer takes everything back.
    End,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChannelStep {
    /// Send the first transaction: nodes do not know it.
    Open,
    /// Send the best payment to the chain. `over` is an unconfirmed transaction that brings the receiver less: one from an old copy of the state
    /// file, or the payer's refund. Nodes keep it if it pays the higher fee.
    Close {
        over: Option<Txid>,
    },
    /// The last transaction is unconfirmed: pay for it if blocks leave it out.
    SpeedUp,
    /// Take the coins back. If a refund is unconfirmed, raise its fee.
    Refund,
    Wait(ChannelWait),
    /// A block has a transaction that pays the receiver.
    Closed,
    Refunded,
    Cancelled,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChannelWait {
    Opening,
    Open,
    Closing,
    Refunding,
    /// The owner cancels the first transaction with this one.
    Cancellation(Txid),
    /// A coin that the first transaction spends does not exist now.
    LostCoin,
}

pub fn next_step(state: &ChannelState, view: &ContractView, wish: Wish) -> ChannelStep {
    let terms = &state.channel.terms;
    let is_payer = state.side == Side::Payer;
    let end = state.end(view);
    if is_payer {
        let is_open = view.tip.next() >= terms.refund_height && !view.to_take_back(terms.capacity).is_empty();
        let is_refund = |(by, depth): &(Transaction, u32)| *depth == 0 && state.brings(by) == Amount::ZERO;
        // A refund that nodes have forgotten is made again, whatever the owner wants now.
        let is_wanted = wish == Wish::End || (state.last.is_some() && end.is_none());
        if (is_wanted && is_open) || (wish == Wish::End && view.spent_by.iter().any(is_refund)) {
            return ChannelStep::Refund;
        }
    }
    if let Some((by, depth)) = end {
        let brought = state.brings(by);
        return match depth {
            0 if !is_payer && brought < state.paid => ChannelStep::Close { over: Some(by.txid()) },
            0 if !is_payer && wish == Wish::End => ChannelStep::SpeedUp,
            0 if brought == Amount::ZERO => ChannelStep::Wait(ChannelWait::Refunding),
            0 => ChannelStep::Wait(ChannelWait::Closing),
            _ if brought == Amount::ZERO => ChannelStep::Refunded,
            _ => ChannelStep::Closed,
        };
    }
    let coin = view.unspent.iter().find(|input| input.outpoint == state.channel.coin);
    match (coin, view.setback) {
        _ if !is_payer && (wish == Wish::End || state.last.is_some()) => ChannelStep::Close { over: None },
        (Some(coin), _) if coin.height.is_some() => ChannelStep::Wait(ChannelWait::Open),
        (None, Some(Setback::Cancelled)) => ChannelStep::Cancelled,
        (None, Some(Setback::Cancelling(by))) => ChannelStep::Wait(ChannelWait::Cancellation(by)),
        (None, Some(Setback::Lost)) => ChannelStep::Wait(ChannelWait::LostCoin),
        (None, None) if is_payer => ChannelStep::Open,
        _ => ChannelStep::Wait(ChannelWait::Opening),
    }
}

#[cfg(test)]
mod tests;
