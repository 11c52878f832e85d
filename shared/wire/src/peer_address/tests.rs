//! How peers are written.

use super::{PeerAddress, Place, Target};

#[test]
fn addresses_names_and_identities() {
    let id = "0123456789abcdef".repeat(4);
    for text in ["192.0.2.7:9740", "[2001:db8::1]:9740", "seed.example.org:9740", "localhost", "192.0.2.7", "::1"] {
        for text in [text.to_owned(), format!("{id}@{text}")] {
            let peer: PeerAddress = text.parse().unwrap();
            assert_eq!(peer.to_string(), text);
            assert_eq!(peer.id.is_some(), text.contains('@'));
        }
    }
    assert!(matches!("127.0.0.1:1".parse::<PeerAddress>().unwrap().place, Place::Address(_)));
    assert_eq!("192.0.2.7".parse::<PeerAddress>().unwrap().host_and_port(9740), "192.0.2.7:9740");
    assert_eq!("::1".parse::<PeerAddress>().unwrap().host_and_port(9740), "[::1]:9740");
    assert_eq!("7".parse::<PeerAddress>().unwrap().to_string(), "127.0.0.1:7");
    assert_eq!(" 192.0.2.7:9740 ".parse::<PeerAddress>().unwrap().to_string(), "192.0.2.7:9740");
    for wrong in
        ["", "192.0.2.7:x", "host:port", "host:99999", "a b:1", "x@127.0.0.1:1", "@127.0.0.1:1", "host:1:2", "-\n"]
    {
        assert!(wrong.parse::<PeerAddress>().is_err(), "{wrong:?}");
    }
}

#[test]
fn each_kind_of_peer_has_its_target() {
    let target = |text: &str| text.parse::<PeerAddress>().unwrap().target(9740);
    let (id, onion) = ("ab".repeat(32), "2gzyxa5ihm7nsggfxnu52rck2vv4rvmdlkiu3zzui5du4xyclen53wid.onion");
    assert_eq!(target("::1"), Target::Ip("[::1]:9740".parse().unwrap()));
    assert_eq!(target(&format!("{id}@Node.Example.org")), Target::Name("node.example.org".to_owned(), 9740));
    assert_eq!(target(&format!("{onion}:7")), Target::Onion(onion.parse().unwrap(), 7));
    assert_eq!(target(&id), Target::Identity(id.parse().unwrap()));
    assert_eq!(target(&id).key(), None);
    for text in ["192.0.2.7:1", "localhost:1", &format!("{onion}:1"), &id] {
        assert_eq!(target(text).to_string(), text);
    }
}

#[test]
fn a_link_local_address_keeps_its_interface() {
    for text in ["[fe80::1%enP2s0]:9", "[fe80::1%enP2s0]", "fe80::1%enP2s0"] {
        assert_eq!(text.parse::<PeerAddress>().unwrap().target(9).to_string(), "[fe80::1%enP2s0]:9");
    }
    for text in ["[fe80::1%]:9", "[fe80::1%eth0]:x", "[fe80::1%eth0]9", "fe80::1%eth0:9", "host%eth0"] {
        assert!(text.parse::<PeerAddress>().is_err(), "{text}");
    }
}
