//! A fee bump keeps labels and freezes, and can take its fee from the recipient of `max`.

use serde_json::Value;
use tally_trials::node::nobody;
use tally_trials::view::{View, list, notches};
use tally_trials::world::{WalletId, World};

use crate::support::{TALLY, assert_sound, entry, pay, world};

#[test]
#[ignore = "long"]
fn labels_and_freezes_follow_a_replaced_payment() {
    let (mut world, alice, _, bob) = world();
    let address = world.address(bob);
    let first = pay(&mut world, alice, &["send", &address, "6"]);
    for wallet in [alice, bob] {
        world.ok(wallet, &["label", &first, "rent of May"]);
        for coin in coins_of(&mut world, wallet, &first) {
            world.ok(wallet, &["coins", "freeze", &format!("{first}:{}", coin["index"])]);
        }
    }
    let second = pay(&mut world, alice, &["bump", &first]);
    world.mine(1);
    for wallet in [alice, bob] {
        assert_eq!(entry(&mut world, wallet, &second)["label"], "rent of May");
        let coins = coins_of(&mut world, wallet, &second);
        assert!(!coins.is_empty() && coins.iter().all(|coin| coin["frozen"] == true), "{coins:?}");
        pay(&mut world, wallet, &["send", &nobody(1).to_string(), "max"]);
        assert_eq!(coins_of(&mut world, wallet, &second).iter().filter(|coin| coin["status"] == "spent").count(), 0);
    }
    assert_sound(world);
}

#[test]
#[ignore = "long"]
fn a_bump_shortens_the_recipient_of_the_rest() {
    let (mut world, alice, copy, bob) = world();
    let (shop, address) = (nobody(1).to_string(), world.address(bob));
    let sent = pay(&mut world, alice, &["send", &shop, "70", &address, "max"]);
    let rest = notches(&world.ok(bob, &["balance"])["pending"]);
    assert!(rest < 30 * TALLY && rest > 29 * TALLY, "{rest}");
    pay(&mut world, alice, &["bump", &sent, "--from-payment"]);
    let shorter = notches(&world.ok(bob, &["balance"])["pending"]);
    assert!(shorter < rest, "{shorter}");
    world.mine(1);
    assert!(View::of(&mut world, copy).unwrap().coins.is_empty());
    assert_sound(world);
}

fn coins_of(world: &mut World, wallet: WalletId, txid: &str) -> Vec<Value> {
    list(&world.ok(wallet, &["coins"])).iter().filter(|coin| coin["txid"] == txid).cloned().collect()
}
