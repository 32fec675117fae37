//! Applies `baton plan delete`. The plan loses its newest version, so nothing can start it. Its runs name their versions
//! by number, and stay readable.

use baton_plan::automation::{Automation, Kind};

use crate::log::{Answer, Moment, Rejection, Reply};
use crate::plans::document::DocumentKind;
use crate::plans::kind::PlanKind;
use crate::run::state::Run;
use crate::run::view::summary::listed;
use crate::state::State;

impl State {
    /// Deletes a plan, unless something needs it.
    pub(crate) fn delete_plan(&mut self, at: Moment, name: &str) -> Reply {
        if let Some(drill) =
            PlanKind::Drill.file(name).filter(|drill| self.automations.get(Kind::Drill, drill).is_some())
        {
            return Err(Rejection::Invalid(format!(
                "`{name}` is a drill; delete it with `baton drill delete {drill}`"
            )));
        }
        if PlanKind::of(name).is_internal() || self.newest_version(name).is_none() {
            return Err(Rejection::NotFound(format!(
                "there is no plan `{name}`; `baton plan list` shows them"
            )));
        }
        let users = self.users_of(name);
        if !users.is_empty() {
            return Err(Rejection::Refused(format!(
                "plan `{name}` cannot be deleted: {}; end, change or delete each of these first",
                listed(&users, ", ")
            )));
        }
        // The remaining parents are left over from deleted drills and from older versions of `finally`.
        let leftovers = Vec::from_iter(self.parents_of(name).cloned());
        for plan in leftovers.into_iter().chain([name.to_owned(), PlanKind::Finally.plan(name)]) {
            self.mark_deleted(at.stamp.time_ms, &plan);
        }
        self.empty_deleted_plans();
        Ok(Answer::Done)
    }

    /// Forgets the plan's successes too, because a later plan of this name may be a different one.
    pub(crate) fn mark_deleted(&mut self, now_ms: u64, plan: &str) {
        let Some(history) = self.plans.get_mut(plan) else { return };
        history.deleted_ms = Some(now_ms);
        history.proofs.clear();
        self.sets.remove(&DocumentKind::Plan.id(plan));
        self.forget_checks(plan);
        if let Some(successes) = self.readiness.plans.get_mut(plan) {
            (successes.run, successes.drill) = (None, None);
        }
    }

    /// A clause for each thing that needs a plan.
    fn users_of(&self, plan: &str) -> Vec<String> {
        let runs = self.active_runs().filter(|run| self.plans_needed_by(run).iter().any(|one| one == plan));
        let parents = self.parents_of(plan).filter(|parent| PlanKind::of(parent) == PlanKind::Registered);
        let automations = self.automations.by_name().iter().filter(|(_, one)| match &one.automation {
            Automation::Trigger(trigger) => trigger.then.plan == plan,
            Automation::Drill(drill) => drill
                .plan
                .child_plans()
                .chain([&drill.target])
                .chain(&drill.expected_plan.0)
                .any(|one| one == plan),
            Automation::Notification(told) => {
                told.plan.child_plans().chain(&told.plans).any(|one| one == plan)
            }
            Automation::Dataset(_) | Automation::Service(_) => false,
        });
        runs.map(|run| format!("run `{}` has not ended", run.id))
            .chain(parents.map(|parent| format!("plan `{parent}` runs it")))
            .chain(automations.map(|((kind, name), _)| format!("{} `{name}` names it", kind.word())))
            .chain(
                self.services_relying_on(plan).map(|name| format!("service `{name}` has no other recovery")),
            )
            .collect()
    }

    /// The services that could recover from fewer losses without this plan.
    fn services_relying_on(&self, plan: &str) -> impl Iterator<Item = &str> {
        let mut without = self.clone();
        without.mark_deleted(self.stamp.time_ms, plan);
        self.service_names()
            .filter(move |service| without.count_recoveries(service) < self.count_recoveries(service))
    }

    pub(crate) fn count_recoveries(&self, service: &str) -> usize {
        self.recoveries(service).into_iter().filter(|(_, recovery)| recovery.is_some()).count()
    }

    /// The registered plans that a run has carried out or may still carry out, also in `finally`.
    fn plans_needed_by(&self, run: &Run) -> Vec<String> {
        let mut plans = Vec::new();
        for (plan, version) in self.needed_versions(run) {
            let version = self.plans.get(&plan).and_then(|history| history.version(Some(version)));
            plans.extend(version.into_iter().flat_map(|version| version.plan.child_plans()).cloned());
            plans.push(PlanKind::Finally.file(&plan).unwrap_or(&plan).to_owned());
        }
        plans.retain(|plan| PlanKind::of(plan) == PlanKind::Registered);
        plans
    }

    /// Refuses to bring an ended run back while one of its plans is deleted.
    pub(crate) fn require_no_deleted_plan(&self, run: &Run, action: &str) -> Result<(), Rejection> {
        let is_deleted =
            |plan: &String| self.plans.get(plan).is_some_and(|history| history.deleted_ms.is_some());
        let Some(plan) = self.plans_needed_by(run).into_iter().find(is_deleted) else { return Ok(()) };
        Err(Rejection::Refused(format!(
            "run `{}` cannot {action}, because plan `{plan}` was deleted; register it again first, with the file that \
             `baton plan get {plan}@{}` prints",
            run.id,
            self.plans[&plan].versions.len()
        )))
    }
}
