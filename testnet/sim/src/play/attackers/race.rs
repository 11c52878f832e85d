//! The 51 % attack on simulated nodes. The race in [`AttackState`] says which step is due, as it does for the real
//! nodes of `testnet attack`.

use serde_json::json;
use tally_node_core::node::Node;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::units::Height;
use tally_testnet_core::attack::formula::{probability, terms};
use tally_testnet_core::attack::{
    AttackState, AttackersNode, Chains, PUBLISHING_PAUSE_SECONDS, PaymentStatus, Phase, PrivateBlock, Step,
};
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::refusal::Refusal;

use crate::events::VirtualTime;
use crate::play::attackers::chains::{blocks_above, confirmations, copy_missing_blocks, private_blocks};
use crate::play::attackers::double_spend::{ATTACKER, DoubleSpend, MERCHANT};
use crate::play::hosts::{attacker_peers, date_ms, honest_nodes, name_of, running_node, spare_host};
use crate::play::mining::Mining;
use crate::play::people::People;
use crate::play::settings::within;
use crate::world::World;
use crate::world::news::{Alarm, What};

const MAX_CONFIRMATIONS: u32 = 20;

/// The time between two polls whether all honest nodes have the same tip, before the attack can begin.
const POLL_MICROS: u64 = 200_000;

/// The attacker polls for a minute before she abandons the attack.
const MAX_POLLS: u32 = 300;

/// How long the honest nodes may take to get her chain.
const PUBLISH_MICROS: u64 = 120_000_000;

const PUBLISHING_PAUSE_MICROS: u64 = PUBLISHING_PAUSE_SECONDS * 1_000_000;

#[derive(Debug)]
pub(super) struct Race {
    /// What a stage shows.
    shown: AttackState,
    share_percent: u32,
    /// When this alarm rings, [`Race::advance`] is called.
    alarm: Alarm,
    polls: u32,
    paid_at: VirtualTime,
    published_at: Option<VirtualTime>,
    is_over: bool,
}

impl Race {
    /// Fails if the merchant would wait for too many confirmations, or if the attacker cannot pay him.
    pub fn check_can_start(world: &World, people: &People, confirmations: u32) -> Result<(), Refusal> {
        within("range.confirmations", confirmations.into(), 0, MAX_CONFIRMATIONS.into())?;
        DoubleSpend::sign(world, people, MERCHANT, merchant_node(world, people))?;
        Ok(())
    }

    pub fn new(world: &World, share_percent: u32, confirmations: u32, steps: bool, alarm: Alarm) -> Race {
        let terms = terms(f64::from(share_percent) / 100.0, confirmations, None);
        let mut shown = AttackState::new(terms, probability(&terms), date_ms(world.now().as_millis()));
        if !steps {
            shown.pacing.allow(Phase::Done);
        }
        shown.node = Some(AttackersNode { name: name_of(world, attacker_host(world)), rpc: String::new() });
        shown.narration.tell(LocalizedMessage::new("story.attacker", json!({ "percent": share_percent })));

        Race { shown, share_percent, alarm, polls: 0, paid_at: world.now(), published_at: None, is_over: false }
    }

    pub fn shown(&self) -> &AttackState {
        &self.shown
    }

    pub fn is_over(&self) -> bool {
        self.is_over
    }

    /// Looks at the chains, and takes the next step of the attack if one is due.
    pub fn advance(&mut self, world: &mut World, mining: &mut Mining, people: &People) {
        self.observe_chains(world, people);
        if self.shown.pacing.waits_for.is_none() {
            self.take_due_step(world, mining, people);
        }
    }

    fn take_due_step(&mut self, world: &mut World, mining: &mut Mining, people: &People) {
        let step = self.shown.race.due();
        if let Some(next) = step.phase()
            && !self.shown.pacing.allows(next)
        {
            self.shown.pacing.waits_for = Some(next);
            self.set_paused(world, mining, true);
            return;
        }

        match step {
            Step::Wait => {
                let undecided_for = self.published_at.map_or(0, |at| world.now().micros_since(at));
                if undecided_for >= PUBLISH_MICROS {
                    self.conclude(world, people);
                } else if undecided_for >= PUBLISHING_PAUSE_MICROS && self.shown.pacing.is_paused {
                    self.set_paused(world, mining, false);
                }
            }
            Step::Pay => self.pay_when_in_sync(world, mining, people),
            Step::Ship => {
                self.shown.ship();
                // The attacker may already lead, or be too far behind.
                self.take_due_step(world, mining, people);
            }
            Step::Publish => self.publish(world, mining),
            Step::GiveUp | Step::Judge => self.conclude(world, people),
        }
    }

