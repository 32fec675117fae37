//! Managed services without data, which need no keepers. The trials `managed` and `tutorial` have those with data.

use serde_json::{Value, json};

use crate::browser::READABILITY_CHECK;
use crate::console::post;
use crate::monitoring::metrics;
use crate::support::chromium::Chromium;
use crate::support::{Cluster, SHORT_LEASES};

/// Its server is a file. The file `broken-REGION` makes `start` fail.
pub(crate) fn service_file(cluster: &Cluster) -> String {
    let (server, broken, route) = (cluster.file("server"), cluster.file("broken"), cluster.file("route"));
    format!(
        "apiVersion: baton/v1
kind: Service
metadata: {{name: web}}
spec:
  failover: automatic
  sides: [{{region: east, agent: e1}}, {{region: west, agent: w1}}]
  commands:
    status: if [ -e {server}-$BATON_REGION ]; then echo role=primary; else echo role=stopped; fi > $BATON_OUTPUT
    start: if [ -e {broken}-$BATON_REGION ]; then echo the disk is gone; exit 1; fi; touch {server}-$BATON_REGION
    stop: rm -f {server}-$BATON_REGION
    route: echo $BATON_REGION >> {route}
"
    )
}

fn start() -> Cluster {
    let cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], SHORT_LEASES);
    cluster.register("service", "web", &service_file(&cluster));
    wait_until_it_runs_only_in(&cluster, "east");
    cluster
}

fn show(cluster: &Cluster) -> Value {
    cluster.json(&["service", "show", "web"])
}

fn wait_until_it_runs_only_in(cluster: &Cluster, region: &str) {
    let runs_in = |side: &str| cluster.path(&format!("server-{side}")).exists();
    cluster.wait_until(region, || {
        ["east", "west"].into_iter().all(|side| runs_in(side) == (side == region))
            && cluster.witness("route").last().is_some_and(|last| last == region)
            && show(cluster)["health"] == "serving"
    });
}

#[test]
fn it_is_restarted_and_moved_and_its_old_side_is_stopped_when_that_returns() {
    let mut cluster = start();
    std::fs::remove_file(cluster.path("server-east")).expect("the server ends");
    wait_until_it_runs_only_in(&cluster, "east");

    cluster.kill_agent("e1");
    cluster.wait_until("the move", || cluster.path("server-west").exists());
    cluster.replace_leader();
    cluster.start_agent("e1");
    wait_until_it_runs_only_in(&cluster, "west");

    cluster.baton(&["run", "start", "web-move"]).fails_with(7, "belongs to the managed service");
    cluster.baton(&["service", "move", "web", "--home", "--wait"]).success();
    wait_until_it_runs_only_in(&cluster, "east");
    assert_eq!(show(&cluster)["regions"], json!({"east": "active", "west": "inactive"}));
}

#[test]
fn status_and_ready_take_its_name() {
    let cluster = start();
    assert_eq!(cluster.json(&["status", "web"])["services"][0]["name"], "web");
    cluster.baton(&["status", "shop"]).fails_with(4, "shop");
    let ready = cluster.json(&["ready", "web"]);
    assert_eq!((&ready["services"][0]["service"], &ready["plans"]), (&json!("web"), &json!([])));
    cluster.baton(&["ready", "web", "--param", "to=west"]).fails_with(2, "only a plan has parameters");

    cluster.plan("web", "  steps: [{name: a, wait: 1s}]\n");
    let ready = cluster.json(&["ready", "web"]);
    assert_eq!((&ready["services"], &ready["plans"][0]["plan"]), (&json!([]), &json!("web")));
}

