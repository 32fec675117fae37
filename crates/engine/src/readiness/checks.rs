//! Lists the queries for the steps that a played run has done, for each agent that could get them in a real run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::native::Kind;
use baton_plan::plan::{Action, Step, StepIndex};
use baton_plan::ready::ReadyCheck;
use baton_plan::size::{self, MAX_RUN_BYTES, known_lengths};

use crate::agents::state::Agent;
use crate::agents::wanted::WantedAgents;
use crate::effect::orders::Call;
use crate::effect::query::Query;
use crate::readiness::inspection;
use crate::readiness::played::{PlayedRun, steps_after};
use crate::readiness::scenario::{StepCheck, Survey};
use crate::readiness::scope::{CheckScope, is_known};
use crate::readiness_results::{ChildWithData, Problem};
use crate::run::forecast::kind;
use crate::run::reason::Reason;
use crate::run::{scope, standing};
use crate::state::State;

impl Survey {
    /// `follows_server`: an earlier run may have started a server. Returns whether this one may have.
    pub(super) fn list_checks(&mut self, real: &State, played: &PlayedRun<'_>, follows_server: bool) -> bool {
        let PlayedRun { state, run, .. } = *played;
        let plan_of = |frame| &scope::version(run, &state.plans, frame).plan;
        let after_start =
            |frame| steps_after(plan_of(frame), |index| starts_server(&plan_of(frame).steps[index]));
        let after_start: Vec<_> = (0..run.frames.len()).map(after_start).collect();
        let mut list = CheckList {
            real,
            played,
            survey: self,
            agents: BTreeMap::new(),
            seen: BTreeSet::new(),
            records: BTreeSet::new(),
            bytes: 0,
        };
        let mut steps: Vec<_> =
            run.steps.iter().enumerate().filter(|(index, _)| !played.is_later(*index)).collect();
        steps.sort_by_key(|(_, step)| step.attempts.first().map_or(u64::MAX, |attempt| attempt.token));
        for (index, step) in steps {
            // The played run has succeeded, and `finally` has steps for other ends too.
            let is_hook = played.is_finally() && step.has_reason(&Reason::ConditionFalse);
            if step.attempts.is_empty() && !is_hook {
                list.add_child(index);
                continue;
            }
            let mut around = run.chain(index).map(|index| &run.steps[index].origin);
            list.add_step(
                index,
                follows_server || around.any(|origin| after_start[origin.frame][origin.definition]),
            );
            if list.bytes > MAX_RUN_BYTES {
                let what = format!(
                    "its checks come to more than {}, so the rest was not checked",
                    size::format(MAX_RUN_BYTES)
                );
                self.unchecked.push(Problem::new(what, played.show_command(0)));
                break;
            }
        }
        plan_of(0).steps.iter().any(starts_server)
    }

    /// Notes how far a step is checked. A fan-out is checked in depth if all of its items are.
    pub(super) fn cover(&mut self, step: &str, in_depth: bool) {
        *self.coverage.entry(kind(step).into_owned()).or_insert(true) &= in_depth;
    }
}

struct CheckList<'a> {
    real: &'a State,
    played: &'a PlayedRun<'a>,
    survey: &'a mut Survey,
    /// The available agents, by region and by what a step wants of them.
    agents: BTreeMap<(String, String), Arc<[String]>>,
    /// The checks so far, so that equal items of a fan-out are reported once.
    seen: BTreeSet<(String, Arc<[String]>, Vec<Query>)>,
    /// The DNS names that the steps so far have changed.
    records: BTreeSet<String>,
    /// The size of the checks so far.
    bytes: usize,
}

