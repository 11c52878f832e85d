use std::io::{self, ErrorKind};

use lsm_tree::Error as LsmError;
use rustix::io::Errno;
use tally_node_core::chain::store::StoreError;

use super::{EngineFault, IndexError, guarded};
use crate::index::engine::Table;

fn system(errno: Errno) -> io::Error {
    io::Error::from_raw_os_error(errno.raw_os_error())
}

#[test]
fn only_wrong_bytes_prove_damage() {
    let cases = [
        (LsmError::InvalidTrailer, EngineFault::Damage),
        (LsmError::Unrecoverable, EngineFault::Unexplained),
        (LsmError::Io(system(Errno::NOENT)), EngineFault::Unexplained),
        (LsmError::Io(io::Error::other(format!("{:?}", system(Errno::IO)))), EngineFault::Unexplained),
        (LsmError::Io(ErrorKind::UnexpectedEof.into()), EngineFault::Unexplained),
        (LsmError::Io(system(Errno::NOSPC)), EngineFault::Refusal),
        (LsmError::Io(ErrorKind::TimedOut.into()), EngineFault::Refusal),
        (LsmError::Io(io::Error::other("something new")), EngineFault::Refusal),
    ];
    for (error, cause) in cases {
        let error = fjall::Error::Storage(error);
        assert_eq!(EngineFault::of(&error), cause, "{error}");
    }
    assert_eq!(EngineFault::of(&std::fmt::Error), EngineFault::Refusal);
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
