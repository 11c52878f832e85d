//! The rows and cells of a text that a spreadsheet has saved.

pub const SEPARATORS: [char; 3] = [',', ';', '\t'];

/// With these limits, a wrong file takes little memory and time. Empty cells at the end of a row do not count.
const MAX_COLUMNS: usize = 256;
const MAX_ROW_BYTES: usize = 64 << 10;

/// Without empty rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    pub separator: char,
    pub rows: Vec<TableRow>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TableRow {
    /// The line of the file on which the row begins, from 1.
    pub line: usize,
    /// Without white space around them, and without the empty ones at the end.
    pub cells: Vec<String>,
    /// The number of all cells.
    pub width: usize,
    bytes: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TableError {
    #[error("the quotation mark on line {line} is never closed")]
    OpenQuote { line: usize },
    #[error("line {line} is too long for a row of payments: is this the right file?")]
    LongRow { line: usize },
    #[error("line {line} has more than {MAX_COLUMNS} columns: is this the right file?")]
    WideRow { line: usize },
}

/// Reads the first rows of a table as spreadsheets save it: RFC 4180, but with a semicolon or a tab instead of the
/// comma in some languages. A separator that the table names itself comes before the given one.
pub fn read_rows(text: &str, separator: Option<char>, max_rows: usize) -> Result<Table, TableError> {
    // Windows ends lines with two characters, and Excel on a Mac with the first of them alone.
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let (separator, text, mut line) = match named_separator(&text) {
        Some((separator, rest)) => (separator, rest, 2),
        None => (separator.unwrap_or_else(|| first_separator(&text)), text.as_str(), 1),
    };
    let mut rows = Vec::new();
    let mut row = TableRow { line, ..TableRow::default() };
    let mut cell = String::new();
    let mut opened: Option<usize> = None;
    let mut characters = text.chars().peekable();
    while let Some(character) = characters.next() {
        line += usize::from(character == '\n');
        match character {
            // Two quotation marks within quotation marks stand for one.
            '"' if opened.is_some() => match characters.next_if_eq(&'"') {
                Some(quote) => cell.push(quote),
                None => opened = None,
            },
            _ if opened.is_some() => cell.push(character),
            '"' if cell.trim().is_empty() => opened = Some(line),
            '\n' => {
                row.end_cell(&mut cell)?;
                let ended = std::mem::replace(&mut row, TableRow { line, ..TableRow::default() });
                rows.extend(ended.unless_empty());
                if rows.len() == max_rows {
                    return Ok(Table { separator, rows });
                }
            }
            _ if character == separator => row.end_cell(&mut cell)?,
            _ => cell.push(character),
        }
    }
    if let Some(line) = opened {
        return Err(TableError::OpenQuote { line });
    }
    row.end_cell(&mut cell)?;
    rows.extend(row.unless_empty());
    Ok(Table { separator, rows })
}

impl TableRow {
    fn end_cell(&mut self, cell: &mut String) -> Result<(), TableError> {
        let text = cell.trim();
        self.width += 1;
        self.bytes += text.len();
        if self.bytes > MAX_ROW_BYTES {
            return Err(TableError::LongRow { line: self.line });
        }

        if !text.is_empty() {
            if self.width > MAX_COLUMNS {
                return Err(TableError::WideRow { line: self.line });
            }
            self.cells.resize(self.width - 1, String::new());
            self.cells.push(text.to_owned());
        }
        cell.clear();
        Ok(())
    }

    fn unless_empty(self) -> Option<TableRow> {
        (!self.cells.is_empty()).then_some(self)
    }

    /// Empty if the row is shorter.
    pub fn cell(&self, index: usize) -> &str {
        self.cells.get(index).map_or("", String::as_str)
    }
}

/// Excel understands a first line such as `sep=;`, and some programs write it.
fn named_separator(text: &str) -> Option<(char, &str)> {
    let (first, rest) = text.split_once('\n')?;
    let mut name = first.strip_prefix("sep=")?.chars();
    let separator = name.next().filter(|separator| SEPARATORS.contains(separator))?;
    name.next().is_none().then_some((separator, rest))
}

/// The first separator outside quotation marks. Neither an address nor a heading contains one.
fn first_separator(text: &str) -> char {
    let mut is_quoted = false;
    let mut outside = text.chars().filter(|character| {
        is_quoted ^= *character == '"';
        !is_quoted
    });
    outside.find(|character| SEPARATORS.contains(character)).unwrap_or(',')
}
