//! The console of coordinators with certificates, on a phone.

use std::process::Command;

use serde_json::json;

use crate::browser::READABILITY_CHECK;
use crate::support::Cluster;
use crate::support::chromium::Chromium;
use crate::support::oidc_provider::OidcProvider;

const APPROVAL: &str = "  steps: [{name: ok, approval: {message: Go on?}}]\n";

fn open_phone() -> Option<Chromium> {
    let mut phone = Chromium::open()?;
    phone.call("Security.setIgnoreCertificateErrors", &json!({"ignore": true}));
    phone.emulate(390, "light");
    Some(phone)
}

/// A cluster whose coordinators serve consoles on one host, and their URLs.
fn start_cluster() -> (Cluster, [String; 3]) {
    let mut cluster = Cluster::start(&[], "");
    cluster.make_certificates();
    let consoles = cluster.free_addresses::<3>();
    for (id, address) in (1..).zip(&consoles) {
        cluster.secure_server(id, &["--console", address]);
    }
    cluster.act_as("admin");
    cluster.wait_until_ready();
    (cluster, consoles.map(|address| format!("https://{address}")))
}

/// The console to which a link leads. On a busy machine, the leader can change at any time.
#[track_caller]
fn console_of(link: &str, consoles: &[String]) -> (u64, String) {
    (1..).zip(consoles.to_vec()).find(|(_, console)| link.starts_with(&format!("{console}/"))).expect(link)
}

fn create_link(cluster: &Cluster) -> String {
    cluster.baton(&["console", "--link"]).success().stdout.trim().to_owned()
}

fn wait_for_visitor(phone: &mut Chromium, name: &str) {
    phone.wait_until(&format!("document.querySelector('#visitor bdi').textContent === {name:?}"));
    phone.wait_until("document.querySelector('#connection').textContent === 'live'");
}

fn log_in_at_provider(phone: &mut Chromium, page: &str, name: &str) {
    // A live page without its cookie would go to another console.
    phone.navigate("about:blank");
    phone.call("Network.clearBrowserCookies", &json!({}));
    phone.navigate(page);
    assert_eq!(phone.evaluate(READABILITY_CHECK), json!([]));
    phone.click("#login a", "single sign-on");
    phone.wait_for_text("Sign-in");
    for field in ["[name=login]", "[name=password]"] {
        phone.click(field, "");
        phone.type_text(name);
    }
    phone.press("Enter");
    phone.wait_for_text("Continue");
    phone.click("button", "Continue");
    wait_for_visitor(phone, name);
}

fn approve(phone: &mut Chromium) {
    phone.click(".choice", "Approve");
    phone.click(".question button", "Approve");
}

/// Sends a form that the page does not offer.
#[track_caller]
fn assert_refused(phone: &mut Chromium, form: &str, why: &str) {
    let request = format!("fetch('', {{method: 'POST', body: new URLSearchParams({form:?})}})");
    let page = phone.evaluate(&format!("{request}.then((response) => response.text())"));
    assert!(page.to_string().contains(why), "{page}");
}

#[test]
fn a_person_follows_a_notification_logs_in_and_answers() {
    let Some(mut phone) = open_phone() else { return };
    let (mut cluster, consoles) = start_cluster();
    cluster.add_agent("w1", "west", 4);
    cluster.invite_agent("w1", "west");
    let command = ["sh", "-c", "echo \"$0\" >> \"$1\"", "${params.link}", &cluster.file("told")];
    let spec = json!({"on": ["needs_person"], "command": command});
    let file = format!(
        "apiVersion: baton/v1\nkind: Notification\nmetadata: {{name: oncall, owner: sre}}\nspec: {spec}\n"
    );
    cluster.register("notification", "oncall", &file);
    let run = cluster.run_plan("shop", APPROVAL);
    let link = cluster.wait_for("a message", || cluster.witness("told").pop());
    let (_, console) = console_of(&link, &consoles);
    assert_eq!(link, format!("{console}/runs/{run}"));
    let Some(provider) = OidcProvider::start(&format!("{console}/login/callback")) else { return };
    cluster.baton(&["access", "provider", "--issuer", &provider.issuer, "--client", "baton"]).success();
    for (group, role) in [("team-ana", "operator"), ("team-eve", "operator"), ("team-vic", "viewer")] {
        cluster.baton(&["access", "grant", "--group", group, "--role", role]).success();
    }

    log_in_at_provider(&mut phone, &link, "vic");
    phone.wait_for_text("Go on?");
    assert_eq!(phone.evaluate("document.querySelectorAll('form.decision').length"), 0);
    assert_refused(&mut phone, "choice=approve&step=ok", "needs the role");
    assert_refused(&mut phone, "note=hello", "needs the role");

    log_in_at_provider(&mut phone, &link, "eve");
    cluster.baton(&["cert", "revoke", "person/eve"]).success();
    phone.wait_until("document.readyState === 'complete' && !document.body.dataset.live");
    phone.wait_for_text("was revoked");
    assert_refused(&mut phone, "choice=approve&step=ok", "was revoked");

    log_in_at_provider(&mut phone, &link, "ana");
    assert_eq!(phone.evaluate(READABILITY_CHECK), json!([]));
    approve(&mut phone);
    phone.wait_for_text("ana (operator) approved ok");
    cluster.wait_for_run(&run, "succeeded");
    let audit = cluster.json(&["audit", "list"]);
    for (who, what) in [("ana", "approve"), ("vic", "was refused")] {
        let mut records = audit["records"].as_array().unwrap().iter();
        assert!(records.any(|record| record["who"] == who && record["what"] == what), "{audit}");
    }

    drop(provider);
    phone.navigate(&format!("{console}/login/start"));
    phone.wait_for_text("No access");
    phone.navigate(&create_link(&cluster));
    phone.click("#login button", "Log in");
    wait_for_visitor(&mut phone, "admin");
}

