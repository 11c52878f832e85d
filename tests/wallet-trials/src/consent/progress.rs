//! A wallet that refuses everything never pays too much. So these rules check the other direction: an honest payment is
//! made, and the advice of an error leads on.

use super::chain::Source;
use super::judge::{ADVICE_LEADS_ON, HONEST_PAYMENT};
use super::options::{CommandLine, MOVING_MONEY, options_of};
use super::session::{Session, for_wallet};
use super::terminal::{Printed, advice_in};

/// A `send` beside a good node may fail only for its coins or its fee.
const EXCUSES: [&str; 6] =
    ["not enough funds", "has no coin", "cannot be spent", "no policy called", "the fee would be", "refused:"];

/// No number of blocks changes these errors.
const DEAD_ENDS: [&str; 4] = ["is being cancelled", "was cancelled", "was abandoned", "has ended"];

impl Session {
    /// Judges a `send` for a bill whose earlier payments have all gone well, as far as the owner knows.
    pub fn check_undoubted_send(&mut self, bill: usize, line: &CommandLine, printed: &Printed) {
        // With the coins of an abandoned order, an equal payment without change is the very same transaction.
        let duplicate = self.judge.bills[bill].has_abandoned_order.then_some("belongs to another order");
        let is_excused = |error: &str| EXCUSES.into_iter().chain(duplicate).any(|excuse| error.contains(excuse));

        let holds = printed.new_txid().is_some()
            || printed.draft().is_some()
            || printed.code == 0 && line.has("--dry-run")
            || printed.code != 0 && self.chain.source != Source::Node
            || printed.notice("error: ").is_some_and(is_excused);
        self.judge.require(holds, HONEST_PAYMENT, format!("{}: {}", line.0.join(" "), printed.stderr));
    }

    /// The wallet has enough money and a good node, so the recipient must get both payments.
    pub fn send_twice(&mut self, wallet: usize) {
        self.receive(wallet);
        self.chain.fill_queue();

        let fee = self.numbers.choose(&["", "", "--fee-rate=2", "--confirm-within=2"]);
        let bill = self.add_plain_bill(wallet, fee);

        let line = self.agree(bill, false);
        match self.numbers.below(3) {
            0 => self.send_into_head(wallet, &line),
            1 => self.interrupt_and_raise_fee(wallet, &line, "bump"),
            _ => self.interrupt_and_raise_fee(wallet, &line, "speed-up"),
        }
        self.chain.mine(self.numbers.choose(&[0, 1, 6]));

        let line = self.agree(bill, false);
        self.send(bill, &line);

        let mempool = self.chain.mempool();
        let bill = &self.judge.bills[bill];
        let paid: u64 = self.chain.confirmed().chain(mempool).map(|txid| self.chain.paid(&txid, bill.recipient)).sum();
        self.judge.require(paid == bill.agreed, HONEST_PAYMENT, format!("{paid} of {} notches", bill.agreed));
    }

    fn send_into_head(&mut self, wallet: usize, line: &CommandLine) {
        let mut process = self.start(&for_wallet(wallet, line));
        process.read_once();
        process.stop_reading();

        let printed = self.finish(process);
        self.read_advice(wallet, &printed);
    }

    fn interrupt_and_raise_fee(&mut self, wallet: usize, line: &CommandLine, command: &str) {
        let mut process = self.start(&for_wallet(wallet, line).with("--wait"));
        if process.wait_until_sent() {
            process.interrupt();
        }
        let printed = self.finish(process);
        self.read_advice(wallet, &printed);

        let Some(txid) = printed.txid() else { return };
        self.run(wallet, &CommandLine::new(&format!("{command} {txid} --yes")));

        // A block was faster. Then the owner waits again, as the interrupted command has advised.
        if self.chain.height_of(&txid).is_some()
            && let Some(retry) = printed.notice("hint: ").and_then(|hint| advice_in(hint).pop())
        {
            self.execute(&retry);
        }
    }

    /// The failed command must take the options that its hint names, and the hint's first command must get further.
    pub fn check_hint(&mut self, line: &CommandLine, printed: &Printed) {
        let Some(hint) = printed.notice("hint: ") else { return };
        let what = format!("{}: {hint}", line.0.join(" "));
        self.judge.require(takes_options_in(hint, line), ADVICE_LEADS_ON, &what);

        // A dry run keeps the sequence as it is. `abandon` has none.
        let Some(advice) = advice_in(hint).into_iter().next().filter(|advice| !advice.has("abandon")) else { return };
        let answer = self.execute(&advice.with("--dry-run"));
        let Some(error) = answer.notice("error: ") else { return };

        let is_dead_end = DEAD_ENDS.iter().any(|end| error.contains(end));
        let is_misuse = answer.code == 2 && self.chain.source != Source::Light;
        // A dry run sends nothing, so it cannot bring a missing answer.
        let is_circle =
            printed.notice("error: ") == Some(error) && answer.code != 5 && !hint.contains("after more blocks");
        self.judge.require(!is_dead_end && !is_misuse && !is_circle, ADVICE_LEADS_ON, format!("{what}: {error}"));
    }
}

/// Options between backquotes belong to the command that is quoted there.
fn takes_options_in(hint: &str, line: &CommandLine) -> bool {
    let commands = MOVING_MONEY.iter().map(|(command, _)| *command);
    let typed = commands.filter(|command| command.split_whitespace().all(|word| line.has(word)));
    let options: Vec<&str> = typed.flat_map(options_of).map(|(option, _)| option).collect();

    let prose = hint.split('`').step_by(2).flat_map(|text| text.split([' ', ',', ';', '.']));
    prose.filter(|word| word.starts_with("--")).all(|option| options.contains(&option))
}
