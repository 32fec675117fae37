//! Keeps the record of a managed service in step with its runs.

use baton_plan::managed::{FALLS_SHORT, HAS_OWN_COMMITS, Job, Verb};
use baton_plan::plan::StepIndex;

use crate::data::state::Promotion;
use crate::log::{AgentInstance, Event, Outcome, RunStatus, SYSTEM_OPERATOR};
use crate::managed::{ManagedState, ProgressReport, SideState, Task};
use crate::run::step::Status;
use crate::schedule::transition::Transition;
use crate::wording::Term;

/// A failure is kept with this many of the step's last lines, and at most this many characters of them.
const LAST_LINES: usize = 3;
const MAX_LINE_CHARS: usize = 200;

impl Transition<'_> {
    /// The service and the task, if the run belongs to a managed service.
    pub(crate) fn task(&self) -> Option<(String, Task)> {
        self.services.task(&self.run.plan, &self.run.id).map(|(name, task)| (name.to_owned(), task.clone()))
    }

    pub(crate) fn is_managed(&self) -> bool {
        self.services.task(&self.run.plan, &self.run.id).is_some()
    }

    /// Whether a step of a managed service can be ended half-way, because `status` will show what it has done.
    /// A promotion that gets on is quicker than any other way to a primary, and nothing would repair half of a `maintain`.
    pub(crate) fn may_end_verb(&self, index: StepIndex) -> bool {
        let Some((name, task)) = self.services.task(&self.run.plan, &self.run.id) else { return false };
        let side = self.records().managed(name).and_then(|service| service.record.sides.get(&task.side));
        !matches!(self.verb(index), Some(Verb::Promote | Verb::Maintain))
            || side.is_some_and(SideState::is_stuck)
    }

    fn verb(&self, index: StepIndex) -> Option<Verb> {
        Verb::of_step(&self.step(index).name)
    }

    fn change_managed(&mut self, name: &str, change: impl FnOnce(&mut ManagedState)) {
        self.services.change_managed(self.at, name, Some(&self.run.id), change);
    }

    /// Notes that the newest attempt of a step may act.
    pub(crate) fn note_verb_begun(&mut self, index: StepIndex) {
        let (Some((name, task)), Some(verb)) = (self.task(), self.verb(index)) else { return };
        // A share that changes late is corrected after the next `status`, so such an attempt holds nothing up.
        if task.share.is_some() {
            return;
        }
        let state = &self.run.steps[index];
        let Some((token, region)) = state.attempt().map(|attempt| attempt.token).zip(state.region.clone())
        else {
            return;
        };
        let has_members = self.records().managed(&name).is_some_and(|service| service.file.has_members());
        let member = state.attempt().filter(|_| has_members).map(|attempt| attempt.instance.agent.clone());
        if verb == Verb::Promote {
            let (is_accepted, rules) = (self.announce_loss(&name, &task), self.rules);
            self.change_managed(&name, |record| record.begin_promotion(&region, is_accepted, rules));
        }
        self.change_managed(&name, |record| record.begin_attempt(&region, token, verb, member));
    }

    /// Notes the effect of a step that the guard has completed without an agent.
    pub(super) fn note_verb_done(&mut self, index: StepIndex) {
        let Some((name, task)) = self.task() else { return };
        let (now_ms, side) = (self.now_ms(), task.side.as_str());
        let has_data = self.records().managed(&name).is_some_and(|service| service.file.has_data());
        match self.verb(index) {
            // The successor is judged by what all sides say after the fence.
            Some(Verb::Fence) => self.change_managed(&name, |record| {
                record.sides.values_mut().for_each(|side| side.changed_ms = now_ms)
            }),
            Some(Verb::Promote) => {
                let is_accepted = self.announce_loss(&name, &task);
                self.change_managed(&name, |record| {
                    record.begin_lineage(side, is_accepted);
                    record.note_change(side, now_ms);
                });
            }
            Some(Verb::Verify) if !has_data => self.change_managed(&name, |record| record.set_primary(side)),
            _ => {}
        }
    }

    /// Puts the loss into the timeline before it happens. True if it covers commits that other sides have.
    fn announce_loss(&mut self, name: &str, task: &Task) -> bool {
        let service = self.records().managed(name);
        let loss_ms = service.as_ref().and_then(|service| service.promotion_loss_ms(&task.side));
        let lacks_writes = service.as_ref().and_then(|service| service.loss_ms(&task.side)) != Some(0);
        let shortfall =
            service.as_ref().filter(|_| lacks_writes).and_then(|service| service.rescue_shortfall(task));
        let fallbacks = service.as_ref().map(|service| service.fallbacks(task)).unwrap_or_default();
        let further =
            service.map(|service| service.further_losses(&task.from, &task.side)).unwrap_or_default();
        let mut loss = match loss_ms {
            Some(0) => "nothing".to_owned(),
            Some(ms) => format!("up to {} of writes", self.rules.describe_duration(ms)),
            None => "an unknown time of writes".to_owned(),
        };
        if !further.is_empty() {
            loss += &format!(", apart from {}", further.join(" and "));
        }
        loss.extend(shortfall.map(|text| format!(". {text}")));
        self.record(Event::NoteAdded {
            author: SYSTEM_OPERATOR.to_owned(),
            text: format!("{} loses {loss}", task.side),
        });
        let run = self.run.id.clone();
        self.change_managed(name, |record| {
            record.announce_loss(&run, loss_ms, further);
            record.set_fallbacks(fallbacks);
        });
        task.acceptance.is_some() || task.from == task.side && lacks_writes
    }

    /// Fails a step whose outcome is unknown, because `status` will tell. An attempt that may still act stays with its agent.
    pub(super) fn give_up_verb(&mut self, index: StepIndex) {
        let Some(attempt) = self.run.steps[index].attempt().cloned() else { return };
        let agent = &attempt.instance.agent;
        let is_open = attempt.is_under_way()
            && !attempt.idempotent
            && self.agents.instance(&attempt.instance).is_some();
        if !is_open {
            self.end_attempt(index, Outcome::Unknown, None);
        }
        self.fail(
            index,
            attempt.reason_text().unwrap_or_else(|| {
                format!("{agent} began it, and {}", Term::BecameUnreachable.text(self.rules))
            }),
        );
        if is_open {
            self.agents.hold(&attempt.instance, attempt.token, &self.run.id, index, self.at.index);
        }
    }

    /// Takes an attempt that was given up from its agent, which can no longer act on it.
    pub(crate) fn release_verb(&mut self, index: StepIndex) {
        let Some(attempt) = self.attempt(index) else { return };
        attempt.gone = true;
        let (instance, token) = (AgentInstance::clone(&attempt.instance), attempt.token);
        self.end_attempt(index, Outcome::Unknown, None);
        self.agents.release(&instance, token, self.at.index);
    }

    /// Notes the end of the run.
    pub(super) fn end_task(&mut self, status: RunStatus) {
        let Some((name, task)) = self.task() else { return };
        let failed = self.run.steps_in(Status::Failed).next();
        let attempt = failed.and_then(|index| self.run.steps[index].attempt());
        let has_refused = failed.and_then(|index| self.verb(index)) == Some(Verb::Promote)
            && attempt.is_none_or(|attempt| attempt.outcome == Some(Outcome::Failed) && !attempt.cut_short);
        let has_own_commits = task.job == Job::Follow
            && attempt.is_some_and(|attempt| attempt.exit_code == Some(HAS_OWN_COMMITS));
        let falls_short = has_refused
            && self.rules.has_succession()
            && attempt.is_some_and(|attempt| attempt.exit_code == Some(FALLS_SHORT));
        let printed = attempt.map_or("", |attempt| {
            if attempt.stderr.trim().is_empty() { &attempt.stdout } else { &attempt.stderr }
        });
        let is_progress = |line: &str| self.rules.records_progress() && ProgressReport::parse(line).is_some();
        let mut lines = Vec::from_iter(
            printed
                .lines()
                .map(str::trim)
                .filter(|line| !line.is_empty() && !is_progress(line))
                .rev()
                .take(LAST_LINES),
        );
        lines.reverse();
        let lines = lines.into_iter().map(|line| {
            String::from_iter(line.chars().filter(|sign| !sign.is_control()).take(MAX_LINE_CHARS))
        });
        let has_failed = status != RunStatus::Succeeded;
        let reason = if has_failed {
            self.run.reason.clone()
        } else {
            failed.and_then(|index| self.run.steps[index].reason_text())
        };
        let why = Vec::from_iter(reason.into_iter().chain(lines)).join("; ");
        if task.is_for_restart {
            let subject =
                if has_failed { self.run.id.clone() } else { format!("`maintain` of {}", self.run.id) };
            let failure = (has_failed || failed.is_some())
                .then(|| format!("{subject} has not succeeded in {}: {why}", task.side));
            let now_ms = self.now_ms();
            self.change_managed(&name, |record| {
                record.change_restart(|restart| (restart.failure, restart.since_ms) = (failure, now_ms))
            });
        }
        let failure = has_failed.then_some(why);
        if has_own_commits {
            self.change_managed(&name, |record| record.note_own_commits(&task.side));
        } else if falls_short {
            self.change_managed(&name, |record| record.note_shortfall(&task.side));
        }
        if let Some(loss_ms) =
            task.loss_ms.filter(|loss_ms| !has_refused && (task.from != task.side || *loss_ms != Some(0)))
        {
            let objective_ms = self.records().managed(&name).and_then(|service| service.file.rpo_ms);
            let (data, from, to) = (name.clone(), task.from, task.side);
            self.record(Event::DataMoved {
                data: data.clone(),
                from: from.clone(),
                to: to.clone(),
                loss_ms,
                objective_ms,
            });
            self.run.promotions.push(Promotion {
                data,
                from,
                to,
                loss_ms,
                objective_ms,
                loss_if_writing_ms: loss_ms,
            });
        }
        let (run, now_ms) = (self.run.id.clone(), self.now_ms());
        self.change_managed(&name, |record| record.end_task(&run, failure, now_ms));
    }
}
