//! How much does a miner earn by withholding blocks?
//!
//! A selfish pool publishes a block only when somebody else has found one of the same height, so the others waste work
//! on a chain that loses. When two chains are equally long, a share γ of the other miners works on the pool's. With a
//! share α of the hash rate, the pool's share of the chain's blocks is in the long run
//!
//! (α (1 − α)² (4α + γ (1 − 2α)) − α³) / (1 − α (1 + (2 − α) α))
//!
//! which is more than α as soon as α > (1 − γ) / (3 − 2γ) (I. Eyal and E. G. Sirer, "Majority is not enough: Bitcoin
//! mining is vulnerable", 2014).
//!
//! Experiment: the race is a walk, as in [`double_spend`](crate::simulated::double_spend). Who finds the next block is
//! a coin toss, and no nodes take part. Measured: the pool's share of the blocks that end up in the chain. Beside it is
//! what the best strategy would earn ([`best_revenue`]).
//!
//! **The best strategy** is the answer of a Markov decision process.
//! A state is how many blocks the pool (a) and the others (h) have found since their chains parted, and whether the
//! others' last block came first, or just now, or the pool has answered it with one of the same height. In each state
//! the pool may abandon its chain ([`Action::Adopt`]), publish enough to win ([`Action::Override`]), publish as many
//! blocks as the others have ([`Action::Match`]), or publish nothing ([`Action::Wait`]). Chains are cut off at a length
//! where only the first two actions are left. So the result is a lower bound, and a close one (A. Sapirshtein, Y.
//! Sompolinsky and A. Zohar, "Optimal selfish mining strategies in Bitcoin", 2016).
//!
//! What is maximised is a share, own / (own + others). Howard's policy iteration does it. Whenever the pool abandons
//! its chain, everything begins again, so a policy's share is that of one such round, A / (A + H). Let that share be ρ.
//! A policy that gets more of (1 − ρ) A − ρ H has a larger share. When there is none, ρ is the best.

use tally_primitives::random::Random;
use tally_testnet_core::attack::formula::revenue;

use crate::lab::{About, Axis, Estimate, Figures, Lab, RULE, Row, Run, Series, Uncertain, happens};

#[derive(Clone, Debug)]
pub struct Selfish {
    /// The share of the other miners that works on the pool's block when two are equally high.
    pub gamma: f64,
    pub blocks: u64,
}

/// The share of the hash rate from which on selfish mining pays.
pub fn threshold(gamma: f64) -> f64 {
    (1.0 - gamma) / (3.0 - 2.0 * gamma)
}

/// What a selfish pool earns and what an honest one earns, for a plot.
pub(super) fn curves(gamma: f64) -> [Series; 2] {
    [
        Series::curve("theory", Selfish::ABOUT.x, 0.0, 0.49, |share| revenue(share, gamma)),
        Series::curve("honest", Selfish::ABOUT.x, 0.0, 0.49, |share| share),
    ]
}

impl Lab for Selfish {
    type Point = f64;
    type Sample = f64;

    const ABOUT: About = About {
        lab: "selfish",
        parameter: "share",
        quantity: "the selfish pool's share of the chain's blocks (a walk, without nodes)",
        rule: RULE,
        title: "What a selfish pool earns",
        x: Axis::linear("share of the hash rate"),
        y: Axis::linear("share of the chain's blocks"),
    };

    fn experiment(&self, share: &f64, run: Run) -> f64 {
        let mut random = run.random();
        let mut pool = Pool { share: *share, gamma: self.gamma, lead: 0, is_tied: false, own: 0, others: 0 };
        for _ in 0..self.blocks {
            pool.next_block(&mut random);
        }
        pool.own as f64 / (pool.own + pool.others) as f64
    }

    fn row(&self, share: &f64, samples: &[f64]) -> Row {
        let (earned, theory) = (Estimate::of(samples), revenue(*share, self.gamma));
        // A small pool seldom wins a race, and then mostly with two blocks.
        let earned = earned.with_variance(2.0 * theory * (1.0 - theory) / self.blocks as f64);
        let best = best_revenue(*share, self.gamma);
        Row::new(*share, &earned, theory, earned.allows(theory)).with([("honest", *share), ("best", best)])
    }

    fn series(&self, rows: &[Row], _: &[f64]) -> Vec<Series> {
        let [theory, honest] = curves(self.gamma);
        vec![Series::measured(rows), theory, honest, Series::more(rows, "best", "the best strategy", false)]
    }

