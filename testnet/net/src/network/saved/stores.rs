//! Checks that each node can start from its unpacked files. Only the node knows its store, so this runs `node check`.

use std::path::{MAIN_SEPARATOR, Path};
use std::process::Stdio;

use tally_process::files::list_directory;
use tally_process::threads;
use tally_testnet_core::topology::node_name;

use super::not_saved;
use super::staging::Staging;
use crate::files::node_files::{self, Handling};
use crate::files::{self, Error, Layout};
use crate::network::{Program, Settings, rules};

/// `file` is the saved network that was unpacked.
pub(super) fn check_stores(file: &Path, staging: &Staging, program: &Program) -> Result<(), Error> {
    let saved = Layout::open(Some(&staging.files()))?;
    let settings = Settings::of_existing(&saved)?;
    if !settings.old_rules.is_empty() {
        rules::save_old(&saved)?;
    }

    let check_node = |index: usize| {
        let name = node_name(index);
        let network = if settings.old_rules.contains(&index) { saved.old_network_file() } else { saved.network_file() };
        match find_problem(program, &network, &staging.place_of(Path::new(&name)))? {
            Some(problem) => Err(not_saved(file, format!("{name} cannot start from it: {problem}"))),
            None => Ok(()),
        }
    };
    threads::in_parallel(0..settings.nodes.into(), check_node).into_iter().collect::<Result<(), _>>()?;

    files::remove_if_there(&saved.old_network_file())
}

/// A start would rebuild a damaged or older index, so the check does that too.
fn find_problem(program: &Program, network: &Path, data_dir: &Path) -> Result<Option<String>, Error> {
    // A node that has never run starts with the genesis block.
    if !data_dir.is_dir() {
        return Ok(None);
    }

    let mut command = program.command();
    command.args(["check", "--repair", "--network"]).arg(network).arg("--data-dir").arg(data_dir);
    let output = command.stdin(Stdio::null()).output().map_err(program.start_error())?;
    if output.status.success() {
        return remove_unsaved_files(data_dir).map(|()| None);
    }

    let messages = String::from_utf8_lossy(&output.stderr);
    let problem = messages.lines().find_map(|line| line.strip_prefix("error: ")).unwrap_or("its check has failed");
    // That directory is gone when the user reads this.
    let dir = data_dir.components().as_path().display();
    Ok(Some(problem.replace(&format!("{dir}{MAIN_SEPARATOR}"), "")))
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
