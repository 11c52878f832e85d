//! How much does a light client download, and which lies does it detect?
//!
//! A light client (SPV) keeps headers only, 80 bytes a block. It is shown that a transaction is in a block by the
//! hashes beside the transaction's path to the Merkle root. A tree over n leaves has ⌈log₂ n⌉ rows above them, and a
//! proof has one hash for each: 32 bytes, and 16 more for the position, the number of leaves and the length of the
//! list. This is arithmetic, so the interval is a point. Every proof must have exactly this many hashes and be
//! accepted, and it must be refused as soon as anything in it or in the transaction is changed.
//!
//! What is hashed in a tree does not say whether it is a leaf. An inner node is the hash of 64 bytes, two hashes. In
//! Bitcoin a transaction could have 64 bytes, too, and be read as a node, or a node as a transaction. Here no valid
//! transaction is that short ([`smallest`]): a coinbase has an output (TX-01) and 8 bytes of memo (TX-04), so at least
//! 76 bytes, and a transaction that spends a coin has at least 128. So a client that decodes the transaction and checks
//! the rules that need nothing else ([`accepts`]) cannot be shown an inner node. A client that takes a mere hash for a
//! leaf can: the lab tries both.
//!
//! Experiment: blocks full of signed payments, with the trees, proofs and rules that nodes use. Measured: hashes and
//! bytes of proofs, and forgeries accepted.

use tally_consensus::transaction::check_transaction;
use tally_node_core::testing;
use tally_primitives::block::{Block, Header};
use tally_primitives::encode::{decode, encode, encoded_size};
use tally_primitives::hash::{MerkleRoot, Txid, Wtxid};
use tally_primitives::merkle::{self, MerkleProof};
use tally_primitives::params::Params;
use tally_primitives::random::Random;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, MAX_ENCODED_SIZE, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_sim::events::random_hash;

use crate::lab::{About, Axis, Figures, Lab, Row, Run, Series, mean_of};

/// The most transactions that fit into a block here.
pub const MAX_TRANSACTIONS: u32 = 4_500;

/// Leaves of each block that are proved, besides the first and the last.
const PROOFS: usize = 20;

/// Bytes of a proof without its hashes.
const PROOF_BYTES: f64 = 16.0;
const HASH_BYTES: f64 = 32.0;

#[derive(Clone, Debug)]
pub struct Spv {
    pub headers: u32,
    pub payments: u32,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Shown {
    block_bytes: usize,
    payment_bytes: usize,
    proof_bytes: usize,
    fewest_hashes: usize,
    most_hashes: usize,
    proofs: usize,
    accepted: usize,
    forgeries: usize,
    forgeries_accepted: usize,
    /// Inner nodes shown as leaves by their hash alone, and those that pass.
    inner: usize,
    inner_accepted: usize,
}

/// The rows of a tree above its leaves: ⌈log₂ n⌉.
pub fn rows_above(leaves: u32) -> u32 {
    leaves.next_power_of_two().trailing_zeros()
}

impl Lab for Spv {
    type Point = u32;
    type Sample = Shown;

    const ABOUT: About = About {
        lab: "spv",
        parameter: "transactions",
        quantity: "hashes in a proof that a transaction is in the block",
        rule: "every proof has exactly ⌈log₂ n⌉ hashes and the predicted size, and is accepted; no forgery is accepted; every inner node passes as a leaf if only its hash is checked",
        title: "What a light client loads for one payment",
        x: Axis::logarithmic("transactions in the block"),
        y: Axis::logarithmic("bytes"),
    };

    fn experiment(&self, transactions: &u32, run: Run) -> Shown {
        let mut random = run.random();
        let params = testing::params();
        let block = block_of(&params, *transactions, &mut random);
        let stranger = payment(&params, &mut random);
        let last = block.transactions.len() - 1;
        let drawn: Vec<usize> = (0..PROOFS).map(|_| random.index(last + 1)).collect();
        let mut shown = Shown::new(&block, &stranger);
        let (leaves, root) = (block.wtxids(), block.header.merkle_root);
        for place in [0, last].into_iter().chain(drawn) {
            if let Some(proof) = MerkleProof::new(&leaves, place) {
                shown.look_at(&block.transactions[place], &proof, &root);
                shown.try_forgeries(&block.transactions[place], &stranger, &proof, &root);
                shown.try_inner_node(&leaves, &proof, &root);
            }
        }
        shown
    }

