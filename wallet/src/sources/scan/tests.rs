use std::collections::BTreeSet;

use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::units::{Amount, Height};
use tally_rpc::address::{AddressHistory, AddressTransaction, AddressUtxo, AddressUtxos};

use super::{AddressIndex, MAX_ADDRESSES, Scope, scan};
use crate::keys::{Account, Addresses, CoinType, KeyPath, Keychain, Words};
use crate::ledger::{GAP_LIMIT, Ledger, Row, Rows, Snapshot};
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
}

/// A small imitation of a node: blocks have no contents, and their hash is their height and branch.
#[derive(Default)]
struct FakeNode {
    height: u32,
    /// Blocks above this height belong to the branch of this number.
    fork: (u32, u8),
    events: Vec<Event>,
    requests: Vec<Request>,
    /// A new block appears before the answers to these requests.
    moves_at: BTreeSet<usize>,
}

impl FakeNode {
    fn hash(&self, height: u32) -> BlockHash {
        let mut hash = [0; 32];
        hash[..4].copy_from_slice(&height.to_le_bytes());
        hash[4] = if height > self.fork.0 { self.fork.1 } else { 0 };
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

    fn hear(&mut self, request: Request) -> (Height, BlockHash) {
        self.requests.push(request);
        self.height += u32::from(self.moves_at.contains(&self.requests.len()));
        (Height::new(self.height), self.hash(self.height))
    }

    fn coins_of(&self, addresses: &[Address]) -> Vec<AddressUtxo> {
        let spender = |coin: (Txid, &Address)| {
            self.events.iter().find(|event| event.takes.iter().any(|(txid, address)| (*txid, address) == coin))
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
    fn history(&mut self, of: &[Address], since: Option<BlockHash>) -> Result<Option<AddressHistory>, NodesError> {
        let (height, tip) = self.hear(Request::History { addresses: of.to_vec(), since });
        let known = since.map(|hash| (0..=self.height).find(|height| self.hash(*height) == hash));
        if known == Some(None) {
            return Ok(None);
        }
        let is_news = |event: &&Event| event.height.is_none_or(|height| Some(height) > known.flatten());
        let transactions = self.events.iter().filter(is_news).filter_map(|event| self.transaction(event, of)).collect();
        Ok(Some(AddressHistory { height, tip, transactions, next: None }))
    }

    fn coins(&mut self, of: &[Address]) -> Result<AddressUtxos, NodesError> {
        let (height, tip) = self.hear(Request::Coins(of.to_vec()));
        Ok(AddressUtxos { height, tip, utxos: self.coins_of(of), next: None })
    }
}

/// A wallet with the state that the real one keeps.
struct TestWallet {
    account: Account,
    addresses: Addresses,
    ledger: Ledger,
    rows: Rows,
}

impl TestWallet {
    fn new() -> TestWallet {
        let account = account();
        let addresses = Addresses::new(&account, Params::devnet().address_prefix);
        TestWallet { account, addresses, ledger: Ledger::default(), rows: Rows::default() }
    }

    fn address(&self, keychain: Keychain, index: u32) -> Address {
        let lock = self.account.policy(KeyPath { keychain, index }).unwrap().hash();
        Address::new(Params::devnet().address_prefix, lock)
    }

    fn run(&mut self, node: &mut FakeNode, scope: Scope) -> Result<Snapshot, NodesError> {
        node.requests.clear();
        let mut snapshot = scan(&mut self.addresses, &mut self.ledger, self.rows, scope, node)?;
        snapshot.history = self.ledger.history(&snapshot.waiting);
        let mut state = crate::ledger::State { rows: self.rows, ..Default::default() };
        state.apply(&snapshot.changes);
        self.rows = state.rows;
        Ok(snapshot)
    }

    /// Synchronises, and compares the result with that of a wallet that knows nothing yet.
    #[track_caller]
    fn agrees_with_a_fresh_one(&mut self, node: &mut FakeNode) -> Snapshot {
        let mut known = self.run(node, Scope::History).unwrap();
        let mut fresh = TestWallet::new().run(node, Scope::History).unwrap();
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
            (node.fork, node.height) = ((98, 1), 101);
        },
        (1, 0, 100),
    ),
    (
        "a reorganisation takes the payment away",
        |node, _, _| {
            (node.fork, node.height) = ((90, 1), 101);
            node.events.clear();
        },
        (0, 0, 0),
    ),
    (
        "a reorganisation sends it back to the mempool",
        |node, _, _| {
            (node.fork, node.height) = ((90, 1), 101);
            node.events[0].height = None;
        },
        (1, 1, 100),
    ),
    (
        "a reorganisation confirms it elsewhere",
        |node, _, _| {
            (node.fork, node.height) = ((90, 1), 101);
            node.events[0].height = Some(101);
        },
        (1, 0, 100),
    ),
    (
        "a reorganisation to a shorter chain with more work",
        |node, _, _| {
            (node.fork, node.height) = ((90, 1), 92);
            node.events.clear();
        },
        (0, 0, 0),
    ),
    (
        "another chain altogether",
        |node, [_, other], _| {
            (node.fork, node.height) = ((0, 1), 50);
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
fn a_new_block_restarts_the_synchronisation() {
    let mut wallet = TestWallet::new();
    let mut node = FakeNode { height: 100, ..FakeNode::default() };
    node.pay(1, Some(5), &[&wallet.address(Keychain::Receive, 0)]);
    // The requests: the history, the addresses after it, and then the coins under another tip.
    node.moves_at = BTreeSet::from([3]);
    let snapshot = wallet.run(&mut node, Scope::History).unwrap();
    assert_eq!((snapshot.height, snapshot.tip), (Height::new(101), node.hash(101)));
    assert_eq!((snapshot.coins.len(), snapshot.history.len(), net(&snapshot)), (1, 1, 100));
    node.moves_at = (1..200).collect();
    node.pay(2, None, &[&wallet.address(Keychain::Receive, 0)]);
    assert!(matches!(wallet.run(&mut node, Scope::History).unwrap_err(), NodesError::Restless { .. }));
}

#[test]
fn nonsense_is_refused() {
    /// Answers as if other addresses, or all blocks, had been asked about.
    struct Confused(FakeNode, Option<Address>);

    impl AddressIndex for Confused {
        fn history(&mut self, of: &[Address], _: Option<BlockHash>) -> Result<Option<AddressHistory>, NodesError> {
            self.0.history(self.1.as_ref().map_or(of, std::slice::from_ref), None)
        }

        fn coins(&mut self, of: &[Address]) -> Result<AddressUtxos, NodesError> {
            self.0.coins(of)
        }
    }

    let stranger = Address::new(Params::devnet().address_prefix, LockHash::from_bytes([1; 32]));
    let mut wallet = TestWallet::new();
    let mut node = FakeNode { height: 100, ..FakeNode::default() };
    node.pay(1, Some(5), &[&stranger, &wallet.address(Keychain::Receive, 0)]);
    wallet.run(&mut node, Scope::Coins).unwrap();
    let mut node = Confused(node, None);
    let mut ask = |node: &mut Confused| {
        scan(&mut wallet.addresses, &mut wallet.ledger, wallet.rows, Scope::Coins, node).unwrap_err()
    };
    assert!(matches!(ask(&mut node), NodesError::UnexpectedAnswer));
    node.1 = Some(stranger.clone());
    node.0.events[0].height = None;
    assert!(matches!(ask(&mut node), NodesError::Foreign { address } if address == stranger));
}
