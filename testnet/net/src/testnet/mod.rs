//! A running network as one value. `launch.rs` starts it, `run_loop.rs` keeps it running, and this file has its
//! state and stops it. `controls.rs`, `mining.rs` and `restore.rs` have what one can do to it. `steps.rs` has the short
//! forms for tests. They and `mining.rs` wait for their effect with `relay.rs`.

mod claim;
mod controls;
mod launch;
mod mining;
mod pace;
pub(crate) mod progress;
mod relay;
mod restore;
mod run_loop;
mod steps;
mod survey;
mod switch;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tally_present::human::counted;
use tally_primitives::sync::lock;
use tally_process::tally::typed;
use tally_rpc::chain::ChainTipStatus;
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::state::{Mining, NetworkState};
use tally_testnet_core::topology::{self, Link};
use tally_testnet_core::words::whole;

use crate::cleanup::delete_all;
use crate::files::holder::{Holder, StopRequest};
use crate::files::{Error, Layout, TemporaryDir, remove_all, remove_if_there, save_json};
use crate::network::seed::Seed;
use crate::network::{Addresses, NodeState, Person, Programs, Settings, State, people, wallets};
use crate::nodes::homes::{Traversal, calls};
use crate::nodes::{Notice, Supervisor, Watch, client, links, save_date, set_date_of_all};
use crate::terminal::Interrupts;
use mining::UnfinishedMining;
use progress::{LastAnswers, STALL_LIMIT, Starting, Wait, describe_sync};

pub use claim::Claim;
pub use controls::PayOptions;
pub use launch::Options;
pub use mining::MINE_LIMIT;
pub use mining::Outcome;
pub use run_loop::Monitor;
pub use steps::{Participant, SentPayment};
pub use survey::Survey;

/// Between two looks while nodes behind routers meet, which may take seconds.
const MEETING_PAUSE: Duration = Duration::from_millis(100);

/// A start is over when the nodes have gained no header and no block for this time. Nodes that are silent, far behind
/// or behind routers get [`STALL_LIMIT`].
const SYNC_LIMIT: Duration = Duration::from_secs(20);

/// How long a start waits for the miners to decide a tie.
const TIE_LIMIT: Duration = Duration::from_secs(10);

/// How long a stop may export the blocks of nodes that run a program of the user.
const EXPORT_LIMIT: Duration = Duration::from_secs(5);

/// A network of real processes. Threads can share it. Dropping it stops it.
pub struct Testnet {
    pub layout: Layout,
    pub programs: Programs,
    /// As they were at the start.
    pub settings: Settings,
    spacing_seconds: u32,
    seed: Option<Seed>,
    /// The speed at which the miners start, unless a saved network has another one.
    usual_speed: f64,
    supervisor: Mutex<Supervisor>,
    /// Locked for a whole round of run_loop.
    upkeep: Mutex<Upkeep>,
    watch: Mutex<Watch>,
    unfinished_mining: Mutex<Option<UnfinishedMining>>,
    /// What `state.json` and `condition.json` hold.
    saved_state: Mutex<Option<State>>,
    saved_condition: Mutex<Option<Value>>,
    /// As [`Testnet::set_speed`] got it.
    is_held: AtomicBool,
    is_stopping: AtomicBool,
    claim: Mutex<Option<Claim>>,
    /// Removed after the nodes have stopped.
    temporary_dir: Option<TemporaryDir>,
}

#[derive(Default)]
struct Upkeep {
    /// Everybody whose wallet is configured for these nodes.
    people: Vec<Person>,
    /// For the next [`Testnet::tick`].
    notices: Vec<LocalizedMessage>,
}

impl Testnet {
    /// Starts a network, and returns when it is ready.
    pub fn start_with(programs: Programs, options: Options) -> Result<Testnet, Error> {
        let (_sender, interrupts) = Interrupts::channel();
        Testnet::start_quietly(programs, options, &interrupts)
    }

    /// The same in a temporary directory, which lives as long as the network. It may hold a network already.
    pub(crate) fn start_in(
        dir: TemporaryDir,
        programs: Programs,
        options: Options,
        interrupts: &Interrupts,
    ) -> Result<Testnet, Error> {
        let options = Options { dir: Some(dir.path().to_owned()), ..options };
        let mut testnet = Testnet::start_quietly(programs, options, interrupts)?;
        testnet.temporary_dir = Some(dir);
        Ok(testnet)
    }

