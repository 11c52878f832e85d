//! The attacks on the network, and the blocks that only their attackers have until they publish them.

use std::collections::BTreeMap;

use tally_primitives::hash::BlockHash;
use tally_testnet_core::attack::{AttackState, Eclipse, PrivateBlock, SelfishPool};

use super::Changes;
use super::tree::Tree;
use crate::model::{BlockView, Event};

#[derive(Clone, Debug, Default)]
pub(super) struct Attacks {
    /// The current 51 % attack, or the last one.
    pub(super) double_spend: Option<AttackState>,
    pub(super) selfish: Option<SelfishPool>,
    pub(super) eclipse: Option<Eclipse>,
    attackers_blocks: PrivateBlocks,
    pools_blocks: PrivateBlocks,
}

impl Attacks {
    pub(super) fn set_double_spend(
        &mut self,
        mut attack: Option<AttackState>,
        tree: &mut Tree,
        changes: &mut Changes,
        now_ms: u64,
    ) {
        // Pages do not get `chains`, so a change in it is not an event.
        if let Some(attack) = &mut attack {
            attack.race.forget_chains();
        }
        if self.double_spend == attack {
            return;
        }

        let miner = attack.as_ref().and_then(|attack| attack.node.as_ref()).map(|node| &node.name);
        let blocks = attack.iter().flat_map(|attack| attack.race.blocks());
        self.attackers_blocks.replace(blocks.map(|block| private(*block, miner.cloned(), now_ms)), tree, changes);

        self.double_spend.clone_from(&attack);
        changes.push(Event::Attack { attack: attack.map(Box::new) });
    }

    pub(super) fn set_selfish(
        &mut self,
        selfish: Option<SelfishPool>,
        tree: &mut Tree,
        changes: &mut Changes,
        now_ms: u64,
    ) {
        if self.selfish == selfish {
            return;
        }

        let miner = selfish.as_ref().map(|pool| &pool.miner);
        let blocks = selfish.iter().flat_map(|pool| &pool.blocks);
        self.pools_blocks.replace(blocks.map(|block| private(*block, miner.cloned(), now_ms)), tree, changes);

        self.selfish.clone_from(&selfish);
        changes.push(Event::Selfish { selfish });
    }

    pub(super) fn set_eclipse(&mut self, eclipse: Option<Eclipse>, changes: &mut Changes) {
        if self.eclipse != eclipse {
            self.eclipse.clone_from(&eclipse);
            changes.push(Event::Eclipse { eclipse });
        }
    }

    pub(super) fn private_blocks(&self) -> impl Iterator<Item = &BlockView> {
        self.attackers_blocks.0.values().chain(self.pools_blocks.0.values())
    }

    /// Call this when a node has a block. Returns the block if it was private.
    pub(super) fn take_published(&mut self, hash: &BlockHash) -> Option<BlockView> {
        self.attackers_blocks.0.remove(hash).or_else(|| self.pools_blocks.0.remove(hash))
    }
}

/// The blocks of one attacker that no node has.
#[derive(Clone, Debug, Default)]
struct PrivateBlocks(BTreeMap<BlockHash, BlockView>);

impl PrivateBlocks {
    /// Keeps those of the attacker's blocks that are still private, and reports the new ones.
    fn replace(&mut self, blocks: impl Iterator<Item = BlockView>, tree: &mut Tree, changes: &mut Changes) {
        let before = std::mem::take(&mut self.0);
        for mut view in blocks {
            if tree.get(&view.hash).is_some() {
                attribute(&view, tree, changes);
                continue;
            }
            match before.get(&view.hash) {
                Some(known) => view.seen_ms = known.seen_ms,
                None => changes.push(Event::Block { block: view.clone() }),
            }
            self.0.insert(view.hash, view);
        }

        // Private blocks that the attacker dropped are gone for good. No event removes blocks, so the pages get the
        // whole state.
        changes.all |= before.keys().any(|hash| !self.0.contains_key(hash) && tree.get(hash).is_none());
    }
}

/// Names the attacker as the miner of a block that the nodes have.
fn attribute(block: &BlockView, tree: &mut Tree, changes: &mut Changes) {
    if let Some(miner) = &block.miner
        && tree.attribute(&block.hash, miner)
        && let Some(known) = tree.get(&block.hash)
    {
        changes.chain = true;
        changes.push(Event::Block { block: known.view.clone() });
    }
}

fn private(block: PrivateBlock, miner: Option<String>, now_ms: u64) -> BlockView {
    let PrivateBlock { hash, prev, height } = block;
    BlockView {
        hash,
        prev,
        height,
        time: u32::try_from(now_ms / 1000).unwrap_or(u32::MAX),
        seen_ms: now_ms,
        miner,
        transactions: 1,
        work: None,
        private: true,
    }
}
