//! The loss of a copy whose probe reports positions.

use baton_engine::command::Subject;
use baton_engine::data::{Comparison, Reading};

use super::*;

const GATELESS: &str = "{apiVersion: baton/v1, kind: Plan, metadata: {name: move}, spec: {data: [orders],
    params: {to: {type: region, default: west}}, steps: [{name: promote, wait: 1ms}]}}";

impl Cluster {
    /// Records outputs such as `position=4 home_position=7` for the copy in west.
    fn compare(&mut self, outputs: &str) -> CopyStatus {
        let pairs = outputs.split(' ').filter_map(|pair| pair.split_once('='));
        let outputs: BTreeMap<_, _> =
            pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let mut comparison = Comparison::default();
        comparison.copy_asked = Stamp { time_ms: self.time_ms, wall_ms: self.wall_ms() };
        comparison.copy = Reading::parse(&outputs, "").unwrap();
        comparison.home_asked_ms = self.time_ms;
        comparison.home = Vec::from_iter(Reading::parse(&outputs, "home_").unwrap());
        let (wall_ms, home_heard_wall_ms) = (self.wall_ms(), self.home_heard_wall_ms);
        let measurement = Measurement { wall_ms, outputs: Ok(outputs), home_error: None, home_heard_wall_ms };
        let copy = self.state.copy("orders", "west").unwrap();
        let mut state = Box::new(copy.recorded().cloned().unwrap_or_default());
        state.add_comparison(&measurement, &comparison);
        let generation = copy.state.generation;
        self.apply(Command::RecordCopy { data: "orders".into(), copy: "west".into(), generation, state });
        self.status("west")
    }

    fn after(&mut self, ms: u64) -> &mut Cluster {
        self.time_ms += ms;
        self
    }
}

#[test]
fn the_loss_is_the_time_since_the_newest_position_that_the_copy_has() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.compare("position=10 home_position=10").loss_ms, Some(0));
    assert_eq!(
        cluster.after(2000).compare("position=10 home_position=10").loss_ms,
        Some(0),
        "idle time is no loss"
    );
    cluster.after(2000).compare("position=10 home_position=20");
    let stalled = cluster.after(2000).compare("position=19 home_position=30 behind_ms=0 loss_ms=0");
    assert_eq!(stalled.loss_ms, Some(4000), "the times of the probe do not count");
    let replaying = cluster.after(2000).compare("position=30 applied_position=20 home_position=40");
    assert_eq!((replaying.loss_ms, replaying.behind_ms), (Some(2000), Some(4000)));
}

#[test]
fn a_copy_that_has_no_known_position_of_its_home_has_an_unknown_loss() {
    let mut cluster = Cluster::new();
    assert!(problems(&cluster.compare("position=10")).contains("has not been compared with its home"));
    let behind = cluster.after(2000).compare("position=10 home_position=20");
    assert_eq!((behind.loss_ms, behind.behind_ms, behind.is_ready), (None, None, false));
    assert_eq!(cluster.after(2000).compare("position=20 home_position=30").loss_ms, Some(2000));
    assert_eq!(cluster.after(2000).compare("position=5 home_position=30").loss_ms, None, "it was restored");
}

#[test]
fn positions_of_different_lineages_are_not_compared() {
    let mut cluster = Cluster::new();
    cluster.compare("position=10 lineage=a/1 home_position=10 home_lineage=a/1");
    let forked = cluster.after(2000).compare("position=50 lineage=a/1 home_position=20 home_lineage=a/2");
    assert!(forked.loss_ms.is_none() && problems(&forked).ends_with("another lineage than its home"));
    assert!(
        cluster.after(2000).compare("position=20 lineage=a/2 home_position=20 home_lineage=a/2").is_ready
    );
    for (position, lineage) in [(90, "b/2"), (15, "a/3")] {
        let outputs =
            format!("position={position} lineage={lineage} home_position={position} home_lineage={lineage}");
        let strayed = cluster.after(2000).compare(&outputs);
        assert!(
            strayed.loss_ms.is_none() && problems(&strayed).contains("follows another server"),
            "{lineage}"
        );
    }
}

#[test]
fn a_synchronous_copy_loses_what_it_is_seen_to_lack() {
    let lost = |last: &str, blind_ms: u64| {
        let mut cluster = Cluster::new();
        cluster.compare("position=10 home_position=10 sync=t");
        cluster.after(2000).compare(last);
        cluster.after(blind_ms).lose_east(0);
        cluster.after(60_000).compare("position=20").loss_ms
    };
    assert_eq!(lost("position=20 home_position=20 sync=t", 2000), Some(0));
    assert_eq!(lost("position=20 home_position=30 sync=t", 2000), Some(5000));
    assert_eq!(
        lost("position=20 home_position=20 sync=t", 30_000),
        Some(31_000),
        "the home may have stopped waiting"
    );
}

