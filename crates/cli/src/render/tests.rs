//! Tests of the text output of commands.

use std::collections::BTreeMap;

use baton_client::view::{
    Approval, ClusterStatus, DecisionResult, LockList, PlanList, Registration, ResourceList, RunList,
    RunView, StartedRun, StepView, TemplateList,
};

use super::{
    AgentList, BackedUp, CapacitySet, LeaderPreferred, LeaderTransferred, MemberChanged, NewRole,
    RegionSettled, Restored, samples,
};
use crate::output::{Data, Format, text};

/// The text without colours, as a pipe gets it.
fn shown(data: &impl Data, format: Format) -> String {
    anstream::adapter::strip_str(&text(data, format).unwrap()).to_string()
}

fn table(data: &impl Data) -> String {
    shown(data, Format::Table)
}

#[test]
fn a_run_while_it_goes_on() {
    insta::assert_snapshot!(table(&samples::running()));
}

#[test]
fn a_run_that_waits_for_a_person_says_what_to_do() {
    insta::assert_snapshot!(table(&samples::in_doubt()));
}

#[test]
fn people_locks_items_and_children_are_shown_where_they_belong() {
    insta::assert_snapshot!(table(&samples::asking()));
}

#[test]
fn a_run_that_is_stuck_in_its_undo() {
    insta::assert_snapshot!(table(&samples::stuck()));
}

#[test]
fn a_run_that_waits_for_its_locks_names_the_holder() {
    insta::assert_snapshot!(table(&samples::queued()));
}

#[test]
fn a_run_that_failed_shows_what_was_complained_about() {
    insta::assert_snapshot!(table(&samples::failed()));
}

#[test]
fn a_run_for_programs() {
    insta::assert_snapshot!(shown(&samples::in_doubt(), Format::Json));
}

#[test]
fn a_run_as_yaml_says_the_same_as_json() {
    let yaml = shown(&samples::failed(), Format::Yaml);
    insta::assert_snapshot!(yaml);
}

#[test]
fn lists() {
    let tables = [
        table(&samples::runs()),
        table(&samples::plans()),
        table(&samples::events()),
        table(&samples::templates()),
        table(&samples::regions()),
        table(&samples::locks()),
        table(&samples::resources()),
        table(&RunList { runs: vec![], more: false, revision: 0 }),
        table(&TemplateList { templates: vec![], revision: 0 }),
        table(&LockList { locks: vec![], revision: 0 }),
        table(&ResourceList { resources: vec![], revision: 0 }),
        table(&PlanList { plans: vec![], last_backup_at: None, revision: 0 }),
    ];
    insta::assert_snapshot!(tables.join("\n"));
}

#[test]
fn the_cluster() {
    let nobody = ClusterStatus { leader: None, agents: vec![], ..samples::status() };
    let tables = [table(&samples::status()), table(&nobody), table(&AgentList::from(samples::status()))];
    insta::assert_snapshot!(tables.join("\n"));
}

#[test]
fn short_answers() {
    let (kind, plan) = ("Plan".into(), "p".into());
    let registered = Registration { kind, plan, plan_version: 2, unchanged: false, revision: 1 };
    let again = Registration { unchanged: true, ..registered.clone() };
    let started = StartedRun { run: "p-1".into(), revision: 1, warnings: Vec::new() };
    assert_eq!(table(&registered), "p is registered as version 2\n");
    assert_eq!(table(&again), "p is registered already, as version 2\n");
    assert_eq!(table(&started), "p-1 started; follow it with: baton run wait p-1\n");
    assert_eq!(shown(&started, Format::Json), "{\n  \"run\": \"p-1\"\n}\n");
    let template = Registration { kind: "StepTemplate".into(), ..registered };
    assert_eq!(table(&template), "step template p is registered as version 2\n");
}

#[test]
fn after_a_decision_it_is_said_what_became_of_it() {
    let about = |step: Option<&str>, step_status: Option<&str>, status: &str| DecisionResult {
        warnings: Vec::new(),
        run: "p-1".into(),
        status: status.into(),
        reason: None,
        step: step.map(str::to_owned),
        step_status: step_status.map(str::to_owned),
        approval: None,
        revision: 1,
    };
    let paused = DecisionResult { reason: Some("ada asked for it".into()), ..about(None, None, "paused") };
    assert_eq!(table(&paused), "p-1 is paused: ada asked for it\n");
    let skipped = about(Some("cache"), Some("skipped"), "running");
    assert_eq!(table(&skipped), "cache is skipped; p-1 is running\n");
    let approval = Approval {
        message: "Shift?".into(),
        approvers: 2,
        roles: vec![],
        approved_by: vec!["ada".into()],
        deadline_ms_left: None,
        two_person: false,
    };
    let approved = |status| DecisionResult {
        approval: Some(approval.clone()),
        ..about(Some("go-ahead"), Some(status), "running")
    };
    assert_eq!(
        table(&approved("awaiting_approval")),
        "go-ahead has 1 of 2 approvals (ada); p-1 is running\n"
    );
    assert_eq!(table(&approved("succeeded")), "go-ahead has succeeded; p-1 is running\n");
    insta::assert_snapshot!(shown(&approved("awaiting_approval"), Format::Json));
}

