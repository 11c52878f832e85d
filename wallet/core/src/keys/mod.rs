//! From words to keys: BIP 39 words, BIP 32 derivation, and the path of every key (like BIP 86).
//!
//! The account `m/86'/coin'/0'`, from which all keys of a wallet come: public keys without touching a secret, secret keys one at a time. Its extended
//! public key is enough to watch every address, and to spend from none.

/// Keeps what is in a type out of debugging texts.
#[macro_export]
macro_rules! hide_in_debug {
    ($($name:ident),+) => {$(
        impl core::fmt::Debug for $name {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                f.write_str(concat!(stringify!($name), "(…)"))
            }
        }
    )+};
}
pub use crate::hide_in_debug;

pub mod messages;
pub mod words;

use core::fmt;
use core::ops::{Index, IndexMut};
use core::str::FromStr;
use std::collections::BTreeMap;

use bip32::{ChildNumber, ExtendedKey, ExtendedPrivateKey, ExtendedPublicKey, Prefix, PrivateKey, PrivateKeyBytes};
use serde::{Deserialize, Serialize};
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::hash::LockHash;
use tally_primitives::keys::{PublicKey, SecretKey};
use tally_primitives::spending::SpendingPolicy;
use zeroize::Zeroizing;

pub use words::{Seed, Words, WordsError};

/// Addresses with this prefix hold real money.
const MAINNET_PREFIX: &str = "tally";

/// The coin's number in the path (SLIP 44). So wallets of different networks share no key, even with the same words.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CoinType(u32);

impl CoinType {
    /// Real money. The number is the network's port; it is not registered with SLIP 44, but no registered coin has it.
    pub(crate) const MAINNET: CoinType = CoinType(9740);
    /// SLIP 44 has one number for all test networks.
    pub const TESTNETS: CoinType = CoinType(1);

    pub const fn number(self) -> u32 {
        self.0
    }
}

impl From<&AddressPrefix> for CoinType {
    fn from(prefix: &AddressPrefix) -> CoinType {
        match prefix.as_str() {
            MAINNET_PREFIX => CoinType::MAINNET,
            _ => CoinType::TESTNETS,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Keychain {
    Receive,
    /// Change addresses. Nobody else sees one before it is paid.
    Change,
}

impl Keychain {
    pub const ALL: [Keychain; 2] = [Keychain::Receive, Keychain::Change];

    pub const fn number(self) -> u32 {
        match self {
            Keychain::Receive => 0,
            Keychain::Change => 1,
        }
    }
}

/// Something for each row of addresses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Both<T> {
    pub receive: T,
    pub change: T,
}

impl<T> Index<Keychain> for Both<T> {
    type Output = T;

    fn index(&self, keychain: Keychain) -> &T {
        match keychain {
            Keychain::Receive => &self.receive,
            Keychain::Change => &self.change,
        }
    }
}

impl<T> IndexMut<Keychain> for Both<T> {
    fn index_mut(&mut self, keychain: Keychain) -> &mut T {
        match keychain {
            Keychain::Receive => &mut self.receive,
            Keychain::Change => &mut self.change,
        }
    }
}

/// The path of a key below the account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct KeyPath {
    pub keychain: Keychain,
    /// From 0 to 2^31 - 1.
    pub index: u32,
}

impl fmt::Display for KeyPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.keychain.number(), self.index)
    }
}

pub struct Addresses {
    prefix: AddressPrefix,
    /// The parent keys of both rows.
    keys: Both<XPub>,
    /// Derived so far.
    locks: Both<Vec<LockHash>>,
    paths: BTreeMap<LockHash, KeyPath>,
}

impl Addresses {
    pub fn new(account: &Account, prefix: AddressPrefix) -> Addresses {
        Addresses::with_locks(account, prefix, Both::default())
    }

