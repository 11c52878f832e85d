//! A selfish pool: it publishes a block only when somebody else has found one of the same height, so the others waste
//! work on a chain that loses (I. Eyal and E. G. Sirer, "Majority is not enough: Bitcoin mining is vulnerable", 2014).
//!
//! The pool has two nodes. One mines in private. The other one listens to the network and publishes. If the pool's
//! block is only as good as the others' last one, no honest node would ask for it, so the pool sends it unasked. Nodes
//! keep the block that they saw first, and some of them saw the pool's.

use std::sync::Arc;

use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::miner_name::MinerName;
use tally_primitives::units::Height;
use tally_testnet_core::attack::SelfishPool;
use tally_testnet_core::attack::formula::revenue;
use tally_wire::Message;

use crate::play::actions::nobody_mines;
use crate::play::attackers::{Kind, counted};
use crate::play::hosts::{attacker_peers, honest_nodes, running_node, spare_host};
use crate::play::{Done, Play, Refusal};
use crate::world::news::Alarm;

/// After this time, all nodes have one of two equal blocks.
const SPREAD_MICROS: u64 = 1_000_000;

/// How the stage calls the pool's miner.
const MINER: &str = "selfish";

/// The selfish pool at work, or the last one.
#[derive(Clone, Debug, Default)]
pub struct Pool {
    /// What a stage shows.
    pub shown: SelfishPool,
    pub is_over: bool,
    /// The share of the other miners that worked on the pool's block when two were equally high, in the mean. `None`
    /// before the first such race.
    pub gamma: Option<f64>,
    /// The height at which the pool began.
    start: Height,
    /// The public chain since then: each block, and whether it is the pool's.
    chain: Vec<(BlockHash, bool)>,
    /// Whether the others have to choose between two published blocks of one height.
    is_tied: bool,
    /// In how many races the others had to choose, and the sum of the shares that chose the pool's block, in percent.
    ties: u32,
    chosen_percent: u64,
}

impl Pool {
    /// The pool's share of the chain's blocks. `None` before the first block.
    pub fn revenue(&self) -> Option<f64> {
        let all = self.shown.own_blocks + self.shown.others_blocks;
        (all > 0).then(|| f64::from(self.shown.own_blocks) / f64::from(all))
    }
}

/// What a pool earns in the long run. From half of the hash rate on it gets everything.
fn share_by_theory(share: f64, gamma: f64) -> f64 {
    if share < 0.5 { revenue(share, gamma) } else { 1.0 }
}

impl Play {
    /// The host on which the pool mines.
    fn pool_host(&self) -> usize {
        spare_host(&self.world, 0)
    }

    /// The host that listens and publishes.
    fn spy(&self) -> usize {
        spare_host(&self.world, 1)
    }

    pub(in crate::play) fn start_selfish(&mut self, share_percent: u32) -> Result<Done, Refusal> {
        self.check_attacker(share_percent)?;
        let peers = attacker_peers(&self.world);
        let first = *peers.first().ok_or_else(nobody_mines)?;
        self.begin_attacking(Kind::Selfish);
        let (pool_host, spy) = (self.pool_host(), self.spy());
        self.world.start_copy(pool_host, first, &[]);
        self.world.start_copy(spy, first, &peers);
        let share = f64::from(share_percent) / 100.0;
        let shown = SelfishPool {
            miner: MINER.to_owned(),
            share,
            started_ms: self.date_ms(self.now_ms()),
            share_by_theory: share_by_theory(share, 0.0),
            ..SelfishPool::default()
        };
        let start = running_node(&self.world, first)?.chain().tip().height;
        self.attacker.selfish = Some(Pool { shown, start, ..Pool::default() });
        self.mining.add_attacker(&mut self.world, pool_host, share_percent);
        self.follow([pool_host, spy]);
        Ok(Done::Changed)
    }

    pub(in crate::play) fn stop_selfish(&mut self) -> Result<Done, Refusal> {
        self.check_at_work(Kind::Selfish)?;
        if let Some(pool) = &mut self.attacker.selfish {
            (pool.is_over, pool.is_tied) = (true, false);
        }
        self.end_attacking();
        Ok(Done::Changed)
    }

