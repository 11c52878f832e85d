//! Checks that each node can start from its unpacked files. Only the node knows its store, so this runs `node check`.
//! That also reports the node's tip and mempool, which wallets need to know after the network has gone back.

use std::path::{MAIN_SEPARATOR, Path};
use std::process::Stdio;

use serde::Deserialize;
use tally_local::testnet::RestoredNodes;
use tally_primitives::hash::{BlockHash, Txid};
use tally_process::files::list_directory;
use tally_process::threads;
use tally_testnet_core::topology::node_name;

use super::staging::Staging;
use crate::files::node_files::{self, Handling};
use crate::files::{self, Error, Layout};
use crate::network::{Program, Settings, rules};

/// The result of `node check --json`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct CheckedStore {
    /// Why the node cannot start from its files.
    #[serde(skip)]
    failure: Option<String>,
    tip: Option<BlockHash>,
    mempool: Vec<Txid>,
}

/// Records what the nodes have, and returns why the first one cannot start. `None` if all can.
pub(super) fn check_stores(staging: &Staging, program: &Program) -> Result<Option<String>, Error> {
    let saved = Layout::open(Some(&staging.files()))?;
    let settings = Settings::of_existing(&saved)?;
    if !settings.old_rules.is_empty() {
        rules::save_old(&saved)?;
    }

    let check_node = |index: usize| {
        let name = node_name(index);
        let network = if settings.old_rules.contains(&index) { saved.old_network_file() } else { saved.network_file() };
        check_store(program, &network, &staging.place_of(Path::new(&name)))
    };

    let mut restored = RestoredNodes::default();
    let mut first_problem = None;
    for (index, checked) in threads::in_parallel(0..settings.nodes.into(), check_node).into_iter().enumerate() {
        let CheckedStore { failure, tip, mempool } = checked?;
        restored.tips.extend(tip);
        restored.mempools.extend(mempool);

        let problem = failure.map(|failure| format!("{} cannot start from it: {failure}", node_name(index)));
        first_problem = first_problem.or(problem);
    }

    files::save_json(&staging.restored_nodes(), &restored)?;
    files::remove_if_there(&saved.old_network_file())?;
    Ok(first_problem)
}

/// A start would rebuild a damaged or older index, so the check does that too.
fn check_store(program: &Program, network: &Path, data_dir: &Path) -> Result<CheckedStore, Error> {
    // A node that has never run starts with the genesis block.
    if !data_dir.is_dir() {
        return Ok(CheckedStore::default());
    }

    let mut command = program.command();
    command.args(["check", "--repair", "--json", "--network"]).arg(network).arg("--data-dir").arg(data_dir);
    let output = command.stdin(Stdio::null()).output().map_err(program.start_error())?;
    if output.status.success() {
        remove_unsaved_files(data_dir)?;
        return serde_json::from_slice(&output.stdout).map_err(Error::system("read the result of a node's check"));
    }

    let messages = String::from_utf8_lossy(&output.stderr);
    let problem = messages.lines().find_map(|line| line.strip_prefix("error: ")).unwrap_or("its check has failed");
    // That directory is gone when the user reads this.
    let dir = data_dir.components().as_path().display();
    let failure = Some(problem.replace(&format!("{dir}{MAIN_SEPARATOR}"), ""));
    Ok(CheckedStore { failure, ..CheckedStore::default() })
}

/// The check leaves its lock behind, for example.
fn remove_unsaved_files(data_dir: &Path) -> Result<(), Error> {
    for entry in list_directory(data_dir).map_err(Error::file("read", data_dir))? {
        let path = entry.path();
        if node_files::handling_of(&entry.file_name().to_string_lossy(), path.is_dir()) != Some(Handling::Saved) {
            files::remove_all(&path)?;
        }
    }
    Ok(())
}
