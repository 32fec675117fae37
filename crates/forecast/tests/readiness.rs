//! Checks of readiness: the played run, the queries for agents, and the result.

mod law;

use std::collections::{BTreeMap, BTreeSet};

use baton_engine::access::{AccessChange, Grant};
use baton_engine::command::{AgentInstance, Join, Mode, Request};
use baton_engine::effect::{Call, Purpose, Query, QueryAnswer, Unanswered};
use baton_engine::forecast::DurationRange;
use baton_engine::readiness::{CheckResult, Outlook, Scenario, Survey, Voter};
use baton_engine::{Batch, Command, Reply, Stamp, State};
use baton_forecast::rehearse;
use baton_plan::stored::NEWEST;

struct Cluster {
    state: State,
    index: u64,
    time_ms: u64,
    voters: Vec<Voter>,
}

impl Cluster {
    /// With the agents east-1, west-1 and west-2.
    fn new(version: u32) -> Cluster {
        let voters =
            ["east", "west", "north"].map(|region| Voter { region: region.into(), is_able: true }).to_vec();
        let mut cluster = Cluster { state: State::new(version), index: 0, time_ms: 0, voters };
        cluster.apply(Command::BeginTerm { node: 1 });
        for (name, region) in [("east-1", "east"), ("west-1", "west"), ("west-2", "west")] {
            let instance = AgentInstance { agent: name.into(), incarnation: "1".into() };
            let region = region.into();
            let host = name.into();
            let boot = "1".into();
            let labels = BTreeMap::new();
            cluster.apply(Command::JoinAgent(Join { instance, region, host, boot, slots: 4, labels }));
        }
        cluster
    }

    fn apply(&mut self, command: Command) {
        self.try_apply(command).unwrap();
    }

    fn try_apply(&mut self, command: Command) -> Reply {
        self.index += 1;
        let stamp = Stamp { time_ms: self.time_ms, wall_ms: self.time_ms.cast_signed() };
        self.state.apply(self.index, &Batch { stamp, term: 1, commands: vec![command] }).remove(0)
    }

    fn start(&mut self, plan: &str) -> Reply {
        self.try_apply(Command::StartRun {
            request: self.request(),
            plan: plan.into(),
            version: None,
            params: BTreeMap::new(),
            mode: Mode::Ungraceful,
            drill: false,
            queue: false,
            salt: "salt".into(),
            not_before_wall_ms: 0,
            disturbances: Default::default(),
        })
    }

    fn play(&self, scenario: &Scenario) -> (Survey, Option<Outlook>) {
        let state = self.state.copy_for_survey(self.state.stamp);
        let mut survey = state.begin_survey(scenario).unwrap();
        let outlook = rehearse(&mut survey, &state, &self.voters).map(|rehearsal| rehearsal.outlook(&[]));
        (survey, outlook)
    }

    /// The result for a failover with these steps, if all agents say yes.
    fn judge(&mut self, steps: &str) -> CheckResult {
        self.survey(steps);
        self.check(&Scenario::regular("shop"))
    }

    fn request(&self) -> Request {
        Request::new(&self.index.to_string(), "ana")
    }

    fn register(&mut self, name: &str, spec: &str) {
        let source = format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: {name}}}\nspec:{spec}");
        let plan = Box::new(baton_plan::check(&source).unwrap().plan);
        self.apply(Command::RegisterPlan { request: self.request(), plan, source });
    }

    fn register_automation(&mut self, source: &str) {
        let automation = Box::new(baton_plan::check_automation(source, baton_plan::builtin()).unwrap());
        let request = self.request();
        let source = source.into();
        self.apply(Command::RegisterAutomation { request, automation, source });
    }

    /// Registers a failover from east to west with these steps.
    fn survey(&mut self, steps: &str) -> Survey {
        let head = "
  objectives: {rto: 1m, rpo: 5s}
  params: {from: {type: region, default: east}, to: {type: region, default: west}}
  resources: {io: 4}
  regionLoss: {after: 20s}
  steps:";
        self.register("shop", &format!("{head}{steps}"));
        self.play(&Scenario::regular("shop")).0
    }
}

fn pass(_: &str, _: &Query) -> Result<QueryAnswer, Unanswered> {
    Ok(QueryAnswer { succeeded: true, ..QueryAnswer::default() })
}

fn outlook(ms: u64) -> Option<Outlook> {
    Some(Outlook { takes: DurationRange { p50_ms: ms, p90_ms: ms }, work_ms: ms, often_times_out: false })
}

fn problems(result: &CheckResult) -> Vec<String> {
    let problems = result.problems.iter();
    problems
        .map(|one| format!("{}: {}; {}", one.step.as_deref().unwrap_or("-"), one.what, one.next))
        .collect()
}

