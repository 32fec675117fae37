//! The question that a person is asked before a step or a run could harm a service.
//!
//! The order of the variants is the format on disk: only append.

use std::fmt;

use baton_plan::duration::format;
use serde::{Deserialize, Serialize};

/// A change of a service that the guard does not allow.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LimitWarning {
    pub(crate) service: String,
    /// The region that the step changes.
    pub(crate) region: String,
    pub(crate) breach: Breach,
}

/// What is wrong with a change. The lists name the other regions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Breach {
    TooMany {
        most: u32,
        active: Vec<String>,
        unknown: Vec<String>,
    },
    TooFew {
        least: u32,
        serving: Vec<String>,
    },
    /// The service is not registered, or lacks the region.
    NoSuchSide,
    /// It is the last side that may serve. The successor is the region that the run would activate.
    NoSuccessor {
        serves: bool,
        successor: Option<(String, Unfit)>,
    },
    /// The side is active, and the step must not be repeated.
    AlreadyActive,
    /// A stop on this agent may still act.
    LateStop(String),
    /// The service has moved since the run took these values from it.
    Moved(String),
    /// This run has activated the side, and did not finish.
    Unfinished(String),
    /// The record shows all changes of the plan already.
    NoChange,
    /// The plan would stop and activate the same side, because only one of its regions was given.
    Circle,
    /// The lease cannot pass to the side without the keeper in this region.
    NoKeeper(String),
    /// The side has not followed the holder of the permit.
    Stale,
    /// The step would make a copy of the side that has the permit, or had it last.
    HolderWouldFollow,
    /// The side cannot be closed before it stops being a copy.
    StaysOpen,
    /// The run was started because the side was down, and it serves again.
    Recovered,
    /// The keeper in this region is heard, but cannot confirm the permit.
    FaultyKeeper(String),
    /// The side would stop being a copy, and its keeper cannot close it to all clients.
    Uncovered,
    /// The side would lose too much of a dataset.
    Loss(Loss),
}

/// A loss that is unknown, or beyond its limit. It has no measured value, so the question stays the same while it lasts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Loss {
    pub(crate) data: String,
    pub(crate) limit_ms: u64,
    pub(crate) is_known: bool,
    /// It counts until the lease has closed the home.
    pub(crate) is_revoked: bool,
}

/// Why a side cannot take over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Unfit {
    Absent,
    /// No agent in this region accepts a step that it needs.
    NoAgent(String),
    /// The copy of this dataset.
    Copy(String),
    /// The service may be active in these regions too.
    NoRoom(Vec<String>),
    /// A stop on this agent may still act.
    LateStop(String),
    /// The lease cannot pass to it without the keeper in this region.
    NoKeeper(String),
    /// It has not followed the holder of the permit.
    Stale,
    /// The keeper in this region is heard, but cannot confirm the permit.
    FaultyKeeper(String),
}

impl LimitWarning {
    pub(crate) fn new(service: &str, region: &str, breach: Breach) -> LimitWarning {
        LimitWarning { service: service.to_owned(), region: region.to_owned(), breach }
    }

    pub(crate) fn loss(&self) -> Option<&Loss> {
        if let Breach::Loss(loss) = &self.breach { Some(loss) } else { None }
    }

    /// Whether a person who overrides this warning has accepted the loss in another one.
    pub(crate) fn covers_loss(&self, other: &LimitWarning) -> bool {
        let Some(loss) = other.loss().filter(|_| self.service == other.service) else { return false };
        match &self.breach {
            Breach::Loss(own) => {
                self.region == other.region && own.data == loss.data && (loss.is_known || !own.is_known)
            }
            Breach::Stale => self.region == other.region,
            Breach::NoSuccessor { successor: Some((region, Unfit::Stale)), .. } => *region == other.region,
            Breach::NoSuccessor { successor: Some((region, Unfit::Copy(data))), .. } => {
                *region == other.region && *data == loss.data
            }
            _ => false,
        }
    }

    /// Whether it says that no agent could activate the successor.
    pub(crate) fn lacks_agent(&self) -> bool {
        matches!(self.breach, Breach::NoSuccessor { successor: Some((_, Unfit::NoAgent(_))), .. })
    }

    /// Whether it only says that a side which is not known to serve lacks a successor.
    pub(crate) fn is_about_outage(&self) -> bool {
        matches!(self.breach, Breach::NoSuccessor { serves: false, .. })
    }
}

