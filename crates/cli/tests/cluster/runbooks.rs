//! The plans of `cluster/scenarios/runbooks`: sound, and carried out while their leader is killed.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::{Cluster, REGIONS, run_baton};

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../cluster/scenarios/runbooks")
}

fn file(plan: &str) -> String {
    folder().join(format!("{plan}.yaml")).display().to_string()
}

/// A test's own copy of the tools, which keep what they did beside them.
struct World(PathBuf);

impl World {
    fn new(cluster: &Cluster) -> World {
        let world = World(cluster.path("world"));
        // A process that another test forks would inherit a copy that is open here, and the copy could not be executed.
        let status = Command::new("cp").arg("-R").arg(folder().join("world")).arg(&world.0).status();
        assert!(status.expect("cp runs").success());
        world
    }

    fn site(&self, words: &[&str]) {
        let status = Command::new(self.0.join("site")).args(words).status();
        assert!(status.expect("the script runs").success(), "{words:?}");
    }

    /// Makes this action block after it has taken effect, and releases the action that was blocked before.
    fn hold(&self, action: &str) {
        std::fs::write(self.0.join("hold.new"), action).expect("a file");
        std::fs::rename(self.0.join("hold.new"), self.0.join("hold")).expect("a file");
    }

    fn release(&self) {
        std::fs::remove_file(self.0.join("hold")).expect("a file");
    }

    fn journal(&self) -> Vec<String> {
        let text = std::fs::read_to_string(self.0.join("journal")).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    /// The journal's entries for actions that must not be repeated.
    fn unrepeatable_effects(&self) -> Vec<String> {
        let journal = self.journal();
        let mut found: Vec<_> = journal.iter().filter(|line| !line.starts_with("free ")).cloned().collect();
        found.sort();
        found
    }

    fn start(&self, cluster: &Cluster, plan: &str) -> String {
        cluster.run_with(&file(plan), &["--param", &format!("w={}", self.0.display())])
    }

    /// Kills the leader after an effect has happened and before it is reported.
    fn replace_leader_after(&self, cluster: &mut Cluster, effect: &str) {
        cluster.wait_until(effect, || self.journal().iter().any(|line| line.contains(effect)));
        cluster.replace_leader();
    }
}

/// The run has succeeded under more than one leader.
#[track_caller]
fn assert_taken_over(cluster: &Cluster, run: &str) {
    let shown = cluster.wait_for_run(run, "succeeded");
    assert!(shown["takeovers"].as_u64().is_some_and(|takeovers| takeovers >= 1), "{shown:#}");
}

/// The steps at the end of a run have succeeded too.
fn wait_for_final_steps(cluster: &Cluster, run: &str) {
    let last = format!("finally:{run}");
    cluster.wait_until(&last, || cluster.try_show(&last).is_some_and(|shown| shown["status"] == "succeeded"));
}

#[test]
fn every_runbook_is_sound() {
    let plans = std::fs::read_dir(folder()).expect("the folder").flatten().map(|entry| entry.path());
    let plans: Vec<_> = plans.filter(|path| path.extension().is_some_and(|end| end == "yaml")).collect();
    assert!(plans.len() >= 8, "{plans:?}");
    for plan in plans {
        let path = plan.to_str().expect("UTF-8");
        // The review cannot know that a managed database stops its old primary by itself.
        match path.ends_with("managed-database.yaml") {
            true => run_baton(&["plan", "check", path], &[]).success(),
            false => run_baton(&["plan", "check", path, "--strict"], &[]).success(),
        };
    }
}

#[test]
fn a_postgres_server_is_promoted_once() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let world = World::new(&cluster);
    world.hold("promote");
    let run = world.start(&cluster, "postgres-switch");
    world.replace_leader_after(&mut cluster, "promote pg2");
    world.release();
    assert_taken_over(&cluster, &run);
    assert_eq!(world.unrepeatable_effects(), [format!("once promote pg2 in {run}")]);
    let mut rebuilt: Vec<_> = world.journal().into_iter().filter(|line| line.contains(" rebuild ")).collect();
    rebuilt.sort();
    assert_eq!(rebuilt, ["pg1", "pg3"].map(|server| format!("free rebuild {server} pg2 in {run}")));
}

