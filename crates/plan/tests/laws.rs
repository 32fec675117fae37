//! Laws that hold for all plans: a step means the same in every place, and `plan diff` misses no change.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use baton_plan::size::{self, MAX_PLAN_BYTES};
use baton_plan::{Change, Checked, Plan, check, diff, entries};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::Value;

/// Where a work can be written.
#[derive(Debug, Clone, Copy, PartialEq)]
enum WorkPosition {
    Steps,
    Finally,
    Undo,
    InMode,
    UndoInFinally,
    InModeInFinally,
}

const PLACES: [WorkPosition; 6] = [
    WorkPosition::Steps,
    WorkPosition::Finally,
    WorkPosition::Undo,
    WorkPosition::InMode,
    WorkPosition::UndoInFinally,
    WorkPosition::InModeInFinally,
];

/// A plan in which the step `it` does this work. Step `maybe` can fail, and step `login` has the secret `TOKEN`.
fn source(position: WorkPosition, work: &str) -> String {
    let it = match position {
        WorkPosition::Steps | WorkPosition::Finally => work.to_owned(),
        WorkPosition::Undo | WorkPosition::UndoInFinally => {
            format!("command: [true], idempotent: true, timeout: 1m, undo: {{{work}}}")
        }
        WorkPosition::InMode | WorkPosition::InModeInFinally => {
            format!("noop: {{}}, inMode: {{ungraceful: {{{work}}}}}")
        }
    };
    let steps = format!("{{name: maybe, optional: true, noop: {{}}}}, {{name: it, needs: [maybe], {it}}}");
    let login =
        "{name: login, idempotent: true, timeout: 1m, command: {run: x, secrets: {TOKEN: 'env:TOKEN'}}}";
    let sections = match position {
        WorkPosition::Steps | WorkPosition::Undo | WorkPosition::InMode => {
            format!("steps: [{login}, {steps}]")
        }
        _ => format!("steps: [{login}], finally: [{steps}]"),
    };
    format!(
        "{{apiVersion: baton/v1, kind: Plan, metadata: {{name: p, owner: sre}},
          spec: {{params: {{to: {{type: region}}}}, defaults: {{region: west}}, {sections}}}}}"
    )
}

fn checked(position: WorkPosition, work: &str) -> Checked {
    check(&source(position, work)).unwrap_or_else(|problems| panic!("{position:?}, {work}: {problems:#?}"))
}

/// The keys of a work that is valid in every place.
fn works() -> impl Strategy<Value = String> {
    let commands = || {
        select(&[
            "command: ./a",
            "command: [./promote, '${params.to}']",
            "command: 'echo ${params.to}'",
            "command: [echo, '{{to}}']",
            "command: [echo, '${steps.maybe.outputs.key}']",
            "command: 'echo $TOKEN'",
            "command: {run: ./a, env: {A: b}, secrets: {KEY: 'file:/key'}}",
            "http: {url: 'https://a.test/${steps.maybe.outputs.key}', json: {a: 1}}",
            "http: {url: 'https://a.test/${steps.maybe.outputs.key}', json: {a: '1'}}",
        ])
    };
    let success = select(&[
        "",
        ", success: 'exit_code == 0'",
        ", success: 'steps.maybe.outputs.key == stdout'",
        ", success: 'stdout == \"${params.to}\"'",
    ]);
    let timeout = select(&["", ", timeout: 5m", ", timeout: 20s"]);
    (commands(), any::<bool>(), prop::option::of(commands()), success, timeout).prop_map(
        |(action, idempotent, probe, success, timeout)| {
            let probe = probe.map(|probe| format!(", probe: {{{probe}}}")).unwrap_or_default();
            format!("{action}, idempotent: {idempotent}{probe}{success}{timeout}")
        },
    )
}

/// The codes of the findings about `it`, without those that do not apply in this place.
fn findings(checked: &Checked, position: WorkPosition) -> BTreeSet<&'static str> {
    let exempt: &[&str] = match position {
        WorkPosition::Steps | WorkPosition::InMode => &[],
        // `finally` is not on the critical path, and is not undone with the run.
        WorkPosition::Finally | WorkPosition::InModeInFinally => &["B202", "B204"],
        // The step itself has the estimate and the undo. An undo promotes only after the new primary was undone.
        WorkPosition::Undo | WorkPosition::UndoInFinally => &["B101", "B202", "B204"],
    };
    let of_step = checked.findings.iter().filter(|finding| finding.step.as_deref() == Some("it"));
    of_step.map(|finding| finding.code).filter(|code| !exempt.contains(code)).collect()
}

/// The size and the secrets of `it`.
fn size_and_secrets(plan: &Plan) -> (usize, Vec<String>) {
    let step = plan.all_steps().find(|step| step.name == "it").unwrap();
    (step.size(false, &|_| 1000), step.secret_sources().iter().map(ToString::to_string).collect())
}

