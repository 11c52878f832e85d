//! Carries out the controls, for the page and for the subcommands.

mod phones;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};

use rayon::iter::{IntoParallelIterator, ParallelIterator};
use serde_json::{Value, json};
use tally_class::ClassBridge;
use tally_class_core::{Command, End};
use tally_net::attack::{Pace, waits_for_somebody};
use tally_net::files::{Error, Layout};
use tally_net::network::people::{self, Person};
use tally_net::network::{Conditions, MAX_RATE, NodeState, Programs, Settings, Wallet, rules, saved};
use tally_net::nodes::{
    Cable, Supervisor, Wiring, change_settings, client, delay, links, patient_client, raw_block, save_date,
    set_date_of_all,
};
use tally_primitives::block::{Block, Header, MAX_BLOCK_SIZE};
use tally_primitives::encode;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, FilterHash, MerkleRoot, Txid};
use tally_primitives::miner_name::MinerName;
use tally_primitives::sync::lock;
use tally_primitives::transaction::{MAX_ENCODED_SIZE, Output, Transaction};
use tally_primitives::units::Amount;
use tally_process::threads;
use tally_rpc::client::{Client, ClientError};
use tally_rpc::mining::BlockTemplate;
use tally_stage::model;
use tally_stage::room::Parties;
use tally_testnet_core::answer::{Answer, Obstacles, Pair, Payment, Verdict};
use tally_testnet_core::controls::{Action, read_amount};
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::{self, Link};

use crate::attack::{AttackProcess, attack_runs, is_running};
use crate::hub::Hub;

const MINE_LIMIT: Duration = Duration::from_secs(120);

/// After this time, a request for many blocks returns with those that are mined.
const MANY_BLOCKS_LIMIT: Duration = Duration::from_secs(10);

/// How long a node may take to answer after its start. It reads the whole chain first.
const START_LIMIT: Duration = Duration::from_secs(120);

/// How long two nodes may take to connect through a cable.
const CABLE_LIMIT: Duration = Duration::from_secs(10);

const KILL_LIMIT: Duration = Duration::from_secs(10);

const LOOK: Duration = Duration::from_millis(20);

