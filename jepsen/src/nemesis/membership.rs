//! Transfers the leadership and replaces members under load.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::Role;
use crate::sandbox::require_success;
use crate::secured;

const fn card(name: &'static str, rows: &'static [&'static str]) -> Fault {
    Fault { name, nemesis: Nemesis::Membership, when: Trigger::Starting, hold_ms: (300, 900), rows }
}

pub(crate) const CARDS: &[Fault] =
    &[card("membership/transfer-leader", &[]), card("membership/replace/follower", &["C01"])];

/// A new member has to read the log before it can be promoted.
const RETRY_TIMEOUT: Duration = Duration::from_secs(15);

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    match card.name {
        "membership/transfer-leader" => {
            run_cluster_command(context, &["transfer-leader"])?;
            Ok(Outcome::Installed("the leadership".into()))
        }
        _ => replace(context).await,
    }
}

/// A follower is removed and loses its data; its machine comes back with an empty folder and a new id.
async fn replace(context: &mut TestContext) -> anyhow::Result<Outcome> {
    let name = context.follower().await?;
    let leader = context.leader().await?;
    let join = context.cluster.node(&leader).address.clone();
    let Role::Member(old) = context.cluster.node(&name).role else { unreachable!("a follower is a member") };
    run_cluster_command(context, &["remove", &old.to_string()])?;
    let node = context.cluster.node_mut(&name);
    node.kill();
    std::fs::remove_dir_all(node.data_dir())?;
    let new = add_member(context, &name, &join).await?;
    Ok(Outcome::Installed(format!("{name}: member {old} was replaced by {new}")))
}

/// Starts an empty node under a new id, and adds it to the cluster at `join`. Returns the id.
pub(super) async fn add_member(context: &mut TestContext, name: &str, join: &str) -> anyhow::Result<u64> {
    let members = context.members().len() as u64;
    let node = context.cluster.node_mut(name);
    let Role::Member(old) = node.role else { unreachable!("it is a member") };
    let new = old + members;
    node.join_as(new, join);
    let (region, address) = (node.region.clone(), node.address.clone());
    node.start()?;
    let id = new.to_string();
    retry_cluster_command(context, &["add", "--id", &id, "--region", &region, "--address", &address]).await?;
    retry_cluster_command(context, &["promote", &id]).await?;
    Ok(new)
}

/// Repeats a command while it is refused: the new member may not be up yet, or may be too far behind.
pub(super) async fn retry_cluster_command(context: &TestContext, arguments: &[&str]) -> anyhow::Result<()> {
    let deadline = Instant::now() + RETRY_TIMEOUT;
    loop {
        match run_cluster_command(context, arguments) {
            Err(error) if Instant::now() > deadline => return Err(error),
            Err(_) => tokio::time::sleep(Duration::from_millis(100)).await,
            Ok(()) => return Ok(()),
        }
    }
}

pub(super) fn run_cluster_command(context: &TestContext, arguments: &[&str]) -> anyhow::Result<()> {
    let servers = context.cluster.servers().join(",");
    baton(&context.binary, &[arguments, &["--servers", &servers]].concat())
}

/// `baton cluster …`
pub(super) fn baton(binary: &Path, arguments: &[&str]) -> anyhow::Result<()> {
    let mut command = Command::new(binary);
    command.arg("cluster").args(arguments);
    command.envs(secured::administrator().map(|certs| ("BATON_CERTS", certs)));
    require_success(command, &format!("cluster {}", arguments.join(" ")))
}
