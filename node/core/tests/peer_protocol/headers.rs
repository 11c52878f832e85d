//! Headers: whose chain has the most work, headers that come too early, and the announcement of a new tip.

use tally_node_core::node::limits::MIN_STALL_TIMEOUT_MS;
use tally_node_core::node::output::Warning;
use tally_node_core::node::peers::connection::DisconnectReason;
use tally_node_core::node::peers::peer::PeerId;
use tally_node_core::stratum::NoWork;
use tally_node_core::testing::{self, BlockBuilder};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_wire::{InventoryItem, Message};

use super::compact::{block_of, compact, willing_peer};
use super::sync::{chain, deliver};
use crate::bench::{Bench, block, header, headers, much_work};

fn locator_sent_to(bench: &mut Bench, peer: PeerId) -> Vec<BlockHash> {
    let locator = bench.sent_to(peer).into_iter().find_map(|message| match message {
        Message::GetHeaders { locator, .. } => Some(locator),
        _ => None,
    });
    locator.expect("headers are asked for")
}

#[test]
fn the_two_best_claims_are_asked() {
    let mut bench = Bench::new();
    let blocks = chain(3, 0);
    let silent = bench.peer_claiming(much_work());
    assert!(bench.headers_asked_of(silent));
    let second = bench.peer_claiming(much_work());
    assert!(bench.headers_asked_of(second));
    let third = bench.peer_claiming(much_work());
    assert!(!bench.headers_asked_of(third), "two at a time");

    bench.receive(second, headers(&blocks));
    assert!(bench.headers_asked_of(third), "the second has shown what it has, less than it claimed");
    bench.receive(third, headers(&blocks));
    deliver(&mut bench, &[second, third], &blocks);
    assert_eq!(bench.height(), 3);
    assert_eq!(bench.reason(silent), None);
    bench.advance(30_000);
    assert_eq!(bench.reason(silent), Some(&DisconnectReason::HeadersTimeout { millis: 30_000 }));
}

#[test]
fn a_full_headers_message_brings_another_request() {
    let mut bench = Bench::new();
    let blocks = chain(2_003, 0);
    let peer = bench.peer_claiming(much_work());
    bench.sent_to(peer);
    bench.receive(peer, headers(&blocks[..2_000]));
    let locator = locator_sent_to(&mut bench, peer);
    assert_eq!(locator[0], blocks[1_999].hash());
    assert_eq!(locator.last(), Some(&bench.genesis().hash()));
    assert!(locator.len() <= 101);
    bench.receive(peer, headers(&blocks[2_000..]));
    assert!(!bench.headers_asked_of(peer));
    let progress = bench.node.sync_progress();
    assert_eq!((progress.headers.get(), progress.blocks.get(), progress.initial_sync), (2_003, 0, true));
}

#[test]
fn a_block_with_an_unknown_parent_starts_header_sync() {
    let mut bench = Bench::new();
    let blocks = chain(3, 0);
    let peer = bench.peer();
    bench.receive(peer, block(&blocks[2]));
    assert!(bench.headers_asked_of(peer));
    bench.receive(peer, headers(&blocks));
    deliver(&mut bench, &[peer], &blocks);
    assert_eq!(bench.height(), 3);
}

#[test]
fn a_peer_delivers_its_part_of_a_withheld_chain() {
    let blocks = chain(15, 0);
    for height in 1..=15 {
        let mut bench = Bench::new();
        let withholder = bench.peer();
        bench.receive(withholder, headers(&blocks));

        let owned = &blocks[..height as usize];
        let index = bench.node.chain().index();
        let work = index.get(index.find(&owned.last().unwrap().hash()).unwrap()).work;
        let honest = bench.peer_claiming(work);

        let locator = locator_sent_to(&mut bench, honest);
        let common = owned.iter().rposition(|block| locator.contains(&block.hash()));
        bench.receive(honest, headers(&owned[common.map_or(0, |common| common + 1)..]));

        bench.advance(MIN_STALL_TIMEOUT_MS);
        deliver(&mut bench, &[honest], owned);
        assert_eq!(bench.height(), height);
    }
}

