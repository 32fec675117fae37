//! Disturbs a keeper, usually that of the holder, and often for longer than its lease. Clients can always reach its host.

use std::time::Duration;

use anyhow::Context as _;

use super::repair::Repair;
use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::Role;
use crate::sandbox::{find_program, run_program};
use crate::workload::lease::SERVICE;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
const MAX_POLLS: usize = 200;

const fn card(name: &'static str) -> Fault {
    Fault { name, nemesis: Nemesis::Keeper, when: Trigger::Now, hold_ms: (2000, 8000), rows: &[] }
}

pub(crate) const CARDS: &[Fault] = &[
    card("keeper/kill"),
    card("keeper/pause"),
    card("keeper/alone"),
    card("keeper/without-coordinators"),
    card("keeper/boot"),
];

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    let keepers = Vec::from_iter(context.cluster.nodes.iter().filter(|node| node.role == Role::Keeper));
    let Some(any) = context.random.choice(&keepers) else {
        return Ok(Outcome::Skipped("there are no keepers: it needs the workload `lease`".into()));
    };
    let details = context.client.get_service(SERVICE, true).await;
    let holder =
        details.ok().and_then(|details| details.service.lease?.holder).filter(|_| context.random.bool());
    let name = keepers.iter().find(|node| holder.as_ref() == Some(&node.region)).unwrap_or(any).name.clone();
    let repair = match card.name {
        "keeper/kill" => {
            context.cluster.node_mut(&name).kill();
            Repair::Start(name.clone())
        }
        "keeper/pause" => {
            context.cluster.node(&name).freeze();
            Repair::Thaw(name.clone())
        }
        "keeper/boot" => {
            boot(context, &name).await?;
            Repair::Start(name.clone())
        }
        cut => {
            let others = if cut == "keeper/alone" { context.cluster.names() } else { context.members() };
            let pairs = Vec::from_iter(others.into_iter().map(|other| (other, name.clone())));
            context.cluster.network.as_ref().context("there is no network")?.cut(&pairs)?;
            Repair::Connect
        }
    };
    context.repairs.push(repair);
    Ok(Outcome::Installed(name))
}

/// The kernel forgets its rules. As with `ExecStartPre`, clients reach the server only once an enrolled keeper has installed them.
async fn boot(context: &mut TestContext, name: &str) -> anyhow::Result<()> {
    let inside = |words: &[&str]| run_program("ip", &[&["netns", "exec", name], words].concat());
    let node = context.cluster.node_mut(name);
    let (binary, data) = (node.binary.display().to_string(), node.data_dir().display().to_string());
    let check = || inside(&[&binary, "keeper", "check", SERVICE, "--data-dir", &data]);
    check()?;
    run_program("ip", &["-n", name, "link", "set", "eth0", "down"])?;
    node.kill();
    inside(&[
        &find_program("nft").context("nft is not installed")?.display().to_string(),
        "flush",
        "ruleset",
    ])?;
    node.start()?;
    for _ in (0..MAX_POLLS).take_while(|_| check().is_err()) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    run_program("ip", &["-n", name, "link", "set", "eth0", "up"]).map(drop)
}
