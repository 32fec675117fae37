//! Resolves host names. The name server may be lost together with a region, so a name that cannot be resolved keeps its
//! last address.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::BoxFuture;
use hyper_util::client::legacy::connect::dns::Name;
use tokio::net::lookup_host;
use tonic::codegen::Service;

/// How long to wait for a lookup before the last address is used. The lookup continues, and updates the cache.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(25);

/// One cache for all connections of the process.
static CACHE: Mutex<AddressCache> =
    Mutex::new(AddressCache { last: BTreeMap::new(), pending: BTreeSet::new() });

struct AddressCache {
    last: BTreeMap<String, IpAddr>,
    /// Names with a running lookup. Without a name server, each lookup can take many seconds.
    pending: BTreeSet<String>,
}

fn cache() -> MutexGuard<'static, AddressCache> {
    CACHE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Every name that was looked up, with its last address.
pub fn cached_addresses() -> Vec<(String, String)> {
    cache().last.iter().map(|(name, address)| (name.clone(), address.to_string())).collect()
}

/// Adds the addresses that an earlier process has saved. Newer ones in the cache are kept.
pub fn restore_addresses(saved: Vec<(String, String)>) {
    let mut cache = cache();
    for (name, address) in saved {
        if let Ok(address) = address.parse() {
            cache.last.entry(name).or_insert(address);
        }
    }
}

/// The system's resolver, with the cache.
#[derive(Debug, Clone, Copy)]
pub struct Names;

type Addresses = std::vec::IntoIter<SocketAddr>;

impl Service<Name> for Names {
    type Response = Addresses;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Addresses>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, name: Name) -> Self::Future {
        let name = name.as_str().to_owned();
        Box::pin(resolve(name, look_up))
    }
}

async fn look_up(name: String) -> io::Result<Vec<SocketAddr>> {
    Ok(lookup_host((name, 0)).await?.collect())
}

async fn resolve<F>(name: String, look_up: impl FnOnce(String) -> F) -> io::Result<Addresses>
where
    F: Future<Output = io::Result<Vec<SocketAddr>>> + Send + 'static,
{
    let Some(last) = cache().last.get(&name).copied() else {
        return record(name.clone(), look_up(name).await).map(Vec::into_iter);
    };
    if let Some(lookup) = Lookup::begin(&name) {
        let addresses = look_up(name.clone());
        let task = tokio::spawn(async move { record(lookup.0.clone(), addresses.await) });
        if let Ok(Ok(Ok(found))) = tokio::time::timeout(LOOKUP_TIMEOUT, task).await {
            return Ok(found.into_iter());
        }
        tracing::debug!(name, address = %last, "the name cannot be looked up: its last address is taken");
    }
    Ok(vec![SocketAddr::new(last, 0)].into_iter())
}

/// A running lookup. The next one may begin when it is dropped.
struct Lookup(String);

impl Lookup {
    fn begin(name: &str) -> Option<Self> {
        cache().pending.insert(name.to_owned()).then(|| Self(name.to_owned()))
    }
}

impl Drop for Lookup {
    fn drop(&mut self) {
        cache().pending.remove(&self.0);
    }
}

/// Stores the first address of a name.
fn record(name: String, found: io::Result<Vec<SocketAddr>>) -> io::Result<Vec<SocketAddr>> {
    let found = found?;
    let first = found.first().ok_or_else(|| io::Error::other(format!("{name} has no address")))?;
    cache().last.insert(name, first.ip());
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn leads_to(address: &str) -> io::Result<Vec<SocketAddr>> {
        Ok(vec![SocketAddr::new(address.parse().unwrap(), 0)])
    }

    async fn resolve_with(name: &str, answer: io::Result<Vec<SocketAddr>>) -> io::Result<String> {
        let mut found = resolve(name.into(), |_| std::future::ready(answer)).await?;
        Ok(found.next().unwrap().ip().to_string())
    }

    #[tokio::test]
    async fn a_name_that_cannot_be_resolved_keeps_its_last_address() {
        let gone = || Err(io::Error::other("no name server answers"));
        assert!(resolve_with("moved.test", gone()).await.is_err());
        for address in ["10.0.0.1", "10.0.0.2"] {
            assert_eq!(resolve_with("moved.test", leads_to(address)).await.unwrap(), address);
            assert_eq!(resolve_with("moved.test", gone()).await.unwrap(), address);
        }
        assert!(cached_addresses().contains(&("moved.test".into(), "10.0.0.2".into())));
    }

    #[tokio::test(start_paused = true)]
    async fn a_hanging_lookup_does_not_block_if_an_address_is_cached() {
        restore_addresses(vec![("silent.test".into(), "10.0.0.3".into())]);
        for _ in 0..3 {
            let found = resolve("silent.test".into(), |_| std::future::pending()).await;
            assert_eq!(found.unwrap().next().unwrap().ip().to_string(), "10.0.0.3");
        }
    }
}
