//! Compares the advised fee rate with *hindsight*: the lowest rate that would have confirmed in time.
//!
//! With `--nocapture`, the tests print the table in `docs/src/mempool.md`.

use std::fmt;

use tally_primitives::hash::Txid;
use tally_primitives::units::FeeRate;
use tally_testnet_core::crowd::DURATION_BLOCKS;

use super::market::{DEFAULT_TARGET, Demand, MINIMUM, Market, USUAL_SIZE};

/// With the testnet's usual three seconds between blocks.
const BLOCKS_A_MINUTE: u32 = 20;

/// A request for an estimate: a target in blocks, and a size in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Question {
    target: u32,
    size: usize,
}

const DEFAULT: Question = Question { target: DEFAULT_TARGET, size: USUAL_SIZE };
const FOUR_TIMES_AS_LARGE: Question = Question { size: 4 * USUAL_SIZE, ..DEFAULT };
const LARGER_THAN_A_BLOCK: Question = Question { size: 3_000, ..DEFAULT };

const QUESTIONS: [Question; 6] = [
    Question { target: 1, ..DEFAULT },
    Question { target: 2, ..DEFAULT },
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

/// Asks at a random moment before each of the first `blocks` blocks. Returns the advice whose time is over.
fn play(demand: Demand, seed: u64, blocks: u32) -> Vec<Advice> {
    let mut market = Market::new(seed);
    let mut all: Vec<Advice> = Vec::new();

    for block in 0..blocks + DEFAULT_TARGET - 1 {
        // Nobody can foresee the first payments of a rush.
        let mut arrivals = market.arrivals(demand);
        let is_last = block == 0 || demand == Demand::PromptCrowd;
        let moment = if is_last { arrivals.len() } else { market.random.index(arrivals.len() + 1) };

        market.send_all(arrivals.drain(..moment));
        if block % 7 == 0 {
            assert_patience_is_free(&market);
        }
        if block < blocks {
            all.extend(QUESTIONS.map(|question| ask(&mut market, question)));
        }
        market.send_all(arrivals);
        mine_and_judge(&mut market, &mut all);
    }

    all.retain(|advice| advice.blocks_left == 0);
    all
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

fn assert_the_goal_is_met(demand: Demand) {
    let first_minutes = Vec::from_iter((1..=5).flat_map(|seed| play(demand, seed, BLOCKS_A_MINUTE)));
    let whole_rushes = Vec::from_iter((11..=12).flat_map(|seed| play(demand, seed, DURATION_BLOCKS)));

    let first_minute = Score::of(&first_minutes, DEFAULT);
    println!("{demand:?}, in the first minute: {first_minute}");
    for question in QUESTIONS {
        let Question { target, size } = question;
        println!("{demand:?}, {size} bytes within {target}: {}", Score::of(&whole_rushes, question));
    }

    let default = Score::of(&whole_rushes, DEFAULT);
    assert!(first_minute.in_time >= 0.9, "{first_minute}");
    assert!(default.in_time >= 0.9 && default.cost <= 1.7, "{default}");
    assert!(Score::of(&whole_rushes, FOUR_TIMES_AS_LARGE).in_time >= 0.9);
    // This one confirms only while nobody pays more, so any later payment may delay it.
    assert!(Score::of(&whole_rushes, LARGER_THAN_A_BLOCK).in_time >= 0.75);
}

#[test]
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
