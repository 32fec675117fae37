//! Guard rules 10 to 12, for a run or a child plan that is about to begin.

use std::collections::BTreeMap;

use baton_plan::Plan;
use baton_plan::plan::{Action, StepIndex};
use baton_plan::service::ServiceDefault;

use crate::guard::state::StartWarnings;
use crate::guard::successor::LastStop;
use crate::locks::Owner;
use crate::log::{Event, Moment, Rejection, Request, SYSTEM_OPERATOR};
use crate::plans::kind::PlanKind;
use crate::plans::versions::Plans;
use crate::run::foresee;
use crate::run::intent::can_activate;
use crate::run::lock_names::locks_of;
use crate::run::scope::{self, RunScope};
use crate::run::state::Run;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::services::direction::{find_collision, format_direction, inferred};
use crate::services::intent::Intent;
use crate::services::standing::{Records, Serves};
use crate::services::state::Activity;
use crate::services::warning::{Breach, LimitWarning};
use crate::state::State;

/// A plan with the values that it would get.
pub(crate) struct PlanRequest<'a> {
    plan: &'a Plan,
    given: BTreeMap<String, String>,
    params: BTreeMap<String, String>,
    pub(super) intent: Intent,
}

impl<'a> PlanRequest<'a> {
    /// The run's own plan, if its plans use services.
    fn of_run(run: &Run, plans: &'a Plans, records: &Records<'_>) -> Option<PlanRequest<'a>> {
        if run.kind() == PlanKind::Finally {
            return None;
        }
        let given = run.services.requested()?.given.clone();
        let (plan, params) = (&scope::version(run, plans, 0).plan, run.frames[0].params.clone());
        Some(PlanRequest { plan, given, params, intent: Intent::of_run(run, plans, records.rules) })
    }

    /// The service and the region, if the plan would move a service that serves from a region to the same one.
    fn find_circle(&self, records: &Records<'_>) -> Option<(&str, &str)> {
        find_collision(self.plan, &self.given, &self.params).filter(|(service, _)| {
            self.intent.activations(service).next().is_some() && records.serving(service).next().is_some()
        })
    }

    /// Objects to each value from a service that is out of date, or that leads away from a move which did not finish.
    fn judge_direction(&self, records: &Records<'_>, run: &Run) -> Vec<LimitWarning> {
        let mut warnings = Vec::from_iter(inferred(self.plan, &self.given).filter_map(|(name, default)| {
            let (service, region) = (default.service, self.params.get(name)?);
            let present = records.services.defaults(service, run.services.lost_region());
            // A successor that was chosen among several stays right while the same side is active.
            let is_chosen = records.rules.guards_losses()
                && !present.contains_key(default.side)
                && present.get(ServiceDefault::ACTIVE).is_some_and(|active| {
                    run.services.defaults().get(service).and_then(|then| then.get(ServiceDefault::ACTIVE))
                        == Some(active)
                });
            if present.get(default.side) != Some(region) && !is_chosen {
                let direction = format_direction(self.plan, &self.given, &self.params);
                let active = Vec::from_iter(records.active(service)).join(", ");
                return Some(LimitWarning::new(service, &active, Breach::Moved(direction)));
            }
            let stops = self.intent.stops(service);
            records.serving(service).filter(|region| stops.contains(region)).find_map(|region| {
                let activation = records.services.side(service, region)?.history.activation.as_ref()?;
                let other =
                    activation.run.clone().filter(|other| activation.is_unfinished && *other != run.id)?;
                Some(LimitWarning::new(service, region, Breach::Unfinished(other)))
            })
        }));
        warnings.dedup();
        warnings
    }

    /// The warnings about a run that begins now.
    fn judge_run(&self, records: &Records<'_>, run: &Run, plans: &Plans) -> Vec<LimitWarning> {
        if !run.drill
            && let Some(service) = records.find_unchanged(&self.intent, &run.id)
        {
            let active = Vec::from_iter(records.active(service)).join(", ");
            return vec![LimitWarning::new(service, &active, Breach::NoChange)];
        }
        let certain =
            Intent::of_plan(run, plans, records.rules, (self.plan, &self.params), |step| step.when.is_none());
        let moved = self.intent.services().into_iter().filter(|name| can_activate(run, plans, name));
        let finally = Intent::of_finally(run, plans, records.rules, 0);
        let lacks_successor = |service: &str| {
            let stops = certain.stops(service);
            if records.serving(service).any(|region| !stops.contains(region)) {
                return None;
            }
            stops.into_iter().find_map(|region| {
                let side = records.services.side(service, region)?;
                let activity = records.regions.activity(region, side);
                let serves = records.regions.serves_as(region, side, activity);
                let last = LastStop {
                    service,
                    region,
                    serves: serves == Serves::Yes,
                    stops: self.intent.stops(service),
                };
                // The run may repair a copy before it stops anything.
                let successors =
                    if self.intent.activations(service).next().is_some() { &self.intent } else { &finally };
                if *activity == Activity::Inactive { None } else { last.judge(records, successors, |_| None) }
            })
        };
        // One service without a successor must not hold up the others. Its own steps ask.
        let stranded: Option<Vec<LimitWarning>> = moved.map(lacks_successor).collect();
        [self.judge_direction(records, run), stranded.unwrap_or_default()].concat()
    }
}

