//! A coin of a person, as a real wallet or a simulated one reports it.

use std::collections::BTreeMap;

use tally_primitives::units::Amount;

/// How many equal coins a person has of each kind.
pub type CoinCounts = BTreeMap<Coin, usize>;

/// Coins that are too many to list, such as the rewards of a day.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UnlistedCoins {
    pub spendable: Amount,
    pub immature: Amount,
    /// There are more coins than this.
    pub more_than: usize,
}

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
