//! The byte stream below a connection to PostgreSQL: TCP, encrypted or not.

use std::error::Error as _;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::UnixStream;
use tokio_postgres::config::SslMode;
use tokio_postgres::tls::{ChannelBinding, TlsConnect, TlsStream};
use tokio_postgres::{Config, Error, SimpleQueryMessage};

use super::tls::{self, Tls};
use super::{Stream, connect_tcp};
use crate::fields::Fields;

/// Connects to a server. A host that begins with `/` or `@` is the directory of its Unix socket.
pub async fn open_stream(host: &str, port: u16) -> io::Result<Stream> {
    let directory = match host.strip_prefix('@') {
        Some(name) => format!("\0{name}"),
        None if host.starts_with('/') => host.to_owned(),
        None => return connect_tcp(host, port).await,
    };
    Ok(Box::new(UnixStream::connect(format!("{directory}/.s.PGSQL.{port}")).await?))
}

/// Sends one command to the console of PgBouncer, which needs no password from its own user.
pub(crate) async fn ask_pgbouncer(socket: &str, port: u16, command: &str) -> anyhow::Result<Vec<Fields>> {
    let failed = |error: Error| anyhow::Error::msg(describe_error(&error));
    let stream = open_stream(socket, port).await?;
    let plain = Encryption { tls: Tls::default(), host: String::new() };
    let (client, connection) = Config::new()
        .user("pgbouncer")
        .dbname("pgbouncer")
        .ssl_mode(SslMode::Disable)
        .connect_raw(stream, plain)
        .await
        .map_err(failed)?;
    let answer = tokio::select! {
        answer = client.simple_query(command) => answer.map_err(failed)?,
        Err(error) = connection => return Err(failed(error)),
    };
    let rows = answer.iter().filter_map(|message| {
        let SimpleQueryMessage::Row(row) = message else { return None };
        Some(Fields(
            row.columns()
                .iter()
                .enumerate()
                .map(|(at, column)| (column.name().to_owned(), row.get(at).unwrap_or_default().to_owned()))
                .collect(),
        ))
    });
    Ok(rows.collect())
}

/// The server's own message, or else the client's error with its cause.
pub fn describe_error(error: &Error) -> String {
    match error.as_db_error() {
        Some(db_error) => db_error.message().to_owned(),
        None => error.source().map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}")),
    }
}

/// Starts TLS after PostgreSQL's own negotiation.
pub struct Encryption {
    /// Whom to trust.
    pub tls: Tls,
    /// The name in the server's certificate.
    pub host: String,
}

impl TlsConnect<Stream> for Encryption {
    type Stream = UntilClosed;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<Self::Stream>> + Send>>;

    fn connect(self, stream: Stream) -> Self::Future {
        Box::pin(async move {
            tls::connect(&self.tls, &self.host, stream).await.map(UntilClosed).map_err(io::Error::other)
        })
    }
}

/// A stream that waits for the other side to close first. PgBouncer drops a cancellation whose sender disconnects
/// earlier.
pub struct UntilClosed(pub Stream);

impl TlsStream for UntilClosed {
    fn channel_binding(&self) -> ChannelBinding {
        ChannelBinding::none()
    }
}

impl AsyncRead for UntilClosed {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl AsyncWrite for UntilClosed {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        loop {
            let mut bytes = [0; 256];
            let mut rest = ReadBuf::new(&mut bytes);
            let read = ready!(Pin::new(&mut self.0).poll_read(context, &mut rest));
            if read.is_err() || rest.filled().is_empty() {
                return Pin::new(&mut self.0).poll_shutdown(context);
            }
        }
    }
}
