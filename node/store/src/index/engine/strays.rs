//! Other programs' files among an engine's own.
//!
//! fjall and sled list their directories, and fail on a name that they cannot parse, such as `Thumbs.db` among the tables.
//! That would count as damage. So such files move to `strays/` in the index before the engine opens it.

use std::ffi::OsStr;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use tally_process::system::replace_file;

use super::{Engine, Result, io_error, read_error};
use crate::directory::ownership::Maker;

const DIRECTORY: &str = "strays";

/// Moves the stray files at the top of the index. A directory there may be the operator's, and never moves.
pub(super) fn move_top_strays(index: &Path, engine: Engine) -> Result<()> {
    move_where(index, index, |name| {
        let path = index.join(name);
        engine.parses_name(name) && !Maker::Engine(engine).has_made(&path) && !path.is_dir()
    })
}

/// Frees the names of an engine that has no index here. An interrupted start may have left such files, but nothing
/// proves that.
pub fn free_names(index: &Path, engine: Engine) -> Result<()> {
    move_where(index, index, |name| Maker::Engine(engine).has_made(&index.join(name)))
}

/// Moves the entries of one of the engine's own directories whose names `is_stray` accepts.
pub(super) fn move_strays(index: &Path, directory: &Path, is_stray: impl Fn(&str) -> bool) -> Result<()> {
    move_where(index, directory, |name| name.to_str().is_none_or(&is_stray))
}

fn move_where(index: &Path, directory: &Path, is_stray: impl Fn(&OsStr) -> bool) -> Result<()> {
    let entries = match fs::read_dir(directory).and_then(Iterator::collect::<io::Result<Vec<_>>>) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        entries => entries.map_err(|source| read_error(directory, source))?,
    };

    for entry in entries.iter().filter(|entry| is_stray(&entry.file_name())) {
        match move_stray(index, entry) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(io_error("moving", &entry.path(), error)),
            _ => {}
        }
    }
    Ok(())
}

fn move_stray(index: &Path, entry: &fs::DirEntry) -> io::Result<()> {
    let name = entry.file_name();
    // The attributes that macOS gave one of the engine's files. They come back in every run, and would pile up.
    if name.as_encoded_bytes().starts_with(b"._") && entry.file_type()?.is_file() {
        return fs::remove_file(entry.path());
    }

    let directory = |number: u64| index.join(DIRECTORY).join(number.to_string());
    let mut number = 1;
    while directory(number).join(&name).symlink_metadata().is_ok() {
        number += 1;
    }

    fs::create_dir_all(directory(number))?;
    let target = directory(number).join(&name);
    replace_file(&entry.path(), &target)?;
    tracing::info!(from = %entry.path().display(), to = %target.display(), "moved another program's file");
    Ok(())
}
