//! The coins that a payment may spend: the wallet's own, or those of a policy, such as savings after their time lock.

use std::collections::BTreeSet;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::keys::{PublicKey, Signature};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};
use tally_wallet_core::ledger::{CoinError, CoinStatus, KnownPolicy, OwnedCoin, Snapshot, sum};
use tally_wallet_core::plan::{OtherKeys, key_input};
use tally_wallet_core::policies::{AtHand, Condition, PolicyUseError, Way, keys_of, ways};

use crate::payments::partial::PartialError;
use crate::payments::{OwnKey, Result, SyncedState, Wallet, WalletError, WithheldCoins};
use crate::sources::Nodes;

#[derive(Clone, Debug)]
pub(crate) struct Funds {
    pub height: Height,
    /// Coins that nodes and owner allow to be spent. Their own policy may still forbid it.
    pub coins: Vec<OwnedCoin>,
    /// Coins of the same owner or policy that may not be spent now.
    pub withheld: WithheldCoins,
}

impl Funds {
    /// The wallet's own coins, or those of a policy. Coins of transactions that will be `replaced` count as unspent
    /// under a policy.
    pub fn find(
        wallet: &Wallet,
        synced: &SyncedState,
        nodes: &mut Nodes,
        policy: Option<&SpendingPolicy>,
        replaced: &[Txid],
    ) -> Result<Funds> {
        let Some(policy) = policy else {
            let snapshot = &synced.snapshot;
            return Ok(Funds {
                height: snapshot.height,
                coins: wallet.spendable(snapshot),
                withheld: wallet.withheld(snapshot),
            });
        };
        let (height, found) = wallet.policy_coins(nodes, std::slice::from_ref(policy))?;
        let frozen = &wallet.file.state().frozen;

        // A payment that no node accepts now keeps its coins, unless it is the one that will be replaced.
        let reserved = synced.review().reserved();
        let is_promised = |outpoint: &OutPoint| reserved.get(outpoint).is_some_and(|by| !replaced.contains(by));

        let mut coins = Vec::new();
        let mut withheld = WithheldCoins::default();
        for coin in found {
            match coin.status(height, wallet.params.coinbase_maturity) {
                CoinStatus::Confirmed if is_promised(&coin.outpoint) => {}
                CoinStatus::Confirmed if frozen.contains(&coin.outpoint) => withheld.add_frozen(&coin),
                CoinStatus::Confirmed => coins.push(coin),
                CoinStatus::Spent { by } if replaced.contains(&by) && coin.height.is_some() => coins.push(coin),
                status => withheld.add_waiting(&coin, status),
            }
        }
        Ok(Funds { height, coins, withheld })
    }
}

/// Coins that this wallet can spend alone: its own, or those of a policy.
#[derive(Debug)]
pub(crate) struct SpendableCoins {
    /// `None` for the wallet's own coins.
    pub policy: Option<KnownPolicy>,
    /// The coins that can be spent in the next block.
    pub coins: Vec<OwnedCoin>,
    /// The others, which cannot be spent now.
    pub withheld: WithheldCoins,
    /// The size of an input that spends one of the coins.
    pub input_size: usize,
    /// The lock that receives the change: the policy, unless the change would have to wait there again.
    pub change_to: LockHash,
    /// What others must add, for each way of spending. Empty if this wallet can spend the coins alone.
    pub missing: Vec<Vec<Condition>>,
    /// The keys of the policy; `None` for the wallet's own coins.
    pub signer: Option<OtherKeys>,
}

impl SpendableCoins {
    /// The wallet's own coins that may be spent now.
    pub fn of_wallet(wallet: &mut Wallet, snapshot: &Snapshot) -> Result<SpendableCoins> {
        Ok(SpendableCoins {
            policy: None,
            coins: wallet.spendable(snapshot),
            withheld: wallet.withheld(snapshot),
            input_size: key_input(),
            change_to: wallet.change_lock()?,
            missing: Vec::new(),
            signer: None,
        })
    }

