use super::Pace;

fn pace_ms(hashes: f64, allowed_rate: f64, measured_rate: f64) -> Option<u64> {
    Pace { hashes, allowed_rate, measured_rate }.unless_near(3)
}

#[test]
fn a_pace_near_the_spacing_is_not_named() {
    assert_eq!(pace_ms(3_000.0, 1_000.0, 990.0), None);
    assert_eq!(pace_ms(6_000.0, 1_000.0, 0.0), None);
    assert_eq!(pace_ms(3_000.0, 0.0, 0.0), None);
}

#[test]
fn a_raised_difficulty_slows_the_pace() {
    assert_eq!(pace_ms(187_300.0, 1_000.0, 0.0), Some(190_000));
}

#[test]
fn only_a_measured_rate_quickens_the_pace() {
    assert_eq!(pace_ms(3_000.0, 1e12, 0.0), None);
    assert_eq!(pace_ms(3_000.0, 1e12, 1_000.0), None);
    assert_eq!(pace_ms(3_000.0, 1e12, 7_000.0), Some(430));
}
