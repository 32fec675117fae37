//! Reverts faults.

use std::path::PathBuf;

use crate::cluster::Cluster;
use crate::cluster::disk::{Disk, FaultySyncs, flip_byte};

/// The action that reverts one fault.
#[derive(Debug)]
pub(crate) enum Repair {
    /// Start the node, unless it is running.
    Start(String),
    /// Resume the node and its child processes.
    Thaw(String),
    /// Restore the network.
    Connect,
    /// Remount the node's disk with what was synced, and start the node.
    Power(String),
    /// Free the node's disk, and start the node if it has died.
    FreeSpace(String),
    /// Stop injecting faults into the node's syncs.
    Syncs(String, FaultySyncs),
    /// Reset the node's wall clock.
    Clock(String),
    /// Restore the data that was moved aside while the node ran with an empty folder.
    Data { name: String, aside: PathBuf },
    /// Flip the byte back, unless the node has started despite it.
    Byte { name: String, file: PathBuf, at: u64 },
}

/// Reverts the fault.
///
/// # Errors
/// If the system refuses: then the test cannot go on.
pub(crate) fn repair(cluster: &mut Cluster, repair: Repair) -> anyhow::Result<()> {
    let name = match repair {
        Repair::Connect => return cluster.restore_network(),
        Repair::Clock(name) => return cluster.node(&name).set_clock("+0").map(drop),
        Repair::Thaw(name) => {
            cluster.node(&name).thaw();
            return Ok(());
        }
        Repair::Start(name) => name,
        Repair::Power(name) => {
            let node = cluster.node(&name);
            node.new_boot()?;
            node.disk.iter().try_for_each(Disk::restore_power)?;
            name
        }
        Repair::FreeSpace(name) => {
            cluster.node(&name).disk.iter().for_each(Disk::remove_filler);
            name
        }
        Repair::Syncs(name, faulty_syncs) => {
            drop(faulty_syncs);
            name
        }
        Repair::Data { name, aside } => {
            let node = cluster.node_mut(&name);
            node.kill();
            let data = node.data_dir();
            if data.exists() {
                std::fs::remove_dir_all(&data)?;
            }
            std::fs::rename(&aside, &data)?;
            name
        }
        Repair::Byte { name, file, at } => {
            // A running node was not damaged and has written since, so its current data must be kept.
            if cluster.node_mut(&name).is_running() {
                return Ok(());
            }
            flip_byte(&file, at)?;
            name
        }
    };
    cluster.node_mut(&name).start_if_down()
}
