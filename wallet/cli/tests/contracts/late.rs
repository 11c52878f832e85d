//! A block confirms a payment before the command that is about it.

use std::fs;
use std::rc::Rc;

use clap::Parser;
use tally_testing::skip;
use tally_wallet::Notices;
use tally_wallet::args::Arguments;
use tally_wallet_library::files::failpoint;

use super::fees::pay;
use super::support::{Network, Person, TALLY, alice_and_bob};

/// `mine` runs while the question is open. The command must fail, and neither store nor send anything.
#[track_caller]
fn assert_too_late(network: &Network, person: &Person, command: &[&str], mine: impl FnOnce()) {
    let mut terminal = person.terminal(command);
    terminal.wait_for("[y/N]");
    let stored = fs::read(&person.file).unwrap();
    mine();
    terminal.answer("", "y");

    let shown = terminal.finish_with(1);
    assert!(shown.split("error").nth(1).unwrap().contains("confirmed"), "{shown}");
    assert!(fs::read(&person.file).unwrap() == stored && network.mempool().is_empty(), "{shown}");
}

#[test]
#[ignore = "long"]
fn a_block_during_the_question_stops_fee_bumping() {
    let (network, alice, bob) = alice_and_bob(1);
    for (person, command) in [(&alice, "bump"), (&alice, "cancel"), (&alice, "speed-up"), (&bob, "speed-up")] {
        let txid = pay(&alice, &["send", &bob.address(), "1"]);
        assert_too_late(&network, person, &[command, &txid], || network.mine(1));
    }
    assert_eq!(bob.confirmed(), 4 * TALLY);
}

#[test]
fn a_block_with_an_earlier_attempt_stops_too() {
    let (network, alice, bob) = alice_and_bob(1);
    let send = ["send", &bob.address(), "1"];

    let first = pay(&alice, &send);
    let original = network.hex_of(&first);
    let bumped = pay(&alice, &["bump", &first]);
    assert_too_late(&network, &alice, &["bump", &bumped], || network.mine_only(&[&original]));

    let second = pay(&alice, &send);
    let original = network.hex_of(&second);
    pay(&alice, &["cancel", &second]);
    assert_too_late(&network, &alice, &send, || network.mine_only(&[&original]));
}

#[test]
fn a_payment_that_confirms_is_not_abandoned() {
    let (network, alice, bob) = alice_and_bob(1);
    let txid = pay(&alice, &["send", &bob.address(), "1"]);
    let original = network.hex_of(&txid);
    pay(&alice, &["cancel", &txid]);

    assert_too_late(&network, &alice, &["abandon", "1"], || network.mine_only(&[&original]));
}

#[test]
#[ignore = "long"]
fn a_refused_late_replacement_causes_no_doubt() {
    if !failpoint::IS_ACTIVE {
        return skip::because("a build with --release has no failpoints");
    }
    let (network, alice, bob) = alice_and_bob(1);
    let network = Rc::new(network);
    let address = bob.address();

    for command in ["bump", "cancel", "bump"] {
        let parent = pay(&alice, &["send", &address, "1"]);
        pay(&alice, &["send", &address, "2"]);

        let miner = Rc::clone(&network);
        let mine = move |point| miner.mine(u32::from(point == "payment.written"));
        let line = ["wallet", "--wallet", alice.file.to_str().unwrap(), command, &parent, "--yes"];
        let notices = Notices::default();
        let run = || notices.collect(|| tally_wallet::run(Arguments::parse_from(line), &notices)).0;
        let error = failpoint::watch(Box::new(mine), run).unwrap_err();
        assert_eq!(error.to_string(), format!("{parent} is confirmed: it can no longer be changed"));
    }
    assert_eq!(bob.confirmed(), 9 * TALLY);
}

#[test]
fn broadcast_says_what_a_block_has_already() {
    let (network, alice, bob) = alice_and_bob(1);
    let txid = pay(&alice, &["send", &bob.address(), "1"]);
    let cancellation = alice.json(&["cancel", &txid, "--dry-run"]);
    network.mine(1);

    for person in [&alice, &bob] {
        let again = person.run(&["broadcast", &network.hex_of(&txid)]);
        assert_eq!((again.code, again.stdout.trim()), (0, txid.as_str()));
        assert!(again.stderr.contains("is already confirmed"), "{again:?}");
    }

    let refused = alice.error(4, &["broadcast", cancellation["hex"].as_str().unwrap(), "--replace"]);
    assert!(refused.contains(&format!("{txid} is confirmed")), "{refused}");
}

#[test]
fn broadcast_warns_if_the_wallet_stays_closed() {
    let (network, alice, bob) = alice_and_bob(1);
    let payment = alice.json(&["send", &bob.address(), "1", "--dry-run"]);
    alice.text(&["passphrase", "--new-passphrase-file", &alice.receive("secret", "correct horse")]);

    let sent = alice.run(&["broadcast", payment["hex"].as_str().unwrap()]);
    assert!(sent.code == 0 && sent.stderr.contains("cannot record"), "{sent:?}");
    assert_eq!(network.mempool(), [payment["txid"].as_str().unwrap()]);
}
