//! Fetching blocks from several peers, of which some are silent, late or pruned.

use std::sync::Arc;

use tally_node_core::node::limits::{
    MAX_BLOCKS_IN_FLIGHT, MAX_STALL_TIMEOUT_MS, MAX_STALLS, MIN_STALL_TIMEOUT_MS, RECENT_BLOCKS_SERVED,
    SYNC_PATIENCE_MS,
};
use tally_node_core::node::output::Warning;
use tally_node_core::node::peers::connection::DisconnectReason;
use tally_node_core::node::peers::peer::{Direction, PeerId};
use tally_node_core::stratum::NoWork;
use tally_node_core::testing;
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_wire::{InventoryItem, Message, Services, Version};

use crate::bench::{Bench, block, header, headers};

/// `count` blocks on top of genesis.
pub fn chain(count: u32, branch: u64) -> Vec<Block> {
    let params = testing::params();
    testing::branch_on(&params, &params.genesis().header, Height::GENESIS, count, branch)
}

fn find<'a>(blocks: &'a [Block], hash: &BlockHash) -> &'a Block {
    blocks.iter().find(|block| block.hash() == *hash).expect("only what exists is asked for")
}

/// Answers everything that the node asks these peers for, until it asks no more.
pub fn deliver(bench: &mut Bench, peers: &[PeerId], blocks: &[Block]) {
    loop {
        let asked: Vec<(PeerId, BlockHash)> =
            peers.iter().flat_map(|peer| bench.blocks_asked_of(*peer).into_iter().map(|hash| (*peer, hash))).collect();
        if asked.is_empty() {
            return;
        }
        for (peer, hash) in asked {
            bench.receive(peer, block(find(blocks, &hash)));
        }
    }
}

#[test]
fn blocks_come_from_all_peers_at_once() {
    let mut bench = Bench::new();
    let blocks = chain(100, 0);
    let peers = [bench.peer(), bench.peer(), bench.peer()];
    for peer in peers {
        bench.receive(peer, headers(&blocks));
    }
    let syncing = NoWork::Syncing { height: Height::GENESIS, best: Height::new(100) };
    assert_eq!(NoWork::of(&bench.node, bench.now), Some(syncing), "miners hear of it");
    let asked: Vec<Vec<BlockHash>> = peers.iter().map(|peer| bench.blocks_asked_of(*peer)).collect();
    assert!(asked.iter().all(|hashes| hashes.len() == MAX_BLOCKS_IN_FLIGHT), "{asked:?}");
    let mut all: Vec<BlockHash> = asked.concat();
    all.sort();
    all.dedup();
    assert_eq!(all.len(), 3 * MAX_BLOCKS_IN_FLIGHT, "nothing is asked twice");
    for (peer, hashes) in peers.iter().zip(asked) {
        // In the wrong order, too.
        for hash in hashes.iter().rev() {
            bench.receive(*peer, block(find(&blocks, hash)));
        }
    }
    deliver(&mut bench, &peers, &blocks);
    assert_eq!((bench.height(), NoWork::of(&bench.node, bench.now)), (100, None));
    assert_eq!(bench.node.sync_progress().blocks_in_flight, 0);
}

/// Their maker has left, or wants to keep this node from mining.
#[test]
fn headers_without_blocks_hold_nobody_up_for_long() {
    let mut bench = Bench::new();
    let blocks = chain(40, 0);
    let silent = bench.peer();
    bench.receive(silent, headers(&blocks));
    bench.advance(SYNC_PATIENCE_MS - 60_000);
    let syncing = NoWork::Syncing { height: Height::GENESIS, best: Height::new(40) };
    assert_eq!(NoWork::of(&bench.node, bench.now), Some(syncing), "the blocks may still come");
    bench.advance(120_000);
    assert_eq!(NoWork::of(&bench.node, bench.now), None);
    assert_eq!(
        bench.node.warnings(bench.now),
        [Warning::BlocksMissing { best: Height::new(40), first: blocks[0].hash(), is_alone: false }]
    );
    // More headers do not change that, and neither does a block of another branch.
    bench.receive(silent, headers(&chain(41, 0)[40..]));
    bench.mine();
    assert_eq!((bench.height(), NoWork::of(&bench.node, bench.now)), (1, None));
    // A block on the way there does.
    let other = bench.peer();
    bench.receive(other, headers(&blocks));
    bench.receive(other, block(&blocks[0]));
    let syncing = NoWork::Syncing { height: Height::new(1), best: Height::new(41) };
    assert_eq!(NoWork::of(&bench.node, bench.now), Some(syncing));
    deliver(&mut bench, &[other], &blocks);
    // The other blocks were asked of the silent peer, which has its time.
    bench.advance(MAX_STALL_TIMEOUT_MS);
    deliver(&mut bench, &[other], &blocks);
    assert_eq!((bench.height(), bench.node.warnings(bench.now)), (40, vec![]));
}

