//! `getforks`: both sides of the newest forks, and what has become of the payments outside the active chain. The
//! explorer and `tally show forks` draw these facts, and say them in the same words.

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::pow::Work;
use tally_primitives::units::Height;

use crate::human::{counted, large_number};
use crate::miner_name::MinerName;
use crate::owners::Owners;
use crate::status::{BranchStatus, Payment, TransactionStatus};

/// More digits would not help to compare two amounts of work.
const MAX_DECIMALS: usize = 9;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Forks {
    /// Number of all forks that the node has seen.
    pub count: usize,
    /// Those with the highest blocks, highest first.
    pub newest: Vec<Fork>,
}

/// A branch outside the active chain, beside the active blocks that it competes with.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Fork {
    /// The name of the node that describes it, where the forks of several nodes are listed together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The last block that both sides have.
    pub root: BlockLabel,
    /// Up to the first block with more work than `other`, or else up to the tip.
    pub active: Side,
    pub other: Side,
    pub standing: BranchStatus,
    /// The first invalid block of `other`.
    pub invalid_from: Option<Height>,
    /// How many blocks of `other` were once in the active chain.
    pub once_active: u32,
    /// Number of active blocks above `active`.
    pub blocks_since: u32,
    /// Some of the payments of `other`. Those that the active chain and the mempool lack come first.
    pub payments: Vec<BranchPayment>,
    pub unlisted: Unlisted,
    /// Blocks of `other` whose payments are missing here: the node has no body, or has reached its limit.
    pub unread_blocks: u32,
}

/// The blocks of one branch above the root.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Side {
    pub length: u32,
    /// Of these blocks alone.
    pub work: Work,
    /// Lowest first. A long side has only its first and its last blocks here.
    pub blocks: Vec<BlockLabel>,
}

/// What a drawing says about a block.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BlockLabel {
    pub height: Height,
    pub hash: BlockHash,
    /// Its transactions without the coinbase. `None` if the node has only the header.
    pub payments: Option<usize>,
    /// The name in the coinbase, or else the owner of `reward_lock`.
    pub mined_by: Option<MinerName>,
    /// The lock to which the coinbase pays most. Nobody has mined the genesis block.
    pub reward_lock: Option<LockHash>,
}

/// A payment in a block outside the active chain.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BranchPayment {
    #[serde(flatten)]
    pub payment: Payment,
    /// Its block outside the active chain.
    pub block: BlockHash,
    pub height: Height,
    /// Of the best chain through that block. Two branches may share the block, and only one of them has lost.
    pub standing: BranchStatus,
    pub fate: TransactionStatus,
}

/// The numbers of the payments that a fork does not list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unlisted {
    pub confirmed: usize,
    pub waiting: usize,
    /// The node has not searched for conflicts with these.
    pub absent: usize,
}

/// The two lines beside a branch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caption {
    pub work: String,
    pub state: String,
}

impl Forks {
    pub fn headline(&self) -> String {
        match self.count {
            0 => "This node has seen no fork".to_owned(),
            count => format!("This node has seen {}", counted(count, "fork")),
        }
    }

    /// Names miners, payers and payees.
    pub fn learn_names(&mut self, owners: &Owners) {
        for fork in &mut self.newest {
            fork.learn_names(owners);
        }
    }
}

impl Fork {
    /// Names miners, payers and payees.
    pub fn learn_names(&mut self, owners: &Owners) {
        for block in self.active.blocks.iter_mut().chain(&mut self.other.blocks).chain([&mut self.root]) {
            block.learn_name(owners);
        }

        for listed in &mut self.payments {
            listed.learn_names(owners);
        }
    }

    pub fn headline(&self) -> String {
        let active = counted(self.active.length, "block");
        let other = counted(self.other.length, "block");

        let contest = match self.standing {
            BranchStatus::Active | BranchStatus::LessWork => {
                format!("{active} against {}, when the winner took the lead", self.other.length)
            }
            BranchStatus::EqualWork => format!("a tie, {active} against {}", self.other.length),
            BranchStatus::Downloading | BranchStatus::NotConnected => format!("a pending branch of {other}"),
            BranchStatus::Invalid => format!("an invalid branch of {other}"),
        };
        format!("After block {}: {contest}", self.root.height)
    }

    pub fn active_caption(&self) -> Caption {
        let state = match self.blocks_since {
            0 => "the active chain".to_owned(),
            since => format!("the active chain, with {} since", counted(since, "more block")),
        };
        Caption { work: self.describe_work(&self.active), state }
    }

