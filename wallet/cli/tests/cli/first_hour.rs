//! What a new user sees on a terminal of 80 columns, and the commands that such a user guesses.

use std::io::Read;

use rustix::termios::{Winsize, tcsetwinsize};
use tally_process::system::open_output;

use super::node::MockNode;
use super::run::{Home, finish, two_wallets};

const TALLY: u64 = 100_000_000;

/// Alice has 10 TALLY, and Bob has 3. Also returns Bob's address.
fn home() -> (Home, MockNode, String) {
    let (home, node, alice, bob) = two_wallets("first hour");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    node.pay(&bob, 3 * TALLY, Some(40), false);
    (home, node, bob)
}

/// What both outputs show on a terminal.
fn on_terminal(home: &Home, arguments: &[&str]) -> String {
    let (mut screen, line) = open_output().unwrap();
    tcsetwinsize(&line, Winsize { ws_row: 24, ws_col: 80, ws_xpixel: 0, ws_ypixel: 0 }).unwrap();
    let mut child = home.command(arguments).stdout(line.try_clone().unwrap()).stderr(line).spawn().unwrap();

    // Reading fails once the program has ended.
    let mut shown = Vec::new();
    let _ = screen.read_to_end(&mut shown);
    child.wait().unwrap();
    String::from_utf8(shown).unwrap().replace('\r', "")
}

#[track_caller]
fn assert_fits(shown: &str) {
    assert!(shown.lines().all(|line| line.chars().count() <= 80), "{shown}");
}

#[test]
fn only_a_terminal_hides_rows_of_zero() {
    let (home, node, _) = home();
    let balance = ["-w", "alice", "balance"];
    assert_eq!(
        on_terminal(&home, &balance),
        "confirmed        10.00000000 TALLY\nspendable        10.00000000 TALLY\n"
    );
    assert_eq!(home.run(&balance).stdout.lines().count(), 5);

    home.create("carol", &node);
    assert_eq!(on_terminal(&home, &["-w", "carol", "balance"]), "spendable         0.00000000 TALLY\n");
}

#[test]
fn send_says_how_to_see_the_confirmation() {
    let (home, node, bob) = home();
    let send = ["-w", "alice", "send", &bob, "1", "--yes"];
    let shown = on_terminal(&home, &send);
    assert_fits(&shown);

    let txid = node.ledger().mempool.keys().next().unwrap().to_string();
    let advised = format!("--wallet alice transaction {}", &txid[..8]);
    let end = format!("Sent in transaction\n{txid}\nTo see its confirmation: `wallet {advised}`\n");
    assert!(shown.ends_with(&end), "{shown}");

    node.mine();
    let words: Vec<&str> = advised.split(' ').chain(["--json"]).collect();
    assert_eq!(home.run(&words).json()["confirmations"], 1);

    assert!(!on_terminal(&home, &[&send[..], &["--dry-run"]].concat()).contains("To see"));
    assert!(!home.run(&send).stdout.contains("To see"));
}

#[test]
fn errors_break_between_words() {
    let (home, _node, bob) = home();
    let send = ["-w", "alice", "send", &bob, "1000", "--yes"];
    let shown = on_terminal(&home, &send);
    assert_fits(&shown);

    let piped = home.run(&send);
    piped.fails_with(3, "not enough funds");
    assert_ne!(shown, piped.stderr);
    assert_eq!(shown.replace("\n  ", " "), piped.stderr);
}

#[test]
fn data_is_the_same_on_a_terminal() {
    let (home, _node, _) = home();
    let address = home.run(&["-w", "alice", "coins", "--json"]).json()[0]["address"].as_str().unwrap().to_owned();
    assert_eq!(home.run(&["-w", "alice", "label", &address, "the rent of May and of June"]).code, 0);

    for command in [&["history", "--json"][..], &["dump"], &["labels", "export"], &["completions", "bash"]] {
        let arguments = [&["-w", "alice"], command].concat();
        assert_eq!(on_terminal(&home, &arguments), home.run(&arguments).stdout, "{command:?}");
    }
}

#[test]
fn a_name_chooses_the_wallet_to_read() {
    let (home, _node, _) = home();
    for command in ["balance", "history", "coins", "utxos", "addresses"] {
        let expected = home.run(&["-w", "bob", command, "--json"]).json();
        assert_eq!(home.run(&[command, "bob", "--json"]).json(), expected, "{command}");
        assert_eq!(home.run(&[command, "bob", "--json", "-w", "bob"]).json(), expected, "{command}");
    }

    let with_default = finish(home.command(&["balance", "bob", "--json"]).env("TALLY_WALLET", "alice"), "");
    assert_eq!(with_default.json()["confirmed"], 3 * TALLY);
}

#[test]
fn a_name_and_another_wallet_are_refused() {
    let (home, _node, _) = home();
    home.run(&["-w", "alice", "balance", "bob"]).fails_with(2, "'bob' and --wallet alice are two wallets");
    home.run(&["coins", "bob", "--wallet=alice"]).fails_with(2, "'bob' and --wallet alice are two wallets");
    home.run(&["balance", "alice", "bob"]).fails_with(2, "unexpected argument 'alice'");
    home.run(&["balance", "carol"]).fails_with(2, "unexpected argument 'carol'");
}

#[test]
fn a_name_never_chooses_who_pays() {
    let (home, node, bob) = home();
    for command in [
        &["alice", "send", &bob, "1", "--yes"][..],
        &["coins", "alice", "merge", "--yes"],
        &["coins", "merge", "alice", "--yes"],
        &["address", "--new", "alice"],
        &["words", "alice", "--yes"],
    ] {
        home.run(command).fails_with(2, "'alice'");
    }
    assert!(node.ledger().mempool.is_empty());
}
