use std::cell::Cell;
use std::fs::{self, File};
use std::io::{Seek, Write};
use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;

use super::{FileLock, LockError, NewFile, Readers, is_lock_file, open_lock_file, replace, replace_among_others};

fn names_in(directory: &TempDir) -> Vec<String> {
    let entries = fs::read_dir(directory.path()).unwrap();
    let mut names: Vec<String> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

fn write_among_others(path: &Path, text: &str) {
    replace_among_others(path, text.as_bytes(), Readers::Owner).unwrap();
}

fn lock(path: &Path) -> Result<FileLock, LockError> {
    FileLock::acquire(|| open_lock_file(path), Duration::ZERO)
}

#[test]
#[cfg(unix)]
fn a_new_shared_secret_closes_its_file() {
    use std::os::unix::fs::PermissionsExt;

    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("token.key");
    fs::write(&path, "old").unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).unwrap();

    assert_eq!(super::shared_secret(&path, "new", |_| false).unwrap(), "new");
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn an_unfinished_file_changes_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("w");
    replace(&path, b"old", Readers::Owner).unwrap();
    for create in [|path: &Path| NewFile::create(path, Readers::Owner), NewFile::create_among_others] {
        let mut new = create(&path).unwrap();
        new.write_all(b"new").unwrap();
        drop(new);
        assert_eq!(fs::read(&path).unwrap(), b"old");
        assert_eq!(names_in(&directory), ["w"]);
    }
    // A directory in the file's own place: renaming fails.
    fs::create_dir(directory.path().join("blocked")).unwrap();
    assert!(replace(&directory.path().join("blocked"), b"new", Readers::Owner).is_err());
    assert_eq!(names_in(&directory), ["blocked", "w"]);
}

#[test]
#[cfg(unix)]
fn a_private_file_is_closed_to_others() {
    use std::os::unix::fs::PermissionsExt;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("w");
    let mode = || fs::metadata(&path).unwrap().permissions().mode() & 0o777;
    // What a crash has left may be open to everybody.
    fs::write(directory.path().join("w.new"), "half").unwrap();
    let usual = directory.path().join("usual");
    File::create(&usual).unwrap();

    for replace in [replace, replace_among_others] {
        replace(&path, b"secret", Readers::Owner).unwrap();
        assert_eq!(mode(), 0o600);
        replace(&path, b"known", Readers::Everybody).unwrap();
        assert_eq!(mode(), fs::metadata(&usual).unwrap().permissions().mode() & 0o777);
    }
}

#[test]
fn only_leftovers_of_crashes_are_removed() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("w");
    let leftover = directory.path().join("w.0123456789abcdef.tmp");
    let others = ["w.tmp", "w.0123456789abcde.tmp", "w.0123456789abcdeg.tmp", "v.0123456789abcdef.tmp", "w.lock.tmp"];
    for name in others {
        fs::write(directory.path().join(name), name).unwrap();
    }
    // Another process still writes this one.
    let busy = File::create(&leftover).unwrap();
    busy.lock().unwrap();
    write_among_others(&path, "new");
    assert!(leftover.exists());
    drop(busy);
    write_among_others(&path, "newer");
    assert!(!leftover.exists());
    for name in others {
        assert_eq!(fs::read_to_string(directory.path().join(name)).unwrap(), name);
    }
}

/// Released versions remove temporary files of this form, unless they are locked.
#[test]
fn temporary_names_have_the_promised_form() {
    let directory = tempfile::tempdir().unwrap();
    let new = NewFile::create_among_others(&directory.path().join("w")).unwrap();
    let [name] = &names_in(&directory)[..] else { panic!("one file") };
    let random = name.strip_prefix("w.").and_then(|rest| rest.strip_suffix(".tmp")).unwrap();
    assert!(random.len() == 16 && random.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f')), "{name}");
    assert!(File::open(directory.path().join(name)).unwrap().try_lock().is_err());
    drop(new);
}

#[test]
fn many_writers_do_not_disturb_each_other() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("w");
    std::thread::scope(|scope| {
        for text in ["one", "two", "three", "four"] {
            let path = &path;
            scope.spawn(move || (0..50).for_each(|_| write_among_others(path, text)));
        }
    });
    assert!(["one", "two", "three", "four"].contains(&fs::read_to_string(&path).unwrap().as_str()));
    assert_eq!(names_in(&directory), ["w"]);
}

