//! Everything that the event loop writes to disk: change sets, the address book, and the reasons for refused blocks.

use std::io;
use std::path::PathBuf;

use tally_node_core::chain::store::{ChangeSet, StoreError};
use tally_node_core::node::HaltCause;
use tally_node_core::node::peers::connection::{DisconnectReason, Violation};
use tally_node_store::damage::Failure;
use tally_node_store::index::engine::NICENESS;
use tally_node_store::{DELAY, Store, StoreWriter, thread_panicked};
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_process::files::{self, Readers};
use tally_rpc::node_file::{REFUSED_FILE, RefusedBlock};
use tokio::sync::oneshot;

use crate::machine::save_addresses;

/// Entries of `refused.json`. A whole branch needs only one.
const REFUSED_BLOCKS_KEPT: usize = 16;

/// Sends the result of a call to its caller.
pub(super) type Reply = Box<dyn FnOnce() + Send>;

pub(super) struct Storage {
    store: Store,
    writer: StoreWriter,
    failure: oneshot::Receiver<StoreError>,
    /// The directory of the address book, if it is saved.
    addresses_in: Option<PathBuf>,
    saves_refusals: bool,
}

impl Storage {
    /// Starts the store's threads.
    pub fn start(store: Store, addresses_in: Option<PathBuf>, params: &Params) -> io::Result<Self> {
        let (writer, failure) = StoreWriter::start(store.clone(), DELAY, NICENESS)?;
        Ok(Self { store, writer, failure, addresses_in, saves_refusals: params.is_local_testnet() })
    }

    pub fn store(&self) -> &Store {
        &self.store
    }

    pub fn commit(&self, changes: ChangeSet) -> Result<(), Failure> {
        Ok(self.writer.put(changes)?)
    }

    pub fn reply_when_stored(&self, reply: Reply) {
        self.writer.then_stored(reply);
    }

    pub fn reply_when_synced(&self, reply: Reply) {
        self.writer.then_synced(reply);
    }

    /// Waits until all commits are stored.
    pub async fn finish(&mut self) -> Result<(), Failure> {
        if self.store.settle() { Ok(()) } else { Err(self.failure().await) }
    }

    /// Waits until one of the store's threads fails.
    pub async fn failure(&mut self) -> Failure {
        (&mut self.failure).await.unwrap_or_else(|_| thread_panicked()).into()
    }

    /// The failure behind the one that the event loop has `seen`: another thread may have failed first.
    pub fn explain(&mut self, seen: Failure) -> Failure {
        if seen.cause == HaltCause::ReorgTooDeep {
            return seen;
        }

        let mut first = self.failure.try_recv().map_or(seen, Failure::from);
        if first.cause == HaltCause::Damaged && self.store.is_in_doubt() {
            first.cause = HaltCause::Unexplained;
        }
        first
    }

    pub fn save_addresses(&self, book: &[u8]) {
        if let Some(directory) = &self.addresses_in {
            save_addresses(directory, book);
        }
    }

    /// Saves the refusal if a peer is disconnected for a bad header or block.
    pub fn save_violation(&self, reason: &DisconnectReason) {
        if let DisconnectReason::Violation { violation } = reason
            && let Violation::Header { hash, error } | Violation::Block { hash, error } = &**violation
        {
            self.save_refusal(*hash, error.to_string());
        }
    }

    /// Lets a local testnet explain why its nodes disagree, also after a restart.
    pub fn save_refusal(&self, hash: BlockHash, reason: String) {
        if !self.saves_refusals {
            return;
        }

        let mut refused = RefusedBlock::read_all(self.store.directory());
        if refused.iter().any(|block| block.hash == hash) {
            return;
        }

        refused.push(RefusedBlock { hash, reason });
        let last = &refused[refused.len().saturating_sub(REFUSED_BLOCKS_KEPT)..];
        let path = self.store.directory().join(REFUSED_FILE);
        if let Err(error) = files::replace(&path, &serde_json::to_vec(last).unwrap_or_default(), Readers::Owner) {
            tracing::warn!("cannot write {}: {error}", path.display());
        }
    }
}
