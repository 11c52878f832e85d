//! A transaction as the answers show it, alone or as a part of a block.

use tally_node_store::index::records::fee;
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::params::Params;
use tally_primitives::transaction::{Coin, Output, Transaction};
use tally_rpc::transaction::{InputInfo, OutputInfo, SpendInfo, TransactionInfo, TransactionPlace};

#[derive(Default)]
pub(super) struct Details<'a> {
    pub(super) spent: Option<&'a [Coin]>,
    pub(super) hex: bool,
    pub(super) place: Option<TransactionPlace>,
}

pub(super) fn transaction_info(transaction: &Transaction, params: &Params, details: Details<'_>) -> TransactionInfo {
    let address = |output: &Output| Address::new(params.address_prefix.clone(), output.lock);
    let describe =
        |n: u32, output: &Output| OutputInfo { value: output.value, n, lock: output.lock, address: address(output) };
    let spent = details.spent.filter(|spent| spent.len() == transaction.inputs.len());
    let vin = if transaction.is_coinbase() {
        vec![InputInfo::Coinbase { coinbase: hex::encode(&transaction.memo) }]
    } else {
        let inputs = transaction.inputs.iter().enumerate();
        let describe = inputs.map(|(index, input)| {
            let coin = spent.and_then(|spent| spent.get(index));
            InputInfo::Spend(Box::new(SpendInfo {
                txid: input.outpoint.txid,
                vout: input.outpoint.index,
                witness: input.witness.clone(),
                prevout: coin.map(|coin| describe(input.outpoint.index, &coin.output)),
            }))
        });
        describe.collect()
    };
    TransactionInfo {
        txid: transaction.txid(),
        hash: transaction.wtxid(),
        version: transaction.version,
        size: transaction.encoded_size() as u64,
        vin,
        vout: (0u32..).zip(&transaction.outputs).map(|(n, output)| describe(n, output)).collect(),
        memo: hex::encode(&transaction.memo),
        fee: spent.filter(|_| !transaction.is_coinbase()).map(|spent| fee(transaction, spent)),
        hex: details.hex.then(|| hex::encode(encode::encode(transaction))),
        place: details.place,
    }
}