pub struct Controls {
    pub layout: Layout,
    pub programs: Programs,
    pub settings: Settings,
    pub supervisor: Arc<Mutex<Supervisor>>,
    pub hub: Arc<Hub>,
    pub bridge: Option<Arc<ClassBridge>>,
    pub attack: AttackProcess,
    pub miner_speed: Mutex<MinerSpeed>,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct MinerSpeed {
    pace: Pace,
    /// Whether all miners are paused because an attack waits for the lecturer.
    is_held: bool,
}

impl Controls {
    /// Carries out a control. Those for nodes work on the phones of a class too, by their nicknames.
    #[expect(clippy::too_many_lines, reason = "it has an arm for each control")]
    pub fn run(&self, action: &Action) -> Result<Answer, Error> {
        match action {
            Action::Mine { node, blocks } => match self.seat(node) {
                Some(seat) => self.mine_on_phone(node, seat),
                None => self.mine(node, blocks.unwrap_or(1)),
            },
            Action::Pay { from, to, amount, node } => self.pay(from, to, amount, node.as_deref()),
            Action::Limit { node, rate } => self.limit(node, *rate),
            Action::Cut { a, b } if self.has_phone(a, b) => self.between(a, b, Command::Cut),
            Action::Cut { a, b } => Ok(self.set_cut(&[self.link(a, b)?], true)),
            Action::Slow { a, b, seconds } if self.has_phone(a, b) => self.slow_phone(a, b, delay(*seconds)?),
            Action::Slow { a, b, seconds } => self.slow(self.link(a, b)?, delay(*seconds)?),
            Action::Heal { a: Some(a), b: Some(b) } if self.has_phone(a, b) => self.between(a, b, Command::Heal),
            Action::Heal { a: Some(a), b: Some(b) } => Ok(self.heal(self.link(a, b)?)),
            Action::Heal { a: None, b: None } => Ok(self.heal_all()),
            Action::Heal { .. } => Err(Refusal::plain("refusal.one-end").into()),
            Action::Partition { side } => self.partition(side),
            Action::Kill { node } => self.kill(node),
            Action::Start { node } => self.start(node),
            Action::Restart { node } => self.restart(node),
            Action::Upgrade { node } => self.upgrade(node),
            Action::MineWrong { node } => self.mine_wrong(node),
            Action::Attack { share, confirmations, steps } => {
                // An attack is a race against the other miners.
                if lock(&self.miner_speed).pace.speed <= 0.0 {
                    self.set_speed(1.0)?;
                }
                self.attack.start(&self.programs, &self.layout, *share, *confirmations, *steps)
            }
            Action::GoOn {} => self.go_on(),
            Action::StopAttack {} => self.stop_attack(),
            Action::Speed { factor } => {
                self.set_speed(*factor)?;
                Ok(Answer::Speed { factor: *factor, obstacles: self.obstacles() })
            }
            Action::Offer { block, header, coinbase, payments } => {
                let clients = self.hub.clients();
                let changed = model::change_block(find_block(&clients, *block)?, header, coinbase, payments);
                Ok(offer_block(&clients, &changed.map_err(Error::bad)?))
            }
            Action::Sign { from, to, amount, by } => self.sign(from, to, amount, by.as_deref().unwrap_or(from)),
            Action::Reopen { missions } => {
                self.hub.with(|room, now_ms| room.reopen_missions(missions, now_ms))?;
                Ok(Answer::Done {})
            }
            Action::Ask { question, answers, story } => self.change_class(Command::Ask {
                text: question.clone(),
                answers: answers.clone(),
                story: story.clone(),
            }),
            Action::Answer { right, reason } => {
                self.change_class(Command::Answer { right: *right, reason: reason.clone() })
            }
            Action::Lock { locked } => self.change_class(Command::Lock(*locked)),
            Action::Tap { taps } => self.change_class(Command::Taps(*taps)),
            Action::Arm { side } => self.arm(side),
            Action::Mute { name } => self.mute(name),
            Action::Coins { amount } => self.give_coins(amount),
            Action::Cheat { forged: false } => self.cheat(),
            Action::Cheat { forged: true } => self.forge(),
            Action::Share { .. }
            | Action::Selfish { .. }
            | Action::StopSelfish {}
            | Action::Eclipse { .. }
            | Action::EndEclipse {} => Err(Refusal::plain("refusal.only-simulated").into()),
            Action::Check { transaction, output, to, amount } => {
                let amount = read_amount(amount)?;
                let changed = model::change_payment(transaction, *output, self.person(to)?.address.lock, amount);
                check_payment(&self.hub.clients(), &changed.map_err(Error::bad)?)
            }
        }
    }

    fn stop_attack(&self) -> Result<Answer, Error> {
        let stopped = self.attack.stop(&self.layout)?;
        self.forget_unfinished_attack();
        Ok(stopped)
    }

    /// Shows the new state of an attack, no matter who started it, and returns the pace for its miner.
    pub fn follow_attack(&self, state: Option<Value>) -> Pace {
        if let Some(state) = state {
            self.attack.watch(&state);
            self.hold(waits_for_somebody(&state));
            self.hub.with(|room, now_ms| room.attack(Some(state), now_ms));
        }
        lock(&self.miner_speed).pace
    }

    /// A killed attack cannot report its end. The page would show it forever, and nobody would wake the miners that it
    /// has paused.
    pub fn forget_unfinished_attack(&self) {
        if self.attack.stop_watching() {
            self.hub.with(|room, now_ms| room.attack(None, now_ms));
        }
        self.hold(false);
    }