    pub fn other_caption(&self) -> Caption {
        let state = match self.standing {
            BranchStatus::Active => "active".to_owned(),
            BranchStatus::LessWork if self.once_active == self.other.length => "dropped".to_owned(),
            BranchStatus::LessWork if self.once_active == 0 => format!("never active on {}", self.node("this node")),
            BranchStatus::LessWork => format!("dropped; {} had been active", self.once_active),
            BranchStatus::EqualWork => "not active".to_owned(),
            BranchStatus::Downloading | BranchStatus::NotConnected => "pending".to_owned(),
            BranchStatus::Invalid => "invalid".to_owned(),
        };
        Caption { work: self.describe_work(&self.other), state: format!("the other branch: {state}") }
    }

    fn node<'a>(&'a self, unnamed: &'a str) -> &'a str {
        self.node.as_deref().unwrap_or(unnamed)
    }

    /// Has as many decimals as it takes to tell the two sides apart.
    fn describe_work(&self, side: &Side) -> String {
        if side.length == 0 {
            return "no block".to_owned();
        }

        let active = self.active.work.to_f64();
        let other = self.other.work.to_f64();
        let decimals = (1..=MAX_DECIMALS).find(|each| large_number(active, *each) != large_number(other, *each));

        let hashes = large_number(side.work.to_f64(), decimals.unwrap_or(1));
        format!("{} with {hashes} hashes of work", counted(side.length, "block"))
    }

    /// Why the node follows the one side and not the other.
    pub fn reason(&self) -> String {
        let decider = self.root.height.saturating_add(self.active.length);
        let node = self.node("this node");

        match self.standing {
            BranchStatus::LessWork if self.active.length <= self.other.length => format!(
                "With block {decider}, the active chain had more work, though not more blocks. Its blocks were \
                 dated closer together, so the difficulty rule gave them lower targets."
            ),
            BranchStatus::Active | BranchStatus::LessWork => {
                format!("With block {decider}, the active chain had more work.")
            }
            BranchStatus::EqualWork => {
                format!("Both have equal work, so {node} stays on the one that it had first. The next block decides.")
            }
            BranchStatus::Downloading => {
                format!("The other branch has more work, but {node} lacks some of its blocks.")
            }
            BranchStatus::NotConnected => {
                format!("The other branch has more work, but {node} has not connected its blocks.")
            }
            BranchStatus::Invalid => format!(
                "Block {} of the other branch breaks a rule, or was marked as invalid manually. No work makes up for \
                 that.",
                self.invalid_from.unwrap_or_default()
            ),
        }
    }

    /// Whether this node has ever connected the block of a payment. Otherwise the payment may be forged.
    pub fn has_checked(&self, listed: &BranchPayment) -> bool {
        listed.height <= self.root.height.saturating_add(self.once_active)
    }

    /// The sentences after the list of payments.
    pub fn remarks(&self) -> Vec<String> {
        let node = self.node("This node");
        let mut remarks = Vec::new();

        if self.payments.iter().any(|listed| listed.fate.rival().is_some()) {
            remarks.push("Each coin can be spent only once in a chain.".to_owned());
        }
        if self.payments.iter().any(|listed| !listed.fate.is_present() && !self.has_checked(listed)) {
            let first = self.root.height.saturating_add(self.once_active).next();
            remarks.push(format!(
                "{node} has never connected block {first} of the other branch, so payments from there on may be \
                 forged."
            ));
        }
        remarks.extend(self.unlisted.remarks());

        if self.unread_blocks > 0 {
            let blocks = counted(self.unread_blocks, "block");
            remarks.push(format!("{node} could not look at the payments of {blocks}."));
        } else if self.payments.is_empty() {
            remarks.push("The other branch has no payments.".to_owned());
        }

        if self.standing == BranchStatus::LessWork {
            remarks.push(match self.other.length {
                1 => "The reward in the other branch does not count.".to_owned(),
                length => format!("The {length} rewards in the other branch do not count."),
            });
        }
        remarks
    }
}

impl Unlisted {
    pub fn remarks(self) -> Vec<String> {
        let mut remarks = Vec::new();
        if self.absent > 0 {
            let payments = counted(self.absent, "more payment");
            remarks.push(format!(
                "The active chain and the mempool lack {payments}, for which no double spend was searched."
            ));
        }
        if self.waiting > 0 {
            remarks.push(format!("The mempool has {}.", counted(self.waiting, "more payment")));
        }
        if self.confirmed > 0 {
            remarks.push(format!("The active chain has {}.", counted(self.confirmed, "more payment")));
        }
        remarks
    }
}

impl BranchPayment {
    pub fn learn_names(&mut self, owners: &Owners) {
        self.payment.learn_names(owners);
        self.fate.learn_names(owners);
    }
}

impl BlockLabel {
    pub fn learn_name(&mut self, owners: &Owners) {
        let owner = self.reward_lock.and_then(|lock| owners.of(&lock)?.to_string().parse().ok());
        self.mined_by = self.mined_by.take().or(owner);
    }
}

#[cfg(test)]
mod tests;
