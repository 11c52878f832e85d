//! Keeps an unusable index that the block files cannot replace.
//!
//! In a pruned store, and in one that began with a snapshot, only the index has the UTXO set. The node continues without
//! it, but its owner may still be able to rescue it. So it moves to `set-aside/N/`, which the node never deletes.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use tally_primitives::block::Header;
use tally_primitives::units::Height;
use tally_process::files::{create_directory, list_directory, sync_name};

use super::directory::{BLOCKS_DIRECTORY, INDEX_DIRECTORY, SET_ASIDE_DIRECTORY, block_files, is_pruned};
use super::flat::{FlatError, Found};
use super::open::{OpenError, StoreConfig};
use super::records::Meta;

/// Sets the index aside unless it can be rebuilt. `meta` is its description, if that can be read.
pub fn keep_if_irreplaceable(config: &StoreConfig, meta: Option<&Meta>) -> Result<(), OpenError> {
    let path = config.directory.join(INDEX_DIRECTORY);
    let is_empty = !path.exists() || list_directory(&path).is_ok_and(|entries| entries.is_empty());
    if is_empty || can_be_rebuilt(config, meta)? {
        return Ok(());
    }

    let kept = set_aside(&config.directory).map_err(|source| OpenError::Io { action: "set aside", path, source })?;
    tracing::warn!(
        path = %kept.display(),
        "the block files cannot replace the old index, so it is set aside; delete it when the node has its chain again"
    );
    Ok(())
}

fn can_be_rebuilt(config: &StoreConfig, meta: Option<&Meta>) -> Result<bool, FlatError> {
    if is_pruned(config)? {
        return Ok(false);
    }

    let blocks = block_files(config);
    if let Some(meta) = meta {
        return Ok(meta.snapshot.is_none()
            && meta.blocks_from == Height::GENESIS
            && blocks.reaches(meta.blocks_end)?);
    }

    // A store that began with a snapshot has genesis, but not block 1.
    blocks.any(|found: &Found| {
        found.payload.first_chunk().is_some_and(|bytes| Header::from_bytes(bytes).prev_block == config.genesis)
    })
}

/// Returns the directory that has the index afterwards.
fn set_aside(data_dir: &Path) -> io::Result<PathBuf> {
    let directory = |number: u64| data_dir.join(SET_ASIDE_DIRECTORY).join(number.to_string());
    let mut number = 1;
    while directory(number).exists() {
        number += 1;
    }
    let kept = directory(number);

    // The index refers to flat files that the node is about to delete. Links keep them, on drives that have links:
    // copies could fill the disk.
    let blocks = kept.join(BLOCKS_DIRECTORY);
    create_directory(&blocks)?;
    for file in list_directory(&data_dir.join(BLOCKS_DIRECTORY))? {
        let _ = fs::hard_link(file.path(), blocks.join(file.file_name()));
    }

    let index = kept.join(INDEX_DIRECTORY);
    fs::rename(data_dir.join(INDEX_DIRECTORY), &index)?;
    for path in [&index, &kept, &data_dir.join(SET_ASIDE_DIRECTORY)] {
        sync_name(path)?;
    }
    Ok(kept)
}
