use std::fs::{self, File};
use std::io::{self, Write};

use super::{MAX_BYTES, Reader, create, old_path, rotate};

#[test]
fn rotation_bounds_a_log_that_stays_open() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("node.log");
    assert!(!rotate(&path));

    let mut writer = create(&path).unwrap();
    for _ in 0..2 {
        File::options().write(true).open(&path).unwrap().set_len(MAX_BYTES).unwrap();
        assert!(!rotate(&path));
        writer.write_all(b"last\n").unwrap();
        assert!(rotate(&path));
        writer.write_all(b"first\n").unwrap();

        assert_eq!(fs::read(&path).unwrap(), b"first\n");
        assert_eq!(fs::metadata(old_path(&path)).unwrap().len(), MAX_BYTES + 5);
    }
}

#[test]
fn a_reader_gets_each_line_once() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("node.log");
    let write = |old: &str, current: &str| {
        fs::write(old_path(&path), old).unwrap();
        fs::write(&path, current).unwrap();
    };

    write("1\n", "2\n");
    let mut reader = Reader::new(&path);
    let mut news = || io::read_to_string(&mut reader).unwrap();
    assert_eq!(news(), "1\n2\n");

    write("2\n3\n", "4\n5\n6\n");
    assert_eq!(news(), "3\n4\n5\n6\n", "the new log is already longer than the old one");
    write("4\n5\n6\n", "");
    assert_eq!(news(), "");
    write("4\n5\n6\n", "7\n");
    assert_eq!(news(), "7\n");

    fs::remove_file(&path).unwrap();
    assert_eq!(news(), "");
    fs::write(&path, "8\n").unwrap();
    assert_eq!(news(), "8\n");
}
