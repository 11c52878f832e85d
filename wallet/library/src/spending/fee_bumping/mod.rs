//! The plans that pay a higher fee for an unconfirmed transaction.
//!
//! | file | the new transaction |
//! |---|---|
//! | `bump.rs` | replaces it, and pays the same recipients (RBF) |
//! | `cancel.rs` | replaces it, and pays the coins back (RBF) |
//! | `speed_up.rs` | spends one of its outputs, and pays the fee for both (CPFP) |
//! | `remake.rs` | takes the place of a later payment that a replacement has removed |

mod bump;
mod cancel;
mod remake;
mod speed_up;

use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_wallet_core::ledger::OwnedCoin;
use tally_wallet_core::orders::OrderId;
use tally_wallet_core::plan::Payment;

use super::{FeeRequest, LockedWallet};
use crate::payments::Result;
use crate::payments::pricing::Pricing;
use crate::payments::replacement::Replaceable;
use crate::payments::unconfirmed::WaitingPayment;

pub use cancel::{CancelStep, Withdrawal};
pub use remake::RemakeEvent;

/// An unconfirmed payment that this wallet can replace, with its order.
pub struct Original {
    order: OrderId,
    replaceable: Replaceable,
}

impl LockedWallet {
    /// Finds a payment, its order, its coins, and the fees that a replacement must outbid.
    pub fn find_original(&mut self, txid: Txid) -> Result<Original> {
        let payment = WaitingPayment::find(&mut self.online, &self.synced, txid)?;
        let order = payment.find_or_add_order(&self.online.wallet, &mut self.synced)?;
        let replaceable = Replaceable::new(&mut self.online, &self.synced, payment)?;
        Ok(Original { order, replaceable })
    }

    fn urgent_pricing(&mut self, fee: FeeRequest) -> Result<Pricing> {
        Pricing::urgent(|blocks| fee.choice(blocks), fee.limit(), &mut self.online.nodes)
    }
}

/// The coins that a transaction spends only because of its fee.
fn added_coins(payment: &Payment, is_expected: impl Fn(OutPoint) -> bool) -> Vec<OwnedCoin> {
    payment.spent.iter().filter(|coin| !is_expected(coin.outpoint)).cloned().collect()
}
