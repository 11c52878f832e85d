//! What the page gets to draw, as JSON. A page that was opened before an update reads it too, so fields are only added.

use serde::Serialize;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::{Amount, Height};

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct View {
    pub name: String,
    pub address: Address,
    pub height: Height,
    /// The height that the node will have when it has checked all blocks that it knows of.
    pub headers: Height,
    pub tip: BlockHash,
    /// The cable through which the tip came; missing if this phone found it.
    pub from: Option<u32>,
    pub peers: usize,
    pub waiting: usize,
    pub balance: Amount,
    /// The balance without rewards that are too new.
    pub spendable: Amount,
    /// How many blocks must come until the next of those can be spent.
    pub matures_in: Option<u32>,
    /// Blocks of the chain that this phone has found.
    pub found: u32,
    /// The last block that it has found since the page was loaded.
    pub last_found: Option<BlockView>,
    pub round: Option<Round>,
    pub is_syncing: bool,
    pub lines: Vec<LineView>,
    /// The newest first.
    pub blocks: Vec<BlockView>,
    /// The last things that the node has refused, the oldest first, and the number of all.
    pub catches: Vec<Catch>,
    pub caught: u32,
    pub reorg: Option<Reorg>,
    pub people: Vec<String>,
}

/// The miner's tries of one tap, or of one second.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Round {
    pub number: u32,
    pub tries: u64,
    /// The lowest hash of these.
    pub best: BlockHash,
    /// The highest hash that would do, in hex.
    pub target: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LineView {
    pub txid: Txid,
    /// A nickname or an address; missing for the reward of a block.
    pub other: Option<String>,
    pub is_income: bool,
    pub amount: Amount,
    pub height: Option<Height>,
    /// What keeps the payment from being confirmed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trouble: Option<Trouble>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Trouble {
    /// No other node has it yet. It is sent again.
    Unsent,
    /// The node accepts it no more, usually because another payment has spent its coins.
    Lost,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct BlockView {
    pub hash: BlockHash,
    pub height: Height,
    pub miner: Option<String>,
    pub payments: usize,
    /// What it pays this phone, if this phone has found it. Anybody can write any name into a block.
    pub reward: Option<Amount>,
}

/// Something that this node has refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Catch {
    #[serde(flatten)]
    pub fraud: Fraud,
    /// Who wanted to spend a coin twice, if that was it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub twice_by: Option<String>,
    /// The node's own words, or the id of the payment that it keeps.
    pub text: String,
}

/// Names are missing if the class does not know them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "fraud", rename_all = "snake_case")]
pub enum Fraud {
    /// Two payments spend one coin. Here are their receivers.
    Twice {
        payer: Option<String>,
        kept: Option<String>,
        refused: Option<String>,
    },
    /// The signature does not fit the payment.
    Forged {
        payer: Option<String>,
    },
    Payment {
        rule: &'static str,
    },
    Block,
    Other,
}

/// The last time that the node left its blocks for a history with more work.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Reorg {
    /// Counts them.
    pub number: u32,
    /// The last block that both histories have.
    pub fork: Height,
    pub depth: u32,
    /// The first blocks after the fork, in the old history and in the new one.
    pub dropped: Vec<BlockView>,
    pub adopted: Vec<BlockView>,
    /// The heights of the dropped blocks that this phone had found, and their rewards together.
    pub own: Vec<Height>,
    pub rewards: Amount,
    /// Payments from and to this phone that were in the dropped blocks.
    pub payments: Vec<Txid>,
}
