//! Answering requests, no faster than the peer reads, and with a limited share of the node's time.

use tally_node_core::node::NodeConfig;
use tally_node_core::node::limits::{MAX_HEADERS_REQUESTS, MAX_SEND_QUEUE_BYTES, MAX_SERVE_QUEUE};
use tally_node_core::node::peers::connection::{DisconnectReason, Violation};
use tally_node_core::node::peers::peer::PeerId;
use tally_node_core::testing::{self, BlockBuilder};
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::Transaction;
use tally_wire::{InventoryItem, Message};

use crate::bench::{Bench, block};

/// Mines `count` blocks of about 500 KB on the node.
fn big_blocks(bench: &mut Bench, count: usize) -> Vec<Block> {
    let params = testing::params();
    let coins = testing::allocations(&params);
    let mut blocks: Vec<Block> = Vec::new();
    for coin in coins.iter().take(count) {
        let fat: Transaction = testing::split(&params, coin, 12_000, 1_000_000);
        let tip = bench.node.chain().tip();
        let parent = *bench.node.chain().header(&tip.hash).expect("the tip has a header");
        let block = BlockBuilder::on(&params, &parent, tip.height).with(fat).build();
        bench.node.submit_block(bench.now, std::sync::Arc::new(block.clone())).expect("an honest block");
        bench.pump();
        blocks.push(block);
    }
    blocks
}

fn blocks_in(messages: Vec<Message>) -> Vec<Message> {
    messages.into_iter().filter(|message| matches!(message, Message::Block(_))).collect()
}

#[test]
fn blocks_wait_until_the_peer_reads() {
    let mut bench = Bench::with(NodeConfig::default());
    let peer = bench.peer();
    let blocks = big_blocks(&mut bench, 10);
    bench.sent_to(peer);
    bench.peers_read = false;
    let wanted: Vec<InventoryItem> = blocks.iter().map(|block| InventoryItem::Block(block.hash())).collect();
    bench.receive(peer, Message::GetData(wanted));
    let first = blocks_in(bench.sent_to(peer));
    assert!((2..10).contains(&first.len()), "{} blocks at once", first.len());
    bench.advance(100);
    assert_eq!(blocks_in(bench.sent_to(peer)), []);
    bench.node.handle_send_queue(bench.now, peer, 1_900_000);
    bench.pump();
    assert_eq!(blocks_in(bench.sent_to(peer)).len(), 1, "room for one more");
    bench.peers_read = true;
    bench.node.handle_send_queue(bench.now, peer, 0);
    bench.pump();
    let rest = blocks_in(bench.sent_to(peer));
    assert_eq!(first.len() + 1 + rest.len(), 10);
    assert_eq!(rest.last(), Some(&block(&blocks[9])));
}

#[test]
fn a_peer_that_never_reads_is_dropped() {
    let mut bench = Bench::new();
    let peer = bench.peer();
    bench.node.handle_send_queue(bench.now, peer, MAX_SEND_QUEUE_BYTES);
    bench.pump();
    assert_eq!(bench.reason(peer), None);
    bench.node.handle_send_queue(bench.now, peer, MAX_SEND_QUEUE_BYTES + 1);
    bench.pump();
    assert_eq!(bench.reason(peer), Some(&DisconnectReason::SlowReader { bytes: MAX_SEND_QUEUE_BYTES + 1 }));
}

#[test]
fn too_many_requests_are_a_violation() {
    let mut bench = Bench::new();
    let peer = bench.peer();
    big_blocks(&mut bench, 5);
    bench.peers_read = false;
    let tip = bench.node.chain().tip().hash;
    let flood = Message::GetData(vec![InventoryItem::Block(tip); 1_000]);
    for _ in 0..2 {
        bench.receive(peer, flood.clone());
    }
    assert_eq!(bench.reason(peer), None);
    bench.receive(peer, flood);
    let Some(DisconnectReason::Violation { violation }) = bench.reason(peer) else {
        panic!("dropped");
    };
    assert!(matches!(**violation, Violation::RequestFlood { max: MAX_SERVE_QUEUE, .. }));
}

