//! A connection to a target: TCP or a Unix socket, with TLS or without. It is one type, so that each client is compiled once.

pub mod postgres;
pub mod tls;

use std::io;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

/// An open connection.
pub type Stream = Box<dyn ByteStream>;

/// Any stream of bytes in both directions.
pub trait ByteStream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> ByteStream for S {}

/// Connects without TLS.
pub async fn connect_tcp(host: &str, port: u16) -> io::Result<Stream> {
    let stream = TcpStream::connect((host, port)).await?;
    // A request is one small write, which Nagle's algorithm would only delay.
    let _ = stream.set_nodelay(true);
    Ok(Box::new(stream))
}
