//! The program `testnet`, from its command line to its exit code. A subcommand with many options has them in its own
//! file, next to what it does.

mod attack;
mod control;
mod crowd;
mod down;
mod examine;
mod guard;
pub mod guesses;
mod logs;
mod mission;
mod nodes;
mod open;
mod people;
mod requests;
mod reset;
mod restart;
mod restore;
mod rpc;
mod save;
mod status;
mod token;
mod turns;
mod up;

pub use status::describe_network;

use std::ffi::OsString;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{Args as ClapArgs, CommandFactory, Parser, Subcommand};
use clap_complete::Shell;
use tally_class::relay::{self, RelayArgs};
use tally_class::student::{self, JoinArgs};
use tally_control_room::remote::{self, WatchArgs};
use tally_labs::commands::timings::{self, TimingsArgs};
use tally_labs::commands::{self as labs, LabArgs};
use tally_labs::worksheet::{self, WorksheetArgs};
use tally_local::testnet::elsewhere;
use tally_net::files::{Error, Layout};
use tally_net::network::MAX_RATE;
use tally_net::terminal::written;
use tally_present::human::HashRate;
use tally_present::names::Name;
use tally_process::failure::{self, Failure};
use tally_process::help::{self, Groups};
use tally_process::{arguments, shell};
use tally_testnet_core::controls::Action;
use tally_testnet_core::words::whole;

use attack::AttackArgs;
use control::MineArgs;
use crowd::CrowdArgs;
use down::DownArgs;
use examine::ExamineArgs;
use logs::LogsArgs;
use mission::MissionArgs;
use open::OpenArgs;
use people::PersonArgs;
use reset::ResetArgs;
use restart::RestartArgs;
use restore::RestoreArgs;
use rpc::RpcArgs;
use save::SaveArgs;
use token::TokenArgs;
use up::UpArgs;

/// The command line starts with the program's name. Wrong usage ends the process.
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    let arguments = Vec::from_iter(arguments);
    failure::choose_format(&arguments);
    if failure::is_json_wanted() {
        requests::report_interruption();
    }

    tally_process::threads::stop_when_refused(|| match parse(arguments.clone()).and_then(run) {
        // A closed output is no error: `| head -1` has read enough.
        Ok(()) | Err(Error::NobodyReads) => ExitCode::SUCCESS,
        Err(error) => {
            Failure { hint: hint(&error, &arguments), ..error.failure() }.print();
            ExitCode::from(error.kind().exit_code())
        }
    })
}

/// If no network runs here, the user may mean one that runs elsewhere.
fn hint(error: &Error, arguments: &[OsString]) -> Option<String> {
    let Error::NotRunning { dir: here } = error else { return error.hint() };

    // Nobody should delete another network's chain by copying a line.
    let mut words = arguments.get(1..).unwrap_or_default().to_vec();
    if words.first().is_some_and(|command| command == "reset" || command == "restore") {
        words = vec!["status".into()];
    }
    let command_for = |dir: &Path| (dir != here).then(|| format!("testnet {}", elsewhere::with_dir(&words, dir)));

    let lines: Vec<String> = elsewhere::hint(command_for).into_iter().chain(error.hint()).collect();
    Some(lines.join("\n  "))
}

fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Args, Error> {
    let arguments = Vec::from_iter(arguments);
    arguments::try_parse(arguments.clone()).map_err(|error| {
        let words: Vec<&str> = arguments.iter().skip(1).filter_map(|word| word.to_str()).collect();
        let Some(mut meant) = guesses::meant(&words).filter(|_| error.use_stderr()) else { arguments::exit(&error) };

        // A guess that the parser refuses too leads to the help of its command.
        if arguments::try_parse::<Args>(meant.iter().map(OsString::from)).is_err() {
            meant.truncate(2);
            meant.push("--help".to_owned());
        }

        let meant = Vec::from_iter(meant.iter().map(shell::word)).join(" ");
        Error::bad(arguments::problem(&error)).with_hint(&format!("try `{meant}`"))
    })
}

/// Every command is in one group.
const GROUPS: &Groups = &[
    ("Run a network", &["up", "status", "down", "reset", "save", "restore"]),
    ("Look inside", &["open", "logs", "rpc"]),
    ("Pay and mine", &["pay", "person", "mine", "crowd", "speed", "limit"]),
    (
        "Break it and mend it",
        &["attack", "stop-attack", "partition", "cut", "slow", "heal", "kill", "start", "restart", "upgrade"],
    ),
    ("Teach", &["mission", "worksheet", "join", "relay", "token", "watch"]),
    ("Measure and check", &["lab", "timings", "examine"]),
    ("Help", &["completions"]),
];

