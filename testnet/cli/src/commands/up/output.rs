//! The output of `up`: redrawn in place on a terminal, plain lines elsewhere, one JSON document with `--json`. A closed
//! output does not stop the network.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use tally_class::bridge::LONG_CHAIN;
use tally_control_room::ControlRoom;
use tally_local::testnet::usual_testnet;
use tally_net::files::holder::StopRequest;
use tally_net::files::{Error, Layout, PEOPLE, logs};
use tally_net::network::programs::Program;
use tally_net::network::wallets::{balances, first_balances};
use tally_net::terminal::{Colours, Screen, Size, clock, print_line, to_json};
use tally_net::testnet::Testnet;
use tally_present::human::ShortId;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_process::arguments::variable;
use tally_process::files::is_missing;
use tally_process::lines;
use tally_process::log::{Log, dropped_lines};
use tally_process::shell;
use tally_process::system::is_background_job;
use tally_process::tally::commands_in;
use tally_process::terminal::{has_unicode, is_capable};
use tally_process::wrap;
use tally_testnet_core::state::{Agreement, Mining, NetworkState, Sentence};

use super::detach;
use super::token_guard::TokenGuard;
use crate::commands::status::{self, Report, common_tip};

/// Lines of notices that stay on the screen: the latest ones.
const NOTICES_SHOWN: usize = 6;

/// Between two lines about a long start, without a terminal.
const PROGRESS_EVERY: Duration = Duration::from_secs(10);

enum Mode {
    Live(Box<Screen<Log>>),
    Plain,
    Json,
    /// `up --detach` still waits, and will print the summary.
    Detaching {
        json: bool,
        summary: Vec<String>,
    },
    Detached,
}

pub(super) struct Output {
    mode: Mode,
    /// Standard output, or standard error if the other is for JSON. The page needs this thread, so it waits for no reader.
    log: Log,
    token_guard: TokenGuard,
    /// The nodes' warnings that were shown and still hold.
    warnings: BTreeSet<String>,
    colours: Colours,
    started: Instant,
    notices: VecDeque<String>,
    report: Option<Report>,
    is_class_shown: bool,
    /// The height at which the network became ready.
    first_height: Height,
    last_progress: String,
    progress_said_at: Instant,
    last_tip: Option<BlockHash>,
    changes: Changes,
}

impl Output {
    pub(super) fn new(json: bool, detaches: bool) -> Output {
        let log = if json { Log::stderr(dropped_lines) } else { Log::stdout() };
        let mode = match (json, is_capable(&io::stdout())) {
            _ if detaches => Mode::Detaching { json, summary: Vec::new() },
            (true, _) => Mode::Json,
            (false, true) => Mode::Live(Box::new(Screen::new(log.clone()))),
            (false, false) => Mode::Plain,
        };
        Output {
            mode,
            log,
            token_guard: TokenGuard::for_stdout(),
            warnings: BTreeSet::new(),
            colours: Colours::of_stdout(),
            started: Instant::now(),
            notices: VecDeque::new(),
            report: None,
            is_class_shown: false,
            first_height: Height::GENESIS,
            last_progress: String::new(),
            progress_said_at: Instant::now(),
            last_tip: None,
            changes: Changes::default(),
        }
    }

    /// Shows what `up` waits for: on a terminal at once, elsewhere only during a long wait.
    pub(super) fn progress(&mut self, text: &str) {
        let Mode::Live(screen) = &mut self.mode else {
            if self.progress_said_at.elapsed() >= PROGRESS_EVERY {
                self.progress_said_at = Instant::now();
                self.say(&format!("{text} …"));
            }
            return;
        };

        if text != self.last_progress && !is_background_job() {
            text.clone_into(&mut self.last_progress);
            let _ = screen.draw(&[format!("{text} …")], Size::of_stdout());
        }
    }

    /// Prints a line that stays.
    pub(super) fn say(&mut self, text: &str) {
        let text = commands_in(text);
        match &mut self.mode {
            Mode::Live(screen) => {
                let _ = screen.print(&[text.into_owned()]);
            }
            Mode::Detaching { .. } => detach::note(&text),
            Mode::Plain | Mode::Json | Mode::Detached => self.log.line(&text),
        }
    }

