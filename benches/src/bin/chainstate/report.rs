//! The results with their targets, as text and as JSON.

use std::fmt;

use serde::Serialize;
use tally_benches::tools::{Usage, median};

#[derive(Clone, Copy, Debug)]
pub enum Target {
    AtMost(f64),
    None,
}

/// The result of one round.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sample {
    pub value: f64,
    /// Zeros if it was not measured.
    pub usage: Usage,
    pub disk_mb: f64,
}

impl Sample {
    pub fn of(value: f64) -> Sample {
        Sample { value, ..Sample::default() }
    }
}

#[derive(Debug, Serialize)]
pub struct Row {
    pub name: String,
    pub unit: &'static str,
    pub median: f64,
    pub min: f64,
    pub max: f64,
    pub at_most: Option<f64>,
    /// Whether the median reaches the target.
    pub pass: Option<bool>,
    pub peak_mb: f64,
    pub cpu_s: f64,
    pub disk_mb: f64,
    pub samples: Vec<f64>,
}

#[derive(Debug, Serialize)]
pub struct Report {
    /// The sizes of the chains.
    pub chains: Vec<String>,
    rounds: usize,
    rows: Vec<Row>,
}

impl Report {
    pub fn new(rounds: usize) -> Report {
        Report { chains: Vec::new(), rounds, rows: Vec::new() }
    }

    pub fn add(&mut self, name: impl Into<String>, unit: &'static str, target: Target, samples: &[Sample]) {
        let values: Vec<f64> = samples.iter().map(|sample| round(sample.value)).collect();
        let of = |part: fn(&Sample) -> f64| median(samples.iter().map(part).map(round)).unwrap_or_default();
        let median = median(values.clone()).unwrap_or_default();
        let at_most = match target {
            Target::AtMost(bound) => Some(bound),
            Target::None => None,
        };
        let row = Row {
            name: name.into(),
            unit,
            median,
            min: values.iter().copied().fold(f64::INFINITY, f64::min),
            max: values.iter().copied().fold(0.0, f64::max),
            at_most,
            pass: at_most.map(|bound| median <= bound),
            peak_mb: of(|sample| sample.usage.peak_mb),
            cpu_s: of(|sample| sample.usage.cpu_s),
            disk_mb: of(|sample| sample.disk_mb),
            samples: values,
        };
        eprintln!("{}", line(&row));
        self.rows.push(row);
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for chain in &self.chains {
            writeln!(f, "{chain}")?;
        }
        writeln!(f, "medians of {} rounds; MB is 1,000,000 bytes", self.rounds)?;
        let (peak, cpu, disk) = ("peak MB", "CPU s", "disk MB");
        writeln!(
            f,
            "{:<46} {:>10} {:>10} {:>10} {:<9} {:>10} {:>8} {:>7} {:>8}",
            "", "median", "min", "max", "", "target", peak, cpu, disk
        )?;
        self.rows.iter().try_for_each(|row| writeln!(f, "{}", line(row)))
    }
}

fn line(row: &Row) -> String {
    let target = row.at_most.map(|bound| format!("≤ {bound}")).unwrap_or_default();
    let verdict = row.pass.map_or("", |pass| if pass { "PASS" } else { "FAIL" });
    let cost = |value: f64| if value > 0.0 { format!("{value:.1}") } else { String::new() };
    let places = if row.median >= 1_000.0 { 0 } else { 3 };
    format!(
        "{:<46} {:>10.places$} {:>10.places$} {:>10.places$} {:<9} {target:>10} {:>8} {:>7} {:>8} {verdict}",
        row.name,
        row.median,
        row.min,
        row.max,
        row.unit,
        cost(row.peak_mb),
        cost(row.cpu_s),
        cost(row.disk_mb)
    )
}

fn round(value: f64) -> f64 {
    (value * 10_000.0).round() / 10_000.0
}
