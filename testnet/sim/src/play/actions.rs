//! What somebody can do in a world, and how each action is carried out.

use serde_json::json;
use tally_primitives::deployment::DeploymentState;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::{Amount, Height};
use tally_stage::topology::node_name;

use crate::network::Link;
use crate::play::mining::memo_of;
use crate::play::settings::{MAX_SHARE, within};
use crate::play::{Play, Refusal, story};
use crate::world::news::What;

/// Something that the user does. Nodes and people are counted from 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// A node finds a block now.
    Mine { node: usize },
    /// Somebody pays somebody else.
    Pay {
        from: usize,
        to: usize,
        amount: Amount,
        /// The node that gets the payment first. `None`: the payer's home node.
        node: Option<usize>,
    },
    /// Sets the hash rate of a node, from 0 to [`MAX_SHARE`].
    Share { node: usize, share: u32 },
    /// All miners work at this part of their hash rates, from 0 to 1,000 percent.
    Speed { percent: u32 },
    /// Cuts a link until it is healed.
    Cut { a: usize, b: usize },
    /// Heals a link.
    Heal { a: usize, b: usize },
    /// Heals all links.
    HealAll,
    /// Cuts all links between these nodes and the others.
    Partition { side: Vec<usize> },
    /// Kills a node. It stays down, and keeps what it has stored.
    Kill { node: usize },
    /// Starts a node that is down.
    Start { node: usize },
    /// Ends a node without the newest rules, and starts it again with them.
    Upgrade { node: usize },
    /// A node finds a block now that breaks the newest rule.
    MineWrong { node: usize },
    /// Starts a 51 % attack by the first person on the second one.
    Attack {
        /// The attacker's share of the whole hash rate, from 1 to 95 percent.
        share_percent: u32,
        /// Confirmations that the merchant waits for, up to 20.
        confirmations: u32,
        /// Whether all miners pause before each phase until [`Action::GoOn`].
        steps: bool,
    },
    /// Lets the attack continue with its next phase.
    GoOn,
    /// Ends the 51 % attack.
    StopAttack,
    /// Starts a selfish pool with this share of the whole hash rate, from 1 to 95 percent.
    Selfish { share_percent: u32 },
    /// Ends the selfish pool.
    StopSelfish,
    /// Surrounds a node with peers of an attacker.
    Eclipse { victim: usize },
    /// Lets the surrounded node find honest peers again.
    EndEclipse,
}

/// Links are pairs of nodes, the lower one first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Done {
    Mined { hash: BlockHash, height: Height },
    Paid { txid: Txid, fee: Amount },
    Cut { links: Vec<(usize, usize)> },
    Healed { links: Vec<(usize, usize)> },
    Changed,
}

/// Actions of a story. They take memory, and nobody does so much.
const MAX_ACTIONS: usize = 10_000;

const MAX_SPEED_PERCENT: u32 = 1_000;

impl Play {
    /// Carries out an action and notes it in the story. If it is refused, the world is as it was.
    pub(super) fn carry_out(&mut self, action: Action) -> Result<Done, Refusal> {
        if self.story.actions.len() >= MAX_ACTIONS {
            return Err(Refusal::new("refusal.actions", json!({ "max": MAX_ACTIONS })).with_hint("hint.new-network"));
        }
        let done = self.try_action(&action)?;
        let words = story::write_action(&action, self.settings().people);
        self.world.log.note(self.world.now, 0, "act", words.as_bytes());
        self.story.actions.push((self.now_ms(), action));
        Ok(done)
    }

    fn try_action(&mut self, action: &Action) -> Result<Done, Refusal> {
        match *action {
            Action::Mine { node } => self.mine(node),
            Action::Pay { from, to, amount, node } => self.pay(from, to, amount, node),
            Action::Share { node, share } => self.set_share(node, share),
            Action::Speed { percent } => self.set_speed(percent),
            Action::Cut { a, b } => Ok(self.cut(vec![self.link(a, b)?])),
            Action::Heal { a, b } => Ok(self.heal(vec![self.link(a, b)?])),
            Action::HealAll => Ok(self.heal(self.cut.iter().copied().collect())),
            Action::Partition { ref side } => self.partition(side),
            Action::Kill { node } => self.kill(node),
            Action::Start { node } => self.start(node),
            Action::Upgrade { node } => self.upgrade(node),
            Action::MineWrong { node } => self.mine_wrong(node),
            Action::Attack { share_percent, confirmations, steps } => {
                self.start_attack(share_percent, confirmations, steps)
            }
            Action::GoOn => self.go_on(),
            Action::StopAttack => self.stop_attack(),
            Action::Selfish { share_percent } => self.start_selfish(share_percent),
            Action::StopSelfish => self.stop_selfish(),
            Action::Eclipse { victim } => self.start_eclipse(victim),
            Action::EndEclipse => self.end_eclipse(),
        }
    }

    pub(super) fn known(&self, node: usize) -> Result<(), Refusal> {
        let nodes = self.settings().nodes;
        if node < nodes { Ok(()) } else { Err(no_such_node(node, nodes)) }
    }

    fn mine(&mut self, node: usize) -> Result<Done, Refusal> {
        self.running(node)?;
        let (hash, height) = self.find_block(node).ok_or_else(|| node_down(node))?;
        Ok(Done::Mined { hash, height })
    }

