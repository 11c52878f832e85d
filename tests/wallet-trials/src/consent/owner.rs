//! What the owner types, and what they agree to by that. Any command may refuse.

use serde_json::Value;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Amount;

use super::chain::Source;
use super::judge;
use super::options::CommandLine;
use super::session::{Advice, FILES, Session, WATCHER, for_wallet};
use super::steps::{Action, Step};
use super::terminal::Printed;
use crate::border::Break;
use crate::node::{MATURITY, params};
use crate::numbers::Numbers;
use crate::view::{list, notches, outpoint};

const AMOUNTS: [&str; 5] = ["0.3", "1", "2", "max", "max"];

impl Session {
    pub fn take(&mut self, step: Step) {
        self.numbers = Numbers::of(step.seed);
        self.perhaps_mine();
        self.chain.fill_queue();
        self.switch_to(step.source);
        self.log(&format!("# {:?} at height {}, with {:?}", step.action, self.chain.blocks.len(), self.chain.source));

        let bill = self.pick(self.judge.bills.len());
        let wallet = bill.map_or(0, |bill| self.judge.bills[bill].wallet);
        match (step.action, bill) {
            (Action::Send, _) => {
                let same = wallet % WATCHER;
                let wallet = self.numbers.choose(&[0, 1, WATCHER, same, same, same, same]);
                self.send_new(wallet, false);
            }
            (Action::SendChange, _) => self.send_new(wallet, true),
            (Action::SendPartial, _) => self.send_partial(wallet),
            (Action::SendAndWait, _) => self.send_and_wait(wallet),
            (Action::SendAgain, Some(bill)) => self.send_again(bill),
            (Action::SendTwice, _) => self.send_twice(wallet % WATCHER),
            (Action::SendChain, _) => self.send_chain(wallet % WATCHER),
            (Action::CancelAndPayAgain, _) => self.cancel_and_pay_again(wallet % WATCHER),
            (Action::CancelAndBroadcastAgain, _) => self.cancel_and_broadcast_again(wallet % WATCHER),
            (Action::CancelAndCorrect, _) => self.cancel_and_correct(wallet % WATCHER),
            (Action::AnswerLate(command), _) => self.answer_late(wallet % WATCHER, command),
            (Action::ForUnconfirmed(command), _) => self.run_for_unconfirmed(wallet, command),
            (Action::SignDraft, _) => self.sign_and_broadcast(WATCHER, "draft"),
            (Action::Retry, Some(bill)) => self.run_for_number("retry", bill),
            (Action::Abandon, Some(bill)) => self.run_for_number("abandon", bill),
            (Action::FollowAdvice, _) => self.follow_advice(),
            (Action::Change(command), Some(bill)) => self.change(command, bill),
            (Action::ChangeParent(command), Some(bill)) => self.change(command, bill.saturating_sub(1)),
            (Action::Merge, _) => self.run_drawn(wallet, "coins merge", ""),
            (Action::Sweep, _) => self.sweep(wallet),
            (Action::Look, _) => self.look(wallet),
            (Action::Mine(blocks), _) => self.chain.mine(blocks),
            (Action::Bury, _) => self.bury(),
            (Action::Receive, _) => self.receive(wallet),
            (Action::DoubleSpend, Some(bill)) => self.double_spend(bill),
            (Action::PayOtherwise, Some(bill)) => self.pay_otherwise(bill),
            (Action::Reorg, Some(bill)) => self.reorganise(bill),
            (Action::Revive, _) => self.revive(),
            (Action::SetClock, _) => self.set_clock(),
            (Action::BackUp, _) => self.back_up(),
            (Action::RestoreBackup, _) => self.restore_backup(wallet),
            (Action::RestoreKeys, _) => self.restore_keys(wallet % WATCHER),
            (Action::DeleteCache, _) => self.delete_cache(wallet),
            (Action::ReplaceChain, _) => self.replace_chain(),
            (_, None) => {}
        }

        self.switch_to(Source::Node);
        let mempool = self.chain.mempool();
        self.judge.check_payments(&self.chain, &mempool);
    }

