use super::{Errno, closing_command, is_unsupported};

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
