//! What the requests of one canary have got. Pure. Times are milliseconds since the boot.

use std::collections::BTreeMap;

use baton_api::{CanaryReport, CanarySpan, CanaryState};

use super::counts::{Counts, Known};
use crate::actions::canary::RequestError;

/// A target fails once it has had no success for this long.
const FAILING_MS: u64 = 2500;
/// A refusal explains the failures that follow it within this time, which is longer than any request may take.
const REFUSAL_MS: u64 = 11_000;
/// In a drill, an answer that is later than this begins a new span, so that its gap is measured.
const MAX_HIDDEN_DELAY_MS: u64 = 200;
const MAX_SERVICE_SPANS: usize = 16;
const MAX_DRILL_SPANS: usize = 400;

pub(super) struct Trace {
    interval_ms: u64,
    is_drill: bool,
    began_ms: u64,
    /// In the order of their beginnings.
    spans: Vec<Span>,
    targets: BTreeMap<String, Target>,
    counts: Counts,
    failure: Option<String>,
    /// The other sides whose hosts answer, each with whether its port is open.
    pub(super) successors: BTreeMap<String, bool>,
}

struct Span {
    target: String,
    first_ms: u64,
    last_ms: u64,
    sent_ms: u64,
    requests: u64,
    missing: u64,
}

#[derive(Default)]
struct Target {
    /// The last success, or else the first request.
    since_ms: u64,
    /// When the newest request that has succeeded was sent, and how many microseconds it took.
    success: Option<(u64, u64)>,
    /// Why a later request has failed.
    failure: Option<String>,
    /// The last refusal of such a request, and when it came.
    refusal: Option<(String, u64)>,
}

/// What was known when a request was sent.
#[derive(Debug, Clone, Copy)]
pub(super) struct Ticket {
    sent_ms: u64,
    known: Known,
}

impl Trace {
    pub(super) fn new(interval_ms: u64, is_drill: bool, now_ms: u64) -> Trace {
        let (spans, targets, counts, successors) = Default::default();
        Trace { interval_ms, is_drill, began_ms: now_ms, spans, targets, counts, failure: None, successors }
    }

