//! The output of `up`: redrawn in place on a terminal, plain lines elsewhere, one JSON document with `--json`. A closed
//! output does not stop the network.

use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::time::{Duration, Instant};

use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use serde_json::json;
use tally_net::files::{Error, Layout, PEOPLE};
use tally_net::network::wallets::balances;
use tally_net::network::{NodeState, Person, Programs, Settings};
use tally_net::nodes::Notice;
use tally_net::terminal::{Colours, Screen, Size, clock, print_line, to_json};
use tally_primitives::hash::BlockHash;
use tally_process::home::usual_testnet;
use tally_process::lines::{self, is_capable};
use tally_process::log::{Log, dropped_lines};
use tally_process::shell;
use tally_process::tally::{commands_in, typed};
use tally_testnet_core::languages::Said;
use tally_testnet_core::words::short;

use crate::commands::status::{self, Report, common_tip};

/// Lines of notices that stay on the screen: the latest ones.
const NOTICES_SHOWN: usize = 6;

enum Mode {
    Live(Box<Screen<Log>>),
    Plain,
    Json,
}

pub(super) struct Output {
    mode: Mode,
    /// Standard output, or standard error if the other is for JSON. The nodes need this thread, so it waits for no reader.
    log: Log,
    /// The nodes' warnings that were shown and still hold.
    warnings: BTreeSet<String>,
    colours: Colours,
    started: Instant,
    notices: VecDeque<String>,
    report: Option<Report>,
    is_class_shown: bool,
    last_progress: String,
    last_tip: Option<BlockHash>,
}

impl Output {
    pub(super) fn new(json: bool) -> Output {
        let log = if json { Log::stderr(dropped_lines) } else { Log::stdout() };
        let mode = match (json, is_capable(&io::stdout())) {
            (true, _) => Mode::Json,
            (false, true) => Mode::Live(Box::new(Screen::new(log.clone()))),
            (false, false) => Mode::Plain,
        };
        Output {
            mode,
            log,
            warnings: BTreeSet::new(),
            colours: Colours::of_stdout(),
            started: Instant::now(),
            notices: VecDeque::new(),
            report: None,
            is_class_shown: false,
            last_progress: String::new(),
            last_tip: None,
        }
    }

    /// Shows on a terminal what `up` waits for.
    pub(super) fn progress(&mut self, text: &str) {
        if text == self.last_progress {
            return;
        }
        text.clone_into(&mut self.last_progress);
        if let Mode::Live(screen) = &mut self.mode {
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
            Mode::Plain | Mode::Json => self.log.line(&text),
        }
    }

    /// Tells that all nodes are in step for the first time, and what the user can do now.
    pub(super) fn in_sync(&mut self, report: &Report, page: Option<&str>, words: &[String]) -> Result<(), Error> {
        let took = self.started.elapsed().as_secs_f64();
        let mut lines =
            vec![self.colours.strong(&format!("{} nodes are in sync after {took:.1} s.", report.nodes.len()))];
        lines.extend(report.call_lines());
        lines.extend_from_slice(words);
        if let Some(page) = page {
            lines.extend([String::new(), "Watch and control it in a browser:".to_owned(), format!("  {page}")]);
        }
        lines.push(String::new());
        self.last_tip = common_tip(report);
        match &mut self.mode {
            Mode::Live(screen) => {
                let _ = screen.print(&lines);
                self.refresh(report);
            }
            Mode::Plain => {
                let table = status::table(report, self.colours);
                table.iter().chain(&lines).for_each(|line| self.log.line(line));
            }
            Mode::Json => drop(print_line(&to_json(report)?)),
        }
        Ok(())
    }

    /// Tells once where phones join, with a QR code for the lecturer's own phone.
    pub(super) fn class(&mut self, class: Option<(String, bool)>) {
        let Some((address, has_program)) = class.filter(|_| !self.is_class_shown) else { return };
        self.is_class_shown = true;
        self.say(&format!("Phones join at {address}"));
        if matches!(self.mode, Mode::Live(_))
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
        if let Some(note) = lines::slow_build_note("a class of hundreds") {
            self.say(&format!("note: {note}"));
        }
    }

    /// Tells what happened just now, with the time.
    pub(super) fn notice(&mut self, text: &str) {
        let text = format!("{}  {text}", clock(self.started.elapsed()));
        match &mut self.mode {
            Mode::Live(_) => {
                self.notices.extend(text.lines().map(str::to_owned));
                let surplus = self.notices.len().saturating_sub(NOTICES_SHOWN);
                self.notices.drain(..surplus);
                self.draw();
            }
            Mode::Plain | Mode::Json => self.log.line(&commands_in(&text)),
        }
    }

    pub(super) fn refresh(&mut self, report: &Report) {
        self.report = Some(report.clone());
        let warnings = report.warnings();
        let before = std::mem::replace(&mut self.warnings, warnings.keys().cloned().collect());
        warnings.iter().filter(|(kind, _)| !before.contains(*kind)).for_each(|(_, line)| self.notice(line));
        match self.mode {
            Mode::Live(_) => self.draw(),
            Mode::Plain => self.plain_line(report),
            Mode::Json => {}
        }
    }

    pub(super) fn finish(&mut self, layout: &Layout, is_deleted: bool) {
        if is_deleted {
            return self.say("all nodes are stopped, and the network is deleted");
        }
        let dir = shell::word(layout.dir());
        // `reset` and `down --delete` stop this program too, and then delete the chain.
        self.say(&format!("all nodes are stopped; the next `up` continues the chain in {dir}, unless you delete it"));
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
        self.log.line(&format!("{time}  height {height}  {}  {together}/{count} nodes", short(&tip.to_string())));
    }

