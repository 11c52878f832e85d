//! The files in a node's data directory: who writes each, and what `testnet save` and `testnet restore` do with it.
//!
//! A new file needs a row in the table here. The node closes only these files to other users, and a saved network has
//! no others.

use tally_rpc::auth::COOKIE_FILE;
use tally_rpc::node_file::{NODE_FILE, REFUSED_FILE};
use tally_rpc::token::TOKEN_KEY_FILE;
use tally_tls::certificate::{CERTIFICATE_FILE, CERTIFICATE_KEY_FILE};

use crate::process_record::RECORD_FILE;
use crate::testnet::NODE_LOCK_FILE;

/// Has the hash of the genesis block: to which chain the directory belongs.
pub const GENESIS_FILE: &str = "genesis";
/// The flat files of blocks and undo data.
pub const BLOCKS_DIRECTORY: &str = "blocks";
/// The index that is derived from the blocks.
pub const INDEX_DIRECTORY: &str = "index";
/// Directory of the compact filters.
pub const FILTERS_DIRECTORY: &str = "filters";
/// Directory of the second store, which verifies a snapshot.
pub const SECOND_DIRECTORY: &str = "verify";
/// Directory of old stores that the node has given up.
pub const SET_ASIDE_DIRECTORY: &str = "set-aside";
/// Marks the index as unusable, with the reason. It exists while a rebuild deletes the old index.
pub const REBUILD_FILE: &str = "rebuild-index";

/// The address book.
pub const ADDRESSES_FILE: &str = "peers.dat";
/// The addresses that the operator has banned.
pub const BANS_FILE: &str = "bans.json";
/// When the blocks of a local testnet arrived.
pub const BLOCK_DATES_FILE: &str = "block-dates.json";
/// The unconfirmed transactions.
pub const MEMPOOL_FILE: &str = "mempool.dat";
/// The record of the fee estimator.
pub const FEES_FILE: &str = "fees.dat";
/// The deployments by which the last run has judged blocks.
pub const RULES_FILE: &str = "rules.json";

/// The private key of the node's identity: 64 hexadecimal digits, and a checksum in the next line.
pub const KEY_FILE: &str = "node.key";
/// The private key of the identity that the node shows as an onion service, in the format of [`KEY_FILE`].
pub const ONION_IDENTITY_FILE: &str = "onion-identity.key";
/// Tor's key for the onion address.
pub const ONION_KEY_FILE: &str = "onion.key";

/// The output of a testnet's node.
pub const LOG_FILE: &str = "node.log";
/// The chain of a testnet's node from before it ran a program of the user.
pub const CHECKPOINT_DIRECTORY: &str = "checkpoint";
/// The blocks since the checkpoint, one on each line.
pub const EXPORTED_BLOCKS_FILE: &str = "exported-blocks.hex";

/// What the node does with a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NodeAccess {
    /// It writes the file, and may replace or remove what it finds under that name.
    Replaces,
    /// It writes the file, and never replaces what it finds under that name.
    Creates,
    /// The file belongs to the operator or to the testnet.
    Leaves,
}

/// What `testnet save` and `testnet restore` do with a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Handling {
    /// A saved network has it, and a restore replaces it.
    Saved,
    /// A restore deletes it, because it describes the old chain or would bring it back.
    Deleted,
    /// It belongs to this machine or to one run.
    Kept,
}

/// A file or a directory in a node's data directory.
struct Entry {
    name: &'static str,
    is_directory: bool,
    access: NodeAccess,
    handling: Handling,
}

const fn file(name: &'static str, access: NodeAccess, handling: Handling) -> Entry {
    Entry { name, is_directory: false, access, handling }
}

const fn directory(name: &'static str, access: NodeAccess, handling: Handling) -> Entry {
    Entry { name, is_directory: true, access, handling }
}

