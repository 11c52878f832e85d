//! Runs a selfish miner in the simulator, beside the formula: `cargo run --example selfish_miner`.
//!
//! The miner withholds its blocks until the others catch up, so they waste work on a chain that loses. Its strategy is
//! in `testnet/sim/src/play/attackers/selfish.rs`. The nodes are real, the clock is virtual, and a seed repeats a run.

use std::error::Error;

use tally_sim::play::{Action, Play, Settings};

/// About this many blocks are mined in each run. Four times as many halve the random error.
const BLOCKS: u64 = 600;

/// The selfish miner's share of the chain in the long run (Eyal and Sirer, 2014). `alpha` is its share of the hash
/// rate. `gamma` is the share of the honest miners that build on its block in a tie.
fn formula(alpha: f64, gamma: f64) -> f64 {
    let own = alpha * (1.0 - alpha).powi(2) * (4.0 * alpha + gamma * (1.0 - 2.0 * alpha)) - alpha.powi(3);
    let all = 1.0 - alpha * (1.0 + (2.0 - alpha) * alpha);
    own / all
}

fn main() -> Result<(), Box<dyn Error>> {
    // Without a half-life, the difficulty is constant.
    let settings = Settings { seed: 1, nodes: 3, half_life_blocks: 0, payments_a_minute: 0, ..Settings::default() };
    let duration_ms = BLOCKS * u64::from(settings.spacing_seconds) * 1_000;

    println!("The selfish miner's share of the hash rate, and of the blocks in the chain:");
    println!("hash rate  simulated  formula");

    for share in [0.15, 0.25, 0.4] {
        let mut play = Play::new(settings.clone())?;
        play.act(Action::Selfish { share })?;
        play.run_until(duration_ms);

        let miner = play.selfish().ok_or("the selfish miner did not start")?;
        let simulated = miner.revenue().ok_or("nobody found a block")?;
        let expected = formula(share, miner.gamma.unwrap_or(0.0));

        let verdict = if simulated > share { "more" } else { "less" };
        println!("{share:9.2}  {simulated:9.2}  {expected:7.2}  {verdict} than honest mining earns");
        assert!((simulated - expected).abs() < 0.06, "far from the formula: try more blocks");
    }
    Ok(())
}