impl State {
    /// The question of a new run, with the warnings about its services. A run that must wait is judged when it begins.
    pub(crate) fn question_for_start(
        &self,
        at: Moment,
        run: &mut Run,
        question: Option<String>,
        is_early: bool,
    ) -> Result<Option<String>, Rejection> {
        let records = self.records();
        let Some(request) = PlanRequest::of_run(run, &self.plans, &records) else { return Ok(question) };
        if let Some((service, region)) = request.find_circle(&records) {
            return Err(Rejection::Refused(format!(
                "{service} is already active in {}, so plan `{}` would move it from {region} to {region}; to finish an earlier \
                 move, give both regions with `--param`",
                Vec::from_iter(records.serving(service)).join(", "),
                run.plan
            )));
        }
        let gives_way =
            |owner: &Owner| self.runs.get(&owner.run).is_some_and(|holder| self.gives_way(holder, run));
        let waits = is_early || self.locks.blocker(self.rules(), &run.locks, gives_way).is_some();
        let warnings = if waits { Vec::new() } else { request.judge_run(&records, run, &self.plans) };
        if warnings.is_empty() {
            return Ok(question);
        }
        run.guard.set_start_warnings(StartWarnings::new(at, warnings, question.is_some()));
        let text = run.guard.start_warnings().text();
        match question {
            _ if run.drill => Err(Rejection::Refused(format!(
                "the drill cannot start: {text}; `baton service list` shows more"
            ))),
            Some(question) => Ok(Some(format!("{question}. BEWARE: {text}"))),
            None => Ok(Some(format!("it asks whether to begin: {text}"))),
        }
    }

    /// Resumes a run that has only waited for a successor during an outage, once there is one.
    pub(crate) fn resume_if_ready(&mut self, at: Moment, id: &str) {
        let (run, records) = (&self.runs[id], self.records());
        if !run.guard.start_warnings().resumes_itself
            || run.guard.start_warnings().asked_at <= self.reconciliation.began.index
        {
            return;
        }
        let Some(request) = PlanRequest::of_run(run, &self.plans, &records) else { return };
        if run
            .guard
            .start_warnings()
            .shown
            .iter()
            .any(|warning| records.serving(&warning.service).next().is_some())
        {
            self.transition(at, id, |transition| transition.run.guard.leave_start_to_person());
        } else if self.automations.off().is_none() && request.judge_run(&records, run, &self.plans).is_empty()
        {
            self.transition(at, id, |transition| {
                transition.run.guard.set_start_warnings(StartWarnings::default())
            });
            let _ = self.resume_run(at, &Request::new("", SYSTEM_OPERATOR), id, "a side can take over now");
        }
    }

    /// The values that a run's own plan has taken from services, such as `from=east, to=west`.
    pub fn direction_of(&self, run: &Run) -> Option<String> {
        let given = &run.services.requested()?.given;
        Some(format_direction(&self.version_of(run).plan, given, &run.frames[0].params))
            .filter(|text| !text.is_empty())
    }
}

impl<'a> Transition<'a> {
    /// Judges a queued run whose locks are free. True if it does not begin in this pass.
    pub(crate) fn hold_late_start(&mut self) -> bool {
        let records = self.records();
        let Some(request) = PlanRequest::of_run(self.run, self.plans, &records) else {
            return self.ask_about_late_start();
        };
        let warnings = request.judge_run(&records, self.run, self.plans);
        self.run.guard.leave_start_to_person();
        if !self.run.has_begun(0) && self.renew_params(&request) {
            return true;
        }
        if warnings.iter().all(|warning| self.run.guard.start_warnings().shown.contains(warning)) {
            let is_judged = request.intent.is_certain()
                || !request.intent.has_activation()
                    && inferred(request.plan, &request.given).next().is_some();
            return !is_judged && warnings.is_empty() && self.ask_about_late_start();
        }
        self.run.guard.set_start_warnings(StartWarnings::new(self.at, warnings, false));
        self.pause(format!("it asks whether to begin: {}", self.run.guard.start_warnings().text()));
        true
    }

