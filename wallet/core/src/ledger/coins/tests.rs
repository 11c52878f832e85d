use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};

use super::{Balance, CoinStatus, Entry, Net, OwnedCoin, Record};
use crate::keys::{KeyPath, Keychain};
use crate::policies::UnixTime;

const MATURITY: u32 = 10;
const TIP: Height = Height::new(100);

fn coin(value: u64) -> OwnedCoin {
    OwnedCoin {
        outpoint: OutPoint { txid: Txid::from_bytes([1; 32]), index: 0 },
        value: Amount::from_notches(value),
        lock: LockHash::ZERO,
        path: KeyPath { keychain: Keychain::Receive, index: 0 },
        height: Some(Height::new(50)),
        coinbase: false,
        spent_by: None,
    }
}

#[test]
fn each_coin_counts_once() {
    let spender = Txid::from_bytes([9; 32]);
    let change = KeyPath { keychain: Keychain::Change, index: 0 };
    let at = |height: u32| Some(Height::new(height));
    // (coin, status, spendable)
    let table = [
        (coin(1), CoinStatus::Confirmed, true),
        (OwnedCoin { height: at(100), ..coin(2) }, CoinStatus::Confirmed, true),
        (OwnedCoin { height: None, ..coin(4) }, CoinStatus::Pending, false),
        (OwnedCoin { height: None, path: change, ..coin(8) }, CoinStatus::Pending, true),
        (OwnedCoin { coinbase: true, height: at(91), ..coin(16) }, CoinStatus::Confirmed, true),
        (
            OwnedCoin { coinbase: true, height: at(92), ..coin(32) },
            CoinStatus::Immature { matures_at: Height::new(102) },
            false,
        ),
        (OwnedCoin { spent_by: Some(spender), ..coin(64) }, CoinStatus::Spent { by: spender }, false),
        (OwnedCoin { spent_by: Some(spender), height: None, ..coin(128) }, CoinStatus::Spent { by: spender }, false),
    ];
    for (coin, status, spendable) in &table {
        assert_eq!(coin.status(TIP, MATURITY), *status, "{coin:?}");
        assert_eq!(coin.is_spendable(TIP, MATURITY), *spendable, "{coin:?}");
    }
    let coins: Vec<OwnedCoin> = table.into_iter().map(|(coin, ..)| coin).collect();
    let balance = Balance::of(&coins, TIP, MATURITY).unwrap();
    assert_eq!(balance.confirmed, Amount::from_notches(1 + 2 + 16));
    assert_eq!(balance.pending, Amount::from_notches(4 + 8));
    assert_eq!(balance.immature, Amount::from_notches(32));
    let total = Amount::checked_sum([balance.confirmed, balance.pending, balance.immature]);
    assert_eq!(total, Some(Amount::from_notches(1 + 2 + 4 + 8 + 16 + 32)));
}

#[test]
fn an_overflowing_sum_is_an_error() {
    assert_eq!(Balance::of(&[coin(u64::MAX), coin(1)], TIP, MATURITY), None);
}

fn record(received: u64, spent: u64) -> Record {
    Record {
        height: Some(Height::new(5)),
        txid: Txid::ZERO,
        time: UnixTime(1_000),
        received: Amount::from_notches(received),
        spent: Amount::from_notches(spent),
        fee: Amount::from_notches(7),
        paths: Vec::new(),
    }
}

#[test]
fn the_fee_is_the_payers() {
    let sent = record(100, 300).entry(Height::new(5));
    assert_eq!((sent.net.to_notches(), sent.fee, sent.confirmations), (-200, Amount::from_notches(7), 1));
    let received = record(100, 0).entry(Height::new(9));
    assert_eq!((received.net.to_notches(), received.fee, received.confirmations), (100, Amount::ZERO, 5));
}

#[test]
fn net_shows_a_sign() {
    let net = |received, spent| Net::new(Amount::from_notches(received), Amount::from_notches(spent));
    assert_eq!(net(1_250_000_000, 0).to_string(), "+12.50000000");
    assert_eq!(net(1, 100_000_002).to_string(), "-1.00000001");
    assert_eq!(net(5, 5).to_string(), "+0.00000000");
    assert_eq!(serde_json::to_string(&net(1, 3)).unwrap(), "-2");
    assert_eq!(net(1, 3).apply_to(Amount::from_notches(5)), Some(Amount::from_notches(3)));
    assert_eq!(net(1, 9).apply_to(Amount::from_notches(5)), None);
    assert_eq!(net(1, 9).without_fee(Amount::from_notches(2)).unwrap().to_notches(), -6);
}

#[test]
fn unconfirmed_payments_come_first_then_the_newest() {
    let entry = |height: Option<u32>, time: u32| {
        let height = height.map(Height::new);
        Record { height, time: UnixTime(time), ..record(1, 0) }.entry(Height::new(9))
    };
    let mut entries = [entry(Some(3), 9), entry(None, 1), entry(Some(8), 2), entry(Some(8), 4), entry(None, 2)];
    entries.sort_by(Entry::newest_first);
    let order: Vec<(Option<u32>, u32)> =
        entries.iter().map(|entry| (entry.height.map(Height::get), entry.time.0)).collect();
    assert_eq!(order, [(None, 2), (None, 1), (Some(8), 4), (Some(8), 2), (Some(3), 9)]);
}

#[test]
fn dates() {
    let table = [
        (0, "1970-01-01 00:00:00"),
        (951_782_400, "2000-02-29 00:00:00"),
        (1_231_006_505, "2009-01-03 18:15:05"),
        (1_795_219_200, "2026-11-21 00:00:00"),
        (4_107_542_399, "2100-02-28 23:59:59"),
        (4_107_542_400, "2100-03-01 00:00:00"),
        (u32::MAX, "2106-02-07 06:28:15"),
    ];
    for (seconds, text) in table {
        assert_eq!(UnixTime(seconds).to_string(), text);
        assert_eq!(tally_present::date::iso(seconds), format!("{}T{}Z", &text[..10], &text[11..]));
    }
}
