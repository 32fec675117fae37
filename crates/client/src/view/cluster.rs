//! The cluster: members, agents and versions.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

/// The status of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ClusterStatus {
    /// The leader's ID.
    pub leader: Option<u64>,
    /// Raft's term.
    pub term: u64,
    /// Every coordinator.
    pub members: Vec<Member>,
    /// Every agent. Only the leader knows which of them are live.
    pub agents: Vec<Agent>,
    /// The cluster's id.
    pub cluster: String,
    /// The ID of the member that sent this answer.
    pub answered_by: u64,
    /// The region in which the leader should be, if an operator has set one.
    pub preferred_region: Option<String>,
    /// What an operator should know or do, one sentence each.
    pub warnings: Vec<String>,
    /// For how many days ended runs are kept. `None` means forever.
    pub runs_kept_days: Option<u32>,
}

/// One coordinator.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Member {
    /// Its id.
    pub id: u64,
    /// Its region.
    pub region: String,
    /// Its address, `HOST:PORT`.
    pub address: String,
    /// Its role.
    #[schemars(with = "super::MemberRole")]
    pub role: String,
    /// Whether the answering member has contact with it.
    pub reachable: bool,
    /// Index of its newest log entry.
    pub last_log: Option<u64>,
    /// Index of the newest entry that it has applied.
    pub applied: Option<u64>,
    /// The log entry from which its state differs from that of the answering member. One of the two is wrong.
    pub differs_at: Option<u64>,
    /// Why it accepts no writes, although it answers.
    pub cannot_write: Option<String>,
    /// Where it shows the console, `HOST:PORT`.
    pub console: Option<String>,
}

/// One agent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Agent {
    /// Its name.
    pub name: String,
    /// The region whose steps it runs.
    pub region: String,
    /// Its status.
    #[schemars(with = "super::AgentStatus")]
    pub status: String,
    /// The number of steps that it is running.
    pub running: u32,
    /// The number of steps that it can run at the same time.
    pub slots: u32,
    /// Labels, used to place steps and shown to people.
    pub labels: BTreeMap<String, String>,
    /// It gets no more steps, because a person drained it or it is being stopped.
    pub drained: bool,
}

/// The releases of members and agents, and the cluster version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Upgrade {
    /// The cluster's version.
    pub cluster_version: u32,
    /// The newest cluster version that the leader knows.
    pub newest_version: u32,
    /// Every coordinator.
    pub members: Vec<MemberRelease>,
    /// Every agent.
    pub agents: Vec<AgentRelease>,
    /// Why the next version cannot be finalized yet, one sentence each.
    pub waits_for: Vec<String>,
    /// What can go wrong until the next version is finalized, one sentence each.
    pub dangers: Vec<String>,
    /// The log index of this state.
    pub revision: u64,
}

/// The release of a coordinator.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct MemberRelease {
    /// Its id.
    pub id: u64,
    /// Its region.
    pub region: String,
    /// Whether it answers.
    pub reachable: bool,
    /// The version of its program. The first release does not report it.
    pub release: Option<String>,
    /// The newest cluster version that it knows.
    pub newest_version: Option<u32>,
}

/// The release of an agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct AgentRelease {
    /// Its name.
    pub name: String,
    /// The region whose steps it runs.
    pub region: String,
    /// The version of its program. The first release does not report it.
    pub release: Option<String>,
}

impl ClusterStatus {
    /// The leader, if it is among the members.
    pub fn leading_member(&self) -> Option<&Member> {
        self.members.iter().find(|member| Some(member.id) == self.leader)
    }
}
