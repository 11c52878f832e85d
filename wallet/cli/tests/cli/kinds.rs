//! With `--json`, the last line of standard error says what has gone wrong.

use serde_json::json;
use tally_rpc::error::{RpcError, VERIFY_REJECTED};

use super::run::{Home, Outcome, two_wallets};

const TALLY: u64 = 100_000_000;

fn run(home: &Home, line: &str) -> Outcome {
    home.run(&Vec::from_iter(line.split(' ')))
}

#[test]
fn json_adds_only_a_line_with_the_kind() {
    let (home, node, alice, bob) = two_wallets("kinds");
    node.pay(&alice, TALLY, Some(40), false);

    let cases = [
        (format!("send {bob}x 1 --yes"), "invalid_address", 2),
        (format!("send {bob} 1notch --yes"), "dust", 2),
        (format!("send {bob} 0.5"), "answer_needed", 2),
        (format!("send {bob} 0.5 --fee-rate 5000 --yes"), "fee_too_high", 1),
        (format!("send {bob} 100 --yes"), "not_enough_funds", 3),
        ("retry 7".to_owned(), "unknown_order", 2),
        ("balance --nonsense".to_owned(), "usage", 2),
        ("nonsense".to_owned(), "usage", 2),
    ];
    for (command, kind, code) in cases {
        let plain = run(&home, &format!("--wallet alice {command}"));
        let with_json = run(&home, &format!("--wallet alice {command} --json"));

        assert_eq!(with_json.error()["kind"], kind, "{with_json:?}");
        assert_eq!(with_json.code, code, "{with_json:?}");
        assert_eq!(with_json.stdout, "");
        assert_eq!(with_json.stderr.strip_prefix(&plain.stderr).unwrap().lines().count(), 1, "{with_json:?}");
    }
}

#[test]
fn every_missing_file_has_the_same_kind() {
    let (home, ..) = two_wallets("kinds");

    for command in [
        "--wallet absent balance",
        "--wallet alice sweep --from-wallet absent",
        "--wallet alice swap next absent",
        "--wallet alice labels import absent",
        "--wallet alice balance --token-file absent",
        "--wallet alice balance --cookie absent",
    ] {
        let failed = run(&home, &format!("{command} --json"));
        assert_eq!(failed.error()["kind"], "file_missing", "{failed:?}");
        assert_eq!(failed.code, 2, "{failed:?}");
    }
}

#[test]
fn a_missing_token_in_the_settings_is_no_refusal() {
    let (home, node, ..) = two_wallets("kinds");
    let settings = format!("network = 'network.toml'\n[[rpc]]\nurl = '{}'\ntoken_file = 'absent'\n", node.url());
    std::fs::write(home.path("alice.toml"), settings).unwrap();

    assert_eq!(run(&home, "--wallet alice balance --json").error()["kind"], "file_missing");
}

#[test]
fn a_taken_purpose_names_its_order() {
    let (home, node, alice, bob) = two_wallets("kinds");
    node.pay(&alice, TALLY, Some(40), false);
    let first = run(&home, &format!("--wallet alice send {bob} 0.1 --purpose A --yes --json")).json();

    let error = run(&home, &format!("--wallet alice send {bob} 0.2 --purpose A --yes --json")).error();
    assert_eq!(error["kind"], "purpose_taken");
    assert_eq!(error["order"], 1);
    assert_eq!(error["txid"], first["txid"]);
}

#[test]
fn a_refusal_names_the_code_and_the_rule() {
    let (home, node, alice, bob) = two_wallets("kinds");
    node.pay(&alice, TALLY, Some(40), false);
    node.ledger().refuses = Some(RpcError::new(VERIFY_REJECTED, "no").with_data(json!({ "rule": "IN-01" })));

    let error = run(&home, &format!("--wallet alice send {bob} max --yes --json")).error();
    assert_eq!(error["kind"], "node_refused");
    assert_eq!(error["node_code"], VERIFY_REJECTED);
    assert_eq!(error["rule"], "IN-01");
}

#[test]
fn a_failed_wait_names_the_printed_payment() {
    let (home, node, alice, bob) = two_wallets("kinds");
    node.pay(&alice, TALLY, Some(40), false);

    let waited = run(&home, &format!("--wallet alice send {bob} max --yes --json --wait --timeout 0"));
    let sent: serde_json::Value = serde_json::from_str(&waited.stdout).unwrap();
    let error = waited.error();
    assert_eq!(error["kind"], "not_confirmed");
    assert_eq!(error["order"], sent["order"]);
    assert_eq!(error["txid"], sent["txid"]);
}
