//! Runs of growing size in which very many steps wait for the same thing. The cost of a step must not grow with the
//! number of waiting steps, and other runs must not be slowed down.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use baton_client::{Client, Filter};

use crate::BenchArgs;
use crate::figures::ms;
use crate::local_cluster::LocalCluster;
use crate::plans::{REGIONS, long_chain};
use crate::plot::{Axis, Curve};
use crate::report::{Report, Row, Target};
use crate::requests::{complete_run, start_run};

const SIZES: [usize; 3] = [100, 1000, 10_000];
/// The pause between two small runs beside a large one.
const PAUSE: Duration = Duration::from_millis(50);

/// What the steps of a plan wait for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    Independent,
    FanOut,
    ChildPlans,
    Resource,
    Lock,
    Undo,
}

const SHAPES: [(Shape, &str); 6] = [
    (Shape::Independent, "independent commands"),
    (Shape::FanOut, "commands of fan-outs"),
    (Shape::ChildPlans, "commands of child plans"),
    (Shape::Resource, "commands that draw on one resource"),
    (Shape::Lock, "no-ops that want one lock"),
    (Shape::Undo, "no-ops and their undos"),
];

/// Measures each shape in each size.
///
/// # Errors
/// If a process does not start, or a run does not end as it should.
pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    let cluster = LocalCluster::start_logging(bench, "info").await?;
    let client = cluster.client()?;
    cluster.register(&long_chain("small", 1)).await?;
    cluster.register(&plan("child", Shape::Independent, 3)).await?;
    let terms = count_elections(&cluster)?;
    let mut independent = 0.0;
    for (index, (shape, name)) in SHAPES.into_iter().enumerate() {
        let mut curve =
            Curve { name: name.into(), unit: "steps/s", axis: Axis::StepsDone, points: Vec::new() };
        for size in SIZES {
            let plan_name = format!("large-{index}");
            cluster.register(&plan(&plan_name, shape, size)).await?;
            let (took, slowest) = measure_with_small_runs(&client, &plan_name).await?;
            let rate = size as f64 / took.as_secs_f64();
            let before = curve.points.last().map(|(_, rate)| ("a tenth of them", *rate));
            let mut row = Row::new(format!("steps, {size} {name}"), "1/s", rate).baselines(before);
            if size == SIZES[2] {
                row = match shape {
                    Shape::FanOut => {
                        row.baseline("independent", independent).target(Target::AtLeast(0.83, "independent"))
                    }
                    _ => row.target(Target::AtLeast(0.8, "a tenth of them")),
                };
                let what = format!("the slowest start of a small run beside {size} {name}");
                report.add(Row::new(what, "ms", ms(slowest)).target(Target::Within(100.0)));
            }
            if (shape, size) == (Shape::Independent, SIZES[2]) {
                independent = rate;
            }
            report.add(row);
            curve.points.push((size as f64, rate));
        }
        report.add_curve(curve);
    }
    let changes = count_elections(&cluster)? - terms;
    report.add(Row::new("changes of the leader meanwhile", "", changes as f64).target(Target::Within(0.0)));
    Ok(())
}

/// Carries out the large run, and small ones meanwhile. Returns its time, and the longest that a small one took to start.
async fn measure_with_small_runs(client: &Client, plan: &str) -> anyhow::Result<(Duration, Duration)> {
    let begin = Instant::now();
    let run = start_run(client, plan).await?;
    let mut slowest = Duration::ZERO;
    loop {
        let started = Instant::now();
        start_run(client, "small").await?;
        slowest = slowest.max(started.elapsed());
        let newest = Filter { plan: Some(plan.into()), limit: 1, ..Filter::default() };
        let listing = client.list_runs(&newest, true).await?;
        let line = listing.runs.first().context("the run is not listed")?;
        match line.status.as_str() {
            "succeeded" | "undone" => break,
            "running" | "unwinding" => tokio::time::sleep(PAUSE).await,
            other => anyhow::bail!("{run} is {other}: {:?}", line.reason),
        }
    }
    let took = begin.elapsed();
    complete_run(client, "small").await?;
    Ok((took, slowest))
}

/// The number of elections so far.
fn count_elections(cluster: &LocalCluster) -> anyhow::Result<usize> {
    let logs: Result<Vec<_>, _> = cluster.logs().map(|(_, log)| fs::read_to_string(log)).collect();
    Ok(logs?.iter().flat_map(|log| log.lines()).filter(|line| line.contains(" leads")).count())
}

/// A plan with about this many steps.
fn plan(name: &str, shape: Shape, size: usize) -> String {
    let keys = match shape {
        Shape::Resource => "  resources: {io: 10}\n",
        Shape::Undo => "  onFailure: undo\n",
        _ => "",
    };
    let mut text = format!(
        "apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: {name}, owner: bench}}\nspec:\n{keys}  steps:\n"
    );
    let work = "idempotent: true, command: [\"true\"]";
    // A plan has at most ten thousand steps, including those that join the others.
    let size = if shape == Shape::Undo { size * 9 / 10 } else { size };
    let mut add = |step: String| text.push_str(&format!("    - {{{step}}}\n"));
    match shape {
        Shape::FanOut => {
            for region in REGIONS {
                let items: Vec<_> = (0..size / REGIONS.len()).map(|item| format!("i{item}")).collect();
                add(format!("name: {region}, region: {region}, {work}, forEach: [{}]", items.join(", ")));
            }
        }
        Shape::ChildPlans => (0..size / 3).for_each(|step| add(format!("name: s{step}, plan: child"))),
        _ => {
            for step in 0..size {
                let work = match shape {
                    Shape::Resource => format!("{work}, draws: {{io: 1}}"),
                    Shape::Lock => "idempotent: true, noop: {}, locks: [one]".to_owned(),
                    Shape::Undo => {
                        "idempotent: true, noop: {}, undo: {idempotent: true, noop: {}}".to_owned()
                    }
                    _ => work.to_owned(),
                };
                add(format!("name: s{step}, region: {}, {work}", REGIONS[step % REGIONS.len()]));
            }
        }
    }
    if shape == Shape::Undo {
        // A step can need a thousand others.
        let joins: Vec<_> = (0..size).step_by(1000).map(|first| format!("j{first}")).collect();
        for first in (0..size).step_by(1000) {
            let needs: Vec<_> = (first..size.min(first + 1000)).map(|step| format!("s{step}")).collect();
            add(format!("name: j{first}, noop: {{}}, needs: [{}]", needs.join(", ")));
        }
        let fails = "region: east, idempotent: true, command: [\"false\"]";
        add(format!("name: last, {fails}, needs: [{}]", joins.join(", ")));
    }
    text
}
