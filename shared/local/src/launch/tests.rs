//! Small shell scripts in place of a node.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;

use super::{NodeProcess, NotReady, StartError};
use crate::ports::free_address;

const LIMIT: Duration = Duration::from_secs(60);

/// Writes `node.json` as a node does, and waits for a line that never comes.
const GOOD: &str = r#"echo "starts"; mkfifo nothing; exec 3<> nothing
echo "{\"pid\":$$,\"listen\":\"127.0.0.1:1\",\"rpc\":\"127.0.0.1:2\"}" > new; mv new node.json; read -r _ <&3"#;

fn start(directory: &Path, script: &str) -> NodeProcess {
    let mut command = Command::new("sh");
    command.args(["-c", script]).current_dir(directory);
    NodeProcess::start(command, directory, &directory.join("log")).expect("it starts")
}

#[test]
fn a_node_ends_with_its_owner() {
    let directory = TempDir::new().expect("a directory");
    let mut node = start(directory.path(), GOOD);
    let file = node.wait_until_ready(LIMIT).expect("it answers");
    assert_eq!((file.pid, file.rpc.port()), (node.pid(), 2));
    assert!(node.status().expect("a status").is_none() && node.wait(Duration::ZERO).is_none());
    let probe = format!("kill -0 {}", node.pid());
    let is_running = || Command::new("sh").args(["-c", &probe]).output().expect("a shell").status.success();
    assert!(is_running());
    drop(node);
    assert!(!is_running(), "it outlives its owner");
    let mut next = start(directory.path(), "test -e node.json && echo stale; exit 3");
    assert_eq!(next.wait(LIMIT).and_then(|status| status.code()), Some(3));
    assert_eq!(next.log(), "", "the old file is removed, and the old log is not this one's");
}

#[test]
fn a_node_that_ends_too_early_shows_its_log() {
    let directory = TempDir::new().expect("a directory");
    let mut node = start(directory.path(), "echo 'error: the port is in use' >&2; exit 1");
    let error = node.wait_until_ready(LIMIT).expect_err("it ended");
    assert!(matches!(&error, NotReady::Ended { status, .. } if status.code() == Some(1)), "{error}");
    assert!(error.to_string().ends_with("error: the port is in use\n"), "{error}");
}

#[test]
fn a_missing_program_is_named() {
    let directory = TempDir::new().expect("a directory");
    let command = Command::new("/nowhere/node");
    let error = NodeProcess::start(command, directory.path(), &directory.path().join("log")).expect_err("missing");
    assert!(matches!(error, StartError::Program { .. }) && error.to_string().contains("/nowhere/node"), "{error}");
}

#[test]
fn free_ports_differ_and_are_not_those_that_the_system_gives_out() {
    /// Where that range begins on Linux. On macOS and Windows it begins higher.
    const FIRST_OF_THE_SYSTEM: u16 = 32_768;

    let first = free_address().expect("a port");
    let second = free_address().expect("a port");
    assert_ne!(first, second);
    for address in [first, second] {
        assert!(address.ip().is_loopback() && address.port() < FIRST_OF_THE_SYSTEM, "{address}");
    }
}
