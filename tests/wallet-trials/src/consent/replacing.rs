//! Raising a fee never costs a payment, and a cancelled payment that is made again arrives once.

use tally_primitives::hash::Txid;

use super::chain::Source;
use super::crowd;
use super::judge::{ADVICE_REMOVES_NONE, REMOVAL_IS_NAMED};
use super::options::CommandLine;
use super::session::Session;
use super::terminal::{Printed, advice_in};

/// Nodes accept this rate, and in a rush hour it waits.
const CHEAP: &str = "--fee-rate=2";

impl Session {
    /// Each payment spends the change of the one before.
    pub fn send_chain(&mut self, wallet: usize) {
        for _ in 0..self.numbers.choose(&[2, 3, 4]) {
            let bill = self.add_plain_bill(wallet, &format!("{CHEAP} --coins"));
            let line = self.agree(bill, true);
            self.send(bill, &line);
        }
    }

    /// The owner agrees to one payment, and last hears that it is being cancelled.
    pub fn cancel_and_pay_again(&mut self, wallet: usize) {
        let bill = self.add_plain_bill(wallet, CHEAP);
        let line = self.agree(bill, false);
        let Some(original) = self.send(bill, &line).new_txid() else { return };

        self.judge.bills[bill].may_be_doubted = true;
        if self.run(wallet, &CommandLine::new(&format!("cancel {original} --fee-rate=4 --yes"))).code != 0 {
            return;
        }

        // A miner has not heard of the cancellation.
        if self.numbers.once_in(3) {
            self.chain.restart();
            self.chain.relay(&[original]);
            self.chain.mine(1);
            if self.numbers.once_in(3) {
                self.bury();
            }
        }

        // A script repeats a command that has failed.
        if self.send(bill, &line).code != 0 {
            self.send(bill, &line);
        }
    }

    /// Runs a command for any unconfirmed transaction that is not the crowd's.
    pub fn run_for_unconfirmed(&mut self, wallet: usize, command: &str) {
        let mut txids = self.chain.mempool();
        txids.retain(|txid| !crowd::has_made(&self.chain.transactions[txid]));

        if !txids.is_empty() {
            let txid = self.numbers.choose(&txids);
            self.run(wallet, &CommandLine::new(&format!("{command} {txid}")));
        }
    }

    /// Nothing happens between the advice and its command.
    pub fn follow_advice_to_pay_more(&mut self, wallet: usize, printed: &Printed) {
        let mut advice = printed.lines().filter(|line| line.to_lowercase().contains("to pay more")).flat_map(advice_in);
        let Some(line) = advice.next().filter(|_| self.is_undisturbed()) else { return };

        let before = self.chain.mempool();
        let result = self.execute(&line.clone().with("--yes --json"));
        self.judge.with_any_coins.extend(result.txid());
        self.read_advice(wallet, &result);

        let removed = self.removed_payments(&before);
        let holds = removed.is_empty() && result.json()["drops"].is_null();
        self.judge.require(holds, ADVICE_REMOVES_NONE, format!("{}: {removed:?}", line.0.join(" ")));
    }

    /// Judges a typed `bump` or `cancel`. `before` is the mempool before it.
    pub fn check_removals(&mut self, line: &CommandLine, printed: &Printed, before: &[Txid]) {
        let Some(new) = printed.new_txid().filter(|_| self.is_undisturbed()) else { return };

        // Its sync may send an earlier cancellation too, so only the descendants of its own rivals count.
        let coins = self.chain.inputs(&new);
        let is_replaced = |txid: &Txid| self.chain.inputs(txid).iter().any(|coin| coins.contains(coin));
        let mut parents: Vec<Txid> = before.iter().copied().filter(is_replaced).collect();
        let removed = self.removed_payments(before);

        while let Some(parent) = parents.pop() {
            for child in before.iter().filter(|txid| self.chain.inputs(txid).iter().any(|coin| coin.txid == parent)) {
                let holds = !removed.contains(child) || printed.stderr.contains(&child.to_string());
                self.judge.require(holds, REMOVAL_IS_NAMED, format!("{}: {child}", line.0.join(" ")));
                parents.push(*child);
            }
        }
    }

    /// The transactions of an earlier mempool that are gone, and whose recipient has fewer payments since.
    fn removed_payments(&mut self, before: &[Txid]) -> Vec<Txid> {
        let after = self.chain.mempool();
        let mut removed = Vec::new();

        for bill in &self.judge.bills {
            let pays = |txid: &&Txid| self.chain.paid(txid, bill.recipient) > 0;
            if after.iter().filter(pays).count() < before.iter().filter(pays).count() {
                removed.extend(before.iter().filter(pays).filter(|txid| !after.contains(txid)));
            }
        }
        removed
    }

    /// Whether the wallet has a good node, and no other command runs.
    pub fn is_undisturbed(&self) -> bool {
        self.chain.source == Source::Node && !self.is_waiting
    }
}
