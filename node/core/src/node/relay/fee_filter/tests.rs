use tally_primitives::random::Random;
use tally_primitives::units::{FeeRate, Timestamp};

use crate::node::limits::FEE_FILTER_HURRY_MS;
use crate::node::relay::fee_filter::{PeerFeeFilter, is_urgent, is_worth_telling, rounded};

fn rate(notches: u64) -> FeeRate {
    FeeRate::from_notches_per_kilobyte(notches)
}

#[test]
fn rates_are_rounded_down_by_at_most_a_fifth() {
    for (exact, told) in [(0, 0), (1, 1), (7, 7), (8, 8), (9, 8), (1_000, 896), (1_024, 1_024), (1_279, 1_024)] {
        assert_eq!(rounded(rate(exact)), rate(told), "{exact}");
    }
    assert_eq!(rounded(rate(u64::MAX)), rate(7 << 61));
    for exact in 1..10_000 {
        let told = rounded(rate(exact)).to_notches_per_kilobyte();
        assert!(told <= exact && told * 5 >= exact * 4, "{exact} → {told}");
    }
}

#[test]
fn a_wavering_rate_is_told_once() {
    let mut told = rounded(rate(1_000));
    let mut times = 0;
    for step in 0..100 {
        let now = rate(if step % 2 == 0 { 1_000 } else { 1_100 });
        if is_worth_telling(told, now) {
            told = rounded(now);
            times += 1;
        }
    }
    assert_eq!(times, 0);
    assert!(is_worth_telling(told, rate(1_280)) && is_worth_telling(told, rate(800)));
    assert!(!is_worth_telling(rate(0), rate(0)) && is_worth_telling(rate(0), rate(1)));
}

#[test]
fn a_large_change_is_urgent() {
    assert!(!is_urgent(rate(900), rate(675)) && is_urgent(rate(900), rate(674)));
    assert!(!is_urgent(rate(900), rate(1_200)) && is_urgent(rate(900), rate(1_201)));
    assert!(is_urgent(rate(u64::MAX), rate(0)) && !is_urgent(rate(0), rate(0)));
}

#[test]
fn a_sudden_change_is_told_soon() {
    let now = Timestamp::from_seconds(1_000);
    let mut random = Random::new(1);
    let mut filter = PeerFeeFilter::default();
    assert_eq!(filter.tell(rate(1_024), false, now, &mut random), Some(rate(1_024)));
    assert_eq!((filter.tell(rate(1_024), false, now, &mut random), filter.next_at), (None, None), "nothing can change");
    filter.hurry(rate(9_000), now, &mut random);
    assert!(filter.next_at <= Some(now.saturating_add_millis(FEE_FILTER_HURRY_MS)));
}
