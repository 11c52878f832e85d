//! Keeps nodes running: starts them, restarts those that crash, and stops them all. A node is ready when its
//! `node.json` says so.

pub mod cables;
mod conditions;
pub mod homes;
pub mod links;
pub mod own_program;
mod pause;
pub(crate) mod peers;
mod plan;
pub mod processes;

use std::process::ExitStatus;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tally_local::launch::NodeProcess;
use tally_primitives::parsing::printable::one_line;
use tally_primitives::sync::lock;
use tally_process::files::is_held;
use tally_process::system::{End, ending_signal, signal};
use tally_rpc::node_file::NodeFile;
use tally_testnet_core::topology::Link;

use crate::files::{self, Error, Layout, logs};
use crate::network::{Addresses, NodeState, Settings, State};
use own_program::{OwnProgram, make_checkpoint, restore_checkpoint};
use pause::PausableMiner;

pub use cables::{Cable, Wiring, delay};
pub use homes::Homes;
pub use links::{Health, Watch, client, client_with, missing, patient_client, raw_block, set_date_of_all};
pub use plan::{Mining, Plan, Ports};
pub use processes::require_ended;
pub use processes::{end_child, end_ours, our_processes};

/// How long a node may take to close its store before it is killed.
const STOP_LIMIT: Duration = Duration::from_secs(10);

/// The pause before a crashed node is started again. It doubles with each start that fails.
const PAUSE: Duration = Duration::from_millis(500);

const MAX_PAUSE: Duration = Duration::from_secs(10);

/// Lines of a crashed node's log that are shown.
const LOG_LINES: usize = 3;

/// All nodes of a run. Dropping it stops them.
#[derive(Debug)]
pub struct Supervisor {
    layout: Layout,
    nodes: Vec<Node>,
    wiring: Wiring,
    /// How far the nodes' date is ahead of the machine's clock.
    clock_ahead_seconds: u32,
    /// The share of their hash rates at which all miners work.
    speed: f64,
    /// Whether an attack asks all miners to pause.
    should_pause: bool,
    /// The name in all coinbases, in place of each node's own.
    miner_name: Option<&'static str>,
    next_log_check: Instant,
}

#[derive(Debug)]
enum Phase {
    /// The process runs and does not answer yet.
    Starting { process: Process },
    /// The node answers. `leaving`: it was told to end, and this comes next.
    Ready { process: Process, leaving: Option<After> },
    /// The node does not run, and is started at this time.
    Waiting { until: Instant },
    /// The node does not run until somebody starts it.
    Down,
}

/// What comes after a node that was told to end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum After {
    Start,
    StayDown,
}

#[derive(Debug)]
struct Node {
    plan: Plan,
    phase: Phase,
    /// Where it listens, or did last.
    addresses: Option<Addresses>,
    /// Where the latest process's part of the log begins, in bytes.
    log_start: u64,
    failed_starts: u32,
    /// Runs in place of the plan's program.
    own_program: Option<OwnProgram>,
    /// Whether its next start is the first one with another program.
    is_switching: bool,
    /// Why its own program did not start.
    program_failure: Option<String>,
    miner: PausableMiner,
    /// Whether a mistake in its settings kept it from starting with the others.
    is_late: bool,
}

impl Node {
    /// A node that does not run yet.
    fn new(plan: Plan) -> Node {
        Node {
            plan,
            log_start: 0,
            phase: Phase::Down,
            addresses: None,
            failed_starts: 0,
            own_program: None,
            is_switching: false,
            program_failure: None,
            miner: PausableMiner::default(),
            is_late: false,
        }
    }

    fn state(&self) -> NodeState {
        let pid = match &self.phase {
            Phase::Starting { process } | Phase::Ready { process, .. } => Some(process.pid()),
            Phase::Waiting { .. } | Phase::Down => None,
        };
        NodeState { name: self.plan.name.clone(), pid, addresses: self.addresses }
    }

    /// After a failed start: whether that was at the node's usual addresses, and another program has taken one.
    fn has_lost_usual_port(&self) -> bool {
        self.failed_starts == 0 && self.addresses.is_some_and(|usual| usual.is_any_in_use())
    }

