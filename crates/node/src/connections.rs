//! Bounds the connections of one coordinator, so that it always has file descriptors for its own data, and so that
//! callers who have proven nothing cannot crowd out the others.

use std::any::Any;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use baton_identity::accept::Caller;
use baton_identity::name::Name;
use futures::stream::BoxStream;
use futures::{Stream, StreamExt as _, TryStreamExt as _};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, Sleep, sleep};
use tonic::transport::server::Connected;

/// File descriptors reserved for the log, snapshots, and calls to other coordinators.
const RESERVED_FILES: usize = 512;
/// The most connections of callers without a certificate, where others have one. They only log in, or become agents.
const MAX_ANONYMOUS: usize = 1024;
/// A new connection must send its first byte within this time.
const FIRST_BYTE_TIMEOUT: Duration = Duration::from_secs(10);
/// A caller without a certificate connects again after this time.
const ANONYMOUS_MAX_AGE: Duration = Duration::from_mins(10);

/// The bytes of a connection.
pub(crate) trait Wire: AsyncRead + AsyncWrite + Unpin + Send + 'static {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send + 'static> Wire for T {}

/// A connection of any kind. It is one type, so that the compiler builds the HTTP server only once.
pub(crate) struct Connection {
    pub(crate) wire: Box<dyn Wire>,
    pub(crate) caller: Caller,
}

impl Connection {
    /// A connection that does not name its caller is unsecured.
    pub(crate) fn accepted(wire: impl Wire + Connected) -> Connection {
        let known: &dyn Any = &wire.connect_info();
        let caller = known.downcast_ref().cloned().unwrap_or(Caller::Unsecured);
        Connection { wire: Box::new(wire), caller }
    }
}

/// The kind of caller, which decides the limits that apply.
#[derive(Debug, Clone, Copy)]
enum PeerClass {
    /// A coordinator. It is always accepted.
    Member,
    /// A caller with a certificate, or any caller without TLS.
    Known,
    /// A caller with TLS but without a certificate.
    Anonymous,
}

impl PeerClass {
    fn of(caller: &Caller) -> PeerClass {
        match caller {
            Caller::Anonymous => PeerClass::Anonymous,
            Caller::Proven(proven) if matches!(proven.name, Name::Coordinator(_)) => PeerClass::Member,
            Caller::Proven(_) | Caller::Unsecured => PeerClass::Known,
        }
    }
}

/// How many more connections there may be.
struct ConnectionLimits {
    all: Arc<Semaphore>,
    anonymous: Arc<Semaphore>,
}

impl ConnectionLimits {
    /// Creates the limits for a process that may have `files` files open.
    fn for_file_limit(files: usize) -> ConnectionLimits {
        let all = files.saturating_sub(RESERVED_FILES).max(files / 2).min(Semaphore::MAX_PERMITS);
        ConnectionLimits {
            all: Arc::new(Semaphore::new(all)),
            anonymous: Arc::new(Semaphore::new(MAX_ANONYMOUS)),
        }
    }

    /// The permits that a connection holds while it is open; `None` if a limit is reached.
    fn try_acquire(&self, guest: PeerClass) -> Option<Vec<OwnedSemaphorePermit>> {
        let place = |of: &Arc<Semaphore>| Arc::clone(of).try_acquire_owned().ok();
        match guest {
            PeerClass::Member => Some(place(&self.all).into_iter().collect()),
            PeerClass::Known => Some(vec![place(&self.all)?]),
            PeerClass::Anonymous => Some(vec![place(&self.anonymous)?, place(&self.all)?]),
        }
    }

    /// Gives a connection its permits and its first deadline; `None` if a limit is reached.
    fn admit(&self, Connection { wire, caller }: Connection) -> Option<Connection> {
        let guest = PeerClass::of(&caller);
        let Some(places) = self.try_acquire(guest) else {
            tracing::warn!(
                ?guest,
                "closed a new connection, because this process has reached its connection limit"
            );
            return None;
        };
        let until = Some(Box::pin(sleep(FIRST_BYTE_TIMEOUT)));
        let limited = LimitedWire { wire, guest, until, has_sent_data: false, _places: places };
        Some(Connection { wire: Box::new(limited), caller })
    }
}