#[test]
fn what_is_settled_for_everyone_is_said() {
    let region = |lost| RegionSettled { region: "east".into(), lost, revision: 1 };
    let capacity = |capacity| CapacitySet { resource: "restore-io".into(), capacity, revision: 1 };
    let said =
        [table(&region(true)), table(&region(false)), table(&capacity(Some(3))), table(&capacity(None))];
    insta::assert_snapshot!(said.concat());
}

#[test]
fn what_became_of_the_cluster_is_said() {
    let member = |role| MemberChanged { member: 4, role, revision: 9 };
    let backed_up = BackedUp {
        file: "shop.backup".into(),
        bytes: 4096,
        cluster: "c".into(),
        revision: 9,
        taken_at: baton_client::view::Time::from_ms(1_700_000_000_000),
        runs: 3,
        active: 1,
    };
    let restored = Restored {
        data_dir: "/data".into(),
        member: 1,
        region: "east".into(),
        address: "127.0.0.1:7001".into(),
        cluster: "c".into(),
        epoch: 7,
        revision: 9,
        active: 1,
        paused: vec!["shop-move-3".into()],
        waits_for: vec!["east-1".into(), "west-1".into()],
        still_there: Vec::new(),
    };
    let mut said: Vec<_> =
        [NewRole::Learner, NewRole::Voter, NewRole::Removed].map(|role| table(&member(role))).into();
    said.push(table(&LeaderTransferred { from: 1, leader: 4 }));
    for preferred_region in [Some("east".to_owned()), None] {
        said.push(table(&LeaderPreferred { preferred_region, revision: 42 }));
    }
    said.push(table(&backed_up));
    said.push(table(&restored));
    said.push(shown(&backed_up, Format::Json));
    said.push(shown(&restored, Format::Json));
    insta::assert_snapshot!(said.concat());
}

#[test]
fn names_stand_alone() {
    assert_eq!(shown(&samples::runs(), Format::Name), "shop-failover-1\nshop-failover-1\n");
    assert_eq!(shown(&samples::plans(), Format::Name), "bare\nshop-failover\n");
    assert_eq!(shown(&samples::status(), Format::Name), "1\n2\n3\n");
    assert_eq!(shown(&samples::regions(), Format::Name), "east\nnorth\nwest\n");
}

#[test]
fn a_view_that_goes_round_in_circles_ends_all_the_same() {
    let mut run = samples::running();
    run.steps[0].parent = Some("promote".into());
    run.steps[1].parent = Some("fence-old-primary".into());
    assert!(run.table().contains("warm-cache"));
}

#[test]
fn nothing_from_elsewhere_reaches_the_terminal_as_a_command() {
    let page = samples::in_doubt().table();
    let plain = anstream::adapter::strip_str(&page).to_string();
    assert!(plain.contains("recovery: ·[2Jredo starts"), "{plain}");
}

#[test]
fn no_name_from_elsewhere_colours_or_turns_what_stands_beside_it() {
    let evil = |name: &str| format!("{name}\u{1b}[31mred\u{202e}turned");
    let mut run = samples::stuck();
    (run.plan, run.operator, run.reason) = (evil("plan"), evil("operator"), Some(evil("reason")));
    (run.locks, run.status) = (vec![evil("lock")], "undone".into());
    run.children.insert(evil("child"), 1);
    run.params.insert(evil("param"), evil("value"));
    for step in &mut run.steps {
        (step.step, step.region, step.reason) = (evil(&step.step), Some(evil("region")), Some(evil("why")));
    }
    let mut status = samples::status();
    status.preferred_region = Some(evil("region"));
    for agent in &mut status.agents {
        (agent.name, agent.labels) = (evil("agent"), [(evil("label"), evil("value"))].into());
    }
    for page in [run.table(), status.table(), AgentList::from(status).table()] {
        assert!(page.contains("·[31mred·turned"), "{page:?}");
        assert!(!page.contains("\u{1b}[31mred") && !page.contains('\u{202e}'), "{page:?}");
    }
}

#[test]
fn a_large_fan_out_is_folded_around_what_failed() {
    let item = |number: usize| {
        let status = if number == 70 { "failed" } else { "succeeded" };
        let step = samples::step(&format!("restore[{number}]"), status, "east", vec![]);
        StepView { parent: Some("restore".into()), ..step }
    };
    let whole = samples::step("restore", "failed", "east", vec![]);
    let steps = std::iter::once(whole).chain((0..150).map(item)).collect();
    let params = BTreeMap::from([("shards".to_owned(), "0,".repeat(500))]);
    insta::assert_snapshot!(table(&RunView { steps, params, ..samples::failed() }));
}