    /// Says that the network is ready, and what the user can do now.
    pub(super) fn ready(&mut self, net: &Testnet, report: &Report, room: Option<&ControlRoom>) -> Result<(), Error> {
        let page = room.map(ControlRoom::page);
        let page = page.as_deref();

        self.last_tip = common_tip(report);
        self.first_height = report.nodes.iter().filter_map(|node| node.height).max().unwrap_or_default();
        self.changes.since_last(&report.state);

        match &mut self.mode {
            Mode::Live(screen) => {
                // The state is redrawn below these lines, unless another job has the terminal.
                let state = if is_background_job() { report.state_lines() } else { Vec::new() };
                let _ = screen.print(&[state, first_words(net, report, room)].concat());
                self.refresh(report);
            }
            Mode::Plain => {
                let lines = [status::table(report, self.colours), report.state_lines(), first_words(net, report, room)];
                lines.iter().flatten().for_each(|line| self.log.line(&self.token_guard.check(line)));
            }
            Mode::Json => drop(print_line(&to_json(report)?)),
            Mode::Detaching { json: true, summary } => *summary = vec![to_json(report)?],
            Mode::Detaching { json: false, summary } => *summary = summarize(report, money(net, report), page),
            Mode::Detached => {}
        }
        Ok(())
    }

    /// With `--detach`, lets the command return. Later lines go to a file.
    pub(super) fn detach(&mut self, layout: &Layout) -> Result<(), Error> {
        let Mode::Detaching { summary, .. } = &self.mode else { return Ok(()) };
        let file = logs::create(&layout.up_log()).map_err(Error::file("write", layout.up_log()))?;
        detach::release(summary)?;

        self.log = Log::waiting(file);
        self.mode = Mode::Detached;
        Ok(())
    }

    /// Nobody reads the standard error of a detached network.
    pub(super) fn log_failure(&mut self, error: &Error) {
        if matches!(self.mode, Mode::Detached) {
            self.notice(&format!("error: {error}"));
        }
    }

    /// Prints a line about a payment, a split or a reorg. It stays, above the table.
    pub(super) fn event(&mut self, text: &str) {
        match &mut self.mode {
            Mode::Json => return,
            Mode::Live(screen) if !is_background_job() => drop(screen.print(&[])),
            _ => {}
        }
        self.log.line(&commands_in(&format!("{}  {text}", clock(self.started.elapsed()))));
        self.draw();
    }

    /// Tells once where phones join, with a QR code for the lecturer's own phone.
    pub(super) fn class(&mut self, class: Option<(String, bool)>) {
        let Some((address, has_program)) = class.filter(|_| !self.is_class_shown) else { return };
        self.is_class_shown = true;
        self.say(&format!("Phones join at {address}"));
        if matches!(self.mode, Mode::Live(_))
            && has_unicode()
            && let Ok(code) = QrCode::with_error_correction_level(&address, EcLevel::L)
        {
            // Black on white, whatever the terminal's own colours are: some phones read nothing else.
            let picture = code.render::<Dense1x2>().build();
            picture.lines().for_each(|line| self.say(&format!("\u{1b}[30;107m{line}\u{1b}[0m")));
        }
        self.say(&format!("Computers join with `testnet join {address} --name NAME`"));
        if !has_program {
            self.say("note: phones can only vote, because the program for their nodes is missing; in the source, testnet/phones builds it");
        }
        if self.first_height > LONG_CHAIN {
            self.say(&format!(
                "note: the chain has {} blocks, which is too long for phones: above {LONG_CHAIN} they join slowly and \
                 may run out of memory. For a new chain, run `testnet reset` and open the class again",
                self.first_height
            ));
        }
        if let Some(note) = lines::slow_build_note("a class of hundreds") {
            self.say(&format!("note: {note}"));
        }
    }

    /// Tells what happened just now, with the time.
    pub(super) fn notice(&mut self, text: &str) {
        if matches!(self.mode, Mode::Detaching { .. }) {
            return text.lines().for_each(detach::note);
        }

        let text = format!("{}  {text}", clock(self.started.elapsed()));
        match &mut self.mode {
            Mode::Live(_) if !is_background_job() => {
                self.notices.extend(text.lines().map(str::to_owned));
                let surplus = self.notices.len().saturating_sub(NOTICES_SHOWN);
                self.notices.drain(..surplus);
                self.draw();
            }
            _ => self.log.line(&commands_in(&text)),
        }
    }

    pub(super) fn refresh(&mut self, report: &Report) {
        self.report = Some(report.clone());
        let warnings = report.warnings();
        let before = std::mem::replace(&mut self.warnings, warnings.keys().cloned().collect());
        warnings.iter().filter(|(kind, _)| !before.contains(*kind)).for_each(|(_, line)| self.notice(line));

        for sentence in self.changes.since_last(&report.state) {
            self.event(&report.line(sentence));
        }

        match self.mode {
            Mode::Live(_) => self.draw(),
            Mode::Plain => self.plain_line(report),
            Mode::Json | Mode::Detaching { .. } | Mode::Detached => {}
        }
    }

