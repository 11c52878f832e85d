//! A channel's receiver loses all payments if the time lock ends first. So the wallet closes a channel as soon as it
//! would refuse further payments.
//!
//! The wallet file and the state file each have a newest payment, and either may be an old copy. The best payment from
//! the coin that the chain has counts.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Input, Transaction};
use tally_primitives::units::Height;
use tally_wallet_core::ledger::{ChangeSet, ChannelClosing, Snapshot, spends};
use tally_wallet_core::orders::Place;
use tally_wallet_core::policies::blocks_until;

use super::kept::{KeptChannel, KeptContract};
use crate::contracts::channel::{ChannelState, Side, paid_to};
use crate::contracts::{ContractView, is_too_late};
use crate::events::ChannelEvent;
use crate::files::state_file::StateFile;
use crate::payments::{OnlineWallet, OrderHandling, Result, SyncOptions, Wallet, WalletError, channel_name};
use crate::sources::Scope;

/// What has become of a channel's coin.
enum CoinState {
    Unspent,
    /// This unconfirmed transaction spends it.
    Leaving(Txid),
    /// A block has spent it, or no block has made it.
    Gone,
}

impl OnlineWallet {
    /// Closes the channels that are about to expire, except the `skipped` one. A failure is only an event: the owner has
    /// asked for something else.
    pub fn close_expiring_channels(&mut self, skipped: Option<LockHash>) {
        let mut channels = self.wallet.ends_of_channels();
        channels.retain(|lock, _| Some(*lock) != skipped);
        if channels.is_empty() {
            return;
        }

        let snapshot = self.look_at_tip();
        for (lock, refund_height) in channels {
            match &snapshot {
                Ok(snapshot) if is_too_late(blocks_until(refund_height, snapshot.height), &self.wallet.params) => {
                    self.close_channel(lock, refund_height, snapshot);
                }
                Ok(_) => {}
                Err(_) if self.wallet.was_seen_closed(&lock) => {}
                Err(error) => self.warn_of_open_channel(lock, error),
            }
        }
    }

    /// The tip's height. Light mode needs a sync for that, which also shows the unconfirmed closings.
    fn look_at_tip(&mut self) -> Result<Snapshot> {
        if self.nodes.light_client().is_none() {
            return Ok(Snapshot { height: self.height()?, ..Snapshot::default() });
        }

        let options =
            SyncOptions { orders: OrderHandling::Observe, is_background: true, ..SyncOptions::new(Scope::Coins) };
        Ok(self.sync(options)?.snapshot)
    }

    fn close_channel(&mut self, lock: LockHash, refund_height: Height, snapshot: &Snapshot) {
        let mut failure = None;
        for closing in self.wallet.best_closings(&lock) {
            match self.close_with(lock, &closing, snapshot) {
                Ok(CoinState::Gone) => {}
                Ok(CoinState::Unspent | CoinState::Leaving(_)) => return,
                Err(error) => failure = failure.or(Some(error)),
            }
        }

        if let Some(error) = failure {
            self.warn_of_open_channel(lock, &error);
        } else if Place::at(Some(refund_height), snapshot.height) == Place::Final {
            // Until then, a reorg may bring the coin back while the payment still counts.
            let mut forgotten = ChangeSet::closing(lock, None);
            forgotten.merge(ChangeSet::contract(lock, None));
            self.wallet.file.remember(&forgotten);
        }
    }

    fn warn_of_open_channel(&mut self, lock: LockHash, error: &WalletError) {
        let closings = self.wallet.best_closings(&lock);
        let Some(best) = closings.first() else { return };

        self.wallet.events.emit(ChannelEvent::NotClosed {
            name: channel_name(&lock),
            paid: paid_to(best.payout, &best.transaction),
            refund_height: best.refund_height,
            state_file: self.wallet.state_file_of(&lock).map(|file| file.path),
            reason: error.to_string(),
        });
    }

