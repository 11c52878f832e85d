use proptest::prelude::any;
use proptest::{prop_assert_eq, proptest};
use tally_primitives::encode;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint, Output};
use tally_primitives::units::{Amount, Height};

use super::{CoinSetHash, element};

fn coin(txid: u8, index: u32, value: u64, height: u32, coinbase: bool) -> (OutPoint, Coin) {
    let output = Output { value: Amount::from_notches(value), lock: LockHash::from_bytes([0x22; 32]) };
    (OutPoint { txid: Txid::from_bytes([txid; 32]), index }, Coin { output, height: Height::new(height), coinbase })
}

/// Computed in Python from the papers, as the vectors of `tally_primitives::arithmetic::lattice_hash` are, over
/// `b"\x11" * 32 + pack("<I", 7) + pack("<Q", 5000000000) + b"\x22" * 32 + pack("<I", 9) + b"\x01"`.
#[test]
fn a_known_coin() {
    let mut hash = CoinSetHash::default();
    let (outpoint, coin) = coin(0x11, 7, 5_000_000_000, 9, true);
    hash.insert(&outpoint, &coin);
    assert_eq!(hash.to_string(), "9824294af5feb26a97898b201743c91571e3a065da10b10759e8f8bea970cd9e");
    hash.remove(&outpoint, &coin);
    assert_eq!(hash, CoinSetHash::default());
}

#[test]
fn every_field_counts() {
    let hash = |(outpoint, coin): (OutPoint, Coin)| {
        let mut hash = CoinSetHash::default();
        hash.insert(&outpoint, &coin);
        hash.digest()
    };
    let mut seen = std::collections::BTreeSet::new();
    for changed in [
        coin(1, 0, 5, 9, false),
        coin(2, 0, 5, 9, false),
        coin(1, 1, 5, 9, false),
        coin(1, 0, 6, 9, false),
        coin(1, 0, 5, 8, false),
        coin(1, 0, 5, 9, true),
    ] {
        assert!(seen.insert(hash(changed)));
    }
}

proptest! {
    #[test]
    fn elements_are_the_encoding(txid in any::<u8>(), index in any::<u32>(), value in any::<u64>(), height in any::<u32>(), coinbase in any::<bool>()) {
        let (outpoint, coin) = coin(txid, index, value, height, coinbase);
        prop_assert_eq!(element(&outpoint, &coin).to_vec(), [encode::encode(&outpoint), encode::encode(&coin)].concat());
    }
}
