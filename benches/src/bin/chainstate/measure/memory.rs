//! Measures the memory of a node without work.

use std::thread;
use std::time::Duration;

use super::Bench;
use crate::Failure;
use crate::report::{Sample, Target};

/// Between two questions for the number of peers.
const LOOK: Duration = Duration::from_millis(20);

pub fn measure(bench: &mut Bench<'_>) -> Result<(), Failure> {
    let mut memory = Vec::new();
    for _ in 0..bench.rounds {
        let directory = bench.place();
        let node = bench.program(Some(2)).run(&directory, &[])?;
        thread::sleep(bench.rest);
        memory.push(Sample::of(node.usage().resident_mb));
        node.stop()?;
        bench.drop_directory(&directory)?;
    }
    bench.report.add("memory at rest, fresh", "MB", Target::AtMost(25.0), &memory);
    with_chain(bench)
}

fn with_chain(bench: &mut Bench<'_>) -> Result<(), Failure> {
    let name = format!("{} coins", bench.chain.figures.coins);
    let mut alone = Vec::new();
    let mut connected = Vec::new();
    let here = bench.copy()?;
    let there = bench.copy()?;
    for _ in 0..bench.rounds {
        let node = bench.program(Some(2)).run(&here, &[])?;
        thread::sleep(bench.rest);
        alone.push(Sample::of(node.usage().resident_mb));
        let mut peer = bench.program(Some(2)).run(&there, &[&node.listen])?;
        peer.wait_until("a connection", LOOK, |peer| {
            Ok((peer.call("getconnectioncount", Vec::new())? == 1).then_some(()))
        })?;
        thread::sleep(bench.rest);
        connected.push(Sample::of(peer.usage().resident_mb));
        peer.stop()?;
        node.stop()?;
    }
    bench.report.add(format!("memory at rest, {name}"), "MB", Target::None, &alone);
    bench.report.add(format!("memory at rest, {name}, connected"), "MB", Target::AtMost(36.0), &connected);
    bench.drop_directory(&here)?;
    bench.drop_directory(&there)
}
