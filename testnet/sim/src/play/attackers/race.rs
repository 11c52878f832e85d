//! The 51 % attack on simulated nodes. [`AttackState`] says what to do next, as it does for the real nodes of
//! `testnet attack`.

use serde_json::json;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_testnet_core::attack::formula::{probability, terms};
use tally_testnet_core::attack::{
    AttackState, AttackersNode, Chains, PUBLISHING_PAUSE_SECONDS, PaymentStatus, Phase, PrivateBlock, Step,
};
use tally_testnet_core::languages::LocalizedMessage;

use crate::events::VirtualTime;
use crate::play::attackers::{ATTACKER, Kind, MERCHANT};
use crate::play::hosts::{attacker_peers, honest_nodes, running_node, spare_host};
use crate::play::people::Person;
use crate::play::settings::within;
use crate::play::{Done, Play, Refusal};
use crate::world::news::{Alarm, What};

const MAX_CONFIRMATIONS: u32 = 20;

/// Between two looks whether all honest nodes agree, before the attack can begin.
const LOOK_MICROS: u64 = 200_000;

/// How often she looks before she gives up: for a minute.
const MAX_LOOKS: u32 = 300;

/// How long the honest nodes may take to get her chain.
const PUBLISH_MICROS: u64 = 120_000_000;

const PUBLISHING_PAUSE_MICROS: u64 = PUBLISHING_PAUSE_SECONDS * 1_000_000;

#[derive(Debug)]
pub(in crate::play) struct Race {
    pub shown: AttackState,
    share_percent: u32,
    looks: u32,
    paid_at: VirtualTime,
    published_at: Option<VirtualTime>,
}

impl Play {
    pub(in crate::play) fn start_attack(
        &mut self,
        share_percent: u32,
        confirmations: u32,
        steps: bool,
    ) -> Result<Done, Refusal> {
        self.check_attacker(share_percent)?;
        within("range.confirmations", confirmations.into(), 0, MAX_CONFIRMATIONS.into())?;
        self.sign_twice(MERCHANT, self.merchants())?;
        self.begin_attacking(Kind::Attack);
        let terms = terms(f64::from(share_percent) / 100.0, confirmations, None);
        let mut shown = AttackState::new(terms, probability(&terms), self.date_ms(self.now_ms()));
        if !steps {
            shown.allow(Phase::Done);
        }
        shown.node = Some(AttackersNode { name: self.name_of(spare_host(&self.world, 0)), rpc: String::new() });
        shown.story.push(LocalizedMessage::new("story.attacker", json!({ "percent": share_percent })));
        let paid_at = self.world.now();
        self.attacker.attack = Some(Race { shown, share_percent, looks: 0, paid_at, published_at: None });
        self.continue_race();
        Ok(Done::Changed)
    }

    pub(in crate::play) fn go_on(&mut self) -> Result<Done, Refusal> {
        self.check_at_work(Kind::Attack)?;
        let no_wait = || Refusal::plain("refusal.no-wait");
        let race = self.attacker.attack.as_mut().ok_or_else(no_wait)?;
        race.shown.allow(race.shown.waits_for.ok_or_else(no_wait)?);
        self.hold_miners(false);
        self.continue_race();
        Ok(Done::Changed)
    }

    pub(in crate::play) fn stop_attack(&mut self) -> Result<Done, Refusal> {
        self.check_at_work(Kind::Attack)?;
        self.end_early(&LocalizedMessage::plain("story.stopped"));
        Ok(Done::Changed)
    }

    /// Alice, if this host mines her branch of a 51 % attack.
    pub(in crate::play) fn double_spender_at(&self, host: usize) -> Option<&Person> {
        (self.attacker.at_work == Some(Kind::Attack) && host == spare_host(&self.world, 0))
            .then(|| &self.people()[ATTACKER])
    }

    /// The node that the merchant asks: his home node, or another one while that is down.
    fn merchants(&self) -> usize {
        let home = self.people()[MERCHANT].home;
        let honest = honest_nodes(&self.world);
        if honest.contains(&home) { home } else { honest.first().copied().unwrap_or(home) }
    }

