//! Starts of triggers that were held back. Each is tried again while its condition lasts.
//!
//! Stored in the snapshot since cluster version 3: append only.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// What a trigger acts on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Condition {
    /// The region of the trigger is silent.
    Silence,
    /// The alert of this number fires.
    Alert(u64),
    /// The side with this position in its service's file is down, or has returned.
    Side(usize),
}

/// When a start is tried again.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Again {
    /// At this cluster time.
    At(u64),
    /// After the end of this run.
    After(String),
    /// When automation is turned on.
    WithAutomation,
}

/// A start that was held back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HeldStart {
    /// When it is tried again.
    pub(crate) again: Again,
    /// Something else than the trigger's own `hold` prevented it. The work may be done by then, so a person is asked.
    pub(crate) asks: bool,
}

/// All starts that were held back.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HeldStarts {
    by_trigger: BTreeMap<(String, Condition), HeldStart>,
    order: BTreeSet<(Again, String, Condition)>,
}

impl HeldStarts {
    /// Keeps a start, in place of an earlier one for the same condition.
    pub(crate) fn keep(&mut self, trigger: &str, condition: Condition, start: HeldStart) {
        self.remove(trigger, condition);
        self.order.insert((start.again.clone(), trigger.to_owned(), condition));
        self.by_trigger.insert((trigger.to_owned(), condition), start);
    }

    pub(crate) fn remove(&mut self, trigger: &str, condition: Condition) -> Option<HeldStart> {
        let start = self.by_trigger.remove(&(trigger.to_owned(), condition))?;
        self.order.remove(&(start.again.clone(), trigger.to_owned(), condition));
        Some(start)
    }

    /// When the next must be tried, in cluster time.
    pub(crate) fn next_ms(&self) -> Option<u64> {
        match self.order.first() {
            Some((Again::At(at_ms), _, _)) => Some(*at_ms),
            _ => None,
        }
    }

    /// Those that are due now. They are taken out.
    pub(crate) fn take_due(&mut self, now_ms: u64) -> Vec<(String, Condition, HeldStart)> {
        self.take(&Again::At(0), &Again::At(now_ms))
    }

    /// Those that wait for the end of this run. They are taken out.
    pub(crate) fn take_after(&mut self, run: &str) -> Vec<(String, Condition, HeldStart)> {
        let after = Again::After(run.to_owned());
        self.take(&after, &after)
    }

    /// Those that wait until automation is turned on. They are taken out.
    pub(crate) fn take_for_automation(&mut self) -> Vec<(String, Condition, HeldStart)> {
        self.take(&Again::WithAutomation, &Again::WithAutomation)
    }

    fn take(&mut self, from: &Again, to: &Again) -> Vec<(String, Condition, HeldStart)> {
        let first = (from.clone(), String::new(), Condition::Silence);
        let found = self.order.range(first..).take_while(|(again, _, _)| again <= to);
        let found: Vec<_> = found.map(|(_, trigger, condition)| (trigger.clone(), *condition)).collect();
        let take = |(trigger, condition): (String, _)| {
            self.remove(&trigger, condition).map(|start| (trigger, condition, start))
        };
        found.into_iter().filter_map(take).collect()
    }
}