    /// Saves the network as [`Layout::saved`]. All nodes stop until their files are copied. Returns when they answer
    /// again.
    pub fn save(&self) -> Result<(), Error> {
        if is_running(&self.layout) {
            return Err(attack_runs());
        }
        let (saved, ran) = {
            // Until the end: nobody may start a node now.
            let mut supervisor = self.supervisor();
            let conditions = supervisor.conditions();
            supervisor.while_stopped(|| saved::save(&self.layout, &conditions, &self.layout.saved(), &|| Ok(())))
        };
        for node in ran {
            self.wait_until_ready(node, &topology::node_name(node), None)?;
        }
        saved
    }

    /// Continues a saved network: the page learns the hash rates, and an attack the speed of the miners.
    pub fn resume(&self, conditions: &Conditions) -> Result<(), Error> {
        self.mend();
        self.hub.with(|room, _| {
            for (node, rate) in conditions.hashrates.iter().enumerate() {
                room.limited(node, *rate);
            }
        });
        self.set_speed(conditions.speed)
    }

    fn supervisor(&self) -> MutexGuard<'_, Supervisor> {
        lock(&self.supervisor)
    }

    /// Both as they are at one moment.
    fn wiring_and_nodes(&self) -> (Wiring, Vec<NodeState>) {
        let supervisor = self.supervisor();
        (supervisor.wiring().clone(), supervisor.state().nodes)
    }

    /// A person's wallet, which asks the first node that answers.
    fn wallet<'a>(&'a self, person: &'a str) -> Wallet<'a> {
        Wallet::of(&self.programs.wallet, &self.layout, person).by_way_of(&self.supervisor().state().nodes, 0)
    }

    fn node(&self, name: &str) -> Result<(usize, NodeState), Error> {
        let state = self.supervisor().state();
        let node = state.node(name)?.clone();
        let index = state.nodes.iter().position(|node| node.name == name).unwrap_or_default();
        Ok((index, node))
    }

    /// A client for a node. Fails if the node is down.
    fn client(&self, node: &NodeState) -> Result<Client, Error> {
        patient_client(&self.layout, node).ok_or_else(|| Error::node_down(&node.name))
    }

    /// Mines blocks until there are enough or [`MANY_BLOCKS_LIMIT`] is over. Before each block the nodes' date moves on
    /// by the spacing: blocks that come faster than the rules expect would raise the difficulty.
    fn mine(&self, name: &str, blocks: u32) -> Result<Answer, Error> {
        let (_, node) = self.node(name)?;
        let client = self.client(&node)?;
        let failed = |error: ClientError| Error::node(name, error);
        let spacing = rules::load(&self.layout)?.spacing_seconds;
        let started = Instant::now();
        let (mut mined, mut last) = (0, None);
        while mined < blocks && (mined == 0 || started.elapsed() < MANY_BLOCKS_LIMIT) && !self.hub.is_closing() {
            let (ahead, nodes) = self.advance_clock(spacing);
            client.set_clock_ahead(ahead).map_err(failed)?;
            set_date_of_all(&self.layout, &nodes, ahead);
            last = client.generate_one(MINE_LIMIT, &self.settings.miner).map_err(failed)?;
            mined += 1;
        }
        let ahead = self.supervisor().clock_ahead_seconds();
        save_date(&self.layout, ahead)?;
        let hash = last.ok_or_else(|| Refusal::plain("refusal.no-block"))?;
        self.hub.with(|room, _| room.ordered(hash, mined));
        let height = client.header(&hash).map_err(failed)?.height;
        Ok(Answer::Mined { node: name.to_owned(), hash, height, blocks: mined })
    }

    /// Returns how far the date is ahead then, and the nodes that must learn it.
    fn advance_clock(&self, seconds: u32) -> (u32, Vec<NodeState>) {
        let mut supervisor = self.supervisor();
        (supervisor.advance_clock(seconds), supervisor.state().nodes)
    }

