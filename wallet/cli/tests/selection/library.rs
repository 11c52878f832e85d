//! The same random cases for this wallet's coin selection and for `bdk_coin_select`, the library of BDK and Liana. Both know the same sizes, dust
//! limit and long-term rate, both may give away at most a notch a byte, and one function counts the fees of both.

use bdk_coin_select::float::Ordf32;
use bdk_coin_select::metrics::LowestFee;
use bdk_coin_select::{
    BnbMetric, Candidate as TheirCandidate, ChangePolicy, CoinSelector, DrainWeights, FeeRate as TheirRate,
    Target as TheirTarget, TargetFee, TargetOutputs,
};
use tally_primitives::random::Random;
use tally_primitives::transaction::DUST_LIMIT;
use tally_primitives::units::{Amount, FeeRate};
use tally_testing::rounds;
use tally_wallet_core::selection::{Candidate, Target, select};

use super::{INPUT, OUTPUT};

/// The library's search limit. With a much higher one its figures change by half a percent.
const ROUNDS: usize = 500;

/// Makes cases that are the same everywhere.
struct Chance(Random);

impl Chance {
    /// A number in a range, with each order of magnitude equally likely.
    fn between(&mut self, least: f64, most: f64) -> u64 {
        let part = self.0.fraction();
        // Far below 2^53.
        #[allow(clippy::cast_possible_truncation)]
        let number = (least * (most / least).powf(part)) as u64;
        number
    }

    fn coin(&mut self) -> Candidate {
        Candidate { value: Amount::from_notches(self.between(1e4, 1e9)), input_size: INPUT }
    }

    /// A payment at a fee rate from 1 to 100 notches a byte.
    fn payment(&mut self, amount: u64, long_term_rate: u64) -> Target {
        Target {
            amount: Amount::from_notches(amount),
            given: Amount::ZERO,
            fixed_size: 28 + OUTPUT,
            change_size: OUTPUT,
            change_input_size: INPUT,
            rate: FeeRate::from_notches_per_kilobyte(self.between(1e3, 1e5)),
            long_term_rate: FeeRate::from_notches_per_byte(long_term_rate),
            seed: self.0.next_u64(),
        }
    }
}

type Choice = (Vec<usize>, Amount);

fn ours(coins: &[Candidate], target: &Target) -> Option<Choice> {
    let selection = select(coins, target).ok()?;
    Some((selection.chosen, selection.change.unwrap_or_default()))
}

/// The library's measure, with the limit that this wallet has.
struct SameRule(LowestFee);

impl BnbMetric for SameRule {
    fn score(&mut self, selector: &CoinSelector<'_>) -> Option<Ordf32> {
        let score = self.0.score(selector)?;
        let drain = selector.drain(self.0.target, self.0.change_policy);
        let size = i64::try_from(selector.weight(self.0.target.outputs, drain.weights) / 4).ok()?;
        (drain.is_some() || selector.excess(self.0.target, drain) <= size).then_some(score)
    }

    fn bound(&mut self, selector: &CoinSelector<'_>) -> Option<Ordf32> {
        self.0.bound(selector)
    }

    fn requires_ordering_by_descending_value_pwu(&self) -> bool {
        self.0.requires_ordering_by_descending_value_pwu()
    }
}

fn theirs(coins: &[Candidate], target: &Target) -> Option<Choice> {
    let weight = |size: usize| 4 * size as u64;
    let coin = |coin: &Candidate| TheirCandidate {
        value: coin.value.to_notches(),
        weight: weight(coin.input_size),
        input_count: 1,
        is_segwit: false,
    };
    let candidates: Vec<TheirCandidate> = coins.iter().map(coin).collect();
    let rate = |rate: FeeRate| TheirRate::from_sat_per_vb(rate.to_notches_per_kilobyte() as f32 / 1000.0);
    // The library adds 8 bytes and the two counts of a Bitcoin transaction by itself: that is 10 bytes here.
    let outputs = TargetOutputs::fund_outputs([(weight(target.fixed_size - 10), target.amount.to_notches())]);
    let their_target = TheirTarget { fee: TargetFee::from_feerate(rate(target.rate)), outputs };
    let drain = DrainWeights {
        output_weight: weight(target.change_size),
        spend_weight: weight(target.change_input_size),
        n_outputs: 1,
    };
    let change_policy = ChangePolicy::min_value(drain, DUST_LIMIT.to_notches());
    let metric = LowestFee { target: their_target, long_term_feerate: rate(target.long_term_rate), change_policy };
    let mut selector = CoinSelector::new(&candidates);
    if selector.run_bnb(SameRule(metric), ROUNDS).is_err() {
        selector = CoinSelector::new(&candidates);
        selector.sort_candidates_by_descending_value_pwu();
        selector.select_until_target_met(their_target).ok()?;
    }
    let change = selector.drain_value(their_target, change_policy).unwrap_or(0);
    Some((selector.selected_indices().iter().copied().collect(), Amount::from_notches(change)))
}

