//! Describes a step that waits for a person: what is known, and what each possible decision would do.

use baton_plan::plan::{Action, Approval, Manual, OnFailure, StepIndex, Work};
use baton_plan::shell::quoted;

use crate::apply::decide::bypass::bypassed_approvals;
use crate::locks::format_age;
use crate::log::Resolution::{Failed, Retry, Succeeded};
use crate::log::{Choice, Decision, Direction, Event, ProbeAnswer, RunStatus, Stamp};
use crate::query::regions::Standing;
use crate::run::reason::Reason;
use crate::run::state::{Heading, Run};
use crate::run::step::{Status, StepState};
use crate::run::{isolating, scope, standing};
use crate::schedule::availability::Availability;
use crate::schedule::doubt::must_probe_first;
use crate::state::State;

/// Placeholder for the reason, quoted because a reason contains blanks.
const REASON: &str = r#"--reason "…""#;

/// A step that waits for a person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Prompt {
    /// What is known.
    pub known: String,
    /// The possible decisions.
    pub choices: Vec<ChoiceText>,
    /// What can happen if the run goes on without the step.
    pub danger: Option<Danger>,
    /// The number of the question. It changes when something happens to the step.
    pub question: Option<u64>,
}

/// A region that may still act, although the run would go on as if it could not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Danger {
    /// The region that the step should have isolated.
    pub region: String,
    /// What can happen, for people.
    pub text: String,
}

/// One possible decision.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChoiceText {
    /// The decision; `None` if the command does something else, such as listing agents.
    pub decision: Option<Decision>,
    /// The command to type.
    pub command: String,
    /// What it does.
    pub effect: String,
}

impl State {
    /// What is known about a step that waits for a person, and the possible decisions; `None` if it waits for nobody.
    pub fn prompt(&self, run: &Run, index: StepIndex, now_ms: u64) -> Option<Prompt> {
        let name = scope::name(run, &self.plans, index);
        let advisor = StepAdvisor { state: self, run, index, name, now_ms };
        let step = &run.steps[index];
        let reason = step.reason_text().unwrap_or_default();
        let (known, choices) = match step.status {
            Status::InDoubt => (
                format!(
                    "{reason}. {}{}",
                    advisor.describe_attempt(),
                    advisor.describe_probe().unwrap_or_default()
                ),
                advisor.in_doubt_choices(),
            ),
            Status::UndoFailed if run.undoing.contains(&index) => {
                (format!("its undo failed: {reason}"), advisor.undo_failed_choices())
            }
            Status::AwaitingApproval => advisor.describe_question(reason),
            // A child plan that has ended is decided as a whole.
            Status::Failed if run.status == RunStatus::Paused && !step.done && !run.frame(index).ended => {
                (format!("it failed: {reason}"), advisor.failed_choices())
            }
            _ => return None,
        };
        let question = (self.rules().numbers_questions()).then(|| run.question(&advisor.name));
        let question = question.flatten().map(|entry| entry.sequence);
        Some(Prompt { known: known.trim().to_owned(), choices, danger: advisor.danger(), question })
    }

    /// Whether a retry could repeat the effect of a failed step or undo, because no probe is asked first.
    pub fn retry_may_repeat(&self, run: &Run, index: StepIndex) -> bool {
        let is_retried = match run.steps[index].status {
            Status::Failed | Status::Canceled => !run.went_past(index),
            Status::UndoFailed => run.undoing.contains(&index),
            _ => false,
        };
        is_retried
            && (run.status == RunStatus::Failed || !run.status.has_ended())
            && !run.is_replaced(index)
            && run.may_repeat_unprobed(&self.plans, index)
    }

    /// The roles that the approval of a step asks for.
    pub fn approvers(&self, run: &Run, index: StepIndex) -> Vec<String> {
        match &scope::work(run, &self.plans, index).action {
            Action::Approval(approval) => approval.roles.clone(),
            _ => Vec::new(),
        }
    }
}

/// Builds the description of one step, and its possible decisions.
struct StepAdvisor<'a> {
    state: &'a State,
    run: &'a Run,
    index: StepIndex,
    name: String,
    now_ms: u64,
}

