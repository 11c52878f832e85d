use tally_primitives::units::Timestamp;
use tally_wire::limits::RateLimit;

use crate::input::{Recent, WallClock};

#[test]
fn a_moment_is_found_by_its_date() {
    let now = Timestamp::from_seconds(1_000);
    for (ahead_millis, date) in [(0, 1_000_000), (3_600_000, 4_600_000), (-400_000, 600_000)] {
        let clock = WallClock::ahead_by(ahead_millis);
        assert_eq!(clock.date(now), Timestamp::from_millis(date));
        assert_eq!(clock.moment(clock.date(now)), now);
    }
    assert_eq!(WallClock::ahead_by(i64::MIN).date(now), Timestamp::from_millis(0));
}

#[test]
fn a_burst_and_then_one_each_period() {
    let at = Timestamp::from_millis;
    let mut limit = RateLimit::new(3, 100);
    assert_eq!(limit.take(10, at(1_000)), 3);
    assert_eq!(limit.take(10, at(1_099)), 0);
    assert_eq!(limit.take(10, at(1_100)), 1);
    assert_eq!(limit.take(1, at(1_350)), 1);
    assert_eq!(limit.take(10, at(1_400)), 2, "half a period was left over");
    assert_eq!(limit.left(at(9_000)), 3, "no more than the burst, however long the pause");
}

#[test]
fn the_oldest_are_forgotten_first() {
    let mut recent = Recent::<_, 2, _>::default();
    assert!(recent.insert(1) && recent.insert(2) && !recent.insert(1));
    assert!(recent.insert(3));
    assert!(!recent.contains(&1) && recent.contains(&2) && recent.contains(&3));
    recent.remove(&2);
    assert!(!recent.contains(&2) && recent.insert(2));
    assert!(recent.contains(&2) && recent.contains(&3));
    recent.remove_range(0..=2);
    assert!(!recent.contains(&2) && recent.contains(&3));
    recent.clear();
    assert!(!recent.contains(&3));
}

#[test]
fn the_last_value_counts() {
    let mut recent = Recent::<_, 2, _>::default();
    assert!(recent.put(1, 'a') && !recent.put(1, 'b'));
    assert_eq!(recent.get(&1), Some(&'b'));
}
