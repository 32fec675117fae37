//! The console in a real browser, with a mouse and a keyboard.

use std::process::Command;

use serde_json::json;

use crate::http::Server;
use crate::support::chromium::Chromium;
use crate::support::{BATON, Cluster};

pub(crate) const READABILITY_CHECK: &str = include_str!("support/readable.js");

#[test]
#[ignore = "has a real browser, so `scripts/servers` runs it"]
fn two_people_approve_in_a_role_and_the_page_updates() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = cluster.enable_console(1);
    let steps = "  steps:\n    - {name: ok, approval: {message: Go on?, approvers: 2, roles: [sre, lead]}}\n    - {name: a, needs: [ok], region: west, idempotent: true, command: 'true'}\n";
    let run = cluster.run_plan("shop", steps);
    browser.navigate(&format!("http://{console}/"));
    // The question is on the overview, and its link leads to the form.
    browser.wait_for_text("1 open question");
    browser.click(".question a", "Approve");
    browser.wait_until(&format!("location.pathname === '/runs/{run}' && document.readyState === 'complete'"));
    for person in ["ana", "ben"] {
        browser.click(".choice", "Approve");
        browser.wait_until("document.querySelector('.question button').textContent === 'Approve'");
        browser.click(".question [name=operator]", "");
        // The field remembers the last name.
        browser.evaluate("document.activeElement.select()");
        browser.type_text(person);
        browser.evaluate("document.querySelector('.question [name=role]').value = 'lead'");
        browser.evaluate("window.isSubmitting = true");
        browser.press("Enter");
        // A live update can show the approval before the response to the form replaces the page.
        browser.wait_until("!window.isSubmitting && document.readyState === 'complete'");
        browser.wait_for_text(&format!("{person} (lead) approved ok"));
    }
    browser.wait_until("document.querySelector('h1 + .state').textContent === 'succeeded'");
    browser.click("#es-a summary", "events");
    browser.wait_until(
        "document.querySelectorAll('#es-a').length === 1 && document.querySelector('#es-a details').open",
    );
    cluster.wait_for_run(&run, "succeeded");
    browser.assert_no_errors();
}

#[test]
#[ignore = "has a real browser, so `scripts/servers` runs it"]
fn a_run_with_child_plans_is_shown_whole_and_its_locks_once() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[], "");
    let console = cluster.enable_console(1);
    cluster.plan("move", "  steps: [{name: stop, noop: {}}, {name: start, needs: [stop], noop: {}}]\n");
    let steps = "  locks: [site]\n  steps: [{name: a, plan: move}, {name: b, needs: [a], plan: move}, {name: c, needs: [b], plan: move}, {name: ok, needs: [c], approval: {message: Go on?}}]\n";
    let run = cluster.run_plan("evacuate", steps);
    browser.emulate(1400, "light");
    browser.call("Emulation.setTimezoneOverride", &json!({"timezoneId": "Asia/Tokyo"}));
    browser.navigate(&format!("http://{console}/runs/{run}"));
    browser.wait_for_text("6 of 7 steps done, not counting 3 parent steps");
    browser.wait_for_text("Local time (GMT+9)");
    let overflow = "(({scrollWidth, clientWidth}) => scrollWidth - clientWidth)(document.querySelector('#graph-scroll'))";
    assert_eq!(browser.evaluate(overflow), 0);
    browser.click("#graph-zoom label", "Large");
    browser.wait_until(&format!("{overflow} > 0"));

    cluster.plan("other", "  locks: [site]\n  objectives: {rto: 1m}\n  steps: [{name: a, noop: {}}]\n");
    assert!(cluster.baton(&["ready", "other"]).stdout.contains("is held by"));
    browser.navigate(&format!("http://{console}/"));
    browser.wait_for_text(&format!("{run} holds locks"));
    assert_eq!(browser.evaluate("document.body.innerText.includes('is not ready')"), false);
}

#[test]
#[ignore = "has a real browser, so `scripts/servers` runs it"]
fn a_doubt_is_resolved_with_the_keyboard_alone() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = cluster.enable_console(1);
    let steps = "  steps:\n    - {name: once, region: west, idempotent: false, command: kill -9 $$}\n    - {name: after, needs: [once], region: west, idempotent: true, command: 'true'}\n";
    let run = cluster.run_plan("shop", steps);
    browser.navigate(&format!("http://{console}/runs/{run}"));
    browser.wait_for_text("Did once happen?");
    browser.press("!");
    browser.press("1");
    let chosen =
        "document.querySelector('.question label:has(:checked)')?.textContent.includes('It happened')";
    browser.wait_until(chosen);
    // The key has selected an answer, but not submitted it.
    assert_eq!(cluster.step(&run, "once")["status"], "in_doubt");
    for text in ["ana", "the target says so"] {
        browser.press("Tab");
        browser.type_text(text);
    }
    browser.press("Tab");
    browser.press("Enter");
    browser.wait_until("document.querySelector('h1 + .state').textContent === 'succeeded'");
    browser.wait_for_text("ana decided on once: it happened: the target says so");
    browser.assert_no_errors();
}

