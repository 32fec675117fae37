//! A checked plan as a list of entries, one per field, with the names from the plan file. Two plans are equal exactly
//! if their entries are equal, including their order.

mod step;
mod work;

use std::fmt::Display;

use serde::Serialize;

use crate::duration::format;
use crate::plan::{OnFailure, Param, Pattern, Plan};
use crate::reference::Template;

/// The value of one field of a plan.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct PlanField {
    /// The owner of the field: `plan`, `param to`, `resource restore-io` or `step promote`.
    pub of: String,
    /// The field, such as `undo.timeout`.
    pub field: String,
    /// The value, in one line.
    pub value: String,
}

/// All entries of a plan, in its order. A field without a value has no entry.
pub fn entries(plan: &Plan) -> Vec<PlanField> {
    let mut list = List { plan, of: "plan".to_owned(), prefix: String::new(), entries: Vec::new() };
    add_plan_entries(plan, &mut list);
    for param in &plan.params {
        list.of = format!("param {}", param.name);
        self::param(param, &mut list);
    }
    for resource in &plan.resources {
        list.of = format!("resource {}", resource.name);
        list.add_number("capacity", Some(resource.capacity));
    }
    for step in &plan.steps {
        list.of = format!("step {}", step.name);
        step::list(step, &mut list);
    }
    list.entries
}

/// Collects the entries of a plan.
struct List<'a> {
    plan: &'a Plan,
    /// The current owner.
    of: String,
    /// What the names of the current fields begin with, such as `undo.`.
    prefix: String,
    entries: Vec<PlanField>,
}

impl List<'_> {
    fn add(&mut self, field: &str, value: impl Display) {
        let (field, value) = (format!("{}{field}", self.prefix), one_line(&value.to_string()));
        self.entries.push(PlanField { of: self.of.clone(), field, value });
    }

    fn add_some(&mut self, field: &str, value: Option<impl Display>) {
        if let Some(value) = value {
            self.add(field, value);
        }
    }

    /// Adds an entry for each name, below this field.
    fn add_by_name(&mut self, field: &str, values: &[(String, Template)]) {
        for (name, value) in values {
            self.add(&format!("{field}.{name}"), value);
        }
    }

    fn add_duration(&mut self, field: &str, stored: Option<u64>) {
        self.add_some(field, stored.map(|ms| self.plan.written_duration(ms)));
    }

    fn add_number(&mut self, field: &str, stored: Option<u32>) {
        self.add_some(field, stored.map(|number| self.plan.written_number(number)));
    }

    /// Adds a flag if it is set.
    fn add_flag(&mut self, field: &str, is_set: bool) {
        self.add_some(field, is_set.then_some("true"));
    }

    /// Adds words with commas between them, if there are any.
    fn add_words(&mut self, field: &str, words: impl Iterator<Item = impl Display>) {
        let words: Vec<_> = words.map(|word| word.to_string()).collect();
        self.add_some(field, (!words.is_empty()).then(|| words.join(", ")));
    }

    /// Adds a list of texts in quotes, if there are any.
    fn add_texts(&mut self, field: &str, texts: &[impl Display]) {
        self.add_some(field, (!texts.is_empty()).then(|| json(texts)));
    }

    /// Puts the entries that `add` adds below this field.
    fn within(&mut self, field: &str, add: impl FnOnce(&mut Self)) {
        let length = self.prefix.len();
        self.prefix += &format!("{field}.");
        add(self);
        self.prefix.truncate(length);
    }
}

fn add_plan_entries(plan: &Plan, list: &mut List<'_>) {
    list.add("name", &plan.name);
    list.add_some("owner", plan.owner.as_ref());
    list.add_some("description", plan.description.as_ref());
    plan.labels.iter().for_each(|(label, value)| list.add(&format!("labels.{label}"), value));
    list.add_some("pattern", plan.pattern.map(Pattern::name));
    list.add_some("objectives.rto", plan.recovery.rto_ms().map(format));
    list.add_some("objectives.rpo", plan.rpo_ms.map(format));
    for data in &plan.data.0 {
        let step = data.step.map_or("the whole run", |step| &plan.steps[step].name);
        list.add(&format!("data.{}", data.name), format!("promoted by {step}"));
    }
    list.add_some("clock.stop", plan.recovery.stop().map(|stop| &plan.steps[stop].name));
    list.add_number("limits.parallel", plan.limits.parallel);
    list.add_number("limits.perRegion", plan.limits.per_region);
    list.add_texts("locks", &plan.locks);
    list.add_duration("timeout", plan.timeout_ms);
    list.add("onFailure", on_failure(plan.on_failure));
    if let Some(finally) = &plan.finally.0 {
        list.add_words("finally", finally.steps.iter().map(|step| &step.name));
    }
    for (number, rule) in plan.rules.0.iter().enumerate() {
        list.add(&format!("rules[{number}]"), rule);
        list.add_some(&format!("rules[{number}].message"), rule.message.as_ref());
    }
    for (profile, set) in &plan.profiles.0 {
        set.iter().for_each(|(name, value)| list.add(&format!("profiles.{profile}.{name}"), value));
    }
    list.add_by_name("outputs", &plan.outputs.0);
    list.add_some("drills", plan.drills_as_written.0.then_some("as-written"));
    if let Some(ready) = &plan.ready.0 {
        list.add("ready.every", ready.every_ms.map_or_else(|| "off".to_owned(), format));
        list.add_some("ready.ifLost", ready.if_lost.as_ref());
        ready.params.iter().for_each(|(name, value)| list.add(&format!("ready.params.{name}"), value));
    }
    if let Some(region_loss) = plan.region_loss.0 {
        list.add("regionLoss.after", format(region_loss.after_ms));
        list.add("regionLoss.agree", region_loss.agree);
    }
}

fn param(param: &Param, list: &mut List<'_>) {
    list.add("type", param.kind.name());
    list.add_some("default", param.default.as_ref());
    list.add_some("description", param.description.as_ref());
    list.add_texts("enum", &param.choices);
    list.add_some("pattern", param.pattern.as_ref());
    list.add_some("min", param.min.map(|min| param.kind.format_bound(min)));
    list.add_some("max", param.max.map(|max| param.kind.format_bound(max)));
}

fn on_failure(on_failure: OnFailure) -> &'static str {
    match on_failure {
        OnFailure::UndoBranch => "{undo: branch}",
        other => other.word(),
    }
}

/// A list of quoted texts, which is valid JSON and YAML.
fn json(texts: &[impl Display]) -> String {
    let texts: Vec<_> = texts.iter().map(|text| quoted(&text.to_string())).collect();
    format!("[{}]", texts.join(", "))
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// The text unchanged if it is one unambiguous line, otherwise in quotes.
fn one_line(text: &str) -> String {
    let is_plain = !text.is_empty() && text.trim() == text && !text.starts_with('"');
    if is_plain && !text.contains(char::is_control) { text.to_owned() } else { quoted(text) }
}

#[cfg(test)]
mod tests;
