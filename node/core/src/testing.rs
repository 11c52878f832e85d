//! Trivial blocks, keys and payments, for the tests of this crate and for the simulator (feature `testing`).
//!
//! The network is like devnet: the easiest target always, so a block takes two hashes.

use std::sync::Arc;

use tally_consensus::header::VERSION_TOP_BITS;
use tally_consensus::subsidy::subsidy;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header};
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, LockHash, MerkleRoot};
use tally_primitives::keys::SecretKey;
use tally_primitives::params::{Allocation, Params};
use tally_primitives::spending::SpendingPolicy;
use tally_primitives::transaction::{Coin, Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height, Timestamp};

use crate::chain::ids::BlockIds;
use crate::chain::store::memory::MemoryStore;
use crate::chain::{Activation, BlockFate, Chain, ChainError, Rejection, StagedBlock, TipChange};
use crate::mining::BlockTemplate;
use crate::node::Node;

/// Coinbase maturity of the test network, in blocks.
pub const MATURITY: u32 = 5;
/// Number of coins that [`rich_key`] has from the start.
pub const ALLOCATIONS: u32 = 20;

/// Ticks in which a node connects a block, however large. One that is held or has halted never does.
const MAX_TICKS: usize = 1_000;

/// Devnet with a short maturity, without changes of the rules, and with [`ALLOCATIONS`] coins of 100 TALLY for [`rich_key`].
pub fn params() -> Arc<Params> {
    let (name, deployments) = ("core-test".to_owned(), Vec::new());
    let mut params = Params { name, deployments, coinbase_maturity: MATURITY, ..Params::devnet() };
    let address = Address::new(params.address_prefix.clone(), lock_of(&rich_key()));
    let allocation = Allocation { address, value: coin_value() };
    params.allocations = (0..ALLOCATIONS).map(|_| allocation.clone()).collect();
    Arc::new(params)
}

pub fn coin_value() -> Amount {
    Amount::from_notches(100 * Amount::ONE_TALLY.to_notches())
}

/// A time that is later than the time of any test block.
pub fn now() -> Timestamp {
    Timestamp::from_seconds(Params::devnet().genesis_time + 10_000_000)
}

pub fn key(number: u64) -> SecretKey {
    let mut bytes = [7; 32];
    bytes[24..].copy_from_slice(&number.to_be_bytes());
    SecretKey::from_bytes(&bytes).expect("far below the group's order")
}

pub fn rich_key() -> SecretKey {
    key(1)
}

pub fn lock_of(key: &SecretKey) -> LockHash {
    SpendingPolicy::Key(key.public_key()).hash()
}

pub fn allocations(params: &Params) -> Vec<(OutPoint, Output)> {
    outputs_of(&params.genesis().transactions[0])
}

pub fn outputs_of(transaction: &Transaction) -> Vec<(OutPoint, Output)> {
    let txid = transaction.txid();
    (0u32..).zip(&transaction.outputs).map(|(index, output)| (OutPoint { txid, index }, *output)).collect()
}

pub fn spend(params: &Params, key: &SecretKey, coins: &[(OutPoint, Output)], outputs: Vec<Output>) -> Transaction {
    let inputs = coins.iter().map(|(outpoint, _)| Input::unsigned(*outpoint, key.public_key())).collect();
    let spent: Vec<Output> = coins.iter().map(|(_, output)| *output).collect();

    let mut transaction = Transaction::new(inputs, outputs);
    transaction.sign(key, &params.genesis_hash(), &spent);
    transaction
}

/// A payment of one coin of [`rich_key`] to itself, less a fee in notches.
pub fn pay_on(params: &Params, coin: &(OutPoint, Output), fee: u64) -> Transaction {
    let value = coin.1.value.checked_sub(Amount::from_notches(fee)).expect("the fee is less than the coin");
    spend(params, &rich_key(), &[*coin], vec![Output { value, lock: coin.1.lock }])
}

/// Splits a coin of [`rich_key`] into `parts` of equal value, less a fee in notches.
pub fn split(params: &Params, coin: &(OutPoint, Output), parts: u64, fee: u64) -> Transaction {
    let value = coin.1.value.checked_sub(Amount::from_notches(fee)).expect("the fee is less than the coin");
    let part = Output { value: Amount::from_notches(value.to_notches() / parts), lock: coin.1.lock };
    spend(params, &rich_key(), &[*coin], (0..parts).map(|_| part).collect())
}

