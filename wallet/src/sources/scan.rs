//! Finding the wallet's coins and payments with a node; in light mode the peers are asked instead. The findings go into the [`Ledger`], which is kept, so
//! that the next time only news is requested:
//!
//! 1. For addresses that are known: which transactions came after the last known block, or are in the mempool?
//! 2. For new addresses, up to a gap after the last used one: all transactions. A used address moves the gap on.
//! 3. For addresses in any of these transactions: the coins.
//!
//! If the last known block is no longer in the chain (a reorganisation), older ones are tried, and the coins of addresses in later transactions are
//! requested too. If the chain moves in between, everything starts again, so that a result always describes one tip.
//!
//! A node that began with a snapshot has all coins, but no earlier transactions. The wallet asks it for the coins of every address, and keeps nothing.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::Deserialize;
use serde_json::Value;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::Height;
use tally_rpc::address::{AddressHistory, AddressUtxos};
use tally_rpc::error::INVALID_ADDRESS_OR_KEY;

use super::light::LightError;
use super::{Nodes, NodesError, RpcNodes};
use crate::keys::{Addresses, Both, KeyPath, Keychain};
use crate::ledger::{ChangeSet, Covered, KnownBlock, Ledger, OwnedCoin, Record, Rows, Snapshot, Update};

/// The limit of a node.
pub const MAX_ADDRESSES: usize = 1000;
/// Blocks may come faster than answers. Then the command fails after this many attempts.
const MAX_RESTARTS: u32 = 20;

/// How much to find out. Each scope includes the one before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Only which addresses are used.
    Addresses,
    Coins,
    History,
}

trait AddressIndex {
    /// The transactions after the block `since`. `None` if that is not in the active chain.
    fn history(&mut self, of: &[Address], since: Option<BlockHash>) -> Result<Option<AddressHistory>, NodesError>;

    fn coins(&mut self, of: &[Address]) -> Result<AddressUtxos, NodesError>;

    /// The height of the snapshot that the node began with.
    fn snapshot_height(&mut self) -> Result<Option<Height>, NodesError> {
        Ok(None)
    }
}

