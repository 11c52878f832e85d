//! The measurements.
//!
//! | file | what it holds |
//! |---|---|
//! | `memory` | memory without work |
//! | `kill` | `kill -9` while blocks are connected |
//! | `coins` | blocks on a large coin set |
//! | `long` | opening a long chain |

mod coins;
mod kill;
mod long;
mod memory;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tally_benches::tools::{bytes_on_disk, copy_directory};
use tempfile::TempDir;

use crate::chains::{self, Chain};
use crate::process::Program;
use crate::report::Report;
use crate::{Arguments, Failure, Part};

struct Bench<'a> {
    rounds: usize,
    /// How long a node has no work before its memory is measured.
    rest: Duration,
    node: &'a Path,
    chain: Chain,
    scratch: TempDir,
    directories: usize,
    /// The chain with an index, made when it is needed first, and the seconds that this took.
    indexed: Option<(PathBuf, f64)>,
    report: Report,
}

pub fn all(arguments: &Arguments, node: &Path, cache: &Path) -> Result<Report, Failure> {
    let wants = |part: Part| arguments.only.is_empty() || arguments.only.contains(&part);
    let size =
        tally_benches::payments::Size { inputs: arguments.inputs, per_block: arguments.inputs_per_block, payments: 0 };
    let mut bench = Bench {
        rounds: arguments.rounds,
        rest: Duration::from_millis(arguments.rest),
        node,
        chain: Chain::default(),
        // On the same disk as the chains.
        scratch: TempDir::new_in(cache)?,
        directories: 0,
        indexed: None,
        report: Report::new(arguments.rounds),
    };
    if wants(Part::Memory) || wants(Part::Kill) {
        bench.use_chain("signed", chains::signed::chain(cache, node, size)?);
    }
    if wants(Part::Memory) {
        memory::measure(&mut bench)?;
    }
    if wants(Part::Kill) {
        kill::measure(&mut bench)?;
    }
    if wants(Part::Coins) {
        let size = chains::coins::Size { coins: arguments.coins, blocks: arguments.blocks, spent: arguments.spent };
        bench.use_chain("coins", chains::coins::chain(cache, node, size)?);
        coins::measure(&mut bench, size)?;
    }
    // Making this chain takes minutes, so the user must ask for it.
    if arguments.only.contains(&Part::Long) {
        let size = chains::long::Size { blocks: arguments.long_blocks, coins: arguments.long_coins };
        bench.use_chain("long", chains::long::chain(cache, node, size)?);
        long::measure(&mut bench)?;
    }
    Ok(bench.report)
}

fn disk_mb(directory: &Path) -> Result<f64, Failure> {
    Ok(bytes_on_disk(directory)? as f64 / 1e6)
}

fn tell(name: &str, chain: &Chain) -> String {
    let chains::Figures { height, inputs, transactions, coins, bytes } = chain.figures;
    format!(
        "{name}: {height} blocks of {} bytes, {transactions} transactions with {inputs} inputs, {coins} coins at the end",
        bytes / u64::from(height.max(1))
    )
}

impl Bench<'_> {
    fn use_chain(&mut self, name: &str, chain: Chain) {
        self.report.chains.push(tell(name, &chain));
        self.chain = chain;
        self.indexed = None;
    }

    fn program(&self, processors: Option<usize>) -> Program {
        self.chain.program(self.node, processors)
    }

    /// The path of a new directory.
    fn place(&mut self) -> PathBuf {
        self.directories += 1;
        self.scratch.path().join(self.directories.to_string())
    }

    /// A copy of the chain's blocks.
    fn blocks(&mut self) -> Result<PathBuf, Failure> {
        let place = self.place();
        copy_directory(&self.chain.data(), &place)?;
        Ok(place)
    }

    /// The chain with its index. Do not change it.
    fn indexed(&mut self) -> Result<PathBuf, Failure> {
        if let Some((directory, _)) = &self.indexed {
            return Ok(directory.clone());
        }
        let directory = self.blocks()?;
        let seconds = self.program(None).reindex(&directory)?;
        self.indexed = Some((directory.clone(), seconds));
        Ok(directory)
    }

    /// A copy of the chain with its index.
    fn copy(&mut self) -> Result<PathBuf, Failure> {
        let indexed = self.indexed()?;
        let place = self.place();
        copy_directory(&indexed, &place)?;
        Ok(place)
    }

    fn drop_directory(&self, directory: &Path) -> Result<(), Failure> {
        Ok(fs::remove_dir_all(directory)?)
    }
}
