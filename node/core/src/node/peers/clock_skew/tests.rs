use crate::node::peers::clock_skew::ClockSkew;

#[test]
fn the_median_of_enough_peers_counts() {
    let mut skew = ClockSkew::default();
    for offset in [1_000, 900_000, -5_000, 1_200_000] {
        skew.add(offset);
        assert_eq!(skew.median(), None);
    }
    skew.add(i64::MIN);
    assert_eq!(skew.median(), Some(1_000));
    for _ in 0..1_000 {
        skew.add(700_000);
    }
    assert_eq!((skew.samples.len(), skew.median()), (50, Some(700_000)));
}

#[test]
fn setting_our_clock_right_ends_the_warning() {
    let mut skew = ClockSkew::default();
    for _ in 0..5 {
        skew.add(-86_400_000);
    }
    assert_eq!(skew.warning(), Some(-86_400_000));
    skew.set_forward(-86_400_000);
    assert_eq!((skew.median(), skew.warning()), (Some(0), None));
}
