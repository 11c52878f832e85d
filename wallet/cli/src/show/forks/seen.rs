//! A fork with the nodes that have seen it or still follow its sides, and the words for that.

use serde::Serialize;
use tally_present::forks::{Caption, Fork};
use tally_present::human::counted;
use tally_present::status::BranchStatus;

use crate::show::nodes::list;

#[derive(Debug, Serialize)]
pub(super) struct SeenFork {
    #[serde(flatten)]
    pub(super) fork: Fork,
    /// The nodes that know blocks of both sides.
    pub(super) seen_by: Vec<String>,
    /// In a split, the nodes that follow the active side.
    pub(super) on_active: Vec<String>,
    /// The nodes that still follow the other branch.
    pub(super) on_other: Vec<String>,
}

impl SeenFork {
    /// The answer of a single node, which says nothing about other nodes.
    pub(super) fn alone(fork: Fork) -> SeenFork {
        SeenFork { fork, seen_by: Vec::new(), on_active: Vec::new(), on_other: Vec::new() }
    }

    /// Whether nodes follow both sides, and both can still win.
    fn is_split(&self) -> bool {
        !self.on_active.is_empty()
    }

    pub(super) fn headline(&self) -> String {
        let Fork { root, active, other, standing, .. } = &self.fork;
        if self.is_split() && *standing == BranchStatus::LessWork {
            let blocks = counted(active.length, "block");
            return format!("After block {}: a split, {blocks} against {}", root.height, other.length);
        }
        self.fork.headline()
    }

    /// The sign for the blocks of the other branch.
    pub(super) fn other_sign(&self) -> &'static str {
        match self.fork.standing.has_lost() {
            _ if self.is_split() => "■",
            true => "✗",
            false => "□",
        }
    }

    /// The captions of the active chain and of the other branch.
    pub(super) fn captions(&self) -> [Caption; 2] {
        let mut active = self.fork.active_caption();
        let mut other = self.fork.other_caption();
        if self.is_split() {
            active.state = format!("the active chain of {}", list(&self.on_active));
            other.state = format!("the other branch: active on {}", list(&self.on_other));
        }
        [active, other]
    }

    /// Why the nodes follow the one side or the other, and who has seen both.
    pub(super) fn reasons(&self) -> Vec<String> {
        let reason = match self.fork.standing {
            _ if !self.is_split() => self.fork.reason(),
            BranchStatus::EqualWork => {
                "Both have equal work, so each node stays on the one that it had first. The next block decides.".into()
            }
            _ => "Both can still win. When the sides meet, all nodes follow the chain with the most work.".into(),
        };

        let mut reasons = vec![reason];
        if !self.seen_by.is_empty() {
            reasons.push(format!("Seen by {}.", list(&self.seen_by)));
        } else if self.is_split() {
            reasons.push("No node has seen both sides.".to_owned());
        }
        if !self.is_split() && !self.on_other.is_empty() {
            reasons.push(format!("The other branch is still active on {}.", list(&self.on_other)));
        }
        reasons
    }

    /// The sentences after the list of payments. Only a node that has both sides can compare their payments.
    pub(super) fn remarks(&self) -> Vec<String> {
        let is_unread = self.fork.unread_blocks == self.fork.other.length;
        if self.is_split() && is_unread { Vec::new() } else { self.fork.remarks() }
    }
}
