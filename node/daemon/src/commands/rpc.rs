//! `node rpc` and `node peers`: one call to a running node.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use serde::Deserialize;
use serde_json::Value;
use tally_local::testnet::{self, FindError, LocalNode, LocalTestnet, elsewhere};
use tally_present::human::ShortId;
use tally_primitives::params::Params;
use tally_primitives::parsing::printable;
use tally_process::files::is_held;
use tally_process::lines;
use tally_process::shell;
use tally_process::table::Table;
use tally_rpc::arguments::from_command_line;
use tally_rpc::client::{Auth, Client, ClientError, Timeouts, ask_at_terminal};
use tally_rpc::cookie_scope::CookieScope;
use tally_rpc::network::Route;
use tally_rpc::node_file::NodeFile;
use tally_rpc::url::{MissingScheme, lacks_scheme, rpc_url};

use super::config::settings::LocationArgs;
use super::config::{Location, default_data_dir};
use super::{print, print_json};
use crate::machine::{CommandError, Result, exit_code};

/// Which node to ask, and as whom.
#[derive(Debug, Args)]
pub struct NodeArgs {
    #[command(flatten)]
    pub location: LocationArgs,
    /// URL of the node's RPC server; on this machine, its port is enough [default: the one in DATA_DIR/node.json]
    #[arg(long, value_name = "URL", env = "TALLY_RPC")]
    pub url: Option<String>,
    /// User name, if the node has one instead of a cookie
    #[arg(long, value_name = "USER", env = "TALLY_RPC_USER")]
    pub user: Option<String>,
    /// Password of that user; other users of this machine can see it on the command line, but not in the environment
    #[arg(long, value_name = "PASSWORD", env = "TALLY_RPC_PASSWORD", hide_env_values = true)]
    pub password: Option<String>,
    /// File with a token, instead of the cookie (or set TALLY_RPC_TOKEN); `node token` makes one
    #[arg(long, value_name = "FILE", conflicts_with_all = ["user", "password"])]
    pub token_file: Option<PathBuf>,
    /// File with a certificate and its key, in place of the cookie (or set TALLY_RPC_CERTIFICATE); `node user` makes one
    #[arg(long, value_name = "FILE", conflicts_with_all = ["user", "password", "token_file"])]
    pub certificate: Option<PathBuf>,
    /// Whether `--data-dir` is on the command line. `TALLY_DATA_DIR` says nothing about the server of one command.
    #[arg(skip)]
    pub has_typed_data_dir: bool,
    /// Whether `--password` is on the command line. `TALLY_RPC_PASSWORD` is also a setting of the node.
    #[arg(skip)]
    pub has_typed_password: bool,
}

#[derive(Debug, Args)]
pub struct RpcArgs {
    #[command(flatten)]
    pub node: NodeArgs,
    /// The method
    pub method: String,
    /// Parameters of the method: JSON, or plain text
    #[arg(value_name = "PARAM", allow_negative_numbers = true)]
    pub params: Vec<String>,
}

/// How long a call may take. A long poll takes a minute.
const CALL_LIMIT: Duration = Duration::from_secs(600);

pub fn run(args: &RpcArgs) -> Result<()> {
    let params = from_command_line(&args.method, &args.params);
    match call(&client_for(&args.node)?, &args.method, params)? {
        Value::Null => Ok(()),
        // Text without quotes, as bitcoin-cli prints it.
        Value::String(text) => print(format!("{}\n", printable::lines(&text)).as_bytes()),
        other => print_json(&other),
    }
}

/// Prints the node's identity and its peers, with how each connection came about.
pub fn peers(args: &NodeArgs) -> Result<()> {
    let client = client_for(args)?;
    let network = call(&client, "getnetworkinfo", Vec::new())?;
    let peers = call(&client, "getpeerinfo", Vec::new())?;

    let mut lines = Vec::from_iter(network["node_id"].as_str().map(|id| format!("this node is {id}")));
    match peers.as_array().map_or(&[][..], Vec::as_slice) {
        [] => lines.push("no peers are connected".to_owned()),
        peers => {
            let heading = ["address", "identity", "direction", "connection"].map(str::to_owned);
            lines.extend(Table::new([heading].into_iter().chain(peers.iter().map(peer_row))).lines());
        }
    }

    print(printable::lines(&(lines.join("\n") + "\n")).as_bytes())
}

