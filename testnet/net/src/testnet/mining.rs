//! Blocks on demand. A node makes them, and this file keeps the rest of the network in step with it.

use std::time::{Duration, Instant};

use serde_json::json;
use tally_primitives::hash::BlockHash;
use tally_rpc::client::{Client, ClientError};
use tally_rpc::error::RpcError;
use tally_rpc::methods::MAX_CLOCK_AHEAD_SECONDS;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::node_name;

use super::relay::Neighbours;
use super::{NodeControl, Testnet};
use crate::files::Error;
use crate::network::saved;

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

/// A number of blocks on demand from one node. It may take several runs, so that no request takes long.
pub struct MiningJob {
    node: usize,
    blocks_left: u32,
    neighbours: Neighbours,
    returned_at: Instant,
}

/// The node that mines, during one run.
struct Miner<'a> {
    net: &'a Testnet,
    node: usize,
    client: Client,
    /// The blocks that it has confirmed so far.
    mined: Vec<BlockHash>,
}

impl MiningJob {
    /// Waits for the blocks and payments that are on their way to the node.
    pub fn new(net: &Testnet, name: &str, blocks: u32) -> Result<MiningJob, Error> {
        let node = net.node(name)?.index;
        let mut neighbours = Neighbours::of(net, node);
        neighbours.wait_for_own_node(net);

        Ok(MiningJob { node, blocks_left: blocks, neighbours, returned_at: Instant::now() })
    }

    pub fn is_done(&self) -> bool {
        self.blocks_left == 0
    }

    /// Whether a request asks for the rest of this job. Then it need not wait for the other nodes again.
    pub fn is_continued_by(&self, name: &str, blocks: u32) -> bool {
        node_name(self.node) == name && self.blocks_left == blocks && self.returned_at.elapsed() < CONTINUE_WITHIN
    }

    /// Mines the blocks that are left, but stops after `most` of them, or when [`MANY_BLOCKS_LIMIT`] is over.
    ///
    /// The last run returns when the nodes that it can reach have the last block. It does not wait across slow links,
    /// or longer than a second without progress.
    ///
    /// If it fails after it has mined, the error's fact `blocks` says how many.
    pub fn run(&mut self, net: &Testnet, most: u32) -> Result<Outcome, Error> {
        let client = NodeControl::new(net, self.node).client()?;
        let mut miner = Miner { net, node: self.node, client, mined: Vec::new() };

        self.run_with(&mut miner, most).map_err(|error| match miner.mined.len() {
            0 => error,
            blocks => error.with_facts(json!({ "blocks": blocks })),
        })
    }

    fn run_with(&mut self, miner: &mut Miner<'_>, most: u32) -> Result<Outcome, Error> {
        let net = miner.net;
        let name = node_name(self.node);

        let mined = miner.mine_after_tie(self.blocks_left.min(most), &mut self.neighbours);
        net.owner.call(|owner| owner.write_settings())?;
        mined.map_err(|error| Error::node(&name, error))?;

        let hash = *miner.mined.last().ok_or_else(|| Refusal::plain("refusal.no-block"))?;
        let header = miner.client.header(&hash).map_err(|error| Error::node(&name, error))?;
        let blocks = u32::try_from(miner.mined.len()).unwrap_or(u32::MAX);
        self.blocks_left = self.blocks_left.saturating_sub(blocks);

        let mut warning = None;
        if self.is_done() {
            self.neighbours.wait_for_work(net, header.chainwork);
            warning = net.relay().warning_about(&self.neighbours.problems);
        }
        if !net.status().processes.own_programs.is_empty() {
            net.relay().wait_for_verdicts();
        }

        self.returned_at = Instant::now();
        Ok(Outcome { answer: Answer::Mined { node: name, hash, height: header.height, blocks }, warning })
    }
}

impl Miner<'_> {
    /// The first block decides a tie, and the payments of the other branch return to the mempools. On a seeded network
    /// the second block waits for them. Otherwise chance would decide which block has them.
    fn mine_after_tie(&mut self, blocks: u32, neighbours: &mut Neighbours) -> Result<(), ClientError> {
        if self.net.seed.is_none() || !neighbours.is_tied || blocks <= 1 {
            return self.mine_in_batches(blocks);
        }

        self.mine_in_batches(1)?;
        neighbours.wait_for_own_node(self.net);
        self.mine_in_batches(blocks - 1)
    }

    fn mine_in_batches(&mut self, blocks: u32) -> Result<(), ClientError> {
        let largest_batch = (MAX_BATCH_SECONDS / self.net.spacing_seconds.max(1)).clamp(1, MAX_BATCH_BLOCKS);
        let started = Instant::now();
        let mut blocks_left = blocks;
        let mut batch = 1;

        while blocks_left > 0
            && !self.net.is_stopping()
            && (self.mined.is_empty() || started.elapsed() < MANY_BLOCKS_LIMIT)
        {
            let batch_started = Instant::now();
            let count = batch.min(blocks_left);
            self.mine_with_right_clock(count)?;
            blocks_left -= count;

            batch =
                if batch_started.elapsed() < QUICK_BATCH { largest_batch.min(batch * 4) } else { batch.div_ceil(2) };
        }
        Ok(())
    }

    /// If the machine's clock was put back, the network's date first moves on to that of its newest block.
    fn mine_with_right_clock(&mut self, blocks: u32) -> Result<(), ClientError> {
        match self.mine_batch(blocks) {
            Err(ClientError::Rpc(error)) if is_chain_ahead(&error) => {
                let tip = self.client.header(&self.client.best_block_hash()?)?;
                let behind = u64::from(tip.time).saturating_sub(saved::date(self.net.status().desired.ahead_seconds));
                self.advance_date(u32::try_from(behind).unwrap_or_default());
                self.mine_batch(blocks)
            }
            mined => mined,
        }
    }

    /// Before each block the node's date moves on by the spacing: blocks that come faster than the rules expect would
    /// raise the difficulty. The other nodes get the last date at once.
    fn mine_batch(&mut self, blocks: u32) -> Result<(), ClientError> {
        let spacing = self.net.spacing_seconds;
        let last_date = self.advance_date(blocks.saturating_mul(spacing));
        if last_date > MAX_CLOCK_AHEAD_SECONDS {
            // In a batch, the node would refuse the date and still mine the block.
            self.client.set_clock_ahead(last_date)?;
        }

        let mut calls = Vec::new();
        for blocks_after in (0..blocks).rev() {
            calls.push(("setclockahead", vec![json!(last_date - blocks_after * spacing)]));
            calls.push(("generatetoaddress", vec![json!(1), json!(self.net.settings.miner), json!(u64::MAX)]));
        }

        // The node goes on with its batch after an error.
        let mut outcome = Ok(());
        for result in self.client.call_batch(MINE_LIMIT, calls)? {
            // The answers about the date are numbers.
            let hashes = result.map(|answer| serde_json::from_value::<Vec<BlockHash>>(answer).unwrap_or_default());
            outcome = outcome.and(hashes.map(|hashes| self.mined.extend(hashes)));
        }
        Ok(outcome?)
    }

    fn advance_date(&self, seconds: u32) -> u32 {
        let node = self.node;
        self.net.owner.call(move |owner| owner.advance_date(seconds, Some(node)))
    }
}

/// Whether a node refuses to mine because the block would be dated too far ahead of its clock.
fn is_chain_ahead(error: &RpcError) -> bool {
    error.data.as_ref().is_some_and(|cause| cause["rule"] == "HDR-06")
}

#[cfg(test)]
mod tests;
