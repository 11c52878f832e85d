//! A look at the chain for a single payment from a very large wallet, such as that of a testnet's miners. It fetches
//! only enough coins for the payment, and only the transactions that the wallet file refers to. So its cost does not
//! depend on the size of the wallet, and it neither reads nor writes the cache. Deriving addresses without the
//! cache is slow, so both keychains have the short gap of change addresses.
//!
//! It covers the plain case only. If a stored transaction is missing from the node, the orders need all coins and the
//! whole history, and the wallet scans as usual.

use std::collections::BTreeSet;

use serde_json::json;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::Amount;
use tally_rpc::address::{AddressHistory, AddressTransaction, AddressUtxos};
use tally_rpc::client::{Client, ClientError};
use tally_wallet_core::keys::{Addresses, KeyPath, Keychain};
use tally_wallet_core::ledger::{
    ChangeSet, KnownBlock, Ledger, OwnedCoin, Record, Rows, Snapshot, State, Update, saturating_sum, spendable, sum,
};

use crate::payments::Result;
use crate::sources::{MAX_ADDRESSES, Nodes, NodesError};

/// A wallet with no more coins than this is scanned as usual.
const COINS_AT_ONCE: usize = 200;

/// The excerpt starts again if a block arrives between two answers.
const MAX_ATTEMPTS: u32 = 20;

pub struct ExcerptQuery<'a> {
    pub amount: Amount,
    pub keychains: Rows,
    /// The content of the wallet file.
    pub state: &'a State,
    pub coinbase_maturity: u32,
}

impl ExcerptQuery<'_> {
    /// `None` if the wallet needs a complete scan.
    pub(super) fn scan(
        &self,
        derived: &mut Addresses,
        ledger: &mut Ledger,
        nodes: &mut Nodes,
    ) -> Result<Option<Snapshot>> {
        let paths_of = |keychain| (0..self.keychains[keychain].horizon()).map(move |index| KeyPath { keychain, index });
        let paths: Vec<KeyPath> = Keychain::ALL.into_iter().flat_map(paths_of).collect();
        if paths.len() > MAX_ADDRESSES || nodes.light_client().is_some() {
            return Ok(None);
        }
        let addresses = paths.into_iter().map(|path| derived.address(path)).collect::<Result<Vec<_>, _>>()?;

        let update = match nodes.ask(|node| self.fetch_excerpt(node, &addresses, derived)) {
            Ok(Some(update)) => update,
            Ok(None) | Err(NodesError::Refused { .. }) => return Ok(None),
            Err(error) => return Err(error.into()),
        };

        let mut changes = ChangeSet::default();
        for path in update.transactions.iter().flat_map(|record| &record.paths) {
            changes.merge(ChangeSet::used(path.keychain, path.index.saturating_add(1)));
        }

        // Otherwise the transactions of an earlier excerpt would count as lost in a reorg.
        *ledger = Ledger::default();
        let snapshot = ledger.apply(update).ok_or(NodesError::Overflow)?;
        Ok(Some(Snapshot { changes, ..snapshot }))
    }

    fn fetch_excerpt(
        &self,
        node: &Client,
        addresses: &[Address],
        derived: &Addresses,
    ) -> Result<Option<Update>, ClientError> {
        let state = self.state;
        let attempts = state.book.attempts().map(|attempt| &attempt.txid);
        let stored = state.book.graph().0.keys().chain(attempts).chain(state.noted.keys()).copied().collect();

        for _ in 0..MAX_ATTEMPTS {
            let tip = node.best_block_hash()?;
            let Some(coins) = self.fetch_enough_coins(node, addresses, derived)? else { return Ok(None) };
            let mut transactions = fetch_confirmed(node, addresses, &stored)?;
            let mempool = node.address_history(addresses, Some(tip))?;
            if mempool.tip != tip {
                continue;
            }

            transactions.extend(mempool.transactions);
            let is_found = |txid: &Txid| transactions.iter().any(|found| found.txid == *txid);
            if !state.book.attempts().all(|attempt| is_found(&attempt.txid)) {
                return Ok(None);
            }

            let records = transactions.into_iter().map(|transaction| record_of(derived, transaction)).collect();
            return Ok(Some(Update::whole(KnownBlock { height: mempool.height, hash: tip }, records, coins)));
        }
        Ok(None)
    }

    /// Fetches coins until those that can be spent are worth twice the amount: a usual fee is never higher than the
    /// payment. `None` if that takes all coins.
    fn fetch_enough_coins(
        &self,
        node: &Client,
        addresses: &[Address],
        derived: &Addresses,
    ) -> Result<Option<Vec<OwnedCoin>>, ClientError> {
        let mut query = json!({ "addresses": addresses, "limit": COINS_AT_ONCE });
        let mut coins = Vec::new();
        let mut available = Amount::ZERO;

        while available <= saturating_sum([self.amount, self.amount]) {
            let part: AddressUtxos = node.call("getaddressutxos", vec![query.clone()])?;
            let Some(next) = part.next else { return Ok(None) };
            query["after"] = json!(next);

            let first = coins.len();
            for utxo in part.utxos {
                coins.extend(derived.path_of(&utxo.address.lock).map(|path| OwnedCoin::from_utxo(utxo, path)));
            }

            let free = spendable(&coins[first..], part.height, self.coinbase_maturity, &self.state.frozen);
            available = saturating_sum([available, sum(free.iter().filter(|coin| coin.height.is_some()))]);
        }
        Ok(Some(coins))
    }
}

fn record_of(derived: &Addresses, transaction: AddressTransaction) -> Record {
    let paths = transaction.addresses.iter().filter_map(|address| derived.path_of(&address.lock)).collect();
    Record::of(transaction, paths)
}

/// The addresses' history in the blocks of these transactions. Fails if the node does not know one of them.
fn fetch_confirmed(
    node: &Client,
    addresses: &[Address],
    txids: &BTreeSet<Txid>,
) -> Result<Vec<AddressTransaction>, ClientError> {
    let mut blocks: BTreeSet<BlockHash> = BTreeSet::new();
    for txid in txids {
        blocks.extend(node.transaction(txid)?.place.map(|place| place.blockhash));
    }

    let mut transactions = Vec::new();
    for block in blocks {
        // A part of the history always ends with a whole block.
        let query = json!({ "addresses": addresses, "since": node.header(&block)?.previousblockhash, "limit": 1 });
        let part: AddressHistory = node.call("getaddresshistory", vec![query])?;
        transactions.extend(part.transactions.into_iter().filter(|found| found.block_hash == Some(block)));
    }
    Ok(transactions)
}
