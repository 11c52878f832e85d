//! Which address comes next. A wallet restored from its words stops looking after [`GAP_LIMIT`] addresses in a row that no block has paid. So the gap
//! counts from the last *confirmed* payment: payments that were replaced or forgotten leave no trace.
//!
//! Payment requests are links (like BIP 321): `tallystick:ADDRESS?amount=12.5`.

use core::fmt;
use core::str::FromStr;
use std::collections::BTreeSet;

use tally_primitives::address::{Address, AddressError};
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_primitives::text::is_invisible;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Amount;

use super::{Result, Wallet};
use crate::events::WalletEvent;
use crate::keys::{KeyPath, Keychain};
use crate::ledger::{ChangeSet, GAP_LIMIT, Label, OwnedCoin, Snapshot};

impl Wallet {
    /// The first address that was never paid. It stays the same until somebody pays it.
    pub fn unused_address(&mut self) -> Result<Address> {
        let row = self.file.state().rows.receive;
        let index = match row.next_unused() {
            near if near < self.reach(Keychain::Receive) => near,
            // Payments that were lost have moved the row on. An earlier address will do.
            far => self.unpaid(Keychain::Receive).unwrap_or(far),
        };
        let address = self.address_to_show(index)?;
        self.file.remember(&ChangeSet::revealed(Keychain::Receive, index.saturating_add(1)));
        Ok(address)
    }

    /// The first unpaid address with this label: a request that is shown again stays the same.
    pub fn address_called(&self, label: &Label) -> Option<Address> {
        let paid = self.paid();
        let labels = self.file.state().address_labels.iter();
        let asked = labels.filter(|(_, known)| *known == label).filter_map(|(lock, _)| {
            let path = self.addresses.path_of(lock)?;
            (path.keychain == Keychain::Receive && !paid.contains(&path)).then_some((path.index, *lock))
        });
        asked.min().map(|(_, lock)| self.address_to(lock))
    }

    /// The lock for a payment from this wallet to itself. It was never shown before. Storing the payment, or
    /// [`Wallet::mark_given_out`], marks it as given out. If a wallet restored from the words would not look that far,
    /// it is an older address that was never paid.
    pub fn own_lock(&mut self) -> Result<LockHash> {
        Ok(self.addresses.lock(self.own_path(Keychain::Receive))?)
    }

    /// Marks the addresses that a transaction pays as given out, so that nobody else is asked to pay there.
    pub fn mark_given_out(&mut self, transaction: &Transaction) -> Result<()> {
        self.derive_to(0)?;
        self.file.remember(&self.given_out_by(transaction));
        Ok(())
    }

    /// What [`Wallet::mark_given_out`] changes, as far as the wallet has derived its addresses.
    pub(super) fn given_out_by(&self, transaction: &Transaction) -> ChangeSet {
        let mut changes = ChangeSet::default();
        for path in transaction.outputs.iter().filter_map(|output| self.addresses.path_of(&output.lock)) {
            changes.merge(ChangeSet::revealed(path.keychain, path.index.saturating_add(1)));
        }
        changes
    }

    /// An address that was never shown before.
    pub fn new_address(&mut self) -> Result<Address> {
        // Under the lock, so that two processes never give out the same one.
        let lock = self.lock()?;
        let index = self.file.state().rows.receive.next_new();
        let address = self.address_to_show(index)?;
        self.file.update_locked(&lock, &ChangeSet::revealed(Keychain::Receive, index.saturating_add(1)))?;
        Ok(address)
    }

    pub fn change_lock(&mut self) -> Result<LockHash> {
        Ok(self.addresses.lock(self.own_path(Keychain::Change))?)
    }

    /// The lock for change from `spent`. Coins on change addresses may be spent before they are confirmed. So if a coin in `spent` is from others,
    /// who can still replace their payment, the change goes to another kind of address.
    pub fn lock_back(&mut self, snapshot: &Snapshot, spent: &[OwnedCoin]) -> Result<LockHash> {
        if spent.iter().all(|coin| snapshot.is_safe(coin)) { self.change_lock() } else { self.own_lock() }
    }

    fn address_to_show(&mut self, index: u32) -> Result<Address> {
        if index >= self.reach(Keychain::Receive) {
            self.events.emit(WalletEvent::AddressBeyondGap);
        }
        self.address_at(KeyPath { keychain: Keychain::Receive, index })
    }

    /// The first index that a wallet restored from the words would not look at.
    fn reach(&self, keychain: Keychain) -> u32 {
        match self.ledger.blocks.is_empty() {
            // Before the first look at the chain only the file knows.
            true => self.file.state().rows[keychain].used.saturating_add(GAP_LIMIT),
            false => self.ledger.reach(keychain, GAP_LIMIT),
        }
    }

