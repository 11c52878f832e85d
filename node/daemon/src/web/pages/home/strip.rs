//! The last blocks as a chain, with the branches that forked from them, and the mempool as the next block.

use maud::{Markup, html};
use tally_present::forks::{BlockLabel, Fork};
use tally_present::status::BranchStatus;

use crate::web::chain::{self, Cell, Row};
use crate::web::colours::Palette;
use crate::web::pages::forks::anchor;
use crate::web::parts::count;

/// Number of blocks that are drawn.
pub(super) const BLOCKS: usize = 10;

/// Number of forks that are named below the drawing.
const NAMED_FORKS: usize = 3;

/// `blocks` are the last ones, lowest first.
pub(super) fn markup(blocks: &[BlockLabel], forks: &[Fork], waiting: usize, palette: &Palette<'_>) -> Markup {
    let cells = blocks.iter().map(Cell::Block).chain([Cell::Next(waiting)]).collect();
    let mut rows = vec![Row { first_column: 0, cells, status: BranchStatus::Active }];

    // All branches share one row, so an older one is left out where a newer one has the room.
    for branch in forks.iter().filter_map(|fork| branch(fork, blocks)) {
        let is_free = rows[1..].iter().all(|row| branch.end() < row.first_column || row.end() < branch.first_column);
        if is_free {
            rows.push(branch);
        }
    }

    html! {
        div.strip { (chain::draw(&rows, palette, "The last blocks")) }
        @if !forks.is_empty() {
            p.recent-forks { @for fork in forks.iter().take(NAMED_FORKS) { a href={ "/forks#" (anchor(fork)) } { (describe(fork)) } " " } }
        }
    }
}

/// The part of a branch below these blocks and below the next one. Each block is in the column of its height.
fn branch<'a>(fork: &'a Fork, blocks: &[BlockLabel]) -> Option<Row<'a>> {
    let lowest = blocks.first()?.height;
    let first = fork.root.height.next().max(lowest);
    let first_column = first.get() - lowest.get();
    let mut room = (blocks.last()?.height.next().get() + 1).checked_sub(first.get())?;

    let mut cells = Vec::new();
    for cell in chain::cells(first, &fork.other.blocks) {
        if room == 0 {
            break;
        }
        let cell = match cell {
            Cell::Gap { blocks, .. } => Cell::Gap { blocks, columns: blocks.min(room) },
            other => other,
        };
        room -= cell.columns();
        cells.push(cell);
    }
    (!cells.is_empty()).then_some(Row { first_column, cells, status: fork.standing })
}

fn describe(fork: &Fork) -> String {
    let root = fork.root.height;
    let blocks = count(fork.other.length as usize, "block");

    match fork.standing {
        BranchStatus::LessWork if fork.once_active > 0 => {
            format!("After block {root}, a branch of {blocks} was dropped.")
        }
        BranchStatus::Active | BranchStatus::LessWork => format!("After block {root}, a branch of {blocks} lost."),
        BranchStatus::EqualWork => format!("After block {root}, two branches have equal work."),
        BranchStatus::Downloading | BranchStatus::NotConnected => {
            format!("After block {root}, a branch of {blocks} is pending.")
        }
        BranchStatus::Invalid => format!("After block {root}, a branch of {blocks} is invalid."),
    }
}
