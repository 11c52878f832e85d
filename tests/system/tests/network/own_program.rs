//! Nodes that run a program of the user. A script with another subsidy stands for an edited build.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;

use serde_json::json;
use tally_system::network::{Net, nodes, outcome, programs, testnet, until};
use tempfile::TempDir;

/// A paused network. Its commands run in the directory of the scripts.
struct Lesson {
    net: Net,
    dir: TempDir,
}

impl Lesson {
    fn start(nodes: &str) -> Lesson {
        let dir = tempfile::tempdir().expect("a directory");
        let net = Net::up(&dir.path().join("net"), &["--nodes", nodes, "--hashrate", "0", "--made-for", "100"]);
        Lesson { net, dir }
    }

    fn write_script(&self, name: &str, body: &str) {
        let path = self.dir.path().join(name);
        fs::write(&path, format!("#!/bin/sh\n{body}\n")).expect("written");
        fs::set_permissions(&path, fs::Permissions::from_mode(0o700)).expect("executable");
    }

    /// Writes a node whose subsidy is this many tens of TALLY.
    fn write_node(&self, name: &str, tens: u8) {
        let usual = fs::read_to_string(self.net.layout.network_file()).expect("the rules");
        let line = usual.lines().find(|line| line.starts_with("subsidy = ")).expect("a subsidy");
        let rules = self.dir.path().join(format!("{name}.toml"));
        fs::write(&rules, usual.replace(line, &line.replacen('5', &tens.to_string(), 1))).expect("written");

        // The arguments begin with `run --network FILE`.
        let node = programs().join("node");
        let run = format!("exec '{}' run --network '{}' \"$@\"", node.display(), rules.display());
        self.write_script(name, &format!("[ \"$1\" = run ] || exit\nshift 3\n{run}"));
    }

    fn attempt(&self, words: &str) -> (i32, String, String) {
        outcome(testnet(words.split(' ')).args(["--dir", "net"]).current_dir(self.dir.path()))
    }

    #[track_caller]
    fn prints(&self, words: &str, expected: &str) {
        let (code, stdout, stderr) = self.attempt(words);
        assert!(code == 0 && stdout.contains(expected), "{words}: {stdout}{stderr}");
    }
}

#[test]
fn a_greedy_node_is_refused_and_returns() {
    let lesson = Lesson::start("2");
    lesson.write_node("greedy", 10);
    lesson.prints("restart 2 --program greedy", "node-2 runs your program.\n");
    lesson.prints("mine 1", "block 1");
    lesson.prints("mine 2 3", "node-2 mined 3 blocks.\nNode 1 refuses its block 2: BLK-06, the coinbase claims 100");

    lesson.net.control(&["restart", "1"]);
    lesson.prints("status", "Node 1 refuses block 2 of node-2: BLK-06");
    lesson.prints("status", "node-2 has more work, and stays alone.");

    lesson.prints("restart 2", "node-2 runs the usual program. It dropped 3 invalid blocks, and is in sync.\n");
    lesson.prints("status", "2 nodes are in sync at block 1.");
}

#[test]
fn a_stricter_majority_wins_and_reconsiders() {
    let lesson = Lesson::start("3");
    lesson.write_node("strict", 2);
    lesson.prints("restart 1 --program strict", "your program");
    lesson.prints("restart 2 --program strict", "your program");
    lesson.prints("mine 3", "Nodes 1 and 2 refuse its block 1: BLK-06");
    lesson.prints("mine 1 2", "the last is block 2");
    lesson.prints("status", "3 nodes are in sync at block 2.");

    lesson.prints("mine 3", "refuse its block 3");
    lesson.prints("restart 1", "Node 2 refuses block 3 of node-1 and node-3");
    lesson.prints("restart 2", "It is in sync.");
    lesson.prints("status", "3 nodes are in sync at block 3.");
}

#[test]
fn only_valid_blocks_survive_down_and_up() {
    let lesson = Lesson::start("1");
    for (name, tens) in [("modest", 2), ("greedy", 10)] {
        lesson.write_node(name, tens);
        lesson.prints(&format!("restart 1 --program {name}"), "your program");
        lesson.prints("mine 1 2", "mined 2 blocks");
    }

    lesson.net.control(&["down"]);
    assert!(!lesson.net.layout.programs().exists());
    assert!(lesson.attempt("save lesson.tar.gz").2.contains("because your program wrote it"));
    lesson.prints("up --for 0", "1 node is at block 2.");
}

#[test]
fn the_usual_program_replaces_a_broken_one() {
    let lesson = Lesson::start("1");
    lesson.write_script("broken", "echo not today >&2; exit 7");
    lesson.write_script("forking", &format!("'{}' \"$@\"\nexit 8", programs().join("node").display()));

    let cases =
        [("broken", 1, "not today"), ("forking", 1, "without `exec`"), ("absent", 2, "cannot find the program")];
    for (name, expected, cause) in cases {
        let (code, _, stderr) = lesson.attempt(&format!("restart 1 --program {name}"));
        assert!(code == expected && stderr.contains(cause), "{stderr}");
        lesson.prints("mine", "node-1 mined");
        assert!(lesson.net.status()["state"]["own_programs"].is_null());
    }
}

#[test]
fn errors_say_why_a_file_cannot_start() {
    let lesson = Lesson::start("1");
    lesson.write_script("from-windows", "");
    fs::write(lesson.dir.path().join("from-windows"), "#!/bin/sh\r\nexit\r\n").expect("written");

    for (name, cause) in [("from-windows", "Windows line ends"), (".", "it is a directory")] {
        let (code, _, stderr) = lesson.attempt(&format!("restart 1 --program {name}"));
        assert!(code == 1 && stderr.contains(cause), "{stderr}");
    }
}

#[test]
fn a_taken_port_is_not_the_programs_fault() {
    let lesson = Lesson::start("1");
    let old_url = nodes(&lesson.net.report)[0]["rpc"].as_str().expect("a URL");
    let [started, go] = ["started", "go"].map(|name| lesson.dir.path().join(name));
    let node = programs().join("node");
    let wait = format!("touch {started:?}\nuntil [ -e {go:?} ]; do sleep 0.05; done");
    lesson.write_script("late", &format!("[ \"$1\" = run ] || exit\n{wait}\nexec {node:?} \"$@\""));

    std::thread::scope(|scope| {
        let restart = scope.spawn(|| lesson.prints("restart 1 --program late", "node-1 runs your program"));
        until("the old process has ended", || started.exists().then_some(()));

        // If this fails, another test has taken the port.
        let _taken = TcpListener::bind(old_url.trim_start_matches("http://"));
        fs::write(&go, "").expect("written");
        restart.join().expect("the program runs");
    });
    assert_eq!(lesson.net.status()["state"]["own_programs"], json!([0]));
}