    /// Prepares the node's chain for its program, and returns the plan with that program.
    fn prepare(&mut self, layout: &Layout, speed: f64) -> Result<Plan, Error> {
        let mut plan = self.plan.at_speed(speed);
        if self.is_switching {
            layout.check()?;
            layout.require_in_place()?;
            restore_checkpoint(layout, &plan.name)?;
            if self.own_program.is_some() {
                make_checkpoint(layout, &plan.name)?;
            }
            self.is_switching = false;
        }

        layout.check_node_settings(&plan.name, self.own_program.is_some())?;
        if let Some(own) = &self.own_program {
            plan.program = own.program.clone();
        }
        Ok(plan)
    }
}

impl Supervisor {
    /// Starts all nodes. If one cannot be started, those before it are stopped again. `miner_name` goes into all
    /// coinbases, in place of each node's own name.
    pub fn start(layout: &Layout, plans: Vec<Plan>, miner_name: Option<&'static str>) -> Result<Supervisor, Error> {
        let mut supervisor = Supervisor::new(layout, 1.0, miner_name);
        for plan in plans {
            restore_checkpoint(layout, &plan.name)?;
            layout.check_node_settings(&plan.name, false)?;
            supervisor.launch(plan)?;
        }
        Ok(supervisor)
    }

    /// Starts the nodes whose settings have no mistake. The others stay down, and `note` says why. Fails if that
    /// leaves none.
    pub(crate) fn start_without_mistaken(
        layout: &Layout,
        plans: Vec<Plan>,
        speed: f64,
        note: &mut dyn FnMut(&str),
    ) -> Result<Supervisor, Error> {
        let mut supervisor = Supervisor::new(layout, speed, None);
        let mut mistakes = Vec::new();
        for plan in plans {
            restore_checkpoint(layout, &plan.name)?;
            match layout.check_node_settings(&plan.name, false) {
                Ok(()) => supervisor.launch(plan)?,
                Err(mistake) => {
                    mistakes.push((plan.name.clone(), mistake));
                    supervisor.nodes.push(Node { is_late: true, ..Node::new(plan) });
                }
            }
        }

        let is_none_left = mistakes.len() == supervisor.nodes.len();
        for (name, mistake) in mistakes {
            if is_none_left {
                return Err(mistake);
            }
            // The file may be a stranger's.
            note(&one_line(&format!("note: {mistake}")));
            note(&format!("note: correct the file, and then type `testnet start {name}`"));
        }
        Ok(supervisor)
    }

    fn new(layout: &Layout, speed: f64, miner_name: Option<&'static str>) -> Supervisor {
        Supervisor {
            layout: layout.clone(),
            nodes: Vec::new(),
            wiring: Wiring::default(),
            clock_ahead_seconds: 0,
            speed,
            should_pause: false,
            miner_name,
            next_log_check: Instant::now(),
        }
    }

    fn launch(&mut self, plan: Plan) -> Result<(), Error> {
        let process = plan.at_speed(self.speed).start(&self.layout, plan.preferred, &[], self.miner_name)?;
        let log_start = process.log_start();
        let phase = Phase::Starting { process: Process::Started(process) };

        self.nodes.push(Node { log_start, phase, ..Node::new(plan) });
        Ok(())
    }

    /// Whether a node has missed the start of the network, in which the nodes were linked.
    pub(crate) fn is_late(&self, node: usize) -> bool {
        self.nodes[node].is_late
    }

    /// Fails if a mistake in its settings would keep a node from starting again.
    pub(crate) fn check_settings(&self, node: usize) -> Result<(), Error> {
        let node = &self.nodes[node];
        self.layout.check_node_settings(&node.plan.name, node.own_program.is_some())
    }

    /// The same for all nodes but those that stay down.
    pub(crate) fn check_settings_of_running(&self) -> Result<(), Error> {
        (0..self.nodes.len()).filter(|node| self.runs(*node)).try_for_each(|node| self.check_settings(node))
    }

    /// Looks at all nodes once, and reports what happened. It never waits, so call it often.
    pub fn tick(&mut self, now: Instant) -> Vec<(usize, Notice)> {
        self.follow_attack();
        let notices = (0..self.nodes.len()).filter_map(|index| Some((index, self.look_at(index, now)?))).collect();

        // Only afterwards, because the notice of a crash quotes the log.
        if now >= self.next_log_check {
            self.next_log_check = now + logs::CHECK_EVERY;
            self.rotate_logs();
        }
        notices
    }

