//! Runs a lab on all cores, draws its plot and prints its table.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use clap::Args as ClapArgs;
use rayon::iter::{FromParallelIterator, IntoParallelIterator, ParallelIterator};
use serde_json::{Value, json};
use tally_net::files::{self, Error, Kind};
use tally_net::terminal::{pass_or_fail, print_json, print_line, progress_bar};
use tally_process::table::Table;

use super::plot;
use crate::lab::{Drawing, Effort, Lab, LabReport, Measurement, Row};

/// A lab keeps the results of all worlds until the end, each with up to a few hundred bytes.
const MAX_WORLDS_OF_ALL_POINTS: usize = 1_000_000;

/// Does something for each number on all cores. The results are in order, so the number of threads changes nothing.
pub(super) fn on_all_cores<T: Send, C: FromParallelIterator<T>>(
    what: &'static str,
    count: usize,
    for_machines: bool,
    run: impl Fn(usize) -> T + Send + Sync,
) -> C {
    let bar = progress_bar(what, count as u64, for_machines);
    let results = (0..count).into_par_iter().map(run).inspect(|_| bar.inc(1)).collect();
    bar.finish_and_clear();
    results
}

/// The options of every lab that compares a measurement with a theory.
#[derive(Clone, Debug, ClapArgs)]
pub struct MeasureArgs {
    /// Seed of all random numbers: the same seed gives the same figures
    #[arg(long, value_name = "S", default_value_t = 1)]
    pub seed: u64,
    /// Simulated worlds for each point [default: enough for a clear answer]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(2..=100_000))]
    pub worlds: Option<u32>,
    #[command(flatten)]
    pub output: OutputArgs,
}

#[derive(Clone, Debug, ClapArgs)]
pub struct OutputArgs {
    /// SVG file for the plot [default: lab-NAME.svg in the current directory]
    #[arg(long, value_name = "FILE")]
    pub plot: Option<PathBuf>,
    /// Do not draw a plot
    #[arg(long, conflicts_with = "plot")]
    pub no_plot: bool,
    /// Print JSON
    #[arg(long)]
    pub json: bool,
}

impl MeasureArgs {
    /// Runs a lab that usually simulates this many worlds for each point.
    pub(super) fn run<L: Lab>(&self, lab: &L, worlds: usize, points: &[L::Point]) -> Result<(), Error> {
        self.output.finish(&self.report(lab, worlds, points)?)
    }

    pub(super) fn report<L: Lab>(&self, lab: &L, worlds: usize, points: &[L::Point]) -> Result<LabReport, Error> {
        self.output.check()?;
        let worlds = self.worlds.map_or(worlds, |worlds| worlds as usize);
        if worlds.saturating_mul(points.len()) > MAX_WORLDS_OF_ALL_POINTS {
            let count = points.len();
            return Err(Error::bad(format!(
                "{worlds} worlds for each of {count} points are too many: a lab runs at most {MAX_WORLDS_OF_ALL_POINTS} in all"
            )));
        }

        let measurement = Measurement { lab, effort: Effort { seed: self.seed, worlds }, points };
        let samples: Vec<L::Sample> =
            on_all_cores("worlds", measurement.runs(), self.output.json, |number| measurement.run(number));
        Ok(measurement.conclude(&samples))
    }
}

impl OutputArgs {
    /// Refuses a file for the plot before the work, and not after it.
    pub(super) fn check(&self) -> Result<(), Error> {
        self.plot.as_deref().map_or(Ok(()), refuse_other_file)
    }

    /// Draws and prints a report. Fails if the lab failed.
    pub(super) fn finish(&self, report: &LabReport) -> Result<(), Error> {
        self.finish_with(report, &[])
    }

    /// The same with lines for people below the tables.
    pub(super) fn finish_with(&self, report: &LabReport, notes: &[String]) -> Result<(), Error> {
        let drawing = match &report.drawing {
            Drawing::Plots(plots) => &plot::draw(plots),
            Drawing::Svg(svg) => svg,
        };
        let print = || if self.json { print_json(&to_json(report)) } else { print_report(report, notes) };
        self.show(&format!("lab-{}.svg", report.lab), drawing, print)?;
        let failure = format!("lab {}: the measurements do not fit the theory", report.lab);
        if report.pass() { Ok(()) } else { Err(Error::new(Kind::Other, failure)) }
    }

    /// Writes a drawing, usually to the file `name`, and prints the results.
    pub(super) fn show(
        &self,
        name: &str,
        drawing: &str,
        print: impl FnOnce() -> Result<(), Error>,
    ) -> Result<(), Error> {
        let path = (!self.no_plot).then(|| self.plot.clone().unwrap_or_else(|| name.into()));
        let drawn = path.as_ref().map_or(Ok(()), |path| {
            refuse_other_file(path)?;
            fs::write(path, drawing).map_err(Error::file("write", path))
        });
        // The results took long, so print them even if the plot cannot be written.
        print()?;
        drawn?;
        path.filter(|_| !self.json).map_or(Ok(()), |path| print_line(&format!("plot: {}", path.display())))
    }
}

