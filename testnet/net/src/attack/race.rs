//! Carries out the attack on real nodes. [`AttackState`](tally_testnet_core::attack::AttackState) says what to do next, as it
//! does for the simulated nodes of the playground.
//!
//! The race needs a sharp start. The payment goes to all honest nodes at the same moment, and the attacker's miner
//! starts at that moment. Miners include a new payment at once, except in the half second after they got new work, so
//! the attack waits for a quiet moment.
//!
//! In a lesson, each phase waits for the lecturer. On a terminal that is Enter, and the race goes on in the meantime.
//! The control room pauses all miners instead.

use std::cmp::Reverse;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::{MAX_ENCODED_SIZE, Transaction};
use tally_rpc::client::Client;
use tally_testnet_core::attack::{AttackersNode, PRICE_TALLY, Phase, Step, Terms};
use tally_testnet_core::languages::Said;

use super::nodes::{Attacker, AttackersDir, Honest, Tip, longest_disconnected};
use super::screen::AttackScreen;
use super::{CallRoom, Outcome, Record};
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

const LOOK_EVERY: Duration = Duration::from_millis(30);

/// Between two questions to the wallet or the nodes before the race.
const ASK_EVERY: Duration = Duration::from_millis(200);

pub struct Setting<'a> {
    pub layout: &'a Layout,
    pub programs: &'a Programs,
    pub interrupts: &'a Interrupts,
    pub screen: &'a mut AttackScreen,
    /// Looks after the honest network, if the attack has started it.
    pub look_after: &'a mut dyn FnMut() -> Result<(), Error>,
    pub room: CallRoom<'a>,
    pub terms: Terms,
    /// Whether the control room says when each phase begins.
    pub steps: bool,
}

/// Attacks. An attack that fails is a result, not an error.
pub fn run(setting: Setting<'_>) -> Result<Outcome, Error> {
    let dir = AttackersDir::take(setting.layout)?;
    let mut record = Record::new(setting.layout, setting.terms, setting.room);
    let result = Race::prepare(setting, dir, &mut record).and_then(Race::run);
    if let Err(error) = &result {
        record.now.end_early(match error {
            Error::Interrupted => json!(Said::plain("story.stopped")),
            other => json!(other.to_string()),
        });
        // The first error matters more than one about the record.
        let _ = record.sync();
    }
    result
}

struct Race<'a, 'r> {
    setting: Setting<'a>,
    record: &'r mut Record<'a>,
    settings: Settings,
    honest: Honest,
    attacker: Attacker,
    payments: Payments,
    /// The attacker's hash rate at full pace, in H/s.
    rate: f64,
    /// The share of that rate at which her miner works.
    speed: f64,
    mines: bool,
    /// The tips of the merchant's node and of the attacker's at the last look.
    honest_tip: Option<Tip>,
    own_tip: Option<Tip>,
    began: Instant,
    /// The lines of the story that people have seen.
    told: usize,
}

impl<'a, 'r> Race<'a, 'r> {
    fn prepare(setting: Setting<'a>, dir: AttackersDir, record: &'r mut Record<'a>) -> Result<Race<'a, 'r>, Error> {
        record.sync()?;
        let settings = Settings::of_existing(setting.layout)?;
        let state = State::of_running(setting.layout)?;
        let honest = Honest::find(setting.layout, &state)?;
        let others_rate = honest.hash_rate()?;
        let speed = record.pace.speed;
        if others_rate <= 0.0 || speed <= 0.0 {
            return Err(Error::NobodyMines { dir: setting.layout.dir().to_owned() });
        }
        // The nodes report their limits at the present pace.
        let others_rate = others_rate / speed;
        let rate = others_rate * setting.terms.share / (1.0 - setting.terms.share);
        wait_for_agreement(&honest, setting.layout, setting.interrupts)?;

        let mut report = |said: Said| {
            setting.screen.tell(&said.to_string())?;
            record.now.tell(Phase::Preparing, said);
            record.sync()
        };
        let mut attacker =
            Attacker::start(setting.layout, dir, setting.programs, &honest, setting.interrupts, &mut report)?;
        attacker.link(&honest)?;
        attacker.follow(&honest, setting.interrupts, &mut report)?;
        let rpc = attacker.node.client.url().to_owned();
        record.now.node = Some(AttackersNode { name: attacker.node.name.clone(), rpc });
        let told = record.now.story.len();

        let wallet = Wallet::of(&setting.programs.wallet, setting.layout, PEOPLE[0]).by_way_of(&state.nodes, 0);
        let payments = sign_payments(&wallet, &settings.bob, &attacker, setting.interrupts)?;
        attacker.cut_off(&honest, setting.interrupts)?;
        attacker.node.ask(|client| client.send_raw_transaction(&payments.conflict.hex))?;
        let mut race = Race {
            setting,
            record,
            settings,
            honest,
            attacker,
            payments,
            rate,
            speed,
            mines: false,
            honest_tip: None,
            own_tip: None,
            began: Instant::now(),
            told,
        };
        race.introduce(others_rate)?;
        Ok(race)
    }