    /// Pauses the miners while an attack asks for that, and resumes them afterwards.
    pub(crate) fn follow_attack(&mut self) {
        self.should_pause = is_held(&self.layout.pause_lock());

        for node in self.nodes.iter_mut().filter(|node| matches!(node.phase, Phase::Ready { .. })) {
            let Some(mining) = &node.plan.mining else { continue };
            let state = node.state();
            node.miner.update(self.should_pause, mining.limit * self.speed, || client(&self.layout, &state));
        }
    }

    /// Call this when a node has not confirmed a new limit. It then gets that limit when it answers again.
    pub(crate) fn note_missed_limit(&mut self, node: usize) {
        self.nodes[node].miner.note_failure();
    }

    /// Whether an attack asks for a pause, or a miner has yet to resume after one.
    pub(crate) fn is_paused_by_attack(&self) -> bool {
        let is_paused = |index: usize| self.is_ready(index) && self.nodes[index].miner.is_paused();
        self.should_pause || (0..self.nodes.len()).any(is_paused)
    }

    /// The limits to send to the nodes after a change. During a pause there are none: its end brings them.
    pub(crate) fn limits_to_send(&self) -> Vec<Option<f64>> {
        if self.should_pause { Vec::new() } else { self.limits() }
    }

    fn rotate_logs(&mut self) {
        logs::rotate(&self.layout.up_log());
        for node in &mut self.nodes {
            if logs::rotate(&self.layout.node_log(&node.plan.name)) {
                node.log_start = 0;
            }
        }
    }

    /// The same for nodes that are all needed: fails if one has ended. `name` replaces the node's own name in the
    /// error.
    pub fn check(&mut self, name: Option<&str>) -> Result<(), Error> {
        for (node, notice) in self.tick(Instant::now()) {
            let name = name.unwrap_or(&self.nodes[node].plan.name);
            notice.failure(name).map_or(Ok(()), Err)?;
        }
        Ok(())
    }

    fn look_at(&mut self, index: usize, now: Instant) -> Option<Notice> {
        let name = self.nodes[index].plan.name.clone();
        match &mut self.nodes[index].phase {
            Phase::Starting { process } => {
                if let Some(how) = process.ended(&self.layout, &name) {
                    // Another program may have taken one of the preferred ports just now.
                    if self.nodes[index].plan.preferred.take().is_some() {
                        self.nodes[index].phase = Phase::Waiting { until: now };
                        return None;
                    }
                    let deserves_second_start = self.nodes[index].has_lost_usual_port();
                    let pause = self.pause_after_failure(index, now);
                    let notice = self.crashed(index, &how, pause);
                    if !deserves_second_start {
                        self.abandon_own_program(index, &notice);
                    }
                    return Some(notice);
                }
                let file = NodeFile::read(&self.layout.node_dir(&name))?;
                if file.pid == process.pid() {
                    return Some(self.became_ready(index, file.into()));
                }

                // A script without `exec` has started the node. Our signals would only reach the script.
                let is_ours =
                    || our_processes(&self.layout).iter().any(|ours| ours.pid == file.pid && ours.node == name);
                if self.nodes[index].own_program.is_some() && is_ours() {
                    signal(file.pid, End::Ask);
                }
                None
            }
            Phase::Ready { process, leaving } => {
                let leaving = *leaving;
                let how = process.ended(&self.layout, &name)?;
                self.ended(index, &how, leaving, now)
            }
            Phase::Waiting { until } if *until <= now => self.start_again(index, now),
            Phase::Waiting { .. } | Phase::Down => None,
        }
    }

    fn became_ready(&mut self, index: usize, addresses: Addresses) -> Notice {
        let node = &mut self.nodes[index];
        let before = node.addresses.replace(addresses);
        let leads_here = |(link, _): &(&Link, &Arc<Cable>)| link.to == index;
        self.wiring.cables.iter().filter(leads_here).for_each(|(_, cable)| cable.lead_to(addresses.listen));
        node.failed_starts = 0;
        node.plan.preferred = None;
        let phase = std::mem::replace(&mut node.phase, Phase::Down);
        if let Phase::Starting { process } = phase {
            node.phase = Phase::Ready { process, leaving: None };
        }
        Notice::Ready { before }
    }

