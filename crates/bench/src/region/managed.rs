//! Loses the region of many managed services with data, together with the leader. Nobody answers anything.

use std::fs;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::ensure;
use baton_client::Client;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::time::sleep;

use super::hosts::{BRIDGE, Host, SERVICES_PER_HOST, address_of, make_bridge};
use super::services::{Services, document, need_of};
use super::{REFERENCE, TIMEOUT, wait_until};
use crate::BenchArgs;
use crate::machine::{family_seconds, resident_bytes};
use crate::plans::REGIONS;
use crate::process::BatonProcess;
use crate::report::{Report, Row, Target};
use crate::requests::{StatusPoll, origin};

const STATUS_INTERVAL: Duration = Duration::from_secs(10);
const TARGET_SECONDS: f64 = 30.0;
/// By then, the loss of a region has caused all of its messages.
const AFTERMATH: Duration = Duration::from_secs(20);

// A side's file holds the outputs of its `status`.
const PRIMARY: &str = "role=primary\nposition=7\nlineage=a\n";
const STANDBY: &str = "role=standby\nposition=7\nlineage=a\nfollows=true\n";
const STATUS: &str =
    r#"while read -r line; do echo "$line"; done < "$0/$BATON_REGION/$1" >> "$BATON_OUTPUT""#;
const PROMOTE: &str = r#"printf 'role=primary\nposition=7\nlineage=b\n' > "$0/$BATON_REGION/$1" && echo "$1" >> "$0/activated-$BATON_REGION""#;

/// The figures of one round.
#[derive(Serialize, Deserialize)]
struct Figures {
    seconds: f64,
    messages: usize,
    memory_bytes: u64,
    /// The percent of one core that the coordinators, the agents with their commands, and the keepers take at rest.
    idle: [f64; 3],
}

/// Plays each round in a process of its own, because keepers change the firewall of their namespace.
pub(crate) fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    for count in &bench.managed_services {
        let mut round = Command::new("unshare");
        round.args(["--map-root-user", "--net"]).arg(std::env::current_exe()?);
        round.args(["--managed", &count.to_string(), "--binary"]).arg(&bench.binary);
        let output = round
            .arg("--dir")
            .arg(&bench.dir)
            .arg("--out")
            .arg(&bench.out)
            .stderr(Stdio::inherit())
            .output()?;
        ensure!(output.status.success(), "the round with {count} managed services has failed");
        let Figures { seconds, messages, memory_bytes, idle } = serde_json::from_slice(&output.stdout)?;
        let row = Row::new(format!("{count} managed services leave a lost region"), "s", seconds)
            .note(format!("{messages} messages; {} MiB", memory_bytes >> 20));
        report.add(if *count == REFERENCE { row.target(Target::Within(TARGET_SECONDS)) } else { row });
        let [coordinators, agents, keepers] = idle;
        report.add(
            Row::new(format!("{count} managed services at rest, of one core"), "%", idle.iter().sum())
                .note(format!("coordinators {coordinators:.0}, agents {agents:.0}, keepers {keepers:.0}")),
        );
    }
    Ok(())
}

/// Plays one round, and prints its figures.
pub(crate) async fn play(bench: &BenchArgs, count: usize) -> anyhow::Result<()> {
    let limit = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit })?;
    let services = Services::new(&bench.dir, count, false)?;
    let mut world = World::start(bench, &services, count).await?;
    register(&world.client, &services, count).await?;
    wait_until_all_serve(&world.client).await?;
    // Baton asks `status` more often just after a change.
    sleep(STATUS_INTERVAL).await;
    let idle = world.measure_idle().await;

    ensure!(world.client.cluster_status().await?.leader == Some(1), "the leader has left east");
    let (began, earlier) = (Instant::now(), services.lines("messages").len());
    world.lose_east();
    wait_until(|| services.lines("activated-west").len() >= count).await?;
    let seconds = began.elapsed().as_secs_f64();
    sleep(AFTERMATH).await;
    services.check_activations("west")?;
    let messages = services.lines("messages").split_off(earlier);
    messages.iter().for_each(|message| eprintln!("  {}", String::from_iter(message.chars().take(200))));
    let memory_bytes =
        world.coordinators.iter().map(|one| resident_bytes(one.process.0.id())).max().unwrap_or(0);
    println!(
        "{}",
        serde_json::to_string(&Figures { seconds, messages: messages.len(), memory_bytes, idle })?
    );
    Ok(())
}

/// All processes. Those of east come first.
struct World {
    client: Client,
    coordinators: Vec<BatonProcess>,
    agents: Vec<BatonProcess>,
    hosts: Vec<Host>,
}