    /// The next address for payments to itself. It is always within reach of a restored wallet, even if an unconfirmed payment uses the same address.
    pub fn own_path(&self, keychain: Keychain) -> KeyPath {
        let new = self.file.state().rows[keychain].next_new();
        let reach = self.reach(keychain);
        let index = if new < reach { new } else { self.unpaid(keychain).unwrap_or(reach - 1) };
        KeyPath { keychain, index }
    }

    /// The first address within reach that nobody has paid.
    fn unpaid(&self, keychain: Keychain) -> Option<u32> {
        let paid = self.paid();
        (0..self.reach(keychain)).find(|index| !paid.contains(&KeyPath { keychain, index: *index }))
    }

    /// Addresses that were paid: in a block, in the mempool, or by a payment that the wallet remembers.
    fn paid(&self) -> BTreeSet<KeyPath> {
        let mut paid: BTreeSet<KeyPath> = self.ledger.used_addresses().chain(self.waiting.iter().copied()).collect();
        let outputs = self.file.state().book.graph().0.values().flat_map(|stored| &stored.transaction.outputs);
        paid.extend(outputs.filter_map(|output| self.addresses.path_of(&output.lock)));
        paid
    }

    /// The sum of the coins that a wallet restored from the words would not find. They lie beyond a gap that a reorganisation has opened, or on an
    /// address that was given out far ahead.
    pub fn out_of_reach(&self, snapshot: &Snapshot) -> Amount {
        let (receive, change) = (self.reach(Keychain::Receive), self.reach(Keychain::Change));
        let is_far = |coin: &&OwnedCoin| {
            let reach = if coin.path.keychain == Keychain::Receive { receive } else { change };
            coin.height.is_some() && coin.spent_by.is_none() && coin.path.index >= reach
        };
        Amount::checked_sum(snapshot.coins.iter().filter(is_far).map(|coin| coin.value)).unwrap_or_default()
    }
}

const SCHEME: &str = "tallystick:";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PaymentRequest {
    pub address: Address,
    pub amount: Option<Amount>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UriError {
    #[error(transparent)]
    Address(#[from] AddressError),
    #[error("'{text}' in the link is not an amount{}", comma_note(text))]
    Amount { text: String },
    #[error("the link asks for '{name}', which this wallet does not know")]
    Unknown { name: String },
}

fn comma_note(text: &str) -> &'static str {
    if text.contains(',') { ": it has a comma where a point belongs" } else { "" }
}

impl PaymentRequest {
    /// Refuses addresses of other networks.
    pub fn parse_for(text: &str, params: &Params) -> Result<PaymentRequest, UriError> {
        read(text, |address| Address::parse_for(address, params))
    }

    /// The text for a QR code. Capitals need less room, so an address without an amount is in capitals.
    pub fn for_code(&self) -> String {
        match self.amount {
            None => self.address.to_string().to_uppercase(),
            Some(_) => self.to_string(),
        }
    }
}

impl fmt::Display for PaymentRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{SCHEME}{}", self.address)?;
        self.amount.map_or(Ok(()), |amount| write!(f, "?amount={amount}"))
    }
}

impl FromStr for PaymentRequest {
    type Err = UriError;

    /// Reads a link or an address, as people paste it.
    fn from_str(text: &str) -> Result<PaymentRequest, UriError> {
        read(text, Address::parse_pasted)
    }
}

fn read(text: &str, address_of: impl Fn(&str) -> Result<Address, AddressError>) -> Result<PaymentRequest, UriError> {
    let text = text.replace(is_invisible, "");
    let text = text.trim();
    let (address, query) = match text.split_at_checked(SCHEME.len()) {
        Some((scheme, rest)) if scheme.eq_ignore_ascii_case(SCHEME) => {
            // Mail programs and browsers add slashes, as in the address of a page.
            let (address, query) = rest.split_once('?').unwrap_or((rest, ""));
            (address.trim_matches('/'), query)
        }
        _ => (text, ""),
    };
    let mut amount = None;
    for part in query.split('&').filter(|part| !part.is_empty()) {
        let (name, value) = part.split_once('=').unwrap_or((part, ""));
        match name.trim().to_ascii_lowercase().as_str() {
            // A space within an amount may separate it from another number, so it is refused.
            "amount" => {
                let wrong = || UriError::Amount { text: value.to_owned() };
                if amount.is_some() || !value.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
                    return Err(wrong());
                }
                amount = Some(value.parse().map_err(|_| wrong())?);
            }
            name if name.starts_with("req-") => return Err(UriError::Unknown { name: name.to_owned() }),
            // Ignore the rest, such as labels and messages: the payment does not depend on them.
            _ => {}
        }
    }
    Ok(PaymentRequest { address: address_of(address)?, amount })
}

#[cfg(test)]
mod tests;
