//! A column that may hold the recipients or the amounts, and the choice among such columns.

use tally_primitives::names::Names;

use super::cells::{is_known_name, looks_like_address};
use super::table::TableRow;

pub struct Column<'a> {
    pub index: usize,
    pub heading: &'a str,
    /// One for each row, also if it is empty.
    pub cells: Vec<&'a str>,
    /// Whether any cell is an address or a link, even a mistyped one.
    pub has_addresses: bool,
    pub has_known_names: bool,
}

impl<'a> Column<'a> {
    pub fn new(index: usize, heading: &'a TableRow, rows: &'a [TableRow], names: &Names) -> Column<'a> {
        let cells = Vec::from_iter(rows.iter().map(|row| row.cell(index)));
        Column {
            index,
            heading: heading.cell(index),
            has_addresses: cells.iter().any(|cell| looks_like_address(cell)),
            has_known_names: cells.iter().any(|cell| is_known_name(cell, names)),
            cells,
        }
    }

    pub fn filled_cells(&self) -> impl Iterator<Item = &'a str> {
        self.cells.iter().copied().filter(|cell| !cell.is_empty())
    }

    pub fn has(&self, is_such: impl Fn(&str) -> bool) -> bool {
        self.filled_cells().any(is_such)
    }
}

/// Whether a heading names a role.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub enum Fit {
    RuledOut,
    Unknown,
    Possible,
    Plain,
}

/// A plain heading decides, unless that of another candidate could mean the same.
pub fn decide<'a>(
    mut all: Vec<&'a Column>,
    fit: fn(&Column) -> Fit,
    role: &str,
) -> Result<Option<&'a Column<'a>>, String> {
    if all.iter().any(|column| fit(column) == Fit::Plain) {
        all.retain(|column| fit(column) >= Fit::Possible);
    }
    let [Column { heading: one, .. }, Column { heading: other, .. }, ..] = all[..] else { return Ok(all.pop()) };
    Err(format!("both '{one}' and '{other}' may be the {role}: call the right one '{role}', and the other 'note'"))
}