impl StepAdvisor<'_> {
    fn step(&self) -> &StepState {
        &self.run.steps[self.index]
    }

    fn work(&self) -> &Work {
        scope::work(self.run, &self.state.plans, self.index)
    }

    fn choice(&self, choice: Choice, effect: impl Into<String>) -> ChoiceText {
        let (verb, flags) = match choice {
            Choice::Finish => ("done", r#"--evidence "…""#.to_owned()),
            Choice::Override | Choice::Skip => (choice.word(), REASON.to_owned()),
            Choice::Resolve(Succeeded) => ("resolve", format!("--as succeeded {REASON}")),
            Choice::Resolve(Failed) => ("resolve", format!("--as failed {REASON}")),
            Choice::Resolve(Retry) => ("resolve", format!("--as retry {REASON}")),
            _ => (choice.word(), String::new()),
        };
        let role = self.role_flag(choice);
        let command = format!("baton run {verb} {} {}{role} {flags}", self.run.id, quoted(&self.name));
        let decision = Some(Decision::Step { step: self.name.clone(), choice });
        ChoiceText { decision, ..Self::other(command.trim_end().to_owned(), effect) }
    }

    /// Claims the first of the roles that an answer takes. A cluster with certificates ignores the claim.
    fn role_flag(&self, choice: Choice) -> String {
        match (choice, &self.work().action) {
            (
                Choice::Approve | Choice::Decline | Choice::Finish,
                Action::Approval(Approval { roles, .. }) | Action::Manual(Manual { roles, .. }),
            ) => roles.first().map_or_else(String::new, |role| format!(" --role {}", quoted(role))),
            _ => String::new(),
        }
    }

    fn about_run(&self, decision: Decision, verb: &str, effect: &str) -> ChoiceText {
        let command = format!("baton run {verb} {}", self.run.id);
        ChoiceText { decision: Some(decision), command, effect: effect.into() }
    }

    fn other(command: String, effect: impl Into<String>) -> ChoiceText {
        ChoiceText { decision: None, command, effect: effect.into() }
    }

    /// What can happen if the run continues without this step, or without its undo. A region that the plan can isolate is
    /// the old side: the steps that stop it protect those after them.
    fn danger(&self) -> Option<Danger> {
        let StepAdvisor { state, run, index, .. } = *self;
        let mut old_sides = isolating::isolated_regions(run, &state.plans);
        let region_of = |index: StepIndex| standing::region(run, &state.plans, index);
        let name_of = |index: StepIndex| scope::name(run, &state.plans, index);
        let needs_it = |next: &StepIndex| scope::needs(run, &state.plans, *next).any(|need| need == index);
        let next = run.steps_in(Status::Waiting).find(needs_it);
        let is_next = |next: StepIndex| format!("{} is next: ", name_of(next));
        let (region, unproven) = if self.step().direction == Direction::Undo {
            let elsewhere = old_sides.find(|region| region_of(index).as_ref() != Some(region))?;
            let is_there = |other: &&StepIndex| region_of(**other).as_ref() == Some(&elsewhere);
            let reopens = name_of(*run.undoing.iter().find(is_there)?);
            (elsewhere, format!("{} was undone. {reopens} is undone later: ", self.name))
        } else if let Some(region) = isolating::isolates(run, &state.plans, index) {
            (region, format!("it was isolated. {}", next.map(is_next).unwrap_or_default()))
        } else {
            let region = old_sides.find(|region| region_of(index).as_ref() == Some(region))?;
            (region, format!("{} took effect there. {}", self.name, is_next(next?)))
        };
        let fact = match state.standing(&region, run) {
            Standing::Answers if !run.drill => "answers",
            Standing::Silent if !run.drill => "is unreachable, but may still act",
            _ => return None,
        };
        let text = format!(
            "region {region} {fact}, and nothing proves that {unproven}two sides may be active at once"
        );
        Some(Danger { region, text })
    }

    /// Appends the danger of continuing without the step to the description of an effect.
    fn with_danger(&self, effect: &str) -> String {
        match self.danger() {
            Some(Danger { text, .. }) => format!("{effect}. BEWARE: {text}"),
            None => effect.to_owned(),
        }
    }

    /// Which agent had the attempt, whether it began, when the agent was last heard of, and whether it may still act.
    fn describe_attempt(&self) -> String {
        let Some(attempt) = self.step().attempt() else { return String::new() };
        let agent = &attempt.instance.agent;
        let ago = |ms: u64| format_age(self.state.rules(), self.now_ms.saturating_sub(ms));
        let began = match attempt.begun {
            Some(at) => format!("began {} ago", ago(at.stamp.time_ms)),
            None => "never began".into(),
        };
        let known = self.state.agents.by_name.get(agent);
        let heard = match known {
            Some(known) if known.join.instance != *attempt.instance => {
                "another agent or another journal has this name now".into()
            }
            Some(known) if known.live => "the agent is live".into(),
            Some(known) => format!("the agent has been unreachable for {}", ago(known.since_ms)),
            None => "the agent is not known any more".into(),
        };
        let ended = match (attempt.is_under_way(), attempt.gone) {
            (true, _) => "the attempt may still act",
            (false, true) => "the attempt can no longer act",
            (false, false) => "nothing proves that the attempt can no longer act",
        };
        format!("Attempt {} on {agent} {began}; {heard}; {ended}.", attempt.number)
    }

    /// Why the probe cannot tell. The target can still carry out the request of an attempt that has ended.
    fn describe_probe(&self) -> Option<String> {
        self.step().probing.as_ref().filter(|asked| asked.answer == Some(ProbeAnswer::Unknown))?;
        let reason = self.run.timeline.iter().rev().find_map(|entry| match &entry.event {
            Event::ProbeAnswered { step, reason, .. } if *step == self.name => Some(reason),
            _ => None,
        })?;
        (!reason.is_empty())
            .then(|| format!(" Its target may still be working on it. Its probe said: {reason}"))
    }

    /// The decisions for a step that took effect, but whose outputs are missing.
    fn missing_output_choices(&self) -> Vec<ChoiceText> {
        let failed = format!("it counts as failed, although it took effect: {}", self.failure_consequence());
        let again = "it is done once more, now: be sure that its effect may happen twice";
        vec![
            self.choice(Choice::Resolve(Succeeded), "the steps that need it go on without those outputs"),
            self.choice(Choice::Resolve(Failed), failed),
            self.choice(Choice::Resolve(Retry), again),
        ]
    }

    fn in_doubt_choices(&self) -> Vec<ChoiceText> {
        if self.step().lacks_outputs() {
            return self.missing_output_choices();
        }
        let (happened, not, again) = self.effects();
        let mut choices = vec![
            self.choice(Choice::Resolve(Succeeded), self.with_danger(&happened)),
            self.choice(Choice::Resolve(Failed), not),
        ];
        choices.extend(again.map(|again| self.choice(Choice::Resolve(Retry), again)));
        if self.can_ask() {
            choices.push(self.choice(Choice::Retry, "its probe is asked again; the step is not repeated unless the probe proves that it did not happen"));
        }
        choices.extend(self.region_choices());
        choices
    }

    /// Whether a live agent can ask the step's probe.
    fn can_ask(&self) -> bool {
        let region = self.step().region.as_deref().unwrap_or_default();
        let has_agent =
            |available: Availability<'_>| available.agent_for_step(self.index, region, 0).is_some();
        self.work().probe.is_some() && self.state.with_availability(self.run, has_agent)
    }

    /// What `resolve` does for `succeeded`, `failed` and `retry`.
    fn effects(&self) -> (String, String, Option<String>) {
        let acting = self.step().attempt().filter(|attempt| !attempt.gone);
        let beware = acting.filter(|_| !self.work().fenced).map_or_else(String::new, |attempt| {
            let agent = &attempt.instance.agent;
            let harm = if self.work().idempotent { "two attempts overlap" } else { "it happens twice" };
            format!("; first make sure that its process on {agent} has ended, or {harm}")
        });
        let now = if self.can_ask() && self.state.rules().probes_resolutions() {
            "now, unless its probe contradicts you"
        } else {
            "now"
        };
        let heading = self.run.frames[self.step().origin.frame].heading;
        match (self.step().direction, heading) {
            (Direction::Undo, _) => (
                "it was undone: its dependencies are undone next".into(),
                "it was not undone: the run stays stuck until it is retried or skipped".into(),
                Some(format!("it was not undone: the undo is attempted again, {now}{beware}")),
            ),
            (Direction::Do, Heading::Through) => (
                "it happened: the steps that need it go on".into(),
                format!("it did not happen, and is not attempted again: {}", self.failure_consequence()),
                Some(format!("it did not happen: it is attempted again, {now}{beware}")),
            ),
            (Direction::Do, Heading::Unwinding) => {
                let undo = scope::undo(self.run, &self.state.plans, self.index, self.state.rules()).is_some();
                let next = if undo { "it is undone next" } else { "it has no undo, its effect stays" };
                (format!("it happened: {next}"), "it did not happen: there is nothing to undo".into(), None)
            }
            (Direction::Do, _) => (
                "it happened: the run ends, its effect stays".into(),
                "it did not happen: the run ends".into(),
                None,
            ),
        }
    }

    /// What the plan does if the step fails.
    fn failure_consequence(&self) -> &'static str {
        if scope::is_optional(self.run, &self.state.plans, self.index) {
            return "it is optional, the run goes on without it";
        }
        if self.step().origin.item.is_some() {
            return "the other items go on";
        }
        match scope::step(self.run, &self.state.plans, self.index).on_failure {
            OnFailure::Stop => "no new step starts, running steps finish, and the run fails",
            OnFailure::Pause => "the run pauses until somebody retries, skips or resolves it",
            OnFailure::Continue => "the steps that need it never start, the others go on, and the run fails",
            OnFailure::Undo => "everything that was done is undone",
            OnFailure::UndoBranch => "its branch is undone, and the other steps go on",
        }
    }

    /// Whether a person can restore the region. An isolated one takes part again by itself.
    fn is_declared_lost(&self, region: &str) -> bool {
        self.state.standing(region, self.run) == Standing::DeclaredLost
    }

    /// The choices that concern the region where the step ran.
    fn region_choices(&self) -> Vec<ChoiceText> {
        let Some(attempt) = self.step().attempt() else { return Vec::new() };
        let mut choices = Vec::new();
        let is_silent = self.state.agents.instance(&attempt.instance).is_some_and(|known| !known.live);
        if is_silent && attempt.is_under_way() {
            let effect = format!(
                "shows whether {} is back: start it again where it was, with the data folder that it had; its \
                 journal tells how the attempt ended",
                attempt.instance.agent
            );
            choices.push(Self::other("baton agent list".into(), effect));
        }
        let region = self.step().region.as_deref().unwrap_or_default();
        let declare_lost = format!("baton region declare-lost {region} {REASON}");
        if self.is_declared_lost(region) {
            let effect = format!("agents of {region} take part again, if there are any");
            choices.push(Self::other(format!("baton region restore {region} {REASON}"), effect));
            if attempt.lapsed {
                let effect = "the declaration then also covers the agent that has become unreachable since";
                choices.push(Self::other(declare_lost, effect));
            }
        } else if !self.state.agents.has_live_in(region) {
            let shows = format!(
                "shows whether {region} has an agent again: start one there, which can ask probes, and repeat idempotent \
                 steps"
            );
            let declares = format!(
                "nothing in {region} can act any more: probes are asked from another region, and idempotent \
                 steps are done there"
            );
            choices.extend([
                Self::other("baton region list".into(), shows),
                Self::other(declare_lost, declares),
            ]);
        }
        choices
    }

    /// The guard's warning, if that is why the step waits for a person.
    fn warning(&self) -> Option<Reason> {
        Some(self.step().reason.as_ref()?.cause().into_owned()).filter(Reason::is_warning)
    }

    fn undo_failed_choices(&self) -> Vec<ChoiceText> {
        let retry = if self.step().awaits_override() {
            "the limit is checked again"
        } else if self.warning().is_some() {
            "the undo is attempted without that process, now"
        } else if must_probe_first(self.work(), self.step()) {
            "its probe is asked first; if it says that it was not undone, the undo is attempted again"
        } else {
            "the undo is attempted again, now"
        };
        let skip = self.with_danger("its effect stays, and the rest is undone without it");
        let mut choices = vec![
            self.choice(Choice::Retry, retry),
            self.choice(
                Choice::Resolve(Succeeded),
                self.with_danger("it is undone: its dependencies are undone next"),
            ),
            self.choice(Choice::Skip, skip),
        ];
        choices.extend(self.limit_choices());
        let region = self.step().region.as_deref().unwrap_or_default();
        if self.is_declared_lost(region) {
            let effect = format!("agents of {region} take part again; retry the undo then");
            choices.push(Self::other(format!("baton region restore {region} {REASON}"), effect));
        }
        choices
    }

    /// The ways past a limit of a service, if the step waits for that.
    fn limit_choices(&self) -> Vec<ChoiceText> {
        let Some(Reason::ServiceLimit(warning)) = self.warning() else { return Vec::new() };
        let show = match warning.loss() {
            Some(loss) => {
                Self::other(format!("baton data show {}", loss.data), "shows the state of the copy")
            }
            None => Self::other(
                format!("baton service show {}", warning.service),
                "shows why; if the record is wrong, correct it with `service set`",
            ),
        };
        vec![show, self.choice(Choice::Override, format!("it begins anyway. BEWARE: {warning}"))]
    }

    /// The present figure for the guard's question about a loss.
    fn describe_present_loss(&self) -> Option<String> {
        let Some(Reason::ServiceLimit(warning)) = self.warning() else { return None };
        let loss = warning.loss()?;
        let figure = self.state.records().loss_ms(&loss.data, &warning.region, loss.is_revoked).map(|ms| {
            format!(
                " It would lose up to {} now.",
                self.state.rules().describe_duration(ms.next_multiple_of(1000))
            )
        });
        Some(format!(".{} The step begins by itself if the copy catches up.", figure.unwrap_or_default()))
    }

    fn describe_question(&self, question: String) -> (String, Vec<ChoiceText>) {
        let no = self.failure_consequence();
        if self.step().awaits_override() {
            return (
                question + &self.describe_present_loss().unwrap_or_default(),
                [self.limit_choices(), vec![self.choice(Choice::Decline, format!("the step fails: {no}"))]]
                    .concat(),
            );
        }
        if let Some(warning) = self.warning() {
            let again = if matches!(warning, Reason::ProcessEnded(_)) {
                "the process is started again, and this step follows"
            } else {
                "the probe of the isolation is asked again; if it confirms, the step begins"
            };
            let mut choices = vec![
                self.choice(Choice::Approve, format!("the step begins anyway. BEWARE: {warning}")),
                self.choice(Choice::Retry, again),
                self.choice(Choice::Decline, format!("the step fails: {no}")),
            ];
            // A `finally` cannot ask the probe of the plan that it follows.
            if matches!(warning, Reason::NotIsolated(_))
                && self.state.contacts.inherited().contains_key(&self.run.id)
            {
                choices.remove(1);
            }
            return (question, choices);
        }
        let until = self.step().deadline_ms.map(|deadline_ms| {
            format!(
                " It times out in {}.",
                format_age(self.state.rules(), deadline_ms.saturating_sub(self.now_ms))
            )
        });
        let until = until.unwrap_or_default();
        let (known, yes, agreed, declined) = match &self.work().action {
            Action::Gate(_) => {
                let passes = "the gate passes although it does not hold";
                (format!("{question}.{until}"), Choice::Override, passes, "the gate fails")
            }
            Action::Manual(_) => {
                let done = "the work is done: the steps that need it go on";
                (format!("{question}{until}"), Choice::Finish, done, "it will not be done")
            }
            Action::Approval(approval) => {
                let known = format!("{question} {}{until}", self.approvals(approval));
                (known, Choice::Approve, "you agree", "you object; one objection is enough")
            }
            // Only a step that isolates a region asks before its action.
            _ => {
                let isolated = "the region is isolated, and the run goes on without it";
                (question, Choice::Approve, isolated, "the region is not isolated")
            }
        };
        let mut choices =
            vec![self.choice(yes, agreed), self.choice(Choice::Decline, format!("{declined}: {no}"))];
        if self.step().gate == Some(false) {
            choices
                .push(self.choice(Choice::Retry, "the gate is checked again, and passes only if it holds"));
        }
        let Some(loss) = self.describe_loss_after_fence() else { return (known, choices) };
        let number = self.run.question(&self.name).map(|entry| format!(" --question {}", entry.sequence));
        let command = format!("{}{} --accept-loss", choices[0].command, number.unwrap_or_default());
        choices.insert(
            1,
            Self::other(command, "the same, and the next gate passes even if that loss is too large"),
        );
        (format!("{known} {loss}"), choices)
    }

    /// For manual work whose only following gate reads `loss_if_writing_ms`: that loss, if it is known.
    fn describe_loss_after_fence(&self) -> Option<String> {
        let Self { state, run, now_ms, .. } = *self;
        let Action::Manual(_) = self.work().action else { return None };
        let origin = &self.step().origin;
        let plan = &scope::version(run, &state.plans, origin.frame).plan;
        let next = plan.steps.iter().filter(|step| step.needs.contains(&origin.definition));
        let gates = next
            .filter_map(|step| if let Action::Gate(gate) = &step.work.action { Some(gate) } else { None });
        if !matches!(Vec::from_iter(gates)[..], [gate] if gate.expression.reads_loss_if_writing()) {
            return None;
        }
        let wall_ms = state.stamp.wall_ms.saturating_add_unsigned(now_ms.saturating_sub(state.stamp.time_ms));
        let sentences = plan.data.0.iter().map(|data| {
            let (name, (dataset, known)) = (&data.name, state.dataset(&data.name)?);
            let to = dataset.target(&known.home, plan, data.step, &run.frames[origin.frame].params)?;
            let ms = state.loss_if_writing_ms(&run.id, name, &to, Stamp { time_ms: now_ms, wall_ms })?;
            let loss = self.state.rules().describe_duration(ms.next_multiple_of(1000));
            Some(format!(
                "If {} has kept writing until now, {to} would lose up to {loss} of {name}.",
                known.home
            ))
        });
        Some(sentences.collect::<Option<Vec<_>>>()?.join(" ")).filter(|text| !text.is_empty())
    }

    /// How many people have approved, who, and who else may.
    fn approvals(&self, approval: &Approval) -> String {
        let who: Vec<_> = self.step().approvals.iter().map(|said| said.operator.as_str()).collect();
        let given = if who.is_empty() { String::new() } else { format!(" ({})", who.join(", ")) };
        let roles = if approval.roles.is_empty() {
            String::new()
        } else {
            format!(", of the roles {}", approval.roles.join(", "))
        };
        let other = if approval.two_person {
            format!("; {}, who started the run, does not count", self.run.operator)
        } else {
            String::new()
        };
        format!("{} of {} have approved{given}{roles}{other}.", who.len(), approval.approvers)
    }

    fn failed_choices(&self) -> Vec<ChoiceText> {
        let acted = self.state.retry_may_repeat(self.run, self.index);
        let retry = match (must_probe_first(self.work(), self.step()), acted) {
            (true, _) => {
                "its probe is asked first; if it says that it did not happen, it is attempted again, and the run goes on"
            }
            (false, true) => {
                "it is attempted again, and the run goes on: be sure that the first attempt did nothing"
            }
            (false, false) => "it is attempted again, and the run goes on",
        };
        let bypassed = bypassed_approvals(self.run, &self.state.plans, self.index, self.state.rules());
        let who = if bypassed.iter().any(|approval| approval.two_person) {
            format!(
                "; an approval is missing, so with certificates this takes a person other than {}",
                self.run.operator
            )
        } else if bypassed.is_empty() {
            String::new()
        } else {
            "; an approval is missing, so with certificates this takes a person".to_owned()
        };
        let happened = self.with_danger(&format!("it happened after all: the run goes on{who}"));
        let retry = match self.run.branch_was_undone(&self.state.plans, self.state.rules(), self.index) {
            true => Self::other(
                format!("baton run retry {} {} --from-start", self.run.id, quoted(&self.name)),
                "it starts over, together with the steps that were undone",
            ),
            false => self.choice(Choice::Retry, retry),
        };
        vec![
            retry,
            self.choice(Choice::Skip, self.with_danger(&format!("the run goes on without it{who}"))),
            self.choice(Choice::Resolve(Succeeded), happened),
            self.about_run(Decision::Undo, "undo", "the finished steps are undone, in reverse order"),
            self.about_run(Decision::Cancel { undo: false }, "cancel", "the run ends here"),
        ]
    }
}
