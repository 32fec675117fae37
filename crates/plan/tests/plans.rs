//! Every plan under `good` is read, and every one under `bad` is refused with the recorded words. Each file
//! under `automation` is read or refused as recorded.
//! `UPDATE=1 cargo test -p baton-plan` records them anew; read what changed.

use std::fs;
use std::path::{Path, PathBuf};

use baton_plan::plan::Action;
use baton_plan::problem::render;
use baton_plan::{
    Automation, Checked, CheckedDocument, Finding, Plan, Problem, builtin, check_automation, check_document,
    check_document_bytes, entries, is_automation,
};

fn plans(folder: &str) -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests").join(folder);
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut plans: Vec<_> =
        files.filter(|path| path.extension().is_some_and(|extension| extension == "yaml")).collect();
    plans.sort();
    plans
}

fn name(path: &Path) -> String {
    path.file_name().unwrap().to_string_lossy().into_owned()
}

/// Compares with the recorded text beside the plan, or records it.
fn differs(path: &Path, found: &str) -> Option<String> {
    let record = path.with_extension("txt");
    if std::env::var_os("UPDATE").is_some() {
        fs::write(record, found).unwrap();
        return None;
    }
    let recorded = fs::read_to_string(&record).unwrap_or_default();
    (recorded != found).then(|| format!("{}\n--- recorded\n{recorded}--- found\n{found}", name(path)))
}

/// What the plan says, and what is said of it, a line each.
fn shown(checked: &Checked) -> String {
    let (mut text, mut of) = (String::new(), String::new());
    for entry in entries(&checked.plan) {
        if entry.of != of {
            text.push_str(&format!("{}\n", entry.of));
            of = entry.of;
        }
        text.push_str(&format!("  {}: {}\n", entry.field, entry.value));
    }
    text + &listed(&checked.warnings)
}

/// What a reviewer says, and what cannot run without each region. Only plans about that have it in their record.
fn reviewed(path: &Path, findings: &[Finding], plan: Option<&Plan>) -> String {
    if !name(path).starts_with("review-") {
        return String::new();
    }
    let findings = findings.iter().map(|finding| {
        let Finding { code, line, step, message, help, .. } = finding;
        format!("{code} line {line}, {}: {message}; {help}\n", step.as_deref().unwrap_or("-"))
    });
    let needs = plan.map(baton_plan::region_needs).unwrap_or_default();
    let needs = needs.iter().map(|need| format!("without {}: {}\n", need.region, need.steps.join(", ")));
    findings.chain(needs).collect()
}

fn listed(warnings: &[Problem]) -> String {
    warnings.iter().map(|warning| format!("warning {warning}\n")).collect()
}

