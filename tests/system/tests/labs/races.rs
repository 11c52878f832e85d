//! The labs about races: their formulas against published tables, and the races against the formulas.

use tally_labs::simulated::double_spend::{DoubleSpend, nakamoto};
use tally_labs::simulated::selfish::{Selfish, best_revenue, threshold};
use tally_labs::statistics::{Share, Uncertain};
use tally_primitives::random::Random;
use tally_testnet_core::attack::formula::{Race, Rule, revenue, usual_hits};

use super::run_lab;

fn assert_near(value: f64, published: f64, last_digit: f64) {
    assert!((value - published).abs() <= last_digit / 2.0 + 1e-12, "{value} is not {published}");
}

fn success(share: f64, rule: Rule, premined: u32, confirmations: u32) -> f64 {
    Race { share, rule, premined }.success(confirmations)
}

/// S. Nakamoto, "Bitcoin: a peer-to-peer electronic cash system" (2008), section 11.
#[test]
fn nakamotos_table() {
    let of_a_tenth = [
        1.0,
        0.204_587_3,
        0.050_977_9,
        0.013_172_2,
        0.003_455_2,
        0.000_913_7,
        0.000_242_8,
        0.000_064_7,
        0.000_017_3,
        0.000_004_6,
        0.000_001_2,
    ];
    for (confirmations, published) in (0..).zip(of_a_tenth) {
        assert_near(nakamoto(0.1, confirmations), published, 1e-7);
    }
    for (confirmations, published) in [(5, 0.177_352_3), (10, 0.041_660_5), (50, 0.000_000_6)] {
        assert_near(nakamoto(0.3, confirmations), published, 1e-7);
    }
}

/// M. Rosenfeld, "Analysis of hashrate-based double-spending" (2012), table 1: level is enough.
#[test]
fn rosenfelds_table() {
    for (confirmations, percent) in (1..).zip([60.0, 43.2, 32.616, 25.2072, 19.761_73, 15.644_96]) {
        assert_near(100.0 * success(0.3, Rule::Tie, 0, confirmations), percent, 1e-5);
        let premined = success(0.3, Rule::Strict, 1, confirmations);
        assert_near(premined, success(0.3, Rule::Tie, 0, confirmations), 1e-12);
    }
}

#[test]
fn a_strict_overtake_without_a_head_start() {
    for (share, percent) in [(0.1, 0.011_03), (0.2, 0.875_45), (0.3, 8.910_74), (0.4, 38.140_66)] {
        assert_near(100.0 * success(share, Rule::Strict, 0, 6), percent, 1e-5);
    }
}

#[test]
fn without_confirmations_it_is_the_gamblers_ruin() {
    assert_near(success(0.25, Rule::Strict, 0, 0), 1.0 / 3.0, 1e-12);
    assert_near(success(0.25, Rule::Tie, 0, 0), 1.0, 1e-12);
    assert_near(success(0.25, Rule::Strict, 3, 1), 1.0, 1e-12);
}

#[test]
fn the_fewest_confirmations_for_a_risk() {
    for share in [0.1, 0.3, 0.45] {
        let race = Race { share, rule: Rule::Tie, premined: 0 };
        let needed = race.confirmations_needed(0.001);
        assert!(race.success(needed) < 0.001 && race.success(needed - 1) >= 0.001, "{share}: {needed}");
    }
}

#[test]
fn races_match_the_theory() {
    for (seed, rule, premined) in [(1, Rule::Strict, 0), (2, Rule::Tie, 0), (3, Rule::Strict, 2)] {
        let race = Race { share: 0.3, rule, premined };
        let report = run_lab(&DoubleSpend { race, trials: 20_000 }, seed, 7, &[0, 1, 3, 6]);
        assert!(report.pass(), "{report:#?}");
    }
}

/// The lab can fail: were the rule another than the theory's, the difference would show.
#[test]
fn another_rule_is_told_apart() {
    let trials = |rule| {
        let race = Race { share: 0.3, rule, premined: 0 };
        run_lab(&DoubleSpend { race, trials: 20_000 }, 5, 4, &[3]).rows[0].clone()
    };
    let (strict, tie) = (trials(Rule::Strict), trials(Rule::Tie));
    assert!(strict.interval.1 < tie.theory && tie.interval.0 > strict.theory);
}

/// Giving up only far behind is like never giving up.
#[test]
fn the_limit_of_giving_up_late_is_never() {
    for (share, rule, premined) in
        [(0.1, Rule::Strict, 0), (0.25, Rule::Strict, 0), (0.3, Rule::Tie, 0), (0.4, Rule::Strict, 2)]
    {
        let race = Race { share, rule, premined };
        for confirmations in [0, 1, 3, 6] {
            let never = race.success(confirmations);
            assert_near(race.success_giving_up(confirmations, 300), never, 1e-9);
            let mut last = 0.0;
            for give_up in 1..20 {
                let next = race.success_giving_up(confirmations, give_up);
                assert!(next >= last && next <= never + 1e-12, "{share}, {confirmations}, {give_up}: {next}");
                last = next;
            }
        }
    }
    // With more than half of the hash rate the attacker wins in the end.
    let race = Race { share: 0.6, rule: Rule::Strict, premined: 0 };
    assert_near(race.success_giving_up(3, 1000), 1.0, 1e-9);
}

