//! How attackers read the chains of hosts, and copy blocks from one host to another outside the network.

use std::sync::Arc;

use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::Height;
use tally_testnet_core::attack::PrivateBlock;

use crate::world::World;

pub(super) fn copy_missing_blocks(world: &mut World, from: usize, to: usize) {
    for block in missing_blocks(world, from, to) {
        world.submit_block(to, block);
    }
}

/// The blocks of a host's chain that another one does not have, the lowest first.
pub(super) fn missing_blocks(world: &World, from: usize, to: usize) -> Vec<Arc<Block>> {
    let Some(mut hash) = world.tip(from) else { return Vec::new() };
    let Some(receiver) = world.node(to) else { return Vec::new() };

    let mut missing = Vec::new();
    while !receiver.chain().has_body(&hash)
        && let Some(block) = world.body(from, &hash)
    {
        hash = block.header.prev_block;
        missing.push(block);
    }

    missing.reverse();
    missing
}

/// The blocks of a host's chain above a height, the lowest first.
pub(super) fn blocks_above(world: &World, host: usize, height: Height) -> Vec<BlockHash> {
    let Some(node) = world.node(host) else { return Vec::new() };

    let heights = height.get() + 1..=node.chain().tip().height.get();
    heights.filter_map(|height| node.chain().block_at(Height::new(height))).collect()
}

/// Blocks of an attacker's chain, as a stage shows them.
pub(super) fn private_blocks(world: &World, host: usize, hashes: Vec<BlockHash>) -> Vec<PrivateBlock> {
    let Some(node) = world.node(host) else { return Vec::new() };
    let chain = node.chain();

    let blocks = hashes.into_iter().filter_map(|hash| {
        Some(PrivateBlock { hash, prev: chain.header(&hash)?.prev_block, height: chain.height_of(&hash)? })
    });
    blocks.collect()
}

/// The confirmations of a transaction that a host's node sees, if its block is above this height.
pub(super) fn confirmations(world: &World, host: usize, txid: &Txid, above: Height) -> u32 {
    let hashes = blocks_above(world, host, above);
    let index = hashes.iter().position(|hash| world.body(host, hash).is_some_and(|block| contains(&block, txid)));
    index.map_or(0, |index| block_count(hashes.len() - index))
}

fn contains(block: &Block, txid: &Txid) -> bool {
    block.transactions.iter().any(|transaction| transaction.txid() == *txid)
}

/// The length of a list of blocks, in the type that heights have.
pub(super) fn block_count(length: usize) -> u32 {
    u32::try_from(length).unwrap_or(u32::MAX)
}
