//! The network files that a user keeps side by side.

use std::path::{Path, PathBuf};

use tally_primitives::params::Params;
use tally_process::files::{directory_of, list_directory, read_text};

/// Most files that [`networks_beside`] reads, and the largest.
const MAX_BESIDE: usize = 100;
const MAX_BESIDE_BYTES: u64 = 1 << 20;

/// The network files in the directory of a file that have the same ending, each with its path.
pub fn networks_beside(path: &Path) -> impl Iterator<Item = (String, Params)> + use<> {
    let entries = list_directory(directory_of(path)).into_iter().flatten().map(|entry| entry.path());
    let alike: Vec<PathBuf> = entries.filter(|other| other.extension() == path.extension()).collect();
    alike.into_iter().take(MAX_BESIDE).filter_map(|path| {
        // Opening a pipe would wait for its other end.
        let text = path.is_file().then(|| read_text(&path, MAX_BESIDE_BYTES).ok())??;
        let params = Params::from_toml(&text).ok()?;
        Some((path.display().to_string(), params))
    })
}
