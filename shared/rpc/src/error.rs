//! Errors as a node reports them, with the codes of Bitcoin Core (`src/rpc/protocol.h`), which programs know.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tally_primitives::parsing::printable::{quoted, start_of};

/// The body is not JSON.
pub const PARSE_ERROR: i32 = -32700;
/// The body is JSON, but no request; or a batch that is empty or too long.
pub const INVALID_REQUEST: i32 = -32600;
/// There is no such method.
pub const METHOD_NOT_FOUND: i32 = -32601;
/// A parameter is missing, is one too many, or has a name that the method does not know.
pub(crate) const INVALID_PARAMS: i32 = -32602;
/// Something went wrong in the node itself.
pub const INTERNAL_ERROR: i32 = -32603;

/// Any failure without a code of its own.
pub const MISC_ERROR: i32 = -1;
/// The user or token may not call this method.
pub const FORBIDDEN: i32 = -2;
/// A parameter has the wrong JSON type.
pub(crate) const TYPE_ERROR: i32 = -3;
/// An address or key is not valid, or a block, transaction or mempool entry does not exist.
pub const INVALID_ADDRESS_OR_KEY: i32 = -5;
/// The request needs more memory than the node allows.
pub const OUT_OF_MEMORY: i32 = -7;
/// A parameter is out of range, malformed (such as a hash with a digit too few), or makes no sense.
pub const INVALID_PARAMETER: i32 = -8;
/// The node still downloads the chain.
pub const CLIENT_IN_INITIAL_DOWNLOAD: i32 = -10;
/// `addnode add`: the node is in the list already; also `setban add` of a banned peer.
pub const CLIENT_NODE_ALREADY_ADDED: i32 = -23;
/// `addnode remove`: the node is not in the list.
pub const CLIENT_NODE_NOT_ADDED: i32 = -24;
/// `disconnectnode`: no such peer is connected.
pub const CLIENT_NODE_NOT_CONNECTED: i32 = -29;
/// `setban`: not an address, or not banned.
pub const CLIENT_INVALID_IP_OR_SUBNET: i32 = -30;
/// The store failed.
pub const DATABASE_ERROR: i32 = -20;
/// The parameter cannot be decoded.
pub const DESERIALIZATION_ERROR: i32 = -22;
/// Inputs of a transaction are missing or spent, or the block of `generateblock` would break a rule.
pub const VERIFY_ERROR: i32 = -25;
/// The transaction or block breaks a rule of consensus or of relay.
pub const VERIFY_REJECTED: i32 = -26;
/// The transaction is in the chain already.
pub const VERIFY_ALREADY_IN_CHAIN: i32 = -27;
/// The node is starting, or in the middle of a long reorganisation. Try again later.
pub const IN_WARMUP: i32 = -28;

/// An error answer. `data` is optional detail for programs; the message alone is enough for people.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, thiserror::Error)]
#[error("{message} (code {code})")]
pub struct RpcError {
    /// One of the constants of this module.
    pub code: i32,
    /// One line that says what was wrong.
    pub message: String,
    /// Detail for programs, e.g. `{"rule": "TX-03"}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<Value>,
}

/// No message of ours is as long, unless it repeats a parameter.
const MAX_MESSAGE_CHARACTERS: usize = 2_000;

/// serde's errors repeat the whole value, and may end with what was expected.
pub(crate) fn shorten_reason(reason: &str) -> String {
    const MAX_CHARACTERS: usize = 400;

    match reason.rsplit_once(", expected ") {
        Some((found, expected)) => format!("{}, expected {}", quoted(found), quoted(expected)),
        None => start_of(reason, MAX_CHARACTERS),
    }
}

impl RpcError {
    /// An error with a code of this module and one line of text. A text of thousands of characters loses its end.
    pub fn new(code: i32, message: impl Into<String>) -> RpcError {
        RpcError { code, message: start_of(&message.into(), MAX_MESSAGE_CHARACTERS), data: None }
    }

    /// The same error with detail for programs.
    #[must_use]
    pub fn with_data(mut self, data: Value) -> RpcError {
        self.data = Some(data);
        self
    }

    /// The fields that a program adds to its own error when it passes this one on.
    pub fn facts(&self) -> Value {
        let data = self.data.as_ref().unwrap_or(&Value::Null);
        json!({ "node_code": self.code, "rule": data["rule"], "relay_rule": data["relay_rule"] })
    }

    /// There is no method of this name.
    pub fn method_not_found(method: &str) -> RpcError {
        RpcError::new(METHOD_NOT_FOUND, format!("no method {:?}; `help` lists them", quoted(method)))
    }

    /// A parameter is out of range or makes no sense (-8).
    pub fn invalid_parameter(message: impl Into<String>) -> RpcError {
        RpcError::new(INVALID_PARAMETER, message)
    }

    /// No such block, transaction or mempool entry, or a bad address (-5).
    pub fn not_found(message: impl Into<String>) -> RpcError {
        RpcError::new(INVALID_ADDRESS_OR_KEY, message)
    }

    /// Something went wrong in the node (-32603).
    pub fn internal(message: impl Into<String>) -> RpcError {
        RpcError::new(INTERNAL_ERROR, message)
    }
}
