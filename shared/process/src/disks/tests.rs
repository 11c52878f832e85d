use std::sync::Barrier;
use std::thread;

use super::*;

const MOUNT: &str = "/disk";

fn is_remembered(home: &Path, directory: &str) -> bool {
    Disks::read(home).unwrap().mount_of(Path::new(directory)) == Some(Path::new(MOUNT))
}

#[test]
fn another_program_may_create_the_file() {
    for _ in 0..200 {
        let home = tempfile::tempdir().unwrap();
        let start = Barrier::new(2);

        thread::scope(|scope| {
            let writer = scope.spawn(|| {
                start.wait();
                Disks::read(home.path()).unwrap().add(Path::new(MOUNT), Path::new("/disk/a")).unwrap();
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
    let first = Disks::read(home.path()).unwrap();
    let second = Disks::read(home.path()).unwrap();

    first.add(Path::new(MOUNT), Path::new("/disk/a")).unwrap();
    second.add(Path::new(MOUNT), Path::new("/disk/b")).unwrap();
    assert!(is_remembered(home.path(), "/disk/a"));
    assert!(is_remembered(home.path(), "/disk/b"));
}

#[test]
fn a_file_in_utf16_gets_a_readable_line() {
    let home = tempfile::tempdir().unwrap();
    let file = Disks::read(home.path()).unwrap().file;
    fs::create_dir(file.parent().unwrap()).unwrap();
    fs::write(file, Vec::from_iter("/disk\t/disk/a\r\n".encode_utf16().flat_map(u16::to_le_bytes))).unwrap();

    Disks::read(home.path()).unwrap().add(Path::new(MOUNT), Path::new("/disk/b")).unwrap();
    assert!(is_remembered(home.path(), "/disk/a"));
    assert!(is_remembered(home.path(), "/disk/b"));
}
