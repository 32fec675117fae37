//! Runs the probes of triggers, and fires a trigger when its probe holds in enough regions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::Automation;
use baton_plan::automation::{Kind, When};
use baton_plan::plan::Action;

use crate::apply::start::Start;
use crate::log::{Moment, Request, SYSTEM_OPERATOR};
use crate::plans::kind::PlanKind;
use crate::run::state::{Heading, Run};
use crate::run::step::Status;
use crate::state::State;
use crate::triggers::firing::Cause;

/// After a trigger has fired, its probe is asked again no sooner than after this.
const WATCH_INTERVAL_MS: u64 = 60_000;

/// Regions agree only if their probes held at about the same time. After this, all are asked again.
const AGREE_WITHIN_MS: u64 = 30_000;

impl State {
    /// Lets agents ask the probes of triggers. Each watch is a run of its own, so it survives the death of its agent and of
    /// the leader. Returns when to look again, in cluster time.
    pub(crate) fn begin_watches(&mut self, at: Moment) -> Option<u64> {
        let watched = self.automations.enabled(Kind::Trigger).filter_map(|(name, one)| {
            let When::Probe { from, .. } = &one.trigger()?.when else { return None };
            Some((name.clone(), from.clone(), one.state.pause_left_ms(at, self.rules())))
        });
        let watched: Vec<_> = watched.collect();
        let mut next: Option<u64> = None;
        for (name, from, wait_ms) in watched {
            let plan = PlanKind::Watch.plan(&name);

            let under_way =
                self.active_runs().find(|run| run.plan == plan && run.heading() == Heading::Through);
            match under_way.map(|run| regions_where_probe_holds(run).is_empty()) {
                Some(true) => continue,
                Some(false) if wait_ms == 0 => self.end_watch(at, &name),
                _ => {}
            }
            let regions = if from.is_empty() { self.served().map(str::to_owned).collect() } else { from };
            let regions: BTreeSet<String> = regions.into_iter().collect();
            if wait_ms > 0 || regions.is_empty() {
                let again_ms = at.stamp.time_ms + wait_ms.clamp(1000, WATCH_INTERVAL_MS);
                next = Some(next.map_or(again_ms, |next_ms| next_ms.min(again_ms)));
                continue;
            }
            let params = BTreeMap::from([("regions".to_owned(), Vec::from_iter(regions).join(","))]);
            let request = Request::new(&format!("{plan}/{}", at.index), SYSTEM_OPERATOR);
            let salt = self.automations.salt(Kind::Trigger, &name, at);
            // Its plan was checked with the trigger, and needs nothing that others could hold.
            let _ = self.start_run(at, &Start::new(&request, &plan, &params, &salt));
        }
        next
    }

    /// Lets triggers fire whose probe holds in enough regions, and ends their watches.
    pub(crate) fn follow_watches(&mut self, at: Moment) {
        let rules = self.rules();
        for id in BTreeSet::clone(&self.touched) {
            let counts = |run: &&Arc<Run>| {
                run.kind() == PlanKind::Watch
                    && run.heading() == Heading::Through
                    && run.ended.is_none_or(|ended| ended == at)
            };
            let Some(run) = self.runs.get(&id).filter(counts).cloned() else { continue };
            let name = PlanKind::Watch.file(&run.plan).unwrap_or_default().to_owned();
            let Ok(one) = self.registered(Kind::Trigger, &name).cloned() else { continue };
            let Automation::Trigger(trigger) = &one.automation else { continue };
            let When::Probe { agree, plan, .. } = &trigger.when else { continue };
            let held = regions_where_probe_holds(&run);
            let agreed = held.len() >= *agree as usize;
            let pause_ms =
                if agreed { trigger.hold.after_ms.max(WATCH_INTERVAL_MS) } else { AGREE_WITHIN_MS };
            if !held.is_empty()
                && (agreed || one.state.pause_left_ms(at, self.rules()) == 0)
                && let Some(state) = self.automations.state_mut(Kind::Trigger, &name)
            {
                state.pause_watch(at, pause_ms, rules);
            }
            if agreed {
                self.end_watch(at, &name);
                let text = format!("its probe holds in {}", held.join(", "));
                let held_ms = match plan.steps.first().map(|step| &step.work.action) {
                    Some(Action::WaitStable { stable_ms, .. }) => *stable_ms,
                    _ => 0,
                };
                let began_wall_ms = Some(at.stamp.wall_ms.saturating_sub_unsigned(held_ms));
                self.fire(
                    at,
                    &name,
                    &Cause {
                        text,
                        labels: BTreeMap::new(),
                        began_wall_ms,
                        began_ms: Some(at.stamp.time_ms.saturating_sub(held_ms)),
                    },
                );
            }
            self.review_automations(at);
        }
    }

    /// Ends the watch of a trigger that has fired, was changed, or may not fire any more.
    pub(crate) fn end_watch(&mut self, at: Moment, name: &str) {
        let plan = PlanKind::Watch.plan(name);
        for run in self.active_ids(|run| run.plan == plan) {
            self.cancel_unasked(at, &run, false, "the watch is over");
        }
    }
}

/// The regions in which the probe holds.
fn regions_where_probe_holds(run: &Run) -> Vec<String> {
    let held = run.steps.iter().filter(|step| step.status == Status::Succeeded);
    held.filter_map(|step| step.origin.item.clone()).collect()
}