    fn introduce(&mut self, others_rate: f64) -> Result<(), Error> {
        let probability = self.record.now.probability_by_theory;
        let chance = json!({ "probability": format!("{probability:.4}") });
        // The theory holds if every block has the same target.
        let chance = if rules::load(self.setting.layout)?.half_life_seconds.is_none() {
            Said::new("story.chance", chance)
        } else {
            Said::new("story.chance-changes", chance)
        };
        let values = json!({
            "rate": hashes(others_rate),
            "nodes": self.honest.nodes.len(),
            "own": hashes(self.rate),
            "percent": format!("{:.0}", 100.0 * self.setting.terms.share),
            "height": self.attacker.node.tip()?.height,
            "chance": chance,
        });
        let story = Said::new("story.begin", values);
        self.record.now.tell(Phase::Preparing, story);
        self.show()
    }

    fn run(mut self) -> Result<Outcome, Error> {
        loop {
            self.look()?;
            let step = self.record.now.next_step();
            self.show()?;
            match step {
                Step::Wait => self.setting.interrupts.pause(LOOK_EVERY)?,
                Step::Ask(next) => self.ask_for(next)?,
                Step::Pay => self.pay()?,
                Step::Publish => self.attacker.link(&self.honest)?,
                Step::Judge => return self.conclude(),
            }
        }
    }

    fn pay(&mut self) -> Result<(), Error> {
        let fork = self.wait_for_calm()?;
        self.began = Instant::now();
        self.honest.send(&self.payments.payment.hex)?;
        self.mines = true;
        self.mine()?;
        self.record.now.start_at(fork.height, fork.hash);
        self.record.now.paid(&self.payments.payment.transaction, &self.payments.conflict.transaction);
        Ok(())
    }

    /// Waits until all honest nodes have had the same tip for a moment, and the attacker's node has it too.
    fn wait_for_calm(&mut self) -> Result<Tip, Error> {
        let end = Instant::now() + CALM_LIMIT;
        let mut since = Instant::now();
        let mut fork = self.attacker.node.tip()?;
        loop {
            self.check()?;
            if let Some(tip) = self.honest.common_tip()? {
                if tip.hash != fork.hash {
                    self.attacker.move_to(self.honest.merchants(), &tip)?;
                    (fork, since) = (tip, Instant::now());
                }
                if since.elapsed() >= CALM || Instant::now() >= end {
                    return Ok(fork);
                }
            } else if Instant::now() >= end + CALM_LIMIT {
                return Err(no_agreement(self.setting.layout, 2 * CALM_LIMIT));
            }
            self.setting.interrupts.pause(LOOK_EVERY)?;
        }
    }

    /// Looks at both chains, unless the race has not begun or is over.
    fn look(&mut self) -> Result<(), Error> {
        self.check()?;
        let now = &self.record.now;
        let Some(fork) = now.fork_height.filter(|_| now.phase < Phase::Done) else {
            return Ok(());
        };
        let mut chains = now.chains.clone();
        let honest = self.honest.merchants().tip()?;
        if self.honest_tip.replace(honest) != Some(honest) {
            chains.honest = (honest.height, honest.work);
            chains.confirmations = self.honest.merchants().confirmations(&self.payments.payment.txid)?;
        }
        let own = self.attacker.node.tip()?;
        if self.own_tip.replace(own) != Some(own) {
            (chains.blocks, chains.work) = (self.attacker.blocks_above(fork, &own)?, own.work);
        }
        chains.published = match now.blocks.first() {
            Some(first) if now.phase == Phase::Publishing => self.honest.have(first.height, &first.hash)?,
            _ => Some(false),
        };
        self.record.now.see(chains);
        if !self.record.now.has_begun() {
            self.move_start(&honest)?;
        }
        self.show()
    }

