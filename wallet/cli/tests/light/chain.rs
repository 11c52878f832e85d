//! Chains for tests: real headers with real work at the easiest target, and arbitrary transactions.

use tally_consensus::difficulty::next_bits;
use tally_consensus::header::VERSION_TOP_BITS;
use tally_primitives::block::{Block, Header};
use tally_primitives::deployment::{Deployment, RuleChange};
use tally_primitives::filter::BlockFilter;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, FilterHeader, LockHash, MerkleRoot};
use tally_primitives::params::Params;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};

/// The difficulty adjusts, so it has to be checked, but stays at its limit while blocks come in time.
pub fn params() -> Params {
    Params {
        name: "play".to_owned(),
        spacing_seconds: 60,
        half_life_seconds: Some(3600),
        genesis_message: "play".to_owned(),
        // Long enough ago that the longest chain of a benchmark does not reach the present.
        genesis_time: 1_700_000_000,
        deployments: vec![Deployment {
            name: RuleChange::FilterCommitments,
            bit: 0,
            start: Height::GENESIS,
            end: Height::new(1_000_000),
            threshold: 8,
            window: 10,
        }],
        ..Params::devnet()
    }
}

/// The first block under BLK-07, if all miners signal.
pub const ACTIVE_SINCE: usize = 20;

#[derive(Clone)]
pub struct TestChain {
    pub params: Params,
    /// Whether miners signal new rules, and commit to filters.
    pub is_upgraded: bool,
    pub blocks: Vec<Block>,
    pub hashes: Vec<BlockHash>,
    pub filters: Vec<BlockFilter>,
}

pub fn output(lock: LockHash, notches: u64) -> Output {
    Output { value: Amount::from_notches(notches), lock }
}

/// A transaction that spends coins under policies. Nobody checks its signatures here.
pub fn spend(coins: &[(OutPoint, SpendingPolicy)], outputs: Vec<Output>) -> Transaction {
    let input = |(outpoint, policy): &(OutPoint, SpendingPolicy)| Input {
        outpoint: *outpoint,
        witness: Witness { policy: policy.clone(), signatures: Vec::new(), preimages: Vec::new() },
    };
    Transaction { version: 1, inputs: coins.iter().map(input).collect(), outputs, memo: Vec::new() }
}

/// A payment by a stranger. Each number gives another one.
pub fn from_stranger(number: u32, outputs: Vec<Output>) -> Transaction {
    let outpoint = OutPoint { txid: tally_primitives::hash::Txid::from_bytes([0xee; 32]), index: number };
    spend(&[(outpoint, SpendingPolicy::After(Height::new(number)))], outputs)
}

impl TestChain {
    pub fn new() -> TestChain {
        TestChain::of(params())
    }

    pub fn of(params: Params) -> TestChain {
        let genesis = params.genesis();
        let hash = genesis.hash();
        let filters = vec![BlockFilter::of(&genesis, &hash)];
        TestChain { params, is_upgraded: false, blocks: vec![genesis], hashes: vec![hash], filters }
    }

    pub fn height(&self) -> u32 {
        u32::try_from(self.blocks.len()).unwrap() - 1
    }

    /// Mines a block with these transactions, `seconds` after the last one.
    pub fn mine_after(&mut self, seconds: u32, transactions: Vec<Transaction>) -> &mut TestChain {
        let height = Height::new(self.height()).next();
        let parent = self.blocks.last().unwrap().header;
        let anchor_time = self.blocks.get(1).map(|block| block.header.time);
        let stranger = LockHash::from_bytes([0x55; 32]);
        let commitment = self.commitment().map(FilterCommitment::output);
        let outputs = std::iter::once(output(stranger, 5_000_000_000)).chain(commitment);
        let coinbase = Transaction::coinbase(height, &[], outputs.collect());
        let transactions: Vec<Transaction> = std::iter::once(coinbase).chain(transactions).collect();
        let header = Header {
            version: VERSION_TOP_BITS | u32::from(self.is_upgraded),
            prev_block: *self.hashes.last().unwrap(),
            merkle_root: MerkleRoot::ZERO,
            time: parent.time + seconds,
            bits: next_bits(&self.params, height, parent.time, anchor_time),
            nonce: 0,
        };
        let mut block = Block { header, transactions };
        block.header.merkle_root = block.merkle_root();
        self.push(block);
        self
    }

    /// The filter commitment of the next block, if its miner writes one. The rule is active from [`ACTIVE_SINCE`].
    fn commitment(&self) -> Option<FilterCommitment> {
        // Hashing all filters for each block would take the benchmark hours.
        if !self.is_upgraded {
            return None;
        }

        let below = self.filters.get(ACTIVE_SINCE - 1..)?;
        below.iter().fold(None, |previous, filter| Some(FilterCommitment::after(previous, &filter.hash())))
    }

    /// Does the work for a block, and adds it.
    pub fn push(&mut self, mut block: Block) {
        block.header.mine().expect("the target is easy");
        let hash = block.header.hash();
        self.filters.push(BlockFilter::of(&block, &hash));
        self.hashes.push(hash);
        self.blocks.push(block);
    }

    pub fn mine(&mut self, transactions: Vec<Transaction>) -> &mut TestChain {
        self.mine_after(60, transactions)
    }

    pub fn mine_empty(&mut self, count: u32) -> &mut TestChain {
        for _ in 0..count {
            self.mine(Vec::new());
        }
        self
    }

    /// The chain up to a height, to continue on another branch.
    pub fn upto(&self, height: usize) -> TestChain {
        let mut fork = self.clone();
        fork.blocks.truncate(height + 1);
        fork.hashes.truncate(height + 1);
        fork.filters.truncate(height + 1);
        fork
    }

    /// The filter headers, one for each block.
    pub fn filter_headers(&self) -> Vec<FilterHeader> {
        let mut previous = FilterHeader::ZERO;
        let next = |filter: &BlockFilter| {
            previous = filter.hash().header(&previous);
            previous
        };
        self.filters.iter().map(next).collect()
    }
}
