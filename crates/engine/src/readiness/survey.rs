//! Follows a plan through its fan-outs, child plans, undos and `finally`, and finds the agents that could get each step.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::automation;
use baton_plan::graph::Graph;
use baton_plan::native::Kind;
use baton_plan::params::is_region;
use baton_plan::plan::{Action, Child, Items, ParamKind, Plan, Setting, Step, Work};
use baton_plan::ready::{NO_REGION, ReadyCheck};
use baton_plan::shell::quoted;
use baton_plan::size::{MAX_RUN_BYTES, known_lengths};
use baton_plan::{params, since, size};

use crate::access::name_matching;
use crate::agents::state::Agent;
use crate::agents::wanted::WantedAgents;
use crate::effect::orders::Call;
use crate::effect::query::Query;
use crate::guard::automations::Misfit;
use crate::log::Rejection;
use crate::plans::size_limits::{SizeLimits, check_start};
use crate::readiness::inspection;
use crate::readiness::scenario::{Scenario, StepCheck, Survey, param_flags};
use crate::readiness::scope::{CheckScope, UNKNOWN, is_known};
use crate::readiness::services::Moves;
use crate::readiness::state::{ChildWithData, Problem};
use crate::run::forecast::kind;
use crate::run::schedule::group::{MAX_DEPTH, MAX_NODES};
use crate::services::steps::Change;
use crate::state::State;

impl State {
    /// Prepares the check of a scenario.
    ///
    /// # Errors
    /// If there is no such plan, or a value of the scenario is invalid.
    pub fn survey(&self, scenario: &Scenario) -> Result<Survey, Rejection> {
        let mut survey = self.begin_survey(scenario)?;
        let Some(params) = survey.params.clone().filter(|_| survey.obstacle().is_none()) else {
            return Ok(survey);
        };
        let version = Arc::clone(&survey.version);
        if let Err(what) = check_start(&version.plan, &params) {
            survey.problems.push(Problem::new(what, format!("baton plan show {}", version.plan.name)));
            return Ok(survey);
        }
        let scope = CheckScope { plan: &version.plan.name, params: &params, item: None };
        for name in version.plan.locks.iter().filter_map(|lock| scope.render_if_known(lock)) {
            let held = self.locks.holder(self.rules(), &name);
            let problem =
                held.map(|lock| Problem::new(lock.text(&name), format!("baton run show {}", lock.owner.run)));
            survey.problems.extend(problem);
        }
        for Misfit { kind, what, next, .. } in self.misfits(&version.plan.name) {
            let list =
                if kind == automation::Kind::Trigger { &mut survey.problems } else { &mut survey.warnings };
            list.push(Problem::new(what, next));
        }
        let (agents, seen, moves) = Default::default();
        let mut walk = Walk { state: self, survey, agents, seen, moves, nodes: 0, bytes: 0 };
        walk.visit_plan(&version.plan, scope, &Parent::default());
        walk.survey.check_limits(self, &walk.moves);
        Ok(walk.survey)
    }

