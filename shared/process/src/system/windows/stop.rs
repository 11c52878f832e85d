//! Ctrl-C, Ctrl-Break, and the end of the console.

use std::future::poll_fn;
use std::task::Poll;
use std::{io, process};

use tokio::signal::windows::{CtrlBreak, CtrlC, CtrlClose, ctrl_break, ctrl_c, ctrl_close};

use crate::system::StopSignal;

/// The events that ask this process to stop.
#[derive(Debug)]
pub struct StopSignals {
    ctrl_c: CtrlC,
    ctrl_break: CtrlBreak,
    ctrl_close: CtrlClose,
}

impl StopSignals {
    /// Catches these events from now on. Call this inside a tokio runtime.
    pub fn catch() -> io::Result<StopSignals> {
        Ok(StopSignals { ctrl_c: ctrl_c()?, ctrl_break: ctrl_break()?, ctrl_close: ctrl_close()? })
    }

    /// Where Ctrl-C is ignored, Windows does not deliver it at all.
    pub(crate) fn catch_unless_ignored() -> io::Result<StopSignals> {
        StopSignals::catch()
    }

    pub(crate) async fn next(&mut self) -> StopSignal {
        poll_fn(|context| {
            if self.ctrl_c.poll_recv(context).is_ready() {
                Poll::Ready(StopSignal::Interrupt)
            } else if self.ctrl_break.poll_recv(context).is_ready() {
                Poll::Ready(StopSignal::Terminate)
            } else if self.ctrl_close.poll_recv(context).is_ready() {
                Poll::Ready(StopSignal::Hangup)
            } else {
                Poll::Pending
            }
        })
        .await
    }
}

/// Ends this process as if it had not caught the event. The C library's `raise` would exit with 3, which is the code of
/// our programs for "not enough money".
pub(crate) fn end_by(_: StopSignal) -> ! {
    const STATUS_CONTROL_C_EXIT: u32 = 0xC000_013A;

    process::exit(STATUS_CONTROL_C_EXIT.cast_signed())
}

/// Nothing to do: Windows has no limit for the size of a file that ends a process.
pub fn survive_file_limit() {}
