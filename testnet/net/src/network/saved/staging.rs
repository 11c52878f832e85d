//! The unpacked files of a saved network, before they replace the network's own.
//!
//! No rename leads from one disk to another, and a node's directory may be a link to another disk. So every file is
//! unpacked below the directory into which it will move. Whatever can fail for lack of space or rights fails here.

use std::fs::{self, File};
use std::io;
use std::ops::Deref;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tally_local::testnet::Chain;
use tally_process::files::{list_directory, sync_name};
use tally_process::system::replace_file;

use super::is_node;
use crate::files::{self, Error, Layout};
use crate::network::{new_chain, wallets};

/// In the network's directory, and in those of its nodes. What a crash leaves there is removed by the next `up`.
pub(crate) const UNPACKING: &str = "saved-network.unpacking";

/// The name of the unpacked directory once it is [committed](Staging::commit).
pub(crate) const RESTORING: &str = "saved-network.restoring";

// In that directory:
pub(super) const FILES: &str = "files";
pub(super) const CONDITIONS: &str = "conditions.json";
pub(super) const OBSOLETE: &str = "obsolete.json";
pub(super) const NODE_PARTS: &str = "nodes.json";
const RESTORED_NODES: &str = "restored-nodes.json";

/// Where the files of one saved network are unpacked.
#[derive(Debug)]
pub struct Staging {
    layout: Layout,
    /// Tells it apart from those of other commands.
    id: u32,
}

/// The nodes that have unpacked files in their own directories.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct NodeParts {
    pub id: u32,
    pub nodes: Vec<String>,
}

impl Staging {
    pub(super) fn of(layout: &Layout, id: u32) -> Staging {
        Staging { layout: layout.clone(), id }
    }

    pub fn id(&self) -> u32 {
        self.id
    }

    /// Laid out like a network's directory.
    pub(super) fn files(&self) -> PathBuf {
        self.directory().join(FILES)
    }

    pub(super) fn conditions(&self) -> PathBuf {
        self.directory().join(CONDITIONS)
    }

    /// Has a [`RestoredNodes`](tally_local::testnet::RestoredNodes) once the stores are checked.
    pub(super) fn restored_nodes(&self) -> PathBuf {
        self.directory().join(RESTORED_NODES)
    }

    /// Where to unpack the file that has this path in the network's directory.
    pub(super) fn place_of(&self, path: &Path) -> PathBuf {
        let mut parts = path.iter();
        match parts.next().and_then(|first| first.to_str()) {
            Some(node) if is_node(node) && self.layout.node_dir(node).is_dir() => self.part_of(node).join(parts),
            _ => self.files().join(path),
        }
    }

    /// The unpacked files of a node that has a directory already.
    pub(super) fn part_of(&self, node: &str) -> PathBuf {
        self.below(&self.layout.node_dir(node))
    }

    fn directory(&self) -> PathBuf {
        self.below(self.layout.dir())
    }

    fn below(&self, dir: &Path) -> PathBuf {
        dir.join(UNPACKING).join(format!("network-{:08x}", self.id))
    }

    fn node_parts(&self) -> Result<NodeParts, Error> {
        let nodes = self.layout.names()?.into_iter().filter(|name| is_node(name) && self.part_of(name).is_dir());
        Ok(NodeParts { id: self.id, nodes: nodes.collect() })
    }

    fn all_directories(&self) -> Result<Vec<PathBuf>, Error> {
        let parts = self.node_parts()?.nodes.into_iter().map(|node| self.part_of(&node));
        Ok(parts.chain([self.directory()]).collect())
    }

    /// The old files are deleted next, so the new ones must survive a power cut.
    pub(super) fn sync(&self) -> Result<(), Error> {
        for dir in self.all_directories()? {
            let names = || dir.ancestors().take(2).try_for_each(sync_name);
            sync_tree(&dir).and_then(|()| names()).map_err(Error::file("write", &dir))?;
        }
        Ok(())
    }

    /// Decides for these files, and for a new id of the chain. The `obsolete` paths are relative to the network's
    /// directory.
    pub(super) fn commit(&self, obsolete: &[PathBuf]) -> Result<(), Error> {
        let saved = Layout::open(Some(&self.files()))?;
        let restored_wallets = wallets::owners(&saved)?.iter().map(|owner| format!("{owner}.wallet")).collect();
        let restored_nodes = files::json_in(&self.restored_nodes()).unwrap_or_default();
        files::save_json(&saved.chain(), &Chain { restored_wallets, restored_nodes, ..new_chain()? })?;

        let unpacked = self.directory();
        files::save_json(&unpacked.join(OBSOLETE), &obsolete)?;
        files::save_json(&unpacked.join(NODE_PARTS), &self.node_parts()?)?;

        let committed = self.layout.dir().join(RESTORING);
        files::remove_all(&committed)?;
        replace_file(&unpacked, &committed).map_err(Error::file("write", &committed))
    }
}

fn sync_tree(path: &Path) -> io::Result<()> {
    if !path.is_dir() {
        return File::options().write(true).open(path)?.sync_all();
    }

    let entries = list_directory(path)?;
    entries.iter().try_for_each(|entry| sync_tree(&entry.path()))?;
    entries.first().map_or(Ok(()), |entry| sync_name(&entry.path()))
}

/// A [`Staging`] of this process. Dropping it removes the files, unless somebody has committed them.
#[derive(Debug)]
pub struct Unpacked(Staging);

impl Unpacked {
    pub(super) fn new(layout: &Layout) -> Result<Unpacked, Error> {
        let id = getrandom::u32().map_err(Error::system("get random numbers"))?;
        let unpacked = Unpacked(Staging::of(layout, id));
        files::make_private_directory(&unpacked.files())?;
        Ok(unpacked)
    }
}

impl Deref for Unpacked {
    type Target = Staging;

    fn deref(&self) -> &Staging {
        &self.0
    }
}

impl Drop for Unpacked {
    fn drop(&mut self) {
        // Either this rename succeeds, or that of the commit. If a removal fails, the next `up` repeats it.
        let discarded = self.directory().with_extension("discarded");
        if replace_file(&self.directory(), &discarded).is_ok() {
            for dir in self.all_directories().unwrap_or_default().iter().chain([&discarded]) {
                let _ = remove_part(dir);
            }
        }
        let _ = fs::remove_dir(self.layout.dir().join(UNPACKING));
    }
}

/// Removes a directory in [`UNPACKING`]. That stays while another command uses it.
pub(super) fn remove_part(dir: &Path) -> Result<(), Error> {
    files::remove_all(dir)?;
    let _ = dir.parent().map(fs::remove_dir);
    Ok(())
}