    /// The parameters and the lost regions of a scenario, without anything about its steps.
    ///
    /// # Errors
    /// As for [`State::survey`].
    pub fn begin_survey(&self, scenario: &Scenario) -> Result<Survey, Rejection> {
        let name = &scenario.plan;
        let version = self.newest_version(name);
        let missing =
            || Rejection::NotFound(format!("there is no plan `{name}`; `baton plan list` shows them"));
        let version = Arc::clone(version.ok_or_else(missing)?);
        let plan = &version.plan;
        let mut given = plan.ready.0.as_ref().map(|ready| ready.params.clone()).unwrap_or_default();
        given.extend(scenario.params.clone());
        if !scenario.params.is_empty() {
            plan.known_params(&given).map_err(|problems| Rejection::Invalid(problems.join("\n")))?;
        }
        let mut unchecked = Vec::new();
        if !self.rules().checks_readiness() {
            let what =
                format!("checks need cluster version {}: upgrade all coordinators first", since::READINESS);
            unchecked.push(Problem::new(what, "baton cluster upgrade finalize"));
        }
        let lost = scenario.if_lost.as_deref().filter(|region| *region != NO_REGION);
        let completed = self.with_service_params(plan, &given, lost);
        let unregistered =
            self.require_services(plan).err().map(|why| Problem::new(why.to_string(), "baton service list"));
        let params = plan.resolve_params(&completed, self.rules().version());
        if let (Err(problems), None) = (&params, &unregistered) {
            unchecked.push(Problem::new(problems.join("; "), format!("baton plan show {name}")));
        }
        let params = params.ok();
        let if_lost = scenario.if_lost.clone().or_else(|| self.assumed_loss(plan, params.as_ref()?));
        let if_lost = if_lost.filter(|region| region != NO_REGION);
        Ok(Survey {
            scenario: scenario.clone(),
            children: BTreeMap::new(),
            lost: self.lost.keys().cloned().chain(if_lost.clone()).collect(),
            slots: BTreeMap::new(),
            service_defaults: self.service_defaults(plan, lost),
            services: self.service_revisions(plan),
            flags: param_flags(if lost.is_some() { &completed } else { &given }),
            children_with_data: Vec::new(),
            checks: Vec::new(),
            problems: Vec::from_iter(unregistered),
            stranded: Vec::new(),
            warnings: Vec::new(),
            version: Arc::clone(&version),
            params,
            if_lost,
            unchecked,
        })
    }

    /// The region whose loss a plan is written for.
    fn assumed_loss(&self, plan: &Plan, params: &BTreeMap<String, String>) -> Option<String> {
        if let Some(region) = plan.ready.0.as_ref().and_then(|ready| ready.if_lost.clone()) {
            return Some(region);
        }
        let scope = CheckScope { plan: &plan.name, params, item: None };
        let isolated = plan.steps.iter().find_map(|step| scope.render_if_known(step.isolates.0.as_deref()?));
        let is_typed =
            plan.params.iter().any(|param| param.name == "from" && param.kind == ParamKind::Region);
        let from = params.get("from").filter(|from| is_typed || self.served().any(|region| region == *from));
        let home = || plan.data.0.iter().find_map(|data| Some(self.dataset(&data.name)?.1.home.clone()));
        isolated.or_else(|| from.cloned()).or_else(home)
    }

    /// The `ready` of the step's template.
    fn template_check(&self, step: &Step) -> Option<ReadyCheck> {
        let uses = step.uses.as_ref()?;
        match uses.version {
            0 => baton_plan::builtin().find(&uses.name, None)?.1.ready.0,
            version => self.templates.get(&uses.name)?.get(version as usize - 1)?.template.ready.0.clone(),
        }
    }
}

/// The step that carries out a child plan.
#[derive(Default)]
struct Parent {
    /// Its name with a slash, or nothing for the plan itself.
    prefix: String,
    depth: usize,
    optional: bool,
    awaits_server: bool,
    /// It is in `finally`, which follows the recovery.
    is_finally: bool,
}

/// One step, or one item of a fan-out.
struct Node<'a> {
    name: String,
    plan: &'a Plan,
    step: &'a Step,
    work: &'a Work,
    optional: bool,
    /// An earlier step may start the server that this one connects to.
    awaits_server: bool,
    scope: CheckScope<'a>,
}

impl Node<'_> {
    fn problem(&self, region: Option<&str>, what: String, next: String) -> Problem {
        Problem { step: Some(self.name.clone()), region: region.map(str::to_owned), agent: None, what, next }
    }
}

struct Walk<'a> {
    state: &'a State,
    survey: Survey,
    /// The available agents, by region and by what a step wants of them.
    agents: BTreeMap<(String, String), Arc<[String]>>,
    /// The checks so far, so that equal items of a fan-out are reported once.
    seen: BTreeSet<(String, Arc<[String]>, Vec<Query>)>,
    moves: Moves,
    nodes: usize,
    /// The size of the steps and the checks so far.
    bytes: usize,
}