/// Small cases, calculated manually: the first block decides if one block behind is too much.
#[test]
fn giving_up_in_small_cases() {
    for share in [0.2, 0.5, 0.7] {
        let race = Race { share, rule: Rule::Strict, premined: 0 };
        // Nothing to wait for: one step up or one step down.
        assert_near(race.success_giving_up(0, 1), share, 1e-12);
        // Two own blocks before the first of the others, or one: then level, and again one step up or down.
        assert_near(race.success_giving_up(1, 1), share * share + share * (1.0 - share) * share, 1e-12);
        assert_near(race.success_giving_up(3, 0), 0.0, 1e-12);
        let ahead = Race { premined: 2, ..race };
        assert_near(ahead.success_giving_up(1, 1), 1.0, 1e-12);
    }
}

/// Runs one race of an attacker who gives up. Returns whether the attacker wins.
fn runs_giving_up(race: &Race, confirmations: u32, give_up: u32, random: &mut Random) -> bool {
    let (mut others, mut own) = (0_u32, race.premined);
    loop {
        if others >= own + give_up {
            return false;
        }
        if others >= confirmations && own >= others + u32::from(race.rule == Rule::Strict) {
            return true;
        }
        if (random.next_u64() as f64) < race.share * u64::MAX as f64 {
            own += 1;
        } else {
            others += 1;
        }
    }
}

#[test]
fn limited_races_match_the_theory() {
    let mut random = Random::new(11);
    for (share, rule, confirmations, give_up) in [
        (0.6, Rule::Strict, 3, 10),
        (0.25, Rule::Strict, 3, 10),
        (0.5, Rule::Strict, 2, 4),
        (0.45, Rule::Tie, 3, 2),
        (0.8, Rule::Strict, 6, 5),
    ] {
        let race = Race { share, rule, premined: 0 };
        let trials = 100_000;
        let hits = (0..trials).filter(|_| runs_giving_up(&race, confirmations, give_up, &mut random)).count();
        let theory = race.success_giving_up(confirmations, give_up);
        assert!(Share { hits, trials }.allows(theory), "{share}, {confirmations}, {give_up}: {hits} for {theory}");
    }
}

#[test]
fn the_usual_numbers_of_hits() {
    assert_eq!(usual_hits(10, 0.0, 0.99), (0, 0));
    assert_eq!(usual_hits(10, 1.0, 0.99), (10, 10));
    // Ten tosses of a coin: 0 and 10 have a probability of 1/1024 each, 1 and 9 of 10/1024.
    assert_eq!(usual_hits(10, 0.5, 0.99), (1, 9));
    assert_eq!(usual_hits(10, 0.5, 0.95), (2, 8));
    assert_eq!(usual_hits(0, 0.5, 0.99), (0, 0));
}

/// I. Eyal and E. G. Sirer, "Majority is not enough" (2014), equation 8, at γ = 0.
#[test]
fn selfish_mining_earns_what_the_paper_says() {
    for (share, published) in [(0.3, 0.273_13), (0.35, 0.366_51), (0.4, 0.483_72), (0.45, 0.651_77)] {
        assert_near(revenue(share, 0.0), published, 1e-5);
    }
    assert_near(threshold(0.0), 1.0 / 3.0, 1e-12);
    assert_near(threshold(0.5), 0.25, 1e-12);
    assert_near(revenue(threshold(0.5), 0.5), 0.25, 1e-12);
    for (seed, gamma) in [(1, 0.0), (2, 0.5), (3, 1.0)] {
        let report = run_lab(&Selfish { gamma, blocks: 20_000 }, seed, 20, &[0.2, 0.4]);
        assert!(report.pass(), "{report:#?}");
    }
}

/// A. Sapirshtein, Y. Sompolinsky and A. Zohar, "Optimal selfish mining strategies in Bitcoin" (2016), table 1, at γ =
/// 0.
#[test]
fn the_best_withholding_earns_what_the_paper_says() {
    for (share, published) in [(0.35, 0.370_77), (0.4, 0.488_66)] {
        assert_near(best_revenue(share, 0.0), published, 2e-5);
    }
    // Theirs is a lower bound with chains of at most 75 blocks, ours one with at most 100.
    let best = best_revenue(0.45, 0.0);
    assert!((0.668_94..0.669_2).contains(&best), "{best}");
    // Below the threshold nothing beats honesty.
    assert_near(best_revenue(0.3, 0.0), 0.3, 1e-6);
}
