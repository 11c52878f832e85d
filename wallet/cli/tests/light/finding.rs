//! What the wallet finds on an honest chain.

use std::collections::{BTreeSet, VecDeque};

use tally_primitives::hash::LockHash;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::{Amount, Height, Timestamp};
use tally_wallet_core::keys::{Account, Addresses, CoinType, KeyPath, Keychain, Words};
use tally_wallet_core::ledger::{Balance, CoinStatus, GAP_LIMIT, Ledger, Rows, SearchWindow, Snapshot};
use tally_wallet_library::sources::light::chain::HeaderChain;
use tally_wallet_library::sources::light::memory::Findings;
use tally_wallet_library::sources::light::sync::{Found, Outside, Peer, synchronise};
use tally_wallet_library::sources::light::{LightError, PeerFault};
use tally_wire::Message;

use super::chain::{TestChain, from_stranger, output, params, spend};
use super::peer::TestPeer;

/// Connections to peers in memory.
struct TestCalls<'a, 'b> {
    peers: &'a mut [&'b mut TestPeer],
    answers: VecDeque<Message>,
    /// The peers that have announced their transactions.
    heard: BTreeSet<usize>,
}

impl Outside for TestCalls<'_, '_> {
    fn ask(&mut self, peer: usize, question: Vec<Message>) -> Result<(), PeerFault> {
        self.answers = question.iter().flat_map(|message| self.peers[peer].answer(message)).collect();
        Ok(())
    }

    fn hear(&mut self, _: usize) -> Result<Message, PeerFault> {
        self.answers.pop_front().ok_or(PeerFault::Silent)
    }

    fn overhear(&mut self, peer: usize) -> Option<Message> {
        self.heard.insert(peer).then(|| self.peers[peer].announcement())
    }
}

pub struct TestWallet {
    pub account: Account,
    pub addresses: Addresses,
    pub rows: Rows,
    pub gap: u32,
    pub chain: HeaderChain,
    pub findings: Findings,
    pub ledger: Ledger,
}

impl TestWallet {
    pub fn words() -> Words {
        Words::from_entropy(&[6; 16]).unwrap()
    }

    pub fn new() -> TestWallet {
        let account = Account::derive(&TestWallet::words().seed(""), CoinType::TESTNETS).unwrap();
        TestWallet {
            addresses: Addresses::new(&account, params().address_prefix),
            account,
            rows: Rows::default(),
            gap: GAP_LIMIT,
            chain: HeaderChain::new(params()),
            findings: Findings::default(),
            ledger: Ledger::default(),
        }
    }

    pub fn lock(&mut self, keychain: Keychain, index: u32) -> LockHash {
        self.addresses.lock(KeyPath { keychain, index }).unwrap()
    }

    /// A payment by a stranger to one of the wallet's addresses.
    pub fn paid(&mut self, index: u32, notches: u64) -> Transaction {
        let lock = self.lock(Keychain::Receive, index);
        from_stranger(index, vec![output(LockHash::from_bytes([1; 32]), 9), output(lock, notches)])
    }

    /// Spends the coin that `paid` created, all of it less ten notches back to the wallet.
    pub fn pays(&mut self, paid: &Transaction, index: u32) -> Transaction {
        let path = KeyPath { keychain: Keychain::Receive, index };
        let policy = self.account.policy(path).unwrap();
        let (value, change) = (paid.outputs[1].value.to_notches(), self.lock(Keychain::Change, 0));
        let mut payment =
            spend(&[(OutPoint { txid: paid.txid(), index: 1 }, policy)], vec![output(change, value - 10)]);
        payment.sign(&self.account.secret_key(path).unwrap(), &params().genesis_hash(), &paid.outputs[1..]);
        payment
    }

    /// Synchronises with these peers. Returns the fault of each as well.
    pub fn sync(&mut self, peers: &mut [&mut TestPeer]) -> (Result<Snapshot, LightError>, Vec<Option<PeerFault>>) {
        let now = Timestamp::from_seconds(params().genesis_time + 100_000_000);
        let named = |number: usize| Peer::new(format!("peer {number}"), Height::GENESIS);
        let mut known: Vec<Peer> = (0..peers.len()).map(named).collect();
        let state = (&mut self.chain, &mut self.findings);
        let mut calls = TestCalls { peers, answers: VecDeque::new(), heard: BTreeSet::new() };
        let window = SearchWindow::with_gap(self.rows, self.gap);
        let found = synchronise(&mut self.addresses, window, state, &mut known, &mut calls, now).unwrap();
        let no_peer = LightError::NoPeer { reasons: Vec::new(), is_clock_doubtful: false };
        let result = found.ok_or(no_peer).map(|Found { update, changes, .. }| {
            let snapshot = self.ledger.apply(update).unwrap();
            Snapshot { changes, history: self.ledger.history(&snapshot.waiting), ..snapshot }
        });
        (result, known.into_iter().map(|peer| peer.fault).collect())
    }

