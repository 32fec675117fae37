//! The suite's virtual network: every node is connected to one bridge, which filters traffic by directed pairs of
//! nodes. For a cut pair, it drops everything. For a muted pair, it drops only data: connections stay open and requests
//! are acknowledged, but no answer comes back.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io::Write as _;
use std::net::TcpListener;
use std::process::{Command, Stdio};

use anyhow::{Context as _, bail};

use super::Node;
use crate::sandbox::find_program;

const RULES: &str = "table bridge jepsen {
  set cut {
    type ifname . ifname
  }
  set mute {
    type ifname . ifname
  }
  set mute_to_clients {
    type ifname
  }
  chain between {
    type filter hook forward priority 0; policy accept;
    iifname . oifname @cut counter drop
    iifname . oifname @mute tcp flags & psh == psh counter drop
  }
  chain to_clients {
    type filter hook input priority 0; policy accept;
    iifname @mute_to_clients tcp flags & psh == psh counter drop
  }
}
";

/// The bridge and its rules.
#[derive(Debug)]
pub(crate) struct Network {
    /// The pairs (sender, receiver) that are cut.
    cut: RefCell<BTreeSet<(String, String)>>,
}

impl Network {
    /// Creates the bridge, and a veth pair for every node.
    ///
    /// # Errors
    /// If the tools refuse.
    pub(crate) fn create(nodes: &[Node]) -> anyhow::Result<Network> {
        let mut commands = String::from(
            "link add br0 type bridge forward_delay 0\naddr add 10.77.0.254/24 dev br0\nlink set br0 up\n",
        );
        for node in nodes {
            let (name, interface_name) = (&node.name, interface_name(&node.name));
            let host = node.address.split(':').next().unwrap_or_default();
            commands.push_str(&format!(
                "netns add {name}\nlink add {interface_name} type veth peer name eth0 netns {name}\nlink set {interface_name} master br0 up\n"
            ));
            run_with_stdin("ip", &["-batch", "-"], &commands)?;
            commands.clear();
            let inside = format!("addr add {host}/24 dev eth0\nlink set eth0 up\nlink set lo up\n");
            run_with_stdin("ip", &["-n", name, "-batch", "-"], &inside)?;
        }
        apply_rules(RULES)?;
        Ok(Network { cut: RefCell::default() })
    }

    /// Drops all packets from the first node of each pair to the second.
    ///
    /// # Errors
    /// If the rules cannot be changed.
    pub(crate) fn cut(&self, pairs: &[(String, String)]) -> anyhow::Result<()> {
        self.cut.borrow_mut().extend(pairs.iter().cloned());
        add("cut", pairs.iter().map(element).collect())
    }

    /// Whether two nodes can talk: packets go both ways.
    pub(crate) fn connects(&self, one: &str, other: &str) -> bool {
        let cut = self.cut.borrow();
        !cut.contains(&(one.into(), other.into())) && !cut.contains(&(other.into(), one.into()))
    }

    /// Drops data packets from the first node of each pair to the second.
    ///
    /// # Errors
    /// If the rules cannot be changed.
    pub(crate) fn mute(&self, pairs: &[(String, String)]) -> anyhow::Result<()> {
        add("mute", pairs.iter().map(element).collect())
    }

    /// Drops data packets from these nodes to the clients.
    ///
    /// # Errors
    /// If the rules cannot be changed.
    pub(crate) fn mute_to_clients(&self, nodes: &[String]) -> anyhow::Result<()> {
        add("mute_to_clients", nodes.iter().map(|name| format!("\"{}\"", interface_name(name))).collect())
    }

    /// Removes all cuts and mutes.
    ///
    /// # Errors
    /// If the rules cannot be changed.
    pub(crate) fn heal(&self) -> anyhow::Result<()> {
        self.cut.borrow_mut().clear();
        let sets = ["cut", "mute", "mute_to_clients"].map(|set| format!("flush set bridge jepsen {set}\n"));
        apply_rules(&sets.concat())
    }

    /// Packets that were dropped so far.
    ///
    /// # Errors
    /// If the rules cannot be read.
    pub(crate) fn dropped(&self) -> anyhow::Result<u64> {
        let rules = crate::sandbox::run_program("nft", &["list", "table", "bridge", "jepsen"])?;
        let counted = rules.split("packets ").skip(1);
        let count = |rest: &str| rest.split_whitespace().next().and_then(|count| count.parse::<u64>().ok());
        counted.map(count).sum::<Option<u64>>().context("the counters cannot be read")
    }
}

fn element((from, to): &(String, String)) -> String {
    format!("\"{}\" . \"{}\"", interface_name(from), interface_name(to))
}

fn add(set: &str, elements: Vec<String>) -> anyhow::Result<()> {
    if elements.is_empty() {
        return Ok(());
    }
    apply_rules(&format!("add element bridge jepsen {set} {{ {} }}\n", elements.join(", ")))
}

fn apply_rules(rules: &str) -> anyhow::Result<()> {
    run_with_stdin("nft", &["-f", "-"], rules)
}

/// The name of the bridge's end of a node's veth pair.
fn interface_name(name: &str) -> String {
    format!("v-{name}")
}

/// Runs a tool with this on its stdin.
fn run_with_stdin(program: &str, arguments: &[&str], text: &str) -> anyhow::Result<()> {
    let path = find_program(program).with_context(|| format!("{program} is not installed"))?;
    let mut command = Command::new(path);
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.spawn()?;
    child.stdin.take().context("no stdin")?.write_all(text.as_bytes())?;
    let output = child.wait_with_output()?;
    if !output.status.success() {
        bail!("{program}: {}\n{text}", String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(())
}

/// Unused addresses on the loopback device.
///
/// # Errors
/// If there are none.
pub(crate) fn free_ports(count: usize) -> anyhow::Result<Vec<String>> {
    let listeners: Vec<_> = (0..count).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<_, _>>()?;
    listeners.iter().map(|listener| Ok(listener.local_addr()?.to_string())).collect()
}
