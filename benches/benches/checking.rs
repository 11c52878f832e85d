//! Measures signatures, policies, encoding and ids.

use divan::counter::{BytesCount, ItemsCount};
use divan::{Bencher, black_box};
use tally_benches::{MESSAGE, Spend, full_block, payment, secret_key};
use tally_primitives::arithmetic::batch::SignatureBatch;
use tally_primitives::arithmetic::lattice_hash::LatticeHash;
use tally_primitives::block::{Block, MAX_BLOCK_SIZE};
use tally_primitives::encode;
use tally_primitives::filter::BlockFilter;
use tally_primitives::keys::{PublicKey, Signature};
use tally_primitives::spending::SpendContext;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;

fn main() {
    divan::main();
}

/// Starts from the bytes of the key and the signature, as for a new transaction. So it includes finding the point of the key.
#[divan::bench]
fn schnorr_verify_with_key_parsing(bencher: Bencher<'_, '_>) {
    let secret = secret_key(0);
    let key = *secret.public_key().as_bytes();
    let signature = *secret.sign(&MESSAGE).as_bytes();
    bencher.counter(ItemsCount::new(1_u32)).bench(|| {
        let key = PublicKey::from_bytes(black_box(key));
        key.verify(&MESSAGE, &Signature::from_bytes(black_box(signature)))
    });
}

/// The same for many signatures together. Compare the items per second.
#[divan::bench(args = [16, 64, 512, 1024, 2048, 3072, 6144])]
fn schnorr_verify_together(bencher: Bencher<'_, '_>, count: u32) {
    let mut batch = SignatureBatch::default();
    for number in 0..count {
        let secret = secret_key(number);
        batch.add(secret.public_key(), MESSAGE, secret.sign(&MESSAGE));
    }
    bencher.counter(ItemsCount::new(count)).bench(|| black_box(&batch).is_valid());
}

#[divan::bench]
fn schnorr_sign(bencher: Bencher<'_, '_>) {
    let secret = secret_key(0);
    bencher.counter(ItemsCount::new(1_u32)).bench(|| secret.sign(black_box(&MESSAGE)));
}

/// Compare this with `schnorr_verify_with_key_parsing`.
#[divan::bench(args = ["key", "2 of 3", "hash lock", "16 of 16"])]
fn policy_evaluation(bencher: Bencher<'_, '_>, name: &str) {
    let spend = Spend::all().into_iter().find(|spend| spend.name == name).unwrap_or_else(Spend::key);
    let context = SpendContext { height: Height::new(100), coin_height: Height::new(1), sighash: &MESSAGE };
    bencher.bench(|| black_box(&spend.witness).evaluate(&context).is_ok());
}

/// The hash that must match the lock of the coin (IN-04).
#[divan::bench(args = ["key", "2 of 3", "hash lock", "16 of 16"])]
fn policy_hash(bencher: Bencher<'_, '_>, name: &str) {
    let spend = Spend::all().into_iter().find(|spend| spend.name == name).unwrap_or_else(Spend::key);
    bencher.bench(|| black_box(&spend.witness).policy.hash());
}

#[divan::bench]
fn txid(bencher: Bencher<'_, '_>) {
    let transaction = payment(1);
    bencher.counter(ItemsCount::new(1_u32)).bench(|| black_box(&transaction).txid());
}

#[divan::bench]
fn wtxid(bencher: Bencher<'_, '_>) {
    let transaction = payment(1);
    bencher.counter(ItemsCount::new(1_u32)).bench(|| black_box(&transaction).wtxid());
}

/// Both ids of a whole block's transactions. Compare the items per second with `txid` and `wtxid`.
#[divan::bench]
fn ids_together(bencher: Bencher<'_, '_>) {
    let block = full_block();
    bencher
        .counter(ItemsCount::new(block.transactions.len()))
        .bench(|| Transaction::ids(black_box(&block.transactions)));
}

/// The hash of the UTXO set needs this for each new and each spent coin. A coin and its outpoint have 81 bytes.
#[divan::bench]
fn lattice_hash_insert(bencher: Bencher<'_, '_>) {
    let mut set = LatticeHash::EMPTY;
    bencher.counter(ItemsCount::new(256_u32)).bench_local(|| set.insert_each(black_box(&[[7; 81]; 256])));
}

#[divan::bench]
fn lattice_hash_digest(bencher: Bencher<'_, '_>) {
    bencher.bench(|| black_box(&LatticeHash::EMPTY).digest());
}

/// A node does this for each block in the background, so that light wallets can find their payments.
#[divan::bench]
fn filter_of_full_block(bencher: Bencher<'_, '_>) {
    let block = full_block();
    let hash = block.hash();
    bencher.counter(BytesCount::new(block.encoded_size())).bench(|| BlockFilter::of(black_box(&block), &hash));
}

#[divan::bench]
fn encode_full_block(bencher: Bencher<'_, '_>) {
    let block = full_block();
    bencher.counter(BytesCount::new(block.encoded_size())).bench(|| encode::encode(black_box(&block)));
}

#[divan::bench]
fn decode_full_block(bencher: Bencher<'_, '_>) {
    let bytes = encode::encode(&full_block());
    bencher
        .counter(BytesCount::new(bytes.len()))
        .bench(|| encode::decode::<Block>(black_box(&bytes), MAX_BLOCK_SIZE).is_ok());
}