    fn draw(&mut self) {
        let (Mode::Live(screen), false) = (&mut self.mode, self.log.is_stalled()) else {
            return;
        };
        let size = Size::of_stdout();
        let mut lines = Vec::new();
        if let Some(report) = &self.report {
            lines = status::table_within(report, self.colours, size.columns);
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

/// A notice as text. After a crash, the last lines of the node's log follow.
pub(super) fn describe(notice: &Notice, node: &NodeState) -> Said {
    let name = &node.name;
    let seconds = |pause: &Duration| format!("{} s", pause.as_secs_f64());
    let stays_down = || json!({ "name": name, "command": format!("`{} start {name}`", typed("testnet")) });
    match notice {
        Notice::Ready { before } => {
            let values = json!({ "name": name, "pid": node.pid.unwrap_or_default() });
            Said::new(if before.is_some() { "notice.runs-again" } else { "notice.runs" }, values)
        }
        Notice::Crashed { how, last_log_lines, pause } => {
            let log: String = last_log_lines.iter().map(|line| format!("\n      its log: {line}")).collect();
            Said::new("notice.crashed", json!({ "name": name, "how": how, "pause": seconds(pause), "log": log }))
        }
        Notice::Killed => Said::new("notice.killed", stays_down()),
        Notice::Stopped => Said::new("notice.stopped", stays_down()),
        Notice::Adopted { pid } => Said::new("notice.adopted", json!({ "name": name, "pid": pid })),
        Notice::NotStarted { reason, pause } => {
            Said::new("notice.not-started", json!({ "name": name, "reason": reason, "pause": seconds(pause) }))
        }
    }
}

/// People whose money is shown. A class has more.
const MAX_NAMES: usize = 6;

/// With fewer nodes, one side of a partition would be a single node.
const NODES_TO_PART: usize = 3;

/// The lines between the table of nodes and the address of the control room.
pub(super) fn first_words(
    layout: &Layout,
    programs: &Programs,
    settings: &Settings,
    people: &[Person],
    report: &Report,
    has_room: bool,
) -> Vec<String> {
    let mut lines: Vec<String> = money(layout, programs, settings, people).into_iter().collect();
    let is_usual = Layout::open(None).is_ok_and(|usual| usual == *layout);
    let dir = if is_usual { shell::word(usual_testnet()) } else { shell::word(layout.dir()) };
    let (nodes, has_miners) = (report.nodes.len(), settings.hashrate > 0);
    let suggestions = Suggestions { dir: &dir, is_usual, nodes, has_miners, has_room };
    let testnet = programs.testnet.typed();
    if !suggestions.has_miners {
        lines.push(format!(
            "The nodes do not mine: their hash rate is 0. `{testnet} up --dir {dir} --hashrate 400k` changes that."
        ));
    }
    lines.extend([String::new(), "Try in another terminal:".to_owned()]);
    let alice = if is_usual { PEOPLE[0].to_owned() } else { shell::word(layout.wallet(PEOPLE[0])) };
    lines.push(format!("  {} --wallet {alice} send {} 12.5", programs.wallet.typed(), PEOPLE[1]));
    lines.extend(suggestions.commands(&testnet));
    let stratum = report.nodes.iter().filter_map(|node| node.stratum.as_ref());
    lines.extend(stratum.map(|url| format!("  minerd -a sha256d -o {url} -u {} -p x", settings.miner)));
    lines
}

/// What decides which commands make sense, and how they name the network.
struct Suggestions<'a> {
    dir: &'a str,
    /// Whether commands find the network without `--dir`.
    is_usual: bool,
    nodes: usize,
    has_miners: bool,
    /// The control room does what most commands ask for.
    has_room: bool,
}

impl Suggestions<'_> {
    fn commands(&self, testnet: &str) -> Vec<String> {
        let dir = format!(" --dir {}", self.dir);
        let needed_dir = if self.is_usual { "" } else { &dir };
        let can_part = self.nodes >= NODES_TO_PART;
        let known = [
            ("pay 2.5", self.has_room),
            ("partition node-1 node-2", self.has_room && can_part),
            ("mine node-1", self.has_room && (!can_part || !self.has_miners)),
            ("status", !self.has_room),
            ("person carol", !self.has_room),
        ];
        let useful = known.into_iter().filter(|(_, is_useful)| *is_useful);
        let mut commands: Vec<String> = useful.map(|(words, _)| format!("  {testnet} {words}{needed_dir}")).collect();
        // An attack is a race against other miners.
        if self.has_miners {
            // Without --dir it would make a network of its own, and nothing would happen in this one.
            commands.push(format!("  {testnet} attack{dir}"));
        }
        commands
    }
}

/// How much money the people have; `None` if no wallet answers. The miners' money changes with every block, and is not
/// shown.
fn money(layout: &Layout, programs: &Programs, settings: &Settings, people: &[Person]) -> Option<String> {
    let others = people.iter().filter(|person| person.address != settings.miner);
    let names: Vec<String> = others.map(|person| person.name.clone()).collect();
    let named = &names[..names.len().min(MAX_NAMES)];
    let balances = balances(&programs.wallet, layout, named);
    let known = named.iter().zip(balances).filter_map(|(name, balance)| Some((name, balance?.short())));
    let mut parts: Vec<String> = known.map(|(name, amount)| format!("{name} {amount} TALLY")).collect();
    if parts.is_empty() {
        return None;
    }
    if names.len() > named.len() {
        parts.push(format!("and {} more people", names.len() - named.len()));
    }
    Some(format!("Wallets: {}.", parts.join(", ")))
}

#[cfg(test)]
mod tests;
