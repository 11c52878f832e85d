//! Money that exists in two places: a file, a wallet or a payment has a copy, and one side does not know of the other.

use std::fs;

use serde_json::Value;
use tally_process::shell;

use super::channel::Channel;
use super::crowd::Crowd;
use super::partial::{family, held};
use super::support::{Network, TALLY, until};
use super::swap::{Swap, assert_nearly};

#[test]
#[ignore = "long"]
fn copies_of_a_swap_pay_once() {
    let swap = Swap::agree();
    let (alice, copy) = (&swap.alice[0], swap.alice[0].path("copy"));
    fs::copy(swap.state(0), &copy).unwrap();
    let both = [swap.state(0), copy].map(|state| alice.start(&["swap", "next", &state, "--yes"]));
    for process in both {
        let ended = process.wait_with_output().unwrap();
        assert!(ended.status.success(), "{ended:?}");
    }
    swap.first.mine(1);
    assert_eq!(held(alice), 10 * TALLY);
    // The copy goes on where the other one was.
    assert_eq!(swap.bob_next(), "paid");
    swap.second.mine(1);
    assert_eq!(alice.json(&["swap", "next", "copy", "--yes"])["step"], "claimed");
    swap.second.mine(1);
    assert_eq!(swap.alice_next(), "done");
}

#[test]
#[ignore = "long"]
fn a_new_passphrase_does_not_stop_a_swap() {
    let swap = Swap::agree();
    let alice = swap.alice.each_ref();
    let [old, new] = ["old", "new"].map(|word| alice[0].receive(word, word));
    alice.iter().for_each(|wallet| drop(wallet.text(&["passphrase", "--new-passphrase-file", &old])));
    let state = swap.state(0);
    let mut following =
        alice[0].start(&["swap", "next", &state, "--yes", "--every", "1", "--passphrase-file", &old, "--json"]);
    until("she has paid", || !swap.first.client.mempool_ids().unwrap().is_empty());
    for wallet in alice {
        wallet.text(&["passphrase", "--passphrase-file", &old, "--new-passphrase-file", &new]);
    }
    swap.first.mine(1);
    assert_eq!(swap.bob_next(), "paid");
    swap.second.mine(1);
    until("she has her coins", || {
        if !swap.second.client.mempool_ids().unwrap().is_empty() {
            swap.second.mine(1);
        }
        following.try_wait().unwrap().is_some()
    });
    let ended = following.wait_with_output().unwrap();
    assert_eq!(serde_json::from_slice::<Value>(&ended.stdout).unwrap()["step"], "done", "{ended:?}");
    let said = String::from_utf8(ended.stderr).unwrap();
    assert!(
        said.contains("has another passphrase now") && said.contains("if the swap does not go on before block"),
        "{said}"
    );
    assert_nearly(alice[1].json(&["balance", "--passphrase-file", &new])["confirmed"].as_u64().unwrap(), 25);
}

#[test]
#[ignore = "long"]
fn every_look_finds_the_rest_of_a_channel() {
    let channel = Channel::open();
    let old = channel.payer.moved_to("old");
    for suffix in ["", ".toml"] {
        fs::copy(channel.payer.path(&format!("payer{suffix}")), channel.payer.path(&format!("old{suffix}"))).unwrap();
    }
    channel.pay("1");
    // Both are too early: the rest does not exist yet.
    let (restored, said) = channel.network.restore("restored", &channel.payer);
    assert_eq!(said["rests"], Value::Null);
    channel.receiver.json(&["channel", "close", "earn"]);
    channel.network.mine(1);
    for wallet in [restored, old] {
        let found = wallet.run(&["balance"]);
        let policies = wallet.json(&["policy", "list"]);
        let rest = policies.as_array().unwrap().iter().find(|policy| policy["confirmed"].as_u64() > Some(8 * TALLY));
        let name = rest.expect(&found.stdout)["name"].as_str().unwrap();
        let command = format!("wallet --wallet {} send ADDRESS max --from {name}", shell::word(&wallet.file));
        assert!(found.stderr.contains(&command), "{found:?}");
        wallet.json(&["send", &wallet.address(), "max", "--from", name, "--yes", "--dry-run"]);
    }
}

#[test]
#[ignore = "long"]
fn others_sign_the_replacement_of_a_shared_payment() {
    let network = Network::start("shared");
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| network.wallet(name));
    network.fund(&alice);
    let address = family([&alice, &bob, &carol], "alice and bob");
    alice.json(&["send", &address, "20", "--yes"]);
    network.mine(1);
    let [made, signed] = ["made", "signed"].map(|name| alice.path(name));
    let create = ["partial", "create", &carol.address(), "5", "--from", "family", "--fee-rate", "1", "--output", &made];
    alice.json(&create);
    for person in [&alice, &bob] {
        person.json(&["sign", &made, "--yes", "--output", &made]);
    }
    let mut last = alice.json(&["broadcast", &made])["txid"].clone();
    for (command, carols) in [("bump", 5), ("cancel", 0)] {
        let change = [command, last.as_str().unwrap(), "--fee-rate", if carols > 0 { "2" } else { "4" }, "--yes"];
        let replacement = alice.json(&change);
        assert!(replacement["missing"].as_str().unwrap().contains("bob"), "{replacement}");
        let partial = bob.receive("replacement", replacement["partial"].as_str().unwrap());
        assert_eq!(bob.json(&["sign", &partial, "--yes", "--output", &signed])["complete"], true);
        last = bob.json(&["broadcast", &signed, "--replace"])["txid"].clone();
        assert_eq!(network.client.mempool_ids().unwrap().len(), 1);
        assert_eq!(carol.json(&["balance"])["pending"], carols * TALLY);
    }
    network.mine(1);
    assert_nearly(held(&alice), 20);
}

