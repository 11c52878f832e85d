//! Ctrl-C and similar signals ask a program to stop.

use std::io;
use std::mem::ManuallyDrop;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::runtime::Builder;

use crate::system::{StopSignal, StopSignals, end_by, has_terminal};
use crate::threads;

/// Whether the program stops by itself after a signal.
static REACTS: AtomicBool = AtomicBool::new(false);

/// Calls `react` on a thread of its own, each time that the program is asked to stop. Both system and shell send a
/// signal when a terminal closes, and only the first one counts: a second request means "stop at once".
/// Without a terminal a hang-up does not count: programs that rotate logs send one to every service.
pub fn on_stop(mut react: impl FnMut() + Send + 'static) -> io::Result<()> {
    let stops_by_hangup = has_terminal();
    let mut is_asked = false;

    watch(StopSignals::catch, move |signal| {
        if signal != StopSignal::Hangup || (stops_by_hangup && !is_asked) {
            is_asked = true;
            react();
        }
    })?;

    REACTS.store(true, Ordering::SeqCst);
    Ok(())
}

/// For a short command: a signal ends it as it ends any other, but `last_step` runs first. A signal that the caller
/// ignores stays ignored. The signal itself ends the process, because otherwise a shell would continue its loop.
/// A later [`on_stop`] takes its place.
pub fn before_ending(last_step: impl Fn() + Send + 'static) -> io::Result<()> {
    watch(StopSignals::catch_unless_ignored, move |signal| {
        if !REACTS.load(Ordering::SeqCst) {
            last_step();
            end_by(signal);
        }
    })
}

fn watch(catch: fn() -> io::Result<StopSignals>, mut react: impl FnMut(StopSignal) + Send + 'static) -> io::Result<()> {
    // It serves until the program ends. If the thread is refused, dropping it inside another runtime would panic.
    let runtime = ManuallyDrop::new(Builder::new_current_thread().enable_io().build()?);
    let mut signals = {
        let _inside = runtime.enter();
        catch()?
    };

    threads::spawn("signals", move || {
        loop {
            react(runtime.block_on(signals.next()));
        }
    })?;
    Ok(())
}
