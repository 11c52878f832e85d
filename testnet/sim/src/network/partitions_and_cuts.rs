//! Which hosts cannot reach each other.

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