const EXAMPLES: &str = "\
Examples:
  testnet up                       start four nodes and two wallets; Ctrl-C stops them
  wallet send bob 12.5             pay Bob from Alice's wallet, in another terminal
  testnet attack                   show a 51 % attack on a network made for it
  testnet up --nodes 8 --for 60    run eight nodes for a minute
  testnet crowd                    begin a rush hour, in which fees matter
  testnet status                   show the state of the nodes
  testnet person carol --with 50   add a person with a wallet and 50 TALLY
  testnet mine --blocks 100        mine 100 blocks now
  testnet partition node-1 node-2  split the network; each side mines its own chain until `testnet heal`
  testnet reset                    start a new chain for the same people
  testnet save lesson.tar.gz       save everything as one file; `testnet restore` goes back to it
  testnet down --delete            stop the network, and delete its chain and wallets
  testnet mission                  list tasks to try, and check them
  testnet lab worlds               simulate 200 random networks with faults

Exit codes: 0 done, 1 any other error, such as a failed lab, 2 wrong usage, 3 not enough funds, 4 refused by a node, 5 nodes do not run or do not answer.";

/// Run a whole Tallystick network on this machine: real nodes, real mining, wallets with coins
#[derive(Debug, Parser)]
#[command(name = "testnet", version, after_help = EXAMPLES, mut_subcommands = help::group_commands(GROUPS))]
pub struct Args {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Start a network, or continue one, and keep it running until Ctrl-C
    Up(UpArgs),
    /// Show the peers, the height and the tip of every node
    Status(CommonArgs),
    /// Stop a network
    #[command(alias = "stop")]
    Down(DownArgs),
    /// Open the control room or the explorer in the browser
    Open(OpenArgs),
    /// Print the logs of the nodes
    #[command(alias = "log")]
    Logs(LogsArgs),
    /// Call an RPC method of a node
    Rpc(RpcArgs),
    /// Mine blocks now
    Mine(MineArgs),
    /// Pay from a wallet of the network
    #[command(after_help = "\
Examples:
  testnet pay 2.5                            alice pays bob
  testnet pay 2.5 --from bob --to carol      people from `testnet person` work, too
  testnet pay 0.1 --to ttally1… --json       pay to any address

Exit codes: 3 not enough funds, 4 refused by the node, 5 no node reachable.")]
    Pay {
        /// Amount in TALLY
        amount: String,
        /// Owner of the wallet that pays: alice, bob, miner, or an added person
        #[arg(long, value_name = "NAME", default_value = "alice", value_parser = parse_person)]
        from: String,
        /// Receiver: the owner of a wallet, or an address
        #[arg(long, value_name = "NAME|ADDRESS", default_value = "bob", value_parser = parse_person)]
        to: String,
        /// Fee rate in notches per byte [default: the node's estimate]
        #[arg(long, value_name = "NOTCH_PER_BYTE")]
        fee_rate: Option<String>,
        #[command(flatten)]
        common: CommonArgs,
    },
    /// Add a person with a wallet and money, or give a person more money
    Person(PersonArgs),
    /// Start a new chain with the same people, addresses and settings
    Reset(ResetArgs),
    /// Print a read-only URL for a closed network
    Token(TokenArgs),
    /// Save the whole network as one file, to continue it later or on another machine
    Save(SaveArgs),
    /// Take the network back to a file of `save`
    Restore(RestoreArgs),
    /// Set the hash rate of a node's miner
    #[command(after_help = "\
Examples:
  testnet limit node-1 50k         let node-1 mine slowly
  testnet limit node-1 0           pause its miner
  testnet limit node-1 1M --json")]
    Limit {
        /// The node's name or number, e.g. node-2 or 2
        #[arg(value_parser = parse_node)]
        node: String,
        /// Maximum hash rate of its miner in H/s, e.g. 100k or 2M; 0 pauses it
        #[arg(value_name = "RATE", value_parser = parse_hash_rate)]
        rate: u64,
        #[command(flatten)]
        common: CommonArgs,
    },
    /// Slow or pause all miners, or let them work at full speed again
    #[command(after_help = "\
Examples:
  testnet speed 0                  pause all miners; the nodes still run
  testnet speed 0.25               let them work at a quarter of their hash rates
  testnet speed 1                  let them work at full speed")]
    Speed {
        /// Share of their hash rates at which all miners work, from 0 to 1
        #[arg(value_name = "PART")]
        factor: f64,
        #[command(flatten)]
        common: CommonArgs,
    },
    /// Begin a rush hour, in which fees decide who waits, or end it
    Crowd(CrowdArgs),
    /// Cut the link between two nodes until it is healed
    #[command(after_help = "\
Examples:
  testnet cut node-1 node-2        the link stays cut until it is healed, even if a node restarts
  testnet heal node-1 node-2")]
    Cut {
        /// One end of the link
        #[arg(value_parser = parse_node)]
        a: String,
        /// The other end
        #[arg(value_parser = parse_node)]
        b: String,
        #[command(flatten)]
        common: CommonArgs,
    },
    /// Slow a link: messages between two nodes take longer until it is healed
    #[command(after_help = "\
Examples:
  testnet slow node-1 node-2 1.5       each message takes one and a half seconds, also after a node restarts
  testnet slow node-1 node-2 0         the link is quick again; `testnet heal` does this too")]
    Slow {
        /// One end of the link
        #[arg(value_parser = parse_node)]
        a: String,
        /// The other end
        #[arg(value_parser = parse_node)]
        b: String,
        /// Time that each message takes, in either direction: 0 to 5
        seconds: f64,
        #[command(flatten)]
        common: CommonArgs,
    },
    /// Heal one link that was cut or slowed, or all of them
    #[command(after_help = "\
Examples:
  testnet heal                     heal all links that were cut or slowed
  testnet heal node-1 node-2       heal this one")]
    Heal {
        /// One end of a link [default: all links]
        #[arg(requires = "b", value_parser = parse_node)]
        a: Option<String>,
        /// The other end
        #[arg(value_parser = parse_node)]
        b: Option<String>,
        #[command(flatten)]
        common: CommonArgs,
    },
    /// Split the network: cut all links between some nodes and the others
    #[command(after_help = "\
Examples:
  testnet partition node-1 node-2      separate these two from all others
  testnet heal                         join both sides; the one with less work discards its blocks")]
    #[command(alias = "split")]
    Partition {
        /// Nodes of one side
        #[arg(value_name = "NODE", required = true, value_parser = parse_node)]
        side: Vec<String>,
        #[command(flatten)]
        common: CommonArgs,
    },
    /// Kill a node, which then stays down
    Kill(NodeArgs),
    /// Start a node that is down
    Start(NodeArgs),
    /// Stop a node and start it again, also with your own build
    Restart(RestartArgs),
    /// Replace a node without the newest rules (`up --old-rules`) by one that has them, while the network runs
    Upgrade(NodeArgs),
    /// Show a 51 % attack with real nodes and miners: a double spend of a confirmed payment
    Attack(AttackArgs),
    /// Stop the attack that runs on the network
    #[command(after_help = "\
Examples:
  testnet stop-attack")]
    StopAttack {
        #[command(flatten)]
        common: CommonArgs,
    },
    /// List tasks to try on the running network, explain one, and check it
    Mission(MissionArgs),
    /// Show nodes that run elsewhere, in containers or on other machines, in the browser
    Watch(WatchArgs),
    /// Relay between phones and a class that cannot reach each other directly (`up --class --relay`)
    Relay(RelayArgs),
    /// Take part in a class with this computer: a real node and a wallet in the lecturer's network
    Join(JoinArgs),
    /// Measure simulated networks and compare them with theory
    Lab(LabArgs),
    /// Time a hash, a signature, a disk and the network on this machine, beside well-known figures
    Timings(TimingsArgs),
    /// Examine a node that you wrote, in any language, and name the rule that it breaks
    Examine(ExamineArgs),
    /// Make a worksheet to print, with questions about simulated networks and their solutions
    Worksheet(WorksheetArgs),
    /// Print a completion script for a shell
    Completions {
        /// The shell
        shell: Shell,
    },
}

