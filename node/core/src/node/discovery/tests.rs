use std::net::SocketAddr;

use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;
use tally_wire::groups::{AddressGroups, Scope};
use tally_wire::{AddressRecord, Services};

use crate::node::discovery::address_book::{AddressBook, AddressSource};
use crate::node::discovery::buckets::{EclipseDefences, Secret};
use crate::node::discovery::outbound::FindingConfig;
use crate::node::discovery::{AddressAnswers, PeerAddresses, Seeds};
use crate::node::limits::{ADDRESS_ANSWER_MS, OWN_ADDRESS_MS, SEED_PATIENCE_MS};

const NOW: Timestamp = Timestamp::from_seconds(1_700_000_000);

#[test]
fn an_answer_holds_for_a_day() {
    let mut book = AddressBook::new(Secret::from_seed(1), 1, AddressGroups::Public, EclipseDefences::ALL);
    for number in 0..200 {
        let address = SocketAddr::from(([11, number, 1, 1], 9_740));
        let source = AddressSource { group: AddressGroups::Public.group(address), scope: Scope::Public, penalty: 0 };
        let record = AddressRecord { last_seen: NOW.as_seconds(), services: Services::FULL_CHAIN, address };
        book.heard(record, source, NOW);
    }
    let mut answers = AddressAnswers::default();
    let first = answers.answer(Scope::Public, &mut book, NOW);
    assert!(first.len() > 20 && first.len() < book.len() / 2, "{} of {}", first.len(), book.len());
    let later = NOW.saturating_add_millis(ADDRESS_ANSWER_MS - 1);
    assert_eq!(answers.answer(Scope::Public, &mut book, later), first);
    let tomorrow = NOW.saturating_add_millis(ADDRESS_ANSWER_MS);
    assert_ne!(answers.answer(Scope::Public, &mut book, tomorrow), first);
}

#[test]
fn a_peer_fills_the_book_at_a_bounded_rate() {
    let mut addresses = PeerAddresses::new(NOW);
    assert_eq!(addresses.accept(800, NOW), 1);
    addresses.asked();
    assert_eq!(addresses.accept(800, NOW), 800);
    assert_eq!(addresses.accept(800, NOW), 200);
    assert_eq!(addresses.accept(800, NOW), 0);
    assert_eq!(addresses.accept(800, NOW.saturating_add_millis(30_000)), 3);
}

#[test]
fn a_peer_hears_of_an_address_once() {
    let (mut addresses, mut random) = (PeerAddresses::new(NOW), Random::new(1));
    let record = |text: &str| AddressRecord { last_seen: 0, services: Services::NONE, address: text.parse().unwrap() };
    addresses.note_known(record("192.0.2.1:9740").address);
    for text in ["192.0.2.1:9740", "192.0.2.2:9740", "192.0.2.2:9740"] {
        addresses.queue(record(text), NOW, &mut random);
    }
    let due = addresses.due().unwrap();
    assert_eq!(addresses.take_due(due), Some(vec![record("192.0.2.2:9740")]));
    assert_eq!((addresses.take_due(due), addresses.due()), (None, None));
}

#[test]
fn our_own_address_is_told_once_a_day() {
    let mut addresses = PeerAddresses::new(NOW);
    assert!(!addresses.is_own_due(NOW), "never told, so never again");
    addresses.note_own_told(NOW);
    let tomorrow = NOW.saturating_add_millis(OWN_ADDRESS_MS);
    assert_eq!(addresses.due(), Some(tomorrow));
    assert!(addresses.is_own_due(tomorrow));
}

const START: Timestamp = Timestamp::from_seconds(1_000);

/// Those of a node that knows one address.
fn seeds(behind_proxy: bool) -> Seeds {
    let seeds = vec!["seed.example.org".to_owned()];
    Seeds::new(&FindingConfig { seeds, behind_proxy, ..FindingConfig::default() }, &[], 1, START)
}

#[test]
fn seeds_are_asked_sooner_without_a_proxy() {
    for (behind_proxy, seconds) in [(false, [5, 10, 20, 40]), (true, [30, 60, 120, 240])] {
        let mut seeds = seeds(behind_proxy);
        for due in seconds.map(|seconds| START.saturating_add_millis(seconds * 1_000)) {
            assert_eq!(seeds.next_timeout(), Some(due));
            assert_eq!(seeds.tick(due, false), ["seed.example.org"]);
        }
    }
}

#[test]
fn a_node_with_peers_asks_no_seed() {
    let mut seeds = seeds(false);
    assert_eq!(seeds.tick(START, false), Vec::<String>::new(), "known addresses come first");
    let later = START.saturating_add_millis(SEED_PATIENCE_MS);
    assert_eq!(seeds.tick(later, true), Vec::<String>::new());
    assert!(seeds.next_timeout() > Some(later), "it looks again later");
}
