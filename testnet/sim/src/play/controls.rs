//! Which part of a [`Play`] carries out each action, and how the names in a control become the numbers in an action.

use serde::Deserialize;
use serde_json::json;
use tally_primitives::deployment::DeploymentState;
use tally_primitives::hash::BlockHash;
use tally_primitives::miner_name::MinerName;
use tally_primitives::units::Height;
use tally_testnet_core::controls::{self, read_amount};
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::node_name;

use crate::network::Link;
use crate::play::Play;
use crate::play::actions::Field::{Flag, MaybeNode, Money, Node, Nodes, Number, Percent, Person};
use crate::play::actions::{Action, Done, no_such_node, nobody_mines, node_down, outside, percent, translate};
use crate::play::history::memo_of;
use crate::play::settings::{MAX_SHARE, within};
use crate::world::news::What;

const MAX_SPEED_PERCENT: u32 = 1_000;

impl Play {
    /// The action for a control, exactly as a link would contain it.
    pub fn with_numbers(&self, control: &controls::Action) -> Result<Action, Refusal> {
        translate(&json!(control), |field, value| {
            let (text, part) = (value.as_str().unwrap_or_default(), value.as_f64().unwrap_or_default());
            Ok(match field {
                Node | MaybeNode | Nodes => json!(self.node_called(text)?),
                Person => json!(self.person_called(text)?),
                Money => json!(read_amount(text)?.short()),
                Percent(what) if !(0.0..=1.0).contains(&part) => return Err(outside(what, 0, 1)),
                Percent(_) => json!(f64::from(percent(part)) / 100.0),
                Number(_) | Flag => value.clone(),
            })
        })
    }

    /// The control for an action.
    pub fn with_names(&self, action: &Action) -> Result<controls::Action, Refusal> {
        translate(&json!(action), |field, value| {
            let place = usize::deserialize(value).unwrap_or_default();
            Ok(match field {
                Node | MaybeNode | Nodes => json!(self.name_of(place)),
                Person => json!(self.people.get(place).map_or("?", |person| person.name)),
                _ => value.clone(),
            })
        })
    }

    fn node_called(&self, name: &str) -> Result<usize, Refusal> {
        let nodes = self.settings().nodes;
        let number = name.strip_prefix("node-").and_then(|number| number.parse::<usize>().ok());
        let node = number.and_then(|number| number.checked_sub(1)).filter(|node| *node < nodes);
        node.ok_or_else(|| Refusal::new("refusal.node-name", json!({ "name": format!("{name:?}"), "nodes": nodes })))
    }

    pub fn person_called(&self, name: &str) -> Result<usize, Refusal> {
        self.people.iter().position(|person| person.name == name).ok_or_else(|| {
            let known: Vec<&str> = self.people.iter().map(|person| person.name).collect();
            Refusal::new("refusal.person-name", json!({ "name": format!("{name:?}"), "known": known.join(", ") }))
        })
    }
}

impl Play {
    /// Carries out an action and records it. If it is refused, the world is as it was.
    pub(super) fn carry_out(&mut self, action: Action) -> Result<Done, Refusal> {
        self.recorder.check_capacity()?;
        let done = self.dispatch(&action)?;
        self.recorder.record(&mut self.world, action);
        Ok(done)
    }

    fn dispatch(&mut self, action: &Action) -> Result<Done, Refusal> {
        match *action {
            Action::Mine { node, blocks: None } => self.mine(node),
            Action::Pay { from, to, ref amount, node } => self.pay(from, to, read_amount(amount)?, node),
            Action::Share { node, share } => self.set_share(node, share),
            Action::Speed { factor } => self.set_speed(percent(factor)),
            Action::Cut { a, b } => Ok(self.cut(vec![self.link(a, b)?])),
            Action::Heal { a: Some(a), b: Some(b) } => Ok(self.heal(vec![self.link(a, b)?])),
            Action::Heal { a: None, b: None } => Ok(self.heal(self.cut.iter().copied().collect())),
            Action::Partition { ref side } => self.partition(side),
            Action::Kill { node } => self.kill(node),
            Action::Start { node } => self.start(node),
            Action::Upgrade { node } => self.upgrade(node),
            Action::MineWrong { node } => self.mine_wrong(node),
            Action::Attack { share, confirmations, steps } => self.start_attack(percent(share), confirmations, steps),
            Action::GoOn {} => self.go_on(),
            Action::StopAttack {} => self.stop_attack(),
            Action::Selfish { share } => self.start_selfish(percent(share)),
            Action::StopSelfish {} => self.stop_selfish(),
            Action::Eclipse { node } => self.start_eclipse(node),
            Action::EndEclipse {} => self.end_eclipse(),
            _ => Err(Refusal::plain("refusal.not-simulated")),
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

    /// A host finds a block now. The coinbase of a selfish pool or of an eclipse names nobody.
    pub(super) fn find_block(&mut self, host: usize) -> Option<(BlockHash, Height)> {
        if let Some(alice) = self.double_spender_at(host) {
            let rewards = alice.lock;
            let memo = alice.name.parse::<MinerName>().ok()?.memo_part();
            return self.world.find_block_on(host, rewards, &memo);
        }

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

/// Sorted pairs of nodes, the lower one first.
fn in_order(links: Vec<Link>) -> Vec<(usize, usize)> {
    let mut pairs: Vec<(usize, usize)> = links.into_iter().map(|(caller, called)| (called, caller)).collect();
    pairs.sort_unstable();
    pairs
}
