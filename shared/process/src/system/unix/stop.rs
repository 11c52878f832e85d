//! Ctrl-C, SIGTERM and SIGHUP. A caller may ignore some of them for its command: `nohup` ignores SIGHUP, and `&` in a
//! script ignores SIGINT.

use std::future::poll_fn;
use std::process::{self, Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};
use std::task::Poll;
use std::{fs, io};

use rustix::process::Signal as SystemSignal;
use signal_hook::low_level::emulate_default_handler;
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::system::StopSignal;

pub(super) const ALL: [StopSignal; 3] = [StopSignal::Interrupt, StopSignal::Terminate, StopSignal::Hangup];

/// Set once the program handles the signals itself.
pub(super) static IS_CAUGHT: AtomicBool = AtomicBool::new(false);

/// A handler cannot be removed. So those of `deferred.rs` end the process while
/// this is set, as the system would without them.
pub(super) static ENDS_AT_ONCE: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

/// The signals that ask this process to stop.
#[derive(Debug)]
pub struct StopSignals {
    signals: Vec<(Signal, StopSignal)>,
}

impl StopSignals {
    /// Catches these signals from now on, except a SIGHUP that is ignored. Call this inside a tokio runtime.
    pub fn catch() -> io::Result<StopSignals> {
        StopSignals::catch_if(|stop| stop != StopSignal::Hangup || !is_ignored(stop))
    }

    pub(crate) fn catch_unless_ignored() -> io::Result<StopSignals> {
        StopSignals::catch_if(|stop| !is_ignored(stop))
    }

    fn catch_if(is_wanted: fn(StopSignal) -> bool) -> io::Result<StopSignals> {
        let mut signals = Vec::new();
        for stop in ALL.into_iter().filter(|stop| is_wanted(*stop)) {
            signals.push((signal(SignalKind::from_raw(number_of(stop)))?, stop));
        }

        IS_CAUGHT.store(true, Ordering::SeqCst);
        ENDS_AT_ONCE.store(false, Ordering::SeqCst);
        Ok(StopSignals { signals })
    }

    pub(crate) async fn next(&mut self) -> StopSignal {
        poll_fn(|context| {
            let received =
                |(signal, stop): &mut (Signal, StopSignal)| signal.poll_recv(context).is_ready().then_some(*stop);
            self.signals.iter_mut().find_map(received).map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }
}

pub(super) fn number_of(stop: StopSignal) -> i32 {
    match stop {
        StopSignal::Interrupt => SystemSignal::INT,
        StopSignal::Terminate => SystemSignal::TERM,
        StopSignal::Hangup => SystemSignal::HUP,
    }
    .as_raw()
}

/// Ends this process as if it had not caught the signal.
pub(crate) fn end_by(stop: StopSignal) -> ! {
    if signals_can_end_process() {
        let _ = emulate_default_handler(number_of(stop));
    }
    process::exit(exit_code_for(stop))
}

/// The system drops a signal to process 1, as in a container, unless it has a handler. signal-hook would then abort.
pub(super) fn signals_can_end_process() -> bool {
    process::id() != 1
}

/// The code that a shell shows for the signal.
pub(super) fn exit_code_for(stop: StopSignal) -> i32 {
    128 + number_of(stop)
}

/// Handles the signal that the system sends when a file grows beyond `ulimit -f`. Unhandled, it would end the process;
/// handled, the write fails as on a full disk. Call this inside a tokio runtime.
pub fn survive_file_limit() {
    // The handler stays when this is dropped. Without it only the error message is lost.
    let _ = signal(SignalKind::from_raw(SystemSignal::XFSZ.as_raw()));
}

/// Catching a signal changes the answer.
pub(super) fn is_ignored(stop: StopSignal) -> bool {
    let number = number_of(stop);
    match fs::read_to_string("/proc/self/status") {
        Ok(status) => is_ignored_in(&status, number),
        // This is not Linux. A shell inherits the signals that we ignore, and survives its own signal only then.
        Err(_) => {
            let mut shell = Command::new("sh");
            shell.arg("-c").arg(format!("kill -{number} $$"));
            shell.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
            shell.status().is_ok_and(|status| status.success())
        }
    }
}

/// Reads the mask of ignored signals, whose lowest bit is signal 1.
fn is_ignored_in(status: &str, number: i32) -> bool {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok()).is_some_and(|mask| mask >> (number - 1) & 1 == 1)
}

#[cfg(test)]
mod tests;
