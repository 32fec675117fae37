//! What Baton says about the copies of a dataset, before and after the loss of their home.

mod positions;

use std::collections::BTreeMap;

use baton_engine::command::{ContactUpdate, Mode, Request};
use baton_engine::data::{CopyStatus, Measurement, Promotion};
use baton_engine::plans::PlanKind;
use baton_engine::{Batch, Command, Stamp, State};
use baton_plan::stored::NEWEST;
use baton_plan::{Automation, Finding, builtin, check, check_automation, review_dataset, review_promotions};

const START_MS: i64 = 1_700_000_000_000;
const DATASET: &str = "{apiVersion: baton/v1, kind: Dataset, metadata: {name: orders}, spec: {home: east, objectives: {rpo: 5s}, copies: {
    east: {by: log, behind: {command: [lag]}},
    west: {by: log, behind: {command: [lag]}},
    near: {by: log, sync: true, behind: {command: [lag]}},
    north: {by: snapshot, every: 15m, behind: {command: [age]}},
    south: {by: keys, every: 1h, behind: {command: [compare]}}}}}";
const PLAN: &str = "{apiVersion: baton/v1, kind: Plan, metadata: {name: move}, spec: {data: [orders],
    params: {to: {type: region, default: west}}, steps: [{name: done, noop: {}}]}}";
const NOTIFICATION: &str = "{apiVersion: baton/v1, kind: Notification, metadata: {name: page}, spec: {on: [copy_behind], plans: [move], command: [page]}}";

struct Cluster {
    state: State,
    index: u64,
    time_ms: u64,
    home_heard_wall_ms: Option<i64>,
    wall_offset_ms: i64,
    term: u64,
}

impl Cluster {
    fn new() -> Cluster {
        let mut cluster = Cluster {
            state: State::new(NEWEST),
            index: 0,
            time_ms: 0,
            home_heard_wall_ms: None,
            wall_offset_ms: 0,
            term: 1,
        };
        cluster.apply(Command::BeginTerm { node: 1 });
        cluster.register_plan(PLAN);
        cluster.register(DATASET);
        cluster.register(NOTIFICATION);
        cluster
    }

    fn request(&self) -> Request {
        Request::new(&format!("request-{}", self.index), "ana")
    }

    fn wall_ms(&self) -> i64 {
        START_MS + self.wall_offset_ms + i64::try_from(self.time_ms).expect("a short test")
    }

    fn apply(&mut self, command: Command) {
        self.index += 1;
        let stamp = Stamp { time_ms: self.time_ms, wall_ms: self.wall_ms() };
        let replies =
            self.state.apply(self.index, &Batch { stamp, term: self.term, commands: vec![command] });
        assert!(replies[0].is_ok(), "{replies:?}");
    }

    fn register_plan(&mut self, source: &str) {
        let plan = Box::new(check(source).expect("a valid plan").plan);
        self.apply(Command::RegisterPlan { request: self.request(), plan, source: source.into() });
    }

    fn register(&mut self, source: &str) {
        let automation = Box::new(check_automation(source, builtin()).expect("a valid file"));
        let (request, source) = (self.request(), source.into());
        self.apply(Command::RegisterAutomation { request, automation, source });
    }

    /// The command that records these outputs, such as `behind_ms=4 sync=t`. `fails` is a probe that fails.
    fn measurement(&self, region: &str, outputs: &str) -> Command {
        let pairs = outputs.split(' ').map(|pair| pair.split_once('=').ok_or_else(|| "no route".to_owned()));
        let outputs =
            pairs.map(|pair| pair.map(|(name, value)| (name.to_owned(), value.to_owned()))).collect();
        let copy = self.state.copy("orders", region).expect("a copy");
        let mut state = Box::new(copy.recorded().cloned().unwrap_or_default());
        let (wall_ms, home_heard_wall_ms) = (self.wall_ms(), self.home_heard_wall_ms);
        let measurement = Measurement { wall_ms, outputs, home_error: None, home_heard_wall_ms };
        state.add(&measurement, copy.copy.by, copy.home_lost_wall_ms);
        let generation = copy.state.generation;
        Command::RecordCopy { data: "orders".into(), copy: region.into(), generation, state }
    }