#[test]
fn a_region_is_prepared_once_and_grows_once() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let world = World::new(&cluster);
    world.hold("invoke");
    let run = world.start(&cluster, "activate-region");
    cluster.wait_for_step(&run, "agree", "awaiting_approval");
    cluster.baton(&["run", "approve", &run, "agree"]).with_code(7);
    assert_eq!(world.journal().len(), 0, "nothing happens unasked");
    cluster.baton_as("ada", "region-switch", &["run", "approve", &run, "agree"]).success();
    world.replace_leader_after(&mut cluster, "invoke prepare-region");
    world.hold("resize");
    world.replace_leader_after(&mut cluster, "resize west machines");
    world.release();
    assert_taken_over(&cluster, &run);
    assert_eq!(world.unrepeatable_effects(), [format!("once invoke prepare-region {run} in {run}")]);
    for kind in ["machines", "containers"] {
        let size = std::fs::read_to_string(world.0.join("west").join(kind)).expect("a size");
        assert_eq!(size.trim(), "6", "{kind}: four, and half of that once");
    }
}

#[test]
fn traffic_leaves_a_data_center_and_comes_back() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let world = World::new(&cluster);
    cluster.baton(&["plan", "register", &file("point-traffic")]).success();
    world.site(&["lose", "east"]);
    world.hold("point");
    let there = world.start(&cluster, "datacenter-failover");
    world.replace_leader_after(&mut cluster, "point api.shop.example west");
    world.hold("say");
    cluster.wait_for_step(&there, "status-page", "awaiting_approval");
    cluster.baton(&["run", "done", &there, "status-page", "--evidence", "incident 1"]).success();
    assert_taken_over(&cluster, &there);
    world.replace_leader_after(&mut cluster, &format!("say {there}"));
    world.release();
    wait_for_final_steps(&cluster, &there);

    world.site(&["restore", "east"]);
    world.hold("point");
    let back = world.start(&cluster, "datacenter-failback");
    cluster.wait_for_step(&back, "agree", "awaiting_approval");
    cluster.baton(&["run", "approve", &back, "agree"]).success();
    world.replace_leader_after(&mut cluster, "point api.shop.example east");
    world.release();
    assert_taken_over(&cluster, &back);
    wait_for_final_steps(&cluster, &back);
    let told = [&back, &there].map(|run| format!("once say {run} in finally:{run}"));
    assert_eq!(world.unrepeatable_effects(), told);
}

#[test]
fn a_mysql_replica_takes_over_unless_somebody_forbids_it() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let world = World::new(&cluster);
    std::fs::write(world.0.join("no-failover"), "").expect("a file");
    let forbidden = world.start(&cluster, "mysql-failover");
    cluster.wait_for_run(&forbidden, "failed");
    wait_for_final_steps(&cluster, &forbidden);
    assert!(!world.journal().iter().any(|line| line.contains("promote")), "{:?}", world.journal());

    std::fs::remove_file(world.0.join("no-failover")).expect("a file");
    world.hold("promote");
    let run = world.start(&cluster, "mysql-failover");
    world.replace_leader_after(&mut cluster, "promote db2");
    world.release();
    assert_taken_over(&cluster, &run);
    wait_for_final_steps(&cluster, &run);
    // The veto can come before anybody was told of the beginning.
    let begins = |run: &str| format!("once say {run}-begins in {run}");
    let done: Vec<_> =
        world.unrepeatable_effects().into_iter().filter(|line| *line != begins(&forbidden)).collect();
    let ended = |run: &str| format!("once say {run}-ended in finally:{run}");
    let mut expected = [format!("once promote db2 in {run}"), ended(&forbidden), begins(&run), ended(&run)];
    expected.sort();
    assert_eq!(done, expected);
}

#[test]
fn a_managed_database_moves_once() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let world = World::new(&cluster);
    world.hold("fail-over");
    let run = world.start(&cluster, "managed-database");
    world.replace_leader_after(&mut cluster, "fail-over shop-db");
    world.hold("invoke");
    world.replace_leader_after(&mut cluster, "invoke register-targets");
    world.release();
    assert_taken_over(&cluster, &run);
    let moved = format!("once fail-over shop-db in {run}");
    assert_eq!(world.unrepeatable_effects(), [moved, format!("once invoke register-targets {run} in {run}")]);
}
