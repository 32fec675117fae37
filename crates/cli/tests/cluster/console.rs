//! The console, without JavaScript.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};

use rustix::process::Signal;

use crate::support::{Cluster, send};

/// An HTTP response.
pub(crate) struct Page {
    pub(crate) status: u16,
    head: String,
    pub(crate) text: String,
}

pub(crate) fn request(address: &str, method: &str, path: &str, headers: &str, body: &str) -> Option<Page> {
    let mut stream = TcpStream::connect(address).ok()?;
    let length = body.len();
    write!(
        stream,
        "{method} {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n{headers}\
         Content-Type: application/x-www-form-urlencoded\r\nContent-Length: {length}\r\n\r\n{body}"
    )
    .ok()?;
    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    let (head, text) = response.split_once("\r\n\r\n")?;
    let status = head.split(' ').nth(1)?.parse().ok()?;
    Some(Page { status, head: head.to_owned(), text: text.to_owned() })
}

/// The status of a page, for a visitor who has this key.
pub(crate) fn page_status(address: &str, path: &str, key: &str) -> u16 {
    request(address, "GET", path, &format!("Cookie: baton-console={key}\r\n"), "").expect("a page").status
}

pub(crate) fn get(address: &str, path: &str) -> Page {
    request(address, "GET", path, "", "").expect("a page")
}

/// Submits a form as the console's own page does.
pub(crate) fn post(address: &str, path: &str, body: &str) -> Page {
    request(address, "POST", path, &format!("Origin: http://{address}\r\n"), body).expect("a response")
}

impl Page {
    /// The target of a redirect.
    #[track_caller]
    fn location(&self) -> &str {
        let location = self.head.lines().find_map(|line| line.strip_prefix("location: "));
        location.unwrap_or_else(|| panic!("no redirect: {}\n{}", self.head, self.text))
    }

    /// The markup of the form with this id.
    #[track_caller]
    fn form(&self, id: &str) -> &str {
        let form = self.text.split("<form").find(|form| form.contains(&format!("id=\"{id}\"")));
        form.and_then(|form| form.split("</form>").next())
            .unwrap_or_else(|| panic!("no form {id}: {}", self.text))
    }
}

const APPROVAL_SPEC: &str = "  steps:\n    - {name: ok, approval: {message: \"Go <on>?\"}}\n    - {name: a, needs: [ok], region: west, idempotent: true, command: 'true'}\n";

