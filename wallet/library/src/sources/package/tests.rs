use serde_json::{Value, json};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_rpc::error::RpcError;

use super::check_accepted;

fn check(mut of_parent: Value, mut of_child: Value) -> Result<(), RpcError> {
    let [parent, child] = [1, 2].map(|height| Transaction::coinbase(Height::new(height), &[], Vec::new()));
    of_parent["txid"] = json!(parent.txid());
    of_child["txid"] = json!(child.txid());

    let verdicts = json!({ parent.wtxid().to_string(): of_parent, child.wtxid().to_string(): of_child });
    let answer = json!({ "package_msg": "transaction failed", "tx-results": verdicts, "replaced-transactions": [] });
    check_accepted(&serde_json::from_value(answer).unwrap(), &parent, &child)
}

#[test]
fn a_refused_package_keeps_its_cause() {
    let too_many = json!({ "error": "too many", "relay_rule": "cluster-limit" });
    let too_cheap = json!({ "error": "too cheap", "relay_rule": "min-fee" });
    let no_coin = json!({ "error": "no coin", "rule": "IN-01" });

    let error = check(too_cheap.clone(), too_many.clone()).unwrap_err();
    assert_eq!(error.message, "transaction failed: too cheap; too many");
    assert!(error.is_cluster_limit());

    assert!(check(too_many, no_coin.clone()).unwrap_err().is_cluster_limit());
    assert_eq!(check(json!({}), no_coin.clone()).unwrap_err().facts()["rule"], "IN-01");
    assert!(!check(too_cheap, no_coin).unwrap_err().is_cluster_limit());
    assert_eq!(check(json!({}), json!({})), Ok(()));
}
