//! Compares the warnings of a trigger with outages. Has no side effects.

use std::ops::RangeInclusive;

use baton_client::view::Time;
use serde::Serialize;

/// A silence or a recovery within this time of an outage belongs to that outage.
const SAME_OUTAGE_MS: u64 = 30 * 60_000;
/// How far the real start of a run can be from its replayed alert, because Alertmanager delays alerts.
const MAX_DELIVERY_MS: u64 = 10 * 60_000;

/// A warning, an outage or the start of a run. Without a region, it can concern any.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Occurrence {
    pub(crate) at_ms: i64,
    pub(crate) region: Option<String>,
    pub(crate) run: Option<String>,
}

impl Occurrence {
    pub(crate) fn new(at_ms: i64, region: Option<String>) -> Occurrence {
        Occurrence { at_ms, region, run: None }
    }

    fn is_near(&self, other: &Occurrence, within_ms: u64) -> bool {
        let regions = self.region.as_ref().zip(other.region.as_ref());
        self.at_ms.abs_diff(other.at_ms) <= within_ms
            && regions.is_none_or(|(one, other)| one.eq_ignore_ascii_case(other))
    }
}

/// What really happened.
#[derive(Debug, Default)]
pub(crate) struct Past {
    /// The outages of `--outages`.
    pub(crate) listed: Vec<Occurrence>,
    /// Silent regions and recoveries.
    pub(crate) recorded: Vec<Occurrence>,
    /// The runs that the alert has started.
    pub(crate) started: Vec<Occurrence>,
}

#[derive(Debug, Serialize)]
pub(crate) struct Score {
    pub(crate) from: Time,
    pub(crate) until: Time,
    pub(crate) false_alarms: usize,
    pub(crate) outages: Vec<Outage>,
    /// The false alarms that are so new that their outage can still come.
    pub(crate) recent_false_alarms: usize,
    /// Alerts that count neither way, because their runs may have prevented an outage.
    pub(crate) alerts_with_runs: usize,
    pub(crate) outages_without_data: usize,
}

#[derive(Debug, Serialize)]
pub(crate) struct Outage {
    pub(crate) at: Time,
    pub(crate) region: Option<String>,
    pub(crate) run: Option<String>,
    /// The time since its first warning.
    pub(crate) warned_ms: Option<u64>,
}

impl Score {
    pub(crate) fn new(
        mut warnings: Vec<Occurrence>,
        past: Past,
        data_ms: RangeInclusive<i64>,
        ahead_ms: u64,
    ) -> Score {
        let mut acted = Vec::new();
        for start in &past.started {
            let near =
                warnings.iter().enumerate().filter(|(_, warning)| warning.is_near(start, MAX_DELIVERY_MS));
            let nearest =
                near.min_by_key(|(_, warning)| warning.at_ms.abs_diff(start.at_ms)).map(|(at, _)| at);
            acted.extend(nearest.map(|at| warnings.remove(at)));
        }
        let outages = merge(past.listed, past.recorded, SAME_OUTAGE_MS.min(ahead_ms));
        let lead_ms = |warning: &Occurrence, outage: &Occurrence| {
            (warning.at_ms < outage.at_ms && warning.is_near(outage, ahead_ms))
                .then(|| outage.at_ms.abs_diff(warning.at_ms))
        };
        let wrong = Vec::from_iter(
            warnings.iter().filter(|warning| outages.iter().all(|outage| lead_ms(warning, outage).is_none())),
        );
        let (mut scored, mut outages_without_data) = (Vec::new(), 0);
        for outage in &outages {
            let warned_ms = warnings.iter().filter_map(|warning| lead_ms(warning, outage)).max();
            if warned_ms.is_none() && !data_ms.contains(&outage.at_ms) {
                outages_without_data += 1;
            } else if warned_ms.is_some() || acted.iter().all(|alert| lead_ms(alert, outage).is_none()) {
                let Occurrence { at_ms, region, run } = outage.clone();
                scored.push(Outage { at: Time::from_ms(at_ms), region, run, warned_ms });
            }
        }
        Score {
            from: Time::from_ms(*data_ms.start()),
            until: Time::from_ms(*data_ms.end()),
            false_alarms: wrong.len(),
            outages: scored,
            recent_false_alarms: wrong
                .iter()
                .filter(|warning| warning.at_ms.abs_diff(*data_ms.end()) < ahead_ms)
                .count(),
            alerts_with_runs: acted.len(),
            outages_without_data,
        }
    }

    /// Why `--strict` fails.
    pub(crate) fn flaw(&self) -> Option<&'static str> {
        let flaws = [
            (self.false_alarms > 0, "the trigger would have given a false alarm"),
            (
                self.outages.iter().any(|outage| outage.warned_ms.is_none()),
                "the trigger would have missed an outage",
            ),
            (self.outages.is_empty(), "the data has no outage, so nothing shows that the trigger works"),
        ];
        flaws.into_iter().find_map(|(is_there, flaw)| is_there.then_some(flaw))
    }
}

fn merge(mut outages: Vec<Occurrence>, mut recorded: Vec<Occurrence>, within_ms: u64) -> Vec<Occurrence> {
    outages.sort();
    outages.dedup();
    recorded.sort();
    for one in recorded {
        match outages.iter_mut().find(|known| known.is_near(&one, within_ms)) {
            Some(known) => {
                (known.region, known.run) = (known.region.take().or(one.region), known.run.take().or(one.run))
            }
            None => outages.push(one),
        }
    }
    outages.sort();
    outages
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(region: &str, minutes: &[i64]) -> Vec<Occurrence> {
        minutes.iter().map(|minute| Occurrence::new(minute * 60_000, Some(region.into()))).collect()
    }

    /// The minutes of warning for each outage, and the false alarms.
    fn score(warnings: Vec<Occurrence>, past: Past) -> (Vec<Option<u64>>, usize) {
        let score = Score::new(warnings, past, 0..=1000 * 60_000, 3_600_000);
        (score.outages.iter().map(|outage| Some(outage.warned_ms? / 60_000)).collect(), score.false_alarms)
    }

    #[test]
    fn a_warning_counts_only_shortly_before_an_outage_in_its_region() {
        let warnings = [at("east", &[40, 90, 239, 300]), at("west", &[290])].concat();
        let past = Past { listed: at("east", &[300, 100, 2000]), ..Past::default() };
        assert_eq!(score(warnings, past), (vec![Some(60), None], 3));
    }

    #[test]
    fn several_records_of_an_outage_count_once() {
        let past = Past {
            listed: at("east", &[100, 100]),
            recorded: at("east", &[101, 110, 500, 505]),
            ..Past::default()
        };
        assert_eq!(score(at("east", &[80]), past), (vec![Some(20), None], 0));
    }

    #[test]
    fn an_alert_that_started_a_run_counts_neither_way() {
        let past = Past { listed: at("east", &[100]), started: at("east", &[81, 501]), ..Past::default() };
        assert_eq!(score(at("east", &[80, 500, 700]), past), (vec![], 1));
    }
}