    pub(super) fn finish(&mut self, layout: &Layout, request: StopRequest) {
        let dir = shell::word(layout.dir());
        self.say(&match request {
            StopRequest::DeleteNetwork => "all nodes are stopped, and the network is deleted".to_owned(),
            StopRequest::DeleteChain => {
                format!("all nodes are stopped, and the chain was deleted; the next `up` starts a new one in {dir}")
            }
            _ => format!("all nodes are stopped; the next `up` continues the chain in {dir}"),
        });
    }

    /// One line for each new common tip.
    fn plain_line(&mut self, report: &Report) {
        let tip = common_tip(report);
        if tip == self.last_tip {
            return;
        }
        self.last_tip = tip;
        let Some(tip) = tip else {
            return;
        };
        let at_tip: Vec<_> = report.nodes.iter().filter(|node| node.tip == Some(tip)).collect();
        let height = at_tip.first().and_then(|node| node.height).unwrap_or_default();
        let (together, count) = (at_tip.len(), report.nodes.len());
        let time = clock(self.started.elapsed());
        self.log.line(&format!("{time}  height {height}  {}  {together}/{count} nodes", ShortId::WIDE.of(tip)));
    }

    pub(super) fn draw(&mut self) {
        let (Mode::Live(screen), false) = (&mut self.mode, self.log.is_stalled()) else {
            return;
        };
        if is_background_job() {
            // Other commands print below the drawn lines, so those can never be replaced.
            **screen = Screen::new(self.log.clone());
            return;
        }

        let size = Size::of_stdout();
        let mut lines = Vec::new();
        if let Some(report) = &self.report {
            lines.extend(report.state_lines().iter().map(|line| self.colours.strong(line)));
            lines.extend(status::table_within(report, self.colours, size.columns, &wrap::for_stdout("…")));
            let time = clock(self.started.elapsed());
            let text = format!("  running for {time}; Ctrl-C stops all nodes, the chain stays");
            lines.extend([String::new(), self.colours.faint(&text)]);
        }
        lines.extend(self.notices.iter().map(|notice| format!("  {notice}")));
        let _ = screen.draw(&lines, size);
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        self.log.finish();
    }
}

/// Finds the changes of a network's state that deserve a line. A new block does not.
#[derive(Default)]
struct Changes {
    sides: Vec<Vec<usize>>,
    mining: Mining,
}

impl Changes {
    fn since_last(&mut self, state: &NetworkState) -> Vec<Sentence> {
        let sides = match &state.agreement {
            Agreement::Split { sides } => sides.iter().map(|side| side.nodes.clone()).collect(),
            Agreement::Refused { branches } => branches.iter().map(|branch| branch.followers.clone()).collect(),
            // A split is over when the sides have exchanged their blocks.
            Agreement::CatchingUp { .. } => self.sides.clone(),
            _ => Vec::new(),
        };

        let mut sentences = Vec::new();
        if sides != self.sides {
            sentences.push(state.headline());
        }
        if state.mining != self.mining {
            sentences.push(state.about_miners().unwrap_or_else(|| state.headline()));
        }
        sentences.dedup();

        *self = Changes { sides, mining: state.mining };
        sentences
    }
}

/// People whose money is shown. A class has more.
const MAX_NAMES: usize = 6;

/// All that `up --detach` prints.
pub(super) fn summarize(report: &Report, money: Option<String>, page: Option<&str>) -> Vec<String> {
    let mut lines = report.state_lines();
    lines.extend(report.call_lines());
    lines.extend(money);
    lines.extend(report.nodes.iter().filter_map(|node| Some(format!("Stratum: {}", node.stratum.as_ref()?))));
    lines.extend(page.map(|page| format!("Control room: {page}")));
    lines.push(commands_in(&format!("`testnet down{}` stops it.", report.dir_option)).into_owned());
    lines
}

