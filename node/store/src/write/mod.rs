//! The way of a block to the disk.
//!
//! 1. **Append.** The node hands over a change set ([`StoreWriter::put`](threads::StoreWriter::put)). Its blocks and undo
//!    data are appended to the flat files, and its coins go into the write buffer. This takes about a millisecond. From
//!    here on readers see them. A kill loses the buffer, but not the blocks: the next start connects them again.
//! 2. **Sync.** One thread syncs the files. Until then, a power cut may take the last blocks, which peers still have.
//! 3. **Flush.** Another thread writes the whole buffer into the index, in one transaction. In the meantime the next
//!    changes go into a new buffer.
//!
//! So a coin is in the buffer, in that of the last flush, or in the index. One that is made and spent between two
//! flushes never reaches the index.
//!
//! The core has a cache of coins too (`tally_node_core::chain::coins`): while it connects a block, it needs the coins of
//! the block before, which has not left the core yet.
//!
//! | module | what |
//! |---|---|
//! | `append` | step 1 |
//! | `schedule` | when steps 2 and 3 happen, and who waits for them |
//! | `rows` | the rows that a flush writes, also those by address and by transaction |
//! | `flush` | step 3 |
//! | [`prune`] | deletes old files after a flush |
//! | `threads` | the two threads that take steps 2 and 3 |

mod append;
mod flush;
pub(crate) mod prune;
mod rows;
pub(crate) mod schedule;
pub(crate) mod threads;
