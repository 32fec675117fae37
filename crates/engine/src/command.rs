//! The commands that the log can contain.
//!
//! The order of the variants is the format on disk: only append.

pub(crate) mod properties;
pub(crate) mod size;

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::automation::Kind;
use baton_plan::plan::Plan;
use baton_plan::stored::{since_2, since_3, since_4, since_5};
use baton_plan::{Automation, StepTemplate};
use serde::{Deserialize, Serialize};

use crate::access::state::AccessChange;
use crate::data::state::CopyState;
use crate::log::outcome::{Direction, ProbeAnswer};
use crate::log::stamp::Stamp;
use crate::managed;
use crate::plans::document::ChangeSet;
use crate::readiness_results::CheckResult;
use crate::run::forecast::Forecast;

pub use crate::log::agent::{AgentInstance, AttemptKey, AttemptResult, Join};
pub use crate::log::answer::{Answer, Reply};
pub use crate::log::drill::{Disturbances, LeaderDrill, LeaderFault};
pub use crate::log::moves::{MoveRequest, MoveResult, ServiceMove};
pub use crate::log::observation::{ALERTMANAGER, ContactUpdate, Signal, SilentCoordinators};
pub use crate::log::request::{
    AdminAction, AgentChange, AutomationChange, Cause, Choice, Correction, Decision, Mode, Request,
    Resolution, Subject,
};

/// One log entry: all commands that waited at the leader, with one stamp.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Batch {
    /// When the leader proposed it.
    pub stamp: Stamp,
    /// The leader's term. If another term has begun since, the whole batch is refused, because its stamp comes from the
    /// clock of a replaced leader.
    pub term: u64,
    /// The commands, applied in order.
    pub commands: Vec<Command>,
}

