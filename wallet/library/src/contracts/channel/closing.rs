//! A channel's receiver loses all payments if the time lock ends first. So the wallet file keeps the newest payment, and
//! the wallet closes with it as soon as `channel receive` would refuse further ones. That needs no state file, so every
//! sync that sends lost payments again does it.

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Input, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_rpc::mempool::MempoolEntry;
use tally_wallet_core::ledger::{ChangeSet, ChannelClosing, Snapshot, spends};
use tally_wallet_core::orders::Place;
use tally_wallet_core::policies::blocks_until;

use super::{ChannelState, Side, paid_to};
use crate::contracts::{Deadline, Taking, closing_blocks, is_too_late};
use crate::events::ChannelEvent;
use crate::files::state_file::StateFile;
use crate::payments::partial::PartialInput;
use crate::payments::{
    LockedState, OnlineWallet, OrderHandling, Result, SyncOptions, SyncedState, Wallet, channel_name,
};

/// What has become of a channel's coin.
enum CoinState {
    Unspent,
    /// This unconfirmed transaction spends it.
    Leaving(Txid),
    /// A block has spent it, or no block has made it.
    Gone,
}

impl OnlineWallet {
    /// [`Wallet::sync`], and then closes the channels that are about to expire.
    pub fn sync(&mut self, options: SyncOptions<'_>) -> Result<SyncedState> {
        let synced = self.wallet.sync(&mut self.nodes, options)?;
        self.close_expiring_channels(&synced.snapshot, options.orders);
        Ok(synced)
    }

    /// [`Wallet::lock_and_sync`], and then closes the channels that are about to expire.
    pub fn lock_and_sync(&mut self, options: SyncOptions<'_>) -> Result<LockedState> {
        let synced = self.wallet.lock_and_sync(&mut self.nodes, options)?;
        self.close_expiring_channels(&synced.snapshot, options.orders);
        Ok(synced)
    }

    /// A failure is only an event: the owner has asked for something else.
    pub fn close_expiring_channels(&mut self, snapshot: &Snapshot, orders: OrderHandling) {
        if orders != OrderHandling::Resend || self.nodes.is_pinned() {
            return;
        }

        for (lock, closing) in self.wallet.file.state().closings.clone() {
            let is_expiring = is_too_late(blocks_until(closing.refund_height, snapshot.height), &self.wallet.params);
            if is_expiring && let Err(error) = self.close_channel(lock, &closing, snapshot) {
                self.wallet.events.emit(ChannelEvent::NotClosed {
                    name: channel_name(&lock),
                    paid: paid_to(closing.payout, &closing.transaction),
                    refund_height: closing.refund_height,
                    reason: error.to_string(),
                });
            }
        }
    }

    fn close_channel(&mut self, lock: LockHash, closing: &ChannelClosing, snapshot: &Snapshot) -> Result<()> {
        let tip = snapshot.height;
        let rival = match self.state_of_coin(closing, snapshot)? {
            CoinState::Unspent => None,
            CoinState::Leaving(txid) => Some(self.nodes.raw_transaction(&txid)?),
            CoinState::Gone => {
                // Until then, a reorg may bring the coin back while the payment still counts.
                if Place::at(Some(closing.refund_height), tip) == Place::Final {
                    self.wallet.file.remember(&ChangeSet::closing(lock, None));
                }
                return Ok(());
            }
        };

        let paid = paid_to(closing.payout, &closing.transaction);
        let last = match rival.filter(|rival| paid_to(closing.payout, rival) >= paid) {
            Some(as_good) => as_good,
            None => self.send_newest_closing(lock, closing)?,
        };

        if self.may_be_left_out(&last.txid(), tip)? {
            self.add_child(&last, closing.payout, closing.refund_height, tip);
        }
        Ok(())
    }

    /// Nobody has agreed to the fee of a child, so it needs a reason: blocks are full, or one has left the closing out.
    /// Light mode sees no mempool, and cannot tell.
    fn may_be_left_out(&mut self, closing: &Txid, tip: Height) -> Result<bool> {
        if self.nodes.light_client().is_some() {
            return Ok(false);
        }

        let has_waited = self.waiting_entry(closing)?.is_some_and(|entry| entry.height < tip);
        Ok(has_waited || self.nodes.ask(|node| node.mempool_queue())?.is_congested())
    }

    fn state_of_coin(&mut self, closing: &ChannelClosing, snapshot: &Snapshot) -> Result<CoinState> {
        let inputs = &closing.transaction.inputs;
        let Some(Input { outpoint, witness }) = inputs.first() else { return Ok(CoinState::Gone) };

        let Some(client) = self.nodes.light_client() else {
            let (_, coins) = self.wallet.policy_coins(&mut self.nodes, std::slice::from_ref(&witness.policy))?;
            return Ok(match coins.iter().find(|coin| coin.outpoint == *outpoint) {
                Some(coin) => coin.spent_by.map_or(CoinState::Unspent, CoinState::Leaving),
                None => CoinState::Gone,
            });
        };

        // Light mode knows every closing, because that pays this wallet. Only filters show the payer's refund.
        let is_closing = |txid: &Txid| {
            let transaction = client.transactions().and_then(|known| known.transaction(txid));
            transaction.is_some_and(|transaction| spends(transaction, *outpoint))
        };
        let unconfirmed = snapshot.waiting.iter().map(|record| record.txid).find(is_closing);
        let is_closed = self.wallet.ledger().records().any(|record| is_closing(&record.txid));

        if is_closed || !client.find_spenders(inputs, closing.refund_height).is_empty() {
            return Ok(CoinState::Gone);
        }
        Ok(unconfirmed.map_or(CoinState::Unspent, CoinState::Leaving))
    }

    /// Returns what it has sent.
    fn send_newest_closing(&mut self, lock: LockHash, known: &ChannelClosing) -> Result<Transaction> {
        // `channel receive` may be storing a better payment. A late closing loses all, so it is also sent without the lock.
        let _file_lock = self.wallet.lock();
        let closing = self.wallet.file.state().closings.get(&lock).unwrap_or(known).clone();

        self.nodes.submit(&closing.transaction)?;
        self.wallet.events.emit(ChannelEvent::Closed {
            name: channel_name(&lock),
            paid: paid_to(closing.payout, &closing.transaction),
            refund_height: closing.refund_height,
            txid: closing.transaction.txid(),
        });
        Ok(closing.transaction)
    }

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
            Ok(Some(child)) => self.wallet.events.emit(ChannelEvent::SpedUp { child: child.txid() }),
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
        let terms = &state.channel.terms;
        let lock = terms.policy().hash();

        let is_as_good = |kept: &ChannelClosing| {
            spends(&kept.transaction, state.channel.coin) && paid_to(kept.payout, &kept.transaction) >= state.paid
        };
        if state.side == Side::Payer || self.file.state().closings.get(&lock).is_some_and(is_as_good) {
            return Ok(ChangeSet::default());
        }

        let Some(transaction) = self.sign_closing(state)? else { return Ok(ChangeSet::default()) };
        let closing = ChannelClosing { transaction, payout: terms.payout, refund_height: terms.refund_height };
        Ok(ChangeSet::closing(lock, Some(closing)))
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
        let _ = self.wallet.mark_given_out(&transaction);
        self.nodes.submit_at_any_fee(&transaction)?;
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
