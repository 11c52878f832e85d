//! A node downloads two branches at once, as after a long partition.

use std::ops::Range;

use tally_node_core::node::peers::peer::PeerId;
use tally_primitives::block::Block;
use tally_rpc::events::Event;

use super::sync::chain;
use crate::bench::{Bench, block, headers};

const FIRST_DELAY_MS: u64 = 10_000;

/// A peer that has announced its branch.
struct Branch {
    peer: PeerId,
    blocks: Vec<Block>,
}

impl Branch {
    fn announce(bench: &mut Bench, length: u32) -> Self {
        let peer = bench.peer();
        let blocks = chain(length, length.into());
        bench.receive(peer, headers(&blocks));
        Self { peer, blocks }
    }

    fn deliver(&self, bench: &mut Bench, range: Range<usize>) {
        for next in self.blocks.iter().take(range.end).skip(range.start) {
            bench.receive(self.peer, block(next));
        }
        bench.advance(0);
    }

    fn is_tip_at(&self, bench: &Bench, height: usize) -> bool {
        bench.node.chain().tip().hash == self.blocks[height - 1].hash()
    }
}

fn reorgs(bench: &Bench) -> usize {
    bench.events.iter().filter(|event| matches!(event, Event::TipChanged { reorg_depth: 1.., .. })).count()
}

#[test]
fn branches_that_overtake_cause_few_reorgs() {
    for lead in [1, 5] {
        let mut bench = Bench::new();
        let best = Branch::announce(&mut bench, 100);
        let other = Branch::announce(&mut bench, 98);

        other.deliver(&mut bench, 0..lead);
        for from in (0..100).step_by(2 * lead) {
            best.deliver(&mut bench, from..from + 2 * lead);
            other.deliver(&mut bench, from + lead..from + 3 * lead);
        }

        assert!(best.is_tip_at(&bench, 100));
        assert!(bench.node.chain().has_body(&other.blocks[97].hash()));
        assert!(reorgs(&bench) <= 3, "{}", reorgs(&bench));
    }
}

#[test]
fn a_delivery_does_not_renew_the_delay() {
    let mut bench = Bench::new();
    let trickled = Branch::announce(&mut bench, 100);
    let honest = Branch::announce(&mut bench, 50);
    trickled.deliver(&mut bench, 0..10);
    honest.deliver(&mut bench, 0..11);

    // The peer even takes the lead again.
    bench.advance(FIRST_DELAY_MS - 1);
    trickled.deliver(&mut bench, 10..12);
    honest.deliver(&mut bench, 11..50);
    assert!(trickled.is_tip_at(&bench, 12));

    bench.advance(1);
    assert!(honest.is_tip_at(&bench, 50));

    trickled.deliver(&mut bench, 12..51);
    assert!(trickled.is_tip_at(&bench, 51), "the way to the best header never waits");
}

#[test]
fn the_delay_ends_when_its_peer_leaves() {
    let mut bench = Bench::new();
    let withheld = Branch::announce(&mut bench, 100);
    let honest = Branch::announce(&mut bench, 20);
    withheld.deliver(&mut bench, 0..10);
    honest.deliver(&mut bench, 0..20);
    assert!(withheld.is_tip_at(&bench, 10));

    bench.gone(withheld.peer);
    bench.advance(0);
    assert!(honest.is_tip_at(&bench, 20));
}

#[test]
fn a_race_at_the_tip_waits_for_nothing() {
    for (announced, depth) in [(100, 3), (24, 10)] {
        let mut bench = Bench::new();
        let withheld = Branch::announce(&mut bench, announced);
        let honest = Branch::announce(&mut bench, 11);
        withheld.deliver(&mut bench, 0..depth);
        honest.deliver(&mut bench, 0..depth + 1);
        assert!(honest.is_tip_at(&bench, depth + 1));
    }
}
