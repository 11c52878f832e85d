//! A small imitation of a node: a list of coins, a mempool, JSON-RPC over HTTP. It checks every transaction in full.

mod answers;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::error::RpcError;

use super::http;

type Answer = Result<serde_json::Value, RpcError>;

pub struct Ledger {
    params: Params,
    pub tip: Height,
    pub coins: Vec<MockCoin>,
    pub mempool: BTreeMap<Txid, Transaction>,
    pub chain: BTreeMap<Txid, Transaction>,
    /// Blocks above this height belong to the branch of this number.
    pub fork: (u32, u8),
    pub estimate: Option<FeeRate>,
    pub refuses: Option<RpcError>,
    /// Closes the connection instead of answering calls of this method. A transaction is accepted all the same.
    pub hangs_up: Option<&'static str>,
    /// Answers `getrawtransaction` for this transaction with an error.
    pub withholds: Option<(Txid, RpcError)>,
    /// Changes the answers to `getmempoolentry`. It gets the number of that call in `calls`, from 1.
    pub edit_entry: fn(usize, Answer) -> Answer,
    /// New blocks: one appears after each question about coins.
    pub coming: u32,
    pub calls: Vec<String>,
}

#[derive(Clone)]
pub struct MockCoin {
    pub outpoint: OutPoint,
    pub output: Output,
    /// `None` while it is unconfirmed.
    pub height: Option<Height>,
    pub coinbase: bool,
    pub spent_by: Option<Txid>,
    /// The height at which it was spent.
    pub spent_at: Option<Height>,
}

pub struct MockNode {
    server: http::Server,
    ledger: Arc<Mutex<Ledger>>,
}

impl MockNode {
    /// Starts a node of a new network, at height 100.
    pub fn start(genesis_message: &str) -> MockNode {
        let params =
            Params { name: "play".to_owned(), genesis_message: genesis_message.to_owned(), ..Params::devnet() };
        let ledger = Ledger {
            params,
            tip: Height::new(100),
            coins: Vec::new(),
            mempool: BTreeMap::new(),
            chain: BTreeMap::new(),
            fork: (0, 0),
            estimate: None,
            refuses: None,
            hangs_up: None,
            withholds: None,
            edit_entry: |_, answer| answer,
            coming: 0,
            calls: Vec::new(),
        };
        let ledger = Arc::new(Mutex::new(ledger));
        let shared = Arc::clone(&ledger);
        let server = http::serve(move |method, params| {
            let mut ledger = shared.lock().unwrap();
            ledger.calls.push(method.to_owned());
            ledger.call(method, params)
        });
        MockNode { server, ledger }
    }

    pub fn url(&self) -> String {
        self.server.url()
    }

    pub fn cookie(&self) -> &'static str {
        http::COOKIE
    }

    pub fn params(&self) -> Params {
        self.ledger().params.clone()
    }

    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap()
    }

    /// Gives `address` a coin in the block at `height`, or in the mempool. If that block was another one before, the chain is on another branch from
    /// there on.
    pub fn pay(&self, address: &str, notches: u64, height: Option<u32>, coinbase: bool) -> OutPoint {
        let mut ledger = self.ledger();
        if let Some(height) = height.filter(|height| *height <= ledger.tip.get()) {
            ledger.fork = (height.saturating_sub(1), ledger.fork.1 + 1);
        }
        let mut txid = [0xcc; 32];
        txid[0] = u8::try_from(ledger.coins.len()).unwrap();
        let outpoint = OutPoint { txid: Txid::from_bytes(txid), index: 3 };
        let address = Address::parse_for(address, &ledger.params).unwrap();
        ledger.coins.push(MockCoin {
            outpoint,
            output: Output { value: Amount::from_notches(notches), lock: address.lock },
            height: height.map(Height::new),
            coinbase,
            spent_by: None,
            spent_at: None,
        });
        outpoint
    }

    /// Empties the mempool, like a node that was restarted without its file.
    pub fn forget(&self) {
        let mut ledger = self.ledger();
        let lost: Vec<Txid> = std::mem::take(&mut ledger.mempool).into_keys().collect();
        ledger.coins.retain(|coin| !lost.contains(&coin.outpoint.txid));
        for coin in &mut ledger.coins {
            coin.spent_by = coin.spent_by.filter(|txid| !lost.contains(txid));
        }
    }

    /// Puts a transaction into the mempool, like a node that reads its file.
    pub fn offer(&self, transaction: &Transaction) {
        self.ledger().accept(&hex::encode(encode::encode(transaction)), None).unwrap();
    }

    /// Forgets the blocks above a height. Returns what [`MockNode::restore`] needs to bring them back.
    pub fn rewind(&self, height: u32) -> (Height, Vec<MockCoin>, BTreeMap<Txid, Transaction>) {
        let mut ledger = self.ledger();
        let state = (ledger.tip, ledger.coins.clone(), std::mem::take(&mut ledger.mempool));
        ledger.tip = Height::new(height);
        ledger.coins.retain(|coin| coin.height.is_some_and(|coin| coin.get() <= height));
        state
    }

    pub fn restore(&self, (tip, coins, mempool): (Height, Vec<MockCoin>, BTreeMap<Txid, Transaction>)) {
        let mut ledger = self.ledger();
        (ledger.tip, ledger.coins, ledger.mempool) = (tip, coins, mempool);
    }

    /// Replaces the blocks above a height by another branch; their transactions become unconfirmed.
    pub fn reorganise(&self, above: u32) {
        let mut ledger = self.ledger();
        ledger.fork = (above, ledger.fork.1 + 1);
        ledger.tip = ledger.tip.next();
        let is_gone = |height: Option<Height>| height.is_some_and(|height| height.get() > above);
        let mut back = Vec::new();
        for coin in &mut ledger.coins {
            if is_gone(coin.height) {
                coin.height = None;
                back.push(coin.outpoint.txid);
            }
            if is_gone(coin.spent_at) {
                coin.spent_at = None;
                back.extend(coin.spent_by);
            }
        }
        for txid in back {
            if let Some(transaction) = ledger.chain.remove(&txid) {
                ledger.mempool.insert(txid, transaction);
            }
        }
    }

    /// Gives `address` many confirmed coins of different values, 0.01 to 10 TALLY.
    pub fn pay_often(&self, address: &str, count: u32) {
        let lock = Address::parse_for(address, &self.params()).unwrap().lock;
        let coin = |number: u32| {
            let mut txid = [0xdd; 32];
            txid[..4].copy_from_slice(&number.to_le_bytes());
            let value = Amount::from_notches(1_000_000 + u64::from(number.wrapping_mul(2_654_435_761) % 999_000_000));
            MockCoin {
                outpoint: OutPoint { txid: Txid::from_bytes(txid), index: 0 },
                output: Output { value, lock },
                height: Some(Height::new(50)),
                coinbase: false,
                spent_by: None,
                spent_at: None,
            }
        };
        self.ledger().coins.extend((0..count).map(coin));
    }

    /// Confirms a transaction that the mempool does not have.
    pub fn confirm(&self, transaction: &Transaction) {
        self.ledger().accept(&hex::encode(encode::encode(transaction)), None).unwrap();
        self.mine();
    }

    /// Confirms the whole mempool.
    pub fn mine(&self) {
        let mut ledger = self.ledger();
        let height = ledger.tip.next();
        ledger.tip = height;
        for coin in &mut ledger.coins {
            coin.height.get_or_insert(height);
            if coin.spent_by.is_some() {
                coin.spent_at.get_or_insert(height);
            }
        }
        let mined = std::mem::take(&mut ledger.mempool);
        ledger.chain.extend(mined);
    }
}
