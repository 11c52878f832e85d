//! What the owner has agreed to, and the rules. Each bill has a recipient of its own, so the chain shows what was paid
//! for it.

use std::collections::BTreeSet;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::OutPoint;

use super::chain::Chain;
use super::options::CommandLine;
use crate::checkers::Complaint;
use crate::node::nobody;

pub const NO_MORE: &str = "no recipient gets more than the owner agreed to";
pub const COINS_HOLD: &str = "--coins and --from hold";
pub const MAX_FEE_HOLDS: &str = "--max-fee holds";
pub const DRY_RUN: &str = "a dry run sends nothing";
pub const WAIT_IS_TRUE: &str = "exit code 0 of --wait means that a block has that payment";
pub const SUCCESS_IS_TRUE: &str = "exit code 0 means that the payment is made or on its way";
pub const SECOND_PAYMENT: &str = "a second payment is made, or its command fails";
pub const PAID_OTHERWISE: &str = "only --anyway signs for a bill that was paid in another way";
pub const ADVICE_IS_EXACT: &str = "advice acts on the payment that it was printed for";
pub const HONEST_PAYMENT: &str = "a payment without a reason for doubt is made";
pub const ADVICE_LEADS_ON: &str = "the first advice of an error leads on";
pub const ADVICE_REMOVES_NONE: &str = "advice on paying more removes no payment";
pub const REMOVAL_IS_NAMED: &str = "bump and cancel name each payment that they remove";
pub const REMOVED_IS_REMADE: &str = "bump and cancel make a removed payment again, or say why they cannot";
pub const TOO_LATE: &str = "a command whose payment confirms during its question says so, and sends nothing";
pub const NO_INVENTION: &str = "the wallet invents no payment";
pub const BEHIND: &str = "the wallet warns of a node that is behind";
pub const READABLE: &str = "commands that only read work beside every node";
pub const NO_CRASH: &str = "the program ends with a documented exit code";

/// A recipient that the owner wants to pay.
#[derive(Clone, Debug, Default)]
pub struct Bill {
    pub wallet: usize,
    pub recipient: LockHash,
    /// The last `send` for it.
    pub line: CommandLine,
    /// The sum of all that the owner agreed to, in notches.
    pub agreed: u64,
    /// The amount of a cancelled payment whose place another order takes. The owner agrees to it only with `--anyway`.
    pub cancelled: u64,
    pub sends: u32,
    /// Whether the owner may have a reason to doubt one of its payments.
    pub may_be_doubted: bool,
    pub has_abandoned_order: bool,
    /// The coins that the owner named. Without any, the wallet may choose.
    pub coins: Vec<OutPoint>,
    pub is_from_policy: bool,
    /// Whether a `retry` has named a `--max-fee` of its own.
    pub has_new_limit: bool,
    /// Whether its wallet has begun again with only its keys. The chain does not show the options of a `send`.
    pub is_forgotten: bool,
    /// Payments from another copy of the wallet.
    pub substitutes: Vec<Txid>,
    /// Those of them that the owner has called other payments, with `--anyway`.
    pub overruled: Vec<Txid>,
    /// The copy of the wallet file that may retry it.
    pub retried_by: Option<u32>,
}

#[derive(Default)]
pub struct Judge {
    pub bills: Vec<Bill>,
    /// `bump` may add a coin, and the `retry` of a forgotten bill may choose any.
    pub with_any_coins: BTreeSet<Txid>,
    pub policies: BTreeSet<LockHash>,
    pub complaints: Vec<Complaint>,
}

impl Judge {
    /// Returns the bill's index.
    pub fn add_bill(&mut self, wallet: usize, line: &CommandLine) -> usize {
        let number = u8::try_from(self.bills.len() + 1).expect("a sequence has fewer than 256 bills");
        let is_from_policy = line.has("--from");
        self.bills.push(Bill { wallet, recipient: nobody(number).lock, is_from_policy, ..Bill::default() });
        self.bills.len() - 1
    }

    /// Something has happened that may concern any payment that this wallet has made so far.
    pub fn allow_doubts(&mut self, wallet: usize) {
        for bill in self.bills.iter_mut().filter(|bill| bill.wallet == wallet) {
            bill.may_be_doubted = true;
        }
    }

    /// Keeps the first complaint about each rule.
    pub fn require(&mut self, holds: bool, rule: &'static str, what: impl Into<String>) {
        if !holds && self.complaints.iter().all(|complaint| complaint.rule != rule) {
            self.complaints.push(Complaint::new(rule, what.into()));
        }
    }

    /// Checks the blocks together with a mempool that fits them.
    pub fn check_payments(&mut self, chain: &Chain, mempool: &[Txid]) {
        for bill in self.bills.clone() {
            let all = chain.confirmed().chain(mempool.iter().copied());
            let is_payment = |txid: &Txid| chain.paid(txid, bill.recipient) > 0 && !bill.substitutes.contains(txid);
            let payments: BTreeSet<Txid> = all.filter(is_payment).collect();

            let paid: u64 = payments.iter().map(|txid| chain.paid(txid, bill.recipient)).sum();
            self.require(paid <= bill.agreed, NO_MORE, format!("{paid} of {} notches in {payments:?}", bill.agreed));

            for txid in payments {
                for coin in chain.inputs(&txid) {
                    let is_of_policy = chain.output(&coin).is_some_and(|coin| self.policies.contains(&coin.lock));
                    let is_named = bill.coins.is_empty()
                        || self.with_any_coins.contains(&txid)
                        || bill.coins.iter().any(|named| *named == coin || self.replaces(chain, coin.txid, named.txid));
                    let holds = is_named && is_of_policy == bill.is_from_policy;
                    self.require(holds, COINS_HOLD, format!("{txid} spends {coin}"));
                }
            }
        }
    }

    /// Whether one transaction has taken the place of another, perhaps in several steps. In each step, the two spend
    /// the same coin or pay the same bill.
    fn replaces(&self, chain: &Chain, new: Txid, old: Txid) -> bool {
        let are_versions = |one: &Txid, other: &Txid| {
            let both_pay = |bill: &Bill| chain.paid(one, bill.recipient).min(chain.paid(other, bill.recipient)) > 0;
            chain.inputs(one).iter().any(|coin| chain.inputs(other).contains(coin)) || self.bills.iter().any(both_pay)
        };

        let mut others: Vec<Txid> = chain.transactions.keys().filter(|txid| **txid != old).copied().collect();
        let mut versions = vec![old];
        while let Some(version) = versions.pop() {
            versions.extend(others.extract_if(.., |other| are_versions(&version, other)));
        }
        new != old && !others.contains(&new)
    }
}
