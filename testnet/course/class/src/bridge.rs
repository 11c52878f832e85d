//! Connects the phones' cables with the network's nodes, and shows the phones on the stage.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use qrcode::{Color, EcLevel, QrCode};
use serde::{Deserialize, Serialize};
use tally_class_core::class::{NewTip, SavedSeat};
use tally_class_core::frames::{self, Relayed};
use tally_class_core::words::Entry;
use tally_class_core::{Class, Command, Config, ConnectionId, End, Output};
use tally_net::files::{self, Error, Layout};
use tally_net::network::{Clock, NodeState, Person};
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::hash::sha256;
use tally_primitives::params::Params;
use tally_primitives::parsing::printable::one_line;
use tally_primitives::sync::lock;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_process::system::raise_open_files;
use tally_testnet_core::topology::Link;
use tally_ui::model::{ClassView, ClassWarning, PulseKind, Reached};
use tally_ui::view_model::ViewModel;
use tally_ui::view_model::phones::PhoneReport;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::queue::{PAUSE, Queue, QueueWriter, is_written};
use super::stranger::Stranger;

/// The most phones of a class, with those that sleep.
pub const MAX_PHONES: usize = 500;

/// Each phone has a connection, and a cable to a node.
const OPEN_FILES: u64 = 2_048;

const TICK: Duration = Duration::from_millis(50);

/// Names and cables are drawn no more often than this.
const SHOW_MS: u64 = 500;
const SAVE_MS: u64 = 2_000;

const CONNECT_LIMIT: Duration = Duration::from_secs(2);

/// How long the lecturer sees a warning after its last cause.
const WARNING_MS: u64 = 30_000;

/// A phone keeps every block in memory, and replays all of them whenever its page loads. The manual's page on
/// performance has the cost by length.
pub const LONG_CHAIN: Height = Height::new(10_000);

/// What the user wants of the class.
#[derive(Clone, Debug)]
pub struct ClassPlan {
    pub name: String,
    pub params: Params,
    /// People who have no phone, such as Alice.
    pub people: Vec<Person>,
    pub nodes: usize,
    /// Of all phones together.
    pub hashes_per_second: u64,
    /// The relay that phones call, in place of this machine.
    pub relay: Option<String>,
}

/// `class.json`: what lasts from one lesson to the next. It has the keys with which phones find their seats.
#[derive(Default, Serialize, Deserialize)]
struct SavedClass {
    /// Proves to a relay whose class this is.
    secret: String,
    seats: Vec<SavedSeat>,
}

/// Frees all seats. The class keeps its address at a relay, which may be on paper.
pub fn free_seats(layout: &Layout) -> Result<(), Error> {
    let Some(SavedClass { secret, .. }) = files::load_json(layout, &layout.class())? else { return Ok(()) };
    files::replace_private(&layout.class(), &files::json(&SavedClass { secret, seats: Vec::new() })?)
}

/// Fails if the file of the class is damaged.
pub fn check_saved(layout: &Layout) -> Result<(), Error> {
    files::load_json::<SavedClass>(layout, &layout.class()).map(drop)
}

pub struct ClassBridge {
    pub plan: ClassPlan,
    clock: Clock,
    state: Mutex<State>,
    /// The program for the phones' nodes, compressed with gzip.
    pub program: Option<Vec<u8>>,
    secret: String,
    file: PathBuf,
    /// Runs the connections, once the server has started.
    runtime: OnceLock<Handle>,
}

#[derive(Default)]
struct State {
    /// The relay has accepted the class at least once.
    was_open: bool,
    is_chain_long: bool,
    class: Class,
    nodes: Vec<NodeState>,
    lines: BTreeMap<ConnectionId, QueueWriter>,
    /// The ends of cables at the network's nodes.
    to_nodes: BTreeMap<u32, QueueWriter>,
    /// The same for cables of a stranger who offers this payment.
    strangers: BTreeMap<u32, Stranger>,
    offered: Option<Transaction>,
    next_caller: ConnectionId,
    /// Phones whose node has run, in the order in which the stage shows them.
    on_stage: Vec<usize>,
    view: ClassView,
    /// Until when the lecturer sees each.
    warnings: BTreeMap<ClassWarning, u64>,
    /// The version of the class that the stage shows; `None` if something else has changed.
    shown: Option<u64>,
    shown_ms: u64,
    tips: Vec<NewTip>,
    /// The seats in the file. `None` until this run has written it.
    saved: Option<Vec<SavedSeat>>,
    saved_ms: u64,
}

