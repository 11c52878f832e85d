//! Runs the tests of the pages' scripts, which need Node.js but no browser.

use std::process::Command;

use tally_docs::workspace;
use tally_system::require;

#[test]
fn the_scripts_pass_their_tests() {
    for folder in ["ui/src", "course/playground/src", "course/class"] {
        let files = workspace::files(&format!("testnet/{folder}/page"), &["js"]);
        let tests: Vec<String> =
            files.into_iter().map(|file| file.path).filter(|path| path.ends_with(".test.js")).collect();
        assert!(!tests.is_empty(), "{folder}");
        let mut node = Command::new(require(&["node"], "nodejs"));
        let output = node.arg("--test").args(tests).current_dir(workspace::root()).output().expect("it starts");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    }
}
