//! The state of a network: whether its nodes agree, and whether blocks come. `up`, `status`, `tally show`, a waiting
//! wallet and the page all show these sentences.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;

use crate::languages::LocalizedMessage;
use crate::topology::{Link, node_name};

/// Nodes are named by their index, which starts at 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NetworkState {
    pub agreement: Agreement,
    pub mining: Mining,
    /// Nodes that do not run.
    pub down: Vec<usize>,
    /// Nodes that run, but do not answer.
    pub silent: Vec<usize>,
    /// Those of both kinds that fail again and again, each with its last reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub failing: BTreeMap<usize, String>,
    pub cut_links: usize,
    /// Nodes that run a program of the user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub own_programs: Vec<usize>,
    /// Nodes on which `setban` keeps all others out, each with the banned address.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub banning: BTreeMap<usize, String>,
    /// How long the nodes' miners need for a block on average, in milliseconds, if that is far from the spacing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pace_ms: Option<u64>,
}

/// How the chains of the nodes that answer relate to each other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Agreement {
    #[default]
    NoAnswer,
    InSync(Group),
    /// No message can pass between the sides.
    Split {
        sides: Vec<Group>,
    },
    /// The branches have equal work. Each node stays with the one that it saw first.
    Tied {
        branches: Vec<Group>,
    },
    /// Some nodes lack blocks of the chain with the most work, which has this height.
    CatchingUp {
        behind: Vec<usize>,
        height: Height,
    },
    /// Some nodes follow blocks that others refuse. No amount of work changes that verdict.
    Refused {
        branches: Vec<RefusedBranch>,
    },
}

/// In place of a rule: the refusers were told that the block is invalid.
pub const INVALIDATED: &str = "invalidateblock";

/// A branch, named by its block that breaks a rule of the `refusers`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedBranch {
    pub hash: BlockHash,
    pub height: Height,
    /// Such as `BLK-06`, or [`INVALIDATED`].
    pub rule: String,
    pub reason: String,
    pub refusers: Vec<usize>,
    pub followers: Vec<usize>,
    /// Whether it has more work than the chain of every refuser.
    pub has_more_work: bool,
}

