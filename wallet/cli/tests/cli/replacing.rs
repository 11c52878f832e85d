//! Transactions that were signed earlier: sending one does not replace another payment without consent.

use serde_json::Value;
use tally_rpc::error::{RpcError, VERIFY_REJECTED};

use super::node::MockNode;
use super::run::{Home, Outcome, two_wallets};

const TALLY: u64 = 100_000_000;

/// Signs two payments from one coin without sending them: the rent, and later the wine with a higher fee. Returns their ids.
fn two_payments(home: &Home, node: &MockNode, alice: &str, bob: &str) -> [String; 2] {
    node.pay(alice, 20 * TALLY, Some(40), false);
    [("rent", "6", "1"), ("wine", "7", "5")].map(|(name, amount, rate)| {
        let run = |arguments: &[&str]| home.run(&[&["--wallet", "alice", "--json", "partial"], arguments].concat());
        run(&["create", bob, amount, "--fee-rate", rate, "--output", name]).json();
        let signed = run(&["sign", name, "--yes", "--output", name]).json();
        signed["txid"].as_str().unwrap().to_owned()
    })
}

fn alice(home: &Home, arguments: &[&str]) -> Outcome {
    home.run(&[&["--wallet", "alice"], arguments].concat())
}

fn hex_of(home: &Home, name: &str) -> String {
    alice(home, &["partial", "finalise", name]).stdout.trim().to_owned()
}

/// The ids in the node's mempool.
fn waiting(node: &MockNode) -> Vec<String> {
    node.ledger().mempool.keys().map(ToString::to_string).collect()
}

#[test]
fn replacing_a_payment_needs_consent() {
    let (home, node, address, bob) = two_wallets("give way");
    let [rent, wine] = two_payments(&home, &node, &address, &bob);
    assert_eq!(alice(&home, &["partial", "broadcast", "rent"]).code, 0);
    let hex = hex_of(&home, "wine");
    for command in [&["partial", "broadcast", "wine"][..], &["broadcast", "wine"], &["broadcast", &hex]] {
        let refused = alice(&home, command);
        refused.fails_with(1, &rent);
        assert!(refused.stderr.contains("--replace"), "{refused:?}");
    }
    // The same payment again replaces nothing.
    for command in [&["partial", "broadcast", "rent"][..], &["broadcast", &hex_of(&home, "rent")]] {
        let again = alice(&home, command);
        let note = format!("note: the node already has {rent}, so this command makes no second payment\n");
        assert_eq!((again.code, again.stderr), (0, note));
    }
    assert_eq!(waiting(&node), [rent.as_str()]);
    let replaced = alice(&home, &["partial", "broadcast", "wine", "--replace"]);
    assert_eq!(replaced.code, 0, "{replaced:?}");
    assert_eq!(replaced.stderr, format!("note: {wine} replaces {rent}\n"));
    // After a restart the node gets the new payment again, but not the old one.
    node.forget();
    assert_eq!(alice(&home, &["balance"]).code, 0);
    assert_eq!(waiting(&node), [wine]);
}

#[test]
fn a_broadcast_transaction_is_remembered() {
    let (home, node, address, bob) = two_wallets("remember");
    let [rent, _] = two_payments(&home, &node, &address, &bob);
    assert_eq!(alice(&home, &["broadcast", &hex_of(&home, "rent")]).code, 0);
    node.forget();
    assert_eq!(alice(&home, &["balance"]).code, 0);
    assert_eq!(waiting(&node), [rent]);
}

#[test]
fn replacing_others_payments_needs_consent_too() {
    let (home, node, address, bob) = two_wallets("others");
    let [rent, wine] = two_payments(&home, &node, &address, &bob);
    let hex = ["rent", "wine"].map(|name| hex_of(&home, name));
    // Bob's wallet does not know these coins, and neither does a command without a wallet.
    let url = node.url();
    let options = ["--network", "network.toml", "--rpc", &url, "--cookie", "cookie"];
    for wallet in ["bob", "none"] {
        let send = |hex: &str, more: &[&str]| {
            home.run(&[&["--wallet", wallet, "broadcast", hex], &options[..], more].concat())
        };
        assert_eq!(send(&hex[0], &[]).code, 0);
        send(&hex[1], &[]).fails_with(1, &rent);
        assert_eq!(send(&hex[1], &["--replace"]).code, 0);
        assert_eq!(waiting(&node), [wine.as_str()]);
        node.forget();
    }
}

#[test]
fn a_payment_that_nodes_refuse_is_kept() {
    let (home, node, address, bob) = two_wallets("promised");
    let [rent, _] = two_payments(&home, &node, &address, &bob);
    assert_eq!(alice(&home, &["partial", "broadcast", "rent"]).code, 0);
    node.forget();
    node.ledger().refuses = Some(RpcError::new(VERIFY_REJECTED, "mempool full"));
    let refused = alice(&home, &["partial", "broadcast", "wine"]);
    assert_eq!(refused.code, 1, "{refused:?}");
    let error = refused.stderr.lines().find(|line| line.starts_with("error: ")).unwrap();
    assert!(error.contains(&rent) && error.contains("--replace"), "{refused:?}");
}

#[test]
fn a_forgotten_policy_payment_is_kept() {
    let (home, node, address, bob) = two_wallets("policy");
    let shown = alice(&home, &["--json", "policy", "add", "box", "me or (me and after(500))"]).json();
    node.pay(shown["address"].as_str().unwrap(), 20 * TALLY, Some(40), false);
    let [first, _] = [("first", &address), ("second", &bob)].map(|(name, to)| {
        let run = |arguments: &[&str]| alice(&home, &[&["--json", "partial"], arguments].concat());
        run(&["create", to, "6", "--from", "box", "--output", name]).json();
        run(&["sign", name, "--yes", "--output", name]).json()["txid"].as_str().unwrap().to_owned()
    });
    assert_eq!(alice(&home, &["partial", "broadcast", "first"]).code, 0);
    node.forget();
    node.ledger().refuses = Some(RpcError::new(VERIFY_REJECTED, "mempool full"));
    let refused = alice(&home, &["partial", "broadcast", "second"]);
    let error = refused.stderr.lines().find(|line| line.starts_with("error: ")).unwrap();
    assert!(error.contains(&first) && error.contains("--replace"), "{refused:?}");
}

#[test]
#[ignore = "long"]
fn broadcasting_needs_no_passphrase() {
    let (home, node, address, bob) = two_wallets("no question");
    let [rent, _] = two_payments(&home, &node, &address, &bob);
    let hex = ["rent", "wine"].map(|name| hex_of(&home, name));
    std::fs::write(home.path("secret"), "correct horse").unwrap();
    assert_eq!(alice(&home, &["passphrase", "--new-passphrase-file", "secret"]).code, 0);
    assert_eq!(alice(&home, &["broadcast", &hex[0]]).code, 0);
    alice(&home, &["broadcast", &hex[1]]).fails_with(1, &rent);
    // With a passphrase the payment is remembered.
    let sent = home.run_with_passphrase(&["--wallet", "alice", "broadcast", &hex[1], "--replace"], "correct horse");
    assert_eq!(sent.code, 0, "{sent:?}");
    node.forget();
    let history = home.run_with_passphrase(&["--wallet", "alice", "history", "--json"], "correct horse").json();
    let sent: Vec<&Value> =
        history.as_array().unwrap().iter().filter(|entry| entry["net"].as_i64() < Some(0)).collect();
    assert_eq!(sent.len(), 1, "{history}");
}
