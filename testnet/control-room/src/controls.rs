//! Carries out the controls, for the page and for the subcommands.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use tally_kernels::NonceSearch;
use tally_net::attack::Pace;
use tally_net::files::{Error, Kind};
use tally_net::network::saved::restore::{Reply, Request};
use tally_net::nodes::{NOT_FOLLOWED, delay, raw_block};
use tally_net::owner::{Event, Status};
use tally_net::testnet::{self, MiningJob, Outcome, PayOptions, Restore, Testnet};
use tally_present::miner_name::MinerName;
use tally_primitives::block::{Block, Header, MAX_BLOCK_SIZE};
use tally_primitives::encode;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, FilterHash, MerkleRoot, Txid};
use tally_primitives::sync::lock;
use tally_primitives::transaction::{MAX_ENCODED_SIZE, Output, Transaction};
use tally_primitives::units::Amount;
use tally_rpc::client::{Client, ClientError};
use tally_rpc::mining::BlockTemplate;
use tally_testnet_core::answer::{Answer, Verdict};
use tally_testnet_core::attack::AttackState;
use tally_testnet_core::controls::{Action, read_amount};
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::refusal::Refusal;
use tally_ui::model;
use tally_ui::view_model::Parties;

use crate::access::AttackReply;
use crate::attack::{AttackProcess, attack_runs, is_running};
use crate::bump::bump;
use crate::class::Class;
use crate::hub::{Hub, wallet_views};
use crate::rush_hour::RushHour;

pub struct Controls {
    pub net: Arc<Testnet>,
    pub hub: Arc<Hub>,
    pub class: Option<Class>,
    pub attack: AttackProcess,
    pub rush_hour: Arc<RushHour>,
    miner_speed: Mutex<MinerSpeed>,
    /// Locked while they are shown, so that the page gets them in order.
    events: Mutex<Receiver<Event>>,
    /// A `mine` that has answered with a part of its blocks.
    unfinished_mining: Mutex<Option<MiningJob>>,
}

#[derive(Clone, Copy, Debug, Default)]
struct MinerSpeed {
    pace: Pace,
    /// Whether an attack has reported a pause. The page shows it, and the phones follow it. The nodes' miners are
    /// paused by their owner.
    is_held: bool,
    /// Whether that attack waits for the control `go_on`.
    can_go_on: bool,
}

impl MinerSpeed {
    fn current(self) -> f64 {
        if self.is_held { 0.0 } else { self.pace.speed }
    }
}

impl Controls {
    pub fn new(net: &Arc<Testnet>, hub: &Arc<Hub>, class: Option<Class>) -> Arc<Controls> {
        Arc::new(Controls {
            net: Arc::clone(net),
            hub: Arc::clone(hub),
            class,
            attack: AttackProcess::default(),
            rush_hour: RushHour::new(net, hub),
            miner_speed: Mutex::default(),
            events: Mutex::new(net.watch()),
            unfinished_mining: Mutex::default(),
        })
    }

    /// Carries out a control. If there is a class, it takes those that concern its phones.
    pub fn run(&self, action: &Action) -> Result<Outcome, Error> {
        self.hub.note_use();
        let were_cut = Vec::from_iter(self.net.status().desired.cut_links());
        let earlier_warning = if ends_relay(action) { self.net.relay().settle_if_seeded() } else { None };

        let class_answer = self.class.as_ref().and_then(|class| class.control(action));
        let outcome = class_answer.map_or_else(|| self.dispatch(action), |answer| answer.map(Outcome::from));
        self.show_events();

        // Only afterwards, so that the page shows the healed links before the reorg.
        if matches!(action, Action::Heal { .. }) {
            self.net.links().wait_until_connected(&were_cut);
        }

        let Outcome { answer, warning } = outcome?;
        let later_warning = if begins_relay(action) { self.net.relay().settle_if_seeded() } else { None };
        Ok(Outcome { answer, warning: earlier_warning.or(warning).or(later_warning) })
    }

