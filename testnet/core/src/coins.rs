//! A coin of a person, as a real wallet or a simulated one reports it.

use std::collections::BTreeMap;

use tally_primitives::units::Amount;

/// How many equal coins a person has of each kind.
pub type CoinCounts = BTreeMap<Coin, usize>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Coin {
    pub value: Amount,
    pub maturity: Maturity,
    /// Whether its owner has mined it.
    pub is_reward: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Maturity {
    /// In a block.
    Spendable,
    /// The change of the owner's own payment. It waits for its block, but can be spent.
    Change,
    /// A reward that must wait for more blocks.
    Immature,
    /// A payment from somebody else that waits for its block.
    Incoming,
}
