use std::collections::BTreeMap;

use tally_primitives::hash::Txid;
use tally_primitives::units::FeeRate;
use tally_process::signs;
use tally_rpc::mempool::{MempoolQueue, QueuedBlock, QueuedTransaction};

use super::draw_queue;

/// Each transaction is named after its fee rate, in tenths of a notch a byte.
fn block(rates: impl IntoIterator<Item = u8>) -> QueuedBlock {
    let transaction = |rate: u8| QueuedTransaction {
        txid: Txid::from_bytes([rate; 32]),
        feerate: FeeRate::from_notches_per_kilobyte(100 * u64::from(rate)),
    };
    QueuedBlock::new(rates.into_iter().map(transaction).collect(), 2_500)
}

#[test]
fn the_queue_marks_the_payments_of_people() {
    let blocks = vec![block((100..250).rev()), block([96, 34]), block([30]), block([25, 11, 10])];
    let marked = [(11, "bob -> alice 2"), (10, "alice -> bob 1")];
    let marked = BTreeMap::from(marked.map(|(rate, text)| (Txid::from_bytes([rate; 32]), text.to_owned())));

    let drawing = draw_queue(&MempoolQueue { size: 160, blockcap: Some(2_500), blocks }, &marked).join("\n");

    let expected = "\
160 payments wait. Miners take those first that pay most for each byte.
                            notch/byte
  next block  ■ × 150        25 to 10
  2nd         ■■            9.6 to 3.4
  3rd         ■               3
  4th         ■◆◆           2.5 to 1     ◆ 0b0b0b0b  bob -> alice 2
                                         ◆ 0a0a0a0a  alice -> bob 1
  and 4 more, which --json lists
This node puts only 2500 bytes of payments into a block.";
    assert_eq!(drawing, signs::shown(expected));
}

#[test]
fn payments_without_a_label_keep_their_mark() {
    let marked = (1..=24).map(|rate| (Txid::from_bytes([rate; 32]), "bob -> alice 2".to_owned())).collect();
    let blocks = vec![block((5..=24).rev()), block((1..=4).rev())];

    let drawing = draw_queue(&MempoolQueue { size: 24, blockcap: None, blocks }, &marked).join("\n");

    assert_eq!(drawing.matches("bob -> alice").count(), 20);
    assert!(drawing.contains(&*signs::shown("◆◆◆◆")) && drawing.contains("first 20 of 24"), "{drawing}");
}
