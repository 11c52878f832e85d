//! Taking coins out of a contract: a claim, a refund, or the last transaction of a channel.
//!
//! A node's estimate of the fee is a guess, but if the transaction comes too late, everything is lost. So while blocks leave it out, its fee rises as
//! the other side's time lock comes closer to its end: to half of the coins in the last block that only this side can use. No state is needed for
//! that. The mempool shows how long the transaction has waited, and what it pays.
//!
//! These transactions are not orders. Only the contract knows whether one is still wanted: a late claim reveals the secret, and an old closing
//! pays too little. So other commands send one only if [the contract finds it urgent](super::deadlines).

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::spending::Preimage;
use tally_primitives::transaction::{DUST_LIMIT, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::mempool::MempoolEntry;
use tally_wallet_core::plan::{ABSURD_RATE, PaymentError, ToBeat};

use super::{ContractView, market};
use crate::events::FileEvent;
use crate::files::state_file::{ContractState, StateFile};
use crate::payments::partial::{PartialInput, PartialTransaction};
use crate::payments::{OnlineWallet, Result};
use crate::sources::known;
use crate::spending::{DEFAULT_BLOCKS, NEXT_BLOCK, Pricing};

/// An unconfirmed transaction that spends the same coins (a double spend).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rival {
    /// This wallet's own transaction, which pays to this lock. One with a higher fee can replace it.
    Own(Txid, LockHash),
    /// The other side's transaction. The higher fee wins.
    Theirs(Txid),
}

#[derive(Clone, Debug)]
pub struct Taking {
    pub coins: Vec<PartialInput>,
    pub rival: Option<Rival>,
    /// The secret of a claim.
    pub preimage: Option<Preimage>,
    pub deadline: Option<Deadline>,
    pub tip: Height,
}

impl ContractView {
    /// Takes back the coins of a contract into which this side has paid `amount`.
    pub fn refund(&self, amount: Amount) -> Taking {
        Taking { coins: self.to_take_back(amount), rival: None, preimage: None, deadline: None, tip: self.tip }
    }
}

impl Taking {
    pub fn value(&self) -> Amount {
        Amount::checked_sum(self.coins.iter().map(|coin| coin.spent.value)).unwrap_or_default()
    }

    /// The fee of a transaction that takes exactly these coins.
    pub(super) fn fee_of(&self, transaction: &Transaction) -> Option<Amount> {
        let is_coin = |outpoint| self.coins.iter().any(|coin| coin.outpoint == outpoint);
        let takes_all = transaction.inputs.len() == self.coins.len()
            && transaction.inputs.iter().all(|input| is_coin(input.outpoint));
        let brings = Amount::checked_sum(transaction.outputs.iter().map(|output| output.value))?;
        self.value().checked_sub(brings).filter(|_| takes_all)
    }
}

impl OnlineWallet {
    /// Takes coins out of a contract to this wallet. Returns `None` if the unconfirmed transaction pays enough. `place` is where the state remembers
    /// the last one: nodes may have forgotten it, but a new one never pays less.
    pub fn take_out<T: ContractState>(
        &mut self,
        file: &mut StateFile<T>,
        place: fn(&mut T) -> &mut Option<Transaction>,
        taking: &Taking,
    ) -> Result<Option<Transaction>> {
        let Some(transaction) = self.plan_taking(taking, place(&mut file.state).as_ref())? else { return Ok(None) };
        *place(&mut file.state) = Some(transaction.clone());
        self.save_if_possible(file);
        self.send_taking(&transaction)?;
        Ok(Some(transaction))
    }

    pub(super) fn send_taking(&mut self, transaction: &Transaction) -> Result<()> {
        // Taking coins must not wait for a disk.
        let _ = self.wallet.mark_given_out(transaction);
        Ok(self.nodes.submit_at_any_fee(transaction)?)
    }

    /// Remembers a transaction that takes coins out of a contract. The chain shows it too, so it is sent even if the
    /// disk fails.
    pub(super) fn save_if_possible<T: ContractState>(&self, file: &StateFile<T>) {
        if let Err(error) = file.save() {
            self.wallet.events.emit(FileEvent::ContractNotSaved(error));
        }
    }