    /// Begins with new requests. Their results do not depend on the earlier ones.
    pub(super) fn aim<'a>(&mut self, targets: impl Iterator<Item = &'a String>, now_ms: u64) {
        self.targets =
            targets.map(|name| (name.clone(), Target { since_ms: now_ms, ..Target::default() })).collect();
        self.successors.clear();
    }

    /// Another request may have another counter, or none.
    pub(super) fn forget_counts(&mut self) {
        self.counts = Counts::default();
    }

    pub(super) fn ticket(&self, now_ms: u64) -> Ticket {
        Ticket { sent_ms: now_ms, known: self.counts.known() }
    }

    pub(super) fn is_failing(&self, target: &str, now_ms: u64) -> bool {
        self.targets.get(target).is_some_and(|target| now_ms >= target.due_ms() + FAILING_MS)
    }

    pub(super) fn note_success(
        &mut self,
        name: &str,
        ticket: Ticket,
        count: Option<u64>,
        latency_us: u64,
        now_ms: u64,
    ) {
        if count.is_none() && !self.counts.is_empty() {
            let error = RequestError::Refused("its output `count` is no number any more".to_owned());
            return self.note_failure(name, ticket, error, now_ms);
        }
        let Some(target) = self.targets.get_mut(name) else { return };
        let missing = count.map_or(0, |count| self.counts.note(count, ticket.known));
        let late_ms = match self.is_drill {
            true => target.since_ms + self.interval_ms + self.interval_ms.min(MAX_HIDDEN_DELAY_MS),
            false => target.due_ms() + 2 * self.interval_ms,
        };
        let goes_on = target.success.is_some() && target.failure.is_none() && now_ms < late_ms;
        let sent_ms = ticket.sent_ms.max(target.success.map_or(0, |(sent_ms, _)| sent_ms));
        *target = Target { since_ms: now_ms, success: Some((sent_ms, latency_us)), ..Target::default() };
        self.successors.clear();
        match self.spans.iter_mut().rfind(|span| span.target == name).filter(|_| goes_on) {
            Some(span) => {
                (span.last_ms, span.sent_ms) = (now_ms, sent_ms);
                (span.requests, span.missing) = (span.requests + 1, span.missing + missing);
            }
            None => {
                let target = name.to_owned();
                self.spans.push(Span {
                    target,
                    first_ms: now_ms,
                    last_ms: now_ms,
                    sent_ms,
                    requests: 1,
                    missing,
                });
                self.limit_spans();
            }
        }
    }

    pub(super) fn note_failure(&mut self, name: &str, ticket: Ticket, error: RequestError, now_ms: u64) {
        let is_news =
            |target: &&mut Target| target.success.is_none_or(|(sent_ms, _)| sent_ms < ticket.sent_ms);
        let Some(target) = self.targets.get_mut(name).filter(is_news) else { return };
        if let RequestError::Refused(why) = &error {
            target.refusal = Some((why.clone(), now_ms));
        }
        target.failure = Some(error.into_reason());
        self.failure.clone_from(&target.failure);
    }

    /// A service forgets its oldest span. A drill forgets its shortest gap, so that its figures stay true.
    fn limit_spans(&mut self) {
        if !self.is_drill && self.spans.len() > MAX_SERVICE_SPANS {
            self.spans.remove(0);
        } else if self.spans.len() > MAX_DRILL_SPANS {
            let pairs = self.spans.iter().enumerate().filter_map(|(later, span)| {
                let earlier = self.spans[..later].iter().rposition(|other| other.target == span.target)?;
                Some((span.first_ms - self.spans[earlier].last_ms, earlier, later))
            });
            let Some((_, earlier, later)) = pairs.min() else { return };
            let Span { last_ms, sent_ms, requests, missing, .. } = self.spans.remove(later);
            let span = &mut self.spans[earlier];
            (span.last_ms, span.sent_ms) = (last_ms, sent_ms);
            (span.requests, span.missing) = (span.requests + requests, span.missing + missing);
        }
    }

    pub(super) fn report(&self, revision: u64, now_ms: u64) -> CanaryReport {
        let span = |span: &Span| CanarySpan {
            target: span.target.clone(),
            first_ago_ms: now_ms - span.first_ms,
            last_ago_ms: now_ms - span.last_ms,
            sent_ago_ms: now_ms - span.sent_ms,
            requests: span.requests,
            missing: span.missing,
        };
        let state = |(name, target): (&String, &Target)| {
            let state = match self.is_failing(name, now_ms) {
                true => target.failure_state(now_ms),
                false => CanaryState { latency_us: target.success?.1, ..CanaryState::default() },
            };
            Some((name.clone(), state))
        };
        CanaryReport {
            revision,
            began_ago_ms: now_ms - self.began_ms,
            spans: self.spans.iter().map(span).collect(),
            counts_writes: !self.counts.is_empty(),
            failure: self.failure.clone(),
            targets: self.targets.iter().filter_map(state).collect(),
            successors: self.successors.clone(),
        }
    }
}

impl Target {
    /// A slow server gets as long for its next answer as it took for the last.
    fn due_ms(&self) -> u64 {
        self.since_ms + self.success.map_or(0, |(_, latency_us)| latency_us / 1000)
    }

