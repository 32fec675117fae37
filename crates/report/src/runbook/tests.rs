//! Tests of the content and the formats of runbooks.

use std::collections::BTreeMap;
use std::process::Command;

use baton_plan::Automation;
use baton_plan::plan::Setting;

use super::content::Runbook;
use super::values::Datasets;
use super::{html, markdown, text};

const BOTH: [Setting; 2] = [Setting::Ungraceful, Setting::Graceful];

fn runbook(spec: &str, given: &[(&str, &str)], modes: &[Setting], drill: bool) -> Runbook {
    let source =
        format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: shop, owner: sre}}\nspec:{spec}");
    let plan = baton_plan::check(&source).unwrap().plan;
    let given: BTreeMap<_, _> = given.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
    Runbook::new(&plan, Some(3), None, &plan.known_params(&given).unwrap(), &datasets(), modes, drill)
}

fn datasets() -> Datasets {
    let source = r#"
apiVersion: baton/v1
kind: Dataset
metadata: {name: orders}
spec:
  home: east
  copies:
    west: {by: log, behind: {command: 'echo behind_ms=12 >> "$BATON_OUTPUT"'}}
    north: {by: log, behind: {uses: postgres-lag, with: {host: db.north}}}
"#;
    let Ok(Automation::Dataset(dataset)) = baton_plan::check_automation(source, baton_plan::builtin()) else {
        panic!("{source}")
    };
    [("orders".to_owned(), dataset)].into()
}

#[test]
fn a_gate_on_a_dataset_has_the_command_that_measures_its_copy() {
    let spec = "
  data: [orders, mail]
  objectives: {rpo: 5s}
  params: {to: {type: region}}
  steps:
    - {name: loss, gate: 'data.orders[params.to].loss_ms <= objectives.rpo * 1000.0'}
    - {name: mail, needs: [loss], gate: data.mail.west.ready}
";
    let scripts = |given: &[(&str, &str)], step: usize| {
        let step = runbook(spec, given, &BOTH, false).procedures.remove(0).steps.remove(step);
        step.lines.into_iter().filter_map(|line| line.code).collect::<Vec<_>>()
    };
    let [west] = &scripts(&[("to", "west")], 0)[..] else { panic!("one command") };
    let printed = Command::new("sh").args(["-euc", &format!("{west} | cat")]).output().unwrap().stdout;
    assert_eq!(String::from_utf8_lossy(&printed), "behind_ms=12\n");
    assert!(scripts(&[("to", "north")], 0)[0].contains("psql -X -h db.north"));
    assert_eq!(scripts(&[], 0).len(), 2);
    assert_eq!(scripts(&[], 1), ["baton data show mail"]);
    let page = markdown::page(&runbook(spec, &[("to", "west")], &BOTH, false));
    assert!(page.contains("Continue if what west would lose of orders is at most 5s (the RPO)."), "{page}");
}

