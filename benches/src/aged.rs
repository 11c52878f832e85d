//! Makes a testnet that looks as if it had run for days: for the benchmark `age`, and for system tests.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use tally_net::files::Layout;
use tally_net::network::{Settings, rules};
use tally_node_core::testing::{BlockBuilder, sealed};
use tally_node_store::flat::{FILE_SIZE_LIMIT, FlatFiles, Kind, Position};
use tally_primitives::encode;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_primitives::units::Height;

use crate::tools::Failure;

/// With this hash rate, in H/s, such a network mines at its usual pace.
pub const HASHRATE: &str = "20";

/// How long ago the network was stopped.
pub const NIGHT_SECONDS: u32 = 12 * 3_600;

/// Makes a stopped network of one node in `dir`. Its blocks came on schedule until last night, and pay the miners.
pub fn make(tally: &Path, dir: &Path, blocks: u32) -> Result<(), Failure> {
    run(tally, dir, &format!("testnet up --nodes 1 --hashrate 0 --made-for {HASHRATE} --no-web --for 0"))?;
    let layout = Layout::open(Some(dir))?;

    let mut params = rules::load(&layout)?;
    let now = u32::try_from(UNIX_EPOCH.elapsed()?.as_secs())?;
    params.genesis_time =
        now.saturating_sub(NIGHT_SECONDS).saturating_sub(blocks.saturating_mul(params.spacing_seconds));
    fs::write(layout.network_file(), params.to_toml())?;

    let data = layout.node_dir("node-1");
    fs::remove_dir_all(&data)?;
    write_blocks(&data.join("blocks"), &Arc::new(params), Settings::of_existing(&layout)?.miner.lock, blocks)?;

    // The node verifies the blocks, and builds its index from them.
    let mut reindex = command(tally, dir, "node reindex --network");
    finish(reindex.arg(layout.network_file()).arg("--data-dir").arg(data)).map(drop)
}

fn write_blocks(dir: &Path, params: &Arc<Params>, miner: LockHash, blocks: u32) -> Result<(), Failure> {
    fs::create_dir_all(dir)?;
    let files = FlatFiles::open(dir, Kind::Block, Position::default(), FILE_SIZE_LIMIT);

    let mut block = params.genesis();
    for height in (0..=blocks).map(Height::new) {
        files.append(&block.header.hash(), &encode::encode(&block))?;

        let time = block.header.time + params.spacing_seconds;
        let mut next = BlockBuilder::on(params, &block.header, height).time(time).signal(0).build();
        next.transactions[0].outputs[0].lock = miner;
        block = sealed(next);
    }
    Ok(files.sync()?)
}

/// `tally` with these words, for the network in `dir`.
pub fn command(tally: &Path, dir: &Path, words: &str) -> Command {
    let mut command = Command::new(tally);
    // Without a home directory, the network is not listed among the user's.
    tally_local::launch::without_settings(&mut command).env("HOME", dir.join("no-home"));
    command.args(words.split(' ')).env("TALLY_TESTNET_DIR", dir).stdin(Stdio::null());
    command
}

/// Runs such a command, and returns what it prints.
pub fn run(tally: &Path, dir: &Path, words: &str) -> Result<String, Failure> {
    finish(&mut command(tally, dir, words))
}

fn finish(command: &mut Command) -> Result<String, Failure> {
    let output = command.output().map_err(|error| format!("{}: {error}", command.get_program().display()))?;
    if !output.status.success() {
        return Err(format!("{command:?}: {}", String::from_utf8_lossy(&output.stderr)).into());
    }
    Ok(String::from_utf8(output.stdout)?)
}