    fn limit(&self, name: &str, rate: f64) -> Result<Answer, Error> {
        if !(0.0..=MAX_RATE).contains(&rate) {
            let values = json!({ "high": format!("{MAX_RATE:e}"), "rate": rate });
            return Err(Refusal::new("refusal.bad-rate", values).into());
        }
        let (index, node) = self.node(name)?;
        // Saved first, because a node that is down, or ends just now, gets it at its next start.
        if !self.supervisor().set_limit(index, rate) {
            return Err(Refusal::about("refusal.no-miner", name).with_code(1).into());
        }
        self.hub.with(|room, _| room.limited(index, rate));
        if node.pid.is_some() {
            let now = self.supervisor().limits()[index];
            self.client(&node)?.set_mining_limit(now).map_err(|error| Error::node(name, error))?;
        }
        Ok(Answer::Limited { node: name.to_owned(), rate })
    }

    fn link(&self, a: &str, b: &str) -> Result<Link, Error> {
        let (first, second) = (self.node(a)?.0, self.node(b)?.0);
        let all = self.supervisor().links();
        let wanted = Link { from: first.max(second), to: first.min(second) };
        if all.contains(&wanted) {
            return Ok(wanted);
        }
        let ends = all.iter().filter_map(|link| match first {
            _ if link.from == first => Some(link.to),
            _ if link.to == first => Some(link.from),
            _ => None,
        });
        let neighbours = ends.map(topology::node_name).collect::<Vec<_>>().join(", ");
        Err(Refusal::new("refusal.link-list", json!({ "a": a, "b": b, "neighbours": neighbours })).into())
    }

    /// Makes messages over a link take this long. Returns when its nodes are connected again.
    fn slow(&self, link: Link, delay: Duration) -> Result<Answer, Error> {
        let (wiring, nodes) = {
            let mut supervisor = self.supervisor();
            supervisor.set_delay(link, delay)?;
            self.hub.with(|room, _| room.slow_only(&supervisor.wiring().slow()));
            (supervisor.wiring().clone(), supervisor.state().nodes)
        };
        let (a, b) = (&nodes[link.to], &nodes[link.from]);
        if let Some(cable) = wiring.cables.get(&link).filter(|_| !wiring.cut.contains(&link)) {
            let moved = links::move_to_cable(&self.layout, &nodes, cable, link);
            moved.map_err(|error| Error::node(&b.name, error))?;
            if a.pid.is_some() && b.pid.is_some() {
                self.wait_for_cable(cable);
            }
        }
        Ok(Answer::Slowed { a: a.name.clone(), b: b.name.clone(), seconds: delay.as_secs_f64() })
    }

    /// Waits until messages over a cable are slow. A node that hangs must not turn this into an error: the link is slow
    /// as soon as there is one.
    fn wait_for_cable(&self, cable: &Cable) {
        self.wait(CABLE_LIMIT, || cable.is_in_use().then_some(()));
    }

    /// Cuts or heals links. If a node does not answer now, [`Controls::mend`] does the rest later.
    fn set_cut(&self, which: &[Link], cut: bool) -> Answer {
        let (changed, wiring, nodes) = {
            let mut supervisor = self.supervisor();
            let changed = supervisor.set_cut(which, cut);
            // Still under the lock, so that the room learns of all changes in their order.
            self.hub.with(|room, _| {
                changed.iter().for_each(|link| room.cut(*link, cut));
                room.slow_only(&supervisor.wiring().slow());
            });
            (changed, supervisor.wiring().clone(), supervisor.state().nodes)
        };
        thread::scope(|scope| {
            for link in &changed {
                let (layout, nodes, wiring) = (&self.layout, &nodes, &wiring);
                threads::beside(scope, move || links::set_cut(layout, nodes, wiring, *link, cut));
            }
        });
        let names = |link: &Link| Pair { a: nodes[link.to].name.clone(), b: nodes[link.from].name.clone() };
        let links = changed.iter().map(names).collect();
        if cut { Answer::Cut { cut: links } } else { Answer::Healed { healed: links } }
    }

    /// One link between two nodes also ends a split of the class.
    fn heal(&self, link: Link) -> Answer {
        let of_phones = self.change_links(Command::Heal(End::Node(link.to), End::Node(link.from)));
        with_links(self.set_cut(&[link], false), of_phones)
    }

