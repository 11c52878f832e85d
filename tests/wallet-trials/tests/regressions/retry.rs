//! `send` never guesses, `retry` never pays twice, and every order can end.

use std::fs;

use serde_json::json;
use tally_trials::view::outpoint;
use tally_trials::world::{Light, WalletId, World};

use crate::orders::{CUT, assert_got, hex_of, mine_only, one_coin, shop, status};
use crate::support::{TALLY, confirmed, pay, world};

/// The error and the hint of a command that must fail.
#[track_caller]
pub fn refusal(world: &mut World, wallet: WalletId, command: &[&str]) -> String {
    let said = world.run(wallet, &[command, &["--yes"]].concat());
    format!("{}\n{}", said.error().unwrap_or_else(|| panic!("{said:?}")), said.notices.join("\n"))
}

#[test]
#[ignore = "long"]
fn a_silent_repair_swallows_no_payment() {
    let (mut world, alice) = one_coin();
    pay(&mut world, alice, &["send", &shop(0), "1"]);
    world.forget();
    pay(&mut world, alice, &["send", &shop(0), "1"]);
    assert_got(world, &[2]);
}

#[test]
#[ignore = "long"]
fn another_memo_is_not_taken_for_a_repetition() {
    let (mut world, alice) = one_coin();
    world.fault = CUT;
    let may = pay(&mut world, alice, &["send", &shop(0), "1", "--memo", "May"]);
    world.ok(alice, &["balance"]);
    world.mine(101);

    let june = ["send", &shop(0), "1", "--memo", "June"];
    let said = refusal(&mut world, alice, &june);
    assert!(said.contains(&format!("`wallet retry 1-{may:.4}`")) && said.contains("--again"), "{said}");
    assert_eq!(pay(&mut world, alice, &["retry", "1"]), may);
    assert_eq!(world.ok(alice, &["retry", "1"]), json!({"order": 1, "finished": true}));
    assert!(refusal(&mut world, alice, &["retry", "2"]).contains("no order 2"));

    pay(&mut world, alice, &june);
    assert_got(world, &[2]);
}

#[test]
fn max_is_another_amount_after_new_money() {
    let (mut world, alice) = one_coin();
    world.fault = CUT;
    pay(&mut world, alice, &["send", &shop(0), "max"]);
    world.fund(alice, 1);
    assert!(refusal(&mut world, alice, &["send", &shop(0), "max"]).contains("you may mean that one"));
}

#[test]
#[ignore = "long"]
fn a_backup_asks_before_it_pays_again() {
    let (mut world, alice) = one_coin();
    let parent = pay(&mut world, alice, &["send", &shop(0), "1"]);
    pay(&mut world, alice, &["send", &shop(1), "2"]);
    let backup = world.copy(alice, "backup");
    pay(&mut world, alice, &["bump", &parent]);
    let paid = pay(&mut world, alice, &["retry", "2"]);

    for blocks in [1, 101] {
        world.mine(blocks);
        let said = refusal(&mut world, backup, &["retry", "2"]);
        assert!(said.starts_with(&format!("your transaction {paid} pays a recipient")), "{said}");
    }
    pay(&mut world, backup, &["retry", "2", "--anyway"]);
    assert_got(world, &[1, 4]);
}

#[test]
fn a_tip_does_not_pay_the_wages() {
    let (mut world, alice) = one_coin();
    let key = world.ok(alice, &["xpub"])["xpub"].as_str().unwrap().to_owned();
    let watcher = world.create(world.owner(alice), "hot", &["create", "--no-passphrase", "--watch", &key]);
    pay(&mut world, watcher, &["send", &shop(0), "3", &shop(1), "4", "--purpose", "wages"]);
    pay(&mut world, watcher, &["send", &shop(0), "max", "--purpose", "all"]);

    pay(&mut world, alice, &["send", &shop(0), "0.1"]);
    world.mine(1);
    assert_eq!(["wages", "all"].map(|purpose| status(&mut world, watcher, purpose)), ["blocked", "blocked"]);
}

#[test]
#[ignore = "long"]
fn a_cancelling_order_keeps_its_purpose() {
    let (mut world, alice, ..) = world();
    let rent = pay(&mut world, alice, &["send", &shop(0), "1", "--purpose", "rent"]);
    let hex = hex_of(&world, &rent);
    pay(&mut world, alice, &["cancel", &rent]);
    pay(&mut world, alice, &["send", &shop(0), "1"]);
    assert_eq!(status(&mut world, alice, "rent"), "cancelling");

    mine_only(&mut world, hex);
    assert!(refusal(&mut world, alice, &["retry", "2"]).contains(&format!("{rent} pays a recipient")));
    assert_got(world, &[1]);
}

#[test]
#[ignore = "long"]
fn a_final_conflict_of_an_ancestor_ends_the_attempt() {
    for (light, is_reward) in [(Light::Never, false), (Light::Never, true), (Light::Always, false)] {
        let mut world = World::new(67);
        let alice = world.alice();
        let bob = world.bob();
        world.fund(bob, 1);
        let rival = world.ok(bob, &["send", &shop(1), "max", "--dry-run"])["hex"].clone();
        if light == Light::Never {
            pay(&mut world, bob, &["send", &shop(2), "1"]);
        }
        let address = world.address(alice);
        pay(&mut world, bob, &["send", &address, "10"]);
        world.mine(1);
        world.light = light;
        pay(&mut world, alice, &["send", &shop(0), "8", "--purpose", "rent"]);

        let first_lost = if is_reward { 1 } else { world.node.height() };
        world.node.call("invalidateblock", &[world.node.call("getblockhash", &[json!(first_lost)])]);
        if is_reward {
            world.mine(3)
        } else {
            mine_only(&mut world, rival)
        }
        world.fund(alice, 1);
        assert_eq!(status(&mut world, alice, "rent"), "blocked", "{light:?}");

        world.mine(100);
        assert_eq!(status(&mut world, alice, "rent"), "failed", "{light:?}");
        assert_eq!(world.ok(alice, &["retry", "1", "--yes"])["status"], "pending");
    }
}

