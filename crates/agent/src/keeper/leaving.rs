//! What a keeper does before it ends. Its timers stay in the kernel, and would close a primary that nothing is wrong with.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tokio::process::Command;
use tokio::time::{sleep, timeout};

use super::listeners::find_unserved;
use super::side::Side;
use super::{MIN_RENEW_INTERVAL, Shared};

/// Baton waits three seconds for a server that has stopped together with its agent, and then needs some round trips. An election takes less.
const LEADER_TIMEOUT: Duration = Duration::from_secs(6);
/// The time in which a request reaches the leader.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_millis(300);
/// A server that is stopped together with its keeper closes its port within this time.
const SERVER_TIMEOUT: Duration = Duration::from_millis(500);
const SYSTEMD_TIMEOUT: Duration = Duration::from_secs(1);

/// Why a keeper ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Stop {
    /// It is started again at once.
    Restart,
    /// A person stops it, or its host shuts down.
    Indefinite,
}

pub(super) async fn leave(shared: &Shared, stop: Stop) {
    let is_relied_on = || shared.sides().values().any(|side| side.keeper.is_relied_on());
    if stop == Stop::Indefinite && is_relied_on() && !is_shutting_down().await {
        sleep(SERVER_TIMEOUT).await;
        shared.is_leaving.store(true, Ordering::Relaxed);
    }
    let (is_leaving, was_needed, began) =
        (shared.is_leaving.load(Ordering::Relaxed), is_relied_on(), Instant::now());
    shared.news.notify_one();
    while began.elapsed() < LEADER_TIMEOUT && (is_leaving && is_relied_on() || awaits_successor(shared).await)
    {
        sleep(MIN_RENEW_INTERVAL).await;
    }
    if is_leaving {
        shared.sides().values().for_each(Side::warn_of_closing);
    }
    if was_needed && !is_relied_on() || shared.sides().values().any(Side::is_revoked) {
        sleep(CONFIRMATION_TIMEOUT).await;
    }
}

/// Beside a server that has stopped, another side can take over at once if this keeper confirms the end of its permit.
async fn awaits_successor(shared: &Shared) -> bool {
    let protected = BTreeSet::from_iter(shared.sides().values().flat_map(Side::protected).copied());
    let unserved = find_unserved(protected).await.unwrap_or_default();
    shared.sides().values().any(|side| side.awaits_successor(&unserved))
}

/// The server of such a host may outlast its keeper, and the failover must not need a person then.
async fn is_shutting_down() -> bool {
    let state = timeout(SYSTEMD_TIMEOUT, async {
        Command::new("systemctl").arg("is-system-running").kill_on_drop(true).output().await
    });
    Path::new("/run/systemd/system").exists()
        && matches!(state.await, Ok(Ok(output)) if output.stdout.trim_ascii() == b"stopping")
}