impl ClassBridge {
    pub fn open(plan: ClassPlan, clock: Clock, layout: &Layout) -> Result<Arc<ClassBridge>, Error> {
        raise_open_files(OPEN_FILES);
        let SavedClass { mut secret, seats } = files::load_json(layout, &layout.class())?.unwrap_or_default();
        if secret.is_empty() {
            secret = tally_net::web::new_token()?;
        }
        let on_stage = (0..seats.len()).filter(|seat| seats[*seat].lock.is_some()).collect();
        let config = Config {
            seats: MAX_PHONES,
            hashes_per_second: plan.hashes_per_second,
            network: plan.params.to_toml(),
            nodes: plan.nodes,
            first_question: u32::try_from(clock.now_ms() % u64::from(u32::MAX)).unwrap_or_default(),
        };
        let class = Class::new(config, seats);
        let program = find_program();
        let view = ClassView { name: plan.name.clone(), has_program: program.is_some(), ..ClassView::default() };
        let state = State { class, on_stage, view, ..State::default() };
        let file = layout.class();
        Ok(Arc::new(ClassBridge {
            plan,
            clock,
            state: Mutex::new(state),
            program,
            secret,
            file,
            runtime: OnceLock::new(),
        }))
    }

    /// The letters by which phones find the class at a relay. They follow from the secret, so that nobody else can have
    /// them.
    pub fn code(&self) -> String {
        code_of(&self.secret)
    }

    pub fn secret(&self) -> &str {
        &self.secret
    }

    /// Where phones join. `server` is the address of the control room for others.
    pub fn set_address(&self, server: &str) {
        let address = match &self.plan.relay {
            Some(relay) => format!("{}/{}", relay.trim_end_matches('/'), self.code()),
            None => format!("{server}/join"),
        };
        let view = &mut lock(&self.state).view;
        (view.qr, view.qr_size) = qr_path(&address).unwrap_or_default();
        view.address = address;
    }

    pub fn address(&self) -> String {
        lock(&self.state).view.address.clone()
    }

    /// Call this when nodes got other addresses, or when somebody without a phone came.
    pub fn set_network(self: &Arc<ClassBridge>, nodes: &[NodeState], people: &[Person]) {
        lock(&self.state).nodes = nodes.to_vec();
        self.command(Command::Others(entries(people)));
    }

    /// A phone has come this far.
    pub fn reached(&self, how_far: Reached) {
        let mut state = lock(&self.state);
        state.view.reached = state.view.reached.max(how_far);
        state.shown = None;
    }

    /// What keeps the relay from working, or that it works.
    pub fn relay_is(&self, problem: Option<String>) {
        let mut state = lock(&self.state);
        match (&state.view.problem, &problem) {
            (before, Some(why)) if *before != problem => {
                tracing::warn!("warning: nobody can join, because the relay cannot be used: {}", one_line(why));
            }
            (Some(_), None) if state.was_open => tracing::warn!("the relay works again"),
            _ => {}
        }
        state.was_open |= problem.is_none();
        state.view.problem = problem;
        state.shown = None;
    }

    /// Whether its address has ever led to the class.
    pub fn was_open(&self) -> bool {
        self.plan.relay.is_none() || lock(&self.state).was_open
    }

    /// The links of phones that are cut or slow, by the names of their ends.
    pub fn broken_links(&self) -> BTreeSet<(String, String)> {
        let class = &lock(&self.state).class;
        class.links().broken().map(|(a, b)| (class.seats().name_of(a), class.seats().name_of(b))).collect()
    }

    pub fn warn(&self, warning: ClassWarning) {
        let now_ms = self.clock.now_ms();
        lock(&self.state).warn(warning, now_ms);
    }

    /// Changes the class, and carries out what follows.
    pub fn with<R>(self: &Arc<ClassBridge>, act: impl FnOnce(&mut Class, u64) -> R) -> R {
        let now_ms = self.clock.now_ms();
        let mut state = lock(&self.state);
        let result = act(&mut state.class, now_ms);
        while let Some(output) = state.class.poll_output() {
            self.carry_out(&mut state, output, now_ms);
        }
        result
    }

    pub fn command(self: &Arc<ClassBridge>, command: Command) {
        self.with(|class, now_ms| class.handle_command(now_ms, command));
    }

