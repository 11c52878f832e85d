//! What a wallet knows about policies: its own keys in them, their names, their coins, and which of these it can spend alone (savings after their
//! time lock, an inheritance). The change of payment channels belongs here too: the words lead to it, so every look finds it, in a wallet that was
//! restored too early and in an old copy of the file.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::keys::{PublicKey, SecretKey, Signature};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};

use super::partial::{PartialError, PartialInput, PartialTransaction};
use super::plan::{OtherKeys, key_input};
use super::{Result, Wallet, WalletError};
use crate::events::WalletEvent;
use crate::files::replace::FileLock;
use crate::keys::{KeyPath, Keychain, KeysError};
use crate::ledger::{ChangeSet, CoinStatus, KnownPolicy, OwnedCoin, Snapshot, Withheld, sum};
use crate::policies::{AtHand, Condition, KeyNames, ME, NamedPolicy, PolicyUseError, Way, keys_of, short_text, ways};
use crate::sources::{Nodes, coins_at};

/// A wallet first looks for a key among this many addresses of each row.
const LOOK_AHEAD: u32 = 200;
/// If it is not there, among this many.
const LOOK_FAR: u32 = 2000;

/// A wallet looks for its own keys among this many after the last known one, unless the owner asks for more. A restored wallet does not know how many
/// there were.
pub const POLICY_GAP: u32 = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnKey {
    /// In the row of keys for policies.
    Policy(u32),
    Address(KeyPath),
}

#[derive(Clone, Debug)]
pub struct Funds {
    pub height: Height,
    /// Coins that nodes and owner allow to be spent. Their own policy may still forbid it.
    pub coins: Vec<OwnedCoin>,
    /// Coins of the same owner or policy that may not be spent now.
    pub withheld: Withheld,
}

impl Wallet {
    /// Finds this wallet's own keys among `keys`.
    pub fn own_keys(&mut self, keys: &BTreeSet<PublicKey>) -> Result<BTreeMap<PublicKey, OwnKey>, KeysError> {
        let mut own = BTreeMap::new();
        self.derive_to(0)?;
        for key in keys {
            if let Some(path) = self.addresses.path_of(&SpendingPolicy::Key(*key).hash()) {
                own.insert(*key, OwnKey::Address(path));
            }
        }
        for (index, key) in self.policy_keys_in_reach() {
            if own.len() == keys.len() {
                break;
            }
            if keys.contains(&key) {
                own.insert(key, OwnKey::Policy(index));
            }
        }
        Ok(own)
    }

    /// Derives all addresses up to the gap, so that the wallet recognises them, and at least this many of each row.
    pub(super) fn derive_to(&mut self, least: u32) -> Result<(), KeysError> {
        for keychain in Keychain::ALL {
            let index = self.file.state().rows[keychain].horizon().max(least).saturating_sub(1);
            self.addresses.lock(KeyPath { keychain, index })?;
        }
        Ok(())
    }

    /// Finds the wallet's keys in a transaction. A wallet that never sees a node does not know how many of its addresses are in use. So it looks
    /// further if the transaction spends coins of single keys.
    pub fn recognise(&mut self, partial: &PartialTransaction) -> Result<BTreeMap<PublicKey, OwnKey>, KeysError> {
        let single = |input: &&PartialInput| matches!(input.policy, SpendingPolicy::Key(_));
        let locks: Vec<LockHash> = partial.inputs.iter().filter(single).map(|input| input.spent.lock).collect();
        if !locks.is_empty() {
            self.derive_to(LOOK_AHEAD)?;
            if locks.iter().any(|lock| !self.addresses.contains(lock)) {
                self.derive_to(LOOK_FAR)?;
            }
        }
        self.own_keys(&partial.keys())
    }

    pub fn secret_key(&self, key: OwnKey) -> Result<SecretKey, KeysError> {
        match key {
            OwnKey::Policy(index) => self.account.policy_secret_key(index),
            OwnKey::Address(path) => self.account.secret_key(path),
        }
    }