impl World {
    async fn start(bench: &BenchArgs, services: &Services, count: usize) -> anyhow::Result<World> {
        make_bridge()?;
        let (dir, addresses) = (services.dir(), [7001, 7002, 7003].map(|port| format!("{BRIDGE}:{port}")));
        let peers = Vec::from_iter(addresses.iter().zip(1..).map(|(address, id)| format!("{id}={address}")))
            .join(",");
        let client = Client::connect(&addresses)?.with_deadline(TIMEOUT);
        let mut world = World { client, coordinators: Vec::new(), agents: Vec::new(), hosts: Vec::new() };
        for ((region, address), id) in REGIONS.into_iter().zip(&addresses).zip(1..) {
            let flags =
                ["--id", &format!("{id}"), "--listen", address, "--peers", &peers, "--distance", "regional"];
            world.coordinators.push(BatonProcess::start(bench, dir, ("server", region), region, &flags)?);
            let flags = ["--name", region, "--servers", &addresses.join(",")];
            world.agents.push(BatonProcess::start(bench, dir, ("agent", region), region, &flags)?);
        }
        let poll = StatusPoll {
            client: world.client.clone(),
            interval: Duration::from_millis(100),
            timeout: TIMEOUT,
        };
        poll.wait_until_healthy().await?;
        world.client.prefer_leader(Some(REGIONS[0]), &origin()).await?;
        for (number, (region, status)) in REGIONS.into_iter().zip([PRIMARY, STANDBY]).enumerate() {
            fs::create_dir_all(dir.join(region))?;
            (0..count).try_for_each(|service| fs::write(dir.join(format!("{region}/{service}")), status))?;
            for own in Vec::from_iter(0..count).chunks(SERVICES_PER_HOST) {
                world.hosts.push(Host::start(bench, dir, (number, region), own, &addresses.join(","))?);
            }
        }
        Ok(world)
    }

    async fn measure_idle(&self) -> [f64; 3] {
        let keepers = Vec::from_iter(self.hosts.iter().map(|host| &host.keeper));
        let groups = [Vec::from_iter(&self.coordinators), Vec::from_iter(&self.agents), keepers];
        let used = || {
            groups
                .each_ref()
                .map(|group| group.iter().map(|one| family_seconds(one.process.0.id())).sum::<f64>())
        };
        let (began, before) = (Instant::now(), used());
        sleep(2 * STATUS_INTERVAL).await;
        let (after, span) = (used(), began.elapsed().as_secs_f64());
        std::array::from_fn(|group| (after[group] - before[group]) / span * 100.0)
    }

    /// All processes get their signal before the first is awaited. No server ends before its keeper.
    fn lose_east(&mut self) {
        let half = self.hosts.len() / 2;
        let keepers = self.hosts[..half].iter_mut().map(|host| &mut host.keeper);
        for one in [&mut self.coordinators[0], &mut self.agents[0]].into_iter().chain(keepers) {
            let _ = one.process.0.kill();
        }
        self.hosts.drain(..half);
    }
}

async fn register(client: &Client, services: &Services, count: usize) -> anyhow::Result<()> {
    services.register_pager(client).await?;
    let register_one = async |number: usize| {
        let side = |index: usize| {
            let (host, port) = address_of(number, index);
            json!({"region": REGIONS[index], "agent": REGIONS[index], "host": host, "with": {"port": port}})
        };
        let verb = |script: &str| json!({"command": services.command(script, number)});
        let spec = json!({
            "failover": "automatic", "every": format!("{}s", STATUS_INTERVAL.as_secs()), "sides": [side(0), side(1)],
            "needs": Vec::from_iter(need_of(number).map(|need| format!("s{need}"))),
            "commands": {
                "status": verb(STATUS),
                "promote": verb(PROMOTE), "start": verb("false"), "stop": verb("false"), "follow": verb("false"),
            },
        });
        client
            .register_automation("service", &document("Service", &format!("s{number}"), &spec), &origin())
            .await
            .map(drop)
    };
    Ok(stream::iter(0..count).map(register_one).buffer_unordered(4).try_collect().await?)
}

async fn wait_until_all_serve(client: &Client) -> anyhow::Result<()> {
    let began = Instant::now();
    while let Some(late) =
        client.list_services(false).await?.services.into_iter().find(|one| one.health != "serving")
    {
        ensure!(began.elapsed() < TIMEOUT, "{} is {}: {:?}", late.name, late.health, late.problems);
        sleep(STATUS_INTERVAL / 2).await;
    }
    Ok(())
}
