//! What the wallet says before it pays, where it cannot know what its owner means.

use super::support::{TALLY, alice_and_bob};

#[test]
fn an_address_that_is_paid_twice_is_named() {
    let (network, alice, bob) = alice_and_bob(1);
    let [twice, once] = [0, 1].map(|_| bob.text(&["address", "--new"]).trim().to_owned());
    let table = alice.receive("table.csv", &format!("{twice},1\n{once},2\n{twice},3\n"));

    for recipients in [&["--from-csv", &table][..], &[&twice, "1", &once, "2", &twice, "3"]] {
        let sent = alice.run(&[&["send", "--yes", "--json"], recipients].concat());
        assert_eq!(sent.stderr, format!("warning: {twice} is paid more than once, in 2 outputs\n"));
    }
    network.mine(1);
    assert_eq!(bob.confirmed(), 12 * TALLY);
}

#[test]
fn a_fee_names_the_change_that_it_takes() {
    let (_network, alice, bob) = alice_and_bob(1);

    // 220 bytes cost 440 notches, and 60 are left.
    let summary = alice.text(&["send", &bob.address(), "49.999995", "--fee-rate", "2", "--dry-run"]);
    assert!(summary.contains("220 bytes at 2.000 notch/byte: as asked"), "{summary}");
    assert!(summary.contains("and 0.00000060 of change"), "{summary}");
}

#[test]
fn an_address_that_cannot_be_stored_has_a_warning() {
    let (_network, alice, bob) = alice_and_bob(1);
    let mut asking = alice.terminal(&["send", &bob.address(), "1"]);
    asking.wait_for("[y/N]");

    let shown = alice.run(&["address"]);
    assert!(shown.code == 0 && shown.stderr.contains("may give it to another payer"), "{shown:?}");
    asking.answer("", "n");
    asking.finish_with(1);

    // Once it is stored, the lock does not matter.
    assert_eq!(alice.run(&["address"]).stderr, "");
    let mut asking = alice.terminal(&["send", &bob.address(), "1"]);
    asking.wait_for("[y/N]");
    assert_eq!(alice.run(&["address"]).stderr, "");
    asking.answer("", "n");
    asking.finish_with(1);
}
