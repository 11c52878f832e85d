use std::cell::Cell;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;
use tally_process::shell;
use tar::{Archive, Builder, EntryType, Header};

use super::{
    Conditions, FORMAT, HEAD, append_file, belongs, date, may_be_contract, refuse_to_replace, refuse_unless_empty,
};
use crate::files::{Error, Kind, Layout};
use crate::network::Program;

/// The files of these tests are refused before a node checks them.
fn unpack(path: &Path, layout: &Layout, go_on: impl Fn() -> Result<(), Error>) -> Result<(), Error> {
    super::unpack(path, layout, &Program::from(PathBuf::from("/nonexistent/node")), go_on)
}

fn head(format: u32) -> String {
    format!(r#"{{"format":{format},"program":"9.9.9","date":1,"cut":[],"hashrates":[],"speed":1.0}}"#)
}

/// Writes an archive with these entries, whatever their names are.
fn archive(path: &Path, entries: &[(&str, EntryType, &str)]) {
    let file = GzEncoder::new(File::create(path).expect("created"), Compression::fast());
    pack(file, entries).finish().expect("finished");
}

fn pack<W: Write>(file: W, entries: &[(&str, EntryType, &str)]) -> W {
    let mut archive = Builder::new(file);
    for (name, kind, content) in entries {
        let mut header = Header::new_gnu();
        header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
        header.set_entry_type(*kind);
        header.set_size(content.len() as u64);
        header.set_cksum();
        archive.append(&header, content.as_bytes()).expect("written");
    }
    archive.into_inner().expect("finished")
}

#[test]
fn only_files_of_a_network_belong_into_it() {
    for name in [
        "network.toml",
        "alice.wallet",
        "bob.wallet.receipts",
        "carol.person.json",
        "node-1/genesis",
        "node-12/index/a/0.sst",
    ] {
        assert!(belongs(Path::new(name)), "{name}");
    }
    let others = [
        "../alice.wallet",
        "/etc/passwd",
        "node-1/index/../../../x",
        "node-1/index/a\\b",
        "node-x/genesis",
        "node-1/.cookie",
        "node-1/node.key",
        "node-1/node.log",
        "room.json",
        "control.json",
        "alice.wallet.toml",
        "",
    ];
    for name in others {
        assert!(!belongs(Path::new(name)), "{name}");
    }
}

#[test]
fn entries_with_secrets_are_private() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("file");
    fs::write(&path, "content").expect("written");

    for name in ["alice.wallet", "class.json", "swap.json", "node-1", "channels/1/payer"] {
        let mut builder = Builder::new(Vec::new());
        append_file(&mut builder, Path::new(name), &mut File::open(&path).expect("opened")).expect("appended");
        let bytes = builder.into_inner().expect("finished");

        let mut archive = Archive::new(bytes.as_slice());
        let entry = archive.entries().expect("readable").next().expect("an entry").expect("readable");
        assert_eq!(entry.header().mode().expect("a mode"), 0o600, "{name}");
        assert_eq!(io::read_to_string(entry).expect("readable"), "content", "{name}");
    }
}

#[test]
fn a_contract_cannot_replace_files_of_the_network() {
    for name in ["pay.channel", "earn.json", "café für alice", "alice"] {
        assert!(may_be_contract(name), "{name}");
    }
    let dir = tempfile::tempdir().expect("a directory");
    let net = Layout::create(Some(dir.path())).expect("made");
    let own = [net.settings(), net.state(), net.control(), net.room(), net.class(), net.attack(), net.pace()];
    let others = [net.lock_file(), net.token_key(), net.entrance(), net.saved(), net.attack_log(), net.network_file()];
    let names = own.iter().chain(&others).map(|path| path.file_name().and_then(|name| name.to_str()).expect("text"));
    for name in names.chain(["State.JSON", "state.json.", "bob.wallet.toml", "carol.person.json", ".hidden", "a/b", ""])
    {
        assert!(!may_be_contract(name), "{name}");
    }
}

