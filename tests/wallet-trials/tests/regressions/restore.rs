//! The recovery phrase restores all money, or the wallet has printed a warning.

use tally_trials::node::nobody;
use tally_trials::world::{Owner, World};

use crate::support::{TALLY, assert_sound, confirmed, pay, world};

#[test]
#[ignore = "long"]
fn words_find_change_of_cancelled_payments() {
    let mut world = World::new(1);
    let (alice, bob) = (world.alice(), world.bob());
    world.fund(bob, 5);
    let address = world.address(alice);
    for _ in 0..2 {
        pay(&mut world, bob, &[vec!["send"], [&*address, "10"].repeat(10)].concat());
    }
    world.mine(1);
    let shop = nobody(1).to_string();
    for _ in 0..20 {
        let sent = pay(&mut world, alice, &["send", &shop, "6"]);
        pay(&mut world, alice, &["cancel", &sent]);
    }
    world.mine(1);
    let held = confirmed(&mut world, alice);
    assert!(held > 19_999 * TALLY / 100, "{held}");
    let restored = world.restore(Owner::Alice, "again");
    assert_eq!(confirmed(&mut world, restored), held);
    let xpub = world.ok(alice, &["xpub"])["xpub"].as_str().unwrap().to_owned();
    let watching = world.create(Owner::Alice, "watching", &["create", "--watch", &xpub, "--no-passphrase"]);
    assert_eq!(confirmed(&mut world, watching), held);
    assert_sound(world);
}

#[test]
#[ignore = "long"]
fn addresses_beyond_the_gap_come_with_warnings() {
    let mut world = World::new(2);
    let (alice, bob) = (world.alice(), world.bob());
    world.fund(bob, 2);
    let addresses: Vec<String> = (0..19).map(|_| world.address(alice)).collect();
    let sent = pay(&mut world, bob, &["send", &addresses[18], "1"]);
    world.ok(alice, &["balance"]);
    pay(&mut world, bob, &["cancel", &sent]);
    world.address(alice);
    let last = world.address(alice);
    pay(&mut world, bob, &["send", &last, "50"]);
    world.mine(1);
    assert_eq!(confirmed(&mut world, alice), 50 * TALLY);
    assert_sound(world);
}

#[test]
#[ignore = "long"]
fn policy_keys_beyond_the_gap_come_with_warnings() {
    let (mut world, alice, _, bob) = world();
    let keys = (0..202).map(|_| world.ok(alice, &["policy", "key"])["key"].as_str().unwrap().to_owned());
    let text = format!("last={} and after(height 2)", keys.last().unwrap());
    let address = world.ok(alice, &["policy", "add", "box", &text])["address"].as_str().unwrap().to_owned();
    pay(&mut world, bob, &["send", &address, "7"]);
    assert_sound(world);
}

#[test]
fn restoring_unused_words_gives_a_hint() {
    let mut world = World::new(3);
    world.restore(Owner::Alice, "empty");
    assert_eq!(world.log.last().unwrap().said.notices.len(), 1);
}
