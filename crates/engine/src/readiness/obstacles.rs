//! Notes what stops a played run: its conditions, its questions, missing agents and failures. The engine decides all of them.

use std::collections::BTreeMap;

use baton_plan::plan::{Action, StepIndex};
use baton_plan::ready::ReadyCheck;

use crate::access::name_matching::is_among;
use crate::agents::wanted::WantedAgents;
use crate::command::Command;
use crate::effect::orders::Evaluation;
use crate::log::{AgentInstance, Choice, Join, RunStatus, Subject};
use crate::plans::kind::PlanKind;
use crate::readiness::checks::candidates;
use crate::readiness::played::PlayedRun;
use crate::readiness::scenario::Survey;
use crate::readiness::stage::request;
use crate::readiness_results::Problem;
use crate::run::forecast::kind;
use crate::run::reason::Reason;
use crate::run::scope::{self, OuterScope, RunScope};
use crate::run::state::Run;
use crate::run::step::{Status, StepState};
use crate::state::State;

/// The slots of an agent that stands in for a missing one.
const STAND_IN_SLOTS: u32 = 32;

impl StepState {
    /// Whether it waits for the answer to an objection of the guard, and not to a question of its plan.
    pub fn is_objected_to(&self) -> bool {
        let cause = self.reason.as_ref().map(|reason| reason.cause());
        cause.is_some_and(|cause| cause.is_warning() || matches!(*cause, Reason::Isolation(_)))
    }

    /// The answer with which the step begins in spite of the objection.
    pub fn consent(&self) -> Choice {
        if self.awaits_override() { Choice::Override } else { Choice::Approve }
    }
}

impl State {
    /// Whether the recovery of a run has succeeded, even if later steps have not.
    pub fn has_recovered(&self, run: &Run) -> bool {
        run.status == RunStatus::Succeeded
            || run.recovery_stop(&self.plans).is_some_and(|stop| run.steps[stop].status == Status::Succeeded)
    }

    fn answer_with_data(&self, mut evaluation: Evaluation) -> Command {
        let Evaluation { expression, facts, losses, .. } = &mut evaluation;
        let datasets =
            if expression.may_read(&["data"]) { expression.references().data } else { BTreeMap::new() };
        for (name, mut regions) in datasets {
            // A condition such as `data.orders[params.to]` names its copy through a parameter or an item.
            regions.extend(facts.params.values().map(|(_, value)| value).chain(&facts.item).cloned());
            facts.data.entry(name.clone()).or_default();
            for region in regions {
                let copy = self
                    .copy(&name, &region)
                    .map(|copy| copy.status(self.stamp.wall_ms).facts())
                    .unwrap_or_default();
                facts.data.entry(name.clone()).or_default().insert(region.clone(), copy);
                // In the played run, the home is fenced at once.
                losses.by_copy.extend(copy.loss_ms.map(|ms| ((name.clone(), region), ms)));
            }
        }
        evaluation.answer(self.rules())
    }

    /// Whether enough people could answer. Without certificates, anybody can claim any role.
    fn has_people(&self, plan: &str, roles: &[String], needed: u32) -> bool {
        let access = &self.access;
        if roles.is_empty() || access.grants.is_empty() && access.administrators.is_empty() {
            return true;
        }
        let fits = |role: &str| is_among(self.rules(), role, roles);
        let grants = access.grants.iter().filter(|grant| fits(&grant.role) && grant.covers(Some(plan)));
        let administrators = access.administrators.keys().filter(|_| fits("admin"));
        let holders =
            std::collections::BTreeSet::from_iter(grants.map(|grant| &grant.to).chain(administrators));
        holders.iter().any(|name| name.starts_with("group/")) || holders.len() >= needed as usize
    }
}

