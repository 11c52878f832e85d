use std::path::Path;
use std::time::Duration;

use tally_testnet_core::topology;

use super::{Error, Layout, last_lines, read_if_there, remove_if_there, replace, usual_form};

#[test]
fn a_file_is_read_in_every_saved_form() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("network.toml");
    for (form, bytes) in tally_testing::saved::forms("name = \"für Zoë\"\n") {
        std::fs::write(&path, bytes).expect("written");
        let text = read_if_there(&path).expect("readable").expect("there");
        assert_eq!(text.trim_end(), "name = \"für Zoë\"", "{form}");
    }
}

#[test]
fn paths_of_windows_have_their_usual_form() {
    for (long, usual) in [
        (r"\\?\C:\Users\zoe\net", r"C:\Users\zoe\net"),
        (r"\\?\UNC\server\share\net", r"\\server\share\net"),
        (r"\\?\Volume{b75e2c83}\net", r"\\?\Volume{b75e2c83}\net"),
        (r"C:\net", r"C:\net"),
        ("/home/zoe/net", "/home/zoe/net"),
    ] {
        assert_eq!(usual_form(long), usual);
    }
}

#[test]
fn endless_files_are_refused() {
    let error = read_if_there(Path::new("/dev/zero")).expect_err("without end");
    assert_eq!(error.to_string(), "cannot read /dev/zero: it has more than 67108864 bytes");
}

#[test]
fn replacing_leaves_no_other_file() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("state.json");
    assert_eq!(read_if_there(&path).expect("readable"), None);
    for content in ["one", "two"] {
        replace(&path, content).expect("written");
        assert_eq!(read_if_there(&path).expect("readable").as_deref(), Some(content));
    }
    assert_eq!(dir.path().read_dir().expect("a directory").count(), 1);
    for _ in 0..2 {
        remove_if_there(&path).expect("removed");
    }
    let error = replace(&dir.path().join("no/where"), "").expect_err("no such directory");
    assert!(error.to_string().starts_with("cannot write "), "{error}");
}

#[test]
fn last_lines_of_a_log() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("node.log");
    assert!(last_lines(&path, 0, 3).is_empty());
    std::fs::write(&path, "one\n\u{1b}[31mtwo\u{1b}[0m\n\nthree\u{7}\n").expect("written");
    assert_eq!(last_lines(&path, 0, 2), ["two", "three\u{fffd}"]);
    assert_eq!(last_lines(&path, 0, 9), ["one", "two", "three\u{fffd}"]);
    assert_eq!(last_lines(&path, 4, 9), ["two", "three\u{fffd}"], "lines of an earlier process are left out");
    std::fs::write(&path, "x".repeat(50_000) + "\nend").expect("written");
    assert_eq!(last_lines(&path, 0, 1), ["end"]);
}

#[test]
fn a_directory_is_made_and_absolute() {
    let dir = tempfile::tempdir().expect("a directory");
    let wanted = dir.path().join("a/../b c");
    assert!(matches!(Layout::open(Some(&wanted)), Err(Error::NotRunning { .. })));
    std::fs::create_dir(dir.path().join("a")).expect("made");
    let layout = Layout::create(Some(&wanted)).expect("made");
    assert!(layout.dir().is_absolute());
    assert!(layout.dir().ends_with("b c"));
    assert_eq!(Layout::open(Some(&wanted)).expect("there"), layout);
    assert_eq!(layout.node_log(&topology::node_name(0)), layout.dir().join("node-1/node.log"));
}

#[test]
fn a_file_in_its_place_is_an_error() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("file");
    std::fs::write(&file, "").expect("written");
    let error = Layout::create(Some(&file)).expect_err("a file");
    assert!(error.to_string().starts_with("cannot make the directory "), "{error}");
}

#[test]
fn a_path_that_is_not_utf8_is_an_error() {
    use std::os::unix::ffi::OsStrExt;
    let dir = tempfile::tempdir().expect("a directory");
    let odd = dir.path().join(std::ffi::OsStr::from_bytes(b"\xff"));
    // Some file systems refuse such names themselves.
    if std::fs::create_dir(&odd).is_ok() {
        let error = Layout::open(Some(&odd)).expect_err("no text");
        assert!(error.to_string().ends_with("its path is not UTF-8"), "{error}");
    }
}

#[test]
fn only_one_process_holds_the_lock() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    assert!(!layout.is_locked().expect("readable"));
    let lock = layout.lock(Duration::ZERO).expect("free");
    assert!(layout.is_locked().expect("readable"));
    let own = std::process::id();
    let error = layout.lock(Duration::ZERO).expect_err("held");
    assert!(matches!(error, Error::InUse { pid: Some(pid), .. } if pid == own), "{error}");
    drop(lock);
    assert!(!layout.is_locked().expect("readable"));
    layout.lock(Duration::ZERO).expect("free again");
}

#[test]
fn a_directory_with_clutter_counts_as_empty() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::open(Some(dir.path())).expect("there");
    for name in [".DS_Store", "._alice.wallet", "Thumbs.db", "desktop.ini", "network.toml~"] {
        std::fs::write(dir.path().join(name), "x").expect("written");
    }
    assert_eq!(layout.find_file_except(&|_| false).expect("readable"), None);

    std::fs::write(dir.path().join("thesis.tex"), "x").expect("written");
    assert_eq!(layout.names().expect("readable"), ["thesis.tex"]);
    assert_eq!(layout.find_file_except(&|_| false).expect("readable").as_deref(), Some("thesis.tex"));
}

/// `testnet person` and `testnet up` both write the names, for example.
#[test]
fn two_writers_of_a_file_both_succeed() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("names.toml");

    std::thread::scope(|scope| {
        for text in ["one", "another"] {
            let path = &path;
            scope.spawn(move || {
                for _ in 0..50 {
                    replace(path, text).expect("written");
                    let read = read_if_there(path).expect("readable").expect("there");
                    assert!(read == "one" || read == "another", "{read}");
                }
            });
        }
    });
}
