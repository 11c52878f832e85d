//! Draws blocks as a chain from left to right, with other branches in a second row.
//!
//! Horizontal positions are percentages. So a drawing can shrink to a narrow screen while its text keeps its size.

use maud::{Markup, html};
use tally_present::forks::BlockLabel;
use tally_present::status::BranchStatus;
use tally_primitives::units::Height;

use super::colours::Palette;
use super::parts::{count, grouped};

/// Heights in pixels. `explorer.css` puts a caption beside each row.
const ROW: u32 = 84;
const BOX: u32 = 70;
const MARGIN: u32 = 2;

/// The width of a column in `em`, if there is room.
const COLUMN_EM: u32 = 7;

/// The part of a column on each side of its box.
const GAP: f64 = 0.08;

/// A block with more payments has one dot and their number.
const MAX_DOTS: usize = 3;

#[derive(Clone, Copy)]
pub(super) enum Cell<'a> {
    Block(&'a BlockLabel),
    /// Blocks that are left out, in this many columns.
    Gap {
        blocks: u32,
        columns: u32,
    },
    /// The mempool, with its number of transactions.
    Next(usize),
}

/// Cells side by side.
pub(super) struct Row<'a> {
    pub first_column: u32,
    pub cells: Vec<Cell<'a>>,
    /// A branch outside the active chain hangs from the column before its first.
    pub status: BranchStatus,
}

impl Cell<'_> {
    pub(super) fn columns(self) -> u32 {
        match self {
            Cell::Gap { columns, .. } => columns,
            Cell::Block(_) | Cell::Next(_) => 1,
        }
    }
}

impl Row<'_> {
    /// The column after the last cell.
    pub(super) fn end(&self) -> u32 {
        self.first_column + self.cells.iter().map(|cell| cell.columns()).sum::<u32>()
    }

    fn is_active(&self) -> bool {
        self.status == BranchStatus::Active
    }

    fn top(&self) -> u32 {
        MARGIN + if self.is_active() { 0 } else { ROW }
    }
}

/// The cells of blocks from height `first` on, with a gap of one column wherever some are left out.
pub(super) fn cells(first: Height, blocks: &[BlockLabel]) -> Vec<Cell<'_>> {
    let mut cells = Vec::new();
    let mut expected = first;

    for block in blocks.iter().filter(|block| block.height >= first) {
        if block.height > expected {
            cells.push(Cell::Gap { blocks: block.height.get() - expected.get(), columns: 1 });
        }
        cells.push(Cell::Block(block));
        expected = block.height.next();
    }
    cells
}

pub(super) fn draw(rows: &[Row<'_>], palette: &Palette<'_>, label: &str) -> Markup {
    let drawing = Drawing { columns: rows.iter().map(Row::end).max().unwrap_or(0).max(1), palette };
    let height = rows.iter().map(Row::top).max().unwrap_or(0) + BOX + MARGIN;

    html! {
        svg.chain width={ (drawing.columns * COLUMN_EM) "em" } height=(height) role="group" aria-label=(label) {
            // The active chain comes last, because its boxes cover the start of the other lines.
            @for row in rows.iter().filter(|row| !row.is_active()) { (drawing.row(row)) }
            @for row in rows.iter().filter(|row| row.is_active()) { (drawing.row(row)) }
        }
    }
}

pub(super) fn legend() -> Markup {
    html! { "Each block shows its miner, and a " span.gold { "●" } " for each payment." }
}

struct Drawing<'a> {
    columns: u32,
    palette: &'a Palette<'a>,
}

impl Drawing<'_> {
    fn percent(&self, columns: f64) -> String {
        format!("{:.2}%", 100.0 * columns / f64::from(self.columns))
    }

    fn row(&self, row: &Row<'_>) -> Markup {
        let class = match row.status {
            BranchStatus::Active => "active",
            status if status.has_lost() => "dropped",
            _ => "undecided",
        };
        let first = f64::from(row.first_column);
        let start = self.percent(if row.is_active() { first + 0.5 } else { first - 0.5 });
        let end = self.percent(f64::from(row.end()) - 0.5);
        let middle = row.top() + BOX / 2;

        let columns = row.cells.iter().scan(row.first_column, |next, cell| {
            *next += cell.columns();
            Some(*next - cell.columns())
        });
        html! {
            g class=(class) {
                line x1=(start) y1=(middle) x2=(end) y2=(middle) {}
                @if !row.is_active() { line x1=(start) y1=(BOX / 2) x2=(start) y2=(middle) {} }
                @for (cell, column) in row.cells.iter().zip(columns) { (self.cell(*cell, column, row.top())) }
            }
        }
    }

    fn cell(&self, cell: Cell<'_>, column: u32, top: u32) -> Markup {
        let x = self.percent(f64::from(column) + GAP);
        let width = self.percent(f64::from(cell.columns()) - 2.0 * GAP);
        let frame = html! { rect x=(x) y=(top) width=(width) height=(BOX) rx="8" {} };

        // The inner drawing cuts off a long name.
        html! {
            @match cell {
                Cell::Block(block) => {
                    a href={ "/block/" (block.hash) } {
                        title { (describe(block)) }
                        (frame)
                        svg x=(x) y=(top) width=(width) height=(BOX) { (self.block(block)) }
                    }
                }
                Cell::Gap { blocks, .. } => {
                    g.gap {
                        (frame)
                        svg x=(x) y=(top) width=(width) height=(BOX) {
                            text.height x="50%" y="33" { "+" (blocks) }
                            text.name x="50%" y="52" { @if blocks == 1 { "block" } @else { "blocks" } }
                        }
                    }
                }
                Cell::Next(waiting) => {
                    a.next href="/mempool" {
                        (frame)
                        svg x=(x) y=(top) width=(width) height=(BOX) {
                            text.height x="50%" y="23" { "next" }
                            text.dots x="50%" y="41" { (dots(waiting)) }
                            text.name x="50%" y="57" { (grouped(waiting as u64)) " waiting" }
                        }
                    }
                }
            }
        }
    }

    fn block(&self, block: &BlockLabel) -> Markup {
        html! {
            text.height x="50%" y="23" { (block.height) }
            text.dots x="50%" y="41" { (dots(block.payments.unwrap_or(0))) }
            text.name x="50%" y="57" {
                @if let Some(miner) = &block.mined_by { (miner) }
                @else if block.height == Height::GENESIS { "genesis" }
                @else if block.payments.is_none() { "header" }
            }
            line class={ "band " (self.palette.class(block.mined_by.as_ref())) } x1="20%" y1="64" x2="80%" y2="64" {}
        }
    }
}

fn dots(payments: usize) -> Markup {
    html! { @if payments > MAX_DOTS { "● " tspan { (grouped(payments as u64)) } } @else { ("●".repeat(payments)) } }
}

fn describe(block: &BlockLabel) -> String {
    let miner = block.mined_by.as_ref().map(|miner| format!(", mined by {miner}")).unwrap_or_default();
    let content = block.payments.map_or_else(|| "only the header".to_owned(), |payments| count(payments, "payment"));
    format!("Block {}{miner}: {content}", block.height)
}
