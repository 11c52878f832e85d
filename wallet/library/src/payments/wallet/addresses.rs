//! Which addresses are the wallet's, and which one comes next.
//!
//! Another copy of the wallet, such as a watch-only one, stops looking after [`RESTORE_GAP`] unused receiving addresses
//! in a row, and after [`GAP_LIMIT`] for change. So the wallet stays within these gaps, unless its owner asks for a new
//! address. Both gaps count from the last *confirmed* payment, because payments that were replaced or forgotten leave no
//! trace.

use std::collections::BTreeSet;

use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Amount;
use tally_wallet_core::keys::{KeyPath, Keychain, KeysError};
use tally_wallet_core::ledger::{ChangeSet, GAP_LIMIT, Label, OwnedCoin, RESTORE_GAP, Snapshot};
use tally_wallet_core::orders::Terms;

use super::Wallet;
use crate::events::WalletEvent;
use crate::payments::Result;

/// Recognising addresses.
impl Wallet {
    /// Knows only the addresses that the wallet has derived: after a sync, all up to the gap.
    pub fn is_mine(&self, lock: &LockHash) -> bool {
        self.chain.addresses.contains(lock)
    }

    pub fn is_change(&self, lock: &LockHash) -> bool {
        self.chain.addresses.path_of(lock).is_some_and(|path| path.keychain == Keychain::Change)
    }

    /// The path of an address, if it is one of the wallet's.
    pub fn path_of(&mut self, lock: &LockHash) -> Result<Option<KeyPath>> {
        self.derive_to(0)?;
        Ok(self.known_path_of(lock))
    }

    /// Among the addresses that the wallet has derived so far.
    pub(crate) fn known_path_of(&self, lock: &LockHash) -> Option<KeyPath> {
        self.chain.addresses.path_of(lock)
    }

    pub fn address_at(&mut self, path: KeyPath) -> Result<Address> {
        Ok(self.chain.addresses.address(path)?)
    }

    pub fn address_to(&self, lock: LockHash) -> Address {
        Address::new(self.params.address_prefix.clone(), lock)
    }

    pub(in crate::payments) fn addresses_of(&self, locks: &BTreeSet<LockHash>) -> Vec<Address> {
        locks.iter().map(|lock| self.address_to(*lock)).collect()
    }

    /// Derives the known addresses and the next [`GAP_LIMIT`], so that the wallet recognises them without a sync, and at
    /// least this many of each keychain.
    pub(super) fn derive_to(&mut self, least: u32) -> Result<(), KeysError> {
        for keychain in Keychain::ALL {
            let index = self.file.state().rows[keychain].horizon().max(least).saturating_sub(1);
            self.chain.addresses.lock(KeyPath { keychain, index })?;
        }
        Ok(())
    }

    pub fn used_addresses(&self, snapshot: &Snapshot) -> BTreeSet<KeyPath> {
        let waiting = snapshot.waiting.iter().flat_map(|record| record.paths.iter().copied());
        self.chain.ledger.used_addresses().chain(waiting).collect()
    }

    pub fn terms_of(&self, transaction: &Transaction) -> Terms {
        Terms::of(transaction, None, |lock| self.is_change(lock), &self.params.address_prefix)
    }

    pub fn pays_others(&self, terms: &Terms) -> bool {
        terms.recipients.iter().any(|recipient| !self.is_mine(&recipient.to))
    }
}

