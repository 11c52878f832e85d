//! The chain for Bitcoin Core, on its regtest network. Headers, Merkle trees and BIP 340 signatures are the same as ours; transactions are not.
//!
//! Each coin is locked by a bare Taproot key (BIP 341), so that Core verifies exactly one Schnorr signature for each input, as our nodes do.

use std::collections::BTreeMap;

use tally_benches::payments::{Coin, MINER, Payment};
use tally_benches::tools::Failure;
use tally_node_core::testing;
use tally_primitives::block::Header;
use tally_primitives::hash::{BlockHash, HashTag, SigHash, Txid, Wtxid, sha256, sha256d};
use tally_primitives::merkle;
use tally_primitives::pow::CompactTarget;
use tally_primitives::transaction::OutPoint;

use crate::ledger::{GENESIS_TIME, Ledger};
use crate::plan::{self, Plan};

/// The hash of the genesis block.
pub const GENESIS: &str = "0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206";

/// The easiest target, which every block of the network has.
pub const TARGET: CompactTarget = CompactTarget::from_bits(0x207f_ffff);

const BLOCK_VERSION: u32 = 0x2000_0000;
const TRANSACTION_VERSION: u32 = 2;
const SEQUENCE: u32 = u32::MAX;
const LOCK_TIME: u32 = 0;

/// An empty list of inputs tells older software that witnesses follow (BIP 144).
const WITNESS_MARKER: [u8; 2] = [0, 1];

const OP_0: u8 = 0x00;
const OP_1: u8 = 0x51;
const PUSH_32: u8 = 0x20;

/// The beginning of the output that commits to the witnesses of a block (BIP 141).
const COMMITMENT: [u8; 6] = [0x6a, 0x24, 0xaa, 0x21, 0xa9, 0xed];

/// What the coinbase has as its witness. The commitment includes it.
const RESERVED: [u8; 32] = [0; 32];

static TAP_SIGHASH: HashTag = HashTag::new("TapSighash");

/// An input whose witness has one item.
#[derive(Clone)]
struct Input {
    outpoint: OutPoint,
    script: Vec<u8>,
    witness: Vec<u8>,
}

#[derive(Clone)]
struct Output {
    value: u64,
    script: Vec<u8>,
}

#[derive(Clone)]
pub struct Transaction {
    inputs: Vec<Input>,
    outputs: Vec<Output>,
}

/// Appends a number as the length of a list.
fn push_count(bytes: &mut Vec<u8>, count: usize) {
    match (u8::try_from(count), u16::try_from(count)) {
        (Ok(small @ 0..0xfd), _) => bytes.push(small),
        (_, Ok(middle)) => {
            bytes.push(0xfd);
            bytes.extend(middle.to_le_bytes());
        }
        _ => {
            bytes.push(0xfe);
            bytes.extend(u32::try_from(count).unwrap_or(u32::MAX).to_le_bytes());
        }
    }
}

fn push_with_length(bytes: &mut Vec<u8>, item: &[u8]) {
    push_count(bytes, item.len());
    bytes.extend(item);
}

fn push_outpoint(bytes: &mut Vec<u8>, outpoint: &OutPoint) {
    bytes.extend(outpoint.txid.as_bytes());
    bytes.extend(outpoint.index.to_le_bytes());
}

fn push_output(bytes: &mut Vec<u8>, output: &Output) {
    bytes.extend(output.value.to_le_bytes());
    push_with_length(bytes, &output.script);
}

impl Transaction {
    fn encode(&self, with_witnesses: bool) -> Vec<u8> {
        let mut bytes = TRANSACTION_VERSION.to_le_bytes().to_vec();
        if with_witnesses {
            bytes.extend(WITNESS_MARKER);
        }
        push_count(&mut bytes, self.inputs.len());
        for input in &self.inputs {
            push_outpoint(&mut bytes, &input.outpoint);
            push_with_length(&mut bytes, &input.script);
            bytes.extend(SEQUENCE.to_le_bytes());
        }
        push_count(&mut bytes, self.outputs.len());
        self.outputs.iter().for_each(|output| push_output(&mut bytes, output));
        if with_witnesses {
            for input in &self.inputs {
                push_count(&mut bytes, 1);
                push_with_length(&mut bytes, &input.witness);
            }
        }
        bytes.extend(LOCK_TIME.to_le_bytes());
        bytes
    }

    fn txid(&self) -> Txid {
        Txid::from_bytes(sha256d(&self.encode(false)))
    }

    /// What the key of each input signs: BIP 341 for a key path, with the default type and without an annex.
    fn sighashes(&self, spent: &[Output]) -> Vec<SigHash> {
        let (mut outpoints, mut values, mut scripts) = (Vec::new(), Vec::new(), Vec::new());
        self.inputs.iter().for_each(|input| push_outpoint(&mut outpoints, &input.outpoint));
        for output in spent {
            values.extend(output.value.to_le_bytes());
            push_with_length(&mut scripts, &output.script);
        }
        let sequences = SEQUENCE.to_le_bytes().repeat(self.inputs.len());
        let mut outputs = Vec::new();
        self.outputs.iter().for_each(|output| push_output(&mut outputs, output));
        // The epoch, the type of the hash, version and lock time.
        let mut common = vec![0, 0];
        common.extend(TRANSACTION_VERSION.to_le_bytes());
        common.extend(LOCK_TIME.to_le_bytes());
        for part in [outpoints, values, scripts, sequences, outputs] {
            common.extend(sha256(&part));
        }
        // The type of the spend, before each input's number.
        common.push(0);
        let hash = |index: u32| SigHash::from_bytes(TAP_SIGHASH.hash(&[&common, &index.to_le_bytes()]));
        (0..).take(self.inputs.len()).map(hash).collect()
    }
}