    fn start_quietly(programs: Programs, options: Options, interrupts: &Interrupts) -> Result<Testnet, Error> {
        let testnet = Testnet::launch(programs, options, interrupts, &mut |_| {})?;
        testnet.wait_for_nodes(interrupts, &mut |_| {})?;
        testnet.connect(interrupts, &mut |_| {})?;
        Ok(testnet)
    }

    /// Controls nodes that are started already. Their directory stays the caller's.
    pub fn around(supervisor: Supervisor, programs: Programs, settings: Settings, spacing_seconds: u32) -> Testnet {
        Testnet {
            layout: supervisor.layout().clone(),
            programs,
            settings,
            spacing_seconds,
            seed: Seed::of_network(supervisor.layout()),
            usual_speed: 1.0,
            supervisor: Mutex::new(supervisor),
            upkeep: Mutex::default(),
            watch: Mutex::default(),
            unfinished_mining: Mutex::default(),
            saved_state: Mutex::default(),
            saved_condition: Mutex::default(),
            is_held: AtomicBool::new(false),
            is_stopping: AtomicBool::new(false),
            claim: Mutex::default(),
            temporary_dir: None,
        }
    }

    /// The second step of [`Testnet::start_with`]: waits until all started nodes answer, and points the wallets to
    /// them.
    pub fn wait_for_nodes(&self, interrupts: &Interrupts, progress: &mut dyn FnMut(&str)) -> Result<(), Error> {
        let mut wait = Wait::start();
        let count = (0..usize::from(self.settings.nodes)).filter(|node| !self.supervisor().is_late(*node)).count();
        while self.supervisor().ready() < count {
            // A node that ends before it was ever ready would end again.
            self.supervisor().check(None)?;
            let text = format!("starting {}: {} answer", counted(count, "node"), self.supervisor().ready());
            if wait.has_stalled(Instant::now(), || Starting::of(&self.supervisor())) {
                return Err(self.layout.not_in_sync(wait.elapsed(), text));
            }
            progress(&text);
            interrupts.pause(wait.pause())?;
        }

        let state = self.publish(&mut lock(&self.upkeep))?;
        set_date_of_all(&self.layout, &state.nodes, self.supervisor().clock_ahead_seconds());
        state.nodes.iter().for_each(|node| self.wait_for_mempool(node));
        let mut started = state.nodes.iter().filter(|node| node.pid.is_some());
        started.try_for_each(|node| self.import_blocks(&node.name).map(drop))
    }

    /// The last step of [`Testnet::start_with`]: links the nodes, and waits while they gain blocks. If they do not
    /// agree then, the survey says why: only a running network can be mended.
    pub fn connect(&self, interrupts: &Interrupts, progress: &mut dyn FnMut(&str)) -> Result<Survey, Error> {
        let (wiring, nodes) = self.wiring_and_nodes();
        let mut answers = LastAnswers::new(lock(&self.watch).ask(&self.layout, &nodes));
        let mut wait = Wait::start_at(answers.progress(), SYNC_LIMIT);
        links::make_all(&self.layout, &nodes, &wiring)
            .map_err(|error| self.layout.not_in_sync(wait.elapsed(), error.to_string()))?;

        loop {
            self.supervise()?;
            let calls = calls(&self.layout, &self.processes());
            let survey = Survey { calls, ..self.survey() };
            let Some(text) = self.missing(&survey, wait.elapsed()) else { return Ok(survey) };

            let is_busy = !survey.state.silent.is_empty() || describe_sync(&survey.health).is_some();
            wait.set_limit(if is_busy || wiring.homes.is_some() { STALL_LIMIT } else { SYNC_LIMIT });
            answers.update(&survey.health);
            if wait.has_stalled(Instant::now(), || answers.progress()) {
                return Ok(survey);
            }

            progress(&text);
            interrupts.pause(if survey.calls.is_empty() { wait.pause() } else { MEETING_PAUSE })?;
        }
    }

