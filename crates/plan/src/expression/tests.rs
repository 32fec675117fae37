//! Tests for parsing and evaluating conditions.

use std::collections::BTreeMap;

use super::*;
use crate::plan::ParamKind;

fn facts() -> Facts {
    let text = |text: &str| text.to_owned();
    let outputs = BTreeMap::from([(text("seconds"), text("12"))]);
    Facts {
        params: BTreeMap::from([
            (text("to"), (ParamKind::Region, text("west"))),
            (text("count"), (ParamKind::Integer, text("3"))),
            (text("deep"), (ParamKind::Boolean, text("true"))),
        ]),
        run: BTreeMap::from([(text("mode"), text("graceful")), (text("drill"), text("false"))]),
        steps: BTreeMap::from([(text("lag-check"), StepFacts { status: text("succeeded"), outputs })]),
        objectives: BTreeMap::from([(text("rpo"), 12_500)]),
        data: BTreeMap::from([(
            text("orders"),
            BTreeMap::from([
                (text("west"), CopyFacts { behind_ms: Some(400), ready: true, ..CopyFacts::default() }),
                (text("north"), CopyFacts::default()),
            ]),
        )]),
        services: BTreeMap::new(),
        answer: None,
        item: None,
    }
}

fn answer(source: &str) -> Result<bool, String> {
    Expression::parse(source).unwrap_or_else(|error| panic!("{source}: {error}")).evaluate(&facts())
}

