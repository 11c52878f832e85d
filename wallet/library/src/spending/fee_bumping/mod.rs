//! The plans that pay a higher fee for an unconfirmed transaction.
//!
//! | file | what |
//! |---|---|
//! | `unconfirmed.rs` | finds that transaction |
//! | `original.rs` | what every replacement of it must spend and pay (RBF) |
//! | `bump.rs` | a replacement that pays the same recipients |
//! | `cancel.rs` | a replacement that pays the coins back |
//! | `speed_up.rs` | a child that pays the fee for both (CPFP) |
//! | `remake.rs` | a new attempt for a later payment that a replacement has removed |
//! | `remedy.rs` | which of these ways removes no payment |

mod bump;
mod cancel;
mod original;
mod remake;
mod remedy;
mod speed_up;
mod unconfirmed;

use tally_primitives::transaction::OutPoint;
use tally_wallet_core::ledger::OwnedCoin;
use tally_wallet_core::plan::Payment;

pub use cancel::{CancelStep, Withdrawal};
pub use original::Original;
pub use remake::RemakeEvent;
pub use remedy::Remedy;

/// The coins that a transaction spends only because of its fee.
fn added_coins(payment: &Payment, is_expected: impl Fn(OutPoint) -> bool) -> Vec<OwnedCoin> {
    payment.spent.iter().filter(|coin| !is_expected(coin.outpoint)).cloned().collect()
}
