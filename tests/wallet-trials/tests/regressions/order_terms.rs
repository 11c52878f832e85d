//! An order keeps what was agreed, and how it ended. The black-box sequences accept any refusal, so these tests also say
//! what must be paid.

use std::fs;

use tally_trials::ledger::Ledger;
use tally_trials::view::list;
use tally_trials::world::{WalletId, World};

use crate::orders::{CUT, assert_got, one_coin, replace_and_crash, shop};
use crate::retry::refusal;
use crate::support::{TALLY, pay, world};

/// The wallet's unspent coins, the smallest first.
fn coins(world: &mut World, wallet: WalletId) -> Vec<String> {
    let mut coins = list(&world.ok(wallet, &["coins"])).to_vec();
    coins.retain(|coin| coin["status"] != "spent");
    coins.sort_by_key(|coin| coin["value"].as_u64());
    coins.iter().map(|coin| format!("{}:{}", coin["txid"].as_str().unwrap(), coin["index"])).collect()
}

/// Order 2 pays this amount from the change of order 1, which is about 3 TALLY. Also returns the txid of order 1.
fn pay_from_change(amount: &str) -> (World, WalletId, String) {
    let (mut world, alice, ..) = world();
    let parent = pay(&mut world, alice, &["send", &shop(0), "47"]);
    let change = coins(&mut world, alice).remove(0);
    pay(&mut world, alice, &["send", &shop(1), amount, "--coins", &change]);
    (world, alice, parent)
}

fn replace_parent(amount: &str, command: &str) -> (World, WalletId) {
    let (mut world, alice, parent) = pay_from_change(amount);
    pay(&mut world, alice, &[command, &parent, "--fee-rate", "10"]);
    (world, alice)
}

#[test]
#[ignore = "long"]
fn max_takes_only_the_change_of_the_replacement() {
    let (mut world, _) = replace_parent("max", "bump");
    world.mine(1);
    assert_eq!(Ledger::read(&world.node).at(&shop(1)), 3 * TALLY - 2_600 - 220);

    // The wallet forgets a replacement once it is final, but not its change.
    let (mut world, alice, parent) = pay_from_change("max");
    replace_and_crash(&mut world, alice, &["bump", &parent, "--fee-rate", "10"]);
    world.mine(101);
    world.ok(alice, &["balance"]);

    pay(&mut world, alice, &["retry", "2", "--fee-rate", "1"]);
    world.mine(1);
    assert_eq!(Ledger::read(&world.node).at(&shop(1)), 3 * TALLY - 2_600 - 220);
}

#[test]
#[ignore = "long"]
fn a_larger_replacement_pays_only_an_exact_amount() {
    let (mut world, alice) = replace_parent("max", "cancel");
    assert!(refusal(&mut world, alice, &["retry", "2", "--anyway"]).contains("a larger coin has replaced"));

    let (mut world, alice) = replace_parent("2", "cancel");
    let other_coin = coins(&mut world, alice).remove(1);
    pay(&mut world, alice, &["retry", "2"]);
    assert!(coins(&mut world, alice).contains(&other_coin));
    assert_got(world, &[0, 2]);
}

#[test]
fn a_repeated_max_leaves_new_money() {
    let send = ["send", &shop(0), "max", "--purpose", "all"];
    for again in [&send[..], &["retry", "1"]] {
        let (mut world, alice) = one_coin();
        refusal(&mut world, alice, &[&send[..], &["--fee-rate", "0"]].concat());
        world.fund(alice, 1);

        assert_eq!(world.ok(alice, &[again, &["--yes"]].concat())["left"], 50 * TALLY);
        assert_eq!(world.ok(alice, &["balance"])["spendable"], 50 * TALLY);
    }
}

#[test]
fn max_needs_all_of_its_named_coins() {
    let (mut world, alice, ..) = world();
    let coins = coins(&mut world, alice);
    refusal(&mut world, alice, &["send", &shop(0), "max", "--coins", &coins.join(","), "--fee-rate", "0"]);

    world.ok(alice, &["coins", "freeze", &coins[0]]);
    assert!(refusal(&mut world, alice, &["retry", "1"]).contains("frozen"));
    world.ok(alice, &["coins", "unfreeze", &coins[0]]);
    assert_eq!(world.ok(alice, &["retry", "1", "--yes"])["left"], 0);
}

