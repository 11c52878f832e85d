//! A cancelled payment stays cancelled, and a payment that is made again arrives once.

use super::fees::pay;
use super::partial::family;
use super::support::{Network, Person, TALLY, alice_and_bob};

#[test]
fn cancelling_a_speed_up_names_the_payment() {
    let (_network, alice, bob) = alice_and_bob(1);
    let payment = pay(&alice, &["send", &bob.address(), "5"]);
    let child = pay(&alice, &["speed-up", &payment]);
    let grandchild = pay(&alice, &["speed-up", &child]);

    for txid in [&child, &grandchild] {
        // Without a terminal, the command ends at its question.
        let said = alice.error(2, &["cancel", txid]);
        assert!(said.contains("goes on") && said.contains(&format!("cancel {payment}`")), "{said}");
    }

    let said = bob.error(2, &["cancel", &pay(&bob, &["speed-up", &payment])]);
    assert!(said.contains(&payment) && said.contains("Only its payer"), "{said}");
}

#[test]
#[ignore = "long"]
fn an_old_cancel_spares_the_new_payment() {
    let (network, alice, bob) = alice_and_bob(1);
    for (amount, options) in [("1", &[][..]), ("2", &["--purpose", "rent"])] {
        let send = ["send", &bob.address(), amount];
        let old = pay(&alice, &[&send, options].concat());
        let cancellation = pay(&alice, &["cancel", &old]);
        let new = pay(&alice, &send);

        for typed in [&old, &cancellation] {
            assert!(alice.error(1, &["cancel", typed, "--yes"]).contains(&format!("cancel {new}`")));
        }
    }
    network.mine(1);
    assert_eq!(bob.confirmed(), 3 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_payment_conflicts_with_all_cancelled_ones() {
    for winner in 0..2 {
        let (network, alice, bob) = alice_and_bob(2);
        let send = ["send", &bob.address(), "30"];
        let payments = [pay(&alice, &send), pay(&alice, &send)];
        let original = network.hex_of(&payments[winner]);
        for txid in &payments {
            pay(&alice, &["cancel", txid]);
        }
        pay(&alice, &send);

        network.mine_only(&[&original]);
        let retried = alice.run(&["retry", "1", "--yes"]);
        assert!(retried.stderr.contains(&payments[winner]), "{retried:?}");
        network.mine(1);
        assert_eq!(bob.confirmed(), 30 * TALLY);
    }
}

#[test]
fn each_failed_cancellation_stops_its_own_send() {
    let (network, alice, bob) = alice_and_bob(2);
    let address = bob.address();
    let payments = ["30", "31"].map(|amount| pay(&alice, &["send", &address, amount]));
    let originals = payments.each_ref().map(|txid| network.hex_of(txid));
    for txid in &payments {
        pay(&alice, &["cancel", txid]);
    }
    network.mine_only(&[&originals[0], &originals[1]]);

    for amount in ["30", "31"] {
        assert!(alice.error(1, &["send", &address, amount, "--yes"]).contains("--again"));
    }
    assert_eq!(alice.text(&["orders"]).matches("paid, in doubt").count(), 2);
}

#[test]
fn broadcast_warns_of_an_equal_cancelled_payment() {
    let (_network, alice, bob) = alice_and_bob(2);
    let address = bob.address();
    let first = pay(&alice, &["send", &address, "30"]);
    let second = alice.json(&["send", &address, "30", "--dry-run"]);
    pay(&alice, &["cancel", &first]);

    let sent = alice.run(&["broadcast", second["hex"].as_str().unwrap()]);
    assert!(sent.code == 0 && sent.stderr.contains("order 1 pays the same"), "{sent:?}");
}

#[test]
#[ignore = "long"]
fn a_second_click_may_have_paid_the_first() {
    let (network, alice, bob) = alice_and_bob(1);
    let click = ["send", &bob.address(), "5", "--new-order"];
    alice.error(4, &[&click[..], &["--fee-rate", "0", "--yes"]].concat());
    let second = pay(&alice, &click);

    let table = alice.text(&["orders"]);
    let first = table.lines().find(|row| row.contains("paused, in doubt")).unwrap();
    assert!(first.contains(" 5.00000000 "), "{table}");

    for blocks in [0, 101] {
        network.mine(blocks);
        assert!(alice.error(1, &["retry", "1", "--yes"]).contains(&format!("{second} pays a recipient")));
    }
    assert_eq!(bob.confirmed(), 5 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_part_of_max_pays_otherwise() {
    let (mut network, alice, bob) = alice_and_bob(2);
    let address = bob.address();
    pay(&alice, &["send", &address, "max"]);
    network.lose_mempool();

    pay(&network.restore("copy", &alice).0, &["send", &address, "1"]);
    network.mine(1);
    assert_eq!(bob.confirmed(), TALLY);
    assert_eq!(alice.json(&["orders"])[0]["pays_otherwise"], true);
}

#[test]
fn two_failed_clicks_are_retried_once() {
    let (_network, alice, bob) = alice_and_bob(1);
    for _ in 0..2 {
        alice.error(4, &["send", &bob.address(), "5", "--new-order", "--fee-rate", "0", "--yes"]);
    }

    let first = pay(&alice, &["retry", "1"]);
    assert!(alice.error(1, &["retry", "2", "--yes"]).contains(&format!("{first} pays a recipient")));
}

#[test]
#[ignore = "long"]
fn what_a_copy_cancelled_waits_for_retry() {
    for look in [&["balance"][..], &["balance", "--background"]] {
        let (mut network, alice, bob) = alice_and_bob(1);
        let txid = pay(&alice, &["send", &bob.address(), "1"]);
        let cancellation = pay(&network.restore("copy", &alice).0, &["cancel", &txid]);
        alice.text(look);
        network.lose_mempool();

        let said = alice.run(&["balance"]).stderr;
        assert!(
            [&cancellation, "retry 1-", &format!("cancel {txid}")].iter().all(|part| said.contains(part)),
            "{said}"
        );
        assert_eq!(alice.run(&["balance"]).stderr, "");
        assert!(network.mempool().is_empty());

        let retried = pay(&alice, &["retry", "1"]);
        network.lose_mempool();
        alice.text(&["balance"]);
        assert_eq!(network.mempool(), [retried]);
    }
}

#[test]
#[ignore = "long"]
fn what_a_copy_cancelled_is_sent_only_once() {
    for is_block_first in [true, false] {
        let (network, alice, bob) = alice_and_bob(2);
        let send = ["send", &bob.address(), "1", "--yes"];
        let txid = pay(&alice, &send[..3]);
        let original = network.hex_of(&txid);
        pay(&network.restore("copy", &alice).0, &["cancel", &txid]);
        alice.text(&["balance", "--background"]);

        if is_block_first {
            network.mine_only(&[&original]);
            alice.error(1, &send);
        } else {
            let new = pay(&alice, &send[..3]);
            assert!(alice.error(1, &["cancel", &txid, "--yes"]).contains(&new));
            network.mine_only(&[&original]);
        }
        network.mine(1);
        assert_eq!(bob.confirmed(), TALLY);
    }
}

#[test]
#[ignore = "long"]
fn a_fee_from_the_payment_holds_nothing() {
    let (mut network, alice, bob) = alice_and_bob(1);
    let all = alice.json(&["send", &bob.address(), "max", "--dry-run"]);
    let txid = alice.text(&["broadcast", all["hex"].as_str().unwrap()]);
    pay(&network.restore("copy", &alice).0, &["bump", txid.trim(), "--from-payment"]);
    alice.text(&["balance"]);

    network.lose_mempool();
    alice.text(&["balance"]);
    assert_eq!(network.mempool(), [txid.trim()]);
}

#[test]
#[ignore = "long"]
fn a_cancelled_parent_is_not_sent_again() {
    let (mut network, alice, bob) = alice_and_bob(1);
    let (copy, _) = network.restore("copy", &alice);
    let parent = pay(&copy, &["send", &bob.address(), "1"]);
    pay(&alice, &["send", &bob.address(), "2"]);
    pay(&copy, &["cancel", &parent]);
    alice.text(&["balance"]);

    network.lose_mempool();
    pay(&alice, &["retry", "1"]);
    network.mine(1);
    assert_eq!(bob.confirmed(), 2 * TALLY);
}

/// Alice and Bob have two coins together. Alice has broadcast their rent.
struct Rent {
    network: Network,
    alice: Person,
    bob: Person,
    landlord: Person,
    address: String,
    txid: String,
    hex: String,
}

impl Rent {
    fn pay() -> Rent {
        let (network, alice, bob) = alice_and_bob(1);
        let landlord = network.wallet("landlord");
        let policy = family([&alice, &bob, &network.wallet("carol")], "2 of (alice, bob, carol)");
        pay(&alice, &["send", &policy, "20", &policy, "20"]);
        network.mine(1);

        let address = landlord.address();
        let mut rent = Rent { network, alice, bob, landlord, address, txid: String::new(), hex: String::new() };
        rent.txid = rent.create_and_broadcast();
        rent.hex = rent.network.hex_of(&rent.txid);
        rent
    }

    fn create(&self) -> [&str; 8] {
        ["partial", "create", &self.address, "5", "--from", "family", "--output", "rent"]
    }

    fn create_and_broadcast(&self) -> String {
        self.alice.text(&self.create());
        for signer in [&self.alice, &self.bob] {
            signer.text(&["sign", "rent", "--output", "rent", "--yes"]);
        }
        self.alice.text(&["broadcast", "rent"]).trim().to_owned()
    }

    /// Runs `bump` or `cancel` with both signers.
    fn replace(&self, command: &str, first: &Person, second: &Person) {
        let draft = first.receive("draft", &first.text(&[command, &self.txid, "--yes"]));
        second.text(&["sign", &draft, "--output", "signed", "--yes"]);
        first.text(&["broadcast", "signed", "--replace"]);
    }
}

#[test]
#[ignore = "long"]
fn a_remade_multisig_payment_arrives_once() {
    for is_by_alice in [true, false] {
        let rent = Rent::pay();
        let Rent { network, alice, bob, .. } = &rent;
        if is_by_alice {
            rent.replace("cancel", alice, bob)
        } else {
            rent.replace("cancel", bob, alice)
        }
        assert!(alice.error(1, &rent.create()).contains("abandon 2-"));

        network.mine(1);
        rent.create_and_broadcast();
        network.undo_block();
        network.mine_only(&[&rent.hex]);

        assert!(alice.error(1, &["retry", "3", "--yes"]).contains(&format!("{} pays a recipient", rent.txid)));
        network.mine(1);
        assert_eq!(rent.landlord.confirmed(), 5 * TALLY);
    }
}

#[test]
#[ignore = "long"]
fn a_failed_cancellation_stops_partial_create() {
    for is_by_alice in [true, false] {
        let rent = Rent::pay();
        let Rent { network, alice, bob, .. } = &rent;
        if is_by_alice {
            rent.replace("cancel", alice, bob)
        } else {
            rent.replace("cancel", bob, alice)
        }
        network.mine_only(&[&rent.hex]);

        for _ in 0..2 {
            assert!(alice.error(1, &rent.create()).contains("retry 2-"));
        }
        alice.text(&["retry", "2"]);
        rent.create_and_broadcast();
        network.mine(1);
        assert_eq!(rent.landlord.confirmed(), 10 * TALLY);
    }
}

#[test]
#[ignore = "long"]
fn a_signer_resends_only_after_a_bump() {
    for (command, paid) in [("cancel", 0), ("bump", 5 * TALLY)] {
        let mut rent = Rent::pay();
        rent.replace(command, &rent.bob, &rent.alice);
        rent.network.lose_mempool();

        let said = rent.alice.run(&["balance"]).stderr;
        assert_eq!(said.contains("retry 2-"), paid == 0, "{said}");
        rent.network.mine(1);
        assert_eq!(rent.landlord.confirmed(), paid);
    }
}

#[test]
#[ignore = "long"]
fn a_hold_covers_a_bump_seen_later() {
    let mut rent = Rent::pay();
    rent.replace("bump", &rent.bob, &rent.alice);
    let draft = rent.bob.receive("draft", &rent.bob.text(&["cancel", &rent.txid, "--yes"]));
    rent.alice.text(&["sign", &draft, "--yes"]);
    rent.alice.text(&["balance"]);

    rent.network.lose_mempool();
    assert!(rent.alice.run(&["balance"]).stderr.contains("retry 2-"));
    assert!(rent.network.mempool().is_empty());
}

#[test]
#[ignore = "long"]
fn the_last_signer_hears_of_the_block() {
    let Rent { network, alice, bob, txid, .. } = Rent::pay();
    let draft = alice.receive("draft", &alice.text(&["cancel", &txid, "--yes"]));
    bob.text(&["sign", &draft, "--output", "signed", "--yes"]);
    network.mine(1);

    assert!(bob.error(4, &["broadcast", "signed", "--replace"]).contains(&format!("{txid} is confirmed")));
}

#[cfg(unix)]
#[test]
#[ignore = "long"]
fn signing_needs_neither_node_nor_disk() {
    let mut rent = Rent::pay();
    let draft = rent.bob.receive("draft", &rent.bob.text(&["cancel", &rent.txid, "--yes"]));
    rent.network.stop();

    let signed = rent.alice.run_on_full_disk(&["sign", &draft, "--yes"]);
    assert!(signed.code == 0 && signed.stdout.contains("-----BEGIN"), "{signed:?}");
    assert!(signed.stderr.contains(&format!("may send {} again", rent.txid)), "{signed:?}");
}

#[test]
fn a_name_does_not_make_a_contract() {
    let (mut network, alice, _) = alice_and_bob(1);
    let (copy, _) = network.restore("copy", &alice);
    let policy = alice.json(&["policy", "add", "swap-20270101", "me and after(height 1)"]);
    let bumped = pay(&alice, &["bump", &pay(&copy, &["send", policy["address"].as_str().unwrap(), "1"])]);

    network.lose_mempool();
    alice.text(&["balance"]);
    assert_eq!(network.mempool(), [bumped]);
}