    /// What a start still waits for. It does not wait for the end of a fork that only the user can decide.
    fn missing(&self, survey: &Survey, waited: Duration) -> Option<String> {
        // Nodes disconnect a peer whose block they refuse.
        if !survey.state.refused().is_empty() && survey.has_all_verdicts() {
            return None;
        }

        let all = topology::links(survey.health.len());
        let down: Vec<usize> = (0..survey.health.len()).filter(|node| self.supervisor().is_down(*node)).collect();
        let mut absent = self.supervisor().wiring().cut.clone();
        absent.extend(all.iter().filter(|link| down.contains(&link.from) || down.contains(&link.to)));

        let open = survey.calls.iter().find(|call| !call.is_settled() && !absent.contains(&call.link));
        absent.extend(survey.calls.iter().filter(|call| call.reached_by.is_none()).map(|call| call.link));
        let is_banned = |link: &&Link| survey.state.banning.keys().any(|node| [link.from, link.to].contains(node));
        absent.extend(all.iter().filter(is_banned));
        absent.retain(|link| all.contains(link));

        // A node that stays down has no links, so any answer can stand in for its own.
        let mut health = survey.health.clone();
        for node in &down {
            health[*node] = survey.health.iter().flatten().next().cloned();
        }
        if let Some(text) = open.map(Traversal::to_string).or_else(|| links::missing_peers(&health, &absent)) {
            return Some(text);
        }

        let text = links::missing(&health, &absent)?;
        let expects_block = matches!(survey.state.mining, Mining::Running { .. }) && waited < TIE_LIMIT;
        let stays_tied = !expects_block && links::have_equal_work(&health, &absent);
        (!stays_tied && !self.rules_divide(survey)).then(|| describe_sync(&survey.health).unwrap_or(text))
    }

    /// Whether a node refuses the chain that a node with old rules follows.
    fn rules_divide(&self, survey: &Survey) -> bool {
        let old_nodes = self.settings.old_rules.iter().filter_map(|index| survey.processes.nodes.get(*index));
        let mut old_clients = old_nodes.filter_map(|node| client(&self.layout, node));

        old_clients.any(|old| {
            let clients = survey.processes.nodes.iter().filter_map(|node| client(&self.layout, node));
            let tips = clients.flat_map(|client| client.chain_tips().unwrap_or_default());
            let mut invalid = tips.filter(|tip| tip.status == ChainTipStatus::Invalid);
            invalid.any(|tip| old.header(&tip.hash).is_ok_and(|header| header.confirmations > 0))
        })
    }

