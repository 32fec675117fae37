//! Who sends the canary of a service, and what the leader records about its clients.

mod gaps;

use std::collections::BTreeMap;

use baton_engine::clients::{CanaryResult, ClientNews, Clients, Outage, Receipt, SAME_MOMENT_MS, Trace};
use baton_engine::managed::Health;
use baton_engine::services::Arrival;
use baton_engine::{Stamp, State};
use baton_lease::Lapse;
use baton_plan::canary::MAX_SENDERS;

use self::gaps::{MIN_UNSEEN_GAP_MS, Relapse, last_success_wall_ms, missed_gap, receipt};
use crate::canary::Results;
use crate::entry_points::barred_since_ms;
use crate::facts::Facts;
use crate::health::Judged;

/// Agents find a new leader and report within this time.
const REPORT_DELAY_MS: u64 = 3000;
/// A report may have been on its way for this long, so its requests may be older than they seem.
const TRANSIT_MS: u64 = 1000;
/// An outage goes on for this long without any sender.
const SENDER_ABSENCE_MS: u64 = 60_000;

/// The last report of one sender.
#[derive(Debug, Clone, Default)]
pub struct Sample {
    /// Its region.
    pub sender: String,
    /// Its successes.
    pub trace: Trace,
    /// One for each side that it has asked for long enough.
    pub results: Vec<CanaryResult>,
}

/// The regions that send the canary of a service, each with its agent. `agents` has those that can, by region.
pub fn senders<'a>(
    state: &'a State,
    name: &str,
    agents: &BTreeMap<&'a str, Vec<&'a str>>,
) -> Vec<(&'a str, &'a str)> {
    let Some((service, record)) = state.service(name) else { return Vec::new() };
    let sides = record.canary_sides();
    let Some(canary) = service.canary.as_ref().filter(|_| !sides.is_empty()) else { return Vec::new() };
    let host_agent = |region: &str| Some(service.managed.as_ref()?.side(region)?.agent.as_str());
    let agent_in = |region: &'a str| {
        let all = agents.get(region)?;
        Some((region, host_agent(region).filter(|own| all.contains(own)).or(all.first().copied())?))
    };
    if !canary.from.is_empty() {
        return canary.from.iter().filter_map(|region| agent_in(region)).collect();
    }
    let others = agents.keys().copied().filter(|region| !service.regions.iter().any(|own| own == region));
    let regions = service.regions.iter().map(String::as_str).chain(others);
    let mut chosen = Vec::from_iter(regions.filter_map(agent_in).take(MAX_SENDERS));
    // A server's own host passes firewalls that stop its clients. After a failover, it first counts its writes to the old side.
    let is_counting = record.clients().open_outage().is_some_and(|outage| outage.sides != sides);
    if chosen.len() == MAX_SENDERS && !is_counting && service.at_least.is_none() {
        chosen.retain(|(region, agent)| !(sides.contains(region) && host_agent(region) == Some(agent)));
    }
    chosen
}

