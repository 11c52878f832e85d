//! A large coin set, and blocks that spend from it. Each coin is locked by the hash of its own secret, so there are no signatures: they would hide the time that
//! everything else takes.

use std::path::Path;

use tally_benches::chance::Numbers;
use tally_node_core::testing;
use tally_primitives::spending::{Preimage, SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

use super::maker::{MAX_SPLIT, Maker};
use super::{Chain, Figures, keep_list};
use crate::Failure;

/// The value of each first coin, in notches. It is halved many times.
const FIRST_VALUE: u64 = 100_000_000;

/// The list of blocks that are not in the data directory.
pub const BLOCKS: &str = "blocks";

#[derive(Clone, Copy, Debug)]
pub struct Size {
    /// Coins at the start.
    pub coins: usize,
    /// Blocks that spend from them.
    pub blocks: usize,
    /// Coins that each block spends. It makes twice as many.
    pub spent: usize,
}

/// Makes the chain if there is none.
pub fn chain(cache: &Path, program: &Path, size: Size) -> Result<Chain, Failure> {
    let name = format!("coins-{}-{}x{}", size.coins, size.blocks, size.spent);
    Chain::find_or_make(cache, &name, |directory| make(directory, program, size))
}

/// A coin and the number of its secret.
struct Locked {
    outpoint: OutPoint,
    value: u64,
    secret: u64,
}

fn make(directory: &Path, program: &Path, size: Size) -> Result<Figures, Failure> {
    let mut maker = Maker::start(program, directory, "bench-coins")?;
    let (mut coins, mut secrets) = (Vec::new(), 0..);
    while coins.len() < size.coins {
        let count = MAX_SPLIT.min(size.coins - coins.len());
        let numbers: Vec<u64> = secrets.by_ref().take(count).collect();
        let made = maker.split(numbers.iter().map(|secret| locked(FIRST_VALUE, *secret)).collect())?;
        coins.extend(made.into_iter().zip(numbers).map(|((outpoint, output), secret)| Locked {
            outpoint,
            value: output.value.to_notches(),
            secret,
        }));
        eprint!("\r{} coins   ", coins.len());
    }
    eprintln!();
    maker.stop_node()?;
    // The figures are those of the chain at the start.
    let figures = maker.figures.clone();
    let mut numbers = Numbers::new(0x7a11_57ac);
    let mut blocks = Vec::new();
    for _ in 0..size.blocks {
        let (mut transactions, mut made) = (Vec::new(), Vec::new());
        for _ in 0..size.spent {
            let coin = coins.swap_remove(numbers.below(coins.len()));
            let (transaction, halves) = halve(&coin, &mut secrets);
            transactions.push(transaction);
            made.extend(halves);
        }
        coins.extend(made);
        blocks.push(maker.block(transactions).to_bytes());
    }
    keep_list(directory, BLOCKS, &blocks)?;
    Ok(figures)
}

fn secret(number: u64) -> Preimage {
    let mut bytes = [0x5e; 32];
    bytes[..8].copy_from_slice(&number.to_le_bytes());
    Preimage::from_bytes(bytes)
}

fn locked(value: u64, number: u64) -> Output {
    let lock = SpendingPolicy::Preimage(secret(number).hash()).hash();
    Output { value: Amount::from_notches(value), lock }
}

/// A payment that splits a coin into two halves.
fn halve(coin: &Locked, secrets: &mut impl Iterator<Item = u64>) -> (Transaction, Vec<Locked>) {
    let numbers: Vec<u64> = secrets.take(2).collect();
    let value = coin.value / 2;
    let preimage = secret(coin.secret);
    let witness = Witness {
        policy: SpendingPolicy::Preimage(preimage.hash()),
        signatures: Vec::new(),
        preimages: vec![preimage],
    };
    let transaction = Transaction {
        version: CURRENT_VERSION,
        inputs: vec![Input { outpoint: coin.outpoint, witness }],
        outputs: numbers.iter().map(|number| locked(value, *number)).collect(),
        memo: Vec::new(),
    };
    let made = testing::outputs_of(&transaction).into_iter().zip(numbers);
    let made = made.map(|((outpoint, _), secret)| Locked { outpoint, value, secret });
    (transaction, made.collect())
}