impl fmt::Display for Unfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unfit::Absent => f.write_str("it is silent, isolated or lost"),
            Unfit::NoAgent(region) => write!(f, "no agent in {region} accepts a step that it needs"),
            Unfit::Copy(data) => write!(f, "its copy of {data} is not ready (`baton data show {data}`)"),
            Unfit::NoKeeper(region) => write!(f, "the lease needs the keeper in {region}, which is missing"),
            Unfit::FaultyKeeper(region) => write!(f, "the keeper in {region} cannot confirm a permit"),
            Unfit::Stale => f.write_str("no step with `follows` has made it a copy"),
            Unfit::NoRoom(others) => write!(f, "the service may be active in {} too", others.join(", ")),
            Unfit::LateStop(agent) => {
                write!(f, "an earlier stop on {agent} may still act (`service set` says that it has ended)")
            }
        }
    }
}

impl fmt::Display for LimitWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LimitWarning { service, region, breach } = self;
        match breach {
            Breach::TooMany { most, active, unknown } => {
                let facts = [("is", active), ("may be", unknown)]
                    .into_iter()
                    .filter(|(_, regions)| !regions.is_empty());
                let facts = Vec::from_iter(
                    facts.map(|(verb, regions)| format!("{verb} active in {}", regions.join(", "))),
                );
                write!(
                    f,
                    "{service} {}, so making it active in {region} too would break `atMost: {most}`",
                    facts.join(" and ")
                )
            }
            Breach::TooFew { least, serving } if serving.is_empty() => {
                write!(
                    f,
                    "no other region is known to serve {service}, so taking it out of {region} would break `atLeast: {least}`"
                )
            }
            Breach::TooFew { least, serving } => {
                write!(
                    f,
                    "only {} would serve {service}, so taking it out of {region} would break `atLeast: {least}`",
                    serving.join(", ")
                )
            }
            Breach::NoSuccessor { serves, successor } => {
                let verb = if *serves { "serves" } else { "may serve" };
                write!(f, "stopping {region}, the last side that {verb} {service}, would leave none: ")?;
                match successor {
                    Some((other, unfit)) => write!(f, "{other} cannot take over, because {unfit}"),
                    None => f.write_str("no remaining step activates another"),
                }
            }
            Breach::AlreadyActive => write!(
                f,
                "{service} may be active in {region} already, and no probe confirms this step, which must not happen twice"
            ),
            Breach::LateStop(agent) => {
                write!(f, "an earlier stop of {service} in {region} may still act on {agent}")
            }
            Breach::Moved(direction) => {
                let now = if region.is_empty() { "no region" } else { region };
                write!(
                    f,
                    "it has taken {direction} from {service}, which has moved since, and is active in {now}"
                )
            }
            Breach::Unfinished(run) => write!(
                f,
                "it would take {service} out of {region}, where {run} has activated it without finishing; to finish that move \
                 instead, give both regions with `--param`"
            ),
            Breach::NoChange => {
                write!(f, "{service} is already active in {region} only, so its work is done")
            }
            Breach::NoKeeper(missing) => write!(
                f,
                "the lease of {service} cannot pass to {region}, because the keeper in {missing} is missing; an override says that the \
                 other side is off, and the lease then no longer guarantees one writer"
            ),
            Breach::FaultyKeeper(faulty) => write!(
                f,
                "the lease of {service} cannot pass to {region}, because the keeper in {faulty} cannot confirm a permit (`baton service \
                 show {service}`); an override says that the other side is off, and the lease then no longer guarantees one writer"
            ),
            Breach::Uncovered => write!(
                f,
                "{region} could become a second writer of {service}, because its keeper cannot close it to all clients"
            ),
            Breach::Stale => write!(
                f,
                "{region} may lack writes of {service}, because no step with `follows` has made it a copy"
            ),
            Breach::HolderWouldFollow => write!(
                f,
                "{region} may be the last side that has served {service}, and would lose its writes as a copy"
            ),
            Breach::StaysOpen => write!(
                f,
                "{region} could become a second writer of {service}, because the lease cannot close it without its keepers"
            ),
            Breach::Recovered => write!(f, "{service} was down in {region}, but serves there again"),
            Breach::Loss(Loss { data, limit_ms, is_known: true, .. }) => {
                write!(
                    f,
                    "{region} would lose more than the {} of {data} that may be lost",
                    format(*limit_ms)
                )
            }
            Breach::Loss(Loss { data, limit_ms, .. }) => {
                write!(
                    f,
                    "it is unknown how much of {data} {region} would lose, and only {} may be lost",
                    format(*limit_ms)
                )
            }
            Breach::Circle => write!(f, "its plan would move {service} from {region} to {region}"),
            Breach::NoSuchSide => write!(
                f,
                "no service `{service}` with a region `{region}` is registered, so its limits are unknown"
            ),
        }
    }
}
