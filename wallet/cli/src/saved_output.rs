//! People save all that a command prints, as text or as JSON, and give that file to the next command. This module finds
//! the part that matters. The commands print its constants, and saved files have them, so they must not change.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_wallet_library::payments::few;
use zeroize::Zeroizing;

use super::{ProgramError, Result};

pub const BEFORE_PHRASE: &str = "Write this recovery phrase";
pub const NEEDS_EXTENSION: &str = "You also need the BIP 39 passphrase:";
pub const BEFORE_EXTENSION: &str = "and the BIP 39 passphrase: ";
pub const BEFORE_UNSENT: &str = "Nothing was sent. The transaction ";
pub const BEFORE_POLICY: &str = "For the others:";
pub const BEFORE_FORGOTTEN: &str = "It was:";
pub const AFTER_POLICY: &str = "Note: it contains no key of this wallet.";

/// An error names at most this many transactions.
const MAX_NAMED: usize = 3;

/// A recovery phrase alone, or from the output of `create` or `words`.
#[derive(Serialize, Deserialize)]
pub struct SavedPhrase {
    pub words: Zeroizing<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub extension: Option<Zeroizing<String>>,
    /// `create` only says that there is one.
    #[serde(default, skip_serializing)]
    pub needs_extension: bool,
}

impl SavedPhrase {
    pub fn find(text: &str) -> Result<SavedPhrase> {
        let text = without_notices(text);
        if let Ok(saved) = serde_json::from_str(text) {
            return Ok(saved);
        }

        // Editors write no-break spaces. BIP 39 treats them as spaces too.
        let mut plain = Zeroizing::new(String::with_capacity(text.len()));
        plain.extend(text.chars().map(|sign| if sign == '\u{a0}' { ' ' } else { sign }));

        let (text, extension) = plain.split_once(BEFORE_EXTENSION).unwrap_or((&plain, ""));
        if extension.trim_end().contains('\n') {
            let problem =
                "there is more text after the BIP 39 passphrase: keep the passphrase on one line, and remove the rest";
            return Err(ProgramError::Usage { problem: problem.to_owned() });
        }

        let mut words = Zeroizing::new(String::with_capacity(text.len()));
        let is_numbered = |line: &&str| line.trim_start().starts_with(|first: char| first.is_ascii_digit());
        match text.split_once(BEFORE_PHRASE) {
            Some((_, below)) => words.extend(below.split_inclusive('\n').filter(is_numbered)),
            None => words.push_str(text),
        }

        let extension = extension.lines().next().map(|line| Zeroizing::new(line.to_owned()));
        Ok(SavedPhrase { words, extension, needs_extension: text.contains(NEEDS_EXTENSION) })
    }
}

/// With `2>&1`, a saved output begins with the program's notes and warnings.
fn without_notices(text: &str) -> &str {
    let is_notice = |line: &&str| line.starts_with("note: ") || line.starts_with("warning: ");
    let length: usize = text.split_inclusive('\n').take_while(is_notice).map(str::len).sum();
    &text[length..]
}

/// The JSON of a dry run or of `partial finalise`. That of `sweep` and `coins merge` has a list.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Unsent {
    txid: String,
    hex: Option<String>,
    transactions: Vec<Unsent>,
}

/// The hex digits in the output of a dry run or of `partial finalise`. Any other text stays as it is.
pub fn find_transaction(text: &str) -> Result<String> {
    let json: Unsent = serde_json::from_str(text).unwrap_or_default();
    let in_json = json.transactions.iter().chain([&json]);
    let in_json = in_json.filter_map(|unsent| Some((unsent.txid.as_str(), unsent.hex.as_deref()?)));
    let in_text = text.split(BEFORE_UNSENT).skip(1).filter_map(|rest| rest.split_once(':'));

    let by_txid: BTreeMap<&str, &str> = in_json.chain(in_text).collect();
    if by_txid.len() > 1 {
        let txids = few(&Vec::from_iter(by_txid.into_keys().map(str::to_owned)), MAX_NAMED);
        return Err(ProgramError::Usage {
            problem: format!("there are several transactions ({txids}): give one at a time"),
        });
    }

    let is_hex = |line: &&str| line.bytes().all(|digit| digit.is_ascii_hexdigit());
    Ok(match by_txid.into_values().next() {
        Some(rest) => rest.lines().map(str::trim).take_while(is_hex).collect(),
        None => text.to_owned(),
    })
}

#[derive(Deserialize)]
struct ShownPolicy {
    text: String,
}

/// A policy alone, or from the output of `policy show`, `add` or `forget`.
pub fn find_policy(text: &str) -> Result<String> {
    if let Ok(ShownPolicy { text }) = serde_json::from_str(text) {
        return Ok(text);
    }

    let mut found = [BEFORE_POLICY, BEFORE_FORGOTTEN].into_iter().flat_map(|before| text.split(before).skip(1));
    let Some(rest) = found.next() else { return Ok(text.trim().to_owned()) };
    if found.next().is_some() {
        return Err(ProgramError::Usage { problem: "there are several policies: give one at a time".to_owned() });
    }
    Ok(rest.split(AFTER_POLICY).next().unwrap_or(rest).trim().to_owned())
}
