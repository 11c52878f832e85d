//! The owner does what the last command has advised: they run the commands that it names, and repeat what it tells them to repeat.

use clap::error::ErrorKind;
use serde_json::Value;
use tally_testing::isolated;
use tally_wallet::args::Arguments;

use crate::program::Said;
use crate::view::list;
use crate::world::{Done, Repeated, WalletId, World};

/// Good advice may end with these errors. They say to wait or to decide, or that the money or the fee does not suffice.
const HONEST: [&str; 9] = [
    "cannot tell whether",
    "only the coins that you agreed to",
    "perhaps in its place",
    "may still confirm",
    "not enough funds",
    "is confirmed",
    "the fee would be",
    "refused:",
    "no peer accepted",
];

impl World {
    pub fn follow_advice(&mut self) {
        let Some(Done { wallet, arguments, said }) = self.log[self.advised..].last().cloned() else { return };
        // A paused command holds the lock, so even good advice would fail. When it ends, its own notices count.
        if self.busy == Some(wallet) {
            return;
        }

        // The command may have made a payment again after its warning about it. Then `cancel` names that result.
        let remade = said.text("txid").map(|txid| format!("made it again in transaction {txid}"));
        let excuses = Vec::from_iter(remade.as_deref());

        for notice in &said.notices {
            if notice.starts_with("hint: repeat this command") {
                self.obey(wallet, &arguments, &HONEST);
            }

            // These two need a decision that the wallet cannot check.
            let mut commands = commands_in(notice);
            commands.retain(|command| command[0] != "abandon" && !command.iter().any(|word| word == "--anyway"));

            // If the notice offers a choice, the owner takes one way or the other.
            let retry = commands.extract_if(.., |command| command[0] == "retry").last();
            match retry {
                Some(retry) if commands.is_empty() || self.log.len().is_multiple_of(2) => self.retry(wallet, &retry),
                _ => commands.iter().for_each(|command| drop(self.obey(wallet, command, &excuses))),
            }
        }
        self.advised = self.log.len();
    }

    fn obey(&mut self, wallet: WalletId, command: &[String], excuses: &[&str]) -> Said {
        let said = self.run(wallet, &command.iter().map(String::as_str).collect::<Vec<_>>());
        if let Some(error) = said.error().filter(|error| !excuses.iter().any(|excuse| error.contains(excuse))) {
            self.bad_advice.push(format!("wallet {} {}: {error}", self.name(wallet), command.join(" ")));
        }
        said
    }

    fn retry(&mut self, wallet: WalletId, command: &[String]) {
        let orders = self.run(wallet, &["orders", "--background"]).result.unwrap_or_default();
        let Some(order) = list(&orders).iter().find(|order| order["reference"] == command[1]) else {
            return;
        };
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let attempts: Vec<String> = list(&order["attempts"]).iter().map(text).collect();
        // The wallet assumes that only one copy of its file repeats an order.
        let is_theirs =
            |other: &Repeated| other.wallet != wallet && other.attempts.iter().any(|txid| attempts.contains(txid));
        if self.repeats.iter().any(is_theirs) {
            return;
        }
        let result = self.obey(wallet, command, &HONEST).text("txid").map(str::to_owned);
        self.repeats.push(Repeated { wallet, attempts, result });
    }
}

/// Commands that ask before they send something.
const ASKING: [&str; 4] = ["retry", "cancel", "bump", "speed-up"];

/// The commands that a notice names in full, as arguments after the wallet's name.
fn commands_in(notice: &str) -> Vec<Vec<String>> {
    let quoted = notice.split('`').skip(1).step_by(2);
    let commands = quoted.filter_map(|text| text.strip_prefix("wallet ")).filter_map(|text| {
        let mut words = tally_testing::shell_words(text);
        if words.first().is_some_and(|word| word == "--wallet") {
            words.drain(..2);
        }
        if words.first().is_some_and(|word| ASKING.contains(&word.as_str())) {
            words.push("--yes".to_owned());
        }
        // The reader must fill in words like ADDRESS, and a bare name only says which command it is.
        let has_gap =
            words.iter().any(|word| word.len() > 1 && word.starts_with(|letter: char| letter.is_ascii_uppercase()));
        let parsed = isolated::parse::<Arguments>(["wallet".to_owned()].into_iter().chain(words.iter().cloned()));
        let is_name = parsed
            .is_err_and(|error| matches!(error.kind(), ErrorKind::MissingRequiredArgument | ErrorKind::DisplayHelp));
        (!has_gap && !is_name).then_some(words)
    });
    commands.collect()
}