/// Some nodes, and the height of their best chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    pub nodes: Vec<usize>,
    pub height: Height,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Mining {
    /// The network's `state.json` is missing, or does not say it.
    #[default]
    Unknown,
    Running {
        spacing_seconds: u32,
    },
    Slowed {
        percent: usize,
    },
    Paused,
    /// An attack has paused the miners until the user lets it continue.
    HeldByAttack,
    /// The hash rate of all running nodes is 0.
    NoHashRate,
    /// The same, but miners can connect by Stratum.
    OnlyStratum,
    /// The machine's clock was put back, and the nodes would refuse every new block.
    ChainAheadOfClock,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeStatus {
    Down,
    Silent,
    At(Tip),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tip {
    pub hash: BlockHash,
    pub height: Height,
    pub work: Work,
}

/// One fact about a network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sentence {
    pub said: LocalizedMessage,
    /// The subcommand of `testnet` that helps, such as `speed 1`.
    pub command: Option<String>,
}

impl NetworkState {
    pub fn new(nodes: &[NodeStatus], open_links: &[Link], cut_links: usize, mining: Mining) -> NetworkState {
        let with = |status| (0..nodes.len()).filter(|index| nodes[*index] == status).collect();
        let agreement = Agreement::of(nodes, open_links);

        NetworkState {
            agreement,
            mining,
            down: with(NodeStatus::Down),
            silent: with(NodeStatus::Silent),
            failing: BTreeMap::new(),
            cut_links,
            own_programs: Vec::new(),
            banning: BTreeMap::new(),
            pace_ms: None,
        }
    }

    pub fn refused(&self) -> &[RefusedBranch] {
        match &self.agreement {
            Agreement::Refused { branches } => branches,
            _ => &[],
        }
    }

    /// Whether blocks can come without a command of the user.
    pub fn can_mine(&self) -> bool {
        let is_idle = matches!(
            self.mining,
            Mining::Paused | Mining::HeldByAttack | Mining::NoHashRate | Mining::ChainAheadOfClock
        );
        !is_idle && self.agreement != Agreement::NoAnswer
    }

    /// The headline, and then everything that is unusual.
    pub fn sentences(&self) -> Vec<Sentence> {
        let mut sentences = match self.refused() {
            [] => vec![self.headline()],
            branches => branches.iter().flat_map(RefusedBranch::sentences).collect(),
        };
        sentences.extend(self.about_miners());
        // Nobody would guess this cause, so it comes first.
        if self.mining == Mining::ChainAheadOfClock {
            sentences.rotate_right(1);
        }

        if let Some((first, address)) = self.banning.first_key_value() {
            let nodes = Vec::from_iter(self.banning.keys().copied());
            let remove = format!("rpc setban {address} remove --node {}", first + 1);
            sentences.push(Sentence::new("condition.banning", listed(&nodes)).with_command(&remove));
        }
        if let Some(first) = self.own_programs.first() {
            let restart = format!("restart {}", node_name(*first));
            sentences.push(Sentence::new("condition.own-program", listed(&self.own_programs)).with_command(&restart));
        }
        sentences.extend(self.about_missing_nodes());
        if self.cut_links > 0 && !matches!(self.agreement, Agreement::Split { .. }) {
            sentences.push(Sentence::new("condition.cut", json!({ "count": self.cut_links })).with_command("heal"));
        }
        sentences
    }

    /// The nodes that keep failing, are down, or do not answer.
    fn about_missing_nodes(&self) -> Vec<Sentence> {
        let logs = |node: &usize| format!("logs {}", node_name(*node));
        let others =
            |nodes: &[usize]| Vec::from_iter(nodes.iter().copied().filter(|node| !self.failing.contains_key(node)));
        let mut sentences = Vec::new();

        if let Some((first, reason)) = self.failing.first_key_value() {
            let mut values = listed(&Vec::from_iter(self.failing.keys().copied()));
            values["reason"] = json!(reason);
            sentences.push(Sentence::new("condition.failing", values).with_command(&logs(first)));
        }

        let down = others(&self.down);
        if let Some(first) = down.first() {
            let start = format!("start {}", node_name(*first));
            sentences.push(Sentence::new("condition.down", listed(&down)).with_command(&start));
        }

        let silent = others(&self.silent);
        if let Some(first) = silent.first() {
            sentences.push(Sentence::new("condition.silent", listed(&silent)).with_command(&logs(first)));
        }
        sentences
    }

    /// The sentences in English, each with its command.
    pub fn lines(&self) -> Vec<String> {
        self.sentences().iter().map(Sentence::to_string).collect()
    }

    pub fn headline(&self) -> Sentence {
        let no_answer = || Sentence::new("condition.no-answer", Value::Null);
        match &self.agreement {
            Agreement::NoAnswer => no_answer(),
            Agreement::Refused { branches } => branches.first().map_or_else(no_answer, RefusedBranch::verdict),
            Agreement::InSync(group) => self.in_sync(group),
            Agreement::Split { sides } => {
                let split = Sentence::new("condition.split", json!({ "sides": describe_groups(sides) }));
                // Without a cut link, the cause is a ban, or a node that is down.
                if self.cut_links > 0 { split.with_command("heal") } else { split }
            }
            Agreement::Tied { branches } => {
                let height = branches.iter().map(|branch| branch.height).max();
                let tied = Sentence::new("condition.tied", json!({ "count": branches.len(), "height": height }));
                if self.can_mine() { tied } else { tied.with_command("mine") }
            }
            Agreement::CatchingUp { behind, height } => {
                Sentence::new("condition.catching-up", listed_at(behind, *height))
            }
        }
    }

    fn in_sync(&self, group: &Group) -> Sentence {
        let count = group.nodes.len();
        let height = group.height;

        match (self.mining, self.pace_ms) {
            (Mining::Running { spacing_seconds }, None) => Sentence::new(
                "condition.mining",
                json!({ "count": count, "height": height, "seconds": spacing_seconds }),
            ),
            (Mining::Running { .. }, Some(pace_ms)) => {
                let seconds = if pace_ms % 1_000 == 0 { json!(pace_ms / 1_000) } else { json!(pace_ms as f64 / 1e3) };
                Sentence::new("condition.pace", json!({ "count": count, "height": height, "seconds": seconds }))
            }
            _ => Sentence::new("condition.in-sync", json!({ "count": count, "height": height })),
        }
    }

    /// `None` if the miners work as usual.
    pub fn about_miners(&self) -> Option<Sentence> {
        let plain = |key| Sentence::new(key, Value::Null);
        Some(match self.mining {
            _ if self.agreement == Agreement::NoAnswer => return None,
            Mining::Unknown | Mining::Running { .. } => return None,
            Mining::Slowed { percent } => {
                Sentence::new("condition.slowed", json!({ "percent": percent })).with_command("speed 1")
            }
            Mining::Paused => plain("condition.paused").with_command("speed 1"),
            Mining::HeldByAttack => plain("condition.held"),
            Mining::NoHashRate => plain("condition.no-hash-rate").with_command("mine"),
            Mining::OnlyStratum => plain("condition.only-stratum"),
            Mining::ChainAheadOfClock => plain("condition.clock").with_command("mine"),
        })
    }
}

impl RefusedBranch {
    fn sentences(&self) -> Vec<Sentence> {
        if self.rule == INVALIDATED { vec![self.verdict()] } else { vec![self.verdict(), self.outlook()] }
    }

    /// Who refuses which block, and why.
    pub fn verdict(&self) -> Sentence {
        let Some(first) = self.refusers.first().filter(|_| self.rule == INVALIDATED) else {
            return Sentence::new("condition.refused", self.values());
        };
        let reconsider = format!("rpc reconsiderblock {} --node {}", self.hash, first + 1);
        Sentence::new("condition.invalidated", self.values()).with_command(&reconsider)
    }

    /// The same after a sentence about a follower: "its block".
    pub fn verdict_on_miner(&self) -> Sentence {
        Sentence::new("condition.refused-its", self.values())
    }

    /// What the refusal means for the followers.
    pub fn outlook(&self) -> Sentence {
        let key = if self.has_more_work { "condition.alone-ahead" } else { "condition.alone" };
        Sentence::new(key, json!({ "count": self.followers.len(), "names": self.follower_names() }))
    }

    /// They include all fields, from which the page draws the branch.
    fn values(&self) -> Value {
        let mut values = json!(self);
        values["count"] = json!(self.refusers.len());
        values["numbers"] = listed(&self.refusers)["numbers"].take();
        values["names"] = self.follower_names();
        values
    }

    fn follower_names(&self) -> Value {
        enumerate(&Vec::from_iter(self.followers.iter().copied().map(node_name)))
    }
}

impl Agreement {
    fn of(nodes: &[NodeStatus], open_links: &[Link]) -> Agreement {
        let tip = |index: usize| match nodes.get(index) {
            Some(NodeStatus::At(tip)) => Some(*tip),
            _ => None,
        };
        let best = |indexes: &[usize]| indexes.iter().filter_map(|index| tip(*index)).max_by_key(|tip| tip.work);
        let groups = |lists: Vec<Vec<usize>>| -> Vec<Group> {
            lists.into_iter().filter_map(|nodes| Some(Group { height: best(&nodes)?.height, nodes })).collect()
        };

        let answering: Vec<usize> = (0..nodes.len()).filter(|index| tip(*index).is_some()).collect();
        let Some(Tip { work, height, .. }) = best(&answering) else { return Agreement::NoAnswer };

        let are_linked = |a: usize, b: usize| open_links.contains(&Link { from: a.max(b), to: a.min(b) });
        let sides = groups(components(&answering, are_linked));
        if sides.len() > 1 {
            return Agreement::Split { sides };
        }

        let is_behind = |index: &usize| tip(*index).is_some_and(|tip| tip.work < work);
        let behind: Vec<usize> = answering.iter().copied().filter(is_behind).collect();
        if !behind.is_empty() {
            return Agreement::CatchingUp { behind, height };
        }

        let branches = groups(components(&answering, |a, b| tip(a) == tip(b)));
        if branches.len() > 1 {
            Agreement::Tied { branches }
        } else {
            Agreement::InSync(Group { nodes: answering, height })
        }
    }
}

/// The connected components of a graph, sorted.
pub fn components(nodes: &[usize], are_joined: impl Fn(usize, usize) -> bool) -> Vec<Vec<usize>> {
    let mut all: Vec<Vec<usize>> = Vec::new();
    for &node in nodes {
        let touches = |component: &Vec<usize>| component.iter().any(|other| are_joined(node, *other));
        let (touched, others): (Vec<_>, Vec<_>) = all.into_iter().partition(touches);

        let mut merged = touched.concat();
        merged.push(node);
        merged.sort_unstable();

        all = others;
        all.push(merged);
    }
    all.sort();
    all
}

impl Sentence {
    fn new(key: &'static str, values: Value) -> Sentence {
        Sentence { said: LocalizedMessage::new(key, values), command: None }
    }

    fn with_command(self, command: &str) -> Sentence {
        Sentence { command: Some(command.to_owned()), ..self }
    }
}

impl Display for Sentence {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        match &self.command {
            Some(command) => write!(formatter, "{} `testnet {command}`", self.said),
            None => self.said.fmt(formatter),
        }
    }
}