    pub fn with_locks(account: &Account, prefix: AddressPrefix, locks: Both<Vec<LockHash>>) -> Addresses {
        let row = |keychain| (0..).zip(&locks[keychain]).map(move |(index, lock)| (*lock, KeyPath { keychain, index }));
        let paths = Keychain::ALL.into_iter().flat_map(row).collect();
        let Both { receive, change } = &account.rows;
        let keys = Both { receive: receive.public.clone(), change: change.public.clone() };
        Addresses { prefix, keys, locks, paths }
    }

    pub fn locks(&self) -> &Both<Vec<LockHash>> {
        &self.locks
    }

    /// `None` if the lock at `path` is not derived yet.
    pub fn known_lock(&self, path: KeyPath) -> Option<LockHash> {
        self.locks[path.keychain].get(usize::try_from(path.index).ok()?).copied()
    }

    /// Derives the lock at `path`, and all before it.
    pub fn lock(&mut self, path: KeyPath) -> Result<LockHash, KeysError> {
        let row = &mut self.locks[path.keychain];
        let wanted = usize::try_from(path.index).map_err(|_| KeysError::IndexOutOfRange { path })?;
        while row.len() <= wanted {
            let index = u32::try_from(row.len()).map_err(|_| KeysError::IndexOutOfRange { path })?;
            let next = KeyPath { keychain: path.keychain, index };
            let lock = SpendingPolicy::Key(public_child(row_at(&self.keys, next)?, index)?).hash();
            row.push(lock);
            self.paths.insert(lock, next);
        }
        Ok(row[wanted])
    }

    pub fn address(&mut self, path: KeyPath) -> Result<Address, KeysError> {
        Ok(Address::new(self.prefix.clone(), self.lock(path)?))
    }

    /// `None` if the lock is not the wallet's, or not derived yet.
    pub fn path_of(&self, lock: &LockHash) -> Option<KeyPath> {
        self.paths.get(lock).copied()
    }

    /// Knows only the locks that are derived so far.
    pub fn contains(&self, lock: &LockHash) -> bool {
        self.paths.contains_key(lock)
    }
}

// An account key is no secret, but it reveals all payments.
hide_in_debug!(Account, AccountKey, Addresses, Backup);

/// BIP 86: single keys with Schnorr signatures. (Tallystick uses the key as it is, without Taproot's tweak.)
const PURPOSE: u32 = 86;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeysError {
    #[error("there is no key {path}: indexes end at 2147483647")]
    IndexOutOfRange { path: KeyPath },
    #[error("this recovery phrase has no key at this path (this happens once in 2^127 keys): make a new one")]
    NoSuchKey,
    #[error("this wallet is watch-only: it has no private keys and cannot sign")]
    WatchOnly,
}

/// The row of keys for policies with others, after the rows for receiving and change.
const POLICY_ROW: u32 = 2;

/// The keys of one account. Secret keys are erased from memory when they are dropped. Chain codes are not: they reveal nothing but addresses.
pub struct Account {
    key: AccountKey,
    rows: Both<KeyRow>,
    policies: KeyRow,
}

/// The parent key of a row, so that each child needs only one derivation. Without the secret key the wallet only watches.
struct KeyRow {
    secret: Option<XPrv>,
    public: XPub,
}

impl Account {
    pub fn derive(seed: &Seed, coin: CoinType) -> Result<Account, KeysError> {
        let mut key = XPrv::new(seed.as_bytes()).map_err(|_| KeysError::NoSuchKey)?;
        for number in [PURPOSE, coin.number(), 0] {
            key = child(&key, number, true)?;
        }
        let row = |number: u32| {
            let secret = child(&key, number, false)?;
            Ok(KeyRow { public: secret.public_key(), secret: Some(secret) })
        };
        Account::of(AccountKey { key: key.public_key(), is_test: coin != CoinType::MAINNET }, row)
    }

