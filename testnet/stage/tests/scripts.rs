//! Runs the tests of the scripts of the stage and the phones, which need Node.js but no browser.

use std::io::{ErrorKind, Write};
use std::path::Path;
use std::process::Command;

#[test]
fn the_scripts_pass_their_tests() {
    let folders = ["src/page/tests", "../cli/src/control/class/page/tests"];
    let entries = |folder| std::fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)).expect("the tests");
    let files = folders.into_iter().flat_map(entries).map(|entry| entry.expect("a file").path());
    let tests: Vec<_> = files.filter(|path| path.to_string_lossy().ends_with(".test.js")).collect();
    assert!(!tests.is_empty());
    let output = match Command::new("node").arg("--test").args(&tests).output() {
        Ok(output) => output,
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let missing = "Node.js is not on the path (Debian: apt-get install nodejs)";
            assert!(!std::env::var("TALLY_REQUIRE_BROWSER").is_ok_and(|value| value == "1"), "{missing}");
            // Not with `eprintln!`, because the test harness would hide that.
            return writeln!(std::io::stderr(), "\n!!! SKIPPED the scripts' tests: {missing}\n")
                .expect("standard error");
        }
        Err(error) => panic!("node does not start: {error}"),
    };
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}
