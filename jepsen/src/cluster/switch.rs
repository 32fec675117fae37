//! The power switch of each region. A step requests the power-off, and a moment later the region's agents and their
//! processes are dead. The state is two files in the witness's folder, which no fault touches.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::{Cluster, Role};

fn file(witness: &Path, region: &str, state: &str) -> PathBuf {
    witness.join("switch").join(format!("{region}.{state}"))
}

/// Requests that a region is turned off. The request does not prove that it happens.
///
/// # Errors
/// If a file operation fails.
pub(crate) fn request_power_off(witness: &Path, region: &str) -> anyhow::Result<()> {
    fs::create_dir_all(witness.join("switch"))?;
    Ok(fs::write(file(witness, region, "asked"), "")?)
}

/// Whether a region is off.
pub(crate) fn is_off(witness: &Path, region: &str) -> bool {
    file(witness, region, "off").exists()
}

/// The switches of all regions.
#[derive(Debug)]
pub(crate) struct Switches {
    pub(crate) witness: PathBuf,
    /// Requests are accepted and ignored.
    pub(crate) broken: bool,
    off: BTreeMap<String, Instant>,
}

impl Switches {
    pub(crate) fn new(witness: PathBuf) -> Switches {
        Switches { witness, broken: false, off: BTreeMap::new() }
    }

    /// Turns off the requested regions, and returns their names.
    ///
    /// # Errors
    /// If a file operation fails.
    pub(crate) fn apply_requests(&mut self, cluster: &mut Cluster) -> anyhow::Result<Vec<String>> {
        let mut regions = cluster.regions();
        regions.retain(|region| file(&self.witness, region, "asked").exists());
        for region in &regions {
            fs::remove_file(file(&self.witness, region, "asked"))?;
        }
        if self.broken {
            return Ok(Vec::new());
        }
        for region in &regions {
            let agents = cluster.nodes.iter_mut().filter(|node| node.role == Role::Agent);
            for agent in agents.filter(|node| node.region == *region) {
                agent.kill_host();
            }
            fs::write(file(&self.witness, region, "off"), "")?;
            self.off.insert(region.clone(), Instant::now());
        }
        Ok(regions)
    }

    /// Turns on the regions that have been off for at least `after`.
    ///
    /// # Errors
    /// If an agent cannot be started.
    pub(crate) fn turn_on(&mut self, cluster: &mut Cluster, after: Duration) -> anyhow::Result<()> {
        let due: Vec<_> = self.off.extract_if(.., |_, since| since.elapsed() >= after).collect();
        for (region, _) in due {
            fs::remove_file(file(&self.witness, &region, "off"))?;
            // Requests that arrived meanwhile are fulfilled too.
            let _ = fs::remove_file(file(&self.witness, &region, "asked"));
            for node in cluster.nodes.iter_mut().filter(|node| node.region == region) {
                node.start_if_down()?;
            }
        }
        Ok(())
    }
}
