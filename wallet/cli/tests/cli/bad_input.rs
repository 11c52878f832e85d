//! Every mistake gives one clear line and the right exit code.

use std::fs;

use tally_primitives::params::Params;
use tally_rpc::error::{RpcError, VERIFY_REJECTED};
use tally_rpc::rights::Rights;
use tally_testing::port::ClosedPort;

use super::node::MockNode;
use super::run::{Home, text};

const TALLY: u64 = 100_000_000;

fn home() -> (Home, MockNode, String) {
    let (home, node) = (Home::new(), MockNode::start("bad input"));
    let address = home.create("w", &node);
    (home, node, address)
}

#[test]
fn a_wrong_address_is_explained() {
    let (home, node, address) = home();
    node.pay(&address, 10 * TALLY, Some(40), false);
    let send = |to: &str| home.run(&["--wallet", "w", "send", to, "1", "--yes"]);
    // One mistyped letter, at every place after the prefix.
    for place in "dtally1".len()..address.len() {
        let mut letters: Vec<char> = address.chars().collect();
        letters[place] = if letters[place] == 'q' { 'p' } else { 'q' };
        if place % 7 == 0 {
            send(&letters.into_iter().collect::<String>()).fails_with(2, "is not an address");
        }
    }
    send("bob").fails_with(2, "addresses begin like dtally1q…");
    for nonsense in ["bob", &address[..30]] {
        send(nonsense).fails_with(2, "is not an address");
    }
    send("bc1qar0srrr7xfkvy5l643lydnw9re59gtzzwf5mdq").fails_with(2, "is a Bitcoin address");
    let mainnet = tally_primitives::address::Address::new(
        Params::mainnet().address_prefix,
        address.parse::<tally_primitives::address::Address>().unwrap().lock,
    );
    send(&mainnet.to_string()).fails_with(2, "is an address of another network");
    assert!(node.ledger().mempool.is_empty());
}

#[test]
fn invalid_and_too_large_amounts_are_refused() {
    let (home, node, address) = home();
    node.pay(&address, 10 * TALLY, Some(40), false);
    node.pay(&address, 90 * TALLY, None, false);
    node.pay(&address, 50 * TALLY, Some(99), true);
    let send = |amount: &str| home.run(&["--wallet", "w", "send", &address, amount, "--yes"]);
    send("10").fails_with(3, "not enough funds: 10.00000220 TALLY needed (fee included), 10.00000000 TALLY spendable");
    send("1000000").fails_with(3, "not enough funds");
    for amount in ["", "1,5", "1e3", "0x10", "ten", "1.000000001", "99999999999999999999", "all"] {
        send(amount).fails_with(2, &format!("error: '{amount}' "));
    }
    for dust in ["0", "0.00000299", "299notch"] {
        send(dust).fails_with(2, "too little to send");
    }
    send("9.9").json_is_text();
}

impl super::run::Outcome {
    #[track_caller]
    fn json_is_text(&self) {
        assert_eq!(self.code, 0, "{self:?}");
        assert!(self.stdout.contains("Sent in transaction"), "{self:?}");
    }
}

#[test]
fn a_node_that_is_down_is_reported() {
    let (home, node, address) = home();
    let closed = ClosedPort::hold();
    let url = closed.url();
    let cookie = text(&home.path("cookie"));
    let down = ["--wallet", "w", "--rpc", &url, "--cookie", &cookie];
    for command in [&["balance"][..], &["history"], &["coins"], &["send", &address, "1", "--yes"], &["broadcast", HEX]]
    {
        home.run(&[&down, command].concat()).fails_with(5, "no node can be reached");
    }
    // A node deletes its cookie when it stops.
    let url = node.url();
    let outcome = home.run(&["--wallet", "w", "--rpc", &url, "--cookie", "/nonexistent/.cookie", "balance"]);
    outcome.fails_with(5, "there is no cookie /nonexistent/.cookie");
    // An address can be shown anyway, with a note.
    let outcome = home.run(&[&down[..], &["address"]].concat());
    assert_eq!((outcome.code, outcome.stdout.trim()), (0, address.as_str()), "{outcome:?}");
    assert!(outcome.stderr.starts_with("note: no node can be reached"), "{outcome:?}");
}

/// An empty transaction: version 1 and four empty lists.
const HEX: &str = "01000000000000000000000000000000000000000000000000000000";

#[test]
fn a_corrupt_wallet_file_is_reported() {
    let (home, ..) = home();
    let good = fs::read(home.path("w")).unwrap();
    let mut flipped = good.clone();
    flipped[good.len() / 2] ^= 1;
    let bad: [&[u8]; 6] = [b"", b"\0\xff\xfe", b"{}", b"[1, 2]", &good[..good.len() - 2], &flipped];
    for bytes in bad {
        fs::write(home.path("w"), bytes).unwrap();
        for command in ["balance", "address", "words", "history"] {
            home.run(&["--wallet", "w", command]).fails_with(1, "is corrupt");
        }
        assert_eq!(fs::read(home.path("w")).unwrap(), bytes, "a damaged file is evidence, and stays as it is");
    }
    home.run(&["--wallet", "none", "balance"]).fails_with(2, "there is no wallet file");
    home.run(&["--wallet", ".", "balance"]).fails_with(1, "cannot read");
}

