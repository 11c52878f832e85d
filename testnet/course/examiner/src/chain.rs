//! Blocks and payments as the examiner needs them: right ones, and such that break exactly one rule.
//!
//! All coins belong to one key, and the genesis block of the network pays a hundred of them, so that payments need no
//! mined blocks.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use tally_consensus::difficulty::next_bits;
use tally_consensus::header::{VERSION_TOP_BITS, median_time_past};
use tally_consensus::subsidy::subsidy;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::{BlockHash, LockHash, MerkleRoot, sha256};
use tally_primitives::keys::SecretKey;
use tally_primitives::params::{Allocation, Params};
use tally_primitives::pow::{CompactTarget, Work};
use tally_primitives::spending::{Preimage, SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};

/// Coins in the genesis block, and what each is worth.
const COINS: usize = 100;
pub const COIN: Amount = Amount::from_notches(1_000 * Amount::ONE_TALLY.to_notches());

/// The chain begins this long ago, so that thousands of blocks fit in at the network's pace.
const HISTORY_SECONDS: u32 = 8 * 60 * 60;

/// Answers every `Preimage` that the examiner asks for.
const SECRET: Preimage = Preimage::from_bytes([7; 32]);

/// Seconds since 1970.
pub fn now() -> u32 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u32::try_from(since.as_secs()).unwrap_or(u32::MAX)
}

fn key() -> SecretKey {
    SecretKey::from_bytes(&sha256(b"the key of the examiner")).expect("it is in range")
}

/// Satisfied by a signature of the examiner.
pub fn signed() -> SpendingPolicy {
    SpendingPolicy::Key(key().public_key())
}

pub fn secret() -> SpendingPolicy {
    SpendingPolicy::Preimage(SECRET.hash())
}

/// A network with quick rules: two hashes for a block, coinbases that mature after three blocks, and a halving every
/// thirty.
///
/// # Panics
/// Never: the prefix is a good one.
pub fn network(now: u32) -> Params {
    let address_prefix = "xtally".parse().expect("a prefix");
    let address = Address::new(Clone::clone(&address_prefix), signed().hash());
    Params {
        name: "exam".to_owned(),
        address_prefix,
        magic: 0x7a15_9740,
        spacing_seconds: 10,
        half_life_seconds: Some(600),
        limit: CompactTarget::from_bits(0x207f_ffff),
        coinbase_maturity: 3,
        halving_interval: 30,
        genesis_time: now - HISTORY_SECONDS - 60,
        genesis_message: "Write your own node".to_owned(),
        allocations: vec![Allocation { address, value: COIN }; COINS],
        // A student need not know how rules change.
        deployments: Vec::new(),
        ..Params::devnet()
    }
}

/// The same with a constant target of 65,536 hashes: a second of work for a slow language.
pub fn network_to_mine(now: u32) -> Params {
    Params { half_life_seconds: None, limit: CompactTarget::from_bits(0x1f00_ffff), ..network(now) }
}

/// A coin, with the policy as it will be revealed.
#[derive(Clone, Debug)]
pub struct Coin {
    pub outpoint: OutPoint,
    pub output: Output,
    pub policy: SpendingPolicy,
}

/// The coin that an output of a payment makes.
pub fn coin_of(payment: &Transaction, index: usize, policy: SpendingPolicy) -> Coin {
    let position = u32::try_from(index).expect("payments are short");
    Coin { outpoint: OutPoint { txid: payment.txid(), index: position }, output: payment.outputs[index], policy }
}

pub fn output(value: Amount, policy: &SpendingPolicy) -> Output {
    Output { value, lock: policy.hash() }
}

/// `amount` less `fee` notches.
pub fn less(amount: Amount, fee: u64) -> Amount {
    Amount::from_notches(amount.to_notches() - fee)
}

/// A chain from genesis to one tip. A clone can grow into another branch.
#[derive(Clone, Debug)]
pub struct Chain {
    pub params: Arc<Params>,
    blocks: Vec<Arc<Block>>,
    /// Makes each coinbase another one, so that no two blocks are the same.
    salt: Arc<AtomicU64>,
}

impl Chain {
    pub fn new(params: Arc<Params>, seed: u64) -> Chain {
        let genesis = Arc::new(params.genesis());
        Chain { params, blocks: vec![genesis], salt: Arc::new(AtomicU64::new(seed)) }
    }

    pub fn height(&self) -> Height {
        Height::new(u32::try_from(self.blocks.len() - 1).expect("chains of an examination are short"))
    }

    pub fn tip(&self) -> BlockHash {
        self.last().hash()
    }

    fn last(&self) -> &Header {
        &self.blocks.last().expect("genesis is always there").header
    }

    pub fn genesis(&self) -> BlockHash {
        self.blocks[0].hash()
    }

    pub fn blocks(&self) -> &[Arc<Block>] {
        &self.blocks
    }

    pub fn work(&self) -> Work {
        self.blocks.iter().filter_map(|block| block.header.bits.to_target().ok()).map(|target| target.work()).sum()
    }

    /// The chain up to a height.
    pub fn up_to(&self, height: u32) -> Chain {
        Chain { blocks: self.blocks[..=height as usize].to_vec(), ..self.clone() }
    }

    /// The chain with one more block, which may be a wrong one.
    pub fn with(&self, block: Block) -> Chain {
        let mut longer = self.clone();
        longer.blocks.push(Arc::new(block));
        longer
    }

    /// The chain with that many more blocks, each a spacing after the one before.
    pub fn grown(&self, blocks: u32) -> Chain {
        self.grown_every(self.params.spacing_seconds, blocks)
    }