/// The fee of a choice.
fn fee(coins: &[Candidate], target: &Target, (chosen, change): &Choice) -> u64 {
    let sum: u64 = chosen.iter().map(|position| coins[*position].value.to_notches()).sum();
    sum - target.amount.to_notches() - change.to_notches()
}

/// The fees of 1,000 payments from wallets of 1 to 100 coins, `[now, with spending the change later]`, ours and theirs.
fn a_thousand_payments(long_term_rate: u64) -> [[u64; 2]; 2] {
    let mut chance = Chance(Random::new(2026));
    let mut totals = [[0; 2]; 2];
    for _ in 0..1_000 {
        let coins: Vec<Candidate> = (0..chance.between(1.0, 100.0)).map(|_| chance.coin()).collect();
        let all: u64 = coins.iter().map(|coin| coin.value.to_notches()).sum();
        let amount = chance.between(1_000.0, all as f64 * 0.9);
        let target = chance.payment(amount, long_term_rate);
        let (Some(our), Some(their)) = (ours(&coins, &target), theirs(&coins, &target)) else { continue };
        for (total, choice) in totals.iter_mut().zip([our, their]) {
            let now = fee(&coins, &target, &choice);
            let later = if choice.1 > Amount::ZERO { target.long_term_rate.fee_for(INPUT).to_notches() } else { 0 };
            *total = [total[0] + now, total[1] + now + later];
        }
    }
    println!("long-term rate {long_term_rate}: [now, in the end], ours and theirs: {totals:?}");
    totals
}

#[test]
#[ignore = "long"]
fn a_thousand_payments_cost_no_more_than_bdk() {
    // Only today's fee counts.
    let [our, their] = a_thousand_payments(0);
    assert!(our[0] <= their[0], "{our:?} {their:?}");
    assert!(their[0] > 1_000_000, "there was something to compare");
    // Spending the change counts as well.
    let [our, their] = a_thousand_payments(10);
    assert!(our[1] <= their[1], "{our:?} {their:?}");
}

/// All fees during the life of a wallet: coins arrive, payments leave, fee rates rise and fall. In the end the rest is spent at the long-term rate,
/// as far as it is worth it.
fn life(seed: u64, choose: fn(&[Candidate], &Target) -> Option<Choice>) -> u64 {
    let mut chance = Chance(Random::new(seed));
    let mut coins: Vec<Candidate> = Vec::new();
    let mut paid = 0;
    for _ in 0..200 {
        coins.extend((0..chance.between(1.0, 4.0)).map(|_| chance.coin()).collect::<Vec<_>>());
        let amount = chance.between(1e5, 1e9);
        let target = chance.payment(amount, 10);
        if let Some(choice) = choose(&coins, &target) {
            paid += fee(&coins, &target, &choice);
            let (chosen, change) = choice;
            for position in chosen.iter().rev() {
                coins.remove(*position);
            }
            coins.extend((change > Amount::ZERO).then_some(Candidate { value: change, input_size: INPUT }));
        }
    }
    let input_fee = FeeRate::from_notches_per_byte(10).fee_for(INPUT);
    paid + coins.iter().map(|coin| coin.value.min(input_fee).to_notches()).sum::<u64>()
}

#[test]
#[ignore = "long"]
fn a_wallet_s_whole_life_costs_less() {
    let total = |choose| (0..rounds(5)).map(|seed| life(seed.into(), choose)).sum::<u64>();
    let (our, their) = (total(ours), total(theirs));
    println!("fees of all lives: ours {our}, theirs {their}");
    assert!(our <= their, "{our} {their}");
}
