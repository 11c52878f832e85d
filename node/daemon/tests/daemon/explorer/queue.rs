//! The pages while blocks are full, compared with the blocks that follow.

use serde_json::json;
use tally_node_core::testing::{allocations, outputs_of, params, pay_on};
use tally_testing::node::Place;

use super::{data, html, send, start};

#[test]
fn the_mempool_page_predicts_the_next_blocks() {
    let place = Place::new(&params());
    let node = start(&place);
    node.call("setblockcap", &[json!(3 * 220)]);

    let pay_at = |coin: usize, rate: u64| pay_on(&params(), &allocations(&params())[coin], rate * 220);
    let parent = pay_at(0, 1);
    let child = pay_on(&params(), &outputs_of(&parent)[0], 99 * 220);
    let last = pay_at(1, 5);
    for payment in [&parent, &child, &last, &pay_at(2, 20), &pay_at(3, 30)] {
        send(&node, payment);
    }

    let reason = "4 payments pay more than its 5 notch/byte.\nThe next block is full, and takes 30 or more.";
    assert!(html(&node, &format!("/tx/{}", last.txid())).contains(reason));
    assert!(data(&node, &format!("/tx/{}", parent.txid()))["outbid"].is_null());

    let page = data(&node, "/mempool");
    let rows = page["top"].as_array().unwrap();
    assert_eq!([&rows[0]["rate"], &rows[0]["chunk_rate"]], [1_000, 50_000]);

    for (number, hash) in (1..).zip(node.generate(2)) {
        let mined = node.call("getblock", &[json!(hash)])["tx"].take();
        let predicted = rows.iter().filter(|row| row["queued_block"] == number).map(|row| row["txid"].clone());
        assert_eq!(Vec::from_iter(predicted), mined.as_array().unwrap()[1..]);
    }
}
