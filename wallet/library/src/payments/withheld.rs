//! Coins that exist, but that no payment may spend now. `send`, `sweep` and the others explain them in the same words.

use std::collections::BTreeSet;
use std::fmt;

use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};
use tally_wallet_core::ledger::{CoinStatus, OwnedCoin, Snapshot, saturating_sum};

/// The sums do not overlap.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WithheldCoins {
    /// Coins that could be spent if the owner had not frozen them.
    pub frozen: Amount,
    /// By a time lock of their policy.
    pub locked: Amount,
    unconfirmed: Amount,
    immature: Amount,
    /// The first block that can spend all immature coins.
    matures_at: Height,
}

pub struct WithheldSum {
    pub amount: Amount,
    pub reason: WithheldReason,
}

/// Its text completes "they are".
#[derive(Clone, Copy)]
pub enum WithheldReason {
    Frozen,
    Immature { matures_at: Height },
    Unconfirmed,
    Locked,
    NotInOrder,
    NotWorthFee,
}

impl fmt::Display for WithheldReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WithheldReason::Frozen => f.write_str("frozen"),
            WithheldReason::Immature { matures_at } => {
                write!(f, "immature rewards, all spendable from block {matures_at}")
            }
            WithheldReason::Unconfirmed => f.write_str("unconfirmed"),
            WithheldReason::Locked => f.write_str("under a time lock"),
            WithheldReason::NotInOrder => f.write_str("not part of this order"),
            WithheldReason::NotWorthFee => f.write_str("coins worth less than their fee"),
        }
    }
}

impl WithheldCoins {
    /// Coins that the wallet's own payments have spent are gone, and do not count.
    pub fn of(snapshot: &Snapshot, maturity: u32, frozen: &BTreeSet<OutPoint>) -> WithheldCoins {
        let mut withheld = WithheldCoins::default();
        for coin in snapshot.coins.iter().filter(|coin| !snapshot.promised.contains_key(&coin.outpoint)) {
            if !coin.is_spendable(snapshot.height, maturity) || !snapshot.is_safe(coin) {
                withheld.add_waiting(coin, coin.status(snapshot.height, maturity));
            } else if frozen.contains(&coin.outpoint) {
                withheld.add_frozen(coin);
            }
        }
        withheld
    }

    pub(crate) fn add_frozen(&mut self, coin: &OwnedCoin) {
        self.frozen = saturating_sum([self.frozen, coin.value]);
    }

    pub(crate) fn add_waiting(&mut self, coin: &OwnedCoin, status: CoinStatus) {
        match status {
            CoinStatus::Pending => self.unconfirmed = saturating_sum([self.unconfirmed, coin.value]),
            CoinStatus::Immature { matures_at } => {
                self.immature = saturating_sum([self.immature, coin.value]);
                self.matures_at = self.matures_at.max(matures_at);
            }
            CoinStatus::Confirmed | CoinStatus::Spent { .. } => {}
        }
    }

    /// The coins that only need more blocks.
    pub fn waiting(&self) -> Amount {
        saturating_sum([self.unconfirmed, self.immature, self.locked])
    }

    /// The sums that are not zero.
    pub fn sums(&self) -> impl Iterator<Item = WithheldSum> + use<> {
        let immature = WithheldReason::Immature { matures_at: self.matures_at };
        let sums = [
            WithheldSum { amount: self.frozen, reason: WithheldReason::Frozen },
            WithheldSum { amount: self.immature, reason: immature },
            WithheldSum { amount: self.unconfirmed, reason: WithheldReason::Unconfirmed },
            WithheldSum { amount: self.locked, reason: WithheldReason::Locked },
        ];
        sums.into_iter().filter(|sum| sum.amount > Amount::ZERO)
    }
}
