//! An output for a program that keeps running. A paused terminal or a full pipe must not stop it.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tally_primitives::sync::lock;

use crate::system::is_regular_file;

/// The most bytes that wait for a reader: thousands of lines. Further lines are dropped and counted.
const MAX_WAITING_BYTES: usize = 1 << 20;

/// How long the program waits for a line to be written. As long as somebody reads, a crash therefore loses no line.
const PATIENCE: Duration = Duration::from_millis(50);

/// How long a program that ends waits for a reader that takes nothing.
const LAST_PATIENCE: Duration = Duration::from_secs(2);

/// Each write is one piece, which is written or dropped whole, and never fails. All clones are the same output.
#[derive(Clone)]
pub struct Log(Arc<Shared>);

struct Shared {
    out: Mutex<Box<dyn Write + Send>>,
    /// `None` if the log has no writer thread. Each caller then writes its own line.
    queue: Option<Mutex<Queue>>,
    changed: Condvar,
}

#[derive(Default)]
struct Queue {
    /// Each piece, and how many were dropped after it. The first one stays while it is being written.
    pieces: VecDeque<(Vec<u8>, u64)>,
    bytes: usize,
    written: u64,
    /// A caller has waited in vain. Nobody waits again until the reader has caught up.
    is_stalled: bool,
}

/// The usual line about dropped ones.
pub fn dropped_lines(count: u64) -> String {
    format!("warning: {count} lines were dropped, because nobody read them\n")
}

impl Log {
    /// A log on standard error. `dropped` formats the line that reports how many lines were dropped.
    pub fn stderr(dropped: fn(u64) -> String) -> Log {
        if is_regular_file(&io::stderr()) { Log::waiting(io::stderr()) } else { Log::new(io::stderr(), dropped) }
    }

    /// Standard output.
    pub fn stdout() -> Log {
        if is_regular_file(&io::stdout()) { Log::waiting(io::stdout()) } else { Log::new(io::stdout(), dropped_lines) }
    }

    /// An output that drops nothing: a file, which waits for no reader, or that of a command that ends by itself.
    pub fn waiting(out: impl Write + Send + 'static) -> Log {
        Log(Arc::new(Shared { out: Mutex::new(Box::new(out)), queue: None, changed: Condvar::new() }))
    }

    fn new(out: impl Write + Send + 'static, dropped: fn(u64) -> String) -> Log {
        let shared =
            Arc::new(Shared { out: Mutex::new(Box::new(out)), queue: Some(Mutex::default()), changed: Condvar::new() });
        let writer = Arc::clone(&shared);
        if crate::threads::spawn("log", move || writer.run(dropped)).is_err() {
            let out = std::mem::replace(&mut *lock(&shared.out), Box::new(io::sink()));
            return Log::waiting(out);
        }
        Log(shared)
    }

    /// Adds a line, given without its line break.
    pub fn line(&self, text: &str) {
        self.add(format!("{text}\n").into_bytes());
    }

    /// Whether the reader is behind. Then it is not worth drawing what will be drawn again.
    pub fn is_stalled(&self) -> bool {
        self.0.queue.as_ref().is_some_and(|queue| lock(queue).is_stalled)
    }

    /// Waits until everything is written, or until the reader has taken nothing for two seconds.
    pub fn finish(&self) {
        let Some(mut queue) = self.0.queue.as_ref().map(lock) else { return };
        let mut is_read = true;
        while is_read && !queue.pieces.is_empty() {
            let next = queue.written + 1;
            (queue, is_read) = self.0.wait_for(queue, next, LAST_PATIENCE);
        }
    }

    fn add(&self, piece: Vec<u8>) {
        let Some(mut queue) = self.0.queue.as_ref().map(lock) else { return self.0.write(&piece) };
        if queue.bytes >= MAX_WAITING_BYTES
            && let Some((_, dropped)) = queue.pieces.back_mut()
        {
            *dropped += 1;
            return;
        }
        queue.bytes += piece.len();
        queue.pieces.push_back((piece, 0));
        self.0.changed.notify_all();
        if !queue.is_stalled {
            let number = queue.written + queue.pieces.len() as u64;
            let (mut queue, is_written) = self.0.wait_for(queue, number, PATIENCE);
            queue.is_stalled |= !is_written;
        }
    }
}

impl Shared {
    /// Returns false if that many pieces are not written in time.
    fn wait_for<'a>(&self, queue: MutexGuard<'a, Queue>, count: u64, limit: Duration) -> (MutexGuard<'a, Queue>, bool) {
        let waited = self.changed.wait_timeout_while(queue, limit, |queue| queue.written < count);
        let (queue, result) = waited.unwrap_or_else(PoisonError::into_inner);
        (queue, !result.timed_out())
    }

    /// What a closed output does not take is lost.
    fn write(&self, piece: &[u8]) {
        let mut out = lock(&self.out);
        let _ = out.write_all(piece).and_then(|()| out.flush());
    }

    fn run(&self, describe: fn(u64) -> String) {
        let Some(shared) = &self.queue else { return };
        loop {
            let waited = self.changed.wait_while(lock(shared), |queue| queue.pieces.is_empty());
            let piece = waited.unwrap_or_else(PoisonError::into_inner).pieces[0].0.clone();
            self.write(&piece);
            let mut queue = lock(shared);
            queue.bytes -= piece.len();
            if let Some((_, dropped @ 1..)) = queue.pieces.pop_front() {
                let note = describe(dropped).into_bytes();
                queue.bytes += note.len();
                queue.pieces.push_front((note, 0));
            }
            queue.written += 1;
            queue.is_stalled &= !queue.pieces.is_empty();
            self.changed.notify_all();
        }
    }
}

impl Write for Log {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.add(bytes.to_vec());
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl std::fmt::Debug for Log {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Log")
    }
}

#[cfg(test)]
mod tests;