fn peer_row(peer: &Value) -> [String; 4] {
    let field = |name: &str| peer[name].as_str().unwrap_or("-");
    let direction = if peer["inbound"] == true { "inbound" } else { "outbound" };
    let route = Route::deserialize(peer).unwrap_or_default();
    [field("addr").to_owned(), ShortId::TYPED.of(field("node_id")), direction.to_owned(), route.to_string()]
}

struct NodeClient {
    client: Client,
    /// `None` if the user has given a URL, which may lead to any node.
    data_dir: Option<PathBuf>,
    /// Whether the file of the token or the certificate is missing.
    lacks_file: bool,
}

fn call(node: &NodeClient, method: &str, params: Vec<Value>) -> Result<Value> {
    node.client.call(method, params).map_err(|error| match error {
        error if node.lacks_file => CommandError { code: exit_code::USAGE, ..failure(&error) },
        ClientError::Unreachable { .. } | ClientError::Timeout { .. }
            if node.data_dir.as_deref().is_some_and(is_starting) =>
        {
            CommandError::new(exit_code::UNREACHABLE, &"the node is starting, and does not answer yet").with_hint(
                "try again later: its log shows the progress. If you have not started it, it is stopping, or `node check` or `node reindex` is at work",
            )
        }
        error => failure(&error),
    })
}

/// The node of the local testnet to ask: with `--network local`, or without options if the user has no node.
fn local_node(args: &NodeArgs) -> Result<Option<LocalNode>> {
    let LocationArgs { network, data_dir, config } = &args.location;
    if args.url.is_some() || data_dir.is_some() || config.is_some() {
        return Ok(None);
    }

    let found = testnet::find(None);
    let is_meant = match network {
        Some(network) => testnet::is_local(network),
        None => matches!(found, Ok(_) | Err(FindError::Untrusted(_))) && !has_own_node(args)?,
    };
    if !is_meant {
        return Ok(None);
    }

    let node = found.and_then(|testnet| testnet.first_node());
    let node = node.map_err(|error| {
        let failure = CommandError::new(exit_code::UNREACHABLE, &error);
        match elsewhere::hint_with_variable("node").filter(|_| error.is_not_running()) {
            Some(hint) => failure.with_hint(hint),
            None => failure,
        }
    })?;
    lines::say(&format!("note: this is {} of the local testnet", node.name));
    Ok(Some(node))
}

/// A stopped node counts too: a script that watches it must not get the answers of another chain.
fn has_own_node(args: &NodeArgs) -> Result<bool> {
    if args.user.is_some() || Auth::given(args.token_file.clone(), args.certificate.clone()).is_some() {
        return Ok(true);
    }
    let usual = default_data_dir(&Params::mainnet())?;
    Ok(usual.is_symlink() || usual.try_exists().unwrap_or(true))
}

