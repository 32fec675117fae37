//! Reads the verbs of `commands` or of a driver. Each is checked as a step template, with its positions in the file.

use std::collections::BTreeMap;

use super::drivers::Driver;
use super::sides::GIVEN;
use crate::check::field::Field;
use crate::check::fields::Fields;
use crate::check::report::Diagnostics;
use crate::check::step_template;
use crate::document::{Key, Node, Position, Value};
use crate::fault::Fault;
use crate::keys::{COMMANDS, SECRET_COMMAND, STEP_TEMPLATE, VERB};
use crate::managed::{COMMITS, COPIES, DISCARD, ManagedSide, SHARE, SIDES};
use crate::plan::{Action, Command, Probe};
use crate::problem::Problem;
use crate::reference::{Reference, Template};
use crate::review;
use crate::template::StepTemplate;

/// The parameters that `status` gets beside the values of its side.
const OF_STATUS: [&str; 4] = ["region", SIDES, "primary-host", "primary-port"];

const OF_ACTIVE_ACTIVE: [&str; 3] = ["status", "drain", "admit"];

/// The verbs of a service, by name.
pub(super) struct Verbs(BTreeMap<&'static str, CheckedVerb>);

struct CheckedVerb {
    template: StepTemplate,
    /// It belongs to a driver in Rust, which reads only the variables of its parameters.
    is_native: bool,
}

impl Verbs {
    /// `of_name` has the commands of `dns`.
    pub(super) fn read(
        fields: &Fields<'_>,
        driver: Option<&Driver>,
        of_name: Option<&Node>,
        sides: &[ManagedSide],
    ) -> Option<Verbs> {
        let Some(place) = fields.get("commands").or(fields.get("uses")) else {
            fields.report(
                "the service has neither `uses` nor `commands`",
                "add `uses: postgres`, or `commands: {status: …, start: …, stop: …}`",
            );
            return None;
        };
        let own = if fields.has("commands") { Some(place.fields(&COMMANDS)?) } else { None };
        let has_value = |name: &str| {
            sides.iter().any(|side| side.values.get(name).is_some_and(|value| !value.is_empty()))
        };
        let mut verbs = BTreeMap::new();
        for name in COMMANDS.keys.iter().map(|key| key.name) {
            let read = match (
                own.as_ref().and_then(|own| own.get(name)),
                driver.and_then(|driver| driver.command(name, has_value)),
            ) {
                (None, None) => continue,
                (Some(field), Some(_)) => {
                    field.report_at_key(
                        format!("the driver has its own `{name}`"),
                        "remove it, or remove `uses`",
                    );
                    None
                }
                (Some(field), None) if field.is_mapping() && field.fields(&VERB).is_none() => None,
                (Some(field), None) if matches!(name, "export" | "import") && has_user(field.node) => {
                    field.report_at_key(
                        format!(
                            "`{name}` cannot have a `user`, because only the agent's user can open its file"
                        ),
                        "use `runuser` inside of the command",
                    );
                    None
                }
                (Some(field), None) => template(name, field.node, sides, field)
                    .map(|template| CheckedVerb { template, is_native: false }),
                (None, Some(node)) => template(name, node, sides, place).map(|mut template| {
                    let native = driver.filter(|driver| driver.is_native());
                    template
                        .params
                        .retain(|param| native.is_none_or(|driver| driver.needs(&param.name, sides)));
                    CheckedVerb { template, is_native: native.is_some() }
                }),
            };
            verbs.insert(name, read);
        }
        if let Some((commands, field)) = of_name.zip(fields.get("dns")) {
            for name in ["route", "locate"] {
                // The `route` of a driver does not change the name.
                let is_own = own.as_ref().is_some_and(|own| own.has(name));
                let read = match commands.child_node(name) {
                    None if is_own => continue,
                    None => field.refuse(
                        "the name has neither a `key` nor a command `route`",
                        "add `key: file:PATH`, or a `route` under `commands` that changes the name",
                    ),
                    Some(_) if verbs.contains_key(name) => field.refuse(
                        format!("`dns` gives the service its `{name}`, and it has another"),
                        if is_own {
                            format!("remove `{name}`")
                        } else {
                            "list the `standbys` as sides with `failover: never`".to_owned()
                        },
                    ),
                    Some(node) => template(name, node, sides, field),
                };
                verbs.insert(name, read.map(|template| CheckedVerb { template, is_native: false }));
            }
        }
        let has = |name: &str| verbs.contains_key(name) || own.as_ref().is_some_and(|own| own.has(name));
        let is_synchronous = sides.iter().any(ManagedSide::is_synchronous);
        let has_data = is_synchronous
            || ["promote", "follow", "export", "guard", "release", "prepare", "rehearse", "synchronize"]
                .into_iter()
                .any(has);
        let is_active_active = has("drain") || has("admit");
        let needed = match is_active_active {
            true => Vec::from(OF_ACTIVE_ACTIVE.map(|name| (name, true))),
            false => vec![
                ("status", true),
                ("start", true),
                ("stop", true),
                ("promote", has_data),
                ("follow", has_data),
                ("synchronize", is_synchronous),
                ("export", has("import")),
                ("import", has("export")),
                ("route", has("locate")),
            ],
        };
        if let Some(name) = verbs
            .keys()
            .find(|name| is_active_active && !OF_ACTIVE_ACTIVE.contains(name) && **name != "maintain")
        {
            let help =
                "all sides of a service with `drain` and `admit` serve; remove either these or the others";
            place.report_at_key(format!("a service cannot have both `{name}` and `drain` or `admit`"), help);
            return None;
        }
        let missing = Vec::from_iter(needed.into_iter().filter(|(name, is_needed)| *is_needed && !has(name)));
        for key in missing.iter().filter_map(|(name, _)| COMMANDS.key(name)) {
            place.report_at_key(format!("`commands` has no `{}`", key.name), format!("add it. {}", key.doc));
        }
        let verbs = verbs.into_iter().map(|(name, verb)| Some((name, verb?))).collect::<Option<_>>();
        verbs.filter(|_| missing.is_empty()).map(Verbs)
    }

    /// A verb whose process has the variables of a managed service.
    pub(super) fn get(&self, name: &str, service: &str, more: &[(&str, &str)]) -> Option<StepTemplate> {
        let CheckedVerb { template, is_native } = self.0.get(name)?;
        let mut verb = template.clone();
        // Variables cost a further process, and this verb runs all the time.
        if *is_native && name == "status" {
            return Some(verb);
        }
        let params = verb.params.iter().map(|param| param.name.as_str()).filter(|_| !is_native);
        let shown =
            params.filter(|name| *name == "port" || *name != "region" && GIVEN.contains(name)).map(|name| {
                (
                    format!("BATON_{}", name.to_uppercase().replace('-', "_")),
                    Template::of(Reference::Param(name.into())),
                )
            });
        let fixed = [("BATON_SERVICE", service)].into_iter().chain(more.iter().copied());
        // The agent of another side may run it, so `BATON_REGION` does not name the side.
        let side = self
            .0
            .contains_key("drain")
            .then(|| ("BATON_SIDE".to_owned(), Template::of(Reference::Param("region".into()))));
        let variables = shown
            .chain(side)
            .chain(fixed.map(|(name, value)| (name.to_owned(), Template::literal(value))))
            .collect();
        if let Action::Command(command) = verb.work.action {
            verb.work.action = Action::Command(with_variables(command, variables));
        }
        Some(verb)
    }

    pub(super) fn probe(&self, name: &str, service: &str) -> Option<Probe> {
        self.get(name, service, &[]).and_then(as_probe)
    }
}

fn has_user(verb: &Node) -> bool {
    verb.child_node("user").is_some() || verb.child_node("command").is_some_and(has_user)
}

pub(super) fn as_probe(verb: StepTemplate) -> Option<Probe> {
    let Action::Command(command) = verb.work.action else { return None };
    Some(Probe { command, timeout_ms: verb.work.timeout_ms })
}

pub(in crate::check::automation) fn with_variables(
    command: Command,
    mut variables: Vec<(String, Template)>,
) -> Command {
    match command {
        Command::Native(_) => command,
        Command::Secretive { run, secrets } => {
            Command::Secretive { run: Box::new(with_variables(*run, variables)), secrets }
        }
        Command::Placed { run, env, workdir, user } => {
            variables.extend(env);
            Command::Placed { run, env: variables, workdir, user }
        }
        Command::Shell(_) | Command::Argv(_) => {
            Command::Placed { run: Box::new(command), env: variables, workdir: None, user: None }
        }
    }
}

/// Checks a verb, and reports its problems under `place`.
fn template(name: &str, verb: &Node, sides: &[ManagedSide], place: Field<'_>) -> Option<StepTemplate> {
    let (document, report) = (as_template(name, verb, sides), Diagnostics::default());
    let read =
        Field::top(&document, &report).fields(&STEP_TEMPLATE).and_then(|top| step_template::read(&top));
    let mut problems = Vec::from_iter(report.finish().err().into_iter().flatten().map(
        |Problem { line, column, message, help, .. }| (Position { line, column }, Fault::new(message, help)),
    ));
    let template = read.map(|(template, written)| {
        // A shell would fail at `${params.port}` only when it matters.
        let findings = review::review_template(&step_template::as_plan(&template), written).into_iter();
        let unfilled = findings.filter(|finding| finding.code == review::UNFILLED);
        problems.extend(unfilled.map(|finding| (verb.at, Fault::new(finding.message, finding.help))));
        template
    });
    problems.into_iter().for_each(|(at, fault)| place.diagnostics.add(&place.path, at, fault));
    template
}

fn as_template(name: &str, verb: &Node, sides: &[ManagedSide]) -> Node {
    let node = |value: Value| Node { at: verb.at, value };
    let text = |text: &str| node(Value::Text(text.to_owned()));
    let entry = |name: &str, value: Node| (Key { at: verb.at, name: name.to_owned() }, value);
    let map = |entries: Vec<(Key, Node)>| node(Value::Map(entries));

    let mut spec = match &verb.value {
        Value::Map(entries) => {
            let known = entries.iter().filter(|(key, _)| VERB.key(&key.name).is_some()).cloned();
            let (mut process, mut others): (Vec<_>, Vec<_>) =
                known.partition(|(key, _)| SECRET_COMMAND.key(&key.name).is_some());
            if !process.is_empty() {
                match others.extract_if(.., |(key, _)| key.name == "command").next() {
                    Some((_, Node { value: Value::Map(inner), .. })) => process.extend(inner),
                    command => process.extend(command.map(|(_, run)| entry("run", run))),
                }
                others.push(entry("command", map(process)));
            }
            others
        }
        _ => vec![entry("command", verb.clone())],
    };
    if verb.child_node("timeout").is_none() {
        let timeout = match name {
            "status" | "locate" => "10s",
            "examine" | "export" | "import" | "guard" | "release" => "30s",
            "maintain" => "1h",
            "follow" | "rehearse" => "12h",
            _ => "5m",
        };
        spec.push(entry("timeout", text(timeout)));
    }
    // An agent asks before it begins any other verb, so the cluster knows which attempts can act.
    let only_reads = matches!(name, "status" | "locate" | "examine" | "prepare" | "rehearse");
    spec.push(entry("idempotent", node(Value::Bool(only_reads, only_reads.to_string()))));
    let given: &[&str] = match name {
        "follow" => &[DISCARD],
        "drain" | "admit" => &[SHARE],
        "synchronize" => &[COMMITS, COPIES],
        "examine" | "prepare" | "route" | "stop" => &["standby-host", "standby-port"],
        _ => &[],
    };
    let own = sides.iter().take(1).flat_map(|side| side.values.keys().map(String::as_str));
    let params = own.chain(OF_STATUS).chain(given.iter().copied());
    spec.push(entry(
        "params",
        map(params.map(|name| entry(name, map(vec![entry("type", text("string"))]))).collect()),
    ));
    map(vec![
        entry("apiVersion", text("baton/v1")),
        entry("kind", text("StepTemplate")),
        entry("metadata", map(vec![entry("name", text(name))])),
        entry("spec", map(spec)),
    ])
}
