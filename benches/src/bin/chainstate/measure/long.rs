//! Measures the start of a node with a long chain, and its memory without work.

use std::thread;

use super::{Bench, disk_mb};
use crate::Failure;
use crate::report::{Sample, Target};

pub fn measure(bench: &mut Bench<'_>) -> Result<(), Failure> {
    let data = bench.chain.data();
    let name = format!("{} blocks, {} coins", bench.chain.figures.height, bench.chain.figures.coins);
    // The first start may have to replace the index of an older version.
    bench.program(Some(2)).run(&data, &[])?.stop()?;
    let (mut starts, mut memory) = (Vec::new(), Vec::new());
    for _ in 0..bench.rounds {
        let node = bench.program(Some(2)).run(&data, &[])?;
        if node.first_height != u64::from(bench.chain.figures.height) {
            return Err(format!("the node starts at height {}", node.first_height).into());
        }
        starts.push(Sample { value: node.first_answer.as_secs_f64(), usage: node.usage(), disk_mb: disk_mb(&data)? });
        thread::sleep(bench.rest);
        memory.push(Sample::of(node.usage().resident_mb));
        node.stop()?;
    }
    bench.report.add(format!("opening {name}"), "s", Target::AtMost(3.0), &starts);
    bench.report.add(format!("memory at rest, {name}"), "MB", Target::AtMost(300.0), &memory);
    Ok(())
}
