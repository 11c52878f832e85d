//! `/forks` and `getforks`: both sides of a fork, and the payments of the branch that lost.

use serde_json::json;
use tally_node_core::testing::{self, BlockBuilder, allocations, branch_on, key, lock_of, outputs_of, params, pay_on};
use tally_primitives::block::Block;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_testing::node::{Place, TestNode};

use super::{FEE, data, find, html, pay, start, submit, words};

/// Submits a branch after genesis, whose first block has these payments.
fn submit_branch(node: &TestNode, number: u64, length: u32, payments: &[Transaction]) -> Vec<Block> {
    let empty = BlockBuilder::on(&params(), &params().genesis().header, Height::GENESIS).extra(number);
    let first = payments.iter().cloned().fold(empty, BlockBuilder::with).build();
    let others = branch_on(&params(), &first.header, Height::new(1), length - 1, number);

    let blocks = [vec![first], others].concat();
    for block in &blocks {
        submit(node, block);
    }
    blocks
}

#[test]
fn a_fork_ends_with_the_block_that_decided() {
    let place = Place::new(&params());
    let node = start(&place);
    assert!(html(&node, "/forks").contains("This node has seen no fork"));
    let lost = submit_branch(&node, 1, 3, &[]);
    let won = submit_branch(&node, 2, 24, &[]);

    let page = html(&node, "/forks");
    for block in lost.iter().chain(&won[..4]) {
        assert!(page.contains(&format!("href=\"/block/{}\"", block.hash())), "{page}");
    }
    assert!(!page.contains(&won[4].hash().to_string()));

    let page = words(&page);
    let parts = [
        "After block 0: 4 blocks against 3",
        "4 blocks with 8 hashes of work the active chain, with 20 more blocks since",
        "3 blocks with 6 hashes of work the other branch: dropped",
    ];
    assert!(parts.iter().all(|part| page.contains(part)), "{page}");
    assert_eq!(data(&node, "/forks")["forks"], node.call("getforks", &[]));
}

#[test]
fn each_dropped_payment_has_its_fate() {
    let place = Place::new(&params());
    let node = start(&place);
    let [confirmed, waiting] = [0, 1].map(|coin| pay(coin, lock_of(&key(5)), b""));
    let lost = pay(2, lock_of(&key(5)), b"");
    let child = testing::spend(&params(), &key(5), &outputs_of(&lost), lost.outputs.clone());
    let double_spend = pay(2, lock_of(&key(6)), b"");

    submit_branch(&node, 1, 1, &[confirmed.clone(), waiting.clone(), lost.clone(), child.clone()]);
    let won = submit_branch(&node, 2, 2, &[confirmed.clone(), double_spend.clone()]);

    let fork = &data(&node, "/forks")["forks"]["newest"][0];
    let fate = |payment: &Transaction| &find(&fork["payments"], "txid", &json!(payment.txid()))["fate"];
    assert_eq!(*fate(&confirmed), json!({ "status": "confirmed", "block": won[0].hash(), "height": 1 }));
    assert_eq!(*fate(&waiting), json!({ "status": "waiting" }));
    assert_eq!(*fate(&child), json!({ "status": "no_coin" }));
    assert_eq!(fate(&lost)["winner"]["txid"], json!(double_spend.txid()));

    let page = words(&html(&node, "/forks"));
    assert!(page.contains("is lost : a double spend in block 1 of the active chain"), "{page}");

    let home = data(&node, "/");
    let states = Vec::from_iter(home["payments"].as_array().unwrap().iter().map(|row| row["status"].clone()));
    assert_eq!(states, ["waiting", "confirmed", "confirmed", "lost", "lost"]);

    node.generate(1);
    let fork = &data(&node, "/forks")["forks"]["newest"][0];
    assert_eq!(find(&fork["payments"], "txid", &json!(waiting.txid()))["fate"]["height"], 3);
}

#[test]
fn a_tie_has_no_loser() {
    let place = Place::new(&params());
    let node = start(&place);
    submit_branch(&node, 1, 2, &[pay(0, lock_of(&key(5)), b"")]);
    submit_branch(&node, 2, 2, &[pay(0, lock_of(&key(6)), b"")]);

    let page = words(&html(&node, "/forks"));
    assert!(page.contains("a tie, 2 blocks against 2") && page.contains("is in conflict"), "{page}");
    assert!(["lost", "dropped", "reward"].iter().all(|word| !page.contains(word)), "{page}");
    assert_eq!(data(&node, "/")["payments"].as_array().unwrap().len(), 1);
}

#[test]
fn a_shared_block_follows_its_best_branch() {
    let place = Place::new(&params());
    let node = start(&place);
    submit_branch(&node, 1, 3, &[pay(0, lock_of(&key(5)), b"")]);
    let tying = submit_branch(&node, 2, 3, &[pay(0, lock_of(&key(6)), b"")]);
    submit(&node, &BlockBuilder::on(&params(), &tying[0].header, Height::new(1)).extra(3).build());

    let page = words(&html(&node, "/forks"));
    assert!(page.contains("3 blocks against 2") && !page.contains("is lost"), "{page}");
}

#[test]
fn an_unchecked_payment_is_not_on_the_home_page() {
    let place = Place::new(&params());
    let node = start(&place);
    submit_branch(&node, 1, 2, &[pay(0, lock_of(&key(5)), b"")]);
    let mut forged = pay(0, lock_of(&key(5)), b"");
    forged.outputs[0].lock = lock_of(&key(6));
    submit_branch(&node, 2, 1, &[forged]);

    assert!(html(&node, "/forks").contains("payments from there on may be forged"));
    assert_eq!(data(&node, "/")["payments"].as_array().unwrap().len(), 1);
}

#[test]
fn a_fork_says_what_it_has_not_read() {
    let place = Place::new(&params());
    let node = start(&place);
    let split = testing::split(&params(), &allocations(&params())[0], 14, FEE);
    let children = outputs_of(&split).into_iter().map(|coin| pay_on(&params(), &coin, FEE));
    submit_branch(&node, 1, 54, &[]);
    submit_branch(&node, 2, 53, &Vec::from_iter(std::iter::once(split).chain(children)));

    let page = words(&html(&node, "/forks"));
    let parts =
        ["never active on this node", "lack 5 more payments", "could not look at the payments of 3 blocks", "+50"];
    assert!(parts.iter().all(|part| page.contains(part)), "{page}");
    assert!(!page.contains("lost"), "each of these payments could still be confirmed: {page}");
}

#[test]
fn older_branches_are_only_listed() {
    let place = Place::new(&params());
    let node = start(&place);
    node.generate(3);
    let oldest = submit_branch(&node, 0, 1, &[]);
    for number in 1..=10 {
        submit_branch(&node, number, 2, &[]);
    }

    let page = html(&node, "/forks");
    let (drawn, listed) = page.split_once("Other branches").unwrap();
    assert!(drawn.contains("This node has seen 11 forks"));
    assert_eq!(drawn.matches("3 blocks against 2").count(), 10);
    assert!(listed.contains(&oldest[0].hash().to_string()));
}
