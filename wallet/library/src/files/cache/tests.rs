use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;

use chacha20poly1305::aead::AeadInOut;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};
use tally_wallet_core::keys::{Account, Addresses, CoinType, KeyPath, Keychain, Words};
use tally_wallet_core::ledger::{Covered, Details, KnownBlock, Ledger, OwnedCoin, Record, Update};
use tally_wallet_core::policies::UnixTime;
use tempfile::TempDir;

use super::{Cache, MARK, NONCE_SIZE, cipher};

const PATH: KeyPath = KeyPath { keychain: Keychain::Receive, index: 0 };
const LOCK: LockHash = LockHash::from_bytes([7; 32]);

fn coin(index: u32) -> OwnedCoin {
    let outpoint = OutPoint { txid: Txid::ZERO, index };
    let height = Some(Height::new(1));
    OwnedCoin { outpoint, value: Amount::ONE_TALLY, lock: LOCK, path: PATH, height, coinbase: false, spent_by: None }
}

fn record(height: u32) -> Record {
    let height = Some(Height::new(height));
    let none = Amount::ZERO;
    Record { height, txid: Txid::ZERO, time: UnixTime(0), received: none, spent: none, fee: none, paths: vec![PATH] }
}

/// A wallet process with the cache in a directory.
struct Process<'a> {
    home: &'a TempDir,
    cache: Cache,
    addresses: Addresses,
    ledger: Ledger,
}

impl Process<'_> {
    fn start(home: &TempDir) -> Process<'_> {
        let account = Account::derive(&Words::from_entropy(&[6; 16]).unwrap().seed(""), CoinType::TESTNETS).unwrap();
        let prefix = Params::devnet().address_prefix;
        let (cache, addresses, ledger) = Cache::load(&home.path().join("w"), &account, &BlockHash::ZERO, &prefix);
        Process { home, cache, addresses, ledger }
    }

    /// Receives coins in a new block, and returns the file.
    fn receive(&mut self, coins: Range<u32>) -> Vec<u8> {
        let tip = KnownBlock { height: Height::new(coins.end), hash: BlockHash::ZERO };
        let update = Update::whole(tip, vec![record(coins.end)], coins.map(coin).collect());
        self.ledger.apply(Update { kept_blocks: self.ledger.blocks.len(), ..update }).unwrap();

        self.cache.save(&self.home.path().join("w"), &self.addresses, &mut self.ledger).unwrap();
        fs::read(self.home.path().join("w.cache")).unwrap()
    }
}

fn stored_coins(home: &TempDir) -> usize {
    Process::start(home).ledger.coin_counts().values().sum()
}

#[test]
fn a_block_appends_only_its_news() {
    let home = TempDir::new().unwrap();
    let mut process = Process::start(&home);
    process.addresses.address(PATH).unwrap();
    // More than fit into one patch.
    let before = process.receive(0..50_001);
    process.addresses.address(KeyPath { index: 1, ..PATH }).unwrap();
    let after = process.receive(50_001..50_002);

    let appended = after.strip_prefix(&before[..]).unwrap();
    assert!(appended.len() < 1000);
    assert!(!appended.windows(32).any(|bytes| bytes == LOCK.as_bytes()));

    let next = Process::start(&home);
    assert_eq!(next.ledger.coin_counts()[&PATH], 50_002);
    assert_eq!(next.addresses.locks(), process.addresses.locks());
}

#[test]
fn a_torn_write_leaves_the_state_before() {
    let home = TempDir::new().unwrap();
    let before = Process::start(&home).receive(0..5);
    let after = Process::start(&home).receive(5..6);
    assert!(after.starts_with(&before));

    for written in [before.len() + 1, before.len() + 30, after.len() - 20] {
        // After a power failure the rest may be missing, or zero.
        for length in [written, after.len()] {
            let mut torn = after[..written].to_vec();
            torn.resize(length, 0);
            fs::write(home.path().join("w.cache"), torn).unwrap();
            assert_eq!(stored_coins(&home), 5);

            Process::start(&home).receive(5..7);
            assert_eq!(stored_coins(&home), 7);
        }
    }
}

#[test]
fn two_processes_do_not_mix_their_changes() {
    let home = TempDir::new().unwrap();
    let mut slow = Process::start(&home);
    slow.receive(0..5);
    Process::start(&home).receive(5..6);
    slow.receive(5..8);
    assert_eq!(stored_coins(&home), 8);
}

#[test]
fn many_entries_are_compacted() {
    let home = TempDir::new().unwrap();
    let mut process = Process::start(&home);
    for index in 0..150 {
        assert!(process.receive(index..index + 1).len() < 100_000);
    }
    assert_eq!(stored_coins(&home), 150);
}

#[test]
fn caches_of_earlier_versions_are_read() {
    let home = TempDir::new().unwrap();
    let locks = (vec![LOCK], Vec::<LockHash>::new());
    let ledger = (vec![KnownBlock::default()], Covered::default(), vec![coin(0)], vec![record(1)]);
    let details = Details { outputs: vec![(1, LOCK)], memo: b"rent".to_vec() };
    let parts = [
        encode::encode(&(locks, ledger)),
        encode::encode(&BTreeMap::from([(Txid::ZERO, &details)])),
        encode::encode(&BTreeMap::from([(Txid::from_bytes([1; 32]), record(9))])),
    ];

    for (count, mark) in [(1, &b""[..]), (2, MARK), (3, MARK)] {
        let mut sealed = parts[..count].concat();
        let nonce = [3; NONCE_SIZE];
        cipher(&Process::start(&home).cache.key).encrypt_in_place(&nonce.into(), b"", &mut sealed).unwrap();
        fs::write(home.path().join("w.cache"), [mark, &sealed, &nonce].concat()).unwrap();
        Process::start(&home).receive(1..2);

        let next = Process::start(&home);
        assert_eq!((stored_coins(&home), next.addresses.locks().receive.len()), (2, 1));
        assert_eq!(next.cache.details(&Txid::ZERO), (count > 1).then_some(&details));
        assert_eq!(next.ledger.reorganised.len(), usize::from(count > 2));
    }
}
