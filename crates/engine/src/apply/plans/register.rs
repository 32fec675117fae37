//! Stores a new version of a plan.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::StepTemplate;
use baton_plan::plan::Plan;

use crate::log::{Answer, Moment, Reply, Request};
use crate::plans::kind::PlanKind;
use crate::plans::versions::{PlanVersion, TemplateVersion};
use crate::state::State;

impl State {
    /// Keeps a checked plan as a new version, unless it is the same as the newest.
    pub(crate) fn register_plan(
        &mut self,
        at: Moment,
        request: &Request,
        plan: &Plan,
        source: &str,
    ) -> Reply {
        let (version, unchanged) = self.replace_plan(at, request, plan, source);
        self.empty_deleted_plans();
        if let Some(finally) = self.finally_plan(plan).filter(|_| !unchanged) {
            let _ = self.register_plan(at, request, &finally, source);
        }
        Ok(Answer::Registered { name: plan.name.clone(), version, unchanged })
    }

    /// The part of a registration that concerns only this plan and its parents.
    pub(crate) fn replace_plan(
        &mut self,
        at: Moment,
        request: &Request,
        plan: &Plan,
        source: &str,
    ) -> (u32, bool) {
        let (version, unchanged) = self.store_plan(at, request, plan, source);
        self.delete_old_versions([&plan.name]);
        if !unchanged && self.rules().plays_readiness() {
            self.forget_checks_of_parents([plan.name.clone()].into());
        }
        (version, unchanged)
    }

    /// Returns the version of the plan, and whether it was there already.
    pub(crate) fn store_plan(
        &mut self,
        at: Moment,
        request: &Request,
        plan: &Plan,
        source: &str,
    ) -> (u32, bool) {
        let count = self.plans.get(&plan.name).map_or(0, |history| history.versions.len() as u32);
        let newest = self.newest_version(&plan.name);
        let unchanged = newest.is_some_and(|newest| newest.source == source && newest.plan == *plan);
        if !unchanged {
            self.plans.add(PlanVersion::new(
                count + 1,
                plan.clone(),
                source.to_owned(),
                at,
                request.operator.clone(),
            ));
        }
        (count + u32::from(!unchanged), unchanged)
    }

    /// The internal plan with the `finally` steps of this one.
    pub(crate) fn finally_plan(&self, plan: &Plan) -> Option<Plan> {
        let finally = plan.finally.0.as_deref()?;
        let limits = if self.rules().guards_finally() { plan.limits } else { finally.limits };
        Some(Plan { name: PlanKind::Finally.plan(&plan.name), limits, ..finally.clone() })
    }

    /// The newest versions of these plans and of all that they run, also in `finally`.
    pub(crate) fn with_descendants<'a>(
        &'a self,
        plans: impl IntoIterator<Item = &'a String>,
    ) -> BTreeMap<String, u32> {
        let (mut open, mut found) = (Vec::from_iter(plans), BTreeMap::new());
        while let Some(name) = open.pop() {
            if let Some(newest) = self.newest_version(name)
                && found.insert(name.clone(), newest.version).is_none()
            {
                open.extend(&newest.children);
            }
        }
        found
    }

    /// The plans whose newest version runs this one, also in `finally`.
    pub(super) fn parents_of(&self, child: &str) -> impl Iterator<Item = &String> {
        self.plans
            .linked()
            .filter(move |one| one.children.iter().any(|own| own == child))
            .map(|one| &one.plan.name)
    }

    /// The plans that run one of these, at any depth.
    pub(crate) fn ancestors_of(&self, mut children: BTreeSet<String>) -> BTreeSet<String> {
        let mut found = BTreeSet::new();
        while !children.is_empty() {
            let parents =
                self.plans.linked().filter(|one| one.children.iter().any(|child| children.contains(child)));
            children =
                parents.map(|one| one.plan.name.clone()).filter(|name| found.insert(name.clone())).collect();
        }
        found
    }

    /// A run uses the newest versions of its child plans, so earlier checks of its readiness say nothing any more.
    pub(crate) fn forget_checks_of_parents(&mut self, children: BTreeSet<String>) {
        for plan in self.ancestors_of(children) {
            self.forget_checks(&plan);
        }
    }

    pub(super) fn forget_checks(&mut self, plan: &str) {
        let keys = plan.to_owned()..format!("{plan}{}", char::MAX);
        let results = &mut self.readiness.results;
        results.extract_if(keys, |key, result| key.strip_suffix(&result.flags) == Some(plan)).for_each(drop);
    }
}

impl State {
    /// Keeps a checked step template as a new version, unless it is the same as the newest. Plans keep the version that
    /// they were checked with.
    pub(crate) fn register_template(
        &mut self,
        at: Moment,
        request: &Request,
        template: &StepTemplate,
        source: &str,
    ) -> Reply {
        let versions = self.templates.entry(template.name.clone()).or_default();
        let unchanged = versions.last().is_some_and(|newest| newest.source == source);
        if !unchanged {
            versions.push(Arc::new(TemplateVersion {
                version: versions.len() as u32 + 1,
                template: template.clone(),
                source: source.to_owned(),
                registered: at,
                operator: request.operator.clone(),
            }));
        }
        let version = versions.len() as u32;
        Ok(Answer::Registered { name: template.name.clone(), version, unchanged })
    }
}
