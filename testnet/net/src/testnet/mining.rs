//! Blocks on demand. A node makes them, and this file keeps the rest of the network in step with it.

use std::time::{Duration, Instant};

use serde_json::json;
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_rpc::client::{Client, ClientError};
use tally_rpc::error::RpcError;
use tally_rpc::methods::MAX_CLOCK_AHEAD_SECONDS;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::node_name;

use super::Testnet;
use super::relay::Neighbours;
use crate::files::Error;
use crate::network::saved;
use crate::nodes::{save_date, set_date_of_all};

pub const MINE_LIMIT: Duration = Duration::from_secs(120);

/// After this time, a request for many blocks returns with those that are mined.
const MANY_BLOCKS_LIMIT: Duration = Duration::from_secs(10);

/// A node waits for its disk once for each batch of blocks. Batches grow while they take less time than this.
const QUICK_BATCH: Duration = Duration::from_millis(100);

const MAX_BATCH_BLOCKS: u32 = 256;

/// A batch moves the date by at most this many seconds. A node that learns the date late would refuse blocks that are
/// two hours ahead.
const MAX_BATCH_SECONDS: u32 = 3_600;

/// A command asks for the rest of its blocks within this time.
const CONTINUE_WITHIN: Duration = Duration::from_secs(1);

/// The answer to a control, and what the user should know about it.
#[derive(Clone, Debug)]
pub struct Outcome {
    pub answer: Answer,
    pub warning: Option<String>,
}

impl From<Answer> for Outcome {
    fn from(answer: Answer) -> Outcome {
        Outcome { answer, warning: None }
    }
}

/// A request that has returned with a part of its blocks. Its continuation does not wait for the other nodes again.
pub(super) struct UnfinishedMining {
    node: usize,
    blocks_left: u32,
    returned_at: Instant,
    neighbours: Neighbours,
}

impl Testnet {
    /// Mines the `wanted` blocks, but stops after `most` of them, or when [`MANY_BLOCKS_LIMIT`] is over. The caller
    /// then asks for the rest.
    ///
    /// First it waits for the blocks and payments that are on their way to the node. It returns when the nodes that it
    /// can reach have the last block. It does not wait across slow links, or longer than a second without progress.
    pub fn generate(&self, name: &str, wanted: u32, most: u32) -> Result<Outcome, Error> {
        let (index, node) = self.node(name)?;
        let client = self.client(&node)?;
        let mut neighbours = self.continued(index, wanted).unwrap_or_else(|| self.catch_up(index));

        let mined = self.mine_after_tie(index, &client, wanted.min(most), &mut neighbours);
        let ahead = self.supervisor().clock_ahead_seconds();
        save_date(&self.layout, ahead)?;

        let hashes = mined.map_err(|error| Error::node(name, error))?;
        let hash = *hashes.last().ok_or_else(|| Refusal::plain("refusal.no-block"))?;
        let header = client.header(&hash).map_err(|error| Error::node(name, error))?;
        let blocks = u32::try_from(hashes.len()).unwrap_or(u32::MAX);

        let mut warning = None;
        if blocks < wanted {
            let blocks_left = wanted - blocks;
            let unfinished = UnfinishedMining { node: index, blocks_left, returned_at: Instant::now(), neighbours };
            *lock(&self.unfinished_mining) = Some(unfinished);
        } else {
            neighbours.wait_for_work(self, header.chainwork);
            warning = self.warning_about(&neighbours.problems);
        }

        if !self.processes().own_programs.is_empty() {
            self.wait_for_verdicts();
        }
        Ok(Outcome { answer: Answer::Mined { node: name.to_owned(), hash, height: header.height, blocks }, warning })
    }

    /// The neighbours of the request that this one continues, if it does.
    fn continued(&self, node: usize, blocks: u32) -> Option<Neighbours> {
        let unfinished =
            lock(&self.unfinished_mining).take_if(|last| last.node == node && last.blocks_left == blocks)?;
        (unfinished.returned_at.elapsed() < CONTINUE_WITHIN).then_some(unfinished.neighbours)
    }

