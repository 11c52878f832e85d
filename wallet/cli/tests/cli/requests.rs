//! Which address a payer gets.

use super::run::{Home, two_wallets};

fn address(home: &Home, command: &[&str]) -> String {
    let shown = home.run(&[&["-w", "alice", "--json"], command].concat()).json();
    shown["address"].as_str().unwrap().to_owned()
}

#[test]
fn only_anna_is_booked_as_anna() {
    let (home, node, first, _) = two_wallets("invoice");
    let new = address(&home, &["address", "--new"]);
    let annas = address(&home, &["receive", "12", "--label", "Anna"]);

    node.pay(&first, 1_000, Some(40), false);
    node.pay(&new, 2_000, Some(41), false);
    node.pay(&address(&home, &["address"]), 3_000, Some(42), false);
    node.pay(&address(&home, &["receive", "3"]), 4_000, Some(43), false);
    node.pay(&annas, 5_000, Some(44), false);

    let history = home.run(&["-w", "alice", "history", "--json"]).json();
    let booked = history.as_array().unwrap().iter().filter(|entry| entry["label"] == "Anna");
    assert_eq!(Vec::from_iter(booked.map(|entry| &entry["net"])), [5_000]);
}

#[test]
fn the_plain_address_stays_until_it_is_paid() {
    let (home, node, first, _) = two_wallets("plain");
    for command in [&["receive", "--label", "Anna"][..], &["address", "--new"]] {
        node.pay(&address(&home, command), 1_000, Some(40), false);
        assert_eq!(address(&home, &["address"]), first);
    }

    let given_out = address(&home, &["address", "--new"]);
    node.pay(&first, 1_000, None, false);
    let second = address(&home, &["address"]);
    assert!(second != first && second != given_out);
    assert_eq!(address(&home, &["address"]), second);

    address(&home, &["label", &second, "Ben"]);
    assert_ne!(address(&home, &["address"]), second);
}

#[test]
#[ignore = "long"]
fn a_restore_finds_the_plain_address() {
    let (home, node, first, _) = two_wallets("full gap");
    node.pay(&first, 1_000, Some(40), false);
    let invoices = Vec::from_iter((0..20).map(|number| address(&home, &["receive", "--label", &number.to_string()])));

    let plain = home.run(&["-w", "alice", "address"]);
    assert_eq!(plain.stderr, "");
    let next = plain.stdout.trim().to_owned();
    assert!(next != first && !invoices.contains(&next));

    node.pay(&next, 4_000, Some(42), false);
    home.restore("copy", &node, &home.run(&["-w", "alice", "words", "--yes"]).stdout).json();
    assert_eq!(home.run(&["-w", "copy", "balance", "--json"]).json()["confirmed"], 5_000);
}

#[test]
fn an_upgrade_keeps_one_labelled_address_and_warns() {
    for is_paid in [true, false] {
        let (home, node, ..) = two_wallets("upgrade");
        std::fs::write(home.path("alice"), include_str!("../vectors/version-7-open-requests.wallet")).unwrap();
        let mut labelled = ["rent", "power"].map(|label| address(&home, &["receive", "--label", label])).to_vec();

        let kept = home.run(&["-w", "alice", "address"]);
        assert_eq!(kept.stdout.trim(), labelled[0]);
        assert!(kept.stderr.contains("warning: this address has a label"), "{kept:?}");

        if is_paid {
            node.pay(&labelled[0], 1_000, Some(40), false);
        } else {
            labelled.push(address(&home, &["receive", "--label", "Anna"]));
        }
        assert!(!labelled.contains(&address(&home, &["address"])));
    }
}
