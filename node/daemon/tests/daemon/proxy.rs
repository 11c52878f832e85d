//! A node behind a SOCKS5 proxy, and as an onion service.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::mpsc;

use serde_json::json;
use tally_local::socks::{Guests, SocksServer};
use tally_node_core::testing::params;
use tally_testing::node::{DEADLINE, Place, TestNode, program, wait_for};
use tally_testing::port::ClosedPort;

/// Waits until this text is in the log at least that many times. Returns the log.
fn wait_for_log(node: &TestNode, text: &str, times: usize) -> String {
    wait_for(text, || Some(node.log()).filter(|log| log.matches(text).count() >= times))
}

#[test]
fn a_missing_proxy_is_reported_once() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    let closed = ClosedPort::hold();
    // A name is looked up with each connection.
    let proxy = format!("localhost:{}", closed.address.port());
    let node = place.start("node", &["--proxy", &proxy, "--connect", "node.example:7"]);
    let log = wait_for_log(&node, "cannot connect", 4);
    let warning = format!("no peer can be reached: the proxy {proxy} cannot be reached");
    assert_eq!(log.matches(&warning).count(), 1, "{log}");
    assert_eq!(log.matches("connecting to node.example:7 through the proxy").count(), 1, "{log}");
    SocksServer::start_at(closed.listen(), Guests::All, &[("node.example", peer.file.listen)]).unwrap();
    wait_for_log(&node, "the proxy has reached node.example:7", 1);
    assert!(node.log().contains(&format!("the proxy {proxy} answers again")));
    assert_eq!(node.stop(), Some(0));
}

#[test]
fn proxies_with_accounts_and_without_users() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    for (number, guests, wrong, complaint, right) in [
        (1, Guests::Account("me", "s:cr@t"), "", "refuses a made-up user", "me:s:cr@t@"),
        (2, Guests::Account("me", "s:cr@t"), "me:guess@", "refuses this user or password", "me:s:cr@t@"),
        (3, Guests::Account("me", "s:cr@t"), "@", "wants an account", "me:s:cr@t@"),
        (4, Guests::Nameless, "", "@HOST:PORT if it needs none", "@"),
    ] {
        let proxy = SocksServer::start_for(guests, &[("peer.example", peer.file.listen)]).unwrap();
        let start = |name: &str, account: &str| {
            let proxy = format!("{account}{}", proxy.address);
            let arguments = ["--connect", "peer.example:7"];
            TestNode::spawn_program(
                program(),
                &place,
                &format!("{name}-{number}"),
                &arguments,
                &[("TALLY_PROXY", &proxy)],
            )
        };
        let refused = start("refused", wrong);
        let log = wait_for_log(&refused, complaint, 1);
        assert!(!log.contains("guess"), "{log}");
        let mut node = start("node", right);
        assert!(node.try_wait_until_it_answers(), "{}", node.log());
        wait_for("they are connected", || (node.peers() == 1).then_some(()));
        assert!(!node.log().contains("s:cr@t"), "{}", node.log());
    }
}

/// The example in the specification of Tor (rend-spec-v3).
const ONION: &str = "pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd";

/// What a node needs of Tor's control port. The receiver gets each request for an onion service.
fn tor_control(cookie: PathBuf) -> (String, mpsc::Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, (sender, requests)) = (listener.local_addr().unwrap().to_string(), mpsc::channel());
    fs::write(&cookie, [7; 32]).unwrap();
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let mut answers = stream.try_clone().unwrap();
            for command in BufReader::new(stream).lines().map_while(Result::ok) {
                let answer = match command.split(' ').next().unwrap() {
                    "PROTOCOLINFO" => {
                        let cookie = cookie.display();
                        format!("250-PROTOCOLINFO 1\r\n250-AUTH METHODS=COOKIE COOKIEFILE=\"{cookie}\"\r\n250 OK")
                    }
                    "AUTHENTICATE" if command.ends_with(&format!(" {}", "07".repeat(32))) => "250 OK".to_owned(),
                    "ADD_ONION" => {
                        sender.send(command).unwrap();
                        format!("250-ServiceID={ONION}\r\n250-PrivateKey=ED25519-V3:c2VjcmV0\r\n250 OK")
                    }
                    _ => "515 Authentication failed".to_owned(),
                };
                answers.write_all(format!("{answer}\r\n").as_bytes()).unwrap();
            }
        }
    });
    (address, requests)
}

/// The node in the middle has no proxy, and cannot use what it passes on.
#[test]
fn nodes_hear_of_onion_services_and_call_them() {
    let place = Place::new(&params());
    let (control, requests) = tor_control(place.directory.path().join("cookie"));
    let middle = place.start("middle", &[]);
    let outgoing = SocksServer::start(&[]).unwrap().address.to_string();
    let arguments = ["--proxy", &outgoing, "--onion", "--tor-control", &control, "--connect", &middle.listen()];
    let hidden = place.start("hidden", &arguments);
    let port = params().peer_port;
    let expected = |key: &str, node: &TestNode| format!("ADD_ONION {key} Port={port},{}", node.listen());
    assert_eq!(requests.recv_timeout(DEADLINE).unwrap(), expected("NEW:ED25519-V3", &hidden));
    let name = format!("{ONION}.onion");
    wait_for("the node knows its service", || {
        let known = hidden.call("getnetworkinfo", &[])["localaddresses"].clone();
        known.as_array().unwrap().contains(&json!({ "address": name, "port": port })).then_some(())
    });

    let proxy = SocksServer::start(&[(&name, hidden.file.listen)]).unwrap();
    let arguments = ["--proxy", &proxy.address.to_string(), "--seed", &middle.listen(), "--max-outbound", "8"];
    let caller = place.start("caller", &arguments);
    wait_for("the onion service is called", || {
        let peers = caller.client.peer_info().unwrap();
        peers.iter().any(|peer| peer.addr == format!("{name}:{port}")).then_some(())
    });
    assert_eq!(hidden.stop(), Some(0));
    // Tor in a container, which knows this machine by another name.
    let control = control.replace("127.0.0.1", "localhost");
    let arguments = ["--proxy", &outgoing, "--onion", "--tor-control", &control, "--onion-target", "host.example"];
    let hidden = place.start("hidden", &arguments);
    let again = requests.recv_timeout(DEADLINE).unwrap();
    let there = format!("host.example:{}", hidden.file.listen.port());
    assert_eq!(again, format!("ADD_ONION ED25519-V3:c2VjcmV0 Port={port},{there}"), "the key is kept");
}

#[test]
fn a_missing_tor_is_reported_once() {
    let place = Place::new(&params());
    let nobody = ClosedPort::hold();
    let proxy = SocksServer::start(&[]).unwrap().address.to_string();
    let control = nobody.address.to_string();
    let node = place.start("node", &["--proxy", &proxy, "--onion", "--tor-control", &control]);
    let log = wait_for_log(&node, "still no onion service", 2);
    assert_eq!(log.matches("peers cannot reach this node through Tor").count(), 1, "{log}");
    assert!(log.contains("does Tor run, with ControlPort in its torrc?"), "{log}");
    drop(nobody);
}
