//! Managed services: their sides, their verbs, and the plans that Baton generates from them.
//!
//! The order of the variants and fields is the format on disk: only append.

mod dns;
mod driver;
mod host_changes;
mod legacy;
mod members;

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

pub use self::dns::{DNS_KEY, DNS_NAME, DnsName, PROVES};
pub use self::driver::{Capability, Driver};
pub use self::members::{MEMBERS, NEXT_LEADER, PEERS};
use crate::plan::{Plan, Probe};
use crate::stored::{since_7, since_8};

/// The parameter of a generated plan that names the primary's region.
pub const FROM: &str = "from";
/// The parameter of a generated plan that names the side on which it works.
pub const TO: &str = "to";
/// The parameter of `follow` that says which commits it may discard.
pub const DISCARD: &str = "discard";
/// The parameter of `synchronize` that says whether commits wait for a copy.
pub const COMMITS: &str = "commits";
/// The parameter of `synchronize` with the regions of the copies. Commits wait for any one of them.
pub const COPIES: &str = "copies";
/// The parameter of each verb with the regions of all sides.
pub const SIDES: &str = "sides";
/// The parameter of `admit` with the side's part of its usual traffic, in percent.
pub const SHARE: &str = "share";
/// The parameter with the agent that runs `drain` or `admit`.
pub const RUNNER: &str = "agent-of-from";
/// The value of `with` that says how many requests of a side may fail, in percent.
pub const MAX_ERRORS: &str = "max-errors";
/// The value of `with` that says how long the requests of a side may take on average.
pub const MAX_LATENCY: &str = "max-latency";
/// The exit code with which `follow` refuses to discard commits.
pub const HAS_OWN_COMMITS: i32 = 77;
/// The variable of `promote` with the position on which the announced loss counts.
pub const ANNOUNCED_POSITION: &str = "BATON_ANNOUNCED_POSITION";
/// The variable of all verbs with the numbers of the servers that have replaced others, such as `west=17,far=23`.
pub const SERVER_NUMBERS: &str = "BATON_SERVER_NUMBERS";
/// The variable of a primary's `status` with an earlier position and the checksum that it had there, such as `1024:77`.
pub const SEEN_LOG: &str = "BATON_SEEN_LOG";
/// The variable that is `true` for the verbs of a watched service, which must change nothing.
pub const WATCHED: &str = "BATON_WATCHED";
/// The exit code with which `promote` says that the server cannot reach that position, and is still a replica.
pub const FALLS_SHORT: i32 = 76;

/// The variable of `export` and `import` that names the file with the log.
pub const RESCUE_FILE: &str = "BATON_RESCUE_FILE";
/// Their parameter with the lineage that both servers must have.
pub const RESCUE_LINEAGE: &str = "rescue-lineage";
/// Their parameter with the position of the copy.
pub const RESCUE_FROM: &str = "rescue-from";
/// Their parameter with the highest position that the primary is known to have had.
pub const RESCUE_SEEN: &str = "rescue-seen";

/// The parameter of `status` that is `true` after `release`.
pub const IS_RELEASED: &str = "is-released";
/// The output of `release` with all that Baton leaves on the server. It has one sentence in each line.
pub const REMAINS: &str = "remains";
const KEEPER_PORT: u16 = 7005;

/// The part of a service's file from which Baton keeps it serving.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Managed {
    /// In the order of the file.
    pub sides: Vec<ManagedSide>,
    /// The verb `status`. Its parameters are [`Managed::values`].
    pub status: Probe,
    /// The pause between two calls of `status` while all is well, in milliseconds.
    pub interval_ms: u64,
    /// One plan for each job that the verbs allow.
    pub plans: Vec<Plan>,
    /// Whether Baton moves it without asking, or would if it did not only watch.
    pub is_automatic: bool,
    /// How much a move may lose without asking, in milliseconds. `None` if it has no data.
    pub rpo_ms: Option<u64>,
    /// The service in whose region it runs.
    pub beside: Option<String>,
    /// The verb `examine`. It has the parameters of `status`, and the address of a copy.
    #[serde(with = "since_7")]
    pub examine: Option<Probe>,
    /// How a failover gets the last writes of a primary whose host lives.
    #[serde(with = "since_7")]
    pub rescue: Option<RescueSettings>,
    /// The verb `guard`. It has the parameters of `status`.
    #[serde(with = "since_7")]
    pub guard: Option<Probe>,
    /// The verb `release`. It has the parameters of `status`.
    #[serde(with = "since_7")]
    pub release: Option<Probe>,
    /// The PgBouncers that Baton points at the primary.
    #[serde(with = "since_7")]
    pub poolers: Vec<Pooler>,
    /// `None` if an older cluster has stored it. [`Managed::can`] answers for both.
    #[serde(default, with = "since_8")]
    pub driver: Option<Driver>,
    /// The verb `locate`, which tells where `route` leads now. It has the parameters of `status`.
    #[serde(default, with = "since_8")]
    pub locate: Option<Probe>,
    /// It has no data, and the sides other than the primary run too.
    #[serde(default, with = "since_8")]
    pub has_running_spares: bool,
    /// Baton only reports what it would have done. It has no plans, and its verbs only read.
    #[serde(default, with = "since_8")]
    pub is_watched: bool,
    /// The servers of all sides, if each side is a cluster that elects its own leader. `sides` then has the first of each.
    #[serde(default, with = "since_8")]
    pub members: Vec<ManagedSide>,
}

