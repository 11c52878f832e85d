//! The subsidy's schedule.

use tally_consensus::subsidy::subsidy;
use tally_primitives::params::Params;
use tally_primitives::units::{Amount, Height};

fn at(params: &Params, height: u32) -> u64 {
    subsidy(params, Height::new(height)).to_notches()
}

#[test]
fn it_halves_at_the_interval_and_ends() {
    let mainnet = Params::mainnet();
    let first = 5_000_000_000;
    let cases = [
        (1, first),
        (209_999, first),
        (210_000, first / 2),
        (419_999, first / 2),
        (420_000, first / 4),
        (210_000 * 32, 1),
        (210_000 * 33 - 1, 1),
        (210_000 * 33, 0),
        (210_000 * 64, 0),
        (u32::MAX, 0),
    ];
    for (height, expected) in cases {
        assert_eq!(at(&mainnet, height), expected, "height {height}");
    }
    assert_eq!(at(&Params::devnet(), 149), first);
    assert_eq!(at(&Params::devnet(), 150), first / 2);
    assert_eq!(at(&Params::devnet(), 150 * 64), 0);
}

#[test]
fn genesis_has_none() {
    assert_eq!(at(&Params::mainnet(), 0), 0);
}

#[test]
fn all_subsidies_are_within_the_maximum_supply() {
    // The subsidy is the same throughout an interval, and nothing is left after 64 halvings. Genesis has none.
    let mainnet = Params::mainnet();
    let interval = mainnet.halving_interval;
    let intervals = (1..=64).map(|number| u64::from(interval) * at(&mainnet, number * interval - 1));
    let all = Amount::from_notches(intervals.sum::<u64>() - at(&mainnet, 1));

    assert!(all < Amount::MAX_SUPPLY);
    // Rounding down at each halving, and the genesis block without a subsidy, leave this much unissued.
    assert_eq!(Amount::MAX_SUPPLY.checked_sub(all), Some(Amount::from_notches(2_310_000 + 5_000_000_000)));
}

#[test]
fn an_interval_of_zero_never_halves() {
    let mut params = Params::devnet();
    params.halving_interval = 0;
    params.subsidy = Amount::from_notches(u64::MAX / 2);
    assert_eq!(at(&params, u32::MAX), u64::MAX / 2);
}