    #[expect(clippy::too_many_lines, reason = "a table with one arm for each control")]
    fn dispatch(&self, action: &Action) -> Result<Outcome, Error> {
        let links = self.net.links();
        let answer = match action {
            Action::Mine { node, blocks } => return self.mine(node, blocks.unwrap_or(1)),
            Action::Pay { from, to, amount, node, fee_rate, confirm_within } => {
                let options = PayOptions {
                    node: node.as_deref(),
                    fee_rate: fee_rate.as_deref(),
                    confirm_within: *confirm_within,
                };
                self.pay(from, to, amount, options)
            }
            Action::Bump { from, txid } => bump(&self.net, from, txid),
            Action::Limit { node, rate } => self.limit(node, *rate),
            Action::Cut { a, b } => Ok(links.cut(&[links.between(a, b)?])),
            Action::Slow { a, b, seconds } => links.slow(links.between(a, b)?, delay(*seconds)?),
            Action::Heal { a: Some(a), b: Some(b) } => Ok(links.heal(&[links.between(a, b)?])),
            Action::Heal { a: None, b: None } => Ok(links.heal_all()),
            Action::Heal { .. } => Err(Refusal::plain("refusal.one-end").into()),
            Action::Partition { side } => self.partition(side),
            Action::Kill { node } => self.net.node(node)?.kill(),
            Action::Start { node } => self.net.node(node)?.start(),
            Action::Restart { node } => self.net.node(node)?.restart(),
            Action::Upgrade { node } => self.net.node(node)?.upgrade(),
            Action::MineWrong { node } => self.mine_wrong(node),
            Action::Attack { share, confirmations, steps } => self.start_attack(*share, *confirmations, *steps),
            Action::GoOn {} => self.go_on(),
            Action::StopAttack {} => self.stop_attack(),
            Action::Speed { factor } => self.set_speed(*factor),
            // The crowd begins with a block on demand, which would change the race.
            Action::Crowd { on: true } if is_running(&self.net.layout) => Err(attack_runs()),
            Action::Crowd { on: true } => self.rush_hour.begin(),
            Action::Crowd { on: false } => Ok(self.rush_hour.end()),
            Action::Offer { block, header, coinbase, payments } => {
                let clients = self.hub.clients();
                let changed = model::change_block(find_block(&clients, *block)?, header, coinbase, payments);
                Ok(offer_block(&clients, &changed.map_err(Error::bad)?))
            }
            Action::Sign { from, to, amount, by } => self.sign(from, to, amount, by.as_deref().unwrap_or(from)),
            Action::Reopen { missions } => {
                self.hub.with(|model, now_ms| model.reopen_missions(missions, now_ms))?;
                Ok(Answer::Done {})
            }
            Action::Ask { .. }
            | Action::Answer { .. }
            | Action::Lock { .. }
            | Action::Tap { .. }
            | Action::Arm { .. }
            | Action::Mute { .. }
            | Action::Coins { .. }
            | Action::Cheat { .. } => Err(Refusal::plain("refusal.no-class").into()),
            Action::Share { .. }
            | Action::Selfish { .. }
            | Action::StopSelfish {}
            | Action::Eclipse { .. }
            | Action::EndEclipse {} => Err(Refusal::plain("refusal.only-simulated").into()),
            Action::Check { transaction, output, to, amount } => {
                let amount = read_amount(amount)?;
                let changed = model::change_payment(transaction, *output, self.net.person(to)?.address.lock, amount);
                check_payment(&self.hub.clients(), &changed.map_err(Error::bad)?)
            }
        };
        answer.map(Outcome::from)
    }

