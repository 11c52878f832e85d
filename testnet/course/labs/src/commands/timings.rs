//! `testnet timings`: what takes how long on this machine, from a read in memory to a block that crosses three nodes.

use std::fs::{self, File};
use std::hint::black_box;
use std::io::Write;
use std::net::TcpStream;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use clap::Args as ClapArgs;
use serde::Serialize;
use tally_examiner::chain::Chain;
use tally_examiner::peer::{Peer, Silence};
use tally_net::files::{Error, TemporaryDir};
use tally_net::network::Programs;
use tally_net::terminal::{Colours, print_json, print_line};
use tally_primitives::hash::{SigHash, sha256d};
use tally_primitives::params::Params;
use tally_primitives::random::Random;
use tally_process::table::Table;
use tally_sim::testing;
use tally_testnet_core::words::whole;

use super::measure::OutputArgs;
use super::plot::{self, Bar, COLOURS, GREY};
use super::real::{LIMIT, RealNode, catch_ctrl_c, go_on, node_failed};

#[derive(Clone, Debug, ClapArgs)]
#[command(
    mut_arg("plot", |plot| plot.help("SVG file for the picture [default: timings.svg in the current directory]")),
    after_help = "\
Examples:
  testnet timings
  testnet timings --disk /media/stick --json     time the synced write on another disk

It starts three nodes of its own, and needs no running network."
)]
pub struct TimingsArgs {
    /// A directory on the disk whose synced writes are timed [default: the current one]
    #[arg(long, value_name = "DIR", default_value = ".", hide_default_value = true)]
    pub disk: PathBuf,
    #[command(flatten)]
    pub output: OutputArgs,
}

/// Seconds. The first four are from "Numbers everyone should know" (J. Dean, 2009).
const KNOWN: [(&str, f64); 5] = [
    ("a read from the processor's cache", 0.5e-9),
    ("a round trip in a data centre", 0.5e-3),
    ("a hard disk moves its head", 10e-3),
    ("a round trip from Europe to California", 0.15),
    ("Bitcoin finds a block", 600.0),
];

/// The scale begins and ends at these powers of ten of a second.
const SCALE: (f64, f64) = (-10.0, 3.0);

/// Each figure is the median of this many rounds, so that a busy moment does not count.
const ROUNDS: usize = 21;

/// More than the caches of most processors hold: 128 MiB.
const CELLS: u32 = 1 << 25;

#[derive(Serialize)]
struct Timing {
    what: &'static str,
    seconds: f64,
    /// False for a well-known figure.
    measured: bool,
}

pub fn run(args: &TimingsArgs) -> Result<(), Error> {
    args.output.check()?;
    let program = Programs::find()?.node;
    catch_ctrl_c()?;
    let mut measured = vec![("a synced write", time_synced_write(args)?)];
    measured.extend(time_processor());
    let dir = TemporaryDir::new("timings", false)?;
    let mut line: Vec<RealNode> = Vec::new();
    for name in ["first", "second", "third"] {
        line.push(RealNode::start_sound(&program, &dir.path().join(name), line.last().map(|node| node.listen))?);
    }
    measured.push(("a round trip to a peer on this machine", time_ping(&line[0])?));
    measured.push(("a block through three nodes here", time_block(&line[0], &line[2])?));

    let timing = |measured| move |(what, seconds)| Timing { what, seconds, measured };
    let mut all: Vec<Timing> = measured.into_iter().map(timing(true)).chain(KNOWN.map(timing(false))).collect();
    all.sort_by(|one, other| one.seconds.total_cmp(&other.seconds));
    args.output.show("timings.svg", &draw(&all), || if args.output.json { print_json(&all) } else { print(&all) })
}

/// The median time of some rounds, in seconds.
fn median_seconds<E>(mut round: impl FnMut() -> Result<(), E>) -> Result<f64, E> {
    let mut times = [0.0; ROUNDS];
    for time in &mut times {
        let start = Instant::now();
        round()?;
        *time = start.elapsed().as_secs_f64();
    }
    times.sort_by(f64::total_cmp);
    Ok(times[ROUNDS / 2])
}

/// The time of work that is too short for the clock, and is repeated in each round.
pub(super) fn seconds_each<T>(repeats: u32, mut work: impl FnMut() -> T) -> f64 {
    let Ok(seconds) = median_seconds(|| {
        (0..repeats).for_each(|_| drop(black_box(work())));
        Ok::<(), std::convert::Infallible>(())
    });
    seconds / f64::from(repeats)
}

