//! Measures what a testnet costs as it grows old, and while it is idle. Needs Linux.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, ExitCode, Stdio};
use std::time::Duration;
use std::{fs, thread};

use clap::Parser;
use serde_json::Value;
use tally_benches::aged;
use tally_benches::tools::{Failure, Usage, bytes_on_disk, copy_directory, exit_code, median};

/// Memory, disk space, and the processor time of everyday commands on testnets of several ages. The time includes the
/// node and `testnet up`.
#[derive(Parser)]
struct Args {
    /// The program to measure; with several, each gets its own columns
    #[arg(default_value = "target/debug/tally")]
    tally: Vec<PathBuf>,
    /// The lengths of the chains
    #[arg(long, value_delimiter = ',', default_value = "1000,30000,300000")]
    blocks: Vec<u32>,
    /// Keeps the old networks for the next run
    #[arg(long, default_value = "target/aged")]
    cache_dir: PathBuf,
    /// Runs of each command, of which the median counts
    #[arg(long, default_value_t = 5)]
    rounds: u32,
    /// Measure an idle default network instead, for this long
    #[arg(long, value_name = "SECONDS")]
    idle: Option<u64>,
}

/// `coins merge` signs every coin, so it is left out on longer chains.
const MAX_BLOCKS_TO_MERGE: u32 = 30_000;

/// The clock of /proc has steps of 10 ms, so several blocks are measured together.
const BLOCKS_WITH_PAGE: u32 = 10;

type Figures = BTreeMap<&'static str, f64>;

fn main() -> ExitCode {
    exit_code(compare(&Args::parse()))
}

fn compare(args: &Args) -> Result<(), Failure> {
    let mut columns = Vec::new();
    for tally in &args.tally {
        if let Some(seconds) = args.idle {
            println!("column {}: {}", columns.len() + 1, tally.display());
            columns.push(measure_idle(tally, seconds)?);
            continue;
        }
        for blocks in &args.blocks {
            println!("column {}: {}, {blocks} blocks, processor seconds", columns.len() + 1, tally.display());
            columns.push(measure_commands(args, tally, *blocks)?);
        }
    }

    for (name, first) in columns.first().into_iter().flatten() {
        let cell = |column: &Figures| column.get(name).map(|value| format!("{value:.3} ({:.2} x)", value / first));
        let cells: String = columns.iter().map(|column| format!("{:>20}", cell(column).unwrap_or_default())).collect();
        println!("{name:36}{cells}");
    }
    Ok(())
}

fn measure_commands(args: &Args, tally: &Path, blocks: u32) -> Result<Figures, Failure> {
    let scratch = tempfile::tempdir()?;
    let cached = args.cache_dir.join(blocks.to_string());
    if !cached.exists() {
        fs::create_dir_all(&args.cache_dir)?;
        let unfinished = tempfile::tempdir_in(&args.cache_dir)?;
        aged::make(tally, unfinished.path(), blocks)?;
        fs::rename(unfinished.keep(), &cached)?;
    }
    copy_directory(&cached, scratch.path())?;
    let net = Network::start(tally, scratch.path(), "--hashrate 0")?;
    net.wait_until_quiet();

    let mut figures = Figures::new();
    let node = net.pids.get(1).and_then(|pid| Usage::of(*pid)).ok_or("the node has ended")?;
    figures.insert("MB of the node's memory", node.resident_mb);
    figures.insert("MB on disk", bytes_on_disk(scratch.path())? as f64 / 1e6);

    figures.insert("miners' first scan", net.cost("wallet -w miner balance")?);
    for (name, words) in [
        ("miners' balance after a block", "wallet -w miner balance"),
        ("testnet person", "testnet person guest#"),
        ("testnet pay", "testnet pay 1"),
        ("Alice's send", "wallet -w alice send bob 2.# --yes"),
        ("show", "show"),
    ] {
        let mut costs = Vec::new();
        for round in 0..args.rounds {
            net.cost("testnet mine")?;
            costs.push(net.cost(&words.replace('#', &round.to_string()))?);
        }
        figures.insert(name, median(costs).unwrap_or_default());
    }

    net.open_page()?;
    net.wait_until_quiet();
    let before = net.seconds();
    for _ in 0..BLOCKS_WITH_PAGE {
        net.cost("testnet mine")?;
        net.wait_until_quiet();
    }
    figures.insert("a block with the page open", (net.seconds() - before) / f64::from(BLOCKS_WITH_PAGE));

    if blocks <= MAX_BLOCKS_TO_MERGE {
        figures.insert("miners' coins merge", net.cost("wallet -w miner coins merge --yes")?);
    }
    Ok(figures)
}

