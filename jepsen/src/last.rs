//! The state in which a test leaves the cluster, after everything was healed.

use std::collections::BTreeMap;

use baton_client::view::RunView;
use baton_client::{Client, Error, Filter};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::secured;

/// The cluster's state at the end of a test.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct FinalState {
    pub(crate) runs: Vec<Run>,
    /// Newest version of every plan.
    pub(crate) plans: BTreeMap<String, u64>,
    /// What each trigger has done, the newest first.
    #[serde(default)]
    pub(crate) triggers: BTreeMap<String, Vec<Firing>>,
    /// The last digest of each run's timeline, as each coordinator reports it.
    pub(crate) members: BTreeMap<String, BTreeMap<String, String>>,
}

/// What a trigger did.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Firing {
    pub(crate) at: Option<String>,
    pub(crate) cause: String,
    /// `started`, `asked`, `watched` or `held`.
    pub(crate) result: String,
    pub(crate) run: Option<String>,
    /// Why it was held back.
    pub(crate) reason: Option<String>,
}

/// One run.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Run {
    pub(crate) run: String,
    pub(crate) plan: String,
    pub(crate) params: BTreeMap<String, String>,
    /// Who started it.
    pub(crate) operator: String,
    pub(crate) status: String,
    pub(crate) reason: Option<String>,
    pub(crate) ended_at: Option<String>,
    pub(crate) needs_operator: bool,
    pub(crate) takeovers: u64,
    pub(crate) waits_for_locks: Vec<Value>,
    pub(crate) steps: Vec<Step>,
    pub(crate) events: Vec<Event>,
}

/// One step.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Step {
    pub(crate) step: String,
    pub(crate) status: String,
    pub(crate) reason: Option<String>,
    pub(crate) kind: String,
    /// `do` or `undo`.
    pub(crate) direction: String,
    pub(crate) idempotent: bool,
    pub(crate) undoable: bool,
    pub(crate) needs: Vec<String>,
    pub(crate) attempts: Vec<Attempt>,
}

/// One attempt.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Attempt {
    pub(crate) attempt: u64,
    pub(crate) token: u64,
    pub(crate) agent: Option<String>,
    pub(crate) direction: String,
    pub(crate) outcome: Option<String>,
    pub(crate) begun: bool,
}

/// One line of a timeline.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Event {
    pub(crate) sequence: u64,
    pub(crate) kind: String,
    pub(crate) step: Option<String>,
    pub(crate) text: String,
    pub(crate) revision: u64,
    pub(crate) digest: String,
}

impl Run {
    /// A run without its events.
    pub(crate) fn of(view: &RunView) -> serde_json::Result<Run> {
        convert(view)
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.ended_at.is_some()
    }

    pub(crate) fn step(&self, name: &str) -> Option<&Step> {
        self.steps.iter().find(|step| step.step == name)
    }
}

/// Fetches all runs, the oldest first.
///
/// # Errors
/// If a request fails.
pub(crate) async fn runs(client: &Client) -> Result<Vec<RunView>, Error> {
    let mut names = Vec::new();
    let mut filter = Filter { limit: 200, ..Filter::default() };
    loop {
        let page = client.list_runs(&filter, false).await?;
        names.extend(page.runs.iter().map(|run| run.run.clone()));
        filter.after = names.last().cloned();
        if !page.more || filter.after.is_none() {
            break;
        }
    }
    let mut runs = Vec::new();
    for name in names.iter().rev() {
        runs.push(client.get_run(name, false).await?);
    }
    Ok(runs)
}

/// Reads the state from the leader, and then from each coordinator separately.
///
/// # Errors
/// If a request fails.
pub(crate) async fn collect(client: &Client) -> anyhow::Result<FinalState> {
    let mut last = FinalState::default();
    for seen in runs(client).await? {
        let mut run = Run::of(&seen)?;
        run.events = events(client, &run.run).await?;
        last.runs.push(run);
    }
    let plans = client.list_plans(false).await?;
    last.plans = plans.plans.iter().map(|plan| (plan.plan.clone(), u64::from(plan.plan_version))).collect();
    for trigger in client.list_automations("trigger", None, false).await?.automations {
        last.triggers.insert(trigger.name, convert(trigger.firings)?);
    }
    for server in client.servers() {
        let alone = secured::connect(&[server])?;
        let mut ends = BTreeMap::new();
        // Only the newest runs are compared. Older state has influenced everything that came after it.
        for run in last.runs.iter().rev().take(40) {
            let after = run.events.last().map_or(0, |event| event.sequence.saturating_sub(1));
            let Ok(page) = alone.get_events(&run.run, after, 10, true).await else { break };
            let end = page.events.last().map(|event| event.digest.clone());
            ends.insert(run.run.clone(), end.unwrap_or_default());
        }
        last.members.insert(server.clone(), ends);
    }
    Ok(last)
}

async fn events(client: &Client, run: &str) -> anyhow::Result<Vec<Event>> {
    let mut events: Vec<Event> = Vec::new();
    loop {
        let after = events.last().map_or(0, |event| event.sequence);
        let page = client.get_events(run, after, 1000, false).await?;
        events.extend(convert::<Vec<Event>>(&page.events)?);
        if !page.more {
            return Ok(events);
        }
    }
}

/// Keeps those fields of one of the client's views that the suite knows.
fn convert<T: DeserializeOwned>(view: impl Serialize) -> serde_json::Result<T> {
    serde_json::from_value(serde_json::to_value(view)?)
}
