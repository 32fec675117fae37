//! One run: the execution of a plan version, with its timeline.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::plan::{Plan, StepIndex};
use baton_plan::since::Rules;
use baton_plan::stored::{since_2, since_3, since_4, since_5};
use serde::{Deserialize, Serialize};

use crate::data::state::Promotion;
use crate::derived::Derived;
use crate::drills::state::{DrillChecks, Precedence};
use crate::guard::state::GuardState;
use crate::locks::Owner;
use crate::log::{Disturbances, Event, LeaderDrill, Mode, Moment, RunStatus, TimelineEntry};
use crate::plans::kind::PlanKind;
use crate::run::forecast::{Forecast, Objective};
use crate::run::index::dirty_steps::DirtySteps;
use crate::run::index::queue::Rank;
use crate::run::step::{Status as StepStatus, StepState};
use crate::run::view::calls::Call;
use crate::services::usage::ServiceUse;

/// Which end the execution of a plan is heading for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Heading {
    /// To the end of the plan, step by step.
    #[default]
    Through,
    /// To `failed`, as soon as nothing runs any more.
    Failing,
    /// To `canceled`, as soon as nothing runs any more.
    Canceling,
    /// To `undone`, as soon as nothing runs any more and everything done has been undone.
    Unwinding,
}

/// The execution of one plan inside of a run: the run's own plan, or a child plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frame {
    /// The plan's name.
    pub plan: String,
    /// Its version.
    pub version: u32,
    /// The step that carries out this child plan; `None` for the run's own plan.
    pub parent: Option<usize>,
    /// The index of its first step in [`Run::steps`]; the others follow in the plan's order.
    pub first: usize,
    /// All parameters, with defaults filled in.
    pub params: BTreeMap<String, String>,
    /// Which end it is heading for.
    pub heading: Heading,
    /// Cluster time at which it began.
    pub started_ms: u64,
    /// Its timeout expired before it was done.
    pub timed_out: bool,
    /// It has ended.
    pub ended: bool,
    /// Why it is not heading for the end of the plan.
    pub reason: Option<String>,
    /// The regions of the run that are silent by the `regionLoss` that applies to this plan.
    #[serde(with = "since_4")]
    pub silent: BTreeSet<String>,
}

impl Frame {
    /// A frame that starts now.
    pub fn new(
        plan: String,
        version: u32,
        parent: Option<usize>,
        first: usize,
        params: BTreeMap<String, String>,
        started_ms: u64,
    ) -> Frame {
        Frame { plan, version, parent, first, params, started_ms, ..Frame::default() }
    }
}