fn time_processor() -> [(&'static str, f64); 4] {
    let (key, message) = (testing::rich_key(), SigHash::from_bytes([7; 32]));
    let (public, signature) = (key.public_key(), key.sign(&message));
    [
        ("a read from main memory", time_memory()),
        ("the hash of a header", seconds_each(1_000, || sha256d(black_box(&[0; 80])))),
        ("making a signature", seconds_each(20, || key.sign(black_box(&message)))),
        ("checking a signature", seconds_each(20, || public.verify(black_box(&message), &signature))),
    ]
}

/// Reads cells that each name the next one. So the processor cannot fetch one before it has the last.
fn time_memory() -> f64 {
    const READS: usize = 10_000;
    let (mut cells, mut random) = (vec![1_u32; CELLS as usize], Random::new(1));
    // A cell of its own for each read, or a cache would have it from the last time.
    let lines = u32::try_from(ROUNDS * READS).unwrap_or(CELLS);
    let mut order: Vec<u32> = (0..lines).map(|line| line * (CELLS / lines)).collect();
    (1..order.len()).rev().for_each(|last| order.swap(last, random.index(last + 1)));
    order.windows(2).for_each(|pair| cells[pair[0] as usize] = pair[1]);
    // Writing has brought these cells into the caches. As many other bytes push them out again.
    black_box(black_box(&cells).clone());
    let (cells, mut next) = (&cells[..], order[0]);
    let round = || {
        let mut left = READS;
        while left > 0 {
            (next, left) = (cells[next as usize], left - 1);
        }
        next
    };
    seconds_each(1, round) / READS as f64
}

/// Appends 4 KiB to a file, and waits until the disk says that a power cut would not lose them.
fn time_synced_write(args: &TimingsArgs) -> Result<f64, Error> {
    let path = args.disk.join(format!(".tally-timings-{}", std::process::id()));
    let mut file = File::create_new(&path).map_err(Error::named_file("write in", &args.disk))?;
    let seconds = median_seconds(|| file.write_all(&[7; 4_096]).and_then(|()| file.sync_data()));
    drop(file);
    let removed = fs::remove_file(&path).map_err(Error::file("remove", &path));
    let seconds = seconds.map_err(Error::file("write in", &args.disk))?;
    removed.map(|()| seconds)
}

/// A `Ping` of the peer protocol, and its `Pong`.
fn time_ping(node: &RealNode) -> Result<f64, Error> {
    let chain = Chain::new(Arc::new(Params::devnet()), 0);
    let peer = TcpStream::connect(node.listen).and_then(|stream| Peer::new(stream, &chain, LIMIT));
    let mut peer = peer.map_err(|error| node_failed("takes no call", &error.to_string()))?;
    let silent = |Silence(instead)| node_failed("does not answer", &instead);
    peer.shake_hands().map_err(silent)?;
    let seconds = median_seconds(|| peer.settle()).map_err(silent)?;
    peer.hung.as_ref().map_or(Ok(seconds), |reason| Err(node_failed("hangs up", reason)))
}

/// From the order to mine an empty block until the last node has it. Devnet's work is two hashes.
fn time_block(first: &RealNode, last: &RealNode) -> Result<f64, Error> {
    // The nodes may still be connecting.
    first.mine()?;
    last.catch_up_with(first)?;
    let (mut height, start) = (last.height()?.get(), Instant::now());
    median_seconds(|| {
        first.mine()?;
        height += 1;
        while last.height()?.get() < height {
            go_on()?;
            if start.elapsed() > LIMIT {
                return Err(node_failed("does not get the block", &format!("waited {} s", LIMIT.as_secs())));
            }
        }
        Ok(())
    })
}

/// The place of a time on the logarithmic scale, from 0 to 1.
pub fn place_of(seconds: f64) -> f64 {
    (seconds.log10() - SCALE.0) / (SCALE.1 - SCALE.0)
}

/// A time with two significant digits at least, in the first of these units that is not too large.
fn in_units(seconds: f64, units: &[(f64, &str)]) -> String {
    let smallest = units[units.len() - 1];
    let (size, unit) = units.iter().copied().find(|(size, _)| seconds >= *size).unwrap_or(smallest);
    let number = seconds / size;
    format!("{number:.*} {unit}", usize::from(number < 9.95))
}

pub fn short(seconds: f64) -> String {
    in_units(seconds, &[(1.0, "s"), (1e-3, "ms"), (1e-6, "µs"), (1e-9, "ns")])
}

/// The same time in a world that is a billion times slower.
pub fn slowed(seconds: f64) -> String {
    let day = 86_400.0;
    in_units(
        seconds * 1e9,
        &[(365.25 * day, "years"), (day, "days"), (3_600.0, "hours"), (60.0, "minutes"), (1.0, "seconds")],
    )
}

fn print(all: &[Timing]) -> Result<(), Error> {
    let mut table = vec![["", "takes", "if 1 ns were 1 s", "two marks are a factor of 10"].map(str::to_owned)];
    for Timing { what, seconds, measured } in all {
        let marks = whole((place_of(*seconds) * 2.0 * (SCALE.1 - SCALE.0)).round());
        table.push([
            (*what).to_owned(),
            short(*seconds),
            slowed(*seconds),
            if *measured { "█" } else { "░" }.repeat(marks),
        ]);
    }
    let table = Table::new(&table).align_right(|column| column == 1 || column == 2);
    table.lines().iter().try_for_each(|line| print_line(line))?;
    print_line(&Colours::of_stdout().faint("█ measured on this machine   ░ a figure to know"))
}

fn draw(all: &[Timing]) -> String {
    let bar = |timing: &Timing| Bar {
        name: timing.what.to_owned(),
        length: place_of(timing.seconds),
        label: short(timing.seconds),
        colour: if timing.measured { COLOURS[0] } else { GREY },
    };
    let marks = [(1e-9, "1 ns"), (1e-6, "1 µs"), (1e-3, "1 ms"), (1.0, "1 s"), (1e3, "1,000 s")];
    let title = "What takes how long: measured on this machine (blue), and figures to know (grey)";
    plot::draw_bars(
        title,
        &all.iter().map(bar).collect::<Vec<_>>(),
        &marks.map(|(seconds, text)| (place_of(seconds), text)),
    )
}
