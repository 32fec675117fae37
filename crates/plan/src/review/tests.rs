//! Tests for the findings of a review.

use super::*;

fn plan(spec: &str) -> crate::Checked {
    let source = format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: shop}}\nspec:\n{spec}");
    crate::check(&source).unwrap_or_else(|problems| panic!("{problems:#?}"))
}

/// All findings and warnings as text: position, code, message and advice.
fn render_findings(spec: &str) -> String {
    let checked = plan(spec);
    let all = checked.findings.iter().map(|finding| {
        let step = finding.step.as_deref().unwrap_or("-");
        format!(
            "{}:{} {} {step}: {}\n    {}",
            finding.line, finding.column, finding.code, finding.message, finding.help
        )
    });
    let warnings = checked.warnings.iter().map(|warning| format!("warning {:?} {warning}", warning.code));
    all.chain(warnings).collect::<Vec<_>>().join("\n")
}

fn has_finding(code: &str, spec: &str) -> bool {
    plan(spec).findings.iter().any(|finding| finding.code == code)
}

/// The steps with findings of this code.
fn steps_with(code: &str, spec: &str) -> Vec<String> {
    let found = plan(spec).findings.into_iter().filter(|finding| finding.code == code);
    found.filter_map(|finding| finding.step).collect()
}

#[test]
fn a_step_does_not_get_the_secret_of_another() {
    let spec = "  steps:
    - {name: owner, region: w, idempotent: true, command: {run: 'login $KEY', secrets: {KEY: env:KEY}}}
    - {name: reader, region: w, idempotent: true, command: 'login ${KEY}'}
    - {name: longer, region: w, idempotent: true, command: 'echo $KEYBOARD'}
    - {name: file, region: w, idempotent: true, command: {run: 'login $KEY', secrets: {KEY: file:/key}}}
";
    assert_eq!(steps_with("B108", spec), ["reader"]);
}

#[test]
fn a_careless_plan_hears_everything() {
    insta::assert_snapshot!(render_findings(
        "
  resources: {io: 1}
  steps:
    - name: promote
      region: west
      idempotent: false
      command: ./promote.sh
      undo: {command: ./demote.sh, idempotent: false}
    - name: check-lag
      region: west
      idempotent: true
      command: ./lag.sh
      owner: dba
    - name: go-ahead
      needs: [promote]
      approval: Go?
    - name: by-hand
      needs: [promote]
      manual: Turn it.
    - name: never
      needs: [promote]
      when: 1 > 2
      gate: 'false && run.drill'
    - name: some
      needs: [go-ahead, by-hand]
      barrier: {atLeast: 1}
    - name: other
      needs: [some]
      plan: other
"
    ));
}

#[test]
fn a_careful_plan_hears_nothing() {
    let quiet = "
  params: {from: {type: region}, to: {type: region}}
  resources: {io: 1}
  locks: [shop]
  defaults: {timeout: 5m}
  steps:
    - name: fence-old
      owner: dba
      region: ${params.from}
      elsewhere: false
      idempotent: true
      command: ./stop.sh
      estimate: 5s
      undo: {noop: {}}
    - name: promote
      owner: dba
      needs: [fence-old]
      region: ${params.to}
      elsewhere: true
      idempotent: false
      command: ./promote.sh
      probe: {command: ./is-primary.sh}
      undo: {command: ./demote.sh, idempotent: true}
      estimate: 20s
      draws: {io: 1}
";
    assert_eq!(render_findings(quiet), "");
}

