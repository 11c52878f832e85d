//! The private half of an identity.

use std::fmt;

use snow::params::DHChoice;
use snow::resolvers::{CryptoResolver, DefaultResolver};

use super::{KEY_BYTES, NodeId};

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
