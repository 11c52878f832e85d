//! The files that light mode keeps beside the wallet. If they are truncated, changed, or of another wallet, that costs time and nothing else.

use std::fs;
use std::sync::mpsc;

use tally_primitives::hash::LockHash;
use tally_primitives::transaction::Transaction;
use tally_wallet_library::events::{EventSink, FileEvent, WalletEvent};
use tally_wallet_library::sources::light::chain::HeaderChain;
use tally_wallet_library::sources::light::memory::{Findings, Memory};

use super::chain::{TestChain, params};
use super::finding::{TestWallet, total};
use super::peer::TestPeer;

fn memory(directory: &tempfile::TempDir, owner: u8) -> Memory {
    let genesis = params().genesis_hash();
    Memory::new(&directory.path().join("w"), LockHash::from_bytes([owner; 32]), genesis, EventSink::new(drop))
}

fn loaded(directory: &tempfile::TempDir, owner: u8) -> (HeaderChain, Findings) {
    let mut chain = HeaderChain::new(params());
    let findings = memory(directory, owner).load(&mut chain).unwrap();
    (chain, findings)
}

/// A chain with a payment to the wallet after `before` empty blocks, and `after` more on top.
fn paid_after(before: u32, after: u32) -> (TestWallet, TestChain, Transaction) {
    let mut wallet = TestWallet::new();
    let paid = wallet.paid(0, 100);
    let mut chain = TestChain::new();
    chain.mine_empty(before).mine(vec![paid.clone()]).mine_empty(after);
    (wallet, chain, paid)
}

#[test]
fn the_next_command_continues_the_scan() {
    let directory = tempfile::tempdir().unwrap();
    let (mut wallet, chain, _) = paid_after(5, 40);
    wallet.sync_honestly(&chain);
    let mut kept = memory(&directory, 1);
    kept.save(&wallet.chain, &wallet.findings).unwrap();
    let (headers, findings) = loaded(&directory, 1);
    assert_eq!((headers.headers(), &findings), (wallet.chain.headers(), &wallet.findings));
    // Another wallet in the same place can use the headers, but nothing else.
    let (headers, findings) = loaded(&directory, 2);
    assert_eq!((headers.height(), findings), (wallet.chain.height(), Findings::default()));
    // A reorganisation overwrites the old headers.
    let mut fork = chain.upto(30);
    fork.mine_after(61, Vec::new()).mine_empty(30);
    wallet.sync_honestly(&fork);
    kept.save(&wallet.chain, &wallet.findings).unwrap();
    let (headers, findings) = loaded(&directory, 1);
    assert_eq!((headers.tip(), &findings), (*fork.hashes.last().unwrap(), &wallet.findings));
}

#[test]
#[ignore = "long"]
fn damaged_files_cost_only_time() {
    let directory = tempfile::tempdir().unwrap();
    let (mut wallet, chain, _) = paid_after(5, 10);
    wallet.sync_honestly(&chain);
    memory(&directory, 1).save(&wallet.chain, &wallet.findings).unwrap();
    for name in ["w.headers", "w.light"] {
        let path = directory.path().join(name);
        let whole = fs::read(&path).unwrap();
        for at in (0..whole.len()).step_by(whole.len() / 20) {
            let mut changed = whole.clone();
            changed[at] ^= 1;
            for content in [&whole[..at], &changed[..]] {
                fs::write(&path, content).unwrap();
                let mut again = TestWallet::new();
                (again.chain, again.findings) = loaded(&directory, 1);
                assert_eq!(total(&again.sync_honestly(&chain)), 100, "{name} at {at}");
            }
        }
        fs::write(&path, &whole).unwrap();
    }
}

