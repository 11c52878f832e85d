//! Raising a fee never costs a payment, and a cancelled payment that is made again or corrected arrives once.

use tally_primitives::hash::Txid;

use super::chain::Source;
use super::crowd;
use super::judge::{ADVICE_REMOVES_NONE, Bill, REMOVAL_IS_NAMED, REMOVED_IS_REMADE, TOO_LATE};
use super::options::CommandLine;
use super::session::{Session, for_wallet};
use super::terminal::{Printed, advice_in};

/// Nodes accept this rate, and in a rush hour it waits.
const CHEAP: &str = "--fee-rate=2";

/// Why a removed payment without a reason for doubt may stay unpaid.
const EXCUSES: [&str; 6] = [
    "not enough funds",
    "may still confirm",
    "coins that you agreed to",
    "in its place",
    "the fee would be",
    "refused:",
];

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

        // A script repeats a command that has failed.
        if self.cancel(bill, original) && self.send(bill, &line).code != 0 {
            self.send(bill, &line);
        }
    }

    /// The owner agrees to one of two amounts.
    pub fn cancel_and_correct(&mut self, wallet: usize) {
        let bill = self.add_plain_bill(wallet, CHEAP);
        let line = self.agree(bill, false);
        let Some(original) = self.send(bill, &line).new_txid() else { return };
        if !self.cancel(bill, original) {
            return;
        }

        // The owner may wait for a block, which a reorg removes after the correction.
        let fork_height = self.chain.blocks.len();
        let has_reorg = self.chain.height_of(&original).is_none() && self.numbers.once_in(2);
        if has_reorg {
            self.chain.mine(1);
        }

        // A purpose says that this is another payment, if a block has the first.
        let is_named = self.chain.height_of(&original).is_none() && self.numbers.once_in(3);
        let purpose = if is_named { format!("--purpose=bill-{bill}") } else { String::new() };
        let line = CommandLine::new(&format!("send {} 1 --yes {CHEAP} {purpose}", self.address_of(bill)));

        let known = &mut self.judge.bills[bill];
        known.cancelled = std::mem::take(&mut known.agreed);
        known.line = line;

        let line = self.agree(bill, false);
        if self.send(bill, &line).code != 0 {
            self.send(bill, &line);
        }

        if has_reorg {
            self.confirm_on_other_branch(bill, original, fork_height);
        }
    }

    /// A longer branch has the cancelled payment, and the bill's newest one too if that is possible.
    fn confirm_on_other_branch(&mut self, bill: usize, original: Txid, fork_height: usize) {
        self.log(&format!("# A reorg above block {fork_height} confirms {original}"));
        let removed_blocks = self.chain.blocks.len() - fork_height;
        self.chain.rewind(fork_height);

        self.chain.relay(&[original]);
        self.chain.mine(1);
        self.chain.relay(self.last_sent(bill).as_slice());
        self.chain.mine(removed_blocks);
    }

    pub fn cancel_and_broadcast_again(&mut self, wallet: usize) {
        let options = format!("{CHEAP} {}", self.numbers.choose(&["", "--from=savings"]));
        let bill = self.judge.add_bill(wallet, &CommandLine::new(&options));
        self.judge.bills[bill].line =
            CommandLine::new(&format!("partial create {} 0.3 {options}", self.address_of(bill)));
        let line = self.agree(bill, false);

        self.pay_with_file(wallet, &line);
        let mempool = self.chain.mempool();
        let original = mempool.into_iter().find(|txid| self.chain.paid(txid, self.judge.bills[bill].recipient) > 0);
        if !original.is_some_and(|original| self.cancel(bill, original)) {
            return;
        }
        self.judge.bills[bill].cancelled = self.judge.bills[bill].agreed;

        // A policy can spend the cancellation's coin only after a block.
        if !self.pay_with_file(wallet, &line) {
            self.chain.mine(1);
            self.pay_with_file(wallet, &line);
        }
    }

    /// Runs `partial create`, signs and broadcasts. Returns false if the first command refuses.
    fn pay_with_file(&mut self, wallet: usize, line: &CommandLine) -> bool {
        let is_created = self.run(wallet, &line.clone().with("--output=again.partial")).code == 0;
        if is_created {
            self.sign_and_broadcast(wallet, "again.partial");
        }
        is_created
    }

    /// Returns whether the owner has heard that the payment is being cancelled.
    fn cancel(&mut self, bill: usize, original: Txid) -> bool {
        let wallet = self.judge.bills[bill].wallet;
        self.judge.bills[bill].may_be_doubted = true;
        if self.run(wallet, &CommandLine::new(&format!("cancel {original} --fee-rate=4 --yes"))).code != 0 {
            return false;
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
        true
    }

    pub fn answer_late(&mut self, wallet: usize, command: &str) {
        let bill = self.add_plain_bill(wallet, "");
        let line = self.agree(bill, false);
        let Some(txid) = self.send(bill, &line).new_txid() else { return };

        let line = for_wallet(wallet, &CommandLine::new(&format!("{command} {txid}")));
        let Some(printed) = self.agree_after_block(&line) else { return self.judge.allow_doubts(wallet) };

        // In a rush hour, the block may have had no room for it.
        if self.chain.height_of(&txid).is_none() {
            return self.judge.allow_doubts(wallet);
        }
        let has_child =
            self.chain.mempool().iter().flat_map(|new| self.chain.inputs(new)).any(|coin| coin.txid == txid);
        let holds = printed.code != 0 && printed.stderr.contains(" is confirmed") && !has_child;
        self.judge.require(holds, TOO_LATE, format!("{}: {}", line.0.join(" "), printed.stderr));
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
            let is_child = |txid: &&Txid| self.chain.inputs(txid).iter().any(|coin| coin.txid == parent);
            for child in Vec::from_iter(before.iter().filter(is_child)) {
                self.check_removed(*child, removed.contains(child), printed, &format!("{}: {child}", line.0.join(" ")));
                parents.push(*child);
            }
        }
    }

    /// Judges what has become of a descendant of a replaced transaction.
    fn check_removed(&mut self, txid: Txid, is_unpaid: bool, printed: &Printed, what: &str) {
        let pays = |bill: &Bill| self.chain.paid(&txid, bill.recipient) > 0 && !bill.substitutes.contains(&txid);
        let Some(index) = self.judge.bills.iter().position(pays) else { return };
        let bill = self.judge.bills[index].clone();

        if is_unpaid {
            self.judge.require(printed.stderr.contains(&txid.to_string()), REMOVAL_IS_NAMED, what);

            let reasons = printed.stderr.lines().filter_map(|line| line.split_once(" is not made again: "));
            let is_excused =
                reasons.into_iter().any(|(_, reason)| EXCUSES.iter().any(|excuse| reason.contains(excuse)));
            self.judge.require(bill.may_be_doubted || is_excused, REMOVED_IS_REMADE, what);
            return;
        }

        // The new payment counts as a `retry` by this copy of the wallet.
        let mut remade = self.chain.mempool();
        remade.retain(|new| self.chain.paid(new, bill.recipient) > 0 && printed.stdout.contains(&new.to_string()));
        self.judge.bills[index].retried_by.get_or_insert(self.wallets[bill.wallet].copy);
        self.judge.with_any_coins.extend(remade.iter().filter(|_| bill.is_forgotten));
        self.sent.extend(remade.into_iter().map(|new| (index, new)));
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