pub fn run(args: Args) -> Result<(), Error> {
    let (action, common) = match args.command {
        Command::Up(args) => return up::run(&args),
        Command::Status(args) => return status::run(&args),
        Command::Down(args) => return down::run(&args),
        Command::Person(args) => return people::add_person(&args),
        Command::Reset(args) => return reset::run(&args),
        Command::Token(args) => return token::run(&args),
        Command::Save(args) => return save::run(&args),
        Command::Restore(args) => return restore::run(&args),
        Command::Attack(args) => return attack::run(&args),
        Command::Mission(args) => return mission::run(&args),
        Command::Watch(args) => return remote::run(&args),
        Command::Relay(args) => return relay::run(&args),
        Command::Join(args) => return student::run(&args),
        Command::Lab(args) => return labs::run(args.lab),
        Command::Timings(args) => return timings::run(&args),
        Command::Examine(args) => return examine::run(&args),
        Command::Worksheet(args) => return worksheet::run(&args),
        Command::Completions { shell } => {
            return written(io::stdout().write_all(&arguments::completions(shell, Args::command(), "testnet")));
        }
        Command::Open(args) => return open::run(&args),
        Command::Logs(args) => return logs::run(&args),
        Command::Rpc(args) => return rpc::run(&args),
        Command::Crowd(args) => return crowd::run(&args),
        Command::Mine(args) => return control::mine(&args),
        Command::Pay { amount, from, to, fee_rate, common } => {
            (Action::Pay { from, to, amount, node: None, fee_rate, confirm_within: None }, common)
        }
        Command::Limit { node, rate, common } => (Action::Limit { node, rate: rate as f64 }, common),
        Command::Speed { factor, common } => (Action::Speed { factor }, common),
        Command::Cut { a, b, common } => (Action::Cut { a, b }, common),
        Command::Slow { a, b, seconds, common } => (Action::Slow { a, b, seconds }, common),
        Command::Heal { a, b, common } => (Action::Heal { a, b }, common),
        Command::Partition { side, common } => (Action::Partition { side }, common),
        Command::Kill(NodeArgs { node, common }) => (Action::Kill { node }, common),
        Command::Start(NodeArgs { node, common }) => (Action::Start { node }, common),
        Command::Restart(args) => return restart::run(&args),
        Command::Upgrade(NodeArgs { node, common }) => (Action::Upgrade { node }, common),
        Command::StopAttack { common } => (Action::StopAttack {}, common),
    };
    control::run(&action, &common)
}

