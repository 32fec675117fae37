//! The server side of TLS: accepts connections and identifies their callers.

use std::io;
use std::pin::Pin;
use std::sync::OnceLock;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::{Stream, StreamExt as _};
use time::OffsetDateTime;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tonic::transport::server::Connected;

use crate::credentials::Credentials;
use crate::name::{Name, VerifiedIdentity};
use crate::wire::Wire;

/// How long a handshake may take.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum number of concurrent handshakes.
const MAX_HANDSHAKES: usize = 256;
/// The first byte of every TLS connection. No HTTP request begins with it.
const TLS_FIRST_BYTE: u8 = 0x16;

/// The caller on a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Caller {
    /// The connection has no TLS.
    Unsecured,
    /// The connection has TLS, but the caller has no certificate.
    Anonymous,
    /// The identity in the caller's certificate.
    Proven(VerifiedIdentity),
}

impl Caller {
    /// Whether the caller may say that it has this name, such as `agent/east/keeper-1`, and is in this region.
    pub fn can_be_agent(&self, name: &str, region: &str) -> bool {
        match self {
            Caller::Unsecured => name.is_empty(),
            Caller::Anonymous => false,
            Caller::Proven(proven) => {
                matches!(&proven.name, Name::Agent { region: own, .. } if own == region)
                    && proven.name.to_string() == name
            }
        }
    }
}

/// A connection with its caller.
#[derive(Debug)]
pub struct Connection {
    stream: Wire,
    caller: Caller,
}

impl Connected for Connection {
    type ConnectInfo = Caller;

    fn connect_info(&self) -> Caller {
        self.caller.clone()
    }
}

/// Accepts TLS connections with these credentials. Connections without TLS are refused unless `plain` allows them.
/// Handshakes run concurrently, so that a slow one delays no other.
pub fn accept(
    connections: impl Stream<Item = io::Result<TcpStream>>,
    credentials: Credentials,
    plain: bool,
) -> impl Stream<Item = io::Result<Connection>> {
    let begun = connections.map(move |accepted| {
        let credentials = credentials.clone();
        async move {
            let stream = match accepted {
                Ok(stream) => stream,
                Err(error) => return Some(Err(error)),
            };
            let from = stream.peer_addr();
            let result = run_aside(timeout(HANDSHAKE_TIMEOUT, handshake(stream, credentials, plain))).await;
            match result {
                Ok(Ok(Ok(connection))) => return Some(Ok(connection)),
                Ok(Ok(Err(error))) => tracing::debug!(?from, %error, "a connection was not secured"),
                _ => tracing::debug!(?from, "a connection was not secured in time"),
            }
            None
        }
    });
    begun.buffer_unordered(MAX_HANDSHAKES).filter_map(async |done| done)
}

/// Runs the work on its own threads, and on half of the cores. Thousands of agents that connect at once must not delay
/// the coordinator's log. With a lower priority, a handshake would wait for seconds on a busy host.
fn run_aside<T: Send + 'static>(handshake: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    static HANDSHAKE_RUNTIME: OnceLock<Option<Runtime>> = OnceLock::new();
    let own = HANDSHAKE_RUNTIME.get_or_init(|| {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Builder::new_multi_thread()
            .thread_name("handshakes")
            .worker_threads(cores.div_ceil(2))
            .enable_time()
            .build()
            .ok()
    });
    match own {
        Some(own) => own.spawn(handshake),
        None => tokio::spawn(handshake),
    }
}

async fn handshake(stream: TcpStream, credentials: Credentials, plain: bool) -> io::Result<Connection> {
    stream.set_nodelay(true)?;
    let mut first = [0];
    if plain && stream.peek(&mut first).await? == 1 && first != [TLS_FIRST_BYTE] {
        return Ok(Connection { stream: Box::new(stream), caller: Caller::Unsecured });
    }
    let config = credentials.server().ok_or_else(|| io::Error::other("there is no certificate"))?;
    let stream = TlsAcceptor::from(config).accept(stream).await?;
    let certificate = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
    let caller = match certificate.map(|certificate| VerifiedIdentity::read(certificate)) {
        None => Caller::Anonymous,
        // A handshake that resumes a session does not check the certificate again.
        Some(Ok(proven)) if proven.ends_s <= OffsetDateTime::now_utc().unix_timestamp() => {
            return Err(io::Error::other(format!("the certificate of {} has expired", proven.name)));
        }
        Some(Ok(proven)) => Caller::Proven(proven),
        Some(Err(error)) => return Err(io::Error::other(error)),
    };
    Ok(Connection { stream: Box::new(stream), caller })
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, into)
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