/// Giving out addresses.
impl Wallet {
    /// The address for payers without a label. It stays the same until it is paid or gets a label, and the next one was
    /// never shown before. A restored wallet always finds it.
    ///
    /// A payment gets the label of its address, so a labelled address must go to one payer only. The file stores the
    /// index, because the counts of paid and shown addresses cannot tell it once a later address is paid first. So two
    /// copies of a wallet may show different addresses.
    pub fn current_address(&mut self) -> Result<Address> {
        // If possible under the lock, so that no other process gives out the same one.
        let _lock = self.file.try_lock();
        self.file.refresh()?;
        self.derive_to(0)?;

        let keychain = self.file.state().rows.receive;
        let reach = self.reach(Keychain::Receive);

        // Earlier versions labelled the very address that they showed to everybody. An upgrade does not change it.
        let inherited = KeyPath { keychain: Keychain::Receive, index: keychain.next_unused() };
        if self.file.current_address().is_none() && inherited.index < reach && self.has_label(inherited) {
            self.events.emit(WalletEvent::AddressHasLabel);
            return self.address_at(inherited);
        }

        let paid = self.paid();
        // Without a node, the wallet may only know which address was the last to be paid.
        let may_be_paid = |index: u32| match self.chain.ledger.blocks.is_empty() {
            true => index < keychain.used,
            false => index + 1 == keychain.used,
        };

        let shown = self.file.current_address().unwrap_or(inherited.index);
        let mut candidates = vec![shown];
        candidates.extend(keychain.next_new()..reach);
        candidates.retain(|index| *index < reach && !may_be_paid(*index));

        let mut free = None;
        for index in candidates {
            let path = KeyPath { keychain: Keychain::Receive, index };
            let lock = self.chain.addresses.lock(path)?;
            if !paid.contains(&path) && !self.file.state().address_labels.contains_key(&lock) {
                free = Some(path);
                break;
            }
        }

        let Some(path) = free else {
            self.events.emit(WalletEvent::AddressReused);
            return self.address_at(self.path_to_reuse(Keychain::Receive));
        };
        if let Err(error) = self.file.remember_current_address(path.index) {
            self.events.emit(WalletEvent::AddressNotSaved(error));
        }
        self.address_at(path)
    }

    /// The first unpaid address with this label, so that a request can be shown again. For a new label, it is a new one.
    pub fn address_for(&mut self, label: &Label) -> Result<Address> {
        let _lock = self.lock()?;
        self.derive_to(0)?;
        self.address_called(label).map_or_else(|| self.new_address(Some(label)), Ok)
    }

    fn address_called(&self, label: &Label) -> Option<Address> {
        let paid = self.paid();
        let labels = self.file.state().address_labels.iter();
        let asked = labels.filter(|(_, known)| *known == label).filter_map(|(lock, _)| {
            let path = self.chain.addresses.path_of(lock)?;
            (path.keychain == Keychain::Receive && !paid.contains(&path)).then_some((path.index, *lock))
        });
        asked.min().map(|(_, lock)| self.address_to(lock))
    }

    /// The lock for a payment from this wallet to itself. It was never shown before. Storing the payment, or
    /// [`Wallet::mark_given_out`], marks it as given out. If another copy of the wallet would not look that far, it is
    /// an older address.
    pub(crate) fn own_lock(&mut self) -> Result<LockHash> {
        Ok(self.chain.addresses.lock(self.own_path(Keychain::Receive))?)
    }

    /// Marks the addresses that a transaction pays as given out, so that nobody else is asked to pay there.
    pub(crate) fn mark_given_out(&mut self, transaction: &Transaction) -> Result<()> {
        self.derive_to(0)?;
        self.file.remember(&self.given_out_by(transaction));
        Ok(())
    }

    /// What [`Wallet::mark_given_out`] changes, as far as the wallet has derived its addresses.
    pub(in crate::payments) fn given_out_by(&self, transaction: &Transaction) -> ChangeSet {
        let mut changes = ChangeSet::default();
        for path in transaction.outputs.iter().filter_map(|output| self.chain.addresses.path_of(&output.lock)) {
            changes.merge(ChangeSet::revealed(path.keychain, path.index.saturating_add(1)));
        }
        changes
    }

    /// An address that was never shown before.
    pub fn new_address(&mut self, label: Option<&Label>) -> Result<Address> {
        // Under the lock, so that two processes never give out the same one.
        let lock = self.lock()?;

        // Imported labels show which addresses another copy of the wallet has given out.
        let mut path = KeyPath { keychain: Keychain::Receive, index: self.file.state().rows.receive.next_new() };
        while self.file.state().address_labels.contains_key(&self.chain.addresses.lock(path)?) {
            path.index += 1;
        }
        if path.index >= self.reach_of_restore(Keychain::Receive) {
            self.events.emit(WalletEvent::AddressBeyondGap);
        }

        let address = self.address_at(path)?;
        let mut changes = ChangeSet::revealed(Keychain::Receive, path.index.saturating_add(1));
        changes.merge(ChangeSet::label_address(address.lock, label.cloned()));
        self.file.update_locked(&lock, &changes)?;
        Ok(address)
    }

