//! The commands that pay a higher fee for an unconfirmed transaction.
//!
//! | file | the new transaction |
//! |---|---|
//! | `bump.rs` | replaces it, and pays the same recipients (RBF) |
//! | `cancel.rs` | replaces it, and pays the coins back (RBF) |
//! | `speed_up.rs` | spends one of its outputs, and pays the fee for both (CPFP) |
//! | `remake.rs` | takes the place of a later payment that `bump` or `cancel` has removed |
//!
//! If a block confirms the payment while the question is open, a command stores nothing and exits with 1. If the block
//! comes just after that, the node refuses the replacement: the exit code is 4, and the orders stay as they were.

pub mod bump;
pub mod cancel;
mod remake;
pub mod speed_up;

use clap::Args;
use tally_primitives::transaction::OutPoint;
use tally_wallet_core::plan::Payment;
use tally_wallet_library::payments::WalletError;
use tally_wallet_library::payments::pricing::Pricing;
use tally_wallet_library::sources::Nodes;

use crate::ids::TypedTxid;
use crate::options::{FeeOptions, Paying, pasted};

#[derive(Debug, Args)]
pub struct FeeBumpArgs {
    /// The unconfirmed transaction, as `wallet history` shows it
    #[arg(value_name = "TXID", value_parser = pasted::<TypedTxid>)]
    pub payment: TypedTxid,
    #[command(flatten)]
    pub paying: Paying,
}

fn urgent_pricing(fee: &FeeOptions, nodes: &mut Nodes) -> Result<Pricing, WalletError> {
    Pricing::urgent(|blocks| fee.choice(blocks), fee.limit(), nodes)
}

/// The lines of a summary about the coins that a transaction spends only because of its fee.
fn added_coins(payment: &Payment, is_expected: impl Fn(OutPoint) -> bool) -> impl Iterator<Item = String> {
    let added = payment.spent.iter().filter(move |coin| !is_expected(coin.outpoint));
    added.map(|coin| format!("To pay the fee, this also spends your coin {} of {} TALLY.", coin.outpoint, coin.value))
}
