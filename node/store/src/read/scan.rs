//! Searches the index for ids of which only some digits are known.
//!
//! Ids are shown with their last byte first. So the index finds an id quickly by its last digits, but must read every id
//! to find it by its first ones.

use std::ops::ControlFlow;

use tally_node_core::chain::store::IndexRecord;
use tally_primitives::hash::{BlockHash, Txid};

use super::query::odd_key;
use crate::Store;
use crate::damage::Result;
use crate::index::engine::{Range, Table, end_of};
use crate::index::records::{self, Content, TransactionPlace};

/// Rows of one walk, which takes a few milliseconds. Between two walks, the store can write new blocks.
const ROWS_AT_A_TIME: usize = if cfg!(test) { 4 } else { 10_000 };

pub struct IdScan<'a> {
    /// Only ids whose stored bytes begin with these are read.
    pub prefix: &'a [u8],
    pub is_wanted: &'a dyn Fn(&[u8; 32]) -> bool,
    pub max_rows: usize,
    pub max_found: usize,
}

#[derive(Debug, PartialEq, Eq)]
pub struct FoundIds<T> {
    pub ids: Vec<T>,
    /// False if a limit has left rows unread.
    pub is_complete: bool,
}

impl IdScan<'_> {
    /// Of all branches.
    pub fn blocks(&self, store: &Store) -> Result<FoundIds<BlockHash>> {
        self.run::<IndexRecord, _>(store, Table::Headers, BlockHash::from_bytes)
    }

    /// Of the active chain.
    pub fn transactions(&self, store: &Store) -> Result<FoundIds<Txid>> {
        self.run::<TransactionPlace, _>(store, Table::Transactions, Txid::from_bytes)
    }

    fn run<C: Content, T>(&self, store: &Store, table: Table, to_id: fn([u8; 32]) -> T) -> Result<FoundIds<T>> {
        // If the store has failed, the node is about to stop. Until then, the last state is good enough.
        let _ = store.settle();

        let end = end_of(self.prefix);
        let mut next = Some(self.prefix.to_vec());
        let mut rows_left = self.max_rows;
        let mut ids = Vec::new();

        while let Some(from) = next.take_if(|_| rows_left > 0 && ids.len() < self.max_found) {
            let pause_at = rows_left.saturating_sub(ROWS_AT_A_TIME);
            let mut visit = |key: &[u8], value: &[u8]| {
                if rows_left == pause_at || ids.len() == self.max_found {
                    next = Some(key.to_vec());
                    return ControlFlow::Break(());
                }

                // Only a match is worth its checksum.
                rows_left -= 1;
                match <[u8; 32]>::try_from(key) {
                    Ok(id) if (self.is_wanted)(&id) => {
                        ids.push(records::open::<C>(table, key, value).map(|_| to_id(id)))
                    }
                    Ok(_) => {}
                    Err(_) => ids.push(Err(odd_key(table, key))),
                }
                ControlFlow::Continue(())
            };

            let _no_commit = store.parts.index.read_meta();
            let range = Range { from: &from, to: end.as_deref(), backwards: false };
            store.parts.index.walk_bytes(table, range, &mut visit)?;
        }
        Ok(FoundIds { ids: ids.into_iter().collect::<Result<_>>()?, is_complete: next.is_none() })
    }
}

#[cfg(test)]
mod tests;