    /// The coins of the policy `name` that this wallet can spend alone in the next block. Coins of transactions that will be `replaced` count as
    /// unspent. Others may have to sign a replacement too, as they did with the payment.
    ///
    /// Fails if others must sign a new payment, or if all coins are still locked.
    pub fn of_policy(
        wallet: &mut Wallet,
        synced: &SyncedState,
        nodes: &mut Nodes,
        name: &str,
        replaced: &[Txid],
    ) -> Result<SpendableCoins> {
        let known = wallet.policy_named(name)?.clone();
        let own = wallet.own_keys(&keys_of(&known.policy).into_iter().collect())?;
        let policy = known.policy.clone();

        let signature = |key: &PublicKey| own.contains_key(key).then(|| Signature::from_bytes([0; 64]));
        // What others must add after all own keys have signed. Time locks do not count.
        let needs_others = |way: &Way| -> Vec<Condition> {
            let lacks = way.lacks(&policy, &AtHand { signature: &signature, ..AtHand::NOTHING });
            lacks.into_iter().filter(|condition| !condition.is_time_lock()).collect()
        };
        let (alone, others): (Vec<Way>, Vec<Way>) =
            ways(&policy).into_iter().partition(|way| needs_others(way).is_empty());

        let missing = if alone.is_empty() { others.iter().map(needs_others).collect() } else { Vec::new() };
        if alone.is_empty() && replaced.is_empty() {
            let missing = Condition::list_ways(&missing, &known.names);
            return Err(PolicyUseError::NotAlone { name: name.to_owned(), missing }.into());
        }

        let ways = if alone.is_empty() { others } else { alone };
        let Funds { height: tip, coins, mut withheld } = Funds::find(wallet, synced, nodes, Some(&policy), replaced)?;
        let (way, open) = best_way(&policy, ways, &coins, tip.next())?;
        withheld.locked = sum(&coins).checked_sub(sum(&open)).unwrap_or_default();

        let is_relative = |condition: &Condition| matches!(condition, Condition::BlocksAfterCoin(_));
        // Whether a new coin would have to wait.
        let change_to = match way.lacks(&policy, &AtHand::NOTHING).iter().any(is_relative) {
            // Not a change address: until the payment is confirmed, others who may spend the coins can replace it.
            true => wallet.own_lock()?,
            false => policy.hash(),
        };

        let key = |(key, place): (PublicKey, OwnKey)| Ok((key, wallet.secret_key(place)?));
        let keys = own.into_iter().map(key).collect::<Result<_>>()?;
        Ok(SpendableCoins {
            policy: Some(known),
            coins: open,
            withheld,
            input_size: way.input_size(&policy),
            change_to,
            missing,
            signer: Some(OtherKeys {
                policies: [(policy.hash(), policy)].into(),
                way: Some(way),
                keys,
                height: tip.next(),
            }),
        })
    }

    /// The coins that the owner has named. If there are any, no other coin remains spendable.
    pub fn take_named(&mut self, wallet: &Wallet, snapshot: &Snapshot, named: &[OutPoint]) -> Result<Vec<OwnedCoin>> {
        let mut taken = Vec::new();
        for &outpoint in BTreeSet::from_iter(named) {
            match self.coins.iter().find(|coin| coin.outpoint == outpoint) {
                Some(coin) => taken.push(coin.clone()),
                None if self.signer.is_some() => return Err(WalletError::CoinOutsidePolicy { coin: outpoint }),
                None => return Err(why_not_spendable(wallet, snapshot, outpoint)),
            }
        }

        if !taken.is_empty() {
            self.coins.clear();
            self.withheld = WithheldCoins::default();
        }
        Ok(taken)
    }

    /// Whether the change stays under the policy.
    pub fn keeps_change(&self) -> bool {
        self.signer.as_ref().is_some_and(|signer| signer.policies.contains_key(&self.change_to))
    }
}

/// Why a coin that the owner named is not spendable.
fn why_not_spendable(wallet: &Wallet, snapshot: &Snapshot, outpoint: OutPoint) -> WalletError {
    let Some(coin) = snapshot.coins.iter().find(|coin| coin.outpoint == outpoint) else {
        return WalletError::NoSuchCoin { coin: outpoint };
    };
    let reason = match snapshot.promised.get(&outpoint) {
        _ if wallet.file.state().frozen.contains(&outpoint) => "it is frozen".to_owned(),
        Some(by) => return WalletError::CoinPromised { coin: outpoint, by: *by },
        None => coin.why_not(snapshot.height, wallet.params.coinbase_maturity),
    };
    CoinError { outpoint, reason }.into()
}

/// The way that can spend the most money now (of equal ones the smallest), and the coins that it can spend.
fn best_way(
    policy: &SpendingPolicy,
    ways: Vec<Way>,
    coins: &[OwnedCoin],
    height: Height,
) -> Result<(Way, Vec<OwnedCoin>), PartialError> {
    let mut locks = Vec::new();
    let mut best: Option<(Amount, Way, Vec<OwnedCoin>)> = None;
    for way in ways {
        let mut open = Vec::new();
        for coin in coins {
            match way.time_lock(policy, height, coin.height) {
                Some(opens) => locks.push(opens),
                None => open.push(coin.clone()),
            }
        }
        let value = sum(&open);
        let size = |way: &Way| way.input_size(policy);
        let is_better =
            |(most, known, _): &(Amount, Way, _)| value > *most || (value == *most && size(&way) < size(known));
        if best.as_ref().is_none_or(is_better) {
            best = Some((value, way, open));
        }
    }
    let (_, way, open) = best.ok_or(PartialError::NotMine)?;
    match locks.into_iter().min() {
        Some(opens) if open.is_empty() => Err(PartialError::Locked { opens }),
        _ => Ok((way, open)),
    }
}
