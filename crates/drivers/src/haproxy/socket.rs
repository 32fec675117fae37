//! HAProxy's runtime API. It reports errors only as text, and an empty answer means success.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::os::unix::net::UnixStream;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

/// Bytes read of an answer at most. The longest answer lists the servers of one backend.
const MAX_ANSWER: u64 = 4 << 20;

/// Why the socket with this address is of no use.
#[derive(Debug, thiserror::Error)]
pub enum SocketError {
    /// It has timed out.
    #[error("HAProxy at {0} did not answer")]
    Late(String),
    /// The connection has failed.
    #[error("HAProxy at {0} did not answer: {1}")]
    Broken(String, io::Error),
    /// It may change nothing.
    #[error("the socket {0} has the level {1}, and needs `level admin`")]
    Level(String, String),
}

/// Whether a name can stand in a command.
pub fn is_plain(name: &str) -> bool {
    !name.contains(|c: char| c.is_whitespace() || c.is_control() || c == ';')
}

/// The stats socket of one HAProxy.
#[derive(Clone, Copy)]
pub struct Socket<'a> {
    /// A path, or HOST:PORT.
    pub address: &'a str,
    /// For the lookup of its name, for the connection, and for each answer.
    pub timeout: Duration,
}

impl Socket<'_> {
    /// Fails unless it may change servers.
    pub fn require_admin(self) -> Result<(), SocketError> {
        match self.send("show cli level")?.trim() {
            level @ ("user" | "operator") => {
                Err(SocketError::Level(self.address.to_owned(), level.to_owned()))
            }
            _ => Ok(()),
        }
    }

    /// Sends one command on its own connection, because HAProxy closes the connection after the answer.
    pub fn send(self, command: &str) -> Result<String, SocketError> {
        let heard = self.connect().and_then(|mut stream| {
            stream.write_all(command.as_bytes())?;
            stream.write_all(b"\n")?;
            let mut answer = String::new();
            stream.take(MAX_ANSWER).read_to_string(&mut answer)?;
            Ok(answer)
        });
        heard.map_err(|error| match error.kind() {
            ErrorKind::TimedOut | ErrorKind::WouldBlock => SocketError::Late(self.address.to_owned()),
            _ => SocketError::Broken(self.address.to_owned(), error),
        })
    }

    fn connect(self) -> io::Result<Box<dyn Stream>> {
        let limit = Some(self.timeout);
        if self.address.starts_with('/') {
            let stream = UnixStream::connect(self.address)?;
            stream.set_read_timeout(limit)?;
            stream.set_write_timeout(limit)?;
            return Ok(Box::new(stream));
        }
        let mut stream = Err(io::Error::from(io::ErrorKind::AddrNotAvailable));
        let name = self.address.to_owned();
        for address in within(self.timeout, move || name.to_socket_addrs())? {
            stream = stream.or_else(|_| TcpStream::connect_timeout(&address, self.timeout));
        }
        let stream = stream?;
        stream.set_read_timeout(limit)?;
        stream.set_write_timeout(limit)?;
        Ok(Box::new(stream))
    }
}

/// The system's resolver takes no time limit, so a lookup that is late ends in the background.
fn within<T: Send + 'static>(
    limit: Duration,
    look_up: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let (sender, receiver) = mpsc::channel();
    thread::Builder::new().spawn(move || _ = sender.send(look_up()))?;
    receiver.recv_timeout(limit).map_err(|_| io::Error::other("the lookup of its name has timed out"))?
}

trait Stream: Read + Write {}
impl<T: Read + Write> Stream for T {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lookup_that_never_ends_is_given_up() {
        let (_silent, answer) = mpsc::channel::<()>();
        assert!(within(Duration::ZERO, move || Ok(answer.recv())).is_err());
    }
}