    /// An honest block came without the payment. The attacker builds on it when all honest nodes have it: of two blocks
    /// found at the same moment, one will be abandoned.
    fn move_start(&mut self, tip: &Tip) -> Result<(), Error> {
        if self.honest.have(tip.height, &tip.hash)? != Some(true) {
            return Ok(());
        }
        self.attacker.catch_up(self.honest.merchants(), tip)?;
        // If the attacker found a block before this one arrived, her node stays on her own, and the race has begun.
        if self.attacker.node.block_at(tip.height)? == Some(tip.hash) {
            self.record.now.start_at(tip.height, tip.hash);
        }
        Ok(())
    }

    /// Fails if a program that the race needs has ended.
    fn check(&mut self) -> Result<(), Error> {
        (self.setting.look_after)()?;
        self.keep_pace()?;
        self.attacker.check()
    }

    /// Asks an honest node how it ended.
    fn conclude(mut self) -> Result<Outcome, Error> {
        let seconds = self.began.elapsed().as_secs_f64();
        self.mines = false;
        self.attacker.stop_mining();
        let asked = self.honest.merchants();
        let (payment, conflict) = (self.payments.payment.txid, self.payments.conflict.txid);
        let now = &mut self.record.now;
        let gave_up = now.phase < Phase::Publishing;
        now.chains.confirmations = asked.confirmations(&payment)?;
        let double_spent = now.chains.confirmations == 0 && asked.confirmations(&conflict)? > 0;
        let tips = asked.ask(Client::chain_tips)?;
        let replaced = double_spent.then(|| longest_disconnected(&tips, now.fork_height.unwrap_or_default()));
        let verdict = now.conclude(&asked.name, replaced, seconds);
        let asked = asked.name.clone();
        self.show()?;
        self.ask_for(Phase::Done)?;
        let now = &self.record.now;
        Ok(Outcome { verdict, terms: now.terms, gave_up, shipped: now.has_shipped(), payment, conflict, asked })
    }

    fn show(&mut self) -> Result<(), Error> {
        let now = &self.record.now;
        for line in &now.story[self.told..] {
            self.setting.screen.tell(&line.to_string())?;
        }
        self.told = now.story.len();
        if self.record.has_changed() {
            self.record.sync()?;
        }
        self.setting.screen.show(&self.record.now)
    }

    /// In a lesson, waits until somebody says that the next phase may begin.
    fn ask_for(&mut self, next: Phase) -> Result<(), Error> {
        if self.setting.steps {
            return if next == Phase::Done { Ok(()) } else { self.wait_for_the_room(next) };
        }
        let what = match next {
            Phase::Shipped => "Bob ships the goods",
            Phase::Publishing => "Alice publishes her chain",
            Phase::Done => "end, and stop everything that was started",
            _ => "Alice pays Bob, and her miner starts in private",
        };
        if self.setting.screen.ask(what)? {
            while !self.setting.screen.is_answered()? {
                self.look()?;
                self.setting.interrupts.pause(LOOK_EVERY)?;
            }
        }
        self.record.now.allow(next);
        Ok(())
    }

    /// The room pauses the honest miners as soon as it gets `waits_for`.
    fn wait_for_the_room(&mut self, next: Phase) -> Result<(), Error> {
        let before = self.record.pace.steps;
        self.record.now.waits_for = Some(next);
        self.mine()?;
        self.record.sync()?;
        while self.record.pace.steps == before {
            self.look()?;
            self.setting.interrupts.pause(LOOK_EVERY)?;
        }
        self.record.now.allow(next);
        self.record.sync()?;
        self.mine()
    }

