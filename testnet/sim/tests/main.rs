//! Simulated networks: whole worlds, their parts, and the labs.

mod bitflip;
mod blocks;
mod calls;
mod cap;
#[cfg(feature = "encodings")]
mod encodings;
mod labs;
mod map_order;
mod money;
mod partition;
mod parts;
mod payments;
mod play;
mod races;
mod relay;
#[path = "../../../shared/primitives/tests/rounds/mod.rs"]
mod rounds;
mod sync;
mod upgrades;
mod votes;
mod worlds;

use tally_sim::labs::{Effort, Lab, LabReport, Measurement};

/// Runs a lab with this seed, so many worlds for each point, and these points.
fn run_lab<L: Lab>(lab: &L, seed: u64, worlds: usize, points: &[L::Point]) -> LabReport {
    let measurement = Measurement { lab, effort: Effort { seed, worlds }, points };
    measurement.conclude(&(0..measurement.runs()).map(|number| measurement.run(number)).collect::<Vec<_>>())
}
