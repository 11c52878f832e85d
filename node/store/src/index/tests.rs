use tally_node_core::chain::store::StoreError;
use tempfile::TempDir;

use super::engine::IndexError;
use crate::tests::open;

#[test]
fn an_unexplained_failure_casts_doubt_until_a_check() {
    let directory = TempDir::new().unwrap();
    let store = open(directory.path()).store;
    let index = &store.parts.index;
    let stopped = || index.engine_failed(IndexError::Stopped { reason: "an earlier error".to_owned() });
    assert!(matches!(stopped(), StoreError::Io { .. }));

    let panicked = index.engine_failed(IndexError::Unexplained { reason: "it panicked".to_owned() });
    assert!(matches!(panicked, StoreError::Unexplained { .. }));
    assert!(matches!(stopped(), StoreError::Unexplained { .. }));
    assert!(store.is_in_doubt());

    store.check_index().unwrap();
    assert!(!store.is_in_doubt());
}
