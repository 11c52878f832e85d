use std::fs;
use std::os::unix::fs::PermissionsExt;

use tally_wire::identity::NodeKey;
use tempfile::TempDir;

use super::{KeyFile, TorHost};

#[test]
fn the_first_start_makes_a_private_key() {
    for file in [KeyFile::Node, KeyFile::Onion] {
        let directory = TempDir::new().unwrap();
        let first = file.open(directory.path()).unwrap();
        let again = file.open(directory.path()).unwrap();
        assert_eq!(first.id(), again.id());
        assert_ne!(first.id(), NodeKey::generate().unwrap().id());

        let path = directory.path().join(file.name());
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let text = fs::read_to_string(&path).unwrap();
        assert!(!format!("{first:?}").contains(text.trim()), "the private half is not shown");
    }
}

#[test]
fn a_damaged_key_is_named_and_stays() {
    for (file, advice) in [(KeyFile::Node, "remove it"), (KeyFile::Onion, "remove both it and onion.key")] {
        let directory = TempDir::new().unwrap();
        let path = directory.path().join(file.name());
        for content in ["", "abc", &"zz".repeat(32), &"ab".repeat(33)] {
            fs::write(&path, content).unwrap();
            let error = file.open(directory.path()).unwrap_err();
            assert!(error.message.contains(file.name()), "{error}");
            assert!(error.hint.unwrap().contains(advice));
            assert_eq!(fs::read_to_string(&path).unwrap(), content);
        }
    }
}

#[test]
fn only_an_address_without_identity_keeps_node_key() {
    for (names, expected) in [
        ("", KeyFile::Onion),
        ("node.key", KeyFile::Onion),
        ("onion.key", KeyFile::Onion),
        ("node.key onion.key.new", KeyFile::Onion),
        ("node.key onion-identity.key", KeyFile::Onion),
        ("node.key onion-identity.key onion.key", KeyFile::Onion),
        ("node.key onion.key", KeyFile::Node),
    ] {
        let directory = TempDir::new().unwrap();
        for name in names.split_whitespace() {
            fs::write(directory.path().join(name), "").unwrap();
        }
        assert_eq!(KeyFile::of_onion_service(directory.path()), expected, "{names}");
    }
}

#[test]
fn other_computers_do_not_count_as_tor() {
    let local = TorHost::THIS_MACHINE;
    let remote = TorHost { address: [192, 168, 0, 9].into(), is_translated: false };
    let translated = TorHost { is_translated: true, ..local };

    for (tor, source, destination, expected) in [
        (local, "127.0.0.1", "127.0.0.1", true),
        (local, "192.168.0.2", "::ffff:192.168.0.2", true),
        (local, "192.168.0.9", "192.168.0.2", false),
        (remote, "192.168.0.9", "192.168.0.2", true),
        (remote, "192.168.0.10", "192.168.0.2", false),
        (translated, "172.17.0.2", "172.17.0.1", true),
        (translated, "203.0.113.7", "192.168.0.2", false),
    ] {
        let found = tor.may_have_sent(source.parse().unwrap(), destination.parse().unwrap());
        assert_eq!(found, expected, "{tor:?}, from {source} to {destination}");
    }
}
