//! The commands that the wallet advises for an order or a transaction. People paste them, and most of them move money.
//! So [`AdvisedCommand::line`] builds all of them, and a test gives each to the parser. Add a new one to that test.

use std::fmt;

use tally_present::human::ShortId;
use tally_primitives::hash::Txid;
use tally_wallet_core::orders::OrderRef;
use tally_wallet_library::events::Advice;
use tally_wallet_library::payments::ContractCommands;
use tally_wallet_library::spending::{FeeRequest, Remedy};

/// Wallet files store these texts.
pub(super) const CONTRACT_COMMANDS: ContractCommands =
    ContractCommands { swap: "swap next STATE", channel: "channel status STATE" };

/// A command that names an order or a txid. An order's reference, unlike its number, is refused by another wallet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AdvisedCommand {
    Retry(OrderRef),
    RetryAnyway(OrderRef),
    RetryAndWait(OrderRef),
    Abandon(OrderRef),
    /// With `needs_rate`, the owner must fill in the fee rate.
    Bump {
        txid: ShownTxid,
        needs_rate: bool,
        from_payment: bool,
        fee: FeeRequest,
    },
    SpeedUp(ShownTxid),
    /// With the fee options that the owner has typed.
    SpeedUpWith(ShownTxid, FeeRequest),
    Cancel(ShownTxid),
    Transaction(ShownTxid),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ShownTxid {
    Whole(Txid),
    /// Only for a transaction that the wallet lists, because it must find the rest of the id.
    Short(Txid),
}

impl AdvisedCommand {
    pub fn of_remedy(remedy: Remedy, shown: fn(Txid) -> ShownTxid, needs_rate: bool) -> AdvisedCommand {
        match remedy {
            Remedy::Bump { txid, from_payment, fee } => {
                AdvisedCommand::Bump { txid: shown(txid), needs_rate, from_payment, fee }
            }
            Remedy::SpeedUp { txid, fee } if fee == FeeRequest::default() => AdvisedCommand::SpeedUp(shown(txid)),
            Remedy::SpeedUp { txid, fee } => AdvisedCommand::SpeedUpWith(shown(txid), fee),
        }
    }

    /// `wallet` is how a command for the wallet begins, such as `wallet --wallet bob`.
    pub fn line(self, wallet: &str) -> String {
        match self {
            AdvisedCommand::Retry(order) => format!("{wallet} retry {order}"),
            AdvisedCommand::RetryAnyway(order) => format!("{wallet} retry {order} --anyway"),
            AdvisedCommand::RetryAndWait(order) => format!("{wallet} retry {order} --wait"),
            AdvisedCommand::Abandon(order) => format!("{wallet} abandon {order}"),
            AdvisedCommand::Bump { txid, needs_rate, from_payment, fee } => {
                let rate = if needs_rate { " --fee-rate RATE" } else { "" };
                let source = if from_payment { " --from-payment" } else { "" };
                format!("{wallet} bump {txid}{rate}{}{source}", fee_options(fee))
            }
            AdvisedCommand::SpeedUp(txid) => format!("{wallet} speed-up {txid}"),
            AdvisedCommand::SpeedUpWith(txid, fee) => format!("{wallet} speed-up {txid}{}", fee_options(fee)),
            AdvisedCommand::Cancel(txid) => format!("{wallet} cancel {txid}"),
            AdvisedCommand::Transaction(txid) => format!("{wallet} transaction {txid}"),
        }
    }

    /// The line as a part of a sentence, with what the owner must know before pasting it.
    pub fn quoted(self, wallet: &str) -> String {
        let line = self.line(wallet);
        match self {
            AdvisedCommand::Bump { from_payment: true, .. } => format!("`{line}` (the recipient gets less)"),
            _ => format!("`{line}`"),
        }
    }
}

/// The options that ask for this fee, each after a space.
fn fee_options(fee: FeeRequest) -> String {
    let rate = fee.rate.map(|rate| format!(" --fee-rate {}", rate.to_string().trim_end_matches(" notch/byte")));
    let blocks = fee.confirm_within.map(|blocks| format!(" --confirm-within {blocks}"));
    let limit = fee.max_fee.map(|limit| format!(" --max-fee {limit}"));
    [rate, blocks, limit].into_iter().flatten().collect()
}

impl fmt::Display for ShownTxid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ShownTxid::Whole(txid) => txid.fmt(f),
            ShownTxid::Short(txid) => f.write_str(&ShortId::TYPED.of(txid)),
        }
    }
}

/// The words for what the library advises. `wallet` is how a command for the wallet begins.
pub(super) fn advice_text(advice: Advice, wallet: &str) -> String {
    match advice {
        Advice::Retry { order } => {
            format!("To pay, run `{}`, and never pay in another way", AdvisedCommand::Retry(order).line(wallet))
        }
        Advice::StartAgain { order } => format!(
            "The coins that you agreed to spend for it are gone. To pay, end the order with `{}`, and make a new one",
            AdvisedCommand::Abandon(order).line(wallet)
        ),
        Advice::CheckSubstitute { order, txid } => format!(
            "Your transaction {txid} pays one of its recipients. If that has paid order {}, end it with `{}`; if not, \
             run `{}`",
            order.id(),
            AdvisedCommand::Abandon(order).line(wallet),
            AdvisedCommand::RetryAnyway(order).line(wallet)
        ),
        Advice::AskAnotherNode { order, spot } => format!(
            "The wallet cannot tell whether you have paid it in another way, because {spot}. Ask a node that has \
             all blocks; if you are sure that it is unpaid, run `{}`",
            AdvisedCommand::RetryAnyway(order).line(wallet)
        ),
        // A contract's state file names its wallet.
        Advice::ContinueContract { command } => {
            format!("It funds a contract: `wallet {command}` decides how that goes on")
        }
    }
}

/// A hint whose commands begin with `command`. Only `restore` makes a new file.
pub(super) fn for_wallet(hint: &str, command: &str) -> String {
    let named = format!("`{command} ");
    hint.replace("`wallet ", &named).replace(&format!("{named}restore"), "`wallet restore")
}

#[cfg(test)]
mod tests;
