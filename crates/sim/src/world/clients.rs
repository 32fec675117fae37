//! People and their clients. A client repeats a request under the same id until it gets an answer.

use baton_engine::command::AgentChange;
use baton_engine::command::{ALERTMANAGER, Choice, Decision, Mode, Request, Resolution, Signal};
use baton_engine::run::Status as RunStatus;
use baton_engine::step::{Direction, Status};
use baton_engine::{Command, Rejection, Reply, scope};
use baton_plan::plan::Plan;
use baton_plan::problem;
use baton_plan::stored::NEWEST;

use super::proposal::{Caller, ProposalResult};
use super::{Order, ScheduledEvent, World};
use crate::marks::Mark;
use crate::script::{How, Op};

/// How long a client waits for an answer before it repeats the request.
const ANSWER_TIMEOUT_MS: u64 = 3000;

/// Events inside a client.
#[derive(Debug, Clone)]
pub(crate) enum ClientEvent {
    Send,
    Arrive { member: usize, attempt: u32 },
    Answered { attempt: u32, reply: Reply },
    TimeOut { attempt: u32 },
}

/// One request of a person.
#[derive(Debug, Clone)]
pub(crate) struct Client {
    pub(crate) id: String,
    pub(crate) command: Command,
    pub(crate) answer: Option<Reply>,
    pub(crate) attempt: u32,
    timed_out: bool,
}

impl World {
    pub(super) fn register_plans(&mut self) {
        for plan in self.script.plans.clone() {
            let source = plan.yaml();
            match baton_plan::check(&source) {
                Ok(checked) => self.register(checked.plan, source),
                Err(problems) => {
                    self.record_violation("the script", problem::render(&source, &plan.name, &problems))
                }
            }
        }
    }

    fn register(&mut self, plan: Plan, source: String) {
        let request = self.new_request("ana");
        self.submit_command(Command::RegisterPlan { request, plan: Box::new(plan), source });
    }

    pub(crate) fn new_request(&self, operator: &str) -> Request {
        let id = format!("request-{}", self.clients.len() + 1);
        Request { id, operator: operator.into(), roles: Vec::new() }
    }

    /// Sends a command as a request of a new client.
    pub(crate) fn submit_command(&mut self, command: Command) {
        let client = self.clients.len();
        let id = format!("request-{}", client + 1);
        self.clients.push(Client { id, command, answer: None, attempt: 0, timed_out: false });
        self.schedule_client_event(client, 1, ClientEvent::Send);
    }

    fn schedule_client_event(&mut self, client: usize, ms: u64, what: ClientEvent) {
        self.schedule_after(ms, ScheduledEvent::Client { client, what });
    }

    pub(super) fn handle_client_event(&mut self, client: usize, what: ClientEvent) {
        match what {
            ClientEvent::Send => self.send_request(client),
            ClientEvent::Arrive { member, attempt } => self.receive_request(client, member, attempt),
            ClientEvent::Answered { attempt, reply } => self.receive_answer(client, attempt, reply),
            ClientEvent::TimeOut { attempt } => {
                let client_state = &mut self.clients[client];
                if client_state.attempt == attempt && client_state.answer.is_none() {
                    client_state.timed_out = true;
                    self.send_request(client);
                }
            }
        }
    }

    fn send_request(&mut self, client: usize) {
        let client_state = &mut self.clients[client];
        if client_state.answer.is_some() {
            return;
        }
        client_state.attempt += 1;
        let (attempt, command) = (client_state.attempt, client_state.command.clone());
        if self.order(Order::SendRequest(client, Box::new(command))) {
            return;
        }
        let leader = self.current_leader().filter(|_| !attempt.is_multiple_of(3));
        let member = leader.unwrap_or((client + attempt as usize) % self.members.len());
        let ms = self.random_between(1, self.script.world.delay_ms, ("client", client, attempt));
        self.schedule_client_event(client, ms, ClientEvent::Arrive { member, attempt });
        self.schedule_client_event(client, ANSWER_TIMEOUT_MS, ClientEvent::TimeOut { attempt });
    }