/// The verbs of a rescue, and its time. Both verbs have the parameters of `status`, and those named `RESCUE_…`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RescueSettings {
    /// It writes the log that a copy lacks into [`RESCUE_FILE`].
    pub export: Probe,
    /// It gives the log in that file to the copy's server.
    pub import: Probe,
    /// How long a promotion waits for them, in milliseconds.
    pub budget_ms: u64,
}

/// One process of PgBouncer.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Pooler {
    /// The agent on its host.
    pub agent: String,
    /// Its port.
    pub port: u16,
    /// The directory of its Unix socket.
    pub socket: String,
    /// The included file with the databases of the service.
    pub file: String,
}

/// One server of a managed service.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ManagedSide {
    /// Its region, which also names it.
    pub region: String,
    /// The agent on its host.
    pub agent: String,
    /// Its `host`, and the values of `with`.
    pub values: BTreeMap<String, String>,
    /// False with `failover: never`.
    pub may_take_over: bool,
}

/// The value of the parameter [`SIDES`].
pub(crate) fn list_regions(sides: &[ManagedSide]) -> String {
    Vec::from_iter(sides.iter().map(|side| side.region.as_str())).join(",")
}

/// The purpose of a generated plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Job {
    /// Starts a server in its stored role.
    Start,
    /// Stops a server that is not the primary.
    Stop,
    /// Makes a side the primary.
    Move,
    /// Makes a side a copy of the primary.
    Follow,
    /// Points clients at the primary.
    Route,
    /// Lets commits wait for a copy, or go on without one.
    Synchronize,
    /// Takes a side of an active-active service out of the traffic.
    Drain,
    /// Gives such a side a share of its traffic.
    Admit,
}

/// What a step of a generated plan does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Verb {
    /// `start`.
    Start,
    /// `stop`.
    Stop,
    /// `promote`.
    Promote,
    /// `follow`.
    Follow,
    /// `route`.
    Route,
    /// `synchronize`.
    Synchronize,
    /// `prepare`, on the side that takes over.
    Check,
    /// `prepare`, on the primary.
    Prepare,
    /// `rehearse`, in a drill.
    Rehearse,
    /// Waits until the old primary answers no client. It needs no agent.
    Fence,
    /// Waits until `status` shows the new primary. It needs no agent.
    Verify,
    /// `drain`.
    Drain,
    /// `admit`.
    Admit,
    /// `maintain`, after the `stop` of a restart.
    Maintain,
}

impl Job {
    /// All jobs, each with the end of its plan's name.
    pub const WORDS: [(&str, Job); 8] = [
        ("start", Job::Start),
        ("stop", Job::Stop),
        ("move", Job::Move),
        ("follow", Job::Follow),
        ("route", Job::Route),
        ("synchronize", Job::Synchronize),
        ("drain", Job::Drain),
        ("admit", Job::Admit),
    ];

    /// The end of its plan's name.
    pub fn word(self) -> &'static str {
        Job::WORDS.into_iter().find(|(_, job)| *job == self).map_or("", |(word, _)| word)
    }

    /// The name of its plan.
    pub fn plan(self, service: &str) -> String {
        format!("{service}-{}", self.word())
    }

    /// The service and the job for which a plan of this name would be generated.
    pub fn of_plan(plan: &str) -> Option<(&str, Job)> {
        let (service, word) = plan.rsplit_once('-')?;
        Job::WORDS.into_iter().find(|(own, _)| *own == word).map(|(_, job)| (service, job))
    }
}

impl Verb {
    const STEPS: [(&str, Verb); 14] = [
        ("start", Verb::Start),
        ("stop", Verb::Stop),
        ("promote", Verb::Promote),
        ("follow", Verb::Follow),
        ("route", Verb::Route),
        ("synchronize", Verb::Synchronize),
        ("check", Verb::Check),
        ("prepare", Verb::Prepare),
        ("rehearse", Verb::Rehearse),
        ("fence", Verb::Fence),
        ("verify", Verb::Verify),
        ("drain", Verb::Drain),
        ("admit", Verb::Admit),
        ("maintain", Verb::Maintain),
    ];

