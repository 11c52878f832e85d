use tally_primitives::units::Timestamp;

use crate::chain::store::memory::MemoryStore;
use crate::node::limits::HOUSEKEEPING_MS;
use crate::node::{Node, NodeConfig};
use crate::testing::{now, params};

fn node_with_backlog(count: u32) -> Node {
    let mut node = Node::new(NodeConfig::default(), params(), Box::new(MemoryStore::new()), 1, now()).unwrap();
    node.mempool.add_backlog(0..count);
    node
}

/// Ticks while the node asks for it. Returns `count` at the start and after each tick.
fn counts_while_busy(node: &mut Node, now: Timestamp, count: fn(&Node) -> usize) -> Vec<usize> {
    let mut counts = vec![count(node)];
    for _ in 0..1_000 {
        node.tick(now);
        counts.push(count(node));
        if node.next_timeout() != Some(now) {
            return counts;
        }
    }
    panic!("the node never pauses: {counts:?}");
}

#[test]
fn an_idle_node_frees_a_backlog_in_steps() {
    let mut node = node_with_backlog(15_000);
    let bytes_each = node.mempool.memory_usage() / 15_000;
    node.mempool.remove_backlog();

    let counts = counts_while_busy(&mut node, now(), |node| node.mempool.departed_count());
    assert!(counts.windows(2).all(|pair| (1..=500).contains(&(pair[0] - pair[1]))), "{counts:?}");
    assert!(node.mempool.departed_count() * bytes_each <= 8_000_000, "{counts:?}");
}

#[test]
fn a_backlog_expires_in_steps() {
    let mut node = node_with_backlog(2_500);
    let later = now().saturating_add_millis(HOUSEKEEPING_MS);
    assert_eq!(counts_while_busy(&mut node, later, |node| node.mempool.len()), [2_500, 1_500, 500, 0]);
}
