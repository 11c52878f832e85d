use std::time::Duration;

use super::{BATCH_TIME, BatchSize, CREDIT_MAX, HASHES_MAX, HASHES_MIN, Limiter, SLACK, chance, hashes_until_hit};

/// The size after many batches, on a processor with this hash rate.
fn final_size(hashes_per_second: f64) -> BatchSize {
    let mut size = BatchSize::new();
    for _ in 0..40 {
        size.learn(size.hashes(), Duration::from_secs_f64(f64::from(size.hashes()) / hashes_per_second));
    }
    size
}

#[test]
fn a_batch_takes_a_millisecond_on_any_processor() {
    for rate in [1e5, 1e6, 7e6, 22e6, 5e8] {
        let seconds = f64::from(final_size(rate).hashes()) / rate;
        assert!((seconds / BATCH_TIME.as_secs_f64() - 1.0).abs() < 0.02, "{rate} H/s: {seconds} s");
    }
}

#[test]
fn the_size_stays_within_its_bounds() {
    assert_eq!(final_size(1.0).hashes(), HASHES_MIN);
    assert_eq!(final_size(1e15).hashes(), HASHES_MAX);
    let mut size = final_size(1e6);
    size.learn(size.hashes(), Duration::ZERO);
    assert!(size.hashes() <= 2002, "a clock that stood still at most doubles the size");
}

#[test]
fn one_slow_batch_only_halves_the_size() {
    let mut size = final_size(1e6);
    let before = size.hashes();
    size.learn(before, Duration::from_secs(1));
    assert_eq!(size.hashes(), before / 2);
}

#[test]
fn a_small_batch_teaches_nothing() {
    let mut size = final_size(1e6);
    let before = size.hashes();
    size.learn(10, Duration::from_secs(1));
    assert_eq!(size.hashes(), before);
}

#[test]
fn harder_targets_need_more_hashes() {
    let mut target = [0xff; 32];
    assert_eq!((hashes_until_hit(&target, 8), hashes_until_hit(&target, 1)), (1, 1));
    (target[0], target[1]) = (0, 0);
    assert_eq!(hashes_until_hit(&target, 8), 8192);
    assert_eq!(hashes_until_hit(&[0; 32], 8), u32::MAX);
}

/// Threads on a virtual clock: each reserves, sleeps, hashes at `speed`, and counts. Returns the hashes done by `end`.
struct Threads {
    count: usize,
    /// The hash rate of one thread.
    speed: f64,
    /// How much too late each sleep ends.
    oversleep: Duration,
    batch: u32,
}

impl Threads {
    fn run(&self, limiter: &mut Limiter, from: Duration, end: Duration) -> u64 {
        let mut free = vec![from; self.count];
        let mut hashes = 0;
        loop {
            // The thread that is free first is next.
            let (index, now) = free.iter().copied().enumerate().min_by_key(|(_, time)| *time).unwrap();
            let slot = limiter.reserve(self.batch, now);
            let wait = limiter.wait(&slot, now).unwrap();
            let begins = if wait.is_zero() { now } else { now + wait + self.oversleep };
            let done = begins + Duration::from_secs_f64(f64::from(slot.hashes) / self.speed);
            if done > end {
                limiter.give_back(&slot, slot.hashes);
                return hashes;
            }
            hashes += u64::from(slot.hashes);
            free[index] = done;
        }
    }
}

fn assert_within(hashes: u64, expected: f64, share: f64, what: &str) {
    let error = hashes as f64 / expected - 1.0;
    assert!(error.abs() <= share, "{what}: {hashes} hashes, expected {expected}, off by {error}");
}

#[test]
fn the_total_is_exact_at_every_rate() {
    for rate in [1e3, 2.5e4, 1e6, 5e6] {
        for count in [1, 2, 3, 16] {
            let threads = Threads { count, speed: 6e6, oversleep: Duration::from_micros(300), batch: 6000 };
            let mut limiter = Limiter::new(Some(rate), Duration::ZERO);
            let end = Duration::from_secs(3);
            let hashes = threads.run(&mut limiter, Duration::ZERO, end);
            assert_within(hashes, rate * 3.0, 0.01, &format!("{rate} H/s, {count} threads"));
        }
    }
}

#[test]
fn very_low_rates_are_exact_too() {
    let threads = Threads { count: 2, speed: 1e6, oversleep: Duration::from_millis(1), batch: 1000 };
    let mut limiter = Limiter::new(Some(7.0), Duration::ZERO);
    assert_within(threads.run(&mut limiter, Duration::ZERO, Duration::from_secs(100)), 700.0, 0.01, "7 H/s");
}

#[test]
fn every_second_is_exact_not_only_the_sum() {
    let threads = Threads { count: 2, speed: 6e6, oversleep: Duration::from_micros(500), batch: 6000 };
    let mut limiter = Limiter::new(Some(1e3), Duration::ZERO);
    for second in 0..20_u64 {
        let (from, end) = (Duration::from_secs(second), Duration::from_secs(second + 1));
        assert_within(threads.run(&mut limiter, from, end), 1e3, 0.02, &format!("second {second}"));
    }
}

#[test]
fn sleeping_badly_is_made_up_for() {
    let threads = Threads { count: 2, speed: 6e6, oversleep: Duration::from_millis(30), batch: 6000 };
    let mut limiter = Limiter::new(Some(1e5), Duration::ZERO);
    assert_within(
        threads.run(&mut limiter, Duration::ZERO, Duration::from_secs(5)),
        5e5,
        0.02,
        "oversleeping by 30 ms",
    );
}

