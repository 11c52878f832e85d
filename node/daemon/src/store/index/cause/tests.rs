use std::io::{self, ErrorKind};

use lsm_tree::Error as LsmError;
use rustix::io::Errno;
use tally_node_core::chain::store::StoreError;

use super::{Cause, IndexError, guarded};
use crate::store::index::Table;

fn system(errno: Errno) -> io::Error {
    io::Error::from_raw_os_error(errno.raw_os_error())
}

#[test]
fn only_wrong_bytes_prove_damage() {
    let cases = [
        (LsmError::InvalidTrailer, Cause::Damage),
        (LsmError::Unrecoverable, Cause::Unexplained),
        (LsmError::Io(system(Errno::NOENT)), Cause::Unexplained),
        (LsmError::Io(io::Error::other(format!("{:?}", system(Errno::IO)))), Cause::Unexplained),
        (LsmError::Io(ErrorKind::UnexpectedEof.into()), Cause::Unexplained),
        (LsmError::Io(system(Errno::NOSPC)), Cause::Refusal),
        (LsmError::Io(ErrorKind::TimedOut.into()), Cause::Refusal),
        (LsmError::Io(io::Error::other("something new")), Cause::Refusal),
    ];
    for (error, cause) in cases {
        let error = fjall::Error::Storage(error);
        assert_eq!(Cause::of(&error), cause, "{error}");
    }
    assert_eq!(Cause::of(&std::fmt::Error), Cause::Refusal);
}

#[test]
fn a_panic_proves_nothing() {
    let error = guarded::<(), io::Error>(|| panic!("out of bounds")).unwrap_err();
    assert!(matches!(&error, IndexError::Unexplained { reason } if reason.contains("out of bounds")), "{error}");
}

#[test]
fn a_closed_engine_or_long_value_is_not_damage() {
    let closed = IndexError::Stopped { reason: "it is closed".to_owned() };
    let too_long = IndexError::ValueTooLong { table: Table::Meta, size: 2, max: 1 };
    for error in [closed, too_long] {
        assert!(matches!(StoreError::from(error), StoreError::Io { .. }));
    }
}