/// The people's money, commands to try, and the address of the control room.
fn first_words(net: &Testnet, report: &Report, room: Option<&ControlRoom>) -> Vec<String> {
    let Testnet { layout, programs, settings, .. } = net;
    let is_here = Layout::open(Some(&usual_testnet())).is_ok_and(|usual| usual == *layout);
    let dir = if is_here { shell::word(usual_testnet()) } else { shell::word(layout.dir()) };

    // `./testnet/up` names the directory by a variable, which the other terminal does not have.
    let is_found = is_here && report.dir_option.is_empty();
    let suggestions = Suggestions {
        wallet: &format!("{}{}", programs.wallet.typed(), choose_alice(layout, is_found)),
        testnet: &programs.testnet.typed(),
        miner: programs.miner().ok().map(Program::typed),
        dir: &dir,
        is_found,
        has_miners: settings.hashrate > 0 && report.state.mining != Mining::Paused,
        has_room: room.is_some(),
    };

    let mut lines = report.call_lines();
    lines.extend(money(net, report));

    lines.extend([String::new(), "Try in another terminal:".to_owned()]);
    lines.extend(suggestions.commands().iter().map(|command| format!("  {command}")));
    let stratum = report.nodes.iter().filter_map(|node| node.stratum.as_ref());
    lines.extend(stratum.map(|url| format!("  minerd -a sha256d -o {url} -u {} -p x", settings.miner)));
    lines.extend(suggestions.crowd().filter(|_| !room.is_some_and(ControlRoom::has_class)));

    if let Some(page) = room.map(ControlRoom::page) {
        lines.extend([String::new(), "Watch and control it in a browser:".to_owned(), format!("  {page}")]);
    }
    lines.push(String::new());
    lines
}

/// The option with which Alice pays, if the wallet would not choose her without one.
fn choose_alice(layout: &Layout, is_found: bool) -> String {
    let alice = PEOPLE[0];
    // A file of that name comes before the person.
    if !is_found || Path::new(alice).is_file() {
        return format!(" -w {}", shell::word(layout.wallet(alice)));
    }
    if may_have_own_wallet() { format!(" -w {alice}") } else { String::new() }
}

/// Alice stands in only for a default wallet that certainly does not exist. Naming her is always right.
fn may_have_own_wallet() -> bool {
    let Some(home) = variable("HOME") else { return true };
    let folder = PathBuf::from(home).join(".tallystick");

    let has_no_files = is_missing(&folder.join("wallet")) && is_missing(&folder.join("wallet.toml"));
    variable("TALLY_WALLET").is_some() || !has_no_files
}

/// The README's commands, as far as they work on this network. The programs are named as the user must type them.
struct Suggestions<'a> {
    /// With the option that chooses Alice.
    wallet: &'a str,
    testnet: &'a str,
    miner: Option<String>,
    dir: &'a str,
    /// Whether commands in another terminal find the network without `--dir`.
    is_found: bool,
    has_miners: bool,
    /// The control room does what most commands ask for.
    has_room: bool,
}

impl Suggestions<'_> {
    fn commands(&self) -> Vec<String> {
        let on_network = match (self.has_miners, self.has_room) {
            // Without --dir it would make a network of its own, and nothing would happen in this one.
            (true, _) => format!("{} attack --auto --dir {}", self.testnet, self.dir),
            // An attack is a race against other miners.
            (false, true) => self.testnet_command("mine"),
            (false, false) => self.testnet_command("status"),
        };

        let mut commands = vec![format!("{} send {} 12.5", self.wallet, PEOPLE[1]), on_network];
        commands.extend(self.miner.as_ref().map(|miner| format!("{miner} bench")));
        commands
    }

    /// The crowd pays after each block, so it needs miners.
    fn crowd(&self) -> Option<String> {
        let line = format!("For a rush hour, in which fees matter: `{}`", self.testnet_command("crowd"));
        (self.has_miners && self.has_room).then_some(line)
    }

    fn testnet_command(&self, command: &str) -> String {
        match self.is_found {
            true => format!("{} {command}", self.testnet),
            false => format!("{} {command} --dir {}", self.testnet, self.dir),
        }
    }
}

/// How much money the people have; `None` if no wallet answers. The miners' money changes with every block, and is not
/// shown.
fn money(net: &Testnet, report: &Report) -> Option<String> {
    let mut people = net.status().people;
    people.retain(|person| person.address != net.settings.miner);
    let named = &people[..people.len().min(MAX_NAMES)];

    // The genesis block of an unused chain says it all, and much sooner than the wallets.
    let is_unused = report.nodes.iter().all(|node| node.height == Some(Height::GENESIS) && node.waiting == Some(0));
    let balances =
        if is_unused { first_balances(&net.layout, named) } else { balances(&net.programs.wallet, &net.layout, named) };

    let known = named.iter().zip(balances).filter_map(|(person, balance)| Some((&person.name, balance?.short())));
    let mut parts: Vec<String> = known.map(|(name, amount)| format!("{name} {amount} TALLY")).collect();
    if parts.is_empty() {
        return None;
    }
    if people.len() > named.len() {
        parts.push(format!("and {} more people", people.len() - named.len()));
    }
    Some(format!("Wallets: {}.", parts.join(", ")))
}

#[cfg(test)]
mod tests;