    fn carry_out(self: &Arc<ClassBridge>, state: &mut State, what: Output, now_ms: u64) {
        match what {
            Output::Say { to, text } => state.send(to, Relayed::Text(text)),
            Output::Send { to, frame } if state.lines.get(&to).is_some_and(QueueWriter::is_overloaded) => {
                frames::split(&frame).into_iter().for_each(|(cable, _)| state.class.handle_overload(cable));
            }
            Output::Send { to, frame } => state.send(to, Relayed::Frame(frame)),
            Output::Disconnect { to } => {
                state.send(to, Relayed::Gone);
                state.lines.remove(&to);
            }
            Output::Dial { cable, node } if node == self.plan.nodes => {
                let stranger = state.offered.clone().map(|payment| Stranger::call(&self.plan.params, payment, now_ms));
                if let Some(Ok(mut stranger)) = stranger {
                    let opening = stranger.handle_bytes(&[]).unwrap_or_default();
                    state.strangers.insert(cable, stranger);
                    state.class.handle_node_bytes(now_ms, cable, &opening);
                }
            }
            Output::Dial { cable, node } => {
                let address = state.nodes.get(node).and_then(|node| Some(node.reachable()?.listen));
                let (to_node, queue) = QueueWriter::new();
                state.to_nodes.insert(cable, to_node);
                if let Some(runtime) = self.runtime.get() {
                    runtime.spawn(Arc::clone(self).connect_cable(cable, address, queue));
                }
            }
            Output::ToNode { cable, bytes } => {
                if let Some(stranger) = state.strangers.get_mut(&cable) {
                    let Some(answer) = stranger.handle_bytes(&bytes) else {
                        state.strangers.remove(&cable);
                        return state.class.handle_node_closed(cable);
                    };
                    return state.class.handle_node_bytes(now_ms, cable, &answer);
                }
                match state.to_nodes.get(&cable) {
                    // The phone cannot be made to wait: behind a relay, all others would wait with it.
                    Some(to_node) if to_node.is_overloaded() => {
                        to_node.discard();
                        state.to_nodes.remove(&cable);
                        state.class.handle_overload(cable);
                    }
                    // If the node has hung up, the cable is removed soon.
                    Some(to_node) => _ = to_node.send(Relayed::Frame(bytes)),
                    None => {}
                }
            }
            Output::CloseCable { cable } => drop((state.to_nodes.remove(&cable), state.strangers.remove(&cable))),
            Output::ReportTip(tip) => state.tips.push(tip),
            Output::ReportOverload => state.warn(ClassWarning::Overload, now_ms),
        }
    }

    pub fn handle_connected(&self, line: QueueWriter) -> ConnectionId {
        let now_ms = self.clock.now_ms();
        let mut state = lock(&self.state);
        state.next_caller += 1;
        let caller = state.next_caller;
        state.lines.insert(caller, line);
        state.class.handle_connected(now_ms, caller);
        caller
    }

    pub fn handle_packet(self: &Arc<ClassBridge>, caller: ConnectionId, what: &Relayed) {
        self.with(|class, now_ms| match what {
            Relayed::Text(text) => class.handle_text(now_ms, caller, text),
            Relayed::Frame(frame) => class.handle_frame(now_ms, caller, frame),
            Relayed::Came | Relayed::Gone | Relayed::Notice(_) => {}
        });
    }

    pub fn handle_disconnected(self: &Arc<ClassBridge>, caller: ConnectionId) {
        self.with(|class, _| class.handle_disconnected(caller));
        lock(&self.state).lines.remove(&caller);
    }

    /// The end of a cable at one of the network's nodes.
    async fn connect_cable(self: Arc<ClassBridge>, cable: u32, address: Option<SocketAddr>, mut queue: Queue) {
        let connecting = async { TcpStream::connect(address?).await.ok() };
        if let Ok(Some(stream)) = timeout(CONNECT_LIMIT, connecting).await {
            // If this fails, answers are only slower.
            let _ = stream.set_nodelay(true);
            let (mut from_node, mut to_node) = stream.into_split();
            let writing = async {
                while let Some((_, Relayed::Frame(bytes))) = queue.next().await
                    && is_written(to_node.write_all(&bytes)).await
                {}
            };
            let reading = async {
                let mut buffer = vec![0; 16 << 10];
                while let Ok(count @ 1..) = from_node.read(&mut buffer).await {
                    self.with(|class, now_ms| class.handle_node_bytes(now_ms, cable, &buffer[..count]));
                    while self.is_busy(cable) {
                        sleep(PAUSE).await;
                    }
                }
            };
            tokio::select! {
                () = writing => {}
                () = reading => {}
            }
        }
        self.with(|class, _| class.handle_node_closed(cable));
        lock(&self.state).to_nodes.remove(&cable);
    }

    fn is_busy(&self, cable: u32) -> bool {
        let state = lock(&self.state);
        let line = state.class.connection_at(cable).and_then(|caller| state.lines.get(&caller));
        line.is_some_and(QueueWriter::is_busy)
    }