pub fn mine_template(template: &BlockTemplate, payout: LockHash, extra: &[u8]) -> Block {
    let mut block = template.block(payout, extra);
    block.header.mine().expect("the target is easy");
    block
}

/// Makes a block, honest unless told otherwise.
#[derive(Debug, Clone)]
pub struct BlockBuilder {
    params: Arc<Params>,
    prev_block: BlockHash,
    height: Height,
    time: u32,
    claim: Amount,
    payout: LockHash,
    signals: u32,
    commitment: Option<FilterCommitment>,
    extra: Vec<u8>,
    transactions: Vec<Transaction>,
}

impl BlockBuilder {
    /// A block on top of `parent`, one second later, with the full subsidy.
    pub fn on(params: &Arc<Params>, parent: &Header, parent_height: Height) -> Self {
        let height = parent_height.next();
        Self {
            prev_block: parent.hash(),
            height,
            time: parent.time + 1,
            claim: subsidy(params, height),
            payout: lock_of(&rich_key()),
            signals: 0,
            commitment: None,
            extra: Vec::new(),
            transactions: Vec::new(),
            params: params.clone(),
        }
    }

    /// Bytes that set it apart from its siblings.
    pub fn extra(mut self, number: u64) -> Self {
        self.extra = number.to_le_bytes().to_vec();
        self
    }

    /// Another time, in seconds since the Unix epoch.
    pub fn time(mut self, time: u32) -> Self {
        self.time = time;
        self
    }

    /// One more transaction, whose fee is not claimed.
    pub fn with(mut self, transaction: Transaction) -> Self {
        self.transactions.push(transaction);
        self
    }

    /// The coinbase claims this instead of the subsidy.
    pub fn claim(mut self, claim: Amount) -> Self {
        self.claim = claim;
        self
    }

    /// The miner signals with this bit that it is ready for new rules.
    pub fn signal(mut self, bit: u8) -> Self {
        self.signals |= 1 << bit;
        self
    }

    /// The coinbase says this about the filters below it.
    pub fn commit(mut self, commitment: FilterCommitment) -> Self {
        self.commitment = Some(commitment);
        self
    }

    pub fn build(self) -> Block {
        let reward = Output { value: self.claim, lock: self.payout };
        let outputs = std::iter::once(reward).chain(self.commitment.map(FilterCommitment::output));
        let coinbase = Transaction::coinbase(self.height, &self.extra, outputs.collect());
        let header = Header {
            version: VERSION_TOP_BITS | self.signals,
            prev_block: self.prev_block,
            merkle_root: MerkleRoot::ZERO,
            time: self.time,
            bits: self.params.limit,
            nonce: 0,
        };
        let transactions = std::iter::once(coinbase).chain(self.transactions).collect();
        sealed(Block { header, transactions })
    }
}

/// The block with its Merkle root and proof of work made right, whatever else is wrong with it.
pub fn sealed(mut block: Block) -> Block {
    block.mine().expect("the target is easy");
    block
}

/// What [`add_block`] did. The tip may have moved even if the block was rejected: to a lower block of its branch, say.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlockOutcome {
    pub hash: BlockHash,
    pub fate: BlockFate,
    pub changes: TipChange,
    /// Blocks that broke a rule when they were connected: this one, or others that had waited for it.
    pub rejected: Vec<Rejection>,
}

impl BlockOutcome {
    pub fn verdict(&self) -> Result<(), ChainError> {
        match (self.fate, self.rejected.iter().find(|rejection| rejection.hash == self.hash)) {
            (_, Some(Rejection { hash, error })) => Err(ChainError::Rule { hash: *hash, error: error.clone() }),
            (BlockFate::Rejected, None) => Err(ChainError::KnownInvalid { hash: self.hash }),
            _ => Ok(()),
        }
    }
}

/// Gives a block to a chain and connects it in one go. A node does the same in two steps, and other things in between.
pub fn add_block(chain: &mut Chain, block: Arc<Block>, now: Timestamp) -> Result<BlockOutcome, ChainError> {
    let ids = Arc::new(BlockIds::of(&block));
    let staged = chain.stage_block(block, ids, now)?;
    let activation = if staged.is_new { chain.activate()? } else { Activation::default() };
    Ok(chain.outcome_of(staged, activation))
}

