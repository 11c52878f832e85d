//! Each side of a connection says the lowest fee rate that its mempool accepts, and hears of no payment below it.
//!
//! The rate is rounded, since the exact one would show that connections under different addresses lead to the same
//! node. It is sent seldom: at the start, then about every ten minutes if it has changed, sooner if it has changed
//! much.

use tally_primitives::random::Random;
use tally_primitives::units::{FeeRate, Timestamp};
use tally_wire::Message;

use crate::mempool::Mempool;
use crate::node::limits::{FEE_FILTER_HURRY_MS, FEE_FILTER_MEAN_MS};
use crate::node::output::Output;
use crate::node::peers::peer::PeerId;
use crate::node::relay::TransactionRelay;

impl TransactionRelay {
    pub fn on_fee_filter(&mut self, id: PeerId, rate: FeeRate) {
        if let Some(peer) = self.peers.get_mut_untimed(id) {
            peer.fee_filter.theirs = rate;
        }
    }

    pub fn fee_filter_of(&self, id: PeerId) -> FeeRate {
        self.peers.get(id).map(|peer| peer.fee_filter.theirs).unwrap_or_default()
    }

    /// Tells a peer the lowest fee rate that our mempool accepts, if that is news.
    pub fn send_fee_filter(
        &mut self,
        id: PeerId,
        mempool: &Mempool,
        now: Timestamp,
        random: &mut Random,
    ) -> Option<Output> {
        let filter = &mut self.peers.get_mut(id)?.fee_filter;
        let rate = filter.tell(mempool.min_fee_rate(now), mempool.floor_moves(), now, random)?;
        Some(Output::Send { peer: id, message: Message::FeeFilter { rate } })
    }

    pub fn send_due_fee_filters(&mut self, mempool: &Mempool, now: Timestamp, random: &mut Random) -> Vec<Output> {
        let mut outputs = Vec::new();
        for id in self.peers.due_by(now) {
            if self.peers.get(id).and_then(|peer| peer.fee_filter.next_at).is_some_and(|at| at <= now) {
                outputs.extend(self.send_fee_filter(id, mempool, now, random));
            }
        }
        outputs
    }

    /// Brings forward the fee filters that a sudden change of our minimum made urgent.
    pub fn hurry_fee_filters(&mut self, mempool: &Mempool, now: Timestamp, random: &mut Random) {
        // While the minimum cannot move, nothing is planned.
        if !mempool.floor_moves() {
            return;
        }

        let rate = mempool.min_fee_rate(now);
        for peer in self.peers.values_mut() {
            peer.fee_filter.hurry(rate, now, random);
        }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PeerFeeFilter {
    theirs: FeeRate,
    told: FeeRate,
    /// When to look whether it has changed.
    next_at: Option<Timestamp>,
}

/// Significant bits of a rate that is sent: steps of 13 to 25 percent.
const SIGNIFICANT_BITS: u32 = 3;

impl PeerFeeFilter {
    pub fn theirs(&self) -> FeeRate {
        self.theirs
    }

    pub fn due(&self) -> Option<Timestamp> {
        self.next_at
    }

    /// Our mempool accepts `rate` now. Returns what to tell the peer, if that is news, and plans the next look.
    fn tell(&mut self, rate: FeeRate, moves: bool, now: Timestamp, random: &mut Random) -> Option<FeeRate> {
        self.next_at = moves.then(|| next_look(now, random));
        if !is_worth_telling(self.told, rate) {
            return None;
        }
        self.told = rounded(rate);
        Some(self.told)
    }

    /// Our minimum may have moved: plans a look, a soon one if it has moved much.
    fn hurry(&mut self, rate: FeeRate, now: Timestamp, random: &mut Random) {
        let soon = now.saturating_add_millis(FEE_FILTER_HURRY_MS);
        if is_urgent(self.told, rate) && self.next_at.is_none_or(|at| at > soon) {
            self.next_at = Some(now.saturating_add_millis(random.below(FEE_FILTER_HURRY_MS)));
        } else if self.next_at.is_none() {
            self.next_at = Some(next_look(now, random));
        }
    }
}

fn next_look(now: Timestamp, random: &mut Random) -> Timestamp {
    now.saturating_add_millis(random.exponential(FEE_FILTER_MEAN_MS).max(1_000))
}

/// Rounded down, so that peers do not hold back what we would accept.
fn rounded(rate: FeeRate) -> FeeRate {
    let exact = rate.to_notches_per_kilobyte();
    let drop = (u64::BITS - exact.leading_zeros()).saturating_sub(SIGNIFICANT_BITS);
    FeeRate::from_notches_per_kilobyte(exact >> drop << drop)
}

/// Every fall counts, a rise only from a quarter on: else a rate that wavers would be sent again and again.
fn is_worth_telling(told: FeeRate, now: FeeRate) -> bool {
    let told_exact = told.to_notches_per_kilobyte();
    now < told || rounded(now).to_notches_per_kilobyte() >= told_exact.saturating_add(told_exact / 4).max(1)
}

fn is_urgent(told: FeeRate, now: FeeRate) -> bool {
    let told = u128::from(told.to_notches_per_kilobyte());
    let now = u128::from(now.to_notches_per_kilobyte());
    now * 4 < told * 3 || now * 3 > told * 4
}

#[cfg(test)]
mod tests;
