use std::collections::{BTreeSet, VecDeque};

use proptest::collection::vec;
use proptest::prelude::*;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::{OutPoint, Output};
use tally_primitives::units::{Amount, Height};
use tally_rpc::address::{AddressHistory, AddressTransaction, AddressUtxo, AddressUtxos};
use tally_wallet_core::keys::{Account, Addresses, CoinType, KeyPath, Keychain, Words};
use tally_wallet_core::ledger::{GAP_LIMIT, Ledger, Row, Rows, SearchWindow, Snapshot, Transfer};

use super::{AddressIndex, MAX_ADDRESSES, Scope, scan};
use crate::events::EventSink;
use crate::sources::NodesError;

fn account() -> Account {
    Account::derive(&Words::from_entropy(&[6; 16]).unwrap().seed(""), CoinType::TESTNETS).unwrap()
}

/// A transaction that receives and spends coins of 100 notches. It is in block `branch`/`height`, or in the mempool.
#[derive(Clone)]
struct Event {
    txid: Txid,
    height: Option<u32>,
    pays: Vec<Address>,
    /// The spent coins: the transactions that created them, and their addresses.
    takes: Vec<(Txid, Address)>,
}

#[derive(Debug, PartialEq)]
enum Request {
    History { addresses: Vec<Address>, since: Option<BlockHash> },
    Coins(Vec<Address>),
    Transfer(Txid),
}

/// Something that happens to a node. Numbers choose among its `wallet` addresses, and among their coins.
#[derive(Clone, Copy, Debug)]
enum Step {
    Nothing,
    Pay {
        to: usize,
    },
    Spend {
        coin: usize,
        change_to: usize,
    },
    /// A block with the mempool, and with a payment to the first address.
    Mine,
    /// The blocks' transactions return to the mempool, or are lost with it.
    Reorg {
        depth: u32,
        is_lost: bool,
    },
    EmptyMempool,
}

/// A small imitation of a node: blocks have no contents, and their hash is their height and branch.
#[derive(Default)]
struct FakeNode {
    height: u32,
    /// Each reorg has replaced the blocks above this height.
    forks: Vec<u32>,
    events: Vec<Event>,
    requests: Vec<Request>,
    /// One of these happens before each answer.
    script: VecDeque<Step>,
    wallet: Vec<Address>,
    last_number: u32,
    page_size: Option<usize>,
    /// The number of transactions and coins in its answers.
    sent: usize,
    is_pruned: bool,
    ignores_since: bool,
    /// Answers as if this address had been asked about.
    answers_about: Option<Address>,
}

impl FakeNode {
    fn hash(&self, height: u32) -> BlockHash {
        let mut hash = [0; 32];
        hash[..4].copy_from_slice(&height.to_le_bytes());
        hash[4] = u8::try_from(self.forks.iter().filter(|fork| height > **fork).count()).unwrap();
        BlockHash::from_bytes(hash)
    }

    fn pay(&mut self, number: u8, height: Option<u32>, to: &[&Address]) -> Txid {
        let txid = Txid::from_bytes([number; 32]);
        let pays = to.iter().map(|address| (*address).clone()).collect();
        self.events.push(Event { txid, height, pays, takes: Vec::new() });
        txid
    }

    fn take(&mut self, number: u8, height: Option<u32>, coin: (Txid, &Address)) {
        let takes = vec![(coin.0, coin.1.clone())];
        self.events.push(Event { txid: Txid::from_bytes([number; 32]), height, pays: Vec::new(), takes });
    }

    /// A node whose blocks have all paid the wallet's first address.
    fn of_miner(wallet: &TestWallet, blocks: u32) -> FakeNode {
        let wallet = [0, 1, 7].map(|index| wallet.address(Keychain::Receive, index)).to_vec();
        let mut node = FakeNode { wallet, page_size: Some(25), ..FakeNode::default() };
        (0..blocks).for_each(|_| node.play(Step::Mine));
        node
    }

