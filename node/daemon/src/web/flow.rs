//! Draws coins, and the bands that lead from a transaction's inputs to its outputs.
//!
//! The rows are HTML, so that their text wraps and their links work without scripts. The stylesheet gives them fixed
//! heights, so the bands can be drawn here: once for wide screens, between the two sides, and once for phones, where
//! the outputs are below the inputs.

use std::f64::consts::PI;

use maud::{Markup, html};
use tally_present::flow::{CoinState, rounded};
use tally_primitives::units::Amount;

/// Heights and widths in pixels, as in `explorer.css`.
const HEADING: f64 = 56.0;
const ROW: f64 = 96.0;
const WIDE: f64 = 288.0;
const NARROW: f64 = 64.0;

/// The thinnest band.
const HAIRLINE: f64 = 2.0;

/// The length of an arrow's head.
const HEAD: f64 = 14.0;

pub(super) struct Row {
    /// A coin or a block; the fee has none.
    pub picture: Option<Markup>,
    /// Its share of the band.
    pub value: Amount,
    pub is_lost: bool,
    /// Up to three lines: who, how much, and what the link leads to.
    pub lines: [Markup; 3],
    pub link: Option<String>,
}

pub(super) struct Side {
    pub title: String,
    pub remark: String,
    pub rows: Vec<Row>,
}

pub(super) fn coin(value: Amount, state: CoinState, is_reward: bool) -> Markup {
    disc(&rounded(value).short(), state, is_reward, 0)
}

/// Several coins as one.
pub(super) fn pile(count: usize, state: CoinState) -> Markup {
    disc(&format!("×{count}"), state, false, 2)
}

fn disc(text: &str, state: CoinState, is_reward: bool, behind: u8) -> Markup {
    let class = match state {
        CoinState::Unspent => "coin",
        CoinState::Spent => "coin spent",
        CoinState::Waiting => "coin waiting",
        CoinState::Lost => "coin lost",
    };
    let corner = |step: u8| {
        let (angle, radius) = (f64::from(step) * PI / 12.0, if step.is_multiple_of(2) { 43.0 } else { 36.0 });
        format!("{:.1},{:.1} ", radius * angle.sin(), radius * angle.cos())
    };
    let size = (100.0 / (text.chars().count() as f64 + 0.3)).min(34.0);
    html! {
        svg class=(class) viewBox="-44 -44 88 88" aria-hidden="true" {
            @for step in (1..=behind).rev() { circle.disc cx={ "-" (6 * step) } r="41" {} }
            @if is_reward { polygon.disc points=((0..24).map(corner).collect::<String>()) {} } @else { circle.disc r="41" {} }
            @if state == CoinState::Spent { circle.hole r="32" {} }
            text font-size=(format!("{size:.0}")) { (text) }
        }
    }
}

/// A box with a word and a number, such as a block with its height.
pub(super) fn cube(word: &str, number: &str) -> Markup {
    html! {
        svg.box viewBox="-44 -44 88 88" aria-hidden="true" {
            rect x="-41" y="-41" width="82" height="82" rx="10" {}
            text y="-16" font-size="16" { (word) }
            text y="14" font-size=((130 / number.len().max(1)).min(28)) font-weight="700" { (number) }
        }
    }
}

/// Both sides, and the bands between them. The `winner` of a double spend gets all of the inputs' band.
pub(super) fn flow(inputs: &Side, outputs: &Side, winner: Option<&Row>) -> Markup {
    let (above, below) = (inputs.rows.len() as f64, (outputs.rows.len() + usize::from(winner.is_some())) as f64);
    let bands = |width: f64| {
        let mut paid = bands_of(&outputs.rows, width);
        paid.extend(winner.map(|_| Band { row: below - 1.0, offset: 0.0, width, is_lost: false, has_coin: true }));
        (bands_of(&inputs.rows, width), paid)
    };
    let side = |class: &str, side: &Side, last: Option<&Row>| {
        html! {
            section class={ "side " (class) } {
                h2 { (side.title) " " span { (side.remark) } }
                div { @for row in side.rows.iter().chain(last) { (row.markup()) } }
            }
        }
    };
    html! {
        div.panel.flow {
            (across(bands(56.0), above, below))
            (downwards(bands(26.0), above, below))
            (side("in", inputs, None))
            (side("out", outputs, winner))
        }
    }
}

