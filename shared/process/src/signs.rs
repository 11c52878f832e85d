//! The ASCII signs that stand in for those of a drawing on a terminal without UTF-8.

use std::borrow::Cow;

use crate::terminal::has_unicode;

/// Each sign, and the ASCII sign that takes its place. Both are one column wide.
const ASCII: [(&str, char); 15] = [
    ("●", '@'),
    ("○", 'o'),
    ("◌", '?'),
    ("✓", '+'),
    ("✗", 'X'),
    ("×", 'x'),
    ("┌├└┬", '+'),
    ("─", '-'),
    ("╌░…", '.'),
    ("│·", '|'),
    ("►", '>'),
    ("█■", '#'),
    ("□", '='),
    ("◆", '*'),
    ("▏▎▍▌▋▊▉", ' '),
];

/// A drawing as the terminal can show it: in ASCII, unless the locale has UTF-8.
pub fn shown(drawing: &str) -> Cow<'_, str> {
    if has_unicode() { drawing.into() } else { in_ascii(drawing).into() }
}

fn in_ascii(drawing: &str) -> String {
    let plain = |sign: char| ASCII.iter().find(|(signs, _)| signs.contains(sign)).map_or(sign, |(_, plain)| *plain);
    drawing.chars().map(plain).collect()
}

#[cfg(test)]
mod tests;
