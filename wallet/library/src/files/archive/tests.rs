use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::units::Amount;
use tally_wallet_core::keys::{Account, CoinType, Words};
use tally_wallet_core::orders::{Receipt, Status};
use tally_wallet_core::policies::UnixTime;

use super::{Archive, PART_SIZE};
use crate::files::wallet_file::FileError;

const NETWORK: BlockHash = BlockHash::from_bytes([1; 32]);

fn account(seed: u8) -> Account {
    Account::derive(&Words::from_entropy(&[seed; 16]).unwrap().seed(""), CoinType::TESTNETS).unwrap()
}

fn receipt(number: usize) -> Receipt {
    let (purpose, digest) = (Some(format!("ORDER-{number}").parse().unwrap()), String::new());
    Receipt {
        order: None,
        doubt: Default::default(),
        options: None,
        purpose,
        digest,
        status: Status::Settled,
        txid: Txid::ZERO,
        fee: Amount::ZERO,
        size: number,
        other_txids: Vec::new(),
        time: None,
        pays_otherwise: false,
    }
}

fn append(wallet: &Path, account: &Account, numbers: std::ops::Range<usize>) -> Result<String, FileError> {
    let paid = BTreeMap::from([(LockHash::ZERO, UnixTime(numbers.start.try_into().unwrap()))]);
    Archive::open(wallet, account, None)?.append(NETWORK, &numbers.map(receipt).collect::<Vec<_>>(), &paid)
}

#[test]
fn a_search_reads_only_the_part_with_its_purpose() {
    let (directory, account) = (tempfile::tempdir().unwrap(), account(1));
    let wallet = directory.path().join("w");
    let first = append(&wallet, &account, 0..PART_SIZE + 2).unwrap();
    append(&wallet, &account, 900..903).unwrap();
    // An older copy of the wallet file finds the newer receipts too.
    let archive = Archive::open(&wallet, &account, Some(&first)).unwrap();
    assert_eq!(archive.receipts(NETWORK, receipt(901).purpose.as_ref()).unwrap(), [900, 901, 902].map(receipt));
    assert_eq!(archive.receipts(NETWORK, receipt(777).purpose.as_ref()).unwrap(), []);
    assert_eq!(archive.receipts(NETWORK, None).unwrap().len(), PART_SIZE + 5);
    assert_eq!(archive.receipts(BlockHash::ZERO, None).unwrap(), []);
    assert_eq!(archive.paid(&[LockHash::ZERO]).unwrap()[&LockHash::ZERO], UnixTime(0));
}

#[test]
fn no_damage_hides_a_purpose() {
    let (directory, account) = (tempfile::tempdir().unwrap(), account(1));
    let (wallet, path) = (directory.path().join("w"), directory.path().join("w.receipts"));
    append(&wallet, &account, 0..1).unwrap();
    let last = append(&wallet, &account, 1..2).unwrap();
    let good = fs::read(&path).unwrap();
    for position in (0..good.len()).step_by(7) {
        let mut flipped = good.clone();
        flipped[position] ^= 1;
        for bad in [&flipped[..], &good[..position]] {
            fs::write(&path, bad).unwrap();
            let read =
                Archive::open(&wallet, &account, Some(&last)).and_then(|archive| archive.receipts(NETWORK, None));
            assert!(matches!(read, Err(FileError::ReceiptsMissing { .. })), "byte {position}");
        }
    }
}

#[test]
fn half_a_part_is_replaced_but_no_other_file() {
    let (directory, own) = (tempfile::tempdir().unwrap(), account(1));
    let (wallet, path) = (directory.path().join("w"), directory.path().join("w.receipts"));
    append(&wallet, &own, 0..1).unwrap();
    append(&wallet, &own, 1..2).unwrap();
    let whole = fs::read(&path).unwrap();
    fs::write(&path, &whole[..whole.len() - 9]).unwrap();
    let last = append(&wallet, &own, 2..3).unwrap();
    assert!(matches!(append(&wallet, &account(2), 3..4), Err(FileError::Occupied { .. })));
    assert_eq!(
        Archive::open(&wallet, &own, Some(&last)).unwrap().receipts(NETWORK, None).unwrap(),
        [0, 2].map(receipt)
    );
}
