//! The thread that writes the report. If the terminal is paused (Ctrl-S) or a reader stalls, a write can take forever,
//! and mining must not wait for it. So lines wait in a queue with a limit. Only the latest status line is kept.
//! Mining also continues when the output is closed, so a failed write only loses its lines.

use std::io::Write;
use std::mem;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tally_primitives::sync::lock;
use tally_process::threads;

/// The most bytes that may wait. That is thousands of lines, so that a slow reader misses none.
const WAITING_MAX_BYTES: usize = 4 << 20;

/// Bytes written at a time. Each piece that is written shows that somebody reads.
const PIECE_BYTES: usize = 16 << 10;

type Sink = Box<dyn Write + Send>;

/// The handle of the writing thread. When it is dropped, the thread writes what is left, and ends.
pub(super) struct Printer {
    shared: Arc<Channel>,
}

#[derive(Default)]
struct Channel {
    queue: Mutex<Queue>,
    changed: Condvar,
}

#[derive(Default)]
struct Queue {
    /// Each line has its line break.
    lines: String,
    status: Option<String>,
    /// Whether the thread is writing something that is no longer in the queue.
    is_writing: bool,
    pieces_written: u64,
    is_closed: bool,
}

impl Queue {
    fn is_empty(&self) -> bool {
        self.lines.is_empty() && self.status.is_none()
    }

    fn is_done(&self) -> bool {
        self.is_empty() && !self.is_writing
    }
}

impl Printer {
    pub(super) fn start(out: Sink, terminal: Option<Sink>) -> Printer {
        let shared = Arc::<Channel>::default();
        let for_thread = Arc::clone(&shared);
        std::thread::spawn(move || Writer { out, terminal }.run(&for_thread));
        Printer { shared }
    }

    /// Adds a line, without waiting. Returns false if there is no room, because nobody reads.
    pub(super) fn line(&self, text: &str) -> bool {
        let mut queue = self.shared.lock();
        if queue.lines.len() + text.len() >= WAITING_MAX_BYTES {
            return false;
        }
        queue.lines.push_str(text);
        queue.lines.push('\n');
        // The status line is older than this line, and would be drawn below it.
        queue.status = None;
        drop(queue);
        self.shared.changed.notify_all();
        true
    }

    pub(super) fn status(&self, text: String) {
        self.shared.change(|queue| queue.status = Some(text));
    }

    /// Waits until everything is written. False if nobody has read anything for this long.
    pub(super) fn finish(&self, patience: Duration) -> bool {
        let mut queue = self.shared.lock();
        while !queue.is_done() {
            let before = queue.pieces_written;
            let is_stuck = |queue: &mut Queue| !queue.is_done() && queue.pieces_written == before;
            let waited = self.shared.changed.wait_timeout_while(queue, patience, is_stuck);
            let (guard, timeout) = waited.unwrap_or_else(PoisonError::into_inner);
            if timeout.timed_out() {
                return false;
            }
            queue = guard;
        }
        true
    }
}

impl Drop for Printer {
    fn drop(&mut self) {
        self.shared.change(|queue| queue.is_closed = true);
    }
}

impl Channel {
    fn lock(&self) -> MutexGuard<'_, Queue> {
        lock(&self.queue)
    }

    /// Waits for something to write: lines, and the status line below them. `None` at the end.
    fn next(&self) -> Option<(String, Option<String>)> {
        let waited = self.changed.wait_while(self.lock(), |queue| queue.is_empty() && !queue.is_closed);
        let mut queue = waited.unwrap_or_else(PoisonError::into_inner);
        if queue.is_empty() {
            return None;
        }
        queue.is_writing = true;
        let lines = mem::take(&mut queue.lines);
        Some((lines, queue.status.take()))
    }

    fn change(&self, change: impl FnOnce(&mut Queue)) {
        change(&mut self.lock());
        self.changed.notify_all();
    }
}

struct Writer {
    out: Sink,
    terminal: Option<Sink>,
}

impl Writer {
    fn run(mut self, shared: &Channel) {
        while let Some((lines, status)) = shared.next() {
            if !lines.is_empty() {
                self.draw_status("");
            }

            for piece in lines.as_bytes().chunks(PIECE_BYTES) {
                write_or_lose(&mut self.out, piece);
                shared.change(|queue| queue.pieces_written += 1);
            }

            if let Some(status) = status {
                self.draw_status(&status);
            }
            shared.change(|queue| queue.is_writing = false);
        }
    }

    /// Replaces the terminal's last line, which is the status line.
    fn draw_status(&mut self, status: &str) {
        if let Some(terminal) = &mut self.terminal {
            write_or_lose(terminal, format!("\r\x1b[2K{status}").as_bytes());
        }
    }
}

fn write_or_lose(sink: &mut Sink, bytes: &[u8]) {
    let _ = sink.write_all(bytes);
    let _ = sink.flush();
}

/// Writes something that may have to wait for a reader. Returns when it is written, or after `patience`.
pub fn write_within(patience: Duration, write: impl FnOnce() + Send + 'static) {
    let (is_done, done) = std::sync::mpsc::channel::<()>();
    threads::spawn_or_run("last-words", move || {
        write();
        drop(is_done);
    });
    // Nothing is ever sent. This returns when the thread drops its end, or when the time is over.
    let _ = done.recv_timeout(patience);
}