    fn ended(&mut self, index: usize, ending: &Ending, leaving: Option<After>, now: Instant) -> Option<Notice> {
        match leaving {
            Some(After::Start) => {
                self.nodes[index].phase = Phase::Waiting { until: now };
                return None;
            }
            Some(After::StayDown) => {
                self.nodes[index].phase = Phase::Down;
                remove_traces(&self.layout, &self.nodes[index].plan.name);
                return Some(Notice::Killed);
            }
            None => {}
        }
        if ending.is_clean {
            self.nodes[index].phase = Phase::Down;
            return Some(Notice::Stopped);
        }
        self.nodes[index].phase = Phase::Waiting { until: now + PAUSE };
        Some(self.crashed(index, ending, PAUSE))
    }

    fn crashed(&self, index: usize, ending: &Ending, pause: Duration) -> Notice {
        let node = &self.nodes[index];
        let last_log_lines = files::last_lines(&self.layout.node_log(&node.plan.name), node.log_start, LOG_LINES);
        Notice::Crashed { how: ending.how.clone(), last_log_lines, pause }
    }

    /// Doubles the pause with each failure in a row.
    fn pause_after_failure(&mut self, index: usize, now: Instant) -> Duration {
        let node = &mut self.nodes[index];
        let pause = PAUSE.saturating_mul(1 << node.failed_starts.min(10)).min(MAX_PAUSE);
        node.failed_starts += 1;
        node.phase = Phase::Waiting { until: now + pause };
        pause
    }

    fn start_again(&mut self, index: usize, now: Instant) -> Option<Notice> {
        let speed = if self.should_pause { 0.0 } else { self.speed };
        self.nodes[index].miner.note_restart(self.should_pause);

        let node = &self.nodes[index];
        if let Some(pid) = processes::process_of(&self.layout, &node.plan.name) {
            self.nodes[index].phase = Phase::Starting { process: Process::Found(pid) };
            return Some(Notice::Adopted { pid });
        }
        // Peers and wallets know its old addresses. If it could not start there, another program may have taken a port.
        let usual = if node.failed_starts == 0 { node.addresses } else { None };
        let nodes = self.state().nodes;
        let peers: Vec<String> = node
            .plan
            .dials
            .iter()
            .map(|peer| Link { from: index, to: *peer })
            .filter(|link| !self.wiring.cut.contains(link))
            .filter_map(|link| self.wiring.address(&nodes, link))
            .collect();
        let plan = self.nodes[index].prepare(&self.layout, speed);
        match plan.and_then(|plan| plan.start(&self.layout, usual, &peers, self.miner_name)) {
            Ok(process) => {
                self.nodes[index].log_start = process.log_start();
                self.nodes[index].phase = Phase::Starting { process: Process::Started(process) };
                None
            }
            Err(error) => {
                let pause = self.pause_after_failure(index, now);
                let notice = Notice::NotStarted { reason: error.to_string(), pause };
                self.abandon_own_program(index, &notice);
                Some(notice)
            }
        }
    }

    /// After a failed start, a node returns to the usual program, at its usual addresses.
    fn abandon_own_program(&mut self, index: usize, notice: &Notice) {
        let node = &mut self.nodes[index];
        if node.own_program.take().is_some() {
            node.is_switching = true;
            node.failed_starts = 0;
            node.program_failure = notice.clone().failure("it").map(|error| error.to_string());
        }
    }

    /// Restarts a node with a program of the user, or with the usual one. Returns the process that ends.
    pub(crate) fn switch_program(&mut self, index: usize, own: Option<OwnProgram>) -> Option<u32> {
        // A program that has not finished starting or stopping may hang.
        if matches!(self.nodes[index].phase, Phase::Starting { .. } | Phase::Ready { leaving: Some(_), .. }) {
            self.kill(index);
        }

        let node = &mut self.nodes[index];
        node.own_program = own;
        node.is_switching = true;
        node.program_failure = None;
        self.restart(index, Instant::now())
    }