#[test]
#[ignore = "long"]
fn two_old_files_cost_no_silent_loss() {
    let mut channel = Channel::open();
    channel.pay("3");
    fs::copy(channel.receiver.path("earn"), channel.receiver.path("old")).unwrap();
    let old_wallet = fs::read(&channel.receiver.file).unwrap();
    channel.pay("5");

    fs::write(&channel.receiver.file, old_wallet).unwrap();
    fs::rename(channel.receiver.path("earn"), channel.receiver.path("away")).unwrap();
    assert_eq!(channel.receiver.json(&["channel", "close", "old"])["state"], "closing");
    fs::rename(channel.receiver.path("away"), channel.receiver.path("earn")).unwrap();

    // Nodes keep the old transaction.
    let status = channel.receiver.json(&["channel", "status", "earn"]);
    assert_eq!((&status["paid"], &status["lost"]), (&(3 * TALLY).into(), &(5 * TALLY).into()));
    assert!(
        channel.receiver.text(&["channel", "close", "earn"]).contains("5.00000000 TALLY that were paid later are lost")
    );
    // When they have forgotten it, the better one wins.
    channel.network.restart();
    let [rpc, url, cookie, file, ..] = channel.network.place();
    let place = [&*rpc, &*url, &*cookie, &*file];
    let closed = channel.receiver.json(&[&["channel", "close", "earn"][..], &place].concat());
    assert_eq!((&closed["paid"], &closed["lost"]), (&(8 * TALLY).into(), &Value::Null));
    channel.network.mine(1);
    assert_eq!(channel.receiver.json(&[&["balance"][..], &place].concat())["confirmed"], 8 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_payment_follows_rising_fees() {
    let channel = Channel::open();
    channel.pay("1");
    channel.network.mine(4);
    Crowd::new(&channel.network, &channel.payer).pay(30, 50);
    let late = channel.payer.text(&["channel", "pay", "pay", "1"]);
    // The old payment pays too little by now.
    assert_eq!(channel.receiver.json(&["channel", "status", "earn"])["slow"]["fee_rate"], 1000);
    let late = channel.receiver.receive("late", &late);
    channel.receiver.json(&["channel", "receive", "earn", &late]);
    let closing = channel.receiver.json(&["channel", "close", "earn"]);
    assert_eq!((&closing["paid"], &closing["slow"]), (&(2 * TALLY).into(), &Value::Null));
    assert_eq!(channel.network.client.mempool_ids().unwrap().len(), 30 + 1, "it needs no child");
}

#[test]
#[ignore = "long"]
fn more_coins_in_a_finished_swap_come_with_a_command() {
    let swap = Swap::agree();
    let alice = &swap.alice[0];
    swap.alice_next();
    swap.first.mine(1);
    let policy = alice.json(&["policy", "list"])[0].clone();
    alice.json(&["send", policy["address"].as_str().unwrap(), "3", "--yes"]);
    assert_eq!(swap.bob_next(), "paid");
    for network in [&swap.first, &swap.second] {
        network.mine(1);
    }
    assert_eq!((swap.alice_next(), swap.bob_next()), ("claimed".to_owned(), "claimed".to_owned()));
    for network in [&swap.first, &swap.second] {
        network.mine(1);
    }
    let done = alice.text(&["swap", "next", &swap.state(0), "--yes"]);
    let block = format!("holds 3.00000000 TALLY more. From block {} ", swap.refund_height("first"));
    let command = format!("send ADDRESS max --from {}", policy["name"].as_str().unwrap());
    assert!(done.contains(&block) && done.contains(&command), "{done}");
}

/// The result cannot be printed, as on a full disk.
#[test]
fn an_unprinted_payment_is_no_failure() {
    let network = Network::start("full");
    let [alice, bob] = ["alice", "bob"].map(|name| network.wallet(name));
    network.fund(&alice);
    let to = bob.address();
    let full = tally_testing::unix::failing_output;
    let sent = alice.command(&["send", &to, "1", "--yes"]).stdout(full()).output().unwrap();
    let said = String::from_utf8(sent.stderr).unwrap();
    let waiting = || network.client.mempool_ids().unwrap();
    assert!(sent.status.success() && said.contains(&format!("sent in transaction {}\n", waiting()[0])), "{said}");
    let bumped =
        alice.command(&["--json", "bump", &waiting()[0].to_string(), "--yes"]).stdout(full()).output().unwrap();
    assert!(bumped.status.success(), "{bumped:?}");
    // A command that changes nothing fails.
    assert_eq!(alice.command(&["history"]).stdout(full()).output().unwrap().status.code(), Some(1));
}
