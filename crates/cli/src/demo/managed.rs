//! A managed service loses its region while a customer orders. On its way back, the leader dies during the promotion.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use baton_client::view::{Health, Service};
use baton_client::{Client, MoveOptions, Origin};
use baton_plan::duration::describe;
use baton_report::format_receipt;

use super::customer::{Customer, Order};
use super::progress::Progress;
use super::store::Store;
use super::story;
use crate::failure::Failure;
use crate::local::Cluster;
use crate::local::parent_death::kill_with_parent;

const FILE: &str = include_str!("../../../../cluster/local/orders.yaml");
const NAME: &str = "orders";
const EAST: Store = Store(7101);
const WEST: Store = Store(7102);
const STAGE_TIMEOUT: Duration = Duration::from_secs(90);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Returns whether the proof holds.
pub(super) async fn play(folder: &Path, progress: &Progress) -> Result<bool, Failure> {
    progress.title("Three regions on this machine, a small database, and one file");
    FILE.lines().for_each(|line| progress.note(line));
    progress.note("");
    std::env::set_current_dir(folder).context("cannot enter the directory of the demo")?;
    let mut cluster = super::start_cluster(folder, progress).await?;
    EAST.change(|data| data.is_primary = true)?;
    let mut server = EAST.server()?;
    kill_with_parent(&mut server);
    let mut server = server.spawn().context("cannot start the database")?;
    let client = cluster.client().clone();
    client.register_automation("service", FILE, &Origin::new("demo")).await?;
    let (mut keepers, mut customer) = (0, Customer::start([EAST, WEST]));
    while keepers < 2 {
        keepers += cluster.start_keepers().await?.len();
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    progress.event("the file is applied, and a customer orders twenty times a second");
    watch(&client, progress, |service| is_whole(service) && service.canary.len() >= 2).await?;
    progress.good("east is the primary, and west could take over");

    progress.title("The region east is lost, and nobody is at the keyboard");
    cluster.kill_region("east");
    server.kill().and_then(|()| server.wait()).context("cannot kill the database")?;
    progress.bad("kill -9: the database, the keeper, the agent and the coordinator of east");
    progress.note("east might only be cut off, so Baton waits until its lease has expired");
    let announced_ms = await_failover(&client, &mut customer, progress).await?;

    progress.title("East returns, the service moves back, and the leader dies on the way");
    cluster.restart_ended().context("cannot start east again")?;
    watch(&client, progress, is_whole).await?;
    move_back(&mut cluster, &client, progress).await?;
    watch(&client, progress, |_| customer.writes_to(EAST)).await?;
    let holds = prove(customer.orders(), announced_ms, progress);
    cluster.stop().await;
    Ok(holds?)
}

fn is_whole(service: &Service) -> bool {
    service.health() == Health::Serving
}

/// Prints the runs of the service until it is as wanted.
async fn watch(
    client: &Client,
    progress: &Progress,
    mut is_reached: impl FnMut(&Service) -> bool,
) -> Result<Service> {
    let (began, mut shown) = (Instant::now(), Vec::new());
    loop {
        let service = client.get_service(NAME, false).await?.service;
        for work in service.work.iter().filter(|work| !shown.contains(*work)) {
            progress.event(&format!("{} {}", work.run, work.purpose));
        }
        if is_reached(&service) {
            return Ok(service);
        }
        let problem = service.problems.first().map_or("", |problem| &problem.what);
        ensure!(
            began.elapsed() < STAGE_TIMEOUT,
            "the demo does not get on, and {NAME} is {}: {problem}",
            service.health
        );
        shown = service.work;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the loss that Baton has announced.
async fn await_failover(client: &Client, customer: &mut Customer, progress: &Progress) -> Result<u64> {
    watch(client, progress, |_| customer.writes_to(WEST)).await?;
    let gaps = customer.orders().windows(2).map(|pair| pair[1].at - pair[0].at);
    progress.good(&format!(
        "the customer orders in west, after a gap of {:.1} s",
        gaps.max().unwrap_or_default().as_secs_f64()
    ));
    let has_receipt = |service: &Service| {
        service.outages.first().is_some_and(|last| last.has_promoted && last.ended_at.is_some())
    };
    let outage = &watch(client, progress, has_receipt).await?.outages[0];
    progress.event(&format!("Baton's outage report: {}", format_receipt(outage)));
    outage.announced_loss_ms.context("the failover has stated no maximum loss")
}

async fn move_back(cluster: &mut Cluster, client: &Client, progress: &Progress) -> Result<()> {
    progress.event(&format!("baton service move {NAME} --to east"));
    let mut options = MoveOptions::default();
    (options.services, options.to) = (vec![NAME.to_owned()], Some("east".to_owned()));
    let one = client
        .move_services(&options, &Origin::new("demo"))
        .await?
        .moves
        .pop()
        .context("nothing was moved")?;
    let run = one.run.with_context(|| format!("the move was refused: {}", one.reason.unwrap_or_default()))?;
    story::interrupt(cluster, client, &run, |step| step.step == "promote", progress).await.map(drop)
}

/// The copy is asynchronous, so the last orders before the loss of east may be missing. No other may.
fn prove(orders: &[Order], announced_ms: u64, progress: &Progress) -> Result<bool> {
    progress.title("The proof, counted in the database");
    let data = EAST.read()?;
    let turns = Vec::from_iter(orders.chunk_by(|one, next| one.port == next.port));
    let lost_at =
        turns.first().and_then(|first| first.last()).context("the customer has ordered nothing")?.at;
    let missing = Vec::from_iter(orders.iter().filter(|order| !data.orders.contains(&order.text)));
    let is_announced =
        |order: &&Order| order.at <= lost_at && lost_at - order.at <= Duration::from_millis(announced_ms);
    let checks = [
        (data.promotions == 2, format!("two moves have run `promote` {} times", data.promotions)),
        (turns.len() == 3, format!("the side that took orders has changed {} times", turns.len() - 1)),
        (
            missing.iter().all(is_announced),
            format!(
                "{} of {} acknowledged orders are missing; the maximum loss was the last {} of east",
                missing.len(),
                orders.len(),
                describe(announced_ms)
            ),
        ),
    ];
    for (holds, text) in &checks {
        if *holds { progress.note(text) } else { progress.bad(text) }
    }
    let holds = checks.iter().all(|(holds, _)| *holds);
    if holds {
        progress.good("a region and a leader have died; nothing was repeated, and no loss was hidden");
    }
    Ok(holds)
}