    /// Gives a run that activates nothing the present values of its services. True if they have changed.
    fn renew_params(&mut self, request: &PlanRequest<'_>) -> bool {
        let present = self.present_params(request, self.run.services.lost_region());
        let Some(params) = present.filter(|params| *params != request.params) else { return false };
        let Ok(locks) = locks_of(self.run, &params, self.plans, self.rules) else { return false };
        let direction = format_direction(request.plan, &request.given, &params);
        (self.run.frames[0].params, self.run.locks) = (params, locks);
        self.run.dirty_steps.mark_regions();
        self.record(Event::RunQueued { reason: format!("its service has moved, so it takes {direction}") });
        true
    }

    /// The parameters that a plan would get now, if it activates nothing and its services have a value for each.
    fn present_params(
        &self,
        request: &PlanRequest<'_>,
        lost: Option<&str>,
    ) -> Option<BTreeMap<String, String>> {
        let PlanRequest { plan, given, intent, .. } = request;
        if inferred(plan, given).next().is_none() || intent.has_activation() {
            return None;
        }
        let values = plan.with_service_defaults(given, &self.services.defaults_for(plan, lost));
        let params = plan.resolve_params(&values, self.rules.version()).ok()?;
        find_collision(plan, given, &params).is_none().then_some(params)
    }

    /// The child plan of a step, as far as its parameters are known.
    pub(super) fn child_request(&self, index: StepIndex) -> Option<PlanRequest<'a>> {
        let Action::Child(child) = &self.work(index).action else { return None };
        let plan = foresee::pinned(self.run, self.plans, child)?;
        let given = foresee::known_params(child, &RunScope { run: self.run, plans: self.plans, index });
        let params = self.run.params_of_child(plan, &given, self.rules).unwrap_or_else(|_| given.clone());
        let intent = Intent::of_plan(self.run, self.plans, self.rules, (plan, &params), |_| true);
        Some(PlanRequest { plan, given, params, intent })
    }

    /// Whether the run has activated a side of a service.
    fn has_moved(&self, service: &str) -> bool {
        let mut sides =
            self.services.by_name().get(service).into_iter().flat_map(|record| record.sides.values());
        sides.any(|side| side.is_activated_by(&self.run.id))
    }

    /// The parameters of a child plan that activates nothing, with the present values of its services.
    pub(crate) fn present_child_params(&self, index: StepIndex) -> Option<BTreeMap<String, String>> {
        self.run.services.requested()?;
        let request = self.child_request(index)?;
        let has_left = request.plan.services_in_defaults().any(|service| self.has_moved(service));
        let lost = if has_left { None } else { self.run.services.lost_region() };
        self.present_params(&request, lost)
    }

    /// Objects to a child plan whose direction is out of date, and skips one that would change nothing.
    pub(super) fn judge_child(&self, index: StepIndex) -> Option<Verdict> {
        // A person has asked for a repetition.
        if self.run.services.requested().is_none() || self.run.frame_of(index).is_some() {
            return None;
        }
        let (mut request, records) = (self.child_request(index)?, self.records());
        let is_present = self.present_child_params(index).map(|params| {
            request.intent =
                Intent::of_plan(self.run, self.plans, self.rules, (request.plan, &params), |_| true);
            request.params = params;
        });
        let warnings =
            if is_present.is_some() { Vec::new() } else { request.judge_direction(&records, self.run) };
        let ask = warnings.into_iter().find_map(|warning| self.ask_unless_overridden(index, warning));
        let is_changed = |service: &str| {
            records
                .find(service)
                .and_then(|(_, record)| record.last_move.as_ref())
                .is_some_and(|last| last.run == self.run.id)
        };
        let has_changed = request.intent.services().into_iter().any(is_changed);
        // Several plans can be parts of one move.
        let is_part = has_changed && self.run.frames.iter().all(|frame| frame.plan != request.plan.name);
        if self.run.drill || is_part || has_changed && ask.is_some() {
            return ask;
        }
        let circle = request.find_circle(&records);
        let unchanged =
            circle.map(|(service, _)| service).filter(|service| records.is_settled(service, &self.run.id));
        let unchanged = unchanged.or_else(|| records.find_unchanged(&request.intent, &self.run.id));
        let needless = unchanged.map(|service| {
            format!("{service} serves in {}", Vec::from_iter(records.serving(service)).join(", "))
        });
        let by_trigger = || {
            if self.run.trigger().is_none() || has_changed {
                return None;
            }
            records.explain_needless(&request.intent, self.run.services.lost_region())
        };
        if let Some(why) = needless.or_else(by_trigger) {
            return Some(Verdict::Skip(format!("{why}, so its plan has nothing to do").into()));
        }
        ask.or_else(|| {
            circle.and_then(|(service, region)| {
                self.ask_unless_overridden(index, LimitWarning::new(service, region, Breach::Circle))
            })
        })
    }
}