    pub fn own_program(&self, index: usize) -> Option<&OwnProgram> {
        self.nodes[index].own_program.as_ref()
    }

    pub(crate) fn take_program_failure(&mut self, index: usize) -> Option<String> {
        self.nodes[index].program_failure.take()
    }

    /// The nodes as `state.json` lists them.
    pub fn state(&self) -> State {
        let routers = self.wiring.homes.as_ref().map(|homes| homes.routers.clone()).unwrap_or_default();
        let own_program = |index| Some((index, self.own_program(index)?.version));
        State {
            own_programs: (0..self.nodes.len()).filter_map(own_program).collect(),
            nodes: self.nodes.iter().map(Node::state).collect(),
            routers,
            cut: self.wiring.cut.clone(),
            ..State::default()
        }
    }

    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// Says that the plans have put the nodes into these homes.
    pub(crate) fn set_homes(&mut self, homes: Option<Homes>) {
        self.wiring.homes = homes.map(Arc::new);
    }

    /// All links, also those that are cut.
    pub fn links(&self) -> Vec<Link> {
        self.wiring.links(self.nodes.len())
    }

    pub fn ready(&self) -> usize {
        self.nodes.iter().filter(|node| matches!(node.phase, Phase::Ready { .. })).count()
    }

    /// Stops a node and starts it again at once, or starts one that is down. A node that is starting is left alone.
    /// Returns the process that ends.
    pub fn restart(&mut self, node: usize, now: Instant) -> Option<u32> {
        let node = &mut self.nodes[node];
        match &mut node.phase {
            Phase::Ready { process, leaving } => {
                processes::ask_to_stop(&self.layout, &node.plan.name, process.pid());
                *leaving = Some(After::Start);
                Some(process.pid())
            }
            Phase::Starting { .. } => None,
            phase @ (Phase::Waiting { .. } | Phase::Down) => {
                *phase = Phase::Waiting { until: now };
                None
            }
        }
    }

    /// Kills a node, as `kill -9` does; it stays down. False if it is down already.
    pub fn kill(&mut self, node: usize) -> bool {
        let phase = &mut self.nodes[node].phase;
        match std::mem::replace(phase, Phase::Down) {
            Phase::Starting { process } | Phase::Ready { process, .. } => {
                process.signal(End::Kill);
                *phase = Phase::Ready { process, leaving: Some(After::StayDown) };
                true
            }
            Phase::Waiting { .. } => true,
            Phase::Down => false,
        }
    }

    /// Whether a node is ready, and was not told to end.
    pub fn is_ready(&self, node: usize) -> bool {
        matches!(self.nodes[node].phase, Phase::Ready { leaving: None, .. })
    }

    /// Whether a node is down until somebody starts it.
    pub fn is_down(&self, node: usize) -> bool {
        matches!(self.nodes[node].phase, Phase::Down)
    }

    /// Remembers a node's hash rate for its next start. False if it does not mine.
    pub fn set_limit(&mut self, node: usize, limit: f64) -> bool {
        match &mut self.nodes[node].plan.mining {
            Some(mining) => {
                mining.limit = limit;
                true
            }
            None => false,
        }
    }

    /// Gives a node the newest rules from its next start on. False if it has them.
    pub fn upgrade(&mut self, node: usize) -> bool {
        std::mem::replace(&mut self.nodes[node].plan.has_old_rules, false)
    }

    /// Whether a node lacks the newest rules.
    pub fn has_old_rules(&self, node: usize) -> bool {
        self.nodes[node].plan.has_old_rules
    }

    /// Whether the miner of any node works.
    pub fn mines(&self) -> bool {
        let works = |(index, limit)| limit > Some(0.0) && !self.is_down(index);
        !self.should_pause && self.limits().into_iter().enumerate().any(works)
    }

    /// Whether no node makes blocks: those that are up neither mine nor let miners connect.
    pub fn is_idle(&self) -> bool {
        let accepts_miners = |node: &Node| node.plan.stratum.is_some() && !matches!(node.phase, Phase::Down);
        !self.nodes.is_empty() && !self.mines() && !self.nodes.iter().any(accepts_miners)
    }

