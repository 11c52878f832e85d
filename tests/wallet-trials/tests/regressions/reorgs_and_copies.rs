//! The wallet pays only once, also when a reorg removes a payment and brings it back, or when two copies pay at once.

use serde_json::{Value, json};
use tally_testing::skip;
use tally_trials::deal::swap::agree;
use tally_trials::node::nobody;
use tally_trials::view::list;
use tally_trials::world::{WalletId, World};
use tally_wallet_library::files::failpoint;

use crate::support::{TALLY, assert_sound, confirmed, entry, pay, world};

/// Bob has paid Alice, and she has paid the rent with that. Returns the landlord's address and the ids.
fn pay_the_rent(world: &mut World, alice: WalletId, bob: WalletId) -> (String, String, String) {
    let (landlord, address) = (nobody(9).to_string(), world.address(alice));
    let income = pay(world, bob, &["send", &address, "49"]);
    world.mine(1);
    let coins = world.ok(alice, &["coins"]);
    let coin = list(&coins).iter().find(|coin| coin["txid"] == income).unwrap();
    let coin = format!("{income}:{}", coin["index"]);
    let rent = pay(world, alice, &["send", &landlord, "6", "--coins", &coin]);
    world.mine(1);
    (landlord, income, rent)
}

/// A reorganisation removes both payments, and Bob cancels his. Returns the cancellation's block, whose removal brings his payment back.
fn lose_the_rent(world: &mut World, (alice, bob): (WalletId, WalletId), income: &str, rent: &str) -> Value {
    world.reorganise(2, World::forget);
    pay(world, bob, &["cancel", income]);
    world.mine(1);
    let said = world.run(alice, &["balance"]);
    let cancel = format!("`{} cancel {rent}`", world.advised_start("alice"));
    assert!(said.notices.iter().any(|notice| notice.contains(&cancel)), "{said:?}");
    world.node.call("getbestblockhash", &[])
}

fn undo(world: &mut World, block: Value) {
    world.node.call("invalidateblock", &[block]);
    world.forget();
    world.mine(2);
}

fn is_waiting(world: &World, txid: &str) -> bool {
    world.waiting().iter().any(|waiting| waiting.to_string() == txid)
}

#[test]
#[ignore = "long"]
fn a_lost_parent_is_sent_again_with_its_child() {
    let (mut world, alice, _, bob) = world();
    let (_, income, rent) = pay_the_rent(&mut world, alice, bob);
    world.reorganise(2, World::forget);
    let notices = world.run(alice, &["balance"]).notices;
    assert!(matches!(&notices[..], [note] if note.contains(&rent) && note.ends_with("sent it again")), "{notices:?}");
    assert!(is_waiting(&world, &income) && is_waiting(&world, &rent));
    assert_sound(world);
}

#[test]
#[ignore = "long"]
fn a_lost_rent_is_paid_again_after_finality() {
    let (mut world, alice, _, bob) = world();
    let (landlord, income, rent) = pay_the_rent(&mut world, alice, bob);
    lose_the_rent(&mut world, (alice, bob), &income, &rent);
    let early = world.run(alice, &["send", &landlord, "6", "--yes"]);
    assert!(early.error().unwrap().contains(&format!("{rent} may still confirm")), "{early:?}");
    world.mine(100);
    assert_eq!(world.ok(alice, &["orders"])[0]["status"], "failed");
    let again = pay(&mut world, alice, &["send", &landlord, "6"]);
    assert_eq!(world.ok(alice, &["orders"])[0]["attempts"], json!([rent, again]));
    assert_sound(world);
}

#[test]
#[ignore = "long"]
fn a_lost_payment_can_be_dropped_for_good() {
    let (mut world, alice, _, bob) = world();
    let (_, income, rent) = pay_the_rent(&mut world, alice, bob);
    let block = lose_the_rent(&mut world, (alice, bob), &income, &rent);
    assert_eq!(world.ok(alice, &["cancel", &rent, "--dry-run"])["dropped"], false);
    // A second time it succeeds too, and changes nothing.
    for _ in 0..2 {
        assert_eq!(world.ok(alice, &["cancel", &rent, "--yes"])["dropped"], true);
    }
    undo(&mut world, block);
    world.ok(alice, &["balance"]);
    assert!(is_waiting(&world, &income) && !is_waiting(&world, &rent));
    assert_sound(world);
}

