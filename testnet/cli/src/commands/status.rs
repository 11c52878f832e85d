//! `testnet status`: asks the nodes of a running network for their state. `up` shows the same report, as JSON or as a
//! table for terminals.

use std::collections::BTreeMap;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};

use serde::Serialize;
use tally_control_room::access::ControlFile;
use tally_net::attack::attack_waits;
use tally_net::files::{Error, Kind, Layout, PEOPLE};
use tally_net::network::{NodeState, State, people};
use tally_net::nodes::homes::Traversal;
use tally_net::nodes::processes::is_in_use;
use tally_net::nodes::{Health, Observer, Survey, our_processes, require_only_ours};
use tally_net::terminal::{Colours, Size, print_json, print_line};
use tally_present::human::ShortId;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_process::lines::say;
use tally_process::table::Table;
use tally_process::tally::commands_in;
use tally_process::{shell, wrap};
use tally_rpc::node_file::NodeFile;
use tally_testnet_core::state::{Agreement, NetworkState, Sentence};

use super::control::ATTACK_WAITS;
use super::{CommonArgs, nodes, requests, turns};

pub fn run(args: &CommonArgs) -> Result<(), Error> {
    let layout = args.dir.open()?;
    if turns::is_busy(&layout) {
        say("note: the network is being saved, restored or stopped, so its nodes may be down");
    }
    let report = Report::of_running(&layout)?;

    let is_up = layout.is_locked()?;
    if !is_up {
        let dir = shell::word(layout.dir());
        say(&format!("note: `testnet up` was killed, but its nodes still run; `testnet down --dir {dir}` stops them"));
    }
    if let Err(error) = require_only_ours(&layout) {
        say(&format!("note: {}", error.to_line()));
    }
    if requests::is_up_silent(&layout) {
        say(requests::UP_IS_SILENT);
    }
    if is_up && attack_waits(&layout) {
        say(ATTACK_WAITS);
    }

    if args.json { print_json(&report) } else { print_text(&report) }?;
    report.require_answer()
}

/// The state of the running network in this directory, for `tally show`.
pub fn describe_network(dir: &Path) -> Vec<String> {
    let state = Layout::open(Some(dir)).map(|layout| current_state(&layout)).unwrap_or_default();
    if state.agreement == Agreement::NoAnswer { Vec::new() } else { state.lines() }
}

/// Asks the nodes that the running `up` has listed.
pub fn current_state(layout: &Layout) -> NetworkState {
    let processes = State::load(layout).ok().flatten().unwrap_or_default();
    Survey::take(&mut Observer::new(layout), processes).state
}

/// What runs. `state.json` may be missing, or older than the latest crash, so processes and their own files come first.
fn find_processes(layout: &Layout) -> Result<State, Error> {
    let saved = State::load(layout)?;
    let alive = our_processes(layout);
    let is_up = saved.is_some() && layout.is_locked()?;
    if alive.is_empty() && !is_up {
        require_only_ours(layout)?;
        return Err(layout.not_running());
    }

    let mut state = saved.unwrap_or_default();
    if !is_up {
        state.failing.clear();
    }
    if state.nodes.is_empty() {
        let unknown = |name| NodeState { name, pid: None, addresses: None };
        state.nodes = nodes::names(layout)?.into_iter().map(unknown).collect();
    }
    for node in &mut state.nodes {
        let file = is_in_use(layout, &node.name).then(|| NodeFile::read(&layout.node_dir(&node.name))).flatten();

        // A starting node has no file yet, and one that the user has started has no record.
        let recorded = alive.iter().find(|process| process.node == node.name).map(|process| process.pid());
        node.pid = recorded.or(file.as_ref().map(|file| file.pid));
        node.addresses = file.map(Into::into).or(node.addresses);
    }
    Ok(state)
}

