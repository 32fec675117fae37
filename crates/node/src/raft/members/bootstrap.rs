//! The first start of a cluster. [`decide`] makes the decisions, and this file carries them out.

mod decide;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use self::decide::Step;
use super::cluster_id;
use crate::blocking::run_blocking_io;
use crate::config::Config;
use crate::locks::lock;
use crate::raft::cluster::Cluster;
use crate::raft::types::*;

/// How often an unformed member asks for the others.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
const IDENTIFY_TIMEOUT: Duration = Duration::from_millis(500);

impl Cluster {
    /// Takes part in the first start. Returns once this member belongs to a cluster, at once if it already does. The
    /// server must listen meanwhile.
    ///
    /// # Errors
    /// The reason why this member must not take part: its data was lost, or the lists of members contradict each other.
    pub async fn join_or_create(&self) -> anyhow::Result<()> {
        while !self.is_formed().await? {
            let step = self.next_step().await?;
            self.log_waiting(describe_wait(&self.0.config, &step));
            match step {
                Step::Refuse(why) => anyhow::bail!(why),
                Step::CreateCluster(members, version) => self.create_cluster(members, version).await?,
                Step::WaitForLeader | Step::WaitToBeAdded | Step::WaitFor(_) => {}
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
        self.log_waiting(None);
        Ok(())
    }

    /// What this member waits for before it belongs to a cluster.
    pub(crate) fn waits_for(&self) -> Option<String> {
        lock(&self.0.waits_for).clone()
    }

    fn log_waiting(&self, sentence: Option<String>) {
        let mut last_logged = lock(&self.0.waits_for);
        if *last_logged != sentence {
            sentence.iter().for_each(|sentence| tracing::info!("{sentence}"));
            *last_logged = sentence;
        }
    }

    async fn next_step(&self) -> anyhow::Result<Step> {
        if let Some(address) = &self.0.config.join {
            let own = self.introduce().await;
            let answer = self.identify(address, IDENTIFY_TIMEOUT).await;
            return Ok(decide::decide_joining(&own, answer.as_ref()));
        }
        if self.0.config.peers.is_empty() {
            anyhow::bail!(
                "{} belongs to no cluster: name the members of a new one with --peers, or one of a cluster to join with \
                 --join",
                self.0.config.data_dir.display()
            );
        }
        let answers = self.identify_all().await;
        Ok(decide::decide(self.0.config.id, &self.0.config.peers, &answers))
    }

    pub(crate) async fn is_formed(&self) -> anyhow::Result<bool> {
        Ok(self.0.raft.is_initialized().await?)
    }

    async fn create_cluster(&self, members: BTreeMap<u64, Member>, version: u32) -> anyhow::Result<()> {
        // A founding that was interrupted may have left an id, and members may run other releases since.
        if cluster_id::first_version(&self.0.identity.cluster()) != Some(version) {
            self.join(cluster_id::create(version)?).await?;
        }
        tracing::info!(cluster = self.0.identity.cluster(), "founding the cluster");
        self.0.raft.initialize(members).await?;
        Ok(())
    }

    /// Records durably that this member belongs to a cluster.
    pub(crate) async fn join(&self, cluster: String) -> io::Result<()> {
        let log = Arc::clone(&self.0.log);
        let durable = cluster.clone();
        run_blocking_io(move || log.join_cluster(&durable)).await?;
        self.0.identity.join(cluster);
        Ok(())
    }

    async fn identify_all(&self) -> BTreeMap<u64, Option<baton_api::Identity>> {
        let own = self.0.config.id;
        let ask = self.0.config.peers.iter().map(async |(id, address)| {
            let identity = match *id == own {
                true => Some(self.introduce().await),
                false => self.identify(address, IDENTIFY_TIMEOUT).await,
            };
            (*id, identity)
        });
        futures::future::join_all(ask).await.into_iter().collect()
    }
}

/// What a member waits for in this step.
fn describe_wait(config: &Config, step: &Step) -> Option<String> {
    let (id, region, at) = (config.id, &config.region, &config.advertise);
    match step {
        Step::Refuse(_) | Step::CreateCluster(..) => None,
        Step::WaitForLeader => Some("the cluster is being formed".into()),
        Step::WaitToBeAdded => Some(format!(
            "coordinator {id} waits to be added: `baton cluster add --id {id} --region {region} --address {at}`"
        )),
        Step::WaitFor(missing) => {
            let missing = missing.iter().map(|id| match config.peers.get(id) {
                Some(address) => format!("coordinator {id} at {address}"),
                None => format!("coordinator {id}"),
            });
            let missing = Vec::from_iter(missing).join(", ");
            Some(format!("the cluster is formed once all of --peers have answered; not yet: {missing}"))
        }
    }
}
