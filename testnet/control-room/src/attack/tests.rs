use std::fs;
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::json;
use tally_net::files::Layout;

use super::{clear_killed, is_running};

#[test]
fn only_a_killed_attack_is_cleared_away() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    let record = |phase: &str| fs::write(layout.attack(), json!({ "phase": phase }).to_string()).expect("written");
    record("preparing");
    assert!(!is_running(&layout));
    clear_killed(&layout);
    assert!(!layout.attack().exists(), "it was killed before it had a directory");

    let attackers = Layout::create(Some(&layout.attackers_dir())).expect("a layout");
    let lock = attackers.lock(Duration::ZERO).expect("free");
    // Waits for a line that never comes.
    let mut command = Command::new("sh");
    command.args(["-c", "read -r _", "sh", "--data-dir"]).arg(attackers.node_dir("node-1"));
    let mut node = command.stdin(Stdio::piped()).spawn().expect("started");
    record("mining");
    assert!(is_running(&layout));
    clear_killed(&layout);
    assert!(layout.attack().exists() && node.try_wait().expect("asked").is_none(), "the attack still runs");

    drop(lock);
    assert!(!is_running(&layout));
    clear_killed(&layout);
    assert!(!layout.attack().exists());
    assert!(!node.wait().expect("ended").success());

    record("done");
    clear_killed(&layout);
    assert!(layout.attack().exists(), "the page still shows how it ended");
}