/// The distinct queries of an agent, without the script of the built-in check.
fn queries(survey: &Survey, agent: &str) -> Vec<String> {
    let own: BTreeSet<_> = survey.queries().filter(|(to, _)| *to == agent).map(|(_, query)| query).collect();
    let describe = |query: &Query| match &query.call {
        Call::Process { argv, secrets } => {
            let start = argv.iter().position(|argument| argument == "baton-ready").unwrap_or(0);
            let words = argv[start..].iter().chain(secrets.values()).filter(|word| !word.is_empty());
            words.cloned().collect::<Vec<_>>().join(" ")
        }
        Call::Native { asked, .. } => format!("{} {asked}", query.purpose.name()),
    };
    BTreeSet::from_iter(own.into_iter().map(describe)).into_iter().collect()
}

const ISOLATE: &str = "
    - {name: 'off', region: west, isolates: east, idempotent: true, command: [power], probe: {command: [power]}}";
const PROMOTE: &str = "
    - {name: promote, region: west, idempotent: true, command: [psql, -c, promote]}";

#[test]
fn equal_checks_are_one_query_and_values_of_a_run_are_left_out() {
    let survey = Cluster::new(NEWEST).survey(
        r#"
    - {name: a, region: west, idempotent: true, command: [psql, one], ready: {command: [./can, "${params.to}"]}}
    - {name: b, region: west, idempotent: true, forEach: [x, y], command: [psql, "${item}"]}
    - {name: c, region: west, idempotent: true, needs: [a], command: ["${steps.a.outputs.tool}"],
       ready: {command: [./can, "${steps.a.outputs.tool}"]}}
    - {name: d, region: west, idempotent: true, needs: [a],
       http: {url: "http://lb.test/${steps.a.outputs.id}", headers: {x-key: {secret: "env:KEY"}}}}
    - {name: e, region: west, idempotent: true, needs: [a], http: {url: "http://${steps.a.outputs.host}/"}}
    - {name: f, region: west, wait: {until: {http: {url: "http://later.test/"}}}}
    - {name: g, region: west, idempotent: true, command: [skipped], when: 'params.to == "north"'}
    - {name: h, region: west, idempotent: true, command: [skipped], modes: [graceful]}
    - {name: i, region: west, idempotent: true, command: [skipped], ready: off}"#,
    );
    let expected =
        ["./can west", "baton-ready env:KEY", "baton-ready psql", r#"connect {"url":"http://lb.test"}"#];
    assert_eq!(queries(&survey, "west-1"), expected);
    assert_eq!(queries(&survey, "west-2"), expected);
    assert!(queries(&survey, "east-1").is_empty());
    assert_eq!(survey.judge(pass, outlook(1000), 1).ready, Some(true));
}

#[test]
fn a_template_adds_its_check_and_never_sends_its_statement() {
    let survey = Cluster::new(NEWEST)
        .survey("\n    - {name: promote, region: west, uses: postgres-promote, with: {host: db.test}}");
    let purposes: Vec<_> = survey.queries().map(|(_, query)| query.purpose).take(2).collect();
    assert_eq!(purposes, [Purpose::Connect, Purpose::Ask]);
    assert!(queries(&survey, "west-1").iter().all(|query| !query.contains("SELECT pg_promote")));
}

#[test]
fn a_server_that_an_earlier_step_starts_need_not_answer() {
    let survey = Cluster::new(NEWEST).survey(
        "
    - {name: start, region: west, uses: postgres-start-standby, with: {data: /db, bin: /pg}}
    - {name: pause, needs: [start], wait: 1s}
    - {name: promote, needs: [pause], region: west, uses: postgres-promote, with: {host: db.test, password: 'env:KEY'}}",
    );
    assert!(survey.queries().all(|(_, query)| matches!(query.call, Call::Process { .. })));
    assert!(queries(&survey, "west-1").contains(&"baton-ready env:KEY".to_owned()));
}

#[test]
fn one_agent_that_fails_is_in_the_way() {
    let survey = Cluster::new(NEWEST).survey(PROMOTE);
    let missing = QueryAnswer { message: "psql is not installed".into(), ..QueryAnswer::default() };
    let answer =
        |agent: &str, query: &Query| if agent == "west-2" { Ok(missing.clone()) } else { pass(agent, query) };
    let result = survey.judge(answer, outlook(1000), 1);
    assert_eq!((result.ready, result.takes, result.if_lost.as_deref()), (Some(false), None, Some("east")));
    let expected = "promote: psql is not installed on west-2; baton agent drain west-2 --reason readiness";
    assert_eq!(problems(&result), [expected]);
}

#[test]
fn what_cannot_be_checked_is_unknown() {
    let survey = Cluster::new(NEWEST).survey(PROMOTE);
    let result = survey.judge(|_, _| Err(Unanswered::OldAgent), outlook(1000), 1);
    assert_eq!((result.ready, result.problems.len()), (None, 2));

    let survey = Cluster::new(2).survey(PROMOTE);
    let result = survey.judge(pass, None, 1);
    assert_eq!((result.ready, survey.queries().count()), (None, 0));
    assert_eq!(result.problems[0].next, "baton cluster upgrade finalize");
}

#[test]
fn a_step_of_the_lost_region_moves_or_is_stranded() {
    let mut cluster = Cluster::new(NEWEST);
    let moves = format!(
        "{ISOLATE}
    - {{name: moves, region: east, idempotent: true, command: [fence]}}
    - {{name: extra, region: east, optional: true, idempotent: true, command: [flush]}}"
    );
    assert_eq!(queries(&cluster.survey(&moves), "west-1"), ["baton-ready fence", "baton-ready power"]);
    assert_eq!(cluster.judge(&moves).ready, Some(true));
    let stays = "\n    - {name: stays, region: east, elsewhere: false, idempotent: true, command: [flush]}";
    let expected = "stays: it can only run in east, which would be lost; baton plan show shop";
    assert_eq!(problems(&cluster.judge(&(moves + stays))), [expected]);
}

#[test]
fn a_step_of_the_lost_region_waits_for_a_person_unless_something_isolates_it() {
    for optional in [false, true] {
        let result = Cluster::new(NEWEST).judge(&format!(
            "
    - {{name: stop, region: east, optional: {optional}, idempotent: true, command: [stop]}}
    - {{name: promote, needs: [stop], region: west, idempotent: true, command: [promote]}}"
        ));
        let expected = "stop: it would wait for an agent in east until a person declares that region lost; baton plan show shop";
        assert_eq!(problems(&result), [expected]);
    }
}

#[test]
fn the_time_counts_with_a_step_in_the_isolated_region() {
    let slow = "\n    - {name: slow, needs: [off], region: east, idempotent: true, estimate: 1h, timeout: 3h, command: [slow]}";
    let result = Cluster::new(NEWEST).judge(&format!("{ISOLATE}{slow}"));
    let expected = "-: it would take longer than its objective of 1 min; baton plan simulate shop --what-if region.east=lost";
    assert_eq!(problems(&result), [expected]);
}

#[test]
fn the_time_includes_the_silence_that_a_step_waits_for() {
    let result = Cluster::new(NEWEST).judge(
        "\n    - {name: moves, region: east, elsewhere: true, idempotent: true, estimate: 1s, command: [go]}",
    );
    assert!((20_500..22_000).contains(&result.takes.unwrap().p50_ms), "{result:?}");
}

#[test]
fn the_other_coordinators_must_be_a_majority() {
    let mut cluster = Cluster::new(NEWEST);
    cluster.voters[2].is_able = false;
    let expected = "-: without east, 1 of 3 coordinators would answer, which is no majority, so no run could start; baton cluster status";
    assert_eq!(problems(&cluster.judge(PROMOTE)), [expected]);
    cluster.voters[2] = cluster.voters[0].clone();
    assert_eq!(problems(&cluster.judge(PROMOTE)), [expected]);
}

#[test]
fn a_wait_cannot_be_stable_for_longer_than_its_timeout() {
    let ready = |timeout: &str| {
        let wait = "wait: {until: {command: [up]}, stableFor: 10s}";
        Cluster::new(NEWEST)
            .judge(&format!("\n    - {{name: up, region: west, timeout: {timeout}, {wait}}}"))
            .ready
    };
    assert_eq!((ready("20s"), ready("5s")), (Some(true), Some(false)));
}

#[test]
fn gates_are_evaluated_as_far_as_they_can_be() {
    let gate = |gate: &str| {
        Cluster::new(NEWEST)
            .judge(&format!("{PROMOTE}\n    - {{name: safe, needs: [promote], gate: '{gate}'}}"))
    };
    let result = gate(r#"params.to == "north""#);
    assert_eq!((result.ready, result.problems[0].step.as_deref()), (Some(false), Some("safe")));
    let result = gate(r#"steps.promote.outputs.ok == "yes" || params.to == "west""#);
    assert_eq!(
        (result.ready, result.checked_in_depth, result.waits),
        (Some(true), vec!["safe".into()], vec![])
    );
    let result = gate("has(steps.promote.outputs.ok)");
    assert_eq!((result.ready, result.waits.len()), (Some(true), 1));
    assert_eq!(result.checked_in_part, ["promote", "safe"]);
    assert_eq!(gate("double(steps.promote.outputs.lag) <= objectives.rpo").ready, None);
}

#[test]
fn a_step_that_an_output_may_leave_out_makes_no_problem_certain() {
    let survey = Cluster::new(NEWEST).survey(
        r#"
    - {name: look, region: west, noop: {}}
    - {name: maybe, needs: [look], when: 'steps.look.outputs.x == "y"', region: west, idempotent: true, command: [gone]}"#,
    );
    assert_eq!(survey.judge(|_, _| Ok(QueryAnswer::default()), outlook(1), 1).ready, None);
}

#[test]
fn a_step_that_depends_on_a_guess_is_checked_too() {
    let survey = Cluster::new(NEWEST).survey(
        r#"
    - {name: look, region: west, noop: {}}
    - {name: maybe, needs: [look], when: 'steps.look.outputs.x == "y"', region: west, noop: {}}
    - {name: else, needs: [maybe], when: 'steps.maybe.status == "skipped"', region: west, idempotent: true, command: [gone]}"#,
    );
    assert_eq!(survey.judge(|_, _| Ok(QueryAnswer::default()), outlook(1), 1).ready, None);
}

#[test]
fn an_optional_step_that_would_fail_matters_if_another_step_reads_its_result() {
    for (next, ready) in [("noop: {}", Some(true)), (r#"gate: 'steps.try.status == "succeeded"'"#, None)] {
        let survey = Cluster::new(NEWEST).survey(&format!(
            "
    - {{name: try, region: west, optional: true, idempotent: true, command: [gone]}}
    - {{name: next, needs: [try], {next}}}"
        ));
        assert_eq!(survey.judge(|_, _| Ok(QueryAnswer::default()), outlook(1), 1).ready, ready, "{next}");
    }
}

#[test]
fn a_new_version_of_a_child_plan_discards_the_result_of_its_parent() {
    let mut cluster = Cluster::new(NEWEST);
    cluster.register("part", " {steps: [{name: a, wait: 1s}]}");
    let result = Box::new(cluster.judge(" [{name: child, plan: part}]"));
    cluster.apply(Command::RecordReadiness { plan: "shop".into(), result });
    assert!(cluster.state.recorded_check(&Scenario::regular("shop")).is_some());
    cluster.register("part", " {steps: [{name: a, wait: 2s}]}");
    assert!(cluster.state.recorded_check(&Scenario::regular("shop")).is_none());
}

#[test]
fn a_check_can_say_that_it_was_partial() {
    let step = "\n    - {name: a, region: west, idempotent: true, command: [go], ready: {command: [can]}}";
    let outputs = [("baton_checked".into(), "part".into())].into();
    let answer = QueryAnswer { succeeded: true, outputs, ..QueryAnswer::default() };
    let result = Cluster::new(NEWEST).survey(step).judge(|_, _| Ok(answer.clone()), outlook(1), 1);
    assert_eq!((result.ready, result.checked_in_part), (Some(true), vec!["a".into()]));
}

#[test]
fn agents_that_only_a_run_knows_or_creates_are_assumed() {
    let result = Cluster::new(NEWEST).judge(
        r#"
    - {name: create, region: west, idempotent: true, command: [create], ready: {command: [can]}}
    - {name: new, needs: [create], region: south, agents: {role: db}, idempotent: true, command: [go], ready: off}
    - {name: some, needs: [create], region: "${steps.create.outputs.place}", idempotent: true, command: [go]}
    - {name: each, needs: [create], region: west, forEach: "${steps.create.outputs.all}", idempotent: true, command: ["${item}"]}"#,
    );
    assert_eq!((result.ready, &result.checked_in_depth), (Some(true), &vec!["create".into()]), "{result:?}");
    assert_eq!(result.checked_in_part, ["each", "new", "some"]);
    assert!(result.takes.unwrap().p90_ms < 10_000);
}

#[test]
fn intended_waits_are_listed_and_somebody_must_have_their_role() {
    let mut cluster = Cluster::new(NEWEST);
    let steps = "\n    - {name: agree, approval: {message: go, roles: [dba]}, timeout: 1m}";
    let result = cluster.judge(steps);
    assert_eq!(
        (result.ready, &*result.waits[0].what),
        (Some(true), "approval by a person with the role dba")
    );
    for (role, ready) in [("operator", false), ("dba", true)] {
        let change =
            AccessChange::Grant(Grant { to: "person/ben".into(), role: role.into(), plans: "*".into() });
        cluster.apply(Command::ChangeAccess { request: cluster.request(), change });
        assert_eq!(cluster.judge(steps).ready, Some(ready));
    }
}

#[test]
fn a_run_that_waits_pauses_no_check_and_keeps_its_lock() {
    let mut cluster = Cluster::new(NEWEST);
    cluster.register(
        "own",
        " {locks: [db], steps: [{name: far, region: south, idempotent: true, command: [go]}]}",
    );
    cluster.start("own").unwrap();
    assert_eq!(cluster.state.run_that_pauses_check("own"), None);
    assert_eq!(
        problems(&cluster.check(&Scenario::regular("own"))),
        ["-: lock `db` is held by run own-1; baton run show own-1"]
    );
    cluster.survey(PROMOTE);
    cluster.start("shop").unwrap();
    assert_eq!(cluster.state.run_that_pauses_check("shop"), Some("shop-1"));
    assert_eq!(cluster.state.run_that_pauses_check("own"), None);
}

#[test]
fn the_run_begins_as_its_trigger_would_start_it() {
    let mut cluster = Cluster::new(NEWEST);
    cluster.survey(ISOLATE);
    cluster.register_trigger("ask");
    assert_eq!(cluster.judge(ISOLATE).waits[0].what, "trigger lost asks whether to begin");
    cluster.register_trigger("run");
    let result = cluster.judge(ISOLATE);
    assert!(
        result.ready == Some(true) && result.takes.unwrap().p50_ms > 15_000,
        "it waits for `regionLoss`: {result:?}"
    );
    // Without a coordinator there, the only agent may have failed alone.
    cluster.voters[0].region = "south".into();
    assert!(problems(&cluster.judge(ISOLATE))[0].contains("only agent east-1 was there"));
    cluster.apply(Command::SwitchAutomation { request: cluster.request(), off: true, reason: "why".into() });
    let result = cluster.judge(ISOLATE);
    assert_eq!(
        (result.ready, &*result.warnings[0].what),
        (Some(true), "automation is off, so trigger lost would start nothing")
    );
}

#[test]
fn only_the_first_change_of_a_dns_name_must_find_what_it_expects() {
    let shift = |name: &str, needs: &str, from: u8| {
        format!(
            "\n    - {{name: {name}, needs: [{needs}], region: west, uses: dns-shift, with: {{server: ns, zone: test, name: a.test, from: 10.0.0.{from}, to: 10.0.0.9}}}}"
        )
    };
    let asked =
        queries(&Cluster::new(NEWEST).survey(&(shift("b", "a", 2) + &shift("a", "", 1))), "west-1").concat();
    assert!(asked.contains("10.0.0.1") && !asked.contains("10.0.0.2"), "{asked}");
}

#[test]
fn agents_capacity_child_plans_and_the_objective_count() {
    let mut cluster = Cluster::new(NEWEST);
    cluster.survey(PROMOTE);
    let resource = "io".to_owned();
    let reason = String::new();
    cluster.apply(Command::SetCapacity { request: cluster.request(), resource, capacity: Some(1), reason });
    cluster.register(
        "part",
        "\n  params: {to: {type: region}}\n  steps: [{name: go, region: '${params.to}', noop: {}}]",
    );
    let survey = cluster.survey(
        "
    - {name: restore, region: west, draws: {io: 2}, noop: {}}
    - {name: db, region: west, agents: {role: db}, noop: {}}
    - {name: move, plan: {name: part, params: {to: north}}}",
    );
    let expected = [
        "move/go: no agent is available in north; baton agent list",
        "db: no agent that has role=db is available in west; baton agent list",
        "restore: it would not begin: it waits: it draws 2 of `io`, whose capacity was set to 1; baton resource list",
    ];
    assert_eq!(problems(&survey.judge(pass, None, 1)), expected);
    let slow = cluster.survey(PROMOTE).judge(pass, outlook(61_000), 1);
    let expected = "-: it would take longer than its objective of 1 min; baton plan simulate shop --what-if region.east=lost";
    assert_eq!(problems(&slow), [expected]);
}

#[test]
fn the_data_of_a_child_plan_counts() {
    let mut cluster = Cluster::new(NEWEST);
    let source = "{apiVersion: baton/v1, kind: Dataset, metadata: {name: orders},
        spec: {home: east, copies: {west: {by: log, behind: {command: [lag]}}}}}";
    cluster.register_automation(source);
    cluster.register("part", "\n  data: [orders]\n  steps: [{name: go, region: west, noop: {}}]");
    let part = cluster.play(&Scenario::regular("part")).0;
    assert_eq!(part.if_lost.as_deref(), Some("east"));

    let mut survey = cluster.survey("\n    - {name: move, plan: part}");
    survey.check_data(&cluster.state, 1);
    let result = survey.judge(pass, None, 1);
    let expected = "-: the copy of orders in west has not been measured yet; baton data show orders";
    assert_eq!(problems(&result), [expected]);
    let losses = survey.data_risk(&cluster.state, &result.children_with_data, 1).losses;
    assert_eq!((losses[0].copy.as_str(), losses[0].ms), ("west", None));
}

#[test]
fn only_a_new_problem_notifies() {
    let mut cluster = Cluster::new(NEWEST);
    let source = "{apiVersion: baton/v1, kind: Notification, metadata: {name: page}, spec: {on: [not_ready], command: [page]}}";
    cluster.register_automation(source);
    let survey = cluster.survey(PROMOTE);
    let fail = |message: &str| {
        survey.judge(|_, _| Ok(QueryAnswer { message: message.into(), ..QueryAnswer::default() }), None, 1)
    };
    assert!(fail("refused at 10:00").is_same(&fail("refused at 10:30")));
    assert!(!fail("refused").is_same(&fail("timeout")));
    let good = survey.judge(pass, None, 1);
    for (result, notifications) in
        [(good.clone(), 0), (fail("refused"), 1), (fail("timeout"), 1), (good, 1), (fail("refused"), 2)]
    {
        cluster.apply(Command::RecordReadiness { plan: "shop".into(), result: Box::new(result) });
        assert_eq!(cluster.state.runs.len(), notifications);
    }
    assert_eq!(cluster.state.run_that_pauses_check("shop"), None, "a notification is no recovery");
}

#[test]
fn a_restarting_agent_makes_the_result_unknown() {
    let mut cluster = Cluster::new(NEWEST);
    for agent in ["west-1", "west-2"] {
        let instance = AgentInstance { agent: agent.into(), incarnation: "1".into() };
        cluster.apply(Command::StopAgent { instance });
    }
    assert_eq!(cluster.survey(PROMOTE).judge(pass, outlook(1000), 1).ready, None);
}

const MOVE: &str = r#"
  objectives: {rto: 1m}
  params:
    from: {type: region, default: "${services.shop.active}"}
    to: {type: region, default: "${services.shop.standby}"}
  steps:
    - {name: fence, region: "${params.to}", deactivates: {service: shop, region: "${params.from}"}, idempotent: true, command: [fence]}
    - {name: promote, needs: [fence], region: "${params.to}", activates: shop, idempotent: true, command: [promote]}"#;

impl Cluster {
    fn register_trigger(&mut self, start: &str) {
        self.register_automation(&format!(
            "{{apiVersion: baton/v1, kind: Trigger, metadata: {{name: lost}},
              spec: {{when: {{region: east, silent: 5s}}, then: {{plan: shop, start: {start}}}}}}}"
        ));
    }

    fn register_service(&mut self, spec: &str) {
        self.register_automation(&format!(
            "{{apiVersion: baton/v1, kind: Service, metadata: {{name: shop}}, spec: {{{spec}}}}}"
        ));
    }

    fn set_service(&mut self, region: &str, active: bool) {
        let (request, service, region, reason) =
            (self.request(), "shop".into(), region.into(), "by hand".into());
        self.apply(Command::SetService { request, service, region, active, reason });
    }

    fn check(&self, scenario: &Scenario) -> CheckResult {
        let (survey, outlook) = self.play(scenario);
        survey.judge(pass, outlook, 1)
    }
}

#[test]
fn checks_follow_the_direction_of_a_service() {
    let mut cluster = Cluster::new(NEWEST);
    cluster.register("move", MOVE);
    cluster.register("all", " {steps: [{name: shop, plan: {name: move}}]}");
    let regular = Scenario::regular("move");
    let result = cluster.check(&regular);
    assert!(result.ready == Some(false) && result.problems[0].what.contains("not registered"), "{result:?}");

    cluster.register_service("regions: [east, west], active: [east], limits: {atMost: 1}");
    let recovery = cluster.state.recovery_of("shop", "east").unwrap();
    let record = |cluster: &Cluster, scenario| {
        assert!(cluster.state.is_checked_regularly(&cluster.state.begin_survey(scenario).unwrap()));
        Command::RecordReadiness { plan: "move".into(), result: Box::new(cluster.check(scenario)) }
    };
    for scenario in [&regular, &recovery] {
        cluster.apply(record(&cluster, scenario));
        let result = cluster.state.recorded_check(scenario).unwrap();
        assert_eq!((result.if_lost.as_deref(), result.ready), (Some("east"), Some(true)));
    }

    cluster.set_service("east", false);
    cluster.set_service("west", true);
    assert_eq!([&regular, &recovery].map(|scenario| cluster.state.recorded_check(scenario)), [None, None]);
    assert_eq!(cluster.check(&regular).if_lost.as_deref(), Some("west"));
    let of_child = cluster.play(&Scenario::regular("all")).0;
    assert_eq!(BTreeSet::from_iter(of_child.queries().map(|(agent, _)| agent)), ["east-1"].into());
    cluster.apply(record(&cluster, &regular));
    assert_eq!(cluster.state.readiness.results.len(), 1);

    let result = cluster.check(&Scenario { params: [("from".into(), "mars".into())].into(), ..regular });
    assert!(result.problems[0].what.contains("service `shop` has no region mars"), "{result:?}");
}

#[test]
fn a_recovery_that_a_limit_would_stop_is_not_ready() {
    let mut cluster = Cluster::new(NEWEST);
    cluster.register_service(
        "regions: [east, west, north], active: [east], limits: {atMost: 1}, data: [orders]",
    );
    cluster.register("move", MOVE);
    let scenario = Scenario {
        params: [("from".into(), "east".into()), ("to".into(), "west".into())].into(),
        ..Scenario::regular("move")
    };
    assert_eq!(cluster.check(&scenario).ready, Some(true));
    let risk = cluster.play(&scenario).0.data_risk(&cluster.state, &[], 1);
    assert_eq!(risk.problems[0].what, "dataset orders is not registered");
    cluster.set_service("north", true);
    assert_eq!(
        problems(&cluster.check(&scenario)),
        [
            "promote: it would wait for a person: shop is active in north, so making it active in west too would break `atMost: 1`; baton service show shop"
        ]
    );
}

#[test]
fn a_service_is_not_ready_if_no_region_would_serve() {
    let mut cluster = Cluster::new(NEWEST);
    cluster.register_service("regions: [east, west], active: [east, west], limits: {atLeast: 1}");
    assert_eq!(cluster.state.recoveries("shop"), [("east".into(), None), ("west".into(), None)]);
    cluster.register(
        "drain",
        r#"
  params: {from: {type: region}}
  steps: [{name: drain, region: west, deactivates: {service: shop, region: "${params.from}"}, idempotent: true, command: [drain]}]"#,
    );
    let recovery = cluster.state.recovery_of("shop", "east").unwrap();
    assert_eq!(cluster.check(&recovery).ready, Some(true));
    cluster.set_service("west", false);
    assert_eq!(
        problems(&cluster.check(&recovery)),
        ["-: shop would serve in 0 of its regions, but needs 1; baton service show shop"]
    );
}

#[test]
fn a_played_run_is_kept_until_something_that_it_reads_changes() {
    let mut cluster = Cluster::new(NEWEST);
    cluster.survey(PROMOTE);
    let copy = |cluster: &Cluster| cluster.state.copy_for_survey(cluster.state.stamp);
    for (changed, holds) in [("other", true), ("part", false), ("shop", false)] {
        cluster.register("part", " {steps: [{name: a, wait: 1s}]}");
        let survey = cluster.survey("\n    - {name: child, plan: part}");
        cluster.register(changed, " {steps: [{name: a, wait: 2s}]}");
        assert_eq!(survey.still_holds(&copy(&cluster)), holds, "{changed}");
    }
    cluster.survey(ISOLATE);
    let changes: [fn(&mut Cluster); 5] = [
        |cluster| cluster.register_trigger("ask"),
        |cluster| cluster.register_service("regions: [east, west], active: [east], limits: {atMost: 1}"),
        |cluster| cluster.set_service("east", false),
        |cluster| cluster.apply(cluster.state.expiries("west").remove(0)),
        |cluster| drop(cluster.start("shop")),
    ];
    for change in changes {
        let before = copy(&cluster);
        cluster.time_ms += 1000;
        cluster.apply(Command::Tick);
        assert!(copy(&cluster).plays_like(&before));
        change(&mut cluster);
        assert!(!copy(&cluster).plays_like(&before));
    }
}

#[test]
fn what_another_run_holds_stays_held() {
    for wait in ["manual: wait, timeout: 4h", "region: west, wait: {until: {command: [a]}}"] {
        let mut cluster = Cluster::new(NEWEST);
        cluster
            .register("other", &format!(" {{onFailure: undo, locks: [db], steps: [{{name: a, {wait}}}]}}"));
        cluster.start("other").unwrap();
        let result = cluster.judge("\n    - {name: go, region: west, locks: [db], noop: {}}");
        let expected =
            "go: it would not begin: it waits: lock `db` is held by run other-1; baton plan show shop";
        assert_eq!(problems(&result), [expected]);
    }
}

#[test]
fn the_time_includes_the_silence_that_a_condition_waits_for() {
    let isolate = ISOLATE.replace("isolates:", "when: 'params.from in run.silent', isolates:");
    let result = Cluster::new(NEWEST)
        .judge(&format!("{isolate}\n    - {{name: go, region: east, idempotent: true, command: [go]}}"));
    assert!((21_000..23_000).contains(&result.takes.unwrap().p50_ms), "{result:?}");
}

#[test]
fn agents_on_one_host_share_its_memory() {
    let mut cluster = Cluster::new(NEWEST);
    let mut survey = cluster.survey(PROMOTE);
    survey.require_memory(&cluster.state, "west", 1000);
    let warning = |host: &str, own: &str| {
        let outputs = BTreeMap::from([("host".into(), host.into()), ("own".into(), own.into())]);
        let answer = QueryAnswer { succeeded: true, outputs, ..QueryAnswer::default() };
        survey.judge(|_, _| Ok(answer.clone()), None, 0).warnings.pop().map(|warning| warning.what)
    };
    let expected =
        "its steps need up to 1000 bytes of memory at once in west, and the agents there have 800 bytes";
    assert_eq!(warning("9000", "500"), None);
    assert_eq!(warning("9000", "400").as_deref(), Some(expected));
    assert_eq!(warning("800", "800").as_deref(), Some(expected));
}

#[test]
fn the_hold_of_a_down_trigger_is_a_warning_while_it_lasts() {
    let mut cluster = Cluster::new(NEWEST);
    cluster.register_service(
        "regions: [east, west], active: [east], limits: {atMost: 1}, check: {command: [is-up]}",
    );
    cluster.register("move", MOVE);
    cluster.register_automation(
        "{apiVersion: baton/v1, kind: Trigger, metadata: {name: down}, spec: {when: {service: shop, down: 1s}, then: {plan: move, start: ask}}}",
    );
    let is_held = |cluster: &Cluster| {
        let warnings = cluster.check(&Scenario::regular("move")).warnings;
        warnings.iter().any(|one| one.what.starts_with("the `hold` of trigger down would prevent a failover"))
    };
    let answer = |cluster: &mut Cluster, active| {
        let generation = cluster.state.service("shop").unwrap().1.generation;
        cluster.apply(Command::RecordServiceCheck {
            service: "shop".into(),
            region: "east".into(),
            generation,
            active,
        });
    };
    assert!(!is_held(&cluster));
    answer(&mut cluster, false);
    cluster.time_ms += 1000;
    cluster.apply(Command::Tick);
    let (request, decision) = (cluster.request(), baton_engine::command::Decision::Cancel { undo: false });
    cluster.apply(Command::Decide {
        request,
        run: "move-1".into(),
        decision,
        reason: String::new(),
        question: None,
    });
    answer(&mut cluster, true);
    assert!(is_held(&cluster));
    cluster.time_ms += 3_600_000;
    cluster.apply(Command::Tick);
    assert!(!is_held(&cluster));
}

#[test]
fn work_on_the_host_of_a_leased_server_needs_its_agent() {
    let misplaced = |agent: &str| {
        let mut cluster = Cluster::new(NEWEST);
        let check = format!("check: {{{agent} command: [is-up]}}").replace("params.to", "params.region");
        cluster.register_service(&format!(
            "regions: [east, west], active: [east], limits: {{atMost: 1}}, lease: {{lasts: 6s}}, {check}"
        ));
        cluster.register("move", &MOVE.replace("activates: shop,", &format!("activates: shop, {agent}")));
        let found = problems(&cluster.check(&Scenario::regular("move")));
        found.iter().filter(|one| one.contains("any of west-1, west-2")).count()
    };
    assert_eq!(misplaced(""), 2);
    assert_eq!(misplaced("agent: '${params.to}-1',"), 0);
}

#[test]
fn a_lease_must_outlast_an_election() {
    let mut cluster = Cluster::new(NEWEST);
    cluster.register_automation(
        "{apiVersion: baton/v1, kind: Service, metadata: {name: db}, \
         spec: {regions: [east, west], active: [east], limits: {atMost: 1}, lease: {lasts: 3s}}}",
    );
    while cluster.state.trusted_lease("db").unwrap().timer_ms().is_none() {
        let lease = cluster.state.trusted_lease("db").unwrap();
        let mut seen = lease.seen().clone();
        (seen.number, seen.has_successor) = (lease.number(), true);
        for (keeper, region) in seen.keepers.iter_mut().zip(lease.names()) {
            let status = keeper.get_or_insert_default();
            (status.keeper.region, status.permit) = (region.clone(), lease.permit().cloned());
            (status.is_open, status.is_listening) = (true, true);
        }
        cluster.apply(Command::ObserveLease { service: "db".into(), seen: seen.into(), closed_for_ms: 0 });
    }
    cluster.survey(
        "
    - {name: revoke, revoke: {service: db, region: east}}
    - {name: promote, needs: [revoke], region: west, activates: db, idempotent: true, command: [promote]}",
    );
    let objects = |takeover_ms: u64| {
        let mut survey = cluster.state.begin_survey(&Scenario::regular("shop")).unwrap();
        survey.takeover_ms = takeover_ms;
        survey.stage(&cluster.state, &cluster.voters);
        format!("{survey:?}").contains("would end during the election")
    };
    assert!(objects(2500) && !objects(600));
}
