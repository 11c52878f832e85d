use std::time::Duration;

use super::{GOOD_SERVICE, PAUSE_FIRST, PAUSE_MAX, Rotation};

#[test]
fn a_pause_follows_the_last_server() {
    let mut rotation = Rotation::new(3, 7);
    assert_eq!(rotation.current(), 0);
    assert_eq!((rotation.failed(Duration::ZERO), rotation.current()), (Duration::ZERO, 1));
    assert_eq!((rotation.failed(Duration::ZERO), rotation.current()), (Duration::ZERO, 2));
    assert!(rotation.failed(Duration::ZERO) >= PAUSE_FIRST / 2);
    assert_eq!(rotation.current(), 0);
}

#[test]
fn pauses_double_within_bounds() {
    for seed in 0..100 {
        let mut rotation = Rotation::new(1, seed);
        let mut longest = PAUSE_FIRST;
        for _ in 0..20 {
            let pause = rotation.failed(Duration::ZERO);
            assert!(longest / 2 <= pause && pause <= longest, "seed {seed}: {pause:?} of {longest:?}");
            longest = (longest * 2).min(PAUSE_MAX);
        }
    }
}

#[test]
fn good_service_makes_pauses_short_again() {
    let mut rotation = Rotation::new(1, 7);
    for _ in 0..10 {
        rotation.failed(GOOD_SERVICE - Duration::from_millis(1));
    }
    assert!(rotation.failed(Duration::ZERO) >= PAUSE_MAX / 2);
    assert!(rotation.failed(GOOD_SERVICE) <= PAUSE_FIRST);
}

#[test]
fn a_server_that_only_redirects_has_failed() {
    let none = Duration::ZERO;
    let short = Duration::from_secs(1);
    let mut rotation = Rotation::new(2, 7);
    assert!(!rotation.follow(none, false), "the same again would give no work again");
    assert!(rotation.follow(none, true), "another port");
    assert!(!rotation.follow(none, true), "and another one");
    assert_eq!((rotation.failed(none), rotation.current()), (Duration::ZERO, 1));
    assert!(rotation.follow(short, false));
    assert!(!rotation.follow(short, false));
    assert!(rotation.follow(GOOD_SERVICE, false) && rotation.follow(GOOD_SERVICE, false), "a restart now and then");
}

#[test]
fn the_seed_decides() {
    let pauses = |seed| {
        let mut rotation = Rotation::new(1, seed);
        (0..5).map(|_| rotation.failed(Duration::ZERO)).collect::<Vec<_>>()
    };
    assert_eq!(pauses(1), pauses(1));
    assert_ne!(pauses(1), pauses(2));
}