    pub fn watch(key: AccountKey) -> Result<Account, KeysError> {
        let row = |number: u32| {
            let number = ChildNumber::new(number, false).map_err(|_| KeysError::NoSuchKey)?;
            let public = key.key.derive_child(number).map_err(|_| KeysError::NoSuchKey)?;
            Ok(KeyRow { secret: None, public })
        };
        Account::of(key.clone(), row)
    }

    fn of(key: AccountKey, row: impl Fn(u32) -> Result<KeyRow, KeysError>) -> Result<Account, KeysError> {
        let rows = Both { receive: row(Keychain::Receive.number())?, change: row(Keychain::Change.number())? };
        Ok(Account { key, rows, policies: row(POLICY_ROW)? })
    }

    /// The key with which others can watch this account.
    pub fn key(&self) -> &AccountKey {
        &self.key
    }

    pub fn can_sign(&self) -> bool {
        self.rows.receive.secret.is_some()
    }

    pub fn public_key(&self, path: KeyPath) -> Result<PublicKey, KeysError> {
        public_child(&row_at(&self.rows, path)?.public, path.index)
    }

    pub fn policy_key(&self, index: u32) -> Result<PublicKey, KeysError> {
        public_child(&self.policies.public, index)
    }

    pub fn policy_secret_key(&self, index: u32) -> Result<SecretKey, KeysError> {
        secret_child(&self.policies, index)
    }

    pub fn policy(&self, path: KeyPath) -> Result<SpendingPolicy, KeysError> {
        self.public_key(path).map(SpendingPolicy::Key)
    }

    pub fn secret_key(&self, path: KeyPath) -> Result<SecretKey, KeysError> {
        secret_child(row_at(&self.rows, path)?, path.index)
    }
}

fn row_at<T>(rows: &Both<T>, path: KeyPath) -> Result<&T, KeysError> {
    let is_there = path.index < ChildNumber::HARDENED_FLAG;
    if is_there { Ok(&rows[path.keychain]) } else { Err(KeysError::IndexOutOfRange { path }) }
}

fn public_child(row: &XPub, index: u32) -> Result<PublicKey, KeysError> {
    let number = ChildNumber::new(index, false).map_err(|_| KeysError::NoSuchKey)?;
    let key = row.derive_child(number).map_err(|_| KeysError::NoSuchKey)?;
    // A compressed point is a sign and the x coordinate. The BIP 340 key is the x coordinate alone.
    let [_, x @ ..] = key.to_bytes();
    Ok(PublicKey::from_bytes(x))
}

fn secret_child(row: &KeyRow, index: u32) -> Result<SecretKey, KeysError> {
    let key = child(row.secret.as_ref().ok_or(KeysError::WatchOnly)?, index, false)?;
    let bytes = Zeroizing::new(key.to_bytes());
    SecretKey::from_bytes(&bytes).map_err(|_| KeysError::NoSuchKey)
}

fn child(key: &XPrv, number: u32, hardened: bool) -> Result<XPrv, KeysError> {
    let number = ChildNumber::new(number, hardened).map_err(|_| KeysError::NoSuchKey)?;
    key.derive_child(number).map_err(|_| KeysError::NoSuchKey)
}

/// The account is three steps below the root: `m/86'/coin'/0'`.
const DEPTH: u8 = 3;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AccountKeyError {
    #[error("this is not an extended public key: one begins with xpub or tpub and has 111 characters")]
    Malformed,
    /// The message does not repeat the text: it is a secret.
    #[error(
        "this is an extended private key: anybody who sees it can take the money; `wallet xpub` shows the public one"
    )]
    Private,
    #[error("this is the key of depth {depth} in its tree; an account's has depth {DEPTH}: take it from `wallet xpub`")]
    NotAnAccount { depth: u8 },
    #[error("the key is for {}, but the wallet is for {}", kind(*.is_test), kind(!*.is_test))]
    OtherNetwork { is_test: bool },
}

