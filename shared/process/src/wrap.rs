//! Breaks long lines between words. A terminal breaks them at its last column, also in the middle of an id.
//!
//! A command is never broken, because a shell would run a pasted half of it. If it is longer than a line, it begins
//! on a new one. JSON and drawings stay as they are, a line of progress is cut, and a table breaks only in its last
//! column.

use std::borrow::Cow;

use serde::de::IgnoredAny;
use tally_primitives::parsing::printable::one_line;

use crate::table;
use crate::tally::{PROGRAMS, TALLY};
use crate::terminal::{Size, has_unicode};

/// These stay alone at the left edge: the further lines of their message are indented.
const LABELS: [&str; 4] = ["error: ", "hint: ", "warning: ", "note: "];

/// It indents further lines, and separates the cells of a table.
const GAP: &str = "  ";

/// A narrower column of text is harder to read than a line that the terminal breaks.
const MIN_COLUMNS: usize = 20;

/// Erases the line. It begins a line of progress, which takes the place of the last one.
pub(crate) const REDRAW: &str = "\r\x1b[K";

/// A text for standard output. It stays as it is, unless that is a terminal which knows its width. Without UTF-8, that
/// also gets three dots for an ellipsis.
pub fn for_stdout(text: &str) -> Cow<'_, str> {
    for_terminal(text, Size::of_stdout())
}

/// The same for standard error.
pub(crate) fn for_stderr(text: &str) -> Cow<'_, str> {
    for_terminal(text, Size::of_stderr())
}

fn for_terminal(text: &str, size: Option<Size>) -> Cow<'_, str> {
    let Some(Size { columns, .. }) = size else { return Cow::Borrowed(text) };

    let ellipsis = if has_unicode() || is_json(text) { "…" } else { "..." };
    Cow::Owned(to_width(&text.replace('…', ellipsis), columns.into()))
}

fn to_width(text: &str, columns: usize) -> String {
    if is_json(text) {
        return text.to_owned();
    }

    // Only the last row of a broken line would be erased. Some terminals break it as soon as the last column is full.
    if let Some(progress) = text.strip_prefix(REDRAW).filter(|progress| !progress.contains('\n')) {
        return REDRAW.chars().chain(progress.chars().take(columns.saturating_sub(1))).collect();
    }

    let mut wrapped = String::with_capacity(text.len());
    let mut lines = text.split_inclusive('\n').peekable();
    while let Some(line) = lines.next() {
        let content = line.trim_end();
        let is_underlined = lines.peek().is_some_and(|next| next.trim_start().starts_with('^'));
        let may_break = width(content) > columns && !is_underlined && !is_fixed(content);

        match Paragraph::of(content, columns).filter(|_| may_break) {
            Some(paragraph) => wrapped.push_str(&paragraph.fill(columns)),
            None => wrapped.push_str(content),
        }
        wrapped.push_str(&line[content.len()..]);
    }
    wrapped
}

/// Escape sequences take no columns.
fn width(text: &str) -> usize {
    table::width(&one_line(text))
}

fn is_json(text: &str) -> bool {
    serde_json::from_str::<IgnoredAny>(text).is_ok()
}

fn is_fixed(line: &str) -> bool {
    // The signs of Unicode for boxes and blocks.
    let is_drawing = line.contains(|sign: char| ('\u{2500}'..='\u{259f}').contains(&sign));
    is_drawing || line.contains('\r') || is_json(line) || is_command(line)
}

/// Whether this is an indented command, perhaps after a label or a variable of the environment.
fn is_command(line: &str) -> bool {
    let first = line.split_whitespace().find(|word| !word.ends_with(':') && !word.contains('='));
    let program = first.and_then(|path| path.rsplit(['/', '\\']).next()).unwrap_or_default();
    line.starts_with(GAP) && (program == TALLY || PROGRAMS.contains(&program))
}

/// A line that may be broken.
struct Paragraph<'a> {
    /// What comes before the words: a label, spaces, or the other cells of a table's row.
    head: &'a str,
    words: &'a str,
    /// The column at which further lines begin.
    indent: usize,
}

impl<'a> Paragraph<'a> {
    /// `None` if the line has no column of text that is wide enough.
    fn of(line: &'a str, columns: usize) -> Option<Paragraph<'a>> {
        if let Some(label) = LABELS.into_iter().find(|label| line.starts_with(*label)) {
            return Some(Paragraph { head: label, words: &line[label.len()..], indent: GAP.len() });
        }

        let (head, words) = line.split_at(line.rfind(GAP).map_or(0, |index| index + GAP.len()));
        let indent = width(head);
        (words.contains(' ') && indent + MIN_COLUMNS <= columns).then_some(Paragraph { head, words, indent })
    }

    fn fill(&self, columns: usize) -> String {
        let mut filled = String::new();
        let mut line = self.head.to_owned();
        let mut rest = self.words;

        while !rest.is_empty() {
            let piece = first_piece(rest, columns.saturating_sub(self.indent));
            let needed = width(piece.trim_end());
            let is_first = rest.len() == self.words.len();
            let is_break_useless = is_first && (needed > columns || self.head.trim().is_empty());

            if width(&line) + needed > columns && !is_break_useless {
                filled.push_str(line.trim_end());
                filled.push('\n');

                // A piece that fits only further left begins there.
                let spare = columns.checked_sub(needed).unwrap_or(GAP.len());
                line = " ".repeat(self.indent.min(spare));
            }
            line.push_str(piece);
            rest = &rest[piece.len()..];
        }
        filled + &line
    }
}

/// The beginning of a text that stays on one line, with the spaces after it: a word, a command between backquotes, or
/// a quotation that fits into `columns`.
fn first_piece(text: &str, columns: usize) -> &str {
    let word = through_word(text, 0);
    let quotation = |mark: char| {
        // An apostrophe opens no quotation.
        let is_open = word.matches(mark).count() % 2 == 1 && (mark != '\'' || word.starts_with(mark));
        let end = is_open.then(|| text[word.len()..].find(mark)).flatten()?;
        let piece = through_word(text, word.len() + end);
        (mark == '`' || width(piece.trim_end()) <= columns).then_some(piece)
    };
    ['`', '"', '\''].into_iter().find_map(quotation).unwrap_or(word)
}

/// The text up to the word that follows the one at `index`.
fn through_word(text: &str, index: usize) -> &str {
    let rest = text[index..].trim_start_matches(|sign: char| sign != ' ').trim_start_matches(' ');
    &text[..text.len() - rest.len()]
}

/// Joins words with spaces into lines of at most `columns`. All lines after the first begin with `indent`. A longer word
/// stays whole, on a line of its own.
///
/// This is for plain text that the caller lays out: it has no rules for commands, tables or escape sequences.
pub fn fill_lines(words: impl IntoIterator<Item = impl AsRef<str>>, columns: usize, indent: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();

    for word in words {
        let word = word.as_ref();
        let has_room = |line: &str| line.trim().is_empty() || table::width(line) + table::width(word) < columns;

        match lines.last_mut() {
            None => lines.push(word.to_owned()),
            Some(line) if has_room(line) => line.extend([" ", word]),
            Some(_) => lines.push(format!("{indent}{word}")),
        }
    }

    lines
}

#[cfg(test)]
mod tests;
