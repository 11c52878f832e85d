use std::collections::BTreeSet;

use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_primitives::units::Amount;

use super::{Added, added, all, parse_name};
use crate::files::Layout;
use crate::network::Settings;

fn address(byte: u8) -> Address {
    Address::new(Params::devnet().address_prefix, LockHash::from_bytes([byte; 32]))
}

#[test]
fn added_people_follow_the_first_three() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    let settings = Settings {
        nodes: 1,
        hashrate: 1,
        made_for_hashrate: 1,
        clock_ahead_seconds: 0,
        old_rules: BTreeSet::new(),
        index_engine: None,
        alice: address(1),
        bob: address(2),
        miner: address(3),
    };
    for (name, byte) in [("dave", 5), ("carol", 4)] {
        let given = Amount::from_tally(50).expect("an amount");
        Added { address: address(byte), given, is_made_here: true }.save(&layout, name).expect("written");
    }
    std::fs::write(layout.dir().join("Eve.person.json"), "{}").expect("written");
    let everybody = all(&layout, &settings).expect("readable");
    let shown: Vec<_> = everybody.iter().map(|person| (person.name.as_str(), person.address.clone())).collect();
    let expected = [("alice", 1), ("bob", 2), ("miner", 3), ("carol", 4), ("dave", 5)];
    assert_eq!(shown, expected.map(|(name, byte)| (name, address(byte))));

    std::fs::write(layout.dir().join("carol.person.json"), "{").expect("written");
    assert!(added(&layout).expect_err("damaged").to_string().contains("carol.person.json is damaged"));
}

#[test]
fn only_simple_names_are_allowed() {
    for good in ["carol", "student-12", "x"] {
        assert_eq!(parse_name(good).as_deref(), Ok(good));
    }
    for bad in ["", "Carol", "../x", "a b", "2pac", "alice", "miner", "attacker", "node-1", "zoë", &"a".repeat(31)] {
        assert!(parse_name(bad).is_err(), "{bad}");
    }
}

#[test]
fn short_amounts_have_no_zeros_at_the_end() {
    for (notches, text) in [(0, "0"), (1, "0.00000001"), (1_250_000_000, "12.5"), (100_000_000_000, "1000")] {
        assert_eq!(Amount::from_notches(notches).short(), text);
    }
}
