//! Guard rule 8: triggers and scheduled drills are checked again whenever their plans may have changed.

use std::collections::BTreeSet;

use baton_plan::automation::{Drill, Kind, NotificationEvent, Trigger};
use baton_plan::plan::{Action, Setting, Step};
use baton_plan::shell::quoted;
use baton_plan::{Automation, Plan};

use crate::log::{Moment, Rejection};
use crate::run::view::summary::listed;
use crate::state::State;
use crate::triggers::message::NotificationMessage;

/// A trigger or a scheduled drill that does not fit its plans any more.
pub(crate) struct Misfit {
    pub(crate) plan: String,
    pub(crate) what: String,
    /// The command that shows it.
    pub(crate) next: String,
}

impl State {
    /// The steps that would act as in a real run in a drill of this plan, including those of child plans and `finally`.
    pub fn real_steps_in_drill(&self, plan: &Plan, mode: Setting) -> Vec<String> {
        let mut acting = Vec::new();
        let mut open = vec![(String::new(), plan)];
        let mut seen = BTreeSet::new();
        while let Some((path, plan)) = open.pop() {
            if plan.drills_as_written.0 || !seen.insert(&plan.name) {
                continue;
            }
            for step in plan
                .sections()
                .flat_map(|plan| plan.real_steps_in_drill(mode).chain(real_isolations(plan, mode)))
                .filter(|step| !(self.rules().trusts_drill_variants() && step.is_drilled_as_written()))
            {
                let name = format!("{path}{}", step.name);
                match &step.work.action {
                    Action::Child(child) => open
                        .extend(self.newest_version(&child.plan).map(|version| (name + "/", &version.plan))),
                    _ => acting.push(name),
                }
            }
        }
        acting
    }

    /// Refuses a scheduled drill in which a step of any plan would act as in a real run.
    pub(crate) fn require_harmless(&self, drill: &Drill) -> Result<(), Rejection> {
        if !self.rules().rechecks_automations() || drill.schedule.is_none() {
            return Ok(());
        }
        let mode = if drill.graceful { Setting::Graceful } else { Setting::Ungraceful };
        let version = self.newest_version(&drill.target);
        let acting = version.map(|version| self.real_steps_in_drill(&version.plan, mode)).unwrap_or_default();
        if acting.is_empty() {
            return Ok(());
        }
        Err(Rejection::Refused(format!(
            "a drill of plan `{}` would do these steps as in a real run, and nobody would be there: {}. Give each another action \
             with `inMode: {{drill: …}}`, or leave it out with `modes: [graceful, ungraceful]`. If the steps are meant to act, set \
             `drills: as-written` in the plan",
            drill.target,
            listed(&acting, ", ")
        )))
    }

    /// Refuses a trigger whose plan, or any child plan, would not get its parameters.
    fn require_startable(&self, trigger: &Trigger) -> Result<(), Rejection> {
        self.check_trigger(trigger)?;
        let plan = &self.require_plan(&trigger.then.plan)?.plan;
        let pins = self.pin_child_plans(plan)?;
        let plans = pins.keys().filter_map(|name| Some(&self.newest_version(name)?.plan)).chain([plan]);
        for part in plans.flat_map(|plan| &plan.steps).flat_map(Step::parts) {
            let Action::Child(child) = &part.work.action else { continue };
            let params = &self.require_plan(&child.plan)?.plan.params;
            let is_given = |name: &str| child.params.iter().any(|(given, _)| given == name);
            if let Some(param) = params.iter().find(|param| param.default.is_none() && !is_given(&param.name))
            {
                return Err(Rejection::Invalid(format!(
                    "child plan `{}` gets no value for `{}`",
                    child.plan, param.name
                )));
            }
            if let Some((name, _)) =
                child.params.iter().find(|(name, _)| !params.iter().any(|param| param.name == *name))
            {
                return Err(Rejection::Invalid(format!(
                    "child plan `{}` has no parameter `{name}`",
                    child.plan
                )));
            }
        }
        Ok(())
    }

    /// The enabled triggers and scheduled drills that carry out a plan, also as a child plan, and could not do that now.
    pub(crate) fn misfits(&self, plan: &str) -> Vec<Misfit> {
        let all = self.automations.enabled(Kind::Trigger).chain(self.automations.enabled(Kind::Drill));
        let misfits = all.filter_map(|(name, one)| {
            let (own, refusal) = match &one.automation {
                Automation::Trigger(trigger) if self.carries_out(&trigger.then.plan, plan) => {
                    (&trigger.then.plan, self.require_startable(trigger).err()?)
                }
                Automation::Drill(drill) if self.carries_out(&drill.target, plan) => {
                    (&drill.target, self.check_drill(drill).err()?)
                }
                _ => return None,
            };
            let kind = one.automation.kind();
            let what = format!("{} {name} does not fit its plan any more: {refusal}", kind.word());
            Some(Misfit {
                plan: own.clone(),
                what,
                next: format!("baton {} show {}", kind.command(), quoted(name)),
            })
        });
        misfits.collect()
    }

    fn carries_out(&self, outer: &str, plan: &str) -> bool {
        let children =
            || self.newest_version(outer).and_then(|version| self.pin_child_plans(&version.plan).ok());
        outer == plan || children().is_some_and(|children| children.contains_key(plan))
    }

    /// Notifies people of the triggers and drills that a new version of a plan has broken.
    pub(crate) fn report_misfits(&mut self, at: Moment, plan: &str) {
        for (number, Misfit { plan, what, next, .. }) in self.misfits(plan).into_iter().enumerate() {
            let message =
                NotificationMessage::of(NotificationEvent::Held, &format!("{plan}-{}-{number}", at.index));
            self.notify(at, &NotificationMessage { plan, reason: what, next, ..message });
        }
    }
}

/// The isolating steps that a drill does, because it changes only a setting of them.
fn real_isolations(plan: &Plan, mode: Setting) -> impl Iterator<Item = &Step> {
    plan.steps.iter().filter(move |step| {
        let has_variant = step.variants.iter().any(|variant| variant.setting == Setting::Drill);
        step.isolates.0.is_some() && step.runs_in(mode, true) && has_variant && !step.has_stand_in()
    })
}
