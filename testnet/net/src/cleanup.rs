//! Stops what runs in a network's directory, and deletes the files that `testnet up` made.

use std::fs;
use std::time::{Duration, Instant};

use tally_process::files::{FileLock, is_held, remove_empty_directory};
use tally_process::system::{End, replace_file, resume, signal};
use tally_process::waiting;

use crate::files::holder::{HOLDER_FILE, Holder, StopRequest};
use crate::files::{self, Error, FIRST_OWNERS, Layout};
use crate::network::leftovers::{DELETING, is_leftover, is_unmistakable};
use crate::network::people::Added;
use crate::network::saved::replacement;
use crate::network::{self, people, rules, wallets};
use crate::nodes::{end_ours, remove_traces, require_ended};

/// How long an `up` may take to stop. It gives its nodes ten seconds.
const UP_LIMIT: Duration = Duration::from_secs(20);

/// How long nodes without an `up` may take.
const NODE_LIMIT: Duration = Duration::from_secs(10);

/// How long an attack may take to end after its node.
const ATTACK_LIMIT: Duration = Duration::from_secs(2);

const PAUSE: Duration = Duration::from_millis(20);

/// People whose wallets `testnet person` made. It also adds people with wallets of their own, which stay.
pub fn added_wallets(layout: &Layout) -> Vec<String> {
    // A damaged file must not prevent a network from being stopped. Its wallet stays.
    let added = people::added(layout).unwrap_or_default();
    added.into_iter().filter(|(_, added)| added.is_made_here).map(|(name, _)| name).collect()
}

pub fn delete_added(layout: &Layout, added: &[String]) -> Result<(), Error> {
    for name in added {
        wallets::remove(layout, name, &wallets::ENDINGS)?;
        files::remove_if_there(&people::file_of(layout, name))?;
    }
    remove_if_empty(layout);
    Ok(())
}

/// Deletes the network with the wallets of everybody who was added.
pub fn delete_all(layout: &Layout) -> Result<(), Error> {
    let added = added_wallets(layout);
    delete(layout)?;
    delete_added(layout, &added)
}

/// Removes the network's directory, unless it holds other files.
fn remove_if_empty(layout: &Layout) {
    // Fails if there are files, which stay.
    let _ = remove_empty_directory(layout.dir());
}

/// Stops the `up` that uses the directory, if there is one, and locks the directory. `request` tells that `up` what
/// becomes of its chain.
pub fn take_over(layout: &Layout, request: StopRequest) -> Result<FileLock, Error> {
    let end = Instant::now() + UP_LIMIT;
    let mut asked = None;
    loop {
        // Each attempt waits for a moment.
        let (dir, pid) = match layout.lock(Duration::ZERO) {
            Err(Error::InUse { dir, pid }) => (dir, pid),
            outcome => return outcome,
        };

        if Instant::now() >= end {
            return Err(asked.map_or(Error::InUse { dir: dir.clone(), pid }, |pid| Error::DoesNotStop { dir, pid }));
        }

        // Another `up` may take the directory as soon as the first has stopped.
        let holder =
            Holder::load(layout).map(|holder| holder.pid).filter(|holder| pid.is_none_or(|pid| pid == *holder));
        let Some(process) = holder.or(pid).filter(|process| Some(*process) != asked) else { continue };
        // Without a holder, a later process is a command that has waited like this one, and ends by itself.
        if holder.is_none() && asked.is_some() {
            continue;
        }
        asked = Some(process);

        if holder.is_some() && request.save(layout).is_ok() {
            resume(process);
        } else if pid.is_some() {
            // Only a running `up` reads a request, and a full disk takes none. The process that wrote its id into the
            // lock file still runs, so the id cannot be another's.
            signal(process, End::Ask);
        }
    }
}

/// Stops the nodes of a network and of its attacker, and touches no file. The directory may be untrusted.
pub fn stop_nodes(layout: &Layout) -> Result<(), Error> {
    end_ours(layout, NODE_LIMIT);
    in_attackers_dir(layout, end_attackers_nodes)?;
    require_ended(layout)
}

/// Runs `action` on the attacker's directory, if there is one. A running attack may remove that directory at any
/// moment, and then nothing is left to do.
fn in_attackers_dir(layout: &Layout, action: impl FnOnce(&Layout) -> Result<(), Error>) -> Result<(), Error> {
    let dir = layout.attackers_dir();
    if !dir.is_dir() || dir.is_symlink() {
        return Ok(());
    }

    match Layout::open(Some(&dir)).and_then(|attackers| action(&attackers)) {
        Err(_) if !dir.exists() => Ok(()),
        result => result,
    }
}

fn end_attackers_nodes(attackers: &Layout) -> Result<(), Error> {
    end_ours(attackers, NODE_LIMIT);
    require_ended(attackers)
}

/// Stops nodes that no `up` looks after, removes the files that say that something runs, and completes an interrupted
/// restore. Works without the state file, which may be damaged.
pub fn clean_up(layout: &Layout) -> Result<usize, Error> {
    let ended = end_run(layout)?;
    replacement::finish(layout)?;
    replacement::remove_unused(layout)?;
    Ok(ended)
}

