//! Follows one wallet's addresses on a node. It reads their coins once, in parts, and from then on only the
//! transactions since the last block that it knows. Blocks may arrive between two parts.
//!
//! An address with thousands of coins, such as that of the miners, is *large*. The node sums up its coins instead.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use serde::Deserialize;
use serde_json::json;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};
use tally_rpc::address::{AddressHistory, AddressSummary};
use tally_rpc::client::{Client, ClientError};
use tally_rpc::error::INVALID_ADDRESS_OR_KEY;
use tally_rpc::transaction::{InputInfo, TransactionInfo};
use tally_testnet_core::coins::{Coin, CoinCounts, Maturity, UnlistedCoins};
use tally_wallet_core::keys::{Account, Addresses, Both, KeyPath, Keychain};
use tally_wallet_core::ledger::{GAP_LIMIT, KnownBlock, saturating_sum};

use super::coin_set::{Changes, CoinSet, Confirmed};

/// The limit of a node.
const ADDRESSES_AT_ONCE: usize = 1_000;

const COINS_AT_ONCE: usize = 2_000;

/// The follower starts this far below the tip, so that it can undo a short reorg.
const START_DEPTH: u32 = 10;

/// If it is further behind the node than this, it is cheaper to start again.
const MAX_BLOCKS_BEHIND: u32 = 200;

/// An address with more coins is large. A node counts as many, and beyond that its summary is cheap.
const MAX_COINS_LISTED: usize = 5_000;

pub struct Holdings {
    pub tip: BlockHash,
    pub listed: CoinCounts,
    /// One entry for each large address.
    pub unlisted: Vec<UnlistedCoins>,
}

pub struct Follower {
    keys: Addresses,
    coinbase_maturity: u32,
    /// The addresses that it follows, and their number in each keychain.
    watched: BTreeMap<String, KeyPath>,
    horizons: Both<u32>,
    /// Addresses with coins that [`Follower::take_used`] has not returned yet.
    used: BTreeSet<KeyPath>,
    /// How many coins it has read of each address since it started.
    coins_read: BTreeMap<KeyPath, usize>,
    large: BTreeSet<KeyPath>,
    /// The coins of all other addresses. `None` if it must start again.
    coins: Option<CoinSet>,
    unread: VecDeque<Unread>,
    /// The transactions of the last answer. Those in the mempool are needed again.
    transactions: BTreeMap<Txid, TransactionInfo>,
}

/// Addresses whose coins are not all read yet.
struct Unread {
    addresses: Vec<String>,
    after: Option<String>,
}

/// The part that we need of `getaddressutxos`. Decoding the address of each coin would take most of the time.
#[derive(Deserialize)]
struct ListedCoins {
    tip: BlockHash,
    utxos: Vec<ListedCoin>,
    next: Option<String>,
}

#[derive(Deserialize)]
struct ListedCoin {
    txid: Txid,
    index: u32,
    address: String,
    value: Amount,
    height: Option<Height>,
    coinbase: bool,
}

/// The wallet's transactions after a block. Those without a height are in the mempool.
struct News {
    tip: KnownBlock,
    heights: BTreeMap<Txid, Option<Height>>,
}

impl Follower {
    pub fn new(account: &Account, params: &Params) -> Follower {
        Follower {
            keys: Addresses::new(account, params.address_prefix.clone()),
            coinbase_maturity: params.coinbase_maturity,
            watched: BTreeMap::new(),
            horizons: Both::default(),
            used: BTreeSet::new(),
            coins_read: BTreeMap::new(),
            large: BTreeSet::new(),
            coins: None,
            unread: VecDeque::new(),
            transactions: BTreeMap::new(),
        }
    }

    /// Follows the first `count` addresses of a keychain, and the same gap after them as a wallet does.
    pub fn watch(&mut self, keychain: Keychain, count: u32) {
        let mut added = Vec::new();
        for index in self.horizons[keychain]..count.saturating_add(GAP_LIMIT) {
            let path = KeyPath { keychain, index };
            let Ok(address) = self.keys.address(path) else { break };
            self.watched.insert(address.to_string(), path);
            self.horizons[keychain] = index + 1;
            added.push(address.to_string());
        }
        self.queue_unread(&added);
    }

