//! Carries out each step of [`double_spend`](super::double_spend) on real nodes, in the order of that story.
//! [`AttackState`] decides when a step is due, as it does for the simulated nodes of the playground.
//!
//! The race needs a sharp start. The payment goes to all honest nodes at the same moment, and the attacker's miner
//! starts at that moment. Miners include a new payment at once, except in the half second after they got new work, so
//! the attack waits for a quiet moment.
//!
//! In a lesson, each phase waits for the lecturer. On a terminal that is Enter, and the race goes on in the meantime.
//! The control room pauses all miners instead.

use std::cmp::Reverse;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_primitives::human::HashRate;
use tally_primitives::params::Params;
use tally_primitives::units::FeeRate;
use tally_rpc::client::Client;
use tally_testnet_core::attack::{AttackState, AttackersNode, Phase, Terms};
use tally_testnet_core::crowd;
use tally_testnet_core::languages::Said;

use super::merchant::MerchantsWallet;
use super::nodes::{Attacker, AttackersDir, Honest, Tip, longest_disconnected};
use super::outcome::Outcome;
use super::payments::{Payments, SignedPayment};
use super::reporter::{AttackReporter, CallRoom};
use super::screen::AttackScreen;
use crate::files::{Error, Layout, PEOPLE};
use crate::network::{Programs, Settings, State, Wallet, rules};
use crate::terminal::Interrupts;
use crate::testnet::progress::Wait;

/// After this time on the same tip all miners include new payments at once.
const CALM: Duration = Duration::from_millis(600);

/// How long to wait for such a moment. Where blocks come too fast for it, any moment will do.
const CALM_LIMIT: Duration = Duration::from_secs(30);

/// How long the attacker's coins may take to get into a block.
const COINS_LIMIT: Duration = Duration::from_secs(60);

/// The race needs each payment in the first block of its branch. This rate outbids the crowd, also if the payment must
/// pay for an unconfirmed parent.
const RUSH_HOUR_RATE: FeeRate = FeeRate::from_notches_per_byte(3 * crowd::HIGHEST_RATE);

const POLL_EVERY: Duration = Duration::from_millis(30);

/// Between two questions to the wallet or the nodes before the race.
const ASK_EVERY: Duration = Duration::from_millis(200);

/// What an attack needs from its caller.
pub struct AttackContext<'a> {
    /// The directory of the running network.
    pub layout: &'a Layout,
    pub programs: &'a Programs,
    pub interrupts: &'a Interrupts,
    pub screen: &'a mut AttackScreen,
    /// Supervises the honest nodes, unless another process does. Its error ends the attack.
    pub look_after: &'a mut dyn FnMut() -> Result<(), Error>,
    pub room: CallRoom<'a>,
    pub terms: Terms,
    /// Whether the control room says when each phase begins.
    pub steps: bool,
}

/// What the attacker does after a stretch of the race.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Continue,
    GiveUp,
}

/// Both sides of a running attack. Dropping it stops the attacker's node and her miner.
pub(super) struct Race<'a, 'r> {
    context: AttackContext<'a>,
    reporter: &'r mut AttackReporter<'a>,
    settings: Settings,
    params: Params,
    /// The honest nodes as they ran at the start.
    processes: State,
    honest: Honest,
    attacker: Attacker,
    /// `None` in a series. Waiting for the wallet would lower the attacker's chance a little, and a series measures it.
    merchants_wallet: Option<MerchantsWallet>,
    /// The hash rates at full pace, in H/s.
    honest_rate: f64,
    attacker_rate: f64,
    /// The share of her rate at which the attacker's miner works.
    speed: f64,
    is_racing: bool,
    /// The tips of the merchant's node and of the attacker's at the last poll.
    honest_tip: Option<Tip>,
    attacker_tip: Option<Tip>,
    paid_at: Instant,
    /// How many lines of the story the screen has shown.
    shown_lines: usize,
}

