//! Work beside the caller: tasks of tokio, and slow work on other threads.
//!
//! tokio is generic. The compiler makes a copy of its tasks and channels for each type of future, closure and result, and
//! a node has over a hundred of those. So they go into boxes first: then there is one type, and the build is shorter.

use std::any::Any;
use std::num::NonZero;
use std::pin::Pin;
use std::time::Duration;
use std::{env, io, panic, thread};

use tally_process::threads;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;
use tokio::task::{JoinError, spawn_blocking};

use super::CommandError;

pub type Boxed<'a, R = ()> = Pin<Box<dyn Future<Output = R> + Send + 'a>>;

/// Inlined, so that each future is compiled with its own module, and the modules in parallel.
#[inline]
pub fn boxed<'a, R>(future: impl Future<Output = R> + Send + 'a) -> Boxed<'a, R> {
    Box::pin(future)
}

/// The result of a closure, on its way back from another thread.
pub type Packed = Box<dyn Any + Send>;

pub fn unpack<R: 'static>(result: Packed) -> R {
    *result.downcast().expect("the caller has packed this type")
}

/// The work has panicked, or its runtime has stopped.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct ThreadEnded(#[from] JoinError);

impl From<ThreadEnded> for CommandError {
    fn from(error: ThreadEnded) -> Self {
        Self::failure(format!("a thread ended: {error}"))
    }
}

/// Runs slow work on another thread, so that it does not block connections and requests.
pub async fn blocking<R: Send + 'static>(work: impl FnOnce() -> R + Send + 'static) -> Result<R, ThreadEnded> {
    let work: Box<dyn FnOnce() -> Packed + Send> = Box::new(move || Box::new(work()));
    Ok(unpack(spawn_blocking(work).await?))
}

/// Starts a runtime that keeps its threads for [`blocking`], and has one from the start. If the system refuses more, slow
/// work waits for that one. With none, the node would have to end.
pub fn start_runtime(builder: &mut Builder) -> io::Result<Runtime> {
    const FOREVER: Duration = Duration::from_secs(1 << 30);

    // If the system refuses a thread, tokio drops the half-built runtime. Inside another runtime, that would panic.
    let build = || builder.thread_keep_alive(FOREVER).enable_all().build();
    let built = thread::scope(|scope| {
        let building = thread::Builder::new().spawn_scoped(scope, build)?;
        building.join().unwrap_or_else(|panic| panic::resume_unwind(panic))
    });
    let runtime = built.map_err(threads::explain)?;

    drop(runtime.spawn_blocking(|| ()));
    Ok(runtime)
}

/// Starts the threads that check signatures: one for each processor, or fewer if the rest of the node would get too few.
pub fn start_checking_threads() {
    const FOR_OTHER_WORK: usize = 24;
    let chosen = env::var("RAYON_NUM_THREADS").ok().and_then(|count| count.parse().ok());
    let wanted = chosen.or_else(|| thread::available_parallelism().ok()).map_or(1, NonZero::get);
    let spare = threads::count_available(wanted.saturating_add(FOR_OTHER_WORK)).saturating_sub(FOR_OTHER_WORK);

    // If even one is refused, the node's next thread is too, and that error names the limit.
    let _ = rayon::ThreadPoolBuilder::new().num_threads(spare.max(1)).build_global();
}

/// Waits until a flag is true, or until its sender is gone: then the thing that it belongs to has ended.
pub async fn until_set(flag: &mut watch::Receiver<bool>) {
    let _ = flag.wait_for(|is_set| *is_set).await;
}

#[cfg(test)]
mod tests;