    fn measure(&mut self, region: &str, outputs: &str) -> CopyStatus {
        self.apply(self.measurement(region, outputs));
        self.status(region)
    }

    fn status(&self, region: &str) -> CopyStatus {
        self.state.copy("orders", region).expect("a copy").status(self.wall_ms())
    }

    fn lose_east(&mut self, ago_ms: u64) {
        let unanswered_ms = BTreeMap::from([("west".to_owned(), ago_ms)]);
        let update = ContactUpdate { unanswered_ms, ..ContactUpdate::default() };
        self.apply(Command::ObserveRegions { seen: BTreeMap::from([("east".to_owned(), update)]) });
    }

    fn run(&mut self, to: &str, drill: bool) -> Vec<Promotion> {
        self.apply(Command::StartRun {
            request: self.request(),
            plan: "move".into(),
            version: None,
            params: BTreeMap::from([("to".to_owned(), to.to_owned())]),
            mode: Mode::Ungraceful,
            drill,
            queue: false,
            salt: "salt".into(),
            not_before_wall_ms: 0,
            disturbances: Default::default(),
        });
        let runs = self.state.runs.values().filter(|run| run.plan == "move");
        runs.max_by_key(|run| run.number).expect("a run").promotions.clone()
    }

    fn home(&self) -> &str {
        &self.state.dataset("orders").expect("the dataset").1.home
    }

    fn notifications(&self) -> usize {
        self.state.runs.values().filter(|run| run.kind() == PlanKind::Notification).count()
    }
}

fn problems(status: &CopyStatus) -> String {
    Vec::from_iter(status.problems.iter().map(|problem| problem.what.as_str())).join("; ")
}

#[test]
fn an_old_value_keeps_its_age_and_its_loss_is_unknown() {
    let mut cluster = Cluster::new();
    assert_eq!((cluster.status("west").behind_ms, cluster.status("west").loss_ms), (None, None));
    assert_eq!(cluster.measure("west", "seconds=0.4").loss_ms, Some(400));
    cluster.time_ms += 100_000;
    let old = cluster.status("west");
    assert_eq!((old.behind_ms, old.age_ms, old.is_old, old.loss_ms), (Some(400), Some(100_000), true, None));
    assert_eq!(old.facts().behind_ms, None);

    cluster.measure("west", "seconds=0.1");
    for outputs in ["fails", "seconds=-1", "seconds=NaN", "seconds=1e300", "other=1", "behind_ms=unknown"] {
        let failed = cluster.measure("west", outputs);
        assert_eq!((failed.behind_ms, failed.is_old, failed.loss_ms), (Some(100), true, None), "{outputs}");
        assert_eq!(failed.worst_ms, Some(400));
    }
}

#[test]
fn a_copy_without_a_home_cannot_lower_its_lag() {
    let mut cluster = Cluster::new();
    cluster.measure("west", "behind_ms=3000");
    cluster.time_ms += 2000;
    cluster.measure("west", "behind_ms=0");
    cluster.lose_east(1500);
    cluster.time_ms += 600_000;
    let status = cluster.measure("west", "behind_ms=0");
    assert_eq!((status.loss_ms, status.age_ms, status.is_old), (Some(3000), Some(602_000), true));
    assert_eq!(cluster.measure("west", "fails").loss_ms, Some(3000));
    assert_eq!(cluster.measure("west", "behind_ms=9000").loss_ms, Some(9000));
}

#[test]
fn the_age_of_the_newest_write_stops_counting_when_the_home_falls_silent() {
    let mut cluster = Cluster::new();
    cluster.measure("west", "behind_ms=3000 confirmed=t");
    cluster.measure("north", "behind_ms=60000");
    cluster.time_ms += 10_000;
    // The newest commit is an hour old, but the copy was compared with the home since.
    assert_eq!(cluster.measure("west", "behind_ms=3600000 confirmed=f").loss_ms, Some(13_000));
    cluster.lose_east(9000);
    cluster.time_ms += 600_000;
    assert_eq!(cluster.measure("west", "behind_ms=4200000 confirmed=f").loss_ms, Some(5000));
    assert_eq!(cluster.status("north").loss_ms, Some(62_000));
}