impl<'a, 'r> Race<'a, 'r> {
    /// Starts the attacker's node, and returns when it has the chain of the honest nodes.
    pub(super) fn prepare(
        context: AttackContext<'a>,
        dir: AttackersDir,
        reporter: &'r mut AttackReporter<'a>,
    ) -> Result<Race<'a, 'r>, Error> {
        let AttackContext { layout, programs, interrupts, terms, .. } = context;
        reporter.sync()?;

        let settings = Settings::of_existing(layout)?;
        let params = rules::load(layout)?;
        let processes = State::of_running(layout)?;
        let honest = Honest::find(layout, &processes)?;

        // The nodes report their limits at the present pace.
        let present_rate = honest.hash_rate()?;
        let speed = reporter.pace.speed;
        if present_rate <= 0.0 || speed <= 0.0 {
            return Err(Error::NobodyMines { dir: layout.dir().to_owned() });
        }
        let honest_rate = present_rate / speed;
        let attacker_rate = honest_rate * terms.share / (1.0 - terms.share);

        wait_for_agreement(&honest, layout, interrupts)?;

        let mut report = |said: Said| {
            context.screen.tell(&said.to_string())?;
            reporter.now.tell(Phase::Preparing, said);
            reporter.sync()
        };
        let mut attacker = Attacker::start(layout, dir, programs, &honest, interrupts, &mut report)?;
        // With larger blocks than the others, she would earn other fees than they do.
        if let Some(cap) = honest.block_cap() {
            attacker.node.ask(|client| client.set_block_cap(Some(cap)))?;
        }
        attacker.link(&honest)?;
        attacker.follow(&honest, interrupts, &mut report)?;

        let rpc = attacker.node.client.url().to_owned();
        reporter.now.node = Some(AttackersNode { name: attacker.node.name.clone(), rpc });

        let is_series = context.screen.is_silent();
        let merchants_wallet = (!is_series).then(|| MerchantsWallet::new(&programs.wallet, layout, &processes.nodes));
        Ok(Race {
            shown_lines: reporter.now.story.len(),
            context,
            reporter,
            settings,
            params,
            processes,
            honest,
            attacker,
            merchants_wallet,
            honest_rate,
            attacker_rate,
            speed,
            is_racing: false,
            honest_tip: None,
            attacker_tip: None,
            paid_at: Instant::now(),
        })
    }

    /// If the wallet has just paid somebody, it may select change that no block contains yet. The attacker's node does
    /// not know that coin, so this waits for the next block.
    pub(super) fn sign_conflicting_payments(&self) -> Result<Payments, Error> {
        let wallet = Wallet::of(&self.context.programs.wallet, self.context.layout, PEOPLE[0]);
        let wallet = wallet.by_way_of(&self.processes.nodes, 0);

        let fee_rate = self.honest.block_cap().map(|_| RUSH_HOUR_RATE);

        let end = Instant::now() + COINS_LIMIT;
        loop {
            let payments = Payments::sign(&wallet, &self.settings.bob, fee_rate)?;
            let conflict = std::slice::from_ref(&payments.to_attacker.hex);
            let verdicts = self.attacker.node.ask(|client| client.test_mempool_accept(conflict))?;

            // After the time limit the node itself reports the error.
            if verdicts.iter().all(|verdict| verdict.allowed) || Instant::now() >= end {
                return Ok(payments);
            }
            self.context.interrupts.pause(ASK_EVERY)?;
        }
    }

    pub(super) fn disconnect_attacker(&mut self) -> Result<(), Error> {
        self.attacker.cut_off(&self.honest, self.context.interrupts)
    }

    pub(super) fn send_to_attackers_node(&self, payment: &SignedPayment) -> Result<(), Error> {
        self.attacker.node.ask(|client| client.send_raw_transaction(&payment.hex)).map(drop)
    }

