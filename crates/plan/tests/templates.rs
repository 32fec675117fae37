//! Step templates: what a plan gets from one, and what is said when the two do not fit.

use baton_plan::plan::{Action, Command};
use baton_plan::template::Catalogue;
use baton_plan::{Checked, CheckedDocument, Problem, StepTemplate, builtin, check, check_document, entries};

/// The step templates of some files, each registered as often as it is given.
struct Shelf(Vec<StepTemplate>);

impl Catalogue for Shelf {
    fn find(&self, name: &str, version: Option<u32>) -> Option<(u32, StepTemplate)> {
        let versions = (1..).zip(self.0.iter().filter(|template| template.name == name));
        let found = versions.filter(|(number, _)| version.is_none_or(|version| version == *number)).last();
        found.map(|(number, template)| (number, template.clone()))
    }

    fn names(&self) -> Vec<String> {
        self.0.iter().map(|template| template.name.clone()).collect()
    }
}

fn template(source: &str) -> StepTemplate {
    match check_document(source, builtin()).unwrap_or_else(|problems| panic!("{problems:#?}")) {
        CheckedDocument::StepTemplate { template, .. } => template,
        CheckedDocument::Plan(checked) => panic!("{checked:?}"),
    }
}

fn plan(spec: &str, shelf: &Shelf) -> Result<Checked, Vec<Problem>> {
    let source = format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: p}}\nspec:\n{spec}");
    match check_document(&source, shelf)? {
        CheckedDocument::Plan(checked) => Ok(checked),
        CheckedDocument::StepTemplate { template, .. } => panic!("{template:?}"),
    }
}

fn shelf() -> Shelf {
    let (promote, people) =
        (include_str!("good/template-command.yaml"), include_str!("good/template-people.yaml"));
    Shelf(vec![template(promote), template(&people.replace("name: promote", "name: consent"))])
}

/// What the plan says of a step, a line each.
fn describe(checked: &Checked, step: &str) -> String {
    let of = format!("step {step}");
    let entries = entries(&checked.plan).into_iter().filter(|entry| entry.of == of);
    entries.map(|entry| format!("{}: {}", entry.field, entry.value)).collect::<Vec<_>>().join("\n")
}

fn refused(spec: &str) -> String {
    let problems = plan(spec, &shelf()).expect_err("it is accepted");
    problems.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")
}

