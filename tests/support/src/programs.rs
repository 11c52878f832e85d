//! The workspace's programs, built from today's source.
//!
//! Cargo builds only the programs of a test's own package, so a test starts Cargo for the others.

use std::collections::BTreeMap;
use std::env;
use std::path::PathBuf;
use std::sync::Mutex;

use tally_local::build::programs_beside;
use tally_primitives::sync::lock;

/// The folder with these programs. The first test that needs a program lets cargo bring it up to date, and the others wait for that.
pub fn folder_with(names: &[&'static str]) -> PathBuf {
    static FOLDERS: Mutex<BTreeMap<&str, PathBuf>> = Mutex::new(BTreeMap::new());
    let first = names.first().expect("a test names the programs that it needs");

    let mut folders = lock(&FOLDERS);
    if !names.iter().all(|name| folders.contains_key(name)) {
        let folder = programs_beside(&env::current_exe().unwrap(), names);
        folders.extend(names.iter().map(|name| (*name, folder.clone())));
    }
    folders[first].clone()
}

/// The path of one program.
pub fn path_of(name: &'static str) -> PathBuf {
    folder_with(&[name]).join(name)
}
