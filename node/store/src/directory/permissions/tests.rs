use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

use tally_local::node_files::own_names;
use tempfile::TempDir;

use super::{left_open, protect};
use crate::directory::lock::lock_directory;

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

/// A data directory created by a node, but readable by others.
fn open_directory() -> TempDir {
    let directory = TempDir::new().unwrap();
    let path = directory.path();
    fs::create_dir(path.join("blocks")).unwrap();
    for name in [".lock", "blocks/blocks-00000.dat", "node.toml"] {
        fs::write(path.join(name), "").unwrap();
        set_mode(&path.join(name), 0o644);
    }
    set_mode(&path.join("blocks"), 0o755);
    set_mode(path, 0o755);
    directory
}

#[test]
fn others_cannot_open_a_data_directory() {
    let directory = open_directory();
    let path = directory.path();
    protect(path);
    let modes = ["", "blocks", ".lock", "blocks/blocks-00000.dat"].map(|name| mode(&path.join(name)));
    assert_eq!(modes, [0o700, 0o700, 0o600, 0o600]);
    assert_eq!(mode(&path.join("node.toml")), 0o644, "the operator's file is left alone");
}

#[test]
fn keys_and_records_from_a_backup_are_closed() {
    let keys = ["node.key", "onion.key", "onion-identity.key", "token.key", "tls.key"];
    for name in keys.into_iter().chain(["refused.json", "block-dates.json"]) {
        let directory = open_directory();
        let file = directory.path().join(name);
        fs::write(&file, "").unwrap();
        set_mode(&file, 0o644);

        assert_eq!(left_open(directory.path()), None, "{name}");
        assert_eq!(mode(&file), 0o600, "{name}");
    }
}

#[test]
fn what_a_link_leads_to_stays_open() {
    let outside = TempDir::new().unwrap();
    let file = outside.path().join("file");
    fs::write(&file, "").unwrap();
    set_mode(&file, 0o644);
    set_mode(outside.path(), 0o755);

    for name in own_names() {
        let is_disk = name == "blocks" || name == "index";
        let targets = if is_disk { vec![&*file] } else { vec![&*file, outside.path()] };
        for target in targets {
            let directory = TempDir::new().unwrap();
            symlink(target, directory.path().join(name)).unwrap();

            drop(lock_directory(directory.path()));
            protect(directory.path());
            assert_eq!((mode(&file), mode(outside.path())), (0o644, 0o755), "{name}");
        }
    }
}

#[test]
fn blocks_on_their_own_disk_are_closed() {
    let disk = open_directory();
    let directory = TempDir::new().unwrap();
    symlink(disk.path().join("blocks"), directory.path().join("blocks")).unwrap();

    protect(directory.path());
    assert_eq!(mode(&disk.path().join("blocks/blocks-00000.dat")), 0o600);
}

/// A container may have a device in place of a file. A pipe is the special file that every user can make.
#[test]
fn special_files_stay_open() {
    let directory = open_directory();
    let pipe = directory.path().join("fees.dat");
    tally_testing::unix::make_pipe(&pipe);
    set_mode(&pipe, 0o666);

    protect(directory.path());
    assert_eq!(mode(&pipe), 0o666);
}

#[test]
fn a_directory_with_other_things_stays_open() {
    let directory = open_directory();
    let path = directory.path();
    fs::write(path.join("thesis.txt"), "years of work").unwrap();
    set_mode(&path.join("thesis.txt"), 0o644);
    let reason = left_open(path).unwrap();
    assert!(reason.starts_with("it holds thesis.txt, "), "{reason}");
    assert_eq!((mode(path), mode(&path.join("thesis.txt"))), (0o755, 0o644));
    assert_eq!((mode(&path.join("blocks")), mode(&path.join(".lock"))), (0o700, 0o600));
}

#[test]
fn what_desktops_and_shells_leave_keeps_no_directory_open() {
    let directory = open_directory();
    let path = directory.path();
    // As macOS and `nohup` make them.
    for (name, mode) in [(".DS_Store", 0o644), ("nohup.out", 0o600)] {
        fs::write(path.join(name), "").unwrap();
        set_mode(&path.join(name), mode);
    }
    assert_eq!(left_open(path), None);
    assert_eq!(mode(path), 0o700);
}

#[test]
fn a_closed_directory_needs_no_warning() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("data");
    // Not a directory, so protecting its contents fails.
    fs::write(&path, "").unwrap();
    for (mode, is_left_open) in [(0o700, false), (0o755, true)] {
        set_mode(&path, mode);
        assert_eq!(left_open(&path).is_some(), is_left_open, "{mode:o}");
    }
}
