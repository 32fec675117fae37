//! One step of one run: its status, the allowed transitions, and its attempts.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use baton_plan::plan::{Setting, StepIndex};
use baton_plan::stored::{since_2, since_3, since_4, since_5, since_6};
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::legacy::Recorded;
use crate::log::footprint::Footprint;
use crate::log::{AgentInstance, AttemptResult, Moment, Stamp};
use crate::run::rare::MostlyEmpty;
use crate::run::reason::Reason;

pub use crate::log::outcome::{Direction, Outcome, ProbeAnswer};

/// The status of a step. People see these words, see [`Status::word`].
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, IntoStaticStr,
)]
#[strum(serialize_all = "snake_case")]
pub enum Status {
    /// Not granted: something it needs is missing, or it pauses between attempts.
    #[default]
    Waiting,
    /// An attempt is granted or under way.
    Running,
    /// It waits for people to decide.
    AwaitingApproval,
    /// The outcome is unknown, and a probe is being asked.
    Probing,
    /// The outcome is unknown, and only a person or new facts can settle it.
    InDoubt,
    /// Done.
    Succeeded,
    /// The action said that it failed, or no further attempt can be made.
    Failed,
    /// It was left out: by its condition, by its mode, or by a person.
    Skipped,
    /// It was stopped, or the run ended before it began.
    Canceled,
    /// It is being undone.
    Undoing,
    /// It was undone.
    Undone,
    /// The undo failed, and only a person can decide what follows.
    UndoFailed,
}

impl Status {
    /// The transition table: whether `next` may follow.
    pub fn may_become(self, next: Status) -> bool {
        use Status::*;
        match self {
            Waiting => {
                matches!(next, Running | AwaitingApproval | Skipped | Canceled | Failed | Succeeded)
            }
            Running => {
                matches!(
                    next,
                    Waiting | Probing | InDoubt | Succeeded | Failed | Skipped | Canceled | Undoing
                )
            }
            AwaitingApproval => matches!(next, Waiting | Succeeded | Failed | Skipped | Canceled),
            Probing | InDoubt => matches!(
                next,
                Waiting
                    | Running
                    | Probing
                    | InDoubt
                    | Succeeded
                    | Failed
                    | Canceled
                    | Undoing
                    | Undone
                    | UndoFailed
            ),
            // Only a person can change what the action said. A failed group can be undone, as some members succeeded.
            Failed => matches!(next, Waiting | Running | Succeeded | Skipped | Undoing),
            // What is done is done again only when somebody repeats its branch.
            Succeeded => matches!(next, Undoing | Waiting),
            Undoing => matches!(next, Probing | InDoubt | Undone | UndoFailed),
            UndoFailed => matches!(next, Undoing | Undone),
            Canceled => matches!(next, Waiting | Running | Undoing),
            // A step that isolates a region is needed after all once the region falls silent.
            Skipped => matches!(next, Undoing | Waiting),
            Undone => next == Waiting,
        }
    }

    /// Whether an attempt, a question or a doubt is open.
    pub fn is_open(self) -> bool {
        use Status::*;
        matches!(self, Running | AwaitingApproval | Probing | InDoubt | Undoing)
    }

    /// Whether the step can no longer change by itself.
    pub fn is_settled(self) -> bool {
        !self.is_open() && self != Status::Waiting
    }

