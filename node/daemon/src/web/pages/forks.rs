//! `/forks`: all branches that the node knows.

use maud::{Markup, html};
use serde::Serialize;
use tally_node_core::chain::Chain;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_rpc::chain::{ChainTip, ChainTipStatus};

use super::App;
use super::branch::Reason;
use crate::web::parts::{self, Page, Result};

/// Maximum number of branches in the list. The highest are shown.
const MAX_BRANCHES: usize = 100;

/// Maximum number of blocks in the list of a branch. The highest are shown.
const MAX_BLOCKS: usize = 20;

#[derive(Serialize)]
pub(super) struct ForksPage {
    known: usize,
    branches: Vec<Branch>,
}

#[derive(Serialize)]
struct Branch {
    #[serde(flatten)]
    tip: ChainTip,
    chainwork: Work,
    #[serde(skip)]
    reason: Option<Reason>,
    /// The last block that the branch has in common with the active chain.
    fork: Option<ForkPoint>,
    /// The highest blocks of the branch, highest first.
    blocks: Vec<BlockHash>,
}

#[derive(Serialize)]
struct ForkPoint {
    height: Height,
    hash: BlockHash,
}

pub(super) async fn read(app: &App) -> Result<ForksPage> {
    let page = app.context.ask(|chain| {
        let mut tips = chain.tips();
        let known = tips.len();
        // The active branch stays first.
        if let Some(others) = tips.get_mut(1..) {
            others.sort_by_key(|tip| std::cmp::Reverse((tip.height, tip.hash)));
        }
        let branches = tips.into_iter().take(MAX_BRANCHES).filter_map(|tip| branch(chain, tip)).collect();
        ForksPage { known, branches }
    });
    Ok(page.await?)
}

fn branch(chain: &Chain, tip: ChainTip) -> Option<Branch> {
    let index = chain.index();
    let id = index.find(&tip.hash)?;
    let own = usize::try_from(tip.branchlen).unwrap_or(usize::MAX);
    let blocks = index.ancestry(id).take(own.min(MAX_BLOCKS)).map(|id| index.get(id).hash).collect();
    let fork = tip.height.checked_sub_blocks(tip.branchlen).filter(|_| own > 0);
    let fork = fork.and_then(|height| Some(ForkPoint { height, hash: chain.block_at(height)? }));
    Some(Branch { chainwork: index.get(id).work, reason: Reason::of(chain, &tip.hash), tip, fork, blocks })
}

/// The state of a branch in one word, and what the node has done with it. `tip.status` alone is not enough, because it
/// is only about the last block.
fn status(branch: &Branch) -> (&'static str, &'static str) {
    let is_stale = branch.reason.is_some_and(Reason::is_stale);

    match branch.tip.status {
        ChainTipStatus::Active => ("active", "The chain that this node follows."),
        ChainTipStatus::Invalid => ("invalid", "One of its blocks breaks a rule, or was marked as invalid manually."),
        ChainTipStatus::HeadersOnly => ("headers only", "Not all of its blocks have been downloaded."),
        _ if !is_stale => ("pending", "All its blocks are stored."),
        ChainTipStatus::ValidFork => ("stale", "It was the active chain."),
        ChainTipStatus::ValidHeaders if branch.tip.connectedlen > 0 => {
            ("stale", "Its lower blocks were in the active chain.")
        }
        ChainTipStatus::ValidHeaders => ("never active", "All its blocks are stored."),
    }
}

impl Page for ForksPage {
    const HERE: &'static str = "/forks";

    fn title(&self) -> String {
        if self.known == 1 { "One branch".to_owned() } else { format!("{} branches", self.known) }
    }

    fn content(&self) -> Markup {
        html! {
            @if self.branches.len() < self.known { p { "The " (self.branches.len()) " highest are listed." } }
            @for branch in &self.branches {
                @let (word, meaning) = status(branch);
                section.panel.branch {
                    h2 { "Height " (branch.tip.height) ", " (word) }
                    p.faint { (meaning) @if let Some(reason) = branch.reason { " It is not active: " (reason.explanation()) } }
                    dl {
                        dt { "Tip" } dd { (parts::whole_block(&branch.tip.hash)) }
                        @if let Some(fork) = &branch.fork {
                            dt { "Forks at" } dd { "block " (parts::block_at(fork.height)) }
                            dt { "Own blocks" } dd {
                                (branch.tip.branchlen) ": "
                                @for (index, hash) in branch.blocks.iter().enumerate() { @if index > 0 { ", " } (parts::block(hash)) }
                                @if branch.blocks.len() < usize::try_from(branch.tip.branchlen).unwrap_or(usize::MAX) { " …" }
                            }
                            @if branch.tip.connectedlen > 0 {
                                dt { "Once active" } dd { (branch.tip.connectedlen) " of " (branch.tip.branchlen) ", from the fork up" }
                            }
                        }
                        dt { "Work" } dd { (parts::scaled(branch.chainwork.to_f64())) "hashes" }
                    }
                }
            }
        }
    }
}
