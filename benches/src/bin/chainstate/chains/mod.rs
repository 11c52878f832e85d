//! The chains for the measurements. They are made once, without randomness, and kept in a directory whose name has their sizes and [`VERSION`].
//!
//! | file | what it holds |
//! |---|---|
//! | `maker` | makes blocks and submits them to a real node |
//! | `signed` | signed payments, for memory and kills |
//! | `coins` | a large coin set, and blocks that spend from it without signatures |
//! | `long` | a million blocks |
//! | `peer` | the peer from which the node fetches them |

pub mod coins;
pub mod long;
pub mod maker;
mod peer;
pub mod signed;

use std::fs::{self, File};
use std::io::{BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::Failure;
use crate::process::Program;

/// Raise this when a change makes other chains.
pub const VERSION: u32 = 2;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Figures {
    pub height: u32,
    /// Inputs of all transactions.
    pub inputs: u64,
    /// Transactions without the coinbases.
    pub transactions: u64,
    /// Unspent coins at the tip.
    pub coins: u64,
    /// Encoded bytes of all blocks.
    pub bytes: u64,
}

/// A chain on disk: a network file, a data directory without an index, and lists of encoded blocks.
#[derive(Clone, Debug, Default)]
pub struct Chain {
    directory: PathBuf,
    pub figures: Figures,
}

impl Chain {
    /// Returns the cached chain of this name, or makes it with `make`.
    pub fn find_or_make(
        cache: &Path,
        name: &str,
        make: impl FnOnce(&Path) -> Result<Figures, Failure>,
    ) -> Result<Chain, Failure> {
        let directory = cache.join(format!("{name}-v{VERSION}"));
        let figures = directory.join("figures.json");
        if !figures.is_file() {
            eprintln!("making {}", directory.display());
            let unfinished = cache.join(format!("{name}.making-{}", std::process::id()));
            fs::create_dir_all(&unfinished)?;
            let made = make(&unfinished)?;
            fs::write(unfinished.join("figures.json"), serde_json::to_vec_pretty(&made)?)?;
            if directory.exists() {
                fs::remove_dir_all(&directory)?;
            }
            fs::rename(&unfinished, &directory)?;
        }
        let figures = serde_json::from_slice(&fs::read(figures)?)?;
        Ok(Chain { directory, figures })
    }

    pub fn network(&self) -> PathBuf {
        self.directory.join("network.toml")
    }

    /// The data directory, with only the blocks.
    pub fn data(&self) -> PathBuf {
        self.directory.join("data")
    }

    /// Reads a list that [`keep_list`] saved.
    pub fn list(&self, name: &str) -> Result<Vec<Vec<u8>>, Failure> {
        let mut file = BufReader::new(File::open(self.directory.join(name))?);
        let mut items = Vec::new();
        let mut length = [0; 4];
        while file.read_exact(&mut length).is_ok() {
            let mut item = vec![0; u32::from_le_bytes(length) as usize];
            file.read_exact(&mut item)?;
            items.push(item);
        }
        Ok(items)
    }

    pub fn program(&self, path: &Path, processors: Option<usize>) -> Program {
        Program { path: path.to_owned(), network: self.network(), processors }
    }
}

/// Saves a list beside a chain.
pub fn keep_list(directory: &Path, name: &str, items: &[Vec<u8>]) -> Result<(), Failure> {
    let mut file = BufWriter::new(File::create(directory.join(name))?);
    for item in items {
        file.write_all(&u32::try_from(item.len())?.to_le_bytes())?;
        file.write_all(item)?;
    }
    Ok(file.flush()?)
}
