use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;
use tally_wire::peer_address::Target;

use crate::node::limits::{DIAL_TIMEOUT_MS, MAX_REDIAL_MS, MIN_REDIAL_MS, NAMED_DIAL_TIMEOUT_MS};
use crate::node::peers::operator::{ManualPeerError, Redial};

const START: Timestamp = Timestamp::from_seconds(1_000);

fn address() -> Target {
    Target::Ip("10.0.0.1:9740".parse().unwrap())
}

/// Lets every call fail at once; returns the pauses between calls.
fn pauses(seed: u64, calls: usize) -> Vec<u64> {
    let (mut redial, mut random) = (Redial::default(), Random::new(seed));
    redial.add(address(), START, false).unwrap();
    let mut now = START;
    let mut pauses = Vec::new();
    for _ in 0..calls {
        assert_eq!(redial.due(now, &mut random), [address()]);
        redial.dial_failed(&address(), now, &mut random);
        let next = redial.next_timeout.unwrap();
        assert!(redial.due(Timestamp::from_millis(next.as_millis() - 1), &mut random).is_empty());
        pauses.push(next.millis_since(now));
        now = next;
    }
    pauses
}

#[test]
fn pauses_double_up_to_a_minute() {
    let seen = pauses(1, 12);
    let mut nominal = MIN_REDIAL_MS;
    for pause in &seen {
        assert!((nominal - nominal / 4..=nominal + nominal / 4).contains(pause), "{pause} for {nominal}");
        nominal = (nominal * 2).min(MAX_REDIAL_MS);
    }
    assert_eq!(nominal, MAX_REDIAL_MS);
    assert_eq!(seen, pauses(1, 12));
    assert_ne!(seen, pauses(2, 12));
}

#[test]
fn a_stable_connection_makes_pauses_short_again() {
    let (mut redial, mut random) = (Redial::default(), Random::new(1));
    redial.add(address(), START, false).unwrap();
    let mut now = START;
    for lasted in [0, 0, 0, 29_000, 31_000] {
        now = redial.next_timeout.unwrap().max(now);
        assert_eq!(redial.due(now, &mut random), [address()]);
        redial.connected(&address(), &address());
        assert_eq!(redial.next_timeout, None);
        now = now.saturating_add_millis(lasted);
        redial.lost(&address(), lasted, now, &mut random);
        let pause = redial.next_timeout.unwrap().millis_since(now);
        match lasted {
            31_000 => assert!(pause <= MIN_REDIAL_MS * 5 / 4),
            29_000 => assert!(pause >= MIN_REDIAL_MS * 8 * 3 / 4),
            _ => {}
        }
    }
}

#[test]
fn an_unanswered_call_counts_as_failed() {
    for (address, limit) in
        [(address(), DIAL_TIMEOUT_MS), (Target::Name("peer.test".to_owned(), 7), NAMED_DIAL_TIMEOUT_MS)]
    {
        let (mut redial, mut random) = (Redial::default(), Random::new(1));
        redial.add(address.clone(), START, false).unwrap();
        assert_eq!(redial.due(START, &mut random), [address]);
        let timeout = START.saturating_add_millis(limit);
        assert_eq!(redial.next_timeout, Some(timeout));
        assert!(redial.due(timeout, &mut random).is_empty());
        assert!(redial.next_timeout > Some(timeout));
    }
}

#[test]
fn a_peer_is_added_once() {
    let mut redial = Redial::default();
    redial.add(address(), START, false).unwrap();
    let already = ManualPeerError::AlreadyAdded { target: address() };
    assert_eq!(redial.add(address(), START, false), Err(already));
    redial.remove(&address()).unwrap();
    assert_eq!((redial.keys().count(), redial.next_timeout), (0, None));
}
