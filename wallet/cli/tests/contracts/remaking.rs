//! `bump` and `cancel` make the later payments again that they remove.

use serde_json::{Value, json};
use tally_testing::skip;
use tally_wallet_library::files::failpoint;

use super::fees::pay;
use super::support::{Network, Person, TALLY, alice_and_bob};

/// Alice has one coin. She has paid a stranger, and then Bob from the change.
struct Chain {
    network: Network,
    alice: Person,
    bob: Person,
    to_bob: String,
    parent: String,
    child: String,
}

impl Chain {
    /// `options` are those of the payment of 3 TALLY to Bob.
    fn new(options: &[&str]) -> Chain {
        let (network, alice, bob) = alice_and_bob(1);
        let to_bob = bob.address();
        let parent = pay(&alice, &["send", &network.wallet("stranger").address(), "2"]);
        let child = pay(&alice, &[&["send", &to_bob, "3"], options].concat());
        Chain { network, alice, bob, to_bob, parent, child }
    }

    fn replace(&self, command: &str, options: &[&str]) -> Value {
        self.alice.json(&[&[command, &self.parent, "--fee-rate", "20", "--yes"], options].concat())
    }

    fn received(&self) -> u64 {
        self.network.mine(1);
        self.bob.confirmed()
    }
}

#[test]
#[ignore = "long"]
fn later_payments_are_made_again_at_their_rates() {
    for command in ["bump", "cancel"] {
        let chain = Chain::new(&["--fee-rate", "3"]);
        let last = pay(&chain.alice, &["send", &chain.to_bob, "3", "--fee-rate", "5"]);

        let result = chain.replace(command, &[]);
        assert!(result["drops"].is_null(), "{result}");
        let remade = result["remade"].as_array().unwrap().iter();
        let remade = Vec::from_iter(remade.map(|new| json!([new["order"], new["replaces"], new["fee"]])));
        assert_eq!(remade, [json!([2, chain.child, 3 * 260]), json!([3, last, 5 * 260])]);

        // Nothing is in doubt, so an equal payment is a new one.
        assert_eq!(chain.alice.error(0, &["send", &chain.to_bob, "3", "--yes"]), "");
        assert_eq!(chain.received(), 9 * TALLY);
    }
}

#[test]
fn light_mode_makes_a_later_payment_again() {
    let mut chain = Chain::new(&[]);
    let peer = chain.network.peer();

    assert_eq!(chain.replace("bump", &["--light", &peer])["remade"][0]["replaces"], chain.child);
    assert_eq!(chain.received(), 3 * TALLY);
}

#[test]
fn the_later_payment_survives_a_confirmed_original() {
    let chain = Chain::new(&[]);
    let original = chain.network.hex_of(&chain.parent);
    chain.replace("cancel", &[]);

    chain.network.mine_only(&[&original]);
    chain.alice.text(&["balance"]);
    assert_eq!(chain.received(), 3 * TALLY);
}

#[test]
fn the_summary_says_so_before_the_one_question() {
    let chain = Chain::new(&[]);
    let mut terminal = chain.alice.terminal(&["bump", &chain.parent]);
    terminal.answer("[y/N]", "y");

    let screen = terminal.finish_with(0).replace('\n', " ");
    let (summary, result) = screen.split_once("[y/N]").unwrap();
    assert!(summary.contains(&chain.child) && summary.contains("makes it again"), "{screen}");
    assert!(result.contains("Order 2 is made again"), "{screen}");
}

#[test]
fn the_summary_names_a_remade_payment_to_oneself() {
    let (_network, alice, bob) = alice_and_bob(1);
    let parent = pay(&alice, &["send", &bob.address(), "2"]);
    let child = pay(&alice, &["send", &alice.address(), "30"]);

    let text = alice.text(&["bump", &parent, "--yes"]);
    assert!(text.contains(&format!("This also removes the payment {child}. The wallet then makes it again")), "{text}");
}

#[test]
fn what_retry_would_refuse_stays_in_drops() {
    // The cancellation returns more than the change that the owner has agreed to send.
    let (network, alice, bob) = alice_and_bob(1);
    let parent = pay(&alice, &["send", &network.wallet("stranger").address(), "2"]);
    let child = pay(&alice, &["send", &bob.address(), "max"]);

    let preview = alice.run(&["cancel", &parent, "--dry-run"]).stderr;
    let ended = alice.run(&["cancel", &parent, "--yes", "--json"]);
    let result: Value = serde_json::from_str(&ended.stdout).unwrap();
    assert_eq!((ended.code, &result["drops"], &result["remade"]), (0, &json!([child]), &Value::Null));
    assert!(ended.stderr.contains("order 2 is not made again"), "{ended:?}");

    for said in [preview, ended.stderr, alice.text(&["orders"])] {
        assert!(said.contains("abandon 2-") && !said.contains("retry 2-"), "{said}");
    }

    assert_eq!(alice.run(&["balance"]).stderr, "", "the owner has heard of it");
    assert_eq!(network.mempool().len(), 1);
}

#[test]
fn a_wait_follows_the_payment_that_is_made_again() {
    let (network, alice, bob) = alice_and_bob(1);
    let parent = pay(&alice, &["send", &network.wallet("stranger").address(), "2"]);
    let mut waiting = alice.terminal(&["send", &bob.address(), "3", "--yes", "--wait"]);
    waiting.wait_for("Sent in transaction");

    assert_eq!(alice.json(&["bump", &parent, "--yes"])["remade"][0]["order"], 2);
    network.mine(1);
    waiting.finish_with(0);
    assert_eq!(bob.confirmed(), 3 * TALLY);
}

#[test]
fn an_order_in_doubt_is_left_to_its_owner() {
    if !failpoint::IS_ACTIVE {
        return skip::because("a build with --release has no failpoints");
    }

    let chain = Chain::new(&[]);
    assert!(!chain.alice.survives("payment.sent", &["send", &chain.to_bob, "4", "--yes"]));

    let result = chain.replace("bump", &[]);
    assert_eq!(result["drops"].as_array().unwrap().len(), 1, "{result}");
    assert_eq!(chain.received(), 3 * TALLY);
}

/// After any kill, the next command either sends the payment or names its order, and `retry` pays it once.
#[test]
#[ignore = "long"]
fn a_killed_bump_loses_no_later_payment() {
    if !failpoint::IS_ACTIVE {
        return skip::because("a build with --release has no failpoints");
    }

    let (network, alice, bob) = alice_and_bob(1);
    let to_bob = bob.address();
    let stranger = network.wallet("stranger").address();
    let mut payments = 0;

    // A file is replaced between the last two points.
    for point in ["payment.decided", "payment.written", "payment.sent", "file.synced", "file.renamed"] {
        for visit in 1.. {
            let parent = pay(&alice, &["send", &stranger, "0.1"]);
            let order = alice.json(&["send", &to_bob, "0.5", "--yes"])["order"].to_string();
            payments += 1;

            let point = format!("{point}@{visit}");
            let has_survived = alice.survives(&point, &["bump", &parent, "--yes"]);

            let said = alice.run(&["balance"]).stderr;
            assert!(network.mempool().len() == 2 || said.contains(&format!("retry {order}-")), "{point}: {said}");

            alice.text(&["retry", &order, "--yes"]);
            network.mine(1);
            assert_eq!(bob.confirmed(), payments * TALLY / 2, "{point}");
            if has_survived {
                break;
            }
        }
    }
}
