//! Takes an existing network back to a saved one: which files are replaced, which are deleted, and which stay.
//!
//! The command unpacks the file ([`unpack`]). The process that holds the directory's lock then makes a [`Plan`], and
//! carries it out: the running `up`, or the command itself.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tally_local::testnet::address_list;
use tally_process::files::{FileLock, LockError, beside, open_lock_file_of};
use tally_process::system::mount_point;
use tally_process::{shell, threads};

use super::staging::{Staging, Unpacked};
use super::stores::check_stores;
use super::{Conditions, is_node, not_saved, replacement, unpack_into};
use crate::files::node_files::{self, Handling};
use crate::files::{self, Error, FIRST_OWNERS, Kind, Layout};
use crate::network::{Program, Settings, Wallet, people, rules, wallets};

/// How long a wallet's command may take to finish its change.
const WALLET_LIMIT: Duration = Duration::from_secs(10);

/// Unpacks a saved network inside the network's directory, and checks that its nodes can start from it.
pub fn unpack(file: &Path, layout: &Layout, node: &Program) -> Result<Unpacked, Error> {
    let unpacked = Unpacked::new(layout)?;
    unpack_into(file, &unpacked, || Ok(()))?;

    require_same_genesis(file, layout, &Layout::open(Some(&unpacked.files()))?)?;
    // Its network file may name other machines.
    layout.check()?;
    if let Some(problem) = check_stores(&unpacked, node)? {
        return Err(not_saved(file, problem));
    }

    unpacked.sync()?;
    Ok(unpacked)
}

fn require_same_genesis(file: &Path, layout: &Layout, saved: &Layout) -> Result<(), Error> {
    if rules::load(saved)?.genesis_hash() == rules::load(layout)?.genesis_hash() {
        return Ok(());
    }

    let dir = layout.dir().display();
    let error =
        Error::new(Kind::Conflict, format!("{} has another genesis block than the network in {dir}", file.display()));
    Err(error.with_hint(&format!("start it on its own: `testnet up --from {} --dir NEW`", shell::word(file))))
}

/// What a command asks of the process that holds the lock.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Request {
    /// That of its [`Unpacked`].
    pub id: u32,
    /// The people who may be deleted.
    pub may_delete: Vec<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum Reply {
    /// Nothing has changed, because these people were added after the network was saved.
    NeedsConsent {
        people: Vec<String>,
    },
    Restored(Restored),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Restored {
    /// The people who were added later.
    pub deleted: Vec<String>,
    /// The user's own files that have not gone back.
    pub kept: Vec<String>,
}

/// Restores a network that does not run. The caller holds its lock.
pub fn restore_stopped(layout: &Layout, wallet: &Program, request: &Request) -> Result<Reply, Error> {
    let plan = Plan::new(layout, wallet, request.id)?;
    if let Some(question) = plan.question(request) {
        return Ok(question);
    }

    let decided = plan.commit()?;
    replacement::finish(layout)?;
    Ok(Reply::Restored(decided.unlock_wallets()))
}

/// What a restore will do. Making it changes nothing.
pub(crate) struct Plan<'a> {
    layout: &'a Layout,
    staging: Staging,
    /// The saved network's files.
    pub saved: Layout,
    pub conditions: Conditions,
    /// The people whose wallets the network has made. `down --delete --yes` would delete no other wallet.
    owners: Vec<String>,
    /// Those of them that the saved network lacks.
    added_later: Vec<String>,
}

/// A restore that [`replacement::finish`] will complete. Until this is dropped, no command changes a wallet.
pub(crate) struct Decided {
    restored: Restored,
    _wallet_locks: Vec<FileLock>,
}

impl Decided {
    pub fn unlock_wallets(self) -> Restored {
        self.restored
    }
}

