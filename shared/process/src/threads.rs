//! Starts threads on a system that may refuse them (`ulimit -u`, `TasksMax=` of systemd, a container's limit).
//!
//! The standard library panics then. Here a program does the work without the thread, or gets an error that names the limit.

use std::io;
use std::panic::{self, AssertUnwindSafe};
use std::process::{self, ExitCode};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, Builder, JoinHandle, Scope, ScopedJoinHandle};

use tally_primitives::sync::lock;

use crate::failure::{Failure, SYSTEM};
use crate::lines;
use crate::system::{End, main_stack_bytes, signal};

const LIMIT: &str =
    "the system allows no more threads or processes; raise the limit with ulimit -u, or TasksMax= of systemd";

/// What the panics of the standard library, tokio and rayon say about a thread that did not start.
const REFUSALS: [&str; 3] =
    ["failed to spawn thread", "OS can't spawn worker thread", "The global thread pool has not been initialized"];

/// The stack that Linux gives a main thread. Unoptimised, clap alone needs more than the 1 MiB that Windows gives.
const MAIN_STACK_BYTES: usize = 8 << 20;

/// Runs a program's `main` on a thread with a stack of 8 MiB.
///
/// The first thread is preferred if it has that much, because glibc's `malloc` is slower on all others.
pub fn with_large_stack(main: fn() -> ExitCode) -> ExitCode {
    if main_stack_bytes() >= MAIN_STACK_BYTES as u64 {
        return main();
    }

    match Builder::new().name("main".to_owned()).stack_size(MAIN_STACK_BYTES).spawn(main) {
        Ok(thread) => thread.join().unwrap_or_else(|cause| panic::resume_unwind(cause)),
        Err(_) => main(),
    }
}

/// Names the limit, if that is why a thread or a process did not start. The system only says "temporarily unavailable".
pub fn explain(error: io::Error) -> io::Error {
    if error.kind() == io::ErrorKind::WouldBlock { io::Error::other(LIMIT) } else { error }
}

/// Starts a thread that the caller cannot do without.
pub fn spawn<T: Send + 'static>(name: &str, work: impl FnOnce() -> T + Send + 'static) -> io::Result<JoinHandle<T>> {
    Builder::new().name(name.to_owned()).spawn(work).map_err(explain)
}

/// Starts a runtime of tokio whose tasks go on while the caller does something else.
#[cfg(feature = "signals")]
pub fn runtime(workers: usize) -> io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_multi_thread().worker_threads(workers).enable_all().build().map_err(explain)
}

/// Does work that ends by itself in the background. Without a thread, the caller does it before this returns.
pub fn spawn_or_run(name: &str, work: impl FnOnce() + Send + 'static) {
    let work = at_most_once(work);
    if spawn(name, work.clone()).is_err() {
        work();
    }
}

/// Does work beside the caller. Without a thread, the caller does it before this returns, so the work must not wait for
/// the caller.
pub fn beside<'scope, T: Send + 'scope>(
    scope: &'scope Scope<'scope, '_>,
    work: impl FnOnce() -> T + Send + 'scope,
) -> Task<'scope, T> {
    let work = at_most_once(work);
    match Builder::new().spawn_scoped(scope, work.clone()) {
        Ok(thread) => Task(Progress::Running(thread)),
        Err(_) => Task(Progress::Done(work())),
    }
}

/// Does the work for all items at the same time, so that several that hang take no longer than one. The results keep
/// the order of the items. A panic of the work goes on in the caller.
pub fn in_parallel<T: Send, R: Send>(items: impl IntoIterator<Item = T>, work: impl Fn(T) -> R + Sync) -> Vec<R> {
    let work = &work;
    thread::scope(|scope| {
        let tasks = Vec::from_iter(items.into_iter().map(|item| beside(scope, move || work(item))));
        tasks.into_iter().map(|task| task.join().unwrap_or_else(|cause| panic::resume_unwind(cause))).collect()
    })
}

/// A refused thread drops its closure. With a clone of this one, the caller can still do the work.
fn at_most_once<T>(work: impl FnOnce() -> T + Send) -> impl Fn() -> Option<T> + Clone + Send {
    let slot = Arc::new(Mutex::new(Some(work)));
    move || lock(&slot).take().map(|work| work())
}

/// Work that [`beside`] has started.
#[derive(Debug)]
pub struct Task<'scope, T>(Progress<'scope, T>);

#[derive(Debug)]
enum Progress<'scope, T> {
    Running(ScopedJoinHandle<'scope, Option<T>>),
    Done(Option<T>),
}

impl<T> Task<'_, T> {
    /// Waits for the result. Fails if the thread has panicked.
    pub fn join(self) -> thread::Result<T> {
        let result = match self.0 {
            Progress::Running(thread) => thread.join()?,
            Progress::Done(result) => result,
        };
        Ok(result.expect("either the thread or the caller runs the work, never both"))
    }
}

/// Counts how many more threads the system allows, up to `wanted`. It starts them, because other processes share the limit.
pub fn count_available(wanted: usize) -> usize {
    let gate = Mutex::new(());
    thread::scope(|scope| {
        let closed = lock(&gate);
        let start = |_| Builder::new().spawn_scoped(scope, || drop(lock(&gate))).ok();
        let started: Vec<_> = (0..wanted).map_while(start).collect();

        drop(closed);
        started.into_iter().flat_map(ScopedJoinHandle::join).count()
    })
}

/// Libraries such as tokio and rayon can only panic when they get no thread. After this call, the program ends at once with
/// an error instead. It is for programs whose files survive a kill.
pub fn exit_when_refused() {
    static REPORTING: Mutex<()> = Mutex::new(());
    on_refusal(|| {
        let _only_once = lock(&REPORTING);
        Failure::new(SYSTEM, LIMIT, None).print();
        process::exit(1)
    });
}

/// Like [`exit_when_refused`], for a program that must end its child processes first. It stops as after Ctrl-C.
pub fn stop_when_refused(main: impl FnOnce() -> ExitCode) -> ExitCode {
    static IS_REFUSED: AtomicBool = AtomicBool::new(false);
    let main_thread = thread::current().id();
    on_refusal(move || {
        if IS_REFUSED.swap(true, Ordering::SeqCst) {
            return;
        }
        lines::failure(LIMIT, None);
        // The main thread cleans up while it unwinds.
        if thread::current().id() != main_thread {
            let _ = signal(process::id(), End::Ask);
        }
    });

    match panic::catch_unwind(AssertUnwindSafe(main)) {
        _ if IS_REFUSED.load(Ordering::SeqCst) => {
            Failure::new(SYSTEM, LIMIT, None).print_json();
            ExitCode::FAILURE
        }
        Ok(code) => code,
        Err(other) => panic::resume_unwind(other),
    }
}

fn on_refusal(react: impl Fn() + Send + Sync + 'static) {
    let report = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        let message = panic.payload_as_str().unwrap_or_default();
        if REFUSALS.iter().any(|refusal| message.starts_with(refusal)) { react() } else { report(panic) }
    }));
}

#[cfg(test)]
mod tests;