    /// Shows what the attacker plans, the hash rates of both sides, and the probability that she succeeds.
    pub(super) fn show_odds(&mut self) -> Result<(), Error> {
        let probability = self.state().probability_by_theory;
        let chance = json!({ "probability": format!("{probability:.4}") });
        // The theory holds if every block has the same target.
        let chance = if self.params.half_life_seconds.is_none() {
            Said::new("story.chance", chance)
        } else {
            Said::new("story.chance-changes", chance)
        };

        // From one half on, an attacker who never gave up would always succeed.
        let limit = json!({ "n": self.context.terms.give_up_at });
        let risk = if self.context.terms.share >= 0.5 {
            Said::new("story.limit", limit)
        } else {
            Said::new("story.limit-minority", limit)
        };

        let values = json!({
            "rate": HashRate::new(self.honest_rate).to_string(),
            "nodes": self.honest.nodes.len(),
            "own": HashRate::new(self.attacker_rate).to_string(),
            "percent": format!("{:.0}", 100.0 * self.context.terms.share),
            "height": self.attacker.node.tip()?.height,
            "chance": chance,
            "risk": risk,
        });
        self.state_mut().tell(Phase::Preparing, Said::new("story.begin", values));
        self.show()
    }

    /// Waits until all honest nodes have had the same tip for a moment. The attacker's node is disconnected, so it gets
    /// their blocks over RPC.
    pub(super) fn copy_honest_chain_to_attacker(&mut self) -> Result<Tip, Error> {
        let end = Instant::now() + CALM_LIMIT;
        let mut since = Instant::now();
        let mut fork = self.attacker.node.tip()?;

        loop {
            self.supervise()?;
            if let Some(tip) = self.honest.common_tip()? {
                if tip.hash != fork.hash {
                    self.attacker.move_to(self.honest.merchants(), &tip)?;
                    fork = tip;
                    since = Instant::now();
                }
                if since.elapsed() >= CALM || Instant::now() >= end {
                    return Ok(fork);
                }
            } else if Instant::now() >= end + CALM_LIMIT {
                return Err(no_agreement(self.context.layout, 2 * CALM_LIMIT));
            }
            self.context.interrupts.pause(POLL_EVERY)?;
        }
    }

    pub(super) fn send_to_honest_nodes(&mut self, payment: &SignedPayment) -> Result<(), Error> {
        self.paid_at = Instant::now();
        self.honest.send(&payment.hex)
    }

    /// Starts the attacker's miner. Both branches are counted from `fork`.
    pub(super) fn start_private_branch(&mut self, fork: &Tip, payments: &Payments) -> Result<(), Error> {
        self.is_racing = true;
        self.restart_miner()?;

        self.state_mut().start_at(fork.height, fork.hash);
        self.state_mut().paid(&payments.to_merchant.transaction, &payments.to_attacker.transaction);
        self.poll_tips()
    }

    pub(super) fn watch_until_payment_is_confirmed(&mut self) -> Result<Decision, Error> {
        self.watch_until(AttackState::has_enough_confirmations, Phase::Shipped)
    }

    pub(super) fn ship_goods(&mut self) -> Result<(), Error> {
        self.state_mut().ship();
        self.show()
    }

    pub(super) fn watch_until_attacker_has_more_work(&mut self) -> Result<Decision, Error> {
        self.watch_until(AttackState::attacker_has_more_work, Phase::Publishing)
    }

    /// Follows both branches until `is_due` holds and the lecturer has allowed the `next` phase. The attacker may lose
    /// her lead while the lecturer talks, so the condition is tested again afterwards.
    fn watch_until(&mut self, is_due: fn(&AttackState) -> bool, next: Phase) -> Result<Decision, Error> {
        loop {
            // The merchant's wallet must see the payment before the reorg removes it.
            let waits_for_wallet =
                next == Phase::Publishing && self.merchants_wallet.as_ref().is_some_and(MerchantsWallet::is_syncing);

            if is_due(self.state()) && !waits_for_wallet {
                if next <= self.state().allowed {
                    return Ok(Decision::Continue);
                }
                self.wait_for_lecturer(next)?;
            } else if self.state().attacker_is_too_far_behind() {
                return Ok(Decision::GiveUp);
            } else {
                self.context.interrupts.pause(POLL_EVERY)?;
            }
            self.poll_tips()?;
        }
    }