#[test]
#[ignore = "has a real browser, so `scripts/servers` runs it"]
fn the_page_survives_takeovers_and_shows_when_there_is_no_leader() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    // A follower serves the page.
    let leader = cluster.leader();
    let served_by = 1 + leader % 3;
    let console = cluster.enable_console(served_by);
    let leader = cluster.leader();
    let wait = cluster.file("go-on");
    let steps = format!(
        "  steps:\n    - {{name: a, region: west, idempotent: true, command: 'until test -e {wait}; do sleep 0.05; done'}}\n    - {{name: b, needs: [a], region: west, idempotent: true, command: 'true'}}\n"
    );
    let run = cluster.run_plan("shop", &steps);
    browser.navigate(&format!("http://{console}/runs/{run}"));
    browser.wait_until("document.getElementById('s-a')?.textContent.includes('running')");

    let others: Vec<_> = (1..=3).filter(|id| *id != served_by).collect();
    let first = if others.contains(&leader) { leader } else { others[0] };
    cluster.kill_server(first);
    cluster.release("go-on");
    browser.wait_until("document.querySelector('h1 + .state').textContent === 'succeeded'");

    // Without a majority, the page keeps the last state and disables its forms.
    let asks = "  steps:\n    - {name: ok, approval: {message: Go on?}}\n";
    let run = cluster.run_plan("ask", asks);
    browser.navigate(&format!("http://{console}/runs/{run}"));
    browser.wait_for_text("Go on?");
    let second = others.into_iter().find(|id| *id != first).expect("another one");
    cluster.kill_server(second);
    browser.wait_for_text("No majority of the coordinators answers.");
    browser.wait_until("document.querySelector('.question fieldset').disabled");
    browser.navigate(&format!("http://{console}/"));
    browser.wait_for_text("No majority of the coordinators answers.");
    browser.navigate(&format!("http://{console}/runs/{run}"));
    browser.wait_for_text("Go on?");
    cluster.start_server(first);
    browser.wait_until("!document.querySelector('.question fieldset').disabled");
    browser.wait_until("!document.body.innerText.includes('No majority')");
    browser.assert_no_errors();
}

#[test]
#[ignore = "has a real browser, so `scripts/servers` runs it"]
fn a_page_that_no_coordinator_answers_appears_when_they_return() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[], "");
    cluster.run_plan("ask", "  steps: [{name: ok, approval: {message: Go on?}}]\n");
    let (_console, url) =
        Server::start(Command::new(BATON).args(["console", "--servers", &cluster.servers()]));
    (1..=3).for_each(|id| cluster.kill_server(id));
    browser.call("Page.navigate", &json!({"url": url}));
    browser.wait_for_text("No quorum");
    (1..=3).for_each(|id| cluster.start_server(id));
    browser.wait_for_text("1 open question");
}

#[test]
#[ignore = "has a real browser, so `scripts/servers` runs it"]
fn a_thousand_steps_are_one_page_that_is_readable() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = cluster.enable_console(1);
    let mut plan = "apiVersion: baton/v1\nkind: Plan\nmetadata: {name: large}\nspec:\n  steps:\n    - {name: ok, approval: {message: Go on?}}\n    - {name: s500, region: west, idempotent: true, optional: true, command: 'false'}\n".to_owned();
    for at in (1..1000).filter(|at| *at != 500) {
        let needed = if at < 200 || at == 699 { "ok".to_owned() } else { format!("s{}", at - 199) };
        plan += &format!("    - {{name: s{at}, needs: [{needed}], wait: 1s}}\n");
    }
    let file = cluster.write("large.yaml", &plan);
    // On a busy machine, a debug build may check the plan for longer than the client waits.
    cluster.wait_until("the plan to be registered", || cluster.baton(&["plan", "register", &file]).code == 0);
    let run = cluster.run("large");
    browser.navigate(&format!("http://{console}/runs/{run}"));
    // A failed step is shown in the timeline and in the graph.
    browser.wait_until("document.getElementById('s-s500')?.textContent.includes('failed')");
    browser.wait_until("document.getElementById('n-s500') !== null");
    let bytes = "fetch(location).then((page) => page.text()).then((text) => new Blob([text]).size)";
    let bytes = browser.evaluate(bytes).as_u64().expect("a size");
    assert!(bytes < 200_000, "{bytes} bytes");
    let boxes =
        browser.evaluate("document.querySelectorAll('.graph .node').length").as_u64().expect("a count");
    assert!((2..=60).contains(&boxes), "{boxes} boxes");
    // A folded step is found by its name.
    browser.press("/");
    browser.type_text("s777");
    browser.press("Enter");
    browser.wait_until("document.getElementById('step')?.dataset.step === 's777'");
    browser.assert_no_errors();
}

