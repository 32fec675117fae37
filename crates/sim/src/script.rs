//! A schedule as an explicit script: the initial world, the plans, and everything that happens to it, in order. It is
//! generated from a seed, but its course depends only on the script, so parts can be removed and the rest played again.

mod alerts;
mod faults;
mod generate;
mod operators;
mod plans;
pub(crate) mod services;
mod text;

use baton_plan::stored::NEWEST;
use serde::{Deserialize, Serialize};

pub use generate::{
    FIRST_SEED_WITH_BUSY_PEOPLE, FIRST_SEED_WITH_SERVICES, FIRST_SEED_WITH_UPGRADES, generate, generate_in,
};

/// A complete schedule.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Script {
    /// The initial world and its settings.
    pub world: Setting,
    /// The plans that are registered.
    pub plans: Vec<PlanSketch>,
    /// Faults and actions of people.
    pub entries: Vec<Entry>,
}

/// The initial world and its settings.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Setting {
    /// The seed for everything that the script does not fix.
    pub seed: u64,
    /// The cluster version at the start. Members and agents behave like the releases of the current version.
    #[serde(default = "newest")]
    pub cluster_version: u32,
    /// The number of coordinators.
    pub members: usize,
    /// The agents, one for each place.
    pub agents: Vec<AgentSketch>,
    /// The longest delay of a message, milliseconds.
    pub delay_ms: u64,
    /// Whether messages of one stream can overtake each other.
    pub reorder: bool,
    /// How many messages arrive twice, percent.
    pub duplicates: u32,
    /// How many messages between coordinators are lost, percent.
    pub drops: u32,
    /// The longest duration of a disk sync, milliseconds.
    pub sync_ms: u64,
    /// How many probes cannot tell, percent.
    pub cannot_tell: u32,
    /// How many actions fail, percent.
    pub failures: u32,
    /// How long faults can happen, milliseconds.
    pub faults_ms: u64,
    /// Only coordinators have faults, so no attempt may become doubtful.
    pub only_coordinators: bool,
}

/// Scripts without a version were written for the newest one.
fn newest() -> u32 {
    NEWEST
}

/// One agent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AgentSketch {
    /// Its region.
    pub region: String,
    /// How many attempts it can run at once.
    pub slots: u32,
    /// How much its boot clock is fast, parts per million.
    pub fast_ppm: i64,
}

/// A plan whose steps can be removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlanSketch {
    /// Its name.
    pub name: String,
    /// The keys before the steps, as lines of YAML.
    pub head: Vec<String>,
    /// The steps.
    pub steps: Vec<StepSketch>,
}

/// A step of such a plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepSketch {
    /// Its name.
    pub name: String,
    /// The names of the steps that it needs.
    pub needs: Vec<String>,
    /// Its other keys, in YAML's flow style.
    pub body: String,
}

/// A fault or an action of a person, and when it happens.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// When.
    pub at: At,
    /// What happens.
    pub act: ScriptAction,
}

/// When an entry happens.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum At {
    /// At this simulated time, milliseconds.
    Ms(u64),
    /// When this trigger has occurred this many times.
    Nth(Trigger, u32),
}

/// The points in a step's life at which a fault is most interesting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trigger {
    /// A leader put an entry into its log.
    Proposed,
    /// A grant was committed.
    Granted,
    /// An assignment arrived at its agent.
    Assigned,
    /// A Begin was committed.
    Begun,
    /// `started` is on its way to the disk.
    Starting,
    /// `started` is durable.
    Started,
    /// The supervisor has made its last check.
    Checked,
    /// The action has started.
    Executing,
    /// The effect has happened.
    Acted,
    /// The exit record is durable.
    Exited,
    /// `finished` is durable.
    Finished,
    /// A report arrived at the leader.
    Reported,
    /// A report was committed.
    Recorded,
    /// A probe is being asked.
    Asked,
}

/// The place that a fault affects.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Who {
    /// The place that set off the trigger, or any.
    Concerned,
    /// This one.
    Place(usize),
    /// All, with the coordinators if disks are copied or put back.
    All,
}

/// The direction in which a connection is cut.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CutDirection {
    /// From the agent to the coordinators.
    Up,
    /// From the coordinators to the agent.
    Down,
    /// Both directions.
    Both,
}