impl AddressIndex for RpcNodes {
    fn history(&mut self, of: &[Address], since: Option<BlockHash>) -> Result<Option<AddressHistory>, NodesError> {
        match self.ask(&|node| node.address_history(of, since)) {
            Err(NodesError::Refused { source, .. }) if since.is_some() && source.code == INVALID_ADDRESS_OR_KEY => {
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    fn coins(&mut self, of: &[Address]) -> Result<AddressUtxos, NodesError> {
        self.ask(&|node| node.address_utxos(of))
    }

    fn snapshot_height(&mut self) -> Result<Option<Height>, NodesError> {
        // Older nodes say it only here.
        let info: Value = match self.ask(&|node| node.call("getblockchaininfo", Vec::new())) {
            Err(NodesError::Refused { .. }) => return Ok(None),
            answer => answer?,
        };
        Ok(Height::deserialize(&info["snapshot"]["height"]).ok())
    }
}

/// `wallet` is the file with these addresses; `None` if its keys are only looked at.
pub fn look_at_chain(
    addresses: &mut Addresses,
    ledger: &mut Ledger,
    rows: Rows,
    scope: Scope,
    nodes: &mut Nodes,
    wallet: Option<&Path>,
) -> Result<Snapshot, NodesError> {
    match nodes {
        Nodes::Light(client) => {
            let (update, changes) = client.sync(addresses, rows, wallet)?;
            Ok(Snapshot { changes, ..ledger.apply(update).ok_or(NodesError::Overflow)? })
        }
        Nodes::Rpc(nodes) => nodes.with_one(|node| scan(addresses, ledger, rows, scope, node)),
    }
}

enum Break {
    /// The chain moved between two answers, so they may contradict each other.
    Moved,
    /// A reorganisation has removed the block after which news was requested.
    Reorganised,
    Error(NodesError),
}

impl<E: Into<NodesError>> From<E> for Break {
    fn from(error: E) -> Break {
        Break::Error(error.into())
    }
}

fn scan(
    addresses: &mut Addresses,
    ledger: &mut Ledger,
    mut rows: Rows,
    scope: Scope,
    node: &mut dyn AddressIndex,
) -> Result<Snapshot, NodesError> {
    let gap_until = node.snapshot_height()?;
    if gap_until.is_some() {
        *ledger = Ledger::default();
    }

    // Light mode has left other things out than a node.
    let mut kept_blocks = if ledger.covered == Covered::default() { 0 } else { ledger.blocks.len() };
    let mut restarts = 0;
    loop {
        let mut attempt = Attempt {
            addresses: &mut *addresses,
            node: &mut *node,
            rows: &mut rows,
            tip: None,
            has_gap: gap_until.is_some(),
            covered: if kept_blocks == 0 { Covered::default() } else { ledger.covered },
            touched: ledger.touched_after(kept_blocks),
            transactions: BTreeMap::new(),
            coins: Vec::new(),
        };
        match attempt.run(ledger, kept_blocks, scope) {
            Ok(()) => {}
            Err(Break::Reorganised) => {
                kept_blocks = kept_blocks.saturating_sub(1);
                continue;
            }
            Err(Break::Moved) if restarts == MAX_RESTARTS => {
                return Err(NodesError::Restless { restarts: restarts + 1 });
            }
            Err(Break::Moved) => {
                restarts += 1;
                continue;
            }
            Err(Break::Error(error)) => return Err(error),
        }
        let Attempt { tip, covered, touched, transactions, coins, .. } = attempt;
        let (tip, changes) = (tip.unwrap_or_default(), ChangeSet::used_rows(&rows));
        // Without a question about coins the result is complete only if there are none.
        if scope == Scope::Addresses && !touched.is_empty() {
            return Ok(Snapshot { changes, gap_until, height: tip.height, tip: tip.hash, ..Snapshot::default() });
        }
        let transactions = transactions.into_values().collect();
        let covered = if gap_until.is_some() { Covered::default() } else { covered };
        let update = Update { tip, kept_blocks, covered, touched, transactions, coins };
        return Ok(Snapshot { changes, gap_until, ..ledger.apply(update).ok_or(NodesError::Overflow)? });
    }
}

/// One attempt to find out everything as of one tip.
struct Attempt<'a> {
    addresses: &'a mut Addresses,
    node: &'a mut dyn AddressIndex,
    rows: &'a mut Rows,
    tip: Option<KnownBlock>,
    has_gap: bool,
    /// The addresses that were asked about, now or before.
    covered: Covered,
    /// Addresses whose coins may have changed: those in transactions that were found, or that a reorganisation removed.
    touched: BTreeSet<KeyPath>,
    transactions: BTreeMap<Txid, Record>,
    coins: Vec<OwnedCoin>,
}

impl Attempt<'_> {
    /// Begins when only the first `kept_blocks` blocks of the ledger are still in the chain.
    fn run(&mut self, ledger: &Ledger, kept_blocks: usize, scope: Scope) -> Result<(), Break> {
        if let Some(last) = kept_blocks.checked_sub(1).and_then(|last| ledger.blocks.get(last)) {
            for paths in all_paths(Covered::default(), ledger.covered).chunks(MAX_ADDRESSES) {
                self.take_history(paths, Some(last))?;
            }
        }
        loop {
            let horizons = Both { receive: self.rows.receive.horizon(), change: self.rows.change.horizon() };
            let mut paths = all_paths(self.covered, horizons);
            paths.truncate(MAX_ADDRESSES);
            if paths.is_empty() {
                break;
            }
            self.take_history(&paths, None)?;
            if self.has_gap {
                self.find_by_coins(&paths)?;
            }
            for KeyPath { keychain, index } in paths {
                self.covered[keychain] = index.saturating_add(1);
            }
        }
        if scope != Scope::Addresses && !self.touched.is_empty() {
            let addresses = self.addresses_at(&Vec::from_iter(self.touched.iter().copied()))?;
            let found = ask_in_parts(self.node, &addresses)?.ok_or(Break::Moved)?;
            self.check_tip(found.height, found.tip)?;
            for utxo in found.utxos {
                let path = path_of(&utxo.address, self.addresses)?;
                self.coins.push(OwnedCoin::from_utxo(utxo, path));
            }
        }
        Ok(())
    }

    fn find_by_coins(&mut self, paths: &[KeyPath]) -> Result<(), Break> {
        let addresses = self.addresses_at(paths)?;
        let found = self.node.coins(&addresses)?;
        self.check_tip(found.height, found.tip)?;

        for utxo in found.utxos {
            self.note_used(path_of(&utxo.address, self.addresses)?);
        }
        Ok(())
    }

    fn note_used(&mut self, path: KeyPath) {
        let used = &mut self.rows[path.keychain].used;
        *used = path.index.saturating_add(1).max(*used);
        self.touched.insert(path);
    }

    fn addresses_at(&mut self, paths: &[KeyPath]) -> Result<Vec<Address>, NodesError> {
        Ok(paths.iter().map(|path| self.addresses.address(*path)).collect::<Result<_, _>>()?)
    }

    fn check_tip(&mut self, height: Height, hash: BlockHash) -> Result<(), Break> {
        let tip = KnownBlock { height, hash };
        if *self.tip.get_or_insert(tip) == tip { Ok(()) } else { Err(Break::Moved) }
    }

    /// Asks about blocks above `after`, or about all blocks. If several answers contain the same transaction, its sums add up.
    fn take_history(&mut self, paths: &[KeyPath], after: Option<&KnownBlock>) -> Result<(), Break> {
        let addresses = self.addresses_at(paths)?;
        let found = self.node.history(&addresses, after.map(|block| block.hash))?.ok_or(Break::Reorganised)?;
        self.check_tip(found.height, found.tip)?;
        for transaction in found.transactions {
            if after.is_some_and(|after| transaction.height.is_some_and(|height| height <= after.height)) {
                return Err(NodesError::UnexpectedAnswer.into());
            }
            let paths = transaction.addresses.iter().map(|address| path_of(address, self.addresses));
            let paths = paths.collect::<Result<_, _>>()?;
            let record = Record::of(transaction, paths);
            for path in &record.paths {
                self.note_used(*path);
            }
            match self.transactions.entry(record.txid) {
                Entry::Vacant(place) => drop(place.insert(record)),
                Entry::Occupied(mut known) => known.get_mut().add(record).ok_or(NodesError::Overflow)?,
            }
        }
        Ok(())
    }
}

/// The addresses of both rows in these ranges.
fn all_paths(from: Covered, to: Covered) -> Vec<KeyPath> {
    let row = |keychain| (from[keychain]..to[keychain]).map(move |index| KeyPath { keychain, index });
    Keychain::ALL.into_iter().flat_map(row).collect()
}

fn path_of(address: &Address, addresses: &Addresses) -> Result<KeyPath, NodesError> {
    addresses.path_of(&address.lock).ok_or(NodesError::Foreign { address: address.clone() })
}

/// The coins of any number of addresses, as of one tip. A node accepts only some in one question.
pub fn coins_at(nodes: &mut Nodes, addresses: &[Address]) -> Result<AddressUtxos, NodesError> {
    let Nodes::Rpc(nodes) = nodes else { return Err(LightError::NeedsNode.into()) };
    nodes.with_one(|node| {
        for _ in 0..=MAX_RESTARTS {
            if let Some(coins) = ask_in_parts(node, addresses)? {
                return Ok(coins);
            }
        }
        Err(NodesError::Restless { restarts: MAX_RESTARTS })
    })
}

/// `None` if the chain moved between two answers: then they may contradict each other.
fn ask_in_parts(node: &mut dyn AddressIndex, addresses: &[Address]) -> Result<Option<AddressUtxos>, NodesError> {
    let (first, rest) = addresses.split_at(addresses.len().min(MAX_ADDRESSES));
    let mut all = node.coins(first)?;
    for part in rest.chunks(MAX_ADDRESSES) {
        let mut found = node.coins(part)?;
        if found.tip != all.tip {
            return Ok(None);
        }
        all.utxos.append(&mut found.utxos);
    }
    Ok(Some(all))
}

#[cfg(test)]
mod tests;
