//! A real coordinator as a host of the simulated network.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use baton_node::{Config, Platform, Witness};
use turmoil::Sim;

use crate::cluster_time::ClusterTimeLaw;
use crate::disk::Disk;
use crate::play::SharedWorld;
use crate::wire::{PORT, SimulatedNetwork, listen};

/// The host name of a coordinator.
pub(crate) fn name(member: usize) -> String {
    format!("c{}", member + 1)
}

/// The address of a coordinator.
pub(crate) fn address(member: usize) -> String {
    format!("{}:{PORT}", name(member))
}

/// The settings of a cluster.
#[derive(Debug, Clone)]
pub(crate) struct Setup {
    pub(crate) members: usize,
    pub(crate) delay_ms: u64,
    pub(crate) sync_ms: u64,
    pub(crate) snapshot_after: u64,
    pub(crate) folder: PathBuf,
}

impl Setup {
    /// The heartbeat interval and the election timeouts, milliseconds, as an operator would set them for this network.
    fn raft_timing(&self) -> (u64, (u64, u64)) {
        match self.delay_ms {
            0..10 => (50, (150, 300)),
            10..50 => (100, (300, 600)),
            _ => (300, (1500, 2500)),
        }
    }

    pub(crate) fn config(&self, member: usize, region: String) -> Config {
        let peers = (0..self.members).map(|one| (one as u64 + 1, address(one))).collect();
        let listen = SocketAddr::from((Ipv4Addr::UNSPECIFIED, PORT));
        let folder = self.folder.join(name(member));
        let (heartbeat_ms, election_ms) = self.raft_timing();
        Config {
            heartbeat_ms,
            election_ms,
            snapshot_after: self.snapshot_after,
            ..Config::new(member as u64 + 1, region, listen, folder, peers)
        }
    }
}

/// Adds the host and starts the coordinator's process.
pub(crate) fn start(sim: &mut Sim<'_>, world: &SharedWorld, setup: &Setup, member: usize) {
    let (world, region) = (world.clone(), world.lock().region(member));
    start_with(sim, setup, member, region, move |disk| witness(&world, disk, member));
}

/// The same without a world. Each process gets a new witness.
pub(crate) fn start_with(
    sim: &mut Sim<'_>,
    setup: &Setup,
    member: usize,
    region: String,
    witness: impl Fn(&Disk) -> Witness + 'static,
) {
    let (setup, disk) = (setup.clone(), Disk::default());
    sim.host(name(member), move || {
        let platform = Platform { witness: Some(witness(&disk)), ..platform(&disk, setup.sync_ms) };
        let config = setup.config(member, region.clone());
        async move {
            let connections = listen().await?;
            baton_node::serve(config, platform, connections, std::future::pending()).await?;
            Ok(())
        }
    });
}

/// A platform with this disk and the simulated network.
pub(crate) fn platform(disk: &Disk, sync_ms: u64) -> Platform {
    let disk = disk.clone();
    Platform {
        open_log: Arc::new(move |_, node, _| {
            let survives = |waited| fastrand::usize(..=waited);
            Ok(disk.open(node, sync_ms, survives)?)
        }),
        connect: Arc::new(SimulatedNetwork),
        witness: None,
        credentials: None,
    }
}

fn witness(world: &SharedWorld, disk: &Disk, member: usize) -> Witness {
    let (disk, world) = (disk.clone(), world.clone());
    let law = Mutex::new(ClusterTimeLaw::default());
    Arc::new(move |index, batch, state| {
        world.lock().record_applied(member, index, batch, state);
        let is_own = state.leader.node == member as u64 + 1;
        let mut law = law.lock().unwrap_or_else(PoisonError::into_inner);
        if let Err(what) = law.check(&disk, index, batch, is_own) {
            world.lock().record_violation("cluster time", what);
        }
    })
}
