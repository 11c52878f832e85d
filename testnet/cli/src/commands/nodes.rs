//! Which node a command means.

use tally_local::testnet::{self, LocalNode, NodeError};
use tally_net::files::{Error, Layout};
use tally_net::network::Settings;
use tally_process::lines::say;

const FIRST: &str = "node-1";

/// All nodes of the network, running or not.
pub fn names(layout: &Layout) -> Result<Vec<String>, Error> {
    Ok((1..=Settings::of_existing(layout)?.nodes).map(|number| format!("node-{number}")).collect())
}

pub fn require(names: &[String], node: &str) -> Result<(), Error> {
    if names.iter().any(|name| name == node) {
        return Ok(());
    }
    Err(Error::bad(NodeError::Unknown { name: node.to_owned(), all: names.to_vec() }.to_string()))
}

/// The named node, or else the first one that runs.
pub fn running(layout: &Layout, named: Option<&str>) -> Result<LocalNode, Error> {
    layout.require_running()?;
    let wanted = named.unwrap_or(FIRST);
    require(&names(layout)?, wanted)?;

    let found = testnet::find(Some(layout.dir())).ok().and_then(|testnet| match named {
        Some(name) => testnet.node_named(name).ok(),
        None => testnet.first_node().ok(),
    });
    let node = found.ok_or_else(|| Error::node_down(wanted))?;
    if node.name != wanted {
        say(&format!("note: {wanted} is down, so this uses {}", node.name));
    }
    Ok(node)
}