#[test]
#[ignore = "has a real browser, so `scripts/servers` runs it"]
fn a_refused_answer_keeps_its_input_while_other_questions_change() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[], "");
    let console = cluster.enable_console(1);
    let steps = "  steps:\n    - {name: later, approval: {message: Later?, twoPerson: true, timeout: 2h}}\n    - {name: soon, approval: {message: Soon?, timeout: 1h}}\n";
    let run = cluster.run_plan("shop", steps);
    browser.navigate(&format!("http://{console}/runs/{run}"));
    browser.wait_until("[...document.querySelectorAll('.question h2')].map((h2) => h2.textContent).join() === 'Soon?,Later?'");

    // `test` has started the run, so its approval does not count.
    browser.click("#q-later .choice", "Approve");
    for (field, text) in [("operator", "test"), ("reason", "checked <twice>")] {
        browser.click(&format!("#q-later [name={field}]"), "");
        browser.type_text(text);
    }
    browser.press("Enter");
    let is_kept = "document.querySelector('#q-later [role=alert]')?.checkVisibility() \
                   && document.forms['q-later'].reason.value === 'checked <twice>' \
                   && document.forms['q-later'].choice.value === 'approve'";
    browser.wait_until(is_kept);
    browser.wait_until("document.getElementById('connection').textContent === 'live'");
    assert_eq!(browser.evaluate("document.forms['q-soon'].reason.value"), "");

    cluster.baton(&["run", "approve", &run, "soon"]).success();
    browser.wait_until("document.querySelectorAll('.question').length === 1");
    assert_eq!(browser.evaluate(is_kept), true);
    browser.assert_no_errors();
}

#[test]
#[ignore = "has a real browser, so `scripts/servers` runs it"]
fn every_page_is_readable_with_long_names_on_all_screens_and_on_paper() {
    let Some(mut browser) = Chromium::open() else { return };
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = cluster.enable_console(1);
    let (long, unbroken) = ("switch-over-the-payments-database-in-eu-central-1-and-verify", "x".repeat(60));
    let steps = format!(
        "  objectives: {{rto: 10m}}\n  onFailure: pause\n  steps:\n    - {{name: ok, approval: {{message: Go on?, roles: [sre]}}}}\n    - {{name: {long}, region: west, optional: true, idempotent: true, estimate: 5m, command: echo out; exit 1}}\n    - {{name: {unbroken}, region: west, idempotent: true, forEach: {{items: [a, b]}}, command: 'test $BATON_ITEM = a'}}\n"
    );
    let run = cluster.run_plan(long, &steps);
    cluster.wait_for_run(&run, "paused");
    let ended = cluster.run_plan(&unbroken, "  steps:\n    - {name: a, wait: 1ms}\n");
    cluster.wait_for_run(&ended, "succeeded");

    // The failed item and its fan-out are one question.
    browser.navigate(&format!("http://{console}/"));
    browser.wait_for_text(&format!("{unbroken}[b] failed"));
    browser.wait_for_text("2 open questions");

    let (run_page, plan_page) = (format!("/runs/{run}"), format!("/plans/{long}?from={run}"));
    for path in [
        "/",
        &run_page,
        "/runs",
        "/plans",
        &plan_page,
        "/drills",
        "/automation",
        "/cluster",
        "/ready",
        "/search?q=e",
    ] {
        browser.navigate(&format!("http://{console}{path}"));
        browser.wait_until(
            "!document.body.dataset.live || document.getElementById('connection').textContent === 'live'",
        );
        for (width, theme) in [(1400, "light"), (1400, "dark"), (900, "light"), (390, "dark"), (390, "light")]
        {
            browser.emulate(width, theme);
            assert_eq!(browser.evaluate(READABILITY_CHECK), json!([]), "{path}, {width} px, {theme}");
        }
        // The printable width of A4.
        browser.emulate(703, "light");
        browser.emulate_media("print");
        assert_eq!(browser.evaluate(READABILITY_CHECK), json!([]), "{path} on paper");
        browser.emulate_media("screen");
    }
    browser.assert_no_errors();
}