#[test]
fn an_archive_cannot_write_elsewhere() {
    let dir = tempfile::tempdir().expect("a directory");
    let (file, net) = (dir.path().join("bad.tar.gz"), dir.path().join("net"));
    let layout = Layout::create(Some(&net)).expect("made");
    let first = head(FORMAT);
    let bad = [
        ("../outside", EntryType::Regular),
        ("/tmp/tally-outside", EntryType::Regular),
        ("room.json", EntryType::Regular),
        ("alice.wallet", EntryType::Symlink),
        ("essay", EntryType::Regular),
    ];
    for (name, kind) in bad {
        archive(&file, &[(HEAD, EntryType::Regular, &first), (name, kind, "")]);
        let error = unpack(&file, &layout, || Ok(())).expect_err(name).to_string();
        assert!(error.contains("does not belong into a network"), "{error}");
        assert_eq!(fs::read_dir(&net).expect("readable").count(), 0, "{name}");
    }
    assert!(!dir.path().join("outside").exists());
}

#[test]
fn a_gzip_file_may_have_several_members() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("pieces.tar.gz");
    let entries = [("alice.wallet", EntryType::Regular, "x"), (HEAD, EntryType::Regular, &*head(FORMAT))];

    let mut members = Vec::new();
    for piece in pack(Vec::new(), &entries).chunks(700) {
        let mut member = GzEncoder::new(&mut members, Compression::fast());
        member.write_all(piece).expect("written");
        member.finish().expect("finished");
    }
    fs::write(&file, members).expect("written");

    refuse_to_replace(&file).expect("a saved network");
}

#[test]
fn no_contract_takes_the_name_of_a_directory() {
    for name in ["node-3", "channels", "attacker", "saved-network.restoring", "chain.json"] {
        assert!(!may_be_contract(name), "{name}");
    }
}

#[test]
fn another_format_names_its_version() {
    let dir = tempfile::tempdir().expect("a directory");
    let (file, net) = (dir.path().join("new.tar.gz"), dir.path().join("net"));
    let layout = Layout::create(Some(&net)).expect("made");
    archive(&file, &[(HEAD, EntryType::Regular, &head(FORMAT + 1))]);
    let error = unpack(&file, &layout, || Ok(())).expect_err("another format");
    assert!(matches!(&error, Error::OtherFormat { program, .. } if program == "9.9.9"), "{error}");
    fs::write(net.join("essay"), "").expect("written");
    assert!(matches!(refuse_unless_empty(&layout), Err(Error::NotEmpty { found, .. }) if found == "essay"));
}

/// Only the files of a whole network, which the tests in `tests/network` have, are refused for another reason than
/// their names.
#[test]
fn archives_that_people_packed_again_are_read() {
    let dir = tempfile::tempdir().expect("a directory");
    let (file, net) = (dir.path().join("lesson.tar"), dir.path().join("net"));
    let layout = Layout::create(Some(&net)).expect("made");
    let first = head(FORMAT);
    for root in ["./", "lesson/", ""] {
        let names = ["._lesson", ".DS_Store", "._alice.wallet", "alice.wallet", HEAD, "node-1/._genesis"];
        let names = names.map(|name| format!("{root}{name}"));
        let content = |name: &str| if name.ends_with(HEAD) { first.clone() } else { "x".to_owned() };
        let files = names.map(|name| (content(&name), name));
        let mut entries: Vec<_> = files.iter().map(|(text, name)| (&**name, EntryType::Regular, &**text)).collect();
        entries.insert(0, (if root.is_empty() { "node-1/" } else { root }, EntryType::Directory, ""));
        let whole = pack(Vec::new(), &entries);
        fs::write(&file, &whole).expect("written");
        refuse_to_replace(&file).expect("a saved network");
        let error = unpack(&file, &layout, || Ok(())).expect_err("no network file").to_string();
        assert!(error.contains("network.toml is damaged: it is missing"), "{root}: {error}");
        fs::write(&file, &whole[..whole.len() - 512]).expect("written");
        let error = unpack(&file, &layout, || Ok(())).expect_err("a part").to_string();
        assert!(error.contains("its end is missing"), "{root}: {error}");
    }
}