#[test]
fn a_person_can_carry_the_plan_out() {
    let spec = "
  onFailure: pause
  steps:
    - {name: dns, needs: [promote], region: west, idempotent: true, command: [./dns, \"${run.id}\"]}
    - {name: promote, region: west, idempotent: false, command: 'echo ```date```', probe: {command: [./is-up]}, undo: {command: ./back, idempotent: true}}
    - {name: call, manual: Call the | <b>bank</b>.}
";
    let runbook = runbook(spec, &[], &[Setting::Ungraceful], false);
    let text = markdown::page(&runbook);
    assert!(text.find(". promote") < text.find(". dns"), "{text}");
    assert!(text.contains("````\nsh -c 'echo ```date```'\n````\n\n**Check that**"), "{text}");
    assert!(text.contains("```\n./is-up\n```") && text.contains("sh -c ./back"), "{text}");
    assert!(text.contains("It must not happen twice") && text.contains("Call the \\| &lt;b>bank"), "{text}");
    assert!(text.contains("BATON_REQUEST_ID=\"${BATON_RUN?}\"/promote/undo\n```\n\n**To undo**"), "{text}");
    let html = html::page(&runbook);
    assert!(
        html.contains("<code>sh -c 'echo ```date```'</code>") && html.contains("&lt;b&gt;bank"),
        "{html}"
    );
}

const MODES: &str = "
  params: {to: {type: region, default: west}}
  steps:
    - {name: drain, modes: [graceful], wait: 1s}
    - {name: fence, when: run.mode == 'ungraceful', wait: 1s}
    - {name: never, when: params.to == 'north', wait: 1s}
    - {name: real, modes: [graceful, ungraceful], wait: 1s}
    - {name: promote, needs: [drain, fence], wait: 1s, inMode: {drill: {noop: {}}}}
  finally:
    - {name: tell, manual: 'It ${run.status}.'}
";

#[test]
fn each_mode_has_only_its_own_steps() {
    let names = |drill| {
        let procedures = runbook(MODES, &[], &BOTH, drill).procedures.into_iter();
        let names = procedures.map(|procedure| {
            let mut names: Vec<_> = procedure.steps.into_iter().map(|step| step.name).collect();
            names.sort();
            names.extend(procedure.finally.into_iter().map(|step| step.name));
            names.join(" ")
        });
        names.collect::<Vec<_>>()
    };
    assert_eq!(names(false), ["fence promote real tell", "drain promote real tell"]);
    assert_eq!(names(true), ["fence tell", "drain tell"]);
    assert_eq!(runbook("\n  steps: [{name: a, wait: 1s}]", &[], &BOTH, false).procedures.len(), 1);
}

#[test]
fn conditions_are_in_words_or_left_out() {
    let spec = "
  params: {to: {type: region, default: west}}
  steps:
    - {name: stop, modes: [graceful], optional: true, manual: Stop.}
    - {name: force, needs: [stop], when: \"steps.stop.status == 'failed' && params.to in ['west']\", manual: Force.}
    - {name: allowed, gate: params.to != 'north'}
    - {name: complex, needs: [stop], gate: size(steps.stop.status) > size(params.to) + size(run.id)}
";
    let page = |mode| markdown::page(&runbook(spec, &[], &[mode], false));
    let (graceful, ungraceful) = (page(Setting::Graceful), page(Setting::Ungraceful));
    assert!(
        graceful.contains("**Only if** the status of step stop is \"failed\". Otherwise skip"),
        "{graceful}"
    );
    assert!(graceful.contains("the gate is open") && !graceful.contains("north"), "{graceful}");
    assert!(graceful.contains("(params.to is west)") && graceful.contains("```\nsize("), "{graceful}");
    assert!(!ungraceful.contains("Force."), "{ungraceful}");
}

#[test]
fn native_actions_become_commands_of_the_usual_tools() {
    let spec = r#"
  objectives: {rpo: 5s}
  params: {db: {type: string}, since: {type: string}, to: {type: region, default: west}}
  defaults: {region: "${params.to}"}
  steps:
    - {name: lag, uses: postgres-lag, region: west, with: {host: "${params.db}", since: "${params.since}"}}
    - {name: loss, needs: [lag], gate: double(steps.lag.outputs.seconds) <= objectives.rpo}
    - {name: promote, needs: [loss], region: west, uses: postgres-promote, with: {host: "${params.db}", password: "file:/etc/pw", tls: /etc/ca.pem}}
    - name: dns
      needs: [promote]
      region: west
      uses: dns-shift
      with: {server: "ns1:5353", zone: shop.test, name: app.shop.test, from: 10.0.1.1, to: 10.0.2.1, key-name: k, key: "env:KEY"}
    - name: drain
      idempotent: true
      forEach: [s1, s2]
      haproxy: {socket: /run/haproxy.sock, servers: ["shop/${item}"], state: maint, cutSessions: true}
  finally:
    - name: tell
      idempotent: true
      http:
        url: https://chat.test/hook
        method: POST
        headers: {Authorization: {secret: "env:CHAT"}}
        json: {text: "${run.status}, lost ${steps.lag.outputs.seconds:-?} s"}
        idempotencyKey: Idempotency-Key
        already: [409]
"#;
    insta::assert_snapshot!(text::procedures(&runbook(spec, &[("db", "db.west")], &BOTH, false)));
}

#[test]
fn pasted_commands_get_what_an_agent_would_give_them() {
    let spec = r#"
  params: {note: {type: string}}
  steps:
    - {name: a, region: west, idempotent: true, command: 'echo "$BATON_STEP $BATON_REGION $BATON_MODE $BATON_PARAM_NOTE"; exit 0'}
    - name: b
      needs: [a]
      region: east
      idempotent: true
      command: {run: [sh, -c, 'echo "$1 $X $PWD"', sh, "${params.note}"], env: {X: "x y"}, workdir: /}
    - name: c
      needs: [b]
      region: east
      idempotent: true
      command: {run: [sh, -euc, "cat <<EOF\n$0 '$1' $PWD!\nEOF\n", probe, "${params.note}"], workdir: /}
"#;
    let note = "it's $(exit 1) `x`";
    let procedure = runbook(spec, &[("note", note)], &[Setting::Graceful], false).procedures.remove(0);
    let lines = procedure.preparation.iter().chain(procedure.steps.iter().flat_map(|step| &step.lines));
    let script = lines.filter_map(|line| line.code.as_deref()).collect::<Vec<_>>().join("\n");
    let output = Command::new("sh").args(["-euc", &script]).output().unwrap();
    assert_eq!(
        String::from_utf8_lossy(&output.stdout),
        format!("a west graceful {note}\n{note} x y /\nprobe '{note}' /!\n"),
        "{script}"
    );
}

#[test]
fn every_template_is_printed_in_short_lines_without_escaped_quotes() {
    let catalogue = baton_plan::builtin();
    for name in catalogue.names().into_iter().filter(|name| !name.starts_with("fault-")) {
        let required =
            catalogue.find(&name, None).unwrap().1.params.into_iter().filter(|param| param.default.is_none());
        let with: String = required.map(|param| format!("{}: '${{run.id}}', ", param.name)).collect();
        let spec = format!("\n  steps: [{{name: a, region: west, uses: {name}, with: {{{with}}}}}]");
        let step = runbook(&spec, &[], &BOTH, false).procedures.remove(0).steps.remove(0);
        for code in step.lines.into_iter().filter_map(|line| line.code) {
            assert!(code.lines().all(|line| line.len() <= 200) && !code.contains(r"'\''"), "{name}: {code}");
            assert!(Command::new("sh").args(["-nc", &code]).status().unwrap().success(), "{name}: {code}");
        }
    }
}