    pub fn supervisor(&self) -> MutexGuard<'_, Supervisor> {
        lock(&self.supervisor)
    }

    pub fn people(&self) -> Vec<Person> {
        lock(&self.upkeep).people.clone()
    }

    /// What runs now. It asks no node.
    pub fn processes(&self) -> State {
        let supervisor = self.supervisor();
        let speed = supervisor.conditions().speed;
        let mining = match (supervisor.mines(), supervisor.is_idle()) {
            _ if self.is_held_by_attack(&supervisor) => Mining::HeldByAttack,
            (true, _) if speed < 1.0 => Mining::Slowed { percent: whole((speed * 100.0).round()) },
            (true, _) => Mining::Running { spacing_seconds: self.spacing_seconds },
            (false, false) => Mining::OnlyStratum,
            (false, true) if speed <= 0.0 => Mining::Paused,
            (false, true) => Mining::NoHashRate,
        };
        State { mining, ..supervisor.state() }
    }

    fn is_held_by_attack(&self, supervisor: &Supervisor) -> bool {
        supervisor.is_paused_by_attack() || self.is_held.load(Ordering::SeqCst)
    }

    /// Asks all nodes, and saves the network's condition.
    pub fn survey(&self) -> Survey {
        let survey = Survey::take(&self.layout, self.processes(), &mut lock(&self.watch));
        self.save_condition(&survey.state);
        survey
    }

    /// Saves the network's state for programs that do not import this crate, unless the file says the same already.
    pub(crate) fn save_condition(&self, state: &NetworkState) {
        // Otherwise the file would change with each block.
        let lines = if state.can_mine() { Vec::new() } else { state.lines() };
        let condition = json!({ "lines": lines, "can_mine": state.can_mine() });

        let mut saved = lock(&self.saved_condition);
        if saved.as_ref() != Some(&condition) && !self.is_stopping() {
            // The file only explains a wait, so a full disk must not end the network.
            *saved = save_json(&self.layout.condition(), &condition).ok().map(|()| condition);
        }
    }

    /// Whether each node is ready, or down until somebody starts it.
    pub fn is_settled(&self) -> bool {
        let supervisor = self.supervisor();
        (0..usize::from(self.settings.nodes)).all(|node| supervisor.is_ready(node) || supervisor.is_down(node))
    }

    /// Restarts nodes that have crashed. Returns what happened since the last call. Call it often.
    pub fn tick(&self) -> Result<Vec<LocalizedMessage>, Error> {
        self.supervise()?;
        Ok(std::mem::take(&mut lock(&self.upkeep).notices))
    }

    fn supervise_or_warn(&self) {
        if let Err(error) = self.supervise() {
            tracing::warn!("{error}");
        }
    }

    fn supervise(&self) -> Result<(), Error> {
        let mut upkeep = lock(&self.upkeep);
        if self.is_stopping() {
            return Ok(());
        }

        let notices = self.supervisor().tick(Instant::now());
        // `testnet person` may have added a person.
        let people_changed = people::all(&self.layout, &self.settings).is_ok_and(|people| people != upkeep.people);
        if notices.is_empty() && !people_changed {
            self.save_pause();
            return Ok(());
        }

        let state = self.publish(&mut upkeep)?;
        for (node, notice) in &notices {
            if let Notice::Ready { before } = notice {
                self.rejoin(&state.nodes, *node, before.as_ref());
            }
            upkeep.notices.push(describe(notice, &state.nodes[*node]));
        }
        Ok(())
    }

    /// Gives its links and the network's date to a node that has started after the others. `before` is where it ran.
    fn rejoin(&self, nodes: &[NodeState], node: usize, before: Option<&Addresses>) {
        let wiring = self.supervisor().wiring().clone();
        let is_late = self.supervisor().is_late(node);
        match before {
            Some(before) => links::renew(&self.layout, nodes, node, before, &wiring),
            // A node that does not answer dials it after its own restart.
            None if is_late => drop(links::make_all(&self.layout, nodes, &wiring)),
            None => return,
        }

        let ahead = self.supervisor().clock_ahead_seconds();
        set_date_of_all(&self.layout, &nodes[node..=node], ahead);
    }

    /// Saves the state if an attack's pause has begun or ended.
    fn save_pause(&self) {
        let was_held = lock(&self.saved_state).as_ref().is_some_and(|state| state.mining == Mining::HeldByAttack);
        if was_held != self.obstacles().attack_waits {
            // A full disk must not end the network.
            let _ = self.save_state();
        }
    }

    /// Saves what runs now: for `status`, and for the next `up` should this one crash.
    fn save_state(&self) -> Result<State, Error> {
        let mut saved = lock(&self.saved_state);
        let state = self.processes();
        if saved.as_ref() != Some(&state) && !self.is_stopping() {
            state.save(&self.layout)?;
            *saved = Some(state.clone());
        }
        Ok(state)
    }

    /// Also tells the wallets and the next start where the nodes are.
    fn publish(&self, upkeep: &mut Upkeep) -> Result<State, Error> {
        self.layout.require_in_place()?;
        let state = self.save_state()?;
        let addresses: Vec<_> = state.nodes.iter().map(|node| node.addresses).collect();
        save_json(&self.layout.ports(), &addresses)?;

        // A file that is damaged now must not end a running network. The people stay as they were.
        if let Ok(people) = people::all(&self.layout, &self.settings) {
            upkeep.people = people;
        }
        people::publish_names(&self.layout, &upkeep.people)?;

        let mut others = wallets::unconfigured(&self.layout)?;
        let mut names: Vec<&str> = upkeep.people.iter().map(|person| person.name.as_str()).collect();
        others.retain(|other| !names.contains(&other.as_str()));
        names.extend(others.iter().map(String::as_str));
        wallets::configure(&self.layout, &names, &wallets::endpoints(&self.layout, &state))?;
        Ok(state)
    }

    /// Tells other commands and running controls that the network stops. Returns what becomes of its chain. Only
    /// [`Testnet::stop`] may follow.
    pub fn announce_stop(&self) -> StopRequest {
        let is_temporary = lock(&self.claim).as_ref().is_some_and(|claim| claim.is_temporary);
        let request = if is_temporary { Some(StopRequest::DeleteNetwork) } else { StopRequest::load(&self.layout) };

        // If this fails, an `up --detach` at this very moment takes the network for running.
        let _ = Holder::save(&self.layout, None);
        self.cancel_controls();

        request.unwrap_or(StopRequest::KeepChain)
    }

    /// Makes controls that still work return soon. Only [`Testnet::stop`] may follow.
    pub(crate) fn cancel_controls(&self) {
        self.is_stopping.store(true, Ordering::SeqCst);
    }

    fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::SeqCst) || self.layout.is_gone()
    }

    /// Stops all nodes, and releases the directory. Kills the nodes as soon as `hurry` is true.
    pub fn stop(&self, mut hurry: impl FnMut() -> bool) -> Result<(), Error> {
        self.cancel_controls();
        let _upkeep = lock(&self.upkeep);
        let claim = lock(&self.claim).take();
        let is_temporary = claim.as_ref().is_some_and(|claim| claim.is_temporary);

        let end = Instant::now() + EXPORT_LIMIT;
        for index in self.processes().own_programs.into_keys().filter(|_| !self.layout.is_gone()) {
            self.export_blocks(&topology::node_name(index), &mut || is_temporary || Instant::now() >= end);
        }

        if claim.is_some() && !is_temporary && !self.layout.is_gone() {
            // The date is saved again below, where a failure is reported.
            let _ = self.keep_date_of_nodes();
        }

        // Nodes need not save what is deleted next.
        self.supervisor().stop(|| is_temporary || hurry());
        if claim.is_none() || self.layout.is_gone() {
            return Ok(());
        }

        let _no_writer = lock(&self.saved_state);
        for path in [self.layout.state(), self.layout.condition(), self.layout.entrance()] {
            remove_if_there(&path)?;
        }
        remove_all(&self.layout.programs())?;
        // A control that was interrupted while it mined did not save the date of its blocks.
        let ahead = self.supervisor().clock_ahead_seconds();
        if ahead > self.settings.clock_ahead_seconds {
            save_date(&self.layout, ahead)?;
        }
        if is_temporary { delete_all(&self.layout) } else { Ok(()) }
    }
}

