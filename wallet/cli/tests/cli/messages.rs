//! Signed messages.

use std::fs;

use serde_json::json;

use super::run::{Home, finish, two_wallets};

#[test]
fn a_message_is_signed_here_and_verified_anywhere() {
    let (home, _node, alice, bob) = two_wallets("messages");
    let signed = home.run(&["-w", "alice", "--json", "sign-message", &alice, "I live here"]).json();
    let signature = signed["signature"].as_str().unwrap();
    let elsewhere = Home::new();
    let verify =
        |address: &str, message: &str| elsewhere.run(&["verify-message", address, message, signature, "--json"]);
    assert_eq!(verify(&alice, "I live here").json(), json!({"address": alice, "valid": true}));
    verify(&alice, "I live there").fails_with(1, "did not sign this message");
    verify(&bob, "I live here").fails_with(1, "the signature is from");
    let mut from_input = elsewhere.command(&["verify-message", &alice, "-", signature]);
    assert_eq!(finish(from_input.stdin(std::process::Stdio::piped()), "I live here").code, 0);
    home.run(&["--wallet", "alice", "sign-message", &bob, "x"]).fails_with(2, "is not an address of this wallet");
}

#[test]
fn other_line_ends_are_not_a_forgery() {
    let (home, _node, alice, _) = two_wallets("line ends");
    let forms = ["one\ntwo", "one\ntwo\n", "one\r\ntwo", "one\r\ntwo\r\n", "\u{feff}one\r\ntwo\r\n"];

    for signed in forms {
        let signature = home.run(&["-w", "alice", "sign-message", &alice, signed]).stdout;
        let verify = |message: &str| home.run_with_input(&["verify-message", &alice, "-", &signature], message);

        for other in forms.into_iter().filter(|form| *form != signed) {
            verify(other).fails_with(1, "line ends");
        }
        verify("one\nten\n").fails_with(1, "did not sign this message");
    }
}

#[test]
#[ignore = "long"]
fn an_offline_wallet_signs_for_far_addresses() {
    let (home, _node, ..) = two_wallets("offline");
    fs::copy(home.path("alice"), home.path("cold")).unwrap();
    let run = |command: &[&str]| home.run(&[&["-w", "alice", "--json"], command].concat()).json();

    let given_out = Vec::from_iter((0..22).map(|_| run(&["address", "--new"])));
    for shown in [given_out.last().unwrap(), &run(&["policy", "show", "me"])] {
        let address = shown["address"].as_str().unwrap();
        let signed = home.run(&["-w", "cold", "--network", "network.toml", "sign-message", address, "mine"]);
        assert_eq!(run(&["verify-message", address, "mine", &signed.stdout])["valid"], true);
    }
}