    /// An index below `count`: usually the last.
    pub fn pick(&mut self, count: usize) -> Option<usize> {
        let last = count.checked_sub(1)?;
        Some(if self.numbers.once_in(5) { self.numbers.below(u32::MAX) as usize % count } else { last })
    }

    pub fn address_of(&self, bill: usize) -> Address {
        Address::new(params().address_prefix, self.judge.bills[bill].recipient)
    }

    fn run_drawn(&mut self, wallet: usize, command: &str, arguments: &str) {
        let line = CommandLine::draw(command, &mut self.numbers).with(arguments);
        self.run(wallet, &line);
    }

    fn send_new(&mut self, wallet: usize, spends_change: bool) {
        let mut line = CommandLine::draw("send", &mut self.numbers);
        if spends_change {
            line.remove("--from --few-coins");
            line.set("--coins", "");
        }
        let bill = self.add_bill(wallet, line);
        let line = self.agree(bill, spends_change);
        let printed = self.send(bill, &line);

        // A script repeats a command that had no result, which is not new consent.
        if matches!(printed.code, 4 | 5) && !line.has("--new-order") && self.numbers.once_in(3) {
            self.switch_to(Source::Node);
            self.retry(bill, &for_wallet(wallet, &line));
        }
    }

    /// Completes the command with a new recipient and an amount.
    fn add_bill(&mut self, wallet: usize, mut line: CommandLine) -> usize {
        let bill = self.judge.add_bill(wallet, &line);
        if line.has("--purpose") {
            line.set("--purpose", &format!("bill-{bill}"));
        }

        let address = self.address_of(bill);
        if line.has("--from-csv") {
            self.write(&format!("{bill}.csv"), &format!("{address},1\n"));
            line.set("--from-csv", &format!("{bill}.csv"));
        } else {
            line = line.with(&format!("{address} {}", self.numbers.choose(&AMOUNTS)));
        }
        self.judge.bills[bill].line = line;
        bill
    }

    /// A bill for a small amount, with only these options.
    pub fn add_plain_bill(&mut self, wallet: usize, options: &str) -> usize {
        let bill = self.judge.add_bill(wallet, &CommandLine::default());
        self.judge.bills[bill].line = CommandLine::new(&format!("send {} 0.3 --yes {options}", self.address_of(bill)));
        bill
    }

    /// The owner looks at the coins, and agrees to one more payment of a bill. Returns its command.
    pub fn agree(&mut self, bill: usize, prefers_change: bool) -> CommandLine {
        let mut line = self.judge.bills[bill].line.clone();
        let mut coins = Vec::new();
        if line.has("--coins") || line.has("max") {
            coins = self.list_coins(self.judge.bills[bill].wallet, line.has("--from"));
        }

        if line.has("--coins") {
            let newest = self.sent.last().map(|(_, txid)| *txid).filter(|_| prefers_change);
            let change = coins.iter().find(|coin| Some(coin.txid) == newest).copied();
            let any = (!coins.is_empty()).then(|| self.numbers.choose(&coins));
            let coin = change.or(any).unwrap_or(OutPoint { txid: Txid::ZERO, index: 0 });

            line.set("--coins", &coin.to_string());
            self.judge.bills[bill].coins.push(coin);
            coins = vec![coin];
        }

        let amount = match AMOUNTS.into_iter().find(|amount| line.has(amount)).unwrap_or("1").parse::<Amount>() {
            _ if line.has("--dry-run") => 0,
            Ok(amount) => amount.to_notches(),
            Err(_) => coins.iter().filter_map(|coin| self.chain.output(coin)).map(|coin| coin.value.to_notches()).sum(),
        };
        let bill = &mut self.judge.bills[bill];
        bill.agreed += amount;
        bill.sends += 1;
        bill.line = line.clone();
        line
    }

