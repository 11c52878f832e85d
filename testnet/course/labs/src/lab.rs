//! What every lab has: an experiment, a table that compares it with the theory, and a plot.

use serde::Serialize;
use tally_primitives::random::Random;

pub(crate) use crate::statistics::mean_of;
pub use crate::statistics::{Comparison, Estimate, RULE, Share, Uncertain, all_allow};
pub use tally_testnet_core::words::whole;

/// A question, and how to answer it.
pub trait Lab: Sync {
    /// A value of the parameter that is varied. Each has a row in the table.
    type Point: Sync;
    /// What one run of the experiment finds out.
    type Sample: Send;

    const ABOUT: About;
    /// Whether one run measures all points at once. Otherwise every point has runs of its own.
    const MEASURES_ALL_POINTS: bool = false;

    /// Runs the experiment once. The point is of no interest if the lab measures all of them.
    fn experiment(&self, point: &Self::Point, run: Run) -> Self::Sample;

    /// Compares what was measured at a point with the theory.
    fn row(&self, point: &Self::Point, samples: &[Self::Sample]) -> Row;

    /// What the plot shows.
    fn series(&self, rows: &[Row], samples: &[Self::Sample]) -> Vec<Series>;

    /// A plot below the first one, with a closer look at one run.
    fn second_plot(&self, _run: Run) -> Option<Plot> {
        None
    }

    /// Figures about the whole lab, with their names.
    fn figures(&self, _rows: &[Row], _samples: &[Self::Sample]) -> Figures {
        Vec::new()
    }
}

/// The words of a lab, for its table and its plot.
#[derive(Clone, Copy, Debug)]
pub struct About {
    /// The lab's name on the command line.
    pub lab: &'static str,
    /// What is varied.
    pub parameter: &'static str,
    /// What is measured.
    pub quantity: &'static str,
    /// Everything that [`Lab::row`] demands of a row that passes. It is all that a reader learns about a failure.
    pub rule: &'static str,
    pub title: &'static str,
    pub x: Axis,
    pub y: Axis,
}

/// How much a lab does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Effort {
    pub seed: u64,
    /// Runs for each point.
    pub worlds: usize,
}

impl Effort {
    pub fn run(self, number: usize) -> Run {
        let seed = Random::new(self.seed ^ (number as u64).wrapping_mul(0xa076_1d64_78bd_642f)).next_u64();
        Run { seed, worlds: self.worlds as u64, number: number as u64 }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Run {
    pub seed: u64,
    worlds: u64,
    number: u64,
}

impl Run {
    pub fn random(self) -> Random {
        Random::new(self.seed)
    }

    /// This run's part of a `total` that the runs of a point share as evenly as they can.
    pub(crate) fn part_of(self, total: u64) -> u64 {
        total / self.worlds + u64::from(self.number % self.worlds < total % self.worlds)
    }
}

pub(crate) fn happens(probability: f64, random: &mut Random) -> bool {
    random.fraction() < probability
}

/// A lab at work. Its runs do not depend on each other.
pub struct Measurement<'a, L: Lab> {
    pub lab: &'a L,
    pub effort: Effort,
    pub points: &'a [L::Point],
}

impl<L: Lab> Measurement<'_, L> {
    pub fn runs(&self) -> usize {
        if L::MEASURES_ALL_POINTS { self.effort.worlds } else { self.effort.worlds * self.points.len() }
    }

    pub fn run(&self, number: usize) -> L::Sample {
        self.lab.experiment(&self.points[number / self.effort.worlds], self.effort.run(number))
    }

    /// Draws the conclusion from all runs, in the order of their numbers.
    pub fn conclude(&self, samples: &[L::Sample]) -> LabReport {
        let Effort { seed, worlds } = self.effort;
        let samples_at = |place: usize| {
            if L::MEASURES_ALL_POINTS { samples } else { &samples[place * worlds..(place + 1) * worlds] }
        };
        let row = |(place, point)| self.lab.row(point, samples_at(place));
        let rows: Vec<Row> = self.points.iter().enumerate().map(row).collect();
        let About { lab, parameter, quantity, rule, title, x, y } = L::ABOUT;
        let figures = self.lab.figures(&rows, samples);
        let first = Plot { title, x, y, series: self.lab.series(&rows, samples) };
        let drawing = Drawing::Plots([first].into_iter().chain(self.lab.second_plot(self.effort.run(0))).collect());
        LabReport { lab, seed, parameter, quantity, rule: rule.to_owned(), rows, figures, drawing }
    }
}

pub type Figures = Vec<(&'static str, f64)>;

/// A measured figure, and what the theory says.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    /// The value of the varied parameter.
    pub at: f64,
    /// The value of a parameter that is not a number. Tables and JSON show it instead of `at`.
    pub name: Option<&'static str>,
    pub measured: f64,
    pub theory: f64,
    /// The 95 % interval of the measured figure.
    pub interval: (f64, f64),
    /// Whether measurement and theory agree, by the lab's rule.
    pub pass: bool,
    pub more: Figures,
}

