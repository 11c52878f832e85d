//! What differs between the two chains, and how a plan becomes files.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::Path;

use tally_benches::payments::Payment;
use tally_benches::tools::Failure;

use crate::plan::Plan;

/// Both chains have these times: a second from block to block, and long past, because no block may be in the future.
pub const GENESIS_TIME: u32 = 1_700_000_000;

/// Empty blocks in `relay`. Nodes choose the peers that may push blocks by the first ones, so only the later ones are measured.
const EMPTY_BLOCKS: usize = 8;

/// A chain at its tip. A clone of it continues as another branch.
pub trait Ledger: Clone {
    type Transaction: Clone;

    /// The signed transaction of a payment, whose coins can be spent afterwards.
    fn sign(&mut self, plan: &Plan, payment: &Payment) -> Result<Self::Transaction, Failure>;

    fn encode(transaction: &Self::Transaction) -> Vec<u8>;

    /// The next block, encoded.
    fn extend(&mut self, transactions: Vec<Self::Transaction>) -> Vec<u8>;
}

/// Writes the files of a chain into a directory.
pub fn write<L: Ledger>(mut ledger: L, plan: &Plan, directory: &Path) -> Result<(), Failure> {
    fs::create_dir_all(directory)?;
    write_blocks(&mut ledger, plan, &plan.funding, &directory.join("funding"))?;

    let mut branch = ledger.clone();
    let payments = plan.payments.iter().map(|payment| branch.sign(plan, payment)).collect::<Result<Vec<_>, _>>()?;
    write_lines(&directory.join("payments"), payments.iter().map(|payment| Ok(L::encode(payment))))?;
    let mut relay: Vec<_> = (0..EMPTY_BLOCKS).map(|_| Ok(branch.extend(Vec::new()))).collect();
    relay.push(Ok(branch.extend(payments[..plan.block_payments].to_vec())));
    write_lines(&directory.join("relay"), relay.into_iter())?;

    write_blocks(&mut ledger, plan, &plan.chain, &directory.join("chain"))
}

fn write_blocks<L: Ledger>(ledger: &mut L, plan: &Plan, blocks: &[Vec<Payment>], path: &Path) -> Result<(), Failure> {
    let block = |payments: &Vec<Payment>| {
        let transactions = payments.iter().map(|payment| ledger.sign(plan, payment)).collect::<Result<_, _>>()?;
        Ok(ledger.extend(transactions))
    };
    write_lines(path, blocks.iter().map(block))
}

fn write_lines(path: &Path, items: impl Iterator<Item = Result<Vec<u8>, Failure>>) -> Result<(), Failure> {
    let mut file = BufWriter::new(File::create(path)?);
    for item in items {
        writeln!(file, "{}", hex::encode(item?))?;
    }
    Ok(file.flush()?)
}