fn output(coin: &Coin) -> Output {
    let mut script = vec![OP_1, PUSH_32];
    script.extend(testing::key(coin.key).public_key().as_bytes());
    Output { value: coin.value, script }
}

/// The script that begins with the block's height (BIP 34). Scripts have their own numbers: short ones are opcodes, and the highest bit is a sign.
pub fn height_script(height: u32) -> Vec<u8> {
    if let Ok(small @ 1..=16) = u8::try_from(height) {
        // A coinbase's script has at least two bytes.
        return vec![OP_1 + small - 1, OP_0];
    }
    let used = 4 - height.leading_zeros() as usize / 8;
    let mut number = height.to_le_bytes()[..used].to_vec();
    if number.last().is_some_and(|last| last & 0x80 != 0) {
        number.push(0);
    }
    let mut script = Vec::new();
    push_with_length(&mut script, &number);
    script
}

fn coinbase(height: u32, claim: u64, rest: &[Transaction]) -> Transaction {
    // The coinbase cannot commit to itself.
    let mut ids = vec![Wtxid::ZERO];
    ids.extend(rest.iter().map(|transaction| Wtxid::from_bytes(sha256d(&transaction.encode(true)))));
    let mut script = COMMITMENT.to_vec();
    script.extend(sha256d(&[*merkle::root(&ids).as_bytes(), RESERVED].concat()));
    let nothing = OutPoint { txid: Txid::ZERO, index: u32::MAX };
    Transaction {
        inputs: vec![Input { outpoint: nothing, script: height_script(height), witness: RESERVED.to_vec() }],
        outputs: vec![output(&Coin { key: MINER, value: claim }), Output { value: 0, script }],
    }
}

#[derive(Clone)]
pub struct Bitcoin {
    tip: BlockHash,
    height: u32,
    /// Where the coins of the plan are.
    places: BTreeMap<usize, OutPoint>,
}

impl Bitcoin {
    pub fn new() -> Result<Bitcoin, Failure> {
        Ok(Bitcoin { tip: GENESIS.parse()?, height: 0, places: BTreeMap::new() })
    }
}

impl Ledger for Bitcoin {
    type Transaction = Transaction;

    fn sign(&mut self, plan: &Plan, payment: &Payment) -> Result<Transaction, Failure> {
        let mut inputs = Vec::new();
        for coin in &payment.inputs {
            let outpoint = self.places.remove(coin).ok_or("the plan spends a coin twice")?;
            inputs.push(Input { outpoint, script: Vec::new(), witness: Vec::new() });
        }
        let outputs = plan.coins[payment.outputs.clone()].iter().map(output).collect();
        let mut transaction = Transaction { inputs, outputs };
        let spent: Vec<&Coin> = payment.inputs.iter().map(|coin| &plan.coins[*coin]).collect();
        let messages = transaction.sighashes(&spent.iter().map(|coin| output(coin)).collect::<Vec<_>>());
        for ((input, coin), message) in transaction.inputs.iter_mut().zip(spent).zip(&messages) {
            input.witness = testing::key(coin.key).sign(message).as_bytes().to_vec();
        }
        let txid = transaction.txid();
        self.places.extend(payment.outputs.clone().zip((0..).map(|index| OutPoint { txid, index })));
        Ok(transaction)
    }

    fn encode(transaction: &Transaction) -> Vec<u8> {
        transaction.encode(true)
    }

    fn extend(&mut self, transactions: Vec<Transaction>) -> Vec<u8> {
        self.height += 1;
        let (claim, coin) = plan::coinbase(self.height);
        let coinbase = coinbase(self.height, claim, &transactions);
        self.places.extend(coin.map(|coin| (coin, OutPoint { txid: coinbase.txid(), index: 0 })));
        let all: Vec<Transaction> = std::iter::once(coinbase).chain(transactions).collect();
        // The tree is the same as ours, but Bitcoin's leaves are ids without witnesses.
        let leaves: Vec<Wtxid> =
            all.iter().map(|transaction| Wtxid::from_bytes(transaction.txid().to_bytes())).collect();
        let mut header = Header {
            version: BLOCK_VERSION,
            prev_block: self.tip,
            merkle_root: merkle::root(&leaves),
            time: GENESIS_TIME + self.height,
            bits: TARGET,
            nonce: 0,
        };
        header.mine().expect("the target is easy");
        self.tip = header.hash();
        let mut bytes = header.to_bytes().to_vec();
        push_count(&mut bytes, all.len());
        all.iter().for_each(|transaction| bytes.extend(transaction.encode(true)));
        bytes
    }
}