#[test]
#[ignore = "long"]
fn no_command_revives_what_was_paid_otherwise() {
    let (mut world, alice, ..) = world();
    let coins = coins(&mut world, alice);
    refusal(&mut world, alice, &["send", &shop(0), "2", "--coins", &coins[0], "--fee-rate", "0"]);
    let paused = world.ok(alice, &["orders"])[0]["txid"].as_str().unwrap().to_owned();
    let other = pay(&mut world, alice, &["send", &shop(0), "3", "--coins", &coins[1]]);

    for command in [["speed-up", &paused], ["bump", &paused], ["retry", "1"]] {
        assert!(refusal(&mut world, alice, &command).contains(&format!("{other} pays a recipient")));
    }

    // The other payment counts also while it is unsent.
    world.forget();
    world.fault = CUT;
    assert!(refusal(&mut world, alice, &["retry", "1"]).contains(&format!("{other} pays a recipient")));
    assert_got(world, &[3]);
}

#[test]
fn max_of_another_coin_is_another_payment() {
    let (mut world, alice, ..) = world();
    let coins = coins(&mut world, alice);
    let shop = shop(0);
    let [first, second] = [&coins[0], &coins[1]].map(|coin| ["send", &shop, "max", "--coins", coin]);
    world.fault = CUT;
    let unanswered = pay(&mut world, alice, &first);

    for blocks in [1, 101] {
        world.mine(blocks);
        assert!(refusal(&mut world, alice, &second).contains("you may mean that one"));
    }
    assert_eq!(pay(&mut world, alice, &first), unanswered);
    assert_ne!(pay(&mut world, alice, &second), unanswered);
}

#[test]
#[ignore = "long"]
fn a_finished_order_keeps_its_reference_and_outcome() {
    let (mut world, alice) = one_coin();
    let paid = pay(&mut world, alice, &["send", &shop(0), "1"]);
    pay(&mut world, alice, &["bump", &paid]);
    let cancelled = pay(&mut world, alice, &["send", &shop(1), "1"]);
    pay(&mut world, alice, &["cancel", &cancelled]);
    world.mine(101);

    let said = world.run(alice, &["retry", &format!("1-{paid:.4}"), "--wait"]);
    assert!(said.result.is_ok() && said.notices.is_empty(), "{said:?}");
    let said = world.run(alice, &["retry", &format!("2-{cancelled:.4}")]);
    assert!(said.notices[0].starts_with("error: order 2 is not paid"), "{said:?}");

    let said = world.run(alice, &["retry", "1", "--wait=500", "--timeout", "0"]);
    assert!(said.notices[0].starts_with("error: the payment was sent as order 1, but"), "{said:?}");
    world.reorganise(101, World::forget);
    let said = world.run(alice, &["retry", "1", "--wait"]);
    assert!(said.notices.iter().any(|notice| notice.contains("chain does not have the transaction")), "{said:?}");
}

#[test]
fn a_restored_backup_refuses_old_advice() {
    let (mut world, alice) = one_coin();
    world.copy(alice, "backup");
    let old = pay(&mut world, alice, &["send", &shop(0), "1"]);
    fs::copy(world.path("backup"), world.path("alice")).unwrap();
    let new = pay(&mut world, alice, &["send", &shop(1), "2"]);

    for command in ["retry", "abandon"] {
        assert!(refusal(&mut world, alice, &[command, &format!("1-{old:.4}")]).contains("belongs to another wallet"));
    }
    assert_eq!(pay(&mut world, alice, &["retry", &format!(" 1-{new:.4} ").to_uppercase()]), new);
    for typed in ["1-", "1-abc", "1-wxyz", "1-abcd-1", "1-äö", "one"] {
        assert!(refusal(&mut world, alice, &["retry", typed]).contains("such as 7-3fa9"), "{typed}");
    }
}
