//! Reads the filters of the active chain, and makes the last few if the store has not made them yet.

use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, FilterHeader};
use tally_primitives::units::Height;

use crate::chain::active::ActiveChain;
use crate::chain::filters::{FilterRecord, MAX_FILTERS_MADE};
use crate::chain::index::BlockIndex;
use crate::chain::store::{ChainStore, StoreError};
use crate::chain::writes::Writes;
use crate::input::Recent;

/// Filters that the chain remembers, since the next requests need the same ones: also those of a replaced branch.
const MAX_FILTERS_REMEMBERED: usize = 2 * MAX_FILTERS_MADE as usize;

/// Filters that the store had not made when somebody asked for them.
#[derive(Default)]
pub(super) struct MadeFilters {
    recent: Recent<BlockHash, MAX_FILTERS_REMEMBERED, BlockFilter>,
    count: u64,
}

impl MadeFilters {
    pub fn count(&self) -> u64 {
        self.count
    }
}

/// Answers one request: from the store's filters, and where they end, from the blocks.
pub(super) struct FilterReader<'a> {
    pub made: &'a mut MadeFilters,
    pub index: &'a BlockIndex,
    pub active: &'a ActiveChain,
    pub writes: &'a Writes,
    pub store: &'a dyn ChainStore,
}

impl FilterReader<'_> {
    pub fn records(&mut self, from: Height, to: Height) -> Result<Vec<FilterRecord>, StoreError> {
        // Begin a little lower: each record builds on the one before.
        let lowest = from.get().saturating_sub(MAX_FILTERS_MADE);
        let count = to.get().saturating_sub(lowest).saturating_add(1);
        let mut records =
            self.store.filter_records(Height::new(lowest), usize::try_from(count).unwrap_or(usize::MAX))?;

        let active = |(height, record): (u32, &FilterRecord)| self.block_at(Height::new(height)) == Some(record.block);
        // After a reorganisation the store still has those of the other branch.
        let good = (lowest..).zip(&records).take_while(|pair| active(*pair)).count();
        records.truncate(good);

        let mut previous = match records.last() {
            Some(last) => last.header,
            None if lowest == 0 => FilterHeader::ZERO,
            None => return Ok(Vec::new()),
        };
        let next = lowest.saturating_add(u32::try_from(good).unwrap_or(u32::MAX));
        for height in (next..=to.get()).take(MAX_FILTERS_MADE as usize) {
            let Some((block, filter)) = self.make_filter(Height::new(height))? else {
                break;
            };
            let record = FilterRecord::new(block, &filter, &previous);
            previous = record.header;
            records.push(record);
        }

        let below = usize::try_from(from.get() - lowest).unwrap_or(usize::MAX);
        Ok(records.into_iter().skip(below).collect())
    }

    pub fn filters(&mut self, from: Height, to: Height, target_bytes: usize) -> Result<Vec<BlockFilter>, StoreError> {
        let records = self.records(from, to)?;
        let stored = self.store.filters_from(from, records.len(), target_bytes)?;
        // A store that makes filters on another thread may have replaced some since.
        let known = records.iter().zip(stored).take_while(|(record, (hash, _))| record.hash == *hash);
        let mut filters: Vec<BlockFilter> = known.map(|(_, (_, filter))| filter).collect();

        let mut bytes: usize = filters.iter().map(|filter| filter.as_bytes().len()).sum();
        let heights = (from.get()..).take(records.len()).skip(filters.len());
        for height in heights.take(MAX_FILTERS_MADE as usize) {
            if bytes >= target_bytes {
                break;
            }
            let Some((_, filter)) = self.make_filter(Height::new(height))? else {
                break;
            };
            bytes += filter.as_bytes().len();
            filters.push(filter);
        }
        Ok(filters)
    }

    fn block_at(&self, height: Height) -> Option<BlockHash> {
        self.active.at(height).map(|id| self.index.get(id).hash)
    }

    fn make_filter(&mut self, height: Height) -> Result<Option<(BlockHash, BlockFilter)>, StoreError> {
        let Some(hash) = self.block_at(height) else {
            return Ok(None);
        };
        if let Some(filter) = self.made.recent.get(&hash) {
            return Ok(Some((hash, filter.clone())));
        }

        let Some(block) = self.writes.read_body(self.store, &hash)? else {
            return Ok(None);
        };
        let filter = BlockFilter::of(&block, &hash);
        self.made.recent.put(hash, filter.clone());
        self.made.count += 1;
        Ok(Some((hash, filter)))
    }
}
