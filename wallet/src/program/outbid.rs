//! Tells somebody whose payment waits that the fee is the reason, and how to pay more.

use std::iter;
use std::time::{Duration, Instant};

use tally_primitives::hash::Txid;
use tally_primitives::units::Height;
use tally_rpc::client::{Client, ClientError};
use tally_rpc::outbid::Outbid;

use super::advice::ShownTxid;
use super::event_printer::held_back_text;
use super::{Context, Notices};
use crate::payments::SyncedState;
use crate::payments::pricing::PricedPayment;
use crate::sources::Nodes;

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
    /// `remedy` is the command that raises its fee, if the user has a wallet for that.
    pub(super) fn check(&mut self, txid: Txid, remedy: Option<&str>, ask: impl FnOnce() -> Option<Outbid>) {
        if self.explained == Some(txid) || self.asked_at.is_some_and(|last| last.elapsed() < ASK_EVERY) {
            return;
        }
        self.asked_at = Some(Instant::now());

        if let Some(outbid) = ask() {
            self.explain(txid, &outbid.to_string(), remedy);
        }
    }

    /// The same in light mode, which knows only the height of the tip.
    pub(super) fn check_without_mempool(&mut self, txid: Txid, remedy: &str, tip: Height) {
        self.first_seen.take_if(|(first, _)| *first != txid);
        let (_, since) = *self.first_seen.get_or_insert((txid, tip));

        if self.explained != Some(txid) && tip >= since.saturating_add(BLOCKS_MISSED) {
            let reason = format!(
                "Waiting: {BLOCKS_MISSED} blocks have left it out, perhaps for its fee. Light mode has no estimate."
            );
            self.explain(txid, &reason, Some(remedy));
        }
    }

    fn explain(&mut self, txid: Txid, reason: &str, remedy: Option<&str>) {
        self.explained = Some(txid);
        self.notices.say(reason);

        if let Some(remedy) = remedy {
            self.notices.say(how_to_pay_more(remedy));
        }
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

pub(super) fn how_to_pay_more(remedy: &str) -> String {
    format!("To pay more: `{remedy}`")
}

/// What to `bump` to speed up a transaction of the wallet. Its own replacement would drop later payments that spend its
/// change. So this is the last of those, whose fee pays for its ancestors too.
pub(super) fn transaction_to_bump(synced: &SyncedState, txid: Txid) -> ShownTxid {
    let child_of = |parent: &Txid| {
        let mut sent = synced.book().attempts().map(|attempt| attempt.txid).filter(|txid| synced.view().has(txid));
        sent.find(|child| synced.book().graph().inputs(child).any(|coin| coin.txid == *parent))
    };

    let last = iter::successors(Some(txid), child_of).last().unwrap_or(txid);
    ShownTxid::Short(last)
}

/// Warns before a payment is signed.
pub(super) fn warn_if_held_back(context: &Context, nodes: &mut Nodes, priced: &PricedPayment) {
    let Some(held_back) = priced.held_back(nodes) else { return };

    let reason = match held_back.is_by_stranger {
        true => {
            "With --yes, the wallet does not pay for a stranger's transaction. If your payment waits too long, bump it"
        }
        false => "Without --fee-rate, the wallet pays for them too",
    };
    context.notices.warning(format_args!("{}. {reason}", held_back_text(&held_back)));
}

#[cfg(test)]
mod tests;