#[test]
fn an_abandoned_order_frees_its_coins_and_is_still_watched() {
    let (mut world, alice) = one_coin();
    let send = ["send", &shop(0), "1", "--purpose", "rent"];
    let rent = pay(&mut world, alice, &send);
    let hex = hex_of(&world, &rent);
    assert!(refusal(&mut world, alice, &["abandon", "1"]).contains("is pending"));

    world.forget();
    let abandoned = world.ok(alice, &["abandon", "1", "--yes"]);
    assert_eq!(abandoned, json!({"order": 1, "status": "abandoned", "may_confirm": [rent]}));
    assert_eq!(world.ok(alice, &["balance"])["spendable"], 50 * TALLY);
    for command in [&send[..], &["retry", "1"]] {
        assert!(refusal(&mut world, alice, command).contains("was abandoned"));
    }

    mine_only(&mut world, hex);
    assert!(world.run(alice, &["balance"]).notices[0].contains("has reached a node after all"));
    assert_eq!(status(&mut world, alice, "rent"), "paid");
}

#[test]
fn a_snapshot_node_leaves_no_gap_in_the_cache() {
    let (mut world, alice) = one_coin();
    let paid = pay(&mut world, alice, &["send", &shop(0), "3", "--fee-rate", "1"]);
    world.mine(3);

    let said = world.run_at_snapshot(alice, &["balance"]);
    let [warning, note] = &said.notices[..] else { panic!("{said:?}") };
    assert!(warning.contains("began with a snapshot") && note.ends_with("has sent it again"), "{said:?}");
    assert_eq!(said.result.unwrap()["confirmed"], 47 * TALLY - 260);
    assert_eq!(confirmed(&mut world, alice), 47 * TALLY - 260);
    assert_eq!(crate::support::entry(&mut world, alice, &paid)["confirmations"], 3);
}

#[test]
#[ignore = "long"]
fn a_name_works_like_its_address() {
    let (mut world, alice) = one_coin();
    let link = format!("tallystick://{}/?amount=0.125", shop(0));
    world.ok(alice, &["name", "shop", &link]);
    let table = world.path("table.csv");
    fs::write(&table, "shop,1\n").unwrap();
    pay(&mut world, alice, &["send", "--from-csv", &table]);

    assert_eq!(world.ok(alice, &["history"])[0]["to"], json!(["shop"]));
    assert_eq!(world.ok(alice, &["orders"])[0]["recipients"][0]["name"], "shop");
    assert!(world.ok(alice, &["partial", "create", "shop", "1"]).to_string().contains(r#""shop""#));
    assert!(world.run(alice, &["partial", "create", &link, "1"]).notices[0].contains("asks for 0.125 TALLY"));
    assert_got(world, &[1]);
}

#[test]
#[ignore = "long"]
fn a_payers_double_spend_is_no_substitute() {
    let (mut world, alice) = one_coin();
    let bob = world.bob();
    let address = world.address(bob);
    let rival = world.ok(alice, &["send", &shop(0), "10", "--dry-run"])["hex"].clone();
    pay(&mut world, alice, &["send", &address, "10"]);
    world.mine(1);
    pay(&mut world, bob, &["send", &shop(0), "3"]);
    world.reorganise(1, |world| mine_only(world, rival));

    let said = world.run(bob, &["orders"]);
    assert!(said.notices[0].contains("3.00000000 TALLY have not arrived"), "{said:?}");
    assert!(said.notices[0].contains("To pay, run"), "{said:?}");
    assert!(said.result.unwrap()[0]["pays_otherwise"].is_null());

    world.fund(bob, 1);
    world.mine(100);
    pay(&mut world, bob, &["retry", "1"]);
    assert_got(world, &[13]);
}

#[test]
#[ignore = "long"]
fn no_hint_retries_a_cancelled_order() {
    let (mut world, alice, ..) = world();
    let coins = world.ok(alice, &["coins"]);
    let [wrong, right] = [0, 1].map(|index| outpoint(&coins[index]).to_string());
    let first = pay(&mut world, alice, &["send", &shop(0), "1", "--coins", &wrong]);

    world.fault = CUT;
    let told = world.run(alice, &["cancel", &first, "--yes"]).notices.join("\n");
    assert!(told.contains("hint: `wallet balance`") && !told.contains("retry"), "{told}");
    world.ok(alice, &["balance"]);
    world.mine(6);

    let send = ["send", &shop(0), "1", "--coins", &right, "--again"];
    let said = refusal(&mut world, alice, &send[..5]);
    assert!(said.contains("add --again") && !said.contains("retry"), "{said}");
    pay(&mut world, alice, &send);
    assert_got(world, &[1]);
}

#[test]
fn a_sweep_advises_for_the_swept_wallet() {
    let (mut world, alice) = one_coin();
    let rival = world.ok(alice, &["send", &shop(1), "1", "--dry-run"])["hex"].clone();
    pay(&mut world, alice, &["send", &shop(0), "1"]);
    mine_only(&mut world, rival);

    let swept = world.path("alice");
    let said = world.run(world.bob(), &["sweep", "--from-wallet", &swept, "--yes"]);
    assert!(said.notices[0].contains(&format!("`{} retry 1-", world.advised_start("alice"))), "{said:?}");
}
