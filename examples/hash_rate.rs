//! Mines one header with a plain loop and with the miner's kernel, on one thread: `cargo run --example hash_rate`.

use std::error::Error;
use std::time::Instant;

use tally_kernels::{Prepared, kernel};
use tally_primitives::block::Header;
use tally_primitives::params::Params;

fn main() -> Result<(), Box<dyn Error>> {
    // About one hash in two million meets this target.
    let mut header = Header { bits: "1e07ffff".parse()?, ..Params::devnet().genesis().header };
    let target = header.bits.to_target()?;

    // The plain loop hashes all 80 bytes for each nonce, and then hashes the result.
    let start = Instant::now();
    while !target.is_met_by(&header.hash()) {
        header.nonce += 1;
    }
    let plain_seconds = start.elapsed().as_secs_f64();

    // The nonce is in the last 16 bytes, so a kernel hashes the first 64 only once (the midstate).
    // It also tries several nonces at a time, and skips the last rounds of the second hash.
    let kernel = kernel::best();
    let prepared = Prepared::new(&header.to_bytes(), &target.to_be_bytes());
    let mut hits = Vec::new();

    let start = Instant::now();
    kernel.scan(&prepared, 0..=header.nonce, &mut hits);
    let kernel_seconds = start.elapsed().as_secs_f64();

    let nonces: Vec<u32> = hits.iter().map(|hit| hit.nonce).collect();
    assert_eq!(nonces, [header.nonce]);
    println!("Both find nonce {}: {}", header.nonce, header.hash());

    let megahashes = (f64::from(header.nonce) + 1.0) / 1e6;
    println!("{:6.1} MH/s  plain loop", megahashes / plain_seconds);
    println!("{:6.1} MH/s  kernel {}", megahashes / kernel_seconds, kernel.name());
    println!("The kernel is {:.1} times as fast.", plain_seconds / kernel_seconds);
    Ok(())
}
