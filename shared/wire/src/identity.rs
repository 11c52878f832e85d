//! The key by which a node is recognised: its public half is the identity, which an address may demand.

use std::fmt;
use std::str::FromStr;

use snow::params::DHChoice;
use snow::resolvers::{CryptoResolver, DefaultResolver};
use tally_primitives::serde_as_text;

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
#[error("{text:?} is not a node's identity: 64 hexadecimal digits are needed")]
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

/// A node's static key.
#[derive(Clone)]
pub struct NodeKey {
    private: [u8; KEY_BYTES],
    id: NodeId,
}

impl NodeKey {
    /// The key with these private bytes.
    pub fn from_private(private: [u8; KEY_BYTES]) -> Result<NodeKey, snow::Error> {
        let mut curve = curve()?;
        curve.set(&private);
        let public = curve.pubkey().try_into().map_err(|_| snow::Error::Input)?;
        Ok(NodeKey { private, id: NodeId(public) })
    }

    /// A new key.
    pub fn generate() -> Result<NodeKey, snow::Error> {
        let mut curve = curve()?;
        let mut random = DefaultResolver.resolve_rng().ok_or(snow::Error::Rng)?;
        curve.generate(&mut *random)?;
        NodeKey::from_private(curve.privkey().try_into().map_err(|_| snow::Error::Input)?)
    }

    /// The public half, by which other nodes know this one.
    pub const fn id(&self) -> NodeId {
        self.id
    }

    /// The private half, to be stored in a file that only its owner can read.
    pub const fn private(&self) -> &[u8; KEY_BYTES] {
        &self.private
    }
}

fn curve() -> Result<Box<dyn snow::types::Dh>, snow::Error> {
    DefaultResolver.resolve_dh(&DHChoice::Curve25519).ok_or(snow::Error::Input)
}

impl fmt::Debug for NodeKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeKey({})", self.id)
    }
}

#[cfg(test)]
mod tests;
