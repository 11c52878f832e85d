//! Takes an existing network back to a saved one: which files are replaced, which are deleted, and which stay.
//!
//! The command unpacks the file ([`Unpacked`]). The process that holds the directory's lock then makes a [`Plan`], and
//! carries it out: the running `up`, or the command itself.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tally_process::files::{FileLock, LockError, beside, list_directory, open_lock_file_of, sync_name};
use tally_process::testnet::address_list;
use tally_process::{shell, threads};

use super::replacement::{self, CONDITIONS, FILES};
use super::{Conditions, NODE_DIRS, NODE_FILES, UNPACKING, is_node, unpack_into};
use crate::files::{self, Error, FIRST_OWNERS, Layout};
use crate::network::{Program, Settings, Wallet, people, rules, wallets};

/// A node's files that no saved network has, but that describe its old chain, or would bring it back.
const OF_OLD_CHAIN: [&str; 4] = ["rules.json", "rebuild-index", "checkpoint", "exported-blocks.hex"];

/// How long a wallet's command may take to finish its change.
const WALLET_LIMIT: Duration = Duration::from_secs(10);

/// A saved network, unpacked and checked inside the network's directory. Dropping it removes what is left of it.
#[derive(Debug)]
pub struct Unpacked {
    /// Tells it apart from those of other commands.
    pub id: u32,
    dir: PathBuf,
}

impl Unpacked {
    pub fn new(file: &Path, layout: &Layout) -> Result<Unpacked, Error> {
        let id = getrandom::u32().map_err(Error::system("get random numbers"))?;
        let unpacked = Unpacked { id, dir: directory(layout, id) };

        let new_files = unpacked.dir.join(FILES);
        let conditions = unpack_into(file, &new_files, || Ok(()))?;
        require_same_genesis(file, layout, &Layout::open(Some(&new_files))?)?;
        // Its network file may name other machines.
        layout.check()?;

        sync_tree(&new_files).map_err(Error::file("write", &new_files))?;
        files::save_json(&unpacked.dir.join(CONDITIONS), &conditions)?;
        Ok(unpacked)
    }
}

impl Drop for Unpacked {
    fn drop(&mut self) {
        // If this fails, the next `up` removes it. The parent stays while another command uses it.
        let _ = fs::remove_dir_all(&self.dir);
        let _ = self.dir.parent().map(fs::remove_dir);
    }
}

fn directory(layout: &Layout, id: u32) -> PathBuf {
    layout.dir().join(UNPACKING).join(format!("{id:08x}"))
}

fn require_same_genesis(file: &Path, layout: &Layout, saved: &Layout) -> Result<(), Error> {
    if rules::load(saved)?.genesis_hash() == rules::load(layout)?.genesis_hash() {
        return Ok(());
    }

    let dir = layout.dir().display();
    let error = Error::other(format!("{} has another genesis block than the network in {dir}", file.display()));
    Err(error.with_hint(&format!("start it on its own: `testnet up --from {} --dir NEW`", shell::word(file))))
}

/// The old files are deleted next, so the new ones must survive a power cut.
fn sync_tree(path: &Path) -> io::Result<()> {
    if !path.is_dir() {
        return File::options().write(true).open(path)?.sync_all();
    }

    let entries = list_directory(path)?;
    entries.iter().try_for_each(|entry| sync_tree(&entry.path()))?;
    entries.first().map_or(Ok(()), |entry| sync_name(&entry.path()))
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
    unpacked: PathBuf,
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

        let unpacked = directory(layout, id);
        let conditions = files::load_json(layout, &unpacked.join(CONDITIONS))?;
        let conditions = conditions.ok_or_else(|| Error::other("the unpacked files were deleted; try again"))?;
        let saved = Layout::open(Some(&unpacked.join(FILES)))?;

        let added = people::added(layout)?.into_iter().filter(|(_, added)| added.is_made_here).map(|(name, _)| name);
        let owners = Vec::from_iter(FIRST_OWNERS.map(str::to_owned).into_iter().chain(added));
        let added_later = owners.iter().filter(|owner| !saved.wallet(owner).exists()).cloned().collect();

        let plan = Plan { layout, unpacked, saved, conditions, owners, added_later };
        plan.require_same_keys(wallet)?;
        Ok(plan)
    }

    fn require_same_keys(&self, program: &Program) -> Result<(), Error> {
        thread::scope(|scope| {
            let compare = |owner| threads::beside(scope, move || self.compare_keys(program, owner));
            let tasks = Vec::from_iter(self.owners.iter().map(String::as_str).map(compare));
            tasks.into_iter().try_for_each(|task| task.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
        })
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
        Err(Error::other(problem).with_hint(&hint))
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
        replacement::commit(self.layout, &self.unpacked, &self.obsolete_files()?)?;
        Ok(Decided { restored: Restored { deleted: self.added_later, kept }, _wallet_locks: wallet_locks })
    }

    fn lock_wallet(&self, owner: &str) -> Result<FileLock, Error> {
        let wallet = self.layout.wallet(owner);
        let path = beside(&wallet, ".lock");
        FileLock::acquire(|| open_lock_file_of(&wallet, &path), WALLET_LIMIT).map_err(|error| match error {
            LockError::Held { .. } => {
                Error::other(format!("another command is changing the wallet of {owner}")).with_hint("let it end first")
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

    /// The old files that must be deleted. Wallets and settings are replaced in one step instead.
    fn obsolete_files(&self) -> Result<Vec<PathBuf>, Error> {
        let layout = self.layout;
        let mut paths = vec![layout.channels(), layout.class()];

        for node in layout.names()?.into_iter().filter(|name| is_node(name) && layout.node_dir(name).is_dir()) {
            let names = NODE_FILES.iter().chain(&NODE_DIRS).chain(&OF_OLD_CHAIN);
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
