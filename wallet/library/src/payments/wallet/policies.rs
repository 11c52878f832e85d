//! What a wallet knows about policies: its own keys in them, their names and their coins.

use std::collections::{BTreeMap, BTreeSet};

use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::keys::{PublicKey, SecretKey};
use tally_primitives::params::Params;
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::units::{Amount, Height};
use tally_wallet_core::keys::{KeyPath, Keychain, KeysError, messages};
use tally_wallet_core::ledger::{ChangeSet, KnownPolicy, OwnedCoin, sum};
use tally_wallet_core::policies::{KeyNames, ME, NamedPolicy, PolicyUseError, keys_of};

use super::Wallet;
use crate::events::WalletEvent;
use crate::files::replace::FileLock;
use crate::payments::Result;
use crate::payments::partial::{PartialInput, PartialTransaction};
use crate::sources::{Nodes, coins_at};

/// A wallet first looks for a key among this many addresses of each keychain.
const LOOK_AHEAD: u32 = 200;
/// If it is not there, among this many.
const LOOK_FAR: u32 = 2000;

/// A wallet looks for its own keys among this many after the last known one, unless the owner asks for more. A restored wallet does not know how many
/// there were.
pub const POLICY_GAP: u32 = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnKey {
    /// In the keychain for policies.
    Policy(u32),
    Address(KeyPath),
}

impl Wallet {
    /// Finds this wallet's own keys among `keys`.
    pub fn own_keys(&mut self, keys: &BTreeSet<PublicKey>) -> Result<BTreeMap<PublicKey, OwnKey>, KeysError> {
        let mut own = BTreeMap::new();
        self.derive_to(0)?;
        for key in keys {
            if let Some(path) = self.chain.addresses.path_of(&SpendingPolicy::Key(*key).hash()) {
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

    /// Finds the wallet's keys in a transaction. A wallet that never sees a node does not know how many of its addresses are in use. So it looks
    /// further if the transaction spends coins of single keys.
    pub fn recognise(&mut self, partial: &PartialTransaction) -> Result<BTreeMap<PublicKey, OwnKey>, KeysError> {
        let single = |input: &&PartialInput| matches!(input.policy, SpendingPolicy::Key(_));
        let locks: Vec<LockHash> = partial.inputs.iter().filter(single).map(|input| input.spent.lock).collect();
        self.look_ahead_for(&locks)?;
        self.own_keys(&partial.keys())
    }

    /// The wallet's key for the address of a single key. It looks as far as [`Wallet::recognise`] does.
    pub fn key_of(&mut self, lock: LockHash) -> Result<Option<OwnKey>, KeysError> {
        self.look_ahead_for(&[lock])?;
        if let Some(path) = self.chain.addresses.path_of(&lock) {
            return Ok(Some(OwnKey::Address(path)));
        }

        let found = self.policy_keys_in_reach().find(|(_, key)| SpendingPolicy::Key(*key).hash() == lock);
        Ok(found.map(|(index, _)| OwnKey::Policy(index)))
    }

    fn look_ahead_for(&mut self, locks: &[LockHash]) -> Result<(), KeysError> {
        if !locks.is_empty() {
            self.derive_to(LOOK_AHEAD)?;
        }
        if locks.iter().any(|lock| !self.is_mine(lock)) {
            self.derive_to(LOOK_FAR)?;
        }
        Ok(())
    }

    pub(crate) fn secret_key(&self, key: OwnKey) -> Result<SecretKey, KeysError> {
        match key {
            OwnKey::Policy(index) => self.account.policy_secret_key(index),
            OwnKey::Address(path) => self.account.secret_key(path),
        }
    }

    pub fn sign_message(&self, key: OwnKey, message: &[u8]) -> Result<String, KeysError> {
        Ok(messages::sign(&self.secret_key(key)?, message))
    }

    /// Signs with all keys of this wallet that the transaction asks for, and returns their number. The caller has shown the transaction to the owner.
    pub(crate) fn sign_partial(&mut self, partial: &mut PartialTransaction) -> Result<usize> {
        let own = self.recognise(partial)?;
        for place in own.values() {
            partial.sign(&self.secret_key(*place)?)?;
        }
        Ok(own.len())
    }

    pub fn policies(&self) -> impl Iterator<Item = &KnownPolicy> {
        self.file.state().policies.values()
    }

    /// Whether a lock is an address of this wallet or one of its policies.
    pub fn is_mine_or_policy(&self, lock: &LockHash) -> bool {
        self.is_mine(lock) || self.file.state().policies.contains_key(lock)
    }

    pub fn policy_named(&self, name: &str) -> Result<&KnownPolicy, PolicyUseError> {
        self.policies()
            .find(|known| known.name == name)
            .ok_or_else(|| PolicyUseError::Unknown { name: name.to_owned() })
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
        match self.chain.addresses.path_of(lock) {
            Some(_) => Some("this wallet".to_owned()),
            None => self.file.state().policies.get(lock).map(|known| known.name.clone()),
        }
    }

    /// Returns the tip's height and the coins of these policies, whose paths mean nothing. Asks no node if there are no policies.
    pub fn policy_coins(&self, nodes: &mut Nodes, policies: &[SpendingPolicy]) -> Result<(Height, Vec<OwnedCoin>)> {
        coins_of_policies(policies, nodes, &self.params)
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
    fn me(&self) -> Option<u32> {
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
}

/// [`Wallet::policy_coins`] for a caller without an open wallet.
pub(crate) fn coins_of_policies(
    policies: &[SpendingPolicy],
    nodes: &mut Nodes,
    params: &Params,
) -> Result<(Height, Vec<OwnedCoin>)> {
    let locks: BTreeSet<LockHash> = policies.iter().map(SpendingPolicy::hash).collect();
    if locks.is_empty() {
        return Ok(Default::default());
    }

    let addresses = Vec::from_iter(locks.iter().map(|lock| Address::new(params.address_prefix.clone(), *lock)));
    let answer = coins_at(nodes, &addresses)?;

    let path = KeyPath { keychain: Keychain::Receive, index: 0 };
    let coins = answer.utxos.into_iter().filter(|utxo| locks.contains(&utxo.address.lock));
    Ok((answer.height, coins.map(|utxo| OwnedCoin::from_utxo(utxo, path)).collect()))
}