    /// The same with one honest peer.
    #[track_caller]
    pub fn sync_honestly(&mut self, chain: &TestChain) -> Snapshot {
        let (snapshot, faults) = self.sync(&mut [&mut TestPeer::new(chain)]);
        assert!(faults[0].is_none(), "{faults:?}");
        snapshot.unwrap()
    }
}

pub fn total(snapshot: &Snapshot) -> u64 {
    Balance::of(&snapshot.coins, snapshot.height, 10).unwrap().confirmed.to_notches()
}

#[test]
fn coins_payments_and_used_addresses_are_found() {
    let mut wallet = TestWallet::new();
    let (first, second) = (wallet.paid(0, 1_000), wallet.paid(7, 500));
    let own = wallet.pays(&first, 0);
    let mut chain = TestChain::new();
    chain.mine_empty(30).mine(vec![first.clone()]).mine_empty(5).mine(vec![second.clone(), own.clone()]).mine_empty(3);
    let snapshot = wallet.sync_honestly(&chain);
    assert_eq!((snapshot.height, snapshot.tip), (Height::new(40), chain.hashes[40]));
    assert_eq!(total(&snapshot), 1_490);
    let entries: Vec<_> = snapshot
        .history
        .iter()
        .map(|entry| (entry.txid, entry.height.unwrap().get(), entry.net.to_notches(), entry.fee.to_notches()))
        .collect();
    let mut expected = vec![(second.txid(), 37, 500, 0), (own.txid(), 37, -10, 10), (first.txid(), 31, 1_000, 0)];
    expected[..2].sort();
    assert_eq!(entries, expected);
    assert_eq!(snapshot.history[2].confirmations, 10);
    assert_eq!(snapshot.history[2].time.0, chain.blocks[31].header.time);
    let mut state = tally_wallet_core::ledger::State::default();
    state.apply(&snapshot.changes);
    assert_eq!((state.rows.receive.used, state.rows.change.used), (8, 1));
}

#[test]
fn later_payments_need_no_full_scan() {
    let mut wallet = TestWallet::new();
    let mut chain = TestChain::new();
    chain.mine_empty(50);
    wallet.sync_honestly(&chain);
    let paid = wallet.paid(3, 70);
    chain.mine(vec![paid]).mine_empty(1);
    let mut peer = TestPeer::new(&chain);
    let (snapshot, _) = wallet.sync(&mut [&mut peer]);
    assert_eq!(total(&snapshot.unwrap()), 70);
    // Headers; the claim; hashes, filters and a block; nothing is waiting.
    assert_eq!(peer.asked, 5);
    let mut peer = TestPeer::new(&chain);
    assert_eq!(total(&wallet.sync(&mut [&mut peer]).0.unwrap()), 70);
    assert_eq!(peer.asked, 2);
}

/// A later address may be paid long before an earlier one that brings it into the gap.
#[test]
fn addresses_are_found_in_any_payment_order() {
    let mut wallet = TestWallet::new();
    let mut chain = TestChain::new();
    let early: Vec<Transaction> = [125, 230].map(|index| wallet.paid(index, 1)).to_vec();
    chain.mine_empty(2).mine(early);
    for index in [19, 39, 59, 79, 99, 119, 139, 159, 179, 199, 218] {
        let paid = wallet.paid(index, 1);
        chain.mine(vec![paid]);
    }
    // Beyond every gap, so it does not belong to the wallet.
    let far = wallet.paid(300, 1);
    chain.mine(vec![far]);
    let snapshot = wallet.sync_honestly(&chain);
    assert_eq!((total(&snapshot), snapshot.history.len()), (13, 13));
}

#[test]
fn a_wider_gap_searches_old_filters_again() {
    let mut wallet = TestWallet::new();
    let mut chain = TestChain::new();
    chain.mine(vec![wallet.paid(150, 7)]).mine_empty(2);
    assert_eq!(total(&wallet.sync_honestly(&chain)), 0);

    wallet.gap = 200;
    assert_eq!(total(&wallet.sync_honestly(&chain)), 7);
}

