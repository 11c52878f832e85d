//! The network between hosts: which host calls which, how long messages travel, and what delays or stops them.

pub mod address;
mod bandwidth;
mod bit_flips;
pub mod connection;
mod delay;
mod loss_as_delay;
pub(crate) mod packet;
mod partitions_and_cuts;
pub mod regions;
mod topology;

pub use crate::network::bandwidth::{Bandwidth, SEGMENT_BYTES};
pub(crate) use crate::network::delay::{Journey, Transit};
pub use crate::network::delay::{Latency, Network};
pub use crate::network::partitions_and_cuts::{Partition, PartitionKind};
pub use crate::network::topology::{Link, Topology, all_linked, neighbours, out_degree};
