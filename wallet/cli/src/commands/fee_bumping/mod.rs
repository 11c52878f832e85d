//! The commands that pay a higher fee for an unconfirmed transaction.
//! The library plans their transactions.
//!
//! If a block confirms the payment while the question is open, a command stores nothing and exits with 1. If the block
//! comes just after that, the node refuses the replacement: the exit code is 4, and the orders stay as they were.

pub mod bump;
pub mod cancel;
pub mod speed_up;

use clap::Args;
use tally_wallet_library::spending::{LockedWallet, RemakeEvent, SentPayment};

use super::paying::{Remade, Report, warn};
use crate::Context;
use crate::ids::TypedTxid;
use crate::options::{Paying, pasted};

#[derive(Debug, Args)]
pub struct FeeBumpArgs {
    /// The unconfirmed transaction, as `wallet history` shows it
    #[arg(value_name = "TXID", value_parser = pasted::<TypedTxid>)]
    pub payment: TypedTxid,
    #[command(flatten)]
    pub paying: Paying,
}

/// Makes the later payments again that a replacement has removed, and returns the result of all. Each that fails gets a
/// warning, and stays in the result's `drops`.
fn remake_removed(context: &Context, wallet: &mut LockedWallet, replacement: SentPayment) -> Report {
    let mut remade = Vec::new();

    wallet.remake_removed(&replacement, |remake, event| match event {
        RemakeEvent::Warnings(warnings) => warn(context, warnings),
        RemakeEvent::Sent(sent) => remade.push(Remade::new(remake, *sent)),
        RemakeEvent::Failed(error) => {
            let reason = error.to_string().replace(": nothing was sent", "");
            context.notices.note(format_args!("order {} is not made again: {reason}", remake.order));
        }
    });
    Report::sent(context, wallet, replacement).with_remade(remade)
}
