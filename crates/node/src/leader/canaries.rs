//! Tells agents which canaries they send, and keeps their last reports.

use std::collections::BTreeMap;
use std::sync::Mutex;

use baton_api::{self as api, ToAgent, to_agent};
use baton_engine::Stamp;
use baton_engine::clients::{CanaryFailure, CanaryResult, Span, Trace};
use baton_pilot::Sample;
use tokio::sync::mpsc;
use tonic::Status;

use crate::locks::lock;

/// An older report says nothing about the present.
const REPORT_TIMEOUT_MS: u64 = 3000;
/// Further canaries follow in the next round.
const MAX_CHANGES: usize = 250;
/// Whatever an agent sends, the log gets no more.
const MAX_SPANS: usize = 400;
const MAX_TEXT_CHARS: usize = 300;

type Outgoing = Result<ToAgent, Status>;

/// All that a canary's message depends on: the log entry of its file, and its sides.
pub(super) type Version = (u64, Vec<String>);

/// The canaries of one term, by agent.
#[derive(Default)]
pub(crate) struct Canaries(Mutex<BTreeMap<String, Link>>);

#[derive(Default)]
struct Link {
    /// `None` if the agent's release has no canaries. Weak, so that a session that is over does not stay open.
    outgoing: Option<mpsc::WeakSender<Outgoing>>,
    /// `None` until it was told anything in this session.
    sent: Option<BTreeMap<String, Version>>,
    reported: Stamp,
    reports: BTreeMap<String, api::CanaryReport>,
}

/// The requests from one region to one side, for monitoring.
pub(crate) struct Latency {
    pub(crate) service: String,
    pub(crate) agent: String,
    pub(crate) side: String,
    /// Of the last success. `None` while they fail.
    pub(crate) us: Option<u64>,
}

impl Canaries {
    /// Registers an agent's session. It replaces an earlier one.
    pub(crate) fn connect(&self, agent: &str, outgoing: &mpsc::Sender<Outgoing>, sends_canaries: bool) {
        let mut links = lock(&self.0);
        let link = links.entry(agent.to_owned()).or_default();
        (link.outgoing, link.sent) = (sends_canaries.then(|| outgoing.downgrade()), None);
    }

    pub(crate) fn note_reports(&self, agent: &str, reports: api::CanaryReports, now: Stamp) {
        if let Some(link) = lock(&self.0).get_mut(agent) {
            (link.reported, link.reports) = (now, reports.canaries);
        }
    }

    pub(super) fn is_too_old(&self, agent: &str) -> bool {
        lock(&self.0).get(agent).is_some_and(|link| link.outgoing.is_none())
    }

    /// Brings all agents up to date. `wanted` is by agent, and `encode` gets the agent and the name of a canary.
    pub(super) fn assign(
        &self,
        wanted: &BTreeMap<&str, BTreeMap<String, Version>>,
        encode: impl Fn(&str, &str) -> Option<api::Canary>,
    ) {
        let none = BTreeMap::new();
        for (agent, link) in lock(&self.0).iter_mut() {
            let wanted = wanted.get(agent.as_str()).unwrap_or(&none);
            let outgoing = link.outgoing.as_ref().filter(|_| link.sent.as_ref() != Some(wanted));
            let Some(outgoing) = outgoing.and_then(mpsc::WeakSender::upgrade) else { continue };
            let Ok(place) = outgoing.try_reserve() else { continue };
            let sent = link.sent.get_or_insert_default();
            sent.retain(|name, version| wanted.get(name) == Some(version));
            let new =
                Vec::from_iter(wanted.iter().filter(|(name, _)| !sent.contains_key(*name)).take(MAX_CHANGES));
            sent.extend(new.iter().map(|(name, version)| ((*name).clone(), (*version).clone())));
            let changed = new.iter().filter_map(|(name, _)| encode(agent, name)).collect();
            let message = api::Canaries { names: wanted.keys().cloned().collect(), changed };
            place.send(Ok(ToAgent { message: Some(to_agent::Message::Canaries(message)) }));
        }
    }

    /// The present report of an agent about a canary. Only the results for these sides count.
    pub(super) fn sample(
        &self,
        (name, revision): (&str, u64),
        (sender, agent): (&str, &str),
        sides: &[&str],
        now: Stamp,
    ) -> Option<Sample> {
        let links = lock(&self.0);
        let link = links.get(agent).filter(|link| link.is_fresh(now))?;
        let (report, at) =
            (link.reports.get(name).filter(|report| report.revision == revision)?, link.reported);
        let result = |(side, state): (&String, &api::CanaryState)| CanaryResult {
            sender: sender.to_owned(),
            side: side.clone(),
            failure: state.fails_since_ago_ms.map(|ago_ms| CanaryFailure {
                since_ms: at.time_ms.saturating_sub(ago_ms),
                is_refusal: state.is_refusal,
                message: shortened(&state.message),
                successors: report.successors.clone(),
            }),
        };
        let span = |span: &api::CanarySpan| Span {
            target: shortened(&span.target),
            first_ago_ms: span.first_ago_ms,
            last_ago_ms: span.last_ago_ms,
            sent_ago_ms: span.sent_ago_ms,
            requests: span.requests,
            missing: span.missing,
        };
        Some(Sample {
            sender: sender.to_owned(),
            trace: Trace {
                at,
                began_ago_ms: report.began_ago_ms,
                spans: report.spans.iter().take(MAX_SPANS).map(span).collect(),
                counts_writes: report.counts_writes,
                failure: report.failure.as_deref().map(shortened),
            },
            results: report
                .targets
                .iter()
                .filter(|(side, _)| sides.contains(&side.as_str()))
                .map(result)
                .collect(),
        })
    }

    /// The present results of all canaries, also those of drills.
    pub(crate) fn latencies(&self, now: Stamp) -> Vec<Latency> {
        let mut all = Vec::new();
        for (agent, link) in lock(&self.0).iter().filter(|(_, link)| link.is_fresh(now)) {
            let is_wanted = |name: &String| link.sent.as_ref().is_some_and(|sent| sent.contains_key(name));
            for (name, report) in link.reports.iter().filter(|(name, _)| is_wanted(name)) {
                all.extend(report.targets.iter().map(|(side, state)| Latency {
                    service: name.clone(),
                    agent: agent.clone(),
                    side: side.clone(),
                    us: state.fails_since_ago_ms.is_none().then_some(state.latency_us),
                }));
            }
        }
        all
    }
}

impl Link {
    fn is_fresh(&self, now: Stamp) -> bool {
        now.time_ms < self.reported.time_ms + REPORT_TIMEOUT_MS
    }
}

fn shortened(text: &str) -> String {
    text.chars().take(MAX_TEXT_CHARS).collect()
}
