//! Backups: the wallet reads what it has printed, and shows what its file alone knows.

use std::fs;

use super::run::{Home, two_wallets};

#[track_caller]
fn output(home: &Home, line: &str, input: &str) -> String {
    let outcome = home.run_with_input(&Vec::from_iter(line.split_whitespace()), input);
    assert_eq!(outcome.code, 0, "{line}: {outcome:?}");
    outcome.stdout
}

#[test]
#[ignore = "long"]
fn every_printed_phrase_restores_its_wallet() {
    let (home, node, ..) = two_wallets("printed phrases");
    fs::write(home.path("extension"), "zoo  zoo \"Zoë\"").unwrap();
    let create = "create --no-passphrase --network network.toml";

    for form in ["", "--json"] {
        let incomplete = output(&home, &format!("-w extended{form} {create} --extension-file extension {form}"), "");
        home.restore("none", &node, &incomplete).fails_with(2, "--extension");
    }

    let commands = [("text", create, ""), ("json", create, "--json")];
    let commands = commands.into_iter().chain(["", "--json"].map(|form| ("extended", "words --yes", form)));
    for (wallet, command, form) in commands {
        let copy = format!("copy-of-{wallet}{form}");
        let printed = output(&home, &format!("-w {wallet} {command} {form}"), "");
        home.restore(&copy, &node, &printed.replace("recovery phrase", "recovery\u{a0}phrase")).json();
        assert_eq!(output(&home, &format!("-w {copy} xpub"), ""), output(&home, &format!("-w {wallet} xpub"), ""));
    }
}

#[test]
fn an_unclear_bip_39_passphrase_is_refused() {
    let (home, node, ..) = two_wallets("two passphrases");
    let saved = output(&home, "-w alice words --yes", "") + "and the BIP 39 passphrase: one\n";
    home.restore("copy", &node, &format!("{saved}two\n")).fails_with(2, "more text after");

    fs::write(home.path("extension"), "two").unwrap();
    let restore = ["-w", "copy", "restore", "--no-passphrase", "--words-file", "-", "--extension-file", "extension"];
    home.run_with_input(&restore, &saved).fails_with(2, "another BIP 39 passphrase");
}

#[test]
#[ignore = "long"]
fn printed_transactions_and_policies_are_read() {
    let (home, node, alice, bob) = two_wallets("printed transactions");
    node.pay(&alice, 1_000_000_000, Some(40), false);

    for form in ["", "--json"] {
        let run = |line: &str, input: &str| output(&home, &format!("-w alice {form} {line}"), input);

        run("broadcast -", &run(&format!("send {bob} 1 --dry-run"), ""));
        let signed = run("sign - --yes", &run(&format!("partial create {bob} 2"), ""));
        run("broadcast -", &run("partial finalise -", &signed));

        let policy = run("policy show -", "me and older(5 blocks)");
        assert_eq!(run("policy show -", &policy), policy);
        assert_eq!(run("policy show -", &run("policy add savings -", &policy)), policy);
        assert_eq!(run("policy show -", &run("policy forget savings", "")), policy);
    }
    assert_eq!(home.run(&["-w", "bob", "balance", "--json"]).json()["pending"], 600_000_000);

    let two = [1, 2].map(|amount| output(&home, &format!("-w alice send {bob} {amount} --dry-run"), "")).concat();
    home.run_with_input(&["-w", "alice", "broadcast", "-"], &two).fails_with(2, "several transactions");
}

#[test]
fn a_backup_needs_no_network_file() {
    let (home, _node, alice, _) = two_wallets("backup");
    output(&home, &format!("-w alice label {alice} rent"), "");
    let shown_by = |wallet: &str| {
        ["words --yes", "xpub", "labels export"].map(|command| output(&home, &format!("-w {wallet} {command}"), ""))
    };
    let expected = shown_by("alice");

    fs::copy(home.path("alice"), home.path("backup")).unwrap();
    fs::remove_file(home.path("network.toml")).unwrap();
    assert_eq!(shown_by("backup"), expected);
    assert_eq!(shown_by("alice"), expected);
}