#[test]
fn other_files_in_their_place_survive() {
    let mut wallet = TestWallet::new();
    let mut chain = TestChain::new();
    chain.mine_empty(5);
    wallet.sync_honestly(&chain);
    for name in ["w.headers", "w.light"] {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(name);
        fs::write(&path, [7; 200]).unwrap();
        let (sender, events) = mpsc::channel();
        let sink = EventSink::new(move |event| sender.send(event).unwrap());
        let mut kept = Memory::new(&directory.path().join("w"), LockHash::ZERO, params().genesis_hash(), sink);

        kept.load(&mut HeaderChain::new(params())).unwrap();
        kept.save(&wallet.chain, &wallet.findings).unwrap();
        kept.save(&wallet.chain, &wallet.findings).unwrap();

        let events: Vec<WalletEvent> = events.try_iter().collect();
        let [WalletEvent::File(FileEvent::LightFileOccupied(error))] = &events[..] else { panic!("{events:?}") };
        assert!(error.to_string().contains(name), "{error}");
        assert_eq!(fs::read(&path).unwrap(), [7; 200]);
    }
}

#[test]
fn files_without_a_mark_get_one() {
    let directory = tempfile::tempdir().unwrap();
    let (mut wallet, chain, _) = paid_after(5, 40);
    wallet.sync_honestly(&chain);
    memory(&directory, 1).save(&wallet.chain, &wallet.findings).unwrap();
    // Version 0.1.0 wrote the same without the first line.
    let marked = ["w.headers", "w.light"].map(|name| {
        let path = directory.path().join(name);
        let whole = fs::read(&path).unwrap();
        let end = whole.iter().position(|byte| *byte == b'\n').unwrap();
        assert!(whole.starts_with(b"tallystick "));
        fs::write(&path, &whole[end + 1..]).unwrap();
        (path, whole)
    });
    let mut again = HeaderChain::new(params());
    let mut kept = memory(&directory, 1);
    assert_eq!(kept.load(&mut again).unwrap(), wallet.findings);
    assert_eq!(again.headers(), wallet.chain.headers());
    kept.save(&wallet.chain, &wallet.findings).unwrap();
    for (path, whole) in marked {
        assert_eq!(fs::read(path).unwrap(), whole);
    }
}

#[test]
fn an_interrupted_synchronisation_continues() {
    let (mut wallet, chain, _) = paid_after(5, 54);
    let mut peer = TestPeer::new(&chain);
    // Headers, the claim, hashes, filters, the block with the payment, more filters.
    (peer.most_filters, peer.patience) = (20, 6);
    assert!(wallet.sync(&mut [&mut peer]).0.is_err());
    assert_eq!(peer.filters_sent, 40);
    let mut peer = TestPeer::new(&chain);
    assert_eq!(total(&wallet.sync(&mut [&mut peer]).0.unwrap()), 100);
    assert_eq!(peer.filters_sent, 21);
}

#[test]
fn an_early_end_forgets_no_reorganisation() {
    let directory = tempfile::tempdir().unwrap();
    let (mut wallet, chain, paid) = paid_after(20, 3);
    wallet.sync_honestly(&chain);
    // As after a peer's lie: everything has to be scanned again.
    wallet.findings.scanned = None;
    let mut kept = memory(&directory, 1);
    kept.save(&wallet.chain, &wallet.findings).unwrap();
    let before = fs::read(directory.path().join("w.light")).unwrap();
    let mut fork = chain.upto(15);
    fork.mine_after(61, Vec::new()).mine_empty(10);
    let mut peer = TestPeer::new(&fork);
    peer.patience = 1;
    assert!(wallet.sync(&mut [&mut peer]).0.is_err());
    let waits = |findings: &Findings| findings.transactions.pending().map(|waiting| waiting.txid()).collect::<Vec<_>>();
    assert_eq!(waits(&wallet.findings), [paid.txid()]);
    // The same if the process is killed between the two files.
    kept.save(&wallet.chain, &wallet.findings).unwrap();
    fs::write(directory.path().join("w.light"), before).unwrap();
    assert_eq!(waits(&loaded(&directory, 1).1), [paid.txid()]);
}