    pub(crate) fn change_lock(&mut self) -> Result<LockHash> {
        Ok(self.chain.addresses.lock(self.own_path(Keychain::Change))?)
    }

    /// The lock for change from `spent`. Coins on change addresses may be spent before they are confirmed. So if a coin in `spent` is from others,
    /// who can still replace their payment, the change goes to another kind of address.
    pub fn lock_back(&mut self, snapshot: &Snapshot, spent: &[OwnedCoin]) -> Result<LockHash> {
        if spent.iter().all(|coin| snapshot.is_safe(coin)) { self.change_lock() } else { self.own_lock() }
    }

    /// The first index that a wallet restored from the recovery phrase would not look at.
    fn reach_of_restore(&self, keychain: Keychain) -> u32 {
        match self.chain.ledger.blocks.is_empty() {
            // Before the first look at the chain only the file knows.
            true => self.file.state().rows[keychain].used.saturating_add(RESTORE_GAP),
            false => self.chain.ledger.reach(keychain, RESTORE_GAP),
        }
    }

    /// The first index that the later syncs of such a wallet would not look at.
    fn reach(&self, keychain: Keychain) -> u32 {
        match keychain {
            Keychain::Receive => self.reach_of_restore(keychain),
            Keychain::Change => self.reach_of_restore(keychain) - (RESTORE_GAP - GAP_LIMIT),
        }
    }

    /// The next address for payments to itself. It is always within reach of a restored wallet, even if an unconfirmed payment uses the same address.
    pub fn own_path(&self, keychain: Keychain) -> KeyPath {
        let new = self.file.state().rows[keychain].next_new();
        self.unlabelled(keychain, new).next().unwrap_or_else(|| self.path_to_reuse(keychain))
    }

    /// The address within reach whose reuse does the least harm. A paid one costs privacy, but one with a label would
    /// book the payment as somebody else's.
    fn path_to_reuse(&self, keychain: Keychain) -> KeyPath {
        let paid = self.paid();
        let unpaid = self.unlabelled(keychain, 0).find(|path| !paid.contains(path));
        let last = KeyPath { keychain, index: self.reach(keychain) - 1 };
        unpaid.or_else(|| self.unlabelled(keychain, 0).last()).unwrap_or(last)
    }

    /// The addresses within reach that have no label, from the index `first` on.
    fn unlabelled(&self, keychain: Keychain, first: u32) -> impl Iterator<Item = KeyPath> {
        let paths = (first..self.reach(keychain)).map(move |index| KeyPath { keychain, index });
        paths.filter(|path| !self.has_label(*path))
    }

    fn has_label(&self, path: KeyPath) -> bool {
        self.chain.addresses.known_lock(path).is_some_and(|lock| self.file.state().address_labels.contains_key(&lock))
    }

    /// Addresses that were paid: in a block, in the mempool, or by a payment that the wallet remembers.
    fn paid(&self) -> BTreeSet<KeyPath> {
        let mut paid: BTreeSet<KeyPath> =
            self.chain.ledger.used_addresses().chain(self.chain.used_in_mempool.iter().copied()).collect();
        let outputs = self.file.state().book.graph().0.values().flat_map(|stored| &stored.transaction.outputs);
        paid.extend(outputs.filter_map(|output| self.chain.addresses.path_of(&output.lock)));
        paid
    }

    /// The sum of the coins that a wallet restored from the words would not find. They lie beyond a gap that a reorganisation has opened, or on an
    /// address that was given out far ahead.
    pub fn out_of_reach(&self, snapshot: &Snapshot) -> Amount {
        let receive = self.reach_of_restore(Keychain::Receive);
        let change = self.reach_of_restore(Keychain::Change);

        let is_far = |coin: &&OwnedCoin| {
            let reach = if coin.path.keychain == Keychain::Receive { receive } else { change };
            coin.height.is_some() && coin.spent_by.is_none() && coin.path.index >= reach
        };
        Amount::checked_sum(snapshot.coins.iter().filter(is_far).map(|coin| coin.value)).unwrap_or_default()
    }
}