    /// Allows the phase for which the attack waits. Fails if it does not wait.
    pub fn resume(&mut self, world: &mut World, mining: &mut Mining) -> Result<(), Refusal> {
        let phase = self.shown.pacing.waits_for.ok_or(Refusal::plain("refusal.no-wait"))?;

        self.shown.pacing.allow(phase);
        self.set_paused(world, mining, false);
        Ok(())
    }

    /// Ends the attack without a verdict.
    pub fn abort(&mut self, world: &World, people: &People, reason: &LocalizedMessage) {
        let status = self.payment_status(world, people);

        self.shown.end_early(json!(reason));
        self.shown.narration.tell_payment(status);
        self.is_over = true;
    }

    /// While an attack waits for the lecturer or publishes, all miners pause.
    fn set_paused(&mut self, world: &mut World, mining: &mut Mining, is_paused: bool) {
        self.shown.pacing.is_paused = is_paused;
        mining.set_paused(world, is_paused);

        // While nobody mines, nothing else would tell that the attack waits.
        world.tell(What::Attackers);
    }

    /// The attack begins when all honest nodes have the same tip. Otherwise some of them would not take part in the
    /// race.
    fn pay_when_in_sync(&mut self, world: &mut World, mining: &mut Mining, people: &People) {
        let tips: Vec<Option<BlockHash>> = honest_nodes(world).into_iter().map(|node| world.tip(node)).collect();
        let is_in_sync = tips.windows(2).all(|pair| pair[0] == pair[1]);

        if is_in_sync && world.node(merchant_node(world, people)).is_some() {
            match self.pay_merchant(world, mining, people) {
                // A merchant who waits for no confirmation ships at once.
                Ok(()) => self.advance(world, mining, people),
                Err(refusal) => self.abort(world, people, &refusal.said()),
            }
            return;
        }

        self.polls += 1;
        if self.polls > MAX_POLLS {
            self.abort(world, people, &LocalizedMessage::plain("story.no-tip"));
        } else {
            world.set_alarm(POLL_MICROS, self.alarm);
        }
    }

    /// The honest nodes get the payment. The attacker's node has no peers, and mines the conflicting transaction.
    fn pay_merchant(&mut self, world: &mut World, mining: &mut Mining, people: &People) -> Result<(), Refusal> {
        let merchant = merchant_node(world, people);
        let attacker = attacker_host(world);
        let double_spend = DoubleSpend::sign(world, people, MERCHANT, merchant)?;

        world.start_copy(attacker, merchant, &[]);
        world.hand_in(attacker, double_spend.conflict.clone());
        for node in honest_nodes(world) {
            world.hand_in(node, double_spend.payment.clone());
        }
        double_spend.report(world, merchant, attacker);

        let fork = running_node(world, merchant)?.chain().tip();
        self.paid_at = world.now();
        self.shown.race.start_at(fork.height, fork.hash);
        self.shown.paid(&double_spend.payment, &double_spend.conflict);

        mining.add_attacker(world, attacker, self.share_percent);
        Ok(())
    }

    fn observe_chains(&mut self, world: &mut World, people: &People) {
        let Some(chains) = self.read_chains(world, people) else { return };
        let merchant = merchant_node(world, people);
        let attacker = attacker_host(world);

        world.follow([merchant, attacker]);
        self.shown.race.see(chains);

        // An honest block may come without the payment, from a node that was down when the attacker paid. She builds on
        // that block.
        if !self.shown.race.has_begun() {
            copy_missing_blocks(world, merchant, attacker);
            if let Some(node) = world.node(attacker) {
                let tip = node.chain().tip();
                self.shown.race.start_at(tip.height, tip.hash);
            }
        }
    }