/// What the log lacks about the clients of a service. `is_complete`: each sender has a sample. `term_began_ms` is cluster time.
pub fn client_news(
    state: &State,
    name: &str,
    (samples, is_complete): (&[Sample], bool),
    term_began_ms: u64,
    now: Stamp,
) -> Option<ClientNews> {
    let (clients, judged) = (state.service(name)?.1.clients(), Judged::of(state, name, now)?);
    let is_informed = is_complete || now.time_ms >= term_began_ms + REPORT_DELAY_MS;
    if clients.open_outage().is_none() {
        // A move goes on during a pause, and its loss needs a receipt.
        let health =
            if state.managed_move(name).is_some() { judged.health_for_clients() } else { judged.health() };
        if let Some(gap) = missed_gap(clients, samples).filter(|_| is_informed) {
            let cause = "its canary failed while the coordinators could record nothing".to_owned();
            return Some(ClientNews::Began { last_wall_ms: Some(gap.from.wall_ms), cause });
        } else if health == Health::Down {
            let success_ms = samples.iter().filter_map(|sample| last_success_wall_ms(&sample.trace)).max();
            let last_wall_ms = match success_ms {
                Some(ms) if !clients.was_measured(ms, now.wall_ms) => {
                    success_ms.max(last_refusal_wall_ms(&judged, samples, now))
                }
                _ => success_ms.or_else(|| recorded_failure_wall_ms(clients)),
            };
            let last_wall_ms = match &judged {
                Judged::Managed(facts) if judged.health_of_servers() != Health::Down => {
                    let barred_ms = barred_since_ms(facts).map(|ms| stamp_at(ms, now).wall_ms);
                    barred_ms.into_iter().chain(success_ms).min()
                }
                _ => last_wall_ms,
            };
            return Some(ClientNews::Began { last_wall_ms, cause: judged.cause() });
        }
    }
    if !is_informed {
        return None;
    }
    let arrival = state.managed(name, now).map_or(Arrival::Unknown, |service| service.arrival());
    // This comes first, because a gap counts as seen once the log has its results. It waits for a move, whose loss
    // goes to the outage that is open when the move ends.
    let earlier_end = end_before_relapse(state, name, samples, arrival, now);
    if earlier_end.is_some() && !state.is_moving(name) {
        return earlier_end.map(ClientNews::Ended);
    }
    let results = Vec::from_iter(samples.iter().flat_map(|sample| sample.results.clone()));
    let is_inherited =
        clients.recorded.1 != state.leader.term && results.iter().any(|one| one.failure.is_some());
    if is_inherited || !results.iter().map(essence).eq(clients.results.iter().map(essence)) {
        return Some(ClientNews::Results(results));
    }
    let is_measured = is_measured(judged.health(), &results);
    if state.rules().records_unmeasured_time() && is_measured != clients.is_measured() {
        return Some(ClientNews::Measured(is_measured));
    }
    if let Some(outage) = clients.open_outage()
        && earlier_end.is_none()
        && !matches!(judged.health_for_clients(), Health::Down | Health::Unknown)
        && !matches!(arrival, Arrival::Since(ms) if ms > now.time_ms)
        // Without a repair, a commit proves too little: a server also commits its own maintenance.
        && !(outage.runs.is_empty() && Results::of(state, name)?.outage().is_some())
        && !(samples.is_empty() && awaits_sender(state, name, outage, now))
    {
        // A single success between two faults does not end the outage, and neither does a failure from before the repair.
        let repaired_ms = match &judged {
            Judged::Managed(facts) => outage.found_ms.max(facts.settled_ms()),
            Judged::ActiveActive(_) | Judged::Handwritten(_) => outage.found_ms,
        };
        // A sender that fails or is silent holds the end back only briefly, or its own trouble would count as downtime.
        let is_overdue = now.time_ms >= repaired_ms + REPORT_DELAY_MS;
        let has_succeeded = |sample: &Sample| sample.trace.has_succeeded_since(repaired_ms);
        let has_seen_the_end = |sample: &Sample| {
            has_succeeded(sample)
                || is_overdue && sample.results.iter().any(|result| result.failure.is_some())
        };
        if samples.iter().all(has_seen_the_end)
            && (is_complete || is_overdue && samples.iter().any(has_succeeded))
        {
            return Some(ClientNews::Ended(receipts(clients, outage, samples, (repaired_ms, arrival), now)));
        }
    }
    match judged {
        Judged::Managed(facts) => test_of_claim(&facts, samples),
        Judged::ActiveActive(_) => None,
        // A managed service has its own questions.
        Judged::Handwritten(one) => one.canary_page().filter(|_| !clients.is_paged).map(ClientNews::Page),
    }
}

/// The receipts of an outage after which all senders were served for a while, and then failed again.
fn end_before_relapse(
    state: &State,
    name: &str,
    samples: &[Sample],
    arrival: Arrival,
    now: Stamp,
) -> Option<Vec<Receipt>> {
    let record = state.service(name)?.1;
    let (clients, outage) = (record.clients(), record.clients().open_outage()?);
    let arrived_wall_ms = match arrival {
        Arrival::Since(ms) => stamp_at(ms, now).wall_ms,
        Arrival::Unknown => outage.began_wall_ms,
        Arrival::Barred => return None,
    };
    let Relapse { gap, before, after } = Relapse::find(samples, outage.began_wall_ms, arrived_wall_ms)?;
    // A move after the relapse has already added its loss to this outage.
    let mut targets = before.iter().filter_map(|sample| Some(sample.trace.spans.last()?.target.as_str()));
    let has_stayed = targets.all(|side| record.canary_sides().contains(&side));
    let begins_outage = gap.until.is_none() || missed_gap(clients, &after).is_some();
    (has_stayed && begins_outage).then(|| receipts(clients, outage, &before, (0, arrival), now))
}

fn receipts(
    clients: &Clients,
    outage: &Outage,
    samples: &[Sample],
    (repaired_ms, arrival): (u64, Arrival),
    now: Stamp,
) -> Vec<Receipt> {
    let without_refusals = |receipt: Receipt| {
        if clients.was_measured(receipt.last.wall_ms, outage.began_wall_ms) {
            return receipt;
        }
        Receipt { last: now.earlier_by(now.wall_ms.abs_diff(outage.began_wall_ms)), ..receipt }
    };
    let receipts = samples.iter().filter_map(|sample| receipt(sample, outage.began_wall_ms, repaired_ms));
    let receipts = receipts.map(without_refusals).map(|receipt| match arrival {
        Arrival::Since(ms) => through_entry_points(receipt, outage, stamp_at(ms, now)),
        Arrival::Unknown | Arrival::Barred => receipt,
    });
    receipts.collect()
}

