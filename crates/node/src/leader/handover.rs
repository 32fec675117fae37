//! Hands leadership over when a step waits for a region that this leader does not hear, and another member does.

use std::time::Duration;

use baton_engine::State;
use tokio::time::Instant;

use crate::leader::term::LeaderTerm;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a step waits before leadership moves for it.
const MIN_WAIT_MS: u64 = 10_000;
/// A network that fails again and again must not move leadership each time.
const MIN_HANDOVER_INTERVAL: Duration = Duration::from_secs(600);

/// Checks regularly, and hands over at most once in [`MIN_HANDOVER_INTERVAL`].
pub(super) async fn follow(LeaderTerm { cluster, clock, .. }: &LeaderTerm) {
    let mut last = None::<Instant>;
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        if !cluster.rules().hands_over_for_contact()
            || last.is_some_and(|last| last.elapsed() < MIN_HANDOVER_INTERVAL)
        {
            continue;
        }
        let unheard = cluster.contacts().heard_by_successors(cluster.uptime());
        if unheard.is_empty() {
            continue;
        }
        let now_ms = clock.now().time_ms;
        let missed =
            cluster.read(|state| unheard.into_iter().find(|(region, _)| is_awaited(state, region, now_ms)));
        let Some((region, id)) = missed else { continue };
        tracing::info!(id, region, "handing over to a member that hears the region");
        last = Some(Instant::now());
        if let Err(error) = cluster.transfer(Some(id)).await {
            tracing::warn!(id, region, %error, "the member that hears the region did not take over");
        }
    }
}

/// Whether a step has waited long enough for an agent of the region.
fn is_awaited(state: &State, region: &str, now_ms: u64) -> bool {
    let active = state.active.iter().filter_map(|id| state.runs.get(id));
    active.flat_map(|run| &run.steps).any(|step| {
        let waited_ms = step.absence.as_ref().map(|absence| now_ms.saturating_sub(absence.since_ms));
        step.region.as_deref() == Some(region) && waited_ms >= Some(MIN_WAIT_MS)
    })
}
