//! The program `miner`, from its command line to its exit code. `tally` runs it too.

pub mod args;
mod bench;
mod local;
mod own_node;
mod solve;

use std::ffi::OsString;
use std::io::{self, IsTerminal, Write};
use std::process::ExitCode;
use std::time::Duration;

use args::{Cli, Command, RunArgs};
use clap::CommandFactory;
use serde_json::json;
use tally_kernels::{EngineConfig, kernel};
use tally_local::testnet;
use tally_primitives::address::{Address, AddressError};
use tally_primitives::params::Params;
use tally_process::terminal::{Size, is_capable};
use tally_process::{arguments, lines, signals, wrap};
use tally_rpc::client::Auth;
use tally_rpc::cookie_scope::CookieScope;

use crate::error::MinerError;
use crate::getblocktemplate::{NodeFinder, Nodes, RpcSource, check_address};
use crate::report::{LAST_WORDS, Payee, Report, write_within};
use crate::session::{Session, Settings};
use crate::source::WorkSource;
use crate::stratum::{self, StratumSource};

/// Runs a command line, which begins with the program's name. Wrong usage ends the process.
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    tally_process::threads::exit_when_refused();
    let cli = arguments::parse_from::<Cli>(arguments);
    let credentials = if let Command::Run(args) = &cli.command { given_auth(args) } else { Vec::new() };

    match execute(cli) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // A named file that is missing is wrong usage.
            let lacks_file = matches!(error, MinerError::Node(_)) && credentials.iter().any(Auth::lacks_file);
            let code = if lacks_file { 2 } else { error.exit_code() };
            let hint = match &error {
                MinerError::Scheme(missing) => Some(missing.hint()),
                _ => local::hint(&error),
            };
            // If the terminal is paused (Ctrl-S), the program must still end.
            write_within(LAST_WORDS, move || lines::failure(&error.to_string(), hint.as_deref().or(error.hint())));
            ExitCode::from(code)
        }
    }
}

fn execute(cli: Cli) -> Result<(), MinerError> {
    match cli.command {
        Command::Run(args) => run(*args),
        Command::Solve { header } => print(&format!("{}\n", solve::solve(&header)?)),
        Command::Bench(args) => bench::bench(&args),
        Command::Kernels { json } => list_kernels(json),
        Command::Completions { shell } => print_bytes(&arguments::completions(shell, Cli::command(), "miner")),
    }
}

fn print(text: &str) -> Result<(), MinerError> {
    print_bytes(wrap::for_stdout(text).as_bytes())
}

/// Prints the whole output. It is not an error if the reader is gone (`| head`).
fn print_bytes(bytes: &[u8]) -> Result<(), MinerError> {
    let mut out = io::stdout().lock();
    match out.write_all(bytes).and_then(|()| out.flush()) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(MinerError::system("write the output")(error)),
        _ => Ok(()),
    }
}

fn list_kernels(is_json: bool) -> Result<(), MinerError> {
    let best = kernel::best().name();
    let mut text = String::new();
    for kernel in kernel::all() {
        let (name, available, chosen) = (kernel.name(), kernel.is_available(), kernel.name() == best);
        // The portable kernel is not measured. It is used only when no other runs.
        let measured = kernel::calibrated().iter().find(|it| it.kernel.name() == name);
        let rate = measured.map(|it| it.hashes_per_second / 1e6);
        let line = if is_json {
            json!({
                "kernel": name, "available": available, "chosen": chosen, "description": kernel.description(),
                "versions": kernel.versions(), "mhs": rate,
            })
            .to_string()
        } else {
            let state = match (chosen, available) {
                (true, _) => "chosen",
                (false, true) => "runs here",
                (false, false) => "not on this processor",
            };
            let rate = rate.map_or_else(String::new, |rate| format!("{rate:.1} MH/s"));
            format!("{name:<8}  {state:<21}  {rate:>10}  {}", kernel.description())
        };
        text.push_str(&line);
        text.push('\n');
    }
    if !is_json {
        text.push_str(
            "Rates are of one thread for a moment, just measured; the first as fast as any within 5 % is chosen.\n",
        );
    }
    print(&text)
}

/// How long a node may take to say how the addresses of its network begin.
const PREFIX_PATIENCE: Duration = Duration::from_secs(3);

/// How long a node may take to show its certificate before the session begins.
const CERTIFICATE_TIMEOUT: Duration = Duration::from_secs(3);

fn run(mut args: RunArgs) -> Result<(), MinerError> {
    if !args.stratum.is_empty() {
        return for_pools(&args);
    }

    let mut own_node = None;
    let auth = match args.network.clone() {
        Some(name) if name == testnet::LOCAL => local::complete(&mut args)?,
        Some(name) => {
            let mut auth = given_auth(&args);
            own_node = own_node::complete(&name, &mut args.rpc, &mut auth)?;
            auth
        }
        None if args.rpc.is_empty() => return Err(MinerError::NoSource),
        None => given_auth(&args),
    };
    for_nodes(&args, &auth, own_node)
}

