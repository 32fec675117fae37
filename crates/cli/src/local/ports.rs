//! Chooses free ports.

use std::io;
use std::net::TcpListener;

/// Chooses one address per server: the previous one if it is free, otherwise a new one. All ports are held until the
/// last is chosen, so they are all different.
pub(crate) fn choose(last_time: &[String], count: usize) -> io::Result<Vec<String>> {
    let wanted = last_time.iter().map(String::as_str).chain(std::iter::repeat("127.0.0.1:0")).take(count);
    let bind = |address: &str| TcpListener::bind(address).or_else(|_| TcpListener::bind("127.0.0.1:0"));
    let held = wanted.map(bind).collect::<io::Result<Vec<_>>>()?;
    held.iter().map(|listener| Ok(listener.local_addr()?.to_string())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_differ_and_come_back_when_free() {
        let first = choose(&[], 3).unwrap();
        assert!(first[0] != first[1] && first[1] != first[2] && first[0] != first[2]);

        let holder = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = holder.local_addr().unwrap().port();
        // Another test could take a port that was released. None takes this one on another address of loopback.
        let (taken, free) = (format!("127.0.0.1:{port}"), format!("127.0.0.2:{port}"));
        let again = choose(&[taken.clone(), free.clone()], 3).unwrap();
        assert!(!again.contains(&taken), "{again:?} holds {taken}");
        assert_eq!(again[1], free);
        assert!(again[0] != again[2] && again[2] != free, "{again:?}");
    }
}
