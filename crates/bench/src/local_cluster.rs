//! The cluster that is measured: `baton dev`, with three coordinators and an agent in each of three regions, as real
//! processes.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use baton_client::Client;
use rustix::process::{Pid, Signal, kill_process};
use serde::Deserialize;
use tokio::time::sleep;

use crate::BenchArgs;
use crate::machine::{disk_bytes, resident_bytes};
use crate::parent_death::kill_with_parent;
use crate::process::{Process, free_addresses};
use crate::requests::{StatusPoll, origin};

const TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout for one coordinator. It asks the others, and one of them may be starting.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A running cluster. Its processes are ended when it is dropped.
pub(crate) struct LocalCluster {
    dir: tempfile::TempDir,
    dev: Child,
    manifest: Manifest,
    children: Vec<Process>,
    /// The folder with all certificates.
    certs: Option<PathBuf>,
}

#[derive(Default, Deserialize)]
struct Manifest {
    servers: String,
    processes: Vec<Entry>,
}

/// A process in the manifest.
#[derive(Deserialize)]
struct Entry {
    role: String,
    region: String,
    id: Option<u64>,
    pid: u32,
    log: PathBuf,
    command: Vec<String>,
}

impl LocalCluster {
    /// Starts the cluster, and waits until it has a leader and all agents are live.
    ///
    /// # Errors
    /// If it does not start within half a minute.
    pub(crate) async fn start(bench: &BenchArgs) -> anyhow::Result<LocalCluster> {
        LocalCluster::start_with(bench, &[], "warn").await
    }

    /// As [`LocalCluster::start`], with the default timeouts of a coordinator.
    pub(crate) async fn start_lan(bench: &BenchArgs) -> anyhow::Result<LocalCluster> {
        LocalCluster::start_with(bench, &["--lan"], "warn").await
    }

    /// As [`LocalCluster::start`], with certificates.
    pub(crate) async fn start_secured(bench: &BenchArgs) -> anyhow::Result<LocalCluster> {
        LocalCluster::start_with(bench, &["--secure"], "warn").await
    }

    /// As [`LocalCluster::start`], with `log` as the value of `BATON_LOG`.
    pub(crate) async fn start_logging(bench: &BenchArgs, log: &str) -> anyhow::Result<LocalCluster> {
        LocalCluster::start_with(bench, &[], log).await
    }

    async fn start_with(bench: &BenchArgs, flags: &[&str], log: &str) -> anyhow::Result<LocalCluster> {
        let dir = tempfile::Builder::new().prefix("baton-").tempdir_in(&bench.dir)?;
        let mut dev = Command::new(&bench.binary);
        dev.env("XDG_CONFIG_HOME", dir.path());
        dev.args(["dev", "--dir"]).arg(dir.path()).args(flags).env("BATON_LOG", log);
        dev.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        // Its own children die with it in the same way.
        kill_with_parent(&mut dev);
        let dev = dev.spawn()?;
        let manifest = Manifest::default();
        let certs = flags.contains(&"--secure").then(|| dir.path().join("certs"));
        let mut cluster = LocalCluster { dir, dev, manifest, children: Vec::new(), certs };
        let since = Instant::now();
        cluster.manifest = loop {
            if let Ok(text) = fs::read(cluster.dir.path().join("cluster.json"))
                && let Ok(manifest) = serde_json::from_slice(&text)
            {
                break manifest;
            }
            ensure!(since.elapsed() <= TIMEOUT, "the cluster did not come up");
            sleep(POLL_INTERVAL).await;
        };
        cluster.wait_until_healthy().await?;
        Ok(cluster)
    }

    /// Creates a client.
    pub(crate) fn client(&self) -> anyhow::Result<Client> {
        Ok(match &self.certs {
            Some(certs) => Client::connect_as(&certs.join("admin"), &self.servers())?,
            None => Client::connect(&self.servers())?,
        })
    }

    /// The folder with all certificates, if the cluster has any.
    pub(crate) fn certs(&self) -> Option<&Path> {
        self.certs.as_deref()
    }

    /// Where the coordinators listen.
    pub(crate) fn servers(&self) -> Vec<String> {
        self.manifest.servers.split(',').map(str::to_owned).collect()
    }

    /// The bytes on disk of one of three coordinators, on average.
    pub(crate) fn disk_bytes(&self) -> f64 {
        disk_bytes(&self.dir.path().join("servers")) as f64 / 3.0
    }

    /// The resident bytes of the coordinator that has the most.
    pub(crate) fn memory_bytes(&self) -> u64 {
        self.coordinators().iter().map(|(_, pid)| resident_bytes(*pid)).max().unwrap_or(0)
    }

    /// The pid of each coordinator, by its id.
    pub(crate) fn coordinators(&self) -> Vec<(u64, u32)> {
        let servers = self.manifest.processes.iter().filter(|process| process.role == "server");
        servers.filter_map(|process| Some((process.id?, process.pid))).collect()
    }

    /// Every process's log, with the id of a coordinator.
    pub(crate) fn logs(&self) -> impl Iterator<Item = (Option<u64>, &Path)> {
        self.manifest.processes.iter().map(|process| (process.id, process.log.as_path()))
    }

