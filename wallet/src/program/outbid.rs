//! Tells somebody who waits for a confirmation that the fee is the reason: the next block is full of payments that pay
//! more.

use std::time::{Duration, Instant};

use tally_primitives::hash::Txid;
use tally_primitives::human::ShortId;
use tally_primitives::units::{FeeRate, Height};
use tally_rpc::client::{Client, ClientError};
use tally_rpc::mempool::{MempoolQueue, QueuedBlock};

use super::Notices;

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

    /// Call this after each look that finds the transaction unconfirmed. `ask` calls [`Outbid::find`] with a node.
    pub(super) fn check(&mut self, txid: Txid, ask: impl FnOnce() -> Option<Outbid>) {
        if self.explained == Some(txid) || self.asked_at.is_some_and(|last| last.elapsed() < ASK_EVERY) {
            return;
        }
        self.asked_at = Some(Instant::now());

        if let Some(outbid) = ask() {
            self.explain(txid, &outbid.describe(), &outbid.options());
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
            let txid = ShortId::TYPED.of(txid);
            self.notices.say(format_args!("To pay more: `{wallet} bump {txid}{options}`"));
        }
    }
}

/// A transaction that is in the mempool, but not in the next block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Outbid {
    rate: FeeRate,
    /// The transactions with a higher fee rate, as far as the node lists them.
    paying_more: u64,
    is_count_exact: bool,
    /// The lowest fee rate in the next block. For a large transaction, the highest.
    needed: FeeRate,
    /// Whether it needs more than half of a capped block. The estimate buys only a place in the second half.
    is_large: bool,
}

impl Outbid {
    pub(super) fn find(node: &Client, txid: Txid) -> Result<Option<Outbid>, ClientError> {
        let queue = node.mempool_queue()?;
        if !queue.is_congested() {
            return Ok(None);
        }

        let entry = node.mempool_entry(&txid)?;
        let rate = FeeRate::of(entry.fees.chunk, usize::try_from(entry.chunksize).unwrap_or(usize::MAX));
        Ok(Outbid::in_queue(&queue, txid, rate, entry.chunksize))
    }

    fn in_queue(queue: &MempoolQueue, txid: Txid, rate: FeeRate, bytes: u64) -> Option<Outbid> {
        let lists_it = |block: &QueuedBlock| block.transactions.iter().any(|listed| listed.txid == txid);
        let next = queue.blocks.first().filter(|next| !lists_it(next))?;

        let is_large = queue.blockcap.is_some_and(|cap| bytes > cap / 2);
        let needed = if is_large { next.maxfeerate } else { next.minfeerate };
        // A long list is cut, so the transaction may be in the next block after all.
        if rate > needed && next.count > next.transactions.len() as u64 {
            return None;
        }

        let count_higher = |block: &QueuedBlock| match block.minfeerate > rate {
            true => block.count,
            false => block.transactions.iter().filter(|listed| listed.feerate > rate).count() as u64,
        };
        Some(Outbid {
            rate,
            paying_more: queue.blocks.iter().map(count_higher).sum(),
            is_count_exact: queue.blocks.iter().any(lists_it),
            needed,
            is_large,
        })
    }

    fn describe(&self) -> String {
        let rate = self.rate.short();
        let at_least = if self.is_count_exact { "" } else { "at least " };
        let ahead = match self.paying_more {
            0 => "earlier payments pay as much as".to_owned(),
            1 => format!("{at_least}1 payment pays more than"),
            count => format!("{at_least}{count} payments pay more than"),
        };

        let needed = self.needed.short();
        let price = if self.is_large {
            format!("It is so large that it must pay most of all: more than {needed}.")
        } else if self.rate < self.needed && needed != rate {
            format!("The next block is full, and takes {needed} or more.")
        } else {
            // At about the same rate, the order of arrival or the size decides.
            "The next block is full.".to_owned()
        };
        format!("Waiting: {ahead} its {rate} notch/byte.\n{price}")
    }

    /// For `bump`. Its default is the estimate.
    fn options(&self) -> String {
        let highest = self.needed.to_notches_per_kilobyte().div_ceil(1000);
        if self.is_large { format!(" --fee-rate {}", highest.saturating_mul(2)) } else { String::new() }
    }
}

#[cfg(test)]
mod tests;