    pub fn grown_every(&self, seconds: u32, blocks: u32) -> Chain {
        (0..blocks).fold(self.clone(), |chain, _| {
            let is_first = chain.blocks.len() == 1;
            let next = chain.header_with(|header| {
                if !is_first {
                    header.time = chain.last().time + seconds;
                }
            });
            chain.with(next)
        })
    }

    /// The genesis block's coin of this number.
    pub fn allocation(&self, index: usize) -> Coin {
        coin_of(&self.blocks[0].transactions[0], index, signed())
    }

    /// A right payment of all coins of the genesis block that a wrong block names.
    pub fn pay_rightly(&self, wrong: &Block) -> Option<Transaction> {
        let inputs = wrong.transactions.iter().flat_map(|transaction| &transaction.inputs);
        let named: BTreeSet<OutPoint> = inputs.map(|input| input.outpoint).collect();
        let coins = (0..self.blocks[0].transactions[0].outputs.len()).map(|index| self.allocation(index));
        let coins: Vec<Coin> = coins.filter(|coin| named.contains(&coin.outpoint)).collect();
        (!coins.is_empty()).then(|| self.pay(&coins, vec![output(less(COIN, 3), &signed())]))
    }

    /// The coin that the block at this height made for its miner.
    pub fn reward(&self, height: u32) -> Coin {
        coin_of(&self.blocks[height as usize].transactions[0], 0, signed())
    }

    pub fn median_time(&self) -> u32 {
        let times: Vec<u32> = self.blocks.iter().rev().take(11).map(|block| block.header.time).collect();
        median_time_past(&times)
    }

    fn bits(&self) -> CompactTarget {
        let anchor = self.blocks.get(1).map(|block| block.header.time);
        next_bits(&self.params, self.height().next(), self.last().time, anchor)
    }

    /// The next block with these payments.
    pub fn block(&self, payments: Vec<Transaction>) -> Block {
        self.build(payments, |_| {}, |_| {})
    }

    /// The next block with other transactions than a miner would put into it. Its root fits them.
    pub fn block_with(&self, payments: Vec<Transaction>, change: impl FnOnce(&mut Vec<Transaction>)) -> Block {
        self.build(payments, change, |_| {})
    }

    /// The next block, empty, with another header. It has the work that its bits ask for.
    pub fn header_with(&self, change: impl FnOnce(&mut Header)) -> Block {
        self.build(Vec::new(), |_| {}, change)
    }

    fn build(
        &self,
        payments: Vec<Transaction>,
        change: impl FnOnce(&mut Vec<Transaction>),
        change_header: impl FnOnce(&mut Header),
    ) -> Block {
        let height = self.height().next();
        let reward = output(subsidy(&self.params, height), &signed());
        let salt = self.salt.fetch_add(1, Ordering::Relaxed).to_le_bytes();
        let mut transactions = vec![Transaction::coinbase(height, &salt, vec![reward])];
        transactions.extend(payments);
        change(&mut transactions);
        let start = self.params.genesis_time + 60;
        let header = Header {
            version: VERSION_TOP_BITS,
            prev_block: self.tip(),
            merkle_root: MerkleRoot::ZERO,
            time: (self.last().time + self.params.spacing_seconds).max(start),
            bits: self.bits(),
            nonce: 0,
        };
        let mut block = Block { header, transactions };
        block.header.merkle_root = block.merkle_root();
        change_header(&mut block.header);
        self.search(&mut block.header, true);
        block
    }

    /// Searches a nonce with which the header has its work, or one with which it does not. Where the bits stand for no
    /// target of this network, the easiest one counts.
    pub fn search(&self, header: &mut Header, good: bool) {
        let limit = self.params.target_limit();
        let target = header.bits.to_target().ok().filter(|target| *target <= limit).unwrap_or(limit);
        header.find_nonce(|hash| target.is_met_by(hash) == good).expect("the target is easy");
    }

    /// A payment that spends all of the coins, signed by the examiner.
    pub fn pay(&self, coins: &[Coin], outputs: Vec<Output>) -> Transaction {
        self.pay_with(coins, outputs, |_| {})
    }

    /// The same, with a change that the signatures cover.
    pub fn pay_with(&self, coins: &[Coin], outputs: Vec<Output>, change: impl FnOnce(&mut Transaction)) -> Transaction {
        let witness = |coin: &Coin| Witness { policy: coin.policy.clone(), signatures: vec![], preimages: vec![] };
        let inputs = coins.iter().map(|coin| Input { outpoint: coin.outpoint, witness: witness(coin) }).collect();
        let mut payment = Transaction { version: CURRENT_VERSION, inputs, outputs, memo: Vec::new() };
        change(&mut payment);
        let spent: Vec<Output> = coins.iter().map(|coin| coin.output).collect();
        let message = payment.sighash(&self.genesis(), &spent);
        let key = key();
        for input in &mut payment.inputs {
            let Witness { policy, signatures, preimages } = &mut input.witness;
            satisfy(policy, &mut || signatures.push(key.sign(&message)), &mut || preimages.push(SECRET));
        }
        payment
    }
}

/// Walks through a policy, depth first, and adds a signature or the secret wherever one is asked for.
fn satisfy(policy: &SpendingPolicy, sign: &mut impl FnMut(), reveal: &mut impl FnMut()) {
    match policy {
        SpendingPolicy::Key(_) => sign(),
        SpendingPolicy::Preimage(_) => reveal(),
        SpendingPolicy::Threshold { of, .. } => of.iter().for_each(|child| satisfy(child, sign, reveal)),
        SpendingPolicy::After(_) | SpendingPolicy::Older(_) | SpendingPolicy::Opaque(_) => {}
    }
}

/// A branch that stays hidden.
pub fn hidden(text: &str) -> SpendingPolicy {
    SpendingPolicy::Opaque(LockHash::from_bytes(sha256(text.as_bytes())))
}
