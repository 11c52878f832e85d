//! The controls for links. A node that does not answer now learns of a change when it answers again.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::json;
use tally_testnet_core::answer::{Answer, Pair};
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::{Link, node_name};

use super::Testnet;
use super::relay::Neighbours;
use crate::files::Error;
use crate::nodes::Observer;
use crate::nodes::links::TIMEOUTS;

/// How long two nodes may take to connect.
const LINK_LIMIT: Duration = Duration::from_secs(2);

/// The same through a proxy, until their greeting is over.
const PROXY_LIMIT: Duration = Duration::from_secs(10);

/// The links of a running network.
pub struct Links<'a> {
    net: &'a Testnet,
}

impl Testnet {
    pub fn links(&self) -> Links<'_> {
        Links { net: self }
    }
}

impl Links<'_> {
    /// The link between the nodes with these names.
    pub fn between(&self, a: &str, b: &str) -> Result<Link, Error> {
        let first = self.net.node(a)?.index;
        let second = self.net.node(b)?.index;

        let own = self.across(|node| node == first);
        let wanted = Link { from: first.max(second), to: first.min(second) };
        if own.contains(&wanted) {
            return Ok(wanted);
        }

        let ends = own.iter().map(|link| if link.from == first { link.to } else { link.from });
        let neighbours = Vec::from_iter(ends.map(node_name)).join(", ");
        Err(Refusal::new("refusal.link-list", json!({ "a": a, "b": b, "neighbours": neighbours })).into())
    }

    /// The links that a partition cuts.
    pub fn across(&self, is_on_side: impl Fn(usize) -> bool) -> Vec<Link> {
        self.net
            .status()
            .desired
            .links
            .into_keys()
            .filter(|link| is_on_side(link.from) != is_on_side(link.to))
            .collect()
    }

    pub fn cut(&self, links: &[Link]) -> Answer {
        Answer::Cut { cut: names(&self.set_cut(links, true)) }
    }

    /// Of two branches with equal work, a node follows the one that comes first. So that a seed repeats, the parts of
    /// a seeded network are joined one after the other.
    pub fn heal(&self, links: &[Link]) -> Answer {
        if self.net.seed.is_none() {
            return Answer::Healed { healed: names(&self.set_cut(links, false)) };
        }

        let relay = self.net.relay();
        let mut changed = Vec::new();
        for link in BTreeSet::from_iter(links) {
            let were_apart = !relay.are_connected(link.from, link.to);
            changed.extend(self.set_cut(&[*link], false));

            if were_apart && relay.are_connected(link.from, link.to) {
                self.wait_until_connected(&[*link]);
                Neighbours::of(self.net, link.from).wait_for_equal_work(self.net);
            }
        }
        Answer::Healed { healed: names(&changed) }
    }

    /// Heals all links that are cut or slow.
    pub fn heal_all(&self) -> Answer {
        self.heal(&Vec::from_iter(self.net.status().desired.links.into_keys()))
    }

    /// Makes messages over a link take this long. Returns when its nodes are connected again.
    pub fn slow(&self, link: Link, delay: Duration) -> Result<Answer, Error> {
        self.net.owner.call(move |owner| owner.set_delay(link, delay))?;
        self.net.wait_for_calls(&[link.from], TIMEOUTS.call)?;
        self.wait_until_open(&[link]);

        Ok(Answer::Slowed { a: node_name(link.to), b: node_name(link.from), seconds: delay.as_secs_f64() })
    }

    /// Returns the links that have changed, when the nodes that dial them know it.
    fn set_cut(&self, links: &[Link], is_cut: bool) -> Vec<Link> {
        let links = links.to_vec();
        let changed = self.net.owner.change(move |desired| desired.set_cut(&links, is_cut));

        let _ = self.net.wait_for_calls(&Vec::from_iter(changed.iter().map(|link| link.from)), TIMEOUTS.call);
        changed
    }

    /// Gives those of these links that are open a moment to connect, so that the next command does not find the network
    /// split. A ban or a router may prevent that, which is not an error.
    pub fn wait_until_connected(&self, links: &[Link]) {
        let mut observer = Observer::new(&self.net.layout);
        self.net.wait(LINK_LIMIT, || {
            let status = self.net.status();
            let mut open = status.expected_links();
            open.retain(|link| links.contains(link));
            observer.are_connected(status.processes.nodes, &open).then_some(())
        });
    }

    /// [`Links::wait_until_connected`], which also waits until the slow ones among these links delay their messages.
    pub(super) fn wait_until_open(&self, links: &[Link]) {
        self.net.wait(PROXY_LIMIT, || {
            let status = self.net.status();
            let is_slow = |link: &Link| links.contains(link) && !status.desired.links[link].is_quick();
            let mut slow = status.expected_links().into_iter().filter(is_slow);
            slow.all(|link| status.proxies[&link].is_in_use()).then_some(())
        });
        self.wait_until_connected(links);
    }
}

fn names(links: &[Link]) -> Vec<Pair> {
    links.iter().map(|link| Pair { a: node_name(link.to), b: node_name(link.from) }).collect()
}
