//! Light mode: the wallet follows the chain itself, over the peer protocol. It trusts the miners and one honest peer.
//!
//! It checks the proof of work and the difficulty of every header, and keeps the chain with the most work. Compact filters show which blocks may
//! concern the wallet. It downloads these blocks completely, and checks them against their headers. No peer learns which addresses are the wallet's.
//!
//! [`sync`] decides what to ask which peer next, and [`client`] does it: commands use only that.

mod by_identity;
pub mod chain;
pub mod client;
pub mod memory;
pub mod spenders;
pub mod sync;
pub mod transactions;

use std::io;
use std::path::PathBuf;

use tally_consensus::RuleError;
use tally_primitives::filter::FilterError;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::Height;
use tally_wallet_core::keys::KeysError;
use tally_wire::noise::NoiseError;
use tally_wire::{FrameError, MessageKind};

pub use client::LightClient;

/// Adds to an error how two network files differ, if only letters do that look alike.
pub(super) fn and(spelling: &Option<String>) -> String {
    spelling.as_ref().map(|spelling| format!("; {spelling}")).unwrap_or_default()
}

/// Why a peer cannot be used, or how it has lied.
#[derive(Debug, thiserror::Error)]
pub enum PeerFault {
    #[error("cannot be reached: {source}")]
    Unreachable { source: io::Error },
    #[error("has no address, and the search for it would pass beside the proxy: give ID@HOST:PORT")]
    BesideProxy,
    #[error(transparent)]
    Noise(#[from] NoiseError),
    #[error("closed the connection: {reason}")]
    Closed { reason: String },
    #[error("did not answer in time")]
    Silent,
    #[error("breaks the protocol: {0}")]
    Frame(#[from] FrameError),
    #[error("is on another network: its genesis is {found}{}", and(spelling))]
    WrongGenesis { found: BlockHash, spelling: Option<String> },
    #[error("offers no compact filters")]
    NoFilters,
    #[error("has no compact filter of block {height} yet; try again later")]
    FiltersMissing { height: Height },
    #[error("answers with a {kind} that was not requested")]
    Unexpected { kind: MessageKind },
    #[error("sends a header at height {height} that breaks a rule: {source}")]
    BadHeader { height: Height, source: RuleError },
    #[error("dates block {height} {} h ahead of this machine's clock", seconds.div_ceil(3600))]
    DatedAhead { height: Height, seconds: u32 },
    #[error("sends more than {max} headers")]
    TooManyHeaders { max: u32 },
    #[error("is on a fork with less work: its chain leaves the best one after block {fork}")]
    LessWork { fork: Height },
    #[error("is behind: it knows the chain up to block {height}")]
    Behind { height: Height },
    #[error("HIDES TRANSACTIONS: its filter of block {height} does not match the block")]
    FalseFilter { height: Height },
    #[error(
        "names other filters than miners commit to, up to block {height}: it hides transactions, or follows a block that breaks a rule"
    )]
    AgainstMiners { height: Height },
    #[error("contradicts itself about the filters up to block {height}")]
    Contradiction { height: Height },
    #[error("sends an invalid filter of block {height}: {source}")]
    BadFilter { height: Height, source: FilterError },
    #[error("sends an altered block {height}: its transactions do not have the Merkle root of its header")]
    AlteredBlock { height: Height },
    #[error("does not send block {height}")]
    BlockWithheld { height: Height },
}

impl PeerFault {
    /// Whether the owner must know about the fault even if another peer could help.
    pub fn is_lie(&self) -> bool {
        matches!(
            self,
            PeerFault::BadHeader { .. }
                | PeerFault::LessWork { .. }
                | PeerFault::FalseFilter { .. }
                | PeerFault::AgainstMiners { .. }
                | PeerFault::Contradiction { .. }
                | PeerFault::BadFilter { .. }
                | PeerFault::AlteredBlock { .. }
                | PeerFault::BlockWithheld { .. }
        )
    }
}

#[derive(Debug, thiserror::Error)]
pub enum LightError {
    #[error("no peer can be used: {}", reasons.join("; "))]
    NoPeer {
        reasons: Vec<String>,
        /// Whether some peer dates its blocks ahead of this machine's clock.
        is_clock_doubtful: bool,
    },
    #[error(
        "no peer accepted the transaction {txid}: a block has it already, its fee is too low, one of its coins is spent, or it spends from large unconfirmed \
         transactions and must wait for the next block"
    )]
    NotTaken { txid: Txid },
    /// Peers may have the transaction, but none said so.
    #[error("the transaction may have been sent, but the answer is missing: {}", reasons.join("; "))]
    Unanswered { reasons: Vec<String> },
    #[error("this needs a node that the wallet trusts: light mode cannot do it")]
    NeedsNode,
    #[error("cannot use {}: {source}", path.display())]
    Memory { path: PathBuf, source: io::Error },
    #[error("the amounts of the wallet's transactions overflow")]
    Overflow,
    #[error(transparent)]
    Keys(#[from] KeysError),
}