/// One execution of a plan version.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Run {
    /// The plan's name and a number; after a restore, with the epoch in between. For `finally`, see `run/finally_id`.
    pub id: String,
    /// Its position in the order of all starts.
    pub number: u64,
    /// The plan's name.
    pub plan: String,
    /// The plan's version, fixed at the start.
    pub version: u32,
    /// Whether the old side is shut down gracefully or treated as gone.
    pub mode: Mode,
    /// The run is a drill.
    pub drill: bool,
    /// The versions of child plans, fixed at the start.
    pub pins: BTreeMap<String, u32>,
    /// The executions of plans: the run's own, then child plans in the order in which they began.
    pub frames: Vec<Frame>,
    /// Who started it.
    pub operator: String,
    /// The run's status.
    pub status: RunStatus,
    /// The reason of the status, for people.
    pub reason: Option<String>,
    /// The failed step that paused it.
    pub paused_by: Option<StepIndex>,
    /// How many optional steps failed or undos were skipped.
    pub exceptions: u32,
    /// How many leaders took it over while it was under way.
    pub takeovers: u32,
    /// When it began.
    pub started: Moment,
    /// When it ended.
    pub ended: Option<Moment>,
    /// Locks that the run holds, or is queued for, until it ends.
    pub locks: Vec<String>,
    /// It waits for its locks and has started nothing.
    pub queued: bool,
    /// The plan's steps in its order, followed by those that fan-outs and child plans added.
    pub steps: Vec<StepState>,
    /// The added steps by name.
    pub named: BTreeMap<String, StepIndex>,
    /// Waiting steps whose needs are all done; the one with the longest path to the end first.
    pub runnable: BTreeSet<Rank>,
    /// Steps with an open attempt, question or doubt.
    pub open: BTreeSet<StepIndex>,
    /// Steps that must still be undone.
    pub undoing: BTreeSet<StepIndex>,
    /// Barriers that wait.
    pub barriers: BTreeSet<StepIndex>,
    /// Cluster time at which the run must be looked at again.
    pub(crate) alarm_ms: Option<u64>,
    /// The timeline, in order.
    pub timeline: Vec<TimelineEntry>,
    /// The log index of its last change.
    pub changed: u64,
    /// Makes the run's idempotency keys unique across clusters and hard to guess. Empty for a run that began under
    /// cluster version 1: its keys must not change.
    #[serde(with = "since_2")]
    pub salt: String,
    /// Regions of the run that are silent.
    #[serde(with = "since_2")]
    pub silent: BTreeSet<String>,
    /// Before cluster version 4: Baton treats the old side as gone without having asked anybody.
    #[serde(with = "since_2")]
    pub unattended: bool,
    /// One of its regions has nobody left, and may soon be silent for long enough to be isolated without a person.
    #[serde(with = "since_2")]
    pub(crate) expects_isolation: bool,
    /// Before cluster version 5: people were told that it needs them.
    #[serde(with = "since_2")]
    pub(crate) people_notified: bool,
    /// What the steps of `finally` know of the run that has ended, by the names of `run`.
    #[serde(with = "since_2")]
    pub follows: BTreeMap<String, String>,
    /// Some of its steps are done again once they are undone.
    #[serde(with = "since_2")]
    pub repeats: bool,
    /// Wall time before which it does not begin, Unix milliseconds; 0: at once.
    #[serde(with = "since_2")]
    pub not_before_wall_ms: i64,
    /// The leader's forecast from when the run began.
    #[serde(with = "since_2")]
    pub forecast: Option<Box<Forecast>>,
    /// Whether it keeps its recovery time objective.
    #[serde(with = "since_2")]
    pub objective: Objective,
    /// It does nothing, and waits only for what it holds itself.
    #[serde(with = "since_3")]
    pub(crate) blocks_itself: bool,
    /// Whether it gives way to real runs, or others give way to it.
    pub(crate) precedence: Precedence,
    /// When the outage began, as far as the trigger that started the run knows.
    #[serde(with = "since_3")]
    pub outage_began_wall_ms: Option<i64>,
    /// The copies that it has promoted.
    #[serde(with = "since_3")]
    pub promotions: Vec<Promotion>,
    /// What a registered drill checks while it runs.
    #[serde(with = "since_3")]
    pub drill_checks: Option<Box<DrillChecks>>,
    /// For the steps of `finally`: the number of the run that they follow.
    #[serde(with = "since_3")]
    pub(crate) follows_number: Option<u64>,
    /// What it knows about its time besides cluster time.
    #[serde(with = "since_3")]
    pub clock: RunClock,
    /// Whether a trigger started it.
    #[serde(with = "since_4")]
    pub(crate) starter: Starter,
    /// The steps whose child plan has done something since its `finally` last began.
    #[serde(with = "since_4")]
    pub(crate) owes_finally: BTreeSet<StepIndex>,
    /// For a registered drill: the plan that it practises.
    #[serde(with = "since_4")]
    pub drilled: Option<String>,
    /// What the guard knows about it.
    pub guard: GuardState,
    /// What it has taken from services, and done to them.
    pub services: ServiceUse,
    /// For a run of a leader drill: the result, once the drill has ended.
    #[serde(with = "since_4")]
    pub leader_drill: Option<Box<LeaderDrill>>,
    /// The ways in which Baton makes this drill harder.
    #[serde(with = "since_4")]
    pub disturbances: Disturbances,
    /// The lasting causes for which people were called.
    #[serde(with = "since_5")]
    pub(crate) notified: BTreeSet<Call>,
    /// Steps that must be looked at again.
    #[serde(skip)]
    pub dirty_steps: Derived<DirtySteps>,
}

