//! `miner bench`: measures the kernels, each with each number of threads. They run in short turns, so that other programs
//! slow down all of them alike. Both wall time and CPU time are measured, because only CPU time is fair on a busy machine.

mod block_times;
mod quota;

use std::io::{self, IsTerminal};
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_kernels::{BIP_320_MASK, CoinbaseWork, Engine, EngineConfig, Job, Kernel, Report, kernel};
use tally_present::drawing;
use tally_present::human::{HashRate, counted};
use tally_primitives::pow::Target;
use tally_process::system::process_cpu_seconds;
use tally_process::table::Table;
use tally_process::{lines, signs};

use self::block_times::{BlockTimes, request_testnet_target};
use self::quota::cpu_quota;
use super::args::BenchArgs;
use super::print;
use crate::error::MinerError;

pub(super) fn bench(args: &BenchArgs) -> Result<(), MinerError> {
    let show = |line: &str| {
        lines::draw_progress(signs::shown(line));
    };

    // The testnet has until the end of the measurement to answer.
    let testnet_target = request_testnet_target();
    let mut run = measure(args, show)?;
    run.testnet_target = testnet_target.try_recv().ok();
    show("");

    if args.json {
        return print(&json_lines(&run, args.limit));
    }
    let layout = match (io::stdout().is_terminal(), args.details) {
        (true, false) => Layout::Summary,
        (true, true) => Layout::Details,
        (false, _) => Layout::Pipe,
    };
    print(&signs::shown(&report(&run, args.limit, layout)))
}

fn chosen_kernels(args: &BenchArgs) -> Result<Vec<&'static dyn Kernel>, MinerError> {
    if args.kernel.is_empty() {
        return Ok(kernel::all().iter().copied().filter(|kernel| kernel.is_available()).collect());
    }
    let mut kernels: Vec<&'static dyn Kernel> = Vec::new();
    for kernel in args.kernel.iter().copied() {
        if !kernel.is_available() {
            return Err(MinerError::KernelUnavailable { kernel: kernel.name() });
        }
        if kernels.iter().all(|other| other.name() != kernel.name()) {
            kernels.push(kernel);
        }
    }
    Ok(kernels)
}

fn thread_counts(args: &BenchArgs) -> Vec<usize> {
    let mut counts: Vec<usize> = args.threads.iter().map(|threads| usize::from(*threads)).collect();
    if counts.is_empty() {
        counts = vec![1, EngineConfig::default().threads];
    }
    counts.sort_unstable();
    counts.dedup();
    counts
}

/// The time for all kernels together, unless the user names a time for each.
const USUAL_TIME: Duration = Duration::from_secs(8);

/// Each kernel gets this many turns, if there is no limit.
const TURNS: u32 = 10;

/// The time in which a thread finds the size of its batches. It is not measured.
const WARM_UP: Duration = Duration::from_millis(50);

/// The beginning of each turn, in which the last contender's threads stop and the next ones start. It is not measured.
const LEAD: Duration = Duration::from_millis(5);

/// The machine counts as busy if the threads get less than this share of their cores' time.
const BUSY_BELOW: f64 = 0.8;

fn measure(args: &BenchArgs, show_progress: impl Fn(&str)) -> Result<Run, MinerError> {
    let kernels = chosen_kernels(args)?;
    let mut contenders = Vec::new();
    for threads in thread_counts(args) {
        for kernel in &kernels {
            let mut contender = Contender::new(*kernel, threads, args)?;
            let fresh = contender.measured.clone();
            contender.take_turn(WARM_UP);
            contender.measured = fresh;
            contenders.push(contender);
        }
    }
    // The engine keeps a limit over seconds, so with one there is a single long turn.
    let turns = if args.limit.is_some() { 1 } else { TURNS };
    let count = u32::try_from(contenders.len()).unwrap_or(u32::MAX);
    let (turn, all) = (args.seconds.unwrap_or(USUAL_TIME / count) / turns, count * turns);
    let mut clocks = Vec::new();
    for (done, contender) in (0..all).zip((0..contenders.len()).cycle()) {
        let (share, left) = (f64::from(done) / f64::from(all), (turn + 2 * LEAD) * (all - done));
        show_progress(&format!(
            "Measuring the hash rate  {:░<24}  {} s left",
            drawing::bar(share, 24),
            left.as_secs() + 1
        ));
        clocks.push(clock());
        contenders[contender].take_turn(turn);
    }
    clocks.sort_by(f64::total_cmp);
    let clock = clocks.get(clocks.len() / 2).copied().unwrap_or(f64::NAN);
    let rows = contenders.into_iter().map(|contender| contender.measured).collect();
    Ok(Run { rows, clock, testnet_target: None })
}