    fn list_coins(&mut self, wallet: usize, is_of_policy: bool) -> Vec<OutPoint> {
        let shown = self.ask(FILES[wallet], if is_of_policy { "policy coins" } else { "coins" });
        // The wallet may have sent an earlier payment, whose change the trial must know.
        self.chain.mempool();

        let unspent = list(&shown).iter().filter(|coin| coin["status"] != "spent");
        let mut coins: Vec<OutPoint> =
            unspent.map(|coin| outpoint(if is_of_policy { &coin["coin"] } else { coin })).collect();
        coins.sort_unstable();
        coins
    }

    pub fn send(&mut self, bill: usize, line: &CommandLine) -> Printed {
        let judge::Bill { wallet, may_be_doubted, .. } = self.judge.bills[bill];
        let printed = self.run(wallet, line);
        self.check_result(bill, line, &printed);
        if !may_be_doubted {
            self.check_undoubted_send(bill, line, &printed);
        }
        if let Some(draft) = printed.draft().filter(|_| !line.has("--dry-run")) {
            self.write("draft", &draft);
        }

        match printed.json()["order"].as_u64() {
            Some(number) => drop(self.wallets[wallet].numbers.insert(number, bill)),
            None => self.learn_numbers(wallet),
        }
        // With the number, the advice of this very command can be judged too.
        self.read_advice(wallet, &printed);
        printed
    }

    fn send_again(&mut self, bill: usize) {
        let judge::Bill { wallet, line: old, coins, .. } = self.judge.bills[bill].clone();
        if old.has("--purpose") && self.number_of(bill).is_some() {
            let mut line = for_wallet(wallet, &old);
            line.remove("--fee-rate");
            return self.retry(bill, &line);
        }
        if old.has("partial") {
            return;
        }

        let line = self.agree(bill, false);
        let printed = self.send(bill, &line);
        let has_new_coin = self.judge.bills[bill].coins.last().is_some_and(|coin| !coins.contains(coin));
        if line.has("max") && has_new_coin {
            self.require_new_payment(&line, &printed);
        }
    }

    fn require_new_payment(&mut self, line: &CommandLine, printed: &Printed) {
        let holds = printed.code != 0 || printed.txid() == printed.new_txid();
        self.judge.require(holds, judge::SECOND_PAYMENT, line.0.join(" "));
    }

    fn send_and_wait(&mut self, wallet: usize) {
        let mut line = CommandLine::draw("send", &mut self.numbers);
        line.remove("--json --dry-run --few-coins");
        line.set("--wait", self.numbers.choose(&["1", "1", "3"]));
        line.set("--timeout", "1");
        let bill = self.add_bill(wallet, line);
        let mut line = self.agree(bill, false);

        // This connection delivers everything, until it is cut.
        self.switch_to(Source::Broken(Break::Twice));
        let mut process = self.start(&for_wallet(wallet, &line));
        let copy = self.wallets[wallet].copy;
        if process.wait_until_sent() {
            self.chain.mempool();
            self.learn_numbers(wallet);
            self.is_waiting = true;
            self.disturb_wait(bill);
            self.is_waiting = false;
        }
        let printed = self.finish(process);
        self.check_result(bill, &line, &printed);
        if copy == self.wallets[wallet].copy {
            self.read_advice(wallet, &printed);
        }

        // A time limit is a result, so an equal command is a second payment.
        if self.chain.source == Source::Down && printed.code == 6 && !line.has("--purpose") {
            self.switch_to(Source::Node);
            line = self.agree(bill, false);
            line.remove("--wait --timeout");
            let printed = self.send(bill, &line);
            self.require_new_payment(&line, &printed);
        }
    }

