//! The network between hosts: which host calls which, how long messages travel, and what delays or drops them.
//!
//! # Where a message is dropped
//!
//! Hosts talk over a model of TCP, so an open connection never skips a message. `transport/deliver_or_drop.rs` decides
//! on every message, and drops it only if its connection is closed or gone.
//!
//! | cause | what happens to a message | where the cause is modelled |
//! |---|---|---|
//! | a closed connection | dropped when it is sent, or when it arrives | `transport/deliver_or_drop.rs` |
//! | a cut line, or a partition that breaks | dropped on arrival: its connection is gone | `partitions_and_cuts.rs` |
//! | a partition that stalls | held until the partition heals | `partitions_and_cuts.rs` |
//! | packet loss | only delayed: TCP sends the packet again | `loss_as_delay.rs` |
//! | damage | its frame arrives with a wrong bit, and the receiver closes the connection | `bit_flips.rs` |
//!
//! A hostile owner may also withhold a message before it reaches the network ([`crate::world::hostile`]).
//!
//! # Map
//!
//! The modules, lowest first. Each imports only from those before it.
//!
//! | module | what |
//! |---|---|
//! | [`address`] | the address of each host |
//! | `topology` | which host calls which |
//! | `bandwidth` | how long a message takes on a host's line |
//! | [`regions`] | the latencies and lines of six regions of the world |
//! | `loss_as_delay` | the delay that packet loss adds |
//! | `delay` | [`Network`], and when a message arrives |
//! | `packet` | what travels: a message, or a piece of its frame |
//! | `bit_flips` | damage to pieces of frames |
//! | [`connection`] | connections, and the state of their ends |
//! | `partitions_and_cuts` | which hosts cannot reach each other |
//! | `transport` | owns the connections and the packets on their way, and delivers or drops these |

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
pub(crate) mod transport;

pub use crate::network::bandwidth::{Bandwidth, SEGMENT_BYTES};
pub use crate::network::delay::{Latency, Network};
pub use crate::network::partitions_and_cuts::{Partition, PartitionKind};
pub use crate::network::topology::{Link, Topology, all_linked, neighbours, out_degree};
