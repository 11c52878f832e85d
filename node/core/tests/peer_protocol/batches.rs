//! When a node with peers may verify signatures in batches: until it has caught up, and when it is far behind again.

use tally_node_core::node::NodeConfig;
use tally_node_core::testing::TestChain;
use tally_primitives::spending::Verify;
use tally_wire::limits::MAX_HEADERS;

use super::sync::{chain, deliver};
use crate::bench::{Bench, block, headers, much_work};

fn uses_batches(bench: &Bench) -> bool {
    bench.node.chain().verifier().run(|verify| matches!(verify, Verify::Later(_)))
}

/// A node that starts with three blocks.
fn restarted() -> Bench {
    let mut first_run = TestChain::new();
    first_run.mine(3, 0);
    Bench::on(first_run.store.clone(), NodeConfig::default())
}

#[test]
#[ignore = "long"]
fn batches_last_until_the_last_round_of_headers() {
    let mut bench = Bench::new();
    let round = u32::try_from(MAX_HEADERS).unwrap();
    let blocks = chain(round + 30, 0);
    let peer = bench.peer_claiming(much_work());

    bench.receive(peer, headers(&blocks[..MAX_HEADERS]));
    deliver(&mut bench, &[peer], &blocks);
    assert_eq!(bench.height(), round);
    assert!(uses_batches(&bench), "the blocks have only overtaken the headers");

    bench.receive(peer, headers(&blocks[MAX_HEADERS..]));
    assert!(uses_batches(&bench));
    deliver(&mut bench, &[peer], &blocks);
    assert_eq!(bench.height(), round + 30);
    assert!(!uses_batches(&bench));
}

#[test]
fn a_peer_with_our_tip_pauses_batches() {
    let mut bench = restarted();
    bench.peer();
    assert!(uses_batches(&bench), "a peer that is behind says nothing about the network");

    let work = bench.node.chain().tip().work;
    bench.peer_claiming(work);
    assert!(!uses_batches(&bench));
}

#[test]
fn batches_wait_for_a_peer_that_claims_more() {
    let mut bench = restarted();
    let work = bench.node.chain().tip().work;
    let ahead = bench.peer_claiming(much_work());
    bench.peer_claiming(work);
    assert!(uses_batches(&bench));

    bench.receive(ahead, headers(&[]));
    assert!(!uses_batches(&bench));
}

#[test]
fn two_new_nodes_have_not_caught_up() {
    let mut bench = Bench::new();
    let work = bench.node.chain().tip().work;
    bench.peer_claiming(work);
    assert!(uses_batches(&bench));
}

#[test]
fn a_claim_does_not_outlast_a_new_block() {
    let mut bench = restarted();
    bench.peer_claiming(much_work());
    bench.mine();
    assert!(!uses_batches(&bench));
}

#[test]
fn batches_resume_after_meeting_a_lagging_peer() {
    let mut bench = restarted();
    let work = bench.node.chain().tip().work;
    bench.peer_claiming(work);
    assert!(!uses_batches(&bench));

    let blocks = chain(104, 0);
    let ahead = bench.peer_claiming(much_work());
    bench.receive(ahead, headers(&blocks));
    bench.receive(ahead, block(&blocks[3]));
    assert_eq!(bench.height(), 4);
    assert!(uses_batches(&bench));

    deliver(&mut bench, &[ahead], &blocks);
    assert_eq!(bench.height(), 104);
    assert!(!uses_batches(&bench));
}
