//! Safeguards against paying the same bill with *two* orders. A first reader can skip this folder.
//!
//! The rule of [orders](super) ensures that no chain pays one order twice. But a script may repeat a `send`, the owner
//! may cancel a payment and make it again, and a co-signer or a copy of the wallet may pay or cancel it too. These files
//! add methods to [`Book`](super::Book) and [`Review`](super::Review) that notice such cases.
//!
//! | file | question |
//! |---|---|
//! | `related.rs` | which other orders and transactions pay these recipients? |
//! | `doubt.rs` | what does the owner know about an order? |
//! | `substitutes.rs` | has the owner paid in another way? |
//! | `holds.rs` | has a co-signer or a copy of the wallet cancelled or paid it? |
//! | `remakes.rs` | which cancelled payments does a new one replace, and which may confirm beside it? |
//! | `removals.rs` | which later payments does a `bump` or `cancel` make again? |

mod doubt;
mod holds;
mod related;
mod remakes;
mod removals;
mod substitutes;

pub use doubt::{Doubt, StatusChange};
pub(super) use holds::Hold;
pub use remakes::Cancellation;
pub use substitutes::BlindSpot;
