//! Properties of coin selection for arbitrary coins, amounts and fee rates, and a comparison with a known library.

mod library;
mod payments;

use proptest::prelude::*;
use tally_primitives::transaction::DUST_LIMIT;
use tally_primitives::units::{Amount, FeeRate};
use tally_testing::rounds;
use tally_wallet_core::selection::{Candidate, Selection, SelectionError, Target, select, select_all};

const INPUT: usize = 152;
const OUTPUT: usize = 40;

fn candidates() -> impl Strategy<Value = Vec<Candidate>> {
    // Small, equal and large values, so that exact matches, ties and change all occur; keys, and policies of several.
    let value = prop_oneof![1..2_000_u64, Just(5_000_u64), 1_000..100_000_u64, 1..10_000_000_000_u64];
    let size = prop_oneof![3 => Just(INPUT), 1 => INPUT..600];
    let candidate =
        (value, size).prop_map(|(value, input_size)| Candidate { value: Amount::from_notches(value), input_size });
    prop::collection::vec(candidate, 0..40)
}

fn target() -> impl Strategy<Value = Target> {
    let given = prop_oneof![3 => Just(0), 1 => 0..2_000_000_u64];
    (300..1_000_000_u64, given, 0..20_000_u64, 0..80_usize, any::<u64>()).prop_map(
        |(amount, given, rate, memo, seed)| Target {
            amount: Amount::from_notches(amount),
            given: Amount::from_notches(given),
            fixed_size: 28 + OUTPUT + memo,
            change_size: OUTPUT,
            change_input_size: INPUT,
            rate: FeeRate::from_notches_per_kilobyte(rate),
            long_term_rate: FeeRate::from_notches_per_byte(10),
            seed,
        },
    )
}

fn sum(target: &Target, coins: impl Iterator<Item = Candidate>) -> Amount {
    Amount::checked_sum(coins.map(|coin| coin.value).chain([target.given])).expect("the values are small")
}

/// What remains of all coins that are worth their own fee, after all fees but those of change.
fn left_of_all(candidates: &[Candidate], target: &Target) -> Option<Amount> {
    let useful = || candidates.iter().copied().filter(|coin| coin.value > target.rate.fee_for(coin.input_size));
    let size = target.fixed_size + useful().map(|coin| coin.input_size).sum::<usize>();
    sum(target, useful()).checked_sub(target.amount)?.checked_sub(target.rate.fee_for(size))
}

/// What must be true of every selection.
fn check(candidates: &[Candidate], target: &Target, amount: Amount, selection: &Selection) {
    assert!(selection.chosen.is_sorted_by(|a, b| a < b), "no coin twice");
    let chosen = || selection.chosen.iter().map(|position| candidates[*position]);
    let change_size = if selection.change.is_some() { target.change_size } else { 0 };
    let inputs: usize = chosen().map(|coin| coin.input_size).sum();
    assert_eq!(selection.size, target.fixed_size + inputs + change_size);
    let change = selection.change.unwrap_or_default();
    assert_eq!(Some(sum(target, chosen())), Amount::checked_sum([amount, change, selection.fee]));
    let least = target.rate.fee_for(selection.size);
    assert!(selection.fee >= least, "the rate is paid at least");
    match selection.change {
        Some(change) => {
            assert!(change >= DUST_LIMIT, "no dust");
            assert_eq!(selection.fee, least, "with change the fee is exact");
        }
        None => {
            let surplus = selection.fee.checked_sub(least).expect("at least the rate");
            if surplus > FeeRate::from_notches_per_byte(1).fee_for(selection.size) {
                // Without change, the rest is too small for an output.
                let least_change = target.rate.fee_for(target.change_size).checked_add(DUST_LIMIT).unwrap();
                assert!(left_of_all(candidates, target).unwrap() <= least_change, "{surplus} was given away");
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(rounds(2_000)))]

    #[test]
    fn a_selection_pays_the_rate_without_dust(candidates in candidates(), target in target()) {
        match select(&candidates, &target) {
            Ok(selection) => check(&candidates, &target, target.amount, &selection),
            Err(SelectionError::NotEnough { needed, available, .. }) => {
                prop_assert_eq!(available, sum(&target, candidates.iter().copied()));
                prop_assert!(needed > target.amount || target.rate == FeeRate::ZERO);
                // The error is right: even all coins that are worth their fee are not enough.
                prop_assert_eq!(left_of_all(&candidates, &target), None);
            }
            Err(SelectionError::TooLarge { .. }) => prop_assert!(false, "forty coins always fit"),
        }
    }

    #[test]
    fn max_takes_every_coin_worth_its_fee(candidates in candidates(), target in target()) {
        if let Ok((selection, rest)) = select_all(&candidates, &target) {
            check(&candidates, &target, target.amount.checked_add(rest).unwrap(), &selection);
            prop_assert_eq!(selection.change, None);
            prop_assert_eq!(selection.fee, target.rate.fee_for(selection.size));
            for (position, coin) in candidates.iter().enumerate() {
                let is_worth = u128::from(coin.value.to_notches()) * 1000
                    > u128::from(target.rate.to_notches_per_kilobyte()) * coin.input_size as u128;
                prop_assert_eq!(selection.chosen.contains(&position), is_worth);
            }
        }
    }

    #[test]
    fn the_same_input_gives_the_same_selection(candidates in candidates(), target in target()) {
        prop_assert_eq!(select(&candidates, &target), select(&candidates, &target));
    }
}

/// A wallet, a payment of 30,000 notches, and the expected choice.
struct Scenario {
    name: &'static str,
    coins: &'static [u64],
    rate: u64,
    /// Positions of the coins. If the choice is random, all possible ones.
    chosen: &'static [&'static [usize]],
    change: bool,
}