/// The same before the network is deleted. A restore that cannot be completed must not prevent that.
pub fn clean_up_to_delete(layout: &Layout) -> Result<usize, Error> {
    let ended = end_run(layout)?;
    let _ = replacement::finish(layout);
    Ok(ended)
}

/// Removes the files by which a killed `up` seems to run, as soon as another command has its lock.
pub fn forget_run(layout: &Layout) -> Result<(), Error> {
    [layout.state(), layout.control(), layout.dir().join(HOLDER_FILE)]
        .iter()
        .try_for_each(|path| files::remove_if_there(path))
}

fn end_run(layout: &Layout) -> Result<usize, Error> {
    let ended = end_ours(layout, NODE_LIMIT);
    end_attack(layout)?;
    require_ended(layout)?;

    for name in layout.node_names()? {
        remove_traces(layout, &name);
    }
    for path in layout.files_of_run() {
        files::remove_if_there(&path)?;
    }
    files::remove_all(&layout.programs())?;
    Ok(ended.len())
}

/// Stops the nodes of an attack that was killed, and removes its files.
fn end_attack(layout: &Layout) -> Result<(), Error> {
    in_attackers_dir(layout, |attackers| {
        end_attackers_nodes(attackers)?;

        // The attack itself ends as soon as it misses its node.
        waiting::until(ATTACK_LIMIT, PAUSE, || (!is_held(&layout.attack_lock())).then_some(()));
        if network::refuse_strangers(attackers).is_ok() {
            fs::remove_dir_all(attackers.dir()).map_err(Error::file("remove", attackers.dir()))?;
        }
        Ok(())
    })?;
    files::remove_if_there(&layout.attack())
}

/// Removes the chain, which is every node's directory, and the payment channels on it.
pub fn delete_nodes(layout: &Layout) -> Result<(), Error> {
    replacement::forget(layout)?;

    let nodes = layout.node_names()?.into_iter().map(|name| layout.node_dir(&name));
    let renamed = layout.dir().join(DELETING);
    files::remove_all(&renamed)?;

    for dir in nodes.chain([layout.channels()]).filter(|dir| dir.is_dir()) {
        // A node refuses to start from half a directory.
        replace_file(&dir, &renamed).map_err(Error::file("remove", &dir))?;
        files::remove_all(&renamed)?;
    }
    Ok(())
}

/// Removes the files that `up` made, by their names. Other files stay, and then the directory stays too.
pub fn delete(layout: &Layout) -> Result<(), Error> {
    layout.require_in_place()?;
    let was_network = layout.network_file().exists() || layout.settings().exists();
    let is_temporary = if was_network { is_leftover } else { is_unmistakable };

    // First, so that an interruption leaves no network that seems complete.
    if rules::is_made_by_up(layout) {
        files::remove_if_there(&layout.settings())?;
    }
    delete_nodes(layout)?;
    delete_first_wallets(layout)?;

    // A wallet that somebody brought along has settings of ours only if it had none.
    for name in people::added_names(layout)? {
        if Added::has_brought(layout, &name) && !wallets::has_own_settings(layout, &name) {
            files::remove_if_there(&layout.wallet_config(&name))?;
        }
    }

    for name in layout.names()?.iter().filter(|name| is_temporary(layout, name)) {
        files::remove_all(&layout.dir().join(name))?;
    }
    for path in layout.own_files().into_iter().chain([layout.lock_file()]) {
        files::remove_if_there(&path)?;
    }
    remove_if_empty(layout);
    Ok(())
}

/// A copy that the user made has another ending, and stays.
fn delete_first_wallets(layout: &Layout) -> Result<(), Error> {
    FIRST_OWNERS.iter().try_for_each(|owner| wallets::remove(layout, owner, &wallets::ENDINGS))
}

/// For a directory without settings: removes the network file and the empty wallets that a killed first start has
/// left. Fails if the network ever had coins.
pub(crate) fn undo_first_start(layout: &Layout) -> Result<(), Error> {
    let Some(params) = rules::load(layout).ok().filter(|params| params.is_local_testnet()) else { return Ok(()) };

    let is_other = |owner: &&str| layout.wallet(owner).exists() && !wallets::is_made_for(layout, owner, &params.name);
    let has_had_coins = !params.allocations.is_empty() && !layout.first_settings().exists();
    if has_had_coins || !layout.node_names()?.is_empty() || FIRST_OWNERS.iter().any(is_other) {
        return Err(layout.damaged(&layout.settings(), "it is missing"));
    }

    delete_first_wallets(layout)?;
    files::remove_if_there(&layout.network_file())?;
    files::remove_if_there(&layout.first_settings())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_attack_may_remove_its_own_directory() {
        let dir = tempfile::tempdir().expect("a directory");
        let layout = Layout::create(Some(dir.path())).expect("a layout");
        fs::create_dir(layout.attackers_dir()).expect("made");

        let failed = in_attackers_dir(&layout, |attackers| Err(Error::Orphans { dir: attackers.dir().to_owned() }));
        failed.expect_err("the directory is still there");

        let removed = in_attackers_dir(&layout, |attackers| {
            fs::remove_dir(attackers.dir()).expect("removed");
            Err(end_attackers_nodes(attackers).expect_err("its nodes cannot be listed"))
        });
        removed.expect("nothing is left to do");
    }
}