#[test]
fn conditions_read_params_run_and_steps_with_their_types() {
    for (source, expected) in [
        ("params.to == 'west' && params.count + 1 == 4 && params.deep", true),
        ("run.drill", false),
        ("run.mode == 'graceful' ? !run.drill : false", true),
        (r#"int(steps["lag-check"].outputs.seconds) <= 30"#, true),
        (r#"double(steps["lag-check"].outputs.seconds) > 30.5"#, false),
        (r#"steps["lag-check"].status == "succeeded""#, true),
        (r#"double(steps["lag-check"].outputs.seconds) <= objectives.rpo && objectives.rpo == 12.5"#, true),
        ("data.orders.west.behind_ms <= 400 && data.orders.west.ready", true),
        ("data.orders[params.to].behind_ms <= objectives.rpo * 1000.0", true),
        ("data.orders.north.behind_ms <= 86400000", false),
        (r#"has(steps["lag-check"].outputs.other)"#, false),
        (r#""seconds" in steps["lag-check"].outputs"#, true),
        ("['west', 'east'].exists(region, region == params.to)", true),
        ("params.to.startsWith('w') && size(params.to) == 4", true),
    ] {
        assert_eq!(answer(source), Ok(expected), "{source}");
    }
}

#[test]
fn success_reads_what_the_action_answered() {
    let text = |text: &str| text.to_owned();
    let outputs = BTreeMap::from([(text("timeline"), text("7"))]);
    let answer =
        AnswerFacts { exit_code: 3, stdout: text("server promoting\n"), stderr: text("slow disk"), outputs };
    let facts = Facts { answer: Some(answer), ..facts() };
    for (source, expected) in [
        ("exit_code == 0 || exit_code == 3", true),
        ("stdout.contains('promoted')", false),
        ("stderr.contains('slow')", true),
        ("int(outputs.timeline) > 6 && 'timeline' in outputs && size(outputs) == 1", true),
        (
            r#"outputs["timeline"] == "7" && params.to == 'west' && steps["lag-check"].outputs.seconds == '12'"#,
            true,
        ),
    ] {
        let (success, _) = Expression::read(source, ExpressionScope::Answer).unwrap();
        assert_eq!(success.evaluate(&facts), Ok(expected), "{source}");
    }
    let (success, used_names) = Expression::read("outputs.other == ''", ExpressionScope::Answer).unwrap();
    assert!(success.evaluate(&facts).unwrap_err().contains("there is no `other`"));
    assert_eq!(used_names, UsedNames::default());
    assert_eq!(success.references(), UsedNames::default());
}

#[test]
fn a_list_is_a_list_in_a_condition() {
    let list = ("shards".to_owned(), (ParamKind::List, "a,b, c".to_owned()));
    let facts = Facts { params: [list].into(), ..Facts::default() };
    for source in ["size(params.shards) == 3", "'c' in params.shards", "params.shards.all(s, size(s) == 1)"] {
        assert_eq!(Expression::parse(source).unwrap().evaluate(&facts), Ok(true), "{source}");
    }
}

#[test]
fn what_has_no_answer_says_why() {
    insta::assert_snapshot!(
        [
            "1 + 1",
            r#"steps["lag-check"].outputs.other == "1""#,
            r#"steps["lag-check"].outputs.seconds > 30"#,
            "params.count / 0 == 1"
        ]
        .map(|source| answer(source).unwrap_err())
        .join("\n")
    );
}

#[test]
fn what_is_wrong_is_said_when_it_is_read() {
    let wrong = [
        "",
        "params.to ==",
        "a b",
        "params.to == west",
        "steps.lag-check.outputs.seconds == '1'",
        "params",
        "steps.all(s, true)",
        "run.age > 1",
        "steps.a.seconds == '1'",
        "lower(params.to) == 'x'",
        "params.to.matches('(a+)+')",
        "Foo{a: 1} == 1",
        "[1].all(a, [1].all(b, true))",
        "'a",
        "exit_code == 0",
    ];
    let messages = wrong.map(|source| format!("{source}\n  {}", Expression::parse(source).unwrap_err()));
    insta::assert_snapshot!(messages.join("\n"));
}

#[test]
fn it_says_what_it_asks_about() {
    let asked = Expression::parse(
        r#"params.to == run.id || steps["a-b"].status == 'x' || [1].all(params, params.x == 1)"#,
    )
    .unwrap();
    assert_eq!(
        asked.references(),
        UsedNames {
            params: ["to".to_owned()].into(),
            steps: ["a-b".to_owned()].into(),
            ..UsedNames::default()
        }
    );
    let outputs = Expression::parse(r#"steps.a.outputs.k == '' || has(steps["b"].outputs.k)"#).unwrap();
    assert_eq!(outputs.references().outputs, ["a".to_owned(), "b".to_owned()].into());
}

/// Tests run with 2 MiB of stack, like the leader's own threads.
#[test]
fn hostile_conditions_are_refused_and_the_largest_ones_fit_the_stack() {
    let refused = [
        vec!["1"; 3000].join("+"),
        "(".repeat(2000),
        format!("{}1{} == 1", "(".repeat(100), ")".repeat(100)),
        "!".repeat(4000) + "true",
        "-".repeat(4000) + "1",
        "a".to_owned() + &".b".repeat(1500),
        "[".repeat(300),
        "{1:".repeat(300),
        "true ? ".repeat(500),
        "1 in ".repeat(500) + "[1]",
        "x".repeat(5000),
        "\"".repeat(3000),
        "\\".repeat(3000),
        "'".repeat(4001),
    ];
    for source in refused {
        assert!(Expression::parse(&source).is_err(), "{}", &source[..20]);
    }
    let fits = [
        format!("{} == 200", vec!["1"; 200].join("+")),
        format!("{}1{} == 1", "(".repeat(24), ")".repeat(24)),
        vec!["true"; 120].join(" && "),
        vec!["false"; 120].join("||") + " || true",
        "!".repeat(240) + "true",
        "false ? false : ".repeat(80) + "true",
        format!("{}1{} == [1] || true", "[".repeat(20), "]".repeat(20)),
    ];
    for source in fits {
        let read = Expression::parse(&source).map(|expression| expression.evaluate(&Facts::default()));
        assert_eq!(read, Ok(Ok(true)), "{}", &source[..20]);
    }
}

#[test]
fn a_condition_that_could_fill_the_memory_has_no_answer() {
    let mut facts = facts();
    let hosts: Vec<_> = (0..10_000).map(|host| format!("h{host}")).collect();
    facts.params.insert("hosts".into(), (ParamKind::List, hosts.join(",")));
    facts.params.insert("long".into(), (ParamKind::String, "x".repeat(10_000)));
    let evaluate = |text: &str| Expression::parse(text).unwrap().evaluate(&facts);
    for text in [
        format!("size([params.long]{}) > 0", ".map(x, x + x)".repeat(14)),
        format!("size([[params.long]]{}) > 0", ".map(x, [x[0] + x[0]])".repeat(14)),
        "size(params.hosts.map(host, host + params.long)) > 0".to_owned(),
        "size([params.hosts][0].map(host, {host: params.long})) > 0".to_owned(),
    ] {
        assert!(evaluate(&text).unwrap_err().contains("more than 64 MiB"), "{text}");
    }
    assert_eq!(evaluate("params.hosts.all(host, !params.long.contains(host))"), Ok(true));
    assert_eq!(
        evaluate("size(params.hosts.filter(host, host == 'h1').map(host, host + '.example')) == 1"),
        Ok(true)
    );
}

#[test]
fn paths_come_from_the_syntax_tree() {
    let reads = |source: &str, path: &[&str]| Expression::parse(source).unwrap().reads(path).unwrap();
    for source in ["run.mode == 'a'", "run['mode'] == 'a'", "run . mode == 'a'", r"run['\x6dode'] == 'a'"] {
        assert!(reads(source, &["run", "mode"]) && !reads(source, &["run", "silent"]), "{source}");
    }
    for source in ["params.a == 'run.mode'", "run.drill", "[{'mode': 1}].all(run, run.mode == 1)"] {
        assert!(!reads(source, &["run", "mode"]), "{source}");
    }
    assert!(reads("data.orders[params.to].ready", &["data", "*", "west"]));
    assert!(!reads("params.database == ''", &["data"]));
    for whole in ["run[params.a] == ''", "dyn(run).mode == ''", "[run].all(one, one.mode == '')"] {
        assert!(Expression::parse(whole).is_err(), "{whole}");
    }
}

#[test]
fn json_has_only_the_source() {
    let parsed = Expression::parse("run['mode'] == 'a'").unwrap();
    let json = serde_json::to_value(&parsed).unwrap();
    assert_eq!(json, parsed.source());
    let read: Expression = serde_json::from_value(json).unwrap();
    assert_eq!(read, parsed);
    assert_eq!(read.reads(&["run", "mode"]), None);
    assert!(read.may_read(&["run", "mode"]) && !read.may_read(&["data"]));
}

#[test]
fn a_calculation_with_two_kinds_of_numbers_is_found_before_it_fails() {
    for (source, fails) in [
        ("data.orders[params.to].behind_ms / 1000.0 <= objectives.rpo", true),
        ("data.orders.west.behind_ms <= objectives.rpo * 1000", true),
        ("data.orders.west.behind_ms <= objectives.rpo * 1000.0 - 5", true),
        ("data.orders.west.behind_ms <= objectives.rpo * 1000.0", false),
        ("double(data.orders.west.behind_ms) / 1000.0 <= objectives.rpo", false),
        ("params.count * 2 > 1.5", false),
    ] {
        let condition = Expression::parse(source).unwrap();
        assert_eq!(
            (
                condition.mixes_numbers(),
                condition.evaluate(&facts()).is_err_and(|why| why.contains("convert"))
            ),
            (fails, fails),
            "{source}"
        );
    }
}
