//! `checktransaction` and `checkblock`: go through the rules, and change nothing.

use std::ops::RangeInclusive;
use std::sync::Arc;

use serde_json::Value;
use tally_consensus::error::{RuleError, RuleId};
use tally_consensus::inputs::{InputContext, check_amounts, check_witnesses};
use tally_consensus::transaction::{check_loose_transaction, check_transaction};
use tally_node_core::chain::Chain;
use tally_node_core::mempool::MempoolError;
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::{Coin, OutPoint, Transaction};
use tally_rpc::arguments::Arguments;
use tally_rpc::rules::{Known, Outcome, RuleReport, Step};

use super::lookup::{Located, coin, find};
use super::spenders::coins_of;
use super::transactions::decode_transaction;
use super::{json_of, mining, refusals};
use crate::machine::task::blocking;
use crate::rpc::{Context, Result, chain_error, undecodable};

/// Judges a confirmed transaction as of its block, and any other for the next block.
pub(super) async fn checktransaction(context: &Context, arguments: &Arguments) -> Result<Value> {
    let transaction = decode_transaction(&arguments.required::<String>("hexstring")?)?;
    let found = find(context, transaction.txid(), None).await?;
    let block = found.as_ref().and_then(|found| found.block);
    let known = match found {
        None => Known::No,
        Some(_) if block.is_none() => Known::InMempool,
        Some(_) => Known::InChain,
    };
    let input_context = context.ask(move |chain| {
        let height = block.and_then(|(hash, _)| chain.height_of(&hash));
        chain.input_context(height.unwrap_or(chain.tip().height.next()))
    });
    let input_context = input_context.await?;

    let form = if block.is_some() { check_transaction(&transaction) } else { check_loose_transaction(&transaction) };
    let mut steps = vec![step("its form", &[RuleId::Tx01..=RuleId::Tx04], outcome_of(&form))];

    // A txid does not cover the witnesses, so this judges the given bytes and not the node's copy.
    let given = Located { transaction, block };
    if form.is_ok() && !given.transaction.is_coinbase() {
        steps.push(step("its coins", &[RuleId::In01..=RuleId::In01], check_coins(context, &given).await?));
        let coins = coins_of(context, &given).await?;
        let transaction = given.transaction.clone();
        steps.extend(blocking(move || check_spending(&transaction, coins.as_deref(), &input_context)).await?);
    }

    if known == Known::No && steps.iter().all(|step| step.outcome == Outcome::Passed) {
        steps.push(step("its fee, size and conflicts", &[], check_relay_policy(context, given.transaction).await?));
    }
    json_of(&RuleReport { known, height: Some(input_context.height), steps })
}

async fn check_coins(context: &Context, given: &Located) -> Result<Outcome> {
    if given.block.is_some() {
        return Ok(Outcome::Passed);
    }

    let wanted: Vec<OutPoint> = given.transaction.inputs.iter().map(|input| input.outpoint).collect();
    let missing = context.node.call(move |core, _| wanted.into_iter().find(|outpoint| coin(core, outpoint).is_none()));
    Ok(match missing.await? {
        Some(coin) => Outcome::Broken(refusals::of_missing_coin(context, coin, Some(given.transaction.txid())).await),
        None => Outcome::Passed,
    })
}

fn check_spending(transaction: &Transaction, coins: Option<&[Coin]>, context: &InputContext) -> Vec<Step> {
    let Some(coins) = coins else {
        let outcome = Outcome::Unchecked { reason: "a coin is unknown".to_owned() };
        return vec![step("its amounts and signatures", &[RuleId::In02..=RuleId::In07], outcome)];
    };
    vec![
        step("its amounts", &[RuleId::In02..=RuleId::In03], outcome_of(&check_amounts(transaction, coins, context))),
        step(
            "its signatures",
            &[RuleId::In04..=RuleId::In07],
            outcome_of(&check_witnesses(transaction, coins, context)),
        ),
    ]
}

async fn check_relay_policy(context: &Context, transaction: Transaction) -> Result<Outcome> {
    let txid = transaction.txid();
    let checked =
        context.node.call(|core, now| core.node.mempool().check(Arc::new(transaction), core.node.chain(), now));
    Ok(match checked.await? {
        Ok(_) | Err(MempoolError::AlreadyInMempool { .. } | MempoolError::AlreadyConfirmed { .. }) => Outcome::Passed,
        Err(error @ (MempoolError::ReorgUnderway | MempoolError::Chain(_))) => {
            Outcome::Unchecked { reason: error.to_string() }
        }
        Err(error) => Outcome::Broken(refusals::of_transaction(context, txid, &error).await),
    })
}

pub(super) async fn checkblock(context: &Context, arguments: &Arguments) -> Result<Value> {
    let text: String = arguments.required("hexdata")?;
    let block = Arc::new(mining::decode(&text).map_err(|error| undecodable("the block", error))?);
    let hash = block.hash();
    let judged = Arc::clone(&block);
    let review = context.node.call(move |core, now| core.node.chain().review_block(&judged, now));
    let review = review.await?.map_err(chain_error)?;

    let unchecked = |reason: &str| Outcome::Unchecked { reason: reason.to_owned() };
    let body = review.body.as_ref().map_or_else(|| unchecked("its parent is unknown"), outcome_of);
    let spends = match &review.spends {
        Some(Ok(())) => Outcome::Passed,
        Some(Err(error)) => Outcome::Broken(refusals::of_block(context, &block, error).await),
        None if matches!(body, Outcome::Broken(_)) => unchecked("its form is wrong"),
        None => unchecked("its parent is not a recent block of the active chain"),
    };

    let steps = vec![
        step("its header", &[RuleId::Hdr01..=RuleId::Hdr07], outcome_of(&review.header)),
        step("its form", &[RuleId::Blk01..=RuleId::Blk05, RuleId::Tx01..=RuleId::Tx04], body),
        step("its spends and its reward", &[RuleId::Blk06..=RuleId::Blk07, RuleId::In01..=RuleId::In07], spends),
    ];
    let known = context.ask(move |chain| find_block(chain, &hash)).await?;
    json_of(&RuleReport { known, height: review.height, steps })
}

fn find_block(chain: &Chain, hash: &BlockHash) -> Known {
    match chain.index().entry(hash) {
        None => Known::No,
        Some(entry) if entry.is_invalid() => Known::Invalid,
        Some(_) if chain.is_active(hash) => Known::InChain,
        Some(_) => Known::OffChain,
    }
}

fn step(subject: &str, ranges: &[RangeInclusive<RuleId>], outcome: Outcome) -> Step {
    let rules = RuleId::ALL.iter().filter(|rule| ranges.iter().any(|range| range.contains(*rule)));
    Step { subject: subject.to_owned(), rules: rules.map(ToString::to_string).collect(), outcome }
}

fn outcome_of<T>(result: &Result<T, RuleError>) -> Outcome {
    result.as_ref().map_or_else(|error| Outcome::Broken(refusals::of_rule(error)), |_| Outcome::Passed)
}