    fn start_attack(&self, share: f64, confirmations: u32, steps: bool) -> Result<Answer, Error> {
        self.attack.require_no_attack(&self.net.layout)?;

        // An attack is a race against the other miners.
        if self.net.status().desired.speed <= 0.0 {
            self.set_speed(1.0)?;
        }
        self.attack.start(&self.net.programs, &self.net.layout, share, confirmations, steps)
    }

    fn stop_attack(&self) -> Result<Answer, Error> {
        self.attack.stop(&self.net.layout).inspect(|_| self.show_stopped_attack())
    }

    /// A scene tidies up with this. Only the user may stop the attack of a terminal.
    pub fn stop_own_attack(&self) -> Result<Answer, Error> {
        self.attack.stop_own(&self.net.layout).inspect(|_| self.show_stopped_attack())
    }

    fn show_stopped_attack(&self) {
        // A terminal may have started another one at the same moment.
        if !is_running(&self.net.layout) {
            self.forget_unfinished_attack();
        }
        self.show_unreported_end(json!(LocalizedMessage::plain("story.stopped")));
    }

    /// Notices that an attack was killed or has failed. Returns a message about a failure. Call it regularly.
    pub fn check_attack(&self) -> Option<LocalizedMessage> {
        if self.attack.is_killed(&self.net.layout) {
            self.forget_unfinished_attack();
        }

        let log = self.attack.failure(&self.net.layout)?;
        self.show_unreported_end(json!(as_sentences(&log)));
        Some(LocalizedMessage::new("notice.attack-failed", json!({ "log": log })))
    }

    fn show_unreported_end(&self, why: Value) {
        if let Some(state) = self.attack.take_unreported_end(why) {
            self.show_attack(Some(state));
        }
    }

    /// Shows the new state of an attack, no matter who started it.
    pub fn follow_attack(&self, state: Option<AttackState>) -> AttackReply {
        if let Some(state) = state {
            self.attack.watch(&state);
            self.show_attack(Some(state));
        }

        let must_stop = self.attack.must_stop();
        AttackReply { pace: lock(&self.miner_speed).pace, must_stop }
    }

    /// A killed attack cannot report its end. The page would show it forever, and the phones would stay paused.
    fn forget_unfinished_attack(&self) {
        if self.attack.stop_watching() {
            self.show_attack(None);
        }
    }

    /// Saves the network, unless it is under attack.
    pub fn save(&self) -> Result<(), Error> {
        if is_running(&self.net.layout) {
            return Err(attack_runs());
        }
        self.net.relay().settle_if_seeded();
        let saved = testnet::save(&self.net);
        self.show_events();
        saved
    }

    /// Takes the network back to a saved state, unless it is under attack or has a class.
    pub fn restore(&self, request: &Request) -> Result<Reply, Error> {
        if is_running(&self.net.layout) {
            return Err(attack_runs());
        }
        if self.class.is_some() {
            let error = Error::new(Kind::Conflict, "a class is open, and its phones would bring the old chain back");
            return Err(error.with_hint("end the class with `testnet down`, and restore the network then"));
        }

        self.hub.note_use();
        let restore = match Restore::decide(&self.net, request)? {
            ControlFlow::Break(question) => return Ok(question),
            ControlFlow::Continue(restore) => restore,
        };

        // The crowd must not pay on the restored chain.
        self.rush_hour.end();
        let reply = restore.finish();
        self.show_events();
        reply
    }

    fn mine(&self, name: &str, blocks: u32) -> Result<Outcome, Error> {
        // The crowd pays between any two blocks, so the caller must ask again for the others.
        let most = if self.rush_hour.is_on() { 1 } else { blocks };
        self.rush_hour.cap(name);

        let unfinished = lock(&self.unfinished_mining).take_if(|job| job.is_continued_by(name, blocks));
        let mut job = unfinished.map_or_else(|| MiningJob::new(&self.net, name, blocks), Ok)?;
        let outcome = job.run(&self.net, most)?;
        if !job.is_done() {
            *lock(&self.unfinished_mining) = Some(job);
        }

        if let Answer::Mined { hash, blocks, .. } = outcome.answer {
            self.hub.with(|model, _| model.ordered(hash, blocks));
        }
        self.rush_hour.pay_after_block_of(name);
        Ok(outcome)
    }