    /// Signs with all keys of this wallet that the transaction asks for, and returns their number. The caller has shown the transaction to the owner.
    pub fn sign_partial(&mut self, partial: &mut PartialTransaction) -> Result<usize> {
        let own = self.recognise(partial)?;
        for place in own.values() {
            partial.sign(&self.secret_key(*place)?)?;
        }
        Ok(own.len())
    }

    pub fn policies(&self) -> impl Iterator<Item = &KnownPolicy> {
        self.file.state().policies.values()
    }

    pub fn policy_named(&self, name: &str) -> Option<&KnownPolicy> {
        self.policies().find(|known| known.name == name)
    }

    pub fn remember_policy(&mut self, lock: &FileLock, name: &str, named: &NamedPolicy) -> Result<()> {
        let keys = keys_of(&named.policy).into_iter().collect();
        let index = |(key, place)| match place {
            OwnKey::Policy(index) => Some((key, index)),
            OwnKey::Address(_) => None,
        };
        let own: BTreeMap<PublicKey, u32> = self.own_keys(&keys)?.into_iter().filter_map(index).collect();
        // A wallet restored from its words does not know yet that these keys are in use.
        let revealed = own.values().max().map_or(0, |index| index.saturating_add(1));
        let known =
            KnownPolicy { name: name.to_owned(), policy: named.policy.clone(), names: named.names.clone(), own };
        let mut changes = ChangeSet::policy(named.policy.hash(), Some(known));
        changes.policy_keys = revealed;
        self.file.update_locked(lock, &changes)?;
        Ok(())
    }

    /// Forgets a policy unless it holds coins. Returns their sum, including coins that an unconfirmed transaction spends: it may never be confirmed.
    pub fn forget_empty_policy(
        &mut self,
        lock: &FileLock,
        nodes: &mut Nodes,
        policy: &SpendingPolicy,
    ) -> Result<Amount> {
        let (_, coins) = self.policy_coins(nodes, std::slice::from_ref(policy))?;
        let held = sum(&coins);
        if held == Amount::ZERO {
            self.forget_policy(lock, &policy.hash())?;
        }
        Ok(held)
    }

    /// Forgets a policy even if it holds coins.
    pub fn forget_policy(&mut self, lock: &FileLock, policy: &LockHash) -> Result<()> {
        let mut changes = ChangeSet::policy(*policy, None);
        // Only this policy may say which key `me` is. It must stay the same key.
        changes.me = self.me();
        self.file.update_locked(lock, &changes)?;
        Ok(())
    }

    pub fn key_names(&self) -> KeyNames {
        let mut names = KeyNames::default();
        self.policies().for_each(|known| names.learn(&known.names));
        names
    }

    /// The wallet's name for an address: `this wallet`, or the name of a policy. Knows the addresses up to the gap after [`Wallet::own_keys`].
    pub fn name_of_lock(&self, lock: &LockHash) -> Option<String> {
        match self.addresses.path_of(lock) {
            Some(_) => Some("this wallet".to_owned()),
            None => self.file.state().policies.get(lock).map(|known| known.name.clone()),
        }
    }

    pub fn address_to(&self, lock: LockHash) -> Address {
        Address::new(self.params.address_prefix.clone(), lock)
    }

    /// Returns the tip's height and the coins of these policies, whose paths mean nothing. Asks no node if there are no policies.
    pub fn policy_coins(&self, nodes: &mut Nodes, policies: &[SpendingPolicy]) -> Result<(Height, Vec<OwnedCoin>)> {
        let locks: BTreeSet<LockHash> = policies.iter().map(SpendingPolicy::hash).collect();
        if locks.is_empty() {
            return Ok(Default::default());
        }
        let answer = coins_at(nodes, &self.addresses_of(&locks))?;
        let path = KeyPath { keychain: Keychain::Receive, index: 0 };
        let coins = answer.utxos.into_iter().filter(|utxo| locks.contains(&utxo.address.lock));
        Ok((answer.height, coins.map(|utxo| OwnedCoin::from_utxo(utxo, path)).collect()))
    }