/// A plot replaces an older plot, but no other file.
fn refuse_other_file(path: &Path) -> Result<(), Error> {
    // Devices and pipes contain nothing that could be lost.
    if !path.is_file() {
        return Ok(());
    }
    match files::read(path) {
        Ok(content) if content.is_empty() || plot::is_drawing(&content) => Ok(()),
        Err(error) if error.kind() != ErrorKind::FileTooLarge => Err(Error::file("read", path)(error)),
        _ => {
            let message =
                format!("{} exists and is not a plot that `testnet lab` drew; it stays as it is", path.display());
            Err(Error::new(Kind::Other, message)
                .with_hint("name another file with --plot FILE, or draw nothing with --no-plot"))
        }
    }
}

/// The format of `--json`: the last row is the headline, and all rows follow.
pub fn to_json(report: &LabReport) -> Value {
    let named = |(name, value): &(&str, f64)| ((*name).to_owned(), json!(value));
    let result = |row: &Row| {
        let Row { measured, theory, interval, pass, .. } = row;
        json!({ "measured": measured, "theory": theory, "interval": interval, "pass": pass })
    };
    let row = |row: &Row| {
        let mut object = result(row);
        object[report.parameter] = row.name.map_or(json!(row.at), Value::from);
        object.as_object_mut().into_iter().for_each(|object| object.extend(row.more.iter().map(named)));
        object
    };
    let mut object = report.rows.last().map_or_else(|| json!({}), result);
    object.as_object_mut().into_iter().for_each(|object| object.extend(report.figures.iter().map(named)));
    (object["lab"], object["seed"], object["pass"]) = (json!(report.lab), json!(report.seed), json!(report.pass()));
    object["parameter"] = json!(report.parameter);
    object["rows"] = report.rows.iter().map(row).collect();
    object
}

/// The first cell of a row.
fn point_of(row: &Row) -> String {
    row.name.map_or_else(|| number(row.at), str::to_owned)
}

fn print_report(report: &LabReport, notes: &[String]) -> Result<(), Error> {
    print_line(&format!("{}: {}", report.lab, report.quantity))?;
    let heading = [report.parameter, "measured", "95 % interval", "theory", ""];
    let mut table: Vec<Vec<String>> = vec![heading.map(str::to_owned).to_vec()];
    for row in &report.rows {
        let interval = format!("{} … {}", number(row.interval.0), number(row.interval.1));
        let cells =
            [point_of(row), number(row.measured), interval, number(row.theory), pass_or_fail(row.pass).to_owned()];
        table.push(cells.to_vec());
    }
    Table::new(&table).align_right(|_| true).lines().iter().try_for_each(|line| print_line(line))?;
    print_further_figures(report)?;
    report.figures.iter().try_for_each(|(name, value)| print_line(&format!("{name}: {}", number(*value))))?;
    notes.iter().try_for_each(|note| print_line(note))?;
    print_line(&format!("{}: {}", pass_or_fail(report.pass()), report.rule))
}

/// Rows with more figures than this are printed as columns.
const MAX_FIGURES_BESIDE: usize = 6;

fn print_further_figures(report: &LabReport) -> Result<(), Error> {
    let Some(first) = report.rows.first().filter(|row| !row.more.is_empty()) else {
        return Ok(());
    };
    let names = first.more.iter().map(|(name, _)| (*name).to_owned());
    let mut table: Vec<Vec<String>> = vec![std::iter::once(report.parameter.to_owned()).chain(names).collect()];
    for row in &report.rows {
        let figures = row.more.iter().map(|(_, value)| number(*value));
        table.push(std::iter::once(point_of(row)).chain(figures).collect());
    }
    if first.more.len() > MAX_FIGURES_BESIDE {
        table = transposed(&table);
    }
    print_line("")?;
    Table::new(&table).align_right(|_| true).lines().iter().try_for_each(|line| print_line(line))?;
    print_line("")
}

pub fn transposed(table: &[Vec<String>]) -> Vec<Vec<String>> {
    let columns = 0..table.first().map_or(0, Vec::len);
    columns.map(|column| table.iter().filter_map(|row| row.get(column).cloned()).collect()).collect()
}

/// Four significant digits.
pub fn number(value: f64) -> String {
    if value == f64::INFINITY {
        return "∞".to_owned();
    }
    let digits = if value == 0.0 || value.fract() == 0.0 {
        0
    } else {
        match value.abs() {
            large if large >= 1_000.0 => 0,
            large if large >= 100.0 => 1,
            large if large >= 10.0 => 2,
            large if large >= 1.0 => 3,
            small if small >= 0.001 => 4,
            _ => 7,
        }
    };
    format!("{value:.digits$}")
}
