//! What happened in a world, for those who count: each block, each payment and each reorganisation.

use std::collections::BTreeMap;

use serde::Serialize;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::Amount;
use tally_rpc::events::Event;
use tally_sim::play::Play;
use tally_sim::world::news::{Item, News, What};

/// Times are virtual milliseconds since the beginning.
#[derive(Debug, Default, Serialize)]
pub(super) struct Record {
    /// The blocks that were found, in this order.
    mined: Vec<Mined>,
    paid: Vec<Paid>,
    reorgs: Vec<Reorg>,
}

#[derive(Debug, Serialize)]
struct Mined {
    at_ms: u64,
    hash: BlockHash,
    prev: BlockHash,
    height: u32,
    /// A node's name, or `attacker`.
    miner: String,
    /// Payments and the coinbase.
    transactions: usize,
    /// When the last node of the network got it.
    everywhere_ms: Option<u64>,
    /// Whether the best chain does not contain it in the end.
    stale: bool,
    /// Nodes that have it.
    #[serde(skip)]
    nodes: usize,
}

#[derive(Debug, Serialize)]
struct Paid {
    at_ms: u64,
    txid: Txid,
    from: &'static str,
    to: &'static str,
    amount: Amount,
    /// The block of the best chain that confirms it in the end.
    height: Option<u32>,
    /// When that block was found.
    confirmed_ms: Option<u64>,
}

#[derive(Debug, Serialize)]
struct Reorg {
    at_ms: u64,
    node: String,
    /// The blocks that the node disconnected.
    depth: u32,
    /// The height of its new tip.
    height: u32,
}

impl Record {
    /// Adds what has happened since the last call.
    pub fn follow(&mut self, play: &mut Play) {
        for News { at_ms, what } in play.take_news() {
            match what {
                What::Mined { node, hash, prev, height, transactions } => {
                    let nodes = usize::from(node < play.settings().nodes);
                    let (miner, height) = (play.name_of(node), height.get());
                    let everywhere_ms = (nodes == play.settings().nodes).then_some(at_ms);
                    let block =
                        Mined { at_ms, hash, prev, height, miner, transactions, everywhere_ms, stale: true, nodes };
                    self.mined.push(block);
                }
                What::Arrived { item: Item::Block(hash), to, .. } if to < play.settings().nodes => {
                    if let Some(block) = self.mined.iter_mut().rev().find(|block| block.hash == hash) {
                        block.nodes += 1;
                        block.everywhere_ms = (block.nodes == play.settings().nodes).then_some(at_ms);
                    }
                }
                What::Paid { txid, from, to, amount, .. } => {
                    let name = |person: usize| play.people()[person].name;
                    let (from, to) = (name(from), name(to));
                    self.paid.push(Paid { at_ms, txid, from, to, amount, height: None, confirmed_ms: None });
                }
                What::Node { node, event: Event::TipChanged { height, reorg_depth, .. } }
                    if reorg_depth > 0 && node < play.settings().nodes =>
                {
                    let (node, height) = (play.name_of(node), height.get());
                    self.reorgs.push(Reorg { at_ms, node, depth: reorg_depth, height });
                }
                _ => {}
            }
        }
    }

    /// Compares everything with the chain that has won.
    pub fn conclude(&mut self, play: &Play, best_tip: BlockHash) {
        let nodes = (0..play.settings().nodes).filter_map(|node| play.world().node(node));
        let Some(best) = nodes.map(|node| node.chain()).find(|chain| chain.tip().hash == best_tip) else {
            return;
        };
        let mut confirmed = BTreeMap::new();
        for block in self.mined.iter_mut().filter(|block| best.is_active(&block.hash)) {
            block.stale = false;
            let payments = best.block(&block.hash).ok().flatten();
            let payments = payments.iter().flat_map(|block| &block.transactions);
            confirmed.extend(payments.map(|payment| (payment.txid(), (block.height, block.at_ms))));
        }
        for payment in &mut self.paid {
            (payment.height, payment.confirmed_ms) = confirmed.get(&payment.txid).copied().unzip();
        }
    }
}
