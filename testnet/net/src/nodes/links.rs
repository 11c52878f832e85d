//! What nodes are told and asked by RPC. All are asked for their state at the same time and with short time limits, so
//! that a node that hangs does not delay the others.
//!
//! Links are made as soon as all nodes have addresses. A node that restarts dials its own peers, and the nodes that
//! dial it are told to do so at once, so that nobody has to wait for their next attempt. A link that was cut stays cut.

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use serde_json::json;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_process::threads;
use tally_rpc::client::{Auth, Client, ClientError, Timeouts};
use tally_rpc::error::{CLIENT_NODE_ALREADY_ADDED, CLIENT_NODE_NOT_ADDED, CLIENT_NODE_NOT_CONNECTED};
use tally_testnet_core::state::components;
use tally_testnet_core::topology::{Link, degrees, links};

use super::{Cable, Wiring};
use crate::files::Layout;
use crate::network::{Addresses, NodeState};

/// Makes all links but those that are cut.
pub(crate) fn make_all(layout: &Layout, nodes: &[NodeState], wiring: &Wiring) -> Result<(), ClientError> {
    wiring.homes.iter().try_for_each(|homes| homes.learn_identities(layout, nodes))?;
    thread::scope(|scope| {
        let dialling: Vec<_> = wiring
            .links(nodes.len())
            .into_iter()
            .filter(|link| !wiring.cut.contains(link))
            .filter_map(|link| {
                // A patient client, because the network cannot start without its links, and the machine is busy now.
                Some((patient_client(layout, &nodes[link.from])?, wiring.address(nodes, link)?))
            })
            .map(|(dialler, to)| threads::beside(scope, move || add(&dialler, to)))
            .collect();
        dialling.into_iter().try_for_each(|thread| thread.join().unwrap_or(Ok(())))
    })
}

/// Tells the nodes that dial this one that it runs again, and at which address. A node that does not answer now will
/// find it itself, or dials it after its own restart.
pub fn renew(layout: &Layout, nodes: &[NodeState], node: usize, before: &Addresses, wiring: &Wiring) {
    for link in wiring.links(nodes.len()).into_iter().filter(|link| link.to == node && !wiring.cut.contains(link)) {
        let Some((dialler, now)) = ends(layout, nodes, wiring, link) else {
            continue;
        };
        // Nothing to do after a failure, see above.
        let _ = match (&wiring.homes, wiring.cables.contains_key(&link)) {
            // Over UDP, the dialler may not have noticed yet that the old connection is dead.
            (Some(_), _) => remove(&dialler, &now).and_then(|()| add(&dialler, &now)),
            (None, true) => redial(&dialler, &now, &now),
            (None, false) => redial(&dialler, &before.listen.to_string(), &now),
        };
    }
}

/// Cuts a link, or makes it again. To cut it, the node that dials forgets it and closes the connection. If that node is
/// down, it will dial or not when it starts.
pub fn set_cut(
    layout: &Layout,
    nodes: &[NodeState],
    wiring: &Wiring,
    link: Link,
    cut: bool,
) -> Result<(), ClientError> {
    match ends(layout, nodes, wiring, link) {
        Some((dialler, to)) if cut => remove(&dialler, to),
        // Some routers let no call through. The node tries again by itself, with growing pauses.
        Some((dialler, to)) if wiring.homes.is_some() => add(&dialler, to),
        Some((dialler, to)) => redial(&dialler, &to, &to),
        None => Ok(()),
    }
}

/// Moves a link from the direct connection to its cable.
pub(crate) fn move_to_cable(
    layout: &Layout,
    nodes: &[NodeState],
    cable: &Cable,
    link: Link,
) -> Result<(), ClientError> {
    match ends(layout, nodes, &Wiring::default(), link) {
        Some((dialler, direct)) => {
            remove(&dialler, direct)?;
            add(&dialler, cable.address())
        }
        None => Ok(()),
    }
}

/// The node that dials a link, and the address that it dials: the last one, if that node is down.
fn ends(layout: &Layout, nodes: &[NodeState], wiring: &Wiring, link: Link) -> Option<(Client, String)> {
    Some((client(layout, nodes.get(link.from)?)?, wiring.address(nodes, link)?))
}

/// Makes a node forget an address that it dials, and closes the connection. Succeeds too if there is no such link.
pub fn remove(dialler: &Client, to: impl ToString) -> Result<(), ClientError> {
    let to = to.to_string();
    allowing(CLIENT_NODE_NOT_ADDED, dialler.add_node(&to, "remove"))?;
    disconnect(dialler, &to)
}

/// Closes the connection to a peer, which is named as in `getpeerinfo`. Succeeds too if there is none.
pub fn disconnect(node: &Client, peer: &str) -> Result<(), ClientError> {
    allowing(CLIENT_NODE_NOT_CONNECTED, node.disconnect_node(peer))
}

/// Accepts the error that says that there was nothing to do.
fn allowing(code: i32, answer: Result<(), ClientError>) -> Result<(), ClientError> {
    match answer {
        Err(error) if error.as_rpc().is_some_and(|error| error.code == code) => Ok(()),
        answer => answer,
    }
}

/// Makes a node dial an address now, unless it is connected already.
fn redial(dialler: &Client, old: &str, now: &str) -> Result<(), ClientError> {
    if dialler.peer_info()?.iter().any(|peer| !peer.inbound && peer.addr == now) {
        return Ok(());
    }
    allowing(CLIENT_NODE_NOT_ADDED, dialler.add_node(old, "remove"))?;
    add(dialler, now)
}

/// Makes a node dial an address now, and again whenever the connection ends. Succeeds too if it does so already.
pub fn add(dialler: &Client, to: impl ToString) -> Result<(), ClientError> {
    allowing(CLIENT_NODE_ALREADY_ADDED, dialler.add_node(&to.to_string(), "add"))
}

