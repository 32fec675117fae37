//! Tests for resolving a run's parameters.

use super::*;
use crate::stored::{FIRST, NEWEST};

fn resolve(given: &[(&str, &str)]) -> Result<BTreeMap<String, String>, Vec<String>> {
    let plan = crate::check(include_str!("../../tests/good/everything.yaml")).unwrap().plan;
    plan.resolve_params(
        &given.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
        FIRST,
    )
}

#[test]
fn defaults_fill_what_is_not_given() {
    let values = resolve(&[("count", "-7"), ("patience", "1h")]).unwrap();
    let values: Vec<_> = values.iter().map(|(name, value)| format!("{name}={value}")).collect();
    assert_eq!(values, ["count=-7", "deep=true", "empty=", "patience=1h", "ticket=0042", "to=west-1"]);
}

#[test]
fn all_that_is_wrong_is_said_at_once() {
    let wrong = resolve(&[
        ("cuont", "1"),
        ("count", "1.5"),
        ("deep", "yes"),
        ("to", "EU West"),
        ("patience", "5"),
        ("ticket", "a\0b"),
    ]);
    insta::assert_snapshot!(wrong.unwrap_err().join("\n"));
    let shop = crate::check(include_str!("../../tests/good/shop-failover.yaml")).unwrap().plan;
    insta::assert_snapshot!(shop.resolve_params(&BTreeMap::new(), NEWEST).unwrap_err().join("\n"));
}

/// Starts a run with one value. Returns the value that the run gets, or the errors.
fn start(param: &str, value: &str) -> String {
    let source = format!(
        "{{apiVersion: baton/v1, kind: Plan, metadata: {{name: p}}, spec: {{params: {{p: {{{param}}}}}, steps: [{{name: a, noop: {{}}}}]}}}}"
    );
    let plan = crate::check(&source).unwrap_or_else(|problems| panic!("{problems:#?}")).plan;
    match plan.resolve_params(&[("p".to_owned(), value.to_owned())].into(), NEWEST) {
        Ok(values) => values["p"].clone(),
        Err(problems) => problems.join("\n"),
    }
}

#[test]
fn checks_hold_at_the_start() {
    let cases = [
        ("type: string, enum: [small, large]", vec!["small", "medium", ""]),
        ("type: integer, enum: [1, 2]", vec!["2", "3", "two"]),
        ("type: string, pattern: 'OPS-[0-9]+'", vec!["OPS-7", "OPS-7 or so", "my OPS-7"]),
        ("type: string, pattern: 'a|ab'", vec!["ab", "abc"]),
        ("type: region, pattern: 'eu-.*'", vec!["eu-west", "us-east"]),
        ("type: integer, min: 2, max: 10", vec!["2", "10", "1", "11", "-9223372036854775808"]),
        ("type: duration, min: 30s, max: 1h", vec!["30s", "60m", "29s999ms", "61m", "9999999999999h"]),
        ("type: list, enum: [a, b, c]", vec!["a,c", " a , b ", "[\"c\", \"a\"]", "a,d", ""]),
        ("type: list, pattern: 'h-[0-9]+'", vec!["h-1\nh-2", "h-1,h-x", "[\"h-1,h-2\"]"]),
    ];
    let told = cases.map(|(param, values)| {
        let told: Vec<_> =
            values.iter().map(|value| format!("  {value:?}: {}", start(param, value))).collect();
        format!("{param}\n{}", told.join("\n"))
    });
    insta::assert_snapshot!(told.join("\n"));
}

#[test]
fn a_list_is_bounded() {
    let many = |count: usize| (0..count).map(|n| n.to_string()).collect::<Vec<_>>().join(",");
    assert_eq!(start("type: list", &many(10_000)), many(10_000));
    assert!(start("type: list", &many(10_001)).contains("10000 items at most, and it has 10001"));
    assert!(start("type: list", &"x".repeat(201)).contains("items of 200 characters at most"));
    assert!(start("type: list", "a\u{7}b").contains("without control characters"));
}

#[test]
fn a_truth_value_may_have_capitals_from_the_second_version_on() {
    let source = "{apiVersion: baton/v1, kind: Plan, metadata: {name: p}, spec: {params: {p: {type: boolean}}, steps: [{name: a, noop: {}}]}}";
    let plan = crate::check(source).unwrap().plan;
    let given = [("p".to_owned(), "True".to_owned())].into();
    assert!(plan.resolve_params(&given, FIRST).is_err());
    assert_eq!(plan.resolve_params(&given, NEWEST).unwrap()["p"], "true");
}

#[test]
fn a_default_names_the_parameters_above_it() {
    let plan = "
apiVersion: baton/v1
kind: Plan
metadata: {name: hosts}
spec:
  params:
    to: {type: region, default: west}
    host: {type: string, default: 'db.${params.to}.example'}
    url: {type: string, default: 'https://${params.host}/'}
    home: {type: string, default: '${HOME}'}
    width: {type: integer, default: '${params.many}'}
    many: {type: integer, default: 3}
  steps: [{name: a, region: west, idempotent: true, command: 'true'}]
";
    let wrong = crate::check(plan).unwrap_err();
    assert_eq!(wrong[0].message, "parameter `width` is `${params.many}`, but must be a whole number");
    let plan = crate::check(&plan.replace("width: {type: integer", "width: {type: string")).unwrap();
    assert!(
        plan.warnings
            .iter()
            .any(|warning| warning.message.contains("the default of `width` is used literally"))
    );
    let values = |given: &[(&str, &str)], version| {
        let given = given.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let values = plan.plan.resolve_params(&given, version).unwrap();
        ["host", "url", "home"].map(|name| values[name].clone()).join(" ")
    };
    assert_eq!(values(&[], NEWEST), "db.west.example https://db.west.example/ ${HOME}");
    assert_eq!(values(&[("to", "east")], NEWEST), "db.east.example https://db.east.example/ ${HOME}");
    assert_eq!(values(&[("host", "pg")], NEWEST), "pg https://pg/ ${HOME}");
    assert_eq!(values(&[], FIRST), "db.${params.to}.example https://${params.host}/ ${HOME}");
}

#[test]
fn a_default_chooses_a_parameter_by_the_value_of_another() {
    let source = "{apiVersion: baton/v1, kind: Plan, metadata: {name: p}, spec: {steps: [{name: a, noop: {}}], params: {
        to: {type: region}, port-east: {type: integer, default: 1}, port-west: {type: integer, default: 2},
        port: {type: integer, default: '${params.port-${params.to}}'}}}}";
    let plan = crate::check(source).unwrap().plan;
    let port = |to: &str| {
        let values = plan.resolve_params(&[("to".to_owned(), to.to_owned())].into(), NEWEST);
        values.map_or_else(|problems| problems.join("\n"), |values| values["port"].clone())
    };
    assert_eq!([port("east"), port("west")], ["1", "2"]);
    assert!(port("north").contains("`--param port=…`"));
    assert_eq!(plan.resolve_params(&BTreeMap::new(), NEWEST).unwrap_err().len(), 1, "only `to` is missing");
    assert_eq!(plan.needs_version(), crate::since::CHOSEN_DEFAULTS);
}