    /// One of the pool's nodes has a new tip: somebody has found a block.
    pub(super) fn pool_sees_tip(&mut self, host: usize) {
        let (pool_host, spy) = (self.pool_host(), self.spy());
        let is_others = host == spy;
        if is_others {
            // If the others' chain is better, the pool's node adopts it.
            self.pass_on_blocks(spy, pool_host);
        }
        let (Some(private), Some(public)) = (self.world.node(pool_host), self.world.node(spy)) else {
            return;
        };
        let (private, public) = (private.chain().tip(), public.chain().tip());
        let withheld = self.missing_blocks(pool_host, spy);
        let was_tied = self.is_tied();
        let lead = private.height.get().saturating_sub(public.height.get());
        let published: Vec<Arc<Block>> = match (is_others, lead) {
            // One more block decides a tie.
            (false, _) if was_tied => withheld.clone(),
            (false, _) => Vec::new(),
            // The lead is lost: all or nothing.
            (true, 0 | 1) => withheld.clone(),
            // Far ahead, the pool publishes one block for each of theirs, and theirs will be lost.
            (true, _) => {
                let kept = usize::try_from(lead).unwrap_or(usize::MAX);
                withheld[..withheld.len().saturating_sub(kept)].to_vec()
            }
        };
        for block in &published {
            self.publish_block(block);
        }
        let is_tied = is_others && lead == 0 && self.world.tip(spy) != self.world.tip(pool_host);
        self.count_blocks();
        let private = withheld[published.len()..].iter().map(|block| block.hash()).collect();
        let private = self.private_blocks(pool_host, private);
        if let Some(pool) = &mut self.attacker.selfish {
            (pool.shown.blocks, pool.is_tied) = (private, is_tied);
        }
        if is_tied {
            self.world.set_alarm(SPREAD_MICROS, Alarm::Attack(self.attacker.turn));
        }
    }

    /// Gives a block to the node that is known to others. If it is no better than what they have, that node does not
    /// announce it, so the pool sends it to all peers.
    fn publish_block(&mut self, block: &Arc<Block>) {
        let spy = self.spy();
        self.world.submit_block(spy, block.clone());
        if self.world.tip(spy) != Some(block.hash()) {
            self.world.send_to_all(spy, &[Message::Block(block.clone())]);
        }
    }

    /// The highest block that the pool has published, with a host that has it. The others know it too, but follow it
    /// only if it is better than theirs.
    pub fn published_by_pool(&self) -> Option<(usize, BlockHash, Height)> {
        let pool = self.selfish().filter(|pool| !pool.is_over)?;
        let tip = self.world.node(self.pool_host())?.chain().tip();
        let (hash, height) = match pool.shown.blocks.first() {
            Some(first) => (first.prev, Height::new(first.height.get().checked_sub(1)?)),
            None => (tip.hash, tip.height),
        };
        Some((self.pool_host(), hash, height))
    }

    fn is_tied(&self) -> bool {
        self.attacker.selfish.as_ref().is_some_and(|pool| pool.is_tied)
    }

    /// Which share of the others works on the pool's block?
    pub(super) fn measure_tie(&mut self) {
        let Some(own) = self.world.tip(self.pool_host()).filter(|_| self.is_tied()) else {
            return;
        };
        let (mut all, mut chosen) = (0, 0);
        for node in honest_nodes(&self.world) {
            let share = u64::from(self.share(node));
            all += share;
            chosen += if self.world.tip(node) == Some(own) { share } else { 0 };
        }
        if let Some(pool) = &mut self.attacker.selfish {
            pool.ties += 1;
            pool.chosen_percent += (100 * chosen).checked_div(all).unwrap_or(0);
            let gamma = pool.chosen_percent as f64 / f64::from(pool.ties) / 100.0;
            pool.gamma = Some(gamma);
            pool.shown.share_by_theory = share_by_theory(pool.shown.share, gamma);
        }
    }

    /// Counts the blocks of the public chain since the start. An attacker's coinbase names nobody.
    fn count_blocks(&mut self) {
        let spy = self.spy();
        let (Some(node), Some(pool)) = (self.world.node(spy), &mut self.attacker.selfish) else {
            return;
        };
        let chain = node.chain();
        // Only the blocks above the last common one are new.
        while pool.chain.last().is_some_and(|(hash, _)| !chain.is_active(hash)) {
            pool.chain.pop();
        }
        let first = pool.start.get() + 1 + counted(pool.chain.len());
        for height in first..=chain.tip().height.get() {
            let Some(hash) = chain.block_at(Height::new(height)) else {
                return;
            };
            let block = chain.block(&hash).ok().flatten();
            let names_nobody = block.is_some_and(|block| MinerName::of_coinbase(&block.transactions[0]).is_none());
            pool.chain.push((hash, names_nobody));
        }
        let own = counted(pool.chain.iter().filter(|(_, is_own)| *is_own).count());
        (pool.shown.own_blocks, pool.shown.others_blocks) = (own, counted(pool.chain.len()) - own);
    }
}