/// A connection with its permits. It is closed if it sends nothing at first, or is anonymous and too old.
struct LimitedWire {
    wire: Box<dyn Wire>,
    guest: PeerClass,
    /// The deadline for the first byte, and then for the age of an anonymous connection.
    until: Option<Pin<Box<Sleep>>>,
    has_sent_data: bool,
    _places: Vec<OwnedSemaphorePermit>,
}

/// Accepts connections up to the limits. `files` is this process's limit of open files.
pub(crate) fn limit_connections(
    connections: impl Stream<Item = io::Result<Connection>> + Send + 'static,
    files: usize,
) -> BoxStream<'static, io::Result<Connection>> {
    let limits = ConnectionLimits::for_file_limit(files);
    connections.try_filter_map(move |connection| std::future::ready(Ok(limits.admit(connection)))).boxed()
}

impl AsyncRead for LimitedWire {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = &mut *self;
        if let Some(until) = &mut this.until
            && until.as_mut().poll(context).is_ready()
        {
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        let read = ready!(Pin::new(&mut this.wire).poll_read(context, into));
        if !this.has_sent_data {
            this.has_sent_data = true;
            match (&mut this.until, this.guest) {
                (Some(until), PeerClass::Anonymous) => {
                    until.as_mut().reset(Instant::now() + ANONYMOUS_MAX_AGE)
                }
                (until, _) => *until = None,
            }
        }
        Poll::Ready(read)
    }
}

impl AsyncWrite for LimitedWire {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.wire).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.wire).poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.wire.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.wire).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.wire).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

    use super::*;

    #[test]
    fn strangers_and_a_crowd_leave_room_for_coordinators() {
        let places = ConnectionLimits::for_file_limit(RESERVED_FILES + 2000);
        let anonymous: Vec<_> = std::iter::from_fn(|| places.try_acquire(PeerClass::Anonymous)).collect();
        assert_eq!(anonymous.len(), MAX_ANONYMOUS);
        let known: Vec<_> = std::iter::from_fn(|| places.try_acquire(PeerClass::Known)).collect();
        assert_eq!(known.len(), 2000 - MAX_ANONYMOUS);
        assert!(places.try_acquire(PeerClass::Member).is_some());
        drop(anonymous);
        assert!(places.try_acquire(PeerClass::Known).is_some(), "whoever goes makes room");
    }

    #[tokio::test(start_paused = true)]
    async fn who_says_nothing_is_not_waited_for_and_who_has_spoken_may_be_silent() {
        let (silent, _silent) = duplex(8);
        let (quiet, mut speaks) = duplex(8);
        let (stranger, mut asks) = duplex(8);
        let came = [(silent, Caller::Unsecured), (quiet, Caller::Unsecured), (stranger, Caller::Anonymous)];
        let came = came.map(|(wire, caller)| Ok(Connection { wire: Box::new(wire), caller }));
        let mut placed: Vec<_> = limit_connections(futures::stream::iter(came), 4096).collect().await;
        let mut next = || placed.remove(0).expect("a connection").wire;
        let (mut silent, mut quiet, mut stranger) = (next(), next(), next());
        speaks.write_all(b"a").await.expect("it is sent");
        asks.write_all(b"a").await.expect("it is sent");
        assert_eq!(quiet.read_u8().await.expect("a word"), b'a');
        assert_eq!(stranger.read_u8().await.expect("a word"), b'a');
        assert_eq!(silent.read_u8().await.expect_err("too late").kind(), io::ErrorKind::TimedOut);
        assert_eq!(stranger.read_u8().await.expect_err("it stayed too long").kind(), io::ErrorKind::TimedOut);
        speaks.write_all(b"b").await.expect("it is sent");
        assert_eq!(quiet.read_u8().await.expect("another word"), b'b');
    }
}
