//! Queries on more data than their limits: each finds what the chain has, or says where it has stopped.

use serde_json::json;
use tally_node_core::testing::{self, BlockBuilder, allocations, branch_on, key, lock_of, outputs_of, params, pay_on};
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{Input, Output, Transaction};
use tally_primitives::units::Height;
use tally_testing::node::{Place, somebody};

use super::{FEE, data, html, pay, pay_with_fee, send, start, submit};

#[test]
#[ignore = "long"]
fn eight_digits_find_an_old_transaction() {
    let place = Place::new(&params());
    let node = start(&place);

    // One coin that needs no signature is passed on 12,000 times.
    let witness = Witness { policy: SpendingPolicy::After(Height::new(1)), signatures: vec![], preimages: vec![] };
    let pass_on = |last: &Transaction| {
        let input = Input { outpoint: last.outpoint(0), witness: witness.clone() };
        Some(Transaction::new(vec![input], last.outputs.clone()))
    };
    let all: Vec<_> = std::iter::successors(Some(pay(0, witness.policy.hash(), b"")), pass_on).take(12_000).collect();

    let mut parent = params().genesis().header;
    for (height, part) in (0..).zip(all.chunks(4_000)) {
        let empty = BlockBuilder::on(&params(), &parent, Height::new(height));
        let block = part.iter().cloned().fold(empty, BlockBuilder::with).build();
        submit(&node, &block);
        parent = block.header;
    }
    node.generate(101);

    let last_in_index = all.iter().map(Transaction::txid).max().unwrap();
    let found = node.call("search", &[json!(last_in_index.to_string()[..8])]);
    assert_eq!(found, json!([{ "kind": "transaction", "id": last_in_index }]));
}

#[test]
#[ignore = "long"]
fn an_old_leaf_is_found_from_its_blocks_page() {
    let place = Place::new(&params());
    let node = start(&place);
    let [beyond, within] = [0, 1].map(|coin| pay(coin, lock_of(&key(5)), b""));
    let blocks = [&beyond, &within].map(|payment| {
        send(&node, payment);
        node.generate(1)[0]
    });
    for _ in 0..5 {
        node.generate(1_000);
    }

    assert_eq!(node.call("search", &[json!(within.wtxid())])[0]["id"], json!(within.txid()));

    let (_, message) = node.refusal("search", &[json!(beyond.wtxid())]);
    assert!(message.contains("searched only the last 5001 blocks"), "{message}");

    let found = data(&node, &format!("/search?q={}&block={}", beyond.wtxid(), blocks[0]));
    assert_eq!(found["path"], format!("/tx/{}", beyond.txid()));
}

#[test]
fn a_search_names_its_limit_of_stale_blocks() {
    let place = Place::new(&params());
    let node = start(&place);
    let stale = branch_on(&params(), &params().genesis().header, Height::GENESIS, 101, 1);
    node.generate(102);
    stale.iter().for_each(|block| submit(&node, block));

    for block in [&stale[0], &stale[49], &stale[51]] {
        let reward = block.transactions[0].txid();
        assert_eq!(node.call("gettransactionfate", &[json!(reward)])["status"]["status"], "dropped_reward");
    }

    let middle = stale[50].transactions[0].txid().to_string();
    for (method, text) in [("search", &middle[..12]), ("search", &middle), ("gettransactionfate", &middle)] {
        let (_, message) = node.refusal(method, &[json!(text)]);
        assert!(message.contains("searched only 100 of its blocks"), "{message}");
    }
}

#[test]
fn each_block_has_its_own_position_of_a_transaction() {
    let place = Place::new(&params());
    let node = start(&place);
    let [payment, other] = [0, 1].map(|coin| pay(coin, lock_of(&key(5)), b""));
    let first = || BlockBuilder::on(&params(), &params().genesis().header, Height::GENESIS);
    let active = first().with(payment.clone()).build();
    let stale = first().with(other).with(payment.clone()).build();
    submit(&node, &active);
    submit(&node, &stale);

    for (block, position) in [(active, 1), (stale, 2)] {
        let shown = data(&node, &format!("/tx/{}?block={}", payment.txid(), block.hash()));
        assert_eq!(shown["place"]["position"], position);
    }
}

#[test]
fn a_replacement_is_found_at_a_busy_address() {
    let place = Place::new(&params());
    let node = start(&place);
    let many = testing::split(&params(), &allocations(&params())[1], 30, FEE);
    send(&node, &many);
    node.generate(1);
    for coin in outputs_of(&many) {
        send(&node, &pay_on(&params(), &coin, FEE));
    }
    node.generate(1);

    let replaced = send(&node, &pay(0, lock_of(&key(5)), b""));
    let winner = send(&node, &pay_with_fee(0, lock_of(&key(6)), b"", 4 * FEE));
    node.generate(1);
    assert_eq!(node.call("getlosttransaction", &[json!(replaced)])["replaced_by"], json!(winner));
}

#[test]
fn an_address_counts_all_its_unconfirmed_transactions() {
    let place = Place::new(&params());
    let node = start(&place);
    let many = testing::split(&params(), &allocations(&params())[0], 51, FEE);
    send(&node, &many);
    node.generate(1);
    for coin in outputs_of(&many) {
        let output = Output { lock: somebody().lock, ..pay_on(&params(), &coin, FEE).outputs[0] };
        send(&node, &testing::spend(&params(), &testing::rich_key(), &[coin], vec![output]));
    }

    let page = html(&node, &format!("/address/{}", somebody()));
    assert!(page.contains("The newest 50 of 51 transactions."), "{page}");
}