impl Row {
    pub fn new(at: f64, measured: &impl Uncertain, theory: f64, pass: bool) -> Row {
        Row { at, name: None, measured: measured.value(), theory, interval: measured.printed(), pass, more: Vec::new() }
    }

    /// A figure that does not depend on chance.
    pub fn exact(at: f64, measured: f64, theory: f64, pass: bool) -> Row {
        Row { at, name: None, measured, theory, interval: (measured, measured), pass, more: Vec::new() }
    }

    /// Like [`Row::new`], for a parameter that is not a number.
    pub fn named(name: &'static str, measured: &impl Uncertain, theory: f64, pass: bool) -> Row {
        Row { name: Some(name), ..Row::new(0.0, measured, theory, pass) }
    }

    /// Like [`Row::exact`], for a parameter that is not a number.
    pub fn named_exact(name: &'static str, measured: f64, theory: f64, pass: bool) -> Row {
        Row { name: Some(name), ..Row::exact(0.0, measured, theory, pass) }
    }

    pub fn with(self, figures: impl Into<Figures>) -> Row {
        Row { more: figures.into(), ..self }
    }
}

/// What a lab found: a table with a row for each point, a verdict, and a drawing.
#[derive(Clone, Debug, PartialEq)]
pub struct LabReport {
    pub lab: &'static str,
    pub seed: u64,
    pub parameter: &'static str,
    pub quantity: &'static str,
    pub rule: String,
    /// A row for each point. The last is the headline.
    pub rows: Vec<Row>,
    /// About the whole lab.
    pub figures: Figures,
    pub drawing: Drawing,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Drawing {
    /// One below the other.
    Plots(Vec<Plot>),
    /// A picture of the lab's own.
    Svg(String),
}

impl LabReport {
    /// Whether every row passes. A lab without rows has shown nothing.
    pub fn pass(&self) -> bool {
        !self.rows.is_empty() && self.rows.iter().all(|row| row.pass)
    }
}

/// A drawing with lines for theories and dots for what was measured. The command line makes an SVG of it.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Plot {
    pub title: &'static str,
    pub x: Axis,
    pub y: Axis,
    pub series: Vec<Series>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Axis {
    /// What it measures, with the unit.
    pub label: &'static str,
    /// Whether equal steps are equal factors.
    pub logarithmic: bool,
}

impl Axis {
    pub const fn linear(label: &'static str) -> Axis {
        Axis { label, logarithmic: false }
    }

    pub const fn logarithmic(label: &'static str) -> Axis {
        Axis { label, logarithmic: true }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Series {
    /// Its name in the legend.
    pub name: &'static str,
    /// From left to right.
    pub points: Vec<Point>,
    /// A line for a theory, dots for what was measured.
    pub is_line: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Point {
    pub x: f64,
    pub y: f64,
    /// The 95 % interval of `y`, if it was measured.
    pub interval: Option<(f64, f64)>,
}

impl Series {
    /// The measured figures of all rows, with intervals.
    pub fn measured(rows: &[Row]) -> Series {
        let point = |row: &Row| Point { x: row.at, y: row.measured, interval: Some(row.interval) };
        Series { name: "measured", points: rows.iter().map(point).collect(), is_line: false }
    }

    pub fn line(name: &'static str, points: impl IntoIterator<Item = (f64, f64)>) -> Series {
        let points = points.into_iter().map(|(x, y)| Point { x, y, interval: None }).collect();
        Series { name, points, is_line: true }
    }

    /// The theory at the points of all rows.
    pub fn theory(rows: &[Row]) -> Series {
        Series::line("theory", rows.iter().map(|row| (row.at, row.theory)))
    }

    /// One of the further figures of all rows, as dots or as a line.
    pub fn more(rows: &[Row], figure: &str, name: &'static str, is_line: bool) -> Series {
        let value = |row: &Row| row.more.iter().find(|(name, _)| *name == figure).map(|(_, value)| (row.at, *value));
        Series { is_line, ..Series::line(name, rows.iter().filter_map(value)) }
    }

    /// A formula, at points that are equally spaced on this axis.
    pub fn curve(name: &'static str, x: Axis, from: f64, to: f64, formula: impl Fn(f64) -> f64) -> Series {
        const POINTS: u32 = 60;
        let at = |step: u32| {
            let part = f64::from(step) / f64::from(POINTS);
            if x.logarithmic { from * (to / from).powf(part) } else { from + (to - from) * part }
        };
        Series::line(name, (0..=POINTS).map(at).map(|x| (x, formula(x))))
    }
}
