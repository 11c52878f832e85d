//! Compares the advised fee rate with *hindsight*: the lowest rate that would have confirmed in time.
//!
//! With `--nocapture`, the tests print the table under "Fee estimates" in `benches/README.md`.

use std::fmt;

use tally_primitives::hash::Txid;
use tally_primitives::random::Random;
use tally_primitives::units::FeeRate;
use tally_testnet_core::crowd::DURATION_BLOCKS;

use super::market::{AVERAGE_INTERVAL, DEFAULT_TARGET, Demand, Interval, MINIMUM, Market, USUAL_SIZE};

/// With the testnet's usual three seconds between blocks.
const BLOCKS_A_MINUTE: u32 = 20;

/// The default fee may cost this many times hindsight.
const MAX_COST: f64 = 1.8;

/// A request for an estimate: a target in blocks, and a size in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Question {
    target: u32,
    size: usize,
}

const DEFAULT: Question = Question { target: DEFAULT_TARGET, size: USUAL_SIZE };
const TWO_BLOCKS: Question = Question { target: 2, ..DEFAULT };
const FOUR_TIMES_AS_LARGE: Question = Question { size: 4 * USUAL_SIZE, ..DEFAULT };
const LARGER_THAN_A_BLOCK: Question = Question { size: 3_000, ..DEFAULT };

const QUESTIONS: [Question; 6] = [
    Question { target: 1, ..DEFAULT },
    TWO_BLOCKS,
    DEFAULT,
    Question { target: 48, ..DEFAULT },
    FOUR_TIMES_AS_LARGE,
    LARGER_THAN_A_BLOCK,
];

struct Advice {
    question: Question,
    rate: FeeRate,
    /// The payment at that rate, if one was sent. Payments for every question would be a market of their own.
    payment: Option<Txid>,
    blocks_left: u32,
    hindsight: FeeRate,
    is_in_time: bool,
}

/// Asks at random times before the first `blocks` blocks. Returns the advice whose time is over.
fn play(demand: Demand, seed: u64, blocks: u32) -> Vec<Advice> {
    let mut market = Market::new(seed);
    let mut all: Vec<Advice> = Vec::new();

    for block in 0..blocks + DEFAULT_TARGET - 1 {
        let interval = market.next_interval(demand);
        let mut moments = moments_to_ask(&mut market.random, &interval);
        // Nobody can foresee the first payments of a rush.
        if block == 0 || demand == Demand::PromptCrowd {
            moments.fill(interval.arrivals.len());
        }

        let mut sent = 0;
        for moment in moments {
            market.send_all(interval.arrivals[sent..moment].iter().cloned());
            sent = moment;

            if block % 7 == 0 {
                assert_patience_is_free(&market);
            }
            if block < blocks {
                all.extend(QUESTIONS.map(|question| ask(&mut market, question)));
            }
        }
        market.send_all(interval.arrivals.into_iter().skip(sent));
        mine_and_judge(&mut market, &mut all);
    }

    all.retain(|advice| advice.blocks_left == 0);
    all
}

/// Each moment is the number of arrivals before it. An average interval has one, and a long interval has more.
fn moments_to_ask(random: &mut Random, interval: &Interval) -> Vec<usize> {
    let count = (interval.length + random.below(AVERAGE_INTERVAL)) / AVERAGE_INTERVAL;

    let mut moments = Vec::from_iter((0..count).map(|_| random.index(interval.arrivals.len() + 1)));
    moments.sort_unstable();
    moments
}

fn assert_patience_is_free(market: &Market) {
    for size in [USUAL_SIZE, FOUR_TIMES_AS_LARGE.size] {
        let rates = [1008, 48, 12, 6, 3, 2, 1].map(|target| market.advised_rate(target, size));
        assert!(rates.is_sorted(), "a longer target costs more: {rates:?}");
    }
}

fn ask(market: &mut Market, question: Question) -> Advice {
    let rate = market.advised_rate(question.target, question.size);
    let payment = (question == DEFAULT && market.random.chance(1, 2)).then(|| market.pay(rate));

    let hindsight = FeeRate::from_notches_per_kilobyte(u64::MAX);
    Advice { question, rate, payment, blocks_left: question.target, hindsight, is_in_time: false }
}

fn mine_and_judge(market: &mut Market, all: &mut [Advice]) {
    let mut open = Vec::from_iter(all.iter_mut().filter(|advice| advice.blocks_left > 0));
    for advice in &mut open {
        advice.hindsight = advice.hindsight.min(market.needed_rate(advice.question.size, advice.payment));
    }

    market.mine();
    for advice in open {
        advice.blocks_left -= 1;
        advice.is_in_time = advice.rate >= advice.hindsight;

        if let Some(payment) = advice.payment {
            let is_confirmed = !market.mempool.contains(&payment);
            assert!(is_confirmed || !advice.is_in_time, "hindsight disagrees with the chain");
            advice.is_in_time = is_confirmed;
        }
    }
}

