//! Supervisors and the processes of steps, by the rules of `agent/src/supervisor`: marker, last check, execution,
//! effect and exit record. Each can be interrupted at any point in between.

use baton_agent::attempt::{Action, Assignment, Cause, Outcome, Report};

use super::agent::AgentEvent;
use super::fault_end::Frozen;
use super::target::{EXIT_OUTCOME_UNKNOWN, PlannedExecution};
use super::{ScheduledEvent, World};
use crate::marks::Mark;
use crate::sabotage::Sabotage;
use crate::script::Trigger;

/// How long an idempotent process can take to end after the lease has expired, milliseconds.
const LAPSED_GRACE_MS: u64 = 200;
/// How long the process of a step with `lasts` continues after the lease has expired.
const LASTS_WITHOUT_LEASE_NS: u64 = 30_000_000_000;

/// What a supervisor does next.
#[derive(Debug, Clone)]
pub(crate) enum Phase {
    /// It takes the lock and reads the assignment.
    Identify,
    /// The marker is on disk; the last checks follow.
    Marked,
    /// The last checks have passed, and the action starts.
    Execute,
    /// It was told to end the action, or a deadline may have passed.
    Interrupt,
    /// The action has ended after it was told to.
    Killed(ActionEnd),
    /// The exit record is written. It is synced if no agent is alive.
    Recorded(Report),
}

/// How the action ended.
#[derive(Debug, Clone)]
pub(crate) enum ActionEnd {
    Exited(i32),
    Signalled,
    TimedOut,
    Stopped(String),
    LeaseLapsed,
    /// A process with `lasts` that was ready is no longer wanted.
    Released,
    Abandoned(String),
}

/// What the process of a step does.
#[derive(Debug, Clone)]
pub(crate) enum ChildEvent {
    Act,
    Exit,
}

/// The supervisor of one attempt.
#[derive(Debug)]
pub(crate) struct Supervisor {
    pub(crate) generation: u64,
    pub(crate) assignment: Assignment,
    until_ns: u64,
    /// The process of a step with `lasts` is ready.
    pub(super) is_ready: bool,
    /// The action is ending, so nothing else may end it.
    ending: bool,
    frozen_at_check: bool,
}

/// The process of a step.
#[derive(Debug)]
pub(crate) struct Child {
    pub(crate) generation: u64,
    pub(crate) assignment: Assignment,
    pub(crate) execution: PlannedExecution,
    /// It was frozen, or lost its supervisor. It may act late, which no check can prevent.
    pub(crate) may_act_late: bool,
}

impl Supervisor {
    pub(super) fn new(generation: u64, assignment: Assignment) -> Supervisor {
        Supervisor {
            generation,
            assignment,
            until_ns: u64::MAX,
            is_ready: false,
            ending: false,
            frozen_at_check: false,
        }
    }

    /// When the attempt ends unless the lease is renewed.
    fn lapses_at_ns(&self, lease_ns: u64) -> Option<u64> {
        match self.assignment.action {
            Action::Lasting { .. } => Some(lease_ns + LASTS_WITHOUT_LEASE_NS),
            _ => self.assignment.idempotent.then_some(lease_ns),
        }
    }
}

impl World {
    pub(super) fn schedule_supervisor(&mut self, place: usize, token: u64, ms: u64, phase: Phase) {
        if let Some(generation) = self.places[place].supervisors.get(&token).map(|one| one.generation) {
            self.schedule_after(ms, ScheduledEvent::Attempt { place, token, generation, phase });
        }
    }

    pub(super) fn handle_attempt_event(&mut self, place: usize, token: u64, generation: u64, phase: Phase) {
        if self.places[place].supervisors.get(&token).is_none_or(|one| one.generation != generation) {
            return;
        }
        match phase {
            Phase::Identify => self.identify(place, token),
            Phase::Marked => self.check_last(place, token),
            Phase::Execute => self.execute(place, token),
            Phase::Interrupt => self.interrupt(place, token),
            Phase::Killed(ended) => {
                self.places[place].children.remove(&token);
                self.write_exit(place, token, ended);
            }
            Phase::Recorded(report) => self.finish_exit_record(place, token, report),
        }
    }

