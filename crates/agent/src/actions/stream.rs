//! A connection to a target: TCP or a Unix socket, with TLS or without. It is one type, so that each client is compiled once.

use std::io;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

pub(super) type Stream = Box<dyn ByteStream>;

pub(super) trait ByteStream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> ByteStream for S {}

pub(super) async fn connect_tcp(host: &str, port: u16) -> io::Result<Stream> {
    let stream = TcpStream::connect((host, port)).await?;
    // A request is one small write, which Nagle's algorithm would only delay.
    let _ = stream.set_nodelay(true);
    Ok(Box::new(stream))
}