/// It may be off the network in the middle of its first synchronisation. Blocks mined there would be worth nothing.
#[test]
fn a_node_without_peers_goes_on_waiting() {
    let mut bench = Bench::new();
    let peer = bench.peer();
    let blocks = chain(40, 0);
    bench.receive(peer, headers(&blocks));
    bench.gone(peer);
    bench.advance(10 * SYNC_PATIENCE_MS);
    let syncing = NoWork::Syncing { height: Height::GENESIS, best: Height::new(40) };
    assert_eq!(NoWork::of(&bench.node, bench.now), Some(syncing));
    let first = blocks[0].hash();
    let missing = Warning::BlocksMissing { best: Height::new(40), first, is_alone: true };
    assert_eq!(bench.node.warnings(bench.now), [missing]);
    // The way out, if nobody has these blocks any more.
    bench.node.invalidate_block(bench.now, &first).unwrap();
    assert_eq!((NoWork::of(&bench.node, bench.now), bench.node.warnings(bench.now)), (None, vec![]));
}

#[test]
fn the_window_moves_with_the_first_missing_block() {
    let mut bench = Bench::new();
    let blocks = chain(1_200, 0);
    let (holder, other) = (bench.peer(), bench.peer());
    bench.receive(holder, headers(&blocks[..16]));
    let held = bench.blocks_asked_of(holder);
    assert_eq!(held.len(), 16);
    bench.receive(other, headers(&blocks));
    bench.peers_read = true;
    deliver(&mut bench, &[other], &blocks);
    let stored = blocks.iter().filter(|block| bench.node.chain().has_body(&block.hash())).count();
    assert_eq!(stored, 1_024 - 16, "no further than the window above the first missing block");
    for hash in held {
        bench.receive(holder, block(find(&blocks, &hash)));
    }
    deliver(&mut bench, &[other, holder], &blocks);
    assert_eq!(bench.height(), 1_200);
}

#[test]
fn a_stalled_block_is_asked_of_another() {
    let mut bench = Bench::new();
    let blocks = chain(1, 0);
    let (staller, other) = (bench.peer(), bench.peer());
    bench.receive(staller, headers(&blocks));
    assert_eq!(bench.blocks_asked_of(staller), [blocks[0].hash()]);
    bench.receive(other, headers(&blocks));
    bench.advance(1_999);
    assert_eq!(bench.blocks_asked_of(other), []);
    bench.advance(1);
    assert_eq!(bench.blocks_asked_of(other), [blocks[0].hash()]);
    // When the other is late too, the first one is responsible again. Its request is still open, so nothing is sent.
    bench.advance(1_999);
    assert_eq!(bench.node.sync_progress().blocks_in_flight, 1);
    bench.advance(1);
    assert_eq!(bench.node.sync_progress().blocks_in_flight, 1);
    assert_eq!((bench.blocks_asked_of(staller), bench.blocks_asked_of(other)), (vec![], vec![]));
    bench.receive(staller, block(&blocks[0]));
    assert_eq!(bench.height(), 1, "late is better than never");
    assert_eq!((bench.reason(staller), bench.reason(other)), (None, None));
}

