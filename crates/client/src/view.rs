//! The answers of a cluster, with the field names of the JSON output. A field without a value is `null`, never left
//! out.

mod access;
mod applied;
mod automation;
mod clients;
mod cluster;
mod correction;
mod dataset;
mod drill;
mod event;
mod footprint;
mod host;
mod moves;
mod outline;
mod output;
mod plan;
mod readiness;
mod run;
mod service;
mod shared;
mod status;
mod step;
mod time;
mod watch;

pub use access::{
    Access, Administrator, Audit, AuditRecord, Grant, IdentityProvider, Invited, Permit, Revoked,
};
pub use applied::{Applied, AppliedDocument, DocumentChange};
pub use automation::{
    Automation, AutomationChanged, AutomationList, DisabledBy, Firing, SignalEffect, SignalSent, TriggerTest,
};
pub use clients::{Availability, CanaryLane, CanaryResult, Message, Outage, Receipt, RunContext, Successes};
pub use cluster::{Agent, AgentRelease, ClusterStatus, Member, MemberRelease, Upgrade};
pub use correction::CorrectedRun;
pub use dataset::{CopyProblem, DataCopy, Dataset, DatasetList, Promotion};
pub use drill::{Coverage, DrillMark, DrillMarks, DrillTerms, LeaderDrill, Verdict};
pub use event::{Event, EventList};
pub use footprint::Footprint;
pub use host::{Host, HostList};
pub use moves::{Move, MoveList, MoveQuestion};
pub use outline::{Outline, OutlinedParam, OutlinedStep};
pub use output::{OutputLine, OutputPiece};
pub use plan::{
    LastSuccess, Plan, PlanList, PlanSummary, Proof, Registration, Template, TemplateList, TemplateSummary,
};
pub use readiness::{DataLoss, PlanReadiness, ReadinessList, ReadinessProblem, ServiceReadiness};
pub use run::{
    Cancellation, Chance, DecisionResult, Forecast, LaterRecovery, ObjectiveStatus, Objectives, Recovery,
    RunList, RunSummary, RunView, StartedRun,
};
pub use service::{
    EntryPoint, Pooler, RenewalGap, Service, ServiceDetails, ServiceLease, ServiceLimits, ServiceList,
    ServiceOffer, ServiceRestart, ServiceSide, ServiceWork, SideMember,
};
pub use shared::{
    ChangeResult, Holder, Lock, LockList, LossDeclaration, Region, RegionList, Resource, ResourceList,
};
pub use status::{
    AgentStatus, AutomationChange, AutomationKind, Direction, EventKind, FiringResult, Health, MemberRole,
    Mode, MoveStatus, Outcome, RegionStatus, RunKind, RunStatus, ServiceState, StepKind, StepStatus,
};
pub use step::{Approval, AttemptView, Choice, Danger, Doubt, StepView};
pub use time::{DurationRange, Time};
pub use watch::{Episode, WatchReport, WatchedOutage};

#[doc(hidden)]
#[deprecated(note = "use `ChangeResult`")]
pub type Settled = ChangeResult;
#[doc(hidden)]
#[deprecated(note = "use `DecisionResult`")]
pub type Decided = DecisionResult;
#[doc(hidden)]
#[deprecated(note = "use `ObjectiveStatus`")]
pub type Outlook = ObjectiveStatus;
#[doc(hidden)]
#[deprecated(note = "use `DisabledBy`")]
pub type AutomationWord = DisabledBy;
#[doc(hidden)]
#[deprecated(note = "use `StartedRun`")]
pub type Started = StartedRun;
#[doc(hidden)]
#[deprecated(note = "use `DurationRange`")]
pub type Spread = DurationRange;
#[doc(hidden)]
#[deprecated(note = "use `Registration`")]
pub type Registered = Registration;
#[doc(hidden)]
#[deprecated(note = "use `LastSuccess`")]
pub type Practice = LastSuccess;
#[doc(hidden)]
#[deprecated(note = "use `LossDeclaration`")]
pub type Lost = LossDeclaration;
