use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

use tally_primitives::units::Timestamp;

use crate::stratum::error::DisconnectReason;
use crate::stratum::limits::{
    AVOID_MS, Gate, MAX_CONNECTIONS, MAX_CONNECTIONS_PER_ADDRESS, MAX_REMEMBERED_ADDRESSES, QUIET_MS, TurnedAway,
};

const NOW: Timestamp = Timestamp::from_seconds(1_000);

fn host(number: usize) -> IpAddr {
    IpAddr::V4(Ipv4Addr::from_bits(0x0a00_0000 + u32::try_from(number).unwrap()))
}

fn later(millis: u64) -> Timestamp {
    NOW.saturating_add_millis(millis)
}

#[test]
fn connections_are_limited_and_have_own_extranonces() {
    let mut gate = Gate::new(1);
    let seats: Vec<_> = (0..MAX_CONNECTIONS).map(|number| gate.admit(NOW, host(number)).unwrap()).collect();
    let distinct: BTreeSet<_> = seats.iter().map(|seat| seat.extranonce1).collect();
    assert_eq!(distinct.len(), MAX_CONNECTIONS);
    assert_eq!(gate.admit(NOW, host(9_999)), Err(TurnedAway::Full));
    gate.leave(NOW, host(3), &seats[3], DisconnectReason::Gone);
    assert!(gate.admit(NOW, host(9_999)).is_ok());
    assert_eq!(gate.take_displaced(), None);
    assert_ne!(Gate::new(2).admit(NOW, host(0)).unwrap().tag, seats[0].tag);
}

#[test]
fn connections_of_one_address_are_limited() {
    let addresses: [&dyn Fn(usize) -> IpAddr; 3] =
        [&|_| host(7), &|number| format!("2001:db8:0:1:{number:x}::1").parse().unwrap(), &|number| {
            if number % 2 == 0 { host(7) } else { "::ffff:10.0.0.7".parse().unwrap() }
        }];
    for address in addresses {
        let mut gate = Gate::new(1);
        let seats: Vec<_> =
            (0..MAX_CONNECTIONS_PER_ADDRESS).map(|number| gate.admit(NOW, address(number)).unwrap()).collect();
        assert_eq!(gate.admit(NOW, address(1_000)), Err(TurnedAway::FullForAddress));
        assert!(gate.admit(NOW, "2001:db8:0:2::1".parse().unwrap()).is_ok(), "others are let in");
        gate.leave(NOW, address(0), &seats[0], DisconnectReason::Idle);
        assert!(gate.admit(NOW, address(1_000)).is_ok());
    }
}

/// Fills a server from one address after another, each with as many connections as it gets.
fn shares_of_places(places: usize) -> Vec<usize> {
    let mut gate = Gate::with_places(1, places);
    let from = |number| std::iter::from_fn(|| gate.admit(NOW, host(number)).ok()).count();
    (0..places).map(from).take_while(|count| *count > 0).collect()
}

#[test]
fn a_few_addresses_cannot_take_all_places() {
    assert_eq!(shares_of_places(MAX_CONNECTIONS), [64, 64, 64, 32, 16, 8, 4, 2, 1, 1]);
    assert_eq!(shares_of_places(10), [5, 3, 1, 1], "a node that may open few files");
    assert_eq!(shares_of_places(1), [1]);
}

#[test]
fn neighbours_of_a_broken_miner_are_accepted() {
    let mut gate = Gate::new(1);
    let broken = gate.admit(NOW, host(1)).unwrap();
    assert!(gate.leave(NOW, host(1), &broken, DisconnectReason::TooManyBad));
    let neighbour = gate.admit(NOW, host(1)).unwrap();
    let broken = gate.admit(NOW, host(1)).unwrap();
    assert!(!gate.leave(NOW, host(1), &broken, DisconnectReason::TooManyBad), "its address is avoided already");
    assert!(!gate.leave(NOW, host(1), &neighbour, DisconnectReason::Gone));
}

#[test]
fn avoided_addresses_make_room_first() {
    let mut gate = Gate::new(1);
    let broken = gate.admit(NOW, host(1)).unwrap();
    gate.leave(NOW, host(1), &broken, DisconnectReason::TooManyBad);
    let [old, new] = [(); 2].map(|()| gate.admit(NOW, host(1)).unwrap());
    for number in 2..MAX_CONNECTIONS {
        gate.admit(NOW, host(number)).unwrap();
    }
    assert_eq!(gate.admit(NOW, host(1)), Err(TurnedAway::Full), "they do not displace each other");
    for expected in [new, old] {
        assert!(gate.admit(NOW, host(9_999)).is_ok());
        assert_eq!(gate.take_displaced(), Some(expected));
        assert_eq!(gate.connections(), MAX_CONNECTIONS);
    }
    assert_eq!(gate.admit(NOW, host(9_999)), Err(TurnedAway::Full), "nobody else makes room");
    // The displaced ones end a moment later, which frees no further place.
    gate.leave(NOW, host(1), &new, DisconnectReason::MadeRoom);
    gate.leave(NOW, host(1), &old, DisconnectReason::MadeRoom);
    assert_eq!(gate.connections(), MAX_CONNECTIONS);
}

#[test]
fn an_address_is_avoided_only_for_a_while() {
    let mut gate = Gate::new(1);
    let broken = gate.admit(NOW, host(1)).unwrap();
    gate.leave(NOW, host(1), &broken, DisconnectReason::TooManyBad);
    for number in 1..=MAX_CONNECTIONS {
        gate.admit(NOW, host(number)).unwrap();
    }
    assert_eq!(gate.admit(later(AVOID_MS), host(9_999)), Err(TurnedAway::Full));
    assert!(gate.admit(later(AVOID_MS - 1), host(9_999)).is_ok());
}

#[test]
fn refusals_of_an_address_are_reported_once() {
    let mut gate = Gate::new(1);
    assert!(gate.note_refusal(NOW, host(1)));
    assert!(!gate.note_refusal(later(QUIET_MS - 1), host(1)));
    assert!(gate.note_refusal(later(QUIET_MS - 1), host(2)));
    assert!(!gate.note_refusal(later(2 * QUIET_MS - 2), host(1)), "it has not stopped trying");
    assert!(gate.note_refusal(later(3 * QUIET_MS), host(1)));
}

#[test]
fn memory_is_bounded() {
    let mut gate = Gate::new(1);
    for number in 0..3 * MAX_REMEMBERED_ADDRESSES {
        let now = later(number as u64);
        let seat = gate.admit(now, host(number)).unwrap();
        gate.leave(now, host(number), &seat, DisconnectReason::LineTooLong);
    }
    assert_eq!(gate.avoided.until.len(), MAX_REMEMBERED_ADDRESSES);
    assert!(gate.inside.is_empty());
    // The latest is avoided, the first forgotten.
    assert!(gate.avoided.contains(NOW, host(3 * MAX_REMEMBERED_ADDRESSES - 1)));
    assert!(!gate.avoided.contains(NOW, host(0)));
}