#[test]
fn other_archives_are_explained() {
    let dir = tempfile::tempdir().expect("a directory");
    let (file, net) = (dir.path().join("lesson"), dir.path().join("net"));
    let layout = Layout::create(Some(&net)).expect("made");
    let refused = || unpack(&file, &layout, || Ok(())).expect_err("no saved network").to_string();
    fs::create_dir(&file).expect("made");
    assert!(refused().contains(&format!("tar -czf lesson.tar.gz -C {} .", shell::word(&file))), "{}", refused());
    fs::remove_dir(&file).expect("removed");
    fs::write(&file, "PK\u{3}\u{4}").expect("written");
    assert!(refused().contains("zip"), "{}", refused());
    archive(
        &file,
        &[(HEAD, EntryType::Regular, &head(FORMAT)), ("node-1/index/GNUSparseFile.0/0.jnl", EntryType::Regular, "1")],
    );
    assert!(refused().contains("tar --no-read-sparse"), "{}", refused());
}

#[test]
fn conditions_that_no_network_can_have_are_refused() {
    let now = date(0);
    let usual =
        Conditions { date: now, cut: vec![(1, 0)], slow: vec![(1, 0, 5.0)], hashrates: vec![0.0, 1e12], speed: 1.0 };
    assert_eq!(usual.mistake(), None);
    let bad = [
        (Conditions { date: now + 20 * 365 * 86_400, ..usual.clone() }, "more than ten years ahead"),
        (Conditions { speed: -1.0, ..usual.clone() }, "speed of its miners is -1"),
        (Conditions { speed: 1.5, ..usual.clone() }, "speed of its miners is 1.5"),
        (Conditions { hashrates: vec![1.0, -5.0], ..usual.clone() }, "-5 hashes"),
        (Conditions { slow: vec![(1, 0, 60.0)], ..usual.clone() }, "takes 60 seconds"),
    ];
    for (conditions, reason) in bad {
        let mistake = conditions.mistake().expect(reason);
        assert!(mistake.contains(reason), "{mistake}");
    }
}

#[test]
fn long_names_and_headers_are_refused() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("saved.tar.gz");
    let layout = Layout::create(Some(&dir.path().join("net"))).expect("a layout");
    let long = "x".repeat(3 << 20);

    // The long file before it does not raise the limit.
    for kind in [EntryType::GNULongName, EntryType::GNULongLink, EntryType::XHeader] {
        let before = [(HEAD, EntryType::Regular, &*head(FORMAT)), ("node-1/blocks/0", EntryType::Regular, &long)];
        archive(&file, &[&before[..], &[("name", kind, &long), ("network.toml", EntryType::Regular, "")]].concat());

        let error = unpack(&file, &layout, || Ok(())).expect_err("refused").to_string();
        assert!(error.contains("saved.tar.gz") && error.ends_with("more than 2097152 bytes"), "{error:.300}");
    }
}

/// Writes an archive with a file that consists of one hole.
fn archive_with_hole(path: &Path, hole_bytes: u64) {
    let mut archive = Builder::new(File::create(path).expect("created"));
    let head = head(FORMAT);
    let mut header = Header::new_gnu();
    header.set_size(head.len() as u64);
    archive.append_data(&mut header, HEAD, head.as_bytes()).expect("written");

    header.set_entry_type(EntryType::GNUSparse);
    header.set_size(0);
    let gnu = header.as_gnu_mut().expect("that format");
    gnu.set_real_size(hole_bytes);
    gnu.sparse[0].set_offset(hole_bytes);
    gnu.sparse[0].set_length(0);
    archive.append_data(&mut header, "node-1/blocks/0", io::empty()).expect("written");
}

#[test]
fn a_hole_does_not_keep_the_program_busy() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("saved.tar");
    let layout = Layout::create(Some(&dir.path().join("net"))).expect("a layout");

    archive_with_hole(&file, 1 << 42);
    let error = unpack(&file, &layout, || Ok(())).expect_err("refused").to_string();
    assert!(error.ends_with("more than 34359738368 bytes of holes"), "{error}");

    // Ctrl-C comes within the file, since there are only two entries.
    archive_with_hole(&file, 1 << 30);
    let calls = Cell::new(0);
    let go_on =
        || if calls.replace(calls.get() + 1) < 10 { Ok(()) } else { Err(Error::new(Kind::Interrupted, "interrupted")) };
    assert_eq!(unpack(&file, &layout, go_on).expect_err("interrupted").to_string(), "interrupted");
}
