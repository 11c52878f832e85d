//! The rows and cells of a text that a spreadsheet has saved.

pub const SEPARATORS: [char; 3] = [',', ';', '\t'];

/// With these limits, a wrong file takes little memory and time. Empty cells at the end of a row do not count.
const MAX_COLUMNS: usize = 256;
const MAX_ROW_BYTES: usize = 64 << 10;

/// Without empty rows.
pub struct Table {
    pub separator: char,
    pub rows: Vec<TableRow>,
}

#[derive(Default)]
pub struct TableRow {
    /// The line of the file on which the row begins, from 1.
    pub line: usize,
    /// Without white space around them, and without the empty ones at the end.
    pub cells: Vec<String>,
    /// The number of all cells.
    pub width: usize,
    bytes: usize,
}

/// Reads the first rows of a table as spreadsheets save it: RFC 4180, but with any of the [`SEPARATORS`].
pub fn read_rows(text: &str, given: Option<char>, max_rows: usize) -> Result<Table, String> {
    // Windows ends lines with two characters, and Excel on a Mac with the first of them alone.
    let text = text.replace("\r\n", "\n").replace('\r', "\n") + "\n";

    // Excel understands a first line such as `sep=;`. Neither an address nor a heading contains a separator.
    let named = SEPARATORS.into_iter().find(|separator| text.starts_with(&format!("sep={separator}\n")));
    let mut unquoted = text.split('"').step_by(2).flat_map(str::chars);
    let separator = named.or(given).or_else(|| unquoted.find(|sign| SEPARATORS.contains(sign))).unwrap_or(',');
    let mut characters = text.chars().skip_while(|character| named.is_some() && *character != '\n').peekable();

    let mut line = 1;
    let mut rows = Vec::new();
    let mut row = TableRow { line, ..TableRow::default() };
    let mut cell = String::new();
    let mut opened: Option<usize> = None;
    while let Some(character) = characters.next().filter(|_| rows.len() < max_rows) {
        line += usize::from(character == '\n');
        match character {
            // Two quotation marks within quotation marks stand for one.
            '"' if opened.is_some() && characters.next_if_eq(&'"').is_none() => opened = None,
            _ if opened.is_some() => cell.push(character),
            '"' if cell.trim().is_empty() => opened = Some(line),
            '\n' => {
                row.add_cell(std::mem::take(&mut cell).trim())?;
                let ended = std::mem::replace(&mut row, TableRow { line, ..TableRow::default() });
                rows.extend(Some(ended).filter(|row| !row.cells.is_empty()));
            }
            _ if character == separator => row.add_cell(std::mem::take(&mut cell).trim())?,
            _ => cell.push(character),
        }
    }
    match opened {
        Some(line) => Err(format!("the quotation mark on line {line} is never closed")),
        None => Ok(Table { separator, rows }),
    }
}

impl TableRow {
    fn add_cell(&mut self, text: &str) -> Result<(), String> {
        self.width += 1;
        self.bytes += text.len();
        if self.bytes > MAX_ROW_BYTES {
            return Err(format!("line {} is too long for a row of payments: is this the right file?", self.line));
        }

        if !text.is_empty() {
            if self.width > MAX_COLUMNS {
                return Err(format!("line {} has more than {MAX_COLUMNS} columns: is this the right file?", self.line));
            }
            self.cells.resize(self.width - 1, String::new());
            self.cells.push(text.to_owned());
        }
        Ok(())
    }

    pub fn error(&self, problem: impl std::fmt::Display) -> String {
        format!("line {}: {problem}", self.line)
    }

    /// Empty if the row is shorter.
    pub fn cell(&self, index: usize) -> &str {
        self.cells.get(index).map_or("", String::as_str)
    }
}