    fn receive_request(&mut self, client: usize, member: usize, attempt: u32) {
        let command = self.clients[client].command.clone();
        if self.order(Order::SendRequest(client, Box::new(command.clone()))) || self.is_member_frozen(member)
        {
            return;
        }
        if self.members[member].leader_term.as_ref().is_some_and(|leader| leader.has_begun) {
            self.propose(member, command, Caller::Client { client, attempt });
        } else if self.clients[client].attempt == attempt {
            self.schedule_client_event(client, 100, ClientEvent::Send);
        }
    }

    /// Answers a client. The answer may be lost on its way.
    pub(crate) fn answer_client(&mut self, client: usize, attempt: u32, reply: ProposalResult) {
        let reply = match reply {
            ProposalResult::Done(answer) => Ok(answer),
            ProposalResult::Rejected(rejection) => Err(rejection),
            ProposalResult::NotLeader | ProposalResult::Unknown => return,
        };
        let lost = self.script.world.drops + 3;
        if !self.is_calm() && self.chance.percent(lost, ("answer", client, attempt)) {
            return;
        }
        let ms = self.random_between(1, self.script.world.delay_ms, ("answer way", client, attempt));
        self.schedule_client_event(client, ms, ClientEvent::Answered { attempt, reply });
    }

    /// Makes a client repeat its request because it got no answer in time.
    pub(crate) fn retry_request(&mut self, client: usize) {
        self.clients[client].timed_out = true;
        self.schedule_client_event(client, 100, ClientEvent::Send);
    }

    pub(crate) fn receive_answer(&mut self, client: usize, attempt: u32, reply: Reply) {
        let id = self.clients[client].id.clone();
        self.note(|| format!("{id} is answered: {reply:?}"));
        let Client { command, timed_out, .. } = &self.clients[client];
        match (command, &reply) {
            (Command::StartRun { .. }, Ok(_)) if *timed_out => self.hit(Mark::M01),
            (Command::Decide { .. }, Err(Rejection::Refused(_))) => self.hit(Mark::U01),
            _ => {}
        }
        if let Ok(answer) = &reply {
            crate::laws::acknowledged::check_answer(self, client, answer);
        }
        self.clients[client].answer.get_or_insert(reply);
        // Some clients repeat a request that was answered.
        if attempt == 1 && !self.is_calm() && self.chance.percent(10, ("once more", client)) {
            let member = self.current_leader().unwrap_or(0);
            self.schedule_client_event(client, 20, ClientEvent::Arrive { member, attempt: 99 });
        }
    }

    /// Carries out what a person does, on a run or step that fits if there is one.
    pub(super) fn apply_operator_action(&mut self, op: &Op) {
        let operator = if self.clients.len().is_multiple_of(2) { "ana" } else { "bo" };
        let request = self.new_request(operator);
        let reason = "so decided".to_owned();
        let command = match op {
            Op::Start { plan, ungraceful, drill, queue } => Command::StartRun {
                request,
                plan: plan.clone(),
                version: None,
                params: Default::default(),
                mode: if *ungraceful { Mode::Ungraceful } else { Mode::Graceful },
                drill: *drill,
                queue: *queue,
                salt: "salt".into(),
                not_before_wall_ms: Default::default(),
                disturbances: Default::default(),
            },
            Op::StartLater { plan, ungraceful, after_ms } => Command::StartRun {
                request,
                plan: plan.clone(),
                version: None,
                params: Default::default(),
                mode: if *ungraceful { Mode::Ungraceful } else { Mode::Graceful },
                drill: false,
                queue: true,
                salt: "salt".into(),
                not_before_wall_ms: self.applied_log.state.stamp.wall_ms + i64::from(*after_ms),
                disturbances: Default::default(),
            },
            Op::Drain { pick } => {
                let agents: Vec<_> = self.applied_log.state.agents.by_name.keys().collect();
                let Some(agent) = pick_fitting(&agents, *pick, |_| true) else { return };
                Command::ChangeAgent { request, agent: agent.clone(), change: AgentChange::Drain, reason }
            }
            Op::Register { plan } => return self.register_again(plan),
            Op::Automate { file } => return self.automate(file),
            Op::DeclareLost { region, truly } => {
                self.lose_region(region, *truly);
                Command::DeclareLost { request, region: region.clone(), reason }
            }
            Op::Restore { region } => Command::RestoreRegion { request, region: region.clone(), reason },
            Op::SetCapacity { resource, units } => {
                Command::SetCapacity { request, resource: resource.clone(), capacity: *units, reason }
            }
            Op::Upgrade => {
                Command::RaiseVersion { to: NEWEST.min(self.applied_log.state.rules().version() + 1) }
            }
            other => {
                let Some((run, decision)) = self.pick_decision(other) else { return };
                Command::Decide { request, run, decision, reason, question: None }
            }
        };
        self.submit_command(command);
    }

