//! Measures a class: hundreds of phones join within a minute, as real nodes over the same WebSocket that browsers use, and blocks spread among them. All of it
//! runs on this machine, so the phones take most of the processor time.

use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Child, Command, ExitCode, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use clap::Parser;
use serde_json::{Value, json};
use tally_benches::phones::{Tab, measure_chain};
use tally_benches::tools::{Failure, Usage, exit_code, median, node_program};
use tally_local::relay::RelayProcess;
use tally_phone::view::View;
use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, sha256};
use tally_primitives::params::Params;
use tally_process::waiting::until;

const EXAMPLES: &str = "\
Examples:
  cargo build --release
  target/release/class
  target/release/class --relay --burst
  target/release/class --phones 50 --within 10 --json";

/// Measure how fast phones join a class, and how fast blocks reach them
#[derive(Debug, Parser)]
#[command(after_help = EXAMPLES)]
struct Arguments {
    /// Number of phones
    #[arg(long, value_name = "N", default_value_t = 300)]
    phones: u32,
    /// All of them come within this many seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 60)]
    within: u32,
    /// Blocks to measure afterwards
    #[arg(long, value_name = "N", default_value_t = 8)]
    blocks: usize,
    /// Let phones and class meet at a relay
    #[arg(long)]
    relay: bool,
    /// In the end let every phone pay, and fill a block; fails if a phone loses its connection or a payment
    #[arg(long)]
    burst: bool,
    /// Instead, measure what the chain of a running class costs one phone; URL is where phones join
    #[arg(long, value_name = "URL", conflicts_with_all = ["phones", "within", "blocks", "relay", "burst"])]
    join: Option<String>,
    /// With --join, the height that the phone must reach
    #[arg(long, value_name = "N", default_value_t = 1_000, requires = "join")]
    height: u32,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

/// No step takes longer, even on a busy machine.
const PATIENCE: Duration = Duration::from_secs(600);

/// Ends with the measurement.
struct Network {
    up: Child,
    directory: tempfile::TempDir,
    report: Value,
    relay: Option<RelayProcess>,
}

impl Drop for Network {
    fn drop(&mut self) {
        // It stops its nodes when its standard input ends.
        drop(self.up.stdin.take());
        let _ = self.up.wait();
    }
}

fn program(name: &str) -> Result<Command, Failure> {
    Ok(Command::new(node_program(None)?.with_file_name(name)))
}

fn first_line(child: &mut Child) -> Result<String, Failure> {
    let mut line = String::new();
    BufReader::new(child.stdout.take().ok_or("no output")?).read_line(&mut line)?;
    Ok(line.trim().to_owned())
}

impl Network {
    fn start(has_relay: bool) -> Result<Network, Failure> {
        let (directory, mut command) = (tempfile::tempdir()?, program("testnet")?);
        command.args(["up", "--json", "--until-eof", "--class", "--web", "127.0.0.1:0", "--dir"]).arg(directory.path());
        let mut relay = None;
        if has_relay {
            let started = RelayProcess::start(program("testnet")?, &["--listen", "127.0.0.1:0"])?;
            command.args(["--relay", relay.insert(started).url()]);
        }
        let mut up = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        Ok(Network { report: serde_json::from_str(&first_line(&mut up)?)?, up, directory, relay })
    }

    /// The control room's address, and its token.
    fn room(&self) -> Result<(String, String), Failure> {
        let file: Value = serde_json::from_slice(&std::fs::read(self.file("control.json"))?)?;
        let text = |name: &str| file[name].as_str().map(str::to_owned).ok_or("control.json is not complete");
        Ok((text("web")?, text("token")?))
    }

    fn page(&self) -> Result<String, Failure> {
        let url = format!("{}/api/state", self.room()?.0);
        let address = || {
            let state: Value = ureq::get(&url).call().ok()?.body_mut().read_json().ok()?;
            state["class"]["address"].as_str().map(str::to_owned)
        };
        Ok(until(PATIENCE, Duration::from_millis(50), address).ok_or("the class gets no address")?)
    }

    fn control(&self, action: &Value) -> Result<Value, Failure> {
        let (web, token) = self.room()?;
        let request = ureq::post(format!("{web}/api/control")).header("x-tally-token", token);
        Ok(request.send_json(action)?.body_mut().read_json()?)
    }

    /// Bob makes a payment of 90 KB from each of his ten coins.
    fn fill_a_block(&self) -> Result<(), Failure> {
        const RECIPIENTS: u32 = 2_250;
        let (prefix, table) = (Params::devnet().address_prefix, self.file("many.csv"));
        for payment in 0..10 {
            let address =
                |number: u32| Address::new(prefix.clone(), LockHash::from_bytes(sha256(&number.to_le_bytes())));
            let rows = (0..RECIPIENTS).map(|row| format!("{},0.04\n", address(payment * RECIPIENTS + row)));
            std::fs::write(&table, format!("address,amount\n{}", rows.collect::<String>()))?;
            let mut wallet = program("wallet")?;
            wallet.arg("--wallet").arg(self.file("bob.wallet")).args(["send", "--yes", "--from-csv"]).arg(&table);
            let output = wallet.output()?;
            if !output.status.success() {
                return Err(String::from_utf8_lossy(&output.stderr).into());
            }
        }
        Ok(())
    }

    fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Megabytes of `testnet`, its nodes and its relay.
    fn memory(&self) -> f64 {
        let nodes = self.report["nodes"].as_array().into_iter().flatten().filter_map(|node| node["pid"].as_u64());
        let pids = nodes.filter_map(|pid| u32::try_from(pid).ok()).chain([self.up.id()]);
        let pids = pids.chain(self.relay.iter().map(RelayProcess::pid));
        pids.filter_map(Usage::of).map(|usage| usage.peak_mb).sum()
    }
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    exit_code(match &arguments.join {
        Some(page) => measure_chain(page, arguments.height, PATIENCE).map(|result| println!("{result}")),
        None => run(&arguments),
    })
}

/// Seconds from opening the page until the phone's node has peers, and follows their chain.
fn time_to_join(opened: Instant, tab: &Tab) -> Result<f64, Failure> {
    let ready = until(PATIENCE, Duration::from_millis(5), || tab.ready_at()).ok_or("a phone has not joined")?;
    Ok(ready.saturating_duration_since(opened).as_secs_f64())
}

/// Waits until something is true of every phone.
fn wait_for_all(tabs: &[&Tab], what: &str, is_true: impl Fn(&View) -> bool) -> Result<(), Failure> {
    let mut left = tabs.to_vec();
    let look = || {
        left.retain(|tab| !tab.view().is_some_and(|view| is_true(&view)));
        left.is_empty().then_some(())
    };
    until(PATIENCE, Duration::from_millis(250), look)
        .ok_or_else(|| format!("{} phones never {what}", left.len()).into())
}

/// Every phone pays its neighbour, and Bob fills the rest of a block. Returns the seconds until all phones have all payments, and then the block.
fn burst(network: &Network, tabs: &[&Tab]) -> Result<(f64, f64), Failure> {
    network.control(&json!({ "action": "coins", "amount": "1" }))?;
    let is_confirmed = |view: &View, is_income| {
        view.lines.iter().any(|line| line.is_income == is_income && line.other.is_some() && line.height.is_some())
    };
    wait_for_all(tabs, "got Alice's coins", |view| is_confirmed(view, true))?;
    network.control(&json!({ "action": "speed", "factor": 0 }))?;
    let began = Instant::now();
    for (number, tab) in tabs.iter().enumerate() {
        tab.pay(&format!("phone {}", (number + 1) % tabs.len()), "0.5")?;
    }
    network.fill_a_block()?;
    wait_for_all(tabs, "got all payments", |view| view.waiting >= tabs.len() + 10)?;
    let (spread, began) = (began.elapsed().as_secs_f64(), Instant::now());
    network.control(&json!({ "action": "mine", "node": "node-1" }))?;
    wait_for_all(tabs, "saw their payment in a block", |view| is_confirmed(view, false))?;
    let block = began.elapsed().as_secs_f64();
    match tabs.iter().filter(|tab| tab.returns() > 0).count() {
        0 => Ok((spread, block)),
        lost => Err(format!(
            "{lost} phones had to connect again, in {spread:.0} s of payments and {block:.0} s of their block"
        )
        .into()),
    }
}

fn run(arguments: &Arguments) -> Result<(), Failure> {
    let network = Network::start(arguments.relay)?;
    let page = network.page()?;
    let (began, pause) = (Instant::now(), Duration::from_secs(arguments.within.into()) / arguments.phones.max(1));
    let mut tabs = Vec::new();
    for number in 0..arguments.phones {
        thread::sleep((began + pause * number).saturating_duration_since(Instant::now()));
        tabs.push((Instant::now(), Tab::open(&page, &format!("phone {number}"))));
    }
    let joined = tabs.iter().map(|(opened, tab)| time_to_join(*opened, tab)).collect::<Result<Vec<f64>, Failure>>()?;
    let known = tabs[0].1.tips().len();
    while tabs[0].1.tips().len() < known + arguments.blocks {
        thread::sleep(Duration::from_millis(100));
    }
    // The last block may still be on its way.
    thread::sleep(Duration::from_secs(3));
    let mut delays = Vec::new();
    for (hash, _) in tabs[0].1.tips().into_iter().skip(known) {
        let times: Vec<Instant> = tabs.iter().filter_map(|(_, tab)| tab.tip_at(&hash)).collect();
        let first = times.iter().min().copied().unwrap_or(began);
        delays.extend(times.iter().map(|time| time.duration_since(first).as_secs_f64()));
    }
    let all: Vec<&Tab> = tabs.iter().map(|(_, tab)| tab).collect();
    let burst = arguments.burst.then(|| burst(&network, &all)).transpose()?;
    let last = |values: &[f64]| values.iter().copied().fold(0.0, f64::max);
    let result = json!({
        "phones": arguments.phones,
        "join_median_s": median(joined.iter().copied()),
        "join_slowest_s": last(&joined),
        "block_median_s": median(delays.iter().copied()),
        "block_slowest_s": last(&delays),
        "arrivals": delays.len(),
        "burst_payments_s": burst.map(|(payments, _)| payments),
        "burst_block_s": burst.map(|(_, block)| block),
        "memory_mb": network.memory(),
    });
    if arguments.json {
        println!("{result}");
        return Ok(());
    }
    let seconds = |name: &str| result[name].as_f64().unwrap_or_default();
    println!("{} phones, and {} arrivals of blocks", arguments.phones, delays.len());
    println!(
        "a phone joins in       {:.2} s (median), {:.2} s at most",
        seconds("join_median_s"),
        seconds("join_slowest_s")
    );
    println!(
        "a block arrives after  {:.2} s (median), {:.2} s at most",
        seconds("block_median_s"),
        seconds("block_slowest_s")
    );
    if let Some((payments, block)) = burst {
        println!(
            "a burst                {payments:.1} s until all have all payments, {block:.1} s for their block; nobody is lost"
        );
    }
    println!("testnet and its nodes  {:.0} MB", seconds("memory_mb"));
    Ok(())
}
