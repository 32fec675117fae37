//! Statuses and kinds as enums. The views keep them as text, so a name from a newer coordinator is still printed. Each
//! such field has a getter of the same name.

use std::fmt;

use schemars::JsonSchema;
use serde::de::value::{Error, StrDeserializer};
use serde::{Deserialize, Serialize};

use super::{
    Agent, AttemptView, AutomationChanged, AutomationList, DecisionResult, Event, Firing, Member, Region,
    RunSummary, RunView, StepView,
};

/// Defines enums whose variants are written in `snake_case` in the protocol and in JSON.
macro_rules! named_enums {
    ($($(#[$doc:meta])* $name:ident { $($variant:ident),+ $(,)? })+) => {$(
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[derive(Serialize, Deserialize, JsonSchema)]
        #[serde(rename_all = "snake_case")]
        #[non_exhaustive]
        #[expect(missing_docs, reason = "with comments, the schema would not be a plain list of names")]
        pub enum $name {
            $($variant,)+
            #[default]
            #[serde(skip_deserializing)]
            #[schemars(skip)]
            Other,
        }

        impl $name {
            /// The value with this name; `Other` if this release does not know the name.
            pub fn from_name(name: &str) -> Self {
                Self::deserialize(StrDeserializer::<Error>::new(name)).unwrap_or_default()
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.serialize(f)
            }
        }
    )+};
}

named_enums! {
    /// The status of the move of a service.
    MoveStatus { Planned, InPlace, Refused, Waiting, Moving, NeedsPerson, Succeeded, Failed }

    /// The status of a run.
    RunStatus { Running, Paused, Unwinding, Stuck, Succeeded, Failed, Canceled, Undone }

    /// What a run carries out: a plan (also as an exercise), a registered drill, the probe of a trigger, the steps of
    /// `finally`, or a notification.
    RunKind { Plan, Drill, Watch, Finally, Notification }

    /// Whether the old side is shut down, or treated as gone.
    Mode { Graceful, Ungraceful }

    /// The status of a step.
    StepStatus {
        Waiting, AwaitingApproval, Running, Probing, InDoubt, Succeeded, Failed, Skipped, Undoing, Undone,
        UndoFailed, Canceled,
    }

    /// What a step does.
    StepKind {
        Command, Http, Postgres, Dns, Haproxy, Fault, Noop, Wait, Approval, Manual, Gate, Barrier, Plan, ForEach,
    }

    /// Whether a step is done or undone.
    Direction { Do, Undo }

    /// How an attempt ended.
    Outcome { Succeeded, Failed, Unknown }

    /// The role of a coordinator.
    MemberRole { Leader, Follower, Learner }

    /// The status of an agent.
    AgentStatus { Live, Silent }

    /// The status of a region.
    RegionStatus { Live, Silent, Isolated, Lost }

    /// The state of a service in one region.
    ServiceState { Active, Inactive, Unknown }

    /// How a service is. `degraded` means that it serves, but could not fail over.
    Health { Serving, Degraded, Down, Paused, Unknown }

    /// The kind of a registered automation.
    AutomationKind { Trigger, Notification, Drill, Dataset, Service }

    /// What has happened to an automation, or to the switch of all.
    AutomationChange { Registered, Unchanged, Enabled, Disabled, Deleted, Off, On }

    /// What a trigger or a scheduled drill did when it was due.
    FiringResult { Started, Asked, Watched, Held }

    /// The kind of an event.
    EventKind {
        RunStarted, RunTakenOver, RunPaused, RunResumed, RunCanceling, RunFailing, RunEnded, Evaluated,
        StepSkipped, WaitBegan, StepGranted, StepBegun, AttemptEnded, AttemptWithdrawn, AttemptLapsed,
        AttemptReturned, AttemptGone, StopAsked, ProbeAsked, ProbeAnswered, LateReport, StepSucceeded,
        StepFailed, StepRetrying, StepInDoubt, StepDecided, StepCanceled, StepHeldUp, RunQueued, LocksTaken,
        TimeOver, Escalated, RegionLost, PeopleAsked, StepApproved, PatienceEnded, StepFannedOut,
        ChildBegan, UnwindingBegan, BranchUnwinding, RepetitionBegan, UndoBegan, StepUndone, UndoFailed,
        RunStuck, RunUnstuck, AttemptLost, RegionRestored, CapacitySet, EpochBegan, EvidenceHeard,
        AttemptAdopted, RegionSilent, RegionHeard, RegionIsolated, RegionReturned, FinallyBegan, FinallyRefused, ServiceChanged, DataMoved,
        ObjectiveMissed, ObjectiveAtRisk, QuestionWithdrawn, StepReady, FenceLapsed, RunCorrected, NoteAdded,
    }
}

/// Defines a getter for each of these fields.
macro_rules! getters {
    ($($view:ident { $($field:ident: $kind:ident),+ })+) => {$(
        impl $view {$(
            #[doc = concat!("The field `", stringify!($field), "` as an enum.")]
            pub fn $field(&self) -> $kind {
                $kind::from_name(&self.$field)
            }
        )+}
    )+};
}

getters! {
    RunView { status: RunStatus, mode: Mode }
    RunSummary { status: RunStatus }
    DecisionResult { status: RunStatus }
    StepView { status: StepStatus, kind: StepKind, direction: Direction, mode: Mode }
    AttemptView { direction: Direction }
    Event { kind: EventKind }
    Member { role: MemberRole }
    Agent { status: AgentStatus }
    Region { status: RegionStatus }
    AutomationList { kind: AutomationKind }
    AutomationChanged { status: AutomationChange }
    Firing { result: FiringResult }
}

impl AttemptView {
    /// The field `outcome` as an enum.
    pub fn outcome(&self) -> Option<Outcome> {
        self.outcome.as_deref().map(Outcome::from_name)
    }
}

impl DecisionResult {
    /// The field `step_status` as an enum.
    pub fn step_status(&self) -> Option<StepStatus> {
        self.step_status.as_deref().map(StepStatus::from_name)
    }
}