#[test]
fn selections_match_worked_examples() {
    let scenarios = [
        // 10,000 and 20,372 together: 30,000, and 372 for 68 + 2 × 152 bytes.
        Scenario {
            name: "an exact match needs no change",
            coins: &[90_000, 20_372, 10_000, 7_000],
            rate: 1,
            chosen: &[&[1, 2]],
            change: false,
        },
        Scenario {
            name: "up to a notch a byte is given away",
            coins: &[90_000, 30_430],
            rate: 1,
            chosen: &[&[1]],
            change: false,
        },
        Scenario { name: "but no more", coins: &[30_700, 90_000], rate: 1, chosen: &[&[1]], change: true },
        Scenario {
            name: "when fees are low, several small coins are cheaper than change",
            coins: &[90_000, 12_000, 9_000, 6_000, 3_828],
            rate: 1,
            chosen: &[&[1, 2, 3, 4]],
            change: false,
        },
        Scenario {
            name: "when fees are high, one coin and change are",
            coins: &[900_000, 25_000, 25_000, 25_800],
            rate: 50,
            chosen: &[&[0]],
            change: true,
        },
        Scenario {
            name: "any coin that does may be taken",
            coins: &[70_000, 80_000, 90_000, 20_000],
            rate: 10,
            chosen: &[&[0], &[1], &[2]],
            change: true,
        },
        Scenario {
            name: "what no coin can make an output of is given away",
            coins: &[30_500],
            rate: 1,
            chosen: &[&[0]],
            change: false,
        },
    ];
    for Scenario { name, coins, rate, chosen, change } in scenarios {
        let coin = |value: &u64| Candidate { value: Amount::from_notches(*value), input_size: INPUT };
        let coins: Vec<Candidate> = coins.iter().map(coin).collect();
        for seed in 0..20 {
            let target = payment(30_000, rate, seed);
            let selection = select(&coins, &target).unwrap();
            check(&coins, &target, target.amount, &selection);
            assert!(chosen.contains(&selection.chosen.as_slice()), "{name}: {selection:?}");
            assert_eq!(selection.change.is_some(), change, "{name}: {selection:?}");
        }
    }
}

fn payment(amount: u64, rate: u64, seed: u64) -> Target {
    Target {
        amount: Amount::from_notches(amount),
        given: Amount::ZERO,
        fixed_size: 68,
        change_size: OUTPUT,
        change_input_size: INPUT,
        rate: FeeRate::from_notches_per_byte(rate),
        long_term_rate: FeeRate::from_notches_per_byte(10),
        seed,
    }
}

#[test]
fn too_many_small_coins_are_refused() {
    let candidates = vec![Candidate { value: Amount::from_notches(1_000), input_size: INPUT }; 700];
    let pay = |amount| select(&candidates, &payment(amount, 1, 0));
    // 657 inputs fit beside a payment and its change, and each brings 848 notches.
    let most = 657 * 848 - 68;
    let error = pay(580_000).unwrap_err();
    let SelectionError::TooLarge { size: 100_001.., max: 100_000, most: named } = error else { panic!("{error}") };
    assert_eq!(named, Amount::from_notches(most));
    assert_eq!(
        select_all(&candidates, &payment(0, 1, 0)),
        Err(SelectionError::TooLarge { size: 106_468, max: 100_000, most: named })
    );
    assert!(matches!(pay(most + 1), Err(SelectionError::TooLarge { .. })));
    for less in [0, 1, 500, 1_559, 1_560, 2_000, 100_000] {
        assert!(pay(most - less).unwrap().size <= 100_000, "{less} less");
    }
}
