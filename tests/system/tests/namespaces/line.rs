//! A slow line between two namespaces, and how long a new block waits on it behind old ones.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tally_net::routers::Namespace;
use tally_system::network::until;

use super::computer::{COINS, Node, measured, owner, payment};
use super::{alone, or_skip};

#[derive(Clone, Copy)]
pub struct Quality {
    /// In one direction.
    pub delay_ms: u64,
    pub loss_percent: f64,
    pub mbit_per_second: Option<u32>,
}

/// The script `delay-line`. Dropping it removes the line.
pub struct Line(Child);

impl Line {
    /// Its ends get the addresses 10.77.NUMBER.1 and 10.77.NUMBER.2. Returns the reason if this machine cannot do it.
    pub fn lay([first, second]: [&Namespace; 2], number: usize, quality: Quality) -> Result<Line, String> {
        let mut command = Command::new("python3");
        command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/delay-line"));
        command.args([first.path(), format!("10.77.{number}.1"), second.path(), format!("10.77.{number}.2")]);
        command.args([quality.delay_ms.to_string(), quality.loss_percent.to_string(), number.to_string()]);
        command.args(quality.mbit_per_second.map(|rate| rate.to_string()));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut line = Line(command.spawn().map_err(|error| format!("python3: {error}"))?);
        let mut said = String::new();
        BufReader::new(line.0.stdout.as_mut().unwrap()).read_line(&mut said).unwrap();
        if said.trim() == "ready" {
            return Ok(line);
        }
        line.0.stderr.as_mut().unwrap().read_to_string(&mut said).unwrap();
        Err(said.lines().last().unwrap_or("the line does not start").to_owned())
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

const AT_HOME: Quality = Quality { delay_ms: 50, loss_percent: 0.0, mbit_per_second: Some(20) };

/// With that many outputs, one payment nearly fills a block.
const OUTPUTS: u16 = 24_000;

/// The first and the last bytes of the download are not measured: the sender speeds up, and its queue runs empty.
const MARGIN_BYTES: u64 = 5_000_000;

/// Between the arrival of one new header and the next new block.
const PAUSE: Duration = Duration::from_millis(300);

/// How many new headers a node has received during a download.
struct Headers {
    all: usize,
    /// Those that arrived before the old blocks which the node had requested earlier.
    overtaking: usize,
}

/// The heights of the blocks that `receiver` has requested from `sender`, and not received yet.
fn requested_heights(receiver: &Node, sender: &Node) -> BTreeSet<u64> {
    let peer = receiver.call_to(sender).expect("the connection lasts");
    peer["inflight"].as_array().unwrap().iter().filter_map(Value::as_u64).collect()
}

/// A node downloads a block for each payment, while its peer mines new ones. Prints a row of the table.
fn download(name: &str, programs: &Path, arguments: &[&str], payments: &[String]) -> Option<Headers> {
    let (near, far) = (or_skip(Namespace::new())?, or_skip(Namespace::new())?);
    let _line = or_skip(Line::lay([&near, &far], 0, AT_HOME))?;
    let sender = Node::start(programs, &far, &[]);
    for payment in payments {
        sender.client.call::<Value>("generateblock", vec![json!(owner()), json!([payment])]).unwrap();
    }
    let all_bytes = payments.iter().map(|payment| payment.len() as u64 / 2).sum::<u64>();
    let address = format!("10.77.0.2:{}", sender.port);
    let receiver = Node::start(programs, &near, &[&["--connect", &address], arguments].concat());
    let progress = || Some((receiver.call_to(&sender)?["bytesrecv"].as_u64()?, Instant::now()));
    let first = until("the download runs", || progress().filter(|(bytes, _)| *bytes > MARGIN_BYTES));
    let (mut last, mut waits) = (first, Vec::new());
    let mut overtaking_headers = 0;
    loop {
        let requested = requested_heights(&receiver, &sender);
        let mined = Instant::now();
        let hash = sender.mine();
        tally_process::waiting::until(Duration::from_secs(120), Duration::from_millis(5), || {
            receiver.client.header(&hash).ok()
        })
        .expect("the header arrives");
        let (wait, now) = (mined.elapsed(), progress().expect("the connection lasts"));
        waits.push(wait.as_secs_f64());

        // One old block may have been nearly through the line. A header that queues waits for about three.
        let arrived_earlier = requested.difference(&requested_heights(&receiver, &sender)).count();
        if arrived_earlier <= 1 && arrived_earlier < requested.len() {
            overtaking_headers += 1;
        }

        if now.0 > all_bytes - MARGIN_BYTES {
            break;
        }
        last = now;
        thread::sleep(PAUSE);
    }
    let peer = receiver.call_to(&sender).unwrap();
    receiver.wait_for_tip(sender.client.best_block_hash().unwrap());
    waits.sort_by(f64::total_cmp);
    let (median, longest, count) = (waits[waits.len() / 2], waits[waits.len() - 1], waits.len());
    let rate = (last.0 - first.0) as f64 * 8e-6 / (last.1 - first.1).as_secs_f64();
    let carrier = peer["carrier"].as_str().unwrap_or("tcp");
    println!("{name:<8} {carrier:<7} {count:>7} {median:>6.3} s {longest:>6.3} s {rate:>7.1}");
    Some(Headers { all: count, overtaking: overtaking_headers })
}

/// The node must check blocks faster than the line brings them. A debug build on a busy machine does not.
///
/// `TALLY_OLDER=FOLDER` adds a row for the `node` in that folder.
#[test]
#[ignore = "it takes minutes: benches/README.md has its command"]
fn new_headers_overtake_old_blocks() {
    let _alone = alone();
    let payments: Vec<String> = (0..COINS).map(|coin| payment(coin, OUTPUTS)).collect();
    println!("\nversion  carrier headers   median  longest  Mbit/s");
    for arguments in [&[][..], &["--quic", "prefer"]] {
        let Some(Headers { all, overtaking }) = download("this", &measured(), arguments, &payments) else { return };
        // On a busy machine, a node handles some headers late.
        assert!(2 * overtaking > all, "only {overtaking} of {all} headers overtook the old blocks, with {arguments:?}");
    }
    if let Some(older) = std::env::var_os("TALLY_OLDER").map(PathBuf::from) {
        download("older", &older, &[], &payments);
    }
}