    fn queue_unread(&mut self, addresses: &[String]) {
        let parts = addresses.chunks(ADDRESSES_AT_ONCE);
        self.unread.extend(parts.map(|part| Unread { addresses: part.to_vec(), after: None }));
    }

    fn note_used(&mut self, path: KeyPath) {
        if self.used.insert(path) {
            self.watch(path.keychain, path.index + 1);
        }
    }

    /// The addresses at which it has found coins since the last call.
    pub fn take_used(&mut self) -> Vec<Address> {
        std::mem::take(&mut self.used).into_iter().filter_map(|path| self.keys.address(path).ok()).collect()
    }

    /// Does a part of the work. Returns the coins when they are up to date, and `None` if it needs another call.
    pub fn advance(&mut self, node: &Client) -> Result<Option<Holdings>, ClientError> {
        let height = node.block_count()?;
        let is_near = |coins: &CoinSet| height <= coins.tip().height.saturating_add(MAX_BLOCKS_BEHIND);
        let mut coins = match self.coins.take().filter(is_near) {
            Some(coins) => coins,
            None => self.start(node, height)?,
        };

        let large_before = self.large.len();
        let holdings = match self.fetch_news(node, coins.tip().hash) {
            // The known block has left the chain.
            Err(ClientError::Rpc(error)) if error.code == INVALID_ADDRESS_OR_KEY => {
                if !coins.disconnect() {
                    return Err(ClientError::Rpc(error));
                }
                Ok(None)
            }
            Ok(Some(news)) => self.update(node, &mut coins, &news),
            other => other.map(|_| None),
        };
        self.coins = (self.large.len() == large_before).then_some(coins);
        holdings
    }

    fn start(&mut self, node: &Client, tip: Height) -> Result<CoinSet, ClientError> {
        let small = self.watched.iter().filter(|(_, path)| !self.large.contains(path));
        let small: Vec<String> = small.map(|(address, _)| address.clone()).collect();
        self.coins_read.clear();
        self.unread.clear();
        self.queue_unread(&small);

        let height = tip.checked_sub_blocks(START_DEPTH).unwrap_or_default();
        Ok(CoinSet::new(KnownBlock { height, hash: node.block_hash(height)? }, self.coinbase_maturity))
    }

    /// `None` if the tip has changed between two answers.
    fn fetch_news(&self, node: &Client, since: BlockHash) -> Result<Option<News>, ClientError> {
        let mut news: Option<News> = None;
        for addresses in Vec::from_iter(self.watched.keys()).chunks(ADDRESSES_AT_ONCE) {
            let query = json!({ "addresses": addresses, "since": since });
            let history: AddressHistory = node.call("getaddresshistory", vec![query])?;

            let tip = KnownBlock { height: history.height, hash: history.tip };
            let news = news.get_or_insert(News { tip, heights: BTreeMap::new() });
            if news.tip != tip {
                return Ok(None);
            }
            news.heights.extend(history.transactions.iter().map(|found| (found.txid, found.height)));
        }
        Ok(news)
    }

    fn update(&mut self, node: &Client, coins: &mut CoinSet, news: &News) -> Result<Option<Holdings>, ClientError> {
        self.transactions.retain(|txid, _| news.heights.contains_key(txid));

        // Block by block, so that the node decodes each only once.
        let mut missing: Vec<&Txid> =
            news.heights.keys().filter(|txid| !self.transactions.contains_key(txid)).collect();
        missing.sort_by_key(|txid| news.heights.get(txid));
        for txid in missing {
            self.transactions.insert(*txid, node.transaction(txid)?);
        }

        let mempool = self.connect(coins, news);
        if !self.unread.is_empty() {
            self.read_part(node, coins)?;
            return Ok(None);
        }

        let unlisted = self.sum_up_large(node, news)?;
        Ok(unlisted.map(|unlisted| Holdings { tip: news.tip.hash, listed: coins.count_with(&mempool), unlisted }))
    }

