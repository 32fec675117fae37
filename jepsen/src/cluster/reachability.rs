//! Whether other regions can reach a region. This is derived from the injected faults, not from Baton's own view.

use super::{Cluster, Node};

/// What can be known of a region from outside.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reachability {
    /// A coordinator in another region can reach a node there.
    Heard,
    /// No node is reachable, but the cause may be a restart or the failure of a single machine.
    Doubtful,
    /// No node is reachable, and several processes disappeared without a clean shutdown.
    Lost,
}

impl Reachability {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Heard => "heard",
            Self::Doubtful => "doubtful",
            Self::Lost => "lost",
        }
    }
}

impl Cluster {
    /// The names of all regions, each once.
    pub(crate) fn regions(&self) -> Vec<String> {
        let mut regions: Vec<_> = self.nodes.iter().map(|node| node.region.clone()).collect();
        regions.sort_unstable();
        regions.dedup();
        regions
    }

    /// The regions without a coordinator.
    pub(crate) fn outposts(&self) -> Vec<String> {
        let mut regions = self.regions();
        regions.retain(|region| self.members().all(|member| member.region != *region));
        regions
    }

    /// The current reachability of a region.
    pub(crate) fn reachability(&self, region: &str) -> Reachability {
        let (inside, outside): (Vec<_>, Vec<_>) = self.nodes.iter().partition(|node| node.region == region);
        let observers: Vec<_> =
            outside.into_iter().filter(|node| node.is_member() && node.is_awake()).collect();
        let can_talk = |one: &Node, other: &Node| {
            self.network.as_ref().is_none_or(|network| network.connects(&one.name, &other.name))
        };
        // If no coordinator could observe the region, it is treated as reachable.
        let is_heard = |node: &&Node| {
            node.is_awake() && (observers.is_empty() || observers.iter().any(|other| can_talk(node, other)))
        };
        if inside.iter().any(is_heard) {
            return Reachability::Heard;
        }
        let (stopped, vanished): (Vec<_>, Vec<_>) = inside.into_iter().partition(|node| node.stopped_cleanly);
        // Each node is a machine of its own, if it has a network of its own.
        let machines = if self.network.is_some() { vanished.len() } else { vanished.len().min(1) };
        let several = machines > 1 || vanished.iter().any(|node| node.is_member());
        if vanished.len() > stopped.len() && several { Reachability::Lost } else { Reachability::Doubtful }
    }
}