fn stamp_at(time_ms: u64, now: Stamp) -> Stamp {
    now.earlier_by(now.time_ms.saturating_sub(time_ms))
}

/// The canary goes around the entry points. Other clients fail from the beginning of the outage until they arrive again.
fn through_entry_points(receipt: Receipt, outage: &Outage, arrived: Stamp) -> Receipt {
    let had_succeeded = receipt.last.time_ms + SAME_MOMENT_MS > outage.found_ms;
    let last = match had_succeeded && receipt.last.wall_ms > outage.began_wall_ms {
        true => receipt.last.earlier_by(receipt.last.wall_ms.abs_diff(outage.began_wall_ms)),
        false => receipt.last,
    };
    let first = receipt.first.map(|first| if first.wall_ms < arrived.wall_ms { arrived } else { first });
    Receipt { last, first, ..receipt }
}

/// A server that refuses the canary may refuse all other clients too.
fn is_measured(health: Health, results: &[CanaryResult]) -> bool {
    let failures = results.iter().map(|result| result.failure.as_ref()).collect::<Option<Vec<_>>>();
    let is_refused = failures.is_some_and(|all| all.iter().any(|failure| failure.is_refusal));
    !is_refused && !matches!(health, Health::Unknown | Health::Paused)
}

/// The last write of the canary, if it tests the primary's claim of synchronous commit.
fn test_of_claim(facts: &Facts<'_>, samples: &[Sample]) -> Option<ClientNews> {
    let traces = samples.iter().map(|sample| &sample.trace).filter(|trace| trace.counts_writes);
    let times = traces.filter_map(|trace| {
        let last = trace.spans.iter().rfind(|span| span.target == facts.primary)?;
        Some(trace.stamp(last.sent_ago_ms.saturating_add(TRANSIT_MS)).time_ms)
    });
    let sent_ms = times.max()?;
    facts.service.would_test_claim(sent_ms).then_some(ClientNews::Acknowledged { sent_ms })
}

/// The outage of a lapse that the log lacks. The senders get the time to report it first, because they add receipts.
pub fn lapse_news(state: &State, name: &str, lapse: Lapse, now: Stamp) -> Option<ClientNews> {
    let ended = now.earlier_by(lapse.ago_ms);
    let began_wall_ms = ended.earlier_by(lapse.lasted_ms).wall_ms;
    let is_news = lapse.lasted_ms >= MIN_UNSEEN_GAP_MS
        && !state.is_watched(name)
        && lapse.ago_ms >= 2 * REPORT_DELAY_MS
        && state.service(name)?.1.clients().lacks_outage(began_wall_ms, ended, state.retention);
    is_news.then_some(ClientNews::Lapse { began_wall_ms, ended })
}

/// When the server last refused a sender. Only one whose requests have failed otherwise since can tell, so the last `status` stands in.
fn last_refusal_wall_ms(judged: &Judged<'_>, samples: &[Sample], now: Stamp) -> Option<i64> {
    // The failures of a sender that has just started begin with that start.
    let working = samples.iter().filter(|sample| !sample.trace.spans.is_empty());
    let failures = working.flat_map(|sample| &sample.results).filter_map(|result| result.failure.as_ref());
    let since_ms = failures.filter(|failure| !failure.is_refusal).map(|failure| failure.since_ms).max();
    match (since_ms, judged) {
        (Some(ms), _) => Some(stamp_at(ms, now).wall_ms),
        (None, Judged::Managed(facts) | Judged::ActiveActive(facts)) => {
            Some(facts.service.record.served?.wall_ms)
        }
        (None, Judged::Handwritten(_)) => None,
    }
}

/// Since when all senders have failed, by the log. A new leader has no report yet.
fn recorded_failure_wall_ms(clients: &Clients) -> Option<i64> {
    let since = |result: &CanaryResult| Some(result.failure.as_ref().filter(|one| !one.is_refusal)?.since_ms);
    let since_ms = clients.results.iter().map(since).collect::<Option<Vec<_>>>()?.into_iter().max()?;
    // Cluster time stands still without a quorum, so only the record's own stamp converts it.
    Some(stamp_at(since_ms, clients.recorded.0).wall_ms)
}

/// Whether the senders have only just gone, and no run has done anything that could have ended the outage.
fn awaits_sender(state: &State, name: &str, outage: &Outage, now: Stamp) -> bool {
    state.service(name).is_some_and(|(service, record)| {
        service.canary.is_some()
            && !record.canary_sides().is_empty()
            && outage.runs.is_empty()
            && now.time_ms < record.clients().recorded.0.time_ms + SENDER_ABSENCE_MS
    })
}

/// The part of a result whose change enters the log.
fn essence(result: &CanaryResult) -> impl PartialEq {
    (
        &result.sender,
        &result.side,
        result.failure.as_ref().map(|failure| (failure.is_refusal, &failure.successors)),
    )
}
