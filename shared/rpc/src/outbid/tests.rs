use serde_json::json;
use tally_primitives::hash::Txid;
use tally_primitives::units::FeeRate;

use super::Outbid;
use crate::mempool::{MempoolEntry, MempoolQueue, QueuedBlock, QueuedTransaction};

const BLOCKS: &[&[u8]] = &[&[96, 50, 34], &[31, 20, 12], &[11, 6]];

/// Each transaction is named after the fee rate of its chunk.
fn txid(rate: u8) -> Txid {
    Txid::from_bytes([rate; 32])
}

fn reason(blocks: &[&[u8]], own_rate: u64, chunk_rate: u8, chunk_size: u64) -> Option<String> {
    let transaction =
        |rate: &u8| QueuedTransaction { txid: txid(*rate), feerate: FeeRate::from_notches_per_byte((*rate).into()) };
    let block = |rates: &&[u8]| QueuedBlock::new(rates.iter().map(transaction).collect(), 2_500);
    let queue = MempoolQueue { size: 50, blockcap: Some(2_500), blocks: blocks.iter().map(block).collect() };

    let chunk_fee = u64::from(chunk_rate) * chunk_size;
    let entry = json!({
        "vsize": 260, "chunksize": chunk_size,
        "fees": { "base": own_rate * 260, "chunk": chunk_fee, "modified": 0, "ancestor": 0, "descendant": 0 },
        "time": 0, "height": 0, "descendantcount": 0, "descendantsize": 0, "ancestorcount": 0, "ancestorsize": 0,
        "wtxid": txid(0), "depends": [], "spentby": [], "bip125-replaceable": true,
    });
    let entry: MempoolEntry = serde_json::from_value(entry).unwrap();
    Outbid::in_queue(&queue, txid(chunk_rate), &entry).map(|outbid| outbid.to_string())
}

#[test]
fn a_payment_behind_the_next_block_learns_why() {
    let expected =
        "Waiting: 4 payments pay more than its 20 notch/byte.\nThe next block is full, and takes 34 or more.";
    assert_eq!(reason(BLOCKS, 20, 20, 260).unwrap(), expected);
    assert_eq!(reason(BLOCKS, 34, 34, 260), None);
    assert_eq!(reason(BLOCKS, 1, 96, 480), None);
}

#[test]
fn the_count_beyond_the_listed_blocks_is_a_minimum() {
    let reason = reason(BLOCKS, 1, 1, 260).unwrap();
    assert!(reason.starts_with("Waiting: at least 8 payments pay more than its 1 notch/byte."), "{reason}");
}

#[test]
fn parents_and_size_are_named_as_reasons() {
    let expected = "Waiting: 2 payments pay more than its 14 notch/byte.\n\
                    It pays 90 itself, but miners count it with its unconfirmed parents.\n\
                    The next block has no room left for its 2996 bytes.";
    assert_eq!(reason(&[&[27, 15, 11], &[14], &[10, 6]], 90, 14, 2_996).unwrap(), expected);
}
