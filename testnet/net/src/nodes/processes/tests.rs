use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::process::Command;
use std::time::Duration;
use std::{fs, thread};

use tally_local::launch::NodeProcess;
use tally_local::process_record::{self, ProcessRecord, RECORD_FILE};
use tally_local::testnet::NODE_LOCK_FILE;
use tally_process::files::{FileLock, open_lock_file};
use tally_process::system::{End, signal};
use tally_testing::until;

use super::{OurProcess, end_ours, our_processes, require_ended, stop_over_rpc};
use crate::files::{Kind, Layout};

#[test]
fn only_the_very_node_is_stopped_over_rpc() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    let node = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = node.local_addr().expect("an address");
    assert!(!stop_over_rpc(&layout, "node-1", 7), "it is still starting");

    fs::create_dir(layout.node_dir("node-1")).expect("made");
    fs::write(layout.cookie("node-1"), "__cookie__:00").expect("written");
    fs::write(layout.node_file("node-1"), format!(r#"{{"pid":7,"listen":"{address}","rpc":"{address}"}}"#))
        .expect("written");
    assert!(!stop_over_rpc(&layout, "node-1", 8), "the file is another process's");

    let answering = thread::spawn(move || answer_once(&node, r#""result":"stopping""#));
    assert!(stop_over_rpc(&layout, "node-1", 7));
    assert_eq!(answering.join().expect("it has answered"), "stop");
}

/// Answers one RPC call with this field, and returns its method.
pub(crate) fn answer_once(node: &TcpListener, outcome: &str) -> String {
    let mut stream = BufReader::new(node.accept().expect("a client").0);
    let head: Vec<String> = (&mut stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let length = head.iter().find_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok());
    let call: serde_json::Value = serde_json::from_reader((&mut stream).take(length.expect("a body"))).expect("JSON");

    let body = format!(r#"{{"jsonrpc":"2.0","id":{},{outcome}}}"#, call["id"]);
    write!(stream.get_mut(), "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len()).expect("written");
    call["method"].as_str().unwrap_or_default().to_owned()
}

/// A recorded process that waits, after it has run these commands of the shell.
fn start_node(layout: &Layout, node: &str, first: &str) -> NodeProcess {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("{first} echo ready; exec sleep 600")]);

    let process = process_record::start(command, &layout.node_dir(node), &layout.node_log(node)).expect("started");
    until("it is ready", || process.log().contains("ready").then_some(()));
    process
}

#[test]
fn recorded_nodes_are_ended_even_if_they_refuse() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    let polite = start_node(&layout, "node-1", "");
    let deaf = start_node(&layout, "node-2", "trap '' TERM;");

    let found = end_ours(&layout, Duration::from_millis(200));
    assert_eq!(Vec::from_iter(found.iter().map(OurProcess::pid)), [polite.pid(), deaf.pid()]);
    assert_eq!(our_processes(&layout), []);
    require_ended(&layout).expect("nothing runs");
}

#[test]
fn a_record_that_does_not_fit_ends_nothing() {
    let dir = tempfile::tempdir().expect("a directory");
    let original = Layout::create(Some(&dir.path().join("original"))).expect("a layout");
    let copy = Layout::create(Some(&dir.path().join("copy"))).expect("a layout");
    let mut node = start_node(&original, "node-1", "");

    let copied = ProcessRecord::read(&original.node_dir("node-1")).expect("a record");
    let outdated =
        ProcessRecord { start_time: Some("earlier".to_owned()), data_dir: copy.node_dir("node-1"), ..copied.clone() };
    fs::create_dir(copy.node_dir("node-1")).expect("made");

    for record in [copied, outdated] {
        let text = serde_json::to_string(&record).expect("JSON");
        fs::write(copy.node_dir("node-1").join(RECORD_FILE), text).expect("written");
        assert_eq!(end_ours(&copy, Duration::ZERO), [], "{record:?}");
    }
    assert_eq!(node.status().expect("asked"), None);
}

#[test]
fn a_lock_without_a_record_is_only_reported() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    fs::create_dir(layout.node_dir("node-1")).expect("made");
    let path = layout.node_dir("node-1").join(NODE_LOCK_FILE);
    let _lock = FileLock::acquire(|| open_lock_file(&path), Duration::ZERO).expect("nobody else has it");

    assert_eq!(end_ours(&layout, Duration::ZERO), []);
    let error = require_ended(&layout).expect_err("it is in use");
    assert_eq!(error.kind(), Kind::InUse);
    assert!(error.hint().expect("a hint").contains("`node rpc --data-dir "));
}

#[test]
fn invalid_process_ids_get_no_signal() {
    assert!(!signal(0, End::Ask));
    assert!(!signal(u32::MAX, End::Ask));
}