#[test]
fn a_database_can_outlive_the_silence_of_its_region() {
    let mut cluster = Cluster::new();
    cluster.lose_east(0);
    cluster.time_ms += 60_000;
    cluster.measure("west", "behind_ms=70000 confirmed=t");
    cluster.time_ms += 60_000;
    assert_eq!(cluster.measure("west", "behind_ms=130000 confirmed=f").loss_ms, Some(72_000));
}

#[test]
fn the_loss_grows_while_an_agent_outlives_the_coordinators_of_the_home() {
    let mut cluster = Cluster::new();
    cluster.measure("west", "behind_ms=0 confirmed=t");
    cluster.measure("near", "behind_ms=0 confirmed=t sync=t");
    cluster.lose_east(0);
    cluster.time_ms += 40_000;
    cluster.home_heard_wall_ms = Some(cluster.wall_ms() - 500);
    let cut_off = cluster.measure("west", "behind_ms=40000 confirmed=f");
    assert_eq!(cut_off.loss_ms, Some(40_000));
    assert!(problems(&cut_off).contains("behind by more than the objective"));

    cluster.time_ms += 60_000;
    assert_eq!(cluster.measure("west", "behind_ms=100000 confirmed=f").loss_ms, Some(40_500));
    cluster.time_ms += 60_000;
    cluster.home_heard_wall_ms = Some(cluster.wall_ms());
    assert_eq!(cluster.measure("near", "behind_ms=160000 confirmed=f").loss_ms, Some(160_000));
}

#[test]
fn a_copy_is_synchronous_only_if_that_was_measured() {
    let mut cluster = Cluster::new();
    let assumed = cluster.measure("near", "behind_ms=30");
    assert_eq!(assumed.loss_ms, Some(30));
    assert_eq!(problems(&assumed), "the copy of orders in near is not known to be synchronous");
    let degraded = cluster.measure("near", "behind_ms=30 confirmed=t sync=f");
    assert_eq!(problems(&degraded), "the copy of orders in near is not synchronous");
    assert_eq!(cluster.measure("near", "behind_ms=30 confirmed=t sync=t").loss_ms, Some(0));

    cluster.time_ms += 200_000;
    assert_eq!(cluster.measure("near", "behind_ms=200030 confirmed=f").loss_ms, Some(200_030));
    cluster.lose_east(199_000);
    assert_eq!(cluster.status("near").loss_ms, Some(0));
}

#[test]
fn each_kind_of_copy_has_its_conditions() {
    let mut cluster = Cluster::new();
    assert_eq!(problems(&cluster.measure("north", "seconds=1800")), "");
    assert!(problems(&cluster.measure("north", "seconds=1801")).ends_with("twice its interval of 15m"));
    assert!(!cluster.measure("south", "seconds=1").is_ready);
    assert!(!cluster.measure("south", "seconds=1 compared_ms=3600001").is_ready);
    assert!(cluster.measure("south", "seconds=1 compared_ms=3600000").is_ready);
    assert!(!cluster.measure("west", "seconds=0 confirmed=t problem=schema").is_ready);
    assert!(!cluster.measure("west", "behind_ms=unknown confirmed=f").is_ready);
    assert!(cluster.measure("west", "seconds=0 confirmed=t").is_ready);
}

#[test]
fn people_are_notified_once_each_time_that_a_copy_falls_behind() {
    let mut cluster = Cluster::new();
    for (seconds, notifications) in [(5, 0), (6, 1), (60, 1), (1, 1), (6, 2)] {
        cluster.measure("west", &format!("seconds={seconds}"));
        assert_eq!(cluster.notifications(), notifications, "{seconds}");
    }
}

#[test]
fn a_promotion_moves_the_home_and_discards_the_old_values() {
    let mut cluster = Cluster::new();
    cluster.measure("west", "behind_ms=400");
    let late = cluster.measurement("near", "behind_ms=0");
    cluster.measure("near", "behind_ms=0");
    assert_eq!((cluster.run("west", true), cluster.home()), (Vec::new(), "east"));

    cluster.time_ms += 1000;
    let (data, from, to) = ("orders".into(), "east".into(), "west".into());
    let promotion =
        Promotion { data, from, to, loss_ms: Some(400), objective_ms: Some(5000), loss_if_writing_ms: None };
    assert_eq!(cluster.run("west", false), [promotion]);
    cluster.apply(late);
    assert_eq!((cluster.status("near").behind_ms, cluster.status("east").behind_ms), (None, None));
    assert!(problems(&cluster.measure("north", "seconds=1")).ends_with("before the home moved to west"));
    assert_eq!(cluster.run("west", false), []);

    cluster.register(&DATASET.replace("5s", "6s"));
    assert_eq!(cluster.home(), "west");
    assert_eq!(cluster.run("east", false)[0].loss_ms, None);
    cluster.register(&DATASET.replace("home: east", "home: near"));
    assert_eq!(cluster.home(), "near");
}

