//! Reads alerting rules of Prometheus, and turns their past results into alerts. Has no side effects.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;

pub(crate) type Labels = BTreeMap<String, String>;

/// The default evaluation interval of Prometheus.
const DEFAULT_INTERVAL_MS: i64 = 60_000;
const DAY_MS: i64 = 86_400_000;

#[derive(Deserialize)]
struct RuleFile {
    groups: Vec<Group>,
}

#[derive(Deserialize)]
struct Group {
    interval: Option<Value>,
    labels: Option<BTreeMap<String, Value>>,
    rules: Vec<WrittenRule>,
}

#[derive(Deserialize)]
struct WrittenRule {
    alert: Option<String>,
    expr: Value,
    r#for: Option<Value>,
    keep_firing_for: Option<Value>,
    labels: Option<BTreeMap<String, Value>>,
}

#[derive(Debug)]
pub(crate) struct Rule {
    pub(super) name: String,
    pub(super) expression: String,
    pub(super) interval_ms: i64,
    for_ms: i64,
    keep_ms: i64,
    labels: Labels,
}

/// The rules of a file that can give an alert with the `wanted` labels.
pub(crate) fn parse(source: &str, wanted: &Labels) -> Result<Vec<Rule>, String> {
    let file = baton_plan::parse_yaml(source)?;
    // The Prometheus operator for Kubernetes keeps the groups under `spec`.
    let file = RuleFile::deserialize(file.get("spec").unwrap_or(&file)).map_err(|error| error.to_string())?;
    let (mut rules, mut names) = (Vec::new(), BTreeSet::new());
    for group in file.groups {
        let interval_ms =
            Some(parse_duration(group.interval)?).filter(|ms| *ms > 0).unwrap_or(DEFAULT_INTERVAL_MS);
        for rule in group.rules {
            let Some(name) = rule.alert else { continue };
            names.insert(name.clone());
            let labels = group
                .labels
                .iter()
                .chain(&rule.labels)
                .flatten()
                .map(|(key, value)| (key.clone(), text(value)));
            let labels = Labels::from_iter(labels.chain([("alertname".to_owned(), name.clone())]));
            if wanted
                .iter()
                .all(|(key, value)| labels.get(key).is_none_or(|own| own == value || own.contains("{{")))
            {
                let (for_ms, keep_ms) = (parse_duration(rule.r#for)?, parse_duration(rule.keep_firing_for)?);
                rules.push(Rule { name, expression: text(&rule.expr), interval_ms, for_ms, keep_ms, labels });
            }
        }
    }
    if rules.is_empty() {
        return Err(format!(
            "none of its alerts matches the trigger; its alerts are: {}",
            Vec::from_iter(names).join(", ")
        ));
    }
    Ok(rules)
}

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Unlike plans, Prometheus also has days and weeks.
fn parse_duration(value: Option<Value>) -> Result<i64, String> {
    let Some(written) = value.as_ref().map(text).filter(|text| text != "0") else { return Ok(0) };
    let span = written
        .parse::<jiff::Span>()
        .and_then(|span| span.to_duration(jiff::SpanRelativeTo::days_are_24_hours()));
    let ms = span.ok().and_then(|span| i64::try_from(span.as_millis()).ok());
    ms.filter(|ms| (0..=366 * DAY_MS).contains(ms))
        .ok_or_else(|| format!("`{written}` is not a duration such as 5m"))
}

impl Rule {
    /// A query that has a result whenever a metric of the rule has one. Words that are no metrics match nothing.
    pub(super) fn data_query(&self) -> String {
        let words =
            self.expression.split(|letter: char| !letter.is_ascii_alphanumeric() && !"_:".contains(letter));
        let words = BTreeSet::from_iter(words.filter(|word| !word.is_empty()));
        format!("count({{__name__=~\"{}\"}})", Vec::from_iter(words).join("|"))
    }

    /// The labels of the alert for a series. Of all templates, only `{{ $labels.NAME }}` is filled in.
    pub(super) fn alert_labels(&self, series: &Labels) -> Labels {
        let fill = |part: &str| {
            let (template, rest) = part.split_once("}}")?;
            let value = series.get(template.trim().strip_prefix("$labels.")?);
            Some(format!("{}{rest}", value.map_or("", String::as_str)))
        };
        let mut labels = series.clone();
        for (key, value) in &self.labels {
            let mut parts = value.split("{{");
            let mut filled = parts.next().unwrap_or_default().to_owned();
            filled.extend(parts.map(|part| fill(part).unwrap_or_else(|| ["{{", part].concat())));
            labels.insert(key.clone(), filled);
        }
        labels.retain(|key, value| key != "__name__" && !value.is_empty());
        labels
    }

    /// When an alert began to fire, given the sorted times at which its expression had a result.
    pub(super) fn firing_times(&self, times_ms: &[i64]) -> Vec<i64> {
        let (mut starts, mut fires_until_ms) = (Vec::new(), i64::MIN);
        for stretch in times_ms.chunk_by(|one, next| next - one <= self.interval_ms) {
            // The evaluation before this stretch would have resolved the alert, unless `keep_firing_for` lasted beyond it.
            if stretch[0] - self.interval_ms >= fires_until_ms {
                let Some(start) = stretch.iter().find(|at_ms| **at_ms - stretch[0] >= self.for_ms) else {
                    continue;
                };
                starts.push(*start);
            }
            fires_until_ms = stretch[stretch.len() - 1] + self.interval_ms + self.keep_ms;
        }
        starts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(more: &str) -> Result<Rule, String> {
        let file = format!(
            "groups: [{{name: g, rules: [{{record: r, expr: 1}}, {{alert: Other, expr: up}}, {{alert: Soon, expr: up, {more}}}]}}]"
        );
        let wanted = [("alertname".into(), "Soon".into()), ("team".into(), "db".into())].into();
        parse(&file, &wanted).map(|mut rules| rules.remove(0))
    }

    #[test]
    fn an_alert_fires_once_its_expression_has_held_without_a_break() {
        let times = [0, 1, 3, 4, 5, 6, 8, 9, 10, 20, 21, 22].map(|minute| minute * 60_000);
        let minutes =
            |more| Vec::from_iter(rule(more).unwrap().firing_times(&times).iter().map(|ms| ms / 60_000));
        assert_eq!(minutes("for: 0"), [0, 3, 8, 20]);
        assert_eq!(minutes("for: 1m30s"), [5, 10, 22]);
        assert_eq!(minutes("for: 2m, keep_firing_for: 1m"), [5, 22]);
        assert_eq!(minutes("for: 2m, keep_firing_for: 1w"), [5]);
    }

    #[test]
    fn the_labels_of_a_rule_choose_it_and_are_added_to_its_alerts() {
        let series = [("__name__".into(), "up".into()), ("zone".into(), "east".into())].into();
        let labels =
            rule("labels: {region: 'eu-{{ $labels.zone }}', tier: 1}").unwrap().alert_labels(&series);
        assert_eq!(Vec::from_iter(labels.values()), ["Soon", "eu-east", "1", "east"]);
        assert!(rule("labels: {team: web}").unwrap_err().ends_with("Other, Soon"));
        assert!(rule("for: soon").unwrap_err().contains("`soon`"));
    }
}
