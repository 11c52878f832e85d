//! How commands reach the `up` that holds a directory's lock. They use two files beside the lock: Windows has no signal
//! that asks a process to stop and cannot read a locked file, and a network need not have a control room.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::{Error, Layout, json_in, save_json};

pub(crate) const HOLDER_FILE: &str = "up.lock.holder";
pub(crate) const STOP_FILE: &str = "up.lock.stop";

/// What a running `up` says about itself. A killed one leaves this behind, so it counts only while the lock is held.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holder {
    pub pid: u32,
    /// Where the directory was at the start.
    pub dir: PathBuf,
    /// The values of its options, by their names. `None` while the network starts or stops.
    pub options: Option<BTreeMap<String, String>>,
}

impl Holder {
    /// `None` if another command holds the lock.
    pub fn load(layout: &Layout) -> Option<Holder> {
        let path = layout.dir().join(HOLDER_FILE);
        path.is_file().then(|| json_in(&path))?
    }

    /// Describes this process.
    pub fn save(layout: &Layout, options: Option<BTreeMap<String, String>>) -> Result<(), Error> {
        layout.require_in_place()?;
        let holder = Holder { pid: std::process::id(), dir: layout.dir().to_owned(), options };
        save_json(&layout.dir().join(HOLDER_FILE), &holder)
    }
}

/// Asks the [`Holder`] to stop, and says what happens afterwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StopRequest {
    KeepChain,
    DeleteChain,
    DeleteNetwork,
}

impl StopRequest {
    pub fn load(layout: &Layout) -> Option<StopRequest> {
        json_in(&layout.dir().join(STOP_FILE))
    }

    pub(crate) fn save(self, layout: &Layout) -> Result<(), Error> {
        save_json(&layout.dir().join(STOP_FILE), &self)
    }
}
