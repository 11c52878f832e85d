//! `submitpackage`: a child with its parents. Each is submitted alone first. If one parent pays too little for that,
//! the child may pay for it.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tally_consensus::error::RuleError;
use tally_node_core::chain::ids::HashedTransaction;
use tally_node_core::mempool::package::{AcceptedPackage, Package, PackageError};
use tally_node_core::mempool::{Accepted, Mempool, MempoolError};
use tally_primitives::hash::{Txid, Wtxid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::{Amount, FeeRate, Timestamp};
use tally_rpc::arguments::Arguments;
use tally_rpc::error::{RpcError, VERIFY_ERROR};
use tally_rpc::rules::{Cause, Refusal};
use tally_rpc::transaction::{PackageFees, PackageResult, PackageVerdict};

use super::lookup::coin;
use super::transactions::{decode_list, excessive_fee, max_fee_rate};
use super::{json_of, refusals};
use crate::driver::Core;
use crate::rpc::{Context, Result, mempool_error};

pub(super) async fn submitpackage(context: &Context, arguments: &Arguments) -> Result<Value> {
    let max = max_fee_rate(arguments)?;
    let members: Vec<_> = decode_list(arguments, "package")?.into_iter().map(HashedTransaction::new).collect();
    check_topology(&members)?;

    let mut report = context.node.call(move |core, now| submit(core, now, &members, max)).await??;

    for verdict in report.verdicts.values_mut() {
        let refusal = match report.faults.remove(&verdict.txid) {
            None => continue,
            Some(Fault::Mempool(error)) => refusals::of_transaction(context, verdict.txid, &error).await,
            Some(Fault::Other(refusal)) => refusal,
        };
        verdict.error = Some(refusal.reason);
        verdict.cause = refusal.cause;
    }

    let is_complete = report.verdicts.values().all(|verdict| verdict.error.is_none());
    json_of(&PackageResult {
        package_msg: if is_complete { "success" } else { "transaction failed" }.to_owned(),
        tx_results: report.verdicts,
        replaced_transactions: report.replaced,
    })
}

fn check_topology(members: &[HashedTransaction]) -> Result<()> {
    let refuse = |reason: &str| Err(RpcError::new(VERIFY_ERROR, format!("package topology disallowed: {reason}")));
    let Some((child, parents)) = members.split_last() else {
        return Ok(());
    };

    if !parents.iter().all(|parent| outpoints(child).any(|spent| spent.txid == parent.txid)) {
        return refuse("the last transaction must be a child of all others");
    }
    if parents.iter().flat_map(outpoints).any(|spent| parents.iter().any(|parent| parent.txid == spent.txid)) {
        return refuse("the parents must not depend on each other");
    }

    match find_double_spend(members) {
        Some(refusal) => refuse(&refusal.reason).map_err(|error| error.with_data(json!(refusal.cause))),
        None => Ok(()),
    }
}

fn find_double_spend(members: &[HashedTransaction]) -> Option<Refusal> {
    let mut spenders = BTreeMap::new();
    for (index, member) in members.iter().enumerate() {
        for outpoint in outpoints(member) {
            match spenders.insert(outpoint, index) {
                Some(first) if first == index => {
                    return Some(refusals::of_rule(&RuleError::DuplicateInput { outpoint }));
                }
                Some(first) => {
                    return Some(refusals::of_double_spend(outpoint, members[first].txid, "earlier in the package"));
                }
                None => {}
            }
        }
    }
    None
}

fn outpoints(member: &HashedTransaction) -> impl Iterator<Item = OutPoint> {
    member.transaction.inputs.iter().map(|input| input.outpoint)
}

fn submit(core: &mut Core, now: Timestamp, members: &[HashedTransaction], max: Option<FeeRate>) -> Result<Report> {
    let mut report = Report::default();
    let mut cheap_parent: Option<&HashedTransaction> = None;

    for member in members {
        let HashedTransaction { transaction, txid, .. } = member;
        let fee = fee_of(core, transaction, members);
        if let Some(refusal) = fee.and_then(|fee| excessive_fee(fee, transaction.encoded_size(), max)) {
            report.faults.insert(*txid, Fault::Other(refusal));
            continue;
        }

        if let Some(parent) = cheap_parent
            && let Some(package) = Package::new(parent.transaction.clone(), transaction.clone())
        {
            match core.node.submit_package(now, &package) {
                Ok(AcceptedPackage { parent, child }) => report.note_accepted(&[parent, child]),
                Err(PackageError::Child(error)) => report.note_refused(*txid, &error)?,
                Err(PackageError::Parent(error)) => {
                    report.note_refused(parent.txid, &error)?;
                    report.faults.insert(*txid, Fault::without_rule(format!("its parent {} is refused", parent.txid)));
                }
            }
            continue;
        }

        match core.node.submit_transaction(now, transaction.clone()) {
            Ok(accepted) => report.note_accepted(&[accepted]),
            Err(error) => {
                if error.is_low_fee_rate() {
                    cheap_parent = Some(member);
                }
                report.note_refused(*txid, &error)?;
            }
        }
    }

    report.verdicts =
        members.iter().map(|member| (member.wtxid, report.verdict(member, core.node.mempool()))).collect();
    Ok(report)
}

/// `None` if an input is missing, or if the transaction spends more than it has.
fn fee_of(core: &Core, transaction: &Transaction, members: &[HashedTransaction]) -> Option<Amount> {
    let value_of = |outpoint: &OutPoint| match members.iter().find(|member| member.txid == outpoint.txid) {
        Some(parent) => parent.transaction.outputs.get(outpoint.index as usize).map(|output| output.value),
        None => coin(core, outpoint).map(|coin| coin.output.value),
    };
    let spent: Option<Vec<Amount>> = transaction.inputs.iter().map(|input| value_of(&input.outpoint)).collect();
    let paid = Amount::checked_sum(transaction.outputs.iter().map(|output| output.value))?;
    Amount::checked_sum(spent?)?.checked_sub(paid)
}

/// Why a member is not in the mempool.
enum Fault {
    Mempool(MempoolError),
    Other(Refusal),
}

impl Fault {
    fn without_rule(reason: String) -> Self {
        Self::Other(Refusal { reason, cause: Cause::default() })
    }
}

#[derive(Default)]
struct Report {
    fees: BTreeMap<Txid, PackageFees>,
    faults: BTreeMap<Txid, Fault>,
    /// Without their errors: explaining a fault may read the store, which must not hold up the node.
    verdicts: BTreeMap<Wtxid, PackageVerdict>,
    replaced: Vec<Txid>,
}

impl Report {
    /// These transactions were judged by their common fee rate.
    fn note_accepted(&mut self, group: &[Accepted]) {
        let fee = Amount::checked_sum(group.iter().map(|accepted| accepted.fee));
        let size = group.iter().map(|accepted| accepted.size).sum();

        for accepted in group {
            let fees = PackageFees {
                base: accepted.fee,
                effective_feerate: fee.map(|fee| FeeRate::of(fee, size)),
                effective_includes: group.iter().map(|accepted| accepted.wtxid).collect(),
            };
            self.fees.insert(accepted.txid, fees);
            self.replaced.extend(&accepted.replaced);
        }
    }

    /// Fails if the error is about the node, and says nothing about the transaction.
    fn note_refused(&mut self, txid: Txid, error: &MempoolError) -> Result<()> {
        match error {
            MempoolError::ReorgUnderway | MempoolError::Chain(_) => return Err(mempool_error(error)),
            MempoolError::AlreadyInMempool { .. } => {}
            _ => {
                self.faults.insert(txid, Fault::Mempool(error.clone()));
            }
        }
        Ok(())
    }

    fn verdict(&mut self, member: &HashedTransaction, mempool: &Mempool) -> PackageVerdict {
        let txid = member.txid;
        let empty =
            PackageVerdict { txid, other_wtxid: None, vsize: None, fees: None, error: None, cause: Cause::default() };

        // A parent that was refused alone may have been accepted with its child.
        if mempool.contains(&txid) {
            self.faults.remove(&txid);
        }

        match mempool.get(&txid) {
            Some(entry) if entry.wtxid != member.wtxid => PackageVerdict { other_wtxid: Some(entry.wtxid), ..empty },
            Some(entry) => {
                let known = PackageFees { base: entry.fee, effective_feerate: None, effective_includes: Vec::new() };
                let fees = self.fees.remove(&txid).unwrap_or(known);
                PackageVerdict { vsize: Some(entry.size as u64), fees: Some(fees), ..empty }
            }
            None => {
                let displaced = "a later transaction of the package evicted or replaced it";
                self.faults.entry(txid).or_insert_with(|| Fault::without_rule(displaced.to_owned()));
                empty
            }
        }
    }
}