    /// The name of its step.
    pub fn step(self) -> &'static str {
        Verb::STEPS.into_iter().find(|(_, verb)| *verb == self).map_or("", |(step, _)| step)
    }

    /// The verb of a step of a generated plan.
    pub fn of_step(name: &str) -> Option<Verb> {
        let name = name.split_once('-').map_or(name, |(verb, _)| verb);
        Verb::STEPS.into_iter().find(|(step, _)| *step == name).map(|(_, verb)| verb)
    }

    /// Whether it can change the role or the data of its side.
    pub fn changes_server(self) -> bool {
        matches!(self, Verb::Start | Verb::Stop | Verb::Promote | Verb::Follow | Verb::Maintain)
    }
}

impl ManagedSide {
    /// One of its values, or an empty text.
    pub fn value(&self, name: &str) -> &str {
        self.values.get(name).map_or("", String::as_str)
    }

    /// Its host and its port, if the file has both.
    pub fn address(&self) -> Option<(&str, u16)> {
        let host = self.values.get("host").filter(|host| !host.is_empty())?;
        Some((host, self.values.get("port")?.parse().ok()?))
    }

    /// Whether its commits wait for a copy.
    pub fn is_synchronous(&self) -> bool {
        self.values.get("synchronous").is_some_and(|value| value == "true")
    }

    /// The command that starts its keeper.
    pub fn keeper_command(&self, service: &str) -> String {
        let [host, port] = ["host", "port"].map(|name| self.value(name));
        let listen = match host.parse() {
            Ok(ip) => format!("--listen {}", SocketAddr::new(ip, KEEPER_PORT)),
            Err(_) => format!("--listen 0.0.0.0:{KEEPER_PORT} --advertise {host}:{KEEPER_PORT}"),
        };
        format!(
            "baton keeper --region {} {listen} --protect {service}={port} --servers … --data-dir /var/lib/baton-keeper",
            self.region
        )
    }
}

impl Managed {
    /// Whether it has `promote`, and so needs keepers.
    pub fn has_data(&self) -> bool {
        self.rpo_ms.is_some()
    }

    /// The value of `failover`.
    pub fn failover(&self) -> &'static str {
        match (self.is_watched, self.is_automatic) {
            (true, _) => "watch",
            (_, true) => "automatic",
            _ => "ask",
        }
    }

    /// Whether all of its sides should serve.
    pub fn is_active_active(&self) -> bool {
        self.has_plan(Job::Drain)
    }

    /// Whether it has the verb `maintain`.
    pub fn can_maintain(&self) -> bool {
        self.plans.iter().filter_map(|plan| plan.steps.last()).any(|step| step.name == Verb::Maintain.step())
    }

    /// Whether it has verbs that came with release 0.7.
    pub fn has_verbs_of_0_7(&self) -> bool {
        self.examine.is_some()
            || self.rescue.is_some()
            || self.guard.is_some()
            || self.release.is_some()
            || !self.poolers.is_empty()
            || self.can_maintain()
    }

    /// Whether it has anything that came with release 0.8, and that an older cluster could not store.
    pub fn has_keys_of_0_8(&self) -> bool {
        self.locate.is_some()
            || self.has_running_spares
            || self.is_watched
            || self.has_members()
            || !self.has_data() && self.examine.is_some()
    }

    /// Whether it has a `route` for its clients. That of the driver `postgres` only moves further standbys.
    pub fn routes_clients(&self) -> bool {
        self.has_plan(Job::Route) && self.sides.iter().all(|side| side.value("standbys").is_empty())
    }

    /// Whether a synchronous primary may stop waiting for a copy that is gone.
    pub fn may_commit_alone(&self) -> bool {
        self.sides.iter().all(|side| side.value("commit-alone") != "false")
    }

    /// The side in a region.
    pub fn side(&self, region: &str) -> Option<&ManagedSide> {
        self.sides.iter().find(|side| side.region == region)
    }

    /// Whether a plan was generated for this job.
    pub fn has_plan(&self, job: Job) -> bool {
        self.plans.iter().any(|plan| Job::of_plan(&plan.name).is_some_and(|(_, own)| own == job))
    }

    /// Whether Baton can do this job, or could if it did not only watch.
    pub fn has_job(&self, job: Job) -> bool {
        self.has_plan(job) || self.is_watched && !matches!(job, Job::Route | Job::Drain | Job::Admit)
    }

    /// The parameters of `status` on a side.
    pub fn values(&self, side: &ManagedSide, primary: Option<&str>) -> BTreeMap<String, String> {
        self.values_beside(side, primary.and_then(|region| self.side(region)))
    }

    /// The same with the primary's server, which can be any of its members.
    pub fn values_beside(
        &self,
        side: &ManagedSide,
        primary: Option<&ManagedSide>,
    ) -> BTreeMap<String, String> {
        let of_primary = ["host", "port"].map(|name| {
            let value = primary.and_then(|primary| primary.values.get(name));
            (format!("primary-{name}"), value.cloned().unwrap_or_default())
        });
        side.values
            .clone()
            .into_iter()
            .chain(of_primary)
            .chain([("region".into(), side.region.clone()), (SIDES.into(), list_regions(&self.sides))])
            .collect()
    }
}
