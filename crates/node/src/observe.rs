//! What this coordinator tells monitoring: metrics, and whether it is ready.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use baton_engine::State;
use baton_engine::data::{CopyRef, CopyStatus};
use baton_engine::forecast::Objective;
use baton_engine::log::run_status::RunStatus;
use baton_engine::managed::Health;
use baton_engine::plans::PlanKind;
use baton_engine::readiness::{PlanSuccesses, Scenario};
use baton_engine::step::Status;
use baton_identity::credentials::Credentials;
use baton_observe::{Check, Metric, Observed, Sample};
use baton_plan::plan::Plan;

use crate::clock::wall_ms;
use crate::leader::canaries::Latency;
use crate::leader::term::CurrentTerm;
use crate::raft::Cluster;
use crate::tasks::spawn;

/// A leader that no majority has answered for so long may have been replaced.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(2);
/// How many of the newest runs a scrape searches for failed notifications.
const MAX_SEARCHED_RUNS: usize = 10_000;

/// One coordinator, as monitoring sees it.
pub(crate) struct Observation {
    cluster: Cluster,
    leader_changes: Arc<AtomicU64>,
    credentials: Option<Credentials>,
    current: CurrentTerm,
}

impl Observation {
    /// Begins to count leaders.
    pub(crate) fn new(cluster: Cluster, credentials: Option<Credentials>, current: CurrentTerm) -> Self {
        let leader_changes = Arc::new(AtomicU64::new(0));
        let (mut leadership, changes) = (cluster.leadership(), Arc::clone(&leader_changes));
        spawn(async move {
            let mut known = None;
            while leadership.changed().await.is_ok() {
                let leader = leadership.borrow_and_update().leader_id();
                if leader.is_some() && leader != known {
                    changes.fetch_add(1, Ordering::Relaxed);
                    known = leader;
                }
            }
        });
        Observation { cluster, leader_changes, credentials, current }
    }

    /// Read from the archive, so that it outlasts a restart.
    fn undelivered_metric(&self) -> Metric {
        let archive = self.cluster.machine().archive();
        let mut newest = BTreeMap::new();
        for (_, row) in archive.newest_first(u64::MAX, MAX_SEARCHED_RUNS, |_, _| true) {
            if row.status == RunStatus::Failed && PlanKind::of(&row.plan) == PlanKind::Notification {
                newest.entry(row.plan).or_insert(row.count);
            }
        }
        let samples = newest.into_iter().filter_map(|(plan, place)| {
            let ended_ms = archive.summary(place).ok()?.ended?.stamp.wall_ms;
            Some(sample(vec![("plan", plan.to_string())], ended_ms.unsigned_abs() / 1000))
        });
        let help = "When a notification last gave up a message, Unix seconds";
        Metric::gauges("notification_failed_timestamp_seconds", help, samples.collect())
    }

    /// Why nothing can be decided through this coordinator now.
    fn leader_problem(&self) -> Option<String> {
        let leadership = self.cluster.leadership().borrow().clone();
        let problem = match leadership.leader {
            _ if !self.cluster.has_majority() => {
                "a majority of the coordinators does not answer, or takes no writes"
            }
            None => "no leader is known",
            Some(_) if leadership.leads && !self.cluster.is_followed(QUORUM_TIMEOUT) => {
                "it leads, but no majority follows it"
            }
            Some(_) => return None,
        };
        Some(problem.into())
    }
}

