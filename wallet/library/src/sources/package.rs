//! A node's answer to `submitpackage`, which has a verdict on each transaction in place of one error.

use serde_json::json;
use tally_primitives::transaction::Transaction;
use tally_rpc::error::{RpcError, VERIFY_REJECTED};
use tally_rpc::transaction::{PackageResult, PackageVerdict};

/// Unless the node has accepted the child, returns an error like that for a single transaction.
pub(super) fn check_accepted(
    answer: &PackageResult,
    parent: &Transaction,
    child: &Transaction,
) -> Result<(), RpcError> {
    let verdict_on = |member: &Transaction| answer.tx_results.get(&member.wtxid());
    if verdict_on(child).is_some_and(|verdict| verdict.error.is_none()) {
        return Ok(());
    }

    let verdicts: Vec<&PackageVerdict> = [parent, child].into_iter().filter_map(verdict_on).collect();
    let reasons: Vec<&str> = verdicts.iter().filter_map(|verdict| verdict.error.as_deref()).collect();
    let error = RpcError::new(VERIFY_REJECTED, format!("{}: {}", answer.package_msg, reasons.join("; ")));

    // The child's rule comes first, because the parent's low fee is what the package should make up for.
    let with_relay_rule = verdicts.iter().rfind(|verdict| verdict.cause.relay_rule.is_some());
    match with_relay_rule.or_else(|| verdicts.iter().find(|verdict| verdict.cause.rule.is_some())) {
        Some(verdict) => Err(error.with_data(json!(verdict.cause))),
        None => Err(error),
    }
}

#[cfg(test)]
mod tests;