    /// How far the network's date is ahead of the machine's clock.
    pub fn clock_ahead_seconds(&self) -> u32 {
        self.clock_ahead_seconds
    }

    /// Moves the network's date forward, and returns how far it is ahead now. The nodes do not know it yet.
    ///
    /// Blocks on demand take hardly any time, but their timestamps must be as far apart as those of usual blocks:
    /// otherwise the difficulty would double with every forty of them, and time locks would not open.
    pub fn advance_clock(&mut self, seconds: u32) -> u32 {
        self.clock_ahead_seconds = self.clock_ahead_seconds.saturating_add(seconds);
        self.clock_ahead_seconds
    }

    /// Sets the share of their hash rates at which all miners work, also those of nodes that start later.
    pub fn set_speed(&mut self, speed: f64) {
        self.speed = speed;
    }

    /// The hash rate that each node's miner has outside of a pause, in H/s; `None` for a node that does not mine.
    pub fn limits(&self) -> Vec<Option<f64>> {
        self.nodes.iter().map(|node| node.plan.mining.as_ref().map(|mining| mining.limit * self.speed)).collect()
    }

    /// Cuts or heals links: no node dials over a link that is cut, and a healed link is quick. Returns the links that
    /// this changed.
    pub fn set_cut(&mut self, links: &[Link], cut: bool) -> Vec<Link> {
        let change = |link: &&Link| match cut {
            true => self.wiring.cut.insert(**link),
            false => self.wiring.cut.remove(*link) | self.wiring.make_quick(**link),
        };
        links.iter().filter(change).copied().collect()
    }

    pub fn wiring(&self) -> &Wiring {
        &self.wiring
    }

    /// Sets how long messages take over a link. If it has a cable only from now on, its nodes must move to that.
    pub(crate) fn set_delay(&mut self, link: Link, delay: Duration) -> Result<(), Error> {
        if self.wiring.homes.is_some() {
            return Err(Error::bad("links between routers cannot be slowed: start the network without --routers"));
        }
        if !self.wiring.cables.contains_key(&link) {
            let cable = Cable::lay().map_err(Error::system("open a port for a slow link"))?;
            if let Some(addresses) = self.nodes.get(link.to).and_then(|node| node.addresses) {
                cable.lead_to(addresses.listen);
            }
            self.wiring.cables.insert(link, cable);
        }
        self.wiring.cables[&link].set_delay(delay);
        Ok(())
    }

    /// Stops all nodes, does some work with their files, and lets those that ran start again. Returns them by index.
    pub(crate) fn while_stopped<T>(&mut self, work: impl FnOnce() -> T) -> (T, Vec<usize>) {
        let ran: Vec<usize> = (0..self.nodes.len()).filter(|node| self.runs(*node)).collect();
        self.stop(|| false);
        let done = work();
        for node in &ran {
            self.nodes[*node].phase = Phase::Waiting { until: Instant::now() };
        }
        (done, ran)
    }

    fn runs(&self, node: usize) -> bool {
        !matches!(self.nodes[node].phase, Phase::Down | Phase::Ready { leaving: Some(After::StayDown), .. })
    }

