use std::fs;
use std::path::Path;

use tally_node_core::chain::store::ChainStore;
use tempfile::TempDir;

use super::Maker;
use crate::index::engine::Engine;
use crate::tests::{DiskChain, config, open, rebuilt};
use crate::{OpenError, SecondStore, Store, StoreConfig};

const TEXT: &str = "the only copy";

fn put(path: &Path) {
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, TEXT).unwrap();
}

fn top_of(path: &str) -> &str {
    path.split('/').next().unwrap()
}

fn store_with(engine: Engine) -> TempDir {
    let directory = TempDir::new().unwrap();
    let config = StoreConfig { engine: Some(engine), ..config(directory.path()) };
    DiskChain::on(Store::open(&config).unwrap().store).mine(2);
    directory
}

#[test]
fn name_and_kind_must_both_be_exact() {
    let check = |maker: Maker, own: &[&str], foreign: &[&str]| {
        for file in own.iter().chain(foreign) {
            let directory = TempDir::new().unwrap();
            put(&directory.path().join(file));
            assert_eq!(maker.has_made(&directory.path().join(top_of(file))), own.contains(file), "{file}");
        }
    };

    check(
        Maker::FlatFiles,
        &["blocks-00000.dat", "undo-123456.dat"],
        &["blocks-1.dat", "undo-+0001.dat", "undo-00001.dat/a", "db"],
    );
    check(
        Maker::Engine(Engine::Sled),
        &["db", "conf", "snap.00FF", "snap.00FF.generating", "blobs/12", "blobs/.DS_Store"],
        &["db/a", "conf/a", "snap.", "snap.2027-01", "snap.00FF/a", "blobs", "blobs/a", "blobs/2027/a", "lock"],
    );
    check(
        Maker::Engine(Engine::Fjall),
        &["0.jnl", "version", "keyspaces/1/current"],
        &["diary.jnl", "0.jnl/a", "version/a", "keyspaces", "keyspaces/shop/a", "blocks-00000.dat"],
    );
}

#[test]
fn an_obstacle_is_refused_by_name() {
    let cases = [
        (Engine::Sled, Engine::Sled, "snap.2027-01/a"),
        (Engine::Sled, Engine::Sled, "blobs/a"),
        (Engine::Fjall, Engine::Fjall, "diary.jnl/a"),
        (Engine::Fjall, Engine::Sled, "db/a"),
        (Engine::Fjall, Engine::Sled, "conf"),
        (Engine::Sled, Engine::Redb, "index.redb/a"),
    ];
    for (old, new, file) in cases {
        let directory = store_with(old);
        let index = directory.path().join("index");
        put(&index.join(file));

        let config = StoreConfig { engine: Some(new), ..config(directory.path()) };
        for error in [Store::open(&config).err(), Store::start_from_scratch(&config, SecondStore::Moves).err()] {
            let Some(OpenError::ForeignEntry { path, .. }) = error else { panic!("{file}: {error:?}") };
            assert_eq!(path, index.join(top_of(file)));
        }
        assert_eq!(fs::read_to_string(index.join(file)).unwrap(), TEXT);
        assert_eq!(Engine::proven_in(&index), Some(old));
    }
}

#[test]
fn a_damaged_signature_keeps_the_engine() {
    for engine in Engine::ALL {
        let directory = store_with(engine);
        let index = directory.path().join("index");
        put(&index.join(engine.signature().file));
        put(&index.join("notes.txt"));

        rebuilt(Store::open_for_reindex(&config(directory.path())).unwrap());
        assert_eq!(Engine::proven_in(&index), Some(engine));
        assert!(!index.join("strays").exists());
    }
}

#[test]
fn common_names_are_not_an_index() {
    let directory = store_with(Engine::Fjall);
    let index = directory.path().join("index");
    fs::remove_dir_all(&index).unwrap();
    for name in ["conf", "db", "blobs/7", "version"] {
        put(&index.join(name));
    }

    assert!(rebuilt(open(directory.path())).tip().unwrap().is_some());
    for name in ["conf", "db", "blobs/7", "strays/1/version"] {
        assert_eq!(fs::read_to_string(index.join(name)).unwrap(), TEXT);
    }
}

#[test]
fn another_programs_sled_is_not_a_node() {
    let directory = TempDir::new().unwrap();
    drop(Engine::Sled.open(&directory.path().join("index")).unwrap());

    let error = Store::open(&config(directory.path())).err().unwrap();
    assert!(matches!(error, OpenError::NotANodes { found: "index", .. }), "{error}");
}

#[test]
fn a_second_database_is_never_guessed_at() {
    let directory = store_with(Engine::Redb);
    let index = directory.path().join("index");
    drop(Engine::Sled.open(&index).unwrap());

    let error = Store::open(&config(directory.path())).err().unwrap();
    assert!(matches!(error, OpenError::SeveralEngines { .. }), "{error}");

    rebuilt(Store::open_for_reindex(&StoreConfig { engine: Some(Engine::Redb), ..config(directory.path()) }).unwrap());
    assert!(Engine::Sled.is_proven_in(&index));
}

#[test]
fn a_backup_among_blobs_survives_a_reindex() {
    let directory = store_with(Engine::Sled);
    put(&directory.path().join("index/blobs/notes.bak"));

    rebuilt(Store::open_for_reindex(&config(directory.path())).unwrap());
    assert_eq!(fs::read_to_string(directory.path().join("index/strays/1/notes.bak")).unwrap(), TEXT);
}

#[test]
fn foreign_files_do_not_count_as_disk_use() {
    let directory = store_with(Engine::Redb);
    let store = open(directory.path()).store;
    let before = store.bytes_on_disk();

    put(&directory.path().join("index/photos/a"));
    put(&directory.path().join("blocks/blocks-7.dat"));
    assert_eq!(store.bytes_on_disk(), before);
}