/// Each peer has its own time limit. Otherwise one that stalls would give all others more time too.
#[test]
fn a_late_peer_gives_others_no_time() {
    let mut bench = Bench::new();
    let blocks = chain(2, 0);
    let (staller, other, third) = (bench.peer(), bench.peer(), bench.peer());
    bench.receive(staller, headers(&blocks[..1]));
    bench.receive(other, headers(&blocks[..1]));
    bench.advance(2_000);
    assert_eq!(bench.blocks_asked_of(other), [blocks[0].hash()]);
    bench.receive(other, block(&blocks[0]));
    bench.receive(other, header(&blocks[1]));
    assert_eq!(bench.blocks_asked_of(other), [blocks[1].hash()]);
    bench.receive(third, header(&blocks[1]));
    bench.advance(1_999);
    assert_eq!(bench.blocks_asked_of(third), []);
    bench.advance(1);
    assert_eq!(bench.blocks_asked_of(third), [blocks[1].hash()]);
}

#[test]
fn a_new_owner_is_asked_soon() {
    let mut bench = Bench::new();
    let blocks = chain(1, 0);
    let (staller, other) = (bench.peer(), bench.peer());
    bench.receive(staller, headers(&blocks));
    bench.advance(62_000);
    bench.receive(other, headers(&blocks));
    bench.advance(2_000);
    assert_eq!(bench.blocks_asked_of(other), [blocks[0].hash()]);
}

#[test]
fn a_staller_is_dropped_once_others_deliver() {
    let mut bench = Bench::new();
    let blocks = chain(MAX_STALLS, 0);
    let (staller, other) = (bench.peer(), bench.peer());
    bench.receive(staller, headers(&blocks));
    assert_eq!(bench.blocks_asked_of(staller).len(), 3);
    bench.advance(10_000);
    assert_eq!(bench.reason(staller), None, "nobody else has the blocks");
    bench.receive(other, headers(&blocks));
    for _ in 0..100 {
        bench.advance(1_000);
        deliver(&mut bench, &[other], &blocks);
    }
    assert_eq!(bench.height(), MAX_STALLS);
    assert_eq!(bench.reason(staller), Some(&DisconnectReason::BlockStall { blocks: MAX_STALLS }));
    assert_eq!(bench.reason(other), None);
}

#[test]
fn requests_to_a_lost_peer_move_at_once() {
    let mut bench = Bench::new();
    let blocks = chain(5, 0);
    let (first, second) = (bench.peer(), bench.peer());
    bench.receive(first, headers(&blocks));
    bench.receive(second, headers(&blocks));
    assert_eq!(bench.blocks_asked_of(first).len(), 5);
    assert_eq!(bench.blocks_asked_of(second).len(), 0);
    bench.gone(first);
    assert_eq!(bench.blocks_asked_of(second).len(), 5);
}

#[test]
fn a_block_not_found_is_asked_elsewhere() {
    let mut bench = Bench::new();
    let blocks = chain(1, 0);
    let (first, second) = (bench.peer(), bench.peer());
    bench.receive(first, headers(&blocks));
    bench.receive(second, headers(&blocks));
    bench.receive(first, Message::NotFound(vec![InventoryItem::Block(blocks[0].hash())]));
    assert_eq!(bench.blocks_asked_of(second), [blocks[0].hash()]);
    assert_eq!(bench.reason(first), None);
}

#[test]
fn withheld_blocks_do_not_hide_another_chain() {
    let mut bench = Bench::new();
    let (withheld, honest_blocks) = (chain(5, 1), chain(3, 2));
    let (withholder, honest) = (bench.peer(), bench.peer());
    bench.receive(withholder, headers(&withheld));
    bench.receive(honest, headers(&honest_blocks));
    deliver(&mut bench, &[honest], &honest_blocks);
    assert_eq!(bench.height(), 3);
    assert_eq!(bench.node.sync_progress().headers.get(), 5);
}

