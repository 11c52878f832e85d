//! JSON-RPC over HTTP and WebSocket, on one port, and Bitcoin Core's methods and error codes where they fit.
//!
//! A new method is a function in [`methods`]. The rest of this room carries requests there and answers back.

pub(crate) mod access;
pub(crate) mod methods;
pub(crate) mod server;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use serde_json::json;
use tally_node_core::chain::store::StoreError;
use tally_node_core::chain::{Chain, ChainError};
use tally_node_core::mempool::MempoolError;
use tally_node_store::Store;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::Params;
use tally_rpc::error::{
    DATABASE_ERROR, DESERIALIZATION_ERROR, IN_WARMUP, MISC_ERROR, OUT_OF_MEMORY, RpcError, VERIFY_ALREADY_IN_CHAIN,
    VERIFY_ERROR, VERIFY_REJECTED,
};
use tally_wire::identity::NodeId;
use tokio::sync::watch;

use crate::driver::background::Keeper;
use crate::driver::{NodeHandle, Stopped};
use crate::machine::task::{ThreadEnded, blocking, until_set};
use crate::mining::{MinerStatus, Stratum};
use crate::network::Transport;

pub use access::Guard;
pub use methods::mining::Coinbases;
pub use methods::summaries::Summaries;
pub use server::{refuse_during_repair, serve};

pub type Result<T, E = RpcError> = std::result::Result<T, E>;

/// Maximum size of a request in bytes: enough for a block, or a batch of about 20 of the largest transactions.
pub const MAX_BODY_BYTES: usize = 8 << 20;

pub const MAX_BATCH: usize = 1000;

pub struct Context {
    pub node: NodeHandle,
    pub store: Store,
    pub transport: Transport,
    pub id: NodeId,
    pub params: Arc<Params>,
    pub listen: SocketAddr,
    /// Directory of the file of bans; `None` if the file must not be replaced.
    pub bans_in: Option<PathBuf>,
    pub started: Instant,
    pub keeper: Arc<Keeper>,
    pub miner: Option<Arc<MinerStatus>>,
    pub stratum: Option<Arc<Stratum>>,
    pub coinbases: Coinbases,
    pub summaries: Summaries,
    /// Becomes true when the node must stop.
    pub stop: watch::Sender<bool>,
}

impl Context {
    pub(crate) async fn ask<R: Send + 'static>(
        &self,
        question: impl FnOnce(&Chain) -> R + Send + 'static,
    ) -> Result<R, Stopped> {
        self.node.call(move |core, _| question(core.node.chain())).await
    }

    /// Reads from the store on another thread, so that other requests are not blocked.
    pub(crate) async fn read<R: Send + 'static>(&self, read: impl FnOnce(&Store) -> R + Send + 'static) -> Result<R> {
        let store = self.store.clone();
        Ok(blocking(move || read(&store)).await?)
    }

    pub async fn stopping(&self) {
        until_set(&mut self.stop.subscribe()).await;
    }
}

impl From<ThreadEnded> for RpcError {
    fn from(error: ThreadEnded) -> Self {
        Self::internal(error.to_string())
    }
}

impl From<Stopped> for RpcError {
    fn from(stopped: Stopped) -> Self {
        Self::internal(stopped.to_string())
    }
}

pub(crate) fn store_error(error: StoreError) -> RpcError {
    let answer = RpcError::new(DATABASE_ERROR, error.to_string());
    if matches!(error, StoreError::Io { .. }) { answer } else { answer.with_data(json!({ DAMAGE: true })) }
}

const DAMAGE: &str = "damage";

/// Whether an answer failed because the store is damaged. Then the driver must repair it.
pub(crate) fn reports_damage(error: &RpcError) -> bool {
    error.data.as_ref().is_some_and(|data| data.get(DAMAGE).is_some())
}

#[derive(Debug, thiserror::Error)]
enum QueryError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("more than {max} rows")]
    TooMany { max: usize },
    #[error("block {hash} is not in the active chain")]
    NotActive { hash: BlockHash },
    /// The query begins after a transaction that has left the mempool.
    #[error("{txid} has left the mempool; request all parts again")]
    NotWaiting { txid: Txid },
}

impl From<QueryError> for RpcError {
    fn from(error: QueryError) -> Self {
        match error {
            QueryError::Store(error) => store_error(error),
            QueryError::NotActive { .. } | QueryError::NotWaiting { .. } => Self::not_found(error.to_string()),
            QueryError::TooMany { max } => {
                let message = format!("the answer has more than {max} entries; ask for parts with \"limit\"");
                Self::new(OUT_OF_MEMORY, message)
            }
        }
    }
}

fn undecodable(what: &str, error: impl std::fmt::Display) -> RpcError {
    RpcError::new(DESERIALIZATION_ERROR, format!("{what} does not decode: {error}"))
}

fn unknown_block(hash: impl std::fmt::Display) -> RpcError {
    RpcError::not_found(format!("no block {hash} is known"))
}

fn chain_error(error: ChainError) -> RpcError {
    match error {
        ChainError::UnknownBlock { hash } => unknown_block(hash),
        ChainError::GenesisIsValid => RpcError::invalid_parameter(error.to_string()),
        ChainError::TooDeep { .. } | ChainError::ReorgTooDeep { .. } | ChainError::Interrupted { .. } => {
            RpcError::new(MISC_ERROR, error.to_string())
        }
        ChainError::Store(error) => store_error(error),
        ChainError::Inconsistent { .. } | ChainError::NoLongerValid { .. } | ChainError::WrongGenesis { .. } => {
            RpcError::new(DATABASE_ERROR, error.to_string())
        }
        _ => with_rule(RpcError::new(VERIFY_REJECTED, error.to_string()), error.rule_id()),
    }
}

fn mempool_error(error: &MempoolError) -> RpcError {
    let text = error.to_string();
    match error {
        MempoolError::MissingInputs { .. } => RpcError::new(VERIFY_ERROR, text),
        MempoolError::AlreadyConfirmed { .. } => RpcError::new(VERIFY_ALREADY_IN_CHAIN, text),
        // With this code, a wallet tries another node, or the same one later.
        MempoolError::ReorgUnderway => RpcError::new(IN_WARMUP, text),
        MempoolError::Chain(error) => chain_error(error.clone()),
        _ => RpcError::new(VERIFY_REJECTED, text),
    }
}

fn with_rule(error: RpcError, rule: Option<impl std::fmt::Display>) -> RpcError {
    match rule {
        Some(rule) => error.with_data(json!({ "rule": rule.to_string() })),
        None => error,
    }
}

#[cfg(test)]
mod tests;
