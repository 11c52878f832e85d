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

/// The variable that names the directory of the local testnet.
pub const TESTNET_VARIABLE: &str = "TALLY_TESTNET_DIR";

/// The directory of the local testnet, if nobody names one. In the repository it is the one of the script `testnet/up`.
pub fn usual_testnet() -> PathBuf {
    usual_testnet_in(Path::new(""))
}

pub(crate) fn usual_testnet_in(parent: &Path) -> PathBuf {
    let of_the_script = parent.join("testnet").join("data");
    if of_the_script.is_dir() { of_the_script } else { parent.join("testnet-data") }
}

#[cfg(test)]
mod tests;
