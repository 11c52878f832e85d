//! How a result reaches its caller. An order is in doubt until then, so the wallet must know whether it has arrived.

use std::io::{self, ErrorKind, Write};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tally_primitives::sync;
use tally_wallet_core::orders::OrderRef;
use tally_wallet_library::files::wallet_file::WalletFile;
use tally_wallet_library::payments::note_interrupted_wait;

/// How long Ctrl-C waits for the wallet's lock. A look at the chain may hold it.
const LOCK_PATIENCE: Duration = Duration::from_secs(2);

/// Writes a result and its line break in one piece. A reader such as `head -1` may leave after the first write, and a
/// second write would take it for a caller that has died.
pub(crate) fn write_result(output: &mut impl Write, text: &str) -> io::Result<()> {
    let bytes = format!("{text}\n").into_bytes();
    let written = match output.write(&bytes) {
        Err(error) if error.kind() == ErrorKind::Interrupted => 0,
        written => written?,
    };

    // Only a result that is larger than a pipe has a rest.
    match output.write_all(&bytes[written..]).and_then(|()| output.flush()) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe && written > 0 => Ok(()),
        result => result,
    }
}

/// The payment that a wait prints before it has a result. The thread that handles Ctrl-C shares it.
pub(super) struct EarlyReport {
    order: OrderRef,
    file: Option<Mutex<WalletFile>>,
    /// Set from the start of the write on: its reader may interrupt before the write returns.
    is_printed: AtomicBool,
}

impl EarlyReport {
    pub fn new(file: &WalletFile, order: OrderRef) -> EarlyReport {
        EarlyReport { order, file: file.reopen().ok().map(Mutex::new), is_printed: AtomicBool::new(false) }
    }

    pub fn print(&self, text: &str) {
        self.is_printed.store(true, Ordering::SeqCst);
        if write_result(&mut io::stdout().lock(), text).is_err() {
            self.is_printed.store(false, Ordering::SeqCst);
        }
    }

    pub fn is_printed(&self) -> bool {
        self.is_printed.load(Ordering::SeqCst)
    }

    /// Lets a later `bump` end the order's doubt. If this fails, the doubt only lasts longer, which never pays twice.
    pub fn store_interruption(&self) {
        let Some(mut file) = self.file.as_ref().filter(|_| self.is_printed()).map(sync::lock) else { return };
        let _ = note_interrupted_wait(&mut file, self.order, LOCK_PATIENCE);
    }
}

#[cfg(test)]
mod tests;