impl Survey {
    /// The answer to a condition of the played run, with the newest measurements in `real`. `None` if it depends on what only a
    /// real step can tell.
    pub fn evaluate(&mut self, real: &State, played: &State, evaluation: Evaluation) -> Option<Command> {
        let Evaluation { run, step, subject, expression, mut facts, losses } = evaluation;
        let run = played.runs.get(&run).filter(|run| run.number > real.started)?;
        let index =
            scope::find(run, &played.plans, &step).filter(|_| !matches!(subject, Subject::Success(_)))?;
        let played = PlayedRun::new(played, run);
        let scope = played.scope(index);
        // What is left out has no value, unless the rest of the condition decides.
        let count = facts.steps.len() + facts.params.len();
        let is_guessed = |name: &str| {
            let local = RunScope { run, plans: &played.state.plans, index }.local(name);
            expression.may_read(&["steps", name])
                && local.is_some_and(|other| self.is_guessed(&played, other))
        };
        facts.steps.retain(|name, _| !is_guessed(name));
        facts.steps.retain(|name, step| {
            step.status != Status::Succeeded.word() || !expression.may_read(&["steps", name, "outputs"])
        });
        facts
            .params
            .retain(|name, _| scope.params.get(name).is_none_or(|value| super::scope::is_known(value)));
        let lacks_item = facts.item.take_if(|item| scope.item != Some(item)).is_some();
        let is_complete = count == facts.steps.len() + facts.params.len() && !lacks_item;

        let is_about_loss = expression.may_read(&["objectives", "rpo"]);
        let evaluation =
            Evaluation { run: run.id.clone(), step: step.clone(), subject, expression, facts, losses };
        let answer = real.answer_with_data(evaluation.clone());
        if evaluation.expression.may_read(&["data"]) {
            self.measured.push((evaluation, answer.clone()));
        }
        let value = Some(answer)
            .filter(|answer| is_complete || !matches!(answer, Command::Evaluate { result: Err(_), .. }));
        if played.is_finally() || played.is_later(index) {
            return value;
        }
        if subject == Subject::Gate {
            self.cover(&played.name(index), value.is_some());
        }
        match (&value, subject) {
            (Some(_), _) => {}
            (None, Subject::When) => drop(self.guessed.insert(step)),
            (None, _) if is_about_loss && played.ready_check(index) != Some(&ReadyCheck::Off) => {
                let what = "only a run measures the loss that this gate compares with the objective; describe the data as a dataset";
                self.unchecked.push(played.problem(
                    index,
                    what.into(),
                    "baton plan explain Dataset.spec".into(),
                ));
            }
            (None, _) => self.note_wait(
                &played,
                index,
                "its gate reads outputs of steps, and asks a person unless it holds".into(),
            ),
        }
        value
    }

    /// Whether the run would go as it was played, in a state that [plays alike](State::plays_like). Time can end an obstacle.
    pub fn still_holds(&self, real: &State) -> bool {
        let is_same = |(evaluation, answer): &(Evaluation, Command)| {
            real.answer_with_data(evaluation.clone()) == *answer
        };
        self.problems.is_empty()
            && !self.is_passing
            && self.plans == real.plan_revisions(&self.scenario.plan)
            && self.measured.iter().all(is_same)
    }

    /// Notes the open questions of the played run: those that its plan intends, and the others.
    pub fn note_questions(&mut self, real: &State, played: &State, run: &Run) {
        let mut asking =
            run.open.iter().filter(|index| run.steps[**index].status == Status::AwaitingApproval).peekable();
        if asking.peek().is_none() {
            return;
        }
        let played = PlayedRun::new(played, run);
        for index in asking.copied() {
            let state = &run.steps[index];
            let (what, roles, people) = match &scope::work(run, &played.state.plans, index).action {
                Action::Approval(approval) if !state.is_objected_to() => {
                    ("approval", &approval.roles, approval.approvers)
                }
                Action::Manual(manual) if !state.is_objected_to() => ("manual work", &manual.roles, 1),
                // The activation shows the cause.
                _ if matches!(
                    state.reason.as_ref().map(|reason| reason.cause()).as_deref(),
                    Some(Reason::ServiceLimit(warning)) if warning.lacks_agent()
                ) =>
                {
                    continue;
                }
                _ => {
                    let what =
                        format!("it would wait for a person: {}", state.reason_text().unwrap_or_default());
                    let next = match state.reason.as_ref().map(|reason| reason.cause()).as_deref() {
                        Some(Reason::ServiceLimit(warning)) => {
                            format!("baton service show {}", warning.service)
                        }
                        Some(Reason::Isolation(_)) => "baton region list".to_owned(),
                        _ => played.show_command(index),
                    };
                    self.note_stop(&played, index, what, next);
                    continue;
                }
            };
            let who = if people == 1 { "a person".to_owned() } else { format!("{people} people") };
            let role = if roles.is_empty() {
                String::new()
            } else {
                format!(" with the role {}", roles.join(" or "))
            };
            self.note_wait(&played, index, format!("{what} by {who}{role}"));
            if !real.has_people(&run.plan, roles, people) {
                let what = format!(
                    "it needs {who}{role}, and {} that role",
                    if people == 1 { "nobody has" } else { "fewer have" }
                );
                self.note_stop(&played, index, what, "baton access list".into());
            }
        }
    }