    fn register_again(&mut self, plan: &str) {
        let sketch = self.script.plans.iter().find(|sketch| sketch.name == plan).cloned();
        let Some(mut sketch) = sketch else { return };
        sketch.head.push("description: once more".into());
        let source = sketch.yaml().replace("  description: once more\n", "  # once more\n");
        if let Ok(checked) = baton_plan::check(&source) {
            self.register(checked.plan, source);
        }
    }

    fn automate(&mut self, file: &str) {
        match baton_plan::check_automation(file, baton_plan::builtin()) {
            Ok(automation) => {
                let (request, source) = (self.new_request("ana"), file.to_owned());
                let automation = Box::new(automation);
                self.submit_command(Command::RegisterAutomation { request, automation, source });
            }
            Err(problems) => {
                self.record_violation("the script", problem::render(file, "automation", &problems))
            }
        }
    }

    /// A monitoring system sends an alert. It repeats the request until it has an answer, as people do.
    pub(super) fn send_alert(&mut self, name: String, service: String, since_ms: u64, resolved: bool) {
        let labels = [("alertname", "Down".to_owned()), ("alert", name), ("service", service)];
        let labels = labels.map(|(label, value)| (label.to_owned(), value)).into();
        let signal = Signal { name: "Down".into(), labels, source: ALERTMANAGER.into(), resolved };
        let (request, since_wall_ms) = (self.new_request("prometheus"), Some(since_ms as i64));
        let spared_plans = Default::default();
        self.submit_command(Command::ReceiveSignal { request, signal, since_wall_ms, spared_plans });
    }

    fn lose_region(&mut self, region: &str, truly: bool) {
        if truly {
            self.machines_of(region).into_iter().for_each(|machine| self.power_off(machine));
        } else {
            self.law_state.falsely_lost.insert(region.to_owned());
        }
    }

