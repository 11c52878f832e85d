//! What pages say about a block outside the active chain: what has become of its payments, and which other blocks have
//! its height.

use std::collections::BTreeSet;

use maud::{Markup, html};
use tally_node_core::chain::Chain;
use tally_present::forks::BranchPayment;
use tally_present::status::TransactionStatus;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use crate::web::parts;

/// A link to the page of a payment: in its own block, unless the active chain or the mempool has it.
pub(super) fn payment(listed: &BranchPayment) -> Markup {
    let block = Some(&listed.block).filter(|_| !listed.fate.is_present());
    html! { a.undone[listed.fate.is_lost()] href=(parts::transaction_path(&listed.payment.txid, block)) { (listed.payment) } }
}

/// What has become of a transaction, with a link to the block or the transaction that shows it.
pub(super) fn verdict(status: &TransactionStatus) -> Markup {
    let evidence = match status {
        TransactionStatus::Confirmed { block, .. } => Some(format!("/block/{block}")),
        TransactionStatus::Waiting => Some("/mempool".to_owned()),
        _ => status.rival().map(|rival| parts::transaction_path(&rival.txid, None)),
    };

    html! {
        span.bad[status.is_lost()].good[matches!(status, TransactionStatus::Confirmed { .. })] { (status.state()) } ": "
        @if let Some(path) = evidence { a href=(path) { (status.reason()) } } @else { (status.reason()) }
    }
}

/// The blocks of this height outside the active chain.
pub(super) fn inactive_at(chain: &Chain, height: Height) -> BTreeSet<BlockHash> {
    let index = chain.index();
    let active = chain.block_at(height);

    let blocks = index.leaves().iter().filter_map(|leaf| index.ancestor(*leaf, height));
    blocks.map(|id| index.get(id).hash).filter(|hash| Some(*hash) != active).collect()
}
