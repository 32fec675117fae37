//! What the agents tell balancers and the clients of Sentinel. Each such agent reports that once a second.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use baton_api as api;
use baton_engine::managed::{EntryPoint, Observation};
use baton_engine::services::ManagedService;
use baton_pilot::Sighting;

use crate::locks::lock;

/// An older report says nothing about the present.
const REPORT_TIMEOUT_MS: u64 = 3000;
/// An agent may need this much longer for its first report to a leader.
const ARRIVAL_MS: u64 = 2000;

/// The reports of one term.
pub(crate) struct Answers {
    began_ms: u64,
    agents: Mutex<Agents>,
}

#[derive(Default)]
struct Agents {
    /// The last report of each, and the cluster time until which it counts.
    reporting: BTreeMap<String, (Option<api::Answers>, u64)>,
    /// Those that have connected without such a port.
    others: BTreeSet<String>,
}

/// What the reports show of one entry point.
enum Finding {
    Seen(Sighting),
    Absent,
    Awaited,
}

impl Answers {
    pub(super) fn new(began_ms: u64) -> Answers {
        Answers { began_ms, agents: Mutex::default() }
    }

    /// Registers an agent's session. It replaces an earlier one.
    pub(crate) fn connect(&self, agent: &str, reports: bool, now_ms: u64) {
        let mut agents = lock(&self.agents);
        if reports {
            agents.others.remove(agent);
            agents.reporting.insert(agent.to_owned(), (None, now_ms + REPORT_TIMEOUT_MS + ARRIVAL_MS));
        } else {
            agents.reporting.remove(agent);
            agents.others.insert(agent.to_owned());
        }
    }

    pub(crate) fn note(&self, agent: &str, report: api::Answers, now_ms: u64) {
        if let Some(last) = lock(&self.agents).reporting.get_mut(agent) {
            *last = (Some(report), now_ms + REPORT_TIMEOUT_MS);
        }
    }

    /// The entry points of a service whose record must change. Those without an observation no longer exist.
    pub(super) fn news(&self, service: &ManagedService<'_>) -> Vec<(EntryPoint, Option<Observation>)> {
        let (agents, recorded) = (lock(&self.agents), &service.record.entry_points);
        let possible = agents
            .reporting
            .keys()
            .flat_map(|agent| [EntryPoint::Balancer(agent.clone()), EntryPoint::Sentinel(agent.clone())]);
        let known =
            recorded.keys().filter(|one| matches!(one, EntryPoint::Balancer(_) | EntryPoint::Sentinel(_)));
        let news = |entry_point: EntryPoint| {
            let earlier = recorded.get(&entry_point);
            let seen = match self.find(&agents, service, &entry_point) {
                Finding::Awaited => return None,
                Finding::Absent => None,
                Finding::Seen(one) => {
                    Some(one.after(&earlier.cloned().unwrap_or_default(), service.now.time_ms))
                }
            };
            (earlier != seen.as_ref()).then_some((entry_point, seen))
        };
        BTreeSet::from_iter(possible.chain(known.cloned())).into_iter().filter_map(news).collect()
    }

    fn find(&self, agents: &Agents, service: &ManagedService<'_>, entry_point: &EntryPoint) -> Finding {
        let (agent, is_known) =
            (entry_point.agent().unwrap_or_default(), service.record.entry_points.contains_key(entry_point));
        let unheard = (None, self.began_ms + REPORT_TIMEOUT_MS + ARRIVAL_MS);
        let (report, until_ms) = agents.reporting.get(agent).unwrap_or(&unheard);
        let sighting = match (report, entry_point) {
            _ if agents.others.contains(agent) || !service.can_observe(entry_point) => None,
            _ if service.now.time_ms >= *until_ms => {
                is_known.then(|| Sighting::failed("its agent does not answer"))
            }
            (None, _) => return Finding::Awaited,
            (Some(report), EntryPoint::Sentinel(_)) => {
                report.sentinel.get(service.name).map(|side| Sighting::of_sentinel(side))
            }
            (Some(report), _) => {
                let asked = report.balancer.get(service.name).cloned().unwrap_or_default();
                let exists = report.has_balancer && (is_known || asked.is_regular);
                exists.then(|| Sighting::of_balancer(service, &asked.sides, &asked.fault))
            }
        };
        sighting.map_or(Finding::Absent, Finding::Seen)
    }
}
