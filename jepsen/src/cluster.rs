//! The cluster under test: coordinators and agents as processes, each with a network, a disk and
//! a boot id of its own where the sandbox allows it.

pub(crate) mod disk;
pub(crate) mod latency;
pub(crate) mod network;
pub(crate) mod node;
pub(crate) mod reachability;
pub(crate) mod stranger;
pub(crate) mod switch;
pub(crate) mod tree;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use baton_client::Client;
use baton_client::view::ClusterStatus;

use crate::sandbox::Sandbox;
use crate::secured;
use crate::workload::lease;
use latency::{Distance, Latency};
use network::Network;
pub(crate) use node::{Node, Role};

/// The regions of the coordinators. Each region has one agent, and the first has two.
const MEMBERS: [&str; 5] = ["east", "east", "west", "west", "north"];
const AGENTS: [(&str, &str); 4] =
    [("east-1", "east"), ("west-1", "west"), ("north-1", "north"), ("west-2", "west")];

/// Formats settings with a quick takeover, and a lease that is short enough to expire in a test.
fn format_settings(&Layout { distance, snapshot_after, .. }: &Layout) -> String {
    // Timeouts grow with the round trip.
    let far_ms = distance.round_trip_ms + distance.jitter_ms;
    format!(
        "heartbeat_ms = {}\nelection_ms = [{}, {}]\nlease_ms = {}\nrenew_ms = {}\nsnapshot_after = {snapshot_after}\n",
        50 + far_ms / 4,
        200 + 3 * far_ms,
        400 + 4 * far_ms,
        1500 + 5 * far_ms,
        300 + far_ms,
    )
}

/// How the cluster is set up.
#[derive(Debug, Clone)]
pub(crate) struct Layout {
    /// With certificates.
    pub(crate) secure: bool,
    /// The `baton` binary.
    pub(crate) binary: PathBuf,
    /// Where logs go, on the machine's own disk.
    pub(crate) logs: PathBuf,
    /// Where data goes.
    pub(crate) data: PathBuf,
    /// How far regions are from each other.
    pub(crate) distance: Distance,
    /// After how many log entries a coordinator takes a snapshot.
    pub(crate) snapshot_after: u64,
    /// The library that shifts the wall clock, if this test needs it.
    pub(crate) faketime: Option<PathBuf>,
    /// More agents, in regions without a coordinator.
    pub(crate) outposts: Vec<(&'static str, &'static str)>,
    pub(crate) has_keepers: bool,
}

/// All nodes.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) nodes: Vec<Node>,
    pub(crate) network: Option<Network>,
    /// How far regions are from each other when nothing is wrong.
    pub(crate) distance: Distance,
    latency: Option<Latency>,
}

impl Cluster {
    /// Creates and starts all nodes.
    ///
    /// # Errors
    /// If the sandbox refuses, or a process cannot be started.
    pub(crate) fn start(layout: &Layout, sandbox: &Sandbox) -> anyhow::Result<Cluster> {
        let isolated = *sandbox == Sandbox::Isolated;
        let nodes = nodes(layout, isolated)?;
        let network =
            isolated.then(|| Network::create(&nodes)).transpose().context("the network cannot be made")?;
        let mut cluster = Cluster { nodes, network, distance: layout.distance, latency: None };
        if layout.distance != Distance::default()
            && let Some(why) = cluster.set_distance(layout.distance)?
        {
            anyhow::bail!("regions cannot be {} ms from each other: {why}", layout.distance.round_trip_ms);
        }
        for node in &mut cluster.nodes {
            node.prepare(isolated).with_context(|| format!("{} cannot be prepared", node.name))?;
            node.start()?;
        }
        Ok(cluster)
    }

    /// Sets the latency between regions. Returns the reason if this machine cannot do that.
    ///
    /// # Errors
    /// If the kernel refuses.
    pub(crate) fn set_distance(&mut self, distance: Distance) -> anyhow::Result<Option<String>> {
        if self.network.is_none() {
            return Ok(Some("the network is the machine's own: it needs namespaces".into()));
        }
        if self.latency.is_none() {
            self.latency = Latency::create(&self.nodes)?;
        }
        let Some(latency) = &self.latency else {
            return Ok(Some("iptables is not installed".into()));
        };
        latency.set(distance);
        Ok(None)
    }

    /// Packets that were delayed so far.
    pub(crate) fn delayed(&self) -> Option<u64> {
        self.latency.as_ref().map(Latency::delayed)
    }

    /// Removes all partitions, and resets the latency to its normal value.
    ///
    /// # Errors
    /// If the rules cannot be changed.
    pub(crate) fn restore_network(&self) -> anyhow::Result<()> {
        if let Some(latency) = &self.latency {
            latency.set(self.distance);
        }
        self.network.as_ref().map_or(Ok(()), Network::heal)
    }