impl Chain {
    pub fn outcome_of(&self, staged: StagedBlock, activation: Activation) -> BlockOutcome {
        let (hash, Activation { changes, rejected }) = (staged.hash, activation);
        let fate = match self.index().entry(&hash) {
            _ if !staged.is_new => BlockFate::Duplicate,
            Some(entry) if entry.is_invalid() => BlockFate::Rejected,
            _ if self.is_active(&hash) => BlockFate::Connected,
            _ => BlockFate::Stored,
        };
        BlockOutcome { hash, fate, changes, rejected }
    }
}

/// A chain on a store in memory, whose change sets are applied at once.
pub struct TestChain {
    pub chain: Chain,
    pub store: MemoryStore,
}

impl TestChain {
    pub fn new() -> Self {
        Self::open(MemoryStore::new()).expect("an empty store opens")
    }

    pub fn open(store: MemoryStore) -> Result<Self, ChainError> {
        Self::open_with(params(), store)
    }

    /// As [`TestChain::open`], by other parameters with the same genesis.
    pub fn open_with(params: Arc<Params>, store: MemoryStore) -> Result<Self, ChainError> {
        let chain = Chain::open(params, Box::new(store.clone()))?;
        let mut opened = Self { chain, store };
        opened.store_changes();
        Ok(opened)
    }

    pub fn store_changes(&mut self) {
        while let Some(changes) = self.chain.take_changes() {
            self.store.apply(changes).expect("change sets fit");
        }
        self.chain.changes_applied();
    }

    pub fn offer(&mut self, block: &Block) -> Result<BlockOutcome, ChainError> {
        let outcome = add_block(&mut self.chain, Arc::new(block.clone()), now());
        self.store_changes();
        let outcome = outcome?;
        outcome.verdict().map(|()| outcome)
    }

    pub fn next(&self) -> BlockBuilder {
        let tip = self.chain.tip();
        let header = self.chain.header(&tip.hash).expect("the tip has a header");
        BlockBuilder::on(self.chain.params(), header, tip.height)
    }

    pub fn on(&self, parent: &Block) -> BlockBuilder {
        let height = self.chain.height_of(&parent.hash()).expect("the parent is known");
        BlockBuilder::on(self.chain.params(), &parent.header, height)
    }

    /// Mines `count` empty blocks on the tip; `branch` sets them apart from others.
    pub fn mine(&mut self, count: u32, branch: u64) -> Vec<Block> {
        let mine_one = |_| {
            let block = self.next().extra(branch).build();
            self.offer(&block).expect("an honest block is accepted");
            block
        };
        (0..count).map(mine_one).collect()
    }

    pub fn block_at(&self, height: u32) -> Block {
        let hash = self.chain.block_at(Height::new(height)).expect("the chain is that high");
        Block::clone(&self.chain.block(&hash).expect("the store answers").expect("the body is stored"))
    }

    pub fn coin(&self, outpoint: &OutPoint) -> Option<Coin> {
        self.chain.coin(outpoint).expect("the store answers")
    }
}

impl Default for TestChain {
    fn default() -> Self {
        Self::new()
    }
}

/// `count` empty blocks on top of a block, which need not be known to any chain.
pub fn branch_on(params: &Arc<Params>, parent: &Header, height: Height, count: u32, branch: u64) -> Vec<Block> {
    let mut blocks: Vec<Block> = Vec::new();
    let (mut parent, mut height) = (*parent, height);
    for _ in 0..count {
        let block = BlockBuilder::on(params, &parent, height).extra(branch).build();
        (parent, height) = (block.header, height.next());
        blocks.push(block);
    }
    blocks
}

impl Node {
    /// Submits a block as the daemon does ([`Node::stage_block`]), and ticks until the node has connected it.
    pub fn submit_block(&mut self, now: Timestamp, block: Arc<Block>) -> Result<BlockFate, ChainError> {
        let staged = self.stage_block(now, block)?;
        for _ in 0..MAX_TICKS {
            if self.chain().activation_pending() {
                self.tick(now);
            }
        }
        if self.halted {
            return Err(ChainError::Inconsistent { what: "the node has halted".to_owned() });
        }
        let fate = if staged.is_new { self.fate_of(&staged.hash)? } else { Some(BlockFate::Duplicate) };
        Ok(fate.unwrap_or(BlockFate::Stored))
    }
}