/// The header is known, but the peer that showed it has left. The next one that claims as much work may have the
/// blocks. (The simulator found a node that waited forever.)
#[test]
fn the_block_of_a_known_header_is_requested() {
    let mut bench = Bench::new();
    let blocks = chain(3, 0);
    let first = bench.peer();
    bench.receive(first, headers(&blocks));
    bench.gone(first);
    let best = bench.node.chain().best_header();
    assert_eq!((best.height, bench.height()), (Height::new(3), 0));
    let second = bench.peer_claiming(best.work);
    assert!(bench.headers_asked_of(second));
    bench.receive(second, headers(&blocks[2..]));
    deliver(&mut bench, &[second], &blocks);
    assert_eq!(bench.height(), 3);
}

#[test]
fn unlinked_announcements_lead_to_the_chain() {
    let blocks = chain(3, 0);
    let announcements = [Message::Inventory(vec![InventoryItem::Block(blocks[2].hash())]), headers(&blocks[2..])];
    for announcement in announcements {
        let mut bench = Bench::new();
        let peer = bench.peer();
        bench.receive(peer, announcement);
        assert!(bench.headers_asked_of(peer));
        bench.receive(peer, headers(&blocks));
        deliver(&mut bench, &[peer], &blocks);
        assert_eq!(bench.height(), 3);
    }
}

/// An announcement may cross with the answer to a `GetHeaders` that was made before the block was found.
#[test]
fn news_during_a_request_leads_to_another_request() {
    let mut bench = Bench::new();
    let blocks = chain(2, 0);
    let peer = bench.peer_claiming(much_work());
    assert!(bench.headers_asked_of(peer));
    bench.receive(peer, Message::Inventory(vec![InventoryItem::Block(blocks[1].hash())]));
    assert!(!bench.headers_asked_of(peer), "one at a time");
    bench.receive(peer, headers(&blocks[..1]));
    assert!(bench.headers_asked_of(peer));
}

#[test]
fn an_early_header_is_asked_for_later() {
    let mut bench = Bench::new();
    let peer = bench.peer();
    let builder = BlockBuilder::on(&testing::params(), &bench.genesis().header, Height::GENESIS);
    let early = builder.time(bench.now.as_seconds() + 7_200 + 15).build();
    bench.receive(peer, header(&early));
    bench.advance(14_000);
    assert!(!bench.headers_asked_of(peer));
    bench.advance(1_000);
    assert!(bench.headers_asked_of(peer));
    bench.receive(peer, header(&early));
    deliver(&mut bench, &[peer], std::slice::from_ref(&early));
    assert_eq!(bench.height(), 1);
}

#[test]
fn a_slow_clock_is_reported_until_it_is_set() {
    let mut bench = Bench::new();
    let peer = bench.peer();
    let day = 24 * 3_600;
    let builder = BlockBuilder::on(&testing::params(), &bench.genesis().header, Height::GENESIS);
    let early = builder.time(bench.now.as_seconds() + day).build();
    bench.receive(peer, header(&early));
    assert_eq!(bench.node.warnings(bench.now), [Warning::HeadersAhead { peers: 1, of: 1 }]);
    assert!(!bench.headers_asked_of(peer));

    bench.node.set_wall_clock(bench.now, i64::from(day) * 1_000);
    bench.advance(0);
    assert!(bench.headers_asked_of(peer), "without waiting for a day");
    bench.receive(peer, header(&early));
    deliver(&mut bench, &[peer], std::slice::from_ref(&early));
    assert_eq!(bench.height(), 1);
    assert!(bench.node.warnings(bench.now).is_empty());
}

