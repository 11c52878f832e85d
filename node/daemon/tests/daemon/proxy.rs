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

use super::repair::FAILPOINTS;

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

/// The options of an onion service. The tests with it make no outbound connection, so nobody uses the proxy.
fn as_onion_service(control: &str) -> [&str; 5] {
    ["--proxy", control, "--onion", "--tor-control", control]
}

fn identity(node: &TestNode) -> String {
    node.client.network_info().unwrap().node_id.unwrap()
}

/// Runs the node without Tor, and returns the identity that it has shown.
fn identity_without_tor(place: &Place) -> String {
    let node = place.start("node", &[]);
    let shown = identity(&node);
    node.kill();
    shown
}

/// Runs the node until Tor has given it an address, and returns the identity that it has shown.
fn identity_as_onion_service(place: &Place, control: &str) -> String {
    let node = place.start("node", &as_onion_service(control));
    wait_for("the node knows its service", || {
        node.call("getnetworkinfo", &[])["localaddresses"].to_string().contains(ONION).then_some(())
    });
    let shown = identity(&node);
    node.kill();
    shown
}

#[test]
fn an_onion_service_has_its_own_identity() {
    let place = Place::new(&params());
    let (control, _requests) = tor_control(place.directory.path().join("cookie"));
    let public = identity_without_tor(&place);

    let hidden = identity_as_onion_service(&place, &control);
    assert_ne!(hidden, public);
    assert_eq!(identity_without_tor(&place), public);

    let node = place.start("node", &as_onion_service(&control));
    let visitor = place.start("visitor", &["--connect", &node.listen()]);
    let seen = wait_for("the handshake", || visitor.client.peer_info().unwrap().pop()?.node_id);
    assert_eq!(seen, hidden);
}

#[test]
fn a_kill_never_gives_a_service_node_key() {
    let place = Place::new(&params());
    let (control, requests) = tor_control(place.directory.path().join("cookie"));
    let public = identity_without_tor(&place);

    // The identity is the first small file that the node writes.
    for (point, is_stored) in [("file.rename=kill", false), ("file.renamed=kill", true)] {
        let mut node = TestNode::spawn_with(&place, "node", &as_onion_service(&control), &[(FAILPOINTS, point)]);
        assert_eq!(node.wait(), None, "{point}");
        assert_eq!(node.data_dir.join("onion-identity.key").exists(), is_stored, "{point}");
        assert!(requests.try_recv().is_err(), "{point}: the node has asked Tor");
    }

    let path = place.data_dir("node").join("onion-identity.key");
    let stored = fs::read(&path).unwrap();
    assert_ne!(identity_as_onion_service(&place, &control), public);
    assert_eq!(fs::read(&path).unwrap(), stored);
}

#[test]
fn a_service_without_identity_keeps_node_key() {
    let place = Place::new(&params());
    let (control, _requests) = tor_control(place.directory.path().join("cookie"));
    let pinned = identity_without_tor(&place);
    fs::write(place.data_dir("node").join("onion.key"), "ED25519-V3:c2VjcmV0\n").unwrap();

    assert_eq!(identity_as_onion_service(&place, &control), pinned);
    assert!(!place.data_dir("node").join("onion-identity.key").exists());
}

/// The warning about a damaged `onion.key` advises removing it, and the running node then tries again.
#[test]
fn a_new_address_never_shows_node_key() {
    let place = Place::new(&params());
    let (control, requests) = tor_control(place.directory.path().join("cookie"));
    let public = identity_without_tor(&place);
    let path = place.data_dir("node").join("onion.key");
    fs::write(&path, "damaged").unwrap();

    let node = place.start("node", &as_onion_service(&control));
    fs::remove_file(&path).unwrap();
    wait_for_log(&node, "needs an identity of its own: restart the node", 1);
    assert!(requests.try_recv().is_err(), "the node has asked Tor");
    node.kill();

    assert_ne!(identity_as_onion_service(&place, &control), public);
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