const TIMEOUTS: Timeouts = Timeouts { connect: Duration::from_millis(500), call: Duration::from_secs(2) };

/// The state of a node that answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Health {
    pub height: Height,
    /// The height of its best header.
    pub headers: Height,
    pub tip: BlockHash,
    pub work: Work,
    /// Peers with a finished handshake.
    pub peers: u32,
    pub waiting: u64,
    /// What keeps it from its work, such as a wrong clock.
    pub warnings: Vec<String>,
}

/// Keeps a client for each node, so that connections are used again.
#[derive(Debug, Default)]
pub struct Watch {
    clients: Vec<Option<(Addresses, Client)>>,
}

impl Watch {
    /// `None` for a node that does not run or does not answer.
    pub fn ask(&mut self, layout: &Layout, nodes: &[NodeState]) -> Vec<Option<Health>> {
        self.clients.resize_with(nodes.len(), || None);
        std::thread::scope(|scope| {
            let asked: Vec<_> = self
                .clients
                .iter_mut()
                .zip(nodes)
                .map(|(slot, node)| {
                    if slot.as_ref().map(|(addresses, _)| *addresses) != node.reachable() {
                        *slot = node.reachable().zip(client(layout, node));
                    }
                    slot.as_ref().map(|(_, client)| threads::beside(scope, || health(client).ok()))
                })
                .collect();
            asked.into_iter().map(|thread| thread.and_then(|thread| thread.join().unwrap_or(None))).collect()
        })
    }
}

/// For work that must not fail only because the machine is busy.
const PATIENT: Timeouts = Timeouts { connect: Duration::from_secs(10), call: Duration::from_secs(30) };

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

/// Tells all running nodes how far the network's date is ahead of the machine's clock. Does not wait for their answers,
/// because a node that hangs must not delay the others. A node that misses this learns it with the next block.
pub fn set_date_of_all(layout: &Layout, nodes: &[NodeState], ahead_seconds: u32) {
    for client in nodes.iter().filter_map(|node| client(layout, node)) {
        threads::spawn_or_run("set-date", move || drop(client.set_clock_ahead(ahead_seconds)));
    }
}

/// How far the date is ahead on the node where it is latest; 0 if none answers.
pub(crate) fn latest_date(layout: &Layout, nodes: &[NodeState]) -> u32 {
    thread::scope(|scope| {
        // A date never moves back, so this only asks.
        let ask = |client: Client| threads::beside(scope, move || client.set_clock_ahead(0).ok());
        let asked = Vec::from_iter(nodes.iter().filter_map(|node| client(layout, node)).map(ask));

        let answers = asked.into_iter().filter_map(|task| task.join().ok()?);
        answers.filter_map(|seconds| u32::try_from(seconds).ok()).max().unwrap_or(0)
    })
}

/// The bytes of a block, in hex.
pub fn raw_block(client: &Client, hash: &BlockHash) -> Result<String, ClientError> {
    client.call("getblock", vec![json!(hash), json!(0)])
}

fn health(client: &Client) -> Result<Health, ClientError> {
    let chain = client.blockchain_info()?;
    Ok(Health {
        height: chain.blocks,
        headers: chain.headers,
        tip: chain.bestblockhash,
        work: chain.chainwork,
        peers: client.connection_count()?,
        waiting: client.mempool_info()?.size,
        warnings: chain.warnings,
    })
}

/// What is missing until the nodes are in step: all answer, have their links, and have the same tip as those that they
/// can reach. `None` if they are.
pub fn missing(health: &[Option<Health>], cut: &BTreeSet<Link>) -> Option<String> {
    missing_peers(health, cut).or_else(|| {
        let together = count_agreeing(health, cut, |node| node.tip);
        (together < health.len()).then(|| format!("{together} of {} nodes are at the same tip", health.len()))
    })
}

/// Whether no node can get a better chain from those that it can reach.
pub(crate) fn have_equal_work(health: &[Option<Health>], cut: &BTreeSet<Link>) -> bool {
    count_agreeing(health, cut, |node| node.work) == health.len()
}

/// What is missing until all nodes answer and have their links.
pub(crate) fn missing_peers(health: &[Option<Health>], cut: &BTreeSet<Link>) -> Option<String> {
    let count = health.len();
    let answering: Vec<&Health> = health.iter().flatten().collect();
    if answering.len() < count {
        return Some(format!("{} of {count} nodes answer", answering.len()));
    }
    let mut wanted = degrees(count);
    for link in cut {
        wanted[link.from] -= 1;
        wanted[link.to] -= 1;
    }
    let linked = answering.iter().zip(&wanted).filter(|(health, wanted)| health.peers as usize >= **wanted).count();
    (linked < count).then(|| format!("{linked} of {count} nodes have all their peers"))
}

/// How many nodes agree with the first node that they can reach.
fn count_agreeing<T: PartialEq>(health: &[Option<Health>], cut: &BTreeSet<Link>, about: fn(&Health) -> T) -> usize {
    let mut open = links(health.len());
    open.retain(|link| !cut.contains(link));
    let sides = sides(0..health.len(), &open);

    let value = |index: usize| health[index].as_ref().map(about);
    sides.iter().map(|side| side.iter().filter(|index| value(**index) == value(side[0])).count()).sum()
}

/// The groups of these nodes that can reach each other.
pub(crate) fn sides(nodes: impl Iterator<Item = usize>, links: &[Link]) -> Vec<Vec<usize>> {
    components(&Vec::from_iter(nodes), |a, b| links.contains(&Link { from: a.max(b), to: a.min(b) }))
}

#[cfg(test)]
mod tests;
