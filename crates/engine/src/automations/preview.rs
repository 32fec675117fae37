//! When a trigger would have fired on the signals that are kept.

use std::collections::BTreeSet;
use std::sync::Arc;

use baton_plan::automation::{Trigger, When};
use baton_plan::duration::describe;

use crate::automations::state::{REGION_SILENT, ReceivedSignal, matches_signal};
use crate::log::ALERTMANAGER;
use crate::plans::retention::DAY_MS;
use crate::triggers::firing::{Firing, FiringResult};

/// What a trigger would have done with the signals since this wall time. Whether runs were under way is not known
/// any more, so only `hold.after` and `hold.perDay` count.
pub fn would_fire<'a>(
    signals: impl IntoIterator<Item = &'a Arc<ReceivedSignal>>,
    trigger: &Trigger,
    since_wall_ms: i64,
) -> Vec<Firing> {
    let is_new = |received: &&ReceivedSignal| received.at.stamp.wall_ms >= since_wall_ms;
    let signals = signals.into_iter().map(|received| &**received).filter(is_new);
    let mut firings: Vec<Firing> = Vec::new();
    let mut alerts = BTreeSet::new();
    for received @ ReceivedSignal { at, signal } in signals {
        let is_repeated = signal.source == ALERTMANAGER
            && if signal.resolved { !alerts.remove(&signal.labels) } else { !alerts.insert(&signal.labels) };
        if is_repeated || !fits(trigger, received) {
            continue;
        }
        let at_ms = at.stamp.time_ms;
        let ago = |firing: &&Firing| at_ms.saturating_sub(firing.at.stamp.time_ms);
        let begun = || firings.iter().filter(|firing| firing.result.run().is_some());
        let params = trigger.params(&signal.labels);
        let given = params.clone().unwrap_or_default();
        let is_alike = |firing: &&Firing| trigger.hold.counts(&firing.params, &given);
        let result = if let Err(label) = params {
            FiringResult::Held(format!("the signal has no label `{label}`"))
        } else if begun().rfind(is_alike).is_some_and(|last| ago(&last) < trigger.hold.after_ms) {
            let after = describe(trigger.hold.after_ms);
            FiringResult::Held(format!("it would have started a run less than {after} before"))
        } else if begun().filter(|firing| ago(firing) < DAY_MS).count() >= trigger.hold.per_day as usize {
            let per_day = trigger.hold.per_day;
            FiringResult::Held(format!("it would have started {per_day} runs in 24 hours before"))
        } else {
            FiringResult::Started(String::new())
        };
        let cause = format!("signal {} from {}", signal.name, signal.source);
        firings.push(Firing { params: given, ..Firing::new(*at, cause, result) });
    }
    firings
}

fn fits(trigger: &Trigger, received: &ReceivedSignal) -> bool {
    let signal = &received.signal;
    match &trigger.when {
        When::Region { region, .. } => {
            signal.name == REGION_SILENT && !signal.resolved && signal.labels.get("region") == Some(region)
        }
        // What a probe would have answered then is not known, and no signal tells of returns.
        When::Probe { .. } | When::Returned { .. } | When::Service(_) => false,
        When::Signal { .. } => !signal.resolved && matches_signal(&trigger.when, &signal.labels),
    }
}
