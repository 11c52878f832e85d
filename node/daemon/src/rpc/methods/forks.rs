//! Compares the branches outside the active chain with it, for `getforks` and the explorer.

pub(crate) mod payments;

use std::cmp::Reverse;

use serde_json::Value;
use tally_node_core::chain::index::{BlockIndex, Entry, EntryId};
use tally_node_core::chain::store::BlockStatus;
use tally_node_core::chain::{Chain, Tip};
use tally_present::forks::{BlockLabel, Fork, Forks, Side};
use tally_present::status::BranchStatus;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;

use super::json_of;
use super::status::StatusSearch;
use super::summaries::{BlockId, summary};
use crate::rpc::{Context, Result};

const MAX_FORKS: usize = 10;

/// The search for a branch's payments reads at most this many of its blocks, lowest first.
const BLOCKS_READ: u32 = 50;

/// A long side shows this many of its first blocks.
const FIRST_BLOCKS: u32 = 2;

/// A fork as far as the headers show it.
struct Comparison {
    root: BlockId,
    active: Branch,
    other: Branch,
    standing: BranchStatus,
    invalid_from: Option<Height>,
    once_active: u32,
    blocks_since: u32,
    /// The lowest blocks of `other` whose bodies the node got.
    to_read: Vec<BlockId>,
}

struct Branch {
    length: u32,
    work: Work,
    drawn: Vec<BlockId>,
}

pub(super) async fn getforks(context: &Context) -> Result<Value> {
    json_of(&read(context).await?)
}

pub(crate) async fn read(context: &Context) -> Result<Forks> {
    let compared = context.ask(|chain| {
        let tip = chain.tip();
        let ends = Vec::from_iter(other_ends(chain).filter(|end| !continues_tip(chain.index(), &tip, *end)));
        let count = ends.len();

        let newest = highest(chain.index(), ends, MAX_FORKS);
        (count, Vec::from_iter(newest.into_iter().filter_map(|end| compare(chain, end))))
    });
    let (count, comparisons) = compared.await?;

    let mut search = StatusSearch::new(context);
    let mut newest = Vec::new();
    for comparison in comparisons {
        let followed = payments::follow(context, &mut search, &comparison.to_read).await?;
        newest.push(Fork {
            node: None,
            root: label(context, comparison.root).await?,
            active: side(context, &comparison.active).await?,
            other: side(context, &comparison.other).await?,
            standing: comparison.standing,
            invalid_from: comparison.invalid_from,
            once_active: comparison.once_active,
            blocks_since: comparison.blocks_since,
            payments: followed.listed,
            unlisted: followed.unlisted,
            unread_blocks: comparison.other.length - followed.blocks_read,
        });
    }
    Ok(Forks { count, newest })
}

/// The last block of each branch outside the active chain.
pub(crate) fn other_ends(chain: &Chain) -> impl Iterator<Item = EntryId> {
    let tip = chain.index().find(&chain.tip().hash);
    chain.index().leaves().iter().copied().filter(move |end| Some(*end) != tip)
}

/// Valid headers above the tip are not a fork. The node is only catching up.
fn continues_tip(index: &BlockIndex, tip: &Tip, end: EntryId) -> bool {
    index.ancestor(end, tip.height).is_some_and(|id| index.get(id).hash == tip.hash) && !index.get(end).is_invalid()
}

/// The highest of these blocks, highest first.
pub(crate) fn highest(index: &BlockIndex, mut ends: Vec<EntryId>, limit: usize) -> Vec<EntryId> {
    let order = |end: &EntryId| Reverse((index.get(*end).height, index.get(*end).hash));
    if ends.len() > limit {
        ends.select_nth_unstable_by_key(limit, order);
        ends.truncate(limit);
    }
    ends.sort_by_key(order);
    ends
}

fn compare(chain: &Chain, end: EntryId) -> Option<Comparison> {
    let index = chain.index();
    let tip = index.find(&chain.tip().hash)?;
    let root = index.get(index.fork(end, tip));
    let other = Path { index, root, end };
    let to_tip = Path { index, root, end: tip };

    // The contest ended with the first active block that had more work. Later blocks only add to the lead.
    let decider = to_tip.first(|block| block.work > index.get(end).work).unwrap_or(tip);
    let active = Path { index, root, end: decider };
    let longest = active.length().max(other.length());

    let never_active = other.first(|block| block.status != BlockStatus::Connected);
    let stored = (1..=other.length().min(BLOCKS_READ)).filter_map(|number| other.block(number));
    Some(Comparison {
        root: BlockId::of(root),
        active: active.branch(longest),
        other: other.branch(longest),
        standing: chain.status_of_end(end),
        invalid_from: other.first(Entry::is_invalid).map(|id| index.get(id).height),
        once_active: never_active.map_or(other.length(), |end| Path { index, root, end }.length() - 1),
        blocks_since: to_tip.length() - active.length(),
        to_read: stored.filter(|block| block.status >= BlockStatus::Stored).map(BlockId::of).collect(),
    })
}

/// The blocks after `root`, up to `end`. They have numbers from 1.
struct Path<'a> {
    index: &'a BlockIndex,
    root: &'a Entry,
    end: EntryId,
}

impl Path<'_> {
    fn length(&self) -> u32 {
        self.index.get(self.end).height.get() - self.root.height.get()
    }

    fn id(&self, number: u32) -> Option<EntryId> {
        self.index.ancestor(self.end, self.root.height.saturating_add(number))
    }

    fn block(&self, number: u32) -> Option<&Entry> {
        self.id(number).map(|id| self.index.get(id))
    }

    /// The lowest block with a property that all later blocks have too. A path may have a million blocks, so this is
    /// a binary search.
    fn first(&self, has_property: impl Fn(&Entry) -> bool) -> Option<EntryId> {
        let mut low = 1;
        let mut high = self.length() + 1;
        while low < high {
            let middle = low.midpoint(high);
            if self.block(middle).is_some_and(&has_property) { high = middle } else { low = middle + 1 }
        }
        self.id(low)
    }

    /// Leaves out the middle of a long path. The longest of a fork keeps one more block, so that it looks longer.
    fn branch(&self, longest: u32) -> Branch {
        let length = self.length();
        let last_blocks = if length == longest { 2 } else { 1 };

        // A gap takes the room of one block.
        let has_gap = length > FIRST_BLOCKS + 1 + last_blocks;
        let after_gap = if has_gap { length - last_blocks + 1 } else { FIRST_BLOCKS + 1 };
        let numbers = (1..=FIRST_BLOCKS).chain(after_gap..=length);

        Branch {
            length,
            work: self.index.get(self.end).work - self.root.work,
            drawn: numbers.filter_map(|number| self.block(number)).map(BlockId::of).collect(),
        }
    }
}

async fn side(context: &Context, branch: &Branch) -> Result<Side> {
    let mut blocks = Vec::new();
    for id in &branch.drawn {
        blocks.push(label(context, *id).await?);
    }
    Ok(Side { length: branch.length, work: branch.work, blocks })
}

async fn label(context: &Context, id: BlockId) -> Result<BlockLabel> {
    Ok(id.label(summary(context, id).await?.as_ref()))
}

#[cfg(test)]
mod tests;
