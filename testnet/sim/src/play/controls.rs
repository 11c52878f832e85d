//! Which part of a [`Play`] carries out each action, and how the names in a control become the numbers in an action.

use serde::Deserialize;
use serde_json::json;
use tally_primitives::deployment::DeploymentState;
use tally_testnet_core::controls::{self, read_amount};
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::node_name;

use crate::play::Play;
use crate::play::actions::Field::{Flag, MaybeNode, Money, Node, Nodes, Number, Percent, Person};
use crate::play::actions::{Action, Done, node_down, outside, percent, translate};
use crate::play::hosts::{check_node, honest_nodes, memo_of, running_node};
use crate::play::people::Order;
use crate::world::World;

impl Play {
    /// Carries out an action and records it. If it is refused, the world is as it was.
    pub(super) fn carry_out(&mut self, action: Action) -> Result<Done, Refusal> {
        self.recorder.check_capacity()?;
        let done = self.dispatch(&action)?;
        self.recorder.record(&mut self.world, action);
        Ok(done)
    }

    fn dispatch(&mut self, action: &Action) -> Result<Done, Refusal> {
        let Play { world, topology, people, mining, attackers, .. } = self;

        match *action {
            Action::Mine { node, blocks: None } => self.mine(node),
            Action::MineWrong { node } => self.mine_wrong(node),
            Action::Share { node, share } => changed(mining.set_share(world, node, share)),
            Action::Speed { factor } => changed(mining.set_speed(world, percent(factor))),

            Action::Pay { from, to, ref amount, node, fee_rate: None, confirm_within: None } => {
                people.pay(world, &Order::new(from, to, read_amount(amount)?), node)
            }

            Action::Cut { a, b } => topology.cut(world, a, b),
            Action::Partition { ref side } => topology.partition(world, side),
            Action::Heal { a: Some(a), b: Some(b) } => topology.heal(world, a, b),
            Action::Heal { a: None, b: None } => Ok(topology.heal_all(world)),

            Action::Kill { node } => self.kill(node),
            Action::Start { node } => self.start(node),
            Action::Upgrade { node } => self.upgrade(node),

            Action::Attack { share, confirmations, steps } => {
                changed(attackers.start_race(world, mining, people, percent(share), confirmations, steps))
            }
            Action::GoOn {} => changed(attackers.resume_race(world, mining, people)),
            Action::StopAttack {} => changed(attackers.stop_race(world, mining, people)),
            Action::Selfish { share } => changed(attackers.start_selfish(world, mining, percent(share))),
            Action::StopSelfish {} => changed(attackers.stop_selfish(world, mining)),
            Action::Eclipse { node } => changed(attackers.start_eclipse(world, mining, people, topology, node)),
            Action::EndEclipse {} => changed(attackers.stop_eclipse(world, mining, topology)),

            _ => Err(Refusal::plain("refusal.not-simulated")),
        }
    }

    fn mine(&mut self, node: usize) -> Result<Done, Refusal> {
        running_node(&self.world, node)?;

        let (hash, height) = self.find_block(node).ok_or_else(|| node_down(node))?;
        Ok(Done::Mined { hash, height })
    }

    /// A node with the old rules mines a block that breaks the new ones.
    fn mine_wrong(&mut self, node: usize) -> Result<Done, Refusal> {
        check_old_rules(&self.world, node)?;
        if !are_new_rules_active(&self.world) {
            return Err(Refusal::plain("refusal.rules-wait"));
        }

        let found = self.world.find_block_with(node, self.people.miner().lock, &memo_of(node), true);
        let (hash, height) = found.ok_or_else(|| node_down(node))?;
        Ok(Done::Mined { hash, height })
    }

    fn kill(&mut self, node: usize) -> Result<Done, Refusal> {
        running_node(&self.world, node)?;

        self.world.kill(node);
        self.mining.reschedule(&mut self.world);
        Ok(Done::Changed)
    }

    fn start(&mut self, node: usize) -> Result<Done, Refusal> {
        check_node(&self.world, node)?;
        if self.world.node(node).is_some() {
            return Err(Refusal::about("refusal.runs", &node_name(node)));
        }

        self.world.start(node);
        self.topology.redial(&mut self.world, node);
        self.mining.reschedule(&mut self.world);
        Ok(Done::Changed)
    }

    fn upgrade(&mut self, node: usize) -> Result<Done, Refusal> {
        check_old_rules(&self.world, node)?;

        self.world.adopt(node, self.world.params().clone());
        self.topology.redial(&mut self.world, node);
        self.mining.reschedule(&mut self.world);
        Ok(Done::Changed)
    }
}

/// The result of an action that returns no details.
fn changed(result: Result<(), Refusal>) -> Result<Done, Refusal> {
    result.map(|()| Done::Changed)
}

/// Fails unless the node runs and lacks the newest rules.
fn check_old_rules(world: &World, node: usize) -> Result<(), Refusal> {
    let is_new = running_node(world, node)?.chain().params().deployments == world.params().deployments;
    if is_new { Err(Refusal::about("refusal.new-rules", &node_name(node))) } else { Ok(()) }
}

/// Whether any node of the network enforces the newest rules.
fn are_new_rules_active(world: &World) -> bool {
    honest_nodes(world).into_iter().filter_map(|node| world.node(node)).any(|node| {
        let deployments = node.chain().deployments();
        deployments.first().is_some_and(|(_, status)| status.state == DeploymentState::Active)
    })
}

impl Play {
    /// The action for a control, exactly as a link would contain it.
    pub fn with_numbers(&self, control: &controls::Action) -> Result<Action, Refusal> {
        translate(&json!(control), |field, value| {
            let text = value.as_str().unwrap_or_default();
            let part = value.as_f64().unwrap_or_default();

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
            let index = usize::deserialize(value).unwrap_or_default();
            Ok(match field {
                Node | MaybeNode | Nodes => json!(self.name_of(index)),
                Person => json!(self.people().get(index).map_or("?", |person| person.name)),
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
        self.people.index_of(name)
    }
}