    /// The unconfirmed transaction that takes coins out of a contract and does nothing else: one with a higher fee can replace it.
    pub fn own_waiting(&mut self, view: &ContractView) -> Result<Option<(Transaction, Taking)>> {
        for (by, _) in view.spent_by.iter().filter(|(_, depth)| *depth == 0) {
            let txid = by.txid();
            let coins = view.contested.iter().filter(|(_, spender)| *spender == txid);
            let coins: Vec<PartialInput> = coins.map(|(coin, _)| coin.clone()).collect();
            if let [output] = &by.outputs[..]
                && coins.len() == by.inputs.len()
                && self.wallet.path_of(&output.lock)?.is_some()
            {
                let rival = Some(Rival::Own(txid, output.lock));
                let taking = Taking { coins, rival, preimage: None, deadline: None, tip: view.tip };
                return Ok(Some((by.clone(), taking)));
            }
        }
        Ok(None)
    }

    /// The transaction to send now, if one is necessary. It pays the same lock as the `last` one, and no lower fee.
    pub(super) fn plan_taking(&mut self, taking: &Taking, last: Option<&Transaction>) -> Result<Option<Transaction>> {
        let last = last.and_then(|last| Some((taking.fee_of(last)?, last.outputs.first()?.lock)));
        let to = match (taking.rival, last) {
            (Some(Rival::Own(_, to)), _) | (_, Some((_, to))) => to,
            _ => self.wallet.own_lock()?,
        };
        // The size does not depend on the fee: all signatures have the same size.
        let size = self.sweep(taking, to, Amount::ZERO)?.encoded_size();
        let unconfirmed = taking.coins.iter().filter(|coin| coin.height.is_none());
        let stake = self.stake(taking, size, unconfirmed.map(|coin| coin.outpoint.txid).collect())?;

        let fee = match taking.rival {
            None => stake.first_fee().max(last.map_or(Amount::ZERO, |(paid, _)| paid)),
            Some(Rival::Own(rival, _)) => {
                // It is confirmed by now.
                let Some(entry) = self.waiting_entry(&rival)? else { return Ok(None) };
                let blocks = taking.tip.get().saturating_sub(entry.height.get());
                let least = self.least_fee(&entry, size)?;
                let fee = self.once_waiting(stake).next_fee(entry.fees.descendant, blocks, least);
                if fee < least {
                    return Ok(None);
                }
                fee
            }
            Some(Rival::Theirs(rival)) => match self.waiting_entry(&rival)? {
                Some(entry) => stake.first_fee().max(self.least_fee(&entry, size)?),
                None => return Ok(None),
            },
        };
        if fee > stake.most() {
            return Err(PaymentError::FeeAboveLimit { fee, limit: stake.most() }.into());
        }
        Ok(Some(self.sweep(taking, to, fee)?))
    }

    /// Signs a payment of all coins to one lock with exactly this fee.
    pub(super) fn sweep(&mut self, taking: &Taking, to: LockHash, fee: Amount) -> Result<Transaction> {
        let value = taking.value().checked_sub(fee).unwrap_or_default();
        if value < DUST_LIMIT {
            return Err(PaymentError::FeeAboveAmount { fee, amount: taking.value() }.into());
        }
        let genesis = self.wallet.params.genesis_hash();
        let output = Output { value, lock: to };
        let mut partial = PartialTransaction::new(genesis, taking.coins.clone(), vec![output], Vec::new())?;
        self.wallet.sign_partial(&mut partial)?;
        if let Some(preimage) = taking.preimage {
            partial.reveal(preimage);
        }
        Ok(partial.finalise(Some(taking.tip.next()), None)?)
    }

    /// The fee rate that blocks are expected to ask of a usual payment.
    pub fn market(&mut self) -> Result<FeeRate> {
        market(&mut self.nodes)
    }

    /// Prices `size` bytes that spend outputs of `parents`. With a deadline, however distant, they aim at the next
    /// block: the owner may not look again.
    pub(super) fn stake(&mut self, taking: &Taking, size: usize, parents: Vec<Txid>) -> Result<Stake> {
        let blocks = if taking.deadline.is_some() { NEXT_BLOCK } else { DEFAULT_BLOCKS };
        let mut pricing = Pricing::estimate(blocks, &mut self.nodes)?.for_replacement();
        let fee = pricing.price(&mut self.nodes, size, parents)?.fee_for(size);

        Ok(Stake { value: taking.value(), size, market: FeeRate::of(fee, size), deadline: taking.deadline })
    }

    /// An estimate is the price of one more transaction. One that is in the mempool need not pay it while the whole
    /// mempool fits into the next block.
    pub(super) fn once_waiting(&mut self, stake: Stake) -> Stake {
        match self.nodes.ask(|node| node.mempool_queue()) {
            Ok(queue) if !queue.is_congested() => Stake { market: FeeRate::ZERO, ..stake },
            _ => stake,
        }
    }