    /// Notes the steps for which a run that cannot go on lacks an agent. Returns what a person would do about it, so that
    /// the rest of the plan is checked too.
    pub fn note_standstill(&mut self, played: &State, run: &Run) -> Vec<Command> {
        let played = PlayedRun::new(played, run);
        let lost = played.state.lost_for(run);
        let gone = lost.keys().cloned().collect();
        let (mut joins, mut stranded) = (BTreeMap::new(), Vec::new());
        for index in run.runnable.iter().map(|(_, index)| *index).filter(|index| !played.is_later(*index)) {
            let Some(region) = &run.steps[index].region else { continue };
            let scope = RunScope { run, plans: &played.state.plans, index };
            let fill =
                |text: &baton_plan::reference::Template| text.render(&OuterScope(&scope)).unwrap_or_default();
            let wanted = played.step(index).agents.0.as_deref().map(|choice| WantedAgents::new(choice, fill));
            let fitting = candidates(played.state, &gone, region, wanted.as_ref());
            if fitting.clone().any(|agent| agent.live && !agent.is_drained()) {
                continue;
            }
            if self.lost.contains(region) && !lost.contains_key(region) {
                stranded.push((index, region));
                continue;
            }
            let place = if lost.contains_key(region) {
                format!("outside of {region}")
            } else {
                format!("in {region}")
            };
            let kind = wanted.as_ref().map(|wanted| format!(" that {wanted}")).unwrap_or_default();
            let (what, next) =
                (format!("no agent{kind} is available {place}"), "baton agent list".to_owned());
            // An agent that was stopped and still has its lease is probably restarting, which must alarm nobody.
            if fitting.clone().any(|agent| agent.live) {
                self.unchecked.extend(
                    self.stopped.insert(played.name(index)).then(|| played.problem(index, what, next)),
                );
            } else if played.ready_check(index) != Some(&ReadyCheck::Off) && !played.is_open_ended(index) {
                self.note_stop(&played, index, what, next);
            }
            let join =
                stand_in(if lost.contains_key(region) { "elsewhere" } else { region }, wanted.as_ref());
            if played.state.agents.instance(&join.instance).is_none() {
                joins.insert(join.instance.agent.clone(), Command::JoinAgent(join));
            }
        }
        // The isolation that frees a step may have waited for one of these agents.
        if !joins.is_empty() {
            return joins.into_values().collect();
        }
        for (index, region) in &stranded {
            let what =
                format!("it would wait for an agent in {region} until a person declares that region lost");
            self.note_stop(&played, *index, what, played.show_command(*index));
        }
        let declare = |(_, region): &(StepIndex, &String)| Command::DeclareLost {
            request: request(&format!("lost-{region}")),
            region: (*region).clone(),
            reason: "assumed".into(),
        };
        stranded.first().map(declare).into_iter().collect()
    }

    /// Notes how the played run and its `finally` have ended, and lists the queries for their steps.
    pub fn note_end(&mut self, real: &State, played: &State, run: &Run) {
        let finally = played
            .runs
            .values()
            .filter(|other| other.number > run.number && other.kind() == PlanKind::Finally);
        let is_own = |other: &&Run| other.follows.get("id") == Some(&run.id);
        let main = PlayedRun::new(played, run);
        self.note_failures(&main);
        self.check_hosts(real, &main);
        if !played.has_recovered(run) && self.stopped.is_empty() {
            let what = format!(
                "it would not succeed: {}",
                played.why(run).unwrap_or_else(|| run.status.word().into())
            );
            self.problems.push(Problem::new(what, format!("baton plan simulate {}{}", run.plan, self.flags)));
        } else if played.has_recovered(run) {
            self.check_serving(played);
        }
        let has_started_server = self.list_checks(real, &main, false);
        for other in finally.map(|other| &**other).filter(is_own) {
            let finally = PlayedRun::new(played, other);
            self.note_failures(&finally);
            self.list_checks(real, &finally, has_started_server);
        }
    }

