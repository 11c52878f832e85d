//! A header meets the same checks in `Headers`, in a whole block and in a compact block.

use tally_node_core::node::NodeConfig;
use tally_node_core::node::limits::MAX_UNREQUESTED_AHEAD_BLOCKS;
use tally_node_core::testing;
use tally_primitives::block::Block;
use tally_primitives::units::Height;
use tally_wire::{CompactBlock, Message};

use crate::bench::{Bench, block, header, headers};

const FORMS: [fn(&Block) -> Message; 3] = [header, block, compact];

fn compact(block: &Block) -> Message {
    Message::CompactBlock(CompactBlock::new(block, &block.wtxids(), 5, |_| false).into())
}

fn chain(count: u32) -> Vec<Block> {
    let params = testing::params();
    testing::branch_on(&params, &params.genesis().header, Height::GENESIS, count, 0)
}

/// A node whose minimum chain work is reached at this height.
fn demanding(height: usize) -> Bench {
    let minimum_chain_work = std::iter::repeat_n(testing::params().target_limit().work(), height + 1).sum();
    Bench::with(NodeConfig { minimum_chain_work, ..NodeConfig::default() })
}

#[test]
fn no_message_bypasses_the_minimum_chain_work() {
    let blocks = chain(5);
    for form in FORMS {
        let mut bench = demanding(5);
        let peer = bench.peer();
        for one in &blocks {
            bench.receive(peer, form(one));
        }
        assert_eq!(bench.node.chain().index().len(), 1);

        // The node follows the same chain once it has seen all its work.
        assert!(bench.headers_asked_of(peer));
        bench.receive(peer, headers(&blocks));
        for one in &blocks {
            bench.receive(peer, block(one));
        }
        assert_eq!(bench.height(), 5);
    }
}

#[test]
fn exactly_the_minimum_chain_work_is_enough() {
    for form in FORMS {
        let mut bench = demanding(1);
        let peer = bench.peer();
        bench.receive(peer, form(&chain(1)[0]));
        assert_eq!(bench.node.chain().index().len(), 2);
    }
}

#[test]
fn known_headers_do_not_bypass_the_minimum() {
    let blocks = chain(5);
    for form in FORMS {
        let mut bench = demanding(5);
        let leaving = bench.peer();
        bench.receive(leaving, headers(&blocks));
        bench.gone(leaving);

        let peer = bench.peer();
        bench.receive(peer, form(&blocks[0]));
        assert_eq!(bench.asked_of(peer), []);
        assert_eq!(bench.height(), 0);
    }
}

#[test]
fn distant_unrequested_blocks_leave_only_their_headers() {
    let blocks = chain(MAX_UNREQUESTED_AHEAD_BLOCKS + 1);
    let [below @ .., highest, too_high] = &blocks[..] else { panic!("too few blocks") };
    for form in [block, compact] {
        let mut bench = Bench::new();
        let peer = bench.peer();
        bench.receive(peer, headers(below));
        bench.receive(peer, block(highest));
        bench.receive(peer, form(too_high));

        assert!(bench.node.chain().has_body(&highest.hash()));
        assert!(!bench.node.chain().has_body(&too_high.hash()));
        assert_eq!(bench.node.sync_progress().headers.get(), 289);
        assert_eq!(bench.reason(peer), None);
    }
}

#[test]
fn building_on_invalid_blocks_is_not_punished() {
    let blocks = chain(2);
    for form in FORMS {
        let mut bench = Bench::new();
        let peer = bench.peer();
        bench.receive(peer, block(&blocks[0]));
        bench.node.invalidate_block(bench.now, &blocks[0].hash()).unwrap();
        bench.pump();

        bench.receive(peer, form(&blocks[1]));
        assert_eq!(bench.node.chain().index().len(), 2);
        assert_eq!(bench.reason(peer), None);
    }
}
