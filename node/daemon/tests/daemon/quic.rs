//! Peers over QUIC, and peers that are called by their identity. The tests with routers are those of `testnet`.

use std::net::UdpSocket;

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_node_core::testing::{allocations, pay_on};
use tally_primitives::encode;
use tally_testing::node::{Place, TestNode, stderr, wait_for, wait_for_tip};
use tally_testing::port::ClosedPort;

fn id_of(node: &TestNode) -> String {
    node.call("getnetworkinfo", &[])["node_id"].as_str().unwrap().to_owned()
}

fn peer_with(node: &TestNode, id: &str) -> Option<Value> {
    node.call("getpeerinfo", &[]).as_array().unwrap().iter().find(|peer| peer["node_id"] == id).cloned()
}

#[test]
fn blocks_and_payments_cross_over_quic() {
    let place = Place::new(&params());
    let first = place.start("first", &[]);
    let tip = *first.generate(40).last().unwrap();
    let second = place.start("second", &["--quic", "prefer", "--connect", &first.listen()]);
    // On a very busy machine, the first call may fall back to TCP.
    let peer = wait_for("a connection over QUIC", || {
        let peer = peer_with(&second, &id_of(&first))?;
        if peer["carrier"] == "tcp" {
            second.call("disconnectnode", &[peer["addr"].clone()]);
        }
        (peer["carrier"] == "quic").then_some(peer)
    });
    assert_eq!((&peer["reached_by"], &peer["addr"]), (&json!("address"), &json!(first.listen())));
    wait_for_tip(&[&second], tip);
    let payment = pay_on(&params(), &allocations(&params())[0], 1000);
    second.call("sendrawtransaction", &[json!(hex::encode(encode::encode(&payment)))]);
    wait_for("the payment arrives", || (first.call("getrawmempool", &[]) == json!([payment.txid()])).then_some(()));
    wait_for_tip(&[&second], first.generate(1)[0]);

    let listed = String::from_utf8(place.offline("peers", "second", &[]).stdout).unwrap();
    let lines: Vec<&str> = listed.lines().collect();
    assert_eq!(lines[0], format!("this node is {}", id_of(&second)));
    assert_eq!(lines[2], format!("{}  {}  outbound   QUIC", first.listen(), &id_of(&first)[..8]));
}

#[test]
#[ignore = "long"]
fn tcp_is_the_default_and_the_fallback() {
    let place = Place::new(&params());
    let (usual, without) = (place.start("usual", &[]), place.start("without", &["--quic", "off"]));
    let plain = place.start("plain", &["--connect", &usual.listen()]);
    let eager = place.start("eager", &["--quic", "prefer", "--connect", &without.listen()]);
    for (caller, called) in [(&plain, &usual), (&eager, &without)] {
        assert_eq!(wait_for("connected", || peer_with(caller, &id_of(called)))["carrier"], "tcp");
    }
}

#[test]
fn an_identity_is_found_at_a_new_address() {
    let place = Place::new(&params());
    let public = place.start("public", &[]);
    let home = place.start("home", &["--connect", &public.listen()]);
    let id = id_of(&home);
    let caller = place.start("caller", &["--connect", &public.listen(), "--connect", &id]);
    let peer = wait_for("found", || peer_with(&caller, &id));
    assert_eq!((&peer["carrier"], &peer["addr"]), (&json!("quic"), &json!(home.listen())));
    assert_ne!(peer["reached_by"], "address");
    assert_eq!(caller.refusal("addnode", &[json!(id), json!("add")]).1, format!("{id} was already added"));

    // The old port stays taken, so the node gets another one.
    let old = home.listen();
    assert_eq!(home.stop(), Some(0));
    let _taken = UdpSocket::bind(&old);
    let home = place.start("home", &["--connect", &public.listen()]);
    wait_for("found again", || peer_with(&caller, &id).filter(|peer| peer["addr"] == home.listen()));
    assert_eq!(public.stop(), Some(0));
    wait_for_tip(&[&caller], home.generate(1)[0]);
    caller.call("addnode", &[json!(id), json!("remove")]);
    assert_eq!(peer_with(&caller, &id), None);
}

#[test]
fn an_unknown_identity_is_explained() {
    let place = Place::new(&params());
    let (public, nobody) = (place.start("public", &[]), "ab".repeat(32));
    let caller = place.start("caller", &["--connect", &public.listen(), "--connect", &nobody]);
    let reason = format!("cannot reach {nobody}: none of the public nodes that were asked (1) knows it");
    wait_for("the reason", || caller.log().contains(&reason).then_some(()));
}

#[test]
fn an_unreachable_address_is_explained() {
    let place = Place::new(&params());
    let closed = ClosedPort::hold();
    let address = closed.address.to_string();
    let node = place.start("node", &["--connect", &address]);
    wait_for("the reason", || node.log().contains(&format!("cannot reach {address}: ")).then_some(()));
    assert!(!node.log().contains(&format!("{address}: {address}")), "{}", node.log());
}

/// The UDP sockets of a process, by the system's own list.
#[cfg(target_os = "linux")]
fn udp_sockets(node: &TestNode) -> usize {
    let lists = ["udp", "udp6"].map(|list| std::fs::read_to_string(format!("/proc/net/{list}")).unwrap_or_default());
    let inodes: Vec<&str> =
        lists.iter().flat_map(|list| list.lines()).filter_map(|line| line.split_whitespace().nth(9)).collect();
    let files = std::fs::read_dir(format!("/proc/{}/fd", node.file.pid)).unwrap();
    let targets = files.filter_map(|file| std::fs::read_link(file.ok()?.path()).ok());
    targets.filter(|target| inodes.iter().any(|inode| target.as_os_str() == &*format!("socket:[{inode}]"))).count()
}

#[test]
fn some_settings_open_no_udp_port() {
    let place = Place::new(&params());
    let id = "ab".repeat(32);
    #[cfg(target_os = "linux")]
    {
        let usual = place.start("usual", &[]);
        wait_for("a UDP port", || (udp_sockets(&usual) > 0).then_some(()));
    }
    let closed = ClosedPort::hold();
    let proxy = closed.address.to_string();
    for option in [["--max-inbound", "0"], ["--plaintext-peers", "true"], ["--proxy", &proxy], ["--quic", "off"]] {
        let node = place.start("node", &option);
        #[cfg(target_os = "linux")]
        assert_eq!(udp_sockets(&node), 0, "{option:?}");
        assert!(node.refusal("addnode", &[json!(id), json!("add")]).1.contains("needs a UDP port"));
        assert_eq!(node.stop(), Some(0));
        let refused = place.offline("run", "node", &[option[0], option[1], "--connect", &id]);
        assert!(stderr(&refused).contains(&format!("has no address, and {}", option[0])), "{}", stderr(&refused));
    }
    let refused = place.offline("run", "node", &["--quic", "prefer", "--proxy", &proxy]);
    assert!(stderr(&refused).contains("UDP would pass beside the proxy"), "{}", stderr(&refused));
    let refused = place.offline("run", "node", &["--connect", &id[1..]]);
    assert!(stderr(&refused).contains("64 hexadecimal digits are needed"), "{}", stderr(&refused));
}