fn kind(is_test: bool) -> &'static str {
    if is_test { "a test network (tpub)" } else { "the main network (xpub)" }
}

#[derive(Clone, PartialEq, Eq)]
pub struct AccountKey {
    key: XPub,
    is_test: bool,
}

impl AccountKey {
    /// Refuses a test network's key on the main network, and the reverse.
    pub fn check_for(&self, coin: CoinType) -> Result<(), AccountKeyError> {
        match self.is_test == (coin != CoinType::MAINNET) {
            true => Ok(()),
            false => Err(AccountKeyError::OtherNetwork { is_test: self.is_test }),
        }
    }
}

impl FromStr for AccountKey {
    type Err = AccountKeyError;

    fn from_str(text: &str) -> Result<AccountKey, AccountKeyError> {
        let key: ExtendedKey = text.trim().parse().map_err(|_| AccountKeyError::Malformed)?;
        if key.prefix.is_private() {
            return Err(AccountKeyError::Private);
        }
        let is_test = match key.prefix {
            Prefix::XPUB => false,
            Prefix::TPUB => true,
            _ => return Err(AccountKeyError::Malformed),
        };
        let key = XPub::try_from(key).map_err(|_| AccountKeyError::Malformed)?;
        match key.attrs().depth {
            DEPTH => Ok(AccountKey { key, is_test }),
            depth => Err(AccountKeyError::NotAnAccount { depth }),
        }
    }
}

impl fmt::Display for AccountKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.key.to_string(if self.is_test { Prefix::TPUB } else { Prefix::XPUB }))
    }
}

#[derive(PartialEq)]
pub struct Backup {
    pub words: Words,
    /// BIP 39 calls it the passphrase, people call it the 25th word. With another extension the same words lead to another wallet. Empty if there is
    /// none. It is not the passphrase of the file.
    pub extension: Zeroizing<String>,
}

#[derive(Debug, PartialEq)]
pub enum KeySource {
    Backup(Backup),
    Watched(AccountKey),
}

impl KeySource {
    pub fn account(&self, coin: CoinType) -> Result<Account, KeysError> {
        match self {
            KeySource::Backup(backup) => Account::derive(&backup.words.seed(&backup.extension), coin),
            KeySource::Watched(key) => Account::watch(key.clone()),
        }
    }

    /// `None` in a wallet that only watches.
    pub fn backup(&self) -> Option<&Backup> {
        match self {
            KeySource::Backup(backup) => Some(backup),
            KeySource::Watched(_) => None,
        }
    }
}

impl From<Words> for KeySource {
    fn from(words: Words) -> KeySource {
        KeySource::Backup(Backup { words, extension: Zeroizing::default() })
    }
}

/// The keys of BIP 32's tree, computed by the library that verifies signatures too.
pub type XPrv = ExtendedPrivateKey<Secret>;
pub type XPub = ExtendedPublicKey<secp256k1::PublicKey>;

/// A secret key whose memory is erased when it is dropped. The library's own type leaves it there.
#[derive(Clone)]
pub struct Secret(secp256k1::SecretKey);

impl Drop for Secret {
    fn drop(&mut self) {
        self.0.non_secure_erase();
    }
}

impl PrivateKey for Secret {
    type PublicKey = secp256k1::PublicKey;

    fn from_bytes(bytes: &PrivateKeyBytes) -> bip32::Result<Secret> {
        secp256k1::SecretKey::from_bytes(bytes).map(Secret)
    }

    fn to_bytes(&self) -> PrivateKeyBytes {
        self.0.to_secret_bytes()
    }

    fn derive_child(&self, tweak: PrivateKeyBytes) -> bip32::Result<Secret> {
        PrivateKey::derive_child(&self.0, tweak).map(Secret)
    }

    fn public_key(&self) -> secp256k1::PublicKey {
        PrivateKey::public_key(&self.0)
    }
}

#[cfg(test)]
mod tests;
