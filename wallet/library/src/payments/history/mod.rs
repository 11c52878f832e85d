//! What the wallet has paid and received.
//!
//! | file | what |
//! |---|---|
//! | `entries` | the list, with the transactions that no node has |
//! | `details` | the recipients and the memo of an entry |
//! | `labels` | what an entry is called |
//! | `payers` | who has paid the wallet |
//! | `rewards` | which entries are block rewards |

mod details;
mod entries;
mod labels;
mod payers;
mod rewards;

use std::collections::BTreeMap;

use tally_primitives::hash::{LockHash, Txid};
use tally_wallet_core::orders::OrderId;
use tally_wallet_core::policies::UnixTime;

use super::lookup::ForeignHistory;
use super::{SyncedState, Wallet};
use crate::sources::{Nodes, NodesError};

pub use details::{memo_of, read_details, recipients_of};
pub use entries::payees_of;
pub(super) use entries::{Payees, list_entries, notes_of_ended};
pub use labels::{Labels, join_rows, needs_details, relabel_addresses};
pub use payers::find_payers;
pub use rewards::find_rewards;
pub(super) use rewards::looks_like_reward;

/// The confirmed transaction that has settled a finished order.
pub fn find_settlement(
    wallet: &Wallet,
    synced: &SyncedState,
    nodes: &mut Nodes,
    order: OrderId,
) -> Result<Option<Txid>, NodesError> {
    let of_policies =
        ForeignHistory::default().policy_payments(nodes, &wallet.params.address_prefix, wallet.file.state())?;
    let confirmed = wallet.chain.ledger.records().chain(&of_policies).filter(|record| record.height.is_some());
    Ok(synced.book().find_settlement(order, confirmed.map(|record| record.txid)))
}

/// When this wallet first paid these locks. Paying an address again shows everybody that both payments went to the same owner.
pub fn paid_before(wallet: &Wallet, synced: &SyncedState, locks: &[LockHash]) -> BTreeMap<LockHash, UnixTime> {
    let state = wallet.file.state();
    let mut paid = BTreeMap::new();
    for attempt in synced.book().attempts().filter(|attempt| attempt.was_accepted()) {
        let outputs = synced.book().graph().get(&attempt.txid).into_iter().flat_map(|transaction| &transaction.outputs);
        for output in outputs.filter(|output| !wallet.is_mine(&output.lock)) {
            paid.entry(output.lock).or_insert(attempt.time);
        }
    }

    paid.extend(locks.iter().filter_map(|lock| Some((*lock, *state.paid.get(lock)?))));
    if state.archived.is_some() {
        // Only a warning depends on it.
        paid.extend(wallet.archive().and_then(|archive| archive.paid(locks)).unwrap_or_default());
    }
    paid.retain(|lock, _| locks.contains(lock));
    paid
}
