//! Finds what pages print but no index has: the hashes of a block's Merkle tree, and shortened addresses. That means
//! reading transactions, so the search has limits.

use std::sync::Arc;

use tally_node_core::chain::store::StoreError;
use tally_node_store::Store;
use tally_present::fate::Found;
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::merkle;
use tally_primitives::transaction::Transaction;

use super::{DISTINCT_DIGITS, MAX_FOUND, Matches, ShortId, recent_blocks, split_at_dots};
use crate::rpc::methods::spenders::{removed, stale_blocks};
use crate::rpc::{Context, Result, store_error};

/// The search reads this much of the mempool, of the stale blocks, and of the active chain.
const BYTES_READ: usize = 4 << 20;

/// Pages show this many of an address's last characters.
const DISTINCT_CHARACTERS: usize = 6;

pub(super) enum Wanted {
    /// A leaf stands for its transaction, and a hash above the leaves for its block.
    TreeHash(ShortId),
    Address(ShortAddress),
}

/// The first and the last characters of an address.
pub(super) struct ShortAddress {
    prefix: AddressPrefix,
    beginning: String,
    end: String,
}

impl Wanted {
    pub(super) fn parse(text: &str, prefix: &AddressPrefix) -> Option<Wanted> {
        match ShortId::parse(text) {
            // Few digits would fit one of the many hashes by chance.
            Some(short) => {
                (short.beginning.len() + short.end.len() >= DISTINCT_DIGITS).then_some(Wanted::TreeHash(short))
            }
            None => ShortAddress::parse(text, prefix).map(Wanted::Address),
        }
    }

    fn find_in_transaction(&self, transaction: &Transaction) -> Vec<Found> {
        match self {
            Wanted::TreeHash(short) => {
                let is_leaf = short.fits(transaction.wtxid().as_bytes());
                Vec::from_iter(is_leaf.then(|| Found::Transaction(transaction.txid())))
            }
            Wanted::Address(short) => {
                let payers = transaction.inputs.iter().map(|input| input.witness.policy.hash());
                let recipients = transaction.outputs.iter().map(|output| output.lock);
                payers.chain(recipients).filter_map(|lock| short.complete(lock)).map(Found::Address).collect()
            }
        }
    }

    fn find_in_block(&self, block: &Block) -> Vec<Found> {
        let Wanted::TreeHash(short) = self else {
            return block.transactions.iter().flat_map(|transaction| self.find_in_transaction(transaction)).collect();
        };

        let leaves = block.wtxids();
        if let Some(index) = leaves.iter().position(|leaf| short.fits(leaf.as_bytes())) {
            return vec![Found::Transaction(block.transactions[index].txid())];
        }

        let is_in_tree = merkle::rows(&leaves).iter().flatten().any(|hash| short.fits(hash.as_bytes()));
        Vec::from_iter(is_in_tree.then(|| Found::Block(block.hash())))
    }
}

impl ShortAddress {
    fn parse(text: &str, prefix: &AddressPrefix) -> Option<ShortAddress> {
        let text = text.to_ascii_lowercase();
        let (beginning, end) = split_at_dots(&text)?;

        // All addresses of a network begin with this. A page cuts it short if the prefix is long.
        let common = format!("{prefix}1q");
        let distinct = beginning.strip_prefix(&common).or_else(|| common.starts_with(beginning).then_some(""))?;

        let short = ShortAddress { prefix: prefix.clone(), beginning: beginning.to_owned(), end: end.to_owned() };
        (distinct.len() + end.len() >= DISTINCT_CHARACTERS).then_some(short)
    }

    /// The address of this lock, if it fits.
    fn complete(&self, lock: LockHash) -> Option<Address> {
        let address = Address::new(self.prefix.clone(), lock);
        let text = address.to_string();
        (text.starts_with(&self.beginning) && text.ends_with(&self.end)).then_some(address)
    }
}

struct Search {
    wanted: Wanted,
    found: Vec<Found>,
}

impl Search {
    fn is_done(&self) -> bool {
        match self.wanted {
            // Two branches may have the same hash in their trees, and more digits would not tell them apart.
            Wanted::TreeHash(_) => !self.found.is_empty(),
            Wanted::Address(_) => self.found.len() == MAX_FOUND,
        }
    }

    fn add(&mut self, found: Vec<Found>) {
        for found in found {
            if !self.is_done() && !self.found.contains(&found) {
                self.found.push(found);
            }
        }
    }

    /// Reads the first of these blocks, up to [`BYTES_READ`], and returns their number. Pruned blocks are left out.
    fn read_blocks(&mut self, store: &Store, hashes: &[BlockHash]) -> Result<usize, StoreError> {
        let mut blocks = 0;
        let mut bytes = 0;

        for hash in hashes {
            if self.is_done() || bytes >= BYTES_READ {
                break;
            }

            let Some(block) = store.block_once(hash)? else { continue };
            self.add(self.wanted.find_in_block(&block));
            blocks += 1;
            bytes += block.encoded_size();
        }
        Ok(blocks)
    }
}

/// `shown` is a block that is searched first, however old it is.
pub(super) async fn find(context: &Context, wanted: Wanted, shown: Option<BlockHash>) -> Result<Matches> {
    let mut unconfirmed = waiting(context).await?;
    unconfirmed.extend(removed(context).await?);
    let stale = context.ask(stale_blocks).await?;
    let recent = context.ask(recent_blocks).await?;
    let tip = context.node.chain_status()?.tip.height;

    let matches = context.read(move |store| {
        let mut search = Search { wanted, found: Vec::new() };
        search.read_blocks(store, shown.as_slice())?;
        let read = search.read_blocks(store, &recent)?;
        search.read_blocks(store, &stale.searched)?;
        for transaction in &unconfirmed {
            search.add(search.wanted.find_in_transaction(transaction));
        }

        let is_partial = read <= tip.get() as usize;
        let limit =
            format!("For Merkle trees and shortened addresses, the node has searched only the last {read} blocks.");
        Ok(Matches { found: search.found, limit: is_partial.then_some(limit) })
    });
    matches.await?.map_err(store_error)
}

/// The transactions of the mempool, up to [`BYTES_READ`].
async fn waiting(context: &Context) -> Result<Vec<Arc<Transaction>>> {
    let waiting = context.node.call(|core, _| {
        let mut bytes = 0;
        let entries = core.node.mempool().entries().take_while(|entry| {
            bytes += entry.size;
            bytes <= BYTES_READ
        });
        entries.map(|entry| Arc::clone(&entry.transaction)).collect()
    });
    Ok(waiting.await?)
}
