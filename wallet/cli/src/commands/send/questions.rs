//! Asks the owner which order they mean, where the wallet cannot tell.

use tally_wallet_core::orders::OrderId;
use tally_wallet_library::spending::{FoundOrder, Instruction, LockedWallet, Question, UnpaidOrder};

use crate::{Context, Result, prompt};

/// An answer may lead to another question.
pub(super) fn ask(context: &Context, wallet: &LockedWallet, question: Question) -> Result<FoundOrder> {
    context.notices.say(reason_for(&question));

    match question {
        Question::EqualOrder { order, .. } | Question::PaidAfterAll { order } => ask_which(wallet, order),
        Question::MaybePaid { order, .. } | Question::CannotTell { order, .. } => {
            prompt::agree("Pay the order anyway?", false, "nothing was sent")?;
            Ok(FoundOrder::ToPay(UnpaidOrder::Existing(order)))
        }
    }
}

fn ask_which(wallet: &LockedWallet, order: OrderId) -> Result<FoundOrder> {
    if prompt::ask_either("Do you mean that payment, or a second one?", ["that", "second"])? == "second" {
        return Ok(FoundOrder::ToPay(UnpaidOrder::Second));
    }
    Ok(wallet.find_retry(order, false)?)
}

fn reason_for(question: &Question) -> String {
    match question {
        Question::EqualOrder { order, status } => {
            format!("Order {order} has the same recipients and amounts. It is {status}.")
        }
        Question::PaidAfterAll { order } => {
            format!("Order {order} pays a recipient of this payment. It is confirmed, although it was cancelled.")
        }
        Question::MaybePaid { order, txid } => {
            format!("Your later transaction {txid} pays a recipient of order {order}.")
        }
        Question::CannotTell { order, spot } => {
            format!("The wallet cannot tell whether you have paid order {order} in another way, because {spot}.")
        }
    }
}

/// Without a purpose and without a question, the owner may not expect an earlier payment as the result.
pub(super) fn note_if_repeated(context: &Context, instruction: &Instruction, found: &FoundOrder) {
    if matches!(found, FoundOrder::AlreadySent(_)) && instruction.purpose.is_none() && !context.is_background {
        context
            .notices
            .note("an equal payment was in doubt, so this command repeats it. For a second payment, use --again");
    }
}