const ENTRIES: &[Entry] = &[
    // The store.
    file(GENESIS_FILE, NodeAccess::Replaces, Handling::Saved),
    directory(BLOCKS_DIRECTORY, NodeAccess::Creates, Handling::Saved),
    directory(INDEX_DIRECTORY, NodeAccess::Replaces, Handling::Saved),
    file(REBUILD_FILE, NodeAccess::Replaces, Handling::Deleted),
    directory(FILTERS_DIRECTORY, NodeAccess::Replaces, Handling::Saved),
    directory(SECOND_DIRECTORY, NodeAccess::Replaces, Handling::Saved),
    directory(SET_ASIDE_DIRECTORY, NodeAccess::Creates, Handling::Kept),
    // The running process.
    file(NODE_LOCK_FILE, NodeAccess::Replaces, Handling::Kept),
    file(COOKIE_FILE, NodeAccess::Replaces, Handling::Kept),
    file(NODE_FILE, NodeAccess::Replaces, Handling::Kept),
    // What one run leaves for the next.
    file(ADDRESSES_FILE, NodeAccess::Replaces, Handling::Kept),
    file(BANS_FILE, NodeAccess::Replaces, Handling::Kept),
    file(BLOCK_DATES_FILE, NodeAccess::Replaces, Handling::Saved),
    file(MEMPOOL_FILE, NodeAccess::Replaces, Handling::Saved),
    file(FEES_FILE, NodeAccess::Replaces, Handling::Saved),
    file(RULES_FILE, NodeAccess::Replaces, Handling::Deleted),
    file(REFUSED_FILE, NodeAccess::Replaces, Handling::Deleted),
    // The keys.
    file(KEY_FILE, NodeAccess::Creates, Handling::Kept),
    file(ONION_IDENTITY_FILE, NodeAccess::Creates, Handling::Kept),
    file(ONION_KEY_FILE, NodeAccess::Creates, Handling::Kept),
    file(TOKEN_KEY_FILE, NodeAccess::Creates, Handling::Kept),
    file(CERTIFICATE_FILE, NodeAccess::Creates, Handling::Kept),
    file(CERTIFICATE_KEY_FILE, NodeAccess::Creates, Handling::Kept),
    // What the operator and the testnet add.
    file("node.toml", NodeAccess::Leaves, Handling::Kept),
    file(RECORD_FILE, NodeAccess::Leaves, Handling::Kept),
    file(LOG_FILE, NodeAccess::Leaves, Handling::Kept),
    file("node.log.old", NodeAccess::Leaves, Handling::Kept),
    directory(CHECKPOINT_DIRECTORY, NodeAccess::Leaves, Handling::Deleted),
    directory("checkpoint.new", NodeAccess::Leaves, Handling::Deleted),
    file(EXPORTED_BLOCKS_FILE, NodeAccess::Leaves, Handling::Deleted),
];

/// The names of all files and directories that a node writes.
pub fn own_names() -> impl Iterator<Item = &'static str> {
    ENTRIES.iter().filter(|entry| entry.access != NodeAccess::Leaves).map(|entry| entry.name)
}

/// The names under which a node replaces or removes what it finds.
pub fn replaced_names() -> impl Iterator<Item = &'static str> {
    ENTRIES.iter().filter(|entry| entry.access == NodeAccess::Replaces).map(|entry| entry.name)
}

/// Whether a node uses this name in its data directory. While it writes a file, the name also ends in `.new`.
pub fn is_node_file_name(name: &str) -> bool {
    let name = name.strip_suffix(".new").unwrap_or(name);
    own_names().any(|own| own == name)
}

/// What the testnet does with a file or a directory. `None` for a name that neither the node nor the testnet uses. Such
/// a file is the user's, and stays.
pub fn handling_of(name: &str, is_directory: bool) -> Option<Handling> {
    let entry = ENTRIES.iter().find(|entry| entry.name == name && entry.is_directory == is_directory);
    entry.map(|entry| entry.handling)
}

/// The names of the files and directories that the testnet handles in this way.
pub fn names(wanted: Handling) -> impl Iterator<Item = &'static str> {
    ENTRIES.iter().filter(move |entry| entry.handling == wanted).map(|entry| entry.name)
}