#[test]
fn a_question_is_found_and_answered_without_script() {
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = cluster.enable_console(1);
    let run = cluster.run_plan("shop", APPROVAL_SPEC);
    cluster.wait_for_step(&run, "ok", "awaiting_approval");
    cluster.wait_until("the first page to ask", || {
        request(&console, "GET", "/", "", "").is_some_and(|page| page.text.contains("Go &lt;on&gt;?"))
    });
    let path = format!("/runs/{run}");
    let page = get(&console, &path);
    assert!(page.text.contains(r#"value="approve""#) && page.text.contains("/console.js"), "{}", page.text);
    assert!(page.head.contains("default-src 'none'") && !page.text.contains("style=\""), "{}", page.head);

    let answer = "step=ok&choice=approve&reason=sure&operator=ana";
    // Another site cannot make a browser decide.
    let foreign =
        request(&console, "POST", &path, "Origin: http://evil.example\r\n", answer).expect("an answer");
    assert_eq!(foreign.status, 403);
    let nameless = post(&console, &path, "form=q-ok&step=ok&choice=approve&reason=%22sure%22");
    assert_eq!(nameless.status, 422);
    let form = nameless.form("q-ok");
    assert!(form.contains("enter your name") && form.contains(r#"value="&quot;sure&quot;""#), "{form}");
    assert!(form.contains(r#"value="approve" required checked"#), "{form}");
    assert_eq!(post(&console, &path, answer).status, 303);
    cluster.wait_for_run(&run, "succeeded");
    // The page follows the run a moment later.
    cluster.wait_until("the page to show the approval in place of its form", || {
        let page = get(&console, &path).text;
        page.contains("ana approved ok") && !page.contains(r#"id="q-ok""#)
    });
    // The form is gone, so the refusal of a late answer is at the top of the page.
    let late = post(&console, &path, "form=q-ok&step=ok&choice=decline&reason=too+risky&operator=ben").text;
    assert!(late.contains("The request failed") && late.contains("Your reason was: too risky"), "{late}");
    assert_eq!(get(&console, "/runs/nothing-9").status, 404);
    let report = get(&console, &format!("{path}/report.html"));
    assert!(report.head.contains("attachment") && report.text.contains("<h2>Decisions"), "{}", report.head);
    assert_eq!(get(&console, "/runs/nothing-9/report.html").status, 404);
}

#[test]
fn the_console_of_a_person_has_a_key_and_the_persons_role() {
    let cluster = Cluster::start_secured("", &[]);
    let run = cluster.run_plan("shop", APPROVAL_SPEC);
    cluster.invite("ana", &["--person", "ana", "--role", "viewer"]).success();
    let mut console = Command::new(env!("CARGO_BIN_EXE_baton"));
    console.arg("console").env("BATON_CERTS", cluster.certs_of("ana")).stdout(Stdio::piped());
    let mut console = console.spawn().expect("the console");
    let mut line = String::new();
    BufReader::new(console.stdout.take().expect("its output")).read_line(&mut line).expect("its address");
    let (address, key) = line.trim().trim_start_matches("http://").split_once("/?key=").expect("a key");
    assert_eq!(get(address, "/").status, 403);
    let entered = get(address, &format!("/?key={key}"));
    assert!(entered.status == 303 && entered.head.contains("SameSite=Strict"), "{}", entered.head);
    let own = format!("Origin: http://{address}\r\nCookie: baton-console={key}\r\n");
    let page = request(address, "GET", &format!("/runs/{run}"), &own, "").expect("a page");
    assert!(page.status == 200 && !page.text.contains("Your name"), "{}", page.text);
    let answer =
        request(address, "POST", &format!("/runs/{run}"), &own, "step=ok&choice=approve&role=operator")
            .expect("an answer");
    assert!(answer.status == 422 && answer.text.contains("needs the role"), "{}", answer.text);
    let paths = [&format!("/runs/{run}"), "/plans/shop", "/cluster", "/automation"];
    let has_form =
        |path| request(address, "GET", path, &own, "").expect("a page").text.contains(r#"method="post""#);
    assert_eq!(paths.map(has_form), [false; 4]);
    cluster.baton(&["access", "grant", "--person", "ana", "--role", "operator", "--plans", "sh*"]).success();
    cluster.wait_until("the forms of her plan", || paths.map(has_form) == [true, true, false, false]);
    send(console.id(), Signal::TERM);
    console.wait().expect("its end");
}

#[test]
fn the_list_shows_a_question_while_another_branch_continues() {
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = cluster.enable_console(1);
    let steps = "  steps:\n    - {name: go, approval: 'Go?'}\n    - {name: work, wait: 1h}\n";
    cluster.run_plan("shop", steps);
    cluster.wait_until("the question", || get(&console, "/runs").text.contains("needs a decision"));
}

#[test]
fn plans_regions_and_automation_have_pages_with_their_decisions() {
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = cluster.enable_console(1);
    let steps = "  params: {to: {type: region, default: west}}\n  objectives: {rto: 1h}\n  steps:\n    - {name: a, region: '${params.to}', idempotent: true, command: 'true'}\n";
    cluster.plan("shop", steps);
    let post = |path: &str, body: &str| post(&console, path, body);
    // The overview warns of a plan that is not known to work.
    cluster.wait_until("the risk", || get(&console, "/").text.contains("shop has never succeeded"));
    let page = get(&console, "/plans/shop").text;
    assert!(page.contains("${params.to}") && page.contains(r#"name="param.to" value="west""#), "{page}");

    assert!(page.contains(r#"action="/ready""#), "{page}");
    cluster.wait_until("the check", || get(&console, "/ready?plan=shop").text.contains("1 of 1 ready"));
    assert_eq!(get(&console, "/ready?plan=shoop").status, 404);
    let started = post("/plans/shop", "choice=drill&param.to=west&operator=ana");
    assert_eq!(started.location(), "/runs/shop-1");
    cluster.wait_for_run("shop-1", "succeeded");
    cluster.wait_until("the verdict", || get(&console, "/drills").text.contains("passed"));
    cluster.wait_until("no risk", || !get(&console, "/").text.contains("shop has never succeeded"));
    assert!(get(&console, "/plans/shop/forecast").text.contains("Median"));
    let slower = get(&console, "/plans/shop?step.a=2x").text;
    assert!(slower.contains("With your changes") && slower.contains(r#"value="2x" selected"#), "{slower}");

    let trigger = "apiVersion: baton/v1\nkind: Trigger\nmetadata: {name: down}\nspec: {when: {signal: {alertname: down}}, then: {plan: shop, start: run}}\n";
    cluster.register("trigger", "down", trigger);
    cluster.baton(&["signal", "send", "down"]).success();
    cluster.wait_until("the end of the automatic run", || {
        get(&console, "/automation").text.contains("succeeded: 1")
    });

    assert!(post("/cluster", "region=west&choice=lost&reason=fire").text.contains("enter your name"));
    let lost = post("/cluster", "region=west&choice=lost&reason=fire&operator=ana");
    assert!(lost.location().starts_with("/cluster?at="));
    cluster.wait_until("the loss", || get(&console, "/cluster").text.contains("Declared lost by ana"));
    post("/automation", "choice=off&reason=holiday&operator=ana");
    cluster.wait_until("the switch", || get(&console, "/automation").text.contains("by ana: holiday"));
}

#[test]
fn past_runs_are_listed_found_and_started_again() {
    let mut cluster = Cluster::start(&[], "");
    let console = cluster.enable_console(1);
    let steps =
        "  params: {ticket: {type: string, default: none}}\n  steps:\n    - {name: settle, wait: 1ms}\n";
    cluster.plan("shop", steps);
    post(&console, "/plans/shop", "choice=ungraceful&param.ticket=INC+%3C7%3E&operator=ana");
    // A drill is refused while a real run of its plan is under way.
    cluster.wait_for_run("shop-1", "succeeded");
    post(&console, "/plans/shop", "choice=drill&operator=ana");
    let waiting = cluster.run_plan("mail", APPROVAL_SPEC);
    cluster.wait_for_run("shop-2", "succeeded");
    cluster.wait_for_step(&waiting, "ok", "awaiting_approval");

    for (query, expected) in [
        ("", vec!["mail-1", "shop-2", "shop-1"]),
        ("plan=shop&days=1", vec!["shop-2", "shop-1"]),
        ("status=succeeded&kind=real", vec!["shop-1"]),
        ("status=needs-decision", vec!["mail-1"]),
        ("q=OP-2", vec!["shop-2"]),
        ("after=shop-2", vec!["shop-1"]),
    ] {
        cluster.wait_until(&format!("{expected:?} for `{query}`"), || {
            let page = get(&console, &format!("/runs?{query}")).text;
            let links = page.split("class=\"run-link\" href=\"/runs/").skip(1);
            links.filter_map(|link| link.split('"').next()).eq(expected.iter().copied())
        });
    }
    assert_eq!(get(&console, "/runs?days=many").status, 400);

    let found = get(&console, "/search?q=shop").text;
    assert!(found.contains(r#"href="/plans/shop""#) && found.contains(r#"href="/runs/shop-1""#), "{found}");
    assert!(get(&console, "/search?q=ok").text.contains(r#"href="/runs/mail-1/steps/ok""#));
    // A single result is opened directly.
    assert_eq!(get(&console, "/search?q=settle&run=shop-1").location(), "/runs/shop-1/steps/settle");

    let again = "/plans/shop?from=shop-1";
    assert!(get(&console, "/runs/shop-1").text.contains(again));
    let page = get(&console, again);
    let form = page.form("start-form");
    assert!(form.contains(r#"name="param.ticket" value="INC &lt;7&gt;""#), "{form}");
    assert!(form.contains(r#"value="ungraceful" required checked"#), "{form}");
    assert_eq!(get(&console, "/plans/mail?from=shop-1").status, 400);
}

#[test]
fn isolating_a_region_that_answers_needs_its_name() {
    let mut cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], "");
    let console = cluster.enable_console(1);
    let steps = "  steps:
    - {name: ok, approval: {message: Go?}}
    - {name: off, needs: [ok], region: west, modes: [ungraceful], isolates: east, idempotent: true, command: 'true', probe: {command: 'true'}}
";
    let run = &cluster.run_with(&cluster.plan("shop", steps), &["--mode", "graceful"]);
    cluster.wait_for_step(run, "ok", "awaiting_approval");
    let path = format!("/runs/{run}");
    let escalate = "form=course-form&choice=escalate&operator=ana";
    for answer in [escalate, &format!("{escalate}&confirm.east=west")] {
        let held = post(&console, &path, answer);
        assert!(held.form("course-form").contains("Type east to continue"), "{}", held.text);
    }
    assert_eq!(cluster.show(run)["mode"], "graceful");
    assert_eq!(post(&console, &path, &format!("{escalate}&confirm.east=east")).status, 303);
    assert_eq!(cluster.show(run)["mode"], "ungraceful");

    let garbled = post(&console, &path, "form=q-ok&step=ok&question=abc&choice=approve&operator=ana");
    assert_eq!(garbled.status, 422);
    let outdated = post(&console, &path, "form=q-ok&step=ok&question=1&choice=approve&operator=ana");
    assert!(outdated.text.contains("question 1 is out of date"), "{}", outdated.text);
    let shown = cluster.show(run);
    let printed = shown["steps"][0]["doubt"]["choices"][0]["command"].as_str().expect("a command");
    assert!(printed.contains(" --question "), "{printed}");
    cluster.baton(&printed.split(' ').skip(1).collect::<Vec<_>>()).success();
    cluster.wait_for_step(run, "ok", "succeeded");
}

#[test]
fn a_gate_asks_with_its_description_and_its_values() {
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = cluster.enable_console(1);
    let spec = "  objectives: {rpo: 30s}
  steps:
    - {name: lag, region: west, idempotent: true, command: 'echo seconds=160 >> $BATON_OUTPUT'}
    - {name: loss, needs: [lag], description: Accept <it>., gate: double(steps.lag.outputs.seconds) <= objectives.rpo}
";
    let run = cluster.run_plan("shop", spec);
    cluster.wait_for_step(&run, "loss", "awaiting_approval");
    let question = "Accept <it>. The gate does not hold: the value of seconds that step lag printed is 160 (2m40s); \
                    the objective is 30s";
    assert_eq!(cluster.step(&run, "loss")["approval"]["message"], question);
    let escaped = question.replace("<it>", "&lt;it&gt;");
    for (path, text) in [(format!("/runs/{run}"), &*escaped), (format!("/api/v1/runs/{run}"), question)] {
        cluster.wait_until(&path, || {
            request(&console, "GET", &path, "", "").is_some_and(|page| page.text.contains(text))
        });
    }
    cluster.baton(&["run", "override", &run, "loss", "--reason", "accepted"]).success();
    cluster
        .wait_until("the loss", || get(&console, &format!("/runs/{run}")).text.contains("up to 2 min 40 s"));
}

#[test]
fn pages_beyond_the_open_streams_are_told_to_ask_again() {
    let mut cluster = Cluster::start(&[], "");
    let console = cluster.enable_console(1);
    cluster.wait_until_ready();
    let open = || {
        let mut stream = TcpStream::connect(&console).expect("a connection");
        write!(stream, "GET /live HTTP/1.1\r\nHost: {console}\r\n\r\n").expect("a request");
        let mut lines = BufReader::new(stream).lines();
        assert!(lines.any(|line| line.expect("a header") == "x-accel-buffering: no"));
        lines
    };
    let streams = Vec::from_iter(std::iter::repeat_with(open).take(160));
    let answer = String::from_iter(open().map_while(Result::ok));
    assert!(answer.contains("No open questions") && answer.contains("event: poll"), "{answer}");
    drop(streams);
}
