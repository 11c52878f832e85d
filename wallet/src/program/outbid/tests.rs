use tally_primitives::hash::Txid;
use tally_primitives::units::{FeeRate, Height};
use tally_rpc::mempool::{MempoolQueue, QueuedBlock, QueuedTransaction};

use super::{FeeAdvice, Outbid};
use crate::program::Notices;

/// Each transaction is named after its fee rate.
fn txid(rate: u8) -> Txid {
    Txid::from_bytes([rate; 32])
}

fn queue(blocks: &[&[u8]]) -> MempoolQueue {
    let transaction = |rate: &u8| QueuedTransaction::new(txid(*rate), FeeRate::from_notches_per_byte((*rate).into()));
    let block = |rates: &&[u8]| QueuedBlock::new(rates.iter().map(transaction).collect(), 2_500);
    MempoolQueue::new(50, Some(2_500), blocks.iter().map(block).collect())
}

fn reason(rate: u8) -> Option<String> {
    let queue = queue(&[&[96, 50, 34], &[31, 20, 12], &[11, 6]]);
    Outbid::in_queue(&queue, txid(rate), FeeRate::from_notches_per_byte(rate.into()), 260)
        .map(|outbid| outbid.describe())
}

#[test]
fn a_payment_behind_the_next_block_learns_why() {
    let expected =
        "Waiting: 4 payments pay more than its 20 notch/byte.\nThe next block is full, and takes 34 or more.";
    assert_eq!(reason(20).unwrap(), expected);
    assert_eq!(reason(34), None);
    assert_eq!(reason(96), None);
}

#[test]
fn the_count_beyond_the_listed_blocks_is_a_minimum() {
    assert!(reason(1).unwrap().starts_with("Waiting: at least 8 payments pay more than its 1 notch/byte."));
}

#[test]
fn a_large_payment_must_beat_the_highest_rate() {
    let queue = queue(&[&[27, 15, 11], &[14], &[10, 6]]);
    let outbid = Outbid::in_queue(&queue, txid(14), FeeRate::from_notches_per_byte(14), 2_996).unwrap();

    assert!(outbid.describe().ends_with("It is so large that it must pay most of all: more than 27."));
    assert_eq!(outbid.options(), " --fee-rate 54");
}

#[test]
fn light_mode_advises_a_fee_rate_once() {
    let notices = Notices::default();
    let mut advice = FeeAdvice::new(&notices, Some("wallet".to_owned()));
    let mut said_at = |height| notices.collect(|| advice.check_without_mempool(txid(1), Height::new(height))).1;

    assert!(said_at(10).is_empty());
    assert!(said_at(12).is_empty());
    assert_eq!(said_at(13)[1], "To pay more: `wallet bump 01010101 --fee-rate RATE`");
    assert!(said_at(14).is_empty());
}
