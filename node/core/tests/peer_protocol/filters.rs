//! Compact filters for wallets.

use tally_node_core::chain::filters::MAX_FILTERS_MADE;
use tally_node_core::node::NodeConfig;
use tally_node_core::node::limits::MAX_FILTER_REQUESTS;
use tally_node_core::node::peers::connection::{DisconnectReason, Violation};
use tally_primitives::block::Block;
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, FilterHash, FilterHeader};
use tally_primitives::units::Height;
use tally_wire::{Message, Services};

use crate::bench::Bench;

fn serving() -> Bench {
    Bench::with(NodeConfig { block_filters: true, ..NodeConfig::default() })
}

fn request(start: u32, stop: BlockHash, headers_only: bool) -> Message {
    Message::GetFilters { start: Height::new(start), stop, headers_only }
}

fn filters_of(blocks: &[Block]) -> Vec<BlockFilter> {
    blocks.iter().map(|block| BlockFilter::of(block, &block.hash())).collect()
}

/// The answer to a request.
fn ask(bench: &mut Bench, message: Message) -> Message {
    let peer = bench.peer();
    bench.sent_to(peer);
    bench.receive(peer, message);
    let is_answer = |message: &Message| matches!(message, Message::Filters { .. } | Message::FilterHeaders { .. });
    bench.sent_to(peer).into_iter().find(is_answer).expect("an answer")
}

#[test]
fn filters_and_their_headers_are_served() {
    let mut bench = serving();
    let mut blocks = vec![bench.genesis()];
    blocks.extend((0..6).map(|_| bench.mine()));
    let (filters, tip) = (filters_of(&blocks), blocks[6].hash());
    let hashes: Vec<FilterHash> = filters.iter().map(BlockFilter::hash).collect();
    let headers = |upto: usize| hashes[..upto].iter().fold(FilterHeader::ZERO, |previous, hash| hash.header(&previous));

    let start = Height::GENESIS;
    assert_eq!(ask(&mut bench, request(0, tip, false)), Message::Filters { start, filters: filters.clone() });
    let all = Message::FilterHeaders { start, previous: FilterHeader::ZERO, hashes: hashes.clone() };
    assert_eq!(ask(&mut bench, request(0, tip, true)), all);
    // One hash with the header below it is enough for a checkpoint.
    let last = Message::FilterHeaders { start: Height::new(6), previous: headers(6), hashes: vec![hashes[6]] };
    assert_eq!(ask(&mut bench, request(6, tip, true)), last);
    let some = Message::Filters { start: Height::new(2), filters: filters[2..5].to_vec() };
    assert_eq!(ask(&mut bench, request(2, blocks[4].hash(), false)), some);
}

#[test]
fn unknown_filters_get_an_empty_answer() {
    let mut bench = serving();
    let tip = bench.mine().hash();
    for stop in [BlockHash::from_bytes([7; 32]), bench.genesis().hash()] {
        let start = Height::new(1);
        assert_eq!(ask(&mut bench, request(1, stop, false)), Message::Filters { start, filters: Vec::new() });
    }
    // Without a store that makes them, the node makes a few by itself and no more.
    for _ in 0..MAX_FILTERS_MADE {
        bench.mine();
    }
    let far = bench.node.chain().tip().hash;
    match ask(&mut bench, request(0, far, true)) {
        Message::FilterHeaders { hashes, .. } => assert_eq!(hashes.len(), MAX_FILTERS_MADE as usize),
        other => panic!("{other:?}"),
    }
    let mut silent = Bench::new();
    assert_eq!(silent.mine().hash(), tip, "the same chain");
    let nothing = Message::Filters { start: Height::GENESIS, filters: Vec::new() };
    assert_eq!(ask(&mut silent, request(0, tip, false)), nothing);
}

#[test]
fn a_service_bit_offers_filters() {
    for block_filters in [false, true] {
        let mut bench = Bench::with(NodeConfig { block_filters, ..NodeConfig::default() });
        let peer = bench.connect(tally_node_core::node::peers::peer::Direction::Outbound);
        let offered = bench.sent_to(peer).into_iter().find_map(|message| match message {
            Message::Version(version) => Some(version.services),
            _ => None,
        });
        assert_eq!(offered.expect("a version").contains(Services::BLOCK_FILTERS), block_filters);
    }
}

#[test]
fn too_many_filter_requests_are_a_violation() {
    let mut bench = serving();
    let tip = bench.mine().hash();
    let peer = bench.peer();
    bench.peers_read = false;
    // Nothing is answered while this much waits to be read.
    bench.node.handle_send_queue(bench.now, peer, 3_000_000);
    for _ in 0..=MAX_FILTER_REQUESTS {
        assert_eq!(bench.reason(peer), None);
        bench.receive(peer, request(0, tip, false));
    }
    let (requests, max) = (MAX_FILTER_REQUESTS + 1, MAX_FILTER_REQUESTS);
    let flood = DisconnectReason::from(Violation::RequestFlood { requests, max });
    assert_eq!(bench.reason(peer), Some(&flood));
}
