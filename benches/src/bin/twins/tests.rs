use std::fs;

use tally_benches::payments::Size;
use tally_primitives::block::Header;
use tally_primitives::hash::BlockHash;
use tempfile::TempDir;

use super::bitcoin::{Bitcoin, GENESIS, TARGET, height_script};
use super::ledger;
use super::plan::Plan;

#[test]
fn the_regtest_genesis_block_has_its_known_hash() {
    let header = Header {
        version: 1,
        prev_block: BlockHash::ZERO,
        merkle_root: "4a5e1e4baab89f3a32518a88c31bc87f618f76673e2cc77ab2127b7afdeda33b".parse().unwrap(),
        time: 1_296_688_602,
        bits: TARGET,
        nonce: 2,
    };
    assert_eq!(header.hash().to_string(), GENESIS);
}

/// The highest bit of a script's number is its sign, so 128 needs two bytes.
#[test]
fn heights_are_numbers_of_a_script() {
    for (height, script) in [
        (1, "5100"),
        (16, "6000"),
        (17, "0111"),
        (127, "017f"),
        (128, "028000"),
        (255, "02ff00"),
        (256, "020001"),
        (32_767, "02ff7f"),
        (32_768, "03008000"),
    ] {
        assert_eq!(hex::encode(height_script(height)), script, "{height}");
    }
}

/// The Python library btclib 2026.10.24 has verified the chains with these tips: blocks, commitments, amounts, and each signature with its script engine.
/// A hash commits to everything before it, so any other byte would give another one. After an intended change, verify the chains again.
#[test]
fn another_library_accepts_this_bitcoin_chain() {
    let plan = Plan::new(Size { inputs: 60, per_block: 20, payments: 12 }, 7).unwrap();
    let directory = TempDir::new().unwrap();
    ledger::write(Bitcoin::new().unwrap(), &plan, directory.path()).unwrap();
    for (file, tip) in [
        ("chain", "518fc715e9ba490abf808adbd1e96784b0c8aa6f24db4f342a8b6623da50b6e2"),
        ("relay", "71b8df02da254b99b60109df7744a8a37c2e1f2da8f57edfa9f0c3f447139e16"),
    ] {
        let blocks = fs::read_to_string(directory.path().join(file)).unwrap();
        let block = hex::decode(blocks.lines().last().unwrap()).unwrap();
        let header = Header::from_bytes(block.first_chunk().unwrap());
        assert_eq!(header.hash().to_string(), tip, "{file}");
    }
}
