//! `node.json`: a node writes it into its data directory when it answers RPC, and removes it when it stops.
//! On a local testnet it also writes `refused.json`.

use std::fs::File;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, Fingerprint};
use tally_primitives::parsing::text;

/// The file's name in the data directory.
pub const NODE_FILE: &str = "node.json";

/// The file in the data directory that a node locks while it runs. It contains the process id.
pub const LOCK_FILE: &str = ".lock";

/// The content of `node.json`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFile {
    /// The node's process id. After a crash the file may be an earlier node's, so compare it.
    pub pid: u32,
    /// Address for peers.
    pub listen: SocketAddr,
    /// Address for JSON-RPC.
    pub rpc: SocketAddr,
    /// Address of the explorer, `/metrics` and `/health`.
    pub web: Option<SocketAddr>,
    /// Address for miners that connect by Stratum.
    #[serde(default)]
    pub stratum: Option<SocketAddr>,
    /// The certificate that RPC and the explorer show; missing if they speak plain HTTP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<Fingerprint>,
}

impl NodeFile {
    /// Reads the file in a data directory. `None` if no node says that it runs there.
    pub fn read(directory: &Path) -> Option<NodeFile> {
        let text = read(&directory.join(NODE_FILE)).ok()?;
        serde_json::from_slice(&text).ok()
    }

    /// Reads the file only if its node still runs. A killed node leaves the file behind, and the next node locks the
    /// directory before it writes its own.
    #[cfg(feature = "client")]
    pub fn read_if_running(directory: &Path) -> Option<NodeFile> {
        use tally_process::files::{MAX_SMALL_BYTES, is_held, read_text};

        let lock = directory.join(LOCK_FILE);
        let node = NodeFile::read(directory)?;
        let holder = read_text(&lock, MAX_SMALL_BYTES).ok().and_then(|text| text.trim().parse::<u32>().ok());
        (holder.is_none_or(|pid| pid == node.pid) && is_held(&lock)).then_some(node)
    }

    /// The URL of JSON-RPC.
    pub fn rpc_url(&self) -> String {
        let scheme = if self.certificate.is_some() { "https" } else { "http" };
        format!("{scheme}://{}", self.rpc_to_call())
    }

    /// Where a program of this machine calls JSON-RPC. Windows refuses to connect to `0.0.0.0`.
    pub fn rpc_to_call(&self) -> SocketAddr {
        match self.rpc.ip() {
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => (Ipv4Addr::LOCALHOST, self.rpc.port()).into(),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => (Ipv6Addr::LOCALHOST, self.rpc.port()).into(),
            _ => self.rpc,
        }
    }
}

/// The file with the last blocks that a node of a local testnet refused. Its block index only marks them as invalid.
pub const REFUSED_FILE: &str = "refused.json";

/// An entry of `refused.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedBlock {
    /// The block that breaks a rule.
    pub hash: BlockHash,
    /// The error, which begins with the rule's ID.
    pub reason: String,
}

impl RefusedBlock {
    /// Reads the file in a data directory, oldest entry first. Empty if the file is missing or damaged.
    pub fn read_all(directory: &Path) -> Vec<RefusedBlock> {
        let text = read(&directory.join(REFUSED_FILE)).unwrap_or_default();
        serde_json::from_slice(&text).unwrap_or_default()
    }
}

/// A file that a node writes for its clients has a few kilobytes at most.
const MAX_BYTES: u64 = 64 << 10;

pub(crate) fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    text::read_limited(File::open(path)?, MAX_BYTES, &mut bytes)?;
    Ok(bytes)
}