/// The changed fields, without the place.
fn changes(old: &Plan, new: &Plan) -> BTreeSet<String> {
    let changes = diff(old, new).into_iter().map(|change| match change {
        Change::Changed { of, field, before, after } if of.ends_with("step it") => {
            let field = field.trim_start_matches("undo.").trim_start_matches("inMode.ungraceful.");
            format!("{field}: {before:?} → {after:?}")
        }
        other => panic!("{other}"),
    });
    changes.collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_work_means_the_same_in_every_place(work in works(), other in works()) {
        let (model, other_model) = (checked(WorkPosition::Steps, &work), checked(WorkPosition::Steps, &other));
        let growth = |old: &Plan, new: &Plan| size_and_secrets(new).0.wrapping_sub(size_and_secrets(old).0);
        for position in PLACES {
            let (here, other_here) = (checked(position, &work), checked(position, &other));
            prop_assert_eq!(findings(&here, position), findings(&model, position), "{:?}", position);
            prop_assert_eq!(size_and_secrets(&here.plan).1, size_and_secrets(&model.plan).1, "{:?}", position);
            prop_assert_eq!(growth(&here.plan, &other_here.plan), growth(&model.plan, &other_model.plan), "{:?}", position);
            prop_assert_eq!(changes(&here.plan, &other_here.plan), changes(&model.plan, &other_model.plan), "{:?}", position);
        }
    }
}

/// The roles that a registration needs come from this list.
#[test]
fn a_child_plan_is_listed_or_refused_in_every_place() {
    let children = PLACES.map(|position| {
        let plan = check(&source(position, "plan: pay")).ok()?.plan;
        Some(plan.child_plans().cloned().collect::<Vec<_>>().join(" "))
    });
    assert_eq!(children.each_ref().map(Option::as_deref), [Some("pay"), Some("pay"), None, None, None, None]);
}

#[test]
fn finally_has_the_warnings_of_steps() {
    let warnings = |position| {
        let warnings = checked(position, "command: x, idempotent: true, timeout: 1s, estimate: 1m").warnings;
        warnings.into_iter().map(|warning| warning.message).collect::<Vec<_>>()
    };
    assert_eq!(warnings(WorkPosition::Steps).len(), 1);
    assert_eq!(warnings(WorkPosition::Finally), warnings(WorkPosition::Steps));
}

#[test]
fn finally_counts_for_the_size_of_a_plan() {
    let plan = |steps: usize, finally: usize| {
        let list = |count| {
            (0..count).map(|n| format!("{{name: s{n}, command: x, idempotent: true}},")).collect::<String>()
        };
        format!(
            "{{apiVersion: baton/v1, kind: Plan, metadata: {{name: p}},
              spec: {{defaults: {{region: '{}'}}, steps: [{}], finally: [{}]}}}}",
            "${run.id}".repeat(5000),
            list(steps),
            list(finally)
        )
    };
    let step_bytes = size::of(&check(&plan(1, 1)).unwrap().plan.steps[0]);
    let more_than_half = MAX_PLAN_BYTES / step_bytes / 2 + 2;
    let problems = check(&plan(more_than_half, more_than_half)).unwrap_err();
    assert!(problems[0].path.starts_with("spec.finally") && problems[0].message.contains("32 MiB"));
}

/// The JSON pointers of all values, each with another value of its type.
fn mutations(value: &Value, pointer: &str, found: &mut Vec<(String, Value)>) {
    let other = match value {
        Value::Null => Value::from(1),
        Value::Bool(flag) => Value::from(!flag),
        Value::Number(number) => Value::from(number.as_u64().map_or(0, |number| number.abs_diff(1))),
        Value::String(text) => Value::from(format!("{text}x")),
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                mutations(item, &format!("{pointer}/{index}"), found);
            }
            // Other steps refer to a step by its position, and an empty text can have one piece or none.
            let removed = usize::from(!pointer.ends_with("/steps") && !pointer.ends_with("/pieces"));
            Value::from(&items[removed.min(items.len())..])
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                mutations(field, &format!("{pointer}/{}", name.replace('~', "~0").replace('/', "~1")), found);
            }
            Value::Null
        }
    };
    found.push((pointer.to_owned(), other));
}

/// Whether the checker computes this value from others, so that no file can change it alone.
fn is_derived(pointer: &str) -> bool {
    let is_copy = pointer.starts_with("/finally/") && !pointer.starts_with("/finally/steps/");
    is_copy
        || pointer.starts_with("/rules/") && pointer.contains("/test")
        || ["/needed_version", "/moves_on_silence", "/no_effect"].iter().any(|end| pointer.ends_with(end))
}

#[test]
fn the_diff_names_every_changed_value() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/good");
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut changed = 0;
    for file in files.filter(|file| file.extension().is_some_and(|extension| extension == "yaml")) {
        // Some files are step templates.
        let Ok(Checked { plan: old, .. }) = check(&fs::read_to_string(&file).unwrap()) else { continue };
        let mut json = serde_json::to_value(&old).unwrap();
        let old_entries = entries(&old);
        let mut found = Vec::new();
        mutations(&json, "", &mut found);
        for (pointer, other) in found {
            let original = std::mem::replace(json.pointer_mut(&pointer).unwrap(), other);
            let new = serde::Deserialize::deserialize(&json).ok().filter(|new: &Plan| *new != old);
            *json.pointer_mut(&pointer).unwrap() = original;
            let Some(new) = new else { continue };
            if entries(&new) == old_entries {
                assert!(is_derived(&pointer), "{}: {pointer} has no entry", file.display());
            }
            assert!(!diff(&old, &new).is_empty(), "{}: {pointer}", file.display());
            changed += 1;
        }
    }
    assert!(changed > 3000, "only {changed} values were changed");
}
