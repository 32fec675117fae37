//! Services, and where they are active.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use super::{
    Availability, CanaryResult, Health, Outage, PlanReadiness, ReadinessProblem, ServiceState, Time,
    WatchReport,
};

/// Services, sorted by name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct ServiceList {
    /// The services.
    pub services: Vec<Service>,
    /// The log index of this state.
    pub revision: u64,
}

/// One service that was requested by its name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct ServiceDetails {
    /// The service.
    #[serde(flatten)]
    pub service: Service,
    /// The log index of this state.
    pub revision: u64,
}

/// Something that is active in some of its regions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Service {
    /// Its name.
    pub name: String,
    /// How it is, as its clients would say.
    #[schemars(with = "Health")]
    pub health: String,
    /// When its outage began, until it is known to serve again.
    pub down_since: Option<Time>,
    /// Whether it waits for a person. Its first problem then names the command that continues.
    pub needs_person: bool,
    /// Whether Baton does something that can help, so that a person should wait.
    pub is_handled: bool,
    /// What a person can do now, if Baton manages it. The least dangerous comes first.
    pub offers: Vec<ServiceOffer>,
    /// The runs that work on it.
    pub work: Vec<ServiceWork>,
    /// The services without which it cannot serve.
    pub needs: Vec<String>,
    /// Whether it is managed, or its file names a plan that moves it.
    pub can_move: bool,
    /// Its sides in the order of its file, if Baton manages it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sides: Vec<ServiceSide>,
    /// `watch`, `ask` or `automatic`, if it has sides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failover: Option<String>,
    /// What Baton would have done, if it has ever watched the service.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub watch: Option<WatchReport>,
    /// The PgBouncers in front of it.
    pub poolers: Vec<Pooler>,
    /// All that leads its clients to the primary, including the poolers.
    pub entry_points: Vec<EntryPoint>,
    /// Its latest restart.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restart: Option<ServiceRestart>,
    /// The results of its canary.
    pub canary: Vec<CanaryResult>,
    /// For how long it was down in the last 30 days.
    pub availability: Option<Availability>,
    /// Its outages, the newest first. A list of all services has only ten of each.
    pub outages: Vec<Outage>,
    /// Its state in each of its regions.
    #[schemars(with = "BTreeMap<String, ServiceState>")]
    pub regions: BTreeMap<String, String>,
    /// A number that rises with every change.
    pub generation: u64,
    /// The run or the person that changed it last.
    pub changed_by: Option<String>,
    /// When that was.
    pub changed_at: Option<Time>,
    /// What is wrong with it.
    pub problems: Vec<ReadinessProblem>,
    /// In how many regions it may be active.
    pub limits: ServiceLimits,
    /// Why a region is unknown, or inactive only for now.
    pub reasons: BTreeMap<String, String>,
    /// Its regions that do not answer.
    pub silent: Vec<String>,
    /// The recovery from the loss of each active region. `plan` is empty if no plan would move the service.
    pub if_lost: BTreeMap<String, PlanReadiness>,
    /// The regions that the defaults `active` and `standby` of parameters stand for, as far as they have a value.
    pub defaults: BTreeMap<String, String>,
    /// The plans that change it.
    pub plans: Vec<String>,
    /// The datasets whose home follows it.
    pub data: Vec<String>,
    /// Its lease, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease: Option<ServiceLease>,
    /// The team that is responsible for it.
    pub owner: Option<String>,
    /// What it is.
    pub description: Option<String>,
    /// The text as registered.
    pub source: String,
}

/// One server of a managed service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct ServiceSide {
    /// Its region.
    pub region: String,
    /// The host to which clients connect.
    pub host: Option<String>,
    /// The port to which clients connect.
    pub port: Option<u32>,
    /// Whether its data counts, even while it is down.
    pub primary: bool,
    /// The present answer of `status`: `primary`, `standby`, `starting`, `stopped` or `unknown`.
    pub role: String,
    /// The position that it has last reported.
    pub position: Option<u64>,
    /// The history to which that position belongs.
    pub lineage: Option<String>,
    /// Whether it receives the writes of the primary.
    pub follows: bool,
    /// Whether the lease lets clients reach it, if the service has one.
    pub open: Option<bool>,
    /// The time of writes that a move to it would lose at most, if that is known.
    pub loss_ms: Option<u64>,
    /// How far a copy that follows was behind at its last answer. `loss_ms` adds the writes that may have come since.
    pub behind_ms: Option<u64>,
    /// In an active-active service: the percentage of its usual traffic that it should get.
    pub share: Option<u32>,
    /// The person who has drained it.
    pub drained_by: Option<String>,
    /// Whether a side of an active-active service is silent, or fails its checks or its clients.
    pub sick: bool,
    /// Why a move to it would be refused.
    pub obstacle: Option<String>,
    /// False if it has `failover: never`.
    pub may_take_over: bool,
    /// A side that a person must declare off before this one can take over.
    pub unfenced: Option<String>,
    /// Whether it has commits that the primary lacks, and that only a person may discard.
    pub has_own_commits: bool,
    /// Its servers, if it is a cluster. `host` is then that of its leader.
    pub members: Vec<SideMember>,
}