struct Score {
    in_time: f64,
    /// The sum of the advised rates, divided by that of hindsight.
    cost: f64,
}

impl Score {
    fn of(all: &[Advice], question: Question) -> Score {
        let answers = Vec::from_iter(all.iter().filter(|advice| advice.question == question));
        let in_time = answers.iter().filter(|advice| advice.is_in_time).count();
        let paid: u64 = answers.iter().map(|advice| advice.rate.to_notches_per_kilobyte()).sum();
        let needed: u64 = answers.iter().map(|advice| advice.hindsight.to_notches_per_kilobyte()).sum();

        Score { in_time: in_time as f64 / answers.len() as f64, cost: paid as f64 / needed as f64 }
    }
}

impl fmt::Display for Score {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.0} % in time, at {:.2} times hindsight", 100.0 * self.in_time, self.cost)
    }
}

/// The advice in the markets of several seeds.
struct Results {
    first_minutes: Vec<Advice>,
    whole_rushes: Vec<Advice>,
}

fn play_and_print(demand: Demand, rushes: u64) -> Results {
    let first_minutes = Vec::from_iter((1..=rushes.max(5)).flat_map(|seed| play(demand, seed, BLOCKS_A_MINUTE)));
    let whole_rushes = Vec::from_iter((11..11 + rushes).flat_map(|seed| play(demand, seed, DURATION_BLOCKS)));

    println!("{demand:?}, in the first minute: {}", Score::of(&first_minutes, DEFAULT));
    for question in QUESTIONS {
        let Question { target, size } = question;
        println!("{demand:?}, {size} bytes within {target}: {}", Score::of(&whole_rushes, question));
    }
    Results { first_minutes, whole_rushes }
}

/// Late payments come in runs there, so a share needs many blocks.
fn assert_the_goal_for_independent_payers(demand: Demand) {
    let Results { whole_rushes, .. } = play_and_print(demand, 16);

    let default = Score::of(&whole_rushes, DEFAULT);
    let two_blocks = Score::of(&whole_rushes, TWO_BLOCKS);
    assert!(default.in_time >= 0.85 && default.cost <= MAX_COST, "{default}");
    assert!(two_blocks.in_time >= 0.8, "{two_blocks}");
}

fn assert_the_goal_is_met(demand: Demand) {
    let Results { first_minutes, whole_rushes } = play_and_print(demand, 2);

    let first_minute = Score::of(&first_minutes, DEFAULT);
    let default = Score::of(&whole_rushes, DEFAULT);
    assert!(first_minute.in_time >= 0.9, "{first_minute}");
    assert!(default.in_time >= 0.9 && default.cost <= MAX_COST, "{default}");
    assert!(Score::of(&whole_rushes, FOUR_TIMES_AS_LARGE).in_time >= 0.9);
    // This one confirms only while nobody pays more, so any later payment may delay it.
    assert!(Score::of(&whole_rushes, LARGER_THAN_A_BLOCK).in_time >= 0.75);
}

#[test]
#[ignore = "long"]
fn the_default_fee_fits_the_crowd() {
    assert_the_goal_is_met(Demand::Crowd);
}

#[test]
#[ignore = "long"]
fn the_default_fee_fits_a_prompt_crowd() {
    assert_the_goal_is_met(Demand::PromptCrowd);
}

#[test]
#[ignore = "long"]
fn a_rich_sender_does_not_set_the_fee() {
    assert_the_goal_is_met(Demand::RichSender);
}

#[test]
#[ignore = "long"]
fn a_burst_is_not_a_trend() {
    assert_the_goal_is_met(Demand::Bursts);
}

#[test]
#[ignore = "long"]
fn the_default_fee_follows_a_slow_wave() {
    assert_the_goal_for_independent_payers(Demand::Wave);
}

#[test]
#[ignore = "long"]
fn the_default_fee_allows_for_random_intervals() {
    assert_the_goal_for_independent_payers(Demand::RandomIntervals);
}

#[test]
fn a_market_of_default_fees_calms_down() {
    let mut market = Market::new(21);
    let mut highest_rate_of = |payments: u64| {
        let mut highest = FeeRate::ZERO;
        for _ in 0..market.random.between(payments - 2, payments + 2) {
            let rate = market.advised_rate(DEFAULT_TARGET, USUAL_SIZE);
            market.pay(rate);
            highest = highest.max(rate);
        }

        market.mine();
        (highest, market.mempool.is_empty())
    };

    // A block holds nine payments.
    let peak = (0..30).map(|_| highest_rate_of(12).0).max().unwrap();
    assert!(MINIMUM < peak && peak < FeeRate::from_notches_per_byte(5), "{peak}");

    assert!((0..40).any(|_| highest_rate_of(5).1), "the queue does not end");
    for _ in 0..10 {
        assert_eq!(highest_rate_of(5).0, MINIMUM);
    }
}
