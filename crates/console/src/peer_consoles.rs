//! The consoles of the other coordinators. A page continues there when its own coordinator dies.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use baton_client::{Client, check_address};
use tokio::time::{Instant, timeout};

const REFRESH_INTERVAL: Duration = Duration::from_secs(5);
/// How long a page waits for the list of consoles.
const REFRESH_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(crate) struct PeerConsoles(Mutex<Cache>);

#[derive(Debug, Default)]
struct Cache {
    refreshed_at: Option<Instant>,
    /// `SCHEME://HOST:PORT`
    addresses: Vec<String>,
}

impl PeerConsoles {
    fn cache(&self) -> MutexGuard<'_, Cache> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn addresses(&self) -> Vec<String> {
        self.cache().addresses.clone()
    }

    /// Adds the consoles that the cluster knows now. None is removed, because a silent one may answer later.
    pub(crate) async fn refresh(&self, client: &Client, scheme: &str) {
        if self.cache().refreshed_at.is_some_and(|at| at.elapsed() < REFRESH_INTERVAL) {
            return;
        }
        self.cache().refreshed_at = Some(Instant::now());
        let Ok(Ok(status)) = timeout(REFRESH_TIMEOUT, client.cluster_status()).await else { return };
        let found = status.members.into_iter().filter_map(|member| member.console);
        let found = found.filter(|address| check_address(address).is_ok());
        let mut cache = self.cache();
        for address in found.map(|address| format!("{scheme}://{address}")) {
            if !cache.addresses.contains(&address) {
                cache.addresses.push(address);
            }
        }
    }
}
