//! `node rpc` and `node peers`: one call to a running node.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use serde::Deserialize;
use serde_json::Value;
use tally_primitives::printable;
use tally_process::lines;
use tally_process::server::rpc_url;
use tally_rpc::client::{Auth, Client, ClientError, Timeouts};
use tally_rpc::node_file::NodeFile;

use super::config::Location;
use super::config::settings::LocationArgs;
use super::{print, print_json};
use crate::machine::{CommandError, Result, exit_code};
use crate::network::link::Route;

/// Which node to ask, and as whom.
#[derive(Debug, Args)]
pub struct NodeArgs {
    #[command(flatten)]
    pub location: LocationArgs,
    /// Address of the node's RPC server: a URL, a host or a port [default: the one in DATA_DIR/node.json]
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
    let params = args.params.iter().map(|text| parameter(text)).collect();
    match call(&args.node, &args.method, params)? {
        Value::Null => Ok(()),
        // Text without quotes, as bitcoin-cli prints it.
        Value::String(text) => print(format!("{}\n", printable::lines(&text)).as_bytes()),
        other => print_json(&other),
    }
}

/// Prints the node's identity and its peers, with how each connection came about.
pub fn peers(args: &NodeArgs) -> Result<()> {
    let network = call(args, "getnetworkinfo", Vec::new())?;
    let mut text = network["node_id"].as_str().map(|id| format!("this node is {id}\n")).unwrap_or_default();
    let peers = call(args, "getpeerinfo", Vec::new())?;
    let peers = peers.as_array().map_or(&[][..], Vec::as_slice);
    let field = |peer: &Value, name: &str| peer[name].as_str().unwrap_or("-").to_owned();
    let width = peers.iter().map(|peer| field(peer, "addr").len()).fold("address".len(), usize::max);
    text += &match peers {
        [] => "no peers are connected\n".to_owned(),
        _ => format!("{:width$}  identity  direction  connection\n", "address"),
    };
    for peer in peers {
        let (address, id) = (field(peer, "addr"), field(peer, "node_id"));
        let direction = if peer["inbound"] == true { "inbound" } else { "outbound" };
        let route = Route::deserialize(peer).unwrap_or_default();
        text += &format!("{address:width$}  {id:8.8}  {direction:9}  {route}\n");
    }
    print(printable::lines(&text).as_bytes())
}

fn call(args: &NodeArgs, method: &str, params: Vec<Value>) -> Result<Value> {
    let (location, own) = Location::resolve_with_rpc(&args.location)?;
    let file = NodeFile::read(location.data_dir());
    let url = match (&args.url, &file) {
        (Some(url), _) => rpc_url(url, location.params.rpc_port),
        (None, Some(file)) => file.rpc_url(),
        (None, None) => format!("127.0.0.1:{}", own.port),
    };
    // This node's password must not go to another one.
    let account = own.account.filter(|_| args.url.is_none());
    let auth = match (args.user.clone(), args.password.clone()) {
        (Some(user), Some(password)) => Auth::UserPass { user, password },
        (None, None) => Auth::given(args.token_file.clone(), args.certificate.clone())
            .unwrap_or_else(|| Auth::of_node_in(location.data_dir(), account)),
        _ => return Err(CommandError::usage("--user and --password go together")),
    };
    let timeouts = Timeouts { call: CALL_LIMIT, ..Timeouts::default() };
    let client = Client::with_timeouts(url, auth, timeouts).trusting_node_in(location.data_dir()).telling(lines::say);
    client.call(method, params).map_err(|error| failure(&error))
}

/// JSON stays JSON, everything else is text. A long word of digits is text too: it is a hash or hex, not a number.
fn parameter(text: &str) -> Value {
    let short = text.len() <= 20;
    match serde_json::from_str(text) {
        Ok(Value::Number(number)) if short => Value::Number(number),
        Ok(Value::Number(_)) | Err(_) => Value::String(text.to_owned()),
        Ok(other) => other,
    }
}

fn failure(error: &ClientError) -> CommandError {
    match error {
        ClientError::Rpc(refused) => CommandError::new(exit_code::REFUSED, refused),
        ClientError::Unauthorized { .. } => CommandError::new(exit_code::REFUSED, error)
            .with_hint("give --user and --password, a token (`node token` makes one), or a certificate (`node user` makes one)"),
        ClientError::Unreachable { .. } => CommandError::new(exit_code::UNREACHABLE, error)
            .with_hint("is the node running, with this --network and --data-dir? If it has an --rpc-user, give --user and --password"),
        ClientError::Untrusted { .. } => CommandError::new(exit_code::REFUSED, error),
        ClientError::BadAnswer { .. } => CommandError::failure(error),
    }
}

#[cfg(test)]
mod tests;
