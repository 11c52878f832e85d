//! Stage 6: others learn from the student's node. Here real nodes are its peers, and know nobody else.

use tally_primitives::block::Header;
use tally_primitives::hash::BlockHash;
use tally_wire::{InventoryItem, Message};

use super::{Answered, Question, question};
use crate::chain::{COIN, Chain, less, output, signed};
use crate::exam::{After, Exam, Honest, Problem, wrong};

pub const QUESTIONS: &[Question] = &[
    question("it sends the headers after the first hash of a locator that it knows", locators),
    question("it sends blocks, and says which ones it does not have", blocks),
    question("a fresh node gets the whole chain from it", fresh),
    question("a new block reaches a node that knows only yours", passes_blocks),
    question("a payment finds its way through your node, in both directions", passes_payments),
];

fn locators(exam: &mut Exam) -> Answered {
    let chain = exam.base(12)?;
    let hash = |height: usize| chain.blocks()[height].hash();
    let unknown = BlockHash::from_bytes([8; 32]);
    let mut peer = exam.call()?;
    let tip = chain.blocks().len() - 1;
    let cases = [
        ("the hashes of blocks 7 and 3", vec![hash(7), hash(3)], BlockHash::ZERO, 8, tip),
        ("an unknown hash and that of block 5", vec![unknown, hash(5)], BlockHash::ZERO, 6, tip),
        ("only an unknown hash", vec![unknown], BlockHash::ZERO, 1, tip),
        ("the hash of block 2, and the one of block 6 as the end", vec![hash(2)], hash(6), 3, 6),
    ];
    for (what, locator, stop, first, last) in cases {
        let sent = format!("GetHeaders with {what}");
        let expected = format!("Headers with those of blocks {first} to {last}");
        peer.send(&Message::GetHeaders { locator, stop });
        let headers = |message: &Message| match message {
            Message::Headers(headers) => Some(headers.iter().map(Header::hash).collect::<Vec<_>>()),
            _ => None,
        };
        let found = peer.expect(headers).after(&sent, &expected)?;
        if found != (first..=last).map(hash).collect::<Vec<_>>() {
            let known = |wanted: &BlockHash| chain.blocks().iter().position(|block| block.hash() == *wanted);
            let ends = [found.first(), found.last()]
                .map(|hash| hash.and_then(known).map_or("?".to_owned(), |height| height.to_string()));
            let came = format!("{} headers, from that of block {} to that of block {}", found.len(), ends[0], ends[1]);
            return Err(wrong(&sent, &came, &expected));
        }
    }
    Ok(())
}

fn blocks(exam: &mut Exam) -> Answered {
    let chain = exam.base(5)?;
    let mut peer = exam.call()?;
    let unknown = InventoryItem::Block(BlockHash::from_bytes([8; 32]));
    peer.send(&Message::GetData(vec![InventoryItem::Block(chain.blocks()[3].hash()), unknown]));
    let sent = "GetData for block 3 and for one that does not exist";
    let (mut has_block, mut has_answer) = (false, false);
    let both = |message: &Message| {
        has_block |= matches!(message, Message::Block(block) if *block == chain.blocks()[3]);
        has_answer |= *message == Message::NotFound(vec![unknown]);
        (has_block && has_answer).then_some(())
    };
    peer.expect(both).after(sent, "Block with the one, and NotFound with the other")
}

fn fresh(exam: &mut Exam) -> Answered {
    let chain = exam.base(60)?;
    let empty = chain.up_to(0);
    let node = exam.node(&[exam.address()], &empty)?;
    let is_there = || node.client.best_block_hash().is_ok_and(|tip| tip == chain.tip());
    exam.until("a real node without blocks, which calls yours", "it gets all 60 blocks from your node", is_there)
}

/// Two real nodes that know each other only through the student's.
fn strangers(exam: &mut Exam, chain: &Chain) -> Result<(Honest, Honest), Problem> {
    let yours = exam.address();
    let (one, other) = (exam.node(&[yours], chain)?, exam.node(&[yours], chain)?);
    for node in [&one, &other] {
        let connected = || node.client.connection_count().is_ok_and(|count| count > 0);
        exam.until("two real nodes, which call yours", "your node answers both", connected)?;
    }
    Ok((one, other))
}

fn passes_blocks(exam: &mut Exam) -> Answered {
    let chain = exam.base(5)?;
    let (one, other) = strangers(exam, &chain)?;
    let (address, sent) = (exam.address_of(&signed()), "a block that a real node mines, connected only to yours");
    for (from, to) in [(&one, &other), (&other, &one)] {
        let mined = from.client.generate(1, &address).map_err(|error| wrong(sent, &error.to_string(), "a block"))?;
        let arrived = || to.client.best_block_hash().is_ok_and(|tip| mined.last() == Some(&tip));
        exam.until(sent, "another real node gets it from yours", arrived)?;
    }
    Ok(())
}

fn passes_payments(exam: &mut Exam) -> Answered {
    let chain = exam.base(5)?;
    let (one, other) = strangers(exam, &chain)?;
    let sent = "a payment to a real node, connected only to yours";
    for (from, to) in [(&one, &other), (&other, &one)] {
        let payment = chain.pay(&[exam.coin()], vec![output(less(COIN, 100_000), &signed())]);
        let bytes = hex::encode(tally_primitives::encode::encode(&payment));
        let txid = from.client.send_raw_transaction(&bytes);
        let txid = txid.map_err(|error| wrong(sent, &error.to_string(), "a payment"))?;
        let arrived = || to.client.mempool_ids().is_ok_and(|ids| ids.contains(&txid));
        exam.until(sent, "another real node gets it from yours", arrived)?;
    }
    Ok(())
}
