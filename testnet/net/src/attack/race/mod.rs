//! Carries out each step of [`double_spend`](super::double_spend) on real nodes, in the order of that story.
//! [`RaceState::due`] says when a step is due, as it does for the simulated nodes of the playground.
//!
//! The theory needs a sharp start and a sharp end. So all miners pause while the attacker pays, and again while she
//! publishes or gives up: see `pause.rs`.

mod hashes;
mod pause;

use std::cmp::Reverse;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_present::human::HashRate;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::units::FeeRate;
use tally_process::files::FileLock;
use tally_rpc::client::Client;
use tally_testnet_core::attack::{
    AttackersNode, Chains, PUBLISHING_PAUSE_SECONDS, PaymentStatus, RaceState, Step, Terms,
};
use tally_testnet_core::crowd;
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::words::percent;

use super::merchant::WalletSync;
use super::nodes::{Attacker, AttackersDir, Honest, Tip, longest_disconnected};
use super::outcome::Outcome;
use super::payments::{Payments, SignedPayment};
use super::reporter::{AttackReporter, CallRoom};
use super::screen::AttackScreen;
use crate::files::{Error, Layout, PEOPLE};
use crate::network::{Programs, Settings, State, Wallet, rules};
use crate::terminal::Interrupts;
use crate::testnet::progress::Wait;
use hashes::HashCounts;

/// A node's miner includes a new transaction within half a second, also while it is paused.
const TEMPLATE_DELAY: Duration = Duration::from_millis(600);

/// How long the honest nodes may disagree without coming closer.
const AGREEMENT_LIMIT: Duration = Duration::from_secs(30);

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
    /// Called many times a second. An error ends the attack.
    pub look_after: &'a mut dyn FnMut() -> Result<(), Error>,
    pub room: CallRoom<'a>,
    pub terms: Terms,
    /// Whether the control room says when each phase begins.
    pub steps: bool,
}