    /// The status as people and programs see it.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

/// One grant of a step, or of its undo, to one agent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// Counted from 1, across both directions.
    pub number: u32,
    /// Whether it does or undoes the step.
    pub direction: Direction,
    /// Whether the work was idempotent when it was granted.
    pub idempotent: bool,
    /// The fencing token; larger than all earlier ones of the cluster.
    pub token: u64,
    /// The agent and its journal.
    pub instance: Arc<AgentInstance>,
    /// The host of the agent.
    pub host: Arc<str>,
    /// When it was granted.
    pub granted: Moment,
    /// When its Begin was committed. An idempotent attempt needs no Begin; it counts as begun when granted.
    pub begun: Option<Moment>,
    /// When its end was committed.
    pub ended: Option<Moment>,
    /// How it ended.
    pub outcome: Option<Outcome>,
    /// The exit code, where the process exited.
    pub exit_code: Option<i32>,
    /// The reason of the outcome.
    pub reason: Option<Recorded<Reason>>,
    /// The end of its standard output, limited in length.
    pub stdout: String,
    /// The end of its standard error, limited in length.
    pub stderr: String,
    /// The agent's lease expired while it was under way.
    pub lapsed: bool,
    /// Its process provably can no longer act (rule R5).
    pub gone: bool,
    /// The agent has been told to stop it.
    pub stopping: bool,
    /// It provably had no effect: its probe or a person said so after its end, or it never started.
    pub(crate) had_no_effect: bool,
    /// A timeout or a stop ended it before it could say what it had done.
    pub cut_short: bool,
    /// Some outputs that it wrote could not be kept.
    #[serde(with = "since_2")]
    pub(crate) lacks_outputs: bool,
    /// If its step has `lasts`: the cluster time at which its process was ready.
    #[serde(with = "since_3")]
    pub ready_ms: Option<u64>,
    /// It is a fault that was ended too early to prove anything, so its step fails.
    #[serde(with = "since_3")]
    pub(crate) is_aborted: bool,
    /// What its processes used and waited for, once it has ended.
    #[serde(with = "since_3")]
    pub footprint: Option<Box<Footprint>>,
    /// It was adopted after a restore, and its result says nothing about the step.
    #[serde(with = "since_5")]
    pub(crate) reversal: Option<Reversal>,
}

/// Whether an adopted attempt went in the other direction than its step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Reversal {
    /// The journal does not have the direction.
    Possible,
    Certain,
}

impl Attempt {
    /// Whether its end has not been reported yet.
    pub fn is_under_way(&self) -> bool {
        self.outcome.is_none()
    }

    /// Whether it counts as begun only because it was granted: its agent has not asked to begin.
    pub(crate) fn is_assumed_begun(&self) -> bool {
        self.begun == Some(self.granted)
    }

    /// Whether it has begun by more than its grant.
    pub(crate) fn has_begun_since_grant(&self) -> bool {
        self.begun.is_some() && !self.is_assumed_begun()
    }

    /// The reason of its outcome, for decisions.
    pub fn cause(&self) -> Option<Cow<'_, Reason>> {
        Some(self.reason.as_ref()?.cause())
    }

    /// The same for people.
    pub fn reason_text(&self) -> Option<String> {
        self.reason.as_ref().map(ToString::to_string)
    }

    /// Whether its step has `lasts`, and its process has reported that it is ready.
    pub fn is_ready(&self) -> bool {
        self.ready_ms.is_some()
    }

    /// Whether it took effect but some of its outputs are missing.
    pub fn took_effect_without_outputs(&self) -> bool {
        self.lacks_outputs && self.outcome == Some(Outcome::Succeeded)
    }
}

/// One call of the probe about the current attempt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Probing {
    /// Its own token.
    pub token: u64,
    /// The agent that asks it.
    pub instance: AgentInstance,
    /// Whether the attempt could act no more when the probe was asked. Only then does "did not happen" count.
    pub(crate) asked_after_end: bool,
    /// The probe's answer.
    pub answer: Option<ProbeAnswer>,
    /// The log entry that asked it.
    #[serde(with = "since_2")]
    pub(crate) asked_at: u64,
}

/// One person's approval.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signoff {
    /// Who.
    pub operator: String,
    /// Why, which may be empty. For an isolation, the question that they answered.
    pub reason: Recorded<Reason>,
    /// When.
    pub at: Moment,
}

/// Where a step of a run comes from. A run begins with the steps of its plan. A fan-out adds one for each item, and a
/// child plan one for each of its steps.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The frame whose plan defines it.
    pub frame: usize,
    /// Its index in that plan.
    pub definition: StepIndex,
    /// The fan-out that it is an item of.
    pub parent: Option<usize>,
    /// The item, if it belongs to a fan-out.
    pub item: Option<String>,
}

