//! Compares two versions of a plan, field by field.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::Serialize;

use crate::entries::{PlanField, entries};
use crate::keys::PERFORMED;
use crate::plan::Plan;

/// One change. Its text has one line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "change", rename_all = "snake_case")]
pub enum Change {
    /// A new step, parameter or resource.
    Added {
        /// Such as `step promote`.
        of: String,
        /// A short description.
        what: String,
    },
    /// A removed one.
    Removed {
        /// Such as `step promote`.
        of: String,
        /// A short description.
        what: String,
    },
    /// A field with another value.
    Changed {
        /// `plan`, or such as `step promote`.
        of: String,
        /// Such as `undo.timeout`.
        field: String,
        /// The old value; `None` if there was none.
        before: Option<String>,
        /// The new value; `None` if there is none.
        after: Option<String>,
    },
    /// The same things in another order, which makes no difference to a run.
    Reordered {
        /// `params`, `resources`, `steps`, or the fields of one thing.
        of: String,
    },
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Change::Added { of, what } => write!(f, "+ {of}: {what}"),
            Change::Removed { of, what } => write!(f, "- {of}: {what}"),
            Change::Changed { of, field, before, after } => match (before, after) {
                (Some(before), Some(after)) => write!(f, "~ {of}: {field}: {before} → {after}"),
                (None, Some(after)) => write!(f, "~ {of}: {field}: now {after}"),
                (before, None) => {
                    write!(f, "~ {of}: {field}: no longer {}", before.as_deref().unwrap_or_default())
                }
            },
            Change::Reordered { of } => write!(f, "~ {of}: written in another order"),
        }
    }
}

/// All changes in the order of the new plan, removed things last. Empty exactly if the plans are equal.
pub fn diff(old: &Plan, new: &Plan) -> Vec<Change> {
    let (before, after) = (EntryGroups::of(old), EntryGroups::of(new));
    let mut changes = Vec::new();
    for of in &after.order {
        match before.fields.get(of) {
            Some(fields) => compare_fields(of, fields, &after.fields[of], &mut changes),
            None => changes.push(Change::Added { of: of.clone(), what: after.summary(of) }),
        }
    }
    let gone = before.order.iter().filter(|of| !after.fields.contains_key(*of));
    changes.extend(gone.map(|of| Change::Removed { of: of.clone(), what: before.summary(of) }));
    for (kind, of) in [("param ", "params"), ("resource ", "resources"), ("step ", "steps")] {
        let common = |things: &EntryGroups, others: &EntryGroups| {
            let both = |name: &&String| name.starts_with(kind) && others.fields.contains_key(*name);
            things.order.iter().filter(both).cloned().collect::<Vec<_>>()
        };
        if common(&before, &after) != common(&after, &before) {
            changes.push(Change::Reordered { of: of.to_owned() });
        }
    }
    // Entries are written for people, so two values can look the same.
    if changes.is_empty() && old != new {
        let after = Some("different; compare the output of `baton plan show -o json`".to_owned());
        changes.push(Change::Changed {
            of: "plan".to_owned(),
            field: "details".to_owned(),
            before: None,
            after,
        });
    }
    changes
}

/// The entries of a plan, grouped by what they describe.
struct EntryGroups {
    order: Vec<String>,
    fields: BTreeMap<String, Vec<PlanField>>,
}

impl EntryGroups {
    fn of(plan: &Plan) -> Self {
        let mut things = Self { order: Vec::new(), fields: BTreeMap::new() };
        for entry in entries(plan) {
            if !things.fields.contains_key(&entry.of) {
                things.order.push(entry.of.clone());
            }
            things.fields.entry(entry.of.clone()).or_default().push(entry);
        }
        things
    }

    /// A short description. For a step, its action and its needs.
    fn summary(&self, of: &str) -> String {
        const SUMMARY_FIELDS: [&str; 17] = [
            "uses",
            "command",
            "http.url",
            "postgres.sql",
            "dns.to",
            "haproxy.state",
            "noop",
            "wait",
            "wait.until",
            "approval",
            "manual",
            "gate",
            "barrier.atLeast",
            "plan",
            "type",
            "capacity",
            "needs",
        ];
        let fields = &self.fields[of];
        let has_template = fields.iter().any(|entry| entry.field == "uses");
        let telling = SUMMARY_FIELDS
            .iter()
            .filter(|field| !(has_template && PERFORMED.iter().any(|key| field.starts_with(key))));
        let found = telling.filter_map(|field| fields.iter().find(|entry| entry.field == *field));
        found.map(|entry| format!("{} {}", entry.field, entry.value)).collect::<Vec<_>>().join(", ")
    }
}

fn compare_fields(of: &str, before: &[PlanField], after: &[PlanField], changes: &mut Vec<Change>) {
    let value = |entries: &[PlanField], field: &str| {
        entries.iter().find(|entry| entry.field == field).map(|entry| entry.value.clone())
    };
    let known: BTreeSet<&str> = after.iter().map(|entry| entry.field.as_str()).collect();
    let gone = before.iter().filter(|entry| !known.contains(entry.field.as_str()));
    let found = changes.len();
    for field in after.iter().chain(gone).map(|entry| entry.field.as_str()) {
        let (before, after) = (value(before, field), value(after, field));
        if before != after {
            changes.push(Change::Changed { of: of.to_owned(), field: field.to_owned(), before, after });
        }
    }
    if changes.len() == found && before != after {
        changes.push(Change::Reordered { of: of.to_owned() });
    }
}

#[cfg(test)]
mod tests;
