//! The receiver's last transaction: the wallet signs it, and adds a child if its fee is too low.

use tally_primitives::hash::LockHash;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_rpc::mempool::MempoolEntry;
use tally_wallet_core::ledger::{ChangeSet, ChannelClosing, spends};
use tally_wallet_core::policies::blocks_until;

use super::{ChannelState, Side, paid_to};
use crate::contracts::{Deadline, Taking, closing_blocks};
use crate::events::ChannelEvent;
use crate::files::state_file::StateFile;
use crate::payments::partial::PartialInput;
use crate::payments::{OnlineWallet, Result, Wallet};

impl OnlineWallet {
    /// The transaction that closes a channel. The first call signs it, and saves it in the state file. `None` before the first
    /// payment.
    pub fn prepare_closing(&mut self, file: &mut StateFile<ChannelState>) -> Result<Option<Transaction>> {
        if file.state.last.is_none() && file.state.latest.is_some() {
            file.state.last = self.wallet.sign_closing(&file.state)?;
            self.save_if_possible(file);
        }
        Ok(file.state.last.clone())
    }

    /// The payer has signed the fee of a closing long ago. This pays for it with a child, unless it pays enough.
    pub fn add_child(&mut self, closing: &Transaction, payout: LockHash, refund_height: Height, tip: Height) {
        let deadline = Deadline { left: blocks_until(refund_height, tip), window: closing_blocks(&self.wallet.params) };

        match self.speed_up_parent(closing, payout, (deadline, tip)) {
            Ok(None) => {}
            Ok(Some(child)) => {
                let remains = Amount::checked_sum(child.outputs.iter().map(|output| output.value)).unwrap_or_default();
                let fee = paid_to(payout, closing).checked_sub(remains).unwrap_or_default();
                self.wallet.events.emit(ChannelEvent::SpedUp { child: child.txid(), fee, remains });
            }
            Err(error) => self.wallet.events.emit(ChannelEvent::NotSpedUp { reason: error.to_string() }),
        }
    }
}

impl Wallet {
    /// Adds the receiver's signature to the newest payment of a channel. `None` before the first payment.
    fn sign_closing(&mut self, state: &ChannelState) -> Result<Option<Transaction>> {
        let Some(mut payment) = state.latest.clone() else { return Ok(None) };
        self.sign_partial(&mut payment)?;
        Ok(Some(payment.finalise(None, None)?))
    }

    /// The change that makes the wallet file keep a receiver's newest payment. An old copy of the state file changes nothing.
    pub fn closing_to_keep(&mut self, state: &ChannelState) -> Result<ChangeSet> {
        Ok(match self.better_closing(state)? {
            Some(closing) => ChangeSet::closing(state.channel.terms.policy().hash(), Some(closing)),
            None => ChangeSet::default(),
        })
    }

    /// A receiver's newest payment, unless the wallet file has one from the same coin that is as good.
    pub(in crate::contracts) fn better_closing(&mut self, state: &ChannelState) -> Result<Option<ChannelClosing>> {
        let terms = &state.channel.terms;
        let lock = terms.policy().hash();

        let is_as_good = |kept: &ChannelClosing| {
            spends(&kept.transaction, state.channel.coin) && paid_to(kept.payout, &kept.transaction) >= state.paid
        };
        if state.side == Side::Payer || self.file.state().closings.get(&lock).is_some_and(is_as_good) {
            return Ok(None);
        }

        let Some(transaction) = self.sign_closing(state)? else { return Ok(None) };
        Ok(Some(ChannelClosing { transaction, payout: terms.payout, refund_height: terms.refund_height }))
    }
}

/// This wallet's output of a transaction.
struct Share {
    input: PartialInput,
    /// The unconfirmed transaction that spends it already: the last attempt.
    child: Option<(Transaction, MempoolEntry)>,
}

impl OnlineWallet {
    /// Speeds up the transaction that closes a channel. Both sides have signed its fee, but the receiver can spend its output with a fee that is
    /// enough for both (child pays for parent). So this spends the output of `parent` for the address `payout`, or raises the fee of the last
    /// attempt, if both together pay less than necessary by now. Returns the new transaction, if one was necessary.
    fn speed_up_parent(
        &mut self,
        parent: &Transaction,
        payout: LockHash,
        (deadline, tip): (Deadline, Height),
    ) -> Result<Option<Transaction>> {
        // It is confirmed by now.
        let Some(entry) = self.waiting_entry(&parent.txid())? else { return Ok(None) };
        let Some(Share { input, child }) = self.share_of(parent, payout, &entry)? else { return Ok(None) };
        let to = match &child {
            Some((child, _)) => child.outputs[0].lock,
            None => self.wallet.own_lock()?,
        };
        let taking = Taking { coins: vec![input], rival: None, preimage: None, deadline: Some(deadline), tip };
        let size = self.sweep(&taking, to, Amount::ZERO)?.encoded_size();
        let (since, childs_fee, least) = match &child {
            Some((_, child)) => (child.height, child.fees.descendant, self.least_fee(child, size)?),
            None => {
                let rate = self.nodes.ask(|node| node.mempool_info())?.mempoolminfee;
                (entry.height, Amount::ZERO, rate.fee_for(size))
            }
        };

        let parents_size = usize::try_from(entry.vsize).unwrap_or(usize::MAX);
        let parents_fee = entry.fees.base;
        let paid = parents_fee.checked_add(childs_fee).unwrap_or(parents_fee);
        let blocks = tip.get().saturating_sub(since.get());

        // Do not add a child if the parent alone pays enough: the child needs a fee too.
        let alone = self.stake(&taking, parents_size, entry.depends.clone())?;
        if child.is_none() && self.once_waiting(alone).next_fee(paid, blocks, Amount::ZERO) <= paid {
            return Ok(None);
        }

        let together = self.stake(&taking, parents_size.saturating_add(size), entry.depends)?;
        let together = self.once_waiting(together);
        let wanted = together.next_fee(paid, blocks, parents_fee.checked_add(least).unwrap_or(least));
        let fee = wanted.checked_sub(parents_fee).unwrap_or_default().min(together.most());
        if wanted <= paid || fee < least {
            return Ok(None);
        }
        let transaction = self.sweep(&taking, to, fee)?;
        self.send_taking(&transaction)?;
        Ok(Some(transaction))
    }

    /// The output for `payout`, and the unconfirmed transaction that spends it. `None` if the output is not this wallet's, or if the wallet has paid
    /// others with it.
    fn share_of(&mut self, parent: &Transaction, payout: LockHash, entry: &MempoolEntry) -> Result<Option<Share>> {
        let place = (0u32..).zip(&parent.outputs).find(|(_, output)| output.lock == payout);
        let Some(((index, spent), path)) = place.zip(self.wallet.path_of(&payout)?) else { return Ok(None) };
        let (outpoint, policy) = (OutPoint { txid: parent.txid(), index }, self.wallet.account.policy(path)?);
        let mut share = Share { input: PartialInput { outpoint, spent: *spent, height: None, policy }, child: None };
        for txid in &entry.spentby {
            let child = self.nodes.raw_transaction(txid)?;
            if !spends(&child, outpoint) {
                continue;
            }
            for output in &child.outputs {
                if self.wallet.path_of(&output.lock)?.is_none() {
                    return Ok(None);
                }
            }
            share.child = self.waiting_entry(txid)?.map(|entry| (child, entry));
        }
        Ok(Some(share))
    }
}
