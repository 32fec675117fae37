//! Starts tasks.

use futures::FutureExt as _;
use tokio::task::JoinHandle;

/// As `tokio::spawn`. The compiler builds tokio's code for tasks once for each type of future, and the box makes it one.
pub(crate) fn spawn(task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    tokio::spawn(task.boxed())
}
