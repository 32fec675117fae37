//! Connections between hosts: cuts in one direction, and frozen hosts.

use std::collections::BTreeSet;

use baton_sim::external::Site;
use turmoil::Sim;

use crate::{agent, coordinator, people};

/// A host of the simulated network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Host {
    At(Site),
    People,
}

/// Cuts and frozen hosts. They can be set before a host exists.
#[derive(Debug, Default)]
pub(crate) struct Links {
    hosts: BTreeSet<Host>,
    cuts: BTreeSet<(Host, Host)>,
    frozen: BTreeSet<Host>,
}

fn name(host: Host) -> String {
    match host {
        Host::At(Site::Member(member)) => coordinator::name(member),
        Host::At(Site::Place(place)) => agent::name(place),
        Host::People => people::NAME.to_owned(),
    }
}

impl Links {
    /// Adds a host, and applies the cuts and freezes that were set for it before.
    pub(crate) fn add(&mut self, sim: &Sim<'_>, host: Host) {
        self.hosts.insert(host);
        let others: Vec<Host> = self.hosts.iter().copied().filter(|other| *other != host).collect();
        others.into_iter().for_each(|other| self.apply(sim, host, other));
    }

    /// Cuts the connection from one host to another, or restores it.
    pub(crate) fn cut(&mut self, sim: &Sim<'_>, from: Site, to: Site, is_cut: bool) {
        let line = (Host::At(from), Host::At(to));
        match is_cut {
            true => self.cuts.insert(line),
            false => self.cuts.remove(&line),
        };
        if from != to && self.hosts.contains(&line.0) && self.hosts.contains(&line.1) {
            self.apply(sim, line.0, line.1);
        }
    }

    /// Holds all messages to and from a host, or releases them.
    pub(crate) fn freeze(&mut self, sim: &Sim<'_>, site: Site, freezes: bool) {
        let host = Host::At(site);
        let others: Vec<Host> = self.hosts.iter().copied().filter(|other| *other != host).collect();
        match freezes {
            true => self.frozen.insert(host),
            false => self.frozen.remove(&host),
        };
        if !self.hosts.contains(&host) {
            return;
        }
        for other in others {
            if !freezes && !self.frozen.contains(&other) {
                sim.release(name(host), name(other));
            }
            self.apply(sim, host, other);
        }
    }

    fn apply(&self, sim: &Sim<'_>, one: Host, other: Host) {
        if self.frozen.contains(&one) || self.frozen.contains(&other) {
            return sim.hold(name(one), name(other));
        }
        for (from, to) in [(one, other), (other, one)] {
            match self.cuts.contains(&(from, to)) {
                true => sim.partition_oneway(name(from), name(to)),
                false => sim.repair_oneway(name(from), name(to)),
            }
        }
    }
}