    fn keep_pace(&mut self) -> Result<(), Error> {
        self.record.sync()?;
        let before = std::mem::replace(&mut self.speed, self.record.pace.speed);
        if before.total_cmp(&self.speed).is_ne() { self.mine() } else { Ok(()) }
    }

    /// Starts the attacker's miner again at the present pace. Mining has no memory, so this loses nothing.
    fn mine(&mut self) -> Result<(), Error> {
        self.attacker.stop_mining();
        let rate = self.rate * self.speed;
        if !self.mines || self.record.now.waits_for.is_some() || rate <= 0.0 {
            return Ok(());
        }
        let miner = self.setting.programs.miner()?;
        self.attacker.mine(miner, &self.settings.alice, rate)
    }
}

/// Signs both payments. If the wallet has just paid somebody, it may select change that no block contains yet. The
/// attacker's node does not know that coin, so this waits for the next block.
fn sign_payments(
    wallet: &Wallet<'_>,
    merchant: &Address,
    attacker: &Attacker,
    interrupts: &Interrupts,
) -> Result<Payments, Error> {
    let end = Instant::now() + COINS_LIMIT;
    loop {
        let payments = Payments::sign(wallet, merchant)?;
        let conflict = std::slice::from_ref(&payments.conflict.hex);
        let verdicts = attacker.node.ask(|client| client.test_mempool_accept(conflict))?;
        // After the time limit the node itself reports the error.
        if verdicts.iter().all(|verdict| verdict.allowed) || Instant::now() >= end {
            return Ok(payments);
        }
        interrupts.pause(ASK_EVERY)?;
    }
}

/// A hash rate for people, from H/s.
fn hashes(rate: f64) -> String {
    if rate >= 1e6 { format!("{:.2} MH/s", rate / 1e6) } else { format!("{:.0} kH/s", rate / 1e3) }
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

/// A signed transaction that no node knows yet.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Signed {
    txid: Txid,
    hex: String,
    transaction: Transaction,
}

/// Two payments that spend the same coin. A chain can contain only one of them.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Payments {
    /// To the merchant.
    payment: Signed,
    /// Back to the attacker.
    conflict: Signed,
}

impl Payments {
    /// Signs both payments. The wallet selects coins by the amount alone, so the second payment usually spends the same
    /// ones. If it does not, the attacker pays herself everything, and that includes the coin.
    fn sign(wallet: &Wallet<'_>, merchant: &Address) -> Result<Payments, Error> {
        let price = PRICE_TALLY.to_string();
        let payment = Signed::by(wallet, merchant, &price)?;

        // In the explorer, a new address would look like a stranger.
        let input = payment.transaction.inputs.first().ok_or_else(|| dry_run_failed("it has no input".to_owned()))?;
        let own = Address::new(merchant.prefix.clone(), input.witness.policy.hash());
        let conflict = Signed::by(wallet, &own, &price)?;
        let conflict = if payment.conflicts_with(&conflict) { conflict } else { Signed::by(wallet, &own, "max")? };
        if payment.conflicts_with(&conflict) {
            return Ok(Payments { payment, conflict });
        }
        Err(dry_run_failed("it does not spend the same coin twice".to_owned()))
    }
}

impl Signed {
    fn by(wallet: &Wallet<'_>, to: &Address, amount: &str) -> Result<Signed, Error> {
        let answer: Value = wallet
            .ask(&["send", &to.to_string(), amount, "--again", "--dry-run", "--json"])
            .map_err(Error::without_code)?;
        let hex = answer["hex"].as_str().unwrap_or_default().to_owned();
        let transaction: Transaction = encode::decode_hex(&hex, MAX_ENCODED_SIZE)
            .map_err(|error| dry_run_failed(format!("cannot read its transaction: {error}")))?;
        Ok(Signed { txid: transaction.txid(), hex, transaction })
    }

    fn conflicts_with(&self, other: &Signed) -> bool {
        let spends = |coin| other.transaction.inputs.iter().any(|input| input.outpoint == coin);
        self.txid != other.txid && self.transaction.inputs.iter().any(|input| spends(input.outpoint))
    }
}

fn dry_run_failed(reason: String) -> Error {
    Error::Wallet { command: "wallet send --dry-run".to_owned(), reason }
}
