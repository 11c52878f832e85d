//! What the control room tells of a network: its events, and blocks that no event tells of.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::Duration;

use serde_json::{Value, json};
use tally_system::network::{Net, until};

use super::control::{Way, file, shown, state};
use super::watching;

/// Reads the events of `/api/events` one by one.
struct Events {
    lines: BufReader<TcpStream>,
    waiting: Vec<Value>,
}

impl Events {
    fn open(net: &Net) -> Events {
        let web = file(net).web;
        let host = web.trim_start_matches("http://");
        let mut stream = TcpStream::connect(host).expect("connected");
        stream.set_read_timeout(Some(Duration::from_secs(120))).expect("set");
        write!(stream, "GET /api/events HTTP/1.1\r\nhost: {host}\r\n\r\n").expect("written");
        Events { lines: BufReader::new(stream), waiting: Vec::new() }
    }

    fn next(&mut self) -> Value {
        while self.waiting.is_empty() {
            let mut line = String::new();
            assert!(self.lines.read_line(&mut line).expect("readable") > 0, "the stream ended");
            if let Some(data) = line.strip_prefix("data: ") {
                self.waiting = serde_json::from_str(data).expect("an array");
            }
        }
        self.waiting.remove(0)
    }

    /// Skips other events.
    fn find(&mut self, wanted: impl Fn(&Value) -> bool) -> Value {
        loop {
            let event = self.next();
            if wanted(&event) {
                return event;
            }
        }
    }
}

#[test]
fn events_tell_of_blocks_and_nodes() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    assert_eq!(net.report["web"], json!(file(&net).web));
    until("the link is seen", || (state(&net)["links"][0]["state"] == "up").then_some(()));
    watching::shows_a_remote_node(&net);
    let mut events = Events::open(&net);
    assert_eq!(events.next()["type"], "state");
    let hash = Way::Command.mine(&net, "node-2");
    // The event of the genesis block may also come only now.
    let block = events.find(|event| event["type"] == "block" && event["block"]["height"] != 0)["block"].clone();
    assert_eq!((&block["hash"], &block["miner"], &block["height"]), (&json!(hash), &json!("node-2"), &json!(1)));
    let pulse = |from: Value, to: usize| {
        move |event: &Value| {
            event["type"] == "pulse" && event["id"] == json!(hash) && event["from"] == from && event["to"] == to
        }
    };
    events.find(pulse(Value::Null, 1));
    events.find(pulse(json!(1), 0));
    Way::Command.done(&net, &["kill", "node-1"], Value::Null);
    // Within one batch, the notice comes before the node's new state.
    let (mut is_down, mut notice) = (false, None);
    while !is_down || notice.is_none() {
        let event = events.next();
        is_down |= event["node"]["name"] == "node-1" && event["node"]["running"] == false;
        let text = event["text"].as_str().filter(|text| text.contains("killed"));
        notice = text.map(str::to_owned).or(notice);
    }
    assert!(notice.as_ref().is_some_and(|notice| notice.contains("stays down")), "{notice:?}");
    let control = net.layout.control();
    assert!(control.exists());
    assert_eq!(net.end().0, 0);
    assert!(!control.exists(), "nobody finds a room that is closed");
}

/// A new control room gets no events for old blocks, and the branch is marked as invalid by now.
#[test]
fn blocks_of_an_old_branch_are_shown_after_a_restart() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0", "--spacing", "1"]);
    let left = [Way::Command.mine(&net, "node-1"), Way::Command.mine(&net, "node-1")];
    net.client(0).call::<Value>("invalidateblock", vec![json!(left[0])]).expect("it leaves the branch");
    // With another address, so that it is a different block.
    let bob = net.wallet("bob", &["address"])["address"].as_str().expect("text").parse().expect("an address");
    net.client(0).generate_one(Duration::from_secs(100), &bob).expect("an answer").expect("found in time");
    assert_eq!(net.end().0, 0);

    let net = Net::up(dir.path(), &[]);
    until("the room shows the branch", || {
        let state = state(&net);
        left.iter().all(|hash| shown(&state, *hash).is_some()).then_some(())
    });
}