/// Hashing is not idle work, so this network has a hundredth of the usual hash rate. Its blocks come as often.
fn measure_idle(tally: &Path, seconds: u64) -> Result<Figures, Failure> {
    let scratch = tempfile::tempdir()?;
    let net = Network::start(tally, scratch.path(), "--hashrate 4k")?;
    let counters = || {
        let written = net.pids.iter().map(|pid| counter(Path::new(&format!("/proc/{pid}/io")), "write_bytes:"));
        let threads = net.pids.iter().flat_map(|pid| fs::read_dir(format!("/proc/{pid}/task"))).flatten().flatten();
        let wake_ups = threads.map(|thread| counter(&thread.path().join("status"), "voluntary_ctxt_switches:"));
        Figures::from([
            ("percent of a core", 100.0 * net.seconds()),
            ("wake-ups a second", wake_ups.sum()),
            ("MB written a day", written.sum::<f64>() * 86_400.0 / 1e6),
        ])
    };

    thread::sleep(Duration::from_secs(15));
    let before = counters();
    thread::sleep(Duration::from_secs(seconds));
    Ok(counters().into_iter().map(|(name, after)| (name, (after - before[name]) / seconds as f64)).collect())
}

/// The number after a name in a file of /proc; 0 if its thread has ended.
fn counter(file: &Path, name: &str) -> f64 {
    let text = fs::read_to_string(file).unwrap_or_default();
    text.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok()).unwrap_or(0.0)
}

/// A running testnet. Dropping it stops it.
struct Network<'a> {
    tally: &'a Path,
    dir: &'a Path,
    up: Child,
    /// `up` and the nodes.
    pids: Vec<u32>,
}

impl<'a> Network<'a> {
    fn start(tally: &'a Path, dir: &'a Path, options: &str) -> Result<Network<'a>, Failure> {
        let mut command = aged::command(tally, dir, &format!("testnet up --json --until-eof {options}"));
        let up = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
        let mut net = Network { tally, dir, pids: vec![up.id()], up };

        let line = net.up.stdout.as_mut().and_then(|output| BufReader::new(output).lines().next());
        let report: Value = serde_json::from_str(&line.ok_or_else(|| format!("{command:?} failed"))??)?;
        let nodes = report["nodes"].as_array().into_iter().flatten();
        net.pids.extend(nodes.filter_map(|node| u32::try_from(node["pid"].as_u64()?).ok()));
        Ok(net)
    }

    /// The processor time of the network, and of all commands that have ended.
    fn seconds(&self) -> f64 {
        let network = self.pids.iter().filter_map(|pid| Usage::of(*pid)).map(|used| used.cpu_s + used.children_cpu_s);
        network.sum::<f64>() + Usage::own().children_cpu_s
    }

    fn cost(&self, words: &str) -> Result<f64, Failure> {
        let before = self.seconds();
        aged::run(self.tally, self.dir, words)?;
        Ok(self.seconds() - before)
    }

    /// Waits for a second in which the network takes less than a tenth of a core.
    fn wait_until_quiet(&self) {
        loop {
            let before = self.seconds();
            thread::sleep(Duration::from_secs(1));
            if self.seconds() - before < 0.1 {
                return;
            }
        }
    }

    /// Reads the control room's events, as a page does, until the network stops.
    fn open_page(&self) -> Result<(), Failure> {
        let control: Value = serde_json::from_slice(&fs::read(self.dir.join("control.json"))?)?;
        let url = format!("{}/api/events", control["web"].as_str().ok_or("the network has no control room")?);
        let mut events = ureq::get(url).config().proxy(None).build().call()?.into_body().into_reader();
        thread::spawn(move || io::copy(&mut events, &mut io::sink()));
        Ok(())
    }
}

impl Drop for Network<'_> {
    fn drop(&mut self) {
        // This closes its standard input first, which stops it.
        let _ = self.up.wait();
    }
}
