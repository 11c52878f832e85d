use std::collections::BTreeSet;

use super::branch_and_bound::{self, Goal, Tolerance};
use super::{Coin, fewest_coins};

fn coins(values: &[i128]) -> Vec<Coin> {
    let coin = |(index, value): (usize, &i128)| Coin { index, effective_value: *value, fee: 2, size: 1 };
    values.iter().enumerate().map(coin).collect()
}

fn goal(needed: i128, tolerance: i128) -> Goal {
    let tolerance = Tolerance { base: tolerance, per_byte: 0, most: tolerance };
    Goal { needed, tolerance, cost_to_beat: i128::MAX }
}

fn indices(chosen: Vec<Coin>) -> Vec<usize> {
    chosen.iter().map(|coin| coin.index).collect()
}

fn search(coins: &[Coin], goal: &Goal) -> Option<Vec<usize>> {
    branch_and_bound::search(coins, goal).map(indices)
}

fn draw(coins: &[Coin], needed: i128, seed: u64) -> Option<Vec<usize>> {
    fewest_coins::draw(coins, needed, seed).map(indices)
}

#[test]
fn finds_what_fits() {
    assert_eq!(search(&coins(&[10, 7, 5, 3, 1]), &goal(8, 1)), Some(vec![1, 4]));
    assert_eq!(search(&coins(&[10, 7, 5, 3, 1]), &goal(26, 0)), Some(vec![0, 1, 2, 3, 4]));
}

#[test]
fn a_near_match_beats_another_input() {
    // 7 and 1 fit exactly, but the second input costs 2, and 9 gives only 1 away.
    assert_eq!(search(&coins(&[9, 7, 1]), &goal(8, 5)), Some(vec![0]));
    let expensive = Goal { cost_to_beat: 3, ..goal(8, 5) };
    assert_eq!(search(&coins(&[9, 7, 1]), &expensive), None, "as expensive as the best answer so far");
}

#[test]
fn gives_up_where_nothing_fits() {
    assert_eq!(search(&coins(&[10, 10, 10]), &goal(5, 4)), None);
    assert_eq!(search(&coins(&[10, 10, 10]), &goal(31, 100)), None);
    assert_eq!(search(&[], &goal(1, 1)), None);
}

#[test]
fn nothing_is_added_if_nothing_is_missing() {
    assert_eq!(search(&coins(&[5]), &goal(-3, 3)), Some(Vec::new()));
    assert_eq!(search(&coins(&[5]), &goal(-4, 3)), None);
}

#[test]
fn many_equal_coins_are_searched_quickly() {
    // 60 equal coins have 2^60 subsets; without the rule for equal coins no visit limit would reach the answer.
    let coins = coins(&[100; 60]);
    assert_eq!(search(&coins, &goal(2_950, 60)).map(|chosen| chosen.len()), Some(30));
    assert_eq!(search(&coins, &goal(2_950, 40)), None);
}

#[test]
fn a_pair_among_ten_thousand_coins_is_found() {
    let values: Vec<i128> = (0..10_000).rev().map(|number| 1_000_000_000 + number * number * 1_000).collect();
    let needed = values[1_234] + values[8_765];
    // As expensive as three inputs: with change it costs less.
    let found = search(&coins(&values), &Goal { cost_to_beat: 6, ..goal(needed, 0) }).unwrap();
    assert_eq!(found.iter().map(|index| values[*index]).sum::<i128>(), needed);
}

/// The lowest price by trying every subset.
fn best(coins: &[Coin], goal: &Goal) -> Option<i128> {
    let subsets = 0..1_u32 << coins.len();
    let price = |bits: u32| {
        let chosen = coins.iter().enumerate().filter(|(index, _)| bits >> index & 1 == 1).map(|(_, coin)| coin);
        let (value, fee) = chosen.fold((0, 0), |(value, fee), coin| (value + coin.effective_value, fee + coin.fee));
        let excess = value - goal.needed;
        (0..=goal.tolerance.most).contains(&excess).then_some(fee + excess)
    };
    subsets.filter_map(price).min()
}

#[test]
fn agrees_with_trying_everything() {
    // A fixed linear congruential generator: the same cases each time.
    let mut seed = 7_u64;
    let mut next = |below: u64| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        i128::from((seed >> 33) % below)
    };
    for _ in 0..500 {
        let count = next(11);
        let mut coins: Vec<Coin> =
            (0..count).map(|_| Coin { index: 0, effective_value: 1 + next(50), fee: 1 + next(3), size: 1 }).collect();
        coins.sort_by(|a, b| b.effective_value.cmp(&a.effective_value).then(a.fee.cmp(&b.fee)));
        let goal = goal(next(150), next(6));
        let price =
            |chosen: Vec<Coin>| chosen.iter().map(|coin| coin.fee + coin.effective_value).sum::<i128>() - goal.needed;
        assert_eq!(branch_and_bound::search(&coins, &goal).map(price), best(&coins, &goal), "{coins:?} {goal:?}");
    }
}

#[test]
fn a_draw_uses_as_few_coins_as_possible() {
    let coins = coins(&[90, 70, 70, 50, 40, 20, 20, 5]);
    for needed in 1..=365 {
        let mut count = 0;
        let mut sum = 0;
        while sum < needed {
            sum += coins[count].effective_value;
            count += 1;
        }
        for seed in 0..20 {
            let indices = draw(&coins, needed, seed).unwrap();
            assert_eq!(indices.len(), count, "{needed} {seed}");
            assert_eq!(indices.iter().collect::<BTreeSet<_>>().len(), count, "no coin twice");
            assert!(indices.iter().map(|index| coins[*index].effective_value).sum::<i128>() >= needed);
        }
    }
    assert_eq!(draw(&coins, 366, 0), None);
    assert_eq!(draw(&coins, -1, 0), Some(Vec::new()));
}

#[test]
fn every_coin_that_does_is_taken_at_times() {
    let coins = coins(&[90, 80, 70, 60, 10]);
    let taken: BTreeSet<usize> = (0..200).map(|seed| draw(&coins, 55, seed).unwrap()[0]).collect();
    assert_eq!(taken, BTreeSet::from([0, 1, 2, 3]));
}

#[test]
fn larger_inputs_are_not_preferred() {
    let mut coins = coins(&[90, 80]);
    coins[1].fee = 3;
    assert!((0..50).all(|seed| draw(&coins, 55, seed) == Some(vec![0])));
}
