//! Opens connections: over TCP, or over a simulator's network.

use std::error::Error as _;
use std::fmt;
use std::io::ErrorKind;
use std::iter::successors;

use futures::future::BoxFuture;
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tonic::Status;
use tonic::transport::{Channel, Endpoint, Error, Uri};
use tower::service_fn;

use crate::dial::dial;

/// A connection that is being made.
pub type Connecting = BoxFuture<'static, Result<Channel, Error>>;

/// Makes connections to the other processes of a cluster.
pub trait Connect: fmt::Debug + Send + Sync {
    /// A channel that connects when it is first used, and again whenever the connection was lost.
    fn connect_lazy(&self, to: &Endpoint) -> Channel;

    /// A channel that is connected.
    fn connect(&self, to: &Endpoint) -> Connecting;
}

/// Connects over plain TCP.
#[derive(Debug, Clone, Copy)]
pub struct Tcp;

impl Connect for Tcp {
    fn connect_lazy(&self, to: &Endpoint) -> Channel {
        to.connect_with_connector_lazy(service_fn(open_stream))
    }

    fn connect(&self, to: &Endpoint) -> Connecting {
        let to = to.clone();
        Box::pin(async move { to.connect_with_connector(service_fn(open_stream)).await })
    }
}

async fn open_stream(to: Uri) -> std::io::Result<TokioIo<TcpStream>> {
    dial(to).await.map(TokioIo::new)
}

/// The endpoint at this address, with the settings that all connections share.
///
/// # Errors
/// If it is not an address.
pub fn endpoint(address: &str) -> Result<Endpoint, String> {
    let endpoint = Endpoint::from_shared(format!("http://{address}"));
    let endpoint = endpoint.map_err(|error| format!("`{address}` is not an address: {error}"))?;
    Ok(endpoint.tcp_nodelay(true))
}

/// The message of an error's root cause, which says more than "transport error".
pub fn root_cause(error: &dyn std::error::Error) -> String {
    let mut innermost = error;
    while let Some(cause) = innermost.source() {
        innermost = cause;
    }
    innermost.to_string()
}

/// Whether a stream has failed because the other side closed the connection in order, and did not reset it.
pub fn is_closed_by_peer(status: &Status) -> bool {
    successors(status.source(), |error| (*error).source())
        .filter_map(|error| error.downcast_ref::<h2::Error>()?.get_io())
        // HTTP/2 reports the end of a plain connection as a broken pipe.
        .any(|error| matches!(error.kind(), ErrorKind::BrokenPipe | ErrorKind::UnexpectedEof))
}

/// Checks that an address has the form `HOST:PORT`.
///
/// # Errors
/// A sentence with an example.
pub fn check_address(address: &str) -> Result<(), String> {
    let wrong = || format!("`{address}` is not an address: HOST:PORT is expected, as in 127.0.0.1:7001");
    let (host, port) = address.rsplit_once(':').ok_or_else(wrong)?;
    let name = |letter: char| letter.is_ascii_alphanumeric() || "-._".contains(letter);
    let number = |letter: char| letter.is_ascii_hexdigit() || ":.%".contains(letter);
    let is_host = match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(number_6) => number_6.contains(':') && number_6.chars().all(number),
        None => !host.is_empty() && host.chars().all(name),
    };
    match is_host && port.parse::<u16>().is_ok_and(|port| port > 0) {
        true => Ok(()),
        false => Err(wrong()),
    }
}

#[cfg(test)]
mod tests {
    use super::check_address;

    #[test]
    fn what_is_not_an_address_is_refused_with_an_example() {
        for wrong in [
            "",
            "7001",
            ":7001",
            "host",
            "host:",
            "host:0",
            "host:70000",
            "http://host:7001",
            "ho st:1",
            "a:1;b:2",
            "::1:7001",
        ] {
            assert!(check_address(wrong).unwrap_err().contains("HOST:PORT"), "{wrong}");
        }
        for right in ["127.0.0.1:7001", "localhost:1", "[::1]:7001", "db_1.example.com:65535"] {
            assert_eq!(check_address(right), Ok(()), "{right}");
        }
    }
}
