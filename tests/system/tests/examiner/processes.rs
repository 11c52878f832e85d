//! `testnet examine` with programs that are no good nodes: it ends them, and reports what they print.

use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;
use tally_system::network::{outcome, processes_with, testnet, until};

/// One question about a shell script that stands for a node.
fn examine(script: &str, dir: &Path, patience: &str) -> Command {
    let mut command =
        testnet(["examine", "--json", "--rule", "HDR-05", "--patience", patience, "--", "sh", "-c", script]);
    command.arg("sh").arg(dir);
    command
}

/// What the only answer says about the mistake.
#[track_caller]
fn mistake(command: &mut Command) -> Value {
    let (code, stdout, stderr) = outcome(command);
    assert_eq!(code, 1, "{stderr}");
    let report: Value = serde_json::from_str(&stdout).expect("JSON");
    report["answers"][0]["mistake"].clone()
}

fn lines(mistake: &Value) -> Vec<&str> {
    mistake["output"].as_array().expect("lines").iter().filter_map(Value::as_str).collect()
}

/// A node behind a start script, and one that has left its group.
const FAMILY: &str =
    "tail -f /dev/null \"$1/child\" & setsid tail -f /dev/null \"$1/stranger\" & touch \"$1/started\"; wait";

#[test]
fn everything_that_a_node_starts_ends_with_it() {
    let dir = tempfile::tempdir().expect("a directory");
    let came = mistake(&mut examine(FAMILY, dir.path(), "1"))["came"].clone();
    assert!(dir.path().join("started").exists());
    assert_eq!(processes_with(dir.path()), Vec::<u32>::new());
    assert_eq!(came, "nobody listens there after 1 s (one that starts slowly needs a longer --patience)");
}

#[test]
fn a_killed_examiner_leaves_no_node() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut examiner = examine(FAMILY, dir.path(), "600").stdout(Stdio::null()).spawn().expect("it starts");
    // The examiner, its guard, the script and two children.
    until("the node runs", || (processes_with(dir.path()).len() == 5).then_some(()));
    examiner.kill().and_then(|()| examiner.wait()).expect("it ends");
    until("the node ends", || processes_with(dir.path()).is_empty().then_some(()));
}

#[test]
fn a_node_that_prints_without_end_is_cut() {
    let dir = tempfile::tempdir().expect("a directory");
    // 4 MB, and then the end.
    let script = "echo first; yes | head -c 4000000; echo last";
    let mistake = mistake(&mut examine(script, dir.path(), "60"));
    let lines = lines(&mistake);
    assert_eq!((lines[0], *lines.last().expect("a line")), ("first", "last"), "{lines:?}");
    assert!(lines.len() == 7 && lines[3].contains("it printed "), "{lines:?}");
    assert_eq!(mistake["came"], "the program has ended");
}

#[test]
fn what_a_python_node_prints_is_reported() {
    tally_system::require(&["python3"], "python3");
    let dir = tempfile::tempdir().expect("a directory");
    // It hangs up after it has printed, and is killed before it could empty a buffer.
    let script = "exec python3 -c 'import socket, time; print(\"I am slow\"); \
        socket.create_server((\"127.0.0.1\", {port})).accept()[0].close(); time.sleep(600)'";
    assert_eq!(lines(&mistake(&mut examine(script, dir.path(), "60"))), ["I am slow"]);
}

#[test]
fn a_program_that_does_not_start_is_no_mistake() {
    let (code, _, stderr) = outcome(&mut testnet(["examine", "--", "/no/such/node"]));
    assert_eq!(code, 2);
    assert!(stderr.starts_with("error: cannot start /no/such/node: No such file"), "{stderr}");
}
