//! The questions that a scan asks a node. Long answers come in pages, and each page may belong to another tip.

use serde_json::{Value, json};
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::Height;
use tally_rpc::address::{AddressHistory, AddressQuery, AddressUtxos};
use tally_rpc::client::Client;
use tally_rpc::error::INVALID_ADDRESS_OR_KEY;
use tally_wallet_core::ledger::{KnownBlock, Transfer};

use crate::sources::{NodesError, Result, RpcNodes, unless_refused};

/// Entries in a page. Even a slow node answers long before the call's time limit.
const PAGE: usize = 5000;

/// `after` is the `next` of the previous page.
pub(super) trait AddressIndex {
    /// The transactions after the block `since`. `None` if that block, or the end of the previous page, is gone.
    fn history(
        &mut self,
        of: &[Address],
        since: Option<BlockHash>,
        after: Option<String>,
    ) -> Result<Option<AddressHistory>>;

    fn coins(&mut self, of: &[Address], after: Option<String>) -> Result<AddressUtxos>;

    /// `None` if the transaction has left the mempool, or if its block is pruned.
    fn transfer(&mut self, txid: &Txid) -> Result<Option<Transfer>>;

    /// `None` if the chain is shorter.
    fn hash_at(&mut self, height: Height) -> Result<Option<BlockHash>>;

    /// The height of the snapshot that the node began with.
    fn snapshot_height(&mut self) -> Result<Option<Height>>;

    fn is_active(&mut self, block: KnownBlock) -> Result<bool> {
        Ok(self.hash_at(block.height)? == Some(block.hash))
    }
}

impl AddressIndex for RpcNodes {
    fn history(
        &mut self,
        of: &[Address],
        since: Option<BlockHash>,
        after: Option<String>,
    ) -> Result<Option<AddressHistory>> {
        let is_continued = since.is_some() || after.is_some();
        match self.ask(&|node| node.call("getaddresshistory", query(of, since, after.clone()))) {
            Err(NodesError::Refused { source, .. }) if is_continued && source.code == INVALID_ADDRESS_OR_KEY => {
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    fn coins(&mut self, of: &[Address], after: Option<String>) -> Result<AddressUtxos> {
        self.ask(&|node| node.call("getaddressutxos", query(of, None, after.clone())))
    }

    fn transfer(&mut self, txid: &Txid) -> Result<Option<Transfer>> {
        unless_refused(self.raw_transaction(txid).map(Transfer::from))
    }

    fn hash_at(&mut self, height: Height) -> Result<Option<BlockHash>> {
        self.block_hash(height)
    }

    fn snapshot_height(&mut self) -> Result<Option<Height>> {
        let info = unless_refused(self.ask(&Client::blockchain_info))?;
        Ok(info.and_then(|info| info.snapshot).map(|snapshot| snapshot.height))
    }
}

fn query(of: &[Address], since: Option<BlockHash>, after: Option<String>) -> Vec<Value> {
    let addresses = of.iter().map(Address::to_string).collect();
    vec![json!(AddressQuery { addresses, since, limit: Some(PAGE), after })]
}

/// Returns whether there is another page. A node that names the same page again would be asked forever.
pub(super) fn turn_page(after: &mut Option<String>, next: Option<String>) -> Result<bool> {
    if next.is_some() && next == *after {
        return Err(NodesError::UnexpectedAnswer);
    }
    *after = next;
    Ok(after.is_some())
}
