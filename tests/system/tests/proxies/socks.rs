//! A node behind a SOCKS5 proxy. `strace` records its system calls, so nothing can leave unseen.

use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use serde_json::json;
use tally_local::socks::{Request, SocksServer};
use tally_node_core::testing::params;
use tally_system::require;
use tally_testing::isolated;
use tally_testing::node::{Place, TestNode, program, wait_for, wait_for_tip};

/// The node's program, with a recorder that writes to this file.
fn recorded(trace: &Path) -> Command {
    let mut command = isolated::command(require(&["strace"], "strace"));
    // With `-D` the recorder is the node's child: the test knows the node by its own process id.
    command.args(["-D", "-f", "-qq", "-e", "trace=network", "-o"]).arg(trace).arg(program().get_program());
    command
}

/// The lines about everything that could leave the machine: connections, and sockets that need none.
fn outgoing(trace: &Path) -> Vec<String> {
    let trace = fs::read_to_string(trace).unwrap();
    let is_outgoing =
        |line: &&str| line.contains(" connect(") || line.contains("SOCK_DGRAM") || line.contains("SOCK_RAW");
    trace.lines().filter(is_outgoing).map(str::to_owned).collect()
}

fn port(listen: SocketAddr) -> String {
    format!("sin_port=htons({}), sin_addr=inet_addr(\"127.0.0.1\")", listen.port())
}

#[test]
fn everything_leaves_through_the_proxy() {
    let place = Place::new(&params());
    let trace = place.directory.path().join("trace");
    let program = recorded(&trace);
    let [first, second, third] = ["first", "second", "third"].map(|name| place.start(name, &[]));
    let names = [("first.example", first.file.listen), ("second.example", second.file.listen)];
    let proxy = SocksServer::start(&names).unwrap();
    let address = proxy.address.to_string();
    let arguments =
        ["--proxy", &address, "--connect", "first.example:7", "--seed", "second.example", "--max-outbound", "8"];
    let mut hidden = TestNode::spawn_program(program, &place, "hidden", &arguments, &[]);
    assert!(hidden.try_wait_until_it_answers(), "{}", hidden.log());
    hidden.call("addnode", &[json!(third.listen()), json!("add")]);
    wait_for("all peers are connected", || (hidden.peers() >= 3).then_some(()));
    let tip = first.generate(2)[1];
    wait_for_tip(&[&hidden, &second, &third], tip);

    // The proxy gets names as they are, and a user of its own for each peer.
    let requests = proxy.requests();
    let asked = |host: &str, port: u16| requests.iter().any(|request| (&*request.host, request.port) == (host, port));
    assert!(asked("first.example", 7) && asked("second.example", 29_740), "{requests:?}");
    assert!(asked("127.0.0.1", third.file.listen.port()), "{requests:?}");
    let users: BTreeSet<&str> = requests.iter().map(|Request { user, .. }| user.as_str()).collect();
    let places: BTreeSet<(&str, u16)> = requests.iter().map(|Request { host, port, .. }| (&**host, *port)).collect();
    assert_eq!(users.len(), places.len(), "{requests:?}");

    // Peers do not learn where the node listens, nor that they have the same peer.
    let seen = [&first, &third].map(|node| node.client.peer_info().unwrap().swap_remove(0));
    assert!(seen.iter().all(|peer| peer.inbound && peer.listen_port == 0), "{seen:?}");
    assert!(seen[0].node_id.is_some() && seen[0].node_id != seen[1].node_id);

    // People see names, and can use them.
    let listed: Vec<String> = hidden.client.peer_info().unwrap().into_iter().map(|peer| peer.addr).collect();
    assert!(listed.contains(&"first.example:7".to_owned()), "{listed:?}");
    hidden.call("disconnectnode", &[json!("first.example:7")]);
    assert_eq!(hidden.stop(), Some(0));

    let outgoing = outgoing(&trace);
    assert!(outgoing.len() >= 3, "the recorder sees the connections to the proxy: {outgoing:?}");
    let beside: Vec<&String> = outgoing.iter().filter(|line| !line.contains(&port(proxy.address))).collect();
    assert!(beside.is_empty(), "{beside:#?}");
}

#[test]
fn the_recorder_sees_what_leaves_without_a_proxy() {
    let place = Place::new(&params());
    let trace = place.directory.path().join("trace");
    let program = recorded(&trace);
    let other = place.start("other", &[]);
    let mut node = TestNode::spawn_program(program, &place, "node", &["--connect", &other.listen()], &[]);
    assert!(node.try_wait_until_it_answers(), "{}", node.log());
    wait_for("they are connected", || (node.peers() == 1).then_some(()));
    assert_eq!(node.stop(), Some(0));
    let outgoing = outgoing(&trace);
    assert!(outgoing.iter().any(|line| line.contains(&port(other.file.listen))), "{outgoing:?}");
}