/// Everything that the log can ask of the state.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Command {
    /// A new leader begins its term.
    BeginTerm {
        /// Its id.
        node: u64,
    },
    /// Keep a checked plan as a new version.
    RegisterPlan {
        /// Who asks.
        request: Request,
        /// The checked plan; the text is never parsed again.
        plan: Box<Plan>,
        /// The text as written, to show it again.
        source: String,
    },
    /// Keep a checked step template as a new version.
    RegisterTemplate {
        /// Who asks.
        request: Request,
        /// The checked template.
        template: Box<StepTemplate>,
        /// The text as written, to show it again.
        source: String,
    },
    /// Start a run.
    StartRun {
        /// Who asks.
        request: Request,
        /// The plan's name.
        plan: String,
        /// The version to start. It must be the newest; `None` means the newest.
        version: Option<u32>,
        /// The parameters that were given.
        params: BTreeMap<String, String>,
        /// Whether the old side is shut down gracefully or treated as gone.
        mode: Mode,
        /// Whether the run is a drill.
        drill: bool,
        /// Wait for locks that another run holds, instead of being refused.
        queue: bool,
        /// Random text from the proposer, which makes the run's idempotency keys unique across clusters.
        #[serde(with = "since_2")]
        salt: String,
        /// Wall time before which it does not begin, Unix milliseconds; 0: at once.
        #[serde(with = "since_2")]
        not_before_wall_ms: i64,
        /// Only for a drill.
        #[serde(with = "since_4")]
        disturbances: Disturbances,
    },
    /// A person decides about a run.
    Decide {
        /// Who decides.
        request: Request,
        /// The run.
        run: String,
        /// The decision.
        decision: Decision,
        /// The reason or the evidence.
        reason: String,
        /// The number of the step's question that the person has read.
        #[serde(with = "since_3")]
        question: Option<u64>,
    },
    /// Declare a region gone for good, by a person's decision: nothing that ran there can act any more (rule R5).
    DeclareLost {
        /// Who declares it.
        request: Request,
        /// The region.
        region: String,
        /// Why; must not be empty.
        reason: String,
    },
    /// Take back the declaration that a region is lost.
    RestoreRegion {
        /// Who takes it back.
        request: Request,
        /// The region.
        region: String,
        /// Why.
        reason: String,
    },
    /// Set a resource's capacity for the whole cluster. It overrides the plans.
    SetCapacity {
        /// Who asks.
        request: Request,
        /// The resource's name.
        resource: String,
        /// Units; `None` returns to the capacity in the plans.
        capacity: Option<u32>,
        /// Why.
        reason: String,
    },
    /// An agent wants to join, or has returned.
    JoinAgent(Join),
    /// An agent's lease has expired at the leader.
    ExpireAgent {
        /// The agent.
        instance: AgentInstance,
    },
    /// An agent asks whether an attempt may act (rule R2).
    Begin {
        /// The agent.
        instance: AgentInstance,
        /// The attempt.
        key: AttemptKey,
    },
    /// An agent reports how an attempt ended.
    Report {
        /// The agent.
        instance: AgentInstance,
        /// The attempt.
        key: AttemptKey,
        /// How it ended.
        ending: AttemptResult,
    },
    /// An agent reports the answer of a probe.
    AnswerProbe {
        /// The agent.
        instance: AgentInstance,
        /// The attempt, with the probe's own token.
        key: AttemptKey,
        /// The answer.
        answer: ProbeAnswer,
        /// The reason, for people.
        reason: String,
    },
    /// The value of an expression, which the leader evaluated outside of apply.
    Evaluate {
        /// The run.
        run: String,
        /// The step's name.
        step: String,
        /// Which expression of the step.
        subject: Subject,
        /// The value, or why there is none.
        result: Result<bool, String>,
    },
    /// A deadline in the state has passed.
    Tick,
    /// The state was restored from a copy, and what followed the copy is unknown. Applied to the copy itself before a
    /// cluster starts with it; no leader proposes it.
    BeginEpoch {
        /// See [`crate::state::epoch::after`].
        epoch: u64,
        /// Why the epoch began.
        cause: Cause,
    },
    /// After a restore, an agent reports what it has done.
    Recount {
        /// The agent.
        instance: AgentInstance,
        /// Attempts that its journal holds.
        held: Vec<AttemptKey>,
        /// Attempts that are over and acknowledged: the newest of each step, without its number.
        over: Vec<AttemptKey>,
        /// By token: whether an attempt was a step or its undo, as far as the journal says.
        #[serde(with = "since_5")]
        directions: BTreeMap<u64, Direction>,
    },
    /// Retire the id of a removed coordinator for good.
    RetireMember {
        /// The id.
        node: u64,
    },
    /// Set the region where the leader should be. The leader decides when to hand over.
    PreferRegion {
        /// Who asks.
        request: Request,
        /// The region; `None` means anywhere.
        region: Option<String>,
    },
    /// Raise the cluster version, which says how members write data and apply commands. It rises by one at a time.
    RaiseVersion {
        /// The next version.
        to: u32,
    },
    /// The state continues in another cluster than the original. Applied to the copy itself, like `BeginEpoch`.
    Descend {
        /// The id of the original cluster. Its agents may join this one.
        from: String,
    },
    /// An agent was refused. Steps that wait for one in its region say so.
    RefuseAgent {
        /// The agent's name.
        agent: String,
        /// The region that it wanted to serve.
        region: String,
        /// The reason that it was given.
        reason: String,
    },
    /// Coordinators hear other regions than before.
    ObserveRegions {
        /// What has changed, by region.
        seen: BTreeMap<String, ContactUpdate>,
    },
    /// Keep a checked trigger or notification.
    RegisterAutomation {
        /// Who asks.
        request: Request,
        /// The checked file.
        automation: Box<Automation>,
        /// The text as written, to show it again.
        source: String,
    },
    /// Enable, disable or delete a trigger or a notification.
    ChangeAutomation {
        /// Who asks.
        request: Request,
        /// Its kind.
        kind: Kind,
        /// Its name.
        name: String,
        /// What shall happen to it.
        change: AutomationChange,
        /// Why.
        reason: String,
    },
    /// Turn everything that starts by itself off, or on again.
    SwitchAutomation {
        /// Who asks.
        request: Request,
        /// Whether automation is turned off.
        off: bool,
        /// Why.
        reason: String,
    },
    /// A signal has come.
    ReceiveSignal {
        /// Who sent it; the id recognizes a signal that is sent twice.
        request: Request,
        /// The signal.
        signal: Signal,
        /// When the alert began, or when it was over if it is resolved, by the sender's clock. An event without an end has
        /// none.
        #[serde(with = "since_3")]
        since_wall_ms: Option<i64>,
        /// Plans whose triggers and drills it does not concern, because the sender has no role for them.
        #[serde(with = "since_3")]
        spared_plans: BTreeSet<String>,
    },
    /// Change who may do what.
    ChangeAccess {
        /// Who asks.
        request: Request,
        /// The change.
        change: AccessChange,
    },
    /// Somebody has done something that the state does not decide, for the audit.
    Note {
        /// Who; the id is new each time.
        request: Request,
        /// What was done.
        done: AdminAction,
    },
    /// Keep how long a run that has begun will probably take.
    RecordForecast {
        /// The run.
        run: String,
        /// The forecast.
        forecast: Box<Forecast>,
    },
    /// Record that a run will probably miss its objective.
    WarnOfMiss {
        /// The run.
        run: String,
        /// How long its recovery will probably take, milliseconds.
        expected_ms: u64,
    },
    /// Somebody stops an agent. Its lease ends later, and this proves nothing about its attempts.
    StopAgent {
        /// The agent.
        instance: AgentInstance,
    },
    /// Nobody led for longer than an election takes, so nobody knows what was stopped in that time.
    NoteOutage {
        /// When the log's newest entry before it was written, by the wall clock: all coordinators may have been put back to
        /// that time. `None` if one of them has been running since.
        may_be_old: Option<i64>,
    },
    /// Say whether any machine was put back to an older copy during an outage.
    ConfirmData {
        /// Who says so.
        request: Request,
        /// Whether any machine was restored.
        restored: bool,
        /// Why.
        reason: String,
    },
    /// Drain an agent, let it take steps again, or remove it.
    ChangeAgent {
        /// Who asks.
        request: Request,
        /// The agent's name.
        agent: String,
        /// What shall happen to it.
        change: AgentChange,
        /// Why.
        reason: String,
    },
    /// Set for how long ended runs are kept.
    SetRetention {
        /// Who asks.
        request: Request,
        /// From their end on, in milliseconds; `None` means forever.
        keep_ms: Option<u64>,
        /// Why.
        reason: String,
    },
    /// A check of a plan's readiness has another result than the one before.
    RecordReadiness {
        /// The plan.
        plan: String,
        /// The new result.
        result: Box<CheckResult>,
    },
    /// Keep what the leader has measured about a copy of a dataset.
    RecordCopy {
        /// The dataset.
        data: String,
        /// The region of the copy.
        copy: String,
        /// The dataset's generation when the measurement began.
        generation: u64,
        /// What is known of the copy.
        state: Box<CopyState>,
    },
    /// An agent reports that the process of a step with `lasts` is ready.
    Ready {
        /// The agent.
        instance: AgentInstance,
        /// The attempt.
        key: AttemptKey,
        /// The outputs that it has written so far.
        outputs: BTreeMap<String, String>,
    },
    /// A person says whether a service is active in a region.
    SetService {
        /// Who says so.
        request: Request,
        /// The service.
        service: String,
        /// The region.
        region: String,
        /// Whether it is active there.
        active: bool,
        /// Why.
        reason: String,
    },
    /// The check of a service has twice given an answer that its record lacks.
    RecordServiceCheck {
        /// The service.
        service: String,
        /// The region.
        region: String,
        /// The service's generation when the check began.
        generation: u64,
        /// The answer.
        active: bool,
    },
    /// The leader has found that a gate does not hold.
    CloseGate {
        /// The run.
        run: String,
        /// The step's name.
        step: String,
        /// Each comparison that is false, with its values.
        findings: Vec<String>,
    },
    /// The program that led a leader drill reports the result, for one of the drill's runs.
    RecordLeaderDrill {
        /// Who asks.
        request: Request,
        /// The run.
        run: String,
        /// The result.
        result: LeaderDrill,
    },
    /// Deletes a plan. Its runs stay readable.
    DeletePlan {
        /// Who asks.
        request: Request,
        /// The plan's name.
        plan: String,
        /// Why.
        reason: String,
    },
    /// The check of a service has twice given no answer.
    RecordFailedCheck {
        /// The service.
        service: String,
        /// The region.
        region: String,
        /// Why.
        reason: String,
    },
    /// The leader has seen a change in the keepers of a service, or in the promises of its lease.
    ObserveLease {
        /// The service.
        service: String,
        /// The present facts.
        seen: Box<baton_lease::Observation>,
        /// For how long the holder's timer has been over, in milliseconds.
        closed_for_ms: u64,
    },
    /// Start a run for each service that must move.
    MoveServices {
        /// Who asks.
        request: Request,
        /// The services and their destination.
        wanted: MoveRequest,
        /// The plans for which the sender has a role; `None` means all.
        allowed_plans: Option<BTreeSet<String>>,
        /// As for `StartRun`.
        salt: String,
    },
    /// Correct a run, and attempt its failed steps again.
    CorrectRun {
        /// Who asks.
        request: Request,
        /// The run.
        run: String,
        /// The new values.
        correction: Correction,
        /// Why.
        reason: String,
        /// The number of a warning that the person has read.
        question: Option<u64>,
    },
    /// Register and delete many documents: all of them, or none.
    Apply {
        /// Who asks.
        request: Request,
        /// Covers the files and the flags. The changes cannot identify a request, because they depend on the state.
        digest: String,
        /// What differs from the state.
        changes: Box<ChangeSet>,
    },
    /// Adds a note to the timeline of a run.
    AddNote {
        /// Who writes it.
        request: Request,
        /// The run.
        run: String,
        /// The note.
        text: String,
    },
    /// The leader says where people find the console.
    AnnounceConsole {
        /// The address, without a path. `None` if the leader serves no console.
        url: Option<String>,
    },
    /// The leader has found that a gate holds, and that it would whatever its copies lose.
    PassGate {
        /// The run.
        run: String,
        /// The step's name.
        step: String,
    },
    /// The verb `status` has answered on a side of a managed service, or has failed.
    RecordStatus {
        /// The service.
        service: String,
        /// The side.
        region: String,
        /// When the leader asked.
        asked: Stamp,
        /// The answer, or why there is none.
        answer: Result<managed::Status, String>,
    },
    /// The pilot has decided about a managed service.
    Steer {
        /// The service.
        service: String,
        /// The service's generation when the pilot read it.
        generation: u64,
        /// What shall happen.
        orders: Vec<managed::Order>,
        /// As for `StartRun`.
        salt: String,
    },
    /// A person asks something of a managed service.
    Wish {
        /// Who asks.
        request: Request,
        /// The service.
        service: String,
        /// What shall happen.
        wish: managed::Wish,
        /// Why.
        reason: String,
        /// As for `StartRun`.
        salt: String,
    },
    /// The leader has noticed something about the clients of a service.
    RecordClients {
        /// The service.
        service: String,
        /// The revision of its canary.
        revision: u64,
        /// What it has noticed.
        news: crate::clients::ClientNews,
    },
    /// An agent has reported the requests of a drill's canary.
    RecordTrace {
        /// The run of the drill.
        run: String,
        /// The agent's region.
        sender: String,
        /// All of its requests so far.
        trace: crate::clients::Trace,
    },
    /// The verb `examine` has answered on a side of a managed service, or has failed.
    RecordFindings {
        /// The service.
        service: String,
        /// The side.
        region: String,
        /// When the leader asked, in cluster time.
        asked_ms: u64,
        /// The findings, or why there is no answer.
        answer: Result<Vec<baton_plan::finding::Finding>, String>,
    },
    /// The leader has read the newest progress of a verb.
    RecordProgress {
        /// The service.
        service: String,
        /// The token of the attempt.
        token: u64,
        /// What it has printed last.
        report: managed::ProgressReport,
    },
    /// The leader has tried to give a copy the log of the primary.
    RecordRescue {
        /// The service.
        service: String,
        /// What it has tried.
        transfer: Box<managed::Transfer>,
        /// How that has ended.
        result: managed::TransferResult,
    },
    /// The leader has called `release` on a side of a service that is being deleted.
    RecordRelease {
        /// The service.
        service: String,
        /// The region of the side.
        region: String,
        /// Why it has failed.
        failure: Option<String>,
    },
    /// The state of a pooler has changed. From cluster version 8 on, the leader writes `RecordEntryPoint`.
    RecordPooler {
        /// The service.
        service: String,
        /// The pooler's place in the file.
        index: usize,
        /// Its new state.
        state: crate::managed::PoolerState,
    },
    /// The leader has seen something new of an entry point.
    RecordEntryPoint {
        /// The service.
        service: String,
        /// The entry point.
        entry_point: Box<managed::EntryPoint>,
        /// `None` if its agent no longer offers it.
        seen: Option<Box<managed::Observation>>,
    },
}