#[test]
fn a_promotion_is_safe_behind_a_fence_however_far_upstream() {
    let spec = |first: &str, second: &str, idempotent: bool| {
        format!(
            "
  steps:
    - {{name: {first}, noop: {{}}}}
    - {{name: between, needs: [{first}], noop: {{}}}}
    - {{name: {second}, needs: [between], region: a, idempotent: {idempotent}, command: [pg_ctl, promote]}}
"
        )
    };
    assert_eq!(steps_with("B101", &spec("check", "new-primary", false)), ["new-primary"]);
    assert_eq!(steps_with("B101", &spec("check", "failover-db", false)), ["failover-db"]);
    for fence in ["fence-old", "db-isolate", "demote-east", "drain", "stop-old-primary"] {
        assert!(steps_with("B101", &spec(fence, "promote", false)).is_empty(), "{fence}");
    }
    assert!(steps_with("B101", &spec("check", "promote", true)).is_empty());
}

#[test]
fn a_person_or_a_probe_settles_a_doubt() {
    let spec = |first: &str, more: &str| {
        format!(
            "
  steps:
    - {{name: first, {first}}}
    - {{name: charge, needs: [first], region: a, idempotent: false, command: ./charge{more}}}
"
        )
    };
    assert_eq!(steps_with("B102", &spec("noop: {}", "")), ["charge"]);
    assert!(steps_with("B102", &spec("approval: Charge?", "")).is_empty());
    assert!(steps_with("B102", &spec("noop: {}", ", probe: {command: ./is-charged}")).is_empty());
}

#[test]
fn a_lock_of_the_plan_or_of_each_step_keeps_runs_apart() {
    let spec = |of_plan: &str, of_step: &str| {
        format!(
            "
{of_plan}
  steps:
    - {{name: charge, region: a, idempotent: false, command: ./charge{of_step}}}
"
        )
    };
    assert!(has_finding("B104", &spec("", "")));
    assert!(!has_finding("B104", &spec("  locks: [shop]", "")));
    assert!(!has_finding("B104", &spec("", ", locks: [shop]")));
}

#[test]
fn without_the_file_only_the_default_looks_like_nobodys_choice() {
    let step = "
  steps:
    - {name: a, region: a, idempotent: true, command: ./a, timeout: 5m}
    - {name: b, region: a, idempotent: true, command: ./a, timeout: 6m}
    - {name: c, region: a, uses: write-file, with: {path: /a}}
";
    assert!(steps_with("B201", step).is_empty());
    let of_plan = review(&plan(step).plan);
    let said: Vec<_> = of_plan.iter().filter(|finding| finding.code == "B201").collect();
    assert_eq!(said.len(), 1);
    assert_eq!((said[0].step.as_deref(), said[0].line, said[0].column), (Some("a"), 0, 0));
}

#[test]
fn one_region_is_said_only_of_a_name_that_all_share() {
    let spec = |a: &str, b: &str| {
        format!(
            "
  params: {{to: {{type: region, default: a}}}}
  steps:
    - {{name: a, region: {a}, noop: {{}}}}
    - {{name: b, region: {b}, noop: {{}}}}
"
        )
    };
    assert!(has_finding("B301", &spec("east", "east")));
    assert!(!has_finding("B301", &spec("east", "west")));
    assert!(!has_finding("B301", &spec("\"${params.to}\"", "\"${params.to}\"")));
}