#[test]
fn a_lock_names_its_holder() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("lock");
    // Left by a process that was killed, the second one while it wrote.
    for left in ["42\n", "42", ""] {
        fs::write(&path, left).unwrap();
        let held = lock(&path).unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), format!("{}\n", std::process::id()));
        assert!(is_lock_file(&path));
        let error = lock(&path).unwrap_err();
        assert!(matches!(error, LockError::Held { pid: Some(pid) } if pid == std::process::id()), "{error}");
        assert!(matches!(FileLock::share(File::open(&path).unwrap()), Err(LockError::Held { .. })));
        drop(held);
        assert_eq!(fs::read_to_string(&path).unwrap(), "");
    }
}

#[test]
fn shared_locks_exclude_only_the_other_kind() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("lock");
    fs::write(&path, "42\n").unwrap();
    let share = || FileLock::share(File::open(&path).unwrap()).unwrap();
    let both = [share(), share()];
    assert!(matches!(lock(&path), Err(LockError::Held { pid: Some(42) })));
    drop(both);
    assert_eq!(fs::read_to_string(&path).unwrap(), "42\n", "the file is only read");
    lock(&path).unwrap();
}

#[test]
fn a_holder_that_lets_go_is_waited_for() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("lock");
    let held = Cell::new(Some(lock(&path).unwrap()));
    let tries = Cell::new(0);
    let open = || {
        tries.set(tries.get() + 1);
        // The holder removes the file and lets go: only a lock on the new file counts.
        if tries.get() == 3 {
            fs::remove_file(&path)?;
            drop(held.take());
        }
        open_lock_file(&path)
    };
    let _lock = FileLock::acquire(open, Duration::from_secs(60)).unwrap();
    assert_eq!(tries.get(), 3);
    assert!(lock(&path).is_err());
}

#[test]
fn a_lock_leaves_the_locked_file_unchanged() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("lock");
    // The last three look like what a lock file contains.
    for content in ["another file", "0042\n", "42 \n", "12345678901234567\n"] {
        fs::write(&path, content).unwrap();
        assert!(!is_lock_file(&path));
        let held = lock(&path).unwrap();
        assert!(matches!(lock(&path), Err(LockError::Held { pid: None })));
        drop(held);
        assert_eq!(fs::read_to_string(&path).unwrap(), content);
    }
}

#[test]
fn a_listing_leaves_out_clutter() {
    let directory = TempDir::new().unwrap();
    let clutter = [".DS_Store", "._a.wallet", "Thumbs.db", "Desktop.ini", "a~", ".a.swp", "#a#", ".#a", "a.bak"];
    for name in clutter.into_iter().chain(["a.wallet", ".lock"]) {
        fs::write(directory.path().join(name), "x").unwrap();
    }

    let listed = super::list_directory(directory.path()).unwrap();
    assert_eq!(listed.iter().map(fs::DirEntry::file_name).collect::<Vec<_>>(), [".lock", "a.wallet"]);
}

#[test]
fn a_backup_keeps_its_directory() {
    let directory = TempDir::new().unwrap();
    let backup = directory.path().join("a.wallet~");
    fs::write(&backup, "keys").unwrap();
    fs::write(directory.path().join(".DS_Store"), "x").unwrap();
    assert!(super::remove_empty_directory(directory.path()).is_err());

    fs::remove_file(backup).unwrap();
    super::remove_empty_directory(directory.path()).unwrap();
    assert!(!directory.path().exists());
}

#[test]
fn a_read_names_its_limit() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("file");
    fs::write(&path, "one\r\ntwo").unwrap();

    assert_eq!(super::read_text(&path, 8).unwrap(), "one\ntwo");
    for file in [&path, Path::new("/dev/zero")] {
        assert_eq!(super::read(file, 7).unwrap_err().to_string(), "it has more than 7 bytes");
    }
}

#[test]
fn a_long_file_is_refused_without_reading() {
    let mut file = tempfile::tempfile().unwrap();
    file.write_all(b"start").unwrap();
    file.set_len(1 << 20).unwrap();
    file.rewind().unwrap();

    let mut bytes = Vec::new();
    assert!(super::read_rest(&file, 1 << 19, &mut bytes).is_err());
    assert_eq!(bytes.capacity(), 0);
}
