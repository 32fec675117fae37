//! Services in the commands, the HTTP interface, the metrics and the console.

use rustix::process::Signal;
use serde_json::json;

use crate::browser::READABILITY_CHECK;
use crate::console::{get, post};
use crate::monitoring::metrics;
use crate::support::chromium::Chromium;
use crate::support::{Cluster, SHORT_LEASES};

const MOVE_SPEC: &str = r#"  params:
    from: {type: region, default: "${services.shop.active}"}
    to: {type: region, default: "${services.shop.standby}"}
    host: {type: string, default: "${params.to}-1"}
  steps:
    - {name: fence, region: "${params.from}", deactivates: shop, idempotent: true, command: 'true'}
    - {name: promote, needs: [fence], region: "${params.to}", activates: shop, idempotent: true, command: 'true'}
"#;

fn service_file(name: &str) -> String {
    format!(
        "apiVersion: baton/v1\nkind: Service\nmetadata: {{name: {name}}}\nspec:\n  regions: [east, west]\n  active: [east]\n  limits: {{atMost: 1}}\n"
    )
}

#[test]
fn commands_http_metrics_and_pages_agree_on_where_a_service_is_active() {
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], "");
    let observed = cluster.observe_server(1);
    let console = cluster.enable_console(2);
    cluster.wait_until_ready();
    let wrong = cluster.write("wrong.yaml", &service_file("shop").replace("[east]", "[south]"));
    for command in [["plan", "check"], ["service", "register"]] {
        cluster.baton(&[command[0], command[1], &wrong]).fails_with(3, "wrong.yaml:6");
    }
    cluster.register("service", "shop", &service_file("shop"));
    assert!(
        cluster
            .baton(&["plan", "check", &cluster.file("shop.yaml")])
            .success()
            .stdout
            .contains("service shop")
    );
    let regions = || cluster.json(&["service", "list"])["services"][0]["regions"].clone();
    assert_eq!(regions(), json!({"east": "active", "west": "inactive"}));

    cluster.plan("move", MOVE_SPEC);
    let runbook = cluster.baton(&["plan", "runbook", "move", "--param", "to=west"]).success().stdout;
    assert!(runbook.contains("baton service set shop west active"), "{runbook}");
    let has_default = |text: &str| get(&console, "/plans/move").text.contains(text);
    cluster.wait_until("the resolved default", || has_default(r#"name="param.from" value="east""#));
    assert!(has_default(r#"name="derived.host""#) && has_default(r#"placeholder="${params.to}-1""#));
    let start = "choice=graceful&operator=ana&param.from=east&param.to=west&param.host=&derived.host=";
    assert_eq!(post(&console, "/plans/move", start).status, 303);
    let run = "move-1";
    assert_eq!(cluster.wait_for_run(run, "succeeded")["params"]["host"], "west-1");
    let shown = cluster.json(&["service", "show", "shop"]);
    assert_eq!(shown["regions"], json!({"east": "inactive", "west": "active"}));
    assert_eq!((&shown["changed_by"], &shown["problems"]), (&json!(run), &json!([])));
    for path in ["/api/v1/services", "/api/v1/services/shop"] {
        let answer = get(cluster.address(1), path).text;
        assert!(answer.contains(r#""regions":{"east":"inactive","west":"active"}"#), "{answer}");
    }
    assert_eq!(get(cluster.address(1), "/api/v1/services/nothing").status, 404);
    let has_metric = |line: &str| cluster.wait_until(line, || metrics(&observed).contains(line));
    has_metric(r#"baton_service_active{service="shop",region="west"} 1.0"#);
    has_metric(r#"baton_service_active{service="shop",region="east"} 0.0"#);

    let set =
        |state| cluster.baton(&["service", "set", "shop", "east", state, "--reason", "by hand"]).success();
    assert!(set("active").stderr.contains("but its limit is 1"));
    has_metric(r#"baton_service_problems{service="shop"} 1.0"#);
    cluster.wait_until("the problem", || get(&console, "/").text.contains("<title>shop is degraded"));
    cluster.wait_until("the missing default", || has_default("No single region is the active one"));
    assert_eq!(set("inactive").stderr, "");

    // The undo of a recovery must be confirmed after a later one.
    let steps = "  steps:\n    - {name: cut, region: west, isolates: south, idempotent: true, command: 'true', probe: {command: 'true'}, undo: {idempotent: true, command: 'true'}}\n";
    let run = &cluster.run_plan("cut", steps);
    cluster.wait_for_run(run, "succeeded");
    cluster.wait_for_run(&cluster.run("cut"), "succeeded");
    let (path, undo) = (format!("/runs/{run}"), "form=course-form&choice=undo&operator=ana");
    let warning = post(&console, &path, undo).text;
    let number = warning.split(r#"type="checkbox" name="question" value=""#).nth(1).expect(&warning);
    let number = number.split('"').next().expect("a number");
    assert_eq!(post(&console, &path, &format!("{undo}&question={number}")).status, 303);
    cluster.wait_for_run(run, "undone");
}

#[test]
fn a_limit_is_overridden_in_the_browser_and_its_service_comes_first() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = cluster.enable_console(1);
    for name in ["a", "b", "c", "d", "e", "f", "shop"] {
        cluster.register("service", name, &service_file(name));
    }
    let steps =
        "  steps: [{name: promote, region: west, activates: shop, idempotent: true, command: 'true'}]\n";
    let run = cluster.run_plan("second-writer", steps);
    browser.navigate(&format!("http://{console}/"));
    browser.wait_for_text("promote needs a decision");
    browser.wait_until("document.querySelector('.question .links').textContent.includes('Decline')");
    browser.click(".question a", "Override");
    browser.wait_until(&format!("location.pathname === '/runs/{run}' && document.readyState === 'complete'"));
    browser.click(".choice", "Override");
    for (field, text) in [("operator", "ana"), ("reason", "east is powered off")] {
        browser.click(&format!(".question [name={field}]"), "");
        browser.type_text(text);
    }
    browser.press("Enter");
    browser.wait_until("document.querySelector('h1 + .state')?.textContent === 'succeeded'");

    browser.navigate(&format!("http://{console}/"));
    browser.wait_until("document.querySelector('#services td a')?.textContent === 'shop'");
    for (width, theme) in [(1400, "light"), (390, "dark")] {
        browser.emulate(width, theme);
        assert_eq!(browser.evaluate(READABILITY_CHECK), json!([]), "{width} px");
    }
    browser.assert_no_errors();
}

#[test]
fn the_console_asks_before_it_undoes_a_move_that_another_has_followed() {
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], "");
    let console = cluster.enable_console(1);
    cluster.wait_until_ready();
    cluster.register("service", "shop", &service_file("shop"));
    cluster.plan("move", &MOVE_SPEC.replace("command: 'true'", "command: 'true', undo: {noop: {}}"));
    for _ in 0..2 {
        cluster.wait_for_run(&cluster.run("move"), "succeeded");
    }
    let later = cluster.show("move-1")["later_recovery"].clone();
    assert_eq!(later["run"], "move-2");
    let undo = "choice=undo&reason=wrong&operator=ana";
    let warned = post(&console, "/runs/move-1", undo).text;
    let checkbox = format!(r#"name="question" value="{}""#, later["question"]);
    assert!(warned.contains("move-2 has run since move-1 ended") && warned.contains(&checkbox), "{warned}");
    assert_eq!(post(&console, "/runs/move-1", &format!("{undo}&question={}", later["question"])).status, 303);
}

#[test]
fn a_side_is_not_stopped_for_a_successor_that_has_just_fallen_silent() {
    let cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], SHORT_LEASES);
    cluster.register("service", "shop", &service_file("shop"));
    let gated = "steps:\n    - {name: go, approval: {message: go}}\n    - {name: fence, needs: [go],";
    let run = &cluster.run_plan("move", &MOVE_SPEC.replace("steps:\n    - {name: fence,", gated));
    cluster.signal_agent("w1", Signal::STOP);
    cluster.baton(&["run", "approve", run, "go"]).success();
    cluster.wait_for_step(run, "fence", "awaiting_approval");
    assert_eq!(cluster.json(&["service", "show", "shop"])["regions"]["east"], "active");
    cluster.signal_agent("w1", Signal::CONT);
    cluster.wait_for_run(run, "succeeded");
}

#[test]
fn a_check_without_an_answer_is_a_problem_and_a_denial_fires_its_trigger() {
    let cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], "");
    let answer = cluster.write("answer", "2");
    let check = format!(
        "  check: {{every: 1s, command: '[ $BATON_REGION = east ] || exit 1; exit $(cat {answer})'}}\n"
    );
    cluster.register("service", "shop", &(service_file("shop") + &check));
    cluster.plan("move", MOVE_SPEC);
    let trigger = "apiVersion: baton/v1\nkind: Trigger\nmetadata: {name: down}\nspec: {when: {service: shop, down: 1s}, then: {plan: move}}\n";
    cluster.register("trigger", "down", trigger);
    let problems = || cluster.json(&["service", "show", "shop"])["problems"].to_string();
    cluster.wait_until("the problem", || problems().contains("gives no answer: it exited with code 2"));
    cluster.write("answer", "1");
    cluster.wait_until("the question", || {
        cluster.json(&["run", "list"]).to_string().contains("shop is down in east")
    });
    cluster.write("answer", "0");
    cluster.wait_for_run("move-1", "canceled");
    assert_eq!(problems(), "[]");
}

#[test]
fn all_views_name_a_dead_service_and_the_command_that_moves_it() {
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], "");
    let console = cluster.enable_console(1);
    cluster.wait_until_ready();
    let server = format!("{}-$BATON_REGION", cluster.file("server"));
    cluster.write("server-east", "");
    let rest = format!("  move: move\n  check: {{every: 1s, command: 'test -e {server}'}}\n");
    cluster.register("service", "shop", &(service_file("shop") + &rest));
    let promote = "activates: shop, idempotent: true, command: ";
    let steps = MOVE_SPEC.replace(&format!("{promote}'true'"), &format!("{promote}'touch {server}'"));
    cluster.plan("move", &steps.replace("idempotent:", "elsewhere: false, idempotent:"));
    assert!(cluster.baton(&["status", "--strict"]).success().stdout.starts_with("shop is serving\n"));

    std::fs::remove_file(cluster.path("server-east")).expect("the server ends");
    let headline = "shop is down, and needs a person";
    cluster.wait_until("the outage", || cluster.json(&["status"])["headline"] == headline);
    cluster.baton(&["status", "--strict"]).with_code(3);
    for page in ["/", "/services/shop"] {
        cluster.wait_until(page, || get(&console, page).text.contains(&format!("<title>{headline}")));
    }
    let next = "baton service move shop --from east";
    for view in [&["status"][..], &["service", "list"], &["service", "show", "shop"]] {
        let text = cluster.baton(view).success().stdout;
        assert_eq!(text.lines().find_map(|line| line.strip_prefix("  next: ")), Some(next), "{text}");
        assert!(!text.contains("service set"), "{text}");
    }
    cluster.baton(&Vec::from_iter(next.split(' ').skip(1).chain(["--wait"]))).success();
    assert!(cluster.path("server-west").exists());
    cluster.wait_until("the end", || {
        cluster.json(&["status"])["services"][0]["outages"][0]["ended_at"].is_string()
    });
    assert_eq!(cluster.json(&["status"])["next"], json!(null));

    [2, 3].into_iter().for_each(|id| cluster.kill_server(id));
    cluster.wait_until("no leader", || cluster.baton(&["status"]).stdout.starts_with("Baton has no leader"));
    cluster.baton(&["status"]).with_code(5);
}