    fn play(&mut self, step: Step) {
        match step {
            Step::Nothing => {}
            Step::Pay { to } => self.accept(to, Vec::new()),
            Step::Spend { coin, change_to } => {
                let coins = self.coins_of(&self.wallet);
                if let Some(coin) = coins.iter().filter(|coin| coin.spent_by.is_none()).rev().cycle().nth(coin) {
                    self.accept(change_to, vec![(coin.txid, coin.address.clone())]);
                }
            }
            Step::Mine => {
                self.accept(0, Vec::new());
                self.height += 1;
                for event in &mut self.events {
                    event.height.get_or_insert(self.height);
                }
            }
            Step::Reorg { depth, is_lost } => {
                let fork = self.height.saturating_sub(depth);
                self.forks.push(fork);
                for event in &mut self.events {
                    event.height.take_if(|height| *height > fork);
                }
                self.events.retain(|event| event.height.is_some() || !is_lost);
            }
            Step::EmptyMempool => self.events.retain(|event| event.height.is_some()),
        }
    }

    fn accept(&mut self, to: usize, takes: Vec<(Txid, Address)>) {
        self.last_number += 1;
        let mut txid = [0; 32];
        txid[..4].copy_from_slice(&self.last_number.to_le_bytes());
        let pays = self.wallet.get(to).into_iter().cloned().collect();
        self.events.push(Event { txid: Txid::from_bytes(txid), height: None, pays, takes });
    }

    fn hear(&mut self, request: Request) -> (Height, BlockHash) {
        self.requests.push(request);
        if let Some(step) = self.script.pop_front() {
            self.play(step);
        }
        (Height::new(self.height), self.hash(self.height))
    }

    fn coins_of(&self, addresses: &[Address]) -> Vec<AddressUtxo> {
        let spenders: Vec<&Event> = self.events.iter().filter(|event| !event.takes.is_empty()).collect();
        let spender = |coin: (Txid, &Address)| {
            spenders.iter().find(|event| event.takes.iter().any(|(txid, address)| (*txid, address) == coin))
        };
        let mut coins = Vec::new();
        for event in &self.events {
            for (index, address) in (0..).zip(&event.pays) {
                let spent = spender((event.txid, address));
                if !addresses.contains(address) || spent.is_some_and(|spender| spender.height.is_some()) {
                    continue;
                }
                coins.push(AddressUtxo {
                    txid: event.txid,
                    index,
                    address: address.clone(),
                    value: Amount::from_notches(100),
                    height: event.height.map(Height::new),
                    coinbase: false,
                    spent_by: spent.map(|spender| spender.txid),
                });
            }
        }
        coins
    }

    fn transaction(&self, event: &Event, asked: &[Address]) -> Option<AddressTransaction> {
        let pays: Vec<&Address> = event.pays.iter().filter(|address| asked.contains(address)).collect();
        let takes: Vec<&Address> =
            event.takes.iter().map(|(_, address)| address).filter(|address| asked.contains(address)).collect();
        let touched: BTreeSet<Address> = pays.iter().chain(&takes).map(|address| (*address).clone()).collect();
        (!touched.is_empty()).then(|| AddressTransaction {
            txid: event.txid,
            addresses: touched.into_iter().collect(),
            height: event.height.map(Height::new),
            block_hash: None,
            time: 1,
            received: Amount::from_notches(100 * pays.len() as u64),
            spent: Amount::from_notches(100 * takes.len() as u64),
            fee: Amount::ZERO,
            confirmations: 0,
        })
    }
}

