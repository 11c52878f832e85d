//! The wallet sends again what the node has forgotten, unless a copy of the wallet may have paid it.

use super::fees::pay;
use super::support::{Network, Person, TALLY, alice_and_bob};

/// Checks that a command has sent one transaction again, and says nothing else.
#[track_caller]
pub fn assert_only_sent_again(said: &str) {
    assert!(said.lines().count() == 1 && said.ends_with("so the wallet has sent it again\n"), "{said}");
}

/// The node has forgotten Alice's payment of 2 TALLY to Bob. A copy of her wallet has paid him since, with another coin.
struct Forgotten {
    network: Network,
    alice: Person,
    bob: Person,
    first: String,
    of_copy: String,
}

impl Forgotten {
    fn until_copy_pays(amount: &str) -> Forgotten {
        let (mut network, alice, bob) = alice_and_bob(2);
        let (copy, _) = network.restore("copy", &alice);
        let address = bob.address();
        let first = pay(&alice, &["bump", &pay(&alice, &["send", &address, "2"])]);

        let coins = copy.json(&["coins"]);
        let free = coins.as_array().unwrap().iter().find(|coin| coin["status"] == "confirmed").unwrap();
        let free = format!("{}:{}", free["txid"].as_str().unwrap(), free["index"]);
        network.lose_mempool();

        let of_copy = pay(&copy, &["send", &address, amount, "--coins", &free]);
        Forgotten { network, alice, bob, first, of_copy }
    }
}

#[test]
#[ignore = "long"]
fn what_a_copy_has_paid_is_not_sent_again() {
    for blocks in [0, 1] {
        let Forgotten { network, alice, bob, first, of_copy } = Forgotten::until_copy_pays("2");
        network.mine(blocks);
        alice.text(&["balance", "--background"]);

        let said = alice.run(&["balance"]).stderr;
        for part in [&format!("{of_copy}, pays a recipient the same amount"), "retry 1-", &format!("cancel {first}")] {
            assert!(said.contains(part), "{said}");
        }
        assert_eq!(alice.run(&["balance"]).stderr, "");
        assert!(alice.error(1, &["retry", "1", "--yes"]).contains(&of_copy));

        network.mine(1);
        assert_eq!(bob.confirmed(), 2 * TALLY);
    }
}

#[test]
#[ignore = "long"]
fn the_hold_outlasts_the_copys_payment() {
    let Forgotten { mut network, alice, of_copy, .. } = Forgotten::until_copy_pays("2");
    let hex = network.hex_of(&of_copy);
    alice.text(&["balance"]);

    network.lose_mempool();
    alice.text(&["balance"]);
    assert!(network.mempool().is_empty());

    // It takes no coin of the first payment, so it needs no --replace.
    alice.text(&["broadcast", &hex]);
    assert_eq!(network.mempool(), [of_copy]);
}

#[test]
#[ignore = "long"]
fn a_payment_made_anyway_is_sent_again() {
    let Forgotten { mut network, alice, bob, .. } = Forgotten::until_copy_pays("2");
    network.mine(1);
    let second = pay(&alice, &["retry", "1", "--anyway"]);

    network.lose_mempool();
    alice.text(&["balance"]);
    assert_eq!(network.mempool(), [second]);
    network.mine(1);
    assert_eq!(bob.confirmed(), 4 * TALLY);
}

#[test]
#[ignore = "long"]
fn another_amount_is_sent_again_with_a_note() {
    let Forgotten { network, alice, bob, first, .. } = Forgotten::until_copy_pays("3");

    let note = format!("note: the node lacked your transaction {first} of order 1, so the wallet has sent it again\n");
    assert_eq!(alice.run(&["balance"]).stderr, note);
    assert_eq!(alice.json(&["orders"])[0]["in_doubt"], false);

    network.mine(1);
    assert_eq!(bob.confirmed(), 5 * TALLY);
}

#[test]
fn equal_payments_of_one_wallet_are_all_sent_again() {
    let (mut network, alice, bob) = alice_and_bob(2);
    let send = ["send", &bob.address(), "2"];
    for _ in 0..3 {
        pay(&alice, &send);
    }

    network.lose_mempool();
    assert_eq!(alice.run(&["balance"]).stderr.matches("has sent it again").count(), 3);
    network.mine(1);
    assert_eq!(bob.confirmed(), 6 * TALLY);
}

#[test]
#[ignore = "long"]
fn equal_broadcasts_are_both_sent_again() {
    // With one coin, the second payment spends the change of the first.
    for coins in [1, 2] {
        let (mut network, alice, bob) = alice_and_bob(coins);
        let address = bob.address();
        for _ in 0..2 {
            let signed = alice.json(&["send", &address, "2", "--dry-run"]);
            alice.text(&["broadcast", signed["hex"].as_str().unwrap()]);
        }

        network.lose_mempool();
        alice.text(&["balance"]);
        assert_eq!(network.mempool().len(), 2);
    }
}
