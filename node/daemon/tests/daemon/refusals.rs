//! Every refusal names its rule, and a node says who sent it what.

use serde_json::{Value, json};
use tally_node_core::testing::{TestChain, outputs_of, params, pay_on};
use tally_primitives::block::Block;
use tally_primitives::encode;
use tally_primitives::units::Amount;
use tally_rpc::client::ClientError;
use tally_testing::node::{Place, TestNode, wait_for, wait_for_tip};

use super::kept::{payment, send, waiting};

fn hex_of(value: &impl serde::Serialize) -> Value {
    json!(hex::encode(encode::encode(value)))
}

/// For each step its broken rule, or else its outcome.
fn steps(node: &TestNode, method: &str, value: &impl serde::Serialize) -> String {
    let report = node.call(method, &[hex_of(value)]);
    let steps = report["steps"].as_array().unwrap().iter();
    let words = steps.map(|step| ["rule", "relay_rule", "outcome"].iter().find_map(|key| step[key].as_str()).unwrap());
    words.collect::<Vec<_>>().join(" ")
}

/// The answer to a proposal, which must also be that of `submitblock`.
fn verdict(node: &TestNode, block: &Block) -> String {
    let proposed = node.call("getblocktemplate", &[json!({"mode": "proposal", "data": hex_of(block)})]);
    assert_eq!(node.call("submitblock", &[hex_of(block)]), proposed);
    proposed.as_str().unwrap_or_default().to_owned()
}

#[test]
fn a_double_spend_names_its_coin_and_spender() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let first = payment(0, 2_000);
    let second = payment(0, 1_000);
    let coin = first.inputs[0].outpoint;
    assert_eq!(node.call("testmempoolaccept", &[json!([hex_of(&first), hex_of(&second)])])[1]["rule"], "IN-01");
    assert_eq!(steps(&node, "checktransaction", &first), "passed passed passed passed passed");
    assert!(waiting(&node).is_empty());

    let txid = send(&node, &first);
    assert_eq!(steps(&node, "checktransaction", &second), "passed passed passed passed replace-by-fee");
    node.generate(1);
    assert_eq!(steps(&node, "checktransaction", &second), "passed IN-01 passed passed");

    let Err(ClientError::Rpc(error)) = node.try_call("sendrawtransaction", &[hex_of(&second)]) else { panic!() };
    let reason = format!("IN-01: double spend: {txid} spent coin {coin} in block 1");
    assert_eq!((error.code, &error.message), (-25, &reason));
    assert_eq!(error.data, Some(json!({"rule": "IN-01", "coin": coin, "spent_by": txid, "spent_at": 1})));

    let list = [json!([hex_of(&second)])];
    assert_eq!(node.call("testmempoolaccept", &list)[0]["reject-reason"], reason);
    assert_eq!(node.call("submitpackage", &list)["tx-results"][second.wtxid().to_string()]["spent_by"], json!(txid));

    let invented = pay_on(&params(), &outputs_of(&second)[0], 1_000);
    assert!(node.refusal("sendrawtransaction", &[hex_of(&invented)]).1.starts_with("IN-01: this node knows no"));
    assert_eq!(steps(&node, "checktransaction", &invented), "passed IN-01 unchecked");

    let mut forged = first;
    forged.inputs[0].witness.signatures.clear();
    assert_eq!(steps(&node, "checktransaction", &forged), "passed passed passed IN-06");
}

#[test]
fn blocks_are_judged_by_content_and_parent() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let mut chain = TestChain::new();
    let first = payment(0, 2_000);
    let second = payment(0, 1_000);
    let both = chain.next().with(first.clone()).with(second.clone()).build();
    let sibling = chain.next().with(second.clone()).build();
    let greedy = chain.next().claim(Amount::MAX_SUPPLY).build();
    let mut block = chain.next().with(first.clone()).build();

    let spent = format!("bad-txns: IN-01: double spend: {} spent coin {}", first.txid(), first.inputs[0].outpoint);
    assert_eq!(verdict(&node, &both), format!("{spent} earlier in this block"));
    assert_eq!(verdict(&node, &block), "");
    chain.offer(&block).unwrap();
    assert_eq!(verdict(&node, &chain.next().with(second.clone()).build()), format!("{spent} in block 1"));

    assert_eq!(steps(&node, "checkblock", &sibling), "passed passed passed");
    assert_eq!(steps(&node, "checkblock", &greedy), "passed passed BLK-06");
    assert_eq!(steps(&node, "checkblock", &params().genesis()), "passed passed passed");

    assert_eq!(verdict(&node, &block), "duplicate");
    block.transactions[1] = second;
    assert!(verdict(&node, &block).starts_with("bad-txnmrklroot: BLK-02"));
    assert_eq!(steps(&node, "checkblock", &block), "passed BLK-02 unchecked");
    assert_eq!(node.tip(), block.hash());
}

#[test]
fn a_sender_is_known_after_it_left() {
    let place = Place::new(&params());
    let first = place.start("first", &[]);
    let second = place.start("second", &["--connect", &first.listen()]);
    let hash = first.generate(1)[0];
    wait_for_tip(&[&second], hash);
    let txid = send(&first, &payment(0, 1_000));
    wait_for("the transaction arrives", || waiting(&second).contains(&txid).then_some(()));

    let ids = [json!([txid, hash])];
    let sent = first.call("getarrivals", &ids);
    let identity = first.call("getnetworkinfo", &[])["node_id"].clone();
    first.stop();

    let received = second.call("getarrivals", &ids);
    for index in 0..2 {
        assert!(sent[index]["time_ms"].is_u64() && sent[index]["peer"].is_null());
        assert_eq!(received[index]["node_id"].as_str().unwrap(), identity);
    }
    assert_eq!(second.refusal("getarrivals", &[json!(vec![txid; 101])]).0, -8);
}
