use std::fs;
use std::path::{Path, PathBuf};

use super::{FILES, commit, directory, finish};
use crate::files::Layout;

fn write(dir: &Path, name: &str, content: &str) {
    let path = dir.join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}

/// An old network for which a replacement is decided.
fn decided(dir: &Path, obsolete: &[&str]) -> Layout {
    let layout = Layout::create(Some(&dir.join("net"))).unwrap();
    for name in ["alice.wallet", "node-1/blocks/0", "node-1/blocks/1", "node-1/node.toml"] {
        write(layout.dir(), name, "old");
    }

    let unpacked = layout.dir().join("unpacked");
    for name in ["alice.wallet", "node-1/blocks/0", "node-2/blocks/0"] {
        write(&unpacked.join(FILES), name, "saved");
    }
    commit(&layout, &unpacked, &Vec::from_iter(obsolete.iter().map(PathBuf::from))).unwrap();
    layout
}

#[test]
fn a_repetition_deletes_no_new_file() {
    let dir = tempfile::tempdir().unwrap();
    let layout = decided(dir.path(), &["node-1/blocks"]);

    // This interrupts the moves: no directory can take the place of a file.
    write(layout.dir(), "node-2", "in the way");
    assert!(finish(&layout).is_err());
    fs::remove_file(layout.node_dir("node-2")).unwrap();

    for _ in 0..2 {
        finish(&layout).unwrap();
        let read = |name: &str| fs::read_to_string(layout.dir().join(name)).unwrap_or_default();
        assert_eq!(["alice.wallet", "node-1/blocks/0", "node-2/blocks/0"].map(read), ["saved"; 3]);
        assert_eq!(["node-1/blocks/1", "node-1/node.toml"].map(read), ["", "old"]);
    }
    assert!(!directory(&layout).join(FILES).exists());
}

#[test]
fn nothing_outside_the_directory_is_deleted() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "notes", "mine");
    let notes = dir.path().join("notes");
    let layout = decided(dir.path(), &["node-1/blocks", "../notes", notes.to_str().unwrap(), "", "."]);

    finish(&layout).unwrap();
    assert!(notes.exists());
    assert!(layout.node_dir("node-1").join("node.toml").exists());
}