impl Observed for Observation {
    fn metrics(&self) -> Vec<Metric> {
        let leads = self.cluster.leadership().borrow().leads;
        let mut metrics = vec![
            Metric::gauge(
                "has_leader",
                "Whether this coordinator follows a leader, or leads a majority",
                bool_value(self.leader_problem().is_none()),
            ),
            Metric::gauge("is_leader", "Whether this coordinator leads", bool_value(leads)),
            Metric::counter(
                "leader_changes",
                "How often another coordinator became the leader, since this one started",
                count(self.leader_changes.load(Ordering::Relaxed)),
            ),
            Metric::gauge(
                "takes_writes",
                "Whether this coordinator can write to its disk",
                bool_value(self.cluster.cannot_write().is_none()),
            ),
            Metric::gauge(
                "applied_index",
                "The last log entry that this coordinator has applied",
                count(self.cluster.machine().revision()),
            ),
            Metric::gauge(
                "members",
                "Coordinators of the cluster",
                count(self.cluster.membership().nodes().count() as u64),
            ),
        ];
        let pending = self.current.borrow().as_ref().map_or(0, |leader_term| leader_term.proposer.pending());
        let help = "Commands that wait for a place in the log";
        metrics.push(Metric::gauge("commands_pending", help, count(pending as u64)));
        let round_trips = self.cluster.contacts().round_trips().into_iter();
        let round_trips = round_trips
            .map(|(id, time)| Sample { labels: vec![("to", id.to_string())], value: time.as_secs_f64() });
        let help = "How long another coordinator took for its last answer";
        metrics.push(Metric::gauges("peer_round_trip_seconds", help, round_trips.collect()));
        if let Some(bytes) = self.cluster.free_bytes() {
            let help = "Free space on the disk of this coordinator's data";
            metrics.push(Metric::gauge("disk_free_bytes", help, count(bytes)));
        }
        metrics
            .extend(self.credentials.as_ref().and_then(Credentials::ends_s).map(Metric::certificate_expiry));
        // A coordinator that has fallen behind omits these, because stale values would hide what has happened since.
        if self.cluster.cannot_write().is_none() && self.cluster.has_majority() {
            metrics.extend(self.cluster.read(state_metrics));
            metrics.extend(self.cluster.read(copy_metrics));
            metrics.extend(self.cluster.read_copy(service_metrics));
            metrics.push(self.undelivered_metric());
            let term = self.current.borrow().clone();
            let latencies = term.map(|term| term.canaries.latencies(term.clock.now())).unwrap_or_default();
            metrics.extend(self.cluster.read(|state| canary_metrics(state, latencies)));
        }
        metrics
    }

    fn checks(&self) -> Vec<Check> {
        vec![Check::new("leader", self.leader_problem()), Check::new("disk", self.cluster.cannot_write())]
    }
}

fn bool_value(condition: bool) -> f64 {
    f64::from(u8::from(condition))
}

#[expect(clippy::cast_precision_loss, reason = "Prometheus keeps numbers as floating-point numbers")]
fn count(number: u64) -> f64 {
    number as f64
}

