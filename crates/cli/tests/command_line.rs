//! The built binary where there is no cluster: exit codes, and what is said on which stream.

use std::ffi::OsStr;
use std::io::Read;
use std::os::unix::ffi::OsStrExt;
use std::process::{Command, Output, Stdio};

use serde_json::Value;

/// An address that nobody listens on.
fn nobody() -> String {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    listener.local_addr().expect("an address").to_string()
}

fn baton(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_baton"));
    // The contexts of the person who runs the tests must stay out of them.
    command.env("XDG_CONFIG_HOME", "/dev/null").env_remove("BATON_CONTEXT");
    command.args(arguments).env_remove("BATON_SERVERS").env_remove("NO_COLOR").stdin(Stdio::null());
    command
}

fn run(arguments: &[&str]) -> Output {
    baton(arguments).output().expect("baton runs")
}

fn code(output: &Output) -> i32 {
    output.status.code().expect("an exit code")
}

#[track_caller]
fn error(output: &Output) -> Value {
    assert!(output.stdout.is_empty(), "stdout is data, and there is none: {output:?}");
    let value: Value = serde_json::from_slice(&output.stderr).unwrap_or_else(|_| panic!("{output:?}"));
    value["error"].clone()
}

/// The command must have ended with this exit code, and with this text on stderr.
#[track_caller]
fn assert_says(output: &Output, exit_code: i32, text: &str) {
    assert_eq!(code(output), exit_code, "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains(text), "`{text}` is missing in {output:?}");
}

fn plan(text: &str) -> tempfile::NamedTempFile {
    let file = tempfile::Builder::new().suffix(".yaml").tempfile().expect("a file");
    std::fs::write(file.path(), text).expect("the plan");
    file
}

const SOUND: &str =
    "{apiVersion: baton/v1, kind: Plan, metadata: {name: p}, spec: {steps: [{name: a, noop: {}}]}}";

#[test]
fn usage_ends_with_2() {
    assert_eq!(code(&run(&["run", "frobnicate"])), 2);
    assert_eq!(code(&run(&["run", "list"])), 2, "no coordinator address was given");
    let reply = run(&["run", "list", "--frob", "-o", "json"]);
    assert_eq!((code(&reply), error(&reply)["code"].as_str()), (2, Some("usage")));
    let reply = run(&["run", "list", "--servers", "nonsense", "-o", "json"]);
    assert!(error(&reply)["message"].as_str().is_some_and(|text| text.contains("HOST:PORT")), "{reply:?}");
    assert_eq!(code(&run(&["run", "list", "--help"])), 0);
}

#[test]
fn internal_commands_are_never_suggested() {
    let completions = String::from_utf8(run(&["completion", "bash"]).stdout).unwrap();
    for (typo, internal) in [("supervize", "supervise"), ("acts", "act"), ("shops", "shop")] {
        let output = run(&[typo]);
        assert_eq!(code(&output), 2);
        assert!(!String::from_utf8_lossy(&output.stderr).contains(&format!("'{internal}'")), "{output:?}");
        assert!(!completions.contains(&format!("baton,{internal})")), "{internal}");
    }
    assert!(completions.contains("baton,agent)"));
}

#[test]
fn a_wrong_plan_ends_with_3_before_anyone_is_asked() {
    let wrong =
        plan("apiVersion: baton/v1\nkind: Plan\nmetadata: {name: p}\nspec: {steps: [{name: a, nop: {}}]}\n");
    let path = wrong.path().to_str().expect("UTF-8");
    let reply = run(&["run", "start", path, "--servers", &nobody(), "-o", "json"]);
    assert_eq!(code(&reply), 3, "{reply:?}");
    let error = error(&reply);
    assert_eq!(error["code"], "invalid_plan");
    assert_eq!(error["problems"][0]["line"], 4);

    let sound = plan(SOUND);
    let reply = run(&["plan", "check", sound.path().to_str().expect("UTF-8"), path, "-o", "json"]);
    let found: Value = serde_json::from_slice(&reply.stdout).expect("JSON");
    assert_eq!(code(&reply), 3);
    assert_eq!([&found["files"][0]["valid"], &found["files"][1]["valid"]], [true, false]);
    assert_eq!((&found["problems"][0]["file"], &found["problems"][0]["line"]), (&path.into(), &4.into()));
    let told: Value = serde_json::from_slice(&reply.stderr).expect("JSON on stderr as well");
    assert_eq!(told["error"]["code"], "invalid_plan");
}

#[test]
fn findings_end_with_3_only_where_they_are_asked_for() {
    let sound = plan(SOUND);
    let path = sound.path().to_str().expect("UTF-8");
    assert_says(&run(&["plan", "check", path]), 0, "see them with --strict");
    let reply = run(&["plan", "check", "--strict", path]);
    assert_eq!(code(&reply), 3, "{reply:?}");
    let reply = run(&["plan", "check", "--strict", path, "-o", "json"]);
    let found: Value = serde_json::from_slice(&reply.stdout).expect("JSON");
    let finding = &found["findings"][0];
    for field in ["code", "line", "message", "help", "file"] {
        assert!(!finding[field].is_null(), "`{field}` is missing in {finding}");
    }
    let told: Value = serde_json::from_slice(&reply.stderr).expect("JSON on stderr as well");
    assert_eq!((code(&reply), &told["error"]["exit_code"]), (3, &3.into()));
}

#[test]
fn a_step_template_beside_the_plan_is_found() {
    let template = plan(
        "apiVersion: baton/v1\nkind: StepTemplate\nmetadata: {name: greet}\nspec:\n  params: {whom: {type: string}}\n  \
         idempotent: true\n  command: [echo, '${params.whom}']\n",
    );
    let user = plan(
        "apiVersion: baton/v1\nkind: Plan\nmetadata: {name: p}\nspec:\n  steps:\n    - {name: a, region: west, uses: \
         greet, with: {whom: ada}}\n",
    );
    let (template, user) = (template.path().to_str().expect("UTF-8"), user.path().to_str().expect("UTF-8"));
    assert_says(&run(&["plan", "check", user]), 3, "pass --servers");
    let together = run(&["plan", "check", user, template, "-o", "json"]);
    let found: Value = serde_json::from_slice(&together.stdout).expect("JSON");
    assert_eq!((code(&together), &found["files"][1]["kind"]), (0, &"StepTemplate".into()), "{together:?}");
    let reply = run(&["run", "start", template, "--servers", &nobody(), "-o", "json"]);
    assert_eq!(code(&reply), 2, "a template is no plan: {reply:?}");
}

#[test]
fn two_files_are_compared_without_a_cluster() {
    let (old, new) = (plan(SOUND), plan(&SOUND.replace("noop: {}", "noop: {}, description: more")));
    let (old, new) = (old.path().to_str().expect("UTF-8"), new.path().to_str().expect("UTF-8"));
    let reply = run(&["plan", "diff", old, new, "-o", "json"]);
    let diff: Value = serde_json::from_slice(&reply.stdout).expect("JSON");
    assert_eq!((code(&reply), diff["changes"].as_array().map(Vec::len)), (0, Some(1)), "{diff}");
    assert_eq!(code(&run(&["plan", "diff", "--exit-code", old, new])), 1);
    assert_eq!(code(&run(&["plan", "diff", "--exit-code", old, old])), 0);
}

#[test]
fn without_a_quorum_everything_ends_with_5() {
    let servers = nobody();
    let sound = plan(SOUND);
    let file = sound.path().to_str().expect("UTF-8");
    for arguments in [
        &["run", "list"][..],
        &["run", "start", "p", "--wait"],
        &["run", "start", file],
        &["run", "watch", "p-1"],
        &["run", "resolve", "p-1", "a", "--as", "retry", "--reason", "x"],
        &["run", "approve", "p-1", "a", "--role", "sre"],
        &["region", "declare-lost", "east"],
        &["lock", "list"],
        &["resource", "set", "io", "3"],
        &["plan", "templates"],
        &["cluster", "status"],
        &["cluster", "promote", "4"],
        &["cluster", "remove", "4"],
        &["cluster", "transfer-leader"],
        &["cluster", "backup", "never-written"],
        &["agent", "list"],
    ] {
        let arguments = [arguments, &["--timeout", "200ms", "-o", "json"]].concat();
        let reply = baton(&arguments).env("BATON_SERVERS", &servers).output().expect("baton runs");
        assert_eq!((code(&reply), &error(&reply)["code"]), (5, &"no_quorum".into()), "{arguments:?}");
    }
}

fn stdout(output: &Output) -> String {
    assert_eq!(code(output), 0, "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Runs in a folder, as a user who has never logged in.
fn run_in(folder: &tempfile::TempDir, line: &str) -> Output {
    let mut command = baton(&line.split(' ').collect::<Vec<_>>());
    command.current_dir(folder).env("XDG_CONFIG_HOME", folder.path());
    command.env_remove("BATON_CERTS").env("USER", "ada");
    command.output().expect("baton runs")
}

#[test]
fn a_newcomer_gets_a_plan_without_a_cluster() {
    let folder = tempfile::tempdir().expect("a folder");
    let run = |line: &str| run_in(&folder, line);
    for pattern in stdout(&run("plan new -o name")).lines() {
        stdout(&run(&format!("plan new --from {pattern} {pattern}.yaml")));
        stdout(&run(&format!("plan check --strict {pattern}.yaml")));
    }
    let new =
        "plan new --from postgres-failover --param to=north --param standby-host=db.north Orders_DB.yaml";
    assert!(stdout(&run(new)).contains("plan orders-db,"));
    let shown = stdout(&run("plan show Orders_DB.yaml"));
    for expected in
        ["owner      ada", "In region north", "psql -X -h db.north", "SELECT pg_promote(true, '60')"]
    {
        assert!(shown.contains(expected), "{expected} is missing in {shown}");
    }

    let file = folder.path().join("Orders_DB.yaml");
    std::fs::write(&file, "edited").expect("the file");
    assert_eq!(code(&run(new)), 7);
    assert_eq!(std::fs::read_to_string(&file).expect("the file"), "edited");
    stdout(&run(&format!("{new} --force")));
    assert_eq!(code(&run("plan new --from postgres-failover --param too=north other.yaml")), 2);
    assert_eq!(code(&run("plan new --from postgres other.yaml")), 4);
    assert_eq!(code(&run("plan new --from postgres-failover other.json")), 2);
    assert!(!folder.path().join("other.yaml").exists());

    assert!(stdout(&run("plan templates")).contains("postgres-promote"));
    assert!(stdout(&run("plan templates")).contains(" against HAProxy 2.6 "));
    assert!(stdout(&run("plan template postgres-promote")).contains("pg_promote"));
    assert_eq!(code(&run("plan template postgres-demote")), 4);
}

#[test]
fn a_kit_is_written_completely_or_not_at_all() {
    let folder = tempfile::tempdir().expect("a folder");
    let run = |line: &str| run_in(&folder, line);
    let files = || std::fs::read_dir(folder.path().join("orders")).map_or(0, Iterator::count);
    let new = "plan new --from postgres orders --param primary-host=db.east --param standby-host=db.west";
    assert_eq!(code(&run("plan new --from postgres orders")), 2);
    assert_eq!(code(&run(&format!("{new} --param to=east"))), 2);
    assert!(!folder.path().join("orders").exists());

    std::fs::create_dir(folder.path().join("orders")).expect("a folder");
    std::fs::write(folder.path().join("orders/west-lost.trigger.yaml"), "edited").expect("a file");
    assert_eq!((code(&run(new)), files()), (7, 1));
    assert!(stdout(&run(&format!("{new} --force"))).contains("baton apply orders"));
    assert_eq!(files(), 12);
    stdout(&run("plan check --strict orders/dataset.yaml orders/move.yaml orders/rebuild.yaml"));
}

#[test]
fn kits_pass_the_checks_for_ci_until_a_file_is_missing() {
    let folder = tempfile::tempdir().expect("a folder");
    let run = |line: &str| run_in(&folder, line);
    stdout(&run("plan new --from postgres all/db --param primary-host=db.east --param standby-host=db.west"));
    stdout(&run("plan new --from active-active all/web --param regions=east,west --param balancers=lb:9999"));
    stdout(&run("plan check --strict all"));
    for plan in ["db/move", "db/rebuild", "db/stop", "web/grow", "web/leave", "web/return"] {
        stdout(&run(&format!("plan simulate --draws 10 --strict all/{plan}.yaml")));
    }
    std::fs::remove_file(folder.path().join("all/db/dataset.yaml")).expect("the file");
    stdout(&run("plan check all/db/service.yaml"));
    let whole = run("plan check all");
    assert_eq!(code(&whole), 3);
    assert!(String::from_utf8_lossy(&whole.stderr).contains("there is no dataset `db`"), "{whole:?}");
}

#[test]
fn bash_completes_names_and_stays_silent_without_a_cluster() {
    let complete = |line: &str| {
        let script = r#"source <("$0" completion bash); COMP_LINE=$1 COMP_POINT=${#1}; read -ra COMP_WORDS <<< "$1"; COMP_WORDS[0]=$0
            COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _baton_with_names "$0" "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"; echo "${COMPREPLY[*]}""#;
        let mut bash = Command::new("bash");
        bash.args(["-c", script, env!("CARGO_BIN_EXE_baton"), line]).env("BATON_SERVERS", nobody());
        let output = bash.output().expect("bash runs");
        assert!(output.stderr.is_empty(), "{output:?}");
        stdout(&output).trim().to_owned()
    };
    assert_eq!(complete("baton plan explain spec.steps.idem"), "spec.steps.idempotent");
    assert_eq!(complete("baton plan new --from post"), "postgres-failover postgres");
    assert_eq!(complete("baton plan new --from hot-standby --param stand"), "standby-host=");
    assert_eq!(complete("baton plan tablet"), "tabletop");
    assert_eq!(complete("baton run show sho"), "");
}

#[test]
fn every_visible_command_has_a_man_page() {
    let folder = tempfile::tempdir().expect("a folder");
    stdout(&run_in(&folder, "man pages"));
    let exists = |page: &str| folder.path().join("pages").join(page).exists();
    assert!(exists("baton.1") && exists("baton-plan-new.1") && !exists("baton-man.1"));
}

#[test]
fn there_is_no_colour_in_a_pipe() {
    let sound = plan(SOUND);
    let reply = run(&["plan", "check", sound.path().to_str().expect("UTF-8")]);
    assert_eq!(code(&reply), 0);
    assert!(!reply.stdout.contains(&0x1b), "{reply:?}");
}

#[test]
fn a_closed_stdout_pipe_is_not_an_error() {
    let mut child =
        baton(&["plan", "schema"]).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("baton runs");
    drop(child.stdout.take());
    let mut reply = String::new();
    child.stderr.take().expect("stderr").read_to_string(&mut reply).expect("its words");
    assert_eq!((child.wait().expect("its end").code(), reply.as_str()), (Some(0), ""));
}

#[test]
fn a_name_that_is_not_utf_8_is_a_file_or_an_error_and_no_panic() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join(OsStr::from_bytes(b"gr\xfcn.yaml"));
    std::fs::write(&file, SOUND).expect("the plan");
    let reply = baton(&["plan", "check"]).arg(&file).output().expect("baton runs");
    assert_eq!(code(&reply), 0, "{reply:?}");
    let odd = OsStr::from_bytes(b"s=gr\xfcn");
    let started = || baton(&["run", "start", "p", "--servers", &nobody(), "--timeout", "200ms"]);
    for (format, reply) in [
        ("table", started().arg("--param").arg(odd).output()),
        ("json", started().args(["-o", "json", "--param"]).arg(odd).output()),
        ("table", started().arg("--operator").arg(odd).output()),
        ("table", started().env("BATON_OPERATOR", odd).output()),
        ("table", started().env("BATON_ROLES", odd).output()),
        ("table", started().env("USER", odd).output()),
    ] {
        let reply = reply.expect("baton runs");
        assert_eq!(code(&reply), 2, "{reply:?}");
        assert!(String::from_utf8_lossy(&reply.stderr).contains("is not UTF-8"), "{format}: {reply:?}");
    }
}

#[test]
fn what_can_never_work_is_refused_at_the_start() {
    let folder = tempfile::tempdir().expect("a folder");
    let data = folder.path().join("data");
    let data = data.to_str().expect("UTF-8");
    let agent =
        |arguments: &[&str]| run(&[&["agent", "--name", "a", "--data-dir", data][..], arguments].concat());
    let address = nobody();
    for servers in ["127.0.0.1", "http://127.0.0.1:7001", "a:1;b:2", "127.0.0.1:99999"] {
        assert_says(&agent(&["--region", "east", "--servers", servers]), 2, "HOST:PORT is expected");
    }
    let config = folder.path().join("agent.toml");
    std::fs::write(&config, "slots = 5000").expect("the configuration");
    let config = config.to_str().expect("UTF-8");
    let server = ["server", "--id", "1", "--listen", &address, "--data-dir", data, "--region"];
    for (reply, why) in [
        (agent(&["--region", "East", "--servers", &address]), "write `east`?"),
        (agent(&["--region", " east", "--servers", &address]), "write `east`?"),
        (agent(&["--region", "east", "--servers", &address, "--config", config]), "between 1 and 1024"),
        (run(&[&server[..], &["East"]].concat()), "write `east`?"),
        (run(&[&server[..], &["east", "--join", "http://a:1"]].concat()), "HOST:PORT is expected"),
    ] {
        assert_says(&reply, 2, why);
    }
    assert!(!std::path::Path::new(data).exists(), "nothing was begun");
}

#[test]
fn a_certificate_never_replaces_one_of_another_kind() {
    let folder = tempfile::tempdir().expect("a directory");
    let cert = |arguments: &[&str]| {
        code(&run(&[&["cert"], arguments, &["--dir", folder.path().to_str().expect("a text")]].concat()))
    };
    assert_eq!(cert(&["init", "--peers", "1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3"]), 0);
    let agent = |name| cert(&["agent", "--region", "east", "--name", name]);
    assert_eq!([agent("admin"), agent("1"), cert(&["admin", "2"])], [2, 2, 2]);
    assert_eq!([agent("east-1"), agent("east-1"), cert(&["admin", "admin"])], [0, 0, 0]);
}

#[test]
fn a_certificate_and_a_verified_audit_are_printed_as_json() {
    let json = |arguments: &[&str]| -> Value {
        let reply = run(&[arguments, &["-o", "json"]].concat());
        serde_json::from_slice(&reply.stdout).unwrap_or_else(|_| panic!("{reply:?}"))
    };
    let folder = tempfile::tempdir().expect("a folder");
    let certs = format!("{}/certs", folder.path().display());
    assert_eq!(code(&run(&["cert", "init", "--dir", &certs, "--peers", "1=127.0.0.1:7001"])), 0);
    assert_eq!(json(&["cert", "show", &format!("{certs}/admin")])["name"], "person/admin");
    // The first record of a later export has no predecessor with which its digest could be checked.
    let record = serde_json::json!({"sequence": 2, "at": "2027-01-01T00:00:00Z", "who": "ana", "roles": [],
        "what": "start run", "about": "shop-1", "reason": "", "digest": "0"});
    let export = format!("{}/audit.jsonl", folder.path().display());
    std::fs::write(&export, record.to_string()).expect("a file");
    assert_eq!(json(&["audit", "verify", &export])["records"], 1);
    assert_eq!(code(&run(&["audit", "verify", "-"])), 1, "an empty export proves nothing");
}