    /// The addresses of the coordinators.
    pub(crate) fn servers(&self) -> Vec<String> {
        self.members().map(|node| node.address.clone()).collect()
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.is_member())
    }

    pub(crate) fn agents(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.role == Role::Agent)
    }

    /// A node by its name.
    ///
    /// # Panics
    /// If there is no such node: names come from this cluster.
    pub(crate) fn node(&self, name: &str) -> &Node {
        self.nodes.iter().find(|node| node.name == name).expect("a node of this cluster")
    }

    pub(crate) fn node_mut(&mut self, name: &str) -> &mut Node {
        self.nodes.iter_mut().find(|node| node.name == name).expect("a node of this cluster")
    }

    /// The name of a coordinator.
    pub(crate) fn member(&self, id: u64) -> Option<String> {
        self.members().find(|node| node.role == Role::Member(id)).map(|node| node.name.clone())
    }

    /// How many other agents are running in an agent's region.
    pub(crate) fn count_other_agents_in_region(&self, agent: &str) -> usize {
        let region = &self.node(agent).region;
        self.running_agents().filter(|node| node.region == *region && node.name != agent).count()
    }

    /// The agents whose process is there.
    pub(crate) fn running_agents(&self) -> impl Iterator<Item = &Node> {
        self.agents().filter(|node| node.pid().is_some())
    }

    /// The names of all nodes.
    pub(crate) fn names(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.name.clone()).collect()
    }

    /// The names of all nodes in a region.
    pub(crate) fn region(&self, region: &str) -> Vec<String> {
        self.nodes.iter().filter(|node| node.region == region).map(|node| node.name.clone()).collect()
    }

    /// Restores the network, thaws all nodes, and starts those that are down.
    ///
    /// # Errors
    /// If something cannot be started.
    pub(crate) fn heal(&mut self) -> anyhow::Result<()> {
        self.restore_network()?;
        for node in &mut self.nodes {
            node.thaw();
            node.start_if_down()?;
        }
        Ok(())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.nodes.iter_mut().for_each(Node::end);
    }
}

/// Waits until there is a leader and every expected agent is live.
///
/// # Errors
/// If that takes too long.
pub(crate) async fn wait_until_ready(
    client: &Client,
    agents: usize,
    within: Duration,
) -> anyhow::Result<ClusterStatus> {
    let deadline = Instant::now() + within;
    let mut last = String::from("nobody answered");
    while Instant::now() < deadline {
        match client.cluster_status().await {
            Ok(status) => {
                let live = status.agents.iter().filter(|agent| agent.status == "live").count();
                if status.leader == Some(status.answered_by) && live >= agents {
                    return Ok(status);
                }
                last = format!("leader {:?}, {live} of {agents} agents live", status.leader);
            }
            Err(error) => last = error.to_string(),
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    bail!("the cluster is not ready after {} s: {last}", within.as_secs())
}

fn nodes(layout: &Layout, isolated: bool) -> anyhow::Result<Vec<Node>> {
    let settings = layout.data.join("settings.toml");
    std::fs::create_dir_all(&layout.data)?;
    std::fs::write(&settings, format_settings(layout))?;
    let agents = [&AGENTS[..], &layout.outposts].concat();
    let count = MEMBERS.len() + agents.len();
    let hosts: Vec<String> = match isolated {
        true => (1..=count).map(|at| format!("10.77.0.{at}:7000")).collect(),
        false => network::free_ports(MEMBERS.len())?,
    };
    let servers = hosts[..MEMBERS.len()].to_vec();
    let peers: Vec<_> = servers.iter().zip(1..).map(|(address, id)| format!("{id}={address}")).collect();
    if layout.secure {
        secured::prepare(&layout.binary, &layout.data, &peers.join(","))?;
    }
    let member = |(at, region): (usize, &&str)| {
        let (id, name) = (at as u64 + 1, format!("c{}", at + 1));
        let mut node = Node::new(layout, &name, region, Role::Member(id), &servers[at]);
        let (id, peers, settings) = (id.to_string(), peers.join(","), path_string(&settings));
        let arguments =
            ["server", "--id", &id, "--listen", &servers[at], "--peers", &peers, "--config", &settings];
        node.arguments = arguments.map(String::from).into();
        node
    };
    let agent = |(at, (name, region)): (usize, &(&str, &str))| {
        let address = hosts.get(MEMBERS.len() + at).cloned().unwrap_or_default();
        let mut node = Node::new(layout, name, region, Role::Agent, &address);
        node.arguments = ["agent", "--name", name, "--servers", &servers.join(",")].map(String::from).into();
        node
    };
    let keeper = |(region, host): &(&str, &str)| {
        let (address, protected) = (format!("{host}:7000"), format!("{}={}", lease::SERVICE, lease::PORT));
        let mut node = Node::new(layout, &format!("keeper-{region}"), region, Role::Keeper, &address);
        node.arguments =
            ["keeper", "--listen", &address, "--protect", &protected, "--servers", &servers.join(",")]
                .map(String::from)
                .into();
        node
    };
    let members = MEMBERS.iter().enumerate().map(member);
    let keepers = lease::HOSTS.iter().filter(|_| layout.has_keepers).map(keeper);
    Ok(members.chain(agents.iter().enumerate().map(agent)).chain(keepers).collect())
}

fn path_string(path: &Path) -> String {
    path.display().to_string()
}