#[test]
fn an_unreachable_limit_builds_no_debt() {
    let threads = Threads { count: 1, speed: 1e6, oversleep: Duration::ZERO, batch: 1000 };
    let mut limiter = Limiter::new(Some(2e6), Duration::ZERO);
    let hashes = threads.run(&mut limiter, Duration::ZERO, Duration::from_secs(10));
    assert_within(hashes, 1e7, 0.01, "at full speed");
    // A processor that becomes fast enough makes up for one second (and no more), then keeps the limit.
    let fast = Threads { count: 1, speed: 2e7, oversleep: Duration::ZERO, batch: 1000 };
    let hashes = fast.run(&mut limiter, Duration::from_secs(10), Duration::from_secs(20));
    assert_within(hashes, 2e6 * (10.0 + CREDIT_MAX.as_secs_f64()), 0.01, "after the debt");
}

#[test]
fn a_rest_gives_no_credit() {
    let threads = Threads { count: 2, speed: 6e6, oversleep: Duration::ZERO, batch: 6000 };
    let mut limiter = Limiter::new(Some(1e4), Duration::ZERO);
    let resumed = Duration::from_millis(700);
    limiter.begin(resumed);
    let hashes = threads.run(&mut limiter, resumed, resumed + Duration::from_secs(2));
    assert_within(hashes, 2e4, 0.01, "after a rest");
}

#[test]
fn beginning_again_at_once_gives_nothing_away() {
    // As when a block is found ten times a second: the schedule goes on where it was.
    let threads = Threads { count: 2, speed: 6e6, oversleep: Duration::ZERO, batch: 6000 };
    let mut limiter = Limiter::new(Some(1e4), Duration::ZERO);
    let mut hashes = 0;
    for tenth in 0..100_u32 {
        let from = Duration::from_millis(100) * tenth;
        limiter.begin(from);
        hashes += threads.run(&mut limiter, from, from + Duration::from_millis(100));
    }
    assert_within(hashes, 1e5, 0.02, "a hundred beginnings");
}

#[test]
fn an_unused_slot_goes_back_into_the_schedule() {
    let mut limiter = Limiter::new(Some(1e3), Duration::ZERO);
    let first = limiter.reserve(10, Duration::ZERO);
    let second = limiter.reserve(10, Duration::ZERO);
    assert_eq!(limiter.wait(&second, Duration::ZERO), Some(Duration::from_millis(10)));
    limiter.give_back(&first, first.hashes);
    let third = limiter.reserve(10, Duration::ZERO);
    assert_eq!(limiter.wait(&third, Duration::ZERO), Some(Duration::from_millis(10)));
}

#[test]
fn a_new_rate_invalidates_old_slots() {
    let mut limiter = Limiter::new(Some(0.001), Duration::ZERO);
    limiter.reserve(1, Duration::ZERO);
    let far = limiter.reserve(1, Duration::ZERO);
    assert_eq!(limiter.wait(&far, Duration::ZERO), Some(Duration::from_secs(1000)));
    let now = Duration::from_secs(1);
    limiter.set_rate(Some(1e3), now);
    assert_eq!(limiter.wait(&far, now), None);
    limiter.give_back(&far, 1);
    let near = limiter.reserve(100, now);
    assert_eq!((near.hashes, limiter.wait(&near, now)), (10, Some(Duration::ZERO)));
}

#[test]
fn without_a_limit_nobody_waits() {
    let mut limiter = Limiter::new(None, Duration::ZERO);
    for _ in 0..1000 {
        let slot = limiter.reserve(500, Duration::ZERO);
        assert_eq!((slot.hashes, limiter.wait(&slot, Duration::ZERO)), (500, Some(Duration::ZERO)));
    }
}

#[test]
fn a_piece_begins_early_only_by_the_slack() {
    let mut limiter = Limiter::new(Some(1e6), Duration::ZERO);
    let mut ahead = 0;
    loop {
        let slot = limiter.reserve(100, Duration::ZERO);
        if limiter.wait(&slot, Duration::ZERO) != Some(Duration::ZERO) {
            break;
        }
        ahead += slot.hashes;
    }
    assert_within(u64::from(ahead), 1e6 * SLACK.as_secs_f64(), 0.06, "hashes ahead of the schedule");
}

#[test]
fn easier_targets_have_higher_chances() {
    let mut target = [0xff; 32];
    assert!((chance(&target) - 1.0).abs() < 1e-12);
    target[0] = 0x7f;
    assert!((chance(&target) - 0.5).abs() < 1e-12);
    // Bitcoin's difficulty 1: 2^32 hashes and a little more.
    let mut target = [0; 32];
    (target[4], target[5]) = (0xff, 0xff);
    assert!((1.0 / chance(&target) / 2.0_f64.powi(32) - 65536.0 / 65535.0).abs() < 1e-9);
    assert!((chance(&[0; 32]) * 2.0_f64.powi(256) - 1.0).abs() < 1e-12);
}

#[test]
fn threads_sleep_long_only_if_hits_are_rare() {
    let limiter = Limiter::new(Some(1e5), Duration::ZERO);
    let sleep = |chance, micros| limiter.min_sleep(chance, Duration::from_micros(micros));

    assert_eq!(sleep(1e-6, 0), Duration::from_millis(100));
    assert_eq!(sleep(1e-6, 49), Duration::from_millis(51));
    assert_eq!(sleep(chance(&[0; 32]), 0), Duration::from_millis(100));
    assert_eq!(sleep(1.0 / 6400.0, 0), Duration::from_millis(1));
}