/// The state of one step of one run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepState {
    /// Where it comes from.
    pub origin: Origin,
    /// Its status.
    pub status: Status,
    /// The reason of the status.
    pub reason: Option<Recorded<Reason>>,
    /// How many of the steps that it needs are not done.
    pub unmet: usize,
    /// It is done, and the steps that need it have been told.
    pub done: bool,
    /// Whether it is being done or undone.
    pub direction: Direction,
    /// The setting whose variant it uses; chosen when it leaves `waiting`.
    pub variant: Option<Setting>,
    /// It was escalated on its own: ungraceful, whatever the run's mode is.
    pub(crate) escalated: bool,
    /// Its members, once it has begun as a group: the items of a fan-out, or the steps of a child plan.
    pub members: Range<usize>,
    /// It must be undone.
    pub(crate) unwind: bool,
    /// It could begin, but no agent is available, or only what its own run holds is in the way.
    pub(crate) cannot_begin: bool,
    /// Between attempts, or before the first undo: the next attempt may be granted.
    pub idle: bool,
    /// The value of a gate's expression, once evaluated.
    pub gate: Option<bool>,
    /// The end of an attempt that waits for the evaluation of `success`.
    pub(crate) awaiting_success: Option<Box<AttemptResult>>,
    /// The approvals that were given.
    pub approvals: MostlyEmpty<Vec<Signoff>>,
    /// Cluster time at which the time for people to decide is over.
    pub deadline_ms: Option<u64>,
    /// Locks that it holds.
    pub locks: MostlyEmpty<Vec<String>>,
    /// The value of `when`, once evaluated.
    pub when: Option<bool>,
    /// Cluster time at which a backoff or a `wait` ends.
    pub not_before_ms: u64,
    /// Cluster time at which all its needs were done.
    pub runnable_ms: Option<u64>,
    /// Its region, with references filled in.
    pub region: Option<String>,
    /// How many attempts failed, according to the action itself, or timed out without effect.
    pub failures: u32,
    /// How many attempts were lost without an answer and repeated.
    pub losses: u32,
    /// All attempts, oldest first.
    pub attempts: Vec<Attempt>,
    /// The latest call of the probe about the current attempt.
    pub probing: Option<Box<Probing>>,
    /// Outputs that it wrote to `BATON_OUTPUT`.
    pub outputs: MostlyEmpty<BTreeMap<String, String>>,
    /// The log index of its last change.
    pub changed: u64,
    /// It waits for an agent.
    #[serde(with = "since_2")]
    pub absence: Option<Box<Absence>>,
    /// Cluster time at which its first attempt was granted, for its deadline. A person who repeats it lets the time start
    /// again.
    #[serde(with = "since_2")]
    pub first_ms: Option<u64>,
    /// How long it took, if no agent does it.
    #[serde(with = "since_2")]
    pub span: Option<Box<Span>>,
    /// Once it is undone, or has nothing to undo, it is done again.
    #[serde(with = "since_2")]
    pub(crate) repeat_after_undo: bool,
    /// If it is a gate that does not hold: the comparisons that are false, with their values.
    #[serde(with = "since_4")]
    pub(crate) findings: MostlyEmpty<Vec<String>>,
    /// It is a gate on data that has held, and would have whatever the copies lose.
    #[serde(with = "since_6")]
    pub(crate) ignores_losses: bool,
}

/// From when to when a step was under way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// When it began.
    pub began: Stamp,
    /// When it ended.
    pub ended: Option<Stamp>,
}

/// A step waits because no available agent could do it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Absence {
    /// Since which cluster time.
    pub since_ms: u64,
    /// It has waited long enough that the run needs a person.
    pub(crate) is_overdue: bool,
}

impl StepState {
    /// A waiting step with `unmet` needs that are not done.
    pub fn new(origin: Origin, unmet: usize, index: u64) -> StepState {
        StepState { origin, unmet, changed: index, ..StepState::default() }
    }

    /// Whether it has waited for an agent for so long that a person should know.
    pub fn is_overdue(&self) -> bool {
        self.absence.as_ref().is_some_and(|absence| absence.is_overdue)
    }

    /// Whether this is the reason of its status.
    pub fn has_reason(&self, reason: &Reason) -> bool {
        self.reason.as_ref().is_some_and(|own| own.is(reason))
    }

    /// Whether it waits for a person to override a limit of a service.
    pub(crate) fn awaits_override(&self) -> bool {
        matches!(self.status, Status::AwaitingApproval | Status::UndoFailed)
            && self.reason.as_ref().is_some_and(|reason| matches!(*reason.cause(), Reason::ServiceLimit(_)))
    }

    /// The reason of its status, for people.
    pub fn reason_text(&self) -> Option<String> {
        self.reason.as_ref().map(ToString::to_string)
    }