fn client_for(args: &NodeArgs) -> Result<NodeClient> {
    let local = local_node(args)?.map(|node| LocationArgs { network: None, data_dir: Some(node.dir), config: None });
    let (location, own) = Location::resolve_with_rpc(local.as_ref().unwrap_or(&args.location))?;

    let file = NodeFile::read(location.data_dir());
    if args.url.is_none() && file.is_some() {
        refuse_stopped_testnet(location.data_dir())?;
    }
    let url = match (&args.url, &file) {
        (Some(url), _) if lacks_scheme(url) => {
            let missing = MissingScheme::new(url, location.params.rpc_port);
            return Err(CommandError::usage(&missing).with_hint(missing.hint()));
        }
        (Some(url), _) => rpc_url(url, location.params.rpc_port),
        (None, Some(file)) => file.rpc_url(),
        (None, None) => format!("127.0.0.1:{}", own.port),
    };
    // This node's password must not go to another one.
    let account = own.account.filter(|_| args.url.is_none());
    let auth = match (args.user.clone(), args.password.clone()) {
        (Some(user), Some(password)) if is_password_of_own_node(args, location.data_dir()) => {
            Auth::OwnPassword { directory: location.data_dir().to_owned(), user, password }
        }
        (Some(user), Some(password)) => Auth::UserPass { user, password },
        (None, None) => Auth::given(args.token_file.clone(), args.certificate.clone())
            .unwrap_or_else(|| Auth::of_node_in(location.data_dir(), account)),
        _ => return Err(CommandError::usage("--user and --password go together")),
    };
    let scope = if args.has_typed_data_dir { CookieScope::ThisMachine } else { CookieScope::OwnNode };

    let lacks_file = auth.lacks_file();
    let timeouts = Timeouts { call: CALL_LIMIT, ..Timeouts::default() };
    let client = Client::with_timeouts(url, auth, timeouts)
        .with_cookie_scope(scope)
        .trusting_node_in(location.data_dir())
        .asking(ask_at_terminal);
    Ok(NodeClient { client, data_dir: args.url.is_none().then(|| location.data_dir().to_owned()), lacks_file })
}

/// Whether the password comes from the environment, and is meant for a node that has run in this directory. If the user
/// cannot open its lock file, the node is somebody else's, and nothing shows whether it runs.
fn is_password_of_own_node(args: &NodeArgs, data_dir: &Path) -> bool {
    args.url.is_none() && !args.has_typed_password && File::open(data_dir.join(testnet::NODE_LOCK_FILE)).is_ok()
}

/// A node locks its directory first, and writes its file when it is ready.
fn is_starting(data_dir: &Path) -> bool {
    NodeFile::read_if_running(data_dir).is_none() && is_held(&data_dir.join(testnet::NODE_LOCK_FILE))
}

/// In the copy of a running testnet, a node's files would open the original's node.
fn refuse_stopped_testnet(data_dir: &Path) -> Result<()> {
    let parent = data_dir.canonicalize().ok().and_then(|dir| LocalTestnet::at(dir.parent()?));
    match parent.filter(|testnet| !testnet.is_running() && !is_held(&data_dir.join(testnet::NODE_LOCK_FILE))) {
        Some(testnet) => Err(CommandError::new(exit_code::UNREACHABLE, &FindError::Stopped(testnet.dir().to_owned()))),
        None => Ok(()),
    }
}

fn failure(error: &ClientError) -> CommandError {
    match error {
        ClientError::Rpc(refused) => CommandError::new(exit_code::REFUSED, refused),
        ClientError::Unauthorized { .. } => CommandError::new(exit_code::REFUSED, error).with_hint(
            "for a node of this machine, give its --data-dir. For any other, give --user and --password, a token \
             (`node token` makes one), or a certificate (`node user` makes one)",
        ),
        ClientError::Unreachable { .. } | ClientError::Timeout { .. } => {
            let hint = "is the node running, with this --network and --data-dir? If it has an --rpc-user, give --user and --password";
            let is_running = testnet::find(None).is_ok_and(|testnet| testnet.is_running());
            let local = match is_running {
                true => ". `testnet rpc METHOD` asks the local testnet".to_owned(),
                false => elsewhere::hint(|dir| Some(format!("testnet rpc METHOD --dir {}", shell::word(dir))))
                    .map(|others| format!("\n  {others}"))
                    .unwrap_or_default(),
            };
            CommandError::new(exit_code::UNREACHABLE, error).with_hint(format!("{hint}{local}"))
        }
        // The line for the known servers must stay a line of its own.
        ClientError::Untrusted { .. } => {
            CommandError { message: error.to_string(), hint: None, code: exit_code::REFUSED }
        }
        ClientError::BadAnswer { .. } => CommandError::failure(error),
    }
}