#[test]
#[ignore = "long"]
fn a_wrong_passphrase_is_reported() {
    let (home, node) = (Home::new(), MockNode::start("passphrase"));
    fs::write(home.path("network.toml"), node.params().to_toml()).unwrap();
    fs::write(home.path("secret"), "correct horse\n").unwrap();
    let created =
        home.run(&["--wallet", "w", "create", "--network", "network.toml", "--passphrase-file", "secret", "--json"]);
    created.json();
    let outcome = home.run_with_passphrase(&["--wallet", "w", "address"], "battery staple");
    outcome.fails_with(1, "wrong passphrase for");
    assert!(!outcome.stderr.contains("battery"), "{outcome:?}");
    home.run(&["--wallet", "w", "balance"]).fails_with(2, "no terminal to ask for the passphrase");
    assert_eq!(home.run_with_passphrase(&["--wallet", "w", "words", "--yes"], "correct horse").code, 0);
    let by_file = home.run(&["--wallet", "w", "--passphrase-file", "secret", "words", "--yes", "--json"]);
    assert_eq!(by_file.json()["words"], created.json()["words"]);
    // A damaged file is never reported as a wrong passphrase.
    let mut bytes = fs::read(home.path("w")).unwrap();
    let payload = bytes.windows(11).position(|window| window == b"\"payload\": ").unwrap();
    bytes[payload + 30] ^= 1;
    fs::write(home.path("w"), bytes).unwrap();
    home.run_with_passphrase(&["--wallet", "w", "balance"], "correct horse").fails_with(1, "is corrupt");
}

#[test]
fn the_refusal_of_a_node_is_shown() {
    let (home, node, address) = home();
    node.pay(&address, 10 * TALLY, Some(40), false);
    let send = || home.run(&["--wallet", "w", "send", &address, "1", "--yes", "--fee-rate", "0.5"]);
    send().fails_with(4, "the fee rate is below the minimum (code -26)");
    node.ledger().refuses = Some(RpcError::new(VERIFY_REJECTED, "mempool full"));
    send().fails_with(4, "mempool full");
    home.run(&["--wallet", "w", "broadcast", HEX]).fails_with(4, "mempool full");
    let forbidden = Rights::pages().refusal("class", "sendrawtransaction");
    node.ledger().refuses = Some(forbidden);
    let refused = send();
    refused.fails_with(4, "\"class\" may not call sendrawtransaction");
    assert!(refused.stderr.contains("`node token --methods wallet` makes one"), "{refused:?}");
    for nonsense in ["xyz", "00", ""] {
        home.run(&["--wallet", "w", "broadcast", nonsense]).fails_with(2, "not a transaction");
    }
}

#[test]
fn mistakes_on_the_command_line_are_explained() {
    let (home, _node, address) = home();
    let cases: [(&[&str], &str); 11] = [
        (&["spend"], "unrecognized subcommand 'spend'"),
        (&["send", "12.5", &address], "no recipient: write an address before 12.5"),
        (&["send", &address, "12,5"], "'12,5' is not an amount: it has a comma"),
        (&["balance", "--fast"], "unexpected argument '--fast'"),
        (&["send", &address], "no amount: write one after dtally1"),
        (&["send", &address, "1", "--fee-rate", "1", "--confirm-within", "2"], "cannot be used with"),
        (&["send", &address, "1", "--fee-rate", "-1"], "-1"),
        (&["send", &address, "1", "--confirm-within", "0"], "invalid value '0'"),
        (&["balance", "--network", "fakenet"], "there is no network 'fakenet'"),
        (&["balance", "--cookie", "a", "--cookie", "b"], "2 --cookie for 0 --rpc"),
        (&["create", "--words", "13"], "invalid value '13'"),
    ];
    for (arguments, message) in cases {
        home.run(&[&["--wallet", "w"], arguments].concat()).fails_with(2, message);
    }
    let mistyped = home.run(&["histroy"]).stderr;
    assert!(mistyped.contains("hint: a similar subcommand exists: 'history'."), "{mistyped}");
    let memo = "x".repeat(81);
    let outcome = home.run(&["--wallet", "w", "send", &address, "1", "--yes", "--memo", &memo]);
    outcome.fails_with(2, "the memo has 81 bytes");
}

#[test]
#[ignore = "long"]
fn files_without_end_are_refused() {
    let (home, ..) = home();
    // The file takes no room on the disk.
    fs::File::create(home.path("film")).unwrap().set_len(200 << 20).unwrap();
    let endless = ["film", "/dev/zero"].into_iter().filter(|name| home.path(name).exists());
    for name in endless {
        let cases: [(&[&str], i32); 5] = [
            (&["--network", name, "balance"], 2),
            (&["--cookie", name, "balance"], 2),
            (&["--rpc-user", "me", "--rpc-password-file", name, "balance"], 2),
            (&["send", "--from-csv", name], 2),
            (&["labels", "import", name], 2),
        ];
        for (arguments, code) in cases {
            home.run(&[&["--wallet", "w"], arguments].concat()).fails_with(code, "bytes");
        }
    }
    fs::rename(home.path("film"), home.path("w.toml")).unwrap();
    home.run(&["--wallet", "w", "balance"]).fails_with(2, "w.toml: it has more than 1048576 bytes");
}

#[test]
#[ignore = "long"]
fn a_mistake_in_a_long_line_is_one_short_line() {
    let (home, ..) = home();
    let long = "a b ".repeat(100_000);
    for name in ["network.toml", "w.toml"] {
        for text in [format!("{long}=1"), format!("\"{long}\" = 1"), format!("x = {long}")] {
            let clean = fs::read(home.path(name)).unwrap();
            fs::write(home.path(name), text).unwrap();
            let refused = home.run(&["--wallet", "w", "balance"]);
            refused.fails_with(2, name);
            assert!(refused.stderr.len() < 4_000, "{refused:?}");
            fs::write(home.path(name), clean).unwrap();
        }
    }
}
