//! Why a request is refused, and why a line makes no sense.

use serde_json::{Value, json};
use tally_primitives::parsing::printable;

/// The longest text from the other side that people get to see, in characters.
pub(crate) const MAX_TEXT_CHARS: usize = 200;

/// The code of a refusal: from 20 to 25 those of the first Stratum pool, below zero JSON-RPC's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i32)]
pub enum ErrorCode {
    /// The line is not JSON.
    NotJson = -32_700,
    /// The line is JSON, but not a request.
    NotRequest = -32_600,
    /// The server, or the miner, does not have this method.
    UnknownMethod = -32_601,
    /// Everything without a code of its own, such as a parameter that makes no sense.
    Other = 20,
    /// A share for a job that was replaced, or that never existed.
    JobNotFound = 21,
    /// A share that came before.
    DuplicateShare = 22,
    /// A share whose hash is above the target.
    LowDifficulty = 23,
    /// The user may not mine here, or has not said who it is.
    Unauthorized = 24,
    /// The connection did not begin with `mining.subscribe`.
    NotSubscribed = 25,
}

/// A refusal as it arrives: programs differ in what they send, so each part may be missing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ErrorReply {
    /// An [`ErrorCode`], or the sender's own.
    pub code: Option<i64>,
    /// The reason for people: one line that is safe to print.
    pub text: String,
}

impl ErrorReply {
    /// A refusal with this code and reason.
    pub fn new(code: ErrorCode, text: impl Into<String>) -> ErrorReply {
        ErrorReply { code: Some(code as i64), text: text.into() }
    }

    /// Whether the server no longer knows this connection, so that the miner must log in again.
    pub fn is_login_lost(&self) -> bool {
        [ErrorCode::Unauthorized, ErrorCode::NotSubscribed].iter().any(|code| self.code == Some(*code as i64))
    }

    /// Whether a share was refused because its job has ended. ckpool has no code for that, only two texts.
    pub fn is_stale(&self) -> bool {
        const TEXTS_OF_CKPOOL: [&str; 2] = ["Stale", "Invalid JobID"];

        self.code == Some(ErrorCode::JobNotFound as i64)
            || TEXTS_OF_CKPOOL.iter().any(|text| text.eq_ignore_ascii_case(&self.text))
    }

    /// Text and code in one line, for people.
    pub fn reason(&self) -> String {
        match (self.code, self.text.as_str()) {
            (None, "") => "the server gives no reason".to_owned(),
            (None, text) => text.to_owned(),
            (Some(code), text) => format!("{text} ({code})").trim_start().to_owned(),
        }
    }

    /// Reads an answer's `error`: a list, an object or a text. `None` if it says that there was no error.
    pub(crate) fn read(error: &Value) -> Option<ErrorReply> {
        let (code, text) = match error {
            Value::Null | Value::Bool(false) => return None,
            Value::Array(parts) => (parts.first(), parts.get(1)),
            Value::Object(parts) => (parts.get("code"), parts.get("message")),
            text => (None, Some(text)),
        };
        let text = text.and_then(Value::as_str).unwrap_or_default();
        Some(ErrorReply { code: code.and_then(Value::as_i64), text: printable_text(text) })
    }

    /// Code, text, and a traceback that nobody sends.
    pub(crate) fn to_json(&self) -> Value {
        json!([self.code, self.text, null])
    }
}

/// Why a line, or a parameter in it, makes no sense.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    /// Another protocol, or a damaged line.
    #[error("the line is not JSON")]
    NotJson,
    /// JSON that is neither a request nor an answer.
    #[error("the line is not a request: {reason}")]
    NotRequest {
        /// What is missing or wrong.
        reason: &'static str,
    },
    /// A request or notification with a parameter that is missing or cannot be read.
    #[error("{what}")]
    Parameter {
        /// The parameter and its fault, such as "ntime is missing".
        what: String,
    },
}

impl Malformed {
    /// The code with which a server refuses such a line.
    pub fn code(&self) -> ErrorCode {
        match self {
            Malformed::NotJson => ErrorCode::NotJson,
            Malformed::NotRequest { .. } => ErrorCode::NotRequest,
            Malformed::Parameter { .. } => ErrorCode::Other,
        }
    }
}

/// Text from the network as one short line that cannot steer a terminal.
pub(crate) fn printable_text(text: &str) -> String {
    let start: String = text.chars().take(MAX_TEXT_CHARS).collect();
    printable::one_line(&start).trim().to_owned()
}
