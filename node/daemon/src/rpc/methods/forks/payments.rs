//! The payments of blocks outside the active chain: a few with what has become of them, and the numbers of the others.

use tally_present::forks::{BranchPayment, Unlisted};
use tally_present::owners::Owners;
use tally_present::status::{BranchStatus, Payment, TransactionStatus};

use crate::rpc::methods::status::{ReadBlock, StatusSearch, find_present};
use crate::rpc::methods::summaries::BlockId;
use crate::rpc::{Context, Result};

/// The search for a double spend is expensive, so only this many payments of a branch are listed with their statuses.
const MAX_LISTED: usize = 10;

#[derive(Default)]
pub(crate) struct Followed {
    pub listed: Vec<BranchPayment>,
    pub unlisted: Unlisted,
    pub blocks_read: u32,
}

/// A payment of the branch.
struct Candidate<'a> {
    block: &'a ReadBlock,
    position: usize,
    /// `None` if the active chain and the mempool lack it.
    present: Option<&'a TransactionStatus>,
}

pub(crate) async fn follow(context: &Context, search: &mut StatusSearch<'_>, ids: &[BlockId]) -> Result<Followed> {
    let mut followed = Followed::default();
    let mut blocks = Vec::new();
    for &id in ids {
        let Some(block) = search.read(id).await? else { continue };
        followed.blocks_read += 1;
        blocks.push(block);
    }

    let txids = blocks.iter().flat_map(|block| block.payments().map(|(txid, _)| txid));
    let present = find_present(context, txids.collect()).await?;

    let mut candidates = Vec::new();
    for block in &blocks {
        let payments = block.payments();
        candidates.extend(payments.map(|(txid, position)| Candidate { block, position, present: present.get(&txid) }));
    }

    // A reader looks for the payments that may be lost, so those come first.
    candidates.sort_by_key(|candidate| {
        let rank = candidate.present.map(|status| *status != TransactionStatus::Waiting);
        (rank, candidate.block.id, candidate.position)
    });

    for candidate in candidates {
        match candidate.present {
            _ if followed.listed.len() < MAX_LISTED => followed.listed.push(list(context, search, &candidate).await?),
            Some(TransactionStatus::Waiting) => followed.unlisted.waiting += 1,
            Some(_) => followed.unlisted.confirmed += 1,
            None => followed.unlisted.absent += 1,
        }
    }
    Ok(followed)
}

async fn list(context: &Context, search: &mut StatusSearch<'_>, candidate: &Candidate<'_>) -> Result<BranchPayment> {
    let BlockId { height, hash: block } = candidate.block.id;
    let located = candidate.block.located(candidate.position);
    let standing = context.ask(move |chain| chain.branch_status(&block)).await?;

    Ok(BranchPayment {
        payment: Payment::of(&located.transaction, &Owners::default()),
        block,
        height,
        standing: standing.unwrap_or(BranchStatus::Invalid),
        fate: search.status_of(&located).await?,
    })
}