#[test]
fn unknown_items_are_answered_with_not_found() {
    let mut bench = Bench::new();
    let peer = bench.peer();
    let unknown = InventoryItem::Block(BlockHash::from_bytes([8; 32]));
    bench.receive(peer, Message::GetData(vec![unknown, InventoryItem::Block(bench.genesis().hash()), unknown]));
    let sent = bench.sent_to(peer);
    assert_eq!(sent, [block(&bench.genesis()), Message::NotFound(vec![unknown, unknown])]);
}

#[test]
fn headers_begin_after_the_last_common_block() {
    let mut bench = Bench::new();
    let peer = bench.peer();
    let mined: Vec<Block> = (0..5).map(|_| bench.mine()).collect();
    bench.sent_to(peer);
    let ask = |locator: &[BlockHash], stop: BlockHash| Message::GetHeaders { locator: locator.to_vec(), stop };
    let unknown = BlockHash::from_bytes([8; 32]);
    let cases = [
        (ask(&[unknown, mined[1].hash()], BlockHash::ZERO), &mined[2..]),
        (ask(&[unknown], BlockHash::ZERO), &mined[..]),
        (ask(&[mined[1].hash()], mined[3].hash()), &mined[2..4]),
        (ask(&[mined[4].hash()], BlockHash::ZERO), &mined[5..]),
    ];
    for (question, expected) in cases {
        bench.receive(peer, question);
        assert_eq!(bench.sent_to(peer), [crate::bench::headers(expected)]);
    }
}

/// Peers that ask for much more than the node works on at once.
fn greedy_peers(bench: &mut Bench, wanted: InventoryItem) -> Vec<PeerId> {
    let greedy: Vec<PeerId> = (0..5).map(|_| bench.peer()).collect();
    for peer in &greedy {
        bench.receive(*peer, Message::GetData(vec![wanted; 500]));
    }
    greedy
}

#[test]
fn a_modest_peer_is_served_before_greedy_ones() {
    let mut bench = Bench::new();
    let wanted = InventoryItem::Block(big_blocks(&mut bench, 1)[0].hash());
    let modest = bench.peer();
    let greedy = greedy_peers(&mut bench, wanted);
    bench.receive(modest, Message::GetData(vec![wanted]));
    assert_eq!(blocks_in(bench.sent_to(modest)), [], "the node has worked enough for now");
    bench.receive(modest, Message::Ping { nonce: 9 });
    assert_eq!(bench.sent_to(modest), [Message::Pong { nonce: 9 }], "a cheap answer does not wait");
    bench.advance(100);
    assert_eq!(blocks_in(bench.sent_to(modest)).len(), 1);
    for peer in greedy {
        let served = blocks_in(bench.sent_to(peer)).len();
        assert!((1..500).contains(&served), "{served}: each has its turns");
        assert_eq!(bench.reason(peer), None);
    }
}

#[test]
fn requests_beyond_the_budget_are_answered_later() {
    let mut bench = Bench::new();
    let wanted = InventoryItem::Block(big_blocks(&mut bench, 1)[0].hash());
    let peer = greedy_peers(&mut bench, wanted)[0];
    bench.sent_to(peer);
    let ask = Message::GetHeaders { locator: Vec::new(), stop: BlockHash::ZERO };
    bench.receive(peer, ask.clone());
    assert_eq!(bench.sent_to(peer), []);
    bench.advance(1_000);
    let is_headers = |message: &Message| matches!(message, Message::Headers(_));
    assert_eq!(bench.sent_to(peer).iter().filter(|message| is_headers(message)).count(), 1);
    for _ in 0..=MAX_HEADERS_REQUESTS {
        assert_eq!(bench.reason(peer), None);
        bench.receive(peer, ask.clone());
    }
    let (requests, max) = (MAX_HEADERS_REQUESTS + 1, MAX_HEADERS_REQUESTS);
    assert_eq!(bench.reason(peer), Some(&DisconnectReason::from(Violation::RequestFlood { requests, max })));
}