    /// `None` before the payment, and while the merchant's or the attacker's node is down.
    fn read_chains(&self, world: &World, people: &People) -> Option<Chains> {
        let fork = self.shown.race.fork_height()?;
        let payment = self.shown.race.payment()?;
        let merchant = merchant_node(world, people);
        let honest = world.node(merchant)?;
        let attacker = world.node(attacker_host(world))?;

        let blocks = attacker_blocks(world, people, fork);
        let published = if is_active(honest, self.shown.race.blocks().first()) {
            // Her node stops after the verdict, so that must wait for her last block.
            is_active(honest, blocks.last()).then_some(true)
        } else {
            Some(false)
        };

        let mut chains = Chains {
            honest: (honest.chain().tip().height, honest.chain().tip().work),
            confirmations: confirmations(world, merchant, &payment, fork),
            blocks,
            work: attacker.chain().tip().work,
            published,
            ..Chains::default()
        };
        for node in honest_nodes(world).into_iter().filter_map(|node| world.node(node)) {
            chains.add_honest_tip(node.chain().tip().height, node.chain().tip().work);
        }
        Some(chains)
    }

    /// The attacker's node connects to honest ones, which then switch to the chain with more work.
    fn publish(&mut self, world: &mut World, mining: &mut Mining) {
        self.shown.publish();
        self.set_paused(world, mining, true);

        for node in attacker_peers(world) {
            world.call_again((attacker_host(world), node));
        }
        self.published_at = Some(world.now());

        world.set_alarm(PUBLISHING_PAUSE_MICROS, self.alarm);
        world.set_alarm(PUBLISH_MICROS, self.alarm);
    }

    /// Ends the attack with a verdict, by what the merchant's node sees.
    fn conclude(&mut self, world: &World, people: &People) {
        let race = &self.shown.race;
        let (Some(fork), Some(conflict)) = (race.fork_height(), race.conflict()) else {
            return;
        };

        let merchant = merchant_node(world, people);
        let replaced = (confirmations(world, merchant, &conflict, fork) > 0).then_some(race.honest_blocks());
        let took_ms = world.now().micros_since(self.paid_at) / 1_000;

        self.shown.conclude(&name_of(world, merchant), replaced, took_ms as f64 / 1_000.0, world.params());
        self.is_over = true;
    }

    fn payment_status(&self, world: &World, people: &People) -> PaymentStatus {
        let race = &self.shown.race;
        let (Some(fork), Some(payment), Some(conflict)) = (race.fork_height(), race.payment(), race.conflict()) else {
            return PaymentStatus::NotSent;
        };

        // Her branch spreads from any node that has it.
        if honest_nodes(world).into_iter().any(|node| confirmations(world, node, &conflict, fork) > 0) {
            return PaymentStatus::Replaced;
        }

        let merchant = merchant_node(world, people);
        match confirmations(world, merchant, &payment, fork) {
            0 if world.node(merchant).is_some_and(|node| node.mempool().contains(&payment)) => PaymentStatus::InMempool,
            0 => PaymentStatus::Unknown,
            confirmations => PaymentStatus::Confirmed(confirmations),
        }
    }
}

/// The host on which the attacker mines her branch.
pub(super) fn attacker_host(world: &World) -> usize {
    spare_host(world, 0)
}

/// The node that the merchant asks: his home node, or another one while that is down.
fn merchant_node(world: &World, people: &People) -> usize {
    let home = people.all()[MERCHANT].home;
    let honest = honest_nodes(world);
    if honest.contains(&home) { home } else { honest.first().copied().unwrap_or(home) }
}

/// The attacker's blocks above the fork. After she has published, her node's chain may contain blocks of others too.
fn attacker_blocks(world: &World, people: &People, fork: Height) -> Vec<PrivateBlock> {
    let host = attacker_host(world);

    let mut hashes = blocks_above(world, host, fork);
    hashes.retain(|hash| reward_lock(world, host, hash) == Some(people.all()[ATTACKER].lock));
    private_blocks(world, host, hashes)
}

/// The lock that a block's coinbase pays.
fn reward_lock(world: &World, host: usize, hash: &BlockHash) -> Option<LockHash> {
    Some(world.body(host, hash)?.transactions.first()?.outputs.first()?.lock)
}

fn is_active(node: &Node, block: Option<&PrivateBlock>) -> bool {
    block.is_some_and(|block| node.chain().is_active(&block.hash))
}