    /// Waits until a node has the blocks and payments of its neighbours.
    fn catch_up(&self, node: usize) -> Neighbours {
        let mut neighbours = Neighbours::of(self, node);
        neighbours.wait_for_own_node(self);
        neighbours
    }

    /// The first block decides a tie, and the payments of the other branch return to the mempools. On a seeded network
    /// the second block waits for them. Otherwise chance would decide which block has them.
    fn mine_after_tie(
        &self,
        node: usize,
        client: &Client,
        blocks: u32,
        neighbours: &mut Neighbours,
    ) -> Result<Vec<BlockHash>, ClientError> {
        let name = node_name(node);
        if self.seed.is_none() || !neighbours.is_tied || blocks == 1 {
            return self.mine_in_batches(&name, client, blocks);
        }

        let mut hashes = self.mine_in_batches(&name, client, 1)?;
        neighbours.wait_for_own_node(self);
        hashes.extend(self.mine_in_batches(&name, client, blocks - 1)?);
        Ok(hashes)
    }

    fn mine_in_batches(&self, name: &str, client: &Client, blocks: u32) -> Result<Vec<BlockHash>, ClientError> {
        let largest_batch = (MAX_BATCH_SECONDS / self.spacing_seconds.max(1)).clamp(1, MAX_BATCH_BLOCKS);
        let started = Instant::now();
        let mut hashes = Vec::new();
        let mut blocks_left = blocks;
        let mut batch = 1;

        while blocks_left > 0 && !self.is_stopping() && (hashes.is_empty() || started.elapsed() < MANY_BLOCKS_LIMIT) {
            let batch_started = Instant::now();
            let count = batch.min(blocks_left);
            hashes.extend(self.mine_with_right_clock(name, client, count)?);
            blocks_left -= count;

            batch =
                if batch_started.elapsed() < QUICK_BATCH { largest_batch.min(batch * 4) } else { batch.div_ceil(2) };
        }
        Ok(hashes)
    }

    /// If the machine's clock was put back, the network's date first moves on to that of its newest block.
    fn mine_with_right_clock(&self, name: &str, client: &Client, blocks: u32) -> Result<Vec<BlockHash>, ClientError> {
        match self.mine_batch(name, client, blocks) {
            Err(ClientError::Rpc(error)) if is_chain_ahead(&error) => {
                let tip = client.header(&client.best_block_hash()?)?;
                let behind = u64::from(tip.time).saturating_sub(saved::date(self.supervisor().clock_ahead_seconds()));
                self.advance_clock(u32::try_from(behind).unwrap_or_default());
                self.mine_batch(name, client, blocks)
            }
            mined => mined,
        }
    }

    /// Before each block the node's date moves on by the spacing: blocks that come faster than the rules expect would
    /// raise the difficulty. The other nodes get the last date at once.
    fn mine_batch(&self, name: &str, client: &Client, blocks: u32) -> Result<Vec<BlockHash>, ClientError> {
        let (last_date, mut others) = self.advance_clock(blocks.saturating_mul(self.spacing_seconds));
        if last_date > MAX_CLOCK_AHEAD_SECONDS {
            // In a batch, the node would refuse the date and still mine the block.
            client.set_clock_ahead(last_date)?;
        }
        others.retain(|other| other.name != name);
        set_date_of_all(&self.layout, &others, last_date);

        let mut calls = Vec::new();
        for blocks_after in (0..blocks).rev() {
            calls.push(("setclockahead", vec![json!(last_date - blocks_after * self.spacing_seconds)]));
            calls.push(("generatetoaddress", vec![json!(1), json!(self.settings.miner), json!(u64::MAX)]));
        }

        let mut hashes = Vec::new();
        for result in client.call_batch(MINE_LIMIT, calls)? {
            // The answers about the date are numbers.
            hashes.extend(serde_json::from_value::<Vec<BlockHash>>(result?).unwrap_or_default());
        }
        Ok(hashes)
    }
}

/// Whether a node refuses to mine because the block would be dated too far ahead of its clock.
fn is_chain_ahead(error: &RpcError) -> bool {
    error.data.as_ref().is_some_and(|cause| cause["rule"] == "HDR-06")
}

#[cfg(test)]
mod tests;
