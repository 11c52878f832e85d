//! How `lab timings` writes and draws its times.

use tally_labs::commands::timings::{place_of, short, slowed};

#[test]
fn times_have_the_unit_that_fits() {
    assert_eq!([0.5e-9, 87.4e-9, 1.26e-6, 0.15, 600.0].map(short), ["0.5 ns", "87 ns", "1.3 µs", "150 ms", "600 s"]);
    assert_eq!([100e-9, 0.5e-3, 0.15].map(slowed), ["1.7 minutes", "5.8 days", "4.8 years"]);
}

#[test]
fn equal_factors_are_equal_steps() {
    let [nano, micro, milli] = [1e-9, 1e-6, 1e-3].map(place_of);
    assert!((micro - nano - (milli - micro)).abs() < 1e-9 && nano > 0.0 && place_of(600.0) < 1.0);
}
