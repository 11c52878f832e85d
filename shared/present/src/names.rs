//! Names that somebody has given to addresses. The chain has no names: they come from a file, with a line for each.
//!
//! ```toml
//! bob = "dtally1q7yzx7c42vlmhrecxuwnth6dlpkm85hcnpjzjzrjlxcywk9fz906q2pe7lv"
//! ```

use core::fmt;
use core::str::FromStr;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::parsing::toml_mistake::TomlMistake;
use tally_primitives::units::Amount;

/// The most bytes of a file of names: about ten thousand lines.
pub const MAX_FILE_BYTES: u64 = 1 << 20;

const MAX_LETTERS: usize = 30;

/// A name has only ASCII letters, digits and hyphens, so that two names never look the same. Capitals do not count.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct Name(String);

/// Why a text is not a name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NameError {
    /// It has other signs, or too many.
    #[error("a name has at most {MAX_LETTERS} letters a to z, digits and hyphens, and starts with a letter")]
    Letters,
    /// A command line would be ambiguous.
    #[error("this name could be taken for an amount or an address")]
    Reserved,
}

impl FromStr for Name {
    type Err = NameError;

    fn from_str(text: &str) -> Result<Name, NameError> {
        let is_plain = text.bytes().all(|letter| letter.is_ascii_alphanumeric() || letter == b'-');
        if text.len() > MAX_LETTERS || !is_plain || !text.starts_with(|first: char| first.is_ascii_alphabetic()) {
            return Err(NameError::Letters);
        }
        let name = Name(text.to_owned());
        let is_unit = format!("1 {text}").parse::<Amount>().is_ok();
        if is_unit || name.is("max") || text.to_ascii_lowercase().contains("tally1") {
            return Err(NameError::Reserved);
        }
        Ok(name)
    }
}

impl TryFrom<String> for Name {
    type Error = NameError;

    fn try_from(text: String) -> Result<Name, NameError> {
        text.parse()
    }
}

impl Name {
    fn is(&self, other: &str) -> bool {
        self.0.eq_ignore_ascii_case(other)
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

/// The lines of one file or several. A name may have several addresses, and an address several names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Names(pub Vec<(Name, Address)>);

impl Names {
    /// Reads a file. The error names the line.
    pub fn from_toml(text: &str) -> Result<Names, String> {
        let names: BTreeMap<Name, Address> =
            toml::from_str(text).map_err(|error| TomlMistake::new(text, &error).to_string())?;
        Ok(Names(names.into_iter().collect()))
    }

    /// The text of the file.
    pub fn to_toml(&self) -> String {
        self.0.iter().map(|(name, address)| format!("{name} = \"{address}\"\n")).collect()
    }

    /// The different addresses that have this name.
    pub fn addresses_of(&self, name: &Name) -> Vec<&Address> {
        let mut found = Vec::new();
        for (_, address) in self.0.iter().filter(|(known, _)| known.is(&name.0)) {
            if !found.contains(&address) {
                found.push(address);
            }
        }
        found
    }

    /// The first name of a lock, unless that name has another address too.
    pub fn of(&self, lock: &LockHash) -> Option<&Name> {
        let named = self.0.iter().find(|(_, address)| address.lock == *lock);
        named.map(|(name, _)| name).filter(|name| self.addresses_of(name).len() == 1)
    }

    /// Removes a name.
    pub fn remove(&mut self, name: &Name) {
        self.0.retain(|(known, _)| !known.is(&name.0));
    }
}

#[cfg(test)]
mod tests;
