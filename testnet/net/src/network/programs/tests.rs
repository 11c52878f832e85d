use std::ffi::OsStr;
use std::path::Path;

use tally_process::shell;

use super::Programs;

#[test]
fn a_missing_program_is_named() {
    let dir = tempfile::tempdir().expect("a directory");
    let missing = |name: &str| {
        let error = Programs::find_in(dir.path()).expect_err("missing");
        assert!(error.to_string().starts_with(&format!("the program `{name}` is missing: ")), "{error}");
        assert!(error.hint().is_some_and(|hint| hint.contains("install")));
    };
    missing("node");
    std::fs::write(dir.path().join("node"), "").expect("written");
    missing("wallet");
    std::fs::write(dir.path().join("wallet"), "").expect("written");
    assert!(Programs::find_in(dir.path()).is_ok());
}

#[test]
fn tally_starts_itself_under_any_name() {
    for (path, node) in [
        ("/usr/bin/tally", "/usr/bin/tally node"),
        ("/opt/tally-0.1", "/opt/tally-0.1 node"),
        // A copy with the name of a program.
        ("/opt/my net/testnet", "\"/opt/my net/testnet\" tally node"),
    ] {
        let programs = Programs::within(Path::new(path));
        let command = programs.node.command();
        let words: Vec<_> = command.get_args().filter_map(|word| word.to_str()).collect();
        assert_eq!(format!("{} {}", shell::word(command.get_program()), words.join(" ")), node);
    }
}

#[test]
fn examples_and_tests_find_the_nearest_tally() {
    for own in ["target/debug/examples/pay", "target/debug/deps/pay-0123", "target/debug/build/pay/0123/out/pay-0123"] {
        let dir = tempfile::tempdir().expect("a directory");
        let search_path = std::env::join_paths(["empty", "bin"].map(|name| dir.path().join(name))).expect("a PATH");
        let find = || Programs::find_for(&dir.path().join(own), &search_path, OsStr::new(""));

        let error = find().expect_err("missing");
        assert!(error.to_string().ends_with("nor on the PATH"), "{error}");

        for nearer in ["bin", "target/release", "target/debug"] {
            let tally = dir.path().join(nearer).join("tally");
            std::fs::create_dir_all(dir.path().join(nearer)).expect("created");
            std::fs::write(&tally, "").expect("written");
            assert_eq!(find().expect("found"), Programs::within(&tally));
        }
    }
}

#[test]
fn a_separate_build_directory_leads_to_the_target() {
    for own in ["cache/debug/examples/pay-0123", "cache/debug/build/pay/0123/out/pay-0123"] {
        let dir = tempfile::tempdir().expect("a directory");
        let libraries = ["lib", "cache/debug", "target/debug"].map(|name| dir.path().join(name));
        let library_path = std::env::join_paths(libraries).expect("a path");
        let find = || Programs::find_for(&dir.path().join(own), dir.path().as_os_str(), &library_path);
        let add = |folder: &str| {
            let tally = dir.path().join(folder).join("tally");
            std::fs::create_dir_all(dir.path().join(folder)).expect("created");
            std::fs::write(&tally, "").expect("written");
            tally
        };

        add("lib");
        assert!(find().is_err());

        for nearer in ["target/release", "cache/debug", "target/debug"] {
            let tally = add(nearer);
            assert_eq!(find().expect("found"), Programs::within(&tally));
        }
    }
}

#[test]
fn kept_programs_survive_a_build() {
    let dir = tempfile::tempdir().expect("a directory");
    let tally = dir.path().join("tally");
    let copies = dir.path().join("copies");
    std::fs::write(&tally, "usual").expect("written");

    let programs = Programs::within(&tally).keep(copies.clone());
    assert_eq!(programs.node.command().get_program(), tally);
    assert!(!copies.exists(), "a start copies nothing");

    std::fs::remove_file(&tally).expect("removed");
    std::fs::write(&tally, "with an edit").expect("written");
    for program in [programs.node, programs.wallet, programs.testnet, programs.miner] {
        assert_eq!(std::fs::read_to_string(program.command().get_program()).expect("a copy"), "usual");
    }
}
