//! The people of a network: alice, bob, the miner, and those that `testnet person` added. Each added person has a file
//! of their own beside the wallet, so two processes never change the same list.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use tally_present::names::Names;
use tally_primitives::address::Address;
use tally_primitives::units::Amount;
use tally_testnet_core::topology;

use super::Settings;
use crate::files::{self, ATTACKER, Error, FIRST_OWNERS, Layout, MINER, PEOPLE, PERSON_ENDING};

/// In letters. Names are parts of file names and stand in tables.
const MAX_NAME_LENGTH: usize = 30;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    pub name: String,
    pub address: Address,
}

/// What the network remembers of an added person.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Added {
    pub address: Address,
    /// What they were given. After `testnet reset` they have it from the start.
    pub given: Amount,
    /// Whether the wallet was made for this network. A person's own wallet is never deleted or replaced.
    pub is_made_here: bool,
}

impl Added {
    /// `None` if nobody of this name was added.
    pub fn load(layout: &Layout, name: &str) -> Result<Option<Added>, Error> {
        files::load_json(layout, &file_of(layout, name))
    }

    /// Whether this person has brought a wallet along. If the person's file is damaged, the wallet counts as such:
    /// nobody may lose anything by that.
    pub(crate) fn has_brought(layout: &Layout, name: &str) -> bool {
        Added::load(layout, name).map_or(true, |added| added.is_some_and(|added| !added.is_made_here))
    }

    pub fn save(&self, layout: &Layout, name: &str) -> Result<(), Error> {
        files::save_json(&file_of(layout, name), self)
    }
}

pub fn file_of(layout: &Layout, name: &str) -> PathBuf {
    layout.dir().join(format!("{name}{PERSON_ENDING}"))
}

/// Reads the name of a person to be added.
pub fn parse_name(text: &str) -> Result<String, String> {
    let is_plain = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '-';
    if text.len() > MAX_NAME_LENGTH
        || !text.starts_with(|c: char| c.is_ascii_lowercase())
        || !text.chars().all(is_plain)
    {
        return Err(format!(
            "a name has at most {MAX_NAME_LENGTH} small letters a to z, digits and hyphens, and starts with a letter"
        ));
    }
    if is_reserved(text) || text.starts_with("node-") {
        return Err("this name is taken: the network uses it itself".to_owned());
    }
    Ok(text.to_owned())
}

/// Whether `up` or an attack makes a wallet of this name.
pub(crate) fn is_reserved(name: &str) -> bool {
    FIRST_OWNERS.contains(&name) || name == ATTACKER
}

/// The person's name, if this is the name of an added person's file.
pub(crate) fn name_in(file: &str) -> Option<&str> {
    file.strip_suffix(PERSON_ENDING).filter(|name| parse_name(name).is_ok())
}

pub fn added_names(layout: &Layout) -> Result<Vec<String>, Error> {
    Ok(layout.names()?.iter().filter_map(|file| name_in(file)).map(str::to_owned).collect())
}

pub fn added(layout: &Layout) -> Result<Vec<(String, Added)>, Error> {
    let mut people = Vec::new();
    for name in added_names(layout)? {
        people.extend(Added::load(layout, &name)?.map(|added| (name, added)));
    }
    Ok(people)
}

/// All people: alice, bob, the miner, then the others by name.
pub fn all(layout: &Layout, settings: &Settings) -> Result<Vec<Person>, Error> {
    let made = [(PEOPLE[0], &settings.alice), (PEOPLE[1], &settings.bob), (MINER, &settings.miner)];
    let made = made.map(|(name, address)| Person { name: name.to_owned(), address: address.clone() });
    let others = added(layout)?.into_iter().map(|(name, added)| Person { name, address: added.address });
    Ok(made.into_iter().chain(others).collect())
}

/// The index of the node that this person's wallet asks first. For an unknown name it is the first node.
pub fn home_node(layout: &Layout, name: &str, node_count: usize) -> usize {
    let added = added_names(layout).unwrap_or_default();
    let mut names = FIRST_OWNERS.into_iter().chain(added.iter().map(String::as_str));

    topology::home(names.position(|known| known == name).unwrap_or_default(), node_count)
}

/// Tells the wallets and the explorers the names of these people.
pub fn publish_names(layout: &Layout, people: &[Person]) -> Result<(), Error> {
    let named = people.iter().filter_map(|person| Some((person.name.parse().ok()?, person.address.clone())));
    files::replace(&layout.people_names(), &Names(named.collect()).to_toml())
}

#[cfg(test)]
mod tests;
