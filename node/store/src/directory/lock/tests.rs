use tempfile::TempDir;

use super::{LockError, holder, lock_directory};
use crate::tests::start_and_watch;

#[test]
fn a_second_lock_names_the_first_holder() {
    let directory = TempDir::new().unwrap();
    let first = lock_directory(directory.path()).unwrap();
    let error = lock_directory(directory.path()).unwrap_err();
    let LockError::InUse { pid, .. } = &error else {
        panic!("{error}");
    };
    assert_eq!(*pid, Some(std::process::id()));
    let text = error.to_string();
    assert!(text.contains(&directory.path().display().to_string()));
    drop(first);
    lock_directory(directory.path()).unwrap();
}

#[test]
fn a_holder_that_lets_go_is_waited_for() {
    let directory = TempDir::new().unwrap();
    let first = lock_directory(directory.path()).unwrap();
    std::thread::scope(|scope| {
        let second = start_and_watch(scope, || lock_directory(directory.path()));
        drop(first);
        second.join().unwrap().unwrap();
    });
}

#[test]
fn a_holder_in_a_container_gets_no_number() {
    assert_eq!(holder(Some(7)), "process 7");
    for pid in [Some(1), Some(std::process::id()), None] {
        assert_eq!(holder(pid), "another process, perhaps in a container");
    }
}
