//! `miner run` with a backup node or pool.
//!
//! The miner returns to the first one only after ten seconds. Tests start in alphabetical order, so all others run
//! while these two wait.

use crate::stratum;
use crate::stratum::assert_all_right;
use crate::support::miner::Miner;
use crate::support::pool::{FakePool, SOME};
use crate::support::{EASY, FakeNode, HARD, payout};

#[test]
#[ignore = "long"]
fn the_next_node_replaces_a_lost_one() {
    let first = FakeNode::start(HARD);
    let second = FakeNode::start(HARD);
    let (_, address) = payout();

    let miner = Miner::run(&["--rpc", &first.url(), "--rpc", &second.url(), "--address", &address]);
    assert_eq!(miner.wait_for("connected")["url"], first.url());
    miner.wait_for("work");
    first.kill();
    assert_eq!(miner.wait_for("lost")["url"], first.url());
    assert_eq!(miner.wait_for("connected")["url"], second.url());
    miner.wait_for("work");
    // Work from the second node, handed in there.
    second.change(|state| state.bits = EASY);
    assert_eq!(miner.wait_for("block")["accepted"], true);
    assert!(!second.state().blocks.is_empty());

    let first = first.restart(EASY);
    assert_eq!(miner.wait_for("connected")["url"], first.url());
}

#[test]
#[ignore = "long"]
fn the_next_pool_replaces_a_lost_one() {
    let first = FakePool::start(SOME);
    let second = FakePool::start(SOME);

    let miner = stratum::run(&first, &["--stratum", &second.url()]);
    miner.wait_for("share");
    first.kill();
    assert_eq!(miner.wait_for("lost")["url"], first.url());
    assert_eq!(miner.wait_for("connected")["url"], second.url());
    second.wait_for_shares(3);
    assert_all_right(&second.state().submits);

    let first = first.restart(SOME);
    assert_eq!(miner.wait_for("connected")["url"], first.url());
    first.wait_for_shares(3);
    assert_all_right(&first.state().submits);
}
