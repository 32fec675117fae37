//! A cluster in three distant regions, with a coordinator and an agent in each. Every connection between regions passes
//! through a delaying proxy.

use std::time::Duration;

use anyhow::Context as _;
use baton_client::Client;

use crate::BenchArgs;
use crate::delay::DelayProxy;
use crate::plans::REGIONS;
use crate::process::{BatonProcess, Process, free_addresses};
use crate::requests::StatusPoll;

const TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A running cluster. Its processes are ended when it is dropped.
pub(crate) struct WanCluster {
    coordinators: Vec<BatonProcess>,
    /// The address of each coordinator inside its own region.
    direct_addresses: Vec<String>,
    _agents: Vec<BatonProcess>,
    _proxies: Vec<DelayProxy>,
    _dir: tempfile::TempDir,
}

impl WanCluster {
    /// Starts the cluster, and waits until all coordinators and agents are live.
    ///
    /// # Errors
    /// If it does not start within a minute.
    pub(crate) async fn start(
        bench: &BenchArgs,
        round_trip: Duration,
        profile: &str,
    ) -> anyhow::Result<WanCluster> {
        let dir = tempfile::Builder::new().prefix("baton-").tempdir_in(&bench.dir)?;
        let direct_addresses = free_addresses(REGIONS.len())?;
        let mut proxies = Vec::new();
        for address in &direct_addresses {
            proxies.push(DelayProxy::open(address.clone(), round_trip).await?);
        }
        let peers: Vec<_> =
            proxies.iter().zip(1..).map(|(proxy, id)| format!("{id}={}", proxy.address)).collect();
        let peers = peers.join(",");
        let (mut coordinators, mut agents) = (Vec::new(), Vec::new());
        for (number, region) in REGIONS.iter().enumerate() {
            let id = (number + 1).to_string();
            let mut flags = vec![
                "--id",
                &id,
                "--listen",
                &direct_addresses[number],
                "--profile",
                profile,
                "--peers",
                &peers,
            ];
            if let Some(file) = &bench.config {
                flags.extend(["--config", file.to_str().context("the configuration's path is not UTF-8")?]);
            }
            coordinators.push(BatonProcess::start(bench, dir.path(), ("server", region), region, &flags)?);
            let of = |other: usize| {
                if other == number { &direct_addresses[other] } else { &proxies[other].address }
            };
            let servers = (0..REGIONS.len()).map(|other| of(other).as_str()).collect::<Vec<_>>().join(",");
            let flags = ["--name", *region, "--servers", &servers];
            agents.push(BatonProcess::start(bench, dir.path(), ("agent", region), region, &flags)?);
        }
        let cluster =
            WanCluster { coordinators, direct_addresses, _agents: agents, _proxies: proxies, _dir: dir };
        cluster.wait_until_healthy().await?;
        Ok(cluster)
    }

    /// A client that reaches every coordinator without a delay.
    pub(crate) fn client(&self) -> anyhow::Result<Client> {
        Ok(Client::connect(&self.direct_addresses)?.with_attempt(Duration::from_secs(2)))
    }

    /// A client in the region of this coordinator.
    pub(crate) fn client_of(&self, id: u64) -> anyhow::Result<Client> {
        Ok(Client::connect(&[&self.direct_addresses[index_of(id)?]])?)
    }

    /// The leader's id, region and term. Fails if there is none within a minute.
    pub(crate) async fn leader(&self) -> anyhow::Result<(u64, &'static str, u64)> {
        let (leader, term) = self.status_poll()?.leader().await?;
        Ok((leader, REGIONS[index_of(leader)?], term))
    }

    /// Kills a coordinator.
    ///
    /// # Errors
    /// If there is no such coordinator, or it has ended.
    pub(crate) fn kill(&mut self, id: u64) -> anyhow::Result<()> {
        let Process(child) = &mut self.coordinators[index_of(id)?].process;
        child.kill()?;
        child.wait()?;
        Ok(())
    }

    /// Restarts a coordinator that has exited.
    pub(crate) fn restart(&mut self, id: u64) -> anyhow::Result<()> {
        let coordinator = &mut self.coordinators[index_of(id)?];
        coordinator.process = Process::spawn_baton(&coordinator.command, &coordinator.log)?;
        Ok(())
    }

    pub(crate) async fn wait_until_healthy(&self) -> anyhow::Result<()> {
        self.status_poll()?.wait_until_healthy().await
    }

    fn status_poll(&self) -> anyhow::Result<StatusPoll> {
        Ok(StatusPoll { client: self.client()?, interval: POLL_INTERVAL, timeout: TIMEOUT })
    }
}

/// The position of the coordinator with this id.
fn index_of(id: u64) -> anyhow::Result<usize> {
    (1..).take(REGIONS.len()).position(|own| own == id).context("no such coordinator")
}
