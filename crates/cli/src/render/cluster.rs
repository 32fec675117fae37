//! The status of the cluster, and its agents.

use baton_report::services::usual_word;
use std::fmt::Write;

use baton_client::view::{Agent, AgentStatus, ClusterStatus, MemberRole};
use owo_colors::{OwoColorize, Style};
use serde::Serialize;

use super::{Cell, Table, or_dash, printable};
use crate::output::Data;

/// The status, with the name of the cluster and of the user who asks.
#[derive(Debug, Serialize)]
pub(crate) struct NamedStatus {
    #[serde(flatten)]
    pub(crate) status: ClusterStatus,
    pub(crate) cluster_name: Option<String>,
    pub(crate) user: Option<String>,
    #[serde(skip)]
    pub(crate) heading: String,
}

impl Data for NamedStatus {
    fn table(&self) -> String {
        format!("{}\n{}", printable(&self.heading), self.status.table())
    }

    fn names(&self) -> Vec<String> {
        self.status.names()
    }
}

impl Data for ClusterStatus {
    fn table(&self) -> String {
        let Self { term, answered_by, .. } = self;
        let mut page = match self.leader {
            Some(leader) => format!("{} leads, in term {term}\n", format!("coordinator {leader}").bold()),
            None => {
                format!(
                    "{} (term {term}, according to coordinator {answered_by})\n",
                    "there is no leader".red().bold()
                )
            }
        };
        if let Some(region) = &self.preferred_region {
            let _ = writeln!(page, "the leader should be in {}", printable(region));
        }
        for member in &self.members {
            if let Some(index) = member.differs_at {
                let warning = format!("COORDINATORS {} AND {answered_by} HAVE DIFFERENT STATES", member.id);
                let _ = writeln!(
                    page,
                    "{}, since log entry {index} or before: take a backup, compare them with `baton run events`, and replace the wrong one",
                    warning.red().bold()
                );
            }
        }
        for warning in &self.warnings {
            let _ = writeln!(page, "{} {warning}", "warning:".yellow().bold());
        }
        page.push('\n');
        page += &members(self);
        if !self.agents.is_empty() {
            let _ = write!(page, "\n{}", agents(&self.agents));
        }
        page
    }

    fn names(&self) -> Vec<String> {
        self.members.iter().map(|member| member.id.to_string()).collect()
    }
}

fn members(status: &ClusterStatus) -> String {
    Table::of(&status.members)
        .column("COORDINATOR", |member| member.id)
        .column("REGION", |member| &member.region)
        .column("ADDRESS", |member| &member.address)
        .styled("ROLE", |member| match member.role() {
            MemberRole::Leader => Cell::new(&member.role, Style::new().green()),
            _ => Cell::from(member.role.as_str()),
        })
        .styled("REACHABLE", |member| yes_or_no(member.reachable))
        .column("LOG", |member| or_dash(member.last_log))
        .column("APPLIED", |member| or_dash(member.applied))
        .styled("WRITES", |member| {
            if member.reachable { yes_or_no(member.cannot_write.is_none()) } else { Cell::from("-") }
        })
        .text()
}

fn yes_or_no(is_well: bool) -> Cell {
    if is_well { Cell::from("yes") } else { Cell::new("no", Style::new().red()) }
}

fn agents(agents: &[Agent]) -> String {
    Table::of(agents)
        .column("AGENT", |agent| &agent.name)
        .column("REGION", |agent| &agent.region)
        .styled("STATUS", |agent| match agent.status() {
            _ if agent.drained => Cell::from("drained"),
            AgentStatus::Live => Cell::new(&agent.status, Style::new().green()),
            _ => Cell::new(usual_word(&agent.status), Style::new().yellow()),
        })
        .column("RUNNING", |agent| agent.running)
        .column("SLOTS", |agent| agent.slots)
        .column("LABELS", |agent| {
            agent.labels.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(",")
        })
        .text()
}

/// What was done with an agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum AgentChange {
    Drain,
    Resume,
    Remove,
}

impl AgentChange {
    /// As the protocol writes it.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            AgentChange::Drain => "drain",
            AgentChange::Resume => "resume",
            AgentChange::Remove => "remove",
        }
    }
}

/// The answer to a change of an agent.
#[derive(Debug, Serialize)]
pub(crate) struct AgentChanged {
    pub(crate) agent: String,
    pub(crate) change: AgentChange,
    pub(crate) revision: u64,
}

impl Data for AgentChanged {
    fn table(&self) -> String {
        let agent = &self.agent;
        match self.change {
            AgentChange::Drain => {
                format!("agent {agent} gets no more steps until it is restarted or resumed\n")
            }
            AgentChange::Resume => format!("agent {agent} gets steps again\n"),
            AgentChange::Remove => format!("agent {agent} is removed\n"),
        }
    }

    fn names(&self) -> Vec<String> {
        vec![self.agent.clone()]
    }
}

/// The agents of a cluster.
#[derive(Debug, Serialize)]
pub(crate) struct AgentList {
    agents: Vec<Agent>,
}

impl From<ClusterStatus> for AgentList {
    fn from(status: ClusterStatus) -> Self {
        Self { agents: status.agents }
    }
}

impl Data for AgentList {
    fn table(&self) -> String {
        if self.agents.is_empty() { "no agents\n".into() } else { agents(&self.agents) }
    }

    fn names(&self) -> Vec<String> {
        self.agents.iter().map(|agent| agent.name.clone()).collect()
    }
}
