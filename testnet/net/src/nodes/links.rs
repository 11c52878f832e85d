//! Clients for the nodes, and the calls that link them.

use std::time::Duration;

use serde_json::json;
use tally_primitives::hash::BlockHash;
use tally_rpc::client::{Auth, Client, ClientError, Timeouts};
use tally_rpc::error::{CLIENT_NODE_ALREADY_ADDED, CLIENT_NODE_NOT_ADDED, CLIENT_NODE_NOT_CONNECTED};
use tally_testnet_core::state::components;
use tally_testnet_core::topology::Link;

use crate::files::Layout;
use crate::network::{Addresses, NodeState};

/// Short, so that a node that hangs does not delay the others.
pub(crate) const TIMEOUTS: Timeouts = Timeouts { connect: Duration::from_millis(500), call: Duration::from_secs(2) };

/// The answers of `submitblock` for a block that breaks no rule, but does not become the tip.
pub const NOT_FOLLOWED: [&str; 3] = ["inconclusive", "duplicate", "duplicate-inconclusive"];

/// For work that must not fail only because the machine is busy.
pub(crate) const PATIENT: Timeouts = Timeouts { connect: Duration::from_secs(10), call: Duration::from_secs(30) };

/// A client with long time limits. `None` if the node does not run.
pub fn patient_client(layout: &Layout, node: &NodeState) -> Option<Client> {
    let url = node.reachable()?.rpc_url();
    Some(Client::with_timeouts(url, Auth::CookieFile(layout.cookie(&node.name)), PATIENT))
}

/// A client for a node of this network. `None` if the node does not run.
pub fn client(layout: &Layout, node: &NodeState) -> Option<Client> {
    Some(client_with(&node.reachable()?, Auth::CookieFile(layout.cookie(&node.name))))
}

pub fn client_with(addresses: &Addresses, auth: Auth) -> Client {
    Client::with_timeouts(addresses.rpc_url(), auth, TIMEOUTS)
}

/// The bytes of a block, in hex.
pub fn raw_block(client: &Client, hash: &BlockHash) -> Result<String, ClientError> {
    client.call("getblock", vec![json!(hash), json!(0)])
}

/// Makes a node dial an address now, and again whenever the connection ends. A known address is not an error.
pub fn add(dialler: &Client, to: impl ToString) -> Result<(), ClientError> {
    allowing(CLIENT_NODE_ALREADY_ADDED, dialler.add_node(&to.to_string(), "add"))
}

/// Makes a node forget an address that it dials, and closes the connection. A missing link is not an error.
pub fn remove(dialler: &Client, to: impl ToString) -> Result<(), ClientError> {
    let to = to.to_string();
    allowing(CLIENT_NODE_NOT_ADDED, dialler.add_node(&to, "remove"))?;
    disconnect(dialler, &to)
}

/// Closes the connection to a peer, which is named as in `getpeerinfo`. A missing one is not an error.
pub fn disconnect(node: &Client, peer: &str) -> Result<(), ClientError> {
    allowing(CLIENT_NODE_NOT_CONNECTED, node.disconnect_node(peer))
}

/// Makes a node dial an address at once, however often it has failed before. Does nothing if the node is connected, or
/// if somebody has removed the address.
pub(crate) fn redial(dialler: &Client, to: &str) -> Result<(), ClientError> {
    if dialler.peer_info()?.iter().any(|peer| !peer.inbound && peer.addr == to) {
        return Ok(());
    }
    allowing(CLIENT_NODE_NOT_ADDED, dialler.add_node(to, "remove").and_then(|()| add(dialler, to)))
}

/// Accepts the error that says that there was nothing to do.
fn allowing(code: i32, answer: Result<(), ClientError>) -> Result<(), ClientError> {
    match answer {
        Err(error) if error.as_rpc().is_some_and(|error| error.code == code) => Ok(()),
        answer => answer,
    }
}

/// The groups of these nodes that can reach each other.
pub(crate) fn sides(nodes: impl Iterator<Item = usize>, links: &[Link]) -> Vec<Vec<usize>> {
    components(&Vec::from_iter(nodes), |a, b| links.contains(&Link { from: a.max(b), to: a.min(b) }))
}
