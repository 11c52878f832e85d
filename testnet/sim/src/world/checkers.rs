//! What must hold at the end of every world: agreement when all is quiet, valid chains, and limits of memory and
//! traffic. The checkers know nothing of how a node works inside and look only at results, so they cannot repeat its
//! mistakes. Hostile hosts may end in any state.

use std::collections::BTreeSet;
use std::sync::Arc;

use tally_node_core::chain::Chain;
use tally_node_core::chain::store::{CoinSetHash, CoinStats};
use tally_node_core::node::Node;
use tally_node_core::node::limits::{MAX_ADDRESS_BOOK, MAX_ORPHANS_PER_PEER};
use tally_node_core::validator::Validator;
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::units::Timestamp;

use crate::world::World;
use crate::world::host::Host;

fn honest(world: &World) -> impl Iterator<Item = (usize, &Host)> {
    world.hosts.iter().enumerate().filter(|(_, machine)| machine.is_honest())
}

/// When all is quiet, every honest node runs, and all have the same tip and the same coins.
pub fn agreement(world: &World) -> Vec<String> {
    let mut found = Vec::new();
    let mut first: Option<(BlockHash, CoinStats)> = None;
    for (host, machine) in honest(world) {
        let Some(node) = machine.node() else {
            found.push(format!("host {host} does not run"));
            continue;
        };
        let here = (node.chain().tip().hash, node.chain().coin_stats());
        let expected = *first.get_or_insert(here);
        if here.0 != expected.0 {
            let height = node.chain().tip().height;
            found.push(format!("host {host} has tip {} at height {height}, others have {}", here.0, expected.0));
        } else if here.1 != expected.1 {
            found.push(format!("host {host} has other coins than others at the same tip"));
        }
    }
    found
}

/// When all is quiet, each store holds the coins that its node reports. They are counted one by one.
pub fn stores(world: &World) -> Vec<String> {
    let mut found = Vec::new();
    for (host, machine) in honest(world) {
        let Some(node) = machine.node() else {
            continue;
        };
        let counted = machine.disk().count_coins();
        if counted != node.chain().coin_stats() {
            found.push(format!("host {host}: the store's coins are not those of its node"));
        }
        if counted.hash == CoinSetHash::default() {
            found.push(format!("host {host}: the store has no coins at all"));
        }
    }
    found
}

/// The reference validator accepts the chain of every honest node, and ends with the same coins. It also refuses the
/// stored blocks that these nodes have refused on top of that chain's blocks.
pub fn validity(world: &World) -> Vec<String> {
    let nodes = honest(world).filter_map(|(_, machine)| machine.node());
    let chains: Vec<&Chain> = nodes.map(Node::chain).collect();

    // Signatures are expensive, so nodes with the same tip and the same rules share one validator.
    let groups = chains.chunk_by(|one, other| one.tip() == other.tip() && one.params() == other.params());
    groups.filter_map(|group| compare_with_validator(group[0].params(), group).err()).collect()
}

/// Validates chains that have the same tip, and returns the first difference.
pub fn compare_with_validator(params: &Params, chains: &[&Chain]) -> Result<(), String> {
    let Some(chain) = chains.first() else {
        return Ok(());
    };
    let refused: Vec<_> = chains.iter().flat_map(|chain| refused_blocks(chain)).collect();
    let mut validator = Validator::new(params);
    // HDR-06 depends on each host's clock, so a block is judged at its own time.
    let time_of = |block: &Block| Timestamp::from_seconds(block.header.time);

    loop {
        let tip = validator.tip().hash();
        for block in refused.iter().filter(|block| block.header.prev_block == tip) {
            if validator.connect_block(block, time_of(block)).is_ok() {
                return Err(format!("a node refused block {}, which is valid", validator.height()));
            }
        }

        let height = validator.height().next();
        let Some(hash) = chain.block_at(height) else {
            break;
        };
        let block = chain.block(&hash).ok().flatten().ok_or_else(|| format!("a node has lost block {height}"))?;
        let verdict = validator.connect_block(&block, time_of(&block));
        verdict.map_err(|error| format!("a node accepted block {height}, which breaks {error}"))?;
    }

    let mut expected = CoinStats::default();
    for (outpoint, coin) in validator.coins() {
        expected.insert(outpoint, coin);
    }
    if chains.iter().any(|chain| chain.coin_stats() != expected) {
        return Err(format!("a node has other coins than the validator at height {}", validator.height()));
    }
    Ok(())
}

