//! The key by which a node is recognised: its public half is the identity, which an address may demand.

use std::fmt;
use std::str::FromStr;

use tally_primitives::parsing::printable::quoted;
use tally_primitives::serde_as_text;

#[cfg(feature = "noise")]
mod key;

#[cfg(feature = "noise")]
pub use key::NodeKey;

/// Bytes of a key, private or public.
pub const KEY_BYTES: usize = 32;

/// A node's identity: its public key, 64 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct NodeId([u8; KEY_BYTES]);

impl NodeId {
    /// The identity with this public key.
    pub const fn from_bytes(bytes: [u8; KEY_BYTES]) -> Self {
        Self(bytes)
    }

    /// The public key.
    pub const fn to_bytes(self) -> [u8; KEY_BYTES] {
        self.0
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeId({self})")
    }
}

serde_as_text!(NodeId);

/// A text that is not an identity.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{:?} is not a node's identity: 64 hexadecimal digits are needed", quoted(.text))]
pub struct NodeIdParseError {
    /// The text that could not be read.
    pub text: String,
}

impl FromStr for NodeId {
    type Err = NodeIdParseError;

    fn from_str(text: &str) -> Result<Self, NodeIdParseError> {
        let mut bytes = [0; KEY_BYTES];
        hex::decode_to_slice(text, &mut bytes).map_err(|_| NodeIdParseError { text: text.to_owned() })?;
        Ok(Self(bytes))
    }
}

#[cfg(all(test, feature = "noise"))]
mod tests;