fn print_text(report: &Report) -> Result<(), Error> {
    // A file has no width.
    let columns = if io::stdout().is_terminal() { Size::of_stdout().columns } else { usize::MAX };

    let mut lines = report.state_lines();
    lines.extend(table_within(report, Colours::of_stdout(), columns, &wrap::for_stdout("…")));
    lines.extend(report.call_lines());
    lines.extend(report.warnings().into_values());
    lines.extend(match &report.web {
        Some(room) => Some(format!("Control room: {room}/")),
        None => report.nodes.iter().find_map(|node| Some(format!("Explorer: {}/", node.web.as_ref()?))),
    });

    lines.iter().try_for_each(|line| print_line(line))
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Report {
    pub nodes: Vec<NodeReport>,
    /// The files of the people's wallets, by their owners.
    pub wallets: BTreeMap<String, PathBuf>,
    pub network_file: PathBuf,
    /// The control room; null if there is none.
    pub web: Option<String>,
    /// Who has reached whom; missing for a network without routers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub calls: Vec<Traversal>,
    pub state: NetworkState,
    /// ` --dir DIR`, if commands do not find this network without it.
    #[serde(skip)]
    pub dir_option: String,
}

/// What we cannot know, because the node does not run or does not answer, is null.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct NodeReport {
    pub name: String,
    pub pid: Option<u32>,
    /// `ip:port` for peers.
    pub listen: Option<String>,
    pub rpc: Option<String>,
    /// The file with the password for RPC.
    pub cookie: PathBuf,
    /// URL for browsers.
    pub web: Option<String>,
    /// URL for Stratum miners; missing if the node does not accept them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stratum: Option<String>,
    pub peers: Option<u32>,
    pub height: Option<Height>,
    pub tip: Option<BlockHash>,
    /// Transactions in its mempool, which only the table shows.
    #[serde(skip)]
    pub waiting: Option<u64>,
    /// What the node warns of; missing if there is nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl Report {
    /// Asks the nodes.
    pub fn of_running(layout: &Layout) -> Result<Report, Error> {
        let survey = Survey::take(&mut Observer::new(layout), find_processes(layout)?);
        Ok(Report::new(layout, &survey.with_problems(layout)))
    }

    pub fn new(layout: &Layout, survey: &Survey) -> Report {
        let is_found = Layout::open(None).is_ok_and(|found| found == *layout);
        let health = survey.health.iter().map(Option::as_ref).chain(std::iter::repeat(None));
        let people = PEOPLE.into_iter().map(str::to_owned).chain(people::added_names(layout).unwrap_or_default());
        Report {
            nodes: survey
                .processes
                .nodes
                .iter()
                .zip(health)
                .map(|(node, health)| node_report(layout, node, health))
                .collect(),
            wallets: people.map(|person| (person.clone(), layout.wallet(&person))).collect(),
            network_file: layout.network_file(),
            // Not worth an error here: commands that need a damaged file report it.
            web: ControlFile::load(layout).ok().flatten().map(|file| file.web),
            calls: survey.calls.clone(),
            state: survey.state.clone(),
            dir_option: if is_found { String::new() } else { format!(" --dir {}", shell::word(layout.dir())) },
        }
    }

    pub fn require_answer(&self) -> Result<(), Error> {
        if self.state.agreement == Agreement::NoAnswer {
            let hint = match self.state.failing.values().next() {
                Some(reason) => reason.clone(),
                None => format!("`testnet restart node-1{}` starts one", self.dir_option),
            };
            return Err(Error::new(Kind::NodeUnreachable, "no node answers").with_hint(&hint));
        }
        Ok(())
    }

    pub fn state_lines(&self) -> Vec<String> {
        self.state.sentences().into_iter().map(|sentence| self.line(sentence)).collect()
    }

    /// A sentence with its command as the user must type it.
    pub fn line(&self, mut sentence: Sentence) -> String {
        if let Some(command) = &mut sentence.command {
            command.push_str(&self.dir_option);
        }
        commands_in(&sentence.to_string()).into_owned()
    }

    /// One line for each kind of warning, which is known by its first words: the numbers in it change all the time.
    pub fn warnings(&self) -> BTreeMap<String, String> {
        let mut kinds: BTreeMap<String, (Vec<&str>, &str)> = BTreeMap::new();
        for node in &self.nodes {
            for warning in &node.warnings {
                let kind = warning.chars().filter(char::is_ascii_alphabetic).take(24).collect();
                kinds.entry(kind).or_insert((Vec::new(), warning)).0.push(&node.name);
            }
        }
        kinds
            .into_iter()
            .map(|(kind, (nodes, text))| (kind, format!("warning of {}: {text}", nodes.join(", "))))
            .collect()
    }

    pub fn call_lines(&self) -> Vec<String> {
        self.calls.iter().map(|call| format!("  {call}")).collect()
    }
}