/// The options of every command that works on a running network.
#[derive(Clone, Debug, ClapArgs)]
pub struct CommonArgs {
    #[command(flatten)]
    pub dir: DirArgs,
    /// Print JSON
    #[arg(long)]
    pub json: bool,
}

#[derive(Clone, Debug, ClapArgs)]
pub struct DirArgs {
    /// Directory of the network [default: testnet/data where it exists, else testnet-data]
    #[arg(long, value_name = "DIR", env = tally_local::testnet::TESTNET_VARIABLE)]
    pub dir: Option<PathBuf>,
    /// Use the directory even if its links or settings reach beyond it or beyond this machine
    #[arg(long, hide_short_help = true)]
    pub trust_dir: bool,
}

impl DirArgs {
    /// The network's directory. Fails if there is none, or if it cannot be trusted.
    pub fn open(&self) -> Result<Layout, Error> {
        let layout = self.open_unchecked()?;
        layout.check()?;
        Ok(layout)
    }

    /// The same without a search in parent directories.
    pub fn open_here(&self) -> Result<Layout, Error> {
        let layout = Layout::open_here(self.dir.as_deref())?.trusted(self.trust_dir);
        layout.check()?;
        Ok(layout)
    }

    fn open_unchecked(&self) -> Result<Layout, Error> {
        let layout = Layout::open(self.dir.as_deref())?.trusted(self.trust_dir);
        if self.dir.is_none() {
            elsewhere::note_skipped();
        }
        Ok(layout)
    }
}

pub fn parse_hash_rate(text: &str) -> Result<u64, String> {
    let rate = text.parse::<HashRate>().map_err(|error| error.to_string())?.per_second();
    if rate > MAX_RATE {
        return Err(format!("expected at most {}", HashRate::new(MAX_RATE)));
    }

    // A fraction of a hash does not matter.
    Ok(whole(rate) as u64)
}

/// `testnet kill`, `testnet start` and `testnet upgrade`.
#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet kill node-2              end it like `kill -9`; it stays down
  testnet start node-2             start it again; it catches up with the others
  testnet restart node-2 --json")]
pub struct NodeArgs {
    /// The node's name or number, e.g. node-2 or 2
    #[arg(value_parser = parse_node)]
    pub node: String,
    #[command(flatten)]
    pub common: CommonArgs,
}

/// Names of people ignore letter case. Anything else may be an address or a link, and stays as it is.
fn parse_person(text: &str) -> Result<String, String> {
    Ok(if text.parse::<Name>().is_ok() { text.to_ascii_lowercase() } else { text.to_owned() })
}

/// Reads a node's name, `node-2`, or only its number.
fn parse_node(text: &str) -> Result<String, String> {
    Ok(tally_local::testnet::node_name(text))
}

#[cfg(test)]
mod tests;