    /// `None` if the transaction is not in the mempool.
    pub(super) fn waiting_entry(&mut self, txid: &Txid) -> Result<Option<MempoolEntry>> {
        Ok(known(self.nodes.ask(|node| node.mempool_entry(txid)))?)
    }

    /// The minimum fee for a transaction of `size` bytes that replaces `rival`.
    pub(super) fn least_fee(&mut self, rival: &MempoolEntry, size: usize) -> Result<Amount> {
        let incremental = self.nodes.ask(|node| node.mempool_info())?.incrementalrelayfee;
        Ok(ToBeat { fees: rival.fees.descendant, rate: rival.rate(), incremental }.least_fee(size))
    }
}

/// After this many blocks a refund raises its fee by half. Nobody else can take its coins, so there is no hurry.
const REFUND_PATIENCE: u32 = 3;
/// The fee of a refund rises to at most this fraction of its coins.
const REFUND_PART: u64 = 32;

/// The time until the other side can take the coins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deadline {
    /// Blocks until then, including the next one.
    pub left: u32,
    /// The fee rises when no more blocks than this are left.
    pub window: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stake {
    pub value: Amount,
    /// The encoded size of everything that the fee is for.
    pub size: usize,
    /// The fee rate that blocks are expected to ask for, with what unconfirmed ancestors lack.
    pub market: FeeRate,
    /// `None` for a refund, whose coins nobody else can take.
    pub deadline: Option<Deadline>,
}

impl Stake {
    /// The first fee: the market's. In the last blocks there is no time to find out that this is too little. So then it is the highest rate that any
    /// block could ask for, halved for each block that is left after the next.
    pub fn first_fee(&self) -> Amount {
        let highest = ABSURD_RATE.to_notches_per_kilobyte();
        let in_haste = self.deadline.map_or(0, |deadline| shifted(highest, deadline.left.saturating_sub(1)));
        // A wrong or dishonest estimate must not cost half of the coins at once.
        let rate = self.market.min(ABSURD_RATE).max(FeeRate::from_notches_per_kilobyte(in_haste));
        rate.fee_for(self.size).min(self.most())
    }

    /// The next fee, after `blocks` blocks have left out a transaction with `fee`. Nodes accept a replacement only from the fee `least` on, so
    /// each raise is at least that: a smaller one would never be sent.
    pub fn next_fee(&self, fee: Amount, blocks: u32, least: Amount) -> Amount {
        let raised = match self.deadline {
            _ if blocks == 0 => Amount::ZERO,
            Some(deadline) if deadline.left <= deadline.window => self.urgent_fee(fee, blocks, deadline.left, least),
            Some(_) => Amount::ZERO,
            None if blocks < REFUND_PATIENCE => Amount::ZERO,
            None => {
                let half_more = fee.to_notches().saturating_add(fee.to_notches() / 2);
                Amount::from_notches(half_more.max(least.to_notches()).min(self.value.to_notches() / REFUND_PART))
            }
        };
        self.first_fee().max(raised).max(fee)
    }

    /// Doubles the fee at such a pace that it reaches half of the coins in the last block and not before. Even if nobody has looked for a long time,
    /// it is at least half of the coins, halved for each block that is left after the next.
    fn urgent_fee(&self, fee: Amount, blocks: u32, left: u32, least: Amount) -> Amount {
        let most = self.most().to_notches();
        let fee = fee.to_notches().max(1);
        let doublings = (most / fee).checked_ilog2().unwrap_or(0);
        let is_due = u64::from(blocks) * u64::from(doublings) >= u64::from(left);
        let raised = if is_due { fee.saturating_mul(2).max(least.to_notches()) } else { fee };
        Amount::from_notches(raised.max(shifted(most, left.saturating_sub(1))).min(most))
    }

    /// Half of the coins, or as much as leaves enough for an output. Paying more would make coming in time worthless.
    pub fn most(&self) -> Amount {
        let rest = self.value.checked_sub(DUST_LIMIT).unwrap_or_default();
        rest.min(Amount::from_notches(self.value.to_notches() / 2))
    }
}

/// `value`, halved `times` times.
fn shifted(value: u64, times: u32) -> u64 {
    value.checked_shr(times).unwrap_or(0)
}

#[cfg(test)]
mod tests;
