//! The recipients and the memo of a payment. The ledger lacks them, so the cache keeps them once a node has
//! shown the transaction.

use std::collections::BTreeSet;

use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::OutPoint;
use tally_wallet_core::keys::Keychain;
use tally_wallet_core::ledger::{Entry, readable};

use crate::events::ProgressEvent;
use crate::payments::{SyncedState, Wallet};
use crate::sources::{Nodes, known};

/// Each transaction takes a request. Above this number of transactions, the wallet reports the delay.
const MANY: usize = 500;

/// Reads the transactions of these payments, unless they are in the cache. Some stay unknown, because pruned nodes keep only the newest blocks.
pub fn read_details(wallet: &mut Wallet, synced: &SyncedState, nodes: &mut Nodes, entries: &[&Entry]) {
    let mut wanted: Vec<Txid> = Vec::new();
    for entry in entries {
        if wallet.chain.cache.details(&entry.txid).is_some() {
            continue;
        }
        let noted = || wallet.file.state().noted.get(&entry.txid).map(|noted| &noted.transaction);
        match synced.book().graph().get(&entry.txid).or_else(noted) {
            Some(kept) => wallet.chain.cache.learn(entry.txid, kept),
            None if entry.ended.is_none() => wanted.push(entry.txid),
            None => {}
        }
    }

    if wanted.len() > MANY {
        wallet.events.emit(ProgressEvent::FetchingTransactions { count: wanted.len() });
    }
    for txid in wanted {
        match known(nodes.raw_transaction(&txid)) {
            Ok(Some(transaction)) => wallet.chain.cache.learn(txid, &transaction),
            Ok(None) => {}
            // The node has pruned this block, and so all older ones.
            Err(_) => break,
        }
    }
    wallet.save_cache(nodes, &synced.snapshot);
}

/// Empty if the recipients are not known.
pub fn recipients_of(wallet: &Wallet, entry: &Entry) -> Vec<Address> {
    let mut locks: Vec<LockHash> = paid_by(wallet, entry).into_iter().map(|(_, lock)| lock).collect();
    let mut seen = BTreeSet::new();
    locks.retain(|lock| seen.insert(*lock));
    locks.into_iter().map(|lock| wallet.address_to(lock)).collect()
}

/// The memo of a payment, in hex if it is not text. `None` if there is none, or if it is not known.
pub fn memo_of(wallet: &Wallet, txid: &Txid) -> Option<String> {
    let memo = &wallet.chain.cache.details(txid)?.memo;
    let in_hex = || format!("0x{}", hex::encode(memo));
    (!memo.is_empty()).then(|| readable(memo).map_or_else(in_hex, str::to_owned))
}

/// The outputs that matter: in a payment from this wallet those that are not change, in a payment from others those to this wallet.
pub(super) fn paid_by(wallet: &Wallet, entry: &Entry) -> Vec<(Option<OutPoint>, LockHash)> {
    let Some(details) = wallet.chain.cache.details(&entry.txid) else {
        // In a payment from others each address of the wallet was paid.
        let paths = entry.paths.iter().filter(|_| !entry.is_ours);
        return paths.filter_map(|path| Some((None, wallet.chain.addresses.known_lock(*path)?))).collect();
    };

    let keychain = |lock: &LockHash| wallet.chain.addresses.path_of(lock).map(|path| path.keychain);
    let is_meant = |(_, lock): &(u32, LockHash)| match entry.is_ours {
        true => keychain(lock) != Some(Keychain::Change),
        false => keychain(lock).is_some(),
    };
    let mut outputs = details.outputs.clone();
    if outputs.iter().any(is_meant) {
        outputs.retain(is_meant);
    }
    let place = |(index, lock)| (Some(OutPoint { txid: entry.txid, index }), lock);
    outputs.into_iter().map(place).collect()
}