    /// Sends a closing, unless its coin is gone or the mempool has one that is as good. Returns what it has found.
    fn close_with(&mut self, lock: LockHash, closing: &ChannelClosing, snapshot: &Snapshot) -> Result<CoinState> {
        let found = self.state_of_coin(closing, snapshot)?;
        let rival = match found {
            CoinState::Unspent => None,
            CoinState::Leaving(txid) => Some(self.nodes.raw_transaction(&txid)?),
            CoinState::Gone => return Ok(found),
        };

        let paid = paid_to(closing.payout, &closing.transaction);
        let last = match rival.filter(|rival| paid_to(closing.payout, rival) >= paid) {
            Some(as_good) => as_good,
            None => self.send_newest_closing(lock, closing)?,
        };

        if self.may_be_left_out(&last.txid(), snapshot.height)? {
            self.add_child(&last, closing.payout, closing.refund_height, snapshot.height);
        }
        Ok(found)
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
        // Another process may be storing a better payment. A late closing loses all, so it is also sent without the lock.
        let _file_lock = self.wallet.lock();
        let newest = self.wallet.best_closings(&lock).into_iter().find(|newest| newest.coin() == known.coin());
        let closing = newest.unwrap_or_else(|| known.clone());

        self.nodes.submit(&closing.transaction)?;
        self.wallet.events.emit(ChannelEvent::Closed {
            name: channel_name(&lock),
            paid: paid_to(closing.payout, &closing.transaction),
            refund_height: closing.refund_height,
            txid: closing.transaction.txid(),
        });
        Ok(closing.transaction)
    }

    /// Brings a receiver's state up to the best payment that the wallet knows from a coin in the `view`.
    pub fn adopt_best_payment(&mut self, state: &mut ChannelState, view: &ContractView) -> Result<()> {
        if state.side == Side::Payer {
            return Ok(());
        }

        for closing in self.wallet.best_closings(&view.lock) {
            let Some(coin) = closing.coin().filter(|coin| view.has_seen(*coin)) else { continue };

            // A fee bump of the opening has voided the payments of this state.
            if !view.has_seen(state.channel.coin) {
                state.restart_from(self.nodes.raw_transaction(&coin.txid)?, coin);
            }
            if coin == state.channel.coin && state.brings(&closing.transaction) > state.paid {
                state.adopt(&closing.transaction);
            }
        }
        Ok(())
    }
}

impl Wallet {
    /// The change that makes the wallet file know a receiver's state file. The wallet stays with the file that it knows
    /// if this one may be an old copy of it.
    pub fn channel_to_keep(&self, file: &StateFile<ChannelState>) -> ChangeSet {
        let ChannelState { side, channel, paid, .. } = &file.state;
        let lock = channel.terms.policy().hash();

        let may_be_newer = |known: StateFile<ChannelState>| {
            known.state.latest.is_some() && (known.state.channel.coin != channel.coin || known.state.paid > *paid)
        };
        if *side == Side::Payer || self.state_file_of(&lock).is_some_and(may_be_newer) {
            return ChangeSet::default();
        }

        let kept = KeptChannel { state_file: file.path.clone(), refund_height: channel.terms.refund_height };
        self.contract_to_keep(lock, KeptContract::Channel(kept))
    }

    /// The payments of a channel in the wallet file and in the state file that it knows: the best one from each coin, and
    /// the largest first. There are two only after a fee bump of the opening.
    pub fn best_closings(&mut self, lock: &LockHash) -> Vec<ChannelClosing> {
        let mut closings = Vec::from_iter(self.file.state().closings.get(lock).cloned());
        if let Some(file) = self.state_file_of(lock)
            && let Ok(Some(closing)) = self.better_closing(&file.state)
        {
            closings.retain(|kept| kept.coin() != closing.coin());
            closings.push(closing);
        }

        closings.sort_by_key(|closing| Reverse(paid_to(closing.payout, &closing.transaction)));
        closings
    }

    /// Whether a sync has seen the closing in a block, or the channel's own command has forgotten its policy.
    fn was_seen_closed(&self, lock: &LockHash) -> bool {
        let state = self.file.state();
        let is_confirmed = |closing: &ChannelClosing| self.height_of(&closing.transaction.txid()).is_some();
        !state.policies.contains_key(lock) || state.closings.get(lock).is_some_and(is_confirmed)
    }

    /// The receiver's state file of a channel, if it is still where the wallet expects it.
    fn state_file_of(&self, lock: &LockHash) -> Option<StateFile<ChannelState>> {
        let file: StateFile<ChannelState> = StateFile::open_if_possible(&self.kept_channel(lock)?.state_file)?;
        (file.state.side == Side::Receiver && file.state.channel.terms.policy().hash() == *lock).then_some(file)
    }

    /// For each channel that pays this wallet, the height from which the payer can take everything back.
    fn ends_of_channels(&self) -> BTreeMap<LockHash, Height> {
        let closings = &self.file.state().closings;
        let mut ends = BTreeMap::from_iter(closings.iter().map(|(lock, closing)| (*lock, closing.refund_height)));
        for lock in self.contract_locks() {
            ends.extend(self.kept_channel(&lock).map(|channel| (lock, channel.refund_height)));
        }
        ends
    }
}
