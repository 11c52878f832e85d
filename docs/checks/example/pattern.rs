//! Finds the parts of an example that may differ in another run.

use crate::console::ANYTHING;
use crate::markdown::Fence;

/// The reader's home directory in the examples.
pub const HOME: &str = "/home/jane";
/// Where the reader works.
pub const DIRECTORY: &str = "/home/jane/tallystick";

/// A shorter word with letters and digits may be a name, such as `avx512`.
const SHORTEST_ID: usize = 8;
/// The system chooses free ports from here on. Lower ones are fixed.
const FIRST_FREE_PORT: u16 = 32768;

/// What depends on chance in a block. Its info string says so, where the reader does not see it.
#[derive(Debug, Default)]
pub struct Marks {
    /// From `numbers=NAME:TEXT+TEXT`. The numbers in such a text may differ.
    numbers: Vec<String>,
    /// From `text=NAME:TEXT+TEXT`. Such a text stands for any text within a line.
    texts: Vec<String>,
    /// From `rows=NAME:START+START`. A line with such a start may be missing, or come several times.
    rows: Vec<String>,
}

impl Marks {
    /// An info string has neither spaces nor commas within a word, so a mark has `_` for a space.
    ///
    /// Fails if a mark has no name, or if the block's does not show its text.
    pub fn of(fence: &Fence) -> Result<Marks, String> {
        let mut marks = Marks::default();
        for word in fence.info.split(',') {
            let (list, mark) = match word.split_once('=') {
                Some(("numbers", mark)) => (&mut marks.numbers, mark),
                Some(("text", mark)) => (&mut marks.texts, mark),
                Some(("rows", mark)) => (&mut marks.rows, mark),
                _ => continue,
            };
            let (_, texts) = mark.split_once(':').ok_or_else(|| format!("'{word}' does not name what may differ"))?;
            list.extend(texts.split('+').map(|text| text.replace('_', " ")));
        }

        let is_shown = |text: &&String| fence.lines.iter().any(|line| with_single_spaces(line).contains(*text));
        if let Some(text) = marks.all().find(|text| text.is_empty() || !is_shown(text)) {
            return Err(format!("a mark names '{text}', which the block does not show"));
        }
        Ok(marks)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &String> {
        self.numbers.iter().chain(&self.texts).chain(&self.rows)
    }
}

#[derive(Debug, PartialEq, Eq)]
pub enum Piece<'a> {
    Text(&'a str),
    Space,
    EndOfLine,
    /// A hash, an address or a key.
    Id(&'a str),
    Port(&'a str),
    Number,
    /// A date, or a time of day.
    Time,
    Bar,
    AnyText,
    AnyLines,
    /// Any number of lines like this one.
    Rows(Vec<Piece<'a>>),
}

/// A part of a line, and what it stands for.
pub struct Word<'a> {
    pub text: &'a str,
    pub piece: Piece<'a>,
}

/// Columns are as wide as their values, so the number of spaces may differ.
pub fn with_single_spaces(line: &str) -> String {
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

pub fn of_lines<'a>(lines: &'a [String], marks: &Marks) -> Vec<Piece<'a>> {
    let mut pieces = Vec::new();
    for line in lines {
        let row = words_of(line, marks).into_iter().map(|word| word.piece).chain([Piece::EndOfLine]);
        if line == ANYTHING {
            pieces.push(Piece::AnyLines);
        } else if marks.rows.iter().any(|start| line.starts_with(start)) {
            pieces.push(Piece::Rows(row.collect()));
        } else {
            pieces.extend(row);
        }
    }
    pieces
}

pub fn words_of<'a>(line: &'a str, marks: &Marks) -> Vec<Word<'a>> {
    let mut words = Vec::new();
    let mut start = 0;
    let mut numbers_end = 0;
    while start < line.len() {
        let (before, rest) = line.split_at(start);
        if let Some(text) = marked_at(before, rest, &marks.numbers) {
            numbers_end = numbers_end.max(start + text.len());
        }

        let word = match marked_at(before, rest, &marks.texts) {
            Some(text) => Word { text, piece: Piece::AnyText },
            None if start < numbers_end && rest.starts_with(char::is_numeric) => {
                let after = line[start..numbers_end].trim_start_matches(is_part_of_number);
                Word { text: &line[start..numbers_end - after.len()], piece: Piece::Number }
            }
            None => first_word(before, rest),
        };
        start += word.text.len();
        words.push(word);
    }
    words
}

