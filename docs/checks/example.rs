//! Compares the output in an example of the manual with what a terminal shows. docs/README.md explains it to writers.
//!
//! An example is a real run, so it differs from every other run in its ids, addresses, ports and times. An id in an
//! example stands for the same real id on the whole page. What else may differ is named by the block's [`Marks`].

mod pattern;

use std::collections::BTreeMap;

use pattern::Piece;
pub use pattern::{DIRECTORY, HOME, Marks};

/// The ids and ports of a page's examples, each with the one of this run.
pub type RealIds = BTreeMap<String, String>;

/// Whether the printed lines are those of the example. If so, `ids` learns the real ids.
pub fn compare(example: &[String], marks: &Marks, printed: &[String], ids: &mut RealIds) -> bool {
    let example: Vec<String> = example.iter().map(|line| pattern::with_single_spaces(line)).collect();
    let pieces = pattern::of_lines(&example, marks);
    let text: String = printed.iter().map(|line| pattern::with_single_spaces(line) + "\n").collect();

    // With a longer path or another number, a program may break its lines elsewhere.
    let may_wrap_elsewhere = example.iter().any(|line| line.contains(HOME)) || marks.all().next().is_some();
    let mut matcher = Matcher { known: ids, found: Vec::new(), may_wrap_elsewhere };
    if !matcher.matches(&pieces, &text) {
        return false;
    }

    let found: Vec<_> = matcher.found.iter().map(|id| (id.example.to_owned(), id.real.to_owned())).collect();
    ids.extend(found);
    true
}

/// A command with the real ids in place of those that earlier examples have shown. It may use the start of an id.
pub fn with_real_ids(command: &str, ids: &RealIds) -> String {
    let real_of = |example: &str| {
        let (_, real) = ids.iter().find(|(known, _)| known.starts_with(example))?;
        // A real port may be shorter than the example's.
        Some(real.get(..example.len()).unwrap_or(real))
    };

    let mut text = String::new();
    for word in pattern::words_of(command, &Marks::default()) {
        text.push_str(match word.piece {
            Piece::Id(_) | Piece::Port(_) => real_of(word.text).unwrap_or(word.text),
            _ => word.text,
        });
    }
    text
}

struct Id<'a> {
    example: &'a str,
    real: &'a str,
}

struct Matcher<'a> {
    /// From earlier commands.
    known: &'a RealIds,
    /// From this command, so far.
    found: Vec<Id<'a>>,
    may_wrap_elsewhere: bool,
}

impl<'a> Matcher<'a> {
    /// Tries each length that the first piece can have.
    fn matches(&mut self, pieces: &[Piece<'a>], text: &'a str) -> bool {
        let Some((piece, later)) = pieces.split_first() else { return text.is_empty() };
        let line = text.split('\n').next().unwrap_or_default();
        let after = |is_part: fn(char) -> bool| text.trim_start_matches(is_part);

        match piece {
            Piece::Text(example) => text.strip_prefix(example).is_some_and(|rest| self.matches(later, rest)),
            Piece::Space | Piece::EndOfLine => {
                let exact = if *piece == Piece::Space { ' ' } else { '\n' };
                let is_gap = |sign| sign == exact || (self.may_wrap_elsewhere && matches!(sign, ' ' | '\n'));
                text.strip_prefix(is_gap).is_some_and(|rest| self.matches(later, rest))
            }

            Piece::Id(example) => {
                let real = text.get(..example.len()).filter(|real| pattern::has_same_form(example, real));
                real.is_some_and(|real| self.matches_with(Id { example, real }, later, &text[real.len()..]))
            }
            Piece::Port(example) => {
                let rest = after(|sign| sign.is_ascii_digit());
                let real = &text[..text.len() - rest.len()];
                !real.is_empty() && self.matches_with(Id { example, real }, later, rest)
            }

            Piece::Number => self.matches_after_run(pattern::is_part_of_number, later, text),
            Piece::Time => self.matches_after_run(pattern::is_part_of_time, later, text),
            Piece::Bar => self.matches(later, after(pattern::is_part_of_bar)),
            Piece::AnyText => (0..=line.len()).any(|end| text.get(end..).is_some_and(|rest| self.matches(later, rest))),
            Piece::AnyLines => {
                let starts = text.match_indices('\n').map(|(index, _)| index + 1);
                [0].into_iter().chain(starts).any(|start| self.matches(later, &text[start..]))
            }
            Piece::Rows(row) => {
                let first_and_rest = text.split_at_checked(line.len() + 1);
                self.matches(later, text)
                    || first_and_rest
                        .is_some_and(|(first, rest)| self.matches(row, first) && self.matches(pieces, rest))
            }
        }
    }

    /// Whether the text is some characters of a kind, and then the later pieces.
    fn matches_after_run(&mut self, is_part: fn(char) -> bool, later: &[Piece<'a>], text: &'a str) -> bool {
        let longest = text.len() - text.trim_start_matches(is_part).len();
        (1..=longest).any(|end| self.matches(later, &text[end..]))
    }

    fn matches_with(&mut self, id: Id<'a>, later: &[Piece<'a>], text: &'a str) -> bool {
        let mut known = self.known.iter().map(|(example, real)| Id { example, real });
        // One output may show that two ids differ. In two outputs that may be chance, as with the tip of a chain.
        let contradicts = known.any(|other| id.has_example_of(&other) && !id.has_real_of(&other))
            || self.found.iter().any(|other| id.has_example_of(other) != id.has_real_of(other));
        if contradicts {
            return false;
        }

        let count = self.found.len();
        self.found.push(id);
        let matches = self.matches(later, text);
        if !matches {
            self.found.truncate(count);
        }
        matches
    }
}

impl Id<'_> {
    fn has_example_of(&self, other: &Id) -> bool {
        is_same_id(self.example, other.example)
    }

    fn has_real_of(&self, other: &Id) -> bool {
        is_same_id(self.real, other.real)
    }
}

/// Programs shorten an id to its start, or leave out its middle.
fn is_same_id(one: &str, other: &str) -> bool {
    let start = |id: &str| id.split('…').next().unwrap_or_default().to_owned();
    start(one).starts_with(&start(other)) || start(other).starts_with(&start(one))
}
