//! `submitpackage`: a child with its parents. Each is submitted alone first. If one parent pays too little for that,
//! the child may pay for it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tally_node_core::chain::ids::HashedTransaction;
use tally_node_core::mempool::package::{AcceptedPackage, Package, PackageError};
use tally_node_core::mempool::{Accepted, Mempool, MempoolError};
use tally_primitives::hash::Txid;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::{Amount, FeeRate, Timestamp};
use tally_rpc::arguments::Arguments;
use tally_rpc::error::{RpcError, VERIFY_ERROR};
use tally_rpc::transaction::{PackageFees, PackageResult, PackageVerdict};

use super::json_of;
use super::transactions::{coin, decode_list, excessive_fee, max_fee_rate};
use crate::driver::Core;
use crate::rpc::{Context, Result, mempool_error};

pub(super) async fn submitpackage(context: &Context, arguments: &Arguments) -> Result<Value> {
    let max = max_fee_rate(arguments)?;
    let members: Vec<_> = decode_list(arguments, "package")?.into_iter().map(HashedTransaction::new).collect();
    check_topology(&members)?;

    let result = context.node.call(move |core, now| submit(core, now, &members, max));
    json_of(&result.await??)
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

    let mut seen = BTreeSet::new();
    match members.iter().flat_map(outpoints).find(|spent| !seen.insert(*spent)) {
        Some(outpoint) => refuse(&format!("{outpoint} is spent twice")),
        None => Ok(()),
    }
}

fn outpoints(member: &HashedTransaction) -> impl Iterator<Item = OutPoint> {
    member.transaction.inputs.iter().map(|input| input.outpoint)
}

fn submit(
    core: &mut Core,
    now: Timestamp,
    members: &[HashedTransaction],
    max: Option<FeeRate>,
) -> Result<PackageResult> {
    let mut report = Report::default();
    let mut cheap_parent: Option<&HashedTransaction> = None;

    for member in members {
        let HashedTransaction { transaction, txid, .. } = member;
        let fee = fee_of(core, transaction, members);
        if let Some(reason) = fee.and_then(|fee| excessive_fee(fee, transaction.encoded_size(), max)) {
            report.errors.insert(*txid, reason);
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
                    report.errors.insert(*txid, format!("its parent {} is refused", parent.txid));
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
    Ok(report.finish(members, core.node.mempool()))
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

#[derive(Default)]
struct Report {
    fees: BTreeMap<Txid, PackageFees>,
    errors: BTreeMap<Txid, String>,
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
                self.errors.insert(txid, error.to_string());
            }
        }
        Ok(())
    }

    fn finish(mut self, members: &[HashedTransaction], mempool: &Mempool) -> PackageResult {
        let is_complete = members.iter().all(|member| mempool.contains(&member.txid));
        PackageResult {
            package_msg: if is_complete { "success" } else { "transaction failed" }.to_owned(),
            tx_results: members.iter().map(|member| (member.wtxid, self.verdict(member, mempool))).collect(),
            replaced_transactions: self.replaced,
        }
    }

    fn verdict(&mut self, member: &HashedTransaction, mempool: &Mempool) -> PackageVerdict {
        let txid = member.txid;
        let empty = PackageVerdict { txid, other_wtxid: None, vsize: None, fees: None, error: None };

        match mempool.get(&txid) {
            Some(entry) if entry.wtxid != member.wtxid => PackageVerdict { other_wtxid: Some(entry.wtxid), ..empty },
            Some(entry) => {
                let known = PackageFees { base: entry.fee, effective_feerate: None, effective_includes: Vec::new() };
                let fees = self.fees.remove(&txid).unwrap_or(known);
                PackageVerdict { vsize: Some(entry.size as u64), fees: Some(fees), ..empty }
            }
            None => {
                let displaced = || "a later transaction of the package evicted or replaced it".to_owned();
                PackageVerdict { error: Some(self.errors.remove(&txid).unwrap_or_else(displaced)), ..empty }
            }
        }
    }
}
