//! What speaks against treating a silent region as lost. A person's consent counts for one such value.
//!
//! The order of the variants is the format on disk: only append.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::legacy::{Recorded, Worded};

/// Why Baton does not isolate a region without a person.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Objection {
    /// The region is not silent. Cluster version 2 does not say why.
    NotSilent,
    /// An agent there is live.
    AgentLive,
    /// A coordinator hears it.
    Heard,
    /// Too few coordinators report its silence, or not for long enough.
    TooBrief,
    /// It is silent, but might not be lost.
    Caveat(Recorded<CaveatCause>),
    /// This other region is isolated.
    OtherIsolated(String),
    /// A step was allowed to isolate this other region.
    OtherBeingIsolated(String),
    /// The run still needs this other region, which has no live agent.
    OtherAbsent(String),
    /// The run still needs this other region, whose live agents take no steps.
    OtherDrained(String),
    /// A trigger started the run, and automation is off now.
    AutomationOff,
    /// The alert for which a trigger started the run does not fire any more.
    AlertOver,
}

/// Why a silent region might not be lost.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CaveatCause {
    /// It had no agent.
    NoAgents,
    /// At least half of its processes announced their stop.
    ProcessesStopped,
    /// All of its agents announced their stop.
    AgentsStopped,
    /// It had only this agent.
    OneAgent(String),
    /// All of its agents were on one machine.
    OneMachine,
    /// So many machines fell silent, of so many that the plan requires.
    FewMachines(u32, u32),
}

impl fmt::Display for Objection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Objection::NotSilent => f.write_str("it is not silent any more"),
            Objection::AgentLive => f.write_str("an agent there is live"),
            Objection::Heard => f.write_str("a coordinator hears it"),
            Objection::TooBrief => f.write_str("it does not count as silent by the plan's `regionLoss`"),
            Objection::Caveat(cause) => write!(f, "it is silent, but {cause}"),
            Objection::OtherIsolated(other) => write!(f, "region {other} is isolated already"),
            Objection::OtherBeingIsolated(other) => write!(f, "region {other} is being isolated already"),
            Objection::AutomationOff => f.write_str("a trigger started the run, and automation is off now"),
            Objection::AlertOver => f.write_str("the alert that started the run does not fire any more"),
            Objection::OtherDrained(other) => write!(
                f,
                "every agent in {other} is drained or being stopped, and the run needs {other} afterwards"
            ),
            Objection::OtherAbsent(other) => {
                write!(f, "no agent in {other} is live, which the run needs afterwards")
            }
        }
    }
}

impl fmt::Display for CaveatCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CaveatCause::NoAgents => f.write_str("no agent was there"),
            CaveatCause::ProcessesStopped => f.write_str("processes there were stopped, and may come back"),
            CaveatCause::AgentsStopped => f.write_str("agents there were stopped, and may come back"),
            CaveatCause::OneAgent(agent) => {
                write!(f, "only agent {agent} was there, and may have failed alone")
            }
            CaveatCause::OneMachine => {
                f.write_str("all agents there were on one machine, which may have failed alone")
            }
            CaveatCause::FewMachines(silent, required) => {
                write!(f, "{silent} of {required} machines there are known to be silent")
            }
        }
    }
}

impl Worded for CaveatCause {}