    fn row(&self, transactions: &u32, samples: &[Shown]) -> Row {
        let theory = rows_above(*transactions);
        let fewest = samples.iter().map(|sample| sample.fewest_hashes).min().unwrap_or(0);
        let most = samples.iter().map(|sample| sample.most_hashes).max().unwrap_or(0);
        let proof_bytes = mean_of(samples, |sample| sample.proof_bytes as f64);
        let proof_bytes_theory = PROOF_BYTES + HASH_BYTES * f64::from(theory);

        let forgeries: usize = samples.iter().map(|sample| sample.forgeries).sum();
        let forgeries_accepted: usize = samples.iter().map(|sample| sample.forgeries_accepted).sum();
        let inner_accepted: usize = samples.iter().map(|sample| sample.inner_accepted).sum();

        let every_proof_is_exact =
            fewest == most && most == theory as usize && (proof_bytes - proof_bytes_theory).abs() < 1e-9;
        let every_proof_is_accepted = samples.iter().all(|sample| sample.accepted == sample.proofs);
        let every_bare_inner_hash_passes = samples.iter().all(|sample| sample.inner_accepted == sample.inner);
        let pass =
            every_proof_is_exact && every_proof_is_accepted && forgeries_accepted == 0 && every_bare_inner_hash_passes;

        let payment_bytes = mean_of(samples, |sample| sample.payment_bytes as f64);
        let block_bytes = mean_of(samples, |sample| sample.block_bytes as f64);
        let headers = f64::from(self.headers);
        let light_bytes = headers * Header::SIZE as f64 + f64::from(self.payments) * (payment_bytes + proof_bytes);
        let full_bytes = headers * block_bytes;

        let row = Row::exact(f64::from(*transactions), most as f64, f64::from(theory), pass);
        Row { interval: (fewest as f64, most as f64), ..row }.with([
            ("proof_bytes", proof_bytes),
            ("proof_bytes_theory", proof_bytes_theory),
            ("block_bytes", block_bytes),
            ("forgeries", forgeries as f64),
            ("forgeries_accepted", forgeries_accepted as f64),
            ("bare_inner_hashes_accepted", inner_accepted as f64),
            ("light_bytes", light_bytes),
            ("full_bytes", full_bytes),
            ("light_share", light_bytes / full_bytes),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Shown]) -> Vec<Series> {
        let theory = |transactions: f64| PROOF_BYTES + HASH_BYTES * transactions.log2().ceil();
        vec![
            Series::more(rows, "proof_bytes", "proof", false),
            Series::curve("16 + 32 ⌈log₂ n⌉", Self::ABOUT.x, 1.0, f64::from(MAX_TRANSACTIONS), theory),
            Series::more(rows, "block_bytes", "block", false),
        ]
    }

    fn figures(&self, _: &[Row], _: &[Shown]) -> Figures {
        let (coinbase, spending) = smallest();
        vec![
            ("headers", f64::from(self.headers)),
            ("payments", f64::from(self.payments)),
            ("inner_node_bytes", 2.0 * HASH_BYTES),
            ("smallest_coinbase_bytes", coinbase as f64),
            ("smallest_payment_bytes", spending as f64),
        ]
    }
}

impl Shown {
    fn new(block: &Block, payment: &Transaction) -> Shown {
        Shown {
            block_bytes: block.encoded_size(),
            payment_bytes: payment.encoded_size(),
            fewest_hashes: usize::MAX,
            ..Shown::default()
        }
    }

    /// Shows an honest proof.
    fn look_at(&mut self, transaction: &Transaction, proof: &MerkleProof, root: &MerkleRoot) {
        self.proofs += 1;
        self.accepted += usize::from(accepts(&encode(transaction), proof, root));
        self.proof_bytes = self.proof_bytes.max(encoded_size(proof));
        self.fewest_hashes = self.fewest_hashes.min(proof.siblings.len());
        self.most_hashes = self.most_hashes.max(proof.siblings.len());
    }

