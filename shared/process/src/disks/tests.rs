use std::sync::Barrier;
use std::thread;

use super::*;

const MOUNT: &str = "/disk";

fn is_remembered(home: &Path, directory: &str) -> bool {
    Disks::read(home).unwrap().mount_of(Path::new(directory)) == Some(Path::new(MOUNT))
}

fn add(home: &Path, directory: &str) {
    update(home, &Location { mount: Path::new(MOUNT), directory: Path::new(directory), needs_protection: true })
        .unwrap();
}

fn write_file(home: &Path, text: &str) {
    fs::create_dir(home.join(".tallystick")).unwrap();
    fs::write(file_in(home), text).unwrap();
}

/// The line of a directory on the disk of `home`.
fn line_of(home: &Path, name: &str) -> String {
    format!("{}\t{}\n", mount_point(home).unwrap().display(), home.join(name).display())
}

/// Lines of a deleted directory, with more than this many bytes.
fn deleted_lines(home: &Path, bytes: usize) -> String {
    let line = line_of(home, "deleted");
    line.repeat(bytes / line.len() + 1)
}

#[test]
fn a_long_file_loses_only_deleted_directories() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    fs::create_dir(home.join("used")).unwrap();
    let kept = format!("# a remark\n{MOUNT}\t/disk/unmounted\n{}", line_of(home, "used"));
    write_file(home, &format!("{kept}{}", deleted_lines(home, 1 << 20)));

    add(home, "/disk/new");
    assert_eq!(Disks::read(home).unwrap().text, format!("{kept}{MOUNT}\t/disk/new\n"));
}

#[test]
fn a_short_file_keeps_all_lines() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let deleted = line_of(home, "deleted");
    write_file(home, &deleted);

    add(home, "/disk/new");
    assert_eq!(Disks::read(home).unwrap().text, format!("{deleted}{MOUNT}\t/disk/new\n"));
}

#[test]
fn a_dropped_line_revives_no_earlier_one() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    write_file(home, &format!("{MOUNT}\t{}\n{}", home.join("moved").display(), line_of(home, "moved")));

    Disks::read(home).unwrap().drop_deleted().unwrap();
    assert_eq!(Disks::read(home).unwrap().text, "");
}

#[test]
fn another_program_may_create_the_file() {
    for _ in 0..200 {
        let home = tempfile::tempdir().unwrap();
        let start = Barrier::new(2);

        thread::scope(|scope| {
            let writer = scope.spawn(|| {
                start.wait();
                add(home.path(), "/disk/a");
            });

            start.wait();
            while !writer.is_finished() {
                Disks::read(home.path()).unwrap();
            }
        });
        assert!(is_remembered(home.path(), "/disk/a"));
    }
}

#[test]
fn two_programs_keep_each_others_lines() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    write_file(home, &deleted_lines(home, LONG_BYTES));
    let start = Barrier::new(2);

    thread::scope(|scope| {
        scope.spawn(|| {
            start.wait();
            add(home, "/disk/a");
        });

        start.wait();
        add(home, "/disk/b");
    });
    assert!(is_remembered(home, "/disk/a"));
    assert!(is_remembered(home, "/disk/b"));
    assert_eq!(Disks::read(home).unwrap().text.lines().count(), 2);
}

#[test]
fn a_file_in_utf16_gets_a_readable_line() {
    let home = tempfile::tempdir().unwrap();
    let file = Disks::read(home.path()).unwrap().file;
    fs::create_dir(file.parent().unwrap()).unwrap();
    fs::write(file, Vec::from_iter("\u{feff}/disk\t/disk/a\r\n".encode_utf16().flat_map(u16::to_le_bytes))).unwrap();

    add(home.path(), "/disk/b");
    assert!(is_remembered(home.path(), "/disk/a"));
    assert!(is_remembered(home.path(), "/disk/b"));
}
