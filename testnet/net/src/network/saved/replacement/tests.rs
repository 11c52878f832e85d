use std::fs;
use std::path::{Path, PathBuf};

use tally_local::testnet::{Chain, RestoredNodes};
use tally_primitives::hash::{BlockHash, Txid};
use tally_process::files::MAX_SMALL_BYTES;

use super::{FILES, UNPACKING, directory, finish};
use crate::files::{Layout, save_json};
use crate::network::saved::staging::Unpacked;

fn write(path: &Path, content: &str) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, content).unwrap();
}

fn read(layout: &Layout, name: &str) -> String {
    fs::read_to_string(layout.dir().join(name)).unwrap_or_default()
}

/// An old network with one node, and the unpacked files of a saved one with two.
fn unpacked(dir: &Path) -> (Layout, Unpacked) {
    let layout = Layout::create(Some(&dir.join("net"))).unwrap();
    for name in ["alice.wallet", "node-1/blocks/0", "node-1/blocks/1", "node-1/node.toml"] {
        write(&layout.dir().join(name), "old");
    }

    let unpacked = Unpacked::new(&layout).unwrap();
    for name in ["alice.wallet", "node-1/blocks/0", "node-2/blocks/0"] {
        write(&unpacked.place_of(Path::new(name)), "saved");
    }
    (layout, unpacked)
}

/// The same after the commit. The command that has unpacked the files is gone.
fn decided(dir: &Path, obsolete: &[&str]) -> Layout {
    let (layout, unpacked) = unpacked(dir);
    unpacked.commit(&Vec::from_iter(obsolete.iter().map(PathBuf::from))).unwrap();
    layout
}

#[test]
fn a_repetition_deletes_no_new_file() {
    let dir = tempfile::tempdir().unwrap();
    let layout = decided(dir.path(), &["node-1/blocks"]);

    // This interrupts the moves: no directory can take the place of a file.
    write(&layout.node_dir("node-2"), "in the way");
    assert!(finish(&layout).is_err());
    fs::remove_file(layout.node_dir("node-2")).unwrap();

    for _ in 0..2 {
        finish(&layout).unwrap();
        let read = |name| read(&layout, name);
        assert_eq!(["alice.wallet", "node-1/blocks/0", "node-2/blocks/0"].map(read), ["saved"; 3]);
        assert_eq!(["node-1/blocks/1", "node-1/node.toml"].map(read), ["", "old"]);
    }
    assert!(!directory(&layout).join(FILES).exists());
    assert!(!layout.node_dir("node-1").join(UNPACKING).exists());
}

#[test]
fn nothing_outside_the_directory_is_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let notes = dir.path().join("notes");
    write(&notes, "mine");
    let layout = decided(dir.path(), &["node-1/blocks", "../notes", notes.to_str().unwrap(), "", "."]);

    finish(&layout).unwrap();
    assert!(notes.exists());
    assert!(layout.node_dir("node-1").join("node.toml").exists());
}

#[test]
fn a_nodes_files_are_unpacked_on_its_disk() {
    let dir = tempfile::tempdir().unwrap();
    let (layout, unpacked) = unpacked(dir.path());
    assert!(unpacked.place_of(Path::new("node-1/blocks/0")).starts_with(layout.node_dir("node-1")));

    drop(unpacked);
    assert_eq!(layout.names().unwrap(), ["alice.wallet", "node-1"]);
    assert!(!layout.node_dir("node-1").join(UNPACKING).exists());
}

#[test]
fn a_restore_waits_for_a_nodes_missing_disk() {
    let dir = tempfile::tempdir().unwrap();
    let layout = decided(dir.path(), &["node-1/blocks"]);
    let away = dir.path().join("away");

    fs::rename(layout.node_dir("node-1"), &away).unwrap();
    assert!(finish(&layout).unwrap_err().to_string().contains("node-1 is missing"));
    assert_eq!(read(&layout, "alice.wallet"), "old");

    fs::rename(&away, layout.node_dir("node-1")).unwrap();
    finish(&layout).unwrap();
    assert_eq!(read(&layout, "node-1/blocks/0"), "saved");
}

#[test]
fn the_chain_gets_its_id_with_its_files() {
    let dir = tempfile::tempdir().unwrap();
    let layout = decided(dir.path(), &["node-1/blocks"]);
    assert_eq!(Chain::in_directory(layout.dir()), None);

    finish(&layout).unwrap();
    assert_eq!(Chain::in_directory(layout.dir()).unwrap().restored_wallets, ["alice.wallet"]);
}

#[test]
fn a_large_mempool_is_recorded_beside_the_id() {
    let txid = |number: u64| {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&number.to_be_bytes());
        Txid::from_bytes(bytes)
    };
    let mempools = (0..MAX_SMALL_BYTES / 64).map(txid).collect();
    let restored = RestoredNodes { tips: [BlockHash::from_bytes([1; 32])].into(), mempools };

    let dir = tempfile::tempdir().unwrap();
    let (layout, unpacked) = unpacked(dir.path());
    save_json(&unpacked.restored_nodes(), &restored).unwrap();
    unpacked.commit(&["node-1/blocks".into()]).unwrap();
    finish(&layout).unwrap();

    assert_eq!(Chain::in_directory(layout.dir()).unwrap().restored_nodes, restored);
}