    fn identify(&mut self, place: usize, token: u64) {
        let folder = self.places[place].disk.folders.get(&token).cloned().unwrap_or_default();
        if folder.start_prevented || folder.exit.is_some() {
            return self.end_supervisor(place, token);
        }
        let ms = self.random_between(1, self.script.world.sync_ms, ("mark", place, token));
        self.schedule_supervisor(place, token, ms, Phase::Marked);
    }

    /// Makes the last checks before the action starts (Z02).
    fn check_last(&mut self, place: usize, token: u64) {
        let (now_ns, lease_ns) = (self.boot_ns(place), self.lease_ns(place));
        let Some(folder) = self.places[place].disk.folders.get_mut(&token) else { return };
        folder.executing = true;
        if let Some(reason) = folder.stop.clone() {
            let ended = ActionEnd::Abandoned(format!("stopped before it started: {reason}"));
            return self.write_exit(place, token, ended);
        }
        if now_ns >= lease_ns && !self.is_sabotaged(Sabotage::LeaseUnchecked) {
            let froze = self.places[place].process.as_ref().is_some_and(|process| process.frozen_begin);
            if froze || self.places[place].supervisors.get(&token).is_some_and(|one| one.frozen_at_check) {
                self.hit(Mark::Z02);
            }
            let ended = ActionEnd::Abandoned("the agent's lease ran out before it started".into());
            return self.write_exit(place, token, ended);
        }
        let Some(supervisor) = self.places[place].supervisors.get_mut(&token) else { return };
        let timeout_ns = supervisor.assignment.timeout_ms * 1_000_000;
        supervisor.until_ns = now_ns + if timeout_ns == 0 { u64::MAX / 4 } else { timeout_ns };
        self.fire_trigger(Trigger::Checked, Some(place));
        self.schedule_supervisor(place, token, 1, Phase::Execute);
    }

    fn execute(&mut self, place: usize, token: u64) {
        let Some(supervisor) = self.places[place].supervisors.get(&token) else { return };
        let (generation, assignment) = (supervisor.generation, supervisor.assignment.clone());
        let may_act_late = supervisor.frozen_at_check;
        if may_act_late && self.boot_ns(place) >= self.lease_ns(place) {
            self.hit(Mark::Z02);
        }
        let execution = self.plan_execution(&assignment);
        if !assignment.idempotent {
            self.totals.once_executed += 1;
        }
        self.note(|| format!("place {place} executes {} as {execution:?}", assignment.key));
        let event = |what| ScheduledEvent::Child { place, token, generation, what };
        if let Some(ms) = execution.acts_after_ms {
            self.schedule_after(ms, event(ChildEvent::Act));
        }
        self.schedule_after(execution.lasts_ms, event(ChildEvent::Exit));
        self.places[place].children.insert(token, Child { generation, assignment, execution, may_act_late });
        self.fire_trigger(Trigger::Executing, Some(place));
        self.plan_interrupt(place, token);
    }

    /// Wakes the supervisor at its next deadline: the timeout or, for an idempotent step, the end of the lease.
    fn plan_interrupt(&mut self, place: usize, token: u64) {
        let lease_ns = self.lease_ns(place);
        let Some(supervisor) = self.places[place].supervisors.get(&token) else { return };
        let next_ns = supervisor.lapses_at_ns(lease_ns).unwrap_or(u64::MAX).min(supervisor.until_ns);
        let ms = self.when_boot_ns(place, next_ns).saturating_sub(self.now).clamp(1, 1000);
        self.schedule_supervisor(place, token, ms, Phase::Interrupt);
    }