#[derive(Clone, Debug)]
struct Run {
    rows: Vec<Measured>,
    /// The processor's clock during the run, in hertz.
    clock: f64,
    /// The target of the local testnet's next block, if a node has reported it.
    testnet_target: Option<Target>,
}

impl Run {
    fn block_times(&self, row: &Measured) -> Option<BlockTimes> {
        BlockTimes::at(row.mhs() * 1e6, self.testnet_target)
    }
}

/// An engine that hashes only in its turn.
struct Contender {
    engine: Engine,
    measured: Measured,
}

impl Contender {
    fn new(kernel: &'static dyn Kernel, threads: usize, args: &BenchArgs) -> Result<Contender, MinerError> {
        let config = EngineConfig {
            threads,
            kernel,
            pin: args.pin,
            // With low priority, other programs would change the result.
            low_priority: false,
            limit_hashes_per_second: args.limit,
            ..EngineConfig::default()
        };
        let (engine, _nobody_finds) = Engine::start(config)?;
        engine.pause();
        let version_mask = args.versions.unwrap_or(BIP_320_MASK);
        let work = CoinbaseWork {
            header: [0x5a; 80],
            version_mask,
            // No hash is zero.
            target: [0; 32],
            coinbase_prefix: Vec::new(),
            coinbase_suffix: Vec::new(),
            extra_nonce_size: 8,
            branch: Vec::new(),
        };
        engine.set_job(Some(Job { id: 0, report: Report::Every, work: Arc::new(work) }));
        let versions = together(kernel, version_mask);
        let cycles_at_least = kernel.cycles_at_least(versions);
        let (kernel, cpu_seconds) = (kernel.name(), Some(0.0));
        let cores = threads.min(EngineConfig::default().threads);
        let quota = cpu_quota().filter(|quota| *quota < threads as f64);
        let measured =
            Measured { kernel, threads, cores, quota, versions, cpu_seconds, cycles_at_least, ..Measured::default() };
        Ok(Contender { engine, measured })
    }

    fn take_turn(&mut self, time: Duration) {
        let at_rest = (process_cpu_seconds(), self.engine.hashes());
        self.engine.resume();
        std::thread::sleep(LEAD);
        let before = self.engine.hashes();
        let began = Instant::now();
        std::thread::sleep(time);
        // Hashes are counted in batches. Both ends are off by half a batch on average, so the errors cancel out.
        self.measured.hashes += self.engine.hashes() - before;
        self.measured.seconds += began.elapsed().as_secs_f64();
        self.engine.pause();
        // The system knows the exact CPU time of a thread only when the thread sleeps. So wait until all do.
        std::thread::sleep(LEAD);
        self.measured.cpu_hashes += self.engine.hashes() - at_rest.1;
        let spent = process_cpu_seconds().zip(at_rest.0).map(|(after, before)| after - before);
        self.measured.cpu_seconds = self.measured.cpu_seconds.zip(spent).map(|(sum, spent)| sum + spent);
    }
}

/// How many versions the engine tries together: a power of two that the kernel prefers and the mask allows.
fn together(kernel: &dyn Kernel, version_mask: u32) -> usize {
    let most = 1_usize << version_mask.count_ones().min(16);
    1 << kernel.versions().min(most).max(1).ilog2()
}

/// The processor's clock in hertz. The best of a few tries counts, because other programs can only slow it down.
fn clock() -> f64 {
    const CYCLES: u32 = 400_000;
    let seconds = (0..5)
        .map(|_| {
            let began = Instant::now();
            kernel::spend_cycles(CYCLES);
            began.elapsed().as_secs_f64()
        })
        .fold(f64::INFINITY, f64::min);
    f64::from(CYCLES) / seconds
}

#[derive(Clone, Debug, Default, PartialEq)]
struct Measured {
    kernel: &'static str,
    threads: usize,
    /// How many of the threads can run at the same time.
    cores: usize,
    /// How many cores' time the system allows, if the threads could use more.
    quota: Option<f64>,
    /// How many versions of a header were tried together.
    versions: usize,
    hashes: u64,
    seconds: f64,
    /// Hashes within `cpu_seconds`, which includes the beginning and end of each turn.
    cpu_hashes: u64,
    /// CPU time of all threads together; `None` if the system does not report it.
    cpu_seconds: Option<f64>,
    /// The fewest cycles that a hash can take on this processor, if that is known.
    cycles_at_least: Option<f64>,
}

impl Measured {
    fn mhs(&self) -> f64 {
        self.hashes as f64 / self.seconds / 1e6
    }

    /// The hash rate for each thread, or for each core if there are fewer cores.
    fn mhs_per_core(&self) -> f64 {
        self.mhs() / self.cores as f64
    }