impl AddressIndex for FakeNode {
    fn history(
        &mut self,
        of: &[Address],
        since: Option<BlockHash>,
        after: Option<String>,
    ) -> Result<Option<AddressHistory>, NodesError> {
        let (height, tip) = self.hear(Request::History { addresses: of.to_vec(), since });
        let of = self.answers_about.as_ref().map_or(of, std::slice::from_ref);
        let since = after.map(|hash| hash.parse().unwrap()).or(since).filter(|_| !self.ignores_since);
        let known = since.map(|hash| (0..=self.height).find(|height| self.hash(*height) == hash));
        if known == Some(None) {
            return Ok(None);
        }

        let is_news = |event: &&Event| event.height.is_none_or(|height| Some(height) > known.flatten());
        let mut transactions: Vec<_> =
            self.events.iter().filter(is_news).filter_map(|event| self.transaction(event, of)).collect();
        let end = self.page_size.and_then(|size| transactions.get(size)?.height);
        if let Some(end) = end {
            transactions.retain(|transaction| transaction.height.is_some_and(|height| height <= end));
        }

        self.sent += transactions.len();
        let next = end.map(|end| self.hash(end.get()).to_string());
        Ok(Some(AddressHistory { height, tip, transactions, next, history_from: None }))
    }

    fn coins(&mut self, of: &[Address], after: Option<String>) -> Result<AddressUtxos, NodesError> {
        let (height, tip) = self.hear(Request::Coins(of.to_vec()));
        let after: Option<Txid> = after.map(|txid| txid.parse().unwrap());
        let mut utxos = self.coins_of(of);
        utxos.retain(|coin| Some(coin.txid) > after);
        utxos.sort_by_key(|coin| coin.txid);

        let end = self.page_size.and_then(|size| Some(utxos.get(size)?.txid));
        utxos.retain(|coin| end.is_none_or(|end| coin.txid <= end));
        self.sent += utxos.len();
        Ok(AddressUtxos { height, tip, utxos, next: end.map(|txid| txid.to_string()) })
    }

    fn transfer(&mut self, txid: &Txid) -> Result<Option<Transfer>, NodesError> {
        self.hear(Request::Transfer(*txid));
        self.sent += 1;
        let output = |address: &Address| Output { value: Amount::from_notches(100), lock: address.lock };
        Ok(self.events.iter().find(|event| event.txid == *txid && !self.is_pruned).map(|event| Transfer {
            inputs: event.takes.iter().map(|(txid, _)| OutPoint { txid: *txid, index: 0 }).collect(),
            outputs: event.pays.iter().map(output).collect(),
            is_coinbase: event.height == Some(0),
        }))
    }

    fn hash_at(&mut self, height: Height) -> Result<Option<BlockHash>, NodesError> {
        Ok((height.get() <= self.height).then(|| self.hash(height.get())))
    }

    fn snapshot_height(&mut self) -> Result<Option<Height>, NodesError> {
        Ok(None)
    }
}

/// A wallet with the state that the real one keeps.
struct TestWallet {
    account: Account,
    addresses: Addresses,
    ledger: Ledger,
    rows: Rows,
    gap: u32,
}

impl TestWallet {
    fn new() -> TestWallet {
        let account = account();
        let addresses = Addresses::new(&account, Params::devnet().address_prefix);
        TestWallet { account, addresses, ledger: Ledger::default(), rows: Rows::default(), gap: GAP_LIMIT }
    }

    fn address(&self, keychain: Keychain, index: u32) -> Address {
        let lock = self.account.policy(KeyPath { keychain, index }).unwrap().hash();
        Address::new(Params::devnet().address_prefix, lock)
    }

    fn run(&mut self, node: &mut FakeNode, scope: Scope) -> Result<Snapshot, NodesError> {
        node.requests.clear();
        node.sent = 0;
        let window = SearchWindow::with_gap(self.rows, self.gap);
        let mut snapshot = scan(&mut self.addresses, &mut self.ledger, window, scope, node, &EventSink::new(drop))?;
        snapshot.history = self.ledger.history(&snapshot.waiting);
        let mut state = tally_wallet_core::ledger::State { rows: self.rows, ..Default::default() };
        state.apply(&snapshot.changes);
        self.rows = state.rows;
        Ok(snapshot)
    }