impl Run {
    /// Whether it has begun, or is queued and waits neither for its time nor for a person.
    pub(crate) fn is_due(&self, wall_ms: i64) -> bool {
        !self.queued || self.status != RunStatus::Paused && self.not_before_wall_ms <= wall_ms
    }

    /// Notes the log entry in which a person confirmed its isolations, or that nobody has.
    pub(crate) fn set_confirmation(&mut self, index: Option<u64>, rules: Rules) {
        if rules.guards_steps() {
            self.guard.confirm(index);
        } else {
            self.unattended = index.is_none();
        }
    }

    /// Whether a step of a frame's plan, or of its child plans, has begun.
    pub(crate) fn has_begun(&self, frame: usize) -> bool {
        (0..self.steps.len()).any(|index| self.steps[index].has_begun() && self.is_within(index, frame))
    }

    /// The newest event of a step, whose sequence number is the number of the step's question. Approvals do not count,
    /// because several people answer the same question.
    pub fn question(&self, step: &str) -> Option<&TimelineEntry> {
        let mut entries = self.timeline.iter().rev();
        entries.find(|entry| {
            entry.event.step() == Some(step) && !matches!(entry.event, Event::StepApproved { .. })
        })
    }

    /// Adds an event to the timeline.
    pub fn record(&mut self, at: Moment, event: Event, rules: Rules) {
        let sequence = self.timeline.len() as u64 + 1;
        let digest = if !rules.hashes_timelines() {
            let before = self.timeline.last().map_or(0, |record| record.digest);
            TimelineEntry::link(before, sequence, &at, &event)
        } else {
            0
        };
        self.changed = at.index;
        // Growing by an eighth, not by doubling, saves memory: there are many runs, each with a long timeline.
        if self.timeline.len() == self.timeline.capacity() {
            self.timeline.reserve_exact(16 + self.timeline.len() / 8);
        }
        self.timeline.push(TimelineEntry { sequence, at, event, digest });
    }

    /// The values of all parameters of a child plan that gets these.
    pub(crate) fn params_of_child(
        &self,
        child: &Plan,
        given: &BTreeMap<String, String>,
        rules: Rules,
    ) -> Result<BTreeMap<String, String>, Vec<String>> {
        child.resolve_params(&child.with_service_defaults(given, self.services.defaults()), rules.version())
    }

    /// What the run is for.
    pub fn kind(&self) -> PlanKind {
        PlanKind::of(&self.plan)
    }

    /// How long it was paused after `since_ms`, without a pause that has not ended.
    pub(crate) fn paused_ms(&self, since_ms: u64) -> u64 {
        let mut total_ms = 0;
        let mut resumed_ms = None;
        for record in self.timeline.iter().rev() {
            let at_ms = record.at.stamp.time_ms;
            match record.event {
                Event::RunResumed { .. } => resumed_ms = Some(at_ms),
                Event::RunPaused { .. } => {
                    total_ms +=
                        resumed_ms.take().map_or(0, |end_ms: u64| end_ms.saturating_sub(at_ms.max(since_ms)));
                }
                _ => {}
            }
            if at_ms < since_ms && resumed_ms.is_none() {
                break;
            }
        }
        total_ms
    }

    /// The locks that must be free before it begins.
    pub(crate) fn awaited_locks(&self) -> Vec<String> {
        self.locks.iter().chain(self.precedence.awaited()).cloned().collect()
    }

    /// Which end the run is heading for.
    pub fn heading(&self) -> Heading {
        self.frames[0].heading
    }

    /// Whether it is running, and heads for the end of its plan.
    pub(crate) fn is_on_course(&self) -> bool {
        self.status == RunStatus::Running && self.heading() == Heading::Through
    }

