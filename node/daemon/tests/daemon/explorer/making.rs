//! The page of a block shows how it is made. Each value is computed again here, from the block.

use serde_json::json;
use tally_node_core::testing::{self, BlockBuilder, allocations, outputs_of, params, pay_on};
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::{MerkleRoot, sha256d};
use tally_primitives::units::Height;
use tally_testing::node::{Place, TestNode};

use super::{FEE, data, html, start, submit, words};

/// Submits block 1, with this many transactions.
fn block_with(node: &TestNode, transactions: usize) -> Block {
    let params = params();
    let split = testing::split(&params, &allocations(&params)[0], 30, FEE);
    let payments = outputs_of(&split).into_iter().map(|coin| pay_on(&params, &coin, FEE));
    let payments = std::iter::once(split).chain(payments).take(transactions - 1);

    let empty = BlockBuilder::on(&params, &params.genesis().header, Height::GENESIS);
    let block = payments.fold(empty, BlockBuilder::with).build();
    submit(node, &block);
    block
}

fn rows_of(block: &Block) -> Vec<Vec<MerkleRoot>> {
    let mut rows = vec![Vec::from_iter(block.wtxids().iter().map(|leaf| MerkleRoot::from_bytes(leaf.to_bytes())))];
    while let Some(row) = rows.last().filter(|row| row.len() > 1) {
        let pairs = row.chunks(2).map(|pair| [pair[0].to_bytes(), pair[pair.len() - 1].to_bytes()].concat());
        rows.push(pairs.map(|pair| MerkleRoot::from_bytes(sha256d(&pair))).collect());
    }
    rows
}

#[test]
fn the_tree_has_every_hash() {
    let place = Place::new(&params());
    let node = start(&place);

    for (transactions, copies) in [(1, 0), (2, 0), (3, 1), (5, 2), (8, 0)] {
        let block = block_with(&node, transactions);
        let path = format!("/block/{}", block.hash());
        let rows = rows_of(&block);
        assert_eq!(data(&node, &path)["body"]["merkle_tree"], json!({ "rows": rows, "transactions_per_hash": 1 }));

        let page = words(&html(&node, &path));
        for hash in rows.concat() {
            assert!(page.contains(&format!("{}…", &hash.to_string()[..8])), "{transactions}: no {hash} in {page}");
        }
        assert_eq!(page.matches("paired with itself").count(), copies, "{page}");
        assert_eq!(page.contains("that hash is the Merkle root"), transactions == 1);
    }
}

#[test]
fn the_search_finds_every_hash_of_the_tree() {
    let place = Place::new(&params());
    let node = start(&place);
    let active = block_with(&node, 3);
    let stale = block_with(&node, 5);
    node.generate(1);

    for block in [&active, &stale] {
        let rows = rows_of(block);
        let leaves = rows[0].iter().zip(&block.transactions).map(|(leaf, each)| (leaf, format!("/tx/{}", each.txid())));
        let top = rows[rows.len() - 2..].iter().flatten();

        for (hash, path) in leaves.chain(top.map(|hash| (hash, format!("/block/{}", block.hash())))) {
            let whole = hash.to_string();
            for text in [format!("{}%E2%80%A6", &whole[..8]), whole] {
                assert_eq!(data(&node, &format!("/search?q={text}"))["path"], path, "{text}");
            }
        }
    }

    // Both blocks begin with the same two transactions, so the page of each tells the search where to look first.
    let page = html(&node, &format!("/block/{}", stale.hash()));
    assert!(page.contains(&format!("name=\"block\" value=\"{}\"", stale.hash())), "{page}");
    let shared = rows_of(&active)[1][0];
    let found = data(&node, &format!("/search?q={shared}&block={}", stale.hash()));
    assert_eq!(found["path"], format!("/block/{}", stale.hash()));
}

#[test]
fn a_large_tree_shows_its_top() {
    let place = Place::new(&params());
    let node = start(&place);
    let block = block_with(&node, 27);

    let tree = json!({ "rows": rows_of(&block)[2..], "transactions_per_hash": 4 });
    assert_eq!(data(&node, "/block/1")["body"]["merkle_tree"], tree);

    let page = words(&html(&node, "/block/1"));
    assert_eq!(page.matches("4 transactions from no.").count(), 6, "{page}");
    assert!(page.contains("3 transactions from no. 24"), "{page}");
}

/// Half of all hashes meet the target of this network, so both kinds of neighbours occur.
#[test]
fn the_header_is_hashed_with_three_nonces() {
    let place = Place::new(&params());
    let node = start(&place);
    let mut kinds = Vec::new();

    for block in (1..=8).map(|transactions| block_with(&node, transactions)) {
        let path = format!("/block/{}", block.hash());
        let page = words(&html(&node, &path));
        let bytes = block.header.to_bytes();
        assert_eq!(data(&node, &path)["header_hex"], hex::encode(bytes));
        for field in [0..4, 4..36, 36..68, 68..72, 72..76, 76..80] {
            assert!(page.contains(&format!(" {} ", hex::encode(&bytes[field]))), "{page}");
        }

        let page = page.replace(' ', "");
        for nonce in [block.header.nonce.wrapping_sub(1), block.header.nonce + 1] {
            let hash = Header { nonce, ..block.header }.hash();
            let is_low = params().target_limit().is_met_by(&hash);
            let verdict = if is_low { "✓lowenoughtoo" } else { "✗toohigh" };
            assert!(page.contains(&format!("nonce{nonce}{hash}{verdict}")), "{page}");
            kinds.push(is_low);
        }
        assert!(page.contains(&format!("nonce{}{}✓lowenough:", block.header.nonce, block.hash())), "{page}");
    }
    assert!(kinds.contains(&true) && kinds.contains(&false));

    let genesis = words(&html(&node, "/block/0"));
    assert!(genesis.contains("hashes are shown with their bytes reversed"), "{genesis}");
    assert!(genesis.contains("needs no proof of work") && !genesis.contains("too high"), "{genesis}");
}

#[test]
fn blocks_of_one_height_link_to_each_other() {
    let place = Place::new(&params());
    let node = start(&place);
    let [active, stale] = [1, 2].map(|transactions| block_with(&node, transactions).hash());
    node.generate(1);

    assert_eq!(data(&node, "/block/1")["same_height"], json!([{ "hash": stale, "active": false }]));
    assert_eq!(data(&node, "/block/2")["same_height"], json!([]));
    assert!(html(&node, "/block/1").contains(&format!("href=\"/block/{stale}\"")));
    assert!(html(&node, &format!("/block/{stale}")).contains(&format!("href=\"/block/{active}\"")));
}
