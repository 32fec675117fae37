//! Transfers the leadership and replaces members under load, also with commands that are interrupted or lose their
//! leader.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use baton_client::Origin;
use serde_json::json;

use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::Role;
use crate::sandbox::require_success;
use crate::secured;

const fn card(name: &'static str, rows: &'static [&'static str]) -> Fault {
    Fault { name, nemesis: Nemesis::Membership, when: Trigger::Starting, hold_ms: (300, 900), rows }
}

pub(crate) const CARDS: &[Fault] = &[
    card("membership/transfer-leader", &[]),
    card("membership/replace/follower", &["C01"]),
    card("membership/broken-off/command", &[]),
    card("membership/broken-off/leader", &[]),
];

/// The note about a write after the loss of members that the status allowed to lose.
pub(crate) const NOTE_ALLOWED_LOSS: &str = "allowed-loss";

/// A command is broken off at a random moment up to this long after its start.
const MAX_BREAK_OFF_MS: u64 = 150;
/// A new member has to read the log before it can be promoted.
const RETRY_TIMEOUT: Duration = Duration::from_secs(15);

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    match card.name {
        "membership/transfer-leader" => {
            run_cluster_command(context, &["transfer-leader"])?;
            Ok(Outcome::Installed("the leadership".into()))
        }
        "membership/broken-off/command" => replace_broken_off(context, false).await,
        "membership/broken-off/leader" => replace_broken_off(context, true).await,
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

/// As [`replace`], for any member, and each of the three commands is broken off before it is repeated.
async fn replace_broken_off(context: &mut TestContext, kills_leader: bool) -> anyhow::Result<Outcome> {
    if !context.repairs.is_empty() {
        return Ok(Outcome::Skipped("with another fault, a write that fails would prove nothing".into()));
    }
    let mut members = context.members();
    context.random.shuffle(&mut members);
    let (name, join) = (&members[0], context.cluster.node(&members[1]).address.clone());
    let Role::Member(old) = context.cluster.node(name).role else { unreachable!("it is a member") };
    break_off(context, &["remove", &old.to_string()], kills_leader).await?;
    let node = context.cluster.node_mut(name);
    node.kill();
    std::fs::remove_dir_all(node.data_dir())?;
    let (id, region, address) = start_as_new_member(context, name, &join)?;
    let id = id.to_string();
    break_off(context, &["add", "--id", &id, "--region", &region, "--address", &address], kills_leader)
        .await?;
    break_off(context, &["promote", &id], kills_leader).await?;
    Ok(Outcome::Installed(format!("{name}: member {old} was replaced by {id}")))
}

/// Kills a command at a random moment, and the leader too if asked for. Then tests the status, and repeats the command.
async fn break_off(context: &mut TestContext, arguments: &[&str], kills_leader: bool) -> anyhow::Result<()> {
    let (leader, servers) = (context.leader().await?, context.cluster.servers().join(","));
    let mut command = cluster_command(&context.binary, &[arguments, &["--servers", &servers]].concat());
    let mut command = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    tokio::time::sleep(Duration::from_millis(context.random.u64(..MAX_BREAK_OFF_MS))).await;
    command.kill()?;
    command.wait()?;
    if kills_leader {
        context.cluster.node_mut(&leader).kill();
        context.cluster.node_mut(&leader).start()?;
    }
    lose_what_status_allows(context, arguments).await?;
    retry_cluster_command(context, arguments).await
}

/// Kills one member after the other while the status says that one may be lost, records whether a write still works,
/// and starts them again.
async fn lose_what_status_allows(context: &mut TestContext, after: &[&str]) -> anyhow::Result<()> {
    let mut lost: Vec<String> = Vec::new();
    while context.leader().await.is_ok()
        && let Ok(status) = context.client.cluster_status().await
        && status.leader == Some(status.answered_by)
        && status.warnings.is_empty()
    {
        let voters = status.members.iter().filter(|member| member.reachable && member.role != "learner");
        let voters: Vec<String> = voters.filter_map(|member| context.cluster.member(member.id)).collect();
        let Some(name) = context.random.choice(voters) else { break };
        context.cluster.node_mut(&name).kill();
        lost.push(name);
    }
    if !lost.is_empty() {
        let client = context.client.clone().with_deadline(RETRY_TIMEOUT);
        let written = client.prefer_leader(None, &Origin::new("nemesis")).await;
        let error = written.err().map(|error| error.to_string());
        let value = json!({"after": after.join(" "), "lost": lost.join(", "), "error": error});
        context.recorder.note(NOTE_ALLOWED_LOSS, value);
    }
    lost.iter().try_for_each(|name| context.cluster.node_mut(name).start())
}

/// Starts an empty node under a new id, and adds it to the cluster at `join`. Returns the id.
pub(super) async fn add_member(context: &mut TestContext, name: &str, join: &str) -> anyhow::Result<u64> {
    let (new, region, address) = start_as_new_member(context, name, join)?;
    let id = new.to_string();
    retry_cluster_command(context, &["add", "--id", &id, "--region", &region, "--address", &address]).await?;
    retry_cluster_command(context, &["promote", &id]).await?;
    Ok(new)
}

/// Starts an empty node under a new id. Returns its id, region and address.
fn start_as_new_member(
    context: &mut TestContext,
    name: &str,
    join: &str,
) -> anyhow::Result<(u64, String, String)> {
    let members = context.members().len() as u64;
    let node = context.cluster.node_mut(name);
    let Role::Member(old) = node.role else { unreachable!("it is a member") };
    node.join_as(old + members, join);
    node.start()?;
    Ok((old + members, node.region.clone(), node.address.clone()))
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
    require_success(cluster_command(binary, arguments), &format!("cluster {}", arguments.join(" ")))
}

fn cluster_command(binary: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(binary);
    command.arg("cluster").args(arguments);
    command.envs(secured::administrator().map(|certs| ("BATON_CERTS", certs)));
    command
}
