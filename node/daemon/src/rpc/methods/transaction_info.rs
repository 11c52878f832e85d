//! A transaction as the answers show it, alone or as a part of a block.

use tally_node_store::index::records::fee;
use tally_primitives::encode;
use tally_primitives::params::Params;
use tally_primitives::transaction::{Coin, Transaction};
use tally_rpc::transaction::{TransactionInfo, TransactionPlace};

#[derive(Default)]
pub(super) struct Details<'a> {
    pub(super) spent: Option<&'a [Coin]>,
    pub(super) hex: bool,
    pub(super) place: Option<TransactionPlace>,
}

pub(super) fn transaction_info(transaction: &Transaction, params: &Params, details: Details<'_>) -> TransactionInfo {
    let spent = details.spent.filter(|spent| spent.len() == transaction.inputs.len());
    let mut outputs = spent.into_iter().flatten().map(|coin| coin.output);

    TransactionInfo {
        fee: spent.filter(|_| !transaction.is_coinbase()).map(|spent| fee(transaction, spent)),
        hex: details.hex.then(|| hex::encode(encode::encode(transaction))),
        place: details.place,
        ..TransactionInfo::of(transaction, &params.address_prefix, |_| outputs.next())
    }
}
