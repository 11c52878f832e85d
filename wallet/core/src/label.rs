//! A short text that the owner gives to an address, a transaction, a coin or an order.

use core::fmt;
use core::str::FromStr;

use serde::{Deserialize, Serialize};
use tally_primitives::parsing::printable::is_misleading;
use tally_primitives::parsing::text::{is_invisible, plain_sign};
use unicode_normalization::UnicodeNormalization;

const MAX_CHARACTERS: usize = 200;

/// One line of text, not empty, and without characters that could repaint a terminal or reverse the order of letters.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Label(String);

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LabelError {
    #[error("a label needs at least one letter")]
    Empty,
    #[error("the label has {count} characters; at most {MAX_CHARACTERS} are allowed")]
    TooLong { count: usize },
    #[error("a label is one line of text, without control characters and direction marks")]
    ControlCharacter,
}

impl Label {
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The same text for all labels that look the same. Keyboards compose accents in different ways, and office programs add invisible characters, and
    /// change spaces, hyphens and quotation marks.
    pub fn normalised(&self) -> String {
        let selects_variant = |letter: char| matches!(letter, '\u{34f}' | '\u{fe00}'..='\u{fe0f}');
        let visible = self.0.chars().filter(|letter| !is_invisible(*letter) && !selects_variant(*letter));
        let plain: String = visible.map(plain_sign).nfkd().collect();
        plain.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Makes a label from the text of another program: shortened, and with spaces instead of forbidden characters. `None` if nothing is left.
    pub fn fitted(text: &str) -> Option<Label> {
        let text = text.replace(is_misleading, " ");
        text.trim().chars().take(MAX_CHARACTERS).collect::<String>().parse().ok()
    }
}

impl FromStr for Label {
    type Err = LabelError;

    fn from_str(text: &str) -> Result<Label, LabelError> {
        let text = text.trim();
        let count = text.chars().count();
        match count {
            0 => Err(LabelError::Empty),
            _ if count > MAX_CHARACTERS => Err(LabelError::TooLong { count }),
            _ if text.contains(is_misleading) => Err(LabelError::ControlCharacter),
            _ => Ok(Label(text.to_owned())),
        }
    }
}

impl TryFrom<String> for Label {
    type Error = LabelError;

    /// Reads a stored label. Wallets of earlier versions may contain direction marks, and must still open: `�` takes their place.
    fn try_from(text: String) -> Result<Label, LabelError> {
        let is_mark = |c: char| is_misleading(c) && !c.is_control();
        text.replace(is_mark, "\u{fffd}").parse()
    }
}

impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}
