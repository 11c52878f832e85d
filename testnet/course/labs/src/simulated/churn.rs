//! How well does a node keep up that is often offline?
//!
//! Sessions last S in the mean, pauses O, and blocks come every T, all of them exponentially distributed. A node is *in
//! step* while it is within one block of the best.
//!
//! **Pauses.** Let a = 1/O and b = 1/T. The next event in a pause is a block with the probability q = b / (a + b), and
//! it comes after 1 / (a + b) in the mean. So a pause leaves the node in step for
//!
//! - E₀ = (1 + q) / (a + b), if it began with the best block;
//! - E₁ = 1 / (a + b), if it began a block behind;
//! - not at all, if it began further behind.
//!
//! **Sessions.** A node that comes back needs the time c to catch up. That is eight trips: the call and its answer,
//! both versions, headers asked and sent, blocks asked and sent. A session is shorter than that with the probability r
//! = 1 − e^(−c/S), and then the next pause begins where the last one ended. So the shares of pauses that begin with the
//! best block, a block behind, and further behind are
//!
//! - π₀ = (1 − r) / (1 − r (1 − q))
//! - π₁ = r q (1 − q) π₀ / (1 − r (1 − q))
//! - π₂ = 1 − π₀ − π₁
//!
//! A session begins out of step with the probability s = π₀ q² + π₁ q + π₂. It then loses min(c, session), which is r S
//! in the mean. Together, a node is in step for this share of the time:
//!
//! (π₀ E₀ + π₁ E₁ + S − s r S) / (S + O)
//!
//! Experiment: real nodes that crash and start again beside three that always run. Measured: the share of time in step,
//! and whether c is what the theory assumes.

use tally_primitives::random::Random;
use tally_sim::events::VirtualTime;
use tally_sim::network::Network;
use tally_sim::world::{Death, Event, Miner, World, WorldConfig};

use crate::lab::{About, Axis, Estimate, Lab, RULE, Row, Run, Series, Uncertain};

/// Nodes that always run, and mine.
const STABLE: usize = 3;
/// Nodes that come and go. Each calls all stable ones.
const CHURNING: usize = 12;

const SPACING_MS: u64 = 30_000;
const PAUSE_MS: u64 = 60_000;
pub const SESSIONS_S: [u64; 5] = [10, 30, 100, 300, 1_000];

/// One way.
const DELAY_MS: u64 = 50;
/// Trips from a node's start until it has the blocks that it lacked.
const TRIPS: u64 = 8;

#[derive(Clone, Copy, Debug)]
pub struct Churn {
    /// Cycles of session and pause in each run.
    pub cycles: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Kept {
    /// The share of time that they were in step.
    share: f64,
    /// How often a node came back out of step and caught up, and how long that took in total.
    joins: usize,
    join_seconds: f64,
}

/// The share of time that a node is in step, by the formula above.
fn share_in_step(session: f64) -> f64 {
    let (pause, spacing) = (seconds(PAUSE_MS), seconds(SPACING_MS));
    let catch_up = seconds(TRIPS * DELAY_MS);
    let both = 1.0 / pause + 1.0 / spacing;
    let block_first = 1.0 / spacing / both;
    let too_short = 1.0 - (-catch_up / session).exp();
    let stays = 1.0 - too_short * (1.0 - block_first);
    let best = (1.0 - too_short) / stays;
    let one_behind = too_short * block_first * (1.0 - block_first) * best / stays;
    let further = 1.0 - best - one_behind;
    let in_pause = best * (1.0 + block_first) / both + one_behind / both;
    let starts_late = best * block_first * block_first + one_behind * block_first + further;
    (in_pause + session - starts_late * too_short * session) / (session + pause)
}

fn seconds(millis: u64) -> f64 {
    millis as f64 / 1_000.0
}

impl Lab for Churn {
    type Point = u64;
    type Sample = Kept;

    const ABOUT: About = About {
        lab: "churn",
        parameter: "session_seconds",
        quantity: "share of time within one block of the best",
        rule: RULE,
        title: "How well a node keeps up that is often offline",
        x: Axis::logarithmic("mean session, in seconds"),
        y: Axis::linear("share of time in step"),
    };

