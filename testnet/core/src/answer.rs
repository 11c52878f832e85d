//! What a network answers to a control. In JSON, the fields of a variant stand beside `ok` and the sentence, without
//! the variant's name.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::{Amount, Height};

use crate::state::Mining;

/// A reader takes the first variant whose fields are all there, so a variant stands before those that have a part of
/// its fields.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Answer {
    /// `hash` and `height` are those of the last block.
    Mined {
        node: String,
        hash: BlockHash,
        height: Height,
        blocks: u32,
    },
    /// `output` is the position of the receiver's.
    Signed {
        transaction: String,
        txid: Txid,
        output: Option<usize>,
        signatures: Vec<String>,
    },
    NotSigned {
        refused: String,
    },
    /// A rush hour lasts until block `last_height`. `funding` is the payment that has just begun it.
    Crowd {
        block_cap: u32,
        last_height: Height,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        funding: Option<Txid>,
        /// The blocks that were mined before `funding`, so that a reward was mature.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reward_blocks: Option<u32>,
        #[serde(flatten)]
        obstacles: Obstacles,
    },
    Paid(Payment),
    Speed {
        factor: f64,
        #[serde(flatten)]
        obstacles: Obstacles,
    },
    Limited {
        node: String,
        rate: f64,
    },
    /// A class does not say whether a link has changed, so both lists have it.
    PhoneLink {
        a: String,
        b: String,
        cut: Vec<Pair>,
        healed: Vec<Pair>,
    },
    Cut {
        cut: Vec<Pair>,
    },
    Healed {
        healed: Vec<Pair>,
    },
    Slowed {
        a: String,
        b: String,
        seconds: f64,
    },
    /// A node has restarted with another program, which refused `dropped` blocks of the node's chain.
    Switched {
        node: String,
        pid: u32,
        own_program: bool,
        dropped: usize,
    },
    Started {
        node: String,
        pid: u32,
    },
    Killed {
        node: String,
    },
    Attack {
        pid: u32,
    },
    Offered {
        hash: BlockHash,
        verdicts: Vec<Verdict>,
    },
    Checked(Verdict),
    Done {},
}

/// What `wallet send --json` prints, and what the network adds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Payment {
    pub txid: String,
    #[serde(default)]
    pub fee: Amount,
    /// The number of receivers, if a whole class is paid.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub people: Option<usize>,
    #[serde(flatten)]
    pub obstacles: Obstacles,
    /// The wallet's other fields.
    #[serde(flatten)]
    pub more: Map<String, Value>,
}

impl Payment {
    /// Whether no node has answered. The wallet sends it again automatically.
    pub fn may_be_sent(&self) -> bool {
        self.more.get("answer").is_some_and(|answer| answer == "unknown")
    }
}

/// What keeps the network from making blocks. Without a word, a payment that no miner confirms would look lost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Obstacles {
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub nobody_mines: bool,
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub attack_waits: bool,
}

impl From<Mining> for Obstacles {
    fn from(mining: Mining) -> Obstacles {
        let attack_waits = mining == Mining::HeldByAttack;
        Obstacles { nobody_mines: attack_waits || matches!(mining, Mining::Paused | Mining::NoHashRate), attack_waits }
    }
}

/// The names of a link's ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pair {
    pub a: String,
    pub b: String,
}

/// Why a node refuses a block or a transaction; `None` if it accepts it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    pub node: String,
    pub reason: Option<String>,
}