    /// Stops all nodes. Kills those that take too long, or all that are left as soon as `hurry` is true.
    pub fn stop(&mut self, mut hurry: impl FnMut() -> bool) {
        let mut running: Vec<(String, Process)> = Vec::new();
        for node in &mut self.nodes {
            if let Phase::Starting { process } | Phase::Ready { process, .. } =
                std::mem::replace(&mut node.phase, Phase::Down)
            {
                // A node that stops properly writes to its old path.
                if self.layout.is_gone() {
                    process.signal(End::Kill);
                } else {
                    processes::ask_to_stop(&self.layout, &node.plan.name, process.pid());
                }
                running.push((node.plan.name.clone(), process));
            }
        }
        let end = Instant::now() + STOP_LIMIT;
        loop {
            running.retain_mut(|(name, process)| process.ended(&self.layout, name).is_none());
            if running.is_empty() {
                break;
            }
            if hurry() || Instant::now() >= end {
                for (_, process) in &running {
                    process.signal(End::Kill);
                }
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        for node in self.nodes.iter().filter(|_| !self.layout.is_gone()) {
            remove_traces(&self.layout, &node.plan.name);
        }
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        self.stop(|| false);
    }
}

/// Removes the files that say that a node runs. A killed node leaves them behind.
pub(crate) fn remove_traces(layout: &Layout, node: &str) {
    for path in [layout.node_file(node), layout.cookie(node)] {
        // If this fails, the next start overwrites the file.
        let _ = files::remove_if_there(&path);
    }
}

/// An event in the life of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// The node answers. If it did `before`, at those addresses, its peers must learn where it is now.
    Ready { before: Option<Addresses> },
    /// The node ended without being asked to. It is started again after a pause.
    Crashed { how: String, last_log_lines: Vec<String>, pause: Duration },
    /// A control killed the node. It stays down.
    Killed,
    /// The node ended because somebody asked it to. It stays down.
    Stopped,
    /// Somebody else started the node in the meantime. It is looked after from now on.
    Adopted { pid: u32 },
    /// The node could not be started. The next attempt comes after a pause.
    NotStarted { reason: String, pause: Duration },
}

impl Notice {
    /// The error that this is where all nodes are needed; `None` for a node that runs.
    pub fn failure(self, name: &str) -> Option<Error> {
        let (how, log) = match self {
            Notice::Ready { .. } | Notice::Adopted { .. } => return None,
            Notice::Crashed { how, last_log_lines, .. } => (how, last_log_lines.join(" / ")),
            Notice::Killed | Notice::Stopped => ("ended".to_owned(), String::new()),
            Notice::NotStarted { reason, .. } => (format!("did not start: {reason}"), String::new()),
        };
        Some(Error::NodeFailed { name: name.to_owned(), how, log })
    }
}

#[derive(Debug)]
enum Process {
    /// We started it.
    Started(NodeProcess),
    /// Somebody else started it, in our network's directory.
    Found(u32),
}

struct Ending {
    /// Whether the node stopped properly, as it does when somebody asks it to.
    is_clean: bool,
    how: String,
}

impl Process {
    fn pid(&self) -> u32 {
        match self {
            Process::Started(process) => process.pid(),
            Process::Found(pid) => *pid,
        }
    }

    /// Sends a signal. A child keeps its process id until we have asked how it ended, so the signal cannot reach a
    /// stranger. A process that we only found may have ended; then `ended` reports it.
    fn signal(&self, end: End) {
        signal(self.pid(), end);
    }

    /// How the process ended; `None` while it runs.
    fn ended(&mut self, layout: &Layout, name: &str) -> Option<Ending> {
        match self {
            Process::Started(process) => match process.status() {
                Ok(status) => status.map(|status| Ending { is_clean: status.success(), how: describe(status) }),
                Err(error) => Some(Ending { is_clean: false, how: error.to_string() }),
            },
            Process::Found(pid) => (processes::process_of(layout, name) != Some(*pid))
                .then(|| Ending { is_clean: false, how: "ended".to_owned() }),
        }
    }
}

fn describe(status: ExitStatus) -> String {
    match (status.code(), ending_signal(status)) {
        (Some(0), _) => "ended".to_owned(),
        (Some(code), _) => format!("ended with exit code {code}"),
        (None, Some(9)) => "was killed (signal 9)".to_owned(),
        (None, Some(signal)) => format!("was ended by signal {signal}"),
        (None, None) => format!("ended: {status}"),
    }
}

/// Saves how far the date is ahead, for nodes that start later and for the next `up`.
pub fn save_date(layout: &Layout, ahead_seconds: u32) -> Result<(), Error> {
    change_settings(layout, |settings| {
        settings.clock_ahead_seconds = settings.clock_ahead_seconds.max(ahead_seconds);
    })
}

/// Changes the settings for the next `up`.
pub(crate) fn change_settings(layout: &Layout, change: impl FnOnce(&mut Settings)) -> Result<(), Error> {
    /// Without it, one of two controls could save the settings as they were before the other one's change.
    static SAVING: Mutex<()> = Mutex::new(());
    let _saving = lock(&SAVING);
    layout.require_in_place()?;
    if let Some(mut settings) = Settings::load(layout)? {
        change(&mut settings);
        settings.save(layout)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
