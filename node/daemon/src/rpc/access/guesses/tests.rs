use std::net::IpAddr;
use std::time::{Duration, Instant};

use super::{Guesses, MAX_DEBT, MAX_ENTRIES, PAUSE, Turn};

fn from(address: &str) -> Option<IpAddr> {
    Some(address.parse().unwrap())
}

fn user(name: &str) -> Option<String> {
    Some(name.to_owned())
}

#[test]
fn many_guesses_at_once_are_answered_in_turn() {
    let (mut guesses, now) = (Guesses::default(), Instant::now());
    for number in 1..=100 {
        assert_eq!(guesses.turn(from("192.0.2.1"), user("me"), false, now), Turn::At(now + number * PAUSE));
    }
    // Another user, another address, and a guess after all pauses do not wait for them.
    assert_eq!(guesses.turn(from("192.0.2.1"), user("you"), false, now), Turn::At(now + PAUSE));
    assert_eq!(guesses.turn(from("192.0.2.2"), user("me"), false, now), Turn::At(now + PAUSE));
    let later = now + 101 * PAUSE;
    assert_eq!(guesses.turn(from("192.0.2.1"), user("me"), false, later), Turn::At(later + PAUSE));
}

#[test]
fn the_right_password_does_not_wait_for_wrong_ones() {
    let (mut guesses, now) = (Guesses::default(), Instant::now());
    for _ in 0..100 {
        guesses.turn(from("192.0.2.1"), user("me"), false, now);
    }
    assert_eq!(guesses.turn(from("192.0.2.1"), user("me"), true, now), Turn::Now);
}

#[test]
fn hanging_up_does_not_help() {
    let (mut guesses, now) = (Guesses::default(), Instant::now());
    let mut turn = |is_right, after| guesses.turn(from("192.0.2.1"), user("me"), is_right, now + after);
    let answered = (0..1_000).filter(|_| turn(false, Duration::ZERO) != Turn::Never).count();
    assert_eq!(answered, 240);
    // A right guess looks like a wrong one.
    assert_eq!(turn(true, Duration::ZERO), Turn::Never);
    assert_eq!(turn(true, PAUSE), Turn::Now);
    assert_eq!(turn(true, MAX_DEBT), Turn::Now);
}

#[test]
fn the_addresses_of_one_network_count_as_one() {
    let (mut guesses, now) = (Guesses::default(), Instant::now());
    guesses.turn(from("2001:db8::1"), None, false, now);
    assert_eq!(guesses.turn(from("2001:db8::ffff:1"), None, false, now), Turn::At(now + 2 * PAUSE));
    assert_eq!(guesses.turn(from("2001:db8:0:1::1"), None, false, now), Turn::At(now + PAUSE));
    guesses.turn(from("192.0.2.1"), None, false, now);
    assert_eq!(guesses.turn(from("::ffff:192.0.2.1"), None, false, now), Turn::At(now + 2 * PAUSE));
}

#[test]
#[ignore = "long"]
fn memory_is_limited_and_keeps_the_worst() {
    let (mut guesses, now) = (Guesses::default(), Instant::now());
    for _ in 0..10 {
        guesses.turn(from("192.0.2.1"), user("me"), false, now);
    }
    for address in 0..2 * u32::try_from(MAX_ENTRIES).unwrap() {
        guesses.turn(Some(IpAddr::V4(address.into())), None, false, now);
    }
    assert_eq!(guesses.paid_at.len(), MAX_ENTRIES);
    assert_eq!(guesses.turn(from("192.0.2.1"), user("me"), false, now), Turn::At(now + 11 * PAUSE));
}
