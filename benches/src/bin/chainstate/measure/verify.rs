//! Measures how fast a node reads its chain again (`node reindex`), and how fast it fetches the chain from another node.

use std::time::{Duration, Instant};

use super::{Bench, disk_mb};
use crate::Failure;
use crate::report::{Sample, Target};

/// How often the node is asked for its height.
const LOOK: Duration = Duration::from_millis(20);

/// The target for the maximum memory, in megabytes.
const MEMORY_MB: f64 = 200.0;

pub fn reindex(bench: &mut Bench<'_>) -> Result<(), Failure> {
    for (processors, name, at_least) in [(1, "one core", 19_000.0), (2, "two cores", 32_000.0)] {
        let mut samples = Vec::new();
        for _ in 0..bench.rounds {
            let directory = bench.blocks()?;
            let finished = bench.program(Some(processors)).reindex(&directory)?;
            let value = bench.chain.figures.inputs as f64 / finished.seconds;
            samples.push(Sample { value, usage: finished.usage, disk_mb: disk_mb(&directory)? });
            bench.drop_directory(&directory)?;
        }
        bench.report.add(format!("reindex, {name}"), "inputs/s", Target::AtLeast(at_least), &samples);
        add_memory(bench, &format!("reindex, {name}: peak memory"), &samples);
    }
    Ok(())
}

/// Measures a new node, from its start to the tip. The other node uses the same processors.
pub fn sync(bench: &mut Bench<'_>) -> Result<(), Failure> {
    let (indexed, program) = (bench.indexed()?, bench.program(Some(2)));
    let server = program.run(&indexed, &[])?;
    let (mut samples, mut answers) = (Vec::new(), Vec::new());
    let height = u64::from(bench.chain.figures.height);
    for _ in 0..bench.rounds {
        let directory = bench.place();
        let started = Instant::now();
        let mut node = program.run(&directory, &[&server.listen])?;
        let mut slowest = Duration::ZERO;
        node.wait_until("blocks", LOOK, |node| {
            let asked = Instant::now();
            let now = node.height()?;
            slowest = slowest.max(asked.elapsed());
            Ok((now >= height).then_some(()))
        })?;
        answers.push(Sample::of(slowest.as_secs_f64() * 1_000.0));
        let seconds = started.elapsed().as_secs_f64();
        let usage = node.usage();
        node.stop()?;
        samples.push(Sample {
            value: bench.chain.figures.inputs as f64 / seconds,
            usage,
            disk_mb: disk_mb(&directory)?,
        });
        bench.drop_directory(&directory)?;
    }
    server.stop()?;
    bench.report.add("sync over loopback, two cores", "inputs/s", Target::AtLeast(26_000.0), &samples);
    add_memory(bench, "sync over loopback: peak memory", &samples);
    bench.report.add("sync over loopback: slowest getblockcount", "ms", Target::None, &answers);
    Ok(())
}

fn add_memory(bench: &mut Bench<'_>, name: &str, samples: &[Sample]) {
    let memory: Vec<Sample> = samples.iter().map(|sample| Sample::of(sample.usage.peak_mb)).collect();
    bench.report.add(name, "MB", Target::AtMost(MEMORY_MB), &memory);
}
