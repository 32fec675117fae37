//! The queries for one step: the built-in check of its action, and its `ready`. A built-in check leaves out arguments
//! and statements, so that many steps share one. Whatever depends on a value that only a run has is not checked.

use std::collections::BTreeMap;

use baton_plan::native::{FieldValue, Kind, Native};
use baton_plan::plan::{Action, Command, Work};
use baton_plan::reference::Template;
use baton_plan::shell::Needs;

use crate::effect::environment::variable;
use crate::effect::orders::Call;
use crate::effect::query::{Purpose, Query};
use crate::readiness::scope::{CheckScope, is_known};

const BUILT_IN_TIMEOUT_MS: u64 = 15_000;
/// A command with one of these arguments only starts a tool, or logs in.
const SHALLOW_WORDS: [&str; 6] =
    ["--version", "-V", "version", "get-caller-identity", "get-access-token", "--raw=/api"];

/// Checks a working directory, which may be empty, and then programs and, after `<`, scripts. It runs as the step's user, with its `PATH`.
const INSPECT_SCRIPT: &str = r#"
fail() { printf '%s\n' "$1" >&2; exit 1; }
[ -z "$1" ] || cd -- "$1" 2>/dev/null || fail "the working directory $1 does not exist or cannot be entered"
shift
for program; do
  case $program in '<'*)
    file=${program#?}
    [ -r "$file" ] || command -v -- "$file" >/dev/null || fail "the script $file does not exist or cannot be read"
    continue
  esac
  case $program in */*) file=$program ;; *) file=$(command -v -- "$program") || fail "$program is not installed" ;; esac
  case $file in */*) ;; *) continue ;; esac
  [ -e "$file" ] || fail "$file does not exist"
  [ -f "$file" ] && [ -x "$file" ] || fail "$file is not executable"
  [ -r "$file" ] && read -r first second rest <"$file" || continue
  case $first in
    '#!/'*) interpreter=${first#??} ;;
    ?ELF*)
      library=$(ldd "$file" 2>/dev/null | sed -n 's/^[[:space:]]*\(.*\) => not found/\1/p' | head -n 1)
      [ -z "$library" ] || fail "$file needs the library $library, which is not installed"
      continue ;;
    *) continue ;;
  esac
  case $first$second in *"$(printf '\r')") fail "$file has Windows line ends" ;; esac
  case $interpreter:$second in */env:[a-z]*=*) ;; */env:[a-z]*) interpreter=$second ;; esac
  case $interpreter in */*) [ -x "$interpreter" ] ;; *) command -v -- "$interpreter" >/dev/null ;; esac ||
    fail "$file needs the interpreter $interpreter, which is not installed"
done"#;

/// The built-in checks of an action and its probe. `is_first`: no earlier step changes what it expects at its target.
pub(super) fn built_in_queries(work: &Work, scope: CheckScope<'_>, is_first: bool) -> Vec<Query> {
    let mut queries = Vec::new();
    for query in work.commands().filter_map(|command| inspect_host(command, scope)) {
        if !queries.contains(&query) {
            queries.push(query);
        }
    }
    // The target of a wait or a probe may start only during the run.
    if let Action::Command(Command::Native(native)) = &work.action {
        queries.extend(connect(native, scope, is_first).or_else(|| connect(native, scope, false)));
    }
    queries
}

/// Checks what a command needs on the agent's host: its secrets, its user, its working directory and its programs.
fn inspect_host(command: &Command, scope: CheckScope<'_>) -> Option<Query> {
    let sources = command.secret_sources().into_iter().filter_map(|source| scope.render_if_known(source));
    let secrets: Vec<_> = (sources.filter(|source| !source.is_empty()).enumerate())
        .map(|(number, source)| (format!("BATON_SECRET_{number}"), Template::literal(source)))
        .collect();
    let process = match command {
        Command::Secretive { run, .. } => run,
        other => other,
    };
    let run = match inspect_process(process, scope) {
        Some(run) => run,
        None if secrets.is_empty() => return None,
        None => inspector(String::new(), Vec::new()),
    };
    Some(query(&Command::Secretive { run: Box::new(run), secrets }, Purpose::Ask, BUILT_IN_TIMEOUT_MS, scope))
}

fn inspect_process(process: &Command, scope: CheckScope<'_>) -> Option<Command> {
    let Command::Placed { run, env, workdir, user } = process else {
        let programs = programs(process, scope);
        return (!programs.is_empty()).then(|| inspector(String::new(), programs));
    };
    let path: Vec<_> =
        env.iter().filter(|(name, _)| name == "PATH" || name == "LD_LIBRARY_PATH").cloned().collect();
    let mut surroundings = path.iter().map(|(_, value)| value).chain(user);
    if surroundings.any(|text| scope.render_if_known(text).is_none()) {
        return None;
    }
    let directory = workdir.as_ref().map_or(Some(String::new()), |workdir| scope.render_if_known(workdir));
    let mut programs = programs(run, scope);
    let is_relative = |name: &str| {
        name.strip_prefix('<')
            .map_or(name.contains('/') && !name.starts_with('/'), |script| !script.starts_with('/'))
    };
    programs.retain(|name| directory.is_some() || !is_relative(name));
    let run = Box::new(inspector(directory.unwrap_or_default(), programs));
    Some(Command::Placed { run, env: path, workdir: None, user: user.clone() })
}

fn inspector(directory: String, programs: Vec<String>) -> Command {
    let start = ["/bin/sh", "-c", INSPECT_SCRIPT, "baton-ready"].map(str::to_owned);
    Command::Argv(start.into_iter().chain([directory]).chain(programs).map(Template::literal).collect())
}

fn programs(process: &Command, scope: CheckScope<'_>) -> Vec<String> {
    let needs = match process {
        Command::Shell(script) => Needs::of_script(script),
        Command::Argv(arguments) => {
            Needs::of_command(&Vec::from_iter(arguments.iter().map(|text| scope.render(text))))
        }
        _ => Needs::default(),
    };
    let scripts = needs.scripts.into_iter().map(|script| format!("<{script}"));
    needs.programs.into_iter().chain(scripts).filter(|name| is_known(name)).collect()
}

/// Connects to the target of a native action and logs in.
fn connect(native: &Native, scope: CheckScope<'_>, is_first: bool) -> Option<Query> {
    let text = |text: &str| FieldValue::Text(Template::literal(text));
    let (kept, added): (&[&str], _) = match native.kind {
        Kind::Http if native.get("mayFail") == Some(&FieldValue::Scalar("true".into())) => return None,
        Kind::Http => match native.get("url")? {
            FieldValue::Text(url) => (&["tls"], Some(("url", text(origin(&scope.render(url)))))),
            _ => (&["url", "tls"], None),
        },
        Kind::Postgres => (
            &["host", "port", "database", "user", "password", "tls", "connectTimeout"],
            Some(("sql", text(""))),
        ),
        Kind::Dns if is_first => (&["server", "zone", "name", "tsig", "type", "from", "to"], None),
        Kind::Dns => (&["server", "zone", "name", "tsig"], Some(("to", FieldValue::List(Vec::new())))),
        Kind::Haproxy => (&["socket", "servers", "state"], None),
        Kind::Fault => return None,
    };
    let fields = native.fields.iter().filter(|(name, _)| kept.contains(&name.as_str())).cloned();
    let fields = fields.chain(added.map(|(name, value)| (name.to_owned(), value))).collect();
    let command = Command::Native(Native { kind: native.kind, fields });
    Some(query(&command, Purpose::Connect, BUILT_IN_TIMEOUT_MS, scope)).filter(has_all_values)
}

/// The name whose records an action replaces.
pub(super) fn changed_record(work: &Work, scope: CheckScope<'_>) -> Option<String> {
    let Action::Command(Command::Native(native @ Native { kind: Kind::Dns, .. })) = &work.action else {
        return None;
    };
    if let FieldValue::Text(name) = native.get("name")? { Some(scope.render(name)) } else { None }
}

/// Whether a query learns more about a step's target than that it answers, or that a program is installed.
pub(super) fn is_deep(query: &Query) -> bool {
    match &query.call {
        Call::Native { kind, .. } => {
            query.purpose == Purpose::Ask || matches!(kind, Kind::Dns | Kind::Haproxy)
        }
        Call::Process { argv, .. } => {
            let is_shallow = |word: &String| word == INSPECT_SCRIPT || SHALLOW_WORDS.contains(&word.as_str());
            !argv.iter().any(is_shallow)
        }
    }
}

/// The scheme, host and port of a URL.
fn origin(url: &str) -> &str {
    let host = url.find("://").map_or(0, |scheme| scheme + 3);
    url[host..].find(['/', '?', '#']).map_or(url, |end| &url[..host + end])
}

/// The query for a `ready`. A process gets those variables of the step that are the same in every run.
pub(super) fn ready_query(
    command: &Command,
    timeout_ms: u64,
    region: &str,
    scope: CheckScope<'_>,
) -> Option<Query> {
    let mut query = Some(query(command, Purpose::Ask, timeout_ms, scope)).filter(has_all_values)?;
    let Call::Process { argv, .. } = &query.call else {
        query.environment.insert("BATON_READ_ONLY".into(), "true".into());
        return Some(query);
    };
    let (known, unknown): (BTreeMap<_, _>, BTreeMap<_, _>) =
        scope.params.clone().into_iter().partition(|(_, value)| is_known(value));
    let mut missing: Vec<_> = unknown.keys().map(|name| format!("BATON_PARAM_{}", variable(name))).collect();
    missing.push("BATON_OUTPUT_".into());
    missing.extend(scope.item.filter(|item| !is_known(item)).map(|_| "BATON_ITEM".to_owned()));
    if argv.iter().any(|argument| missing.iter().any(|name| argument.contains(name))) {
        return None;
    }
    let variables = [("BATON_REGION", region), ("BATON_MODE", "ungraceful"), ("BATON_DRILL", "false")];
    let item = scope.item.filter(|item| is_known(item)).map(|item| ("BATON_ITEM", item));
    query
        .environment
        .extend(variables.into_iter().chain(item).map(|(name, value)| (name.into(), value.into())));
    Some(query.with_params(known))
}

fn query(command: &Command, purpose: Purpose, timeout_ms: u64, scope: CheckScope<'_>) -> Query {
    let Ok(query) = Query::new(command, purpose, timeout_ms, |text| Ok::<_, !>(scope.render(text)));
    query
}

fn has_all_values(query: &Query) -> bool {
    match &query.call {
        Call::Process { argv, secrets } => argv.iter().chain(secrets.values()).all(|text| is_known(text)),
        Call::Native { asked, .. } => is_known(asked),
    }
}
