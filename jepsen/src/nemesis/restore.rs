//! Deletes the data of all coordinators, and restores the cluster from a backup (C06). Operations that were
//! acknowledged after the backup may be lost. Steps that are not idempotent must still not be repeated.

use std::time::Duration;

use serde_json::json;

use super::membership::{add_member, retry_cluster_command, run_cluster_command};
use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::Role;
use crate::cluster::tree::Stage;

pub(crate) const CARDS: &[Fault] = &[Fault {
    name: "restore/cluster",
    nemesis: Nemesis::Restore,
    when: Trigger::Attempt(Stage::Executing),
    hold_ms: (1500, 2500),
    rows: &["C06"],
}];

/// How long the cluster runs after the backup. This work is lost.
const LOST_PERIOD: Duration = Duration::from_millis(1500);

pub(crate) async fn install(context: &mut TestContext) -> anyhow::Result<Outcome> {
    let backup = context.logs.with_file_name(format!("backup-{}", context.recorder.now()));
    let backup = backup.display().to_string();
    context.recorder.note("backup", json!({}));
    run_cluster_command(context, &["backup", &backup])?;
    tokio::time::sleep(LOST_PERIOD).await;
    let members = context.members();
    for name in &members {
        let node = context.cluster.node_mut(name);
        node.kill();
        std::fs::remove_dir_all(node.data_dir())?;
    }
    let node = context.cluster.node_mut(&members[0]);
    let Role::Member(old) = node.role else { unreachable!("it is a member") };
    let id = (old + members.len() as u64).to_string();
    let (data, region, address) =
        (node.data_dir().display().to_string(), node.region.clone(), node.address.clone());
    let target = ["--data-dir", &data, "--id", &id, "--region", &region, "--address", &address];
    super::membership::baton(&context.binary, &[&["restore", &backup][..], &target].concat())?;
    node.set_first_member(old + members.len() as u64);
    node.start()?;
    retry_cluster_command(context, &["status"]).await?;
    context.recorder.note("restored", json!({}));
    for name in &members[1..] {
        add_member(context, name, &address).await?;
    }
    Ok(Outcome::Installed(format!("{} of a backup, with {} new members", members[0], members.len() - 1)))
}
