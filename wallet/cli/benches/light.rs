//! The first synchronisation of a wallet in light mode: a chain of 100,000 blocks with 1,000 payments to it, served by a peer in this process to the real program.
//!
//! `cargo bench -p tally-wallet --bench light` (`-- BLOCKS PAYMENTS` for another chain). The program runs on one thread; its peak of memory is what the system counted.

#![allow(clippy::unwrap_used, reason = "whoever measures wants to see what went wrong")]
#![allow(dead_code, reason = "the tests use more of the peer")]

#[path = "../tests/light/chain.rs"]
mod chain;
#[path = "../tests/light/peer.rs"]
mod peer;
#[path = "../tests/light/server.rs"]
mod server;

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use chain::{TestChain, from_stranger, output, params};
use peer::TestPeer;
use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::LockHash;
use tally_primitives::transaction::Transaction;
use tally_wallet_core::keys::{Account, Addresses, CoinType, KeyPath, Keychain, Words};

const VALUE: u64 = 1_000;

/// Payments between others in each block.
const STRANGERS_PER_BLOCK: u32 = 4;

fn main() {
    let mut numbers = std::env::args().skip(1).filter_map(|argument| argument.parse().ok());
    let (blocks, payments): (u32, u32) = (numbers.next().unwrap_or(100_000), numbers.next().unwrap_or(1_000));
    let words = Words::from_entropy(&[6; 16]).unwrap();
    let made = Instant::now();
    let chain = make_chain(&words, blocks, payments);
    let bytes: usize = chain.filters.iter().map(|filter| filter.as_bytes().len()).sum();
    println!(
        "chain     {blocks} blocks, {payments} payments, filters {bytes} bytes ({:.0} s)",
        made.elapsed().as_secs_f64()
    );
    measure_filter_making();
    let (address, _) = server::serve(TestPeer::new(&chain));
    drop(chain);

    let directory = tempfile::tempdir().unwrap();
    let wallet = directory.path();
    std::fs::write(wallet.join("network.toml"), params().to_toml()).unwrap();
    std::fs::write(wallet.join("words"), words.reveal().as_str()).unwrap();
    let light = ["--light", &address.to_string()];
    // This is the first synchronisation.
    let restore = ["restore", "--words-file", "words", "--no-passphrase", "--network", "network.toml"];
    measure("restore", wallet, &[&restore[..], &light].concat());
    let all = u64::from(payments) * VALUE;
    let said = measure("balance", wallet, &[&["balance", "--json"][..], &light].concat());
    assert_eq!(serde_json::from_str::<serde_json::Value>(&said).unwrap()["confirmed"], all);
}

/// Measures what a node does for each block: the filter of a full one.
fn measure_filter_making() {
    const ROUNDS: u32 = 50;
    let pay = |number: u32| {
        let mut lock = [0x33; 32];
        lock[..4].copy_from_slice(&number.to_le_bytes());
        from_stranger(number, vec![output(LockHash::from_bytes(lock), 5), output(LockHash::from_bytes([1; 32]), 6)])
    };
    let mut block = params().genesis();
    let payments = MAX_BLOCK_SIZE / pay(0).encoded_size() - 1;
    block.transactions.extend((0..u32::try_from(payments).unwrap()).map(pay));
    let hash = block.hash();
    let begun = Instant::now();
    for _ in 0..ROUNDS {
        std::hint::black_box(BlockFilter::of(std::hint::black_box(&block), &hash));
    }
    let (millis, bytes) = (begun.elapsed().as_secs_f64() * 1_000.0 / f64::from(ROUNDS), block.encoded_size());
    let filter = BlockFilter::of(&block, &hash);
    println!(
        "filter    {millis:.2} ms for a block of {bytes} bytes with {} locks; it has {} bytes",
        filter.items().unwrap().len(),
        filter.as_bytes().len()
    );
}

/// Every few blocks one pays the wallet's next address.
fn make_chain(words: &Words, blocks: u32, payments: u32) -> TestChain {
    let account = Account::derive(&words.seed(""), CoinType::TESTNETS).unwrap();
    let mut addresses = Addresses::new(&account, params().address_prefix);
    let (mut chain, mut paid, mut number) = (TestChain::new(), 0, 0_u32);
    for height in 1..=blocks {
        let mut transactions: Vec<Transaction> = Vec::new();
        for _ in 0..STRANGERS_PER_BLOCK {
            number += 1;
            let mut lock = [0x77; 32];
            lock[..4].copy_from_slice(&number.to_le_bytes());
            transactions.push(from_stranger(number, vec![output(LockHash::from_bytes(lock), 5)]));
        }
        while u64::from(paid) < u64::from(payments) * u64::from(height) / u64::from(blocks) {
            let path = KeyPath { keychain: Keychain::Receive, index: paid };
            let lock = addresses.lock(path).unwrap();
            (paid, number) = (paid + 1, number + 1);
            transactions.push(from_stranger(number, vec![output(lock, VALUE)]));
        }
        chain.mine(transactions);
    }
    chain
}

/// Runs the program, prints its time and its peak of memory, and returns what it printed.
fn measure(name: &str, directory: &Path, arguments: &[&str]) -> String {
    let begun = Instant::now();
    let mut command = Command::new(env!("CARGO_BIN_EXE_wallet"));
    command.env("HOME", directory).current_dir(directory).args(["--wallet", "w"]).args(arguments);
    let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
    let peak = peak_memory(&mut child);
    let output = child.wait_with_output().unwrap();
    assert!(output.status.success());
    println!("{name:<9} {:.2} s, {} KB at most", begun.elapsed().as_secs_f64(), peak);
    String::from_utf8(output.stdout).unwrap()
}

/// The system's last figure for the peak of memory before the process ended, in KB.
fn peak_memory(child: &mut Child) -> u64 {
    let path = format!("/proc/{}/status", child.id());
    let mut peak = 0;
    while child.try_wait().unwrap().is_none() {
        let status = std::fs::read_to_string(&path).unwrap_or_default();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        let told = line.and_then(|line| line.trim().trim_end_matches(" kB").parse().ok());
        peak = peak.max(told.unwrap_or(0));
        std::thread::sleep(Duration::from_millis(5));
    }
    peak
}