#[test]
fn an_unasked_old_branch_is_not_kept() {
    let mut bench = Bench::new();
    let peer = bench.peer();
    for _ in 0..3 {
        bench.mine();
    }
    let old = chain(3, 8);
    bench.receive(peer, block(&old[0]));
    assert!(!bench.node.chain().has_body(&old[0].hash()));
    assert_eq!(bench.reason(peer), None);
    bench.receive(peer, headers(&old[..2]));
    assert_eq!(bench.blocks_asked_of(peer), [], "less work than our tip");
    bench.receive(peer, headers(&old));
    assert_eq!(bench.blocks_asked_of(peer).len(), 3, "as much");
}

#[test]
fn only_more_work_beats_the_first_chain() {
    let mut bench = Bench::new();
    let (short, long) = (chain(2, 1), chain(3, 2));
    let (first, second) = (bench.peer(), bench.peer());
    bench.receive(first, headers(&short));
    deliver(&mut bench, &[first], &short);
    bench.receive(second, headers(&long[..2]));
    deliver(&mut bench, &[second], &long);
    assert_eq!(bench.node.chain().tip().hash, short[1].hash());
    bench.receive(second, headers(&long[2..]));
    deliver(&mut bench, &[second], &long);
    assert_eq!(bench.node.chain().tip().hash, long[2].hash());
}

/// The disk has lost a block of the active chain. The node goes on, and asks one peer after the other for the block.
#[test]
fn a_block_lost_on_disk_is_fetched() {
    let mut bench = Bench::new();
    let blocks = chain(5, 0);
    let (first, second) = (bench.peer(), bench.peer());
    bench.receive(first, headers(&blocks));
    deliver(&mut bench, &[first, second], &blocks);
    assert_eq!(bench.height(), 5);
    let lost = blocks[1].hash();
    bench.node.body_lost(bench.now, &lost);
    bench.pump();
    assert_eq!(bench.blocks_asked_of(first), [lost]);
    assert!(bench.blocks_asked_of(second).is_empty(), "one at a time");
    bench.receive(first, Message::NotFound(vec![InventoryItem::Block(lost)]));
    assert_eq!(bench.blocks_asked_of(second), [lost]);
    // A silent one is left for the other only while there is another; the third has just come.
    let third = bench.peer();
    bench.advance(2_500);
    assert_eq!(bench.blocks_asked_of(third), [lost]);
    bench.receive(third, block(&blocks[1]));
    assert!(bench.node.chain().lost_bodies().is_empty());
    assert_eq!((bench.reason(first), bench.reason(second), bench.height()), (None, None, 5));
    bench.advance(120_000);
    for peer in [first, second, third] {
        assert!(bench.blocks_asked_of(peer).is_empty());
    }
}

#[test]
fn a_reorg_waits_for_a_lost_block() {
    let mut bench = Bench::new();
    let losers = chain(3, 1);
    let winners = chain(4, 2);
    let peer = bench.peer();
    bench.receive(peer, headers(&losers));
    deliver(&mut bench, &[peer], &losers);
    bench.store.lose_block(&losers[1].hash());

    bench.receive(peer, headers(&winners));
    for hash in bench.blocks_asked_of(peer) {
        bench.receive(peer, block(find(&winners, &hash)));
    }
    assert_eq!(bench.node.chain().tip().hash, losers[2].hash(), "it does not stop half of the way");
    let blocked = bench.node.chain().blocked_reorg().unwrap();
    assert_eq!((blocked.block.hash, blocked.fork), (losers[1].hash(), Height::GENESIS));
    assert_eq!(bench.blocks_asked_of(peer), [losers[1].hash()]);

    bench.receive(peer, block(&losers[1]));
    bench.advance(0);
    assert_eq!(bench.node.chain().tip().hash, winners[3].hash());
    assert_eq!(bench.node.chain().blocked_reorg(), None);
}

#[test]
fn a_peer_without_a_lost_block_still_delivers() {
    let mut bench = Bench::new();
    let lost = bench.mine().hash();
    bench.node.body_lost(bench.now, &lost);
    let peer = bench.peer();
    bench.sent_to(peer);

    let blocks = chain(40, 2);
    bench.receive(peer, headers(&blocks));
    bench.receive(peer, Message::NotFound(vec![InventoryItem::Block(lost)]));
    deliver(&mut bench, &[peer], &blocks);
    assert!(bench.node.chain().has_body(&blocks[39].hash()));
}

