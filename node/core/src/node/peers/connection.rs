//! Why a connection ends.
//!
//! There are no penalty points. What only a peer that breaks the protocol can send is a [`Violation`]: it ends the
//! connection, and the address is avoided for a day. Everything else is tolerated, or ends the connection and no more,
//! because an honest peer may do it too.

use tally_consensus::error::{RuleError, RuleId};
use tally_primitives::hash::{BlockHash, Wtxid};
use tally_wire::limits::MAX_GOODBYE_TEXT_BYTES;
use tally_wire::{FrameError, Message, MessageKind};

/// A provable breach of the protocol or of a consensus rule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Violation {
    #[error("{kind} at the wrong point of the handshake")]
    HandshakeOrder { kind: MessageKind },
    #[error("{error}")]
    Frame { error: FrameError },
    #[error("header {position} of {count} does not follow on the one before")]
    HeadersNotLinked { position: usize, count: usize },
    #[error("header {hash}: {error}")]
    Header { hash: BlockHash, error: RuleError },
    #[error("block {hash}: {error}")]
    Block { hash: BlockHash, error: RuleError },
    /// It breaks a rule that does not depend on the chain: the sender cannot have thought it valid.
    #[error("transaction {wtxid} (wtxid): {error}")]
    Transaction { wtxid: Wtxid, error: RuleError },
    /// An honest peer waits for answers before it asks for more.
    #[error("{requests} requests at a time, at most {max} are allowed")]
    RequestFlood { requests: usize, max: usize },
    #[error("transaction {index} asked for of block {hash}, which has {count}")]
    PlaceBeyondBlock { hash: BlockHash, index: u16, count: usize },
    #[error("more than {max} messages of unknown kinds in a minute")]
    UnknownFlood { max: u64 },
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DisconnectReason {
    #[error("closed: {why}")]
    Closed { why: String },
    #[error("disconnected by the operator")]
    ByHand,
    #[error("the address is banned")]
    Banned,
    /// The address is avoided, so it gets no slot of another peer.
    #[error("all slots are taken, and a peer at this address broke a rule not long ago")]
    Discouraged,
    #[error("we are already connected to this address")]
    AlreadyConnected,
    /// One network could take every slot otherwise.
    #[error("this network already has {max} inbound slots")]
    GroupFull { max: usize },
    #[error("this address connects too often")]
    TooOften,
    #[error("all slots are taken, and others are of more use")]
    Evicted,
    /// A feeler only finds out whether somebody answers.
    #[error("it answered, which is all that we wanted to know")]
    FeelerDone,
    /// It was called because the tip was stale, and showed no better chain.
    #[error("an extra peer that was not better than the others")]
    ExtraPeer,
    /// It asks for old blocks, which are not served above the target.
    #[error("the upload target of {bytes} bytes a day is reached: no old blocks until tomorrow")]
    UploadTarget { bytes: u64 },
    #[error("all {max} inbound slots are taken")]
    Full { max: usize },
    #[error("the peer is on another network: its genesis is {theirs}, ours {ours}")]
    WrongGenesis { ours: BlockHash, theirs: BlockHash },
    /// Bytes of another network, or damaged ones.
    #[error("{error}")]
    BadFrame { error: FrameError },
    #[error("the peer speaks protocol {theirs}, we need at least {min}")]
    OldProtocol { theirs: u32, min: u32 },
    #[error("this is a connection to ourselves")]
    SelfConnection,
    #[error("no handshake within {millis} ms")]
    HandshakeTimeout { millis: u64 },
    #[error("no pong within {millis} ms")]
    PingTimeout { millis: u64 },
    #[error("no headers within {millis} ms")]
    HeadersTimeout { millis: u64 },
    #[error("other peers had to send {blocks} blocks in its place")]
    BlockStall { blocks: u32 },
    #[error("{bytes} bytes wait to be sent: the peer does not read")]
    SlowReader { bytes: usize },
    #[error("{violation}")]
    Violation { violation: Box<Violation> },
}

impl DisconnectReason {
    /// The consensus rule that the peer broke.
    fn rule(&self) -> Option<RuleId> {
        let DisconnectReason::Violation { violation } = self else { return None };
        match &**violation {
            Violation::Header { error, .. } | Violation::Block { error, .. } | Violation::Transaction { error, .. } => {
                Some(error.rule_id())
            }
            _ => None,
        }
    }

    pub(crate) fn to_goodbye(&self) -> Message {
        let rule = self.rule().map(|rule| rule.code().to_owned()).unwrap_or_default();
        let mut reason = self.to_string();
        reason.truncate(reason.floor_char_boundary(MAX_GOODBYE_TEXT_BYTES - rule.len()));
        Message::Goodbye { rule, reason }
    }
}

impl From<Violation> for DisconnectReason {
    fn from(violation: Violation) -> DisconnectReason {
        DisconnectReason::Violation { violation: Box::new(violation) }
    }
}