#[test]
fn a_command_that_always_fails_pages_once_with_its_last_lines() {
    let mut cluster = start();
    let observed = cluster.observe_server(1);
    cluster.wait_until_ready();
    let spec = format!(
        "{{on: [needs_person], command: 'echo \"$BATON_PARAM_REASON\" >> {}'}}",
        cluster.file("pages")
    );
    let file =
        format!("apiVersion: baton/v1\nkind: Notification\nmetadata: {{name: oncall}}\nspec: {spec}\n");
    cluster.register("notification", "oncall", &file);
    for side in ["east", "west"] {
        cluster.write(&format!("broken-{side}"), "");
    }
    std::fs::remove_file(cluster.path("server-east")).expect("the server ends");
    cluster.wait_for_witness("pages");
    let shown = show(&cluster);
    assert!(
        shown["health"] == "down" && shown["needs_person"] == true && shown["down_since"].is_string(),
        "{shown}"
    );
    let is_down = || {
        let all = metrics(&observed);
        all.lines().any(|line| {
            line.starts_with("baton_service_health") && line.contains("\"down\"") && line.ends_with(" 1.0")
        })
    };
    cluster.wait_until("the metric", is_down);

    std::fs::remove_file(cluster.path("broken-west")).expect("the disk returns");
    wait_until_it_runs_only_in(&cluster, "west");
    let pages = cluster.witness("pages");
    assert!(pages.len() == 1 && pages[0].contains("the disk is gone"), "{pages:?}");
}

#[test]
fn a_start_that_hangs_is_ended_once_another_side_serves() {
    let cluster = start();
    let hang =
        format!("start: if [ $BATON_REGION = east ]; then {}; fi; if", cluster.blocking_command("never"));
    cluster.register("service", "web", &service_file(&cluster).replace("start: if", &hang));
    std::fs::remove_file(cluster.path("server-east")).expect("the server ends");
    cluster.wait_until("the start", || show(&cluster)["sides"][0]["role"] == "starting");
    cluster.baton(&["service", "move", "web", "--to", "west", "--wait"]).success();
    wait_until_it_runs_only_in(&cluster, "west");
    let running = || cluster.baton(&["run", "list", "--status", "running", "-o", "name"]).success().stdout;
    cluster.wait_until("the end of the start", || running().is_empty());
}

#[test]
fn a_service_leaves_a_site_together_with_the_one_beside_it() {
    let cluster = Cluster::start(&[("e1", "east"), ("n1", "near"), ("w1", "west")], SHORT_LEASES);
    let web = service_file(&cluster).replace("{region: west,", "{region: near, agent: n1}, {region: west,");
    let app = web
        .replace("name: web", "name: app")
        .replace("server-", "app-")
        .replace("failover:", "beside: web\n  failover:");
    cluster.register("service", "web", &web);
    cluster.register("service", "app", &app);
    let serves = || cluster.json(&["service", "show", "app"])["health"] == "serving";
    cluster.wait_until("the application", || cluster.path("app-east").exists() && serves());

    cluster.baton(&["service", "move", "--from", "east,near", "--wait"]).success();
    assert!(cluster.path("server-west").exists() && cluster.path("app-west").exists());
    assert!(!cluster.path("server-near").exists() && !cluster.path("app-near").exists());
}

#[test]
fn the_services_of_a_lost_region_share_their_messages() {
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], SHORT_LEASES);
    let names = ["web0", "web1", "web2", "web3", "web4", "web5"];
    for name in names {
        let file =
            service_file(&cluster).replace("automatic", "ask").replace("name: web", &format!("name: {name}"));
        cluster.register("service", name, &file.replace("/server-", &format!("/{name}-")));
    }
    let all_have = |cluster: &Cluster, key: &str, value: Value| {
        names.iter().all(|name| cluster.json(&["service", "show", name])[key] == value)
    };
    cluster.wait_until("the services", || all_have(&cluster, "health", json!("serving")));
    let spec = format!(
        "{{on: [needs_person, services_recovered], region: west, command: 'echo \"$BATON_PARAM_REASON|$BATON_PARAM_NEXT\" >> {}'}}",
        cluster.file("pages")
    );
    let file =
        format!("apiVersion: baton/v1\nkind: Notification\nmetadata: {{name: oncall}}\nspec: {spec}\n");
    cluster.register("notification", "oncall", &file);

    cluster.kill_server(1);
    cluster.kill_agent("e1");
    let told = |word: &str| cluster.witness("pages").iter().any(|page| page.contains(word));
    cluster.wait_until("a message about each", || names.into_iter().all(told));
    assert!(cluster.witness("pages").len() < names.len(), "{:?}", cluster.witness("pages"));
    assert!(told("|baton service move --from east"), "{:?}", cluster.witness("pages"));
    cluster.baton(&["service", "move", "--from", "east", "--wait"]).success();
    cluster.wait_until("the end", || told("all services that the loss of east has stopped serve again"));
}