    fn heal_all(&self) -> Answer {
        let of_phones = self.change_links(Command::HealAll);
        let Wiring { cut, cables, .. } = self.supervisor().wiring().clone();
        let all: Vec<Link> = cut.into_iter().chain(cables.into_keys()).collect();
        with_links(self.set_cut(&all, false), of_phones)
    }

    /// Splits the class too, even if `side` names no phone: phones would carry blocks from one side to the other.
    fn partition(&self, side: &[String]) -> Result<Answer, Error> {
        let side = side.iter().map(|name| self.end(name)).collect::<Result<BTreeSet<End>, Error>>()?;
        let mut between = self.supervisor().links();
        between.retain(|link| side.contains(&End::Node(link.from)) != side.contains(&End::Node(link.to)));
        if between.is_empty() && side.iter().all(|end| matches!(end, End::Node(_))) {
            return Err(Refusal::plain("refusal.one-side").into());
        }
        let answer = self.set_cut(&between, true);
        Ok(with_links(answer, self.change_links(Command::Partition(side))))
    }

    /// Repairs links that are not as they should be. Call it regularly.
    pub fn mend(&self) {
        let wrong = {
            let supervisor = self.supervisor();
            self.hub.with(|room, now_ms| {
                room.cut_only(&supervisor.wiring().cut);
                room.slow_only(&supervisor.wiring().slow());
                room.wrong_links(now_ms)
            })
        };
        for link in wrong {
            let (wiring, nodes) = self.wiring_and_nodes();
            // If this fails, the link is found again at a later call.
            let _ = links::set_cut(&self.layout, &nodes, &wiring, link, wiring.cut.contains(&link));
        }
    }

    fn kill(&self, name: &str) -> Result<Answer, Error> {
        let (index, node) = self.node(name)?;
        if !self.supervisor().kill(index) {
            return Err(Error::node_down(name));
        }
        self.wait(KILL_LIMIT, || self.supervisor().is_down(index).then_some(())).ok_or_else(|| Error::DoesNotStop {
            dir: self.layout.dir().to_owned(),
            pid: node.pid.unwrap_or_default(),
        })?;
        Ok(Answer::Killed { node: name.to_owned() })
    }

    fn start(&self, name: &str) -> Result<Answer, Error> {
        let (index, node) = self.node(name)?;
        if node.pid.is_some() {
            return Err(Refusal::about("refusal.runs", name).with_hint("hint.restart").with_code(1).into());
        }
        self.supervisor().restart(index, Instant::now());
        self.wait_until_ready(index, name, None)
    }

    fn restart(&self, name: &str) -> Result<Answer, Error> {
        let (index, _) = self.node(name)?;
        let ended = self.supervisor().restart(index, Instant::now());
        self.wait_until_ready(index, name, ended)
    }

    /// Restarts a node with the newest rules. It keeps its chain.
    fn upgrade(&self, name: &str) -> Result<Answer, Error> {
        let (index, _) = self.node(name)?;
        if !self.supervisor().upgrade(index) {
            return Err(Refusal::about("refusal.new-rules", name).into());
        }
        change_settings(&self.layout, |settings| settings.old_rules.retain(|old| *old != index))?;
        self.restart(name)
    }

    /// Mines a block whose coinbase commits to wrong filters, and gives it to a node that does not know this rule.
    fn mine_wrong(&self, name: &str) -> Result<Answer, Error> {
        let (index, node) = self.node(name)?;
        if !self.supervisor().has_old_rules(index) {
            return Err(Refusal::about("refusal.new-rules", name).into());
        }
        let (client, failed) = (self.client(&node)?, |error: ClientError| Error::node(name, error));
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
        let reward = Output { value, lock: self.settings.miner.lock };
        let memo = name.parse::<MinerName>().map(|name| name.memo_part()).unwrap_or_default();
        let coinbase = Transaction::coinbase(template.height, &memo, vec![reward, wrong.output()]);
        mine_alone(template, coinbase)
    }

