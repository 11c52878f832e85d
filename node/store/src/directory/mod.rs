//! The data directory: the names of its files, and the tools that touch only the node's own.
//!
//! | module | what |
//! |---|---|
//! | [`names`] | the names inside `blocks` and `index` |
//! | [`tree`] | measures, copies, moves and deletes whole directories |
//! | [`ownership`] | tells the node's files from those of the operator |
//! | `recognise` | which engine has made an index |
//! | [`permissions`] | which users may read and write the directory |
//! | [`lock`] | keeps a second process out |
//! | [`temporary`] | directories for temporary copies |

pub mod lock;
pub(crate) mod names;
pub(crate) mod ownership;
pub mod permissions;
mod recognise;
pub mod temporary;
pub(crate) mod tree;

use tally_rpc::auth::COOKIE_FILE;
use tally_rpc::node_file::NODE_FILE;
use tally_rpc::token::TOKEN_KEY_FILE;
use tally_tls::certificate::{CERTIFICATE_FILE, CERTIFICATE_KEY_FILE};

pub const INDEX_DIRECTORY: &str = "index";
/// The flat files of blocks and undo data.
pub const BLOCKS_DIRECTORY: &str = "blocks";
/// Has the hash of the genesis block: to which chain the directory belongs.
pub(crate) const GENESIS_FILE: &str = "genesis";
/// Marks the index as unusable, with the reason. It exists while a rebuild deletes the old index.
pub(crate) const REBUILD_FILE: &str = "rebuild-index";

/// The deployments by which the last run has judged blocks.
pub const RULES_FILE: &str = "rules.json";

/// Directory of the second store, which verifies a snapshot.
pub const SECOND_DIRECTORY: &str = "verify";

/// Directory of old stores that the node has given up.
pub(crate) const SET_ASIDE_DIRECTORY: &str = "set-aside";

/// Directory of the compact filters.
pub(crate) const FILTERS_DIRECTORY: &str = "filters";

/// The file of the private key: 64 hexadecimal digits, and a checksum in the next line.
pub const KEY_FILE: &str = "node.key";

/// The key of the onion service.
pub const ONION_KEY_FILE: &str = "onion.key";

pub const MEMPOOL_FILE: &str = "mempool.dat";

pub const FEES_FILE: &str = "fees.dat";

pub const BANS_FILE: &str = "bans.json";

pub const ADDRESSES_FILE: &str = "peers.dat";

pub const LOCK_FILE: &str = tally_local::testnet::NODE_LOCK_FILE;

/// Names that a node replaces or removes in its data directory.
pub(crate) const NAMES: [&str; 13] = [
    GENESIS_FILE,
    INDEX_DIRECTORY,
    REBUILD_FILE,
    FILTERS_DIRECTORY,
    SECOND_DIRECTORY,
    LOCK_FILE,
    COOKIE_FILE,
    NODE_FILE,
    ADDRESSES_FILE,
    BANS_FILE,
    MEMPOOL_FILE,
    FEES_FILE,
    RULES_FILE,
];

/// Names that a node uses there, and never replaces.
const KEPT_NAMES: [&str; 6] =
    [BLOCKS_DIRECTORY, SET_ASIDE_DIRECTORY, KEY_FILE, TOKEN_KEY_FILE, CERTIFICATE_FILE, CERTIFICATE_KEY_FILE];

/// Whether a node uses this name in its data directory. While it writes a file, the name also ends in `.new`.
pub fn is_node_file_name(name: &str) -> bool {
    let name = name.strip_suffix(".new").unwrap_or(name);
    NAMES.contains(&name) || KEPT_NAMES.contains(&name)
}