#[test]
fn a_step_has_the_template_s_work_under_its_own_name() {
    let checked = plan(
        "
  params: {target: {type: region}, db: {type: string}}
  steps:
    - name: promote-orders
      uses: promote
      with: {host: \"${params.db}\", to: \"${params.target}\", peers: [a, b]}
",
        &shelf(),
    )
    .unwrap();
    insta::assert_snapshot!(describe(&checked, "promote-orders"));
}

#[test]
fn what_the_step_says_wins() {
    let checked = plan(
        "
  steps:
    - name: a
      uses: promote@1
      region: north
      with: {host: db-1, to: west}
      timeout: 1m
      retry: {attempts: 5}
      estimate: 2s
    - name: b
      uses: consent
      with: {what: the move}
      timeout: 10m
",
        &shelf(),
    )
    .unwrap();
    let a = describe(&checked, "a");
    for line in
        ["region: north", "timeout: 1m", "retry: 5 attempts, pauses 1s to 1m, jitter 20%", "estimate: 2s"]
    {
        assert!(a.lines().any(|found| found == line), "{line} is not in\n{a}");
    }
    assert!(describe(&checked, "b").contains("approval: Go on with ${params.what}?\n"));
    assert!(describe(&checked, "b").contains("approval.timeout: 10m"));
}

#[test]
fn a_version_is_the_one_that_was_asked_for_or_the_newest() {
    let older = include_str!("good/template-people.yaml");
    let newer = older.replace("Go on", "Continue");
    let shelf = Shelf(vec![template(older), template(&newer)]);
    let step = |uses: &str| format!("  steps:\n    - {{name: a, uses: {uses}, with: {{what: it}}}}\n");
    for (uses, version, word) in
        [("promote", 2, "Continue"), ("promote@2", 2, "Continue"), ("promote@1", 1, "Go on")]
    {
        let checked = plan(&step(uses), &shelf).unwrap();
        assert_eq!(checked.plan.steps[0].uses.as_ref().unwrap().version, version);
        assert!(describe(&checked, "a").contains(word));
    }
    let problems = plan(&step("promote@3"), &shelf).unwrap_err();
    assert_eq!(problems[0].message, "step template `promote` has no version 3");
}

#[test]
fn what_does_not_fit_is_said_where_it_stands() {
    insta::assert_snapshot!(refused(
        "
  steps:
    - {name: a, uses: promote, with: {host: DB_1, port: 0, to: West}}
    - {name: b, uses: promote, with: {port: five, to: west, peers: [x, \"y,z\"]}}
    - {name: c, uses: consent, with: {what: it}, region: east, retry: {attempts: 2}, success: 'true'}
    - {name: d, uses: consnet, with: {what: it}}
"
    ));
}

#[test]
fn a_step_without_a_region_takes_the_template_s_and_else_the_plan_s() {
    let no_region = include_str!("good/template-command.yaml").replace("  region: ${params.to}\n", "");
    let shelf = Shelf(vec![template(&no_region)]);
    let step = "  steps:\n    - {name: a, uses: promote, with: {host: db, to: west}}\n";
    let checked = plan(&format!("  defaults: {{region: south}}\n{step}"), &shelf).unwrap();
    assert_eq!(checked.plan.steps[0].region.as_ref().unwrap().to_string(), "south");
    assert!(plan(step, &shelf).unwrap_err()[0].message.contains("has no region"));
}

#[test]
fn a_template_that_may_not_be_repeated_cannot_be_made_to() {
    let bare = "apiVersion: baton/v1\nkind: StepTemplate\nmetadata: {name: charge}\nspec: {idempotent: false, command: ./charge}\n";
    let step = "  steps:\n    - {name: a, region: east, uses: charge, retry: {attempts: 2}}\n";
    let problems = plan(step, &Shelf(vec![template(bare)])).unwrap_err();
    assert!(problems[0].message.contains("cannot be retried"), "{problems:?}");
}

#[test]
fn an_undo_needs_a_region_whoever_wrote_it() {
    let wait = "apiVersion: baton/v1\nkind: StepTemplate\nmetadata: {name: pause}\nspec: {wait: 3s, undo: {command: ./back, idempotent: true}}\n";
    let shelf = Shelf(vec![template(wait)]);
    let problems = plan("  steps:\n    - {name: a, uses: pause}\n", &shelf).unwrap_err();
    assert!(problems[0].message.contains("no region to run it in"), "{problems:?}");
    assert!(plan("  steps:\n    - {name: a, region: east, uses: pause}\n", &shelf).is_ok());
}

#[test]
fn a_step_template_is_no_plan() {
    let problems = check(include_str!("good/template-people.yaml")).unwrap_err();
    assert_eq!(problems.len(), 1);
    assert_eq!(problems[0].message, "this is a step template, and a plan is needed here");
}

/// What the template does, done: written, found by its probe, and taken back.
#[test]
fn the_template_of_the_binary_does_what_it_says() {
    let folder = std::env::temp_dir().join(format!("baton-write-file-{}", std::process::id()));
    std::fs::create_dir_all(&folder).unwrap();
    let (_, template) = builtin().find("write-file", None).unwrap();
    let (path, outputs) = (folder.join("motd"), folder.join("outputs"));
    let run = |command: &Command| {
        let Command::Argv(arguments) = command else { panic!("{command:?}") };
        let filled = arguments.iter().map(|argument| argument.to_string());
        let filled = filled.map(|text| match text.as_str() {
            "${params.path}" => path.to_str().unwrap().to_owned(),
            "${params.text}" => "two\nlines\n".to_owned(),
            other => other.replace("$${", "${"),
        });
        let filled: Vec<String> = filled.collect();
        let mut process = std::process::Command::new(&filled[0]);
        process.args(&filled[1..]).env("BATON_TOKEN", "7").env("BATON_OUTPUT", &outputs);
        process.env("BATON_RUN", "run-1").env("BATON_STEP", "write");
        process.status().unwrap().code().unwrap()
    };
    let Action::Command(write) = &template.work.action else { panic!("{template:?}") };
    let probe = &template.work.probe.as_ref().unwrap().command;
    let Action::Command(undo) = &template.undo.as_ref().unwrap().action else { panic!("{template:?}") };
    let holds = || std::fs::read_to_string(&path).ok();
    assert_eq!(run(probe), 1, "it is not there yet");
    assert_eq!((run(write), run(write), run(probe)), (0, 0, 0));
    assert_eq!(std::fs::read_to_string(&path).unwrap(), "two\nlines\n");
    assert_eq!(std::fs::read_to_string(&outputs).unwrap().lines().next(), Some("bytes=10"));
    assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 2, "no temporary file is left");
    std::fs::write(&path, "two\nlines").unwrap();
    assert_eq!(run(probe), 1, "another text is another file");
    assert_eq!((run(undo), holds().as_deref()), (0, Some("two\nlines")), "it is somebody else's");
    std::fs::write(&path, "two\nlines\n").unwrap();
    assert_eq!((run(undo), run(undo), holds()), (0, 0, None));
    // What was there before comes back.
    std::fs::write(&path, "before").unwrap();
    assert_eq!((run(write), run(write), run(probe)), (0, 0, 0));
    assert_eq!((run(undo), run(undo), holds().as_deref()), (0, 0, Some("before")));
    std::fs::remove_dir_all(&folder).unwrap();
}

/// Agents of the first release do not understand an authority that is left empty.
#[test]
fn tls_is_in_the_plan_only_where_it_is_asked_for() {
    for (tls, is_there) in [("", false), (", tls: host", true), (", tls: \"${params.ca}\"", true)] {
        let source = format!(
            "apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: p}}\nspec:\n  params: {{ca: {{type: string}}}}\n  steps:\n\
             \x20   - {{name: promote, region: west, uses: postgres-promote, with: {{host: db{tls}}}}}\n"
        );
        let Ok(CheckedDocument::Plan(checked)) = check_document(&source, builtin()) else {
            panic!("{source}")
        };
        let work = format!("{:?}", checked.plan.steps[0].work);
        assert_eq!(work.matches("(\"tls\", ").count(), if is_there { 2 } else { 0 }, "{work}");
    }
}

#[test]
fn a_number_from_a_parameter_is_refused_in_a_template() {
    for (work, path) in [
        ("wait: '${params.x}'", "spec.wait"),
        ("command: a, idempotent: true, timeout: '${params.x}'", "spec.timeout"),
        (
            "command: a, idempotent: true, undo: {command: b, idempotent: true, timeout: '${params.x}'}",
            "spec.undo.timeout",
        ),
    ] {
        let head = "apiVersion: baton/v1\nkind: StepTemplate\nmetadata: {name: t}";
        let source = format!("{head}\nspec: {{params: {{x: {{type: duration}}}}, {work}}}\n");
        let problems = check_document(&source, builtin()).expect_err("it is accepted");
        assert_eq!(problems[0].path, path);
        assert_eq!(problems[0].message, "a number can come from a parameter only in a plan");
    }
}

#[test]
fn a_field_that_takes_no_reference_says_so() {
    for (work, key) in [
        ("command: a, idempotent: '${params.x}'", "idempotent"),
        ("command: a, idempotent: true, estimate: '${params.x}'", "estimate"),
        ("command: a, idempotent: true, retry: {attempts: 2, jitter: '${params.x}'}", "jitter"),
        ("http: {url: 'http://a/', method: '${params.x}'}, idempotent: true", "method"),
    ] {
        let head = "apiVersion: baton/v1\nkind: StepTemplate\nmetadata: {name: t}";
        let source = format!("{head}\nspec: {{params: {{x: {{type: duration}}}}, {work}}}\n");
        let problems = check_document(&source, builtin()).expect_err("it is accepted");
        assert_eq!(problems[0].message, format!("`{key}` cannot come from a parameter or another reference"));
    }
}

#[test]
fn a_step_template_cannot_multiply_a_plan_without_limit() {
    let refusal = |params: &str, argument: &str, steps: usize| {
        let head = "apiVersion: baton/v1\nkind: StepTemplate\nmetadata: {name: t}\nspec:\n  params:\n";
        let first = format!("    p0: {{type: string, default: {}}}\n", "x".repeat(60_000));
        let step = format!("  region: east\n  idempotent: true\n  command: [echo, '{argument}']\n");
        let shelf = Shelf(vec![template(&format!("{head}{first}{params}{step}"))]);
        let steps: String = (0..steps).map(|step| format!("    - {{name: s{step}, uses: t}}\n")).collect();
        plan(&format!("  steps:\n{steps}"), &shelf).map(drop).unwrap_err().remove(0).message
    };
    let doubled =
        |n: usize| format!("    p{}: {{type: string, default: '${{params.p{n}}}${{params.p{n}}}'}}\n", n + 1);
    assert!(refusal(&(0..10).map(doubled).collect::<String>(), "a", 1).contains("more than 1 MiB"));
    assert!(refusal("", &"${params.p0}".repeat(300), 1).contains("the limit is 16 MiB"));
    assert!(refusal("", "a", 600).contains("the limit is 32 MiB"));
}