#[test]
fn what_can_never_be_is_found() {
    let spec = "
  params: {to: {type: region}}
  steps:
    - {name: never, when: 'false', noop: {}}
    - {name: short-circuit, when: 'false && 1 == 1', noop: {}}
    - {name: sometimes, when: run.drill, noop: {}}
    - {name: asks, when: 'params.to == \"x\"', noop: {}}
    - {name: always, when: 'true', noop: {}}
    - {name: shut, gate: '1 == 2'}
    - {name: old-way, modes: [graceful], region: a, idempotent: true, command: ./a}
    - {name: new-way, needs: [old-way], modes: [ungraceful, drill], region: a, idempotent: true, command: [./a, \"${steps.old-way.outputs.k}\"]}
    - {name: same-way, needs: [old-way], modes: [graceful], region: a, idempotent: true, command: [./a, \"${steps.old-way.outputs.k}\"]}
";
    assert_eq!(steps_with("B302", spec), ["never", "short-circuit", "shut", "new-way"]);
}

#[test]
fn a_reference_in_a_shell_text_is_found_with_the_variable_to_write() {
    let spec = |command: &str| {
        format!(
            "
  params: {{to: {{type: region}}}}
  steps:
    - {{name: find-it, noop: {{}}}}
    - name: move
      needs: [find-it]
      region: a
      idempotent: true
      command: {command}
"
        )
    };
    let help = |command: &str| {
        let checked = plan(&spec(command));
        let found = checked.findings.iter().find(|finding| finding.code == "B105");
        found.map(|found| found.help.clone()).unwrap_or_default()
    };
    for (command, told) in [
        ("'echo ${params.to}'", "write `$BATON_PARAM_TO`"),
        ("'echo {{ inputs.parameters.to }}'", "write `$BATON_PARAM_TO`"),
        ("'echo ${{ inputs.to }}'", "write `$BATON_PARAM_TO`"),
        ("'echo ${steps.find-it.outputs.id}'", "write `$BATON_OUTPUT_FIND_IT_ID`"),
        ("[echo, '{{to}}']", "write `${params.to}`"),
        ("[echo, '${params.to}']", ""),
        ("'for item in a b; do echo ${item} ${HOME:-/}; done'", ""),
        (r"'docker inspect -f {{.State.to}} a; echo \${params.to}'", ""),
    ] {
        assert_eq!(help(command), told, "{command}");
    }
}

#[test]
fn an_output_that_may_be_missing_is_found() {
    let spec = |first: &str, second: &str| {
        format!(
            "
  params: {{fresh: {{type: boolean, default: false}}}}
  steps:
    - {{name: snapshot, region: a, idempotent: true, command: ./a, {first}}}
    - {{name: restore, needs: [snapshot], region: a, idempotent: true, {second}}}
"
        )
    };
    let asks = "command: [./b, '${steps.snapshot.outputs.id}']";
    for uncertain in ["when: params.fresh", "modes: [graceful]", "optional: true"] {
        assert_eq!(steps_with("B106", &spec(uncertain, asks)), ["restore"], "{uncertain}");
        assert_eq!(steps_with("B106", &spec(uncertain, "command: ./b")), Vec::<String>::new());
    }
    let same = format!("{asks}, when: params.fresh");
    assert!(steps_with("B106", &spec("when: params.fresh", &same)).is_empty());
    let asked_first = format!("{asks}, when: 'steps.snapshot.status == \"succeeded\"'");
    assert!(steps_with("B106", &spec("when: params.fresh", &asked_first)).is_empty());
    assert!(steps_with("B106", &spec("timeout: 1m", asks)).is_empty());
}

#[test]
fn a_hook_for_a_failure_that_lets_nothing_go_on_is_found() {
    let spec = |more: &str, when: &str| {
        format!(
            "
  onFailure: continue
  steps:
    - {{name: failover, region: a, idempotent: true, command: ./a{more}}}
    - {{name: page, needs: [failover], region: a, idempotent: true, command: ./b, when: '{when}'}}
"
        )
    };
    let never = |more: &str, when: &str| !steps_with("B302", &spec(more, when)).is_empty();
    assert!(never("", r#"steps.failover.status == "failed""#));
    assert!(never("", r#"steps["failover"].status in ["failed", "canceled"]"#));
    assert!(never("", r#"run.drill && steps.failover.status == "failed""#));
    assert!(never(", optional: true", r#"steps.failover.status == "success""#));
    assert!(!never(", optional: true", r#"steps.failover.status == "failed""#));
    assert!(!never("", r#"run.drill || steps.failover.status == "failed""#));
    assert!(!never("", r#"steps.failover.status != "failed""#));
    assert!(!never("", r#"!(steps.failover.status == "skipped")"#));
    insta::assert_snapshot!(render_findings(&spec("", r#"steps.failover.status == "failed""#)));
}

/// A barrier that waits for one of two steps guarantees nothing about the other.
#[test]
fn behind_a_barrier_a_step_may_have_failed() {
    let spec = |at_least: u32| {
        format!(
            "
  onFailure: continue
  steps:
    - {{name: a, region: a, idempotent: true, command: ./a}}
    - {{name: b, region: b, idempotent: true, command: ./a}}
    - {{name: enough, needs: [a, b], barrier: {{atLeast: {at_least}}}}}
    - {{name: page, needs: [enough], region: a, idempotent: true, command: ./b, when: 'steps.a.status == \"failed\"'}}
"
        )
    };
    assert!(steps_with("B302", &spec(1)).is_empty());
    assert_eq!(steps_with("B302", &spec(2)), ["page"]);
}

#[test]
fn at_least_can_be_a_share_or_a_parameter() {
    // Each with: it always asks for both steps, and by default a run can do without one.
    for (at_least, is_all, can_spare) in [
        ("50%", false, true),
        ("100%", true, false),
        ("${params.one}", false, true),
        ("${params.half}%", false, true),
        ("${params.open}", false, false),
    ] {
        let spec = format!(
            "
  params: {{one: {{type: integer, default: 1}}, half: {{type: integer, default: 50}}, open: {{type: integer}}}}
  onFailure: continue
  steps:
    - {{name: a, region: east, elsewhere: false, idempotent: true, command: ./a}}
    - {{name: b, region: west, idempotent: true, command: ./a}}
    - {{name: enough, needs: [a, b], barrier: {{atLeast: '{at_least}'}}}}
    - {{name: page, needs: [enough], region: west, idempotent: true, command: ./b, when: 'steps.a.status == \"failed\"'}}
    - {{name: each, region: '${{item}}', elsewhere: false, idempotent: true, command: ./c, forEach: {{items: [east, west], atLeast: '{at_least}'}}}}
"
        );
        let endless = format!("`enough` waits for {at_least} of its steps without a timeout");
        assert_eq!(render_findings(&spec).contains(&endless), !is_all, "{at_least}");
        assert_eq!(has_finding("B302", &spec), is_all, "{at_least}");
        let east = crate::region_needs(&plan(&spec).plan).remove(0).steps.join(" ");
        assert_eq!(east, if can_spare { "a" } else { "a enough page each" }, "{at_least}");
    }
}

/// long ─┐      ┌─ late      long takes 10m and late 1m, soon takes 1m and slow 5m: with the join 15m, without it at
/// soon ─┴─join─┴─ slow      best long, late and soon, slow: 11m.
#[test]
fn a_join_that_costs_time_says_how_much() {
    let spec = |more: &str, join: &str| {
        format!(
            "
  steps:
    - {{name: long, wait: 10m}}
    - {{name: soon, wait: 1m}}
    - {{name: join, needs: [long, soon], {join}}}
    - {{name: late, needs: [join], wait: 1m}}
    - {{name: slow, needs: [join], wait: 5m}}
{more}
"
        )
    };
    for join in ["noop: {}", "barrier: {}", "barrier: {atLeast: 100%}"] {
        let checked = plan(&spec("", join));
        let said = checked.findings.iter().find(|finding| finding.code == "B303").unwrap();
        assert_eq!(said.step.as_deref(), Some("join"));
        assert!(said.message.ends_with("costs up to 4 min on the critical path"), "{}", said.message);
    }
    // With another path of 13m, only two of the four minutes can be saved; with one of 16m, none.
    let said = render_findings(&spec("    - {name: other, wait: 13m}", "noop: {}"));
    assert!(said.contains("costs up to 2 min on the critical path"), "{said}");
    assert!(!render_findings(&spec("    - {name: other, wait: 16m}", "noop: {}")).contains("B303"));
    // A gate makes a decision, and a barrier for one of two steps does not wait for both.
    assert!(!render_findings(&spec("", "gate: run.drill")).contains("B303"));
    assert!(!render_findings(&spec("", "barrier: {atLeast: 1}")).contains("B303"));
}

#[test]
fn a_join_before_a_single_step_costs_nothing() {
    let spec = "
  steps:
    - {name: long, wait: 10m}
    - {name: soon, wait: 1m}
    - {name: join, needs: [long, soon], noop: {}}
    - {name: last, needs: [join], wait: 1m}
";
    assert_eq!(steps_with("B303", spec), Vec::<String>::new());
}

/// base ─┬─ a ─ a-end     a-end fails; a is of its branch alone, base is not.
///       └─ b
#[test]
fn the_undo_of_a_branch_that_touches_a_shared_thing_is_a_warning() {
    let spec = |base: &str, a: &str, b: &str, end: &str| {
        let step = "region: a, idempotent: true, command: ./a, timeout: 1m, estimate: 1s";
        format!(
            "
  resources: {{io: 2}}
  steps:
    - {{name: base, {step}{base}}}
    - {{name: a, needs: [base], {step}{a}}}
    - {{name: b, needs: [base], {step}{b}}}
    - {{name: a-end, needs: [a], {step}, onFailure: {{undo: branch}}{end}}}
"
        )
    };
    let warned = |spec: &str| {
        plan(spec).warnings.iter().map(|warning| warning.to_string()).collect::<Vec<_>>().join("\n")
    };
    let (undo, draws) = (", undo: {noop: {}}", ", draws: {io: 1}");
    let both = format!("{undo}{draws}");
    insta::assert_snapshot!(warned(&spec("", &both, draws, "")));
    assert!(plan(&spec("", &both, draws, "")).findings.iter().all(|finding| finding.code != SHARED));
    assert_eq!(plan(&spec("", &both, draws, "")).warnings[0].code, Some("B103"));
    // No warning if there is no undo, no other holder, or only one that comes after the failed step.
    assert_eq!(warned(&spec("", draws, draws, "")), "");
    assert_eq!(warned(&spec("", &both, "", "")), "");
    assert_eq!(warned(&spec("", &both, "", draws)), "");
    // Steps upstream of the branch count as holders too, and locks are handled like resources.
    assert!(
        warned(&spec(", locks: [db]", ", undo: {noop: {}}, locks: [db]", "", ""))
            .contains("lock `db`, which `base`")
    );
    // The shared upstream step does not belong to the branch, so its undo does not run.
    assert_eq!(warned(&spec(&both, "", draws, "")), "");
}

const SHARED: &str = "B103";

#[test]
fn every_code_is_in_the_list_once() {
    let listed: Vec<_> = codes().iter().map(|code| code.code).collect();
    let mut sorted = listed.clone();
    sorted.sort_unstable();
    sorted.dedup();
    assert_eq!(listed, sorted);
    assert!(codes().iter().all(|code| !code.about.is_empty()));
}

#[test]
fn the_owner_of_a_plan_can_accept_a_finding_with_a_reason() {
    let plan = |above: &str, beside: &str| {
        format!(
            "# accept B203: the team owns it
apiVersion: baton/v1
kind: Plan
metadata: {{name: managed}}
spec:
  steps:
    {above}
    - region: west
      name: promote  {beside}
      idempotent: false
      command: ./promote.sh
"
        )
    };
    let read = |above: &str, beside: &str| {
        let checked = crate::check(&plan(above, beside)).unwrap();
        let codes: Vec<_> = checked.findings.iter().map(|finding| finding.code).collect();
        let warnings: Vec<_> = checked.warnings.into_iter().map(|warning| warning.message).collect();
        (codes.contains(&"B101"), warnings)
    };
    let reason = "# accept B101: the provider fences the old primary";
    assert!(read("#", "").0);
    assert!(!read(reason, "").0);
    assert!(!read("#", reason).0);
    for (top, above) in [("", "#"), ("\u{feff}# title\r\n\r\n---\r\n", "#"), ("", reason)] {
        let checked = crate::check(&format!("{top}{reason}\n{}", plan(above, ""))).unwrap();
        assert!(checked.findings.iter().all(|finding| finding.code != "B101"), "{top:?}");
        assert_eq!(checked.warnings, []);
    }
    let (found, warnings) = read("# accept B101", "");
    assert!(found && warnings.iter().any(|warning| warning == "B101 is accepted without a reason"));
    let (_, warnings) = read("# accept B999: no such thing", "");
    assert!(warnings.iter().any(|warning| warning == "there is no finding B999 here to accept"));
}

#[test]
fn a_step_is_the_promotion_only_if_it_stands_out() {
    let choose = |data: &str, steps: &[&str]| {
        let step = |step: &&str| match step.contains("uses") {
            true => format!("{{region: west, with: {{host: db}}, name: {step}}}"),
            false if step.contains("idempotent") => format!("{{region: west, command: [act], name: {step}}}"),
            false => format!("{{region: west, command: [act], idempotent: false, name: {step}}}"),
        };
        let steps = Vec::from_iter(steps.iter().map(step)).join(", ");
        let spec = format!("{{data: [{data}], steps: [{steps}]}}");
        let source = format!("{{apiVersion: baton/v1, kind: Plan, metadata: {{name: a}}, spec: {spec}}}");
        let checked = crate::check(&source).unwrap();
        let step = checked.plan.data.0[0].step;
        assert_eq!(checked.findings.iter().any(|finding| finding.code == "B111"), step.is_none());
        step
    };
    let template = "db, uses: postgres-promote";
    assert_eq!(choose("{name: orders, step: promote}", &["promote", template]), Some(0));
    assert_eq!(choose("orders", &["promote", "open, activates: shop", template]), Some(2));
    assert_eq!(choose("orders", &["promote", "open, activates: shop"]), Some(1));
    assert_eq!(choose("orders", &["promote, idempotent: true", "announce-failover"]), Some(0));
    assert_eq!(choose("orders", &["fence", "db-failover"]), Some(1));
    assert_eq!(choose("orders", &["db-failover", "dns-failover"]), None);
    assert_eq!(choose("orders", &["announce-failover, idempotent: true", "make-primary"]), None);
    assert_eq!(choose("orders, mail", &["promote-orders", "promote-mail, uses: postgres-promote"]), Some(0));
}

#[test]
fn a_fault_must_be_held_by_a_check() {
    let found = |fault: &str, needs: &str| {
        let spec = format!(
            "  steps:
    - {{name: fault, region: west, lasts: 1m, {fault}}}
    - {{name: settle, needs: [fault], wait: 1s}}
    - {{name: check, needs: [{needs}], region: west, idempotent: true, command: [check]}}"
        );
        steps_with("B305", &spec)
    };
    let cut = "uses: fault-cut, with: {to: 10.0.0.1}";
    assert_eq!(found(cut, "settle"), ["fault"]);
    assert!(found(cut, "fault, settle").is_empty());
    assert!(found("uses: fault-kill, with: {pid_file: /run/db.pid}", "settle").is_empty());
}

#[test]
fn a_promotion_in_finally_is_a_finding() {
    let step = |name| format!("[{{name: {name}, region: west, uses: postgres-promote, with: {{host: db}}}}]");
    let spec = format!("{{data: [orders], steps: {}, finally: {}}}", step("there"), step("back"));
    let source = format!("{{apiVersion: baton/v1, kind: Plan, metadata: {{name: a}}, spec: {spec}}}");
    let found = crate::check(&source).unwrap().findings.into_iter().find(|finding| finding.code == "B111");
    assert_eq!(found.unwrap().step.as_deref(), Some("back"));
}
