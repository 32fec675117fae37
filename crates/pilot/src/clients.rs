//! Who sends the canary of a service, and what the leader records about its clients.

use std::collections::BTreeMap;

use baton_engine::clients::{CanaryResult, ClientNews, Clients, Gap, Outage, Receipt, SAME_MOMENT_MS, Trace};
use baton_engine::managed::Health;
use baton_engine::services::Arrival;
use baton_engine::{Stamp, State};
use baton_lease::Lapse;
use baton_plan::canary::MAX_SENDERS;

use crate::canary::Results;
use crate::entry_points::barred_since_ms;
use crate::facts::Facts;
use crate::health::Judged;

/// A gap that no leader has seen counts as an outage from this length on.
const MIN_UNSEEN_GAP_MS: u64 = 3000;
/// No sender reports a failure so soon after its last success.
const UNNOTICED_MS: i64 = 2000;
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
        let gap = gap_without_quorum(clients, samples).or_else(|| unseen_gap(clients, samples));
        if let Some(gap) = gap.filter(|_| is_informed) {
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
    let arrived_ms = match state.managed(name, now).map(|service| service.arrival()) {
        Some(Arrival::Since(ms)) => Some(ms),
        _ => None,
    };
    if let Some(outage) = clients.open_outage()
        && !matches!(judged.health_for_clients(), Health::Down | Health::Unknown)
        && arrived_ms.is_none_or(|ms| ms <= now.time_ms)
        // Without a repair, a commit proves too little: a server also commits its own maintenance.
        && !(outage.runs.is_empty() && Results::of(state, name)?.outage().is_some())
        && !(samples.is_empty() && awaits_sender(state, name, outage, now))
    {
        // A success between two faults does not end the outage, and neither does a failure from before the repair.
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
            let receipts =
                samples.iter().filter_map(|sample| receipt(sample, outage.began_wall_ms, repaired_ms));
            let without_refusals = |receipt: Receipt| {
                if clients.was_measured(receipt.last.wall_ms, outage.began_wall_ms) {
                    return receipt;
                }
                Receipt { last: now.earlier_by(now.wall_ms.abs_diff(outage.began_wall_ms)), ..receipt }
            };
            let receipts = receipts.map(without_refusals).map(|receipt| match arrived_ms {
                Some(ms) => through_entry_points(receipt, outage, stamp_at(ms, now)),
                None => receipt,
            });
            return Some(ClientNews::Ended(receipts.collect()));
        }
    }
    match judged {
        Judged::Managed(facts) => test_of_claim(&facts, samples),
        Judged::ActiveActive(_) => None,
        // A managed service has its own questions.
        Judged::Handwritten(one) => one.canary_page().filter(|_| !clients.is_paged).map(ClientNews::Page),
    }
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

/// The last success before a failure. The failure may have just ended, because the log follows the reports with a delay.
fn last_success_wall_ms(trace: &Trace) -> Option<i64> {
    let is_recent = |until: Stamp| trace.at.time_ms < until.time_ms + REPORT_DELAY_MS;
    let is_present =
        |gap: &Gap| gap.until.is_none_or(|until| gap.ms >= MIN_UNSEEN_GAP_MS && is_recent(until));
    Some(trace.gaps().into_iter().find(is_present)?.from.wall_ms)
}

