//! Forecasts of small plans whose answer can be worked out.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};

use baton_engine::command::{AgentInstance, Join, Mode, Request};
use baton_engine::{Batch, Command, Stamp, State};
use baton_forecast::{Changes, Effort, Forecast, History, PastRun, Setup, Tasks, forecast, forecast_run};
use baton_plan::stored::NEWEST;

fn setup(spec: &str) -> Setup {
    let text = format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: shop}}\nspec:\n{spec}");
    let plan = baton_plan::check(&text).unwrap_or_else(|problems| panic!("{problems:?}")).plan;
    Setup {
        plan,
        children: Vec::new(),
        params: BTreeMap::new(),
        mode: Mode::Ungraceful,
        drill: false,
        slots: 32,
        history: History::default(),
        changes: Changes::default(),
    }
}

fn ask(setup: &Setup, tasks: &Tasks) -> Forecast {
    forecast(setup, 200, 7, tasks, &Effort::default()).expect("a forecast")
}

fn about(actual_ms: u64, expected_s: u64) -> bool {
    actual_ms.abs_diff(expected_s * 1000) < expected_s * 150
}

const STEPS: &str = "
  objectives: {rto: 100s}
  onFailure: undo
  steps:
    - {name: fence, region: east, idempotent: true, estimate: 10s, command: fence, undo: {command: back, idempotent: true}}
    - {name: promote, needs: [fence], region: west, idempotent: false, estimate: 60s, command: promote}
    - {name: warm, needs: [fence], region: west, idempotent: true, estimate: 20s, command: warm}
    - {name: both, needs: [promote, warm], barrier: {}}
    - {name: dns, needs: [both], region: west, idempotent: true, estimate: 20s, command: dns}
    - {name: tell, needs: [both], when: run.mode == \"graceful\", region: west, idempotent: true, command: tell}
";

#[test]
fn the_slowest_way_through_the_graph_decides() {
    let told = ask(&setup(STEPS), &Tasks::default());
    assert!(about(told.takes.p50_ms, 90), "{told:?}");
    assert!(told.takes.p90_ms > told.takes.p50_ms);
    let chance = told.chance_met.unwrap();
    assert!(chance > 0.5 && chance < 1.0, "{chance}");
    assert_eq!(told.status.keys().collect::<Vec<_>>(), [&"succeeded"]);
    let class = |name: &str| told.steps.iter().find(|step| step.step == name).unwrap().class;
    assert_eq!(["promote", "warm", "tell"].map(class), ["critical", "parallel", "skipped"]);
    let saved = |name: &str| told.steps.iter().find(|step| step.step == name).unwrap().saved_if_halved_ms;
    assert!(about(saved("promote"), 30) && saved("warm") == 0, "{:?}", told.steps);
    assert!(about(told.barriers[0].wait_ms, 40), "{:?}", told.barriers);
}

#[test]
fn steps_that_overlap_only_as_a_lock_or_a_resource_allows_are_conditional() {
    let spec = "
  resources: {io: 1}
  steps:
    - {name: long, region: west, idempotent: true, estimate: 100s, command: x}
    - {name: locked, region: west, idempotent: true, estimate: 1s, command: x, locks: [zone]}
    - {name: drawing, region: west, idempotent: true, estimate: 1s, command: x, draws: {io: 1}}
    - {name: free, region: west, idempotent: true, estimate: 1s, command: x}
";
    let classes: Vec<_> = ask(&setup(spec), &Tasks::default()).steps.iter().map(|step| step.class).collect();
    assert_eq!(classes, ["critical", "conditional", "conditional", "parallel"]);
}

#[test]
fn a_step_that_asks_for_a_particular_agent_is_done() {
    let spec = STEPS.replace("command: dns", "command: dns, agent: db-1");
    let spec = spec.replace("command: warm", "command: warm, agents: {disk: big}");
    let told = ask(&setup(&spec), &Tasks::default());
    assert!(about(told.takes.p50_ms, 90), "{told:?}");
    assert_eq!(told.status.keys().collect::<Vec<_>>(), [&"succeeded"]);
}

#[test]
fn the_same_seed_gives_the_same_answer_and_history_counts() {
    let mut setup = setup(STEPS);
    let text = |setup: &Setup| format!("{:?}", ask(setup, &Tasks::default()));
    assert_eq!(text(&setup), text(&setup));
    let mut past = PastRun::default();
    past.add("promote", 300_000);
    setup.history = History::of(&vec![past; 40]);
    let told = ask(&setup, &Tasks::default());
    assert!(told.takes.p50_ms > 250_000 && told.steps[1].from == "history", "{told:?}");
}

#[test]
fn each_failure_is_shown_with_its_end() {
    let told = ask(&setup(STEPS), &Tasks { fail_each: true, ..Tasks::default() });
    let promote = told.failures.iter().find(|failing| failing.step == "promote").unwrap();
    assert_eq!((promote.status, &promote.undone), ("undone", &vec!["fence".to_owned()]));
}

#[test]
fn more_at_once_helps_until_it_does_not() {
    let items = "
  steps:
    - {name: restore, region: west, idempotent: true, estimate: 10s, command: x, forEach: {items: [a, b, c, d, e, f, g, h]}}
";
    let told = ask(&setup(items), &Tasks { parallel: vec![1, 2, 4, 8, 16], ..Tasks::default() });
    assert!(told.sweep[0].takes.p50_ms > 5 * told.sweep[3].takes.p50_ms, "{:?}", told.sweep);
    assert_eq!((told.knee, told.sweep[1].peak, told.peak), (Some(8), 2, 8));
}

#[test]
fn people_take_their_time() {
    let asks = "
  steps:
    - {name: ok, approval: {message: go?, approvers: 2, roles: [dba]}, estimate: 10m}
    - {name: go, needs: [ok], region: west, idempotent: true, estimate: 1s, command: go}
";
    let told = ask(&setup(asks), &Tasks::default());
    assert!(about(told.people_ms.p50, 600) && about(told.takes.p50_ms, 601), "{told:?}");
}

#[test]
fn a_forecast_costs_no_more_than_it_may() {
    let setup = setup(STEPS);
    let draws = |entries| {
        let effort = Effort { entries, ..Effort::default() };
        forecast(&setup, 200, 7, &Tasks::default(), &effort).expect("a forecast").draws
    };
    assert_eq!((draws(u64::MAX), draws(1)), (200, 20));
    let heard = AtomicU32::new(0);
    let only_times = Tasks { only_times: true, ..Tasks::default() };
    let hears = |done, most| {
        assert!(done <= most);
        heard.fetch_add(1, Ordering::Relaxed);
    };
    let told = forecast(&setup, 200, 7, &only_times, &Effort { hears: &hears, ..Effort::default() });
    assert!(told.expect("a forecast").steps.iter().all(|step| step.saved_if_halved_ms == 0));
    assert_eq!(heard.load(Ordering::Relaxed), 200, "nothing but the times is asked");
}

#[test]
fn a_forecast_ends_when_nobody_waits_for_it() {
    let drawn = AtomicU32::new(0);
    let effort = Effort {
        threads: 1,
        is_awaited: &|| drawn.load(Ordering::Relaxed) < 5,
        hears: &|done, _| drawn.store(done, Ordering::Relaxed),
        ..Effort::default()
    };
    let why = forecast(&setup(STEPS), 200, 7, &Tasks::default(), &effort).unwrap_err();
    assert!(why.contains("nobody waits"), "{why}");
    assert!(drawn.load(Ordering::Relaxed) < 10);
}

/// A cluster with so many agents in each of two regions and one with a label, in which a run of this plan has begun.
fn begun(agents: usize, spec: &str) -> State {
    let request = |id: &str| Request::new(id, "ops");
    let join = |agent: String, region: &str, labels: &[(&str, &str)]| {
        let labels = labels.iter().map(|(label, value)| ((*label).to_owned(), (*value).to_owned())).collect();
        let instance = AgentInstance { agent, incarnation: "1".into() };
        let (region, host, boot) = (region.into(), "host".into(), "1".into());
        Command::JoinAgent(Join { instance, region, host, boot, slots: 8, labels })
    };
    let crowd = (0..agents).flat_map(|number| ["east", "west"].map(|region| (number, region)));
    let mut commands = vec![Command::BeginTerm { node: 1 }];
    commands.extend(crowd.map(|(number, region)| join(format!("{region}-{number:05}"), region, &[])));
    commands.push(join("west-z".into(), "west", &[("disk", "big")]));
    let plan = Box::new(setup(spec).plan);
    commands.push(Command::RegisterPlan { request: request("plan"), plan, source: String::new() });
    commands.push(Command::StartRun {
        request: request("start"),
        plan: "shop".into(),
        version: None,
        params: BTreeMap::new(),
        mode: Mode::Ungraceful,
        drill: false,
        queue: false,
        salt: "1".into(),
        not_before_wall_ms: 0,
        disturbances: Default::default(),
    });
    let mut state = State::new(NEWEST);
    let replies = state.apply(1, &Batch { stamp: Stamp::default(), term: 1, commands });
    assert!(replies.iter().all(Result::is_ok), "{replies:?}");
    state
}

#[test]
fn a_run_is_foreseen_with_the_agents_that_it_can_use() {
    let labelled = STEPS.replace("command: dns", "command: dns, agents: {disk: big}");
    let named = STEPS.replace("command: dns", "command: dns, agent: west-00999");
    for (spec, kept) in [(STEPS, 251), (&labelled, 251), (&named, 2_001)] {
        let state = begun(1_000, spec);
        let run = &state.runs["shop-1"];
        let alone = state.with_only(run, 0);
        assert_eq!(alone.agents.by_name.len(), kept);
        let busy = |state: &State| {
            let busy = state.agents.by_name.values().filter(|agent| !agent.open.is_empty());
            busy.map(|agent| agent.join.instance.agent.clone()).collect::<Vec<_>>()
        };
        assert_eq!((busy(&alone).len(), busy(&alone)), (1, busy(&state)));
        let told = forecast_run(&alone, "shop-1", &[]).expect("a forecast");
        assert!(about(told.takes.p50_ms, 90), "{told:?}");
    }
}

#[test]
fn the_time_until_a_process_is_ready_is_learned() {
    let mut setup = setup(
        "  steps:
    - {name: tunnel, region: west, lasts: 10m, timeout: 5m, command: tunnel}
    - {name: copy, needs: [tunnel], region: west, idempotent: true, estimate: 1s, command: copy}
",
    );
    let mut past = PastRun::default();
    past.add("tunnel", 60_000);
    setup.history = History::of(&vec![past; 10]);
    let told = ask(&setup, &Tasks::default());
    assert!(about(told.takes.p50_ms, 61), "{told:?}");
}

#[test]
fn a_process_that_is_stopped_counts_only_until_it_is_ready() {
    let spec = "  steps:
    - {name: copy, needs: [tunnel], region: west, idempotent: true, estimate: 60s, command: copy}
    - {name: tunnel, region: west, lasts: 10m, timeout: 5m, estimate: 10s, command: tunnel}
";
    let steps = ask(&setup(spec), &Tasks::default()).steps;
    assert_eq!([steps[0].class, steps[1].class], ["critical", "critical"]);
    assert!(steps[1].takes.p50_ms < steps[0].takes.p50_ms, "{steps:?}");
}

#[test]
fn a_plan_that_moves_a_service_needs_only_its_regions() {
    let mut setup = setup(
        r#"
  params:
    to: {type: region, default: "${services.shop.standby}"}
  steps:
    - name: promote
      when: services.shop.regions[params.to] != "active"
      region: ${params.to}
      activates: shop
      idempotent: true
      estimate: 20s
      command: [promote]
"#,
    );
    let refusal = forecast(&setup, 10, 7, &Tasks::default(), &Effort::default()).expect_err("no region");
    assert!(refusal.contains("--param to="), "{refusal}");
    setup.fill_service_defaults(&[("shop".into(), [("standby".into(), "west".into())].into())].into());
    assert!(about(ask(&setup, &Tasks::default()).takes.p50_ms, 20));
}

#[test]
fn a_step_of_an_isolated_region_is_done_elsewhere() {
    let spec = "
  regionLoss: {after: 30s}
  steps:
    - {name: cut, region: west, isolates: east, idempotent: true, estimate: 10s, command: x, probe: {command: x}}
    - {name: go, needs: [cut], region: east, idempotent: true, estimate: 50s, command: x}
";
    let mut setup = setup(spec);
    for lost in [vec![], vec!["east".to_owned()]] {
        setup.changes.lost = lost.into_iter().collect();
        let told = ask(&setup, &Tasks::default());
        assert!(about(told.takes.p50_ms, 60) && told.status.keys().eq([&"succeeded"]), "{told:?}");
    }
    // A graceful run waits until the region counts as silent.
    setup.plan = self::setup(&spec.replace("isolates:", "modes: [ungraceful], isolates:")).plan;
    setup.mode = Mode::Graceful;
    assert!(about(ask(&setup, &Tasks::default()).takes.p50_ms, 90));
}

#[test]
fn runs_with_the_same_parameters_count_first() {
    let run = |step: &str, ms, has_other_params| {
        let mut past = PastRun { has_other_params, ..PastRun::default() };
        past.add(step, ms);
        past
    };
    let history = History::of(&[run("a", 80, true), run("a", 6000, false), run("b", 70, true)]);
    assert_eq!((history.step("a"), history.step("b")), (&[6000][..], &[70][..]));
}

#[test]
fn the_time_of_a_condition_is_learned() {
    let mut setup = setup("  steps: [{name: go, when: 'true', region: west, idempotent: true, command: x}]");
    let mut past = PastRun::default();
    past.add("go", 1000);
    past.add_condition("go", 3000);
    setup.history = History::of(&[past]);
    assert_eq!(ask(&setup, &Tasks::default()).takes.p50_ms, 4000);
}

#[test]
fn a_peak_adds_only_the_steps_that_overlap_in_a_region() {
    let spec = "
  resources: {io: 10}
  steps:
    - {name: restore, region: west, idempotent: true, command: x, draws: {io: 2}, forEach: {items: [a, b, c, d], parallel: 3}}
    - {name: index, needs: [restore], region: west, idempotent: true, command: x}
    - {name: fence, region: east, idempotent: true, command: x}
";
    let mut memory = baton_forecast::StepMemory::default();
    for (step, bytes) in [("restore[a]", 100), ("restore[b]", 40), ("index", 250)] {
        memory.add(step, bytes);
    }
    let peaks = baton_forecast::peaks(&setup(spec), 7, &memory).unwrap();
    let found = peaks.iter().map(|peak| (&*peak.region, peak.steps, peak.draws.get("io"), peak.memory_bytes));
    assert_eq!(Vec::from_iter(found), [("east", 1, None, 0), ("west", 3, Some(&6), 300)]);
}