    /// Waits until a node answers, from another process than `before`.
    fn wait_until_ready(&self, index: usize, name: &str, before: Option<u32>) -> Result<Answer, Error> {
        let ready = || {
            let supervisor = self.supervisor();
            let pid = supervisor.state().nodes.get(index)?.pid;
            pid.filter(|pid| supervisor.is_ready(index) && Some(*pid) != before)
        };
        let log = self.layout.node_log(name).display().to_string();
        let values = json!({ "name": name, "seconds": START_LIMIT.as_secs(), "log": log });
        let late = || Refusal::new("refusal.not-back", values).with_hint("hint.see-file").with_code(5);
        let pid = self.wait(START_LIMIT, ready).ok_or_else(late)?;
        let (wiring, nodes) = self.wiring_and_nodes();
        let runs = |node: usize| nodes.get(node).is_some_and(|node| node.pid.is_some());
        for link in wiring.slow().into_keys().filter(|link| [link.from, link.to].contains(&index)) {
            if !wiring.cut.contains(&link) && runs(link.from) && runs(link.to) {
                self.wait_for_cable(&wiring.cables[&link]);
            }
        }
        Ok(Answer::Started { node: name.to_owned(), pid })
    }

    /// Waits until `look` returns something. `None` if the time is over or the room closes.
    fn wait<T>(&self, limit: Duration, mut look: impl FnMut() -> Option<T>) -> Option<T> {
        tally_launch::until(limit, LOOK, || if self.hub.is_closing() { Some(None) } else { look().map(Some) })?
    }

    /// Makes all miners work at this share of their hash rates, from 0 to 1. The nodes run on real time, so a lecturer
    /// who wants a slower network slows the miners.
    fn set_speed(&self, speed: f64) -> Result<(), Error> {
        if !(0.0..=1.0).contains(&speed) {
            return Err(Refusal::new("refusal.bad-speed", json!({ "speed": speed })).into());
        }
        let mut miners = lock(&self.miner_speed);
        miners.pace.speed = speed;
        self.tell_miners(*miners);
        Ok(())
    }

    /// Pauses all miners while an attack waits for the lecturer, or lets them continue at the speed that was set.
    fn hold(&self, is_held: bool) {
        let mut miners = lock(&self.miner_speed);
        if std::mem::replace(&mut miners.is_held, is_held) != is_held {
            self.tell_miners(*miners);
        }
    }

    fn go_on(&self) -> Result<Answer, Error> {
        let mut miners = lock(&self.miner_speed);
        if !miners.is_held {
            return Err(Refusal::plain("refusal.nobody-waits").into());
        }
        miners.pace.steps += 1;
        Ok(Answer::Done {})
    }

    /// Tells all nodes at once. A node that does not answer learns it when it starts again.
    fn tell_miners(&self, miners: MinerSpeed) {
        let speed = if miners.is_held { 0.0 } else { miners.pace.speed };
        let (limits, nodes) = {
            let mut supervisor = self.supervisor();
            supervisor.set_speed(speed);
            (supervisor.limits(), supervisor.state().nodes)
        };
        self.hub.with(|room, now_ms| room.speed(speed, now_ms));
        if let Some(bridge) = &self.bridge {
            bridge.set_speed(speed);
        }
        thread::scope(|scope| {
            for (node, limit) in nodes.iter().zip(limits) {
                if let Some((client, limit)) = client(&self.layout, node).zip(limit) {
                    threads::beside(scope, move || client.set_mining_limit(Some(limit)));
                }
            }
        });
    }