#[test]
fn a_wrong_body_for_a_lost_block_is_punished() {
    let mut bench = Bench::new();
    let blocks = chain(3, 0);
    let peer = bench.peer();
    bench.receive(peer, headers(&blocks));
    deliver(&mut bench, &[peer], &blocks);
    bench.node.body_lost(bench.now, &blocks[1].hash());
    bench.pump();
    assert_eq!(bench.blocks_asked_of(peer), [blocks[1].hash()]);
    let mut wrong = blocks[1].clone();
    wrong.transactions = blocks[0].transactions.clone();
    bench.receive(peer, block(&wrong));
    assert!(bench.reason(peer).is_some());
    assert!(bench.node.chain().is_lost(&blocks[1].hash()));
}

#[test]
fn a_pruned_peer_is_asked_for_recent_blocks() {
    let mut bench = Bench::new();
    let blocks = chain(RECENT_BLOCKS_SERVED + 10, 0);
    let pruned = bench.connect(Direction::Inbound);
    let version = Version { services: Services::RECENT_BLOCKS, ..bench.version() };
    bench.receive(pruned, Message::Version(Box::new(version)));
    bench.receive(pruned, Message::VersionAck);
    bench.receive(pruned, headers(&blocks));
    let asked = bench.blocks_asked_of(pruned);
    assert_eq!(asked[0], blocks[10].hash());
    for hash in &asked {
        bench.receive(pruned, block(find(&blocks, hash)));
    }
    deliver(&mut bench, &[pruned], &blocks);
    assert_eq!(bench.height(), 0, "it lacks the first ten");
    assert_eq!(bench.node.warnings(bench.now), [Warning::HistoryMissing { peers: 1 }]);

    let full = bench.peer();
    bench.receive(full, headers(&blocks));
    deliver(&mut bench, &[full, pruned], &blocks);
    assert_eq!(bench.height(), RECENT_BLOCKS_SERVED + 10);
    assert!(bench.node.warnings(bench.now).is_empty());
    assert_eq!((bench.reason(pruned), bench.reason(full)), (None, None));
}

#[test]
fn a_block_lost_during_a_sync_comes_again() {
    let mut bench = Bench::new();
    let blocks = chain(100, 0);
    let peer = bench.peer();
    bench.receive(peer, headers(&blocks));
    bench.receive(peer, block(&blocks[5]));
    bench.node.flush(bench.now);
    bench.pump();
    bench.sent_to(peer);

    bench.node.body_lost(bench.now, &blocks[5].hash());
    bench.receive(peer, block(&blocks[0]));
    assert_eq!(bench.blocks_asked_of(peer), [blocks[5].hash()]);
}

/// Has the node connect a stored block in a tick that lasts as long as a peer may take.
fn connect_slowly(bench: &mut Bench, block: &Block) {
    bench.node.stage_block(bench.now, Arc::new(block.clone())).expect("an honest block");
    bench.pump();
    bench.advance(MIN_STALL_TIMEOUT_MS);
}

#[test]
fn a_busy_node_does_not_blame_its_peers() {
    let mut bench = Bench::new();
    let blocks = chain(3, 0);
    let asked = bench.peer();
    let other = bench.peer();
    bench.receive(asked, headers(&blocks));
    bench.receive(other, headers(&blocks));

    connect_slowly(&mut bench, &blocks[0]);
    assert_eq!(bench.blocks_asked_of(other), []);

    bench.advance(MIN_STALL_TIMEOUT_MS);
    assert_eq!(bench.blocks_asked_of(other), [blocks[1].hash(), blocks[2].hash()]);
}

#[test]
fn blocks_of_another_branch_excuse_no_peer() {
    let mut bench = Bench::new();
    let blocks = chain(2, 0);
    let asked = bench.peer();
    let other = bench.peer();
    bench.receive(asked, headers(&blocks));
    bench.receive(other, headers(&blocks));

    connect_slowly(&mut bench, &chain(1, 1)[0]);
    assert_eq!(bench.blocks_asked_of(other), [blocks[0].hash(), blocks[1].hash()]);
}
