//! The right to use a network's directory, from before the first node starts until the last one has stopped.

use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use tally_local::testnet::TRUST_FILE;
use tally_process::files::{FileLock, open_lock_file};
use tally_process::threads;

use crate::files::holder::{Holder, StopRequest};
use crate::files::{Error, Layout, remove_if_there};
use crate::network::leftovers::BESIDE_LOCK;
use crate::network::{self, saved};
use crate::terminal::Interrupts;

/// Between two looks at the directory. `down` takes up to this much longer.
const WATCH_PAUSE: Duration = Duration::from_millis(100);

/// How long an `up` may take to notice that its directory was moved, and to stop.
const MOVED_LIMIT: Duration = Duration::from_secs(10);

/// Commands that check the directory hold the lock of the permission for a moment.
const TRUST_LIMIT: Duration = Duration::from_secs(5);

/// Dropping it releases the directory.
#[derive(Debug)]
pub struct Claim {
    layout: Layout,
    /// The watching thread ends when this is dropped.
    watcher: Option<Sender<()>>,
    _permission: Option<FileLock>,
    _lock: FileLock,
}

impl Claim {
    /// Checks the directory and locks it. Fails with [`Error::InUse`] if a network runs there. It must be empty if
    /// the network comes `from` a saved one.
    pub fn take(layout: Layout, from: Option<&Path>) -> Result<Claim, Error> {
        // Before anything is written or removed there.
        layout.check()?;
        match from {
            Some(_) => saved::refuse_unless_empty(&layout)?,
            None => network::refuse_strangers_beside_wallets(&layout)?,
        }

        let was_moved = Holder::load(&layout).is_some_and(|holder| holder.dir != layout.dir());
        let lock = layout.lock(if was_moved { MOVED_LIMIT } else { Duration::ZERO })?;
        let layout = layout.watched()?;

        // The first check passes a directory without a network, and one that another `up` trusts.
        layout.check()?;
        remove_files_beside_lock(&layout)?;

        let permission = layout.is_trusted().then(|| share_permission(&layout)).transpose()?;
        Ok(Claim { layout, watcher: None, _permission: permission, _lock: lock })
    }

    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    /// Sends an interrupt when a command asks the network to stop, or when its directory is deleted or moved.
    pub fn watch(&mut self, interrupts: &Interrupts) -> Result<(), Error> {
        let (watcher, dropped) = channel();
        let layout = self.layout.clone();
        let interrupt = interrupts.sender();

        let watch = move || {
            while dropped.recv_timeout(WATCH_PAUSE) == Err(RecvTimeoutError::Timeout) {
                if layout.is_gone() || StopRequest::load(&layout).is_some() {
                    // Without a receiver, the program ends anyway.
                    let _ = interrupt.send(());
                    return;
                }
            }
        };
        threads::spawn("directory", watch).map_err(Error::system("start a thread"))?;

        self.watcher = Some(watcher);
        Holder::save(&self.layout, None)
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        if !self.layout.is_gone() {
            // Without the lock they mean nothing.
            let _ = remove_files_beside_lock(&self.layout);
        }
    }
}

fn remove_files_beside_lock(layout: &Layout) -> Result<(), Error> {
    BESIDE_LOCK.iter().try_for_each(|name| remove_if_there(&layout.dir().join(name)))
}

/// Lets other commands use the directory while this process lives. No archive and no copy can contain a held lock.
fn share_permission(layout: &Layout) -> Result<FileLock, Error> {
    let path = layout.dir().join(TRUST_FILE);
    FileLock::acquire(|| open_lock_file(&path), TRUST_LIMIT).map_err(Error::system("pass on --trust-dir"))
}
