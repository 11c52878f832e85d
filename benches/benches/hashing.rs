//! Measures kernels, header hashes and Merkle roots.

use divan::counter::{BytesCount, ItemsCount};
use divan::{Bencher, black_box};
use std::fmt;
use tally_benches::full_block;
use tally_kernels::sha256::{self, sha256d};
use tally_kernels::{Kernel, Prepared, kernel};
use tally_primitives::hash::Wtxid;
use tally_primitives::merkle;

fn main() {
    divan::main();
}

const HEADER: [u8; 80] = [0x5a; 80];

/// Nonces in one scan. The fastest kernel needs about a millisecond.
const NONCES: u32 = 8192;

/// A kernel, and the number of header versions that it tries at the same time.
#[derive(Clone, Copy)]
struct Contender {
    kernel: &'static dyn Kernel,
    versions: usize,
}

impl fmt::Display for Contender {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}, versions: {}", self.kernel.name(), self.versions)
    }
}

/// Each kernel in each of its orders, with one version and with the number that it prefers.
fn contenders() -> impl Iterator<Item = Contender> {
    let kernels = kernel::all().iter().flat_map(|kernel| match kernel.orders() {
        [] => std::slice::from_ref(kernel),
        orders => orders,
    });

    kernels.copied().filter(|kernel| kernel.is_available()).flat_map(|kernel| {
        let one = Contender { kernel, versions: 1 };
        let many = Contender { kernel, versions: kernel.versions() };
        std::iter::once(one).chain((many.versions > 1).then_some(many))
    })
}

/// The steps are those of the book's chapter on kernels. Compare the hashes (items) a second with `step_0` and `step_1`.
#[divan::bench(args = contenders())]
fn step_2_scan(bencher: Bencher<'_, '_>, contender: Contender) {
    let versions: Vec<u32> = (0..).take(contender.versions).map(|index: u32| index << 13).collect();
    let prepared = Prepared::with_versions(&HEADER, &[0; 32], &versions);
    let nonces = NONCES / u32::try_from(contender.versions).unwrap_or(1);
    bencher.counter(ItemsCount::new(NONCES)).bench_local(|| {
        let mut hits = Vec::new();
        contender.kernel.scan(black_box(&prepared), 0..=nonces - 1, &mut hits);
        hits
    });
}

/// Without optimisation: three compressions for each nonce.
#[divan::bench]
fn step_0_three_compressions(bencher: Bencher<'_, '_>) {
    let mut first = [0; 64];
    first.copy_from_slice(&HEADER[..64]);
    let prepared = Prepared::new(&HEADER, &[0; 32]);
    bencher.counter(ItemsCount::new(NONCES)).bench_local(|| {
        (0..NONCES).fold(0, |bits, nonce| {
            let mut state = tally_lanes::INITIAL;
            sha256::compress(&mut state, &sha256::words(black_box(&first)));
            sha256::compress(&mut state, &prepared.second_block(nonce));
            bits | sha256::hash_digest(&state)[7]
        })
    });
}

/// With the midstate: two compressions for each nonce.
#[divan::bench]
fn step_1_midstate(bencher: Bencher<'_, '_>) {
    let prepared = Prepared::new(&HEADER, &[0; 32]);
    bencher.counter(ItemsCount::new(NONCES)).bench_local(|| {
        (0..NONCES).fold(0, |bits, nonce| {
            let mut state = black_box(&prepared).midstates()[0];
            sha256::compress(&mut state, &prepared.second_block(nonce));
            bits | sha256::hash_digest(&state)[7]
        })
    });
}

/// The sha2 crate hashes the 80 bytes and then the digest, as in a program that is not made for mining.
#[divan::bench]
fn plain_sha256d(bencher: Bencher<'_, '_>) {
    let mut header = HEADER;
    bencher.counter(ItemsCount::new(NONCES)).bench_local(|| {
        let mut last = [0; 32];
        for nonce in 0..NONCES {
            header[76..].copy_from_slice(&nonce.to_le_bytes());
            last = sha256d(black_box(&header));
        }
        last
    });
}

/// The work for a new header before its first nonce.
#[divan::bench]
fn prepare() -> Prepared {
    Prepared::new(black_box(&HEADER), black_box(&[0; 32]))
}

#[divan::bench(args = [1, 2, 100, 4000])]
fn merkle_root(bencher: Bencher<'_, '_>, leaves: usize) {
    let leaves: Vec<Wtxid> = (0..leaves as u64).map(|index| Wtxid::from_bytes(sha256d(&index.to_le_bytes()))).collect();
    bencher.counter(ItemsCount::new(leaves.len())).bench(|| merkle::root(black_box(&leaves)));
}

/// The work to check BLK-02: all wtxids of a full block and their root.
#[divan::bench]
fn merkle_root_of_a_full_block(bencher: Bencher<'_, '_>) {
    let block = full_block();
    bencher.counter(BytesCount::new(block.encoded_size())).bench(|| black_box(&block).merkle_root());
}