fn node_report(layout: &Layout, node: &NodeState, health: Option<&Health>) -> NodeReport {
    let addresses = node.reachable();
    NodeReport {
        name: node.name.clone(),
        pid: node.pid,
        listen: addresses.map(|addresses| addresses.listen.to_string()),
        rpc: addresses.map(|addresses| addresses.rpc_url()),
        cookie: layout.cookie(&node.name),
        web: addresses.and_then(|addresses| addresses.web_url()),
        stratum: addresses.and_then(|addresses| addresses.stratum).map(|stratum| format!("stratum+tcp://{stratum}")),
        peers: health.map(|health| health.peers),
        height: health.map(|health| health.height),
        tip: health.map(|health| health.tip),
        waiting: health.map(|health| health.waiting),
        warnings: health.map(|health| health.warnings.clone()).unwrap_or_default(),
    }
}

/// The columns that can be shortened.
const TIP: usize = 3;
const RPC: usize = 5;

const INDENT: &str = "  ";

/// Whether a column is aligned to the right, as numbers are.
const RIGHT: [bool; 7] = [false, true, true, false, true, false, true];

/// The headings, a line for each node, and the address for Stratum miners. A node with another tip than most nodes is
/// marked.
pub fn table(report: &Report, colours: Colours) -> Vec<String> {
    table_within(report, colours, usize::MAX, "…")
}

/// The same for a terminal with this many columns. Less important texts are shortened until the table fits. Numbers are
/// never cut. A terminal without UTF-8 has a wider `ellipsis`.
pub fn table_within(report: &Report, colours: Colours, columns: usize, ellipsis: &str) -> Vec<String> {
    let headings = ["node", "peers", "height", "tip", "mempool", "RPC", "pid"].map(str::to_owned);
    let mut rows: Vec<[String; 7]> = std::iter::once(headings).chain(report.nodes.iter().map(cells)).collect();
    let as_shown = |row: &[String; 7]| row.each_ref().map(|cell| cell.replace('…', ellipsis));
    let layout = |rows: &[[String; 7]]| Table::new(rows.iter().map(as_shown)).align_right(|column| RIGHT[column]);
    for shorten in [without_scheme as fn(&mut [String; 7]), with_short_tip, without_machine] {
        if INDENT.len() + layout(&rows).width() <= columns {
            break;
        }
        rows.iter_mut().for_each(shorten);
    }

    let mut lines = layout(&rows).lines().into_iter().map(|line| format!("{INDENT}{line}"));
    let mut table: Vec<String> = lines.next().map(|headings| colours.faint(&headings)).into_iter().collect();
    let common = common_tip(report);
    for (text, node) in lines.zip(&report.nodes) {
        table.push(match node.tip {
            None => colours.bad(&text),
            tip if tip != common => colours.warning(&text),
            _ => text,
        });
    }

    let miners =
        report.nodes.iter().filter_map(|node| Some(format!("  miners: {} ({})", node.stratum.as_ref()?, node.name)));
    table.extend(miners);
    table
}

/// Makes `127.0.0.1:9741` from `http://127.0.0.1:9741`.
fn without_scheme(row: &mut [String; 7]) {
    row[RPC] = row[RPC].trim_start_matches("http://").to_owned();
}

/// Leaves only the end of the tip's hash, which is different for different tips.
fn with_short_tip(row: &mut [String; 7]) {
    if let Some((_, end)) = row[TIP].split_once('…') {
        row[TIP] = format!("…{end}");
    }
}

/// Makes `:9741` from `127.0.0.1:9741`. All nodes are on this machine.
fn without_machine(row: &mut [String; 7]) {
    if let Some((_, port)) = row[RPC].rsplit_once(':') {
        row[RPC] = format!(":{port}");
    }
}

/// The tip that most nodes have.
pub fn common_tip(report: &Report) -> Option<BlockHash> {
    let tips = report.nodes.iter().filter_map(|node| node.tip);
    tips.max_by_key(|tip| report.nodes.iter().filter(|node| node.tip == Some(*tip)).count())
}

fn cells(node: &NodeReport) -> [String; 7] {
    let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
    let tip = match (node.pid, node.tip) {
        (None, _) => "does not run".to_owned(),
        (Some(_), None) => "does not answer".to_owned(),
        (Some(_), Some(tip)) => ShortId::WIDE.of(tip),
    };
    [
        node.name.clone(),
        or_dash(node.peers.map(|peers| peers.to_string())),
        or_dash(node.height.map(|height| height.to_string())),
        tip,
        or_dash(node.waiting.map(|waiting| waiting.to_string())),
        or_dash(node.rpc.clone()),
        or_dash(node.pid.map(|pid| pid.to_string())),
    ]
}

#[cfg(test)]
mod tests;
