//! `testnet examine`: examines a node that somebody else wrote.

use std::ffi::OsString;
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{ArgGroup, Args as ClapArgs};
use tally_examiner::exam::Setup;
use tally_examiner::examine;
use tally_examiner::report::{Score, score, to_json, to_junit};
use tally_examiner::stages::{Question, RuleId, STAGES};
use tally_examiner::student::Given;
use tally_net::files::{Error, Kind};
use tally_net::network::programs::{self, Programs};
use tally_net::terminal::{print_json, print_line};
use tally_process::files::is_missing;
use tally_process::server::ServerAddress;
use tally_process::system::CommandExt;

use super::guard;

/// How long each of several addresses may take to answer.
const LOOK: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, ClapArgs)]
#[command(group = ArgGroup::new("node").required(true).args(["address", "program", "write_network"]))]
#[command(after_help = "\
In the program's arguments, {network} stands for the network file, {port} for the port at which it must listen, {peers} for \
the addresses that it must connect to (HOST:PORT,HOST:PORT), and {mine} for the address that its blocks must pay. The last two \
may be empty; then an option such as --mine={mine} is left out, and the node must not mine.

Examples:
  testnet examine -- python3 node.py --network {network} --listen 127.0.0.1:{port} --peer={peers} --mine={mine}
  testnet examine --stage 1 --stage 2 -- ./my-node {network} {port} {peers}
  testnet examine --network exam.toml --write-network       write the network file for a node that runs already
  testnet examine --network exam.toml 127.0.0.1:9000        examine that node

Exit codes: 0 no mistake, 1 a mistake or any other error, 2 wrong usage.")]
pub struct ExamineArgs {
    /// Where the node listens, if it runs already
    #[arg(value_name = "HOST:PORT", requires = "network")]
    pub address: Option<ServerAddress>,
    /// Starts the node; this happens again for each question
    #[arg(last = true, value_name = "PROGRAM")]
    pub program: Vec<OsString>,
    /// Ask only the questions of this stage, from 1 to 7; may be repeated
    #[arg(long = "stage", value_name = "N", value_parser = clap::value_parser!(u8).range(1..=7))]
    pub stages: Vec<u8>,
    /// Ask only the questions about this rule, such as HDR-05; may be repeated
    #[arg(long = "rule", value_name = "ID", value_parser = parse_rule)]
    pub rules: Vec<RuleId>,
    /// Start the program for another `examine`, and end it with that
    #[arg(long, hide = true, requires = "program")]
    pub guard: bool,
    /// The network file of the node that runs already
    #[arg(long, value_name = "FILE", conflicts_with = "program")]
    pub network: Option<PathBuf>,
    /// Write the network file, and ask nothing
    #[arg(long, requires = "network")]
    pub write_network: bool,
    /// The same seed makes the same blocks and transactions
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// How long an answer may take
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=600))]
    pub patience: u64,
    /// Print one JSON object at the end
    #[arg(long)]
    pub json: bool,
    /// Also write the answers as JUnit's XML, which CI services show
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
}

fn parse_rule(text: &str) -> Result<RuleId, String> {
    let is_it = |rule: &&RuleId| rule.code().eq_ignore_ascii_case(text);
    RuleId::ALL.iter().find(is_it).copied().ok_or_else(|| "expected a rule's ID, such as HDR-05".to_owned())
}

/// Looks up the node. A name may have several addresses: `localhost` is one of IPv6 too, where few programs listen.
fn find(server: &ServerAddress) -> Result<SocketAddr, Error> {
    let port = server.port.ok_or_else(|| Error::bad(format!("the port is missing: give {}:PORT", server.host)))?;
    let place = server.place(port);
    let found = place.to_socket_addrs().map_err(|error| Error::bad(format!("cannot find {place}: {error}")))?;
    let found: Vec<SocketAddr> = found.collect();
    let answers = |address: &&SocketAddr| TcpStream::connect_timeout(address, LOOK).is_ok();
    let address = if found.len() > 1 { found.iter().find(answers) } else { None };
    address.or(found.first()).copied().ok_or_else(|| Error::bad(format!("{place} has no address")))
}

/// A program without a directory in its name is not a file, but is looked for on the `PATH`.
fn names_missing_file(args: &ExamineArgs) -> bool {
    let program = args.program.first().map(Path::new).filter(|program| program.components().count() > 1);
    args.network.as_deref().into_iter().chain(program).any(is_missing)
}

pub fn run(args: &ExamineArgs) -> Result<(), Error> {
    if let (Some(path), true) = (&args.network, args.write_network) {
        return tally_examiner::write_network(path).map_err(|error| Error::new(Kind::Other, error));
    }
    if args.guard {
        return guard::run(&args.program);
    }
    let given = match &args.address {
        Some(address) => Given::Address(find(address)?),
        None => Given::Program(args.program.clone()),
    };
    let (node, this) = (Programs::find()?.node, programs::this()?);
    let setup = Setup {
        given,
        node: Box::new(move || node.command()),
        guard: Box::new(move || {
            let mut command = this.command_with_settings();
            // Ctrl-C ends the examiner, and the guard then ends the program.
            command.process_group(0).args(["examine", "--guard", "--"]);
            command
        }),
        network: args.network.clone(),
        seed: args.seed,
        patience: Duration::from_secs(args.patience),
    };
    let is_wanted = |stage: usize, question: &Question| {
        let is_in = args.stages.is_empty() || args.stages.iter().any(|wanted| usize::from(*wanted) == stage);
        is_in && (args.rules.is_empty() || question.rule.is_some_and(|rule| args.rules.contains(&rule)))
    };
    let mut stage = 0;
    let answers = examine(setup, is_wanted, |answer| {
        if args.json {
            return;
        }
        if stage != answer.stage {
            stage = answer.stage;
            let _ = print_line(&format!("Stage {stage}: {}", STAGES[stage - 1].name));
        }
        let _ = print_line(&answer.in_words());
    })
    .map_err(|error| match names_missing_file(args) {
        true => Error::new(Kind::FileMissing, error),
        false => Error::new(Kind::Other, error),
    })?;
    if answers.is_empty() {
        return Err(Error::bad("no question of these stages is about these rules"));
    }
    if let Some(path) = &args.junit {
        std::fs::write(path, to_junit(&answers)).map_err(Error::file("write", path))?;
    }
    let Score { points, of, mistakes } = score(&answers);
    if args.json {
        print_json(&to_json(&answers))?;
    } else {
        print_line(&format!("{points} of {of} points"))?;
    }
    match mistakes {
        0 => Ok(()),
        1 => Err(Error::new(Kind::Other, "1 answer is not right")),
        _ => Err(Error::new(Kind::Other, format!("{mistakes} answers are not right"))),
    }
}

#[cfg(test)]
mod tests;
