//! Where the time of one step goes. The processes log their stages (`BATON_LOG=stage=debug`), and the stages of many
//! steps of one chain are combined.

mod log_stages;

use std::collections::BTreeMap;

use anyhow::ensure;

use crate::BenchArgs;
use crate::figures::median;
use crate::local_cluster::LocalCluster;
use crate::plans::{KINDS, Kind, STEPS, plan};
use crate::report::{Report, Row};
use crate::requests::complete_run;
use log_stages::{Stage, stages};

/// Runs of the chain, one after the other.
const RUNS: usize = 40;
/// The first stage of a step.
const FIRST: &str = "send";

/// Measures the stages of each kind of step.
pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    for kind in KINDS.iter().filter(|kind| !kind.wide) {
        let cluster = LocalCluster::start_logging(bench, "warn,stage=debug").await?;
        cluster.register(&plan("bench", STEPS, kind)).await?;
        let client = cluster.client()?;
        for _ in 0..RUNS {
            complete_run(&client, "bench").await?;
        }
        let steps = group_by_step(read_stages(&cluster).await?);
        ensure!(steps.len() > RUNS, "the processes' logs tell of {} steps only", steps.len());
        add_rows(kind, &steps, report);
    }
    Ok(())
}

/// The stages in the logs of all processes, ordered by their end.
async fn read_stages(cluster: &LocalCluster) -> anyhow::Result<Vec<Stage>> {
    let leader = cluster.leader().await?;
    let mut all = Vec::new();
    for (id, log) in cluster.logs() {
        let role = match id {
            Some(id) if id == leader => "leader",
            Some(_) => "follower",
            None => "agent",
        };
        all.extend(stages(role, &std::fs::read_to_string(log)?));
    }
    all.sort_by(|a, b| a.end_us.total_cmp(&b.end_us));
    Ok(all)
}

/// Groups the stages by step, from one assignment to the next. Leaves out groups that span two runs.
fn group_by_step(stages: Vec<Stage>) -> Vec<Vec<Stage>> {
    let mut steps: Vec<Vec<Stage>> = Vec::new();
    for stage in stages {
        if stage.name == FIRST {
            steps.push(Vec::new());
        }
        if let Some(step) = steps.last_mut() {
            step.push(stage);
        }
    }
    // The last step of a run is followed by another run's start.
    let within = |(at, _): &(usize, Vec<Stage>)| at % STEPS != STEPS - 1;
    steps.into_iter().enumerate().filter(within).map(|(_, step)| step).collect()
}

/// One row for each stage that most of the steps pass through: how long it takes, and when it begins.
fn add_rows(kind: &Kind, steps: &[Vec<Stage>], report: &mut Report) {
    let mut found: BTreeMap<(String, usize), Vec<(f64, f64)>> = BTreeMap::new();
    for step in steps {
        let (begin, mut occurrences) = (step[0].begin_us, BTreeMap::<_, usize>::new());
        for stage in step {
            let what = format!("{} of the {}", stage.name, stage.role);
            let nth = occurrences.entry(what.clone()).and_modify(|nth| *nth += 1).or_insert(1);
            let times = (stage.begin_us - begin, stage.end_us - stage.begin_us);
            found.entry((what, *nth)).or_default().push(times);
        }
    }
    let mut rows: Vec<_> = found
        .into_iter()
        .filter(|(_, times)| times.len() * 2 > steps.len())
        .map(|(what, times)| (what, median(times.iter().map(|t| t.0)), median(times.iter().map(|t| t.1))))
        .collect();
    rows.sort_by(|a, b| a.1.total_cmp(&b.1));
    for ((what, nth), begin, took) in rows {
        let again = if nth == 1 { String::new() } else { format!(" ({nth})") };
        let row = Row::new(format!("trace, {}: {what}{again}", kind.name), "µs", took);
        report.add(row.note(format!("begins at {begin:.0}")));
    }
}