impl Row {
    fn markup(&self) -> Markup {
        html! {
            a.row.lost[self.is_lost] href=[&self.link] {
                @if let Some(picture) = &self.picture { (picture) }
                span { b { (self.lines[0]) } span.amount { (self.lines[1]) } span.goal { (self.lines[2]) } }
            }
        }
    }
}

struct Band {
    /// The number of its row, from 0.
    row: f64,
    /// From the middle of all bands together to its own.
    offset: f64,
    width: f64,
    is_lost: bool,
    has_coin: bool,
}

/// Divides a band of this width among the rows, by their values.
fn bands_of(rows: &[Row], all: f64) -> Vec<Band> {
    let notches = |row: &Row| row.value.to_notches() as f64;
    let (sum, mut edge) = (rows.iter().map(notches).sum::<f64>().max(1.0), -all / 2.0);
    let band = |(index, row): (usize, &Row)| {
        let share = all * notches(row) / sum;
        edge += share;
        let (offset, width) = (edge - share / 2.0, share.max(HAIRLINE));
        Band { row: index as f64, offset, width, is_lost: row.is_lost, has_coin: row.picture.is_some() }
    };
    rows.iter().enumerate().map(band).collect()
}

/// From left to right. The side with fewer rows is in the middle.
fn across((spent, paid): (Vec<Band>, Vec<Band>), above: f64, below: f64) -> Markup {
    let rows = above.max(below);
    let middle = HEADING + rows * ROW / 2.0;
    let y = |band: &Band, count: f64| middle + (band.row + 0.5 - count / 2.0) * ROW;
    let joint = if above > 1.0 { WIDE / 2.0 - HEAD } else { HEAD };
    let curve = |(x1, y1): (f64, f64), (x2, y2): (f64, f64)| {
        format!("M{x1:.1} {y1:.1}C{x:.1} {y1:.1} {x:.1} {y2:.1} {x2:.1} {y2:.1}h1", x = f64::midpoint(x1, x2))
    };
    let spent = spent.iter().map(|band| (band, curve((-20.0, y(band, above)), (joint, middle + band.offset)), None));
    let paid = paid.iter().map(|band| {
        let end = (WIDE - HEAD - 3.0, y(band, below));
        (band, curve((joint, middle + band.offset), end), Some(end))
    });
    drawing("wide", (WIDE, HEADING + rows * ROW), &spent.chain(paid).collect::<Vec<_>>())
}

/// Down the left side of a phone. The bands of the top rows are on the outside, so that none cross.
fn downwards((spent, paid): (Vec<Band>, Vec<Band>), above: f64, below: f64) -> Markup {
    let (x, joint) = (16.0, 1.5 * HEADING + above * ROW);
    let spent = spent.iter().map(|band| {
        let (x, y) = (x + band.offset, HEADING + (band.row + 0.5) * ROW);
        (band, format!("M{} {y}H{:.1}q-16 0 -16 16V{}", NARROW + 20.0, x + 16.0, joint + 1.0), None)
    });
    let paid = paid.iter().map(|band| {
        let (x, end) = (x - band.offset, (NARROW - HEAD - 3.0, 2.0 * HEADING + (above + band.row + 0.5) * ROW));
        (band, format!("M{x:.1} {joint}V{}q0 16 16 16H{}", end.1 - 16.0, end.0 + 1.0), Some(end))
    });
    drawing("narrow", (NARROW, 2.0 * HEADING + (above + below) * ROW), &spent.chain(paid).collect::<Vec<_>>())
}

/// A band with its path, and the place of its arrow's head.
type Drawn<'a> = (&'a Band, String, Option<(f64, f64)>);

/// All edges come before all fillings, so that the bands merge.
fn drawing(class: &str, (width, height): (f64, f64), bands: &[Drawn<'_>]) -> Markup {
    html! {
        svg class=(class) viewBox={ "0 0 " (width) " " (height) } aria-hidden="true" {
            @for (layer, inset) in [("edge", 0.0), ("filling", 3.0)] {
                @for (band, path, head) in bands.iter().filter(|(band, ..)| band.width > inset) {
                    g class={ (layer) @if band.is_lost { " lost" } } {
                        path d=(path) stroke-width=(format!("{:.1}", band.width - inset)) {}
                        @if let Some((x, y)) = head {
                            @let half = band.width / 2.0 + if band.has_coin { 6.0 } else { 3.0 };
                            polygon points=(format!("{x},{:.1} {},{y} {x},{:.1}", y - half, x + HEAD, y + half)) {}
                        }
                    }
                }
            }
        }
    }
}
