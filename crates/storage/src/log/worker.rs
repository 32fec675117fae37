//! A thread that works through a queue.

use std::io;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{Builder, JoinHandle};

/// Dropping it closes the queue, and waits until the thread has ended.
pub(super) struct Worker<T> {
    // `None` only while it is dropped.
    running: Option<(Sender<T>, JoinHandle<()>)>,
}

impl<T: Send + 'static> Worker<T> {
    pub(super) fn start(name: &str, work: impl FnOnce(Receiver<T>) + Send + 'static) -> io::Result<Self> {
        let (queue, requests) = channel();
        let thread = Builder::new().name(name.into()).spawn(move || work(requests))?;
        Ok(Self { running: Some((queue, thread)) })
    }

    pub(super) fn submit(&self, request: T) -> io::Result<()> {
        let (queue, _) = self.running.as_ref().ok_or_else(closed_error)?;
        queue.send(request).map_err(|_| closed_error())
    }
}

impl<T> Drop for Worker<T> {
    fn drop(&mut self) {
        if let Some((queue, thread)) = self.running.take() {
            drop(queue);
            // If the thread panicked, the panic hook has reported it.
            let _ = thread.join();
        }
    }
}

pub(super) fn closed_error() -> io::Error {
    io::Error::other("the log is closed")
}
