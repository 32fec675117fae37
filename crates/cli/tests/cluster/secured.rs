//! Clusters with certificates: everybody proves who they are, and does what their role says.

use std::path::Path;
use std::time::Duration;

use baton_client::{AccessChange, Client, Origin};

use crate::support::marks::{assert_contains, once, statuses};
use crate::support::provider::Provider;
use crate::support::{Cluster, CommandOutput, SHORT_LEASES, run_baton};

fn start_secured_cluster(agents: &[(&str, &str)]) -> Cluster {
    let mut cluster = Cluster::start_secured(SHORT_LEASES, &[]);
    for (name, region) in agents {
        cluster.add_agent(name, region, 4);
        cluster.invite_agent(name, region);
    }
    cluster.wait_until_ready();
    cluster
}

/// The exported audit, once it has all of these texts. A refusal is recorded after it was answered.
#[track_caller]
fn wait_for_audit(cluster: &Cluster, texts: &[&str]) -> String {
    cluster.wait_for(&format!("{texts:?} in the audit"), || {
        let exported = cluster.baton(&["audit", "export"]).success().stdout;
        texts.iter().all(|text| exported.contains(*text)).then_some(exported)
    })
}

#[test]
fn a_cluster_gets_certificates_during_a_run() {
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let (mark, held) = (cluster.mark("moved"), cluster.blocking_command("go"));
    let steps = [
        once("first", "", "west", &format!("{mark}; {held}")),
        once("second", "first", "west", &mark),
        once("third", "second", "west", &mark),
    ];
    let run = cluster.run_plan("move", &format!("  steps:\n{}", steps.concat()));
    cluster.wait_for_witness("moved");
    cluster.make_certificates();
    for id in 1..=3 {
        cluster.secure_server(id, &["--plain", "accept"]);
        // Commands, agents and members without certificates are served all the while.
        cluster.wait_until_caught_up(id);
    }
    cluster.act_as("admin");
    cluster.invite_agent("w1", "west");
    cluster.wait_until_ready();
    (1..=3).for_each(|id| {
        cluster.secure_server(id, &[]);
        cluster.wait_until_caught_up(id);
    });
    cluster.release("go");
    let ended = cluster.wait_for_run(&run, "succeeded");
    assert_eq!(statuses(&ended), ["first succeeded", "second succeeded", "third succeeded"]);
    assert_eq!(cluster.marks("moved"), ["do first", "do second", "do third"]);
    cluster.act_as("");
    let refused = cluster.baton(&["run", "list", "--timeout", "1s"]);
    assert!(refused.code != 0 && refused.stdout.is_empty(), "{refused:?}");
}

