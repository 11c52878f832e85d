//! A chain of signed payments like those of wallets ([`tally_benches::payments`]).

use std::collections::BTreeMap;
use std::path::Path;

use tally_benches::payments::{Coin, Planner, Signer, Size};

use super::maker::Maker;
use super::{Chain, Figures};
use crate::Failure;

/// The outputs of a transaction that makes coins. They fill a block.
const MAX_SPLIT: usize = 20_000;

/// The value of each first coin, in notches.
const FIRST_VALUE: u64 = 10_000_000_000;

/// Makes the chain if there is none.
pub fn chain(cache: &Path, program: &Path, size: Size) -> Result<Chain, Failure> {
    let name = format!("signed-{}-{}", size.inputs, size.per_block);
    Chain::find_or_make(cache, &name, |directory| make(directory, program, size))
}

fn make(directory: &Path, program: &Path, size: Size) -> Result<Figures, Failure> {
    let mut planner = Planner::default();
    let first = planner.add_coins(size.first_coins(), FIRST_VALUE);
    planner.plan(size, first.clone().collect())?;
    let Planner { coins, chain, .. } = planner;

    let mut maker = Maker::start(program, directory, "bench-signed")?;
    let mut signer = Signer { genesis: maker.params.genesis_hash(), places: BTreeMap::new() };
    for part in coins[first].chunks(MAX_SPLIT) {
        let made = maker.split(part.iter().map(Coin::output).collect())?;
        signer.places.extend((signer.places.len()..).zip(made.into_iter().map(|(outpoint, _)| outpoint)));
    }
    for (done, block) in (1..).zip(&chain) {
        maker.extend(block.iter().map(|payment| signer.sign(&coins, payment)).collect::<Result<_, _>>()?)?;
        eprint!("\rblock {done} of {}", chain.len());
    }
    eprintln!();
    maker.stop_node()?;
    Ok(maker.figures)
}