    /// While an attack waits for the lecturer or publishes, all miners pause.
    fn hold_miners(&mut self, held: bool) {
        if let Some(race) = self.attacker.attack.as_mut() {
            race.shown.is_paused = held;
        }

        self.mining.set_paused(&mut self.world, held);
        // While nobody mines, nothing else would tell that the attack waits.
        self.world.tell(What::Attackers);
    }

    pub(super) fn continue_race(&mut self) {
        self.look_at_chains();
        let now = self.world.now();
        let Some(race) = self.attacker.attack.as_mut().filter(|race| race.shown.waits_for.is_none()) else {
            return;
        };
        match race.shown.next_step() {
            Step::Wait => {
                let undecided_for = race.published_at.map_or(0, |at| now.micros_since(at));
                if undecided_for >= PUBLISH_MICROS {
                    self.conclude();
                } else if undecided_for >= PUBLISHING_PAUSE_MICROS && race.shown.is_paused {
                    self.hold_miners(false);
                }
            }
            Step::Ask(next) => {
                race.shown.waits_for = Some(next);
                self.hold_miners(true);
            }
            Step::Pay => self.pay_when_calm(),
            Step::Publish => self.publish(),
            Step::Judge => self.conclude(),
        }
    }

    /// The attack begins when all honest nodes have the same tip. Otherwise some of them would not take part in the
    /// race.
    fn pay_when_calm(&mut self) {
        let tips: Vec<Option<BlockHash>> =
            honest_nodes(&self.world).into_iter().map(|node| self.world.tip(node)).collect();
        let agree = tips.windows(2).all(|pair| pair[0] == pair[1]);
        if agree && self.world.node(self.merchants()).is_some() {
            if let Err(refusal) = self.pay_merchant() {
                self.end_early(&refusal.said());
            }
            return;
        }
        let Some(race) = self.attacker.attack.as_mut() else {
            return;
        };
        race.looks += 1;
        if race.looks > MAX_LOOKS {
            return self.end_early(&LocalizedMessage::plain("story.no-tip"));
        }
        self.world.set_alarm(LOOK_MICROS, Alarm::Attack(self.attacker.turn));
    }

    fn pay_merchant(&mut self) -> Result<(), Refusal> {
        let merchants = self.merchants();
        let both = self.sign_twice(MERCHANT, merchants)?;
        let attacker = spare_host(&self.world, 0);
        self.world.start_copy(attacker, merchants, &[]);
        self.world.hand_in(attacker, both.conflict.clone());
        for node in honest_nodes(&self.world) {
            self.world.hand_in(node, both.payment.clone());
        }
        self.tell_payments(&both, MERCHANT, merchants, attacker);
        let fork = running_node(&self.world, merchants)?.chain().tip();
        let now = self.world.now();
        if let Some(race) = self.attacker.attack.as_mut() {
            race.paid_at = now;
            race.shown.start_at(fork.height, fork.hash);
            race.shown.paid(&both.payment, &both.conflict);
            self.mining.add_attacker(&mut self.world, attacker, race.share_percent);
        }
        // A merchant who waits for no confirmation ships at once.
        self.continue_race();
        Ok(())
    }

    fn look_at_chains(&mut self) {
        let Some(&AttackState { fork_height: Some(fork), payment: Some(payment), ref blocks, .. }) = self.attack()
        else {
            return;
        };
        let (merchants, attacker) = (self.merchants(), spare_host(&self.world, 0));
        let (Some(honest), Some(own)) = (self.world.node(merchants), self.world.node(attacker)) else {
            return;
        };

        // Her node stops after the verdict, so that must wait for her last block.
        let is_active = |block: Option<&PrivateBlock>| block.is_some_and(|block| honest.chain().is_active(&block.hash));
        let hers = self.her_blocks_above(fork);
        let published = if is_active(blocks.first()) { is_active(hers.last()).then_some(true) } else { Some(false) };

        let mut chains = Chains {
            honest: (honest.chain().tip().height, honest.chain().tip().work),
            confirmations: self.confirmations(merchants, &payment, fork),
            blocks: hers,
            work: own.chain().tip().work,
            published,
            ..Chains::default()
        };
        for node in honest_nodes(&self.world).into_iter().filter_map(|node| self.world.node(node)) {
            chains.add_honest_tip(node.chain().tip().height, node.chain().tip().work);
        }

        self.follow([merchants, attacker]);
        let Some(race) = self.attacker.attack.as_mut() else {
            return;
        };
        race.shown.see(chains);
        if !race.shown.has_begun() {
            self.move_start(merchants, attacker);
        }
    }

