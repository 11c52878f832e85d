//! A mistake in a TOML file, in one short line. The parser's own text has the whole line of the file, and its message may
//! repeat a whole value.

use core::fmt;

use crate::parsing::printable::{quoted, start_of};
use crate::parsing::text::explain_sign;

/// Enough for the list of all fields that a network file may have.
const MAX_MESSAGE_CHARACTERS: usize = 400;

/// Shown as `line 3: magic: invalid type`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TomlMistake {
    /// Counted from 1. A field that is missing at the top has none.
    pub line: Option<usize>,
    /// The key in that line, unless the problem names it.
    pub key: Option<String>,
    problem: String,
}

impl TomlMistake {
    /// Finds the parser's error in the `text` that it has read.
    pub fn new(text: &str, error: &toml::de::Error) -> TomlMistake {
        // Programs show commands in backquotes.
        let mut problem = start_of(error.message(), MAX_MESSAGE_CHARACTERS).replace('`', "'").replace('\n', " ");
        problem.extend(changed_sign(text, error).map(|sign| format!("; {sign}")));

        let before = error.span().filter(|span| span.end > 0).and_then(|span| text.get(..span.start));
        let line = before.map(|before| 1 + before.matches('\n').count());

        let key = line.and_then(|line| key_of(text.lines().nth(line - 1)?)).map(quoted);
        let key = key.filter(|key| !problem.starts_with(&format!("unknown field '{key}'")));
        TomlMistake { line, key, problem }
    }
}

impl fmt::Display for TomlMistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = self.line {
            write!(f, "line {line}: ")?;
        }
        if let Some(key) = &self.key {
            write!(f, "{key}: ")?;
        }
        f.write_str(&self.problem)
    }
}

/// The key that a line sets, if that is a plain word.
pub fn key_of(line: &str) -> Option<&str> {
    let key = line.split_once('=')?.0.trim().trim_matches(['"', '\'']);
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
    (!key.is_empty() && key.bytes().all(is_plain)).then_some(key)
}

/// Explains a mistake in the syntax of a TOML file by a curly quote or a no-break space in the same line.
fn changed_sign(text: &str, error: &toml::de::Error) -> Option<String> {
    let start = error.span().filter(|_| toml::Deserializer::parse(text).is_err())?.start;
    let line = text.get(..start)?.rfind('\n').map_or(0, |end| end + 1);
    explain_sign(text[line..].lines().next()?)
}
