//! A checked plan as a list of entries, one per field, with the names from the plan file.
//!
//! Every type is destructured without `..`, so that a new field does not compile until it has an entry.

mod step;
mod work;

use std::fmt::Display;

use serde::Serialize;

use crate::duration::format;
use crate::plan::{Limits, OnFailure, Param, Pattern, Plan, RecoveredData, RegionLoss, Resource};
use crate::ready::ReadySettings;
use crate::reference::Template;
use crate::rule::Rule;

/// The value of one field of a plan.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub struct PlanField {
    /// The owner of the field: `plan`, `param to`, `resource restore-io`, `step promote` or `finally step page`.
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
    fn add_by_name(&mut self, field: &str, values: impl IntoIterator<Item = (impl Display, impl Display)>) {
        for (name, value) in values {
            self.add(&format!("{field}.{name}"), value);
        }
    }

    fn add_pairs(&mut self, field: &str, values: &[(String, Template)]) {
        self.add_by_name(field, values.iter().map(|(name, value)| (name, value)));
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

fn add_plan_entries<'a>(plan: &'a Plan, list: &mut List<'a>) {
    let Plan {
        name,
        owner,
        description,
        labels,
        pattern,
        recovery,
        rpo_ms,
        params,
        limits: Limits { parallel, per_region },
        resources,
        locks,
        timeout_ms,
        on_failure: policy,
        steps,
        region_loss,
        finally,
        rules,
        profiles,
        outputs,
        // It follows from the other fields.
        needed_version: _,
        drills_as_written,
        ready,
        data,
    } = plan;
    list.add("name", name);
    list.add_some("owner", owner.as_ref());
    list.add_some("description", description.as_ref());
    list.add_by_name("labels", labels);
    list.add_some("pattern", pattern.map(Pattern::name));
    list.add_some("objectives.rto", recovery.rto_ms().map(format));
    list.add_some("objectives.rpo", rpo_ms.map(format));
    for RecoveredData { name, step } in &data.0 {
        let step = step.map_or("the whole run", |step| &steps[step].name);
        list.add(&format!("data.{name}"), format!("promoted by {step}"));
    }
    list.add_some("clock.stop", recovery.stop().map(|stop| &steps[stop].name));
    list.add_number("limits.parallel", *parallel);
    list.add_number("limits.perRegion", *per_region);
    list.add_texts("locks", locks);
    list.add_duration("timeout", *timeout_ms);
    list.add("onFailure", on_failure(*policy));
    list.add_words("finally", finally.0.iter().flat_map(|finally| &finally.steps).map(|step| &step.name));
    for (number, Rule { source, message, test: _ }) in rules.0.iter().enumerate() {
        list.add(&format!("rules[{number}]"), source);
        list.add_some(&format!("rules[{number}].message"), message.as_ref());
    }
    for (profile, values) in &profiles.0 {
        list.add_some(&format!("profiles.{profile}"), values.is_empty().then_some("{}"));
        list.add_by_name(&format!("profiles.{profile}"), values);
    }
    list.add_pairs("outputs", &outputs.0);
    list.add_some("drills", drills_as_written.0.then_some("as-written"));
    if let Some(ReadySettings { every_ms, params, if_lost }) = ready.0.as_deref() {
        list.add("ready.every", every_ms.map_or_else(|| "off".to_owned(), format));
        list.add_some("ready.ifLost", if_lost.as_ref());
        list.add_by_name("ready.params", params);
    }
    if let Some(RegionLoss { after_ms, agree, witnesses }) = region_loss.0 {
        list.add("regionLoss.after", format(after_ms));
        list.add("regionLoss.agree", agree);
        list.add_some("regionLoss.witnesses", witnesses.0);
    }
    for one in params {
        param(one, list);
    }
    for Resource { name, capacity } in resources {
        list.of = format!("resource {name}");
        list.add_number("capacity", Some(*capacity));
    }
    // The other fields of `finally` are constants, or copies of those above.
    for (section, kind) in plan.sections().zip(["step", "finally step"]) {
        list.plan = section;
        for step in &section.steps {
            step::list(kind, step, list);
        }
    }
}

fn param(param: &Param, list: &mut List<'_>) {
    let Param { name, kind, default, description, choices, pattern, min, max } = param;
    list.of = format!("param {name}");
    list.add("type", kind.name());
    list.add_some("default", default.as_ref());
    list.add_some("description", description.as_ref());
    list.add_texts("enum", choices);
    list.add_some("pattern", pattern.as_ref());
    list.add_some("min", min.map(|min| kind.format_bound(min)));
    list.add_some("max", max.map(|max| kind.format_bound(max)));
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