    /// A coordinator's process id.
    pub(crate) fn pid(&self, id: u64) -> anyhow::Result<u32> {
        let of = self.coordinators().into_iter().find(|(own, _)| *own == id);
        of.map(|(_, pid)| pid).context("no such coordinator")
    }

    /// Waits until every coordinator has this many connections, which shows that all agents have connected to it.
    ///
    /// # Errors
    /// If one has fewer for too long.
    pub(crate) async fn wait_for_connections(&self, agents: usize, timeout: Duration) -> anyhow::Result<()> {
        let since = Instant::now();
        for (id, pid) in self.coordinators() {
            while fs::read_dir(format!("/proc/{pid}/fd"))?.count() < agents {
                ensure!(since.elapsed() <= timeout, "coordinator {id} has fewer than {agents} connections");
                sleep(Duration::from_secs(1)).await;
            }
        }
        Ok(())
    }

    /// The id of the leader. Fails if there is none within half a minute.
    pub(crate) async fn leader(&self) -> anyhow::Result<u64> {
        Ok(self.status_poll()?.leader().await?.0)
    }

    /// Sends a coordinator a signal.
    ///
    /// # Errors
    /// If there is no such coordinator, or it has ended.
    pub(crate) fn signal(&self, id: u64, signal: Signal) -> anyhow::Result<()> {
        let pid = Pid::from_raw(self.pid(id)?.cast_signed()).context("no such coordinator")?;
        Ok(kill_process(pid, signal)?)
    }

    /// Kills the coordinator and the agent of a region.
    pub(crate) fn kill_region(&self, region: &str) -> anyhow::Result<()> {
        for process in self.manifest.processes.iter().filter(|process| process.region == region) {
            kill_process(Pid::from_raw(process.pid.cast_signed()).context("no such process")?, Signal::KILL)?;
        }
        Ok(())
    }

    pub(crate) async fn restart_region(&mut self, region: &str) -> anyhow::Result<()> {
        for index in 0..self.manifest.processes.len() {
            if self.manifest.processes[index].region == region {
                self.restart_process(index).await?;
            }
        }
        Ok(())
    }

    /// Restarts a coordinator that has exited.
    pub(crate) async fn restart(&mut self, id: u64) -> anyhow::Result<()> {
        let found = self.manifest.processes.iter().position(|process| process.id == Some(id));
        self.restart_process(found.context("no such coordinator")?).await
    }

    async fn restart_process(&mut self, index: usize) -> anyhow::Result<()> {
        let process = &mut self.manifest.processes[index];
        while is_running(process.pid) {
            sleep(POLL_INTERVAL).await;
        }
        let child = Process::spawn_baton(&process.command, &process.log)?;
        process.pid = child.0.id();
        self.children.push(child);
        Ok(())
    }

    /// Starts one more coordinator, which waits to be added. Returns its id and its address.
    pub(crate) fn start_new_coordinator(&mut self, region: &str) -> anyhow::Result<(u64, String)> {
        let known = self.coordinators().into_iter().map(|(id, _)| id).max().context("no coordinator")?;
        let (id, role) = (known + 1, "server".to_owned());
        let address = free_addresses(1)?.remove(0);
        let (baton, first) = (&self.manifest.processes[0].command[0], &self.servers()[0]);
        let data = self.dir.path().join("servers").join(id.to_string());
        let flags = [
            ("--id", id.to_string()),
            ("--region", region.to_owned()),
            ("--listen", address.clone()),
            ("--data-dir", data.display().to_string()),
            ("--join", first.clone()),
        ];
        let flags = flags.into_iter().flat_map(|(flag, value)| [flag.to_owned(), value]);
        let command: Vec<_> = [baton.clone(), role.clone()].into_iter().chain(flags).collect();
        let log = self.dir.path().join("logs").join(format!("server-{id}.log"));
        let child = Process::spawn_baton(&command, &log)?;
        self.manifest.processes.push(Entry {
            role,
            region: region.to_owned(),
            id: Some(id),
            pid: child.0.id(),
            log,
            command,
        });
        self.children.push(child);
        Ok((id, address))
    }

    pub(crate) async fn wait_until_healthy(&self) -> anyhow::Result<()> {
        self.status_poll()?.wait_until_healthy().await
    }

    fn status_poll(&self) -> anyhow::Result<StatusPoll> {
        let client = self.client()?.with_attempt(ATTEMPT_TIMEOUT);
        Ok(StatusPoll { client, interval: POLL_INTERVAL, timeout: TIMEOUT })
    }

    /// Registers a plan.
    pub(crate) async fn register(&self, source: &str) -> anyhow::Result<()> {
        self.client()?.register_plan(source, &origin()).await?;
        Ok(())
    }
}

impl Drop for LocalCluster {
    fn drop(&mut self) {
        self.children.clear();
        let _ = kill_process(Pid::from_child(&self.dev), Signal::TERM);
        let _ = self.dev.wait();
    }
}

/// A killed process keeps its port until its last thread has ended. The main thread may end before that.
fn is_running(pid: u32) -> bool {
    fs::read_to_string(format!("/proc/{pid}/status"))
        .is_ok_and(|status| !(status.contains("State:\tZ") && status.contains("Threads:\t1\n")))
}