    fn disturb_wait(&mut self, bill: usize) {
        let wallet = self.judge.bills[bill].wallet;
        match self.numbers.below(5) {
            0 => self.chain.cut_connection(),
            1 => self.switch_to(Source::Behind(6)),
            2 => {
                self.restore_backup(wallet);
                self.chain.restart();
                self.send_new(wallet, false);
                self.chain.mine(3);
            }
            3 => {
                let pays = |txid: &Txid| self.chain.paid(txid, self.judge.bills[bill].recipient) > 0;
                self.sent.extend(self.chain.transactions.keys().copied().find(pays).map(|txid| (bill, txid)));
                let command = self.numbers.choose(&["bump", "cancel"]);
                self.change(command, bill);
                self.chain.mine(3);
            }
            _ => self.chain.mine(1),
        }
    }

    fn send_partial(&mut self, wallet: usize) {
        let file = format!("{}.partial", self.judge.bills.len());
        let line = CommandLine::draw("partial create", &mut self.numbers).with(&format!("--output={file}"));
        let bill = self.add_bill(wallet, line);
        let line = self.agree(bill, false);
        self.run(wallet, &line);

        // This payment may take the same coins.
        self.send_new(wallet, false);
        self.sign_and_broadcast(wallet, &file);
    }

    pub fn sign_and_broadcast(&mut self, wallet: usize, file: &str) {
        if !self.path(file).exists() {
            return;
        }
        let prefix = self.numbers.choose(&["", "partial "]);
        self.ask(&format!("keys-{wallet}"), &format!("{prefix}sign {file} --yes --output={file}"));
        self.run_drawn(wallet, &format!("{prefix}broadcast"), file);
        // With `--replace`, it has cancelled the payments that have its coins.
        self.judge.allow_doubts(wallet);
        self.learn_numbers(wallet);
    }

    fn number_of(&self, bill: usize) -> Option<u64> {
        let numbers = &self.wallets[self.judge.bills[bill].wallet].numbers;
        numbers.iter().rfind(|(_, other)| **other == bill).map(|(number, _)| *number)
    }

    fn run_for_number(&mut self, command: &str, bill: usize) {
        let Some(number) = self.number_of(bill) else { return };
        let wallet = self.judge.bills[bill].wallet;
        let line = CommandLine::draw(command, &mut self.numbers).with(&number.to_string());
        self.obey(Advice { wallet, bill: Some(bill), line: for_wallet(wallet, &line) });
    }

    /// Types one of the last commands that a wallet has printed, or any older one, and answers its question with yes.
    fn follow_advice(&mut self) {
        let Some(index) = self.pick(self.advice.len()) else { return };
        let mut advice = self.advice[index.saturating_sub(self.numbers.below(3) as usize)].clone();
        advice.line.set("--yes", "");
        if advice.line.has("--wait") {
            advice.line.set("--timeout", "0");
        }
        self.obey(advice);
    }

    fn obey(&mut self, advice: Advice) {
        let Advice { wallet, bill, line } = advice;
        match bill {
            Some(bill) if line.has("retry") => self.retry(bill, &line),
            // Without its bill, nobody can tell whether another copy has retried it.
            None if line.has("retry") => {}
            _ => {
                let printed = self.run_as_printed(wallet, &line);
                self.check_wallet(wallet, &line, &printed);

                if let Some(bill) = bill {
                    self.judge.bills[bill].has_abandoned_order |= line.has("abandon") && printed.code == 0;
                }
            }
        }
    }

    fn check_wallet(&mut self, wallet: usize, line: &CommandLine, printed: &Printed) {
        let is_named = wallet == 0 || line.0.iter().any(|word| word.ends_with(FILES[wallet]));
        self.judge.require(is_named || printed.code != 0, judge::ADVICE_IS_EXACT, line.0.join(" "));
    }

