//! Which hosts cannot reach each other.
//!
//! A cut line and a partition of the kind [`PartitionKind::Break`] end the connections between these hosts, so the
//! packets on their way are dropped. A partition of the kind [`PartitionKind::Stall`] only holds them. No new
//! connection opens in either case.

use std::collections::BTreeSet;

use crate::network::topology::Link;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartitionKind {
    Break,
    /// Packets are held, and go on when the partition heals. The nodes may have closed the connection by then.
    Stall,
}

#[derive(Clone, Debug)]
pub struct Partition {
    pub second_part: Vec<usize>,
    pub kind: PartitionKind,
}

impl Partition {
    pub fn separates(&self, a: usize, b: usize) -> bool {
        self.second_part.contains(&a) != self.second_part.contains(&b)
    }
}

#[derive(Default)]
pub(super) struct Reachability {
    partition: Option<Partition>,
    /// The lower host comes first.
    cuts: BTreeSet<Link>,
}

impl Reachability {
    /// Replaces the partition, if there is one.
    pub fn split(&mut self, partition: Partition) {
        self.partition = Some(partition);
    }

    /// Ends the partition, and returns whether there was one. Cut lines stay cut.
    pub fn heal(&mut self) -> bool {
        self.partition.take().is_some()
    }

    pub fn cut_line(&mut self, a: usize, b: usize) {
        self.cuts.insert(lower_first(a, b));
    }

    pub fn heal_line(&mut self, a: usize, b: usize) {
        self.cuts.remove(&lower_first(a, b));
    }

    pub fn is_partitioned(&self, a: usize, b: usize) -> bool {
        self.partition.as_ref().is_some_and(|partition| partition.separates(a, b))
    }

    pub fn can_connect(&self, a: usize, b: usize) -> bool {
        !self.is_partitioned(a, b) && !self.cuts.contains(&lower_first(a, b))
    }
}

fn lower_first(a: usize, b: usize) -> Link {
    (a.min(b), a.max(b))
}