impl Walk<'_> {
    fn visit_plan(&mut self, plan: &Plan, scope: CheckScope<'_>, parent: &Parent) {
        let silent = Vec::from_iter(self.survey.lost.iter().cloned()).join(",");
        // Steps after the end of the recovery often wait for the lost region.
        let is_later = steps_after(plan, |index| parent.depth == 0 && plan.recovery.stop() == Some(index));
        let is_after_start = steps_after(plan, |index| starts_server(&plan.steps[index]));
        for (index, step) in plan.steps.iter().enumerate() {
            let awaits_server = parent.awaits_server || is_after_start[index];
            if is_later[index]
                || !step.runs_in(Setting::Ungraceful, false)
                || step.when.as_ref().is_some_and(|when| scope.rules_out(when, plan, &silent))
            {
                continue;
            }
            let variant = step.variant_in(Setting::Ungraceful, false);
            if variant.is_some_and(|variant| variant.work.action == Action::Noop) {
                continue;
            }
            let work = variant.map_or(&step.work, |variant| &variant.work);
            let optional = parent.optional || variant.map_or(step.optional, |variant| variant.optional);
            let name = format!("{}{}", parent.prefix, step.name);
            if !self.count_step(&name, step, false, scope) {
                continue;
            }
            let Some(each) = &step.for_each else {
                self.visit_node(&Node { name, plan, step, work, optional, awaits_server, scope }, parent);
                continue;
            };
            for item in self.items(&each.items, scope) {
                let scope = CheckScope { item: Some(&item), ..scope };
                if self.count_step(&name, step, true, scope)
                    && !each.when.0.as_ref().is_some_and(|when| scope.rules_out(when, plan, &silent))
                {
                    let name = if is_known(&item) { format!("{name}[{item}]") } else { name.clone() };
                    self.visit_node(&Node { name, plan, step, work, optional, awaits_server, scope }, parent);
                }
            }
        }
        if let Some(finally) = &plan.finally.0 {
            let prefix = format!("{}finally/", parent.prefix);
            let awaits_server = parent.awaits_server || plan.steps.iter().any(starts_server);
            self.visit_plan(
                finally,
                scope,
                &Parent { prefix, optional: true, awaits_server, is_finally: true, ..*parent },
            );
        }
    }

    /// Counts a step. False if it is too large, or the check has become so.
    fn count_step(&mut self, name: &str, step: &Step, is_item: bool, scope: CheckScope<'_>) -> bool {
        if self.bytes > MAX_RUN_BYTES {
            return false;
        }
        match SizeLimits::NEWEST.check_step(step, is_item, &known_lengths(scope.params, scope.item)) {
            Ok(bytes) => self.count(bytes, scope),
            Err(what) => {
                let problem = Problem::new(what, format!("baton plan show {}", scope.plan));
                self.survey.problems.push(Problem { step: Some(name.to_owned()), ..problem });
                self.bytes = usize::MAX;
                false
            }
        }
    }

    /// Counts so many bytes. False if the check has become too large.
    fn count(&mut self, bytes: usize, scope: CheckScope<'_>) -> bool {
        let before = self.bytes;
        self.bytes = before.saturating_add(bytes);
        if before <= MAX_RUN_BYTES && self.bytes > MAX_RUN_BYTES {
            let most = size::format(MAX_RUN_BYTES);
            let what =
                format!("its steps and their checks come to more than {most}, so the rest was not checked");
            self.survey.unchecked.push(Problem::new(what, format!("baton plan show {}", scope.plan)));
        }
        self.bytes <= MAX_RUN_BYTES
    }

    /// The items of a fan-out. A list that only a run has counts as one unknown item.
    fn items(&self, items: &Items, scope: CheckScope<'_>) -> Vec<String> {
        match items {
            _ if self.nodes > MAX_NODES => Vec::new(),
            Items::List(items) => items.iter().map(|item| scope.render(item)).collect(),
            Items::Text(text) => {
                let text = scope.render_if_known(text);
                let items = text.and_then(|text| params::items(&text, self.state.rules().version()).ok());
                items.unwrap_or_else(|| vec![UNKNOWN.to_owned()])
            }
        }
    }

    fn visit_node(&mut self, node: &Node<'_>, parent: &Parent) {
        self.nodes += 1;
        if self.nodes > MAX_NODES {
            if self.nodes == MAX_NODES + 1 {
                let what = format!("the run would have more than {MAX_NODES} steps, which is the most");
                self.survey.problems.push(Problem::new(what, format!("baton plan show {}", node.scope.plan)));
            }
            return;
        }
        self.check_resources(node);
        if !parent.is_finally {
            self.note_moves(node);
        }
        match &node.work.action {
            Action::Child(child) => self.visit_child(node, child, parent),
            Action::Command(_) | Action::Noop | Action::WaitUntil { .. } | Action::WaitStable { .. } => {
                let region = node.step.region.as_ref().and_then(|region| node.scope.render_if_known(region));
                if let Some(region) = region {
                    self.visit_agent_step(node, &name_matching::normalize(&region));
                }
            }
            _ => {}
        }
    }

    fn visit_child(&mut self, node: &Node<'_>, child: &Child, parent: &Parent) {
        let name = &child.plan;
        let show = format!("baton plan show {}", node.plan.name);
        let version = self.state.newest_version(name);
        let Some(version) = version.filter(|_| parent.depth + 1 < MAX_DEPTH) else {
            let problem = match version {
                None => {
                    node.problem(None, format!("plan `{name}` is not registered"), "baton plan list".into())
                }
                Some(_) => node.problem(
                    None,
                    format!("plans carry out one another without end, or deeper than {MAX_DEPTH}"),
                    show,
                ),
            };
            // Even an optional step keeps its run from starting.
            return if parent.is_finally { &mut self.survey.warnings } else { &mut self.survey.problems }
                .push(problem);
        };
        self.survey.children.insert(name.clone(), Arc::clone(version));
        let given = child.params.iter().map(|(name, value)| (name.clone(), node.scope.render(value)));
        let (known, unknown): (BTreeMap<_, _>, BTreeMap<_, _>) =
            given.partition(|(_, value)| is_known(value));
        let known = version.plan.with_service_defaults(&known, &self.survey.service_defaults);
        let params = if unknown.is_empty() {
            version.plan.resolve_params(&known, self.state.rules().version())
        } else {
            // A rule or a default may depend on a value that is not known, so an error proves nothing.
            Ok(version.plan.known_params(&known).unwrap_or(known).into_iter().chain(unknown).collect())
        };
        let params = match params {
            Ok(params) => params,
            Err(problems) => return self.add(node, node.problem(None, problems.join("; "), show)),
        };
        if self.count(size::of(&params), node.scope) && node.step.ready.0.as_deref() != Some(&ReadyCheck::Off)
        {
            let moves_something = !version.plan.data.0.is_empty() || !version.changing.is_empty();
            if !parent.is_finally && moves_something && params.values().all(|value| is_known(value)) {
                let child = ChildWithData { plan: name.clone(), params: params.clone() };
                self.survey.children_with_data.push(child);
            }
            let parent = Parent {
                prefix: format!("{}/", node.name),
                depth: parent.depth + 1,
                optional: node.optional,
                awaits_server: node.awaits_server,
                is_finally: parent.is_finally,
            };
            self.visit_plan(&version.plan, CheckScope { params: &params, item: None, ..node.scope }, &parent);
        }
    }

    fn note_moves(&mut self, node: &Node<'_>) {
        let Node { step, scope, .. } = *node;
        let region = |text| scope.render_if_known(text).map(|region| name_matching::normalize(&region));
        self.moves.isolated.extend(step.isolates.0.as_deref().and_then(region));
        for change in &step.service_changes.0 {
            let Some(region) = region(&change.region) else { continue };
            match self.state.require_side(&change.service, &region) {
                Ok(()) => self.moves.changes.push(Change {
                    service: change.service.clone(),
                    region,
                    activates: change.activates,
                }),
                // Even an optional step keeps its run from starting.
                Err(why) => self.survey.problems.push(node.problem(
                    Some(&region),
                    why.to_string(),
                    "baton service list".into(),
                )),
            }
        }
    }

    fn check_resources(&mut self, node: &Node<'_>) {
        for draw in &node.step.draws {
            let resource = &draw.resource;
            let units = node.plan.number(draw.units, 0, node.scope.params);
            let capacity = self.state.resources.by_name.get(resource).and_then(|resource| resource.set);
            if let Some(capacity) = capacity.filter(|capacity| *capacity < units) {
                let what = format!("it draws {units} of `{resource}`, whose capacity was set to {capacity}");
                let next = format!("baton resource set {} default --reason readiness", quoted(resource));
                self.add(node, node.problem(None, what, next));
            }
        }
    }

    fn visit_agent_step(&mut self, node: &Node<'_>, region: &str) {
        let Node { step, scope, .. } = *node;
        if !is_region(region) {
            let what = format!("`{region}` is not the name of a region");
            return self.add(node, node.problem(None, what, "baton region list".into()));
        }
        let is_lost = self.survey.lost.contains(region);
        if is_lost && step.only_stops.0 {
            return;
        }
        if is_lost && !step.elsewhere {
            if !node.optional {
                let what = format!("it can only run in {region}, which would be lost");
                let next = format!("baton plan show {}", node.plan.name);
                self.survey.stranded.push(node.problem(Some(region), what, next));
            }
            return;
        }
        let params = scope.params_of(step);
        let inner = CheckScope { params: &params, ..scope };
        let (check, check_scope) = match step.ready.0.as_deref() {
            Some(check) => (Some(check.clone()), scope),
            None => (self.state.template_check(step), inner),
        };
        let wanted =
            step.agents.0.as_deref().map(|choice| WantedAgents::new(choice, |text| scope.render(text)));
        if check == Some(ReadyCheck::Off)
            || wanted.as_ref().is_some_and(|wanted| !is_known(&wanted.to_string()))
        {
            return;
        }
        let agents = self.available_agents(region, wanted.as_ref());
        if agents.is_empty() {
            let place = if is_lost { format!("outside of {region}") } else { format!("in {region}") };
            let kind = wanted.as_ref().map(|wanted| format!(" that {wanted}")).unwrap_or_default();
            let what = format!("no agent{kind} is available {place}");
            let problem = node.problem(Some(region), what, "baton agent list".into());
            // An agent that was stopped and still has its lease is probably restarting, which must alarm nobody.
            let is_restarting = |agent: &Agent| {
                agent.live
                    && agent.stopped_ms.is_some()
                    && wanted.as_ref().is_none_or(|wanted| wanted.fits(agent))
            };
            if !node.optional && candidates(self.state, &self.survey.lost, region).any(is_restarting) {
                return self.survey.unchecked.push(problem);
            }
            return self.add(node, problem);
        }
        let is_absent = |query: &Query| {
            node.awaits_server && matches!(query.call, Call::Native { kind: Kind::Postgres | Kind::Http, .. })
        };
        let mut queries = inspection::built_in_queries(node.work, inner);
        queries.retain(|query| !is_absent(query));
        if let Some(ReadyCheck::Ask(question)) = check {
            // The question of a step template is not part of the step.
            let lengths = known_lengths(check_scope.params, check_scope.item);
            if !self.count(size::of_texts(question.command.texts(), &lengths), scope) {
                return;
            }
            let timeout_ms = node.plan.duration_ms(question.timeout_ms, scope.params);
            let own = inspection::ready_query(&question.command, timeout_ms, region, check_scope);
            queries.extend(own.filter(|query| step.ready.0.is_some() || !is_absent(query)));
        }
        // A broken undo does not stop the recovery.
        let mut of_undo =
            step.undo.as_ref().map(|undo| inspection::built_in_queries(undo, inner)).unwrap_or_default();
        of_undo.retain(|query| !is_absent(query) && !queries.contains(query));
        let check = StepCheck {
            step: node.name.clone(),
            region: region.to_owned(),
            optional: node.optional,
            agents,
            queries,
        };
        let undo = StepCheck {
            step: format!("{}/undo", node.name),
            optional: true,
            queries: of_undo,
            ..check.clone()
        };
        self.add_check(check, scope);
        if !undo.queries.is_empty() {
            self.add_check(undo, scope);
        }
    }

    fn add_check(&mut self, check: StepCheck, scope: CheckScope<'_>) {
        let kind = kind(&check.step);
        if kind == check.step
            || self.seen.insert((kind.into_owned(), Arc::clone(&check.agents), check.queries.clone()))
        {
            self.count(check.queries.iter().map(|query| size::of(&query.environment)).sum(), scope);
            self.survey.checks.push(check);
        }
    }

    /// The agents that could get a step of this region. Warns of those that could, if they were not gone.
    fn available_agents(&mut self, region: &str, wanted: Option<&WantedAgents>) -> Arc<[String]> {
        let key = (region.to_owned(), wanted.map(ToString::to_string).unwrap_or_default());
        if let Some(agents) = self.agents.get(&key) {
            return Arc::clone(agents);
        }
        let Survey { lost, slots, warnings, .. } = &mut self.survey;
        let there = candidates(self.state, lost, region);
        let is_available = |agent: &&Agent| agent.live && !agent.is_drained();
        let total =
            there.clone().filter(is_available).fold(0_u32, |sum, agent| sum.saturating_add(agent.join.slots));
        slots.insert(region.to_owned(), total);
        let fitting = there.filter(|agent| wanted.is_none_or(|wanted| wanted.fits(agent)));
        let (available, gone): (Vec<_>, Vec<_>) = fitting.partition(is_available);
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

    fn add(&mut self, node: &Node<'_>, problem: Problem) {
        if node.optional { &mut self.survey.warnings } else { &mut self.survey.problems }.push(problem);
    }
}