    fn limit(&self, name: &str, rate: f64) -> Result<Answer, Error> {
        let node = self.net.node(name)?;
        let answer = node.limit(rate)?;
        self.hub.with(|model, _| model.limited(node.index, rate));
        Ok(answer)
    }

    fn partition(&self, side: &[String]) -> Result<Answer, Error> {
        let side =
            side.iter().map(|name| Ok(self.net.node(name)?.index)).collect::<Result<BTreeSet<usize>, Error>>()?;
        let between = self.net.links().across(|node| side.contains(&node));
        if between.is_empty() {
            return Err(Refusal::plain("refusal.one-side").into());
        }

        Ok(self.net.links().cut(&between))
    }

    /// Shows on the page what the network's owner has reported since the last call.
    pub fn show_events(&self) {
        let events = lock(&self.events);
        for event in events.try_iter() {
            match event {
                Event::Changed(status) => self.show_status(&status),
                Event::Restored(status) => {
                    self.hub.start_again();
                    self.show_status(&status);
                }
                Event::Surveyed(survey) => self.hub.with(|model, _| model.set_condition(survey.state.sentences())),
                Event::Notice(said) => self.hub.with(|model, _| model.say(said)),
            }
        }
    }

    fn show_status(&self, status: &Status) {
        let Status { desired, processes, people, .. } = status;
        let mut miners = lock(&self.miner_speed);
        miners.pace.speed = desired.speed;

        self.hub.set_nodes(&processes.nodes);
        self.hub.with(|model, now_ms| {
            model.cut_only(&desired.cut_links());
            model.slow_only(&desired.slow_links());
            model.set_wallets(wallet_views(people, processes.nodes.len()));
            model.speed(miners.current(), now_ms);

            // A node that runs reports its own limit.
            for (index, node) in desired.nodes.iter().enumerate() {
                if model.node(index).is_some_and(|view| view.limit.is_none()) {
                    model.limited(index, node.hash_rate);
                }
            }
        });

        self.tell_phones(*miners);
        if let Some(class) = &self.class {
            class.follow(status);
        }
    }

    /// Mines a block whose coinbase commits to wrong filters, and gives it to a node that does not know this rule.
    fn mine_wrong(&self, name: &str) -> Result<Answer, Error> {
        let node = self.net.node(name)?;
        if !node.desired().has_old_rules {
            return Err(Refusal::about("refusal.new-rules", name).into());
        }
        let client = node.client()?;
        let failed = |error: ClientError| Error::node(name, error);
        let is_active = |client: &Client| {
            let known = client.deployments().map(|info| info.deployments).unwrap_or_default();
            known.values().any(|deployment| deployment.active)
        };
        if !self.hub.clients().iter().any(|(_, client)| is_active(client)) {
            return Err(Refusal::plain("refusal.rules-wait").into());
        }
        let mut tries = 0;
        loop {
            let template: BlockTemplate = client.call("getblocktemplate", vec![]).map_err(failed)?;
            let block = self.wrong_block(name, &template);
            tries += 1;
            match client.submit_block(&hex::encode(block.to_bytes())).map_err(failed)? {
                None => {
                    return Ok(Answer::Mined {
                        node: name.to_owned(),
                        hash: block.hash(),
                        height: template.height,
                        blocks: 1,
                    });
                }
                // Another miner was faster.
                Some(reason) if NOT_FOLLOWED.contains(&reason.as_str()) && tries < MAX_WRONG_TRIES => {}
                Some(reason) => return Err(Error::bad(format!("{name} refuses the block: {reason}"))),
            }
        }
    }