    fn experiment(&self, session_s: &u64, run: Run) -> Kept {
        let session_ms = session_s * 1_000;
        let hosts = STABLE + CHURNING;
        let links = (1..hosts).flat_map(|host| (0..host.min(STABLE)).map(move |stable| (host, stable))).collect();
        let config = WorldConfig::new(run.seed, hosts, links, Network::constant(DELAY_MS));
        let mut world = World::new(WorldConfig { observed: true, ..config });
        world.start_mining(Miner::equal(STABLE, SPACING_MS));
        let warm_up_ms = 5 * PAUSE_MS;
        let end_ms = warm_up_ms + self.cycles * (session_ms + PAUSE_MS);
        // Not the world's own generator, which starts from the seed itself.
        let mut random = Random::new(!run.seed);
        for host in STABLE..hosts {
            for (at, event) in sessions(host, session_ms, end_ms, &mut random) {
                world.schedule(at, event);
            }
        }
        world.run(end_ms);
        kept_up(&world, hosts, VirtualTime::from_millis(warm_up_ms))
    }

    fn row(&self, session_s: &u64, samples: &[Kept]) -> Row {
        let in_step = Estimate::over(samples, |sample| sample.share);
        let session_s = *session_s as f64;
        let theory = share_in_step(session_s);
        let joins = samples.iter().map(|sample| sample.joins).sum::<usize>().max(1);
        let join_seconds = samples.iter().map(|sample| sample.join_seconds).sum::<f64>() / joins as f64;
        Row::new(session_s, &in_step, theory, in_step.allows(theory))
            .with([("running", session_s / (session_s + seconds(PAUSE_MS))), ("join_seconds", join_seconds)])
    }

    fn series(&self, rows: &[Row], _: &[Kept]) -> Vec<Series> {
        vec![Series::measured(rows), Series::curve("theory", Self::ABOUT.x, 5.0, 2_000.0, share_in_step)]
    }
}

/// When a host goes and comes back.
fn sessions(host: usize, session_ms: u64, end_ms: u64, random: &mut Random) -> Vec<(u64, Event)> {
    let mut story = Vec::new();
    let mut at = random.exponential(session_ms);
    while at < end_ms {
        story.push((at, Event::Crash { host, death: Death::AfterOutputs(0) }));
        at += random.exponential(PAUSE_MS);
        story.push((at, Event::Start { host }));
        at += random.exponential(session_ms);
    }
    story
}

/// Goes through all new tips since `from`, and adds up how long the churning hosts were in step between them.
fn kept_up(world: &World, hosts: usize, from: VirtualTime) -> Kept {
    let Some(seen) = world.observations() else {
        return Kept::default();
    };
    let (mut heights, mut late_since) = (vec![0; hosts], vec![None; hosts]);
    let (mut best, mut last, mut micros) = (0, VirtualTime::ZERO, 0);
    let mut kept = Kept::default();
    let mut running = seen.running.iter().peekable();
    let mut pass = |last: VirtualTime, next: VirtualTime, heights: &[u32], best: u32| {
        let in_step = heights.iter().skip(STABLE).filter(|height| **height + 1 >= best).count();
        micros += next.micros_since(last.max(from)) * in_step as u64;
    };
    for tip in &seen.tips {
        while let Some(change) = running.next_if(|change| change.at <= tip.at) {
            let is_late = change.what && heights[change.host] + 1 < best;
            late_since[change.host] = is_late.then_some(change.at);
        }
        pass(last, tip.at, &heights, best);
        last = tip.at;
        heights[tip.host] = tip.what.1;
        best = best.max(tip.what.1);
        if tip.what.1 + 1 >= best
            && let Some(since) = late_since[tip.host].take()
        {
            kept.joins += 1;
            kept.join_seconds += tip.at.micros_since(since) as f64 / 1e6;
        }
    }
    pass(last, world.now(), &heights, best);
    kept.share = micros as f64 / (CHURNING as u64 * world.now().micros_since(from)) as f64;
    kept
}