impl CheckList<'_> {
    /// Remembers a child plan that moves data.
    fn add_child(&mut self, index: StepIndex) {
        let PlayedRun { state, run, .. } = *self.played;
        let members = &run.steps[index].members;
        let Some(first) = run.steps.get(members.start).filter(|_| !members.is_empty()) else { return };
        let version = scope::version(run, &state.plans, first.origin.frame);
        let params = self.played.scope(members.start).params;
        if first.origin.item.is_none()
            && (!version.plan.data.0.is_empty() || !version.changing.is_empty())
            && !self.played.is_finally()
            && self.played.ready_check(index) != Some(&ReadyCheck::Off)
            && params.values().all(|value| is_known(value))
        {
            self.survey
                .children_with_data
                .push(ChildWithData { plan: version.plan.name.clone(), params: params.clone() });
        }
    }

    /// `awaits_server`: an earlier step may start the server that this one connects to.
    fn add_step(&mut self, index: StepIndex, awaits_server: bool) {
        let played = self.played;
        let PlayedRun { state, run, .. } = *played;
        let (step, scope, name) = (played.step(index), played.scope(index), played.name(index));
        let mode = scope::mode_setting(run, index);
        let work = step.variant_in(mode, false).map_or(&step.work, |variant| &variant.work);
        let Some(region) = standing::region(run, &state.plans, index) else { return };
        let (of_template, mut params) = self.real.template_check(step).unwrap_or_default();
        params.extend(scope.params_of(step));
        let inner = CheckScope { params: &params, ..scope };
        let own = played.ready_check(index);
        let (check, check_scope) = if own.is_some() { (own, scope) } else { (of_template.as_ref(), inner) };
        let is_counted = !played.is_finally() && work.action != Action::Noop;
        if check == Some(&ReadyCheck::Off) || played.is_open_ended(index) {
            return if is_counted {
                self.survey.cover(&name, false)
            };
        }
        let agents = self.available_agents(&region, played.wanted_agents(index).as_ref());
        let is_absent = |query: &Query| {
            awaits_server && matches!(query.call, Call::Native { kind: Kind::Postgres | Kind::Http, .. })
        };
        let is_first = inspection::changed_record(work, inner).is_some_and(|name| self.records.insert(name));
        let mut queries = inspection::built_in_queries(work, inner, is_first);
        queries.retain(|query| !is_absent(query));

        if let Some(ReadyCheck::Ask(question)) = check {
            // The question of a step template is not part of the step.
            let lengths = known_lengths(check_scope.params, check_scope.item);
            self.bytes = self.bytes.saturating_add(size::of_texts(question.command.texts(), &lengths));
            if self.bytes > MAX_RUN_BYTES {
                return;
            }
            let timeout_ms = scope::duration_ms(run, &state.plans, index, question.timeout_ms);
            let query = inspection::ready_query(&question.command, timeout_ms, &region, check_scope);
            queries.extend(query.filter(|query| own.is_some() || !is_absent(query)));
        }
        if is_counted {
            self.survey.cover(&name, !agents.is_empty() && queries.iter().any(inspection::is_deep));
        }
        // A broken undo does not stop the recovery.
        let mut of_undo = step
            .undo
            .as_ref()
            .map(|undo| inspection::built_in_queries(undo, inner, false))
            .unwrap_or_default();
        of_undo.retain(|query| !is_absent(query) && !queries.contains(query));
        let undo = (!of_undo.is_empty()).then(|| StepCheck {
            step: format!("{name}/undo"),
            region: region.clone(),
            optional: true,
            is_guessed: false,
            is_read: false,
            agents: Arc::clone(&agents),
            queries: of_undo,
        });
        let optional =
            played.is_finally() || run.chain(index).any(|index| scope::is_optional(run, &state.plans, index));
        let is_guessed = self.survey.is_guessed(played, index);
        let is_read = optional && !played.is_finally() && run.chain(index).any(|index| played.is_read(index));
        for check in [StepCheck { step: name, region, optional, is_guessed, is_read, agents, queries }]
            .into_iter()
            .chain(undo)
        {
            let kind = kind(&check.step);
            if kind == check.step
                || self.seen.insert((kind.into_owned(), Arc::clone(&check.agents), check.queries.clone()))
            {
                self.bytes += check.queries.iter().map(|query| size::of(&query.environment)).sum::<usize>();
                self.survey.checks.push(check);
            }
        }
    }

    /// The agents that could get a step of this region. Warns of those that could, if they were not gone.
    fn available_agents(&mut self, region: &str, wanted: Option<&WantedAgents>) -> Arc<[String]> {
        let key = (region.to_owned(), wanted.map(ToString::to_string).unwrap_or_default());
        if let Some(agents) = self.agents.get(&key) {
            return Arc::clone(agents);
        }
        let Survey { lost, warnings, .. } = &mut *self.survey;
        let (available, gone): (Vec<_>, Vec<_>) =
            candidates(self.real, lost, region, wanted).partition(|agent| agent.live && !agent.is_drained());
        for agent in gone {
            let name = &agent.join.instance.agent;
            let warning = Problem {
                region: Some(agent.join.region.clone()),
                agent: Some(name.clone()),
                ..Problem::new(format!("agent {name} is not connected"), "baton agent list")
            };
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
        let agents: Arc<[String]> = available.iter().map(|agent| agent.join.instance.agent.clone()).collect();
        self.agents.insert(key, Arc::clone(&agents));
        agents
    }
}

impl State {
    /// The `ready` of the step's template, and the defaults of a built-in one, which may have gained parameters since the plan was registered.
    fn template_check(&self, step: &Step) -> Option<(Option<ReadyCheck>, BTreeMap<String, String>)> {
        let uses = step.uses.as_ref()?;
        if let Some(index) = (uses.version as usize).checked_sub(1) {
            return Some((
                self.templates.get(&uses.name)?.get(index)?.template.ready.0.clone(),
                BTreeMap::new(),
            ));
        }
        let (_, template) = baton_plan::builtin().find(&uses.name, None)?;
        let defaults = template.params.into_iter().filter_map(|param| Some((param.name, param.default?)));
        Some((template.ready.0, defaults.collect()))
    }
}

/// The agents that could get a step of this region if they were connected.
pub(super) fn candidates<'a>(
    state: &'a State,
    lost: &'a BTreeSet<String>,
    region: &'a str,
    wanted: Option<&'a WantedAgents>,
) -> impl Iterator<Item = &'a Agent> + Clone {
    state.agents.by_name.values().filter(move |agent| {
        let is_there = if lost.contains(region) {
            !lost.contains(&agent.join.region)
        } else {
            agent.join.region == region
        };
        is_there && !agent.drained && wanted.is_none_or(|wanted| wanted.fits(agent))
    })
}

/// Whether the step starts a server, or may open a tunnel to one.
fn starts_server(step: &Step) -> bool {
    step.lasts_ms.0.is_some() || step.uses.as_ref().is_some_and(|uses| uses.can_start_server())
}
