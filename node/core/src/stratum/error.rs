//! Why the server refuses a request or a user name, and why a connection ends.

use tally_stratum::{ErrorCode, ErrorReply, LineTooLong, Malformed};

use crate::stratum::constants::{
    AUTHORIZE_TIMEOUT_MS, IDLE_TIMEOUT_MS, MAX_LINE_BYTES, MAX_USER_CHARS, MAX_WORKER_CHARS, SUBSCRIBE_TIMEOUT_MS,
};

#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum Refusal {
    #[error(transparent)]
    Malformed(#[from] Malformed),
    #[error("there is no method {method:?}")]
    UnknownMethod { method: String },
    #[error("job not found: it was replaced")]
    StaleJob,
    #[error("job not found: this connection never got it")]
    UnknownJob,
    #[error("duplicate share")]
    DuplicateShare,
    #[error("low difficulty share: its hash is above the target of difficulty {difficulty}")]
    LowDifficulty { difficulty: f64 },
    /// The connection is not authorized, or mines for another address.
    #[error("unauthorized worker: {reason}")]
    Unauthorized { reason: String },
    #[error("not subscribed")]
    NotSubscribed,
}

impl Refusal {
    pub fn bad(what: impl Into<String>) -> Refusal {
        Refusal::Malformed(Malformed::Parameter { what: what.into() })
    }

    pub fn code(&self) -> ErrorCode {
        match self {
            Refusal::Malformed(fault) => fault.code(),
            Refusal::UnknownMethod { .. } => ErrorCode::UnknownMethod,
            Refusal::StaleJob | Refusal::UnknownJob => ErrorCode::JobNotFound,
            Refusal::DuplicateShare => ErrorCode::DuplicateShare,
            Refusal::LowDifficulty { .. } => ErrorCode::LowDifficulty,
            Refusal::Unauthorized { .. } => ErrorCode::Unauthorized,
            Refusal::NotSubscribed => ErrorCode::NotSubscribed,
        }
    }

    /// Whether honest miners cause this too: just after a new tip, with an extension, or as a proxy for a refused user.
    pub(crate) fn is_harmless(&self) -> bool {
        matches!(self, Refusal::StaleJob | Refusal::UnknownMethod { .. } | Refusal::Unauthorized { .. })
    }

    pub(crate) fn to_reply(&self) -> ErrorReply {
        ErrorReply::new(self.code(), self.to_string())
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UserError {
    #[error("the user name has more than {MAX_USER_CHARS} characters")]
    TooLong,
    /// The worker's name is too long, or has characters that could forge lines in a log.
    #[error(
        "a worker's name has at most {MAX_WORKER_CHARS} characters: letters without accents, digits, and . - _ + : @ /"
    )]
    BadWorker,
    #[error(
        "the user name must be an address of this network (ADDRESS or ADDRESS.WORKER): this node has no address of its own to pay to"
    )]
    NoAddress,
    #[error("{reason}")]
    BadAddress { reason: String },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DisconnectReason {
    #[error("a line of more than {MAX_LINE_BYTES} bytes")]
    LineTooLong,
    #[error("too many requests")]
    TooManyRequests,
    #[error("too many bad shares or requests")]
    TooManyBad,
    #[error("not subscribed within {} s", SUBSCRIBE_TIMEOUT_MS / 1_000)]
    NotSubscribed,
    #[error("not authorized within {} s", AUTHORIZE_TIMEOUT_MS / 1_000)]
    NotAuthorized,
    #[error("it sent nothing for {} s", IDLE_TIMEOUT_MS / 1_000)]
    Idle,
    #[error("it made room: the server is full, and a miner at its address misbehaved")]
    MadeRoom,
    #[error("it does not read what the node sends")]
    SlowReader,
    /// The miner closed the connection, or the network failed.
    #[error("it disconnected")]
    Gone,
    #[error("the node stops")]
    Stopping,
}

impl DisconnectReason {
    /// Whether connections from the same address must make room first for a while.
    pub fn is_abuse(self) -> bool {
        matches!(self, Self::LineTooLong | Self::TooManyRequests | Self::TooManyBad)
    }
}

impl From<LineTooLong> for DisconnectReason {
    fn from(_: LineTooLong) -> DisconnectReason {
        DisconnectReason::LineTooLong
    }
}
