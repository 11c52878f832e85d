//! Fixed words give fixed addresses in every version; otherwise a restored wallet would be empty. The answers come from a second implementation,
//! `vectors/addresses.py`.

use tally_primitives::address::Address;
use tally_primitives::params::Params;
use tally_primitives::spending::SpendingPolicy;
use tally_wallet_core::keys::{KeyPath, Keychain, Words};
use tally_wallet_core::policies::{KeyNames, parse};
use tally_wallet_library::events::EventSink;
use tally_wallet_library::files::wallet_file::{Mark, Protection, WalletFile};
use tally_wallet_library::payments::{Wallet, change_policy};

const WORDS: &str = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";

/// A new mainnet wallet from the words, in its own folder.
fn wallet() -> (tempfile::TempDir, Wallet) {
    let (directory, params) = (tempfile::tempdir().unwrap(), Params::mainnet());
    let mark = Mark { network: params.name.clone(), address_prefix: params.address_prefix.clone() };
    let words = Words::parse(WORDS).unwrap();
    let file = WalletFile::create(&directory.path().join("wallet"), mark, words, Protection::None).unwrap();
    (directory, Wallet::new(file, params, EventSink::new(drop), Default::default()).unwrap())
}

/// The key and the address that the words must give.
fn answer(what: &str) -> (&'static str, &'static str) {
    let rows = include_str!("vectors/addresses.txt").lines().map(|line| line.split(" | ").collect::<Vec<_>>());
    let row = rows.into_iter().find(|row| row[0] == what).unwrap_or_else(|| panic!("no answer for {what}"));
    (row[1], row[2])
}

fn address(policy: &SpendingPolicy) -> String {
    Address::new(Params::mainnet().address_prefix, policy.hash()).to_string()
}

#[test]
fn words_lead_to_the_same_addresses() {
    let (_directory, mut wallet) = wallet();
    for (keychain, index) in [(Keychain::Receive, 0), (Keychain::Receive, 1), (Keychain::Change, 0)] {
        let path = KeyPath { keychain, index };
        let found =
            (wallet.account.public_key(path).unwrap().to_string(), wallet.address_at(path).unwrap().to_string());
        let (key, address) = answer(&path.to_string());
        assert_eq!(found, (key.to_owned(), address.to_owned()), "{path}");
    }
}

#[test]
fn words_lead_to_the_same_policies() {
    let (_directory, mut wallet) = wallet();
    let savings = |wallet: &Wallet| {
        let known = wallet.known_names().unwrap();
        address(&parse("me and after(5)", &KeyNames::default(), &known).unwrap().policy)
    };
    assert_eq!(savings(&wallet), answer("me and after(5)").1);
    let key = wallet.new_policy_key().unwrap();
    assert_eq!((&*key.to_string(), &*address(&SpendingPolicy::Key(key))), answer("2/0"));
    assert_eq!(address(&change_policy(key)), answer("a closed channel's rest").1);
    assert_eq!(savings(&wallet), answer("me and after(5)").1, "`me` stays the first key");
}
