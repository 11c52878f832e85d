use std::fs;
use std::os::unix::fs::symlink;

use tally_local::node_files::replaced_names;
use tally_primitives::params::Params;

use super::{belongs_to_node, refuse_foreign_files};
use crate::{OpenError, Store, StoreConfig};

#[test]
fn files_of_somebody_else_survive_a_wrong_directory() {
    for name in replaced_names() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path();
        let config = StoreConfig::new(path, Params::devnet().genesis_hash());
        fs::write(path.join("thesis.txt"), "years of work").unwrap();
        fs::write(path.join(name), "years of work").unwrap();
        let error = Store::open(&config).err().unwrap();
        assert!(matches!(error, OpenError::NotANodes { found, .. } if found == name), "{name}: {error}");
        assert_eq!(fs::read_to_string(path.join(name)).unwrap(), "years of work");
        assert_eq!(fs::read_dir(path).unwrap().count(), 2, "nothing was added");
        fs::remove_file(path.join(name)).unwrap();
        // Files with other names do no harm.
        drop(Store::open(&config).unwrap());
    }
}

#[test]
fn one_sign_of_a_node_is_enough() {
    let directory = tempfile::tempdir().unwrap();
    let config = StoreConfig::new(directory.path(), Params::devnet().genesis_hash());
    drop(Store::open(&config).unwrap());
    fs::write(directory.path().join("peers.dat"), "damaged").unwrap();
    fs::write(directory.path().join("genesis"), "damaged").unwrap();
    refuse_foreign_files(directory.path()).unwrap();
    fs::remove_dir_all(directory.path().join("index")).unwrap();
    assert!(refuse_foreign_files(directory.path()).is_err());
    fs::write(directory.path().join("node.key"), format!("{}\n", "ab".repeat(32))).unwrap();
    refuse_foreign_files(directory.path()).unwrap();
}

#[test]
fn a_directory_that_cannot_be_read_is_nobodys() {
    let directory = tempfile::tempdir().unwrap();
    assert!(!belongs_to_node(directory.path()).unwrap());
    // The system refuses to follow it, just as it refuses to read another user's file.
    symlink("genesis", directory.path().join("genesis")).unwrap();
    let error = refuse_foreign_files(directory.path()).unwrap_err();
    assert!(matches!(error, OpenError::Io { .. }), "{error}");
}
