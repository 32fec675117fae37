//! The requests that clients send while faults happen, with one file for each workload.

mod alerts;
mod effects;
mod fencing;
mod isolation;
pub(crate) mod lease;
mod limits;
mod probed;
mod races;
mod registers;
pub(crate) mod services;
mod session;
mod storm;
mod teams;
mod undo;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use baton_client::Client;
use clap::ValueEnum;

use crate::recorder::Recorder;
pub(crate) use limits::CAPACITY;
pub(crate) use session::Session;

/// What to ask.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Workload {
    /// Runs of non-idempotent and idempotent steps, counted at their targets
    Effects,
    /// Non-idempotent steps whose target can be asked whether it happened
    Probed,
    /// Runs that fail at their end, and are undone
    Undo,
    /// Approvals, declines, pauses, resumes and cancels from several people at once
    Races,
    /// Locks and resources, with targets that notice a second holder
    Limits,
    /// Steps in two regions on one target that refuses older tokens
    Fencing,
    /// Plans and runs as registers, for linearizability
    Registers,
    /// Short runs, each asked for twice under one request id
    Storm,
    /// Failovers that turn a silent region off automatically
    Isolation,
    /// Plans of several teams in the same regions, which people, silent regions and alerts start
    Teams,
    /// Moves and undos of one service, by people who do not look where it is active
    Services,
    /// Moves of a service whose only fence is its lease; only where it is asked for by name
    Lease,
}

/// What all clients share.
#[derive(Debug, Clone)]
pub(crate) struct WorkloadContext {
    pub(crate) client: Client,
    pub(crate) recorder: Arc<Recorder>,
    /// The witness's folder.
    pub(crate) witness: PathBuf,
    /// The program that steps run.
    pub(crate) program: PathBuf,
    pub(crate) stop: Arc<AtomicBool>,
}

impl WorkloadContext {
    /// A step's `command`, as a list in YAML; `class` is its repeat class.
    pub(crate) fn command(&self, what: &str, class: &str, busy_ms: u64, more: &[&str]) -> String {
        let (program, witness, busy) =
            (self.program.display().to_string(), self.witness.display().to_string(), busy_ms.to_string());
        let mut words = vec![&*program, "target", what, "--witness", &witness, "--class", class];
        if busy_ms > 0 {
            words.extend(["--busy-ms", &busy]);
        }
        words.extend(more);
        serde_json::to_string(&words).expect("texts are JSON")
    }
}

/// A trigger's text.
fn trigger(name: &str, when: &str, then: &str, hold: &str) -> String {
    format!(
        "apiVersion: baton/v1\nkind: Trigger\nmetadata: {{name: {name}, owner: teams}}\nspec:\n  when: {when}\n  then: {then}\n  \
         hold: {hold}\n"
    )
}

/// A plan's text.
pub(crate) fn plan(name: &str, spec: &str, steps: &[String]) -> String {
    let steps: String = steps.iter().map(|step| format!("    - {step}\n")).collect();
    format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: {name}}}\nspec:\n{spec}  steps:\n{steps}")
}

impl Workload {
    /// Its name on the command line.
    pub(crate) fn name(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    /// The plans that must be there before it begins.
    pub(crate) fn plans(self, world: &WorkloadContext) -> Vec<String> {
        match self {
            Self::Effects => effects::plans(world),
            Self::Probed => probed::plans(world),
            Self::Undo => undo::plans(world),
            Self::Races => races::plans(world),
            Self::Limits => limits::plans(world),
            Self::Fencing => fencing::plans(world),
            Self::Registers => registers::plans(),
            Self::Storm => storm::plans(world),
            Self::Isolation => isolation::plans(world),
            Self::Teams => teams::plans(world),
            Self::Services => services::plans(world),
            Self::Lease => lease::plans(world),
        }
    }

    /// The triggers and services that must be there as well, each with its kind.
    pub(crate) fn automations(self) -> Vec<(&'static str, String)> {
        match self {
            Self::Teams => teams::triggers().into_iter().map(|file| ("trigger", file)).collect(),
            Self::Services => vec![("service", services::service())],
            Self::Lease => vec![("service", lease::service())],
            _ => Vec::new(),
        }
    }

    /// Agents that it wants in regions without a coordinator, with the region of each.
    pub(crate) fn outposts(self) -> &'static [(&'static str, &'static str)] {
        if self == Self::Teams { &teams::OUTPOSTS } else { &[] }
    }

    /// How many clients it wants at least.
    fn min_clients(self) -> usize {
        match self {
            Self::Teams => 5,
            Self::Races | Self::Registers | Self::Lease => 3,
            Self::Limits | Self::Fencing => 2,
            _ => 1,
        }
    }

    /// The number of its clients in a test with this many workloads.
    pub(crate) fn clients(self, workloads: usize) -> usize {
        self.min_clients().max(5 / workloads.max(1))
    }

    /// Runs one client until the test is over.
    pub(crate) async fn client(self, session: Session) {
        match self {
            Self::Effects => session.run_plans(&["effects-diamond", "effects-wide"]).await,
            Self::Probed => session.run_plans(&["probed"]).await,
            Self::Undo => session.run_plans(&["undo"]).await,
            Self::Races => races::client(session).await,
            Self::Limits => limits::client(session).await,
            Self::Fencing => fencing::client(session).await,
            Self::Registers => registers::client(session).await,
            Self::Storm => storm::client(session).await,
            Self::Isolation => {
                session.run_plans(&["isolation-east", "isolation-west", "isolation-north"]).await
            }
            Self::Teams => teams::client(session).await,
            Self::Services => services::client(session).await,
            Self::Lease => lease::client(session).await,
        }
    }
}
