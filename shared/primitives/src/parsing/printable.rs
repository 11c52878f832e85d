//! Makes text from the network safe to print. Characters that move the cursor, begin a new line or reverse the order of
//! letters could forge a line that looks like the program's own.

use core::str::Chars;

/// Begins a colour or a movement of the cursor.
const ESCAPE: char = '\u{1b}';

/// Whether a character can make text look different from what it says: controls, line breaks, direction marks.
pub fn is_misleading(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// The text as one line that is safe to print. What is [misleading](is_misleading) becomes a space or `�`.
pub fn one_line(text: &str) -> String {
    if !text.contains(is_misleading) {
        return text.to_owned();
    }
    let mut line = String::with_capacity(text.len());
    let mut rest = text.chars();
    while let Some(c) = rest.next() {
        if c == ESCAPE && rest.as_str().starts_with('[') {
            rest = after_sequence(&rest);
        } else if c.is_whitespace() && is_misleading(c) {
            rest = rest.as_str().trim_start().chars();
            line.truncate(line.trim_end().len());
            if !line.is_empty() && !rest.as_str().is_empty() {
                line.push(' ');
            }
        } else {
            line.push(if is_misleading(c) { char::REPLACEMENT_CHARACTER } else { c });
        }
    }
    line
}

/// The part of a wrong value that an error repeats: the whole may have megabytes.
pub fn quoted(value: &str) -> String {
    /// Enough for a coin, or for a node's identity with its address.
    const MAX_CHARACTERS: usize = 160;

    start_of(value, MAX_CHARACTERS)
}

/// The first characters of a text, and an ellipsis if there are more.
pub fn start_of(text: &str, max_characters: usize) -> String {
    match text.char_indices().nth(max_characters) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

/// Text of several lines that is safe to print: each of them is [one line](one_line).
pub fn lines(text: &str) -> String {
    text.split('\n').map(one_line).collect::<Vec<_>>().join("\n")
}

/// The same JSON, made safe to print: what is [misleading](is_misleading) is escaped. Line breaks between values stay.
pub fn json(text: String) -> String {
    let is_escaped = |c: char| c != '\n' && is_misleading(c);
    if !text.contains(is_escaped) {
        return text;
    }
    let mut safe = String::with_capacity(text.len());
    for c in text.chars() {
        match is_escaped(c) {
            true => safe.push_str(&format!("\\u{:04x}", u32::from(c))),
            false => safe.push(c),
        }
    }
    safe
}

/// Skips a control sequence: `[`, parameters, and one letter or sign that ends it.
fn after_sequence<'a>(rest: &Chars<'a>) -> Chars<'a> {
    let parameters = rest.as_str().trim_start_matches('[');
    let end = parameters.trim_start_matches(|c: char| (' '..='?').contains(&c));
    end.strip_prefix(|c: char| ('@'..='~').contains(&c)).unwrap_or(end).chars()
}

#[cfg(test)]
mod tests;