    fn figures(&self, _: &[Row], _: &[f64]) -> Figures {
        vec![("gamma", self.gamma), ("it_pays_from_a_share_of", threshold(self.gamma))]
    }
}

#[derive(Clone, Copy, Debug)]
struct Pool {
    share: f64,
    gamma: f64,
    /// Unpublished blocks by which the pool's chain is longer than the others'.
    lead: u64,
    /// Two published chains are equally long, and the last block of one is the pool's.
    is_tied: bool,
    /// Blocks of the chain that all agree on.
    own: u64,
    others: u64,
}

impl Pool {
    fn next_block(&mut self, random: &mut Random) {
        let is_own = happens(self.share, random);
        match (self.is_tied, self.lead, is_own) {
            // The pool's block ends the tie: both blocks of its branch count.
            (true, _, true) => self.end_tie(2, 0),
            (true, _, false) if happens(self.gamma, random) => self.end_tie(1, 1),
            (true, _, false) => self.end_tie(0, 2),
            (false, _, true) => self.lead += 1,
            (false, 0, false) => self.others += 1,
            (false, 1, false) => (self.lead, self.is_tied) = (0, true),
            // The lead shrinks to one: the pool publishes all, and the others' block is lost.
            (false, 2, false) => {
                self.lead = 0;
                self.own += 2;
            }
            // Far ahead, the pool publishes one block for each of theirs, and theirs will be lost.
            (false, _, false) => {
                self.lead -= 1;
                self.own += 1;
            }
        }
    }

    fn end_tie(&mut self, own: u64, others: u64) {
        self.own += own;
        self.others += others;
        self.is_tied = false;
    }
}

/// Whether the others have to choose between two chains of one length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fork {
    /// The last block is the pool's. The others already have theirs.
    Irrelevant,
    /// The last block is the others'. A block of the same height that the pool publishes now arrives first at some of
    /// them.
    Relevant,
    /// The pool has done so, and a part of the others mines on its chain.
    Active,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Abandon its chain and mine on the others'.
    Adopt,
    /// Publish one block more than the others have.
    Override,
    /// Publish as many as the others have.
    Match,
    /// Publish nothing.
    Wait,
}

const ACTIONS: [Action; 4] = [Action::Adopt, Action::Override, Action::Match, Action::Wait];

/// Where a round begins and ends: the pool has just abandoned its chain, and the next block is not yet found.
const START: usize = 0;

/// A dozen is usually enough.
const IMPROVEMENTS_MAX: usize = 100;

#[derive(Clone, Copy, Debug)]
struct Outcome {
    probability: f64,
    next: usize,
    own: f64,
    others: f64,
}

/// Expected blocks until the round ends.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Blocks {
    own: f64,
    others: f64,
}

struct Process {
    share: f64,
    gamma: f64,
    /// The length at which chains are cut off.
    limit: usize,
}

/// The pool's greatest share of the chain's blocks, if a share `gamma` of the others mines on its block when two are
/// equally high.
pub fn best_revenue(share: f64, gamma: f64) -> f64 {
    // The nearer to a half, the longer the races.
    let limit = if share > 0.36 { 100 } else { 50 };
    let process = Process { share, gamma, limit };
    let choices = process.choices();
    let mut policy = vec![Action::Adopt; choices.len()];
    let mut values = vec![Blocks::default(); choices.len()];
    for _ in 0..IMPROVEMENTS_MAX {
        evaluate(&choices, &policy, &mut values);
        if !improve(&choices, &mut policy, &values, values[START].share()) {
            break;
        }
    }
    values[START].share()
}

impl Blocks {
    fn share(self) -> f64 {
        self.own / (self.own + self.others)
    }
}

/// The outcomes of each action of a state. An action that is not possible has none.
type Choices = Vec<[Vec<Outcome>; 4]>;

impl Process {
    fn state(&self, own: usize, others: usize, fork: Fork) -> usize {
        1 + (own * (self.limit + 1) + others) * 3 + fork as usize
    }

    fn choices(&self) -> Choices {
        // At the start the pool can only wait for a block. This takes the place of its first action.
        let mut start: [Vec<Outcome>; 4] = Default::default();
        start[Action::Adopt as usize] = vec![
            self.outcome(self.share, (1, 0, Fork::Irrelevant), (0, 0)),
            self.outcome(1.0 - self.share, (0, 1, Fork::Irrelevant), (0, 0)),
        ];
        let mut choices = vec![start];
        for own in 0..=self.limit {
            for others in 0..=self.limit {
                for fork in [Fork::Irrelevant, Fork::Relevant, Fork::Active] {
                    choices.push(ACTIONS.map(|action| self.outcomes(own, others, fork, action)));
                }
            }
        }
        choices
    }

