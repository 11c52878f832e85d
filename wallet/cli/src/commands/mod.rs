//! One file for each command, or for a few that belong together. Each returns its result for people and for programs; only [`Printed`] decides between
//! text and JSON.
//!
//! To add a command:
//! 1. Add a file here, with its arguments first and a function that returns [`Printed`]. `messages.rs` is a short example.
//! 2. In `../args.rs`, name the command in `Command` and in a group of the help, and call the function in `run_command`.
//! 3. Test it in `wallet/cli/tests/cli`, and describe it in `docs/src/wallet.md`.
//!
//! What a command decides about coins and payments belongs to the library.

pub mod addresses;
pub mod coins;
mod confirming;
pub mod contracts;
pub mod create;
pub mod fee_bumping;
pub mod history;
pub mod messages;
pub mod names;
pub mod orders;
pub(super) mod outline;
pub mod partial;
mod paying;
pub mod phrase;
pub mod policy;
mod reporting;
pub mod send;
pub mod sweep;
pub mod transaction;
mod transfers;

use std::borrow::Cow;
use std::io::{self, IsTerminal};

use serde::Serialize;
use tally_primitives::hash::Txid;
use tally_primitives::parsing::printable;
use tally_process::tally::commands_in;
use tally_process::wrap;
use tally_wallet_core::orders::OrderId;
use tally_wallet_library::payments::{LockedState, OnlineWallet, SyncedState, Wallet};
use tally_wallet_library::sources::Scope;

use super::advice::{AdvisedCommand, ShownTxid};
use super::context::{Context, command_for};
use super::{Notices, ProgramError, Result};

pub(super) use reporting::write_result;

/// For [`Printed::done`].
fn sent_in(transactions: impl IntoIterator<Item = Txid>) -> Option<String> {
    let lines: Vec<String> = transactions.into_iter().map(|txid| format!("sent in transaction {txid}")).collect();
    (!lines.is_empty()).then(|| lines.join("\n"))
}

#[derive(Debug, Default)]
pub struct Printed {
    text: String,
    /// JSON, CSV and scripts are the same on a terminal.
    is_data: bool,
    /// What a terminal gets instead of the text.
    terminal_text: Option<String>,
    /// A payment that the command has not waited for.
    unconfirmed: Option<Txid>,
    /// What cannot be undone, and would happen twice if a script took an unprinted result for a failure.
    pub done: Option<String>,
    /// Why the result is not certain. The program ends with its exit code.
    pub doubt: Option<ProgramError>,
    reported: Option<Box<Reported>>,
    /// Whether the caller has got the payment before the wait. Then it need not read the result.
    pub(super) has_early_report: bool,
    /// Whether the text has a recovery phrase or a preimage.
    pub(super) has_secret: bool,
}

/// The orders whose doubts end once the result is printed.
#[derive(Debug)]
struct Reported {
    wallet: Wallet,
    synced: LockedState,
    orders: Vec<OrderId>,
    notices: Notices,
}

impl Printed {
    /// `report` is for programs, `text` for people, without a line break at the end. If the text names commands, `tally_process::tally` makes them right
    /// for this process; the user's own texts must stay as they are.
    fn new(context: &Context, report: &impl Serialize, text: impl Into<String>) -> Printed {
        match context.json {
            true => Printed::plain(to_json(report)),
            false => Printed { is_data: false, ..Printed::plain(text.into()) },
        }
    }

    pub(super) fn plain(text: String) -> Printed {
        Printed { text, is_data: true, ..Printed::default() }
    }

    fn on_terminal(self, text: String) -> Printed {
        Printed { terminal_text: Some(text), ..self }
    }

    fn but(self, doubt: Option<ProgramError>) -> Printed {
        Printed { doubt, ..self }
    }

    /// Call this after printing. Until then, a killed program has reported nothing, and the next equal `send` repeats the order.
    pub fn note_printed(&mut self) {
        let Some(reported) = self.reported.take() else { return };
        let Reported { mut wallet, mut synced, orders, notices } = *reported;

        let end_doubt = |order| synced.note_reported(&mut wallet, order);
        if let Err(error) = orders.into_iter().try_for_each(end_doubt) {
            notices.warning(format_args!(
                "the next equal `wallet send` may repeat this payment instead of paying: {error}"
            ));
        }
    }

    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The result as standard output gets it. `command` begins a command for the same wallet and the same nodes.
    pub(super) fn for_stdout(&self, command: &str) -> Cow<'_, str> {
        if self.is_data || !io::stdout().is_terminal() {
            return Cow::Borrowed(&self.text);
        }

        let mut text = self.terminal_text.as_ref().unwrap_or(&self.text).clone();
        if let Some(txid) = self.unconfirmed {
            let show = AdvisedCommand::Transaction(ShownTxid::Short(txid)).line(command);
            let advice = format!("\nTo see its confirmation: `{show}`");
            text.push_str(&commands_in(&advice));
        }
        Cow::Owned(wrap::for_stdout(&text).into_owned())
    }
}

/// The JSON may quote texts of others, and be printed on a terminal.
fn to_json(report: &impl Serialize) -> String {
    printable::json(serde_json::to_string(report).expect("every report has a form in JSON"))
}

/// What a list says about a payment that the node lacks. With `--node`, the wallet does not send it again.
fn unsent_note(context: &Context) -> &'static str {
    if context.node.is_some() { "not at this node" } else { "not sent yet; the wallet tries again" }
}

/// Opens the wallet and finds out what happened to it.
fn look(context: &Context, scope: Scope) -> Result<(OnlineWallet, SyncedState)> {
    let mut online = context.online()?;
    let synced = online.sync(context.sync_options(scope))?;
    for rest in &synced.snapshot.rests {
        let command = command_for(&online.wallet.file.path);
        context.notices.note(format_args!(
            "{rest} holds the change of a payment channel; `{command} send ADDRESS max --from {rest}` takes it"
        ));
    }
    Ok((online, synced))
}
