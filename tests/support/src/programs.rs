//! The workspace's programs, built from today's source.

use std::collections::BTreeSet;
use std::env;
use std::path::PathBuf;
use std::sync::Mutex;

use tally_launch::build::programs_beside;
use tally_primitives::sync::lock;

/// The folder with these programs. The first test that needs a program lets cargo bring it up to date, and the others wait for that.
pub fn folder_with(names: &[&'static str]) -> PathBuf {
    static BUILT: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut built = lock(&BUILT);
    // A test is `target/debug/deps/NAME`, and the programs are beside `deps`.
    let test = env::current_exe().unwrap();
    let deps = test.parent().unwrap();
    if !names.iter().all(|name| built.contains(name)) {
        programs_beside(deps, names);
        built.extend(names);
    }
    deps.parent().unwrap().to_owned()
}

/// The path of one program.
pub fn path_of(name: &'static str) -> PathBuf {
    folder_with(&[name]).join(name)
}