    fn interrupt(&mut self, place: usize, token: u64) {
        let (now_ns, lease_ns) = (self.boot_ns(place), self.lease_ns(place));
        let stop = self.places[place].disk.folders.get(&token).and_then(|folder| folder.stop.clone());
        let running = self.places[place].children.contains_key(&token);
        let unchecked = self.is_sabotaged(Sabotage::LeaseUnchecked);
        let Some(supervisor) = self.places[place].supervisors.get_mut(&token) else { return };
        if supervisor.ending || !running {
            return;
        }
        let idempotent = supervisor.assignment.idempotent;
        let lapsed = supervisor.lapses_at_ns(lease_ns).is_some_and(|at_ns| now_ns >= at_ns) && !unchecked;
        let ended = match stop {
            _ if supervisor.is_ready && (stop.is_some() || now_ns >= supervisor.until_ns) => {
                ActionEnd::Released
            }
            Some(reason) => ActionEnd::Stopped(reason),
            None if now_ns >= supervisor.until_ns => ActionEnd::TimedOut,
            None if lapsed => ActionEnd::LeaseLapsed,
            None => return self.plan_interrupt(place, token),
        };
        supervisor.ending = true;
        // A process can take some time to end.
        let grace = self.random_between(0, 1, ("grace", place, token))
            * self.random_between(1, 1000, ("grace ms", token));
        let until_lapse = lease_ns.saturating_sub(now_ns) / 1_000_000;
        let grace = if idempotent && !unchecked { grace.min(until_lapse + LAPSED_GRACE_MS) } else { grace };
        self.schedule_supervisor(place, token, grace, Phase::Killed(ended));
    }

    pub(super) fn handle_child_event(&mut self, place: usize, token: u64, generation: u64, what: ChildEvent) {
        let child = self.places[place].children.get(&token).filter(|child| child.generation == generation);
        let Some(exit) = child.map(|child| child.execution.exit) else { return };
        match what {
            ChildEvent::Act => self.apply_effect(place, token),
            ChildEvent::Exit if exit == Some(0) && self.become_ready(place, token) => {}
            ChildEvent::Exit => {
                self.end_child(place, token, exit.map_or(ActionEnd::Signalled, ActionEnd::Exited))
            }
        }
    }

    /// Ends the process of a step. Its supervisor records the end, unless it is dead or is ending the action itself.
    fn end_child(&mut self, place: usize, token: u64, ended: ActionEnd) {
        let Some(child) = self.places[place].children.remove(&token) else { return };
        let supervisor = self.places[place].supervisors.get(&token);
        if supervisor.is_some_and(|one| one.generation == child.generation && !one.ending) {
            self.write_exit(place, token, ended);
        }
    }

    /// A process with `lasts` keeps running where another would exit with 0. Returns whether this is one.
    fn become_ready(&mut self, place: usize, token: u64) -> bool {
        let now_ns = self.boot_ns(place);
        let Some(supervisor) = self.places[place].supervisors.get_mut(&token) else { return false };
        let Action::Lasting { lasts_ms, .. } = supervisor.assignment.action else { return false };
        (supervisor.is_ready, supervisor.until_ns) = (true, now_ns + lasts_ms * 1_000_000);
        self.schedule_agent_event(place, 1, AgentEvent::Ready(token));
        true
    }

    fn write_exit(&mut self, place: usize, token: u64, ended: ActionEnd) {
        let Some(supervisor) = self.places[place].supervisors.get_mut(&token) else { return };
        supervisor.ending = true;
        let assignment = supervisor.assignment.clone();
        let mut report = report(&assignment, &ended);
        if assignment.probe {
            report.outcome = self.answer_probe(&assignment);
        }
        let ms = self.random_between(1, self.script.world.sync_ms, ("exit", place, token));
        self.schedule_supervisor(place, token, ms, Phase::Recorded(report));
    }