    /// Looks after the class as long as the server runs. `on_stage` lends the state of the page.
    pub async fn run(self: Arc<ClassBridge>, on_stage: impl Fn(&dyn Fn(&mut ViewModel, u64))) {
        let _ = self.runtime.set(Handle::current());
        let mut ticks = interval(TICK);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            ticks.tick().await;
            self.with(Class::tick);
            self.show(&on_stage);
            self.save();
        }
    }

    /// Tells the stage what has changed.
    fn show(&self, on_stage: impl Fn(&dyn Fn(&mut ViewModel, u64))) {
        let now_ms = self.clock.now_ms();
        let (news, report) = {
            let mut state = lock(&self.state);
            state.end_warnings(now_ms);
            let news = std::mem::take(&mut state.tips);
            let report = state.is_due(now_ms).then(|| {
                (state.shown, state.shown_ms) = (Some(state.class.version()), now_ms);
                (state.phones(&self.plan.params.address_prefix), state.cables(self.plan.nodes), state.describe())
            });
            let place = |end: End| state.place(end, self.plan.nodes);
            let news =
                news.into_iter().filter_map(|one| Some((place(End::Seat(one.seat))?, one.from.and_then(place), one)));
            (news.collect::<Vec<_>>(), report)
        };

        let height = Cell::new(None);
        on_stage(&|model, now_ms| {
            height.set((0..self.plan.nodes).filter_map(|node| model.node(node)?.height).max());
            if let Some((phones, cables, view)) = &report {
                model.set_phones(phones, cables);
                model.set_class(view.clone());
            }
            for (to, from, one) in news.iter().copied() {
                model.relayed(PulseKind::Block, &one.tip.to_string(), from, to, now_ms);
                model.tip(to, one.tip, one.height, 0);
            }
        });

        if let Some(height) = height.get() {
            lock(&self.state).check_chain_length(height);
        }
    }

    /// Keeps the seats for the next lesson. If this fails, the next change tries again.
    fn save(&self) {
        let now_ms = self.clock.now_ms();
        let mut state = lock(&self.state);
        if now_ms < state.saved_ms + SAVE_MS {
            return;
        }
        state.saved_ms = now_ms;
        let seats = state.class.seats().saved();
        if state.saved.as_ref() == Some(&seats) {
            return;
        }
        state.saved = Some(seats.clone());
        drop(state);
        if let Ok(text) = files::json(&SavedClass { secret: self.secret.clone(), seats }) {
            let _ = files::replace_private(&self.file, &text);
        }
    }

    /// Lets a stranger offer a payment to all phones.
    pub fn offer(self: &Arc<ClassBridge>, payment: Transaction) {
        lock(&self.state).offered = Some(payment);
        self.command(Command::Stranger);
    }

    /// Slows the miners of all phones, from 1 for full speed to 0 for a pause.
    pub fn set_speed(self: &Arc<ClassBridge>, speed: f64) {
        let share = Duration::try_from_secs_f64(speed).unwrap_or_default();
        self.command(Command::Speed(u64::try_from(share.as_millis()).unwrap_or(u64::MAX)));
    }

    /// The seat of the phone with this name.
    pub fn seat_called(&self, name: &str) -> Option<usize> {
        lock(&self.state).class.seats().called(name)
    }
}

impl State {
    /// Whether the stage needs a new report. The first one waits for the address, which is known only after the server
    /// has started.
    fn is_due(&self, now_ms: u64) -> bool {
        !self.view.address.is_empty() && self.shown != Some(self.class.version()) && now_ms >= self.shown_ms + SHOW_MS
    }

    fn send(&mut self, to: ConnectionId, packet: Relayed) {
        if self.lines.get(&to).is_some_and(|line| !line.send(packet)) {
            self.lines.remove(&to);
            self.class.handle_disconnected(to);
        }
    }

    fn check_chain_length(&mut self, height: Height) {
        if height > LONG_CHAIN && !self.is_chain_long {
            self.is_chain_long = true;
            self.shown = None;
        }
    }

    fn warn(&mut self, warning: ClassWarning, now_ms: u64) {
        if self.warnings.insert(warning, now_ms + WARNING_MS).is_none() {
            self.shown = None;
        }
    }

    fn end_warnings(&mut self, now_ms: u64) {
        if self.warnings.extract_if(.., |_, until_ms| *until_ms <= now_ms).count() > 0 {
            self.shown = None;
        }
    }

    /// The place of an end on the stage. The network's own nodes are the first.
    fn place(&self, end: End, nodes: usize) -> Option<usize> {
        match end {
            End::Node(node) => (node < nodes).then_some(node),
            End::Seat(seat) => Some(nodes + self.on_stage.iter().position(|other| *other == seat)?),
        }
    }