impl<'a> Plan<'a> {
    pub fn new(layout: &'a Layout, wallet: &Program, id: u32) -> Result<Plan<'a>, Error> {
        // An earlier restore may have been interrupted.
        replacement::finish(layout)?;

        let staging = Staging::of(layout, id);
        let conditions = files::load_json(layout, &staging.conditions())?;
        let conditions =
            conditions.ok_or_else(|| Error::new(Kind::Conflict, "the unpacked files were deleted; try again"))?;
        let saved = Layout::open(Some(&staging.files()))?;

        let added = people::added(layout)?.into_iter().filter(|(_, added)| added.is_made_here).map(|(name, _)| name);
        let owners = Vec::from_iter(FIRST_OWNERS.map(str::to_owned).into_iter().chain(added));
        let added_later = owners.iter().filter(|owner| !saved.wallet(owner).exists()).cloned().collect();

        let plan = Plan { layout, staging, saved, conditions, owners, added_later };
        plan.require_same_keys(wallet)?;
        Ok(plan)
    }

    fn require_same_keys(&self, program: &Program) -> Result<(), Error> {
        threads::in_parallel(&self.owners, |owner| self.compare_keys(program, owner)).into_iter().collect()
    }

    fn compare_keys(&self, program: &Program, owner: &str) -> Result<(), Error> {
        let own = self.layout.wallet(owner);
        let saved = self.saved.wallet(owner);
        let are_equal = || files::read(&own).is_ok_and(|own| files::read(&saved).is_ok_and(|saved| own == saved));
        if !own.exists() || !saved.exists() || are_equal() {
            return Ok(());
        }

        let [own_keys, saved_keys] = [self.layout, &self.saved].map(|layout| Wallet::of(program, layout, owner).keys());
        let problem = match (own_keys, saved_keys) {
            (Ok(own), Ok(saved)) if own == saved => return Ok(()),
            (Ok(_), Ok(_)) => format!("the wallet of {owner} has other keys than the saved one"),
            (Err(error), _) => format!("cannot compare the keys of {owner} with the saved ones: {error}"),
            (_, Err(error)) => format!("cannot read the saved keys of {owner}: {error}"),
        };
        let hint = format!("move {} elsewhere, and the saved wallet takes its place", shell::word(own));
        Err(Error::new(Kind::Conflict, problem).with_hint(&hint))
    }

    /// The reply to a request that does not allow all that this plan deletes.
    pub fn question(&self, request: &Request) -> Option<Reply> {
        let is_allowed = self.added_later.iter().all(|name| request.may_delete.contains(name));
        (!is_allowed).then(|| Reply::NeedsConsent { people: self.added_later.clone() })
    }

    /// Changes the settings that the network will have.
    pub fn change_settings(&self, change: impl FnOnce(&mut Settings)) -> Result<Settings, Error> {
        let mut settings = Settings::of_existing(&self.saved)?;
        let before = settings.clone();
        change(&mut settings);

        if settings != before {
            settings.save(&self.saved)?;
        }
        Ok(settings)
    }

    /// After this, the network has the saved state, even if this process is killed.
    pub fn commit(self) -> Result<Decided, Error> {
        let wallet_locks = self.owners.iter().map(|owner| self.lock_wallet(owner)).collect::<Result<_, _>>()?;

        let kept = self.leave_out_own_files()?;
        let obsolete = self.obsolete_files()?;
        self.require_free_places(&obsolete)?;

        self.staging.commit(&obsolete)?;
        Ok(Decided { restored: Restored { deleted: self.added_later, kept }, _wallet_locks: wallet_locks })
    }

    fn lock_wallet(&self, owner: &str) -> Result<FileLock, Error> {
        let wallet = self.layout.wallet(owner);
        let path = beside(&wallet, ".lock");
        FileLock::acquire(|| open_lock_file_of(&wallet, &path), WALLET_LIMIT).map_err(|error| match error {
            LockError::Held { .. } => {
                Error::new(Kind::InUse, format!("another command is changing the wallet of {owner}"))
                    .with_hint("let it end first")
            }
            LockError::Open(source) | LockError::Unsupported(source) => Error::file("lock", &path)(source),
        })
    }

    /// Removes the saved files that would replace one of the user's. Returns all files of the user that do not go back.
    fn leave_out_own_files(&self) -> Result<Vec<String>, Error> {
        let mut kept = BTreeSet::new();
        for name in self.saved.names()? {
            if self.is_users(&name) {
                files::remove_all(&self.saved.dir().join(&name))?;
                kept.extend(self.layout.dir().join(&name).exists().then_some(name));
            }
        }

        let others = wallets::owners(self.layout)?.into_iter().filter(|owner| !self.owners.contains(owner));
        kept.extend(others.map(|owner| format!("{owner}.wallet")));
        Ok(Vec::from_iter(kept))
    }

    /// Whether this name of a saved file is taken by something that `down --delete --yes` would keep.
    fn is_users(&self, name: &str) -> bool {
        let layout = self.layout;
        let path = layout.dir().join(name);
        let is_taken = |path: &Path| path.symlink_metadata().is_ok();

        match wallets::owner_of(name).or_else(|| people::name_in(name)) {
            Some(owner) if self.owners.iter().any(|ours| ours == owner) => false,
            Some(owner) => {
                is_taken(&path) || is_taken(&layout.wallet(owner)) || is_taken(&people::file_of(layout, owner))
            }
            None => {
                let ours = [layout.network_file(), layout.settings(), layout.class(), layout.channels()];
                is_taken(&path) && !is_node(name) && !ours.contains(&path)
            }
        }
    }

    /// Fails if an old file cannot be deleted, or a new one cannot be moved to its place.
    fn require_free_places(&self, obsolete: &[PathBuf]) -> Result<(), Error> {
        let dir = self.layout.dir();
        let refuse = |path: PathBuf, problem: &str| {
            let error = Error::new(Kind::Conflict, format!("cannot replace {}, because {problem}", path.display()));
            Err(error.with_hint("nothing was restored, and the network is as it was"))
        };

        for path in obsolete.iter().map(|path| dir.join(path)).filter(|path| path.is_dir() && !path.is_symlink()) {
            if mount_point(&path).ok() != path.parent().and_then(|parent| mount_point(parent).ok()) {
                return refuse(path, "a disk is mounted there");
            }
        }

        for name in self.saved.names()?.iter().filter(|name| !obsolete.contains(&PathBuf::from(name))) {
            let path = dir.join(name);
            if is_node(name) && path.symlink_metadata().is_ok() {
                return refuse(path, "it is not a directory");
            }
            if path.is_dir() && !path.is_symlink() {
                return refuse(path, "it is a directory");
            }
        }
        Ok(())
    }

    /// The old files that must be deleted. Wallets and settings are replaced in one step instead.
    fn obsolete_files(&self) -> Result<Vec<PathBuf>, Error> {
        let layout = self.layout;
        let mut paths = vec![layout.channels(), layout.class()];

        for node in layout.names()?.into_iter().filter(|name| is_node(name) && layout.node_dir(name).is_dir()) {
            let names = node_files::names(Handling::Saved).chain(node_files::names(Handling::Deleted));
            paths.extend(names.map(|name| layout.node_dir(&node).join(name)));
        }

        for owner in &self.owners {
            let endings = wallets::SAVED.iter().chain(&wallets::CACHES).chain([&address_list::ENDING]);
            paths.extend(endings.map(|ending| beside(&layout.wallet(owner), ending)));
        }
        for owner in &self.added_later {
            paths.extend(wallets::ENDINGS.map(|ending| beside(&layout.wallet(owner), ending)));
            paths.push(people::file_of(layout, owner));
        }

        Ok(paths.iter().filter_map(|path| Some(path.strip_prefix(layout.dir()).ok()?.to_owned())).collect())
    }
}

#[cfg(test)]
mod tests;
