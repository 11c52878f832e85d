//! Finds the block rewards among the wallet's transactions. A node's history of an address does not mark them.

use std::collections::{BTreeMap, BTreeSet};

use tally_consensus::subsidy::subsidy;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::units::{Amount, Height};
use tally_wallet_core::ledger::{Record, Snapshot};

use crate::payments::Wallet;
use crate::sources::Nodes;

/// An unspent coin says whether it is a reward, and light mode stores whole transactions.
pub fn find_rewards(wallet: &Wallet, nodes: &mut Nodes, snapshot: &Snapshot) -> BTreeSet<Txid> {
    let unspent: BTreeMap<Txid, bool> = snapshot.coins.iter().map(|coin| (coin.outpoint.txid, coin.coinbase)).collect();

    let is_light = nodes.light_client().is_some();
    let is_reward = |record: &&Record| match unspent.get(&record.txid) {
        Some(is_coinbase) => *is_coinbase,
        None if is_light => nodes.raw_transaction(&record.txid).is_ok_and(|found| found.is_coinbase()),
        // A node would read a whole block for each spent reward.
        None => looks_like_reward(&wallet.params, record),
    };

    let candidates = wallet.ledger().records().filter(|record| may_be_reward(record));
    candidates.filter(is_reward).map(|record| record.txid).collect()
}

/// The amounts are enough to tell, because nodes do not relay payments without a fee.
pub fn looks_like_reward(params: &Params, record: &Record) -> bool {
    may_be_reward(record) && record.height.is_some_and(|height| record.received >= subsidy(params, height))
}

/// Nobody has mined the coins of the genesis block.
fn may_be_reward(record: &Record) -> bool {
    !record.is_ours() && record.fee == Amount::ZERO && record.height > Some(Height::GENESIS)
}
