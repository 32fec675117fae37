//! Runs work that may block or take long, apart from the threads that everything else uses.
//!
//! tokio gets the work as a trait object, so that the compiler builds its code once, and not for each caller.

use std::any::Any;
use std::io;

use futures::future::{Either, ready};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::{JoinError, block_in_place, spawn_blocking};

/// Whether there are threads for such work. The simulator's runtime has only one thread, because the runtime must
/// determine the order of everything.
pub(crate) fn has_threads() -> bool {
    Handle::current().runtime_flavor() != RuntimeFlavor::CurrentThread
}

/// Does `work` here, and lets another thread take over everything else that this one serves. A coordinator may have a
/// single thread for all of its tasks, and heartbeats cannot wait for long work.
pub(crate) fn in_place<T>(work: impl FnOnce() -> T) -> T {
    if !Handle::try_current().is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread) {
        return work();
    }
    let (mut work, mut result) = (Some(work), None);
    block_in_place::<&mut dyn FnMut(), ()>(&mut || result = work.take().map(|work| work()));
    result.expect("the work was done")
}

/// As [`in_place`] for long work. Short work is not worth the change of threads.
pub(crate) fn in_place_if<T>(is_long: bool, work: impl FnOnce() -> T) -> T {
    if is_long { in_place(work) } else { work() }
}

/// Starts `work` on a thread that may block, and finishes it even if the future is dropped. On a runtime with a single
/// thread, it runs at once. An error means that the work panicked or the runtime has ended.
pub(crate) fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> impl Future<Output = Result<T, JoinError>> {
    let work: Box<dyn FnOnce() -> Box<dyn Any + Send> + Send> = Box::new(move || Box::new(work()));
    let done = match has_threads() {
        true => Either::Left(spawn_blocking(work)),
        false => Either::Right(ready(Ok(work()))),
    };
    async { Ok(*done.await?.downcast::<T>().expect("the work returns this type")) }
}

/// Runs a call that waits for the disk on a thread that may block.
pub(crate) async fn run_blocking_io<T: Send + 'static>(
    call: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    run_blocking(call).await.map_err(io::Error::other)?
}
