//! Says why a transaction or a block is refused.
//!
//! The UTXO set forgets a spent coin, so to IN-01 a double spend and an invented coin look the same. The store's
//! history tells them apart. It is searched only for an answer to a client, never for a peer.

use serde_json::json;
use tally_consensus::error::{RuleError, RuleId};
use tally_node_core::mempool::MempoolError;
use tally_primitives::block::Block;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_rpc::error::RpcError;
use tally_rpc::rules::{Cause, Refusal};

use super::spenders::{Search, Spender};
use crate::rpc::{Context, mempool_error};

pub(super) fn of_rule(error: &RuleError) -> Refusal {
    let coin = match error {
        RuleError::MissingCoin { outpoint } => Some(*outpoint),
        _ => None,
    };
    Refusal { reason: error.to_string(), cause: Cause { coin, ..broken(error.rule_id()) } }
}

pub(super) fn of_excessive_fee(reason: String) -> Refusal {
    Refusal { reason, cause: Cause { relay_rule: Some("max-fee".to_owned()), ..Cause::default() } }
}

pub(super) async fn of_transaction(context: &Context, txid: Txid, error: &MempoolError) -> Refusal {
    if let MempoolError::MissingInputs { missing } = error
        && let Some(coin) = missing.first()
    {
        return of_missing_coin(context, *coin, Some(txid)).await;
    }

    let spent_by = match error {
        MempoolError::ReplacementTooCheap { conflict, .. }
        | MempoolError::ReplacementNotBetter { conflict }
        | MempoolError::ConflictInList { conflict } => Some(*conflict),
        _ => None,
    };
    let rule = error.rule_id().map(|rule| rule.to_string());
    let relay_rule = error.relay_rule().map(str::to_owned);
    Refusal { reason: error.to_string(), cause: Cause { rule, relay_rule, spent_by, ..Cause::default() } }
}

/// [`of_transaction`] as an error answer.
pub(super) async fn transaction_error(context: &Context, txid: Txid, error: &MempoolError) -> RpcError {
    let plain = mempool_error(error);
    let refusal = of_transaction(context, txid, error).await;
    if refusal.cause == Cause::default() { plain } else { to_error(plain.code, refusal) }
}

pub(super) fn to_error(code: i32, refusal: Refusal) -> RpcError {
    RpcError::new(code, refusal.reason).with_data(json!(refusal.cause))
}

pub(super) async fn of_block(context: &Context, block: &Block, error: &RuleError) -> Refusal {
    let RuleError::MissingCoin { outpoint: coin } = *error else { return of_rule(error) };

    let spends = |transaction: &&Transaction| transaction.inputs.iter().any(|input| input.outpoint == coin);
    let mut spenders = block.transactions.iter().filter(spends);
    if let Some(first) = spenders.next()
        && spenders.next().is_some()
    {
        return of_double_spend(coin, first.txid(), "earlier in this block");
    }

    // The history is that of the active chain, and only its part below the block counts.
    let parent = block.header.prev_block;
    let parent_height = context.ask(move |chain| chain.height_of(&parent).filter(|_| chain.is_active(&parent)));
    let Ok(Some(parent_height)) = parent_height.await else { return of_rule(error) };
    let refusal = of_missing_coin(context, coin, None).await;
    if refusal.cause.spent_at.is_some_and(|height| height <= parent_height) { refusal } else { of_rule(error) }
}

/// IN-01 for a coin that the UTXO set lacks. `refused` is the transaction that wants to spend it.
pub(super) async fn of_missing_coin(context: &Context, coin: OutPoint, refused: Option<Txid>) -> Refusal {
    let plain = of_rule(&RuleError::MissingCoin { outpoint: coin });
    match context.read(move |store| Search::new(store).spender_of_coin(&coin)).await {
        Ok(Ok(Some(Spender::Found(spender, height)))) => {
            let mut refusal = of_double_spend(coin, spender, &format!("in block {height}"));
            refusal.cause.spent_at = Some(height);
            if refused == Some(spender) {
                refusal.reason = format!("IN-01: this transaction has already spent coin {coin} in block {height}");
            }
            refusal
        }
        Ok(Ok(None)) => {
            Refusal { reason: format!("IN-01: this node knows no transaction that made coin {coin}"), ..plain }
        }
        // The refusal stands even if the search fails or reaches its limit.
        _ => plain,
    }
}

pub(super) fn of_double_spend(coin: OutPoint, spender: Txid, place: &str) -> Refusal {
    Refusal {
        reason: format!("IN-01: double spend: {spender} spent coin {coin} {place}"),
        cause: Cause { coin: Some(coin), spent_by: Some(spender), ..broken(RuleId::In01) },
    }
}

fn broken(rule: RuleId) -> Cause {
    Cause { rule: Some(rule.to_string()), ..Cause::default() }
}
