//! Nodes that find each other, recognise each other, and refuse each other.

use std::io::Write;
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::{PermissionsExt, symlink};

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_testing::node::{Place, TestNode, wait_for, wait_for_tip};
use tally_wire::{Message, encode_frame};

fn node_id(node: &TestNode) -> String {
    node.call("getnetworkinfo", &[])["node_id"].as_str().expect("an identity").to_owned()
}

fn peers(node: &TestNode) -> Vec<Value> {
    node.call("getpeerinfo", &[]).as_array().expect("a list").clone()
}

/// One address is enough: the node learns the others, and calls them.
#[test]
fn nodes_find_each_other_through_a_seed() {
    let place = Place::new(&params());
    let first = place.start("first", &[]);
    let seeded = |name: &str| place.start(name, &["--max-outbound", "8", "--seed", &first.listen()]);
    let others = [seeded("second"), seeded("third"), seeded("fourth")];
    let last = &others[2];
    // Each of the others learns about the rest, and calls them.
    for node in &others {
        wait_for("everybody is connected with everybody", || (node.peers() >= 3).then_some(()));
    }
    let roles: Vec<String> =
        peers(last).iter().filter_map(|peer| peer["connection_type"].as_str().map(str::to_owned)).collect();
    assert!(roles.iter().any(|role| role == "outbound-full-relay"), "{roles:?}");
    let tip = last.generate(3)[2];
    wait_for_tip(&[&first, &others[0], &others[1]], tip);
}

/// Learnt addresses are still there after a restart without a seed.
#[test]
#[ignore = "long"]
fn a_damaged_address_book_does_no_harm() {
    let place = Place::new(&params());
    let first = place.start("first", &[]);
    let second = place.start("second", &["--max-outbound", "8", "--seed", &first.listen()]);
    wait_for("they are connected", || (second.peers() == 1).then_some(()));
    assert_eq!(second.stop(), Some(0));
    let second = place.start("second", &["--max-outbound", "8"]);
    wait_for("they are connected again", || (second.peers() == 1).then_some(()));
    let book = second.data_dir.join("peers.dat");
    assert_eq!(second.stop(), Some(0));
    let mut bytes = std::fs::read(&book).unwrap();
    bytes[30] ^= 1;
    std::fs::write(&book, bytes).unwrap();
    let second = place.start("second", &["--max-outbound", "8"]);
    assert!(second.log().contains("ignoring the address book"), "{}", second.log());
    assert_eq!(second.peers(), 0);
    assert_eq!(second.stop(), Some(0));
}

#[test]
fn files_that_cannot_be_read_are_not_replaced() {
    let place = Place::new(&params());
    let directory = place.data_dir("node");
    std::fs::create_dir_all(&directory).unwrap();
    let names = ["peers.dat", "bans.json"];
    // The system refuses to follow a link to itself, even for root.
    names.iter().for_each(|name| symlink(name, directory.join(name)).unwrap());
    let node = place.start("node", &["--max-outbound", "8"]);
    let (_, message) = node.refusal("setban", &[json!("192.0.2.7"), json!("add")]);
    assert!(message.contains("lost when the node stops") && message.contains("bans.json"), "{message}");
    assert_eq!(node.call("listbanned", &[]).as_array().map(Vec::len), Some(1));
    assert_eq!(node.stop(), Some(0));
    assert!(names.iter().all(|name| directory.join(name).is_symlink()));
}