/// The longest marked text at the start of `rest`. A mark for 5 means neither `15`, nor `12.5`, nor `node-5`.
fn marked_at<'a>(before: &str, rest: &'a str, marked: &[String]) -> Option<&'a str> {
    let is_whole = |text: &&String| {
        let Some(after) = rest.strip_prefix(text.as_str()) else { return false };
        let has_more_before = text.starts_with(char::is_alphanumeric) && continues_word(before.chars().rev());
        let has_more_after = text.ends_with(char::is_alphanumeric) && continues_word(after.chars());
        !has_more_before && !has_more_after
    };
    marked.iter().filter(is_whole).map(|text| &rest[..text.len()]).max_by_key(|text| text.len())
}

/// Whether these characters, which are next to a word, belong to it.
fn continues_word(mut characters: impl Iterator<Item = char>) -> bool {
    match characters.next() {
        Some('.' | ',' | '-') => characters.next().is_some_and(char::is_alphanumeric),
        next => next.is_some_and(char::is_alphanumeric),
    }
}

fn first_word<'a>(before: &str, rest: &'a str) -> Word<'a> {
    let run = |is_part: fn(char) -> bool| &rest[..rest.len() - rest.trim_start_matches(is_part).len()];
    let sign = &rest[..rest.chars().next().map_or(0, char::len_utf8)];
    let letters = run(|sign| sign.is_ascii_alphanumeric());

    let (text, piece) = if sign.trim().is_empty() {
        (run(char::is_whitespace), Piece::Space)
    } else if sign.starts_with(is_part_of_bar) {
        (run(is_part_of_bar), Piece::Bar)
    } else if sign == ANYTHING && !before.ends_with(char::is_alphanumeric) {
        // Directly after a word, it is the program that has shortened something.
        (sign, Piece::AnyText)
    } else if letters.is_empty() {
        (sign, Piece::Text(sign))
    } else if let Some(id) = id_at(rest, letters) {
        (id, Piece::Id(id))
    } else if is_time(run(is_part_of_time)) && !continues_word(before.chars().rev()) {
        (run(is_part_of_time), Piece::Time)
    } else if is_free_port(before, letters) {
        (letters, Piece::Port(letters))
    } else if is_process_id(before, letters) {
        (letters, Piece::Number)
    } else {
        (letters, Piece::Text(letters))
    };
    Word { text, piece }
}

/// The id at the start of a text, whose first letters and digits are `start`. Its middle may be left out.
fn id_at<'a>(text: &'a str, start: &'a str) -> Option<&'a str> {
    let is_mixed = start.contains(char::is_alphabetic) && start.contains(char::is_numeric);
    if !is_mixed || start.len() < SHORTEST_ID {
        return None;
    }

    let end = text[start.len()..].strip_prefix(ANYTHING).filter(|end| end.starts_with(char::is_alphanumeric));
    let after = end.map(|end| end.trim_start_matches(char::is_alphanumeric));
    Some(after.map_or(start, |after| &text[..text.len() - after.len()]))
}

/// Whether a real id is a hash, an address of the same network or a key, as the example's is.
pub fn has_same_form(example: &str, real: &str) -> bool {
    let is_hex = |id: &str| id.chars().all(|sign| sign.is_ascii_hexdigit() || sign == '…');
    let prefix = |id: &str| id.split_once("tally1").map(|(prefix, _)| prefix.to_owned());
    let is_one_word = real.chars().all(|sign| sign.is_ascii_alphanumeric() || sign == '…');

    is_one_word
        && is_hex(example) == is_hex(real)
        && prefix(example) == prefix(real)
        && example.find('…') == real.find('…')
}

pub fn is_part_of_number(sign: char) -> bool {
    sign.is_ascii_digit() || ".,".contains(sign)
}

pub fn is_part_of_time(sign: char) -> bool {
    sign.is_ascii_digit() || "-:.TZ".contains(sign)
}

/// `2026-05-31`, `14:05`, or both. An address such as `127.0.0.1:9740` has more points.
fn is_time(text: &str) -> bool {
    let is_date = text.matches('-').count() == 2;
    let has_minutes = text.split(':').nth(1).is_some_and(|minutes| minutes.trim_end_matches('.').len() == 2);
    text.starts_with(char::is_numeric) && (is_date || has_minutes) && text.matches('.').count() < 3
}

pub fn is_part_of_bar(sign: char) -> bool {
    ('█'..='▏').contains(&sign)
}

fn is_free_port(before: &str, word: &str) -> bool {
    before.ends_with(':') && word.parse::<u16>().is_ok_and(|port| port >= FIRST_FREE_PORT)
}

/// After `pid`, or in the table of nodes after the address.
fn is_process_id(before: &str, word: &str) -> bool {
    let previous = before.split_whitespace().next_back().unwrap_or_default();
    let is_announced = previous.ends_with("pid") || previous.starts_with("127.0.0.1:");
    is_announced && before.ends_with(' ') && word.parse::<u32>().is_ok()
}
