//! `blocks` and `index` as links to disks that also have the operator's files.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use tally_node_store::index::engine::Engine;

const HARMLESS: [&str; 5] = ["notes.txt", "photos/a.jpg", "db.part", "blocks-1.dat", "undo-00099.dat/a"];

/// What an engine would take for its own, if it looked only at the name.
fn lookalikes(engine: Engine) -> &'static [&'static str] {
    match engine {
        Engine::Fjall => &["version", "lock", "recent.log", "0.jnl", "diary.jnl", "keyspaces/shop"],
        Engine::Sled => &["conf", "db", "snap.00FF", "snap.2027-01", "blobs/7"],
        Engine::Redb => &["index.redb"],
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lookalikes {
    Files,
    Folders,
}

#[derive(PartialEq, Eq)]
struct State {
    mode: u32,
    content: Option<Vec<u8>>,
}

impl State {
    fn of(path: &Path) -> Option<Self> {
        Some(Self { mode: path.symlink_metadata().ok()?.permissions().mode(), content: fs::read(path).ok() })
    }
}

pub struct SharedDisks {
    root: PathBuf,
    foreign: BTreeMap<PathBuf, Option<State>>,
}

impl SharedDisks {
    /// Moves both directories out of a data directory whose index `engine` has made.
    pub fn behind(data_dir: &Path, engine: Engine, kind: Lookalikes) -> Self {
        let mut disks = Self { root: data_dir.with_extension("disks"), foreign: BTreeMap::new() };
        fs::create_dir(&disks.root).unwrap();

        for part in ["blocks", "index"] {
            let disk = disks.root.join(part);
            fs::rename(data_dir.join(part), &disk).unwrap();
            symlink(&disk, data_dir.join(part)).unwrap();

            let others = Engine::ALL.into_iter().filter(|other| part == "blocks" || *other != engine);
            for path in others.flat_map(lookalikes).map(|name| disk.join(name)) {
                disks.add(&if kind == Lookalikes::Folders { path.join("a") } else { path });
            }
            for name in HARMLESS {
                disks.add(&disk.join(name));
            }
        }

        disks.add(&disks.root.join("index/blocks-00000.dat"));
        disks
    }

    /// Makes a file that everybody can reach.
    fn add(&mut self, file: &Path) {
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, "the only copy").unwrap();

        for path in file.ancestors().take_while(|path| *path != self.root) {
            fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
            self.foreign.insert(path.to_owned(), State::of(path));
        }
    }

    /// A foreign file or folder that is gone, or has another content or mode.
    pub fn first_changed(&self) -> Option<&PathBuf> {
        self.foreign.iter().find(|(path, state)| State::of(path) != **state).map(|(path, _)| path)
    }
}

impl Drop for SharedDisks {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.root);
    }
}
