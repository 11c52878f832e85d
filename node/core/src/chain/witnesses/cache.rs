//! The transactions whose witnesses were found good, mostly by the mempool. Their block does not check them again.

use std::collections::VecDeque;

use tally_primitives::hash::Wtxid;
use tally_primitives::transaction::Coin;
use tally_primitives::units::Height;

use crate::chain::ids::IdMap;

/// Most verdicts kept (about 150 bytes each).
const MAX_VERIFIED: usize = 40_000;

#[derive(Debug)]
struct Verdict {
    /// Policies only ask for heights *from* which they hold, so witnesses that are good at one are good above it.
    from: Height,
    /// The heights of the coins, in the order of the inputs. The wtxid commits to everything else about them. But a
    /// reorganisation may confirm the same output at another height, where a relative time lock ends later.
    coins: Box<[Height]>,
}

impl Verdict {
    fn is_about(&self, spent: &[Coin]) -> bool {
        self.coins.iter().copied().eq(spent.iter().map(|coin| coin.height))
    }
}

/// Good verdicts of libsecp256k1, the latest [`MAX_VERIFIED`] of them.
#[derive(Debug, Default)]
pub struct VerifiedCache {
    good: IdMap<Wtxid, Verdict>,
    order: VecDeque<Wtxid>,
}

impl VerifiedCache {
    /// Whether a transaction that spends these coins is known to have good witnesses in a block at `height`.
    pub fn is_good(&self, wtxid: &Wtxid, spent: &[Coin], height: Height) -> bool {
        self.good.get(wtxid).is_some_and(|verdict| height >= verdict.from && verdict.is_about(spent))
    }

    pub fn insert(&mut self, wtxid: Wtxid, spent: &[Coin], height: Height) {
        match self.good.get_mut(&wtxid) {
            Some(verdict) if verdict.is_about(spent) => verdict.from = height.min(verdict.from),
            known => {
                let is_new = known.is_none();
                let coins = spent.iter().map(|coin| coin.height).collect();
                self.good.insert(wtxid, Verdict { from: height, coins });
                if is_new {
                    self.order.push_back(wtxid);
                }
            }
        }
        while self.order.len() > MAX_VERIFIED {
            if let Some(oldest) = self.order.pop_front() {
                self.good.remove(&oldest);
            }
        }
    }
}
