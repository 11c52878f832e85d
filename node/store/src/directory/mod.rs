//! The data directory: the tools that touch only the node's own files. [`tally_local::node_files`] lists those files.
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

pub use tally_local::node_files::{
    ADDRESSES_FILE, BANS_FILE, BLOCK_DATES_FILE, BLOCKS_DIRECTORY, FEES_FILE, FILTERS_DIRECTORY, GENESIS_FILE,
    INDEX_DIRECTORY, KEY_FILE, MEMPOOL_FILE, ONION_IDENTITY_FILE, ONION_KEY_FILE, REBUILD_FILE, RULES_FILE,
    SECOND_DIRECTORY, SET_ASIDE_DIRECTORY, is_node_file_name,
};
pub use tally_local::testnet::NODE_LOCK_FILE as LOCK_FILE;
