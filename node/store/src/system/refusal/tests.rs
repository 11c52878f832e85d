//! What the system refuses is not damage.

use std::io::{self, ErrorKind};

use rustix::io::Errno;

use super::{is_refusal, is_refusal_text, refusal_to_read, system_error};

fn of(errno: Errno) -> io::Error {
    io::Error::from_raw_os_error(errno.raw_os_error())
}

#[test]
fn what_the_system_refuses_is_no_damage() {
    for errno in [Errno::MFILE, Errno::NFILE, Errno::NOSPC, Errno::DQUOT, Errno::ROFS, Errno::ACCESS, Errno::NOMEM] {
        assert!(is_refusal(&of(errno)), "{errno}");
        // As engines return it: wrapped, or only as text.
        assert!(is_refusal(&io::Error::other(of(errno))), "{errno}");
        assert!(is_refusal(&io::Error::other(format!("{:?}", of(errno)))), "{errno}");
        assert!(is_refusal_text(&format!("called `Result::unwrap()` on an `Err` value: {:?}", of(errno))), "{errno}");
    }
    assert!(is_refusal(&ErrorKind::StorageFull.into()));
}

#[test]
fn what_the_disk_has_lost_is_damage() {
    for errno in [Errno::IO, Errno::NOENT, Errno::INVAL] {
        assert!(!is_refusal(&of(errno)), "{errno}");
    }
    for kind in [ErrorKind::UnexpectedEof, ErrorKind::InvalidData, ErrorKind::Other] {
        assert!(!is_refusal(&kind.into()), "{kind}");
    }
    assert!(!is_refusal_text("index out of bounds: the len is 24"));
}

#[test]
fn a_refusal_is_told_in_the_systems_words() {
    let full = of(Errno::NOSPC);
    for text in [format!("FjallError: Storage(Io({full:?}))"), format!("I/O error: {full}")] {
        assert_eq!(system_error(&text).to_string(), full.to_string());
    }
    assert_eq!(system_error("somebody else has it open").to_string(), "somebody else has it open");
}

#[test]
fn a_missing_file_does_not_count_as_refused() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("mempool.dat");
    assert!(refusal_to_read(&path).is_none());
    std::fs::write(&path, "").unwrap();
    assert!(refusal_to_read(&path).is_none());
}
