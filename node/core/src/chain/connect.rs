//! Connecting a block to the UTXO set, and disconnecting it again.
//!
//! The UTXO set holds every output that nobody has spent yet. A block takes coins out of it and puts new ones in. The
//! two functions here say what a block does to the set; they change nothing themselves, so a block can be tried out
//! (a miner's proposal) as well as connected (`activate`).

use std::sync::Arc;

use tally_consensus::block::{check_coinbase_value, check_filter_commitments};
use tally_consensus::error::RuleError;
use tally_consensus::inputs::{InputContext, check_amounts, check_coin_exists, check_witnesses_with};
use tally_consensus::subsidy::subsidy;
use tally_primitives::block::Block;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::spending::Verify;
use tally_primitives::transaction::{Coin, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};

use crate::chain::coins::change_coin;
use crate::chain::ids::BlockIds;
use crate::chain::store::{BlockUndo, CoinChanges};

/// What a block does to the UTXO set.
#[derive(Debug)]
pub struct Connected {
    /// The coins that leave the set and those that enter it. A coin that is made and spent within the block is not
    /// among them.
    pub changes: CoinChanges,
    /// The coins that the block spent. A block only names them, and nothing else remembers them once they are spent:
    /// without this copy [`disconnect_block`] could not bring them back.
    pub undo: Arc<BlockUndo>,
}

/// What the chain below a block says about it. `load` looks it up.
#[derive(Debug)]
pub struct Below {
    /// With the block's height.
    pub context: InputContext,
    /// What the UTXO set has for each of the block's inputs, in their order.
    pub coins: Vec<Option<Coin>>,
    /// The filter commitment that the block may have; `None` if nothing is asked of it.
    pub filter_commitment: Option<FilterCommitment>,
}

/// Connects a block to the coins below it, by the rules about money, IN-01 to IN-03 and BLK-06, and by BLK-07.
///
/// Signatures (IN-04 to IN-07) are still to be checked afterwards, with [`check_witnesses_at`]. They take most of
/// the time and need no order, so the node checks them on all processors.
///
/// # Errors
/// The first rule that is broken.
pub fn connect_block(params: &Params, block: &Block, ids: &BlockIds, below: Below) -> Result<Connected, RuleError> {
    let height = below.context.height;
    let mut coins = below.coins.into_iter();
    let mut changes = CoinChanges::default();
    changes.reserve(coin_operations(block));
    let mut undo = BlockUndo::default();
    let mut fees = Amount::ZERO;

    for (transaction, txid) in block.transactions.iter().zip(&ids.txids) {
        if !transaction.is_coinbase() {
            let mut spent = Vec::with_capacity(transaction.inputs.len());
            for (input, coin) in transaction.inputs.iter().zip(&mut coins) {
                spent.push(spend_coin(&mut changes, input.outpoint, coin)?);
            }
            // Freshly mined coins must wait (IN-02), and no payment pays out more than it spends (IN-03).
            let fee = check_amounts(transaction, &spent, &below.context)?;
            // Each fee is a part of coins that exist, so their sum cannot pass the supply.
            fees = fees.checked_add(fee).unwrap_or(fees);
            undo.spent.push(spent);
        }
        for (outpoint, coin) in coins_made_by(transaction, *txid, height) {
            change_coin(&mut changes, outpoint, None, Some(coin));
        }
    }

    if let Some(coinbase) = block.transactions.first() {
        // The miner gets the subsidy and the fees, and no more (BLK-06).
        check_coinbase_value(coinbase, subsidy(params, height), fees)?;
        if let Some(expected) = below.filter_commitment {
            check_filter_commitments(coinbase, expected)?;
        }
    }
    Ok(Connected { changes, undo: Arc::new(undo) })
}

/// Takes a coin out of the set. A **double spend** is refused here (IN-01): the coin was spent by an earlier block, and
/// is not in the set any more, or by an earlier transaction of this block.
///
/// `below` is what the set has there without this block.
fn spend_coin(changes: &mut CoinChanges, outpoint: OutPoint, below: Option<Coin>) -> Result<Coin, RuleError> {
    // An earlier transaction of this block may have spent the coin, or made it.
    let coin = changes.get(&outpoint).map_or(below, |change| change.now);
    let coin = check_coin_exists(&outpoint, coin)?;
    change_coin(changes, outpoint, Some(coin), None);
    Ok(coin)
}

/// Disconnects a block: what it made leaves the UTXO set, and what it spent comes back. The last transaction goes
/// first, since it may have spent coins of those before it.
pub fn disconnect_block(block: &Block, ids: &BlockIds, undo: &BlockUndo, height: Height) -> CoinChanges {
    let mut changes = CoinChanges::default();
    changes.reserve(coin_operations(block));
    let mut spent = undo.spent.iter().rev();
    for (transaction, txid) in block.transactions.iter().zip(&ids.txids).rev() {
        for (outpoint, coin) in coins_made_by(transaction, *txid, height) {
            change_coin(&mut changes, outpoint, Some(coin), None);
        }
        if !transaction.is_coinbase() {
            for (input, coin) in transaction.inputs.iter().zip(spent.next().into_iter().flatten()) {
                change_coin(&mut changes, input.outpoint, None, Some(*coin));
            }
        }
    }
    changes
}

/// Checks the witnesses of the transactions at these indexes of a connected block, IN-04 to IN-07: the owners of the coins
/// agree to spend them.
///
/// # Errors
/// The first index with a broken rule, and the rule.
pub fn check_witnesses_at(
    indexes: &[usize],
    block: &Block,
    undo: &BlockUndo,
    context: &InputContext,
    verify: &mut Verify<'_>,
) -> Result<(), (usize, RuleError)> {
    for &index in indexes {
        if let Some(transaction) = block.transactions.get(index) {
            let spent = spent_at(undo, index);
            check_witnesses_with(transaction, spent, context, verify).map_err(|error| (index, error))?;
        }
    }
    Ok(())
}

/// The coins that the transaction at an index spends; none for the coinbase, which is at 0.
pub fn spent_at(undo: &BlockUndo, index: usize) -> &[Coin] {
    index.checked_sub(1).and_then(|index| undo.spent.get(index)).map_or(&[], Vec::as_slice)
}

/// The coins that a transaction makes at `height`.
fn coins_made_by(transaction: &Transaction, txid: Txid, height: Height) -> impl Iterator<Item = (OutPoint, Coin)> {
    let coinbase = transaction.is_coinbase();
    (0u32..)
        .zip(&transaction.outputs)
        .map(move |(index, output)| (OutPoint { txid, index }, Coin { output: *output, height, coinbase }))
}

/// How many coins a block spends and makes: a measure of the work that connecting it takes.
pub fn coin_operations(block: &Block) -> usize {
    block.transactions.iter().map(|transaction| transaction.inputs.len() + transaction.outputs.len()).sum()
}

#[cfg(test)]
mod tests;