/// One server of a side that is a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct SideMember {
    /// The agent on its host.
    pub agent: String,
    /// Its address.
    pub host: String,
    /// The present answer of `status`: `primary`, `standby`, `starting`, `stopped` or `unknown`.
    pub role: String,
    /// Whether it is the leader of its side.
    pub leads: bool,
    /// Whether it receives writes, and has the history of its leader.
    pub follows: bool,
    /// Its keeper: `open`, `closed` or `missing`.
    pub keeper: String,
}

/// Something that a person can do with a managed service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct ServiceOffer {
    /// `enter`, `leave`, `pause`, `resume`, `discard`, `declare_off`, `accept_loss`, `cancel_restart` or `move_beside`. Later releases may add others.
    pub action: String,
    /// The side that it concerns.
    pub region: Option<String>,
    /// For `move_beside`: the service that moves there, and that this one follows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
}

/// A run that works on a service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct ServiceWork {
    /// Its id.
    pub run: String,
    /// Its purpose, such as `makes west the primary`.
    pub purpose: String,
}

/// The restart of all sides of a service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct ServiceRestart {
    /// `running`, `succeeded`, `canceled`, `refused` or `stopped`.
    pub state: String,
    /// How far it has come, or why it has ended, for people.
    pub summary: String,
    /// Whether each side runs `maintain`.
    pub maintains: bool,
    /// The sides that have not been stopped and maintained.
    pub left: Vec<String>,
}

/// A way by which clients find the primary.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct EntryPoint {
    /// `pooler`, `route`, `balancer` or `sentinel`.
    pub kind: String,
    /// Its name for people.
    pub name: String,
    /// The agent on its host.
    pub agent: Option<String>,
    /// The region of the side to which it has last led.
    pub leads_to: Option<String>,
    /// Whether it leads to the primary, and has no flaw.
    pub is_in_line: bool,
    /// What it does, for people.
    pub summary: String,
}

/// A PgBouncer that Baton points at the primary.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Pooler {
    /// The agent on its host.
    pub agent: String,
    /// Its port.
    pub port: u32,
    /// `pointed`, `draining`, `held`, `failed` or `unknown`.
    pub state: String,
    /// The same for people.
    pub summary: String,
}

/// The lease by which only one side of a service answers clients.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct ServiceLease {
    /// Its state in a few words, for people.
    pub summary: String,
    /// The region that may serve.
    pub holder: Option<String>,
    /// A number that rises with each change of the holder or the terms; 0 before the first permit.
    pub permit: u64,
    /// How long a renewal lasts. Without it, the permit is untimed, and waiting cannot end it.
    pub lasts_ms: Option<u64>,
    /// The keeper of each region: `open`, `closed` or `missing`.
    pub keepers: BTreeMap<String, String>,
    /// The longest gaps between renewals in the last 30 days, the longest first. Gaps below two seconds are not recorded.
    pub gaps: Vec<RenewalGap>,
}

/// The time from the request of one renewal of a lease to the next answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct RenewalGap {
    /// Its length.
    pub lasted_ms: u64,
    /// When the answer came.
    pub ended_at: Time,
    /// The shortest lease under which the primary would have stayed open. Without it, no lease is long enough.
    pub covering_ms: Option<u64>,
}

/// In how many regions a service may be active.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct ServiceLimits {
    /// The most regions. Unknown ones count.
    pub at_most: Option<u32>,
    /// The fewest regions. Only active ones that answer count.
    pub at_least: Option<u32>,
}

impl Service {
    /// Its health as an enum.
    pub fn health(&self) -> Health {
        Health::from_name(&self.health)
    }

    /// The regions in which it has this state.
    pub fn regions_in(&self, state: ServiceState) -> Vec<&str> {
        let regions = self.regions.iter().filter(|(_, name)| ServiceState::from_name(name) == state);
        regions.map(|(region, _)| region.as_str()).collect()
    }
}