/// The agents that could get a step of this region if they were available.
fn candidates<'a>(
    state: &'a State,
    lost: &'a BTreeSet<String>,
    region: &'a str,
) -> impl Iterator<Item = &'a Agent> + Clone {
    let is_there = move |agent: &&Agent| {
        if lost.contains(region) { !lost.contains(&agent.join.region) } else { agent.join.region == region }
    };
    state.agents.by_name.values().filter(is_there).filter(|agent| !agent.drained)
}

/// For each step, whether it needs one of the chosen steps, directly or through others.
fn steps_after(plan: &Plan, is_chosen: impl Fn(usize) -> bool) -> Vec<bool> {
    let mut is_after = vec![false; plan.steps.len()];
    for index in Graph::of(plan).order() {
        is_after[*index] = plan.steps[*index].needs.iter().any(|need| is_chosen(*need) || is_after[*need]);
    }
    is_after
}

/// Whether the step starts a server, or may open a tunnel to one.
fn starts_server(step: &Step) -> bool {
    const TEMPLATES: [&str; 4] =
        ["aws-backup-restore", "pgbackrest-restore", "postgres-start-standby", "terraform-apply"];
    step.lasts_ms.0.is_some()
        || step.uses.as_ref().is_some_and(|uses| TEMPLATES.contains(&uses.name.as_str()))
}