#[test]
fn a_service_waits_for_its_need_although_only_their_agent_is_lost() {
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], SHORT_LEASES);
    let file = service_file(&cluster);
    let need = file.replace("automatic", "ask").replace("name: web", "name: db").replace("/server-", "/db-");
    cluster.register("service", "db", &need);
    cluster.register("service", "web", &file.replace("  failover:", "  needs: [db]\n  failover:"));
    wait_until_it_runs_only_in(&cluster, "east");
    cluster.wait_until("db", || cluster.json(&["service", "show", "db"])["health"] == "serving");

    cluster.kill_agent("e1");
    cluster.wait_until("the reason", || show(&cluster)["problems"].to_string().contains("It needs db"));
    assert!(!cluster.path("server-west").exists());
    cluster.baton(&["service", "move", "db", "--to", "west", "--wait"]).success();
    cluster.wait_until("the move", || cluster.path("server-west").exists());
}

#[test]
fn an_agent_that_returns_is_asked_for_its_side_although_the_answer_of_another_is_open() {
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], SHORT_LEASES);
    let file = format!(
        "apiVersion: baton/v1
kind: Service
metadata: {{name: web}}
spec:
  sides: [{{region: east, agent: e1}}, {{region: west, agent: w1}}]
  commands:
    status:
      command: echo $BATON_REGION >> {}-$BATON_SIDE; [ $BATON_REGION = $BATON_SIDE ] || sleep 600; echo share=100 > $BATON_OUTPUT
      timeout: 5m
    drain: 'true'
    admit: 'true'
",
        cluster.file("asked")
    );
    let wait_until_west_is_asked_in = |cluster: &Cluster, region: &str| {
        cluster
            .wait_until(region, || cluster.witness("asked-west").last().is_some_and(|last| last == region));
    };
    cluster.register("service", "web", &file);
    wait_until_west_is_asked_in(&cluster, "west");

    cluster.kill_agent("w1");
    wait_until_west_is_asked_in(&cluster, "east");
    cluster.start_agent("w1");
    wait_until_west_is_asked_in(&cluster, "west");
}

fn wait_for_share(cluster: &Cluster, side: &str, percent: &str) {
    cluster.wait_until(&format!("{percent} % in {side}"), || {
        cluster.witness(&format!("share-{side}")).last().is_some_and(|last| last == percent)
    });
}

/// Baton drains west. Then the agents of both sides die, and only west serves.
fn lose_both_agents(settings: &str) -> Cluster {
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west"), ("n1", "north")], settings);
    let (server, share) = (cluster.file("server"), cluster.file("share"));
    for side in ["east", "west"] {
        cluster.write(&format!("server-{side}"), "");
        cluster.write(&format!("share-{side}"), "100\n");
    }
    let file = format!(
        "apiVersion: baton/v1
kind: Service
metadata: {{name: web}}
spec:
  failover: automatic
  sides: [{{region: east, agent: e1, host: east.test}}, {{region: west, agent: w1, host: west.test}}]
  canary: {{command: 'test -e {server}-$BATON_PARAM_REGION'}}
  commands:
    status: echo share=$(tail -n 1 {share}-$BATON_SIDE) > $BATON_OUTPUT
    drain: echo 0 >> {share}-$BATON_SIDE
    admit: echo $BATON_REGION $BATON_HOST >> {share}-admitted; echo $BATON_SHARE >> {share}-$BATON_SIDE
"
    );
    cluster.register("service", "web", &file);
    cluster.wait_until("all canaries", || show(&cluster)["canary"][5].is_object());
    std::fs::remove_file(cluster.path("server-west")).expect("the server ends");
    wait_for_share(&cluster, "west", "0");

    cluster.kill_agent("e1");
    cluster.kill_agent("w1");
    std::fs::rename(cluster.path("server-east"), cluster.path("server-west")).expect("only west serves");
    cluster
}