    /// A host finds a block now. An attacker's coinbase names nobody.
    pub(super) fn find_block(&mut self, host: usize) -> Option<(BlockHash, Height)> {
        let rewards = self.people.last()?.lock;
        let memo = if host < self.settings().nodes { memo_of(host) } else { Vec::new() };
        self.world.find_block_on(host, rewards, &memo)
    }

    fn set_share(&mut self, node: usize, share: u32) -> Result<Done, Refusal> {
        self.known(node)?;
        within("range.hash-rate", share.into(), 0, MAX_SHARE.into())?;
        self.mining.check_share(node, share)?;
        self.mining.shares[node] = share;
        self.mining.change(&mut self.world);
        Ok(Done::Changed)
    }

    fn set_speed(&mut self, percent: u32) -> Result<Done, Refusal> {
        within("range.speed", percent.into(), 0, MAX_SPEED_PERCENT.into())?;
        self.mining.check(self.mining.honest(), percent)?;
        self.mining.speed_percent = percent;
        self.mining.change(&mut self.world);
        Ok(Done::Changed)
    }

    fn link(&self, a: usize, b: usize) -> Result<Link, Refusal> {
        self.known(a)?;
        self.known(b)?;
        let link = (a.max(b), a.min(b));
        let missing = || Refusal::new("refusal.link", json!({ "a": node_name(a), "b": node_name(b) }));
        self.links.contains(&link).then_some(link).ok_or_else(missing)
    }

    fn cut(&mut self, mut links: Vec<Link>) -> Done {
        links.retain(|link| self.cut.insert(*link));
        for link in &links {
            self.world.cut_line(*link);
            self.world.tell(What::Cut { a: link.1, b: link.0, cut: true });
        }
        Done::Cut { links: in_order(links) }
    }

    fn heal(&mut self, mut links: Vec<Link>) -> Done {
        links.retain(|link| self.cut.remove(link));
        for link in &links {
            // An attacker who surrounds one of the two nodes does not let them find each other.
            if !self.is_surrounded(*link) {
                self.world.heal_line(*link);
            }
            self.world.tell(What::Cut { a: link.1, b: link.0, cut: false });
        }
        Done::Healed { links: in_order(links) }
    }

    fn partition(&mut self, side: &[usize]) -> Result<Done, Refusal> {
        side.iter().try_for_each(|node| self.known(*node))?;
        let is_between = |(a, b): &Link| side.contains(a) != side.contains(b);
        let between: Vec<Link> = self.links.iter().copied().filter(is_between).collect();
        if between.is_empty() { Err(Refusal::plain("refusal.one-side")) } else { Ok(self.cut(between)) }
    }

    fn kill(&mut self, node: usize) -> Result<Done, Refusal> {
        self.running(node)?;
        self.world.kill(node);
        self.mining.change(&mut self.world);
        Ok(Done::Changed)
    }

    fn start(&mut self, node: usize) -> Result<Done, Refusal> {
        self.known(node)?;
        if self.world.node(node).is_some() {
            return Err(Refusal::about("refusal.runs", &node_name(node)));
        }
        self.world.start(node);
        self.call_again(node);
        self.mining.change(&mut self.world);
        Ok(Done::Changed)
    }

    /// The others may have called a node in vain for long, and would pause before the next call.
    fn call_again(&mut self, node: usize) {
        for link in self.links.clone().into_iter().filter(|(_, called)| *called == node) {
            self.world.call_again(link);
        }
    }

    fn upgrade(&mut self, node: usize) -> Result<Done, Refusal> {
        self.check_old_rules(node)?;
        self.world.adopt(node, self.world.params().clone());
        self.call_again(node);
        self.mining.change(&mut self.world);
        Ok(Done::Changed)
    }

    fn mine_wrong(&mut self, node: usize) -> Result<Done, Refusal> {
        self.check_old_rules(node)?;
        let applies = |host: usize| {
            let deployments = self.world.node(host)?.chain().deployments();
            deployments.first().map(|(_, status)| status.state == DeploymentState::Active)
        };
        if !(0..self.settings().nodes).any(|host| applies(host) == Some(true)) {
            return Err(Refusal::plain("refusal.rules-wait"));
        }
        let rewards = self.people.last().map(|miner| miner.lock).ok_or_else(nobody_mines)?;
        let found = self.world.find_block_with(node, rewards, &memo_of(node), true);
        let (hash, height) = found.ok_or_else(|| node_down(node))?;
        Ok(Done::Mined { hash, height })
    }

    /// Fails unless the node runs and lacks the newest rules.
    fn check_old_rules(&self, node: usize) -> Result<(), Refusal> {
        self.running(node)?;
        let is_new = self.world.hosts()[node].params.deployments == self.world.params().deployments;
        if is_new { Err(Refusal::about("refusal.new-rules", &node_name(node))) } else { Ok(()) }
    }
}

pub fn no_such_node(node: usize, nodes: usize) -> Refusal {
    Refusal::new("refusal.node", json!({ "number": node + 1, "nodes": nodes }))
}

pub fn node_down(node: usize) -> Refusal {
    Refusal::about("refusal.down", &node_name(node)).with_hint("hint.start-node")
}

pub(super) fn nobody_mines() -> Refusal {
    Refusal::plain("refusal.nobody-mines").with_hint("hint.let-mine")
}

/// Sorted pairs of nodes, the lower one first.
fn in_order(links: Vec<Link>) -> Vec<(usize, usize)> {
    let mut pairs: Vec<(usize, usize)> = links.into_iter().map(|(caller, called)| (called, caller)).collect();
    pairs.sort_unstable();
    pairs
}
