//! The nodes of `testnet up --routers`: the first one is public, and each other one has a home with a router.
//!
//! All homes dial the public node by its address. Their other links are the usual ones, but they know each other by
//! identity only, and must meet first. Each port of a node also has a door on this machine, so wallets, the control
//! room and an attacker need not know about the routers.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use serde::Serialize;
use tally_meet::output::NoWay;
use tally_rpc::network::ReachedBy;
use tally_rpc::node_log;
use tally_testnet_core::topology::{self, Link};

use super::observer::Reading;
use super::{Plan, Ports};
use crate::files::{self, Error, Layout};
use crate::network::State;
use crate::routers::{Door, Home, Internet, Router};

/// The usual links, and one from each home to the public node.
pub fn links(count: usize) -> Vec<Link> {
    let mut links = topology::links(count);
    links.extend((1..count).map(|from| Link { from, to: 0 }));
    links.sort_unstable();
    links.dedup();
    links
}

#[derive(Debug)]
pub struct Homes {
    /// Of all nodes, with the public one.
    pub routers: Vec<Router>,
    /// Where the homes reach the public node.
    pub(crate) public: SocketAddr,
    _parts: (Internet, Vec<Home>, Vec<Door>),
}

impl Homes {
    /// Makes the routers, and changes the plans so that the nodes start behind them. There must be one more plan than
    /// routers.
    pub(crate) fn build(routers: &[Router], plans: &mut [Plan]) -> Result<Homes, Error> {
        let routers: Vec<Router> = [&[Router::None], routers].concat();
        let (mut internet, mut homes, mut doors) = (Internet::new()?, Vec::new(), Vec::new());
        for (plan, router) in plans.iter_mut().zip(&routers) {
            let home = internet.add_home(*router)?;
            let mut open = |port| {
                doors.push(Door::open(&home.computer, port)?);
                Ok::<u16, Error>(doors[doors.len() - 1].address.port())
            };
            let Ports { peers, rpc, explorer } = plan.ports.unwrap_or(Ports { peers: 0, rpc: 0, explorer: 0 });
            plan.ports = Some(Ports { peers: open(peers)?, rpc: open(rpc)?, explorer: open(explorer)? });
            plan.computer = Some(Arc::clone(&home.computer));
            homes.push(home);
        }
        let public = SocketAddr::from((homes[0].address, doors[0].address.port()));
        Ok(Homes { routers, public, _parts: (internet, homes, doors) })
    }
}

/// How a link has come about, as the node that dials it says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Traversal {
    #[serde(skip)]
    pub link: Link,
    pub from: String,
    pub to: String,
    pub routers: [Router; 2],
    /// As in `getpeerinfo`; null without a connection.
    pub reached_by: Option<ReachedBy>,
    /// Why there is no connection, if the node has said it.
    pub problem: Option<String>,
}

impl Traversal {
    /// Whether waiting longer changes nothing.
    pub fn is_settled(&self) -> bool {
        self.reached_by.is_some() || self.is_blocked()
    }

    fn is_blocked(&self) -> bool {
        self.problem.as_deref().is_some_and(NoWay::is_routers_message)
    }
}

impl fmt::Display for Traversal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let how = match self.reached_by {
            Some(ReachedBy::Address) => "by its address",
            Some(ReachedBy::Meeting) => "by its identity, after hole punching",
            Some(_) => "by its identity",
            None if self.is_blocked() => "not connected: these routers let no connection through",
            None => "not connected",
        };
        let [one, other] =
            self.routers.map(|router| if router == Router::None { "public".to_owned() } else { router.to_string() });
        write!(f, "{} ({one}) connects to {} ({other}): {how}", self.from, self.to)
    }
}

/// How the nodes have reached each other. Empty for a network without routers.
pub(super) fn calls(state: &State, readings: &[Option<Reading>]) -> Vec<Traversal> {
    let reached_by = |link: Link| {
        let other = readings[link.to].as_ref()?;
        let mut peers = readings[link.from].as_ref()?.peers.iter();
        Some(peers.find(|peer| other.is(peer) && !peer.inbound)?.route.reached_by)
    };
    let describe = |link: Link| Traversal {
        link,
        from: state.nodes[link.from].name.clone(),
        to: state.nodes[link.to].name.clone(),
        routers: [state.routers[link.from], state.routers[link.to]],
        reached_by: reached_by(link),
        problem: None,
    };
    links(state.routers.len().min(state.nodes.len())).into_iter().map(describe).collect()
}

/// The last reason that a node has logged since its start for not reaching this identity.
pub(super) fn problem_with(layout: &Layout, node: &str, id: &str) -> Option<String> {
    let log = files::read(&layout.node_log(node)).ok()?;
    node_log::last_unreachable_reason(&String::from_utf8_lossy(&log), id).map(str::to_owned)
}
