//! Measures blocks on a large coin set: the node looks up all spent coins and stores the new ones, but checks no signatures.

use std::time::{Duration, Instant};

use serde_json::json;

use super::{Bench, disk_mb};
use crate::Failure;
use crate::chains::coins::{BLOCKS, Size};
use crate::http::{self, Connection};
use crate::report::{Sample, Target};

/// Between two questions for the height of a node that was killed.
const LOOK: Duration = Duration::from_millis(20);

/// How long such a node may take until it has all blocks again.
const LIMIT: Duration = Duration::from_secs(60);

/// `submitblock` only answers when a block is connected and would survive a power failure. So at the end we kill the node, and it must still have all blocks.
pub fn measure(bench: &mut Bench<'_>, size: Size) -> Result<(), Failure> {
    let blocks = bench.chain.list(BLOCKS)?;
    let name = format!("{} blocks on {} coins", blocks.len(), size.coins);
    let (mut samples, mut lost) = (Vec::new(), Vec::new());
    for _ in 0..bench.rounds {
        let directory = bench.copy()?;
        let program = bench.program(Some(2));
        let node = program.run(&directory, &[])?;
        let request = |block: &Vec<u8>| {
            let body = http::call(1, "submitblock", &[json!(hex::encode(block))]);
            http::request(&node, &body)
        };
        let requests: Vec<Vec<u8>> = blocks.iter().map(request).collect();
        let mut connection = Connection::open(&node)?;
        let cpu_before = node.usage().cpu_s;
        let started = Instant::now();
        let answers = requests.iter().map(|request| connection.post(request)).collect::<Result<Vec<_>, _>>()?;
        let seconds = started.elapsed().as_secs_f64();
        let mut usage = node.usage();
        usage.cpu_s -= cpu_before;
        node.kill()?;
        for answer in &answers {
            let answer: serde_json::Value = serde_json::from_slice(answer)?;
            if !answer["result"].is_null() || answer.get("error").is_some_and(|error| !error.is_null()) {
                return Err(format!("a block is refused: {answer}").into());
            }
        }
        samples.push(Sample { value: seconds, usage, disk_mb: disk_mb(&directory)? });
        let height = u64::from(bench.chain.figures.height) + blocks.len() as u64;
        let mut node = program.run(&directory, &[])?;
        // The node already answers while it connects some blocks again.
        let started = Instant::now();
        let reached = node.wait_until("blocks", LOOK, |node| {
            let now = node.height()?;
            Ok((now >= height || started.elapsed() > LIMIT).then_some(now))
        })?;
        lost.push(Sample::of(height.saturating_sub(reached) as f64));
        check_coins(bench, &node, blocks.len() * (size.spent + 1))?;
        node.stop()?;
        bench.drop_directory(&directory)?;
    }
    let memory: Vec<Sample> = samples.iter().map(|sample| Sample::of(sample.usage.peak_mb)).collect();
    bench.report.add(format!("{name}, each durable"), "s", Target::AtMost(10.0), &samples);
    bench.report.add(format!("{name}: peak memory"), "MB", Target::AtMost(400.0), &memory);
    bench.report.add(format!("{name}: lost by kill -9"), "blocks", Target::AtMost(0.0), &lost);
    Ok(())
}

/// Fails if the coin set does not have this many more coins than at the start.
fn check_coins(bench: &Bench<'_>, node: &crate::process::Node, more: usize) -> Result<(), Failure> {
    let wanted = bench.chain.figures.coins + more as u64;
    let coins = node.call("gettxoutsetinfo", Vec::new())?["txouts"].clone();
    if coins == json!(wanted) { Ok(()) } else { Err(format!("{coins} coins instead of {wanted}").into()) }
}
