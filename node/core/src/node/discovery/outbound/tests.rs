use tally_primitives::hash::BlockHash;
use tally_primitives::units::Timestamp;
use tally_wire::peer_address::Target;

use crate::node::discovery::outbound::{Calls, TipAge};
use crate::node::limits::{
    CALL_PACE_MS, DIAL_TIMEOUT_MS, MAX_SEARCH_PAUSE_MS, MIN_SEARCH_PAUSE_MS, NAMED_DIAL_TIMEOUT_MS,
};
use crate::node::peers::peer::Role;

const NOW: Timestamp = Timestamp::from_seconds(1_000);

#[test]
fn the_search_pauses_longer_each_time() {
    let mut calls = Calls::new(NOW);
    let pause = |calls: &mut Calls| {
        calls.found_nobody(NOW);
        calls.next_timeout().unwrap().millis_since(NOW)
    };
    assert_eq!([pause(&mut calls), pause(&mut calls)], [MIN_SEARCH_PAUSE_MS, 2 * MIN_SEARCH_PAUSE_MS]);
    for _ in 0..20 {
        pause(&mut calls);
    }
    assert_eq!(pause(&mut calls), MAX_SEARCH_PAUSE_MS);
    calls.wake(NOW);
    assert!(calls.tick(NOW.saturating_add_millis(CALL_PACE_MS)), "a new address ends the pause");
}

#[test]
fn an_unanswered_call_is_forgotten() {
    let (ip, name) = (Target::Ip("192.0.2.1:9740".parse().unwrap()), Target::Name("peer.test".to_owned(), 7));
    for (target, limit) in [(ip, DIAL_TIMEOUT_MS), (name, NAMED_DIAL_TIMEOUT_MS)] {
        let (mut calls, address) = (Calls::new(NOW), target.key().unwrap());
        calls.begin(address, Role::Full, super::dial_timeout_ms(&target), NOW);
        calls.tick(NOW.saturating_add_millis(limit - 1));
        assert_eq!(calls.open().count(), 1);
        calls.tick(NOW.saturating_add_millis(limit));
        assert_eq!(calls.answered(address), None);
    }
}

#[test]
fn a_stale_tip_asks_for_another_peer() {
    let later = |seconds: u64| NOW.saturating_add_millis(seconds * 1_000);
    let (first, second) = (BlockHash::from_bytes([1; 32]), BlockHash::from_bytes([2; 32]));
    let mut age = TipAge::new(NOW);
    assert!(!age.tick(first, 60, NOW));
    assert!(!age.tick(first, 60, later(479)));
    assert!(age.tick(first, 60, later(480)) && age.wants_extra_peer);
    assert!(!age.tick(first, 60, later(481)), "asked already");
    assert!(!age.tick(second, 60, later(482)) && !age.wants_extra_peer);
}

#[test]
fn without_a_spacing_no_tip_is_stale() {
    let mut age = TipAge::new(NOW);
    age.tick(BlockHash::from_bytes([1; 32]), 0, NOW);
    assert!(!age.tick(BlockHash::from_bytes([1; 32]), 0, Timestamp::from_seconds(1_000_000_000)));
}
