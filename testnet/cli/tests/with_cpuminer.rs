//! The script `testnet/with-cpuminer`, on a machine without such a miner. There it builds and starts nothing.

use std::path::Path;

use tally_testing::unix::add_tool;
use tally_testing::{isolated, skip};

const TOOLS: [&str; 6] = ["bash", "dirname", "mktemp", "rm", "sed", "tail"];

/// Runs the script with only the most common tools. Returns its exit code, standard output and standard error.
fn run(arguments: &[&str]) -> (Option<i32>, String, String) {
    let bin = tempfile::tempdir().expect("a directory");
    for tool in TOOLS {
        add_tool(bin.path(), tool);
    }
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../with-cpuminer");
    let mut command = isolated::command(bin.path().join("bash"));
    let output = command.arg(script).args(arguments).env("PATH", bin.path()).output().expect("it starts");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (output.status.code(), text(&output.stdout), text(&output.stderr))
}

#[test]
fn missing_miners_are_skipped() {
    if skip::without_tools(&TOOLS) {
        return;
    }

    let (code, stdout, stderr) = run(&[]);
    assert_eq!(code, Some(77), "{stdout}{stderr}");
    assert_eq!(stdout, "skipped: minerd: not in the PATH\nskipped: cpuminer: not in the PATH\n");
    assert!(stderr.starts_with("nothing was tested: "), "{stderr}");
}

#[test]
fn a_missing_program_is_an_error() {
    if skip::without_tools(&TOOLS) {
        return;
    }

    let (code, _, stderr) = run(&["/nonexistent/minerd"]);
    assert_eq!((code, stderr.as_str()), (Some(1), "error: there is no program /nonexistent/minerd\n"));
}

#[test]
fn help_and_wrong_options() {
    if skip::without_tools(&TOOLS) {
        return;
    }

    let (code, stdout, _) = run(&["--help"]);
    assert!(code == Some(0) && stdout.contains("testnet/with-cpuminer [--seconds N] [PROGRAM…]"), "{stdout}");
    let (code, stdout, stderr) = run(&["--fast"]);
    assert!(code == Some(2) && stdout.is_empty() && stderr.contains("[PROGRAM…]"), "{stderr}");
}
