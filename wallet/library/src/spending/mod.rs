//! How the wallet pays. Each step is a method of [`LockedWallet`], and takes the result of the step before:
//!
//! | step | method | returns | file |
//! |---|---|---|---|
//! | 1 | `find_order` | an [`UnpaidOrder`], unless the [`Instruction`] is paid already | `find_order.rs` |
//! | 2 | `plan` | a [`Plan`]: the coins, the outputs and the fee | `select_coins.rs` |
//! | 3 | `sign` | a [`SignedPayment`], which is only in memory | `sending.rs` |
//! | then | `approve` | an [`ApprovedPayment`], after the caller has asked the owner | `sending.rs` |
//! | 4 | `store` | a [`StoredPayment`], which the wallet file has | `sending.rs` |
//! | 5 | `broadcast` | a [`SentPayment`] | `sending.rs` |
//!
//! So no caller can store without consent, or broadcast without storing. That is why a crash cannot pay twice: whatever a
//! node may have is in the wallet file. Its order is *in doubt* until the caller has its result, and until then
//! `find_order` takes an equal instruction for that order, or asks.
//!
//! Fee bumps, transfers and the funding of a contract are other ways to make a [`Plan`]. Each module imports only
//! from those before it in this table.
//!
//! | modules | what |
//! |---|---|
//! | `locked_wallet` | [`LockedWallet`] |
//! | `coins` | the coins that a payment may spend |
//! | `pricing` | the fee that a transaction must pay, and coin selection at that fee |
//! | `conflicts` | coin selection for a payment that must conflict with earlier ones |
//! | `instruction` | what the owner asks for |
//! | `removal` | the later payments that a replacement removes |
//! | `warnings` | what a transaction may do against its owner's intention |
//! | `plan` | [`Plan`], and its comparison with the other orders |
//! | `find_order`, `labels`, `select_coins`, `sending` | the steps |
//! | `fee_bumping` | plans that replace a payment (RBF) or speed it up (CPFP) |
//! | `transfers`, `sweep` | plans that pay this wallet itself: its own small coins, or the coins of other keys |
//! | `funding` | the payment into a swap or channel |
//! | `partial`, `finished` | a transaction for several signers; sends one that was signed earlier or elsewhere |
//! | `abandon` | ends an order without a transaction |

mod abandon;
mod coins;
mod conflicts;
mod fee_bumping;
mod find_order;
mod finished;
mod funding;
mod instruction;
mod labels;
mod locked_wallet;
mod partial;
mod plan;
mod pricing;
mod removal;
mod select_coins;
mod sending;
mod sweep;
mod transfers;
mod warnings;

pub use abandon::Abandonment;
pub use fee_bumping::{CancelStep, Original, RemakeEvent, Remedy, Withdrawal};
pub use find_order::{FoundOrder, Question, UnpaidOrder};
pub use finished::{Delivery, FinishedTransaction};
pub use instruction::{Instruction, Payee};
pub use locked_wallet::{Consent, LockedWallet};
pub use partial::PartialPlan;
pub use plan::{EarlierPayment, PaymentDetails, Plan, PlanKind, Remake};
pub(crate) use pricing::{DEFAULT_BLOCKS, Pricing};
pub use pricing::{FeeRequest, NEXT_BLOCK, Price, RateSource};
pub use removal::{Payer, Removal, Removed};
pub use sending::{ApprovedPayment, SentPayment, SignedPayment, StoredPayment};
pub use sweep::{Holding, HoldingReason, SweepSource};
pub use transfers::TransferPlans;
pub use warnings::Warning;