fn for_nodes(args: &RunArgs, auth: &[Auth], own_node: Option<NodeFinder>) -> Result<(), MinerError> {
    // clap requires it with --rpc and --network.
    let text = args.address.as_deref().unwrap_or_default();
    let address: Address = text.parse().map_err(|error| not_an_address(text, error, args, auth))?;
    let engine = engine_config(args)?;
    let nodes = Nodes::new(&args.rpc, usual_port(&address), auth, cookie_scope(args))?.with_finder(own_node);
    nodes.ask_about_certificates(CERTIFICATE_TIMEOUT);
    let mut source = RpcSource::new(nodes, address.clone(), args.wait)?;
    run_session(args, engine, Payee::Address(address.to_string()), &mut source)
}

fn built_in_networks() -> [Params; 3] {
    [Params::mainnet(), Params::testnet(), Params::devnet()]
}

/// The usual RPC port on the network of an address; `None` if that is not a built-in network.
fn usual_port(address: &Address) -> Option<u16> {
    built_in_networks().iter().find(|params| params.address_prefix == address.prefix).map(|params| params.rpc_port)
}

/// The error about a text that is not an address. It may say how addresses begin. That depends on the network, which only the node knows.
fn not_an_address(text: &str, error: AddressError, args: &RunArgs, auth: &[Auth]) -> MinerError {
    let nodes = Nodes::new(&args.rpc, Some(Params::mainnet().rpc_port), auth, cookie_scope(args));
    let answer = nodes.and_then(|nodes| check_address(&nodes.current().1, text, PREFIX_PATIENCE));
    if let Err(refused @ MinerError::AddressRefused { .. }) = answer {
        return refused;
    }
    let networks = built_in_networks();
    let [one, another, _] = networks.each_ref().map(|params| Address::parse_for(text, params).err());
    if one == another || matches!(one, Some(AddressError::Bitcoin { .. })) {
        return error.into();
    }
    let prefixes = networks.map(|params| format!("{}1q…", params.address_prefix)).join(", ");
    let reason = format!("depending on the network, addresses begin like {prefixes}");
    AddressError::Malformed { text: text.to_owned(), reason }.into()
}

fn for_pools(args: &RunArgs) -> Result<(), MinerError> {
    let user = args.user.clone().unwrap_or_default();
    let engine = engine_config(args)?;
    let credentials = stratum::Credentials { user: user.clone(), password: args.password.clone() };
    let mut source = StratumSource::new(&args.stratum, credentials, args.wait)?;
    run_session(args, engine, Payee::User(user), &mut source)
}

fn run_session(
    args: &RunArgs,
    engine: EngineConfig,
    payee: Payee,
    source: &mut dyn WorkSource,
) -> Result<(), MinerError> {
    let results = match payee {
        Payee::Address(_) => args.blocks,
        Payee::User(_) => args.shares,
    };
    let refresh = Duration::from_secs(args.refresh);
    let session = Session::new(Settings { engine, payee, results, blocks: args.blocks, refresh });

    let stopper = session.stopper();
    signals::on_stop(move || stopper.stop()).map_err(MinerError::system("wait for Ctrl-C"))?;

    session.run(source, &mut report(args.json))?;
    Ok(())
}

fn engine_config(args: &RunArgs) -> Result<EngineConfig, MinerError> {
    let kernel = args.kernel;
    if !kernel.is_available() {
        return Err(MinerError::KernelUnavailable { kernel: kernel.name() });
    }
    let all = EngineConfig::default();
    let threads = args.threads.unwrap_or(all.threads);
    Ok(EngineConfig { threads, limit_hashes_per_second: args.limit, kernel, pin: args.pin, ..all })
}

/// How the miner proves that it may use the nodes: in one way for all, or for each in its own.
fn given_auth(args: &RunArgs) -> Vec<Auth> {
    match (&args.rpc_user, &args.rpc_password) {
        (Some(user), Some(password)) => vec![Auth::user(user, password)],
        _ if !args.cookie.is_empty() => args.cookie.iter().cloned().map(Auth::CookieFile).collect(),
        _ => Auth::given(args.token_file.clone(), args.certificate.clone()).into_iter().collect(),
    }
}

fn cookie_scope(args: &RunArgs) -> CookieScope {
    if args.cookie.is_empty() { CookieScope::OwnNode } else { CookieScope::Anywhere }
}

fn report(json: bool) -> Report {
    let out = Box::new(io::stdout());
    if json {
        return Report::json(out);
    }
    let terminal = is_capable(&io::stderr()).then(|| Box::new(io::stderr()) as Box<dyn io::Write + Send>);
    let is_status_on_terminal = terminal.is_some() || io::stdout().is_terminal();

    let report = Report::text(out, terminal).with_columns(|| Size::of_stderr().map_or(0, |size| size.columns.into()));
    if is_status_on_terminal { report.with_signs_of_locale() } else { report }
}
