use serde_json::json;
use tally_rpc::error::{RpcError, VERIFY_REJECTED};

use super::is_chain_ahead;

#[test]
fn the_rule_identifies_a_wrong_clock() {
    let refusal = RpcError::new(VERIFY_REJECTED, "any words");

    assert!(is_chain_ahead(&refusal.clone().with_data(json!({ "rule": "HDR-06" }))));
    assert!(!is_chain_ahead(&refusal.clone().with_data(json!({ "rule": "HDR-05" }))));
    assert!(!is_chain_ahead(&refusal.clone().with_data(json!("HDR-06"))));
    assert!(!is_chain_ahead(&refusal));
}