/// When the server last refused a sender. Only one whose requests have failed otherwise since can tell, so the last `status` stands in.
fn last_refusal_wall_ms(judged: &Judged<'_>, samples: &[Sample], now: Stamp) -> Option<i64> {
    let failures =
        samples.iter().flat_map(|sample| &sample.results).filter_map(|result| result.failure.as_ref());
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

/// The first gap of any sender that has ended, has no receipt, and lies mostly in the time without a quorum.
fn gap_without_quorum(clients: &Clients, samples: &[Sample]) -> Option<Gap> {
    let ((from_ms, until_ms), last) = (clients.unrecorded, clients.outages.back());
    let first_of = |sample: &Sample| {
        let receipts = last.into_iter().flat_map(|outage| &outage.receipts);
        let own = receipts.filter(|receipt| receipt.sender == sample.sender);
        let ends =
            own.map(|receipt| receipt.first.unwrap_or(receipt.last)).chain(last.and_then(|one| one.ended));
        let known_ms = ends.map(|end| end.wall_ms.saturating_add_unsigned(SAME_MOMENT_MS)).max();
        sample.trace.gaps().into_iter().find(|gap| {
            let shared_ms =
                |end: Stamp| end.wall_ms.min(until_ms).saturating_sub(gap.from.wall_ms.max(from_ms));
            gap.ms >= MIN_UNSEEN_GAP_MS
                && Some(gap.from.wall_ms) > known_ms
                && gap.until.is_some_and(|end| shared_ms(end) >= (gap.ms / 2).cast_signed())
        })
    };
    samples.iter().filter_map(first_of).min_by_key(|gap| gap.from.wall_ms)
}

/// A gap of all senders that has ended, and of which the log says nothing.
fn unseen_gap(clients: &Clients, samples: &[Sample]) -> Option<Gap> {
    let ended_ms = clients.outages.back().and_then(|outage| outage.ended).map_or(0, |ended| ended.wall_ms);
    // A leader that loses its quorum loses its senders too. The record of that says nothing about the service.
    let recorded_ms =
        if clients.results.is_empty() { clients.answered_wall_ms } else { clients.recorded.0.wall_ms };
    let known_ms = (recorded_ms - UNNOTICED_MS).max(ended_ms);
    let is_unseen =
        |gap: &Gap| gap.until.is_some() && gap.ms >= MIN_UNSEEN_GAP_MS && gap.from.wall_ms > known_ms;
    let working = samples.iter().filter(|sample| !sample.trace.spans.is_empty());
    let gaps =
        working.map(|sample| sample.trace.gaps().into_iter().rfind(is_unseen)).collect::<Option<Vec<_>>>()?;
    let latest = gaps.iter().max_by_key(|gap| gap.from.wall_ms)?;
    gaps.iter()
        .all(|gap| gap.until.is_some_and(|until| until.wall_ms > latest.from.wall_ms))
        .then_some(*latest)
}

fn receipt(Sample { sender, trace, .. }: &Sample, began_wall_ms: i64, repaired_ms: u64) -> Option<Receipt> {
    let is_within = |gap: &Gap| match gap.until {
        // A gap that ends just as the outage begins is that of the outage before.
        Some(until) => until.wall_ms > began_wall_ms.saturating_add_unsigned(SAME_MOMENT_MS),
        None => !trace.has_succeeded_since(repaired_ms),
    };
    let gaps = Vec::from_iter(trace.gaps().into_iter().filter(is_within));
    let (longest_ms, first_ms) = (gaps.iter().map(|gap| gap.ms).max()?, gaps.first()?.from.wall_ms);
    // A second fault can come before the end of the first is recorded.
    let long = Vec::from_iter(gaps.iter().filter(|gap| gap.ms >= longest_ms.min(MIN_UNSEEN_GAP_MS)));
    let (from, until) = (long.first()?.from, long.last()?.until);
    let (before, after): (Vec<_>, Vec<_>) =
        trace.spans.iter().partition(|span| trace.stamp(span.first_ago_ms).wall_ms <= first_ms);
    Some(Receipt {
        sender: sender.clone(),
        last: from,
        first: until,
        acknowledged: before.iter().map(|span| span.requests).fold(0, u64::saturating_add),
        missing: (trace.counts_writes && until.is_some())
            .then(|| after.iter().map(|span| span.missing).fold(0, u64::saturating_add)),
    })
}

#[cfg(test)]
mod tests {
    use baton_engine::clients::Span;

    use super::*;

    const NOW: Stamp = Stamp { time_ms: 60_000, wall_ms: 60_000 };

    fn sample(successes_ago_ms: &[u64]) -> Sample {
        let success = |&ago_ms| Span {
            first_ago_ms: ago_ms,
            last_ago_ms: ago_ms,
            sent_ago_ms: ago_ms,
            ..Span::default()
        };
        let spans = successes_ago_ms.iter().map(success).collect();
        Sample { trace: Trace { at: NOW, spans, ..Trace::default() }, ..Sample::default() }
    }

    #[test]
    fn an_outage_that_is_recorded_late_begins_before_the_gap_that_has_just_ended() {
        let began = |successes_ago_ms| last_success_wall_ms(&sample(successes_ago_ms).trace);
        assert_eq!(
            [&[17_000, 500][..], &[17_000, 5000], &[1500, 500]].map(began),
            [43_000, 55_000, 59_500].map(Some)
        );
    }

    #[test]
    fn only_a_result_from_within_a_gap_shows_that_the_log_has_seen_it() {
        let is_unseen = |answered_ms: i64, is_sender_lost: bool| {
            let mut clients = Clients::default();
            clients.answered_wall_ms = answered_ms;
            clients.recorded.0.wall_ms = if is_sender_lost { 45_000 } else { answered_ms };
            let success = CanaryResult { sender: "north".into(), side: "east".into(), failure: None };
            clients.results.extend((!is_sender_lost).then_some(success));
            unseen_gap(&clients, &[sample(&[25_000, 0])]).is_some()
        };
        for is_sender_lost in [false, true] {
            assert_eq!([20_000, 35_900, 37_600].map(|ms| is_unseen(ms, is_sender_lost)), [true, true, false]);
        }
    }

    #[test]
    fn a_receipt_covers_the_gaps_of_two_faults() {
        let receipt = receipt(&sample(&[50_000, 41_000, 40_000, 0]), 10_000, 55_000).expect("a receipt");
        assert_eq!((receipt.last.wall_ms, receipt.first), (10_000, Some(NOW)));
    }

    #[test]
    fn a_receipt_does_not_take_the_gap_of_the_outage_before() {
        let receipt = receipt(&sample(&[25_000, 12_000, 0]), 47_900, 51_000).expect("a receipt");
        assert_eq!((receipt.last.wall_ms, receipt.first), (48_000, Some(NOW)));
    }
}