#[test]
fn a_clock_that_was_ahead_is_reported() {
    let mut bench = Bench::new();
    bench.mine();
    bench.node.set_wall_clock(bench.now, 2 * 24 * 3_600_000);
    let dated_ahead: Vec<BlockHash> = (0..12).map(|_| bench.mine().hash()).collect();
    assert_eq!(bench.node.chain_ahead(bench.now), None);

    bench.node.set_wall_clock(bench.now, 0);
    let Some(Warning::ChainAhead { seconds, first: Some(first) }) = bench.node.chain_ahead(bench.now) else {
        panic!("nothing can be mined now");
    };
    assert_eq!(seconds.div_ceil(3_600), 47, "two days and some seconds, less the two hours that a header may be ahead");
    assert_eq!(NoWork::of(&bench.node, bench.now), Some(NoWork::ChainAhead { hours: 47 }), "miners hear of it");
    assert_eq!(first, dated_ahead[0], "peers refuse the chain while one of them is left");
    bench.node.invalidate_block(bench.now, &first).expect("a known block");
    bench.pump();
    assert_eq!(bench.node.chain_ahead(bench.now), None);
    bench.mine();
}

/// They may have a chain that was refused before, or that is the best one only from now on.
#[test]
fn peers_are_asked_when_the_operator_judges_a_block() {
    let mut bench = Bench::new();
    let blocks = chain(5, 0);
    let peer = bench.peer();
    bench.receive(peer, headers(&blocks[..3]));
    deliver(&mut bench, &[peer], &blocks);
    bench.node.invalidate_block(bench.now, &blocks[2].hash()).unwrap();
    bench.pump();
    assert!(bench.headers_asked_of(peer));
    bench.receive(peer, headers(&blocks[2..]));
    assert_eq!((bench.height(), bench.reason(peer)), (2, None), "that is nobody's fault");
    bench.node.reconsider_block(bench.now, &blocks[2].hash()).unwrap();
    bench.pump();
    assert!(bench.headers_asked_of(peer));
    bench.receive(peer, headers(&blocks[2..]));
    deliver(&mut bench, &[peer], &blocks);
    assert_eq!(bench.height(), 5);
}

#[test]
fn a_new_tip_is_announced_to_all() {
    let mut bench = Bench::new();
    // Everybody has genesis, but the tip is too far above it to be announced by headers.
    for _ in 0..9 {
        bench.mine();
    }
    let common = bench.node.chain().tip().hash;
    let (follower, stranger) = (bench.peer(), bench.peer());
    let first = bench.mine();
    let told = bench.sent_to(follower);
    assert_eq!(told, [Message::Inventory(vec![InventoryItem::Block(first.hash())])], "what it has is unknown");
    bench.receive(follower, Message::GetHeaders { locator: vec![common], stop: BlockHash::ZERO });
    assert_eq!(bench.sent_to(follower), [header(&first)]);
    bench.receive(follower, Message::GetData(vec![InventoryItem::Block(first.hash())]));
    assert_eq!(bench.sent_to(follower), [block(&first)]);
    bench.sent_to(stranger);

    let second = bench.mine();
    assert_eq!(bench.sent_to(follower), [header(&second)]);
    assert_eq!(bench.sent_to(stranger), [Message::Inventory(vec![InventoryItem::Block(second.hash())])]);
    let third = bench.mine();
    assert_eq!(bench.sent_to(follower), [header(&third)], "it was told of the second by its header");
}

#[test]
fn the_sender_hears_nothing_of_its_block() {
    let mut bench = Bench::new();
    let blocks = chain(1, 0);
    let (sender, other) = (bench.peer(), bench.peer());
    bench.receive(sender, headers(&blocks));
    bench.receive(sender, block(&blocks[0]));
    let to_sender = bench.sent_to(sender);
    assert!(to_sender.iter().all(|message| matches!(message, Message::GetData(_))), "{to_sender:?}");
    assert_eq!(bench.sent_to(other).len(), 1);
}

#[test]
fn a_push_without_parent_starts_header_sync() {
    let mut bench = Bench::new();
    let peer = willing_peer(&mut bench, false);
    let far = testing::branch_on(&testing::params(), &block_of(&[]).header, Height::new(1), 1, 1);
    bench.receive(peer, compact(&far[0]));
    assert!(bench.headers_asked_of(peer));
    assert_eq!(bench.reason(peer), None);
}
