//! What `miner bench` says beside its figures: the time to a block, and less in a terminal than in a pipe.

use std::fs::{self, File};
use std::io::Read;
use std::net::{SocketAddr, TcpListener};
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use tally_local::testnet::TESTNET_VARIABLE;
use tally_local::testnet::{LOCK_FILE, NETWORK_FILE};
use tally_process::system::open_output;
use tally_testing::until;
use tempfile::TempDir;

use crate::support::FakeNode;
use crate::support::miner::{command, output};

/// A block with this target takes [`HASHES_PER_BLOCK`] hashes.
const BITS: u32 = 0x1e01_0000;
const HASHES_PER_BLOCK: f64 = 16_777_215.0;

/// The directory of a running testnet.
struct Testnet {
    dir: TempDir,
    lock: File,
}

impl Testnet {
    fn with_nodes(addresses: &[SocketAddr]) -> Testnet {
        let dir = tempfile::tempdir().expect("a directory");
        fs::write(dir.path().join(NETWORK_FILE), "").expect("written");

        for (index, rpc) in addresses.iter().enumerate() {
            let node = dir.path().join(format!("node-{}", index + 1));
            let node_file = json!({ "pid": std::process::id(), "listen": rpc.to_string(), "rpc": rpc.to_string() });
            fs::create_dir(&node).expect("a directory");
            fs::write(node.join("node.json"), node_file.to_string()).expect("written");
            fs::write(node.join(".cookie"), "__cookie__:right").expect("written");
        }

        let lock = File::create(dir.path().join(LOCK_FILE)).expect("a file");
        lock.lock().expect("a lock");
        Testnet { dir, lock }
    }

    fn bench(&self, options: &[&str]) -> String {
        in_pipe(bench(options).env(TESTNET_VARIABLE, self.dir.path()))
    }
}

fn bench(options: &[&str]) -> Command {
    let mut bench = command(&["bench", "--kernel", "scalar", "--threads", "1", "--seconds", "0.2"]);
    bench.args(options);
    bench
}

fn in_pipe(command: &mut Command) -> String {
    let ended = output(command);
    assert!(ended.status.success() && ended.stderr.is_empty(), "{ended:?}");
    String::from_utf8(ended.stdout).expect("text")
}

fn in_terminal(mut command: Command) -> String {
    let (mut screen, terminal) = open_output().expect("a terminal");
    let mut child = command.stdout(terminal).stderr(Stdio::null()).spawn().expect("the miner starts");
    // The output does not end while the command has the terminal open.
    drop(command);

    // On Linux, the end of a terminal's output is an error.
    let mut bytes = Vec::new();
    let _ = screen.read_to_end(&mut bytes);

    assert!(child.wait().expect("a status").success());
    String::from_utf8(bytes).expect("text")
}

#[test]
fn the_time_on_the_testnet_follows_its_target() {
    let node = FakeNode::start(BITS);
    node.state().credentials = Some("__cookie__:right".to_owned());
    // The first node refuses the cookie, so the second is asked.
    let refusing = FakeNode::start(BITS);
    refusing.state().credentials = Some("__cookie__:other".to_owned());
    let testnet = Testnet::with_nodes(&[refusing.address(), node.address()]);

    // The benchmark does not wait for an answer, so on a busy machine it may miss one.
    let hashes = until("a time for the testnet", || {
        let row: Value = serde_json::from_str(&testnet.bench(&["--json"])).expect("one object");
        Some(row["seconds_to_block"]["testnet"].as_f64()? * row["mhs"].as_f64()? * 1e6)
    });
    assert!((hashes - HASHES_PER_BLOCK).abs() < 0.01, "{hashes}");
    until("a line for the testnet", || testnet.bench(&[]).find("  of your testnet  "));

    testnet.lock.unlock().expect("unlocked");
    assert!(!testnet.bench(&[]).contains("testnet"));
}

#[test]
fn a_silent_testnet_does_not_delay_the_benchmark() {
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    // Waiting for each of these nodes would take minutes, and `output` would kill the miner.
    let testnet = Testnet::with_nodes(&[silent.local_addr().expect("bound"); 100]);

    let text = testnet.bench(&[]);
    assert!(text.contains("of Bitcoin in April 2024") && !text.contains("testnet"), "{text}");
}

#[test]
fn a_terminal_gets_the_table_only_on_request() {
    let summary = in_terminal(bench(&[]));
    assert!(summary.contains("--details") && !summary.contains("cycles"), "{summary}");

    let details = in_terminal(bench(&["--details"]));
    let piped = in_pipe(&mut bench(&[]));
    for text in [&details, &piped] {
        assert!(text.contains("cycles") && text.contains("Clock: ") && !text.contains("--details"), "{text}");
    }

    for text in [&summary, &details, &piped] {
        assert!(text.contains("of Bitcoin in January 2009"), "{text}");
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
    }
}
