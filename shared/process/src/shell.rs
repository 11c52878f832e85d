//! Commands that a program prints for people to copy.

use std::ffi::{OsStr, OsString};

/// A file name or another word of a command, in quotation marks if a shell would split or change it: `"…"`, unless a
/// shell of Unix would change it even there. `cmd.exe` does not understand `'…'`.
pub fn word(text: impl AsRef<OsStr>) -> String {
    let text = text.as_ref().to_string_lossy();
    let is_plain = |character: char| character.is_alphanumeric() || "/._-+:@%,".contains(character);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.into_owned();
    }
    match text.contains(['$', '`', '"', '!']) || text.contains(r"\\") || text.ends_with('\\') {
        true => format!("'{}'", text.replace('\'', r"'\''")),
        false => format!("\"{text}\""),
    }
}

/// Removes `OPTION VALUE` or `OPTION=VALUE` from a command line, and returns the value.
pub fn take_option(words: &mut Vec<OsString>, option: &str) -> Option<String> {
    let index = words.iter().position(|word| word.to_string_lossy().split('=').next() == Some(option))?;
    match words.remove(index).to_string_lossy().split_once('=') {
        Some((_, value)) => Some(value.to_owned()),
        None => (index < words.len()).then(|| words.remove(index).to_string_lossy().into_owned()),
    }
}

#[cfg(test)]
mod tests;
