//! Unconfirmed payments: which ones are believed, and when they are given up.

use tally_primitives::hash::LockHash;
use tally_primitives::transaction::Transaction;
use tally_wallet_core::keys::Keychain;

use super::chain::{TestChain, from_stranger, output};
use super::finding::{TestWallet, total};
use super::peer::TestPeer;

/// A wallet that has sent a payment, and the chain before it.
fn after_sending() -> (TestWallet, TestChain, Transaction) {
    let mut wallet = TestWallet::new();
    let paid = wallet.paid(0, 100);
    let own = wallet.pays(&paid, 0);
    let mut chain = TestChain::new();
    chain.mine(vec![paid]);
    wallet.sync_honestly(&chain);
    assert!(wallet.findings.transactions.take_sent(&own, 5));
    (wallet, chain, own)
}

#[test]
fn synchronising_sends_no_payment() {
    let (mut wallet, chain, _) = after_sending();
    let mut peer = TestPeer::new(&chain);
    let snapshot = wallet.sync(&mut [&mut peer]).0.unwrap();
    assert!(peer.mempool.is_empty(), "the owner may want to cancel it");
    assert_eq!((snapshot.coins.len(), total(&snapshot)), (1, 100));
}

#[test]
fn a_payment_that_was_replaced_waits_no_longer() {
    let mut wallet = TestWallet::new();
    let paid = wallet.paid(0, 100);
    let mut chain = TestChain::new();
    chain.mine(vec![paid.clone()]);
    wallet.sync_honestly(&chain);
    let first = wallet.pays(&paid, 0);
    let second = Transaction { memo: b"again".to_vec(), ..first.clone() };
    for payment in [&first, &second, &second] {
        assert!(wallet.findings.transactions.take_sent(payment, 5));
        let waiting: Vec<_> = wallet.findings.transactions.pending().map(Transaction::txid).collect();
        assert_eq!(waiting, [payment.txid()]);
    }
}

#[test]
fn one_peer_alone_does_not_end_a_payment() {
    let (mut wallet, chain, own) = after_sending();
    // The first peer claims not to know it, and accepts nothing.
    let (mut liar, mut honest) = (TestPeer::new(&chain), TestPeer::new(&chain));
    liar.takes = false;
    honest.mempool.insert(own.wtxid(), own.clone());
    for _ in 0..2 {
        let snapshot = wallet.sync(&mut [&mut liar, &mut honest]).0.unwrap();
        assert!(snapshot.coins.iter().any(|coin| coin.spent_by == Some(own.txid())), "{:?}", snapshot.coins);
    }
    // No peer has it.
    honest.mempool.clear();
    let snapshot = wallet.sync(&mut [&mut liar, &mut honest]).0.unwrap();
    assert_eq!((snapshot.coins.len(), total(&snapshot)), (1, 100));
}

#[test]
fn payments_that_nobody_signed_are_not_believed() {
    let mut wallet = TestWallet::new();
    let paid = wallet.paid(0, 100);
    let mut chain = TestChain::new();
    chain.mine(vec![paid.clone()]);
    let signed = wallet.pays(&paid, 0);
    let mut unsigned = signed.clone();
    unsigned.inputs[0].witness.signatures.clear();
    // With a stranger's coin in it, nobody can check what was signed.
    let mut mixed = signed.clone();
    mixed.inputs.extend(from_stranger(3, Vec::new()).inputs);
    // It names another policy for the coin.
    let mut foreign = signed.clone();
    foreign.inputs[0].witness = from_stranger(3, Vec::new()).inputs[0].witness.clone();
    for forged in [unsigned, mixed, foreign] {
        let mut peer = TestPeer::new(&chain);
        peer.mempool.insert(forged.wtxid(), forged);
        let snapshot = wallet.sync(&mut [&mut peer]).0.unwrap();
        assert_eq!((total(&snapshot), snapshot.coins.len(), snapshot.history.len()), (100, 1, 1));
        assert_eq!((snapshot.waiting.len(), wallet.findings.transactions.pending().count()), (0, 0));
    }
    let mut peer = TestPeer::new(&chain);
    peer.mempool.insert(signed.wtxid(), signed);
    assert_eq!(wallet.sync(&mut [&mut peer]).0.unwrap().waiting.len(), 1);
}

#[test]
fn invented_payments_do_not_fill_the_memory() {
    let mut wallet = TestWallet::new();
    let lock = wallet.lock(Keychain::Receive, 0);
    let long = |number: u32, outputs: usize| {
        let rest = vec![output(LockHash::from_bytes([1; 32]), 1); outputs];
        from_stranger(number, [vec![output(lock, 5)], rest].concat())
    };
    let mut chain = TestChain::new();
    chain.mine_empty(3);
    let mut peer = TestPeer::new(&chain);
    let too_long = long(0, 2_500);
    assert!(too_long.encoded_size() > 100_000);
    for invented in (1..60).map(|number| long(number, 2_300)).chain([too_long.clone()]) {
        peer.mempool.insert(invented.wtxid(), invented);
    }
    wallet.sync(&mut [&mut peer]).0.unwrap();
    let bytes: usize = wallet.findings.transactions.pending().map(Transaction::encoded_size).sum();
    assert!(bytes > 4_800_000 && bytes <= 5_000_000, "{bytes}");
    assert!(wallet.findings.transactions.transaction(&too_long.txid()).is_none());
}