    /// Publishes the attacker's branch: her node offers it to its peers, as every node would.
    pub(super) fn reconnect_attacker(&mut self) -> Result<(), Error> {
        self.state_mut().publish();
        self.show()?;
        self.attacker.link(&self.honest)
    }

    /// Usually the attacker's branch wins. But honest blocks at the last moment may still overtake it.
    pub(super) fn wait_until_one_branch_wins(&mut self) -> Result<(), Error> {
        self.poll_tips()?;
        while !self.state().is_decided() {
            self.context.interrupts.pause(POLL_EVERY)?;
            self.poll_tips()?;
        }
        Ok(())
    }

    /// Ends the race, and asks the merchant's node which of the two payments its chain contains.
    pub(super) fn stop_and_get_verdict(mut self, payments: &Payments) -> Result<Outcome, Error> {
        let seconds = self.paid_at.elapsed().as_secs_f64();
        self.is_racing = false;
        self.attacker.stop_mining();

        let node = self.honest.merchants();
        let payment = payments.to_merchant.txid;
        let conflict = payments.to_attacker.txid;
        let confirmations = node.confirmations(&payment)?;
        let double_spent = confirmations == 0 && node.confirmations(&conflict)? > 0;
        let tips = node.ask(Client::chain_tips)?;
        let asked = node.name.clone();

        // This sync writes the loss into the wallet's file. So far only its cache knows the payment.
        if double_spent {
            self.sync_merchants_wallet();
        }

        let state = &mut self.reporter.now;
        let gave_up = state.phase < Phase::Publishing;
        let reorg_depth = double_spent.then(|| longest_disconnected(&tips, state.fork_height.unwrap_or_default()));
        state.chains.confirmations = confirmations;
        let verdict = state.conclude(&asked, reorg_depth, seconds, &self.params);

        self.show()?;
        self.wait_for_lecturer(Phase::Done)?;

        let state = self.state();
        Ok(Outcome { verdict, terms: state.terms, gave_up, shipped: state.has_shipped(), payment, conflict, asked })
    }
}

/// What all steps share: polling the nodes, showing the race, and keeping to the lecturer's pace.
impl Race<'_, '_> {
    fn state(&self) -> &AttackState {
        &self.reporter.now
    }

    fn state_mut(&mut self) -> &mut AttackState {
        &mut self.reporter.now
    }

    /// Updates the state from the tips of both branches, and shows it. Before and after the race it only supervises.
    fn poll_tips(&mut self) -> Result<(), Error> {
        self.supervise()?;
        let AttackState { fork_height: Some(fork), payment: Some(payment), phase, .. } = *self.state() else {
            return Ok(());
        };
        if phase == Phase::Done {
            return Ok(());
        }

        let mut chains = self.state().chains.clone();
        let honest_tip = self.honest.merchants().tip()?;
        if self.honest_tip.replace(honest_tip) != Some(honest_tip) {
            chains.honest = (honest_tip.height, honest_tip.work);
            chains.confirmations = self.honest.merchants().confirmations(&payment)?;
        }

        let attacker_tip = self.attacker.node.tip()?;
        if self.attacker_tip.replace(attacker_tip) != Some(attacker_tip) {
            chains.blocks = self.attacker.blocks_above(fork, &attacker_tip)?;
            chains.work = attacker_tip.work;
        }

        chains.published = match self.state().blocks.first() {
            Some(first) if phase == Phase::Publishing => self.honest.have(first.height, &first.hash)?,
            _ => Some(false),
        };

        if chains.confirmations > 0 && self.state().confirmations_seen == 0 {
            self.sync_merchants_wallet();
        }

        self.state_mut().see(chains);
        if !self.state().has_begun() {
            self.move_fork(&honest_tip)?;
        }
        self.show()
    }

    fn sync_merchants_wallet(&mut self) {
        if let Some(wallet) = &mut self.merchants_wallet {
            wallet.start_sync();
        }
    }