    fn pay(&self, from: &str, to: &str, amount: &str, node: Option<&str>) -> Result<Answer, Error> {
        let people = people::all(&self.layout, &self.settings)?;
        let no_such_wallet = |name: &str| no_such_wallet(name, &people);
        let payer = people.iter().position(|person| person.name == from).ok_or_else(|| no_such_wallet(from))?;
        let nodes = self.supervisor().state().nodes;
        let first = match node {
            Some(name) => {
                // Fails if this node is down: the wallet would silently take another one.
                let (index, state) = self.node(name)?;
                self.client(&state)?;
                index
            }
            None => topology::home(payer, nodes.len()),
        };
        let receiver = people.iter().find(|person| person.name == to);
        if receiver.is_none() && people::parse_name(to).is_ok() {
            return Err(no_such_wallet(to));
        }
        let address = receiver.map_or_else(|| to.to_owned(), |person| person.address.to_string());
        let wallet = Wallet::of(&self.programs.wallet, &self.layout, from).by_way_of(&nodes, first);
        let sent = wallet.send(&address, amount)?;
        if let Ok(txid) = sent.txid.parse::<Txid>() {
            let to = receiver.map(|person| person.name.clone());
            let parties = Parties { from: Some(from.to_owned()), to, more: 0, amount: amount.parse().ok() };
            self.hub.with(|room, _| room.paid(txid, parties));
        }
        Ok(Answer::Paid(Payment { obstacles: self.obstacles(), ..sent }))
    }

    fn person(&self, name: &str) -> Result<Person, Error> {
        let people = people::all(&self.layout, &self.settings)?;
        people.iter().find(|person| person.name == name).cloned().ok_or_else(|| no_such_wallet(name, &people))
    }

    /// Has the wallet `by` sign a payment from another wallet, or from the same one.
    fn sign(&self, from: &str, to: &str, amount: &str, by: &str) -> Result<Answer, Error> {
        let (payer, receiver, signer) = (self.person(from)?, self.person(to)?, self.person(by)?);
        let unsigned = self.wallet(&payer.name).prepare(&receiver.address, amount)?;
        match self.wallet(&signer.name).sign(&unsigned) {
            Ok(signed) => {
                let signed = encode::decode_hex(&signed, MAX_ENCODED_SIZE);
                let signed =
                    signed.map_err(|error| Error::bad(format!("cannot read the signed transaction: {error}")))?;
                Ok(model::describe_signed(&signed, receiver.address.lock))
            }
            // Signing needs no node, so the only thing that can be missing is the key.
            Err(Error::Refused { message, .. }) => Ok(Answer::NotSigned { refused: message }),
            Err(error) => Err(error),
        }
    }

    fn obstacles(&self) -> Obstacles {
        let nobody_mines = self.supervisor().is_idle();
        Obstacles { nobody_mines, attack_waits: lock(&self.miner_speed).is_held }
    }
}

/// How often a wrong block is mined again, because the chain has grown in the meantime.
const MAX_WRONG_TRIES: u32 = 10;

/// Does the work for a block without payments.
fn mine_alone(template: &BlockTemplate, coinbase: Transaction) -> Block {
    let header = template.header(MerkleRoot::from_bytes(coinbase.wtxid().to_bytes()));
    let meets = |nonce: &u32| template.target.is_met_by(&Header { nonce: *nonce, ..header }.hash());
    // With the difficulty of such a network, one of four billion numbers is always good enough.
    let nonce = (0..=u32::MAX).into_par_iter().find_any(meets).unwrap_or_default();
    Block { header: Header { nonce, ..header }, transactions: vec![coinbase] }
}

/// A node's answers for a valid block that does not become its tip.
const NOT_FOLLOWED: [&str; 3] = ["inconclusive", "duplicate", "duplicate-inconclusive"];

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

fn no_such_wallet(name: &str, people: &[Person]) -> Error {
    let names: Vec<&str> = people.iter().map(|person| person.name.as_str()).collect();
    let values = json!({ "name": format!("{name:?}"), "known": names.join(", ") });
    Refusal::new("refusal.wallet", values).with_hint("hint.person").into()
}

/// Adds to the links that an answer lists as cut or healed.
fn with_links(mut answer: Answer, more: Vec<Pair>) -> Answer {
    if let Answer::Cut { cut: links } | Answer::Healed { healed: links } = &mut answer {
        links.extend(more);
    }
    answer
}
