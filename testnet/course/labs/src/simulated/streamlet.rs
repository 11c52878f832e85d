//! Streamlet (B. Chan and E. Shi, 2020): a chain on which validators agree by votes, without proof of work.
//!
//! Time is divided into epochs, and each has a leader that everybody knows. There are three rules:
//!
//! 1. **Propose.** The leader extends a longest notarised chain that it knows.
//! 2. **Vote.** A validator votes for the leader's first proposal, if that extends a longest notarised chain. A block
//!    is *notarised* when validators with two thirds of the stake have voted for it.
//! 3. **Finalise.** If a notarised chain has three blocks of consecutive epochs, it is final up to the middle one.
//!
//! Two quorums of two thirds share a third of the stake. So two histories can only become final if that third lies.
//!
//! Rule 3 is needed because votes may be late. A leader who has not seen them proposes a rival of the same height, and
//! honest validators notarise both blocks. [`Finality::Notarised`] shows what happens without the rule.
//!
//! This model has no signatures and no hashes: it knows who has voted, and a block's number stands for its hash.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

/// A block's place in [`Blocks`].
pub type BlockId = usize;

pub const GENESIS: BlockId = 0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Block {
    pub parent: BlockId,
    pub height: u32,
    pub epoch: u32,
    /// One of several payments that spend the same coin. A chain may have one of them.
    pub payment: Option<usize>,
}

/// All blocks that anybody has proposed, parents first.
#[derive(Debug)]
pub struct Blocks(Vec<Block>);

impl Default for Blocks {
    fn default() -> Blocks {
        Blocks(vec![Block { parent: GENESIS, height: 0, epoch: 0, payment: None }])
    }
}

impl Blocks {
    pub fn get(&self, id: BlockId) -> Block {
        self.0[id]
    }

    /// A block and its ancestors.
    fn chain(&self, tip: BlockId) -> impl Iterator<Item = BlockId> {
        successors(Some(tip), |id| (*id != GENESIS).then(|| self.0[*id].parent))
    }

    pub fn extends(&self, tip: BlockId, ancestor: BlockId) -> bool {
        self.chain(tip).any(|id| id == ancestor)
    }

    pub fn payment_in(&self, tip: BlockId) -> Option<usize> {
        self.chain(tip).find_map(|id| self.0[id].payment)
    }
}

/// Whether a part of all stake is enough to notarise a block.
pub fn is_quorum(stake: u32, all: u32) -> bool {
    3 * stake >= 2 * all
}

/// When a validator calls a block final.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Finality {
    /// By rule 3.
    Streamlet,
    /// As soon as it is notarised. This is not safe.
    Notarised,
}

/// One validator's view of the votes and the chain.
#[derive(Clone, Debug)]
pub struct Validator {
    finality: Finality,
    /// Who has voted for each block that is not in a notarised chain yet.
    votes: BTreeMap<BlockId, BTreeSet<usize>>,
    /// Blocks that are notarised, as all their ancestors are.
    notarised: BTreeSet<BlockId>,
    /// The end of a longest notarised chain.
    tip: BlockId,
    voted_in: u32,
    /// The newest final block.
    pub last_final: BlockId,
}

impl Validator {
    pub fn new(finality: Finality) -> Validator {
        let notarised = BTreeSet::from([GENESIS]);
        Validator { finality, votes: BTreeMap::new(), notarised, tip: GENESIS, voted_in: 0, last_final: GENESIS }
    }

    /// Rule 1. The block has this payment, unless its coin is spent.
    pub fn propose(&self, blocks: &mut Blocks, epoch: u32, payment: usize) -> BlockId {
        let payment = blocks.payment_in(self.tip).is_none().then_some(payment);
        blocks.0.push(Block { parent: self.tip, height: blocks.get(self.tip).height + 1, epoch, payment });
        blocks.0.len() - 1
    }

    /// Rule 2. Returns whether the validator votes for a proposal of this epoch's leader.
    pub fn vote(&mut self, blocks: &Blocks, proposal: BlockId) -> bool {
        let block = blocks.get(proposal);
        let extends_longest = self.notarised.contains(&block.parent) && block.height > blocks.get(self.tip).height;
        let votes = block.epoch > self.voted_in && extends_longest;
        self.voted_in = self.voted_in.max(block.epoch);
        votes
    }

    /// Counts a vote. `stakes` has the stake of each voter.
    pub fn count(&mut self, blocks: &Blocks, stakes: &[u32], voter: usize, block: BlockId) {
        if self.notarised.contains(&block) {
            return;
        }
        self.votes.entry(block).or_default().insert(voter);
        // The votes for a child may have come before those for its parent.
        let mut next = Some(block).filter(|id| self.can_notarise(blocks, stakes, *id));
        while let Some(id) = next {
            self.votes.remove(&id);
            self.notarised.insert(id);
            if blocks.get(id).height > blocks.get(self.tip).height {
                self.tip = id;
            }
            match self.finality {
                Finality::Streamlet => self.finalise(blocks, id),
                Finality::Notarised => self.last_final = id,
            }
            next = self.votes.keys().copied().find(|id| self.can_notarise(blocks, stakes, *id));
        }
    }

    fn can_notarise(&self, blocks: &Blocks, stakes: &[u32], id: BlockId) -> bool {
        let stake = self.votes[&id].iter().map(|voter| stakes[*voter]).sum();
        is_quorum(stake, stakes.iter().sum()) && self.notarised.contains(&blocks.get(id).parent)
    }

    /// Rule 3, for a chain that ends with a block that was just notarised.
    fn finalise(&mut self, blocks: &Blocks, third: BlockId) {
        let second = blocks.get(third).parent;
        let first = blocks.get(second).parent;

        let middle_epoch = blocks.get(second).epoch;
        let are_consecutive =
            blocks.get(first).epoch + 1 == middle_epoch && middle_epoch + 1 == blocks.get(third).epoch;
        if are_consecutive && blocks.get(second).height > blocks.get(self.last_final).height {
            self.last_final = second;
        }
    }
}

/// Whether no honest validator could have voted for both blocks: they are of one epoch, or the later one is lower. Two
/// such signed votes prove a lie to everybody.
pub fn contradict(one: Block, other: Block) -> bool {
    let (earlier, later) = if one.epoch <= other.epoch { (one, other) } else { (other, one) };
    one != other && (earlier.epoch == later.epoch || later.height < earlier.height)
}