    /// Mines a block whose coinbase commits to the wrong filters.
    fn wrong_block(&self, name: &str, template: &BlockTemplate) -> Block {
        let wrong = FilterCommitment::after(None, &FilterHash::default());
        // The block has no payments, so it gets no fees.
        let fees = Amount::checked_sum(template.transactions.iter().map(|payment| payment.fee)).unwrap_or_default();
        let value = template.coinbasevalue.checked_sub(fees).unwrap_or_default();
        let reward = Output { value, lock: self.net.settings.miner.lock };
        let memo = name.parse::<MinerName>().map(|name| name.memo_part()).unwrap_or_default();
        let coinbase = Transaction::coinbase(template.height, &memo, vec![reward, wrong.output()]);
        mine_alone(template, coinbase)
    }

    /// Makes all miners work at this share of their hash rates, from 0 to 1. The nodes run on real time, so a lecturer
    /// who wants a slower network slows the miners.
    fn set_speed(&self, speed: f64) -> Result<Answer, Error> {
        if !(0.0..=1.0).contains(&speed) {
            return Err(Refusal::new("refusal.bad-speed", json!({ "speed": speed })).into());
        }

        self.net.set_speed(speed);
        self.show_events();
        Ok(Answer::Speed { factor: speed, obstacles: self.net.status().obstacles() })
    }

    fn show_attack(&self, state: Option<AttackState>) {
        let mut miners = lock(&self.miner_speed);
        let was_held = miners.is_held;
        miners.is_held = state.as_ref().is_some_and(AttackState::holds_miners);
        miners.can_go_on = state.as_ref().is_some_and(|state| state.pacing.waits_for.is_some());

        // Both at once, or a mission would take the pause for the user's.
        self.hub.with(|model, now_ms| {
            model.speed(miners.current(), now_ms);
            model.attack(state, now_ms);
        });
        if miners.is_held != was_held {
            self.tell_phones(*miners);
        }
    }

    fn go_on(&self) -> Result<Answer, Error> {
        let mut miners = lock(&self.miner_speed);
        if !miners.can_go_on {
            return Err(Refusal::plain("refusal.nobody-waits").into());
        }
        miners.pace.steps += 1;
        Ok(Answer::Done {})
    }

    fn tell_phones(&self, miners: MinerSpeed) {
        if let Some(class) = &self.class {
            class.set_speed(miners.current());
        }
    }

    fn pay(&self, from: &str, to: &str, amount: &str, options: PayOptions<'_>) -> Result<Answer, Error> {
        let payment = self.net.person(from)?.send(to, amount, options).map_err(reword_fee_hint)?;
        if let Ok(txid) = payment.txid.parse::<Txid>() {
            let name = |typed| self.net.person(typed).ok().map(|person| person.name);
            let parties = Parties { from: name(from), to: name(to), more: 0, amount: amount.parse().ok() };
            self.hub.with(|model, _| model.payments.paid(txid, parties));
        }
        Ok(Answer::Paid(payment))
    }

    /// Has the wallet `by` sign a payment from another wallet, or from the same one.
    fn sign(&self, from: &str, to: &str, amount: &str, by: &str) -> Result<Answer, Error> {
        let payer = self.net.person(from)?;
        let receiver = self.net.person(to)?;
        let signer = self.net.person(by)?;
        let unsigned = payer.wallet().prepare(&receiver.address, amount)?;
        match signer.wallet().sign(&unsigned) {
            Ok(signed) => {
                let signed = encode::decode_hex(&signed, MAX_ENCODED_SIZE);
                let signed =
                    signed.map_err(|error| Error::bad(format!("cannot read the signed transaction: {error}")))?;
                Ok(model::describe_signed(&signed, receiver.address.lock))
            }
            // Signing needs no node, so the only thing that can be missing is the key.
            Err(Error::Refused(failure)) => Ok(Answer::NotSigned { refused: failure.message }),
            Err(error) => Err(error),
        }
    }
}

