//! Finding the wallet's coins and payments with a node; in light mode the peers are asked instead. The findings go into the [`Ledger`], which is kept, so
//! that the next time only news is requested:
//!
//! 1. For addresses that are known: which transactions came after the last known block, or are in the mempool?
//! 2. For new addresses, up to a gap after the last used one: all transactions. A used address moves the gap on.
//! 3. For addresses in any of these transactions: the coins. Those of an address with many coins follow from the new transactions' inputs and
//!    outputs. The node lists those of the others.
//!
//! This is one *round*. If blocks arrive during a round, the ledger keeps the findings, and the next round adds only those blocks. If the last known
//! block is no longer in the chain (a reorg), older ones are tried, and the ledger undoes what came later.
//!
//! A node that began with a snapshot has all coins, but no earlier transactions. The wallet asks it for the coins of every address, and keeps nothing.

mod index;
mod round;

use std::collections::BTreeSet;
use std::path::Path;

use tally_primitives::address::Address;
use tally_primitives::units::Height;
use tally_rpc::address::{AddressTransaction, AddressUtxo, AddressUtxos};
use tally_wallet_core::keys::{Addresses, KeyPath, Keychain};
use tally_wallet_core::ledger::{ChangeSet, Covered, KnownBlock, Ledger, SearchWindow, Snapshot};

use self::index::{AddressIndex, turn_page};
use self::round::{Break, Round};
use super::light::LightError;
use super::{Nodes, NodesError, RpcNodes};
use crate::events::{EventSink, ProgressEvent};

/// The limit of a node.
pub const MAX_ADDRESSES: usize = 1000;
/// Blocks may come faster than answers. Then the command fails after this many attempts.
const MAX_RESTARTS: u32 = 20;
/// If blocks arrive during this many rounds, a scan settles for the tip at which its last round began.
const ROUNDS_TO_CATCH_UP: u32 = 3;

/// How much to find out. Each scope includes the one before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Only which addresses are used.
    Addresses,
    Coins,
    History,
}

/// `wallet` is the file with these addresses; `None` if its keys are only looked at.
pub fn scan_chain(
    addresses: &mut Addresses,
    ledger: &mut Ledger,
    window: SearchWindow,
    scope: Scope,
    nodes: &mut Nodes,
    wallet: Option<&Path>,
) -> Result<Snapshot, NodesError> {
    match nodes {
        Nodes::Light(client) => {
            let (update, changes) = client.sync(addresses, window, wallet)?;
            Ok(Snapshot { changes, ..ledger.apply(update).ok_or(NodesError::Overflow)? })
        }
        Nodes::Rpc(nodes) => {
            let events = nodes.events.clone();
            nodes.with_one(|node| scan(addresses, ledger, window, scope, node, &events))
        }
    }
}

/// Call this after a scan with a wider window. Otherwise every later scan would ask about all its unused addresses again.
pub fn stop_watching_far(ledger: &mut Ledger, window: &SearchWindow, nodes: &mut Nodes) -> Result<(), NodesError> {
    for keychain in Keychain::ALL {
        ledger.covered[keychain] = ledger.covered[keychain].min(window.horizon(keychain));
    }
    if let Some(client) = nodes.light_client() {
        client.stop_watching_far(window)?;
    }
    Ok(())
}

fn scan(
    addresses: &mut Addresses,
    ledger: &mut Ledger,
    window: SearchWindow,
    scope: Scope,
    node: &mut dyn AddressIndex,
    events: &EventSink,
) -> Result<Snapshot, NodesError> {
    let gap_until = node.snapshot_height()?;
    if gap_until.is_some() {
        *ledger = Ledger::default();
    }

    let mut scan = Scan {
        addresses,
        ledger,
        node,
        window,
        gap_until,
        finished_rounds: 0,
        has_missed_transfer: false,
        unverified: Unverified::default(),
        incomplete: BTreeSet::new(),
        events,
    };
    events.emit(ProgressEvent::ScanStarted);
    let found = scan.run(scope);
    events.emit(ProgressEvent::ScanEnded);

    // The next scan must not build on a ledger that may lack something.
    if gap_until.is_some() || !scan.unverified.addresses.is_empty() || !scan.incomplete.is_empty() {
        scan.ledger.covered = Covered::default();
    }
    Ok(Snapshot { changes: ChangeSet::used_rows(&scan.window.rows), gap_until, ..found? })
}

struct Scan<'a> {
    addresses: &'a mut Addresses,
    ledger: &'a mut Ledger,
    node: &'a mut dyn AddressIndex,
    window: SearchWindow,
    gap_until: Option<Height>,
    finished_rounds: u32,
    /// Whether the node has lacked a transaction that it had just named.
    has_missed_transfer: bool,
    unverified: Unverified,
    /// Addresses whose coins the next round must list again.
    incomplete: BTreeSet<KeyPath>,
    events: &'a EventSink,
}

