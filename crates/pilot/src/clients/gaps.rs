//! What the gaps between the successes of the senders say about outages.

use baton_engine::Stamp;
use baton_engine::clients::{Clients, Gap, Receipt, SAME_MOMENT_MS, Span, Trace};

use super::{REPORT_DELAY_MS, Sample};

/// A gap that no leader has seen counts as an outage from this length on.
pub(super) const MIN_UNSEEN_GAP_MS: u64 = 3000;
/// No sender reports a failure so soon after its last success.
const UNNOTICED_MS: i64 = 2000;
/// Two gaps are separate outages if all senders were served for this long between them. Clients see up to 2 s more.
const MIN_SERVED_MS: i64 = 1500;

/// A gap that begins while the outage of an earlier one is still open.
pub(super) struct Relapse {
    pub(super) gap: Gap,
    /// The samples without the successes after that gap.
    pub(super) before: Vec<Sample>,
    /// The samples from the end of the earlier gaps on.
    pub(super) after: Vec<Sample>,
}

impl Relapse {
    /// The first one since an outage began. Clients count as served only since they arrive.
    pub(super) fn find(samples: &[Sample], began_wall_ms: i64, arrived_wall_ms: i64) -> Option<Relapse> {
        let is_long = |gap: &Gap| gap.ms >= MIN_UNSEEN_GAP_MS;
        let mut gaps = Vec::new();
        for sample in samples {
            let mut own = sample.trace.gaps().into_iter().filter(|gap| !ends_before(gap, began_wall_ms));
            // The outage's own gap counts at any length.
            gaps.extend(own.next().filter(|gap| gap.until.is_some() || is_long(gap)));
            gaps.extend(own.filter(is_long));
        }
        gaps.sort_by_key(|gap| gap.from.wall_ms);
        let mut served_ms = arrived_wall_ms;
        for &[earlier, gap] in gaps.array_windows() {
            served_ms = served_ms.max(earlier.until?.wall_ms);
            if is_long(&gap) && gap.from.wall_ms >= served_ms + MIN_SERVED_MS {
                let wall_ms = |trace: &Trace, ago_ms: u64| trace.stamp(ago_ms).wall_ms;
                let before =
                    select(samples, |trace, span| wall_ms(trace, span.first_ago_ms) <= gap.from.wall_ms);
                let after = select(samples, |trace, span| wall_ms(trace, span.last_ago_ms) >= served_ms);
                return Some(Relapse { gap, before, after });
            }
        }
        None
    }
}

fn select(samples: &[Sample], keeps: impl Fn(&Trace, &Span) -> bool) -> Vec<Sample> {
    let mut selected = samples.to_vec();
    for (copy, sample) in selected.iter_mut().zip(samples) {
        copy.trace.spans.retain(|span| keeps(&sample.trace, span));
    }
    selected
}

/// A gap that begins before an outage, and ends just as that begins, belongs to the outage before.
fn ends_before(gap: &Gap, began_wall_ms: i64) -> bool {
    gap.from.wall_ms < began_wall_ms.saturating_sub_unsigned(SAME_MOMENT_MS)
        && gap
            .until
            .is_some_and(|until| until.wall_ms <= began_wall_ms.saturating_add_unsigned(SAME_MOMENT_MS))
}

/// The last success before a failure. The failure may have just ended, because the log follows the reports with a delay.
pub(super) fn last_success_wall_ms(trace: &Trace) -> Option<i64> {
    let is_recent = |until: Stamp| trace.at.time_ms < until.time_ms + REPORT_DELAY_MS;
    let is_present =
        |gap: &Gap| gap.until.is_none_or(|until| gap.ms >= MIN_UNSEEN_GAP_MS && is_recent(until));
    Some(trace.gaps().into_iter().find(is_present)?.from.wall_ms)
}

/// A gap that has ended, and that needs an outage of its own.
pub(super) fn missed_gap(clients: &Clients, samples: &[Sample]) -> Option<Gap> {
    gap_without_quorum(clients, samples).or_else(|| unseen_gap(clients, samples))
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

pub(super) fn receipt(
    Sample { sender, trace, .. }: &Sample,
    began_wall_ms: i64,
    repaired_ms: u64,
) -> Option<Receipt> {
    let is_within = |gap: &Gap| {
        !ends_before(gap, began_wall_ms) && (gap.until.is_some() || !trace.has_succeeded_since(repaired_ms))
    };
    let gaps = Vec::from_iter(trace.gaps().into_iter().filter(is_within));
    let (longest_ms, first_ms) = (gaps.iter().map(|gap| gap.ms).max()?, gaps.first()?.from.wall_ms);
    // The gaps of two faults share an outage, unless the second is a `Relapse`.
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
    use baton_engine::clients::CanaryResult;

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