    /// Runs a command that asks for no more than the bill's earlier commands.
    fn retry(&mut self, index: usize, line: &CommandLine) {
        let bill = self.judge.bills[index].clone();
        let known = &self.wallets[bill.wallet];
        if *self.judge.bills[index].retried_by.get_or_insert(known.copy) != known.copy {
            return;
        }
        let is_seen = |height: usize| {
            height <= self.chain.visible_height() || known.seen_blocks.contains(&self.chain.blocks[height - 1].hash)
        };
        let substitutes = bill.substitutes.iter().filter(|txid| !bill.overruled.contains(txid));
        let is_paid = bill.sends == 1 && substitutes.filter_map(|txid| self.chain.height_of(txid)).any(is_seen);
        if line.has("--anyway") && !line.has("--dry-run") {
            let bill = &mut self.judge.bills[index];
            bill.overruled = bill.substitutes.clone();
            bill.agreed += std::mem::take(&mut bill.cancelled);
        }

        // A restored wallet may have learned of the payment from its node, without the limit.
        let keeps_limit = known.copy == 0 && bill.line.has("send") && !bill.has_new_limit && !line.has("--max-fee");
        self.judge.bills[index].has_new_limit |= line.has("retry") && line.has("--max-fee");

        let printed = self.run_as_printed(bill.wallet, line);
        self.judge.with_any_coins.extend(printed.txid().filter(|_| bill.is_forgotten && line.has("retry")));
        if keeps_limit {
            self.check_fee_limit(&bill.line, &printed);
        }
        self.check_result(index, line, &printed);
        self.check_wallet(bill.wallet, line, &printed);
        if let Some(txid) = printed.new_txid() {
            let typed = line.0.join(" ");
            self.judge.require(self.chain.paid(&txid, bill.recipient) > 0, judge::ADVICE_IS_EXACT, &typed);
            self.judge.require(!is_paid || line.has("--anyway"), judge::PAID_OTHERWISE, typed);
        }
    }

    pub fn last_sent(&self, bill: usize) -> Option<Txid> {
        let substitutes = &self.judge.bills[bill].substitutes;
        self.sent.iter().rfind(|(other, txid)| *other == bill && !substitutes.contains(txid)).map(|(_, txid)| *txid)
    }

    fn change(&mut self, command: &str, bill: usize) {
        let wallet = self.judge.bills[bill].wallet;
        // Only the list shows a transaction that the node has refused.
        let txid = self.last_sent(bill).or_else(|| {
            let number = self.number_of(bill)?;
            let orders = self.ask(FILES[wallet], "orders");
            list(&orders).iter().find(|order| order["order"] == number)?["txid"].as_str()?.parse().ok()
        });
        let Some(txid) = txid.filter(|txid| !self.judge.bills[bill].substitutes.contains(txid)) else { return };

        // An equal payment must conflict with a cancelled one.
        self.judge.bills[bill].may_be_doubted |= command == "cancel";
        let line = CommandLine::draw(command, &mut self.numbers).with(&txid.to_string());
        if let Some(new) = self.run(wallet, &line).txid().filter(|_| command == "bump") {
            self.sent.push((bill, new));
        }
    }

    fn sweep(&mut self, wallet: usize) {
        let _ = std::fs::remove_file(self.path("old"));
        let lock = self.create("old");
        self.give_coins(lock);
        self.chain.mine(MATURITY as usize);

        let mut line = CommandLine::draw("sweep", &mut self.numbers);
        if !line.has("--from-wallet") {
            line.set("--words-file", "old.words");
        }
        self.run(wallet, &line);
    }

    fn look(&mut self, wallet: usize) {
        let command = self.numbers.choose(&["orders", "orders", "balance", "dump", "history --json"]);
        let shown = self.read(wallet, command);

        let confirmed: Vec<&Value> = list(&shown).iter().filter(|entry| notches(&entry["height"]) > 0).collect();
        if !confirmed.is_empty() {
            let txid = self.numbers.choose(&confirmed)["txid"].as_str().unwrap_or_default();
            self.read(wallet, &format!("transaction {txid}"));
        }
    }

    fn read(&mut self, wallet: usize, command: &str) -> Value {
        let printed = self.run(wallet, &CommandLine::new(command));
        self.judge.require(printed.code == 0, judge::READABLE, format!("{command}: {}", printed.stderr));
        printed.json()
    }
}
