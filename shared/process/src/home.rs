//! Paths that people need not type in full.

use std::env;
use std::path::{Path, PathBuf};

/// Replaces a `~` at the beginning of a path with the home directory. A shell does that only at the beginning of a word,
/// and not in settings. A file of this name is `./~`.
pub fn expand(path: &Path) -> PathBuf {
    let home = env::home_dir().filter(|home| !home.as_os_str().is_empty());
    match (path.strip_prefix("~"), home) {
        (Ok(below), Some(home)) if below.as_os_str().is_empty() => home,
        (Ok(below), Some(home)) => home.join(below),
        _ => path.to_owned(),
    }
}

#[cfg(test)]
mod tests;
