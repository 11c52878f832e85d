//! Tells somebody whose payment waits that the fee is the reason, and how to pay more.

use std::time::{Duration, Instant};

use tally_primitives::hash::Txid;
use tally_primitives::human::ShortId;
use tally_primitives::units::Height;
use tally_rpc::client::{Client, ClientError};
use tally_rpc::outbid::Outbid;

use super::{Context, Notices};
use crate::payments::pricing::{HeldBack, PricedPayment};
use crate::sources::Nodes;

/// A large mempool takes a node some milliseconds to describe.
const ASK_EVERY: Duration = Duration::from_secs(2);

/// Light mode sees no mempool. It suspects the fee when this many blocks have left a payment out: the first ones may
/// have been found before the miners had it.
const BLOCKS_MISSED: u32 = 3;

/// Explains each version of a payment at most once.
pub(super) struct FeeAdvice {
    notices: Notices,
    /// How the user calls the wallet that could raise the fee, if there is one.
    wallet_command: Option<String>,
    explained: Option<Txid>,
    asked_at: Option<Instant>,
    /// In light mode: the transaction, and the tip at its first look.
    first_seen: Option<(Txid, Height)>,
}

impl FeeAdvice {
    pub(super) fn new(notices: &Notices, wallet_command: Option<String>) -> FeeAdvice {
        FeeAdvice { notices: notices.clone(), wallet_command, explained: None, asked_at: None, first_seen: None }
    }

    /// Call this after each look that finds the transaction unconfirmed. `ask` calls [`find_outbid`] with a node.
    pub(super) fn check(&mut self, txid: Txid, ask: impl FnOnce() -> Option<Outbid>) {
        if self.explained == Some(txid) || self.asked_at.is_some_and(|last| last.elapsed() < ASK_EVERY) {
            return;
        }
        self.asked_at = Some(Instant::now());

        if let Some(outbid) = ask() {
            self.explain(txid, &outbid.to_string(), "");
        }
    }

    /// The same in light mode, which knows only the height of the tip.
    pub(super) fn check_without_mempool(&mut self, txid: Txid, tip: Height) {
        self.first_seen.take_if(|(first, _)| *first != txid);
        let (_, since) = *self.first_seen.get_or_insert((txid, tip));

        if self.explained != Some(txid) && tip >= since.saturating_add(BLOCKS_MISSED) {
            let reason = format!(
                "Waiting: {BLOCKS_MISSED} blocks have left it out, perhaps for its fee. Light mode has no estimate."
            );
            self.explain(txid, &reason, " --fee-rate RATE");
        }
    }

    fn explain(&mut self, txid: Txid, reason: &str, options: &str) {
        self.explained = Some(txid);
        self.notices.say(reason);

        if let Some(wallet) = &self.wallet_command {
            self.notices.say(how_to_pay_more(&format!("{wallet} bump"), txid, options));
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

/// `command` is the wallet's `bump` or `speed-up`. Both find the fee for the next block themselves.
pub(super) fn how_to_pay_more(command: &str, txid: Txid, options: &str) -> String {
    format!("To pay more: `{command} {}{options}`", ShortId::TYPED.of(txid))
}

/// Warns before a payment is signed.
pub(super) fn warn_if_held_back(context: &Context, nodes: &mut Nodes, priced: &PricedPayment) {
    let Some(HeldBack { rate, needed, is_by_stranger }) = priced.held_back(nodes) else { return };

    let reason = match is_by_stranger {
        true => {
            "With --yes, the wallet does not pay for a stranger's transaction. If your payment waits too long, bump it"
        }
        false => "Without --fee-rate, the wallet pays for them too",
    };
    context.notices.warning(format_args!(
        "unconfirmed parents hold this transaction back: with them it pays {} notch/byte, and the estimate for the next block is {}. {reason}",
        rate.short(),
        needed.short()
    ));
}

#[cfg(test)]
mod tests;