/// A fault, or an action of a person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "fields are whom, and for how many milliseconds")]
pub enum ScriptAction {
    /// The leader's process dies and is started again.
    KillLeader { ms: u64 },
    /// The leader freezes for a while.
    FreezeLeader { ms: u64 },
    /// A coordinator dies and is started again.
    KillMember { member: usize, ms: u64 },
    /// All coordinators lose power at once.
    KillAllMembers { ms: u64 },
    /// The leader is cut off from the other coordinators. With `one_way`, it can send, but not receive.
    IsolateLeader { ms: u64, one_way: bool },
    /// One coordinator receives nothing from another.
    CutMembers { from: usize, to: usize, ms: u64 },
    /// The agent's process dies and is started again. The processes that it started continue.
    KillAgent { who: Who, ms: u64 },
    /// A person stops the agent and starts it again later. The processes that it started continue.
    StopAgent { who: Who, ms: u64 },
    /// The agent's process freezes for a while. The processes that it started continue.
    FreezeAgent { who: Who, ms: u64 },
    /// Everything on the host freezes for a while.
    FreezeHost { who: Who, ms: u64 },
    /// The supervisor of one attempt and its child freeze for a while.
    FreezeAttempt { who: Who, pick: u64, ms: u64 },
    /// The host loses power and boots again.
    Reboot { who: Who, ms: u64 },
    /// The agent dies and its data folder is deleted.
    LoseFolder { who: Who, ms: u64 },
    /// The agent dies and its journal is deleted. The folders of attempts remain.
    LoseJournal { who: Who, ms: u64 },
    /// An agent is started on a copy of the data folder, on the same machine or on another.
    CloneFolder { who: Who, same_machine: bool, ms: u64 },
    /// The host's disk is copied for a later `PutBack`.
    CopyDisk { who: Who },
    /// The host loses power, and boots with the last copy of its disk.
    PutBack { who: Who, ms: u64 },
    /// A supervisor dies. Its child dies with it, unless `orphan` is set.
    KillSupervisor { who: Who, pick: u64, orphan: bool },
    /// The process of a step dies, and its supervisor notices.
    KillChild { who: Who, pick: u64 },
    /// An agent is cut off from all coordinators, or from one.
    CutAgent { who: Who, way: CutDirection, member: Option<usize>, ms: u64 },
    /// All hosts and coordinators of a region lose power and start again.
    RegionDown { region: String, ms: u64 },
    /// The wall clock of one coordinator, or of all, jumps.
    WallJump { member: Option<usize>, ms: i64 },
    /// A monitoring system says that something is wrong since this time, or that it is over since then.
    Alert { name: String, service: String, since_ms: u64, resolved: bool },
    /// A person does something.
    Operator(Op),
}

/// An action of a person. `pick` chooses among the runs and steps that fit, or among all if none fits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the fields are those of the decisions")]
pub enum Op {
    /// A run of the plan is started.
    Start { plan: String, ungraceful: bool, drill: bool, queue: bool },
    /// The plan is registered again, with another comment.
    Register { plan: String },
    /// A trigger is registered: a file in one line.
    Automate { file: String },
    /// An active run is paused.
    Pause { pick: u64 },
    /// A paused run is resumed.
    Resume { pick: u64 },
    /// An active run is canceled.
    Cancel { pick: u64, undo: bool },
    /// Any run is undone.
    Undo { pick: u64 },
    /// A failed run is reopened.
    Reopen { pick: u64 },
    /// The branch of a failed step is repeated.
    Repeat { pick: u64 },
    /// An active run is escalated, or with `step` only one step.
    Escalate { pick: u64, step: bool },
    /// A step in doubt is resolved.
    Resolve { pick: u64, how: How },
    /// A failed step or undo is skipped.
    Skip { pick: u64 },
    /// A failed step or undo is tried again.
    Retry { pick: u64 },
    /// The probe of a step in doubt is asked again.
    Ask { pick: u64 },
    /// A step that awaits approval is approved.
    Approve { pick: u64 },
    /// A step that awaits approval is declined.
    Decline { pick: u64 },
    /// A step that awaits approval is overridden.
    Override { pick: u64 },
    /// A step that awaits approval is reported as done.
    Finish { pick: u64 },
    /// The region is declared lost. With `truly`, its hosts are switched off as well.
    DeclareLost { region: String, truly: bool },
    /// The region is declared to be back.
    Restore { region: String },
    /// The capacity of a resource is set. Without `units`, the plans decide it again.
    SetCapacity { resource: String, units: Option<u32> },
    /// The cluster version is raised, unless it is the newest.
    Upgrade,
    /// A plan is started for a later time.
    StartLater { plan: String, ungraceful: bool, after_ms: u32 },
    /// An agent is drained. It takes steps again once the faults are over.
    Drain { pick: u64 },
}

/// How a person resolves a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the names are those of the resolutions")]
pub enum How {
    Succeeded,
    Failed,
    Retry,
    /// According to what the target saw.
    Truthfully,
}

impl Entry {
    /// An action of a person at this time, milliseconds.
    fn operator(ms: u64, op: Op) -> Entry {
        Entry { at: At::Ms(ms), act: ScriptAction::Operator(op) }
    }
}

impl StepSketch {
    fn new(name: &str, needs: &[&str], body: String) -> StepSketch {
        StepSketch { name: name.into(), needs: needs.iter().map(|need| (*need).to_owned()).collect(), body }
    }
}

impl PlanSketch {
    /// Whether the plan can isolate a region.
    pub(crate) fn can_isolate(&self) -> bool {
        self.head.iter().any(|line| line.starts_with("regionLoss"))
    }

    /// The plan as a YAML file.
    pub fn yaml(&self) -> String {
        let PlanSketch { name, head, steps } = self;
        let mut text = format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: {name}}}\nspec:\n");
        head.iter().for_each(|line| text += &format!("  {line}\n"));
        text += "  steps:\n";
        for StepSketch { name, needs, body } in steps {
            text += &format!("    - {{name: {name}, needs: [{}], {body}}}\n", needs.join(", "));
        }
        text
    }
}