/// The end of a failed attack's log, without the labels of the error and the hint. The attack is another process, and
/// only its log says why it failed.
fn as_sentences(log: &str) -> String {
    log.trim_start_matches("error: ").trim_end_matches('.').replace(" / hint: ", ". ")
}

/// Whether a control keeps blocks and payments that are on their way from arriving.
fn ends_relay(action: &Action) -> bool {
    let breaks_link = matches!(action, Action::Cut { .. } | Action::Slow { .. } | Action::Partition { .. });
    breaks_link || matches!(action, Action::Kill { .. } | Action::Restart { .. } | Action::Upgrade { .. })
}

/// Whether nodes exchange blocks and payments after a control.
fn begins_relay(action: &Action) -> bool {
    let starts_node = matches!(action, Action::Start { .. } | Action::Restart { .. } | Action::Upgrade { .. });
    starts_node || matches!(action, Action::Heal { .. } | Action::Slow { .. })
}

/// The wallet's hint for a very high fee names an option that only the wallet has.
fn reword_fee_hint(error: Error) -> Error {
    match error.kind() {
        Kind::FeeTooHigh => error.with_hint("choose a lower fee rate, or pay with `wallet send`, which has --max-fee"),
        _ => error,
    }
}

/// How often a wrong block is mined again, because the chain has grown in the meantime.
const MAX_WRONG_TRIES: u32 = 10;

/// Does the work for a block without payments.
fn mine_alone(template: &BlockTemplate, coinbase: Transaction) -> Block {
    let header = template.header(MerkleRoot::from_bytes(coinbase.wtxid().to_bytes()));
    let search = NonceSearch::new(&header.to_bytes(), &template.target.to_be_bytes());

    // With the difficulty of such a network, one of four billion numbers is always good enough.
    let nonce = search.finish().unwrap_or_default();
    Block { header: Header { nonce, ..header }, transactions: vec![coinbase] }
}

fn find_block(clients: &[(String, Client)], hash: BlockHash) -> Result<Block, Error> {
    let text = clients.iter().find_map(|(_, client)| raw_block(client, &hash).ok());
    let text = text.ok_or_else(|| Refusal::new("refusal.block", json!({ "hash": hash })))?;
    encode::decode_hex(&text, MAX_BLOCK_SIZE)
        .map_err(|error| Error::bad(format!("cannot read the block {hash}: {error}")))
}

pub fn describe_block(clients: &[(String, Client)], hash: BlockHash) -> Result<Value, Error> {
    Ok(model::describe_block(&find_block(clients, hash)?))
}

/// Submits a block to all nodes, and returns each node's answer.
fn offer_block(clients: &[(String, Client)], block: &Block) -> Answer {
    let text = hex::encode(block.to_bytes());
    let verdicts = clients.iter().filter_map(|(name, client)| {
        let reason = match client.submit_block(&text) {
            Ok(verdict) => verdict.filter(|verdict| !NOT_FOLLOWED.contains(&verdict.as_str())),
            Err(ClientError::Rpc(error)) => Some(error.message),
            // The node does not answer.
            Err(_) => return None,
        };
        Some(Verdict { node: name.clone(), reason })
    });
    Answer::Offered { hash: block.hash(), verdicts: verdicts.collect() }
}

/// Asks the first node that answers whether it would accept a payment.
fn check_payment(clients: &[(String, Client)], payment: &Transaction) -> Result<Answer, Error> {
    let text = [hex::encode(encode::encode(payment))];
    let judge = |(name, client): &(String, Client)| Some((name.clone(), client.test_mempool_accept(&text).ok()?));
    let (node, verdicts) = clients.iter().find_map(judge).ok_or_else(|| Error::bad("no node answers"))?;
    Ok(Answer::Checked(Verdict { node, reason: verdicts.into_iter().next().and_then(|verdict| verdict.reject_reason) }))
}

#[cfg(test)]
mod tests;
