//! Which nodes are linked: a ring with chords. Every node can be reached, even without one of the links, but only
//! through others, so blocks and payments have to be relayed.

use serde::{Deserialize, Serialize};

/// A link: `from` dials `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Link {
    pub from: usize,
    pub to: usize,
}

pub fn links(count: usize) -> Vec<Link> {
    let mut links = Vec::new();
    // The later node dials the earlier one, which runs already.
    let mut join = |a: usize, b: usize| {
        let link = Link { from: a.max(b), to: a.min(b) };
        if a != b && !links.contains(&link) {
            links.push(link);
        }
    };
    for node in 0..count {
        join(node, (node + 1) % count);
    }
    // A chord from every third node to the opposite one. With 30 nodes, no way is longer than 8 links.
    if count >= 4 {
        for node in (0..count / 2).step_by(3) {
            join(node, node + count / 2);
        }
    }
    links.sort_unstable();
    links
}

/// The name of a node. The code counts nodes from 0, their names from 1.
pub fn node_name(index: usize) -> String {
    format!("node-{}", index + 1)
}

/// The node that a person's wallet asks first. People alternate between the two halves of the network, so that a split
/// separates Alice from Bob.
pub fn home(person: usize, nodes: usize) -> usize {
    let half = nodes / 2;
    (person / 2 + if person % 2 == 1 { half } else { 0 }) % nodes.max(1)
}

#[cfg(test)]
mod tests;
