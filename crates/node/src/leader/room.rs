//! Refuses requests that would let the state outgrow a snapshot, or the leader's time. A coordinator that cannot write its snapshot ends.

use std::collections::BTreeSet;
use std::time::Duration;

use baton_engine::command::Request;
use baton_engine::{Command, Rejection, State};
use baton_plan::size;
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::Instant;

use crate::blocking::in_place;
use crate::raft::Cluster;
use crate::raft::formats::SnapshotState;

/// Nothing is registered beyond this size. The rest is kept for runs, so that old plans cannot prevent a recovery.
const MAX_BYTES_FOR_FILES: usize = 144 << 20;
/// No run starts beyond this size. The last one can still grow to its own limit.
const MAX_BYTES_FOR_RUNS: usize = 176 << 20;
/// No run starts while the active ones have this many steps. Each takes about 1 KiB of memory, and far less in a snapshot.
const MAX_ACTIVE_STEPS: usize = 400_000;
/// The leader looks at each managed service several times a second, and renews its lease.
const MAX_MANAGED_SERVICES: usize = 2500;
/// A request of this size gets a new measurement, and the next request waits until it is applied.
const MIN_LARGE_BYTES: usize = 1 << 20;
/// A measurement counts for this many times as long as it took.
const MEASUREMENT_LIFETIME: u32 = 100;
const MIN_MEASUREMENT_INTERVAL: Duration = Duration::from_millis(10);

/// The size of the state, as far as the leader knows it.
#[derive(Default)]
pub(crate) struct Room(Mutex<Estimate>);

/// The last measurement, plus the requests that were accepted since.
#[derive(Default)]
pub(crate) struct Estimate {
    bytes: usize,
    steps: usize,
    valid_until: Option<Instant>,
}

impl Room {
    /// Requires room for a command that adds to the state. Keep the result until the command is applied.
    pub(crate) async fn reserve(
        &self,
        cluster: &Cluster,
        command: &Command,
        bytes: usize,
    ) -> Result<Option<MutexGuard<'_, Estimate>>, Rejection> {
        let Some((limit, advice)) = limit_of(command) else { return Ok(None) };
        let is_large = bytes >= MIN_LARGE_BYTES;
        let mut estimate = self.0.lock().await;
        let began = Instant::now();
        if is_large || estimate.valid_until.is_none_or(|until| until <= began) {
            estimate.bytes = in_place(|| SnapshotState(cluster.read(State::clone)).bytes());
            estimate.steps = cluster.read(State::active_steps);
            let lifetime = MIN_MEASUREMENT_INTERVAL.max(began.elapsed() * MEASUREMENT_LIFETIME);
            estimate.valid_until = Some(began + lifetime);
        }
        let is_repeated =
            |request: &Request| cluster.read(|state| state.requests.receipts(&request.id).next().is_some());
        if estimate.bytes + bytes > limit && !command.request().is_some_and(is_repeated) {
            let limit = size::format(limit);
            return Err(Rejection::Refused(format!(
                "with this request, the cluster's plans, alerts and active runs would exceed the limit of \
                 {limit}; nothing was done: {advice}"
            )));
        }
        if let Command::StartRun { plan, request, .. } = command {
            if estimate.steps >= MAX_ACTIVE_STEPS {
                estimate.steps = cluster.read(State::active_steps);
            }
            if estimate.steps >= MAX_ACTIVE_STEPS && !is_repeated(request) {
                return Err(Rejection::Refused(format!(
                    "the active runs have {} steps, and none starts beyond {MAX_ACTIVE_STEPS}; nothing was done: {advice}",
                    estimate.steps
                )));
            }
            estimate.steps += cluster.read(|state| state.most_steps_of(plan));
        }
        estimate.bytes += bytes;
        Ok(is_large.then_some(estimate))
    }
}

/// Requires room for the managed services in these files, before anything checks them. A cluster that has too many keeps them.
pub(crate) fn require_room_for_services<'a>(
    state: &State,
    sources: impl IntoIterator<Item = &'a String>,
) -> Result<(), Rejection> {
    let names = sources.into_iter().filter_map(|source| baton_plan::managed_service_name(source));
    let added = BTreeSet::from_iter(names.filter(|name| state.managed(name, state.stamp).is_none())).len();
    let total = added + state.automations.services().filter(|service| service.managed.is_some()).count();
    if added == 0 || total <= MAX_MANAGED_SERVICES {
        return Ok(());
    }
    Err(Rejection::Refused(format!(
        "the cluster would have {total} managed services, and {MAX_MANAGED_SERVICES} is the most; nothing was done: \
         delete services first, or give these to another cluster"
    )))
}

/// Up to which size of the state a command is accepted, and what to do beyond it. Decisions are always accepted,
/// because they make room.
fn limit_of(command: &Command) -> Option<(usize, &'static str)> {
    match command {
        Command::RegisterPlan { .. }
        | Command::Apply { .. }
        | Command::RegisterTemplate { .. }
        | Command::RegisterAutomation { .. } => Some((
            MAX_BYTES_FOR_FILES,
            "cancel large runs, or let `baton cluster retention` delete old versions of plans",
        )),
        Command::StartRun { .. } | Command::MoveServices { .. } | Command::ReceiveSignal { .. } => {
            Some((MAX_BYTES_FOR_RUNS, "cancel large runs, or wait until they have ended"))
        }
        _ => None,
    }
}
