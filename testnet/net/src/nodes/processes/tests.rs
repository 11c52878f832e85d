use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{fs, thread};

use tally_process::system::{End, signal};

use super::{OurProcess, end_ours, node_of, our_processes, process_of, stop_over_rpc};
use crate::files::Layout;

#[test]
fn nodes_are_recognised_by_their_data_directory() {
    let node = |line: &str| {
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        node_of(Path::new("/net"), &words)
    };
    assert_eq!(node("/bin/node run --data-dir /net/node-2 --listen x").as_deref(), Some("node-2"));
    for other in [
        "/bin/node run --data-dir /other/node-2",
        "/bin/node run --data-dir /net2/node-2",
        "/bin/node run --data-dir /net/node-2/x",
        "/bin/node run --data-dir /net/nodes",
        "vi /net/node-2",
        "/bin/node run --data-dir",
    ] {
        assert_eq!(node(other), None, "{other}");
    }
}

#[test]
fn a_path_with_spaces_may_be_several_words() {
    let line = "/my bin/node run --data-dir /my little net/node-2 --listen x";
    let split: Vec<String> = line.split(' ').map(str::to_owned).collect();
    let whole = ["/my bin/node", "run", "--data-dir", "/my little net/node-2", "--listen", "x"].map(str::to_owned);
    for words in [&split[..], &whole] {
        assert_eq!(node_of(Path::new("/my little net"), words).as_deref(), Some("node-2"));
        assert_eq!(node_of(Path::new("/my"), words), None);
    }
}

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

#[test]
fn only_nodes_of_this_network_are_ended() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    assert!(our_processes(&layout).is_empty());
    let start = |script: &str, data_dir: &Path| {
        let mut command = Command::new("sh");
        command.args(["-c", script, "sh", "--data-dir"]).arg(data_dir);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("started")
    };
    // They wait for a line that never comes.
    let waiting = "echo ready; read -r _";
    let stubborn = "trap '' TERM; echo ready; read -r _";
    let mut polite = start(waiting, &layout.node_dir("node-1"));
    let mut deaf = start(stubborn, &layout.node_dir("node-2"));
    let mut stranger = start(waiting, Path::new("/elsewhere/node-1"));
    for child in [&mut polite, &mut deaf, &mut stranger] {
        // After this word, the script has set its trap.
        use std::io::Read;
        let mut word = [0; 5];
        child.stdout.as_mut().expect("piped").read_exact(&mut word).expect("it says ready");
    }
    assert_eq!(process_of(&layout, "node-1"), Some(polite.id()));
    let found = end_ours(&layout, Duration::from_millis(200));
    let expected = |child: &std::process::Child, node: &str| OurProcess { pid: child.id(), node: node.to_owned() };
    let mut all = vec![expected(&polite, "node-1"), expected(&deaf, "node-2")];
    all.sort_by_key(|process| process.pid);
    assert_eq!(found, all);
    assert!(our_processes(&layout).is_empty());
    assert!(!polite.wait().expect("ended").success());
    assert!(!deaf.wait().expect("ended").success());
    assert!(stranger.try_wait().expect("asked").is_none(), "another network's process was ended");
    assert!(signal(stranger.id(), End::Kill));
    stranger.wait().expect("ended");
}

#[test]
fn invalid_process_ids_get_no_signal() {
    assert!(!signal(0, End::Ask));
    assert!(!signal(u32::MAX, End::Ask));
}
