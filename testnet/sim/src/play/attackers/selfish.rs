//! A selfish pool: it publishes a block only when somebody else has found one of the same height, so the others waste
//! work on a chain that loses (I. Eyal and E. G. Sirer, "Majority is not enough: Bitcoin mining is vulnerable", 2014).
//!
//! The pool has two nodes. One mines in private. The other one listens to the network and publishes. If the pool's
//! block is only as good as the others' last one, no honest node would ask for it, so the pool sends it unasked. Nodes
//! keep the block that they saw first, and some of them saw the pool's.

use std::sync::Arc;

use tally_present::miner_name::MinerName;
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_testnet_core::attack::SelfishPool;
use tally_testnet_core::attack::formula::revenue;
use tally_wire::Message;

use crate::play::attackers::chains::{block_count, copy_missing_blocks, missing_blocks, private_blocks};
use crate::play::hosts::{attacker_peers, date_ms, honest_nodes, spare_host};
use crate::play::mining::Mining;
use crate::world::World;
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

    /// Starts the pool's two nodes on the chain of the running node `origin`.
    pub(super) fn start(world: &mut World, mining: &mut Mining, origin: usize, share_percent: u32) -> Pool {
        let private = private_host(world);
        let public = public_host(world);
        let peers = attacker_peers(world);
        world.start_copy(private, origin, &[]);
        world.start_copy(public, origin, &peers);

        mining.add_attacker(world, private, share_percent);
        world.follow([private, public]);

        let share = f64::from(share_percent) / 100.0;
        let shown = SelfishPool {
            miner: MINER.to_owned(),
            share,
            started_ms: date_ms(world.now().as_millis()),
            share_by_theory: share_by_theory(share, 0.0),
            ..SelfishPool::default()
        };
        Pool { shown, start: Height::new(world.height(origin)), ..Pool::default() }
    }

    pub(super) fn stop(&mut self) {
        self.is_over = true;
        self.is_tied = false;
    }

    /// One of the pool's nodes has a new tip: somebody has found a block. After a tie the pool sets `alarm`, which must
    /// lead to [`Pool::measure_tie`].
    pub(super) fn on_new_tip(&mut self, world: &mut World, host: usize, alarm: Alarm) {
        let private = private_host(world);
        let public = public_host(world);

        let found_by_others = host == public;
        if found_by_others {
            // If the others' chain is better, the pool's node adopts it.
            copy_missing_blocks(world, public, private);
        }
        if world.node(private).is_none() || world.node(public).is_none() {
            return;
        }

        let lead = world.height(private).saturating_sub(world.height(public));
        let withheld = missing_blocks(world, private, public);
        let (published, kept) = withheld.split_at(self.blocks_to_publish(found_by_others, lead, withheld.len()));
        for block in published {
            publish_block(world, block);
        }

        self.count_blocks(world);
        self.shown.blocks = private_blocks(world, private, kept.iter().map(|block| block.hash()).collect());

        self.is_tied = found_by_others && lead == 0 && world.tip(public) != world.tip(private);
        if self.is_tied {
            world.set_alarm(SPREAD_MICROS, alarm);
        }
    }

    /// The strategy: how many of its withheld blocks the pool publishes after a new block.
    fn blocks_to_publish(&self, found_by_others: bool, lead: u32, withheld: usize) -> usize {
        match (found_by_others, lead) {
            // One more block decides a tie.
            (false, _) if self.is_tied => withheld,
            (false, _) => 0,
            // The lead is lost: all or nothing.
            (true, 0 | 1) => withheld,
            // Far ahead, the pool publishes one block for each of theirs, and theirs will be lost.
            (true, _) => withheld.saturating_sub(usize::try_from(lead).unwrap_or(usize::MAX)),
        }
    }

    /// The highest block that the pool has published, with a host that has it. `None` after the pool has stopped.
    pub(in crate::play) fn last_published(&self, world: &World) -> Option<(usize, BlockHash, Height)> {
        if self.is_over {
            return None;
        }
        let host = private_host(world);
        let tip = world.node(host)?.chain().tip();

        match self.shown.blocks.first() {
            Some(withheld) => Some((host, withheld.prev, Height::new(withheld.height.get().checked_sub(1)?))),
            None => Some((host, tip.hash, tip.height)),
        }
    }

    /// Measures which share of the other miners works on the pool's block.
    pub(super) fn measure_tie(&mut self, world: &World, mining: &Mining) {
        let Some(own_tip) = world.tip(private_host(world)).filter(|_| self.is_tied) else { return };

        let mut all = 0;
        let mut chosen = 0;
        for node in honest_nodes(world) {
            let share = u64::from(mining.share(node));
            all += share;
            if world.tip(node) == Some(own_tip) {
                chosen += share;
            }
        }

        self.ties += 1;
        self.chosen_percent += (100 * chosen).checked_div(all).unwrap_or(0);

        let gamma = self.chosen_percent as f64 / f64::from(self.ties) / 100.0;
        self.gamma = Some(gamma);
        self.shown.share_by_theory = share_by_theory(self.shown.share, gamma);
    }

    /// Counts the blocks of the public chain since the start. An attacker's coinbase names nobody.
    fn count_blocks(&mut self, world: &World) {
        let Some(node) = world.node(public_host(world)) else { return };
        let chain = node.chain();

        // Only the blocks above the last common one are new.
        while self.chain.last().is_some_and(|(hash, _)| !chain.is_active(hash)) {
            self.chain.pop();
        }

        let first = self.start.get() + 1 + block_count(self.chain.len());
        for height in first..=chain.tip().height.get() {
            let Some(hash) = chain.block_at(Height::new(height)) else { return };
            let block = chain.block(&hash).ok().flatten();
            let names_nobody = block.is_some_and(|block| MinerName::of_coinbase(&block.transactions[0]).is_none());
            self.chain.push((hash, names_nobody));
        }

        self.shown.own_blocks = block_count(self.chain.iter().filter(|(_, is_own)| *is_own).count());
        self.shown.others_blocks = block_count(self.chain.len()) - self.shown.own_blocks;
    }
}

/// The host on which the pool mines.
fn private_host(world: &World) -> usize {
    spare_host(world, 0)
}

/// The host that listens and publishes.
fn public_host(world: &World) -> usize {
    spare_host(world, 1)
}

/// Submits a block to the pool's public node. If the block is no better than what the others have, that node does not
/// announce it, so the pool sends it to all peers.
fn publish_block(world: &mut World, block: &Arc<Block>) {
    let public = public_host(world);
    world.submit_block(public, block.clone());

    if world.tip(public) != Some(block.hash()) {
        world.send_to_all(public, &[Message::Block(block.clone())]);
    }
}

/// What a pool earns in the long run. From half of the hash rate on it gets everything.
fn share_by_theory(share: f64, gamma: f64) -> f64 {
    if share < 0.5 { revenue(share, gamma) } else { 1.0 }
}