    /// `None` if the tip has changed, or an address is no longer large.
    fn sum_up_large(&mut self, node: &Client, news: &News) -> Result<Option<Vec<UnlistedCoins>>, ClientError> {
        let mut sums = Vec::new();
        for path in self.large.clone() {
            let Ok(address) = self.keys.address(path) else { continue };
            let summary: AddressSummary = node.call("getaddresssummary", vec![json!({ "addresses": [address] })])?;
            if summary.height != news.tip.height {
                return Ok(None);
            }
            if summary.is_whole_count {
                self.large.remove(&path);
                return Ok(None);
            }

            let withheld = saturating_sum([summary.immature, summary.unconfirmed]);
            let spendable = summary.balance.checked_sub(withheld).unwrap_or_default();
            sums.push(UnlistedCoins { spendable, immature: summary.immature, more_than: MAX_COINS_LISTED });
        }
        Ok(Some(sums))
    }

    /// Applies the confirmed transactions, and returns what the others change.
    fn connect(&mut self, coins: &mut CoinSet, news: &News) -> Changes<Coin> {
        let mut blocks = Changes::default();
        let mut mempool = Changes::default();
        let mut paid = Vec::new();

        for (txid, transaction) in &self.transactions {
            let height = news.heights[txid];
            // The node's summary has the confirmed coins of large addresses.
            let listed_path =
                |lock| self.keys.path_of(&lock).filter(|path| height.is_none() || !self.large.contains(path));
            let own_coin = |input: &InputInfo| match input {
                InputInfo::Spend(spend) if listed_path(spend.witness.policy.hash()).is_some() => {
                    Some(OutPoint { txid: spend.txid, index: spend.vout })
                }
                _ => None,
            };
            let spent: Vec<OutPoint> = transaction.vin.iter().filter_map(own_coin).collect();
            let is_coinbase = matches!(transaction.vin.first(), Some(InputInfo::Coinbase { .. }));

            for output in &transaction.vout {
                let Some(path) = listed_path(output.lock) else { continue };
                paid.push(path);

                let outpoint = OutPoint { txid: *txid, index: output.n };
                if let Some(height) = height {
                    blocks.created.push((outpoint, Confirmed { value: output.value, height, is_coinbase }));
                } else {
                    let is_change = path.keychain == Keychain::Change && !spent.is_empty();
                    let maturity = if is_change { Maturity::Change } else { Maturity::Incoming };
                    mempool.created.push((outpoint, Coin { value: output.value, maturity, is_reward: false }));
                }
            }
            if height.is_some() { blocks.spent.extend(spent) } else { mempool.spent.extend(spent) }
        }

        coins.connect(news.tip, blocks);
        for path in paid {
            self.note_used(path);
        }
        mempool
    }

    /// Reads the next part of the coins. A part that belongs to another tip is read again with the next call.
    fn read_part(&mut self, node: &Client, coins: &mut CoinSet) -> Result<(), ClientError> {
        let Some(unread) = self.unread.front_mut() else { return Ok(()) };
        let query = json!({ "addresses": unread.addresses, "limit": COINS_AT_ONCE, "after": unread.after });
        let part: ListedCoins = node.call("getaddressutxos", vec![query])?;
        if part.tip != coins.tip().hash {
            return Ok(());
        }

        unread.after = part.next;
        if unread.after.is_none() {
            self.unread.pop_front();
        }

        for ListedCoin { txid, index, address, value, height, coinbase } in part.utxos {
            if let Some(height) = height
                && let Some(&path) = self.watched.get(&address)
            {
                coins.insert(OutPoint { txid, index }, Confirmed { value, height, is_coinbase: coinbase });
                self.note_used(path);

                let read = self.coins_read.entry(path).or_default();
                *read += 1;
                if *read > MAX_COINS_LISTED {
                    self.large.insert(path);
                }
            }
        }
        Ok(())
    }
}
