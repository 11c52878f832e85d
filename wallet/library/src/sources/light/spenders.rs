//! Finds the transactions that have spent other people's coins. That shows whether a payment to this wallet was double-spent.
//!
//! A filter has the locks of all coins that its block spends. A false filter can hide a double spend, and then an order waits longer. No peer can
//! invent one, because each block is checked against its header.

use tally_primitives::filter::{BlockFilter, FilterKey};
use tally_primitives::hash::LockHash;
use tally_primitives::transaction::{Input, Transaction};
use tally_primitives::units::Height;
use tally_wallet_core::ledger::spends_any;
use tally_wire::limits::MAX_FILTERS;
use tally_wire::{InventoryItem, Message};

use super::PeerFault;
use super::chain::HeaderChain;
use super::sync::{Outside, checked_filter};

/// The locks may be those of a miner, which are in every block.
const MAX_BLOCKS: usize = 1_000;

pub struct Spender {
    pub transaction: Transaction,
    pub height: Height,
}

pub(super) struct Search<'a> {
    pub outside: &'a mut dyn Outside,
    pub peer: usize,
    pub chain: &'a HeaderChain,
    pub inputs: &'a [Input],
}

impl Search<'_> {
    /// Searches from the height `next` to the tip.
    pub fn run(mut self, mut next: Height) -> Result<Vec<Spender>, PeerFault> {
        let locks: Vec<LockHash> = self.inputs.iter().map(|input| input.witness.policy.hash()).collect();
        let mut spenders = Vec::new();
        let mut blocks = 0;

        while next <= self.chain.height() && blocks < MAX_BLOCKS {
            for filter in self.filters_from(next)? {
                let Some(hash) = self.chain.hash_at(next).filter(|_| blocks < MAX_BLOCKS) else { break };
                let items = filter.items().map_err(|source| PeerFault::BadFilter { height: next, source })?;
                let key = FilterKey::new(&hash);

                if locks.iter().any(|lock| items.may_contain(&key, lock.as_bytes())) {
                    spenders.extend(self.spenders_at(next)?);
                    blocks += 1;
                }
                next = next.next();
            }
        }
        Ok(spenders)
    }

    /// Returns at least one filter.
    fn filters_from(&mut self, start: Height) -> Result<Vec<BlockFilter>, PeerFault> {
        let last = start.saturating_add(u32::try_from(MAX_FILTERS - 1).unwrap_or(0));
        let stop = self.chain.hash_at(last).unwrap_or(self.chain.tip());
        self.outside.ask(self.peer, vec![Message::GetFilters { start, stop, headers_only: false }])?;

        loop {
            match self.outside.hear(self.peer)? {
                Message::Filters { filters, .. } if filters.is_empty() => {
                    return Err(PeerFault::FiltersMissing { height: start });
                }
                Message::Filters { start: first, filters } if first == start => return Ok(filters),
                _ => {}
            }
        }
    }

    fn spenders_at(&mut self, height: Height) -> Result<Vec<Spender>, PeerFault> {
        let hash = self.chain.hash_at(height).unwrap_or_default();
        self.outside.ask(self.peer, vec![Message::GetData(vec![InventoryItem::Block(hash)])])?;

        let block = loop {
            match self.outside.hear(self.peer)? {
                Message::Block(block) if block.hash() == hash => break block,
                Message::NotFound(_) => return Err(PeerFault::BlockWithheld { height }),
                _ => {}
            }
        };
        checked_filter(height, &hash, &block)?;

        let found = block.transactions.iter().filter(|transaction| spends_any(transaction, self.inputs));
        Ok(found.map(|transaction| Spender { transaction: transaction.clone(), height }).collect())
    }
}
