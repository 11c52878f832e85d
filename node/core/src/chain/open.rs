//! Opens the chain of a store, a new one or that of an earlier run.

use std::sync::{Arc, Mutex};

use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::Height;

use crate::chain::active::ActiveChain;
use crate::chain::candidates::Candidates;
use crate::chain::catching_up::CatchingUp;
use crate::chain::coins::{CoinsCache, change_coin};
use crate::chain::filter_reader::MadeFilters;
use crate::chain::index::BlockIndex;
use crate::chain::repair::Damage;
use crate::chain::signatures::Verification;
use crate::chain::store::{BlockStatus, BlockUndo, ChainStore, CoinChanges};
use crate::chain::witnesses::Witnesses;
use crate::chain::writes::Writes;
use crate::chain::{Activation, Chain, ChainError};
use crate::input::{Recent, WallClock};

/// Coin operations on opening. If a crash has left more to do, the running node does the rest, and answers in between.
const OPENING_BUDGET: usize = 20_000;

impl Chain {
    /// Opens the chain of a store. If the store has no coins yet, genesis is connected, and leaves as the first change
    /// set. (Such a store may have blocks, if it has lost everything else.)
    ///
    /// After a crash some blocks may be stored and not connected. They are connected here if they are few and need no
    /// signatures checked. Otherwise they wait for [`Chain::activate`].
    pub fn open(params: Arc<Params>, store: Box<dyn ChainStore>) -> Result<Self, ChainError> {
        Self::open_with(params, store, Verification::default())
    }

    /// As [`Chain::open`], with a choice of how signatures are verified.
    pub fn open_with(
        params: Arc<Params>,
        store: Box<dyn ChainStore>,
        verification: Verification,
    ) -> Result<Self, ChainError> {
        let genesis = params.genesis();
        let index = BlockIndex::new(genesis.header);
        let mut chain = Self {
            params,
            genesis: genesis.hash(),
            active: ActiveChain::up_to(&index, index.genesis()),
            index,
            candidates: Candidates::new(),
            witnesses: Witnesses::new(verification),
            store,
            coins: CoinsCache::default(),
            writes: Writes::default(),
            damage: Damage::default(),
            ids: Recent::default(),
            filters: MadeFilters::default(),
            window_statuses: Mutex::default(),
            commitments: Mutex::default(),
            signal_watch: Mutex::default(),
            catching_up: CatchingUp::default(),
            clock: WallClock::default(),
            pauses_seconds: 0,
            is_held: Arc::default(),
        };

        chain.load_index()?;
        match chain.store.tip()? {
            None => chain.connect_genesis(genesis)?,
            Some(tip) => chain.load_tip(tip)?,
        }
        chain.candidates.restore_order(&mut chain.index, &chain.active, &*chain.store)?;
        chain.rebuild_candidates();

        // Signatures take their time, and the node wants to answer soon.
        if chain.next_to_verify().is_none() {
            chain.activate_within(OPENING_BUDGET, chain.tip_id())?;
        }
        Ok(chain)
    }

    /// As [`Chain::activate`], in shorter steps, for a caller that stores the changes in between.
    pub fn connect_stored(&mut self) -> Result<Activation, ChainError> {
        self.activate_within(OPENING_BUDGET, self.tip_id())
    }

    /// Genesis is valid by definition. Its outputs can be spent at once, so they are not marked as coinbase coins.
    fn connect_genesis(&mut self, genesis: Block) -> Result<(), ChainError> {
        let mut coins = CoinChanges::default();
        for transaction in &genesis.transactions {
            let txid = transaction.txid();
            for (index, output) in (0u32..).zip(&transaction.outputs) {
                let coin = Coin { output: *output, height: Height::GENESIS, coinbase: false };
                change_coin(&mut coins, OutPoint { txid, index }, None, Some(coin));
            }
        }
        self.coins.apply(&coins);
        if self.store.block(&self.genesis)?.is_none() {
            self.writes.add_body(self.genesis, Arc::new(genesis));
        }
        self.writes.add_undo(self.genesis, Arc::new(BlockUndo::default()));
        self.writes.touch(self.index.genesis());
        self.writes.connected(self.genesis);
        self.seal();
        Ok(())
    }

    fn load_index(&mut self) -> Result<(), ChainError> {
        let mut records = self.store.index()?;
        records.sort_by_key(|record| record.height);
        // Genesis is known anyway, and its record may be lost.
        let (first, rest) = records.split_at(records.partition_point(|record| record.height == Height::GENESIS));
        let found = first.iter().map(|record| record.header.hash()).find(|hash| *hash != self.genesis);
        if let Some(found) = found {
            return Err(ChainError::WrongGenesis { expected: self.genesis, found });
        }
        self.index.load(rest).map_err(|hash| inconsistent(&format!("block {hash} does not fit into its index")))
    }

    fn load_tip(&mut self, tip: BlockHash) -> Result<(), ChainError> {
        let id = self.index.find(&tip).ok_or_else(|| inconsistent("its tip is not in its block index"))?;
        let entry = self.index.get(id);
        if !entry.linked || entry.status != BlockStatus::Connected {
            return Err(inconsistent("its tip was never connected"));
        }

        self.active = ActiveChain::up_to(&self.index, id);
        self.writes = Writes::after(self.store.coin_stats()?);
        Ok(())
    }
}

fn inconsistent(what: &str) -> ChainError {
    ChainError::Inconsistent { what: what.to_owned() }
}