#[test]
fn bad_plans_are_refused_with_the_recorded_words() {
    let plans = plans("bad");
    assert!(plans.len() >= 125, "only {} bad plans", plans.len());
    let differences: Vec<_> = plans
        .iter()
        .filter_map(|path| {
            let bytes = fs::read(path).unwrap();
            let Err(problems) = check_document_bytes(&bytes, builtin()) else {
                return Some(format!("{} is accepted", name(path)));
            };
            differs(path, &render(&String::from_utf8_lossy(&bytes), &name(path), &problems))
        })
        .collect();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn good_plans_are_read_as_recorded() {
    let differences: Vec<_> = plans("good")
        .iter()
        .filter_map(|path| {
            let source = fs::read_to_string(path).unwrap();
            match check_document(&source, builtin()) {
                Err(problems) => Some(render(&source, &name(path), &problems)),
                Ok(CheckedDocument::Plan(checked)) => {
                    let reviewed = reviewed(path, &checked.findings, Some(&checked.plan));
                    differs(path, &(shown(&checked) + &reviewed))
                }
                Ok(CheckedDocument::StepTemplate { template, warnings, findings }) => {
                    assert_eq!(template.name, "promote");
                    differs(path, &(listed(&warnings) + &reviewed(path, &findings, None)))
                }
            }
        })
        .collect();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

/// Editors, Windows and templating tools save the same plan in other bytes.
#[test]
fn a_plan_is_the_same_however_it_was_saved() {
    let source = include_str!("good/shop-failover.yaml");
    let plan = |bytes: &[u8]| match baton_plan::check_bytes(bytes) {
        Ok(checked) => checked.plan,
        Err(problems) => panic!("{problems:#?}"),
    };
    let clean = plan(source.as_bytes());
    let windows = source.replace('\n', "\r\n");
    for saved in [
        &format!("\u{feff}{source}"),
        &windows,
        &format!("{source}---\n"),
        &format!("---\n# of a tool\n---\n{source}"),
    ] {
        assert_eq!(plan(saved.as_bytes()), clean);
    }
    let utf_16 = |order: fn(u16) -> [u8; 2]| -> Vec<u8> {
        format!("\u{feff}{windows}").encode_utf16().flat_map(order).collect()
    };
    assert_eq!(plan(&utf_16(u16::to_le_bytes)), clean);
    assert_eq!(plan(&utf_16(u16::to_be_bytes)), clean);
}

#[test]
fn the_schema_takes_what_check_takes() {
    let schema = baton_plan::schema();
    jsonschema::meta::validate(&schema).unwrap();
    let validator = jsonschema::validator_for(&schema).unwrap();
    for path in plans("good") {
        let instance = value(&path);
        let errors: Vec<_> = validator
            .iter_errors(&instance)
            .map(|error| format!("{}: {error}", error.instance_path()))
            .collect();
        assert!(errors.is_empty(), "{}: {errors:#?}", name(&path));
    }
}

#[test]
fn the_schema_takes_the_other_kinds_and_the_kits() {
    let validator = jsonschema::validator_for(&baton_plan::schema()).unwrap();
    let mut texts = Vec::from_iter(plans("automation").iter().map(|path| fs::read_to_string(path).unwrap()));
    texts.retain(|text| baton_plan::check_automation(text, baton_plan::builtin()).is_ok());
    for (kit, values) in [
        ("postgres", [("name", "db"), ("primary-host", "a"), ("standby-host", "b")]),
        ("active-active", [("name", "web"), ("regions", "east,west"), ("balancers", "lb:9999")]),
    ] {
        let values = values.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let filled = baton_plan::Kit::find(kit).unwrap().fill(&values).unwrap();
        texts.extend(filled.files.into_iter().map(|file| file.text));
    }
    for text in texts {
        let mut instance = baton_plan::parse_yaml(&text).unwrap();
        validator.validate(&instance).unwrap_or_else(|error| panic!("{error} in\n{text}"));
        instance["spec"]["misspelt"] = true.into();
        assert!(!validator.is_valid(&instance), "{text}");
    }
}

#[test]
fn the_schema_refuses_what_an_editor_can_see() {
    let validator = jsonschema::validator_for(&baton_plan::schema()).unwrap();
    for file in [
        "key-unknown",
        "key-missing-name",
        "idempotent-missing",
        "action-two",
        "action-none",
        "duration-bare",
        "undo-nothing",
        "param-type",
        "wrong-kind",
        "region-name",
        "needs-text",
        "approval-words",
        "draws",
        "in-mode-kind",
        "manual",
        "modes",
        "on-failure-mapping",
        "resources",
        "retry-jitter",
        "template-keys",
        "undo-idempotent",
    ] {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/bad").join(file).with_extension("yaml");
        assert!(!validator.is_valid(&value(&path)), "{file} is valid by the schema");
    }
}

fn value(path: &Path) -> serde_json::Value {
    baton_plan::parse_yaml(&fs::read_to_string(path).unwrap()).unwrap()
}

fn survives<T: serde::Serialize + serde::de::DeserializeOwned + PartialEq + std::fmt::Debug>(what: &T) {
    let text = serde_json::to_string(what).unwrap();
    assert_eq!(serde_json::from_str::<T>(&text).unwrap(), *what);
}

/// What is done to a plan is done to the log as well: its bytes are the derived ones, and reading them gives it back.
#[test]
fn a_plan_survives_being_written_and_read() {
    for path in plans("good") {
        match check_document(&fs::read_to_string(path).unwrap(), builtin()).unwrap() {
            CheckedDocument::Plan(checked) => survives(&checked.plan),
            CheckedDocument::StepTemplate { template, .. } => survives(&template),
        }
    }
}

/// Everything that is written one after the other stays so: nothing is sorted on the way through the log.
#[test]
fn the_order_of_everything_survives() {
    let source = "{apiVersion: baton/v1, kind: Plan, metadata: {name: p}, spec: {
        params: {z: {type: string, enum: [c, a, b], default: a}, a: {type: string, default: ''}, m: {type: list, default: [y, x]}},
        resources: {net: 1, disk: 2, cpu: 3}, locks: [z, a, m],
        steps: [
            {name: z, noop: {}}, {name: a, noop: {}}, {name: m, noop: {}},
            {name: b, needs: [m, z, a], region: east, idempotent: true, command: ./b, draws: {disk: 1, cpu: 1, net: 1},
             locks: [y, x], forEach: [q, p], modes: [drill, graceful], noEffect: [9, 3]},
            {name: c, plan: {name: other, params: {z: 1, a: 2}}},
            {name: d, approval: {message: Go?, roles: [z, a]}}]}}";
    let plan = baton_plan::check(source).unwrap_or_else(|problems| panic!("{problems:#?}")).plan;
    let read: Plan = serde_json::from_str(&serde_json::to_string(&plan).unwrap()).unwrap();
    let output = |of: &str, field: &str| {
        entries(&read).into_iter().find(|entry| entry.of == of && entry.field == field).unwrap().value
    };
    let names: Vec<_> = read.params.iter().map(|param| param.name.as_str()).collect();
    assert_eq!(names, ["z", "a", "m"]);
    let resources: Vec<_> = read.resources.iter().map(|resource| resource.name.as_str()).collect();
    assert_eq!(resources, ["net", "disk", "cpu"]);
    let steps: Vec<_> = read.steps.iter().map(|step| step.name.as_str()).collect();
    assert_eq!(steps, ["z", "a", "m", "b", "c", "d"]);
    assert_eq!(read.steps[3].needs, [2, 0, 1]);
    assert_eq!(output("param z", "enum"), r#"["c", "a", "b"]"#);
    assert_eq!(output("param m", "default"), "y,x");
    assert_eq!(output("plan", "locks"), r#"["z", "a", "m"]"#);
    assert_eq!(output("step b", "draws"), "disk: 1, cpu: 1, net: 1");
    assert_eq!(output("step b", "locks"), r#"["y", "x"]"#);
    assert_eq!(output("step b", "forEach.items"), r#"["q", "p"]"#);
    assert_eq!(output("step b", "modes"), "drill, graceful");
    assert_eq!(output("step b", "noEffect"), "9, 3");
    assert_eq!(output("step d", "approval.roles"), r#"["z", "a"]"#);
    let Action::Child(child) = &read.steps[4].work.action else { panic!("{:?}", read.steps[4]) };
    assert_eq!(child.params.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>(), ["z", "a"]);
}

/// What the file says, or what is wrong with it.
fn read_automation(name: &str, source: &str) -> String {
    match check_automation(source, builtin()) {
        Err(problems) => render(source, name, &problems),
        Ok(Automation::Trigger(trigger)) => {
            format!("{:#?}\n{:#?}\n{:#?}\n", trigger.when, trigger.then, trigger.hold)
        }
        Ok(Automation::Notification(told)) => {
            format!("{:?} {:?}\n{}", told.on, told.plans, listed_entries(&told.plan))
        }
        Ok(Automation::Drill(drill)) => {
            let schedule = drill.format_start();
            format!("{} {schedule} {:?}\n{}", drill.target, drill.stop_when, listed_entries(&drill.plan))
        }
        Ok(Automation::Service(service)) if service.managed.is_some() => {
            let steps =
                |plan: &Plan| Vec::from_iter(plan.steps.iter().map(|step| step.name.as_str())).join(" ");
            service.generated_plans().iter().map(|plan| format!("{}: {}\n", plan.name, steps(plan))).collect()
        }
        Ok(Automation::Service(service)) => format!("{service:#?}\n"),
        Ok(Automation::Dataset(dataset)) => {
            let copies = dataset.copies.iter().map(|(region, copy)| {
                let probe =
                    copy.behind.as_ref().map(|probe| (&probe.region, &probe.params, probe.timeout_ms));
                format!("{region}: {:?}, sync {}, every {:?}, {probe:?}\n", copy.by, copy.sync, copy.every_ms)
            });
            format!("{} {:?}\n{}", dataset.home, dataset.rpo_ms, copies.collect::<String>())
        }
    }
}

fn listed_entries(plan: &Plan) -> String {
    entries(plan).iter().map(|entry| format!("{} {}: {}\n", entry.of, entry.field, entry.value)).collect()
}

#[test]
fn automations_are_read_or_refused_with_the_recorded_words() {
    let files = plans("automation");
    assert!(files.len() >= 12, "{files:?}");
    for path in files {
        let source = fs::read_to_string(&path).unwrap();
        assert!(is_automation(&source));
        if let Some(difference) = differs(&path, &read_automation(&name(&path), &source)) {
            panic!("{difference}");
        }
        // As people save files on Windows.
        let saved = format!("\u{feff}{}", source.replace('\n', "\r\n"));
        assert_eq!(check_automation(&saved, builtin()).is_ok(), check_automation(&source, builtin()).is_ok());
    }
}

#[test]
fn an_answer_with_two_meanings_gets_a_warning() {
    let both = |code: &str, first: &str, second: &str| {
        vec![format!("`{code}` is in both `{first}` and `{second}`, and only `{first}` counts")]
    };
    for (work, expected) in [
        (
            "http: {url: 'http://a/', already: [409], noEffect: [429, 409]}",
            both("409", "already", "noEffect"),
        ),
        ("http: {url: 'http://a/', already: [208], noEffect: [208]}", both("208", "already", "noEffect")),
        ("http: {url: 'http://a/', expect: [200], noEffect: [200, 204]}", both("200", "expect", "noEffect")),
        (
            "command: a, probe: {http: {url: 'http://a/', expect: [404], absent: [404]}}",
            both("404", "expect", "absent"),
        ),
        (
            "postgres: {host: h, user: u, sql: s, already: ['42710'], noEffect: [42710]}",
            both("42710", "already", "noEffect"),
        ),
        (
            "http: {url: 'http://a/', noEffect: [204]}",
            vec!["`204` is in `noEffect`, but 200 to 299 mean success".to_owned()],
        ),
        ("http: {url: 'http://a/', expect: [200, 409], already: [409], noEffect: [429]}", Vec::new()),
    ] {
        let head = "apiVersion: baton/v1\nkind: Plan\nmetadata: {name: p}";
        let source =
            format!("{head}\nspec: {{steps: [{{name: a, region: east, idempotent: true, {work}}}]}}\n");
        let checked = baton_plan::check(&source).expect("it is refused");
        let messages: Vec<_> = checked.warnings.into_iter().map(|warning| warning.message).collect();
        assert_eq!(messages, expected, "{work}");
    }
}