/// Addresses whose coins were listed while the chain moved. The lists lack the coins that were spent up to these tips.
#[derive(Default)]
struct Unverified {
    addresses: BTreeSet<KeyPath>,
    tips: Vec<KnownBlock>,
}

impl Scan<'_> {
    fn run(&mut self, scope: Scope) -> Result<Snapshot, NodesError> {
        for _ in 0..=MAX_RESTARTS {
            // Light mode has left other things out than a node.
            let known_blocks = if self.ledger.covered == Covered::default() { 0 } else { self.ledger.blocks.len() };
            for kept_blocks in (0..=known_blocks).rev() {
                match self.run_round(kept_blocks, scope) {
                    Ok(Some(snapshot)) => return Ok(snapshot),
                    Ok(None) | Err(Break::Outdated) => break,
                    Err(Break::Reorganised) => {}
                    Err(Break::Error(error)) => return Err(error),
                }
            }
        }
        Err(NodesError::Restless { restarts: MAX_RESTARTS + 1 })
    }

    /// `None` if another round is needed.
    fn run_round(&mut self, kept_blocks: usize, scope: Scope) -> Result<Option<Snapshot>, Break> {
        let may_lag = self.finished_rounds + 1 >= ROUNDS_TO_CATCH_UP;
        let mut round = Round::new(self, kept_blocks);
        round.find_transactions()?;
        // The ledger cannot accept transactions without their coins.
        if scope == Scope::Addresses && round.has_news() {
            let tip = round.update.tip;
            return Ok(Some(Snapshot { height: tip.height, tip: tip.hash, ..Snapshot::default() }));
        }
        round.find_coins()?;

        let is_last = round.is_exact() && (may_lag || !round.has_moved());
        let update = round.update;
        let snapshot = self.ledger.apply(update).ok_or(NodesError::Overflow)?;
        self.finished_rounds += 1;
        self.incomplete.clear();

        Ok((is_last && self.verify_lists(snapshot.height)?).then_some(snapshot))
    }

    /// Whether the coins are complete. They may not be if a reorg has undone a block at which some were listed.
    fn verify_lists(&mut self, height: Height) -> Result<bool, NodesError> {
        let mut is_undone = false;
        for tip in &self.unverified.tips {
            is_undone = is_undone || tip.height > height || !self.node.is_active(*tip)?;
        }

        let unverified = std::mem::take(&mut self.unverified);
        if is_undone && (self.gap_until.is_some() || !self.ledger.is_balanced()) {
            self.incomplete = unverified.addresses;
        }
        Ok(self.incomplete.is_empty())
    }
}

/// All transactions of up to [`MAX_ADDRESSES`] addresses, the oldest first. Blocks may arrive in the meantime.
pub fn read_history(nodes: &mut Nodes, addresses: &[Address]) -> Result<Vec<AddressTransaction>, NodesError> {
    let Nodes::Rpc(nodes) = nodes else { return Err(LightError::NeedsNode.into()) };
    for _ in 0..=MAX_RESTARTS {
        let mut transactions = Vec::new();
        let mut after = None;
        while let Some(page) = nodes.history(addresses, None, after.clone())? {
            transactions.extend(page.transactions);
            if !turn_page(&mut after, page.next)? {
                return Ok(transactions);
            }
        }
    }
    Err(NodesError::Restless { restarts: MAX_RESTARTS + 1 })
}

/// The coins of addresses, for looking up single ones. Blocks may arrive in the meantime, so a sum needs [`coins_at`].
pub fn read_coins(nodes: &mut Nodes, addresses: &[Address]) -> Result<Vec<AddressUtxo>, NodesError> {
    let Nodes::Rpc(nodes) = nodes else { return Err(LightError::NeedsNode.into()) };
    let mut coins = Vec::new();
    for part in addresses.chunks(MAX_ADDRESSES) {
        let mut after = None;
        loop {
            let page = nodes.coins(part, after.clone())?;
            coins.extend(page.utxos);
            if !turn_page(&mut after, page.next)? {
                break;
            }
        }
    }
    Ok(coins)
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
fn ask_in_parts(node: &mut RpcNodes, addresses: &[Address]) -> Result<Option<AddressUtxos>, NodesError> {
    let (first, rest) = addresses.split_at(addresses.len().min(MAX_ADDRESSES));
    let mut all = node.ask(&|node| node.address_utxos(first))?;
    for part in rest.chunks(MAX_ADDRESSES) {
        let mut found = node.ask(&|node| node.address_utxos(part))?;
        if found.tip != all.tip {
            return Ok(None);
        }
        all.utxos.append(&mut found.utxos);
    }
    Ok(Some(all))
}

#[cfg(test)]
mod tests;