    /// After she has published, the chain of her node may contain blocks of others too.
    fn her_blocks_above(&self, fork: Height) -> Vec<PrivateBlock> {
        let host = spare_host(&self.world, 0);
        let paid_lock =
            |hash: &BlockHash| Some(self.world.body(host, hash)?.transactions.first()?.outputs.first()?.lock);

        let mut hashes = self.blocks_above(host, fork);
        hashes.retain(|hash| paid_lock(hash) == Some(self.people()[ATTACKER].lock));
        self.private_blocks(host, hashes)
    }

    /// An honest block came without the payment, from a node that was down when it was made. The attacker builds on it.
    fn move_start(&mut self, merchants: usize, attacker: usize) {
        self.pass_on_blocks(merchants, attacker);
        let tip = self.world.node(attacker).map(|node| node.chain().tip());
        if let (Some(tip), Some(race)) = (tip, self.attacker.attack.as_mut()) {
            race.shown.start_at(tip.height, tip.hash);
        }
    }

    /// The attacker's node calls honest ones, which then switch to the chain with more work.
    fn publish(&mut self) {
        self.hold_miners(true);

        let attacker = spare_host(&self.world, 0);
        for node in attacker_peers(&self.world) {
            self.world.call_again((attacker, node));
        }
        let now = self.world.now();
        if let Some(race) = self.attacker.attack.as_mut() {
            race.published_at = Some(now);
        }
        for micros in [PUBLISHING_PAUSE_MICROS, PUBLISH_MICROS] {
            self.world.set_alarm(micros, Alarm::Attack(self.attacker.turn));
        }
    }

    fn conclude(&mut self) {
        let merchants = self.merchants();
        let Some(&AttackState { fork_height: Some(fork), conflict: Some(conflict), honest_blocks, .. }) = self.attack()
        else {
            return;
        };
        let replaced = (self.confirmations(merchants, &conflict, fork) > 0).then_some(honest_blocks);
        let (asked, now) = (self.name_of(merchants), self.world.now());
        if let Some(race) = self.attacker.attack.as_mut() {
            let took_ms = now.micros_since(race.paid_at) / 1_000;
            race.shown.conclude(&asked, replaced, took_ms as f64 / 1_000.0, self.world.params());
        }
        self.end_attacking();
    }

    fn end_early(&mut self, why: &LocalizedMessage) {
        let payment = self.payment_status();
        if let Some(race) = self.attacker.attack.as_mut() {
            race.shown.end_early(json!(why));
            race.shown.tell_payment(payment);
        }
        self.end_attacking();
    }

    fn payment_status(&self) -> PaymentStatus {
        let Some(&AttackState { fork_height: Some(fork), payment: Some(payment), conflict: Some(conflict), .. }) =
            self.attack()
        else {
            return PaymentStatus::NotSent;
        };

        // Her branch spreads from any node that has it.
        if honest_nodes(&self.world).into_iter().any(|node| self.confirmations(node, &conflict, fork) > 0) {
            return PaymentStatus::Replaced;
        }

        let merchants = self.merchants();
        match self.confirmations(merchants, &payment, fork) {
            0 if self.world.node(merchants).is_some_and(|node| node.mempool().contains(&payment)) => {
                PaymentStatus::InMempool
            }
            0 => PaymentStatus::Unknown,
            confirmations => PaymentStatus::Confirmed(confirmations),
        }
    }
}