fn sample(labels: Vec<(&'static str, String)>, number: u64) -> Sample {
    Sample { labels, value: count(number) }
}

/// Where services are active. A region in which that is unknown has no sample, so sums count only what is certain.
fn service_metrics(state: &State) -> Vec<Metric> {
    let (mut active, mut problems, mut health, mut unmeasured) =
        (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let (mut asking, mut outage, mut available, mut loss) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let now = state.stamp_at(wall_ms());
    for (name, status) in state.service_names().filter_map(|name| Some((name, state.service_status(name)?))) {
        let service = || ("service", name.to_owned());
        let Some(decision) = baton_pilot::decide(state, name, now) else { continue };
        problems.push(sample(vec![service()], decision.problems.len() as u64));
        asking.push(sample(vec![service()], decision.question.is_some().into()));
        let since = |wall_ms: i64| u64::try_from(now.wall_ms.saturating_sub(wall_ms)).unwrap_or(0);
        outage.push(Sample {
            labels: vec![service()],
            value: count(decision.down_since_wall_ms.map_or(0, since)) / 1e3,
        });
        if let Some((_, record)) = state.service(name).filter(|_| state.rules().watches_clients()) {
            let (since_ms, down_ms) = record.clients().downtime(now.wall_ms);
            let (watched_ms, unmeasured_ms) = (since(since_ms), record.clients().unmeasured_ms(now.wall_ms));
            let share = |part_ms: u64, all_ms: u64| count(part_ms) / count(all_ms.max(part_ms).max(1));
            let down = share(down_ms, watched_ms.saturating_sub(unmeasured_ms));
            available.push(Sample { labels: vec![service()], value: 1.0 - down });
            unmeasured.push(Sample { labels: vec![service()], value: share(unmeasured_ms, watched_ms) });
        }
        if let Some(managed) = state.managed(name, now).filter(|managed| managed.file.has_data()) {
            let copies = managed.file.sides.iter().filter(|side| managed.primary() != Some(&side.region));
            loss.extend(copies.filter_map(|side| {
                let labels = vec![service(), ("region", side.region.clone())];
                Some(Sample { labels, value: count(managed.loss_ms(&side.region)?) / 1e3 })
            }));
        }
        health.extend(Health::ALL.map(|one| {
            sample(vec![service(), ("health", one.word().to_owned())], u64::from(one == decision.health))
        }));
        active.extend(status.regions.into_iter().filter_map(|one| {
            Some(sample(vec![service(), ("region", one.region)], u64::from(one.is_active?)))
        }));
    }
    let (mut gaps, mut covering) = (Vec::new(), Vec::new());
    for (name, _) in state.leases().filter(|_| state.rules().records_renewal_gaps()) {
        let Some((_, record)) = state.service(name) else { continue };
        let longest = record.clients().renewal_gaps.longest(now.wall_ms).next().unwrap_or_default();
        let seconds = |ms: u64| Sample { labels: vec![("service", name.to_owned())], value: count(ms) / 1e3 };
        gaps.push(seconds(longest.lasted_ms));
        covering.extend(longest.covering_ms().map(seconds));
    }
    vec![
        Metric::gauges(
            "service_lease_gap_seconds",
            "The longest gap between renewals in the last 30 days; 0 if none was 2 s or more",
            gaps,
        ),
        Metric::gauges(
            "service_lease_covering_seconds",
            "The shortest lease that covers that gap; absent if none does",
            covering,
        ),
        Metric::gauges(
            "service_active",
            "Whether a service is active in a region; absent if unknown",
            active,
        ),
        Metric::gauges("service_health", "Whether a service has this health", health),
        Metric::gauges("service_needs_person", "Whether a service waits for a person", asking),
        Metric::gauges(
            "service_outage_seconds",
            "For how long a service has been down; 0 while it is not",
            outage,
        ),
        Metric::gauges(
            "service_availability_ratio",
            "The share of the measured time of the last 30 days in which a service was not down",
            available,
        ),
        Metric::gauges(
            "service_unmeasured_ratio",
            "The share of the last 30 days in which Baton could not tell whether a service served",
            unmeasured,
        ),
        Metric::gauges(
            "service_loss_seconds",
            "The time of writes that a move to a side would lose; absent if unknown",
            loss,
        ),
        Metric::gauges("service_problems", "How many problems a service has", problems),
        Metric::gauges(
            "service_lease_timed",
            "Whether the lease of a service can end without a person",
            Vec::from_iter(state.leases().map(|(name, lease)| {
                sample(vec![("service", name.to_owned())], lease.timer_ms().is_some().into())
            })),
        ),
    ]
}

/// Only the leader has the results of canaries.
fn canary_metrics(state: &State, latencies: Vec<Latency>) -> [Metric; 2] {
    let (mut results, mut seconds) = (Vec::new(), Vec::new());
    for Latency { service, agent, side, us } in latencies {
        let Some(agent) = state.agents.by_name.get(&agent).filter(|_| state.service(&service).is_some())
        else {
            continue;
        };
        let labels = vec![("service", service), ("from", agent.join.region.clone()), ("region", side)];
        seconds.extend(us.map(|us| Sample { labels: labels.clone(), value: count(us) / 1e6 }));
        results.push(sample(labels, us.is_some().into()));
    }
    [
        Metric::gauges("canary_succeeds", "Whether the canary from a region succeeds on a side", results),
        Metric::gauges(
            "canary_latency_seconds",
            "How long its last request took; absent while it fails",
            seconds,
        ),
    ]
}

/// What the log says about the copies of datasets. An unknown value has no sample.
fn copy_metrics(state: &State) -> Vec<Metric> {
    let now_ms = wall_ms();
    let copies: Vec<_> = state.all_copies().map(|copy| (copy, copy.status(now_ms))).collect();
    let gauges = |name, help, value: &dyn Fn(&CopyRef<'_>, &CopyStatus) -> Option<f64>| {
        let samples = copies.iter().filter_map(|(copy, status)| {
            let labels = vec![("data", copy.dataset.about.name.clone()), ("copy", copy.region.to_owned())];
            Some(Sample { labels, value: value(copy, status)? })
        });
        Metric::gauges(name, help, samples.collect())
    };
    let seconds = |ms: Option<u64>| ms.map(|ms| count(ms) / 1000.0);
    vec![
        gauges("copy_behind_seconds", "The last known lag of a copy", &|_, status| seconds(status.behind_ms)),
        gauges("copy_loss_seconds", "How much the promotion of a copy would lose", &|_, status| {
            seconds(status.loss_ms)
        }),
        gauges("copy_objective_seconds", "How much of a copy's dataset may be lost", &|copy, _| {
            seconds(copy.dataset.rpo_ms)
        }),
        gauges(
            "copy_measurement_age_seconds",
            "How long ago the lag of a copy was measured",
            &|_, status| seconds(status.age_ms),
        ),
        gauges("copy_problems", "How many problems a copy has", &|_, status| {
            Some(count(status.problems.len() as u64))
        }),
    ]
}

/// What every coordinator knows of runs and agents. There are no labels for single runs, steps or agents, because their
/// number has no limit.
fn state_metrics(state: &State) -> Vec<Metric> {
    let active = || state.active.iter().filter_map(|id| state.runs.get(id));
    let statuses = RunStatus::ALL.into_iter().filter(|status| !status.has_ended());
    let runs = statuses.map(|status| {
        let number = active().filter(|run| run.status == status).count() as u64;
        sample(vec![("status", status.word().to_owned())], number)
    });
    let in_doubt: usize = active().map(|run| run.steps_in(Status::InDoubt).count()).sum();
    let mut agents = BTreeMap::<(&str, &str), u64>::new();
    let mut slots = BTreeMap::<&str, u64>::new();
    for agent in state.agents.by_name.values() {
        let region = agent.join.region.as_str();
        *agents.entry((region, "live")).or_default() += u64::from(agent.live && !agent.is_drained());
        *agents.entry((region, "drained")).or_default() += u64::from(agent.live && agent.is_drained());
        *agents.entry((region, "silent")).or_default() += u64::from(!agent.live);
        *slots.entry(region).or_default() += if agent.live { u64::from(agent.free_slots()) } else { 0 };
    }
    let region = |region: &str| ("region", region.to_owned());
    let agents = agents
        .into_iter()
        .map(|((place, status), number)| sample(vec![region(place), ("status", status.to_owned())], number));
    let slots = slots.into_iter().map(|(place, number)| sample(vec![region(place)], number));
    let of_plans = |of: &dyn Fn(&Plan, PlanSuccesses) -> Option<u64>| {
        let plans = state.plans.iter().filter(|(name, _)| !PlanKind::of(name).is_internal());
        let samples = plans.filter_map(|(name, history)| {
            let practice = state.readiness.plans.get(name).copied().unwrap_or_default();
            let value = of(&history.version(None)?.plan, practice)?;
            Some(sample(vec![("plan", name.clone())], value))
        });
        samples.collect::<Vec<_>>()
    };
    let objective = |plan: &Plan| plan.recovery.rto_ms();
    // The stored counts include only ended runs.
    let missed = || {
        let late = active().filter(|run| run.objective == Objective::Missed).count() as u64;
        late + state.readiness.plans.values().map(|practice| practice.missed).sum::<u64>()
    };
    let seconds = |wall_ms: i64| wall_ms.unsigned_abs() / 1000;
    vec![
        Metric::gauge(
            "last_backup_timestamp_seconds",
            "When the last backup was made, Unix seconds; 0: never",
            count(seconds(state.readiness.backup_wall_ms)),
        ),
        Metric::gauges(
            "last_success_timestamp_seconds",
            "When a plan with an objective last succeeded, as a run or a drill, Unix seconds; 0: never",
            of_plans(&|plan, practice| {
                objective(plan).map(|_| practice.last().map_or(0, |success| seconds(success.wall_ms)))
            }),
        ),
        Metric::gauges(
            "plan_ready",
            "Whether the last check found that a plan would work now; 0 also if something could not be checked",
            of_plans(&|plan, _| {
                let result =
                    plan.ready_interval_ms().and(state.recorded_check(&Scenario::regular(&plan.name)))?;
                Some(u64::from(result.ready == Some(true)))
            }),
        ),
        Metric::gauges(
            "objective_seconds",
            "How long the recovery by a plan may take",
            of_plans(&|plan, _| objective(plan).map(|ms| ms / 1000)),
        ),
        Metric::gauges(
            "recovery_seconds",
            "How long the last successful run or drill of a plan took to recover",
            of_plans(&|_, practice| practice.last().map(|success| success.recovery_ms / 1000)),
        ),
        Metric::gauge(
            "cluster_version",
            "The format in which the cluster writes",
            f64::from(state.version.0),
        ),
        Metric::gauges("runs", "Runs that have not ended", runs.collect()),
        Metric::gauge("steps_in_doubt", "Steps whose outcome is not known", count(in_doubt as u64)),
        Metric::gauge(
            "runs_awaiting_people",
            "Runs that wait for a person's decision",
            count(active().filter(|run| run.calls_person()).count() as u64),
        ),
        Metric::counter(
            "objectives_missed",
            "Runs and drills that missed the recovery time objective of their plan",
            count(missed()),
        ),
        Metric::gauge("regions_lost", "Regions that were declared lost", count(state.lost.len() as u64)),
        Metric::gauges("agents", "Agents that are `live`, `drained` or `silent`", agents.collect()),
        Metric::gauges("slots_free", "Steps that live agents can still take", slots.collect()),
    ]
}
