use std::io::{Error, ErrorKind};
use std::path::{Path, PathBuf};

use tally_node_store::OpenError;
use tally_node_store::directory::lock::LockError;

use super::{REFUSED, kept_by_systemd};
use crate::machine::CommandError;

#[test]
fn a_drive_without_locks_is_not_full() {
    let hint = |lock: fn(PathBuf, Error) -> LockError| {
        let error = lock(PathBuf::from("/mnt"), ErrorKind::Unsupported.into());
        CommandError::from(OpenError::from(error)).hint.unwrap()
    };
    assert!(hint(|directory, source| LockError::NoLocks { directory, source }).contains("another one with --data-dir"));
    assert_eq!(hint(|directory, source| LockError::Io { directory, source }), REFUSED);
}

#[test]
fn a_service_learns_which_lines_it_needs() {
    let failure = CommandError::failure("cannot make the directory");
    let hint = |path: &str| {
        let error = kept_by_systemd(&failure, Path::new(path));
        assert_eq!((error.code, error.message.as_str()), (2, "cannot make the directory"));
        error.hint.unwrap()
    };
    assert!(hint("/srv/chain").contains("the lines [Service] and ReadWritePaths=/srv/chain with `systemctl edit"));
    assert!(
        hint("/home/me/chain/genesis").contains("[Service], ProtectHome=no and ReadWritePaths=/home/me/chain with")
    );
}