    /// The coins of a policy that only the policy itself may keep from being spent. Coins of transactions that will be `replaced` count as unspent.
    pub fn available_policy_coins(
        &self,
        nodes: &mut Nodes,
        policy: &SpendingPolicy,
        replaced: &[Txid],
    ) -> Result<Funds> {
        let (height, found) = self.policy_coins(nodes, std::slice::from_ref(policy))?;
        let frozen = &self.file.state().frozen;
        // A payment that no node accepts now keeps its coins, unless it is the one that will be replaced.
        let reserved = self.review().reserved();
        let is_promised = |outpoint: &OutPoint| reserved.get(outpoint).is_some_and(|by| !replaced.contains(by));
        let (mut coins, mut withheld, mut waiting) = (Vec::new(), Vec::new(), Vec::new());
        for coin in found {
            match coin.status(height, self.params.coinbase_maturity) {
                CoinStatus::Confirmed if is_promised(&coin.outpoint) => {}
                CoinStatus::Confirmed if frozen.contains(&coin.outpoint) => withheld.push(coin),
                CoinStatus::Confirmed => coins.push(coin),
                CoinStatus::Spent { by } if replaced.contains(&by) && coin.height.is_some() => coins.push(coin),
                CoinStatus::Spent { .. } => {}
                CoinStatus::Pending | CoinStatus::Immature { .. } => waiting.push(coin),
            }
        }
        Ok(Funds { height, coins, withheld: Withheld { frozen: sum(&withheld), waiting: sum(&waiting) } })
    }

    /// A new public key for a policy with others. Warns if a wallet restored from the words would not look this far.
    pub fn new_policy_key(&mut self) -> Result<PublicKey> {
        let lock = self.lock()?;
        let index = self.file.state().policy_keys;
        let key = self.account.policy_key(index)?;
        let changes = ChangeSet { policy_keys: index.saturating_add(1), ..ChangeSet::default() };
        self.file.update_locked(&lock, &changes)?;
        self.warn_beyond_gap(index);
        Ok(key)
    }

    /// After a restore the owner adds the policies again, which raises the number of known keys. So the gap counts from the last key in a policy.
    fn warn_beyond_gap(&self, index: u32) {
        let in_use = self.policies().flat_map(|known| known.own.values()).max();
        let first_beyond = in_use.map_or(0, |last| last.saturating_add(1)).saturating_add(POLICY_GAP);
        if index >= first_beyond {
            self.events.emit(WalletEvent::PolicyKeyBeyondGap { index });
        }
    }

    /// The keys for policies that the wallet recognises, with their numbers.
    pub(super) fn policy_keys_in_reach(&self) -> impl Iterator<Item = (u32, PublicKey)> {
        let count = self.file.state().policy_keys.saturating_add(self.file.state().policy_gap.max(POLICY_GAP));
        (0..count).map_while(|index| Some((index, self.account.policy_key(index).ok()?)))
    }

    /// The names for reading a policy: those in all policies, and [`ME`] for a key of this wallet.
    pub fn known_names(&self) -> Result<KeyNames, KeysError> {
        let mut names = self.key_names();
        let me = self.me().unwrap_or(self.file.state().policy_keys);
        names.set_me(Some(self.account.policy_key(me)?));
        Ok(names)
    }

    /// The number of the key that [`ME`] stands for. `None` in a file of version 0.1.0 that has not used it yet.
    ///
    /// A remembered policy may have another key under that name, because its text comes from another copy of the wallet. Then the owner means that
    /// copy's key.
    pub(super) fn me(&self) -> Option<u32> {
        let chosen = self.file.state().me;
        let called_me = |known: &KnownPolicy| known.own.get(&known.names.key(ME)?).copied();
        let called: Vec<u32> = self.policies().filter_map(called_me).collect();
        match chosen {
            Some(me) if called.contains(&me) => Some(me),
            _ => called.first().copied().or(chosen),
        }
    }