#[test]
fn roles_are_enforced_and_the_verified_name_is_recorded() {
    let mut cluster = start_secured_cluster(&[("w1", "west")]);
    let plan = cluster.plan(
        "shop-move",
        "  steps:\n    - {name: ok, approval: {message: go?, roles: [dba]}}\n    - {name: a, needs: [ok], region: west, idempotent: true, command: 'true'}\n",
    );
    assert!(cluster.invite("ana", &["--person", "ana"]).success().stdout.contains("you are person/ana"));
    cluster.invite("dan", &["--person", "dan", "--role", "dba"]).success();
    cluster.invite("ci", &["--program", "ci", "--role", "operator"]).success();

    cluster
        .plan("checked", "  params: {host: {type: string, default: db}}\n  steps: [{name: a, noop: {}}]\n");
    // A follower refuses reads by the roles that it knows.
    (1..=3).for_each(|id| cluster.wait_until_caught_up(id));
    cluster.act_as("dan");
    cluster.baton(&["ready", "checked"]).success();
    cluster.baton(&["ready", "checked", "--param", "host=other"]).fails_with(7, "needs the role `operator`");
    cluster.act_as("ci");
    cluster.baton(&["ready", "checked", "--param", "host=other"]).success();
    cluster.act_as("admin");

    cluster.act_as("ana");
    cluster.baton(&["run", "start", &plan]).fails_with(7, "baton access grant --person ana --role operator");
    cluster.act_as("admin");
    let grant = ["access", "grant", "--person", "ana", "--role", "operator", "--plans", "shop-*"];
    cluster.baton(&grant).success();
    cluster.plan("other", "  steps: [{name: a, wait: 1s}]\n");

    cluster.act_as("ana");
    cluster.baton(&["run", "start", "other"]).with_code(7);
    let run = cluster.run(&plan);
    cluster.wait_for_step(&run, "ok", "awaiting_approval");
    // Nobody has a role because they say so.
    cluster.baton(&["run", "approve", &run, "ok", "--role", "dba"]).with_code(7);
    cluster.act_as("ci");
    let refused = cluster.baton(&["run", "approve", &run, "ok", "--role", "dba"]).with_code(7);
    assert!(refused.stderr.contains("only a person can approve"), "{refused:?}");
    cluster.act_as("dan");
    cluster.baton(&["run", "cancel", &run]).with_code(7);
    cluster.baton(&["run", "approve", &run, "ok", "--operator", "kim"]).success();

    cluster.act_as("admin");
    cluster.wait_for_run(&run, "succeeded");
    let events = cluster.baton(&["run", "events", &run]).success().stdout;
    assert!(events.contains("dan (dba) approved ok") && !events.contains("kim"), "{events}");
    assert!(events.contains("ana started the run"), "{events}");

    let exported = wait_for_audit(&cluster, &["Operator/StartRun other"]);
    assert!(exported.contains(r#""who":"dan","roles":["dba"],"what":"approve""#), "{exported}");
    // Without a role at all, and without one for the plan.
    let refusals =
        exported.lines().filter(|line| line.contains(r#""who":"ana""#) && line.contains("was refused"));
    let refusals: Vec<_> = refusals.filter(|line| line.contains("Operator/StartRun")).collect();
    assert!(refusals.len() == 2 && refusals[1].contains("Operator/StartRun other"), "{exported}");
    assert!(exported.contains(r#""what":"accept invitation","about":"person/dan""#), "{exported}");

    let access = |cluster: &Cluster| cluster.baton(&["access", "list"]).success().stdout;
    assert!(access(&cluster).contains("by certificate"), "{}", access(&cluster));
    let refused = cluster.baton(&["access", "revoke", "--person", "admin", "--role", "admin"]).with_code(7);
    assert!(refused.stderr.contains("baton cert revoke person/admin"), "{refused:?}");
    cluster.act_as("ana");
    let own = access(&cluster);
    assert!(own.contains("shop-*") && !own.contains("dba") && !own.contains("admin"), "{own}");
    cluster.act_as("admin");
    let verify = |text: String| cluster.baton(&["audit", "verify", &cluster.write("audit", &text)]);
    verify(exported.clone()).success();
    verify(exported.replace("\"dan\"", "\"kim\"")).fails_with(1, "was changed");
    let without_one: String =
        exported.lines().filter(|line| !line.contains("dan")).map(|line| format!("{line}\n")).collect();
    verify(without_one).fails_with(1, "follows record");

    cluster.baton(&["cert", "revoke", "person/ana"]).success();
    cluster.act_as("ana");
    cluster.baton(&["run", "list"]).fails_with(7, "was revoked");
}

/// The kind, name and spec of files that the author of `shop-*` may register with `TEAM` as `shop`, and the role that is
/// missing with `pay`.
const FILES_OF_TEAMS: [(&str, &str, &str, &str); 15] = [
    ("Plan", "TEAM-b", "steps: [NOOP]", "author"),
    ("Plan", "shop-b", "steps: [{name: c, plan: TEAM-a}]", "operator"),
    ("Plan", "shop-b", "steps: [{name: c, plan: TEAM-a, inMode: {graceful: {noop: {}}}}]", "operator"),
    ("Plan", "shop-b", "steps: [NOOP], finally: [{name: c, plan: TEAM-a}]", "operator"),
    ("Plan", "shop-b", "data: [TEAM-ledger], steps: [NOOP]", "author"),
    ("Service", "TEAM-web", "regions: [east, west], active: [east]", "author"),
    ("Service", "TEAM-new", "regions: [east, west], active: [east]", "author"),
    (
        "Service",
        "shop-db",
        "regions: [east, west], active: [east], limits: {atMost: 1}, data: [TEAM-ledger]",
        "author",
    ),
    ("Plan", "shop-b", "steps: [{WORK, activates: TEAM-web}]", "author"),
    ("Plan", "shop-b", "steps: [NOOP], finally: [{WORK, activates: TEAM-web}]", "author"),
    ("Trigger", "shop-new", "when: {signal: {alertname: X}}, then: {plan: TEAM-a}", "author"),
    ("Trigger", "TEAM-new", "when: {signal: {alertname: X}}, then: {plan: shop-a}", "author"),
    ("Trigger", "lost-TEAM", "when: {signal: {alertname: X}}, then: {plan: shop-a}", "author"),
    ("Drill", "weekly", "plan: TEAM-a", "author"),
    ("Notification", "page", "on: [failed], plans: [TEAM-*], command: [page]", "author"),
];

/// Commands that the author of `pay-*` may give, and the role that the author of `shop-*` lacks for each.
const COMMANDS_OF_PAY: [(&str, &str); 9] = [
    ("run start pay-end", "operator"),
    ("run approve pay-end-1 c/ok", "operator"),
    ("run cancel finally:pay-end-1", "operator"),
    ("signal send Lost --label team=pay", "operator"),
    ("trigger disable lost-pay", "operator"),
    ("trigger delete lost-pay", "author"),
    ("service set pay-web west inactive --reason checked", "operator"),
    ("service delete pay-web", "author"),
    ("plan delete pay-end", "author"),
];

fn register(cluster: &Cluster, team: &str, kind: &str, name: &str, spec: &str) -> CommandOutput {
    let text =
        format!("{{apiVersion: baton/v1, kind: {kind}, metadata: {{name: {name}}}, spec: {{{spec}}}}}")
            .replace("NOOP", "{name: a, noop: {}}")
            .replace("WORK", "name: w, region: west, idempotent: true, command: x")
            .replace("TEAM", team);
    cluster.baton(&[&kind.to_lowercase(), "register", &cluster.write("file.yaml", &text)])
}

#[test]
fn a_role_for_some_plans_holds_on_every_path() {
    let mut cluster = start_secured_cluster(&[]);
    for team in ["shop", "pay"] {
        for (kind, name, spec) in [
            ("Plan", "TEAM-a", "steps: [NOOP]"),
            ("Plan", "TEAM-ask", "steps: [{name: ok, approval: {message: go}}]"),
            ("Plan", "TEAM-end", "steps: [{name: c, plan: TEAM-ask}], finally: [{name: z, wait: 1h}]"),
            ("Service", "TEAM-web", "regions: [east, west], active: [east]"),
            ("Trigger", "lost-TEAM", "when: {matchers: [team=~TEAM.*]}, then: {plan: TEAM-ask}"),
        ] {
            register(&cluster, team, kind, name, spec).success();
        }
        cluster
            .invite(team, &["--person", team, "--role", "author", "--plans", &format!("{team}-*")])
            .success();
    }
    let granted = cluster.baton(&["access", "grant", "--person", "shop", "--role", "operater"]).success();
    assert_contains(&granted.stderr, &["`operater` is none of"]);
    (1..=3).for_each(|id| cluster.wait_until_caught_up(id));
    cluster.act_as("shop");
    for (kind, name, spec, role) in FILES_OF_TEAMS {
        register(&cluster, "pay", kind, name, spec).fails_with(7, &format!("needs the role `{role}`"));
        register(&cluster, "shop", kind, name, spec).success();
    }
    // These concern all teams.
    let off = "{WORK, probe: {command: x}, isolates: {region: east, scope: machines}}";
    for (kind, spec) in [
        ("Plan", format!("steps: [{off}]")),
        ("Plan", format!("steps: [NOOP], finally: [{off}]")),
        ("Notification", "on: [failed], command: [page]".to_owned()),
    ] {
        register(&cluster, "shop", kind, "shop-off", &spec).fails_with(7, "needs the role `author`");
    }
    cluster.baton(&["run", "cancel", "shop-a-9"]).fails_with(4, "there is no run");
    cluster.baton(&["service", "set", "shop-web", "west", "active", "--reason", "moved"]).success();
    let deleted = cluster.baton(&["service", "delete", "shop-web"]).success();
    assert_contains(&deleted.stdout, &["registered again: shop-b", "it was active in west"]);
    for (command, role) in COMMANDS_OF_PAY {
        let words = Vec::from_iter(command.split(' '));
        cluster.act_as("shop");
        cluster.baton(&words).fails_with(7, &format!("needs the role `{role}`"));
        cluster.act_as("pay");
        cluster.baton(&words).success();
    }

    for team in ["shop", "pay", "shop", "pay"] {
        cluster.act_as(team);
        let started = cluster.json(&["run", "start", &format!("{team}-a"), "--request-id", "incident-7"]);
        assert_eq!(started["run"], format!("{team}-a-1"));
    }
}

#[test]
fn an_alert_starts_only_the_plans_of_its_sender_at_whichever_coordinator_it_arrives() {
    let cluster = start_secured_cluster(&[("w1", "west")]);
    for team in ["shop", "pay"] {
        cluster.plan(team, "  steps:\n    - {name: a, region: west, idempotent: true, noop: {}}\n");
        let spec = format!("{{when: {{signal: {{alertname: Down}}}}, then: {{plan: {team}, start: run}}}}");
        let text = format!("apiVersion: baton/v1\nkind: Trigger\nmetadata: {{name: {team}}}\nspec: {spec}\n");
        cluster.register("trigger", &format!("{team}.trigger"), &text);
        cluster.invite(team, &["--program", team]).success();
        let grant = ["access", "grant", "--program", team, "--role", "operator", "--plans", team];
        cluster.baton(&grant).success();
    }
    let alert = r#"{"version": "4", "alerts": [{"status": "firing", "labels": {"alertname": "Down"}, "startsAt": "2026-01-01T10:00:00Z"}]}"#;
    let send_to_all = |team: &str| {
        for id in 1..=3 {
            let address = cluster.address(id);
            cluster.wait_until_caught_up(id);
            let mut curl = std::process::Command::new("curl");
            curl.current_dir(cluster.certs_of(team));
            curl.args(["--fail-with-body", "--retry", "20", "--noproxy", "*"]);
            curl.args(["--cacert", "ca.pem", "--cert", "cert.pem", "--key", "key.pem"]);
            let sent =
                curl.args(["--data", alert, &format!("https://{address}/signals/alertmanager")]).output();
            let sent = sent.expect("curl is installed");
            assert!(sent.status.success(), "{sent:?}");
        }
    };
    send_to_all("shop");
    cluster.wait_for_run("shop-1", "succeeded");
    cluster.baton(&["run", "show", "pay-1"]).with_code(4);
    send_to_all("pay");
    cluster.wait_for_run("pay-1", "succeeded");
    cluster.baton(&["run", "show", "shop-2"]).with_code(4);
}

#[test]
fn a_secured_cluster_survives_its_leader_and_refuses_false_agents() {
    let mut cluster = start_secured_cluster(&[("w1", "west"), ("w2", "west")]);
    let fields = format!("idempotent: false, command: '{}'", cluster.mark("moved"));
    let plan = cluster.plan("move", &format!("  steps: [{{name: a, region: west, {fields}}}]\n"));
    let ana = cluster.invitation(&["--person", "ana"]);
    cluster.kill_server(cluster.leader());
    // Whoever logs in during the election waits for its end.
    cluster.log_in("ana", &ana).success();
    let run = cluster.run(&plan);
    cluster.wait_for_run(&run, "succeeded");
    assert_eq!(cluster.marks("moved"), ["do a"]);

    cluster.baton(&["cert", "revoke", "agent/west/w1"]).success();
    let agents = |cluster: &Cluster| cluster.baton(&["agent", "list"]).success().stdout;
    cluster.wait_until("the revoked agent to be unreachable", || {
        agents(&cluster).lines().any(|line| line.starts_with("w1") && line.contains("unreachable"))
    });
    cluster.wait_until("the agent to hear why", || cluster.log("agent-w1").contains("was revoked"));
    // Another invitation lets it in again.
    cluster.invite_agent("w1", "west");
    cluster.wait_until_ready();
}

/// Lets people log in at the provider, and returns the invitation for that.
fn use_provider(cluster: &Cluster, provider: &Provider) -> String {
    let set = ["access", "provider", "--issuer", &provider.issuer, "--client", "baton"];
    let told = cluster.baton(&set).success().stdout;
    told.trim().strip_prefix("baton login ").expect("a command").to_owned()
}

#[test]
fn people_log_in_at_the_provider_and_stay_while_it_is_gone() {
    let mut cluster = start_secured_cluster(&[]);
    let provider =
        Provider::start(r#""sub": "1", "email": "ana@example.com", "groups": ["/sre", "baton:admins"]"#);
    let word = use_provider(&cluster, &provider);
    cluster.baton(&["access", "grant", "--group", "sre", "--role", "viewer"]).success();
    // A follower refuses reads by the roles that it knows.
    (1..=3).for_each(|id| cluster.wait_until_caught_up(id));

    cluster.act_as("ana");
    let certs = cluster.certs_of("ana");
    let output = run_baton(&["login", &word, "--certs", &certs], &[]).success();
    assert!(output.stderr.contains("/go and type WXYZ"), "{output:?}");
    assert!(output.stdout.contains("you are person/ana@example.com until"), "{output:?}");
    cluster.baton(&["run", "list"]).success();
    // The provider's group of that name makes nobody an administrator.
    cluster.baton(&["audit", "list"]).with_code(7);

    let renewed = run_baton(&["cert", "renew", &certs], &[]);
    assert!(renewed.stderr.contains("log in again"), "{renewed:?}");
    run_baton(&["login", "--certs", &certs], &[]).success();
    provider.stop();
    run_baton(&["cert", "renew", &certs], &[]).success();
    cluster.baton(&["run", "list"]).success();
    run_baton(&["login", "--certs", &certs], &[]).with_code(7);
}

#[test]
fn people_and_coordinators_reach_the_provider_through_a_proxy() {
    let mut cluster = start_secured_cluster(&[]);
    let (provider, proxy) =
        Provider::start_behind_proxy(r#""sub": "1", "email": "ana@example.com""#, &cluster.path(""));
    let (url, authority) = (format!("http://a:b@{}", proxy.address), cluster.file("provider.pem"));
    let variables = [("BATON_PROXY", url.as_str()), ("SSL_CERT_FILE", &authority)];
    for id in 1..=3 {
        let mut env = std::process::Command::new("env");
        env.envs(variables);
        cluster.stop_server(id);
        cluster.start_server_via(id, env);
    }
    cluster.wait_until_ready();
    let (servers, admin) = (cluster.servers(), cluster.certs_of("admin"));
    let set = [
        "access",
        "provider",
        "--issuer",
        &provider.issuer,
        "--client",
        "baton",
        "--servers",
        &servers,
        "--certs",
        &admin,
    ];
    let told = run_baton(&set, &variables).success().stdout;
    let login = ["login", told.split_whitespace().last().unwrap(), "--certs", &cluster.certs_of("ana")];
    let refused = run_baton(&login, &[("BATON_PROXY", &proxy.address)]);
    assert!(refused.stderr.contains("proxy authorization required"), "{refused:?}");
    let output = run_baton(&login, &variables).success();
    assert!(output.stdout.contains("you are person/ana@example.com"), "{output:?}");
}

#[test]
fn a_person_is_identified_by_account_not_by_the_name_from_the_provider() {
    let mut cluster = start_secured_cluster(&[]);
    let provider = Provider::start(r#""sub": "b-1", "preferred_username": "ben""#);
    let word = use_provider(&cluster, &provider);
    cluster.baton(&["access", "grant", "--person", "ben", "--role", "operator"]).success();
    let login = |name: &str| cluster.log_in(name, &word);
    assert!(login("ben").success().stdout.contains("you are person/ben "));

    provider.set_claims(r#""sub": "-k'2", "preferred_username": "ben""#);
    let refused = login("kim").with_code(7);
    let next = r"baton access account --id='-k'\''2' --person NAME";
    assert_contains(&refused.stderr, &["somebody else with the name ben", next]);
    let refusal = r#""who":"account -k'2","roles":[],"what":"was refused","about":"login as person/ben""#;
    wait_for_audit(&cluster, &[refusal]);
    cluster.baton(&["access", "account", "--id=-k'2", "--person", "kim"]).success();
    assert!(login("kim").success().stdout.contains("you are person/kim "));

    provider.set_claims(r#""sub": "b-1", "preferred_username": "kim""#);
    // He has another name at the provider now.
    assert!(login("ben").success().stdout.contains("you are person/ben "));
    cluster.act_as("kim");
    cluster.baton(&["run", "list"]).fails_with(7, "person/kim needs the role");
    cluster.act_as("ben");
    cluster.baton(&["run", "list"]).success();
}

#[test]
fn each_login_is_audited_and_works_without_a_leader() {
    let mut cluster = start_secured_cluster(&[]);
    let provider = Provider::start(r#""sub": "1", "preferred_username": "ana""#);
    let word = use_provider(&cluster, &provider);
    cluster.log_in("ana", &word).success();
    let certs = cluster.certs_of("ana");
    let log_in_at = |cluster: &Cluster, id| {
        run_baton(&["login", "--certs", &certs, "--servers", cluster.address(id)], &[])
    };
    for id in 1..=3 {
        cluster.wait_until_caught_up(id);
        log_in_at(&cluster, id).success();
    }
    assert_eq!(wait_for_audit(&cluster, &[]).matches(r#""who":"ana","roles":[],"what":"log in""#).count(), 3);
    let leader = cluster.leader();
    cluster.kill_server(leader);
    cluster.kill_server(leader % 3 + 1);
    log_in_at(&cluster, (leader + 1) % 3 + 1).success();
}

#[test]
fn an_invitation_can_be_sent_again() {
    let cluster = start_secured_cluster(&[]);
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let addresses = Vec::from_iter((1..=3).map(|id| cluster.address(id).to_owned()));
        let client = Client::connect_as(Path::new(&cluster.certs_of("admin")), &addresses).expect("a client");
        let origin = Origin::new("admin");
        for (digest, is_same) in [("one", true), ("one", true), ("other", false)] {
            let invite = AccessChange::Invite {
                name: "person/ana".into(),
                digest: digest.into(),
                within: Duration::from_hours(1),
            };
            assert_eq!(client.change_access(&invite, &origin).await.is_ok(), is_same);
        }
    });
}

#[test]
fn a_first_approval_is_not_called_a_repeated_one() {
    let cluster = start_secured_cluster(&[]);
    let run = cluster.run_plan("ask", "  steps: [{name: go, approval: {message: Go, approvers: 2}}]\n");
    let approved = cluster.baton(&["run", "approve", &run, "go"]).success();
    assert!(!approved.stderr.contains("already"), "{approved:?}");
}
