//! Which identity the node shows, and to which peers.
//!
//! Peers that have met a node without Tor know its identity and its IP address. So an onion service has an identity of
//! its own, which only peers from Tor see.

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use tally_node_store::directory::{KEY_FILE, ONION_IDENTITY_FILE, ONION_KEY_FILE};
use tally_wire::groups::{Scope, scope};
use tally_wire::identity::{KEY_BYTES, NodeKey};

use crate::machine::{self, CommandError};

/// A file in the data directory with the private key of an identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyFile {
    /// The identity that the node shows without Tor.
    Node,
    /// The identity that the node shows as an onion service.
    Onion,
}

impl KeyFile {
    /// The file for an onion service. One that has an address, but no identity of its own, has shown `node.key`. It
    /// keeps that key, because its peers have pinned it.
    pub(crate) fn of_onion_service(directory: &Path) -> Self {
        let has_address = directory.join(ONION_KEY_FILE).exists();
        if has_address && Self::Onion.is_missing(directory) && !Self::Node.is_missing(directory) {
            Self::Node
        } else {
            Self::Onion
        }
    }

    /// A file that cannot be read is not missing, and neither is a link to a missing file.
    pub(crate) fn is_missing(self, directory: &Path) -> bool {
        directory.join(self.name()).symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound)
    }

    /// Reads the key. The first start makes it, and it is on disk when this returns. A damaged file is not replaced,
    /// because peers may know the node by its key.
    pub(crate) fn open(self, directory: &Path) -> Result<NodeKey, CommandError> {
        let path = directory.join(self.name());
        let text = match machine::read_checked(directory, self.name(), &|text| parse_key(text).is_some()) {
            Ok(text) => text,
            Err(error) if error.kind() == ErrorKind::NotFound => {
                let key = NodeKey::generate().map_err(CommandError::failure)?;
                machine::write_checked(directory, self.name(), &format!("{}\n", hex::encode(key.private())))?;
                return Ok(key);
            }
            Err(error) => return Err(CommandError::failure(format!("cannot read {}: {error}", path.display()))),
        };

        let private = text.as_deref().and_then(parse_key).ok_or_else(|| {
            CommandError::failure(format!("{} has no key in it: 64 hexadecimal digits are needed", path.display()))
                .with_hint(self.hint_for_damage())
        })?;
        NodeKey::from_private(private).map_err(CommandError::failure)
    }

    fn name(self) -> &'static str {
        match self {
            Self::Node => KEY_FILE,
            Self::Onion => ONION_IDENTITY_FILE,
        }
    }

    fn hint_for_damage(self) -> String {
        match self {
            Self::Node => "restore it, or remove it to give the node a new identity".to_owned(),
            // If the address stayed, the service would show `node.key`.
            Self::Onion => format!("restore it, or remove both it and {ONION_KEY_FILE} to get a new onion service"),
        }
    }
}

fn parse_key(text: &str) -> Option<[u8; KEY_BYTES]> {
    let mut private = [0; KEY_BYTES];
    hex::decode_to_slice(text.trim(), &mut private).is_ok().then_some(private)
}

/// The computer on which Tor runs. Tor forwards its peers to the port that all other inbound peers use too, so only
/// the source address tells them apart.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TorHost {
    /// The address of Tor's control port.
    pub(crate) address: IpAddr,
    /// The operator has given `--onion-target`. Then addresses are translated between Tor and the node, as in a
    /// container, and Tor may connect from any private address.
    pub(crate) is_translated: bool,
}

impl TorHost {
    pub(crate) const THIS_MACHINE: Self = Self { address: IpAddr::V4(Ipv4Addr::LOCALHOST), is_translated: false };

    /// Whether a connection from `source` to this machine's address `destination` may come from Tor.
    pub(crate) fn may_have_sent(self, source: IpAddr, destination: IpAddr) -> bool {
        let source = source.to_canonical();
        let is_this_machine = source.is_loopback() || source == destination.to_canonical();
        let is_translated_address = self.is_translated && scope(source) == Scope::Private;
        is_this_machine || source == self.address.to_canonical() || is_translated_address
    }
}

#[cfg(test)]
mod tests;