#[test]
fn a_link_works_once_and_its_login_survives_its_coordinator() {
    let Some(mut phone) = open_phone() else { return };
    let (mut cluster, consoles) = start_cluster();
    let run = cluster.run_plan("shop", APPROVAL);
    let link = create_link(&cluster);
    let (coordinator, console) = console_of(&link, &consoles);
    phone.navigate(&link);
    phone.click("#login button", "Log in");
    wait_for_visitor(&mut phone, "admin");
    // A page names only the consoles that its own console knew when the page was loaded.
    cluster.wait_until("a page that names all consoles", || {
        phone.navigate(&format!("{console}/runs/{run}"));
        phone.evaluate("document.body.dataset.peers.split(' ').length") == consoles.len()
    });
    wait_for_visitor(&mut phone, "admin");

    cluster.kill_server(coordinator);
    phone.wait_until(&format!("location.origin !== {console:?}"));
    wait_for_visitor(&mut phone, "admin");
    phone.wait_until("document.querySelector('.question fieldset:enabled') !== null");
    approve(&mut phone);
    phone.wait_until("location.search.startsWith('?at=') && document.readyState === 'complete'");
    cluster.wait_for_run(&run, "succeeded");

    phone.click("#visitor button", "Log out");
    phone.wait_for_text("baton console --link");
    let other = phone.evaluate("location.origin").as_str().unwrap().to_owned();
    phone.navigate(&link.replace(&console, &other));
    phone.click("#login button", "Log in");
    phone.wait_for_text("was used already");
    phone.navigate(&format!("{other}/runs/{run}"));
    phone.wait_for_text("baton console --link");
    phone.assert_no_errors();
}

#[test]
fn a_cookie_is_protected_and_counts_only_for_the_consoles_own_pages() {
    let (cluster, consoles) = start_cluster();
    let run = cluster.run_plan("shop", APPROVAL);
    let link = create_link(&cluster);
    let (_, console) = console_of(&link, &consoles);
    let (jar, root) = (cluster.file("cookies"), cluster.file("certs/admin/ca.pem"));
    let curl = |arguments: &[&str], expected: &str| {
        let flags = ["-si", "--noproxy", "*", "--cacert", &root, "-b", &jar, "-c", &jar];
        let output = Command::new("curl").args(flags).args(arguments).output().expect("curl");
        let response = String::from_utf8_lossy(&output.stdout);
        assert!(response.contains(expected), "{arguments:?}: {response}");
    };
    let (page, own) = (format!("{console}/runs/{run}"), format!("Origin: {console}"));
    for path in ["/", "/live", "/api/v1/runs", "/login/callback?code=a&state=b"] {
        curl(&[&format!("{console}{path}")], "403 Forbidden");
    }
    curl(&[&link, "-d", "", "-H", &own], "HttpOnly; SameSite=Lax; Secure");
    curl(&[&format!("{console}/api/v1/runs")], "404 Not Found");
    for (origin, status) in [
        ("Origin: https://other.example", "403 Forbidden"),
        ("Origin:", "403 Forbidden"),
        (&own, "303 See Other"),
    ] {
        curl(&[&page, "-d", "choice=approve&step=ok", "-H", origin], status);
    }
}
