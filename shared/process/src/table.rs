//! Tables of text. Cells are measured in the columns of a terminal, where a Chinese character takes two and an accent
//! none.

use unicode_width::UnicodeWidthStr;

/// How many columns of a terminal a text takes.
pub fn width(text: &str) -> usize {
    text.width()
}

/// The side of its column that a cell touches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Align {
    /// For words.
    Left,
    /// For numbers.
    Right,
}

impl Align {
    /// The text with spaces that fill it up to this many columns.
    pub fn pad(self, text: &str, columns: usize) -> String {
        let spaces = " ".repeat(columns.saturating_sub(width(text)));
        match self {
            Align::Left => format!("{text}{spaces}"),
            Align::Right => format!("{spaces}{text}"),
        }
    }
}

/// Rows of cells. Each column is as wide as its widest cell, and aligned to the left unless it is told otherwise.
#[derive(Clone, Debug)]
pub struct Table {
    rows: Vec<Vec<String>>,
    columns: Vec<Column>,
    gap: usize,
}

#[derive(Clone, Copy, Debug)]
struct Column {
    width: usize,
    align: Align,
}

impl Table {
    /// A table with two spaces between its columns. A heading is a row like the others.
    pub fn new<Row: AsRef<[String]>>(rows: impl IntoIterator<Item = Row>) -> Table {
        let rows: Vec<Vec<String>> = rows.into_iter().map(|row| row.as_ref().to_vec()).collect();

        let count = rows.iter().map(Vec::len).max().unwrap_or(0);
        let mut columns = vec![Column { width: 0, align: Align::Left }; count];
        for row in &rows {
            for (column, cell) in columns.iter_mut().zip(row) {
                column.width = column.width.max(width(cell));
            }
        }

        Table { rows, columns, gap: 2 }
    }

    /// Aligns those columns to the right whose index `is_right` accepts.
    pub fn align_right(mut self, is_right: impl Fn(usize) -> bool) -> Table {
        for (index, column) in self.columns.iter_mut().enumerate() {
            if is_right(index) {
                column.align = Align::Right;
            }
        }
        self
    }

    /// Puts this many spaces between the columns.
    pub fn with_gap(self, gap: usize) -> Table {
        Table { gap, ..self }
    }

    /// How many columns of a terminal the table takes.
    pub fn width(&self) -> usize {
        let with_gaps: usize = self.columns.iter().map(|column| column.width + self.gap).sum();
        with_gaps.saturating_sub(self.gap)
    }

    /// One line for each row, without spaces at its end.
    pub fn lines(&self) -> Vec<String> {
        self.rows.iter().map(|row| self.line(row)).collect()
    }

    fn line(&self, row: &[String]) -> String {
        let cells = self.columns.iter().zip(row).map(|(column, cell)| column.align.pad(cell, column.width));
        cells.collect::<Vec<_>>().join(&" ".repeat(self.gap)).trim_end().to_owned()
    }
}

#[cfg(test)]
mod tests;