    /// The frame whose plan defines a step.
    pub(crate) fn frame(&self, index: StepIndex) -> &Frame {
        &self.frames[self.steps[index].origin.frame]
    }

    /// The people behind the run of a trigger: whoever sent its signal or resumed it.
    pub(crate) fn initiators(&self, rules: Rules) -> impl Iterator<Item = &String> {
        let counts = rules.counts_initiators() && matches!(self.starter, Starter::Trigger(_));
        let resumers = self.timeline.iter().filter_map(move |record| match &record.event {
            Event::RunResumed { operator, .. } if counts => Some(operator),
            _ => None,
        });
        self.guard.initiated_by().iter().chain(resumers)
    }

    /// The status or, if the run heads for another end, "stopping (canceled by ana)". Used in rejections.
    pub fn status_text(&self) -> String {
        match (self.status, self.heading(), &self.reason) {
            (status, ..) if status.has_ended() => status.word().to_owned(),
            (_, Heading::Through, _) | (_, _, None) => self.status.word().to_owned(),
            (_, _, Some(reason)) => format!("stopping ({reason})"),
        }
    }

    /// Steps with this status, in the plan's order.
    pub fn steps_in(&self, status: StepStatus) -> impl Iterator<Item = StepIndex> + '_ {
        self.steps.iter().enumerate().filter(move |(_, step)| step.status == status).map(|(index, _)| index)
    }

    /// The step and everything that contains it, from the inside out.
    pub fn chain(&self, index: StepIndex) -> impl Iterator<Item = StepIndex> + '_ {
        std::iter::successors(Some(index), |index| self.holder(*index))
    }

    /// What directly contains a step: the fan-out of an item, or the step that carries out its child plan.
    pub(crate) fn holder(&self, index: StepIndex) -> Option<StepIndex> {
        let origin = &self.steps[index].origin;
        origin.parent.or(self.frames[origin.frame].parent)
    }

    /// The frame and all frames around it, from the inside out.
    pub(crate) fn frames_around(&self, frame: usize) -> impl Iterator<Item = usize> + '_ {
        std::iter::successors(Some(frame), |frame| Some(self.steps[self.frames[*frame].parent?].origin.frame))
    }

    /// The newest frame of the step's child plan.
    pub(crate) fn frame_of(&self, index: StepIndex) -> Option<usize> {
        self.frames.iter().rposition(|frame| frame.parent == Some(index))
    }

    /// Whether the step belongs to the frame, directly or through a child plan.
    pub fn is_within(&self, index: StepIndex, frame: usize) -> bool {
        self.chain(index).any(|index| self.steps[index].origin.frame == frame)
    }

    /// Whether what this owner holds also covers the step: it is the run, the step, or something around the step.
    pub fn is_held_for(&self, owner: &Owner, index: StepIndex) -> bool {
        let own = |step: StepIndex| self.chain(index).any(|part| part == step);
        owner.run == self.id && owner.step.is_none_or(own)
    }

    /// The fan-out item that the step belongs to.
    pub fn item(&self, index: StepIndex) -> Option<&str> {
        self.chain(index).find_map(|index| self.steps[index].origin.item.as_deref())
    }
}

/// What a run knows about its time besides cluster time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunClock {
    /// For a run that begins later: the cluster time from which it counts.
    pub(crate) due_ms: Option<u64>,
    /// How long the time to begin had passed when a new leader found the run waiting.
    pub(super) late_ms: u64,
    /// For each takeover since then: its log index, and by how much the wall clocks were ahead of cluster time in all
    /// takeovers so far. The differences between the leaders' clocks cancel out in this sum, except for one.
    pub(super) gaps: Vec<(u64, i64)>,
}

/// Who started a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Starter {
    /// Cluster versions 1 to 3 kept only the name of the operator.
    #[default]
    Unrecorded,
    /// The trigger of this name.
    Trigger(String),
    /// A person, a program, a schedule or another run.
    Other,
}