    /// The outcomes of an action. There are none if it is not possible in this state.
    fn outcomes(&self, own: usize, others: usize, fork: Fork, action: Action) -> Vec<Outcome> {
        let is_cut_off = own == self.limit || others == self.limit;
        match action {
            Action::Adopt => vec![Outcome { probability: 1.0, next: START, own: 0.0, others: others as f64 }],
            Action::Override if own > others => {
                let (left, won) = (own - others - 1, others + 1);
                vec![
                    self.outcome(self.share, (left + 1, 0, Fork::Irrelevant), (won, 0)),
                    self.outcome(1.0 - self.share, (left, 1, Fork::Relevant), (won, 0)),
                ]
            }
            Action::Match if !is_cut_off && fork == Fork::Relevant && own >= others && others > 0 => {
                self.two_chains(own, others)
            }
            Action::Wait if !is_cut_off && fork == Fork::Active => self.two_chains(own, others),
            Action::Wait if !is_cut_off => vec![
                self.outcome(self.share, (own + 1, others, Fork::Irrelevant), (0, 0)),
                self.outcome(1.0 - self.share, (own, others + 1, Fork::Relevant), (0, 0)),
            ],
            _ => Vec::new(),
        }
    }

    /// Two published chains of one length, and the pool's own blocks beyond.
    fn two_chains(&self, own: usize, others: usize) -> Vec<Outcome> {
        let honest = 1.0 - self.share;
        // In an active fork the pool has at least as many blocks as the others. Nothing leads to states with fewer.
        let beyond = own.saturating_sub(others);
        vec![
            self.outcome(self.share, (own + 1, others, Fork::Active), (0, 0)),
            self.outcome(honest * self.gamma, (beyond, 1, Fork::Relevant), (others, 0)),
            self.outcome(honest * (1.0 - self.gamma), (own, others + 1, Fork::Relevant), (0, 0)),
        ]
    }

    fn outcome(&self, probability: f64, next: (usize, usize, Fork), blocks: (usize, usize)) -> Outcome {
        let next = self.state(next.0, next.1, next.2);
        Outcome { probability, next, own: blocks.0 as f64, others: blocks.1 as f64 }
    }
}

/// The blocks expected after an action, from the values of the states that follow. `None` if the action is not
/// possible.
fn expected(outcomes: &[Outcome], values: &[Blocks]) -> Option<Blocks> {
    if outcomes.is_empty() {
        return None;
    }
    let mut sum = Blocks::default();
    for outcome in outcomes {
        // A round ends where the next begins.
        let after = if outcome.next == START { Blocks::default() } else { values[outcome.next] };
        sum.own += outcome.probability * (outcome.own + after.own);
        sum.others += outcome.probability * (outcome.others + after.others);
    }
    Some(sum)
}

/// Blocks that a policy expects from each state until the round ends: sweeps in both directions until nothing changes.
fn evaluate(choices: &Choices, policy: &[Action], values: &mut [Blocks]) {
    const CLOSE: f64 = 1e-9;
    const SWEEPS_MAX: usize = 20_000;
    let states = values.len();
    for sweep in 0..SWEEPS_MAX {
        let mut change: f64 = 0.0;
        for place in 0..states {
            let state = if sweep % 2 == 0 { place } else { states - 1 - place };
            let new = expected(&choices[state][policy[state] as usize], values).unwrap_or_default();
            change = change.max((new.own - values[state].own).abs()).max((new.others - values[state].others).abs());
            values[state] = new;
        }
        if change < CLOSE {
            return;
        }
    }
}

/// Chooses in each state the action that gains most if the pool's share is to exceed `revenue`. Returns whether this
/// changed the policy.
fn improve(choices: &Choices, policy: &mut [Action], values: &[Blocks], revenue: f64) -> bool {
    /// A smaller gain is rounding, not an improvement.
    const NOTICEABLE: f64 = 1e-7;
    let gain = |outcomes: &[Outcome]| {
        expected(outcomes, values).map(|blocks| (1.0 - revenue) * blocks.own - revenue * blocks.others)
    };
    let mut is_other = false;
    for (state, choice) in choices.iter().enumerate() {
        let mut best = gain(&choice[policy[state] as usize]).unwrap_or(f64::NEG_INFINITY);
        for action in ACTIONS {
            if let Some(gained) = gain(&choice[action as usize])
                && gained > best + NOTICEABLE
            {
                (best, policy[state], is_other) = (gained, action, true);
            }
        }
    }
    is_other
}
