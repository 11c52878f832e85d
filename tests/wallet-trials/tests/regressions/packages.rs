//! `speed-up` rescues a payment that nodes refuse alone.

use tally_trials::world::{WalletId, World};

use crate::orders::{CUT, assert_got, one_coin, shop, status};
use crate::retry::refusal;
use crate::support::pay;

/// Returns the txid of a payment without a fee.
fn send_refused(world: &mut World, wallet: WalletId) -> String {
    refusal(world, wallet, &["send", &shop(0), "1", "--fee-rate", "0", "--purpose", "rent"]);
    world.ok(wallet, &["orders"])[0]["txid"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "long"]
fn parent_and_child_are_always_sent_together() {
    for fault in [None, CUT] {
        let (mut world, alice) = one_coin();
        let parent = send_refused(&mut world, alice);
        world.fault = fault;
        let child = world.ok(alice, &["speed-up", &parent, "--fee-rate", "3", "--yes"]);
        assert_eq!(child["fee"], 3 * (260 + 220));
        assert_eq!(world.waiting().len(), if fault.is_some() { 0 } else { 2 });

        world.forget();
        let notices = world.run(alice, &["balance"]).notices;
        assert_eq!(notices.iter().filter(|notice| notice.ends_with("has sent it again")).count(), 2, "{notices:?}");
        assert_eq!(notices.len() == 2, fault.is_none(), "{notices:?}");
        assert_eq!(world.waiting().len(), 2);
        assert_got(world, &[1]);
    }
}

#[test]
#[ignore = "long"]
fn a_refused_package_leaves_its_parent_paused() {
    let (mut world, alice) = one_coin();
    let parent = send_refused(&mut world, alice);
    assert!(refusal(&mut world, alice, &["speed-up", &parent, "--fee-rate", "0.01"]).contains("refused"));
    assert_eq!(status(&mut world, alice, "rent"), "paused");

    pay(&mut world, alice, &["speed-up", &parent]);
    assert_got(world, &[1]);
}

#[test]
#[ignore = "long"]
fn no_child_sends_an_abandoned_payment() {
    let (mut world, alice) = one_coin();
    let parent = send_refused(&mut world, alice);
    world.ok(alice, &["abandon", "1", "--yes"]);
    assert!(refusal(&mut world, alice, &["speed-up", &parent]).contains("the wallet does not send it"));
    assert_got(world, &[0]);
}
