//! The labs: their formulas, what the simulator measures, and `testnet lab`.

mod bitflip;
mod blocks;
mod calls;
mod cap;
mod command;
mod encodings;
mod false_alarms;
mod money;
mod networks;
mod payments;
mod races;
mod votes;

use tally_labs::lab::{Effort, Lab, LabReport, Measurement, Row};

fn figure(row: &Row, name: &str) -> f64 {
    row.more.iter().find(|(known, _)| *known == name).expect("the row has this figure").1
}

/// Runs a lab with this seed, that many worlds for each point, and these points.
fn run_lab<L: Lab>(lab: &L, seed: u64, worlds: usize, points: &[L::Point]) -> LabReport {
    let measurement = Measurement { lab, effort: Effort { seed, worlds }, points };
    measurement.conclude(&(0..measurement.runs()).map(|number| measurement.run(number)).collect::<Vec<_>>())
}