    /// The newest attempt.
    pub fn attempt(&self) -> Option<&Attempt> {
        self.attempts.last()
    }

    /// Whether it has `lasts`, and its process is ready and still runs. For other steps it has succeeded.
    pub fn is_holding(&self) -> bool {
        self.status == Status::Running && self.current().is_some_and(|attempt| attempt.is_ready())
    }

    /// The attempt of a step with `lasts` whose process is ready and can be relied on.
    pub(crate) fn running_process(&self) -> Option<&Attempt> {
        self.current().filter(|attempt| self.is_holding() && !attempt.stopping && !attempt.lapsed)
    }

    /// Whether anything of the step has happened. For a group, ask its members.
    pub(crate) fn has_begun(&self) -> bool {
        let has_ended = matches!(self.status, Status::Succeeded | Status::Failed);
        self.members.is_empty()
            && (has_ended
                || self.span.is_some()
                || self.attempts.iter().any(|attempt| attempt.begun.is_some()))
    }

    /// Whether an attempt at doing the step may have taken effect although the step has no success to show for it. The
    /// search stops at the first attempt that is not idempotent: it was granted only because the one before provably
    /// had not acted.
    pub fn may_have_acted(&self) -> bool {
        let doings = self.attempts.iter().rev().filter(|attempt| attempt.direction == Direction::Do);
        // A person may have had the step done once more, knowing that it had taken effect.
        if doings.clone().any(Attempt::took_effect_without_outputs) {
            return true;
        }
        for attempt in doings {
            // A late report can say that it did act.
            let acted = attempt.outcome.is_some_and(|outcome| outcome != Outcome::Failed);
            if attempt.had_no_effect {
                return false;
            }
            if attempt.begun.is_some() && (acted || attempt.cut_short) {
                return true;
            }
            if !attempt.idempotent {
                return false;
            }
        }
        false
    }

    /// Whether the step took effect but some of its outputs are missing.
    pub fn lacks_outputs(&self) -> bool {
        self.current().is_some_and(Attempt::took_effect_without_outputs)
    }

    /// When it began and ended. Of a step that an agent does, from its first attempt to the end of the last.
    pub fn times(&self) -> (Option<Stamp>, Option<Stamp>) {
        if let Some(span) = &self.span {
            return (Some(span.began), span.ended);
        }
        let mut doings = self.attempts.iter().filter(|attempt| attempt.direction == Direction::Do);
        let began = doings.next().map(|attempt| attempt.granted.stamp);
        let last = self.attempts.iter().rev().find(|attempt| attempt.direction == Direction::Do);
        let ended = last.and_then(|attempt| attempt.ended).map(|ended| ended.stamp);
        (began, ended.filter(|_| self.status.is_settled()))
    }

    /// The newest attempt, if it goes in the step's current direction.
    pub fn current(&self) -> Option<&Attempt> {
        self.attempts.last().filter(|attempt| attempt.direction == self.direction)
    }

    /// Whether the run went on without the step: it was skipped, or its failure was accepted.
    pub(crate) fn is_passed_over(&self) -> bool {
        self.status == Status::Skipped || self.status == Status::Failed && self.done
    }
}

#[cfg(test)]
mod tests {
    use super::Status::{self, *};

    const ALL: [Status; 12] = [
        Waiting,
        Running,
        AwaitingApproval,
        Probing,
        InDoubt,
        Succeeded,
        Failed,
        Skipped,
        Canceled,
        Undoing,
        Undone,
        UndoFailed,
    ];

    #[test]
    fn a_finished_step_can_only_be_undone_or_repeated() {
        let after = |status: Status| ALL.into_iter().filter(move |next| status.may_become(*next));
        assert_eq!(after(Succeeded).collect::<Vec<_>>(), [Waiting, Undoing]);
        assert_eq!(after(Skipped).collect::<Vec<_>>(), [Waiting, Undoing]);
        assert_eq!(after(Undone).collect::<Vec<_>>(), [Waiting]);
    }

    #[test]
    fn a_doubt_is_reached_only_from_an_attempt() {
        let from: Vec<_> = ALL.iter().filter(|status| status.may_become(InDoubt)).collect();
        assert_eq!(from, [&Running, &Probing, &InDoubt, &Undoing]);
    }
}