    fn note_failures(&mut self, played: &PlayedRun<'_>) {
        let PlayedRun { state, run, .. } = *played;
        for (index, step) in run.steps.iter().enumerate().filter(|(_, step)| step.members.is_empty()) {
            let is_blocked = || !run.status.has_ended() && step.unmet == 0 && step.reason.is_some();
            let verb = match step.status {
                Status::Failed => "fail",
                Status::InDoubt => "be in doubt",
                Status::Waiting if is_blocked() => "not begin",
                _ => continue,
            };
            let is_optional = run.chain(index).any(|index| scope::is_optional(run, &state.plans, index));
            let what = match step
                .region
                .as_ref()
                .filter(|region| self.lost.contains(*region) && step.attempts.is_empty())
            {
                Some(_) if is_optional && step.status == Status::Failed => continue,
                Some(region) if step.status == Status::Failed => {
                    format!("it can only run in {region}, which would be lost")
                }
                _ => format!("it would {verb}: {}", state.reason(run, index).unwrap_or_default()),
            };
            let next = if played.step(index).draws.is_empty() {
                played.show_command(index)
            } else {
                "baton resource list".into()
            };
            if is_optional && step.status == Status::Failed && !played.is_later(index) {
                self.warnings.push(played.problem(index, what, next));
            } else {
                self.note_stop(played, index, what, next);
            }
        }
    }

    fn note_wait(&mut self, played: &PlayedRun<'_>, index: StepIndex, what: String) {
        let step = Some(kind(&played.name(index)).into_owned());
        let wait = Problem { step, ..played.problem(index, what, played.show_command(index)) };
        if !played.is_later(index) && !self.waits.contains(&wait) {
            self.waits.push(wait);
        }
    }

    /// Notes the first obstacle at a step, or at one of its items.
    fn note_stop(&mut self, played: &PlayedRun<'_>, index: StepIndex, what: String, next: String) {
        if played.is_later(index) || !self.stopped.insert(kind(&played.name(index)).into_owned()) {
            return;
        }
        let problem = played.problem(index, what, next);
        if played.is_finally() || played.state.has_recovered(played.run) {
            self.warnings.push(problem);
        } else if played.is_open_ended(index) {
            let what = "it depends on a value that only a run has, so the run could not be followed further"
                .to_owned();
            self.unchecked.push(Problem { what, ..problem });
        } else if self.is_guessed(played, index) {
            self.unchecked.push(problem.if_reached());
        } else {
            self.problems.push(problem);
        }
    }

    /// Whether the real run may leave the step out.
    pub(super) fn is_guessed(&self, played: &PlayedRun<'_>, index: StepIndex) -> bool {
        let PlayedRun { state, run, .. } = *played;
        !self.guessed.is_empty()
            && run.chain(index).any(|index| self.guessed.contains(&scope::name(run, &state.plans, index)))
    }
}

/// An agent for steps that have none.
fn stand_in(region: &str, wanted: Option<&WantedAgents>) -> Join {
    let agent = format!("stand-in in {region} that {}", wanted.map_or("exists".into(), ToString::to_string));
    let (agent, labels) = match wanted {
        Some(WantedAgents::Name(name)) => (name.clone(), BTreeMap::new()),
        Some(WantedAgents::Labels(labels)) => (agent, labels.clone()),
        None => (agent, BTreeMap::new()),
    };
    let (host, boot) = (agent.clone(), agent.clone());
    let instance = AgentInstance { agent, incarnation: "stand-in".into() };
    Join { instance, region: region.to_owned(), host, boot, slots: STAND_IN_SLOTS, labels }
}
