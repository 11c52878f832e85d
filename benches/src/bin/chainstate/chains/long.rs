//! A long chain with many coins. To submit a million blocks one by one would take too long, so a node fetches them from a peer, which makes them when they
//! are asked for.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tally_node_core::testing::{self, BlockBuilder};
use tally_primitives::block::{Block, Header};
use tally_primitives::params::Params;
use tally_primitives::transaction::Output;
use tally_primitives::units::{Amount, Height};

use super::maker::{MAX_SPLIT, params, split};
use super::peer::{self, Shelf};
use super::{Chain, Figures};
use crate::Failure;
use crate::process::Program;

/// The value of each coin, in notches.
const VALUE: u64 = 100_000;

/// How often the node is asked for its height.
const LOOK: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, Debug)]
pub struct Size {
    pub blocks: usize,
    /// Without those of the coinbases.
    pub coins: usize,
}

/// Makes the chain if there is none. Its data directory has an index.
pub fn chain(cache: &Path, program: &Path, size: Size) -> Result<Chain, Failure> {
    let name = format!("long-{}-{}", size.blocks, size.coins);
    Chain::find_or_make(cache, &name, |directory| make(directory, program, size))
}

fn make(directory: &Path, program: &Path, size: Size) -> Result<Figures, Failure> {
    let params = params("bench-long");
    let network = directory.join("network.toml");
    fs::write(&network, params.to_toml())?;
    let mut shelf = Shelf::new(&params);
    let mut rich = testing::allocations(&params)[0];
    let (mut tip, mut height) = (params.genesis().header, Height::GENESIS);
    let mut left = size.coins;
    let mut bytes = 0;
    for _ in 0..size.blocks {
        let count = left.min(MAX_SPLIT);
        left -= count;
        let block = if count > 0 {
            let split = split(&params, &mut rich, keyless_outputs(height.get(), count))?;
            BlockBuilder::on(&params, &tip, height).with(split).build()
        } else {
            empty(&params, &tip, height)
        };
        bytes += block.encoded_size() as u64;
        (tip, height) = (block.header, height.next());
        shelf.put(block);
    }
    let address = peer::start(params, shelf)?;
    let program = Program { path: program.to_owned(), network, processors: None };
    let mut node = program.run_with(&directory.join("data"), &["--plaintext-peers", "--connect", &address])?;
    let goal = u64::from(height.get());
    node.wait_until("blocks", LOOK, |node| {
        let now = node.height()?;
        eprint!("\r{now} of {goal} blocks   ");
        Ok((now >= goal).then_some(()))
    })?;
    eprintln!();
    node.stop()?;
    let coins = (size.coins + size.blocks + 1) as u64;
    Ok(Figures { height: height.get(), coins, bytes, ..Figures::default() })
}

/// A block with only a coinbase.
pub fn empty(params: &Arc<Params>, parent: &Header, parent_height: Height) -> Block {
    BlockBuilder::on(params, parent, parent_height).build()
}

/// Makes coins without a known key. Nobody can spend them, but they only have to exist.
fn keyless_outputs(seed: u32, count: usize) -> Vec<Output> {
    let lock = |number: u32| {
        let mut bytes = [0x10; 32];
        bytes[..4].copy_from_slice(&seed.to_le_bytes());
        bytes[4..8].copy_from_slice(&number.to_le_bytes());
        tally_primitives::hash::LockHash::from_bytes(tally_primitives::hash::sha256(&bytes))
    };
    let value = Amount::from_notches(VALUE);
    (0u32..).take(count).map(|number| Output { value, lock: lock(number) }).collect()
}
