//! Data that is lost or damaged: a member that comes back with an empty folder under its old id, one with a flipped byte,
//! an agent without its journal.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use baton_client::Filter;

use super::repair::Repair;
use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::disk::flip_byte;
use crate::cluster::tree::Stage;
use crate::secured;

/// The note for a member that was admitted without its data.
pub(crate) const NOTE_EMPTY_MEMBER_ADMITTED: &str = "takes part without its data";

/// The note for a copy of an agent that was admitted next to the original.
pub(crate) const NOTE_CLONE_ADMITTED: &str = "was let in beside it";
/// The text in the copy's log when it is refused.
const REFUSED: &str = "the leader refuses this agent";
/// The text in the copy's log when a leader has greeted it. This precedes both admission and refusal.
const WELCOMED: &str = "connected";

const fn card(name: &'static str, when: Trigger, rows: &'static [&'static str]) -> Fault {
    Fault { name, nemesis: Nemesis::Data, when, hold_ms: (1200, 2000), rows }
}

pub(crate) const CARDS: &[Fault] = &[
    card("data/wipe/follower", Trigger::Now, &["C01"]),
    card("data/flip/follower", Trigger::Now, &["C02"]),
    card("data/clone/agent", Trigger::Attempt(Stage::Executing), &["A09"]),
    card("data/wipe/agent", Trigger::Attempt(Stage::Executing), &["A08"]),
];

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    match card.name {
        "data/wipe/follower" => wipe_member(context).await,
        "data/flip/follower" => flip_member(context).await,
        "data/clone/agent" => clone_agent(context).await,
        _ => wipe_agent(context),
    }
}

/// Starts a follower without its data. It must not be admitted. Restoring its data afterwards is safe only because it
/// did nothing meanwhile.
async fn wipe_member(context: &mut TestContext) -> anyhow::Result<Outcome> {
    let name = context.follower().await?;
    let node = context.cluster.node_mut(&name);
    node.kill();
    let aside = node.data_dir().with_file_name("aside");
    fs::rename(node.data_dir(), &aside)?;
    node.start()?;
    context.repairs.push(Repair::Data { name: name.clone(), aside });
    let alone = secured::connect(&[context.cluster.node(&name).address.clone()])?
        .with_deadline(Duration::from_millis(500));
    let deadline = Instant::now() + Duration::from_secs(10);
    while context.cluster.node_mut(&name).is_running() {
        // It knows runs only when it has been given the cluster's log.
        if alone.list_runs(&Filter::default(), true).await.is_ok_and(|page| !page.runs.is_empty()) {
            return Ok(Outcome::Installed(format!("{name} {NOTE_EMPTY_MEMBER_ADMITTED}")));
        }
        if Instant::now() > deadline {
            return Ok(Outcome::Installed(format!("{name} runs on without its data")));
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    Ok(Outcome::Installed(format!("{name} refused to start without its data")))
}

async fn flip_member(context: &mut TestContext) -> anyhow::Result<Outcome> {
    let name = context.follower().await?;
    context.cluster.node_mut(&name).kill();
    let data = context.cluster.node(&name).data_dir();
    let files = files(&data)?;
    let file = context.random.choice(files).context("it has no data")?;
    let at = context.random.u64(..fs::metadata(&file)?.len());
    flip_byte(&file, at)?;
    context.repairs.push(Repair::Byte { name: name.clone(), file: file.clone(), at });
    context.cluster.node_mut(&name).start()?;
    let place = file.strip_prefix(&data).unwrap_or(&file).display().to_string();
    Ok(Outcome::Installed(format!("{name}: byte {at} of {place}")))
}

/// Lists the files that contain data. The ballast file only reserves space.
fn files(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            found.extend(files(&entry.path())?);
        } else if entry.metadata()?.len() > 0 && entry.file_name() != "ballast" {
            found.push(entry.path());
        }
    }
    found.sort();
    Ok(found)
}

/// Deletes an agent's journal. Its supervisors keep running, and the next agent must stop them before anything is
/// repeated.
fn wipe_agent(context: &mut TestContext) -> anyhow::Result<Outcome> {
    let name = context.agent()?;
    let node = context.cluster.node_mut(&name);
    node.kill();
    fs::remove_file(node.data_dir().join("journal"))?;
    node.start()?;
    context.repairs.push(Repair::Start(name.clone()));
    Ok(Outcome::Installed(format!("{name} without its journal")))
}

/// Copies a running agent's folder, and starts the copy next to the original.
async fn clone_agent(context: &mut TestContext) -> anyhow::Result<Outcome> {
    let name = context.agent()?;
    let mut copy = context.cluster.node(&name).copy()?;
    copy.start()?;
    let deadline = Instant::now() + Duration::from_secs(10);
    let log = copy.log.clone();
    let log_contains = |text: &str| fs::read_to_string(&log).is_ok_and(|contents| contents.contains(text));
    while !log_contains(REFUSED) && copy.is_running() && Instant::now() < deadline {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    let outcome = match (log_contains(REFUSED), log_contains(WELCOMED)) {
        (true, _) => Outcome::Installed(format!("the copy of {name} was refused")),
        (false, true) => Outcome::Installed(format!("the copy of {name} {NOTE_CLONE_ADMITTED}")),
        (false, false) => Outcome::Indeterminate(format!("nobody answered the copy of {name}")),
    };
    copy.end();
    Ok(outcome)
}