    fn failure_state(&self, now_ms: u64) -> CanaryState {
        let (message, since_ms, is_refusal) = match &self.refusal {
            Some((why, at_ms)) if now_ms < at_ms + REFUSAL_MS => (Some(why), self.since_ms, true),
            Some((_, at_ms)) => (self.failure.as_ref(), *at_ms, false),
            None => (self.failure.as_ref(), self.since_ms, false),
        };
        let message = message.map_or("no answer", String::as_str).to_owned();
        CanaryState { fails_since_ago_ms: Some(now_ms - since_ms), is_refusal, message, latency_us: 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trace(is_drill: bool) -> Trace {
        let mut trace = Trace::new(1000, is_drill, 0);
        trace.aim(["east".to_owned()].iter(), 0);
        trace
    }

    fn succeed(trace: &mut Trace, seconds: impl IntoIterator<Item = u64>) {
        for now_ms in seconds.into_iter().map(|second| second * 1000) {
            trace.note_success("east", trace.ticket(now_ms), None, 1, now_ms);
        }
    }

    fn state(trace: &Trace, second: u64) -> Option<(Option<u64>, bool)> {
        trace
            .report(0, second * 1000)
            .targets
            .get("east")
            .map(|state| (state.fails_since_ago_ms, state.is_refusal))
    }

    #[test]
    fn a_target_fails_after_some_seconds_without_a_success() {
        let mut trace = trace(false);
        assert_eq!([1, 3].map(|second| state(&trace, second)), [None, Some((Some(3000), false))]);
        succeed(&mut trace, [4]);
        assert_eq!(
            [6, 7].map(|second| state(&trace, second)),
            [Some((None, false)), Some((Some(3000), false))]
        );
    }

    #[test]
    fn a_server_that_stays_slow_does_not_fail() {
        let mut trace = trace(false);
        trace.note_success("east", trace.ticket(0), None, 4_000_000, 4000);
        assert_eq!(
            [9, 11].map(|second| state(&trace, second)),
            [Some((None, false)), Some((Some(7000), false))]
        );
    }

    #[test]
    fn an_answer_that_has_lost_its_count_is_no_success() {
        let mut trace = trace(true);
        trace.note_success("east", trace.ticket(0), Some(97), 1, 0);
        succeed(&mut trace, [1, 2, 3]);
        assert_eq!(state(&trace, 3), Some((Some(3000), true)));
    }

    #[test]
    fn the_time_until_a_refusal_does_not_count_against_the_server() {
        let mut trace = trace(false);
        succeed(&mut trace, [1]);
        trace.note_failure("east", trace.ticket(2000), RequestError::Refused("a lock".into()), 9000);
        trace.note_failure("east", trace.ticket(9000), RequestError::Unserved("no answer".into()), 12_000);
        assert_eq!(
            [15, 21].map(|second| state(&trace, second)),
            [Some((Some(14_000), true)), Some((Some(12_000), false))]
        );
    }

    #[test]
    fn the_failure_of_an_overtaken_request_ends_no_span() {
        let mut trace = trace(false);
        let early = trace.ticket(500);
        succeed(&mut trace, [1, 2]);
        trace.note_failure("east", early, RequestError::Unserved("no answer".into()), 2500);
        succeed(&mut trace, [3, 9]);
        assert_eq!(Vec::from_iter(trace.report(0, 9000).spans.iter().map(|span| span.requests)), [3, 1]);
    }

    #[test]
    fn a_drill_measures_the_gap_before_a_late_answer() {
        let mut trace = trace(true);
        succeed(&mut trace, [1]);
        trace.note_success("east", trace.ticket(2000), None, 400_000, 2400);
        assert_eq!(trace.report(0, 2400).spans.len(), 2);
    }

    #[test]
    fn a_long_drill_keeps_its_longest_gap_and_all_of_its_requests() {
        let mut trace = trace(true);
        succeed(&mut trace, [1].into_iter().chain((0..1000).map(|number| 50 + 3 * number)));
        let spans = trace.report(0, 4_000_000).spans;
        assert_eq!(
            (spans.len(), spans.iter().map(|span| span.requests).sum::<u64>()),
            (MAX_DRILL_SPANS, 1001)
        );
        assert_eq!(spans[0].last_ago_ms - spans[1].first_ago_ms, 49_000);
    }
}