#[test]
fn a_reorganisation_unconfirms_a_payment() {
    let mut wallet = TestWallet::new();
    let (kept, lost) = (wallet.paid(0, 100), wallet.paid(1, 20));
    let mut chain = TestChain::new();
    chain.mine_empty(10).mine(vec![kept.clone()]).mine_empty(10);
    let mut fork = chain.clone();
    chain.mine(vec![lost.clone()]).mine_empty(2);
    assert_eq!(total(&wallet.sync_honestly(&chain)), 120);
    fork.mine_after(61, Vec::new()).mine_empty(4);
    // A peer that still has it in its mempool.
    let mut peer = TestPeer::new(&fork);
    peer.mempool.insert(lost.wtxid(), lost.clone());
    let snapshot = wallet.sync(&mut [&mut peer]).0.unwrap();
    assert_eq!((total(&snapshot), snapshot.tip), (100, fork.hashes[26]));
    let coin = snapshot.coins.iter().find(|coin| coin.outpoint.txid == lost.txid()).unwrap();
    assert_eq!(coin.status(snapshot.height, 10), CoinStatus::Pending);
    assert_eq!((snapshot.history[0].txid, snapshot.history[0].confirmations), (lost.txid(), 0));
    // It is confirmed again.
    fork.mine(vec![lost.clone()]);
    assert_eq!(total(&wallet.sync_honestly(&fork)), 120);
}

#[test]
fn payments_lost_in_a_reorganisation_are_named() {
    let mut wallet = TestWallet::new();
    let [lost, waiting, moved] = [0, 1, 2].map(|index| wallet.paid(index, 100));
    let mut chain = TestChain::new();
    chain.mine_empty(10);
    let mut fork = chain.clone();
    chain.mine(vec![lost.clone(), waiting.clone(), moved.clone()]).mine_empty(2);
    wallet.sync_honestly(&chain);
    fork.mine_after(61, vec![moved]).mine_empty(4);
    // The first attempt only learns of the reorganisation.
    let mut peer = TestPeer::new(&fork);
    peer.patience = 1;
    assert!(wallet.sync(&mut [&mut peer]).0.is_err());
    // The peer accepts no payment. First it still has one of them, then none.
    let mut peer = TestPeer::new(&fork);
    peer.takes = false;
    peer.mempool.insert(waiting.wtxid(), waiting.clone());
    for expected in [vec![lost.txid()], vec![waiting.txid()], Vec::new()] {
        let snapshot = wallet.sync(&mut [&mut peer]).0.unwrap();
        let vanished = wallet.ledger.take_vanished(&snapshot.waiting);
        assert_eq!(vanished.iter().map(|record| record.txid).collect::<Vec<_>>(), expected);
        assert!(vanished.iter().all(|record| record.received == Amount::from_notches(100)), "{vanished:?}");
        peer.mempool.clear();
    }
}

#[test]
fn a_payment_that_a_block_contradicts_is_gone() {
    let mut wallet = TestWallet::new();
    let paid = wallet.paid(0, 100);
    let mut chain = TestChain::new();
    chain.mine(vec![paid.clone()]);
    let mut peer = TestPeer::new(&chain);
    let own = wallet.pays(&paid, 0);
    peer.mempool.insert(own.wtxid(), own.clone());
    let snapshot = wallet.sync(&mut [&mut peer]).0.unwrap();
    assert_eq!(total(&snapshot), 0, "it is on its way");
    assert_eq!(snapshot.coins.len(), 2);
    assert!(snapshot.coins.iter().any(|coin| coin.spent_by == Some(own.txid())));
    // Another copy of the wallet spends the coin first.
    let policy = wallet.account.policy(KeyPath { keychain: Keychain::Receive, index: 0 }).unwrap();
    let other =
        spend(&[(OutPoint { txid: paid.txid(), index: 1 }, policy)], vec![output(LockHash::from_bytes([9; 32]), 60)]);
    chain.mine(vec![other.clone()]);
    let snapshot = wallet.sync_honestly(&chain);
    assert_eq!(snapshot.coins, []);
    let ids: Vec<_> = snapshot.history.iter().map(|entry| (entry.txid, entry.net.to_notches())).collect();
    assert_eq!(ids, [(other.txid(), -100), (paid.txid(), 100)]);
    assert_eq!(snapshot.history[0].fee, Amount::from_notches(40));
}

/// More addresses than are watched at first, and the same block pays all of them.
#[test]
fn one_block_can_pay_many_new_addresses() {
    let mut wallet = TestWallet::new();
    let payments = (0..150).map(|index| wallet.paid(index, 1)).collect();
    let mut chain = TestChain::new();
    chain.mine_empty(2).mine(payments).mine_empty(2);
    // Another wallet with the same words, which has derived no address yet.
    assert_eq!(total(&TestWallet::new().sync_honestly(&chain)), 150);
}