    /// Decides which key [`ME`] stands for, if an older version has not done so: the next new key, which is then never given to others.
    ///
    /// If the file cannot be written, the decision stays in memory until the next change: showing an address needs no disk.
    pub fn decide_me(&mut self, lock: &FileLock) {
        if self.file.state().me.is_some() {
            return;
        }
        let known = self.me();
        let me = known.unwrap_or(self.file.state().policy_keys);
        let changes = ChangeSet { me: Some(me), policy_keys: me.saturating_add(1), ..ChangeSet::default() };
        let _ = self.file.update_locked(lock, &changes);
        if known.is_none() {
            self.warn_beyond_gap(me);
        }
    }

    /// The coins of the policy `name` that this wallet can spend alone in the next block. Coins of transactions that will be `replaced` count as
    /// unspent. Others may have to sign a replacement too, as they did with the payment.
    ///
    /// Fails if others must sign a new payment, or if all coins are still locked.
    pub fn spendable_under(&mut self, nodes: &mut Nodes, name: &str, replaced: &[Txid]) -> Result<SpendableCoins> {
        let unknown = || PolicyUseError::Unknown { name: name.to_owned() };
        let known = self.policy_named(name).ok_or_else(unknown)?.clone();
        let own = self.own_keys(&keys_of(&known.policy).into_iter().collect())?;
        let policy = known.policy;
        let signature = |key: &PublicKey| own.contains_key(key).then(|| Signature::from_bytes([0; 64]));
        // What others must add after all own keys have signed. Time locks do not count.
        let needs_others = |way: &Way| -> Vec<Condition> {
            let lacks = way.lacks(&policy, &AtHand { signature: &signature, ..AtHand::NOTHING });
            lacks.into_iter().filter(|condition| !condition.is_time_lock()).collect()
        };
        let (alone, others): (Vec<Way>, Vec<Way>) =
            ways(&policy).into_iter().partition(|way| needs_others(way).is_empty());
        let missing = alone.is_empty().then(|| {
            let missing = others.iter().map(|way| Condition::list(&needs_others(way), &known.names));
            missing.collect::<Vec<_>>().join("; or ")
        });
        if let Some(missing) = missing.clone().filter(|_| replaced.is_empty()) {
            return Err(PolicyUseError::NotAlone { name: name.to_owned(), missing }.into());
        }
        let ways = if missing.is_none() { alone } else { others };
        let Funds { height: tip, coins, mut withheld } = self.available_policy_coins(nodes, &policy, replaced)?;
        let (way, open) = best_way(&policy, ways, &coins, tip.next())?;
        let locked = sum(&coins).checked_sub(sum(&open)).unwrap_or_default();
        withheld.waiting = withheld.waiting.checked_add(locked).unwrap_or(withheld.waiting);
        let is_relative = |condition: &Condition| matches!(condition, Condition::BlocksAfterCoin(_));
        // Whether a new coin would have to wait.
        let change_to = match way.lacks(&policy, &AtHand::NOTHING).iter().any(is_relative) {
            // Not a change address: until the payment is confirmed, others who may spend the coins can replace it.
            true => self.own_lock()?,
            false => policy.hash(),
        };
        let key = |(key, place): (PublicKey, OwnKey)| Ok((key, self.secret_key(place)?));
        let keys = own.into_iter().map(key).collect::<Result<_>>()?;
        Ok(SpendableCoins {
            title: Some(format!("{name}: {}", short_text(&policy, &known.names))),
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

    /// The wallet's own coins that may be spent now.
    pub fn own_spendable(&mut self, snapshot: &Snapshot) -> Result<SpendableCoins> {
        Ok(SpendableCoins {
            title: None,
            coins: self.spendable(snapshot),
            withheld: self.withheld(snapshot),
            input_size: key_input(),
            change_to: self.change_lock()?,
            missing: None,
            signer: None,
        })
    }

    /// Remembers the policies that hold the change of channels, and returns the names of the new ones. Forgets those that it has named and that are
    /// empty. Without a node it finds nothing, and the next look tries again.
    pub(super) fn find_rests(&self, nodes: &mut Nodes, changes: &mut ChangeSet) -> Vec<String> {
        if nodes.light_client().is_some() {
            return Vec::new();
        }
        let keys: Vec<(u32, PublicKey)> = self.policy_keys_in_reach().collect();
        let policies: Vec<SpendingPolicy> = keys.iter().map(|(_, key)| change_policy(*key)).collect();
        let Ok((_, coins)) = self.policy_coins(nodes, &policies) else { return Vec::new() };
        let held: BTreeSet<LockHash> = coins.iter().map(|coin| coin.lock).collect();
        let mut found = Vec::new();
        for ((index, key), policy) in keys.into_iter().zip(policies) {
            let lock = policy.hash();
            let name = format!("rest-{:.8}", lock.to_string());
            match self.file.state().policies.get(&lock) {
                None if held.contains(&lock) => {
                    let known = KnownPolicy {
                        name: name.clone(),
                        policy,
                        names: KeyNames::default(),
                        own: [(key, index)].into(),
                    };
                    changes.merge(ChangeSet::policy(lock, Some(known)));
                    changes.policy_keys = changes.policy_keys.max(index.saturating_add(1));
                    found.push(name);
                }
                Some(known) if known.name == name && !held.contains(&lock) => {
                    changes.merge(ChangeSet::policy(lock, None));
                }
                _ => {}
            }
        }
        found
    }
}

/// Coins that this wallet can spend alone: its own, or those of a policy.
#[derive(Debug)]
pub struct SpendableCoins {
    /// The policy's name and text.
    pub title: Option<String>,
    /// The coins that can be spent in the next block.
    pub coins: Vec<OwnedCoin>,
    /// The others, which cannot be spent now.
    pub withheld: Withheld,
    /// The size of an input that spends one of the coins.
    pub input_size: usize,
    /// The lock that receives the change: the policy, unless the change would have to wait there again.
    pub change_to: LockHash,
    /// What others must add; `None` if this wallet can spend the coins alone.
    pub missing: Option<String>,
    /// The keys of the policy; `None` for the wallet's own coins.
    pub signer: Option<OtherKeys>,
}

impl SpendableCoins {
    /// The coins that the owner named. Fails if one of them cannot be spent, and `why_not` explains it.
    pub fn named_coins(&self, names: &[OutPoint], why_not: impl Fn(OutPoint) -> WalletError) -> Result<Vec<OwnedCoin>> {
        let find = |name: &OutPoint| self.coins.iter().find(|coin| coin.outpoint == *name).cloned();
        names.iter().map(|name| find(name).ok_or_else(|| why_not(*name))).collect()
    }

    /// Whether the change stays under the policy.
    pub fn keeps_change(&self) -> bool {
        self.signer.as_ref().is_some_and(|signer| signer.policies.contains_key(&self.change_to))
    }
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
            |(most, known, _): &(Amount, Way, _)| value > *most || value == *most && size(&way) < size(known);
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

/// The policy of the channel's change: `payer and older(1 blocks)`. Nothing can spend the change until a block has it. Otherwise the payer could
/// attach as many transactions to the last one as nodes accept, and leave no room for the receiver's transaction that speeds it up.
///
/// It depends on the payer's key alone, so the payer's words are enough to find the change.
pub fn change_policy(payer: PublicKey) -> SpendingPolicy {
    let of = vec![SpendingPolicy::Key(payer), SpendingPolicy::Older(1)];
    SpendingPolicy::Threshold { required: 2, of }
}