#[test]
fn a_promotion_adds_the_age_of_a_reported_lag() {
    let mut cluster = Cluster::new();
    cluster.measure("west", "behind_ms=400");
    cluster.time_ms += 10_000;
    assert_eq!(cluster.run("west", false)[0].loss_ms, Some(10_400));
}

#[test]
fn a_plan_whose_copy_has_become_the_home_is_at_risk() {
    let mut cluster = Cluster::new();
    cluster.run("west", false);
    let params = BTreeMap::from([("to".to_owned(), "west".to_owned())]);
    let risk = cluster.state.data_risk(&check(PLAN).unwrap().plan, &params, Some("east"), cluster.wall_ms());
    assert_eq!(
        risk.problems[0].what,
        "the plan promotes west, but run move-1 has moved orders there already"
    );
}

#[test]
fn a_plan_risks_what_its_copy_would_lose() {
    let mut cluster = Cluster::new();
    cluster.measure("west", "behind_ms=400");
    cluster.measure("north", "seconds=60");
    let plan = check(PLAN).expect("a valid plan").plan;
    let risk = |to: &str, lost: &str| {
        let params = BTreeMap::from([("to".to_owned(), to.to_owned())]);
        let risk = cluster.state.data_risk(&plan, &params, Some(lost), cluster.wall_ms());
        (risk.losses.first().and_then(|loss| loss.ms), risk.problems.len())
    };
    assert_eq!(risk("west", "east"), (Some(400), 0));
    assert_eq!(risk("west", "west"), (None, 1));
    assert_eq!(risk("north", "east"), (Some(60_000), 1));
    assert_eq!(risk("moon", "east"), (None, 1));
}

/// What a review finds about the promotions of this plan.
fn review(source: &str) -> Vec<Finding> {
    let Ok(Automation::Dataset(dataset)) = check_automation(DATASET, builtin()) else { panic!("{DATASET}") };
    review_promotions(&check(source).expect("a valid plan").plan, &[dataset], source)
}

#[test]
fn a_review_finds_objectives_that_a_copy_cannot_meet() {
    let codes = |dataset: &str, to: &str| {
        let Ok(Automation::Dataset(checked)) = check_automation(dataset, builtin()) else {
            panic!("{dataset}")
        };
        let plan = check(&PLAN.replace("west", to)).expect("a valid plan").plan;
        let mut findings = review_dataset(&checked, dataset);
        findings.extend(review_promotions(&plan, &[checked], PLAN));
        Vec::from_iter(findings.iter().map(|finding| finding.code)).join(" ")
    };
    let lossless = DATASET.replace("rpo: 5s", "rpo: 0s");
    assert_eq!(codes(DATASET, "west"), "");
    assert_eq!(codes(DATASET, "north"), "B110");
    assert_eq!(codes(&lossless, "near"), "");
    assert_eq!(codes(&lossless, "west"), "B109");
    assert_eq!(codes(&lossless.replace("sync: true", "sync: false"), "near"), "B109 B109");

    for (rpo, findings) in [("5s", 0), ("30s", 1)] {
        let source = PLAN.replace("data: [orders]", &format!("data: [orders], objectives: {{rpo: {rpo}}}"));
        assert_eq!(review(&source).len(), findings, "{rpo}");
    }
}

#[test]
fn a_review_finds_a_condition_that_reads_a_missing_copy() {
    let helps = |gate: &str| {
        let findings = review(&PLAN.replace("noop: {}", &format!("gate: '{gate}'")));
        Vec::from_iter(findings.into_iter().map(|finding| finding.help))
    };
    assert_eq!(helps("data.orders.wset.ready"), ["did you mean `west`?"]);
    assert!(helps("data.orders.west.ready && data.orders[params.to].ready").is_empty());
}
