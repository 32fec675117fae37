//! Real servers that a test starts on loopback ports. They are killed when the test ends.

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;

/// Ended when dropped.
pub(crate) struct Server(Child);

impl Server {
    pub(crate) fn start(command: &mut Command) -> Server {
        Server(command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Listens on a loopback port, and handles one connection after the other on a thread of its own.
pub(super) fn listen(handle: impl FnMut(TcpStream) + Send + 'static) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || listener.incoming().flatten().for_each(handle));
    address
}

/// The first of these programs that is installed. If there is none, the test is skipped.
pub(crate) fn find_program(package: &str, paths: &[&str]) -> Option<PathBuf> {
    let found = paths.iter().map(Path::new).find(|path| path.exists());
    if found.is_none() {
        crate::skip::skip(&format!("the package {package} is not installed"));
    }
    found.map(Path::to_owned)
}

/// A port that nobody listens on, and that no other test gets. It is below the ports that Linux assigns itself, because
/// Linux may assign one of those again as soon as it is released.
pub(crate) fn free_port() -> u16 {
    static TAKEN: AtomicU32 = AtomicU32::new(0);
    // Test processes that run at the same time start at different ports.
    let first = std::process::id() % 12_000 * 499;
    let next = || 20_000 + (first + TAKEN.fetch_add(1, Ordering::Relaxed)) % 12_000;
    let mut ports = (0..12_000).map(|_| u16::try_from(next()).unwrap());
    ports.find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()).expect("a free port")
}