impl Drop for Testnet {
    fn drop(&mut self) {
        // A caller that wants the error calls `stop` itself.
        let _ = self.stop(|| false);
    }
}

/// A notice as text. After a crash, the last lines of the node's log follow.
fn describe(notice: &Notice, node: &NodeState) -> LocalizedMessage {
    let name = &node.name;
    let seconds = |pause: &Duration| format!("{} s", pause.as_secs_f64());
    let stays_down = || json!({ "name": name, "command": format!("`{} start {name}`", typed("testnet")) });
    match notice {
        Notice::Ready { before } => {
            let values = json!({ "name": name, "pid": node.pid.unwrap_or_default() });
            LocalizedMessage::new(if before.is_some() { "notice.runs-again" } else { "notice.runs" }, values)
        }
        Notice::Crashed { how, last_log_lines, pause } => {
            let log: String = last_log_lines.iter().map(|line| format!("\n      its log: {line}")).collect();
            LocalizedMessage::new(
                "notice.crashed",
                json!({ "name": name, "how": how, "pause": seconds(pause), "log": log }),
            )
        }
        Notice::Killed => LocalizedMessage::new("notice.killed", stays_down()),
        Notice::Stopped => LocalizedMessage::new("notice.stopped", stays_down()),
        Notice::Adopted { pid } => LocalizedMessage::new("notice.adopted", json!({ "name": name, "pid": pid })),
        Notice::NotStarted { reason, pause } => LocalizedMessage::new(
            "notice.not-started",
            json!({ "name": name, "reason": reason, "pause": seconds(pause) }),
        ),
    }
}
