//! The machines of the coordinators. The operator gives orders, which are carried out between two steps of the network.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use baton_client::Client;
use baton_node::Config;
use turmoil::Sim;

use crate::coordinator::{self, Setup};
use crate::disk::Disk;
use crate::wire::{SimulatedNetwork, listen};

/// The state of a machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Power {
    On,
    Off,
    /// Its coordinator was removed, and is never started again.
    Scrapped,
}

#[derive(Default)]
struct Orders {
    disks: BTreeMap<u64, Disk>,
    power: BTreeMap<u64, Power>,
    /// The machines whose power has changed since the last step.
    changed: BTreeSet<u64>,
    /// The members whose removal was asked for. Only these may exit.
    leaving: BTreeSet<u64>,
}

/// The operator's handle to the machines, by member id.
#[derive(Clone, Default)]
pub(super) struct Machines(Rc<RefCell<Orders>>);

impl Machines {
    pub(super) fn start(&self, id: u64) {
        self.set_power(id, Power::On);
    }

    pub(super) fn kill(&self, id: u64) {
        self.set_power(id, Power::Off);
    }

    pub(super) fn scrap(&self, id: u64) {
        self.set_power(id, Power::Scrapped);
    }

    /// Starts every machine that was killed.
    pub(super) fn start_all(&self) {
        self.ids().into_iter().for_each(|id| self.start(id));
    }

    pub(super) fn allow_exit(&self, id: u64) {
        self.0.borrow_mut().leaving.insert(id);
    }

    /// Whether the running coordinator has appended this entry to its log.
    pub(super) fn has_appended(&self, id: u64, entry: u64) -> bool {
        self.disk(id).appended_at(entry).is_some()
    }

    fn disk(&self, id: u64) -> Disk {
        self.0.borrow_mut().disks.entry(id).or_default().clone()
    }

    /// The id for a new machine.
    pub(super) fn next_id(&self) -> u64 {
        self.0.borrow().power.len() as u64 + 1
    }

    /// A client that knows all machines that are still in use.
    pub(super) fn client(&self) -> Client {
        let servers: Vec<String> = self.ids().into_iter().map(address).collect();
        Client::connect_over(Arc::new(SimulatedNetwork), &servers).expect("the addresses are valid")
    }

    fn ids(&self) -> Vec<u64> {
        let orders = self.0.borrow();
        orders.power.iter().filter(|(_, power)| **power != Power::Scrapped).map(|(id, _)| *id).collect()
    }

    fn set_power(&self, id: u64, power: Power) {
        let mut orders = self.0.borrow_mut();
        if orders.power.get(&id).is_none_or(|before| ![power, Power::Scrapped].contains(before)) {
            orders.power.insert(id, power);
            orders.changed.insert(id);
        }
    }
}

/// The address of a member.
pub(super) fn address(id: u64) -> String {
    coordinator::address(index(id))
}

/// The region of a member.
pub(super) fn region(id: u64) -> String {
    format!("region-{id}")
}

fn index(id: u64) -> usize {
    id as usize - 1
}

/// The machines as hosts of the simulated network.
pub(super) struct Hosts {
    machines: Machines,
    setup: Setup,
    known: BTreeSet<u64>,
}

impl Hosts {
    pub(super) fn new(machines: Machines, setup: Setup) -> Self {
        Self { machines, setup, known: BTreeSet::new() }
    }

    pub(super) fn execute_orders(&mut self, sim: &mut Sim<'_>) {
        let changed = std::mem::take(&mut self.machines.0.borrow_mut().changed);
        for id in changed {
            let is_on = self.machines.0.borrow().power[&id] == Power::On;
            if self.known.insert(id) {
                self.add_host(sim, id);
            }
            let name = coordinator::name(index(id));
            if is_on { sim.bounce(name) } else { sim.crash(name) }
        }
    }

    fn add_host(&self, sim: &mut Sim<'_>, id: u64) {
        let mut config = self.setup.config(index(id), region(id));
        if !config.peers.contains_key(&id) {
            let join = self.machines.ids().first().copied().map(address);
            config = Config { peers: BTreeMap::new(), join, advertise: address(id), ..config };
        }
        let (machines, disk, sync_ms) = (self.machines.clone(), self.machines.disk(id), self.setup.sync_ms);
        sim.host(coordinator::name(index(id)), move || {
            let (machines, config) = (machines.clone(), config.clone());
            let platform = coordinator::platform(&disk, sync_ms);
            async move {
                let ended =
                    baton_node::serve(config, platform, listen().await?, std::future::pending()).await;
                if !machines.0.borrow().leaving.contains(&id) {
                    return Err(format!("member {id} ended, and nobody had removed it: {ended:?}").into());
                }
                machines.scrap(id);
                std::future::pending().await
            }
        });
    }
}
