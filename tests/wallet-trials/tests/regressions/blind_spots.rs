//! A view says what it cannot see. That stops a new attempt, and nothing else.

use std::fs;

use serde_json::json;
use tally_trials::node::{NETWORK, Node};
use tally_trials::world::{Light, WalletId, World};

use crate::orders::{assert_got, hex_of, mine_only, one_coin, shop};
use crate::retry::refusal;
use crate::support::{TALLY, entry, pay, world};

/// The node has refused order 1.
fn paused() -> (World, WalletId) {
    let (mut world, alice, ..) = world();
    refusal(&mut world, alice, &["send", &shop(0), "1", "--fee-rate", "0"]);
    (world, alice)
}

#[test]
#[ignore = "long"]
fn the_highest_tip_outlives_the_cache() {
    let (mut world, alice) = paused();
    world.mine(5);
    world.ok(alice, &["balance"]);
    fs::remove_file(world.path("alice.cache")).unwrap();

    world.fall_behind(4, |world| {
        let said = refusal(world, alice, &["retry", "1"]);
        assert!(said.contains("cannot tell") && said.contains("warning: the node's chain ends"), "{said}");
        pay(world, alice, &["retry", "1", "--anyway"]);

        let new = pay(world, alice, &["send", &shop(1), "2"]);
        let bumped = pay(world, alice, &["bump", &new]);
        pay(world, alice, &["cancel", &bumped]);
    });
    assert_got(world, &[1, 0]);
}

#[test]
#[ignore = "long"]
fn a_shorter_branch_shows_what_is_lost() {
    // The branch ends at the payment's height, or below it at a tip that the wallet has seen.
    for knows_hash in [false, true] {
        let (mut world, alice, _, bob) = world();
        let address = world.address(alice);
        refusal(&mut world, alice, &["send", &shop(0), "1", "--fee-rate", "0"]);
        let fork = world.node.height();
        if knows_hash {
            world.mine(1);
            // A new cache is written at any tip.
            fs::remove_file(world.path("alice.cache")).unwrap();
            world.ok(alice, &["balance"]);
        }
        let lost = pay(&mut world, bob, &["send", &address, "9"]);
        world.mine(6);
        world.ok(alice, &["balance"]);

        world.fall_behind(world.node.height() - fork, |world| {
            world.mine_to(1, &shop(9));
            let told = world.run(alice, &["balance"]).notices.join("\n");
            assert!(told.contains(&format!("{lost} of 9.00000000 TALLY is lost")), "{told}");
            assert_eq!(entry(world, alice, &lost)["ended"]["reason"], "lost");

            let said = refusal(world, alice, &["retry", "1"]);
            assert!(said.contains("because the node is on another branch"), "{said}");
            assert!(!said.contains("caught up") && !said.contains("is lost"), "{said}");
        });

        assert_eq!(entry(&mut world, alice, &lost)["confirmations"], 6);
        pay(&mut world, alice, &["retry", "1"]);
        assert_got(world, &[1]);
    }
}

#[test]
fn snapshots_and_policies_can_hide_a_payment() {
    let (mut world, alice) = paused();
    let said = world.run_at_snapshot(alice, &["retry", "1", "--yes"]);
    assert!(said.error().unwrap().contains("because the node began with a snapshot"), "{said:?}");

    world.light = Light::Always;
    world.ok(alice, &["retry", "1", "--dry-run"]);
    world.ok(alice, &["policy", "add", "savings", "me and older(1 blocks)"]);
    assert!(refusal(&mut world, alice, &["retry", "1"]).contains("because light mode"));
}

#[test]
#[ignore = "long"]
fn payments_before_the_order_are_no_substitutes() {
    let (mut world, alice, laptop, _) = world();
    pay(&mut world, laptop, &["send", &shop(0), "1"]);
    pay(&mut world, alice, &["send", &shop(0), "1"]);
    world.mine(100);

    // The second order is in a block while the book forgets the first.
    let rival = pay(&mut world, laptop, &["send", &shop(1), "1", &shop(2), "50"]);
    let rival = hex_of(&world, &rival);
    world.forget();
    pay(&mut world, alice, &["send", &shop(0), "1"]);
    world.mine(1);
    world.ok(alice, &["balance"]);
    world.reorganise(1, |world| mine_only(world, rival));

    pay(&mut world, alice, &["retry", "2"]);
    assert_got(world, &[3, 1, 50]);
}

#[test]
fn dump_begins_with_the_balance_at_the_snapshot() {
    let (mut world, alice) = one_coin();
    let directory = tempfile::tempdir().unwrap();
    let node = world.node.start_from_snapshot(directory.path(), NETWORK);
    pay(&mut world, alice, &["send", &shop(0), "3", "--fee-rate", "1"]);
    world.mine(1);
    assert!(node.follow(&world.node));

    let rows = world.ok(alice, &["dump", "--rpc", &node.rpc().to_string()]);
    assert_eq!(rows.as_array().unwrap().len(), 1);
    assert_eq!(rows[0]["balance"], 47 * TALLY - 260);
}

#[test]
#[ignore = "long"]
fn a_pruned_transaction_is_shown_and_not_guessed() {
    let (mut world, alice, laptop, _) = world();
    refusal(&mut world, alice, &["send", &shop(0), "1", "--fee-rate", "0"]);
    let other = pay(&mut world, laptop, &["send", &shop(1), "3", "--fee-rate", "1"]);
    world.mine(400);

    let directory = tempfile::tempdir().unwrap();
    let mut node = Node::start_with(directory.path(), NETWORK, &["--prune-bytes=1", "--block-file-size=4096"]);
    assert!(node.follow(&world.node));
    node.forget();
    tally_testing::until("pruning", || {
        (node.call("getblockchaininfo", &[])["pruneheight"].as_u64()? > 40).then_some(())
    });
    let rpc = node.rpc().to_string();

    let said = refusal(&mut world, alice, &["retry", "1", "--rpc", &rpc]);
    assert!(said.contains(&format!("because the node no longer has your transaction {other}")), "{said}");

    let shown = world.ok(laptop, &["transaction", &other, "--rpc", &rpc]);
    let fields = ["pruned", "net", "confirmations", "recipients"].map(|field| &shown[field]);
    assert_eq!(json!(fields), json!([true, -300_000_260, 400, [shop(1)]]));
}