#[test]
fn a_node_has_one_identity_which_peers_see() {
    let place = Place::new(&params());
    let first = place.start("first", &[]);
    let second = place.start("second", &["--connect", &first.listen()]);
    wait_for("they are connected", || (first.peers() == 1 && second.peers() == 1).then_some(()));
    let (id, other) = (node_id(&first), node_id(&second));
    assert!(id.len() == 64 && id != other);
    assert_eq!(peers(&second)[0]["node_id"], json!(id));
    assert_eq!(peers(&first)[0]["node_id"], json!(other));
    assert_eq!(peers(&first)[0]["transport_protocol_type"], json!("v2"));
    assert!(first.log().contains(&id), "it is printed at the start");
    let key = first.data_dir.join("node.key");
    assert_eq!(std::fs::metadata(key).unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(first.stop(), Some(0));
    let first = place.start("first", &[]);
    assert_eq!(node_id(&first), id);
}

#[test]
fn an_address_may_pin_an_identity() {
    let place = Place::new(&params());
    let first = place.start("first", &[]);
    let right = format!("{}@{}", node_id(&first), first.listen());
    let wrong = format!("{}@{}", "ab".repeat(32), first.listen());
    let second = place.start("second", &["--connect", &wrong]);
    wait_for("somebody else is refused", || second.log().contains("not connected").then_some(()));
    assert_eq!((second.peers(), first.peers()), (0, 0));
    // The address alone does not change that.
    assert_eq!(second.refusal("addnode", &[json!(first.listen()), json!("add")]).0, -23);
    let third = place.start("third", &[]);
    for node in [&first, &third] {
        second.call("addnode", &[json!(node.listen()), json!("onetry")]);
    }
    wait_for("the other node is connected", || (third.peers() == 1).then_some(()));
    assert_eq!((second.peers(), first.peers()), (1, 0));
    assert_eq!(third.stop(), Some(0));
    second.call("addnode", &[json!(wrong), json!("remove")]);
    second.call("addnode", &[json!(right), json!("add")]);
    wait_for("the right one is taken", || (second.peers() == 1).then_some(()));
    assert_eq!(second.refusal("addnode", &[json!("xyz@127.0.0.1:1"), json!("add")]).0, -8);
}

#[test]
fn plaintext_nodes_need_a_peer_that_accepts_them() {
    let place = Place::new(&params());
    let first = place.start("first", &["--plaintext-peers"]);
    let second = place.start("second", &["--plaintext-peers", "--connect", &first.listen()]);
    let tip = first.generate(2)[1];
    wait_for_tip(&[&second], tip);
    assert_eq!(peers(&second)[0]["transport_protocol_type"], json!("v1"));
    assert_eq!(peers(&second)[0].get("node_id"), None);
    assert_eq!(first.call("getnetworkinfo", &[]).get("node_id"), None);

    let encrypting = place.start("encrypting", &["--connect", &first.listen()]);
    wait_for("the caller is told", || encrypting.log().contains("the peer does not encrypt").then_some(()));
    wait_for("and so is the called one", || first.log().contains("the peer encrypts").then_some(()));
    // On the same machine, an ordinary node accepts a caller that does not encrypt, unless it was told not to.
    let caller = place.start("caller", &["--plaintext-peers", "--connect", &encrypting.listen()]);
    wait_for("they are connected", || ((encrypting.peers(), caller.peers()) == (1, 1)).then_some(()));
    let strict = place.start("strict", &["--accept-plaintext", "none"]);
    let refused = place.start("refused", &["--plaintext-peers", "--connect", &strict.listen()]);
    wait_for("the refused one is told", || refused.log().contains("the peer encrypts").then_some(()));
    assert_eq!((strict.peers(), refused.peers(), first.peers()), (0, 0, 1));
}

#[test]
fn an_avoided_address_is_listed_with_the_reason() {
    let place = Place::new(&params());
    let rude = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = rude.local_addr().unwrap().to_string();
    let node = place.start("node", &["--plaintext-peers", "--connect", &address]);
    let (mut stream, _) = rude.accept().unwrap();
    stream.write_all(&encode_frame(params().magic, &Message::Ping { nonce: 1 })).unwrap();
    let avoided =
        wait_for("the address is listed", || node.call("listbanned", &[]).as_array().unwrap().first().cloned());
    assert_eq!(avoided["address"], json!(address));
    assert!(avoided["avoided_for"].as_str().unwrap().contains("handshake"), "{avoided}");
    node.call("setban", &[json!(address), json!("remove")]);
    assert_eq!(node.call("listbanned", &[]), json!([]));
}

#[test]
fn mixed_up_ports_are_named() {
    for options in [[].as_slice(), &["--plaintext-peers"]] {
        let place = Place::new(&params());
        let server = place.start("server", options);
        let caller = place.start("caller", &[options, &["--connect", &server.file.rpc.to_string()]].concat());
        let mut browser = TcpStream::connect(server.listen()).unwrap();
        browser.write_all(b"GET / HTTP/1.1\r\n\r\n").unwrap();

        wait_for("the caller's log", || caller.log().contains("mixed up: this address answers in HTTP").then_some(()));
        wait_for("the server's log", || server.log().contains("mixed up: a browser or an RPC client").then_some(()));
    }
}