    /// Synchronises, and compares the result with that of a wallet that knows nothing yet.
    #[track_caller]
    fn agrees_with_a_fresh_one(&mut self, node: &mut FakeNode) -> Snapshot {
        let mut known = self.run(node, Scope::History).unwrap();
        // Deriving the addresses again would take most of the time.
        let ledger = std::mem::take(&mut self.ledger);
        let rows = std::mem::take(&mut self.rows);
        let mut fresh = self.run(node, Scope::History).unwrap();
        self.ledger = ledger;
        self.rows = rows;

        known.coins.sort_by_key(|coin| coin.outpoint);
        fresh.coins.sort_by_key(|coin| coin.outpoint);
        assert_eq!(known.coins, fresh.coins);
        assert_eq!(known.history, fresh.history);
        assert_eq!((known.height, known.tip), (fresh.height, fresh.tip));
        known
    }
}

fn net(snapshot: &Snapshot) -> i128 {
    snapshot.history.iter().map(|entry| entry.net.to_notches()).sum()
}

#[test]
fn finds_coins_in_both_rows_across_gaps() {
    let mut wallet = TestWallet::new();
    let last = GAP_LIMIT - 1;
    let used =
        [(Keychain::Receive, 0), (Keychain::Receive, last), (Keychain::Receive, 2 * last), (Keychain::Change, 3)];
    let addresses = used.map(|(keychain, index)| wallet.address(keychain, index));
    let mut node = FakeNode { height: 100, ..FakeNode::default() };
    // One transaction, so that its sums come from several answers.
    node.pay(9, Some(5), &addresses.iter().collect::<Vec<_>>());
    // Beyond the gap: the wallet never shows so many unused addresses in a row without a warning.
    node.pay(8, Some(5), &[&wallet.address(Keychain::Change, 4 + GAP_LIMIT)]);
    let snapshot = wallet.run(&mut node, Scope::History).unwrap();
    let found: BTreeSet<_> = snapshot.coins.iter().map(|coin| (coin.path.keychain, coin.path.index)).collect();
    assert_eq!(found, BTreeSet::from(used));
    assert_eq!((wallet.rows.receive.used, wallet.rows.change.used), (2 * last + 1, 4));
    assert_eq!((snapshot.height, snapshot.history.len(), net(&snapshot)), (Height::new(100), 1, 400));
}

#[test]
fn a_wider_gap_finds_payments_in_known_blocks() {
    let mut wallet = TestWallet::new();
    let addresses = [0, 45, 90].map(|index| wallet.address(Keychain::Receive, index));
    let mut node = FakeNode { height: 100, ..FakeNode::default() };
    node.pay(1, Some(5), &addresses.iter().collect::<Vec<_>>());
    assert_eq!(net(&wallet.run(&mut node, Scope::History).unwrap()), 100);

    wallet.gap = 50;
    assert_eq!(net(&wallet.run(&mut node, Scope::History).unwrap()), 300);
}

#[test]
fn what_is_known_is_not_asked_again() {
    let mut wallet = TestWallet::new();
    let address = wallet.address(Keychain::Receive, 0);
    let mut node = FakeNode { height: 100, ..FakeNode::default() };
    node.pay(1, Some(5), &[&address]);
    wallet.agrees_with_a_fresh_one(&mut node);
    let snapshot = wallet.run(&mut node, Scope::Coins).unwrap();
    assert_eq!((node.requests.len(), snapshot.coins.len()), (1, 1));
    assert!(matches!(&node.requests[0], Request::History { since: Some(_), .. }));
    // A new payment costs one more question, about one address.
    node.height += 1;
    node.pay(2, Some(101), &[&address]);
    let snapshot = wallet.run(&mut node, Scope::Coins).unwrap();
    assert_eq!((node.requests.len(), snapshot.coins.len()), (2, 2));
    assert_eq!(node.requests[1], Request::Coins(vec![address]));
}