/// The values of a sentence about nodes: their `count`, and their `numbers`, such as "1, 2 and 4" or "1 to 3".
pub fn listed(nodes: &[usize]) -> Value {
    let numbers: Vec<String> = nodes.iter().map(|index| (index + 1).to_string()).collect();
    let is_range = nodes.windows(2).all(|pair| pair[0] + 1 == pair[1]);
    let text = match &numbers[..] {
        [first, _, .., last] if is_range => {
            json!(LocalizedMessage::new("condition.range", json!({ "first": first, "last": last })))
        }
        _ => enumerate(&numbers),
    };
    json!({ "count": nodes.len(), "numbers": text })
}

/// "a, b and c".
fn enumerate(words: &[String]) -> Value {
    match words.split_last() {
        Some((last, first)) if !first.is_empty() => {
            json!(LocalizedMessage::new("condition.and", json!({ "first": first.join(", "), "last": last })))
        }
        _ => json!(words.concat()),
    }
}

fn listed_at(nodes: &[usize], height: Height) -> Value {
    let mut values = listed(nodes);
    values["height"] = json!(height);
    values
}

/// "nodes 1 and 2 are at block 44, nodes 3 and 4 at 47".
fn describe_groups(groups: &[Group]) -> Option<LocalizedMessage> {
    groups.iter().fold(None, |before, group| {
        let mut values = listed_at(&group.nodes, group.height);
        let Some(before) = before else { return Some(LocalizedMessage::new("condition.first-side", values)) };

        values["before"] = json!(before);
        Some(LocalizedMessage::new("condition.next-side", values))
    })
}

#[cfg(test)]
mod tests;
