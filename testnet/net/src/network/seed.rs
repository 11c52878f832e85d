//! The number of `testnet up --seed`. Everything that is random in another network follows from it.
//!
//! Only the genesis message stores the seed. So every file that has the network's rules has it too, and the nodes know
//! that their blocks on demand must repeat.
//!
//! Handouts quote the addresses and hashes that follow from this file. A change here belongs into the changelog.

use std::fmt::{self, Display, Formatter};

use bip39::{Language, Mnemonic};
use tally_primitives::hash::tagged_hash;
use tally_primitives::params::{Params, SEEDED_TESTNET_MESSAGE};

use super::rules;
use crate::files::{Error, Layout};

/// 2025-01-01 00:00:00 UTC.
const GENESIS_TIME: u32 = 1_735_689_600;

/// The usual hash rate of a seeded network, in H/s. A block then takes a few milliseconds on demand.
pub(crate) const HASHRATE: u64 = 20_000;

/// Twelve words have this many bytes.
const ENTROPY_BYTES: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seed(pub u64);

impl Seed {
    pub fn of(params: &Params) -> Option<Seed> {
        params.testnet_seed().map(Seed)
    }

    /// `None` also if the directory has no network.
    pub fn of_network(layout: &Layout) -> Option<Seed> {
        Seed::of(&rules::load(layout).ok()?)
    }

    /// A person's recovery phrase.
    pub fn words(self, person: &str) -> Result<String, Error> {
        let entropy = tagged_hash("tallystick/testnet-wallet", &[&self.0.to_le_bytes(), person.as_bytes()]);
        let words = Mnemonic::from_entropy_in(Language::English, &entropy[..ENTROPY_BYTES]);
        Ok(words.map_err(Error::system("make a recovery phrase"))?.to_string())
    }

    /// These rules with the seed's name and genesis block.
    pub(crate) fn apply(self, params: Params) -> Params {
        let [a, b, c, d, ..] = tagged_hash("tallystick/testnet-magic", &[&self.0.to_le_bytes()]);
        let magic = u32::from_le_bytes([a, b, c, d]);
        let genesis_message = format!("{SEEDED_TESTNET_MESSAGE}{self}");
        Params { name: rules::name_for(magic), magic, genesis_time: GENESIS_TIME, genesis_message, ..params }
    }
}

impl Display for Seed {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        self.0.fmt(formatter)
    }
}
