//! Verbs are plain blocking code. Client libraries and signals need this runtime.

use std::cell::RefCell;
use std::future::pending;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::failure::Failure;

const POLL_INTERVAL: Duration = Duration::from_millis(25);

thread_local! {
    static RUNTIME: &'static Runtime = Box::leak(Box::new(Builder::new_current_thread().enable_all().build().expect("a runtime")));
    static TERMINATION: RefCell<Option<Signal>> = const { RefCell::new(None) };
    static IS_ENDED: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

/// From now on, SIGTERM makes all waiting fail, so that the verb can clean up. It has one second for that.
pub(crate) fn catch_termination() -> Result<()> {
    TERMINATION.set(Some(block_on(async { signal(SignalKind::terminate()) })??));
    Ok(())
}

pub(crate) fn is_ended() -> bool {
    IS_ENDED.get()
}

pub(crate) fn block_on<T>(work: impl Future<Output = T>) -> Result<T> {
    let mut termination = TERMINATION.take();
    let ending = async {
        match &mut termination {
            _ if is_ended() => None,
            Some(signal) => signal.recv().await,
            None => pending().await,
        }
    };
    let done = RUNTIME.with(|runtime| {
        runtime.block_on(async {
            tokio::select! {
                biased;
                _ = ending => None,
                value = work => Some(value),
            }
        })
    });
    TERMINATION.set(termination);
    IS_ENDED.set(done.is_none());
    let Some(value) = done else { bail!("it was ended") };
    Ok(value)
}

/// Waits for some work. While it lasts, `watch` gets its duration once a second, and ends it with an error.
pub(crate) fn block_while<T>(
    work: impl Future<Output = T>,
    mut watch: impl FnMut(Duration) -> Result<()>,
) -> Result<T> {
    let (mut work, began) = (std::pin::pin!(work), Instant::now());
    loop {
        match block_on(async { tokio::time::timeout(Duration::from_secs(1), &mut work).await })? {
            Ok(value) => return Ok(value),
            Err(_) => watch(began.elapsed())?,
        }
    }
}

/// The `watch` for an answer that must come within this time.
pub(crate) fn within(patience: Duration) -> impl FnMut(Duration) -> Result<()> {
    move |waited| if waited < patience { Ok(()) } else { Err(Failure::silence().into()) }
}

pub(crate) fn sleep(time: Duration) -> Result<()> {
    block_on(async { tokio::time::sleep(time).await })
}

/// Whether a condition holds within this time. A long wait asks less often.
pub(crate) fn holds_within(limit: Duration, mut condition: impl FnMut() -> Result<bool>) -> Result<bool> {
    let began = Instant::now();
    while !condition()? {
        if began.elapsed() >= limit {
            return Ok(false);
        }
        sleep((began.elapsed() / 20).clamp(POLL_INTERVAL, 20 * POLL_INTERVAL))?;
    }
    Ok(true)
}

pub(crate) fn wait_until(condition: impl FnMut() -> Result<bool>) -> Result<()> {
    holds_within(Duration::MAX, condition).map(drop)
}