fn refused_blocks(chain: &Chain) -> impl Iterator<Item = Arc<Block>> {
    let entries = chain.index().ids().map(|id| chain.index().get(id));
    entries.filter(|entry| entry.invalid).filter_map(|entry| chain.block(&entry.hash).ok().flatten())
}

/// Every mempool fits its node's tip: all inputs exist, no coin is spent twice (a double spend), and nothing is
/// confirmed already.
pub fn mempools(world: &World) -> Vec<String> {
    let mut found = Vec::new();
    for (host, machine) in honest(world) {
        if let Some(node) = machine.node() {
            found.extend(mempool(node).into_iter().map(|wrong| format!("host {host}: {wrong}")));
        }
    }
    found
}

/// The promise of relay: after enough blocks with room, no transaction still waits in the mempool of an honest node.
pub fn confirmation(world: &World) -> Vec<String> {
    let mut found = Vec::new();
    for (host, machine) in honest(world) {
        if let Some(entry) = machine.node().and_then(|node| node.mempool().oldest()) {
            found.push(format!("host {host}: {} is never confirmed, although blocks have room", entry.txid));
        }
    }
    found
}

fn mempool(node: &Node) -> Vec<String> {
    let mut found = Vec::new();
    let mut spent = BTreeSet::new();
    for entry in node.mempool().entries() {
        for input in &entry.transaction.inputs {
            let outpoint = input.outpoint;
            if !spent.insert(outpoint) {
                found.push(format!("the mempool spends {outpoint} twice"));
            }
            let confirmed = matches!(node.chain().coin(&outpoint), Ok(Some(_)));
            let unconfirmed = node.mempool().output(&outpoint).is_some();
            if confirmed == unconfirmed {
                found.push(format!("the mempool's {} spends {outpoint}, which is not a coin", entry.txid));
            }
        }
    }
    found
}

/// Bytes that every connection costs: handshake, addresses, a locator.
const CONNECTION_BYTES: u64 = 64_000;

/// Bytes of a ping or a pong in its frame, and the shortest time between two.
const PING_BYTES: u64 = 24;
const PING_EVERY_MS: u64 = 30_000;

/// How often the same block, header or payment may go over a connection in one direction: announced, sent, and again
/// after a reorganisation.
const REPEATS: u64 = 3;

/// Bytes of an announcement or a request: a header or a hash, with its frame.
const ANNOUNCEMENT_BYTES: u64 = 150;

/// A peer cannot make an honest node hold or send more and more: the blocks, payments and connections of the world must
/// explain what every honest node holds, and what it sent to honest peers.
pub fn bounds(world: &World) -> Vec<String> {
    let mut found = Vec::new();
    for (host, machine) in honest(world) {
        if let Some(node) = machine.node() {
            found.extend(memory(world, node).into_iter().map(|wrong| format!("host {host}: {wrong}")));
        }
        let sent = machine.traffic().honest_bytes;
        let allowed = allowed_bytes(world, machine.traffic().connections);
        if sent > allowed {
            found.push(format!("host {host} sent {sent} bytes to honest peers; {allowed} would have been plenty"));
        }
    }
    found
}

fn memory(world: &World, node: &Node) -> Vec<String> {
    let peers = node.sync_progress().peers + 1;
    let headers = 1 + world.blocks_mined() + world.forged_headers();
    let held = [
        ("headers", node.chain().index().len() as u64, headers),
        ("addresses", node.address_book().iter().count() as u64, MAX_ADDRESS_BOOK as u64),
        ("orphans", node.orphan_count() as u64, (peers * MAX_ORPHANS_PER_PEER) as u64),
        ("payments in the mempool", node.mempool().len() as u64, world.payments() as u64),
    ];
    let too_many = held.into_iter().filter(|(_, held, allowed)| held > allowed);
    too_many.map(|(what, held, allowed)| format!("it holds {held} {what}, more than {allowed}")).collect()
}

/// What a host may have sent over its connections: on each everything, with announcements, [`REPEATS`] times.
fn allowed_bytes(world: &World, connections: u64) -> u64 {
    let things = world.blocks_mined() + world.forged_headers() + world.payments() as u64;
    let content = world.statistics.content_bytes() + things * ANNOUNCEMENT_BYTES;
    let pings = world.now().as_millis() / PING_EVERY_MS * PING_BYTES;
    (connections + 1) * (CONNECTION_BYTES + REPEATS * content + pings)
}
