//! The links between the nodes, and which of them the user or an eclipse has cut.

use std::collections::BTreeSet;

use serde_json::json;
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::node_name;

use crate::network::Link;
use crate::play::actions::Done;
use crate::play::hosts::check_node;
use crate::world::World;
use crate::world::news::What;

/// In each link the node with the higher number comes first, and dials the other one.
pub(super) struct Topology {
    links: Vec<Link>,
    /// The links that the user has cut.
    cut: BTreeSet<Link>,
    /// The victim of an eclipse. Its links stay down, even if the user heals them.
    isolated: Option<usize>,
}

impl Topology {
    pub fn new(links: Vec<Link>) -> Topology {
        Topology { links, cut: BTreeSet::new(), isolated: None }
    }

    pub fn links(&self) -> &[Link] {
        &self.links
    }

    pub fn is_cut(&self, a: usize, b: usize) -> bool {
        self.cut.contains(&link_between(a, b))
    }

    pub fn cut(&mut self, world: &mut World, a: usize, b: usize) -> Result<Done, Refusal> {
        let link = self.find_link(world, a, b)?;
        Ok(self.cut_links(world, vec![link]))
    }

    /// Cuts all links between the nodes of one side and the others.
    pub fn partition(&mut self, world: &mut World, side: &[usize]) -> Result<Done, Refusal> {
        for node in side {
            check_node(world, *node)?;
        }

        let mut crossing = self.links.clone();
        crossing.retain(|(a, b)| side.contains(a) != side.contains(b));
        if crossing.is_empty() {
            return Err(Refusal::plain("refusal.one-side"));
        }

        Ok(self.cut_links(world, crossing))
    }

    pub fn heal(&mut self, world: &mut World, a: usize, b: usize) -> Result<Done, Refusal> {
        let link = self.find_link(world, a, b)?;
        Ok(self.heal_links(world, vec![link]))
    }

    pub fn heal_all(&mut self, world: &mut World) -> Done {
        let links = self.cut.iter().copied().collect();
        self.heal_links(world, links)
    }

    /// Takes down all links of a node for an eclipse. They do not count as cut by the user.
    pub fn isolate(&mut self, world: &mut World, node: usize) {
        self.isolated = Some(node);
        for link in self.links_of(node) {
            world.cut_line(link);
        }
    }

    /// Restores the links of the isolated node, except those that the user has cut.
    pub fn end_isolation(&mut self, world: &mut World) {
        let Some(node) = self.isolated.take() else {
            return;
        };

        for link in self.links_of(node).filter(|link| !self.cut.contains(link)) {
            world.heal_line(link);
        }
    }

    /// Makes the peers of a restarted node dial it at once. After many failed attempts they would back off for long.
    pub fn redial(&self, world: &mut World, node: usize) {
        for link in self.links.iter().filter(|(_, dialed)| *dialed == node) {
            world.call_again(*link);
        }
    }

    fn find_link(&self, world: &World, a: usize, b: usize) -> Result<Link, Refusal> {
        check_node(world, a)?;
        check_node(world, b)?;

        let link = link_between(a, b);
        if !self.links.contains(&link) {
            return Err(Refusal::new("refusal.link", json!({ "a": node_name(a), "b": node_name(b) })));
        }
        Ok(link)
    }

    fn links_of(&self, node: usize) -> impl Iterator<Item = Link> {
        self.links.iter().copied().filter(move |link| ends_at(*link, node))
    }

    fn cut_links(&mut self, world: &mut World, mut links: Vec<Link>) -> Done {
        links.retain(|link| self.cut.insert(*link));

        for link in &links {
            world.cut_line(*link);
            world.tell(What::Cut { a: link.1, b: link.0, cut: true });
        }

        Done::Cut { links: sorted_pairs(links) }
    }

    fn heal_links(&mut self, world: &mut World, mut links: Vec<Link>) -> Done {
        links.retain(|link| self.cut.remove(link));

        for link in &links {
            let stays_down = self.isolated.is_some_and(|node| ends_at(*link, node));
            if !stays_down {
                world.heal_line(*link);
            }
            world.tell(What::Cut { a: link.1, b: link.0, cut: false });
        }

        Done::Healed { links: sorted_pairs(links) }
    }
}

fn link_between(a: usize, b: usize) -> Link {
    (a.max(b), a.min(b))
}

fn ends_at(link: Link, node: usize) -> bool {
    link.0 == node || link.1 == node
}

/// Sorted pairs of nodes, the lower one first.
fn sorted_pairs(links: Vec<Link>) -> Vec<(usize, usize)> {
    let mut pairs: Vec<(usize, usize)> = links.into_iter().map(|(higher, lower)| (lower, higher)).collect();
    pairs.sort_unstable();
    pairs
}
