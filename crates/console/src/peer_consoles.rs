//! The consoles of the other coordinators. A page continues there when its own coordinator dies.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use baton_client::{Client, check_address};
use tokio::time::{Instant, timeout};

use crate::app::PAGE_TIMEOUT;

const REFRESH_INTERVAL: Duration = Duration::from_secs(5);
/// How long a page waits for a newer list of consoles.
const REFRESH_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(crate) struct PeerConsoles(Mutex<Cache>);

#[derive(Debug, Default)]
struct Cache {
    /// `None` until the cluster has answered.
    refreshed_at: Option<Instant>,
    /// `SCHEME://HOST:PORT`
    addresses: Vec<String>,
}

impl Cache {
    /// For how long a page waits for the cluster, if it asks. A page never gets a later list, so it waits longer for the first.
    fn begin_refresh(&mut self, now: Instant) -> Option<Duration> {
        let Some(at) = &mut self.refreshed_at else { return Some(PAGE_TIMEOUT) };
        (now >= *at + REFRESH_INTERVAL).then(|| {
            *at = now;
            REFRESH_TIMEOUT
        })
    }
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
        let Some(patience) = self.cache().begin_refresh(Instant::now()) else { return };
        let Ok(Ok(status)) = timeout(patience, client.cluster_status()).await else { return };
        let found = status.members.into_iter().filter_map(|member| member.console);
        let found = found.filter(|address| check_address(address).is_ok());
        let mut cache = self.cache();
        cache.refreshed_at = Some(Instant::now());
        for address in found.map(|address| format!("{scheme}://{address}")) {
            if !cache.addresses.contains(&address) {
                cache.addresses.push(address);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_page_waits_for_the_first_list_and_few_wait_for_a_later_one() {
        let (mut cache, now) = (Cache::default(), Instant::now());
        assert_eq!([now; 2].map(|at| cache.begin_refresh(at)), [Some(PAGE_TIMEOUT); 2]);
        cache.refreshed_at = Some(now);
        let later = now + REFRESH_INTERVAL;
        assert_eq!(
            [now, later, later].map(|at| cache.begin_refresh(at)),
            [None, Some(REFRESH_TIMEOUT), None]
        );
    }
}