    fn mhs_per_cpu_second(&self) -> Option<f64> {
        self.cpu_seconds.filter(|seconds| *seconds > 0.0).map(|seconds| self.cpu_hashes as f64 / seconds / 1e6)
    }

    /// The hash rate with all the time that it may use, if it got clearly less. Under a limit, threads rest on purpose.
    fn mhs_if_idle(&self, limit: Option<f64>) -> Option<f64> {
        let allowed = self.quota.unwrap_or(f64::INFINITY).min(self.cores as f64);
        let idle = self.mhs_per_cpu_second()? * allowed;
        (limit.is_none() && self.mhs() < BUSY_BELOW * idle).then_some(idle)
    }

    /// How many cycles a hash takes on a processor with this clock, in hertz.
    fn cycles_per_hash(&self, clock: f64) -> Option<f64> {
        self.mhs_per_cpu_second().map(|rate| clock / rate / 1e6)
    }

    /// How far the hash rate is above the limit, as a fraction; negative if it is below.
    fn over_limit(&self, limit: f64) -> f64 {
        self.mhs() * 1e6 / limit - 1.0
    }

    /// The hash rate as a fraction of the best that the processor could do at this clock.
    fn share_of_bound(&self, clock: f64) -> Option<f64> {
        self.cycles_at_least.zip(self.cycles_per_hash(clock)).map(|(bound, cycles)| bound / cycles)
    }
}

/// How many times as fast a kernel is as `scalar` with as many threads, by CPU time if it is known.
fn ratio_to_scalar(row: &Measured, all: &[Measured]) -> Option<f64> {
    let scalar = all.iter().find(|other| other.kernel == kernel::PORTABLE && other.threads == row.threads)?;
    match (row.mhs_per_cpu_second(), scalar.mhs_per_cpu_second()) {
        (Some(row), Some(scalar)) => Some(row / scalar),
        _ => Some(row.mhs() / scalar.mhs()),
    }
}

fn json_lines(run: &Run, limit: Option<f64>) -> String {
    let mut text = String::new();
    for row in &run.rows {
        let object = json!({
            "kernel": row.kernel, "threads": row.threads, "versions": row.versions, "hashes": row.hashes,
            "seconds": row.seconds, "mhs": row.mhs(), "mhs_per_core": row.mhs_per_core(),
            "cpu_seconds": row.cpu_seconds, "mhs_per_cpu_second": row.mhs_per_cpu_second(),
            "ratio_to_scalar": ratio_to_scalar(row, &run.rows), "clock_ghz": run.clock / 1e9,
            "cycles_per_hash": row.cycles_per_hash(run.clock), "share_of_bound": row.share_of_bound(run.clock),
            "limit": limit, "over_limit": limit.map(|limit| row.over_limit(limit)),
            "mhs_if_idle": row.mhs_if_idle(limit), "seconds_to_block": run.block_times(row),
        });
        text.push_str(&object.to_string());
        text.push('\n');
    }
    text
}

/// The width of a usual terminal.
const TERMINAL_COLUMNS: usize = 80;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Layout {
    /// For a terminal, without the table.
    Summary,
    /// For a terminal, with a table that fits it.
    Details,
    /// With the whole table, because a script may read it.
    Pipe,
}

/// The best hash rate, a bar for each kernel with that many threads, the time to a block, and the table.
fn report(run: &Run, limit: Option<f64>, layout: Layout) -> String {
    let mut rows: Vec<&Measured> = run.rows.iter().collect();
    rows.sort_by(|a, b| b.threads.cmp(&a.threads).then(b.mhs().total_cmp(&a.mhs())));
    let Some(best) = rows.iter().max_by(|a, b| a.mhs().total_cmp(&b.mhs())) else { return String::new() };
    let figure = match best.mhs() {
        mhs if mhs >= 1.0 => format!("{mhs:.1} million hashes a second (MH/s)"),
        mhs => format!("{:.0} hashes a second (H/s)", mhs * 1e6),
    };
    let mut lines = vec![format!("{figure}, with {} on {}", best.kernel, counted(best.threads, "thread"))];
    lines.extend(best.quota.filter(|_| limit.is_none()).map(quota_warning));
    lines.extend(busy_warning(run, best, limit));
    lines.push(String::new());

    let rivals: Vec<_> = rows.iter().filter(|row| row.threads == best.threads).collect();
    if rivals.len() > 1 && limit.is_none() {
        let bar = |row: &Measured| drawing::bar(row.mhs() / best.mhs(), 40);
        lines.extend(rivals.iter().map(|row| format!("  {:<7} {:>6.1}  {}", row.kernel, row.mhs(), bar(row))));
        lines.push(String::new());
    }

    if let Some(times) = run.block_times(best) {
        let finder = if limit.is_some() { "this hash rate" } else { "this processor" };
        lines.push(format!("On average, {finder} alone would find a block"));
        lines.extend(times.lines());
        lines.push(String::new());
    }

    if layout != Layout::Summary {
        lines.extend(table(run, &rows, layout));
        lines.push(String::new());
    }

    for (row, limit) in rows.iter().filter_map(|row| Some((row, limit?))) {
        let rate = HashRate::new(row.mhs() * 1e6);
        let over = 100.0 * row.over_limit(limit);
        lines.push(format!(
            "{} on {} under the limit: {rate}, {over:+.2} %",
            row.kernel,
            counted(row.threads, "thread")
        ));
    }

    lines.push(if layout == Layout::Summary {
        "Add --details for a table of all measurements.".to_owned()
    } else {
        format!("Clock: {:.2} GHz, by a chain of dependent operations", run.clock / 1e9)
    });
    lines.join("\n") + "\n"
}

