use std::fs;

use tally_primitives::hash::Fingerprint;

use super::KnownServers;

const ONE: Fingerprint = Fingerprint::from_bytes([0xab; 32]);

#[test]
fn a_server_is_found_by_host_and_port() {
    let directory = tempfile::tempdir().expect("a directory");
    let known = KnownServers::new(directory.path().join("new").join("known-servers"));
    assert_eq!(known.find("node.example:1").expect("no file yet"), []);
    known.add("node.example:1", ONE).expect("written");
    assert_eq!(known.find("Node.example:1").expect("read"), [ONE]);
    assert_eq!(known.find("node.example:2").expect("read"), []);
}

/// The answer for `cellar:1` with a file of these bytes.
fn find_in(content: impl AsRef<[u8]>) -> Result<Vec<Fingerprint>, String> {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("known-servers");
    fs::write(&path, content).expect("written");
    KnownServers::new(path).find("cellar:1").map_err(|error| error.to_string())
}

#[test]
fn lines_may_be_copied_from_other_programs() {
    let (plain, colons, spaces) = ("ab".repeat(32), ["AB"; 32].join(":"), ["ab"; 32].join(" "));
    let lines = [
        format!("# The cellar\n\n  cellar:1   {colons}  \n"),
        format!("cellar:1 sha256 Fingerprint={colons}"),
        format!("cellar:1\tSHA256 Fingerprint={}", colons.to_lowercase()),
        format!("cellar:1 SHA-256 Fingerprint: {spaces}"),
        format!("cellar:1 {plain} # beside the boiler"),
        format!("cellar:1 {plain} beside the boiler"),
        format!("cellar:1 {spaces} beside the boiler"),
        format!("Cellar {plain}"),
        format!("https://cellar:1/ {plain}"),
        format!("https://cellar {plain}"),
        format!("cellar:1, {plain}"),
        format!("\u{feff}cellar:1 {plain}\r\nattic:1 {}\r\n", "cd".repeat(32)),
        format!("cellar:1 {plain}\ncellar:1 {colons}"),
    ];
    for line in lines {
        assert_eq!(find_in(&line), Ok(vec![ONE]), "{line}");
        let in_utf16: Vec<u8> =
            "\u{feff}".encode_utf16().chain(line.encode_utf16()).flat_map(u16::to_le_bytes).collect();
        assert_eq!(find_in(in_utf16), Ok(vec![ONE]), "{line} in UTF-16");
    }
    assert_eq!(find_in(format!("cellar:2 {plain}\nattic {plain}\n")), Ok(vec![]), "they are for other servers");
}

#[test]
fn an_unclear_line_is_named_and_blocks_its_server_alone() {
    let (one, other) = ("ab".repeat(32), "cd".repeat(32));
    for (line, number) in [
        (format!("cellar:1 {}", &one[1..]), 1),
        (format!("\ncellar:1 {one}0"), 2),
        (format!("attic:1 {one}\ncellar:1"), 2),
        (format!("{one} cellar:1"), 1),
        (format!("sha256 Fingerprint={one} cellar:1"), 1),
        // Without a server, a line may be for any.
        (["AB"; 32].join(":"), 1),
    ] {
        let expected = format!("line {number} ");
        assert!(find_in(&line).is_err_and(|error| error.starts_with(&expected)), "{line}: {:?}", find_in(&line));
    }
    // Earlier versions took the server for a new one, and added what it showed.
    assert!(find_in(format!("cellar:1 {}\ncellar:1 {other}\n", &one[1..])).is_err());
    assert_eq!(find_in(format!("attic:1 {}\ncellar:1 {one}\n", &one[1..])), Ok(vec![ONE]));
    assert_eq!(find_in(format!("attic:1 {}\n", &one[1..])), Ok(vec![]));
}

#[test]
fn two_fingerprints_for_a_server_are_an_error() {
    let (one, other) = ("ab".repeat(32), "cd".repeat(32));
    for name in ["cellar:1", "cellar"] {
        let error = find_in(format!("{name} {one}\n\ncellar:1 {other}\n")).expect_err("somebody must decide");
        assert_eq!(error, "lines 1 and 3 name different fingerprints for cellar:1");
    }
}

#[test]
fn a_new_line_does_not_damage_the_last_one() {
    let directory = tempfile::tempdir().expect("a directory");
    let known = KnownServers::new(directory.path().join("known-servers"));
    let line = format!("attic:1 {ONE}");
    let in_utf16: Vec<u8> = format!("\u{feff}{line}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    for old in [line.into_bytes(), in_utf16] {
        fs::write(known.path(), old).expect("written");
        known.add("cellar:1", ONE).expect("written");
        for server in ["attic:1", "cellar:1"] {
            assert_eq!(known.find(server).expect("read"), [ONE]);
        }
    }
}

#[test]
fn an_unreadable_file_is_an_error() {
    let directory = tempfile::tempdir().expect("a directory");
    assert!(KnownServers::new(directory.path().to_owned()).find("cellar:1").is_err());
}

#[cfg(unix)]
#[test]
fn a_link_to_a_missing_disk_is_an_error() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join("known-servers");
    std::os::unix::fs::symlink(directory.path().join("missing"), &path).expect("a link");
    assert!(KnownServers::new(path).find("cellar:1").is_err());
}
