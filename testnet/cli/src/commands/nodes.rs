//! Which node a command means.

use tally_local::testnet::{self, LocalNode, NodeError};
use tally_net::files::{Error, Layout};
use tally_net::network::{Addresses, Settings, last_addresses};
use tally_process::lines::say;
use tally_testnet_core::topology::node_name;

use super::turns;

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
    let found = turns::look(layout, || {
        let testnet = testnet::find(Some(layout.dir())).ok()?;
        match named {
            Some(name) => testnet.node_named(name).ok(),
            None => testnet.first_node().ok(),
        }
    });

    layout.require_running()?;
    let wanted = named.unwrap_or(FIRST);
    require(&names(layout)?, wanted)?;

    let node = found.ok_or_else(|| Error::node_down(wanted))?;
    if node.name != wanted {
        say(&format!("note: {wanted} is down, so this uses {}", node.name));
    }
    Ok(node)
}

/// A note for each node that has other ports than `before`. Scripts and miners may still use the old ones.
pub fn moved_ports(layout: &Layout, before: &[Option<Addresses>]) -> Vec<String> {
    let mut notes = Vec::new();
    for (index, now) in last_addresses(layout).into_iter().enumerate() {
        let (Some(Some(before)), Some(now)) = (before.get(index), now) else { continue };
        notes.extend(before.describe_move(&node_name(index), &now).map(|text| format!("note: {text}")));
    }
    notes
}
