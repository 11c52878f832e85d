//! The results with their targets, as text and as JSON.

use std::fmt;

use serde::Serialize;
use tally_benches::tools::median;

#[derive(Debug, Serialize)]
pub struct Row {
    pub name: String,
    pub topology: &'static str,
    /// The median time from the submission to the last node.
    pub median_ms: f64,
    pub min_ms: f64,
    pub max_ms: f64,
    /// The maximum for the median.
    pub target_ms: Option<f64>,
    pub pass: Option<bool>,
    pub cpu_ms: f64,
    pub samples_ms: Vec<f64>,
}

#[derive(Debug, Serialize)]
pub struct Report {
    rounds: u32,
    transactions: usize,
    rows: Vec<Row>,
}

impl Report {
    pub fn new(rounds: u32, transactions: usize) -> Report {
        Report { rounds, transactions, rows: Vec::new() }
    }

    /// Adds a scenario. Each sample has the time to the last node and the CPU time of all nodes, in milliseconds.
    pub fn add(&mut self, name: &str, topology: &'static str, target_ms: Option<f64>, samples: &[(f64, f64)]) {
        let times: Vec<f64> = samples.iter().map(|(time, _)| round(*time)).collect();
        let median_ms = median(times.clone()).unwrap_or_default();
        self.rows.push(Row {
            name: name.to_owned(),
            topology,
            median_ms,
            min_ms: times.iter().copied().fold(f64::INFINITY, f64::min),
            max_ms: times.iter().copied().fold(0.0, f64::max),
            target_ms,
            pass: target_ms.map(|target| median_ms <= target),
            cpu_ms: median(samples.iter().map(|(_, cpu)| round(*cpu))).unwrap_or_default(),
            samples_ms: times,
        });
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "five nodes, {} rounds, blocks of {} transactions; milliseconds", self.rounds, self.transactions)?;
        writeln!(f, "{:<28} {:<5} {:>8} {:>8} {:>8} {:>8}  {:>7}", "", "", "median", "min", "max", "target", "CPU")?;
        for row in &self.rows {
            let target = row.target_ms.map_or_else(String::new, |target| format!("{target}"));
            let verdict = row.pass.map_or("", |pass| if pass { "PASS" } else { "FAIL" });
            writeln!(
                f,
                "{:<28} {:<5} {:>8.2} {:>8.2} {:>8.2} {:>8}  {:>7.1} {verdict}",
                row.name, row.topology, row.median_ms, row.min_ms, row.max_ms, target, row.cpu_ms
            )?;
        }
        Ok(())
    }
}

fn round(millis: f64) -> f64 {
    (millis * 100.0).round() / 100.0
}
