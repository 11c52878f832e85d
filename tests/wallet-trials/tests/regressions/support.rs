//! What the tests have in common.

use serde_json::Value;
use tally_trials::checkers::check;
use tally_trials::view::{list, notches};
use tally_trials::world::{WalletId, World};

pub const TALLY: u64 = 100_000_000;

/// A world in which both have money, and Alice has a copy of her wallet.
pub fn world() -> (World, WalletId, WalletId, WalletId) {
    let mut world = World::new(13);
    let (alice, bob) = (world.alice(), world.bob());
    world.fund(alice, 2);
    world.fund(bob, 5);
    let copy = world.copy(alice, "alice-laptop");
    (world, alice, copy, bob)
}

/// Runs a command that pays. Returns the id of the payment.
#[track_caller]
pub fn pay(world: &mut World, wallet: WalletId, arguments: &[&str]) -> String {
    world.ok(wallet, &[arguments, &["--yes"]].concat())["txid"].as_str().unwrap().to_owned()
}

#[track_caller]
pub fn confirmed(world: &mut World, wallet: WalletId) -> u64 {
    notches(&world.ok(wallet, &["balance"])["confirmed"])
}

/// The entry of a payment in the history.
#[track_caller]
pub fn entry(world: &mut World, wallet: WalletId, txid: &str) -> Value {
    let history = world.ok(wallet, &["history"]);
    let found = list(&history).iter().find(|entry| entry["txid"] == txid).cloned();
    found.unwrap_or_else(|| panic!("{txid} is not in {history}"))
}

#[track_caller]
pub fn assert_sound(mut world: World) {
    let complaints = check(&mut world);
    assert!(complaints.is_empty(), "{complaints:#?}\n{}", world.script.text());
}