#[test]
fn the_loss_ends_at_the_last_contact_and_the_second_bound_at_the_fence() {
    let mut cluster = Cluster::new();
    cluster.compare("position=10 home_position=10");
    cluster.after(1500).lose_east(0);
    assert_eq!(cluster.after(40_000).compare("position=11").loss_ms, Some(2500));
    let mut unfenced = Cluster { state: cluster.state.clone(), ..cluster };
    assert_eq!(unfenced.run("west", false)[0].loss_if_writing_ms, None);

    // Only a region that a run or an agent has used can be declared lost.
    cluster.register_plan(&PLAN.replace("noop: {}", "region: east, idempotent: true, command: x"));
    cluster.run("west", true);
    let run = cluster.state.runs.values().find(|run| run.plan == "move").unwrap();
    assert_eq!(
        cluster.state.loss_if_writing_ms(&run.id, "orders", "west", cluster.state.stamp),
        Some(41_500)
    );
    cluster.register_plan(PLAN);
    cluster.apply(Command::DeclareLost {
        request: cluster.request(),
        region: "east".into(),
        reason: "off".into(),
    });
    let moved = cluster.after(60_000).run("west", false).remove(0);
    assert_eq!((moved.loss_ms, moved.loss_if_writing_ms), (Some(2500), Some(41_500)));
}

#[test]
fn a_jump_of_the_wall_clock_does_not_lower_the_loss() {
    let mut cluster = Cluster::new();
    cluster.compare("position=10 home_position=10");
    cluster.after(9000).lose_east(0);
    cluster.wall_offset_ms = -3_600_000;
    assert_eq!(cluster.after(5000).compare("position=10").loss_ms, Some(10_000));
}

#[test]
fn the_loss_includes_a_time_that_no_coordinator_has_counted() {
    for (uncounted_ms, loss_ms) in [(200, Some(3000)), (20_000, Some(23_000)), (3_600_000, None)] {
        let mut cluster = Cluster::new();
        cluster.after(60_000).compare("position=10 home_position=10 sync=f");
        (cluster.term, cluster.wall_offset_ms) = (2, uncounted_ms);
        cluster.after(3000).apply(Command::BeginTerm { node: 2 });
        assert_eq!(cluster.compare("position=10").loss_ms, loss_ms);
        assert_eq!(cluster.compare("position=10 home_position=10").loss_ms, Some(0));
    }
}

#[test]
fn a_promotion_without_a_gate_waits_for_a_measurement() {
    let mut cluster = Cluster::new();
    cluster.register_plan(GATELESS);
    cluster.compare("position=10 home_position=10");
    cluster.after(8000).run("west", false);
    assert_eq!(cluster.state.promoted_by("move-1", 0), [("orders".to_owned(), "west".to_owned())]);
    assert_eq!(Vec::from_iter(cluster.state.pending_evaluations()), [("move-1", 0, Subject::When)]);

    cluster.compare("position=10 home_position=20");
    let (run, step) = ("move-1".into(), "promote".into());
    cluster.apply(Command::Evaluate { run, step, subject: Subject::When, result: Ok(true) });
    // No agent does this step, so it may have promoted at any time until its end.
    cluster.after(5000).apply(Command::Tick);
    assert_eq!(cluster.state.runs["move-1"].promotions[0].loss_ms, Some(13_000));
}

#[test]
fn the_announced_loss_covers_every_missing_write() {
    for seed in 0..50 {
        let (mut cluster, mut random) = (Cluster::new(), fastrand::Rng::with_seed(seed));
        cluster.compare("position=0 home_position=0");
        let (mut written_ms, mut received) = (Vec::new(), 0);
        for _ in 0..300 {
            written_ms.extend(random.bool().then_some(cluster.time_ms + 1));
            received = written_ms.len().min(received + usize::from(random.u64(..100) < seed));
            let home = if random.u8(..5) > 0 {
                format!("home_position={}", written_ms.len())
            } else {
                String::new()
            };
            let status = cluster.after(2000).compare(&format!("position={received} {home}"));
            let lost_ms = written_ms.get(received).map_or(0, |first_ms| cluster.time_ms - first_ms);
            assert!(status.loss_ms >= Some(lost_ms), "seed {seed}: {status:?}, lost {lost_ms} ms");
        }
    }
}