#[test]
fn an_outage_does_not_wait_for_the_leases_of_agents_whose_canaries_are_silent() {
    let cluster = lose_both_agents("lease_ms = 600000\n");
    wait_for_share(&cluster, "west", "100");
}

#[test]
fn a_sender_of_the_canary_returns_a_drained_side_when_no_side_has_an_agent() {
    let cluster = lose_both_agents(SHORT_LEASES);
    wait_for_share(&cluster, "west", "100");
    wait_for_share(&cluster, "east", "0");
    assert_eq!(cluster.witness("share-admitted")[0], "north west.test");

    std::fs::remove_file(cluster.path("server-west")).expect("no side serves");
    cluster.wait_until("an outage", || show(&cluster)["health"] == "down");
    cluster.baton(&["service", "move", "web", "--to", "east"]).success();
    wait_for_share(&cluster, "east", "100");
}

#[test]
fn its_page_shows_an_outage_and_moves_and_pauses_it() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], SHORT_LEASES);
    let console = cluster.enable_console(1);
    cluster.wait_until_ready();
    cluster.register("service", "web", &service_file(&cluster).replace("automatic", "ask"));
    wait_until_it_runs_only_in(&cluster, "east");
    browser.navigate(&format!("http://{console}/"));
    browser.wait_until("document.title.startsWith('web is serving')");

    cluster.write("broken-east", "");
    std::fs::remove_file(cluster.path("server-east")).expect("the server ends");
    browser.wait_until("document.title.startsWith('web is down, and needs a person')");
    browser.click("#troubles .links a", "Open");
    let decide = |browser: &mut Chromium, label: &str, title: &str| {
        browser
            .wait_until(&format!("document.querySelector('#service-form')?.textContent.includes({label:?})"));
        assert_eq!(browser.evaluate("document.querySelectorAll('#service-form :checked').length"), 0);
        for (width, theme) in [(390, "dark"), (1400, "light")] {
            browser.emulate(width, theme);
            assert_eq!(browser.evaluate(READABILITY_CHECK), json!([]), "{label} at {width} px");
        }
        browser.click("#service-form .choice", label);
        browser.evaluate("window.isSubmitting = document.querySelector('[name=operator]').value = 'ana'");
        browser.click("#service-form button", label);
        browser.wait_until(&format!("!window.isSubmitting && document.title.startsWith({title:?})"));
    };
    decide(&mut browser, "Move to west", "web is serving");
    wait_until_it_runs_only_in(&cluster, "west");
    browser.wait_until("['#outages .plot', '.strip .bad'].every(one => document.querySelector(one))");
    decide(&mut browser, "Pause", "web is paused");
    let late = post(&console, "/services/web", "form=service-form&choice=to:east&operator=ana");
    assert!(late.status == 422 && late.text.contains("no longer offers"), "{}", late.text);
    decide(&mut browser, "Resume", "web is serving");
    browser.assert_no_errors();
}

#[test]
fn an_objective_that_a_hanging_primary_exceeds_gets_a_warning() {
    let cluster = Cluster::start(&[], SHORT_LEASES);
    for (keys, is_warned) in
        [("rpo: 15s}", true), ("rpo: 20s}", false), ("rpo: 0s}, with: {synchronous: true}", false)]
    {
        let sides = "[{region: east, agent: e1, host: 10.0.1.7}, {region: west, agent: w1, host: 10.0.2.7}]";
        let spec = format!("{{uses: postgres, failover: automatic, sides: {sides}, objectives: {{{keys}}}");
        let file = format!("{{apiVersion: baton/v1, kind: Service, metadata: {{name: db}}, spec: {spec}}}");
        std::fs::write(cluster.path("db.yaml"), file).expect("a file");
        let applied = cluster.baton(&["apply", &cluster.file("db.yaml")]).success();
        assert_eq!(applied.stderr.contains("a primary that hangs"), is_warned, "{}", applied.stderr);
    }
}
