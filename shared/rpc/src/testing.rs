//! Blocks that tests mine themselves, on a network where one hash is enough. Only with the feature `testing`.

use std::iter;

use tally_primitives::block::Block;
use tally_primitives::encode::decode_hex;
use tally_primitives::hash::{LockHash, MerkleRoot};
use tally_primitives::transaction::{MAX_ENCODED_SIZE, Output, Transaction};
use tally_primitives::units::{Amount, FeeRate};

use crate::client::Client;
use crate::mining::TemplateTransaction;

/// Mines a block without the transactions whose fee rate is below `rate`, and without those that depend on them, so
/// that a payment stays unconfirmed while the chain grows. The reward goes to `lock`.
pub fn mine_above(client: &Client, rate: FeeRate, lock: LockHash) {
    let template = client.block_template(None).expect("the node makes a template");
    let pays = |transaction: &&TemplateTransaction| {
        // A transaction that was replaced a moment ago has no entry any more.
        let entry = client.mempool_entry(&transaction.txid);
        entry
            .is_ok_and(|entry| entry.fees.chunk >= rate.fee_for(usize::try_from(entry.chunksize).unwrap_or(usize::MAX)))
    };
    let (taken, left_out): (Vec<_>, Vec<_>) = template.transactions.iter().partition(pays);
    let lost = Amount::checked_sum(left_out.iter().map(|transaction| transaction.fee));
    let value = lost.and_then(|lost| template.coinbasevalue.checked_sub(lost)).expect("fees are part of the reward");
    let coinbase = Transaction::coinbase(template.height, b"above", vec![Output { value, lock }]);
    let taken = taken.iter().map(|taken| decode_hex(&taken.data, MAX_ENCODED_SIZE).expect("a transaction"));
    let header = template.header(MerkleRoot::ZERO);
    let mut block = Block { header, transactions: iter::once(coinbase).chain(taken).collect() };
    block.mine().expect("the target is easy");
    let refused = client.submit_block(&hex::encode(block.to_bytes())).expect("the node answers");
    assert_eq!(refused, None);
}