fn quota_warning(quota: f64) -> String {
    format!("warning: a CPU quota, as in a container, allows only {:.0} % of one core.", 100.0 * quota)
}

/// Says what an idle machine would reach, if that is clearly more than the best row. Another row may be the best then.
fn busy_warning(run: &Run, best: &Measured, limit: Option<f64>) -> Option<String> {
    let estimates = run.rows.iter().filter_map(|row| Some((row, row.mhs_if_idle(limit)?)));
    let (row, idle) = estimates.max_by(|(_, a), (_, b)| a.total_cmp(b))?;
    if best.mhs() >= BUSY_BELOW * idle {
        return None;
    }

    let percent = 100.0 * row.mhs() / idle;
    Some(format!(
        "warning: the machine is busy: {} on {} got {percent:.0} % of the CPU time.\n\
         An idle machine would reach about {idle:.1} MH/s.",
        row.kernel,
        counted(row.threads, "thread")
    ))
}

/// A line for each row, below the number of its threads. A column without any value is left out.
fn table(run: &Run, rows: &[&Measured], layout: Layout) -> Vec<String> {
    let digits = |value: Option<f64>, digits: usize| value.map(|value| format!("{value:.digits$}"));
    let column = |title: [&str; 2], cell: &dyn Fn(&Measured) -> Option<String>| {
        let has_values = rows.iter().any(|row| cell(row).is_some());
        let cells = rows.iter().map(|row| cell(row).unwrap_or_else(|| "-".to_owned()));
        has_values.then(|| title.map(str::to_owned).into_iter().chain(cells).collect::<Vec<_>>())
    };
    let mut columns: Vec<Vec<String>> = [
        column(["", "MH/s"], &|row| digits(Some(row.mhs()), 3)),
        column(["MH/s", "/core"], &|row| digits(Some(row.mhs_per_core()), 3)),
        column(["MH/CPU-", "second"], &|row| digits(row.mhs_per_cpu_second(), 3)),
        column(["×", "scalar"], &|row| digits(ratio_to_scalar(row, &run.rows), 3)),
        column(["cycles", "/hash"], &|row| digits(row.cycles_per_hash(run.clock), 1)),
        column(["of", "bound"], &|row| row.share_of_bound(run.clock).map(|share| format!("{:.0} %", 100.0 * share))),
        column(["", "versions"], &|row| Some(row.versions.to_string())),
        column(["", "hashes"], &|row| Some(row.hashes.to_string())),
        column(["", "seconds"], &|row| digits(Some(row.seconds), 2)),
    ]
    .into_iter()
    .flatten()
    .collect();

    // Many cores make the numbers long. The count of hashes is the longest, and follows from MH/s and seconds.
    if layout == Layout::Details && align(rows, &columns).width() > TERMINAL_COLUMNS {
        columns.retain(|cells| cells[1] != "hashes");
    }

    let mut body = align(rows, &columns).lines().into_iter();
    let mut lines: Vec<String> = body.by_ref().take(2).collect();
    for same_threads in rows.chunk_by(|one, next| one.threads == next.threads) {
        lines.push(counted(same_threads[0].threads, "thread"));
        lines.extend(body.by_ref().take(same_threads.len()));
    }
    lines
}

/// Puts the kernels' names before the columns, each of which begins with the two lines of its heading.
fn align(rows: &[&Measured], columns: &[Vec<String>]) -> Table {
    let kernels = ["", ""].into_iter().chain(rows.iter().map(|row| row.kernel));
    let cells = kernels.enumerate().map(|(index, kernel)| {
        let values = columns.iter().map(|cells| cells[index].clone());
        // Kernels get the same room as in the bars.
        [format!("  {kernel:<7}")].into_iter().chain(values).collect::<Vec<_>>()
    });
    Table::new(cells).align_right(|column| column > 0).with_gap(1)
}

#[cfg(test)]
mod tests;
