//! `/forks`: both sides of the newest forks, what has become of the dropped payments, and a list of older branches.

use std::collections::BTreeSet;

use maud::{Markup, html};
use serde::Serialize;
use tally_node_core::chain::Chain;
use tally_node_core::chain::index::EntryId;
use tally_present::forks::{Caption, Fork, Forks};
use tally_present::miner_name::MinerName;
use tally_present::status::BranchStatus;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_rpc::chain::ChainTip;
use tokio::sync::Mutex;

use super::{App, branch};
use crate::rpc::Context;
use crate::rpc::methods::forks::{self, highest, other_ends};
use crate::web::chain::{self, Cell, Row};
use crate::web::colours::Palette;
use crate::web::parts::{self, Page, Result};

/// Maximum number of branches in the list, with the active one. The highest are shown.
const MAX_BRANCHES: usize = 100;

/// Maximum number of blocks in the list of a branch. The highest are shown.
const MAX_BLOCKS: usize = 20;

#[derive(Serialize)]
pub(super) struct ForksPage {
    known: usize,
    /// The active one first.
    branches: Vec<Branch>,
    forks: Forks,
}

#[derive(Serialize)]
struct Branch {
    #[serde(flatten)]
    tip: ChainTip,
    chainwork: Work,
    #[serde(skip)]
    standing: BranchStatus,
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

/// The newest forks. All readers of one version of the pages share them, because finding them reads blocks.
#[derive(Default)]
pub(super) struct KnownForks(Mutex<Option<Versioned>>);

struct Versioned {
    version: String,
    forks: Forks,
}

impl KnownForks {
    pub(super) async fn get(&self, context: &Context, version: &str) -> Result<Forks> {
        let mut known = self.0.lock().await;
        if let Some(known) = known.as_ref().filter(|known| known.version == version) {
            return Ok(known.forks.clone());
        }

        let forks = forks::read(context).await?;
        *known = Some(Versioned { version: version.to_owned(), forks: forks.clone() });
        Ok(forks)
    }
}

pub(super) async fn read(app: &App, version: &str) -> Result<ForksPage> {
    let mut forks = app.forks.get(&app.context, version).await?;
    forks.learn_names(&app.owners().await?);

    let page = app.context.ask(|chain| {
        let tip = chain.index().find(&chain.tip().hash);
        let others = Vec::from_iter(other_ends(chain));
        let known = 1 + others.len();

        let ends = tip.into_iter().chain(highest(chain.index(), others, MAX_BRANCHES - 1));
        ForksPage { known, branches: ends.map(|end| branch(chain, end)).collect(), forks }
    });
    Ok(page.await?)
}

fn branch(chain: &Chain, end: EntryId) -> Branch {
    let index = chain.index();
    let tip = chain.describe_tip(end);
    let own = usize::try_from(tip.branchlen).unwrap_or(usize::MAX);
    let blocks = index.ancestry(end).take(own.min(MAX_BLOCKS)).map(|id| index.get(id).hash).collect();

    let fork = tip.height.checked_sub_blocks(tip.branchlen).filter(|_| own > 0);
    let fork = fork.and_then(|height| Some(ForkPoint { height, hash: chain.block_at(height)? }));
    Branch { chainwork: index.get(end).work, standing: chain.status_of_end(end), tip, fork, blocks }
}

/// The miners whose blocks the drawing of a fork has.
pub(super) fn miners(fork: &Fork) -> impl Iterator<Item = &MinerName> {
    let blocks = fork.active.blocks.iter().chain(&fork.other.blocks).chain([&fork.root]);
    blocks.filter_map(|block| block.mined_by.as_ref())
}

/// The id of a fork's section. It stays while the branch grows, and branches with the same first block share it.
pub(super) fn anchor(fork: &Fork) -> String {
    fork.other.blocks.first().map(|first| format!("fork-{}", first.hash)).unwrap_or_default()
}

impl Page for ForksPage {
    const HERE: &'static str = "/forks";

    fn title(&self) -> String {
        self.forks.headline()
    }

    fn content(&self) -> Markup {
        let palette = Palette::of(self.forks.newest.iter().flat_map(miners));
        let drawn = Vec::from_iter(self.forks.newest.iter().filter_map(|fork| Some(fork.other.blocks.last()?.hash)));
        let others = Vec::from_iter(self.branches.iter().skip(1).filter(|branch| !drawn.contains(&branch.tip.hash)));
        let mut anchors = BTreeSet::new();

        html! {
            p.faint.lead {
                "A node follows the branch with the most work: the tries that its blocks take on average. "
                "Only the payments in that branch count. "
                @if self.forks.newest.is_empty() { "Other nodes may have seen branches that never reached this one." }
                @else { (chain::legend()) }
            }
            @for fork in &self.forks.newest {
                @let id = Some(anchor(fork)).filter(|id| anchors.insert(id.clone()));
                section.panel.fork id=[id] { (describe(fork, &palette)) }
            }
            @if !others.is_empty() {
                h2 { "Other branches" }
                @if self.branches.len() < self.known { p { "Only the " (self.branches.len()) " highest branches are listed." } }
                (list(&others))
            }
        }
    }
}

fn describe(fork: &Fork, palette: &Palette<'_>) -> Markup {
    let first = fork.root.height.next();
    let active = [vec![Cell::Block(&fork.root)], chain::cells(first, &fork.active.blocks)].concat();
    let rows = [
        Row { first_column: 0, cells: active, status: BranchStatus::Active },
        Row { first_column: 1, cells: chain::cells(first, &fork.other.blocks), status: fork.standing },
    ];

    html! {
        h2 { (fork.headline()) }
        div.sides {
            (caption("active", &fork.active_caption()))
            (chain::draw(&rows, palette, "The active chain, and the other branch below it"))
            (caption("other", &fork.other_caption()))
        }
        p { (fork.reason()) }
        @for listed in &fork.payments {
            p.payment {
                (branch::payment(listed)) ", in block " (listed.height) " of the other branch, is " (branch::verdict(&listed.fate)) "."
            }
        }
        p.faint { (fork.remarks().join(" ")) }
    }
}

fn caption(side: &str, caption: &Caption) -> Markup {
    html! { p class=(side) { b { (caption.work) } span { (caption.state) } } }
}

fn list(branches: &[&Branch]) -> Markup {
    let headings = html! { th { "Last block" } th.number { "After block" } th.number { "Blocks" } th { "State" } };
    let rows = html! {
        @for branch in branches {
            tr {
                td { (parts::block(&branch.tip.hash)) }
                td.number { @if let Some(fork) = &branch.fork { (parts::block_at(fork.height)) } }
                td.number { (branch.tip.branchlen) }
                td {
                    @match branch.standing {
                        BranchStatus::Active => "active",
                        BranchStatus::LessWork => "less work",
                        BranchStatus::EqualWork => "equal work",
                        BranchStatus::Downloading | BranchStatus::NotConnected => "pending",
                        BranchStatus::Invalid => "invalid",
                    }
                }
            }
        }
    };
    parts::table(&headings, &rows)
}
