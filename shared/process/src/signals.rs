//! Ctrl-C and similar signals ask a program to stop.

use std::io;
use std::mem::ManuallyDrop;

use tokio::runtime::Builder;

use crate::system::{Stop, StopSignals, has_terminal};
use crate::threads;

/// The same as [`on_stop`], for programs that were written when services had a function of their own.
pub use on_stop as on_stop_of_service;

/// Calls `react` on a thread of its own, each time that the program is asked to stop. Both system and shell send a
/// signal when a terminal closes, and only the first one counts: a second request means "stop at once".
/// Without a terminal a hang-up does not count: programs that rotate logs send one to every service.
pub fn on_stop(mut react: impl FnMut() + Send + 'static) -> io::Result<()> {
    let stops_by_hangup = has_terminal();
    // It serves until the program ends. If the thread is refused, dropping it inside another runtime would panic.
    let runtime = ManuallyDrop::new(Builder::new_current_thread().enable_io().build()?);
    let mut signals = {
        let _inside = runtime.enter();
        StopSignals::catch()?
    };
    let wait = move || {
        let mut is_asked = false;
        loop {
            let stop = runtime.block_on(signals.wait());
            if stop == Stop::Asked || (stops_by_hangup && !is_asked) {
                is_asked = true;
                react();
            }
        }
    };
    threads::spawn("signals", wait)?;
    Ok(())
}