    fn pick_decision(&self, op: &Op) -> Option<(String, Decision)> {
        let any = |pick: u64, fits: &dyn Fn(RunStatus) -> bool| {
            let runs: Vec<_> = self.applied_log.state.runs.values().collect();
            pick_fitting(&runs, pick, |run| fits(run.status)).map(|run| run.id.clone())
        };
        let failed = |status: Status| matches!(status, Status::Failed | Status::UndoFailed);
        let active = |status: RunStatus| !status.has_ended();
        let on_step = |pick: u64, choice: Choice, fits: &dyn Fn(Status) -> bool| {
            let (run, step) = self.pick_step(pick, fits)?;
            Some((run, Decision::Step { step, choice }))
        };
        match op {
            Op::Pause { pick } => Some((any(*pick, &active)?, Decision::Pause)),
            Op::Resume { pick } => Some((any(*pick, &|one| one == RunStatus::Paused)?, Decision::Resume)),
            Op::Cancel { pick, undo } => Some((any(*pick, &active)?, Decision::Cancel { undo: *undo })),
            Op::Reopen { pick } => Some((any(*pick, &|one| one == RunStatus::Failed)?, Decision::Reopen)),
            Op::Repeat { pick } => {
                let (run, step) = self.pick_failed_step(*pick)?;
                let choice = Choice::Repeat { despite_effects: false };
                Some((run, Decision::Step { step, choice }))
            }
            Op::Undo { pick } => Some((any(*pick, &|_| true)?, Decision::Undo)),
            Op::Escalate { pick, step: false } => {
                Some((any(*pick, &active)?, Decision::Escalate { step: None }))
            }
            Op::Escalate { pick, step: true } => {
                let (run, step) = self.pick_step(*pick, &|status| !status.is_settled())?;
                Some((run, Decision::Escalate { step: Some(step) }))
            }
            Op::Resolve { pick, how } => {
                let (run, step) = self.pick_step(*pick, &|status| status == Status::InDoubt)?;
                let choice = Choice::Resolve(self.resolution(&run, &step, *how));
                Some((run, Decision::Step { step, choice }))
            }
            Op::Skip { pick } => on_step(*pick, Choice::Skip, &failed),
            Op::Retry { pick } => on_step(*pick, Choice::Retry, &failed),
            Op::Ask { pick } => on_step(*pick, Choice::Ask, &|one| one == Status::InDoubt),
            Op::Approve { pick } => on_step(*pick, Choice::Approve, &|one| one == Status::AwaitingApproval),
            Op::Decline { pick } => on_step(*pick, Choice::Decline, &|one| one == Status::AwaitingApproval),
            Op::Override { pick } => on_step(*pick, Choice::Override, &|one| one == Status::AwaitingApproval),
            Op::Finish { pick } => on_step(*pick, Choice::Finish, &|one| one == Status::AwaitingApproval),
            _ => None,
        }
    }

    /// Picks a step that failed, also in a run that has ended.
    fn pick_failed_step(&self, pick: u64) -> Option<(String, String)> {
        let state = &self.applied_log.state;
        let failed =
            state.runs.values().flat_map(|run| run.steps_in(Status::Failed).map(move |index| (run, index)));
        let (run, index) = pick_fitting(&failed.collect::<Vec<_>>(), pick, |_| true)?;
        Some((run.id.clone(), scope::name(run, &state.plans, index)))
    }

    /// Picks a fitting step of an active run, or any step if none fits.
    fn pick_step(&self, pick: u64, fits: &dyn Fn(Status) -> bool) -> Option<(String, String)> {
        let state = &self.applied_log.state;
        let active = state.active.iter().map(|id| &state.runs[id]);
        let all: Vec<_> =
            active.flat_map(|run| (0..run.steps.len()).map(move |index| (run, index))).collect();
        let (run, index) = pick_fitting(&all, pick, |(run, index)| fits(run.steps[*index].status))?;
        Some((run.id.clone(), scope::name(run, &state.plans, index)))
    }

    pub(super) fn resolution(&self, run: &str, step: &str, how: How) -> Resolution {
        let state = &self.applied_log.state;
        let index = scope::find(&state.runs[run], &state.plans, step).unwrap_or_default();
        let undo = state.runs[run].steps[index].direction == Direction::Undo;
        match how {
            How::Succeeded => Resolution::Succeeded,
            How::Failed => Resolution::Failed,
            How::Retry => Resolution::Retry,
            How::Truthfully if self.target.is_latest_effect(run, step, undo) => Resolution::Succeeded,
            How::Truthfully => Resolution::Failed,
        }
    }
}

/// Picks among those that fit, or among all if none fits.
fn pick_fitting<T: Copy>(all: &[T], pick: u64, fits: impl Fn(&T) -> bool) -> Option<T> {
    let fitting: Vec<T> = all.iter().copied().filter(fits).collect();
    let from = if fitting.is_empty() { all } else { &fitting };
    from.get(pick as usize % from.len().max(1)).copied()
}
