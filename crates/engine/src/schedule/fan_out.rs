//! Fan-outs: steps that are repeated for each item of a list.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::plan::{Items, OnFailure, StepIndex};
use baton_plan::reference::Template;
use baton_plan::{params, size};

use crate::effect::render::why_missing;
use crate::log::Event;
use crate::plans::kind::PlanKind;
use crate::run::reason::Reason;
use crate::run::scope::{self, OuterScope, RunScope};
use crate::run::state::Heading;
use crate::run::step::{Origin, Status};
use crate::schedule::group::MAX_NODES;
use crate::schedule::transition::Transition;

/// Items are limited in length, because each becomes part of a step's name.
const MAX_ITEM_LENGTH: usize = 200;

/// The most output of a fan-out in total, bytes. It is sent along with each step that needs the fan-out.
const MAX_OUTPUT_BYTES: usize = 8 << 20;

const HALTED: &str = "too many other items have failed";

/// The first item that occurs twice in the list.
pub(crate) fn first_duplicate(items: &[String]) -> Option<&String> {
    let mut known = BTreeSet::new();
    items.iter().find(|item| !known.insert(*item))
}

impl Transition<'_> {
    /// Adds one member for each item of the list.
    pub(crate) fn fan_out(&mut self, index: StepIndex) {
        let items = match self.items(index).and_then(|items| self.require_room_for_items(index, items)) {
            Ok(items) => items,
            Err(reason) => return self.fail(index, reason),
        };
        let Origin { frame, definition, .. } = self.run.steps[index].origin;
        self.set_status(index, Status::Running, None);
        self.record(Event::StepFannedOut { step: self.name(index), items: items.clone() });
        let first = self.run.steps.len();
        for item in items {
            self.add_node(Origin { frame, definition, parent: Some(index), item: Some(item) }, 0);
        }
        self.state(index).members = first..self.run.steps.len();
    }

    fn require_room_for_items(
        &mut self,
        index: StepIndex,
        items: Vec<String>,
    ) -> Result<Vec<String>, String> {
        let step = self.step(index);
        let params = &self.run.frame(index).params;
        let sizes = items.iter().map(|item| step.size(true, &size::known_lengths(params, Some(item))));
        self.require_room(index, self.planned_bytes(sizes))?;
        Ok(items)
    }

    fn items(&self, index: StepIndex) -> Result<Vec<String>, String> {
        let Some(each) = &self.step(index).for_each else { return Ok(Vec::new()) };
        let scope = RunScope { run: self.run, plans: self.plans, index };
        let around = OuterScope(&scope);
        let why = |missing| why_missing(&scope, &missing, self.rules);
        let fill = |text: &Template| text.render(&around).map_err(why);
        let items: Vec<String> = match &each.items {
            Items::List(list) => list.iter().map(fill).collect::<Result<_, _>>()?,
            Items::Text(text) => params::items(&fill(text)?, self.rules.version())?,
        };
        if items.is_empty() && self.rules.checks_fan_outs() {
            let why = "its list is empty, so nothing would be done; where that may be, let a `when` leave the step out";
            return Err(why.into());
        }
        if let Some(item) = first_duplicate(&items) {
            let item = if self.rules.takes_turns() { format!("`{item}`") } else { "an item".to_owned() };
            return Err(format!("its list names {item} twice"));
        }
        let most = params::max_items(self.rules.version());
        if items.len() > most || self.run.steps.len() + items.len() > MAX_NODES {
            let limit = if !self.rules.takes_turns() {
                "which is too many".to_owned()
            } else if items.len() > most {
                format!("and {most} is the most")
            } else {
                format!("and with them the run would have more than {MAX_NODES} steps, which is the most")
            };
            return Err(format!("its list has {} items, {limit}", items.len()));
        }
        let wanted = each.at_least.map(|wanted| self.number(index, wanted, items.len()));
        if let Some(wanted) = wanted.filter(|wanted| *wanted as usize > items.len()) {
            return Err(format!("its list has {} items, and `atLeast` asks for {wanted}", items.len()));
        }
        let (unit, length): (&str, fn(&str) -> usize) = match self.rules.counts_item_characters() {
            true => ("characters", |item| item.chars().count()),
            false => ("bytes", str::len),
        };
        let is_odd =
            |item: &str| item.is_empty() || length(item) > MAX_ITEM_LENGTH || item.contains(char::is_control);
        if items.iter().any(|item| is_odd(item)) {
            return Err(format!(
                "an item of its list is empty, longer than {MAX_ITEM_LENGTH} {unit}, or has control characters"
            ));
        }
        Ok(items)
    }

    /// Whether so many items have failed that the fan-out must fail, and its policy then starts nothing new.
    fn is_halted(&self, index: StepIndex) -> bool {
        let step = self.step(index);
        if !self.rules.halts_fan_outs()
            || step.on_failure == OnFailure::Continue
            || scope::is_optional(self.run, self.plans, index)
            || self.run.kind() == PlanKind::Watch
        {
            return false;
        }
        let items = &self.run.steps[self.run.steps[index].members.clone()];
        let all = items.iter().filter(|item| item.when != Some(false)).count();
        let failed = items.iter().filter(|item| item.status == Status::Failed).count();
        let wanted = step.for_each.as_ref().and_then(|each| each.at_least);
        all - failed < wanted.map_or(all, |wanted| self.number(index, wanted, all) as usize)
    }

    /// Cancels the items that have not begun, if the fan-out cannot succeed any more.
    pub(super) fn halt_items(&mut self, index: StepIndex) {
        if !self.is_halted(index) {
            return;
        }
        for item in self.run.steps[index].members.clone() {
            let state = &self.run.steps[item];
            if state.has_begun() || !state.members.is_empty() || state.status.is_settled() {
                continue;
            }
            if state.attempt().is_some_and(|attempt| attempt.is_under_way()) {
                self.withdraw(item, HALTED);
            }
            self.cancel_step(item);
            if self.run.steps[item].status == Status::Canceled {
                self.set_reason(item, HALTED);
            }
        }
    }

    /// Lets the canceled items begin after all, if a decision has made it possible for the fan-out to succeed.
    pub(crate) fn resume_items(&mut self, index: StepIndex) {
        if self.is_going_forward(index) && !self.is_halted(index) {
            for item in self.run.steps[index].members.clone() {
                if self.run.steps[item].status == Status::Canceled && self.run.steps[item].members.is_empty()
                {
                    self.start_over(item);
                }
            }
        }
    }

    /// Ends a fan-out when all of its members have ended.
    pub(super) fn conclude_fan_out(&mut self, index: StepIndex) {
        let members = self.run.steps[index].members.clone();
        let pending = |index: &StepIndex| !self.run.steps[*index].status.is_settled();
        let first = self.run.dirty_steps.settled_before(index).max(members.start);
        if let Some(item) = (first..members.end).find(pending) {
            return self.run.dirty_steps.set_settled_before(index, item);
        }
        if self.run.undoing.range(members.clone()).next().is_some() {
            return;
        }
        let frame = self.run.steps[index].origin.frame;
        let with = |status: Status| {
            let run = &*self.run;
            members.clone().filter(move |member| run.steps[*member].status == status)
        };
        let left_out = members.clone().filter(|member| self.run.steps[*member].when == Some(false)).count();
        let all = members.len() - left_out;
        let done = with(Status::Succeeded).count() + with(Status::Skipped).count() - left_out;
        let wanted = self.step(index).for_each.as_ref().and_then(|each| each.at_least);
        if done >= wanted.map_or(all, |wanted| self.number(index, wanted, all) as usize) {
            let lengths = self.output_lengths(index);
            let length: usize = lengths.values().sum();
            if length > MAX_OUTPUT_BYTES && self.rules.checks_fan_outs() {
                return self.fail(index, oversized_outputs_reason(&lengths, length));
            }
            if length > 0
                && let Err(reason) = self.require_room(index, length)
            {
                return self.fail(index, reason);
            }
            self.state(index).outputs = self.collect_outputs(index).into();
            let reason = match all {
                0 => Some("the condition leaves every item out".to_owned()),
                all => (done < all).then(|| format!("{done} of {all}")),
            };
            return self.succeed(index, reason.map(Reason::Text));
        }
        if self.run.frames[frame].heading != Heading::Through && with(Status::Canceled).next().is_some() {
            return self.cancel_step(index);
        }
        let failed: Vec<_> = with(Status::Failed).filter_map(|member| self.run.item(member)).collect();
        let reason = if failed.is_empty() {
            format!("{done} of {all} items are done, which are not enough")
        } else {
            format!("{} of {all} items failed: {}", failed.len(), failed.join(", "))
        };
        self.fail(index, reason);
    }

    /// The outputs of the items that were not left out.
    fn outputs_of_items(&self, index: StepIndex) -> impl Iterator<Item = &BTreeMap<String, String>> {
        let members = self.run.steps[index].members.clone().map(|member| &self.run.steps[member]);
        members.filter(|member| member.when != Some(false)).map(|member| &*member.outputs)
    }

    /// The length of each value of [`Self::collect_outputs`]. Items with keys of their own make these far larger than
    /// their outputs.
    fn output_lengths(&self, index: StepIndex) -> BTreeMap<String, usize> {
        let all_empty = 1 + r#""","#.len() * self.outputs_of_items(index).count();
        let mut lengths = BTreeMap::new();
        for (key, value) in self.outputs_of_items(index).flatten() {
            *lengths.entry(key.clone()).or_insert(all_empty) += quoted(value).len() - quoted("").len();
        }
        lengths
    }

    /// For each key, the values of all items as a JSON array in the order of the items.
    fn collect_outputs(&self, index: StepIndex) -> BTreeMap<String, String> {
        let members = || self.outputs_of_items(index);
        let keys: BTreeSet<_> = members().flat_map(BTreeMap::keys).cloned().collect();
        let array = |key: &String| {
            let values = members().map(|outputs| quoted(outputs.get(key).map_or("", String::as_str)));
            format!("[{}]", values.collect::<Vec<_>>().join(","))
        };
        keys.into_iter().map(|key| (key.clone(), array(&key))).collect()
    }
}

/// The reason for a fan-out whose items succeeded but left too much output.
fn oversized_outputs_reason(lengths: &BTreeMap<String, usize>, length: usize) -> String {
    let longest = lengths.iter().max_by_key(|(_, length)| **length).map_or("", |(key, _)| key);
    format!(
        "all items are done, but their outputs come to {length} bytes, and {MAX_OUTPUT_BYTES} can be passed on; the longest is \
         `{longest}`: leave it in a file of your own"
    )
}

/// A JSON string.
fn quoted(text: &str) -> String {
    let mut quoted = String::from("\"");
    for letter in text.chars() {
        match letter {
            '"' => quoted.push_str("\\\""),
            '\\' => quoted.push_str("\\\\"),
            '\n' => quoted.push_str("\\n"),
            control if control.is_control() => quoted.push_str(&format!("\\u{:04x}", u32::from(control))),
            other => quoted.push(other),
        }
    }
    quoted.push('"');
    quoted
}
