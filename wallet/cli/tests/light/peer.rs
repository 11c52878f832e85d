//! A peer that answers from a chain in memory, honestly or not.

use std::collections::BTreeMap;
use std::sync::Arc;

use tally_primitives::block::Header;
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, FilterHeader, Wtxid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_wire::limits::{FILTERS_TARGET_BYTES, MAX_FILTER_HASHES, MAX_FILTERS, MAX_HEADERS};
use tally_wire::{InventoryItem, Message};

use super::chain::TestChain;

pub struct TestPeer {
    pub chain: TestChain,
    heights: BTreeMap<BlockHash, usize>,
    filter_headers: Vec<FilterHeader>,
    pub mempool: BTreeMap<Wtxid, Transaction>,
    /// Whether it accepts transactions.
    pub takes: bool,
    /// Changes an output of every block that it sends.
    pub alters_blocks: bool,
    pub gives_blocks: bool,
    /// Questions that it answers on one connection before it hangs up.
    pub most_by_call: usize,
    /// After this many questions it stops answering.
    pub patience: usize,
    /// The most filters in one answer.
    pub most_filters: usize,
    pub asked: usize,
    /// After this many questions it has this chain.
    pub later: Option<(usize, TestChain)>,
    pub filters_sent: usize,
}

impl TestPeer {
    pub fn new(chain: &TestChain) -> TestPeer {
        let heights = chain.hashes.iter().enumerate().map(|(height, hash)| (*hash, height)).collect();
        TestPeer {
            filter_headers: chain.filter_headers(),
            chain: chain.clone(),
            heights,
            mempool: BTreeMap::new(),
            takes: true,
            alters_blocks: false,
            gives_blocks: true,
            most_by_call: usize::MAX,
            patience: usize::MAX,
            most_filters: MAX_FILTERS,
            asked: 0,
            later: None,
            filters_sent: 0,
        }
    }

    /// A peer whose filter of one block leaves out every payment but the coinbase.
    pub fn hiding(chain: &TestChain, height: usize) -> TestPeer {
        let mut chain = chain.clone();
        let mut block = chain.blocks[height].clone();
        block.transactions.truncate(1);
        chain.filters[height] = BlockFilter::of(&block, &chain.hashes[height]);
        TestPeer::new(&chain)
    }

    /// A peer whose filters are right, but whose filter headers are wrong from a height on.
    pub fn contradicting(chain: &TestChain, height: usize) -> TestPeer {
        let mut peer = TestPeer::new(chain);
        peer.filter_headers[height..].fill(FilterHeader::from_bytes([7; 32]));
        peer
    }

    pub fn announcement(&self) -> Message {
        Message::Inventory(self.mempool.keys().copied().map(InventoryItem::Transaction).collect())
    }

    pub fn answer(&mut self, message: &Message) -> Vec<Message> {
        if let Some((_, chain)) = self.later.take_if(|(after, _)| self.asked >= *after) {
            *self = TestPeer { asked: self.asked, ..TestPeer::new(&chain) };
        }
        self.asked += 1;
        if self.asked > self.patience {
            return Vec::new();
        }
        match message {
            Message::GetHeaders { locator, .. } => {
                let known = locator.iter().find_map(|hash| self.heights.get(hash));
                let after = self.chain.blocks.iter().skip(known.unwrap_or(&0) + 1).take(MAX_HEADERS);
                vec![Message::Headers(after.map(|block| block.header).collect::<Vec<Header>>().into())]
            }
            Message::GetFilters { start, stop, headers_only } => vec![self.filters(*start, stop, *headers_only)],
            Message::GetData(items) => self.data(items),
            Message::Transaction(transaction) => {
                if self.takes {
                    // As in a node, the newer of two payments with the same coin replaces the older.
                    let spends = |coin| transaction.inputs.iter().any(|input| input.outpoint == coin);
                    self.mempool.retain(|_, other| !other.inputs.iter().any(|input| spends(input.outpoint)));
                    self.mempool.insert(transaction.wtxid(), Transaction::clone(transaction));
                }
                Vec::new()
            }
            _ => Vec::new(),
        }
    }

    fn filters(&mut self, start: Height, stop: &BlockHash, headers_only: bool) -> Message {
        let first = start.get() as usize;
        let most = if headers_only { MAX_FILTER_HASHES } else { self.most_filters };
        let end = self.heights.get(stop).map_or(first, |stop| (stop + 1).min(first + most));
        if headers_only {
            let previous = first.checked_sub(1).map_or(FilterHeader::ZERO, |below| self.filter_headers[below]);
            let hashes = self.chain.filters[first..end].iter().map(BlockFilter::hash).collect();
            return Message::FilterHeaders { start, previous, hashes };
        }
        let mut bytes = 0;
        let fits = |filter: &&BlockFilter| {
            let is_room = bytes < FILTERS_TARGET_BYTES;
            bytes += filter.as_bytes().len();
            is_room
        };
        let filters: Vec<BlockFilter> = self.chain.filters[first..end].iter().take_while(fits).cloned().collect();
        self.filters_sent += filters.len();
        Message::Filters { start, filters }
    }

    fn data(&self, items: &[InventoryItem]) -> Vec<Message> {
        let (mut found, mut missing) = (Vec::new(), Vec::new());
        if !self.gives_blocks && items.iter().any(|item| matches!(item, InventoryItem::Block(_))) {
            return Vec::new();
        }
        for item in items {
            let message = match item {
                InventoryItem::Block(hash) => self.heights.get(hash).map(|height| {
                    let mut block = self.chain.blocks[*height].clone();
                    if self.alters_blocks {
                        block.transactions.last_mut().unwrap().outputs[0].value = Default::default();
                    }
                    Message::Block(Arc::new(block))
                }),
                InventoryItem::Transaction(wtxid) => {
                    self.mempool.get(wtxid).map(|found| Message::Transaction(Arc::new(found.clone())))
                }
                _ => None,
            };
            match message {
                Some(message) => found.push(message),
                None => missing.push(*item),
            }
        }
        if !missing.is_empty() {
            found.push(Message::NotFound(missing));
        }
        found
    }
}
