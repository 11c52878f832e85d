//! Tells somebody whose payment waits that the fee is the reason, and how to pay more.

use std::time::{Duration, Instant};

use tally_primitives::hash::Txid;
use tally_primitives::units::Height;
use tally_rpc::client::{Client, ClientError};
use tally_rpc::outbid::Outbid;
use tally_wallet_library::payments::{OnlineWallet, SyncedState};
use tally_wallet_library::spending::{FeeRequest, Remedy};

use super::advice::{AdvisedCommand, ShownTxid};
use super::{Context, Notices};

/// A large mempool takes a node some milliseconds to describe.
const ASK_EVERY: Duration = Duration::from_secs(2);

/// Light mode sees no mempool. It suspects the fee when this many blocks have left a payment out: the first ones may
/// have been found before the miners had it.
const BLOCKS_MISSED: u32 = 3;

/// Explains each version of a payment at most once.
pub(super) struct FeeAdvice {
    notices: Notices,
    explained: Option<Txid>,
    asked_at: Option<Instant>,
    /// In light mode: the transaction, and the tip at its first look.
    first_seen: Option<(Txid, Height)>,
}

impl FeeAdvice {
    pub(super) fn new(notices: &Notices) -> FeeAdvice {
        FeeAdvice { notices: notices.clone(), explained: None, asked_at: None, first_seen: None }
    }

    /// Call this after each look that finds the transaction unconfirmed. `ask` calls [`find_outbid`] with a node.
    /// Returns whether it has printed an explanation.
    pub(super) fn check(&mut self, txid: Txid, ask: impl FnOnce() -> Option<Outbid>) -> bool {
        if self.explained == Some(txid) || self.asked_at.is_some_and(|last| last.elapsed() < ASK_EVERY) {
            return false;
        }
        self.asked_at = Some(Instant::now());

        let Some(outbid) = ask() else { return false };
        self.explain(txid, &outbid.to_string());
        true
    }

    /// The same in light mode, which knows only the height of the tip.
    pub(super) fn check_without_mempool(&mut self, txid: Txid, tip: Height) -> bool {
        self.first_seen.take_if(|(first, _)| *first != txid);
        let (_, since) = *self.first_seen.get_or_insert((txid, tip));
        if self.explained == Some(txid) || tip < since.saturating_add(BLOCKS_MISSED) {
            return false;
        }

        let reason = format!(
            "Waiting: {BLOCKS_MISSED} blocks have left it out, perhaps for its fee. Light mode has no estimate."
        );
        self.explain(txid, &reason);
        true
    }

    fn explain(&mut self, txid: Txid, reason: &str) {
        self.explained = Some(txid);
        self.notices.say(reason);
    }
}

/// Why a transaction of the mempool is not in the next block.
pub(super) fn find_outbid(node: &Client, txid: Txid) -> Result<Option<Outbid>, ClientError> {
    let queue = node.mempool_queue()?;
    if !queue.is_congested() {
        return Ok(None);
    }
    Ok(Outbid::in_queue(&queue, txid, &node.mempool_entry(&txid)?))
}

pub(super) fn how_to_pay_more(context: &Context, remedy: AdvisedCommand) -> String {
    format!("To pay more: {}", remedy.quoted(&context.command()))
}

/// The command that pays more for a transaction, and removes no payment. `None` also if the node does not answer.
pub(super) fn find_remedy(online: &mut OnlineWallet, synced: &SyncedState, txid: Txid) -> Option<AdvisedCommand> {
    let remedy = Remedy::find(online, synced, txid, FeeRequest::default()).ok()??;
    Some(AdvisedCommand::of_remedy(remedy, ShownTxid::Short, online.nodes.light_client().is_some()))
}

#[cfg(test)]
mod tests;
