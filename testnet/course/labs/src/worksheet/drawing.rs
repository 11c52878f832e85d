//! Pictures and tables in black and white, as parts of the page.

use maud::{Markup, html};
use qrcode::{Color, EcLevel, QrCode};
use serde_json::{Value, json};
use tally_testnet_core::languages::Language;

use super::moment::{Block, COLUMNS, Moment};

/// The name of a block in a picture.
pub fn letter(block: usize) -> String {
    u8::try_from(block).map_or(String::new(), |place| char::from(b'A'.saturating_add(place)).to_string())
}

/// The name of a payment in pictures and tables.
pub fn sign(payment: usize) -> String {
    (payment + 1).to_string()
}

/// The name of an answer to choose.
pub fn choice(place: usize) -> String {
    letter(place).to_lowercase()
}

const WIDTH: u32 = 92;
const HEIGHT: u32 = 76;
/// Between the rows.
const GAP: u32 = 16;
const BOX_WIDTH: u32 = 60;
const BOX_HEIGHT: u32 = 40;
/// Space above the first row, for payments.
const TOP: u32 = 12;

/// The tree of blocks. Older ones are on the left.
pub fn tree(moment: &Moment, language: &Language) -> Markup {
    let (width, height) = (COLUMNS * WIDTH, TOP + moment.branches() * HEIGHT - GAP);
    html! {
        svg.tree viewBox={ "0 0 " (width) " " (height) } role="img" aria-label=(language.say("sheet.picture", &Value::Null)) {
            @for parent in moment.blocks.iter().filter_map(|block| Some((block, moment.blocks.get(block.parent?)?))) {
                (line(parent.0, parent.1))
            }
            // The chain is much longer.
            @for block in moment.blocks.iter().filter(|block| block.parent.is_none()) {
                @let (x, y) = corner(block);
                path d={ "M" (x) " " (y + BOX_HEIGHT / 2) "h-14" } stroke-dasharray="3 3" {}
            }
            @for (place, block) in moment.blocks.iter().enumerate() { (draw_block(place, block, language)) }
        }
    }
}

fn corner(block: &Block) -> (u32, u32) {
    (block.column * WIDTH + (WIDTH - BOX_WIDTH) / 2, TOP + block.row * HEIGHT)
}

fn line(block: &Block, parent: &Block) -> Markup {
    let ((x, y), (from, above)) = (corner(block), corner(parent));
    let middle = BOX_HEIGHT / 2;
    html! { path d={ "M" (x) " " (y + middle) "L" (from + BOX_WIDTH) " " (above + middle) } {} }
}

fn draw_block(place: usize, block: &Block, language: &Language) -> Markup {
    let (x, y) = corner(block);
    let miner = match block.miner.as_deref().and_then(|name| name.strip_prefix("node-")) {
        Some(number) => language.say("sheet.node", &json!({ "node": number })),
        None => "Alice".to_owned(),
    };
    html! {
        rect x=(x) y=(y) width=(BOX_WIDTH) height=(BOX_HEIGHT) rx="4" {}
        text.letter x=(x + BOX_WIDTH / 2) y=(y + 29) { (letter(place)) }
        text x=(x + BOX_WIDTH / 2) y=(y + BOX_HEIGHT + 14) { (block.height) " · " (miner) }
        @for (number, payment) in (0..).zip(block.payments.iter().rev()) {
            @let middle = x + BOX_WIDTH - 4 - 22 * number;
            circle cx=(middle) cy=(y) r="10" {}
            text.payment x=(middle) y=(y + 5) { (sign(*payment)) }
        }
    }
}

pub fn table(heading: &[String], rows: Vec<Vec<String>>) -> Markup {
    let is_number = |cell: &String| cell.bytes().all(|sign| sign.is_ascii_digit());
    html! {
        table {
            thead { tr { @for title in heading { th.number[is_number(title)] { (title) } } } }
            tbody {
                @for row in rows {
                    tr { @for cell in row { td.number[is_number(&cell)] { (cell) } } }
                }
            }
        }
    }
}

/// Answers to choose from.
pub fn choices(choices: &[String]) -> Markup {
    html! {
        p.choices {
            @for (place, text) in choices.iter().enumerate() {
                span { span.tick {} (choice(place)) ") " (text) }
            }
        }
    }
}

/// Empty modules that a QR code needs around it.
const QUIET: usize = 4;

/// The QR code of an address. `None` if the address is too long.
pub fn qr(address: &str) -> Option<Markup> {
    let code = QrCode::with_error_correction_level(address, EcLevel::L).ok()?;
    let (width, colours) = (code.width(), code.to_colors());
    let dark = (0..width * width).filter(|place| colours[*place] == Color::Dark);
    let path: String =
        dark.map(|place| format!("M{} {}h1v1h-1z", QUIET + place % width, QUIET + place / width)).collect();
    let size = width + 2 * QUIET;
    Some(html! { svg.qr viewBox={ "0 0 " (size) " " (size) } role="img" aria-label="QR" { path d=(path) {} } })
}
