//! Tables. A pipe gets every cell in full, with one line for each row. A terminal gets a table that fits its width.

use tally_present::human::ShortId;
use tally_process::table::Table;
use tally_process::terminal::Size;
use tally_process::wrap::{self, fill_lines};

const INDENT: &str = "  ";

/// The table's lines, with the heading first. `>` before a title aligns its column to the right.
pub fn render<const N: usize>(heading: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    let table = Columns::new(heading, rows);
    match Size::of_stdout() {
        Some(size) => table.fitted_to(size.columns.into(), &wrap::for_stdout("…")),
        None => table.layout().lines(),
    }
    .join("\n")
}

/// A table by its columns, which can be shortened or taken out one by one.
struct Columns {
    columns: Vec<Column>,
}

struct Column {
    title: String,
    is_right_aligned: bool,
    cells: Vec<String>,
}

impl Columns {
    fn new<const N: usize>(heading: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> Columns {
        let mut columns = heading.map(|title| Column {
            title: title.trim_start_matches('>').to_owned(),
            is_right_aligned: title.starts_with('>'),
            cells: Vec::new(),
        });
        for row in rows {
            for (column, cell) in columns.iter_mut().zip(row) {
                column.cells.push(cell);
            }
        }
        Columns { columns: columns.into() }
    }

    fn layout(&self) -> Table {
        let heading: Vec<String> = self.columns.iter().map(|column| column.title.clone()).collect();
        let row_count = self.columns.first().map_or(0, |column| column.cells.len());
        let row = |index: usize| self.columns.iter().map(|column| column.cells[index].clone()).collect();

        let rows = [heading].into_iter().chain((0..row_count).map(row));
        Table::new(rows).align_right(|index| self.columns[index].is_right_aligned)
    }

    /// Shortens ids and times. Columns that still do not fit move below their row, so no amount, address or label is
    /// ever cut. A terminal without UTF-8 has a wider `ellipsis`.
    fn fitted_to(mut self, width: usize, ellipsis: &str) -> Vec<String> {
        self.columns.retain(|column| !column.is_empty());
        if self.layout().width() > width {
            self.columns.iter_mut().for_each(Column::shorten);
        }

        for cell in self.columns.iter_mut().flat_map(|column| &mut column.cells) {
            *cell = cell.replace('…', ellipsis);
        }

        let mut moved = Vec::new();
        while self.layout().width() > width && self.columns.len() > 1 {
            moved.extend(self.columns.pop());
        }

        let mut rows = self.layout().lines().into_iter();
        let mut lines = Vec::from_iter(rows.next());
        for (index, row) in rows.enumerate() {
            let filled = moved.iter().rev().filter(|column| !column.cells[index].is_empty());
            let rest: Vec<String> = filled.map(|column| format!("{}: {}", column.title, column.cells[index])).collect();
            lines.push(row);
            lines.extend(wrap_indented(&rest.join("; "), width));
        }
        lines
    }
}

impl Column {
    fn is_empty(&self) -> bool {
        self.title.is_empty() && self.cells.iter().all(String::is_empty)
    }

    fn shorten(&mut self) {
        let without_seconds = |time: &String| time.rsplit_once(':').map_or(time.as_str(), |(rest, _)| rest).to_owned();
        match self.title.as_str() {
            "transaction" | "coin" => self.cells = self.cells.iter().map(|id| shorten_id(id)).collect(),
            "time (UTC)" => self.cells = self.cells.iter().map(without_seconds).collect(),
            _ => {}
        }
        match self.title.as_str() {
            "transaction" => self.title = "txid".to_owned(),
            "confirmations" => self.title = "conf.".to_owned(),
            _ => {}
        }
    }
}

/// Breaks lines only at spaces, so that a key or an address can be copied.
fn wrap_indented(text: &str, width: usize) -> Vec<String> {
    let lines = fill_lines(text.split_whitespace(), width.saturating_sub(INDENT.len()), "");
    lines.iter().map(|line| format!("{INDENT}{line}")).collect()
}

pub(super) const TXID_DIGITS: usize = 64;

/// Shortens `TXID` or `TXID:INDEX`.
pub(super) fn shorten_id(id: &str) -> String {
    match id.split_at_checked(TXID_DIGITS) {
        Some((txid, index)) => ShortId::START.of(txid) + index,
        None => id.to_owned(),
    }
}

#[cfg(test)]
mod tests;
