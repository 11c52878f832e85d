//! Stops what runs in a network's directory, and deletes the files that `testnet up` made.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use tally_process::files::{FileLock, remove_empty_directory};
use tally_process::system::End;
use tally_tls::certificate::{CERTIFICATE_FILE, CERTIFICATE_KEY_FILE};

use crate::files::{self, Error, FIRST_OWNERS, Layout};
use crate::network::people::Added;
use crate::network::{self, people, wallets};
use crate::nodes::{end_attackers, end_ours, remove_traces, signal};

/// How long an `up` may take to stop. It gives its nodes ten seconds.
const UP_LIMIT: Duration = Duration::from_secs(20);

/// How long nodes without an `up` may take.
const NODE_LIMIT: Duration = Duration::from_secs(10);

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

/// Stops the `up` that uses the directory, if there is one, and locks the directory.
pub fn take_over(layout: &Layout) -> Result<FileLock, Error> {
    let pid = match layout.lock(Duration::ZERO) {
        Err(Error::InUse { pid, .. }) => pid,
        outcome => return outcome,
    };
    // The process that holds the lock wrote its id there and still runs, so the id cannot belong to another process.
    if let Some(pid) = pid {
        signal(pid, End::Ask);
    }
    layout.lock(UP_LIMIT).map_err(|error| match (error, pid) {
        (Error::InUse { dir, .. }, Some(pid)) => Error::DoesNotStop { dir, pid },
        (error, _) => error,
    })
}

/// Stops nodes that no `up` looks after, and removes the files that say that something runs. Works without the state
/// file, which may be damaged.
pub fn clean_up(layout: &Layout) -> Result<usize, Error> {
    let ended = end_ours(layout, NODE_LIMIT);
    end_attack(layout)?;
    for name in node_names(layout)? {
        remove_traces(layout, &name);
    }
    for path in [layout.state(), layout.condition(), layout.control(), layout.attack(), layout.pace()] {
        files::remove_if_there(&path)?;
    }
    files::remove_all(&layout.programs())?;
    Ok(ended.len())
}

/// Stops the nodes of an attack that was killed, and removes its files.
fn end_attack(layout: &Layout) -> Result<(), Error> {
    let attackers = layout.attackers_dir();
    if attackers.is_dir() {
        let attackers = Layout::open(Some(&attackers))?;
        end_attackers(&attackers, NODE_LIMIT);
        if network::refuse_strangers(&attackers).is_ok() {
            fs::remove_dir_all(attackers.dir()).map_err(Error::file("remove", attackers.dir()))?;
        }
    }
    files::remove_if_there(&layout.attack())
}

/// The nodes that have a directory in the network's.
fn node_names(layout: &Layout) -> Result<Vec<String>, Error> {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    Ok(layout.names()?.into_iter().filter(|name| name.strip_prefix("node-").is_some_and(is_number)).collect())
}

/// Removes the chain, which is every node's directory, and the payment channels on it.
pub fn delete_nodes(layout: &Layout) -> Result<(), Error> {
    let nodes = node_names(layout)?.into_iter().map(|name| layout.node_dir(&name));
    for dir in nodes.chain(Some(layout.channels()).filter(|dir| dir.is_dir())) {
        fs::remove_dir_all(&dir).map_err(Error::file("remove", &dir))?;
    }
    Ok(())
}

/// Removes the files that `up` made, by their names. Other files stay, and then the directory stays too.
pub fn delete(layout: &Layout) -> Result<(), Error> {
    delete_nodes(layout)?;
    let mut files: Vec<PathBuf> = vec![
        layout.network_file(),
        layout.old_network_file(),
        layout.settings(),
        layout.people_names(),
        layout.attack_log(),
        layout.room(),
        layout.ports(),
        layout.build(),
        layout.up_log(),
        files::logs::old_path(&layout.up_log()),
        layout.token_key(),
        layout.dir().join(CERTIFICATE_FILE),
        layout.dir().join(CERTIFICATE_KEY_FILE),
        layout.entrance(),
        layout.saved(),
        layout.class(),
    ];
    // A copy that the user made has another ending, and stays.
    let of_a_wallet = |name: &String| wallets::owner_of(name).is_some_and(|owner| FIRST_OWNERS.contains(&owner));
    files.extend(layout.names()?.into_iter().filter(of_a_wallet).map(|name| layout.dir().join(name)));
    // A wallet that somebody brought along has settings of ours only if it had none.
    let brought = people::added_names(layout)?.into_iter().filter(|name| Added::has_brought(layout, name));
    files.extend(
        brought.filter(|name| !wallets::has_own_settings(layout, name)).map(|name| layout.wallet_config(&name)),
    );
    files.push(layout.lock_file());
    for path in files {
        files::remove_if_there(&path)?;
    }
    remove_if_empty(layout);
    Ok(())
}
