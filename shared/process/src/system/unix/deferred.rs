//! Lets a stop signal wait for a moment, so that a question can restore the terminal first. This needs no thread.

use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};

use signal_hook::flag;

use super::stop::{
    ALL, ENDS_AT_ONCE, IS_CAUGHT, end_by, exit_code_for, is_ignored, number_of, signals_can_end_process,
};
use crate::system::StopSignal;

/// The index in [`ALL`] of the signal that has arrived.
static ARRIVED: LazyLock<Arc<AtomicUsize>> = LazyLock::new(Arc::default);
const NO_SIGNAL: usize = usize::MAX;

/// A signal that arrives while this exists ends the process when this is dropped, unless the program catches it.
pub(super) struct DeferredSignals(());

impl DeferredSignals {
    pub fn begin() -> io::Result<DeferredSignals> {
        static HANDLERS: LazyLock<io::Result<()>> = LazyLock::new(install_handlers);

        ARRIVED.store(NO_SIGNAL, Ordering::SeqCst);
        ENDS_AT_ONCE.store(false, Ordering::SeqCst);
        let deferred = DeferredSignals(());

        HANDLERS.as_ref().map_err(io::Error::other)?;
        Ok(deferred)
    }

    pub fn arrived(&self) -> Option<StopSignal> {
        ALL.get(ARRIVED.load(Ordering::SeqCst)).copied()
    }
}

impl Drop for DeferredSignals {
    fn drop(&mut self) {
        if IS_CAUGHT.load(Ordering::SeqCst) {
            return;
        }

        ENDS_AT_ONCE.store(true, Ordering::SeqCst);
        if let Some(stop) = self.arrived() {
            end_by(stop);
        }
    }
}

fn install_handlers() -> io::Result<()> {
    for (index, stop) in ALL.into_iter().enumerate().filter(|(_, stop)| !is_ignored(*stop)) {
        let number = number_of(stop);
        flag::register_usize(number, Arc::clone(&ARRIVED), index)?;

        if signals_can_end_process() {
            flag::register_conditional_default(number, Arc::clone(&ENDS_AT_ONCE))?;
        } else {
            flag::register_conditional_shutdown(number, exit_code_for(stop), Arc::clone(&ENDS_AT_ONCE))?;
        }
    }
    Ok(())
}