    fn finish_exit_record(&mut self, place: usize, token: u64, report: Report) {
        let has_agent = self.places[place].process.is_some();
        if let Some(folder) = self.places[place].disk.folders.get_mut(&token) {
            folder.exit = Some(report);
            folder.exit_unsynced = has_agent;
        }
        self.mark_finished_while_cut(place);
        self.end_supervisor(place, token);
        self.fire_trigger(Trigger::Exited, Some(place));
    }

    /// Ends the supervisor and so releases its lock.
    pub(crate) fn end_supervisor(&mut self, place: usize, token: u64) {
        self.places[place].supervisors.remove(&token);
        self.schedule_agent_event(place, 1, AgentEvent::Inspect(token));
    }

    /// Kills a supervisor. Its child dies with it, unless it is an orphan.
    pub(crate) fn kill_supervisor(&mut self, place: usize, token: u64, orphan: bool) {
        self.note(|| format!("the supervisor of {token} in place {place} dies"));
        match self.places[place].children.get_mut(&token).filter(|_| orphan) {
            Some(child) => child.may_act_late = true,
            None => drop(self.places[place].children.remove(&token)),
        }
        self.end_supervisor(place, token);
    }

    pub(crate) fn kill_child(&mut self, place: usize, token: u64) {
        if self.places[place].children.contains_key(&token) {
            self.note(|| format!("the process of {token} in place {place} is killed"));
            self.end_child(place, token, ActionEnd::Signalled);
        }
    }

    /// Notes what was frozen, and at which point.
    pub(crate) fn note_freeze(&mut self, target: Frozen) {
        for place in 0..self.places.len() {
            let machine = self.places[place].machine;
            let (all, agent) = (target == Frozen::Machine(machine), target == Frozen::Agent(place));
            let host = &mut self.places[place];
            if let Some(process) = host.process.as_mut().filter(|_| all || agent) {
                process.frozen_begin = true;
                if !host.children.is_empty() {
                    self.marks.hit(if all { Mark::Z04 } else { Mark::Z03 });
                }
            }
            let still = |token: u64| all || target == Frozen::Attempt(place, token);
            for (token, supervisor) in host.supervisors.iter_mut().filter(|(token, _)| still(**token)) {
                supervisor.frozen_at_check |= !host.children.contains_key(token);
            }
            for (_, child) in host.children.iter_mut().filter(|(token, _)| still(**token)) {
                child.may_act_late = true;
            }
        }
    }
}

/// What the end of an action means for its step, as in `supervisor/ended.rs`.
fn report(of: &Assignment, ended: &ActionEnd) -> Report {
    let cut_short = if of.idempotent { Outcome::Failed } else { Outcome::Unknown };
    let (outcome, exit_code, reason) = match ended {
        ActionEnd::Exited(0) => (Outcome::Succeeded, Some(0), String::new()),
        ActionEnd::Exited(EXIT_OUTCOME_UNKNOWN) if matches!(of.action, Action::Call(_)) => {
            (cut_short, None, "the answer was lost".into())
        }
        ActionEnd::Exited(code) => (Outcome::Failed, Some(*code), format!("exited with {code}")),
        ActionEnd::Signalled => (Outcome::Unknown, None, "killed by signal 9".into()),
        ActionEnd::TimedOut => (cut_short, None, "timed out".into()),
        ActionEnd::Stopped(reason) => (cut_short, None, format!("stopped: {reason}")),
        ActionEnd::LeaseLapsed => (Outcome::Unknown, None, "the agent's lease ran out while it ran".into()),
        ActionEnd::Released => (Outcome::Succeeded, None, String::new()),
        ActionEnd::Abandoned(reason) => (Outcome::NotStarted, None, reason.clone()),
    };
    let outcome = match (of.probe, &of.action) {
        (true, Action::Command(_) | Action::Call(_)) if exit_code.is_none() => Outcome::Unknown,
        _ => outcome,
    };
    let cause = if matches!(ended, ActionEnd::TimedOut) { Cause::TimedOut } else { Cause::Other };
    Report { exit_code, probe: of.probe, ..Report::bare(of.key.clone(), outcome, reason) }.with_cause(cause)
}
