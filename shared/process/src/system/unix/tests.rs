use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};

use super::{Errno, close_public_file, closing_command, file_behind, is_unsupported};

#[test]
fn only_a_regular_file_is_behind_an_output() {
    assert!(file_behind(&tempfile::tempfile().unwrap()).is_some());

    let (_reader, writer) = io::pipe().unwrap();
    assert!(file_behind(&writer).is_none());
    assert!(file_behind(&File::open("/dev/null").unwrap()).is_none());
}

#[test]
fn only_a_public_file_is_closed() {
    for (before, after) in [(0o644, 0o600), (0o666, 0o600), (0o604, 0o600), (0o640, 0o640), (0o600, 0o600)] {
        let file = tempfile::tempfile().unwrap();
        file.set_permissions(Permissions::from_mode(before)).unwrap();

        assert_eq!(close_public_file(&file).unwrap(), before != after, "{before:o}");
        assert_eq!(file.metadata().unwrap().mode() & 0o777, after, "{before:o}");
    }
}

#[test]
fn a_closed_file_stays_readable_for_its_reader() {
    let command = |mode, reads_as_owner| closing_command("node.toml", mode, reads_as_owner, 998);
    assert_eq!(command(0o100_644, true).unwrap(), "chmod go= node.toml");
    assert_eq!(command(0o100_640, true).unwrap(), "chmod go= node.toml");
    assert_eq!(command(0o100_600, true), None);
    assert_eq!(command(0o100_644, false).unwrap(), "chgrp 998 node.toml && chmod g=r,o= node.toml");
    assert_eq!(command(0o100_640, false), None, "the advice was followed");
}

#[test]
fn a_failing_disk_is_not_an_unsupported_sync() {
    assert!(is_unsupported(&Errno::INVAL.into()));
    assert!(is_unsupported(&Errno::NOTSUP.into()));
    assert!(!is_unsupported(&Errno::IO.into()));
    assert!(!is_unsupported(&Errno::NOSPC.into()));
}

#[test]
fn processor_time_is_read_in_all_forms() {
    assert_eq!(super::parse_ps_time("  2:03.45\n"), Some(123));
    assert_eq!(super::parse_ps_time("01:02:03"), Some(3723));
    assert_eq!(super::parse_ps_time(""), None);
    assert!(super::processor_seconds(std::process::id()).is_some());
}