#[test]
fn many_addresses_go_in_batches() {
    let mut wallet = TestWallet::new();
    let far = u32::try_from(MAX_ADDRESSES).unwrap() + 50;
    wallet.rows.receive = Row { used: far + 1, revealed: far + 1 };
    let mut node = FakeNode { height: 100, ..FakeNode::default() };
    let addresses = [0, far].map(|index| wallet.address(Keychain::Receive, index));
    node.pay(1, Some(5), &addresses.iter().collect::<Vec<_>>());
    for expected in [3, 2] {
        let snapshot = wallet.run(&mut node, Scope::History).unwrap();
        assert_eq!((snapshot.coins.len(), snapshot.history.len(), net(&snapshot)), (2, 1, 200));
        assert_eq!(node.requests.len(), expected);
    }
    let is_small = |request: &Request| match request {
        Request::Coins(addresses) | Request::History { addresses, .. } => addresses.len() <= MAX_ADDRESSES,
        Request::Transfer(_) => true,
    };
    assert!(node.requests.iter().all(is_small));
}

/// What happens to a wallet with a coin of block 95, and the expected result: coins, unconfirmed transactions, sum of all payments.
type Scenario = (&'static str, fn(&mut FakeNode, &[Address; 2], Txid), (usize, usize, i128));

const SCENARIOS: [Scenario; 12] = [
    ("nothing", |_, _, _| {}, (1, 0, 100)),
    ("blocks without payments", |node, _, _| node.height += 7, (1, 0, 100)),
    (
        "a payment comes",
        |node, [_, other], _| {
            node.pay(2, None, &[other]);
        },
        (2, 1, 200),
    ),
    (
        "it is confirmed at once",
        |node, [_, other], _| {
            node.height = 101;
            node.pay(2, Some(101), &[other]);
        },
        (2, 0, 200),
    ),
    ("the coin is on its way out", |node, [ours, _], coin| node.take(3, None, (coin, ours)), (1, 1, 0)),
    (
        "the coin is spent",
        |node, [ours, _], coin| {
            node.height = 101;
            node.take(3, Some(101), (coin, ours));
        },
        (0, 0, 0),
    ),
    (
        "a reorganisation that changes nothing",
        |node, _, _| {
            node.forks.push(98);
            node.height = 101;
        },
        (1, 0, 100),
    ),
    (
        "a reorganisation takes the payment away",
        |node, _, _| {
            node.forks.push(90);
            node.height = 101;
            node.events.clear();
        },
        (0, 0, 0),
    ),
    (
        "a reorganisation sends it back to the mempool",
        |node, _, _| {
            node.forks.push(90);
            node.height = 101;
            node.events[0].height = None;
        },
        (1, 1, 100),
    ),
    (
        "a reorganisation confirms it elsewhere",
        |node, _, _| {
            node.forks.push(90);
            node.height = 101;
            node.events[0].height = Some(101);
        },
        (1, 0, 100),
    ),
    (
        "a reorganisation to a shorter chain with more work",
        |node, _, _| {
            node.forks.push(90);
            node.height = 92;
            node.events.clear();
        },
        (0, 0, 0),
    ),
    (
        "another chain altogether",
        |node, [_, other], _| {
            node.forks.push(0);
            node.height = 50;
            node.events.clear();
            node.pay(4, Some(9), &[other, other]);
        },
        (2, 0, 200),
    ),
];

#[test]
fn updates_and_a_fresh_scan_agree() {
    for (name, happens, expected) in SCENARIOS {
        // Once with one earlier synchronisation to fall back on, once with none.
        for has_fallback in [true, false] {
            let mut wallet = TestWallet::new();
            let addresses = [0, 1].map(|index| wallet.address(Keychain::Receive, index));
            let mut node = FakeNode { height: 80, ..FakeNode::default() };
            if has_fallback {
                wallet.run(&mut node, Scope::Coins).unwrap();
            }
            node.height = 100;
            let coin = node.pay(1, Some(95), &[&addresses[0]]);
            assert_eq!(wallet.agrees_with_a_fresh_one(&mut node).coins.len(), 1);
            happens(&mut node, &addresses, coin);
            let snapshot = wallet.agrees_with_a_fresh_one(&mut node);
            let found = (snapshot.coins.len(), snapshot.waiting.len(), net(&snapshot));
            assert_eq!(found, expected, "{name}, {has_fallback}");
            // The next synchronisation confirms the result.
            wallet.agrees_with_a_fresh_one(&mut node);
        }
    }
}

#[test]
fn a_replaced_payment_leaves_the_balance() {
    let mut wallet = TestWallet::new();
    let [ours, change] = [(Keychain::Receive, 0), (Keychain::Change, 0)].map(|(row, index)| wallet.address(row, index));
    let mut node = FakeNode { height: 100, ..FakeNode::default() };
    let coin = node.pay(1, Some(95), &[&ours]);
    for (number, has_change) in [(2, true), (3, false), (4, true)] {
        node.events.truncate(1);
        node.take(number, None, (coin, &ours));
        if has_change {
            node.events[1].pays.push(change.clone());
        }
        let snapshot = wallet.agrees_with_a_fresh_one(&mut node);
        assert_eq!(snapshot.coins.len(), 1 + usize::from(has_change));
        assert_eq!(snapshot.waiting[0].txid, Txid::from_bytes([number; 32]));
    }
    node.events.truncate(1);
    assert_eq!(net(&wallet.agrees_with_a_fresh_one(&mut node)), 100, "nodes forgot the payment");
}

#[test]
fn news_costs_only_what_it_changes() {
    let mut wallet = TestWallet::new();
    let mut node = FakeNode::of_miner(&wallet, 200);
    wallet.run(&mut node, Scope::Coins).unwrap();

    // Each with the entries that the node sends, and the coins afterwards.
    let reorg = Step::Reorg { depth: 1, is_lost: true };
    let spend = Step::Spend { coin: 150, change_to: 3 };
    for (step, expected) in
        [(reorg, (0, 199)), (Step::Mine, (2, 200)), (spend, (2, 200)), (Step::Mine, (3, 200)), (reorg, (0, 200))]
    {
        node.play(step);
        let snapshot = wallet.run(&mut node, Scope::Coins).unwrap();
        assert_eq!((node.sent, snapshot.coins.len()), expected, "{step:?}");
        wallet.agrees_with_a_fresh_one(&mut node);
    }
}

#[test]
fn a_deep_reorg_finds_an_older_block() {
    let mut wallet = TestWallet::new();
    let mut node = FakeNode::of_miner(&wallet, 0);
    for _ in 0..200 {
        node.play(Step::Mine);
        wallet.run(&mut node, Scope::Coins).unwrap();
    }
    assert!(wallet.ledger.blocks.len() <= 20);

    node.play(Step::Reorg { depth: 20, is_lost: true });
    assert_eq!(wallet.run(&mut node, Scope::Coins).unwrap().coins.len(), 180);
    assert!(!node.requests.iter().any(|request| matches!(request, Request::History { since: None, .. })));
}

#[test]
fn a_scan_keeps_its_progress_across_blocks_and_reorgs() {
    let mut wallet = TestWallet::new();
    let mut node = FakeNode::of_miner(&wallet, 200);
    node.script = vec![Step::Mine; 1000].into();
    node.script[4] = Step::Reorg { depth: 6, is_lost: true };

    let snapshot = wallet.run(&mut node, Scope::Coins).unwrap();
    assert_eq!(snapshot.coins.len(), usize::try_from(snapshot.height.get()).unwrap() - 6);
    assert!(node.sent < 500, "{}", node.sent);
}

#[test]
fn a_spend_undone_during_the_scan_loses_no_coin() {
    let mut wallet = TestWallet::new();
    let mut node = FakeNode::of_miner(&wallet, 3);
    // Two requests for the history, one for the coins, and the next round.
    node.script =
        [Step::Nothing, Step::Spend { coin: 0, change_to: 3 }, Step::Mine, Step::Reorg { depth: 1, is_lost: true }]
            .into();
    assert_eq!(wallet.run(&mut node, Scope::Coins).unwrap().coins.len(), 3);
}

#[test]
fn genesis_coins_are_mature_whenever_a_reorg_comes() {
    for quiet_answers in 0..10 {
        let mut wallet = TestWallet::new();
        let mut node = FakeNode { height: 1, ..FakeNode::default() };
        node.pay(200, Some(0), &[&wallet.address(Keychain::Receive, 0)]);
        node.script.extend([Step::Nothing, Step::Mine]);
        node.script.extend(std::iter::repeat_n(Step::Nothing, quiet_answers));
        node.script.push_back(Step::Reorg { depth: 2, is_lost: true });

        let snapshot = wallet.run(&mut node, Scope::History).unwrap();
        let are_rewards: Vec<bool> = snapshot.coins.iter().map(|coin| coin.coinbase).collect();
        assert_eq!(are_rewards, [false], "a reorg after {quiet_answers} answers");
    }
}

#[test]
fn endless_reorgs_end_the_scan() {
    let mut wallet = TestWallet::new();
    let mut node = FakeNode::of_miner(&wallet, 3);
    node.script = vec![Step::Reorg { depth: 1, is_lost: true }; 200].into();
    assert!(matches!(wallet.run(&mut node, Scope::Coins).unwrap_err(), NodesError::Restless { .. }));
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        2 => Just(Step::Nothing),
        1 => (0..3usize).prop_map(|to| Step::Pay { to }),
        4 => (prop_oneof![0..3usize, 0..80usize], 0..4usize).prop_map(|(coin, change_to)| Step::Spend { coin, change_to }),
        4 => Just(Step::Mine),
        2 => (1..5u32, any::<bool>()).prop_map(|(depth, is_lost)| Step::Reorg { depth, is_lost }),
        1 => Just(Step::EmptyMempool),
    ];
    vec(step, 0..9)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, failure_persistence: None, ..ProptestConfig::default() })]

    /// Things happen before and during each scan, and each scan begins with the stored patches.
    #[test]
    fn incremental_scans_equal_a_fresh_one(
        blocks in 1..80u32,
        is_pruned in prop::bool::weighted(0.1),
        looks in vec((steps(), steps()), 1..7),
    ) {
        let mut wallet = TestWallet::new();
        let mut node = FakeNode { is_pruned, ..FakeNode::of_miner(&wallet, blocks) };
        let mut stored = Ledger::default();

        for (before, during) in looks {
            for step in before {
                node.play(step);
            }
            node.script = during.into();
            wallet.run(&mut node, Scope::Coins).unwrap();
            prop_assert!(wallet.ledger.is_balanced());
            node.script.clear();

            for patch in wallet.ledger.patches() {
                stored.replay(patch).unwrap();
            }
            wallet.ledger = stored.clone();
            wallet.agrees_with_a_fresh_one(&mut node);
        }
    }
}

#[test]
fn nonsense_is_refused() {
    let stranger = Address::new(Params::devnet().address_prefix, LockHash::from_bytes([1; 32]));
    let mut wallet = TestWallet::new();
    let mut node = FakeNode { height: 100, ..FakeNode::default() };
    node.pay(1, Some(5), &[&stranger, &wallet.address(Keychain::Receive, 0)]);
    wallet.run(&mut node, Scope::Coins).unwrap();
    node.ignores_since = true;
    let window = SearchWindow::with_gap(wallet.rows, wallet.gap);
    let mut ask = |node: &mut FakeNode| {
        scan(&mut wallet.addresses, &mut wallet.ledger, window, Scope::Coins, node, &EventSink::new(drop)).unwrap_err()
    };
    assert!(matches!(ask(&mut node), NodesError::UnexpectedAnswer));
    node.answers_about = Some(stranger.clone());
    node.events[0].height = None;
    assert!(matches!(ask(&mut node), NodesError::Foreign { address } if address == stranger));
}