    /// Shows the same proof with one thing changed, again for each thing.
    fn try_forgeries(
        &mut self,
        transaction: &Transaction,
        stranger: &Transaction,
        proof: &MerkleProof,
        root: &MerkleRoot,
    ) {
        let mut richer = transaction.clone();
        for output in &mut richer.outputs {
            output.value = Amount::from_notches(output.value.to_notches() + 1);
        }
        let bytes = encode(transaction);
        let mut forgeries = vec![(encode(stranger), proof.clone()), (encode(&richer), proof.clone())];
        for place in 0..proof.siblings.len() {
            let mut forged = proof.clone();
            let mut sibling = forged.siblings[place].to_bytes();
            sibling[place % 32] ^= 1;
            forged.siblings[place] = MerkleRoot::from_bytes(sibling);
            forgeries.push((bytes.clone(), forged));
        }
        let longer = proof.siblings.iter().copied().chain([*root]).collect();
        forgeries.push((bytes.clone(), MerkleProof { siblings: longer, ..*proof }));
        if let Some((_, shorter)) = proof.siblings.split_last() {
            forgeries.push((bytes.clone(), MerkleProof { siblings: shorter.to_vec(), ..*proof }));
            forgeries.push((bytes, MerkleProof { index: proof.index ^ 1, ..proof.clone() }));
        }
        self.forgeries += forgeries.len();
        self.forgeries_accepted += forgeries.iter().filter(|(bytes, proof)| accepts(bytes, proof, root)).count();
    }

    /// Shows the node above the leaf in place of a transaction: as the 64 bytes that it is the hash of, and as the hash
    /// alone.
    fn try_inner_node(&mut self, leaves: &[Wtxid], proof: &MerkleProof, root: &MerkleRoot) {
        let Some((sibling, above)) = proof.siblings.split_first() else {
            return;
        };
        let place = proof.index as usize;
        let (leaf, sibling) = (*leaves[place].as_bytes(), *sibling.as_bytes());
        let bytes = if place.is_multiple_of(2) { [leaf, sibling].concat() } else { [sibling, leaf].concat() };
        let shorter =
            MerkleProof { index: proof.index / 2, leaves: proof.leaves.div_ceil(2), siblings: above.to_vec() };
        let bare = Wtxid::from_bytes(tally_primitives::hash::sha256d(&bytes));
        self.forgeries += 1;
        self.forgeries_accepted += usize::from(accepts(&bytes, &shorter, root));
        self.inner += 1;
        self.inner_accepted += usize::from(shorter.verify(&bare, root));
    }
}

/// What a light client that has the header does with a transaction and its proof: decode, check the rules that need
/// nothing else, and hash up to the root.
pub fn accepts(transaction: &[u8], proof: &MerkleProof, root: &MerkleRoot) -> bool {
    decode::<Transaction>(transaction, MAX_ENCODED_SIZE)
        .is_ok_and(|transaction| check_transaction(&transaction).is_ok() && proof.verify(&transaction.wtxid(), root))
}

/// The encoded sizes of the smallest coinbase and of the smallest spending transaction that are valid by themselves.
pub fn smallest() -> (usize, usize) {
    let output = Output { value: Amount::from_notches(1), lock: testing::lock_of(&testing::key(1)) };
    let coinbase = Transaction::coinbase(Height::GENESIS, &[], vec![output]);
    let policy = SpendingPolicy::After(Height::GENESIS);
    let witness = Witness { policy, signatures: Vec::new(), preimages: Vec::new() };
    let outpoint = OutPoint { txid: Txid::ZERO, index: 0 };
    let inputs = vec![Input { outpoint, witness }];
    let spending = Transaction { version: CURRENT_VERSION, inputs, outputs: vec![output], memo: Vec::new() };
    (coinbase.encoded_size(), spending.encoded_size())
}

/// A block of a coinbase and payments. The coins that they spend do not exist, which makes no difference for proofs.
fn block_of(params: &Params, transactions: u32, random: &mut Random) -> Block {
    let extra = random.next_u64().to_le_bytes();
    let output = Output { value: params.subsidy, lock: testing::lock_of(&testing::rich_key()) };
    let coinbase = Transaction::coinbase(Height::new(1), &extra, vec![output]);
    let payments = (1..transactions).map(|_| payment(params, random));
    let transactions: Vec<Transaction> = std::iter::once(coinbase).chain(payments).collect();
    let leaves: Vec<Wtxid> = transactions.iter().map(Transaction::wtxid).collect();
    let header = Header { merkle_root: merkle::root(&leaves), ..params.genesis().header };
    Block { header, transactions }
}

/// A signed payment of a coin that does not exist.
fn payment(params: &Params, random: &mut Random) -> Transaction {
    let output = Output { value: testing::coin_value(), lock: testing::lock_of(&testing::rich_key()) };
    let coin = (OutPoint { txid: Txid::from_bytes(random_hash(random)), index: 0 }, output);
    testing::pay_on(params, &coin, random.between(300, 10_000))
}
