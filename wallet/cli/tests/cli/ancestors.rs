//! The wallet stores the ancestors of a payment with it. A node may lack one, or fail while the wallet asks for it.

use serde_json::json;
use tally_primitives::hash::Txid;
use tally_rpc::error::{INTERNAL_ERROR, INVALID_ADDRESS_OR_KEY, MISC_ERROR, RpcError};

use super::http::HANG_UP;
use super::node::MockNode;
use super::run::{Home, Outcome, two_wallets};

const TALLY: u64 = 100_000_000;

/// Bob's only coin comes from a payment of Alice.
struct Family {
    home: Home,
    node: MockNode,
    alice: String,
    /// Alice's payment, which Bob's ledger has.
    parent: Txid,
    /// It has paid Alice, so Bob must ask the node for its height.
    grandparent: Txid,
}

impl Family {
    fn new() -> Family {
        let (home, node, alice, bob) = two_wallets("ancestors");
        let grandparent = node.pay(&alice, 10 * TALLY, Some(40), false).txid;
        let sent = home.run(&["-w", "alice", "send", &bob, "4", "--yes", "--json"]).json();
        node.mine();

        let parent = sent["txid"].as_str().unwrap().parse().unwrap();
        Family { home, node, alice, parent, grandparent }
    }

    fn withhold(&self, txid: Txid, code: i32) {
        self.node.ledger().withholds = Some((txid, RpcError::new(code, "not today")));
    }

    fn bob(&self, arguments: &[&str]) -> Outcome {
        self.home.run(&[&["-w", "bob", "--json"], arguments].concat())
    }
}

#[test]
fn a_failing_node_leaves_no_order_without_ancestors() {
    let family = Family::new();

    for ancestor in [family.parent, family.grandparent] {
        for (code, exit_code) in [(INTERNAL_ERROR, 4), (HANG_UP, 5)] {
            family.withhold(ancestor, code);
            let outcome = family.bob(&["send", &family.alice, "1", "--yes"]);

            assert_eq!(outcome.code, exit_code, "{outcome:?}");
            assert!(family.node.ledger().mempool.is_empty());
        }
    }
    assert_eq!(family.bob(&["orders"]).json(), json!([]));
}

#[test]
fn a_missing_ancestor_stops_no_command() {
    // A node answers with the second code if it has pruned the block.
    for code in [INVALID_ADDRESS_OR_KEY, MISC_ERROR] {
        let family = Family::new();

        family.withhold(family.grandparent, code);
        let sent = family.bob(&["send", &family.alice, "1", "--yes", "--dry-run"]);
        assert_eq!(sent.code, 0, "{sent:?}");

        family.withhold(family.parent, code);
        let mut sent = family.bob(&["send", &family.alice, "1", "--yes"]).json();
        for command in ["bump", "cancel"] {
            sent = family.bob(&[command, sent["txid"].as_str().unwrap(), "--yes"]).json();
        }
        assert!(family.node.ledger().mempool.contains_key(&sent["txid"].as_str().unwrap().parse().unwrap()));
    }
}