/// Both sides of a running attack. Dropping it stops the attacker's node, and ends a pause.
pub(super) struct Race<'a, 'r> {
    context: &'r mut AttackContext<'a>,
    reporter: &'r mut AttackReporter<'a>,
    settings: Settings,
    params: Params,
    /// The honest nodes as they ran at the start.
    processes: State,
    honest: Honest,
    /// Held while all miners should pause. Its file is in the attacker's directory, so it is dropped first.
    pause_lock: Option<FileLock>,
    attacker: Attacker,
    /// The hash rates at full pace, in H/s.
    honest_rate: f64,
    attacker_rate: f64,
    hashes_at_start: Option<HashCounts>,
    is_racing: bool,
    /// Whether the honest miners have followed the pause. The attacker's miner works exactly when they do.
    are_miners_paused: bool,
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
        context: &'r mut AttackContext<'a>,
        dir: AttackersDir,
        reporter: &'r mut AttackReporter<'a>,
    ) -> Result<Race<'a, 'r>, Error> {
        let AttackContext { layout, programs, interrupts, terms, .. } = *context;
        reporter.sync()?;

        let settings = Settings::of_existing(layout)?;
        let params = rules::load(layout)?;
        let processes = State::of_running(layout)?;
        let mut honest = Honest::find(layout, &processes)?;

        // The nodes report their limits at the present pace.
        pause::wait_for_end_of_earlier_pause(context)?;
        let present_rate = honest.hash_rate()?;
        let speed = reporter.pace.speed;
        if present_rate <= 0.0 || speed <= 0.0 {
            return Err(Error::NobodyMines { dir: layout.dir().to_owned() });
        }
        let honest_rate = present_rate / speed;
        let attacker_rate = honest_rate * terms.share / (1.0 - terms.share);

        wait_for_agreement(&honest, context)?;
        honest.shorten_time_limits();

        let mut report = |said: LocalizedMessage| {
            context.screen.tell(&said.to_string())?;
            reporter.now.narration.tell(said);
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

        Ok(Race {
            shown_lines: reporter.now.narration.story().len(),
            context,
            reporter,
            settings,
            params,
            processes,
            honest,
            pause_lock: None,
            attacker,
            honest_rate,
            attacker_rate,
            hashes_at_start: None,
            is_racing: false,
            are_miners_paused: false,
            honest_tip: None,
            attacker_tip: None,
            paid_at: Instant::now(),
        })
    }

    /// If the wallet has just paid somebody, it may select change that no block contains yet. The attacker's node does
    /// not know that coin, so this waits for the next block.
    pub(super) fn sign_conflicting_payments(&mut self) -> Result<Payments, Error> {
        let wallet = Wallet::of(&self.context.programs.wallet, self.context.layout, PEOPLE[0]);
        let wallet = wallet.by_way_of(&self.processes.nodes, 0);

        let fee_rate = self.honest.block_cap().map(|_| RUSH_HOUR_RATE);

        let end = Instant::now() + COINS_LIMIT;
        loop {
            let payments = Payments::sign(&wallet, &self.settings.bob, fee_rate)?;
            let conflict = std::slice::from_ref(&payments.to_attacker.hex);
            let verdicts = self.attacker.node.read(|client| client.test_mempool_accept(conflict))?;

            // After the time limit the node itself reports the error.
            if verdicts.iter().all(|verdict| verdict.allowed) || Instant::now() >= end {
                return Ok(payments);
            }
            self.supervise()?;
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
        let probability = self.state().probability_by_theory();
        let chance = json!({ "probability": format!("{probability:.4}") });
        // The theory holds if every block has the same target.
        let chance = if self.params.half_life_seconds.is_none() {
            LocalizedMessage::new("story.chance", chance)
        } else {
            LocalizedMessage::new("story.chance-changes", chance)
        };

        // From one half on, an attacker who never gave up would always succeed.
        let limit = json!({ "n": self.context.terms.give_up_at });
        let risk = if self.context.terms.share >= 0.5 {
            LocalizedMessage::new("story.limit", limit)
        } else {
            LocalizedMessage::new("story.limit-minority", limit)
        };

        let values = json!({
            "rate": HashRate::new(self.honest_rate).to_string(),
            "nodes": self.honest.nodes.len(),
            "own": HashRate::new(self.attacker_rate).to_string(),
            "percent": percent(self.context.terms.share),
            "height": self.attacker.node.tip()?.height,
            "chance": chance,
            "risk": risk,
        });
        self.reporter.now.narration.tell(LocalizedMessage::new("story.begin", values));
        self.show()
    }

    /// Pauses the miners at a moment when all honest nodes have the same tip. The attacker's node is disconnected, so
    /// it gets their blocks over RPC.
    pub(super) fn copy_honest_chain_to_attacker(&mut self) -> Result<Tip, Error> {
        loop {
            self.pause_miners()?;
            if let Some(tip) = self.honest.common_tip()? {
                self.attacker.move_to(self.honest.merchants(), &tip)?;
                return Ok(tip);
            }

            // Only a block ends a tie.
            self.resume_miners()?;
            wait_for_agreement(&self.honest, self.context)?;
        }
    }

    pub(super) fn send_to_honest_nodes(&mut self, payment: &SignedPayment) -> Result<(), Error> {
        self.paid_at = Instant::now();
        self.reporter.now.race.note_payment(payment.txid);
        self.honest.send(&payment.hex)
    }

    /// The attacker's miner starts when the pause ends. Both branches are counted from `fork`.
    pub(super) fn start_private_branch(&mut self, fork: &Tip, payments: &Payments) -> Result<(), Error> {
        self.reporter.now.race.start_at(fork.height, fork.hash);
        self.reporter.now.paid(&payments.to_merchant.transaction, &payments.to_attacker.transaction);

        self.hashes_at_start = HashCounts::read(&self.attacker.node, &self.honest);
        self.is_racing = true;
        self.show()?;

        self.context.interrupts.pause(TEMPLATE_DELAY)?;
        self.poll_tips()
    }

    pub(super) fn watch_until_payment_is_confirmed(&mut self) -> Result<Step, Error> {
        self.watch_until_step_is_due()
    }

    pub(super) fn ship_goods(&mut self) -> Result<(), Error> {
        self.reporter.now.ship();
        self.show()
    }

    /// If she leads, the miners stay paused, so that she still leads when her blocks arrive.
    pub(super) fn watch_until_attacker_leads(&mut self) -> Result<Step, Error> {
        while self.watch_until_step_is_due()? == Step::Publish {
            // The merchant's wallet must see the payment before the reorg removes it.
            self.pause_miners()?;
            self.sync_merchants_wallet()?;

            self.poll_tips()?;
            if self.state().due() == Step::Publish {
                return Ok(Step::Publish);
            }
        }
        Ok(Step::GiveUp)
    }

    /// Follows both branches until a step is due, and the lecturer has allowed its phase. A last block may come while a
    /// pause begins, so the question is repeated during the pause.
    fn watch_until_step_is_due(&mut self) -> Result<Step, Error> {
        loop {
            let step = self.state().due();
            match step.phase() {
                Some(next) if self.reporter.now.pacing.allows(next) || !self.has_lecturer() => {
                    self.reporter.now.pacing.allow(next);
                    return Ok(step);
                }
                None if step == Step::Wait => {
                    self.resume_miners()?;
                    self.context.interrupts.pause(POLL_EVERY)?;
                }
                _ if !self.reporter.now.pacing.is_paused => self.pause_miners()?,
                Some(next) => self.wait_for_lecturer(next)?,
                None => return Ok(step),
            }
            self.poll_tips()?;
        }
    }

    /// Publishes the attacker's branch: her node offers it to its peers, as every node would.
    pub(super) fn reconnect_attacker(&mut self) -> Result<(), Error> {
        self.reporter.now.publish();
        self.show()?;
        self.attacker.link(&self.honest)
    }

    /// The attacker's branch wins, unless a miner that cannot be paused has found a block. After a tie, the race goes
    /// on in public.
    pub(super) fn wait_until_one_branch_wins(&mut self) -> Result<(), Error> {
        let resume_at = Instant::now() + Duration::from_secs(PUBLISHING_PAUSE_SECONDS);
        loop {
            self.poll_tips()?;
            if self.state().due() == Step::Judge {
                return Ok(());
            }

            if Instant::now() >= resume_at {
                self.resume_miners()?;
            }
            self.context.interrupts.pause(POLL_EVERY)?;
        }
    }

    /// Ends the race, and asks the merchant's node which of the two payments its chain contains.
    pub(super) fn stop_and_get_verdict(&mut self, payments: &Payments) -> Result<Outcome, Error> {
        let seconds = self.paid_at.elapsed().as_secs_f64();
        self.is_racing = false;
        self.update_attackers_miner()?;
        let measured_share = self.measure_share();
        self.reporter.now.race.note_measured_share(measured_share);

        self.wait_for_last_blocks()?;
        self.poll_tips()?;

        let node = self.honest.merchants();
        let payment = payments.to_merchant.txid;
        let conflict = payments.to_attacker.txid;
        let double_spent = node.status_of(&payment, &conflict)? == PaymentStatus::Replaced;
        let tips = node.read(Client::chain_tips)?;
        let asked = node.name.clone();

        // This sync writes the loss into the wallet's file. So far only its cache knows the payment.
        if double_spent {
            self.sync_merchants_wallet()?;
        }
        self.resume_miners()?;

        let gave_up = self.state().is_private();
        let fork = self.state().fork_height().unwrap_or_default();
        let reorg_depth = double_spent.then(|| longest_disconnected(&tips, fork));
        let verdict = self.reporter.now.conclude(&asked, reorg_depth, seconds, &self.params);

        self.show_last_screen()?;

        let state = self.state();
        Ok(Outcome { verdict, terms: state.terms(), gave_up, shipped: state.has_shipped(), payment, conflict, asked })
    }

    /// Ends a race that was interrupted or has failed, and finds out what became of the merchant's payment.
    pub(super) fn abandon(mut self) -> PaymentStatus {
        // Her node may be publishing, which would change the answer.
        self.attacker.stop();
        self.honest.shorten_merchants_time_limit();

        let Some(payment) = self.state().payment() else {
            return PaymentStatus::NotSent;
        };
        let conflict = self.state().conflict().unwrap_or_default();
        let status = self.honest.merchants().status_of(&payment, &conflict).unwrap_or(PaymentStatus::Unknown);

        if status == PaymentStatus::Replaced {
            // Only another interrupt makes this fail.
            let _ = self.sync_merchants_wallet();
        }
        status
    }
}

/// What all steps share: polling the nodes, and showing the race.
impl Race<'_, '_> {
    fn state(&self) -> &RaceState {
        &self.reporter.now.race
    }

    /// Updates the state from the tips of both branches, and shows it. Before and after the race it only supervises.
    fn poll_tips(&mut self) -> Result<(), Error> {
        self.supervise()?;
        let (Some(fork), Some(payment)) = (self.state().fork_height(), self.state().payment()) else {
            return Ok(());
        };
        if self.state().is_finished() {
            return Ok(());
        }

        let mut chains = self.state().chains().clone();
        let honest_tip = self.poll_honest_nodes(&payment, &mut chains)?;

        let attacker_tip = self.attacker.node.tip()?;
        if self.attacker_tip.replace(attacker_tip) != Some(attacker_tip) {
            chains.blocks = self.attacker.blocks_above(fork, &attacker_tip, &chains.blocks)?;
            chains.work = attacker_tip.work;
        }

        chains.published = match self.state().blocks().first() {
            Some(first) if !self.state().is_private() => self.honest.have_branch(first, chains.blocks.last())?,
            _ => Some(false),
        };

        self.reporter.now.race.see(chains);
        if !self.state().has_begun() {
            self.move_fork(&honest_tip)?;
        }
        self.show()
    }

    /// Returns the tip of the merchant's node.
    fn poll_honest_nodes(&mut self, payment: &Txid, chains: &mut Chains) -> Result<Tip, Error> {
        // The confirmations belong to a tip only if no block has come between the questions.
        let node = self.honest.merchants();
        let mut tip = node.tip()?;
        while self.honest_tip.replace(tip) != Some(tip) {
            chains.honest = (tip.height, tip.work);
            chains.confirmations = node.confirmations(payment)?;
            tip = node.tip()?;
        }

        // She decides only during a pause, so the other nodes are not asked at other times.
        let tips = if self.reporter.now.pacing.is_paused { self.honest.tips()? } else { vec![tip] };
        for tip in tips {
            chains.add_honest_tip(tip.height, tip.work);
        }
        Ok(tip)
    }

    fn measure_share(&self) -> Option<f64> {
        let hashes = HashCounts::read(&self.attacker.node, &self.honest)?;
        hashes.attackers_share_since(self.hashes_at_start.as_ref()?, self.honest_rate)
    }

    fn sync_merchants_wallet(&self) -> Result<(), Error> {
        let sync = WalletSync::start(&self.context.programs.wallet, self.context.layout, &self.processes.nodes);
        while !sync.is_over() {
            self.context.interrupts.pause(POLL_EVERY)?;
        }
        Ok(())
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
            self.reporter.now.race.start_at(tip.height, tip.hash);
        }
        Ok(())
    }

    /// Follows the pace of the control room. Fails if a program that the race needs has ended.
    fn supervise(&mut self) -> Result<(), Error> {
        (self.context.look_after)()?;
        self.attacker.check()?;

        self.reporter.sync()?;

        // An owner that was suspended begins the pause late.
        if self.pause_lock.is_some() && !self.are_miners_paused {
            self.are_miners_paused = self.honest.merchants().is_paused()?;
        }
        self.update_attackers_miner()
    }

    fn show(&mut self) -> Result<(), Error> {
        if self.reporter.has_changed() {
            self.reporter.sync()?;
        }

        let now = &self.reporter.now;
        let new_lines = &now.narration.story()[self.shown_lines..];
        self.shown_lines = now.narration.story().len();
        self.context.screen.show(now, new_lines)
    }
}

/// Waits until the honest nodes are at one tip. If the network is partitioned, the attacker's links would heal it, and
/// half of the miners would not take part in the race.
fn wait_for_agreement(honest: &Honest, context: &mut AttackContext<'_>) -> Result<(), Error> {
    let mut wait = Wait::start_at(Reverse(honest.spread()), AGREEMENT_LIMIT);
    while honest.common_tip()?.is_none() {
        if wait.has_stalled(Instant::now(), || Reverse(honest.spread())) {
            let missing = "the nodes do not agree on a tip: are links cut?".to_owned();
            return Err(context.layout.not_in_sync(wait.elapsed(), missing));
        }
        (context.look_after)()?;
        context.interrupts.pause(ASK_EVERY)?;
    }
    Ok(())
}