#[test]
#[ignore = "long"]
fn a_lost_payment_comes_back_with_a_word() {
    let (mut world, alice, _, bob) = world();
    let (landlord, income, rent) = pay_the_rent(&mut world, alice, bob);
    let block = lose_the_rent(&mut world, (alice, bob), &income, &rent);
    undo(&mut world, block);
    let said = world.run(alice, &["balance"]);
    assert!(
        said.notices.iter().any(|notice| notice.contains(&format!("{rent} of 6.00000000 TALLY is back"))),
        "{said:?}"
    );
    // The owner follows the earlier advice.
    assert_eq!(pay(&mut world, alice, &["send", &landlord, "6"]), rent);
    assert_sound(world);
}

#[test]
#[ignore = "long"]
fn a_freeze_survives_reorganisation_and_bump() {
    let (mut world, alice, _, bob) = world();
    let address = world.address(alice);
    let first = pay(&mut world, bob, &["send", &address, "5"]);
    world.mine(1);
    let frozen = |world: &mut World| {
        let coins = world.ok(alice, &["coins"]);
        let coin = list(&coins).iter().find(|coin| coin["value"] == 5 * TALLY).unwrap().clone();
        (format!("{}:{}", coin["txid"].as_str().unwrap(), coin["index"]), coin["frozen"] == true)
    };
    let (coin, _) = frozen(&mut world);
    world.ok(alice, &["coins", "freeze", &coin]);
    world.ok(alice, &["label", &first, "deposit"]);
    let mut second = String::new();
    // The payment waits again, and its payer raises the fee.
    world.reorganise(1, |world| second = pay(world, bob, &["bump", &first]));
    let said = world.run(alice, &["balance"]);
    assert!(said.notices.iter().all(|notice| !notice.contains("lost")), "{said:?}");
    assert!(frozen(&mut world).1);
    assert_eq!(entry(&mut world, alice, &second)["label"], "deposit");
    let held = confirmed(&mut world, alice);
    pay(&mut world, alice, &["send", &nobody(1).to_string(), "max"]);
    world.mine(1);
    assert_eq!((confirmed(&mut world, alice), held), (5 * TALLY, 105 * TALLY));
    assert_sound(world);
}

/// Two machines that have not heard of each other's payment.
#[test]
#[ignore = "long"]
fn copies_that_pay_at_once_make_a_double_spend() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (mut world, alice, copy, _) = world();
    let shop = nobody(1).to_string();
    let meanwhile = shop.clone();
    world.meanwhile = Some(Box::new(move |world| drop(world.run(copy, &["send", &meanwhile, "60", "--yes"]))));
    world.run(alice, &["send", &shop, "60", "--yes"]);
    assert_eq!(world.waiting().len(), 1);
    assert_sound(world);
}

#[test]
fn a_swap_says_that_its_payments_coin_is_gone() {
    let mut worlds = World::pair(5);
    let (alice, bob) = (worlds[0].alice(), worlds[0].bob());
    let address = worlds[0].address(alice);
    worlds[0].mine(3);
    // A reward cannot be sent again.
    worlds[0].mine_to(1, &address);
    worlds[0].mine(2);
    let [state, _] = agree(&mut worlds, [alice, bob]);
    let next = |world: &mut World| {
        let said = world.ok(alice, &["swap", "next", &state, "--yes"]);
        (said["step"].as_str().unwrap().to_owned(), said["message"].as_str().unwrap().to_owned())
    };
    assert_eq!(next(&mut worlds[0]).0, "paid");
    worlds[0].mine(1);
    worlds[0].reorganise(4, World::forget);
    let (step, message) = next(&mut worlds[0]);
    assert!(
        step == "waiting_for_own_payment" && message.contains("a coin that does not exist now"),
        "{step}: {message}"
    );
    let (_, payment) = message.rsplit_once(' ').unwrap();
    assert_eq!(worlds[0].ok(alice, &["cancel", payment, "--yes"])["dropped"], true);
    assert_eq!(next(&mut worlds[0]).0, "cancelled");
}

/// The copy pays between the decision and the payment, from the change of which the second payment could be made.
#[test]
fn copies_of_a_swap_pay_once() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let mut worlds = World::pair(6);
    let (alice, bob) = (worlds[0].alice(), worlds[0].bob());
    worlds[0].fund(alice, 1);
    let [state, _] = agree(&mut worlds, [alice, bob]);
    let first = &mut worlds[0];
    let (copy, twin) = (first.copy(alice, "copy"), first.path("twin.swap"));
    std::fs::copy(&state, &twin).unwrap();
    first.meanwhile = Some(Box::new(move |world| drop(world.ok(copy, &["swap", "next", &twin, "--yes"]))));
    first.run(alice, &["swap", "next", &state, "--yes"]);
    assert_eq!(first.waiting().len(), 1);
    first.mine(1);
    assert_eq!(first.ok(alice, &["swap", "next", &state, "--yes"])["step"], "waiting_for_payment");
    assert_eq!(first.waiting().len(), 0);
}