    fn phones(&mut self, prefix: &AddressPrefix) -> Vec<PhoneReport> {
        let seats = &self.class.seats().all;
        let known: BTreeSet<usize> = self.on_stage.iter().copied().collect();
        let new: Vec<usize> = (0..seats.len()).filter(|seat| seats[*seat].is_node() && !known.contains(seat)).collect();
        self.on_stage.extend(new);
        let report = |seat: &usize| {
            let seat = &self.class.seats().all[*seat];
            PhoneReport {
                name: seat.name.clone(),
                address: seat.state.lock.map(|lock| Address::new(prefix.clone(), lock)),
                is_awake: seat.is_node(),
                height: seat.state.height,
                tip: seat.state.tip,
                mempool: seat.state.mempool.into(),
                peers: seat.state.peers,
            }
        };
        self.on_stage.iter().map(report).collect()
    }

    fn cables(&self, nodes: usize) -> Vec<(Link, bool)> {
        let cable = |(a, b, number): (End, End, Option<u32>)| {
            let (a, b) = (self.place(a, nodes)?, self.place(b, nodes)?);
            Some((Link { from: a.max(b), to: a.min(b) }, number.is_none()))
        };
        let all: BTreeMap<Link, bool> = self.class.links().all().filter_map(cable).collect();
        all.into_iter().collect()
    }

    fn describe(&mut self) -> ClassView {
        let seats = &self.class.seats().all;
        let awake = seats.iter().filter(|seat| seat.is_awake()).count();
        if awake > 0 {
            self.view.reached = self.view.reached.max(Reached::Class);
        }
        if seats.iter().any(|seat| seat.is_node()) {
            self.view.reached = Reached::Node;
        }
        let view = &mut self.view;
        (view.awake, view.asleep) = (awake, seats.len() - awake);
        (view.locked, view.by_tapping) = (self.class.settings().is_locked, self.class.settings().taps);
        (view.attackers, view.votes) = (self.class.settings().attackers.len(), self.class.votes().counts());
        view.answered = self.class.votes().voters().map(|seat| seats[seat].name.clone()).collect();
        view.refused = self.class.refusers();
        view.orange =
            self.class.orange_side().into_iter().flatten().map(|end| self.class.seats().name_of(*end)).collect();
        let full = (awake >= MAX_PHONES).then_some(ClassWarning::Full);
        let long_chain = self.is_chain_long.then_some(ClassWarning::LongChain);
        view.warnings = full.into_iter().chain(long_chain).chain(self.warnings.keys().copied()).collect();
        view.people = seats.iter().map(|seat| seat.name.clone()).collect();
        view.clone()
    }
}

fn entries(people: &[Person]) -> Vec<Entry> {
    people.iter().map(|person| Entry { name: person.name.clone(), lock: person.address.lock }).collect()
}

/// The letters and digits of a code. None looks like another.
const SIGNS: &[u8; 32] = b"abcdefghjkmnpqrstuvwxyz123456789";
const SIGNS_OF_CODE: usize = 8;

/// The code that belongs to a secret.
pub fn code_of(secret: &str) -> String {
    let hash = sha256(secret.as_bytes());
    hash.iter().take(SIGNS_OF_CODE).map(|byte| char::from(SIGNS[usize::from(byte % 32)])).collect()
}

/// An address as a path of squares, and the length of the picture's side.
pub fn qr_path(address: &str) -> Option<(String, usize)> {
    let code = QrCode::with_error_correction_level(address, EcLevel::M).ok()?;
    let width = code.width();
    let dark = code.into_colors().into_iter().enumerate().filter(|(_, colour)| *colour == Color::Dark);
    Some((dark.map(|(place, _)| format!("M{} {}h1v1h-1z", place % width, place / width)).collect(), width))
}

/// The program for phones lies beside the programs of a package, or where `testnet/phones` puts it.
pub fn find_program() -> Option<Vec<u8>> {
    const NAME: &str = "phone.wasm.gz";
    let named = std::env::var_os("TALLY_PHONE_PROGRAM").map(PathBuf::from);
    let beside = || {
        let program = std::env::current_exe().ok()?.canonicalize().ok()?;
        let (beside, above) = (program.parent()?, program.parent()?.parent()?);
        Some([above.join("share").join("tallystick").join(NAME), above.join(NAME), beside.join(NAME)])
    };
    named.into_iter().chain(beside().into_iter().flatten()).find_map(|path| files::read(&path).ok())
}

#[cfg(test)]
mod tests;
