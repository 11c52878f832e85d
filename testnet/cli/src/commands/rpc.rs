//! `testnet rpc`: calls a node of the network, without its address and cookie.

use std::time::Duration;

use clap::Args as ClapArgs;
use serde_json::Value;
use tally_local::testnet::LocalNode;
use tally_net::files::Error;
use tally_net::terminal::{print_json, print_line};
use tally_primitives::parsing::printable;
use tally_rpc::arguments::from_command_line;
use tally_rpc::client::{Auth, Client};

use super::{CommonArgs, nodes, parse_node};

/// Mining and long polls take minutes.
const CALL_LIMIT: Duration = Duration::from_secs(600);

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet rpc getblockcount
  testnet rpc getblockhash 5 --node 3
  testnet rpc help                 list the methods")]
pub struct RpcArgs {
    /// The method
    #[arg(default_value = "help")]
    pub method: String,
    /// Parameters of the method: JSON, or plain text
    #[arg(value_name = "PARAM", allow_negative_numbers = true)]
    pub params: Vec<String>,
    /// The node's name or number [default: the first one that runs]
    #[arg(long, value_parser = parse_node)]
    pub node: Option<String>,
    #[command(flatten)]
    pub common: CommonArgs,
}

pub fn run(args: &RpcArgs) -> Result<(), Error> {
    let node = nodes::running(&args.common.dir.open()?, args.node.as_deref())?;
    let params = from_command_line(&args.method, &args.params);

    match client(&node).call_within(CALL_LIMIT, &args.method, params).map_err(|error| Error::node(&node.name, error))? {
        result if args.common.json => print_json(&result),
        Value::Null => Ok(()),
        Value::String(text) => print_line(&printable::lines(&text)),
        result => print_line(&printable::json(format!("{result:#}"))),
    }
}

fn client(node: &LocalNode) -> Client {
    Client::new(&node.rpc, Auth::CookieFile(node.cookie.clone())).trusting_node_in(&node.dir)
}
