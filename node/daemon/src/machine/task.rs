//! Work beside the caller: tasks of tokio, and slow work on other threads.
//!
//! tokio is generic. The compiler makes a copy of its tasks and channels for each type of future, closure and result, and
//! a node has over a hundred of those. So they go into boxes first: then there is one type, and the build is shorter.

use std::any::Any;
use std::pin::Pin;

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

/// Waits until a flag is true, or until its sender is gone: then the thing that it belongs to has ended.
pub async fn until_set(flag: &mut watch::Receiver<bool>) {
    let _ = flag.wait_for(|is_set| *is_set).await;
}
