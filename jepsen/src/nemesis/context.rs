//! The cluster and the tools that a nemesis uses.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use baton_client::Client;
use serde_json::json;

use super::repair::Repair;
use crate::cluster::reachability::Reachability;
use crate::cluster::stranger::Stranger;
use crate::cluster::switch::Switches;
use crate::cluster::{Cluster, Role};
use crate::recorder::Recorder;

/// The outcome of injecting a fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The fault is active. The text names its targets.
    Installed(String),
    /// This machine or this binary does not support the fault. The text says why.
    Skipped(String),
    /// It is unknown whether the fault is active. The text says why.
    Indeterminate(String),
}

/// The cluster under test, and the faults that must be reverted.
#[derive(Debug)]
pub(crate) struct TestContext {
    pub(crate) cluster: Cluster,
    /// A client with short timeouts.
    pub(crate) client: Client,
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) random: fastrand::Rng,
    /// Where targets write what they see.
    pub(crate) witness: PathBuf,
    /// The binary for operators' commands.
    pub(crate) binary: PathBuf,
    /// The program that the cluster began with, if it is another one.
    pub(crate) from: Option<PathBuf>,
    /// The folder for the logs of tools such as strace.
    pub(crate) logs: PathBuf,
    /// Unrelated processes with reused pids. They live as long as the test.
    pub(crate) strangers: Vec<Stranger>,
    /// The pending repairs, which are applied in reverse order.
    pub(crate) repairs: Vec<Repair>,
    /// The power switches with which runs turn regions off.
    pub(crate) switches: Switches,
    /// The last recorded reachability of each region.
    pub(crate) reachability: BTreeMap<String, Reachability>,
    /// The leader that the last fault targeted, and when. Set until the takeover has been measured.
    pub(crate) deposed: Option<(u64, Instant)>,
    /// The agent that was in the state that the current fault waited for.
    pub(crate) matched_agent: Option<String>,
}

/// How long a nemesis waits for a leader before it gives up on its card.
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(25);

impl TestContext {
    /// The current leader, as reported by the leader itself.
    pub(crate) async fn current_leader(&self) -> Option<u64> {
        let status = self.client.cluster_status().await.ok()?;
        (status.leader == Some(status.answered_by)).then_some(status.answered_by)
    }

    /// The leader's name.
    ///
    /// # Errors
    /// If nobody leads for a while.
    pub(crate) async fn leader(&self) -> anyhow::Result<String> {
        let deadline = Instant::now() + LEADER_TIMEOUT;
        loop {
            if let Some(name) = self.current_leader().await.and_then(|id| self.cluster.member(id)) {
                return Ok(name);
            }
            anyhow::ensure!(Instant::now() < deadline, "nobody leads, so the leader cannot be hit");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Records the regions whose reachability has changed.
    pub(crate) fn record_reachability(&mut self) {
        for region in self.cluster.regions() {
            let current = self.cluster.reachability(&region);
            if self.reachability.insert(region.clone(), current) != Some(current) {
                // Triggers report their firing times in wall-clock time.
                let wall_ms = jiff::Timestamp::now().as_millisecond();
                let value = json!({"region": region, "sight": current.as_str(), "wall_ms": wall_ms});
                self.recorder.note("region", value);
            }
        }
    }

    /// Waits, and meanwhile turns off the regions for which a run requests it.
    ///
    /// # Errors
    /// If a file operation fails.
    pub(crate) async fn pass_time(&mut self, time: Duration) -> anyhow::Result<()> {
        let until = Instant::now() + time;
        loop {
            self.record_reachability();
            for region in self.switches.apply_requests(&mut self.cluster)? {
                self.recorder.note("turned-off", json!({"region": region}));
            }
            let left = until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Ok(());
            }
            tokio::time::sleep(left.min(POLL_INTERVAL)).await;
        }
    }

    /// Starts to measure the time until another coordinator leads.
    pub(crate) fn start_takeover_timer(&mut self, name: &str) {
        if let Role::Member(id) = self.cluster.node(name).role {
            self.deposed = Some((id, Instant::now()));
        }
    }

    /// Returns the leader's name, and starts the takeover timer.
    ///
    /// # Errors
    /// If nobody leads for a while.
    pub(crate) async fn target_leader(&mut self) -> anyhow::Result<String> {
        let leader = self.leader().await?;
        self.start_takeover_timer(&leader);
        Ok(leader)
    }

    /// A coordinator that does not lead.
    ///
    /// # Errors
    /// If nobody leads, or nobody else runs.
    pub(crate) async fn follower(&mut self) -> anyhow::Result<String> {
        let leader = self.leader().await?;
        let members = self.cluster.members().filter(|node| node.name != leader && node.pid().is_some());
        let others: Vec<_> = members.map(|node| node.name.clone()).collect();
        self.random.choice(others).context("no other coordinator runs")
    }

    /// The agent that was found in the state that a card waits for, or else any agent.
    ///
    /// # Errors
    /// If none runs.
    pub(crate) fn agent(&mut self) -> anyhow::Result<String> {
        self.matched_agent.clone().map_or_else(|| self.any_agent(), Ok)
    }

    /// A random agent, or an error if none runs.
    pub(crate) fn any_agent(&mut self) -> anyhow::Result<String> {
        let running: Vec<_> = self.cluster.running_agents().map(|node| node.name.clone()).collect();
        self.random.choice(running).context("no agent runs")
    }

    /// The nodes that the second word of a card's name stands for. Any other word, such as `host`, means an agent.
    ///
    /// # Errors
    /// If no such node runs.
    pub(crate) async fn targets(&mut self, card: &str) -> anyhow::Result<Vec<String>> {
        Ok(match card.split('/').nth(1) {
            Some("leader") => vec![self.target_leader().await?],
            Some("follower") => vec![self.follower().await?],
            Some("majority") => self.majority(),
            Some("coordinators") => self.members(),
            Some("all") => self.cluster.names(),
            Some("leaders-region") => {
                let leader = self.target_leader().await?;
                self.cluster.region(&self.cluster.node(&leader).region)
            }
            _ => vec![self.agent()?],
        })
    }

    /// The names of all coordinators.
    pub(crate) fn members(&self) -> Vec<String> {
        self.cluster.members().map(|node| node.name.clone()).collect()
    }

    /// A random majority of the coordinators.
    pub(crate) fn majority(&mut self) -> Vec<String> {
        let mut members = self.members();
        self.random.shuffle(&mut members);
        members.truncate(members.len() / 2 + 1);
        members
    }
}
