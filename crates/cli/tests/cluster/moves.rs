//! `service move` and the card of a lost region, with targets that count.

use serde_json::json;

use crate::browser::READABILITY_CHECK;
use crate::support::chromium::Chromium;
use crate::support::{Cluster, SHORT_LEASES};

/// Registers `db` and `mail`, and `app`, which needs `db`. An activation waits until the file `go-NAME` exists.
fn register_services(cluster: &Cluster) {
    for (name, needs) in [("app", "db"), ("db", ""), ("mail", "")] {
        let spec = format!(
            "{{regions: [east, west], active: [east], limits: {{atMost: 1}}, move: {name}, needs: [{needs}]}}"
        );
        cluster.register(
            "service",
            name,
            &format!("{{apiVersion: baton/v1, kind: Service, metadata: {{name: {name}}}, spec: {spec}}}"),
        );
        let start = format!(
            "{}; echo {name} $BATON_REGION >> {}",
            cluster.blocking_command(&format!("go-{name}")),
            cluster.file("started")
        );
        let spec = r#"  params: {from: {type: region}, to: {type: region}}
  steps:
    - {name: ask, modes: [graceful], manual: Tell the users.}
    - {name: fence, needs: [ask], manual: Turn it off., deactivates: {service: NAME, region: "${params.from}"}}
    - {name: start, needs: [fence], region: "${params.to}", activates: NAME, idempotent: false, command: 'START'}
"#;
        cluster.plan(name, &spec.replace("NAME", name).replace("START", &start));
    }
}

#[test]
fn each_service_is_activated_once_after_its_needs_although_the_leader_dies_and_the_command_is_repeated() {
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], "");
    register_services(&cluster);
    let planned = cluster.json(&["service", "move", "--from", "east", "--dry-run"]);
    let last = &planned["moves"][2];
    assert_eq!(
        [&last["service"], &last["to"], &last["mode"], &last["status"]],
        ["app", "west", "graceful", "planned"]
    );
    assert!(planned["moves"][0]["forecast_ms"].is_u64(), "{planned}");
    assert_eq!(cluster.json(&["run", "list"])["runs"], json!([]));

    let away = ["service", "move", "--from", "east", "--wait"];
    let asked = cluster.baton(&away).with_code(6).stdout;
    assert_eq!(asked.matches("Tell the users.").count(), 1, "{asked}");
    let done = |cluster: &Cluster, run, step| {
        cluster.baton(&["run", "done", run, step, "--evidence", "yes", "--alike"]).success()
    };
    done(&cluster, "db-1", "ask");
    let asked = cluster.baton(&away).with_code(6).stdout;
    assert_eq!(
        asked.matches("Turn it off.").count(),
        2,
        "each host of a live region has its own fence: {asked}"
    );
    done(&cluster, "db-1", "fence");
    done(&cluster, "mail-1", "fence");
    cluster.release("go-mail");
    cluster.wait_for_run("mail-1", "succeeded");
    cluster.kill_server(cluster.leader());
    cluster.baton(&away[..4]).success();
    cluster.release("go-app");
    cluster.release("go-db");
    cluster.baton(&away).with_code(6);
    done(&cluster, "app-1", "ask");
    done(&cluster, "app-1", "fence");
    cluster.baton(&away).success();
    cluster.baton(&["service", "move", "app", "--to", "west"]).success();
    assert_eq!(cluster.witness("started"), ["mail west", "db west", "app west"]);

    cluster.baton(&["service", "move", "--home", "--wait"]).with_code(6);
    cluster.baton(&["run", "override", "app-2", "--reason", "it can run alone"]).success();
    done(&cluster, "app-2", "ask");
    for run in ["app-2", "db-2", "mail-2"] {
        done(&cluster, run, "fence");
    }
    cluster.baton(&["service", "move", "--home", "--wait"]).success();
    assert_eq!(cluster.witness("started").iter().filter(|line| line.ends_with("east")).count(), 3);
}

#[test]
fn two_buttons_move_a_lost_region() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], SHORT_LEASES);
    let console = cluster.enable_console(2);
    cluster.wait_until_ready();
    register_services(&cluster);
    ["go-app", "go-db", "go-mail"].into_iter().for_each(|file| cluster.release(file));
    cluster.kill_server(1);
    cluster.kill_agent("e1");
    browser.navigate(&format!("http://{console}/"));
    let submit = |browser: &mut Chromium, form: &str, label: &str| {
        browser.evaluate(&format!(
            "document.querySelectorAll('{form} input[type=text]').forEach(field => field.value = 'ana')"
        ));
        browser.click(&format!("{form} button"), label);
    };
    browser.wait_for_text("east is unreachable: 0 of 3 services moved");
    submit(&mut browser, "#move-east", "Move the services");
    browser.wait_for_text("Turn it off.");
    browser.wait_until("/down.* · 1 open question/.test(document.title)");
    assert_eq!(browser.evaluate("document.querySelectorAll('#lost-east :checked').length"), 0);
    for (width, theme) in [(1400, "light"), (390, "dark")] {
        browser.emulate(width, theme);
        assert_eq!(browser.evaluate(READABILITY_CHECK), json!([]), "{width} px");
    }
    browser.click("#lost-east-details summary", "are off");
    browser.click("#lost-east .choice", "Confirm");
    submit(&mut browser, "#lost-east", "Confirm that it is off");
    browser.wait_for_text("east is lost: 3 of 3 services moved");
    assert_eq!(cluster.witness("started").len(), 3);
    browser.assert_no_errors();
}