    /// An honest block came without the payment. The attacker builds on it when all honest nodes have it: of two blocks
    /// found at the same moment, one will be abandoned.
    fn move_fork(&mut self, tip: &Tip) -> Result<(), Error> {
        if self.honest.have(tip.height, &tip.hash)? != Some(true) {
            return Ok(());
        }

        self.attacker.catch_up(self.honest.merchants(), tip)?;
        // If the attacker found a block before this one arrived, her node stays on her own, and the race has begun.
        if self.attacker.node.block_at(tip.height)? == Some(tip.hash) {
            self.state_mut().start_at(tip.height, tip.hash);
        }
        Ok(())
    }

    /// Follows the pace of the control room. Fails if a program that the race needs has ended.
    fn supervise(&mut self) -> Result<(), Error> {
        (self.context.look_after)()?;

        self.reporter.sync()?;
        let before = std::mem::replace(&mut self.speed, self.reporter.pace.speed);
        if before.total_cmp(&self.speed).is_ne() {
            self.restart_miner()?;
        }

        self.attacker.check()
    }

    fn show(&mut self) -> Result<(), Error> {
        let story = &self.reporter.now.story;
        for line in &story[self.shown_lines..] {
            self.context.screen.tell(&line.to_string())?;
        }
        self.shown_lines = story.len();

        if self.reporter.has_changed() {
            self.reporter.sync()?;
        }
        self.context.screen.show(&self.reporter.now)
    }

    /// In a lesson, waits until somebody says that the next phase may begin.
    pub(super) fn wait_for_lecturer(&mut self, next: Phase) -> Result<(), Error> {
        if self.context.steps {
            return if next == Phase::Done { Ok(()) } else { self.wait_for_control_room(next) };
        }

        let what = match next {
            Phase::Shipped => "Bob ships the goods",
            Phase::Publishing => "Alice publishes her chain",
            Phase::Done => "end, and stop everything that was started",
            _ => "Alice pays Bob, and her miner starts in private",
        };
        if self.context.screen.ask(what)? {
            while !self.context.screen.is_answered()? {
                self.poll_tips()?;
                self.context.interrupts.pause(POLL_EVERY)?;
            }
        }

        self.state_mut().allow(next);
        Ok(())
    }

    /// The room pauses the honest miners as soon as it gets `waits_for`.
    fn wait_for_control_room(&mut self, next: Phase) -> Result<(), Error> {
        let before = self.reporter.pace.steps;
        self.state_mut().waits_for = Some(next);
        self.restart_miner()?;
        self.reporter.sync()?;

        while self.reporter.pace.steps == before {
            self.poll_tips()?;
            self.context.interrupts.pause(POLL_EVERY)?;
        }

        self.state_mut().allow(next);
        self.reporter.sync()?;
        self.restart_miner()
    }

    /// Stops the attacker's miner, and starts it at the present pace unless the race is paused. Mining has no memory,
    /// so this loses nothing.
    fn restart_miner(&mut self) -> Result<(), Error> {
        self.attacker.stop_mining();

        let rate = self.attacker_rate * self.speed;
        if !self.is_racing || self.state().is_waiting() || rate <= 0.0 {
            return Ok(());
        }
        self.attacker.mine(self.context.programs.miner()?, &self.settings.alice, rate)
    }
}

/// Waits until the honest nodes are at one tip. If the network is partitioned, the attacker's links would heal it, and
/// half of the miners would not take part in the race.
fn wait_for_agreement(honest: &Honest, layout: &Layout, interrupts: &Interrupts) -> Result<(), Error> {
    let mut wait = Wait::start_at(Reverse(honest.spread()), CALM_LIMIT);
    while honest.common_tip()?.is_none() {
        if wait.has_stalled(Instant::now(), || Reverse(honest.spread())) {
            return Err(no_agreement(layout, wait.elapsed()));
        }
        interrupts.pause(ASK_EVERY)?;
    }
    Ok(())
}

fn no_agreement(layout: &Layout, waited: Duration) -> Error {
    layout.not_in_sync(waited, "the nodes do not agree on a tip: are links cut?".to_owned())
}

#[expect(deprecated, reason = "released paths keep working")]
pub use super::deprecated::{Setting, run};
